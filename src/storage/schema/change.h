/* A table's metadata, and the changes that statements make to it. */
#ifndef EIDER_SCHEMA_CHANGE_H
#define EIDER_SCHEMA_CHANGE_H

#include "storage/schema/partition.h"

/* Keys of a field's metadata. */
#define EI_KEY_DEFAULT "CURRENT_DEFAULT"
#define EI_KEY_GENERATED "delta.generationExpression"
#define EI_KEY_IDENTITY "delta.identity." /* start, step, allowExplicitInsert */

/* A column with a transform, as a statement names it: in PARTITIONED BY, or in a sort order. */
struct ei_term {
    struct ei_strings path; /* a column, then fields inside it */
    enum ei_transform transform;
    int32_t parameter;
    const char *name; /* of a partition field; NULL: Iceberg's default, such as ts_day */
    bool descending, nulls_last;
};
struct ei_terms {
    struct ei_term *items;
    size_t count;
};

struct ei_metadata {
    struct ei_field schema; /* a field that the table does not have yet has the id 0 */
    struct ei_terms partitioning;
    struct ei_options properties;
    const char *comment; /* or NULL */
};

enum ei_metadata_change_kind {
    EI_CHANGE_ADD_COLUMN,      /* path, field, first or after */
    EI_CHANGE_DROP_COLUMN,     /* path */
    EI_CHANGE_RENAME_COLUMN,   /* path, name */
    EI_CHANGE_COLUMN_TYPE,     /* path, field; the format judges whether it is a widening */
    EI_CHANGE_COLUMN_REQUIRED, /* path, field.required */
    EI_CHANGE_COLUMN_COMMENT,  /* path, value */
    EI_CHANGE_COLUMN_DEFAULT,  /* path, value in Spark SQL; it goes into the field's metadata */
    EI_CHANGE_MOVE_COLUMN,     /* path, first or after */
    EI_CHANGE_PROPERTY,        /* name, value; NULL removes it */
    EI_CHANGE_COMMENT,         /* value */
    EI_CHANGE_ADD_PARTITION,   /* one term */
    EI_CHANGE_DROP_PARTITION,  /* one term, whose path may also be the field's name */
    /* Only a format knows where these are kept. It applies or refuses them. */
    EI_CHANGE_ADD_CONSTRAINT,  /* name, value in Spark SQL */
    EI_CHANGE_DROP_CONSTRAINT, /* name */
    EI_CHANGE_SORT_ORDER,      /* terms; none: unordered */
    EI_CHANGE_CLUSTERING,      /* terms; none: CLUSTER BY NONE */
    EI_CHANGE_SET_IDENTIFIERS, /* terms */
    EI_CHANGE_DROP_IDENTIFIERS,
};

struct ei_metadata_change {
    enum ei_metadata_change_kind kind;
    struct ei_strings path; /* lists and maps have the parts element, key and value */
    struct ei_field field;
    const char *name, *value, *after;
    bool first;
    bool optional; /* IF EXISTS, IF NOT EXISTS */
    struct ei_terms terms;
};
struct ei_metadata_changes {
    struct ei_metadata_change *items;
    size_t count;
};

struct ei_argument {  /* of a procedure */
    const char *name; /* NULL: by position */
    struct ei_field type;
    struct ei_value value;
};
struct ei_arguments {
    struct ei_argument *items;
    size_t count;
};

/* Delta stores constraints, defaults and generated columns in Spark SQL. This gives DuckDB's SQL of
 * the type `result`, over the columns of the schema; or NULL. */
typedef const char *ei_translator(struct ei_arena *a, const char *expression,
                                  const struct ei_field *schema, const struct ei_field *result,
                                  const char *time_zone, struct ei_error *e);

/* Deep copies. */
struct ei_terms ei_terms_copy(struct ei_arena *a, struct ei_terms terms);
struct ei_metadata_changes ei_metadata_changes_copy(struct ei_arena *a,
                                                    struct ei_metadata_changes changes);
struct ei_arguments ei_arguments_copy(struct ei_arena *a, struct ei_arguments arguments);
/* In any case. NULL: it is missing, or its value is NULL. */
const struct ei_argument *ei_argument_find(struct ei_arguments arguments, const char *name);

const struct ei_field *ei_schema_at(const struct ei_field *root,
                                    struct ei_strings path); /* or NULL */
struct ei_strings ei_schema_names(struct ei_arena *a, const struct ei_field *root, int32_t id);
const char *ei_path_dotted(struct ei_arena *a, struct ei_strings path);
/* Sets a key of the field's metadata to a JSON text, or with NULL removes it. */
void ei_field_set_metadata(struct ei_arena *a, struct ei_field *f, const char *key,
                           const char *json);
void ei_field_set_metadata_text(struct ei_arena *a, struct ei_field *f, const char *key,
                                const char *text);
void ei_field_make_optional(struct ei_field *f); /* at every depth */
void ei_property_set(struct ei_arena *a, struct ei_options *properties, const char *key,
                     const char *value); /* NULL removes it */

enum ei_transform ei_transform_named(const char *name); /* as SQL spells it: day, days, date */
bool ei_term_same(const struct ei_term *a, const struct ei_term *b);
/* Fields with the transform void are left out. */
struct ei_terms ei_terms_of_spec(struct ei_arena *a, const struct ei_field *schema,
                                 const struct ei_partition_spec *spec);
/* For a schema whose fields all have ids. The spec and its fields get none. */
int ei_spec_of_terms(struct ei_arena *a, const struct ei_field *schema, struct ei_terms terms,
                     struct ei_partition_spec *out, struct ei_error *e);

/* Changes *m in place, so it must be a copy. It borrows from the change. */
int ei_metadata_apply(struct ei_arena *a, struct ei_metadata *m,
                      const struct ei_metadata_change *change, struct ei_error *e);
/* Appends the changes after which the field at `path`, which may be NULL, can hold `data`. */
void ei_schema_evolve(struct ei_arena *a, struct ei_strings path, const struct ei_field *table,
                      const struct ei_field *data, bool widens, struct ei_metadata_changes *out);

#endif
