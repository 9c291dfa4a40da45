/* ORC's types as Spark's, and which column of a file fills which column of a table. */
#include "storage/source/orc/internal.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"

#include <stdio.h>
#include <strings.h>

#define TAG "tag"
#define NAME_BYTES 24

static const enum ei_spark_kind KINDS[] = {
    [EI_ORC_BOOLEAN] = EI_SPARK_BOOLEAN,   [EI_ORC_BYTE] = EI_SPARK_BYTE,
    [EI_ORC_SHORT] = EI_SPARK_SHORT,       [EI_ORC_INT] = EI_SPARK_INTEGER,
    [EI_ORC_LONG] = EI_SPARK_LONG,         [EI_ORC_FLOAT] = EI_SPARK_FLOAT,
    [EI_ORC_DOUBLE] = EI_SPARK_DOUBLE,     [EI_ORC_STRING] = EI_SPARK_STRING,
    [EI_ORC_BINARY] = EI_SPARK_BINARY,     [EI_ORC_TIMESTAMP] = EI_SPARK_TIMESTAMP,
    [EI_ORC_LIST] = EI_SPARK_ARRAY,        [EI_ORC_MAP] = EI_SPARK_MAP,
    [EI_ORC_STRUCT] = EI_SPARK_STRUCT,     [EI_ORC_UNION] = EI_SPARK_STRUCT,
    [EI_ORC_DECIMAL] = EI_SPARK_DECIMAL,   [EI_ORC_DATE] = EI_SPARK_DATE,
    [EI_ORC_VARCHAR] = EI_SPARK_STRING,    [EI_ORC_CHAR] = EI_SPARK_STRING,
    [EI_ORC_INSTANT] = EI_SPARK_TIMESTAMP, [EI_ORC_GEOMETRY] = EI_SPARK_BINARY,
    [EI_ORC_GEOGRAPHY] = EI_SPARK_BINARY};

/* Spark stores the types that ORC lacks as integers. */
static struct ei_spark_type own_type(const struct ei_orc_type *t, const struct ei_file_options *o,
                                     struct ei_arena *a) {
    if (t->spark_type != NULL && (t->kind == EI_ORC_INT || t->kind == EI_ORC_LONG)) {
        const struct ei_spark_type named = ei_spark_type_parse(a, t->spark_type);
        if (t->kind == EI_ORC_INT
                ? named.kind == EI_SPARK_YEAR_MONTH
                : named.kind == EI_SPARK_TIMESTAMP_NTZ || named.kind == EI_SPARK_TIME ||
                      named.kind == EI_SPARK_DAY_TIME)
            return named;
    }
    bool local = t->kind == EI_ORC_TIMESTAMP && o->from_sql && t->spark_type == NULL;
    return (struct ei_spark_type){local ? EI_SPARK_TIMESTAMP_NTZ : KINDS[t->kind], t->precision,
                                  t->scale};
}

/* Returns the root of an array that has the type of each column of the file. */
static struct ei_spark_type *all_types(const struct ei_orc_file *f, const struct ei_file_options *o,
                                       struct ei_arena *a) {
    struct ei_spark_type *all = ei_arena_calloc(a, f->type_count, sizeof *all);
    for (size_t id = f->type_count; id-- > 0;) {
        const struct ei_orc_type *t = &f->types[id];
        all[id] = own_type(t, o, a);
        all[id].name = t->name != NULL ? ei_arena_strndup(a, t->name, strlen(t->name)) : NULL;
        const struct ei_spark_type **link = &all[id].child;
        for (size_t child = id + 1, n = 0; child < t->end; child = f->types[child].end, n++) {
            *link = &all[child];
            link = &all[child].next;
            if (t->kind != EI_ORC_UNION)
                continue;
            char *name = ei_arena_alloc(a, NAME_BYTES);
            (void)snprintf(name, NAME_BYTES, "field%u", (unsigned)n);
            all[child].name = name;
        }
        if (t->kind == EI_ORC_UNION) {
            struct ei_spark_type *tag = ei_arena_alloc(a, sizeof *tag);
            *tag = (struct ei_spark_type){EI_SPARK_BYTE, .name = TAG, .next = all[id].child};
            all[id].child = tag;
        }
    }
    all->name = "value";
    return all;
}

static int refuse_acid(const struct ei_spark_type *root, struct ei_error *e) {
    static const char *const NAMES[] = {"operation", "originalTransaction", "bucket",
                                        "rowId",     "currentTransaction",  "row"};
    const struct ei_spark_type *t = root->child;
    for (size_t i = 0; i < EI_ARRAY_LEN(NAMES); i++, t = t->next)
        if (t == NULL || t->name == NULL || strcasecmp(t->name, NAMES[i]) != 0)
            return 0;
    return ei_fail(e, EI_UNSUPPORTED,
                   "it belongs to a Hive ACID table, which is not supported: copy the table into "
                   "one that is not transactional");
}

int ei_orc_schema(const struct ei_orc_file *f, const struct ei_file_options *o, struct ei_arena *a,
                  struct ei_spark_type *out, struct ei_error *e) {
    const struct ei_spark_type *root = all_types(f, o, a);
    *out = (struct ei_spark_type){EI_SPARK_STRUCT,
                                  .child = f->types->kind == EI_ORC_STRUCT ? root->child : root};
    return refuse_acid(out, e);
}

/* ---- matching ---- */

struct matching {
    struct ei_orc_reader *reader;
    const struct ei_spark_type *all;
    struct ei_error *e;
};

/* Older versions of Hive kept the names only in the metastore. */
static bool lacks_names(const struct ei_spark_type *root) {
    for (const struct ei_spark_type *t = root->child; t != NULL; t = t->next)
        if (strncmp(t->name, "_col", 4) != 0)
            return false;
    return true;
}

static const struct ei_spark_type *field_named(const struct ei_spark_type *of, const char *name) {
    const struct ei_spark_type *found = NULL;
    for (const struct ei_spark_type *t = of->child; t != NULL; t = t->next)
        if ((found == NULL ? strcasecmp : strcmp)(t->name, name) == 0)
            found = t;
    return found;
}

static struct ei_orc_column *match(struct matching *m, const struct ei_spark_type *stored,
                                   struct ei_file_column *target, const char *name);

static bool match_children(struct matching *m, struct ei_orc_column *c, const char *name) {
    const struct ei_orc_request *request = &m->reader->request;
    struct ei_file_column *parent = c->type->kind == EI_ORC_MAP ? c->target->children : c->target;
    bool top = parent == request->rows;
    bool by_place = top ? request->options->orc.positional || lacks_names(c->stored)
                        : c->stored->kind != EI_SPARK_STRUCT;
    c->children = ei_arena_calloc(&m->reader->arena, parent->child_count + 1, sizeof(void *));
    for (size_t i = 0; i < parent->child_count; i++) {
        struct ei_file_column *target = &parent->children[i];
        size_t place = top ? request->places[i] : i;
        const struct ei_spark_type *stored = !by_place ? field_named(c->stored, target->name)
                                             : place < c->type->children
                                                 ? ei_type_member(c->stored, place)
                                                 : NULL;
        if (c->type->kind == EI_ORC_UNION && stored == c->stored->child) {
            c->tag = target->kind >= EI_SPARK_BYTE && target->kind <= EI_SPARK_LONG ? target : NULL;
        } else if (stored != NULL) {
            struct ei_orc_column *child = match(m, stored, target, top ? target->name : name);
            if ((c->children[i] = child) == NULL)
                return false;
            for (const struct ei_spark_type *t = c->stored + 1; t != stored; t = t->next)
                child->branch++;
            if (top && ei_predicate_uses(request->filter, (int32_t)place + 1))
                child->field_id = (int32_t)place + 1;
        }
    }
    return true;
}

static struct ei_orc_column *match(struct matching *m, const struct ei_spark_type *stored,
                                   struct ei_file_column *target, const char *name) {
    struct ei_orc_reader *r = m->reader;
    size_t id = (size_t)(stored - m->all);
    const struct ei_orc_type *t = &r->file->types[id];
    bool timestamp = t->kind == EI_ORC_TIMESTAMP || t->kind == EI_ORC_INSTANT;
    if (ei_type_is_interval(stored) || target->kind == EI_SPARK_LONG)
        stored =
            t->kind == EI_ORC_INT || t->kind == EI_ORC_LONG ? ei_type_of(KINDS[t->kind]) : stored;
    if (timestamp && (target->kind == EI_SPARK_TIMESTAMP || target->kind == EI_SPARK_TIMESTAMP_NTZ))
        stored = ei_type_of(target->kind);
    if (r->columns[id] != NULL || !ei_orc_can_convert(stored->kind, target->kind)) {
        (void)ei_fail_as(m->e, EI_INVALID, EI_CONDITION_FILE_TYPE,
                         "its column `%s` holds %s, which cannot be read as the table's type", name,
                         ei_type_name(&r->arena, stored));
        return NULL;
    }
    struct ei_orc_column *c = r->columns[id] = ei_arena_alloc(&r->arena, sizeof *c);
    *c = (struct ei_orc_column){t, stored, target};
    r->has_timestamps |= t->kind == EI_ORC_TIMESTAMP;
    if (stored->kind != target->kind) /* decimals are rescaled as they are decoded */
        ei_file_column_init(&c->unconverted, stored);
    return !ei_type_is_nested(stored) || match_children(m, c, name) ? c : NULL;
}

int ei_orc_match_columns(struct ei_orc_reader *r, struct ei_error *e) {
    struct matching m = {r, all_types(r->file, r->request.options, &r->arena), e};
    struct ei_file_column *root = r->request.rows;
    if (refuse_acid(m.all, e) != 0)
        return -1;
    if (r->file->types->kind != EI_ORC_STRUCT)
        root = ei_map_get(&root->by_name, m.all->name);
    return root == NULL || match(&m, m.all, root, m.all->name) != NULL ? 0 : -1;
}
