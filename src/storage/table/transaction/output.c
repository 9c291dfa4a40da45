/* From the lists of the tasks to typed files. Executors are not trusted, so all of it is checked.
 */
#include "storage/table/transaction/internal.h"

#include "foundation/base/mem.h"
#include "storage/schema/keys.h"
#include "storage/source/deletion_vector.h"
#include "storage/table/directory/staging.h"

#include <math.h>
#include <stdlib.h>

struct output {
    struct ei_write *w;
    struct ei_transaction *t;
    struct ei_map fields;             /* by their paths in the files */
    struct ei_row_set **seen, **gone; /* for each of t->files */
    struct ei_options moves;          /* from below the staging directory to below the target */
    struct ei_error *e;
};

static int damaged(const struct output *o) {
    return ei_fail(o->e, EI_CORRUPT, "a task has listed its output for table %s wrongly",
                   o->t->table.name);
}

/* ---- new files ---- */

static void index_fields(struct output *o, struct ei_field *parent, const char *prefix) {
    struct ei_arena *a = &o->t->memory;
    for (size_t i = 0; i < parent->children.count; i++) {
        struct ei_field *f = &parent->children.items[i];
        const char *path = ei_arena_printf(a, "%s%s%s", prefix, prefix[0] != '\0' ? "." : "",
                                           ei_quoted_name(a, ei_field_physical_name(f)));
        if (f->type == EI_FIELD_STRUCT)
            index_fields(o, f, path);
        else if (f->type < EI_FIELD_VARIANT)
            (void)ei_map_put(&o->fields, path, f);
    }
}

static struct ei_value bound_of(struct ei_arena *a, const struct ei_field *f,
                                ProtobufCBinaryData b) {
    const char *text = b.len > 0 ? (const char *)b.data : "";
    struct ei_value v;
    if (f->type == EI_FIELD_BOOLEAN)
        return ei_value_integer(text[0] == '1' || text[0] == 't');
    bool known = f->type == EI_FIELD_BINARY || f->type == EI_FIELD_FIXED
                     ? ei_bytes_of_hex(a, text, b.len, &v)
                     : ei_value_parse(a, f, text, b.len, &v);
    return known ? v : EI_NULL_VALUE;
}

static void take_statistics(struct output *o, const Eider__V1__WrittenFile *m,
                            struct ei_new_file *f) {
    struct ei_arena *a = &o->t->memory;
    struct ei_column_size *sizes = ei_arena_calloc(a, m->n_columns, sizeof *sizes);
    for (size_t i = 0; i < m->n_columns; i++) {
        const Eider__V1__WrittenColumn *c = m->columns[i];
        const struct ei_field *field = ei_map_get(&o->fields, c->path);
        if (field == NULL)
            continue;
        struct ei_column_stats stats = {field->id, c->nulls, c->nans};
        if (c->n_bounds == 2) {
            stats.lower = bound_of(a, field, c->bounds[0]);
            stats.upper = bound_of(a, field, c->bounds[1]);
        }
        sizes[f->file.stats.count] = (struct ei_column_size){c->values, c->bytes};
        EI_LIST_ADD(a, &f->file.stats, stats);
    }
    f->sizes = sizes;
}

static const struct ei_value *partition_of(struct ei_transaction *t,
                                           const Eider__V1__WrittenFile *m) {
    const struct ei_partition_spec *spec = &t->layout.spec;
    struct ei_value *values = ei_arena_calloc(&t->memory, spec->count + 1, sizeof *values);
    if (m->n_partition < spec->count)
        return NULL;
    for (size_t i = 0; i < spec->count; i++) {
        const struct ei_partition_field *p = &spec->items[i];
        if (p->transform == EI_TRANSFORM_VOID)
            continue;
        const struct ei_field result =
            ei_transform_result(p, ei_schema_find(&t->metadata.schema, p->source_id));
        if (!ei_key_parse(&t->memory, &result, (const char *)m->partition[i].data,
                          m->partition[i].len, &values[i]))
            return NULL;
    }
    return values;
}

static int take_file(struct output *o, const struct ei_written *written) {
    struct ei_transaction *t = o->t;
    const struct ei_write_layout *l = &t->layout;
    bool data = written->details->kind == EIDER__V1__FILE_PART_KIND__FILE_PART_DATA;
    struct ei_new_files *list = data ? &t->added : &t->change_files;
    const char *directory = data ? l->data_directory : l->change_directory;
    struct ei_buf path = {0};
    struct ei_new_file f = {{.rows = (int64_t)written->rows,
                             .bytes = (int64_t)written->bytes,
                             .modified_ms = ei_unix_ms(),
                             .spec = &l->spec,
                             .partition = partition_of(t, written->details)}};
    if (f.file.partition == NULL || directory == NULL)
        return damaged(o);
    take_statistics(o, written->details, &f);
    ei_buf_printf(&path, "%s/", directory);
    if (l->partition_folders)
        ei_partition_folder(&t->metadata.schema, &l->spec, f.file.partition,
                            l->omits_partition_columns, &path);
    ei_buf_printf(&path, "%s-%05zu-%s-c000.%s.parquet", data ? "part" : "cdc", list->count, t->id,
                  l->compression);
    f.file.path = ei_arena_adopt(&t->memory, path.data);
    EI_LIST_ADD(&t->memory, list, f);
    EI_LIST_ADD(
        &t->memory, &o->moves,
        ((struct ei_option){written->path, f.file.path + strlen(ei_transaction_root(t)) + 1}));
    t->metrics.output_rows += data ? f.file.rows : 0;
    return 0;
}

/* ---- deleted rows ---- */

void ei_metrics_count(struct ei_write_metrics *m, enum ei_row_action action, int64_t rows) {
    m->inserted += action == EI_ROW_INSERTED ? rows : 0;
    m->updated += action == EI_ROW_UPDATED || action == EI_ROW_UPDATED_UNMATCHED ? rows : 0;
    m->deleted += action == EI_ROW_DELETED || action == EI_ROW_DELETED_UNMATCHED ? rows : 0;
    m->updated_unmatched += action == EI_ROW_UPDATED_UNMATCHED ? rows : 0;
    m->deleted_unmatched += action == EI_ROW_DELETED_UNMATCHED ? rows : 0;
}

int ei_merge_ambiguous(const char *statement, const char *table, struct ei_error *e) {
    return ei_fail_as(e, EI_INVALID, EI_CONDITION_MERGE_CARDINALITY,
                      "%s: a row of %s matches several rows of the source, so nothing was "
                      "changed: remove the duplicates from the source",
                      statement, table);
}

int64_t ei_table_file_live_rows(const struct ei_table_file *file) {
    if (file->deletes.count == 0 || file->rows < 0)
        return file->rows;
    return file->deletes.count == 1 && file->deletes.items[0]->kind == EI_DELETE_VECTOR
               ? file->rows - file->deletes.items[0]->rows
               : -1;
}

static int add_positions(const struct output *o, struct ei_row_set **set,
                         ProtobufCBinaryData vector) {
    *set = *set != NULL ? *set : ei_row_set_create();
    return ei_deletion_vector_decode(vector.data, vector.len, *set, o->e);
}

/* A position that comes twice has matched two rows of the source. */
static int take_positions(struct output *o, const struct ei_written *written) {
    const Eider__V1__WrittenFile *m = written->details;
    ei_metrics_count(&o->t->metrics, (enum ei_row_action)m->action, (int64_t)written->rows);
    if (m->action == EI_ROW_INSERTED)
        return 0;
    if (m->data_file >= o->t->scanned.count || !o->t->layout.marks_rows)
        return damaged(o);
    struct ei_row_set **seen = &o->seen[m->data_file];
    uint64_t before = *seen != NULL ? ei_row_set_count(*seen) : 0;
    if (add_positions(o, seen, m->positions) != 0)
        return -1;
    if (ei_row_set_count(*seen) != before + written->rows)
        return ei_merge_ambiguous("MERGE", o->t->table.name, o->e);
    return m->action == EI_ROW_UNCHANGED ? 0
                                         : add_positions(o, &o->gone[m->data_file], m->positions);
}

static void mark_files(struct output *o) {
    struct ei_transaction *t = o->t;
    for (size_t i = 0; i < t->scanned.count; i++) {
        const struct ei_marked_file marked = {t->scanned.items[i], o->gone[i]};
        ei_row_set_destroy(o->seen[i]);
        if (marked.rows == NULL)
            continue;
        if ((int64_t)ei_row_set_count(marked.rows) != ei_table_file_live_rows(marked.file)) {
            EI_LIST_ADD(&t->memory, &t->marked, marked);
            continue;
        }
        EI_LIST_ADD(&t->memory, &t->removed, marked.file);
        ei_row_set_destroy(marked.rows);
    }
}

/* ---- overwritten partitions ---- */

static int by_partition(const void *left, const void *right) {
    const struct ei_table_file *a = left, *b = right; /* the first member of a new file */
    int order = 0;
    for (size_t i = 0; order == 0 && i < a->spec->count; i++) {
        const struct ei_value x = a->partition[i], y = b->partition[i];
        order = ei_value_compare(x, y);
        if (order == 0 && x.kind == EI_VALUE_REAL && x.real == 0) /* two partitions, as in Java */
            order = (signbit(y.real) != 0) - (signbit(x.real) != 0);
    }
    return order;
}

bool ei_transaction_overwrites(const struct ei_transaction *t, const struct ei_table_file *file) {
    if (t->added.count == 0 || t->metadata.partitioning.count == 0)
        return t->added.count > 0;
    return file->spec != NULL && file->spec->id == t->layout.spec.id &&
           bsearch(file, t->added.items, t->added.count, sizeof *t->added.items, by_partition) !=
               NULL;
}

static void remove_partitions(struct ei_transaction *t) {
    if (t->added.count > 1)
        qsort(t->added.items, t->added.count, sizeof *t->added.items, by_partition);
    for (size_t i = 0; i < t->files->count; i++)
        if (ei_transaction_overwrites(t, &t->files->items[i]))
            EI_LIST_ADD(&t->memory, &t->removed, &t->files->items[i]);
}

int ei_transaction_take_output(struct ei_write *w, struct ei_error *e) {
    struct ei_transaction *t = w->transaction;
    struct ei_write_metrics *m = &t->metrics;
    struct output o = {.w = w, .t = t, .e = e};
    int rc = 0;
    o.seen = ei_arena_calloc(&t->memory, t->scanned.count, sizeof *o.seen);
    o.gone = ei_arena_calloc(&t->memory, t->scanned.count, sizeof *o.gone);
    index_fields(&o, &t->metadata.schema, "");
    for (size_t i = 0; rc == 0 && i < w->files.count; i++) {
        const struct ei_written *f = &w->files.items[i];
        if (f->details == NULL)
            rc = damaged(&o);
        else if (f->details->kind == EIDER__V1__FILE_PART_KIND__FILE_PART_POSITIONS)
            rc = take_positions(&o, f);
        else
            rc = take_file(&o, f);
    }
    ei_map_release(&o.fields);
    mark_files(&o);
    if (t->operation == EI_OPERATION_OVERWRITE_PARTITIONS)
        remove_partitions(t);
    if (m->copied == EI_COUNT_UNKNOWN)
        m->copied = m->output_rows - m->updated - m->inserted;
    m->inserted = m->output_rows - m->updated - m->copied;
    return rc == 0 ? ei_staging_move(w, o.moves, e) : -1;
}
