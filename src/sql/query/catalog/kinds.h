/* The implementations of sql/catalog. The masters' catalog is the root, and each connection in it
 * attaches another one. So may the settings of a Spark session. See README.md. */
#ifndef EIDER_QUERY_CATALOG_KINDS_H
#define EIDER_QUERY_CATALOG_KINDS_H

#include "sql/catalog/table_catalog.h"
#include "sql/query/internal.h"
#include "sql/query/catalog/setting.h"

/* A catalog lives in in->arena, and keeps the pointer. */
struct ei_table_catalog *ei_masters_catalog(const struct ei_prepare_input *in);
struct ei_table_catalog *ei_paths_catalog(const struct ei_prepare_input *in);
struct ei_table_catalog *ei_database_catalog(const struct ei_prepare_input *in,
                                             const char *connection);

/* *out stays NULL if the name, which it keeps, is that of no catalog. */
int ei_catalog_attach(const struct ei_prepare_input *in, const char *name,
                      struct ei_table_catalog **out, struct ei_error *e);
/* An external catalog from its `sealed` settings, or NULL. */
struct ei_table_catalog *ei_catalog_reopen(const struct ei_prepare_input *in, const char *sealed,
                                           struct ei_error *e);
/* The settings of a new connection as pairs, and its URL without secrets. 1: it is no catalog's
 * URL. */
int ei_catalog_connection(const struct ei_prepare_input *in, const struct ei_statement *s,
                          struct ei_buf *pairs, struct ei_buf *shown, struct ei_error *e);
int ei_catalog_spark_settings(const struct ei_prepare_input *in, struct ei_options *out,
                              struct ei_error *e);
/* Gives a job the storage credentials that its statement has got from catalogs. */
int ei_catalog_equip_job(const struct ei_prepare_input *in, Eider__V1__JobSpec *job,
                         struct ei_error *e);
/* Hands the session's settings for object stores to this process's clients, and returns the number
 * by which they know them; 0 if it has none. */
uint64_t ei_storage_session(const struct ei_prepare_input *in);

/* The message that stores the change's definition, without an asker. The caller frees it. */
Eider__V1__CatalogCreate *ei_masters_request(const struct ei_catalog_change *change);
/* The table of an open format that lies at a path. *out is NULL if there is none. */
int ei_table_at(const struct ei_prepare_input *in, struct ei_table_name name, const char *format,
                const char *path, struct ei_table_definition **out, struct ei_error *e);
/* Files as the statement's user sees them. Fails if a rule keeps the user from `path`, which may be
 * NULL. */
int ei_user_storage(const struct ei_prepare_input *in, const char *path, enum ei_action action,
                    struct ei_storage *out, struct ei_error *e);
/* Unlike ei_storage_mkdirs, it leaves a marker in S3, so that the directory exists while it is
 * empty. */
int ei_make_directory(const struct ei_storage *s, const char *path, struct ei_error *e);

#endif
