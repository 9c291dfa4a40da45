/* Iceberg's procedures add_files and snapshot, which take the files of another table. */
#ifndef EIDER_QUERY_CATALOG_IMPORT_H
#define EIDER_QUERY_CATALOG_IMPORT_H

#include "sql/query/prepare/transaction.h"

/* Gives the procedure of the open transaction the directories of the statement's source. */
int ei_import_pass_source(struct ei_table_write *x);
/* Plans CALL snapshot as the CREATE TABLE that it is. */
int ei_import_snapshot(const struct ei_table_write *x);

#endif
