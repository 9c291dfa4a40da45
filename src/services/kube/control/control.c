/* Children, owner references and events of controllers. */
#include "services/kube/control/control.h"

#include "foundation/base/mem.h"
#include "services/kube/selector.h"

#include <ctype.h>
#include <stdlib.h>

void ei_look_again(struct ei_look *l, int64_t when_ms) {
    l->again_ms = EI_MIN(l->again_ms, when_ms);
}

void ei_look_event(struct ei_look *l, bool warning, const char *reason, const char *format, ...) {
    struct ei_buf message = {0}, source = {0};
    va_list ap;
    va_start(ap, format);
    ei_buf_vprintf(&message, format, ap);
    va_end(ap);
    for (const char *c = ei_kube_resources[l->o->kind].kind; *c != '\0'; c++)
        ei_buf_putc(&source, (char)tolower((unsigned char)*c));
    ei_buf_puts(&source, "-controller");
    ei_api_event(l->api, l->o, warning, source.data, reason, message.data);
    ei_buf_release(&message);
    ei_buf_release(&source);
}

void ei_look_own(const struct ei_look *l, json_object *child) {
    json_object *reference = ei_api_reference(l->o);
    ei_doc_set(reference, "namespace", NULL);
    ei_doc_set_flag(reference, "controller", true);
    ei_doc_set_flag(reference, "blockOwnerDeletion", true);
    ei_doc_append(child, "metadata.ownerReferences", reference);
}

static void drop_element(json_object *list, const char *key, const char *text) {
    for (size_t i = ei_doc_count(list, ""); i-- > 0;)
        if (ei_doc_is(ei_doc_at(list, "", i), key, text))
            (void)json_object_array_del_idx(list, i, 1);
}

void ei_drop_reference(struct ei_api *api, const struct ei_kube_object *o, const char *uid) {
    json_object *doc = ei_kube_parse(o);
    drop_element(ei_doc_get(doc, "metadata.ownerReferences"), "uid", uid);
    (void)ei_api_put(api, o->kind, o->owner, doc);
    json_object_put(doc);
}

void ei_drop_condition(json_object *status, const char *type) {
    drop_element(ei_doc_get(status, "conditions"), "type", type);
}

static const struct ei_kube_object *adopt(struct ei_look *l, const struct ei_kube_object *o) {
    json_object *doc = ei_kube_parse(o);
    drop_element(ei_doc_get(doc, "metadata.ownerReferences"), "uid", l->o->uid);
    ei_look_own(l, doc);
    o = ei_api_put(l->api, o->kind, o->owner, doc);
    json_object_put(doc);
    return o;
}

bool ei_may_own(const struct ei_kube_object *owner, const struct ei_kube_object *o) {
    return owner->ns[0] == '\0' || strcmp(owner->ns, o->ns) == 0;
}

/* What it controls, and the orphans that its selector matches. */
static struct ei_object_list candidates(const struct ei_look *l, enum ei_kube_kind kind,
                                        json_object *selector) {
    const struct ei_map *dependents = ei_objects_dependents(&l->api->objects, l->o->uid);
    const struct ei_map *orphans = ei_objects_orphans(&l->api->objects, kind, l->o->ns);
    struct ei_object_list found = {0};
    for (size_t i = 0; i < dependents->count; i++) {
        const struct ei_kube_object *o = dependents->entries[i].value;
        if (o->kind == kind && ei_may_own(l->o, o) && strcmp(o->controller, l->o->uid) == 0)
            ei_object_list_add(&found, o);
    }
    for (size_t i = 0; selector != NULL && i < orphans->count; i++) {
        const struct ei_kube_object *o = orphans->entries[i].value;
        if (!o->deleting && ei_selector_matches(selector, o->labels))
            ei_object_list_add(&found, o);
    }
    if (l->o->kind != EI_KUBE_REPLICASET) /* which has the most children, and needs no order */
        ei_object_list_sort(&found, ei_object_order);
    return found;
}

/* Another user's objects never count, whatever their labels and references say. */
struct ei_object_list ei_look_children(struct ei_look *l, enum ei_kube_kind kind,
                                       json_object *label_selector) {
    json_object *selector =
        label_selector != NULL && !l->o->deleting ? ei_selector_from(label_selector) : NULL;
    struct ei_object_list all = candidates(l, kind, selector), children = {0};
    for (size_t i = 0, changed = 0; i < all.count; i++) {
        const struct ei_kube_object *o = all.items[i];
        bool orphan = o->controller[0] == '\0';
        if (strcmp(o->owner, l->o->owner) != 0)
            continue;
        bool matches = ei_selector_matches(selector, o->labels);
        /* The changes bring on another look. An orphan that has to wait for it counts already. */
        bool changes =
            (orphan || !matches) && (changed++ < EI_CONTROL_BURST || kind != EI_KUBE_POD);
        if (matches)
            ei_object_list_add(&children, changes ? adopt(l, o) : o);
        else if (changes)
            ei_drop_reference(l->api, o, l->o->uid);
    }
    free(all.items);
    json_object_put(selector);
    return children;
}

json_object *ei_from_template(json_object *template) {
    json_object *doc = json_object_new_object();
    ei_doc_carry(doc, template, "metadata.labels");
    ei_doc_carry(doc, template, "metadata.annotations");
    ei_doc_carry(doc, template, "metadata.finalizers");
    ei_doc_carry(doc, template, "spec");
    return doc;
}

const struct ei_kube_object *ei_look_create(struct ei_look *l, enum ei_kube_kind kind,
                                            json_object *doc, struct ei_buf *why) {
    struct ei_api_request q = {
        .kind = kind, .ns = l->o->ns, .name = "", .subresource = "", .owner = l->o->owner};
    struct ei_api_result result = {0};
    ei_look_own(l, doc);
    if (ei_api_create(l->api, &q, doc, &result) != 0) {
        /* Without the generated name, so that a repeated refusal is the same event. */
        const char *text = result.message.data + result.subject_bytes;
        ei_look_event(l, true, "FailedCreate", "Error creating a %s: %s",
                      ei_kube_resources[kind].kind, text);
        ei_look_again(l, l->api->now_ms + EI_CONTROL_RETRY_MS);
        if (why != NULL)
            ei_buf_printf(why, "creating a %s is %s", ei_kube_resources[kind].kind, text);
    }
    const struct ei_kube_object *child = result.object;
    ei_api_result_release(&result);
    json_object_put(doc);
    return child;
}

bool ei_pod_is_active(const struct ei_kube_object *pod) {
    return !pod->deleting && pod->pod->phase < EI_POD_SUCCEEDED;
}

static const struct ei_kube_object *element(const void *item) {
    return *(const struct ei_kube_object *const *)item;
}

int ei_oldest_first(const void *a, const void *b) {
    const struct ei_kube_object *x = element(a), *y = element(b);
    return x->created_ms != y->created_ms ? (x->created_ms < y->created_ms ? -1 : 1)
                                          : strcmp(x->name, y->name);
}

int ei_least_useful_first(const void *a, const void *b) {
    const struct ei_pod_summary *x = element(a)->pod, *y = element(b)->pod;
    const int64_t keys[][2] = {{x->node[0] != '\0', y->node[0] != '\0'},
                               {x->phase, y->phase},
                               {x->ready, y->ready},
                               {x->ready ? -x->ready_ms : 0, y->ready ? -y->ready_ms : 0},
                               {-x->restarts, -y->restarts}};
    for (size_t i = 0; i < EI_ARRAY_LEN(keys); i++)
        if (keys[i][0] != keys[i][1])
            return keys[i][0] < keys[i][1] ? -1 : 1;
    return ei_oldest_first(b, a);
}
