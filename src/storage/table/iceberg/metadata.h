/* A table's metadata file, and the changes to it. No I/O.
 *
 * Every commit is a request of Iceberg's REST protocol: {"requirements": [...], "updates": [...]}.
 * A REST catalog applies it itself. For all others, and for the REST catalog that Eider serves,
 * ei_iceberg_apply does. */
#ifndef EIDER_ICEBERG_METADATA_H
#define EIDER_ICEBERG_METADATA_H

#include "foundation/base/map.h"
#include "storage/table/iceberg/types.h"

#define EI_ICEBERG_NONE (-1) /* of ids, counts and sequence numbers */
#define EI_ICEBERG_VERSION_MAX 3
#define EI_ICEBERG_FIRST_PARTITION_ID 1000
#define EI_ICEBERG_MAIN "main"
#define EI_ICEBERG_NAME_MAPPING "schema.name-mapping.default"

struct ei_iceberg_schema {
    int64_t id;
    struct ei_field root;
    json_object *json;
};

struct ei_iceberg_spec {
    struct ei_partition_spec fields;
    struct ei_field_list types; /* of the partition values; VOID where that is unknown */
    json_object *json;
};

struct ei_iceberg_snapshot {
    int64_t id, parent, sequence, time_ms, schema_id;
    const char *manifest_list; /* "" in an old table whose JSON lists the manifests */
    const char *operation;     /* "" if it is not recorded */
    json_object *json, *summary;
};

/* A typed view of `json`, which keeps the members that Eider does not know. */
struct ei_iceberg_metadata {
    json_object *json;
    int version;
    const char *uuid, *location;
    struct ei_options properties;
    struct {
        struct ei_iceberg_schema *items;
        size_t count;
    } schemas;
    struct {
        struct ei_iceberg_spec *items;
        size_t count;
    } specs;
    struct {
        struct ei_iceberg_snapshot *items;
        size_t count;
    } snapshots;
    const struct ei_iceberg_schema *schema; /* the current one */
    const struct ei_iceberg_spec *spec;     /* the default one */
    json_object *sort_order;                /* likewise */
    struct ei_map snapshot_ids;
    struct ei_arena memory;
};

/* ---- metadata.c. Look-ups give NULL if there is none. ---- */

/* Takes `json` over. Release *m in any case. */
int ei_iceberg_metadata_init(struct ei_iceberg_metadata *m, json_object *json, struct ei_error *e);
void ei_iceberg_metadata_release(struct ei_iceberg_metadata *m);

const struct ei_iceberg_schema *ei_iceberg_schema(const struct ei_iceberg_metadata *m, int64_t id);
const struct ei_iceberg_spec *ei_iceberg_spec(const struct ei_iceberg_metadata *m, int64_t id);
/* From the current schema, or else the latest that has it. */
const struct ei_field *ei_iceberg_field(const struct ei_iceberg_metadata *m, int32_t id);
bool ei_iceberg_is_partitioned(const struct ei_iceberg_spec *spec);

const struct ei_iceberg_snapshot *ei_iceberg_snapshot(const struct ei_iceberg_metadata *m,
                                                      int64_t id);
json_object *ei_iceberg_ref(const struct ei_iceberg_metadata *m, const char *name);
const struct ei_iceberg_snapshot *ei_iceberg_head(const struct ei_iceberg_metadata *m,
                                                  const char *ref);
/* The one that was current then. */
const struct ei_iceberg_snapshot *ei_iceberg_snapshot_at(const struct ei_iceberg_metadata *m,
                                                         int64_t time_ms);
/* Loops from a snapshot (or NULL) to its oldest ancestor that has not expired. */
#define EI_ICEBERG_ANCESTORS(s, m, first)                                                          \
    for (const struct ei_iceberg_snapshot *s = (first); s != NULL;                                 \
         s = ei_iceberg_snapshot(m, s->parent))
bool ei_iceberg_descends(const struct ei_iceberg_metadata *m, const struct ei_iceberg_snapshot *s,
                         int64_t ancestor);
static inline int64_t ei_iceberg_id(const struct ei_iceberg_snapshot *s) {
    return s != NULL ? s->id : EI_ICEBERG_NONE;
}
int64_t ei_iceberg_summary_number(const struct ei_iceberg_snapshot *s, const char *key);

const char *ei_iceberg_property(const struct ei_iceberg_metadata *m, const char *key,
                                const char *otherwise);
int64_t ei_iceberg_number(const struct ei_iceberg_metadata *m, const char *key, int64_t otherwise);
bool ei_iceberg_flag(const struct ei_iceberg_metadata *m, const char *key, bool otherwise);
bool ei_iceberg_parse_number(const char *text, int64_t *out);
struct ei_options ei_iceberg_pairs(struct ei_arena *a, json_object *object);
/* The element of the array `list` whose `key` is this number. */
json_object *ei_iceberg_element(json_object *doc, const char *list, const char *key, int64_t id);

/* ---- updates.c ---- */

/* The metadata after a request. `base` is zeroed if the table does not exist, and `base_file` is
 * where it is stored. EI_STALE: a requirement does not hold. Release *out in any case. */
int ei_iceberg_apply(const struct ei_iceberg_metadata *base, const char *base_file,
                     json_object *request, int64_t now_ms, struct ei_iceberg_metadata *out,
                     struct ei_error *e);

/* These build a request, and return the part that they have added. */
json_object *ei_iceberg_request(const struct ei_iceberg_metadata *base); /* the caller's */
json_object *ei_iceberg_update(json_object *request, const char *action);
/* Requires that a number of the metadata, such as "current-schema-id", is still that of `base`. */
void ei_iceberg_require(json_object *request, const struct ei_iceberg_metadata *base,
                        const char *member);
void ei_iceberg_require_ref(json_object *request, const struct ei_iceberg_metadata *base,
                            const char *name);
/* Moves a branch or tag if nobody else has, and keeps its retention. A new one is a branch. */
json_object *ei_iceberg_move_ref(json_object *request, const struct ei_iceberg_metadata *base,
                                 const char *name, int64_t snapshot);

enum ei_iceberg_part { EI_ICEBERG_SCHEMA, EI_ICEBERG_SPEC, EI_ICEBERG_SORT_ORDER };
/* Adds one and makes it current, unless it is. Takes `json` over, and gives it its id. */
void ei_iceberg_set_part(json_object *request, const struct ei_iceberg_metadata *base,
                         enum ei_iceberg_part part, json_object *json);

#endif
