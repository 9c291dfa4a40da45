/* Jobs from submission to their end. */
#ifndef EIDER_MASTER_JOBS_JOBS_H
#define EIDER_MASTER_JOBS_JOBS_H

#include "cluster/job/job.h"
#include "cluster/master/core/core.h"
#include "cluster/master/peers/peers.h"
#include "cluster/master/rights/may.h"

#define EI_JOBS_UNFINISHED_MAX 10000
#define EI_JOB_REASON_MAX 500      /* bytes, why it was ended */
#define EI_ATTEMPTS_OF_AN_ERA 512u /* more than a task can have under one leader */

/* ---- which there are, by rising id ---- */
struct ei_job *ei_job_find(const struct ei_master *m, uint64_t id);
/* The job, if it is this user's and its outputs are still held; else NULL. */
struct ei_job *ei_job_holding(const struct ei_master *m, uint64_t id, const char *user);
/* Whose job it is or was; NULL: there is none, or nobody remembers. May borrow from *memory. */
const char *ei_job_user(const struct ei_master *m, uint64_t id, struct ei_buf *memory);
/* Whose the thing is, where the state's owners do not say so: the user of a job or cron entry. */
const char *ei_thing_owner(const struct ei_master *m, const struct ei_thing *what,
                           struct ei_buf *memory);
size_t ei_jobs_count(const struct ei_master *m);
struct ei_job *ei_job_at(const struct ei_master *m, size_t i);
size_t ei_jobs_unfinished(const struct ei_master *m);
void ei_jobs_by_state(const struct ei_master *m, uint64_t counts[5]); /* since the start */
/* Names of queues -> how many of their jobs are in this state, as a pointer. */
void ei_jobs_by_queue(const struct ei_master *m, enum ei_job_state state, struct ei_map *out);
/* So many, from `at` on, leave the memory. */
void ei_jobs_drop(struct ei_master *m, size_t at, size_t count);

/* ---- submission ---- */
/* May so many more be submitted? 0, or -1 and *e. */
int ei_jobs_have_room(const struct ei_master *m, uint32_t count, struct ei_error *e);
struct ei_submission {
    struct ei_session *submitter; /* or NULL */
    bool bound;                   /* ends with its submitter */
    bool detached;                /* its result is kept for a while */
    bool released;                /* nobody reads its outputs */
    bool awaited;                 /* the submitter needs nothing but its end */
    uint64_t client, sequence;    /* client 0: it will not be said again */
    bool again;                   /* out: it was accepted before */
    uint64_t job;                 /* out: ... as this one, which may be over */
};
/* A new job with an id, not started; NULL and *e. */
struct ei_job *ei_job_submit(struct ei_master *m, const Eider__V1__JobSpec *spec,
                             struct ei_submission *how, struct ei_error *e);
void ei_job_start(struct ei_master *m, const struct ei_job *job);

/* One that the state knows and this master does not run (yet). */
void ei_job_revive(struct ei_master *m, const struct ei_state_job *known);

/* Who keeps how much on disks, against their quotas; also when one was changed. */
void ei_disk_look(struct ei_master *m);
/* May the table have the files that this change gives it? */
int ei_disk_may_keep(struct ei_master *m, const struct ei_asker *who,
                     const struct ei_state_command *change, struct ei_error *e);
/* "anna\ndevs" -> bytes of the tables that are hers and the group's, "\n" -> of those that are
 * nobody's; the values are numbers. */
void ei_disk_tables(const struct ei_master *m, struct ei_map *out);

/* ---- its end ---- */
int ei_job_cancel(struct ei_master *m, uint64_t id, const char *reason, struct ei_error *e);
/* The same for a job whose client has gone. */
int ei_job_abandon(struct ei_master *m, uint64_t id, const char *reason, struct ei_error *e);
void ei_job_release(struct ei_master *m, struct ei_job *job);
/* The same of a job that is only in the state; false: there is none. */
bool ei_job_release_kept(struct ei_master *m, uint64_t id);
void ei_on_release(struct ei_session *l, const struct ei_message *msg); /* a gateway says so */
/* How many rows a job has written; false: it is none that did. */
bool ei_commit_rows(const struct ei_master *m, uint64_t id, uint64_t *rows);
/* Why what it wrote is not in place yet: a sentence. */
void ei_commit_explain(const struct ei_master *m, const struct ei_job *job, struct ei_buf *b);

/* The cron entry that it is a run of, or NULL. */
const struct ei_state_setting *ei_job_cron_entry(const struct ei_master *m,
                                                 const struct ei_job *job);

/* ---- its submitter, who hears of it ---- */
void ei_job_notify(struct ei_master *m, struct ei_job *job, bool state_changed);
void ei_stage_counts(const struct ei_master *m, const struct ei_job *job, uint32_t stage,
                     struct ei_sched_stage_counts *out);
/* Tasks of all its stages; their retries are left out. */
struct ei_sched_stage_counts ei_job_counts(const struct ei_master *m, const struct ei_job *job);

/* ---- its tasks ---- */
/* The message borrows from the stage and the worker's record; false if there is no output now. */
bool ei_task_to_output(const struct ei_master *m, const struct ei_job_stage *stage, uint32_t task,
                       Eider__V1__Output *out);
void ei_task_event(struct ei_master *m, struct ei_peer *p, const Eider__V1__TaskEvent *ev);
/* It runs there, since an earlier leader told it to. */
void ei_task_adopt(struct ei_peer *p, struct ei_job *job, const struct ei_attempt *id);
void ei_task_kill(struct ei_master *m, struct ei_peer *p, const struct ei_attempt *id);
/* What the task reads, as a number that is equal for the same work under two leaders. */
uint64_t ei_task_work(const struct ei_job *job, const struct ei_attempt *id);

#endif
