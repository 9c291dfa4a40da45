/* Iceberg behind the table interface. A version is a snapshot id. */
#include "storage/table/iceberg/commit.h"

#include "foundation/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>

static int no_snapshot_before(const struct ei_iceberg_table *t, int64_t time_ms,
                              struct ei_error *e) {
    struct ei_buf when = {0};
    ei_value_print(&(struct ei_field){.type = EI_FIELD_TIMESTAMP},
                   ei_value_integer(ei_iceberg_micros(time_ms)), &when);
    (void)ei_fail_as(e, EI_NOT_FOUND, EI_CONDITION_ILLEGAL,
                     "Cannot find a snapshot older than %s UTC in table %s", when.data,
                     t->ref.name);
    ei_buf_release(&when);
    return -1;
}

/* A branch is read with the table's schema, and any other version with its own. */
static int travel(struct ei_iceberg_table *t, const struct ei_table_version *at,
                  struct ei_error *e) {
    const struct ei_iceberg_metadata *m = &t->metadata;
    int64_t id;
    if (at->by_time) {
        if ((t->snapshot = ei_iceberg_snapshot_at(m, at->time_ms)) == NULL)
            return no_snapshot_before(t, at->time_ms, e);
    } else if (at->id == NULL || strcmp(at->id, EI_ICEBERG_MAIN) == 0) {
        return 0;
    } else if (at->id[0] == '\0') { /* the id of a table without snapshots */
        t->snapshot = NULL;
        return 0;
    } else if (!ei_iceberg_parse_number(at->id, &id) ||
               (t->snapshot = ei_iceberg_snapshot(m, id)) == NULL) {
        if ((t->snapshot = ei_iceberg_head(m, at->id)) == NULL)
            return ei_fail_as(e, EI_NOT_FOUND, EI_CONDITION_ILLEGAL,
                              "table %s has no snapshot, branch or tag %.200s", t->ref.name,
                              at->id);
        if (ei_doc_is(ei_iceberg_ref(m, at->id), "type", "branch"))
            return 0;
    }
    const struct ei_iceberg_schema *schema = ei_iceberg_schema(m, t->snapshot->schema_id);
    if (schema != NULL)
        t->schema = &schema->root;
    return 0;
}

static int check_names(const struct ei_iceberg_table *t, const struct ei_field *parent,
                       struct ei_error *e) {
    struct ei_arena a = {0};
    struct ei_map seen = {0};
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < parent->children.count; i++) {
        struct ei_field *f = &parent->children.items[i];
        const struct ei_field *other = ei_map_put(&seen, ei_arena_lower(&a, f->name), f);
        rc = other == NULL ? check_names(t, f, e)
                           : ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_UNSUPPORTED,
                                        "table %s has the columns %s and %s, which differ only in "
                                        "case: rename one with another engine",
                                        t->ref.name, other->name, f->name);
    }
    ei_map_release(&seen);
    ei_arena_release(&a);
    return rc;
}

static bool has_lost_field(const struct ei_field *old, const struct ei_field *schema,
                           const struct ei_field *dropped) {
    for (size_t i = 0; old->type == EI_FIELD_STRUCT && i < old->children.count; i++)
        if (has_lost_field(&old->children.items[i], schema, dropped))
            return true;
    return ei_schema_find(schema, old->id) == NULL && ei_schema_find(dropped, old->id) == NULL;
}

static int map_columns(struct ei_table_snapshot *s, const struct ei_iceberg_table *t,
                       struct ei_error *e) {
    const struct ei_iceberg_metadata *m = &t->metadata;
    const char *text = ei_iceberg_property(m, EI_ICEBERG_NAME_MAPPING, NULL);
    json_object *names = text != NULL ? ei_doc_parse(text, strlen(text)) : NULL;
    struct ei_field dropped = {.type = EI_FIELD_STRUCT};
    if (text != NULL && names == NULL)
        return ei_fail(e, EI_INVALID, "the property %s of table %s is not JSON",
                       EI_ICEBERG_NAME_MAPPING, t->ref.name);
    for (size_t i = m->schemas.count; i-- > 0;) {
        struct ei_field_list old = m->schemas.items[i].root.children;
        for (size_t k = 0; &m->schemas.items[i].root != t->schema && k < old.count; k++)
            if (has_lost_field(&old.items[k], t->schema, &dropped))
                EI_LIST_ADD(&s->memory, &dropped.children,
                            ei_field_copy(&s->memory, &old.items[k]));
    }
    s->schema = ei_field_copy(&s->memory, t->schema);
    ei_iceberg_map_names(&s->memory, names, &s->schema);
    ei_iceberg_map_names(&s->memory, names, &dropped);
    json_object_put(names);
    s->mapping = (struct ei_file_mapping){.by_id = true, .dropped = dropped.children};
    if (m->version >= 3) {
        s->mapping.row_id_column = EI_ICEBERG_ROW_ID;
        s->mapping.row_version_column = EI_ICEBERG_ROW_VERSION;
    }
    return 0;
}

static int snapshot(struct ei_table_snapshot *s, const struct ei_table_version *at,
                    struct ei_error *e) {
    struct ei_iceberg_table *t = s->state = ei_calloc(1, sizeof *t);
    const struct ei_iceberg_metadata *m = &t->metadata;
    if (ei_iceberg_open(&s->table, t, e) != 0 || travel(t, at, e) != 0 ||
        check_names(t, t->schema, e) != 0 || map_columns(s, t, e) != 0)
        return -1;
    s->version = ei_iceberg_id(t->snapshot);
    s->id = t->snapshot != NULL ? ei_arena_printf(&s->memory, "%" PRId64, s->version) : "";
    s->time_ms = t->snapshot != NULL ? t->snapshot->time_ms : 0;
    s->directory = t->root;
    s->metadata_directory = ei_arena_printf(&s->memory, "%s/metadata", t->root);
    s->spec = m->spec->fields;
    s->uuid = m->uuid;
    s->comment = ei_iceberg_property(m, "comment", NULL);
    s->rows = EI_MAX(ei_iceberg_summary_number(t->snapshot, "total-records"), 0);
    s->bytes = EI_MAX(ei_iceberg_summary_number(t->snapshot, "total-files-size"), 0);
    for (size_t i = 0; i < m->properties.count; i++)
        if (strcmp(m->properties.items[i].key, "comment") != 0 &&
            strcmp(m->properties.items[i].key, "format-version") != 0)
            EI_LIST_ADD(&s->memory, &s->properties, m->properties.items[i]);
    const struct ei_option version = {"format-version",
                                      ei_arena_printf(&s->memory, "%d", m->version)};
    EI_LIST_ADD(&s->memory, &s->properties, version);
    return 0;
}

static void release(void *state) {
    ei_iceberg_close(state);
    free(state);
}

static int plan_files(const struct ei_table_snapshot *s, const struct ei_table_scan *scan,
                      struct ei_table_files *out, struct ei_error *e) {
    return ei_iceberg_plan(s->state, scan, out, e);
}

static int no_ancestor(const struct ei_table_snapshot *s, int64_t id, struct ei_error *e) {
    return ei_fail_as(e, EI_NOT_FOUND, EI_CONDITION_ILLEGAL,
                      "snapshot %" PRId64 " of table %s has expired, or is no ancestor of the "
                      "version that is read",
                      id, s->table.name);
}

static int list_commits(const struct ei_table_snapshot *s, int64_t after, struct ei_table_log *out,
                        struct ei_error *e) {
    const struct ei_iceberg_table *t = s->state;
    size_t room = t->metadata.snapshots.count;
    int64_t reached = s->version;
    out->items = ei_arena_calloc(&out->memory, room, sizeof *out->items);
    out->items += room;
    EI_ICEBERG_ANCESTORS(at, &t->metadata, t->snapshot) {
        if (at->id == after)
            break;
        *--out->items = (struct ei_table_log_entry){at->id, at->time_ms};
        out->count++;
        reached = at->parent;
    }
    return after == EI_ICEBERG_NONE || reached == after ? 0 : no_ancestor(s, after, e);
}

static int diff(const struct ei_table_snapshot *s, int64_t version, enum ei_diff_kind kind,
                struct ei_table_diff *out, struct ei_error *e) {
    const struct ei_iceberg_table *t = s->state;
    const struct ei_iceberg_snapshot *commit = ei_iceberg_snapshot(&t->metadata, version);
    if (commit == NULL)
        return no_ancestor(s, version, e);
    if (strcmp(commit->operation, "replace") == 0)
        return 0;
    out->removes_rows = strcmp(commit->operation, "append") != 0;
    return ei_iceberg_plan_commit(t, commit, kind, &out->files, e);
}

const struct ei_table_format ei_format_iceberg = {.name = "iceberg",
                                                  .managed = true,
                                                  .snapshot = snapshot,
                                                  .release = release,
                                                  .plan_files = plan_files,
                                                  .log = list_commits,
                                                  .diff = diff,
                                                  .metadata_tables = EI_ICEBERG_METADATA_TABLES,
                                                  .metadata_table = ei_iceberg_inspect,
                                                  .writer = &ei_iceberg_writer};
