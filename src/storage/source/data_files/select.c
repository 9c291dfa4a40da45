/* Finds the fields of a table in a data file, and writes the SQL with which DuckDB reads them.
 * Neighbouring files with one schema share a call of their reader, whose columns are f0, f1, ... */
#include "storage/source/data_files/layout.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "foundation/model/shelf.h"
#include "sql/duck/errors.h"
#include "storage/files/storage.h"
#include "storage/source/spark/parquet_types.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>

#define SQL(...) ei_arena_printf(g->scan->arena, __VA_ARGS__)

struct group {
    const struct ei_data_scan *scan;
    size_t first, count;
    struct ei_pq_footer footer;    /* of the first file */
    const struct ei_field *misfit; /* a field that the files store as another kind of type */
    unsigned lambdas;
};

static int other_footer(struct ei_data_file *f, struct ei_pq_footer *out, struct ei_error *e) {
    ei_pq_footer_release(out);
    if (ei_data_other_footer(f, out, e) == 0)
        return 0;
    if (f->format != EI_DATA_PARQUET || ei_file_ends_with(f->path, ".orc"))
        return -1;
    return ei_fail_as(e, EI_INVALID, EI_CONDITION_FILE,
                      "the file %s is damaged, unreadable or not Parquet", ei_unshelved(f->path));
}

int ei_data_footer(struct ei_data_file *f, struct ei_pq_footer *out, struct ei_error *e) {
    Eider__V1__FileSlice slice = EIDER__V1__FILE_SLICE__INIT;
    struct stat st;
    size_t kept = 0;
    *out = (struct ei_pq_footer){0};
    if (stat(f->path, &st) != 0)
        return ei_fail_errno(e, EI_INPUT_MISSING, errno, "cannot read the table's file %s",
                             ei_unshelved(f->path));
    slice.path = (char *)(uintptr_t)f->path;
    slice.file_size = (uint64_t)st.st_size;
    if (!ei_pq_footer_load(&slice, 0, UINT64_MAX, out))
        return other_footer(f, out, e);
    for (size_t i = 0; i < out->group_count; i++) {
        uint64_t middle = out->groups[i].first_row + out->groups[i].rows / 2;
        if (middle >= f->begin && (f->end == 0 || middle < f->end))
            out->groups[kept++] = out->groups[i];
        else
            free(out->groups[i].chunks);
    }
    f->whole = kept == out->group_count;
    f->first_row = kept > 0 ? out->groups[0].first_row : 0;
    f->end_row = kept > 0 ? out->groups[kept - 1].first_row + out->groups[kept - 1].rows : 0;
    out->group_count = kept;
    return 0;
}

/* ---- fields in a file ---- */

static bool has_name_mapping(const struct ei_data_scan *s) {
    for (size_t i = 0; i < s->columns.children.count; i++)
        if (s->columns.children.items[i].mapped_names.count > 0)
            return true;
    return false;
}

const struct ei_pq_node *ei_data_node(const struct ei_data_scan *s,
                                      const struct ei_pq_footer *footer,
                                      const struct ei_pq_node *parent, const struct ei_field *field,
                                      size_t *place) {
    const char *name = field->id < 0 ? field->physical_name : ei_field_physical_name(field);
    bool by_id = s->mapping.by_id && field->id >= 0;
    bool mapped = by_id && !footer->has_ids && has_name_mapping(s);
    /* Without ids and a name mapping, Iceberg numbers the columns from 1. */
    bool by_place = by_id && parent == footer->nodes && field->physical_name == NULL;
    const struct ei_pq_node *n = name != NULL ? ei_pq_first_child(footer, parent) : NULL;
    for (*place = 0; n != NULL && *place < parent->children;
         ++*place, n = ei_pq_next_sibling(footer, n)) {
        bool found = false;
        if (by_id && footer->has_ids)
            found = n->field_id == field->id;
        else if (mapped)
            for (size_t i = 0; i < field->mapped_names.count; i++)
                found |= ei_pq_bytes_are(n->name, field->mapped_names.items[i]);
        else if (by_place)
            found = *place + 1 == (size_t)field->id;
        else
            found = n->name.len > 0 && n->name.len == strlen(name) &&
                    strncasecmp((const char *)n->name.data, name, n->name.len) == 0;
        if (found)
            return n;
    }
    return NULL;
}

bool ei_data_is_julian(const struct ei_data_scan *s, const struct ei_pq_footer *footer,
                       bool int96) {
    return s->mapping.spark_calendars && ei_pq_is_julian(&footer->origin, int96);
}

/* ---- values. Each function returns `x` itself if a cast is all that it needs. ---- */

static const char *literal(const struct group *g, const struct ei_field *f, struct ei_value v) {
    struct ei_buf sql = {0};
    ei_value_sql(f, v, &sql);
    return ei_arena_adopt(g->scan->arena, ei_buf_steal(&sql));
}

static enum ei_data_format format_of(const struct group *g) {
    return g->scan->items[g->first].format;
}

static const char *misfit(struct group *g, const struct ei_field *f) {
    g->misfit = f;
    return "NULL";
}

static const char *convert_time(struct group *g, const struct ei_field *f,
                                const struct ei_pq_node *n, const char *x) {
    const struct ei_pq_bytes zone = g->footer.origin.spark_zone;
    bool julian = ei_data_is_julian(g->scan, &g->footer, n->int96);
    bool instant = f->type == EI_FIELD_TIMESTAMPTZ;
    if (n->date)
        return julian ? SQL("eider_rebase_date(%s, false)", x) : x;
    if (instant && julian)
        return SQL("eider_rebase_micros(epoch_us(%s), false, %s)", x,
                   zone.len > 0
                       ? ei_quoted_string(g->scan->arena, SQL("%.*s", (int)zone.len, zone.data))
                       : "current_setting('TimeZone')");
    /* A cast between local times and instants would apply the session's zone. */
    return f->type == EI_FIELD_DATE || instant == n->in_utc
               ? x
               : SQL("make_timestamp%s(epoch_us(%s))", instant ? "tz" : "", x);
}

static const char *convert(struct group *g, const struct ei_field *f, const struct ei_pq_node *n,
                           const char *x);

/* DuckDB leaves out a repeated group that has one field: then `x` is that field. */
static const char *convert_struct(struct group *g, const struct ei_field *f,
                                  const struct ei_pq_node *n, const char *x) {
    bool bare = n->repeated && n->children == 1, same = !bare && n->children == f->children.count;
    struct ei_buf members = {0};
    for (size_t i = 0, place; i < f->children.count; i++) {
        const struct ei_field *child = &f->children.items[i];
        const struct ei_pq_node *stored = ei_data_node(g->scan, &g->footer, n, child, &place);
        const char *part = bare ? x : SQL("struct_extract_at(%s, %zu)", x, place + 1);
        const char *value = stored != NULL ? convert(g, child, stored, part)
                                           : literal(g, child, child->initial_default);
        same =
            same && stored != NULL && value == part && ei_pq_bytes_are(stored->name, child->name);
        ei_buf_printf(&members, "%s%s: %s", i > 0 ? ", " : "",
                      ei_quoted_string(g->scan->arena, child->name), value);
    }
    const char *all = ei_arena_adopt(g->scan->arena, ei_buf_steal(&members));
    return same   ? x
           : bare ? SQL("{%s}", all)
                  : SQL("CASE WHEN %s IS NOT NULL THEN {%s} END", x, all);
}

static const char *convert_collection(struct group *g, const struct ei_field *f,
                                      const struct ei_pq_node *n, const char *x) {
    const struct ei_pq_node *entry = n->collection ? ei_pq_first_child(&g->footer, n) : n;
    if (entry == NULL || !entry->repeated)
        return misfit(g, f);
    const struct ei_pq_node *first = ei_pq_first_child(&g->footer, entry);
    const char *item = SQL("e%u", g->lambdas++);
    if (f->type == EI_FIELD_LIST) {
        bool wraps = entry->children == 1 && !entry->collection && !ei_pq_is_element(n, entry);
        const char *value = convert(g, &f->children.items[0], wraps ? first : entry, item);
        return value == item ? x : SQL("list_transform(%s, lambda %s: %s)", x, item, value);
    }
    if (format_of(g) == EI_DATA_AVRO && entry->children == 1 && first->children == 2) {
        x = SQL("map_from_entries(%s)", x); /* Avro's own maps only have strings as keys */
        first = ei_pq_first_child(&g->footer, first);
    }
    const char *k = SQL("struct_extract_at(%s, 1)", item),
               *v = SQL("struct_extract_at(%s, 2)", item);
    const char *key = convert(g, &f->children.items[0], first, k);
    const char *value = convert(g, &f->children.items[1], ei_pq_next_sibling(&g->footer, first), v);
    if (key == k && value == v)
        return x;
    return SQL("map_from_entries(list_transform(map_entries(%s), lambda %s: {'k': %s, 'v': %s}))",
               x, item, key, value);
}

/* DuckDB assembles a shredded variant only if the file annotates it. */
static bool is_plain_variant(const struct group *g, const struct ei_pq_node *n) {
    const struct ei_pq_node *part = ei_pq_first_child(&g->footer, n);
    for (size_t i = 0; part != NULL && i < n->children;
         i++, part = ei_pq_next_sibling(&g->footer, part))
        if (!ei_pq_bytes_are(part->name, "metadata") && !ei_pq_bytes_are(part->name, "value"))
            return false;
    return n->children == 2;
}

static const char *convert(struct group *g, const struct ei_field *f, const struct ei_pq_node *n,
                           const char *x) {
    if (n == NULL || (f->type < EI_FIELD_VARIANT && n->children > 0))
        return misfit(g, f);
    switch (f->type) {
    case EI_FIELD_VOID:
        return "NULL";
    case EI_FIELD_STRUCT:
        return n->children > 0 && !n->collection ? convert_struct(g, f, n, x) : misfit(g, f);
    case EI_FIELD_LIST:
    case EI_FIELD_MAP:
        return convert_collection(g, f, n, x);
    case EI_FIELD_VARIANT:
        if (n->variant || n->children == 0)
            return x;
        return !is_plain_variant(g, n)
                   ? misfit(g, f)
                   : SQL("variant_bytes_to_variant((%s).metadata || (%s).value)", x, x);
    case EI_FIELD_DATE:
    case EI_FIELD_TIMESTAMP:
    case EI_FIELD_TIMESTAMPTZ:
        return convert_time(g, f, n, x);
    case EI_FIELD_TIME:
        return format_of(g) == EI_DATA_ORC ? SQL("TIME '00:00:00' + to_microseconds(%s)", x) : x;
    case EI_FIELD_TIMESTAMP_NS:
    case EI_FIELD_TIMESTAMPTZ_NS:
        return format_of(g) == EI_DATA_PARQUET ? x : misfit(g, f);
    case EI_FIELD_STRING:
        return n->binary ? SQL("decode(%s)", x) : x;
    case EI_FIELD_BINARY:
        return n->text ? SQL("encode(%s)", x) : x;
    default:
        return x;
    }
}

/* ---- columns ---- */

static const char *constant_of(const struct group *g, const struct ei_field *f, size_t file) {
    static const struct ei_field LOCAL_TIME = {.type = EI_FIELD_TIMESTAMP};
    const struct ei_data_file *d = &g->scan->items[g->first + file];
    const struct ei_value v = *ei_data_constant(d, f->id);
    bool local = d->local_times && f->type == EI_FIELD_TIMESTAMPTZ && f->id >= 0;
    return literal(g, local ? &LOCAL_TIME : f, v);
}

/* NULL if the files have none for this column. */
static const char *constants(const struct group *g, const struct ei_field *f) {
    if (ei_data_constant(&g->scan->items[g->first], f->id) == NULL)
        return NULL;
    const char *first = constant_of(g, f, 0);
    struct ei_buf rest = {0};
    bool same = true;
    for (size_t i = 1; i < g->count; i++) {
        const char *value = constant_of(g, f, i);
        same = same && strcmp(value, first) == 0;
        ei_buf_printf(&rest, ", %s", value);
    }
    first = same ? first : SQL("[%s%s][CAST(file_index AS BIGINT) + 1]", first, rest.data);
    ei_buf_release(&rest);
    return first;
}

static const char *ordinal(const struct group *g) {
    return SQL("CAST(file_index AS BIGINT) + %zu", g->first);
}

static const char *column_value(struct group *g, const struct ei_field *f) {
    bool row_id = f->id == EI_HIDDEN_ID(ROW_ID),
         lineage = row_id || f->id == EI_HIDDEN_ID(ROW_VERSION);
    size_t place;
    if (f->id == EI_ORDINAL_ID)
        return ordinal(g);
    if (f->id == EI_HIDDEN_ID(POSITION))
        return "file_row_number";
    const char *constant = constants(g, f);
    if (constant != NULL && !lineage)
        return constant;
    const struct ei_pq_node *n = ei_data_node(g->scan, &g->footer, g->footer.nodes, f, &place);
    const char *stored =
        n != NULL ? convert(g, f, n, SQL("f%zu", place)) : literal(g, f, f->initial_default);
    return constant == NULL
               ? stored
               : SQL("coalesce(%s, %s%s)", stored, constant, row_id ? " + file_row_number" : "");
}

/* ---- groups of files ---- */

/* DuckDB takes every path for a pattern. */
static void put_path(const char *path, struct ei_buf *sql) {
    ei_buf_putc(sql, '\'');
    for (; *path != '\0'; path++) {
        if (strchr("*?[", *path) != NULL)
            ei_buf_printf(sql, "[%c]", *path);
        else if (*path == '\'')
            ei_buf_puts(sql, "''");
        else
            ei_buf_putc(sql, *path);
    }
    ei_buf_putc(sql, '\'');
}

static void put_parquet_call(const struct group *g, struct ei_buf *sql) {
    for (size_t i = 0; i < g->count; i++) {
        ei_buf_puts(sql, i == 0 ? "read_parquet([" : ", ");
        put_path(g->scan->items[g->first + i].path, sql);
    }
    ei_buf_puts(sql, "], " EI_PARQUET_HAS_NAN ", hive_partitioning=false) AS t(f0");
    for (size_t i = 1; i < g->footer.field_count; i++)
        ei_buf_printf(sql, ", f%zu", i);
    ei_buf_putc(sql, ')');
}

static int put_from(const struct group *g, struct ei_buf *sql, struct ei_error *e) {
    const struct ei_data_file *files = &g->scan->items[g->first];
    bool deletes = false;
    for (size_t i = 0; i < g->count; i++)
        deletes |= files[i].deleted != NULL;
    ei_buf_puts(sql, " FROM ");
    if (format_of(g) == EI_DATA_PARQUET)
        put_parquet_call(g, sql);
    else if (g->scan->readers == NULL)
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_FILE, "the file %s is not Parquet",
                          ei_unshelved(files->path));
    else if (ei_data_other_call(g->scan, g->first, g->count, sql, e) != 0)
        return -1;
    if (!files->whole)
        ei_buf_printf(sql, " WHERE file_row_number >= %" PRIu64 " AND file_row_number < %" PRIu64,
                      files->first_row, files->end_row);
    if (deletes && g->scan->handle != 0)
        ei_buf_printf(sql, " %s eider_is_live(%" PRIu64 "::UBIGINT, %s, file_row_number)",
                      files->whole ? "WHERE" : "AND", g->scan->handle, ordinal(g));
    return 0;
}

static int put_group(struct group *g, struct ei_field_list columns, struct ei_buf *sql,
                     struct ei_error *e) {
    if (g->footer.group_count == 0)
        return 0;
    ei_buf_puts(sql, sql->len > 0 ? " UNION ALL SELECT " : "SELECT ");
    for (size_t i = 0; i < columns.count; i++) {
        ei_buf_printf(sql, "%sCAST(%s AS ", i > 0 ? ", " : "", column_value(g, &columns.items[i]));
        ei_field_put_duck_type(&columns.items[i], sql);
        ei_buf_puts(sql, ") AS ");
        ei_buf_sql_ident(sql, columns.items[i].name);
    }
    if (put_from(g, sql, e) != 0)
        return -1;
    if (g->misfit == NULL)
        return 0;
    return ei_fail_as(e, EI_INVALID, EI_CONDITION_FILE,
                      "the field %s of the file %s cannot be read as %s", g->misfit->name,
                      ei_unshelved(g->scan->items[g->first].path),
                      ei_field_duck_type(g->scan->arena, g->misfit));
}

static bool same_bytes(struct ei_pq_bytes a, struct ei_pq_bytes b) {
    return a.len == b.len && (a.len == 0 || memcmp(a.data, b.data, a.len) == 0);
}

static bool belongs(const struct group *g, const struct ei_data_file *f,
                    const struct ei_pq_footer *footer) {
    const struct ei_data_file *first = &g->scan->items[g->first];
    bool same = g->footer.group_count > 0 && first->whole && f->whole &&
                same_bytes(g->footer.schema, footer->schema) &&
                same_bytes(g->footer.origin.spark_zone, footer->origin.spark_zone) &&
                first->local_times == f->local_times &&
                first->constants.count == f->constants.count;
    for (int int96 = 0; same && int96 < 2; int96++)
        same = ei_data_is_julian(g->scan, &g->footer, int96) ==
               ei_data_is_julian(g->scan, footer, int96);
    for (size_t i = 0; same && i < f->constants.count; i++)
        same = first->constants.items[i].field_id == f->constants.items[i].field_id;
    return same;
}

int ei_data_select(const struct ei_data_scan *s, struct ei_field_list columns, struct ei_buf *sql,
                   struct ei_error *e) {
    struct group g = {s};
    struct ei_pq_footer footer;
    int rc = 0;
    for (size_t i = 0;
         rc == 0 && i < s->count && (rc = ei_data_footer(&s->items[i], &footer, e)) == 0; i++) {
        if (belongs(&g, &s->items[i], &footer)) {
            g.count++;
            ei_pq_footer_release(&footer);
            continue;
        }
        rc = put_group(&g, columns, sql, e);
        ei_pq_footer_release(&g.footer);
        g = (struct group){s, i, 1, footer};
    }
    rc = rc == 0 ? put_group(&g, columns, sql, e) : -1;
    ei_pq_footer_release(&g.footer);
    return rc;
}

void ei_data_name_damaged(duckdb_connection c, const struct ei_data_scan *s,
                          struct ei_field_list columns, struct ei_error *e) {
    struct ei_error why = {0};
    for (size_t i = 0;
         e->condition == EI_CONDITION_FILE_DAMAGED && why.code == EI_OK && i < s->count; i++) {
        const struct ei_data_scan one = {s->arena,     s->columns, s->mapping,
                                         &s->items[i], 1,          .readers = s->readers};
        const char *path = ei_unshelved(one.items->path);
        struct ei_buf sql = {0};
        if (ei_data_select(&one, columns, &sql, &why) == 0 && sql.len > 0 &&
            ei_duck_run(
                c, ei_arena_printf(s->arena, "SELECT max(hash(COLUMNS(*))) FROM (%s)", sql.data),
                &why) != 0 &&
            why.condition == e->condition && strstr(e->text, path) == NULL)
            (void)ei_wrap(e, "the file %s is damaged", path);
        ei_buf_release(&sql);
    }
}
