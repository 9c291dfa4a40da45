/* A table's files are written and read with one set of options, so that its values come back. */
#include "sql/query/prepare/own_files.h"

#include "foundation/base/mem.h"
#include "sql/runtime/files/schema.h"
#include "storage/source/file_writer.h"

/* Spark's own defaults lose microseconds, blanks, empty strings and line ends. */
#define DEFAULTS                                                                                   \
    "timestampFormat=yyyy-MM-dd'T'HH:mm:ss.SSSSSSXXX&timestampNTZFormat=yyyy-MM-dd'T'HH:mm:ss."    \
    "SSSSSS"                                                                                       \
    "&ignoreLeadingWhiteSpace=false&ignoreTrailingWhiteSpace=false&ignoreSurroundingSpaces=false"  \
    "&rowTag=ROW&"
#define CSV_DEFAULTS "nullValue=\\N&multiLine=true&quoteAll=true&lineSep=%0A&"
#define FIXED                                                                                      \
    "&timeZone=UTC&orcTimeZone=UTC&legacyToday=0&ignoreCorruptFiles=false&ignoreMissingFiles="     \
    "false&columnNameOfCorruptRecord="

bool ei_own_files_is_format(const char *name) {
    enum ei_file_format format = ei_file_format_find(name != NULL ? name : "");
    return format > EI_FILE_PARQUET && format < EI_FILE_TEXT;
}

static const char *options_of(struct ei_arena *a, const struct ei_table_definition *d,
                              const struct ei_plan_schema *columns) {
    enum ei_file_format format = ei_file_format_find(d->format);
    struct ei_buf text = {0}, names = {0}, schema = {0};
    for (size_t i = 0; i < columns->count; i++) {
        ei_file_names_add(&names, columns->columns[i].name);
        ei_buf_puts(&schema, i == 0 ? "STRUCT(" : ", ");
        ei_buf_sql_ident(&schema, columns->columns[i].name);
        ei_buf_printf(&schema, " %s", columns->columns[i].type);
    }
    ei_buf_putc(&schema, ')');
    ei_buf_printf(&text, DEFAULTS "%s%s" FIXED, format == EI_FILE_CSV ? CSV_DEFAULTS : "",
                  d->spark.layout != NULL ? d->spark.layout : "");
    ei_file_options_add(&text, "format", d->format);
    ei_file_options_add(&text, "columns", ei_arena_adopt(a, ei_buf_steal(&names)));
    ei_file_options_add(&text, "schema", ei_arena_adopt(a, schema.data));
    return ei_arena_adopt(a, text.data);
}

static const char *quoted(struct ei_arena *a, const char *text) {
    struct ei_buf sql = {0};
    ei_buf_sql_string(&sql, text);
    return ei_arena_adopt(a, sql.data);
}

/* Some types can be written, but not read again. */
static bool comes_back(enum ei_file_format format, const struct ei_spark_type *t) {
    for (const struct ei_spark_type *m = t->child; m != NULL; m = m->next)
        if (!comes_back(format, m) ||
            (format == EI_FILE_XML && m->kind == EI_SPARK_ARRAY && t->kind != EI_SPARK_STRUCT))
            return false;
    return t->kind != EI_SPARK_UNKNOWN &&
           (t->kind != EI_SPARK_BINARY || (format != EI_FILE_CSV && format != EI_FILE_XML));
}

int ei_own_files_write(struct ei_arena *a, const struct ei_table_definition *d, struct ei_write *w,
                       struct ei_error *e) {
    const char *text = options_of(a, d, &w->columns);
    struct ei_file_options o;
    for (size_t i = 0; i < w->columns.count; i++) {
        const struct ei_plan_column *c = &w->columns.columns[i];
        const struct ei_spark_type type = ei_spark_type_read(a, c->type);
        if (!comes_back(ei_file_format_find(d->format), &type))
            return ei_fail(e, EI_UNSUPPORTED,
                           "column %s has the type %s, which a table in %s cannot keep: cast it, "
                           "or use Parquet",
                           c->name, c->type, d->format);
    }
    if (ei_file_options_parse(a, text, false, &o, e) != 0 ||
        ei_schema_check(a, &o, o.schema, e) != 0 ||
        ei_file_options_parse(a, text, true, &o, e) != 0)
        return -1;
    w->extension =
        ei_asprintf(".%s%s", ei_file_format_name(o.format), ei_file_codec_ending(o.codec));
    w->options = ei_asprintf("FORMAT " EI_FILE_WRITER ", SPARK %s", quoted(a, text));
    return 0;
}

struct ei_table_call ei_own_files_call(struct ei_arena *a, const struct ei_table_definition *d,
                                       const struct ei_plan_schema *columns, const char *paths,
                                       bool places) {
    enum ei_file_format format = ei_file_format_find(d->format);
    struct ei_table_argument *arguments = ei_arena_calloc(a, 3, sizeof *arguments);
    arguments[0] = (struct ei_table_argument){NULL, paths};
    arguments[1] = (struct ei_table_argument){"options", quoted(a, options_of(a, d, columns))};
    arguments[2] = (struct ei_table_argument){"places", "true"};
    return (struct ei_table_call){
        ei_arena_printf(a, "read_spark_%s",
                        ei_file_has_records(format) ? "files" : ei_file_format_name(format)),
        arguments, places ? 3 : 2, "/"};
}
