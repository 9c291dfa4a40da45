/* CREATE VIEW and CACHE TABLE. A temporary view is a Relation message, as a DataFrame's is. A
 * permanent one has two texts: Spark's, and DuckDB's for `eider sql`. */
#include "spark/commands/commands.h"

#include "spark/decode/decode.h"
#include "spark/emit/emit.h"

#include <string.h>
#include <strings.h>

/* The Relation that has this message as its field; empties the buffer. */
static struct ei_pb relation_of(struct ei_compiler *c, uint32_t field, struct ei_buf *message) {
    struct ei_buf relation = {0};
    ei_pb_put_message(&relation, field, message);
    const uint8_t *at = (const uint8_t *)ei_arena_strndup(c->arena, relation.data, relation.len);
    const struct ei_pb out = {at, at + relation.len};
    ei_buf_release(&relation);
    return out;
}

static struct ei_pb query_relation(struct ei_compiler *c, const struct ei_spark_command *command) {
    struct ei_buf m = {0};
    ei_pb_put_text(&m, PB_SQL_QUERY, command->text);
    const struct ei_pb query = relation_of(c, PB_RELATION_SQL, &m);
    if (command->columns.count == 0)
        return query;
    ei_pb_put_bytes(&m, PB_TO_DF_INPUT, query.at, ei_pb_len(query));
    for (size_t i = 0; i < command->columns.count; i++)
        ei_pb_put_text(&m, PB_TO_DF_COLUMN_NAMES, command->columns.items[i].name);
    return relation_of(c, PB_RELATION_TO_DF, &m);
}

/* As in Spark, a star goes on meaning the columns that it means now. */
static struct ei_pb with_fixed_columns(struct ei_compiler *c, struct ei_pb query,
                                       struct ei_column_definitions columns) {
    struct ei_buf project = {0};
    ei_pb_put_bytes(&project, PB_INPUT, query.at, ei_pb_len(query));
    for (size_t i = 0; i < columns.count; i++) {
        struct ei_buf attribute = {0}, expression = {0};
        ei_pb_put_text(&attribute, PB_ATTRIBUTE_UNPARSED_IDENTIFIER,
                       ei_quote_parts(c, ei_strings_of(c, columns.items[i].name)));
        ei_pb_put_message(&expression, PB_EXPRESSION_UNRESOLVED_ATTRIBUTE, &attribute);
        ei_pb_put_message(&project, PB_PROJECT_EXPRESSIONS, &expression);
    }
    return relation_of(c, PB_RELATION_PROJECT, &project);
}

/* USING csv OPTIONS (path ...): what spark.read would send. */
static struct ei_pb files_relation(struct ei_compiler *c, const struct ei_spark_command *command) {
    struct ei_buf source = {0}, read = {0}, schema = {0};
    ei_pb_put_text(&source, PB_DATA_SOURCE_FORMAT, command->format);
    for (size_t i = 0; i < command->columns.count && command->columns.items[i].type != NULL; i++)
        ei_buf_printf(&schema, "%s%s %s", i == 0 ? "" : ", ",
                      ei_quote_parts(c, ei_strings_of(c, command->columns.items[i].name)),
                      ei_type_sql_name(c->arena, command->columns.items[i].type));
    if (schema.len > 0)
        ei_pb_put_text(&source, PB_DATA_SOURCE_SCHEMA, ei_keep_text(c, &schema));
    for (size_t i = 0; i < command->options.count; i++) {
        struct ei_buf entry = {0}; /* of a map */
        ei_pb_put_text(&entry, 1, command->options.items[i].key);
        ei_pb_put_text(&entry, 2, command->options.items[i].value);
        ei_pb_put_message(&source, PB_DATA_SOURCE_OPTIONS, &entry);
    }
    if (command->location != NULL)
        ei_pb_put_text(&source, PB_DATA_SOURCE_PATHS, command->location);
    ei_pb_put_message(&read, PB_READ_DATA_SOURCE, &source);
    return relation_of(c, PB_RELATION_READ, &read);
}

/* The columns of the view, under the names and comments that it lists. */
static int name_columns(struct ei_compiler *c, const struct ei_spark_command *command,
                        const struct ei_rel *rows, struct ei_column_definitions *out) {
    size_t listed = command->query != NULL ? command->columns.count : 0;
    *out = ei_columns_of_rows(c, rows);
    if (listed > 0 && listed != out->count)
        return EI_REJECT(c,
                         listed < out->count
                             ? "CREATE_VIEW_COLUMN_ARITY_MISMATCH.TOO_MANY_DATA_COLUMNS"
                             : "CREATE_VIEW_COLUMN_ARITY_MISMATCH.NOT_ENOUGH_DATA_COLUMNS",
                         "Cannot create the view %s: it has %zu columns, but its query has %zu.",
                         ei_quote_parts(c, command->name), listed, out->count);
    for (size_t i = 0; i < listed; i++) {
        out->items[i].name = command->columns.items[i].name;
        out->items[i].comment = command->columns.items[i].comment;
    }
    return ei_check_columns(c, *out);
}

static int create_temporary(struct ei_compiler *c, const struct ei_spark_command *command,
                            struct ei_spark_deed *deed) {
    struct ei_strings name = command->name;
    struct ei_column_definitions columns;
    if (name.count > 1 && !command->must_exist &&
        strcasecmp(name.items[name.count - 2], "session") != 0) {
        ei_syntax_error(c, "TEMP_VIEW_NAME_TOO_MANY_NAME_PARTS",
                        "CREATE TEMPORARY VIEW takes a name of one part, but got %s.",
                        ei_quote_parts(c, name));
        return -1;
    }
    bool global =
        command->global || (name.count == 2 && strcasecmp(name.items[0], EI_GLOBAL_TEMP) == 0);
    deed->view = ei_format(c, "%s%s", global ? EI_GLOBAL_TEMP "." : "", name.items[name.count - 1]);
    deed->follows = command->query != NULL && command->kind == EI_COMMAND_CREATE_VIEW;
    deed->relation =
        command->query != NULL ? query_relation(c, command) : files_relation(c, command);
    const struct ei_rel *rows =
        command->query != NULL ? command->query : ei_decode_relation(c, deed->relation);
    if (rows == NULL || (rows = ei_analyze(c, rows)) == NULL ||
        name_columns(c, command, rows, &columns) != 0)
        return -1;
    if (deed->follows && command->columns.count == 0 && strchr(command->text, '*') != NULL)
        deed->relation = with_fixed_columns(c, deed->relation, columns);
    if (!command->replace && ei_find_view(c, deed->view) != NULL)
        return EI_REJECT(
            c, "TEMP_TABLE_OR_VIEW_ALREADY_EXISTS",
            "Cannot create the temporary view `%s` because it already exists. Choose a "
            "different name, or drop or replace the existing view.",
            deed->view);
    return 0;
}

static int create_permanent(struct ei_compiler *c, const struct ei_spark_command *command,
                            struct ei_object *o, struct ei_spark_deed *deed) {
    struct ei_strings names = {0};
    c->defining = o->key;
    const struct ei_rel *rows = ei_analyze(c, command->query);
    c->defining = NULL;
    if (rows == NULL || name_columns(c, command, rows, &o->columns) != 0)
        return -1;
    o->text = command->text;
    o->text_database = ei_current_place(c);
    o->settings = ei_capture_settings(c);
    o->text_columns = (struct ei_strings){0};
    if (!command->must_exist) {
        o->comment = command->comment;
        o->properties = command->properties;
        o->schema_mode = command->key;
    }
    if (command->columns.count > 0 && command->key != NULL &&
        strcmp(command->key, "EVOLUTION") == 0)
        o->schema_mode = "TYPE EVOLUTION";
    for (size_t i = 0; i < rows->columns.count; i++) {
        EI_APPEND(c, &o->text_columns, rows->columns.items[i].name);
        EI_APPEND(c, &names, o->columns.items[i].name);
    }
    rows = ei_analyze(c, ei_rel_alias(c, rows, NULL, names));
    struct ei_statement *s = ei_deed_add_for(c, deed, EI_STATEMENT_CREATE_VIEW, o);
    s->or_replace = command->replace;
    s->query = rows != NULL ? ei_emit_query(c, rows, true) : NULL;
    return s->query != NULL ? ei_object_definition(c, o, &s->definition) : -1;
}

int ei_create_view(struct ei_compiler *c, const struct ei_spark_command *command,
                   struct ei_spark_deed *deed) {
    if (command->temporary)
        return create_temporary(c, command, deed);
    struct ei_object *o = command->must_exist ? ei_need_table(c, command->name)
                                              : ei_find_permanent(c, command->name, "");
    if (o != NULL && o->view != NULL)
        return create_temporary(c, command, deed);
    if (o == NULL || ei_check_new(c, o) != 0)
        return -1;
    if (o->kind != EI_OBJECT_MISSING && command->if_not_exists)
        return 0;
    if (o->kind != EI_OBJECT_MISSING && (!command->replace || o->kind != EI_OBJECT_VIEW))
        return EI_REJECT(c,
                         command->replace ? "EXPECT_VIEW_NOT_TABLE.NO_ALTERNATIVE"
                                          : "TABLE_OR_VIEW_ALREADY_EXISTS",
                         "Cannot create the view %s because a %s of this name already exists.",
                         ei_object_title(c, o), o->kind == EI_OBJECT_VIEW ? "view" : "table");
    return create_permanent(c, command, o, deed);
}

/* A temporary view is cached as its DataFrame is, and a table by Eider's own means. A permanent
 * view is computed anew each time. */
int ei_cache_table(struct ei_compiler *c, const struct ei_spark_command *command,
                   struct ei_spark_deed *deed) {
    bool caches = command->kind == EI_COMMAND_CACHE;
    if (command->query != NULL) {
        int rc = create_temporary(c, command, deed);
        deed->persists = deed->relation;
        return rc;
    }
    const struct ei_object *o =
        (command->if_exists ? ei_find_table : ei_need_table)(c, command->name);
    if (o != NULL && o->view != NULL)
        *(caches ? &deed->persists : &deed->unpersists) = o->view->relation;
    else if (o != NULL && o->attached == NULL &&
             (o->kind == EI_OBJECT_MANAGED || o->kind == EI_OBJECT_EXTERNAL))
        (void)ei_deed_add_for(c, deed, caches ? EI_STATEMENT_CACHE : EI_STATEMENT_UNCACHE, o);
    return o != NULL ? 0 : -1;
}
