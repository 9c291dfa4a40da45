/* The package delta.connect. settings/messages.c has refused the fields that are not read here. */
#include "spark/delta/delta.h"

#include "foundation/base/mem.h"
#include "spark/decode/decode.h"
#include "spark/settings/settings.h"

#include <inttypes.h>

#define PACKAGE "type.googleapis.com/delta.connect."

/* Field numbers. The first field of most messages is their table. */
enum { ANY_TYPE = 1, ANY_VALUE };
enum { TABLE = 1, ARGUMENT, NEXT_ARGUMENT };
enum { TABLE_PATH = 1, TABLE_NAME };
enum { RELATION_SCAN = 1, RELATION_IS_DELTA = 6 };
enum { MERGE_SOURCE = 2, MERGE_CONDITION, MERGE_ACTIONS, MERGE_EVOLVES = 7 };
enum { ACTION_CONDITION = 1, ACTION_DELETE, ACTION_UPDATE_ALL = 4, ACTION_INSERT_ALL = 6 };
enum { CLONE_TARGET = 2, CLONE_VERSION, CLONE_SHALLOW = 5, CLONE_REPLACE, CLONE_PROPERTIES };
enum { CREATE_MODE = 1, CREATE_NAME, CREATE_LOCATION, CREATE_COMMENT, CREATE_COLUMNS };
enum { CREATE_PARTITIONING = 6, CREATE_PROPERTIES, CREATE_CLUSTERING };
enum { MODE_IF_NOT_EXISTS = 2, MODE_REPLACE };
enum { COLUMN_NAME = 1, COLUMN_TYPE, COLUMN_NULLABLE, COLUMN_GENERATED, COLUMN_COMMENT };
enum { COLUMN_IDENTITY = 6, IDENTITY_START = 1, IDENTITY_STEP, IDENTITY_EXPLICIT };

/* ---- tables ---- */

/* A name, or a path: clone() takes both, and then asks for its result by that "name". */
static int parse_name(struct ei_compiler *c, const char *text, struct ei_strings *out) {
    if (strchr(text, '/') == NULL || strchr(text, '`') != NULL)
        return ei_split_name(c, text, out);
    *out = ei_delta_path_name(c, text);
    return 0;
}

static bool exists_as_delta(const struct ei_object *o) {
    return o->kind != EI_OBJECT_MISSING && ei_is_delta(o);
}

static int decode_table(struct ei_compiler *c, struct ei_pb m, struct ei_strings *out) {
    struct ei_pb table = ei_pb_message(m, TABLE);
    struct ei_pb_field path;
    if (ei_pb_find(table, TABLE_PATH, &path))
        *out = ei_delta_path_name(c, ei_decode_text(c, path.body, TABLE_PATH));
    else if (parse_name(c, ei_decode_text(c, table, TABLE_NAME), out) != 0)
        return -1;
    const struct ei_object *o = ei_find_table(c, *out);
    if (o != NULL && !exists_as_delta(o))
        o = ei_not_delta(c, *out);
    return o != NULL ? 0 : -1;
}

static const struct ei_rel *scan(struct ei_compiler *c, struct ei_pb m) {
    struct ei_rel *rel = ei_rel_new(c, EI_REL_TABLE, NULL);
    return decode_table(c, m, &rel->table.name) == 0 ? rel : NULL;
}

static const struct ei_rel *is_delta_table(struct ei_compiler *c, struct ei_pb m) {
    const struct ei_object *o = ei_find_by_path(c, "delta", ei_decode_text(c, m, TABLE));
    struct ei_report r = {c, "value?"};
    if (o == NULL)
        return NULL;
    EI_ROW(&r, ei_flag(exists_as_delta(o)));
    return ei_report_rel(&r);
}

static int history(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_DESCRIBE_DELTA;
    out->key = "history";
    return decode_table(c, m, &out->name);
}

static int detail(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_DESCRIBE_DELTA;
    out->key = "detail";
    return decode_table(c, m, &out->name);
}

/* ---- delete(), update() and merge() ---- */

static int decode_condition(struct ei_compiler *c, struct ei_pb m, uint32_t field,
                            const struct ei_expr **out) {
    struct ei_pb_field f;
    return !ei_pb_find(m, field, &f) || (*out = ei_decode_expression(c, f.body)) != NULL ? 0 : -1;
}

static int decode_target(struct ei_compiler *c, struct ei_pb m, uint32_t condition,
                         struct ei_spark_command *out) {
    const struct ei_rel *rel = out->target = ei_decode_relation(c, ei_pb_message(m, TABLE));
    while (rel != NULL && (rel->kind == EI_REL_SAME || rel->kind == EI_REL_ALIAS))
        rel = rel->input;
    if (rel == NULL || rel->kind != EI_REL_TABLE)
        return rel == NULL ? -1 : EI_REFUSE(c, "Only a DeltaTable or its alias can be changed");
    out->name = rel->table.name;
    return decode_condition(c, m, condition, &out->value);
}

static int delete_rows(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_DELETE;
    return decode_target(c, m, ARGUMENT, out);
}

static int update_rows(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_UPDATE;
    if (decode_target(c, m, ARGUMENT, out) != 0 ||
        ei_decode_assignments(c, m, NEXT_ARGUMENT, &out->assignments) != 0)
        return -1;
    return out->assignments.count > 0 ? 0 : EI_REFUSE(c, "update() needs a column to set");
}

static int add_clause(struct ei_compiler *c, struct ei_pb m, struct ei_merge_clause clause,
                      struct ei_spark_command *out) {
    for (size_t i = 0; i < out->clauses.count; i++)
        if (out->clauses.items[i].when == clause.when && out->clauses.items[i].condition == NULL)
            return EI_REJECT(c, "DELTA_NON_LAST_MATCHED_CLAUSE_OMIT_CONDITION",
                             "Only the last clause of its kind can omit the condition.");
    if (decode_condition(c, m, ACTION_CONDITION, &clause.condition) != 0)
        return -1;
    for (struct ei_pb_field f; ei_pb_next(&m, &f);) {
        clause.deletes |= f.number == ACTION_DELETE;
        clause.star |= f.number == ACTION_UPDATE_ALL || f.number == ACTION_INSERT_ALL;
        if (f.number > ACTION_DELETE && ei_decode_assignments(c, f.body, 1, &clause.assignments))
            return -1;
    }
    EI_APPEND(c, &out->clauses, clause);
    return clause.deletes || clause.star || clause.assignments.count > 0
               ? 0
               : EI_REFUSE(c, "Each update and insert of merge() needs a column to set");
}

static int merge_rows(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_MERGE;
    out->evolves = ei_pb_number(m, MERGE_EVOLVES, 0) != 0;
    if (decode_target(c, m, MERGE_CONDITION, out) != 0 ||
        (out->query = ei_decode_relation(c, ei_pb_message(m, MERGE_SOURCE))) == NULL)
        return -1;
    for (struct ei_pb_field f; ei_pb_next(&m, &f);)
        if (f.number >= MERGE_ACTIONS && f.number < MERGE_EVOLVES &&
            add_clause(c, f.body, (struct ei_merge_clause){f.number - MERGE_ACTIONS}, out) != 0)
            return -1;
    return out->clauses.count > 0 && out->value != NULL
               ? 0
               : EI_REJECT(c, "DELTA_MERGE_MISSING_WHEN",
                           "merge() needs a condition and at least one when...() clause.");
}

/* ---- procedures ---- */

static void pass_text(struct ei_compiler *c, struct ei_pb m, const char *parameter,
                      struct ei_spark_command *out) {
    ei_delta_pass(c, out, parameter, ei_literal_string(c, ei_decode_text(c, m, ARGUMENT)));
}

/* The timestamp is the field after the version. */
static void pass_as_of(struct ei_compiler *c, struct ei_pb m, uint32_t version,
                       struct ei_spark_command *out) {
    struct ei_pb_field f;
    if (ei_pb_find(m, version, &f))
        ei_delta_pass(c, out, "version", ei_literal_long(c, (int64_t)f.value));
    else if (ei_pb_find(m, version + 1, &f))
        ei_delta_pass(c, out, "timestamp", ei_literal_string(c, ei_decode_bytes(c, f.body)));
}

static int restore(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    ei_delta_call(out, "restore");
    pass_as_of(c, m, ARGUMENT, out);
    return decode_table(c, m, &out->name);
}

static int optimize(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    struct ei_strings filters = ei_decode_texts(c, m, ARGUMENT),
                      columns = ei_decode_texts(c, m, NEXT_ARGUMENT), parts;
    const char *order = "";
    ei_delta_call(out, "optimize");
    for (size_t i = 0; i < filters.count; i++) {
        const struct ei_expr *filter = ei_parse_expression(c, filters.items[i]);
        if (filter == NULL)
            return -1;
        out->value = i > 0 ? ei_expr_call(c, "and", EI_EXPRS(c, out->value, filter)) : filter;
    }
    for (size_t i = 0; i < columns.count; i++) {
        parts = (struct ei_strings){0};
        if (ei_split_name(c, columns.items[i], &parts) != 0)
            return -1;
        order = ei_format(c, "%s%s,", order, ei_quote_parts(c, parts));
    }
    ei_delta_pass(c, out, "zorder_by", ei_literal_string(c, order));
    return decode_table(c, m, &out->name);
}

static int vacuum(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    ei_delta_call(out, "vacuum");
    if (ei_pb_find(m, ARGUMENT, &(struct ei_pb_field){0}))
        ei_delta_pass(c, out, "retain_hours",
                      ei_literal_double(c, ei_decode_double(m, ARGUMENT, 0)));
    return decode_table(c, m, &out->name);
}

static int generate(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    ei_delta_call(out, "generate");
    pass_text(c, m, "mode", out);
    return decode_table(c, m, &out->name);
}

static int drop_feature(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    ei_delta_call(out, "drop_feature");
    pass_text(c, m, "feature", out);
    ei_delta_pass(c, out, "truncate_history",
                  ei_literal_bool(c, ei_pb_number(m, NEXT_ARGUMENT, 0) != 0));
    return decode_table(c, m, &out->name);
}

/* ---- definitions ---- */

static int add_feature(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    const char *key = ei_format(c, "delta.feature.%s", ei_decode_text(c, m, ARGUMENT));
    out->kind = EI_COMMAND_ALTER_TABLE;
    EI_APPEND(c, &out->properties, ((struct ei_option){key, "supported"}));
    return decode_table(c, m, &out->name);
}

static int upgrade_protocol(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    static const char *const KEYS[] = {"delta.minReaderVersion", "delta.minWriterVersion"};
    out->kind = EI_COMMAND_ALTER_TABLE;
    for (uint32_t i = 0; i < EI_ARRAY_LEN(KEYS); i++) {
        const char *version = ei_format(c, "%d", (int)ei_pb_number(m, ARGUMENT + i, 0));
        EI_APPEND(c, &out->properties, ((struct ei_option){KEYS[i], version}));
    }
    return decode_table(c, m, &out->name);
}

static int clone_table(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    out->kind = EI_COMMAND_CLONE;
    out->replace = ei_pb_number(m, CLONE_REPLACE, 0) != 0;
    out->properties = ei_decode_options(c, m, CLONE_PROPERTIES);
    pass_as_of(c, m, CLONE_VERSION, out);
    if (ei_pb_number(m, CLONE_SHALLOW, 0) == 0)
        ei_delta_pass(c, out, "deep", ei_literal_bool(c, true));
    return parse_name(c, ei_decode_text(c, m, CLONE_TARGET), &out->name) == 0
               ? decode_table(c, m, &out->other)
               : -1;
}

static const struct ei_spark_type *parse_type(struct ei_compiler *c, const char *text) {
    struct ei_spark_type type = ei_spark_ddl_parse(c->arena, text);
    return type.kind != EI_SPARK_UNKNOWN
               ? ei_type_keep(c->arena, type)
               : ei_syntax_error(c, "UNSUPPORTED_DATATYPE", "Unsupported data type \"%s\".", text);
}

static int convert(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    const struct ei_spark_type *keys = ei_type_struct(c->arena, NULL, 0);
    struct ei_pb_field f;
    out->kind = EI_COMMAND_CONVERT;
    out->extended = true;
    if (ei_pb_find(m, ARGUMENT, &f))
        keys = parse_type(c, ei_decode_bytes(c, f.body));
    else if (ei_pb_find(m, NEXT_ARGUMENT, &f))
        keys = ei_decode_type(c, m, NEXT_ARGUMENT);
    if (keys == NULL || keys->kind != EI_SPARK_STRUCT)
        return keys == NULL ? -1 : EI_REFUSE(c, "A partition schema needs names and types");
    for (const struct ei_spark_type *key = keys->child; key != NULL; key = key->next)
        EI_APPEND(c, &out->columns, ((struct ei_column_definition){key->name, key}));
    return ei_split_name(c, ei_decode_text(c, m, TABLE), &out->name);
}

static struct ei_column_definition decode_column(struct ei_compiler *c, struct ei_pb m) {
    struct ei_column_definition column = {ei_decode_text(c, m, COLUMN_NAME),
                                          .not_null = ei_pb_number(m, COLUMN_NULLABLE, 0) == 0,
                                          .comment = ei_decode_optional_text(c, m, COLUMN_COMMENT)};
    struct ei_pb_field f;
    struct ei_buf sql = {0};
    column.type = ei_pb_find(ei_pb_message(m, COLUMN_TYPE), PB_DATA_TYPE_UNPARSED, &f)
                      ? parse_type(c, ei_decode_text(c, f.body, PB_UNPARSED_DATA_TYPE_STRING))
                      : ei_decode_type(c, m, COLUMN_TYPE);
    if (ei_pb_find(m, COLUMN_GENERATED, &f)) {
        ei_buf_json_string(&sql, (const char *)f.body.at, ei_pb_len(f.body));
        column.metadata =
            ei_format(c, "{\"delta.generationExpression\":%s}", ei_keep_text(c, &sql));
    } else if (ei_pb_find(m, COLUMN_IDENTITY, &f)) {
        column.metadata =
            ei_format(c,
                      "{\"delta.identity.start\":%" PRId64 ",\"delta.identity.step\":%" PRId64
                      ",\"delta.identity.allowExplicitInsert\":%s}",
                      (int64_t)ei_pb_number(f.body, IDENTITY_START, 0),
                      (int64_t)ei_pb_number(f.body, IDENTITY_STEP, 0),
                      ei_flag(ei_pb_number(f.body, IDENTITY_EXPLICIT, 0) != 0));
    }
    return column;
}

static int create(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out) {
    uint64_t mode = ei_pb_number(m, CREATE_MODE, 0);
    const char *name = ei_decode_optional_text(c, m, CREATE_NAME);
    *out = (struct ei_spark_command){.kind = EI_COMMAND_CREATE_TABLE,
                                     .format = "delta",
                                     .if_not_exists = mode == MODE_IF_NOT_EXISTS,
                                     .must_exist = mode == MODE_REPLACE,
                                     .replace = mode >= MODE_REPLACE,
                                     .location = ei_decode_optional_text(c, m, CREATE_LOCATION),
                                     .comment = ei_decode_optional_text(c, m, CREATE_COMMENT),
                                     .partition_by = ei_decode_texts(c, m, CREATE_PARTITIONING),
                                     .cluster_by = ei_decode_texts(c, m, CREATE_CLUSTERING),
                                     .properties = ei_decode_options(c, m, CREATE_PROPERTIES)};
    for (struct ei_pb_field f; ei_pb_next(&m, &f);) {
        if (f.number != CREATE_COLUMNS)
            continue;
        EI_APPEND(c, &out->columns, decode_column(c, f.body));
        if (out->columns.items[out->columns.count - 1].type == NULL)
            return -1;
    }
    if (name != NULL)
        return ei_split_name(c, name, &out->name);
    if (out->location == NULL)
        return EI_REJECT(c, "DELTA_CREATE_TABLE_MISSING_TABLE_NAME_OR_LOCATION",
                         "A new table needs tableName() or location().");
    out->name = ei_delta_path_name(c, out->location);
    out->location = NULL;
    return 0;
}

/* ---- DeltaRelation and DeltaCommand ---- */

typedef int decoder(struct ei_compiler *c, struct ei_pb m, struct ei_spark_command *out);
static decoder *const RELATIONS[] = {
    [2] = history,     [3] = detail,      [4] = convert,    [5] = restore,
    [7] = delete_rows, [8] = update_rows, [9] = merge_rows, [10] = optimize};
static decoder *const COMMANDS[EI_ARRAY_LEN(RELATIONS)] = {
    [1] = clone_table, [2] = vacuum,      [3] = upgrade_protocol, [4] = generate,
    [5] = create,      [6] = add_feature, [7] = drop_feature};

static bool is_a(struct ei_compiler *c, struct ei_pb any, const char *type) {
    return strcmp(ei_decode_text(c, any, ANY_TYPE), type) == 0;
}

bool ei_is_delta_message(struct ei_compiler *c, struct ei_pb any) {
    return is_a(c, any, PACKAGE "DeltaRelation") || is_a(c, any, PACKAGE "DeltaCommand");
}

const struct ei_rel *ei_decode_delta(struct ei_compiler *c, struct ei_pb any) {
    bool relation = is_a(c, any, PACKAGE "DeltaRelation");
    struct ei_pb m = ei_pb_message(any, ANY_VALUE);
    struct ei_pb_field f;
    if (ei_spark_message_check(relation ? "DeltaRelation" : "DeltaCommand", m, c->fail) != 0)
        return NULL;
    if (!ei_pb_next(&m, &f))
        return ei_malformed(c, "A message of DeltaTable is empty");
    if (relation && (f.number == RELATION_SCAN || f.number == RELATION_IS_DELTA))
        return f.number == RELATION_SCAN ? scan(c, f.body) : is_delta_table(c, f.body);
    struct ei_spark_command *command = ei_arena_calloc(c->arena, 1, sizeof *command);
    struct ei_rel *rel = ei_rel_new(c, EI_REL_COMMAND, NULL);
    rel->command = command;
    EI_ASSERT(f.number < EI_ARRAY_LEN(RELATIONS));
    return (relation ? RELATIONS : COMMANDS)[f.number](c, f.body, command) == 0 ? rel : NULL;
}
