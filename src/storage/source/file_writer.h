/* COPY ... (FORMAT spark_text, SPARK 'options'): files of every format but Parquet, as Spark writes
 * them. The options are those of sql/runtime/files/options.h. */
#ifndef EIDER_SOURCE_FILE_WRITER_H
#define EIDER_SOURCE_FILE_WRITER_H

#include "sql/duck/api.h"

#define EI_FILE_WRITER "spark_text" /* stored jobs have this name */

int ei_duck_register_file_writer(duckdb_connection c, struct ei_error *e);

#endif
