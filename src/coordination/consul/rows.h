/* A response with many entries of the registry. It holds on to their documents, which never change,
 * so it can be written in slices and still shows one moment. */
#ifndef EIDER_CONSUL_ROWS_H
#define EIDER_CONSUL_ROWS_H

#include "coordination/consul/internal.h"

struct ei_consul_version { /* of an entry; zeroed: there is none */
    json_object *doc;
    uint64_t created, modified;
};
struct ei_consul_version ei_consul_version_of(const struct ei_consul_entry *entry); /* borrows */
json_object *ei_consul_show(struct ei_consul_version version); /* with its indexes */

struct ei_consul_span {
    size_t begin, end;
};
struct ei_consul_row {
    struct ei_consul_version entry, node, service; /* the last two: those that it belongs to */
    struct ei_consul_span node_checks, own_checks;
};

struct ei_consul_rows;
/* The row's element of the response. */
typedef json_object *(*ei_consul_show_row)(const struct ei_consul_rows *rows,
                                           const struct ei_consul_row *row);

struct ei_consul_rows {
    struct ei_consul_list list; /* must be first */
    ei_consul_show_row show;
    enum ei_consul_shape {
        EI_CONSUL_ARRAY,
        EI_CONSUL_BY_ID, /* an object */
        EI_CONSUL_TAGS,  /* an object with the tags of each service name */
    } shape;
    struct ei_buf before; /* the text around the elements */
    const char *after;
    struct ei_consul_version *checks; /* what the spans refer to */
    /* ---- private ---- */
    char *filter;
    const char *problem; /* of the filter */
    struct ei_consul_row *items;
    size_t count, capacity, check_count, check_capacity, next, written;
    json_object *tags;
    struct ei_map seen_tags;
};

/* Makes it the response. NULL: the request blocks, so it needs no body. */
struct ei_consul_rows *ei_consul_rows_begin(const struct ei_consul_call *c, ei_consul_show_row show,
                                            const char *filter);
void ei_consul_rows_add(struct ei_consul_rows *rows, struct ei_consul_row row);
/* service: an id, or "" for the checks of the node itself. */
struct ei_consul_span ei_consul_rows_add_checks(struct ei_consul_rows *rows,
                                                const struct ei_consul *c, const char *node,
                                                const char *service);

#endif
