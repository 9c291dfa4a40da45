#include "sql/runtime/files/reader.h"
#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "foundation/base/utf8.h"
#include "sql/runtime/files/charset.h"
#include "storage/text/bits.h"

#include <stdlib.h>
#include <strings.h>

#define BYTE_ORDER_MARK "\xEF\xBB\xBF"
#define XML_PIECE_BYTES (32u << 10)
#define SHOWN_BYTES_MAX 200 /* of a record, in a message */

enum { BINARY_PATH, BINARY_TIME, BINARY_LENGTH, BINARY_CONTENT };
enum { VECTOR_TYPE, VECTOR_SIZE, VECTOR_INDICES, VECTOR_VALUES };

/* ---- columns ---- */

static bool holds_corrupt(const struct ei_file_options *o, const char *name) {
    return o->corrupt_column != NULL && strcmp(name, o->corrupt_column) == 0;
}

/* As in Spark, a value that is not read cannot make its record malformed. */
static void choose_columns(struct ei_file_reader *r, const size_t *columns, size_t count) {
    const struct ei_file_options *o = r->options;
    size_t total = 0, chosen = 0, read = 0;
    for (const struct ei_spark_type *t = o->schema->child; t != NULL; t = t->next)
        total++;
    struct ei_spark_type *all = ei_arena_calloc(&r->types, total + 1, sizeof *all);
    struct ei_spark_type *fields = ei_arena_calloc(&r->types, total + count + 1, sizeof *fields);
    size_t *places = ei_arena_calloc(&r->types, total + 1, sizeof *places);
    bool *taken = ei_arena_calloc(&r->types, total + 1, sizeof *taken);
    r->places = ei_arena_calloc(&r->types, total + count + 1, sizeof *r->places);
    total = 0;
    for (const struct ei_spark_type *t = o->schema->child; t != NULL; t = t->next) {
        places[total] = holds_corrupt(o, t->name) ? SIZE_MAX : r->width++;
        all[total++] = *t;
    }
    for (; chosen < count; chosen++) {
        fields[chosen] = all[columns[chosen]];
        r->places[chosen] = places[columns[chosen]];
        read += !taken[columns[chosen]] && r->places[chosen] != SIZE_MAX;
        taken[columns[chosen]] = true;
    }
    bool everything = (count > 0 && read == 0) || (o->format == EI_FILE_CSV && !o->column_pruning);
    for (size_t i = 0; everything && i < total; i++)
        if (!taken[i]) {
            r->places[chosen] = places[i];
            fields[chosen++] = all[i];
        }
    r->all_fields = everything || read == r->width;
    for (size_t i = 0; i < chosen; i++)
        fields[i].next = i + 1 < chosen ? &fields[i + 1] : NULL;
    ei_file_column_init(&r->rows, &(struct ei_spark_type){.kind = EI_SPARK_STRUCT,
                                                          .child = chosen > 0 ? fields : NULL});
    for (size_t i = 0; i < chosen; i++)
        r->corrupt = r->places[i] == SIZE_MAX ? &r->rows.children[i] : r->corrupt;
}

void ei_file_reader_init(struct ei_file_reader *r, const struct ei_file_options *o,
                         const struct ei_file_clock *clock, enum ei_read_purpose purpose,
                         const size_t *columns, size_t count) {
    *r = (struct ei_file_reader){.options = o, .clock = clock, .purpose = purpose};
    if (purpose == EI_READ_ROWS)
        choose_columns(r, columns, count);
    if (o->format == EI_FILE_CSV)
        ei_csv_splitter_init(&r->csv, o, &r->texts);
    if (o->format == EI_FILE_XML)
        r->xml = ei_xml_parser_create(o);
    ei_inference_init(&r->inference, o, clock);
    r->json = (struct ei_json_rows){
        .lexer.options = o, .clock = clock, .arena = &r->texts, .ignored = r->corrupt};
}

void ei_file_reader_release(struct ei_file_reader *r) {
    ei_file_column_release(&r->rows);
    ei_inference_release(&r->inference);
    ei_xml_parser_destroy(r->xml);
    ei_csv_splitter_release(&r->csv);
    ei_buf_release(&r->json.lexer.unescaped);
    ei_buf_release(&r->decoded);
    ei_arena_release(&r->types);
    ei_arena_release(&r->texts);
}

/* ---- text ---- */

void ei_file_reader_begin(struct ei_file_reader *r, const struct ei_file_part *part) {
    const struct ei_file_options *o = r->options;
    r->part = *part;
    if (r->xml != NULL)
        ei_xml_parser_begin(r->xml);
    r->at_first = part->at_start;
    r->before_header = part->at_start && o->header && r->purpose != EI_READ_HEAD &&
                       (r->purpose == EI_READ_ROWS || o->multi_line);
    r->json.verbatim = o->encoding == NULL && !(o->multi_line && part->compressed);
}

bool ei_file_reader_needs_text(const struct ei_file_reader *r) {
    bool needed = r->options->format != EI_FILE_BINARY;
    for (size_t i = 0; i < r->rows.child_count; i++)
        needed |= r->places[i] == BINARY_CONTENT;
    return needed;
}

/* A multi-line CSV file has the line ends of its first line. */
static struct ei_chars first_line_end(const char *p, const char *end) {
    while (p < end && *p != '\r' && *p != '\n')
        p++;
    return (struct ei_chars){"\r\n", p == end || *p == '\n'        ? 0
                                     : end - p > 1 && p[1] == '\n' ? 2
                                                                   : 1};
}

static bool is_one_record(const struct ei_file_options *o) {
    return o->format == EI_FILE_BINARY || (o->format == EI_FILE_TEXT && o->whole_text) ||
           (o->format == EI_FILE_JSON && o->multi_line);
}

void ei_file_reader_feed(struct ei_file_reader *r, const char *data, size_t len) {
    const struct ei_file_options *o = r->options;
    bool as_it_is = o->format == EI_FILE_BINARY || len == 0 ||
                    (r->xml != NULL && ei_xml_decodes(o)) ||
                    (o->charset < EI_UTF16 && ei_text_is_ascii(data, len)) ||
                    (o->charset == EI_UTF8 && ei_utf8_valid(data, len));
    if (!as_it_is) {
        ei_buf_clear(&r->decoded);
        ei_charset_decode(o->charset, data, len, &r->decoded);
        data = r->decoded.data;
        len = r->decoded.len;
    }
    r->at = len > 0 ? data : "";
    r->end = r->at + len;
    if (r->part.at_start && !is_one_record(o) && len >= 3 && memcmp(r->at, BYTE_ORDER_MARK, 3) == 0)
        r->at += 3;
    r->part.at_start = false;
    r->has_text = true;
    r->has_return = o->format != EI_FILE_BINARY && memchr(r->at, '\r', (size_t)(r->end - r->at));
    if (o->format == EI_FILE_CSV && o->multi_line)
        r->csv.line_end =
            o->line_end != NULL ? ei_chars_of(o->line_end) : first_line_end(r->at, r->end);
}

/* Lines end with "\n", "\r\n" or "\r", unless the options say otherwise. */
static inline struct ei_chars next_line(struct ei_file_reader *r) {
    const char *begin = r->at, *own = r->options->line_end, *stop = NULL;
    size_t left = (size_t)(r->end - begin), ending = own != NULL ? strlen(own) : 1;
    if (own != NULL) {
        stop = memmem(begin, left, own, ending);
    } else if (!r->has_return) {
        stop = memchr(begin, '\n', left);
    } else {
        for (size_t done = 0; stop == NULL && done < left; done += 64) {
            const struct ei_bits_block bytes = left - done >= 64
                                                   ? ei_bits_load(begin + done)
                                                   : ei_bits_load_part(begin + done, left - done);
            uint64_t ends = ei_bits_either(&bytes, '\r', '\n');
            stop = ends != 0 ? begin + done + __builtin_ctzll(ends) : NULL;
        }
        ending += stop != NULL && r->end - stop > 1 && stop[0] == '\r' && stop[1] == '\n';
    }
    r->at = stop != NULL ? stop + ending : r->end;
    return (struct ei_chars){begin, stop != NULL ? (size_t)(stop - begin) : left};
}

/* ---- records ---- */

static int fail_record(const struct ei_file_reader *r, enum ei_condition condition, const char *why,
                       struct ei_chars record, struct ei_error *e) {
    size_t shown = EI_MIN(record.len, SHOWN_BYTES_MAX);
    while (shown < record.len && shown > 0 && (record.data[shown] & 0xC0) == 0x80)
        shown--;
    return ei_fail_as(e, EI_INVALID, condition, "A record of %s cannot be read: %s: %.*s%s",
                      r->part.path, why, (int)shown, record.data, shown < record.len ? "..." : "");
}

/* The rows from `first` on come from a malformed record. */
static int malformed(struct ei_file_reader *r, size_t first, struct ei_chars record,
                     struct ei_error *e) {
    if (r->options->mode == EI_FILE_FAIL_FAST)
        return fail_record(
            r, r->purpose == EI_READ_ROWS ? EI_CONDITION_FILE_DAMAGED : EI_CONDITION_JSON,
            "it is malformed, and the option mode is FAILFAST", record, e);
    if (r->options->mode == EI_FILE_DROP_MALFORMED && r->purpose == EI_READ_ROWS)
        ei_file_column_truncate(&r->rows, first);
    else if (r->options->mode == EI_FILE_PERMISSIVE && r->purpose == EI_READ_TYPES)
        ei_infer_corrupt_column(&r->inference);
    for (size_t row = first; r->corrupt != NULL && row < r->rows.rows; row++)
        ei_file_column_set_text(r->corrupt, row, record.data, record.len);
    return 0;
}

static int check_header(const struct ei_file_reader *r, struct ei_chars record,
                        struct ei_error *e) {
    bool same = !r->all_fields || r->csv.count == r->width;
    for (size_t i = 0; same && i < r->rows.child_count; i++) {
        const struct ei_file_column *c = &r->rows.children[i];
        const struct ei_chars *name =
            r->places[i] < r->csv.count ? &r->csv.fields[r->places[i]] : NULL;
        same = c == r->corrupt || (name != NULL && name->len == c->name_len &&
                                   strncasecmp(name->data, c->name, name->len) == 0);
    }
    return same ? 0
                : fail_record(r, EI_CONDITION_FILE_DAMAGED,
                              "the header differs from the schema, and enforceSchema is false",
                              record, e);
}

static int csv_row(struct ei_file_reader *r, struct ei_chars record, struct ei_error *e) {
    const struct ei_csv_splitter *s = &r->csv;
    size_t row = ei_file_column_add(&r->rows);
    bool valid = !r->all_fields || s->count == r->width;
    for (size_t i = 0; i < r->rows.child_count; i++)
        if (r->places[i] < s->count && !ei_chars_equal(s->fields[r->places[i]], s->null_value))
            valid &= ei_file_column_parse(&r->rows.children[i], row, s->fields[r->places[i]],
                                          r->options, r->clock);
    return valid ? 0 : malformed(r, row, record, e);
}

/* False: it is blank or a comment. */
static bool split_csv(struct ei_file_reader *r, struct ei_chars *record) {
    const struct ei_file_options *o = r->options;
    bool comment = o->comment != '\0' && *r->at == o->comment;
    if (!o->multi_line) {
        *record = next_line(r);
        if (comment || ((record->len == 0 || (unsigned char)*record->data <= ' ') &&
                        ei_chars_trim(*record).len == 0))
            return false;
        ei_csv_split_line(&r->csv, *record, r->end);
        return r->csv.count > 0;
    }
    const char *stop = comment ? r->at : ei_csv_split(&r->csv, r->at, r->end);
    while (stop < r->end && ei_csv_line_end(&r->csv, stop, r->end) == 0)
        stop++;
    *record = (struct ei_chars){r->at, (size_t)(stop - r->at)};
    r->at = stop + ei_csv_line_end(&r->csv, stop, r->end);
    return !comment && r->csv.count > 0;
}

/* Fields that are not read may be of any length, except in the first record of a file. */
static bool has_long_field(const struct ei_file_reader *r) {
    bool all = r->all_fields || r->at_first || r->purpose != EI_READ_ROWS;
    for (size_t i = 0; i < (all ? r->csv.count : r->rows.child_count); i++) {
        size_t place = all ? i : r->places[i];
        int64_t characters = 0;
        for (size_t k = 0; place < r->csv.count && k < r->csv.fields[place].len; k++)
            characters += (r->csv.fields[place].data[k] & 0xC0) != 0x80;
        if (characters > r->options->max_chars)
            return true;
    }
    return false;
}

static int read_csv(struct ei_file_reader *r, struct ei_error *e) {
    const struct ei_file_options *o = r->options;
    struct ei_chars record;
    if (!split_csv(r, &record))
        return 0;
    if (o->max_chars >= 0 && has_long_field(r))
        r->csv.problem = "a field is longer than the option maxCharsPerColumn allows";
    r->at_first = false;
    if (r->csv.problem != NULL)
        return fail_record(r, EI_CONDITION_FILE_DAMAGED, r->csv.problem, record, e);
    if (r->before_header) {
        r->before_header = false;
        return o->enforce_schema || r->purpose != EI_READ_ROWS ? 0 : check_header(r, record, e);
    }
    if (r->purpose == EI_READ_ROWS)
        return csv_row(r, record, e);
    if (r->purpose == EI_READ_HEAD) {
        r->head = record;
        r->at = r->end;
    } else if (o->header_line == NULL || *o->header_line != *record.data ||
               !ei_chars_equal(record, ei_chars_of(o->header_line))) {
        ei_infer_csv(&r->inference, r->csv.fields, r->csv.count);
    }
    return 0;
}

static int read_json(struct ei_file_reader *r, struct ei_chars record, struct ei_error *e) {
    size_t first = r->rows.rows;
    size_t mark =
        r->options->multi_line && record.len >= 3 && memcmp(record.data, BYTE_ORDER_MARK, 3) == 0
            ? 3
            : 0;
    const struct ei_chars text = {record.data + mark, record.len - mark};
    bool valid = r->purpose == EI_READ_ROWS ? ei_json_rows_add(&r->json, text, &r->rows)
                                            : ei_infer_json(&r->inference, text);
    return valid ? 0 : malformed(r, first, record, e);
}

struct xml_reading {
    struct ei_file_reader *reader;
    struct ei_error *e;
    int rc;
};

static struct ei_chars keep_xml(struct ei_file_reader *r, struct ei_chars text) {
    struct ei_buf decoded = {0};
    enum ei_charset charset = text.len < 2 || !ei_xml_decodes(r->options) ? EI_UTF8
                              : text.data[0] == '\0'                      ? EI_UTF16BE
                              : text.data[1] == '\0'                      ? EI_UTF16LE
                                                                          : EI_UTF8;
    ei_charset_decode(charset, text.data, text.len, &decoded);
    text = (struct ei_chars){
        ei_arena_strndup(&r->texts, decoded.len > 0 ? decoded.data : "", decoded.len), decoded.len};
    ei_buf_release(&decoded);
    return ei_chars_trim(text);
}

static bool take_xml(void *arg, const struct ei_xml_record *record) {
    struct xml_reading *x = arg;
    struct ei_file_reader *r = x->reader;
    const struct ei_xml_rows rows = {r->options, r->clock, &r->texts, r->corrupt};
    size_t first = r->rows.rows;
    if (r->purpose == EI_READ_TYPES && record->root != NULL) {
        ei_infer_xml(&r->inference, record->root);
        return true;
    }
    if (r->purpose == EI_READ_ROWS && ei_xml_rows_add(&rows, record->root, &r->rows))
        return true;
    if ((x->rc = malformed(r, first, keep_xml(r, record->text), x->e)) != 0)
        (void)ei_wrap(x->e, "line %llu: %s", (unsigned long long)record->line,
                      record->problem != NULL ? record->problem : "a value does not fit its type");
    return x->rc == 0;
}

static int read_xml(struct ei_file_reader *r, struct ei_error *e) {
    const struct ei_chars piece = {r->at,
                                   EI_MIN((size_t)(r->end - r->at), (size_t)XML_PIECE_BYTES)};
    struct xml_reading x = {r, e};
    if (r->options->line_end != NULL) {
        const struct ei_chars text = next_line(r);
        const struct ei_xml_node *root = ei_xml_parse_text(r->xml, text);
        if (ei_chars_trim(text).len > 0)
            (void)take_xml(&x, &(struct ei_xml_record){
                                   root, root == NULL ? "it is not well-formed" : NULL, 1, text});
        return x.rc;
    }
    r->at += piece.len;
    if (ei_xml_parser_feed(r->xml, piece, take_xml, &x, e) != 0)
        return ei_wrap_as(e, EI_CONDITION_FILE, "cannot read %s", r->part.path);
    return x.rc;
}

/* The column at this place of the schema, NULL if it is not wanted. */
static struct ei_file_column *column_at(struct ei_file_reader *r, size_t place) {
    for (size_t i = 0; i < r->rows.child_count; i++)
        if (r->places[i] == place)
            return &r->rows.children[i];
    return NULL;
}

static void read_text(struct ei_file_reader *r, struct ei_chars record) {
    size_t row = ei_file_column_add(&r->rows);
    if (r->rows.child_count > 0)
        ei_file_column_set_text(r->rows.children, row, record.data, record.len);
}

static void read_binary(struct ei_file_reader *r, struct ei_chars content) {
    size_t row = ei_file_column_add(&r->rows);
    for (size_t i = 0; i < r->rows.child_count; i++) {
        struct ei_file_column *c = &r->rows.children[i];
        ei_buf_clear(&r->decoded);
        ei_buf_printf(&r->decoded, "%s%s", r->part.path[0] == '/' ? "file:" : "", r->part.path);
        if (r->places[i] == BINARY_PATH)
            ei_file_column_set_text(c, row, r->decoded.data, r->decoded.len);
        else if (r->places[i] == BINARY_CONTENT)
            ei_file_column_set_text(c, row, content.data, content.len);
        else if (r->places[i] == BINARY_LENGTH)
            ei_file_column_set_integer(c, row, r->part.size);
        else if (r->part.modified_ns != 0)
            ei_file_column_set_integer(c, row, r->part.modified_ns / 1000000 * 1000);
    }
}

/* ---- LIBSVM: "label index:value index:value ..." ---- */

static struct ei_chars next_word(struct ei_chars *rest) {
    const char *blank = memchr(rest->data, ' ', rest->len), *end = rest->data + rest->len;
    const struct ei_chars word = {rest->data,
                                  blank != NULL ? (size_t)(blank - rest->data) : rest->len};
    for (rest->data += word.len; rest->data < end && *rest->data == ' ';)
        rest->data++;
    rest->len = (size_t)(end - rest->data);
    return word;
}

static void add_real(struct ei_file_column *list, double value) {
    ei_file_column_set_real(list->children, ei_file_column_add(list->children), value);
}

/* False: they are malformed. vector NULL: they are only checked. */
static bool read_features(struct ei_file_reader *r, struct ei_chars rest,
                          struct ei_file_column *vector) {
    const struct ei_file_options *o = r->options;
    int64_t size = r->purpose == EI_READ_ROWS ? o->features : INT32_MAX, last = 0, index;
    for (double value; rest.len > 0; last = index) {
        const struct ei_chars word = next_word(&rest);
        const char *colon = memchr(word.data, ':', word.len);
        size_t n = colon != NULL ? (size_t)(colon - word.data) : 0;
        if (colon == NULL || !ei_parse_long((struct ei_chars){word.data, n}, &index) ||
            !ei_parse_real((struct ei_chars){colon + 1, word.len - n - 1}, false, &value) ||
            index <= last || index > size)
            return false;
        if (vector == NULL)
            continue;
        struct ei_file_column *indices = vector->children[VECTOR_INDICES].children;
        while (o->dense && ++last < index)
            add_real(&vector->children[VECTOR_VALUES], 0);
        if (!o->dense)
            ei_file_column_set_integer(indices, ei_file_column_add(indices), index - 1);
        add_real(&vector->children[VECTOR_VALUES], value);
    }
    r->inference.features = EI_MAX(r->inference.features, last);
    while (vector != NULL && o->dense && last++ < size)
        add_real(&vector->children[VECTOR_VALUES], 0);
    return true;
}

static int read_libsvm(struct ei_file_reader *r, struct ei_chars line, struct ei_error *e) {
    struct ei_chars rest = ei_chars_trim(line);
    struct ei_file_column *label = column_at(r, 0), *vector = column_at(r, 1);
    struct ei_file_column *parts = vector != NULL ? vector->children : NULL;
    double value;
    if (rest.len == 0 || *rest.data == '#')
        return 0;
    size_t row = r->purpose == EI_READ_ROWS ? ei_file_column_add(&r->rows) : 0;
    size_t indices = vector != NULL ? parts[VECTOR_INDICES].children->rows : 0;
    size_t values = vector != NULL ? parts[VECTOR_VALUES].children->rows : 0;
    if (!ei_parse_real(next_word(&rest), false, &value) || !read_features(r, rest, vector))
        return fail_record(r, EI_CONDITION_FILE_DAMAGED,
                           "it must be a label and pairs index:value, whose indices ascend from 1 "
                           "to numFeatures",
                           line, e);
    if (label != NULL)
        ei_file_column_set_real(label, row, value);
    if (vector == NULL)
        return 0;
    vector->valid[row] = 1;
    ei_file_column_set_integer(&parts[VECTOR_TYPE], row, r->options->dense);
    ei_file_column_set_list(&parts[VECTOR_VALUES], row, values);
    if (!r->options->dense) {
        ei_file_column_set_integer(&parts[VECTOR_SIZE], row, r->options->features);
        ei_file_column_set_list(&parts[VECTOR_INDICES], row, indices);
    }
    return 0;
}

/* ---- all formats ---- */

static int read_record(struct ei_file_reader *r, struct ei_chars record, struct ei_error *e) {
    if (record.len > EI_FILE_VALUE_MAX)
        return ei_fail(e, EI_LIMIT, "a record of %s is longer than 2 GiB", r->part.path);
    if (r->options->format == EI_FILE_JSON)
        return read_json(r, record, e);
    if (r->options->format == EI_FILE_LIBSVM)
        return read_libsvm(r, record, e);
    (r->options->format == EI_FILE_TEXT ? read_text : read_binary)(r, record);
    return 0;
}

int ei_file_reader_next(struct ei_file_reader *r, size_t wanted, struct ei_error *e) {
    const struct ei_file_options *o = r->options;
    size_t records = 0;
    int rc = 0;
    ei_file_column_truncate(&r->rows, 0);
    if (is_one_record(o) && r->has_text) {
        ei_arena_release(&r->texts);
        rc = read_record(r, (struct ei_chars){r->at, (size_t)(r->end - r->at)}, e);
        r->at = r->end;
    }
    if (r->xml != NULL && r->has_text && r->at == r->end)
        rc = read_xml(r, e);
    r->has_text = false;
    while (rc == 0 && r->at < r->end && r->rows.rows < wanted) {
        if (records++ % wanted == 0 && r->rows.rows == 0)
            ei_arena_release(&r->texts);
        rc = r->xml != NULL             ? read_xml(r, e)
             : o->format == EI_FILE_CSV ? read_csv(r, e)
                                        : read_record(r, next_line(r), e);
    }
    return rc != 0 ? -1 : r->rows.rows > 0;
}
