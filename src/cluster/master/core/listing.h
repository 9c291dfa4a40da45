/* A JSON response that is written under the loop's budget, and only as fast as its client reads.
 * A short one is sent whole, and a long one in chunks. */
#ifndef EIDER_MASTER_CORE_LISTING_H
#define EIDER_MASTER_CORE_LISTING_H

#include "cluster/master/core/core.h"

enum ei_listing_state {
    EI_LISTING_MORE,
    EI_LISTING_DONE,
    EI_LISTING_BROKEN,   /* the connection closes, so that nobody takes a part for the whole */
    EI_LISTING_ANSWERED, /* by `write` itself, which it may do until `started` is set */
};

struct ei_listing {
    struct ei_master *master;
    struct ei_http_request *request;
    enum ei_listing_state (*write)(struct ei_listing *l, struct ei_budget *budget); /* to `out` */
    void (*destroy)(struct ei_listing *l); /* at the end, or when the client has gone */
    struct ei_buf out;
    int status; /* 0: 200 */
    bool eager; /* the response starts now, however little there is */
    bool started;
    struct ei_work work;
};

void ei_listing_begin(struct ei_listing *l); /* it may be destroyed before this returns */

#endif
