/* Reading and writing json-c trees by dotted paths such as "spec.template.metadata". The path ""
 * is the value itself. Every reader accepts NULL and a value of another type. */
#ifndef EIDER_TEXT_DOCUMENT_H
#define EIDER_TEXT_DOCUMENT_H

#include "foundation/base/buf.h"

#include <json-c/json.h>
#include <stdbool.h>
#include <stdint.h>

#define EI_DOC_DEPTH_MAX 64

/* Results are borrowed from the tree. */
json_object *ei_doc_get(json_object *doc, const char *path);   /* NULL if absent */
json_object *ei_doc_member(json_object *doc, const char *key); /* a key may contain dots */
const char *ei_doc_text(json_object *doc, const char *path);   /* "" if absent */
bool ei_doc_is(json_object *doc, const char *path, const char *text);
int64_t ei_doc_int(json_object *doc, const char *path, int64_t otherwise);
bool ei_doc_flag(json_object *doc, const char *path);                 /* false if absent */
size_t ei_doc_count(json_object *doc, const char *path);              /* of an array or object */
json_object *ei_doc_at(json_object *doc, const char *path, size_t i); /* NULL past the end */
/* The first element of an array whose `key` is this text, or NULL. */
json_object *ei_doc_find(json_object *doc, const char *path, const char *key, const char *text);

/* Loops over the elements of an array; `item` is declared by the macro. */
#define EI_DOC_EACH(item, doc, path)                                                               \
    for (json_object *item##_list = ei_doc_get(doc, path), *item = NULL,                           \
                     *item##_once = item##_list;                                                   \
         item##_once != NULL; item##_once = NULL)                                                  \
        for (size_t item##_index = 0; (item = ei_doc_at(item##_list, "", item##_index)) != NULL;   \
             item##_index++)

/* Loops over the members of an object: `member.key` and `member.val`. */
#define EI_DOC_MEMBERS(member, doc, path)                                                          \
    for (json_object_iter member = ei_doc_first_member(ei_doc_get(doc, path));                     \
         member.entry != NULL; member = ei_doc_next_member(member))
json_object_iter ei_doc_first_member(json_object *object);
json_object_iter ei_doc_next_member(json_object_iter member);

/* Writers create the objects on the way and take `value`. NULL removes the member. */
void ei_doc_set(json_object *doc, const char *path, json_object *value);
void ei_doc_set_text(json_object *doc, const char *path, const char *text);
void ei_doc_set_int(json_object *doc, const char *path, int64_t number);
void ei_doc_set_flag(json_object *doc, const char *path, bool flag);
void ei_doc_append(json_object *doc, const char *path, json_object *value);
json_object *ei_doc_object(json_object *doc, const char *path); /* borrowed; created if absent */

/* Sets the member unless it is there; takes `value` in both cases. */
void ei_doc_default(json_object *doc, const char *path, json_object *value);
/* Copies what `from` has at `path` to the same path, or removes it there. */
void ei_doc_carry(json_object *to, json_object *from, const char *path);
size_t ei_doc_depth(json_object *value); /* 1 for a value without parts */
bool ei_doc_same(json_object *a, json_object *b, const char *path);
bool ei_doc_has_text(json_object *doc, const char *path, const char *text); /* in an array */

json_object *ei_doc_copy(json_object *doc);              /* deep; NULL gives NULL */
json_object *ei_doc_parse(const char *text, size_t len); /* NULL unless it is one JSON value */
void ei_doc_write(json_object *doc, struct ei_buf *out); /* appends compact JSON */

#endif
