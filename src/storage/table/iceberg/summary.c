/* The summary of a snapshot, with the keys that Spark writes. */
#include "storage/table/iceberg/commit.h"

#include "foundation/base/mem.h"

#include <inttypes.h>
#include <stdio.h>

void ei_iceberg_count_file(struct ei_iceberg_delta *d, const struct ei_iceberg_entry *f) {
    struct ei_iceberg_tally *tally = f->status == EI_ICEBERG_ADDED ? &d->gained : &d->lost;
    struct ei_buf key = {0};
    bool vector = ei_iceberg_is_vector(f);
    tally->files[f->content]++;
    tally->rows[f->content] += f->rows;
    tally->vectors += vector;
    tally->bytes += vector ? f->vector_bytes : f->bytes;
    (void)ei_map_put(&d->partitions, ei_iceberg_partition_key(&f->spec->fields, f->partition, &key),
                     d);
    ei_buf_release(&key);
}

static void set_number(json_object *summary, const char *key, int64_t n) {
    char text[24];
    (void)snprintf(text, sizeof text, "%" PRId64, n);
    ei_doc_set_text(summary, key, text);
}

static const char *operation_of(const struct ei_iceberg_delta *d) {
    if (d->operation != NULL)
        return d->operation;
    if (d->gained.files[EI_ICEBERG_DATA] == 0)
        return "delete";
    return d->lost.files[EI_ICEBERG_DATA] + d->gained.files[EI_ICEBERG_POSITIONS] > 0 ? "overwrite"
                                                                                      : "append";
}

json_object *ei_iceberg_summary(const struct ei_iceberg_delta *d,
                                const struct ei_iceberg_snapshot *parent) {
    const struct ei_iceberg_tally *in = &d->gained, *out = &d->lost;
    enum { DATA = EI_ICEBERG_DATA, POSITIONS, EQUALITY };
    const struct {
        const char *name, *loss;
        int64_t gained, lost;
        bool has_total;
    } counters[] = {
        {"data-files", "deleted", in->files[DATA], out->files[DATA], true},
        {"records", "deleted", in->rows[DATA], out->rows[DATA], true},
        {"files-size", "removed", in->bytes, out->bytes, true},
        {"delete-files", "removed", in->files[POSITIONS] + in->files[EQUALITY],
         out->files[POSITIONS] + out->files[EQUALITY], true},
        {"position-deletes", "removed", in->rows[POSITIONS], out->rows[POSITIONS], true},
        {"equality-deletes", "removed", in->rows[EQUALITY], out->rows[EQUALITY], true},
        {"position-delete-files", "removed", in->files[POSITIONS] - in->vectors,
         out->files[POSITIONS] - out->vectors},
        {"equality-delete-files", "removed", in->files[EQUALITY], out->files[EQUALITY]},
        {"dvs", "removed", in->vectors, out->vectors},
    };
    json_object *summary = json_object_new_object();
    struct ei_arena a = {0};
    for (size_t i = 0; i < d->summary.count; i++)
        (void)json_object_object_add(summary, d->summary.items[i].key,
                                     json_object_new_string(d->summary.items[i].value));
    ei_doc_set_text(summary, "operation", operation_of(d));
    for (size_t i = 0; i < EI_ARRAY_LEN(counters); i++) {
        const char *name = counters[i].name, *total = ei_arena_printf(&a, "total-%s", name);
        int64_t gained = counters[i].gained, lost = counters[i].lost;
        int64_t before = parent != NULL ? ei_iceberg_summary_number(parent, total) : 0;
        if (gained > 0)
            set_number(summary, ei_arena_printf(&a, "added-%s", name), gained);
        if (lost > 0)
            set_number(summary, ei_arena_printf(&a, "%s-%s", counters[i].loss, name), lost);
        if (counters[i].has_total && before >= lost)
            set_number(summary, total, before - lost + gained);
    }
    set_number(summary, "changed-partition-count", (int64_t)d->partitions.count);
    set_number(summary, "manifests-created", d->created_manifests);
    set_number(summary, "manifests-kept", d->kept_manifests);
    set_number(summary, "manifests-replaced", d->replaced_manifests);
    ei_doc_set_text(summary, "engine-name", "eider");
    ei_doc_set_text(summary, "engine-version", EIDER_VERSION);
    ei_arena_release(&a);
    return summary;
}
