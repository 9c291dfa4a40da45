/* The directory _delta_log, and the snapshots that are read from it. */
#ifndef EIDER_TABLE_DELTA_LOG_H
#define EIDER_TABLE_DELTA_LOG_H

#include "storage/table/delta/stats.h"

#include <inttypes.h>

#define EI_DELTA_LATEST INT64_MAX

struct ei_delta_log { /* it borrows everything */
    const struct ei_table_ref *table;
    const char *directory; /* of the table */
};

enum ei_delta_log_kind {
    EI_LOG_COMMIT,
    EI_LOG_CHECKPOINT,
    EI_LOG_COMPACTED,
    EI_LOG_CHECKSUM,
};
struct ei_delta_log_file {
    enum ei_delta_log_kind kind;
    const char *name;
    int64_t version, last; /* they differ in a compacted file */
    int64_t part, parts;   /* of a checkpoint, from 1 */
    int64_t bytes, modified_ms;
};
struct ei_delta_listing { /* by version */
    struct ei_delta_log_file *items;
    size_t count;
    int64_t latest; /* -1: no commit and no checkpoint */
    struct ei_storage_list names;
};

/* ---- log.c ---- */

const char *ei_delta_log_path(struct ei_arena *a, struct ei_delta_log log, const char *name);
const char *ei_delta_log_name(struct ei_arena *a, int64_t version, const char *ending);
/* From this version on. Release *out in any case. */
int ei_delta_list_log(struct ei_delta_log log, int64_t from, struct ei_delta_listing *out,
                      struct ei_error *e);
void ei_delta_listing_release(struct ei_delta_listing *l);
const struct ei_delta_log_file *ei_delta_listed(const struct ei_delta_listing *l, int64_t commit);
/* Is it the first file of a checkpoint that has all its parts? */
bool ei_delta_is_checkpoint(const struct ei_delta_listing *l, const struct ei_delta_log_file *f);

/* These append to *out. A missing file is EI_INPUT_MISSING, and errors name the file. */
int ei_delta_read_bytes(struct ei_delta_log log, const char *name, struct ei_buf *out,
                        struct ei_error *e);
int ei_delta_read_json(struct ei_arena *a, struct ei_delta_log log, const char *name,
                       struct ei_delta_actions *out, uint32_t *crc, struct ei_error *e);
/* A commit without commitInfo gives one whose values are NULL. */
int ei_delta_read_info(struct ei_arena *a, struct ei_delta_log log, int64_t version,
                       struct ei_delta_info *out, struct ei_error *e);
int ei_delta_damaged(struct ei_delta_log log, const char *name, struct ei_error *e); /* wraps */

/* ---- load.c ---- */

/* EI_NOT_FOUND: there is no table, or it does not have that version. */
int ei_delta_load(struct ei_delta_log log, int64_t version, struct ei_delta_state **out,
                  struct ei_error *e);

/* ---- checkpoint.c ---- */

/* With `files`, also its other parts and its sidecars; otherwise just its sidecar actions. */
int ei_delta_read_checkpoint(struct ei_arena *a, struct ei_delta_log log,
                             const struct ei_delta_log_file *first, bool files,
                             struct ei_delta_actions *out, struct ei_error *e);
const char *ei_delta_sidecar_name(struct ei_arena *a, struct ei_delta_action sidecar);
/* The columns of a checkpoint. An add also has the fields of `parsed`. */
struct ei_field ei_delta_checkpoint_schema(struct ei_arena *a, bool json_stats,
                                           struct ei_field_list parsed);

/* ---- format.c ---- */

struct ei_delta_table { /* the `state` of a snapshot */
    struct ei_delta_state *state;
    struct ei_delta_definition definition;
    struct ei_field partition_type;
    struct ei_delta_state *earlier; /* the last one that a diff needed, or NULL */
};

static inline struct ei_delta_table *ei_delta_table(const struct ei_table_snapshot *s) {
    return s->state;
}
static inline struct ei_delta_log ei_delta_log_of(const struct ei_table_snapshot *s) {
    return (struct ei_delta_log){&s->table, s->directory};
}
const char *ei_delta_directory(struct ei_arena *a, const char *location);
/* Without statistics. Its origin is the entry. */
int ei_delta_describe_file(struct ei_arena *a, const struct ei_table_snapshot *s,
                           const struct ei_delta_entry *entry, struct ei_table_file *out,
                           struct ei_error *e);

/* ---- history.c ---- */

int ei_delta_commits(const struct ei_table_snapshot *s, int64_t after, struct ei_table_log *out,
                     struct ei_error *e);
/* The last version up to the snapshot that was committed by then. EI_CONDITION_DELTA_TOO_LATE: all
 * were committed before. */
int ei_delta_version_at(const struct ei_table_snapshot *s, int64_t time_ms, int64_t *out,
                        struct ei_error *e);
int ei_delta_metadata_table(const struct ei_table_snapshot *s, const char *name, size_t limit,
                            struct ei_table_rows *out, struct ei_error *e);

/* ---- diff.c ---- */

int ei_delta_diff(const struct ei_table_snapshot *s, int64_t version, enum ei_diff_kind kind,
                  struct ei_table_diff *out, struct ei_error *e);

#endif
