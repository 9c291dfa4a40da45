/* Storing objects, remembering the changes, events, and the results of requests. */
#include "services/kube/api.h"

#include "foundation/base/mem.h"
#include "foundation/base/utf8.h"
#include "services/kube/cursor.h"
#include "services/kube/usage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define EVENT_MESSAGE_MAX 1024 /* bytes */

/* ---- results ---- */

void ei_api_result_release(struct ei_api_result *result) {
    ei_buf_release(&result->message);
    json_object_put(result->details);
    json_object_put(result->warnings);
    ei_kube_release(result->object);
    *result = (struct ei_api_result){0};
}

int ei_api_fail(struct ei_api_result *result, int status, const char *reason, const char *format,
                ...) {
    va_list ap;
    result->status = status;
    result->reason = reason;
    result->subject_bytes = 0;
    ei_buf_clear(&result->message);
    va_start(ap, format);
    ei_buf_vprintf(&result->message, format, ap);
    va_end(ap);
    return -1;
}

void ei_api_describe(struct ei_api_result *result, enum ei_kube_kind kind, const char *name) {
    const struct ei_kube_resource *r = &ei_kube_resources[kind];
    json_object_put(result->details);
    result->details = json_object_new_object();
    ei_doc_set_text(result->details, "name", name[0] != '\0' ? name : NULL);
    ei_doc_set_text(result->details, "group", r->group[0] != '\0' ? r->group : NULL);
    ei_doc_set_text(result->details, "kind", r->plural);
}

int ei_api_not_found(struct ei_api_result *result, enum ei_kube_kind kind, const char *name) {
    ei_api_describe(result, kind, name);
    return ei_api_fail(result, 404, "NotFound", "%s \"%s\" not found",
                       ei_kube_resources[kind].qualified, name);
}

int ei_api_forbid(struct ei_api_result *result, enum ei_kube_kind kind, const char *name,
                  const char *format, ...) {
    va_list ap;
    ei_api_describe(result, kind, name);
    (void)ei_api_fail(result, 403, "Forbidden", "%s", ei_kube_resources[kind].qualified);
    if (name[0] != '\0')
        ei_buf_printf(&result->message, " \"%s\"", name);
    ei_buf_puts(&result->message, " is ");
    result->subject_bytes = result->message.len;
    ei_buf_puts(&result->message, "forbidden: ");
    va_start(ap, format);
    ei_buf_vprintf(&result->message, format, ap);
    va_end(ap);
    return -1;
}

void ei_api_warn(struct ei_api_result *result, const char *format, ...) {
    struct ei_buf text = {0};
    va_list ap;
    va_start(ap, format);
    ei_buf_vprintf(&text, format, ap);
    va_end(ap);
    if (result->warnings == NULL)
        result->warnings = json_object_new_array();
    ei_doc_append(result->warnings, "", json_object_new_string(text.data));
    ei_buf_release(&text);
}

/* ---- changes ---- */

static size_t bytes_of(const struct ei_kube_change *c) {
    return c->before != NULL ? c->before->json_len : 0;
}

static void note_change(struct ei_api *api, const struct ei_kube_object *before,
                        const struct ei_kube_object *after) {
    struct ei_kube_change change = {ei_kube_retain(before), ei_kube_retain(after)};
    EI_GROW(api->changes, api->change_count, api->change_capacity);
    api->changes[api->change_count++] = change;
    api->change_bytes += bytes_of(&change);
}

const struct ei_kube_change *ei_api_change(const struct ei_api *api, uint64_t revision) {
    uint64_t age = api->objects.revision - revision;
    return revision <= api->objects.revision && age < api->change_count
               ? &api->changes[api->change_count - 1 - age]
               : NULL;
}

static void forget_change(struct ei_api *api, const struct ei_kube_change *c) {
    api->change_bytes -= bytes_of(c);
    ei_kube_release(c->before);
    ei_kube_release(c->after);
}

void ei_api_forget_changes(struct ei_api *api, uint64_t read_revision) {
    size_t gone = 0, unread = (size_t)(api->objects.revision - read_revision);
    if (api->change_count < EI_KUBE_CHANGES_KEPT + EI_KUBE_CHANGES_KEPT / 8 &&
        api->change_bytes <= EI_KUBE_CHANGES_BYTES)
        return;
    for (struct ei_kube_cursor *c = LIST_FIRST(&api->cursors); c != NULL; c = LIST_NEXT(c, link))
        ei_kube_cursor_catch_up(c);
    while (api->change_count - gone > unread && (api->change_count - gone > EI_KUBE_CHANGES_KEPT ||
                                                 api->change_bytes > EI_KUBE_CHANGES_BYTES))
        forget_change(api, &api->changes[gone++]);
    api->change_count -= gone;
    memmove(api->changes, api->changes + gone, api->change_count * sizeof *api->changes);
}

void ei_api_release(struct ei_api *api) {
    for (size_t i = 0; i < api->change_count; i++)
        forget_change(api, &api->changes[i]);
    free(api->changes);
    ei_usage_release(&api->usage);
    ei_objects_release(&api->objects);
    ei_buf_release(&api->command);
    *api = (struct ei_api){0};
}

/* ---- storing ---- */

void ei_api_stamp(struct ei_api *api, enum ei_kube_kind kind, json_object *doc) {
    uint64_t high = ei_rng_next(&api->rng), low = ei_rng_next(&api->rng);
    char uid[40];
    (void)snprintf(uid, sizeof uid, "%08x-%04x-4%03x-%04x-%012" PRIx64, (unsigned)(high >> 32),
                   (unsigned)(high >> 16) & 0xffff, (unsigned)high & 0xfff,
                   (unsigned)(low >> 50) | 0x8000, low & 0xffffffffffff);
    ei_doc_set_text(doc, "kind", ei_kube_resources[kind].kind);
    ei_doc_set_text(doc, "apiVersion", ei_kube_resources[kind].api_version);
    ei_doc_set_text(doc, "metadata.uid", uid);
    ei_doc_set_time(doc, "metadata.creationTimestamp", api->now_ms);
    ei_doc_set_int(doc, "metadata.generation", ei_kube_resources[kind].generation);
    ei_doc_set(doc, "metadata.deletionTimestamp", NULL);
    ei_doc_set(doc, "metadata.deletionGracePeriodSeconds", NULL);
}

void ei_api_random_suffix(struct ei_api *api, struct ei_buf *name) {
    static const char LETTERS[] = "bcdfghjklmnpqrstvwxz2456789"; /* they spell no words */
    for (int i = 0; i < 5; i++)
        ei_buf_putc(name, LETTERS[ei_rng_below(&api->rng, sizeof LETTERS - 1)]);
}

/* The text is made once, with the next revision, and compared around that number. */
static bool differs_only_in_revision(const struct ei_kube_object *old, const struct ei_buf *text) {
    static const char KEY[] = "\"resourceVersion\":\"";
    const char *key = strstr(text->data, KEY); /* the first one is that of the metadata */
    size_t head = (size_t)(key - text->data) + strlen(KEY);
    return old->json_len > head && memcmp(old->json, text->data, head) == 0 &&
           strcmp(strchr(old->json + head, '"'), strchr(text->data + head, '"')) == 0;
}

const struct ei_kube_object *ei_api_draft(struct ei_api *api, enum ei_kube_kind kind,
                                          const char *owner, json_object *doc) {
    struct ei_buf text = {0};
    ei_buf_printf(&text, "%" PRIu64, api->objects.revision + 1);
    ei_doc_set_text(doc, "metadata.resourceVersion", text.data);
    json_object *stored = ei_kube_conform(ei_kube_type_of(kind), doc, NULL, NULL);
    const struct ei_kube_object *o =
        ei_objects_by_uid(&api->objects, ei_doc_text(stored, "metadata.uid"));
    ei_buf_clear(&text);
    ei_doc_write(stored, &text);
    if (o != NULL && differs_only_in_revision(o, &text))
        o = ei_kube_retain(o);
    else if (stored != NULL && ei_utf8_valid(text.data, text.len))
        o = ei_kube_object_create(kind, owner, stored, text.data, text.len);
    else
        o = NULL;
    json_object_put(stored);
    ei_buf_release(&text);
    return o;
}

void ei_api_store(struct ei_api *api, const struct ei_kube_object *draft) {
    const struct ei_kube_object *old =
        ei_objects_find(&api->objects, draft->kind, draft->ns, draft->name);
    if (old == draft)
        return;
    note_change(api, old, draft);
    ei_objects_put(&api->objects, draft, &api->command);
}

const struct ei_kube_object *ei_api_put(struct ei_api *api, enum ei_kube_kind kind,
                                        const char *owner, json_object *doc) {
    const struct ei_kube_object *o = ei_api_draft(api, kind, owner, doc);
    if (o != NULL)
        ei_api_store(api, o);
    ei_kube_release(o);
    return o;
}

void ei_api_remove(struct ei_api *api, const struct ei_kube_object *o) {
    note_change(api, o, NULL);
    ei_usage_forget(&api->usage, o->uid);
    ei_objects_remove(&api->objects, o, &api->command);
}

/* ---- events ---- */

json_object *ei_api_reference(const struct ei_kube_object *o) {
    json_object *reference = json_object_new_object();
    ei_doc_set_text(reference, "kind", ei_kube_resources[o->kind].kind);
    ei_doc_set_text(reference, "apiVersion", ei_kube_resources[o->kind].api_version);
    ei_doc_set_text(reference, "namespace", o->ns[0] != '\0' ? o->ns : NULL);
    ei_doc_set_text(reference, "name", o->name);
    ei_doc_set_text(reference, "uid", o->uid);
    return reference;
}

/* Messages quote programs, so they may be long and need not be UTF-8. */
static json_object *clean_text(const char *text) {
    struct ei_buf quoted = {0};
    ei_buf_json_string(&quoted, text, strnlen(text, EVENT_MESSAGE_MAX));
    json_object *value = ei_doc_parse(quoted.data, quoted.len);
    ei_buf_release(&quoted);
    return value;
}

/* The name is a hash of what the event says, so a repetition finds the first one. */
void ei_api_event(struct ei_api *api, const struct ei_kube_object *about, bool warning,
                  const char *source, const char *reason, const char *message) {
    const char *ns = about->ns[0] != '\0' ? about->ns : "default";
    const struct ei_kube_object *home = ei_objects_find(&api->objects, EI_KUBE_NAMESPACE, "", ns);
    if (home == NULL || home->deleting)
        return;
    char *said = ei_asprintf("%s %s %s", about->uid, reason, message);
    char *name = ei_asprintf("%.230s.%016" PRIx64, about->name, ei_hash_bytes(said, strlen(said)));
    const struct ei_kube_object *old = ei_objects_find(&api->objects, EI_KUBE_EVENT, ns, name);
    json_object *doc = old != NULL ? ei_kube_parse(old) : json_object_new_object();
    if (old == NULL) {
        ei_api_stamp(api, EI_KUBE_EVENT, doc);
        ei_doc_set_text(doc, "metadata.namespace", ns);
        ei_doc_set_text(doc, "metadata.name", name);
        ei_doc_set(doc, "involvedObject", ei_api_reference(about));
        ei_doc_set_text(doc, "reason", reason);
        ei_doc_set(doc, "message", clean_text(message));
        ei_doc_set_text(doc, "source.component", source);
        ei_doc_set_text(doc, "reportingComponent", source);
        ei_doc_set_text(doc, "type", warning ? "Warning" : "Normal");
        ei_doc_set_time(doc, "firstTimestamp", api->now_ms);
    }
    if (old == NULL || ei_doc_time(doc, "lastTimestamp") / 1000 != api->now_ms / 1000) {
        ei_doc_set_int(doc, "count", EI_MIN(ei_doc_int(doc, "count", 0) + 1, INT32_MAX));
        ei_doc_set_time(doc, "lastTimestamp", api->now_ms);
        (void)ei_api_put(api, EI_KUBE_EVENT, about->owner, doc);
    }
    json_object_put(doc);
    free(name);
    free(said);
}
