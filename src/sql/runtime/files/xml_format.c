/* Rows as the XML that Spark writes. A start tag stays open until it is known whether its element
 * has content. */
#include "sql/runtime/files/format.h"

#include "foundation/base/condition.h"
#include "sql/runtime/files/values.h"

#include <ctype.h>

struct value {
    const struct ei_spark_type *type;
    const struct ei_vector *vector;
    uint64_t row;
};

struct element {
    struct ei_file_formatter *f;
    struct ei_buf *out;
    size_t depth;
    enum { OPEN_TAG, AFTER_TEXT, AFTER_ELEMENT } state;
};

static bool is_null(struct value v) {
    return v.type->kind == EI_SPARK_NULL || !ei_is_valid(v.vector->validity, v.row);
}

static void put_name(const struct element *x, struct ei_chars name) {
    bool valid = name.len > 0;
    for (size_t i = 0; i < name.len; i++) {
        unsigned char c = (unsigned char)name.data[i];
        valid &= isalpha(c) || c == '_' || c == ':' || c >= 0x80 ||
                 (i > 0 && (isdigit(c) || c == '-' || c == '.'));
    }
    if (!valid && x->f->options->xml.validate_names)
        (void)ei_fail_as(&x->f->error, EI_INVALID, EI_CONDITION_ILLEGAL,
                         "'%.*s' is not a valid name in XML: rename the column, field or key",
                         name.len > 100 ? 100 : (int)name.len, name.data);
    ei_buf_append(x->out, name.data, name.len);
}

static void put_text(const struct element *x, struct value v, bool quoted) {
    size_t len = 0, done = 0;
    const char *text = x->f->options->null_value;
    if (is_null(v))
        len = strlen(text);
    else
        text = ei_file_format_value(x->f, v.type, v.vector, v.row, &len);
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)text[i];
        bool layout = c == '\n' || c == '\t';
        const char *entity = c == '<'                                                ? "&lt;"
                             : c == '&'                                              ? "&amp;"
                             : c == '"' && quoted                                    ? "&quot;"
                             : c == '>' && !quoted && (i == 0 || text[i - 1] == ']') ? "&gt;"
                                                                                     : NULL;
        if (entity == NULL && (c >= ' ' || (layout && !quoted)))
            continue;
        ei_buf_append(x->out, text + done, i - done);
        done = i + 1;
        if (entity != NULL)
            ei_buf_puts(x->out, entity);
        else if (layout || c == '\r')
            ei_buf_printf(x->out, "&#x%x;", c);
        else
            (void)ei_fail_as(
                &x->f->error, EI_INVALID, EI_CONDITION_ILLEGAL,
                "XML cannot hold the control character 0x%02x: remove it from the value", c);
    }
    ei_buf_append(x->out, text + done, len - done);
}

static void put_indent(const struct element *x) {
    const char *indent = x->f->options->xml.indent;
    if (indent[0] != '\0')
        ei_buf_putc(x->out, '\n');
    for (size_t i = 0; i < x->depth; i++)
        ei_buf_puts(x->out, indent);
}

static void begin_content(struct element *x, bool text) {
    if (x->state == OPEN_TAG)
        ei_buf_putc(x->out, '>');
    x->state = text ? AFTER_TEXT : AFTER_ELEMENT;
}

static void put_content(struct element *x, struct value v);

static void put_element(struct element x, struct ei_chars name, struct value v) {
    ei_buf_putc(x.out, '<');
    put_name(&x, name);
    put_content(&x, v);
    if (x.state == AFTER_ELEMENT)
        put_indent(&x);
    ei_buf_puts(x.out, x.state == OPEN_TAG ? "/" : "</");
    ei_buf_append(x.out, name.data, x.state == OPEN_TAG ? 0 : name.len);
    ei_buf_putc(x.out, '>');
}

static void put_child(struct element *x, struct ei_chars name, struct value v) {
    const struct element child = {x->f, x->out, x->depth + 1};
    if (is_null(v) && x->f->options->null_value == NULL)
        return;
    if (ei_chars_equal(name, ei_chars_of(x->f->options->xml.value_tag))) {
        put_content(x, v);
        return;
    }
    begin_content(x, false);
    put_indent(&child);
    put_element(child, name, v);
}

static void put_items(struct element *x, struct ei_chars name, struct value array) {
    const struct ei_list_entry *list = (const struct ei_list_entry *)array.vector->data + array.row;
    for (uint64_t i = 0; i < list->length; i++)
        put_child(x, name, (struct value){array.type->child, array.vector + 1, list->offset + i});
}

/* Each field comes twice: first for the attributes, then for the rest. */
static void put_field(struct element *x, struct ei_chars name, struct value v, bool attributes) {
    const struct ei_file_options *o = x->f->options;
    size_t prefix = strlen(o->xml.prefix);
    if (attributes != (name.len >= prefix && memcmp(name.data, o->xml.prefix, prefix) == 0 &&
                       !ei_chars_equal(name, ei_chars_of(o->xml.value_tag))))
        return;
    if (!attributes) {
        (v.type->kind == EI_SPARK_ARRAY && !is_null(v) ? put_items : put_child)(x, name, v);
    } else if (x->state != OPEN_TAG) {
        (void)ei_fail(&x->f->error, EI_INVALID, "The field %s cannot have attributes",
                      o->xml.value_tag);
    } else if (!is_null(v) || o->null_value != NULL) {
        ei_buf_putc(x->out, ' ');
        put_name(x, (struct ei_chars){name.data + prefix, name.len - prefix});
        ei_buf_puts(x->out, "=\"");
        put_text(x, v, true);
        ei_buf_putc(x->out, '"');
    }
}

static void put_fields(struct element *x, struct value v, bool attributes) {
    struct value field = {v.type->child, v.vector + 1, v.row};
    for (; field.type != NULL; field.type = field.type->next) {
        put_field(x, ei_chars_of(field.type->name), field, attributes);
        field.vector += ei_spark_type_nodes(field.type);
    }
}

static void put_entries(struct element *x, struct value v, bool attributes) {
    const struct ei_list_entry *list = (const struct ei_list_entry *)v.vector->data + v.row;
    const struct ei_spark_type *key = v.type->child;
    struct ei_buf name = {0};
    for (uint64_t row = list->offset; row < list->offset + list->length; row++) {
        size_t len;
        const char *text = ei_file_format_value(x->f, key, v.vector + 2, row, &len);
        ei_buf_clear(&name);
        ei_buf_append(&name, text, len);
        put_field(x, (struct ei_chars){len > 0 ? name.data : "", len},
                  (struct value){key->next, v.vector + 2 + ei_spark_type_nodes(key), row},
                  attributes);
    }
    ei_buf_release(&name);
}

static void put_content(struct element *x, struct value v) {
    if (is_null(v) || !ei_type_is_nested(v.type)) {
        begin_content(x, true);
        put_text(x, v, false);
    } else if (v.type->kind == EI_SPARK_ARRAY) {
        put_items(x, ei_chars_of(x->f->options->xml.item_tag), v);
    } else {
        (v.type->kind == EI_SPARK_MAP ? put_entries : put_fields)(x, v, true);
        (v.type->kind == EI_SPARK_MAP ? put_entries : put_fields)(x, v, false);
    }
}

void ei_file_format_xml(struct ei_file_formatter *f, const struct ei_vector *v, uint64_t row,
                        bool in_file, struct ei_buf *out) {
    const struct ei_file_options *o = f->options;
    const struct element x = {f, out, in_file};
    if (in_file)
        put_indent(&x);
    put_element(x, ei_chars_of(o->xml.row_tag != NULL ? o->xml.row_tag : "ROW"),
                (struct value){o->schema, v, row});
    if (o->xml.indent[0] == '\0')
        ei_buf_putc(out, '\n');
}

void ei_file_format_xml_root(const struct ei_file_options *o, bool start, struct ei_buf *out) {
    bool indents = o->xml.indent[0] != '\0';
    if (start && o->xml.declaration[0] != '\0')
        ei_buf_printf(out, "<?xml %s?>\n", o->xml.declaration);
    if (start)
        ei_buf_printf(out, "<%s>%s", o->xml.root_tag, indents ? "" : "\n");
    else
        ei_buf_printf(out, "%s</%.*s>", indents ? "\n" : "", (int)strcspn(o->xml.root_tag, " "),
                      o->xml.root_tag);
}
