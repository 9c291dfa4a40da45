/* Settings and keys for object stores on their way from a catalog or a session to the gateway and
 * the workers of a job. They travel as pairs: a catalog's with Iceberg's names, such as
 * s3.access-key-id, and a session's with Hadoop's. Each set of them ends with its "prefix". */
#ifndef EIDER_CONNECTOR_STORAGE_KEYS_H
#define EIDER_CONNECTOR_STORAGE_KEYS_H

#include "storage/connector/pairs.h"

#define EI_SECRET_STORAGE "storage" /* a purpose of secret.h; `whose` is the user */

/* From now on this process uses them for that user (files/grants.h). Returns the number of the
 * session among them, or 0. */
uint64_t ei_storage_keys_use(const char *user, const struct ei_buf *pairs);
int ei_storage_keys_use_sealed(const char *user, const char *sealed, uint64_t *session,
                               struct ei_error *e);

#endif
