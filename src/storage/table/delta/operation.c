/* How statements appear in the history. Programs read these names, so they are Spark's. */
#include "storage/table/delta/commit.h"

#include "foundation/base/mem.h"
#include "storage/table/delta/json.h"

struct ei_delta_totals ei_delta_totals(const struct ei_delta_commit *c, enum ei_delta_kind kind) {
    struct ei_delta_totals sum = {.smallest = INT64_MAX};
    for (size_t i = 0; i < c->actions.count; i++) {
        if (c->actions.items[i].kind != kind)
            continue;
        const struct ei_delta_file *f = c->actions.items[i].file;
        const struct ei_delta_vector *vector = ei_delta_vector_of(f);
        sum.files++;
        sum.bytes += f->bytes.integer;
        sum.smallest = EI_MIN(sum.smallest, f->bytes.integer);
        sum.largest = EI_MAX(sum.largest, f->bytes.integer);
        sum.vectors += vector != NULL;
        sum.vector_rows += vector != NULL ? vector->cardinality.integer : 0;
    }
    return sum;
}

const char *ei_delta_predicate(struct ei_delta_commit *c) {
    return ei_delta_json_list(c->memory,
                              (struct ei_strings){&c->t->condition, c->t->condition != NULL});
}

/* ---- metrics ---- */

enum {
    WRITE = 1,
    STREAM = 2,
    REMOVAL = 4,
    DELETE = 8,
    UPDATE = 16,
    MERGE = 32,
};

static void put_metrics(struct ei_delta_commit *c, unsigned kind) {
    const struct ei_transaction *t = c->t;
    const struct ei_write_metrics *m = &t->metrics;
    struct ei_delta_totals added = ei_delta_totals(c, EI_DELTA_ADD),
                           removed = ei_delta_totals(c, EI_DELTA_REMOVE);
    int64_t updated_vectors = 0, marked_bytes = 0, marked = (int64_t)t->marked.count;
    for (size_t i = 0; i < t->marked.count; i++) {
        updated_vectors += t->marked.items[i].file->deletes.count > 0;
        marked_bytes += t->marked.items[i].file->bytes;
    }
    const unsigned change = DELETE | UPDATE;
    const struct {
        unsigned kinds;
        const char *name, *in_merge;
        int64_t value;
    } metrics[] = {
        {WRITE, "numFiles", NULL, added.files - marked},
        {WRITE | STREAM, "numOutputRows", "numOutputRows", m->output_rows},
        {WRITE | STREAM, "numOutputBytes", NULL, added.bytes - marked_bytes},
        {change | STREAM, "numAddedFiles", "numTargetFilesAdded", added.files - marked},
        {change, "numAddedBytes", "numTargetBytesAdded", added.bytes - marked_bytes},
        {change | REMOVAL | STREAM, "numRemovedFiles", "numTargetFilesRemoved",
         removed.files - marked},
        {change | REMOVAL, "numRemovedBytes", "numTargetBytesRemoved",
         removed.bytes - marked_bytes},
        {change, "numAddedChangeFiles", "numTargetChangeFilesAdded",
         (int64_t)t->change_files.count},
        {change, "numDeletionVectorsAdded", "numTargetDeletionVectorsAdded", marked},
        {change, "numDeletionVectorsRemoved", "numTargetDeletionVectorsRemoved", removed.vectors},
        {change, "numDeletionVectorsUpdated", "numTargetDeletionVectorsUpdated", updated_vectors},
        {change, "numCopiedRows", "numTargetRowsCopied", m->copied},
        {DELETE, "numDeletedRows", "numTargetRowsDeleted", m->deleted},
        {UPDATE, "numUpdatedRows", "numTargetRowsUpdated", m->updated},
        {0, NULL, "numTargetRowsInserted", m->inserted},
        {0, NULL, "numTargetRowsMatchedUpdated", m->updated - m->updated_unmatched},
        {0, NULL, "numTargetRowsMatchedDeleted", m->deleted - m->deleted_unmatched},
        {0, NULL, "numTargetRowsNotMatchedBySourceUpdated", m->updated_unmatched},
        {0, NULL, "numTargetRowsNotMatchedBySourceDeleted", m->deleted_unmatched},
        {change, "executionTimeMs", "executionTimeMs", c->now_ms - m->started_ms},
    };
    for (size_t i = 0; i < EI_ARRAY_LEN(metrics); i++)
        if (kind == MERGE ? metrics[i].in_merge != NULL : (metrics[i].kinds & kind) != 0)
            ei_delta_metric(c, kind == MERGE ? metrics[i].in_merge : metrics[i].name,
                            metrics[i].value);
}

/* ---- parameters ---- */

static const char *terms_json(struct ei_delta_commit *c, struct ei_terms terms) {
    return ei_delta_json_list(c->memory, ei_delta_term_names(c->memory, terms));
}

static void describe_write(struct ei_delta_commit *c) {
    const struct ei_transaction *t = c->t;
    bool appends = t->operation == EI_OPERATION_APPEND || t->operation == EI_OPERATION_CREATE;
    if (t->streaming) {
        c->operation = "STREAMING UPDATE";
        ei_delta_parameter(c, "outputMode", appends ? "Append" : "Complete");
        ei_delta_parameter(c, "queryId", t->batch.stream);
        ei_delta_property_set(c->memory, &c->parameters, "epochId", t->batch.number);
        put_metrics(c, STREAM);
        return;
    }
    c->operation = "WRITE";
    ei_delta_parameter(c, "mode", t->save_mode ? t->save_mode : appends ? "Append" : "Overwrite");
    ei_delta_parameter(c, "partitionBy", terms_json(c, t->metadata.partitioning));
    if (t->condition != NULL)
        ei_delta_parameter(c, "predicate", t->condition);
    put_metrics(c, WRITE | (t->condition != NULL ? DELETE : appends ? 0 : REMOVAL));
}

static void describe_creation(struct ei_delta_commit *c) {
    const struct ei_transaction *t = c->t;
    c->operation = ei_arena_printf(c->memory, "CREATE %sTABLE%s",
                                   t->operation == EI_OPERATION_REPLACE ? "OR REPLACE " : "",
                                   t->has_query ? " AS SELECT" : "");
    ei_delta_parameter(c, "partitionBy", terms_json(c, t->metadata.partitioning));
    ei_delta_parameter(c, "clusterBy", terms_json(c, c->table.clustering));
    ei_delta_parameter(c, "description", t->metadata.comment);
    ei_delta_parameter(c, "properties", ei_delta_json_map(c->memory, c->table.properties));
    put_metrics(c, t->has_query ? WRITE : 0);
}

static void describe_properties(struct ei_delta_commit *c, bool sets) {
    struct ei_options pairs = {0};
    struct ei_strings keys = {0};
    for (size_t i = 0; i < c->t->changes.count; i++) {
        const struct ei_metadata_change *change = &c->t->changes.items[i];
        EI_LIST_ADD(c->memory, &keys, change->name != NULL ? change->name : "comment");
        EI_LIST_ADD(c->memory, &pairs, ((struct ei_option){keys.items[i], change->value}));
    }
    c->operation = sets ? "SET TBLPROPERTIES" : "UNSET TBLPROPERTIES";
    ei_delta_parameter(c, "properties",
                       sets ? ei_delta_json_map(c->memory, pairs)
                            : ei_delta_json_list(c->memory, keys));
}

static const char *column_json(struct ei_delta_commit *c, struct ei_strings path) {
    const struct ei_field *found = ei_schema_at(&c->t->metadata.schema, path);
    struct ei_field column = found != NULL ? *found : (struct ei_field){0};
    struct ei_buf text = {0};
    column.name = ei_path_dotted(c->memory, path);
    const struct ei_field row = {.type = EI_FIELD_STRUCT, .children = {&column, 1}};
    json_object *type = ei_delta_type_json(c->memory, &row);
    ei_doc_write(ei_doc_at(type, "fields", 0), &text);
    json_object_put(type);
    return ei_arena_adopt(c->memory, text.data);
}

static void describe_alter(struct ei_delta_commit *c, const struct ei_metadata_change *first) {
    struct ei_strings columns = {0};
    struct ei_buf list = {0};
    switch (first->kind) {
    case EI_CHANGE_PROPERTY:
    case EI_CHANGE_COMMENT:
        describe_properties(c, first->value != NULL);
        break;
    case EI_CHANGE_ADD_CONSTRAINT:
    case EI_CHANGE_DROP_CONSTRAINT:
        c->operation = first->value != NULL ? "ADD CONSTRAINT" : "DROP CONSTRAINT";
        ei_delta_parameter(c, "name", first->name);
        ei_delta_parameter(c, "expr", first->value);
        break;
    case EI_CHANGE_CLUSTERING:
        c->operation = "CLUSTER BY";
        ei_delta_parameter(c, "newClusteringColumns", terms_json(c, first->terms));
        break;
    case EI_CHANGE_RENAME_COLUMN:
        c->operation = "RENAME COLUMN";
        columns = ei_strings_copy(c->memory, first->path);
        columns.items[columns.count - 1] = first->name;
        ei_delta_parameter(c, "oldColumnPath", ei_path_dotted(c->memory, first->path));
        ei_delta_parameter(c, "newColumnPath", ei_path_dotted(c->memory, columns));
        break;
    case EI_CHANGE_ADD_COLUMN:
        c->operation = "ADD COLUMNS";
        for (size_t i = 0; i < c->t->changes.count; i++)
            ei_buf_printf(&list, "%c{\"column\":%s}", i == 0 ? '[' : ',',
                          column_json(c, first[i].path));
        ei_buf_putc(&list, ']');
        ei_delta_parameter(c, "columns", ei_arena_adopt(c->memory, list.data));
        break;
    case EI_CHANGE_DROP_COLUMN:
        c->operation = "DROP COLUMNS";
        for (size_t i = 0; i < c->t->changes.count; i++)
            EI_LIST_ADD(c->memory, &columns, ei_path_dotted(c->memory, first[i].path));
        ei_delta_parameter(c, "columns", ei_delta_json_list(c->memory, columns));
        break;
    default:
        c->operation = "CHANGE COLUMN";
        ei_delta_parameter(c, "column", column_json(c, first->path));
    }
}

void ei_delta_describe_operation(struct ei_delta_commit *c) {
    static const struct {
        const char *name;
        unsigned metrics;
    } PLAIN[] = {[EI_OPERATION_TRUNCATE] = {"TRUNCATE", REMOVAL},
                 [EI_OPERATION_DELETE] = {"DELETE", DELETE},
                 [EI_OPERATION_UPDATE] = {"UPDATE", UPDATE},
                 [EI_OPERATION_MERGE] = {"MERGE", MERGE},
                 [EI_OPERATION_ALTER] = {"UPDATE SCHEMA"}};
    const struct ei_transaction *t = c->t;
    if (t->operation == EI_OPERATION_ALTER && t->changes.count > 0) {
        describe_alter(c, t->changes.items);
    } else if (t->operation >= EI_OPERATION_TRUNCATE) {
        c->operation = PLAIN[t->operation].name;
        ei_delta_parameter(c, "predicate", ei_delta_predicate(c));
        put_metrics(c, PLAIN[t->operation].metrics);
    } else if (t->operation <= EI_OPERATION_REPLACE && t->save_mode == NULL && !t->streaming) {
        describe_creation(c);
    } else {
        describe_write(c);
    }
}
