/* Manifest lists and manifests, to and from Avro. No I/O. A number that is absent is
 * EI_ICEBERG_NONE, and absent bytes are NULL. */
#ifndef EIDER_ICEBERG_MANIFEST_H
#define EIDER_ICEBERG_MANIFEST_H

#include "storage/schema/predicate.h"
#include "storage/table/iceberg/metadata.h"

enum ei_iceberg_status { EI_ICEBERG_EXISTING, EI_ICEBERG_ADDED, EI_ICEBERG_DELETED };
/* A manifest has data files, or delete files of either kind. */
enum ei_iceberg_content { EI_ICEBERG_DATA, EI_ICEBERG_POSITIONS, EI_ICEBERG_EQUALITY };

struct ei_iceberg_range { /* of one partition field in a manifest */
    int64_t has_null, has_nan;
    struct ei_avro_bytes lower, upper;
};
struct ei_iceberg_ranges {
    struct ei_iceberg_range *items;
    size_t count;
};

struct ei_iceberg_manifest {
    const char *path;
    int64_t bytes, spec_id, content, sequence, min_sequence, snapshot_id, first_row_id;
    int64_t files[3], rows[3]; /* by status */
    struct ei_iceberg_ranges ranges;
    struct ei_avro_bytes key;
};
struct ei_iceberg_manifests {
    struct ei_iceberg_manifest *items;
    size_t count;
};

/* A data file or delete file. Its maps and lists stay encoded, since a query needs few of their
 * values, and a rewritten manifest takes them as they are. */
struct ei_iceberg_entry {
    int64_t status, snapshot_id, sequence, file_sequence;
    int64_t content, rows, bytes, block_bytes, sort_order_id, first_row_id;
    const char *path, *format;
    const struct ei_iceberg_spec *spec;
    const struct ei_value *partition;
    struct ei_avro_bytes sizes, values, nulls, nans, lower, upper; /* by field id */
    struct ei_avro_bytes key, split_offsets, equality_ids;
    const char *referenced;              /* the only data file that a delete file applies to */
    int64_t vector_offset, vector_bytes; /* in a Puffin file */
};
struct ei_iceberg_entries {
    struct ei_iceberg_entry *items;
    size_t count;
};

/* ---- layout.c: one description of these records serves reading, writing and metadata tables ----
 */

enum ei_iceberg_shape {
    EI_SHAPE_BOOLEAN, /* these three are an int64_t */
    EI_SHAPE_INT,
    EI_SHAPE_LONG,
    EI_SHAPE_TEXT,
    EI_SHAPE_BYTES, /* this and the next four are a struct ei_avro_bytes */
    EI_SHAPE_INTS,
    EI_SHAPE_LONGS,
    EI_SHAPE_COUNTS,
    EI_SHAPE_BOUNDS,
    EI_SHAPE_RANGES,
    EI_SHAPE_PARTITION,
    EI_SHAPE_FILE, /* its members are in the same struct */
};
struct ei_iceberg_member {
    int id;
    const char *name; /* NULL ends a layout */
    enum ei_iceberg_shape shape;
    const char *versions; /* for each format version r: required, o: optional, -: not written */
    size_t offset;
    int inner_id; /* of a list's element or a map's key; the value's is the next */
};
extern const struct ei_iceberg_member EI_ICEBERG_MANIFEST_LAYOUT[], EI_ICEBERG_RANGE_LAYOUT[],
    EI_ICEBERG_ENTRY_LAYOUT[], EI_ICEBERG_FILE_LAYOUT[];

struct ei_iceberg_manifest ei_iceberg_blank_manifest(void);
struct ei_iceberg_entry ei_iceberg_blank_entry(void);
struct ei_iceberg_entry ei_iceberg_entry_copy(struct ei_arena *a, const struct ei_iceberg_entry *f);
struct ei_avro_bytes ei_iceberg_bytes_copy(struct ei_arena *a, const void *data, size_t len);

/* Steps through an encoded map or list. */
struct ei_iceberg_cursor {
    struct ei_avro_bytes rest;
    enum ei_iceberg_shape shape;
    uint64_t left;
    int64_t key, number;
    struct ei_avro_bytes bytes;
};
bool ei_iceberg_next(struct ei_iceberg_cursor *c);
int64_t ei_iceberg_count_of(struct ei_avro_bytes counts, int32_t id);
struct ei_avro_bytes ei_iceberg_bound_of(struct ei_avro_bytes bounds, int32_t id);

/* Equal for exactly the files of one partition of one spec. It lies in `room`. */
const char *ei_iceberg_partition_key(const struct ei_partition_spec *spec,
                                     const struct ei_value *partition, struct ei_buf *room);
static inline bool ei_iceberg_is_vector(const struct ei_iceberg_entry *f) {
    return f->content == EI_ICEBERG_POSITIONS && f->vector_offset != EI_ICEBERG_NONE;
}
/* The data file of position deletes that apply to only one; else NULL. It may lie in `room`. */
const char *ei_iceberg_delete_target(const struct ei_iceberg_entry *f, struct ei_buf *room);
/* Could this delete file, of the same partition or a global one, apply to the data file? */
bool ei_iceberg_delete_applies(const struct ei_iceberg_entry *f, const char *path,
                               int64_t sequence);

/* ---- manifest_read.c. Errors are the end of a sentence that names the file. ---- */

int ei_iceberg_list_decode(struct ei_arena *a, const struct ei_buf *file,
                           struct ei_iceberg_manifests *out, struct ei_error *e);
/* The entry is valid during the call, and has all that it inherits from its manifest. */
typedef int ei_iceberg_entry_fn(void *data, const struct ei_iceberg_entry *f, struct ei_error *e);
/* Returns -1 for a damaged file, and 1 if `each` has failed. */
int ei_iceberg_manifest_decode(const struct ei_buf *file, const struct ei_iceberg_manifest *m,
                               const struct ei_iceberg_spec *spec, ei_iceberg_entry_fn *each,
                               void *data, struct ei_error *e);
int64_t ei_iceberg_manifest_spec_id(const struct ei_buf *file); /* from its header */

/* ---- manifest_write.c ---- */

/* There is at least one entry, and all have one spec. Fills *out, but for its path and what the
 * snapshot gives it. */
int ei_iceberg_manifest_encode(struct ei_arena *a, const struct ei_iceberg_metadata *m,
                               struct ei_iceberg_entries entries, struct ei_iceberg_manifest *out,
                               struct ei_buf *file, struct ei_error *e);
int ei_iceberg_list_encode(const struct ei_iceberg_metadata *m, json_object *snapshot,
                           struct ei_iceberg_manifests manifests, struct ei_buf *file,
                           struct ei_error *e);

#endif
