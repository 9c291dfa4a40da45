/* XML as Spark reads and writes it. Expat parses the text piece by piece, and each element with the
 * row tag becomes a small tree, from which a row or its types follow. */
#ifndef EIDER_SPARK_FILES_XML_H
#define EIDER_SPARK_FILES_XML_H

#include "sql/runtime/files/infer.h"

#define EI_XML_RECORD_MAX (256u << 20) /* bytes of its text and its tree */
#define EI_XML_DEPTH_MAX 1000

/* An element, an attribute, or a text, which has no name. */
struct ei_xml_node {
    const char *name;  /* as it is written */
    const char *field; /* as a schema has it; NULL: the node is ignored, as blank text is */
    struct ei_chars text;
    struct ei_xml_node *attributes, *child, *next, *parent;
};

/* ---- xml_parser.c ---- */

struct ei_xml_record {
    const struct ei_xml_node *root; /* NULL after a syntax error, which ends the document */
    const char *problem;            /* that error */
    uint64_t line;
    struct ei_chars text; /* in the encoding that was fed */
};

/* The record lasts until it returns. False: nothing more is parsed. */
typedef bool (*ei_xml_record_fn)(void *arg, const struct ei_xml_record *record);

struct ei_xml_parser;
struct ei_xml_parser *ei_xml_parser_create(const struct ei_file_options *o);
void ei_xml_parser_destroy(struct ei_xml_parser *p); /* NULL-safe */

/* Does the parser take a file's own bytes? Otherwise it takes UTF-8. */
static inline bool ei_xml_decodes(const struct ei_file_options *o) {
    return o->charset >= EI_UTF16 || (o->from_sql && o->encoding == NULL);
}
void ei_xml_parser_begin(struct ei_xml_parser *p);
/* Parses the next piece of a file; an empty one is its end. -1: a record exceeds a limit. */
int ei_xml_parser_feed(struct ei_xml_parser *p, struct ei_chars piece, ei_xml_record_fn take,
                       void *arg, struct ei_error *e);
/* The first element of a text, whatever its tag; it lasts until the next call. NULL: malformed. */
const struct ei_xml_node *ei_xml_parse_text(struct ei_xml_parser *p, struct ei_chars text);

/* ---- xml_rows.c ---- */

struct ei_xml_rows {
    const struct ei_file_options *options;
    const struct ei_file_clock *clock;
    struct ei_arena *arena;               /* for strings */
    const struct ei_file_column *ignored; /* the column of corrupt records, or NULL */
};
/* Adds one row. False: the record is NULL, or the row ends before a value that does not fit. */
bool ei_xml_rows_add(const struct ei_xml_rows *x, const struct ei_xml_node *record,
                     struct ei_file_column *rows);

/* ---- xml_infer.c ---- */

void ei_infer_xml(struct ei_inference *n, const struct ei_xml_node *record);
void ei_infer_xml_merge(struct ei_inference *n, const struct ei_guess *root);

#endif
