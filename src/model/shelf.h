/* Paths under which tasks read files of the replicated store: files/shelf.h. */
#ifndef EIDER_MODEL_SHELF_H
#define EIDER_MODEL_SHELF_H

#include <stdbool.h>
#include <string.h>
#include <strings.h>

#define EI_SHELF_FD 63
#define EI_SHELF_ROOT "/proc/self/fd/63/"
#define EI_SHELF_KEY_BYTES 32
#define EI_SHELF_CUT (sizeof EI_SHELF_ROOT + EI_SHELF_KEY_BYTES) /* bytes before "hdfs:" */

static inline bool ei_is_store_uri(const char *path) {
    return strncasecmp(path, "hdfs:/", 6) == 0;
}

static inline bool ei_is_shelved(const char *path) {
    return strncmp(path, EI_SHELF_ROOT, sizeof EI_SHELF_ROOT - 1) == 0 &&
           strlen(path) > EI_SHELF_CUT && ei_is_store_uri(path + EI_SHELF_CUT);
}

#endif
