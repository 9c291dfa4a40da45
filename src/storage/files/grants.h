/* Settings for object stores that one user has been given: by a catalog for the files below one
 * prefix, or by a session for its own statements. From any thread. */
#ifndef EIDER_FILES_GRANTS_H
#define EIDER_FILES_GRANTS_H

#include "foundation/base/list.h"
#include "storage/files/foreign.h"

struct ei_store_grant {
    const char *user;           /* as struct ei_far has it */
    uint64_t session;           /* likewise; 0: it is a catalog's */
    const char *prefix;         /* a URI; "" for a session */
    struct ei_options settings; /* by Hadoop's names, such as fs.s3a.endpoint */
    struct ei_web_guard guard;  /* for its endpoints */
    bool trusted;               /* those may see the credentials of the cluster's account */
    bool writes;
    int64_t issued_ms; /* Unix time */
};

/* Copies it. It replaces an earlier one for the same prefix and session. */
void ei_store_grant_add(const struct ei_store_grant *g);
/* Copies the grants that cover a request into the arena; one that does not exist stays zeroed. It
 * fails if the session's is gone, since other credentials must not take its place. */
int ei_store_grants_find(const struct ei_foreign *at, bool writes, struct ei_arena *a,
                         struct ei_store_grant *catalog, struct ei_store_grant *session,
                         struct ei_error *e);

/* A command has no session: its settings are these, and then those of the JSON object in the
 * variable, by which a PySpark driver passes its own. */
#define EI_HADOOP_SETTINGS_VARIABLE "EIDER_HADOOP_SETTINGS"
void ei_store_grant_to_command(const char *name, const char *value);

#endif
