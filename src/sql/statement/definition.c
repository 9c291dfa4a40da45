/* Table definitions and their stored form. */
#include "sql/statement/definition.h"

#include "foundation/base/mem.h"
#include "foundation/wire/pb.h"

#include <string.h>
#include <strings.h>

/* ---- names ---- */

bool ei_database_is_default(const char *database) {
    return strcasecmp(database, "default") == 0 || strcasecmp(database, "main") == 0;
}

const char *ei_table_name_key(struct ei_arena *a, struct ei_table_name name) {
    if (name.catalog != NULL)
        return name.database != NULL
                   ? ei_arena_printf(a, "%s:%s.%s", name.catalog, name.database, name.name)
                   : ei_arena_printf(a, "%s:%s", name.catalog, name.name);
    return name.database == NULL || ei_database_is_default(name.database)
               ? name.name
               : ei_arena_printf(a, "%s.%s", name.database, name.name);
}

const char *ei_path_table_key(struct ei_arena *a, const char *format, const char *path) {
    size_t len = strlen(path);
    while (len > 1 && path[len - 1] == '/')
        len--;
    return ei_arena_printf(a, "%s:%.*s", ei_arena_lower(a, format), (int)len, path);
}

bool ei_table_name_is_path(struct ei_table_name name) {
    return ei_format_is_open(name.catalog) && name.database == NULL && name.name != NULL &&
           strchr(name.name, '/') != NULL;
}

bool ei_format_is_open(const char *format) {
    return format != NULL &&
           (strcasecmp(format, "delta") == 0 || strcasecmp(format, "iceberg") == 0);
}

const char *ei_table_name_sql(struct ei_arena *a, struct ei_table_name name) {
    const char *const parts[] = {name.catalog, name.database, name.name};
    struct ei_buf sql = {0};
    for (size_t i = 0; i < EI_ARRAY_LEN(parts); i++) {
        if (parts[i] == NULL)
            continue;
        ei_buf_puts(&sql, sql.len > 0 ? "." : "");
        ei_buf_sql_ident(&sql, parts[i]);
    }
    return ei_arena_adopt(a, ei_buf_steal(&sql));
}

struct ei_table_name ei_table_name_copy(struct ei_arena *a, struct ei_table_name name) {
    return (struct ei_table_name){ei_arena_strdup(a, name.catalog),
                                  ei_arena_strdup(a, name.database), ei_arena_strdup(a, name.name)};
}

/* ---- storage ---- */

bool ei_definition_has_snapshots(const struct ei_table_definition *d) {
    return ei_table_is_own(d) || (d->kind <= EI_DEFINITION_MANAGED && ei_format_is_open(d->format));
}

bool ei_table_is_own(const struct ei_table_definition *d) {
    return d->kind == EI_DEFINITION_MANAGED && d->name.catalog == NULL;
}

const char *ei_table_directory(struct ei_arena *a, const struct ei_table_definition *d) {
    if (!ei_table_is_own(d) || ei_format_is_open(d->format))
        return d->location;
    const char *slash = d->source != NULL ? strrchr(d->source, '/') : NULL;
    return slash != NULL ? ei_arena_strndup(a, d->source, (size_t)(slash - d->source)) : NULL;
}

/* ---- columns ---- */

struct ei_table_column *ei_definition_column(const struct ei_table_definition *d,
                                             const char *name) {
    for (size_t i = 0; i < d->columns.count; i++)
        if (strcasecmp(d->columns.items[i].name, name) == 0)
            return &d->columns.items[i];
    return NULL;
}

bool ei_definition_is_typed(const struct ei_table_definition *d) {
    for (size_t i = 0; i < d->columns.count; i++)
        if (d->columns.items[i].type == NULL)
            return false;
    return d->columns.count > 0;
}

void ei_definition_number(struct ei_table_definition *d) {
    for (size_t i = 0; i < d->columns.count; i++)
        d->last_column_id = EI_MAX(d->last_column_id, d->columns.items[i].id);
    for (size_t i = 0; i < d->columns.count; i++)
        if (d->columns.items[i].id == 0)
            d->columns.items[i].id = ++d->last_column_id;
}

void ei_definition_fit(struct ei_arena *a, struct ei_table_definition *d,
                       struct ei_options columns) {
    struct ei_table_columns fitted = {0};
    for (size_t i = 0; i < columns.count; i++) {
        const char *name = columns.items[i].key;
        bool in_place = i < d->columns.count && strcmp(d->columns.items[i].name, name) == 0;
        const struct ei_table_column *declared =
            in_place ? &d->columns.items[i] : ei_definition_column(d, name);
        struct ei_table_column column = declared != NULL ? *declared : (struct ei_table_column){0};
        column.name = ei_arena_strdup(a, name);
        column.type = ei_arena_strdup(a, columns.items[i].value);
        EI_LIST_ADD(a, &fitted, column);
    }
    d->columns = fitted;
    ei_definition_number(d);
}

/* ---- the stored form ---- */

/* Field numbers are stored: add new ones, and never reuse one. Each table ends with the number 0.
 */
struct field {
    uint32_t number;
    enum { NUMBER, FLAG, TEXT, TEXTS, OPTIONS, COLUMNS } type;
    size_t offset;
};

static const struct field OPTION[] = {
    {1, TEXT, offsetof(struct ei_option, key)},
    {2, TEXT, offsetof(struct ei_option, value)},
    {0},
};

static const struct field COLUMN[] = {
    {1, NUMBER, offsetof(struct ei_table_column, id)},
    {2, TEXT, offsetof(struct ei_table_column, name)},
    {3, TEXT, offsetof(struct ei_table_column, type)},
    {4, FLAG, offsetof(struct ei_table_column, not_null)},
    {5, TEXT, offsetof(struct ei_table_column, default_sql)},
    {6, TEXT, offsetof(struct ei_table_column, comment)},
    {7, TEXT, offsetof(struct ei_table_column, spark_type)},
    {8, TEXT, offsetof(struct ei_table_column, spark_default)},
    {9, TEXT, offsetof(struct ei_table_column, spark_metadata)},
    {0},
};

static const struct field DEFINITION[] = {
    {1, COLUMNS, offsetof(struct ei_table_definition, columns)},
    {2, NUMBER, offsetof(struct ei_table_definition, last_column_id)},
    {3, TEXTS, offsetof(struct ei_table_definition, partition_by)},
    {4, TEXT, offsetof(struct ei_table_definition, format)},
    {5, TEXT, offsetof(struct ei_table_definition, location)},
    {6, OPTIONS, offsetof(struct ei_table_definition, options)},
    {7, OPTIONS, offsetof(struct ei_table_definition, properties)},
    {8, FLAG, offsetof(struct ei_table_definition, spark.declared)},
    {9, TEXT, offsetof(struct ei_table_definition, spark.layout)},
    {10, TEXT, offsetof(struct ei_table_definition, spark.text)},
    {11, TEXT, offsetof(struct ei_table_definition, spark.database)},
    {12, TEXT, offsetof(struct ei_table_definition, spark.settings)},
    {13, TEXT, offsetof(struct ei_table_definition, spark.schema_mode)},
    {14, TEXTS, offsetof(struct ei_table_definition, spark.text_columns)},
    {15, FLAG, offsetof(struct ei_table_definition, spark.hive)},
    {30, TEXTS, offsetof(struct ei_table_definition, spark.transforms)},
    {31, FLAG, offsetof(struct ei_table_definition, metastore.partitions)},
    {32, TEXT, offsetof(struct ei_table_definition, metastore.unreadable)},
    {33, TEXT, offsetof(struct ei_table_definition, metastore.unwritable)},
    {0},
};

static void encode(const struct field *fields, const void *object, struct ei_buf *out);

static void encode_item(uint32_t number, const struct field *fields, const void *item,
                        struct ei_buf *out) {
    struct ei_buf message = {0};
    encode(fields, item, &message);
    ei_pb_put_message(out, number, &message);
}

static void encode(const struct field *fields, const void *object, struct ei_buf *out) {
    for (const struct field *f = fields; f->number != 0; f++) {
        const void *value = (const char *)object + f->offset;
        switch (f->type) {
        case NUMBER:
            ei_pb_put_number(out, f->number, *(const uint32_t *)value);
            break;
        case FLAG:
            if (*(const bool *)value)
                ei_pb_put_number(out, f->number, 1);
            break;
        case TEXT:
            if (*(const char *const *)value != NULL)
                ei_pb_put_text(out, f->number, *(const char *const *)value);
            break;
        case TEXTS: {
            const struct ei_strings *texts = value;
            for (size_t i = 0; i < texts->count; i++)
                ei_pb_put_text(out, f->number, texts->items[i]);
            break;
        }
        case OPTIONS: {
            const struct ei_options *options = value;
            for (size_t i = 0; i < options->count; i++)
                encode_item(f->number, OPTION, &options->items[i], out);
            break;
        }
        case COLUMNS: {
            const struct ei_table_columns *columns = value;
            for (size_t i = 0; i < columns->count; i++)
                encode_item(f->number, COLUMN, &columns->items[i], out);
            break;
        }
        }
    }
}

static const char *text_of(struct ei_arena *a, struct ei_pb body) {
    return ei_pb_len(body) > 0 ? ei_arena_strndup(a, (const char *)body.at, ei_pb_len(body)) : "";
}

static void decode(struct ei_arena *a, const struct field *fields, struct ei_pb m, void *object) {
    for (struct ei_pb_field found; ei_pb_next(&m, &found);) {
        const struct field *f = fields;
        while (f->number != 0 && f->number != found.number)
            f++;
        if (f->number == 0)
            continue;
        void *value = (char *)object + f->offset;
        switch (f->type) {
        case NUMBER:
            *(uint32_t *)value = (uint32_t)found.value;
            break;
        case FLAG:
            *(bool *)value = found.value != 0;
            break;
        case TEXT:
            *(const char **)value = text_of(a, found.body);
            break;
        case TEXTS:
            EI_LIST_ADD(a, (struct ei_strings *)value, text_of(a, found.body));
            break;
        case OPTIONS: {
            struct ei_option option = {"", ""};
            decode(a, OPTION, found.body, &option);
            EI_LIST_ADD(a, (struct ei_options *)value, option);
            break;
        }
        case COLUMNS: {
            struct ei_table_column column = {.name = ""};
            decode(a, COLUMN, found.body, &column);
            EI_LIST_ADD(a, (struct ei_table_columns *)value, column);
            break;
        }
        }
    }
}

void ei_definition_encode(const struct ei_table_definition *d, struct ei_buf *out) {
    encode(DEFINITION, d, out);
}

void ei_definition_decode(struct ei_arena *a, const void *bytes, size_t len,
                          struct ei_table_definition *out) {
    decode(a, DEFINITION, (struct ei_pb){bytes, (const uint8_t *)bytes + len}, out);
}

/* ---- copies: through the stored form, so that the fields are listed once ---- */

static void copy(struct ei_arena *a, const struct field *fields, const void *from, void *to) {
    struct ei_buf bytes = {0};
    encode(fields, from, &bytes);
    const uint8_t *at = (const uint8_t *)bytes.data;
    decode(a, fields, (struct ei_pb){at, at + bytes.len}, to);
    ei_buf_release(&bytes);
}

struct ei_table_column ei_table_column_copy(struct ei_arena *a, struct ei_table_column column) {
    struct ei_table_column out = {0};
    copy(a, COLUMN, &column, &out);
    return out;
}

struct ei_table_definition *ei_definition_copy(struct ei_arena *a,
                                               const struct ei_table_definition *d) {
    struct ei_table_definition *out = ei_arena_alloc(a, sizeof *out);
    *out = (struct ei_table_definition){.kind = d->kind,
                                        .name = ei_table_name_copy(a, d->name),
                                        .source = ei_arena_strdup(a, d->source),
                                        .owner = ei_arena_strdup(a, d->owner),
                                        .revision = d->revision,
                                        .fingerprint = d->fingerprint,
                                        .key = ei_arena_strdup(a, d->key),
                                        .created_ms = d->created_ms,
                                        .statistics = ei_arena_strdup(a, d->statistics),
                                        .refused = d->refused,
                                        .revoked = d->revoked,
                                        .comment = ei_arena_strdup(a, d->comment),
                                        .cached = d->cached,
                                        .spark.layout_is_comment = d->spark.layout_is_comment};
    copy(a, DEFINITION, d, out);
    return out;
}
