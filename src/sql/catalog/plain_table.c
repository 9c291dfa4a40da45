/* Partitions as directories, and Hive's text format as SQL over whole lines. */
#include "sql/catalog/plain_table.h"

#include "sql/catalog/hive_table.h"
#include "sql/runtime/files/layout.h"
#include "storage/schema/schema.h"
#include "foundation/base/map.h"

#include <stdlib.h>
#include <strings.h>

#define LINE "eider_line"
#define TEXT(...) ei_arena_printf(a, __VA_ARGS__)

/* ---- partitions ---- */

const char *ei_partition_name(struct ei_arena *a, const struct ei_table_definition *d,
                              struct ei_strings values) {
    struct ei_buf name = {0};
    for (size_t i = 0; i < values.count && i < d->partition_by.count; i++) {
        ei_buf_puts(&name, i > 0 ? "/" : "");
        ei_layout_escape(d->partition_by.items[i], &name);
        ei_buf_putc(&name, '=');
        ei_layout_escape(values.items[i], &name);
    }
    return ei_arena_adopt(a, ei_buf_steal(&name));
}

bool ei_partition_parse(struct ei_arena *a, const struct ei_table_definition *d, const char *path,
                        struct ei_strings *out) {
    for (*out = (struct ei_strings){0}; out->count < d->partition_by.count && *path != '\0';) {
        size_t len = strcspn(path, "/"), key = strcspn(path, "=/");
        if (key + 1 >= len ||
            strcasecmp(ei_percent_decode(a, path, key), d->partition_by.items[out->count]) != 0)
            return false;
        EI_LIST_ADD(a, out, ei_percent_decode(a, path + key + 1, len - key - 1));
        path += len + (path[len] == '/');
    }
    return true;
}

bool ei_partition_matches(const struct ei_table_definition *d, struct ei_strings values,
                          struct ei_options spec) {
    for (size_t i = 0; i < values.count; i++) {
        const char *wanted = ei_property(spec, d->partition_by.items[i]), *value = values.items[i];
        /* month=01 is the partition of the number 1. */
        const struct ei_table_column *column = ei_definition_column(d, d->partition_by.items[i]);
        const char *padding = column != NULL && strstr(column->type, "INT") != NULL ? "0" : "";
        if (wanted != NULL &&
            strcmp(wanted + strspn(wanted, padding), value + strspn(value, padding)) != 0)
            return false;
    }
    return true;
}

/* ---- Hive's text ---- */

static bool is_text(const struct ei_table_definition *d) {
    return strcmp(d->format, EI_HIVE_TEXT) == 0;
}

static const char *parameter(const struct ei_table_definition *d, const char *key,
                             const char *otherwise) {
    const char *value = ei_property(d->properties, key);
    value = value != NULL ? value : ei_property(d->options, key);
    return value != NULL ? value : otherwise;
}

/* Each level of nesting has its own, given as a character or as its number. */
static const char *separator(struct ei_arena *a, const struct ei_table_definition *d, int level) {
    const char *given =
        level == 0   ? parameter(d, "field.delim", parameter(d, "serialization.format", ""))
        : level == 1 ? parameter(d, "collection.delim",
                                 parameter(d, "colelction.delim", "")) /* sic, in Hive 2 */
        : level == 2 ? parameter(d, "mapkey.delim", "")
                     : "";
    char *end;
    long code = strtol(given, &end, 10);
    return TEXT("chr(%ld)", given[0] == '\0' ? level + 1 : (*end == '\0' ? code : given[0]) & 0xff);
}

static const char *null_text(struct ei_arena *a, const struct ei_table_definition *d) {
    return ei_quoted_string(a, parameter(d, "serialization.null.format", "\\N"));
}

/* What does not fit its type is NULL, and an integer loses its fraction. */
static const char *decode(struct ei_arena *a, const struct ei_table_definition *d,
                          const struct ei_spark_type *t, const char *text, int level) {
    const char *value = TEXT("nullif(%s, %s)", text, null_text(a, d)),
               *item = TEXT("item%d", level);
    const char *parts = TEXT("string_split(%s, %s)", value, separator(a, d, level)), *fields = "";
    const char *items = TEXT("CASE WHEN %s = '' THEN [] ELSE %s END", value, parts);
    if (t->kind == EI_SPARK_ARRAY)
        return TEXT("list_transform(%s, lambda %s: %s)", items, item,
                    decode(a, d, t->child, item, level + 1));
    if (t->kind == EI_SPARK_MAP) {
        const char *between = separator(a, d, level + 1);
        return TEXT("map_from_entries(list_transform(%s, lambda %s: (%s, %s)))", items, item,
                    decode(a, d, t->child, TEXT("split_part(%s, %s, 1)", item, between), level + 2),
                    decode(a, d, t->child->next,
                           TEXT("substr(%s, nullif(instr(%s, %s), 0) + 1)", item, item, between),
                           level + 2));
    }
    for (size_t i = 0; t->kind == EI_SPARK_STRUCT && i < ei_type_count(t); i++)
        fields = TEXT("%s%s%s := %s", fields, i > 0 ? ", " : "",
                      ei_quoted_name(a, ei_type_duck_field(a, t, i)),
                      decode(a, d, ei_type_member(t, i), TEXT("%s[%zu]", parts, i + 1), level + 1));
    if (t->kind == EI_SPARK_STRUCT)
        return TEXT("CASE WHEN %s IS NOT NULL THEN struct_pack(%s) END", value, fields);
    if (t->kind == EI_SPARK_BOOLEAN)
        return TEXT("CASE lower(%s) WHEN 'true' THEN true WHEN 'false' THEN false END", value);
    if (t->kind == EI_SPARK_BINARY)
        return TEXT("coalesce(try(from_base64(%s)), encode(%s))", value, value);
    return TEXT("TRY_CAST(%s AS %s)",
                ei_type_is_integral(t)
                    ? TEXT("regexp_extract(%s, '^([-+]?[0-9]+)([.][0-9]*)?$', 1)", value)
                    : value,
                ei_type_duck(a, t));
}

static const char *as_text(struct ei_arena *a, const struct ei_spark_type *t, const char *value) {
    if (ei_type_is_floating(t))
        return TEXT("replace(replace(CAST(%s AS VARCHAR), 'inf', 'Infinity'), 'nan', 'NaN')",
                    value);
    return TEXT("CAST(%s AS VARCHAR)",
                t->kind == EI_SPARK_TIMESTAMP ? TEXT("CAST(%s AS TIMESTAMP)", value) : value);
}

static const char *encode(struct ei_arena *a, const struct ei_table_definition *d,
                          const struct ei_spark_type *t, const char *value, int level) {
    const char *item = TEXT("item%d", level), *between = separator(a, d, level), *text = between;
    for (size_t i = 0; t->kind == EI_SPARK_STRUCT && i < ei_type_count(t); i++)
        text = TEXT("%s, %s", text,
                    encode(a, d, ei_type_member(t, i),
                           TEXT("(%s).%s", value, ei_quoted_name(a, ei_type_duck_field(a, t, i))),
                           level + 1));
    if (t->kind == EI_SPARK_STRUCT)
        text = TEXT("concat_ws(%s)", text);
    else if (t->kind == EI_SPARK_ARRAY)
        text = TEXT("array_to_string(list_transform(%s, lambda %s: %s), %s)", value, item,
                    encode(a, d, t->child, item, level + 1), between);
    else if (t->kind == EI_SPARK_MAP)
        text =
            TEXT("array_to_string(list_transform(map_entries(%s), lambda %s: %s || %s || %s), %s)",
                 value, item, encode(a, d, t->child, TEXT("(%s).key", item), level + 2),
                 separator(a, d, level + 1),
                 encode(a, d, t->child->next, TEXT("(%s).value", item), level + 2), between);
    else
        text = t->kind == EI_SPARK_BINARY ? TEXT("to_base64(%s)", value) : as_text(a, t, value);
    return TEXT("CASE WHEN %s IS NULL THEN %s ELSE coalesce(%s, '') END", value, null_text(a, d),
                text);
}

/* ---- reading ---- */

static void put_options(const struct ei_table_definition *d, struct ei_options settings,
                        struct ei_buf *text) {
    bool skips_line = is_text(d) && ei_property(d->options, "header") != NULL; /* only CSV can */
    for (size_t i = 0; i < settings.count; i++)
        ei_file_options_add(text, settings.items[i].key, settings.items[i].value);
    for (size_t i = 0; i < d->options.count; i++)
        ei_file_options_add(text, d->options.items[i].key, d->options.items[i].value);
    ei_file_options_add(text, "format", skips_line ? "csv" : is_text(d) ? "text" : d->format);
    ei_buf_puts(text, skips_line ? "&quote=&sep=%1E%1F%1E" : "");
}

struct reading {
    const struct ei_table_definition *d;
    struct ei_options settings;
    bool with_filename;
    struct ei_buf sql;
};

/* The paths are one constant, since each constant is a large node of the parse tree. */
static const char *read_call(struct ei_arena *a, const struct reading *r, const char *paths,
                             const char *names) {
    const struct ei_table_definition *d = r->d;
    bool own = strcmp(d->format, "parquet") == 0 || strcmp(d->format, "avro") == 0 ||
               strcmp(d->format, "orc") == 0;
    struct ei_buf options = {0}, schema = {0};
    ei_buf_puts(&schema, is_text(d) ? ", " LINE " VARCHAR" : "");
    for (const struct ei_table_column *c = d->columns.items;
         c < d->columns.items + d->columns.count; c++)
        if (ei_catalog_key_index(d, c) >= 0 || !is_text(d))
            ei_buf_printf(&schema, ", %s %s", ei_quoted_name(a, c->name), c->type);
    put_options(d, r->settings, &options);
    ei_file_options_add(&options, "schema",
                        TEXT("STRUCT(%s)", schema.data + strspn(schema.data, ", ")));
    ei_file_options_add(&options, "ofTable", "true");
    if (names == NULL && d->partition_by.count > 0)
        ei_file_options_add(&options, "basePath", d->location);
    const char *call =
        TEXT("read_spark_%s(string_split(%s, chr(10)), options=%s%s)", own ? d->format : "files",
             ei_quoted_string(a, paths), ei_quoted_string(a, options.data),
             names != NULL ? TEXT(", partitions=%s", ei_quoted_string(a, names)) : "");
    ei_buf_release(&options);
    ei_buf_release(&schema);
    return call;
}

/* A line for each directory, and unless the paths tell it, one with the name of its partition. */
static void put_branch(struct ei_arena *a, struct reading *r, const char *paths,
                       const char *names) {
    const struct ei_table_definition *d = r->d;
    const char *filename = !r->with_filename ? ""
                           : paths != NULL   ? ", filename"
                                             : ", '' AS filename";
    ei_buf_puts(&r->sql, r->sql.len > 0 ? " UNION ALL SELECT " : "SELECT ");
    for (size_t i = 0, field = 0; i < d->columns.count; i++) {
        const struct ei_table_column *c = &d->columns.items[i];
        const char *name = ei_quoted_name(a, c->name), *value = name;
        bool stored = ei_catalog_key_index(d, c) < 0;
        if (paths == NULL)
            value = TEXT("CAST(NULL AS %s)", c->type);
        else if (stored && is_text(d))
            value =
                decode(a, d, ei_catalog_column_type(a, c), TEXT("eider_fields[%zu]", ++field), 1);
        else if (stored && d->spark.hive && strcmp(d->format, "csv") == 0 &&
                 strcmp(c->type, "VARCHAR") == 0)
            value = TEXT("coalesce(%s, '')", name); /* OpenCSVSerde has no NULL */
        ei_buf_printf(&r->sql, "%s%s AS %s", i > 0 ? ", " : "", value, name);
    }
    ei_buf_puts(&r->sql, filename);
    if (paths == NULL)
        ei_buf_puts(&r->sql, " WHERE false");
    else if (is_text(d))
        ei_buf_printf(&r->sql,
                      " FROM (SELECT *%s, string_split(" LINE ", %s) AS eider_fields FROM %s)",
                      filename, separator(a, d, 0), read_call(a, r, paths, names));
    else
        ei_buf_printf(&r->sql, " FROM %s", read_call(a, r, paths, names));
}

static bool is_usual(struct ei_arena *a, const struct ei_table_definition *d,
                     const struct ei_partition *p) {
    return strcmp(p->location, TEXT("%s/%s", d->location, ei_partition_name(a, d, p->values))) == 0;
}

/* Reads the partitions that can share a scan with the first one, and returns the others. */
static struct ei_partitions put_scan(struct ei_arena *a, struct reading *r,
                                     struct ei_partitions all) {
    bool usual = is_usual(a, r->d, all.items), local = all.items[0].location[0] == '/';
    struct ei_buf paths = {0}, names = {0};
    struct ei_partitions others = {0};
    struct ei_map taken = {0};
    for (const struct ei_partition *p = all.items; p < all.items + all.count; p++) {
        if (is_usual(a, r->d, p) != usual || (p->location[0] == '/') != local ||
            ei_map_put(&taken, p->location, r) != NULL) {
            EI_LIST_ADD(a, &others, *p);
            continue;
        }
        ei_buf_printf(&paths, "%s%s", paths.len > 0 ? "\n" : "", p->location);
        if (!usual)
            ei_buf_printf(&names, "%s\n", ei_partition_name(a, r->d, p->values));
    }
    put_branch(a, r, paths.data, names.data);
    ei_buf_release(&paths);
    ei_buf_release(&names);
    ei_map_release(&taken);
    return others;
}

const char *ei_plain_read_sql(struct ei_arena *a, const struct ei_table_definition *d,
                              struct ei_partitions partitions, struct ei_options settings,
                              bool with_filename) {
    struct reading r = {d, settings, with_filename && ei_definition_column(d, "filename") == NULL};
    if (partitions.count == 0)
        put_branch(a, &r, d->metastore.partitions ? NULL : d->location, NULL);
    while (partitions.count > 0)
        partitions = put_scan(a, &r, partitions);
    return ei_arena_adopt(a, ei_buf_steal(&r.sql));
}

/* ---- writing ---- */

const char *ei_plain_write_sql(struct ei_arena *a, const struct ei_table_definition *d,
                               const char *const *values) {
    struct ei_buf data = {0}, keys = {0};
    for (size_t i = 0; i < d->columns.count; i++) {
        const struct ei_table_column *c = &d->columns.items[i];
        const struct ei_spark_type *t = ei_catalog_column_type(a, c);
        const char *value = TEXT("CAST(%s AS %s)", values[i], c->type);
        int key = ei_catalog_key_index(d, c);
        if (key >= 0)
            ei_buf_printf(&keys, ", coalesce(nullif(%s, ''), '" EI_NULL_PARTITION "') AS %s",
                          as_text(a, t, value), ei_quoted_name(a, d->partition_by.items[key]));
        else
            ei_buf_printf(&data, "%s%s", data.len > 0 ? ", " : "",
                          is_text(d) ? encode(a, d, t, value, 1)
                                     : TEXT("%s AS %s", value, ei_quoted_name(a, c->name)));
    }
    const char *list = ei_arena_adopt(a, ei_buf_steal(&data));
    return TEXT("%s%s",
                is_text(d) ? TEXT("concat_ws(%s, %s) AS " LINE, separator(a, d, 0), list) : list,
                ei_arena_adopt(a, ei_buf_steal(&keys)));
}

const char *ei_plain_write_options(struct ei_arena *a, const struct ei_table_definition *d,
                                   struct ei_options settings) {
    const char *codec = ei_property(d->properties, strcmp(d->format, "orc") == 0
                                                       ? "orc.compress"
                                                       : TEXT("%s.compression", d->format));
    struct ei_buf options = {0}, names = {0};
    put_options(d, settings, &options);
    ei_buf_puts(&names, is_text(d) ? LINE "," : "");
    for (size_t i = 0; !is_text(d) && i < d->columns.count; i++)
        if (ei_catalog_key_index(d, &d->columns.items[i]) < 0)
            ei_file_names_add(&names, d->columns.items[i].name);
    ei_file_options_add(&options, "columns", names.data);
    ei_file_options_add(&options, "successFile", "false");
    if (codec != NULL)
        ei_file_options_add(&options, "compression", ei_arena_lower(a, codec));
    ei_buf_release(&names);
    return ei_arena_adopt(a, ei_buf_steal(&options));
}
