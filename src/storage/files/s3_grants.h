/* Keys for S3 that a catalog has given to one user, for the files below one prefix. They take the
 * place of that user's own keys there. From any thread. */
#ifndef EIDER_FILES_S3_GRANTS_H
#define EIDER_FILES_S3_GRANTS_H

#include "storage/files/s3.h"

struct ei_s3_grant {
    const char *user;                                                  /* as struct ei_far has it */
    const char *prefix;                                                /* a URI */
    const char *key, *secret, *token, *region, *endpoint, *addressing; /* NULL: the user's own */
    struct ei_web_guard guard;                                         /* for its endpoint */
    bool trusted; /* that endpoint may see requests with the user's own keys */
    bool writes;
    int64_t issued_ms, expires_ms; /* Unix time */
};

/* Copies it. It replaces an earlier one for the same prefix. */
void ei_s3_grant_add(const struct ei_s3_grant *g);
/* The keys for a request, which the caller destroys; NULL if no grant covers it. */
struct ei_s3_keys *ei_s3_grant_find(const struct ei_foreign *at, const struct ei_s3_keys *own,
                                    bool writes);

#endif
