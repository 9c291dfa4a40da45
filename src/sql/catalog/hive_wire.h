/* Between the Thrift structs of the Hive metastore and JSON with the names of Glue's API. */
#ifndef EIDER_CATALOG_HIVE_WIRE_H
#define EIDER_CATALOG_HIVE_WIRE_H

#include "foundation/thrift/thrift.h"
#include "storage/text/document.h"

/* A list of these, which ends with one without a name, describes a struct. The name "" puts the
 * members of an inner struct into the outer object. A LIST has structs, or without `fields` texts;
 * a MAP has texts. */
struct ei_hive_field {
    int16_t id;
    const char *name;
    enum ei_tbinary_type type;
    const struct ei_hive_field *fields;
};
extern const struct ei_hive_field EI_HIVE_DATABASE[], EI_HIVE_TABLE[], EI_HIVE_PARTITION[];

/* The fields that the list lacks are kept in the object, so a record can be altered and sent back
 * whole. */
json_object *ei_hive_from_thrift(const struct ei_hive_field *fields,
                                 const struct ei_tbinary *value);
/* It borrows the object's texts. */
struct ei_tbinary ei_hive_to_thrift(struct ei_arena *a, const struct ei_hive_field *fields,
                                    json_object *object);

#endif
