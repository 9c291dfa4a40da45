/* From a table's key to its definition, and from there to the table layer. */
#include "sql/query/catalog/kinds.h"

#include "sql/query/prepare/columns.h"
#include "sql/query/rights.h"
#include "sql/runtime/types/type.h"
#include "storage/text/document.h"

int ei_table_find(const struct ei_prepare_input *in, const char *key,
                  const struct ei_table_definition **out, struct ei_error *e) {
    struct ei_table_catalog *root = ei_masters_catalog(in);
    int rc = ei_table_catalog_find(root, key, out, e);
    if (rc == 0 && *out != NULL)
        *out = root->ops->describe(root, *out);
    return rc;
}

int ei_table_check_missing(const struct ei_prepare_input *in, const char *key, struct ei_error *e) {
    struct ei_table_catalog *catalog;
    struct ei_table_name name;
    if (ei_table_catalog_route(ei_masters_catalog(in), key, &name, &catalog, e) != 0)
        return -1;
    if (ei_table_name_is_path(name))
        return ei_fail_as(e, EI_NOT_FOUND, EI_CONDITION_TABLE, "there is no %s table at %s",
                          name.catalog, name.name);
    return name.catalog == NULL
               ? 0
               : ei_fail_as(e, EI_NOT_FOUND, EI_CONDITION_TABLE, "there is no table %s",
                            ei_table_name_sql(in->arena, name));
}

int ei_user_storage(const struct ei_prepare_input *in, const char *path, enum ei_action action,
                    struct ei_storage *out, struct ei_error *e) {
    *out = ei_host_storage(in->host);
    out->user = ei_rights_in_store(in);
    if (path != NULL && !ei_is_far(path) && ei_may_touch(in, path, action, e) != 0)
        return -1;
    return ei_rights_find(in->host, in->user, &out->rights, e);
}

/* Whoever may select from a table of the masters may read its files. */
int ei_table_ref_of(const struct ei_prepare_input *in, const struct ei_table_definition *d,
                    struct ei_table_ref *out, struct ei_error *e) {
    const char *source = d->source != NULL && d->source[0] != '\0' ? d->source : d->location;
    *out = (struct ei_table_ref){.format = ei_managed_format(d->format, e),
                                 .name = d->key,
                                 .location = source,
                                 .storage = ei_host_storage(in->host),
                                 .memo = in->host->memo};
    if (out->format == NULL)
        return -1;
    return ei_table_is_own(d) ? 0
                              : ei_user_storage(in, d->name.catalog != NULL ? source : NULL,
                                                EI_MAY_READ, &out->storage, e);
}

static const char *default_of(struct ei_arena *a, const struct ei_field *f) {
    struct ei_buf sql = {0};
    if (f->write_default.kind == EI_VALUE_NULL)
        return NULL;
    ei_value_sql(f, f->write_default, &sql);
    return ei_arena_adopt(a, ei_buf_steal(&sql));
}

static struct ei_table_column column_of(struct ei_arena *a, const struct ei_field *f) {
    json_object *metadata = f->metadata != NULL ? json_tokener_parse(f->metadata) : NULL;
    struct ei_buf type = {0};
    ei_type_json(ei_field_spark_type(a, f), &type);
    const struct ei_table_column column = ei_table_column_copy(
        a, (struct ei_table_column){
               .id = (uint32_t)f->id,
               .name = f->name,
               .type = ei_field_duck_type(a, f),
               .not_null = f->required,
               .default_sql = default_of(a, f),
               .comment = f->comment,
               .spark_type = type.data,
               .spark_default = json_object_get_string(ei_doc_member(metadata, "CURRENT_DEFAULT")),
               .spark_metadata = f->metadata});
    json_object_put(metadata);
    ei_buf_release(&type);
    return column;
}

static void take_partitioning(struct ei_arena *a, const struct ei_table_snapshot *s,
                              struct ei_table_definition *d) {
    d->partition_by = d->spark.transforms = (struct ei_strings){0};
    for (size_t i = 0; i < s->spec.count; i++) {
        const struct ei_partition_field *p = &s->spec.items[i];
        const struct ei_field *path[EI_FIELD_DEPTH_MAX];
        size_t depth = ei_schema_path(&s->schema, p->source_id, path);
        const char *text = "", *transform = ei_transform_name(p->transform);
        for (size_t k = 0; k < depth; k++)
            text = ei_arena_printf(a, "%s%s%s", text, k > 0 ? "." : "", path[k]->name);
        if (depth == 0 || p->transform >= EI_TRANSFORM_VOID)
            continue;
        if (p->transform >= EI_TRANSFORM_YEAR)
            text = ei_arena_printf(a, "%ss(%s)", transform, text);
        else if (p->transform != EI_TRANSFORM_IDENTITY)
            text = ei_arena_printf(a, "%s(%d, %s)", transform, p->parameter, text);
        else if (depth == 1)
            EI_LIST_ADD(a, &d->partition_by, text);
        EI_LIST_ADD(a, &d->spark.transforms, text);
    }
    if (d->spark.transforms.count == d->partition_by.count)
        d->spark.transforms = (struct ei_strings){0};
}

static void take_snapshot(struct ei_arena *a, const struct ei_table_snapshot *s,
                          struct ei_table_definition *d) {
    d->columns = (struct ei_table_columns){0};
    for (size_t i = 0; i < s->schema.children.count; i++)
        EI_LIST_ADD(a, &d->columns, column_of(a, &s->schema.children.items[i]));
    d->last_column_id = (uint32_t)ei_schema_max_id(&s->schema);
    d->properties = ei_options_copy(a, s->properties);
    d->comment = ei_arena_strdup(a, s->comment);
    d->spark.declared = true;
    take_partitioning(a, s, d);
}

struct ei_table_definition *ei_definition_load(const struct ei_prepare_input *in,
                                               const struct ei_table_definition *d,
                                               struct ei_error *e) {
    struct ei_table_definition *out = ei_definition_copy(in->arena, d);
    struct ei_table_snapshot s;
    if (!ei_definition_has_snapshots(d) || ei_definition_is_typed(d))
        return out;
    if (ei_managed_open(in, d, &s, e) != 0)
        return NULL;
    if (ei_format_is_open(d->format))
        take_snapshot(in->arena, &s, out);
    else
        ei_definition_fit_schema(in->arena, out, &s.columns);
    ei_table_snapshot_release(&s);
    return out;
}
