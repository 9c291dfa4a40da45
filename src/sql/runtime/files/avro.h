/* Spark's values in Avro, for files and for to_avro(). */
#ifndef EIDER_SPARK_FILES_AVRO_H
#define EIDER_SPARK_FILES_AVRO_H

#include "sql/exchange/block.h"
#include "sql/runtime/types/type.h"
#include "storage/text/avro/schema.h"

#define EI_AVRO_RECORD_NAME "topLevelRecord"

/* Appends the schema that Spark chooses. False: Avro has no such type. */
bool ei_avro_put_schema(const struct ei_spark_type *t, bool nullable, const char *name,
                        const char *space, struct ei_buf *out);
/* The reverse. Its kind is UNKNOWN if it is nested too deeply. */
struct ei_spark_type ei_avro_spark_type(struct ei_arena *a, const struct ei_avro_node *n);
bool ei_avro_is_name(const char *name);
/* Appends one value; `v` as for ei_spark_show_value. */
int ei_avro_put_value(const struct ei_avro_node *schema, const struct ei_spark_type *t,
                      const struct ei_vector *v, uint64_t row, struct ei_buf *out,
                      struct ei_error *e);

#endif
