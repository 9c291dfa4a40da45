/* The source of an import: a directory, or a table of plain files in any catalog. */
#include "sql/query/catalog/import.h"

#include "foundation/base/mem.h"
#include "sql/catalog/documents.h"
#include "sql/catalog/settings.h"
#include "sql/query/catalog/plain/plain.h"
#include "sql/query/prepare/names.h"
#include "sql/statement/call.h"
#include "storage/connector/pairs.h"

#include <strings.h>

#define FORMATS "parquet orc avro"

static const char *absolute(const struct ei_table_write *x, const char *location) {
    const char *path = ei_catalog_path(x->in->arena, location);
    return ei_arena_adopt(x->in->arena,
                          ei_path_absolute(path != NULL ? path : ".", x->in->directory));
}

/* NULL: it failed. */
static const struct ei_table_definition *find_source(const struct ei_table_write *x) {
    const struct ei_table_name name = x->s->call.source;
    const char *procedure = x->s->call.procedure;
    struct ei_arena *a = x->in->arena;
    if (name.name == NULL) {
        (void)ei_fail(x->e, EI_INVALID, "%s needs the argument source_table", procedure);
        return NULL;
    }
    if (name.catalog == NULL && name.database != NULL && ei_word_in(name.database, FORMATS)) {
        struct ei_table_definition *d = ei_arena_calloc(a, 1, sizeof *d);
        d->format = name.database;
        d->key = d->location = absolute(x, name.name);
        return d;
    }
    const char *key = ei_table_resolve(x->in, name, false, x->e);
    const struct ei_table_definition *d =
        key != NULL ? ei_table_to_change(x->in, key, procedure, false, x->e) : NULL;
    if (d == NULL || ei_may_use(x->in, d, EI_MAY_SELECT, x->e) != 0)
        return NULL;
    if (d->location != NULL && d->format != NULL && ei_word_in(d->format, FORMATS) &&
        !ei_table_is_own(d))
        return d;
    (void)ei_fail(
        x->e, EI_UNSUPPORTED,
        "%s takes a table of Parquet, ORC or Avro files with a LOCATION or in a metastore, "
        "and %s is none: copy its rows with INSERT",
        procedure, key);
    return NULL;
}

static int list_partitions(const struct ei_table_write *x, const struct ei_table_definition *d,
                           struct ei_partitions *out) {
    struct ei_plain_table t = {x->in, .d = d};
    if (ei_table_is_plain(d) && ei_plain_open(&t, EI_MAY_SELECT, false, x->e) != 0)
        return -1;
    if (t.catalog != NULL && d->metastore.partitions)
        return t.catalog->ops->partitions(t.catalog, d, out, x->e);
    EI_LIST_ADD(x->in->arena, out, (struct ei_partition){.location = d->location});
    return 0;
}

static bool overlap(const char *a, const char *b) {
    return ei_path_rest(a, b) != NULL || ei_path_rest(b, a) != NULL;
}

int ei_import_pass_source(struct ei_table_write *x) {
    struct ei_arena *a = &x->t->memory;
    const struct ei_table_definition *d = find_source(x);
    struct ei_partitions all = {0};
    if (d == NULL || list_partitions(x, d, &all) != 0)
        return -1;
    if (ei_table_is_own(x->table))
        return ei_fail(
            x->e, EI_UNSUPPORTED,
            "the managed table %s cannot have files outside its directory: give it a location",
            x->table->key);
    if (x->t->operation == EI_OPERATION_CREATE && overlap(d->location, x->t->directory))
        return ei_fail(x->e, EI_INVALID,
                       "the location %s overlaps that of the source, %s: choose another",
                       x->t->directory, d->location);
    struct ei_value *pairs = ei_arena_calloc(a, 2 * all.count + 1, sizeof *pairs);
    for (size_t i = 0; i < all.count; i++) {
        const char *directory = ei_catalog_path(a, all.items[i].location);
        if (ei_user_storage(x->in, directory, EI_MAY_READ, &(struct ei_storage){0}, x->e) != 0)
            return -1;
        pairs[2 * i] = ei_value_string(directory);
        pairs[2 * i + 1] = ei_value_string(ei_partition_name(a, d, all.items[i].values));
    }
    const struct ei_field_list passed =
        ei_schema_of_ddl(a, "source_format STRING, source_directories MAP<STRING,STRING>").children;
    const struct ei_value values[] = {ei_value_string(ei_arena_lower(a, d->format)),
                                      ei_value_items(pairs, 2 * all.count)};
    for (size_t i = 0; i < EI_ARRAY_LEN(values); i++)
        EI_LIST_ADD(a, &x->t->arguments,
                    ((struct ei_argument){passed.items[i].name, passed.items[i], values[i]}));
    return 0;
}

static bool is_text_map(const struct ei_argument *given) {
    bool is = given->type.type == EI_FIELD_MAP;
    for (size_t i = 0; is && i < given->value.count; i++)
        is = given->value.items[i].kind == EI_VALUE_BYTES;
    return is;
}

static int take_arguments(const struct ei_table_write *x, struct ei_table_definition *d) {
    static const char *const NAMES[] = {"location", "properties", "parallelism"};
    const struct ei_arguments given = x->s->call.arguments;
    for (size_t i = 0; i < given.count; i++) {
        const struct ei_argument *one = &given.items[i];
        const char *name = one->name != NULL ? one->name : i < EI_ARRAY_LEN(NAMES) ? NAMES[i] : "";
        const struct ei_value v = one->value;
        if (strcasecmp(name, NAMES[0]) == 0 && v.kind == EI_VALUE_BYTES && v.count > 0)
            d->location = absolute(x, v.bytes);
        else if (strcasecmp(name, NAMES[1]) == 0 && is_text_map(one))
            for (size_t k = 0; k + 1 < v.count; k += 2)
                ei_property_set(x->in->arena, &d->properties, v.items[k].bytes,
                                v.items[k + 1].bytes);
        else if (v.kind != EI_VALUE_NULL && strcasecmp(name, NAMES[2]) != 0)
            return ei_fail(x->e, EI_INVALID,
                           "after its two tables, snapshot takes only the string "
                           "location, the map of strings properties, and parallelism");
    }
    return 0;
}

/* Its files stay the source's, so the new table must never delete them. */
int ei_import_snapshot(const struct ei_table_write *x) {
    struct ei_arena *a = x->in->arena;
    const struct ei_table_definition *source = find_source(x);
    struct ei_statement s = {
        .kind = EI_STATEMENT_CREATE_TABLE, .table = x->s->table, .commit = x->s->commit};
    struct ei_table_definition *d = &s.definition;
    if (source == NULL || (s.name = ei_table_resolve(x->in, s.table, true, x->e)) == NULL)
        return -1;
    if (source->columns.count == 0)
        return ei_fail(x->e, EI_UNSUPPORTED,
                       "snapshot needs a table with declared columns, and %s is "
                       "none: create the Iceberg table, and call add_files",
                       source->key);
    s.call.procedure = EI_PROCEDURE_SNAPSHOT;
    s.call.source = x->s->call.source;
    *d = (struct ei_table_definition){.format = "iceberg",
                                      .comment = source->comment,
                                      .columns = source->columns,
                                      .partition_by = source->partition_by,
                                      .properties = ei_options_copy(a, source->properties)};
    if (take_arguments(x, d) != 0)
        return -1;
    ei_property_set(a, &d->properties, "gc.enabled", "false");
    ei_property_set(a, &d->properties, "snapshot", "true");
    return ei_define(x->in, x->b, &s, x->out, x->e);
}
