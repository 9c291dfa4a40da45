/* The names that say more than a table: t@v1, t.snapshots, t.branch_audit, path#files, AS OF. */
#include "spark/io/snapshots.h"

#include "foundation/base/mem.h"
#include "spark/analyze/internal.h"
#include "spark/emit/emit.h"
#include "storage/schema/schema.h"

#include <inttypes.h>
#include <stdlib.h>

#define DIGITS "0123456789"

struct read {
    struct ei_options options;
    const char *metadata;
};

static int set(struct ei_compiler *c, struct read *r, const char *option, const char *value) {
    if (value == NULL)
        return -1;
    if (ei_property(r->options, option) != NULL)
        return EI_REJECT(c, "MULTIPLE_TIME_TRAVEL_SPEC",
                         "Cannot specify time travel in more than one way.");
    r->options = ei_options_copy(c->arena, r->options);
    EI_APPEND(c, &r->options, ((struct ei_option){option, value}));
    return 0;
}

/* The literal of a BIGINT that reads tables. */
static const struct ei_expr *run_subquery(struct ei_compiler *c, const struct ei_expr *e) {
    struct ei_rel *row = ei_project_new(c, ei_resolved(c, EI_REL_ONE_ROW, NULL));
    ei_project_add(c, row, e);
    const char *sql = ei_emit_query(c, row, false);
    const struct ei_spark_scan *found =
        sql == NULL
            ? NULL
            : ei_need_rows(
                  c, ei_format(
                         c, "SELECT CAST(n AS VARCHAR), '' FROM (%s) AS t(n) WHERE n IS NOT NULL",
                         sql));
    if (found == NULL)
        return NULL;
    return found->count > 0 ? ei_literal_long(c, strtoll(found->names[0], NULL, 10))
                            : ei_literal_null(c, e->type);
}

/* `e` is resolved. */
static const char *time_of(struct ei_compiler *c, const struct ei_expr *e) {
    const struct ei_expr *value = NULL;
    int64_t ms;
    if (e == NULL || (e = ei_cast_to(c, e, EI_TYPE(TIMESTAMP), EI_CAST_TRY)) == NULL ||
        (e = EI_APPLY(c, "unix_millis", e)) == NULL || ei_evaluate(c, e, &value) != 0)
        return NULL;
    if (value == NULL && (e->has & EI_HAS_VOLATILE) == 0 && (value = run_subquery(c, e)) == NULL)
        return NULL;
    if (value == NULL || ei_fold_integer(c, value, &ms) != 0)
        return ei_analysis_error(
            c, "INVALID_TIME_TRAVEL_TIMESTAMP_EXPR.INPUT",
            "The time travel timestamp expression is invalid: it must be a constant "
            "that can be cast to a timestamp.");
    return ei_io_time_text(c, ms);
}

/* Delta's @v12 and @yyyyMMddHHmmssSSS. Returns the name without it, or NULL. */
static const char *take_suffix(struct ei_compiler *c, const char *name, struct read *r) {
    const char *at = strrchr(name, '@');
    if (at == NULL)
        return name;
    const char *d = at + 1 + (at[1] == 'v' || at[1] == 'V');
    size_t n = strspn(d, DIGITS);
    if (n == 0 || d[n] != '\0' || (d == at + 1 && n != strlen("yyyyMMddHHmmssSSS")))
        return name;
    int rc = d > at + 1 ? set(c, r, "versionAsOf", d)
                        : set(c, r, "timestampAsOf",
                              ei_format(c, "%.4s-%.2s-%.2s %.2s:%.2s:%.2s.%s", d, d + 4, d + 6,
                                        d + 8, d + 10, d + 12, d + 14));
    return rc == 0 ? ei_arena_strndup(c->arena, name, (size_t)(at - name)) : NULL;
}

/* What may follow the name of an Iceberg table. 1: it is nothing of the kind. */
static int take_selector(struct ei_compiler *c, const char *part, struct read *r) {
    static const char *const TABLES[] = {
        "history",        "snapshots",        "refs",         "metadata_log_entries",
        "manifests",      "all_manifests",    "entries",      "all_entries",
        "files",          "data_files",       "delete_files", "all_files",
        "all_data_files", "all_delete_files", "partitions",   "position_deletes",
        "changes"};
    static const struct ei_option PREFIXES[] = {{"branch_", "branch"},
                                                {"tag_", "tag"},
                                                {"snapshot_id_", "snapshot-id"},
                                                {"at_timestamp_", "as-of-timestamp"}};
    for (size_t i = 0; i < EI_ARRAY_LEN(PREFIXES); i++)
        if (strncmp(part, PREFIXES[i].key, strlen(PREFIXES[i].key)) == 0)
            return set(c, r, PREFIXES[i].value, part + strlen(PREFIXES[i].key));
    for (size_t i = 0; i < EI_ARRAY_LEN(TABLES); i++)
        if (strcasecmp(part, TABLES[i]) == 0) {
            r->metadata = TABLES[i];
            return 0;
        }
    return 1;
}

static bool is_of(const struct ei_object *o, const char *format) {
    return o != NULL && o->kind == EI_OBJECT_MANAGED && o->format != NULL &&
           strcasecmp(o->format, format) == 0;
}

/* A table that has the whole name comes first. */
static struct ei_object *find(struct ei_compiler *c, struct ei_strings name, struct read *r) {
    struct ei_object *whole = ei_find_table(c, name), *o = NULL;
    if (name.count == 0 || (whole != NULL && whole->kind != EI_OBJECT_MISSING))
        return whole;
    const struct ei_spark_fail first = *c->fail;
    const char *last = name.items[name.count - 1];
    struct ei_strings shorter = ei_strings_copy(c->arena, name);
    struct read more = *r;
    int rc = name.count > 1 ? take_selector(c, last, &more) : 1;
    shorter.items[name.count - 1] = rc == 1 ? take_suffix(c, last, &more) : last;
    shorter.count -= rc == 0;
    if (rc < 0 || shorter.items[name.count - 1] == NULL)
        return NULL;
    if (rc == 0 || shorter.items[name.count - 1] != last)
        o = ei_find_table(c, shorter);
    if (o == NULL && whole != NULL && rc != 0 && shorter.items[name.count - 1] != last)
        return NULL;
    *c->fail = first;
    if (!is_of(o, rc == 0 ? "iceberg" : "delta"))
        return whole;
    *r = more;
    return o;
}

int ei_read_snapshot_name(struct ei_compiler *c, const struct ei_rel *table,
                          struct ei_object **found, const struct ei_rel **out) {
    const struct ei_strings name = table->table.name;
    struct read r = {table->table.options};
    const struct ei_object *o = *found = find(c, name, &r);
    if (o == NULL ||
        (table->table.version != NULL && set(c, &r, "versionAsOf", table->table.version) != 0) ||
        (table->table.time != NULL &&
         set(c, &r, "timestampAsOf", time_of(c, ei_analyze_expr(c, NULL, table->table.time))) != 0))
        return -1;
    if (o->kind == EI_OBJECT_MANAGED && ei_format_is_open(o->format)) {
        struct ei_object named = *o;
        named.name = r.metadata != NULL ? r.metadata : o->name;
        *out = ei_qualify_rows(
            c, &named, ei_read_snapshot(c, o, r.metadata, r.options, table->table.streaming));
        return *out != NULL ? 0 : -1;
    }
    bool travels = ei_property(r.options, "versionAsOf") != NULL ||
                   ei_property(r.options, "timestampAsOf") != NULL;
    if (o->kind == EI_OBJECT_MISSING)
        return 1;
    if (travels)
        return ei_no_time_travel(c, name), -1;
    return r.options.count > 0 && table->has_plan_id && !table->table.streaming
               ? EI_REFUSE(c, "Options of spark.read.table() are supported only for Delta and "
                              "Iceberg tables")
               : 1;
}

void *ei_no_time_travel(struct ei_compiler *c, struct ei_strings name) {
    return ei_analysis_error(c, "UNSUPPORTED_FEATURE.TIME_TRAVEL",
                             "The feature is not supported: Time travel on the relation: %s.",
                             ei_quote_parts(c, name));
}

/* ---- load() ---- */

static struct ei_object *need(struct ei_compiler *c, struct ei_object *o, const char *format,
                              const char *given) {
    if (o == NULL || is_of(o, format))
        return o;
    if (strcasecmp(format, "delta") != 0 || (o->kind == EI_OBJECT_MISSING && o->format == NULL))
        return ei_no_table(c, ei_strings_of(c, given));
    int exists = o->kind == EI_OBJECT_MISSING ? ei_io_path_exists(c, o->name) : 1;
    return exists < 0   ? NULL
           : exists > 0 ? ei_analysis_error(c, "DELTA_MISSING_DELTA_TABLE",
                                            "`%s` is not a Delta table.", given)
                        : ei_analysis_error(c, "PATH_NOT_FOUND", "Path does not exist: %s.", given);
}

static struct ei_object *find_iceberg(struct ei_compiler *c, const char *given, struct read *r) {
    struct ei_strings name;
    if (strchr(given, '/') == NULL)
        return ei_split_name(c, given, &name) == 0 ? find(c, name, r) : NULL;
    char *path = ei_arena_strdup(c->arena, given), *mark = strrchr(path, '#');
    int rc = mark != NULL ? 0 : 1;
    for (char *rest = mark != NULL ? ei_arena_strdup(c->arena, mark + 1) : NULL;
         rc == 0 && rest != NULL;)
        rc = take_selector(c, strsep(&rest, ","), r);
    if (rc == 0)
        *mark = '\0';
    return rc >= 0 ? ei_find_by_path(c, "iceberg", path) : NULL;
}

static struct ei_object *find_delta(struct ei_compiler *c, const char *path, struct read *r) {
    struct ei_object *o = ei_find_by_path(c, "delta", path);
    const char *bare = o != NULL && o->kind == EI_OBJECT_MISSING ? take_suffix(c, path, r) : path;
    return bare == path ? o : bare != NULL ? ei_find_by_path(c, "delta", bare) : NULL;
}

const struct ei_rel *ei_read_snapshot_path(struct ei_compiler *c, const struct ei_rel_read *read) {
    const char *format = ei_io_format(c, read->format), *path = ei_property(read->options, "path");
    struct read r = {read->options};
    if (read->paths.count + (path != NULL) != 1) {
        (void)ei_spark_fail(c->fail, EI_SPARK_FAIL_ILLEGAL,
                            "The format %s reads exactly one path or table", format);
        return NULL;
    }
    if (read->schema_type != NULL || (read->schema != NULL && read->schema[0] != '\0'))
        return ei_unsupported(c, "The format %s does not take a schema: the table has its own",
                              format);
    path = path != NULL ? path : read->paths.items[0];
    const struct ei_object *o = need(
        c, strcasecmp(format, "delta") == 0 ? find_delta(c, path, &r) : find_iceberg(c, path, &r),
        format, path);
    return o != NULL ? ei_read_snapshot(c, o, r.metadata, r.options, read->streaming) : NULL;
}

/* ---- table_changes() ---- */

static int set_bound(struct ei_compiler *c, struct read *r, const char *side,
                     const struct ei_expr *e) {
    const struct ei_expr *value = NULL;
    int64_t version;
    if (!ei_type_is_integral(e->type))
        return set(c, r, ei_format(c, "%sTimestamp", side), time_of(c, e));
    if (ei_evaluate(c, e, &value) != 0)
        return -1;
    if (value == NULL || ei_fold_integer(c, value, &version) != 0)
        return EI_REJECT(c, "DELTA_UNSUPPORTED_EXPRESSION", "The %s version must be a constant.",
                         side);
    return set(c, r, ei_format(c, "%sVersion", side), ei_format(c, "%" PRId64, version));
}

int ei_read_table_changes(struct ei_compiler *c, const struct ei_expr *call,
                          const struct ei_rel **out) {
    bool by_path = strcasecmp(call->call.name, "table_changes_by_path") == 0;
    const struct ei_exprs args = call->args;
    struct ei_strings name = {0};
    struct read r = {0};
    if (call->call.qualifier.count > 0 ||
        (!by_path && strcasecmp(call->call.name, "table_changes") != 0))
        return 1;
    const struct ei_expr *table =
        args.count == 2 || args.count == 3 ? ei_fold(c, args.items[0]) : NULL;
    if (table == NULL || table->type->kind != EI_SPARK_STRING || table->literal.text == NULL)
        return EI_REJECT(c, "INCORRECT_NUMBER_OF_ARGUMENTS",
                         "%s takes a table as a string, a start, and optionally an end.",
                         call->call.name);
    const char *given = table->literal.text;
    if (set(c, &r, "readChangeFeed", "true") != 0 ||
        set_bound(c, &r, "starting", args.items[1]) != 0 ||
        (args.count == 3 && set_bound(c, &r, "ending", args.items[2]) != 0) ||
        (!by_path && ei_split_name(c, given, &name) != 0))
        return -1;
    const struct ei_object *o = need(
        c, by_path ? ei_find_by_path(c, "delta", given) : ei_find_table(c, name), "delta", given);
    *out = o != NULL ? ei_read_snapshot(c, o, NULL, r.options, false) : NULL;
    return *out != NULL ? 0 : -1;
}
