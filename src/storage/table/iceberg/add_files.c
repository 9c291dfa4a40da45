/* add_files and snapshot: an append of files that stay where they are. */
#include "storage/table/iceberg/procedures.h"

#include "foundation/base/mem.h"
#include "sql/runtime/files/layout.h"
#include "storage/table/import.h"

#include <strings.h>

struct importer {
    struct ei_iceberg_commit *c;
    const char *format;
    struct ei_field columns; /* under the names that files may have for them */
    struct ei_value filter;  /* names of partition columns and their values, in turns */
    struct ei_map known;     /* the paths that the table has */
    struct ei_new_files files;
};

/* The files have no field ids, so the table needs a mapping from their names. */
static void map_names(struct importer *m) {
    struct ei_iceberg_commit *c = m->c;
    const char *text = ei_iceberg_property(&c->table.metadata, EI_ICEBERG_NAME_MAPPING, NULL);
    json_object *mapping =
        text != NULL ? ei_doc_parse(text, strlen(text)) : json_object_new_array();
    struct ei_field schema = ei_field_copy(&c->memory, &c->table.metadata.schema->root);
    if (text == NULL) {
        ei_iceberg_mapping_update(mapping, &schema);
        (void)json_object_object_add(
            ei_doc_object(ei_iceberg_update(c->request, "set-properties"), "updates"),
            EI_ICEBERG_NAME_MAPPING, json_object_new_string(json_object_to_json_string(mapping)));
    }
    ei_iceberg_map_names(&c->memory, mapping, &schema);
    json_object_put(mapping);
    for (size_t i = 0; i < schema.children.count; i++) {
        struct ei_field column = schema.children.items[i];
        for (size_t k = 0; k < column.mapped_names.count; k++) {
            column.name = column.mapped_names.items[k];
            EI_LIST_ADD(&c->memory, &m->columns.children, column);
        }
    }
}

static const struct ei_field *source_of(const struct importer *m,
                                        const struct ei_partition_field *p) {
    return ei_schema_find(&m->c->table.metadata.schema->root, p->source_id);
}

static int check_spec(const struct importer *m, struct ei_error *e) {
    const struct ei_iceberg_table *t = &m->c->table;
    const struct ei_partition_spec *spec = &t->metadata.spec->fields;
    size_t filtered = 0;
    for (const struct ei_partition_field *p = spec->items; p < spec->items + spec->count; p++) {
        if (p->transform == EI_TRANSFORM_VOID)
            continue;
        const struct ei_field *column = source_of(m, p);
        if (p->transform != EI_TRANSFORM_IDENTITY || column == NULL ||
            column->type == EI_FIELD_TIMESTAMPTZ)
            return EI_ICEBERG_ILLEGAL(e,
                                      "Cannot add files to table %s: directories do not tell its "
                                      "partition field %s; copy the rows with INSERT",
                                      t->ref.name, p->name);
        for (size_t i = 0; i < m->filter.count; i += 2)
            filtered += strcasecmp(m->filter.items[i].bytes, column->name) == 0;
    }
    return filtered == m->filter.count / 2
               ? 0
               : EI_ICEBERG_ILLEGAL(e,
                                    "partition_filter may only name partition columns of table %s",
                                    t->ref.name);
}

static bool passes(const struct importer *m, const struct ei_field *column, struct ei_value v) {
    for (size_t i = 0; i + 1 < m->filter.count; i += 2) {
        const struct ei_value text = m->filter.items[i + 1];
        struct ei_value wanted = EI_NULL_VALUE;
        if (strcasecmp(m->filter.items[i].bytes, column->name) == 0 &&
            ((strcmp(text.bytes, EI_NULL_PARTITION) != 0 &&
              !ei_value_parse(&m->c->memory, column, text.bytes, text.count, &wanted)) ||
             ei_value_compare(wanted, v) != 0))
            return false;
    }
    return true;
}

/* `below` is the file's path from the table's root, as Hive would lay it out. 1: the filter leaves
 * the file out. */
static int read_partition(const struct importer *m, const char *below, struct ei_table_file *f,
                          struct ei_error *e) {
    struct ei_arena *a = &m->c->memory;
    const struct ei_partition_spec *spec = &m->c->table.metadata.spec->fields;
    struct ei_value *values = ei_arena_calloc(a, spec->count + 1, sizeof *values);
    int64_t unmatched = 0; /* directories */
    bool wanted = true, complete = true;
    f->partition = values;
    for (const char *at = below + 1; (at = strchr(at, '/')) != NULL; at++)
        unmatched++;
    for (size_t i = 0; i < spec->count; i++) {
        if (spec->items[i].transform == EI_TRANSFORM_VOID)
            continue;
        const struct ei_field *column = source_of(m, &spec->items[i]);
        const char *text = ei_layout_value(a, below, column->name);
        complete &= strcasestr(below, ei_arena_printf(a, "/%s=", column->name)) != NULL;
        unmatched--;
        if (text != NULL && !ei_value_parse(a, column, text, strlen(text), &values[i]))
            return EI_ICEBERG_ILLEGAL(e, "in %s, the value of %s is no %s", f->path, column->name,
                                      ei_field_duck_type(a, column));
        wanted &= passes(m, column, values[i]);
    }
    if (!complete || unmatched != 0)
        return EI_ICEBERG_ILLEGAL(
            e, "the directories of %s do not match the partition columns of table %s", f->path,
            m->c->table.ref.name);
    return !wanted;
}

static int add_file(struct importer *m, const struct ei_found_file *f, const char *partition,
                    struct ei_error *e) {
    struct ei_arena *a = &m->c->memory;
    const struct ei_iceberg_table *t = &m->c->table;
    const char *rest = f->path + f->root;
    const char *below = ei_arena_printf(a, "%s%s/%s", partition[0] != '\0' ? "/" : "", partition,
                                        rest + (*rest == '/'));
    struct ei_new_file file = {{ei_arena_strdup(a, f->path), .bytes = f->bytes}};
    int rc = read_partition(m, below, &file.file, e);
    if (rc != 0)
        return EI_MIN(rc, 0);
    if (ei_map_get(&m->known, f->path) != NULL)
        return EI_ICEBERG_ILLEGAL(e,
                                  "Cannot complete import because data files to be imported "
                                  "already exist within the target table %s: %s; set "
                                  "check_duplicate_files to false to add them again",
                                  t->ref.name, f->path);
    if (ei_import_measure(a, &t->ref.storage, f, m->format, &m->columns, &file.file, e) != 0)
        return -1;
    EI_LIST_ADD(a, &m->files, file);
    return 0;
}

/* The directory of an empty partition may be missing. */
static int add_directory(struct importer *m, const char *directory, const char *partition,
                         struct ei_error *e) {
    struct ei_found found = {0};
    int there = ei_import_find(&m->c->table.ref.storage, directory, &found, e),
        rc = EI_MIN(there, 0);
    if (there == 0 && partition[0] == '\0')
        rc = ei_fail_as(e, EI_NOT_FOUND, EI_CONDITION_ILLEGAL, "there are no files at %s",
                        directory);
    for (size_t i = 0; rc == 0 && i < found.count; i++)
        if (found.items[i].bytes > 0)
            rc = add_file(m, &found.items[i], partition, e);
    ei_found_release(&found);
    return rc;
}

static int collect(const struct ei_iceberg_call *call, struct importer *m, struct ei_error *e) {
    const struct ei_value sources = ei_iceberg_argument(call, "source_directories");
    const struct ei_iceberg_table *base = m->c->base;
    struct ei_table_files present = {0};
    int rc = check_spec(m, e);
    if (rc == 0 && base->snapshot != NULL &&
        ei_iceberg_number_argument(call, "check_duplicate_files", true))
        rc = ei_iceberg_plan(base, &(struct ei_table_scan){0}, &present, e);
    for (size_t i = 0; i < present.count; i++)
        (void)ei_map_put(&m->known, present.items[i].path, m);
    ei_table_files_release(&present);
    for (size_t i = 0; rc == 0 && i + 1 < sources.count; i += 2)
        rc = add_directory(m, sources.items[i].bytes, sources.items[i + 1].bytes, e);
    ei_map_release(&m->known);
    return rc == 0 && m->files.count == 0 && m->filter.count > 0
               ? EI_ICEBERG_ILLEGAL(e, "Cannot find any matching partitions for table %s",
                                    base->ref.name)
               : rc;
}

int ei_iceberg_add_files(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                         struct ei_error *e) {
    struct importer m = {c,
                         ei_iceberg_text_argument(call, "source_format"),
                         {.type = EI_FIELD_STRUCT},
                         ei_iceberg_argument(call, "partition_filter")};
    struct ei_iceberg_delta d = {"append"};
    map_names(&m);
    if (collect(call, &m, e) != 0)
        return -1;
    ei_iceberg_add_data_files(c, m.files, &d);
    for (size_t i = 0; i < d.added.count; i++)
        d.added.items[i].format = strcmp(m.format, "orc") == 0    ? "ORC"
                                  : strcmp(m.format, "avro") == 0 ? "AVRO"
                                                                  : "PARQUET";
    int rc = ei_iceberg_add_snapshot(c, &d, e);
    (void)ei_iceberg_return(call, (int64_t[]){(int64_t)d.added.count, (int64_t)d.partitions.count});
    ei_iceberg_delta_release(&d);
    return rc;
}
