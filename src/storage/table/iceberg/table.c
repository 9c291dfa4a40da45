/* Finds and reads the metadata files of a table. */
#include "storage/table/iceberg/table.h"

#include "foundation/base/mem.h"
#include "foundation/model/shelf.h"
#include "storage/names/names.h"

#include <inttypes.h>
#include <stdlib.h>

#include <zlib.h>

#define INFLATE_STEP_BYTES (128u << 10)

/* ---- paths ---- */

const char *ei_iceberg_base_name(const char *path) {
    const char *slash = strrchr(path, '/');
    return slash != NULL ? slash + 1 : path;
}

static const char *parent_of(struct ei_arena *a, const char *path) {
    size_t len = (size_t)(ei_iceberg_base_name(path) - path);
    return ei_arena_strndup(a, path, len - (len > 0));
}

static const char *without_file_scheme(const char *path) {
    if (strncmp(path, "file:/", strlen("file:/")) == 0)
        for (path += strlen("file:"); path[1] == '/';)
            path++;
    return path;
}

const char *ei_iceberg_plain_path(struct ei_arena *a, const char *path) {
    size_t len = strlen(path = without_file_scheme(path));
    while (len > 1 && path[len - 1] == '/')
        len--;
    return ei_arena_strndup(a, path, len);
}

static bool is_inside(const struct ei_iceberg_table *t, const char *path) {
    size_t len = strlen(t->root);
    return strncmp(path, t->root, len) == 0 && (path[len] == '/' || path[len] == '\0') &&
           strstr(path + len, "/../") == NULL && strcmp(ei_iceberg_base_name(path), "..") != 0;
}

bool ei_iceberg_is_confined(const struct ei_iceberg_table *t) {
    const char *user = t->ref.storage.user.name;
    return user != NULL && strcmp(user, EI_NAMES_ITSELF) == 0;
}

static const char *refuse_outside(const struct ei_iceberg_table *t, const char *path,
                                  struct ei_error *e) {
    (void)ei_fail(e, EI_DENIED, "table %s may not use %s, which is outside its directory %s",
                  t->ref.name, path, t->root);
    return NULL;
}

/* A relative path began at its writer's working directory. The table's location shows which one
 * that was, or else a directory of that name above the table. */
static const char *anchor(struct ei_arena *a, const struct ei_iceberg_table *t, const char *path) {
    const char *location = t->metadata.location, *above = NULL;
    location += strncmp(location, "./", 2) == 0 ? 2 : 0;
    path += strncmp(path, "./", 2) == 0 ? 2 : 0;
    if (strncmp(path, location, strlen(location)) == 0)
        return ei_arena_printf(a, "%s%s", t->root, path + strlen(location));
    const char *first = ei_arena_printf(a, "/%.*s/", (int)strcspn(path, "/"), path);
    for (const char *at = t->root; (at = strstr(at, first)) != NULL; at++)
        above = at;
    return above != NULL ? ei_arena_printf(a, "%.*s/%s", (int)(above - t->root), t->root, path)
                         : path;
}

const char *ei_iceberg_resolve(struct ei_arena *a, const struct ei_iceberg_table *t,
                               const char *stored, struct ei_error *e) {
    const char *path = without_file_scheme(stored);
    if (path[0] != '/' && strstr(path, ":/") == NULL)
        path = anchor(a, t, path);
    if (!ei_is_absolute(path)) {
        (void)ei_fail(e, EI_UNSUPPORTED,
                      "table %s names %s, which is neither an absolute path nor on a supported "
                      "file system",
                      t->ref.name, stored);
        return NULL;
    }
    return ei_iceberg_is_confined(t) && !is_inside(t, path) ? refuse_outside(t, path, e) : path;
}

/* Privileges on local paths are checked for the table's directory alone. */
const char *ei_iceberg_resolve_target(struct ei_arena *a, const struct ei_iceberg_table *t,
                                      const char *stored, struct ei_error *e) {
    const char *path = ei_iceberg_resolve(a, t, stored, e);
    const struct ei_storage *s = &t->ref.storage;
    return path == NULL || ei_is_far(path) || s->rights.others || s->user.super ||
                   is_inside(t, path)
               ? path
               : refuse_outside(t, path, e);
}

const char *ei_iceberg_spell(struct ei_arena *a, const struct ei_iceberg_table *t,
                             const char *path) {
    const char *location = t->metadata.location;
    int scheme = path[0] == '/' ? (int)(without_file_scheme(location) - location) : 0;
    return ei_arena_printf(a, "%.*s%s", scheme, location, path);
}

/* ---- reading ---- */

int ei_iceberg_unreadable(const char *what, const char *path, struct ei_error *e) {
    return ei_wrap_as(
        e, e->code == EI_UNSUPPORTED ? EI_CONDITION_UNSUPPORTED : EI_CONDITION_FILE_DAMAGED,
        "cannot read the Iceberg %s %s", what, path);
}

static int read_file(const struct ei_iceberg_table *t, const char *what, const char *path,
                     bool immutable, struct ei_buf *out, struct ei_error *e) {
    int found =
        (immutable ? ei_iceberg_read_cached : ei_storage_read)(&t->ref.storage, path, out, e);
    if (found == 0)
        return ei_fail_as(e, EI_INPUT_MISSING, EI_CONDITION_FILE,
                          "the Iceberg %s %s of table %s is missing", what, path, t->ref.name);
    return found > 0 ? 0 : -1;
}

int ei_iceberg_read(const struct ei_iceberg_table *t, const char *what, const char *stored,
                    struct ei_buf *out, struct ei_error *e) {
    struct ei_arena a = {0};
    const char *path = ei_iceberg_resolve(&a, t, stored, e);
    int rc = path != NULL ? read_file(t, what, path, true, out, e) : -1;
    ei_arena_release(&a);
    return rc;
}

static json_object *parse_metadata(const struct ei_buf *file) {
    if (file->len < 2 || memcmp(file->data, "\x1f\x8b", 2) != 0)
        return ei_doc_parse(file->data, file->len);
    struct ei_buf text = {0};
    z_stream z = {.next_in = (Bytef *)file->data, .avail_in = (uInt)file->len};
    int rc = inflateInit2(&z, MAX_WBITS + 16);
    while (rc == Z_OK && text.len < EI_ICEBERG_METADATA_MAX_BYTES) {
        z.next_out = (Bytef *)ei_buf_reserve(&text, INFLATE_STEP_BYTES);
        z.avail_out = INFLATE_STEP_BYTES;
        rc = inflate(&z, Z_NO_FLUSH);
        text.len += INFLATE_STEP_BYTES - z.avail_out;
    }
    (void)inflateEnd(&z);
    json_object *json = rc == Z_STREAM_END ? ei_doc_parse(text.data, text.len) : NULL;
    ei_buf_release(&text);
    return json;
}

/* ---- a table without a catalog ---- */

static bool is_metadata_file(const char *path) {
    return ei_file_ends_with(path, EI_ICEBERG_METADATA_SUFFIX) ||
           ei_file_ends_with(path, EI_ICEBERG_METADATA_SUFFIX ".gz");
}

int64_t ei_iceberg_file_version(const char *path) {
    const char *name = ei_iceberg_base_name(path), *number = name + (name[0] == 'v');
    size_t digits = strspn(number, "0123456789");
    return is_metadata_file(name) && digits > 0 && digits < 8 + 4 * (size_t)(number > name) &&
                   (number[digits] == '.' || number[digits] == '-')
               ? ei_storage_number(number)
               : EI_ICEBERG_NONE;
}

/* Makes the file with this stem t->file, if there is one: 1, 0 or -1. */
static int probe(struct ei_iceberg_table *t, const char *stem, struct ei_error *e) {
    int found = 0;
    for (int gzip = 0; gzip < 2 && found == 0; gzip++) {
        char *path =
            ei_arena_printf(&t->memory, "%s/metadata/%s%s%s", t->root, stem, gzip ? ".gz" : "",
                            is_metadata_file(stem) ? "" : EI_ICEBERG_METADATA_SUFFIX);
        if ((found = ei_storage_exists(&t->ref.storage, path, e)) > 0)
            t->file = path;
    }
    return found;
}

/* The hint is written after a commit, so later versions may exist. Some writers put a name in it.
 */
static int follow_hint(struct ei_iceberg_table *t, struct ei_error *e) {
    struct ei_buf hint = {0};
    int64_t version;
    char *path = ei_arena_printf(&t->memory, "%s/metadata/" EI_ICEBERG_VERSION_HINT, t->root);
    int found = ei_storage_read(&t->ref.storage, path, &hint, e);
    const char *text = ei_arena_strndup(&t->memory, hint.data, strcspn(hint.data, " \r\n/"));
    ei_buf_release(&hint);
    if (found <= 0 || strlen(text) > 100)
        return found;
    if (!ei_iceberg_parse_number(text, &version) || version > INT32_MAX)
        return probe(t, text, e);
    while (found > 0)
        found = probe(t, ei_arena_printf(&t->memory, "v%" PRId64, version++), e);
    return found;
}

static int find_latest(struct ei_iceberg_table *t, struct ei_error *e) {
    struct ei_storage_list list = {0};
    const char *directory = ei_arena_printf(&t->memory, "%s/metadata", t->root), *name = NULL;
    int64_t latest = 0, equals = 0;
    int rc = ei_storage_list(&t->ref.storage, directory, &list, e);
    for (size_t i = 0; i < list.count; i++) {
        int64_t version = ei_iceberg_file_version(list.items[i].name);
        if (version < latest)
            continue;
        equals = version == latest ? equals + 1 : 1;
        latest = version;
        name = list.items[i].name;
    }
    if (rc == 0 && name == NULL)
        rc = ei_fail_as(e, EI_NOT_FOUND, EI_CONDITION_TABLE, "there is no Iceberg table at %s",
                        t->root);
    else if (rc == 0 && equals > 1)
        rc = ei_fail(e, EI_INVALID,
                     "%s has several metadata files of version %" PRId64
                     ": read the table through its catalog, or name the file",
                     directory, latest);
    else if (rc == 0)
        t->file = ei_arena_printf(&t->memory, "%s/%s", directory, name);
    ei_storage_list_release(&list);
    return rc;
}

static int locate(struct ei_iceberg_table *t, struct ei_error *e) {
    const char *path = ei_iceberg_plain_path(&t->memory, t->ref.location);
    if (is_metadata_file(path) || t->ref.metadata != NULL) {
        t->file = path;
        t->root = parent_of(&t->memory, path);
        if (strcmp(ei_iceberg_base_name(t->root), "metadata") == 0)
            t->root = parent_of(&t->memory, t->root);
        return 0;
    }
    t->root = path;
    return follow_hint(t, e) < 0 ? -1 : t->file != NULL ? 0 : find_latest(t, e);
}

int ei_iceberg_open(const struct ei_table_ref *ref, struct ei_iceberg_table *t,
                    struct ei_error *e) {
    struct ei_buf file = {0};
    *t = (struct ei_iceberg_table){.ref = *ref};
    int rc = locate(t, e);
    if (rc == 0 && ref->metadata != NULL)
        ei_buf_puts(&file, ref->metadata);
    else if (rc == 0) /* a new table at the same place uses the names vN again */
        rc = read_file(t, "metadata file", t->file, ei_iceberg_base_name(t->file)[0] != 'v', &file,
                       e);
    if (rc == 0 && ei_iceberg_metadata_init(&t->metadata, parse_metadata(&file), e) != 0)
        rc = ei_iceberg_unreadable("metadata file", t->file, e);
    ei_buf_release(&file);
    if (rc != 0)
        return -1;
    t->snapshot = ei_iceberg_head(&t->metadata, EI_ICEBERG_MAIN);
    t->schema = &t->metadata.schema->root;
    return 0;
}

void ei_iceberg_close(struct ei_iceberg_table *t) {
    ei_iceberg_metadata_release(&t->metadata);
    ei_arena_release(&t->memory);
}

/* ---- manifests ---- */

static int list_inline(struct ei_arena *a, const struct ei_iceberg_table *t,
                       const struct ei_iceberg_snapshot *s, struct ei_buf *file,
                       struct ei_iceberg_manifests *out, struct ei_error *e) {
    EI_DOC_EACH(path, s->json, "manifests") {
        struct ei_iceberg_manifest m = ei_iceberg_blank_manifest();
        m.path = ei_doc_text(path, "");
        if (ei_iceberg_read(t, "manifest", m.path, file, e) != 0)
            return -1;
        m.bytes = (int64_t)file->len;
        m.spec_id = ei_iceberg_manifest_spec_id(file);
        m.snapshot_id = s->id;
        EI_LIST_ADD(a, out, m);
    }
    return 0;
}

int ei_iceberg_manifests(struct ei_arena *a, const struct ei_iceberg_table *t,
                         const struct ei_iceberg_snapshot *s, struct ei_iceberg_manifests *out,
                         struct ei_error *e) {
    struct ei_buf file = {0};
    size_t first = out->count;
    if (s == NULL)
        return 0;
    bool listed = s->manifest_list[0] != '\0';
    int rc = listed ? ei_iceberg_read(t, "manifest list", s->manifest_list, &file, e)
                    : list_inline(a, t, s, &file, out, e);
    int damaged = rc == 0 && listed ? ei_iceberg_list_decode(a, &file, out, e) : 0;
    ei_buf_release(&file);
    if (rc != 0)
        return -1;
    if (damaged == 0 && out->count == first && ei_iceberg_summary_number(s, "total-data-files") > 0)
        damaged = ei_fail(e, EI_INVALID, "it is cut off");
    for (size_t i = first; damaged == 0 && i < out->count; i++)
        if (ei_iceberg_spec(&t->metadata, out->items[i].spec_id) == NULL)
            damaged = ei_fail(e, EI_INVALID, "the table has no partition spec %" PRId64,
                              out->items[i].spec_id);
    return damaged == 0
               ? 0
               : ei_iceberg_unreadable("manifest list", listed ? s->manifest_list : t->file, e);
}

int ei_iceberg_each_entry(const struct ei_iceberg_table *t, const struct ei_iceberg_manifest *m,
                          ei_iceberg_entry_fn *each, void *data, struct ei_error *e) {
    const struct ei_iceberg_spec *spec = ei_iceberg_spec(&t->metadata, m->spec_id);
    struct ei_buf file = {0};
    int rc = ei_iceberg_read(t, "manifest", m->path, &file, e);
    if (rc == 0 && (rc = ei_iceberg_manifest_decode(&file, m, spec, each, data, e)) < 0)
        (void)ei_iceberg_unreadable("manifest", m->path, e);
    ei_buf_release(&file);
    return rc == 0 ? 0 : -1;
}
