/* The procedures that compact data files, position deletes and manifests. No row changes. */
#include "storage/table/iceberg/procedures.h"

#include "foundation/base/mem.h"
#include "storage/text/sql.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

/* Which files are worth rewriting. */
struct policy {
    double target_bytes, min_bytes, max_bytes, group_bytes, min_files, delete_files, delete_ratio,
        max_files;
    bool all;
};

static int take_option(struct policy *p, const char *key, const char *value, struct ei_error *e) {
    /* These only steer Spark's own jobs. Dangling deletes are always removed. */
    static const char *const WITHOUT_EFFECT[] = {"partial-progress.enabled",
                                                 "partial-progress.max-commits",
                                                 "partial-progress.max-failed-commits",
                                                 "max-concurrent-file-group-rewrites",
                                                 "rewrite-job-order",
                                                 "use-starting-sequence-number",
                                                 "remove-dangling-deletes",
                                                 "compression-factor",
                                                 "shuffle-partitions-per-file"};
    const struct {
        const char *key;
        double *to;
    } numbers[] = {{"target-file-size-bytes", &p->target_bytes},
                   {"min-file-size-bytes", &p->min_bytes},
                   {"max-file-size-bytes", &p->max_bytes},
                   {"max-file-group-size-bytes", &p->group_bytes},
                   {"min-input-files", &p->min_files},
                   {"delete-file-threshold", &p->delete_files},
                   {"delete-ratio-threshold", &p->delete_ratio},
                   {"max-files-to-rewrite", &p->max_files}};
    for (size_t i = 0; i < EI_ARRAY_LEN(numbers); i++) {
        char *end = NULL;
        if (strcmp(numbers[i].key, key) != 0)
            continue;
        *numbers[i].to = strtod(value, &end);
        return end > value && *end == '\0' && *numbers[i].to >= 0
                   ? 0
                   : EI_ICEBERG_ILLEGAL(e, "the option %s must be a number from 0, not \"%.40s\"",
                                        key, value);
    }
    for (size_t i = 0; i < EI_ARRAY_LEN(WITHOUT_EFFECT); i++)
        if (strcmp(WITHOUT_EFFECT[i], key) == 0)
            return 0;
    p->all = strcasecmp(value, "true") == 0;
    return strcmp(key, "rewrite-all") == 0
               ? 0
               : EI_ICEBERG_ILLEGAL(e, "the rewrite option %.100s is not supported", key);
}

static int read_policy(const struct ei_iceberg_call *call, struct policy *p, struct ei_error *e) {
    struct ei_value options = ei_iceberg_argument(call, "options");
    *p = (struct policy){.target_bytes = (double)call->t->layout.file_bytes,
                         .min_bytes = -1,
                         .max_bytes = -1,
                         .group_bytes = 100.0 * (1 << 30),
                         .min_files = 5,
                         .delete_files = INT32_MAX,
                         .delete_ratio = 0.3,
                         .max_files = INT32_MAX};
    for (size_t i = 0; i + 1 < options.count; i += 2)
        if (take_option(p, options.items[i].bytes, options.items[i + 1].bytes, e) != 0)
            return -1;
    p->min_bytes = p->min_bytes < 0 ? 0.75 * p->target_bytes : p->min_bytes;
    p->max_bytes = p->max_bytes < 0 ? 1.8 * p->target_bytes : p->max_bytes;
    return 0;
}

/* The values are struct ei_file_group. */
static void add_to_group(struct ei_arena *a, struct ei_map *groups, const char *key,
                         const struct ei_table_file *f) {
    struct ei_file_group *group = ei_map_get(groups, key);
    if (group == NULL)
        (void)ei_map_put(groups, key, group = ei_arena_calloc(a, 1, sizeof *group));
    EI_LIST_ADD(a, group, f);
}

/* ---- choosing data files ---- */

static bool take_sign(const char **at, char sign) {
    *at = ei_sql_space(*at);
    return **at == sign && *(*at)++ == sign;
}

static bool parse_path(struct ei_arena *a, const char **at, struct ei_strings *out) {
    *out = (struct ei_strings){0};
    do {
        char *name = ei_sql_name(at);
        if (name == NULL)
            return false;
        EI_LIST_ADD(a, out, ei_arena_adopt(a, name));
    } while (take_sign(at, '.'));
    return true;
}

static bool parse_term(struct ei_arena *a, const char **at, struct ei_term *term) {
    if (!parse_path(a, at, &term->path))
        return false;
    if (take_sign(at, '(')) {
        char *end = NULL;
        term->transform = ei_transform_named(term->path.items[0]);
        term->parameter = (int32_t)strtol(*at, &end, 10);
        *at = end;
        if ((term->parameter > 0 && !take_sign(at, ',')) || !parse_path(a, at, &term->path) ||
            !take_sign(at, ')'))
            return false;
    }
    term->descending = !ei_sql_take(at, "ASC") && ei_sql_take(at, "DESC");
    term->nulls_last =
        !ei_sql_take(at, "NULLS FIRST") && (ei_sql_take(at, "NULLS LAST") || term->descending);
    return term->transform != EI_TRANSFORM_UNKNOWN;
}

static bool parse_order(struct ei_arena *a, const char *text, struct ei_write_layout *out) {
    char *copy = ei_arena_strdup(a, text);
    for (char *quote = copy; (quote = strchr(quote, '`')) != NULL;)
        *quote = '"';
    const char *at = copy;
    out->order = (struct ei_terms){0};
    out->z_order = ei_sql_take(&at, "ZORDER") && take_sign(&at, '(');
    do {
        struct ei_term term = {0};
        if (!parse_term(a, &at, &term))
            return false;
        EI_LIST_ADD(a, &out->order, term);
    } while (take_sign(&at, ','));
    return (!out->z_order || take_sign(&at, ')')) && ei_sql_end(at);
}

static int choose_order(struct ei_iceberg_call *call, struct ei_error *e) {
    struct ei_transaction *t = call->t;
    const char *strategy = ei_iceberg_text_argument(call, "strategy"),
               *order = ei_iceberg_text_argument(call, "sort_order");
    if (strategy != NULL ? strcasecmp(strategy, "binpack") == 0 : order == NULL)
        return order == NULL ? 0
                             : EI_ICEBERG_ILLEGAL(e, "the strategy binpack takes no sort_order");
    if (strategy != NULL && strcasecmp(strategy, "sort") != 0)
        return EI_ICEBERG_ILLEGAL(e, "the strategy must be binpack or sort, not \"%.40s\"",
                                  strategy);
    if (order != NULL && !parse_order(&t->memory, order, &t->layout))
        return EI_ICEBERG_ILLEGAL(e,
                                  "sort_order must look like 'a DESC NULLS LAST, days(b)' or "
                                  "'zorder(a, b)', not '%.200s'",
                                  order);
    if (t->layout.order.count == 0)
        return EI_ICEBERG_ILLEGAL(e, "table %s has no sort order: give one as sort_order",
                                  t->table.name);
    return ei_spec_of_terms(&t->memory, &t->metadata.schema, t->layout.order,
                            &(struct ei_partition_spec){0}, e);
}

static bool has_many_deletes(const struct policy *p, const struct ei_table_file *f) {
    struct ei_buf room = {0};
    double rows = 0;
    for (size_t i = 0; i < f->deletes.count; i++)
        if (ei_iceberg_delete_target(f->deletes.items[i]->origin, &room) != NULL)
            rows += (double)f->deletes.items[i]->rows;
    ei_buf_release(&room);
    return (double)f->deletes.count >= p->delete_files ||
           (rows > 0 && rows >= p->delete_ratio * (double)f->rows);
}

/* Cuts a partition's candidates into groups, and keeps those that pay. */
static void add_groups(struct ei_transaction *t, struct policy *p, struct ei_file_group rest) {
    while (rest.count > 0 && p->max_files >= 1) {
        struct ei_file_group group = {rest.items, 0};
        double bytes = 0;
        bool pays = p->all;
        do {
            pays |= has_many_deletes(p, rest.items[group.count]);
            bytes += (double)rest.items[group.count++]->bytes;
        } while (group.count < rest.count &&
                 bytes + (double)rest.items[group.count]->bytes <= p->group_bytes);
        rest = (struct ei_file_group){rest.items + group.count, rest.count - group.count};
        if (pays || bytes > p->max_bytes ||
            (group.count > 1 && ((double)group.count >= p->min_files || bytes > p->target_bytes))) {
            group.count = (size_t)EI_MIN((double)group.count, p->max_files);
            p->max_files -= (double)group.count;
            EI_LIST_ADD(&t->memory, &t->layout.groups, group);
        }
    }
}

/* The files of older specs form one group, whose rows are partitioned anew. */
int ei_iceberg_choose_files(struct ei_iceberg_call *call, const struct ei_iceberg_table *base,
                            struct ei_error *e) {
    struct ei_transaction *t = call->t;
    struct ei_map partitions = {0};
    struct ei_buf key = {0};
    struct policy p;
    if (read_policy(call, &p, e) != 0 || choose_order(call, e) != 0 ||
        ei_iceberg_plan(base, &(struct ei_table_scan){.filter = t->filter}, &call->files, e) != 0)
        return -1;
    t->layout.file_bytes = (int64_t)EI_MIN(p.target_bytes, 0x1p50);
    for (size_t i = call->files.count; i-- > 0;) {
        const struct ei_table_file *f = &call->files.items[i];
        if (p.all || (double)f->bytes < p.min_bytes || (double)f->bytes > p.max_bytes ||
            has_many_deletes(&p, f))
            add_to_group(&t->memory, &partitions,
                         f->spec->id == t->layout.spec.id
                             ? ei_iceberg_partition_key(f->spec, f->partition, &key)
                             : "",
                         f);
    }
    for (size_t i = 0; i < partitions.count; i++)
        add_groups(t, &p, *(struct ei_file_group *)partitions.entries[i].value);
    ei_map_release(&partitions);
    ei_buf_release(&key);
    return 0;
}

/* ---- commits ---- */

/* Adds the snapshot, without the delete files that apply to none of the remaining data files. */
static int replace(struct ei_iceberg_commit *c, struct ei_iceberg_delta *d,
                   const struct ei_table_files *all, struct ei_error *e) {
    struct ei_map removed = {0}, seen = {0}, needed = {0};
    for (size_t i = 0; i < d->removed.count; i++)
        (void)ei_map_put(&removed, d->removed.items[i]->path, d);
    for (size_t i = 0; i < all->count; i++) {
        const struct ei_table_deletes deletes = all->items[i].deletes;
        bool stays = ei_map_get(&removed, all->items[i].path) == NULL;
        for (size_t k = 0; stays && k < deletes.count; k++)
            if (ei_map_put_u64(&seen, (uintptr_t)deletes.items[k], d) == NULL)
                (void)ei_map_put(&needed,
                                 ei_iceberg_delete_key(&c->memory, deletes.items[k]->origin), d);
    }
    d->operation = "replace";
    d->optional = true;
    d->needed_deletes = &needed;
    int rc = ei_iceberg_add_snapshot(c, d, e);
    d->needed_deletes = NULL;
    ei_map_release(&removed);
    ei_map_release(&seen);
    ei_map_release(&needed);
    return rc;
}

int ei_iceberg_rewrite_data(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                            struct ei_error *e) {
    struct ei_iceberg_delta d = {.removed = call->t->removed};
    struct ei_table_files all = {0};
    int64_t bytes = 0;
    for (size_t i = 0; i < d.removed.count; i++)
        bytes += d.removed.items[i]->bytes;
    ei_iceberg_add_data_files(c, call->t->added, &d);
    int rc = ei_iceberg_plan(c->base, &(struct ei_table_scan){0}, &all, e) == 0
                 ? replace(c, &d, &all, e)
                 : -1;
    (void)ei_iceberg_return(
        call, (int64_t[]){d.lost.files[EI_ICEBERG_DATA], d.gained.files[EI_ICEBERG_DATA], bytes, 0,
                          d.lost.files[EI_ICEBERG_POSITIONS] + d.lost.files[EI_ICEBERG_EQUALITY]});
    ei_table_files_release(&all);
    ei_iceberg_delta_release(&d);
    return rc;
}

static size_t count_position_files(struct ei_file_group group) {
    struct ei_map seen = {0};
    for (size_t i = 0; i < group.count; i++) {
        const struct ei_table_deletes deletes = group.items[i]->deletes;
        for (size_t k = 0; k < deletes.count; k++)
            if (deletes.items[k]->kind == EI_DELETE_POSITIONS)
                (void)ei_map_put_u64(&seen, (uintptr_t)deletes.items[k], &seen);
    }
    size_t count = seen.count;
    ei_map_release(&seen);
    return count;
}

/* Whole partitions are taken, since one delete file may serve all their data files. */
static int merge_deletes(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                         const struct ei_table_files *all, struct ei_iceberg_delta *d,
                         struct ei_error *e) {
    struct ei_map partitions = {0};
    struct ei_buf key = {0};
    struct policy p;
    struct {
        struct ei_marked_file *items;
        size_t count;
    } chosen = {0};
    if (read_policy(call, &p, e) != 0)
        return -1;
    for (size_t i = 0; i < all->count; i++) {
        const struct ei_table_file *f = &all->items[i];
        if (count_position_files((struct ei_file_group){&f, 1}) > 0 &&
            ei_table_file_match(call->t->filter, f) != EI_MATCH_NONE)
            add_to_group(&c->memory, &partitions,
                         ei_iceberg_partition_key(f->spec, f->partition, &key), f);
    }
    for (size_t i = 0; i < partitions.count; i++) {
        const struct ei_file_group *group = partitions.entries[i].value;
        bool pays = p.all || (double)count_position_files(*group) >= EI_MAX(p.min_files, 2);
        for (size_t k = 0; pays && k < group->count; k++)
            EI_LIST_ADD(&c->memory, &chosen, (struct ei_marked_file){group->items[k]});
    }
    ei_map_release(&partitions);
    ei_buf_release(&key);
    return ei_iceberg_add_deletes(c, chosen.items, chosen.count, d, e);
}

int ei_iceberg_rewrite_deletes(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                               struct ei_error *e) {
    struct ei_iceberg_delta d = {0};
    struct ei_table_files all = {0};
    int rc = ei_iceberg_plan(c->base, &(struct ei_table_scan){0}, &all, e) == 0 &&
                     merge_deletes(call, c, &all, &d, e) == 0
                 ? replace(c, &d, &all, e)
                 : -1;
    (void)ei_iceberg_return(call, (int64_t[]){d.lost.files[EI_ICEBERG_POSITIONS],
                                              d.gained.files[EI_ICEBERG_POSITIONS], d.lost.bytes,
                                              d.gained.bytes});
    ei_table_files_release(&all);
    ei_iceberg_delta_release(&d);
    return rc;
}

int ei_iceberg_rewrite_manifests(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                                 struct ei_error *e) {
    const struct ei_iceberg_metadata *m = &c->table.metadata;
    int64_t id = ei_iceberg_number_argument(call, "spec_id", m->spec->fields.id);
    struct ei_iceberg_delta d = {
        .operation = "replace", .clustered = ei_iceberg_spec(m, id), .optional = true};
    if (d.clustered == NULL)
        return EI_ICEBERG_ILLEGAL(e, "table %s has no partition spec %" PRId64, c->base->ref.name,
                                  id);
    int rc = ei_iceberg_add_snapshot(c, &d, e);
    (void)ei_iceberg_return(call, (int64_t[]){d.replaced_manifests, d.created_manifests});
    ei_iceberg_delta_release(&d);
    return rc;
}
