/* Delta's commands that are more than a call of a procedure. */
#include "spark/delta/delta.h"

#include "spark/io/snapshots.h"

#include <strings.h>

struct ei_strings ei_delta_path_name(struct ei_compiler *c, const char *path) {
    struct ei_strings name = {0};
    EI_APPEND(c, &name, "delta");
    EI_APPEND(c, &name, strchr(path, '/') != NULL ? path : ei_format(c, "./%s", path));
    return name;
}

void ei_delta_call(struct ei_spark_command *out, const char *procedure) {
    out->kind = EI_COMMAND_CALL;
    out->format = "delta";
    out->key = procedure;
}

void ei_delta_pass(struct ei_compiler *c, struct ei_spark_command *out, const char *parameter,
                   const struct ei_expr *value) {
    EI_APPEND(c, &out->assignments, ((struct ei_assignment){ei_strings_of(c, parameter), value}));
}

void *ei_not_delta(struct ei_compiler *c, struct ei_strings name) {
    return ei_analysis_error(c, "DELTA_MISSING_DELTA_TABLE", "%s is not a Delta table.",
                             ei_quote_parts(c, name));
}

static struct ei_object *need_delta(struct ei_compiler *c, struct ei_strings name) {
    struct ei_object *o = ei_need_table(c, name);
    return o == NULL || ei_is_delta(o) ? o : ei_not_delta(c, name);
}

const struct ei_rel *ei_delta_describe(struct ei_compiler *c,
                                       const struct ei_spark_command *command) {
    struct ei_object *o = need_delta(c, command->name);
    return o != NULL ? ei_read_snapshot(c, o, command->key, command->properties, false) : NULL;
}

void ei_delta_limit(struct ei_compiler *c, struct ei_spark_command *describe, int64_t rows) {
    EI_APPEND(c, &describe->properties,
              ((struct ei_option){"metadataRows", ei_format(c, "%lld", (long long)rows)}));
}

const struct ei_rel *ei_delta_below_limit(struct ei_compiler *c, const struct ei_rel *rel,
                                          int64_t rows) {
    if (rel->kind != EI_REL_COMMAND || rel->command->kind != EI_COMMAND_DESCRIBE_DELTA ||
        rel->command->properties.count > 0 || rows < 0)
        return rel;
    struct ei_spark_command *command = ei_arena_alloc(c->arena, sizeof *command);
    struct ei_rel *limited = ei_arena_alloc(c->arena, sizeof *limited);
    *command = *rel->command;
    *limited = *rel;
    ei_delta_limit(c, command, rows);
    limited->command = command;
    return limited;
}

static struct ei_statement *add_import(struct ei_compiler *c, const struct ei_object *o,
                                       const char *procedure, struct ei_assignments arguments,
                                       struct ei_spark_deed *deed) {
    struct ei_object table = *o;
    table.format = "delta";
    struct ei_statement *s =
        ei_open_statement(c, deed, EI_STATEMENT_CREATE_TABLE, &table, (struct ei_options){0});
    if (s == NULL || ei_open_arguments(c, arguments, &s->call.arguments) != 0)
        return NULL;
    s->call.procedure = procedure;
    s->definition.format = table.format;
    return s;
}

int ei_delta_clone_table(struct ei_compiler *c, const struct ei_spark_command *command,
                         struct ei_spark_deed *deed) {
    const struct ei_object *source = need_delta(c, command->other);
    struct ei_object *o = source == NULL        ? NULL
                          : command->must_exist ? ei_need_stored_table(c, command->name, "CLONE")
                                                : ei_find_permanent(c, command->name, "");
    if (o == NULL || (o->kind == EI_OBJECT_MISSING && ei_check_new(c, o) != 0))
        return -1;
    if (o->kind != EI_OBJECT_MISSING && command->if_not_exists)
        return 0;
    struct ei_statement *s = add_import(c, o, "clone", command->assignments, deed);
    if (s == NULL)
        return -1;
    s->call.source.name = source->key;
    s->or_replace = command->replace;
    s->definition.properties = command->properties;
    if (command->location != NULL)
        s->definition.location = ei_io_absolute_path(c, ei_io_given_path(c, command->location));
    deed->returns_result = true;
    return 0;
}

static int convert_directory(struct ei_compiler *c, const struct ei_spark_command *command,
                             const struct ei_object *from, struct ei_spark_deed *deed) {
    const struct ei_object *o = ei_find_by_path(c, "delta", from->location);
    struct ei_statement *s =
        o != NULL ? add_import(c, o, "convert", command->assignments, deed) : NULL;
    if (s == NULL)
        return -1;
    s->if_not_exists = true;
    s->definition.partition_by = from->partition_by;
    s->definition.properties = from->properties;
    s->definition.comment = from->comment;
    for (size_t i = 0; i < from->columns.count; i++) {
        const struct ei_column_definition *d = &from->columns.items[i];
        struct ei_buf type = {0};
        ei_type_json(d->type, &type);
        EI_APPEND(c, &s->definition.columns,
                  ((struct ei_table_column){.name = d->name,
                                            .type = ei_type_duck(c->arena, d->type),
                                            .comment = d->comment,
                                            .spark_type = ei_keep_text(c, &type)}));
    }
    return 0;
}

/* The catalog's entry follows the log, so the statement can be repeated if it fails in between. */
static int convert_named(struct ei_compiler *c, const struct ei_spark_command *command,
                         struct ei_spark_deed *deed) {
    struct ei_object *o = ei_need_stored_table(c, command->name, "CONVERT TO DELTA");
    if (o == NULL || ei_is_delta(o))
        return o != NULL ? 0 : -1;
    if (o->kind != EI_OBJECT_EXTERNAL || o->attached != NULL || o->location == NULL ||
        o->format == NULL || strcasecmp(o->format, "parquet") != 0)
        return EI_REFUSE(c,
                         "CONVERT TO DELTA takes parquet.`path`, or a Parquet table with a "
                         "LOCATION in the cluster's catalog: copy %s with CREATE TABLE ... AS",
                         ei_object_title(c, o));
    if (ei_read_object(c, o) == NULL || convert_directory(c, command, o, deed) != 0)
        return -1;
    struct ei_statement *s = ei_deed_add_for(c, deed, EI_STATEMENT_CREATE_TABLE, o);
    s->or_replace = true;
    s->definition.format = "delta";
    s->definition.location = o->location;
    return 0;
}

int ei_delta_convert_table(struct ei_compiler *c, const struct ei_spark_command *command,
                           struct ei_spark_deed *deed) {
    struct ei_strings name = command->name;
    struct ei_object files = {.columns = command->columns};
    if (name.count == 2 && strcasecmp(name.items[0], "parquet") == 0)
        name = ei_delta_path_name(c, files.location = name.items[1]);
    for (size_t i = 0; i < files.columns.count; i++)
        EI_APPEND(c, &files.partition_by, files.columns.items[i].name);
    if (command->extended)
        deed->rows = ei_format(c, "SELECT %s AS value", ei_string_sql(c, ei_quote_parts(c, name)));
    return files.location != NULL ? convert_directory(c, command, &files, deed)
                                  : convert_named(c, command, deed);
}
