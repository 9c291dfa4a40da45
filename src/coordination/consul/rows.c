#include "coordination/consul/rows.h"

#include "foundation/base/mem.h"

#include <stdlib.h>

#define ROW_STEPS 32  /* building an element costs as much as visiting so many keys */
#define TRIED_ROWS 64 /* with the filter, while the response can still be an error */

struct ei_consul_version ei_consul_version_of(const struct ei_consul_entry *entry) {
    return entry != NULL ? (struct ei_consul_version){entry->doc, entry->created, entry->modified}
                         : (struct ei_consul_version){0};
}

json_object *ei_consul_show(struct ei_consul_version version) {
    json_object *o = ei_consul_copy(version.doc);
    ei_consul_set_int(o, "CreateIndex", (int64_t)version.created);
    ei_consul_set_int(o, "ModifyIndex", (int64_t)version.modified);
    return o;
}

/* ---- writing ---- */

static void put_name(const char *name, struct ei_buf *out) {
    json_object *text = json_object_new_string(name);
    ei_buf_printf(out, "%s:", ei_consul_print(text));
    json_object_put(text);
}

static void put_element(struct ei_consul_rows *r, const char *name, json_object *element,
                        struct ei_buf *out) {
    if (r->written++ > 0)
        ei_buf_putc(out, ',');
    if (r->shape != EI_CONSUL_ARRAY)
        put_name(name, out);
    ei_buf_puts(out, ei_consul_print(element));
}

static void gather_tags(struct ei_consul_rows *r, json_object *service, struct ei_budget *budget) {
    const char *name = ei_consul_text(service, "Service");
    json_object *own = ei_consul_get(service, "Tags");
    json_object *tags = json_object_object_get(r->tags, name);
    if (tags == NULL)
        ei_consul_set(r->tags, name, tags = json_object_new_array());
    for (size_t i = 0; i < ei_consul_length(own); i++) {
        json_object *tag = json_object_array_get_idx(own, i);
        char *key = ei_asprintf("%zu %s%s", strlen(name), name, ei_consul_print(tag));
        if (ei_map_put(&r->seen_tags, key, r) == NULL)
            (void)json_object_array_add(tags, json_object_get(tag));
        free(key);
    }
    ei_budget_spend(budget, ei_consul_length(own));
}

static void write_row(struct ei_consul_rows *r, const struct ei_consul_row *row,
                      struct ei_budget *budget, struct ei_buf *out) {
    json_object *doc = row->entry.doc;
    json_object *element = r->shape != EI_CONSUL_TAGS || r->filter != NULL ? r->show(r, row) : NULL;
    const char *check_id = ei_consul_text(doc, "CheckID");
    size_t before = out->len;
    bool passes = ei_consul_filter(r->filter, element, &r->problem);
    if (passes && r->shape == EI_CONSUL_TAGS)
        gather_tags(r, doc, budget);
    else if (passes)
        put_element(r, check_id[0] != '\0' ? check_id : ei_consul_text(doc, "ID"), element, out);
    json_object_put(element);
    ei_budget_spend_bytes(budget, out->len - before);
    ei_budget_spend(budget, row->node_checks.end - row->node_checks.begin);
}

static int step(struct ei_consul_list *l, struct ei_budget *budget, struct ei_buf *out) {
    struct ei_consul_rows *r = (struct ei_consul_rows *)(void *)l;
    if (r->tags == NULL) {
        r->tags = json_object_new_object();
        ei_buf_append(out, r->before.data, r->before.len);
        ei_buf_putc(out, r->shape == EI_CONSUL_ARRAY ? '[' : '{');
    }
    while (r->next < r->count && ei_budget_take(budget, ROW_STEPS))
        write_row(r, &r->items[r->next++], budget, out);
    if (r->problem != NULL)
        return -1;
    if (r->next < r->count)
        return 0;
    json_object_object_foreach(r->tags, name, tags) {
        put_element(r, name, tags, out);
    }
    ei_buf_printf(out, "%c%s", r->shape == EI_CONSUL_ARRAY ? ']' : '}', r->after);
    return 1;
}

static const char *filter_problem(const struct ei_consul_list *l) {
    const struct ei_consul_rows *r = (const struct ei_consul_rows *)(const void *)l;
    const char *problem = NULL;
    for (size_t i = 0; r->filter != NULL && i < r->count && i < TRIED_ROWS; i++) {
        json_object *element = r->show(r, &r->items[i]);
        (void)ei_consul_filter(r->filter, element, &problem);
        json_object_put(element);
    }
    return problem;
}

/* ---- collecting ---- */

static void destroy(struct ei_consul_list *l) {
    struct ei_consul_rows *r = (struct ei_consul_rows *)(void *)l;
    for (size_t i = 0; i < r->count; i++) {
        json_object_put(r->items[i].entry.doc);
        json_object_put(r->items[i].node.doc);
        json_object_put(r->items[i].service.doc);
    }
    for (size_t i = 0; i < r->check_count; i++)
        json_object_put(r->checks[i].doc);
    json_object_put(r->tags);
    ei_map_release(&r->seen_tags);
    ei_buf_release(&r->before);
    free(r->filter);
    free(r->checks);
    free(r->items);
    free(r);
}

struct ei_consul_rows *ei_consul_rows_begin(const struct ei_consul_call *c, ei_consul_show_row show,
                                            const char *filter) {
    c->out->status = 200;
    c->out->type = "application/json";
    if (ei_consul_blocks(c->request, c->out))
        return NULL;
    struct ei_consul_rows *r = ei_malloc(sizeof *r);
    *r = (struct ei_consul_rows){.list = {step, destroy, filter_problem},
                                 .show = show,
                                 .filter = filter != NULL ? ei_strdup(filter) : NULL,
                                 .after = ""};
    c->out->list = &r->list;
    return r;
}

void ei_consul_rows_add(struct ei_consul_rows *rows, struct ei_consul_row row) {
    (void)json_object_get(row.entry.doc);
    (void)json_object_get(row.node.doc);
    (void)json_object_get(row.service.doc);
    EI_GROW(rows->items, rows->count, rows->capacity);
    rows->items[rows->count++] = row;
}

struct ei_consul_span ei_consul_rows_add_checks(struct ei_consul_rows *rows,
                                                const struct ei_consul *c, const char *node,
                                                const char *service) {
    struct ei_consul_entry **checks = ei_consul_checks(c, node, service);
    size_t begin = rows->check_count;
    for (struct ei_consul_entry **at = checks; *at != NULL; at++) {
        EI_GROW(rows->checks, rows->check_count, rows->check_capacity);
        rows->checks[rows->check_count++] = ei_consul_version_of(*at);
        (void)json_object_get((*at)->doc);
    }
    free(checks);
    return (struct ei_consul_span){begin, rows->check_count};
}
