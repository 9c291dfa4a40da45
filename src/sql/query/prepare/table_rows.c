/* The SQL with which tasks turn a query's rows into the files of a Delta or Iceberg table. It first
 * completes and checks the rows under the table's names. Each part then picks its own from them. */
#include "sql/query/prepare/transaction.h"

#include "foundation/base/mem.h"
#include "storage/schema/keys.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#define FILE_BYTES (512LL << 20)
#define TEXT(...) ei_arena_printf(a, __VA_ARGS__)

static const char *joined(struct ei_arena *a, struct ei_strings items, const char *between) {
    struct ei_buf sql = {0};
    for (size_t i = 0; i < items.count; i++)
        ei_buf_printf(&sql, "%s%s", i == 0 ? "" : between, items.items[i]);
    return ei_arena_adopt(a, ei_buf_steal(&sql));
}

static const char *member(struct ei_arena *a, const char *value, const char *name) {
    return TEXT("struct_extract(%s, %s)", value, ei_quoted_string(a, name));
}

/* ---- constraints ---- */

static const char *when(struct ei_arena *a, const char *broken, enum ei_condition condition,
                        const char *message) {
    struct ei_error why;
    (void)ei_fail_as(&why, EI_INVALID, condition, "%s", message);
    return TEXT(" WHEN %s THEN %s", broken, ei_quoted_string(a, ei_error_tag(&why)));
}

/* Is the value, or anything in it, NULL where it may not be? NULL: never. */
static const char *lacks_value(struct ei_arena *a, const struct ei_field *f, const char *value) {
    struct ei_strings cases = {0};
    if (f->required)
        EI_LIST_ADD(a, &cases, TEXT("%s IS NULL", value));
    for (size_t i = f->type == EI_FIELD_MAP; i < f->children.count; i++) {
        const struct ei_field *child = &f->children.items[i];
        bool is_member = f->type == EI_FIELD_STRUCT;
        const char *inner =
            lacks_value(a, child, is_member ? member(a, value, child->name) : "eider_x");
        if (inner != NULL && is_member)
            EI_LIST_ADD(a, &cases, TEXT("(%s IS NOT NULL AND (%s))", value, inner));
        else if (inner != NULL)
            EI_LIST_ADD(a, &cases,
                        TEXT("len(list_filter(%s(%s), lambda eider_x: %s)) > 0",
                             f->type == EI_FIELD_MAP ? "map_values" : "", value, inner));
    }
    return cases.count > 0 ? joined(a, cases, " OR ") : NULL;
}

static bool checks_replaced_rows(const struct ei_table_write *x) {
    const char *wanted =
        ei_property(x->t->settings, "spark.databricks.delta.replaceWhere.constraintCheck.enabled");
    return x->t->operation == EI_OPERATION_OVERWRITE && x->s->commit.where != NULL &&
           strcasecmp(x->table->format, "delta") == 0 &&
           (wanted == NULL || strcasecmp(wanted, "false") != 0);
}

const char *ei_violation_sql(const struct ei_table_write *x) {
    struct ei_arena *a = x->in->arena;
    const struct ei_field *schema = &x->t->metadata.schema;
    const char *table = x->table->key;
    struct ei_strings cases = {0};
    for (size_t i = 0; i < schema->children.count; i++) {
        const struct ei_field *f = &schema->children.items[i];
        const char *broken = lacks_value(a, f, ei_quoted_name(a, f->name));
        if (broken != NULL)
            EI_LIST_ADD(a, &cases,
                        when(a, broken, EI_CONDITION_NOT_NULL,
                             TEXT("NOT NULL constraint violated for column: %s of table %s",
                                  f->name, table)));
    }
    for (size_t i = 0; i < x->t->layout.rules.count; i++) {
        const struct ei_column_rule *rule = &x->t->layout.rules.items[i];
        const struct ei_field *f = ei_schema_find(schema, rule->field_id);
        if (rule->kind == EI_RULE_CHECK && x->rules[i] != NULL)
            EI_LIST_ADD(a, &cases,
                        when(a, TEXT("%s IS NOT TRUE", x->rules[i]), EI_CONDITION_CHECK,
                             TEXT("CHECK constraint %s (%s) violated by a row of table %s",
                                  rule->name, rule->expression, table)));
        if (rule->kind == EI_RULE_GENERATED && x->rules[i] != NULL)
            EI_LIST_ADD(
                a, &cases,
                when(a, TEXT("%s IS DISTINCT FROM %s", ei_quoted_name(a, f->name), x->rules[i]),
                     EI_CONDITION_CHECK,
                     TEXT("CHECK constraint Generated Column (%s <=> %s) violated by a row of "
                          "table %s",
                          f->name, rule->expression, table)));
    }
    if (checks_replaced_rows(x))
        EI_LIST_ADD(
            a, &cases,
            when(a, TEXT("(%s) IS NOT TRUE", x->s->commit.where), EI_CONDITION_REPLACE_WHERE,
                 TEXT("Written data does not conform to the overwrite condition %s of table %s",
                      x->t->condition != NULL ? x->t->condition : "", table)));
    return cases.count > 0 ? TEXT("CASE%s END", joined(a, cases, "")) : NULL;
}

/* ---- the rows ---- */

static const char *is_written(struct ei_arena *a) {
    return TEXT("eider_action BETWEEN %d AND %d", EI_ROW_INSERTED, EI_ROW_UPDATED_UNMATCHED);
}

/* Each task takes every nth identity value, so they are unique and may have gaps. */
static const char *with_identity(const struct ei_table_write *x, const struct ei_row_source *rows,
                                 const struct ei_column_rule *rule, size_t column) {
    struct ei_arena *a = x->in->arena;
    if (!rule->allows_values && strcmp(rows->given[column], "false") != 0 &&
        x->t->operation < EI_OPERATION_ALTER) {
        (void)ei_fail_as(
            x->e, EI_INVALID, EI_CONDITION_ANALYSIS,
            "Providing values for GENERATED ALWAYS AS IDENTITY column %s is not supported: "
            "leave it out",
            x->table->columns.items[column].name);
        return NULL;
    }
    return TEXT("CASE WHEN %s = %d AND NOT %s THEN %" PRId64 " + %" PRId64
                " * ((row_number() OVER () - 1) * eider_tasks + eider_task) ELSE %s END",
                rows->action, EI_ROW_INSERTED, rows->given[column], rule->next, rule->step,
                rows->values[column]);
}

static bool contains_variant(const struct ei_field *f) {
    for (size_t i = 0; i < f->children.count; i++)
        if (f->children.items[i].type == EI_FIELD_VARIANT ||
            contains_variant(&f->children.items[i]))
            return true;
    return false;
}

static int add_column(const struct ei_table_write *x, const struct ei_row_source *rows, size_t i,
                      struct ei_strings *items, struct ei_strings *generated) {
    struct ei_arena *a = x->in->arena;
    const struct ei_table_column *column = &x->table->columns.items[i];
    const char *name = ei_quoted_name(a, column->name), *value = rows->values[i];
    if (contains_variant(&x->t->metadata.schema.children.items[i]))
        return ei_fail(x->e, EI_UNSUPPORTED,
                       "column %s of table %s cannot be written, because it has a VARIANT inside: "
                       "only a whole column can be one",
                       name, x->table->key);
    for (size_t k = 0; k < x->t->layout.rules.count; k++) {
        const struct ei_column_rule *rule = &x->t->layout.rules.items[k];
        if (rule->field_id != x->t->metadata.schema.children.items[i].id)
            continue;
        if (rule->kind == EI_RULE_IDENTITY && (value = with_identity(x, rows, rule, i)) == NULL)
            return -1;
        if (rule->kind != EI_RULE_GENERATED || x->rules[k] == NULL)
            continue;
        EI_LIST_ADD(a, items, TEXT("%s AS eider_given_%zu", rows->given[i], i));
        EI_LIST_ADD(
            a, generated,
            TEXT("CASE WHEN %s AND NOT eider_given_%zu THEN CAST(%s AS %s) ELSE %s END AS %s",
                 is_written(a), i, x->rules[k], column->type, name, name));
    }
    EI_LIST_ADD(a, items, TEXT("CAST(%s AS %s) AS %s", value, column->type, name));
    if (rows->before != NULL)
        EI_LIST_ADD(a, items, TEXT("%s AS eider_before_%zu", rows->before[i], i));
    return 0;
}

/* The check is part of a value, because DuckDB may move a filter to rows that are never written. */
static const char *rows_sql(const struct ei_table_write *x, const struct ei_row_source *rows) {
    struct ei_arena *a = x->in->arena;
    const struct ei_option extras[] = {{"action", rows->action},
                                       {"file", rows->file},
                                       {"position", rows->position},
                                       {"row_id", rows->row_id},
                                       {"group", rows->group},
                                       {"row_version", rows->row_version},
                                       {"group_files", rows->group_files}};
    struct ei_strings items = {0}, generated = {0};
    const char *violation = ei_violation_sql(x), *first = NULL;
    for (size_t i = 0; i < x->table->columns.count; i++) {
        if (add_column(x, rows, i, &items, &generated) != 0)
            return NULL;
        if (first == NULL && x->t->metadata.schema.children.items[i].type != EI_FIELD_VOID)
            first = ei_quoted_name(a, x->table->columns.items[i].name);
    }
    for (size_t i = 0; i < EI_ARRAY_LEN(extras); i++)
        if (extras[i].value != NULL)
            EI_LIST_ADD(a, &items,
                        TEXT("CAST(%s AS BIGINT) AS eider_%s", extras[i].value, extras[i].key));
    const char *sql = TEXT("SELECT %s FROM eider_input", joined(a, items, ", "));
    if (generated.count > 0)
        sql = TEXT("SELECT * REPLACE (%s) FROM (%s)", joined(a, generated, ", "), sql);
    if (violation == NULL || first == NULL)
        return sql;
    return TEXT(
        "SELECT * REPLACE (CASE WHEN eider_violation IS NULL THEN %s ELSE error(eider_violation) "
        "END AS %s) FROM (SELECT *, CASE WHEN %s THEN %s END AS eider_violation FROM (%s))",
        first, first, is_written(a), violation, sql);
}

/* ---- as the files store them ---- */

static bool is_stored_otherwise(const struct ei_field *f) {
    bool other = false;
    for (size_t i = 0; !other && i < f->children.count; i++) {
        const struct ei_field *child = &f->children.items[i];
        other =
            strcmp(ei_field_physical_name(child), child->name) != 0 || is_stored_otherwise(child);
    }
    return other;
}

static const char *stored(struct ei_arena *a, const struct ei_field *f, const char *value) {
    const struct ei_field *children = f->children.items;
    struct ei_strings items = {0};
    if (f->type == EI_FIELD_VARIANT)
        return TEXT("CAST(%s AS VARIANT)", value);
    if (!is_stored_otherwise(f))
        return value;
    if (f->type == EI_FIELD_LIST)
        return TEXT("list_transform(%s, lambda eider_x: %s)", value,
                    stored(a, children, "eider_x"));
    if (f->type == EI_FIELD_MAP)
        return TEXT("map(list_transform(map_keys(%s), lambda eider_x: %s), "
                    "list_transform(map_values(%s), lambda eider_x: %s))",
                    value, stored(a, children, "eider_x"), value,
                    stored(a, children + 1, "eider_x"));
    for (size_t i = 0; i < f->children.count; i++)
        EI_LIST_ADD(a, &items,
                    TEXT("%s := %s", ei_quoted_name(a, ei_field_physical_name(&children[i])),
                         stored(a, &children[i], member(a, value, children[i].name))));
    return TEXT("CASE WHEN %s IS NOT NULL THEN struct_pack(%s) END", value, joined(a, items, ", "));
}

static const char *field_ids(struct ei_arena *a, const struct ei_field *f) {
    struct ei_strings items = {0};
    EI_LIST_ADD(a, &items, TEXT("__duckdb_field_id: %d", f->id));
    for (size_t i = 0; i < f->children.count; i++)
        EI_LIST_ADD(a, &items, field_ids(a, &f->children.items[i]));
    return TEXT("%s: {%s}", ei_quoted_name(a, ei_field_physical_name(f)), joined(a, items, ", "));
}

/* The field with this id, in a row with these values; or, without them, in a file. */
static const char *field_sql(const struct ei_table_write *x, const char *const *values,
                             int32_t id) {
    struct ei_arena *a = x->in->arena;
    const struct ei_field *schema = &x->t->metadata.schema, *path[EI_FIELD_DEPTH_MAX];
    size_t depth = ei_schema_path(schema, id, path);
    if (depth == 0)
        return "NULL";
    const char *sql = values != NULL
                          ? TEXT("CAST(%s AS %s)", values[path[0] - schema->children.items],
                                 ei_field_duck_type(a, path[0]))
                          : ei_quoted_name(a, ei_field_physical_name(path[0]));
    for (size_t i = 1; i < depth; i++)
        sql = member(a, sql, values != NULL ? path[i]->name : ei_field_physical_name(path[i]));
    return sql;
}

static struct ei_strings keys_of(const struct ei_table_write *x, const char *const *values) {
    struct ei_arena *a = x->in->arena;
    const struct ei_write_layout *l = &x->t->layout;
    struct ei_strings keys = {0};
    for (size_t i = 0; i < l->spec.count; i++) {
        const struct ei_partition_field *p = &l->spec.items[i];
        const struct ei_field *source = ei_schema_find(&x->t->metadata.schema, p->source_id);
        const char *value = field_sql(x, values, p->source_id);
        if (l->omits_partition_columns && source->type == EI_FIELD_STRING) /* as in Hive */
            value = TEXT("nullif(%s, '')", value);
        EI_LIST_ADD(a, &keys, ei_key_sql(a, p, source, value));
    }
    return keys;
}

static bool is_omitted(const struct ei_write_layout *l, const struct ei_field *f) {
    for (size_t i = 0; l->omits_partition_columns && i < l->spec.count; i++)
        if (l->spec.items[i].source_id == f->id)
            return true;
    return f->type == EI_FIELD_VOID;
}

/* ---- parts ---- */

struct part {
    const struct ei_table_write *x;
    const char **values;
    struct ei_strings items, ids, variants, keys, order;
};

static void add_stored(struct part *p, const struct ei_field *f, const char *value) {
    struct ei_arena *a = p->x->in->arena;
    const char *name = ei_quoted_name(a, ei_field_physical_name(f));
    EI_LIST_ADD(a, &p->items, TEXT("%s AS %s", stored(a, f, value), name));
    if (p->x->t->layout.field_ids && f->id > 0)
        EI_LIST_ADD(a, &p->ids, field_ids(a, f));
    if (f->type == EI_FIELD_VARIANT) /* shredding is a feature that a table may lack */
        EI_LIST_ADD(a, &p->variants, TEXT("%s: 'NULL'", name));
}

static struct part begin_part(const struct ei_table_write *x, bool before) {
    struct ei_arena *a = x->in->arena;
    const struct ei_field_list fields = x->t->metadata.schema.children;
    struct part p = {x, ei_arena_calloc(a, fields.count, sizeof *p.values)};
    for (size_t i = 0; i < fields.count; i++) {
        p.values[i] =
            before ? TEXT("eider_before_%zu", i) : ei_quoted_name(a, fields.items[i].name);
        if (!is_omitted(&x->t->layout, &fields.items[i]))
            add_stored(&p, &fields.items[i], p.values[i]);
    }
    p.keys = keys_of(x, p.values);
    return p;
}

static char *select_of(struct part *p, const char *where) {
    struct ei_arena *a = p->x->in->arena;
    for (size_t i = 0; i < p->keys.count; i++)
        EI_LIST_ADD(a, &p->items, TEXT("%s AS eider_key_%zu", p->keys.items[i], i));
    return TEXT("SELECT %s FROM eider_rows WHERE %s", joined(a, p->items, ", "), where);
}

static char *options_of(const struct part *p) {
    struct ei_arena *a = p->x->in->arena;
    const struct ei_write_layout *l = &p->x->t->layout;
    struct ei_buf sql = {0};
    ei_buf_printf(&sql, "FORMAT parquet, COMPRESSION %s%s, FILE_SIZE_BYTES %lld", l->compression,
                  strcmp(l->compression, "zstd") == 0 ? ", COMPRESSION_LEVEL 1" : "",
                  l->file_bytes > 0 ? (long long)l->file_bytes : FILE_BYTES);
    if (p->ids.count > 0)
        ei_buf_printf(&sql, ", FIELD_IDS {%s}", joined(a, p->ids, ", "));
    if (p->variants.count > 0)
        ei_buf_printf(&sql, ", SHREDDING {%s}", joined(a, p->variants, ", "));
    if (p->order.count > 0)
        ei_buf_printf(&sql, ", ORDER_BY (%s)", joined(a, p->order, ", "));
    for (size_t i = 0; i < p->keys.count; i++)
        ei_buf_printf(&sql, "%seider_key_%zu", i == 0 ? ", PARTITION_BY (" : ", ", i);
    ei_buf_puts(&sql, p->keys.count > 0 ? "), HIVE_FILE_PATTERN false" : "");
    return ei_arena_adopt(a, sql.data);
}

/* Z-order decides which file a row goes to, and that is what lets a scan skip files. */
static void add_order(struct part *p, const struct ei_row_source *rows, const char **from) {
    struct ei_arena *a = p->x->in->arena;
    const struct ei_write_layout *l = &p->x->t->layout;
    struct ei_strings dimensions = {0};
    for (size_t i = 0; i < l->order.count; i++) {
        const struct ei_term *term = &l->order.items[i];
        const struct ei_field *f = ei_schema_at(&p->x->t->metadata.schema, term->path);
        const struct ei_partition_field transform = {.transform = term->transform,
                                                     .parameter = term->parameter};
        if (f == NULL || is_omitted(l, f))
            continue;
        const char *value = field_sql(p->x, NULL, f->id);
        if (term->transform == EI_TRANSFORM_BUCKET)
            value = TEXT("CAST(%s AS INTEGER)", ei_key_sql(a, &transform, f, value));
        else if (term->transform != EI_TRANSFORM_IDENTITY && f->type != EI_FIELD_DECIMAL)
            value = ei_key_sql(a, &transform, f, value);
        EI_LIST_ADD(a, &p->order,
                    TEXT("%s %s NULLS %s", value, term->descending ? "DESC" : "ASC",
                         term->nulls_last ? "LAST" : "FIRST"));
        EI_LIST_ADD(a, &dimensions, field_sql(p->x, p->values, f->id));
    }
    if (!l->z_order || rows->group == NULL)
        return;
    *from = TEXT("SELECT *, %s AS eider_z FROM (%s)", ei_z_order_sql(a, dimensions), *from);
    EI_LIST_ADD(a, &p->keys,
                "ntile(eider_group_files) OVER (PARTITION BY eider_group ORDER BY eider_z)");
}

static Eider__V1__FilePart *add_part(struct ei_arena *a, Eider__V1__FileOutput *f,
                                     Eider__V1__FilePartKind kind, char *sql) {
    Eider__V1__FilePart *part = f->parts[f->n_parts++] = ei_arena_alloc(a, sizeof *part);
    eider__v1__file_part__init(part);
    part->kind = kind;
    part->sql = sql;
    return part;
}

static void add_data(const struct ei_table_write *x, const struct ei_row_source *rows,
                     const char **from, Eider__V1__FileOutput *f) {
    struct ei_arena *a = x->in->arena;
    const struct ei_write_layout *l = &x->t->layout;
    const char *limit = ei_property(x->t->options, "maxRecordsPerFile");
    long long file_rows = limit != NULL ? strtoll(limit, NULL, 10) : 0;
    struct part p = begin_part(x, false);
    if (rows->row_id != NULL) {
        add_stored(&p, &l->row_id, "eider_row_id");
        add_stored(
            &p, &l->row_version,
            TEXT("CASE WHEN eider_action = %d THEN eider_row_version END", EI_ROW_UNCHANGED));
    }
    if (file_rows > 0)
        EI_LIST_ADD(a, &p.keys,
                    TEXT("(row_number() OVER (%s%s) - 1) // %lld",
                         p.keys.count > 0 ? "PARTITION BY " : "", joined(a, p.keys, ", "),
                         file_rows));
    if (l->groups.count > 1)
        EI_LIST_ADD(a, &p.keys, "eider_group");
    add_order(&p, rows, from);
    const char *where =
        rows->position != NULL ? is_written(a) : TEXT("eider_action < %d", EI_ROW_DELETED);
    add_part(a, f, EIDER__V1__FILE_PART_KIND__FILE_PART_DATA, select_of(&p, where))->options =
        options_of(&p);
}

static void add_changes(const struct ei_table_write *x, Eider__V1__FileOutput *f) {
    struct ei_arena *a = x->in->arena;
    struct part before = begin_part(x, true), after = begin_part(x, false);
    EI_LIST_ADD(
        a, &before.items,
        TEXT("if(eider_action < %d, 'update_preimage', 'delete') AS _change_type", EI_ROW_DELETED));
    EI_LIST_ADD(a, &after.items,
                TEXT("if(eider_action = %d, 'insert', 'update_postimage')", EI_ROW_INSERTED));
    char *sql =
        TEXT("%s UNION ALL %s", select_of(&before, TEXT("eider_action > %d", EI_ROW_INSERTED)),
             select_of(&after, is_written(a)));
    add_part(a, f, EIDER__V1__FILE_PART_KIND__FILE_PART_CHANGES, sql)->options =
        options_of(&before);
}

/* ---- the job ---- */

static int choose_compression(const struct ei_table_write *x) {
    static const char *const CODECS[] = {"zstd", "snappy",  "gzip",        "brotli",
                                         "lz4",  "lz4_raw", "uncompressed"};
    struct ei_write_layout *l = &x->t->layout;
    const char *name = ei_property(x->t->options, "compression");
    name = name != NULL ? name : l->compression != NULL ? l->compression : CODECS[0];
    for (size_t i = 0; i < EI_ARRAY_LEN(CODECS); i++)
        if (strcasecmp(strcasecmp(name, "none") == 0 ? "uncompressed" : name, CODECS[i]) == 0) {
            l->compression = CODECS[i];
            return 0;
        }
    return ei_fail(
        x->e, EI_UNSUPPORTED,
        "the compression \"%s\" is not supported: use zstd, snappy, gzip, brotli, lz4 or none",
        name);
}

int ei_table_write_rows(struct ei_table_write *x, const struct ei_row_source *rows) {
    struct ei_arena *a = x->in->arena;
    const struct ei_write_layout *l = &x->t->layout;
    Eider__V1__FileOutput f = EIDER__V1__FILE_OUTPUT__INIT;
    Eider__V1__FilePart *parts[3];
    const char *sql = rows_sql(x, rows), *key = rows->group;
    if (sql == NULL || choose_compression(x) != 0 || ei_table_write_stage(x) != 0)
        return -1;
    f.parts = parts;
    bool has_data = rows->position == NULL || x->t->operation != EI_OPERATION_DELETE;
    if (has_data)
        add_data(x, rows, &sql, &f);
    if (rows->before != NULL)
        add_changes(x, &f);
    if (rows->position != NULL || rows->counts_inserts)
        (void)add_part(
            a, &f, EIDER__V1__FILE_PART_KIND__FILE_PART_POSITIONS,
            TEXT("SELECT %s %d",
                 rows->position != NULL
                     ? "eider_file, eider_action, eider_position FROM eider_rows WHERE "
                       "eider_action <>"
                     : "0::BIGINT, eider_action, 0::BIGINT FROM eider_rows WHERE eider_action =",
                 EI_ROW_INSERTED));
    f.rows_sql = ei_arena_strdup(a, sql);
    uint32_t tasks =
        (uint32_t)EI_MIN(l->groups.count, (size_t)4 * EI_MAX(x->in->catalog->slots, 1U));
    if (key == NULL && has_data && l->distributes && l->spec.count > 0)
        key = TEXT("hash(%s) >> 1", joined(a, keys_of(x, rows->values), ", "));
    if (ei_property(x->t->options, "oneTask") != NULL)
        tasks = 1;
    ei_output_attach_parts(x->out->spec, x->out->write, rows, key, tasks, &f);
    return 0;
}
