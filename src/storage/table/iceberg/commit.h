/* One attempt to change an Iceberg table. Its parts write their files and add to one request, which
 * then takes effect as a whole or not at all. */
#ifndef EIDER_ICEBERG_COMMIT_H
#define EIDER_ICEBERG_COMMIT_H

#include "storage/table/iceberg/table.h"
#include "storage/table/transaction.h"

#define EI_ICEBERG_AUDIT_ID "wap.id"      /* in the summary of a staged snapshot */
#define EI_ICEBERG_FILE_BYTES (512 << 20) /* the default target size of data files */

struct ei_iceberg_commit {
    const struct ei_iceberg_table *base;
    struct ei_iceberg_table table; /* the base with this commit's schema, spec and properties */
    json_object *request;
    const char *id; /* a UUID, which all attempts share */
    const char *branch;
    uint64_t salt;              /* in the names of this attempt's files */
    struct ei_strings written;  /* to be deleted if it fails */
    struct ei_strings obsolete; /* to be deleted if it succeeds */
    struct ei_iceberg_metadata result;
    const char *result_file; /* NULL if a REST catalog has written it */
    struct ei_arena memory;
};

/* ---- commit.c ---- */

/* Takes the request over, and applies what it has so far to c->table. Release *c in any case. */
int ei_iceberg_commit_init(struct ei_iceberg_commit *c, const struct ei_iceberg_table *base,
                           json_object *request, const char *id, struct ei_error *e);
void ei_iceberg_commit_release(struct ei_iceberg_commit *c);
/* Where new "data" or "metadata" files go. NULL: it failed. */
const char *ei_iceberg_commit_directory(struct ei_iceberg_commit *c, const char *kind,
                                        struct ei_error *e);
/* Writes a file with a new name there. Returns its path as the metadata is to spell it, or NULL. */
const char *ei_iceberg_commit_file(struct ei_iceberg_commit *c, const char *kind,
                                   const char *prefix, const char *suffix,
                                   const struct ei_buf *bytes, struct ei_error *e);
/* Notes a file of the metadata as obsolete. False: it is not one that may be deleted. */
bool ei_iceberg_commit_retire(struct ei_iceberg_commit *c, const char *stored);
/* Sends the request, unless it has no updates. Fails as the `commit` of a table writer does. */
int ei_iceberg_commit_send(struct ei_iceberg_commit *c, const struct ei_table_pointer *pointer,
                           struct ei_error *e);
void ei_iceberg_commit_undo(struct ei_iceberg_commit *c); /* deletes its files */
/* It follows from the commit's id, so that a commit whose answer was lost can be found. */
int64_t ei_iceberg_snapshot_id(const char *commit_id);

/* ---- define.c. No I/O. ---- */

/* Gives new fields their ids, and adds the updates that make t->metadata the table's. */
int ei_iceberg_define(struct ei_transaction *t, const struct ei_iceberg_metadata *base,
                      json_object *request, struct ei_error *e);
/* The same for the body of a REST request that creates a table. Its fields get new ids. */
int ei_iceberg_define_new(json_object *body, const char *location, const char *uuid,
                          json_object *request, struct ei_error *e);
struct ei_terms ei_iceberg_sort_terms(struct ei_arena *a, const struct ei_field *schema,
                                      json_object *order);

/* ---- snapshot.c ---- */

struct ei_iceberg_tally {
    int64_t files[3], rows[3]; /* by content */
    int64_t vectors, bytes;
};

/* What a new snapshot changes. Zeroed is nothing. */
struct ei_iceberg_delta {
    const char *operation; /* NULL: it follows from the files */
    bool staged;           /* no branch moves to it */
    bool restarts;         /* it has no parent */
    struct ei_iceberg_entries added;
    struct ei_file_group removed;            /* data files; the deletes of only them go too */
    struct ei_map removed_deletes;           /* by ei_iceberg_delete_key */
    struct ei_map *needed_deletes;           /* likewise; if it is set, all others go */
    struct ei_options summary;               /* what the writer adds to it */
    const struct ei_iceberg_spec *clustered; /* its manifests are rewritten by partition; or NULL */
    bool optional;                           /* no snapshot is made if nothing changes */

    /* What was done. */
    struct ei_iceberg_tally gained, lost;
    struct ei_map partitions;
    int64_t created_manifests, kept_manifests, replaced_manifests;
};
void ei_iceberg_delta_release(struct ei_iceberg_delta *d);
const char *ei_iceberg_delete_key(struct ei_arena *a, const struct ei_iceberg_entry *f);
/* Writes the manifests and the manifest list, and moves c->branch. */
int ei_iceberg_add_snapshot(struct ei_iceberg_commit *c, struct ei_iceberg_delta *d,
                            struct ei_error *e);

/* ---- summary.c. No I/O. ---- */

void ei_iceberg_count_file(struct ei_iceberg_delta *d, const struct ei_iceberg_entry *f);
json_object *ei_iceberg_summary(const struct ei_iceberg_delta *d,
                                const struct ei_iceberg_snapshot *parent);

/* ---- entries.c ---- */

void ei_iceberg_add_data_files(struct ei_iceberg_commit *c, struct ei_new_files files,
                               struct ei_iceberg_delta *d);
/* Writes the deleted positions of each file, with the earlier ones that they replace. A file whose
 * `rows` is NULL only has all of its position deletes merged. */
int ei_iceberg_add_deletes(struct ei_iceberg_commit *c, const struct ei_marked_file *files,
                           size_t count, struct ei_iceberg_delta *d, struct ei_error *e);

/* ---- writer.c ---- */

extern const struct ei_table_writer ei_iceberg_writer;

#endif
