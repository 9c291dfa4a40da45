/* The life of a pod as Kubernetes shows it. */
#include "services/pod/life.h"

#include "foundation/base/mem.h"
#include "services/kube/pod.h"

#include <stdlib.h>

static json_object *terminated(const struct ei_life_exit *end) {
    json_object *state = json_object_new_object();
    if (end->reason == NULL)
        return state;
    ei_doc_set_int(state, "terminated.exitCode", end->code);
    ei_doc_set_text(state, "terminated.reason", end->reason);
    if (end->message != NULL)
        ei_doc_set_text(state, "terminated.message", end->message);
    ei_doc_set_time(state, "terminated.startedAt", end->started_ms);
    ei_doc_set_time(state, "terminated.finishedAt", end->finished_ms);
    return state;
}

static json_object *container_status(const struct ei_life *l, const struct ei_life_container *c) {
    json_object *status = json_object_new_object();
    bool ended = c->state == EI_LIFE_ENDED;
    ei_doc_set_text(status, "name", c->name);
    if (ended) {
        ei_doc_set(status, "state", terminated(&c->last));
    } else if (c->state == EI_LIFE_RUNNING) {
        ei_doc_set_time(status, "state.running.startedAt", c->started_ms);
    } else {
        const char *usual = ei_life_initialized(l) ? "ContainerCreating" : "PodInitializing";
        ei_doc_set_text(status, "state.waiting.reason",
                        c->waiting_reason != NULL ? c->waiting_reason : usual);
        if (c->waiting_message != NULL)
            ei_doc_set_text(status, "state.waiting.message", c->waiting_message);
    }
    ei_doc_set(status, "lastState", terminated(ended ? &c->before_last : &c->last));
    ei_doc_set_flag(status, "ready", ei_life_is_ready(c));
    ei_doc_set_int(status, "restartCount", c->runs > 0 ? c->runs - 1 : 0);
    ei_doc_set_text(status, "image", ei_doc_text(c->spec, "image"));
    ei_doc_set_text(status, "imageID", "");
    if (c->runs > 0) {
        char *id =
            ei_asprintf("eider://%s-%s-%u", ei_doc_text(l->pod, "metadata.uid"), c->name, c->runs);
        ei_doc_set_text(status, "containerID", id);
        free(id);
    }
    ei_doc_set_flag(status, "started", ei_life_has_started(c));
    return status;
}

static const char *phase(const struct ei_life *l) {
    bool all_ran = true, all_succeeded = !l->overdue;
    for (size_t i = 0; i < l->count; i++) {
        const struct ei_life_container *c = &l->containers[i];
        if (c->role != EI_LIFE_MAIN)
            continue;
        all_ran = all_ran && c->runs > 0;
        all_succeeded = all_succeeded && c->state == EI_LIFE_ENDED && c->last.code == 0;
    }
    if (ei_life_is_over(l))
        return all_succeeded ? "Succeeded" : "Failed";
    return all_ran ? "Running" : "Pending";
}

/* `unready` has the names of the containers that keep the condition from holding. */
static void add_condition(json_object *status, const char *type, const char *reason,
                          const struct ei_buf *unready, const char *detail) {
    json_object *condition = json_object_new_object();
    ei_doc_set_text(condition, "type", type);
    ei_doc_set_text(condition, "status", unready->len == 0 ? "True" : "False");
    if (unready->len > 0) {
        char *message =
            ei_asprintf("containers with unready status: [%s]%s", unready->data + 1, detail);
        ei_doc_set_text(condition, "reason", reason);
        ei_doc_set_text(condition, "message", message);
        free(message);
    }
    ei_doc_append(status, "conditions", condition);
}

json_object *ei_life_status(const struct ei_life *l) {
    json_object *status = json_object_new_object();
    struct ei_buf incomplete = {0}, unready = {0}, probes = {0};
    ei_buf_puts(&probes, "");
    ei_doc_set_text(status, "phase", phase(l));
    ei_doc_set_time(status, "startTime", l->started_ms);
    if (l->overdue) {
        ei_doc_set_text(status, "reason", "DeadlineExceeded");
        ei_doc_set_text(status, "message",
                        "Pod was active on the node longer than the specified deadline");
    }
    for (size_t i = 0; i < l->count; i++) {
        const struct ei_life_container *c = &l->containers[i];
        bool main = c->role == EI_LIFE_MAIN;
        ei_doc_append(status, main ? "containerStatuses" : "initContainerStatuses",
                      container_status(l, c));
        if (!ei_life_is_ready(c) && c->role != EI_LIFE_INIT)
            ei_buf_printf(&unready, " %s", c->name);
        if (!ei_life_is_ready(c) && c->probe_failure != NULL)
            ei_buf_printf(&probes, "; the readiness probe of %s fails: %s", c->name,
                          c->probe_failure);
        if (!ei_life_is_ready(c) && !main && !ei_life_initialized(l))
            ei_buf_printf(&incomplete, " %s", c->name);
    }
    const char *reason = ei_life_is_over(l) ? "PodCompleted" : "ContainersNotReady";
    add_condition(status, "Initialized", "ContainersNotInitialized", &incomplete, "");
    add_condition(status, "Ready", reason, &unready, probes.data);
    add_condition(status, "ContainersReady", reason, &unready, "");
    ei_buf_release(&probes);
    ei_buf_release(&incomplete);
    ei_buf_release(&unready);
    return status;
}
