/* Loads, creates and commits to tables for clients of the REST catalog. */
#include "sql/query/iceberg_rest/internal.h"

#include "foundation/base/mem.h"
#include "sql/statement/entry.h"
#include "storage/table/iceberg/procedures.h"

#define ROUNDS_MAX 20
/* In the directory of a managed table that is not committed yet: who may create which table there.
 */
#define STAGED_MARK "/.staged"

static int describe(struct ei_served *r, const struct ei_iceberg_table *t,
                    const struct ei_iceberg_metadata *m, const char *file) {
    ei_doc_set_text(r->answer, "metadata-location",
                    file != NULL ? ei_iceberg_spell(r->arena, t, file) : NULL);
    ei_doc_set(r->answer, "metadata", json_object_get(m->json));
    return 0;
}

static int open_table(struct ei_served *r, const struct ei_table_definition *d,
                      struct ei_iceberg_table *t) {
    struct ei_table_ref ref;
    *t = (struct ei_iceberg_table){0};
    return ei_table_ref_of(r->in, d, &ref, r->e) == 0 ? ei_iceberg_open(&ref, t, r->e) : -1;
}

/* A writer needs the metadata too. */
int ei_served_load_table(struct ei_served *r) {
    struct ei_iceberg_table t;
    if ((r->table->refused & EI_MAY_INSERT) != 0 &&
        ei_may_use(r->in, r->table, EI_MAY_SELECT, r->e) != 0)
        return -1;
    int rc = open_table(r, r->table, &t) == 0 ? describe(r, &t, &t.metadata, t.file) : -1;
    ei_iceberg_close(&t);
    return rc;
}

/* ---- commits ---- */

struct entry {
    struct ei_served *r;
    struct ei_prepared change;
};

static int swap_entry(void *data, const char *metadata, uint64_t bytes, struct ei_error *e) {
    struct entry *entry = data;
    struct ei_prepared *p = &entry->change;
    p->definition->source = metadata;
    ei_definition_set_statistics(&p->memory, p->definition, bytes, NULL);
    return ei_served_outcome(ei_change_apply(entry->r->in, p, e), e);
}

/* Returns 1 if the requirements held, but another commit came first. */
static int attempt(struct ei_served *r, const struct ei_table_definition *d,
                   const struct ei_iceberg_table *base, json_object *request) {
    struct entry entry = {r};
    struct ei_iceberg_commit c;
    bool is_new = base->file == NULL, by_path = !is_new && strcmp(d->source, d->location) == 0;
    const struct ei_table_pointer pointer = {.swap = by_path ? NULL : swap_entry, .data = &entry};
    int rc = ei_iceberg_commit_init(&c, base, json_object_get(request), ei_transaction_id(r->arena),
                                    r->e);
    if (rc == 0 && !is_new && strcmp(c.table.metadata.location, base->metadata.location) != 0)
        rc = ei_fail(r->e, EI_UNSUPPORTED, "the location of table %s cannot be changed", d->key);
    if (rc == 0)
        rc = is_new ? ei_change_replace(r->in, d->key, NULL, d, &entry.change, r->e)
                    : ei_change_rows(r->in, d, &entry.change, r->e);
    if (rc == 0 && ei_iceberg_commit_send(&c, &pointer, r->e) != 0)
        rc = r->e->code == EI_STALE ? 1 : -1;
    if (rc == 0)
        rc = c.result_file != NULL ? describe(r, &c.table, &c.result, c.result_file)
                                   : describe(r, base, &base->metadata, base->file);
    ei_iceberg_commit_undo(&c);
    ei_iceberg_commit_release(&c);
    ei_prepared_release(&entry.change);
    return rc;
}

/* Does it only put appends on top of branches? */
static bool only_appends(json_object *request, const struct ei_iceberg_metadata *m) {
    int64_t first_parent = EI_ICEBERG_NONE, last = EI_ICEBERG_NONE;
    bool appends = true;
    EI_DOC_EACH(update, request, "updates") {
        if (ei_doc_is(update, "action", "add-snapshot")) {
            int64_t parent = ei_doc_int(update, "snapshot.parent-snapshot-id", EI_ICEBERG_NONE);
            appends &= ei_doc_is(update, "snapshot.summary.operation", "append") &&
                       (last == EI_ICEBERG_NONE || parent == last);
            first_parent = last == EI_ICEBERG_NONE ? parent : first_parent;
            last = ei_doc_int(update, "snapshot.snapshot-id", EI_ICEBERG_NONE);
            continue;
        }
        const char *name = ei_doc_text(update, "ref-name");
        json_object *required = ei_doc_find(request, "requirements", "ref", name);
        json_object *head = ei_doc_is(required, "type", "assert-ref-snapshot-id")
                                ? required
                                : ei_iceberg_ref(m, name);
        appends &= ei_doc_is(update, "action", "set-snapshot-ref") &&
                   ei_doc_is(update, "type", "branch") &&
                   !ei_doc_is(ei_iceberg_ref(m, name), "type", "tag") &&
                   ei_doc_int(update, "snapshot-id", 0) == last &&
                   ei_doc_int(head, "snapshot-id", EI_ICEBERG_NONE) == first_parent;
    }
    return appends;
}

static int update_table(struct ei_served *r) {
    struct ei_table_catalog *masters = ei_masters_catalog(r->in);
    const struct ei_table_definition *d = r->table;
    for (int round = 1;; round++) {
        struct ei_iceberg_table t;
        int rc = open_table(r, d, &t);
        if (rc == 0)
            rc = ei_may_use(r->in, r->table,
                            only_appends(r->body, &t.metadata) ? EI_MAY_INSERT : EI_MAY_CHANGE,
                            r->e);
        if (rc == 0)
            rc = attempt(r, d, &t, r->body);
        ei_iceberg_close(&t);
        if (rc <= 0)
            return rc;
        d = NULL;
        if (round == ROUNDS_MAX || masters->ops->reload(masters, r->table->name, &d, r->e) != 0 ||
            d == NULL || d->created_ms != r->table->created_ms)
            return ei_fail(r->e, EI_STALE, "table %s was changed meanwhile", r->table->key);
    }
}

/* ---- new tables ---- */

static int check_new_name(struct ei_served *r) {
    if (!ei_served_name_is_valid(r->name.name))
        return ei_fail(r->e, EI_INVALID, "a table needs a name without any of . / : * ( )");
    r->table = NULL;
    if (ei_served_find_table(r) != 0 && r->e->code != EI_NOT_FOUND)
        return -1;
    return r->table == NULL ? 0
                            : ei_fail(r->e, EI_EXISTS, "Table already exists: %s.%s",
                                      r->name.database, r->name.name);
}

static const char *claim_of(const struct ei_served *r, const struct ei_table_definition *d) {
    return ei_arena_printf(r->arena, "%s\n%s\n", r->in->user, d->key);
}

static const char *mark_of(const struct ei_served *r, const char *directory) {
    return ei_arena_printf(r->arena, "%s" STAGED_MARK, directory);
}

/* d->location is a new place among the managed tables. */
static bool was_staged(const struct ei_served *r, const struct ei_table_definition *d,
                       const char *location) {
    const struct ei_storage own = ei_host_storage(r->in->host);
    size_t len = (size_t)(strrchr(d->location, '-') - d->location);
    struct ei_buf text = {0};
    bool staged = strncmp(location, d->location, len) == 0 && strchr(location + len, '/') == NULL &&
                  ei_storage_read(&own, mark_of(r, location), &text, &(struct ei_error){0}) > 0 &&
                  strcmp(text.data, claim_of(r, d)) == 0;
    ei_buf_release(&text);
    return staged;
}

/* Without a location, the catalog chooses one, as for CREATE TABLE. */
static int place(struct ei_served *r, const char *location, struct ei_table_definition *d,
                 struct ei_iceberg_table *absent) {
    struct ei_table_catalog *masters = ei_masters_catalog(r->in);
    *d = (struct ei_table_definition){.key = ei_table_name_key(r->arena, r->name),
                                      .format = "iceberg"};
    if (check_new_name(r) != 0 || masters->ops->stage(masters, d, r->e) == NULL)
        return -1;
    if (location[0] != '\0') {
        location = ei_iceberg_plain_path(r->arena, location);
        if (ei_table_is_own(d) && !was_staged(r, d, location))
            d->kind = EI_DEFINITION_EXTERNAL;
        d->location = location;
    }
    if (!ei_is_absolute(d->location))
        return ei_fail(r->e, EI_INVALID,
                       "%s is neither an absolute path nor a URI that Eider can write",
                       d->location);
    *absent = (struct ei_iceberg_table){.root = d->location};
    if (!ei_table_is_own(d) && !ei_is_far(d->location) &&
        ei_may_touch(r->in, d->location, EI_MAY_WRITE, r->e) != 0)
        return -1;
    return ei_table_ref_of(r->in, d, &absent->ref, r->e);
}

static int stage(struct ei_served *r, const struct ei_table_definition *d,
                 const struct ei_iceberg_table *absent, json_object *request) {
    const struct ei_storage *storage = &absent->ref.storage;
    struct ei_iceberg_metadata m;
    int rc = ei_iceberg_apply(&absent->metadata, NULL, request, ei_unix_ms(), &m, r->e);
    if (rc == 0 && ei_table_is_own(d))
        rc = ei_storage_mkdirs(storage, d->location, r->e) == 0
                 ? ei_storage_write(storage, mark_of(r, d->location), claim_of(r, d), true, r->e)
                 : -1;
    if (rc == 0)
        rc = describe(r, absent, &m, NULL);
    ei_iceberg_metadata_release(&m);
    return rc;
}

static int create(struct ei_served *r, const struct ei_table_definition *d,
                  const struct ei_iceberg_table *absent, json_object *request) {
    int rc = attempt(r, d, absent, request);
    if (ei_table_is_own(d))
        ei_storage_remove(&absent->ref.storage, mark_of(r, d->location));
    return rc == 0 ? 0 : -1;
}

int ei_served_create_table(struct ei_served *r) {
    const char *location = ei_doc_text(r->body, "location");
    struct ei_table_definition d;
    struct ei_iceberg_table absent = {0};
    r->name.name = ei_doc_text(r->body, "name");
    if (place(r, location, &d, &absent) != 0)
        return -1;
    json_object *request = ei_iceberg_request(&absent.metadata);
    int rc = ei_iceberg_define_new(r->body, location[0] != '\0' ? location : d.location,
                                   ei_transaction_id(r->arena), request, r->e);
    if (rc == 0)
        rc = (ei_doc_flag(r->body, "stage-create") ? stage : create)(r, &d, &absent, request);
    json_object_put(request);
    return rc;
}

int ei_served_commit(struct ei_served *r) {
    const char *location = "";
    struct ei_table_definition d;
    struct ei_iceberg_table absent = {0};
    if (ei_doc_find(r->body, "requirements", "type", "assert-create") == NULL)
        return ei_served_find_table(r) == 0 ? update_table(r) : -1;
    EI_DOC_EACH(update, r->body, "updates") {
        if (ei_doc_is(update, "action", "set-location"))
            location = ei_doc_text(update, "location");
    }
    return ei_served_find_database(r) == 0 && place(r, location, &d, &absent) == 0
               ? create(r, &d, &absent, r->body)
               : -1;
}

int ei_served_register_table(struct ei_served *r) {
    struct ei_prepared p = {0};
    r->name.name = ei_doc_text(r->body, "name");
    if (ei_doc_flag(r->body, "overwrite"))
        return ei_fail(r->e, EI_UNSUPPORTED,
                       "\"overwrite\" is not supported: drop the table first");
    int rc = check_new_name(r) != 0 ||
                     ei_register_iceberg(r->in, ei_table_name_key(r->arena, r->name),
                                         ei_doc_text(r->body, "metadata-location"), &p, r->e) != 0
                 ? -1
                 : ei_served_outcome(ei_change_apply(r->in, &p, r->e), r->e);
    r->table = p.definition;
    if (rc == 0)
        rc = ei_served_load_table(r);
    ei_prepared_release(&p);
    return rc;
}

/* ---- the rest ---- */

int ei_served_drop_table(struct ei_served *r) {
    const char *purge = ei_property(r->query, "purgeRequested");
    return ei_served_run(
        r, &(struct ei_statement){.kind = EI_STATEMENT_DROP_TABLE,
                                  .table = r->name,
                                  .cascade = purge != NULL && strcasecmp(purge, "true") == 0});
}

static struct ei_table_name name_at(json_object *identifier) {
    return (struct ei_table_name){NULL, ei_served_namespace(ei_doc_get(identifier, "namespace")),
                                  ei_doc_text(identifier, "name")};
}

int ei_served_rename_table(struct ei_served *r) {
    const struct ei_statement s = {
        .kind = EI_STATEMENT_ALTER,
        .table = name_at(ei_doc_get(r->body, "source")),
        .alter = {.action = EI_ALTER_RENAME, .to = name_at(ei_doc_get(r->body, "destination"))}};
    r->name = s.table;
    if (ei_served_find_table(r) != 0)
        return -1;
    r->name = s.alter.to;
    return ei_served_find_database(r) == 0 && check_new_name(r) == 0 ? ei_served_run(r, &s) : -1;
}
