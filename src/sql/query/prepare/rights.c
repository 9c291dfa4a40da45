/* May she do with tables and files what the statement says? The master has decided of tables; its
 * rules on directories came with the list of them, and hold for what a path really is. */
#include "sql/query/internal.h"
#include "foundation/base/mem.h"
#include "foundation/os/os.h"
#include "sql/plan/tree.h"
#include "sql/statement/entry.h"

#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

/* The privileges on a connection hold for all that is in its catalog. */
int ei_may_use(const struct ei_prepare_input *in, const struct ei_table_definition *d,
               enum ei_action action, struct ei_error *e) {
    if (d == NULL || (d->refused & (unsigned)action) == 0)
        return 0;
    const char *connection = d->kind == EI_DEFINITION_CONNECTION ? d->name.name : d->name.catalog;
    bool revoked = connection == NULL && (d->revoked & (unsigned)action) != 0;
    struct ei_ruling told = {.rule = revoked ? EI_RULE_TOLD_REVOKED : EI_RULE_TOLD,
                             .owner = d->owner};
    struct ei_thing what = {connection != NULL ? EI_THING_CONNECTION : EI_THING_TABLE,
                            connection != NULL ? connection : d->key, NULL};
    return ei_rights_refuse(&told, &in->who, &what, action, e);
}

int ei_may_select(const struct ei_prepare_input *in, const struct ei_table_definition *d,
                  struct ei_error *e) {
    return ei_may_use(in, d, EI_MAY_SELECT, e);
}

static bool is_below(const char *path, const char *directory) {
    char *real = realpath(directory, NULL);
    bool below = real != NULL && ei_path_rest(path, real) != NULL;
    free(real);
    return below;
}

struct table_search {
    const char *real;
    bool found;
};

static bool find_table_of_file(void *data, const Eider__V1__CatalogEntry *t) {
    struct table_search *search = data;
    struct ei_arena a = {0};
    if (t->kind != EIDER__V1__TABLE_KIND__TABLE_MANAGED || (t->refused & EI_MAY_SELECT) != 0)
        return true;
    const char *directory = ei_table_directory(&a, ei_definition_from_entry(&a, t));
    search->found = directory != NULL && is_below(search->real, directory);
    ei_arena_release(&a);
    return !search->found;
}

/* The files that Eider keeps are their tables', whatever they are named by. */
static int check_kept(const struct ei_prepare_input *in, const char *real, enum ei_action action,
                      struct ei_error *e) {
    if (in->who.access == EI_ACCESS_ADMIN || !is_below(real, in->host->tables_dir))
        return 0;
    if (action == EI_MAY_WRITE)
        return ei_fail(e, EI_DENIED,
                       "%.300s holds the files of managed tables: use INSERT to add to them", real);
    struct table_search search = {real, false};
    ei_catalog_list(in->catalog, "", true, find_table_of_file, &search);
    return search.found ? 0
                        : ei_fail(e, EI_DENIED,
                                  "%.300s does not belong to a table that %.64s may select from",
                                  real, in->who.user);
}

static int check_path(const struct ei_prepare_input *in, const struct ei_state *rules,
                      const char *path, enum ei_action action, struct ei_error *e) {
    char *real = ei_real_path(path);
    struct ei_thing directory = {EI_THING_DIRECTORY, real, NULL};
    struct ei_ruling r = ei_rights_decide(rules, &in->who, &directory, action);
    int rc = ei_own_refuse(&in->host->own, real, e);
    if (rc == 0)
        rc = r.allowed ? check_kept(in, real, action, e)
                       : ei_rights_refuse(&r, &in->who, &directory, action, e);
    free(real);
    return rc;
}

/* False: there are no rules on directories, and no tables that are not for her. */
static bool has_rules(const struct ei_prepare_input *in) {
    return in->catalog != NULL && in->catalog->rules.len > 0;
}

int ei_may_touch(const struct ei_prepare_input *in, const char *path, enum ei_action action,
                 struct ei_error *e) {
    struct ei_state rules;
    if (!has_rules(in)) {
        char *real = ei_real_path(path);
        int rc = ei_own_refuse(&in->host->own, real, e);
        if (rc == 0 && action == EI_MAY_WRITE)
            rc = check_kept(in, real, action, e);
        free(real);
        return rc;
    }
    if (ei_state_decode(&rules, in->catalog->rules.data, in->catalog->rules.len, e) != 0)
        return -1;
    int rc = check_path(in, &rules, path, action, e);
    ei_state_release(&rules);
    return rc;
}

/* ---- before a file is opened ---- */

static void forget_directory(struct ei_guard *g) {
    free(g->given);
    free(g->real);
    g->given = g->real = NULL;
}

/* Many files are in one directory, and few are links. */
static char *guard_real(struct ei_guard *g, const char *path) {
    const char *slash = strrchr(path, '/');
    size_t n = slash != NULL ? (size_t)(slash - path) : 0;
    struct stat st;
    if (n == 0 || lstat(path, &st) != 0 || !S_ISREG(st.st_mode))
        return ei_real_path(path);
    if (g->given == NULL || strlen(g->given) != n || strncmp(g->given, path, n) != 0) {
        forget_directory(g);
        g->given = ei_strndup(path, n);
        g->real = ei_real_path(g->given);
    }
    return ei_path_join(g->real, slash + 1);
}

/* Whether the file is a table's is asked later: the way there is not hers to see. */
int ei_guard_look(void *guard, const char *path, struct ei_error *e) {
    struct ei_guard *g = guard;
    const struct ei_prepare_input *in = g->in;
    bool rules = !g->of_table && has_rules(in);
    if (rules && !g->knows_rules) {
        if (ei_state_decode(&g->rules, in->catalog->rules.data, in->catalog->rules.len, e) != 0)
            return -1;
        g->knows_rules = true;
    }
    char *real = guard_real(g, path);
    int rc = ei_own_refuse(&in->host->own, real, e);
    if (rc == 0 && rules) {
        struct ei_thing directory = {EI_THING_DIRECTORY, real, NULL};
        struct ei_ruling r = ei_rights_decide(&g->rules, &in->who, &directory, EI_MAY_READ);
        rc = r.allowed ? 0 : ei_rights_refuse(&r, &in->who, &directory, EI_MAY_READ, e);
    }
    free(real);
    return rc;
}

void ei_guard_release(struct ei_guard *g) {
    forget_directory(g);
    if (g->knows_rules)
        ei_state_release(&g->rules);
    g->knows_rules = false;
}

static int check_files(const struct ei_prepare_input *in, const Eider__V1__Split *files,
                       struct ei_error *e) {
    struct ei_state rules;
    if (!has_rules(in) || files == NULL)
        return 0;
    int rc = ei_state_decode(&rules, in->catalog->rules.data, in->catalog->rules.len, e);
    for (size_t i = 0; rc == 0 && i < files->n_slices; i++)
        if (!ei_is_shelved(files->slices[i]->path) &&
            !ei_writer_owns(&in->writer, files->slices[i]->path))
            rc = check_path(in, &rules, files->slices[i]->path, EI_MAY_READ, e);
    ei_state_release(&rules);
    return rc;
}

/* ---- DuckDB's own functions of files, which read what they like ---- */

struct looking {
    const struct ei_prepare_input *in;
    struct ei_state rules;
    struct ei_error *e;
    int rc;
};

/* Where a pattern looks: what stands before its first sign. */
static void look_below(struct looking *l, char *path) {
    char *wild = path + strcspn(path, "*?[{"), *slash = memrchr(path, '/', (size_t)(wild - path));
    if (slash != NULL)
        slash[slash == path] = '\0';
    char *real = ei_real_path(path);
    l->rc = ei_own_refuse(&l->in->host->own, real, l->e);
    free(real);
}

static void look_at(struct looking *l, const char *text) {
    char *path = ei_path_absolute(text, l->in->directory);
    glob_t found = {0};
    bool wild = strpbrk(path, "*?[{") != NULL;
    if (wild && !has_rules(l->in))
        look_below(l, path);
    else if (strstr(path, "**") != NULL || (wild && strchr(path, '{') != NULL))
        l->rc = ei_fail(l->e, EI_DENIED,
                        "%.300s: access to some files is restricted, so this function takes no ** "
                        "and no braces",
                        text);
    else if (wild && glob(path, 0, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc && l->rc == 0; i++)
            l->rc = check_path(l->in, &l->rules, found.gl_pathv[i], EI_MAY_READ, l->e);
    else if (!wild)
        l->rc = ei_may_touch(l->in, path, EI_MAY_READ, l->e);
    globfree(&found);
    free(path);
}

/* Texts are taken for paths; what is computed could be any. */
static void look_in(struct looking *l, struct json_object *node) {
    for (size_t i = 0; json_object_is_type(node, json_type_array) && i < ei_tree_len(node); i++)
        look_in(l, ei_tree_at(node, i));
    if (l->rc != 0 || !json_object_is_type(node, json_type_object))
        return;
    if (ei_tree_is(node, "class", "CONSTANT") && ei_tree_literal(node, "HEX") == NULL) {
        if (ei_tree_string(node) != NULL)
            look_at(l, ei_tree_string(node));
        return;
    }
    bool list =
        ei_tree_is(node, "class", "FUNCTION") && (ei_tree_is(node, "function_name", "list_value") ||
                                                  ei_tree_is(node, "function_name", "array_value"));
    if (list || ei_tree_is(node, "class", "COMPARISON"))
        look_in(l, list ? ei_tree_get(node, "children") : ei_tree_get(node, "right"));
    else if (has_rules(l->in))
        l->rc = ei_fail(l->e, EI_DENIED,
                        "access to some files is restricted, so a function that reads files takes "
                        "its paths only as string literals");
}

static int check_function(const struct ei_prepare_input *in, struct json_object *function,
                          bool *looks, struct ei_error *e) {
    static const char *const readers[] = {"read_", "parquet_", "sniff_",
                                          "glob",  "duckdb_",  "query"};
    struct looking l = {.in = in, .e = e};
    const char *name = ei_tree_str(function, "function_name");
    bool reads = false;
    for (size_t i = 0; i < EI_ARRAY_LEN(readers); i++)
        reads = reads || strncasecmp(name, readers[i], strlen(readers[i])) == 0;
    if (!reads)
        return 0;
    *looks = true;
    if (has_rules(in))
        l.rc = ei_state_decode(&l.rules, in->catalog->rules.data, in->catalog->rules.len, e);
    if (l.rc == 0)
        look_in(&l, ei_tree_get(function, "children"));
    if (has_rules(in))
        ei_state_release(&l.rules);
    return l.rc;
}

int ei_may_load(const struct ei_prepare_input *in, struct json_object *node,
                struct ei_table_facts **facts, bool *looks, struct ei_error *e) {
    struct json_object *function = ei_tree_get(node, "function");
    int rc = *facts != NULL ? check_files(in, (*facts)->whole, e) : 0;
    if (rc == 0 && function != NULL && *facts == NULL)
        rc = check_function(in, function, looks, e);
    if (rc != 0) {
        ei_table_facts_destroy(*facts);
        *facts = NULL;
    }
    return rc;
}

/* ---- what tasks see ---- */

static void set_sight(Eider__V1__StageSpec *s, const char *sight) {
    s->sight = ei_strdup(sight);
    if (s->alternative != NULL)
        set_sight(s->alternative->stage, sight);
}

/* Does a table of the catalogue have files there? */
static bool reads_in(const struct ei_binder *b, const char *directory) {
    const Eider__V1__Split *files;
    bool found = false;
    for (size_t i = 0; !found && ei_binder_table(b, i, &files); i++)
        for (size_t k = 0; files != NULL && k < files->n_slices && !found; k++) {
            char *real = ei_real_path(files->slices[k]->path);
            found = ei_path_rest(real, directory) != NULL;
            free(real);
        }
    return found;
}

/* While a query reads a table that has files in such a directory, its tasks see that directory. */
static void put_sight(const struct ei_prepare_input *in, const struct ei_binder *b,
                      const struct ei_state *rules, struct ei_buf *out) {
    const struct ei_state_settings *grants = &rules->settings[EI_STATE_GRANT];
    for (size_t i = 0; i < grants->count; i++) {
        const char *path = strchr(grants->items[i].name, '/');
        char *real = path != NULL ? ei_real_path(path) : NULL;
        struct ei_thing directory = {EI_THING_DIRECTORY, real, NULL};
        bool open =
            real != NULL && ei_rights_decide(rules, &in->who, &directory, EI_MAY_READ).allowed;
        if (real != NULL && strchr(real, '\n') == NULL && (open || !reads_in(b, real)))
            ei_buf_printf(out, "%c%s\n", open ? '+' : '-', real);
        free(real);
    }
}

int ei_may_see(const struct ei_prepare_input *in, const struct ei_binder *b,
               Eider__V1__JobSpec *spec, struct ei_error *e) {
    struct ei_state rules;
    struct ei_buf sight = {0};
    if (!has_rules(in))
        return 0;
    if (ei_state_decode(&rules, in->catalog->rules.data, in->catalog->rules.len, e) != 0)
        return -1;
    put_sight(in, b, &rules, &sight);
    for (size_t i = 0; strstr(sight.len > 0 ? sight.data : "", "-/") != NULL && i < spec->n_stages;
         i++)
        set_sight(spec->stages[i], sight.data);
    ei_buf_release(&sight);
    ei_state_release(&rules);
    return 0;
}
