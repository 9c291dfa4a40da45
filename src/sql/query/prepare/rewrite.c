/* UPDATE, DELETE and MERGE by copy on write. A first job finds the files with rows that match. The
 * statement then begins again, and a second job writes what those files become, together with the
 * inserted rows. Its commit replaces the one set of files by the other. */
#include "sql/query/prepare/dml.h"
#include "foundation/base/mem.h"
#include "storage/text/sql.h"

#include <stdlib.h>
#include <string.h>

/* ---- what the first job finds ---- */

void ei_rewrite_release(struct ei_rewrite *r) {
    for (size_t i = 0; i < r->snapshots.count; i++) {
        ei_table_snapshot_release(r->snapshots.entries[i].value);
        free(r->snapshots.entries[i].value);
    }
    ei_map_release(&r->snapshots);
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
    r->found = true;
}

/* ---- parts of both queries ---- */

static const struct ei_dml_action *first_action(const struct ei_dml *m, enum ei_dml_side side) {
    for (size_t i = 0; i < m->count; i++)
        if (m->actions[i].side == side)
            return &m->actions[i];
    return NULL;
}

static size_t count_actions(const struct ei_dml *m, enum ei_dml_side side) {
    size_t count = 0;
    for (size_t i = 0; i < m->count; i++)
        count += m->actions[i].side == side;
    return count;
}

static bool deletes_all_matches(const struct ei_dml *m) {
    const struct ei_dml_action *a = first_action(m, EI_DML_BOTH);
    return a != NULL && a->condition == NULL && a->what == EI_DML_DELETE;
}

/* Does it matter which row of the source matches? Then there may be only one. */
static bool needs_pairs(const struct ei_dml *m) {
    return first_action(m, EI_DML_BOTH) != NULL && !deletes_all_matches(m);
}

static bool only_inserts(const struct ei_dml *m) {
    return first_action(m, EI_DML_BOTH) == NULL && first_action(m, EI_DML_ONLY_TARGET) == NULL;
}

/* MERGE ... ON false replaces the rows of a condition, and needs no join. */
static bool may_match(const struct ei_dml *m) {
    const char *on = m->on;
    return on != NULL && !(ei_sql_take(&on, "( false )") && *on == '\0' &&
                           first_action(m, EI_DML_BOTH) == NULL && !only_inserts(m));
}

static void put_target(const struct ei_dml *m, bool has_files, struct ei_buf *sql) {
    if (has_files) {
        ei_buf_puts(sql, EI_REWRITE_TABLE);
    } else {
        ei_buf_puts(sql, "(FROM main.");
        ei_buf_sql_ident(sql, m->table->key);
        ei_buf_puts(sql, " WHERE false)");
    }
    ei_buf_printf(sql, " AS %s", m->alias);
    for (size_t i = 0; i < m->manifest.columns.count; i++)
        ei_buf_printf(sql, "%s%s", i == 0 ? "(" : ", ", m->names[i]);
    ei_buf_putc(sql, ')');
}

/* The rows that the clauses of one side are about. */
static void put_rows(const struct ei_dml *m, enum ei_dml_side side, bool has_files,
                     struct ei_buf *sql) {
    const char *join = side != EI_DML_BOTH ? "ANTI JOIN" : needs_pairs(m) ? "JOIN" : "SEMI JOIN";
    ei_buf_puts(sql, " FROM ");
    if (side == EI_DML_ONLY_SOURCE)
        ei_buf_printf(sql, "eider_source AS %s ", m->source_alias);
    else
        put_target(m, has_files, sql);
    if (!may_match(m))
        return;
    ei_buf_printf(sql, " %s ", join);
    if (side == EI_DML_ONLY_SOURCE)
        put_target(m, has_files, sql);
    else
        ei_buf_printf(sql, "eider_source AS %s", m->source_alias);
    ei_buf_printf(sql, " ON %s", m->on);
}

/* The number of the first clause that applies, from 1: negative if it deletes, 0 if none does. */
static void put_choice(const struct ei_dml *m, enum ei_dml_side side, struct ei_buf *sql) {
    ei_buf_puts(sql, "CASE WHEN false THEN 0");
    for (size_t i = 0; i < m->count; i++) {
        const struct ei_dml_action *a = &m->actions[i];
        if (a->side == side)
            ei_buf_printf(sql, " WHEN %s THEN %d", a->condition != NULL ? a->condition : "true",
                          a->what == EI_DML_WRITE    ? (int)i + 1
                          : a->what == EI_DML_DELETE ? -1
                                                     : 0);
    }
    ei_buf_puts(sql, " ELSE 0 END");
}

/* The source is computed once, so that all branches see the same rows. */
static void put_with(const struct ei_dml *m, struct ei_buf *sql) {
    if (m->source != NULL)
        ei_buf_printf(sql, "WITH eider_source AS MATERIALIZED (SELECT * FROM %s\n) ", m->source);
}

/* ---- the first query: one row of file names, changed rows, deleted rows, and ambiguity ---- */

static void put_matches(const struct ei_dml *m, enum ei_dml_side side, struct ei_buf *sql) {
    const struct ei_dml_action *first = first_action(m, side);
    ei_buf_printf(sql,
                  "SELECT file, count(*) FILTER (choice <> 0) AS changed, count(*) FILTER (choice "
                  "< 0) AS deleted, %s AS ambiguous FROM (SELECT %s.eider_file AS file, "
                  "%s.file_row_number AS place, ",
                  side == EI_DML_BOTH && needs_pairs(m) ? "count(*) > count(DISTINCT place)"
                                                        : "false",
                  m->alias, m->alias);
    put_choice(m, side, sql);
    ei_buf_puts(sql, " AS choice");
    put_rows(m, side, true, sql);
    if (!may_match(m) && count_actions(m, side) == 1 &&
        first->condition != NULL) /* so that the scan skips row groups */
        ei_buf_printf(sql, " WHERE %s", first->condition);
    ei_buf_printf(sql, ") AS matches%s GROUP BY file",
                  side == EI_DML_BOTH ? "" : " WHERE choice <> 0");
}

static void put_search(const struct ei_dml *m, struct ei_buf *sql) {
    bool unmatched = first_action(m, EI_DML_ONLY_TARGET) != NULL;
    put_with(m, sql);
    ei_buf_puts(sql, "SELECT string_agg(parse_filename(file), '/'), sum(changed), sum(deleted), "
                     "bool_or(ambiguous) FROM (");
    if (may_match(m))
        put_matches(m, EI_DML_BOTH, sql);
    ei_buf_puts(sql, may_match(m) && unmatched ? " UNION ALL " : "");
    if (unmatched)
        put_matches(m, EI_DML_ONLY_TARGET, sql);
    ei_buf_puts(sql, ") AS files");
}

/* ---- the second query ---- */

static void put_column(const struct ei_dml *m, enum ei_dml_side side, const char *choice,
                       size_t column, struct ei_buf *sql) {
    const char *type = m->manifest.columns.columns[column].type;
    bool assigned = false;
    for (size_t i = 0; i < m->count; i++) {
        const struct ei_dml_action *a = &m->actions[i];
        if (a->side != side || a->values[column] == NULL)
            continue;
        if (!assigned)
            ei_buf_printf(sql, "CASE %s", choice);
        ei_buf_printf(sql, " WHEN %zu THEN CAST(%s AS %s)", i + 1, a->values[column], type);
        assigned = true;
    }
    ei_buf_puts(sql, assigned ? " ELSE " : "");
    if (side == EI_DML_ONLY_SOURCE)
        ei_buf_printf(sql, "CAST(NULL AS %s)", type);
    else
        ei_buf_printf(sql, "%s.%s", m->alias, m->names[column]);
    ei_buf_puts(sql, assigned ? " END" : "");
}

/* Where one table is in sight, the choice is made once for a row; a pair repeats it. */
static void put_branch(const struct ei_dml *m, enum ei_dml_side side, bool has_files,
                       struct ei_buf *sql) {
    struct ei_buf choice = {0};
    put_choice(m, side, &choice);
    const char *chosen = side == EI_DML_BOTH ? choice.data : "eider_choice";
    for (size_t i = 0; i < m->manifest.columns.count; i++) {
        ei_buf_puts(sql, i == 0 ? "SELECT " : ", ");
        put_column(m, side, chosen, i, sql);
        ei_buf_printf(sql, " AS eider_%zu", i);
    }
    if (side != EI_DML_BOTH)
        ei_buf_printf(sql, " FROM (SELECT *, %s AS eider_choice", choice.data);
    put_rows(m, side, has_files, sql);
    if (side != EI_DML_BOTH)
        ei_buf_printf(sql, ") AS %s", side == EI_DML_ONLY_SOURCE ? m->source_alias : m->alias);
    ei_buf_printf(sql, " WHERE %s %s 0", chosen, side == EI_DML_ONLY_SOURCE ? ">" : ">=");
    ei_buf_release(&choice);
}

static void put_result(const struct ei_dml *m, bool has_files, struct ei_buf *sql) {
    const bool wanted[] = {[EI_DML_BOTH] =
                               may_match(m) && !only_inserts(m) && !deletes_all_matches(m),
                           [EI_DML_ONLY_SOURCE] = first_action(m, EI_DML_ONLY_SOURCE) != NULL,
                           [EI_DML_ONLY_TARGET] = !only_inserts(m)};
    const char *between = "";
    put_with(m, sql);
    for (size_t side = 0; side < EI_ARRAY_LEN(wanted); side++)
        if (wanted[side]) {
            ei_buf_puts(sql, between);
            put_branch(m, (enum ei_dml_side)side, has_files, sql);
            between = " UNION ALL ";
        }
}

/* ---- the jobs ---- */

/* The second query is bound now too, so that a mistake in it is found whether or not rows match. */
static int search(const struct ei_prepare_input *in, struct ei_binder *b, const struct ei_dml *m,
                  struct ei_prepared *out, struct ei_error *e) {
    struct ei_plan_schema schema = {0};
    struct ei_buf sql = {0};
    ei_rewrite_release(in->rewrite);
    in->rewrite->table = ei_strdup(m->table->key);
    in->rewrite->keeps_files = only_inserts(m);
    put_result(m, true, &sql);
    int rc = ei_prepare_schema(in, b, sql.data, &schema, e);
    ei_plan_schema_release(&schema);
    ei_buf_clear(&sql);
    put_search(m, &sql);
    if (rc == 0)
        rc = ei_prepare_query(in, b, sql.data, &schema, &out->spec, e);
    out->after = EI_AFTER_MATCH;
    ei_plan_schema_release(&schema);
    ei_buf_release(&sql);
    return rc;
}

static int write_files(const struct ei_prepare_input *in, struct ei_binder *b,
                       const struct ei_dml *m, struct ei_prepared *out, struct ei_error *e) {
    const struct ei_rewrite *r = in->rewrite;
    struct ei_buf sql = {0};
    if (r->ambiguous)
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_MERGE_CARDINALITY,
                          "%s: a row of %s matches several rows of the source, so nothing was "
                          "changed: remove the duplicates from the source",
                          m->statement, m->table->key);
    if (r->changed == 0 && first_action(m, EI_DML_ONLY_SOURCE) == NULL) {
        out->has_rows = true;
        ei_plan_schema_add(&out->rows.schema, "Count", "BIGINT");
        ei_local_cell(&out->rows, "0");
        return 0;
    }
    put_result(m, r->files.count > 0, &sql);
    struct ei_statement s = {.kind = EI_STATEMENT_INSERT, .name = m->table->key, .query = sql.data};
    int rc = ei_define_insert(in, b, &s, m->table, out, e);
    out->change.alters = !r->keeps_files;
    if (rc != 0 && e->code == EI_INPUT_MISSING) /* a snapshot of the first job has expired */
        (void)ei_error_classify(e, EI_CONDITION_COMMIT_CONFLICT);
    ei_buf_release(&sql);
    return rc;
}

int ei_rewrite_statement(const struct ei_prepare_input *in, struct ei_binder *b,
                         const struct ei_statement *s, struct ei_prepared *out,
                         struct ei_error *e) {
    struct ei_dml m;
    int rc = ei_dml_bind(in, b, s, &m, e);
    if (rc == 0 && !only_inserts(&m))
        rc = ei_may_use(in, m.table, EI_MAY_CHANGE, e);
    if (rc == 0 && first_action(&m, EI_DML_ONLY_SOURCE) != NULL)
        rc = ei_may_use(in, m.table, EI_MAY_INSERT, e);
    if (rc == 0)
        rc = ei_may_use(in, m.table, EI_MAY_SELECT, e);
    if (rc == 0) {
        ei_binder_rewrites(b, m.definition);
        rc = in->rewrite->found ? write_files(in, b, &m, out, e) : search(in, b, &m, out, e);
    }
    ei_dml_release(&m);
    return rc;
}
