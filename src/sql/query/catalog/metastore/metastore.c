/* The catalog over a metastore. An Iceberg commit swaps a parameter of the table's record: under
 * Hive's lock, or against Glue's version of the record. */
#include "sql/query/catalog/metastore/metastore.h"

#include "foundation/base/mem.h"
#include "sql/catalog/hive_table.h"
#include "sql/catalog/plain_table.h"
#include "sql/query/rights.h"

#include <strings.h>

#define BATCH_PARTITIONS 100 /* Glue's limit */
#define SERDE_PATH "StorageDescriptor.SerdeInfo.Parameters.path"

/* ---- requests ---- */

const char *ei_metastore_user(const struct ei_external *x) {
    struct ei_far *f = ei_agent_take(x->in.host->agent, ei_rights_in_store(&x->in));
    const char *name = ei_arena_strdup(x->arena, f->name);
    (void)ei_agent_give(f, 0);
    return name;
}

static bool is_hive(const struct ei_external *x) {
    return x->kind == &ei_catalog_hive;
}

static bool is_iceberg(const struct ei_table_definition *d) {
    return d->format != NULL && strcmp(d->format, "iceberg") == 0;
}

/* `reply` may be NULL. */
static int call(struct ei_external *x, const char *operation, json_object *request,
                json_object **reply, struct ei_error *e) {
    json_object *ignored;
    return (is_hive(x) ? ei_hive_call : ei_glue_call)(x, operation, request,
                                                      reply != NULL ? reply : &ignored, e);
}

/* Metastores keep names in lower case. Both may be NULL. */
static json_object *about(struct ei_external *x, const char *database, const char *member,
                          const char *name) {
    json_object *request = ei_external_object(x);
    if (database != NULL)
        ei_doc_set_text(request, "DatabaseName", ei_arena_lower(x->arena, database));
    if (name != NULL)
        ei_doc_set_text(request, member, ei_arena_lower(x->arena, name));
    return request;
}

/* Of a table, or without `database` of a database. */
static int fetch(struct ei_external *x, const char *database, const char *name,
                 json_object **record, struct ei_error *e) {
    if (call(x, database != NULL ? "GetTable" : "GetDatabase", about(x, database, "Name", name),
             record, e) != 0)
        return -1;
    *record = ei_doc_get(*record, database != NULL ? "Table" : "Database");
    return json_object_is_type(*record, json_type_object)
               ? 0
               : ei_fail(e, EI_IO, "the answer has no record of %s", name);
}

/* 1 and *page, which begins as NULL; 0 after the last one; or -1. */
static int next_page(struct ei_external *x, const char *operation, json_object *request,
                     json_object **page, struct ei_error *e) {
    const char *token = ei_doc_optional(x->arena, *page, "NextToken");
    if (*page != NULL && (token == NULL || ei_doc_is(request, "NextToken", token)))
        return 0;
    ei_doc_set_optional(request, "NextToken", token);
    if (*page != NULL)
        ei_doc_set(*page, "Partitions", NULL); /* there may be very many */
    return call(x, operation, request, page, e) == 0 ? 1 : -1;
}

/* ---- reading ---- */

static struct ei_table_definition *table_of(const struct ei_external *x, const char *database,
                                            json_object *record) {
    struct ei_table_definition *d =
        ei_external_define(x, ei_arena_lower(x->arena, database), ei_doc_text(record, "Name"));
    d->owner = d->owner != NULL ? d->owner : ei_doc_optional(x->arena, record, "Owner");
    ei_hive_table_read(x->arena, record, d);
    return d;
}

static bool is_visible(const struct ei_external *x, const struct ei_table_definition *d) {
    return is_iceberg(d) || !ei_external_is(x, EI_ONLY_ICEBERG, "true");
}

static int get_table(struct ei_external *x, struct ei_table_name name,
                     struct ei_table_definition **out, struct ei_error *e) {
    json_object *record;
    if (fetch(x, name.database, name.name, &record, e) != 0)
        return e->code == EI_NOT_FOUND ? 0 : -1;
    struct ei_table_definition *d = table_of(x, name.database, record);
    *out = is_visible(x, d) ? d : NULL;
    return *out != NULL ? ei_external_grant(x, d->location, (struct ei_options){0}, e) : 0;
}

static struct ei_table_definition *database_of(const struct ei_external *x, json_object *record) {
    bool bare = json_object_is_type(record, json_type_string); /* Hive lists only names */
    struct ei_table_definition *d =
        ei_external_define(x, ei_doc_text(record, bare ? "" : "Name"), NULL);
    d->comment = ei_doc_optional(x->arena, record, "Description");
    d->location = ei_doc_optional(x->arena, record, "LocationUri");
    d->properties = ei_doc_options(x->arena, record, "Parameters");
    return d;
}

static int get_database(struct ei_external *x, const char *name, struct ei_table_definition **out,
                        struct ei_error *e) {
    json_object *record;
    if (fetch(x, NULL, name, &record, e) != 0)
        return e->code == EI_NOT_FOUND ? 0 : -1;
    *out = database_of(x, record);
    return 0;
}

static int list(struct ei_external *x, const struct ei_catalog_listing *l,
                struct ei_catalog_page *out, struct ei_error *e) {
    json_object *request = about(x, l->database, NULL, NULL), *page = NULL;
    int rc;
    while ((rc = next_page(x, l->database != NULL ? "GetTables" : "GetDatabases", request, &page,
                           e)) > 0) {
        EI_DOC_EACH(record, page, l->database != NULL ? "TableList" : "DatabaseList") {
            const struct ei_table_definition *d =
                l->database != NULL ? table_of(x, l->database, record) : database_of(x, record);
            if (l->database == NULL || is_visible(x, d) ||
                ei_external_is(x, "list-all-tables", "true"))
                EI_LIST_ADD(x->arena, out, d);
        }
    }
    return rc;
}

/* ---- databases ---- */

static const char *in_warehouse(const struct ei_external *x, const char *database) {
    const char *warehouse = ei_external_setting(x, "warehouse", NULL);
    return warehouse != NULL ? ei_arena_printf(x->arena, "%s/%s.db", warehouse,
                                               ei_arena_lower(x->arena, database))
                             : NULL;
}

/* Glue would drop the tables too, also those that this catalog does not show. */
static int drop_database(struct ei_external *x, const char *name, struct ei_error *e) {
    json_object *page;
    if (call(x, "GetTables", about(x, name, NULL, NULL), &page, e) != 0)
        return -1;
    return ei_doc_count(page, "TableList") > 0
               ? ei_fail(e, EI_INVALID, "database %s is not empty: drop its tables first", name)
               : call(x, "DeleteDatabase", about(x, NULL, "Name", name), NULL, e);
}

static int change_database(struct ei_external *x, const struct ei_catalog_change *change,
                           struct ei_error *e) {
    const struct ei_table_definition *d = change->definition;
    const char *name = change->name.database;
    bool creates = change->revision == 0;
    json_object *record = about(x, NULL, "Name", name),
                *request = about(x, NULL, "Name", creates ? NULL : name);
    if (d == NULL)
        return drop_database(x, name, e);
    if (!creates && fetch(x, NULL, name, &record, e) != 0)
        return -1;
    ei_doc_set_text(record, "Description", d->comment != NULL ? d->comment : "");
    ei_doc_set_optional(record, "LocationUri",
                        ei_catalog_uri(x->arena, d->location != NULL || !creates
                                                     ? d->location
                                                     : in_warehouse(x, name)));
    ei_doc_set(record, "Parameters", NULL);
    ei_doc_add_options(ei_doc_object(record, "Parameters"), d->properties);
    ei_doc_set(request, "DatabaseInput", json_object_get(record));
    int rc = call(x, creates ? "CreateDatabase" : "UpdateDatabase", request, NULL, e);
    if (rc == 0 && !creates && is_hive(x) && (rc = fetch(x, NULL, name, &record, e)) == 0 &&
        strcmp(ei_doc_text(record, "Description"),
               ei_doc_text(request, "DatabaseInput.Description")) != 0)
        return ei_fail(e, EI_UNSUPPORTED,
                       "the metastore has kept the old comment of %s, as Hive 2 always does", name);
    return rc;
}

/* ---- tables ---- */

static int stage(struct ei_external *x, struct ei_table_definition *d, struct ei_error *e) {
    struct ei_table_definition *database = NULL;
    if (get_database(x, d->name.database, &database, e) != 0)
        return -1;
    if (database == NULL)
        return ei_fail(e, EI_NOT_FOUND, "there is no database \"%s\"", d->name.database);
    const char *parent = database->location != NULL ? ei_catalog_path(x->arena, database->location)
                                                    : in_warehouse(x, d->name.database);
    if (d->location == NULL && parent == NULL)
        return ei_fail(
            e, EI_INVALID,
            "the table needs a LOCATION, since its database has none and no warehouse is set");
    d->kind = d->location == NULL ? EI_DEFINITION_MANAGED : EI_DEFINITION_EXTERNAL;
    if (d->location == NULL)
        d->location =
            ei_arena_printf(x->arena, "%s/%s", parent, ei_arena_lower(x->arena, d->name.name));
    d->source = is_iceberg(d) ? "" : d->location;
    d->metastore.partitions = !ei_format_is_open(d->format) && d->partition_by.count > 0;
    return ei_external_grant(x, d->location, (struct ei_options){0}, e);
}

static int create_record(struct ei_external *x, const char *database, json_object *record,
                         struct ei_error *e) {
    json_object *request = about(x, database, NULL, NULL);
    ei_doc_carry(record, request, "DatabaseName");
    ei_doc_default(record, "Owner", json_object_new_string(ei_metastore_user(x)));
    ei_doc_set(request, "TableInput", json_object_get(record));
    int rc = call(x, "CreateTable", request, NULL, e);
    struct ei_error why = {0};
    json_object *there;
    /* Hive has answered, so the request cannot take effect later. */
    bool refused = rc > 0 && is_hive(x) && x->socket >= 0 &&
                   fetch(x, database, ei_doc_text(record, "Name"), &there, &why) != 0 &&
                   why.code == EI_NOT_FOUND;
    return refused ? -1 : rc;
}

/* Hive 4 and 2.3.10 compare the metadata file themselves, which also covers a lock that has timed
 * out. */
static int store_record(struct ei_external *x, struct ei_table_name name, json_object *record,
                        const char *expected, struct ei_error *e) {
    json_object *request = about(x, name.database, "Name", name.name),
                *context = ei_doc_object(request, "Hive.Context");
    ei_doc_put(context, "DO_NOT_UPDATE_STATS", "true");
    ei_doc_put(context, "expected_parameter_key", expected != NULL ? "metadata_location" : NULL);
    ei_doc_put(context, "expected_parameter_value", expected);
    ei_doc_set(request, "TableInput", json_object_get(record));
    return call(x, "UpdateTable", request, NULL, e);
}

static int delete_record(struct ei_external *x, struct ei_table_name name, bool with_data,
                         struct ei_error *e) {
    json_object *request = about(x, name.database, "Name", name.name);
    ei_doc_set_flag(request, "Hive.DeleteData", with_data);
    return call(x, "DeleteTable", request, NULL, e);
}

/* Other engines show the record's columns, so they follow the new metadata. */
static const struct ei_table_definition *with_columns(struct ei_external *x,
                                                      const struct ei_table_definition *d) {
    struct ei_table_definition bare = *d;
    bare.columns = (struct ei_table_columns){0};
    const struct ei_table_definition *loaded =
        is_iceberg(d) ? ei_definition_load(&x->in, &bare, &(struct ei_error){0}) : NULL;
    return loaded != NULL ? loaded : d;
}

static int swap_locked(struct ei_external *x, const struct ei_catalog_change *change,
                       const struct ei_table_definition *d, struct ei_error *e) {
    json_object *record;
    if (fetch(x, change->name.database, change->name.name, &record, e) != 0)
        return -1;
    const char *now = ei_doc_optional(x->arena, record, "Parameters.metadata_location");
    if (now == NULL || strcmp(ei_catalog_path(x->arena, now), change->expected_source) != 0)
        return ei_fail(e, EI_STALE, "%s was changed meanwhile", d->key);
    json_object *columns =
        ei_external_hold(x, ei_doc_copy(ei_doc_get(record, "StorageDescriptor.Columns")));
    ei_hive_table_update(x->arena, d, record);
    int rc = store_record(x, change->name, record, now, e);
    if (rc >= 0 || e->code != EI_INVALID ||
        json_object_equal(columns, ei_doc_get(record, "StorageDescriptor.Columns")))
        return rc;
    /* Hive compares columns by their positions, and so refuses to drop or move one. */
    ei_doc_set(record, "StorageDescriptor.Columns", json_object_get(columns));
    return store_record(x, change->name, record, now, e);
}

static int swap(struct ei_external *x, const struct ei_catalog_change *change, struct ei_error *e) {
    static const char LOCKS[] = "engine.hive.lock-enabled";
    const struct ei_table_definition *d = with_columns(x, change->definition);
    const char *locks = ei_property(change->definition->properties, LOCKS);
    int64_t lock = -1;
    int rc = 0;
    if (is_hive(x) &&
        strcasecmp(locks != NULL ? locks : ei_external_setting(x, LOCKS, ""), "false") != 0)
        rc = ei_hive_lock(x, change->name, &lock, e);
    if (rc == 0)
        rc = swap_locked(x, change, d, e);
    ei_hive_unlock(x, lock);
    return rc;
}

/* Hive deletes the files of a managed table itself. Those of Iceberg go only with PURGE. */
static int drop_table(struct ei_external *x, const struct ei_table_definition *d,
                      struct ei_error *e) {
    bool owns = d->kind == EI_DEFINITION_MANAGED && !is_iceberg(d) && d->location != NULL;
    struct ei_storage storage;
    if (owns && ei_user_storage(&x->in, d->location, EI_MAY_WRITE, &storage, e) != 0)
        return -1;
    int rc = delete_record(x, d->name, owns, e);
    if (rc == 0 && owns && !is_hive(x))
        ei_storage_remove(&storage, d->location);
    return rc;
}

static int rename_table(struct ei_external *x, const struct ei_table_definition *d,
                        json_object *record, struct ei_table_name to, struct ei_error *e) {
    const char *before =
        ei_arena_strdup(x->arena, ei_doc_text(record, "StorageDescriptor.Location"));
    if (!is_hive(x) &&
        (d->metastore.partitions || (d->kind == EI_DEFINITION_MANAGED && !is_iceberg(d))))
        return ei_external_unsupported(x, "renaming a managed or partitioned table", e);
    ei_doc_set_text(record, "Name", ei_arena_lower(x->arena, to.name));
    ei_doc_set_text(record, "DatabaseName", ei_arena_lower(x->arena, to.database));
    if (!is_hive(x)) /* Glue has no rename */
        return create_record(x, to.database, record, e) == 0 &&
                       delete_record(x, d->name, false, e) == 0
                   ? 0
                   : -1;
    int rc = store_record(x, d->name, record, NULL, e);
    if (rc < 0 || fetch(x, to.database, to.name, &record, rc == 0 ? e : &(struct ei_error){0}) != 0)
        return rc != 0 ? rc : -1;
    /* Hive moves the directory of a managed table, but does not know Spark's copy of its path. */
    if (ei_doc_get(record, SERDE_PATH) == NULL ||
        ei_doc_is(record, "StorageDescriptor.Location", before))
        return 0;
    ei_doc_set_text(record, SERDE_PATH, ei_doc_text(record, "StorageDescriptor.Location"));
    return store_record(x, to, record, NULL, e) == 0 ? 0 : -1;
}

static int create_table(struct ei_external *x, const struct ei_catalog_change *change,
                        struct ei_error *e) {
    const struct ei_table_definition *d = with_columns(x, change->definition);
    if (d->kind != EI_DEFINITION_VIEW && (d->location == NULL || d->format == NULL))
        return ei_external_unsupported(x, "a table without USING or LOCATION", e);
    if (!is_visible(x, d))
        return ei_fail(e, EI_UNSUPPORTED, "it holds only Iceberg tables");
    if (change->revision != 0 && delete_record(x, change->name, false, e) != 0)
        return -1;
    return create_record(x, change->name.database,
                         ei_external_hold(x, ei_hive_table_create(x->arena, d)), e);
}

static int change_table(struct ei_external *x, const struct ei_catalog_change *change,
                        struct ei_error *e) {
    const struct ei_table_definition *d = change->definition;
    const struct ei_table_name name =
        change->old_name.name != NULL ? change->old_name : change->name;
    json_object *record;
    if (change->only_rows)
        return swap(x, change, e);
    if (d != NULL && d->kind == EI_DEFINITION_VIEW && d->spark.text == NULL)
        return ei_external_unsupported(x, "a view that is not written in Spark SQL", e);
    if (d != NULL && (change->revision == 0 || (!change->alters && d->kind != EI_DEFINITION_VIEW)))
        return create_table(x, change, e);
    if (fetch(x, name.database, name.name, &record, e) != 0)
        return -1;
    const struct ei_table_definition *there = table_of(x, name.database, record);
    if (d == NULL)
        return drop_table(x, there, e);
    if (change->old_name.name != NULL)
        return rename_table(x, there, record, change->name, e);
    if (ei_definition_has_snapshots(there) || there->metastore.unreadable != NULL)
        return ei_external_unsupported(x, "this change of this table", e);
    ei_hive_table_update(x->arena, d, record);
    return store_record(x, name, record, NULL, e);
}

/* ---- partitions ---- */

static int partitions(struct ei_external *x, const struct ei_table_definition *d,
                      struct ei_partitions *out, struct ei_error *e) {
    json_object *request = about(x, d->name.database, "TableName", d->name.name), *page = NULL;
    int rc;
    ei_doc_set_flag(request, "ExcludeColumnSchema", true);
    while ((rc = next_page(x, "GetPartitions", request, &page, e)) > 0) {
        EI_DOC_EACH(record, page, "Partitions") {
            const struct ei_partition p = {
                ei_doc_strings(x->arena, record, "Values"),
                ei_catalog_path(x->arena, ei_doc_text(record, "StorageDescriptor.Location"))};
            if (p.values.count != d->partition_by.count || p.location == NULL ||
                (d->spark.hive && strcmp(ei_hive_format_of(record), d->format) != 0))
                return ei_fail(
                    e, EI_UNSUPPORTED,
                    "the partition %s of %s is incomplete, or has another format than its table",
                    ei_partition_name(x->arena, d, p.values), d->key);
            if (ei_path_rest(p.location, d->location) == NULL &&
                ei_external_grant(x, p.location, (struct ei_options){0}, e) != 0)
                return -1;
            EI_LIST_ADD(x->arena, out, p);
        }
    }
    return rc;
}

static void put_values(json_object *doc, const char *member, struct ei_strings values) {
    for (size_t i = 0; i < values.count; i++)
        ei_doc_append(doc, member, json_object_new_string(values.items[i]));
}

static int change_partitions(struct ei_external *x, const struct ei_table_definition *d,
                             struct ei_partitions added, struct ei_partitions dropped,
                             struct ei_error *e) {
    json_object *table = NULL, *request = about(x, d->name.database, "TableName", d->name.name);
    int rc = added.count > 0 ? fetch(x, d->name.database, d->name.name, &table, e) : 0;
    for (size_t i = 0; rc == 0 && i < added.count; i++) {
        json_object *record = json_object_new_object();
        put_values(record, "Values", added.items[i].values);
        (void)ei_doc_object(record, "Parameters");
        ei_doc_carry(record, table, "StorageDescriptor");
        ei_doc_set_text(record, "StorageDescriptor.Location",
                        ei_catalog_uri(x->arena, added.items[i].location));
        ei_doc_append(request, "PartitionInputList", record);
        if ((i + 1) % BATCH_PARTITIONS != 0 && i + 1 < added.count)
            continue;
        ei_doc_set_flag(request, "Hive.IfNotExists", true);
        rc = call(x, "BatchCreatePartition", request, NULL, e);
        ei_doc_set(request, "PartitionInputList", NULL);
    }
    for (size_t i = 0; rc == 0 && i < dropped.count; i++) {
        ei_doc_set(request, "PartitionValues", NULL);
        put_values(request, "PartitionValues", dropped.items[i].values);
        rc = call(x, "DeletePartition", request, NULL, e);
        rc = rc < 0 && e->code == EI_NOT_FOUND ? 0 : rc;
    }
    return rc;
}

#define METASTORE                                                                                  \
    .default_database = "default", .default_format = "parquet", .get_table = get_table,            \
    .get_database = get_database, .list = list, .stage = stage, .change_table = change_table,      \
    .change_database = change_database, .partitions = partitions,                                  \
    .change_partitions = change_partitions

const struct ei_external_kind ei_catalog_hive = {.type = "hive", METASTORE};
const struct ei_external_kind ei_catalog_glue = {.type = "glue", METASTORE};
