/* The rows that are inserted into a managed table. Offsets are the positions of its format. */
#include "sql/query/stream/internal.h"

#include "foundation/base/mem.h"
#include "sql/plan/tree.h"
#include "sql/query/catalog/kinds.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct table {
    const char *name;
    struct ei_table_snapshot snapshot;
    int64_t max_rows;
};

static int refresh(struct ei_feed *f, struct ei_error *e) {
    struct table *t = f->state;
    struct ei_prepare_input in;
    int rc = ei_streaming_input(f->stream, &in, e);
    const struct ei_table_definition *d = NULL;
    struct ei_arena arena = {0};
    in.arena = &arena;
    if (rc == 0)
        rc = ei_table_catalog_find(ei_masters_catalog(&in), t->name, &d, e);
    if (rc == 0 && (d == NULL || !ei_table_is_own(d)))
        rc = ei_fail(
            e, d == NULL ? EI_NOT_FOUND : EI_UNSUPPORTED,
            "there is no managed table \"%s\": other tables are read as streams by their files",
            t->name);
    else if (rc == 0 && (rc = ei_may_select(&in, d, e)) == 0 &&
             (t->snapshot.id == NULL || strcmp(t->snapshot.table.location, d->source) != 0)) {
        ei_table_snapshot_release(&t->snapshot);
        rc = ei_managed_open(&in, d, &t->snapshot, e);
    }
    ei_arena_release(&arena);
    ei_streaming_input_release(&in);
    return rc;
}

/* As in a query, a table of the database in use comes first. */
static const char *resolve(struct ei_feed *f, struct ei_table_name table, struct ei_error *e) {
    struct ei_prepare_input in;
    int rc = ei_streaming_input(f->stream, &in, e);
    in.arena = f->memory;
    const char *key = rc == 0 ? ei_table_resolve(&in, table, false, e) : NULL;
    if (rc == 0 && ei_catalog_failure(in.catalog, e) != 0)
        key = NULL;
    ei_streaming_input_release(&in);
    return key;
}

static int check(struct ei_feed *f, struct ei_error *e) {
    struct table *t = f->state = ei_calloc(1, sizeof *t);
    struct json_object *name = f->source->call.arguments[0].node;
    size_t parts = ei_tree_is_ref(name) ? ei_tree_ref_parts(name) : 0;
    t->max_rows = INT64_MAX;
    if (parts != 1 && parts != 2)
        return ei_fail(e, EI_INVALID,
                       "stream() takes the name of a table, a path, or a function that reads");
    const struct ei_table_name table = {.database = parts == 2 ? ei_tree_ref_part(name, 0) : NULL,
                                        .name = ei_tree_ref_part(name, parts - 1)};
    if ((t->name = resolve(f, table, e)) == NULL)
        return -1;
    f->description = ei_arena_printf(f->memory, "TableStreamSource[%s]", t->name);
    return ei_feed_number(f, "max_rows_per_trigger", 1, &t->max_rows, e) == 0 ? refresh(f, e) : -1;
}

static int open_table(struct ei_feed *f, const char *committed, struct ei_error *e) {
    (void)committed;
    return refresh(f, e);
}

static int next(struct ei_feed *f, const char *from, struct ei_feed_step *out, struct ei_error *e) {
    const struct table *t = f->state;
    const struct ei_table_range range = {from, f->cap, f->unlimited ? 0 : t->max_rows};
    struct ei_table_changes changes = {0};
    int rc = refresh(f, e) == 0 ? ei_table_changes(&t->snapshot, &range, &changes, e) : -1;
    if (rc == 0 && changes.rows > 0) {
        ei_buf_puts(&out->end, changes.end);
        ei_buf_puts(&out->latest, changes.latest);
        out->behind = changes.remaining_rows;
    }
    ei_table_files_release(&changes.files);
    return rc;
}

static int read_table(struct ei_feed *f, const char *from, const char *to, struct ei_arena *a,
                      const char **sql, int64_t *rows, struct ei_error *e) {
    const struct table *t = f->state;
    struct ei_table_changes changes;
    int rc = ei_table_changes(&t->snapshot, &(struct ei_table_range){from, to}, &changes, e);
    ei_table_files_release(&changes.files);
    if (rc != 0)
        return -1;
    *rows = changes.rows;
    char *part = ei_table_part_name(&t->snapshot, changes.span);
    *sql = ei_quoted_name(a, part);
    free(part);
    if (changes.partial)
        *sql = ei_arena_printf(a, "(SELECT * FROM %s LIMIT %" PRId64 " OFFSET %" PRId64 ")", *sql,
                               *rows, changes.skipped_rows);
    return 0;
}

static void close_table(struct ei_feed *f) {
    struct table *t = f->state;
    ei_table_snapshot_release(&t->snapshot);
}

const struct ei_feed_kind ei_feed_table = {(const char *const[]){"max_rows_per_trigger", NULL},
                                           check,
                                           open_table,
                                           next,
                                           read_table,
                                           NULL,
                                           close_table};
