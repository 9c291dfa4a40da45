/* A session's storage and Python. */
#include "sql/spark_session/environment.h"
#include "sql/spark_session/internal.h"

#include "foundation/os/caller.h"
#include "foundation/os/client_python.h"
#include "sql/query/rights.h"
#include "storage/files/s3.h"

struct ei_s3_identity ei_spark_s3_identity(const struct ei_query_host *host, const char *user,
                                           const struct ei_map *settings, struct ei_arena *a) {
    if (!ei_hadoop_names_s3(settings))
        return (struct ei_s3_identity){0};
    struct ei_s3_keys *keys = ei_s3_keys_find(user, ei_arena_adopt(a, ei_rights_accounts(host)));
    struct ei_s3_identity found = {ei_arena_strdup(a, keys->endpoint),
                                   ei_arena_strdup(a, keys->key)};
    ei_s3_keys_destroy(keys);
    return found;
}

int ei_spark_session_check_path(const struct ei_spark_session *s, const char *path,
                                struct ei_spark_fail *f) {
    struct ei_arena a = {0};
    const struct ei_hadoop_access access = {
        .path = path, .s3 = ei_spark_s3_identity(s->service->o.queries, s->user, &s->settings, &a)};
    int rc = ei_hadoop_check(&s->settings, &access, f);
    ei_arena_release(&a);
    return rc;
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
