/* Paths in json-c trees. */
#include "storage/text/document.h"

#include "foundation/base/mem.h"

#include <string.h>

#define KEY_BYTES 64 /* paths are ours, so their keys are short */

/* Copies the first key of a path and returns the rest, or NULL after the last key. */
static const char *first_key(const char *path, char key[KEY_BYTES]) {
    size_t len = strcspn(path, "."), kept = EI_MIN(len, (size_t)KEY_BYTES - 1);
    memcpy(key, path, kept);
    key[kept] = '\0';
    return path[len] == '.' ? path + len + 1 : NULL;
}

json_object *ei_doc_member(json_object *doc, const char *key) {
    return json_object_is_type(doc, json_type_object) ? json_object_object_get(doc, key) : NULL;
}

json_object *ei_doc_get(json_object *doc, const char *path) {
    char key[KEY_BYTES];
    while (doc != NULL && path != NULL && path[0] != '\0') {
        path = first_key(path, key);
        doc = ei_doc_member(doc, key);
    }
    return doc;
}

const char *ei_doc_text(json_object *doc, const char *path) {
    json_object *value = ei_doc_get(doc, path);
    return json_object_is_type(value, json_type_string) ? json_object_get_string(value) : "";
}

bool ei_doc_is(json_object *doc, const char *path, const char *text) {
    return strcmp(ei_doc_text(doc, path), text) == 0;
}

int64_t ei_doc_int(json_object *doc, const char *path, int64_t otherwise) {
    json_object *value = ei_doc_get(doc, path);
    return json_object_is_type(value, json_type_int) ? json_object_get_int64(value) : otherwise;
}

bool ei_doc_flag(json_object *doc, const char *path) {
    json_object *value = ei_doc_get(doc, path);
    return json_object_is_type(value, json_type_boolean) && json_object_get_boolean(value);
}

size_t ei_doc_count(json_object *doc, const char *path) {
    json_object *value = ei_doc_get(doc, path);
    if (json_object_is_type(value, json_type_object))
        return (size_t)json_object_object_length(value);
    return json_object_is_type(value, json_type_array) ? json_object_array_length(value) : 0;
}

json_object *ei_doc_at(json_object *doc, const char *path, size_t i) {
    json_object *list = ei_doc_get(doc, path);
    return json_object_is_type(list, json_type_array) ? json_object_array_get_idx(list, i) : NULL;
}

json_object *ei_doc_find(json_object *doc, const char *path, const char *key, const char *text) {
    EI_DOC_EACH(item, doc, path) {
        if (ei_doc_is(item, key, text))
            return item;
    }
    return NULL;
}

bool ei_doc_has_text(json_object *doc, const char *path, const char *text) {
    return ei_doc_find(doc, path, "", text) != NULL;
}

static json_object_iter member_at(struct lh_entry *entry) {
    if (entry == NULL)
        return (json_object_iter){0};
    return (json_object_iter){lh_entry_k(entry), lh_entry_v(entry), entry};
}

json_object_iter ei_doc_first_member(json_object *object) {
    bool has = json_object_is_type(object, json_type_object);
    return member_at(has ? json_object_get_object(object)->head : NULL);
}

json_object_iter ei_doc_next_member(json_object_iter member) {
    return member_at(member.entry->next);
}

bool ei_doc_same(json_object *a, json_object *b, const char *path) {
    return json_object_equal(ei_doc_get(a, path), ei_doc_get(b, path));
}

size_t ei_doc_depth(json_object *value) {
    size_t deepest = 0;
    EI_DOC_MEMBERS(member, value, "") {
        size_t depth = ei_doc_depth(member.val);
        deepest = EI_MAX(deepest, depth);
    }
    for (size_t i = 0; json_object_is_type(value, json_type_array) && i < ei_doc_count(value, "");
         i++) {
        size_t depth = ei_doc_depth(ei_doc_at(value, "", i));
        deepest = EI_MAX(deepest, depth);
    }
    return deepest + 1;
}

/* ---- writing ---- */

static json_object *child(json_object *doc, const char *key) {
    json_object *value = ei_doc_member(doc, key);
    if (!json_object_is_type(value, json_type_object)) {
        value = json_object_new_object();
        (void)json_object_object_add(doc, key, value);
    }
    return value;
}

json_object *ei_doc_object(json_object *doc, const char *path) {
    char key[KEY_BYTES];
    while (path != NULL && path[0] != '\0') {
        path = first_key(path, key);
        doc = child(doc, key);
    }
    return doc;
}

void ei_doc_set(json_object *doc, const char *path, json_object *value) {
    char key[KEY_BYTES];
    while ((path = first_key(path, key)) != NULL)
        doc = value != NULL ? child(doc, key) : ei_doc_member(doc, key);
    if (value != NULL)
        (void)json_object_object_add(doc, key, value);
    else if (json_object_is_type(doc, json_type_object))
        json_object_object_del(doc, key);
}

void ei_doc_set_text(json_object *doc, const char *path, const char *text) {
    ei_doc_set(doc, path, text != NULL ? json_object_new_string(text) : NULL);
}

void ei_doc_set_int(json_object *doc, const char *path, int64_t number) {
    ei_doc_set(doc, path, json_object_new_int64(number));
}

void ei_doc_set_flag(json_object *doc, const char *path, bool flag) {
    ei_doc_set(doc, path, json_object_new_boolean(flag));
}

void ei_doc_default(json_object *doc, const char *path, json_object *value) {
    if (ei_doc_get(doc, path) == NULL)
        ei_doc_set(doc, path, value);
    else
        json_object_put(value);
}

void ei_doc_carry(json_object *to, json_object *from, const char *path) {
    ei_doc_set(to, path, ei_doc_copy(ei_doc_get(from, path)));
}

void ei_doc_append(json_object *doc, const char *path, json_object *value) {
    json_object *list = ei_doc_get(doc, path);
    if (!json_object_is_type(list, json_type_array)) {
        list = json_object_new_array_ext(4);
        ei_doc_set(doc, path, list);
    }
    (void)json_object_array_add(list, value);
}

/* ---- text ---- */

json_object *ei_doc_copy(json_object *doc) {
    json_object *copy = NULL;
    if (doc != NULL)
        (void)json_object_deep_copy(doc, &copy, NULL);
    return copy;
}

json_object *ei_doc_parse(const char *text, size_t len) {
    if (len == 0 || len > INT32_MAX)
        return NULL;
    json_tokener *tokener = json_tokener_new_ex(EI_DOC_DEPTH_MAX);
    json_tokener_set_flags(tokener, JSON_TOKENER_STRICT | JSON_TOKENER_VALIDATE_UTF8);
    json_object *doc = json_tokener_parse_ex(tokener, text, (int)len);
    if (doc == NULL && json_tokener_get_error(tokener) == json_tokener_continue)
        doc = json_tokener_parse_ex(tokener, "", 1); /* a number ends only with the text */
    json_tokener_free(tokener);
    return doc;
}

void ei_doc_write(json_object *doc, struct ei_buf *out) {
    size_t len = 0;
    const char *text = json_object_to_json_string_length(
        doc, JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE, &len);
    ei_buf_append(out, text, len);
}
