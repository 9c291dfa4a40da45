/* What Kubernetes objects add to JSON documents: annotations, times, conditions and YAML. */
#ifndef EIDER_KUBE_JSON_H
#define EIDER_KUBE_JSON_H

#include "storage/text/document.h"

const char *ei_doc_annotation(json_object *object, const char *key); /* "" if absent */
/* NULL removes the annotation. */
void ei_doc_annotate(json_object *object, const char *key, const char *text);

#define EI_DOC_TIME_BYTES 32
bool ei_doc_parse_time(const char *text, int64_t *unix_us);
void ei_doc_format_time(int64_t unix_us, bool micro, char out[EI_DOC_TIME_BYTES]);
int64_t ei_doc_time(json_object *doc, const char *path); /* Unix milliseconds; 0 if absent */
void ei_doc_set_time(json_object *doc, const char *path, int64_t unix_ms); /* RFC 3339, seconds */
/* One document without aliases, or NULL. */
json_object *ei_doc_parse_yaml(const char *text, size_t len);

/* Sets the condition `type` in status.conditions. Its lastTransitionTime moves only when `status`
 * changes. `reason` and `message` may be NULL. Returns the condition, borrowed. */
json_object *ei_doc_set_condition(json_object *status, const char *type, bool holds,
                                  const char *reason, const char *message, int64_t now_ms);

#endif
