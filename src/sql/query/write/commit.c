/* The end of a statement that writes. Its job has listed the files, and the table layer commits
 * them in a work lane. This file acts on the outcome:
 *
 *   committed -> the number of rows        the master is lost -> wait, then commit again
 *   conflict  -> abort, then plan again    any other failure  -> abort */
#include "sql/query/run/query.h"

#include "foundation/base/mem.h"

#include <stdlib.h>

/* ---- abort ---- */

static void abort_work(struct ei_query *q) {
    ei_write_abort(q->prepared.write);
}

void ei_commit_abandon(struct ei_query *q) {
    const struct ei_write *w = q->prepared.write;
    if (w != NULL && !w->settled && w->staging != NULL && !q->lane_busy)
        ei_query_lane(q, abort_work, ei_query_maybe_free);
}

static void on_aborted(struct ei_query *q) {
    if (q->state == STATE_DONE)
        ei_query_maybe_free(q);
    else if (!ei_retry_conflict(q, &q->error))
        ei_query_fail(q, &q->error);
}

/* The files of a submitted job stay unless the master hears that it has failed: it would ask for
 * the commit again, or another gateway has finished it. */
static bool may_abort(const struct ei_query *q) {
    return !q->commits || (q->run_request != 0 && q->error.code != EI_CANCELLED &&
                           q->error.code != EI_UNREACHABLE);
}

/* ---- commit ---- */

static void answer(struct ei_query *q) {
    struct ei_write *w = q->prepared.write;
    /* The client of a job that commits by itself usually waits at this gateway, too. */
    struct ei_query *asker = q->commits ? ei_map_get_u64(&q->host->jobs, q->job) : q;
    if (w->warning != NULL && asker != NULL)
        ei_answer_warnings(asker, &w->warning, 1);
    if (q->commits) {
        ei_query_answer_run(q, &(struct ei_error){.code = EI_OK});
        ei_query_finish(q);
        return;
    }
    /* What a rewrite has written beyond the rows that it kept or updated, it has inserted. */
    ei_answer_count(q, w->rows + (uint64_t)(q->rewrite.changed + q->rewrite.deleted) -
                           w->removed_rows);
}

static void commit_work(struct ei_query *q) {
    struct ei_prepared *p = &q->prepared;
    struct ei_write *w = p->write;
    struct ei_arena arena = {0};
    const struct ei_prepare_input in = ei_change_input(q, &arena);
    if (!q->list_read) {
        ei_written_release(&w->files);
        q->list_read =
            ei_output_list(q->host, q->job, q->files, q->file_count, &w->files, &q->error) == 0;
    }
    q->work_rc = q->list_read ? ei_change_commit(&in, p, &q->unanswered, &q->error) : -1;
    ei_arena_release(&arena);
}

static void on_committed(struct ei_query *q) {
    if (q->state == STATE_DONE) {
        ei_commit_abandon(q);
        ei_query_maybe_free(q);
    } else if (q->work_rc == 0) {
        answer(q);
    } else if (!q->list_read) {
        ei_query_results_lost(q, &q->error);
    } else if (q->unanswered == EI_UNREACHABLE && q->master_changed) {
        ei_commit_write(q);
    } else if (q->unanswered == EI_UNREACHABLE) {
        ei_query_wait(q, STATE_CHANGING);
    } else if (q->unanswered != EI_OK) {
        q->error.code = q->unanswered;
        ei_query_give_up(q, &q->error);
    } else if (may_abort(q)) {
        ei_query_lane(q, abort_work, on_aborted);
    } else {
        ei_query_fail(q, &q->error);
    }
}

void ei_commit_write(struct ei_query *q) {
    q->state = STATE_CHANGING;
    q->unanswered = EI_OK;
    q->master_changed = false;
    q->prepared.change.job = q->commits ? q->job : 0;
    ei_query_lane(q, commit_work, on_committed);
}
