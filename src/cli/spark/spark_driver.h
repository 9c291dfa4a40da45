/* What the commands for the driver of a PySpark program share. */
#ifndef EIDER_CLI_SPARK_SPARK_DRIVER_H
#define EIDER_CLI_SPARK_SPARK_DRIVER_H

#include "cli/cli.h"

/* One line of JSON. */
void ei_spark_print_connection(const struct ei_cluster_address *a, bool has_store);

#endif
