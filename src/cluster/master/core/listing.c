/* Long responses, in slices and with backpressure. */
#include "cluster/master/core/listing.h"

#define WHOLE_BYTES (256u << 10)

static void destroy(void *data) {
    struct ei_listing *l = data;
    ei_work_cancel(&l->work);
    ei_buf_release(&l->out);
    l->destroy(l);
}

static void resume(void *data) {
    struct ei_listing *l = data;
    ei_work_add(&l->master->work, &l->work);
}

/* False: the client has to read first. */
static bool send_chunk(struct ei_listing *l) {
    if (!l->started)
        ei_http_start(l->request, l->status, "application/json", resume, destroy, l);
    l->started = true;
    bool more = ei_http_write(l->request, l->out.data, l->out.len);
    ei_buf_clear(&l->out);
    return more;
}

static void step(struct ei_work *w, struct ei_budget *budget) {
    struct ei_listing *l = EI_CONTAINER(w, struct ei_listing, work);
    enum ei_listing_state state =
        ei_http_stream(l->request) != NULL ? l->write(l, budget) : EI_LISTING_BROKEN;
    if (state == EI_LISTING_MORE) {
        if ((l->out.len < WHOLE_BYTES && !l->eager) || send_chunk(l))
            resume(l);
        return;
    }
    if (state == EI_LISTING_DONE && !l->started) {
        ei_http_respond(l->request, l->status, "application/json", l->out.data, l->out.len);
    } else if (state != EI_LISTING_ANSWERED) {
        (void)send_chunk(l);
        (state == EI_LISTING_DONE ? ei_http_end : ei_http_break)(l->request);
    }
    destroy(l);
}

void ei_listing_begin(struct ei_listing *l) {
    l->work.step = step;
    l->status = l->status != 0 ? l->status : 200;
    ei_http_on_abort(l->request, destroy, l);
    ei_work_begin(&l->work);
}
