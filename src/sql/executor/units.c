/* Units: the slices of files by which rows are kept in memory. The planner joins neighbours where
 * it wants fewer tasks; they are taken apart again here, or each plan would keep rows of its own.
 */
#include "foundation/base/hash.h"
#include "foundation/base/mem.h"
#include "foundation/wire/pb.h"
#include "sql/executor/internal.h"

#include <inttypes.h>

size_t ei_units_of(const Eider__V1__Split *split, Eider__V1__FileSlice **out) {
    size_t count = 0, capacity = 0;
    *out = NULL;
    for (size_t i = 0; i < split->n_slices; i++) {
        const Eider__V1__FileSlice *s = split->slices[i];
        for (size_t k = 0; k <= s->n_cuts; k++) {
            EI_GROW(*out, count, capacity);
            Eider__V1__FileSlice *unit = &(*out)[count++];
            *unit = *s;
            unit->begin = k == 0 ? s->begin : s->cuts[k - 1];
            unit->end = k == s->n_cuts ? s->end : s->cuts[k];
            unit->bytes = s->bytes / (s->n_cuts + 1);
            unit->n_cuts = 0;
        }
    }
    return count;
}

bool ei_unit_identity(const Eider__V1__TableInput *in, const Eider__V1__FileSlice *s,
                      bool however_young, struct ei_buf *out) {
    Eider__V1__FileSlice slice = *s, *slices = &slice;
    Eider__V1__Split one = EIDER__V1__SPLIT__INIT;
    one.slices = &slices;
    one.n_slices = 1;
    return ei_source_identity(in, &one, however_young, out);
}

char *ei_unit_name(const Eider__V1__TableInput *in, const Eider__V1__FileSlice *s,
                   const char *more) {
    struct ei_buf text = {0};
    ei_buf_printf(&text, "%s|%s|%s|%s|%s|%u|%s|%" PRIu64 "|%" PRIu64 "|%" PRIu64 "|%" PRId64, more,
                  in->source, in->options, in->first_options, in->path_column, in->path_cut,
                  s->path, s->begin, s->end, s->file_size, s->file_mtime_ns);
    for (size_t i = 0; i < in->n_properties; i++)
        ei_buf_printf(&text, "|%s=%s", in->properties[i]->key, in->properties[i]->value);
    for (size_t i = 0; i < in->n_columns; i++)
        ei_buf_printf(&text, "|%s %s", in->columns[i]->name, in->columns[i]->type);
    ei_pb_put_bytes(&text, 1, in->layout.data, in->layout.len);
    ei_pb_put_bytes(&text, 2, s->detail.data, s->detail.len);
    for (size_t i = 0; i < s->n_delete_files; i++)
        ei_pb_put_text(&text, 3, s->delete_files[i]);
    char *name = ei_asprintf("c_%016" PRIx64 "%08" PRIx32, ei_hash_bytes(text.data, text.len),
                             ei_crc32c(0, text.data, text.len));
    ei_buf_release(&text);
    return name;
}

int ei_unit_bind(duckdb_connection c, const Eider__V1__TableInput *in, Eider__V1__FileSlice *s,
                 struct ei_duck_table **out, struct ei_error *e) {
    Eider__V1__Split one = EIDER__V1__SPLIT__INIT;
    one.slices = &s;
    one.n_slices = 1;
    return ei_duck_bind_table(c, in, &one, false, out, e);
}
