/* Folders key=value inside of each other: the columns that their names make. */
#include "base/mem.h"
#include "gateway/spark/internal.h"
#include "os/os.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

struct level {
    char **folders; /* owned */
    size_t count, capacity;
};

static void release(struct level *l) {
    for (size_t i = 0; i < l->count; i++)
        free(l->folders[i]);
    free(l->folders);
    *l = (struct level){0};
}

static bool is_folder(const char *path, const struct dirent *d) {
    struct stat st;
    return d->d_type == DT_DIR || ((d->d_type == DT_LNK || d->d_type == DT_UNKNOWN) &&
                                   stat(path, &st) == 0 && S_ISDIR(st.st_mode));
}

static void look(struct ei_arena *a, const char *folder, unsigned depth, struct level *inner,
                 struct ei_spark_part **parts) {
    DIR *dir = opendir(folder);
    const struct dirent *d;
    while (dir != NULL && (d = readdir(dir)) != NULL) {
        const char *equal = d->d_name[0] != '.' ? strrchr(d->d_name, '=') : NULL;
        char *path = equal != NULL ? ei_path_join(folder, d->d_name) : NULL;
        if (path == NULL || !is_folder(path, d)) {
            free(path);
            continue;
        }
        ei_spark_part_note(a, parts, d->d_name, (size_t)(equal - d->d_name), depth);
        EI_GROW(inner->folders, inner->count, inner->capacity);
        inner->folders[inner->count++] = path;
    }
    if (dir != NULL)
        (void)closedir(dir);
}

const struct ei_spark_part *ei_spark_parts(struct ei_arena *a, const char *folder) {
    struct ei_spark_part *parts = NULL;
    struct level outer = {0};
    EI_GROW(outer.folders, outer.count, outer.capacity);
    outer.folders[outer.count++] = ei_strdup(folder);
    for (unsigned depth = 0; outer.count > 0 && depth <= EI_SPARK_PARTS_MAX; depth++) {
        struct level inner = {0};
        for (size_t i = 0; i < outer.count; i++)
            look(a, outer.folders[i], depth, &inner, &parts);
        release(&outer);
        outer = inner;
    }
    release(&outer);
    return parts;
}
