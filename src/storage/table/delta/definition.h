/* What a Delta table is, apart from its files: features, schema and properties. No I/O. */
#ifndef EIDER_TABLE_DELTA_DEFINITION_H
#define EIDER_TABLE_DELTA_DEFINITION_H

#include "foundation/base/condition.h"
#include "storage/schema/change.h"
#include "storage/table/delta/state.h"
#include "storage/text/document.h"

/* The table features that Eider reads and writes, by name.
 * X(identifier, name, reader version, writer version, the property that turns it on) */
#define EI_DELTA_FEATURES(X)                                                                       \
    X(DEFAULTS, "allowColumnDefaults", 1, 7, NULL)                                                 \
    X(APPEND_ONLY, "appendOnly", 1, 2, "delta.appendOnly")                                         \
    X(CHANGE_FEED, "changeDataFeed", 1, 4, "delta.enableChangeDataFeed")                           \
    X(CONSTRAINTS, "checkConstraints", 1, 3, NULL)                                                 \
    X(PROTECTION, "checkpointProtection", 1, 7, NULL)                                              \
    X(CLUSTERING, "clustering", 1, 7, NULL)                                                        \
    X(MAPPING, "columnMapping", 2, 5, NULL)                                                        \
    X(VECTORS, "deletionVectors", 3, 7, "delta.enableDeletionVectors")                             \
    X(DOMAINS, "domainMetadata", 1, 7, NULL)                                                       \
    X(GENERATED, "generatedColumns", 1, 4, NULL)                                                   \
    X(IDENTITY, "identityColumns", 1, 6, NULL)                                                     \
    X(COMMIT_TIMES, "inCommitTimestamp", 1, 7, "delta.enableInCommitTimestamps")                   \
    X(INVARIANTS, "invariants", 1, 2, NULL)                                                        \
    X(MATERIALIZE, "materializePartitionColumns", 1, 7,                                            \
      "delta.enableMaterializePartitionColumnsFeature")                                            \
    X(ROW_TRACKING, "rowTracking", 1, 7, "delta.enableRowTracking")                                \
    X(NTZ, "timestampNtz", 3, 7, NULL)                                                             \
    X(WIDENING, "typeWidening", 3, 7, "delta.enableTypeWidening")                                  \
    X(WIDENING_PREVIEW, "typeWidening-preview", 3, 7, NULL)                                        \
    X(V2_CHECKPOINT, "v2Checkpoint", 3, 7, NULL)                                                   \
    X(VACUUM_CHECK, "vacuumProtocolCheck", 3, 7, NULL)                                             \
    X(SHREDDING, "variantShredding", 3, 7, "delta.enableVariantShredding")                         \
    X(SHREDDING_PREVIEW, "variantShredding-preview", 3, 7, NULL)                                   \
    X(VARIANT, "variantType", 3, 7, NULL)                                                          \
    X(VARIANT_PREVIEW, "variantType-preview", 3, 7, NULL)

enum ei_delta_feature {
#define X(identifier, name, reader, writer, property) EI_FEATURE_##identifier,
    EI_DELTA_FEATURES(X)
#undef X
        EI_FEATURE_UNKNOWN
};
#define EI_DELTA_FEATURE(identifier) (UINT64_C(1) << EI_FEATURE_##identifier)

/* Properties, keys in the metadata of fields, and domains. */
#define EI_DELTA_CONSTRAINT "delta.constraints."
#define EI_DELTA_MAPPING_MODE "delta.columnMapping.mode"
#define EI_DELTA_MAX_COLUMN_ID "delta.columnMapping.maxColumnId"
#define EI_DELTA_TIMES_VERSION "delta.inCommitTimestampEnablementVersion"
#define EI_DELTA_TIMES_SINCE "delta.inCommitTimestampEnablementTimestamp"
#define EI_DELTA_ROW_ID_COLUMN "delta.rowTracking.materializedRowIdColumnName"
#define EI_DELTA_ROW_VERSION_COLUMN "delta.rowTracking.materializedRowCommitVersionColumnName"
#define EI_DELTA_PROTECTED_BEFORE "delta.requireCheckpointProtectionBeforeVersion"
#define EI_DELTA_FILE_RETENTION "delta.deletedFileRetentionDuration"
#define EI_DELTA_STATS_COLUMNS "delta.dataSkippingStatsColumns"
#define EI_DELTA_COLUMN_ID "delta.columnMapping.id"
#define EI_DELTA_PHYSICAL_NAME "delta.columnMapping.physicalName"
#define EI_DELTA_TYPE_CHANGES "delta.typeChanges"
#define EI_DELTA_GENERATION "delta.generationExpression"
#define EI_DELTA_INVARIANT "delta.invariants"
#define EI_DELTA_DEFAULT "CURRENT_DEFAULT"
#define EI_DELTA_IDENTITY "delta.identity."
#define EI_DELTA_CLUSTERING "delta.clustering"
#define EI_DELTA_ROW_TRACKING "delta.rowTracking"
#define EI_DELTA_SETTING "spark.databricks.delta."

/* Fields without a column mapping id, such as the elements of lists, are numbered from here. */
#define EI_DELTA_LOCAL_IDS (1 << 30)

#define EI_DELTA_REFUSE(e, ...) ei_fail_as(e, EI_INVALID, EI_CONDITION_ANALYSIS, __VA_ARGS__)

struct ei_delta_definition {
    uint64_t features;
    struct ei_delta_metadata stored; /* the members below override its values */
    struct ei_field schema;          /* with Delta's own keys in the metadata of its fields */
    struct ei_partition_spec spec;
    struct ei_options properties;
    bool clustered; /* it has the domain, if only without columns */
    struct ei_terms clustering;
};

/* ---- definition.c ---- */

/* It borrows from the state. */
int ei_delta_definition_read(struct ei_arena *a, const struct ei_delta_state *s,
                             struct ei_delta_definition *out, struct ei_error *e);
struct ei_delta_definition ei_delta_definition_copy(struct ei_arena *a,
                                                    const struct ei_delta_definition *d);
struct ei_delta_metadata ei_delta_definition_write(struct ei_arena *a,
                                                   const struct ei_delta_definition *d);
const char *ei_delta_clustering_write(struct ei_arena *a, const struct ei_delta_definition *d);
struct ei_strings ei_delta_partition_names(struct ei_arena *a, const struct ei_delta_definition *d);
struct ei_strings ei_delta_term_names(struct ei_arena *a, struct ei_terms terms);
bool ei_delta_is_partition(const struct ei_delta_definition *d, const struct ei_field *f);
bool ei_delta_is_mapped(const struct ei_delta_definition *d);
/* A copy without Delta's own keys, as queries see it. */
struct ei_field ei_delta_schema_shown(struct ei_arena *a, const struct ei_field *schema);
json_object *ei_delta_field_keys(const struct ei_field *f); /* never NULL; the caller puts it */
void ei_delta_field_keep(struct ei_arena *a, struct ei_field *f, json_object *keys); /* puts them */
/* A key of the field's metadata: a string's text, another value's JSON, or NULL. */
const char *ei_delta_field_key(struct ei_arena *a, const struct ei_field *f, const char *key);
bool ei_delta_widens(const struct ei_field *from, const struct ei_field *to);
/* Can files that were written for `old` be read as those of `d`? */
bool ei_delta_reads_files_of(const struct ei_delta_definition *d,
                             const struct ei_delta_definition *old);

/* ---- features.c ---- */

enum ei_delta_feature ei_delta_feature_named(const char *name);
const char *ei_delta_feature_property(enum ei_delta_feature feature); /* or NULL */
uint64_t ei_delta_features_of(const struct ei_delta_protocol *p);
/* With those that Eider lacks, sorted. */
struct ei_strings ei_delta_feature_names(struct ei_arena *a, const struct ei_delta_protocol *p);
/* What its schema, its properties and its other features call for. */
uint64_t ei_delta_features_needed(struct ei_arena *a, const struct ei_delta_definition *d);
struct ei_delta_protocol ei_delta_protocol_for(struct ei_arena *a, uint64_t features); /* weakest */
int ei_delta_protocol_check(const char *table, const struct ei_delta_protocol *p, bool writing,
                            struct ei_error *e);
/* The table has the feature, and its property is true. */
bool ei_delta_enabled(const struct ei_delta_definition *d, enum ei_delta_feature feature);

/* ---- properties.c ---- */

/* A flag, a number, or a duration in milliseconds. Its default if it is not set; -1 if invalid. */
int64_t ei_delta_property(const struct ei_delta_definition *d, const char *key);
bool ei_delta_property_is(struct ei_options properties, const char *key, const char *value);
/* With the protocol, as SHOW TBLPROPERTIES has it. */
struct ei_options ei_delta_properties_shown(struct ei_arena *a, const struct ei_delta_definition *d,
                                            const struct ei_delta_protocol *p);
/* The reverse: makes `wanted` the properties and features of *d. It checks those that change. */
int ei_delta_properties_apply(struct ei_arena *a, struct ei_delta_definition *d,
                              struct ei_options wanted, bool any_key, struct ei_error *e);
void ei_delta_property_set(struct ei_arena *a, struct ei_options *properties, const char *key,
                           int64_t number);
struct ei_terms ei_delta_columns_parse(struct ei_arena *a, const char *list); /* a, b.`c d` */

#endif
