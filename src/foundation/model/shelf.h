/* Names of files that lie elsewhere (files/far.h), and the paths under which tasks read them
 * (files/shelf.h). */
#ifndef EIDER_MODEL_SHELF_H
#define EIDER_MODEL_SHELF_H

#include "foundation/base/uri.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

#define EI_SHELF_FD 63
#define EI_SHELF_ROOT "/proc/self/fd/63/"
#define EI_SHELF_KEY_BYTES 32
#define EI_SHELF_CUT (sizeof EI_SHELF_ROOT + EI_SHELF_KEY_BYTES) /* bytes before "hdfs:" */
#define EI_STORE_TABLES "hdfs:///.eider/tables"
#define EI_STORE_WRITES "hdfs:///.eider/writes" /* what statements and jobs are writing */
#define EI_DROPPED_MARK ".dropped"              /* in the directory of a table, wherever that is */
#define EI_RETIRED_MARKS ".retired" /* likewise: an empty file for each one that was rewritten */
#define EI_MANIFEST_PREFIX "manifest-"
#define EI_DROPPED_AGE_MS 30000 /* no planning takes longer */

static inline bool ei_is_store_uri(const char *path) {
    return strncasecmp(path, "hdfs:/", 6) == 0;
}

static inline bool ei_is_far(const char *path) {
    return ei_is_store_uri(path) || ei_is_foreign_uri(path);
}

static inline bool ei_is_absolute(const char *path) {
    return path[0] == '/' || ei_is_far(path);
}

/* The bytes of "hdfs://host:9000", "hdfs:" or "s3://bucket", before the path. */
static inline size_t ei_uri_prefix(const char *uri) {
    size_t scheme = strcspn(uri, ":") + 1;
    return strncmp(uri + scheme, "//", 2) == 0 ? scheme + 2 + strcspn(uri + scheme + 2, "/")
                                               : scheme;
}

static inline bool ei_is_shelved(const char *path) {
    return strncmp(path, EI_SHELF_ROOT, sizeof EI_SHELF_ROOT - 1) == 0 &&
           strlen(path) > EI_SHELF_CUT && ei_is_far(path + EI_SHELF_CUT);
}

/* As its user knows it. */
static inline const char *ei_unshelved(const char *path) {
    return ei_is_shelved(path) ? path + EI_SHELF_CUT : path;
}

#endif
