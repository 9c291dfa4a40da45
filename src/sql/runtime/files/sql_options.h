/* The options of read_orc, read_xml, and COPY to ORC, XML or Avro, as those of options.h. */
#ifndef EIDER_SPARK_FILES_SQL_OPTIONS_H
#define EIDER_SPARK_FILES_SQL_OPTIONS_H

#include "sql/runtime/files/options.h"

/* X(name in SQL, name in Spark) */
#define EI_ORC_READ_OPTIONS(X)                                                                     \
    X("columns", "schema")                                                                         \
    X("union_by_name", "mergeSchema")                                                              \
    X("by_position", "orc.force.positional.evolution")
#define EI_XML_OPTIONS(X)                                                                          \
    X("row_tag", "rowTag")                                                                         \
    X("attribute_prefix", "attributePrefix")                                                       \
    X("value_tag", "valueTag")                                                                     \
    X("null_value", "nullValue")                                                                   \
    X("date_format", "dateFormat")                                                                 \
    X("timestamp_format", "timestampFormat")                                                       \
    X("time_zone", "timeZone")
#define EI_XML_READ_OPTIONS(X)                                                                     \
    EI_XML_OPTIONS(X)                                                                              \
    X("columns", "schema")                                                                         \
    X("encoding", "encoding")                                                                      \
    X("mode", "mode")                                                                              \
    X("infer_schema", "inferSchema")                                                               \
    X("ignore_namespace", "ignoreNamespace")                                                       \
    X("exclude_attribute", "excludeAttribute")                                                     \
    X("ignore_surrounding_spaces", "ignoreSurroundingSpaces")

/* The format, and the defaults in which Eider's SQL differs from Spark. */
void ei_sql_options_begin(struct ei_buf *text, enum ei_file_format format);
int ei_sql_options_add(struct ei_buf *text, enum ei_file_format format, bool writing,
                       const char *name, const char *value, struct ei_error *e);

#endif
