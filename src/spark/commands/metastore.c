/* The statements for tables of plain files in an external catalog. */
#include "spark/commands/metastore.h"

#include "spark/emit/emit.h"
#include "sql/catalog/plain_table.h"
#include "sql/runtime/files/layout.h"
#include "sql/statement/partitions.h"

#include <strings.h>

bool ei_in_metastore(const struct ei_object *o) {
    return o->attached != NULL && o->attached->sealed != NULL &&
           (o->kind == EI_OBJECT_EXTERNAL || o->kind == EI_OBJECT_MISSING);
}

/* USING hive has options for what ROW FORMAT and STORED AS say. */
static int take_hive_options(struct ei_compiler *c, struct ei_object *o) {
    static const struct ei_option NAMES[] = {{"fieldDelim", "field.delim"},
                                             {"collectionDelim", "colelction.delim"},
                                             {"mapkeyDelim", "mapkey.delim"},
                                             {"serde"},
                                             {"inputFormat"},
                                             {"outputFormat"},
                                             {"escapeDelim"},
                                             {"lineDelim"}};
    const char *format = ei_property(o->options, "fileFormat");
    o->hive = true;
    o->format = format != NULL ? format : "textfile";
    for (const struct ei_option *name = NAMES; name < NAMES + sizeof NAMES / sizeof *NAMES;
         name++) {
        const char *value = ei_property(o->options, name->key);
        if (value != NULL && name->value == NULL)
            return EI_REFUSE(c, "The option %s of a Hive table is not supported", name->key);
        if (value != NULL)
            ei_property_set(c->arena, &o->options, name->value, value);
    }
    return 0;
}

/* Directories key=value would become columns, and the catalog would not know them as partitions. */
static int infer_columns(struct ei_compiler *c, struct ei_object *o) {
    struct ei_rel *read = ei_rel_new(c, EI_REL_READ, NULL),
                  *flat = ei_rel_new(c, EI_REL_READ, NULL);
    if (o->location == NULL)
        return EI_REJECT(c, "UNABLE_TO_INFER_SCHEMA",
                         "The table %s needs columns, a query or a LOCATION.",
                         ei_object_title(c, o));
    read->read = flat->read = (struct ei_rel_read){
        .format = o->format, .options = o->options, .paths = ei_strings_of(c, o->location)};
    flat->read.options = ei_options_copy(c->arena, o->options);
    ei_property_set(c->arena, &flat->read.options, "recursiveFileLookup", "true");
    const struct ei_rel *all = ei_analyze(c, read),
                        *stored = all != NULL ? ei_analyze(c, flat) : NULL;
    if (stored == NULL)
        return -1;
    o->columns = ei_columns_of_rows(c, all);
    for (size_t i = stored->columns.count; i < o->columns.count; i++)
        EI_APPEND(c, &o->partition_by, o->columns.items[i].name);
    return 0;
}

int ei_metastore_create(struct ei_compiler *c, struct ei_object *o, bool replace,
                        const struct ei_rel *rows, struct ei_spark_deed *deed) {
    if (o->format == NULL || o->format[0] == '\0')
        o->format = o->hive ? "hive" : ei_compiler_setting(c, "spark.sql.sources.default");
    o->hive |= strcasecmp(o->format, "textfile") == 0;
    if ((strcasecmp(o->format, "hive") == 0 && take_hive_options(c, o) != 0) ||
        (!o->hive && ei_io_options(c, o->format, rows != NULL, o->options,
                                   &(struct ei_file_options){0}) == NULL) ||
        (o->columns.count == 0 && infer_columns(c, o) != 0))
        return -1;
    ei_property_set(c->arena, &o->options, "path", NULL);
    if (rows != NULL)
        return ei_store_table(c, o, replace, rows, deed);
    struct ei_statement *s = ei_deed_add_for(c, deed, EI_STATEMENT_CREATE_TABLE, o);
    s->or_replace = replace;
    return ei_object_definition(c, o, &s->definition);
}

int ei_metastore_insert(struct ei_compiler *c, const struct ei_object *o,
                        const struct ei_save *save, bool dynamic, const struct ei_rel *rows,
                        struct ei_spark_deed *deed) {
    if (save->condition != NULL)
        return EI_REFUSE(c,
                         "Replacing some rows of %s is not supported: overwrite whole partitions",
                         ei_object_title(c, o));
    const char *sql = ei_emit_query(c, rows, false);
    struct ei_statement *s = ei_deed_add_for(c, deed, EI_STATEMENT_INSERT, o);
    s->query = sql;
    s->insert.mode = save->mode == EI_SAVE_ADD ? EI_INSERT_APPEND
                     : dynamic                 ? EI_INSERT_OVERWRITE_PARTITIONS
                                               : EI_INSERT_OVERWRITE;
    return sql != NULL ? 0 : -1;
}

int ei_partition_values(struct ei_compiler *c, const struct ei_object *o,
                        struct ei_assignments partition, struct ei_options *out) {
    if (ei_partition_condition(c, o, partition) == NULL) /* it checks the names */
        return -1;
    for (size_t i = 0; i < partition.count; i++) {
        const struct ei_assignment *key = &partition.items[i];
        const struct ei_column_definition *column =
            &o->columns.items[ei_column_place(c, o->columns, key->target.items[0])];
        const char *text;
        if (key->value == NULL)
            continue;
        const struct ei_expr *value = ei_analyze_expr(
            c, NULL,
            ei_expr_cast(c, key->value, ei_type_without_lengths(c->arena, column->type),
                         EI_CAST_ANSI));
        if (value == NULL || ei_constant_text(c, value, &text) != 0)
            return -1;
        EI_APPEND(c, out,
                  ((struct ei_option){column->name,
                                      text != NULL && text[0] != '\0' ? text : EI_NULL_PARTITION}));
    }
    return 0;
}

int ei_run_in_metastore(struct ei_compiler *c, const struct ei_spark_command *command,
                        struct ei_spark_deed *deed) {
    if (command->kind != EI_COMMAND_TRUNCATE &&
        (command->kind != EI_COMMAND_REFRESH || command->key == NULL))
        return 1;
    const struct ei_object *o = ei_find_table(c, command->name);
    if (o == NULL)
        return -1;
    bool applies = o->kind == EI_OBJECT_EXTERNAL && ei_in_metastore(o);
    for (const struct ei_spark_command *one = command; one != NULL; one = one->next) {
        if (!applies && one->location != NULL)
            return EI_REFUSE(c, "The LOCATION of a partition is not supported outside a metastore");
        if (!applies)
            continue;
        struct ei_statement *s = ei_deed_add_for(
            c, deed, command->key != NULL ? EI_STATEMENT_CALL : EI_STATEMENT_TRUNCATE, o);
        s->call.procedure = command->key;
        s->value = command->text != NULL ? command->text : "ADD";
        s->if_exists = command->if_exists;
        s->if_not_exists = command->if_not_exists;
        s->definition.location = one->location;
        if (ei_partition_values(c, o, one->partition, &s->commit.options) != 0)
            return -1;
        if (s->commit.options.count < one->partition.count)
            return EI_REJECT(c, "INVALID_SQL_SYNTAX.EMPTY_PARTITION_VALUE",
                             "Each column in PARTITION (...) needs a value here.");
    }
    return applies ? 0 : 1;
}

const struct ei_rel *ei_metastore_partitions(struct ei_compiler *c, const struct ei_object *o,
                                             struct ei_assignments partition) {
    struct ei_report r = {c, "partition"};
    struct ei_options wanted = {0}, names = {0};
    struct ei_partitions all;
    struct ei_error e;
    if (ei_partition_values(c, o, partition, &wanted) != 0)
        return NULL;
    if (o->attached->ops->partitions(o->attached, o->definition, &all, &e) != 0) {
        ei_spark_fail_from(c->fail, &e);
        return NULL;
    }
    for (size_t i = 0; i < all.count; i++)
        if (ei_partition_matches(o->definition, all.items[i].values, wanted))
            EI_APPEND(c, &names,
                      ((struct ei_option){
                          ei_partition_name(c->arena, o->definition, all.items[i].values)}));
    names = ei_sorted_options(c, names);
    for (size_t i = 0; i < names.count; i++)
        EI_ROW(&r, names.items[i].key);
    return ei_report_rel(&r);
}
