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
    {"port", 0, "P", "port of the master (default 7700; gateways: 7701)"},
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

const struct ei_command EI_COMMANDS[] = {
    {"up", "", "start a cluster on this machine",
     "After `eider down` it is the same cluster: options stay in eider.yaml of the data directory, "
     "and\nan empty one (--label '') goes back to the default.\n",
     UP_OPTIONS, 0, ei_cmd_up},
    {"down", "", "stop the cluster that `up` started", NULL, NULL, 0, ei_cmd_down},
    {"status", "", "show the processes of the cluster", NULL, NULL, 0, ei_cmd_status},
    {"report", "", "show the cluster on one page: what is not well, processes, jobs, queues",
     "  eider report | mail -s 'the cluster' ops@example.org\n", NULL, 0, ei_cmd_report},
    {"doctor", "", "look for what is wrong with the cluster, and say what to do",
     "Asks each process, and each whom of the others it reaches: ports, names, clocks, disks, "
     "limits,\nversions and certificates. Exit code 1: something is wrong.\n",
     NULL, 0, ei_cmd_doctor},
    {"sql", "[SQL]", "run SQL and print the result",
     "The SQL comes from the argument, from --file or from standard input, on a terminal line by\n"
     "line; several statements are separated by semicolons. Tables are files:\n"
     "  eider sql \"SELECT carrier, count(*) FROM 'data/*.parquet' GROUP BY ALL\"\n"
     "  eider sql \"SELECT ip, count(*) AS n FROM read_access_log('logs/*.log.gz') GROUP BY ip\"\n"
     "Without a running cluster a throw-away one is started and removed again.\n",
     SQL_OPTIONS, 1, ei_cmd_sql},
    {"run", "-- PROGRAM ARGUMENTS", "run a program in the cluster, as if it ran here",
     "Its output comes as it is printed, standard input and signals go to it, and its exit code "
     "is\n"
     "returned (128 + N when signal N ended it).\n"
     "  eider run --memory 2GB -- ./simulate --seed 7\n",
     RUN_OPTIONS, -1, ei_cmd_run},
    {"submit", "FILE.yaml | -- PROGRAM ARGUMENTS",
     "start programs that go on by themselves; prints the job's id",
     "In an array {} stands for the task's number, line or file, which are also in\n"
     "EIDER_TASK_INDEX and EIDER_TASK_ITEM. A YAML file (- for standard input) holds steps\n"
     "that need each other.\n"
     "  eider submit --array 1-1000%50 -- ./simulate --seed {}\n"
     "  eider submit --each-file 'logs/*.gz' --retries 2 -- ./count {}\n"
     "  eider submit nightly.yaml\n"
     "  eider submit --spark app.py 2024\n",
     PROGRAM_SUBMIT_OPTIONS, -1, ei_cmd_submit},
    {"spark", "", "print how programs of PySpark connect", NULL, NULL, 0, ei_cmd_spark},
    {"mapreduce", "", "run programs over lines: map, sort by key, reduce",
     "  eider mapreduce --input 'logs/*.gz' --map ./m.py --reduce ./r.py --output out\n"
     "Any executables that read lines and print lines; a program with arguments, or a line of the "
     "shell, in\nquotes. Files here that it names are sent along. The output is part-00000, ... "
     "and "
     "_SUCCESS, all at once\nwhen the job has succeeded. docs/mapreduce.md has a tour.\n",
     MAPREDUCE_OPTIONS, 10000, ei_cmd_mapreduce},
    {"hadoop", "jar|fs|version ...", "Hadoop's own words for MapReduce and files",
     "  eider hadoop fs -put access.log logs/\n"
     "  eider hadoop jar hadoop-streaming.jar -input logs -output out -mapper m.py -reducer r.py "
     "-files m.py,r.py\nFor programs that call `hadoop`, a link of that name to eider is enough. "
     "docs/hadoop.md has all words.\n",
     NULL, -1, ei_cmd_hadoop},
    {"logs", "JOB[.INDEX]", "print what a job's programs printed, or what the processes logged",
     "JOB.INDEX is one task of an array, JOB.STEP and JOB.STEP.INDEX one of a job of steps.\n"
     "  eider logs --all --since 10m --grep worker-3 --follow\n",
     LOGS_OPTIONS, 1, ei_cmd_logs},
    {"explain", "[SQL]", "show how a query is split into stages", NULL, SQL_OPTIONS, 1,
     ei_cmd_explain},
    {"job list", "", "list jobs, newest first", NULL, JOB_LIST_OPTIONS, 0, ei_cmd_job_list},
    {"job export", "", "print all jobs that are kept, one line of JSON each",
     "  eider job export --since 7d > jobs.jsonl\n"
     "  eider sql \"SELECT user, count(*), avg(elapsed_ms) FROM 'jobs.jsonl' GROUP BY ALL\"\n",
     JOB_LIST_OPTIONS + 1, 0, ei_cmd_job_export},
    {"job stacks", "ID", "show what each running task of a job does now", NULL, NULL, 1,
     ei_cmd_job_stacks},
    {"job profile", "ID", "show where the running tasks of a job spend their time",
     "Of SQL its operators; of programs their processes, what they wait for, and their functions "
     "where the\nworker's machine has eu-stack (Debian: elfutils) or py-spy.\n",
     PROFILE_OPTIONS, 1, ei_cmd_job_profile},
    {"job show", "ID", "show a job's stages with times and sizes", NULL, NULL, 1, ei_cmd_job_show},
    {"job submit", "[SQL]", "start a statement that goes on by itself; prints the job's id",
     "A query's result can be read with `eider job result ID` for a day, or for --keep. COPY, "
     "INSERT and\nCREATE TABLE ... AS write what they write once, and their result is the number "
     "of "
     "rows.\n"
     "  id=$(eider job submit --queue etl --time-limit 1h -f report.sql)\n"
     "  eider job wait $id && eider job result $id -o csv > report.csv\n",
     SUBMIT_OPTIONS, 1, ei_cmd_job_submit},
    {"job wait", "ID", "wait until a job has ended", NULL, WAIT_OPTIONS, 1, ei_cmd_job_wait},
    {"job result", "ID", "print the result of a submitted job", NULL, NULL, 1, ei_cmd_job_result},
    {"why", "ID", "explain why a job waits, failed or is slow", NULL, NULL, 1, ei_cmd_why},
    {"queue create", "NAME", "make a queue", NULL, QUEUE_CREATE_OPTIONS, 1, ei_cmd_queue_create},
    {"queue set", "NAME", "change a queue; what is not named stays", NULL, QUEUE_CREATE_OPTIONS, 1,
     ei_cmd_queue_set},
    {"queue list", "", "list the queues with what they hold now", NULL, NULL, 0, ei_cmd_queue_list},
    {"queue remove", "NAME", "remove a queue that nothing needs any more", NULL, NULL, 1,
     ei_cmd_queue_remove},
    {"user add", "NAME", "print a command that lets a person use the cluster from a machine",
     "It is run once, on the person's own machine; then every command works there. It is worth\n"
     "as much as a password, shown once, and the cluster keeps only a hash of it.\n"
     "Add the same name again for another machine of the same person: the first one goes on\n"
     "working. A person has one role: read (look), submit (run SQL and programs, too) or admin\n"
     "(everything). --role for a name that exists changes it on all machines.\n"
     "  eider user add anna --role admin\n",
     USER_ADD_OPTIONS, 1, ei_cmd_user_add},
    {"user remove", "NAME", "lock a person out, on all machines",
     "Jobs go on (`eider job cancel` stops one), and what `eider user set` has set stays.\n", NULL,
     1, ei_cmd_user_remove},
    {"user password", "[NAME]", "set a password, for programs that know no tickets",
     "Without NAME one's own; an administrator sets anybody's. It is read from standard input; "
     "the\n"
     "cluster gets and keeps only what tests it (SCRAM-SHA-256). So far no port asks for one.\n",
     NULL, 1, ei_cmd_user_password},
    {"token list", "", "list people's tickets and the tokens of processes, with their ends",
     "Tickets that were made before they had an end have none. `last use` is true to the hour.\n",
     NULL, 0, ei_cmd_token_list},
    {"token remove", "TOKEN", "take a ticket or token back",
     "TOKEN is what `eider token list` calls it. Other tickets of the same person stay good.\n",
     NULL, 1, ei_cmd_token_remove},
    {"user set", "NAME", "set the weight and the limits of a user", NULL, USER_OPTIONS, 1,
     ei_cmd_user_set},
    {"user list", "", "list who may use the cluster, and users' limits", NULL, NULL, 0,
     ei_cmd_user_list},
    {"group set", "NAME", "set the limits that the members of a group share",
     "`eider auth group add NAME USER...` makes a group.\n"
     "  eider group set devs --max-cores 16 --max-disk 100GB\n",
     GROUP_OPTIONS, 1, ei_cmd_group_set},
    {"group list", "", "list the groups with their limits, and what they hold now", NULL, NULL, 0,
     ei_cmd_group_list},
    {"auth can", "USER RIGHT [KIND] NAME", "may somebody do something, and which rule says so?",
     "The right is select, insert or change of a table or schema, submit or priority of a queue,\n"
     "read or write of a key or directory. Exit code 1: no.\n"
     "  eider auth can anna select orders\n"
     "  eider auth can anna write directory /srv/data\n",
     NULL, 4, ei_cmd_auth_can},
    {"auth list", "", "list the policy, groups, grants and owners", NULL, NULL, 0,
     ei_cmd_auth_list},
    {"auth policy", "[team|open|closed]", "show or choose what holds where no rule is",
     "team: everybody sees all, and changes her own; closed: strangers see nothing of each other;\n"
     "open: nearly everything is everybody's, as it was before there were owners.\n",
     NULL, 1, ei_cmd_auth_policy},
    {"auth group", "add|remove GROUP USER...", "make a group, or change who is in it",
     "`eider auth group remove GROUP` without users removes the group.\n", NULL, 1000,
     ei_cmd_auth_group},
    {"auth grant", "RIGHT on [KIND] NAME to USER", "let others use what is yours",
     "The words are those of the SQL statement.\n"
     "  eider auth grant insert on orders to anna\n"
     "  eider auth grant all on schema sales to group devs\n",
     NULL, 20, ei_cmd_auth_grant},
    {"auth revoke", "RIGHT on [KIND] NAME from USER", "take it back, or from everybody",
     "  eider auth revoke select on orders from public\n"
     "  eider auth revoke priority on queue default from public\n",
     NULL, 20, ei_cmd_auth_revoke},
    {"auth owner", "KIND NAME [USER [GROUP]]", "say whose something is; without USER nobody's",
     "  eider auth owner table orders anna\n", NULL, 4, ei_cmd_auth_owner},
    {"node list", "", "list the workers with state and sizes", NULL, NULL, 0, ei_cmd_node_list},
    {"node cordon", "NAME", "no new work for a worker", NULL, CORDON_OPTIONS, 1,
     ei_cmd_node_cordon},
    {"node drain", "NAME", "no new work, and wait until nothing on it is needed",
     "The worker is \"drained\" when its tasks have ended and their outputs were read; then it can "
     "be\n"
     "stopped and nothing is lost.\n",
     DRAIN_OPTIONS, 1, ei_cmd_node_drain},
    {"node resume", "NAME", "let a worker take work again", NULL, NULL, 1, ei_cmd_node_resume},
    {"node remove", "NAME", "do not list a lost worker any more", NULL, NULL, 1,
     ei_cmd_node_remove},
    {"admin backup", "FILE", "write all that the cluster must not forget into a file",
     "Tables, queues, users, cron entries, jobs that are not over, the list of finished ones, and "
     "keys.\nNot the data of tables; tickets, passwords and the authority's key only --with-keys, "
     "and then\nencrypted with a passphrase, which is read from standard input.\n",
     BACKUP_OPTIONS, 1, ei_cmd_admin_backup},
    {"admin restore", "FILE", "put a backup in the place of all that the cluster knows",
     "Jobs that run are forgotten, those of the backup that were not over run again. With\n"
     "--with-keys, on the machine where the cluster began, it is stopped, and `eider up` starts "
     "it\n"
     "as the one that the backup is of, with its people and for its machines.\n",
     BACKUP_OPTIONS, 1, ei_cmd_admin_restore},
    {"admin state", "dump", "print the masters' state as JSON", NULL, NULL, 1, ei_cmd_admin_state},
    {"cluster init", "", "start a cluster that other machines can join",
     "It starts a master, a gateway and a worker here, and prints the commands for the others.\n"
     "Afterwards `eider down` and `eider up` stop and start what runs here.\n",
     INIT_OPTIONS, 0, ei_cmd_cluster_init},
    {"join", "[TOKEN [TICKET]]", "make this machine a member of a cluster",
     "`eider cluster init` and `eider node add --machine` print the whole command. It starts a "
     "worker,\n"
     "a gateway and, with a master's token, a master, which are started again when they die; then "
     "all\n"
     "commands work here. Without a token it starts what ran before, with this program: after a "
     "restart\n"
     "of the machine, `eider leave` or an upgrade.\n",
     JOIN_OPTIONS, 2, ei_cmd_join},
    {"leave", "", "stop what `eider join` started",
     "`eider node drain NAME` before it loses no work; `eider master remove` and `node remove` "
     "take the\nmachine out for good.\n",
     NULL, 0, ei_cmd_leave},
    {"config check", "[FILE]",
     "look for what is wrong in the cluster's eider.yaml, or in another file", NULL, NULL, 1,
     ei_cmd_config_check},
    {"config show", "", "show each setting with the line that it comes from", NULL, NULL, 0,
     ei_cmd_config_show},
    {"config apply", "", "make the running cluster follow its eider.yaml",
     "Queues, users, alerts and accounts change at once; it says which settings need a restart.\n",
     NULL, 0, ei_cmd_config_apply},
    {"cluster deploy", "FILE", "bring other machines into the cluster, over ssh",
     "It copies this program to each machine that the file names, and starts there what stands "
     "behind\nthe name, or a worker. What is there already is left alone, so it can be run again "
     "after a\nfailure, a change of the file, or with a newer program.\n"
     "  node2                       master worker gateway\n"
     "  anna@node3.example.org      cores=8 memory=16GB label=ssd name=node3\n",
     DEPLOY_OPTIONS, 1, ei_cmd_cluster_deploy},
    {"cluster renew-ca", "", "give the cluster another certificate authority, while it runs",
     "All processes get certificates of the new one within seconds. The one before stays trusted,\n"
     "for machines that are off, until --forget-earlier; tickets and people go on working. "
     "Without\n"
     "this command it happens by itself when a third of the authority's ten years is left.\n",
     RENEW_OPTIONS, 0, ei_cmd_cluster_renew_ca},
    {"connect", "[TICKET]", "use a cluster of other machines from this one",
     "`eider user add NAME` prints the whole command, where the cluster began or on any machine\n"
     "that an administrator uses it from. Without TICKET, or with -, it is read from standard\n"
     "input, so that it stays out of the shell's history. Afterwards all commands work here; the\n"
     "addresses of masters and gateways are kept true.\n",
     CONNECT_OPTIONS, 1, ei_cmd_connect},
    {"disconnect", "", "forget the cluster that `eider connect` named",
     "The ticket stays good: `eider user remove NAME` makes it void.\n", NULL, 0,
     ei_cmd_disconnect},
    {"node add", "", "print a command that adds a worker on another machine", NULL,
     NODE_ADD_OPTIONS, 0, ei_cmd_node_add},
    {"master add", "", "print a command that adds a master on another machine",
     "Of 3 masters one may die, of 5 two. A master on another machine is a copy of all that the "
     "cluster\nmust not forget, and gets the key of its authority.\n",
     ADD_OPTIONS, 0, ei_cmd_master_add},
    {"master list", "", "list the masters, and which one leads", NULL, NULL, 0, ei_cmd_master_list},
    {"master transfer", "[NAME]", "let another master lead", NULL, NULL, 1, ei_cmd_master_transfer},
    {"master remove", "NAME", "remove a master for good, dead or alive",
     "Of three masters two must be up for the cluster to go on: replace one that died for good. A "
     "new\none under the same name is taken in when the old one is removed.\n",
     NULL, 1, ei_cmd_master_remove},
    {"master promote", "NAME", "give a master its vote, if it has none yet", NULL, NULL, 1,
     ei_cmd_master_promote},
    /* behind `master list` and its like, which are looked for first */
    {"worker", "--join TOKEN", "run a worker of a cluster that others began",
     "It stays in the foreground. `eider node add` prints the whole command.\n", WORKER_OPTIONS, 0,
     ei_cmd_process},
    {"master", "--join TOKEN", "run a master of a cluster that others began",
     "It stays in the foreground. `eider master add` prints the whole command.\n", MASTER_OPTIONS,
     0, ei_cmd_process},
    {"gateway", "--join TOKEN", "run a gateway of a cluster that others began",
     "It stays in the foreground, and answers SQL on this machine. The token is a worker's.\n",
     PROCESS_OPTIONS, 0, ei_cmd_process},
    {"disk", "", "show what the workers keep on their disks", NULL, NULL, 0, ei_cmd_disk},
    {"audit", "", "show who did what, the newest last",
     "Changes, and what was refused; all masters keep it. -o json prints a line for each.\n"
     "  eider audit --since 7d --refused -o json >> refused.jsonl\n",
     AUDIT_OPTIONS, 0, ei_cmd_audit},
    {"usage", "", "show jobs, core hours and bytes by user and queue", NULL, USAGE_OPTIONS, 0,
     ei_cmd_usage},
    {"alert create", "CONDITION", "tell somebody when something is not well",
     "Without --notify it tells those of `eider alert notify`. docs/operations.md lists what is "
     "measured.\n"
     "  eider alert create 'disk_free < 10%' --for 2m --notify webhook:https://host/path\n",
     ALERT_OPTIONS, 1, ei_cmd_alert_create},
    {"alert list", "", "list the alerts, and what is not well now", NULL, NULL, 0,
     ei_cmd_alert_list},
    {"alert notify", "[PLACE...|nobody]", "show or say whom alerts tell that name nobody",
     "  eider alert notify smtp:mail.example.org/ops@example.org 'exec:logger "
     "\"$EIDER_ALERT_TEXT\"'"
     "\n",
     NULL, 8, ei_cmd_alert_notify},
    {"alert silence", "NAME", "let an alert tell nobody for a while", NULL, SILENCE_OPTIONS, 1,
     ei_cmd_alert_silence},
    {"alert remove", "NAME", "remove an alert, also one that is built in", NULL, NULL, 1,
     ei_cmd_alert_remove},
    {"cron add", "NAME SCHEDULE SQL", "run a query, COPY, INSERT or CREATE TABLE again and again",
     "The schedule has five fields: minute, hour, day of the month, month, day of the week; times "
     "are\nUTC. Each run is a submitted job named \"cron NAME\".\n"
     "  eider cron add daily-report \"0 3 * * mon-fri\" \"SELECT count(*) FROM 'new/*.csv'\"\n"
     "  eider cron add load @hourly \"COPY (FROM visits) TO '/data/visits' (FORMAT parquet, "
     "OVERWRITE)\"\n",
     CRON_OPTIONS, 3, ei_cmd_cron_add},
    {"cron list", "", "list cron entries with their next and last times", NULL, NULL, 0,
     ei_cmd_cron_list},
    {"cron remove", "NAME", "remove a cron entry", NULL, NULL, 1, ei_cmd_cron_remove},
    {"job retry", "ID", "submit a job of programs again; prints the new job's id", NULL,
     RETRY_OPTIONS, 1, ei_cmd_job_retry},
    {"job cancel", "ID", "stop a job", NULL, NULL, 1, ei_cmd_job_cancel},
    {"kv put", "KEY [VALUE]", "set a key of the coordination service",
     "Without VALUE it comes from --file or standard input. Missing keys above it are made.\n",
     KV_PUT_OPTIONS, 2, ei_cmd_kv_put},
    {"kv get", "KEY", "print the value of a key",
     "With -q the value's bytes alone, without a newline: `eider kv get -q /cert > cert.der`.\n",
     KV_GET_OPTIONS, 1, ei_cmd_kv_get},
    {"kv delete", "KEY", "delete a key", NULL, KV_DELETE_OPTIONS, 1, ei_cmd_kv_delete},
    {"kv list", "[KEY]", "list the keys below a key", NULL, KV_LIST_OPTIONS, 1, ei_cmd_kv_list},
    {"kv watch", "KEY", "print each change of a key as it comes", NULL, KV_WATCH_OPTIONS, 1,
     ei_cmd_kv_watch},
    {"kv txn", "[JSON]", "compare, then act, as a whole or not at all",
     "Exit code 1 says that a compare did not hold. Without JSON it comes from standard input.\n"
     "  eider kv txn '{\"if\":   [{\"key\":\"/a\", \"version\":3}, {\"key\":\"/b\", "
     "\"exists\":false}],\n"
     "                \"then\": [{\"put\":\"/a\", \"value\":\"x\"}, {\"delete\":\"/c\"}],\n"
     "                \"else\": [{\"get\":\"/a\"}]}'\n",
     NULL, 1, ei_cmd_kv_txn},
    {"kv push", "QUEUE [VALUE]", "put a value at the end of a queue", NULL, KV_PUSH_OPTIONS, 2,
     ei_cmd_kv_push},
    {"kv pop", "QUEUE", "take the oldest value of a queue and print it", NULL, KV_POP_OPTIONS, 1,
     ei_cmd_kv_pop},
    {"lock", "NAME -- PROGRAM ARGUMENTS", "run a program while nobody else holds the lock",
     "Its exit code is returned. EIDER_FENCING_TOKEN grows with each holder: who stores it with "
     "what\n"
     "he writes can refuse one that comes too late. If the masters cannot be reached for too "
     "long,\n"
     "the program is ended before another one gets the lock.\n"
     "  eider lock nightly --timeout 0s -- ./report || echo \"another one is at it\"\n",
     LOCK_OPTIONS, -2, ei_cmd_lock},
    {"elect", "NAME [-- PROGRAM ARGUMENTS]", "run a program on one of several machines at a time",
     "When the one that leads dies, the next one starts its program. Without a program: print who\n"
     "leads; exit code 4: nobody.\n",
     ELECT_OPTIONS, -2, ei_cmd_elect},
    {"barrier", "NAME COUNT [-- PROGRAM ARGUMENTS]", "wait until so many have come",
     "With a program: all start together, and none returns before all have ended.\n", LOCK_OPTIONS,
     -2, ei_cmd_barrier},
    {"table list", "", "list the tables of the catalogue", NULL, NULL, 0, ei_cmd_table_list},
    {"bench tasks", "", "measure what a task costs that does nothing",
     "Runs N empty tasks on the cluster, then single ones there and back. Shows tasks a second, "
     "the\n"
     "time of a round trip and the CPU time a task of each kind of process.\n",
     BENCH_TASKS_OPTIONS, 0, ei_cmd_bench_tasks},
    {"bench exchange", "", "measure how fast stages exchange rows",
     "Made-up rows are written by one half of a job, partitioned by hash, and read by the other.\n",
     BENCH_EXCHANGE_OPTIONS, 0, ei_cmd_bench_exchange},
    {"bench kv", "", "measure writes of the coordination service",
     "Each client has a connection, puts a value of 256 bytes and waits until it is safe.\n",
     BENCH_KV_OPTIONS, 0, ei_cmd_bench_kv},
    {"version", "", "print the version, and which processes of the cluster have another one", NULL,
     NULL, 0, ei_cmd_version},
    {"completion", "bash|zsh|fish", "print what a shell needs to complete eider's words",
     "For this shell alone: source <(eider completion bash); for fish: eider completion fish | "
     "source.\n"
     "`make install` and packages bring it along. docs/deploy.md says where it goes otherwise.\n",
     NULL, -1, ei_cmd_completion},
    {"help", "[COMMAND]", "explain a command", NULL, HELP_OPTIONS, 2, ei_cmd_help},
    {NULL, NULL, NULL, NULL, NULL, 0, NULL},
};
