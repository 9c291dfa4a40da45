/* Folders that are read or written, and the columns that names key=value in them make. */
#include "base/mem.h"
#include "model/shelf.h"
#include "spark/internal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static int kind_of(const char *value) {
    char *end;
    errno = 0;
    long long n = strtoll(value, &end, 10);
    bool whole = *end == '\0' && end != value && errno == 0;
    if (strcmp(value, "__HIVE_DEFAULT_PARTITION__") == 0 ||
        (whole && n <= INT32_MAX && n >= INT32_MIN))
        return EI_SPARK_PART_INT;
    (void)strtod(value, &end);
    return *end == '\0' && strspn(value, "+-.0123456789eE") == strlen(value) ? EI_SPARK_PART_REAL
                                                                             : EI_SPARK_PART_TEXT;
}

/* The outermost folders of a name say where it stands, and all of these what it is. */
void ei_spark_part_note(struct ei_arena *a, struct ei_spark_part **parts, const char *name,
                        size_t len, unsigned depth) {
    struct ei_spark_part *p = *parts;
    while (p != NULL && (strncmp(p->name, name, len) != 0 || p->name[len] != '\0'))
        p = p->next;
    if (p == NULL) {
        p = ei_arena_calloc(a, 1, sizeof *p);
        p->next = *parts;
        p->name = ei_arena_strndup(a, name, len);
        p->depth = depth;
        *parts = p;
    }
    if (p->depth == depth)
        p->kind = EI_MAX((int)p->kind, kind_of(name + len + 1));
}

/* What lies elsewhere is asked for by a query, as columns are. */
int ei_spark_folder(struct ei_spark_reader *r, const char *path,
                    const struct ei_spark_part **parts) {
    const struct ei_spark_ask *ask = r->ask;
    if (!ei_is_far(path)) {
        bool folder = ask->folder != NULL && ask->folder(ask->data, path);
        if (folder && parts != NULL && ask->parts != NULL)
            *parts = ask->parts(ask->data, path);
        return folder;
    }
    size_t len = strlen(path);
    while (path[len - 1] == '/' && len > ei_uri_prefix(path))
        len--;
    if (strpbrk(path, "*?[{") != NULL)
        return 0;
    const struct ei_spark_scan *found = ei_spark_rows(
        r, ei_spark_text(r, "SELECT DISTINCT regexp_replace(file, '[^/]*$', ''), '' FROM glob(%s)",
                         ei_spark_quoted(r, ei_spark_text(r, "%.*s/**", (int)len, path))));
    struct ei_spark_part *all = NULL;
    for (size_t i = 0; found != NULL && i < found->count; i++) {
        char *rest =
                 ei_spark_text(r, "%s", found->names[i] + EI_MIN(len + 1, strlen(found->names[i]))),
             *name;
        for (unsigned depth = 0;
             depth <= EI_SPARK_PARTS_MAX && (name = strsep(&rest, "/")) != NULL && name[0] != '.' &&
             strchr(name, '=') != NULL;
             depth++)
            ei_spark_part_note(r->a, &all, name, (size_t)(strrchr(name, '=') - name), depth);
    }
    if (parts != NULL)
        *parts = all;
    return found == NULL ? -1 : found->count > 0;
}
