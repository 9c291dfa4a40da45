/* From Expat's events to the trees of records. As in Spark, prefixes are just part of a name, and a
 * reference to an entity of the DTD is an error; no other file is ever opened. */
#include "sql/runtime/files/xml.h"

#include "foundation/base/mem.h"

#include <expat.h>
#include <stdlib.h>

struct ei_xml_parser {
    const struct ei_file_options *options;
    XML_Parser expat;
    ei_xml_record_fn take; /* NULL: one text is parsed */
    void *arg;
    struct ei_arena spare, memory;
    struct ei_buf text;   /* since the last tag */
    struct ei_buf window; /* the input from `window_at` on */

    struct document {
        uint64_t window_at, kept_from; /* the latter: the record's start, or the last event */
        size_t depth, tree_bytes;
        struct ei_xml_node *root, *open, **link;
        bool stopped, too_large, has_entity;
    } d;
};

struct ei_xml_parser *ei_xml_parser_create(const struct ei_file_options *o) {
    struct ei_xml_parser *p = ei_malloc(sizeof *p);
    *p = (struct ei_xml_parser){o, XML_ParserCreate(NULL)};
    EI_ASSERT(p->expat != NULL);
    return p;
}

void ei_xml_parser_destroy(struct ei_xml_parser *p) {
    if (p == NULL)
        return;
    XML_ParserFree(p->expat);
    ei_arena_release(&p->memory);
    ei_arena_release(&p->spare);
    ei_buf_release(&p->text);
    ei_buf_release(&p->window);
    free(p);
}

/* ---- trees ---- */

static void stop(struct ei_xml_parser *p) {
    p->d.stopped = true;
    (void)XML_StopParser(p->expat, XML_FALSE);
}

/* The node, its text and its names are one allocation. */
static struct ei_xml_node *new_node(struct ei_xml_parser *p, const char *prefix, const char *name,
                                    struct ei_chars text) {
    const char *colon = p->options->xml.ignore_namespace ? strrchr(name, ':') : NULL;
    const char *local = colon != NULL ? colon + 1 : name;
    size_t name_bytes = strlen(name) + 1, prefix_len = strlen(prefix);
    size_t bytes = sizeof(struct ei_xml_node) + text.len + 2 * name_bytes + prefix_len;
    struct ei_xml_node *n = ei_arena_alloc(&p->memory, bytes);
    char *own = mempcpy(n + 1, text.data, text.len), *field = mempcpy(own, name, name_bytes);
    memcpy(mempcpy(field, prefix, prefix_len), local, name_bytes - (size_t)(local - name));
    *n = (struct ei_xml_node){own, field, {(const char *)(n + 1), text.len}, .parent = p->d.open};
    if ((p->d.tree_bytes += bytes) > EI_XML_RECORD_MAX && !p->d.stopped) {
        p->d.too_large = true;
        stop(p);
    }
    return n;
}

/* Comes before each event but text. */
static void end_text(struct ei_xml_parser *p) {
    if (p->d.open == NULL)
        p->d.kept_from = (uint64_t)XML_GetCurrentByteIndex(p->expat);
    if (p->text.len == 0)
        return;
    struct ei_xml_node *n = *p->d.link =
        new_node(p, "", "", (struct ei_chars){p->text.data, p->text.len});
    n->name = NULL;
    n->field = ei_chars_trim(n->text).len > 0 ? p->options->xml.value_tag : NULL;
    p->d.link = &n->next;
    ei_buf_clear(&p->text);
}

static bool begins_record(const struct ei_xml_parser *p, const char *name) {
    const char *tag = p->options->xml.row_tag;
    const char *colon = p->options->xml.ignore_namespace ? strrchr(name, ':') : NULL;
    if (p->take == NULL || tag == NULL)
        return p->take == NULL || p->d.depth == 2;
    return strcmp(name, tag) == 0 || (colon != NULL && strcmp(colon + 1, tag) == 0);
}

static void on_start(void *arg, const char *name, const char **attributes) {
    struct ei_xml_parser *p = arg;
    end_text(p);
    if (++p->d.depth > EI_XML_DEPTH_MAX) {
        p->d.too_large = true;
        stop(p);
    }
    if (p->d.stopped || (p->d.open == NULL && !begins_record(p, name)))
        return;
    if (p->d.open == NULL) {
        ei_arena_give_back(&p->spare, &p->memory);
        p->memory = ei_arena_borrow(&p->spare);
        p->d.tree_bytes = 0;
        p->d.link = &p->d.root;
    }
    struct ei_xml_node *n = new_node(p, "", name, ei_chars_of("")), **link = &n->attributes;
    p->d.open = *p->d.link = n;
    p->d.link = &n->child;
    for (int i = 0, given = XML_GetSpecifiedAttributeCount(p->expat); i < given; i += 2) {
        *link = new_node(p, p->options->xml.prefix, attributes[i], ei_chars_of(attributes[i + 1]));
        if (p->options->xml.exclude_attributes)
            (*link)->field = NULL;
        link = &(*link)->next;
    }
}

static bool deliver(struct ei_xml_parser *p, const char *problem, uint64_t end) {
    size_t from = EI_MIN(p->d.kept_from - p->d.window_at, p->window.len);
    size_t len = EI_MIN(end - p->d.kept_from, p->window.len - from);
    return p->take(p->arg, &(struct ei_xml_record){problem == NULL ? p->d.root : NULL,
                                                   problem,
                                                   XML_GetCurrentLineNumber(p->expat),
                                                   {len > 0 ? p->window.data + from : "", len}});
}

static void on_end(void *arg, const char *name) {
    struct ei_xml_parser *p = arg;
    end_text(p);
    p->d.depth--;
    if (p->d.stopped || p->d.open == NULL)
        return;
    p->d.link = &p->d.open->next;
    if ((p->d.open = p->d.open->parent) != NULL)
        return;
    uint64_t end =
        (uint64_t)(XML_GetCurrentByteIndex(p->expat) + XML_GetCurrentByteCount(p->expat));
    if (p->take == NULL || !deliver(p, NULL, end))
        stop(p);
    p->d.kept_from = end;
}

static void on_text(void *arg, const char *text, int len) {
    struct ei_xml_parser *p = arg;
    if (p->d.open != NULL)
        ei_buf_append(&p->text, text, (size_t)len);
    else
        end_text(p);
}

static void on_comment(void *arg, const char *text) {
    end_text(arg);
}

static void on_instruction(void *arg, const char *target, const char *text) {
    end_text(arg);
}

/* With this handler, Expat passes entities on instead of expanding them. */
static void on_other(void *arg, const char *text, int len) {
    struct ei_xml_parser *p = arg;
    if (len > 0 && text[0] == '&' && p->d.depth > 0) {
        p->d.has_entity = true;
        (void)XML_StopParser(p->expat, XML_FALSE);
    }
}

/* ---- documents ---- */

static void reset(struct ei_xml_parser *p, const char *encoding) {
    p->d = (struct document){0};
    ei_buf_clear(&p->text);
    ei_buf_clear(&p->window);
    (void)XML_ParserReset(p->expat, encoding);
    (void)XML_SetHashSalt(p->expat, (uintptr_t)p); /* or it asks the kernel for each text */
    XML_SetUserData(p->expat, p);
    XML_SetElementHandler(p->expat, on_start, on_end);
    XML_SetCharacterDataHandler(p->expat, on_text);
    XML_SetCommentHandler(p->expat, on_comment);
    XML_SetProcessingInstructionHandler(p->expat, on_instruction);
    XML_SetDefaultHandler(p->expat, on_other);
}

void ei_xml_parser_begin(struct ei_xml_parser *p) {
    reset(p, ei_xml_decodes(p->options) ? p->options->encoding : "UTF-8");
}

int ei_xml_parser_feed(struct ei_xml_parser *p, struct ei_chars piece, ei_xml_record_fn take,
                       void *arg, struct ei_error *e) {
    if (p->d.stopped)
        return 0;
    if (p->d.kept_from > p->d.window_at)
        ei_buf_consume(&p->window, p->d.kept_from - p->d.window_at);
    p->d.window_at = p->d.kept_from;
    ei_buf_append(&p->window, piece.data, piece.len);
    p->take = take;
    p->arg = arg;
    bool valid = XML_Parse(p->expat, piece.data, (int)piece.len, piece.len == 0) == XML_STATUS_OK;
    if (p->d.too_large || p->window.len > EI_XML_RECORD_MAX)
        return ei_fail(e, EI_LIMIT,
                       "the record at line %lu takes more than %u MiB, or has more than %d levels: "
                       "choose a row tag further inside",
                       XML_GetCurrentLineNumber(p->expat), EI_XML_RECORD_MAX >> 20,
                       EI_XML_DEPTH_MAX);
    /* Spark accepts a file that breaks off between two records. */
    bool just_ends =
        piece.len == 0 && p->d.open == NULL && (!p->options->from_sql || p->d.depth == 0);
    if (!valid && !p->d.stopped && !just_ends)
        (void)deliver(p,
                      p->d.has_entity  ? "entities of a DTD are not supported"
                      : piece.len == 0 ? "the file ends inside an element"
                                       : XML_ErrorString(XML_GetErrorCode(p->expat)),
                      UINT64_MAX);
    p->d.stopped |= !valid;
    return 0;
}

const struct ei_xml_node *ei_xml_parse_text(struct ei_xml_parser *p, struct ei_chars text) {
    reset(p, "UTF-8");
    p->take = NULL;
    (void)XML_Parse(p->expat, text.data, (int)EI_MIN(text.len, (size_t)EI_XML_RECORD_MAX),
                    XML_TRUE);
    return p->d.open == NULL ? p->d.root : NULL;
}
