/* Create, update and patch: the way of a request from its body to the store. */
#include "services/kube/steps.h"

#include "foundation/base/mem.h"
#include "services/kube/defaults.h"
#include "services/kube/managers.h"
#include "services/kube/patch.h"
#include "services/kube/selector.h"

#include <stdlib.h>

#define BAD_REQUEST 400, "BadRequest"

static void begin(struct ei_write *w, struct ei_api *api, const struct ei_api_request *q,
                  struct ei_api_result *result) {
    *w = (struct ei_write){
        .api = api, .q = q, .result = result, .check.causes = json_object_new_array()};
    w->old = ei_objects_find(&api->objects, q->kind, q->ns, q->name);
    w->old_doc = w->old != NULL ? ei_kube_parse(w->old) : NULL;
}

static int end(struct ei_write *w, int rc) {
    json_object_put(w->doc);
    json_object_put(w->old_doc);
    json_object_put(w->check.causes);
    ei_arena_release(&w->check.paths);
    return rc;
}

static bool is_scale(const struct ei_write *w) {
    return strcmp(w->q->subresource, "scale") == 0;
}

static const struct ei_kube_type *body_type(const struct ei_write *w) {
    return is_scale(w) ? ei_kube_type_named("autoscaling.v1.Scale") : ei_kube_type_of(w->q->kind);
}

/* ---- reading a body ---- */

/* A patch that gives a bad object is invalid; a body that is one is a bad request. */
static int refuse_body(struct ei_write *w, bool patched, const char *why) {
    const struct ei_kube_resource *r = &ei_kube_resources[w->q->kind];
    return ei_api_fail(w->result, patched ? 422 : 400, patched ? "Invalid" : "BadRequest",
                       "%s in version \"%s\" cannot be handled as a %s: %s", r->kind,
                       r->api_version + strlen(r->group) + (r->group[0] != '\0'), r->kind, why);
}

static int report_unknown(struct ei_write *w, json_object *unknown, bool patched) {
    struct ei_buf all = {0};
    EI_DOC_EACH(path, unknown, "") {
        if (w->q->validation == EI_FIELDS_WARN)
            ei_api_warn(w->result, "unknown field \"%.200s\"", ei_doc_text(path, ""));
        else if (w->q->validation == EI_FIELDS_STRICT)
            ei_buf_printf(&all, "%sunknown field \"%.200s\"",
                          all.len > 0 ? ", " : "strict decoding error: ", ei_doc_text(path, ""));
    }
    int rc = all.len > 0 ? refuse_body(w, patched, all.data) : 0;
    ei_buf_release(&all);
    return rc;
}

static int check_identity(struct ei_write *w, json_object *doc) {
    const struct ei_api_request *q = w->q;
    const char *kind = is_scale(w) ? "Scale" : ei_kube_resources[q->kind].kind;
    const char *version = is_scale(w) ? "autoscaling/v1" : ei_kube_resources[q->kind].api_version;
    ei_doc_default(doc, "kind", json_object_new_string(kind));
    ei_doc_default(doc, "apiVersion", json_object_new_string(version));
    if (!ei_doc_is(doc, "kind", kind) || !ei_doc_is(doc, "apiVersion", version))
        return ei_api_fail(w->result, BAD_REQUEST,
                           "the body is a %.100s of %.100s, but this path is for a %s of %s",
                           ei_doc_text(doc, "kind"), ei_doc_text(doc, "apiVersion"), kind, version);
    if (q->ns[0] != '\0' && !ei_doc_is(doc, "metadata.namespace", "") &&
        !ei_doc_is(doc, "metadata.namespace", q->ns))
        return ei_api_fail(w->result, BAD_REQUEST,
                           "the namespace of the provided object does not match the namespace sent "
                           "on the request");
    ei_doc_set_text(doc, "metadata.namespace", q->ns[0] != '\0' ? q->ns : NULL);
    if (q->name[0] != '\0' && !ei_doc_is(doc, "metadata.name", q->name))
        return ei_api_fail(
            w->result, BAD_REQUEST,
            "the name of the object (%.300s) does not match the name on the URL (%s)",
            ei_doc_text(doc, "metadata.name"), q->name);
    return 0;
}

/* Sets w->doc. */
static int read_body(struct ei_write *w, json_object *body, bool patched) {
    json_object *unknown = json_object_new_array();
    struct ei_error e;
    json_object_put(w->doc);
    w->doc = ei_kube_conform(body_type(w), body, unknown, &e);
    int rc = w->doc == NULL ? refuse_body(w, patched, e.text) : check_identity(w, w->doc);
    rc = rc != 0 ? rc : report_unknown(w, unknown, patched);
    json_object_put(unknown);
    return rc;
}

/* ---- checks ---- */

static int refuse_invalid(struct ei_write *w) {
    const struct ei_kube_resource *r = &ei_kube_resources[w->q->kind];
    const char *name = ei_doc_text(w->doc, "metadata.name");
    size_t count = json_object_array_length(w->check.causes);
    if (count == 0)
        return 0;
    (void)ei_api_fail(w->result, 422, "Invalid", "%s%s%s \"%s\" is ", r->kind,
                      r->group[0] != '\0' ? "." : "", r->group, name);
    w->result->subject_bytes = w->result->message.len;
    ei_buf_puts(&w->result->message, count > 1 ? "invalid: [" : "invalid: ");
    EI_DOC_EACH(cause, w->check.causes, "") {
        ei_buf_printf(&w->result->message, "%s%s: %s", cause_index > 0 ? ", " : "",
                      ei_doc_text(cause, "field"), ei_doc_text(cause, "message"));
    }
    ei_buf_puts(&w->result->message, count > 1 ? "]" : "");
    ei_api_describe(w->result, w->q->kind, name);
    ei_doc_set_text(w->result->details, "kind", r->kind);
    ei_doc_set(w->result->details, "causes", json_object_get(w->check.causes));
    return -1;
}

static int check_new(struct ei_write *w) {
    const struct ei_api_request *q = w->q;
    const struct ei_kube_object *home =
        ei_objects_find(&w->api->objects, EI_KUBE_NAMESPACE, "", q->ns);
    if (q->ns[0] != '\0' && home == NULL)
        return ei_api_not_found(w->result, EI_KUBE_NAMESPACE, q->ns);
    if (home != NULL && home->deleting)
        return ei_api_forbid(
            w->result, q->kind, ei_doc_text(w->doc, "metadata.name"),
            "unable to create new content in namespace %s because it is being terminated", q->ns);
    if (!ei_doc_is(w->doc, "metadata.resourceVersion", ""))
        return ei_api_fail(w->result, BAD_REQUEST,
                           "resourceVersion should not be set on objects to be created");
    return q->kind == EI_KUBE_POD ? ei_apply_limit_ranges(w) : 0;
}

static int check_current(struct ei_write *w) {
    if (!ei_doc_is(w->doc, "metadata.resourceVersion", "") &&
        !ei_doc_same(w->doc, w->old_doc, "metadata.resourceVersion"))
        return ei_api_conflict(
            w->result, w->old,
            "the object has been modified; please apply your changes to the latest "
            "version and try again");
    return 0;
}

static int check_room(struct ei_write *w, const struct ei_kube_object *draft) {
    const struct ei_objects *s = &w->api->objects;
    if (w->old == NULL && ei_objects_find(s, draft->kind, draft->ns, draft->name) != NULL) {
        ei_api_describe(w->result, draft->kind, draft->name);
        return ei_api_fail(w->result, 409, "AlreadyExists", "%s \"%s\" already exists",
                           ei_kube_resources[draft->kind].qualified, draft->name);
    }
    if (draft->json_len > EI_KUBE_OBJECT_MAX)
        return ei_api_fail(w->result, 413, "RequestEntityTooLarge",
                           "the object has %zu bytes, and the limit is %u: split it up",
                           draft->json_len, EI_KUBE_OBJECT_MAX);
    bool grows =
        w->old == NULL || draft->json_len > w->old->json_len + 1024; /* scaling down must work */
    if ((grows && s->json_bytes > EI_KUBE_BYTES_MAX) ||
        (w->old == NULL && s->by_uid.count >= EI_KUBE_OBJECTS_MAX) ||
        (w->old == NULL && draft->pod != NULL && s->kinds[EI_KUBE_POD].count >= EI_KUBE_PODS_MAX))
        return ei_api_forbid(
            w->result, draft->kind, draft->name,
            "a cluster holds at most %d objects, %d pods and %u MiB of them: delete some",
            EI_KUBE_OBJECTS_MAX, EI_KUBE_PODS_MAX, EI_KUBE_BYTES_MAX >> 20);
    return ei_check_quotas(w, draft);
}

/* ---- the common end ---- */

static int store(struct ei_write *w) {
    const struct ei_kube_object *draft =
        ei_api_draft(w->api, w->q->kind, w->old != NULL ? w->old->owner : w->q->owner, w->doc);
    if (draft == NULL)
        return ei_api_fail(w->result, BAD_REQUEST, "the object is not valid UTF-8");
    if (check_room(w, draft) != 0) {
        ei_kube_release(draft);
        return -1;
    }
    w->result->status = w->old != NULL ? 200 : 201;
    w->result->object = draft;
    if (w->q->dry_run) { /* it has made no revision */
        json_object *doc = ei_kube_parse(draft);
        struct ei_buf text = {0};
        ei_doc_carry(doc, w->old_doc, "metadata.resourceVersion");
        ei_doc_write(doc, &text);
        w->result->object =
            ei_kube_object_create(draft->kind, draft->owner, doc, text.data, text.len);
        ei_kube_release(draft);
        ei_buf_release(&text);
        json_object_put(doc);
    } else if (w->old != NULL && ei_api_may_go(draft->kind, w->doc)) {
        ei_api_remove(w->api, w->old);
    } else {
        ei_api_store(w->api, draft);
    }
    return 0;
}

static struct ei_manager manager_of(const struct ei_write *w) {
    return (struct ei_manager){w->q->kind, w->q->manager, w->q->subresource, w->api->now_ms};
}

/* Takes w->doc on from where it conforms. An apply has recorded its manager already. */
static int finish(struct ei_write *w, bool applied) {
    struct ei_manager manager = manager_of(w);
    ei_kube_defaults(w->q->kind, w->doc);
    if (!applied && manager.name != NULL)
        ei_managers_update(&manager, w->old_doc, w->doc);
    if ((w->old == NULL ? check_new(w) : check_current(w)) != 0)
        return -1;
    ei_prepare_object(w);
    ei_validate_object(w->q->kind, (struct ei_spot){&w->check, w->doc, ""}, w->old_doc);
    if (refuse_invalid(w) != 0 || ei_admit_pod(w) != 0)
        return -1;
    if (w->q->kind == EI_KUBE_SERVICE &&
        (ei_admit_service(w) != 0 || ei_allocate_addresses(w) != 0 || refuse_invalid(w) != 0))
        return -1;
    if (manager.name != NULL && w->q->subresource[0] == '\0')
        ei_warn_unhonoured(w);
    return store(w);
}

/* ---- the scale subresource ---- */

json_object *ei_api_scale_of(const struct ei_kube_object *o) {
    static const char *const kept[] = {"metadata.name",
                                       "metadata.namespace",
                                       "metadata.uid",
                                       "metadata.resourceVersion",
                                       "metadata.creationTimestamp",
                                       "spec.replicas",
                                       "status.replicas"};
    json_object *doc = ei_kube_parse(o), *scale = json_object_new_object();
    struct ei_buf selector = {0};
    ei_doc_set_text(scale, "kind", "Scale");
    ei_doc_set_text(scale, "apiVersion", "autoscaling/v1");
    for (size_t i = 0; i < EI_ARRAY_LEN(kept); i++)
        ei_doc_carry(scale, doc, kept[i]);
    ei_selector_write(ei_doc_get(doc, "spec.selector"), &selector);
    ei_doc_set_text(scale, "status.selector", selector.data);
    json_object *out =
        ei_kube_conform(ei_kube_type_named("autoscaling.v1.Scale"), scale, NULL, NULL);
    ei_buf_release(&selector);
    json_object_put(scale);
    json_object_put(doc);
    return out;
}

static int replace(struct ei_write *w, json_object *body, bool patched) {
    if (read_body(w, body, patched) != 0)
        return -1;
    if (w->old == NULL)
        return ei_kube_resources[w->q->kind].put_creates && w->q->subresource[0] == '\0'
                   ? finish(w, false)
                   : ei_api_not_found(w->result, w->q->kind, w->q->name);
    if (!patched && !ei_doc_is(w->doc, "metadata.uid", "") &&
        !ei_doc_is(w->doc, "metadata.uid", w->old->uid))
        return ei_api_conflict(w->result, w->old, "the object was deleted and created again");
    if (is_scale(w)) {
        json_object *scale = w->doc;
        w->doc = ei_doc_copy(w->old_doc);
        ei_doc_carry(w->doc, scale, "metadata.resourceVersion");
        ei_doc_set_int(w->doc, "spec.replicas", ei_doc_int(scale, "spec.replicas", 0));
        json_object_put(scale);
    }
    return finish(w, false);
}

/* ---- the verbs ---- */

int ei_api_create(struct ei_api *api, const struct ei_api_request *q, json_object *body,
                  struct ei_api_result *result) {
    struct ei_write w;
    EI_ASSERT(q->name[0] == '\0');
    begin(&w, api, q, result);
    return end(&w, read_body(&w, body, false) != 0 ? -1 : finish(&w, false));
}

int ei_api_update(struct ei_api *api, const struct ei_api_request *q, json_object *body,
                  struct ei_api_result *result) {
    struct ei_write w;
    begin(&w, api, q, result);
    return end(&w, replace(&w, body, false));
}

static int refuse_conflicts(struct ei_write *w, json_object *conflicts) {
    size_t count = json_object_array_length(conflicts);
    (void)ei_api_fail(w->result, 409, "Conflict", "Apply failed with %zu conflict%s: ", count,
                      count > 1 ? "s" : "");
    EI_DOC_EACH(cause, conflicts, "") {
        ei_buf_printf(&w->result->message, "%s%s: %s", cause_index > 0 ? "\n" : "",
                      ei_doc_text(cause, "message"), ei_doc_text(cause, "field"));
    }
    w->result->details = json_object_new_object();
    ei_doc_set(w->result->details, "causes", json_object_get(conflicts));
    return -1;
}

static int apply(struct ei_write *w, json_object *config) {
    if (ei_doc_is(config, "kind", "") || ei_doc_is(config, "apiVersion", ""))
        return ei_api_fail(w->result, BAD_REQUEST,
                           "an applied configuration needs apiVersion and kind");
    if (ei_doc_get(config, "metadata.managedFields") != NULL)
        return ei_api_fail(w->result, BAD_REQUEST, "metadata.managedFields must be nil");
    struct ei_api_request strict = *w->q;
    const struct ei_api_request *q = w->q;
    strict.validation = EI_FIELDS_STRICT; /* a field that nobody knows can have no manager */
    w->q = &strict;
    int rc = read_body(w, config, false);
    w->q = q;
    if (rc != 0)
        return -1;
    struct ei_manager manager = manager_of(w);
    json_object *conflicts = json_object_new_array();
    json_object_put(w->doc);
    w->doc = ei_managers_apply(&manager, w->old_doc, config, conflicts);
    if (json_object_array_length(conflicts) > 0 && !q->force)
        rc = refuse_conflicts(w, conflicts);
    json_object_put(conflicts);
    if (w->old == NULL)
        ei_doc_set(w->doc, "metadata.resourceVersion", NULL);
    return rc != 0 || check_identity(w, w->doc) != 0 ? -1 : finish(w, true);
}

/* The object that a patch starts from; NULL if there is none. */
static json_object *patch_target(struct ei_write *w, enum ei_patch_type type) {
    if (w->old != NULL)
        return is_scale(w) ? ei_api_scale_of(w->old) : ei_doc_copy(w->old_doc);
    if (w->q->kind != EI_KUBE_RESOURCEQUOTA || type == EI_PATCH_JSON ||
        w->q->subresource[0] != '\0')
        return NULL;
    json_object *doc = json_object_new_object();
    ei_doc_set_text(doc, "metadata.name", w->q->name);
    ei_api_warn(w->result,
                "resourcequota \"%s\" did not exist and was created; Kubernetes would answer 404",
                w->q->name);
    return doc;
}

int ei_api_patch(struct ei_api *api, const struct ei_api_request *q, enum ei_patch_type type,
                 json_object *patch, struct ei_api_result *result) {
    struct ei_write w;
    struct ei_error e;
    begin(&w, api, q, result);
    if (type == EI_PATCH_APPLY && !is_scale(&w) && (w.old != NULL || q->subresource[0] == '\0'))
        return end(&w, apply(&w, patch));
    json_object *doc = patch_target(&w, type);
    if (doc == NULL)
        return end(&w, ei_api_not_found(result, q->kind, q->name));
    int rc = 0;
    if (type == EI_PATCH_JSON)
        rc = ei_patch_json(&doc, patch, &e);
    else if (type == EI_PATCH_STRATEGIC)
        rc = ei_patch_strategic(&doc, patch, body_type(&w), &e);
    else if (json_object_is_type(patch, json_type_object))
        ei_patch_merge(&doc, patch);
    else
        rc = ei_fail(&e, EI_USAGE, "a merge patch is a JSON object");
    if (rc != 0)
        (void)ei_api_fail(result, e.code == EI_INVALID ? 422 : 400,
                          e.code == EI_INVALID ? "Invalid" : "BadRequest", "%s", e.text);
    else if (w.old != NULL)
        rc = replace(&w, doc, true);
    else if ((rc = read_body(&w, doc, true)) == 0 && (rc = finish(&w, false)) == 0)
        result->status = 200; /* what clients expect of a patch */
    json_object_put(doc);
    return end(&w, rc);
}
