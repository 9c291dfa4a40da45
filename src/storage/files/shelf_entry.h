/* One file of the shelf, between shelf.c (which are there) and shelf_fill.c (their bytes). */
#ifndef EIDER_FILES_SHELF_ENTRY_H
#define EIDER_FILES_SHELF_ENTRY_H

#include "storage/files/shelf_fill.h"

#include <pthread.h>

struct ei_ranges { /* in order, and apart */
    struct ei_range {
        uint64_t begin, end;
    } * items;
    size_t count, capacity;
};

struct ei_checksums { /* of the bytes that are there, in no order; they may overlap */
    struct ei_checksum {
        uint64_t begin;
        uint32_t bytes, crc;           /* EI_CHUNK_BYTES at most */
        int64_t verified_us, ctime_ns; /* when it was last right, and the file's ctime then */
    } * items;
    size_t count, capacity;
};

struct ei_shelved {
    char *path; /* on the disk */
    char *user; /* whose keys have fetched it; NULL: it is of our store */
    uint64_t bytes;
    /* under the lock: */
    char *listed;  /* as JSON */
    char *holders; /* each behind a line end */
    struct ei_ranges have;
    struct ei_checksums checksums;
    uint64_t fetched_bytes;
    int64_t used_us;
    unsigned holds, repairs;
    enum { EI_SHELVED_EMPTY, EI_SHELVED_LINKING, EI_SHELVED_SPARSE, EI_SHELVED_LINKED } state;
};

struct ei_shelf {
    char *directory, secret[EI_STORE_KEY_BYTES];
    struct ei_agent *agent;
    pthread_mutex_t lock; /* of: */
    pthread_cond_t changed;
    struct ei_map entries; /* by their paths */
    struct ei_map lasting; /* URI of a table's file, which never changes -> its entry */
    uint64_t fetched_bytes, quota_bytes;
};

/* Held; it is asked for if it is not there. */
struct ei_shelved *ei_shelf_hold(struct ei_shelf *s, struct ei_far *f, struct ei_shelf_want *want,
                                 struct ei_error *e);
/* As it is listed now, if it is still the same. */
int ei_shelf_look(struct ei_far *f, const char *path, struct json_object **file,
                  struct ei_error *e);

/* ---- shelf_checksums.c ---- */
void ei_checksums_add(struct ei_checksums *list, uint64_t begin, uint32_t bytes, uint32_t crc);
/* Are the bytes in this range right? Not under the lock. Without `may_read` only if that is known.
 */
bool ei_shelf_verify(struct ei_shelf *s, struct ei_shelved *entry, int fd, struct ei_range range,
                     bool may_read);

#endif
