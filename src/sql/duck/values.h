/* Typed values from and to DuckDB's vectors, which have the DuckDB type of their field. */
#ifndef EIDER_DUCK_VALUES_H
#define EIDER_DUCK_VALUES_H

#include "sql/duck/api.h"
#include "storage/schema/schema.h"

/* Row i goes to out[i * stride]. Bytes and items are copied into the arena. */
void ei_duck_get_values(struct ei_arena *a, const struct ei_field *type, duckdb_vector v,
                        size_t rows, struct ei_value *out, size_t stride);
/* Fills a fresh vector. A value of the wrong kind becomes NULL. False: DuckDB has no memory. */
bool ei_duck_put_values(const struct ei_field *type, const struct ei_value *values, size_t rows,
                        duckdb_vector v);
size_t ei_duck_value_bytes(const struct ei_field *type); /* of a primitive one in a vector */

/* Runs a query with the columns of `schema`. A row is valid during the call of `each`. */
int ei_duck_each_row(duckdb_connection c, const char *sql, const struct ei_field *schema,
                     int (*each)(void *data, const struct ei_value *row, struct ei_error *e),
                     void *data, struct ei_error *e);
/* The same into out->items, for out->schema. */
int ei_duck_query_rows(duckdb_connection c, const char *sql, struct ei_table_rows *out,
                       struct ei_error *e);

#endif
