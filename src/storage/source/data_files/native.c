/* Data files for Eider's own Parquet scan, which takes flat columns. */
#include "storage/source/data_files/layout.h"

#include "foundation/base/mem.h"
#include "sql/duck/values.h"

#include <stdio.h>

/* The column as the scan gives it, before it is known where its values come from. */
static struct ei_pq_field output_of(struct ei_arena *a, const struct ei_field *f) {
    struct ei_pq_field out = {.width = (uint32_t)ei_duck_value_bytes(f)};
    if (f->type == EI_FIELD_STRING || f->type == EI_FIELD_BINARY)
        out.kind = f->type == EI_FIELD_STRING ? EI_PQ_TEXT : EI_PQ_BLOB;
    else if (ei_field_value_kind(f) == EI_VALUE_REAL)
        out.kind = EI_PQ_REAL;
    else if (f->type <= EI_FIELD_TIMESTAMPTZ && f->type != EI_FIELD_TIME &&
             out.width <= sizeof(int64_t))
        out.kind = EI_PQ_INTEGER;
    (void)snprintf(out.type, sizeof out.type, "%s", ei_field_duck_type(a, f));
    return out;
}

static void set_constant(struct ei_arena *a, const struct ei_field *f, struct ei_value v,
                         struct ei_pq_field *out) {
    out->values = EI_PQ_CONSTANT;
    if (v.kind == EI_VALUE_NULL || v.kind != ei_field_value_kind(f))
        return;
    void *slot = ei_arena_alloc(a, sizeof(duckdb_string_t));
    if (v.kind == EI_VALUE_BYTES)
        ei_scan_put_string(NULL, slot, 0, v.bytes, v.count, true);
    else if (f->type == EI_FIELD_FLOAT)
        *(float *)slot = (float)v.real;
    else
        memcpy(slot, &v.integer, sizeof v.integer);
    out->constant = slot;
}

/* Are the stored numbers those of the table's type, perhaps in fewer bytes? */
static bool has_same_numbers(const struct ei_field *f, const struct ei_pq_field *stored) {
    unsigned precision, scale;
    if (f->type >= EI_FIELD_BYTE && f->type <= EI_FIELD_LONG)
        return strstr(stored->type, "INT") != NULL && stored->width <= ei_duck_value_bytes(f);
    if (f->type == EI_FIELD_DECIMAL) // NOLINTNEXTLINE(cert-err34-c): the footer's reader wrote it
        return sscanf(stored->type, "DECIMAL(%u,%u)", &precision, &scale) == 2 &&
               precision <= f->precision && scale == f->scale;
    return (f->type == EI_FIELD_TIMESTAMP || f->type == EI_FIELD_TIMESTAMPTZ) &&
           (stored->physical == EI_PQ_INT96 || strstr(stored->type, "TIMESTAMP") != NULL);
}

static bool set_values(const struct ei_data_scan *s, const struct ei_data_file *file,
                       const struct ei_pq_footer *footer, const struct ei_field *f,
                       struct ei_pq_field *out) {
    const struct ei_value *constant = ei_data_constant(file, f->id);
    size_t place;
    const struct ei_pq_node *n = ei_data_node(s, footer, footer->nodes, f, &place);
    if (n != NULL && (f->id == EI_HIDDEN_ID(ROW_ID) || f->id == EI_HIDDEN_ID(ROW_VERSION)))
        return false;
    if (f->id == EI_HIDDEN_ID(POSITION) || (f->id == EI_HIDDEN_ID(ROW_ID) && constant != NULL)) {
        out->values = EI_PQ_ROW_NUMBERS;
        out->first_number = constant != NULL ? (uint64_t)constant->integer : 0;
        return out->width == sizeof out->first_number;
    }
    if (constant != NULL || n == NULL) {
        set_constant(s->arena, f, constant != NULL ? *constant : f->initial_default, out);
        return !file->local_times || f->type != EI_FIELD_TIMESTAMPTZ;
    }
    const struct ei_pq_field *stored = &footer->fields[place];
    out->physical = stored->physical;
    out->stored_bytes = n->int96 ? EI_PQ_INT96_BYTES : stored->stored_bytes;
    out->optional = stored->optional;
    out->in_millis = stored->in_millis;
    out->leaf = stored->leaf;
    return (strcmp(stored->type, out->type) == 0 || has_same_numbers(f, stored)) &&
           !((n->date || n->instant) && ei_data_is_julian(s, footer, n->int96));
}

static bool add_file(struct ei_pq_scan *scan, const struct ei_data_scan *s,
                     struct ei_data_file *file, const struct ei_field *columns,
                     const struct ei_pq_field *outputs) {
    size_t bytes = scan->column_count * sizeof *outputs;
    struct ei_pq_field *fields = memcpy(ei_arena_alloc(s->arena, bytes), outputs, bytes);
    struct ei_pq_footer footer;
    bool fits = ei_data_footer(file, &footer, &(struct ei_error){0}) == 0 &&
                file->format == EI_DATA_PARQUET;
    for (size_t i = 0; fits && i < scan->column_count; i++)
        fits = set_values(s, file, &footer, &columns[i], &fields[i]);
    for (size_t i = 0; fits && i < footer.group_count; i++) {
        const struct ei_pq_part part = {file->path, .fields = fields, .deleted = file->deleted,
                                        .first_bit = footer.groups[i].first_row - file->first_row};
        fits = ei_pq_add_part(scan, part, &footer.groups[i], footer.file_bytes);
    }
    ei_pq_footer_release(&footer);
    return fits;
}

bool ei_data_open_native(struct ei_duck_table *t, const struct ei_data_scan *s,
                         struct ei_field_list columns) {
    struct ei_pq_scan *scan = ei_calloc(1, sizeof *scan);
    struct ei_pq_field *outputs = ei_arena_calloc(s->arena, columns.count, sizeof *outputs);
    bool fits = true;
    scan->names = ei_arena_calloc(s->arena, columns.count, sizeof *scan->names);
    scan->column_count = columns.count;
    for (size_t i = 0; fits && i < columns.count; i++) {
        scan->names[i] = columns.items[i].name;
        outputs[i] = output_of(s->arena, &columns.items[i]);
        fits = outputs[i].kind != EI_PQ_UNSUPPORTED;
    }
    for (size_t i = 0; fits && i < s->count; i++)
        fits = add_file(scan, s, &s->items[i], columns.items, outputs);
    return ei_pq_finish(t, scan, fits);
}
