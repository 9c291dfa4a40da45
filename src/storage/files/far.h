/* Files that are not on a disk of this machine, by their URIs (model/shelf.h): those of the
 * replicated store, of S3, and of other clusters' WebHDFS. It blocks; one thread at a time. */
#ifndef EIDER_FILES_FAR_H
#define EIDER_FILES_FAR_H

#include "storage/files/files.h"
#include "foundation/model/shelf.h"

struct ei_far {              /* the first five are given, the rest begins as zeros */
    struct ei_upload *store; /* with its client; NULL: the cluster has none */
    /* For whom a process of the cluster acts, and the table of accounts: her keys count at other
     * stores. NULL: those of this process. */
    const char *user, *accounts;
    const char *name;       /* that another cluster knows her by; NULL: as this process's account */
    uint64_t session;       /* whose settings count (grants.h); 0: there are none */
    const char *list_after; /* listing a directory may leave out the names before this one */
    void *curl;             /* its handle, with the open connections */
    void *guarded_curl;     /* the same for addresses that users choose */
    uint64_t guard;         /* a hash of the rules that those connections have passed */
    uint64_t requests;      /* made to other stores */
    uint64_t last_server;   /* a hash of the last one that answered */
    int64_t gave_up_us;     /* when retries were last given up; 0: a request has succeeded since */
};
void ei_far_release(struct ei_far *f);

enum ei_far_how {
    EI_FAR_EXACT,
    EI_FAR_MATCH, /* a pattern; what matches, by name */
    EI_FAR_INSIDE,
    EI_FAR_DEEP,
    /* With one of these: it can be given to ei_far_read. At other stores this, like a pattern,
     * leaves out the files of unfinished writes (files/markers.h). */
    EI_FAR_READABLE = 4,
    EI_FAR_WRITABLE = 8, /* with EI_FAR_EXACT: else it is refused */
};
/* Each as the masters list it, and with its "uri". EI_NOT_FOUND: it is not there, nothing matches.
 */
int ei_far_list(struct ei_far *f, unsigned how, const char *uri, ei_files_each each, void *data,
                struct ei_error *e);
int ei_far_look(struct ei_far *f, unsigned how, const char *uri, struct json_object **out,
                struct ei_error *e); /* of one; the caller puts it */
/* 1, 0, or -1: it is not known. */
int ei_far_exists(struct ei_far *f, const char *uri, struct ei_error *e);
bool ei_far_is_directory(struct json_object *file);
/* Of the file as it was listed, or an error. */
int ei_far_read(struct ei_far *f, struct json_object *file, uint64_t at, uint64_t bytes,
                ei_http_sink sink, void *data, struct ei_error *e);
int ei_far_get(struct ei_far *f, const char *uri, struct ei_buf *out, struct ei_error *e);
char *ei_far_shelved(struct json_object *file, const char *secret); /* its path for tasks */

/* Flags: those of names/names.h. Other stores make parents in any case, and S3 moves object by
 * object. Changes of our store wait for ei_far_flush, and are one entry of the log if they fit; the
 * first that fails is told, the others are made. A put with EI_NAME_DEEP does not look first at
 * what another store has there. */
int ei_far_put(struct ei_far *f, const char *uri, unsigned flags, ei_files_source source,
               void *data, struct ei_error *e); /* it appears whole */
int ei_far_mkdir(struct ei_far *f, const char *uri, unsigned mode, unsigned flags,
                 struct ei_error *e);
int ei_far_move(struct ei_far *f, const char *from, const char *to, unsigned flags,
                struct ei_error *e);
int ei_far_flush(struct ei_far *f, int rc, struct ei_error *e); /* or drops them, if rc is -1 */
/* These at once. */
int ei_far_move_now(struct ei_far *f, const char *from, const char *to, unsigned flags,
                    struct ei_error *e);
int ei_far_make_parent(struct ei_far *f, const char *uri,
                       struct ei_error *e); /* she may write in it */
int ei_far_put_text(struct ei_far *f, const char *uri, unsigned flags, const char *text,
                    struct ei_error *e);
int ei_far_put_bytes(struct ei_far *f, const char *uri, unsigned flags, const void *data,
                     size_t len, struct ei_error *e);
int ei_far_remove(struct ei_far *f, const char *uri,
                  struct ei_error *e); /* if it is there, whole */

#endif
