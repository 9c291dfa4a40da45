/* Numbers that stand for our objects inside SQL text. They are random, so a statement cannot name
 * an object that was not given to it, and live as long as the object is of use. */
#ifndef EIDER_DUCK_HANDLES_H
#define EIDER_DUCK_HANDLES_H

#include "sql/duck/api.h"

#include <stdint.h>

enum ei_handle_kind {
    EI_HANDLE_SINK = 1,
    EI_HANDLE_SOURCE,
    EI_HANDLE_ARROW,
    EI_HANDLE_PYTHON,
    EI_HANDLE_PACKED,
    EI_HANDLE_PARQUET,
    EI_HANDLE_SIEVE,
    EI_HANDLE_SCAN,
    EI_HANDLE_DATA_FILES,
    EI_HANDLE_PHANTOM
};

uint64_t ei_handle_add(enum ei_handle_kind kind, void *object);
void *ei_handle_get(enum ei_handle_kind kind, uint64_t handle); /* NULL if unknown */
void ei_handle_remove(uint64_t handle);

/* A table function of one such number, which is told the columns that are needed. local_init may be
 * NULL. */
int ei_handle_register_table(duckdb_connection c, const char *name,
                             duckdb_table_function_bind_t bind, duckdb_table_function_init_t init,
                             duckdb_table_function_init_t local_init,
                             duckdb_table_function_t function, struct ei_error *e);
/* While a table function is bound: what its number stands for, or NULL. */
void *ei_handle_of_call(duckdb_bind_info info, enum ei_handle_kind kind);

#endif
