/* The two metastores, Hive and Glue, behind one call. Operations, requests and replies are those of
 * Glue's API; hive.c translates them to Thrift. */
#ifndef EIDER_QUERY_CATALOG_METASTORE_H
#define EIDER_QUERY_CATALOG_METASTORE_H

#include "sql/query/catalog/external/external.h"

/* Returns as ei_catalog_write does, with EI_NOT_FOUND, EI_EXISTS and EI_STALE for those refusals.
 * It may edit the request, and *reply is held. */
typedef int ei_metastore_call(struct ei_external *x, const char *operation, json_object *request,
                              json_object **reply, struct ei_error *e);
ei_metastore_call ei_hive_call, ei_glue_call;

/* The exclusive lock on a table that Iceberg's clients take for a commit. Unlock after a failure
 * too. */
int ei_hive_lock(struct ei_external *x, struct ei_table_name name, int64_t *lock,
                 struct ei_error *e);
void ei_hive_unlock(struct ei_external *x, int64_t lock);

const char *ei_metastore_user(const struct ei_external *x); /* as other systems know the user */

#endif
