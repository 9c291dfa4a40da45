/* INSERT, and Spark's rules for a value on its way into a column. */
#include "spark/commands/open.h"
#include "spark/commands/remote.h"

#include "spark/emit/emit.h"
#include "sql/runtime/files/layout.h"
#include "spark/functions/coercion.h"
#include "spark/commands/metastore.h"

#include <string.h>
#include <strings.h>

/* ---- values ---- */

bool ei_is_default(const struct ei_expr *e) {
    return e->kind == EI_EXPR_NAME && e->ref.parts.count == 1 &&
           strcasecmp(e->ref.parts.items[0], "DEFAULT") == 0;
}

static const struct ei_expr *default_of(struct ei_compiler *c,
                                        const struct ei_column_definition *d) {
    if (d->native_default)
        return ei_expr_sql(
            c, ei_format(c, "CAST((%s) AS %s)", d->default_sql, ei_type_duck(c->arena, d->type)),
            (struct ei_exprs){0}, ei_type_without_lengths(c->arena, d->type), true);
    return d->default_sql != NULL ? ei_parse_expression(c, d->default_sql)
                                  : ei_literal_null(c, EI_TYPE(NULL));
}

static bool has_same_fields(const struct ei_compiler *c, const struct ei_spark_type *a,
                            const struct ei_spark_type *b) {
    for (a = a->child, b = b->child; a != NULL && b != NULL; a = a->next, b = b->next)
        if ((a->name != NULL && b->name != NULL && !ei_same_name(c, a->name, b->name)) ||
            !has_same_fields(c, a, b))
            return false;
    return a == NULL && b == NULL;
}

static const struct ei_expr *fields_by_name(struct ei_compiler *c, const struct ei_expr *e,
                                            const struct ei_spark_type *from,
                                            const struct ei_spark_type *to, bool fills);

static const struct ei_expr *elements_by_name(struct ei_compiler *c, const struct ei_expr *array,
                                              const struct ei_spark_type *from,
                                              const struct ei_spark_type *to, bool fills) {
    struct ei_expr *parameter = ei_expr_new(c, EI_EXPR_VARIABLE, (struct ei_exprs){0});
    parameter->name = ei_format(c, "element_%u", ei_compiler_id(c));
    const struct ei_expr *body =
        fields_by_name(c, ei_expr_name(c, parameter->name), from, to, fills);
    return body != NULL ? ei_expr_call(c, "transform",
                                       EI_EXPRS(c, array,
                                                ei_expr_new(c, EI_EXPR_LAMBDA,
                                                            EI_EXPRS(c, body, parameter))))
                        : NULL;
}

static const struct ei_spark_type *field_named(const struct ei_compiler *c,
                                               const struct ei_spark_type *t, const char *name) {
    const struct ei_spark_type *field = t->child;
    while (field != NULL && !ei_same_name(c, field->name, name))
        field = field->next;
    return field;
}

/* A cast goes by position, so fields in another order are put in the column's order first. */
static const struct ei_expr *fields_by_name(struct ei_compiler *c, const struct ei_expr *e,
                                            const struct ei_spark_type *from,
                                            const struct ei_spark_type *to, bool fills) {
    struct ei_exprs args = {0};
    if (from->kind != to->kind || has_same_fields(c, from, to))
        return e;
    if (to->kind == EI_SPARK_ARRAY)
        return elements_by_name(c, e, from->child, to->child, fills);
    if (to->kind == EI_SPARK_MAP) {
        const struct ei_expr *keys = elements_by_name(
            c, ei_expr_call(c, "map_keys", EI_EXPRS(c, e)), from->child, to->child, fills);
        const struct ei_expr *values =
            elements_by_name(c, ei_expr_call(c, "map_values", EI_EXPRS(c, e)), from->child->next,
                             to->child->next, fills);
        return keys != NULL && values != NULL
                   ? ei_expr_call(c, "map_from_arrays", EI_EXPRS(c, keys, values))
                   : NULL;
    }
    for (const struct ei_spark_type *given = from->child; given != NULL; given = given->next)
        if (field_named(c, to, given->name) == NULL ||
            (!fills && ei_type_count(from) != ei_type_count(to)))
            return ei_analysis_error(
                c, "INCOMPATIBLE_DATA_FOR_TABLE.CANNOT_FIND_DATA",
                "Cannot write \"%s\" by name into a column of the type \"%s\".",
                ei_type_sql_name(c->arena, from), ei_type_sql_name(c->arena, to));
    for (const struct ei_spark_type *wanted = to->child; wanted != NULL; wanted = wanted->next) {
        const struct ei_spark_type *given = field_named(c, from, wanted->name);
        const struct ei_expr *name = ei_literal_string(c, wanted->name);
        const struct ei_expr *field =
            given == NULL ? ei_literal_null(c, wanted)
                          : fields_by_name(c, ei_expr_call(c, "[]", EI_EXPRS(c, e, name)), given,
                                           wanted, fills);
        if (field == NULL)
            return NULL;
        EI_APPEND(c, &args, name);
        EI_APPEND(c, &args, field);
    }
    return ei_expr_call(c, "when",
                        EI_EXPRS(c, ei_expr_call(c, "isNotNull", EI_EXPRS(c, e)),
                                 ei_expr_call(c, "named_struct", args)));
}

const struct ei_expr *ei_store_value(struct ei_compiler *c, const struct ei_rel *input,
                                     const struct ei_expr *value,
                                     const struct ei_column_definition *column, bool by_name) {
    const struct ei_spark_type *to =
        ei_type_as_nullable(c->arena, ei_type_without_lengths(c->arena, column->type));
    const struct ei_expr *e = value != NULL ? value : default_of(c, column);
    e = e != NULL ? ei_analyze_expr(c, value != NULL ? input : NULL, e) : NULL;
    if (e != NULL && by_name &&
        (e = fields_by_name(c, e, e->type, to, column->fills_fields)) != NULL)
        e = ei_analyze_expr(c, input, e);
    if (e == NULL)
        return NULL;
    bool legacy = ei_compiler_setting_is(c, "spark.sql.storeAssignmentPolicy", "LEGACY");
    bool cuts_time = e->type->kind == EI_SPARK_TIME && to->kind == EI_SPARK_TIME &&
                     e->type->precision > to->precision;
    if (!legacy && (cuts_time || !ei_can_store(e->type, to)) &&
        (value != NULL || e->type->kind != EI_SPARK_STRING))
        return ei_analysis_error(c, "INCOMPATIBLE_DATA_FOR_TABLE.CANNOT_SAFELY_CAST",
                                 "Cannot write incompatible data for the table: Cannot safely cast "
                                 "`%s` \"%s\" to \"%s\".",
                                 column->name, ei_type_sql_name(c->arena, e->type),
                                 ei_type_sql_name(c->arena, to));
    e = ei_analyze_expr(c, input, ei_expr_cast(c, e, to, legacy ? EI_CAST_LEGACY : EI_CAST_ANSI));
    e = e != NULL ? ei_check_length(c, e, column->type) : NULL;
    if (e == NULL || !column->not_null || !e->nullable)
        return e;
    const char *text = ei_format(
        c, "[NOT_NULL_ASSERT_VIOLATION] NULL cannot be stored in the NOT NULL column `%s`",
        column->name);
    const struct ei_expr *error = ei_expr_sql(
        c,
        ei_format(c, "CAST(error(%s) AS %s)", ei_quote_string(c, text), ei_type_duck(c->arena, to)),
        (struct ei_exprs){0}, to, true);
    return ei_analyze_expr(c, input, ei_expr_call(c, "coalesce", EI_EXPRS(c, e, error)));
}

/* ---- rows ---- */

static void *wrong_count(struct ei_compiler *c, const struct ei_object *o, size_t wanted,
                         size_t given) {
    return ei_analysis_error(c,
                             given > wanted
                                 ? "INSERT_COLUMN_ARITY_MISMATCH.TOO_MANY_DATA_COLUMNS"
                                 : "INSERT_COLUMN_ARITY_MISMATCH.NOT_ENOUGH_DATA_COLUMNS",
                             "Cannot write to %s: it takes %zu columns, but the data has %zu.",
                             ei_object_title(c, o), wanted, given);
}

/* The rows with the table's columns. */
static const struct ei_rel *adapt(struct ei_compiler *c, const struct ei_object *o,
                                  struct ei_strings names, bool by_name,
                                  const struct ei_rel *rows) {
    size_t wanted = names.count > 0 ? names.count : o->columns.count;
    const struct ei_expr **values = ei_arena_calloc(c->arena, o->columns.count, sizeof *values);
    if (rows->columns.count != wanted)
        return wrong_count(c, o, wanted, rows->columns.count);
    for (size_t i = 0; i < wanted; i++) {
        int place = names.count > 0 ? ei_need_column(c, o, names.items[i]) : (int)i;
        if (place < 0)
            return NULL;
        if (values[place] != NULL)
            return ei_analysis_error(c, "COLUMN_ALREADY_EXISTS", "The column `%s` is given twice.",
                                     names.items[i]);
        values[place] = ei_expr_column(c, &rows->columns.items[i]);
    }
    for (size_t i = 0; i < o->columns.count; i++) {
        const struct ei_expr *e = ei_store_value(c, rows, values[i], &o->columns.items[i], by_name);
        if (e == NULL)
            return NULL;
        values[i] = ei_expr_alias(c, e, o->columns.items[i].name);
    }
    return ei_analyze(c, ei_rel_select(c, rows, ei_exprs_of(c, o->columns.count, values)));
}

static int into_files(struct ei_compiler *c, const struct ei_object *o, const struct ei_save *asked,
                      const struct ei_file_options *now, const struct ei_rel *rows,
                      struct ei_spark_deed *deed) {
    struct ei_save save = {.mode = asked->mode, .path = o->location, .keys = o->partition_by};
    if (o->layout == NULL || o->location == NULL)
        return EI_REFUSE(c,
                         "Writing to the external table %s, which was created without its columns "
                         "or not by Spark, is not supported",
                         ei_object_title(c, o));
    if (asked->condition != NULL)
        return EI_REFUSE(c,
                         "Replacing some rows of the external table %s is not supported: name its "
                         "first partition columns, or set partitionOverwriteMode to dynamic",
                         ei_object_title(c, o));
    if (asked->fixed_keys > 0) {
        struct ei_exprs columns = {0};
        size_t first = rows->columns.count - save.keys.count;
        for (size_t i = 0; i < rows->columns.count; i++)
            if (i < first || i >= first + asked->fixed_keys)
                EI_APPEND(c, &columns, ei_expr_column(c, &rows->columns.items[i]));
        rows = ei_analyze(c, ei_rel_select(c, rows, columns));
        save.path = asked->path;
        save.keys = (struct ei_strings){save.keys.items + asked->fixed_keys,
                                        save.keys.count - asked->fixed_keys};
        ei_source_add(c, &deed->outdates, EI_SPARK_SOURCE_PATH, o->location);
    }
    save.options = ei_io_with_option(c, o->layout, "partitionOverwriteMode",
                                     now->dynamic_overwrite ? "dynamic" : "static");
    save.options = ei_io_with_option(c, save.options, "oneTask", ei_flag(now->one_task));
    return rows != NULL ? ei_io_write_files(c, &save, rows, deed) : -1;
}

int ei_insert_rows(struct ei_compiler *c, struct ei_object *o, const struct ei_save *save,
                   struct ei_strings names, const struct ei_rel *rows, struct ei_spark_deed *deed) {
    struct ei_file_options now;
    if (o->remote.count > 0)
        return ei_insert_remote(c, o, save, names, rows, deed);
    if (ei_io_parse_options(c, save->options, true, &now) != 0 ||
        (rows = adapt(c, o, names, save->by_name, rows)) == NULL)
        return -1;
    now.dynamic_overwrite |= o->hive && !rows->streaming;
    if (ei_in_metastore(o))
        return ei_metastore_insert(c, o, save, now.dynamic_overwrite, rows, deed);
    if (o->kind == EI_OBJECT_EXTERNAL)
        return into_files(c, o, save, &now, rows, deed);
    if (save->mode == EI_SAVE_ADD) {
        const char *sql = ei_emit_query(c, rows, false);
        ei_deed_add_for(c, deed, EI_STATEMENT_INSERT, o)->query = sql;
        return sql != NULL ? 0 : -1;
    }
    if (save->condition != NULL || (now.dynamic_overwrite && o->partition_by.count > 0))
        return ei_replace_rows(c, o, save->condition, rows, deed);
    if (now.dynamic_overwrite && !o->from_spark)
        return EI_REFUSE(c,
                         "partitionOverwriteMode=dynamic needs the partition columns of the table "
                         "%s, which were not recorded: save it again with partitionBy()",
                         ei_object_title(c, o));
    return ei_store_table(c, o, true, rows, deed);
}

/* ---- INSERT ---- */

/* As Spark does, it casts the text of PARTITION (day = '2024-01-01'). */
static const struct ei_expr *key_value(struct ei_compiler *c, const struct ei_object *o,
                                       const struct ei_assignment *key) {
    int place = -1;
    for (size_t i = 0; i < o->partition_by.count; i++)
        if (ei_same_name(c, o->partition_by.items[i], key->target.items[0]))
            place = ei_column_place(c, o->columns, key->target.items[0]);
    if (place < 0)
        return ei_analysis_error(c, "PARTITION_COLUMN_NOT_FOUND_IN_SCHEMA",
                                 "`%s` is not a partition column of the table %s.",
                                 key->target.items[0], ei_object_title(c, o));
    return ei_expr_cast(c, key->value != NULL ? key->value : ei_literal_null(c, EI_TYPE(NULL)),
                        ei_type_without_lengths(c->arena, o->columns.items[place].type),
                        EI_CAST_ANSI);
}

const struct ei_expr *ei_partition_condition(struct ei_compiler *c, const struct ei_object *o,
                                             struct ei_assignments partition) {
    const struct ei_expr *all = ei_literal_bool(c, true);
    for (size_t i = 0; i < partition.count; i++) {
        const struct ei_expr *value = key_value(c, o, &partition.items[i]);
        if (value == NULL)
            return NULL;
        const struct ei_expr *name = ei_expr_name(c, partition.items[i].target.items[0]);
        const struct ei_expr *same = ei_expr_call(c, "<=>", EI_EXPRS(c, name, value));
        if (partition.items[i].value != NULL)
            all = all->kind == EI_EXPR_LITERAL ? same
                                               : ei_expr_call(c, "and", EI_EXPRS(c, all, same));
    }
    return all;
}

static int fill_defaults(struct ei_compiler *c, const struct ei_object *o, struct ei_strings names,
                         struct ei_exprs *row) {
    struct ei_exprs filled = ei_exprs_of(c, row->count, row->items);
    for (size_t i = 0; i < row->count && i < names.count; i++) {
        int place =
            ei_is_default(row->items[i]) ? ei_column_place(c, o->columns, names.items[i]) : -1;
        if (place >= 0 && (filled.items[i] = ei_store_value(c, NULL, NULL, &o->columns.items[place],
                                                            false)) == NULL)
            return -1;
    }
    *row = filled;
    return 0;
}

/* Replaces the word DEFAULT in VALUES. */
static const struct ei_rel *with_defaults(struct ei_compiler *c, const struct ei_object *o,
                                          struct ei_strings names, const struct ei_rel *query) {
    if (query->kind != EI_REL_VALUES || o->remote.count > 0)
        return query;
    struct ei_rel *copy = ei_rel_copy(c, query);
    copy->values = (struct ei_expr_lists){0};
    for (size_t i = 0; i < query->values.count; i++) {
        struct ei_exprs row = query->values.items[i];
        if (fill_defaults(c, o, names, &row) != 0)
            return NULL;
        EI_APPEND(c, &copy->values, row);
    }
    return copy;
}

static const struct ei_assignment *static_key(const struct ei_compiler *c,
                                              struct ei_assignments partition, const char *name) {
    const struct ei_assignment *key = partition.items;
    for (size_t i = 0; i < partition.count; i++, key++)
        if (key->value != NULL && ei_same_name(c, key->target.items[0], name))
            return key;
    return NULL;
}

/* The query's rows with the values of PARTITION (k = 1); *names are the columns that they fill. */
static const struct ei_rel *rows_of(struct ei_compiler *c, const struct ei_spark_command *command,
                                    const struct ei_object *o, struct ei_strings *names) {
    struct ei_exprs items = {0};
    for (size_t i = 0; i < command->other.count; i++)
        EI_APPEND(c, names, command->other.items[i]);
    for (size_t i = 0; command->other.count == 0 && !command->by_name && i < o->columns.count; i++)
        if (static_key(c, command->partition, o->columns.items[i].name) == NULL)
            EI_APPEND(c, names, o->columns.items[i].name);
    const struct ei_rel *rows = with_defaults(c, o, *names, command->query);
    if (rows == NULL || (rows = ei_analyze(c, rows)) == NULL)
        return NULL;
    for (size_t i = 0; i < rows->columns.count; i++) {
        EI_APPEND(c, &items, ei_expr_column(c, &rows->columns.items[i]));
        if (command->by_name || (i >= names->count && ei_is_open(o) &&
                                 (command->evolves || ei_open_evolves(c, o, command->options))))
            EI_APPEND(c, names, rows->columns.items[i].name);
    }
    if (items.count != names->count)
        return wrong_count(c, o, names->count, items.count);
    for (size_t i = 0; i < command->partition.count; i++) {
        const struct ei_assignment *key = &command->partition.items[i];
        const struct ei_expr *value = key_value(c, o, key);
        if (value == NULL)
            return NULL;
        if (key->value != NULL) {
            EI_APPEND(c, &items, value);
            EI_APPEND(c, names, key->target.items[0]);
        }
    }
    return items.count > rows->columns.count ? ei_analyze(c, ei_rel_select(c, rows, items)) : rows;
}

/* The directory of the first partition columns that PARTITION gives a value. */
static int fix_directory(struct ei_compiler *c, const struct ei_object *o,
                         struct ei_assignments partition, struct ei_save *save) {
    save->path = o->location;
    for (; save->fixed_keys < o->partition_by.count; save->fixed_keys++) {
        const char *name = o->partition_by.items[save->fixed_keys], *text;
        const struct ei_assignment *key = static_key(c, partition, name);
        if (key == NULL)
            break;
        const struct ei_expr *value = key_value(c, o, key);
        if (value == NULL || (value = ei_analyze_expr(c, NULL, value)) == NULL ||
            ei_constant_text(c, value, &text) != 0)
            return -1;
        struct ei_buf path = {0};
        ei_buf_printf(&path, "%s%s", save->path,
                      save->path[strlen(save->path) - 1] == '/' ? "" : "/");
        ei_layout_escape(name, &path);
        ei_buf_putc(&path, '=');
        ei_layout_escape(text != NULL && text[0] != '\0' ? text : EI_NULL_PARTITION, &path);
        save->path = ei_keep_text(c, &path);
    }
    return 0;
}

static int insert_one(struct ei_compiler *c, const struct ei_spark_command *command,
                      struct ei_spark_deed *deed) {
    struct ei_object *o = ei_need_written_table(c, command->name, "INSERT");
    struct ei_strings names = {0};
    struct ei_file_options now;
    struct ei_save save = {.mode = command->overwrite || command->value != NULL ? EI_SAVE_OVERWRITE
                                                                                : EI_SAVE_ADD,
                           .by_name = command->by_name,
                           .condition = command->value};
    const struct ei_rel *rows = o != NULL ? rows_of(c, command, o, &names) : NULL;
    if (rows == NULL ||
        (save.options = ei_io_options(c, "parquet", true, (struct ei_options){0}, &now)) == NULL)
        return -1;
    if (ei_in_metastore(o) && !command->evolves)
        return ei_insert_rows(c, o, &save, names, rows, deed) == 0
                   ? ei_partition_values(c, o, command->partition,
                                         &deed->statements[deed->count - 1].commit.options)
                   : -1;
    size_t fixed = 0;
    for (size_t i = 0; i < o->partition_by.count; i++)
        fixed += static_key(c, command->partition, o->partition_by.items[i]) != NULL;
    if (command->overwrite && fixed > 0 &&
        (!(now.dynamic_overwrite || o->hive) || fixed == o->partition_by.count)) {
        if (o->kind == EI_OBJECT_EXTERNAL && o->location != NULL &&
            fix_directory(c, o, command->partition, &save) != 0)
            return -1;
        if (save.fixed_keys < fixed)
            save.condition = ei_partition_condition(c, o, command->partition);
    }
    if (command->evolves && !ei_is_open(o))
        return EI_REFUSE(c, "INSERT WITH SCHEMA EVOLUTION is not supported for this table: create "
                            "it USING delta or iceberg");
    if (command->evolves)
        ei_property_set(c->arena, &save.given, "mergeSchema", "true");
    return (ei_is_open(o) ? ei_open_insert : ei_insert_rows)(c, o, &save, names, rows, deed);
}

static int insert_directory(struct ei_compiler *c, const struct ei_spark_command *command,
                            struct ei_spark_deed *deed) {
    struct ei_file_options parsed;
    struct ei_save save = {.mode = EI_SAVE_OVERWRITE};
    const struct ei_rel *rows = ei_analyze(c, command->query);
    if (rows == NULL ||
        (save.options = ei_io_options(c, command->format, true, command->options, &parsed)) == NULL)
        return -1;
    if ((command->location[0] != '\0') == (parsed.path != NULL))
        return EI_REJECT(c, "INVALID_SQL_SYNTAX",
                         "INSERT OVERWRITE DIRECTORY takes either a path or the option path.");
    save.path = parsed.path != NULL ? parsed.path : ei_io_given_path(c, command->location);
    return ei_io_write_files(c, &save, rows, deed);
}

int ei_insert(struct ei_compiler *c, const struct ei_spark_command *command,
              struct ei_spark_deed *deed) {
    for (; command != NULL; command = command->next)
        if ((command->location != NULL ? insert_directory : insert_one)(c, command, deed) != 0)
            return -1;
    return 0;
}
