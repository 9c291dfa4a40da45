/* Files of the store as plain files, for DuckDB: a link to the block where this machine has it,
 * else a copy. Gateways and workers each have a shelf, and all who read it have it open as the same
 * descriptor, so one path names a file everywhere:
 *
 *   /proc/self/fd/63/KEY/hdfs://host:9000/logs/a.log
 *
 * KEY is signed and stands for this content under this name: only who was allowed to read it knows
 * it. From any thread. */
#ifndef EIDER_FILES_SHELF_H
#define EIDER_FILES_SHELF_H

#include "base/error.h"
#include "model/shelf.h"

#include <stddef.h>

struct ei_shelf;
struct ei_shelf *ei_shelf_create(const char *directory,
                                 const char *ca_path); /* what is in it goes */
void ei_shelf_destroy(struct ei_shelf *s);             /* NULL-safe */
/* There is a store, and this master leads. */
int ei_shelf_know(struct ei_shelf *s, const char *key, const char *master, struct ei_error *e);

/* Puts what matches hdfs://... there, if she may read it, and tells its path. It stays for a minute
 * at least. */
int ei_shelf_find(struct ei_shelf *s, const char *user, bool super, const char *pattern,
                  int (*each)(void *data, const char *path, struct ei_error *e), void *data,
                  struct ei_error *e);
/* One of the workers that have its first block, for the caller to free; NULL if none is known. */
char *ei_shelf_holder(struct ei_shelf *s, const char *path, size_t turn);
/* It stays until it is let go. The first: only if it is there, at once. */
bool ei_shelf_hold_now(struct ei_shelf *s, const char *path);
int ei_shelf_hold(struct ei_shelf *s, const char *path, struct ei_error *e);
void ei_shelf_let_go(struct ei_shelf *s, const char *path);
void ei_shelf_tidy(struct ei_shelf *s); /* now and then */

#endif
