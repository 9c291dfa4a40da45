/* The settings of an external catalog, under the names that Iceberg gives them. They come from the
 * URL of a connection, or from Spark's configuration. No error quotes a value that may be a secret.
 */
#ifndef EIDER_CATALOG_SETTINGS_H
#define EIDER_CATALOG_SETTINGS_H

#include "sql/catalog/table_catalog.h"

#define EI_ONLY_ICEBERG "only-iceberg" /* "true": a metastore is used as an Iceberg catalog */

bool ei_catalog_url_is_known(const char *url);
/* `password` may be NULL. Unless the URL `is_secret` itself, it may not contain a secret. */
int ei_catalog_settings_of_url(struct ei_arena *a, const char *url, bool is_secret,
                               const char *password, struct ei_options *out, struct ei_error *e);
const char *ei_catalog_url_shown(struct ei_arena *a, const char *url); /* without its parameters */

/* Does this setting of Spark configure a catalog, or the plain files of its tables? */
bool ei_catalog_is_spark_setting(const char *key);
/* *out stays empty if `spark` defines no external catalog of this name. */
int ei_catalog_settings_of_spark(struct ei_arena *a, struct ei_options spark, const char *name,
                                 struct ei_options *out, struct ei_error *e);

bool ei_catalog_setting_is_secret(const char *key);
/* A location as Eider names it, without file: and a final slash. NULL and "" give NULL. */
const char *ei_catalog_path(struct ei_arena *a, const char *location);
const char *ei_catalog_uri(struct ei_arena *a, const char *path); /* the reverse */

#endif
