/* Walks a file's schema and DuckDB's type of it side by side. */
#include "storage/source/spark/parquet_types.h"

#include <string.h>
#include <strings.h>

#define DEPTH_MAX (3 * EI_SPARK_TYPE_DEPTH_MAX)

struct walk {
    struct ei_arena *arena;
    const struct ei_pq_footer *footer;
    const struct ei_file_options *options;
    const struct ei_value_fix *fixes;
    unsigned depth;
};

/* ---- the schema ---- */

const struct ei_pq_node *ei_pq_next_sibling(const struct ei_pq_footer *f,
                                            const struct ei_pq_node *n) {
    const struct ei_pq_node *end = f->nodes + f->node_count;
    for (size_t open = 1; n != NULL && open > 0; n = n + 1 < end ? n + 1 : NULL)
        open = open - 1 + n->children;
    return n;
}

const struct ei_pq_node *ei_pq_first_child(const struct ei_pq_footer *f,
                                           const struct ei_pq_node *n) {
    return n->children > 0 && n + 1 < f->nodes + f->node_count ? n + 1 : NULL;
}

static const struct ei_pq_node *child_named(const struct ei_pq_footer *f,
                                            const struct ei_pq_node *parent, const char *name) {
    const struct ei_pq_node *n = ei_pq_first_child(f, parent);
    size_t len = strlen(name);
    for (size_t i = 0; n != NULL && i < parent->children; i++, n = ei_pq_next_sibling(f, n))
        if (n->name.len == len && len > 0 &&
            strncasecmp((const char *)n->name.data, name, len) == 0)
            return n;
    return NULL;
}

const struct ei_pq_node *ei_pq_column_named(const struct ei_pq_footer *footer, const char *name) {
    return footer->node_count > 0 ? child_named(footer, footer->nodes, name) : NULL;
}

/* ---- calendars ---- */

static int compare_start(struct ei_pq_bytes b, const char *start) {
    return b.len < strlen(start) ? -1 : memcmp(b.data, start, strlen(start));
}

bool ei_pq_is_julian(const struct ei_pq_origin *from, bool int96) {
    return from->spark_version.data != NULL &&
           ((int96 ? from->legacy_int96 : from->legacy_datetime) ||
            compare_start(from->spark_version, int96 ? "3.1" : "3.0") < 0);
}

static enum ei_rebase_mode mode_of(const struct ei_pq_origin *from, const struct ei_file_options *o,
                                   bool int96) {
    if (from->spark_version.data != NULL)
        return ei_pq_is_julian(from, int96) ? EI_REBASE_LEGACY : EI_REBASE_CORRECTED;
    if (compare_start(from->created_by, "DuckDB") == 0) /* Eider's own files are among these */
        return EI_REBASE_CORRECTED;
    return int96 ? o->int96_rebase : o->datetime_rebase;
}

bool ei_pq_needs_rebase(const struct ei_pq_footer *footer, const struct ei_file_options *o) {
    return mode_of(&footer->origin, o, false) != EI_REBASE_CORRECTED ||
           mode_of(&footer->origin, o, true) != EI_REBASE_CORRECTED;
}

/* ---- types ---- */

static const char *text_of(const struct walk *w, struct ei_pq_bytes b) {
    return b.len > 0 ? ei_arena_strndup(w->arena, (const char *)b.data, b.len) : "";
}

static const char *keep(const struct walk *w, struct ei_buf *b) {
    const char *text = ei_arena_strndup(w->arena, b->data, b->len);
    ei_buf_release(b);
    return text;
}

static struct ei_spark_type *copy_of(const struct walk *w, const struct ei_spark_type *t) {
    return memcpy(ei_arena_alloc(w->arena, sizeof *t), t, sizeof *t);
}

static void add_fix(struct walk *w, const struct ei_spark_type *t, const char *before,
                    const char *after) {
    struct ei_value_fix *fix = ei_arena_alloc(w->arena, sizeof *fix);
    *fix = (struct ei_value_fix){t, before, after, w->fixes};
    w->fixes = fix;
}

static void fix_leaf(struct walk *w, const struct ei_pq_node *n, struct ei_spark_type *t) {
    const struct ei_pq_origin *origin = &w->footer->origin;
    enum ei_rebase_mode mode = mode_of(origin, w->options, n->int96);
    if (t->kind == EI_SPARK_DATE && mode != EI_REBASE_CORRECTED)
        add_fix(w, t, "eider_rebase_date(", mode == EI_REBASE_EXCEPTION ? ", true)" : ", false)");
    if (!n->instant || !ei_type_is_timestamp(t))
        return;
    if (mode != EI_REBASE_CORRECTED) {
        struct ei_buf after = {0};
        ei_buf_puts(&after, mode == EI_REBASE_EXCEPTION ? "), true, " : "), false, ");
        ei_buf_sql_string(&after, origin->spark_zone.len > 0 ? text_of(w, origin->spark_zone)
                                                             : w->options->zone);
        ei_buf_putc(&after, ')');
        add_fix(w, t, "eider_rebase_micros(epoch_us(", keep(w, &after));
    } else if (t->kind == EI_SPARK_TIMESTAMP_NTZ) {
        add_fix(w, t, "make_timestamptz(epoch_us(", "))");
    }
    t->kind = EI_SPARK_TIMESTAMP;
}

static void fix_field(struct walk *w, const struct ei_pq_node *parent, const struct ei_pq_node *n,
                      struct ei_spark_type *t);

/* The fields of a struct, or the key and the value of a map. */
static void fix_members(struct walk *w, const struct ei_pq_node *n, struct ei_spark_type *t) {
    const struct ei_pq_node *next = ei_pq_first_child(w->footer, n);
    for (const struct ei_spark_type **link = &t->child; *link != NULL;
         next = ei_pq_next_sibling(w->footer, next)) {
        struct ei_spark_type *member = copy_of(w, *link);
        fix_field(w, n, member->name != NULL ? child_named(w->footer, n, member->name) : next,
                  member);
        *link = member;
        link = &member->next;
    }
}

/* One value of the node, whether it is repeated or not. */
static void fix_value(struct walk *w, const struct ei_pq_node *n, struct ei_spark_type *t) {
    if (n->children == 0)
        fix_leaf(w, n, t);
    else if (n->collection && n->children == 1)
        fix_field(w, n, ei_pq_first_child(w->footer, n), t);
    else if (t->kind == EI_SPARK_STRUCT)
        fix_members(w, n, t);
}

bool ei_pq_is_element(const struct ei_pq_node *parent, const struct ei_pq_node *group) {
    const struct ei_pq_bytes name = group->name, list = parent->name;
    return !parent->collection || ei_pq_bytes_are(name, "array") ||
           (list.len > 0 && name.len > list.len && memcmp(name.data, list.data, list.len) == 0 &&
            ei_pq_bytes_are((struct ei_pq_bytes){name.data + list.len, name.len - list.len},
                            "_tuple"));
}

static void fix_list(struct walk *w, const struct ei_pq_node *parent, const struct ei_pq_node *n,
                     struct ei_spark_type *t) {
    const struct ei_pq_node *field = ei_pq_first_child(w->footer, n);
    struct ei_spark_type *element = copy_of(w, t->child);
    struct ei_buf before = {0};
    t->child = element;
    if (field == NULL || n->children > 1 || n->collection) {
        fix_value(w, n, element);
        return;
    }
    fix_field(w, n, field, element);
    if (!ei_pq_is_element(parent, n))
        return;
    element->name = text_of(w, field->name);
    t->child = copy_of(w, &(struct ei_spark_type){.kind = EI_SPARK_STRUCT, .child = element});
    ei_buf_puts(&before, "struct_pack(");
    ei_buf_sql_ident(&before, element->name);
    ei_buf_puts(&before, " := ");
    add_fix(w, t->child, keep(w, &before), ")");
}

static void fix_field(struct walk *w, const struct ei_pq_node *parent, const struct ei_pq_node *n,
                      struct ei_spark_type *t) {
    if (n == NULL || w->depth == DEPTH_MAX)
        return;
    w->depth++;
    if (!n->repeated)
        fix_value(w, n, t);
    else if (t->kind == EI_SPARK_MAP)
        fix_members(w, n, t);
    else if (t->kind == EI_SPARK_ARRAY)
        fix_list(w, parent, n, t);
    w->depth--;
}

struct ei_fixed_column ei_pq_fix_column(struct ei_arena *a, const struct ei_pq_footer *footer,
                                        const struct ei_file_options *o, const char *name,
                                        const char *type) {
    struct walk w = {.arena = a, .footer = footer, .options = o};
    const struct ei_spark_type read = ei_spark_type_read(a, type != NULL ? type : "");
    struct ei_spark_type *t = copy_of(&w, &read);
    fix_field(&w, footer->nodes, ei_pq_column_named(footer, name), t);
    return (struct ei_fixed_column){t, w.fixes};
}
