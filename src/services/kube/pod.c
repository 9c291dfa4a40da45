/* Questions about a pod's JSON. */
#include "services/kube/pod.h"

#include "foundation/base/mem.h"
#include "services/kube/json.h"
#include "services/kube/quantity.h"

#include <string.h>

const char *const ei_pod_resource_names[EI_POD_RESOURCES] = {"cpu", "memory", "ephemeral-storage"};

bool ei_pod_is_program(json_object *spec) {
    return ei_doc_is(spec, "runtimeClassName", EI_POD_PROGRAM_CLASS);
}

static int64_t amount(json_object *container, const char *section, const char *resource) {
    json_object *list = ei_doc_member(ei_doc_member(container, "resources"), section);
    return ei_quantity_milli(ei_doc_text(ei_doc_member(list, resource), ""));
}

int64_t ei_pod_resource(json_object *spec, const char *section, const char *resource) {
    int64_t sum = 0, peak = 0;
    EI_DOC_EACH(container, spec, "initContainers") {
        int64_t with_sidecars = ei_quantity_add(sum, amount(container, section, resource));
        peak = EI_MAX(peak, with_sidecars);
        if (ei_doc_is(container, "restartPolicy", "Always"))
            sum = with_sidecars;
    }
    EI_DOC_EACH(container, spec, "containers") {
        sum = ei_quantity_add(sum, amount(container, section, resource));
    }
    return EI_MAX(sum, peak);
}

bool ei_pod_ready(json_object *pod) {
    return ei_doc_is(ei_doc_find(pod, "status.conditions", "type", "Ready"), "status", "True");
}

bool ei_pod_finished(json_object *pod) {
    return ei_doc_is(pod, "status.phase", "Succeeded") || ei_doc_is(pod, "status.phase", "Failed");
}

/* ---- why it is not ready ---- */

static bool put_sentence(const char *text, struct ei_buf *out) {
    size_t len = strlen(text);
    ei_buf_append(out, text, len - (len > 0 && text[len - 1] == '.'));
    return len > 0;
}

static bool put_container_trouble(json_object *status, const char *pod, struct ei_buf *out) {
    const char *name = ei_doc_text(status, "name");
    json_object *ended = ei_doc_get(status, "state.terminated");
    if (ei_doc_flag(status, "ready") || ei_doc_get(status, "state.running") != NULL)
        return false;
    if (!ei_doc_is(status, "state.waiting.message", "") &&
        !ei_doc_is(status, "state.waiting.reason", "CrashLoopBackOff")) {
        ei_buf_printf(out, "container %s cannot start: ", name);
        return put_sentence(ei_doc_text(status, "state.waiting.message"), out);
    }
    ended = ended != NULL ? ended : ei_doc_get(status, "lastState.terminated");
    if (ended == NULL)
        return false;
    ei_buf_printf(out, "container %s ", name);
    if (ei_doc_is(ended, "reason", "StartError"))
        ei_buf_printf(out, "cannot start: %s", ei_doc_text(ended, "message"));
    else if (ei_doc_is(ended, "reason", "OOMKilled"))
        ei_buf_puts(out, "was killed because it exceeded its memory limit");
    else if (ei_doc_get(ended, "message") != NULL)
        ei_buf_printf(out, "has ended: %s", ei_doc_text(ended, "message"));
    else
        ei_buf_printf(out, "exited with code %d: `kubectl logs %s -c %s` shows its output",
                      (int)ei_doc_int(ended, "exitCode", 0), pod, name);
    return true;
}

bool ei_pod_trouble(json_object *pod, struct ei_buf *out) {
    static const char *const LISTS[] = {"status.initContainerStatuses", "status.containerStatuses"};
    json_object *scheduled = ei_doc_find(pod, "status.conditions", "type", "PodScheduled"),
                *ready = ei_doc_find(pod, "status.conditions", "type", "Ready");
    if (ei_doc_is(scheduled, "status", "False"))
        return put_sentence(ei_doc_text(scheduled, "message"), out);
    if (put_sentence(ei_doc_text(pod, "status.message"), out))
        return true;
    if (ei_doc_is(ready, "reason", "NodeLost"))
        return put_sentence(ei_doc_text(ready, "message"), out);
    for (size_t i = 0; i < EI_ARRAY_LEN(LISTS); i++)
        EI_DOC_EACH(status, pod, LISTS[i])
            if (put_container_trouble(status, ei_doc_text(pod, "metadata.name"), out))
                return true;
    /* Only the message of Ready has the failures of readiness probes. */
    json_object *containers = ei_doc_find(pod, "status.conditions", "type", "ContainersReady");
    const char *message = ei_doc_text(ready, "message");
    return !ei_doc_is(containers, "message", message) && put_sentence(message, out);
}
