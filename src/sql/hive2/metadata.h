/* The results of the metadata calls, in the layout of JDBC's DatabaseMetaData. */
#ifndef EIDER_HIVE2_METADATA_H
#define EIDER_HIVE2_METADATA_H

#include "spark/listing.h"
#include "sql/hive2/request.h"
#include "sql/hive2/rows.h"

/* Fills the TTableSchema and the rows, which start zeroed. The calls of `ask` may block. */
int ei_hive_metadata(const struct ei_hive_request *r, const struct ei_spark_ask *ask,
                     struct ei_buf *schema, struct ei_hive_rows *rows, struct ei_spark_fail *f);

/* JDBC's patterns, in any case: % is any text, _ any character, and \ escapes. NULL matches all. */
bool ei_hive_pattern_matches(const char *pattern, const char *name);

#endif
