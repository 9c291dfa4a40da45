/* Listing the log, and reading its JSON files. */
#include "storage/table/delta/log.h"

#include "foundation/base/hash.h"
#include "foundation/base/mem.h"

#include <stdlib.h>

#define VERSION_DIGITS 20
#define PART_DIGITS 10

const char *ei_delta_log_path(struct ei_arena *a, struct ei_delta_log log, const char *name) {
    return ei_arena_printf(a, "%s/_delta_log%s%s", log.directory, name[0] != '\0' ? "/" : "", name);
}

const char *ei_delta_log_name(struct ei_arena *a, int64_t version, const char *ending) {
    return ei_arena_printf(a, "%0*" PRId64 ".%s", VERSION_DIGITS, version, ending);
}

/* ---- listing ---- */

static bool take_number(const char **at, size_t digits, int64_t *out) {
    if (strspn(*at, "0123456789") != digits || (*at)[digits] != '.')
        return false;
    *out = strtoll(*at, NULL, 10);
    *at += digits + 1;
    return *out < INT64_MAX / 2;
}

/* N.checkpoint.parquet, N.checkpoint.PART.PARTS.parquet, or N.checkpoint.UUID.json or .parquet */
static bool parse_checkpoint(const char *rest, struct ei_delta_log_file *f) {
    f->kind = EI_LOG_CHECKPOINT;
    if (take_number(&rest, PART_DIGITS, &f->part))
        return take_number(&rest, PART_DIGITS, &f->parts) && strcmp(rest, "parquet") == 0;
    const char *ending = rest + strcspn(rest, ".");
    return strcmp(rest, "parquet") == 0 || strcmp(ending, ".parquet") == 0 ||
           strcmp(ending, ".json") == 0;
}

static bool parse_name(struct ei_delta_log_file *f) {
    const char *rest = f->name;
    if (!take_number(&rest, VERSION_DIGITS, &f->version))
        return false;
    f->last = f->version;
    if (strncmp(rest, "checkpoint.", strlen("checkpoint.")) == 0)
        return parse_checkpoint(rest + strlen("checkpoint."), f) && f->bytes > 0;
    if (take_number(&rest, VERSION_DIGITS, &f->last)) {
        f->kind = EI_LOG_COMPACTED;
        return strcmp(rest, "compacted.json") == 0 && f->last > f->version && f->bytes > 0;
    }
    f->kind = strcmp(rest, "crc") == 0 ? EI_LOG_CHECKSUM : EI_LOG_COMMIT;
    return f->kind == EI_LOG_CHECKSUM || strcmp(rest, "json") == 0;
}

int ei_delta_list_log(struct ei_delta_log log, int64_t from, struct ei_delta_listing *out,
                      struct ei_error *e) {
    *out = (struct ei_delta_listing){.latest = -1};
    struct ei_arena *a = &out->names.memory;
    out->names.after = ei_delta_log_name(a, from, "");
    if (ei_storage_list(&log.table->storage, ei_delta_log_path(a, log, ""), &out->names, e) != 0)
        return -1;
    out->items = ei_arena_calloc(a, out->names.count, sizeof *out->items);
    for (size_t i = 0; i < out->names.count; i++) {
        const struct ei_storage_entry *entry = &out->names.items[i];
        struct ei_delta_log_file f = {.name = entry->name, .part = 1, .parts = 1};
        f.bytes = entry->bytes;
        f.modified_ms = entry->changed_ms;
        if (entry->directory || !parse_name(&f))
            continue;
        out->items[out->count++] = f;
        out->latest = f.kind != EI_LOG_CHECKSUM ? EI_MAX(out->latest, f.last) : out->latest;
    }
    return 0;
}

void ei_delta_listing_release(struct ei_delta_listing *l) {
    ei_storage_list_release(&l->names);
    *l = (struct ei_delta_listing){0};
}

const struct ei_delta_log_file *ei_delta_listed(const struct ei_delta_listing *l, int64_t commit) {
    for (size_t i = l->count; i-- > 0 && l->items[i].version >= commit;)
        if (l->items[i].version == commit && l->items[i].kind == EI_LOG_COMMIT)
            return &l->items[i];
    return NULL;
}

bool ei_delta_is_checkpoint(const struct ei_delta_listing *l, const struct ei_delta_log_file *f) {
    int64_t parts = 1;
    if (f->kind != EI_LOG_CHECKPOINT || f->part != 1)
        return false;
    for (const struct ei_delta_log_file *g = f; g < l->items + l->count && g->version == f->version;
         g++)
        parts += g->parts == f->parts && g->part == parts + 1;
    return parts == f->parts;
}

/* ---- reading ---- */

int ei_delta_damaged(struct ei_delta_log log, const char *name, struct ei_error *e) {
    return ei_wrap_as(e, EI_CONDITION_FILE_DAMAGED, "%s/_delta_log/%s is damaged", log.directory,
                      name);
}

int ei_delta_read_bytes(struct ei_delta_log log, const char *name, struct ei_buf *out,
                        struct ei_error *e) {
    struct ei_arena a = {0};
    const char *path = ei_delta_log_path(&a, log, name);
    int found = ei_storage_read(&log.table->storage, path, out, e);
    if (found == 0)
        (void)ei_fail_as(e, EI_INPUT_MISSING, EI_CONDITION_FILE_DAMAGED,
                         "%s is missing from the log of its table", path);
    ei_arena_release(&a);
    return found > 0 ? 0 : -1;
}

static int read_json(struct ei_arena *a, struct ei_delta_log log, const char *name, bool only_info,
                     struct ei_delta_actions *out, uint32_t *crc, struct ei_error *e) {
    struct ei_buf text = {0};
    int rc = ei_delta_read_bytes(log, name, &text, e);
    if (rc == 0 && ei_delta_actions_parse(a, text.data, text.len, only_info, out, e) != 0)
        rc = ei_delta_damaged(log, name, e);
    if (crc != NULL)
        *crc = ei_crc32c(0, text.data, text.len);
    ei_buf_release(&text);
    return rc;
}

int ei_delta_read_json(struct ei_arena *a, struct ei_delta_log log, const char *name,
                       struct ei_delta_actions *out, uint32_t *crc, struct ei_error *e) {
    return read_json(a, log, name, false, out, crc, e);
}

int ei_delta_read_info(struct ei_arena *a, struct ei_delta_log log, int64_t version,
                       struct ei_delta_info *out, struct ei_error *e) {
    struct ei_delta_actions found = {0};
    int rc = read_json(a, log, ei_delta_log_name(a, version, "json"), true, &found, NULL, e);
    *out = found.count > 0 ? *found.items[0].info : (struct ei_delta_info){0};
    return rc;
}
