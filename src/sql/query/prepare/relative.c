/* Paths as people write them. ~/x.csv lies in the user's home directory. DuckDB's own functions of
 * files, as read_text('a.txt') and glob('*.csv'), run in tasks, where the user's directory is not:
 * their paths become absolute, and what they say of a file is its name as the user wrote it. */
#include "sql/query/internal.h"
#include "sql/plan/tree.h"
#include "sql/query/prepare/scans.h"

#include "foundation/base/buf.h"
#include "foundation/base/mem.h"
#include "foundation/os/os.h"
#include "sql/query/rights.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define NAMES_BYTES_MAX (4u << 20)

static const struct {
    const char *name, *column; /* the one with the path; NULL: none */
} READERS[] = {{"glob", "file"},
               {"parquet_bloom_probe", "file_name"},
               {"parquet_file_metadata", "file_name"},
               {"parquet_full_metadata", NULL},
               {"parquet_kv_metadata", "file_name"},
               {"parquet_metadata", "file_name"},
               {"parquet_schema", "file_name"},
               {"read_blob", "filename"},
               {"read_json_objects", NULL},
               {"read_json_objects_auto", NULL},
               {"read_ndjson_objects", NULL},
               {"read_text", "filename"},
               {"sniff_csv", NULL}};

static size_t find(const char *function) {
    size_t i = 0;
    while (i < EI_ARRAY_LEN(READERS) && strcasecmp(function, READERS[i].name) != 0)
        i++;
    return i;
}

bool ei_relative_reads(const char *function) {
    return find(function) < EI_ARRAY_LEN(READERS);
}

/* ---- paths ---- */

char *ei_relative_home_path(const struct ei_prepare_input *in, const char *path) {
    struct ei_rights r;
    struct ei_error ignored;
    if (strncmp(path, "~/", 2) != 0 || ei_rights_find(in->host, in->user, &r, &ignored) != 0)
        return NULL;
    if (!r.others)
        ei_account_self(&r.account);
    return r.account.home[0] == '/' ? ei_path_join(r.account.home, path + 2) : NULL;
}

static bool put_home(struct ei_binder *b, struct json_object *holder, const char *key) {
    char *path = ei_relative_home_path(ei_binder_input(b), ei_tree_str(holder, key));
    if (path != NULL)
        ei_tree_set(holder, key, json_object_new_string(path));
    free(path);
    return path != NULL;
}

static bool put_homes(struct ei_binder *b, struct json_object *argument) {
    struct json_object *parts = ei_tree_get(argument, "children");
    bool any =
        ei_tree_string(argument) != NULL && put_home(b, ei_tree_get(argument, "literal"), "text");
    for (size_t i = 0; i < ei_tree_len(parts); i++)
        any |= put_homes(b, ei_tree_at(parts, i));
    return any;
}

bool ei_relative_home(struct ei_binder *b, struct json_object *node) {
    struct json_object *function = ei_tree_get(node, "function");
    const char *name = ei_tree_str(function, "function_name");
    if (ei_tree_is(node, "type", "BASE_TABLE"))
        return put_home(b, node, "table_name");
    return (ei_table_facts_is_file_function(name) || ei_relative_reads(name)) &&
           put_homes(b, ei_tree_at(ei_tree_get(function, "children"), 0));
}

/* A string constant, a name ("a"), or a list of them (the call list_value('a', 'b')). */
void ei_argument_absolute(struct json_object *argument, const char *directory) {
    struct json_object *children = ei_tree_get(argument, "children");
    const char *path =
        ei_tree_is_ref(argument) ? ei_tree_ref_part(argument, 0) : ei_tree_string(argument);
    char *absolute = path == NULL ? NULL : ei_path_absolute(path, directory);
    if (ei_tree_is_ref(argument))
        json_object_array_put_idx(ei_tree_get(argument, "column_names"), 0,
                                  json_object_new_string(absolute));
    else if (absolute != NULL)
        ei_tree_set_str(ei_tree_get(argument, "literal"), "text", absolute);
    free(absolute);
    for (size_t i = 0; i < ei_tree_len(children); i++)
        ei_argument_absolute(ei_tree_at(children, i), directory);
}

struct paths {
    const char *stored;             /* a URI, or NULL */
    size_t below, beside, absolute; /* the user's directory; of ../x the whole path is shown */
};

static bool count(void *data, struct json_object *node) {
    struct paths *p = data;
    const char *path = ei_tree_string(node);
    if (path == NULL)
        return true;
    if (ei_is_far(path))
        p->stored = path;
    else if (path[0] == '/')
        p->absolute++;
    else if (path[0] == '.')
        p->beside++;
    else
        p->below++;
    return true;
}

/* 'logs/' || 'a.txt' becomes one text. */
static int put_text(struct ei_binder *b, struct json_object *argument, struct ei_error *e) {
    struct json_object *tree = NULL, *parts = ei_tree_get(argument, "children");
    if (ei_tree_is(argument, "function_name", "list_value")) {
        for (size_t i = 0; i < ei_tree_len(parts); i++)
            if (put_text(b, ei_tree_at(parts, i), e) != 0)
                return -1;
        return 0;
    }
    char *text = ei_tree_is(argument, "class", "CONSTANT") ? NULL : ei_named_text(b, argument);
    struct ei_buf sql = {0};
    if (text == NULL)
        return 0;
    ei_buf_puts(&sql, "SELECT ");
    ei_buf_sql_string(&sql, text);
    int rc = ei_binder_parse(b, sql.data, &tree, e);
    struct json_object *query = ei_tree_get(ei_tree_at(ei_tree_get(tree, "statements"), 0), "node");
    if (rc == 0)
        ei_tree_replace(argument, ei_tree_copy(ei_tree_at(ei_tree_get(query, "select_list"), 0)));
    json_object_put(tree);
    ei_buf_release(&sql);
    free(text);
    return rc;
}

/* The node becomes (SELECT ...); a FROM of it is the call. */
static int put_query(struct ei_binder *b, const char *sql, bool from_call, size_t reader,
                     struct json_object *node, struct ei_error *e) {
    const char *alias = ei_tree_str(node, "alias");
    struct json_object *tree = NULL;
    if (ei_binder_parse(b, sql, &tree, e) != 0)
        return -1;
    struct json_object *query = ei_tree_get(ei_tree_at(ei_tree_get(tree, "statements"), 0), "node");
    struct json_object *aliases = ei_tree_copy(ei_tree_get(node, "column_name_alias"));
    struct json_object *derived =
        ei_tree_derived(json_object_get(query), alias[0] != '\0' ? alias : READERS[reader].name);
    if (from_call) {
        struct json_object *call = ei_tree_copy(node);
        ei_tree_set(call, "column_name_alias", json_object_new_array());
        ei_tree_set(query, "from_table", call);
    }
    ei_tree_set(derived, "column_name_alias", aliases);
    ei_tree_overwrite(node, derived);
    json_object_put(tree);
    return 0;
}

/* (SELECT * REPLACE (substr(file, 12) AS file) FROM glob('/home/anna/x')) */
static int cut_names(struct ei_binder *b, const char *directory, size_t reader,
                     struct json_object *node, struct ei_error *e) {
    const char *column = READERS[reader].column;
    size_t slash = directory[strlen(directory) - 1] != '/';
    char *sql = ei_asprintf("SELECT * REPLACE (substr(%s, %zu) AS %s) FROM x", column,
                            strlen(directory) + slash + 1, column);
    int rc = put_query(b, sql, true, reader, node, e);
    free(sql);
    return rc;
}

static int add_name(void *data, struct json_object *file, struct ei_error *e) {
    struct ei_buf *names = data;
    if (!ei_far_is_directory(file))
        ei_buf_printf(names, "%s//////", ei_files_text(file, "uri"));
    return names->len > NAMES_BYTES_MAX
               ? ei_fail(e, EI_LIMIT, "glob(): the names are longer than %u MiB together",
                         NAMES_BYTES_MAX >> 20)
               : 0;
}

/* glob() of a URI: its names as one text, which is far cheaper than a list of as many. */
static int list_far(struct ei_binder *b, const char *pattern, size_t reader,
                    struct json_object *node, struct ei_error *e) {
    const struct ei_prepare_input *in = ei_binder_input(b);
    struct ei_far *f = ei_agent_take(in->host->agent, ei_rights_in_store(in));
    struct ei_buf names = {0}, sql = {0};
    int rc = ei_agent_give(f, ei_far_list(f, EI_FAR_MATCH, pattern, add_name, &names, e));
    ei_buf_puts(&sql, "SELECT unnest(string_split(");
    ei_buf_sql_string(&sql, names.len > 0 ? names.data : "");
    ei_buf_puts(&sql, ", '//////')[:-2]) AS file");
    if (rc == 0 || e->code == EI_NOT_FOUND)
        rc = put_query(b, sql.data, false, reader, node, e);
    ei_buf_release(&names);
    ei_buf_release(&sql);
    return rc;
}

int ei_relative_expand(struct ei_binder *b, struct json_object *node, bool *changed,
                       struct ei_error *e) {
    struct json_object *function = ei_tree_get(node, "function");
    struct json_object *first = ei_tree_at(ei_tree_get(function, "children"), 0);
    const char *directory = ei_binder_input(b)->directory;
    size_t reader = find(ei_tree_str(function, "function_name"));
    struct paths paths = {0};
    *changed |= ei_relative_home(b, node);
    if (reader == EI_ARRAY_LEN(READERS) || first == NULL || directory == NULL ||
        ei_tree_ref_parts(first) > 1) /* a column, which DuckDB refuses */
        return 0;
    if (put_text(b, first, e) != 0)
        return -1;
    ei_tree_walk(first, count, &paths);
    if (paths.stored != NULL && strcmp(READERS[reader].name, "glob") == 0 &&
        ei_tree_is(first, "class", "CONSTANT")) {
        *changed = true;
        return list_far(b, paths.stored, reader, node, e);
    }
    if (paths.stored != NULL)
        return ei_fail(e, EI_UNSUPPORTED,
                       "%s: %s cannot read a URI; read_csv, read_json, read_parquet, read_orc, "
                       "read_xml, read_avro, "
                       "read_lines and read_access_log can",
                       paths.stored, READERS[reader].name);
    if (paths.below + paths.beside == 0)
        return 0;
    ei_argument_absolute(first, directory);
    *changed = true;
    return READERS[reader].column == NULL || paths.beside + paths.absolute > 0
               ? 0
               : cut_names(b, directory, reader, node, e);
}

/* ---- stored queries ---- */

static void make_absolute(struct json_object *holder, const char *key, const char *directory) {
    const char *path = ei_tree_str(holder, key);
    char *absolute = ei_path_absolute(path, directory);
    json_object_object_add(holder, key, json_object_new_string(absolute));
    free(absolute);
}

void ei_binder_make_absolute(struct ei_binder *b, struct json_object *tree) {
    if (json_object_is_type(tree, json_type_array))
        for (size_t i = 0; i < json_object_array_length(tree); i++)
            ei_binder_make_absolute(b, json_object_array_get_idx(tree, i));
    if (!json_object_is_type(tree, json_type_object))
        return;
    struct json_object *function = json_object_object_get(tree, "function");
    const char *type = ei_tree_str(tree, "type");
    (void)ei_relative_home(b, tree);
    if (function != NULL)
        ei_scan_make_absolute(b, function);
    if (strcmp(type, "BASE_TABLE") == 0) {
        const char *name = ei_tree_str(tree, "table_name");
        const struct ei_table_definition *d;
        if (strpbrk(name, "./*") != NULL &&
            ei_binder_find(b, name, &d, &(struct ei_error){0}) == 0 && d == NULL)
            make_absolute(tree, "table_name", ei_binder_input(b)->directory);
    } else if (strcmp(type, "TABLE_FUNCTION") == 0 && function != NULL &&
               (ei_table_facts_is_file_function(ei_tree_str(function, "function_name")) ||
                ei_relative_reads(ei_tree_str(function, "function_name")))) {
        struct json_object *children = json_object_object_get(function, "children");
        ei_argument_absolute(json_object_array_get_idx(children, 0), ei_binder_input(b)->directory);
    }
    json_object_object_foreach(tree, key, child) {
        (void)key;
        ei_binder_make_absolute(b, child);
    }
}
