/* The source for rows that the gateway has in memory, such as those of a metadata table. They
 * travel in the split. */
#ifndef EIDER_SOURCE_ROWS_ROWS_H
#define EIDER_SOURCE_ROWS_ROWS_H

#include "storage/schema/schema.h"
#include "storage/source/table_facts.h"

struct ei_table_facts *ei_rows_facts(const struct ei_table_rows *rows);

#endif
