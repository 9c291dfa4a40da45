/* What clients other than PySpark need of an error. */
#ifndef EIDER_SPARK_FAIL_CLIENTS_H
#define EIDER_SPARK_FAIL_CLIENTS_H

#include "spark/fail.h"

const char *ei_spark_fail_sqlstate(const struct ei_spark_fail *f);
/* ei_spark_fail_details() for the Java and Scala client. */
void ei_spark_fail_details_for_jvm(const struct ei_spark_fail *f, struct ei_buf *out);

#endif
