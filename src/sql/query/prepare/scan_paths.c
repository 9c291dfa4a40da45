/* From the paths in a table's metadata to those that tasks open. The metadata may name any file, so
 * the privilege on a table covers only its own directory; other files need the user's own rights.
 */
#include "sql/query/prepare/scans.h"

#include "foundation/base/hash.h"
#include "foundation/base/mem.h"
#include "sql/query/rights.h"
#include "storage/files/foreign.h"

#include <stdlib.h>

struct located {
    const char *path;
    struct ei_strings holders; /* the workers that have its first block */
};

static int note_stored(void *paths, struct json_object *file, struct ei_error *e) {
    struct ei_scan_paths *p = paths;
    struct json_object *blocks = json_object_object_get(file, "blocks");
    struct json_object *holders = json_object_object_get(
        blocks != NULL ? json_object_array_get_idx(blocks, 0) : NULL, "holders");
    if (ei_far_is_directory(file))
        return 0;
    struct located *found = ei_arena_calloc(&p->memory, 1, sizeof *found);
    found->path = ei_arena_adopt(&p->memory, ei_far_shelved(file, NULL));
    for (size_t i = 0; holders != NULL && i < json_object_array_length(holders); i++)
        EI_LIST_ADD(&p->memory, &found->holders,
                    ei_arena_strdup(&p->memory,
                                    ei_files_text(json_object_array_get_idx(holders, i), "name")));
    (void)ei_map_put(&p->stored, ei_files_text(file, "uri"), found);
    p->last = found->path;
    return 0;
}

static int list_stored(struct ei_scan_paths *p, struct ei_agent_user who, unsigned how,
                       const char *uri, struct ei_error *e) {
    struct ei_far *far = ei_agent_take(p->in->host->agent, who);
    p->last = NULL;
    return ei_agent_give(far, ei_far_list(far, how | EI_FAR_READABLE, uri, note_stored, p, e));
}

static const char *in_store(struct ei_scan_paths *p, const char *uri, bool inside,
                            struct ei_error *e) {
    const struct ei_agent_user who =
        inside ? p->snapshot->table.storage.user : ei_rights_in_store(p->in);
    if (inside && p->lists_directory) { /* if it fails, each file is asked for, and tells why */
        p->lists_directory = false;
        (void)list_stored(p, who, EI_FAR_DEEP, p->snapshot->directory, &(struct ei_error){0});
    }
    const struct located *found = ei_map_get(&p->stored, uri);
    if (found != NULL)
        return found->path;
    if (list_stored(p, who, EI_FAR_EXACT, uri, e) == 0 && p->last == NULL)
        (void)ei_fail(e, EI_INVALID, "%s is a directory, not a file of the table", uri);
    return p->last;
}

static int check_local(struct ei_scan_paths *p, const char *path, bool inside, struct ei_error *e) {
    if (inside && ei_table_is_own(p->definition))
        return 0;
    if (inside && p->in->catalog->rules.len > 0) /* a link may lead out of it */
        inside = ei_path_is_below(ei_arena_adopt(&p->memory, ei_real_path(path)),
                                  ei_arena_adopt(&p->memory, ei_real_path(p->snapshot->directory)));
    p->guard.in = p->in;
    p->guard.of_table = inside && p->definition->name.catalog == NULL;
    return !p->guard.of_table && p->in->catalog->rules.len > 0
               ? ei_may_touch(p->in, path, EI_MAY_READ, e)
               : ei_guard_look(&p->guard, path, e);
}

const char *ei_scan_locate(void *paths, const char *path, int64_t bytes, struct ei_error *e) {
    struct ei_scan_paths *p = paths;
    const struct ei_table_snapshot *s = p->snapshot;
    bool inside =
        ei_path_is_below(path, s->directory) && !ei_path_has_dots(path + strlen(s->directory));
    if (path[0] == '/' && !ei_is_shelved(path))
        return check_local(p, path, inside, e) == 0 ? path : NULL;
    else if (!ei_is_far(path) || p->in->host->shelf == NULL)
        (void)ei_fail(e, EI_UNSUPPORTED, "its file %s is on a file system that Eider cannot read",
                      path);
    else if (ei_is_store_uri(path))
        return in_store(p, path, inside, e);
    else
        return ei_arena_adopt(
            &p->memory,
            ei_shelf_immutable(p->in->host->shelf, p->in->user != NULL ? p->in->user : "", path,
                               (s->uuid != NULL ? ei_hash_bytes(s->uuid, strlen(s->uuid)) : 0) +
                                   (uint64_t)bytes));
    return NULL;
}

void ei_scan_paths_finish(struct ei_scan_paths *p, const struct ei_table_facts *facts) {
    for (size_t i = 0; i < facts->split_count && facts->splits[i]->n_slices > 0; i++) {
        const struct located *first =
            ei_map_get(&p->stored, ei_unshelved(facts->splits[i]->slices[0]->path));
        if (first != NULL && first->holders.count > 0)
            ei_message_set(&facts->splits[i]->host, first->holders.items[i % first->holders.count]);
    }
    ei_guard_release(&p->guard);
    ei_map_release(&p->stored);
    ei_arena_release(&p->memory);
}
