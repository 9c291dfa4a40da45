/* The queries of UPDATE, DELETE and MERGE, for tables of every format. */
#include "sql/query/prepare/dml.h"

#include "foundation/base/mem.h"
#include "storage/text/sql.h"

#define REPEATED_BYTES_MAX 4096 /* of the conditions of WHEN MATCHED, once for each column */

/* ---- parts of both queries ---- */

static const struct ei_dml_action *first_action(const struct ei_dml *m, enum ei_dml_side side) {
    for (size_t i = 0; i < m->count; i++)
        if (m->actions[i].side == side)
            return &m->actions[i];
    return NULL;
}

bool ei_dml_has(const struct ei_dml *m, enum ei_dml_side side) {
    return first_action(m, side) != NULL;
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

bool ei_dml_only_inserts(const struct ei_dml *m) {
    return first_action(m, EI_DML_BOTH) == NULL && first_action(m, EI_DML_ONLY_TARGET) == NULL;
}

/* MERGE ... ON false replaces the rows of a condition, and needs no join. */
static bool may_match(const struct ei_dml *m) {
    const char *on = m->on;
    return on != NULL && !(ei_sql_take(&on, "( false )") && *on == '\0' &&
                           first_action(m, EI_DML_BOTH) == NULL && !ei_dml_only_inserts(m));
}

/* One scan of the target gives both the rows that match and those that are copied. */
static bool keeps_unmatched(const struct ei_dml *m) {
    return m->t != NULL && !ei_dml_has_one_job(m) && may_match(m) && needs_pairs(m) &&
           !ei_dml_has(m, EI_DML_ONLY_TARGET);
}

/* Unlike a list of aliases, this lets the planner filter the scan by the keys of the source. */
static void put_renamed(const struct ei_dml *m, struct ei_buf *sql) {
    ei_buf_puts(sql, "(SELECT ");
    for (size_t i = 0; i < m->old_columns; i++) {
        ei_buf_sql_ident(sql, m->table->columns.items[i].name);
        ei_buf_printf(sql, " AS %s, ", m->names[i]);
    }
    ei_buf_printf(sql, "eider_file, eider_position%s FROM " EI_REWRITE_TABLE ") AS %s",
                  m->t->layout.row_id.name != NULL ? ", eider_row_id, eider_row_version" : "",
                  m->alias);
}

static void put_target(const struct ei_dml *m, struct ei_buf *sql) {
    if (m->t != NULL) {
        put_renamed(m, sql);
        return;
    }
    if (m->has_files) {
        ei_buf_puts(sql, EI_REWRITE_TABLE);
    } else {
        ei_buf_puts(sql, "(FROM main.");
        ei_buf_sql_ident(sql, m->table->key);
        ei_buf_puts(sql, " WHERE false)");
    }
    ei_buf_printf(sql, " AS %s", m->alias);
    for (size_t i = 0; i < m->old_columns; i++)
        ei_buf_printf(sql, "%s%s", i == 0 ? "(" : ", ", m->names[i]);
    ei_buf_putc(sql, ')');
}

/* The rows that the clauses of one side are about. */
static void put_rows(const struct ei_dml *m, enum ei_dml_side side, struct ei_buf *sql) {
    const char *join = side != EI_DML_BOTH ? "ANTI JOIN"
                       : m->joins_once     ? "LEFT JOIN"
                       : needs_pairs(m)    ? "JOIN"
                                           : "SEMI JOIN";
    bool from_source = side == EI_DML_ONLY_SOURCE || (side == EI_DML_BOTH && m->joins_once);
    ei_buf_puts(sql, " FROM ");
    if (from_source)
        ei_buf_printf(sql, "eider_source AS %s ", m->source_alias);
    else
        put_target(m, sql);
    if (!may_match(m))
        return;
    ei_buf_printf(sql, " %s ", join);
    if (from_source)
        put_target(m, sql);
    else
        ei_buf_printf(sql, "eider_source AS %s", m->source_alias);
    ei_buf_printf(sql, " ON %s", m->on);
}

static void put_all_rows(const struct ei_dml *m, struct ei_buf *sql) {
    ei_buf_puts(sql, " FROM ");
    put_target(m, sql);
    ei_buf_printf(sql, " LEFT JOIN (SELECT *, true AS eider_matches FROM eider_source) AS %s ON %s",
                  m->source_alias, m->on);
}

/* The number of the first clause that applies, from 1: negative if it deletes, 0 if none does. */
static void put_choice(const struct ei_dml *m, enum ei_dml_side side, struct ei_buf *sql) {
    ei_buf_puts(sql, "CASE WHEN false THEN 0");
    for (size_t i = 0; i < m->count; i++) {
        const struct ei_dml_action *a = &m->actions[i];
        if (a->side == side)
            ei_buf_printf(sql, " WHEN %s THEN %d", a->condition != NULL ? a->condition : "true",
                          a->what == EI_DML_WRITE    ? (int)i + 1
                          : a->what == EI_DML_DELETE ? -(int)i - 1
                                                     : 0);
    }
    ei_buf_puts(sql, " ELSE 0 END");
}

/* The source is computed once, so that all branches see the same rows. */
static void put_with(const struct ei_dml *m, struct ei_buf *sql) {
    if (m->source != NULL)
        ei_buf_printf(sql, "WITH eider_source AS MATERIALIZED (SELECT * FROM %s\n) ", m->source);
}

/* So that the scan skips files and row groups. */
static void put_only_condition(const struct ei_dml *m, struct ei_buf *sql) {
    const struct ei_dml_action *first = first_action(m, EI_DML_ONLY_TARGET);
    if (!may_match(m) && first != NULL && first->condition != NULL &&
        count_actions(m, EI_DML_ONLY_TARGET) == 1)
        ei_buf_printf(sql, " WHERE %s", first->condition);
}

const char *ei_dml_reach(struct ei_arena *a, const struct ei_dml *m) {
    struct ei_buf sql = {0};
    if (may_match(m) && ei_dml_has(m, EI_DML_ONLY_TARGET))
        return NULL;
    ei_buf_puts(&sql, "SELECT 1 FROM ");
    put_target(m, &sql);
    if (may_match(m))
        ei_buf_printf(&sql, ", eider_source AS %s WHERE %s", m->source_alias, m->on);
    put_only_condition(m, &sql);
    return ei_arena_adopt(a, sql.data);
}

/* ---- the first query: one row of files, changed rows, deleted rows, and ambiguity ---- */

static void put_matches(const struct ei_dml *m, enum ei_dml_side side, struct ei_buf *sql) {
    ei_buf_printf(sql,
                  "SELECT file, count(*) FILTER (choice <> 0) AS changed, count(*) FILTER (choice "
                  "< 0) AS deleted, %s AS ambiguous, %d AS unmatched FROM (SELECT %s.eider_file AS "
                  "file, %s.%s AS place, ",
                  side == EI_DML_BOTH && needs_pairs(m) ? "count(*) > count(DISTINCT place)"
                                                        : "false",
                  side != EI_DML_BOTH, m->alias, m->alias,
                  m->t != NULL ? "eider_position" : "file_row_number");
    put_choice(m, side, sql);
    ei_buf_puts(sql, " AS choice");
    put_rows(m, side, sql);
    put_only_condition(m, sql);
    ei_buf_printf(sql, ") AS matches%s GROUP BY file",
                  side == EI_DML_BOTH ? "" : " WHERE choice <> 0");
}

const char *ei_dml_search(struct ei_arena *a, const struct ei_dml *m) {
    bool unmatched = ei_dml_has(m, EI_DML_ONLY_TARGET);
    struct ei_buf sql = {0};
    put_with(m, &sql);
    ei_buf_puts(&sql,
                "SELECT string_agg(parse_filename(CAST(file AS VARCHAR)), '/'), sum(changed), "
                "sum(deleted), "
                "bool_or(ambiguous), sum(changed * unmatched), sum(deleted * unmatched) FROM (");
    if (may_match(m))
        put_matches(m, EI_DML_BOTH, &sql);
    ei_buf_puts(&sql, may_match(m) && unmatched ? " UNION ALL " : "");
    if (unmatched)
        put_matches(m, EI_DML_ONLY_TARGET, &sql);
    ei_buf_puts(&sql, ") AS files");
    return ei_arena_adopt(a, sql.data);
}

/* ---- the second query ----
 *
 * It has the new value of each column. For a transaction these follow: the choice; the file and the
 * position, if rows are marked; the row's id and version, if it has them; and the old values, if
 * changes are recorded. */

bool ei_dml_has_one_job(const struct ei_dml *m) {
    return m->t != NULL && (m->t->layout.marks_rows || ei_dml_only_inserts(m));
}

static bool marks_rows(const struct ei_dml *m) {
    return ei_dml_has_one_job(m) && !ei_dml_only_inserts(m);
}

static bool keeps_lineage(const struct ei_dml *m) {
    return m->t != NULL && m->t->layout.row_id.name != NULL && !ei_dml_only_inserts(m);
}

static bool records_changes(const struct ei_dml *m) {
    return m->t != NULL && m->t->layout.change_directory != NULL && !ei_dml_only_inserts(m);
}

bool ei_dml_may_join_once(const struct ei_dml *m) {
    return marks_rows(m) && needs_pairs(m) && ei_dml_has(m, EI_DML_ONLY_SOURCE);
}

static void put_old_value(const struct ei_dml *m, bool exists, size_t column, struct ei_buf *sql) {
    const char *type = m->table->columns.items[column].type;
    if (!exists || column >= m->old_columns)
        ei_buf_printf(sql, "CAST(NULL AS %s)", type);
    else if (m->t != NULL && m->t->changes_metadata)
        ei_buf_printf(sql, "CAST(%s.%s AS %s)", m->alias, m->names[column], type);
    else
        ei_buf_printf(sql, "%s.%s", m->alias, m->names[column]);
}

static bool applies(const struct ei_dml *m, enum ei_dml_side side, const struct ei_dml_action *a) {
    return a->side == side ||
           (m->joins_once && side == EI_DML_BOTH && a->side == EI_DML_ONLY_SOURCE);
}

/* Are rows written to which no clause has done anything? */
static bool copies_rows(const struct ei_dml *m, enum ei_dml_side side) {
    if (side == EI_DML_BOTH && keeps_unmatched(m))
        return true;
    for (size_t i = 0; i < m->count; i++) {
        const struct ei_dml_action *a = &m->actions[i];
        if (a->side == side && (a->what == EI_DML_NOTHING || a->condition == NULL))
            return a->what == EI_DML_NOTHING && !marks_rows(m);
    }
    return !marks_rows(m);
}

/* A column that every written row gets anew is not read at all. */
static void put_column(const struct ei_dml *m, enum ei_dml_side side, const char *choice,
                       size_t column, struct ei_buf *sql) {
    bool assigned = false, kept = copies_rows(m, side);
    for (size_t i = 0; i < m->count; i++) {
        const struct ei_dml_action *a = &m->actions[i];
        if (!applies(m, side, a) || a->what != EI_DML_WRITE)
            continue;
        kept |= a->values[column] == NULL;
        if (a->values[column] == NULL)
            continue;
        if (!assigned)
            ei_buf_printf(sql, "CASE %s", choice);
        ei_buf_printf(sql, " WHEN %zu THEN CAST(%s AS %s)", i + 1, a->values[column],
                      m->table->columns.items[column].type);
        assigned = true;
    }
    ei_buf_puts(sql, assigned ? " ELSE " : "");
    put_old_value(m, kept && side != EI_DML_ONLY_SOURCE, column, sql);
    ei_buf_puts(sql, assigned ? " END" : "");
}

/* The same for all columns at once, so that the choice is not repeated for each. */
static void put_row(const struct ei_dml *m, const char *choice, struct ei_buf *sql) {
    const struct ei_table_columns columns = m->table->columns;
    ei_buf_puts(sql, "CASE WHEN false THEN NULL");
    for (size_t i = 0; i <= m->count; i++) {
        const struct ei_dml_action *a = i < m->count ? &m->actions[i] : NULL;
        if (a == NULL)
            ei_buf_puts(sql, " ELSE ");
        else if (applies(m, EI_DML_BOTH, a) && a->what == EI_DML_WRITE)
            ei_buf_printf(sql, " WHEN %s = %zu THEN ", choice, i + 1);
        else
            continue;
        for (size_t k = 0; k < columns.count; k++) {
            ei_buf_printf(sql, "%sv%zu := ", k == 0 ? "struct_pack(" : ", ", k);
            if (a != NULL && a->values[k] != NULL)
                ei_buf_printf(sql, "CAST(%s AS %s)", a->values[k], columns.items[k].type);
            else
                put_old_value(m, a != NULL || copies_rows(m, EI_DML_BOTH), k, sql);
        }
        ei_buf_putc(sql, ')');
    }
    ei_buf_puts(sql, " END AS eider_row");
}

static void put_details(const struct ei_dml *m, bool exists, const char *choice,
                        struct ei_buf *sql) {
    static const char *const HIDDEN[] = {"file", "position", "row_id", "row_version"};
    ei_buf_printf(sql, ", %s AS eider_chosen", choice);
    for (size_t i = marks_rows(m) ? 0 : 2; i < (keeps_lineage(m) ? 4U : 2U); i++)
        if (exists)
            ei_buf_printf(sql, ", CAST(%s.eider_%s AS BIGINT) AS eider_hidden_%zu", m->alias,
                          HIDDEN[i], i);
        else
            ei_buf_printf(sql, ", CAST(NULL AS BIGINT) AS eider_hidden_%zu", i);
    for (size_t i = 0; records_changes(m) && i < m->table->columns.count; i++) {
        ei_buf_puts(sql, ", ");
        put_old_value(m, exists, i, sql);
        ei_buf_printf(sql, " AS eider_old_%zu", i);
    }
}

/* Where one table is in sight, the choice is made once for a row; a pair repeats it. Marked pairs
 * all go on, also unchanged ones, so that a row with two partners is noticed. */
static void put_branch(const struct ei_dml *m, enum ei_dml_side side, struct ei_buf *sql) {
    struct ei_buf choice = {0};
    bool outer = m->joins_once && side == EI_DML_BOTH;
    bool keeps = side == EI_DML_BOTH && keeps_unmatched(m);
    if (keeps)
        ei_buf_printf(&choice, "CASE WHEN %s.eider_matches IS NULL THEN 0 ELSE ", m->source_alias);
    if (outer) {
        ei_buf_printf(&choice, "CASE WHEN %s.eider_file IS NULL THEN ", m->alias);
        put_choice(m, EI_DML_ONLY_SOURCE, &choice);
        ei_buf_puts(&choice, " ELSE ");
    }
    put_choice(m, side, &choice);
    ei_buf_puts(&choice, outer || keeps ? " END" : "");
    const char *chosen = side == EI_DML_BOTH ? choice.data : "eider_choice";
    bool packs = side == EI_DML_BOTH && choice.len * m->table->columns.count > REPEATED_BYTES_MAX;
    for (size_t i = 0; i < m->table->columns.count; i++) {
        ei_buf_puts(sql, i == 0 ? "SELECT " : ", ");
        if (packs)
            ei_buf_printf(sql, "struct_extract(eider_row, 'v%zu')", i);
        else
            put_column(m, side, chosen, i, sql);
        ei_buf_printf(sql, " AS eider_%zu", i);
    }
    if (packs) {
        ei_buf_printf(sql, "%s FROM (SELECT ", m->t != NULL ? ", * EXCLUDE (eider_row)" : "");
        put_row(m, chosen, sql);
    }
    if (m->t != NULL)
        put_details(m, side != EI_DML_ONLY_SOURCE, chosen, sql);
    if (side != EI_DML_BOTH)
        ei_buf_printf(sql, " FROM (SELECT *, %s AS eider_choice", choice.data);
    if (keeps)
        put_all_rows(m, sql);
    else
        put_rows(m, side, sql);
    if (side == EI_DML_ONLY_TARGET && marks_rows(m))
        put_only_condition(m, sql);
    if (side != EI_DML_BOTH)
        ei_buf_printf(sql, ") AS %s", side == EI_DML_ONLY_SOURCE ? m->source_alias : m->alias);
    if (outer)
        ei_buf_printf(sql, " WHERE %s <> 0 OR %s.eider_file IS NOT NULL", chosen, m->alias);
    else if (side == EI_DML_ONLY_SOURCE || (side == EI_DML_ONLY_TARGET && marks_rows(m)))
        ei_buf_printf(sql, " WHERE %s <> 0", chosen);
    else if (!marks_rows(m) && !records_changes(m))
        ei_buf_printf(sql, " WHERE %s >= 0", chosen);
    ei_buf_puts(sql, packs ? ") AS pairs" : "");
    ei_buf_release(&choice);
}

static bool has_branch(const struct ei_dml *m, enum ei_dml_side side) {
    bool copies = !marks_rows(m) && !ei_dml_only_inserts(m);
    if (side == EI_DML_ONLY_SOURCE)
        return ei_dml_has(m, side) && !m->joins_once;
    if (!copies)
        return ei_dml_has(m, side);
    return side == EI_DML_BOTH ? may_match(m) && (!deletes_all_matches(m) || records_changes(m))
                               : !keeps_unmatched(m);
}

static unsigned count_unions(const struct ei_dml *m) {
    int branches = has_branch(m, EI_DML_BOTH) + has_branch(m, EI_DML_ONLY_SOURCE) +
                   has_branch(m, EI_DML_ONLY_TARGET);
    return branches > 1 ? (unsigned)branches - 1 : 0;
}

/* The planner spreads a UNION ALL over tasks only in a FROM. */
static bool spreads_union(const struct ei_dml *m) {
    return m->t != NULL && m->t->layout.distributes && m->t->layout.spec.count > 0 &&
           count_unions(m) > 0;
}

const char *ei_dml_result(struct ei_arena *a, const struct ei_dml *m) {
    struct ei_buf sql = {0};
    const char *between = spreads_union(m) ? "SELECT * FROM (" : "";
    put_with(m, &sql);
    for (enum ei_dml_side side = EI_DML_BOTH; side <= EI_DML_ONLY_TARGET; side++)
        if (has_branch(m, side)) {
            ei_buf_puts(&sql, between);
            put_branch(m, side, &sql);
            between = " UNION ALL ";
        }
    ei_buf_puts(&sql, spreads_union(m) ? ") AS branches" : "");
    return ei_arena_adopt(a, sql.data);
}

static enum ei_row_action action_of(const struct ei_dml_action *a) {
    if (a->side == EI_DML_ONLY_SOURCE)
        return EI_ROW_INSERTED;
    if (a->side == EI_DML_BOTH)
        return a->what == EI_DML_WRITE ? EI_ROW_UPDATED : EI_ROW_DELETED;
    return a->what == EI_DML_WRITE ? EI_ROW_UPDATED_UNMATCHED : EI_ROW_DELETED_UNMATCHED;
}

void ei_dml_describe(struct ei_arena *a, const struct ei_dml *m, struct ei_row_source *rows) {
    size_t width = m->table->columns.count, next = width + 1;
    const char **hidden[] = {&rows->file, &rows->position, &rows->row_id, &rows->row_version};
    const char *actions = "";
    for (size_t i = 0; i < m->count; i++)
        actions = ei_arena_printf(a, "%s WHEN %zu THEN %d", actions, i + 1,
                                  (int)action_of(&m->actions[i]));
    rows->action =
        ei_arena_printf(a, "CASE abs(c%zu)%s ELSE %d END", width, actions, EI_ROW_UNCHANGED);
    rows->unions = spreads_union(m) ? 0 : count_unions(m);
    rows->counts_inserts =
        m->t->metrics.copied == EI_COUNT_UNKNOWN && ei_dml_has(m, EI_DML_ONLY_SOURCE);
    for (size_t i = marks_rows(m) ? 0 : 2; i < (keeps_lineage(m) ? 4U : 2U); i++)
        *hidden[i] = ei_arena_printf(a, "c%zu", next++);
    rows->before = records_changes(m) ? ei_arena_calloc(a, width, sizeof *rows->before) : NULL;
    for (size_t column = 0; column < width; column++) {
        rows->given[column] = "false";
        for (size_t i = 0; i < m->count; i++)
            if (m->actions[i].given[column])
                rows->given[column] =
                    ei_arena_printf(a, "(%s OR c%zu = %zu)", rows->given[column], width, i + 1);
        if (rows->before != NULL)
            rows->before[column] = ei_arena_printf(a, "c%zu", next++);
    }
}
