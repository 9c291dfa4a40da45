/* The procedures of Delta tables, their arguments, and the small ones among them. */
#include "storage/table/delta/commit.h"

#include "foundation/base/mem.h"
#include "sql/duck/zones.h"
#include "sql/runtime/types/type.h"

#include <strings.h>

bool ei_delta_parse(struct ei_transaction *t, const struct ei_field *type, const char *text,
                    struct ei_value *out) {
    struct ei_file_clock clock;
    bool local = t->time_zone != NULL && ei_delta_is_local_time(type, text);
    if (!ei_value_parse(&t->memory, type, text, strlen(text), out) ||
        (local && ei_zones_clock(t->time_zone, &clock, NULL) != 0))
        return false;
    if (local)
        out->integer = ei_zone_instant(&clock.zone, out->integer);
    return true;
}

struct ei_value ei_delta_argument(const struct ei_transaction *t, const char *name) {
    const struct ei_argument *argument = ei_argument_find(t->arguments, name);
    return argument != NULL ? argument->value : EI_NULL_VALUE;
}

void ei_delta_result(struct ei_delta_commit *c, const char *ddl, const struct ei_value *row) {
    struct ei_table_rows *result = &c->t->result;
    if (result->schema.children.count == 0)
        result->schema = ei_schema_of_ddl(&result->memory, ddl);
    if (row != NULL)
        ei_table_rows_add(result, row);
}

static struct ei_delta_version current_version(const struct ei_delta_commit *c) {
    return (struct ei_delta_version){c->w->log, c->state, &c->table};
}

static int checkpoint(struct ei_delta_commit *c, struct ei_error *e) {
    ei_delta_result(c, "version BIGINT", (struct ei_value[]){ei_value_integer(c->state->version)});
    return ei_delta_write_checkpoint(c->memory, current_version(c), e);
}

static int generate(struct ei_delta_commit *c, struct ei_error *e) {
    const char *mode = ei_delta_text(ei_delta_argument(c->t, "mode"));
    if (mode != NULL && strcasecmp(mode, "symlink_format_manifest") != 0)
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL,
                          "the mode of GENERATE is symlink_format_manifest, not %s", mode);
    return ei_delta_write_manifests(c->memory, current_version(c), e);
}

static int sync_identity(struct ei_delta_commit *c, struct ei_error *e) {
    const char *name = ei_delta_argument(c->t, "column").bytes;
    const struct ei_field *found = ei_field_child(&c->table.schema, name);
    struct ei_field *columns = c->table.schema.children.items;
    struct ei_table_files files;
    if (found == NULL || ei_delta_identity(found).step == 0)
        return EI_DELTA_REFUSE(e, "%s is no identity column of %s", name, c->t->table.name);
    int rc =
        ei_table_plan_files(c->current, &(struct ei_table_scan){NULL, &found->id, 1}, &files, e);
    for (size_t i = 0; rc == 0 && i < files.count; i++)
        rc = ei_delta_advance_identity(c, &columns[found - columns], &files.items[i], e);
    ei_table_files_release(&files);
    c->operation = "CHANGE COLUMN";
    return rc == 0 ? ei_delta_commit(c, e) : -1;
}

/* Only features that leave no trace in data files or checkpoints. */
static int drop_feature(struct ei_delta_commit *c, struct ei_error *e) {
    const uint64_t removable = EI_DELTA_FEATURE(CONSTRAINTS) | EI_DELTA_FEATURE(COMMIT_TIMES) |
                               EI_DELTA_FEATURE(MATERIALIZE) | EI_DELTA_FEATURE(VACUUM_CHECK);
    const char *name = ei_delta_argument(c->t, "feature").bytes;
    enum ei_delta_feature feature = ei_delta_feature_named(name);
    uint64_t bit = UINT64_C(1) << feature;
    if ((c->table.features & bit) == 0)
        return EI_DELTA_REFUSE(e, "%s does not have the feature %s", c->t->table.name, name);
    if ((removable & bit) == 0)
        return ei_fail(e, EI_UNSUPPORTED,
                       "dropping the feature %s is not supported: copy the rows to a new table",
                       name);
    if (ei_delta_number(ei_delta_argument(c->t, "truncate_history"), false))
        return EI_DELTA_REFUSE(e, "drop the feature %s without TRUNCATE HISTORY", name);
    if (ei_delta_feature_property(feature) != NULL)
        ei_property_set(c->memory, &c->table.properties, ei_delta_feature_property(feature), NULL);
    c->table.features &= ~bit;
    if ((ei_delta_features_needed(c->memory, &c->table) & bit) != 0)
        return EI_DELTA_REFUSE(e, "%s still uses the feature %s", c->t->table.name, name);
    c->operation = "DROP FEATURE";
    ei_delta_parameter(c, "featureName", name);
    return ei_delta_commit(c, e);
}

#define AS_OF "version BIGINT, timestamp TIMESTAMP"

static const struct ei_delta_procedure PROCEDURES[] = {
    {"checkpoint", NULL, NULL, checkpoint},
    {"clone", AS_OF ", deep BOOLEAN", ei_delta_clone_begin, ei_delta_clone, .creates = true},
    {EI_PROCEDURE_COMPACT, NULL, ei_delta_optimize_begin, ei_delta_optimize},
    {"convert", "no_statistics BOOLEAN", ei_delta_convert_begin, ei_delta_convert, .creates = true},
    {"drop_feature", "feature STRING NOT NULL, truncate_history BOOLEAN", NULL, drop_feature},
    {EI_PROCEDURE_EXPIRE, NULL, NULL, ei_delta_vacuum},
    {"generate", "mode STRING", NULL, generate},
    {"optimize", "zorder_by STRING, full BOOLEAN, where STRING", ei_delta_optimize_begin,
     ei_delta_optimize, .filters = true},
    {"purge", "where STRING", ei_delta_optimize_begin, ei_delta_optimize, .filters = true},
    {"restore", AS_OF, ei_delta_restore_begin, ei_delta_restore},
    {"sync_identity", "column STRING NOT NULL", NULL, sync_identity},
    {"vacuum", "retain_hours DOUBLE, dry_run BOOLEAN, lite BOOLEAN, force BOOLEAN", NULL,
     ei_delta_vacuum},
};

static int bind_argument(struct ei_transaction *t, const struct ei_field *parameters, size_t i,
                         struct ei_error *e) {
    struct ei_argument *argument = &t->arguments.items[i];
    const struct ei_field *p = argument->name != NULL ? ei_field_child(parameters, argument->name)
                               : i < parameters->children.count ? &parameters->children.items[i]
                                                                : NULL;
    struct ei_buf text = {0};
    if (p == NULL)
        return EI_DELTA_REFUSE(e, "the procedure %s has no parameter %s", t->procedure,
                               argument->name != NULL ? argument->name : "at that position");
    ei_value_print(&argument->type, argument->value, &text);
    const char *given = ei_arena_adopt(&t->memory, ei_buf_steal(&text));
    bool fits = argument->value.kind == EI_VALUE_NULL || argument->type.type == p->type;
    argument->name = p->name;
    argument->type = *p;
    if (fits ||
        (argument->value.kind != EI_VALUE_ITEMS && ei_delta_parse(t, p, given, &argument->value)))
        return 0;
    return EI_DELTA_REFUSE(e, "The provided %s ('%s') cannot be converted to a valid %s", p->name,
                           given, ei_type_name(&t->memory, ei_field_spark_type(&t->memory, p)));
}

int ei_delta_procedure_bind(struct ei_transaction *t, struct ei_error *e) {
    const struct ei_delta_procedure *p = PROCEDURES;
    struct ei_field parameters = {0};
    while (strcasecmp(p->name, t->procedure) != 0)
        if (++p == PROCEDURES + EI_ARRAY_LEN(PROCEDURES))
            return ei_fail_as(e, EI_INVALID, EI_CONDITION_ROUTINE,
                              "%s is a Delta table, which has no procedure %s", t->table.name,
                              t->procedure);
    if (p->creates != (t->operation != EI_OPERATION_PROCEDURE))
        return EI_DELTA_REFUSE(e, "%s has a statement of its own, and cannot be called", p->name);
    if (t->condition != NULL && !p->filters)
        return EI_DELTA_REFUSE(e, "the procedure %s takes no WHERE", p->name);
    if (p->parameters != NULL)
        parameters = ei_schema_of_ddl(&t->memory, p->parameters);
    t->arguments = ei_arguments_copy(&t->memory, t->arguments);
    for (size_t i = 0; i < t->arguments.count; i++)
        if (bind_argument(t, &parameters, i, e) != 0)
            return -1;
    for (size_t i = 0; i < parameters.children.count; i++) {
        const struct ei_field *f = &parameters.children.items[i];
        if (f->required && ei_argument_find(t->arguments, f->name) == NULL)
            return EI_DELTA_REFUSE(e, "the procedure %s needs the argument %s", p->name, f->name);
    }
    ((struct ei_delta_write *)t->state)->procedure = p;
    return 0;
}
