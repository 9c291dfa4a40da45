/* What a scan knows about a data file without opening it. */
#include "storage/schema/file.h"

#include "storage/schema/hidden.h"

struct ei_column_stats ei_table_file_stats(const struct ei_table_file *f, int32_t field_id) {
    for (size_t i = 0; f->spec != NULL && !f->local_times && i < f->spec->count; i++)
        if (f->spec->items[i].source_id == field_id &&
            f->spec->items[i].transform == EI_TRANSFORM_IDENTITY &&
            f->partition[i].kind != EI_VALUE_NULL)
            return (struct ei_column_stats){field_id, 0, EI_COUNT_UNKNOWN, f->partition[i],
                                            f->partition[i]};
    for (size_t i = 0; i < f->stats.count; i++)
        if (f->stats.items[i].field_id == field_id)
            return f->stats.items[i];
    return (struct ei_column_stats){field_id, EI_COUNT_UNKNOWN, EI_COUNT_UNKNOWN};
}

struct ei_field ei_hidden_field(enum ei_hidden_column column) {
#define X(name, text, type) {text, EI_FIELD_##type},
    static const struct ei_field FIELDS[] = {EI_HIDDEN_COLUMNS(X)};
#undef X
    return (struct ei_field){FIELDS[column].name, FIELDS[column].type, ei_hidden_id(column)};
}
