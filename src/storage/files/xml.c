/* The XML in which object stores answer, as flat JSON. */
#include "storage/files/foreign.h"

#include <expat.h>

struct parsing {
    struct json_object *items, *item, *top;
    const char *const *entries;
    struct ei_buf text;
    unsigned depth, item_depth;
};

static void on_start(void *data, const char *name, const char **attributes) {
    struct parsing *p = data;
    p->depth++;
    for (size_t i = 0; p->entries != NULL && p->entries[i] != NULL; i++)
        if (p->depth > 1 && p->item == NULL && strcmp(name, p->entries[i]) == 0) {
            json_object_array_add(p->items, p->item = json_object_new_object());
            p->item_depth = p->depth;
        }
    for (size_t i = 0; p->item != NULL && attributes[i] != NULL; i += 2)
        (void)ei_change_text(p->item, attributes[i], attributes[i + 1]);
    ei_buf_clear(&p->text);
}

static void on_text(void *data, const char *text, int len) {
    ei_buf_append(&((struct parsing *)data)->text, text, (size_t)len);
}

static void on_end(void *data, const char *name) {
    struct parsing *p = data;
    (void)ei_change_text(p->item != NULL ? p->item : p->top, name,
                         p->text.len > 0 ? p->text.data : "");
    if (--p->depth < p->item_depth)
        p->item = NULL;
    if (p->depth == 0)
        (void)ei_change_text(p->top, "root", name);
}

struct json_object *ei_xml_parse(const char *xml, size_t len, const char *const *entries) {
    struct parsing p = {json_object_new_array(), NULL, json_object_new_object(), entries};
    size_t blanks = 0; /* S3 sends them during a long copy, to keep the connection */
    while (blanks < len && strchr(" \t\r\n", xml[blanks]) != NULL)
        blanks++;
    XML_Parser parser = XML_ParserCreate(NULL);
    XML_SetUserData(parser, &p);
    XML_SetElementHandler(parser, on_start, on_end);
    XML_SetCharacterDataHandler(parser, on_text);
    bool valid = XML_Parse(parser, xml + blanks, (int)(len - blanks), true) == XML_STATUS_OK;
    XML_ParserFree(parser);
    ei_buf_release(&p.text);
    json_object_object_add(p.top, "items", p.items);
    if (!valid)
        json_object_put(p.top);
    return valid ? p.top : NULL;
}
