/* The endpoints, and what all of them share. */
#include "coordination/consul/internal.h"

#include "foundation/base/mem.h"

const char *ei_consul_query(const struct ei_consul_request *r, const char *name) {
    for (const char *const *at = r->query; *at != NULL; at += 2)
        if (strcmp(at[0], name) == 0)
            return at[1];
    return NULL;
}

static void drop_list(struct ei_consul_response *r) {
    if (r->list != NULL)
        r->list->destroy(r->list);
    r->list = NULL;
}

void ei_consul_response_release(struct ei_consul_response *r) {
    drop_list(r);
    ei_buf_release(&r->body);
    ei_buf_release(&r->keys_end);
    ei_buf_release(&r->command);
    *r = (struct ei_consul_response){0};
}

int ei_consul_list_step(struct ei_consul_list *l, struct ei_budget *budget, struct ei_buf *out) {
    return l->step(l, budget, out);
}

bool ei_consul_fail(struct ei_consul_response *out, int status, const char *format, ...) {
    va_list arguments;
    ei_consul_response_release(out);
    va_start(arguments, format);
    ei_buf_vprintf(&out->body, format, arguments);
    va_end(arguments);
    out->status = status;
    out->type = "text/plain; charset=utf-8";
    return false;
}

void ei_consul_answer(struct ei_consul_response *out, json_object *body) {
    drop_list(out);
    out->status = 200;
    out->type = "application/json";
    ei_buf_puts(&out->body, ei_consul_print(body));
    json_object_put(body);
}

uint64_t ei_consul_topic_index(const struct ei_consul *c, const struct ei_consul_topic *topic) {
    uint64_t index = topic->service != NULL ? ei_consul_service_index(c, topic->service) : 0;
    for (unsigned kind = 0; kind < EI_CONSUL_KINDS; kind++)
        if ((topic->kinds & 1u << kind) != 0)
            index = EI_MAX(index, c->changed[kind]);
    return EI_MAX(index, UINT64_C(1));
}

void ei_consul_depend(const struct ei_consul_call *c, unsigned kinds, const char *service) {
    c->out->topic = (struct ei_consul_topic){kinds, service};
    c->out->index = ei_consul_topic_index(c->state->registry, &c->out->topic);
}

static bool is_here(const char *datacenter) {
    return datacenter == NULL || datacenter[0] == '\0' ||
           strcmp(datacenter, EI_CONSUL_DATACENTER) == 0;
}

json_object *ei_consul_body(const struct ei_consul_call *c) {
    struct ei_bytes text = c->request->body.len > 0 ? c->request->body : ei_bytes_of_text("{}");
    if (text.len > EI_CONSUL_DEFINITION_MAX)
        return ei_consul_fail(c->out, 413, "A definition may have 65536 bytes"), NULL;
    json_object *body = ei_consul_parse_request(text.data, text.len);
    bool is_object = json_object_is_type(body, json_type_object);
    if (is_object && is_here(ei_consul_text(body, "Datacenter")))
        return body;
    json_object_put(body);
    if (is_object)
        return ei_consul_fail(c->out, 500, "No path to datacenter"), NULL;
    return ei_consul_fail(c->out, 400, "Request decode failed: the body is no JSON object"), NULL;
}

void ei_consul_command(enum ei_consul_op op, json_object *arguments,
                       const struct ei_consul_request *by, struct ei_buf *out) {
    ei_buf_putc(out, EI_CONSUL_MARK);
    ei_pb_put_number(out, EI_COMMAND_OP, op);
    ei_pb_put_text(out, EI_COMMAND_USER, by->user);
    ei_pb_put_number(out, EI_COMMAND_ADMIN, by->admin);
    ei_pb_put_number(out, EI_COMMAND_NOW, (uint64_t)by->now_ms);
    if (arguments != NULL)
        ei_pb_put_text(out, EI_COMMAND_JSON, ei_consul_print(arguments));
    json_object_put(arguments);
}

void ei_consul_submit(const struct ei_consul_call *c, enum ei_consul_op op,
                      json_object *arguments) {
    ei_consul_command(op, arguments, c->request, &c->out->command);
}

static void leader(const struct ei_consul_call *c) {
    ei_consul_answer(c->out, json_object_new_string(c->request->leader));
}

static void answer_list(const struct ei_consul_call *c, const char *const *texts) {
    json_object *list = json_object_new_array();
    for (; *texts != NULL; texts++)
        (void)json_object_array_add(list, json_object_new_string(*texts));
    ei_consul_answer(c->out, list);
}

static void peers(const struct ei_consul_call *c) {
    answer_list(c, c->request->peers);
}

static void datacenters(const struct ei_consul_call *c) {
    answer_list(c, (const char *const[]){EI_CONSUL_DATACENTER, NULL});
}

/* A path that ends with a slash is followed by a name; `missing` says that it must be. */
static const struct route {
    const char *method, *path;
    void (*serve)(const struct ei_consul_call *c);
    const char *missing;
} ROUTES[] = {
    {"GET", "/v1/kv/", ei_consul_kv_get},
    {"PUT", "/v1/kv/", ei_consul_kv_write, "key name"},
    {"DELETE", "/v1/kv/", ei_consul_kv_write},
    {"PUT", "/v1/txn", ei_consul_txn},
    {"PUT", "/v1/session/create", ei_consul_session_create},
    {"PUT", "/v1/session/destroy/", ei_consul_session_destroy, "session"},
    {"PUT", "/v1/session/renew/", ei_consul_session_renew, "session"},
    {"GET", "/v1/session/info/", ei_consul_session_info, "session"},
    {"GET", "/v1/session/node/", ei_consul_session_list, "node name"},
    {"GET", "/v1/session/list", ei_consul_session_list},
    {"GET", "/v1/agent/self", ei_consul_agent_self},
    {"GET", "/v1/agent/members", ei_consul_agent_members},
    {"GET", "/v1/agent/services", ei_consul_agent_services},
    {"GET", "/v1/agent/checks", ei_consul_agent_checks},
    {"GET", "/v1/agent/health/service/id/", ei_consul_agent_health, "serviceID"},
    {"GET", "/v1/agent/health/service/name/", ei_consul_agent_health, "service Name"},
    {"PUT", "/v1/agent/maintenance", ei_consul_maintenance},
    {"PUT", "/v1/agent/service/register", ei_consul_register_service},
    {"PUT", "/v1/agent/service/deregister/", ei_consul_deregister_service, "service ID"},
    {"PUT", "/v1/agent/service/maintenance/", ei_consul_maintenance, "service ID"},
    {"GET", "/v1/agent/service/", ei_consul_agent_service, "service ID"},
    {"PUT", "/v1/agent/check/register", ei_consul_register_check},
    {"PUT", "/v1/agent/check/deregister/", ei_consul_deregister_check, "check ID"},
    {"PUT", "/v1/agent/check/pass/", ei_consul_update_check, "check ID"},
    {"PUT", "/v1/agent/check/warn/", ei_consul_update_check, "check ID"},
    {"PUT", "/v1/agent/check/fail/", ei_consul_update_check, "check ID"},
    {"PUT", "/v1/agent/check/update/", ei_consul_update_check, "check ID"},
    {"PUT", "/v1/catalog/register", ei_consul_catalog_register},
    {"PUT", "/v1/catalog/deregister", ei_consul_catalog_deregister},
    {"GET", "/v1/catalog/datacenters", datacenters},
    {"GET", "/v1/catalog/nodes", ei_consul_catalog_nodes},
    {"GET", "/v1/catalog/node/", ei_consul_catalog_node, "node name"},
    {"GET", "/v1/catalog/services", ei_consul_catalog_services},
    {"GET", "/v1/catalog/service/", ei_consul_catalog_service, "service name"},
    {"GET", "/v1/health/service/", ei_consul_health_service, "service name"},
    {"GET", "/v1/health/checks/", ei_consul_health_checks, "service name"},
    {"GET", "/v1/health/node/", ei_consul_health_node, "node name"},
    {"GET", "/v1/health/state/", ei_consul_health_state, "check state"},
    {"GET", "/v1/status/leader", leader},
    {"GET", "/v1/status/peers", peers},
};

/* Parameters that would change the result. */
static bool check_query(const struct ei_consul_request *r, struct ei_consul_response *out) {
    static const char *const UNSUPPORTED[] = {"ns", "partition", "peer"};
    if (!is_here(ei_consul_query(r, "dc")))
        return ei_consul_fail(out, 500, "No path to datacenter");
    if (ei_consul_query(r, "stale") != NULL && ei_consul_query(r, "consistent") != NULL)
        return ei_consul_fail(out, 400,
                              "Cannot specify ?stale with ?consistent, conflicting "
                              "semantics.");
    for (size_t i = 0; i < EI_ARRAY_LEN(UNSUPPORTED); i++) {
        const char *value = ei_consul_query(r, UNSUPPORTED[i]);
        if (value != NULL && value[0] != '\0')
            return ei_consul_fail(out, 400, "Eider does not support the parameter \"%s\"",
                                  UNSUPPORTED[i]);
    }
    return true;
}

static void serve(const struct route *route, const struct ei_consul_call *c) {
    const char *problem = NULL;
    (void)ei_consul_filter(ei_consul_query(c->request, "filter"), NULL, &problem);
    if (problem == NULL)
        route->serve(c);
    if (c->out->list != NULL && c->out->list->filter_problem != NULL)
        problem = c->out->list->filter_problem(c->out->list);
    if (problem != NULL)
        (void)ei_consul_fail(c->out, 400, "Failed to create boolean expression evaluator: %s",
                             problem);
}

void ei_consul_serve(const struct ei_consul_state *s, const struct ei_consul_request *request,
                     struct ei_consul_response *out) {
    bool known = false;
    for (const struct route *route = ROUTES; route < ROUTES + EI_ARRAY_LEN(ROUTES); route++) {
        size_t len = strlen(route->path);
        if (strncmp(request->path, route->path, len + (route->path[len - 1] != '/')) != 0)
            continue;
        known = true;
        if (strcmp(request->method, route->method) != 0)
            continue;
        if (route->missing != NULL && request->path[len] == '\0')
            (void)ei_consul_fail(out, 400, "Missing %s", route->missing);
        else if (check_query(request, out))
            serve(route, &(struct ei_consul_call){s, request, request->path + len, out});
        return;
    }
    if (known)
        (void)ei_consul_fail(out, 405, "method %s not allowed", request->method);
    else
        (void)ei_consul_fail(out, 404, "Invalid URL path: not a recognized HTTP API endpoint");
}
