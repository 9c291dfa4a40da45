/* Between the records of a metastore and definitions. */
#include "sql/catalog/hive_table.h"

#include "foundation/base/mem.h"
#include "sql/catalog/settings.h"
#include "sql/runtime/files/options.h"
#include "storage/schema/schema.h"

#include <stdlib.h>
#include <strings.h>

#define HIVE "org.apache.hadoop.hive."
#define SOURCES "spark.sql.sources."
#define SERDE "StorageDescriptor.SerdeInfo"
#define VIEW_SETTING "view.sqlConfig."
#define TEXT_SEPARATORS 8
#define PART_BYTES 4000 /* of a parameter's value in older metastores */

static const struct serde {
    const char *format, *library, *input, *output;
} SERDES[] = {
    {"parquet", HIVE "ql.io.parquet.serde.ParquetHiveSerDe",
     HIVE "ql.io.parquet.MapredParquetInputFormat", HIVE "ql.io.parquet.MapredParquetOutputFormat"},
    {"orc", HIVE "ql.io.orc.OrcSerde", HIVE "ql.io.orc.OrcInputFormat",
     HIVE "ql.io.orc.OrcOutputFormat"},
    {"avro", HIVE "serde2.avro.AvroSerDe", HIVE "ql.io.avro.AvroContainerInputFormat",
     HIVE "ql.io.avro.AvroContainerOutputFormat"},
    {EI_HIVE_TEXT, HIVE "serde2.lazy.LazySimpleSerDe", "org.apache.hadoop.mapred.TextInputFormat",
     HIVE "ql.io.HiveIgnoreKeyTextOutputFormat"},
    /* New tables get none of these. */
    {"csv", HIVE "serde2.OpenCSVSerde", "org.apache.hadoop.mapred.TextInputFormat"},
};
/* For what Hive itself cannot read. */
static const struct serde OPAQUE = {NULL, HIVE "serde2.lazy.LazySimpleSerDe",
                                    "org.apache.hadoop.mapred.SequenceFileInputFormat",
                                    HIVE "ql.io.HiveSequenceFileOutputFormat"};
static const struct serde ICEBERG = {NULL, HIVE "serde2.lazy.LazySimpleSerDe",
                                     "org.apache.hadoop.mapred.FileInputFormat",
                                     "org.apache.hadoop.mapred.FileOutputFormat"};

static bool is(const char *text, const char *wanted) {
    return text != NULL && strcasecmp(text, wanted) == 0;
}

static bool begins(const char *text, const char *prefix) {
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static const struct serde *serde_of(const char *format) {
    for (size_t i = 0; i < EI_ARRAY_LEN(SERDES); i++)
        if (is(format, SERDES[i].format) && SERDES[i].output != NULL)
            return &SERDES[i];
    return is(format, "iceberg") ? &ICEBERG : &OPAQUE;
}

const char *ei_hive_format_of(json_object *record) {
    for (size_t i = 0; i < EI_ARRAY_LEN(SERDES); i++)
        if (ei_doc_is(record, SERDE ".SerializationLibrary", SERDES[i].library) &&
            ei_doc_is(record, "StorageDescriptor.InputFormat", SERDES[i].input))
            return SERDES[i].format;
    return "hive";
}

bool ei_hive_can_store(const char *format) {
    return serde_of(format)->format != NULL;
}

/* The parameters that are no properties of the user's. */
static bool is_internal(const char *key) {
    static const char *const NAMES[] = {"comment",
                                        "EXTERNAL",
                                        "transient_lastDdlTime",
                                        "COLUMN_STATS_ACCURATE",
                                        "numFiles",
                                        "numFilesErasureCoded",
                                        "numRows",
                                        "numPartitions",
                                        "rawDataSize",
                                        "totalSize",
                                        "TRANSLATED_TO_EXTERNAL"};
    for (size_t i = 0; i < EI_ARRAY_LEN(NAMES); i++)
        if (strcmp(key, NAMES[i]) == 0)
            return true;
    return begins(key, "spark.sql.") || begins(key, "view.");
}

/* ---- reading ---- */

struct reading {
    struct ei_arena *a;
    json_object *record;
    struct ei_options parameters;
    struct ei_table_definition *d;
};

/* PREFIX0, PREFIX1, ... */
static struct ei_strings numbered(const struct reading *r, const char *prefix) {
    struct ei_strings out = {0};
    for (const char *next; (next = ei_property(r->parameters, ei_arena_printf(r->a, "%s%zu", prefix,
                                                                              out.count))) != NULL;)
        EI_LIST_ADD(r->a, &out, next);
    return out;
}

static bool add_column(const struct reading *r, const char *name, const char *type,
                       const char *comment) {
    bool known = ei_catalog_add_column(r->a, r->d, name, type, comment, &(struct ei_error){0}) == 0;
    if (!known)
        r->d->metastore.unreadable = ei_arena_printf(r->a, "the type %.100s", type);
    return known;
}

static void read_spark_columns(const struct reading *r) {
    const struct ei_strings parts = numbered(r, SOURCES "schema.part.");
    const char *whole = ei_property(r->parameters, SOURCES "schema");
    struct ei_buf text = {0};
    ei_buf_puts(&text, whole != NULL ? whole : "");
    for (size_t i = 0; whole == NULL && i < parts.count; i++)
        ei_buf_puts(&text, parts.items[i]);
    json_object *schema = ei_doc_parse(text.data, text.len);
    EI_DOC_EACH(field, schema, "fields") {
        const char *type = ei_doc_optional(r->a, field, "metadata.__CHAR_VARCHAR_TYPE_STRING");
        type = type != NULL ? type : json_object_to_json_string(ei_doc_get(field, "type"));
        if (add_column(r, ei_doc_text(field, "name"), type,
                       ei_doc_text(field, "metadata.comment")) &&
            ei_doc_count(field, "metadata") > 0)
            r->d->columns.items[r->d->columns.count - 1].spark_metadata =
                ei_arena_strdup(r->a, json_object_to_json_string(ei_doc_get(field, "metadata")));
        if (ei_doc_get(field, "metadata.EXISTS_DEFAULT") != NULL ||
            ei_doc_get(field, "metadata.__COLLATIONS") != NULL)
            r->d->metastore.unreadable = "a column with a DEFAULT or a collation";
    }
    r->d->partition_by = numbered(r, SOURCES "schema.partCol.");
    json_object_put(schema);
    ei_buf_release(&text);
}

static bool same_columns(struct ei_table_columns a, struct ei_table_columns b) {
    for (size_t i = 0; i < EI_MIN(a.count, b.count); i++)
        if (!is(a.items[i].name, b.items[i].name) || !is(a.items[i].type, b.items[i].type))
            return false;
    return a.count == b.count;
}

/* Spark's schema keeps the case of names. For a table of Hive it counts only until Hive alters it.
 */
static void read_columns(const struct reading *r) {
    struct ei_table_definition *d = r->d;
    read_spark_columns(r);
    const struct ei_table_columns of_spark = d->columns;
    if (!d->spark.hive && (of_spark.count > 0 || d->kind != EI_DEFINITION_VIEW))
        return;
    d->columns = (struct ei_table_columns){0};
    d->partition_by = (struct ei_strings){0};
    EI_DOC_EACH(c, r->record, "StorageDescriptor.Columns")
        (void)add_column(r, ei_doc_text(c, "Name"), ei_doc_text(c, "Type"),
                         ei_doc_text(c, "Comment"));
    EI_DOC_EACH(c, r->record, "PartitionKeys")
        if (add_column(r, ei_doc_text(c, "Name"), ei_doc_text(c, "Type"),
                       ei_doc_text(c, "Comment")))
            EI_LIST_ADD(r->a, &d->partition_by, d->columns.items[d->columns.count - 1].name);
    if (same_columns(of_spark, d->columns))
        d->columns = of_spark;
}

static void read_view(const struct reading *r) {
    struct ei_table_definition *d = r->d;
    const struct ei_strings place = numbered(r, "view.catalogAndNamespace.part.");
    read_columns(r);
    d->spark.text = ei_arena_strdup(r->a, ei_doc_text(r->record, "ViewExpandedText"));
    d->spark.schema_mode = ei_property(r->parameters, "view.schemaMode");
    d->spark.text_columns = numbered(r, "view.query.out.col.");
    while (d->spark.text_columns.count < d->columns.count)
        EI_LIST_ADD(r->a, &d->spark.text_columns,
                    d->columns.items[d->spark.text_columns.count].name);
    d->spark.database = ei_arena_printf(r->a, "%s:%s",
                                        place.count > 0 && !is(place.items[0], EI_SESSION_CATALOG)
                                            ? place.items[0]
                                            : d->name.catalog,
                                        place.count == 0 ? d->name.database : "");
    for (size_t i = 1; i < place.count; i++)
        d->spark.database =
            ei_arena_printf(r->a, "%s%s%s", d->spark.database, i > 1 ? "." : "", place.items[i]);
    d->spark.settings = "";
    for (size_t i = 0; i < r->parameters.count; i++) {
        const struct ei_option *p = &r->parameters.items[i];
        if (begins(p->key, VIEW_SETTING) && strpbrk(p->value, ";\n") == NULL)
            d->spark.settings = ei_arena_printf(r->a, "%s%s=%s;", d->spark.settings,
                                                p->key + strlen(VIEW_SETTING), p->value);
    }
}

static void read_csv_options(const struct reading *r, struct ei_options all) {
    static const struct ei_option NAMES[] = {
        {"separatorChar", "sep"}, {"quoteChar", "quote"}, {"escapeChar", "escape"}};
    r->d->options = (struct ei_options){0};
    EI_LIST_ADD(r->a, &r->d->options, ((struct ei_option){"escape", "\""}));
    for (size_t i = 0; i < EI_ARRAY_LEN(NAMES); i++)
        if (ei_property(all, NAMES[i].key) != NULL)
            EI_LIST_ADD(r->a, &r->d->options,
                        ((struct ei_option){NAMES[i].value, ei_property(all, NAMES[i].key)}));
    r->d->metastore.unwritable = "OpenCSVSerde";
}

/* A SerDe sees its own parameters and those of the table. */
static void read_serde(const struct reading *r) {
    static const struct ei_option ONLY[] = {{"skip.footer.line.count", "0"},
                                            {"serialization.encoding", "UTF-8"},
                                            {"escape.delim", ""},
                                            {"line.delim", "\n"},
                                            {"timestamp.formats", ""},
                                            {"serialization.last.column.takes.rest", "false"},
                                            {"parquet.column.index.access", "false"},
                                            {"projection.enabled", "false"},
                                            {"storage_handler", ""},
                                            {"transactional", "false"}};
    const char *library = ei_doc_text(r->record, SERDE ".SerializationLibrary"),
               *input = ei_doc_text(r->record, "StorageDescriptor.InputFormat");
    struct ei_table_definition *d = r->d;
    struct ei_options all = ei_options_copy(r->a, d->options);
    for (size_t i = 0; i < d->properties.count; i++)
        EI_LIST_ADD(r->a, &all, d->properties.items[i]);
    d->format = ei_hive_format_of(r->record);
    if (is(d->format, "hive"))
        d->metastore.unreadable = ei_arena_printf(r->a, "the SerDe %s with %s", library, input);
    for (size_t i = 0; i < EI_ARRAY_LEN(ONLY); i++)
        if (ei_property(all, ONLY[i].key) != NULL &&
            !is(ei_property(all, ONLY[i].key), ONLY[i].value))
            d->metastore.unreadable = ei_arena_printf(r->a, "the property %s", ONLY[i].key);
    if (is(d->format, "csv"))
        read_csv_options(r, all);
    const char *header = ei_property(all, "skip.header.line.count");
    if (header != NULL && !is(header, "0"))
        *(is(header, "1") ? &d->metastore.unwritable : &d->metastore.unreadable) =
            "the property skip.header.line.count";
    if (is(header, "1"))
        EI_LIST_ADD(r->a, &d->options, ((struct ei_option){"header", "true"}));
}

static int separators(const struct ei_spark_type *t) {
    int most = 0;
    for (const struct ei_spark_type *m = t->child; m != NULL; m = m->next) {
        int inside = separators(m) + (t->kind == EI_SPARK_MAP ? 2 : 1);
        most = EI_MAX(most, inside);
    }
    return most;
}

static void read_plain(const struct reading *r) {
    struct ei_table_definition *d = r->d;
    if (d->spark.hive)
        read_serde(r);
    else if (ei_file_format_find(d->format) == EI_FILE_FORMATS)
        d->metastore.unreadable = ei_arena_printf(r->a, "the data source %s", d->format);
    read_columns(r);
    for (size_t i = 0; is(d->format, EI_HIVE_TEXT) && i < d->columns.count; i++)
        if (separators(ei_catalog_column_type(r->a, &d->columns.items[i])) >= TEXT_SEPARATORS)
            d->metastore.unreadable = "a column that is nested too deeply for text";
    d->metastore.partitions =
        d->partition_by.count > 0 &&
        (d->spark.hive || is(ei_property(r->parameters, "spark.sql.partitionProvider"), "catalog"));
    if (ei_doc_count(r->record, "StorageDescriptor.BucketColumns") > 0 ||
        ei_property(r->parameters, SOURCES "schema.numBuckets") != NULL)
        d->metastore.unwritable = "buckets";
    bool whole = d->location != NULL && d->columns.count > d->partition_by.count;
    for (size_t i = 0; i < d->partition_by.count; i++)
        whole &= ei_definition_column(d, d->partition_by.items[i]) != NULL;
    if (!whole && d->metastore.unreadable == NULL)
        d->metastore.unreadable = "a record without its location or columns";
}

void ei_hive_table_read(struct ei_arena *a, json_object *record, struct ei_table_definition *d) {
    const struct reading r = {a, record, ei_doc_options(a, record, "Parameters"), d};
    const struct ei_options serde = ei_doc_options(a, record, SERDE ".Parameters");
    const char *type = ei_property(r.parameters, "table_type"),
               *provider =
                   ei_format_is_open(type) ? type : ei_property(r.parameters, SOURCES "provider");
    bool managed = ei_doc_is(record, "TableType", "MANAGED_TABLE") || is(provider, "iceberg") ||
                   is(ei_property(r.parameters, "external.table.purge"), "true");
    d->kind = ei_doc_is(record, "TableType", "VIRTUAL_VIEW") ? EI_DEFINITION_VIEW
              : managed                                      ? EI_DEFINITION_MANAGED
                                                             : EI_DEFINITION_EXTERNAL;
    d->comment = ei_property(r.parameters, "comment");
    d->spark.declared = true;
    for (size_t i = 0; i < r.parameters.count; i++)
        if (!is_internal(r.parameters.items[i].key))
            EI_LIST_ADD(a, &d->properties, r.parameters.items[i]);
    if (d->kind == EI_DEFINITION_VIEW) {
        read_view(&r);
        return;
    }
    d->spark.hive = provider == NULL || is(provider, "hive");
    d->format = d->spark.hive ? NULL : ei_arena_lower(a, provider);
    const char *path = d->spark.hive || is(provider, "iceberg") ? NULL : ei_property(serde, "path");
    d->source = d->location =
        ei_catalog_path(a, path != NULL ? path : ei_doc_text(record, "StorageDescriptor.Location"));
    if (is(provider, "iceberg"))
        d->source = ei_catalog_path(a, ei_property(r.parameters, "metadata_location"));
    if (ei_format_is_open(d->format) && d->source != NULL && d->location != NULL)
        return;
    d->format = ei_format_is_open(d->format) ? "without a location" : d->format;
    for (size_t i = 0; i < serde.count; i++)
        if (!is(serde.items[i].key, "path") &&
            (d->spark.hive || !is(serde.items[i].key, "serialization.format")))
            EI_LIST_ADD(a, &d->options, serde.items[i]);
    read_plain(&r);
}

/* ---- writing ---- */

static void remove_prefix(struct ei_arena *a, json_object *parameters, const char *prefix) {
    const struct ei_options all = ei_doc_options(a, parameters, "");
    for (size_t i = 0; i < all.count; i++)
        if (begins(all.items[i].key, prefix))
            ei_doc_put(parameters, all.items[i].key, NULL);
}

static void put_numbered(struct ei_arena *a, json_object *parameters, const char *count,
                         const char *prefix, struct ei_strings items) {
    ei_doc_put(parameters, count, items.count > 0 ? ei_arena_printf(a, "%zu", items.count) : NULL);
    for (size_t i = 0; i < items.count; i++)
        ei_doc_put(parameters, ei_arena_printf(a, "%s%zu", prefix, i), items.items[i]);
}

static void put_spark_schema(struct ei_arena *a, struct ei_table_columns columns,
                             json_object *parameters) {
    json_object *schema = json_tokener_parse("{\"type\":\"struct\",\"fields\":[]}");
    struct ei_strings parts = {0};
    for (size_t i = 0; i < columns.count; i++)
        ei_doc_append(schema, "fields", ei_catalog_column_json(a, &columns.items[i]));
    const char *text = json_object_to_json_string_ext(schema, JSON_C_TO_STRING_PLAIN);
    for (size_t n; *text != '\0'; text += n) {
        n = strnlen(text, PART_BYTES);
        while (n > 1 && ((unsigned char)text[n] & 0xc0) == 0x80) /* inside a character */
            n--;
        EI_LIST_ADD(a, &parts, ei_arena_strndup(a, text, n));
    }
    ei_doc_put(parameters, SOURCES "schema", parts.count == 1 ? parts.items[0] : NULL);
    remove_prefix(a, parameters, SOURCES "schema.part.");
    put_numbered(a, parameters, SOURCES "schema.numParts", SOURCES "schema.part.",
                 parts.count > 1 ? parts : (struct ei_strings){0});
    json_object_put(schema);
}

/* Hive lacks some of Spark's types. Spark's own schema, or Iceberg's, has the true ones. */
static const char *hive_type(struct ei_arena *a, const struct ei_spark_type *t) {
    if (!ei_type_is_nested(t))
        return t->kind == EI_SPARK_TIMESTAMP_NTZ  ? "timestamp"
               : t->kind > EI_SPARK_TIMESTAMP_NTZ ? "string"
                                                  : ei_type_name(a, t);
    const char *text = t->kind == EI_SPARK_ARRAY ? "array"
                       : t->kind == EI_SPARK_MAP ? "map"
                                                 : "struct";
    for (const struct ei_spark_type *m = t->child; m != NULL; m = m->next)
        text = ei_arena_printf(a, "%s%c%s%s%s", text, m == t->child ? '<' : ',',
                               t->kind == EI_SPARK_STRUCT ? m->name : "",
                               t->kind == EI_SPARK_STRUCT ? ":" : "", hive_type(a, m));
    return ei_arena_printf(a, "%s>", text);
}

static json_object *hive_column(struct ei_arena *a, const struct ei_table_column *c) {
    json_object *out = json_object_new_object();
    ei_doc_set_text(out, "Name", ei_arena_lower(a, c->name));
    ei_doc_set_text(out, "Type", hive_type(a, ei_catalog_column_type(a, c)));
    ei_doc_set_optional(out, "Comment",
                        c->comment != NULL && strlen(c->comment) <= UINT8_MAX ? c->comment : NULL);
    return out;
}

static void put_columns(struct ei_arena *a, const struct ei_table_definition *d,
                        json_object *record) {
    bool opaque = d->kind != EI_DEFINITION_VIEW && !d->spark.hive && serde_of(d->format) == &OPAQUE;
    ei_doc_set(
        record, "StorageDescriptor.Columns",
        json_tokener_parse(opaque ? "[{\"Name\":\"col\",\"Type\":\"array<string>\"}]" : "[]"));
    for (size_t i = 0; !opaque && i < d->columns.count; i++)
        if (ei_format_is_open(d->format) || ei_catalog_key_index(d, &d->columns.items[i]) < 0)
            ei_doc_append(record, "StorageDescriptor.Columns",
                          hive_column(a, &d->columns.items[i]));
}

static void put_view(struct ei_arena *a, const struct ei_table_definition *d, json_object *record) {
    json_object *parameters = ei_doc_object(record, "Parameters");
    struct ei_strings place = {0};
    char *rest = ei_arena_strdup(a, d->spark.database);
    const char *catalog = strchr(rest, ':') != NULL ? strsep(&rest, ":") : d->name.catalog;
    EI_LIST_ADD(a, &place, is(catalog, d->name.catalog) ? EI_SESSION_CATALOG : catalog);
    while (rest != NULL && *rest != '\0')
        EI_LIST_ADD(a, &place, strsep(&rest, "."));
    remove_prefix(a, parameters, "view.");
    put_numbered(a, parameters, "view.catalogAndNamespace.numParts",
                 "view.catalogAndNamespace.part.", place);
    put_numbered(a, parameters, "view.query.out.numCols", "view.query.out.col.",
                 d->spark.text_columns);
    ei_doc_put(parameters, "view.schemaMode",
               d->spark.schema_mode != NULL ? d->spark.schema_mode : "COMPENSATION");
    for (rest = ei_arena_strdup(a, d->spark.settings); rest != NULL && *rest != '\0';) {
        char *value = strsep(&rest, ";");
        const char *key = ei_arena_printf(a, VIEW_SETTING "%s", strsep(&value, "="));
        ei_doc_put(parameters, key, value);
    }
    ei_doc_set_text(record, "ViewOriginalText", d->spark.text);
    ei_doc_set_text(record, "ViewExpandedText", d->spark.text);
}

/* Iceberg's copies of the snapshot's figures would be stale, so they go. */
static void put_iceberg(struct ei_arena *a, const struct ei_table_definition *d,
                        json_object *parameters) {
    static const char *const STALE[] = {"current-s", "snapshot-count", "numFiles",
                                        "numRows",   "totalSize",      "metadata_hash"};
    const char *before = ei_doc_optional(a, parameters, "metadata_location");
    for (size_t i = 0; i < EI_ARRAY_LEN(STALE); i++)
        remove_prefix(a, parameters, STALE[i]);
    for (size_t i = 0; i < d->properties.count; i++)
        if (!is_internal(d->properties.items[i].key) &&
            strlen(d->properties.items[i].value) <= PART_BYTES)
            ei_doc_put(parameters, d->properties.items[i].key, d->properties.items[i].value);
    ei_doc_put(parameters, "table_type", "ICEBERG");
    ei_doc_put(parameters, "previous_metadata_location", before);
    ei_doc_put(parameters, "metadata_location", ei_catalog_uri(a, d->source));
}

void ei_hive_table_update(struct ei_arena *a, const struct ei_table_definition *d,
                          json_object *record) {
    json_object *parameters = ei_doc_object(record, "Parameters");
    const struct ei_options old = ei_doc_options(a, parameters, "");
    ei_doc_put(parameters, "comment",
               d->comment != NULL && d->comment[0] != '\0' ? d->comment : NULL);
    if (d->columns.count > 0 || is(d->format, "delta"))
        put_columns(a, d, record);
    if (is(d->format, "iceberg")) {
        put_iceberg(a, d, parameters);
        return;
    }
    const struct ei_table_columns none = {0};
    put_spark_schema(a, is(d->format, "delta") ? none : d->columns, parameters);
    for (size_t i = 0; i < old.count; i++)
        if (!is_internal(old.items[i].key))
            ei_doc_put(parameters, old.items[i].key, NULL);
    for (size_t i = 0; !is(d->format, "delta") && i < d->properties.count; i++)
        if (!is_internal(d->properties.items[i].key) || is(d->properties.items[i].key, "EXTERNAL"))
            ei_doc_put(parameters, d->properties.items[i].key, d->properties.items[i].value);
    if (!ei_format_is_open(d->format) &&
        ei_doc_member(parameters, SOURCES "schema.numPartCols") == NULL)
        put_numbered(a, parameters, SOURCES "schema.numPartCols", SOURCES "schema.partCol.",
                     d->partition_by);
    if (d->kind == EI_DEFINITION_VIEW)
        put_view(a, d, record);
}

json_object *ei_hive_table_create(struct ei_arena *a, const struct ei_table_definition *d) {
    json_object *record = json_tokener_parse(
        "{\"PartitionKeys\":[],\"StorageDescriptor\":{\"Columns\":[],\"NumberOfBuckets\":-1,"
        "\"BucketColumns\":[],\"SortColumns\":[],\"Parameters\":{}}}");
    json_object *parameters = ei_doc_object(record, "Parameters"),
                *options = ei_doc_object(record, SERDE ".Parameters");
    const struct serde *serde = serde_of(d->format);
    bool view = d->kind == EI_DEFINITION_VIEW,
         external = d->kind == EI_DEFINITION_EXTERNAL || serde == &ICEBERG;
    ei_doc_set_text(record, "Name", ei_arena_lower(a, d->name.name));
    ei_doc_set_text(record, "TableType",
                    view       ? "VIRTUAL_VIEW"
                    : external ? "EXTERNAL_TABLE"
                               : "MANAGED_TABLE");
    ei_doc_put(parameters, "EXTERNAL", external ? "TRUE" : NULL);
    ei_doc_set_optional(record, "StorageDescriptor.Location", ei_catalog_uri(a, d->location));
    ei_doc_set_text(record, "StorageDescriptor.InputFormat", serde->input);
    ei_doc_set_text(record, "StorageDescriptor.OutputFormat", serde->output);
    ei_doc_set_text(record, SERDE ".SerializationLibrary", serde->library);
    ei_doc_put(options, "serialization.format", "1");
    ei_doc_add_options(options, d->options);
    for (size_t i = 0; !ei_format_is_open(d->format) && i < d->partition_by.count; i++)
        ei_doc_append(record, "PartitionKeys",
                      hive_column(a, ei_definition_column(d, d->partition_by.items[i])));
    if (!view && !d->spark.hive && serde != &ICEBERG) {
        ei_doc_put(options, "path", ei_catalog_uri(a, d->location));
        ei_doc_put(parameters, SOURCES "provider", d->format);
        ei_doc_put(parameters, "spark.sql.partitionProvider", "catalog");
    }
    ei_hive_table_update(a, d, record);
    return record;
}
