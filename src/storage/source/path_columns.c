#include "storage/source/path_columns.h"

#include "foundation/base/map.h"
#include "foundation/base/mem.h"
#include "foundation/base/utf8.h"
#include "storage/source/slice.h"
#include "foundation/base/hash.h"
#include "foundation/model/shelf.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <stdio.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* Behind the = of the one directory with this key; NULL if there is none, or more. */
static const char *find_value(const char *path, const char *key) {
    const char *at = path, *name = NULL, *found = NULL;
    size_t len = 0, count = 0;
    while (ei_path_next_key(path, &at, &name, &len))
        if (len == strlen(key) && memcmp(name, key, len) == 0 && count++ == 0)
            found = name + len + 1;
    return count == 1 ? found : NULL;
}

char *ei_path_value(const char *path, const char *key) {
    const char *p = find_value(path, key);
    struct ei_buf b = {0};
    for (; p != NULL && *p != '/'; p++) {
        bool escape = *p == '%' && isxdigit((unsigned char)p[1]) && isxdigit((unsigned char)p[2]);
        if (escape)
            ei_buf_putc(&b, (char)strtol((const char[]){p[1], p[2], '\0'}, NULL, 16));
        else
            ei_buf_putc(&b, *p);
        p += escape ? 2 : 0;
    }
    if (b.len == 0 || strcmp(b.data, "NULL") == 0 ||
        strcmp(b.data, "__HIVE_DEFAULT_PARTITION__") == 0 || !ei_utf8_valid(b.data, b.len))
        ei_buf_release(&b);
    return b.data;
}

/* The values of a key as a SQL list, each once; `seen` gets them in that order. */
static void put_values(struct ei_buf *sql, struct ei_map *seen, char *value) {
    if (value != NULL && ei_map_get(seen, value) == NULL) {
        ei_buf_puts(sql, seen->count > 0 ? ", " : "");
        ei_buf_sql_string(sql, value);
        (void)ei_map_put(seen, value, seen);
    }
    free(value);
}

static void add_path_column(struct ei_facts *f, const char *key) {
    struct ei_buf sql = {0};
    struct ei_map seen = {0};
    struct ei_rows found;
    struct ei_error ignored;
    ei_buf_puts(&sql, "SELECT CASE WHEN bool_and(coalesce(TRY_CAST(v AS BIGINT)::VARCHAR = v, "
                      "false)) THEN 'BIGINT' WHEN bool_and(coalesce(TRY_CAST(v AS DATE)::VARCHAR = "
                      "v, false)) THEN 'DATE' ELSE 'VARCHAR' END FROM unnest([");
    for (size_t i = 0; i < f->file_count; i++)
        put_values(&sql, &seen, ei_path_value(f->files[i].path, key));
    ei_buf_puts(&sql, "]::VARCHAR[]) AS t(v)");
    bool known = ei_rows_query(f->c, sql.data, &found, &ignored) == 0;
    ei_facts_add_column(f, key, known ? ei_rows_at(&found, 0, 0) : "VARCHAR");
    ei_rows_release(&found);
    ei_map_release(&seen);
    ei_buf_release(&sql);
}

void ei_facts_add_path_columns(struct ei_facts *f) {
    const char *path = f->files[0].path, *at = path, *name = NULL;
    size_t len = 0, added = 0, keys = 0;
    for (; ei_path_next_key(path, &at, &name, &len); keys++) {
        char *key = ei_strndup(name, len);
        if (!ei_facts_has_column(f, key) && find_value(path, key) != NULL) {
            add_path_column(f, key);
            added++;
        }
        free(key);
    }
    if (added > 0 && added == keys)
        f->out->input->traits |= EI_INPUT_PLANS_SPLITS;
}

/* ---- directories that stand for others ---- */

struct directory_key {
    char text[32];
};

/* The keys of options match in any case, which paths do not. */
static struct directory_key key_of(const char *path) {
    const char *own = ei_unshelved(path), *slash = strrchr(own, '/');
    struct directory_key key;
    (void)snprintf(
        key.text, sizeof key.text, "%016llx/",
        (unsigned long long)ei_hash_bytes(own, slash != NULL ? (size_t)(slash - own) : 0));
    return key;
}

const char *ei_partition_path(const Eider__V1__TableInput *in, const char *path) {
    const struct directory_key key = key_of(path);
    const char *named = ei_input_option(in, key.text);
    return named != NULL ? named : path;
}

void ei_input_name_partition(Eider__V1__TableInput *in, const char *path, const char *name) {
    const struct directory_key key = key_of(path);
    char *named = ei_asprintf("/%s/", name);
    if (!ei_input_option_is(in, key.text, named))
        ei_input_add_option(in, key.text, named);
    free(named);
}

/* ---- pruning ---- */

/* Readers differ in what they make of other values. */
static char *plain_value(const char *path, const char *key) {
    const char *p = find_value(path, key);
    bool plain = p != NULL && p[strspn(p, PLAIN)] == '/' && strncasecmp(p, "null/", 5) != 0;
    return plain ? ei_path_value(path, key) : NULL;
}

/* The values that fail the filter. Where DuckDB cannot tell, there are none. */
static void find_failing(const struct ei_scan_request *r, const struct ei_scan_filter *filter,
                         Eider__V1__Split *const *splits, size_t count, struct ei_map *failing) {
    const Eider__V1__Column *column = r->input->columns[filter->column];
    struct ei_buf sql = {0};
    struct ei_map seen = {0};
    struct ei_rows found = {0};
    struct ei_error ignored;
    ei_buf_puts(&sql, "SELECT v FROM unnest([");
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < splits[i]->n_slices; k++)
            put_values(
                &sql, &seen,
                plain_value(ei_partition_path(r->input, splits[i]->slices[k]->path), column->name));
    ei_buf_printf(&sql, "]) AS t(v) WHERE NOT (CAST(v AS %s) %s %s)", column->type, filter->op,
                  filter->value);
    if (seen.count > 0 && ei_rows_query(r->c, sql.data, &found, &ignored) == 0)
        for (size_t i = 0; i < found.row_count; i++)
            (void)ei_map_put(failing, ei_rows_at(&found, i, 0), failing);
    ei_rows_release(&found);
    ei_map_release(&seen);
    ei_buf_release(&sql);
}

int ei_prune_by_path(const struct ei_scan_request *request, Eider__V1__Split *const *splits,
                     size_t count, struct ei_error *e) {
    for (size_t n = 0; n < request->filter_count; n++) {
        if (request->filters[n].part_count > 0 || strcmp(request->filters[n].op, "IS") == 0)
            continue; /* readers differ in which values are NULL */
        const char *key = request->input->columns[request->filters[n].column]->name;
        struct ei_map failing = {0};
        find_failing(request, &request->filters[n], splits, count, &failing);
        for (size_t i = 0; failing.count > 0 && i < count; i++)
            for (size_t k = splits[i]->n_slices; k > 0; k--) {
                char *value = plain_value(
                    ei_partition_path(request->input, splits[i]->slices[k - 1]->path), key);
                if (value != NULL && ei_map_get(&failing, value) != NULL)
                    ei_slice_remove(splits[i], k - 1);
                free(value);
            }
        ei_map_release(&failing);
    }
    return 0;
}
