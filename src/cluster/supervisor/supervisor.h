/* What the files of the supervisor share. */
#ifndef EIDER_SUPERVISOR_SUPERVISOR_H
#define EIDER_SUPERVISOR_SUPERVISOR_H

#include "cluster/client/cluster_files.h"
#include "foundation/base/buf.h"

#include <signal.h>
#include <stdint.h>

#define MASTERS_FILE "masters" /* "NAME RPC-PORT WEB-PORT", where there are several */
#define MASTERS_MAX 5
#define CHILDREN_MAX 1032
#define ARGS_MAX EI_LOCAL_ARGS_MAX
#define LINE_MAX_BYTES 4096

struct child {
    char role[16], name[32];
    pid_t pid; /* 0 = not running */
    uint64_t start_ticks;
    int ready_fd; /* -1 once the ready line was read */
    int rpc_port, ui_port;
    int spark_port; /* of the gateway; 0 = programs of PySpark are not served */
    char spark_argument[12];
    bool ready, removed; /* removed: a master that is no member any more */
    int64_t started_us, restart_us, backoff_us;
    struct ei_buf line;
};

struct supervisor {
    char *data_dir, *pki_dir, *tokens_path, *accounts_path, *socket_path;
    char *host;  /* address that all listen on */
    bool shared; /* processes on other machines may join: its identity stays */
    long masters, workers, cores, port, ui_port, gateway_port;
    long masters_asked; /* --masters; 0 = as many as it had */
    uint64_t memory_bytes;
    const char *worker_args[ARGS_MAX], *master_args[ARGS_MAX]; /* handed on as they are */
    size_t worker_arg_count, master_arg_count;
    const char *spark_port;  /* that the gateway is to open, or NULL */
    const char *thrift_port; /* likewise */
    bool throw_away;
    int up_fd; /* the waiting `eider up`, -1 once told */
    int lock_fd, signal_fd;
    char cluster_id[33], token[65];
    struct child *children; /* masters, the gateway, workers */
    size_t count;
    bool began; /* the masters have been up before, together */
    bool stopping;
};

/* ---- supervisor_files.c ---- */
void ei_supervisor_add(struct supervisor *s, const char *role, const char *name, long port,
                       long ui_port);
/* "127.0.0.1:4001,127.0.0.1:4002" of all masters but one, as far as their ports are known. */
char *ei_supervisor_masters(const struct supervisor *s, const struct child *but);
/* Several masters find each other again where they were. */
int ei_supervisor_add_masters(struct supervisor *s, struct ei_error *e);
int ei_supervisor_remember(const struct supervisor *s, struct ei_error *e);
/* What names the processes, and how clients reach them. */
int ei_supervisor_publish(struct supervisor *s, struct ei_error *e);
void ei_supervisor_unpublish(struct supervisor *s);
/* Is others' cluster to go on here, where does it listen? --host was given or is remembered. */
int ei_supervisor_host(struct supervisor *s, struct ei_error *e);
int ei_supervisor_identity(struct supervisor *s, struct ei_error *e);

#endif
