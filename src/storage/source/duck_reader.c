/* Text that DuckDB's own functions read. They take whole files only, so a range of bytes is copied
 * into a memory file and read as /proc/self/fd/N. */
#include "storage/source/scan.h"

#include "foundation/base/mem.h"
#include "foundation/model/shelf.h"
#include "foundation/os/mapped.h"
#include "sql/duck/errors.h"
#include "storage/source/slice.h"
#include "storage/text/bits.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

static const char *next_option(const char *p) {
    p += ei_input_option_length(p);
    return p + strspn(p, ", ");
}

static bool is_repeated(const char *option) {
    size_t len = strcspn(option, "=: ,");
    for (const char *p = next_option(option); *p != '\0'; p = next_option(p))
        if (strcspn(p, "=: ,") == len && strncasecmp(p, option, len) == 0)
            return true;
    return false;
}

void ei_drop_repeated_options(struct ei_buf *sql, size_t from) {
    if (from == sql->len)
        return;
    char *options = ei_strdup(sql->data + from);
    sql->data[sql->len = from] = '\0';
    for (const char *p = options + strspn(options, ", "); *p != '\0'; p = next_option(p))
        if (!is_repeated(p))
            ei_buf_printf(sql, ", %.*s", (int)ei_input_option_length(p), p);
    free(options);
}

void ei_put_reader_options(struct ei_buf *sql, const Eider__V1__TableInput *in) {
    size_t from = sql->len;
    for (size_t i = 0; i < in->n_properties; i++)
        if (in->properties[i]->key[0] != '_')
            ei_buf_printf(sql, ", %s=%s", in->properties[i]->key, in->properties[i]->value);
    ei_drop_repeated_options(sql, from);
}

int ei_table_copy_slices(struct ei_duck_table *t, struct ei_error *e) {
    t->copies = ei_calloc(t->split->n_slices, sizeof *t->copies);
    t->bytes = ei_table_bytes(t);
    for (size_t i = 0; i < t->split->n_slices; i++) {
        const Eider__V1__FileSlice *s = t->split->slices[i];
        if (ei_slice_is_whole(s))
            continue;
        if (ei_slice_copy(s, &t->copies[t->copy_count].fd, e) != 0)
            return -1;
        t->copies[t->copy_count++].slice = s;
    }
    return 0;
}

/* Neighbours that are read alike are one call, and rows come in the order of the files. */
int ei_table_open_text(struct ei_duck_table *t, const char *function, const char *all,
                       const char *later, struct ei_error *e) {
    Eider__V1__FileSlice *const *slices = t->split->slices;
    bool apart = later[0] != '\0';
    if (ei_table_copy_slices(t, e) != 0)
        return -1;
    for (size_t i = 0, copy = 0; i < t->split->n_slices;) {
        bool is_later = apart && slices[i]->begin > 0;
        const char *before = "";
        ei_table_begin_select(t);
        ei_buf_printf(&t->sql, "%s([", function);
        for (; i < t->split->n_slices && is_later == (apart && slices[i]->begin > 0); i++) {
            ei_buf_puts(&t->sql, before);
            before = ", ";
            if (ei_slice_is_whole(slices[i]))
                ei_buf_sql_string(&t->sql, slices[i]->path);
            else
                ei_buf_printf(&t->sql, "'" EI_SLICE_FD_PATH "%d'", t->copies[copy++].fd);
        }
        ei_buf_putc(&t->sql, ']');
        size_t options = t->sql.len;
        ei_table_put_options(t);
        ei_buf_printf(&t->sql, "%s%s", is_later ? later : "", all);
        ei_drop_repeated_options(&t->sql, options);
        ei_buf_putc(&t->sql, ')');
    }
    return 0;
}

/* ---- errors ---- */

/* Lines of the file before the slice. */
static uint64_t lines_before(const Eider__V1__FileSlice *s) {
    uint64_t lines = 0;
    int fd = open(s->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    struct ei_mapped map;
    if (ei_mapped_open(fd, 0, s->begin, s->path, &map, NULL) == 0 && map.data != NULL)
        lines = ei_text_count(map.data, map.len, '\n');
    ei_mapped_release(&map);
    (void)close(fd);
    return lines;
}

/* Appends the path of the file whose descriptor is named at *at, and moves *at behind it. */
static bool replace_fd(struct ei_buf *b, const char **at, const struct ei_duck_table *t) {
    for (size_t i = 0; i < t->copy_count; i++) {
        char name[64];
        int n = snprintf(name, sizeof name, EI_SLICE_FD_PATH "%d", t->copies[i].fd);
        const char *p = *at;
        if (strncmp(p, name, (size_t)n) != 0 || (p[n] >= '0' && p[n] <= '9'))
            continue;
        ei_buf_puts(b, t->copies[i].slice->path);
        *at = p + n;
        return true;
    }
    return false;
}

void ei_duck_table_explain(const struct ei_duck_table *t, struct ei_error *e) {
    const struct ei_slice_file *named = NULL;
    if (t->explain != NULL)
        t->explain(t, e);
    for (size_t i = 0; i < t->copy_count && named == NULL; i++) {
        char name[64];
        int n = snprintf(name, sizeof name, EI_SLICE_FD_PATH "%d", t->copies[i].fd);
        for (const char *p = strstr(e->text, name); p != NULL; p = strstr(p + 1, name))
            if (p[n] < '0' || p[n] > '9')
                named = &t->copies[i];
    }
    if (named == NULL)
        return;
    struct ei_buf b = {0};
    const char *p = e->text, *line = ei_duck_line_number(p);
    while (*p != '\0') {
        if (p == line) {
            char *end;
            unsigned long long number = strtoull(p, &end, 10);
            if (ei_is_shelved(named->slice->path) &&
                named->slice->begin > 0) /* those may not be here */
                ei_buf_printf(&b, "%llu behind byte %llu", number,
                              (unsigned long long)named->slice->begin);
            else
                ei_buf_printf(&b, "%llu", number + (unsigned long long)lines_before(named->slice));
            p = end;
        } else if (*p != '/' || !replace_fd(&b, &p, t)) {
            ei_buf_putc(&b, *p++);
        }
    }
    (void)ei_error_reword(e, b.data);
    ei_buf_release(&b);
}
