/* The last step of a submitted job that writes files. Its tasks have put them into a hidden
 * directory; a gateway gives them their names, and the catalogue hears of a table (FileCommit). For
 * the scheduler that is a stage of one task, which no worker ever gets: so what comes after the job
 * waits for it, and inputs that are lost meanwhile are made again.
 *
 *   LAUNCH: from here on the job cannot be cancelled -> JOB_END in the log -> CommitFiles
 *     an answer          -> the task is done, or has failed
 *     none (it died)     -> the next gateway is asked; it finds what the one before has done
 *     lists are lost     -> the stage before runs again
 *
 * A new leader knows nothing of this but JOB_END, and begins with the launch again. The hidden
 * directory says until then what was done. So it goes when JOB_RELEASE is in the log: gateways hear
 * of the end not before, and remove it before they tell anybody (query/write/left.c). */
#include "cluster/master/jobs/internal.h"

#include "foundation/base/mem.h"
#include "cluster/job/notes.h"
#include "cluster/master/archive/archive.h"
#include "foundation/os/os.h"
#include "foundation/wire/attempt.h"

#include <json-c/json.h>

#include <stdlib.h>
#include <string.h>

#define RETRY_US 500000

#define CALL_TIMEOUT_MS 3600000 /* a gateway that is gone is noticed by its connection */

struct ei_committing {
    struct ei_attempt id;
    uint64_t node;    /* where the scheduler believes it runs */
    uint64_t call;    /* the one whose answer counts, 0 = nobody was asked */
    char gateway[64]; /* who was asked last */
    int64_t due_us;   /* to be asked again */
    bool renewed;     /* since then lists were made again */
    bool answered;    /* ... with: */
    uint64_t rows;
    char lost[64];         /* INPUT_LOST: the worker that has them, "" = all */
    bool known_lost;       /* ... nobody was asked: only those that are gone already */
    struct ei_error error; /* also why it is asked again */
};

struct call {
    struct ei_master *master;
    uint64_t job, number;
};

static struct ei_committing *find(const struct ei_master *m, uint64_t job) {
    for (size_t i = 0; i < m->jobs->commit_count; i++)
        if (m->jobs->commits[i].id.job == job)
            return &m->jobs->commits[i];
    return NULL;
}

bool ei_commit_takes(struct ei_master *m, struct ei_job *job, const struct ei_attempt *id,
                     uint64_t node) {
    if (job->spec->stages[id->stage]->commit == NULL)
        return false;
    struct ei_committing *c = find(m, job->id);
    job->sealed = true;
    if (job->stages[id->stage].started_us == 0)
        job->stages[id->stage].started_us = ei_now_us();
    if (c == NULL) {
        EI_GROW(m->jobs->commits, m->jobs->commit_count, m->jobs->commit_capacity);
        c = &m->jobs->commits[m->jobs->commit_count++];
        *c = (struct ei_committing){0};
    }
    c->id = *id; /* its node was lost: who was asked goes on */
    c->node = node;
    c->renewed = c->call != 0;
    if (c->error.code == EI_INPUT_LOST) /* the lists were made again for that */
        c->answered = false;
    return true;
}

/* ---- what became of it ---- */

/* Not everybody who could not do it says something about the job. */
static bool another_may(enum ei_code code) {
    return code == EI_UNREACHABLE || code == EI_TIMEOUT || code == EI_NOT_LEADER;
}

static void on_answer(void *data, const ProtobufCMessage *body, const struct ei_error *e) {
    struct call *call = data;
    struct ei_master *m = call->master;
    struct ei_committing *c = m->stopping ? NULL : find(m, call->job);
    const Eider__V1__Reply *reply = (const Eider__V1__Reply *)body;
    if (c != NULL && c->call == call->number) {
        c->call = 0;
        c->error = (struct ei_error){0};
        if (body == NULL)
            c->error = *e;
        else
            (void)ei_error_from_wire(reply->error, &c->error);
        c->answered =
            !another_may(c->error.code) && (c->error.code != EI_INPUT_LOST || !c->renewed);
        c->rows = c->answered && body != NULL ? reply->rows : 0;
        (void)snprintf(c->lost, sizeof c->lost, "%s", body != NULL ? reply->lost_worker : "");
        c->due_us = body == NULL ? 0 : ei_now_us() + RETRY_US;
        if (!c->answered)
            ei_log(EI_LOG_WARN, "job %llu: gateway %s did not commit its output: %s",
                   (unsigned long long)call->job, c->gateway, c->error.text);
    }
    free(call);
}

static bool is_at(const struct ei_job *job, const struct ei_task *t, const char *worker) {
    return worker[0] == '\0' || (t->worker > 0 && strcmp(job->workers[t->worker - 1], worker) == 0);
}

static void lists_lost(struct ei_master *m, const struct ei_job *job,
                       const struct ei_committing *c) {
    const struct ei_job_stage *lists = &job->stages[c->id.stage - 1];
    struct ei_attempt *lost = ei_calloc(lists->task_count, sizeof *lost);
    struct ei_sched_event event = {.type = EI_SCHED_INPUT_LOST,
                                   .now_us = ei_now_us(),
                                   .node = c->node,
                                   .u.input_lost = {c->id, c->id.stage - 1, lost, 0}};
    Eider__V1__Output there;
    for (uint32_t t = 0; t < lists->task_count; t++)
        if (lists->tasks[t].attempt != 0 && (c->known_lost ? !ei_task_to_output(m, lists, t, &there)
                                                           : is_at(job, &lists->tasks[t], c->lost)))
            lost[event.u.input_lost.lost_count++] =
                (struct ei_attempt){job->id, c->id.stage - 1, t, lists->tasks[t].attempt};
    ei_master_step(m, &event);
    free(lost);
}

/* The gateway that did it, if its own has gone. */
static void find_listener(const struct ei_master *m, struct ei_job *job, const char *gateway) {
    const struct ei_peer *p = ei_peer_named(m, EI_ROLE_GATEWAY, gateway);
    if (job->submitter == NULL && p != NULL)
        job->submitter = p->link;
}

/* The scheduler hears it as if a worker had done it. */
static void end_task(struct ei_master *m, struct ei_job *job, struct ei_peer *worker,
                     const struct ei_committing *c) {
    if (c->error.code != EI_OK) {
        ei_task_note_failure(job, &c->id, c->gateway, &c->error, 0);
        struct ei_sched_event event = {.type = EI_SCHED_TASK_FAILED,
                                       .now_us = ei_now_us(),
                                       .node = c->node,
                                       .u.task = {.id = c->id, .code = c->error.code}};
        ei_master_step(m, &event);
        return;
    }
    Eider__V1__TaskEvent done = EIDER__V1__TASK_EVENT__INIT;
    Eider__V1__AttemptId id = ei_wire_attempt(c->id.job, c->id.stage, c->id.task, c->id.attempt);
    Eider__V1__TaskStats stats = EIDER__V1__TASK_STATS__INIT;
    stats.rows_out = c->rows;
    done.id = &id;
    done.state = EIDER__V1__TASK_STATE__TASK_DONE;
    done.stats = &stats;
    ei_task_event(m, worker, &done);
}

/* ---- asking ---- */

static bool can_be_asked(const struct ei_peer *p) {
    return p->role == EI_ROLE_GATEWAY && p->commits && p->link != NULL;
}

/* First the one that planned the job, which has seen the target; then one after the other. */
static struct ei_peer *next_gateway(struct ei_master *m, const struct ei_job *job,
                                    const struct ei_committing *c) {
    for (size_t i = 0; c->gateway[0] == '\0' && job->owner != NULL && i < ei_peers_count(m); i++) {
        struct ei_peer *p = ei_peer_at(m, i);
        if (can_be_asked(p) && strcmp(p->name, job->owner) == 0)
            return p;
    }
    for (size_t i = 0; i < ei_peers_count(m); i++) {
        struct ei_peer *p = ei_peer_at(m, m->jobs->commit_turn++ % ei_peers_count(m));
        if (can_be_asked(p))
            return p;
    }
    return NULL;
}

/* Another leader shall know that it cannot be cancelled. Frames wait until that is on disk. */
static bool seal(struct ei_master *m, uint64_t job) {
    struct ei_state_command end = {.type = EI_STATE_JOB_END, .job = job};
    return ei_journal_commit(m->journal, &m->state, &end, NULL) >= 0;
}

static void ask(struct ei_master *m, const struct ei_job *job, struct ei_committing *c,
                const struct ei_peer *gateway) {
    uint32_t stage = c->id.stage - 1;
    const struct ei_job_stage *lists = &job->stages[stage];
    Eider__V1__CommitFiles files = EIDER__V1__COMMIT_FILES__INIT;
    Eider__V1__Output *outputs = ei_calloc(lists->task_count, sizeof *outputs);
    files.results = ei_calloc(lists->task_count, sizeof *files.results);
    files.job = job->id;
    files.stage = stage;
    files.commit = job->spec->stages[c->id.stage]->commit;
    for (uint32_t t = 0; t < lists->task_count; t++)
        if (ei_task_to_output(m, lists, t, &outputs[t]))
            files.results[files.n_results++] = &outputs[t];
    c->known_lost = files.n_results < lists->task_count;
    if (!c->known_lost) {
        struct call *call = ei_malloc(sizeof *call);
        *call = (struct call){m, job->id, ++m->jobs->commit_calls};
        c->call = call->number;
        c->renewed = false;
        (void)snprintf(c->gateway, sizeof c->gateway, "%s", gateway->name);
        ei_conn_call(gateway->link->conn, &files.base, CALL_TIMEOUT_MS, on_answer, call);
    } else {
        c->answered = true;
        (void)ei_fail(&c->error, EI_INPUT_LOST, "a list of files was lost with its worker");
    }
    free(files.results);
    free(outputs);
}

/* True: there is nothing more to do for it, or the scheduler will say what. */
static bool settle(struct ei_master *m, struct ei_committing *at) {
    struct ei_job *job = ei_job_find(m, at->id.job);
    if (job == NULL || ei_job_finished(job) || job->spec == NULL)
        return true;
    struct ei_peer *worker = ei_peer_by_node(m, at->node);
    if (!at->answered || worker == NULL) /* without its node it is launched again */
        return false;
    struct ei_committing c = *at; /* the list may change */
    at->id.job = 0;
    if (c.error.code == EI_INPUT_LOST) {
        lists_lost(m, job, &c);
        return true;
    }
    find_listener(m, job, c.gateway);
    end_task(m, job, worker, &c);
    ei_journal_tell(m->journal);
    return true;
}

int64_t ei_commits_turn(struct ei_master *m, int64_t now_us) {
    int64_t due_us = INT64_MAX;
    for (size_t i = 0; i < m->jobs->commit_count;) {
        struct ei_committing *c = &m->jobs->commits[i];
        if (settle(m, c)) {
            m->jobs->commits[i] = m->jobs->commits[--m->jobs->commit_count];
            continue;
        }
        i++;
        if (c->call != 0 || c->answered)
            continue;
        const struct ei_job *job = ei_job_find(m, c->id.job);
        const struct ei_peer *gateway = c->due_us <= now_us ? next_gateway(m, job, c) : NULL;
        if (gateway != NULL && seal(m, job->id))
            ask(m, job, c, gateway);
        if (c->call == 0)
            due_us = EI_MIN(due_us, EI_MAX(c->due_us, now_us + (c->answered ? 0 : RETRY_US)));
    }
    return due_us;
}

/* ---- what others ask ---- */

bool ei_commit_rows(const struct ei_master *m, uint64_t id, uint64_t *rows) {
    const struct ei_job *job = ei_job_find(m, id);
    struct ei_buf text = {0};
    if (job != NULL && job->staging != NULL)
        *rows = job->stages[job->stage_count - 1].totals.rows_out;
    if (job != NULL || !ei_archive_document(m, id, &text))
        return job != NULL && job->staging != NULL && job->state == EI_JOB_SUCCEEDED;
    struct json_object *o = json_tokener_parse(text.data), *written = NULL;
    bool wrote = json_object_object_get_ex(o, "rows_written", &written);
    *rows = json_object_get_uint64(written);
    json_object_put(o);
    ei_buf_release(&text);
    return wrote;
}

void ei_commit_explain(const struct ei_master *m, const struct ei_job *job, struct ei_buf *b) {
    const struct ei_committing *c = find(m, job->id);
    if (c == NULL)
        return;
    if (c->call != 0 || c->answered)
        ei_buf_printf(b, "Its tasks are done, and gateway %s is committing the output.",
                      c->gateway);
    else
        ei_buf_puts(b, "Its tasks are done, and it is waiting for a gateway to commit the output.");
}
