/* The Iceberg REST catalog over HTTP, and its OAuth endpoint. */
#include "sql/gateway/internal.h"

#include "foundation/base/base64.h"
#include "foundation/base/mem.h"
#include "foundation/http/json.h"
#include "foundation/http/parse.h"
#include "sql/query/iceberg_rest/server.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct exchange {
    uv_work_t work;
    const struct ei_query_host *host;
    struct ei_http_request *http; /* NULL: the client is gone */
    struct ei_iceberg_request request;
    struct ei_buf answer;
    int status;
    struct ei_arena memory;
};

static void on_aborted(void *data) {
    ((struct exchange *)data)->http = NULL;
}

static void serve(uv_work_t *work) {
    struct exchange *x = work->data;
    x->status = ei_iceberg_serve(x->host, &x->request, &x->answer);
}

static void on_served(uv_work_t *work, int status) {
    struct exchange *x = work->data;
    if (x->http != NULL)
        ei_http_respond(x->http, x->status, "application/json", x->answer.data, x->answer.len);
    ei_buf_release(&x->answer);
    ei_buf_release(&x->request.body);
    ei_arena_release(&x->memory);
    free(x);
}

void ei_iceberg_on_request(struct ei_http_request *r, void *data) {
    const struct ei_gateway *g = data;
    struct exchange *x = ei_malloc(sizeof *x);
    struct ei_arena *a = &x->memory;
    *x = (struct exchange){.work.data = x, .host = g->queries, .http = r};
    x->request = (struct ei_iceberg_request){ei_arena_strdup(a, ei_http_user(r)), ei_http_access(r),
                                             ei_arena_strdup(a, ei_http_method(r)),
                                             ei_arena_strdup(a, ei_http_param(r, "*"))};
    for (size_t i = 0; ei_http_query_name(r, i) != NULL; i++) {
        const struct ei_option option = {ei_arena_strdup(a, ei_http_query_name(r, i)),
                                         ei_arena_strdup(a, ei_http_query_value(r, i))};
        EI_LIST_ADD(a, &x->request.query, option);
    }
    ei_http_take_body(r, &x->request.body);
    ei_http_on_abort(r, on_aborted, x);
    (void)uv_queue_work(g->loop, &x->work, serve, on_served);
}

/* ---- OAuth. The client's secret is a token of the cluster, and is also its access token. ---- */

static const char *form_value(struct ei_arena *a, const char *form, const char *name) {
    const char *key = ei_arena_printf(a, "&%s=", name), *at = strstr(form, key);
    at = at != NULL ? at + strlen(key) : "";
    size_t len = strcspn(at, "&");
    char *value = ei_arena_alloc(a, len + 1);
    return ei_http_decode(at, len, true, value) == 0 ? value : "";
}

/* The form, with what a Basic header says. */
static const char *read_form(struct ei_arena *a, const struct ei_http_request *r) {
    const char *header = ei_http_header(r, "authorization"), *colon;
    struct ei_buf form = {0}, pair = {0};
    size_t len = 0;
    const char *body = ei_http_body(r, &len);
    ei_buf_printf(&form, "&%.*s", (int)len, len > 0 ? body : "");
    if (header != NULL && strncasecmp(header, "Basic ", 6) == 0 &&
        ei_base64_decode(&pair, header + 6, strlen(header + 6)) && pair.len > 0 &&
        (colon = strchr(pair.data, ':')) != NULL)
        ei_buf_printf(&form, "&client_id=%.*s&client_secret=%s", (int)(colon - pair.data),
                      pair.data, colon + 1);
    ei_buf_release(&pair);
    return ei_arena_adopt(a, form.data);
}

void ei_iceberg_on_token(struct ei_http_request *r, void *data) {
    const struct ei_gateway *g = data;
    struct ei_arena a = {0};
    struct ei_json j = {0};
    struct ei_error e;
    enum ei_access access;
    char *user = NULL;
    const char *form = read_form(&a, r), *grant = form_value(&a, form, "grant_type"),
               *id = form_value(&a, form, "client_id");
    bool exchanges = strcmp(grant, "urn:ietf:params:oauth:grant-type:token-exchange") == 0;
    bool known = exchanges || strcmp(grant, "client_credentials") == 0;
    const char *token = form_value(&a, form, exchanges ? "subject_token" : "client_secret");
    int rc = known ? ei_http_server_admit(g->http, ei_arena_printf(&a, "Bearer %s", token),
                                          EI_ACCESS_SUBMIT, &user, &access, &e)
                   : ei_fail(&e, EI_USAGE, "grant_type must be client_credentials");
    if (rc == 0 && id[0] != '\0' && (user == NULL || strcmp(id, user) != 0))
        rc = ei_fail(&e, EI_UNAUTHENTICATED, "the secret is not a token of the user %.64s", id);
    ei_json_open(&j, NULL, '{');
    if (rc == 0) {
        ei_json_text(&j, "access_token", token);
        ei_json_text(&j, "token_type", "bearer");
        ei_json_text(&j, "issued_token_type", "urn:ietf:params:oauth:token-type:access_token");
    } else {
        ei_json_text(&j, "error", known ? "invalid_client" : "unsupported_grant_type");
        ei_json_text(&j, "error_description", e.text);
    }
    ei_json_close(&j, '}');
    ei_http_respond(r,
                    rc == 0 ? 200
                    : known ? 401
                            : 400,
                    "application/json", j.buf.data, j.buf.len);
    ei_buf_release(&j.buf);
    ei_arena_release(&a);
    free(user);
}
