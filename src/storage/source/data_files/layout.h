/* What the gateway tells a task about data files, and how the task reads them. */
#ifndef EIDER_SOURCE_DATA_FILES_LAYOUT_H
#define EIDER_SOURCE_DATA_FILES_LAYOUT_H

#include "storage/schema/codec.h"
#include "storage/schema/hidden.h"
#include "storage/source/data_files/data_files.h"
#include "storage/source/parquet/native.h"

#define EI_ORDINAL_ID (-1) /* of a column with the file's place in its scan */

struct ei_constant {
    int32_t field_id;
    struct ei_value value;
};

enum ei_data_format { EI_DATA_PARQUET, EI_DATA_ORC, EI_DATA_AVRO };

struct ei_data_file {
    const char *path, *stored_path;
    uint64_t begin, end; /* see FileSlice.detail; an `end` of 0 is the file's */
    struct {
        struct ei_constant *items;
        size_t count;
    } constants;
    bool local_times;
    struct ei_table_deletes deletes;
    const struct ei_table_delete *only;
    uint64_t rows; /* by the table's metadata; 0: unknown */

    /* Set by ei_data_footer: what it holds, and the rows of its row groups. */
    enum ei_data_format format;
    uint64_t first_row, end_row;
    bool whole;
    uint64_t *deleted; /* a bit for each of those rows; NULL: all of them count */
};

struct ei_data_readers { /* of the files that are not Parquet */
    duckdb_connection c;
    struct ei_data_reader *first;
};

struct ei_data_scan {
    struct ei_arena *arena;
    struct ei_field columns;
    struct ei_file_mapping mapping;
    struct ei_data_file *items;
    size_t count;
    uint64_t handle;                 /* by which SQL finds the deleted rows; 0: it reads them too */
    struct ei_data_readers *readers; /* NULL: all files must be Parquet */
};

/* ---- layout.c ---- */

static inline struct ei_pb ei_pb_of(ProtobufCBinaryData bytes) {
    return bytes.len > 0 ? ((struct ei_pb){bytes.data, bytes.data + bytes.len}) : (struct ei_pb){0};
}
ProtobufCBinaryData ei_binary_steal(struct ei_buf *b);
void ei_data_layout_encode(Eider__V1__TableInput *in, const struct ei_field *columns,
                           const struct ei_file_mapping *mapping);
/* Fills `detail` and `delete_files` for the file of this number. */
int ei_slice_encode(const struct ei_data_plan *plan, size_t number, Eider__V1__FileSlice *out,
                    struct ei_error *e);
/* It points into both messages. `split` may be NULL. */
struct ei_data_scan ei_data_scan_decode(struct ei_arena *a, const Eider__V1__TableInput *in,
                                        const Eider__V1__Split *split);
/* The value that the field has in all rows of the file, or NULL. For lineage it is the default. */
const struct ei_value *ei_data_constant(const struct ei_data_file *f, int32_t field_id);

/* ---- select.c ---- */

/* With the row groups of the slice only. */
int ei_data_footer(struct ei_data_file *f, struct ei_pq_footer *out, struct ei_error *e);
/* The child of `parent` that stores the field, and its place; NULL if the file lacks it. */
const struct ei_pq_node *ei_data_node(const struct ei_data_scan *s,
                                      const struct ei_pq_footer *footer,
                                      const struct ei_pq_node *parent, const struct ei_field *field,
                                      size_t *place);
bool ei_data_is_julian(const struct ei_data_scan *s, const struct ei_pq_footer *footer, bool int96);
/* Appends a query for these columns with DuckDB's reader; nothing if the files have no rows. */
int ei_data_select(const struct ei_data_scan *s, struct ei_field_list columns, struct ei_buf *sql,
                   struct ei_error *e);

/* DuckDB does not say which file has a damaged page. After such an error, this reads each one
 * alone. */
void ei_data_name_damaged(duckdb_connection c, const struct ei_data_scan *s,
                          struct ei_field_list columns, struct ei_error *e);

/* ---- orc_avro.c ---- */

/* As ei_data_footer. If f->format stays Parquet, the file is neither ORC nor Avro. */
int ei_data_other_footer(struct ei_data_file *f, struct ei_pq_footer *out, struct ei_error *e);
/* Appends the call that reads these files, which have one schema. It has the columns file_index,
 * file_row_number, f0, f1, ... */
int ei_data_other_call(const struct ei_data_scan *s, size_t first, size_t count, struct ei_buf *sql,
                       struct ei_error *e);
void ei_data_readers_release(struct ei_data_readers *all);

/* ---- native.c: ei_pq_open for them ---- */
bool ei_data_open_native(struct ei_duck_table *t, const struct ei_data_scan *s,
                         struct ei_field_list columns);

/* ---- deletes.c ---- */

/* Sets `deleted` of each file that has deletes. */
int ei_data_apply_deletes(duckdb_connection c, struct ei_data_scan *s, struct ei_error *e);
/* eider_is_live(handle, the file's ordinal, the row's position) */
int ei_data_register(duckdb_connection c, struct ei_error *e);

#endif
