/* Tables of plain files in a query. */
#include "sql/query/catalog/plain/plain.h"

#include "sql/catalog/documents.h"
#include "sql/plan/tree.h"
#include "sql/query/prepare/scans.h"
#include "sql/runtime/files/layout.h"

struct expansion {
    struct ei_binder *b;
    const char *sql;
    bool changed;
    int rc;
    struct ei_error *e;
};

/* For input_file_name(). Spark's queries list their columns, so one more does no harm there. */
static bool wants_filename(const struct ei_prepare_input *in) {
    const char *query =
        in->statement != NULL && in->statement->query != NULL ? in->statement->query : in->sql;
    for (size_t i = 0; i < in->settings.count; i++)
        if (strcmp(in->settings.items[i].name, EI_SETTING_CATALOGS) == 0)
            return strstr(query, "filename") != NULL;
    return false;
}

/* A value that is not understood here, such as a local time, excludes nothing. */
static bool may_match(struct ei_arena *a, const struct ei_predicate *filter,
                      const struct ei_field *schema, const struct ei_table_definition *d,
                      struct ei_strings values) {
    struct ei_row_summary rows = {.rows = EI_COUNT_UNKNOWN};
    for (size_t i = 0; i < values.count; i++) {
        const struct ei_field *f = ei_field_child(schema, d->partition_by.items[i]);
        const char *text = values.items[i];
        struct ei_value v;
        if (f != NULL && f->type != EI_FIELD_TIMESTAMPTZ && strcmp(text, EI_NULL_PARTITION) != 0 &&
            text[0] != '\0' && ei_value_parse(a, f, text, strlen(text), &v))
            EI_LIST_ADD(a, &rows.columns,
                        ((struct ei_column_stats){f->id, 0, EI_COUNT_UNKNOWN, v, v}));
    }
    return ei_predicate_match(filter, &rows) != EI_MATCH_NONE;
}

static int find_partitions(const struct expansion *x, const struct ei_plain_table *t,
                           const char *name, struct ei_partitions *out) {
    struct ei_arena *a = t->in->arena;
    struct ei_field schema = {.type = EI_FIELD_STRUCT}, field;
    const struct ei_predicate *filter = NULL;
    struct ei_partitions all;
    for (size_t i = 0; i < t->d->columns.count; i++) {
        const struct ei_table_column *c = &t->d->columns.items[i];
        if (ei_field_of_duck(a, c->name, c->type, &field, &(struct ei_error){0}) == 0)
            EI_LIST_ADD(a, &schema.children, field);
    }
    (void)ei_schema_number(&schema, 0);
    if (t->catalog->ops->partitions(t->catalog, t->d, &all, x->e) != 0 ||
        (schema.children.count == t->d->columns.count &&
         ei_scan_predicate(x->b, x->sql, false, name, &schema, &filter, NULL, x->e) != 0))
        return -1;
    for (size_t i = 0; i < all.count; i++)
        if (may_match(a, filter, &schema, t->d, all.items[i].values))
            EI_LIST_ADD(a, out, all.items[i]);
    return 0;
}

static int expand_table(struct expansion *x, struct json_object *node, const char *name) {
    struct ei_plain_table t = {ei_binder_input(x->b)};
    struct ei_partitions wanted = {0};
    struct ei_options settings = {0};
    struct json_object *tree = NULL;
    if (ei_binder_find(x->b, name, &t.d, x->e) != 0)
        return -1;
    if (!ei_table_is_plain(t.d))
        return 0;
    if (ei_plain_open(&t, EI_MAY_SELECT, false, x->e) != 0 ||
        ei_plain_settings(&t, &settings, x->e) != 0 ||
        (t.d->metastore.partitions && find_partitions(x, &t, name, &wanted) != 0) ||
        ei_binder_parse(x->b,
                        ei_plain_read_sql(t.in->arena, t.d, wanted, settings, wants_filename(t.in)),
                        &tree, x->e) != 0)
        return -1;
    struct json_object *query = ei_tree_get(ei_tree_at(ei_tree_get(tree, "statements"), 0), "node");
    const char *alias = ei_tree_str(node, "alias");
    struct json_object *derived =
        ei_tree_derived(json_object_get(query), alias[0] != '\0' ? alias : name);
    ei_tree_set(derived, "column_name_alias", ei_tree_copy(ei_tree_get(node, "column_name_alias")));
    ei_tree_set(derived, "sample", ei_tree_copy(ei_tree_get(node, "sample")));
    ei_tree_overwrite(node, derived);
    json_object_put(tree);
    x->changed = true;
    return 0;
}

static bool expand(void *data, struct json_object *node) {
    struct expansion *x = data;
    if (x->rc != 0 || !ei_tree_is(node, "type", "BASE_TABLE"))
        return x->rc == 0;
    const char *name = ei_tree_str(node, "table_name");
    if (strchr(name, ':') != NULL)
        x->rc = expand_table(x, node, name);
    return false;
}

int ei_plain_expand(struct ei_binder *b, const char *sql, struct json_object *tree, bool *changed,
                    struct ei_error *e) {
    struct expansion x = {b, sql, .e = e};
    if (strchr(sql, ':') != NULL) /* as in the key of every such table */
        ei_tree_walk(tree, expand, &x);
    *changed = x.changed;
    return x.rc;
}
