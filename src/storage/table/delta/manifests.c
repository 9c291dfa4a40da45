/* GENERATE symlink_format_manifest: a list of the data files for each partition, for engines that
 * cannot read the log. */
#include "storage/table/delta/commit.h"

#include "storage/schema/keys.h"
#include "storage/table/delta/paths.h"

/* Directory of a manifest -> its text. */
static int list_files(struct ei_arena *a, struct ei_delta_version v, const char *root,
                      struct ei_map *manifests, struct ei_error *e) {
    struct ei_field partition = ei_delta_partition_type(a, v.table);
    const struct ei_delta_entry *entry;
    if (v.table->spec.count == 0)
        (void)ei_map_put(manifests, root, ei_arena_calloc(a, 1, sizeof(struct ei_buf)));
    for (size_t i = 0; (entry = ei_delta_next(v.state, EI_DELTA_ADD, &i)) != NULL;) {
        struct ei_table_file f = {0};
        struct ei_buf directory = {0};
        if (ei_delta_vector_of(entry->action.file) != NULL)
            return ei_fail(e, EI_UNSUPPORTED,
                           "a manifest cannot express the deletion vectors of %s: run REORG TABLE "
                           "... APPLY (PURGE) first",
                           v.log.directory);
        if (ei_delta_partition_read(a, &partition, entry->action.file, &f, e) != 0)
            return -1;
        ei_buf_printf(&directory, "%s/", root);
        ei_partition_folder(&v.table->schema, &v.table->spec, f.partition, true, &directory);
        directory.data[directory.len - 1] = '\0';
        struct ei_buf *text = ei_map_get(manifests, directory.data);
        if (text == NULL)
            (void)ei_map_put(manifests, directory.data, text = ei_arena_calloc(a, 1, sizeof *text));
        ei_buf_printf(text, "%s\n", ei_delta_path_qualify(a, entry->path));
        ei_buf_release(&directory);
    }
    return 0;
}

static int remove_stale(struct ei_arena *a, const struct ei_storage *s, const char *directory,
                        const struct ei_map *manifests, struct ei_error *e) {
    struct ei_storage_list l = {0};
    int rc = ei_storage_list(s, directory, &l, e);
    for (size_t i = 0; rc == 0 && i < l.count; i++) {
        const char *path = ei_arena_printf(a, "%s/%s", directory, l.items[i].name);
        if (l.items[i].directory)
            rc = remove_stale(a, s, path, manifests, e);
        else if (strcmp(l.items[i].name, "manifest") == 0 && !ei_map_get(manifests, directory))
            ei_delta_remove_file(s, path);
    }
    ei_storage_list_release(&l);
    return rc;
}

int ei_delta_write_manifests(struct ei_arena *a, struct ei_delta_version v, struct ei_error *e) {
    const struct ei_storage *s = &v.log.table->storage;
    const char *root = ei_arena_printf(a, "%s/_symlink_format_manifest", v.log.directory);
    struct ei_map manifests = {0};
    if (ei_delta_is_mapped(v.table))
        return ei_fail(e, EI_UNSUPPORTED, "a manifest cannot express the column mapping of %s",
                       v.log.directory);
    int rc = list_files(a, v, root, &manifests, e);
    for (size_t i = 0; i < manifests.count; i++) {
        const struct ei_map_entry *m = &manifests.entries[i];
        ei_buf_puts(m->value, "");
        if (rc == 0 && (rc = ei_storage_mkdirs(s, m->name, e)) == 0)
            rc = ei_delta_replace_file(s, ei_arena_printf(a, "%s/manifest", m->name), m->value, e);
        ei_buf_release(m->value);
    }
    rc = rc == 0 ? remove_stale(a, s, root, &manifests, e) : rc;
    ei_map_release(&manifests);
    return rc;
}
