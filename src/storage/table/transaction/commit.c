/* The life of a transaction: begin, stage, then attempts to commit until one wins or conflicts. */
#include "storage/table/transaction/internal.h"

#include "foundation/base/mem.h"
#include "storage/source/deletion_vector.h"
#include "storage/table/directory/staging.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#define ROUNDS_MAX 1000  /* each is lost to a commit that succeeded */
#define UNANSWERED_MAX 4 /* attempts in a row */
#define UNANSWERED_PAUSE_US 100000
#define STALE_PAUSE_US 2000 /* at most, times the number of lost rounds */

const char *ei_transaction_id(struct ei_arena *a) {
    uint64_t high = ei_random_u64(), low = ei_random_u64();
    return ei_arena_printf(
        a, "%08" PRIx64 "-%04" PRIx64 "-4%03" PRIx64 "-%04" PRIx64 "-%012" PRIx64, high >> 32,
        high >> 16 & 0xffff, high & 0xfff, low >> 50 | 0x8000, low & 0xffffffffffff);
}

struct ei_write *ei_transaction_create(const struct ei_table_ref *table, const char *directory,
                                       const struct ei_table_snapshot *base) {
    struct ei_write *w = ei_calloc(1, sizeof *w);
    struct ei_transaction *t = w->transaction = ei_calloc(1, sizeof *t);
    struct ei_arena *a = &t->memory;
    w->format = table->format;
    w->form = EI_WRITE_APPEND;
    w->name = ei_strdup(table->name);
    ei_write_act_as(w, &table->storage);
    t->table = (struct ei_table_ref){table->format, w->name, ei_arena_strdup(a, table->location),
                                     w->storage, table->memo};
    t->directory = ei_arena_strdup(a, directory);
    t->base = base;
    t->id = ei_transaction_id(a);
    t->metrics.started_ms = ei_unix_ms();
    return w;
}

void ei_transaction_destroy(struct ei_transaction *t) {
    if (t == NULL)
        return;
    if (t->begun && t->table.format->writer->end != NULL)
        t->table.format->writer->end(t, false);
    for (size_t i = 0; i < t->marked.count; i++)
        ei_row_set_destroy(t->marked.items[i].rows);
    ei_table_rows_release(&t->result);
    ei_arena_release(&t->memory);
    free(t);
}

int ei_table_branch(const struct ei_table_ref *table, const char *branch,
                    struct ei_table_snapshot *out, struct ei_error *e) {
    int rc = ei_table_snapshot(table, &(struct ei_table_version){.id = branch}, out, e);
    if (rc != 0 && e->code == EI_NOT_FOUND && branch != NULL)
        rc = ei_table_snapshot(table, NULL, out, e);
    return rc == 0 ? 1 : e->code == EI_NOT_FOUND ? 0 : -1;
}

/* ---- before the job ---- */

static int make_metadata(struct ei_transaction *t, struct ei_error *e) {
    struct ei_arena *a = &t->memory;
    struct ei_metadata *m = &t->metadata;
    m->schema.type = EI_FIELD_STRUCT;
    if (t->operation > EI_OPERATION_REPLACE) {
        m->properties = ei_options_copy(a, t->base->properties);
        m->comment = t->base->comment;
    }
    if (!t->replaces_schema) {
        m->schema = ei_field_copy(a, &t->base->schema);
        m->partitioning = ei_terms_of_spec(a, &m->schema, &t->base->spec);
    }
    for (size_t i = 0; i < t->changes.count; i++)
        if (ei_metadata_apply(a, m, &t->changes.items[i], e) != 0)
            return ei_wrap(e, "table %s", t->table.name);
    /* Each batch of a stream asks for the same evolution. */
    if (!t->replaces_schema && t->operation != EI_OPERATION_ALTER &&
        ei_field_same_type(&m->schema, &t->base->schema))
        t->changes.count = 0;
    t->changes_metadata = t->changes.count > 0;
    return 0;
}

int ei_transaction_begin(struct ei_transaction *t, struct ei_error *e) {
    if (t->table.format->writer == NULL)
        return ei_fail(e, EI_UNSUPPORTED, "%s has the format %s, which cannot be written",
                       t->table.name, t->table.format->name);
    t->replaces_schema |= t->operation <= EI_OPERATION_REPLACE;
    if (ei_transaction_check_batch(t, t->base, e) != 0 || make_metadata(t, e) != 0)
        return -1;
    t->begun = true;
    if (t->table.format->writer->begin(t, e) != 0)
        return -1;
    if (t->layout.data_directory == NULL)
        t->layout.data_directory = t->directory;
    return 0;
}

const char *ei_transaction_root(const struct ei_transaction *t) {
    const char *data = t->layout.data_directory;
    return ei_path_is_below(data, t->directory) && strstr(data, "/..") == NULL ? t->directory
                                                                               : data;
}

int ei_transaction_stage(struct ei_write *w, struct ei_error *e) {
    w->target = ei_strdup(ei_transaction_root(w->transaction));
    return ei_staging_begin(w, e);
}

/* ---- the commit ---- */

/* 1; 0: there is no table; or -1. */
static int open_current(const struct ei_transaction *t, struct ei_table_snapshot *out,
                        struct ei_error *e) {
    struct ei_table_ref table = t->table;
    char *metadata = NULL;
    int rc = t->pointer.load != NULL ? t->pointer.load(t->pointer.data, &metadata, e) : 0;
    if (t->pointer.load != NULL)
        table.location = metadata;
    if (rc == 0 && table.location != NULL)
        rc = ei_table_branch(&table, t->branch, out, e);
    free(metadata);
    return rc;
}

/* A request without an answer may still arrive. It and its repetition build on the same version, so
 * at most one of them wins. Once the table has a later version without it, it never will. */
static int attempt(struct ei_write *w, const struct ei_table_snapshot *current,
                   struct ei_error *e) {
    struct ei_transaction *t = w->transaction;
    int64_t version = current != NULL ? current->version : INT64_MIN;
    if (w->in_doubt && current != NULL) {
        int found = w->format->writer->find(t, current, e);
        if (found != 0)
            return EI_MIN(found, 0);
        w->in_doubt = version == t->doubted_version;
    }
    if (ei_transaction_check(t, current, e) != 0)
        return -1;
    ei_table_rows_release(&t->result);
    if (w->format->writer->commit(t, current, e) == 0)
        return 0;
    w->in_doubt |= e->code == EI_OUTCOME_UNKNOWN;
    t->doubted_version = version;
    return -1;
}

/* An HTTP client may have repeated a request that had won, so a lost round is looked up too. */
static int commit_rounds(struct ei_write *w, struct ei_error *e) {
    for (unsigned unanswered = 0, lost = 0;;) {
        struct ei_table_snapshot current = {0};
        int there = open_current(w->transaction, &current, e);
        int won = there > 0 && lost > 0 && !w->in_doubt
                      ? w->format->writer->find(w->transaction, &current, &(struct ei_error){0})
                      : 0;
        int rc = won > 0 ? 0 : there < 0 ? -1 : attempt(w, there > 0 ? &current : NULL, e);
        ei_table_snapshot_release(&current);
        if (rc == 0 || e->condition == EI_CONDITION_COMMIT_CONFLICT)
            return rc;
        if (e->code == EI_STALE && ++lost < ROUNDS_MAX)
            (void)usleep((unsigned)ei_random_u64() % (STALE_PAUSE_US * EI_MIN(lost, 50U)));
        else if (w->in_doubt && ++unanswered < UNANSWERED_MAX)
            (void)usleep(UNANSWERED_PAUSE_US * unanswered);
        else
            return -1;
    }
}

int ei_transaction_commit(struct ei_write *w, struct ei_error *e) {
    struct ei_transaction *t = w->transaction;
    if (!w->placed) {
        w->placed = true;
        if (ei_transaction_take_output(w, e) != 0)
            return -1;
        ei_staging_remove(w);
    }
    t->pointer = w->pointer;
    w->rows = (uint64_t)t->metrics.output_rows;
    if (commit_rounds(w, e) == 0) {
        w->warning = w->warning != NULL ? w->warning : ei_strdup(t->warning);
        return 0;
    }
    if (!w->in_doubt)
        return -1;
    (void)ei_wrap(e,
                  "it is unknown whether the commit %s to table %s took effect; look for it in the "
                  "table's history before you run the statement again",
                  t->id, w->name);
    e->code = EI_OUTCOME_UNKNOWN;
    return ei_error_classify(e, EI_CONDITION_IN_DOUBT);
}

void ei_transaction_abort(struct ei_write *w) {
    struct ei_transaction *t = w->transaction;
    ei_staging_remove(w);
    if (w->committed || w->in_doubt || !t->begun)
        return;
    t->begun = false;
    if (w->format->writer->end != NULL)
        w->format->writer->end(t, true);
    for (size_t i = 0; i < t->added.count; i++)
        ei_storage_remove(&w->storage, t->added.items[i].file.path);
    for (size_t i = 0; i < t->change_files.count; i++)
        ei_storage_remove(&w->storage, t->change_files.items[i].file.path);
    if (t->base == NULL && w->own)
        ei_storage_remove(&w->storage, t->directory);
}
