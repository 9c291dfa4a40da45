#include "base/mem.h"
#include "master/rights/may.h"
#include "master/show/show.h"
#include "master/show/why.h"

#include <stdlib.h>

static const struct ei_http_route table[] = {
    {"GET", "/v1/jobs", EI_ACCESS_READ, 0, ei_rest_jobs,
     "Jobs, newest first. ?limit=N (default 100), "
     "?state=waiting|running|succeeded|failed|cancelled, ?queue=, ?user=, ?text= (in the name or "
     "error), ?since_ms=, ?until_ms=. With \"next\" in the answer there may be more: ?after=NEXT"},
    {"POST", "/v1/jobs", EI_ACCESS_SUBMIT, 4096, ei_rest_submit,
     "Submits jobs: {\"kind\":\"bench\",\"tasks\":N}, \"jobs\":N for several. ?wait_ms=N: answers "
     "when "
     "all have ended; they are cancelled if the client goes away."},
    {"GET", "/v1/jobs/:id", EI_ACCESS_READ, 0, ei_rest_job,
     "One job: its SQL, plan, stages with figures, warnings, error, why it waits. ?wait_ms=N: "
     "answers when it has ended; with ?owner=1 it is cancelled if the client goes away.",
     .may = EI_MAY_READ, .thing = EI_THING_JOB},
    {"GET", "/v1/jobs/:id/why", EI_ACCESS_READ, 0, ei_rest_job_why,
     "Why the job waits, failed or is slow: sentences, and of each reason its code, the cause, and "
     "what to do (remedy).",
     .may = EI_MAY_READ, .thing = EI_THING_JOB},
    {"GET", "/v1/jobs/:id/stacks", EI_ACCESS_SUBMIT, 0, ei_rest_job_stacks,
     "What its running tasks do now, on 16 workers at most: of each its frames, the outermost "
     "first.",
     .may = EI_MAY_CHANGE, .thing = EI_THING_JOB},
    {"GET", "/v1/reasons", EI_ACCESS_READ, 0, ei_rest_reasons,
     "All causes that `why` names, each with its code, sentence and remedy."},
    {"GET", "/v1/jobs/:id/tasks", EI_ACCESS_READ, 0, ei_rest_job_tasks,
     "Tasks of one stage of a job. ?stage=N (default 0), ?limit=N (default 1000); of programs also "
     "?first=N, ?state=failed",
     .may = EI_MAY_READ, .thing = EI_THING_JOB},
    {"POST", "/v1/jobs/:id/cancel", EI_ACCESS_SUBMIT, 1024, ei_rest_job_cancel,
     "Cancels a job; one that has ended stays as it is. ", true, .may = EI_MAY_CHANGE,
     .thing = EI_THING_JOB},
    {"POST", "/v1/jobs/:id/retry", EI_ACCESS_SUBMIT, 1024, ei_rest_job_retry,
     "Submits a job of programs again; {\"failed\":true}: without what has succeeded. The answer "
     "is {\"job\":ID}.",
     .may = EI_MAY_WRITE, .thing = EI_THING_JOB},
};

static const struct ei_master_message messages[] = {{EI_MSG_FIND_TASK, ei_on_find_task}};

static void open_part(struct ei_master *m) {
    m->show = ei_calloc(1, sizeof *m->show);
}

static void look(struct ei_master *m, int64_t now_us) {
    (void)now_us;
    ei_why_sample(m);
}

static void release(struct ei_master *m) {
    free(m->show);
}

const struct ei_part ei_part_show = {.routes = table,
                                     .route_count = EI_ARRAY_LEN(table),
                                     .messages = messages,
                                     .message_count = EI_ARRAY_LEN(messages),
                                     .open = open_part,
                                     .look = look,
                                     .release = release};
