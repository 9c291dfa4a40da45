/* CONVERT TO DELTA: the first commit of a table adds the Parquet files that its directory has. */
#include "storage/table/delta/commit.h"

#include "foundation/base/bytes.h"
#include "foundation/base/mem.h"
#include "foundation/base/utf8.h"
#include "sql/runtime/files/layout.h"
#include "storage/files/find.h"
#include "storage/source/parquet/footer.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define TRAILER_BYTES 8 /* the footer's length, and PAR1 */
#define FOOTER_BYTES_MAX (256 << 20)

static int read_tail(const struct ei_storage *s, const struct ei_found_file *f, int64_t bytes,
                     struct ei_buf *out, struct ei_error *e) {
    ei_buf_clear(out);
    if (bytes > f->bytes || bytes > FOOTER_BYTES_MAX)
        return ei_fail(e, EI_INVALID, "%s is no Parquet file", f->path);
    if (f->remote != NULL) {
        struct ei_far *far = ei_agent_take(s->agent, s->user);
        return ei_agent_give(far, ei_far_read(far, f->remote, (uint64_t)(f->bytes - bytes),
                                              (uint64_t)bytes, ei_files_to_buf, out, e));
    }
    ei_rights_take(&s->rights);
    int fd = open(f->path, O_RDONLY | O_CLOEXEC);
    int rc = fd >= 0 && pread(fd, ei_buf_reserve(out, (size_t)bytes), (size_t)bytes,
                              f->bytes - bytes) == bytes
                 ? 0
                 : ei_fail_errno(e, EI_IO, errno, "cannot read %s", f->path);
    if (fd >= 0)
        (void)close(fd);
    ei_rights_return(&s->rights);
    return rc;
}

/* Only where the stored value is plainly the column's. Footers do not count NaNs. */
static struct ei_value bound_of(const struct ei_pq_field *f, struct ei_pq_bytes b) {
    if (b.data != NULL && f->kind == EI_PQ_TEXT && ei_utf8_valid((const char *)b.data, b.len))
        return ei_value_bytes(b.data, b.len);
    if (b.data == NULL || f->kind != EI_PQ_INTEGER || f->in_millis || b.len != f->stored_bytes)
        return EI_NULL_VALUE;
    return f->physical == EI_PQ_INT32   ? ei_value_integer((int32_t)ei_load32(b.data))
           : f->physical == EI_PQ_INT64 ? ei_value_integer((int64_t)ei_load64(b.data))
                                        : EI_NULL_VALUE;
}

static void add_bounds(struct ei_delta_commit *c, const struct ei_pq_footer *footer,
                       const struct ei_pq_field *f, struct ei_stats_list *out) {
    struct ei_arena *a = c->memory;
    const struct ei_field *column = ei_field_child(
        &c->table.schema, ei_arena_strndup(a, (const char *)f->name.data, f->name.len));
    if (column == NULL || strcmp(ei_field_duck_type(a, column), f->type) != 0 ||
        footer->origin.legacy_datetime || f->leaf >= footer->leaf_count)
        return;
    struct ei_column_stats s = {column->id, EI_COUNT_UNKNOWN, EI_COUNT_UNKNOWN};
    for (size_t i = 0; i < footer->group_count; i++) {
        struct ei_value lower = bound_of(f, footer->groups[i].chunks[f->leaf].least),
                        upper = bound_of(f, footer->groups[i].chunks[f->leaf].most);
        if (lower.kind != ei_field_value_kind(column) || upper.kind != lower.kind)
            return;
        s.lower = i == 0 || ei_value_compare(lower, s.lower) < 0 ? lower : s.lower;
        s.upper = ei_value_compare(upper, s.upper) > 0 ? upper : s.upper;
    }
    s.lower = ei_value_copy(a, s.lower);
    s.upper = ei_value_copy(a, s.upper);
    EI_LIST_ADD(a, out, s);
}

static int read_statistics(struct ei_delta_commit *c, const struct ei_found_file *f,
                           struct ei_table_file *out, struct ei_error *e) {
    struct ei_buf tail = {0};
    struct ei_pq_footer footer = {0};
    int rc = read_tail(&c->t->table.storage, f, TRAILER_BYTES, &tail, e);
    uint32_t len = rc == 0 ? ei_load32((const uint8_t *)tail.data) : 0;
    rc = rc == 0 ? read_tail(&c->t->table.storage, f, (int64_t)len + TRAILER_BYTES, &tail, e) : rc;
    if (rc == 0 && !ei_pq_footer_read((const uint8_t *)tail.data, len, 0, UINT64_MAX, &footer))
        rc = ei_fail(e, EI_INVALID, "%s is no Parquet file", f->path);
    out->rows = 0;
    for (size_t i = 0; rc == 0 && i < footer.group_count; i++)
        out->rows += (int64_t)footer.groups[i].rows;
    for (size_t i = 0; rc == 0 && i < footer.field_count; i++)
        add_bounds(c, &footer, &footer.fields[i], &out->stats);
    ei_pq_footer_release(&footer);
    ei_buf_release(&tail);
    return rc;
}

static int read_partition(struct ei_delta_commit *c, const struct ei_found_file *f,
                          struct ei_table_file *out, struct ei_error *e) {
    struct ei_strings names = ei_delta_partition_names(c->memory, &c->table);
    struct ei_value *values = ei_arena_calloc(c->memory, names.count, sizeof *values);
    const char *below = f->path + f->root, *at = below + (*below == '/');
    size_t i = 0;
    out->partition = values;
    for (const char *end; (end = strchr(at, '/')) != NULL && i < names.count; at = end + 1, i++) {
        const struct ei_field *column = ei_field_child(&c->table.schema, names.items[i]);
        const char *text = ei_layout_value(c->memory, below, column->name);
        if (text == NULL &&
            strcasestr(below, ei_arena_printf(c->memory, "%s=", column->name)) == NULL)
            break;
        if (text != NULL && !ei_delta_parse(c->t, column, text, &values[i]))
            return EI_DELTA_REFUSE(e, "in %s, the value of %s is no %s", f->path, column->name,
                                   ei_field_duck_type(c->memory, column));
    }
    return i == names.count && strchr(at, '/') == NULL
               ? 0
               : EI_DELTA_REFUSE(e,
                                 "the directories of %s do not match the %zu columns of "
                                 "PARTITIONED BY: list each partition column with its type",
                                 f->path, names.count);
}

static bool is_hidden(const char *name, bool directory) {
    return ei_layout_is_hidden(ei_chars_of(name));
}

int ei_delta_convert_begin(struct ei_transaction *t, struct ei_error *e) {
    const struct ei_delta_write *w = t->state;
    if (t->base != NULL)
        return EI_DELTA_REFUSE(e, "%s is a Delta table already", t->directory);
    /* New physical names would not be those of the files, whatever the session's default is. */
    ei_property_set(&t->memory, &t->settings,
                    EI_DELTA_SETTING "properties.defaults.columnMapping.mode", NULL);
    if (ei_delta_evolve(t, e) != 0)
        return -1;
    return ei_delta_is_mapped(&w->table)
               ? EI_DELTA_REFUSE(e, "set " EI_DELTA_MAPPING_MODE " after CONVERT TO DELTA")
               : ei_delta_lay_out(t, e);
}

int ei_delta_convert(struct ei_delta_commit *c, struct ei_error *e) {
    const struct ei_find_rules rules = {true, is_hidden, EI_SINK_LOG_NAMED, .readable = true};
    bool counts = !ei_delta_number(ei_delta_argument(c->t, "no_statistics"), false);
    struct ei_found found = {0};
    struct ei_new_files files = {0};
    int rc = ei_find_files(&c->t->table.storage, c->t->directory, &rules, &found, e) < 0 ? -1 : 0;
    for (const struct ei_found_file *f = found.items; rc == 0 && f < found.items + found.count;
         f++) {
        struct ei_new_file file = {{f->path, -1, f->bytes, f->modified_ns / 1000000}};
        if (f->bytes == 0)
            continue;
        rc = read_partition(c, f, &file.file, e);
        rc = rc == 0 && counts ? read_statistics(c, f, &file.file, e) : rc;
        EI_LIST_ADD(c->memory, &files, file);
    }
    if (rc == 0)
        ei_delta_put_new(c, EI_DELTA_ADD, files);
    ei_found_release(&found);
    c->operation = "CONVERT";
    ei_delta_parameter(c, "sourceFormat", "parquet");
    ei_delta_parameter(c, "collectStats", counts ? "true" : "false");
    ei_delta_metric(c, "numConvertedFiles", (int64_t)files.count);
    return rc == 0 ? ei_delta_commit(c, e) : -1;
}
