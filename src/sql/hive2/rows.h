/* Rows that wait for a client, column by column and already in the bytes of the wire. */
#ifndef EIDER_HIVE2_ROWS_H
#define EIDER_HIVE2_ROWS_H

#include "sql/exchange/block.h"
#include "sql/runtime/files/zone.h"
#include "sql/runtime/types/type.h"

struct ei_hive_column {
    enum ei_spark_kind kind;
    struct ei_buf values, nulls; /* nulls: a byte for each row */
    size_t at;                   /* in `values`, of the next row to be read */
};

struct ei_hive_rows { /* zeroed: no columns yet */
    struct ei_hive_column *columns;
    size_t column_count;
    uint64_t first, next, end; /* row numbers: the first that is kept, and the next to be read */
};

void ei_hive_rows_init(struct ei_hive_rows *r, const struct ei_spark_field *fields, size_t count);
void ei_hive_rows_release(struct ei_hive_rows *r);
size_t ei_hive_rows_bytes(const struct ei_hive_rows *r);
size_t ei_hive_rows_unread_bytes(const struct ei_hive_rows *r);

/* `vectors` has the tree of vectors of each field. Timestamps are written in `zone`. */
int ei_hive_rows_add(struct ei_hive_rows *r, const struct ei_spark_field *fields,
                     const struct ei_vector *const *vectors, uint64_t count,
                     const struct ei_zone *zone, struct ei_error *e);
struct ei_hive_cell { /* zeroed: NULL */
    const char *text; /* of a string; not NULL for any other value */
    int64_t number;
};
void ei_hive_rows_add_cells(struct ei_hive_rows *r, const struct ei_hive_cell *cells);
/* Appends all of `from`, which is left without rows. */
void ei_hive_rows_move(struct ei_hive_rows *r, struct ei_hive_rows *from);
void ei_hive_rows_drop_read(struct ei_hive_rows *r);

/* `row` is from `first` to `end`. */
void ei_hive_rows_seek(struct ei_hive_rows *r, uint64_t row);
/* Reads the next rows, at most `count`, as a TRowSet. */
void ei_hive_rows_put(struct ei_hive_rows *r, uint64_t count, struct ei_buf *out);

/* values.c: the text of a value that is not NULL. False: its type has none. */
bool ei_hive_value_text(struct ei_buf *out, const struct ei_spark_type *t,
                        const struct ei_vector *v, uint64_t row, const struct ei_zone *zone);

#endif
