/* The procedures that move branches and tags. */
#include "storage/table/iceberg/procedures.h"

#include "foundation/base/mem.h"

#include <inttypes.h>

/* The snapshot of the argument snapshot_id. Without that argument, *out stays. */
static int given_snapshot(const struct ei_iceberg_call *call, const struct ei_iceberg_commit *c,
                          const struct ei_iceberg_snapshot **out, struct ei_error *e) {
    struct ei_value id = ei_iceberg_argument(call, "snapshot_id");
    if (id.kind == EI_VALUE_NULL ||
        (*out = ei_iceberg_snapshot(&c->base->metadata, id.integer)) != NULL)
        return 0;
    return EI_ICEBERG_ILLEGAL(e, "table %s has no snapshot %" PRId64, c->base->ref.name,
                              id.integer);
}

static int check_ref(const struct ei_iceberg_commit *c, const char *name, const char *type,
                     struct ei_error *e) {
    json_object *ref = ei_iceberg_ref(&c->base->metadata, name);
    if (ref != NULL && (type == NULL || ei_doc_is(ref, "type", type)))
        return 0;
    return EI_ICEBERG_ILLEGAL(e, "table %s has no %s %s", c->base->ref.name,
                              type != NULL ? type : "branch or tag", name);
}

/* A branch of a table without snapshots begins with an empty one. */
int ei_iceberg_set_ref(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                       struct ei_error *e) {
    static const char *const RETENTION[][2] = {{"max_ref_age_ms", "max-ref-age-ms"},
                                               {"min_snapshots_to_keep", "min-snapshots-to-keep"},
                                               {"max_snapshot_age_ms", "max-snapshot-age-ms"}};
    const char *name = ei_iceberg_text_argument(call, "name"),
               *type = ei_iceberg_text_argument(call, "type");
    const struct ei_iceberg_snapshot *s = c->base->snapshot;
    bool exists = ei_iceberg_ref(&c->base->metadata, name) != NULL;
    if (exists && !ei_iceberg_number_argument(call, "replace", false))
        return ei_iceberg_number_argument(call, "if_not_exists", false)
                   ? 0
                   : EI_ICEBERG_ILLEGAL(e, "Ref %s already exists in table %s", name,
                                        c->base->ref.name);
    if (((exists || !ei_iceberg_number_argument(call, "create", true)) &&
         check_ref(c, name, type, e) != 0) ||
        given_snapshot(call, c, &s, e) != 0)
        return -1;
    if (s == NULL && (exists || strcmp(type, "branch") != 0))
        return EI_ICEBERG_ILLEGAL(e, "table %s has no current snapshot for the %s %s",
                                  c->base->ref.name, type, name);
    c->branch = name;
    if (s != NULL)
        (void)ei_iceberg_move_ref(c->request, &c->base->metadata, name, s->id);
    else if (ei_iceberg_add_snapshot(c, &(struct ei_iceberg_delta){.operation = "append"}, e) != 0)
        return -1;
    json_object *update = ei_doc_find(c->request, "updates", "action", "set-snapshot-ref");
    ei_doc_set_text(update, "type", type);
    for (size_t i = 0; i < EI_ARRAY_LEN(RETENTION); i++) {
        struct ei_value v = ei_iceberg_argument(call, RETENTION[i][0]);
        if (v.kind != EI_VALUE_NULL)
            ei_doc_set_int(update, RETENTION[i][1], v.integer);
    }
    return 0;
}

int ei_iceberg_drop_ref(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                        struct ei_error *e) {
    const char *name = ei_iceberg_text_argument(call, "name");
    if (strcmp(name, EI_ICEBERG_MAIN) == 0)
        return EI_ICEBERG_ILLEGAL(e, "Cannot remove main branch of table %s", c->base->ref.name);
    if (ei_iceberg_ref(&c->base->metadata, name) == NULL &&
        ei_iceberg_number_argument(call, "if_exists", false))
        return 0;
    ei_iceberg_require_ref(c->request, &c->base->metadata, name);
    ei_doc_set_text(ei_iceberg_update(c->request, "remove-snapshot-ref"), "ref-name", name);
    return check_ref(c, name, ei_iceberg_text_argument(call, "type"), e);
}

static int move_main(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                     const struct ei_iceberg_snapshot *to) {
    if (to != c->base->snapshot)
        (void)ei_iceberg_move_ref(c->request, &c->base->metadata, EI_ICEBERG_MAIN, to->id);
    return ei_iceberg_return(call, (int64_t[]){ei_iceberg_id(c->base->snapshot), to->id});
}

int ei_iceberg_rollback(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                        struct ei_error *e) {
    const struct ei_iceberg_snapshot *to = NULL;
    int64_t before_ms = ei_iceberg_number_argument(call, "timestamp", 0) / 1000;
    if (given_snapshot(call, c, &to, e) != 0)
        return -1;
    EI_ICEBERG_ANCESTORS(s, &c->base->metadata, c->base->snapshot) {
        if (s == to || s->time_ms < before_ms)
            return move_main(call, c, s);
    }
    return EI_ICEBERG_ILLEGAL(
        e, "Cannot roll back table %s: %s", c->base->ref.name,
        to != NULL
            ? "the snapshot is not an ancestor of the current state; use set_current_snapshot"
            : "it has no snapshot older than that time");
}

int ei_iceberg_set_current(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                           struct ei_error *e) {
    const char *ref = ei_iceberg_text_argument(call, "ref");
    const struct ei_iceberg_snapshot *to = NULL;
    if (given_snapshot(call, c, &to, e) != 0 || (ref != NULL && check_ref(c, ref, NULL, e) != 0))
        return -1;
    if ((to == NULL) == (ref == NULL))
        return EI_ICEBERG_ILLEGAL(e, "set_current_snapshot needs either snapshot_id or ref");
    return move_main(call, c, to != NULL ? to : ei_iceberg_head(&c->base->metadata, ref));
}

int ei_iceberg_fast_forward(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                            struct ei_error *e) {
    const struct ei_iceberg_metadata *m = &c->base->metadata;
    const char *branch = ei_iceberg_text_argument(call, "branch"),
               *target = ei_iceberg_text_argument(call, "to");
    const struct ei_iceberg_snapshot *from = ei_iceberg_head(m, branch),
                                     *to = ei_iceberg_head(m, target);
    if (check_ref(c, target, NULL, e) != 0 ||
        (from != NULL && check_ref(c, branch, "branch", e) != 0))
        return -1;
    if (from != NULL && !ei_iceberg_descends(m, to, from->id))
        return EI_ICEBERG_ILLEGAL(e, "Cannot fast-forward: %s is not an ancestor of %s", branch,
                                  target);
    if (from != to)
        (void)ei_iceberg_move_ref(c->request, m, branch, ei_iceberg_id(to));
    const struct ei_value row[] = {ei_value_string(branch),
                                   from != NULL ? ei_value_integer(from->id) : EI_NULL_VALUE,
                                   ei_value_integer(ei_iceberg_id(to))};
    ei_table_rows_add(&call->t->result, row);
    return 0;
}

int ei_iceberg_ancestors(struct ei_iceberg_call *call, struct ei_iceberg_commit *c,
                         struct ei_error *e) {
    const struct ei_iceberg_snapshot *first = c->base->snapshot;
    int rc = given_snapshot(call, c, &first, e);
    EI_ICEBERG_ANCESTORS(s, &c->base->metadata, first) {
        rc = ei_iceberg_return(call, (int64_t[]){s->id, s->time_ms});
    }
    return rc;
}
