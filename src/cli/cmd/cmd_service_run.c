/* eider service run, scale, restart and rm. A service is a Deployment and a LoadBalancer Service of
 * the same name, written by server-side apply, so running it again is a rolling update. */
#include "cli/services.h"

#include "foundation/base/mem.h"
#include "cli/order.h"
#include "services/kube/json.h"
#include "services/kube/names.h"
#include "services/kube/pod.h"
#include "services/kube/quantity.h"
#include "foundation/os/os.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SERVICE_LABEL "eider/service"
#define APPLY_PATCH "application/apply-patch+yaml"
#define MERGE_PATCH "application/merge-patch+json"
#define POLL_US 50000
#define WAIT_MS 120000

enum object { DEPLOYMENT, SERVICE };

/* Takes `body`, which may be NULL. *answer, if wanted, is the caller's to free. */
static int call(const struct ei_cli_service *s, const char *method, enum object object,
                const char *suffix, const char *type, json_object *body, json_object **answer,
                struct ei_error *e) {
    char *path =
        ei_asprintf("%s/namespaces/%s/%s/%s%s", object == SERVICE ? "/api/v1" : "/apis/apps/v1",
                    s->ns, object == SERVICE ? "services" : "deployments", s->name, suffix);
    struct ei_buf sent = {0}, got = {0};
    if (body != NULL)
        ei_doc_write(body, &sent);
    struct ei_cluster_call request = {
        .method = method, .path = path, .type = type, .sent = sent.data, .len = sent.len};
    int rc = ei_cluster_call(&s->cluster, &request, &got, e);
    if (answer != NULL)
        *answer = rc == 0 ? ei_doc_parse(got.data, got.len) : NULL;
    if (rc != 0 && e->code == EI_NOT_FOUND && object == DEPLOYMENT &&
        (type == NULL || strcmp(type, APPLY_PATCH) != 0))
        (void)ei_fail(
            e, EI_NOT_FOUND,
            "there is no service \"%s\" in the namespace %s; `eider service list` shows them",
            s->name, s->ns);
    ei_buf_release(&sent);
    ei_buf_release(&got);
    json_object_put(body);
    free(path);
    return rc;
}

/* ---- waiting ---- */

/* A replica that started after the change and will not get ready by itself, or NULL. */
static json_object *failing_pod(json_object *summary, json_object *earlier) {
    static const char STATES[] =
        "ErrImagePull\0ImagePullBackOff\0ErrImageNeverPull\0InvalidImageName\0CrashLoopBackOff\0"
        "CreateContainerConfigError\0CreateContainerError\0RunContainerError\0";
    EI_DOC_EACH(pod, summary, "pods")
        if ((ei_kube_list_has(STATES, ei_doc_text(pod, "status")) ||
             ei_doc_flag(pod, "lacks_runtime")) &&
            ei_doc_find(earlier, "pods", "name", ei_doc_text(pod, "name")) == NULL)
            return pod;
    return NULL;
}

static bool balancers_are_current(json_object *summary) {
    EI_DOC_EACH(port, summary, "ports")
        if (!ei_doc_flag(port, "current"))
            return false;
    return true;
}

static void print_ready(const struct ei_cli_service *s, json_object *summary) {
    struct ei_buf addresses = {0};
    int replicas = (int)ei_doc_int(summary, "replicas", 0);
    ei_cli_service_addresses(summary, &addresses);
    if (!s->cli->quiet)
        (void)printf("Service %s has %d replica%s%s%s.\n", s->name, replicas,
                     replicas == 1 ? "" : "s", addresses.len > 0 ? " at " : "", addresses.data);
    ei_buf_release(&addresses);
}

/* `earlier` is the summary from before the change, or NULL. With `needs_address`, a port that
 * cannot be opened is a failure. */
static int wait_until_ready(const struct ei_cli_service *s, json_object *earlier,
                            bool needs_address, int64_t wait_ms, struct ei_error *e) {
    for (int64_t end_us = ei_now_us() + wait_ms * 1000; wait_ms > 0; (void)usleep(POLL_US)) {
        json_object *summary = ei_cli_service_summary(s, e),
                    *failing = failing_pod(summary, earlier);
        const char *why = ei_doc_text(failing != NULL ? failing : summary, "message");
        int rc = summary != NULL ? 1 : -1;
        const char *problem = ei_cli_service_problem(summary);
        bool settled = balancers_are_current(summary) && (ei_doc_is(summary, "state", "ready") ||
                                                          ei_doc_is(summary, "state", "stopped"));
        if (settled && needs_address && problem[0] != '\0') {
            rc =
                ei_fail(e, EI_EXIT,
                        "the replicas of service %s run, but its address does not lead to them: %s",
                        s->name, problem);
        } else if (settled) {
            print_ready(s, summary);
            rc = 0;
        } else if (failing != NULL || (ei_doc_is(summary, "state", "failed") &&
                                       !ei_doc_is(earlier, "state", "failed"))) {
            rc = ei_fail(e, EI_EXIT,
                         "service %s does not get ready: %s; it keeps trying, and `eider why "
                         "deployment/%s` says more",
                         s->name, why, s->name);
        } else if (summary != NULL && ei_now_us() >= end_us) {
            rc = ei_fail(e, EI_TIMEOUT,
                         "service %s is not ready yet%s%s; it keeps trying, and `eider why "
                         "deployment/%s` says more",
                         s->name, why[0] != '\0' ? ": " : "", why, s->name);
        }
        json_object_put(summary);
        if (rc <= 0)
            return rc;
    }
    return 0;
}

static int read_wait(const struct ei_cli *c, int64_t *wait_ms) {
    const char *text = ei_cli_get(c, "wait");
    *wait_ms = text == NULL ? WAIT_MS : strcmp(text, "0") == 0 ? 0 : ei_cli_duration_ms(text);
    return *wait_ms >= 0 ? 0 : ei_cli_usage("--wait takes a duration such as 30s or 5m, or 0");
}

/* ---- the objects of `service run` ---- */

static void add_member(json_object *doc, const char *path, const char *key, const char *text) {
    (void)json_object_object_add(ei_doc_object(doc, path), key, json_object_new_string(text));
}

static json_object *new_object(const struct ei_cli_service *s, const char *api_version,
                               const char *kind) {
    json_object *doc = json_object_new_object();
    ei_doc_set_text(doc, "apiVersion", api_version);
    ei_doc_set_text(doc, "kind", kind);
    ei_doc_set_text(doc, "metadata.name", s->name);
    add_member(doc, "metadata.labels", SERVICE_LABEL, s->name);
    return doc;
}

static int add_environment(const struct ei_cli *c, json_object *container) {
    size_t at = 0;
    for (const char *given; (given = ei_cli_each(c, "env", &at)) != NULL;) {
        const char *equals = strchr(given, '='),
                   *value = equals != NULL ? equals + 1 : getenv(given);
        if (value == NULL)
            return ei_cli_usage("--env %.100s: there is no such variable here; write NAME=VALUE",
                                given);
        json_object *variable = json_object_new_object();
        ei_doc_set(variable, "name", json_object_new_string_len(given, (int)strcspn(given, "=")));
        ei_doc_set_text(variable, "value", value);
        ei_doc_append(container, "env", variable);
    }
    return 0;
}

static int add_resources(const struct ei_cli *c, json_object *container) {
    const char *cores = ei_cli_get(c, "cores"), *memory = ei_cli_get(c, "memory");
    if (cores != NULL && ei_quantity_milli(cores) <= 0)
        return ei_cli_usage("--cores takes a number such as 2 or 0.5");
    if (memory != NULL && ei_cli_size(memory) == 0)
        return ei_cli_usage("--memory takes a size such as 256MB");
    ei_doc_set_text(container, "resources.requests.cpu", cores);
    if (memory != NULL) {
        char *size = ei_asprintf("%lluKi", (unsigned long long)(ei_cli_size(memory) + 1023) / 1024);
        ei_doc_set_text(container, "resources.limits.memory", size);
        free(size);
    }
    return 0;
}

/* A replica gets requests only once it listens, so an update drops none. */
static void add_port(const struct ei_cli *c, json_object *container, long port) {
    json_object *entry = json_object_new_object();
    const char *health = ei_cli_get(c, "health");
    ei_doc_set_text(entry, "name", "main");
    ei_doc_set_int(entry, "containerPort", port);
    ei_doc_append(container, "ports", entry);
    ei_doc_set_text(
        container, health != NULL ? "readinessProbe.httpGet.port" : "readinessProbe.tcpSocket.port",
        "main");
    ei_doc_set_text(container, "readinessProbe.httpGet.path", health);
    ei_doc_set_int(container, "readinessProbe.periodSeconds", 1);
}

static void add_placement(const struct ei_cli *c, json_object *template) {
    char *labels = ei_strdup(ei_cli_get(c, "label")), *rest = labels;
    for (char *value; (value = strsep(&rest, ",")) != NULL;) {
        const char *key = strsep(&value, "=");
        add_member(template, "spec.nodeSelector", key, value != NULL ? value : "");
    }
    ei_doc_annotate(template, EI_POD_QUEUE, ei_cli_get(c, "queue"));
    ei_doc_annotate(template, EI_POD_PRIORITY, ei_cli_get(c, "priority"));
    free(labels);
}

static int fill_template(const struct ei_cli_service *s, json_object *template, long target_port) {
    const struct ei_cli *c = s->cli;
    const char *image = ei_cli_get(c, "image"), *cwd = ei_cli_get(c, "cwd");
    json_object *container = json_object_new_object();
    ei_doc_append(template, "spec.containers", container);
    add_member(template, "metadata.labels", SERVICE_LABEL, s->name);
    ei_doc_set_text(container, "name", s->name);
    ei_doc_set_text(container, "image", image);
    ei_doc_set_text(container, "workingDir", cwd);
    for (int i = 1; i < c->argc; i++) /* as with `docker run`, an image keeps its entry point */
        ei_doc_append(container, image != NULL ? "args" : "command",
                      json_object_new_string(c->argv[i]));
    if (image == NULL) {
        char *directory = ei_path_absolute(cwd != NULL ? cwd : ".", NULL);
        ei_doc_set_text(template, "spec.runtimeClassName", EI_POD_PROGRAM_CLASS);
        if (cwd != NULL || (c->argv[1][0] != '/' && strchr(c->argv[1], '/') != NULL))
            ei_doc_set_text(container, "workingDir", directory);
        free(directory);
    }
    if (target_port != 0)
        add_port(c, container, target_port);
    add_placement(c, template);
    return add_environment(c, container) != 0 ? 2 : add_resources(c, container);
}

static json_object *balancer(const struct ei_cli_service *s, long port) {
    json_object *doc = new_object(s, "v1", "Service"), *entry = json_object_new_object();
    ei_doc_set_text(doc, "spec.type", "LoadBalancer");
    add_member(doc, "spec.selector", SERVICE_LABEL, s->name);
    ei_doc_set_int(entry, "port", port);
    ei_doc_set_text(entry, "targetPort", "main");
    if (ei_cli_get(s->cli, "health") != NULL) /* so it speaks HTTP */
        ei_doc_set_text(entry, "appProtocol", "http");
    ei_doc_append(doc, "spec.ports", entry);
    return doc;
}

static int apply(const struct ei_cli_service *s, enum object object, json_object *doc, bool trial,
                 struct ei_error *e) {
    return call(s, "PATCH", object,
                trial ? "?fieldManager=eider&force=true&dryRun=All"
                      : "?fieldManager=eider&force=true",
                APPLY_PATCH, json_object_get(doc), NULL, e);
}

/* Only one that `service run` has made. */
static int remove_balancer(const struct ei_cli_service *s, struct ei_error *e) {
    json_object *service = NULL;
    int rc = call(s, "GET", SERVICE, "", NULL, NULL, &service, e) == 0 || e->code == EI_NOT_FOUND
                 ? 0
                 : -1;
    if (ei_doc_member(ei_doc_get(service, "metadata.labels"), SERVICE_LABEL) != NULL)
        rc = call(s, "DELETE", SERVICE, "", NULL, NULL, NULL, e);
    json_object_put(service);
    return rc;
}

/* Without the privilege for its port, the service still gets a node port. */
static int try_balancer(const struct ei_cli_service *s, json_object *service, long port,
                        struct ei_error *e) {
    if (apply(s, SERVICE, service, true, e) == 0)
        return 0;
    ei_doc_set_text(service, "spec.type", "NodePort");
    if (e->code != EI_DENIED || apply(s, SERVICE, service, true, e) != 0)
        return -1;
    (void)fprintf(stderr,
                  "eider: warning: service %s gets only a node port: port %ld of the workers needs "
                  "`eider auth grant bind on port %ld to USER` by an administrator\n",
                  s->name, port, port);
    return 0;
}

/* The Service is tried first, so that a refusal leaves nothing half made. */
static int write_objects(const struct ei_cli_service *s, json_object *deployment, long port,
                         struct ei_error *e) {
    json_object *service = port != 0 ? balancer(s, port) : NULL;
    int rc = (service != NULL && try_balancer(s, service, port, e) != 0) ||
                     apply(s, DEPLOYMENT, deployment, false, e) != 0
                 ? -1
             : service != NULL ? apply(s, SERVICE, service, false, e)
                               : remove_balancer(s, e);
    json_object_put(service);
    return rc;
}

static int check_run(const struct ei_cli *c, long port) {
    if (c->argc > 0 && c->dashes != 0 && ei_name_service(c->argv[0]) != NULL)
        return ei_cli_usage("the name \"%.100s\" %s", c->argv[0], ei_name_service(c->argv[0]));
    if (c->argc == 0 || c->dashes == 0 ||
        (c->argc > 1 ? c->dashes != 1 : ei_cli_get(c, "image") == NULL))
        return ei_cli_usage("give a name and what to run: eider service run NAME --image IMAGE, or "
                            "NAME -- PROGRAM ARGUMENTS");
    if (port == 0 && (ei_cli_get(c, "health") != NULL || ei_cli_get(c, "target-port") != NULL))
        return ei_cli_usage("--health and --target-port need --port");
    return 0;
}

int ei_cmd_service_run(struct ei_cli *c) {
    struct ei_cli_service s = {0};
    struct ei_error e;
    long replicas = 0, port = 0, target_port = 0;
    int64_t wait_ms = 0;
    if (ei_cli_number(c, "replicas", 0, INT32_MAX, -1, &replicas) != 0 ||
        ei_cli_number(c, "port", 1, 65535, 0, &port) != 0 ||
        ei_cli_number(c, "target-port", 1, 65535, port, &target_port) != 0 ||
        read_wait(c, &wait_ms) != 0 || check_run(c, port) != 0)
        return 2;
    int rc = ei_cli_service_open(c, &s);
    if (rc != 0)
        return ei_cli_service_close(&s, rc, &e);
    json_object *earlier = ei_cli_service_summary(&s, &e),
                *deployment = new_object(&s, "apps/v1", "Deployment");
    ei_doc_set_int(deployment, "spec.replicas",
                   replicas >= 0 ? replicas : ei_doc_int(earlier, "replicas", 1));
    if (port == 0) /* nothing else shows that a new replica does not exit at once; times are whole
                      seconds */
        ei_doc_set_int(deployment, "spec.minReadySeconds", 2);
    add_member(deployment, "spec.selector.matchLabels", SERVICE_LABEL, s.name);
    rc = earlier == NULL && e.code != EI_NOT_FOUND
             ? -1
             : fill_template(&s, ei_doc_object(deployment, "spec.template"), target_port);
    if (rc == 0)
        rc = write_objects(&s, deployment, port, &e) != 0
                 ? -1
                 : wait_until_ready(&s, earlier, true, wait_ms, &e);
    json_object_put(deployment);
    json_object_put(earlier);
    return ei_cli_service_close(&s, rc, &e);
}

/* ---- scale, restart, rm ---- */

/* Takes `patch`. */
static int change(struct ei_cli *c, const char *suffix, json_object *patch) {
    struct ei_cli_service s = {0};
    struct ei_error e;
    int64_t wait_ms = 0;
    int rc = read_wait(c, &wait_ms) != 0 ? 2 : ei_cli_service_open(c, &s);
    json_object *earlier = rc == 0 ? ei_cli_service_summary(&s, &e) : NULL;
    if (rc == 0)
        rc = call(&s, "PATCH", DEPLOYMENT, suffix, MERGE_PATCH, json_object_get(patch), NULL, &e) !=
                     0
                 ? -1
                 : wait_until_ready(&s, earlier, false, wait_ms, &e);
    json_object_put(earlier);
    json_object_put(patch);
    return ei_cli_service_close(&s, rc, &e);
}

int ei_cmd_service_scale(struct ei_cli *c) {
    const char *text = c->argc == 2 ? c->argv[1] : "";
    if (text[0] == '\0' || strlen(text) > 9 || text[strspn(text, "0123456789")] != '\0')
        return ei_cli_usage(
            "give the service and its number of replicas: eider service scale web 5");
    json_object *patch = json_object_new_object();
    ei_doc_set_int(patch, "spec.replicas", strtol(text, NULL, 10));
    return change(c, "/scale?fieldManager=eider", patch);
}

int ei_cmd_service_restart(struct ei_cli *c) {
    json_object *patch = json_object_new_object();
    char now[EI_DOC_TIME_BYTES];
    ei_doc_format_time(ei_unix_ms() * 1000, true, now);
    ei_doc_annotate(ei_doc_object(patch, "spec.template"), "kubectl.kubernetes.io/restartedAt",
                    now);
    return change(c, "?fieldManager=eider", patch);
}

int ei_cmd_service_remove(struct ei_cli *c) {
    struct ei_cli_service s;
    struct ei_error e;
    int rc = ei_cli_service_open(c, &s);
    if (rc == 0)
        rc = remove_balancer(&s, &e) != 0
                 ? -1
                 : call(&s, "DELETE", DEPLOYMENT, "", NULL, NULL, NULL, &e);
    if (rc == 0 && !c->quiet)
        (void)printf("Removed the service %s.\n", s.name);
    return ei_cli_service_close(&s, rc, &e);
}
