/* Files that lie elsewhere as plain files, for DuckDB and mappers: a link to the block where this
 * machine has it, else a file with holes, into which the ranges come that somebody wants. Gateways
 * and workers each have a shelf, and all who read it have it open as the same descriptor, so one
 * path names a file everywhere:
 *
 *   /proc/self/fd/63/KEY/hdfs://host:9000/logs/a.log
 *
 * KEY stands for this content under this name, and only who was allowed to read it knows it. From
 * any thread. */
#ifndef EIDER_FILES_SHELF_H
#define EIDER_FILES_SHELF_H

#include "storage/files/find.h"

struct ei_shelf;
int ei_shelf_create(struct ei_shelf **out, const char *directory, struct ei_agent *agent,
                    struct ei_error *e);   /* what is in it goes */
void ei_shelf_destroy(struct ei_shelf *s); /* NULL-safe */

/* ei_find_files for a URI. The files are put on the shelf, still without their bytes, and *out gets
 * their paths there. *held gets each with a NUL behind it, also on failure. */
int ei_shelf_find(struct ei_shelf *s, struct ei_agent_user who, const char *pattern,
                  struct ei_find_rules rules, struct ei_found *out, struct ei_buf *held,
                  struct ei_error *e);
/* The path for a file at another store that never changes, without a request. `identity` tells it
 * from other files that had this URI. The caller frees it. */
char *ei_shelf_immutable(struct ei_shelf *s, const char *user, const char *uri, uint64_t identity);
/* One of the workers that have its first block, for the caller to free; NULL if none is known. */
char *ei_shelf_holder(struct ei_shelf *s, const char *path, size_t turn);

void ei_shelf_let_go(struct ei_shelf *s, const char *path);
void ei_shelf_tidy(struct ei_shelf *s); /* now and then */

/* Turns the paths in a message back into the URIs that the user knows. */
void ei_shelf_restore_uris(char *message);

#endif
