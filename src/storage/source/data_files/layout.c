/* TableInput.layout and FileSlice.detail, as protobuf messages with the field numbers below. */
#include "storage/source/data_files/layout.h"

#include "foundation/base/mem.h"
#include "foundation/model/shelf.h"

#include <stdlib.h>

enum { COLUMNS = 1, BY_ID, SPARK_CALENDARS, DROPPED };
enum { ROWS = 1, FIELD_ID, CONSTANT, LOCAL_TIMES, STORED_PATH, DELETE, ONLY };
enum { KIND = 1, FILE_NUMBER, OFFSET, LENGTH, INLINE, KEY };

ProtobufCBinaryData ei_binary_steal(struct ei_buf *b) {
    size_t len = b->len;
    return (ProtobufCBinaryData){len, (uint8_t *)ei_buf_steal(b)};
}

void ei_data_layout_encode(Eider__V1__TableInput *in, const struct ei_field *columns,
                           const struct ei_file_mapping *mapping) {
    struct ei_buf out = {0};
    ei_field_encode(&out, COLUMNS, columns);
    ei_pb_put_number(&out, BY_ID, mapping->by_id);
    ei_pb_put_number(&out, SPARK_CALENDARS, mapping->spark_calendars);
    for (size_t i = 0; i < mapping->dropped.count; i++)
        ei_field_encode(&out, DROPPED, &mapping->dropped.items[i]);
    in->layout = ei_binary_steal(&out);
}

/* ---- a file, in the gateway ---- */

static void put_constant(struct ei_buf *out, int32_t field_id, struct ei_value v) {
    ei_pb_put_number(out, FIELD_ID, (uint32_t)field_id);
    ei_value_encode(out, CONSTANT, v);
}

static void put_partition(struct ei_buf *out, const struct ei_field *column,
                          const struct ei_table_file *f) {
    struct ei_value *values = ei_calloc(column->children.count + 1, sizeof *values);
    for (size_t i = 0; i < column->children.count; i++)
        for (size_t k = 0; f->spec != NULL && k < f->spec->count; k++)
            if (f->spec->items[k].id == column->children.items[i].id)
                values[i] = f->partition[k];
    put_constant(out, column->id, ei_value_items(values, column->children.count));
    free(values);
}

static void put_hidden(struct ei_buf *out, const struct ei_field *column,
                       const struct ei_table_file *f, size_t number) {
    const char *change = f->change == EI_ROWS_INSERTED ? "insert" : "delete";
    const struct ei_value first_row_id =
        f->has_row_ids ? ei_value_integer(f->first_row_id) : EI_NULL_VALUE;
    const struct ei_value sequence = f->has_row_ids ? ei_value_integer(f->sequence) : EI_NULL_VALUE;
    const struct ei_value values[EI_HIDDEN_COUNT] = {
        [EI_HIDDEN_CHANGE_TYPE] = ei_value_string(f->change == EI_ROWS_LABELLED ? NULL : change),
        [EI_HIDDEN_COMMIT_VERSION] = ei_value_integer(f->commit.version),
        [EI_HIDDEN_COMMIT_TIME] = ei_value_integer((int64_t)((uint64_t)f->commit.time_ms * 1000)),
        [EI_HIDDEN_COMMIT_ORDINAL] = ei_value_integer(f->commit.ordinal),
        [EI_HIDDEN_FILE] = ei_value_integer((int64_t)number),
        [EI_HIDDEN_ROW_ID] = first_row_id,
        [EI_HIDDEN_ROW_VERSION] = sequence,
        [EI_HIDDEN_STORED_PATH] =
            ei_value_string(f->stored_path != NULL ? f->stored_path : f->path),
        [EI_HIDDEN_FILE_BYTES] = ei_value_integer(f->bytes),
        [EI_HIDDEN_FILE_TIME] = ei_value_integer((int64_t)((uint64_t)f->modified_ms * 1000)),
        [EI_HIDDEN_FIRST_ROW_ID] = first_row_id,
        [EI_HIDDEN_SEQUENCE] = sequence,
        [EI_HIDDEN_SPEC] = ei_value_integer(f->spec != NULL ? f->spec->id : 0)};
    for (enum ei_hidden_column i = 0; i < EI_HIDDEN_COUNT; i++)
        if (ei_hidden_id(i) == column->id && values[i].kind != EI_VALUE_NULL)
            put_constant(out, column->id, values[i]);
    if (column->id == EI_HIDDEN_ID(PARTITION))
        put_partition(out, column, f);
}

static int put_delete(const struct ei_data_plan *plan, uint32_t number,
                      const struct ei_table_delete *d, Eider__V1__FileSlice *slice,
                      struct ei_buf *out, struct ei_error *e) {
    struct ei_buf body = {0};
    if (d->path != NULL) {
        const char *path = plan->locate(plan->data, d->path, d->bytes, e);
        if (path == NULL)
            return -1;
        ei_pb_put_number(&body, FILE_NUMBER, slice->n_delete_files);
        slice->delete_files =
            ei_realloc(slice->delete_files, (slice->n_delete_files + 1) * sizeof(char *));
        slice->delete_files[slice->n_delete_files++] = ei_strdup(path);
    } else {
        ei_pb_put_bytes(&body, INLINE, d->data, (size_t)d->length);
    }
    ei_pb_put_number(&body, KIND, d->kind);
    ei_pb_put_number(&body, OFFSET, (uint64_t)d->offset);
    ei_pb_put_number(&body, LENGTH, (uint64_t)d->length);
    for (size_t i = 0; i < d->equality_count; i++)
        ei_pb_put_number(&body, KEY, (uint32_t)d->equality_ids[i]);
    ei_pb_put_message(out, number, &body);
    return 0;
}

int ei_slice_encode(const struct ei_data_plan *plan, size_t number, Eider__V1__FileSlice *out,
                    struct ei_error *e) {
    const struct ei_table_file *f = &plan->files[number];
    const struct ei_field_list columns = plan->columns->children;
    struct ei_buf b = {0};
    bool by_position = false;
    ei_pb_put_number(&b, ROWS, f->rows > 0 ? (uint64_t)f->rows : 0);
    for (size_t i = 0; f->spec != NULL && i < f->spec->count; i++)
        if (f->spec->items[i].transform == EI_TRANSFORM_IDENTITY)
            put_constant(&b, f->spec->items[i].source_id, f->partition[i]);
    for (size_t i = columns.count; i > 0 && columns.items[i - 1].id < 0; i--)
        put_hidden(&b, &columns.items[i - 1], f, number);
    if (f->local_times)
        ei_pb_put_number(&b, LOCAL_TIMES, 1);
    int rc = f->only != NULL ? put_delete(plan, ONLY, f->only, out, &b, e) : 0;
    for (size_t i = 0; rc == 0 && i < f->deletes.count; i++) {
        by_position |= f->deletes.items[i]->kind == EI_DELETE_POSITIONS;
        rc = put_delete(plan, DELETE, f->deletes.items[i], out, &b, e);
    }
    if (by_position)
        ei_pb_put_text(&b, STORED_PATH, f->stored_path != NULL ? f->stored_path : f->path);
    out->detail = ei_binary_steal(&b);
    return rc;
}

/* ---- in the task ---- */

static const struct ei_table_delete *
decode_delete(struct ei_arena *a, const Eider__V1__FileSlice *slice, struct ei_pb m) {
    struct ei_table_delete *d = ei_arena_calloc(a, 1, sizeof *d);
    struct ei_pb data = ei_pb_message(m, INLINE);
    uint64_t file = ei_pb_number(m, FILE_NUMBER, UINT64_MAX);
    if (file >= slice->n_delete_files) {
        *d = (struct ei_table_delete){EI_DELETE_VECTOR, .data = data.at,
                                      .length = (int64_t)ei_pb_len(data)};
        return d;
    }
    int32_t *keys = ei_arena_calloc(a, ei_pb_len(m), sizeof *keys);
    *d = (struct ei_table_delete){
        (enum ei_delete_kind)ei_pb_number(m, KIND, 0), slice->delete_files[file],
        .offset = (int64_t)ei_pb_number(m, OFFSET, 0),
        .length = (int64_t)ei_pb_number(m, LENGTH, 0), .equality_ids = keys};
    for (struct ei_pb_field f; ei_pb_next(&m, &f);)
        if (f.number == KEY)
            keys[d->equality_count++] = (int32_t)f.value;
    return d;
}

static struct ei_data_file decode_file(struct ei_arena *a, const Eider__V1__FileSlice *slice) {
    struct ei_data_file out = {slice->path, ei_unshelved(slice->path), slice->begin, slice->end};
    struct ei_pb m = ei_pb_of(slice->detail);
    int32_t id = EI_HIDDEN_ID(PATH);
    EI_LIST_ADD(a, &out.constants, ((struct ei_constant){id, ei_value_string(out.stored_path)}));
    for (struct ei_pb_field f; ei_pb_next(&m, &f);) {
        if (f.number == ROWS)
            out.rows = f.value;
        else if (f.number == FIELD_ID)
            id = (int32_t)f.value;
        else if (f.number == CONSTANT)
            EI_LIST_ADD(a, &out.constants, ((struct ei_constant){id, ei_value_decode(a, f.body)}));
        else if (f.number == LOCAL_TIMES)
            out.local_times = true;
        else if (f.number == STORED_PATH)
            out.stored_path = ei_value_copy(a, ei_value_bytes(f.body.at, ei_pb_len(f.body))).bytes;
        else if (f.number == DELETE)
            EI_LIST_ADD(a, &out.deletes, decode_delete(a, slice, f.body));
        else if (f.number == ONLY)
            out.only = decode_delete(a, slice, f.body);
    }
    if (out.end == out.rows) /* no row is lost if the count was too low */
        out.end = 0;
    return out;
}

struct ei_data_scan ei_data_scan_decode(struct ei_arena *a, const Eider__V1__TableInput *in,
                                        const Eider__V1__Split *split) {
    struct ei_pb m = ei_pb_of(in->layout);
    struct ei_data_scan s = {a, ei_field_decode(a, ei_pb_message(m, COLUMNS))};
    s.mapping.by_id = ei_pb_number(m, BY_ID, 0) != 0;
    s.mapping.spark_calendars = ei_pb_number(m, SPARK_CALENDARS, 0) != 0;
    for (struct ei_pb_field f; ei_pb_next(&m, &f);)
        if (f.number == DROPPED)
            EI_LIST_ADD(a, &s.mapping.dropped, ei_field_decode(a, f.body));
    for (size_t i = 0; split != NULL && i < split->n_slices; i++)
        EI_LIST_ADD(a, &s, decode_file(a, split->slices[i]));
    return s;
}

const struct ei_value *ei_data_constant(const struct ei_data_file *f, int32_t field_id) {
    for (size_t i = 0; i < f->constants.count; i++)
        if (f->constants.items[i].field_id == field_id)
            return &f->constants.items[i].value;
    return NULL;
}
