/* CONVERT TO DELTA: the first commit of a table adds the Parquet files that its directory has. */
#include "storage/table/delta/commit.h"

#include "sql/runtime/files/layout.h"
#include "storage/table/import.h"

static int read_partition(struct ei_delta_commit *c, const struct ei_found_file *f,
                          struct ei_table_file *out, struct ei_error *e) {
    struct ei_strings names = ei_delta_partition_names(c->memory, &c->table);
    struct ei_value *values = ei_arena_calloc(c->memory, names.count, sizeof *values);
    const char *below = f->path + f->root, *at = below + (*below == '/');
    size_t i = 0;
    out->partition = values;
    for (const char *end; (end = strchr(at, '/')) != NULL && i < names.count; at = end + 1, i++) {
        const struct ei_field *column = ei_field_child(&c->table.schema, names.items[i]);
        const char *text = ei_layout_value(c->memory, below, column->name);
        if (text == NULL &&
            strcasestr(below, ei_arena_printf(c->memory, "%s=", column->name)) == NULL)
            break;
        if (text != NULL && !ei_delta_parse(c->t, column, text, &values[i]))
            return EI_DELTA_REFUSE(e, "in %s, the value of %s is no %s", f->path, column->name,
                                   ei_field_duck_type(c->memory, column));
    }
    return i == names.count && strchr(at, '/') == NULL
               ? 0
               : EI_DELTA_REFUSE(e,
                                 "the directories of %s do not match the %zu columns of "
                                 "PARTITIONED BY: list each partition column with its type",
                                 f->path, names.count);
}

int ei_delta_convert_begin(struct ei_transaction *t, struct ei_error *e) {
    const struct ei_delta_write *w = t->state;
    if (t->base != NULL)
        return EI_DELTA_REFUSE(e, "%s is a Delta table already", t->directory);
    /* New physical names would not be those of the files, whatever the session's default is. */
    ei_property_set(&t->memory, &t->settings,
                    EI_DELTA_SETTING "properties.defaults.columnMapping.mode", NULL);
    if (ei_delta_evolve(t, e) != 0)
        return -1;
    return ei_delta_is_mapped(&w->table)
               ? EI_DELTA_REFUSE(e, "set " EI_DELTA_MAPPING_MODE " after CONVERT TO DELTA")
               : ei_delta_lay_out(t, e);
}

int ei_delta_convert(struct ei_delta_commit *c, struct ei_error *e) {
    const struct ei_storage *storage = &c->t->table.storage;
    bool counts = !ei_delta_number(ei_delta_argument(c->t, "no_statistics"), false);
    struct ei_found found = {0};
    struct ei_new_files files = {0};
    int rc = ei_import_find(storage, c->t->directory, &found, e) < 0 ? -1 : 0;
    for (const struct ei_found_file *f = found.items; rc == 0 && f < found.items + found.count;
         f++) {
        struct ei_new_file file = {{f->path, -1, f->bytes, f->modified_ns / 1000000}};
        if (f->bytes == 0)
            continue;
        rc = read_partition(c, f, &file.file, e);
        if (rc == 0 && counts)
            rc = ei_import_measure(c->memory, storage, f, "parquet", &c->table.schema, &file.file,
                                   e);
        EI_LIST_ADD(c->memory, &files, file);
    }
    if (rc == 0)
        ei_delta_put_new(c, EI_DELTA_ADD, files);
    ei_found_release(&found);
    c->operation = "CONVERT";
    ei_delta_parameter(c, "sourceFormat", "parquet");
    ei_delta_parameter(c, "collectStats", counts ? "true" : "false");
    ei_delta_metric(c, "numConvertedFiles", (int64_t)files.count);
    return rc == 0 ? ei_delta_commit(c, e) : -1;
}
