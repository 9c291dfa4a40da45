/* Statements that make or change something: files, tables, views, statistics. */
#include "sql/query/engine.h"
#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "sql/duck/lossless.h"
#include "foundation/os/os.h"
#include "sql/query/prepare/columns.h"
#include "sql/query/remote/remote.h"
#include "storage/text/sql.h"
#include "sql/query/catalog/plain/plain.h"
#include "sql/catalog/documents.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

static bool is_view(const struct ei_table_definition *d) {
    return d != NULL && d->kind == EI_DEFINITION_VIEW;
}

static void answer_empty(struct ei_prepared *out) {
    out->has_rows = true;
}

/* 1: go on; 0: nothing to do; -1: refused. A view never takes the place of a table with its rows,
 * nor a table that of a view. */
static int may_create(const struct ei_prepare_input *in, const struct ei_statement *s, bool view,
                      const struct ei_table_definition *there, struct ei_prepared *out,
                      struct ei_error *e) {
    out->change.or_replace = s->or_replace;
    out->change.if_not_exists = s->if_not_exists;
    if (there != NULL && s->or_replace && is_view(there) != view)
        return ei_fail(e, EI_EXISTS, "%s is a %s: to replace it by a %s, use DROP %s first",
                       there->key, view ? "table" : "view", view ? "view" : "table",
                       view ? "TABLE" : "VIEW");
    if (s->or_replace && ei_may_use(in, there, EI_MAY_CHANGE, e) != 0)
        return -1;
    if (there == NULL || s->or_replace)
        return 1;
    if (!s->if_not_exists)
        return ei_fail_as(e, EI_EXISTS, EI_CONDITION_THERE,
                          "%s \"%s\" exists already; use CREATE OR REPLACE",
                          is_view(there) ? "view" : "table", there->key);
    answer_empty(out);
    return 0;
}

/* ---- what stays where it is ---- */

/* Takes `source` over. */
static int store(struct ei_binder *b, const struct ei_statement *s, enum ei_definition_kind kind,
                 char *source, const struct ei_table_definition *there, struct ei_prepared *out,
                 struct ei_error *e) {
    const struct ei_prepare_input *in = ei_binder_input(b);
    struct ei_table_definition *d = ei_definition_copy(in->arena, &s->definition);
    d->kind = kind;
    d->source = ei_arena_adopt(in->arena, source);
    return ei_definition_check(b, s->name, d, e) == 0
               ? ei_change_replace(in, s->name, there, d, out, e)
               : -1;
}

static int create_external(const struct ei_prepare_input *in, struct ei_binder *b,
                           const struct ei_statement *s, const struct ei_table_definition *there,
                           struct ei_prepared *out, struct ei_error *e) {
    int go = may_create(in, s, false, there, out, e);
    char *from = NULL;
    if (go <= 0)
        return go;
    if (ei_binder_absolute(b, s->query, &from, e) != 0)
        return ei_wrap(e, "CREATE EXTERNAL TABLE %s", s->name);
    return store(b, s, EI_DEFINITION_EXTERNAL, from, there, out, e);
}

static int create_view(const struct ei_prepare_input *in, struct ei_binder *b,
                       const struct ei_statement *s, const struct ei_table_definition *there,
                       struct ei_prepared *out, struct ei_error *e) {
    struct ei_plan_schema schema = {0};
    struct json_object *tree = NULL;
    char *sql = NULL;
    int go = may_create(in, s, true, there, out, e);
    if (go <= 0)
        return go;
    struct ei_prepare_input plain = *in;
    plain.values.count = 0; /* a view has none */
    int rc = ei_prepare_schema(&plain, b, s->query, &schema, e);
    ei_plan_schema_release(&schema);
    if (rc == 0)
        rc = ei_binder_parse(b, s->query, &tree, e);
    if (rc == 0) {
        (void)ei_names_qualify(in, tree);
        ei_binder_make_absolute(b, tree);
        rc = ei_binder_print(b, tree, &sql, e);
    }
    if (rc == 0)
        rc = store(b, s, EI_DEFINITION_VIEW, sql, there, out, e);
    json_object_put(tree);
    return rc == 0 ? 0 : ei_wrap(e, "CREATE VIEW %s", s->name);
}

static bool has_declared_columns(const struct ei_table_definition *found,
                                 const struct ei_table_definition *d) {
    for (size_t i = 0; i < d->columns.count; i++) {
        const struct ei_table_column *c = &d->columns.items[i],
                                     *same = ei_definition_column(found, c->name);
        if (same == NULL || (c->spark_type != NULL && strcasecmp(c->type, same->type) != 0) ||
            (c->not_null && !same->not_null) ||
            (d->spark.declared && ei_catalog_key_index(d, c) != ei_catalog_key_index(found, c)))
            return false;
    }
    return d->columns.count == 0 || d->columns.count == found->columns.count;
}

/* Gives a name to the table that lies at the LOCATION already. 1: there is none. */
static int register_table(const struct ei_prepare_input *in, const struct ei_statement *s,
                          const struct ei_table_definition *there, struct ei_prepared *out,
                          struct ei_error *e) {
    const struct ei_table_definition *given = &s->definition;
    struct ei_table_catalog *catalog;
    struct ei_table_definition *d = ei_definition_copy(in->arena, given), *found;
    struct ei_table_snapshot snapshot;
    if (ei_table_catalog_route(ei_masters_catalog(in), s->name, &d->name, &catalog, e) != 0)
        return -1;
    d->location = ei_arena_adopt(in->arena, ei_path_absolute(d->location, in->directory));
    d->format = ei_arena_lower(in->arena, d->format);
    d->key = s->name;
    if (catalog->ops->stage(catalog, d, e) == NULL ||
        ei_table_at(in, (struct ei_table_name){d->format, NULL, d->location}, d->format,
                    d->location, &found, e) != 0)
        return -1;
    if (found == NULL)
        return 1;
    if (!has_declared_columns(found, given))
        return ei_fail(
            e, EI_INVALID,
            "the table at %s has other columns or partitions than those declared: leave them out",
            d->location);
    for (size_t i = 0; i < given->properties.count; i++) {
        const struct ei_option *p = &given->properties.items[i];
        const char *value = ei_property(found->properties, p->key);
        if (value == NULL || strcmp(value, p->value) != 0)
            return ei_fail(
                e, EI_INVALID,
                "the table at %s has another value for the property %s: change it with ALTER TABLE",
                d->location, p->key);
    }
    if (ei_file_ends_with(found->source, ".json")) { /* the catalog takes over the commits */
        if (ei_managed_open(in, found, &snapshot, e) != 0)
            return -1;
        found->location = ei_arena_strdup(in->arena, snapshot.directory);
        ei_table_snapshot_release(&snapshot);
        if (ei_user_storage(in, found->location, EI_MAY_READ, &(struct ei_storage){0}, e) != 0)
            return -1;
    } else if (d->source[0] == '\0') {
        return ei_fail(e, EI_EXISTS,
                       "there is a table at %s already: to register it, give its current metadata "
                       "file as the LOCATION",
                       d->location);
    }
    out->has_rows = s->explain;
    return ei_change_replace(in, s->name, there, found, out, e);
}

/* A SparkSessionCatalog keeps its Iceberg tables in a catalog of their own. */
static int choose_catalog(const struct ei_prepare_input *in, struct ei_statement *s,
                          struct ei_error *e) {
    struct ei_table_catalog *root = ei_masters_catalog(in), *iceberg = NULL;
    size_t prefix = strncmp(s->name, EI_SESSION_CATALOG ":", sizeof EI_SESSION_CATALOG) == 0
                        ? sizeof EI_SESSION_CATALOG
                        : 0;
    const char *name = s->name + prefix;
    if (s->definition.format == NULL || strcasecmp(s->definition.format, "iceberg") != 0 ||
        strchr(name, ':') != NULL)
        return 0;
    int rc = root->ops->attached(root, EI_SESSION_ICEBERG, &iceberg, e);
    if (iceberg != NULL)
        s->name = ei_arena_printf(in->arena, EI_SESSION_ICEBERG ":%s%s",
                                  strchr(name, '.') != NULL ? "" : "default.", name);
    return rc;
}

static int create_table(const struct ei_prepare_input *in, struct ei_binder *b,
                        const struct ei_statement *s, const struct ei_table_definition *there,
                        struct ei_prepared *out, struct ei_error *e) {
    int go = may_create(in, s, false, there, out, e);
    struct ei_statement own = *s;
    bool converts =
        there != NULL && !ei_definition_has_snapshots(there) && s->definition.columns.count == 0;
    if (go > 0 && there == NULL && choose_catalog(in, &own, e) != 0)
        return -1;
    if (go > 0)
        go = ei_plain_create(in, b, &own, there, out, e);
    if (go > 0 && (!s->or_replace || converts) && s->query == NULL && s->call.procedure == NULL &&
        s->definition.location != NULL && ei_format_is_open(s->definition.format))
        go = register_table(in, &own, there, out, e);
    return go <= 0 ? go : ei_create_statement(in, b, &own, there, out, e);
}

static int drop(const struct ei_prepare_input *in, const struct ei_statement *s,
                const struct ei_table_definition *there, struct ei_prepared *out,
                struct ei_error *e) {
    bool view = is_view(there), wants_view = s->kind == EI_STATEMENT_DROP_VIEW;
    if (ei_may_use(in, there, EI_MAY_CHANGE, e) != 0)
        return -1;
    if (there != NULL && view != wants_view)
        return ei_fail(e, EI_INVALID, "%s is a %s: use DROP %s", there->key,
                       view ? "view" : "table", view ? "VIEW" : "TABLE");
    if (there == NULL && !s->if_exists)
        return ei_fail_as(e, EI_NOT_FOUND, EI_CONDITION_TABLE, "there is no %s \"%s\"",
                          wants_view ? "view" : "table", s->name);
    out->has_rows = there == NULL;
    out->change.if_exists = s->if_exists;
    out->change.purge = s->cascade;
    return there != NULL ? ei_change_replace(in, s->name, there, NULL, out, e) : 0;
}

/* ---- files ---- */

/* CSV and JSON keep all digits by themselves. The items are "c0 AS name". */
static int keep_digits(struct ei_binder *b, const struct ei_write *w,
                       const struct ei_plan_schema *schema, struct ei_projection *p,
                       struct ei_error *e) {
    bool parquet = strncmp(w->options, "FORMAT parquet", strlen("FORMAT parquet")) == 0;
    int rc = 0;
    for (size_t i = 0; parquet && rc == 0 && i < p->count; i++) {
        const char *alias = strstr(p->items[i], " AS ");
        char *column = ei_strndup(p->items[i], (size_t)(alias - p->items[i]));
        struct ei_buf item = {0};
        rc = ei_duck_lossless_parquet(ei_binder_connection(b), column, schema->columns[i].name,
                                      schema->columns[i].type, &item, e);
        ei_buf_puts(&item, alias);
        free(p->items[i]);
        p->items[i] = ei_buf_steal(&item);
        free(column);
    }
    return rc;
}

static int copy(const struct ei_prepare_input *in, struct ei_binder *b,
                const struct ei_statement *s, struct ei_prepared *out, struct ei_error *e) {
    struct ei_plan_schema schema = {0};
    struct ei_projection projection = {0};
    int rc = ei_write_from_copy(s, in->directory, &out->write, e);
    if (rc == 0)
        out->write->own = ei_writer_owns(&in->writer, out->write->target);
    if (rc == 0 && !out->write->own && !ei_is_far(out->write->target))
        rc = ei_may_touch(in, out->write->target, EI_MAY_WRITE, e);
    if (rc == 0)
        rc = ei_prepare_query(in, b, s->query, &schema, &out->spec, e);
    if (rc == 0 && !s->explain) {
        ei_projection_plain(&schema, &projection);
        rc = ei_write_set_columns(s, &schema, out->write, &projection, e) != 0 ||
                     keep_digits(b, out->write, &schema, &projection, e) != 0
                 ? -1
                 : ei_prepare_write(in, out->write, e);
    }
    if (rc == 0 && !s->explain)
        rc = ei_output_attach(b, out->spec, out->write, &schema, &projection, e);
    out->after = EI_AFTER_WRITE;
    ei_projection_release(&projection);
    ei_plan_schema_release(&schema);
    return rc;
}

/* ---- tables in memory ---- */

/* The figures of ANALYZE and the flag of CACHE TABLE are stored together. */
static int change_statistics(const struct ei_prepare_input *in, const struct ei_statement *s,
                             const struct ei_table_definition *there, struct ei_prepared *out,
                             struct ei_error *e) {
    if (there->name.catalog != NULL)
        return ei_fail(e, EI_UNSUPPORTED,
                       "%s works only in the cluster's own catalog, and %s is not in it",
                       ei_statement_words(s->kind), ei_table_name_sql(in->arena, there->name));
    out->change.keeps_columns = true;
    return ei_change_alter(in, there, out, e);
}

static int cache(const struct ei_prepare_input *in, const struct ei_statement *s,
                 const struct ei_table_definition *there, struct ei_prepared *out,
                 struct ei_error *e) {
    if (there == NULL && s->if_exists) {
        answer_empty(out);
        return 0;
    }
    if (there == NULL)
        return ei_fail(e, EI_NOT_FOUND,
                       "there is no table \"%s\": create it with CACHE TABLE %s AS SELECT ...",
                       s->name, s->name);
    if (ei_may_use(in, there, EI_MAY_SELECT, e) != 0)
        return -1;
    if (is_view(there))
        return ei_fail(e, EI_UNSUPPORTED,
                       "%s is a view, which has no rows of its own: CACHE TABLE name AS FROM %s "
                       "makes a table of it",
                       there->key, there->key);
    bool cached = s->kind == EI_STATEMENT_CACHE;
    if (there->cached == cached) {
        answer_empty(out);
        return 0;
    }
    if (change_statistics(in, s, there, out, e) != 0)
        return -1;
    out->definition->cached = cached;
    ei_definition_set_statistics(&out->memory, out->definition, 0, there->statistics);
    return 0;
}

/* ---- statistics ---- */

static int analyze(const struct ei_prepare_input *in, struct ei_binder *b,
                   const struct ei_statement *s, const struct ei_table_definition *there,
                   struct ei_prepared *out, struct ei_error *e) {
    struct ei_plan_schema columns = {0}, result = {0};
    struct ei_buf sql = {0};
    if (there == NULL || is_view(there))
        return ei_fail(e, EI_NOT_FOUND, "there is no table \"%s\" in the catalog", s->name);
    ei_buf_puts(&sql, "FROM ");
    ei_buf_sql_ident(&sql, there->key);
    int rc = ei_prepare_schema(in, b, sql.data, &columns, e);
    ei_buf_clear(&sql);
    ei_buf_puts(&sql, "SELECT count(*) AS n");
    for (size_t i = 0; i < columns.count; i++) {
        ei_buf_puts(&sql, ", approx_count_distinct(");
        ei_buf_sql_ident(&sql, columns.columns[i].name);
        ei_buf_printf(&sql, ") AS d%zu", i);
    }
    ei_buf_puts(&sql, " FROM ");
    ei_buf_sql_ident(&sql, there->key);
    if (rc == 0)
        rc = ei_prepare_query(in, b, sql.data, &result, &out->spec, e);
    if (rc == 0 && (rc = change_statistics(in, s, there, out, e)) == 0) {
        out->analyzed = columns;
        columns = (struct ei_plan_schema){0};
        out->table_bytes = ei_binder_bytes(b);
        out->after = EI_AFTER_STATS;
    }
    ei_plan_schema_release(&columns);
    ei_plan_schema_release(&result);
    ei_buf_release(&sql);
    return rc;
}

static const char *number_of(struct json_object *o, const char *key) {
    struct json_object *v = NULL;
    return json_object_object_get_ex(o, key, &v) ? json_object_get_string(v) : NULL;
}

static int show_stats(const struct ei_prepare_input *in, struct ei_binder *b,
                      const struct ei_statement *s, const struct ei_table_definition *there,
                      struct ei_prepared *out, struct ei_error *e) {
    static const char *const COLUMNS[][2] = {
        {"column_name", "VARCHAR"}, {"column_type", "VARCHAR"}, {"approx_distinct", "BIGINT"},
        {"table_rows", "BIGINT"},   {"table_bytes", "BIGINT"},  {"analyzed_ms", "BIGINT"}};
    if (there == NULL)
        return ei_fail(e, EI_NOT_FOUND, "there is no table \"%s\" in the catalog", s->name);
    struct ei_plan_schema columns = {0};
    const char *sql = ei_arena_printf(in->arena, "FROM %s", ei_quoted_name(in->arena, there->key));
    int rc = ei_prepare_schema(in, b, sql, &columns, e);
    struct json_object *stats =
                           json_tokener_parse(there->statistics != NULL ? there->statistics : ""),
                       *distinct = NULL;
    (void)json_object_object_get_ex(stats, "distinct", &distinct);
    for (size_t i = 0; rc == 0 && i < EI_ARRAY_LEN(COLUMNS); i++)
        ei_plan_schema_add(&out->rows.schema, COLUMNS[i][0], COLUMNS[i][1]);
    for (size_t i = 0; rc == 0 && i < columns.count; i++) {
        ei_local_cell(&out->rows, columns.columns[i].name);
        ei_local_cell(&out->rows, columns.columns[i].type);
        ei_local_cell(&out->rows, number_of(distinct, columns.columns[i].name));
        ei_local_cell(&out->rows, number_of(stats, "rows"));
        ei_local_cell(&out->rows, number_of(stats, "bytes"));
        ei_local_cell(&out->rows, number_of(stats, "analyzed_ms"));
    }
    out->has_rows = true;
    json_object_put(stats);
    ei_plan_schema_release(&columns);
    return rc;
}

/* No row: there is no such table. */
static int show_comment(const struct ei_prepare_input *in, const struct ei_statement *s,
                        const struct ei_table_definition *there, struct ei_prepared *out,
                        struct ei_error *e) {
    out->has_rows = true;
    ei_plan_schema_add(&out->rows.schema, "comment", "VARCHAR");
    ei_plan_schema_add(&out->rows.schema, "kind", "VARCHAR");
    if (there == NULL)
        return 0;
    const char *comment = ei_definition_stored_comment(there);
    ei_local_cell(&out->rows, comment != NULL ? comment : "");
    ei_local_cell(&out->rows, is_view(there) ? "view" : "table");
    return ei_may_use(in, there, EI_MAY_SELECT, e);
}

int ei_define(const struct ei_prepare_input *in, struct ei_binder *b, const struct ei_statement *s,
              struct ei_prepared *out, struct ei_error *e) {
    const struct ei_table_definition *there = NULL;
    if (s->name != NULL && ei_table_find(in, s->name, &there, e) != 0)
        return -1;
    switch (s->kind) {
    case EI_STATEMENT_CREATE_EXTERNAL:
        return create_external(in, b, s, there, out, e);
    case EI_STATEMENT_CREATE_VIEW:
        return create_view(in, b, s, there, out, e);
    case EI_STATEMENT_CREATE_TABLE:
        return create_table(in, b, s, there, out, e);
    case EI_STATEMENT_INSERT:
        return ei_insert_statement(in, b, s, there, out, e);
    case EI_STATEMENT_COPY:
        return (ei_statement_is_remote_copy(s) ? ei_remote_copy : copy)(in, b, s, out, e);
    case EI_STATEMENT_DROP_TABLE:
    case EI_STATEMENT_DROP_VIEW:
        return drop(in, s, there, out, e);
    case EI_STATEMENT_CACHE:
    case EI_STATEMENT_UNCACHE:
        return cache(in, s, there, out, e);
    case EI_STATEMENT_ANALYZE:
        return analyze(in, b, s, there, out, e);
    case EI_STATEMENT_SHOW_COMMENT:
        return show_comment(in, s, there, out, e);
    case EI_STATEMENT_SHOW_STATS:
        return show_stats(in, b, s, there, out, e);
    default:
        return ei_fail(e, EI_INTERNAL, "a statement of kind %d is not one of these", (int)s->kind);
    }
}
