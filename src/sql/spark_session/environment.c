/* A session's storage and Python. */
#include "sql/spark_session/environment.h"
#include "sql/spark_session/internal.h"

#include "foundation/os/caller.h"
#include "foundation/os/client_python.h"

int ei_spark_session_check_path(const struct ei_spark_session *s, const char *path,
                                struct ei_spark_fail *f) {
    return ei_hadoop_check(&s->settings, &(struct ei_hadoop_access){.path = path}, f);
}

struct ei_strings ei_spark_pythons(struct ei_spark_session *s, const char *version,
                                   struct ei_arena *a) {
    const char *named = ei_spark_setting(s, "spark.pyspark.python");
    const char *preferred = ei_spark_setting(s, "spark.eider.driverPython");
    bool is_named = named != NULL && named[0] != '\0';
    struct ei_strings all = {0};
    if (!is_named && preferred != NULL) /* a driver on another machine: workers may lack it */
        EI_LIST_ADD(a, &all, preferred);
    EI_LIST_ADD(a, &all, is_named ? named : "");
    if (is_named)
        return all;
    if (s->python == NULL)
        s->python = ei_client_python(ei_caller_process(s->from, s->port, s->service->o.port));
    if (s->python == NULL)
        s->python = ei_strdup("");
    if (s->python[0] != '\0')
        EI_LIST_ADD(a, &all, s->python);
    if (version[0] != '\0' && strspn(version, "0123456789.") == strlen(version))
        EI_LIST_ADD(a, &all, ei_arena_printf(a, "python%s", version));
    EI_LIST_ADD(a, &all, "python3");
    return all;
}
