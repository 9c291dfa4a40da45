/* What Eider adds to a pod, and what both the controllers and the runtime read from one.
 *
 * A pod of plain programs has `runtimeClassName: program`. Its containers have a `command` and no
 * `image`, and run on the worker's own file system and network as the pod's owner, in `workingDir`
 * if that is given. The worker picks a free port for each `containerPort`. The first one replaces
 * `{port}` in `command`, `args` and the values of `env`, and is also $PORT. */
#ifndef EIDER_KUBE_POD_H
#define EIDER_KUBE_POD_H

#include "services/kube/object.h"

#include <stdbool.h>
#include <stdint.h>

#define EI_POD_PROGRAM_CLASS "program"
#define EI_POD_PORT_PLACEHOLDER "{port}"

/* Annotations of a pod. Admission checks the first two against the owner's privileges. */
#define EI_POD_QUEUE "eider/queue"       /* the scheduler's queue; absent: "default" */
#define EI_POD_PRIORITY "eider/priority" /* a whole number, as for jobs */
/* Written by the runtime, never by users: "80=41234,9090=41235" maps each containerPort to the port
 * at status.podIP that really serves it. Endpoints follow it. Absent: they are the same. */
#define EI_POD_PORTS "eider/ports"

/* A condition of a pending pod. It is false while no worker can run containers. */
#define EI_POD_RUNTIME_AVAILABLE "eider/RuntimeAvailable"

/* Services get their cluster IPs from 10.96.0.0/16. The first 16 addresses are never given out. */
#define EI_SERVICE_NETWORK 0x0a600000u
#define EI_SERVICE_PREFIX_BITS 16
#define EI_NODE_PORT_FIRST 30000
#define EI_NODE_PORT_LAST 32767

extern const char *const ei_pod_resource_names[EI_POD_RESOURCES];

struct json_object;
bool ei_pod_is_program(struct json_object *spec);
/* Thousandths of "cpu" or "memory" under "requests" or "limits": the sum of the containers and
 * sidecars, or the largest init container if that is more. */
int64_t ei_pod_resource(struct json_object *spec, const char *section, const char *resource);
bool ei_pod_ready(struct json_object *pod);    /* its condition Ready is True */
bool ei_pod_finished(struct json_object *pod); /* its phase is Succeeded or Failed */
/* Appends why a pod is not ready, without a full stop. False: nothing has gone wrong so far. */
struct ei_buf;
bool ei_pod_trouble(struct json_object *pod, struct ei_buf *out);

#endif
