/* The supervisor of a cluster on one machine: starts master, gateways and workers, restarts what
 * dies, stops all of it. Started by `eider up`; it holds the data directory's lock for its life.
 *
 * Happy path: lock -> stop left-overs of a crashed supervisor -> certificates and token -> masters
 * -> (their ports are known) gateway and workers side by side -> cluster.json, client.json -> ready
 * line. A child that fails before the cluster is ready ends the whole start with the child's
 * sentence; later it is restarted after 25 ms, doubling to 5 s while it keeps dying within 10 s.
 */
#include "cluster/supervisor/supervisor.h"
#include "cluster/client/throw_away.h"
#include "foundation/base/mem.h"
#include "sql/gateway/gateway.h"
#include "cluster/master/master.h"
#include "foundation/os/cgroup.h"
#include "foundation/os/os.h"
#include "foundation/pki/pki.h"
#include "cluster/worker/worker.h"

#include <json-c/json.h>

#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define READY_TIMEOUT_US (20 * 1000000LL)
#define STOP_TIMEOUT_US (5 * 1000000LL)
#define BACKOFF_FIRST_US 25000LL /* a worker's heir must come within its grace */
#define BACKOFF_MOST_US (5 * 1000000LL)
#define STEADY_US (10 * 1000000LL)
/* ---- starting one child ---- */

static void add_argument(const char **argv, size_t *n, const char *name, const char *value) {
    argv[(*n)++] = name;
    argv[(*n)++] = value;
}

/* "worker-2:--label=ssd" is for one of them only. */
static void add_for(const char **argv, size_t *n, const char *name, const char *const *args,
                    size_t count) {
    for (size_t i = 0; i < count; i++) {
        const char *colon = args[i][0] != '-' ? strchr(args[i], ':') : NULL;
        if (colon == NULL)
            argv[(*n)++] = args[i];
        else if (strlen(name) == (size_t)(colon - args[i]) &&
                 strncmp(name, args[i], (size_t)(colon - args[i])) == 0)
            argv[(*n)++] = colon + 1;
    }
}

/* Executors of one worker read in the other ones' directories: those are there before any of them.
 */
static int make_exchanges(const struct supervisor *s, struct ei_error *e) {
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < s->count; i++) {
        char *path = ei_asprintf("%s/%s/exchange", s->data_dir, s->children[i].name);
        if (strcmp(s->children[i].role, "worker") == 0)
            rc = ei_mkdirs(path, 0700, e);
        free(path);
    }
    return rc;
}

/* A gateway that starts again takes the port that its clients know. */
static void add_doors(const struct supervisor *s, struct child *c, const char **argv, size_t *n) {
    add_argument(argv, n, "--socket", s->socket_path);
    if (s->thrift_port != NULL)
        add_argument(argv, n, "--thrift-port", s->thrift_port);
    if (c->spark_port != 0)
        (void)snprintf(c->spark_argument, sizeof c->spark_argument, "%d", c->spark_port);
    if (s->spark_port != NULL)
        add_argument(argv, n, "--spark-port",
                     c->spark_argument[0] != '\0' ? c->spark_argument : s->spark_port);
}

static int start_child(struct supervisor *s, struct child *c, struct ei_error *e) {
    static const struct ei_spawn_limits ordinary = {0}; /* its files are those of people */
    int pipe_fds[2];
    if (pipe2(pipe_fds, O_CLOEXEC) != 0)
        return ei_fail_errno(e, EI_IO, errno, "cannot make a pipe");
    char *dir = ei_path_join(s->data_dir, c->name);
    char *log_name = ei_asprintf("%s/log/%s.log", s->data_dir, c->name);
    char *listen = ei_asprintf("%s:%d", s->host, c->rpc_port);
    char *ui = ei_asprintf("127.0.0.1:%d", c->ui_port);
    char *master = ei_supervisor_masters(s, c);
    char *cores = ei_asprintf("%ld", s->cores);
    char *memory = ei_asprintf("%llu", (unsigned long long)s->memory_bytes);
    const char *argv[32 + ARGS_MAX];
    size_t n = 0;
    argv[n++] = "eider";
    argv[n++] = c->role;
    add_argument(argv, &n, "--name", c->name);
    add_argument(argv, &n, "--pki-dir", s->pki_dir);
    add_argument(argv, &n, "--data-dir", dir);
    add_argument(argv, &n, "--listen", listen);
    add_argument(argv, &n, "--ready-fd", "3");
    bool is_master = strcmp(c->role, "master") == 0;
    if (is_master) {
        /* One that lost its directory must not begin a second cluster beside the others. */
        if (c == &s->children[0] && !s->began)
            argv[n++] = "--bootstrap";
        else if (master[0] != '\0')
            add_argument(argv, &n, "--join", master);
        add_argument(argv, &n, "--ui-listen", ui);
        add_for(argv, &n, c->name, s->master_args, s->master_arg_count);
    } else {
        add_argument(argv, &n, "--master", master);
    }
    if (strcmp(c->role, "worker") == 0) {
        add_argument(argv, &n, "--cores", cores);
        add_argument(argv, &n, "--memory", memory);
        add_argument(argv, &n, "--accounts", s->accounts_path);
        add_for(argv, &n, c->name, s->worker_args, s->worker_arg_count);
    } else {
        add_argument(argv, &n, "--tokens", s->tokens_path);
    }
    if (strcmp(c->role, "gateway") == 0)
        add_doors(s, c, argv, &n);
    argv[n] = NULL;
    struct ei_spawn spawn = {.argv = argv,
                             .log_path = log_name,
                             .pass_fd = pipe_fds[1],
                             .die_with_parent = s->throw_away,
                             .limits = strcmp(c->role, "gateway") == 0 ? &ordinary : NULL};
    c->pid = ei_spawn(&spawn, e);
    close(pipe_fds[1]);
    free(dir);
    free(log_name);
    free(listen);
    free(ui);
    free(master);
    free(cores);
    free(memory);
    if (c->pid < 0) {
        c->pid = 0;
        close(pipe_fds[0]);
        return ei_wrap(e, "cannot start %s", c->name);
    }
    c->start_ticks = ei_process_start_ticks(c->pid);
    c->ready_fd = pipe_fds[0];
    c->ready = false;
    c->started_us = ei_now_us();
    ei_buf_clear(&c->line);
    return 0;
}

/* The one JSON line that a child writes when it is ready, or that it cannot start. */
static int take_ready_line(struct child *c, struct ei_error *e) {
    struct json_object *o = c->line.len > 0 ? json_tokener_parse(c->line.data) : NULL;
    struct json_object *ports = NULL, *v = NULL;
    int rc = 0;
    if (json_object_is_type(o, json_type_object) && json_object_object_get_ex(o, "ports", &ports)) {
        if (json_object_object_get_ex(ports, "rpc", &v))
            c->rpc_port = json_object_get_int(v);
        if (json_object_object_get_ex(ports, "ui", &v))
            c->ui_port = json_object_get_int(v);
        c->spark_port = json_object_get_int(json_object_object_get(ports, "spark"));
        c->ready = true;
    } else if (json_object_is_type(o, json_type_object) &&
               json_object_object_get_ex(o, "error", &v)) {
        rc = ei_fail(e, EI_IO, "%s", json_object_get_string(v));
    } else {
        rc = ei_fail(e, EI_INTERNAL,
                     "%s ended before it was ready: see log/%s.log in the data "
                     "directory",
                     c->name, c->name);
    }
    json_object_put(o);
    return rc;
}

static int read_ready(struct child *c, struct ei_error *e) {
    char chunk[512];
    ssize_t n = read(c->ready_fd, chunk, sizeof chunk);
    if (n < 0 && (errno == EINTR || errno == EAGAIN))
        return 0;
    if (n > 0 && c->line.len < LINE_MAX_BYTES) {
        ei_buf_append(&c->line, chunk, (size_t)n);
        return 0;
    }
    close(c->ready_fd);
    c->ready_fd = -1;
    return take_ready_line(c, e);
}

/* ---- life ---- */

static void tell_up(struct supervisor *s, const struct ei_error *e) {
    if (s->up_fd < 0)
        return;
    struct ei_buf b = {0};
    if (e == NULL) {
        ei_buf_puts(&b, "{\"ok\":true}\n");
    } else {
        ei_buf_puts(&b, "{\"error\":");
        ei_buf_json_string(&b, e->text, strlen(e->text));
        ei_buf_printf(&b, ",\"code\":%d}\n", (int)e->code);
    }
    ssize_t n = write(s->up_fd, b.data, b.len);
    (void)n; /* an `up` that went away needs no answer */
    close(s->up_fd);
    s->up_fd = -1;
    ei_buf_release(&b);
}

static struct child *child_of(struct supervisor *s, pid_t pid) {
    for (size_t i = 0; i < s->count; i++)
        if (s->children[i].pid == pid)
            return &s->children[i];
    return NULL;
}

/* `eider master remove`: the next `up --masters N` may use its name again. One that hears of it
 * only now, because the cluster was stopped right after, joins anew if `up` asks for so many. */
static void forget_master(struct supervisor *s, struct child *c) {
    struct ei_error e;
    char *dir = ei_path_join(s->data_dir, c->name);
    bool asked_for = s->up_fd >= 0 && !s->stopping && s->masters_asked == s->masters;
    c->removed = true;
    c->restart_us = 0;
    ei_log(EI_LOG_INFO, "%s was removed from the cluster", c->name);
    if (ei_supervisor_remember(s, &e) != 0 || ei_remove_tree(dir, &e) != 0)
        ei_log(EI_LOG_ERROR, "%s", e.text);
    free(dir);
    if (!asked_for)
        return;
    if (c->ready_fd >= 0)
        close(c->ready_fd);
    c->ready_fd = -1;
    c->removed = false;
    if (start_child(s, c, &e) != 0)
        ei_log(EI_LOG_ERROR, "%s", e.text);
}

/* Of a process that ended before it was ready. */
static bool ended_as_removed(const struct child *c) {
    siginfo_t info = {0};
    return c->line.len == 0 && strcmp(c->role, "master") == 0 && c->pid > 0 &&
           waitid(P_PID, (id_t)c->pid, &info, WEXITED | WNOWAIT) == 0 &&
           info.si_code == CLD_EXITED && info.si_status == EI_MASTER_EXIT_REMOVED;
}

static void reap(struct supervisor *s) {
    pid_t pid;
    int status;
    bool changed = false;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        struct child *c = child_of(s, pid);
        if (c == NULL)
            continue;
        changed = true;
        int64_t now = ei_now_us();
        c->pid = 0;
        bool steady = now - c->started_us > STEADY_US;
        c->backoff_us = steady || c->backoff_us == 0 ? BACKOFF_FIRST_US
                                                     : EI_MIN(c->backoff_us * 2, BACKOFF_MOST_US);
        c->restart_us = now + c->backoff_us;
        if (strcmp(c->role, "master") == 0 && WIFEXITED(status) &&
            WEXITSTATUS(status) == EI_MASTER_EXIT_REMOVED) {
            forget_master(s, c);
            continue;
        }
        if (!s->stopping)
            ei_log(EI_LOG_WARN, "%s (pid %d) ended with %s %d, restarting in %lld ms", c->name,
                   (int)pid, WIFSIGNALED(status) ? "signal" : "exit code",
                   WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status),
                   (long long)(c->backoff_us / 1000));
    }
    struct ei_error e;
    ei_log_rotate();
    if (changed && !s->stopping && s->up_fd < 0 && ei_supervisor_publish(s, &e) != 0)
        ei_log(EI_LOG_ERROR, "%s", e.text);
}

/* Waits for children's ready lines, signals and restarts, at most until `until_us`. Returns -1 if a
 * child that was starting failed. */
static int turn(struct supervisor *s, int64_t until_us, struct ei_error *e) {
    struct pollfd fds[CHILDREN_MAX + 1];
    struct child *owners[CHILDREN_MAX + 1];
    nfds_t n = 0;
    fds[n++] = (struct pollfd){.fd = s->signal_fd, .events = POLLIN};
    for (size_t i = 0; i < s->count; i++) {
        struct child *c = &s->children[i];
        if (c->ready_fd >= 0) {
            owners[n] = c;
            fds[n++] = (struct pollfd){.fd = c->ready_fd, .events = POLLIN};
        }
        if (c->pid == 0 && c->restart_us != 0 && !s->stopping)
            until_us = EI_MIN(until_us, c->restart_us);
    }
    int64_t wait_us = until_us == INT64_MAX ? -1 : EI_MAX(until_us - ei_now_us(), 0);
    (void)poll(fds, n, wait_us < 0 ? -1 : (int)((wait_us + 999) / 1000));
    int rc = 0;
    bool changed = false;
    for (nfds_t i = 1; i < n; i++) {
        if (fds[i].revents == 0)
            continue;
        if (read_ready(owners[i], e) != 0 && !ended_as_removed(owners[i]))
            rc = -1;
        changed |= owners[i]->ready;
    }
    struct signalfd_siginfo info;
    while (read(s->signal_fd, &info, sizeof info) == (ssize_t)sizeof info) {
        if (info.ssi_signo == SIGCHLD)
            reap(s);
        else
            s->stopping = true;
    }
    struct ei_error ignored;
    if (changed && s->up_fd < 0 && !s->stopping && ei_supervisor_publish(s, &ignored) != 0)
        ei_log(EI_LOG_ERROR, "%s", ignored.text);
    return rc;
}

static void restart_due(struct supervisor *s) {
    int64_t now = ei_now_us();
    for (size_t i = 0; i < s->count; i++) {
        struct child *c = &s->children[i];
        if (c->pid != 0 || c->restart_us > now || c->removed)
            continue;
        if (c->ready_fd >= 0)
            close(c->ready_fd);
        struct ei_error e;
        if (start_child(s, c, &e) != 0) {
            ei_log(EI_LOG_ERROR, "%s", e.text);
            c->restart_us = now + BACKOFF_MOST_US;
        }
    }
}

/* Masters that were together before need each other, also those of other machines. */
static int too_late(const struct supervisor *s, const struct child *c, int64_t timeout_us,
                    struct ei_error *e) {
    bool waits = s->began && strcmp(c->role, "master") == 0;
    return ei_fail(e, EI_TIMEOUT, "%s was not ready after %lld s%s", c->name,
                   (long long)(timeout_us / 1000000),
                   waits ? ": a majority of the cluster's masters must be up; start those of the "
                           "other machines"
                         : "");
}

static int wait_ready(struct supervisor *s, size_t from, size_t to, struct ei_error *e) {
    uint64_t ms = ei_env_number("EIDER_TEST_READY_MS");
    int64_t timeout_us = ms > 0 ? (int64_t)ms * 1000 : READY_TIMEOUT_US;
    int64_t deadline = ei_now_us() + timeout_us;
    for (;;) {
        const struct child *missing = NULL;
        for (size_t i = from; i < to && missing == NULL; i++)
            if (!s->children[i].ready && !s->children[i].removed)
                missing = &s->children[i];
        if (missing == NULL)
            return 0;
        if (s->stopping)
            return ei_fail(e, EI_CANCELLED, "stopped while starting");
        if (ei_now_us() > deadline)
            return too_late(s, missing, timeout_us, e);
        if (turn(s, deadline, e) != 0)
            return -1;
    }
}

/* The first master alone begins the cluster; those that were together before need each other. */
static int start_masters(struct supervisor *s, struct ei_error *e) {
    size_t masters = (size_t)s->masters;
    for (size_t i = 0; i < masters; i++) {
        if (start_child(s, &s->children[i], e) != 0)
            return -1;
        if (s->began || masters == 1)
            continue;
        if (wait_ready(s, 0, 1, e) != 0 || ei_supervisor_remember(s, e) != 0)
            return -1;
        s->began = true;
    }
    if (wait_ready(s, 0, masters, e) != 0)
        return -1;
    s->began = masters > 1 || s->shared;
    return s->began ? ei_supervisor_remember(s, e) : 0;
}

static int start_all(struct supervisor *s, struct ei_error *e) {
    size_t masters = (size_t)s->masters;
    if (start_masters(s, e) != 0 || make_exchanges(s, e) != 0)
        return -1;
    for (size_t i = masters; i < s->count; i++)
        if (start_child(s, &s->children[i], e) != 0)
            return -1;
    return wait_ready(s, masters, s->count, e);
}

static void signal_all(struct supervisor *s, int signal_number) {
    for (size_t i = s->count; i-- > 0;)
        if (s->children[i].pid != 0)
            (void)kill(s->children[i].pid, signal_number);
}

static bool any_alive(const struct supervisor *s) {
    for (size_t i = 0; i < s->count; i++)
        if (s->children[i].pid != 0)
            return true;
    return false;
}

/* A worker that was killed does not start again to do it itself. */
static void remove_tasks(const struct supervisor *s) {
    struct ei_error e;
    for (size_t i = 0; i < s->count; i++) {
        char *directory = ei_path_join(s->data_dir, s->children[i].name);
        if (strcmp(s->children[i].role, "worker") == 0 &&
            ei_worker_remove_tasks(directory, &e) != 0)
            ei_log(EI_LOG_ERROR, "%s", e.text);
        free(directory);
    }
    ei_cgroups_sweep();
}

static void stop_all(struct supervisor *s) {
    s->stopping = true;
    signal_all(s, s->throw_away ? SIGKILL : SIGTERM);
    int64_t deadline = ei_now_us() + STOP_TIMEOUT_US;
    struct ei_error ignored;
    reap(s);
    while (any_alive(s)) {
        if (ei_now_us() >= deadline) {
            signal_all(s, SIGKILL);
            deadline = INT64_MAX;
        }
        (void)turn(s, deadline, &ignored);
    }
    remove_tasks(s);
}

static int prepare(struct supervisor *s, struct ei_error *e) {
    ei_files_last(!s->throw_away);
    if (ei_mkdirs(s->data_dir, 0700, e) != 0)
        return -1;
    char *lock = ei_path_join(s->data_dir, "lock");
    int rc = ei_lock_file(lock, &s->lock_fd, e);
    free(lock);
    if (rc != 0) {
        if (e->code == EI_EXISTS)
            return ei_fail(e, EI_EXISTS,
                           "a cluster already runs in %s: stop it with `eider down`, "
                           "or name another --data-dir",
                           s->data_dir);
        return -1;
    }
    if (ei_cluster_stop_leftovers(s->data_dir, e) != 0)
        return -1;
    char *log_dir = ei_path_join(s->data_dir, "log");
    rc = ei_mkdirs(log_dir, 0700, e);
    free(log_dir);
    if (rc != 0)
        return -1;
    if (s->throw_away)
        ei_throw_away_prepare(s->data_dir);
    s->children = ei_calloc((size_t)s->workers + MASTERS_MAX + 1, sizeof *s->children);
    if (ei_supervisor_host(s, e) != 0 || ei_supervisor_add_masters(s, e) != 0)
        return -1;
    ei_supervisor_add(s, "gateway", "gateway",
                      s->shared && s->gateway_port == 0 ? EI_GATEWAY_PORT : s->gateway_port, 0);
    for (long i = 1; i <= s->workers; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "worker-%ld", i);
        ei_supervisor_add(s, "worker", name, 0, 0);
    }
    return ei_supervisor_identity(s, e);
}

/* After a power failure the other machines may come at any time, and need this master. */
static bool keep_waiting(struct supervisor *s, struct ei_error *e) {
    struct ei_error other;
    if (e->code != EI_TIMEOUT || !s->shared || !s->began || s->children[s->masters].started_us != 0)
        return false;
    char *path = ei_path_join(s->data_dir, EI_WAITING_FILE);
    bool waits = make_exchanges(s, &other) == 0 && ei_supervisor_publish(s, &other) == 0 &&
                 ei_write_file_atomic(path, 0600, "", 0, &other) == 0;
    free(path);
    if (waits)
        (void)ei_fail(e, EI_TIMEOUT,
                      "a majority of the cluster's masters must be up: start the other machines. "
                      "The processes of this one keep running, and wait for them");
    return waits;
}

static int run(struct supervisor *s) {
    struct ei_error e = {0};
    sigset_t mask;
    sigemptyset(&mask);
    sigaddset(&mask, SIGCHLD);
    sigaddset(&mask, SIGTERM);
    sigaddset(&mask, SIGINT);
    sigaddset(&mask, SIGHUP);
    (void)sigprocmask(SIG_BLOCK, &mask, NULL);
    s->signal_fd = signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK);
    if (s->throw_away) /* in place of SIGKILL, so that the directory is removed */
        (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (prepare(s, &e) != 0) {
        tell_up(s, &e);
        return ei_code_exit(e.code);
    }
    bool ready = start_all(s, &e) == 0 && ei_supervisor_publish(s, &e) == 0;
    if (!ready && !keep_waiting(s, &e)) {
        stop_all(s);
        ei_supervisor_unpublish(s);
        tell_up(s, &e);
        return ei_code_exit(e.code);
    }
    tell_up(s, ready ? NULL : &e);
    if (!ready)
        restart_due(s); /* the gateway and the workers */
    while (!s->stopping) {
        int64_t alive_us = (int64_t)ei_notify_watchdog_us();
        if (turn(s, alive_us > 0 ? ei_now_us() + alive_us : INT64_MAX, &e) != 0)
            ei_log(EI_LOG_ERROR, "%s", e.text);
        if (!s->stopping)
            restart_due(s);
        if (!s->stopping && alive_us > 0)
            ei_notify("WATCHDOG=1");
    }
    ei_notify("STOPPING=1");
    stop_all(s);
    ei_supervisor_unpublish(s);
    if (s->throw_away && ei_throw_away_remove(s->data_dir, &e) != 0)
        ei_log(EI_LOG_ERROR, "%s", e.text);
    return 0;
}

static int set_option(struct supervisor *s, int option, char *value) {
    switch (option) {
    case 'd':
        s->data_dir = value;
        break;
    case 'h':
        s->host = ei_strdup(value);
        break;
    case 'n':
        s->masters = strtol(value, NULL, 10);
        break;
    case 'w':
        s->workers = strtol(value, NULL, 10);
        break;
    case 'c':
        s->cores = strtol(value, NULL, 10);
        break;
    case 'm':
        s->memory_bytes = strtoull(value, NULL, 10);
        break;
    case 'p':
        s->port = strtol(value, NULL, 10);
        break;
    case 'g':
        s->gateway_port = strtol(value, NULL, 10);
        break;
    case 'u':
        s->ui_port = strtol(value, NULL, 10);
        break;
    case 'r':
        s->up_fd = (int)strtol(value, NULL, 10);
        break;
    case 't':
        s->throw_away = true;
        break;
    case 's':
        s->spark_port = value;
        break;
    case 'T':
        s->thrift_port = value;
        break;
    case 'W':
        if (s->worker_arg_count < ARGS_MAX)
            s->worker_args[s->worker_arg_count++] = value;
        break;
    case 'M':
        if (s->master_arg_count < ARGS_MAX)
            s->master_args[s->master_arg_count++] = value;
        break;
    default:
        return -1;
    }
    return 0;
}

int ei_supervisor_main(int argc, char **argv) {
    static const struct option OPTIONS[] = {
        {"data-dir", required_argument, NULL, 'd'},
        {"masters", required_argument, NULL, 'n'},
        {"workers", required_argument, NULL, 'w'},
        {"cores", required_argument, NULL, 'c'},
        {"memory", required_argument, NULL, 'm'},
        {"port", required_argument, NULL, 'p'},
        {"ui-port", required_argument, NULL, 'u'},
        {"ready-fd", required_argument, NULL, 'r'},
        {"throw-away", no_argument, NULL, 't'},
        {"spark-port", required_argument, NULL, 's'},
        {"thrift-port", required_argument, NULL, 'T'},
        {"worker-arg", required_argument, NULL, 'W'},
        {"master-arg", required_argument, NULL, 'M'},
        {"host", required_argument, NULL, 'h'},
        {"gateway-port", required_argument, NULL, 'g'},
        {NULL, 0, NULL, 0},
    };
    struct supervisor s = {.workers = 1, .cores = 1, .up_fd = -1, .lock_fd = -1};
    int o;
    while ((o = getopt_long(argc, argv, "", OPTIONS, NULL)) != -1) {
        if (set_option(&s, o, optarg) != 0)
            return 2;
    }
    if (s.data_dir == NULL || s.workers < 1 || s.workers > CHILDREN_MAX - 1 - MASTERS_MAX ||
        s.masters < 0 || s.masters > MASTERS_MAX)
        return 2;
    (void)umask(077);
    ei_log_setup("supervisor", EI_LOG_INFO, false);
    s.pki_dir = ei_path_join(s.data_dir, "pki");
    s.tokens_path = ei_path_join(s.data_dir, "tokens");
    s.accounts_path = ei_path_join(s.data_dir, "accounts");
    s.socket_path = ei_path_join(s.data_dir, EI_GATEWAY_SOCKET);
    int code = run(&s);
    free(s.socket_path);
    free(s.pki_dir);
    free(s.host);
    free(s.tokens_path);
    free(s.accounts_path);
    for (size_t i = 0; i < s.count; i++)
        ei_buf_release(&s.children[i].line);
    free(s.children);
    return code;
}
