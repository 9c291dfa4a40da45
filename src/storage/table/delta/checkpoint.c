/* Reading checkpoints: classic, multi-part, and V2 with sidecars. */
#include "storage/table/delta/log.h"

#include "foundation/base/mem.h"
#include "storage/source/parquet/records.h"
#include "storage/table/delta/json.h"
#include "storage/table/delta/paths.h"

#define FILE_VALUES EI_DELTA_COUNT(struct ei_delta_file)

struct reading {
    struct ei_arena *memory;
    struct ei_delta_log log;
    struct ei_field schema;
    size_t first_kind; /* of its columns */
    struct ei_delta_actions *out;
};

static void strip_ids_and_constraints(struct ei_field *parent) {
    for (size_t i = parent->type == EI_FIELD_MAP; i < parent->children.count; i++) {
        parent->children.items[i].required = false;
        parent->children.items[i].id = 0;
        strip_ids_and_constraints(&parent->children.items[i]);
    }
}

struct ei_field ei_delta_checkpoint_schema(struct ei_arena *a, bool json_stats,
                                           struct ei_field_list parsed) {
    struct ei_field schema = ei_field_copy(a, ei_delta_log_schema());
    struct ei_field *columns = schema.children.items;
    schema.children.count = EI_DELTA_SIDECAR + 1;
    columns[EI_DELTA_REMOVE].children.count =
        offsetof(struct ei_delta_file, tags) / sizeof(struct ei_value);
    columns[EI_DELTA_ADD].children.count -= !json_stats;
    for (size_t i = 0; i < parsed.count; i++)
        EI_LIST_ADD(a, &columns[EI_DELTA_ADD].children, ei_field_copy(a, &parsed.items[i]));
    strip_ids_and_constraints(&schema);
    return schema;
}

/* Some writers store an absent struct as one of NULLs or of empty texts. */
static bool is_absent(struct ei_value v) {
    return v.count == 0 || v.items[0].kind == EI_VALUE_NULL ||
           (v.items[0].kind == EI_VALUE_BYTES && v.items[0].count == 0);
}

static struct ei_value copy_file(struct ei_arena *a, const struct ei_field *type,
                                 struct ei_value v) {
    struct ei_delta_file f = {0};
    struct ei_buf stats = {0};
    memcpy(&f, v.items, EI_MIN(v.count * sizeof v, sizeof f));
    if (is_absent(f.vector))
        f.vector = EI_NULL_VALUE;
    if (v.count > FILE_VALUES && f.stats.count == 0 && v.items[FILE_VALUES].count > 0) {
        ei_delta_json_write(&type->children.items[FILE_VALUES], v.items[FILE_VALUES], &stats);
        f.stats = ei_value_bytes(stats.data, stats.len);
    }
    v = ei_value_copy(a, EI_DELTA_VALUE(&f));
    ei_buf_release(&stats);
    return v;
}

static int take_row(void *data, const struct ei_value *row, struct ei_error *e) {
    struct reading *r = data;
    for (size_t i = 0; i < r->schema.children.count; i++) {
        struct ei_delta_action action = {(enum ei_delta_kind)(r->first_kind + i)};
        if (row[i].count == 0 || row[i].items[0].kind == EI_VALUE_NULL)
            continue;
        action.values = action.kind == EI_DELTA_ADD || action.kind == EI_DELTA_REMOVE
                            ? copy_file(r->memory, &r->schema.children.items[i], row[i]).items
                            : ei_value_copy(r->memory, row[i]).items;
        if (ei_delta_actions_add(r->memory, r->out, action, e) != 0)
            return -1;
    }
    return 0;
}

static int read_file(struct reading *r, const char *name, struct ei_error *e) {
    struct ei_buf bytes = {0};
    if (ei_file_ends_with(name, ".json"))
        return ei_delta_read_json(r->memory, r->log, name, r->out, NULL, e);
    int rc = ei_delta_read_bytes(r->log, name, &bytes, e);
    if (rc == 0 && ei_parquet_read_records(name, &bytes, &r->schema, take_row, r, e) != 0)
        rc = ei_delta_damaged(r->log, name, e);
    ei_buf_release(&bytes);
    return rc;
}

const char *ei_delta_sidecar_name(struct ei_arena *a, struct ei_delta_action sidecar) {
    const char *path = ei_delta_path_resolve(a, "", sidecar.values[0].bytes);
    const char *slash = strrchr(path, '/');
    return ei_arena_printf(a, "_sidecars/%s", slash != NULL ? slash + 1 : path);
}

static int read_files(struct reading *r, const struct ei_delta_log_file *first,
                      struct ei_error *e) {
    int rc = read_file(r, first->name, e);
    for (int64_t part = 2; rc == 0 && part <= first->parts; part++) {
        const char *ending = ei_arena_printf(
            r->memory, "checkpoint.%010" PRId64 ".%010" PRId64 ".parquet", part, first->parts);
        rc = read_file(r, ei_delta_log_name(r->memory, first->version, ending), e);
    }
    for (size_t i = 0, count = r->out->count; rc == 0 && i < count; i++)
        if (r->out->items[i].kind == EI_DELTA_SIDECAR)
            rc = read_file(r, ei_delta_sidecar_name(r->memory, r->out->items[i]), e);
    return rc;
}

int ei_delta_read_checkpoint(struct ei_arena *a, struct ei_delta_log log,
                             const struct ei_delta_log_file *first, bool files,
                             struct ei_delta_actions *out, struct ei_error *e) {
    struct reading r = {a, log, ei_delta_checkpoint_schema(a, true, (struct ei_field_list){0}), 0,
                        out};
    struct ei_delta_definition d;
    if (!files) {
        r.first_kind = EI_DELTA_SIDECAR;
        r.schema.children = (struct ei_field_list){&r.schema.children.items[r.first_kind], 1};
        return read_file(&r, first->name, e);
    }
    if (read_files(&r, first, e) != 0)
        return -1;
    struct ei_delta_state s = {.metadata = ei_delta_actions_find(*out, EI_DELTA_METADATA).metadata,
                               .protocol = ei_delta_actions_find(*out, EI_DELTA_PROTOCOL).protocol};
    if (s.metadata == NULL || s.protocol == NULL) {
        (void)ei_fail(e, EI_INVALID, "it has no %s action", s.metadata ? "protocol" : "metaData");
        return ei_delta_damaged(log, first->name, e);
    }
    if (ei_delta_definition_read(a, &s, &d, NULL) != 0 ||
        ei_delta_property(&d, "delta.checkpoint.writeStatsAsJson") != 0)
        return 0;
    /* Only now is the type of the statistics known. */
    struct ei_field stats = ei_delta_stats_type(a, &d, NULL).type;
    r.schema = ei_delta_checkpoint_schema(a, true, (struct ei_field_list){&stats, 1});
    struct ei_delta_actions plain = *out;
    *out = (struct ei_delta_actions){0};
    if (read_files(&r, first, e) != 0) /* they may have the types of an earlier schema */
        *out = plain;
    return 0;
}
