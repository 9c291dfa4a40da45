/* Lists and strings that live in an arena. */
#include "foundation/base/list.h"

#include "foundation/base/buf.h"

#include <stdlib.h>
#include <string.h>

/* The capacity is the next power of two, so it need not be stored. */
void *ei_list_grow(struct ei_arena *a, const void *items, size_t count, size_t size_bytes) {
    if ((count & (count - 1)) != 0)
        return (void *)items;
    void *larger = ei_arena_calloc(a, count == 0 ? 1 : 2 * count, size_bytes);
    if (count > 0)
        memcpy(larger, items, count * size_bytes);
    return larger;
}

struct ei_strings ei_strings_copy(struct ei_arena *a, struct ei_strings list) {
    struct ei_strings copy = {0};
    for (size_t i = 0; i < list.count; i++)
        EI_LIST_ADD(a, &copy, ei_arena_strdup(a, list.items[i]));
    return copy;
}

struct ei_options ei_options_copy(struct ei_arena *a, struct ei_options list) {
    struct ei_options copy = {0};
    for (size_t i = 0; i < list.count; i++) {
        const struct ei_option option = {ei_arena_strdup(a, list.items[i].key),
                                         ei_arena_strdup(a, list.items[i].value)};
        EI_LIST_ADD(a, &copy, option);
    }
    return copy;
}

char *ei_arena_strdup(struct ei_arena *a, const char *text) {
    return text != NULL ? ei_arena_strndup(a, text, strlen(text)) : NULL;
}

char *ei_arena_adopt(struct ei_arena *a, char *text) {
    char *copy = ei_arena_strdup(a, text);
    free(text);
    return copy;
}

char *ei_arena_lower(struct ei_arena *a, const char *text) {
    char *copy = ei_arena_strndup(a, text, strlen(text));
    for (char *p = copy; *p != '\0'; p++)
        *p = *p >= 'A' && *p <= 'Z' ? (char)(*p - 'A' + 'a') : *p;
    return copy;
}

char *ei_arena_printf(struct ei_arena *a, const char *fmt, ...) {
    struct ei_buf text = {0};
    va_list ap;
    va_start(ap, fmt);
    ei_buf_vprintf(&text, fmt, ap);
    va_end(ap);
    return ei_arena_adopt(a, ei_buf_steal(&text));
}

const char *ei_quoted_name(struct ei_arena *a, const char *name) {
    struct ei_buf sql = {0};
    if (name != NULL)
        ei_buf_sql_ident(&sql, name);
    return ei_arena_adopt(a, ei_buf_steal(&sql));
}

const char *ei_quoted_string(struct ei_arena *a, const char *text) {
    struct ei_buf sql = {0};
    if (text != NULL)
        ei_buf_sql_string(&sql, text);
    return ei_arena_adopt(a, sql.data);
}
