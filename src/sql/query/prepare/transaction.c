/* From a statement to a transaction of the table layer. */
#include "sql/query/prepare/transaction.h"

#include "foundation/base/mem.h"
#include "sql/query/prepare/scans.h"
#include "sql/query/write/maintenance.h"
#include "sql/runtime/types/type.h"

#include <strings.h>

/* ---- new tables ---- */

int ei_field_of_column(struct ei_arena *a, const struct ei_table_column *column,
                       struct ei_field *out, struct ei_error *e) {
    const struct ei_spark_type *type =
        column->spark_type != NULL ? ei_type_keep(a, ei_spark_schema_read(a, column->spark_type))
                                   : NULL;
    const char *fallback =
        column->spark_default != NULL ? column->spark_default : column->default_sql;
    if ((type != NULL ? ei_field_of_spark(a, column->name, type, out, e)
                      : ei_field_of_duck(a, column->name, column->type, out, e)) != 0)
        return -1;
    out->required = column->not_null;
    out->comment = column->comment;
    out->metadata = column->spark_metadata;
    if (type != NULL &&
        strcmp(ei_type_name(a, type), ei_type_name(a, ei_type_without_lengths(a, type))) != 0)
        ei_field_set_metadata_text(a, out, "__CHAR_VARCHAR_TYPE_STRING", ei_type_name(a, type));
    if (fallback != NULL)
        ei_field_set_metadata_text(a, out, EI_KEY_DEFAULT, fallback);
    return 0;
}

static struct ei_strings path_of(struct ei_arena *a, const char *name) {
    struct ei_strings path = {0};
    EI_LIST_ADD(a, &path, name);
    return path;
}

static int define(struct ei_table_write *x, struct ei_metadata_changes *out) {
    struct ei_arena *a = x->in->arena;
    const struct ei_table_definition *d = x->table;
    for (size_t i = 0; i < d->columns.count; i++) {
        struct ei_metadata_change c = {EI_CHANGE_ADD_COLUMN, path_of(a, d->columns.items[i].name)};
        if (ei_field_of_column(a, &d->columns.items[i], &c.field, x->e) != 0)
            return -1;
        EI_LIST_ADD(a, out, c);
    }
    for (size_t i = 0; i < d->partition_by.count; i++) {
        struct ei_metadata_change c = {EI_CHANGE_ADD_PARTITION};
        EI_LIST_ADD(a, &c.terms, (struct ei_term){path_of(a, d->partition_by.items[i])});
        EI_LIST_ADD(a, out, c);
    }
    for (size_t i = 0; i < d->properties.count; i++) {
        const struct ei_option *p = &d->properties.items[i];
        EI_LIST_ADD(
            a, out,
            ((struct ei_metadata_change){EI_CHANGE_PROPERTY, .name = p->key, .value = p->value}));
    }
    if (d->comment != NULL && d->comment[0] != '\0')
        EI_LIST_ADD(a, out, ((struct ei_metadata_change){EI_CHANGE_COMMENT, .value = d->comment}));
    return 0;
}

/* ---- opening ---- */

/* All jobs of the statement see this snapshot, also where the table is its own source. */
static int pin_base(const struct ei_table_write *x, const struct ei_table_definition *d,
                    const char *key) {
    struct ei_rewrite *r = x->in->rewrite;
    struct ei_table_snapshot base;
    struct ei_table_ref ref;
    r->table = r->table != NULL ? r->table : ei_strdup(d->key);
    r->base = NULL;
    if (ei_table_ref_of(x->in, d, &ref, x->e) != 0)
        return -1;
    int there = d->source != NULL && d->source[0] != '\0'
                    ? ei_table_branch(&ref, x->s->commit.branch, &base, x->e)
                    : 0;
    if (there <= 0)
        return x->s->kind == EI_STATEMENT_CREATE_TABLE ? there : -1;
    r->base = memcpy(ei_malloc(sizeof base), &base, sizeof base);
    (void)ei_map_put(&r->snapshots, key, r->base);
    return 0;
}

int ei_table_write_pin(struct ei_table_write *x, const struct ei_table_definition *there) {
    if (x->in->rewrite == NULL || x->in->rewrite->found)
        return 0;
    ei_rewrite_release(x->in->rewrite);
    return there != NULL && ei_format_is_open(there->format)
               ? pin_base(x, there, x->s->commit.branch != NULL ? ":branch" : there->key)
               : 0;
}

static int take_statement(struct ei_table_write *x) {
    const struct ei_statement *s = x->s;
    struct ei_transaction *t = x->t;
    struct ei_arena *a = &t->memory;
    struct ei_metadata_changes changes = {0};
    if (s->kind == EI_STATEMENT_CREATE_TABLE && define(x, &changes) != 0)
        return -1;
    for (size_t i = 0; i < s->commit.changes.count; i++)
        EI_LIST_ADD(x->in->arena, &changes, s->commit.changes.items[i]);
    t->changes = ei_metadata_changes_copy(a, changes);
    t->user = ei_arena_strdup(a, x->in->user);
    t->has_query = s->query != NULL;
    t->replaces_schema = s->commit.replaces_schema;
    t->save_mode = ei_arena_strdup(a, s->commit.save_mode);
    t->condition = ei_arena_strdup(a, s->commit.condition);
    t->branch = ei_arena_strdup(a, s->commit.branch);
    t->options = ei_options_copy(a, s->commit.options);
    t->settings = ei_options_copy(a, s->commit.settings);
    t->procedure = ei_arena_strdup(a, s->call.procedure);
    t->arguments = ei_arguments_copy(a, s->call.arguments);
    t->streaming = x->in->writer.id != NULL;
    t->batch.stream = ei_arena_strdup(a, t->streaming ? x->in->writer.id : s->commit.application);
    t->batch.number = t->streaming ? x->in->writer.batch : s->commit.version;
    return 0;
}

/* VACUUM would delete the files that were there before. */
static int check_empty(const struct ei_table_write *x, const struct ei_storage *storage) {
    const struct ei_table_definition *d = x->table;
    struct ei_storage_list list = {0};
    if (strcasecmp(d->format, "delta") != 0 || ei_table_is_own(d) ||
        ei_table_name_is_path(d->name) || x->s->or_replace || x->s->call.procedure != NULL)
        return 0;
    int rc = ei_storage_list(storage, d->location, &list, x->e);
    for (size_t i = 0; rc == 0 && i < list.count; i++)
        if (strchr("._", list.items[i].name[0]) == NULL)
            rc = ei_fail_as(x->e, EI_EXISTS, EI_CONDITION_EXISTS,
                            "the location %s is not empty, and is no Delta table: choose another, "
                            "or use CONVERT TO DELTA",
                            d->location);
    ei_storage_list_release(&list);
    return rc;
}

int ei_table_write_open(struct ei_table_write *x, const struct ei_table_definition *there,
                        enum ei_operation operation) {
    const struct ei_prepare_input *in = x->in;
    struct ei_table_ref ref;
    bool creates = operation == EI_OPERATION_CREATE;
    if (!creates)
        x->table = ei_definition_copy(in->arena, there);
    const struct ei_table_definition *d = x->table;
    if ((!creates && ei_change_rows(in, there, x->out, x->e) != 0) ||
        ei_table_ref_of(in, d, &ref, x->e) != 0 ||
        (!creates && ei_table_write_pin(x, there) != 0) ||
        (!x->out->change.only_rows && pin_base(x, d, ":location") != 0))
        return -1;
    const struct ei_table_snapshot *base = in->rewrite->base;
    if (creates && base != NULL && !x->s->or_replace)
        return ei_fail_as(
            x->e, EI_EXISTS,
            ei_table_name_is_path(d->name) ? EI_CONDITION_THERE : EI_CONDITION_EXISTS,
            "there is a table at %s already: use CREATE OR REPLACE, or another location",
            base->directory);
    if (base == NULL && check_empty(x, &ref.storage) != 0)
        return -1;
    if (creates && base != NULL)
        operation = x->s->commit.replaces_schema ? EI_OPERATION_OVERWRITE : EI_OPERATION_REPLACE;
    x->out->write = ei_transaction_create(&ref, base != NULL ? base->directory : d->location, base);
    x->out->write->own = ei_table_is_own(d);
    x->t = x->out->write->transaction;
    x->t->operation = operation;
    return take_statement(x);
}

/* ---- beginning ---- */

static const char *time_zone(const struct ei_prepare_input *in) {
    const char *zone = NULL;
    for (size_t i = 0; i < in->settings.count; i++)
        if (strcasecmp(in->settings.items[i].name, "TimeZone") == 0)
            zone = in->settings.items[i].value;
    return zone;
}

/* The SQL of a write has columns of these names beside the table's. */
static int check_names(const struct ei_table_write *x) {
    static const char *const RESERVED[] = {
        "action", "before_",  "choice", "file",        "given_",    "group", "group_files",
        "key_",   "position", "row_id", "row_version", "violation", "z"};
    for (size_t i = 0; i < x->table->columns.count; i++) {
        const char *name = x->table->columns.items[i].name;
        for (size_t k = 0; strncasecmp(name, "eider_", 6) == 0 && k < EI_ARRAY_LEN(RESERVED); k++) {
            size_t len = strlen(RESERVED[k]);
            if (strncasecmp(name + 6, RESERVED[k], len + (RESERVED[k][len - 1] != '_')) == 0)
                return ei_fail(x->e, EI_UNSUPPORTED,
                               "table %s cannot be written with a column %s, since that name is "
                               "reserved: rename it",
                               x->table->key, name);
        }
    }
    return 0;
}

static void take_columns(struct ei_table_write *x) {
    struct ei_arena *a = x->in->arena;
    const struct ei_field_list fields = x->t->metadata.schema.children;
    x->table->columns = (struct ei_table_columns){0};
    for (size_t i = 0; i < fields.count; i++) {
        const struct ei_field *f = &fields.items[i];
        struct ei_buf fallback = {0};
        if (f->write_default.kind != EI_VALUE_NULL)
            ei_value_sql(f, f->write_default, &fallback);
        const struct ei_table_column column = {.name = f->name,
                                               .type = ei_field_duck_type(a, f),
                                               .default_sql = ei_arena_adopt(a, fallback.data)};
        EI_LIST_ADD(a, &x->table->columns, column);
    }
}

static int translate_rule(struct ei_table_write *x, const struct ei_column_rule *rule,
                          const char **out) {
    static const struct ei_field TRUTH = {.type = EI_FIELD_BOOLEAN};
    const struct ei_field *schema = &x->t->metadata.schema;
    const struct ei_field *f =
        rule->kind == EI_RULE_CHECK ? &TRUTH : ei_schema_find(schema, rule->field_id);
    if (rule->expression == NULL || f == NULL)
        return 0;
    *out = x->in->host->translate(x->in->arena, rule->expression,
                                  rule->kind == EI_RULE_DEFAULT ? NULL : schema, f,
                                  time_zone(x->in), x->e);
    if (*out == NULL)
        return ei_wrap(x->e, "table %s has the expression %.200s", x->table->key, rule->expression);
    for (size_t i = 0; rule->kind == EI_RULE_DEFAULT && i < x->table->columns.count; i++)
        if (&schema->children.items[i] == f)
            x->table->columns.items[i].default_sql = *out;
    return 0;
}

int ei_table_write_begin(struct ei_table_write *x) {
    const struct ei_write_layout *l = &x->t->layout;
    x->t->time_zone = ei_arena_strdup(&x->t->memory, time_zone(x->in));
    if (ei_transaction_begin(x->t, x->e) != 0 ||
        (x->t->changes_metadata && ei_may_use(x->in, x->table, EI_MAY_CHANGE, x->e) != 0))
        return -1;
    if (x->t->changes_metadata && ei_maintenance_check(x->t->metadata.properties, x->e) != 0)
        return -1;
    take_columns(x);
    x->rules = ei_arena_calloc(x->in->arena, l->rules.count, sizeof *x->rules);
    for (size_t i = 0; x->t->operation != EI_OPERATION_PROCEDURE && i < l->rules.count; i++)
        if (translate_rule(x, &l->rules.items[i], &x->rules[i]) != 0)
            return -1;
    return check_names(x);
}

/* ---- the files that it reads ---- */

int ei_table_write_filter(struct ei_table_write *x, const char *query) {
    struct ei_rewrite *r = x->in->rewrite;
    const struct ei_predicate *p = NULL;
    if (query == NULL && x->s->commit.where != NULL)
        query = ei_arena_printf(x->in->arena, "SELECT 1 FROM " EI_REWRITE_TABLE " WHERE %s",
                                x->s->commit.where);
    if (!r->found) {
        r->exact = true;
        if (query != NULL &&
            ei_scan_predicate(x->b, query, x->s->call.procedure != NULL, EI_REWRITE_TABLE,
                              &r->base->schema, &p, &r->exact, x->e) != 0)
            return -1;
        r->filter = p != NULL ? ei_predicate_copy(&r->base->memory, p) : NULL;
    }
    x->t->filter = r->filter;
    x->exact = r->exact;
    return 0;
}

static bool goes_whole(const struct ei_table_write *x, const struct ei_table_file *f) {
    const struct ei_row_summary rows = {f->rows, f->stats, f->spec, f->partition};
    return x->exact &&
           (x->t->operation != EI_OPERATION_DELETE || ei_table_file_live_rows(f) >= 0) &&
           (x->t->filter == NULL ||
            (!f->local_times && ei_predicate_match(x->t->filter, &rows) == EI_MATCH_ALL));
}

int ei_table_write_read(struct ei_table_write *x, bool deletes) {
    struct ei_transaction *t = x->t;
    struct ei_table_files *files = &x->in->rewrite->planned;
    const struct ei_table_scan scan = {.filter = t->filter, .all_stats = true};
    if (!x->in->rewrite->found && ei_table_plan_files(t->base, &scan, files, x->e) != 0)
        return -1;
    t->reads = true;
    t->files = files;
    /* A commit that has change data files must have them for all its changes. */
    for (size_t i = 0; deletes && t->layout.change_directory != NULL && i < files->count; i++)
        deletes = goes_whole(x, &files->items[i]);
    for (size_t i = 0; i < files->count; i++) {
        const struct ei_table_file *f = &files->items[i];
        bool whole = deletes && goes_whole(x, f);
        EI_LIST_ADD(&t->memory, whole ? &t->removed : &t->scanned, f);
        t->metrics.deleted += whole ? EI_MAX(ei_table_file_live_rows(f), (int64_t)0) : 0;
    }
    return 0;
}

void ei_table_write_scan(struct ei_table_write *x) {
    struct ei_table_files *files = ei_arena_calloc(x->in->arena, 1, sizeof *files);
    unsigned hidden = 1U << EI_HIDDEN_FILE | 1U << EI_HIDDEN_POSITION;
    if (x->t->layout.row_id.name != NULL)
        hidden |= 1U << EI_HIDDEN_ROW_ID | 1U << EI_HIDDEN_ROW_VERSION;
    for (size_t i = 0; i < x->t->scanned.count; i++)
        EI_LIST_ADD(x->in->arena, files, *x->t->scanned.items[i]);
    ei_scan_bind(x->b, EI_REWRITE_TABLE, x->table, x->t->base, files, hidden);
}

/* ---- the files that it writes ---- */

struct ei_row_source ei_row_source_of(const struct ei_table_write *x,
                                      const struct ei_plan_schema *query,
                                      enum ei_row_action action) {
    struct ei_arena *a = x->in->arena;
    struct ei_row_source rows = {.query = query, .action = ei_arena_printf(a, "%d", (int)action)};
    rows.values = ei_arena_calloc(a, x->table->columns.count, sizeof *rows.values);
    rows.given = ei_arena_calloc(a, x->table->columns.count, sizeof *rows.given);
    for (size_t i = 0; i < x->table->columns.count; i++) {
        rows.values[i] = ei_arena_printf(a, "c%zu", i);
        rows.given[i] = "true";
    }
    return rows;
}

/* Procedures adopt or delete whatever lies below a table's directory. */
static bool holds_cluster_files(const struct ei_table_write *x) {
    const struct ei_own *own = &x->in->host->own;
    const char *real = ei_arena_adopt(x->in->arena, ei_real_path(x->t->directory));
    bool holds = false;
    for (size_t i = 0; i < EI_ARRAY_LEN(own->places); i++)
        holds |= own->places[i] != NULL && ei_path_is_below(own->places[i], real);
    for (size_t i = 0; i < EI_ARRAY_LEN(own->tables); i++)
        holds |= own->tables[i] != NULL && ei_path_is_below(own->tables[i], real);
    return holds;
}

/* A table property can name any directory for the data. */
int ei_table_write_stage(struct ei_table_write *x) {
    struct ei_write *w = x->out->write;
    const char *root = ei_transaction_root(x->t);
    x->out->after = EI_AFTER_WRITE;
    if (w->own && root != x->t->directory)
        return ei_fail(x->e, EI_DENIED,
                       "the managed table %s cannot keep files in %s: give the table a LOCATION",
                       w->name, root);
    if (!ei_is_far(root) && (w->own ? ei_mkdirs(x->in->host->tables_dir, 0700, x->e)
                                    : ei_may_touch(x->in, root, EI_MAY_WRITE, x->e)) != 0)
        return -1;
    if (x->t->procedure != NULL && !ei_is_far(x->t->directory) && holds_cluster_files(x))
        return ei_fail(x->e, EI_DENIED,
                       "%s is refused, since %s contains the cluster's own files: move the table "
                       "to a directory of its own",
                       x->t->procedure, x->t->directory);
    w->data_dir = x->in->host->data_dir;
    return ei_write_begin(w, x->e);
}
