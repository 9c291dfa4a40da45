/* This worker's part of the replicated store.
 *
 *   blocks.c        what it holds, the master's orders, and scrubbing
 *   blocks_serve.c  clients read and write
 *   blocks_tasks.c  files that tasks read come onto the shelf */
#ifndef EIDER_WORKER_BLOCKS_H
#define EIDER_WORKER_BLOCKS_H

#include "files/disk.h"
#include "files/shelf.h"
#include "worker/internal.h"

#include <pthread.h>

/* Work in a thread of its own: it may wait for other workers, whose work threads must stay free. */
struct errand {
    struct blocks *b;
    void (*run)(struct errand *x);
    void (*done)(struct errand *x); /* on the loop */
    struct errand *next;
};

struct blocks {
    struct worker *w;
    char key[EI_STORE_KEY_BYTES], *directory, *ca_path;
    const struct ei_conn *conn; /* with this registration it was told of the store, */
    uint64_t epoch;             /* ... and no report goes to another */
    struct ei_shelf *shelf;
    bool open;           /* `held` is what the disk has */
    struct ei_map held;  /* id -> struct ei_block */
    uint64_t bytes, bad; /* of those; found damaged */
    struct chore *first, **last;
    bool choring, checking;
    size_t scrub_left;                            /* of `held`, from its end */
    int64_t scrub_us, round_us, tidy_us, rest_us; /* when each is due */
    size_t serving;
    uv_timer_t timer;
    uv_async_t wake;
    size_t errands;
    pthread_mutex_t lock; /* of: */
    struct errand *finished;
    bool stopped;
};

void ei_errand_start(struct blocks *b, struct errand *x);
void ei_blocks_add(struct blocks *b, const struct ei_block *blocks,
                   size_t count); /* they are sealed */
void ei_blocks_damaged(struct blocks *b, const struct ei_block *block, const struct ei_error *why);

#endif
