/* How a Delta log refers to data files and deletion vectors. No I/O. */
#ifndef EIDER_TABLE_DELTA_PATHS_H
#define EIDER_TABLE_DELTA_PATHS_H

#include "storage/schema/file.h"
#include "storage/table/delta/actions.h"

#define EI_DELTA_UUID_BYTES 16

bool ei_delta_path_is_absolute(const char *stored);
/* Absolute, decoded and without "file:". */
const char *ei_delta_path_resolve(struct ei_arena *a, const char *directory, const char *stored);
/* The reverse. It is relative if it lies below the directory, which may be NULL. */
const char *ei_delta_path_store(struct ei_arena *a, const char *directory, const char *path);
/* As Hadoop prints a path: with a scheme, and not encoded. */
const char *ei_delta_path_qualify(struct ei_arena *a, const char *path);

/* *out is NULL if the file has no deletion vector. */
int ei_delta_vector_locate(struct ei_arena *a, const char *directory, const struct ei_delta_file *f,
                           const struct ei_table_delete **out, struct ei_error *e);
/* Of the vector file with this UUID: its pathOrInlineDv, and its path. */
const char *ei_delta_vector_place(struct ei_arena *a, const void *uuid);
const char *ei_delta_vector_path(struct ei_arena *a, const char *directory, const void *uuid);

#endif
