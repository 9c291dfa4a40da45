/* Patterns over the tree, as Hadoop's and DuckDB's users write them. */
#include "base/mem.h"
#include "names/tree.h"

#include <fnmatch.h>
#include <stdlib.h>

#define ALTERNATIVES_MAX 1000

struct matching {
    const struct ei_names *n;
    const struct ei_names_user *who;
    ei_names_each each;
    void *data;
    struct ei_error *e;
    unsigned alternatives;
};

static int below(const struct matching *m, const struct ei_name *at, const char *pattern) {
    char name[EI_NAME_BYTES_MAX + 1];
    const char *rest = pattern;
    if (!ei_path_next(&rest, name))
        return rest != NULL ? m->each(m->data, at, m->e) : 0;
    if (at->sums == NULL)
        return 0;
    bool plain = strpbrk(name, "*?[\\") == NULL, deep = strcmp(name, "**") == 0;
    if (ei_name_may(at, m->who, plain ? EI_NAME_PASS : EI_NAME_PASS | EI_NAME_READ, m->e) != 0)
        return -1;
    if (plain)
        return ei_name_child(at, name) != NULL ? below(m, ei_name_child(at, name), rest) : 0;
    int rc = deep ? below(m, at, rest[0] != '\0' ? rest : "*") : 0;
    for (uint32_t i = 0; rc == 0 && i < at->count; i++)
        if (deep || fnmatch(name, at->children[i]->name, 0) == 0)
            rc = below(m, at->children[i], deep ? pattern : rest);
    return rc;
}

/* The comma or brace that ends the alternative which begins here; NULL if there is none. */
static const char *alternative_end(const char *at) {
    for (int depth = 0; *at != '\0'; at++) {
        if (depth == 0 && (*at == ',' || *at == '}'))
            return at;
        depth += (*at == '{') - (*at == '}');
    }
    return NULL;
}

static int with_braces(struct matching *m, const char *pattern) {
    const char *open = strchr(pattern, '{'), *close = open;
    while (close != NULL && *close != '}')
        close = alternative_end(close + 1);
    if (++m->alternatives > ALTERNATIVES_MAX)
        return ei_fail(m->e, EI_LIMIT, "a pattern has %d alternatives at most", ALTERNATIVES_MAX);
    const char *deep = strstr(pattern, "/**");
    if (close == NULL && deep != NULL && strstr(deep + 1, "/**") != NULL)
        return ei_fail(m->e, EI_INVALID, "`%s': a pattern has ** once at most", pattern);
    if (close == NULL)
        return below(m, m->n->root, pattern);
    int rc = 0;
    for (const char *at = open; rc == 0 && at != close;) {
        const char *end = alternative_end(++at);
        char *one = ei_asprintf("%.*s%.*s%s", (int)(open - pattern), pattern, (int)(end - at), at,
                                close + 1);
        rc = with_braces(m, one);
        free(one);
        at = end;
    }
    return rc;
}

int ei_names_match(const struct ei_names *n, const struct ei_names_user *who, const char *pattern,
                   ei_names_each each, void *data, struct ei_error *e) {
    const struct ei_name *at = ei_names_find(n, who, pattern, NULL);
    if (at != NULL || n->root == NULL)
        return at != NULL ? each(data, at, e) : 0;
    return with_braces(&(struct matching){n, who, each, data, e, 0}, pattern);
}
