/* A summary of each Deployment, with its pods and the Services that select them. */
#include "cluster/master/kube/services.h"

#include "foundation/base/mem.h"
#include "services/kube/pod.h"
#include "services/kube/selector.h"
#include "services/kube/usage.h"
#include "cluster/master/kube/internal.h"

#include <stdlib.h>

#define EVENTS_SHOWN 20

struct totals {
    int64_t restarts, cpu_milli, memory_bytes;
    const struct ei_kube_object *unready; /* one of its pods that is not ready, or NULL */
};

static void add_children(const struct ei_objects *objects, const struct ei_kube_object *parent,
                         enum ei_kube_kind kind, struct ei_object_list *out) {
    const struct ei_map *dependents = ei_objects_dependents(objects, parent->uid);
    for (size_t i = 0; i < dependents->count; i++) {
        const struct ei_kube_object *o = dependents->entries[i].value;
        if (o->kind == kind && strcmp(o->controller, parent->uid) == 0 &&
            strcmp(o->owner, parent->owner) == 0 && strcmp(o->ns, parent->ns) == 0)
            ei_object_list_add(out, o);
    }
}

/* The caller frees `items`. */
static struct ei_object_list pods_of(const struct ei_objects *objects,
                                     const struct ei_kube_object *deployment) {
    struct ei_object_list sets = {0}, pods = {0};
    add_children(objects, deployment, EI_KUBE_REPLICASET, &sets);
    for (size_t i = 0; i < sets.count; i++)
        add_children(objects, sets.items[i], EI_KUBE_POD, &pods);
    free(sets.items);
    return pods;
}

static struct totals add_up(const struct ei_api *api, const struct ei_kube_object *deployment) {
    struct ei_object_list pods = pods_of(&api->objects, deployment);
    struct totals t = {0};
    for (size_t i = 0; i < pods.count; i++) {
        const struct ei_kube_object *pod = pods.items[i];
        if (pod->pod->phase >= EI_POD_SUCCEEDED)
            continue;
        t.restarts += pod->pod->restarts;
        t.unready = pod->pod->ready || pod->deleting ? t.unready : pod;
        (void)ei_usage_add(&api->usage, pod->uid, &t.cpu_milli, &t.memory_bytes);
    }
    free(pods.items);
    return t;
}

void ei_services_metrics(const struct ei_master *m, struct ei_metrics *out) {
    static const enum ei_metric ids[] = {EI_METRIC_SERVICE_WANTED, EI_METRIC_SERVICE_AVAILABLE,
                                         EI_METRIC_SERVICE_RESTARTS, EI_METRIC_SERVICE_CPU,
                                         EI_METRIC_SERVICE_MEMORY};
    struct totals *totals =
        ei_calloc(m->kube->api.objects.kinds[EI_KUBE_DEPLOYMENT].count, sizeof *totals);
    const struct ei_kube_object *o;
    for (size_t i = 0; (o = ei_kube_at(m, EI_KUBE_DEPLOYMENT, i)) != NULL; i++)
        totals[i] = add_up(&m->kube->api, o);
    for (size_t k = 0; k < EI_ARRAY_LEN(ids); k++) {
        for (size_t i = 0; (o = ei_kube_at(m, EI_KUBE_DEPLOYMENT, i)) != NULL; i++) {
            const double values[] = {o->replicas, o->available, (double)totals[i].restarts,
                                     (double)totals[i].cpu_milli / 1000,
                                     (double)totals[i].memory_bytes};
            ei_metric_put(out, ids[k], o->ns, o->name, values[k]);
        }
    }
    free(totals);
}

/* ---- GET /v1/services ---- */

struct report {
    struct ei_listing listing; /* must be first */
    const struct ei_master *m;
    struct ei_asker who;
    struct ei_json j;
    const char *ns, *name; /* or NULL */
    struct ei_kube_cursor deployments;
    /* With a name: the Deployment whose pods are being written. These hold references. */
    const struct ei_kube_object *open;
    struct ei_object_list pods;
    size_t pods_done;
};

/* `pod` may be NULL. */
static void write_trouble(struct report *r, json_object *pod) {
    struct ei_buf text = {0};
    ei_json_text(&r->j, "message", ei_pod_trouble(pod, &text) ? text.data : "");
    ei_buf_release(&text);
}

static void write_state(struct report *r, const struct ei_kube_object *o, json_object *doc,
                        const struct totals *t) {
    json_object *progress = ei_doc_find(doc, "status.conditions", "type", "Progressing");
    json_object *refusal = ei_doc_find(doc, "status.conditions", "type", "ReplicaFailure");
    json_object *pod = t->unready != NULL ? ei_kube_parse(t->unready) : NULL;
    bool settled = ei_doc_int(doc, "status.observedGeneration", 0) >=
                       ei_doc_int(doc, "metadata.generation", 0) &&
                   ei_doc_int(doc, "status.updatedReplicas", 0) == o->replicas &&
                   ei_doc_int(doc, "status.replicas", 0) == o->replicas;
    bool failed = refusal != NULL || ei_doc_is(progress, "status", "False");
    ei_json_text(&r->j, "state",
                 settled && o->available >= o->replicas ? (o->replicas > 0 ? "ready" : "stopped")
                 : failed                               ? "failed"
                 : settled && ei_doc_is(progress, "reason", "NewReplicaSetAvailable") ? "degraded"
                                                                                      : "updating");
    if (refusal != NULL)
        ei_json_text(&r->j, "message", ei_doc_text(refusal, "message"));
    else
        write_trouble(r, pod);
    json_object_put(pod);
}

static void write_what_runs(struct report *r, json_object *doc) {
    json_object *container = ei_doc_at(doc, "spec.template.spec.containers", 0);
    struct ei_buf command = {0};
    for (int args = 0; args < 2; args++)
        EI_DOC_EACH(word, container, args ? "args" : "command")
            ei_buf_printf(&command, "%s%s", command.len > 0 ? " " : "", ei_doc_text(word, ""));
    ei_json_text(&r->j, "image", ei_doc_text(container, "image"));
    ei_json_text(&r->j, "command", command.data);
    ei_buf_release(&command);
}

static void write_ports(struct report *r, const struct ei_kube_object *service) {
    json_object *doc = ei_kube_parse(service),
                *ingress = ei_doc_at(doc, "status.loadBalancer.ingress", 0);
    struct ei_buf problem = {0};
    bool current = r->m->kube->ask_balancers(r->m, service, &problem);
    if (problem.len == 0 && ei_doc_is(doc, "spec.type", "LoadBalancer"))
        (void)ei_service_port_conflict(&r->m->kube->api, doc, &problem);
    EI_DOC_EACH(port, doc, "spec.ports") {
        ei_json_open(&r->j, NULL, '{');
        ei_json_text(&r->j, "service", service->name);
        ei_json_text(&r->j, "cluster_ip", ei_doc_text(doc, "spec.clusterIP"));
        ei_json_text(&r->j, "external",
                     ei_doc_text(ingress, ei_doc_is(ingress, "ip", "") ? "hostname" : "ip"));
        ei_json_int(&r->j, "port", ei_doc_int(port, "port", 0));
        ei_json_int(&r->j, "node_port", ei_doc_int(port, "nodePort", 0));
        ei_json_bool(&r->j, "current", current);
        ei_json_text(&r->j, "problem", problem.len > 0 ? problem.data : "");
        ei_json_close(&r->j, '}');
    }
    ei_buf_release(&problem);
    json_object_put(doc);
}

static void write_addresses(struct report *r, const struct ei_kube_object *o, json_object *doc) {
    struct ei_object_list services =
        ei_objects_in(&r->m->kube->api.objects, EI_KUBE_SERVICE, o->ns);
    struct ei_buf labels = {0};
    EI_DOC_MEMBERS(label, doc, "spec.template.metadata.labels")
        ei_buf_printf(&labels, "%s%c%s%c", label.key, '\0', ei_doc_text(label.val, ""), '\0');
    ei_buf_putc(&labels, '\0');
    ei_json_open(&r->j, "ports", '[');
    for (size_t i = 0; i < services.count; i++)
        if (ei_selector_pairs_match(services.items[i]->selector, labels.data) &&
            strcmp(services.items[i]->owner, o->owner) == 0)
            write_ports(r, services.items[i]);
    ei_json_close(&r->j, ']');
    ei_buf_release(&labels);
}

static void write_pod(struct report *r, const struct ei_kube_object *pod) {
    json_object *doc = ei_kube_parse(pod);
    struct ei_buf status = {0};
    int64_t cpu_milli = 0, memory_bytes = 0;
    ei_kube_pod_status(doc, &status);
    (void)ei_usage_add(&r->m->kube->api.usage, pod->uid, &cpu_milli, &memory_bytes);
    ei_json_open(&r->j, NULL, '{');
    ei_json_text(&r->j, "name", pod->name);
    ei_json_text(&r->j, "status", status.data);
    ei_json_bool(&r->j, "ready", pod->pod->ready);
    write_trouble(r, pod->pod->ready || pod->deleting ? NULL : doc);
    json_object *runtime = ei_doc_find(doc, "status.conditions", "type", EI_POD_RUNTIME_AVAILABLE);
    ei_json_bool(&r->j, "lacks_runtime", ei_doc_is(runtime, "status", "False"));
    ei_json_text(&r->j, "node", pod->pod->node);
    ei_json_int(&r->j, "restarts", pod->pod->restarts);
    ei_json_int(&r->j, "cpu_millicores", cpu_milli);
    ei_json_int(&r->j, "memory_bytes", memory_bytes);
    ei_json_int(&r->j, "created_ms", pod->created_ms);
    ei_json_close(&r->j, '}');
    ei_buf_release(&status);
    json_object_put(doc);
}

static int latest_first(const void *a, const void *b) {
    uint64_t x = (*(const struct ei_kube_object *const *)a)->revision,
             y = (*(const struct ei_kube_object *const *)b)->revision;
    return x > y ? -1 : x < y;
}

/* Whether the uid is that of the Deployment, or of one of its ReplicaSets or pods. */
static bool belongs_to(const struct ei_objects *objects, const char *uid,
                       const struct ei_kube_object *deployment) {
    const struct ei_kube_object *o = ei_objects_by_uid(objects, uid);
    for (int depth = 0; o != NULL && strcmp(o->uid, deployment->uid) != 0 && depth < 2; depth++)
        o = ei_objects_by_uid(objects, o->controller);
    return o != NULL && strcmp(o->uid, deployment->uid) == 0;
}

static void write_events(struct report *r, const struct ei_kube_object *o) {
    const struct ei_objects *objects = &r->m->kube->api.objects;
    struct ei_object_list all = ei_objects_in(objects, EI_KUBE_EVENT, o->ns), named = {0};
    for (size_t i = 0; i < all.count;
         i++) /* the names of its children and their events start with its own */
        if (strncmp(all.items[i]->name, o->name, strlen(o->name)) == 0 &&
            strcmp(all.items[i]->owner, o->owner) == 0)
            ei_object_list_add(&named, all.items[i]);
    ei_object_list_sort(&named, latest_first);
    ei_json_open(&r->j, "events", '[');
    for (size_t i = 0, shown = 0; i < named.count && shown < EVENTS_SHOWN; i++) {
        json_object *event = ei_kube_parse(named.items[i]);
        if (belongs_to(objects, ei_doc_text(event, "involvedObject.uid"), o)) {
            shown++;
            ei_json_open(&r->j, NULL, '{');
            ei_json_int(&r->j, "time_ms", ei_doc_time(event, "lastTimestamp"));
            ei_json_bool(&r->j, "warning", ei_doc_is(event, "type", "Warning"));
            ei_json_text(&r->j, "object", ei_doc_text(event, "involvedObject.name"));
            ei_json_text(&r->j, "message", ei_doc_text(event, "message"));
            ei_json_close(&r->j, '}');
        }
        json_object_put(event);
    }
    ei_json_close(&r->j, ']');
    free(named.items);
}

static void write_service(struct report *r, const struct ei_kube_object *o) {
    const struct totals totals = add_up(&r->m->kube->api, o), *t = &totals;
    json_object *doc = ei_kube_parse(o);
    ei_json_open(&r->j, NULL, '{');
    ei_json_text(&r->j, "namespace", o->ns);
    ei_json_text(&r->j, "name", o->name);
    ei_json_text(&r->j, "user", o->owner);
    write_state(r, o, doc, t);
    ei_json_int(&r->j, "replicas", o->replicas);
    ei_json_int(&r->j, "available", o->available);
    ei_json_int(&r->j, "restarts", t->restarts);
    ei_json_int(&r->j, "cpu_millicores", t->cpu_milli);
    ei_json_int(&r->j, "memory_bytes", t->memory_bytes);
    ei_json_int(&r->j, "created_ms", o->created_ms);
    write_what_runs(r, doc);
    write_addresses(r, o, doc);
    json_object_put(doc);
    if (r->name == NULL) {
        ei_json_close(&r->j, '}');
        return;
    }
    ei_json_open(&r->j, "pods", '[');
    r->open = ei_kube_retain(o);
    r->pods = pods_of(&r->m->kube->api.objects, o);
    ei_object_list_sort(&r->pods, ei_object_order);
    for (size_t i = 0; i < r->pods.count; i++)
        (void)ei_kube_retain(r->pods.items[i]);
}

static void release_details(struct report *r) {
    ei_object_list_release(&r->pods, 0);
    ei_kube_release(r->open);
    r->open = NULL;
    r->pods_done = 0;
}

static void write_detail(struct report *r) {
    if (r->pods_done < r->pods.count) {
        write_pod(r, r->pods.items[r->pods_done++]);
        return;
    }
    ei_json_close(&r->j, ']');
    write_events(r, r->open);
    ei_json_close(&r->j, '}');
    release_details(r);
}

static enum ei_listing_state write_report(struct ei_listing *l, struct ei_budget *budget) {
    struct report *r = (struct report *)(void *)l;
    const struct ei_kube_object *o;
    for (;;) {
        if (!ei_budget_take(budget, EI_BUDGET_BATCH))
            return EI_LISTING_MORE;
        if (r->open != NULL)
            write_detail(r);
        else if ((o = ei_kube_cursor_next(&r->deployments)) == NULL)
            break;
        else if ((r->name == NULL || strcmp(o->name, r->name) == 0) &&
                 ei_kube_may_see(r->m, &r->who, o))
            write_service(r, o);
    }
    ei_json_close(&r->j, ']');
    o = r->ns != NULL && r->name != NULL ? ei_kube_find(r->m, EI_KUBE_SERVICE, r->ns, r->name)
                                         : NULL;
    if (o != NULL && ei_kube_may_see(r->m, &r->who, o)) { /* it need not select a Deployment */
        ei_json_open(&r->j, "ports", '[');
        write_ports(r, o);
        ei_json_close(&r->j, ']');
    }
    ei_json_close(&r->j, '}');
    ei_rest_json(l->request, &r->j);
    return EI_LISTING_ANSWERED;
}

static void destroy_report(struct ei_listing *l) {
    struct report *r = (struct report *)(void *)l;
    release_details(r);
    ei_kube_cursor_release(&r->deployments);
    ei_buf_release(&r->j.buf);
    free(r);
}

void ei_services_rest(struct ei_http_request *request, void *data) {
    struct ei_master *m = data;
    struct report *r = ei_malloc(sizeof *r);
    *r = (struct report){{m, request, write_report, destroy_report},
                         m,
                         ei_asker_of(request),
                         .ns = ei_http_query(request, "namespace"),
                         .name = ei_http_query(request, "name")};
    ei_kube_cursor_init(&r->deployments, &m->kube->api, EI_KUBE_DEPLOYMENT, r->ns,
                        m->kube->api.objects.revision);
    ei_json_open(&r->j, NULL, '{');
    ei_json_open(&r->j, "services", '[');
    ei_listing_begin(&r->listing);
}
