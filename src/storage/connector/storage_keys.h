/* Keys for S3 on their way from a catalog to the gateway and the workers of a job. They travel as
 * pairs with Iceberg's names, such as s3.access-key-id, and each set of them ends with its
 * "prefix". */
#ifndef EIDER_CONNECTOR_STORAGE_KEYS_H
#define EIDER_CONNECTOR_STORAGE_KEYS_H

#include "storage/connector/pairs.h"

#define EI_SECRET_STORAGE "storage" /* a purpose of secret.h; `whose` is the user */

/* From now on this process uses them for that user, for an hour at most. */
void ei_storage_keys_use(const char *user, const struct ei_buf *pairs);
int ei_storage_keys_use_sealed(const char *user, const char *sealed, struct ei_error *e);

#endif
