/* How a table's rows are divided among files. The transforms are those of Iceberg's specification.
 */
#ifndef EIDER_SCHEMA_PARTITION_H
#define EIDER_SCHEMA_PARTITION_H

#include "storage/schema/schema.h"

enum ei_transform {
    EI_TRANSFORM_IDENTITY,
    EI_TRANSFORM_BUCKET,
    EI_TRANSFORM_TRUNCATE,
    EI_TRANSFORM_YEAR,
    EI_TRANSFORM_MONTH,
    EI_TRANSFORM_DAY,
    EI_TRANSFORM_HOUR,
    EI_TRANSFORM_VOID,
    EI_TRANSFORM_UNKNOWN, /* readers ignore it, and writers refuse it */
};

struct ei_partition_field {
    const char *name;
    int32_t source_id; /* of a field of the schema, which may have been dropped since */
    enum ei_transform transform;
    int32_t parameter; /* the number of buckets, or the width */
    int32_t id;        /* Iceberg's partition field id */
};

struct ei_partition_spec {
    struct ei_partition_field *items;
    size_t count;
    int32_t id;
};

const char *ei_transform_name(enum ei_transform t); /* "bucket" */
bool ei_transform_accepts(const struct ei_partition_field *p, const struct ei_field *source);
/* The field of the partition values, with p's name and id. A day is a DATE. */
struct ei_field ei_transform_result(const struct ei_partition_field *p,
                                    const struct ei_field *source);
/* The transform must accept the source. Truncated bytes point into those of v. */
struct ei_value ei_transform_apply(const struct ei_partition_field *p,
                                   const struct ei_field *source, struct ei_value v);

#endif
