/* Between Spark SQL and what Delta and Iceberg tables store or answer. */
#ifndef EIDER_SPARK_STORED_H
#define EIDER_SPARK_STORED_H

#include "storage/schema/change.h"

/* An option of a MERGE: the session computes its source into a table first. */
#define EI_MATERIALIZE_SOURCE "materializeSource"

ei_translator ei_spark_translate;
/* A query of Spark SQL that gives these rows; NULL if they have no columns. */
const char *ei_spark_rows_sql(struct ei_arena *a, const struct ei_table_rows *rows);

#endif
