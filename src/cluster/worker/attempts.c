/* The life of an attempt, from its assignment to its event. */
#include "foundation/base/mem.h"
#include "foundation/wire/probe.h"
#include "cluster/worker/internal.h"
#include "foundation/base/condition.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool in_executor(const struct attempt *a) {
    return a->state == ATTEMPT_RUNNING || a->state == ATTEMPT_STOPPING;
}

bool ei_worker_is_noop(const struct attempt *a) {
    return a->stage->spec && a->stage->spec->native_noop;
}

static struct attempt_list *ready_list(struct worker *w, const struct attempt *a) {
    return ei_worker_is_program(a) ? &w->runners.ready : &w->ready;
}

static void free_work(struct worker *w, struct attempt *a) {
    ei_worker_inputs_release(w, a);
    free(a->input_error);
    a->input_error = NULL;
    if (a->split)
        eider__v1__split__free_unpacked(a->split, NULL);
    a->split = NULL;
    free(a->stop_reason);
    a->stop_reason = NULL;
}

void ei_worker_attempt_destroy(struct worker *w, struct attempt *a) {
    if (a->state == ATTEMPT_READY)
        ei_worker_list_remove(ready_list(w, a), a);
    free_work(w, a);
    free(a->gang_host);
    free(a->restored_path);
    free(a->event);
    free(a);
}

/* ---- events ---- */
static void id_to_wire(struct task_id id, Eider__V1__AttemptId *out) {
    eider__v1__attempt_id__init(out);
    out->job = id.job;
    out->stage = id.stage;
    out->task = id.task;
    out->attempt = id.attempt;
    out->what = id.what;
}

static uint8_t *event_pack(const Eider__V1__TaskEvent *event, size_t *len) {
    *len = eider__v1__task_event__get_packed_size(event);
    uint8_t *bytes = ei_malloc(*len);
    eider__v1__task_event__pack(event, bytes);
    return bytes;
}

void ei_worker_push_running(struct worker *w, struct attempt *a) {
    Eider__V1__AttemptId id;
    id_to_wire(a->id, &id);
    Eider__V1__TaskEvent event = EIDER__V1__TASK_EVENT__INIT;
    event.id = &id;
    event.state = EIDER__V1__TASK_STATE__TASK_RUNNING;
    size_t len;
    uint8_t *bytes = event_pack(&event, &len);
    ei_worker_event_push(w, bytes, len);
    free(bytes);
}

/* The one way into ATTEMPT_FINAL. The event is kept: it is said again after a reconnect; not so
 * that of a no-op, of which there are millions and which the master starts again. May free the
 * attempt and its job, if the job is forgotten. */
static void become_final(struct worker *w, struct attempt *a, Eider__V1__TaskEvent *event) {
    EI_ASSERT(a->state != ATTEMPT_FINAL);
    struct job *j = a->stage->job;
    bool was_in_executor = in_executor(a);
    Eider__V1__AttemptId id;
    id_to_wire(a->id, &id);
    event->id = &id;
    a->event = event_pack(event, &a->event_len);
    event->id = NULL;
    if (a->state == ATTEMPT_READY)
        ei_worker_list_remove(ready_list(w, a), a);
    if (was_in_executor && a->runner)
        ei_worker_runner_freed(w, a);
    else if (was_in_executor)
        ei_pool_leave(a);
    a->state = ATTEMPT_FINAL;
    w->tasks_done += event->state == EIDER__V1__TASK_STATE__TASK_DONE;
    w->tasks_failed += event->state == EIDER__V1__TASK_STATE__TASK_FAILED;
    w->tasks_unoptimized += event->stats != NULL && event->stats->unoptimized;
    free_work(w, a);
    if (ei_worker_is_program(a))
        ei_worker_log_grew(w, a); /* who reads its log hears of the end */
    if (!j->forgotten && a->output_bytes > 0)
        ei_legacy_note(w, a);
    if (!j->forgotten)
        ei_worker_event_push(w, a->event, a->event_len);
    if (ei_worker_is_noop(a) && !j->forgotten)
        ei_worker_attempt_drop(w, a);
    if (was_in_executor)
        ei_worker_job_left_executor(w, j);
}

static void remove_temporary(struct worker *w, struct attempt *a) {
    char *path = ei_worker_output_path(w, a->id, "tmp");
    unlink(path);
    free(path);
}

void ei_worker_attempt_failed(struct worker *w, struct attempt *a, const struct ei_error *e,
                              bool not_its_fault) {
    Eider__V1__Error error = EIDER__V1__ERROR__INIT;
    ei_error_to_wire(e, &error);
    Eider__V1__TaskEvent event = EIDER__V1__TASK_EVENT__INIT;
    event.state = EIDER__V1__TASK_STATE__TASK_FAILED;
    event.error = &error;
    event.not_its_fault = not_its_fault;
    if (in_executor(a) && ei_worker_leaves_file(a))
        remove_temporary(w, a);
    if (e->code == EI_IO || e->code == EI_NO_SPACE)
        ei_worker_disk_look(w);
    become_final(w, a, &event);
}

/* ---- inputs, queue ---- */
void ei_worker_attempt_start(struct worker *w, struct attempt *a) {
    a->state = ATTEMPT_FETCHING;
    if (!a->stage->spec) {
        struct ei_error e;
        ei_fail(&e, EI_STALE, "worker %s was not told what stage %u of job %" PRIu64 " is",
                w->o.name, a->id.stage, a->id.job);
        ei_worker_attempt_failed(w, a, &e, true);
        return;
    }
    ei_worker_inputs_find(w, a);
}

static void fail_input_lost(struct worker *w, struct attempt *a) {
    Eider__V1__Error error = EIDER__V1__ERROR__INIT;
    Eider__V1__TaskEvent event = EIDER__V1__TASK_EVENT__INIT;
    Eider__V1__Output *outputs = ei_calloc(a->input_count, sizeof *outputs);
    Eider__V1__Output **lost = ei_calloc(a->input_count, sizeof *lost);
    size_t n = 0;
    for (size_t i = 0; i < a->input_count; i++) {
        const struct input *in = &a->inputs[i];
        if (!in->lost || (n > 0 && (in->producer != event.lost_stage || in->job != event.lost_job)))
            continue; /* an event names one stage; another one's losses are found next time */
        event.lost_stage = in->producer;
        event.lost_job = in->job;
        const Eider__V1__Output *known = ei_worker_source_output(a->stage, in->producer, in->task);
        if (known && known->attempt == in->attempt)
            outputs[n] = *known;
        else
            eider__v1__output__init(&outputs[n]);
        outputs[n].task = in->task;
        outputs[n].attempt = in->attempt;
        lost[n] = &outputs[n];
        n++;
    }
    ei_error_to_wire(a->input_error, &error);
    event.state = EIDER__V1__TASK_STATE__TASK_FAILED;
    event.error = &error;
    event.not_its_fault = true;
    event.lost_inputs = lost;
    event.n_lost_inputs = n;
    become_final(w, a, &event);
    free(lost);
    free(outputs);
}

void ei_worker_inputs_settled(struct worker *w, struct attempt *a) {
    a->fetch_us = (uint64_t)(ei_now_us() - a->assigned_us);
    if (a->input_error && a->input_error->code == EI_INPUT_LOST) {
        fail_input_lost(w, a);
        return;
    }
    if (a->input_error) {
        ei_worker_attempt_failed(w, a, a->input_error, false);
        return;
    }
    a->state = ATTEMPT_READY;
    ei_worker_list_append(ready_list(w, a), a);
}

uint64_t ei_worker_memory_of(const struct worker *w, const struct attempt *a) {
    if (ei_worker_is_noop(a))
        return 0;
    return a->memory_bytes > 0 ? a->memory_bytes : w->o.memory_bytes / w->o.cores;
}

/* One that claims more than a slot's part (because it ran out of that, say) gets it by having fewer
 * neighbours, also such without a claim. */
static bool memory_fits(const struct worker *w, const struct attempt *a) {
    const struct pool *pool = &w->pool;
    return pool->slots_used == 0 ||
           pool->memory_claimed + ei_worker_memory_of(w, a) <= w->o.memory_bytes;
}

static bool has_slot(const struct worker *w, const struct executor *x, const struct attempt *a) {
    if (ei_worker_is_noop(a))
        return x->noops < EI_WORKER_NOOPS_MAX;
    return w->pool.slots_used < w->o.cores && memory_fits(w, a);
}

static void enter(struct worker *w, struct executor *x, struct attempt *a) {
    ei_worker_list_remove(&w->ready, a);
    a->may_be_wide = a->may_be_wide && ei_spare_is_worth_it(a);
    ei_pool_enter(x, a);
    ei_spare_tell(w);
    a->state = ATTEMPT_RUNNING;
    a->started_us = ei_now_us();
    a->stage->job->in_executor++;
    ei_executor_run(x, a);
    if (!ei_worker_is_noop(a) && !ei_task_is_probe(a->stage->spec, a->split))
        ei_worker_push_running(w, a);
}

void ei_worker_pump(struct worker *w) {
    struct attempt *next;
    if (w->stopping)
        return;
    ei_worker_runners_pump(w);
    w->pool.claimant = NULL;
    for (struct attempt *a = w->ready.first; a; a = next) {
        next = a->next;
        struct executor *x = ei_pool_executor(w, a->stage->job);
        if (x != NULL && x->state == EXECUTOR_READY) {
            if (!has_slot(w, x, a) || !ei_pool_has_room(x, ei_worker_memory_of(w, a)))
                break; /* first come, first served */
            enter(w, x, a);
        } else if (w->pool.bad_starts >= EI_WORKER_BAD_STARTS_MAX) {
            struct ei_error e = w->pool.start_error;
            e.code = EI_LOST; /* another worker may be better off */
            ei_worker_attempt_failed(w, a, &e, false);
        }
    }
    ei_spare_tell(w);
}

/* ---- stop ---- */
void ei_worker_attempt_stop(struct worker *w, struct attempt *a, const char *reason) {
    struct ei_error e;
    switch (ei_delivery_is_under_way(a) ? ATTEMPT_READY
                                        : a->state) { /* then nothing runs any more */
    case ATTEMPT_FETCHING:
    case ATTEMPT_READY:
        ei_fail(&e, EI_CANCELLED, "%s", reason);
        ei_worker_attempt_failed(w, a, &e, true);
        break;
    case ATTEMPT_RUNNING:
        a->state = ATTEMPT_STOPPING;
        a->stop_reason = ei_strdup(reason);
        a->stop_by_us = ei_now_us() + EI_WORKER_KILL_AFTER_US;
        if (a->runner)
            ei_worker_runner_ask_stop(w, a);
        else
            ei_executor_ask_stop(a->executor, a);
        break;
    case ATTEMPT_STOPPING:
    case ATTEMPT_FINAL:
        break;
    }
}

/* ---- end ---- */
/* The rename is the publication: before it nobody can read the output, after it it never changes.
 */
static int publish(struct worker *w, struct attempt *a, char **path, uint64_t *bytes,
                   struct ei_error *e) {
    char *temporary = ei_worker_output_path(w, a->id, "tmp");
    struct stat st;
    int rc = -1;
    *path = ei_worker_output_path(w, a->id, "exf");
    if (lstat(temporary, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size == 0)
        ei_fail(e, EI_LOST, "task %u.%u said it was done, but left no output at %s", a->id.stage,
                a->id.task, temporary);
    else if (w->o.disk_quota_bytes > 0 &&
             w->exchange_bytes + (uint64_t)st.st_size > w->o.disk_quota_bytes)
        ei_fail(e, EI_NO_SPACE,
                "worker %s may keep %" PRIu64 " bytes of shuffle files (--disk-quota), has %" PRIu64
                ", and task %u.%u would add %lld",
                w->o.name, w->o.disk_quota_bytes, w->exchange_bytes, a->id.stage, a->id.task,
                (long long)st.st_size);
    else if (rename(temporary, *path) != 0)
        ei_fail_errno(e, EI_IO, errno, "cannot publish %s", *path);
    else
        rc = 0;
    *bytes = rc == 0 ? (uint64_t)st.st_size : 0;
    free(temporary);
    return rc;
}

static void finished_done(struct worker *w, struct attempt *a, const Eider__V1__TaskEvent *from) {
    Eider__V1__TaskEvent event = *from; /* borrows everything */
    Eider__V1__Output output = EIDER__V1__OUTPUT__INIT;
    char *path = NULL;
    uint64_t bytes = 0;
    struct ei_error e;
    bool file = ei_worker_leaves_file(a);
    if (file && publish(w, a, &path, &bytes, &e) != 0) {
        free(path);
        ei_worker_attempt_failed(w, a, &e, false);
        return;
    }
    output.task = a->id.task;
    output.attempt = a->id.attempt;
    if (file) {
        output.worker = (char *)(uintptr_t)w->o.name;
        output.address = w->address;
        output.host_id = (char *)(uintptr_t)w->o.host_id;
        output.path = path;
        output.file_bytes = bytes;
        output.rows = from->stats ? from->stats->rows_out : 0;
    }
    event.output = &output;
    a->output_bytes = bytes;
    w->exchange_bytes += bytes;
    become_final(w, a, &event);
    free(path);
}

/* The executor knows which producer's data was bad, the worker knows where that came from. */
static void finished_failed(struct worker *w, struct attempt *a, const Eider__V1__TaskEvent *from) {
    Eider__V1__TaskEvent event = *from;
    Eider__V1__Output **lost = ei_calloc(from->n_lost_inputs + 1, sizeof *lost);
    for (size_t i = 0; i < from->n_lost_inputs; i++) {
        const Eider__V1__Output *item = from->lost_inputs[i];
        const Eider__V1__Output *known =
            ei_worker_source_output(a->stage, from->lost_stage, item->task);
        ei_worker_fetched_drop(w, from->lost_job != 0 ? from->lost_job : a->id.job,
                               from->lost_stage, item->task, item->attempt);
        bool same = known && known->attempt == item->attempt;
        lost[i] = (Eider__V1__Output *)(uintptr_t)(same ? known : item);
    }
    event.state = EIDER__V1__TASK_STATE__TASK_FAILED;
    event.lost_inputs = lost;
    event.output = NULL;
    if (from->n_lost_inputs > 0)
        event.not_its_fault = true;
    struct ei_error failed = {0};
    Eider__V1__Error error;
    (void)ei_error_from_wire(from->error, &failed);
    if (failed.code == EI_IO || failed.code == EI_NO_SPACE)
        ei_worker_disk_look(w);
    if (failed.code == EI_IO && ei_worker_leaves_file(a) &&
        ei_worker_job_directory(w, a->stage->job, a->executor, &failed) != 0) {
        ei_error_to_wire(&failed, &error); /* the executor only saw that there is none */
        event.error = &error;
    }
    if (ei_worker_spared_columns(a) && failed.condition == EI_CONDITION_FILE_DAMAGED) {
        failed.code = EI_LOST; /* it read a column that its text does not name: the next gets all */
        ei_error_to_wire(&failed, &error);
        event.error = &error;
    }
    if (ei_worker_leaves_file(a))
        remove_temporary(w, a);
    become_final(w, a, &event);
    free(lost);
}

static void finished_probe(struct worker *w, struct attempt *a, const Eider__V1__TaskEvent *event) {
    size_t kept = 0;
    for (size_t i = 0; i < a->split->n_slices; i++) {
        Eider__V1__FileSlice *slice = a->split->slices[i];
        free(slice->summary.data);
        slice->summary = (ProtobufCBinaryData){0};
        if (i < event->n_partition_bytes && event->partition_bytes[i] == 0)
            eider__v1__file_slice__free_unpacked(slice, NULL);
        else
            a->split->slices[kept++] = slice;
    }
    a->split->n_slices = kept;
    ei_pool_leave(a);
    a->stage->job->in_executor--;
    a->state = ATTEMPT_FETCHING;
    ei_worker_unshelve(a);
    ei_worker_shelve(w, a);
    if (a->inputs_pending == 0)
        ei_worker_inputs_settled(w, a);
}

void ei_worker_attempt_finished(struct worker *w, struct attempt *a,
                                const Eider__V1__TaskEvent *event) {
    Eider__V1__TaskEvent own = *event;
    Eider__V1__TaskStats stats = EIDER__V1__TASK_STATS__INIT;
    if (a->state == ATTEMPT_STOPPING) { /* nobody wants it, whatever it became */
        struct ei_error e;
        ei_fail(&e, EI_CANCELLED, "%s", a->stop_reason);
        ei_worker_attempt_failed(w, a, &e, true);
        return;
    }
    EI_ASSERT(a->state == ATTEMPT_RUNNING);
    if (event->state == EIDER__V1__TASK_STATE__TASK_DONE &&
        ei_task_is_probe(a->stage->spec, a->split)) {
        finished_probe(w, a, event);
        return;
    }
    if (ei_delivery_is_under_way(a) ||
        (event->state == EIDER__V1__TASK_STATE__TASK_DONE && ei_delivery_begin(a, event)))
        return;
    if (event->stats)
        stats = *event->stats;
    stats.fetch_us = a->fetch_us;
    stats.start_us = (uint64_t)(a->started_us - a->assigned_us);
    own.stats = &stats;
    if (event->state == EIDER__V1__TASK_STATE__TASK_DONE)
        finished_done(w, a, &own);
    else
        finished_failed(w, a, &own);
}
