/* spark.catalog. A call that has a statement becomes that command; the others are answered here. */
#include "spark/commands/commands.h"

#include "foundation/base/mem.h"
#include "spark/decode/decode.h"
#include "sql/statement/partitions.h"

#include <string.h>

#define DATABASES "name catalog description locationUri"
#define TABLES "name catalog namespace[] description tableType isTemporary?"
#define FUNCTIONS "name catalog namespace[] description className isTemporary?"

/* In every call the first field is a name or a pattern. */
enum { FIRST = 1, SECOND };

static const struct {
    uint32_t call;
    enum ei_command_kind kind;
    uint32_t if_exists; /* the field of that flag, or 0 */
} STATEMENTS[] = {
    {PB_CATALOG_SET_CURRENT_DATABASE, EI_COMMAND_USE},
    {PB_CATALOG_SET_CURRENT_CATALOG, EI_COMMAND_USE},
    {PB_CATALOG_CREATE_EXTERNAL_TABLE, EI_COMMAND_CREATE_TABLE},
    {PB_CATALOG_CREATE_TABLE, EI_COMMAND_CREATE_TABLE},
    {PB_CATALOG_RECOVER_PARTITIONS, EI_COMMAND_REFRESH},
    {PB_CATALOG_CACHE_TABLE, EI_COMMAND_CACHE},
    {PB_CATALOG_UNCACHE_TABLE, EI_COMMAND_UNCACHE},
    {PB_CATALOG_CLEAR_CACHE, EI_COMMAND_CLEAR_CACHE},
    {PB_CATALOG_REFRESH_TABLE, EI_COMMAND_REFRESH},
    {PB_CATALOG_REFRESH_BY_PATH, EI_COMMAND_REFRESH},
    {PB_CATALOG_DROP_TABLE, EI_COMMAND_DROP_TABLE, PB_DROP_TABLE_IF_EXISTS},
    {PB_CATALOG_DROP_VIEW, EI_COMMAND_DROP_VIEW, PB_DROP_VIEW_IF_EXISTS},
    {PB_CATALOG_DROP_TEMP_VIEW, EI_COMMAND_DROP_TEMPORARY},
    {PB_CATALOG_DROP_GLOBAL_TEMP_VIEW, EI_COMMAND_DROP_TEMPORARY},
    {PB_CATALOG_CREATE_DATABASE, EI_COMMAND_CREATE_DATABASE},
    {PB_CATALOG_DROP_DATABASE, EI_COMMAND_DROP_DATABASE, PB_DROP_DATABASE_IF_EXISTS},
    {PB_CATALOG_LIST_PARTITIONS, EI_COMMAND_SHOW_PARTITIONS},
    {PB_CATALOG_GET_TABLE_PROPERTIES, EI_COMMAND_SHOW_PROPERTIES},
    {PB_CATALOG_GET_CREATE_TABLE_STRING, EI_COMMAND_SHOW_CREATE},
    {PB_CATALOG_TRUNCATE_TABLE, EI_COMMAND_TRUNCATE},
    {PB_CATALOG_ANALYZE_TABLE, EI_COMMAND_ANALYZE},
};

/* ---- decoding ---- */

static int decode_table(struct ei_compiler *c, struct ei_pb m, bool external,
                        struct ei_spark_command *out) {
    uint32_t schema = external ? PB_CREATE_EXTERNAL_TABLE_SCHEMA : PB_CREATE_TABLE_SCHEMA;
    struct ei_pb_field given;
    out->location = ei_decode_optional_text(c, m, PB_CREATE_TABLE_PATH);
    out->format = ei_decode_optional_text(c, m, PB_CREATE_TABLE_SOURCE);
    out->comment = external ? NULL : ei_decode_optional_text(c, m, PB_CREATE_TABLE_DESCRIPTION);
    out->options = ei_decode_options(
        c, m, external ? PB_CREATE_EXTERNAL_TABLE_OPTIONS : PB_CREATE_TABLE_OPTIONS);
    if (!ei_pb_find(m, schema, &given))
        return 0;
    const struct ei_spark_type *type = ei_decode_type(c, m, schema);
    for (const struct ei_spark_type *f = type != NULL ? type->child : NULL;
         f != NULL && f->name != NULL; f = f->next)
        EI_APPEND(c, &out->columns, ((struct ei_column_definition){.name = f->name, .type = f}));
    return type != NULL ? 0 : -1;
}

static int decode_statement(struct ei_compiler *c, const struct ei_pb_field *call,
                            struct ei_spark_command *out) {
    const char *name = ei_decode_text(c, call->body, FIRST);
    switch (call->number) {
    case PB_CATALOG_SET_CURRENT_CATALOG:
        out->key = name;
        return 0;
    case PB_CATALOG_DROP_TEMP_VIEW:
    case PB_CATALOG_DROP_GLOBAL_TEMP_VIEW:
        out->key = call->number == PB_CATALOG_DROP_TEMP_VIEW
                       ? name
                       : ei_format(c, EI_GLOBAL_TEMP ".%s", name);
        return 0;
    case PB_CATALOG_CLEAR_CACHE:
        return 0;
    case PB_CATALOG_REFRESH_BY_PATH:
        out->location = name;
        return 0;
    case PB_CATALOG_CREATE_DATABASE:
        out->if_not_exists = ei_pb_number(call->body, PB_CREATE_DATABASE_IF_NOT_EXISTS, 0) != 0;
        out->properties = ei_decode_options(c, call->body, PB_CREATE_DATABASE_PROPERTIES);
        break;
    case PB_CATALOG_RECOVER_PARTITIONS:
        out->key = EI_REPAIR_TABLE;
        break;
    case PB_CATALOG_DROP_DATABASE:
        out->cascade = ei_pb_number(call->body, PB_DROP_DATABASE_CASCADE, 0) != 0;
        break;
    default:
        if (out->kind == EI_COMMAND_CREATE_TABLE &&
            decode_table(c, call->body, call->number == PB_CATALOG_CREATE_EXTERNAL_TABLE, out) != 0)
            return -1;
    }
    return ei_split_name(c, name, &out->name);
}

const struct ei_rel *ei_decode_catalog(struct ei_compiler *c, struct ei_pb message) {
    struct ei_spark_command *command = ei_arena_calloc(c->arena, 1, sizeof *command);
    struct ei_rel *rel = ei_rel_new(c, EI_REL_COMMAND, NULL);
    struct ei_pb_field call = {0};
    rel->command = command;
    command->kind = EI_COMMAND_CATALOG_CALL;
    command->message = message;
    if (!ei_pb_next(&message, &call))
        return ei_malformed(c, "A call of spark.catalog without a type");
    for (size_t i = 0; i < EI_ARRAY_LEN(STATEMENTS); i++) {
        if (STATEMENTS[i].call != call.number)
            continue;
        command->kind = STATEMENTS[i].kind;
        command->if_exists = STATEMENTS[i].if_exists != 0 &&
                             ei_pb_number(call.body, STATEMENTS[i].if_exists, 0) != 0;
        return decode_statement(c, &call, command) == 0 ? rel : NULL;
    }
    return rel;
}

/* ---- answers ---- */

static const struct ei_rel *one_value(struct ei_compiler *c, const char *column,
                                      const char *value) {
    struct ei_report r = {c, column};
    EI_ROW(&r, value);
    return ei_report_rel(&r);
}

static const struct ei_rel *report(struct ei_compiler *c, const char *columns,
                                   struct ei_objects list, bool views) {
    struct ei_report r = {c, columns};
    bool functions = strcmp(columns, FUNCTIONS) == 0;
    for (size_t i = 0; i < list.count; i++) {
        const struct ei_object *o = &list.items[i];
        bool temporary = o->kind == EI_OBJECT_TEMPORARY;
        if (o->kind == EI_OBJECT_DATABASE)
            EI_ROW(&r, o->name, ei_object_catalog(o), o->comment,
                   o->location != NULL ? o->location : "");
        else if (!views || o->kind >= EI_OBJECT_VIEW)
            EI_ROW(&r, o->name, temporary ? NULL : ei_object_catalog(o),
                   functions && temporary ? NULL : o->database,
                   o->comment != NULL && o->comment[0] != '\0' ? o->comment : NULL,
                   functions   ? (temporary ? "" : "sqlFunction")
                   : temporary ? "TEMPORARY"
                               : ei_object_type(o),
                   ei_flag(temporary));
    }
    return ei_report_rel(&r);
}

static const struct ei_rel *report_one(struct ei_compiler *c, const char *columns,
                                       struct ei_object *o) {
    return o != NULL ? report(c, columns, (struct ei_objects){o, 1}, false) : NULL;
}

static const struct ei_rel *list_columns(struct ei_compiler *c, struct ei_object *o) {
    struct ei_report r = {c,
                          "name description dataType nullable? isPartition? isBucket? isCluster?"};
    const struct ei_rel *rows = o != NULL ? ei_read_object(c, o) : NULL;
    for (size_t i = 0; rows != NULL && i < o->columns.count; i++) {
        const struct ei_column_definition *d = &o->columns.items[i];
        bool key = false;
        for (size_t k = 0; k < o->partition_by.count; k++)
            key |= ei_same_name(c, o->partition_by.items[k], d->name);
        EI_ROW(&r, d->name, d->comment, ei_type_name(c->arena, d->type),
               ei_flag(rows->columns.items[i].nullable && !d->not_null), ei_flag(key), "false",
               "false");
    }
    return rows != NULL ? ei_report_rel(&r) : NULL;
}

static bool is_cached(const struct ei_compiler *c, const struct ei_object *o) {
    size_t n = o->view != NULL ? ei_pb_len(o->view->relation) : 0;
    for (const struct ei_spark_cache *k = c->ask->caches; n > 0 && k != NULL; k = k->next)
        if (ei_pb_len(k->relation) == n && memcmp(k->relation.at, o->view->relation.at, n) == 0)
            return true;
    return o->cached;
}

/* 1, 0 or -1. */
static int find_function(struct ei_compiler *c, struct ei_strings name, struct ei_object **out) {
    const struct ei_spark_command *definition;
    const char *first = name.items[0];
    if (name.count > 1 || (!ei_is_builtin(ei_lower(c, first)) &&
                           ei_find_view(c, ei_format(c, "%s()", first)) == NULL))
        return ei_find_routine(c, name, out, &definition);
    *out = ei_arena_calloc(c->arena, 1, sizeof **out);
    **out = (struct ei_object){.kind = EI_OBJECT_TEMPORARY, .name = first};
    return 1;
}

/* The calls about one table or function, whose second field is its database. */
static const struct ei_rel *answer_about(struct ei_compiler *c, const struct ei_pb_field *call) {
    const char *database = ei_decode_optional_text(c, call->body, SECOND);
    const char *text = ei_decode_text(c, call->body, FIRST);
    struct ei_strings name = {0};
    struct ei_object *o = NULL;
    if (database != NULL) {
        EI_APPEND(c, &name, database);
        EI_APPEND(c, &name, text);
    } else if (ei_split_name(c, text, &name) != 0) {
        return NULL;
    }
    if (call->number == PB_CATALOG_GET_FUNCTION || call->number == PB_CATALOG_FUNCTION_EXISTS) {
        int found = find_function(c, name, &o);
        if (found < 0 || call->number == PB_CATALOG_FUNCTION_EXISTS)
            return found < 0 ? NULL : one_value(c, "value?", ei_flag(found > 0));
        return found > 0 ? report_one(c, FUNCTIONS, o)
                         : ei_analysis_error(c, "UNRESOLVED_ROUTINE",
                                             "Cannot resolve routine `%s`.", text);
    }
    bool of_database =
        call->number == PB_CATALOG_GET_DATABASE || call->number == PB_CATALOG_DATABASE_EXISTS;
    if (call->number == PB_CATALOG_TABLE_EXISTS || call->number == PB_CATALOG_DATABASE_EXISTS) {
        o = (of_database ? ei_find_database : ei_find_table)(c, name);
        return o != NULL ? one_value(c, "value?", ei_flag(o->kind != EI_OBJECT_MISSING)) : NULL;
    }
    o = (of_database ? ei_need_database : ei_need_table)(c, name);
    if (call->number == PB_CATALOG_IS_CACHED)
        return o != NULL ? one_value(c, "value?", ei_flag(is_cached(c, o))) : NULL;
    return call->number == PB_CATALOG_LIST_COLUMNS
               ? list_columns(c, o)
               : report_one(c, of_database ? DATABASES : TABLES, o);
}

const struct ei_rel *ei_answer_call(struct ei_compiler *c, const struct ei_spark_command *command) {
    struct ei_pb message = command->message;
    struct ei_pb_field call = {0};
    struct ei_objects list = {0};
    struct ei_strings database = {0};
    struct ei_report catalogs = {c, "name description"};
    (void)ei_pb_next(&message, &call);
    const char *first = ei_decode_optional_text(c, call.body, FIRST);
    const char *pattern = ei_decode_optional_text(c, call.body, SECOND);
    switch (call.number) {
    case PB_CATALOG_CURRENT_DATABASE:
        return one_value(c, "value", ei_current_database(c));
    case PB_CATALOG_CURRENT_CATALOG:
        return one_value(c, "value", ei_current_catalog(c));
    case PB_CATALOG_LIST_CATALOGS:
        if (ei_list_catalogs(c, first, &list) != 0)
            return NULL;
        for (size_t i = 0; i < list.count; i++)
            EI_ROW(&catalogs, list.items[i].name, NULL);
        return ei_report_rel(&catalogs);
    case PB_CATALOG_LIST_DATABASES:
        return ei_list_databases(c, first, &list) == 0 ? report(c, DATABASES, list, false) : NULL;
    case PB_CATALOG_LIST_TABLES:
    case PB_CATALOG_LIST_VIEWS:
    case PB_CATALOG_LIST_FUNCTIONS:
        if (first != NULL && ei_split_name(c, first, &database) != 0)
            return NULL;
        if (call.number == PB_CATALOG_LIST_FUNCTIONS)
            return ei_list_functions(c, database, pattern, NULL, &list) == 0
                       ? report(c, FUNCTIONS, list, false)
                       : NULL;
        return ei_list_tables(c, database, pattern, &list) == 0
                   ? report(c, TABLES, list, call.number == PB_CATALOG_LIST_VIEWS)
                   : NULL;
    default:
        return answer_about(c, &call);
    }
}
