/* To the scheduler a pod is a job of one task. It claims its memory and whole cores like any task;
 * fractions of a core add up among the pods of a node. Nodes that it may not run on are labels that
 * it must not meet. */
#include "cluster/master/pods/internal.h"

#include "foundation/base/hash.h"
#include "services/kube/pod.h"
#include "services/pod/placement.h"

#include <stdlib.h>
#include <string.h>

enum { CPU, MEMORY }; /* in the requests of a pod's summary */

/* ---- where it may run ---- */

struct survey {
    char **labels; /* "!kubernetes.io/hostname=NAME" */
    size_t count;
    size_t without_runtime; /* of those nodes */
    struct ei_map reasons;  /* -> how many nodes */
    const char *of_chosen;  /* the obstacle on p->launched_on, or NULL */
};

static struct ei_placed_pod *list_placed(const struct ei_master *m, size_t *count) {
    struct ei_placed_pod *list = ei_calloc(m->pods->pods.count, sizeof *list);
    for (size_t i = 0; i < m->pods->pods.count; i++) {
        const struct pod *p = m->pods->pods.entries[i].value;
        const struct ei_kube_object *node =
            p->placed && !ei_pod_has_finished(p)
                ? ei_kube_find(m, EI_KUBE_NODE, "", p->object->pod->node)
                : NULL;
        if (node != NULL)
            list[(*count)++] = (struct ei_placed_pod){p->object, node};
    }
    return list;
}

static const char *obstacle_on(const struct ei_master *m, const struct pod *p, json_object *pod,
                               const char *name, const struct ei_placed_pod *others, size_t count) {
    const struct node *n = ei_map_get(&m->pods->nodes, name);
    const struct ei_kube_object *node = ei_kube_find(m, EI_KUBE_NODE, "", name);
    if (p->object->pod->node[0] != '\0' && strcmp(p->object->pod->node, name) != 0)
        return "didn't match the requested node name";
    if (ei_pods_peer(m, n) == NULL || node == NULL)
        return "were not connected, or run an older version";
    if (!p->program && n->no_containers[0] != '\0')
        return n->no_containers;
    return ei_placement_obstacle(pod, p->object, node, others, count);
}

static void survey_nodes(const struct ei_master *m, const struct pod *p, json_object *pod,
                         struct survey *s) {
    size_t count = 0;
    struct ei_placed_pod *others = ei_placement_needs_others(pod) ? list_placed(m, &count) : NULL;
    *s = (struct survey){.labels = ei_calloc(ei_nodes_count(m) + 1, sizeof(char *))};
    for (size_t i = 0; i < ei_nodes_count(m); i++) {
        const struct ei_peer *peer = ei_node_at(m, i);
        const char *obstacle = obstacle_on(m, p, pod, peer->name, others, count);
        if (obstacle == NULL)
            continue;
        s->labels[s->count++] = ei_asprintf("!" EI_NODE_NAME_LABEL "%s", peer->name);
        (void)ei_map_put(&s->reasons, obstacle,
                         (void *)((uintptr_t)ei_map_get(&s->reasons, obstacle) + 1));
        const struct node *n = ei_map_get(&m->pods->nodes, peer->name);
        s->without_runtime += n != NULL && obstacle == n->no_containers;
        s->of_chosen = peer->node == p->launched_on ? obstacle : s->of_chosen;
    }
    free(others);
}

static uint64_t hash_of(const struct survey *s) {
    uint64_t sum = 0;
    for (size_t i = 0; i < s->count; i++)
        sum += ei_hash_bytes(s->labels[i], strlen(s->labels[i]));
    return sum;
}

/* ---- its job ---- */

static const char *queue_of(json_object *pod) {
    const char *queue = ei_doc_annotation(pod, EI_POD_QUEUE);
    return queue[0] != '\0' ? queue : "default";
}

static void submit(struct ei_master *m, struct pod *p, json_object *pod, char *const *labels,
                   size_t label_count, uint64_t resident_on) {
    const struct ei_kube_object *o = p->object;
    const char *group = o->controller[0] != '\0' ? o->controller : o->uid;
    uint32_t millicores = (uint32_t)EI_MIN(o->pod->requests[CPU], (int64_t)UINT32_MAX);
    const struct ei_sched_extra extras[] = {{EI_NODE_POD_CPU, millicores},
                                            {EI_NODE_POD_ADDRESSES, !p->program}};
    const struct ei_sched_stage stage = {.tasks = 1,
                                         .cores = millicores / 1000,
                                         .memory_bytes = (uint64_t)o->pod->requests[MEMORY] / 1000,
                                         .labels = (const char *const *)labels,
                                         .label_count = (uint32_t)label_count,
                                         .extras = extras,
                                         .extra_count = EI_ARRAY_LEN(extras),
                                         .pod_group =
                                             (uint32_t)ei_hash_bytes(group, strlen(group)) | 1};
    p->job = EI_POD_JOBS | ++m->pods->last_job;
    (void)ei_map_put_u64(&m->pods->jobs, p->job, p);
    const struct ei_sched_event event = {
        .type = EI_SCHED_JOB_SUBMIT,
        .now_us = ei_now_us(),
        .node = resident_on,
        .u.submit = {.job = p->job,
                     .stages = &stage,
                     .stage_count = 1,
                     .user = o->owner,
                     .queue = queue_of(pod),
                     .resident = resident_on != 0,
                     .priority =
                         (int32_t)strtol(ei_doc_annotation(pod, EI_POD_PRIORITY), NULL, 10)}};
    ei_master_step(m, &event);
}

void ei_schedule_drop(struct ei_master *m, struct pod *p) {
    const struct ei_sched_event event = {
        .type = EI_SCHED_JOB_CANCEL, .now_us = ei_now_us(), .u.job = {p->job, EI_CANCELLED}};
    if (p->job == 0)
        return;
    (void)ei_map_remove_u64(&m->pods->jobs, p->job);
    p->job = p->launched_on = 0;
    ei_master_step(m, &event);
}

void ei_schedule_keep(struct ei_master *m, struct pod *p, const struct ei_peer *where) {
    json_object *pod = ei_kube_parse(p->object);
    char *label = ei_asprintf(EI_NODE_NAME_LABEL "%s", where->name);
    submit(m, p, pod, &label, 1, where->node);
    free(label);
    json_object_put(pod);
}

/* Nothing may step the scheduler from here: the pod is looked at later in this turn. */
void ei_schedule_act(struct ei_master *m, const struct ei_sched_action *a) {
    struct pod *p = ei_map_get_u64(&m->pods->jobs, a->id.job);
    if ((a->id.job & EI_POD_JOBS) == 0)
        m->pods->act_for_jobs(m, a);
    if (p == NULL)
        return;
    if (a->type == EI_SCHED_ACT_JOB_FORGET) { /* it was refused */
        (void)ei_map_remove_u64(&m->pods->jobs, p->job);
        p->job = 0;
    } else if (a->type == EI_SCHED_ACT_LAUNCH) {
        p->launched_on = a->node;
        ei_pod_mark(m, p);
    } else if (a->type == EI_SCHED_ACT_KILL) { /* its node's drain is past the deadline */
        p->evict = p->placed;
        p->launched_on = 0;
        ei_pod_mark(m, p);
    }
}

/* ---- why it waits ---- */

static void put_wait(const struct ei_master *m, const struct pod *p, json_object *pod,
                     size_t eligible, struct ei_buf *out) {
    struct ei_sched_reason r;
    const int64_t *requests = p->object->pod->requests;
    (void)ei_sched_why(m->sched, p->job, &r);
    if (r.code == EI_SCHED_WHY_UNKNOWN_JOB)
        ei_buf_printf(
            out, "queue \"%s\" does not exist, or has too many waiting jobs (`eider queue list`)",
            queue_of(pod));
    else if (r.code == EI_SCHED_WHY_QUEUE_LIMIT || r.code == EI_SCHED_WHY_QUEUE_JOBS)
        ei_buf_printf(out, "queue \"%s\" has reached its limit (`eider queue list`)",
                      r.name != NULL ? r.name : queue_of(pod));
    else if (r.code == EI_SCHED_WHY_USER_LIMIT || r.code == EI_SCHED_WHY_USER_JOBS ||
             r.code == EI_SCHED_WHY_GROUP_LIMIT || r.code == EI_SCHED_WHY_GROUP_JOBS)
        ei_buf_printf(out, "user \"%s\" or their group has reached its limit (`eider user list`)",
                      p->object->owner);
    else if (r.code == EI_SCHED_WHY_PAUSED)
        ei_buf_puts(out, "a new leader is waiting for the workers");
    else if (r.code == EI_SCHED_WHY_NODES_EXCLUDED)
        ei_buf_printf(out, "%zu node(s) were unschedulable (`eider node list` shows why)",
                      eligible);
    else
        ei_buf_printf(out,
                      "%zu node(s) had no room for cpu %lldm and memory %lldMi (lower its "
                      "requests, or add a worker with `eider node add`)",
                      eligible, (long long)requests[CPU],
                      (long long)(requests[MEMORY] / 1000 >> 20));
}

static void set_runtime_available(json_object *status, bool available) {
    if (!available || ei_doc_find(status, "conditions", "type", EI_POD_RUNTIME_AVAILABLE) != NULL)
        (void)ei_doc_set_condition(status, EI_POD_RUNTIME_AVAILABLE, available, NULL, NULL,
                                   ei_unix_ms());
}

static void explain(struct ei_master *m, const struct pod *p, json_object *pod,
                    const struct survey *s) {
    struct ei_buf text = {0};
    size_t nodes = ei_nodes_count(m);
    ei_buf_printf(&text, "0/%zu nodes are available", nodes);
    for (size_t i = 0; i < s->reasons.count; i++) {
        const char *reason = s->reasons.entries[i].name;
        ei_buf_printf(&text, "%s %zu node(s)%s %s", i == 0 ? ":" : ";",
                      (size_t)(uintptr_t)s->reasons.entries[i].value,
                      strncmp(reason, "containers", strlen("containers")) == 0 ? ":" : "", reason);
    }
    if (s->count < nodes) {
        ei_buf_puts(&text, s->count == 0 ? ": " : "; ");
        put_wait(m, p, pod, nodes - s->count, &text);
    }
    ei_buf_putc(&text, '.');
    json_object *status = ei_doc_copy(ei_doc_object(pod, "status"));
    if (!ei_doc_is(ei_doc_find(status, "conditions", "type", "PodScheduled"), "message", text.data))
        ei_kube_event(m, p->object, true, "scheduler", "FailedScheduling", "%s", text.data);
    set_runtime_available(status, nodes == 0 || s->without_runtime < nodes);
    (void)ei_doc_set_condition(status, "PodScheduled", false, "Unschedulable", text.data,
                               ei_unix_ms());
    (void)ei_kube_set_status(m, p->object, status);
    ei_buf_release(&text);
}

/* ---- binding ---- */

static void set_address(json_object *status, const char *field, const char *list, uint32_t ip) {
    json_object *entry = json_object_new_object();
    ei_doc_set_text(status, field, ei_ip_text(ip).text);
    ei_doc_set_text(entry, "ip", ei_ip_text(ip).text);
    ei_doc_set(status, list, NULL);
    ei_doc_append(status, list, entry);
}

static bool bind_to(struct ei_master *m, struct pod *p, json_object *pod, struct node *n) {
    bool own_network = !p->program && !ei_doc_flag(pod, "spec.hostNetwork");
    uint32_t ip = own_network ? ei_address_take(m, n, p) : n->address;
    json_object *status = ei_doc_copy(ei_doc_object(pod, "status"));
    set_address(status, "hostIP", "hostIPs", n->address);
    set_address(status, "podIP", "podIPs", ip);
    set_runtime_available(status, true);
    (void)ei_doc_set_condition(status, "PodScheduled", true, NULL, NULL, ei_unix_ms());
    if (ip == 0)
        ei_kube_event(m, p->object, true, "scheduler", "FailedScheduling",
                      "The pod network has no subnet left for %s: start the masters with a larger "
                      "EIDER_POD_NETWORK.",
                      n->name);
    bool bound = ip != 0 &&
                 (p->object->pod->node[0] != '\0' || ei_kube_bind(m, p->object, n->name) == 0) &&
                 ei_kube_set_status(m, p->object, json_object_get(status)) == 0;
    json_object_put(status);
    if (!bound) {
        ei_address_give_back(m, p);
        return false;
    }
    const struct ei_kube_object *now =
        ei_kube_retain(ei_kube_find(m, EI_KUBE_POD, p->object->ns, p->object->name));
    ei_kube_release(p->object);
    p->object = now;
    ei_kube_event(m, now, false, "scheduler", "Scheduled", "Successfully assigned %s/%s to %s",
                  now->ns, now->name, n->name);
    return true;
}

void ei_schedule_place(struct ei_master *m, struct pod *p, int64_t now_us) {
    json_object *pod = ei_kube_parse(p->object);
    struct survey s;
    survey_nodes(m, p, pod, &s);
    if (p->launched_on != 0 ? s.of_chosen != NULL : p->obstacles != hash_of(&s))
        ei_schedule_drop(m, p);
    if (p->job == 0) {
        p->obstacles = hash_of(&s);
        submit(m, p, pod, s.labels, s.count, 0);
    }
    const struct ei_peer *chosen = p->launched_on != 0 ? ei_peer_by_node(m, p->launched_on) : NULL;
    p->review_us =
        now_us + EI_POD_RESCHEDULE_US + (int64_t)m->pods->waiting.count * EI_POD_RESCHEDULE_EACH_US;
    if (chosen == NULL)
        explain(m, p, pod, &s);
    else
        p->placed = bind_to(m, p, pod, ei_pods_node(m, chosen->name));
    if (chosen != NULL && !p->placed) {
        ei_schedule_drop(m, p);
        (void)ei_map_remove(&m->pods->marked, p->object->uid); /* not again before review_us */
    }
    ei_strings_free(s.labels);
    ei_map_release(&s.reasons);
    json_object_put(pod);
}
