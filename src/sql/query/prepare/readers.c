/* Calls of readers of files in a text that DuckDB is to bind. Each becomes a call with a
 * number, eider_in(1     ), of a macro over an empty table with the columns that
 * were found: the files are not opened once more, a type that is wider than DuckDB's first guess
 * stays so, and each place in the text stays where it was. */
#include "sql/query/internal.h"

#include "foundation/base/mem.h"
#include "sql/duck/errors.h"
#include "storage/source/source.h"
#include "sql/plan/tree.h"
#include "storage/text/sql.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define MACRO "eider_in" /* no longer than the name of a reader */

struct calls {
    struct ei_binder *binder;
    struct ei_plan_env env;
    char *text; /* a copy that is edited in place */
    unsigned count;
    struct ei_error *e;
};

/* The columns as a table that the macro shows. */
static int make_table(struct calls *c, const struct ei_plan_schema *s) {
    char name[32];
    (void)snprintf(name, sizeof name, "eider file %u", c->count);
    if (ei_binder_stand_in(c->binder, name, s, c->e) != 0)
        return -1;
    return c->count > 1 ? 0
                        : ei_duck_run(ei_binder_connection(c->binder),
                                      "CREATE OR REPLACE TEMP MACRO " MACRO
                                      "(file) AS TABLE FROM query_table('eider file ' || file)",
                                      c->e);
}

/* Writes the number over the arguments; line ends stay. */
static void put_number(char *begin, const char *end, unsigned number) {
    char digits[16];
    size_t n = (size_t)snprintf(digits, sizeof digits, "%u", number), at = 0;
    for (char *p = begin; p < end; p++)
        if (at < n)
            *p = digits[at++];
        else if (*p != '\n')
            *p = ' ';
}

static int replace_call(struct calls *c, struct json_object *node, struct json_object *function) {
    const char *name = ei_tree_str(function, "function_name");
    const struct ei_plan_relation *relation = NULL;
    size_t at = json_object_get_uint64(json_object_object_get(node, "query_location"));
    const struct ei_source *source = ei_source_of_function(name);
    bool of_files =
        source != NULL && source->find_files == NULL && source->input != EI_SOURCE_NO_FILES;
    if (!of_files || at >= strlen(c->text) || strlen(name) < strlen(MACRO) ||
        strncasecmp(c->text + at, name, strlen(name)) != 0)
        return 0;
    const char *open = ei_sql_space(c->text + at + strlen(name)), *end = open;
    char *inside = *open == '(' ? ei_sql_inside(&end) : NULL;
    free(inside);
    if (inside == NULL || end - open < 5 ||
        c->env.resolve(c->env.ctx, node, &relation, c->e) != 0 || relation == NULL)
        return 0;
    c->count++;
    put_number(c->text + (open - c->text) + 1, end - 1, c->count);
    memset(c->text + at, ' ', strlen(name));
    memcpy(c->text + at, MACRO, sizeof MACRO - 1);
    return make_table(c, &relation->schema);
}

static int replace_all(struct calls *c, struct json_object *tree) {
    if (json_object_is_type(tree, json_type_array))
        for (size_t i = 0; i < json_object_array_length(tree); i++)
            if (replace_all(c, json_object_array_get_idx(tree, i)) != 0)
                return -1;
    if (!json_object_is_type(tree, json_type_object))
        return 0;
    struct json_object *function = json_object_object_get(tree, "function");
    if (strcmp(ei_tree_str(tree, "type"), "TABLE_FUNCTION") == 0 && function != NULL &&
        replace_call(c, tree, function) != 0)
        return -1;
    json_object_object_foreach(tree, key, child) {
        (void)key;
        if (replace_all(c, child) != 0)
            return -1;
    }
    return 0;
}

int ei_readers_replace(struct ei_binder *b, const char *sql, char **out, struct ei_error *e) {
    static const char *const STARTS[] = {"read_", "parquet_scan"};
    struct json_object *tree = NULL;
    struct ei_error ignored;
    bool any = false;
    *out = NULL;
    for (size_t i = 0; i < EI_ARRAY_LEN(STARTS); i++)
        any = any || strcasestr(sql, STARTS[i]) != NULL;
    if (!any || ei_binder_parse(b, sql, &tree, &ignored) != 0)
        return 0;
    struct calls c = {.binder = b, .text = ei_strdup(sql), .e = e};
    ei_binder_env(b, &c.env);
    int rc = replace_all(&c, tree);
    json_object_put(tree);
    if (rc == 0 && c.count > 0)
        *out = c.text;
    else
        free(c.text);
    return rc;
}

bool ei_binder_names(struct ei_binder *b, const char *sql, struct ei_plan_schema *out) {
    duckdb_prepared_statement statement = NULL;
    char *text = NULL;
    struct ei_error ignored;
    *out = (struct ei_plan_schema){0};
    bool ok = ei_readers_replace(b, sql, &text, &ignored) == 0 &&
              duckdb_prepare(ei_binder_connection(b), text != NULL ? text : sql, &statement) ==
                  DuckDBSuccess;
    free(text);
    idx_t n = ok ? duckdb_prepared_statement_column_count(statement) : 0;
    for (idx_t i = 0; i < n; i++) {
        const char *name = duckdb_prepared_statement_column_name(statement, i);
        ei_plan_schema_add(out, name == NULL ? "" : name, "");
        duckdb_free((void *)(uintptr_t)name);
    }
    duckdb_destroy_prepare(&statement);
    return ok;
}
