/* The Hadoop settings of an RDD program: they are checked, and go to the tasks of its jobs. */
#include "foundation/base/mem.h"
#include "foundation/http/rest.h"
#include "sql/gateway/internal.h"
#include "spark/settings/hadoop.h"
#include "sql/query/catalog/setting.h"

#include <stdlib.h>
#include <string.h>

static int read_use(const char *name, unsigned *uses, struct ei_error *e) {
    static const struct {
        const char *name;
        unsigned uses;
    } USES[] = {{"path", 0},
                {"read", EI_USE_READ | EI_USE_READ_RDD},
                {"write", EI_USE_WRITE | EI_USE_WRITE_RDD | EI_USE_WRITE_TEXT},
                {"write compressed", EI_USE_WRITE | EI_USE_WRITE_RDD}};
    for (size_t i = 0; i < EI_ARRAY_LEN(USES); i++)
        if (strcmp(name, USES[i].name) == 0) {
            *uses = USES[i].uses;
            return 0;
        }
    return ei_fail(e, EI_USAGE,
                   "\"use\" must be \"path\", \"read\", \"write\" or \"write compressed\"");
}

static int read_settings(struct json_object *body, const char *member, struct ei_map *settings,
                         struct ei_error *e) {
    struct json_object *given = json_object_object_get(body, member);
    if (!json_object_is_type(given, json_type_object))
        return ei_fail(e, EI_USAGE, "\"%s\" must be an object", member);
    json_object_object_foreach(given, name, value) {
        if (!json_object_is_type(value, json_type_string))
            return ei_fail(e, EI_USAGE, "the value of the setting %.200s must be a string", name);
        (void)ei_map_put(settings, name, (void *)(uintptr_t)json_object_get_string(value));
    }
    return 0;
}

static int read_request(struct json_object *body, struct ei_hadoop_access *access,
                        struct ei_map *settings, struct ei_error *e) {
    const char *use = "";
    if (ei_body_text(body, "path", &access->path, e) != 0 ||
        ei_body_text(body, "use", &use, e) != 0 || read_use(use, &access->uses, e) != 0)
        return -1;
    return read_settings(body, "settings", settings, e);
}

void ei_hadoop_settings_on_check(struct ei_http_request *r, void *data) {
    struct ei_hadoop_access access = {0};
    struct ei_map settings = {0};
    struct ei_error e = {0};
    struct ei_spark_fail f;
    struct json_object *body = ei_rest_body(r, &e);
    int rc = body != NULL ? read_request(body, &access, &settings, &e) : -1;
    if (rc == 0 && ei_hadoop_check(&settings, &access, &f) != 0)
        rc = ei_fail(&e, EI_UNSUPPORTED, "%s", f.text);
    if (rc == 0)
        ei_http_respond(r, 200, "application/json", "{}\n", 3);
    else
        ei_http_respond_error(r, &e);
    ei_map_release(&settings);
    json_object_put(body);
}

/* ---- jobs ---- */

struct submission {
    uv_work_t work;
    struct ei_gateway *gateway;
    struct ei_http_request *http; /* NULL: the client has gone */
    struct ei_session *session;
    Eider__V1__JobSpec *spec;
    struct ei_error error;
    int rc;
};

static void on_aborted(void *data) {
    ((struct submission *)data)->http = NULL;
}

/* It does not wait for a master that is away: the client submits the job again. */
static void equip(uv_work_t *work) {
    struct submission *s = work->data;
    s->rc = ei_session_equip_job(s->session, s->spec, NULL, &s->error);
}

static void on_equipped(uv_work_t *work, int status) {
    struct submission *s = work->data;
    ei_session_close(s->session);
    if (s->http != NULL)
        ei_http_on_abort(s->http, NULL, NULL);
    if (s->http != NULL && s->rc == 0) {
        ei_sending_begin(s->gateway, s->http, s->spec);
    } else {
        if (s->http != NULL)
            ei_http_respond_error(s->http, &s->error);
        eider__v1__job_spec__free_unpacked(s->spec, NULL);
    }
    free(s);
}

int ei_hadoop_settings_submit(struct ei_gateway *g, struct ei_http_request *r,
                              struct json_object *body, Eider__V1__JobSpec *spec,
                              struct ei_error *e) {
    struct ei_map settings = {0};
    struct ei_arena arena = {0};
    int rc = read_settings(body, "hadoop", &settings, e);
    if (rc == 0) {
        const struct ei_setting storage =
            ei_storage_setting(&arena, spec->user, ei_hadoop_store_settings(&arena, &settings));
        const struct ei_session_options who = {spec->user, ei_http_access(r), NULL, &storage, 1};
        struct submission *s = ei_malloc(sizeof *s);
        *s = (struct submission){{.data = s}, g, r, ei_session_open(g->queries, &who), spec};
        ei_http_on_abort(r, on_aborted, s);
        (void)uv_queue_work(g->loop, &s->work, equip, on_equipped);
    }
    ei_arena_release(&arena);
    ei_map_release(&settings);
    return rc;
}
