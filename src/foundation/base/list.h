/* Lists and strings that live in an arena. A list has the shape {items, count}; zeroed is empty. */
#ifndef EIDER_BASE_LIST_H
#define EIDER_BASE_LIST_H

#include "foundation/base/arena.h"

struct ei_strings { /* a list of names, or the parts of a dotted one */
    const char **items;
    size_t count;
};

struct ei_option {
    const char *key, *value;
};
struct ei_options {
    struct ei_option *items;
    size_t count;
};

/* Makes room for one more item in an array that only this function has grown. */
void *ei_list_grow(struct ei_arena *a, const void *items, size_t count, size_t size_bytes);
/* A list that was copied must not be appended to through both copies. */
#define EI_LIST_ADD(arena, list, item)                                                             \
    do {                                                                                           \
        __typeof__(*(list)->items) added_ = (item);                                                \
        (list)->items = ei_list_grow((arena), (list)->items, (list)->count, sizeof added_);        \
        (list)->items[(list)->count++] = added_;                                                   \
    } while (0)

struct ei_strings ei_strings_copy(struct ei_arena *a, struct ei_strings list);
struct ei_options ei_options_copy(struct ei_arena *a, struct ei_options list);

char *ei_arena_strdup(struct ei_arena *a, const char *text); /* NULL gives NULL */
char *ei_arena_adopt(struct ei_arena *a, char *text);        /* the same, and frees the text */
char *ei_arena_lower(struct ei_arena *a, const char *text);
char *ei_arena_printf(struct ei_arena *a, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
const char *ei_quoted_name(struct ei_arena *a, const char *name);   /* for SQL; NULL gives "" */
const char *ei_quoted_string(struct ei_arena *a, const char *text); /* for SQL; NULL gives NULL */

#endif
