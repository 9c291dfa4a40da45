/* What names.c shares with databases.c. */
#ifndef EIDER_QUERY_PREPARE_NAMES_H
#define EIDER_QUERY_PREPARE_NAMES_H

#include "sql/query/internal.h"
#include "sql/statement/definition.h"

/* What USE has chosen. A part is NULL if it is the default one. */
struct ei_table_name ei_database_in_use(const struct ei_prepare_input *in);
/* In name.catalog, or else in the masters' catalog. *out is NULL if there is none. */
int ei_catalog_get(const struct ei_prepare_input *in, enum ei_catalog_space space,
                   struct ei_table_name name, const struct ei_table_definition **out,
                   struct ei_error *e);
int ei_database_missing(const char *database, struct ei_error *e);

#endif
