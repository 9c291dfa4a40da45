/* Tables in MySQL and PostgreSQL: connection.table, connection.schema.table, and temporary views
 * that were made with USING jdbc. The database, not Spark's rules, supplies the defaults. */
#include "spark/commands/remote.h"

#include "foundation/base/mem.h"
#include "spark/analyze/internal.h"
#include "spark/commands/open.h"
#include "spark/decode/decode.h"
#include "spark/io/connectors.h"

#include <string.h>

static struct ei_options with_option(struct ei_compiler *c, struct ei_options options,
                                     const char *key, const char *value) {
    struct ei_options out = {0};
    for (size_t i = 0; i < options.count; i++)
        EI_APPEND(c, &out, options.items[i]);
    EI_APPEND(c, &out, ((struct ei_option){key, value}));
    return out;
}

struct ei_object *ei_find_remote(struct ei_compiler *c, struct ei_table_catalog *catalog,
                                 struct ei_strings name) {
    struct ei_object *o = ei_arena_calloc(c->arena, 1, sizeof *o);
    const char *table = ei_quote_name(c, name.items[name.count - 1]);
    if (name.count == 3)
        table = ei_format(c, "%s.%s", ei_quote_name(c, name.items[1]), table);
    *o = (struct ei_object){.database = name.items[name.count - 2],
                            .name = name.items[name.count - 1],
                            .key = ei_format(c, "%s.%s", ei_quote_name(c, name.items[0]), table),
                            .database_exists = true,
                            .attached = catalog,
                            .comment = "",
                            .owner = "",
                            .format = "jdbc"};
    o->remote = with_option(c, o->remote, "connection", name.items[0]);
    o->remote = with_option(c, o->remote, "dbtable", table);
    o->remote = with_option(c, o->remote, "anyCase", "true");
    const struct ei_table_name whole = {name.items[0], name.count == 3 ? o->database : NULL,
                                        o->name};
    const struct ei_table_definition *d;
    if (ei_need_definition(c, catalog, EI_CATALOG_TABLES, whole, &d) != 0)
        return NULL;
    if (d != NULL)
        ei_object_define(c, o, d);
    return o;
}

bool ei_view_as_remote(struct ei_compiler *c, struct ei_object *o) {
    struct ei_pb read = ei_pb_message(o->view->relation, PB_RELATION_READ);
    struct ei_pb source = ei_pb_message(read, PB_READ_DATA_SOURCE);
    if (!ei_io_is_jdbc(ei_decode_optional_text(c, source, PB_DATA_SOURCE_FORMAT)))
        return false;
    o->remote = ei_decode_options(c, source, PB_DATA_SOURCE_OPTIONS);
    return true;
}

/* ---- writing ---- */

int ei_insert_remote(struct ei_compiler *c, const struct ei_object *o, const struct ei_save *save,
                     struct ei_strings names, const struct ei_rel *rows,
                     struct ei_spark_deed *deed) {
    struct ei_options options =
        with_option(c, o->remote, "byPosition", ei_flag(names.count == 0 && !save->by_name));
    if (save->condition != NULL)
        return EI_REFUSE(c, "Replacing some rows of the database table %s is not supported",
                         ei_object_title(c, o));
    if (names.count > 0)
        rows = ei_analyze(c, ei_rel_alias(c, rows, NULL, names));
    return rows != NULL ? ei_io_write_connector(c, "jdbc", options,
                                                ei_io_connector_mode(save->mode), rows, deed)
                        : -1;
}

int ei_create_remote(struct ei_compiler *c, const struct ei_object *o, bool replace,
                     const struct ei_rel *rows, struct ei_spark_deed *deed) {
    struct ei_options options = o->remote;
    const char *lengths = "";
    if (o->location != NULL || o->partition_by.count > 0 || o->options.count > 0 ||
        o->properties.count > 0)
        return EI_REFUSE(c,
                         "The database table %s cannot have a location, partitions, options or "
                         "properties",
                         ei_object_title(c, o));
    for (size_t i = 0; i < o->columns.count; i++) {
        const struct ei_column_definition *d = &o->columns.items[i];
        const char *type = ei_type_sql_name(c->arena, d->type);
        if (d->not_null || d->default_sql != NULL)
            return EI_REFUSE(c,
                             "NOT NULL and DEFAULT are not supported for the column `%s`: create "
                             "the table in the database itself",
                             d->name);
        if (strncmp(type, "VARCHAR(", 8) == 0 || strncmp(type, "CHAR(", 5) == 0)
            lengths = ei_format(c, "%s%s%s %s", lengths, lengths[0] != '\0' ? ", " : "",
                                ei_quote_parts(c, ei_strings_of(c, d->name)), type);
    }
    if (lengths[0] != '\0')
        options = with_option(c, options, "createTableColumnTypes", lengths);
    if (o->comment != NULL && o->comment[0] != '\0')
        options = with_option(c, options, "tableComment", o->comment);
    return ei_io_write_connector(c, "jdbc", options, replace ? "replace" : "error", rows, deed);
}

static int truncate_table(struct ei_compiler *c, struct ei_object *o, struct ei_spark_deed *deed) {
    const struct ei_rel *rows = ei_read_object(c, o);
    if (rows == NULL)
        return -1;
    return ei_insert_remote(c, o, &(struct ei_save){.mode = EI_SAVE_OVERWRITE},
                            (struct ei_strings){0}, ei_limit(c, rows, 0), deed);
}

/* ---- commands ---- */

static const char *refused_words(const struct ei_spark_command *command) {
    static const char *const WORDS[EI_COMMAND_KIND_COUNT] = {
        [EI_COMMAND_CREATE_VIEW] = "CREATE VIEW",
        [EI_COMMAND_DROP_VIEW] = "DROP VIEW",
        [EI_COMMAND_UPDATE] = "UPDATE",
        [EI_COMMAND_DELETE] = "DELETE",
        [EI_COMMAND_MERGE] = "MERGE",
        [EI_COMMAND_ADD_COLUMNS] = "ALTER TABLE",
        [EI_COMMAND_DROP_COLUMNS] = "ALTER TABLE",
        [EI_COMMAND_RENAME_COLUMN] = "ALTER TABLE",
        [EI_COMMAND_ALTER_COLUMNS] = "ALTER TABLE",
        [EI_COMMAND_RENAME_TABLE] = "ALTER TABLE",
        [EI_COMMAND_ALTER_TABLE] = "ALTER TABLE",
        [EI_COMMAND_CACHE] = "CACHE TABLE",
        [EI_COMMAND_UNCACHE] = "UNCACHE TABLE",
        [EI_COMMAND_ANALYZE] = "ANALYZE TABLE"};
    return command->kind == EI_COMMAND_TRUNCATE && command->partition.count > 0
               ? "PARTITION"
               : WORDS[command->kind];
}

int ei_run_remote(struct ei_compiler *c, const struct ei_spark_command *command,
                  struct ei_spark_deed *deed) {
    const char *refused = refused_words(command);
    if (command->name.count < 2 || command->temporary ||
        (refused == NULL && command->kind != EI_COMMAND_DROP_TABLE &&
         command->kind != EI_COMMAND_TRUNCATE))
        return 1;
    struct ei_object *o = ei_find_table(c, ei_without_branch(c, command->name));
    if (o == NULL || o->remote.count == 0)
        return o == NULL ? -1 : 1;
    if (refused != NULL)
        return EI_REJECT(c, "UNSUPPORTED_FEATURE.TABLE_OPERATION",
                         "The feature is not supported: %s does not work on the tables of a "
                         "connection, which take INSERT INTO and INSERT OVERWRITE.",
                         refused);
    if (o->kind == EI_OBJECT_MISSING)
        return 1;
    if (command->kind == EI_COMMAND_TRUNCATE)
        return truncate_table(c, o, deed);
    bool has_schema =
        command->name.count == 3 && strcasecmp(command->name.items[0], EI_SPARK_CATALOG) != 0;
    ei_deed_add(c, deed, EI_STATEMENT_DROP_TABLE)->table =
        (struct ei_table_name){has_schema ? command->name.items[0] : NULL, o->database, o->name};
    return 0;
}
