/* The leader's copy of the objects, and every way to change it.
 *
 *   request -> conform -> defaults -> managers -> prepare -> validate -> admit -> quota -> store
 *
 * A write is visible at once, is appended to `command` for the log, and joins `changes`, which
 * watches and controllers read. Time and randomness are inputs. */
#ifndef EIDER_KUBE_API_H
#define EIDER_KUBE_API_H

#include "foundation/base/hash.h"
#include "services/kube/json.h"
#include "services/kube/kinds.h"
#include "services/kube/objects.h"

#include <sys/queue.h>

#define EI_KUBE_BODY_MAX (3u << 20)       /* bytes of a request */
#define EI_KUBE_OBJECT_MAX (1536u << 10)  /* bytes of one object as JSON */
#define EI_KUBE_OBJECTS_MAX 100000        /* in a cluster, */
#define EI_KUBE_BYTES_MAX (256u << 20)    /* ... and their bytes */
#define EI_KUBE_PODS_MAX 30000            /* in a cluster */
#define EI_KUBE_CONTAINERS_MAX 1000       /* in a pod, so that its status fits in a message */
#define EI_KUBE_CHANGES_KEPT 4096         /* a watch can resume after so many writes, */
#define EI_KUBE_CHANGES_BYTES (16u << 20) /* ... if they have at most so many bytes */

struct ei_kube_change {
    const struct ei_kube_object *before, *after; /* one of them may be NULL */
};

struct ei_api {
    struct ei_objects objects;
    struct ei_buf command; /* writes that the caller has not yet put into the log */
    int64_t now_ms;        /* Unix time; the caller sets it before each call */
    struct ei_rng rng;
    struct ei_kube_change *changes; /* the last one made objects.revision */
    size_t change_count, change_capacity, change_bytes;
    LIST_HEAD(ei_kube_cursors, ei_kube_cursor) cursors;
    struct ei_map usage; /* usage.c */
};
void ei_api_release(struct ei_api *api);

/* The change that made this revision; NULL if it is forgotten or yet to come. */
const struct ei_kube_change *ei_api_change(const struct ei_api *api, uint64_t revision);
/* Forgets the changes beyond the limits, but none after `read_revision`. This frees objects. */
void ei_api_forget_changes(struct ei_api *api, uint64_t read_revision);

/* ---- requests ---- */

enum ei_field_validation { EI_FIELDS_WARN, EI_FIELDS_IGNORE, EI_FIELDS_STRICT };
enum ei_patch_type { EI_PATCH_MERGE, EI_PATCH_JSON, EI_PATCH_STRATEGIC, EI_PATCH_APPLY };

struct ei_api_request {
    enum ei_kube_kind kind;
    const char *ns, *name;   /* "" where there is none */
    const char *subresource; /* "", "status" or "scale" */
    const char *owner;       /* of an object that this creates */
    const char *manager;     /* NULL for controllers, which manage no fields */
    enum ei_field_validation validation;
    bool dry_run, force;
    /* Whether the caller may run this pod or template; NULL: yes. */
    int (*may_run)(void *data, json_object *pod, struct ei_error *e);
    /* Whether the caller may open this port on the nodes; NULL: yes. */
    int (*may_bind)(void *data, int64_t port, struct ei_error *e);
    void *data;
};

struct ei_api_result {  /* zeroed before a call, released after it */
    int status;         /* HTTP */
    const char *reason; /* of a failure, with: */
    struct ei_buf message;
    size_t subject_bytes;  /* of the message: the `pods "x" is ` that it may begin with */
    json_object *details;  /* or NULL */
    json_object *warnings; /* an array of texts, or NULL */
    const struct ei_kube_object *object; /* the outcome, also of a dry run */
    bool removed;                        /* ... which a deletion has removed */
};
void ei_api_result_release(struct ei_api_result *result);
/* These fill the result and return -1. `name` may be "". */
int ei_api_fail(struct ei_api_result *result, int status, const char *reason, const char *format,
                ...) __attribute__((format(printf, 4, 5)));
int ei_api_not_found(struct ei_api_result *result, enum ei_kube_kind kind, const char *name);
int ei_api_forbid(struct ei_api_result *result, enum ei_kube_kind kind, const char *name,
                  const char *format, ...) __attribute__((format(printf, 4, 5)));
void ei_api_describe(struct ei_api_result *result, enum ei_kube_kind kind, const char *name);
void ei_api_warn(struct ei_api_result *result, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Each returns 0 or -1, as the result says. Bodies are borrowed. */
int ei_api_create(struct ei_api *api, const struct ei_api_request *q, json_object *body,
                  struct ei_api_result *result);
int ei_api_update(struct ei_api *api, const struct ei_api_request *q, json_object *body,
                  struct ei_api_result *result);
int ei_api_patch(struct ei_api *api, const struct ei_api_request *q, enum ei_patch_type type,
                 json_object *patch, struct ei_api_result *result);
/* `options` are DeleteOptions, or NULL. */
int ei_api_delete(struct ei_api *api, const struct ei_api_request *q, json_object *options,
                  struct ei_api_result *result);
json_object *ei_api_scale_of(const struct ei_kube_object *o); /* the caller frees it */

/* ---- writes by Eider itself, which skip validation and admission ---- */

/* Gives a new object its kind, uid and creation time. */
void ei_api_stamp(struct ei_api *api, enum ei_kube_kind kind, json_object *doc);
/* Appends five random characters. */
void ei_api_random_suffix(struct ei_api *api, struct ei_buf *name);
/* `doc` as the object that would be stored: a new reference, to the stored one if nothing differs.
 * NULL if it does not conform. */
const struct ei_kube_object *ei_api_draft(struct ei_api *api, enum ei_kube_kind kind,
                                          const char *owner, json_object *doc);
void ei_api_store(struct ei_api *api, const struct ei_kube_object *draft);
/* Both steps for a changed version of an object. Returns the stored object, borrowed. */
const struct ei_kube_object *ei_api_put(struct ei_api *api, enum ei_kube_kind kind,
                                        const char *owner, json_object *doc);
void ei_api_remove(struct ei_api *api, const struct ei_kube_object *o);
/* A deletion as a client's would be, with its dependents after it; a negative grace is the pod's.
 */
void ei_api_discard(struct ei_api *api, const struct ei_kube_object *o, int64_t grace_s);
/* Whether an object that is being deleted waits for nothing any more. */
bool ei_api_may_go(enum ei_kube_kind kind, json_object *doc);
void ei_api_event(struct ei_api *api, const struct ei_kube_object *about, bool warning,
                  const char *source, const char *reason, const char *message);
/* An ObjectReference; the caller frees it. */
json_object *ei_api_reference(const struct ei_kube_object *o);

/* Whether another Service has one of this LoadBalancer's ports on the nodes; appends which. */
bool ei_service_port_conflict(const struct ei_api *api, json_object *service, struct ei_buf *out);

#endif
