/* Delta and Iceberg tables with the property eider.maintenance are compacted and expired. */
#ifndef EIDER_QUERY_WRITE_MAINTENANCE_H
#define EIDER_QUERY_WRITE_MAINTENANCE_H

#include "storage/table/transaction.h"

struct ei_query;
struct ei_query_host;

int ei_maintenance_check(struct ei_options properties, struct ei_error *e);
/* On the loop, as the next: the statement has committed this transaction. */
void ei_maintenance_schedule(const struct ei_query *q, const struct ei_transaction *t);
void ei_maintenance_stop(struct ei_query_host *h);

#endif
