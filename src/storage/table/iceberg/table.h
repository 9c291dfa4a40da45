/* An Iceberg table in storage, at one version of its metadata. Every call may block. */
#ifndef EIDER_ICEBERG_TABLE_H
#define EIDER_ICEBERG_TABLE_H

#include "storage/table/iceberg/manifest.h"
#include "storage/table/table.h"

#define EI_ICEBERG_METADATA_SUFFIX ".metadata.json"
#define EI_ICEBERG_VERSION_HINT "version-hint.text"
#define EI_ICEBERG_METADATA_MAX_BYTES (512u << 20)

/* The state of a struct ei_table_snapshot. */
struct ei_iceberg_table {
    struct ei_table_ref ref;
    struct ei_iceberg_metadata metadata;
    const char *file; /* of the metadata; NULL: the table does not exist yet */
    const char *root; /* the directory in which it was found */
    const struct ei_iceberg_snapshot *snapshot; /* that is read; NULL: it has no rows */
    const struct ei_field *schema;              /* likewise */
    struct ei_arena memory;
};

/* ---- table.c ---- */

/* At the head of the main branch. Close *t in any case. */
int ei_iceberg_open(const struct ei_table_ref *ref, struct ei_iceberg_table *t, struct ei_error *e);
void ei_iceberg_close(struct ei_iceberg_table *t);
/* The N of vN.metadata.json or of N-UUID.metadata.json, else EI_ICEBERG_NONE. */
int64_t ei_iceberg_file_version(const char *path);
const char *ei_iceberg_base_name(const char *path);
/* Without "file:" and a final slash. */
const char *ei_iceberg_plain_path(struct ei_arena *a, const char *path);

/* Must its files lie below its root? The cluster reads its own tables as itself, and a user's
 * commit can name any file. */
bool ei_iceberg_is_confined(const struct ei_iceberg_table *t);
/* Where a file is that the metadata names. NULL: it cannot or may not be read. */
const char *ei_iceberg_resolve(struct ei_arena *a, const struct ei_iceberg_table *t,
                               const char *stored, struct ei_error *e);
/* The same for a file that is to be written or deleted. */
const char *ei_iceberg_resolve_target(struct ei_arena *a, const struct ei_iceberg_table *t,
                                      const char *stored, struct ei_error *e);
/* The reverse: a local path gets the scheme that the table's location has. */
const char *ei_iceberg_spell(struct ei_arena *a, const struct ei_iceberg_table *t,
                             const char *path);
/* A file that never changes. `what` is for messages: "manifest". */
int ei_iceberg_read(const struct ei_iceberg_table *t, const char *what, const char *stored,
                    struct ei_buf *out, struct ei_error *e);
/* Wraps an error with the name of the file that has caused it. Returns -1. */
int ei_iceberg_unreadable(const char *what, const char *path, struct ei_error *e);

/* Appends the manifests of a snapshot, which may be NULL. */
int ei_iceberg_manifests(struct ei_arena *a, const struct ei_iceberg_table *t,
                         const struct ei_iceberg_snapshot *s, struct ei_iceberg_manifests *out,
                         struct ei_error *e);
int ei_iceberg_each_entry(const struct ei_iceberg_table *t, const struct ei_iceberg_manifest *m,
                          ei_iceberg_entry_fn *each, void *data, struct ei_error *e);
static inline bool ei_iceberg_has_live_files(const struct ei_iceberg_manifest *m) {
    return m->files[EI_ICEBERG_ADDED] != 0 || m->files[EI_ICEBERG_EXISTING] != 0;
}

/* ---- cache.c ---- */

/* As ei_storage_read, for a file that never changes. */
int ei_iceberg_read_cached(const struct ei_storage *s, const char *path, struct ei_buf *out,
                           struct ei_error *e);
/* Reads manifests into the cache, several at once, since an object store is slow to answer. */
void ei_iceberg_prefetch(const struct ei_iceberg_table *t, struct ei_iceberg_manifests manifests);

/* ---- plan.c. The `origin` of a delete is its struct ei_iceberg_entry. ---- */

/* One for each field of the spec, or NULL if the manifest list does not have them. */
const struct ei_column_stats *ei_iceberg_partition_ranges(struct ei_arena *a,
                                                          const struct ei_iceberg_spec *spec,
                                                          const struct ei_iceberg_manifest *m);
int ei_iceberg_plan(const struct ei_iceberg_table *t, const struct ei_table_scan *scan,
                    struct ei_table_files *out, struct ei_error *e);
/* The data files that a snapshot has added, and for a feed also those that it has removed. */
int ei_iceberg_plan_commit(const struct ei_iceberg_table *t, const struct ei_iceberg_snapshot *s,
                           enum ei_diff_kind kind, struct ei_table_files *out, struct ei_error *e);

/* ---- positions.c ---- */

struct ei_row_set;

/* Reads position deletes, each file once. Only `table` is given. */
struct ei_iceberg_positions {
    const struct ei_iceberg_table *table;
    struct ei_map files;
};
bool ei_iceberg_can_merge(const struct ei_iceberg_entry *f); /* only scans read ORC and Avro */
/* The paths of data files -> their struct ei_row_set, valid until the next call. NULL: it failed.
 */
const struct ei_map *ei_iceberg_positions_read(struct ei_iceberg_positions *p,
                                               const struct ei_iceberg_entry *f,
                                               struct ei_error *e);
void ei_iceberg_positions_release(struct ei_iceberg_positions *p);
int ei_iceberg_positions_encode(const char *data_file, const struct ei_row_set *rows,
                                struct ei_buf *file, struct ei_error *e);

struct ei_iceberg_puffin { /* zeroed is empty */
    struct ei_buf file;
    json_object *footer;
};
/* Adds the vector of f->referenced, and notes its place in *f. */
void ei_iceberg_puffin_add(struct ei_iceberg_puffin *p, struct ei_row_set *rows,
                           struct ei_iceberg_entry *f);
void ei_iceberg_puffin_finish(struct ei_iceberg_puffin *p); /* only `file` is left to release */

/* ---- inspect.c ---- */

extern const char *const EI_ICEBERG_METADATA_TABLES[];
int ei_iceberg_inspect(const struct ei_table_snapshot *s, const char *name, size_t limit,
                       struct ei_table_rows *out, struct ei_error *e);

#endif
