/* URIs and Z85. */
#include "storage/table/delta/paths.h"

#include "foundation/base/bytes.h"
#include "foundation/http/parse.h"
#include "foundation/model/shelf.h"
#include "storage/source/deletion_vector.h"

#include <ctype.h>

#define UUID_LETTERS 20

static const char Z85[] =
    "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#";

bool ei_delta_path_is_absolute(const char *stored) {
    size_t scheme = strcspn(stored, ":/=");
    return stored[0] == '/' || (stored[scheme] == ':' && stored[scheme + 1] == '/');
}

const char *ei_delta_path_resolve(struct ei_arena *a, const char *directory, const char *stored) {
    bool relative = !ei_delta_path_is_absolute(stored);
    size_t root = relative                                   ? strlen(directory) + 1
                  : stored[0] == '/' && ei_is_far(directory) ? ei_uri_prefix(directory)
                                                             : 0;
    if (strncasecmp(stored, "file:/", 6) == 0)
        stored += ei_uri_prefix(stored);
    size_t len = strlen(stored);
    char *path = ei_arena_alloc(a, root + len + 1);
    memcpy(path, directory, root);
    if (relative)
        path[root - 1] = '/';
    if (strchr(stored, '%') == NULL || ei_http_decode(stored, len, false, path + root) < 0)
        memcpy(path + root, stored, len + 1);
    return path;
}

const char *ei_delta_path_store(struct ei_arena *a, const char *directory, const char *path) {
    struct ei_buf uri = {0};
    size_t root = directory != NULL ? strlen(directory) : 0;
    bool below = root > 0 && strncmp(path, directory, root) == 0 && path[root] == '/';
    ei_buf_puts(&uri, !below && path[0] == '/' ? "file://" : "");
    for (const char *c = below ? path + root + 1 : path; *c != '\0'; c++) {
        if (isalnum((unsigned char)*c) || strchr("/-_.~!$&'()*+,;=@", *c) != NULL ||
            (*c == ':' && !below))
            ei_buf_putc(&uri, *c);
        else
            ei_buf_printf(&uri, "%%%02X", (unsigned char)*c);
    }
    return ei_arena_adopt(a, ei_buf_steal(&uri));
}

const char *ei_delta_path_qualify(struct ei_arena *a, const char *path) {
    return ei_arena_printf(a, "%s%s", path[0] == '/' ? "file:" : "", path);
}

/* Four bytes for every five letters, or NULL. */
static const void *z85_decode(struct ei_arena *a, const char *text, size_t len) {
    uint32_t *words = ei_arena_calloc(a, len / 5 + 1, sizeof *words), word = 0;
    for (size_t i = 0; i < len; i++) {
        const char *digit = memchr(Z85, text[i], sizeof Z85 - 1);
        if (digit == NULL)
            return NULL;
        word = (i % 5 == 0 ? 0 : word * 85) + (uint32_t)(digit - Z85);
        words[i / 5] = __builtin_bswap32(word);
    }
    return len % 5 == 0 ? words : NULL;
}

const char *ei_delta_vector_place(struct ei_arena *a, const void *uuid) {
    char *text = ei_arena_calloc(a, UUID_LETTERS + 1, 1);
    for (size_t i = 0; i < EI_DELTA_UUID_BYTES / 4; i++) {
        uint32_t word = __builtin_bswap32(ei_load32((const uint8_t *)uuid + 4 * i));
        for (size_t digit = 5; digit-- > 0; word /= 85)
            text[5 * i + digit] = Z85[word % 85];
    }
    return text;
}

const char *ei_delta_vector_path(struct ei_arena *a, const char *directory, const void *uuid) {
    struct ei_buf path = {0};
    ei_buf_printf(&path, "%s/deletion_vector_", directory);
    ei_value_print(&(struct ei_field){.type = EI_FIELD_UUID},
                   ei_value_bytes(uuid, EI_DELTA_UUID_BYTES), &path);
    ei_buf_puts(&path, ".bin");
    return ei_arena_adopt(a, ei_buf_steal(&path));
}

static const char *path_by_uuid(struct ei_arena *a, const char *directory, struct ei_value place) {
    int prefix = (int)place.count - UUID_LETTERS;
    const void *uuid = prefix >= 0 ? z85_decode(a, place.bytes + prefix, UUID_LETTERS) : NULL;
    if (prefix > 0)
        directory = ei_arena_printf(a, "%s/%.*s", directory, prefix, place.bytes);
    return uuid != NULL ? ei_delta_vector_path(a, directory, uuid) : NULL;
}

int ei_delta_vector_locate(struct ei_arena *a, const char *directory, const struct ei_delta_file *f,
                           const struct ei_table_delete **out, struct ei_error *e) {
    const struct ei_delta_vector *v = ei_delta_vector_of(f);
    *out = NULL;
    if (v == NULL)
        return 0;
    struct ei_table_delete *d = ei_arena_alloc(a, sizeof *d);
    *d = (struct ei_table_delete){EI_DELETE_VECTOR, .rows = v->cardinality.integer,
                                  .offset = ei_delta_number(v->offset, 0),
                                  .length = v->bytes.integer};
    if (strcmp(v->storage.bytes, "u") == 0)
        d->path = path_by_uuid(a, directory, v->place);
    else if (strcmp(v->storage.bytes, "p") == 0)
        d->path = ei_delta_path_resolve(a, directory, v->place.bytes);
    else if (strcmp(v->storage.bytes, "i") == 0 && d->length <= (int64_t)v->place.count / 5 * 4)
        d->data = z85_decode(a, v->place.bytes, v->place.count);
    if ((d->path == NULL && d->data == NULL) || d->length < 0 || d->offset < 0 || d->rows < 0)
        return ei_fail(e, EI_INVALID, "%s/_delta_log has an invalid deletion vector for %s",
                       directory, f->path.bytes);
    d->length += d->path != NULL ? EI_DELETION_VECTOR_FRAME_BYTES : 0;
    *out = d;
    return 0;
}
