/* Reading the registry: /v1/agent, /v1/catalog and /v1/health. */
#include "coordination/consul/rows.h"

#include "foundation/base/mem.h"

#include <stdlib.h>
#include <strings.h>

enum {
    NODES = 1u << EI_CONSUL_NODE,
    SERVICES = 1u << EI_CONSUL_SERVICE,
    CHECKS = 1u << EI_CONSUL_CHECK
};

static void share(json_object *to, const char *name, json_object *from, const char *member) {
    ei_consul_set(to, name, json_object_get(ei_consul_get(from, member)));
}

static json_object *show_service(struct ei_consul_version service) {
    json_object *o = ei_consul_show(service), *proxy = json_object_new_object();
    ei_consul_set(proxy, "MeshGateway", json_object_new_object());
    ei_consul_set(proxy, "Expose", json_object_new_object());
    ei_consul_set(o, "Proxy", proxy);
    ei_consul_set(o, "Connect", json_object_new_object());
    return o;
}

static json_object *show_for_agent(json_object *service) {
    json_object *o = ei_consul_copy(service);
    if (ei_consul_get(o, "Meta") == NULL)
        ei_consul_set(o, "Meta", json_object_new_object());
    return o;
}

/* `service` is NULL for a check of the node itself. */
static json_object *show_check(struct ei_consul_version check, json_object *node,
                               json_object *service) {
    json_object *o = ei_consul_show(check);
    json_object_object_del(o, "Probe"); /* its headers may hold secrets */
    share(o, "Node", node, "Node");
    ei_consul_set_text(o, "ServiceName", ei_consul_text(service, "Service"));
    if (service != NULL)
        share(o, "ServiceTags", service, "Tags");
    else
        ei_consul_set(o, "ServiceTags", json_object_new_array());
    ei_consul_set(o, "Definition", json_object_new_object());
    return o;
}

/* ---- rows ---- */

static json_object *node_row(const struct ei_consul_rows *r, const struct ei_consul_row *row) {
    return ei_consul_show(row->entry);
}

static json_object *service_row(const struct ei_consul_rows *r, const struct ei_consul_row *row) {
    return show_service(row->entry);
}

static json_object *agent_row(const struct ei_consul_rows *r, const struct ei_consul_row *row) {
    return show_for_agent(row->entry.doc);
}

static json_object *check_row(const struct ei_consul_rows *r, const struct ei_consul_row *row) {
    return show_check(row->entry, row->node.doc, row->service.doc);
}

static const struct ei_consul_entry *node_of(const struct ei_consul_call *c, const char *name) {
    return ei_consul_find(c->state->registry, EI_CONSUL_NODE, "", name);
}

static struct ei_consul_rows *begin(const struct ei_consul_call *c, ei_consul_show_row show) {
    return ei_consul_rows_begin(c, show, ei_consul_query(c->request, "filter"));
}

static struct ei_consul_row row_of(const struct ei_consul_call *c,
                                   const struct ei_consul_entry *entry) {
    struct ei_consul_row row = {ei_consul_version_of(entry)};
    if (entry->kind != EI_CONSUL_NODE)
        row.node = ei_consul_version_of(node_of(c, entry->node));
    if (entry->kind == EI_CONSUL_CHECK)
        row.service =
            ei_consul_version_of(ei_consul_find(c->state->registry, EI_CONSUL_SERVICE, entry->node,
                                                ei_consul_text(entry->doc, "ServiceID")));
    return row;
}

/* Instances come node by node, and share the checks of their node. */
static void add_with_checks(const struct ei_consul_call *c, struct ei_consul_rows *rows,
                            const struct ei_consul_entry *service, struct ei_consul_row *last) {
    const struct ei_consul *registry = c->state->registry;
    struct ei_consul_row row = row_of(c, service);
    row.node_checks = row.node.created == last->node.created
                          ? last->node_checks
                          : ei_consul_rows_add_checks(rows, registry, service->node, "");
    row.own_checks = ei_consul_rows_add_checks(rows, registry, service->node, service->id);
    ei_consul_rows_add(rows, row);
    *last = row;
}

/* ?tag=T and ?node-meta=KEY:VALUE, each any number of times. `service` may be NULL. */
static bool is_selected(const struct ei_consul_call *c, const char *node,
                        const struct ei_consul_entry *service) {
    bool selected = true;
    for (const char *const *at = c->request->query; selected && *at != NULL; at += 2) {
        if (service != NULL && strcmp(at[0], "tag") == 0)
            selected = ei_consul_lists(ei_consul_get(service->doc, "Tags"), at[1]);
        if (strcmp(at[0], "node-meta") != 0)
            continue;
        size_t len = strcspn(at[1], ":");
        char *key = ei_strndup(at[1], len);
        const char *value = json_object_get_string(
            json_object_object_get(ei_consul_get(node_of(c, node)->doc, "Meta"), key));
        selected = value != NULL && strcmp(value, at[1] + len + (at[1][len] == ':')) == 0;
        free(key);
    }
    return selected;
}

/* ---- the agent ---- */

static json_object *show_member(const char *name, const char *address) {
    json_object *member = json_object_new_object(), *tags = json_object_new_object();
    ei_consul_set_text(member, "Name", name);
    ei_consul_set_text(member, "Addr", address);
    ei_consul_set_int(member, "Status", 1);
    ei_consul_set_text(tags, "dc", EI_CONSUL_DATACENTER);
    ei_consul_set_text(tags, "role", "node");
    ei_consul_set(member, "Tags", tags);
    return member;
}

void ei_consul_agent_self(const struct ei_consul_call *c) {
    json_object *self = json_object_new_object(), *config = json_object_new_object();
    ei_consul_set_text(config, "Datacenter", EI_CONSUL_DATACENTER);
    ei_consul_set_text(config, "PrimaryDatacenter", EI_CONSUL_DATACENTER);
    ei_consul_set_text(config, "NodeName", c->request->node);
    ei_consul_set(config, "Server", json_object_new_boolean(true));
    ei_consul_set_text(config, "Version", "1.7.3");
    ei_consul_set(self, "Config", config);
    ei_consul_set(self, "Member", show_member(c->request->node, c->request->address));
    ei_consul_set(self, "Meta", json_object_new_object());
    ei_consul_answer(c->out, self);
}

static json_object *member_row(const struct ei_consul_rows *r, const struct ei_consul_row *row) {
    return show_member(ei_consul_text(row->entry.doc, "Node"),
                       ei_consul_text(row->entry.doc, "Address"));
}

void ei_consul_agent_members(const struct ei_consul_call *c) {
    struct ei_consul_rows *rows = ei_consul_rows_begin(c, member_row, NULL);
    struct ei_consul_entry **nodes = ei_consul_sorted(c->state->registry, EI_CONSUL_NODE);
    for (struct ei_consul_entry **at = nodes; rows != NULL && *at != NULL; at++)
        if (ei_consul_find(c->state->registry, EI_CONSUL_CHECK, (*at)->id, EI_CONSUL_NODE_CHECK))
            ei_consul_rows_add(rows, row_of(c, *at));
    free(nodes);
}

/* By id. An agent does not list what the cluster has registered on its node. */
static struct ei_consul_rows *list_node(const struct ei_consul_call *c, enum ei_consul_kind kind,
                                        const char *node, bool of_agent) {
    struct ei_consul_rows *rows = begin(c, kind == EI_CONSUL_CHECK ? check_row
                                           : of_agent              ? agent_row
                                                                   : service_row);
    if (rows == NULL)
        return NULL;
    rows->shape = EI_CONSUL_BY_ID;
    struct ei_consul_entry **all = ei_consul_sorted(c->state->registry, kind);
    for (struct ei_consul_entry **at = all; *at != NULL; at++)
        if (strcmp((*at)->node, node) == 0 && (!of_agent || (*at)->user[0] != '\0'))
            ei_consul_rows_add(rows, row_of(c, *at));
    free(all);
    return rows;
}

void ei_consul_agent_services(const struct ei_consul_call *c) {
    (void)list_node(c, EI_CONSUL_SERVICE, c->request->node, true);
}

void ei_consul_agent_checks(const struct ei_consul_call *c) {
    (void)list_node(c, EI_CONSUL_CHECK, c->request->node, true);
}

void ei_consul_agent_service(const struct ei_consul_call *c) {
    const struct ei_consul_entry *service =
        ei_consul_find(c->state->registry, EI_CONSUL_SERVICE, c->request->node, c->rest);
    if (service != NULL)
        ei_consul_answer(c->out, show_for_agent(service->doc));
    else
        (void)ei_consul_fail(c->out, 404, "unknown service ID: %.200s", c->rest);
}

/* ---- the catalog ---- */

void ei_consul_catalog_nodes(const struct ei_consul_call *c) {
    ei_consul_depend(c, NODES, NULL);
    struct ei_consul_rows *rows = begin(c, node_row);
    if (rows == NULL)
        return;
    struct ei_consul_entry **nodes = ei_consul_sorted(c->state->registry, EI_CONSUL_NODE);
    for (struct ei_consul_entry **at = nodes; *at != NULL; at++)
        if (is_selected(c, (*at)->id, NULL))
            ei_consul_rows_add(rows, row_of(c, *at));
    free(nodes);
}

void ei_consul_catalog_node(const struct ei_consul_call *c) {
    const struct ei_consul_entry *node = node_of(c, c->rest);
    ei_consul_depend(c, NODES | SERVICES, NULL);
    if (node == NULL) {
        ei_consul_answer(c->out, NULL);
        return;
    }
    struct ei_consul_rows *rows = list_node(c, EI_CONSUL_SERVICE, c->rest, false);
    if (rows == NULL)
        return;
    json_object *shown = ei_consul_show(ei_consul_version_of(node));
    ei_buf_printf(&rows->before, "{\"Node\":%s,\"Services\":", ei_consul_print(shown));
    rows->after = "}";
    json_object_put(shown);
}

static json_object *instance_row(const struct ei_consul_rows *r, const struct ei_consul_row *row) {
    json_object *o = ei_consul_copy(row->node.doc), *shown = show_service(row->entry);
    if (ei_consul_get(shown, "Meta") == NULL)
        ei_consul_set(shown, "Meta", json_object_new_object());
    share(o, "NodeMeta", o, "Meta");
    json_object_object_del(o, "Meta");
    ei_consul_set_text(o, "ServiceKind", "");
    json_object_object_foreach(shown, member, value) {
        char *name = strstr(member, "Index") != NULL  ? ei_strdup(member)
                     : strcmp(member, "Service") == 0 ? ei_strdup("ServiceName")
                                                      : ei_asprintf("Service%s", member);
        ei_consul_set(o, name, json_object_get(value));
        free(name);
    }
    json_object_put(shown);
    return o;
}

void ei_consul_catalog_services(const struct ei_consul_call *c) {
    ei_consul_depend(c, SERVICES, NULL);
    struct ei_consul_rows *rows = begin(c, instance_row);
    if (rows == NULL)
        return;
    rows->shape = EI_CONSUL_TAGS;
    struct ei_consul_entry **all = ei_consul_sorted(c->state->registry, EI_CONSUL_SERVICE);
    for (struct ei_consul_entry **at = all; *at != NULL; at++)
        if (is_selected(c, (*at)->node, NULL))
            ei_consul_rows_add(rows, row_of(c, *at));
    free(all);
}

void ei_consul_catalog_service(const struct ei_consul_call *c) {
    ei_consul_depend(c, 0, c->rest);
    struct ei_consul_rows *rows = begin(c, instance_row);
    if (rows == NULL)
        return;
    struct ei_consul_entry **all = ei_consul_instances(c->state->registry, c->rest);
    for (struct ei_consul_entry **at = all; *at != NULL; at++)
        if (is_selected(c, (*at)->node, *at))
            ei_consul_rows_add(rows, row_of(c, *at));
    free(all);
}

/* ---- health ---- */

static bool is_agent_check(json_object *check) {
    return strcmp(ei_consul_text(check, "CheckID"), EI_CONSUL_NODE_CHECK) == 0;
}

/* Those of its node, and its own. */
static json_object *checks_of(const struct ei_consul_rows *r, const struct ei_consul_row *row,
                              bool with_agent) {
    json_object *list = json_object_new_array();
    for (int own = 0; own < 2; own++) {
        struct ei_consul_span span = own ? row->own_checks : row->node_checks;
        for (size_t i = span.begin; i < span.end; i++)
            if (with_agent || !is_agent_check(r->checks[i].doc))
                (void)json_object_array_add(
                    list, show_check(r->checks[i], row->node.doc, own ? row->entry.doc : NULL));
    }
    return list;
}

/* From the best to the worst, with the response's status for each. */
static const struct {
    const char *name;
    int status;
} STATES[] = {{"passing", 200}, {"warning", 429}, {"critical", 503}, {"maintenance", 503}};

static size_t worst_state(const struct ei_consul_rows *r, struct ei_consul_span checks) {
    size_t worst = 0;
    for (size_t i = checks.begin; i < checks.end; i++) {
        json_object *check = r->checks[i].doc;
        const char *status = ei_consul_text(check, "Status");
        size_t state = strcmp(ei_consul_text(check, "Type"), "maintenance") == 0 ? 3
                       : strcmp(status, "critical") == 0                         ? 2
                                                         : strcmp(status, "warning") == 0;
        worst = is_agent_check(check) ? worst : EI_MAX(worst, state);
    }
    return worst;
}

static json_object *health_row(const struct ei_consul_rows *r, const struct ei_consul_row *row) {
    json_object *o = json_object_new_object();
    ei_consul_set(o, "Node", ei_consul_show(row->node));
    ei_consul_set(o, "Service", show_service(row->entry));
    ei_consul_set(o, "Checks", checks_of(r, row, true));
    return o;
}

void ei_consul_health_service(const struct ei_consul_call *c) {
    const struct ei_consul *registry = c->state->registry;
    const char *passing = ei_consul_query(c->request, "passing");
    bool only_passing = passing != NULL && strchr("0fF", passing[0] ? passing[0] : '1') == NULL;
    ei_consul_depend(c, 0, c->rest);
    struct ei_consul_rows *rows = begin(c, health_row);
    if (rows == NULL)
        return;
    struct ei_consul_entry **all = ei_consul_instances(registry, c->rest);
    struct ei_consul_row last = {0};
    for (struct ei_consul_entry **at = all; *at != NULL; at++)
        if (is_selected(c, (*at)->node, *at) &&
            !(only_passing && (ei_consul_has_check(registry, *at, "critical") ||
                               ei_consul_has_check(registry, *at, "warning"))))
            add_with_checks(c, rows, *at, &last);
    free(all);
}

static json_object *agent_health_row(const struct ei_consul_rows *r,
                                     const struct ei_consul_row *row) {
    size_t of_node = worst_state(r, row->node_checks), own = worst_state(r, row->own_checks);
    json_object *o = json_object_new_object();
    ei_consul_set_text(o, "AggregatedStatus", STATES[EI_MAX(of_node, own)].name);
    ei_consul_set(o, "Service", show_for_agent(row->entry.doc));
    ei_consul_set(o, "Checks", checks_of(r, row, false));
    return o;
}

/* The agent's instances by id or by name, for load balancers that look only at the status. */
void ei_consul_agent_health(const struct ei_consul_call *c) {
    static const char UNKNOWN[] =
        "{\"AggregatedStatus\":\"critical\",\"Service\":null,\"Checks\":null}";
    bool by_id = c->request->path[strlen("/v1/agent/health/service/")] == 'i';
    const char *format = ei_consul_query(c->request, "format");
    bool as_text = format != NULL && strcmp(format, "text") == 0;
    const struct ei_consul *registry = c->state->registry;
    const struct ei_consul_entry *one =
        ei_consul_find(registry, EI_CONSUL_SERVICE, c->request->node, c->rest);
    struct ei_consul_rows *rows = ei_consul_rows_begin(c, agent_health_row, NULL);
    struct ei_consul_row last = {0};
    EI_ASSERT(rows != NULL); /* it has no index to wait for */
    if (by_id && one != NULL)
        add_with_checks(c, rows, one, &last);
    struct ei_consul_entry **all = by_id ? NULL : ei_consul_instances(registry, c->rest);
    for (struct ei_consul_entry **at = all; !by_id && *at != NULL; at++)
        if (strcmp((*at)->node, c->request->node) == 0)
            add_with_checks(c, rows, *at, &last);
    free(all);
    bool found = last.entry.doc != NULL;
    size_t worst = worst_state(rows, (struct ei_consul_span){0, last.own_checks.end});
    if (!found && as_text)
        (void)ei_consul_fail(c->out, 404,
                             by_id ? "ServiceId %.200s not found" : "ServiceName %.200s Not Found",
                             c->rest);
    else if (as_text)
        (void)ei_consul_fail(c->out, 200, "%s", STATES[worst].name);
    else if (by_id)
        ei_consul_answer(c->out, found ? agent_health_row(rows, &last)
                                       : ei_consul_parse(UNKNOWN, sizeof UNKNOWN - 1));
    c->out->status = found ? STATES[worst].status : 404;
}

/* Those of a node, or with a status; NULL: any. */
static void list_checks(const struct ei_consul_call *c, const char *node, const char *status) {
    ei_consul_depend(c, CHECKS | SERVICES, NULL);
    struct ei_consul_rows *rows = begin(c, check_row);
    if (rows == NULL)
        return;
    struct ei_consul_entry **all = ei_consul_sorted(c->state->registry, EI_CONSUL_CHECK);
    for (struct ei_consul_entry **at = all; *at != NULL; at++)
        if ((node == NULL || strcasecmp((*at)->node, node) == 0) &&
            (status == NULL || strcasecmp(ei_consul_text((*at)->doc, "Status"), status) == 0) &&
            is_selected(c, (*at)->node, NULL))
            ei_consul_rows_add(rows, row_of(c, *at));
    free(all);
}

void ei_consul_health_checks(const struct ei_consul_call *c) {
    const struct ei_consul *registry = c->state->registry;
    ei_consul_depend(c, 0, c->rest);
    struct ei_consul_rows *rows = begin(c, check_row);
    if (rows == NULL)
        return;
    struct ei_consul_entry **all = ei_consul_instances(registry, c->rest);
    for (struct ei_consul_entry **at = all; *at != NULL; at++) {
        struct ei_consul_entry **checks = ei_consul_checks(registry, (*at)->node, (*at)->id);
        for (size_t i = 0; checks[i] != NULL && is_selected(c, (*at)->node, NULL); i++)
            ei_consul_rows_add(rows, row_of(c, checks[i]));
        free(checks);
    }
    free(all);
}

void ei_consul_health_node(const struct ei_consul_call *c) {
    list_checks(c, c->rest, NULL);
}

void ei_consul_health_state(const struct ei_consul_call *c) {
    list_checks(c, NULL, strcmp(c->rest, "any") == 0 ? NULL : c->rest);
}
