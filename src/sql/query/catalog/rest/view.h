/* Iceberg's views, between the JSON of the REST protocol and definitions. No I/O. */
#ifndef EIDER_QUERY_CATALOG_REST_VIEW_H
#define EIDER_QUERY_CATALOG_REST_VIEW_H

#include "sql/catalog/documents.h"

/* Fills a definition that has its name, from the view's current version. */
int ei_rest_view_read(struct ei_arena *a, json_object *metadata, struct ei_table_definition *d,
                      struct ei_error *e);
/* Fills the body of the request that creates the view, or that replaces the one with the metadata
 * `old`. */
int ei_rest_view_write(struct ei_arena *a, const struct ei_table_definition *d, json_object *old,
                       json_object *body, struct ei_error *e);

#endif
