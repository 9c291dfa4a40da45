/* Outputs that are URIs. The task fills a directory of this machine, and has succeeded when what is
 * in it has arrived (files/output.h). */
#include "foundation/base/mem.h"
#include "storage/files/agent.h"
#include "storage/files/output.h"
#include "cluster/worker/errands.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

struct delivery {
    struct errand errand;
    struct attempt *attempt; /* NULL: it is gone */
    struct ei_far_output output;
    char *user;
    uint64_t session;
    bool super, under_way, failed;
    Eider__V1__TaskEvent *event; /* of the task, once it has ended */
    struct ei_error error;
};

static void release(struct delivery *d) {
    if (d->output.local != NULL)
        ei_worker_remove_tree_later(d->errand.w, d->output.local);
    if (d->event != NULL)
        eider__v1__task_event__free_unpacked(d->event, NULL);
    free(d->output.target);
    free(d->user);
    free(d);
}

static void run(struct errand *x) {
    struct delivery *d = (struct delivery *)x;
    struct ei_far *f = ei_agent_take(x->w->agent,
                                     (struct ei_agent_user){d->user, d->super, d->session}),
                  *own =
                      ei_agent_take(x->w->agent, (struct ei_agent_user){d->user, true, d->session});
    int rc = d->event == NULL ? ei_far_output_check(f, own, &d->output, &d->error)
                              : ei_far_output_send(f, own, &d->output, &d->error);
    d->failed = ei_agent_give(f, ei_agent_give(own, rc)) != 0;
}

static void done(struct errand *x) {
    struct delivery *d = (struct delivery *)x;
    struct worker *w = x->w;
    struct ei_error e = d->error;
    d->under_way = false;
    if (d->attempt == NULL) {
        release(d);
        return;
    }
    if (d->event == NULL) {
        ei_worker_input_came(w, d->attempt, d->failed ? &e : NULL);
        return;
    }
    d->attempt->delivery = NULL;
    if (d->failed)
        ei_worker_attempt_failed(w, d->attempt, &e, false);
    else
        ei_worker_attempt_finished(w, d->attempt, d->event);
    release(d);
    ei_worker_pump(w);
}

static void start(struct delivery *d) {
    d->under_way = true;
    ei_errand_start(&d->errand);
}

void ei_delivery_plan(struct worker *w, struct attempt *a) {
    const Eider__V1__StageSpec *spec = a->stage->spec;
    const Eider__V1__Command *c = spec->command;
    const Eider__V1__RecordTask *r = spec->records;
    const char *target = spec->files != NULL ? spec->files->directory
                         : r != NULL         ? r->output_directory
                         : c != NULL         ? c->output_directory
                                             : "";
    if (!ei_is_far(target))
        return;
    struct delivery *d = a->delivery = ei_malloc(sizeof *d);
    *d = (struct delivery){{w, run, done},
                           a,
                           {.kind = c == NULL   ? EI_OUTPUT_ROWS
                                    : r == NULL ? EI_OUTPUT_DIRECTORY
                                    : r->step == EIDER__V1__RECORD_STEP__RECORD_COMMIT
                                        ? EI_OUTPUT_ALL_PARTS
                                        : EI_OUTPUT_PART,
                            .job = a->id.job,
                            .stage = a->id.stage,
                            .task = a->id.task,
                            .attempt = a->id.attempt,
                            .parts = r != NULL ? r->parts : 0},
                           ei_strdup(a->stage->job->user),
                           a->stage->session,
                           c != NULL && c->superuser};
    (void)snprintf(d->output.part_suffix, sizeof d->output.part_suffix, "%s",
                   r != NULL ? r->part_suffix : "");
    d->output.target =
        d->output.kind == EI_OUTPUT_DIRECTORY && c->numbered_output
            ? ei_asprintf("%s/%" PRId64, target, ei_command_index(c, a->split, a->id.task))
            : ei_strdup(target);
    if (d->output.kind == EI_OUTPUT_DIRECTORY) { /* no program runs in vain */
        a->inputs_pending++;
        start(d);
    }
}

char *ei_delivery_directory(const struct worker *w, const struct attempt *a) {
    char *parent =
        a->runner != NULL ? ei_strdup(a->runner->directory) : ei_worker_job_path(w, a->stage->job);
    free(a->delivery->output.local); /* after a probe */
    a->delivery->output.local = ei_asprintf("%s/%" PRIu64 "-%u-%u-%u.out", parent, a->id.job,
                                            a->id.stage, a->id.task, a->id.attempt);
    free(parent);
    return a->delivery->output.local;
}

bool ei_delivery_begin(struct attempt *a, const Eider__V1__TaskEvent *event) {
    if (a->delivery == NULL)
        return false;
    a->delivery->event = ei_message_copy(&event->base);
    start(a->delivery);
    return true;
}

bool ei_delivery_is_under_way(const struct attempt *a) {
    return a->delivery != NULL && a->delivery->event != NULL;
}

void ei_delivery_end(struct attempt *a) {
    if (a->delivery != NULL && a->delivery->under_way) {
        a->delivery->attempt = NULL;
        a->delivery->output.unwanted = true;
    } else if (a->delivery != NULL) {
        release(a->delivery);
    }
    a->delivery = NULL;
}
