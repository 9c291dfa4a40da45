/* What a session's settings mean on this cluster: the storage that it may use, and its Python. */
#ifndef EIDER_SPARK_SESSION_ENVIRONMENT_H
#define EIDER_SPARK_SESSION_ENVIRONMENT_H

#include "foundation/base/list.h"
#include "spark/settings/hadoop.h"
#include "sql/spark_session/session.h"

/* ei_hadoop_check() for a path that is in no plan. */
int ei_spark_session_check_path(const struct ei_spark_session *s, const char *path,
                                struct ei_spark_fail *f);

/* The interpreters that a worker tries in turn for the session's functions; "" stands for the
 * worker's own. The first that has this version and PySpark runs them. */
struct ei_strings ei_spark_pythons(struct ei_spark_session *s, const char *version,
                                   struct ei_arena *a);

#endif
