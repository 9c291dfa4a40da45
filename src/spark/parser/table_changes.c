/* The parts of CREATE TABLE and ALTER TABLE that Delta and Iceberg tables have. */
#include "spark/parser/parser.h"

#include <inttypes.h>

static struct ei_metadata_change *add(struct ei_parser *p, struct ei_spark_command *out,
                                      enum ei_metadata_change_kind kind) {
    EI_APPEND(p->c, &out->changes, (struct ei_metadata_change){kind});
    return &out->changes.items[out->changes.count - 1];
}

/* ---- terms ---- */

/* column | transform([number,] column [, number]) */
struct ei_term ei_parse_term(struct ei_parser *p) {
    struct ei_term term = {.path = ei_parse_dotted_name(p)};
    if (!ei_accept(p, "("))
        return term;
    const char *name = term.path.items[term.path.count - 1];
    int64_t parameter = 0;
    if ((term.transform = ei_transform_named(name)) == EI_TRANSFORM_UNKNOWN)
        ei_parser_refuse(p, ei_format(p->c, "The partition transform %s()", name));
    if (p->at->kind == EI_TOKEN_NUMBER) {
        parameter = ei_parse_integer(p);
        ei_expect(p, ",");
    }
    term.path = ei_parse_dotted_name(p);
    if (parameter == 0 && ei_accept(p, ","))
        parameter = ei_parse_integer(p);
    term.parameter = parameter <= INT32_MAX ? (int32_t)parameter : -1;
    ei_expect(p, ")");
    return term;
}

/* [(] term [ASC | DESC] [NULLS FIRST | LAST], ... [)] */
static struct ei_terms parse_terms(struct ei_parser *p) {
    struct ei_terms terms = {0};
    bool enclosed = ei_accept(p, "(");
    do {
        struct ei_term term = ei_parse_term(p);
        term.descending = !ei_accept(p, "ASC") && ei_accept(p, "DESC");
        term.nulls_last =
            ei_accept(p, "NULLS LAST") || (!ei_accept(p, "NULLS FIRST") && term.descending);
        EI_APPEND(p->c, &terms, term);
    } while (ei_accept(p, ","));
    if (enclosed)
        ei_expect(p, ")");
    return terms;
}

bool ei_parse_clustering(struct ei_parser *p, struct ei_spark_command *out) {
    if (!ei_accept(p, "CLUSTER BY"))
        return false;
    struct ei_metadata_change *change = add(p, out, EI_CHANGE_CLUSTERING);
    if (!ei_accept(p, "NONE"))
        change->terms = parse_terms(p);
    return true;
}

/* ---- constraints and generated columns ---- */

static const char *parse_enclosed(struct ei_parser *p) {
    ei_expect(p, "(");
    const char *text = ei_parse_stored_expr(p);
    ei_expect(p, ")");
    return text;
}

bool ei_parse_constraint(struct ei_parser *p, struct ei_spark_command *out) {
    if (!ei_accept(p, "CONSTRAINT"))
        return false;
    struct ei_metadata_change *change = add(p, out, EI_CHANGE_ADD_CONSTRAINT);
    change->name = ei_parse_name(p);
    if (!ei_accept(p, "CHECK"))
        ei_parser_refuse(p, "A table constraint other than CHECK");
    change->value = parse_enclosed(p);
    return true;
}

static const char *parse_signed(struct ei_parser *p) {
    bool negative = ei_accept(p, "-");
    return ei_format(p->c, "%s%" PRId64, negative ? "-" : "", ei_parse_integer(p));
}

/* ALWAYS AS (expression) | (ALWAYS | BY DEFAULT) AS IDENTITY [([START WITH n] [INCREMENT BY n])] */
const char *ei_parse_generated(struct ei_parser *p) {
    struct ei_field f = {0};
    const char *start = "1", *step = "1";
    bool by_default = ei_accept(p, "BY DEFAULT");
    ei_expect(p, by_default ? "AS IDENTITY" : "ALWAYS AS");
    if (!by_default && !ei_accept(p, "IDENTITY")) {
        ei_field_set_metadata_text(p->c->arena, &f, EI_KEY_GENERATED, parse_enclosed(p));
        return f.metadata;
    }
    for (bool more = ei_accept(p, "("); more && !p->failed && !ei_accept(p, ")");)
        if (ei_accept(p, "START WITH"))
            start = parse_signed(p);
        else if (ei_accept(p, "INCREMENT BY"))
            step = parse_signed(p);
        else
            ei_parser_unexpected(p);
    ei_field_set_metadata(p->c->arena, &f, EI_KEY_IDENTITY "start", start);
    ei_field_set_metadata(p->c->arena, &f, EI_KEY_IDENTITY "step", step);
    ei_field_set_metadata(p->c->arena, &f, EI_KEY_IDENTITY "allowExplicitInsert",
                          by_default ? "true" : "false");
    return f.metadata;
}

/* ---- ALTER TABLE ---- */

static void parse_partition_field(struct ei_parser *p, struct ei_spark_command *out,
                                  enum ei_metadata_change_kind kind) {
    struct ei_term term = ei_parse_term(p);
    if (kind == EI_CHANGE_ADD_PARTITION && ei_accept(p, "AS"))
        term.name = ei_parse_name(p);
    struct ei_metadata_change *change = add(p, out, kind);
    EI_APPEND(p->c, &change->terms, term);
}

/* [DISTRIBUTED BY PARTITION] [[LOCALLY] ORDERED BY terms | UNORDERED], in any order */
static void parse_write_order(struct ei_parser *p, struct ei_spark_command *out) {
    struct ei_metadata_change *change = add(p, out, EI_CHANGE_SORT_ORDER);
    bool hashed = ei_accept(p, "DISTRIBUTED BY PARTITION"), local = ei_accept(p, "LOCALLY");
    if (ei_accept(p, "ORDERED BY"))
        change->terms = parse_terms(p);
    else if (local || (!ei_accept(p, "UNORDERED") && !hashed))
        ei_parser_unexpected(p);
    hashed = hashed || ei_accept(p, "DISTRIBUTED BY PARTITION");
    const char *mode = hashed ? "hash" : change->terms.count > 0 ? "range" : "none";
    if (hashed || !local)
        EI_APPEND(p->c, &out->properties, ((struct ei_option){"write.distribution-mode", mode}));
}

bool ei_parse_metadata_change(struct ei_parser *p, struct ei_spark_command *out) {
    bool drops = ei_sees(p, "DROP");
    if (ei_sees(p, "ADD CONSTRAINT")) {
        (void)ei_advance(p);
        (void)ei_parse_constraint(p, out);
    } else if (ei_accept(p, "DROP CONSTRAINT")) {
        struct ei_metadata_change *change = add(p, out, EI_CHANGE_DROP_CONSTRAINT);
        change->optional = ei_accept(p, "IF EXISTS");
        change->name = ei_parse_name(p);
    } else if (ei_accept(p, "ADD PARTITION FIELD") || ei_accept(p, "DROP PARTITION FIELD")) {
        parse_partition_field(p, out, drops ? EI_CHANGE_DROP_PARTITION : EI_CHANGE_ADD_PARTITION);
    } else if (ei_accept(p, "REPLACE PARTITION FIELD")) {
        parse_partition_field(p, out, EI_CHANGE_DROP_PARTITION);
        ei_expect(p, "WITH");
        parse_partition_field(p, out, EI_CHANGE_ADD_PARTITION);
    } else if (ei_accept(p, "SET IDENTIFIER FIELDS") || ei_accept(p, "DROP IDENTIFIER FIELDS")) {
        add(p, out, drops ? EI_CHANGE_DROP_IDENTIFIERS : EI_CHANGE_SET_IDENTIFIERS)->terms =
            parse_terms(p);
    } else if (ei_accept(p, "WRITE")) {
        parse_write_order(p, out);
    } else if (!ei_parse_clustering(p, out)) {
        return false;
    }
    out->kind = EI_COMMAND_CHANGE_TABLE;
    return true;
}
