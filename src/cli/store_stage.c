/* MapReduce reads and writes plain files. Those of the replicated store pass through the shared
 * directory. */
#include "base/mem.h"
#include "cli/store.h"

#include <stdlib.h>

/* NULL: the name is not in the replicated store. */
static char *staged(const struct ei_store *s, const char *name, const char *part, char **stage) {
    char *inside = ei_store_inside(s, name);
    if (inside != NULL && *stage == NULL)
        *stage =
            ei_asprintf("%s/.files/stage-%016llx", s->root, (unsigned long long)ei_random_u64());
    char *path = inside != NULL ? ei_asprintf("%s/%s%s", *stage, part, inside) : NULL;
    free(inside);
    return path;
}

static int make_parent(const char *path, struct ei_error *e) {
    char *parent = ei_strndup(path, (size_t)(strrchr(path, '/') - path));
    int rc = ei_mkdirs(parent, 0755, e);
    free(parent);
    return rc;
}

char *ei_stage_in(const struct ei_store *s, const char *name, char **stage, struct ei_error *e) {
    char *pattern = staged(s, name, "in", stage);
    struct ei_store_files found = {0};
    struct ei_store here;
    if (pattern == NULL)
        return ei_store_path(s, name, e);
    ei_store_open_here(&here);
    int rc = ei_store_find(s, name, &found, e);
    for (size_t i = 0; rc == 0 && i < found.count; i++) {
        char *path = staged(s, found.items[i].name, "in", stage);
        rc = ei_remove_tree(path, e) != 0 || make_parent(path, e) != 0
                 ? -1
                 : ei_store_copy(s, &found.items[i], &here, path, e);
        free(path);
    }
    ei_store_files_release(&found);
    ei_store_release(&here);
    if (rc != 0)
        free(pattern);
    return rc == 0 ? pattern : NULL;
}

char *ei_stage_for(const struct ei_store *s, const char *name, char **stage, struct ei_error *e) {
    char *path = staged(s, name, "out", stage);
    struct ei_store_files found = {0};
    if (path == NULL)
        return ei_store_path(s, name, e);
    int rc = ei_store_find(s, name, &found, e) == 0
                 ? ei_fail(e, EI_EXISTS, "Output directory %s already exists", name)
             : e->code == EI_NOT_FOUND ? make_parent(path, e)
                                       : -1;
    ei_store_files_release(&found);
    if (rc != 0)
        free(path);
    return rc == 0 ? path : NULL;
}

/* Under a hidden name first: it appears as a whole. */
int ei_stage_out(const struct ei_store *s, const char *path, const char *name, struct ei_error *e) {
    char *inside = ei_store_inside(s, name);
    struct ei_store here;
    if (inside == NULL)
        return 0;
    char *hidden = ei_asprintf("%.*s/.eider-output-%016llx", (int)(strrchr(inside, '/') - inside),
                               inside, (unsigned long long)ei_random_u64());
    struct ei_store_file directory = {ei_strdup(path), {.st_mode = S_IFDIR}};
    ei_store_open_here(&here);
    s->replicated->gather = true;
    int rc = ei_store_copy(&here, &directory, s, hidden, e) != 0
                 ? -1
                 : ei_upload_commit(&s->replicated->upload, e);
    s->replicated->gather = false;
    if (rc != 0 || (rc = ei_store_rename(s, hidden, inside, e)) != 0)
        (void)ei_store_remove(s, hidden, NULL);
    ei_store_release(&here);
    free(directory.name);
    free(hidden);
    free(inside);
    return rc;
}

void ei_stage_remove(char *stage) {
    if (stage != NULL)
        (void)ei_remove_tree(stage, NULL);
    free(stage);
}
