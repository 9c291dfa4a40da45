/* Writes the parts of a FileOutput. */
#ifndef EIDER_EXECUTOR_PARTS_H
#define EIDER_EXECUTOR_PARTS_H

#include "foundation/wire/messages.h"
#include "sql/duck/engine.h"

struct ei_parts_task {
    const Eider__V1__RunTask *m;
    duckdb_connection connection;
    const char *select;    /* the stage's rows */
    const char *directory; /* of this attempt */
    /* Called for each file in that directory, and without a name for each set of positions. */
    int (*list)(void *data, const char *name, uint64_t rows, const Eider__V1__WrittenFile *details,
                struct ei_error *e);
    void *data;
};
int ei_parts_write(const struct ei_parts_task *task, struct ei_error *e);

#endif
