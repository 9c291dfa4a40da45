/* From a snapshot to the data files that a scan reads, each with the deletes that apply to it. */
#include "storage/table/iceberg/table.h"

#include "foundation/base/mem.h"
#include "storage/connector/pairs.h"

#include <math.h>

struct column {
    const struct ei_field *field;
    bool nested;
};

struct planner {
    const struct ei_iceberg_table *table;
    const struct ei_table_scan *scan;
    struct ei_table_files *out;
    struct {
        struct column *items;
        size_t count;
    } columns;                  /* whose statistics are needed */
    struct ei_stats_list stats; /* of the entry at hand, one for each of them */
    struct ei_map stats_by_id;
    /* Delete files by their scope. The values are struct ei_table_deletes. */
    struct ei_map by_path, by_partition;
    struct ei_table_deletes global;
    const struct ei_iceberg_snapshot *commit; /* only its own entries count; or NULL */
    bool feed;
    struct ei_buf key;
    struct ei_arena memory;
};

/* ---- statistics ---- */

/* Writers disagree about the order of UUIDs, and old ones stored NaN as a bound. */
static struct ei_value bound(const struct ei_field *type, struct ei_avro_bytes bytes) {
    struct ei_value v = ei_iceberg_value_decode(type, bytes);
    return type->type == EI_FIELD_UUID || (v.kind == EI_VALUE_REAL && isnan(v.real)) ? EI_NULL_VALUE
                                                                                     : v;
}

const struct ei_column_stats *ei_iceberg_partition_ranges(struct ei_arena *a,
                                                          const struct ei_iceberg_spec *spec,
                                                          const struct ei_iceberg_manifest *m) {
    if (m->ranges.count != spec->types.count)
        return NULL;
    struct ei_column_stats *out = ei_arena_calloc(a, m->ranges.count + 1, sizeof *out);
    for (size_t i = 0; i < m->ranges.count; i++) {
        const struct ei_iceberg_range *r = &m->ranges.items[i];
        const struct ei_field *type = &spec->types.items[i];
        out[i] = (struct ei_column_stats){type->id, r->has_null == 0 ? 0 : EI_COUNT_UNKNOWN,
                                          r->has_nan == 0 ? 0 : EI_COUNT_UNKNOWN,
                                          bound(type, r->lower), bound(type, r->upper)};
    }
    return out;
}

static void choose_columns(struct planner *p, const struct ei_field *parent) {
    for (size_t i = 0; i < parent->children.count; i++) {
        const struct ei_field *f = &parent->children.items[i];
        if (f->type == EI_FIELD_STRUCT)
            choose_columns(p, f);
        else if (f->children.count == 0 && ei_table_scan_needs(p->scan, f->id))
            EI_LIST_ADD(&p->memory, &p->columns, ((struct column){f, parent != p->table->schema}));
    }
}

static struct ei_column_stats *next_needed(const struct planner *p, struct ei_iceberg_cursor *c) {
    struct ei_column_stats *s = NULL;
    while (s == NULL && ei_iceberg_next(c))
        s = ei_map_get_u64(&p->stats_by_id, (uint64_t)c->key);
    return s;
}

static void decode_stats(struct planner *p, const struct ei_iceberg_entry *f) {
    struct ei_iceberg_cursor nulls = {f->nulls, EI_SHAPE_COUNTS}, nans = {f->nans, EI_SHAPE_COUNTS},
                             lower = {f->lower, EI_SHAPE_BOUNDS},
                             upper = {f->upper, EI_SHAPE_BOUNDS};
    struct ei_column_stats *all = p->stats.items, *s;
    const struct column *columns = p->columns.items;
    if (p->columns.count == 0)
        return;
    for (size_t i = 0; i < p->columns.count; i++)
        all[i] = (struct ei_column_stats){columns[i].field->id, EI_COUNT_UNKNOWN, EI_COUNT_UNKNOWN};
    /* Inside a struct, a count may leave out the rows in which the struct is NULL. */
    while ((s = next_needed(p, &nulls)) != NULL)
        if (!columns[s - all].nested || ei_iceberg_count_of(f->values, s->field_id) == f->rows)
            s->nulls = EI_MAX(nulls.number, EI_COUNT_UNKNOWN);
    while ((s = next_needed(p, &nans)) != NULL)
        s->nans = EI_MAX(nans.number, EI_COUNT_UNKNOWN);
    while ((s = next_needed(p, &lower)) != NULL)
        s->lower = bound(columns[s - all].field, lower.bytes);
    while ((s = next_needed(p, &upper)) != NULL)
        s->upper = bound(columns[s - all].field, upper.bytes);
}

static struct ei_stats_list keep_stats(struct ei_arena *a, struct ei_stats_list stats) {
    struct ei_stats_list copy = {ei_arena_calloc(a, stats.count, sizeof *copy.items), stats.count};
    for (size_t i = 0; i < stats.count; i++) {
        copy.items[i] = stats.items[i];
        copy.items[i].lower = ei_value_copy(a, stats.items[i].lower);
        copy.items[i].upper = ei_value_copy(a, stats.items[i].upper);
    }
    return copy;
}

/* ---- entries ---- */

static int check_format(const struct planner *p, const struct ei_iceberg_entry *f,
                        struct ei_error *e) {
    if (f->key.at != f->key.end)
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                          "the file %s of table %s is encrypted, which is not supported", f->path,
                          p->table->ref.name);
    if (!ei_word_in(f->format, ei_iceberg_is_vector(f) ? "puffin" : "parquet orc avro"))
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                          "the file %s of table %s has the format %.20s; Parquet, ORC and Avro "
                          "can be read",
                          f->path, p->table->ref.name, f->format);
    return 0;
}

static bool is_excluded(const struct planner *p, const struct ei_iceberg_entry *f,
                        struct ei_stats_list stats) {
    const struct ei_row_summary rows = {f->rows, stats, &f->spec->fields, f->partition};
    return f->rows == 0 || ei_predicate_match(p->scan->filter, &rows) == EI_MATCH_NONE;
}

static struct ei_table_deletes *scope_of(struct planner *p, const struct ei_iceberg_entry *f) {
    if (f->content == EI_ICEBERG_EQUALITY && !ei_iceberg_is_partitioned(f->spec))
        return &p->global;
    const char *key = ei_iceberg_delete_target(f, &p->key);
    struct ei_map *index = key != NULL ? &p->by_path : &p->by_partition;
    if (key == NULL)
        key = ei_iceberg_partition_key(&f->spec->fields, f->partition, &p->key);
    struct ei_table_deletes *list = ei_map_get(index, key);
    if (list == NULL)
        (void)ei_map_put(index, key, list = ei_arena_calloc(&p->memory, 1, sizeof *list));
    return list;
}

static int index_delete(void *data, const struct ei_iceberg_entry *f, struct ei_error *e) {
    struct planner *p = data;
    struct ei_arena *a = &p->out->memory;
    struct {
        int32_t *items;
        size_t count;
    } ids = {0};
    if (f->status == EI_ICEBERG_DELETED || is_excluded(p, f, (struct ei_stats_list){0}))
        return 0;
    struct ei_iceberg_entry *origin = ei_arena_alloc(a, sizeof *origin);
    struct ei_table_delete *d = ei_arena_alloc(a, sizeof *d);
    bool vector = ei_iceberg_is_vector(f);
    *origin = ei_iceberg_entry_copy(a, f);
    for (struct ei_iceberg_cursor c = {f->equality_ids, EI_SHAPE_INTS}; ei_iceberg_next(&c);)
        EI_LIST_ADD(a, &ids, (int32_t)c.number);
    *d = (struct ei_table_delete){.kind = vector                              ? EI_DELETE_VECTOR
                                          : f->content == EI_ICEBERG_EQUALITY ? EI_DELETE_EQUALITY
                                                                              : EI_DELETE_POSITIONS,
                                  .path = ei_iceberg_resolve(a, p->table, origin->path, e),
                                  .bytes = f->bytes,
                                  .rows = f->rows,
                                  .offset = vector ? f->vector_offset : 0,
                                  .length = vector ? f->vector_bytes : 0,
                                  .equality_ids = ids.items,
                                  .equality_count = ids.count,
                                  .origin = origin};
    struct ei_table_deletes *scope = scope_of(p, f);
    EI_LIST_ADD(&p->memory, scope, d);
    return d->path != NULL ? check_format(p, f, e) : -1;
}

/* Do the bounds of a key column show that an equality delete has no row of the data file? */
static bool misses(const struct planner *p, const struct ei_table_delete *d,
                   const struct ei_iceberg_entry *data) {
    const struct ei_iceberg_entry *both[] = {d->origin, data};
    for (size_t i = 0; d->kind == EI_DELETE_EQUALITY && i < d->equality_count; i++) {
        int32_t id = d->equality_ids[i];
        const struct ei_field *type = ei_schema_find(p->table->schema, id);
        if (type == NULL || ei_field_value_kind(type) == EI_VALUE_REAL ||
            ei_iceberg_count_of(both[0]->nulls, id) != 0)
            continue;
        for (int k = 0; k < 2; k++) {
            struct ei_value upper = bound(type, ei_iceberg_bound_of(both[k]->upper, id));
            struct ei_value lower = bound(type, ei_iceberg_bound_of(both[!k]->lower, id));
            if (upper.kind != EI_VALUE_NULL && ei_value_compare(upper, lower) < 0)
                return true;
        }
    }
    return false;
}

/* A vector has absorbed all position delete files of its data file. */
static int attach_deletes(struct planner *p, const struct ei_iceberg_entry *f,
                          struct ei_table_deletes *out, struct ei_error *e) {
    const struct ei_table_deletes *scopes[] = {ei_map_get(&p->by_path, f->path), NULL, &p->global};
    size_t vectors = 0;
    if (p->by_partition.count > 0)
        scopes[1] = ei_map_get(&p->by_partition,
                               ei_iceberg_partition_key(&f->spec->fields, f->partition, &p->key));
    for (size_t i = 0; scopes[0] != NULL && i < scopes[0]->count; i++)
        vectors += scopes[0]->items[i]->kind == EI_DELETE_VECTOR &&
                   ei_iceberg_delete_applies(scopes[0]->items[i]->origin, f->path, f->sequence);
    for (size_t s = 0; s < EI_ARRAY_LEN(scopes); s++)
        for (size_t i = 0; scopes[s] != NULL && i < scopes[s]->count; i++) {
            const struct ei_table_delete *d = scopes[s]->items[i];
            if ((vectors == 0 || d->kind != EI_DELETE_POSITIONS) &&
                ei_iceberg_delete_applies(d->origin, f->path, f->sequence) && !misses(p, d, f))
                EI_LIST_ADD(&p->out->memory, out, d);
        }
    return vectors <= 1 ? 0
                        : ei_fail(e, EI_INVALID,
                                  "table %s is damaged: its file %s has several deletion vectors",
                                  p->table->ref.name, f->path);
}

static int add_data_file(void *data, const struct ei_iceberg_entry *f, struct ei_error *e) {
    struct planner *p = data;
    struct ei_arena *a = &p->out->memory;
    if ((f->status == EI_ICEBERG_DELETED && !p->feed) ||
        (p->commit != NULL &&
         (f->status == EI_ICEBERG_EXISTING || f->snapshot_id != p->commit->id)))
        return 0;
    decode_stats(p, f);
    if (is_excluded(p, f, p->stats))
        return 0;
    struct ei_table_file file = {
        .rows = f->rows,
        .bytes = f->bytes,
        .stored_path = ei_arena_strdup(a, f->path),
        .spec = &f->spec->fields,
        .partition = ei_value_copy(a, ei_value_items(f->partition, f->spec->fields.count)).items,
        .stats = keep_stats(a, p->stats),
        .sequence = f->sequence,
        .first_row_id = f->first_row_id,
        .has_row_ids = f->first_row_id != EI_ICEBERG_NONE,
        .change = f->status == EI_ICEBERG_DELETED ? EI_ROWS_DELETED : EI_ROWS_INSERTED};
    if ((file.path = ei_iceberg_resolve(a, p->table, file.stored_path, e)) == NULL ||
        check_format(p, f, e) != 0 || attach_deletes(p, f, &file.deletes, e) != 0)
        return -1;
    ei_table_files_add(p->out, file);
    return 0;
}

/* ---- manifests ---- */

static int choose(struct planner *p, const struct ei_iceberg_manifest *m,
                  struct ei_iceberg_manifests *chosen, struct ei_error *e) {
    const struct ei_iceberg_spec *spec = ei_iceberg_spec(&p->table->metadata, m->spec_id);
    const struct ei_row_summary rows = {.rows = EI_COUNT_UNKNOWN,
                                        .spec = &spec->fields,
                                        .partition_ranges =
                                            ei_iceberg_partition_ranges(&p->memory, spec, m)};
    bool data = m->content == EI_ICEBERG_DATA;
    if (p->feed && !data)
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                          "table %s has delete files, which a changelog scan does not support",
                          p->table->ref.name);
    bool wanted =
        p->commit != NULL
            ? data && (m->snapshot_id == p->commit->id || m->snapshot_id == EI_ICEBERG_NONE)
            : ei_iceberg_has_live_files(m) &&
                  ei_predicate_match(p->scan->filter, &rows) != EI_MATCH_NONE;
    if (wanted)
        EI_LIST_ADD(&p->memory, chosen, *m);
    return 0;
}

static int run(struct planner *p, const struct ei_iceberg_snapshot *s, struct ei_error *e) {
    struct ei_iceberg_manifests manifests = {0}, chosen = {0}; /* those of deletes first */
    choose_columns(p, p->table->schema);
    p->stats.count = p->columns.count;
    p->stats.items = ei_arena_calloc(&p->memory, p->stats.count, sizeof *p->stats.items);
    for (size_t i = 0; i < p->columns.count; i++)
        (void)ei_map_put_u64(&p->stats_by_id, (uint64_t)p->columns.items[i].field->id,
                             &p->stats.items[i]);
    int rc = ei_iceberg_manifests(&p->memory, p->table, s, &manifests, e);
    for (int content = EI_ICEBERG_POSITIONS; content >= EI_ICEBERG_DATA; content--)
        for (size_t i = 0; rc == 0 && i < manifests.count; i++)
            if (manifests.items[i].content == content)
                rc = choose(p, &manifests.items[i], &chosen, e);
    ei_iceberg_prefetch(p->table, chosen);
    for (size_t i = 0; rc == 0 && i < chosen.count; i++)
        rc = ei_iceberg_each_entry(
            p->table, &chosen.items[i],
            chosen.items[i].content == EI_ICEBERG_DATA ? add_data_file : index_delete, p, e);
    ei_map_release(&p->stats_by_id);
    ei_map_release(&p->by_path);
    ei_map_release(&p->by_partition);
    ei_buf_release(&p->key);
    ei_arena_release(&p->memory);
    return rc;
}

int ei_iceberg_plan(const struct ei_iceberg_table *t, const struct ei_table_scan *scan,
                    struct ei_table_files *out, struct ei_error *e) {
    return run(&(struct planner){.table = t, .scan = scan, .out = out}, t->snapshot, e);
}

int ei_iceberg_plan_commit(const struct ei_iceberg_table *t, const struct ei_iceberg_snapshot *s,
                           enum ei_diff_kind kind, struct ei_table_files *out, struct ei_error *e) {
    const struct ei_table_scan all = {0};
    struct planner p = {
        .table = t, .scan = &all, .out = out, .commit = s, .feed = kind == EI_DIFF_FEED};
    return run(&p, s, e);
}
