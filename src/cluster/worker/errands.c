/* Errands, and what they need of files that lie elsewhere. */
#include "cluster/worker/errands.h"

#include "foundation/base/mem.h"
#include "storage/files/shelf.h"
#include "storage/connector/secret.h"

#include <pthread.h>
#include <stdlib.h>

#define TIDY_EVERY_MS 60000

struct errands {
    uv_async_t wake;
    uv_timer_t timer;
    struct errand tidying;
    bool tidies;
    size_t count;
    pthread_mutex_t lock; /* of: */
    struct errand *finished;
    bool stopped;
};

static void *errand_main(void *data) {
    struct errand *x = data;
    struct errands *all = x->w->errands;
    x->run(x);
    pthread_mutex_lock(&all->lock);
    x->next = all->finished;
    all->finished = x;
    if (!all->stopped)
        uv_async_send(&all->wake);
    pthread_mutex_unlock(&all->lock);
    return NULL;
}

void ei_errand_start(struct errand *x) {
    pthread_t thread;
    x->w->errands->count++;
    EI_ASSERT(pthread_create(&thread, NULL, errand_main, x) == 0 && pthread_detach(thread) == 0);
}

static void on_wake(uv_async_t *handle) {
    struct errands *all = handle->data;
    pthread_mutex_lock(&all->lock);
    struct errand *x = all->finished;
    all->finished = NULL;
    pthread_mutex_unlock(&all->lock);
    for (struct errand *next; x != NULL; x = next) {
        next = x->next;
        all->count--;
        x->done(x);
    }
}

static void tidy(struct errand *x) {
    ei_shelf_tidy(x->w->shelf);
}

static void tidied(struct errand *x) {
    x->w->errands->tidies = false;
}

static void tick(uv_timer_t *timer) {
    struct errands *all = timer->data;
    if (!all->tidies)
        ei_errand_start(&all->tidying);
    all->tidies = true;
}

int ei_worker_errands_open(struct worker *w, struct ei_error *e) {
    struct errands *all = w->errands = ei_malloc(sizeof *all);
    char *ca_path = ei_path_join(w->o.pki_dir, "ca.crt");
    *all = (struct errands){.tidying = {w, tidy, tidied}, .lock = PTHREAD_MUTEX_INITIALIZER};
    uv_async_init(&w->loop, &all->wake, on_wake);
    uv_timer_init(&w->loop, &all->timer);
    all->wake.data = all->timer.data = all;
    uv_timer_start(&all->timer, tick, TIDY_EVERY_MS, TIDY_EVERY_MS);
    ei_secrets_load(w->o.pki_dir);
    w->agent = ei_agent_create(ca_path, w->o.accounts);
    w->shelf_dir = ei_path_join(w->o.data_dir, "shelf");
    free(ca_path);
    return ei_shelf_create(&w->shelf, w->shelf_dir, w->agent, e);
}

void ei_worker_errands_stop(struct worker *w) {
    struct errands *all = w->errands;
    if (all == NULL)
        return;
    pthread_mutex_lock(&all->lock);
    all->stopped = true;
    pthread_mutex_unlock(&all->lock);
    uv_close((uv_handle_t *)&all->wake, NULL);
    uv_close((uv_handle_t *)&all->timer, NULL);
}

/* Threads that are still at work end with the process, and keep what they use. */
bool ei_worker_errands_release(struct worker *w) {
    if (w->errands != NULL && w->errands->count > 0)
        return false;
    ei_shelf_destroy(w->shelf);
    ei_agent_destroy(w->agent);
    free(w->shelf_dir);
    free(w->errands);
    return true;
}
