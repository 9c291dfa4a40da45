/* Delta's statements in Spark SQL. */
#include "spark/delta/delta.h"

#include "foundation/base/mem.h"
#include "spark/parser/parser.h"

static struct ei_strings parse_target(struct ei_parser *p) {
    return ei_sees_string(p) ? ei_delta_path_name(p->c, ei_parse_string(p))
                             : ei_parse_dotted_name(p);
}

static bool accept_flag(struct ei_parser *p, const char *words, struct ei_spark_command *out,
                        const char *parameter) {
    bool given = ei_accept(p, words);
    if (given)
        ei_delta_pass(p->c, out, parameter, ei_literal_bool(p->c, true));
    return given;
}

static void pass_text(struct ei_parser *p, struct ei_spark_command *out, const char *parameter,
                      const char *text) {
    ei_delta_pass(p->c, out, parameter, ei_literal_string(p->c, text));
}

static void parse_where(struct ei_parser *p, struct ei_spark_command *out) {
    out->value = ei_accept(p, "WHERE") ? ei_parse_expr(p) : NULL;
}

static bool parse_as_of(struct ei_parser *p, struct ei_spark_command *out) {
    bool promised = ei_accept(p, "FOR");
    if (ei_accept(p, "VERSION AS OF") || ei_accept(p, "SYSTEM_VERSION AS OF"))
        ei_delta_pass(p->c, out, "version", ei_parse_value(p));
    else if (ei_accept(p, "TIMESTAMP AS OF") || ei_accept(p, "SYSTEM_TIME AS OF"))
        ei_delta_pass(p->c, out, "timestamp", ei_parse_value(p));
    else if (promised)
        ei_parser_unexpected(p);
    return out->assignments.count > 0;
}

static void parse_optimize(struct ei_parser *p, struct ei_spark_command *out) {
    ei_delta_call(out, "optimize");
    out->name = parse_target(p);
    (void)accept_flag(p, "FULL", out, "full");
    parse_where(p, out);
    if (!ei_accept(p, "ZORDER BY"))
        return;
    struct ei_buf columns = {0};
    bool enclosed = ei_accept(p, "(");
    do
        ei_buf_printf(&columns, "%s,", ei_quote_parts(p->c, ei_parse_dotted_name(p)));
    while (ei_accept(p, ","));
    if (enclosed)
        ei_expect(p, ")");
    pass_text(p, out, "zorder_by", ei_keep_text(p->c, &columns));
}

static void parse_reorg(struct ei_parser *p, struct ei_spark_command *out) {
    ei_delta_call(out, "purge");
    out->name = ei_parse_dotted_name(p);
    parse_where(p, out);
    if (ei_sees(p, "APPLY ( UPGRADE"))
        ei_parser_refuse(p, "UniForm");
    ei_expect(p, "APPLY ( PURGE )");
}

static void parse_vacuum(struct ei_parser *p, struct ei_spark_command *out) {
    ei_delta_call(out, "vacuum");
    out->name = parse_target(p);
    for (bool more = true; more;) {
        if (ei_sees(p, "USING INVENTORY"))
            ei_parser_refuse(p, "VACUUM USING INVENTORY");
        if (ei_accept(p, "RETAIN")) {
            ei_delta_pass(p->c, out, "retain_hours", ei_parse_value(p));
            ei_expect(p, "HOURS");
        } else {
            more = ei_accept(p, "FULL") || accept_flag(p, "LITE", out, "lite") ||
                   accept_flag(p, "DRY RUN", out, "dry_run");
        }
    }
}

static void parse_restore(struct ei_parser *p, struct ei_spark_command *out) {
    ei_delta_call(out, "restore");
    (void)ei_accept(p, "TABLE");
    out->name = ei_parse_dotted_name(p);
    (void)ei_accept(p, "TO");
    if (!parse_as_of(p, out))
        ei_parser_unexpected(p);
}

static void parse_generate(struct ei_parser *p, struct ei_spark_command *out) {
    ei_delta_call(out, "generate");
    pass_text(p, out, "mode", ei_parse_name(p));
    ei_expect(p, "FOR TABLE");
    out->name = ei_parse_dotted_name(p);
}

static void parse_convert(struct ei_parser *p, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_CONVERT;
    out->name = ei_parse_dotted_name(p);
    (void)accept_flag(p, "NO STATISTICS", out, "no_statistics");
    if (!ei_accept(p, "PARTITIONED BY ("))
        return;
    do {
        struct ei_column_definition column = {ei_parse_name(p)};
        column.type = ei_parse_type(p);
        EI_APPEND(p->c, &out->columns, column);
    } while (ei_accept(p, ","));
    ei_expect(p, ")");
}

static void parse_describe(struct ei_parser *p, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_DESCRIBE_DELTA;
    out->key = ei_lower(p->c, ei_advance(p)->key);
    out->name = parse_target(p);
    if (ei_accept(p, "LIMIT"))
        ei_delta_limit(p->c, out, ei_parse_integer(p));
}

static void parse_clone(struct ei_parser *p, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_CLONE;
    out->must_exist = !ei_accept(p, "CREATE");
    out->replace = ei_accept(p, out->must_exist ? "REPLACE" : "OR REPLACE");
    ei_expect(p, "TABLE");
    out->if_not_exists = !out->replace && ei_accept(p, "IF NOT EXISTS");
    out->name = ei_parse_dotted_name(p);
    if (!accept_flag(p, "DEEP CLONE", out, "deep"))
        ei_expect(p, "SHALLOW CLONE");
    out->other = ei_parse_dotted_name(p);
    (void)parse_as_of(p, out);
    while (ei_token_in(p->at, "TBLPROPERTIES LOCATION")) {
        if (ei_tokens_are(ei_advance(p), "LOCATION"))
            out->location = ei_parse_string(p);
        else
            out->properties = ei_parse_pairs(p);
    }
}

static void parse_alter(struct ei_parser *p, struct ei_spark_command *out) {
    ei_expect(p, "ALTER TABLE");
    out->name = ei_parse_dotted_name(p);
    if (ei_accept(p, "DROP FEATURE")) {
        ei_delta_call(out, "drop_feature");
        pass_text(p, out, "feature", ei_sees_string(p) ? ei_parse_string(p) : ei_parse_name(p));
        (void)accept_flag(p, "TRUNCATE HISTORY", out, "truncate_history");
        return;
    }
    ei_delta_call(out, "sync_identity");
    ei_expect(p, ei_sees(p, "CHANGE") ? "CHANGE" : "ALTER");
    (void)ei_accept(p, "COLUMN");
    pass_text(p, out, "column", ei_parse_name(p));
    ei_expect(p, "SYNC IDENTITY");
}

/* Outside parentheses, and before any query. */
static bool sees_later(const struct ei_parser *p, const char *words) {
    const struct ei_token *t = p->at;
    while (t->kind != EI_TOKEN_END && !ei_token_in(t, "AS SELECT") && !ei_tokens_are(t, words))
        t += t->span + 1;
    return ei_tokens_are(t, words);
}

/* A table may be named history or detail. */
static bool sees_describe(const struct ei_parser *p) {
    return ei_token_in(p->at, "DESCRIBE DESC") && ei_token_in(p->at + 1, "HISTORY DETAIL") &&
           (ei_token_is_name(p->at + 2) || p->at[2].kind == EI_TOKEN_STRING) &&
           !ei_token_in(p->at + 2, "PARTITION AS");
}

bool ei_parse_delta(struct ei_parser *p, struct ei_spark_command *out) {
    static const struct {
        const char *words;
        void (*parse)(struct ei_parser *p, struct ei_spark_command *out);
    } STATEMENTS[] = {{"OPTIMIZE", parse_optimize}, {"REORG TABLE", parse_reorg},
                      {"VACUUM", parse_vacuum},     {"RESTORE", parse_restore},
                      {"GENERATE", parse_generate}, {"CONVERT TO DELTA", parse_convert}};
    for (size_t i = 0; i < EI_ARRAY_LEN(STATEMENTS); i++)
        if (ei_accept(p, STATEMENTS[i].words)) {
            STATEMENTS[i].parse(p, out);
            return true;
        }
    if (sees_describe(p) && ei_accept_any(p, "DESCRIBE DESC"))
        parse_describe(p, out);
    else if (ei_token_in(p->at, "CREATE REPLACE") &&
             (sees_later(p, "SHALLOW CLONE") || sees_later(p, "DEEP CLONE")))
        parse_clone(p, out);
    else if (ei_sees(p, "ALTER TABLE") &&
             (sees_later(p, "DROP FEATURE") || sees_later(p, "SYNC IDENTITY")))
        parse_alter(p, out);
    else
        return false;
    return true;
}
