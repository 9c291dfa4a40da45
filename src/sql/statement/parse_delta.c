/* The grammar of Delta Lake's commands. They become calls of a table's procedures. */
#include "sql/statement/parser.h"

/* The procedure converts the text to the type of its parameter. */
static void pass(struct ei_sql_parser *p, struct ei_statement *s, const char *name,
                 const char *text) {
    EI_LIST_ADD(p->arena, &s->call.arguments,
                ((struct ei_argument){name, {.type = EI_FIELD_STRING}, ei_value_string(text)}));
}

static bool flag(struct ei_sql_parser *p, struct ei_statement *s, const char *words,
                 const char *name) {
    bool given = ei_lex_takes(p, words);
    if (given)
        pass(p, s, name, "true");
    return given;
}

static struct ei_table_name at_path(struct ei_sql_parser *p, const char *path) {
    return (struct ei_table_name){
        NULL, "delta", ei_arena_printf(p->arena, "%s%s", strchr(path, '/') ? "" : "./", path)};
}

/* table | 'path' */
static struct ei_table_name target(struct ei_sql_parser *p) {
    return *p->at == '\'' ? at_path(p, ei_lex_string(p, "a path")) : ei_lex_table(p);
}

static void call(struct ei_sql_parser *p, struct ei_statement *s, const char *procedure) {
    s->call.procedure = procedure;
    s->table = target(p);
}

static void where(struct ei_sql_parser *p, struct ei_statement *s) {
    if (ei_lex_takes(p, "WHERE"))
        s->commit.where = s->commit.condition =
            ei_lex_fragment(p, EI_ANY_OF("ZORDER BY", "APPLY"), "a condition");
}

/* [VERSION AS OF n | TIMESTAMP AS OF 'time'] */
static void as_of(struct ei_sql_parser *p, struct ei_statement *s) {
    if (ei_lex_takes(p, "VERSION AS OF"))
        pass(p, s, "version", ei_lex_value(p, "a version"));
    else if (ei_lex_takes(p, "TIMESTAMP AS OF"))
        pass(p, s, "timestamp", ei_lex_string(p, "a timestamp in quotes"));
}

/* target [FULL] [WHERE condition] [ZORDER BY (column, ...)] */
void ei_rule_optimize(struct ei_sql_parser *p, struct ei_statement *s) {
    struct ei_buf columns = {0};
    call(p, s, "optimize");
    (void)flag(p, s, "FULL", "full");
    where(p, s);
    if (!ei_lex_takes(p, "ZORDER BY"))
        return;
    bool enclosed = ei_lex_takes(p, "(");
    do {
        ei_buf_putc(&columns, '`');
        for (const char *c = ei_lex_name(p, "a column name"); *c != '\0'; c++)
            ei_buf_printf(&columns, "%c%s", *c, *c == '`' ? "`" : "");
        ei_buf_puts(&columns, *p->at == '.' ? "`." : "`,");
    } while (ei_lex_takes(p, ",") || ei_lex_takes(p, "."));
    if (enclosed)
        ei_lex_needs(p, ")");
    pass(p, s, "zorder_by", ei_arena_adopt(p->arena, columns.data));
}

/* target [WHERE condition] APPLY (PURGE) */
void ei_rule_reorg(struct ei_sql_parser *p, struct ei_statement *s) {
    call(p, s, "purge");
    where(p, s);
    ei_lex_needs(p, "APPLY ( PURGE )");
}

/* target [LITE | FULL] [RETAIN n HOURS] [DRY RUN] */
void ei_rule_vacuum(struct ei_sql_parser *p, struct ei_statement *s) {
    call(p, s, "vacuum");
    (void)(flag(p, s, "LITE", "lite") || ei_lex_takes(p, "FULL"));
    if (ei_lex_takes(p, "RETAIN")) {
        pass(p, s, "retain_hours", ei_lex_fragment(p, EI_ANY_OF("HOURS"), "a number"));
        ei_lex_needs(p, "HOURS");
    }
    (void)flag(p, s, "DRY RUN", "dry_run");
}

/* [TABLE] target [TO] as_of */
void ei_rule_restore(struct ei_sql_parser *p, struct ei_statement *s) {
    (void)ei_lex_takes(p, "TABLE");
    call(p, s, "restore");
    (void)ei_lex_takes(p, "TO");
    as_of(p, s);
}

/* mode FOR TABLE target */
void ei_rule_generate(struct ei_sql_parser *p, struct ei_statement *s) {
    pass(p, s, "mode", ei_lex_name(p, "symlink_format_manifest"));
    ei_lex_needs(p, "FOR TABLE");
    call(p, s, "generate");
}

/* 'path' | parquet."path"  [NO STATISTICS] [PARTITIONED BY (column type, ...)] */
void ei_rule_convert(struct ei_sql_parser *p, struct ei_statement *s) {
    s->table = at_path(p, ei_lex_takes(p, "parquet .") ? ei_lex_name(p, "a path")
                                                       : ei_lex_string(p, "a path in quotes"));
    s->call.procedure = "convert";
    s->definition.format = "delta";
    s->if_not_exists = true;
    (void)flag(p, s, "NO STATISTICS", "no_statistics");
    if (!ei_lex_takes(p, "PARTITIONED BY ("))
        return;
    do {
        struct ei_table_column column = {.name = ei_lex_name(p, "a column name")};
        column.type = ei_lex_fragment(p, EI_ANY_OF(","), "a type");
        EI_LIST_ADD(p->arena, &s->definition.columns, column);
        EI_LIST_ADD(p->arena, &s->definition.partition_by, column.name);
    } while (ei_lex_takes(p, ","));
    ei_lex_needs(p, ")");
}

/* [SHALLOW CLONE | DEEP CLONE target as_of] */
void ei_rule_clone(struct ei_sql_parser *p, struct ei_statement *s) {
    if (!ei_lex_takes(p, "SHALLOW CLONE") && !flag(p, s, "DEEP CLONE", "deep"))
        return;
    s->call.procedure = "clone";
    s->call.source = target(p);
    s->definition.format = "delta";
    as_of(p, s);
}

/* [HISTORY | DETAIL target [LIMIT n]], after DESCRIBE. A table may have either name. */
void ei_rule_describe_delta(struct ei_sql_parser *p, struct ei_statement *s) {
    const char *what = ei_lex_sees_any(p, EI_ANY_OF("history", "detail"));
    struct ei_sql_parser ahead = {p->arena, p->at, p->what};
    struct ei_arena *a = p->arena;
    if (what == NULL || !ei_lex_takes(&ahead, what))
        return;
    const char *name = ei_table_name_sql(a, target(&ahead));
    if (ahead.failed || (*ahead.at != '\0' && !ei_lex_sees(&ahead, "LIMIT")))
        return;
    s->kind = EI_STATEMENT_SELECT;
    const char *limit = ei_lex_takes(&ahead, "LIMIT")
                            ? ei_arena_printf(a, ", metadata_rows := %s\n", ahead.at)
                            : "";
    s->text = ei_arena_printf(a, "FROM read_table(%s, metadata := '%s'%s)", name, what, limit);
}
