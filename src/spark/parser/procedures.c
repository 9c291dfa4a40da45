/* Iceberg's CALL, and the clauses of ALTER TABLE for branches and tags, which are calls too. */
#include "spark/parser/parser.h"

#include "spark/tree/seams.h"
#include "spark/tree/literal.h"
#include "sql/statement/call.h"

#include <strings.h>

static void pass(struct ei_parser *p, struct ei_spark_command *out, const char *name,
                 const struct ei_expr *value) {
    struct ei_assignment argument = {.value = value};
    if (name != NULL)
        EI_APPEND(p->c, &argument.target, name);
    EI_APPEND(p->c, &out->assignments, argument);
}

/* ---- CALL [catalog.]system.procedure([name =>] value, ...) ---- */

/* The table is in the given catalog, whose name it may repeat. */
static void take_table(struct ei_parser *p, const char *catalog, const char *text,
                       struct ei_strings *out) {
    struct ei_parser inner;
    if (p->failed || !ei_parser_open(&inner, p->c, text)) {
        ei_parser_stop(p);
        return;
    }
    struct ei_strings name = ei_parse_dotted_name(&inner);
    if (!ei_at_end(&inner))
        ei_parser_unexpected(&inner);
    if (inner.failed)
        ei_parser_stop(p);
    if (catalog != NULL && (name.count < 3 || strcasecmp(name.items[0], catalog) != 0))
        EI_APPEND(p->c, out, catalog);
    for (size_t i = 0; i < name.count; i++)
        EI_APPEND(p->c, out, name.items[i]);
}

static void take_filter(struct ei_parser *p, const char *text, struct ei_spark_command *out) {
    out->text = text;
    if (!p->failed && (out->value = ei_parse_expression(p->c, text)) == NULL)
        ei_parser_stop(p);
}

void ei_parse_system(struct ei_parser *p, struct ei_spark_command *out) {
    struct ei_strings name = ei_parse_dotted_name(p);
    if (name.count < 2 || name.count > 3 || strcasecmp(name.items[name.count - 2], "system") != 0) {
        ei_parser_refuse(p, "CALL of anything but catalog.system.procedure");
        return;
    }
    out->kind = EI_COMMAND_CALL;
    out->key = name.items[name.count - 1];
    if (strcasecmp(out->key, "migrate") == 0) /* a format refuses the others */
        ei_parser_refuse(p, "The procedure migrate (call snapshot and rename the tables instead)");
    bool in_catalog = name.count == 3 && strcasecmp(out->key, EI_PROCEDURE_SNAPSHOT) != 0;
    ei_expect(p, "(");
    for (size_t place = 0; !p->failed && !ei_accept(p, ")"); place++) {
        if (place > 0)
            ei_expect(p, ",");
        const char *parameter = ei_tokens_are(ei_peek(p), "=>") ? ei_parse_name(p) : NULL;
        (void)ei_accept(p, "=>");
        const struct ei_expr *value = ei_parse_expr(p);
        enum ei_argument_role role = ei_argument_role(out->key, parameter, place);
        if (role == EI_ARGUMENT_TABLE && out->name.count == 0)
            take_table(p, in_catalog ? name.items[0] : NULL, ei_parser_constant(p, value, "table"),
                       &out->name);
        else if (role == EI_ARGUMENT_SOURCE && out->other.count == 0)
            take_table(p, NULL, ei_parser_constant(p, value, "source_table"), &out->other);
        else if (role != EI_ARGUMENT_FILTER)
            pass(p, out, parameter, value);
        else
            take_filter(p, ei_parser_constant(p, value, "where"), out);
    }
    if (out->name.count == 0)
        ei_parser_refuse(p,
                         ei_format(p->c, "The procedure %s without the argument table", out->key));
}

/* ---- branches and tags ---- */

/* n (DAYS | HOURS | MINUTES) */
static void pass_age(struct ei_parser *p, struct ei_spark_command *out, const char *name) {
    int64_t n = ei_parse_integer(p), ms;
    int64_t minutes = ei_sees(p, "DAYS") ? 1440 : ei_sees(p, "HOURS") ? 60 : 1;
    if (!ei_accept_any(p, "DAYS HOURS MINUTES"))
        ei_parser_unexpected(p);
    pass(p, out, name,
         ei_literal_long(p->c, __builtin_mul_overflow(n, minutes * 60000, &ms) ? INT64_MAX : ms));
}

/* [AS OF VERSION id] [RETAIN age] [WITH SNAPSHOT RETENTION [n SNAPSHOTS] [age]] */
static void parse_ref_options(struct ei_parser *p, bool branch, struct ei_spark_command *out) {
    if (ei_accept(p, "AS OF VERSION"))
        pass(p, out, "snapshot_id", ei_literal_long(p->c, ei_parse_integer(p)));
    if (ei_accept(p, "RETAIN"))
        pass_age(p, out, "max_ref_age_ms");
    if (!branch || !ei_accept(p, "WITH SNAPSHOT RETENTION"))
        return;
    if (ei_tokens_are(ei_peek(p), "SNAPSHOTS"))
        pass(p, out, "min_snapshots_to_keep", ei_literal_long(p->c, ei_parse_integer(p)));
    if (!ei_accept(p, "SNAPSHOTS") || !ei_at_end(p))
        pass_age(p, out, "max_snapshot_age_ms");
}

bool ei_parse_ref_change(struct ei_parser *p, struct ei_spark_command *out) {
    const struct ei_token *first = p->at;
    bool creates = ei_accept(p, "CREATE"),
         replaces = ei_accept(p, creates ? "OR REPLACE" : "REPLACE");
    bool drops = !creates && !replaces && ei_accept(p, "DROP"), branch = ei_sees(p, "BRANCH");
    if (p->at == first || !ei_accept_any(p, "BRANCH TAG")) {
        p->at = first;
        return false;
    }
    out->kind = EI_COMMAND_CALL;
    out->key = drops ? "drop_ref" : "set_ref";
    if (ei_accept(p, drops ? "IF EXISTS" : "IF NOT EXISTS"))
        pass(p, out, drops ? "if_exists" : "if_not_exists", ei_literal_bool(p->c, true));
    pass(p, out, "name", ei_literal_string(p->c, ei_parse_name(p)));
    pass(p, out, "type", ei_literal_string(p->c, branch ? "branch" : "tag"));
    if (drops)
        return true;
    pass(p, out, "create", ei_literal_bool(p->c, creates));
    pass(p, out, "replace", ei_literal_bool(p->c, replaces));
    parse_ref_options(p, branch, out);
    return true;
}
