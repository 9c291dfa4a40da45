/* What the endpoints of the Iceberg REST catalog share. */
#ifndef EIDER_QUERY_ICEBERG_REST_INTERNAL_H
#define EIDER_QUERY_ICEBERG_REST_INTERNAL_H

#include "sql/query/catalog/kinds.h"
#include "sql/query/iceberg_rest/server.h"
#include "storage/text/document.h"

struct ei_served {
    const struct ei_prepare_input *in;
    struct ei_arena *arena;
    struct ei_options query;
    json_object *body, *answer; /* an empty answer has the status 204 */
    struct ei_table_name name;
    const struct ei_table_definition *database, *table; /* that the path names */
    struct ei_error *e;
};
typedef int ei_served_fn(struct ei_served *r);

/* ---- server.c ---- */

bool ei_served_name_is_valid(const char *name);
const char *ei_served_namespace(json_object *levels); /* "" unless it has exactly one */
/* These look r->name up. The second fails unless it is an Iceberg table. */
ei_served_fn ei_served_find_database, ei_served_find_table;
int ei_served_run(struct ei_served *r, const struct ei_statement *s); /* one that needs no job */
int ei_served_outcome(int rc, struct ei_error *e);                    /* of an ei_catalog_write */

/* ---- namespaces.c ---- */

ei_served_fn ei_served_list_namespaces, ei_served_create_namespace, ei_served_load_namespace,
    ei_served_update_namespace, ei_served_drop_namespace, ei_served_list_tables;

/* ---- tables.c ---- */

ei_served_fn ei_served_load_table, ei_served_create_table, ei_served_register_table,
    ei_served_commit, ei_served_drop_table, ei_served_rename_table;

#endif
