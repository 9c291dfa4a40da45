/* The actions of a Delta log. Each struct names the values of one column of ei_delta_log_schema, in
 * order, so the same schema reads and writes JSON commits and Parquet checkpoints. No I/O. */
#ifndef EIDER_TABLE_DELTA_ACTIONS_H
#define EIDER_TABLE_DELTA_ACTIONS_H

#include "storage/schema/schema.h"

enum ei_delta_kind {
    EI_DELTA_TXN,
    EI_DELTA_ADD,
    EI_DELTA_REMOVE,
    EI_DELTA_METADATA,
    EI_DELTA_PROTOCOL,
    EI_DELTA_DOMAIN,
    EI_DELTA_CHECKPOINT, /* this and the next: only in V2 checkpoints */
    EI_DELTA_SIDECAR,
    EI_DELTA_CDC, /* this and the next: only in commits */
    EI_DELTA_INFO,
};

struct ei_delta_vector {
    struct ei_value storage, place, offset, bytes, cardinality;
};
struct ei_delta_file { /* add, remove and cdc */
    struct ei_value path, partition, bytes, time_ms, data_change, vector, base_row_id, row_version;
    union {
        struct ei_value clustering; /* add */
        struct ei_value extended;   /* remove */
    };
    struct ei_value tags, stats;
};
struct ei_delta_metadata {
    struct ei_value id, name, description, format, schema, partition_columns, properties, time_ms;
};
struct ei_delta_protocol {
    struct ei_value reader, writer, reader_features, writer_features;
};
struct ei_delta_txn {
    struct ei_value app, version, time_ms;
};
struct ei_delta_domain {
    struct ei_value name, configuration, removed;
};
struct ei_delta_info { /* from `version` to `engine`: the columns of the history */
    struct ei_value commit_ms, version, time_ms, user_id, user, operation, parameters, job,
        notebook, cluster, read_version, isolation, blind_append, metrics, user_metadata, engine,
        tags, id;
};
#define EI_DELTA_COUNT(type) (sizeof(type) / sizeof(struct ei_value))
#define EI_DELTA_VALUE(pointer) ei_value_items((const void *)(pointer), EI_DELTA_COUNT(*(pointer)))

struct ei_delta_action {
    enum ei_delta_kind kind;
    union {
        const struct ei_value *values;
        const struct ei_delta_file *file;
        const struct ei_delta_metadata *metadata;
        const struct ei_delta_protocol *protocol;
        const struct ei_delta_txn *txn;
        const struct ei_delta_domain *domain;
        const struct ei_delta_info *info;
    };
};
struct ei_delta_actions {
    struct ei_delta_action *items;
    size_t count;
};

const struct ei_field *ei_delta_log_schema(void); /* a column for each kind */
struct ei_value ei_delta_action_value(struct ei_delta_action action);
/* Checks that the action has what the protocol requires, and appends it without a copy. */
int ei_delta_actions_add(struct ei_arena *a, struct ei_delta_actions *list,
                         struct ei_delta_action action, struct ei_error *e);
/* Appends the actions of a JSON file, or with `only_info` just its commitInfo. */
int ei_delta_actions_parse(struct ei_arena *a, const char *text, size_t len, bool only_info,
                           struct ei_delta_actions *out, struct ei_error *e);
void ei_delta_action_write(struct ei_delta_action action, struct ei_buf *out); /* one line */
/* The first of this kind. Its values are NULL if there is none. */
struct ei_delta_action ei_delta_actions_find(struct ei_delta_actions list, enum ei_delta_kind kind);

static inline const char *ei_delta_text(struct ei_value v) { /* or NULL */
    return v.kind == EI_VALUE_BYTES ? v.bytes : NULL;
}
static inline int64_t ei_delta_number(struct ei_value v, int64_t otherwise) {
    return v.kind == EI_VALUE_INTEGER ? v.integer : otherwise;
}
static inline const struct ei_delta_vector *ei_delta_vector_of(const struct ei_delta_file *f) {
    return f->vector.kind == EI_VALUE_ITEMS ? (const void *)f->vector.items : NULL;
}
struct ei_value ei_delta_lookup(struct ei_value map, const char *key); /* in any case */
struct ei_strings ei_delta_strings(struct ei_arena *a, struct ei_value list);
struct ei_value ei_delta_list(struct ei_arena *a, struct ei_strings strings);

#endif
