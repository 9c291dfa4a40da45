/* OPTIMIZE and REORG: which files are rewritten together, and the commit that swaps them. */
#include "storage/table/delta/commit.h"

#include "foundation/base/mem.h"
#include "storage/table/delta/json.h"
#include "storage/table/delta/paths.h"

#include <stdlib.h>

#define FILE_BYTES (1 << 30)
#define AUTOMATIC_FILE_BYTES (128 << 20)
#define AUTOMATIC_FILES_MIN 8 /* fewer are not worth rewriting after every commit */
#define DELETED_PERCENT 5     /* a file with more deleted rows is rewritten whatever its size */
#define ORDERED_FILES 16      /* one task orders the rows for up to so many files */
#define CUBE_COLUMNS "ZCUBE_ZORDER_BY"

struct plan {
    struct ei_transaction *t;
    bool purges, automatic;
    bool all;            /* even files that are large and clustered */
    const char *columns; /* of the clustering, as files are tagged with them; or NULL */
    int64_t small_bytes, group_bytes;
};

static bool is_procedure(const struct ei_transaction *t, const char *name) {
    return strcmp(((const struct ei_delta_write *)t->state)->procedure->name, name) == 0;
}

static const char *order_json(struct ei_transaction *t) {
    return ei_delta_json_list(&t->memory, ei_delta_term_names(&t->memory, t->layout.order));
}

/* ---- choosing ---- */

static bool must_rewrite(const struct plan *p, const struct ei_table_file *f) {
    struct ei_value tags = ((const struct ei_delta_entry *)f->origin)->action.file->tags;
    if (f->deletes.count > 0 &&
        (p->purges || (double)f->deletes.items[0]->rows * 100 > (double)f->rows * DELETED_PERCENT))
        return true;
    return p->all || (p->columns != NULL && !p->automatic &&
                      ei_value_compare(ei_delta_lookup(tags, CUBE_COLUMNS),
                                       ei_value_string(p->columns)) != 0);
}

static int by_partition(const struct ei_table_file *a, const struct ei_table_file *b) {
    return ei_value_compare(ei_value_items(a->partition, a->spec->count),
                            ei_value_items(b->partition, b->spec->count));
}

/* Files of the same age stay together, which keeps the statistics of times narrow. */
static int by_partition_and_age(const void *left, const void *right) {
    const struct ei_table_file *a = left, *b = right;
    int order = by_partition(a, b);
    order = order ? order : (a->modified_ms > b->modified_ms) - (a->modified_ms < b->modified_ms);
    return order ? order : strcmp(a->path, b->path);
}

static void pack(const struct plan *p, const struct ei_table_file *f,
                 const struct ei_table_file *end) {
    while (f < end) {
        struct ei_file_group group = {0};
        bool needed = false;
        for (int64_t bytes = 0; f < end; f++) {
            if (!must_rewrite(p, f) && (p->purges || f->bytes >= p->small_bytes))
                continue;
            if (group.count > 0 && f->bytes > p->group_bytes - bytes)
                break;
            bytes += f->bytes;
            needed |= must_rewrite(p, f);
            EI_LIST_ADD(&p->t->memory, &group, f);
        }
        if (needed || group.count >= (p->automatic && f == end ? AUTOMATIC_FILES_MIN : 2))
            EI_LIST_ADD(&p->t->memory, &p->t->layout.groups, group);
    }
}

static int check_filter(struct ei_transaction *t, const struct ei_delta_definition *d,
                        const struct ei_predicate *p, struct ei_error *e) {
    struct ei_strings names = ei_delta_partition_names(&t->memory, d);
    struct ei_buf list = {0};
    for (size_t i = 0; p->parts != NULL && i < p->count; i++)
        if (check_filter(t, d, &p->parts[i], e) != 0)
            return -1;
    if (p->op <= EI_PREDICATE_OR || ei_delta_is_partition(d, p->field))
        return 0;
    for (size_t i = 0; i < names.count; i++)
        ei_buf_printf(&list, "%s%s", i > 0 ? ", " : "", names.items[i]);
    return EI_DELTA_REFUSE(e,
                           "Predicate references non-partition column '%s'. Only the partition "
                           "columns may be referenced: [%s]",
                           p->field->name, ei_arena_adopt(&t->memory, ei_buf_steal(&list)));
}

static int choose_order(struct plan *p, const struct ei_delta_definition *d, struct ei_error *e) {
    struct ei_transaction *t = p->t;
    struct ei_terms order =
        ei_delta_columns_parse(&t->memory, ei_delta_text(ei_delta_argument(t, "zorder_by")));
    bool full = ei_delta_number(ei_delta_argument(t, "full"), false);
    if (d->clustering.count > 0 ? order.count > 0 : full)
        return EI_DELTA_REFUSE(e, "%s is %s", t->table.name,
                               order.count > 0 && d->clustering.count > 0
                                   ? "clustered, so OPTIMIZE takes no ZORDER BY"
                                   : "not clustered, so OPTIMIZE takes no FULL");
    for (size_t i = 0; i < order.count; i++) {
        const struct ei_field *f = ei_schema_at(&d->schema, order.items[i].path);
        if (f == NULL || f->type >= EI_FIELD_VARIANT || ei_delta_is_partition(d, f))
            return EI_DELTA_REFUSE(
                e, "%s is %s column. Z-Ordering can only be performed on data columns of %s",
                ei_path_dotted(&t->memory, order.items[i].path),
                f == NULL                     ? "no"
                : f->type >= EI_FIELD_VARIANT ? "no primitive"
                                              : "a partition",
                t->table.name);
    }
    /* Which files still hold a dropped column is not in the log. */
    p->all = full || order.count > 0 || (p->purges && ei_delta_is_mapped(d));
    t->layout.order = order.count > 0 ? order : d->clustering;
    t->layout.z_order = t->layout.order.count > 1;
    p->columns = d->clustering.count > 0 && !p->purges ? order_json(t) : NULL;
    return 0;
}

static int64_t size_setting(struct ei_transaction *t, const char *name, int64_t otherwise) {
    const char *text = ei_delta_setting(t, name);
    int64_t bytes = text != NULL ? strtoll(text, NULL, 10) : 0;
    return EI_MIN(bytes > 0 ? bytes : otherwise, INT64_MAX / ORDERED_FILES);
}

int ei_delta_optimize_begin(struct ei_transaction *t, struct ei_error *e) {
    struct ei_delta_write *w = t->state;
    struct plan p = {t, is_procedure(t, "purge"), is_procedure(t, EI_PROCEDURE_COMPACT)};
    if (ei_delta_lay_out(t, e) != 0 || choose_order(&p, &w->table, e) != 0 ||
        (t->filter != NULL && check_filter(t, &w->table, t->filter, e) != 0) ||
        ei_table_plan_files(t->base, &(struct ei_table_scan){t->filter}, &w->files, e) != 0)
        return -1;
    int64_t bytes = size_setting(t, "optimize.maxFileSize",
                                 t->layout.file_bytes > 0 ? t->layout.file_bytes
                                 : p.automatic            ? AUTOMATIC_FILE_BYTES
                                                          : FILE_BYTES);
    t->layout.file_bytes = bytes;
    t->layout.change_directory = NULL;
    p.small_bytes = size_setting(t, "optimize.minFileSize",
                                 p.automatic || p.columns != NULL ? bytes / 2 : bytes);
    p.group_bytes = t->layout.order.count > 0 ? EI_MAX(bytes * ORDERED_FILES, FILE_BYTES) : bytes;
    struct ei_table_file *files = w->files.items;
    if (w->files.count > 1)
        qsort(files, w->files.count, sizeof *files, by_partition_and_age);
    for (size_t first = 0, end = 0; first < w->files.count; first = end) {
        size_t before = t->layout.groups.count;
        while (end < w->files.count && by_partition(&files[first], &files[end]) == 0)
            end++;
        pack(&p, files + first, files + end);
        w->partitions += t->layout.groups.count > before;
    }
    return 0;
}

/* ---- committing ---- */

#define SIZES "STRUCT<min BIGINT, max BIGINT, avg DOUBLE, totalFiles BIGINT, totalSize BIGINT>"
#define FILES "STRUCT<num BIGINT, size BIGINT>"
#define STRUCT(...)                                                                                \
    ei_value_items((struct ei_value[]){__VA_ARGS__},                                               \
                   sizeof((struct ei_value[]){__VA_ARGS__}) / sizeof(struct ei_value))
#define NUMBER(n) ei_value_integer((int64_t)(n))

static const char RESULT[] =
    "path STRING, metrics STRUCT<numFilesAdded BIGINT, numFilesRemoved BIGINT, filesAdded " SIZES
    ", filesRemoved " SIZES ", partitionsOptimized BIGINT, zOrderStats STRUCT<strategyName STRING, "
    "inputOtherFiles " FILES ", mergedFiles " FILES ", numOutputCubes BIGINT>, numBins BIGINT, "
    "numBatches BIGINT, totalConsideredFiles BIGINT, totalFilesSkipped BIGINT, startTimeMs BIGINT, "
    "endTimeMs BIGINT, deletionVectorStats STRUCT<numDeletionVectorsRemoved BIGINT, "
    "numDeletionVectorRowsRemoved BIGINT>, numTableColumns BIGINT>";

static struct ei_value sizes_of(struct ei_arena *a, struct ei_delta_totals sum) {
    return ei_value_copy(a, STRUCT(sum.files > 0 ? NUMBER(sum.smallest) : EI_NULL_VALUE,
                                   sum.files > 0 ? NUMBER(sum.largest) : EI_NULL_VALUE,
                                   ei_value_real((double)sum.bytes / (double)EI_MAX(sum.files, 1)),
                                   NUMBER(sum.files), NUMBER(sum.bytes)));
}

static void report(struct ei_delta_commit *c, bool z_order) {
    struct ei_delta_totals added = ei_delta_totals(c, EI_DELTA_ADD),
                           removed = ei_delta_totals(c, EI_DELTA_REMOVE);
    size_t groups = c->t->layout.groups.count;
    struct ei_value merged = STRUCT(NUMBER(removed.files), NUMBER(removed.bytes)),
                    cubes = STRUCT(ei_value_string("all"), merged, merged, NUMBER(groups)),
                    vectors = STRUCT(NUMBER(removed.vectors), NUMBER(removed.vector_rows));
    struct ei_value row[] = {ei_value_string(ei_delta_path_qualify(c->memory, c->t->directory)),
                             STRUCT(NUMBER(added.files), NUMBER(removed.files),
                                    sizes_of(c->memory, added), sizes_of(c->memory, removed),
                                    NUMBER(c->w->partitions), z_order ? cubes : EI_NULL_VALUE,
                                    NUMBER(groups), NUMBER(groups > 0), NUMBER(c->w->files.count),
                                    NUMBER(c->w->files.count - c->t->removed.count),
                                    NUMBER(c->t->metrics.started_ms), NUMBER(c->now_ms), vectors,
                                    NUMBER(c->table.schema.children.count))};
    ei_delta_result(c, RESULT, row);
    ei_delta_metric(c, "numAddedFiles", added.files);
    ei_delta_metric(c, "numAddedBytes", added.bytes);
    ei_delta_metric(c, "numRemovedFiles", removed.files);
    ei_delta_metric(c, "numRemovedBytes", removed.bytes);
    ei_delta_metric(c, "numDeletionVectorsRemoved", removed.vectors);
    ei_delta_metric(c, "minFileSize", EI_MIN(added.smallest, added.largest));
    ei_delta_metric(c, "maxFileSize", added.largest);
}

int ei_delta_optimize(struct ei_delta_commit *c, struct ei_error *e) {
    struct ei_transaction *t = c->t;
    bool clusters = c->table.clustering.count > 0;
    struct ei_option cube[] = {
        {"ZCUBE_ID", t->id}, {CUBE_COLUMNS, order_json(t)}, {"ZCUBE_ZORDER_CURVE", "zorder"}};
    if (clusters) { /* as Spark marks its own, so that either can go on from the other's work */
        c->clustering = ei_value_string("liquid");
        c->tags = ei_value_map(c->memory, (struct ei_options){cube, EI_ARRAY_LEN(cube)});
    }
    c->data_change = false;
    if (ei_delta_put_files(c, e) != 0)
        return -1;
    c->operation = is_procedure(t, "purge") ? "REORG" : "OPTIMIZE";
    ei_delta_parameter(c, "predicate", ei_delta_predicate(c));
    ei_delta_parameter(c, "zOrderBy", clusters ? "[]" : order_json(t));
    ei_delta_parameter(c, "clusterBy", clusters ? order_json(t) : "[]");
    ei_delta_parameter(c, "auto", is_procedure(t, EI_PROCEDURE_COMPACT) ? "true" : "false");
    report(c, !clusters && t->layout.order.count > 0);
    return c->actions.count > 0 ? ei_delta_commit(c, e) : 0;
}
