/* What the text of a query says about the rows that it uses of one of its tables. */
#ifndef EIDER_QUERY_PREPARE_PUSHDOWN_H
#define EIDER_QUERY_PREPARE_PUSHDOWN_H

#include "sql/query/internal.h"
#include "storage/source/source.h"

/* A table may list the field f of its struct column s as a column of its own: s, this, and f. */
#define EI_SUBFIELD_MARK "\x1f"

/* Its filters, which live in the statement's arena, hold wherever the tree reads `table`. *exact:
 * they are all of the query's conditions. Returns how often the tree reads the table. */
size_t ei_filters_find(struct ei_binder *b, struct json_object *tree,
                       const Eider__V1__TableInput *table, struct ei_scan_request *out,
                       bool *exact);

/* The columns of `table` that must equal a column of `other`, each with a query for the values that
 * are left of that one after its filters. */
struct ei_options ei_join_keys_find(struct ei_binder *b, struct json_object *tree,
                                    const Eider__V1__TableInput *table,
                                    const Eider__V1__TableInput *other);

#endif
