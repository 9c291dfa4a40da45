/* The ways to name a version or another view of a table in SQL: read_table(), delta_scan(),
 * iceberg_scan() and AT (...). Each becomes a table of its own name in the tree. */
#include "sql/query/prepare/scans.h"

#include "foundation/base/hash.h"
#include "foundation/base/mem.h"
#include "sql/plan/tree.h"
#include "sql/query/engine.h"
#include "sql/stream/plan.h"

#include <inttypes.h>
#include <stdlib.h>

enum kind { TEXT, FLAG, NOT_FLAG, NUMBER, TIME };

#define AT(member) offsetof(struct ei_scan_options, member)
static const struct {
    const char *name;
    enum kind kind;
    size_t offset;
} OPTIONS[] = {
    {"version", TEXT, AT(version)},
    {"branch_if_exists", TEXT, AT(branch)},
    {"timestamp", TIME, AT(time_ms)},
    {"snapshot_from_id", TEXT, AT(version)},
    {"snapshot_from_timestamp", TIME, AT(time_ms)},
    {"metadata", TEXT, AT(metadata)},
    {"metadata_rows", NUMBER, AT(metadata_rows)},
    {"skip_files", NOT_FLAG, AT(all_files)},
    {"changes", FLAG, AT(changes.feed)},
    {"starting_version", NUMBER, AT(changes.first_version)},
    {"starting_timestamp", TIME, AT(changes.first_ms)},
    {"after_version", NUMBER, AT(changes.after_version)},
    {"ending_version", NUMBER, AT(changes.last_version)},
    {"ending_timestamp", TIME, AT(changes.last_ms)},
    {"future_timestamps", FLAG, AT(changes.future_times)},
    {"skip_deletes", FLAG, AT(changes.skip_deletes)},
    {"skip_overwrites", FLAG, AT(changes.skip_overwrites)},
    {"reread_overwrites", FLAG, AT(changes.reread_overwrites)},
    {"fail_on_data_loss", NOT_FLAG, AT(changes.skip_expired)},
    {"ignore_new_columns", FLAG, AT(ignore_new_columns)},
    {"max_files_per_trigger", NUMBER, AT(changes.max_files)},
    {"max_bytes_per_trigger", NUMBER, AT(changes.max_bytes)},
    {"max_rows_per_trigger", NUMBER, AT(changes.max_rows)},
    {"batch_from", TEXT, AT(from)},
    {"batch_to", TEXT, AT(to)},
    {"spark", FLAG, AT(spark)},
    {"spark_schema", FLAG, AT(spark_schema)},
};

static const char *text_of(struct ei_binder *b, struct json_object *value) {
    struct ei_arena *a = ei_binder_input(b)->arena;
    const char *literal =
        ei_tree_string(value) != NULL ? ei_tree_string(value) : ei_tree_literal(value, "INTEGER");
    if (literal != NULL || value == NULL)
        return ei_arena_strdup(a, literal);
    struct json_object *bare = ei_tree_copy(value);
    ei_tree_set_str(bare, "alias", "");
    const char *text = ei_arena_adopt(a, ei_named_text(b, bare));
    json_object_put(bare);
    return text;
}

/* A time without an offset is in the session's zone. */
static const char *milliseconds(struct ei_binder *b, const char *time) {
    struct ei_arena *a = ei_binder_input(b)->arena;
    const char *sql =
        ei_arena_printf(a, "SELECT CAST(epoch_us(CAST(%s AS TIMESTAMPTZ)) // 1000 AS VARCHAR)",
                        ei_quoted_string(a, time));
    char *text = NULL;
    return ei_host_text(ei_binder_connection(b), sql, &text, &(struct ei_error){0}) == 0 &&
                   text != NULL
               ? ei_arena_adopt(a, text)
               : "";
}

static bool set(struct ei_binder *b, enum kind kind, const char *text, void *to) {
    const struct ei_field type = {.type = kind == FLAG || kind == NOT_FLAG ? EI_FIELD_BOOLEAN
                                                                           : EI_FIELD_LONG};
    struct ei_value v;
    text = kind == TIME ? milliseconds(b, text) : text;
    if (kind == TEXT)
        *(const char **)to = text;
    else if (!ei_value_parse(NULL, &type, text, strlen(text), &v) ||
             (kind == NUMBER && v.integer < 0))
        return false;
    else if (type.type == EI_FIELD_BOOLEAN)
        *(bool *)to = (v.integer != 0) == (kind == FLAG);
    else
        *(struct ei_optional *)to = (struct ei_optional){true, v.integer};
    return text[0] != '\0';
}

int ei_scan_option(struct ei_binder *b, const char *name, struct json_object *value,
                   struct ei_scan_options *o, struct ei_error *e) {
    static const char *const EXPECTED[] = {"a constant", "true or false", "true or false",
                                           "an integer of at least 0", "a timestamp"};
    const char *text = text_of(b, value);
    size_t i = 0;
    if (name == NULL || name[0] == '\0')
        return ei_fail(e, EI_INVALID, "the options of a table need names, as in version := 3");
    while (i < EI_ARRAY_LEN(OPTIONS) && !ei_stream_same_name(OPTIONS[i].name, name))
        i++;
    if (i == EI_ARRAY_LEN(OPTIONS))
        return ei_fail(e, EI_INVALID,
                       "%.100s is not an option for reading a table: among those are version, "
                       "timestamp, metadata, changes and starting_version",
                       name);
    if (text != NULL && OPTIONS[i].offset == AT(changes.first_version) &&
        (strcasecmp(text, "latest") == 0 || strcasecmp(text, "earliest") == 0))
        o->changes.start = strcasecmp(text, "latest") == 0 ? EI_START_LATEST : EI_START_EARLIEST;
    else if (text == NULL || !set(b, OPTIONS[i].kind, text, (char *)o + OPTIONS[i].offset))
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL,
                          "the option %s must be %s, not '%.100s'", OPTIONS[i].name,
                          EXPECTED[OPTIONS[i].kind], text != NULL ? text : "NULL");
    o->hash = ei_mix64(o->hash + i) + ei_hash_bytes(text, strlen(text));
    return 0;
}

static int starts(const struct ei_change_options *c) {
    return (c->start != EI_START_SNAPSHOT) + c->first_version.given + c->first_ms.given +
           c->after_version.given;
}

bool ei_scan_reads_commits(const struct ei_scan_options *o) {
    return o->changes.feed || o->from != NULL || starts(&o->changes) > 0;
}

int ei_scan_options_check(const struct ei_scan_options *o, struct ei_error *e) {
    int ends = o->changes.last_version.given + o->changes.last_ms.given;
    const char *wrong = NULL;
    if (o->version != NULL && o->time_ms.given)
        wrong = "a version or a timestamp, not both";
    else if (starts(&o->changes) > 1 || ends > 1)
        wrong = "one starting and one ending version or timestamp at most";
    else if (ends > starts(&o->changes))
        wrong = "an ending version or timestamp only together with a starting one";
    else if (o->metadata != NULL && ei_scan_reads_commits(o))
        wrong = "a metadata table or a range of commits, not both";
    else if (o->changes.stream &&
             (ends > 0 || o->metadata != NULL || o->version != NULL || o->time_ms.given))
        wrong = "no version, timestamp, end or metadata table if it is a stream";
    return wrong == NULL ? 0
                         : ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL,
                                      "a read of a table takes %s", wrong);
}

/* ---- names ---- */

static const char *format_of(const char *function) {
    return strcasecmp(function, "delta_scan") == 0     ? "delta"
           : strcasecmp(function, "iceberg_scan") == 0 ? "iceberg"
                                                       : NULL;
}

bool ei_scan_is_function(const char *name) {
    return format_of(name) != NULL || strcasecmp(name, "read_table") == 0;
}

const char *ei_scan_key(struct ei_binder *b, const char *function, struct json_object *table,
                        struct ei_error *e) {
    const struct ei_prepare_input *in = ei_binder_input(b);
    struct ei_strings parts = {0};
    for (size_t i = 0; ei_tree_is_ref(table) && i < ei_tree_ref_parts(table); i++)
        EI_LIST_ADD(in->arena, &parts, ei_arena_strdup(in->arena, ei_tree_ref_part(table, i)));
    const char *text = parts.count == 0   ? text_of(b, table)
                       : parts.count == 1 ? parts.items[0]
                                          : NULL;
    if (text != NULL && format_of(function) != NULL) {
        const char *home = ei_arena_adopt(in->arena, ei_relative_home_path(in, text));
        return ei_path_table_key(
            in->arena, format_of(function),
            ei_arena_adopt(in->arena, ei_path_absolute(home != NULL ? home : text, in->directory)));
    }
    if (text != NULL && strchr(text, ':') != NULL)
        return text;
    for (char *rest = parts.count == 0 ? ei_arena_strdup(in->arena, text) : NULL; rest != NULL;)
        EI_LIST_ADD(in->arena, &parts, strsep(&rest, "."));
    if (parts.count == 0 || parts.count > 3 || format_of(function) != NULL) {
        (void)ei_fail(e, EI_INVALID, "%s() takes the %s of a table first",
                      function[0] != '\0' ? function : "stream",
                      format_of(function) != NULL ? "path" : "name");
        return NULL;
    }
    const struct ei_table_name name = {parts.count == 3 ? parts.items[0] : NULL,
                                       parts.count > 1 ? parts.items[parts.count - 2] : NULL,
                                       parts.items[parts.count - 1]};
    return ei_table_resolve(in, name, false, e);
}

void ei_scan_make_absolute(struct ei_binder *b, struct json_object *call) {
    const char *function = ei_tree_str(call, "function_name");
    struct json_object *table = ei_tree_at(ei_tree_get(call, "children"), 0);
    const char *key = ei_scan_is_function(function)
                          ? ei_scan_key(b, function, table, &(struct ei_error){0})
                          : NULL;
    if (key == NULL)
        return;
    struct json_object *name =
        ei_tree_column("main", format_of(function) != NULL ? strchr(key, ':') + 1 : key);
    if (strpbrk(key, ".:") != NULL)
        (void)json_object_array_del_idx(ei_tree_get(name, "column_names"), 0, 1);
    ei_tree_replace(table, name);
}

/* ---- trees ---- */

struct expansion {
    struct ei_binder *b;
    struct json_object *tree;
    bool changed;
    int rc;
    struct ei_error *e;
};

static bool find_hidden(void *mask, struct json_object *node) {
    const char *name =
        ei_tree_is_ref(node) ? ei_tree_ref_part(node, ei_tree_ref_parts(node) - 1) : "";
    for (enum ei_hidden_column i = EI_HIDDEN_POSITION; name[0] == 'e' && i < EI_HIDDEN_COUNT; i++)
        if (strcmp(ei_hidden_field(i).name, name) == 0)
            *(unsigned *)mask |= 1U << i;
    return true;
}

static int replace(struct expansion *x, struct json_object *node, const char *key,
                   const char *shown, struct ei_scan_options *o) {
    const struct ei_prepare_input *in = ei_binder_input(x->b);
    const struct ei_table_definition *d;
    if (key == NULL || ei_scan_options_check(o, x->e) != 0 || ei_scan_find(in, key, &d, x->e) != 0)
        return -1;
    if (o->spark)
        ei_tree_walk(x->tree, find_hidden, &o->hidden);
    const char *alias = ei_tree_str(node, "alias");
    const char *name =
        ei_arena_printf(in->arena, "eider_table_%016" PRIx64,
                        ei_mix64(o->hash + o->hidden) + ei_hash_bytes(key, strlen(key)));
    struct json_object *table = ei_tree_table(name, alias[0] != '\0' ? alias : shown);
    ei_tree_set(table, "column_name_alias", ei_tree_copy(ei_tree_get(node, "column_name_alias")));
    ei_tree_set(table, "sample", ei_tree_copy(ei_tree_get(node, "sample")));
    ei_tree_overwrite(node, table);
    ei_scan_declare(x->b, name, d, o);
    x->changed = true;
    return 0;
}

static int expand_call(struct expansion *x, struct json_object *node, struct json_object *call) {
    struct json_object *arguments = ei_tree_get(call, "children");
    const char *function = ei_tree_str(call, "function_name");
    struct ei_scan_options o = {0};
    if (ei_tree_is(node, "with_ordinality", "WITH_ORDINALITY"))
        return ei_fail(x->e, EI_UNSUPPORTED, "%s() takes no WITH ORDINALITY: use row_number()",
                       function);
    for (size_t i = 1; i < ei_tree_len(arguments); i++) {
        struct json_object *a = ei_tree_at(arguments, i), *left = ei_tree_get(a, "left");
        bool equals = ei_tree_is(a, "type", "COMPARE_EQUAL") && ei_tree_is_ref(left);
        if (ei_scan_option(x->b, equals ? ei_tree_ref_part(left, 0) : ei_tree_str(a, "alias"),
                           equals ? ei_tree_get(a, "right") : a, &o, x->e) != 0)
            return -1;
    }
    return replace(x, node, ei_scan_key(x->b, function, ei_tree_at(arguments, 0), x->e), function,
                   &o);
}

static bool expand(void *expansion, struct json_object *node) {
    struct expansion *x = expansion;
    struct json_object *call = ei_tree_get(node, "function"), *at = ei_tree_get(node, "at_clause");
    if (x->rc == 0 && call != NULL && ei_scan_is_function(ei_tree_str(call, "function_name"))) {
        x->rc = expand_call(x, node, call);
    } else if (x->rc == 0 && at != NULL) {
        struct ei_scan_options o = {0};
        const char *name =
            ei_arena_strdup(ei_binder_input(x->b)->arena, ei_tree_str(node, "table_name"));
        const char *key =
            ei_table_name_key(ei_binder_input(x->b)->arena,
                              (struct ei_table_name){NULL,
                                                     ei_tree_str(node, "schema_name")[0] != '\0'
                                                         ? ei_tree_str(node, "schema_name")
                                                         : NULL,
                                                     name});
        x->rc =
            ei_scan_option(x->b, ei_tree_str(at, "unit"), ei_tree_get(at, "expr"), &o, x->e) == 0
                ? replace(x, node, key, name, &o)
                : -1;
    }
    return x->rc == 0;
}

int ei_scans_expand(struct ei_binder *b, struct json_object *tree, bool *changed,
                    struct ei_error *e) {
    struct expansion x = {b, tree, .e = e};
    ei_tree_walk(tree, expand, &x);
    *changed = x.changed;
    return x.rc;
}
