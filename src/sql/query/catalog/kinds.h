/* The implementations of sql/catalog. The masters' catalog is the root, and each connection in it
 * attaches another one. A new kind is a folder here and a line in kinds.c. */
#ifndef EIDER_QUERY_CATALOG_KINDS_H
#define EIDER_QUERY_CATALOG_KINDS_H

#include "sql/catalog/table_catalog.h"
#include "sql/query/internal.h"

/* A catalog lives in in->arena, and keeps the pointer. */
struct ei_table_catalog *ei_masters_catalog(const struct ei_prepare_input *in);
struct ei_table_catalog *ei_paths_catalog(const struct ei_prepare_input *in);
struct ei_table_catalog *ei_database_catalog(const struct ei_prepare_input *in,
                                             const char *connection);

/* The catalog behind a connection, chosen by the scheme of its URL. */
struct ei_table_catalog *ei_catalog_attach(const struct ei_prepare_input *in,
                                           const char *connection, const char *url);

/* The message that stores the change's definition, without an asker. The caller frees it. */
Eider__V1__CatalogCreate *ei_masters_request(const struct ei_catalog_change *change);
/* The table of an open format that lies at a path. *out is NULL if there is none. */
int ei_table_at(const struct ei_prepare_input *in, struct ei_table_name name, const char *format,
                const char *path, struct ei_table_definition **out, struct ei_error *e);
/* Files as the statement's user sees them. Fails if a rule keeps the user from `path`, which may be
 * NULL. */
int ei_user_storage(const struct ei_prepare_input *in, const char *path, enum ei_action action,
                    struct ei_storage *out, struct ei_error *e);

#endif
