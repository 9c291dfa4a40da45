/* Files of the store that a task reads are on the shelf before it begins, and stay until it ends.
 */
#include "base/mem.h"
#include "worker/blocks.h"

#include <stdlib.h>

struct shelving {
    struct errand errand;
    struct attempt *attempt; /* NULL: it is gone */
    char **paths;
    size_t count, capacity, held;
    bool under_way;
    struct ei_error error;
};

static void add_paths(struct shelving *s, const Eider__V1__Split *split) {
    for (size_t i = 0; split != NULL && i < split->n_slices; i++) {
        if (!ei_is_shelved(split->slices[i]->path))
            continue;
        EI_GROW(s->paths, s->count, s->capacity);
        s->paths[s->count++] = ei_strdup(split->slices[i]->path);
    }
}

static void release(struct shelving *s) {
    for (size_t i = 0; i < s->count; i++) {
        if (i < s->held)
            ei_shelf_let_go(s->errand.b->shelf, s->paths[i]);
        free(s->paths[i]);
    }
    free(s->paths);
    free(s);
}

static void fetch(struct errand *x) {
    struct shelving *s = (struct shelving *)x;
    while (s->held < s->count && ei_shelf_hold(x->b->shelf, s->paths[s->held], &s->error) == 0)
        s->held++;
}

static void fetched(struct errand *x) {
    struct shelving *s = (struct shelving *)x;
    struct attempt *a = s->attempt;
    struct worker *w = x->b->w;
    s->under_way = false;
    if (a == NULL) {
        release(s);
        return;
    }
    if (s->held < s->count && a->input_error == NULL)
        a->input_error = memcpy(ei_malloc(sizeof s->error), &s->error, sizeof s->error);
    if (--a->inputs_pending == 0)
        ei_worker_inputs_settled(w, a);
    ei_worker_pump(w);
}

void ei_worker_shelve(struct worker *w, struct attempt *a) {
    const Eider__V1__StageSpec *spec = a->stage->spec;
    if (w->blocks == NULL)
        return;
    struct shelving *s = a->shelving = ei_calloc(1, sizeof *s);
    s->errand = (struct errand){w->blocks, fetch, fetched};
    s->attempt = a;
    add_paths(s, a->split);
    for (size_t i = 0; i < spec->n_whole_splits; i++)
        add_paths(s, spec->whole_splits[i]);
    while (s->held < s->count && ei_shelf_hold_now(w->blocks->shelf, s->paths[s->held]))
        s->held++;
    if (s->held == s->count)
        return;
    s->under_way = true;
    a->inputs_pending++;
    ei_errand_start(w->blocks, &s->errand);
}

void ei_worker_unshelve(struct attempt *a) {
    if (a->shelving != NULL && a->shelving->under_way)
        a->shelving->attempt = NULL;
    else if (a->shelving != NULL)
        release(a->shelving);
    a->shelving = NULL;
}
