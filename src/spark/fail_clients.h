/* What clients other than PySpark need of an error. */
#ifndef EIDER_SPARK_FAIL_CLIENTS_H
#define EIDER_SPARK_FAIL_CLIENTS_H

#include "spark/fail.h"

const char *ei_spark_fail_sqlstate(const struct ei_spark_fail *f);

#endif
