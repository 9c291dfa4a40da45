/* New tables and changes of metadata: what Delta allows, and what it records about them. */
#include "storage/table/delta/commit.h"

#include "foundation/base/mem.h"
#include "sql/runtime/types/type.h"

#include <ctype.h>
#include <strings.h>

#define DEFAULTS EI_DELTA_SETTING "properties.defaults."
#define CLUSTERING_COLUMNS_MAX 4
#define NEEDS_MAPPING "set the table property " EI_DELTA_MAPPING_MODE " to 'name' first"

struct evolution {
    struct ei_arena *memory;
    struct ei_transaction *t;
    struct ei_delta_definition old, *table;
    bool mapped;
    int64_t last_id; /* of the column mapping */
    struct ei_error *e;
};

/* ---- properties ---- */

static void set_default(struct ei_arena *a, struct ei_options *properties, const char *key,
                        const char *value) {
    if (value != NULL && ei_property(*properties, key) == NULL)
        ei_property_set(a, properties, key, value);
}

static void add_defaults(struct evolution *v, struct ei_options *wanted) {
    const char *times = ei_delta_feature_property(EI_FEATURE_COMMIT_TIMES);
    for (size_t i = 0; i < v->t->options.count; i++) {
        struct ei_option o = v->t->options.items[i];
        if (strncasecmp(o.key, "delta.", 6) == 0)
            set_default(v->memory, wanted, o.key, o.value);
    }
    for (size_t i = 0; i < v->t->settings.count; i++) {
        struct ei_option o = v->t->settings.items[i];
        if (strncmp(o.key, DEFAULTS, strlen(DEFAULTS)) == 0)
            set_default(v->memory, wanted,
                        ei_arena_printf(v->memory, "delta.%s", o.key + strlen(DEFAULTS)), o.value);
    }
    set_default(v->memory, wanted, "delta.minWriterVersion", "2");
    set_default(v->memory, wanted, times, ei_property(v->old.properties, times));
}

static int change_constraint(struct evolution *v, const struct ei_metadata_change *change,
                             struct ei_options *wanted) {
    char *key = ei_arena_printf(v->memory, EI_DELTA_CONSTRAINT "%s", change->name);
    bool adds = change->kind == EI_CHANGE_ADD_CONSTRAINT;
    for (char *c = key; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    if (adds == (ei_property(*wanted, key) == NULL))
        ei_property_set(v->memory, wanted, key, adds ? change->value : NULL);
    else if (!change->optional)
        return EI_DELTA_REFUSE(v->e, "the constraint %s %s", change->name,
                               adds ? "already exists" : "does not exist");
    return 0;
}

static int apply_change(struct evolution *v, const struct ei_metadata_change *change,
                        struct ei_options *wanted) {
    switch (change->kind) {
    case EI_CHANGE_ADD_CONSTRAINT:
    case EI_CHANGE_DROP_CONSTRAINT:
        return change_constraint(v, change, wanted);
    case EI_CHANGE_PROPERTY:
        return v->t->operation > EI_OPERATION_REPLACE && change->value != NULL &&
                       strncasecmp(change->name, EI_DELTA_CONSTRAINT,
                                   strlen(EI_DELTA_CONSTRAINT)) == 0
                   ? EI_DELTA_REFUSE(v->e, "use ADD CONSTRAINT to set %s", change->name)
                   : 0;
    case EI_CHANGE_ADD_PARTITION:
    case EI_CHANGE_DROP_PARTITION:
        if (v->t->replaces_schema)
            return 0;
        return ei_fail(v->e, EI_UNSUPPORTED,
                       "the partitioning of a Delta table changes only with REPLACE TABLE or "
                       "overwriteSchema");
    case EI_CHANGE_SORT_ORDER:
        return ei_fail(v->e, EI_UNSUPPORTED, "a Delta table has no write order: use CLUSTER BY");
    case EI_CHANGE_SET_IDENTIFIERS:
    case EI_CHANGE_DROP_IDENTIFIERS:
        return ei_fail(v->e, EI_UNSUPPORTED, "a Delta table has no identifier fields");
    default:
        return 0;
    }
}

static int evolve_properties(struct evolution *v) {
    struct ei_transaction *t = v->t;
    struct ei_options wanted = ei_options_copy(v->memory, t->metadata.properties);
    if (t->operation <= EI_OPERATION_REPLACE)
        add_defaults(v, &wanted);
    for (size_t i = 0; i < t->changes.count; i++)
        if (apply_change(v, &t->changes.items[i], &wanted) != 0)
            return -1;
    if (ei_delta_properties_apply(
            v->memory, v->table, wanted,
            ei_delta_setting_is(t, "allowArbitraryProperties.enabled", "true"), v->e) != 0)
        return -1;
    int64_t from = ei_delta_property(&v->old, EI_DELTA_MAPPING_MODE),
            to = ei_delta_property(v->table, EI_DELTA_MAPPING_MODE);
    v->mapped = to > 0;
    v->last_id = EI_MAX(ei_delta_property(&v->old, EI_DELTA_MAX_COLUMN_ID), 0);
    if (!t->replaces_schema && from != to && !(from == 0 && to == 1))
        return ei_fail(v->e, EI_UNSUPPORTED,
                       EI_DELTA_MAPPING_MODE " can only change from 'none' to 'name': for any "
                                             "other change, rewrite it with REPLACE TABLE");
    return 0;
}

/* ---- the schema ---- */

/* Is the name an identifier in this Spark SQL, other than that of a function? */
static bool mentions(const char *sql, const char *name) {
    for (const char *end; sql != NULL && *sql != '\0'; sql = end) {
        bool quoted = strchr("'\"`", *sql) != NULL;
        const char *word = end = sql + quoted;
        while (*end != '\0' && (quoted ? *end != *sql : isalnum((uint8_t)*end) || *end == '_'))
            end += *end == '\\' && *sql != '`' && end[1] != '\0' ? 2 : 1;
        if ((!quoted || *sql == '`') && *end != '(' && (size_t)(end - word) == strlen(name) &&
            strncasecmp(word, name, strlen(name)) == 0)
            return true;
        end += (quoted || end == sql) && *end != '\0';
    }
    return false;
}

static int check_unused(struct evolution *v, const struct ei_field *old, const char *verb) {
    for (size_t i = 0; i < v->table->properties.count; i++) {
        struct ei_option o = v->table->properties.items[i];
        size_t prefix = strlen(EI_DELTA_CONSTRAINT);
        if (strncmp(o.key, EI_DELTA_CONSTRAINT, prefix) == 0 && mentions(o.value, old->name))
            return EI_DELTA_REFUSE(v->e, "cannot %s the column %s: the constraint %s uses it", verb,
                                   old->name, o.key + prefix);
    }
    for (size_t i = 0; i < v->old.schema.children.count; i++) {
        const struct ei_field *f = &v->old.schema.children.items[i];
        if (mentions(ei_delta_field_key(v->memory, f, EI_DELTA_GENERATION), old->name) &&
            ei_schema_find(&v->table->schema, f->id) != NULL)
            return EI_DELTA_REFUSE(v->e, "cannot %s the column %s: %s is generated from it", verb,
                                   old->name, f->name);
    }
    return 0;
}

json_object *ei_delta_type_json(struct ei_arena *a, const struct ei_field *f) {
    struct ei_buf text = {0};
    ei_type_json(ei_field_spark_type(a, f), &text);
    json_object *type = ei_doc_parse(text.data, text.len);
    ei_buf_release(&text);
    return type;
}

/* A field of a struct, with the path to a type inside its lists and maps. */
struct member {
    const struct ei_field *field;
    json_object *keys;
    const char *path;
};

static int change_type(struct evolution *v, struct member m, const struct ei_field *old,
                       const struct ei_field *f) {
    struct ei_arena *a = v->memory;
    bool widens = ei_delta_widens(old, f);
    if (widens && check_unused(v, m.field, "widen") != 0)
        return -1;
    if (!widens ||
        !ei_delta_property_is(v->table->properties, "delta.enableTypeWidening", "true")) {
        /* Parquet stores these types alike, so merging schemas has always widened them. */
        if (widens && f->type <= EI_FIELD_INT && v->t->operation != EI_OPERATION_ALTER)
            return 0;
        return EI_DELTA_REFUSE(v->e, "the column %s cannot change from %s to %s%s", m.field->name,
                               ei_type_name(a, ei_field_spark_type(a, old)),
                               ei_type_name(a, ei_field_spark_type(a, f)),
                               widens ? " without the property delta.enableTypeWidening=true"
                                      : ": rewrite the table with overwriteSchema");
    }
    json_object *change = json_object_new_object(),
                *changes = ei_doc_member(m.keys, EI_DELTA_TYPE_CHANGES);
    ei_doc_set(change, "fromType", ei_delta_type_json(a, old));
    ei_doc_set(change, "toType", ei_delta_type_json(a, f));
    ei_doc_set_text(change, "fieldPath", m.path[0] != '\0' ? m.path + 1 : NULL);
    if (!json_object_is_type(changes, json_type_array))
        (void)json_object_object_add(m.keys, EI_DELTA_TYPE_CHANGES,
                                     changes = json_object_new_array());
    (void)json_object_array_add(changes, change);
    return 0;
}

static int evolve_struct(struct evolution *v, struct ei_field *f, const struct ei_field *old);

static int evolve_type(struct evolution *v, struct member m, struct ei_field *f,
                       const struct ei_field *old) {
    if (f->type == EI_FIELD_TIME || f->type == EI_FIELD_TIMESTAMP_NS ||
        f->type == EI_FIELD_TIMESTAMPTZ_NS)
        return ei_fail(v->e, EI_UNSUPPORTED, "Delta has no type %s: cast the column %s",
                       ei_field_duck_type(v->memory, f), m.field->name);
    f->type = f->type == EI_FIELD_UUID ? EI_FIELD_STRING : f->type;
    old = old != NULL && old->type != EI_FIELD_VOID ? old : NULL;
    if (old != NULL && f->required && !old->required && !v->t->replaces_schema)
        return EI_DELTA_REFUSE(v->e, "the column %s cannot become NOT NULL: add a CHECK constraint",
                               m.field->name);
    if (old != NULL &&
        (f->type != old->type || f->precision != old->precision || f->scale != old->scale))
        return change_type(v, m, old, f);
    if (f->type == EI_FIELD_STRUCT)
        return evolve_struct(v, f, old);
    for (size_t i = 0; i < f->children.count; i++) {
        struct member inner = m;
        inner.path = ei_arena_printf(v->memory, "%s.%s", m.path, f->children.items[i].name);
        if (evolve_type(v, inner, &f->children.items[i],
                        old != NULL ? &old->children.items[i] : NULL) != 0)
            return -1;
    }
    return 0;
}

/* Queries see none of Delta's own keys, so they come back from the old field here. */
static json_object *keys_of(struct evolution *v, struct ei_field *f, const struct ei_field *old) {
    const char *kept = v->t->replaces_schema ? "delta.columnMapping." : "delta.";
    json_object *keys = ei_delta_field_keys(f), *stored = old ? ei_delta_field_keys(old) : NULL;
    json_object_object_del(keys, EI_DELTA_COLUMN_ID);
    json_object_object_del(keys, EI_DELTA_PHYSICAL_NAME);
    json_object_object_del(keys, EI_DELTA_TYPE_CHANGES);
    EI_DOC_MEMBERS(member, stored, "") {
        if (strncmp(member.key, kept, strlen(kept)) == 0)
            (void)json_object_object_add(keys, member.key, json_object_get(member.val));
    }
    json_object_put(stored);
    f->id = old != NULL ? old->id : 0;
    f->physical_name = old != NULL ? old->physical_name : NULL;
    if (!v->mapped || f->physical_name != NULL)
        return keys;
    v->last_id++;
    f->id = old != NULL ? old->id : (int32_t)v->last_id;
    f->physical_name =
        old != NULL ? old->name : ei_arena_printf(v->memory, "col-%s", ei_delta_uuid(v->memory));
    (void)json_object_object_add(keys, EI_DELTA_COLUMN_ID, json_object_new_int64(v->last_id));
    (void)json_object_object_add(keys, EI_DELTA_PHYSICAL_NAME,
                                 json_object_new_string(f->physical_name));
    return keys;
}

/* overwriteSchema keeps the mapping of the columns that stay the same, so streams go on. */
static const struct ei_field *predecessor(const struct evolution *v, const struct ei_field *f,
                                          const struct ei_field *old_parent) {
    if (old_parent == NULL || !v->t->replaces_schema)
        return old_parent != NULL && f->id != 0 ? ei_schema_find(old_parent, f->id) : NULL;
    const struct ei_field *old = ei_field_child(old_parent, f->name);
    return old != NULL && ei_field_same_type(old, f) ? old : NULL;
}

static int check_member(struct evolution *v, const struct ei_field *parent, size_t i, bool added) {
    static const char *const RULES[] = {EI_DELTA_DEFAULT, EI_DELTA_GENERATION,
                                        EI_DELTA_IDENTITY "start"};
    const struct ei_field *f = &parent->children.items[i];
    bool has_rule = f->required;
    while (i-- > 0)
        if (strcasecmp(parent->children.items[i].name, f->name) == 0)
            return ei_fail_as(v->e, EI_INVALID, EI_CONDITION_COLUMN_TWICE,
                              "the column %s appears twice", f->name);
    if (!v->mapped && (added || v->t->replaces_schema) && strpbrk(f->name, " ,;{}()\n\t=") != NULL)
        return EI_DELTA_REFUSE(
            v->e,
            "the column name '%s' has a blank or one of ,;{}()=: rename it, or " NEEDS_MAPPING,
            f->name);
    for (i = 0; added && i < EI_ARRAY_LEN(RULES); i++)
        has_rule |= ei_delta_field_key(v->memory, f, RULES[i]) != NULL;
    return added && has_rule ? EI_DELTA_REFUSE(v->e,
                                               "the new column %s is NULL in the existing rows, so "
                                               "add it without NOT NULL, DEFAULT or GENERATED",
                                               f->name)
                             : 0;
}

static int evolve_struct(struct evolution *v, struct ei_field *f, const struct ei_field *old) {
    bool has_files = old != NULL && !v->t->replaces_schema;
    int rc = 0;
    for (size_t i = 0; has_files && rc == 0 && i < old->children.count; i++) {
        const struct ei_field *was = &old->children.items[i], *is = ei_schema_find(f, was->id);
        const char *verb = is == NULL ? "drop" : "rename";
        if (is == NULL || strcmp(is->name, was->name) != 0)
            rc = v->mapped ? check_unused(v, was, verb)
                           : EI_DELTA_REFUSE(v->e, "to %s the column %s, " NEEDS_MAPPING, verb,
                                             was->name);
    }
    for (size_t i = 0; rc == 0 && i < f->children.count; i++) {
        struct ei_field *child = &f->children.items[i];
        const struct ei_field *was = predecessor(v, child, old);
        struct member m = {child, keys_of(v, child, was), ""};
        rc = check_member(v, f, i, has_files && was == NULL);
        rc = rc == 0 ? evolve_type(v, m, child, was) : rc;
        ei_delta_field_keep(v->memory, child, m.keys);
    }
    return rc;
}

static void find_last_id(struct evolution *v, const struct ei_field *f) {
    if (f->id < EI_DELTA_LOCAL_IDS)
        v->last_id = EI_MAX(v->last_id, f->id);
    for (size_t i = 0; i < f->children.count; i++)
        find_last_id(v, &f->children.items[i]);
}

static int evolve_schema(struct evolution *v) {
    struct ei_field *schema = &v->table->schema;
    *schema = ei_field_copy(v->memory, &v->t->metadata.schema);
    find_last_id(v, &v->old.schema);
    if (evolve_struct(v, schema, v->t->operation > EI_OPERATION_REPLACE ? &v->old.schema : NULL))
        return -1;
    (void)ei_schema_number(schema, EI_MAX(ei_schema_max_id(&v->old.schema), EI_DELTA_LOCAL_IDS));
    if (v->mapped)
        ei_delta_property_set(v->memory, &v->table->properties, EI_DELTA_MAX_COLUMN_ID, v->last_id);
    return schema->children.count > 0 || v->t->operation > EI_OPERATION_REPLACE
               ? 0
               : EI_DELTA_REFUSE(v->e, "there is no Delta table at %s, so list its columns",
                                 v->t->directory);
}

/* ---- lists of columns ---- */

static int evolve_partitions(struct evolution *v) {
    struct ei_delta_definition *d = v->table;
    d->spec = (struct ei_partition_spec){0};
    for (size_t i = 0; i < v->t->metadata.partitioning.count; i++) {
        const struct ei_term *term = &v->t->metadata.partitioning.items[i];
        const struct ei_field *f = ei_schema_at(&d->schema, term->path);
        const char *why =
            term->transform != EI_TRANSFORM_IDENTITY ? "has a transform: use a generated column"
            : f == NULL || term->path.count > 1      ? "is not a column of the table"
            : f->type >= EI_FIELD_VARIANT || f->type == EI_FIELD_VOID ? "has no primitive type"
            : ei_delta_is_partition(d, f)                             ? "appears twice"
            : ei_delta_identity(f).step != 0                          ? "is an identity column"
                                                                      : NULL;
        if (why != NULL)
            return EI_DELTA_REFUSE(v->e, "the partition column %s %s",
                                   ei_path_dotted(v->memory, term->path), why);
        EI_LIST_ADD(v->memory, &d->spec,
                    ((struct ei_partition_field){ei_field_physical_name(f), f->id}));
    }
    return d->spec.count > 0 && d->spec.count == d->schema.children.count
               ? ei_fail_as(v->e, EI_INVALID, EI_CONDITION_ALL_KEYS,
                            "not all of its columns can be partition columns")
               : 0;
}

/* The new names of an old column; none if it is gone. */
static struct ei_strings renamed(struct evolution *v, struct ei_strings path) {
    const struct ei_field *f =
        ei_schema_at(v->t->replaces_schema ? &v->table->schema : &v->old.schema, path);
    return f != NULL ? ei_schema_names(v->memory, &v->table->schema, f->id)
                     : (struct ei_strings){0};
}

static int evolve_clustering(struct evolution *v) {
    struct ei_delta_definition *d = v->table;
    if (v->t->operation <= EI_OPERATION_REPLACE)
        d->clustering.count = 0;
    for (size_t i = 0; i < d->clustering.count; i++) {
        struct ei_strings path = renamed(v, d->clustering.items[i].path);
        d->clustering.items[i].path = path.count > 0 ? path : d->clustering.items[i].path;
    }
    for (size_t i = 0; i < v->t->changes.count; i++)
        if (v->t->changes.items[i].kind == EI_CHANGE_CLUSTERING)
            d->clustering = v->t->changes.items[i].terms;
    for (size_t i = 0; i < d->clustering.count; i++) {
        const struct ei_field *f = ei_schema_at(&d->schema, d->clustering.items[i].path);
        if (f == NULL || !ei_delta_has_bounds(f))
            return EI_DELTA_REFUSE(v->e, "its clustering needs the column %s%s",
                                   ei_path_dotted(v->memory, d->clustering.items[i].path),
                                   f != NULL ? " to be a number, a string or a time" : "");
    }
    d->clustered |= d->clustering.count > 0;
    if (d->clustered && d->spec.count > 0)
        return EI_DELTA_REFUSE(v->e, "a Delta table is either partitioned or clustered");
    return d->clustering.count > CLUSTERING_COLUMNS_MAX
               ? EI_DELTA_REFUSE(v->e, "CLUSTER BY takes up to %d columns", CLUSTERING_COLUMNS_MAX)
               : 0;
}

/* Spark cannot write to a table in which this property names a missing column. */
static int evolve_stats_columns(struct evolution *v) {
    const char *list = ei_property(v->table->properties, EI_DELTA_STATS_COLUMNS);
    struct ei_terms columns = ei_delta_columns_parse(v->memory, list);
    struct ei_buf text = {0};
    bool stale = false;
    for (size_t i = 0; i < columns.count; i++) {
        const struct ei_field *f = ei_schema_at(&v->table->schema, columns.items[i].path);
        stale |= f == NULL || ei_delta_is_partition(v->table, f);
        if (stale && !ei_delta_property_is(v->old.properties, EI_DELTA_STATS_COLUMNS, list))
            return EI_DELTA_REFUSE(v->e, EI_DELTA_STATS_COLUMNS ": %s is no data column",
                                   ei_path_dotted(v->memory, columns.items[i].path));
    }
    for (size_t i = 0; stale && i < columns.count; i++) {
        struct ei_strings path = renamed(v, columns.items[i].path);
        for (size_t j = 0; j < path.count; j++) {
            ei_buf_puts(&text, j > 0 ? "." : text.len > 0 ? "," : "");
            ei_spark_put_identifier(&text, path.items[j]);
        }
    }
    if (stale)
        ei_property_set(v->memory, &v->table->properties, EI_DELTA_STATS_COLUMNS,
                        ei_arena_adopt(v->memory, ei_buf_steal(&text)));
    return 0;
}

/* ---- features ---- */

static int check_columns(struct evolution *v) {
    static const char *const FEED[] = {"_change_type", "_commit_version", "_commit_timestamp"};
    const struct ei_field *schema = &v->table->schema;
    for (size_t i = 0; i < EI_ARRAY_LEN(FEED); i++)
        if (ei_delta_enabled(v->table, EI_FEATURE_CHANGE_FEED) && ei_field_child(schema, FEED[i]))
            return EI_DELTA_REFUSE(v->e, "the change data feed reserves the column name %s",
                                   FEED[i]);
    for (size_t i = 0; i < schema->children.count; i++) {
        const struct ei_field *f = &schema->children.items[i];
        if (ei_delta_field_key(v->memory, f, EI_DELTA_IDENTITY "start") != NULL &&
            (f->type != EI_FIELD_LONG || ei_delta_identity(f).step == 0))
            return ei_fail(v->e, EI_UNSUPPORTED,
                           "the identity column `%s` must be BIGINT, with a step other than 0",
                           f->name);
    }
    return 0;
}

static int evolve_features(struct evolution *v) {
    struct ei_delta_definition *d = v->table;
    struct ei_arena *a = v->memory;
    /* As in Spark, a new column alone does not lock a table's older clients out. */
    uint64_t needed = ei_delta_features_needed(a, d), manual = EI_DELTA_FEATURE(DEFAULTS);
    if (v->t->operation > EI_OPERATION_REPLACE) {
        bool shreds = ((needed | d->features) & EI_DELTA_FEATURE(SHREDDING)) != 0;
        manual |= EI_DELTA_FEATURE(NTZ) | (shreds ? 0 : EI_DELTA_FEATURE(VARIANT));
        needed &= ~ei_delta_features_needed(a, &v->old);
    }
    if ((needed & manual & ~d->features) != 0)
        return EI_DELTA_REFUSE(
            v->e,
            "its columns need a feature: set the table property delta.feature.%s = 'supported'",
            ei_delta_protocol_for(a, needed & manual & ~d->features).writer_features.items->bytes);
    d->features |= needed;
    if (ei_delta_enabled(d, EI_FEATURE_ROW_TRACKING) &&
        ei_delta_property(d, "delta.rowTrackingSuspended") > 0)
        return EI_DELTA_REFUSE(v->e, "row tracking cannot be both enabled and suspended");
    if (d->features & EI_DELTA_FEATURE(ROW_TRACKING)) {
        set_default(a, &d->properties, EI_DELTA_ROW_ID_COLUMN,
                    ei_arena_printf(a, "_row-id-col-%s", ei_delta_uuid(a)));
        set_default(a, &d->properties, EI_DELTA_ROW_VERSION_COLUMN,
                    ei_arena_printf(a, "_row-commit-version-col-%s", ei_delta_uuid(a)));
    }
    return 0;
}

int ei_delta_evolve(struct ei_transaction *t, struct ei_error *e) {
    static int (*const STEPS[])(struct evolution *) = {
        evolve_properties,    evolve_schema,   evolve_partitions, evolve_clustering,
        evolve_stats_columns, evolve_features, check_columns};
    struct ei_delta_write *w = t->state;
    struct evolution v = {&t->memory, t, w->table, &w->table, .e = e};
    w->table.stored.description = ei_value_string(t->metadata.comment);
    for (size_t i = 0; i < EI_ARRAY_LEN(STEPS); i++)
        if (STEPS[i](&v) != 0)
            return -1;
    return 0;
}
