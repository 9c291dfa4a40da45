/* UPDATE, DELETE and MERGE. Where a table can mark rows as deleted, one job lists their positions
 * and writes the new rows. Otherwise a first job finds the files with rows that match. The
 * statement then begins again, and a second job writes what those files become, together with the
 * inserted rows. */
#include "sql/query/prepare/dml.h"
#include "foundation/base/mem.h"

#include <stdlib.h>
#include <string.h>

/* ---- what the first job finds ---- */

void ei_rewrite_release(struct ei_rewrite *r) {
    for (size_t i = 0; i < r->snapshots.count; i++) {
        ei_table_snapshot_release(r->snapshots.entries[i].value);
        free(r->snapshots.entries[i].value);
    }
    ei_map_release(&r->snapshots);
    ei_table_files_release(&r->planned);
    free(r->table);
    ei_map_release(&r->files);
    *r = (struct ei_rewrite){0};
}

void ei_rewrite_take(struct ei_rewrite *r, char *const *cells) {
    for (const char *p = cells[0]; p != NULL && *p != '\0';) {
        size_t n = strcspn(p, "/");
        char *name = ei_strndup(p, n);
        (void)ei_map_put(&r->files, name, r);
        free(name);
        p += n + (p[n] == '/');
    }
    r->changed = cells[1] != NULL ? strtoll(cells[1], NULL, 10) : 0;
    r->deleted = cells[2] != NULL ? strtoll(cells[2], NULL, 10) : 0;
    r->ambiguous = cells[3] != NULL && strcmp(cells[3], "true") == 0;
    r->unmatched_changed = cells[4] != NULL ? strtoll(cells[4], NULL, 10) : 0;
    r->unmatched_deleted = cells[5] != NULL ? strtoll(cells[5], NULL, 10) : 0;
    r->found = true;
}

static int check_result(const struct ei_table_write *x, const struct ei_dml *m,
                        struct ei_error *e) {
    struct ei_plan_schema schema = {0};
    int rc = ei_prepare_schema(x->in, x->b, ei_dml_result(x->in->arena, m), &schema, e);
    ei_plan_schema_release(&schema);
    return rc;
}

/* The second query is bound now too, so that a mistake in it is found whether or not rows match. */
static int search(const struct ei_table_write *x, const struct ei_dml *m) {
    struct ei_plan_schema schema = {0};
    int rc = check_result(x, m, x->e);
    if (rc == 0)
        rc = ei_prepare_query(x->in, x->b, ei_dml_search(x->in->arena, m), &schema, &x->out->spec,
                              x->e);
    x->out->after = EI_AFTER_MATCH;
    ei_plan_schema_release(&schema);
    return rc;
}

/* ---- Eider's own tables ---- */

static int rewrite_own(const struct ei_table_write *x, struct ei_dml *m) {
    struct ei_rewrite *r = x->in->rewrite;
    ei_binder_rewrites(x->b, x->table);
    if (!r->found) {
        ei_rewrite_release(r);
        r->table = ei_strdup(m->table->key);
        r->keeps_files = ei_dml_only_inserts(m);
        return search(x, m);
    }
    if (r->changed == 0 && !ei_dml_has(m, EI_DML_ONLY_SOURCE)) {
        x->out->has_rows = true;
        ei_plan_schema_add(&x->out->rows.schema, "Count", "BIGINT");
        ei_local_cell(&x->out->rows, "0");
        return 0;
    }
    m->has_files = r->files.count > 0;
    const struct ei_statement s = {.kind = EI_STATEMENT_INSERT,
                                   .name = m->table->key,
                                   .query = ei_dml_result(x->in->arena, m)};
    int rc = ei_define_insert(x->in, x->b, &s, m->table, x->out, x->e);
    if (rc != 0 && x->e->code == EI_INPUT_MISSING) /* a snapshot of the first job has expired */
        (void)ei_error_classify(x->e, EI_CONDITION_COMMIT_CONFLICT);
    return rc;
}

/* ---- Delta and Iceberg tables ---- */

static void take_found(const struct ei_table_write *x, const struct ei_dml *m) {
    const struct ei_rewrite *r = x->in->rewrite;
    struct ei_transaction *t = x->t;
    struct ei_write_metrics *metrics = &t->metrics;
    size_t kept = 0;
    bool known = true, rewrites = r->changed > 0 || ei_dml_has(m, EI_DML_ONLY_SOURCE);
    for (size_t i = 0; rewrites && i < t->scanned.count; i++) {
        const struct ei_table_file *f = t->scanned.items[i];
        if (ei_map_get(&r->files, ei_arena_printf(x->in->arena, "%zu", i)) == NULL)
            continue;
        t->scanned.items[kept++] = f;
        EI_LIST_ADD(&t->memory, &t->removed, f);
        metrics->copied += ei_table_file_live_rows(f);
        known &= ei_table_file_live_rows(f) >= 0;
    }
    t->scanned.count = kept;
    metrics->copied = known ? metrics->copied - r->changed : EI_COUNT_UNKNOWN;
    metrics->updated = r->changed - r->deleted;
    metrics->deleted += r->deleted;
    metrics->updated_unmatched = r->unmatched_changed - r->unmatched_deleted;
    metrics->deleted_unmatched = r->unmatched_deleted;
}

static int rewrite_open(struct ei_table_write *x, struct ei_dml *m) {
    struct ei_plan_schema schema = {0};
    struct ei_row_source rows = ei_row_source_of(x, &schema, EI_ROW_UNCHANGED);
    if (x->in->rewrite->found)
        take_found(x, m);
    ei_table_write_scan(x);
    if (x->t->scanned.count == 0 && !ei_dml_has(m, EI_DML_ONLY_SOURCE))
        return check_result(x, m, x->e) == 0 ? ei_table_write_stage(x) : -1;
    if (x->t->scanned.count > 0 && !x->in->rewrite->found && !ei_dml_has_one_job(m))
        return search(x, m);
    /* In one join, a name in WHEN NOT MATCHED may be ambiguous. */
    if (ei_dml_may_join_once(m) && check_result(x, m, x->e) == 0) {
        m->joins_once = true;
        m->joins_once = check_result(x, m, &(struct ei_error){0}) == 0;
    }
    ei_dml_describe(x->in->arena, m, &rows);
    int rc =
        ei_prepare_query(x->in, x->b, ei_dml_result(x->in->arena, m), &schema, &x->out->spec, x->e);
    if (rc == 0)
        rc = ei_table_write_rows(x, &rows);
    ei_plan_schema_release(&schema);
    return rc;
}

int ei_rewrite_overwrite(struct ei_table_write *x, const struct ei_statement *merge) {
    struct ei_dml m;
    return ei_may_use(x->in, x->table, EI_MAY_SELECT, x->e) == 0 && ei_dml_bind(x, merge, &m) == 0
               ? rewrite_open(x, &m)
               : -1;
}

/* Aliases go by position, so Spark says which columns it has compiled the statement for. */
static int check_same_columns(const struct ei_table_write *x) {
    const struct ei_table_columns seen = x->s->definition.columns;
    const struct ei_field_list now = x->t->base->schema.children;
    for (size_t i = 0; i < seen.count; i++)
        if (now.count != seen.count || strcmp(now.items[i].name, seen.items[i].name) != 0)
            return ei_fail(x->e, EI_STALE,
                           "the columns of %s were changed meanwhile: run the statement again",
                           x->table->key);
    return 0;
}

static int change_open(struct ei_table_write *x, const struct ei_table_definition *there) {
    const struct ei_statement *s = x->s;
    struct ei_dml m;
    enum ei_operation operation = s->kind == EI_STATEMENT_DELETE   ? EI_OPERATION_DELETE
                                  : s->kind == EI_STATEMENT_UPDATE ? EI_OPERATION_UPDATE
                                                                   : EI_OPERATION_MERGE;
    if (ei_table_write_open(x, there, operation) != 0 || check_same_columns(x) != 0)
        return -1;
    if (x->t->condition == NULL)
        x->t->condition = ei_arena_strdup(
            &x->t->memory, s->merge.on != NULL ? s->merge.on : s->merge.clauses.items[0].condition);
    if (ei_table_write_begin(x) != 0 || ei_dml_bind(x, s, &m) != 0 ||
        ei_table_write_filter(x, ei_dml_reach(x->in->arena, &m)) != 0 ||
        ei_table_write_read(x, operation == EI_OPERATION_DELETE && m.source == NULL) != 0)
        return -1;
    return rewrite_open(x, &m);
}

int ei_rewrite_statement(const struct ei_prepare_input *in, struct ei_binder *b,
                         const struct ei_statement *s, struct ei_prepared *out,
                         struct ei_error *e) {
    struct ei_table_write x = {in, b, s, out, e};
    struct ei_dml m;
    const struct ei_table_definition *there =
        ei_table_to_change(in, s->name, ei_dml_words(s), true, e);
    bool inserts = false;
    for (size_t i = 0; i < s->merge.clauses.count; i++)
        *(s->merge.clauses.items[i].side == EI_DML_ONLY_SOURCE ? &inserts : &out->change.alters) =
            true;
    if (there == NULL || (out->change.alters && ei_may_use(in, there, EI_MAY_CHANGE, e) != 0) ||
        (inserts && ei_may_use(in, there, EI_MAY_INSERT, e) != 0) ||
        ei_may_use(in, there, EI_MAY_SELECT, e) != 0)
        return -1;
    if (in->rewrite->ambiguous)
        return ei_merge_ambiguous(ei_dml_words(s), there->key, e);
    if (in->rewrite->found && ei_format_is_open(there->format) != (in->rewrite->base != NULL))
        return ei_fail_as(e, EI_STALE, EI_CONDITION_COMMIT_CONFLICT,
                          "table %s was replaced meanwhile", there->key);
    if (ei_format_is_open(there->format))
        return change_open(&x, there);
    x.table = ei_definition_load(in, there, e);
    return x.table != NULL && ei_dml_bind(&x, s, &m) == 0 ? rewrite_own(&x, &m) : -1;
}
