/* The command line: one table of commands (commands.c), one parser, over REST only. */
#ifndef EIDER_CLI_CLI_H
#define EIDER_CLI_CLI_H

#include "cli/cluster_files.h"
#include "base/buf.h"
#include "base/error.h"
#include "http/http.h"

#include <json-c/json.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define EI_CLI_OPTIONS_MAX 40
#define EI_CLI_PARAMS_MAX 100 /* of a statement, by number */
#define EI_CLI_GIVEN_MAX 1000

struct ei_cli_option {
    const char *name;     /* long name, without dashes */
    char letter;          /* short form, 0 = none */
    const char *argument; /* name of its value for the help, NULL = a switch */
    const char *help;
};

struct ei_cli;
struct ei_command {
    const char *name;                    /* "up", or noun and verb: "job list" */
    const char *arguments;               /* for the help: "[SQL]" */
    const char *summary;                 /* one line */
    const char *details;                 /* more help text, or NULL */
    const struct ei_cli_option *options; /* ends with a NULL name; NULL = only the common ones */
    int max_arguments; /* -1 = any number; -2 = likewise, with options between them up to -- */
    int (*run)(struct ei_cli *c); /* returns the exit code */
};
extern const struct ei_command EI_COMMANDS[]; /* ends with a NULL name */

/* One parsed command line. */
struct ei_cli {
    const struct ei_command *command;
    const char *values[EI_CLI_OPTIONS_MAX]; /* by index into command->options; "" for a switch */
    const char *data_dir, *output;          /* common options, NULL if not given */
    struct ei_cli_given {
        const char *option, *value;
    } given[EI_CLI_GIVEN_MAX]; /* all options of the command, in order */
    size_t given_count;
    bool quiet;
    int argc; /* positional arguments */
    char **argv;
    int dashes;     /* so many of them stood before --; -1: there was none */
    int more_count; /* behind them: names that belong to --each-file or --each-line (program.c) */
};

/* ---- parse.c; all return the exit code ---- */
int ei_cli_run(const struct ei_command *command, int argc, char **argv); /* what follows its name */
int ei_cli_find_and_run(int argc, char **argv);
/* Another command as a part of this one, quietly; the words end with NULL. */
int ei_cli_call(const char *data_dir, const char *const *words);

/* The value of an option, NULL if it was not given. The name must be in the command's table. */
const char *ei_cli_get(const struct ei_cli *c, const char *option);
/* One value after the other of an option that may be given often; *at begins with 0. */
const char *ei_cli_each(const struct ei_cli *c, const char *option, size_t *at);
/* A whole number in [least, most]; default if not given. -1 and a printed sentence if it is none.
 */
int ei_cli_number(const struct ei_cli *c, const char *option, long least, long most, long fallback,
                  long *out);

/* "4GB", "512MiB", "1073741824" -> bytes. All units are powers of two. 0 if it is no size. */
uint64_t ei_cli_size(const char *text);

/* Prints "eider: SENTENCE" on stderr and returns the code's exit status. */
int ei_cli_fail(const struct ei_error *e);
int ei_cli_usage(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/* What their sentences are about, like "eider.yaml:7", until it is NULL again; borrowed. */
void ei_cli_about(const char *place);

/* The data directory: --data-dir, EIDER_DATA_DIR, ~/.eider; absolute. The caller frees. */
char *ei_cli_data_dir(const struct ei_cli *c);

/* ---- talking to a cluster (connect.c, client_file.c) ---- */
struct ei_masters;          /* rpc/address.h */
struct ei_cluster_address { /* from client.json; release with ei_cluster_address_release */
    struct ei_masters *masters, *gateways; /* at: the one that is asked */
    char *token, *ca, *ui;                 /* ui: NULL where it is not on this machine */
    char *spark;                           /* for programs of PySpark on this machine, or NULL */
    char *data_dir;
    bool connected;      /* by `eider connect`: the addresses are kept true */
    uint64_t timeout_ms; /* of a request to the master, 0 = the usual */
};
/* EI_UNREACHABLE and a sentence if no cluster was started in this directory, or connected to;
 * EI_UNAUTHENTICATED if only processes of this machine belong to one. */
int ei_cluster_find(const char *data_dir, struct ei_cluster_address *out, struct ei_error *e);
/* The same in the command's own data directory. */
int ei_cli_cluster(const struct ei_cli *c, struct ei_cluster_address *out, struct ei_error *e);
void ei_cluster_address_release(struct ei_cluster_address *a);
const char *ei_cluster_master(const struct ei_cluster_address *a); /* the one that is asked */
/* For another thread. */
void ei_cluster_address_copy(const struct ei_cluster_address *a, struct ei_cluster_address *out);
/* A process that its supervisor is restarting is waited for, a few seconds. */
int ei_cluster_open(const struct ei_cluster_address *a, bool gateway, struct ei_http_client **out,
                    struct ei_error *e);
/* This one is there, but of no use now. */
void ei_cluster_next_gateway(const struct ei_cluster_address *a);
/* By which the masters know a client whose requests may come twice. */
uint64_t ei_cluster_client_number(void);
/* One request to the master whose answer is JSON. An answer with an error status becomes *e. */
int ei_cluster_json(const struct ei_cluster_address *a, const char *method, const char *path,
                    struct json_object **out, struct ei_error *e);
/* A GET about something that goes on while no master leads: that is waited for, a while. */
int ei_cluster_follow(const struct ei_cluster_address *a, const char *path,
                      struct json_object **out, struct ei_error *e);
/* The same with a body (or NULL), and to a gateway too. */
int ei_cluster_send(const struct ei_cluster_address *a, bool gateway, const char *method,
                    const char *path, const char *body, struct json_object **out,
                    struct ei_error *e);
/* Any request whose answer is wanted whole; one master after the other until one knows a leader. */
struct ei_cluster_call {
    const char *method, *path, *type;
    const void *sent; /* or NULL */
    size_t len, most; /* most: bytes of the answer, 0 = the usual */
    bool gateway;
};
int ei_cluster_call(const struct ei_cluster_address *a, const struct ei_cluster_call *c,
                    struct ei_buf *answer, struct ei_error *e);

/* ---- printing (print.c) ---- */
enum ei_output { EI_OUTPUT_TABLE, EI_OUTPUT_JSON, EI_OUTPUT_CSV };
int ei_cli_output(const struct ei_cli *c, enum ei_output *out); /* -1 and a sentence if unknown */
/* A table of text cells; cells NULL print as NULL. Keeps copies. */
struct ei_table {
    char **cells; /* row by row, `columns` each; the first row is the header */
    bool *right;  /* align right, by column */
    size_t columns, count, capacity;
    bool goes_on; /* its header was printed with earlier rows */
};
void ei_table_init(struct ei_table *t, size_t columns);
void ei_table_release(struct ei_table *t);
void ei_table_cell(struct ei_table *t, const char *text, size_t len); /* text NULL = NULL */
void ei_table_puts(struct ei_table *t, const char *text);
void ei_table_print(const struct ei_table *t, enum ei_output form);
void ei_csv_cell(struct ei_buf *b, const char *text, size_t len, char before);

/* ---- commands ---- */
int ei_cmd_up(struct ei_cli *c);
int ei_cmd_down(struct ei_cli *c);
int ei_cmd_config_check(struct ei_cli *c);
int ei_cmd_config_show(struct ei_cli *c);
int ei_cmd_config_apply(struct ei_cli *c);
int ei_cmd_join(struct ei_cli *c);
int ei_cmd_leave(struct ei_cli *c);
int ei_cmd_job_export(struct ei_cli *c);
int ei_cmd_job_stacks(struct ei_cli *c);
int ei_cmd_job_profile(struct ei_cli *c);
int ei_cmd_store_create(struct ei_cli *c);
int ei_cmd_store_move(struct ei_cli *c);
int ei_cmd_store_report(struct ei_cli *c);
int ei_cmd_store_check(struct ei_cli *c);
int ei_cmd_store_balance(struct ei_cli *c);
int ei_cmd_store_webhdfs(struct ei_cli *c);
int ei_cmd_spark(struct ei_cli *c);
int ei_cmd_status(struct ei_cli *c);
int ei_cmd_report(struct ei_cli *c);
int ei_cmd_doctor(struct ei_cli *c);
int ei_cmd_sql(struct ei_cli *c);
int ei_cmd_explain(struct ei_cli *c);
int ei_cmd_job_list(struct ei_cli *c);
int ei_cmd_job_show(struct ei_cli *c);
int ei_cmd_job_cancel(struct ei_cli *c);
int ei_cmd_job_submit(struct ei_cli *c);
int ei_cmd_job_wait(struct ei_cli *c);
int ei_cmd_job_result(struct ei_cli *c);
int ei_cmd_job_retry(struct ei_cli *c);
int ei_cmd_run(struct ei_cli *c);
int ei_cmd_submit(struct ei_cli *c);
int ei_cmd_hadoop(struct ei_cli *c);
int ei_cmd_mapreduce(struct ei_cli *c);
int ei_cmd_logs(struct ei_cli *c);
int ei_cmd_why(struct ei_cli *c);
int ei_cmd_queue_create(struct ei_cli *c);
int ei_cmd_queue_set(struct ei_cli *c);
int ei_cmd_queue_list(struct ei_cli *c);
int ei_cmd_queue_remove(struct ei_cli *c);
int ei_cmd_user_set(struct ei_cli *c);
int ei_cmd_group_set(struct ei_cli *c);
int ei_cmd_group_list(struct ei_cli *c);
int ei_cmd_user_list(struct ei_cli *c);
int ei_cmd_auth_can(struct ei_cli *c);
int ei_cmd_auth_list(struct ei_cli *c);
int ei_cmd_auth_policy(struct ei_cli *c);
int ei_cmd_auth_group(struct ei_cli *c);
int ei_cmd_auth_grant(struct ei_cli *c);
int ei_cmd_auth_revoke(struct ei_cli *c);
int ei_cmd_auth_owner(struct ei_cli *c);
int ei_cmd_node_list(struct ei_cli *c);
int ei_cmd_node_cordon(struct ei_cli *c);
int ei_cmd_node_drain(struct ei_cli *c);
int ei_cmd_node_resume(struct ei_cli *c);
int ei_cmd_node_remove(struct ei_cli *c);
int ei_cmd_admin_backup(struct ei_cli *c);
int ei_cmd_admin_restore(struct ei_cli *c);
int ei_cmd_admin_state(struct ei_cli *c);
int ei_cmd_process(struct ei_cli *c); /* only for the help: main.c starts these */
int ei_cmd_cluster_init(struct ei_cli *c);
int ei_cmd_cluster_deploy(struct ei_cli *c);
int ei_cmd_cluster_renew_ca(struct ei_cli *c);
int ei_cmd_connect(struct ei_cli *c);
int ei_cmd_disconnect(struct ei_cli *c);
int ei_cmd_user_add(struct ei_cli *c);
int ei_cmd_user_remove(struct ei_cli *c);
int ei_cmd_user_password(struct ei_cli *c);
int ei_cmd_token_list(struct ei_cli *c);
int ei_cmd_token_remove(struct ei_cli *c);
int ei_cmd_master_add(struct ei_cli *c);
int ei_cmd_node_add(struct ei_cli *c);
int ei_cmd_master_list(struct ei_cli *c);
int ei_cmd_master_remove(struct ei_cli *c);
int ei_cmd_master_promote(struct ei_cli *c);
int ei_cmd_master_transfer(struct ei_cli *c);
int ei_cmd_disk(struct ei_cli *c);
int ei_cmd_audit(struct ei_cli *c);
int ei_cmd_usage(struct ei_cli *c);
int ei_cmd_alert_create(struct ei_cli *c);
int ei_cmd_alert_list(struct ei_cli *c);
int ei_cmd_alert_notify(struct ei_cli *c);
int ei_cmd_alert_silence(struct ei_cli *c);
int ei_cmd_alert_remove(struct ei_cli *c);
int ei_cmd_cron_add(struct ei_cli *c);
int ei_cmd_cron_list(struct ei_cli *c);
int ei_cmd_cron_remove(struct ei_cli *c);
int ei_cmd_kv_put(struct ei_cli *c);
int ei_cmd_kv_get(struct ei_cli *c);
int ei_cmd_kv_delete(struct ei_cli *c);
int ei_cmd_kv_list(struct ei_cli *c);
int ei_cmd_kv_watch(struct ei_cli *c);
int ei_cmd_kv_txn(struct ei_cli *c);
int ei_cmd_kv_push(struct ei_cli *c);
int ei_cmd_kv_pop(struct ei_cli *c);
int ei_cmd_lock(struct ei_cli *c);
int ei_cmd_elect(struct ei_cli *c);
int ei_cmd_barrier(struct ei_cli *c);
int ei_cmd_table_list(struct ei_cli *c);
int ei_cmd_bench_tasks(struct ei_cli *c);
int ei_cmd_bench_exchange(struct ei_cli *c);
int ei_cmd_bench_kv(struct ei_cli *c);
int ei_cmd_version(struct ei_cli *c);
int ei_cmd_completion(struct ei_cli *c);
int ei_cmd_help(struct ei_cli *c);

/* ---- a local cluster (local.c) ---- */
#define EI_CLI_SPARK_PORT 15002 /* where its clients look */
struct ei_local_options {
    const char *data_dir;
    long masters;                   /* 0 = as many as there were, or one */
    long workers, cores_per_worker; /* 0 = by the machine */
    long workers_before;            /* of `eider up`: more are not lost, but not wanted any more */
    uint64_t memory_per_worker_bytes;
    long port, ui_port; /* 0 = any */
    const char *host;   /* that other machines reach this one at; NULL = as before, or none */
    bool die_with_parent;
    /* "--worker-arg", ARGUMENT, "--master-arg", ... for the processes themselves; borrowed */
    const char *args[2 * EI_LOCAL_ARGS_MAX];
    size_t arg_count;
};
/* Starts a detached supervisor and waits until the cluster is ready. */
int ei_local_start(const struct ei_local_options *o, struct ei_error *e);
/* Stops every process that cluster.json of the directory lists. EI_NOT_FOUND if none runs. */
int ei_local_stop(const char *data_dir, struct ei_error *e);
/* Does any process of the directory's cluster live? */
bool ei_local_runs(const char *data_dir);
/* Does its supervisor? */
bool ei_local_supervised(const char *data_dir);
int ei_supervisor_main(int argc, char **argv);

#endif
