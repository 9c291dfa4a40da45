#include "sql/runtime/files/records.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"

#define SHOWN_BYTES 200 /* of a malformed record */

/* Can a reader of this format fill a column of the type? */
static bool is_readable(const struct ei_spark_type *t, int depth) {
    if (t->kind == EI_SPARK_MAP && t->child->kind != EI_SPARK_STRING)
        return false;
    for (const struct ei_spark_type *m = t->child; m != NULL; m = m->next)
        if (depth == 0 || !is_readable(m, depth - 1))
            return false;
    return t->child != NULL || (t->kind > EI_SPARK_NULL && t->kind <= EI_SPARK_TIMESTAMP_NTZ);
}

int ei_record_reader_init(struct ei_record_reader *r, struct ei_chars options, struct ei_chars type,
                          const struct ei_file_clock *clock, struct ei_error *e) {
    *r = (struct ei_record_reader){0};
    if (ei_file_options_parse(&r->arena, ei_arena_strndup(&r->arena, options.data, options.len),
                              false, &r->options, e) != 0 ||
        !ei_file_has_records(r->options.format))
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL, "The options are not valid");
    bool csv = r->options.format == EI_FILE_CSV;
    r->type = ei_spark_schema_read(&r->arena, ei_arena_strndup(&r->arena, type.data, type.len));
    if (r->type.child == NULL || !is_readable(&r->type, csv ? 1 : -1) ||
        (r->options.format != EI_FILE_JSON && r->type.kind != EI_SPARK_STRUCT))
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL, "The schema is not valid");
    ei_file_column_init(&r->values, &r->type);
    for (size_t i = 0; r->type.kind == EI_SPARK_STRUCT && i < r->values.child_count; i++) {
        struct ei_file_column *c = &r->values.children[i];
        if (c->kind == EI_SPARK_STRING && strcmp(c->name, r->options.corrupt_column) == 0)
            r->corrupt = c;
    }
    r->json = (struct ei_json_rows){
        .lexer.options = &r->options, .clock = clock, .arena = &r->texts, .ignored = r->corrupt};
    if (r->options.format == EI_FILE_XML)
        r->xml = ei_xml_parser_create(&r->options);
    if (csv)
        ei_csv_splitter_init(&r->csv, &r->options, &r->texts);
    return 0;
}

void ei_record_reader_release(struct ei_record_reader *r) {
    ei_file_column_release(&r->values);
    ei_buf_release(&r->json.lexer.unescaped);
    ei_xml_parser_destroy(r->xml);
    ei_csv_splitter_release(&r->csv);
    ei_arena_release(&r->texts);
    ei_arena_release(&r->arena);
}

static bool add_csv(struct ei_record_reader *r, struct ei_chars text) {
    size_t row = ei_file_column_add(&r->values), field = 0;
    bool valid = true;
    (void)ei_csv_split(&r->csv, text.data, text.data + text.len);
    r->values.valid[row] = 1;
    for (size_t i = 0; i < r->values.child_count; i++) {
        struct ei_file_column *c = &r->values.children[i];
        if (c != r->corrupt && field++ < r->csv.count &&
            !ei_chars_equal(r->csv.fields[field - 1], r->csv.null_value))
            valid &=
                ei_file_column_parse(c, row, r->csv.fields[field - 1], &r->options, r->json.clock);
    }
    return valid && field == r->csv.count;
}

int ei_record_reader_add(struct ei_record_reader *r, struct ei_chars text, struct ei_error *e) {
    const struct ei_xml_rows xml = {&r->options, r->json.clock, &r->texts, r->corrupt};
    if (r->xml != NULL ? ei_xml_rows_add(&xml, ei_xml_parse_text(r->xml, text), &r->values)
        : r->options.format == EI_FILE_CSV ? add_csv(r, text)
                                           : ei_json_value_add(&r->json, text, &r->values))
        return 0;
    if (r->options.mode == EI_FILE_FAIL_FAST)
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_JSON,
                          "Malformed records are "
                          "detected in record parsing: %.*s. Parse Mode: FAILFAST.",
                          (int)EI_MIN(text.len, SHOWN_BYTES), text.data);
    if (r->corrupt != NULL)
        ei_file_column_set_text(r->corrupt, r->values.rows - 1, text.data, text.len);
    return 0;
}
