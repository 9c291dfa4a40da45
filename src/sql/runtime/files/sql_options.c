/* Translates the options of Eider's SQL. Their values are checked with all others, in options.c. */
#include "sql/runtime/files/sql_options.h"

#include <string.h>
#include <strings.h>

struct option {
    const char *name, *key;
};

/* clang-format off */
#define X(name, key) {name, key},
static const struct option *const READING[EI_FILE_FORMATS] = {
    [EI_FILE_ORC] = (const struct option[]){EI_ORC_READ_OPTIONS(X) {0}},
    [EI_FILE_XML] = (const struct option[]){EI_XML_READ_OPTIONS(X) {0}},
};
static const struct option *const WRITING[EI_FILE_FORMATS] = {
    [EI_FILE_ORC] = (const struct option[]){{"compression", "compression"},
        {"stripe_size", "orc.stripe.size"}, {"row_index_stride", "orc.row.index.stride"}, {0}},
    [EI_FILE_XML] = (const struct option[]){{"compression", "compression"}, EI_XML_OPTIONS(X)
        {"root_tag", "rootTag"}, {"indent", "indent"}, {"declaration", "declaration"},
        {"array_element_name", "arrayElementName"}, {0}},
    [EI_FILE_AVRO] = (const struct option[]){{"compression", "compression"},
        {"compression_level", "level"}, {"schema", "avroSchema"}, {"record_name", "recordName"},
        {"record_namespace", "recordNamespace"}, {0}},
};
#undef X
/* clang-format on */

void ei_sql_options_begin(struct ei_buf *text, enum ei_file_format format) {
    ei_file_options_add(text, "format", ei_file_format_name(format));
    ei_file_options_add(text, "fromSql", "true");
}

static int add_schema(struct ei_buf *text, const char *ddl, struct ei_error *e) {
    struct ei_arena arena = {0};
    const struct ei_spark_type schema = ei_spark_ddl_parse(&arena, ddl);
    bool valid = schema.kind == EI_SPARK_STRUCT;
    if (valid)
        ei_file_options_add(text, "schema", ei_spark_type_text(&arena, &schema));
    ei_arena_release(&arena);
    return valid ? 0
                 : ei_fail(e, EI_INVALID,
                           "the option columns is a text such as 'id BIGINT, tags ARRAY<STRING>', "
                           "not '%.200s'",
                           ddl);
}

int ei_sql_options_add(struct ei_buf *text, enum ei_file_format format, bool writing,
                       const char *name, const char *value, struct ei_error *e) {
    const struct option *all = (writing ? WRITING : READING)[format];
    struct ei_buf known = {0};
    for (const struct option *o = all; o->name != NULL; o++) {
        if (strcasecmp(o->name, name) != 0)
            continue;
        if (strcmp(o->key, "schema") == 0)
            return add_schema(text, value, e);
        ei_file_options_add(text, o->key, value);
        return 0;
    }
    for (const struct option *o = all; o->name != NULL; o++)
        ei_buf_printf(&known, "%s%s", o == all ? "" : ", ", o->name);
    (void)ei_fail(e, EI_INVALID, "there is no option %s for %s %s, only %s", name,
                  writing ? "writing" : "reading", ei_file_format_name(format), known.data);
    ei_buf_release(&known);
    return -1;
}
