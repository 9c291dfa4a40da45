/* The options of the commands, for their table in commands.c alone. */
#ifndef EIDER_CLI_COMMANDS_OPTIONS_H
#define EIDER_CLI_COMMANDS_OPTIONS_H

#include "cli/cli.h"

static const struct ei_cli_option UP_OPTIONS[] = {
    {"masters", 0, "N",
     "1, 3 or 5: of 3 one may die, of 5 two (default: as many as it had, else 1)"},
    {"workers", 0, "N", "number of workers (default 1)"},
    {"cores-per-worker", 0, "C", "task slots of each worker (default: all cores, shared out)"},
    {"memory-per-worker", 0, "SIZE",
     "memory for tasks of each worker, e.g. 4GB (default: 60% of RAM, "
     "shared out)"},
    {"min-disk-free", 0, "SIZE",
     "a worker with less free disk takes no new work (default: 1GiB, or "
     "5% of the disk)"},
    {"min-memory-free", 0, "SIZE", "the same for memory of the machine (default: 512MiB, or 5%)"},
    {"task-log-quota", 0, "SIZE",
     "each worker keeps so much of programs' logs (default: 10% of its disk, at most 10GB)"},
    {"disk-quota", 0, "SIZE",
     "exchange files of each worker, e.g. 50GB (default: 90% of what the "
     "disk has)"},
    {"port", 0, "P", "port of the master's RPC and REST (default: any free one)"},
    {"gateway-port", 0, "P", "port of the gateway, for SQL (default: any free one)"},
    {"ui-port", 0, "P", "port of the web page (default: any free one)"},
    {"label", 0, "LIST", "labels of the workers, or worker-2:ssd of one of them"},
    {"resource", 0, "LIST", "named resources of each worker: gpu=2,license=0.5; or worker-1:gpu=2"},
    {"executor-idle", 0, "D", "then the executor of a user without tasks stops (default 60s)"},
    {"job-share", 0, "PERCENT",
     "of the cores, that one job may hold while others wait (default 80)"},
    {"heartbeat", 0, "D", "how often workers and gateways say that they live (default 1s)"},
    {"heartbeat-timeout", 0, "D", "a worker that is silent for so long is lost (default 5s)"},
    {"reconnect-grace", 0, "D",
     "how long one may come back whose connection broke (default 1s; a fifth when it closed it)"},
    {"zookeeper-port", 0, "N",
     "speak ZooKeeper's protocol, too, to programs of this machine (usually 2181)"},
    {"zookeeper-tls-port", 0, "N", "the same over TLS, for clients with a certificate"},
    {"spark-port", 0, "N", "of programs of PySpark on this machine (default 15002; 0 = none)"},
    {NULL, 0, NULL, NULL},
};

#define SERVICE_OPTION                                                                             \
    {                                                                                              \
        "service", 0, "yes|no",                                                                    \
            "come back with the machine (default: for root, where systemd runs and no data "       \
            "directory is named)"                                                                  \
    }

static const struct ei_cli_option JOIN_OPTIONS[] = {
    {"name", 0, "NAME", "its name in the cluster (default: the machine's)"},
    {"cores", 0, "C", "task slots of the worker here (default: all cores)"},
    {"memory", 0, "SIZE", "memory for its tasks, e.g. 4GB (default: half of the machine's)"},
    {"label", 0, "LABEL", "for jobs that ask for it; may be given several times"},
    {"resource", 0, "NAME=N", "that tasks can ask for, such as gpu=2; likewise"},
    {"listen", 0, "HOST:PORT", "of the worker (default: a free port)"},
    {"master-listen", 0, "HOST:PORT", "of the master (default: port 7700)"},
    {"gateway-listen", 0, "HOST:PORT", "of the gateway (default: port 7701)"},
    SERVICE_OPTION,
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option INIT_OPTIONS[] = {
    SERVICE_OPTION,
    {"address", 0, "HOST",
     "how the others reach this machine (default: its address in the network)"},
    {"port", 0, "P", "port of the master (default 7700)"},
    {"gateway-port", 0, "P", "port of the gateway (default 7701)"},
    {"cores", 0, "C", "task slots of the worker here (default: all cores)"},
    {"memory", 0, "SIZE", "memory for its tasks, e.g. 4GB (default: 60% of RAM)"},
    {"spark-port", 0, "N", "of programs of PySpark (default 15002; 0 = none)"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option DEPLOY_OPTIONS[] = {
    {"ssh-config", 'F', "FILE", "ssh's settings: ports, keys, accounts (default: your own)"},
    {"dir", 0, "DIR", "where it lies there (default: /opt/eider for root, else ~/.eider/deploy)"},
    {"stop", 0, NULL, "end what it started there; all files stay"},
    {NULL, 0, NULL, NULL},
};

#define PROCESS_OPTION_LIST                                                                        \
    {"join", 0, "TOKEN", "what the cluster's command printed; needed once. -: from the input"},    \
        {"join-file", 0, "FILE", "read it from a file"},                                           \
        {"name", 0, "NAME", "its name in the cluster (default: the machine's)"}, {                 \
        "listen", 0, "HOST:PORT", "where the others reach it (default: this machine's address)"    \
    }

static const struct ei_cli_option PROCESS_OPTIONS[] = {
    PROCESS_OPTION_LIST,
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option MASTER_OPTIONS[] = {
    PROCESS_OPTION_LIST,
    {"zookeeper-port", 0, "N", "speak ZooKeeper's protocol, too, to programs of this machine"},
    {"zookeeper-tls-port", 0, "N", "the same over TLS, for clients with a certificate"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option WORKER_OPTIONS[] = {
    PROCESS_OPTION_LIST,
    {"cores", 0, "C", "task slots (default: all cores)"},
    {"memory", 0, "BYTES", "memory for tasks (default: half of the machine's)"},
    {"label", 0, "LABEL", "for jobs that ask for it; may be given several times"},
    {"resource", 0, "NAME=N", "that tasks can ask for, such as gpu=2; likewise"},
    {"slurm", 0, NULL,
     "in a job of Slurm: name, cores and memory are those that it gave this node"},
    {"accounts", 0, "FILE", "whose queries and programs run as whom: lines USER ACCOUNT"},
    {"tables-dir", 0, "DIR",
     "of the cluster's own tables, if they lie on a disk that machines share"},
    {NULL, 0, NULL, NULL},
};

#define ADD_OPTION_LIST                                                                            \
    {"valid", 0, "D", "how long the command can be used (default 1h)"}, {                          \
        "uses", 0, "N", "by how many processes, or machines (default 1; 0 = any number)"           \
    }

static const struct ei_cli_option NODE_ADD_OPTIONS[] = {
    ADD_OPTION_LIST,
    {"machine", 0, NULL, "for `eider join`: a worker and a gateway that stay, and a ticket"},
    {"user", 0, "NAME", "whose ticket that is (default: node)"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option WEBHDFS_OPTIONS[] = {
    {"port", 0, "LIST", "of 127.0.0.1 (default 9870)"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option PROFILE_OPTIONS[] = {
    {"for", 0, "D", "how long it is watched: 500ms, 10s (default 2s, at most 20s)"},
    {"folded", 0, NULL, "a line for each stack, as tools for flame graphs read them"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option ADD_OPTIONS[] = {
    ADD_OPTION_LIST,
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option BACKUP_OPTIONS[] = {
    {"with-keys", 0, NULL, "also tickets and the authority's key, under a passphrase"},
    {"passphrase-file", 0, "FILE", "where the passphrase is (default: standard input)"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option RENEW_OPTIONS[] = {
    {"forget-earlier", 0, NULL,
     "make no other one, but trust earlier ones no more: their keys may be in wrong hands"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option CONNECT_OPTIONS[] = {
    {"file", 'f', "FILE", "read the ticket from a file, - for standard input"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option USER_ADD_OPTIONS[] = {
    {"role", 0, "read|submit|admin", "what the person may do (default submit)"},
    {"valid", 0, "D", "how long the ticket is good: 12h, 90d (default 365d; 0 = without an end)"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option SQL_OPTIONS[] = {
    {"file", 'f', "FILE", "read the SQL from a file, - for standard input"},
    {"param", 'p', "NAME=VALUE", "value of $NAME in the SQL; may be given several times"},
    {"timeout", 0, "SECONDS", "cancel the query after so long"},
    {"no-progress", 0, NULL, "no progress line on a terminal"},
    {"fresh", 0, NULL, "do all the work, also what earlier queries have done"},
    {"queue", 0, "NAME", "the queue that it runs in (default: default)"},
    {"priority", 0, "N", "higher goes first in its queue (default 0)"},
    {"max-cores", 0, "N", "hold at most so many cores at a time"},
    {"cores", 0, "N", "cores of each task (default 1)"},
    {"memory", 0, "SIZE", "memory of each task (default: a fair part of the worker's)"},
    {"need", 0, "LIST", "named resources of each task: gpu=0.5,license=1"},
    {"label", 0, "LIST", "run only on workers with these labels, and without !these"},
    {"place", 0, "spread|pack", "onto the emptiest workers (default), or onto the fullest"},
    {"gang", 0, NULL, "the tasks of a stage start all together or not at all"},
    {"near", 0, "LIST", "workers (or host ids) that its tasks prefer, one after the other"},
    {"near-wait", 0, "D", "how long they wait for room there (default 300ms)"},
    {"user", 0, "NAME", "run as another user (administrators only)"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option SUBMIT_OPTIONS[] = {
    {"file", 'f', "FILE", "read the SQL from a file, - for standard input"},
    {"name", 0, "TEXT", "name of the job (default: its SQL)"},
    {"queue", 0, "NAME", "the queue that it runs in (default: default)"},
    {"priority", 0, "N", "higher goes first in its queue (default 0)"},
    {"after", 0, "LIST", "start after other jobs: ok:7, end:7 or fail:7, comma separated"},
    {"begin", 0, "TIME", "not before: +10m, 18:00 or '2026-12-24 18:00'"},
    {"time-limit", 0, "D", "cancel it when it has run for so long, e.g. 90s, 5m, 2h"},
    {"task-time-limit", 0, "D", "a task that runs longer is started again"},
    {"max-cores", 0, "N", "hold at most so many cores at a time"},
    {"max-memory", 0, "SIZE", "hold at most so much memory at a time"},
    {"cores", 0, "N", "cores of each task (default 1)"},
    {"memory", 0, "SIZE", "memory of each task (default: a fair part of the worker's)"},
    {"need", 0, "LIST", "named resources of each task: gpu=0.5,license=1"},
    {"label", 0, "LIST", "run only on workers with these labels, and without !these"},
    {"place", 0, "spread|pack", "onto the emptiest workers (default), or onto the fullest"},
    {"gang", 0, NULL, "the tasks of a stage start all together or not at all"},
    {"near", 0, "LIST", "workers (or host ids) that its tasks prefer, one after the other"},
    {"near-wait", 0, "D", "how long they wait for room there (default 300ms)"},
    {"keep", 0, "D", "keep the result so long unless it is fetched (default 1d)"},
    {"user", 0, "NAME", "run as another user (administrators only)"},
    {NULL, 0, NULL, NULL},
};

/* How a program is run: of `run` and `submit`. */
#define PROGRAM_OPTIONS                                                                            \
    {"name", 0, "TEXT", "name of the job (default: its command)"},                                 \
        {"queue", 0, "NAME", "the queue that it runs in (default: default)"},                      \
        {"priority", 0, "N", "higher goes first in its queue (default 0)"},                        \
        {"cores", 0, "N", "cores of each task (default 1)"},                                       \
        {"memory", 0, "SIZE", "memory of each task; it is ended when it uses more"},               \
        {"need", 0, "LIST", "named resources of each task: gpu=0.5,license=1"},                    \
        {"label", 0, "LIST", "run only on workers with these labels, comma separated"},            \
        {"max-cores", 0, "N", "hold at most so many cores at a time"},                             \
        {"time-limit", 0, "D", "cancel the job when it has run for so long, e.g. 90s, 5m, 2h"},    \
        {"task-time-limit", 0, "D", "end a task that runs longer; it counts as failed"},           \
        {"retries", 0, "N", "start a task again so often when it fails (default 0)"},              \
        {"after", 0, "LIST", "start after other jobs: ok:7, end:7 or fail:7, comma separated"},    \
        {"begin", 0, "TIME", "not before: +10m, 18:00 or '2026-12-24 18:00'"},                     \
        {"env", 0, "NAME=VALUE", "a variable of its environment; without =VALUE: as it is here"},  \
        {"inherit-env", 0, NULL, "all variables of this environment"},                             \
        {"cwd", 0, "DIR", "work in this directory (default: one of the task's own)"},              \
        {"output-dir", 0, "DIR", "$EIDER_OUTPUT_DIR becomes this when the task has succeeded"},    \
        {"idempotent", 0, NULL, "a second attempt may run beside a slow one"},                     \
        {"kill-after", 0, "D", "from SIGTERM to SIGKILL when it is stopped (default 5s)"},         \
        {"log-limit", 0, "SIZE", "keep so much of stdout and of stderr (default 64MB)"},           \
        {"file-limit", 0, "SIZE", "it may write no larger file"},                                  \
        {"open-files", 0, "N", "it may have so many files open (default 4096)"}, {                 \
        "user", 0, "NAME", "run as another user (administrators only)"                             \
    }

static const struct ei_cli_option RUN_OPTIONS[] = {
    PROGRAM_OPTIONS,
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option PROGRAM_SUBMIT_OPTIONS[] = {
    {"array", 0, "RANGES", "a task for each number: 1-100, 1,5,9-20:2; %N: N at a time"},
    {"each-line", 0, "FILE", "a task for each line of a file, - for standard input"},
    {"each-file", 0, "PATTERN", "a task for each file that matches"},
    {"spark", 0, NULL, "a program of PySpark: SPARK_REMOTE leads it to this cluster"},
    PROGRAM_OPTIONS,
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option MAPREDUCE_OPTIONS[] = {
    {"input", 'i', "FILES", "a file, a directory or a pattern; may be given often"},
    {"output", 0, "DIR", "directory for the output, which may not exist yet"},
    {"map", 'm', "PROGRAM", "reads lines, prints KEY<tab>VALUE (default: lines stay as they are)"},
    {"combine", 0, "PROGRAM", "reduces what one mapper printed, before it is sent"},
    {"reduce", 'r', "PROGRAM", "reads KEY<tab>VALUE sorted by key, prints the output"},
    {"plugin", 'p', "FILE", "a library of eider/task.h that does all of this instead of programs"},
    {"reducers", 'n', "N", "number of reducers, and of files (default: by the size; 0: none)"},
    {"sort", 0, NULL, "sort by key also without --reduce; without --map, all parts as a whole"},
    {"file", 'f', "FILE[#NAME]", "send a file along; programs find it beside them; often"},
    {"env", 0, "NAME=VALUE", "a variable of the programs; without =VALUE: as it is here; often"},
    {"separator", 't', "CHAR", "between key and value, and between fields (default: a tab)"},
    {"key-fields", 'k', "N", "the key is the first N fields (default 1)"},
    {"partition-by", 0, "FIELDS", "of the key, like '-k1,1': equal ones go to one reducer"},
    {"sort-by", 0, "FIELDS", "order of the keys, like '-k1,1 -k2,2nr'"},
    {"field-separator", 0, "CHAR", "between the fields of the key, if it is another one"},
    {"split-size", 0, "SIZE", "input of a mapper (default: by the size, at most 128MB)"},
    {"apart", 0, NULL, "a mapper reads one file: small ones are not put together"},
    {"sort-memory", 0, "SIZE",
     "memory of a mapper for sorting (default 256MB, or 40% of --memory)"},
    {"detach", 'd', NULL, "print the job's id and leave"},
    {"retries", 0, "N", "start a task again so often when it fails (default 1)"},
    {"name", 0, "TEXT", "name of the job"},
    {"queue", 0, "NAME", "the queue that it runs in (default: default)"},
    {"priority", 0, "N", "higher goes first in its queue (default 0)"},
    {"cores", 0, "N", "cores of each task (default 1)"},
    {"memory", 0, "SIZE", "memory of each task, with its program; it is ended when it uses more"},
    {"max-cores", 0, "N", "hold at most so many cores at a time"},
    {"label", 0, "LIST", "run only on workers with these labels, comma separated"},
    {"time-limit", 0, "D", "cancel the job when it has run for so long, e.g. 90s, 5m, 2h"},
    {"user", 0, "NAME", "run as another user (administrators only)"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option LOGS_OPTIONS[] = {
    {"follow", 'f', NULL, "go on until the program has ended; of processes: until Ctrl-C"},
    {"node", 0, "NAME", "what the master, gateway or worker of this name has logged itself"},
    {"all", 0, NULL, "the same of all processes of the cluster, in the order of time"},
    {"since", 0, "D", "with --node or --all: since so long ago: 90s, 5m, 7d (default 1h)"},
    {"grep", 0, "TEXT", "likewise: only lines with this text"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option AUDIT_OPTIONS[] = {
    {"since", 0, "TIME", "so long ago: 90s, 5m, 2h, 7d (default 1d)"},
    {"user", 0, "NAME", "only what this person did"},
    {"refused", 0, NULL, "only what was refused"},
    {"limit", 0, "N", "at most so many, the newest (default 1000)"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option USAGE_OPTIONS[] = {
    {"since", 0, "TIME", "of jobs that ended since then: 2h, 30d (default 7d)"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option RETRY_OPTIONS[] = {
    {"failed", 0, NULL, "only what has not succeeded"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option WAIT_OPTIONS[] = {
    {"timeout", 0, "SECONDS", "give up waiting after so long; the job goes on"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option QUEUE_CREATE_OPTIONS[] = {
    {"parent", 0, "NAME", "the queue that it is a part of (default: none)"},
    {"policy", 0, "fair|fifo", "users and jobs share, or jobs run one after the other"},
    {"weight", 0, "N", "its share among its siblings (default 1)"},
    {"min-cores", 0, "N", "guaranteed while it has work for them"},
    {"max-cores", 0, "N", "of all its tasks together, 0 = no limit"},
    {"max-memory", 0, "SIZE", "likewise"},
    {"max-running-jobs", 0, "N", "more wait, 0 = no limit"},
    {"max-waiting-jobs", 0, "N", "more are refused, 0 = no limit"},
    {"max-disk", 0, "SIZE", "of what its jobs keep on disks, 0 = no limit"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option CORDON_OPTIONS[] = {
    {"reason", 0, "TEXT", "shown in the list of nodes"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option DRAIN_OPTIONS[] = {
    {"deadline", 0, "D", "then what is left is made again elsewhere: 90s, 5m, 2h (default: none)"},
    {"reason", 0, "TEXT", "shown in the list of nodes"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option ALERT_OPTIONS[] = {
    {"for", 0, "D", "it must hold for so long: 30s, 2m, 1h (default: not at all)"},
    {"notify", 0, "PLACE", "webhook:URL, smtp:HOST/ADDRESS or exec:COMMAND; may be given often"},
    {"name", 0, "NAME", "what it is called (default: by what is measured)"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option SILENCE_OPTIONS[] = {
    {"for", 0, "D", "for so long: 30m, 8h, 7d (default 1h); 0s: it tells again"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option CRON_OPTIONS[] = {
    {"queue", 0, "NAME", "the queue that it runs in (default: default)"},
    {"priority", 0, "N", "higher goes first in its queue (default 0)"},
    {"user", 0, "NAME", "run as another user (administrators only)"},
    {NULL, 0, NULL, NULL},
};

#define LIMITS_OF_PEOPLE                                                                           \
    {"max-cores", 0, "N", "of all tasks of theirs together, 0 = no limit"},                        \
        {"max-memory", 0, "SIZE", "likewise"},                                                     \
        {"max-running-jobs", 0, "N", "more wait, 0 = no limit"},                                   \
        {"max-waiting-jobs", 0, "N", "more are refused, 0 = no limit"},                            \
        {"max-disk", 0, "SIZE", "of their tables and what jobs keep, 0 = no limit"},               \
        {"max-keys", 0, "N", "of keys that they make, 0 = no limit"},                              \
        {"max-key-bytes", 0, "SIZE", "of these keys' names and values, 0 = no limit"},             \
        {"max-requests", 0, "N", "a second, 0 = no limit"}, {                                      \
        NULL, 0, NULL, NULL                                                                        \
    }
static const struct ei_cli_option USER_OPTIONS[] = {
    {"weight", 0, "N", "the user's share inside every queue (default 1)"}, LIMITS_OF_PEOPLE};
static const struct ei_cli_option GROUP_OPTIONS[] = {LIMITS_OF_PEOPLE};

static const struct ei_cli_option JOB_LIST_OPTIONS[] = {
    {"limit", 0, "N", "at most so many, newest first (default 20)"},
    {"since", 0, "TIME", "that have run since: 2h, 7d, 18:00 or '2026-12-24 18:00'"},
    {"until", 0, "TIME", "that were submitted until then"},
    {"grep", 0, "TEXT", "with this text in the name or the error, in any case of letters"},
    {"state", 0, "waiting|running|succeeded|failed|cancelled", "only these"},
    {"queue", 0, "NAME", "only those of a queue"},
    {"user", 0, "NAME", "only those of a user"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option BENCH_TASKS_OPTIONS[] = {
    {"number", 'n', "N", "so many tasks (default 1000000, with --single 100000)"},
    {"single", 0, NULL, "every task is a job of its own"},
    {"in-flight", 0, "K", "with --single: so many jobs at a time (default 256)"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option BENCH_EXCHANGE_OPTIONS[] = {
    {"size", 0, "SIZE", "about so many bytes are exchanged (default 1GB)"},
    {NULL, 0, NULL, NULL},
};

/* The one list of commands. Help, and the check of what was typed, come from it. */
static const struct ei_cli_option KV_PUT_OPTIONS[] = {
    {"file", 'f', "FILE", "the value, - for standard input"},
    {"new", 0, NULL, "only if there is no such key"},
    {"version", 0, "N", "only if the key has this version"},
    {"sequential", 0, NULL, "put a number behind the name, and print it"},
    {"ttl", 0, "D", "it goes when it was not changed for so long: 30s, 5m"},
    {"session", 0, "ID", "it goes with this session"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option KV_GET_OPTIONS[] = {
    {"stale", 0, NULL, "do not ask the other masters first: it may be a little old"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option KV_DELETE_OPTIONS[] = {
    {"recursive", 'r', NULL, "with all keys below it"},
    {"version", 0, "N", "only if the key has this version"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option KV_LIST_OPTIONS[] = {
    {"recursive", 'r', NULL, "all below it, not only the next level"},
    {"values", 0, NULL, "show the values, too"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option KV_WATCH_OPTIONS[] = {
    {"recursive", 'r', NULL, "all below it, too"},
    {"after", 0, "N", "begin behind this revision (default: now)"},
    {"count", 0, "N", "end after so many events"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option KV_PUSH_OPTIONS[] = {
    {"file", 'f', "FILE", "the value, - for standard input"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option KV_POP_OPTIONS[] = {
    {"wait", 0, "D", "wait so long for one to come (default: not at all)"},
    {NULL, 0, NULL, NULL},
};

#define LEASE_OPTIONS                                                                              \
    {"timeout", 0, "D", "give up waiting after so long (default: never)"}, {                       \
        "session-timeout", 0, "D", "the others go on when this process is gone for so long (10s)"  \
    }

static const struct ei_cli_option LOCK_OPTIONS[] = {
    LEASE_OPTIONS,
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option ELECT_OPTIONS[] = {
    {"value", 0, "TEXT", "what the others see of this one (default: host and pid)"},
    LEASE_OPTIONS,
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option BENCH_KV_OPTIONS[] = {
    {"depth", 0, "LIST", "so many clients at a time (default 1,64,1024)"},
    {"seconds", 0, "N", "measure each for so long (default 3)"},
    {"reads", 0, NULL, "measure reads; the keys of an earlier run must be there"},
    {NULL, 0, NULL, NULL},
};

static const struct ei_cli_option HELP_OPTIONS[] = {
    {"man", 0, "DIR", "write the manual pages there: eider.1, eider-sql.1, ..."},
    {NULL, 0, NULL, NULL},
};

#endif
