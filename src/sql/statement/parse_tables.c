/* The grammar of commands that define tables and views. */
#include "sql/statement/parser.h"

#include <stdlib.h>

#define CONSTRAINTS "PRIMARY KEY", "UNIQUE", "CHECK", "FOREIGN KEY", "REFERENCES", "CONSTRAINT"

/* What may follow a column's type or its default. */
static const char *const COLUMN_ENDS[] = {",",     "NOT",       "NULL", "DEFAULT",   "COMMENT",
                                          "USING", "GENERATED", "AS",   CONSTRAINTS, NULL};

static void refuse_constraint(struct ei_sql_parser *p) {
    const char *found = ei_lex_sees_any(p, EI_ANY_OF(CONSTRAINTS, "GENERATED ALWAYS"));
    if (found != NULL)
        ei_lex_reject(p, EI_UNSUPPORTED,
                      "%s: %s is not supported: a column has a type, and may have NOT NULL, "
                      "DEFAULT and COMMENT",
                      p->what, found);
}

/* name type [NOT NULL | NULL] [DEFAULT expression] [COMMENT 'text'], the last three in any order */
static struct ei_table_column column(struct ei_sql_parser *p) {
    refuse_constraint(p);
    struct ei_table_column c = {.name = ei_lex_name(p, "a column name")};
    if (ei_lex_sees_any(p, COLUMN_ENDS) != NULL)
        ei_lex_missing(p, "a type");
    c.type = ei_lex_fragment(p, COLUMN_ENDS, "a type");
    for (bool nullable = false;;) {
        if (!nullable && ei_lex_takes(p, "NOT NULL"))
            c.not_null = true;
        else if (!c.not_null && ei_lex_takes(p, "NULL"))
            nullable = true;
        else if (c.default_sql == NULL && ei_lex_takes(p, "DEFAULT"))
            c.default_sql = ei_lex_fragment(p, COLUMN_ENDS, "a value");
        else if (c.comment == NULL && ei_lex_takes(p, "COMMENT"))
            c.comment = ei_lex_string(p, "a text in quotes");
        else
            break;
    }
    refuse_constraint(p);
    return c;
}

/* [COMMENT 'text'] */
void ei_rule_comment_clause(struct ei_sql_parser *p, struct ei_statement *s) {
    if (ei_lex_takes(p, "COMMENT"))
        s->definition.comment = ei_lex_string(p, "a text in quotes");
}

/* column | transform([number,] column) */
static void partition_field(struct ei_sql_parser *p, enum ei_metadata_change_kind kind,
                            struct ei_statement *s) {
    struct ei_metadata_change change = {kind};
    struct ei_term term = {0};
    const char *name = ei_lex_name(p, "a column name");
    if (ei_lex_takes(p, "(")) {
        if ((term.transform = ei_transform_named(name)) == EI_TRANSFORM_UNKNOWN)
            ei_lex_reject(p, EI_UNSUPPORTED,
                          "there is no partition transform %s: use year, month, day, hour, bucket "
                          "or truncate",
                          name);
        if (term.transform == EI_TRANSFORM_BUCKET || term.transform == EI_TRANSFORM_TRUNCATE) {
            long long number = strtoll(ei_lex_value(p, "a number"), NULL, 10);
            term.parameter = number > 0 && number <= INT32_MAX ? (int32_t)number : -1;
            ei_lex_needs(p, ",");
        }
        name = ei_lex_name(p, "a column name");
        ei_lex_needs(p, ")");
    }
    EI_LIST_ADD(p->arena, &term.path, name);
    EI_LIST_ADD(p->arena, &change.terms, term);
    EI_LIST_ADD(p->arena, &s->commit.changes, change);
}

/* ('key' [= 'value'], ...) */
static struct ei_options properties(struct ei_sql_parser *p, bool has_values) {
    struct ei_options list = {0};
    ei_lex_needs(p, "(");
    do {
        struct ei_option property = {ei_lex_string(p, "a key in quotes")};
        if (has_values) {
            ei_lex_needs(p, "=");
            property.value = ei_lex_value(p, "a value");
        }
        EI_LIST_ADD(p->arena, &list, property);
    } while (ei_lex_takes(p, ","));
    ei_lex_needs(p, ")");
    return list;
}

/* USING format, PARTITIONED BY (field, ...), LOCATION 'path', TBLPROPERTIES (...), COMMENT 'text'
 */
static bool table_clause(struct ei_sql_parser *p, struct ei_statement *s) {
    const char *before = p->at;
    if (ei_lex_takes(p, "USING"))
        s->definition.format = ei_lex_name(p, "a format");
    if (ei_lex_takes(p, "LOCATION"))
        s->definition.location = ei_lex_string(p, "a path in quotes");
    if (ei_lex_takes(p, "TBLPROPERTIES"))
        s->definition.properties = properties(p, true);
    if (ei_lex_takes(p, "PARTITIONED BY (")) {
        do
            partition_field(p, EI_CHANGE_ADD_PARTITION, s);
        while (ei_lex_takes(p, ","));
        ei_lex_needs(p, ")");
    }
    ei_rule_comment_clause(p, s);
    return p->at != before;
}

/* table (column, ...) [clause ...]  |  table [clause ...] AS query  |  table clause ... */
void ei_rule_create_table(struct ei_sql_parser *p, struct ei_statement *s) {
    s->table = ei_lex_table(p);
    if (ei_lex_takes(p, "(")) {
        do
            EI_LIST_ADD(p->arena, &s->definition.columns, column(p));
        while (ei_lex_takes(p, ","));
        ei_lex_needs(p, ")");
    } else {
        ei_rule_clone(p, s);
    }
    while (table_clause(p, s))
        continue;
    if (s->definition.columns.count > 0 || s->call.procedure != NULL ||
        (s->definition.location != NULL && *p->at == '\0'))
        return;
    if (!ei_lex_takes(p, "AS"))
        ei_lex_missing(p, "AS and a query, or a list of columns such as (id BIGINT),");
    s->query = ei_lex_rest(p, "a query");
}

/* table [COMMENT 'text'] AS [SELECT *] FROM files */
void ei_rule_create_external(struct ei_sql_parser *p, struct ei_statement *s) {
    s->table = ei_lex_table(p);
    ei_rule_comment_clause(p, s);
    if (!ei_lex_takes(p, "AS FROM") && !ei_lex_takes(p, "AS SELECT * FROM"))
        ei_lex_missing(p, "AS FROM and files, such as AS FROM 'data/*.parquet',");
    s->query = ei_lex_rest(p, "a path or a function that reads files");
}

/* table [(name, ...)] [COMMENT 'text'] AS query */
void ei_rule_create_view(struct ei_sql_parser *p, struct ei_statement *s) {
    s->table = ei_lex_table(p);
    const char *names = ei_lex_sees(p, "(") ? ei_lex_inside(p) : NULL;
    ei_rule_comment_clause(p, s);
    ei_lex_needs(p, "AS");
    s->query = ei_lex_rest(p, "a query");
    if (names != NULL)
        s->query = ei_arena_printf(p->arena, "SELECT * FROM (%s\n) AS %s(%s)", s->query,
                                   ei_quoted_name(p->arena, s->table.name), names);
}

/* table [AS query] */
void ei_rule_cache(struct ei_sql_parser *p, struct ei_statement *s) {
    s->table = ei_lex_table(p);
    if (!ei_lex_takes(p, "AS"))
        return;
    s->kind = EI_STATEMENT_CREATE_TABLE;
    s->definition.cached = true;
    s->query = ei_lex_rest(p, "a query");
}

/* table IS 'text' | NULL */
void ei_rule_comment(struct ei_sql_parser *p, struct ei_statement *s) {
    s->table = ei_lex_table(p);
    s->alter.action = EI_ALTER_COMMENT;
    ei_lex_needs(p, "IS");
    if (!ei_lex_takes(p, "NULL"))
        s->definition.comment = ei_lex_string(p, "a text in quotes, or NULL,");
}

/* [SET DATA] TYPE type [USING value] | SET DEFAULT value | DROP DEFAULT | SET | DROP NOT NULL */
static void alter_column(struct ei_sql_parser *p, struct ei_statement *s) {
    struct ei_table_column *c = &s->alter.column;
    if (ei_lex_takes(p, "TYPE") || ei_lex_takes(p, "SET DATA TYPE")) {
        s->alter.action = EI_ALTER_COLUMN_TYPE;
        c->type = ei_lex_fragment(p, COLUMN_ENDS, "a type");
        if (ei_lex_takes(p, "USING"))
            s->value = ei_lex_fragment(p, EI_ANY_OF(","), "a value");
    } else if (ei_lex_takes(p, "SET DEFAULT")) {
        s->alter.action = EI_ALTER_COLUMN_DEFAULT;
        c->default_sql = ei_lex_fragment(p, COLUMN_ENDS, "a value");
    } else if (ei_lex_takes(p, "DROP DEFAULT")) {
        s->alter.action = EI_ALTER_COLUMN_DEFAULT;
    } else {
        s->alter.action = EI_ALTER_COLUMN_NOT_NULL;
        c->not_null = ei_lex_takes(p, "SET NOT NULL");
        if (!c->not_null && !ei_lex_takes(p, "DROP NOT NULL"))
            ei_lex_missing(p, "TYPE, SET DEFAULT, DROP DEFAULT, SET NOT NULL or DROP NOT NULL");
    }
}

/* verb [COLUMN] */
static bool takes_column_verb(struct ei_sql_parser *p, const char *verb) {
    if (!ei_lex_takes(p, verb))
        return false;
    (void)ei_lex_takes(p, "COLUMN");
    return true;
}

/* (SET | UNSET) TBLPROPERTIES (...) | (ADD | DROP) PARTITION FIELD field |
 * ADD CONSTRAINT name CHECK (condition) | DROP CONSTRAINT [IF EXISTS] name */
static bool metadata_change(struct ei_sql_parser *p, struct ei_statement *s) {
    bool adds = ei_lex_sees_any(p, EI_ANY_OF("ADD", "SET")) != NULL;
    if (ei_lex_takes(p, "SET TBLPROPERTIES") || ei_lex_takes(p, "UNSET TBLPROPERTIES")) {
        const struct ei_options list = properties(p, adds);
        for (size_t i = 0; i < list.count; i++)
            EI_LIST_ADD(p->arena, &s->commit.changes,
                        ((struct ei_metadata_change){EI_CHANGE_PROPERTY, .name = list.items[i].key,
                                                     .value = list.items[i].value}));
    } else if (ei_lex_takes(p, "ADD PARTITION FIELD") || ei_lex_takes(p, "DROP PARTITION FIELD")) {
        partition_field(p, adds ? EI_CHANGE_ADD_PARTITION : EI_CHANGE_DROP_PARTITION, s);
    } else if (ei_lex_takes(p, "ADD CONSTRAINT") || ei_lex_takes(p, "DROP CONSTRAINT")) {
        struct ei_metadata_change change = {adds ? EI_CHANGE_ADD_CONSTRAINT
                                                 : EI_CHANGE_DROP_CONSTRAINT};
        change.optional = !adds && ei_lex_takes(p, "IF EXISTS");
        change.name = ei_lex_name(p, "a name");
        if (adds && !ei_lex_takes(p, "CHECK"))
            ei_lex_reject(p, EI_UNSUPPORTED, "%s: a CONSTRAINT other than CHECK is not supported",
                          p->what);
        change.value = adds ? ei_lex_inside(p) : NULL;
        EI_LIST_ADD(p->arena, &s->commit.changes, change);
    }
    return s->commit.changes.count > 0;
}

void ei_rule_alter(struct ei_sql_parser *p, struct ei_statement *s) {
    struct ei_statement_alter *a = &s->alter;
    s->table = ei_lex_table(p);
    if (ei_lex_takes(p, "RENAME TO")) {
        a->action = EI_ALTER_RENAME;
        a->to = ei_lex_table(p);
    } else if (metadata_change(p, s)) {
        a->action = EI_ALTER_CHANGES;
    } else if (takes_column_verb(p, "ADD")) {
        a->action = EI_ALTER_ADD_COLUMN;
        a->optional = ei_lex_takes(p, "IF NOT EXISTS");
        a->column = column(p);
        if (ei_lex_takes(p, "USING"))
            s->value = ei_lex_fragment(p, EI_ANY_OF(","), "a value");
    } else if (takes_column_verb(p, "DROP")) {
        a->action = EI_ALTER_DROP_COLUMN;
        a->optional = ei_lex_takes(p, "IF EXISTS");
        a->column.name = ei_lex_name(p, "a column name");
    } else if (takes_column_verb(p, "RENAME")) {
        a->action = EI_ALTER_RENAME_COLUMN;
        a->column.name = ei_lex_name(p, "a column name");
        ei_lex_needs(p, "TO");
        a->to.name = ei_lex_name(p, "a column name");
    } else if (takes_column_verb(p, "ALTER")) {
        a->column.name = ei_lex_name(p, "a column name");
        alter_column(p, s);
    } else {
        ei_lex_reject(
            p, EI_UNSUPPORTED,
            "ALTER TABLE knows ADD COLUMN, DROP COLUMN, RENAME COLUMN, ALTER COLUMN and RENAME TO");
    }
}
