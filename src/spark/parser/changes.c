/* INSERT, UPDATE, DELETE and MERGE. */
#include "spark/parser/parser.h"

struct ei_assignments ei_parse_assignments(struct ei_parser *p) {
    struct ei_assignments list = {0};
    do {
        struct ei_assignment a = {ei_parse_dotted_name(p), NULL};
        ei_expect(p, "=");
        a.value = ei_parse_expr(p);
        EI_APPEND(p->c, &list, a);
    } while (ei_accept(p, ","));
    return list;
}

struct ei_assignments ei_parse_partition(struct ei_parser *p) {
    struct ei_assignments list = {0};
    if (!ei_accept(p, "PARTITION ("))
        return list;
    do {
        struct ei_assignment a = {ei_strings_of(p->c, ei_parse_name(p)), NULL};
        if (ei_accept(p, "=") && (a.value = ei_parse_literal(p)) == NULL)
            ei_parser_unexpected(p);
        EI_APPEND(p->c, &list, a);
    } while (ei_accept(p, ","));
    ei_expect(p, ")");
    return list;
}

/* ---- INSERT ---- */

static void parse_directory(struct ei_parser *p, struct ei_spark_command *out) {
    out->location = ei_sees_string(p) ? ei_parse_string(p) : "";
    if (ei_accept(p, "USING") || ei_accept(p, "STORED AS"))
        out->format = ei_parse_name(p);
    else
        ei_parser_refuse(p, "INSERT OVERWRITE DIRECTORY in Hive's text format (add USING csv)");
    if (ei_accept(p, "OPTIONS"))
        out->options = ei_parse_pairs(p);
}

static void parse_target(struct ei_parser *p, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_INSERT;
    out->evolves = ei_accept(p, "WITH SCHEMA EVOLUTION");
    out->overwrite = ei_accept(p, "OVERWRITE");
    if (!out->overwrite)
        ei_expect(p, "INTO");
    if (out->overwrite && (ei_accept(p, "DIRECTORY") || ei_accept(p, "LOCAL DIRECTORY"))) {
        parse_directory(p, out);
        return;
    }
    (void)ei_accept(p, "TABLE");
    out->name = ei_parse_dotted_name(p);
    out->partition = ei_parse_partition(p);
    if (ei_sees(p, "IF NOT EXISTS"))
        ei_parser_refuse(p, "INSERT with IF NOT EXISTS");
    out->by_name = ei_accept(p, "BY NAME");
    if (!out->by_name && ei_sees(p, "(") && !ei_is_subquery(p->at))
        out->other = ei_parse_name_list(p);
    if (!out->overwrite && ei_accept(p, "REPLACE WHERE"))
        out->value = ei_parse_expr(p);
}

void ei_parse_insert(struct ei_parser *p, struct ei_spark_command *out) {
    parse_target(p, out);
    out->query = ei_parse_query(p);
}

void ei_parse_multi_insert(struct ei_parser *p, struct ei_spark_command *out) {
    const struct ei_rel *from = ei_parse_from(p);
    ei_expect(p, "INSERT");
    for (;;) {
        parse_target(p, out);
        out->query = ei_parse_organization(p, ei_parse_select(p, from));
        if (!ei_accept(p, "INSERT"))
            return;
        struct ei_spark_command *next = ei_arena_calloc(p->c->arena, 1, sizeof *next);
        out->next = next;
        out = next;
    }
}

/* ---- UPDATE, DELETE, MERGE ---- */

static void parse_changed_table(struct ei_parser *p, struct ei_spark_command *out) {
    out->name = ei_parse_dotted_name(p);
    out->alias = ei_parse_alias(p, true);
}

void ei_parse_update(struct ei_parser *p, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_UPDATE;
    parse_changed_table(p, out);
    ei_expect(p, "SET");
    out->assignments = ei_parse_assignments(p);
    out->value = ei_accept(p, "WHERE") ? ei_parse_expr(p) : NULL;
}

void ei_parse_delete(struct ei_parser *p, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_DELETE;
    ei_expect(p, "FROM");
    parse_changed_table(p, out);
    out->value = ei_accept(p, "WHERE") ? ei_parse_expr(p) : NULL;
}

/* (a, b) VALUES (1, 2) */
static struct ei_assignments parse_inserted(struct ei_parser *p) {
    struct ei_assignments list = {0};
    ei_expect(p, "(");
    do
        EI_APPEND(p->c, &list, ((struct ei_assignment){ei_parse_dotted_name(p), NULL}));
    while (ei_accept(p, ","));
    ei_expect(p, ") VALUES (");
    struct ei_exprs values = ei_parse_list(p, ei_parse_expr);
    if (values.count != list.count)
        ei_parser_fail(p, "MERGE_INSERT_VALUE_COUNT_MISMATCH",
                       "The number of inserted values does not match the number of columns.");
    for (size_t i = 0; i < values.count && i < list.count; i++)
        list.items[i].value = values.items[i];
    ei_expect(p, ")");
    return list;
}

static struct ei_merge_clause parse_merge_clause(struct ei_parser *p) {
    struct ei_merge_clause clause = {.when = EI_WHEN_NOT_MATCHED};
    if (ei_accept(p, "MATCHED"))
        clause.when = EI_WHEN_MATCHED;
    else if (ei_accept(p, "NOT MATCHED BY SOURCE"))
        clause.when = EI_WHEN_NOT_MATCHED_BY_SOURCE;
    else if (!ei_accept(p, "NOT MATCHED BY TARGET"))
        ei_expect(p, "NOT MATCHED");
    clause.condition = ei_accept(p, "AND") ? ei_parse_expr(p) : NULL;
    ei_expect(p, "THEN");
    bool inserts = clause.when == EI_WHEN_NOT_MATCHED;
    clause.deletes = !inserts && ei_accept(p, "DELETE");
    if (clause.deletes)
        return clause;
    ei_expect(p, inserts ? "INSERT" : "UPDATE SET");
    clause.star = clause.when != EI_WHEN_NOT_MATCHED_BY_SOURCE && ei_accept(p, "*");
    if (!clause.star)
        clause.assignments = inserts ? parse_inserted(p) : ei_parse_assignments(p);
    return clause;
}

void ei_parse_merge(struct ei_parser *p, struct ei_spark_command *out) {
    static const char *const NOT_LAST[] = {"NON_LAST_MATCHED_CLAUSE_OMIT_CONDITION",
                                           "NON_LAST_NOT_MATCHED_BY_TARGET_CLAUSE_OMIT_CONDITION",
                                           "NON_LAST_NOT_MATCHED_BY_SOURCE_CLAUSE_OMIT_CONDITION"};
    out->kind = EI_COMMAND_MERGE;
    out->evolves = ei_accept(p, "WITH SCHEMA EVOLUTION");
    ei_expect(p, "INTO");
    parse_changed_table(p, out);
    ei_expect(p, "USING");
    out->query = ei_parse_table_primary(p);
    ei_expect(p, "ON");
    out->value = ei_parse_expr(p);
    bool unconditional[3] = {false};
    while (ei_accept(p, "WHEN")) {
        struct ei_merge_clause clause = parse_merge_clause(p);
        if (unconditional[clause.when])
            ei_parser_fail(p, NOT_LAST[clause.when],
                           "Only the last WHEN clause of its kind can omit the condition.");
        unconditional[clause.when] = clause.condition == NULL;
        EI_APPEND(p->c, &out->clauses, clause);
    }
    if (out->clauses.count == 0)
        ei_parser_fail(p, "MERGE_WITHOUT_WHEN",
                       "There must be at least one WHEN clause in a MERGE statement.");
}
