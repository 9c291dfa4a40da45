/* Plans the statements that create and change tables of plain files. */
#include "sql/query/catalog/plain/plain.h"

#include "foundation/base/mem.h"
#include "sql/catalog/hive_table.h"
#include "sql/query/prepare/columns.h"
#include "sql/runtime/files/options.h"
#include "sql/statement/partitions.h"
#include "sql/catalog/settings.h"

#include <strings.h>

bool ei_table_is_plain(const struct ei_table_definition *d) {
    return d != NULL && d->name.catalog != NULL && d->kind <= EI_DEFINITION_MANAGED &&
           !ei_definition_has_snapshots(d);
}

static bool is_detached(const struct ei_prepare_input *in) {
    return in->submitted && in->holders == NULL;
}

int ei_plain_open(struct ei_plain_table *t, enum ei_action action, bool writes,
                  struct ei_error *e) {
    const struct ei_table_definition *d = t->d;
    const char *lacking = d->metastore.unreadable != NULL || !writes ? d->metastore.unreadable
                                                                     : d->metastore.unwritable;
    if (lacking == NULL && d->columns.count <= d->partition_by.count)
        lacking = "no columns for its files";
    if (ei_may_use(t->in, d, action, e) != 0)
        return -1;
    if (lacking != NULL)
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                          "the table %s cannot be %s: it has %s, which is not supported", d->key,
                          writes ? "written" : "read", lacking);
    return ei_table_catalog_route(ei_masters_catalog(t->in), d->key, &(struct ei_table_name){0},
                                  &t->catalog, e);
}

/* The session's settings that are the defaults of options. */
int ei_plain_settings(const struct ei_plain_table *t, struct ei_options *out, struct ei_error *e) {
    static const struct ei_option NAMES[] = {
        {"files.ignoreMissingFiles", "ignoreMissingFiles"},
        {"files.ignoreCorruptFiles", "ignoreCorruptFiles"},
        {"files.maxRecordsPerFile", "maxRecordsPerFile"},
        {"%.compression.codec", "compression"},
        {"%.datetimeRebaseModeInRead", "datetimeRebaseMode"},
        {"%.int96RebaseModeInRead", "int96RebaseMode"}}; /* % is the format */
    struct ei_arena *a = t->in->arena;
    struct ei_options spark;
    if (ei_catalog_spark_settings(t->in, &spark, e) != 0)
        return -1;
    for (size_t i = 0; i < EI_ARRAY_LEN(NAMES); i++) {
        bool of_format = NAMES[i].key[0] == '%';
        const char *value =
            ei_property(spark, ei_arena_printf(a, "spark.sql.%s%s", of_format ? t->d->format : "",
                                               NAMES[i].key + of_format));
        if (value != NULL)
            EI_LIST_ADD(a, out, ((struct ei_option){NAMES[i].value, value}));
    }
    for (size_t i = 0; i < t->in->settings.count; i++) {
        const struct ei_setting *s = &t->in->settings.items[i];
        if (strcasecmp(s->name, "TimeZone") == 0 && s->value != NULL)
            EI_LIST_ADD(a, out, ((struct ei_option){"timeZone", s->value}));
    }
    return 0;
}

/* ---- writes ---- */

/* An expression for each column, over c0, c1, ... of the query; or NULL. */
static const char **values_of(const struct ei_plain_table *t,
                              const struct ei_statement_insert *insert,
                              const struct ei_plan_schema *query, struct ei_error *e) {
    const struct ei_table_columns columns = t->d->columns;
    const char **values = ei_arena_calloc(t->in->arena, columns.count, sizeof *values);
    size_t wanted = insert->by_name             ? query->count
                    : insert->columns.count > 0 ? insert->columns.count
                                                : columns.count;
    if (query->count != wanted || insert->only_defaults) {
        (void)ei_fail(e, EI_INVALID,
                      "INSERT INTO %s: the query has %zu columns, but %zu are needed", t->d->key,
                      insert->only_defaults ? 0 : query->count, wanted);
        return NULL;
    }
    for (size_t i = 0; i < wanted; i++) {
        const char *name = insert->by_name             ? query->columns[i].name
                           : insert->columns.count > 0 ? insert->columns.items[i]
                                                       : columns.items[i].name;
        const struct ei_table_column *c = ei_definition_column(t->d, name);
        if (c == NULL || values[c - columns.items] != NULL) {
            (void)ei_fail(e, EI_INVALID, "INSERT INTO %s: the column %s is unknown, or named twice",
                          t->d->key, name);
            return NULL;
        }
        values[c - columns.items] = ei_arena_printf(t->in->arena, "c%zu", i);
    }
    for (size_t i = 0; i < columns.count; i++)
        values[i] = values[i] != NULL ? values[i] : "NULL";
    return values;
}

static int plan_copy(const struct ei_plain_table *t, struct ei_binder *b,
                     const struct ei_statement *s, struct ei_prepared *out, struct ei_error *e) {
    struct ei_arena *a = t->in->arena;
    struct ei_plan_schema query = {0};
    struct ei_options settings = {0};
    struct ei_storage storage;
    const char *names = "";
    if (is_detached(t->in) || t->in->writer.id != NULL)
        return ei_fail(e, EI_UNSUPPORTED,
                       "a stream or a submitted job cannot write to %s, which is a table of plain "
                       "files: use Delta or Iceberg",
                       t->d->key);
    const char **values = ei_prepare_schema(t->in, b, s->query, &query, e) == 0
                              ? values_of(t, &s->insert, &query, e)
                              : NULL;
    for (size_t i = 0; i < query.count; i++)
        names = ei_arena_printf(a, "%s%sc%zu", names, i > 0 ? ", " : "", i);
    ei_plan_schema_release(&query);
    if (values == NULL || ei_plain_settings(t, &settings, e) != 0 ||
        ei_user_storage(t->in, t->d->location, EI_MAY_WRITE, &storage, e) != 0 ||
        (!s->explain && ei_make_directory(&storage, t->d->location, e) != 0))
        return -1;
    const struct ei_statement copy = {
        .kind = EI_STATEMENT_COPY,
        .explain = s->explain,
        .query = ei_arena_printf(a, "SELECT %s FROM (%s\n) AS eider_rows(%s)",
                                 ei_plain_write_sql(a, t->d, values), s->query, names),
        .copy = {.target = t->d->location,
                 .mode = EI_COPY_APPEND,
                 .partition_by = t->d->partition_by,
                 .spark_options = ei_plain_write_options(a, t->d, settings)}};
    /* Like a rewrite, it is committed by this gateway, and never repeated by another. */
    struct ei_prepare_input own = *t->in;
    own.submitted = false;
    if (own.rewrite->table == NULL)
        own.rewrite->table = ei_strdup(t->d->key);
    return ei_define(&own, b, &copy, out, e);
}

static int insert(struct ei_plain_table *t, struct ei_binder *b, const struct ei_statement *s,
                  struct ei_prepared *out, struct ei_error *e) {
    bool overwrites = s->insert.mode != EI_INSERT_APPEND;
    if (s->insert.mode == EI_INSERT_UPSERT || s->commit.where != NULL)
        return ei_fail(e, EI_UNSUPPORTED,
                       "single rows of %s cannot be replaced, since it is a table of plain files",
                       t->d->key);
    if (ei_plain_open(t, overwrites ? EI_MAY_CHANGE : EI_MAY_INSERT, true, e) != 0 ||
        ei_change_rows(t->in, t->d, out, e) != 0)
        return -1;
    out->change.purge = overwrites;
    out->change.partition = ei_options_copy(&out->memory, s->commit.options);
    out->change.clears_partitions = s->insert.mode == EI_INSERT_OVERWRITE && !t->d->spark.hive;
    return plan_copy(t, b, s, out, e);
}

int ei_plain_statement(const struct ei_prepare_input *in, struct ei_binder *b,
                       const struct ei_statement *s, struct ei_prepared *out, struct ei_error *e) {
    static const char *const PROCEDURES[] = {EI_SHOW_PARTITIONS, EI_ADD_PARTITION,
                                             EI_DROP_PARTITION, EI_REPAIR_TABLE};
    struct ei_plain_table t = {in};
    size_t procedure = s->kind == EI_STATEMENT_CALL ? 0 : EI_ARRAY_LEN(PROCEDURES);
    while (procedure < EI_ARRAY_LEN(PROCEDURES) &&
           strcmp(PROCEDURES[procedure], s->call.procedure) != 0)
        procedure++;
    bool of_partitions = procedure < EI_ARRAY_LEN(PROCEDURES);
    if (s->name == NULL ||
        (!of_partitions && s->kind != EI_STATEMENT_INSERT && s->kind != EI_STATEMENT_TRUNCATE))
        return 1;
    if (ei_table_catalog_find(ei_masters_catalog(in), s->name, &t.d, e) != 0)
        return -1;
    if (of_partitions && (!ei_table_is_plain(t.d) || t.d->partition_by.count == 0))
        return ei_fail(e, t.d == NULL ? EI_NOT_FOUND : EI_UNSUPPORTED,
                       "%s needs a partitioned table of plain files in a metastore, and %s is none",
                       s->call.procedure, s->name);
    if (!ei_table_is_plain(t.d))
        return 1;
    if (s->kind == EI_STATEMENT_INSERT)
        return insert(&t, b, s, out, e);
    if (is_detached(in))
        return ei_fail(e, EI_INVALID, "this statement cannot be submitted as a job");
    out->has_rows = true;
    return ei_plain_open(&t, procedure == 0 ? EI_MAY_SELECT : EI_MAY_CHANGE, false, e) == 0
               ? ei_plain_change(&t, s, &out->rows, e)
               : -1;
}

/* ---- new tables ---- */

/* The partition columns come last, as in Hive. */
static int arrange_columns(struct ei_arena *a, struct ei_table_definition *d, struct ei_error *e) {
    struct ei_table_columns all = {0};
    for (const struct ei_table_column *c = d->columns.items;
         c < d->columns.items + d->columns.count; c++) {
        if (c->not_null || c->default_sql != NULL || c->spark_default != NULL)
            return ei_fail(e, EI_UNSUPPORTED,
                           "the column %s cannot have NOT NULL or a DEFAULT in a table of plain "
                           "files: use Delta or Iceberg",
                           c->name);
        if (ei_catalog_column_type(a, c)->kind == EI_SPARK_UNKNOWN ||
            ei_definition_column(d, c->name) != c)
            return ei_fail(e, EI_INVALID,
                           "the column %s is named twice, or has a type that Spark lacks", c->name);
        if (ei_catalog_key_index(d, c) < 0)
            EI_LIST_ADD(a, &all, *c);
    }
    for (size_t i = 0; i < d->partition_by.count; i++) {
        const struct ei_table_column *c = ei_definition_column(d, d->partition_by.items[i]);
        if (c == NULL)
            return ei_fail(e, EI_INVALID, "the table has no column %s to be partitioned by",
                           d->partition_by.items[i]);
        d->partition_by.items[i] = d->spark.hive ? ei_arena_lower(a, c->name) : c->name;
        EI_LIST_ADD(a, &all, *c);
    }
    d->columns = all;
    for (size_t i = 0; i < all.count; i++)
        all.items[i].type = ei_type_duck(a, ei_catalog_column_type(a, &all.items[i]));
    return 0;
}

static int take_clauses(const struct ei_prepare_input *in, const struct ei_statement *s,
                        struct ei_table_definition *d, struct ei_error *e) {
    if (d->location != NULL)
        d->location = ei_catalog_path(
            in->arena, ei_arena_adopt(in->arena, ei_path_absolute(d->location, in->directory)));
    for (size_t i = 0; i < s->commit.changes.count; i++) {
        const struct ei_metadata_change *change = &s->commit.changes.items[i];
        if (change->kind != EI_CHANGE_ADD_PARTITION ||
            change->terms.items[0].transform != EI_TRANSFORM_IDENTITY)
            return ei_fail(
                e, EI_UNSUPPORTED,
                "a table of plain files can only be partitioned by columns: use Iceberg");
        EI_LIST_ADD(in->arena, &d->partition_by, change->terms.items[0].path.items[0]);
    }
    return s->query != NULL || d->columns.count > 0
               ? 0
               : ei_fail(e, EI_INVALID, "the table %s needs columns or a query", s->name);
}

static int check_place(const struct ei_plain_table *t, const struct ei_statement *s,
                       const struct ei_table_definition *there, struct ei_error *e) {
    struct ei_strings files = {0};
    if (there != NULL && (s->query == NULL || t->catalog->ops->partitions == NULL ||
                          there->location == NULL || strcmp(there->location, t->d->location) != 0))
        return ei_fail(e, EI_UNSUPPORTED,
                       "%s can only be replaced by the rows of a query, at the same location in a "
                       "metastore: drop it first",
                       there->key);
    if (s->query != NULL ? s->or_replace : t->d->kind != EI_DEFINITION_MANAGED)
        return 0;
    if (ei_plain_files(t, t->d->location, &files, e) != 0)
        return -1;
    return files.count == 0
               ? 0
               : ei_fail(e, EI_EXISTS,
                         "%s cannot be created, because its location %s has files already",
                         t->d->key, t->d->location);
}

int ei_plain_create(const struct ei_prepare_input *in, struct ei_binder *b,
                    const struct ei_statement *s, const struct ei_table_definition *there,
                    struct ei_prepared *out, struct ei_error *e) {
    struct ei_plain_table t = {in};
    struct ei_plan_schema columns = {0};
    struct ei_statement by_name = *s;
    if (ei_table_catalog_route(ei_masters_catalog(in), s->name, &(struct ei_table_name){0},
                               &t.catalog, e) != 0)
        return -1;
    const char *format =
        s->definition.format != NULL ? s->definition.format : t.catalog->default_format;
    if (t.catalog->sealed == NULL || ei_format_is_open(format) ||
        strcmp(t.catalog->default_format, "iceberg") == 0)
        return 1;
    struct ei_table_definition *d = ei_definition_copy(in->arena, &s->definition);
    t.d = d;
    d->spark.hive |= strcasecmp(format, EI_HIVE_TEXT) == 0;
    if (d->spark.hive ? !ei_hive_can_store(format) : ei_file_format_find(format) == EI_FILE_FORMATS)
        return ei_fail(e, EI_UNSUPPORTED,
                       "the format %s is not supported for a table in the catalog %s", format,
                       t.catalog->name);
    if (take_clauses(in, s, d, e) != 0)
        return -1;
    int rc = ei_prepare_schema(in, b, ei_statement_rows(in->arena, s), &columns, e);
    ei_definition_fit_schema(in->arena, d, &columns);
    ei_plan_schema_release(&columns);
    if (rc != 0 || arrange_columns(in->arena, d, e) != 0 ||
        ei_change_create(in, s->name, d, there, out, e) == NULL ||
        ei_plain_open(&t, EI_MAY_CHANGE, true, e) != 0 || check_place(&t, s, there, e) != 0)
        return -1;
    out->has_rows = s->explain && s->query == NULL;
    out->change.purge = s->or_replace;
    by_name.insert.by_name = true;
    return s->query != NULL ? plan_copy(&t, b, &by_name, out, e) : 0;
}
