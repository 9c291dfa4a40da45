/* Options that several commands share, as members of a request's body. */
#ifndef EIDER_CLI_ORDER_H
#define EIDER_CLI_ORDER_H

#include "cli/cli.h"

#include <stdio.h>

/* Those options of the command's table that say how a statement is to run. -1 and a printed
 * sentence for a wrong one. */
int ei_cli_order(const struct ei_cli *c, struct json_object *body);
/* Those of a queue or user. */
int ei_cli_share(const struct ei_cli *c, struct json_object *body);
/* "90s", "5m", "500ms", "2h", "1d", "30" (seconds); -1 if it is none. */
int64_t ei_cli_duration_ms(const char *text);

/* Can other machines reach it? */
bool ei_cli_is_shared(const struct ei_cli *c);
/* "2h" (ago), "2026-12-24 18:00" or "18:00" (the last one), as Unix time; -1 if it is none. */
int64_t ei_cli_past_ms(const char *text);

/* 2 and a printed sentence where the cluster is for this machine only (cmd_cluster.c). */
int ei_cli_check_shared(const struct ei_cli *c);

/* The SQL of the argument, --file or standard input (cmd_sql.c). */
int ei_cli_read_sql(struct ei_cli *c, struct ei_buf *sql, struct ei_error *e);

/* ---- of commands that show an answer (ask.c) ---- */
typedef void (*ei_cli_show)(struct ei_cli *c, struct json_object *o, enum ei_output form);
/* Asks the master (or a gateway) and hands the answer to `show`. Returns the exit code. The body
 * may be NULL; it is put. */
int ei_cli_ask(struct ei_cli *c, bool gateway, const char *method, const char *path,
               struct json_object *body, ei_cli_show show);
char *ei_cli_path(const char *folder, const char *name, const char *verb); /* the caller frees */
/* The same of a POST to FOLDER/NAME/VERB, where NAME is the command's first argument. */
int ei_cli_change(struct ei_cli *c, const char *folder, const char *verb, struct json_object *body,
                  ei_cli_show show);
const char *ei_cli_text(struct json_object *o, const char *key);
int64_t ei_cli_int(struct json_object *o, const char *key);
void ei_cli_print_json(struct json_object *o);
/* The failed tasks of a job with their last lines. */
void ei_cli_failed_tasks(struct json_object *job, FILE *out);
/* On stderr, for who waits in front of a job that has not begun: why's sentence. */
void ei_cli_say_waits(const char *reason);
bool ei_cli_has_ended(struct json_object *job);
/* Its time limit ended it: exit code 124. */
bool ei_cli_timed_out(struct json_object *job);
/* Of a process in an answer of /v1/status; "" if it is not known. */
const char *ei_cli_version_of(struct json_object *status, struct json_object *process);
/* A line for each that has another one than this program; `before` stands before the first. */
void ei_cli_say_versions(struct json_object *status, const char *before);

void ei_cli_put_int(struct ei_table *t, int64_t n);
void ei_cli_bytes(struct ei_buf *out, int64_t n); /* "1.5 MB" */
void ei_cli_put_bytes(struct ei_table *t, int64_t n);
void ei_cli_put_day(struct ei_table *t, int64_t unix_ms); /* "2026-12-24"; 0: "-" */
/* "right" has an r or l for each column. */
void ei_cli_put_header(struct ei_table *t, const char *const *names, const char *right);
/* /v1/jobs/ID[suffix] of the only argument; NULL and a sentence if it is no job id. Owned. */
char *ei_cli_job_path(struct ei_cli *c, const char *suffix);
/* For JSON the whole answer, else the array `key` of o as a table: `row` puts one element. */
void ei_cli_show_list(struct json_object *o, const char *key, enum ei_output form,
                      const char *const *names, const char *right,
                      void (*row)(struct ei_table *t, struct json_object *item));

#endif
