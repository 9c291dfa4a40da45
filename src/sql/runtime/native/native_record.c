/* to_json(), to_csv() and to_xml(), by the writers of files. */
#include "foundation/base/mem.h"
#include "sql/runtime/files/format.h"
#include "sql/runtime/native/native.h"

#include <stdlib.h>

/* What the rows of one vector share. */
struct records {
    struct ei_arena arena;
    struct ei_file_options options;
    struct ei_file_formatter formatter;
};

static void destroy(void *state) {
    struct records *r = state;
    ei_file_formatter_release(&r->formatter);
    ei_arena_release(&r->arena);
    free(r);
}

static struct records *create(const struct ei_native_value *options, struct ei_native_result *out,
                              struct ei_native_error *e) {
    struct records *r = ei_calloc(1, sizeof *r);
    struct ei_error error;
    out->state = r;
    out->destroy = destroy;
    if (ei_file_options_parse(&r->arena, ei_arena_strndup(&r->arena, options->text, options->len),
                              true, &r->options, &error) == 0 &&
        ei_file_has_records(r->options.format))
        return r;
    (void)ei_native_fail(e, "[INVALID_PARAMETER_VALUE] The options are not valid");
    return NULL;
}

/* write_record(options, zone, type, value) */
static int write_record(const struct ei_native_value *args, size_t count,
                        struct ei_native_result *out, struct ei_native_error *e) {
    struct records *r = out->state != NULL ? out->state : create(&args[0], out, e);
    if (r == NULL)
        return -1;
    const struct ei_native_value *v = &args[count - 1];
    if (count != 4 || (r->options.format != EI_FILE_JSON && v->type->kind != EI_SPARK_STRUCT))
        return ei_native_fail(e, "[INVALID_PARAMETER_VALUE] One struct is expected");
    r->options.schema = v->type;
    r->options.line_end = "";
    r->formatter.options = &r->options;
    r->formatter.zone = args[1].clock->zone;
    if (r->options.format == EI_FILE_CSV)
        ei_file_format_row(&r->formatter, v->vector + 1, v->row, &out->text);
    else if (r->options.format == EI_FILE_XML)
        ei_file_format_xml(&r->formatter, v->vector, v->row, false, &out->text);
    else
        ei_file_format_json(&r->formatter, v->type, v->vector, v->row, &out->text);
    return r->formatter.error.code == EI_OK
               ? 0
               : ei_native_fail(e, "[INVALID_PARAMETER_VALUE] %.300s", r->formatter.error.text);
}

const struct ei_native EI_NATIVES_RECORD[] = {
    {"eider_write_record", "s:szy*", write_record},
    {0},
};
