/* The table of Eider's commands, and the grammar of the small ones. */
#include "sql/statement/parser.h"

#include "foundation/base/mem.h"
#include "storage/text/sql.h"

static ei_sql_rule command;

static void table(struct ei_sql_parser *p, struct ei_statement *s) {
    s->table = ei_lex_table(p);
}

static void drop_table(struct ei_sql_parser *p, struct ei_statement *s) {
    table(p, s);
    s->cascade = ei_lex_takes(p, "PURGE");
}

static void alter_table(struct ei_sql_parser *p, struct ei_statement *s) {
    const struct ei_sql_parser start = *p;
    table(p, s);
    if (ei_rule_partition_clause(p, s))
        return;
    *p = start;
    ei_rule_alter(p, s);
}

static void name(struct ei_sql_parser *p, struct ei_statement *s) {
    s->name = ei_lex_name(p, "a name");
}

/* ---- databases and connections ---- */

/* [catalog.]database; that of a catalog may have several levels. */
static struct ei_table_name database_of(struct ei_sql_parser *p) {
    const struct ei_table_name n = ei_lex_table(p);
    return n.catalog != NULL
               ? (struct ei_table_name){n.catalog,
                                        ei_arena_printf(p->arena, "%s.%s", n.database, n.name)}
               : (struct ei_table_name){n.database, n.name};
}

static void database_name(struct ei_sql_parser *p, struct ei_statement *s) {
    const struct ei_table_name n = database_of(p);
    s->table.catalog = n.catalog;
    s->name = n.database;
}

/* name [SET] [COMMENT 'text'] [LOCATION 'path'] */
static void database(struct ei_sql_parser *p, struct ei_statement *s) {
    database_name(p, s);
    if (s->kind == EI_STATEMENT_ALTER_DATABASE)
        (void)ei_lex_takes(p, "SET");
    ei_rule_comment_clause(p, s);
    if (s->kind == EI_STATEMENT_CREATE_DATABASE && ei_lex_takes(p, "LOCATION"))
        s->definition.location = ei_lex_string(p, "a path in quotes");
}

static void drop_database(struct ei_sql_parser *p, struct ei_statement *s) {
    database_name(p, s);
    s->cascade = !ei_lex_takes(p, "RESTRICT") && ei_lex_takes(p, "CASCADE");
}

/* name 'url' [PASSWORD 'text']. No error quotes the statement, which may hold a password. */
static void connection(struct ei_sql_parser *p, struct ei_statement *s) {
    struct ei_sql_parser quiet = {p->arena, p->at, p->what};
    name(&quiet, s);
    s->connection.url = ei_lex_string(&quiet, "a URL");
    if (ei_lex_sees(&quiet, "PASSWORD FROM"))
        ei_lex_reject(
            p, EI_INVALID,
            "only `eider sql` reads PASSWORD FROM: other clients send PASSWORD SECRET 'text'");
    if (ei_lex_takes(&quiet, "PASSWORD"))
        s->connection.password = ei_lex_string(&quiet, "a password");
    p->at = quiet.at;
    if (quiet.failed || *p->at != '\0')
        ei_lex_reject(p, EI_INVALID,
                      "the statement must look like CREATE CONNECTION name "
                      "'mysql://user@host/database' PASSWORD FROM 'file'");
}

/* ---- streams ---- */

/* name [WITH (option = value, ...)] AS command */
static void create_stream(struct ei_sql_parser *p, struct ei_statement *s) {
    struct ei_statement *write = ei_arena_calloc(p->arena, 1, sizeof *write);
    if (s->or_replace)
        ei_lex_reject(p, EI_UNSUPPORTED, "a stream cannot be replaced: use DROP STREAM first");
    name(p, s);
    if (ei_lex_takes(p, "WITH (")) {
        for (bool more = true; more && !ei_lex_sees(p, ")"); more = ei_lex_takes(p, ",")) {
            struct ei_option option = {.key = ei_lex_name(p, "the name of an option")};
            if (!ei_lex_takes(p, ":=") && !ei_lex_takes(p, "=>"))
                ei_lex_needs(p, "=");
            option.value = ei_lex_fragment(p, EI_ANY_OF(","), "a value");
            const char *rest = option.value, *text = ei_arena_adopt(p->arena, ei_sql_string(&rest));
            option.value = text != NULL && *rest == '\0' ? text : option.value;
            EI_LIST_ADD(p->arena, &s->stream.options, option);
        }
        ei_lex_needs(p, ")");
    }
    ei_lex_needs(p, "AS");
    if (ei_lex_sees_any(p, EI_ANY_OF("INSERT", "WITH", "COPY", "CREATE OR REPLACE TABLE")) != NULL)
        command(p, write);
    if (write->kind == EI_STATEMENT_SELECT || write->query == NULL ||
        write->insert.mode != EI_INSERT_APPEND)
        ei_lex_reject(p, EI_INVALID,
                      "a stream writes its rows with INSERT, COPY or CREATE OR REPLACE TABLE: "
                      "CREATE STREAM name AS INSERT INTO table SELECT ... FROM stream(...)");
    s->stream.write = write;
}

static void alter_stream(struct ei_sql_parser *p, struct ei_statement *s) {
    static const char *const ACTIONS[] = {[EI_ALTER_STREAM_PAUSE] = "PAUSE",
                                          [EI_ALTER_STREAM_RESUME] = "RESUME",
                                          [EI_ALTER_STREAM_SKIP_BATCH] = "SKIP BATCH",
                                          [EI_ALTER_STREAM_SKIP_MALFORMED] =
                                              "SKIP MALFORMED RECORDS",
                                          [EI_ALTER_STREAM_SKIP_FILE] = "SKIP FILE",
                                          [EI_ALTER_STREAM_SKIP_ROWS] = "SKIP ROWS WHERE"};
    size_t i = 0;
    name(p, s);
    while (i < EI_ARRAY_LEN(ACTIONS) && !ei_lex_takes(p, ACTIONS[i]))
        i++;
    s->stream.action = (enum ei_alter_stream)i;
    if (i == EI_ALTER_STREAM_SKIP_FILE)
        s->value = ei_lex_string(p, "a path in quotes");
    if (i == EI_ALTER_STREAM_SKIP_ROWS)
        s->value = ei_lex_fragment(p, EI_ANY_OF(","), "a condition");
    if (i == EI_ARRAY_LEN(ACTIONS) || (s->value != NULL && s->value[0] == '\0'))
        ei_lex_missing(p, "PAUSE, RESUME, SKIP BATCH, SKIP FILE 'path', SKIP MALFORMED RECORDS "
                          "or SKIP ROWS WHERE condition");
}

/* ---- privileges ---- */

/* (ALL [PRIVILEGES] | privilege, ...) ON [kind] object (TO | FROM) (PUBLIC | [USER | GROUP] name)
 */
static void grant(struct ei_sql_parser *p, struct ei_statement *s) {
    if (!ei_lex_takes(p, "ALL PRIVILEGES") && !ei_lex_takes(p, "ALL"))
        do
            EI_LIST_ADD(p->arena, &s->grant.privileges, ei_lex_name(p, "a privilege"));
        while (ei_lex_takes(p, ","));
    ei_lex_needs(p, "ON");
    s->grant.object = ei_lex_value(p, "a name");
    /* The first of two names is the kind, so a table may be called port or queue. */
    struct ei_sql_parser ahead = {p->arena, p->at, p->what};
    const char *to = s->kind == EI_STATEMENT_GRANT ? "TO" : "FROM";
    const char *second = ei_lex_value(&ahead, "a name");
    if (ei_lex_takes(&ahead, to) && *ahead.at != '\0') {
        s->grant.object_kind = s->grant.object;
        s->grant.object = second;
        p->at = ahead.at;
    } else {
        ei_lex_needs(p, to);
    }
    if (ei_lex_takes(p, "PUBLIC")) {
        s->grant.grantee_kind = EI_GRANTEE_PUBLIC;
        return;
    }
    if (!ei_lex_takes(p, "USER") && ei_lex_takes(p, "GROUP"))
        s->grant.grantee_kind = EI_GRANTEE_GROUP;
    s->grant.grantee = ei_lex_value(p, "the name of a user, GROUP and a name, or PUBLIC");
}

/* ---- SET, SHOW and DESCRIBE ---- */

/* Returns whether it is TIME ZONE, which needs no = before its value. */
static bool setting_name(struct ei_sql_parser *p, struct ei_statement *s) {
    if (!ei_lex_takes(p, "SESSION"))
        (void)ei_lex_takes(p, "LOCAL");
    bool zone = ei_lex_takes(p, "TIME ZONE");
    s->name = zone ? "TimeZone" : ei_lex_name(p, "the name of a setting");
    if (ei_lex_sees(p, "."))
        ei_lex_reject(p, EI_INVALID,
                      "there are no settings %s.*: docs/reference/sql.md lists what SET knows",
                      s->name);
    return zone;
}

static void reset(struct ei_sql_parser *p, struct ei_statement *s) {
    (void)setting_name(p, s);
}

static void set(struct ei_sql_parser *p, struct ei_statement *s) {
    bool zone = setting_name(p, s);
    if (!ei_lex_takes(p, "=") && !ei_lex_takes(p, "TO") && !zone)
        ei_lex_missing(p, "\"=\" and a value");
    s->value = ei_lex_value(p, "a value");
}

/* [(FROM | IN) (catalog | [catalog.]database)] */
static void show_in(struct ei_sql_parser *p, struct ei_statement *s) {
    if (ei_lex_takes(p, "FROM") || ei_lex_takes(p, "IN"))
        s->table = database_of(p);
    if (s->kind == EI_STATEMENT_SHOW_DATABASES && s->table.catalog == NULL)
        s->table = (struct ei_table_name){s->table.database};
}

/* query | whatever may follow FROM */
static void describe(struct ei_sql_parser *p, struct ei_statement *s) {
    ei_rule_describe_delta(p, s);
    if (s->kind != EI_STATEMENT_DESCRIBE)
        return;
    struct ei_sql_parser ahead = {p->arena, p->at, p->what};
    const struct ei_table_name described = ei_lex_table(&ahead);
    bool is_query = ei_lex_sees_query(p);
    s->query = ei_lex_rest(p, "a table or a query");
    if (is_query)
        return;
    s->query = ei_arena_printf(p->arena, "FROM %s", s->query);
    if (!ahead.failed && *ahead.at == '\0')
        s->table = described;
}

/* ---- commands ---- */

static void unknown_object(struct ei_sql_parser *p, struct ei_statement *s) {
    ei_lex_reject(p, EI_UNSUPPORTED, "%s %.20s is not supported: it must be followed by %s",
                  p->what, p->at,
                  s->kind == EI_STATEMENT_ALTER
                      ? "TABLE or VIEW"
                      : "TABLE, EXTERNAL TABLE, VIEW, DATABASE, CONNECTION or STREAM");
}

enum {
    IF_EXISTS = 1,     /* may follow the words */
    IF_NOT_EXISTS = 2, /* likewise */
    OR_REPLACE = 4,    /* may follow CREATE */
    ALONE = 8,         /* the words are this command only if nothing follows */
};

/* The first line that matches counts. */
static const struct form {
    const char *words;
    enum ei_statement_kind kind;
    ei_sql_rule *rule;
    unsigned flags;
} FORMS[] = {
    {"WITH", EI_STATEMENT_SELECT, ei_rule_with},
    {"INSERT", EI_STATEMENT_INSERT, ei_rule_insert},
    {"COPY", EI_STATEMENT_COPY, ei_rule_copy},
    {"UPDATE EXTENSIONS", EI_STATEMENT_SELECT, NULL, ALONE},
    {"UPDATE", EI_STATEMENT_UPDATE, ei_rule_update},
    {"DELETE", EI_STATEMENT_DELETE, ei_rule_delete},
    {"MERGE", EI_STATEMENT_MERGE, ei_rule_merge},
    {"OPTIMIZE", EI_STATEMENT_CALL, ei_rule_optimize},
    {"REORG TABLE", EI_STATEMENT_CALL, ei_rule_reorg},
    {"VACUUM", EI_STATEMENT_CALL, ei_rule_vacuum},
    {"RESTORE", EI_STATEMENT_CALL, ei_rule_restore},
    {"GENERATE", EI_STATEMENT_CALL, ei_rule_generate},
    {"CONVERT TO DELTA", EI_STATEMENT_CREATE_TABLE, ei_rule_convert},
    {"TRUNCATE TABLE", EI_STATEMENT_TRUNCATE, table, IF_EXISTS},
    {"TRUNCATE", EI_STATEMENT_TRUNCATE, table, IF_EXISTS},
    {"CREATE TABLE", EI_STATEMENT_CREATE_TABLE, ei_rule_create_table, OR_REPLACE | IF_NOT_EXISTS},
    {"CREATE EXTERNAL TABLE", EI_STATEMENT_CREATE_EXTERNAL, ei_rule_create_external,
     OR_REPLACE | IF_NOT_EXISTS},
    {"CREATE VIEW", EI_STATEMENT_CREATE_VIEW, ei_rule_create_view, OR_REPLACE | IF_NOT_EXISTS},
    {"CREATE DATABASE", EI_STATEMENT_CREATE_DATABASE, database, IF_NOT_EXISTS},
    {"CREATE SCHEMA", EI_STATEMENT_CREATE_DATABASE, database, IF_NOT_EXISTS},
    {"CREATE CONNECTION", EI_STATEMENT_CREATE_CONNECTION, connection, OR_REPLACE | IF_NOT_EXISTS},
    {"CREATE STREAM", EI_STATEMENT_CREATE_STREAM, create_stream, OR_REPLACE | IF_NOT_EXISTS},
    {"CREATE", EI_STATEMENT_CREATE_TABLE, unknown_object},
    {"DROP TABLE", EI_STATEMENT_DROP_TABLE, drop_table, IF_EXISTS},
    {"DROP EXTERNAL TABLE", EI_STATEMENT_DROP_TABLE, table, IF_EXISTS},
    {"DROP VIEW", EI_STATEMENT_DROP_VIEW, table, IF_EXISTS},
    {"DROP DATABASE", EI_STATEMENT_DROP_DATABASE, drop_database, IF_EXISTS},
    {"DROP SCHEMA", EI_STATEMENT_DROP_DATABASE, drop_database, IF_EXISTS},
    {"DROP CONNECTION", EI_STATEMENT_DROP_CONNECTION, name, IF_EXISTS},
    {"DROP STREAM", EI_STATEMENT_DROP_STREAM, name, IF_EXISTS},
    {"ALTER TABLE", EI_STATEMENT_ALTER, alter_table, IF_EXISTS},
    {"ALTER VIEW", EI_STATEMENT_ALTER, ei_rule_alter, IF_EXISTS},
    {"ALTER DATABASE", EI_STATEMENT_ALTER_DATABASE, database},
    {"ALTER STREAM", EI_STATEMENT_ALTER_STREAM, alter_stream, IF_EXISTS},
    {"ALTER", EI_STATEMENT_ALTER, unknown_object},
    {"COMMENT ON TABLE", EI_STATEMENT_ALTER, ei_rule_comment, IF_EXISTS},
    {"COMMENT ON VIEW", EI_STATEMENT_ALTER, ei_rule_comment, IF_EXISTS},
    {"COMMENT ON", EI_STATEMENT_ALTER, unknown_object},
    {"CALL", EI_STATEMENT_CALL, ei_rule_call},
    {"ANALYZE", EI_STATEMENT_ANALYZE, table},
    {"CACHE TABLE", EI_STATEMENT_CACHE, ei_rule_cache},
    {"UNCACHE TABLE", EI_STATEMENT_UNCACHE, table, IF_EXISTS},
    {"USE", EI_STATEMENT_USE, database_name},
    {"SET", EI_STATEMENT_SET, set},
    {"RESET", EI_STATEMENT_SET, reset},
    {"GRANT", EI_STATEMENT_GRANT, grant},
    {"REVOKE", EI_STATEMENT_REVOKE, grant},
    {"SHOW TABLES", EI_STATEMENT_SHOW_TABLES, show_in},
    {"SHOW ALL TABLES", EI_STATEMENT_SHOW_TABLES},
    {"SHOW DATABASES", EI_STATEMENT_SHOW_DATABASES, show_in},
    {"SHOW SCHEMAS", EI_STATEMENT_SHOW_DATABASES, show_in},
    {"SHOW PARTITIONS", EI_STATEMENT_CALL, ei_rule_show_partitions},
    {"MSCK REPAIR TABLE", EI_STATEMENT_CALL, ei_rule_repair},
    {"REPAIR TABLE", EI_STATEMENT_CALL, ei_rule_repair},
    {"SHOW CONNECTIONS", EI_STATEMENT_SHOW_CONNECTIONS},
    {"SHOW STREAMS", EI_STATEMENT_SHOW_STREAMS, NULL, ALONE},
    {"SHOW GRANTS", EI_STATEMENT_SHOW_GRANTS},
    {"SHOW COMMENT ON TABLE", EI_STATEMENT_SHOW_COMMENT, table},
    {"SHOW STATS FOR", EI_STATEMENT_SHOW_STATS, table},
    {"SHOW STATS", EI_STATEMENT_SHOW_STATS, table},
    {"DESCRIBE EXTENDED", EI_STATEMENT_SHOW_STATS, table},
    {"DESC EXTENDED", EI_STATEMENT_SHOW_STATS, table},
    {"SHOW COLUMNS FROM", EI_STATEMENT_DESCRIBE, describe},
    {"SHOW COLUMNS IN", EI_STATEMENT_DESCRIBE, describe},
    {"SHOW", EI_STATEMENT_DESCRIBE, describe},
    {"DESCRIBE", EI_STATEMENT_DESCRIBE, describe},
    {"DESC", EI_STATEMENT_DESCRIBE, describe},
};

static bool takes_form(struct ei_sql_parser *p, const struct form *f, struct ei_statement *s) {
    struct ei_sql_parser ahead = *p;
    bool replaces = (f->flags & OR_REPLACE) != 0 && ei_lex_takes(&ahead, "CREATE OR REPLACE");
    if (!ei_lex_takes(&ahead, replaces ? f->words + sizeof "CREATE" : f->words) ||
        ((f->flags & ALONE) != 0 && *ahead.at != '\0'))
        return false;
    p->at = ahead.at;
    p->what = f->words;
    s->kind = f->kind;
    s->or_replace = replaces;
    s->if_exists = (f->flags & IF_EXISTS) != 0 && ei_lex_takes(p, "IF EXISTS");
    s->if_not_exists = (f->flags & IF_NOT_EXISTS) != 0 && ei_lex_takes(p, "IF NOT EXISTS");
    return true;
}

static void command(struct ei_sql_parser *p, struct ei_statement *s) {
    size_t i = 0;
    s->text = p->at;
    while (i < EI_ARRAY_LEN(FORMS) && !takes_form(p, &FORMS[i], s))
        i++;
    if (i < EI_ARRAY_LEN(FORMS) && FORMS[i].rule != NULL)
        FORMS[i].rule(p, s);
    if (s->kind == EI_STATEMENT_SELECT) {
        p->at = s->text;
        s->query = ei_lex_rest(p, "a query");
    }
    if (ei_lex_sees(p, ")"))
        ei_lex_reject(p, EI_INVALID, "%s: the parentheses do not match", p->what);
    if (*p->at != '\0')
        ei_lex_reject(p, EI_INVALID, "%s is not understood from here on: %.40s", p->what, p->at);
    if (s->query != NULL) /* whoever replaces the query would leave this text stale */
        s->text = NULL;
}

static const char *behind_semicolons(const char *p) {
    while (*(p = ei_sql_space(p)) == ';')
        p++;
    return p;
}

int ei_statement_parse(struct ei_arena *a, const char *sql, struct ei_statement *out,
                       struct ei_error *e) {
    const char *first = behind_semicolons(sql), *next;
    size_t length = ei_sql_statement_length(first, &next);
    struct ei_sql_parser p = {a, ei_arena_strndup(a, first, length), "EXPLAIN", .error = e};
    *out = (struct ei_statement){0};
    if (length == 0)
        return ei_fail(e, EI_INVALID, "there is no SQL statement");
    if (*behind_semicolons(next) != '\0')
        return ei_fail(e, EI_INVALID, "expected one statement at a time, but got several");
    out->analyze = ei_lex_takes(&p, "EXPLAIN ANALYZE");
    out->explain = !out->analyze && ei_lex_takes(&p, "EXPLAIN");
    command(&p, out);
    return p.failed ? -1 : 0;
}
