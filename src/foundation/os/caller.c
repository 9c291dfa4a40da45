#include "foundation/os/caller.h"

#include "foundation/base/mem.h"
#include "foundation/os/os.h"
#include "foundation/os/view.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define ENTRY_MAX 1024
#define ANCESTORS_MAX 256
#define NEXT_DESCRIPTORS 16

/* ---- the registry: links "PID-START" -> "CLUSTER USER" ---- */

static char registry_path[PATH_MAX], cluster_id[128];

/* Processes that joined keep their keys in separate directories below the account's one. */
void ei_caller_setup(const char *pki_dir, const char *cluster) {
    char *clusters = ei_clusters_dir();
    bool below = clusters != NULL && ei_path_is_below(pki_dir, clusters);
    (void)snprintf(registry_path, sizeof registry_path, below ? "%s/.tasks" : "%s/../.tasks",
                   below ? clusters : pki_dir);
    (void)snprintf(cluster_id, sizeof cluster_id, "%s", cluster != NULL ? cluster : "");
    free(clusters);
}

char *ei_task_registry_dir(void) {
    (void)mkdir(registry_path, 0700);
    return ei_strdup(registry_path);
}

/* NULL unless it is ours alone. */
static DIR *open_registry(void) {
    DIR *dir = opendir(registry_path);
    struct stat st;
    if (dir == NULL ||
        (fstat(dirfd(dir), &st) == 0 && st.st_uid == geteuid() && (st.st_mode & 022) == 0))
        return dir;
    (void)closedir(dir);
    return NULL;
}

/* Process IDs are reused; together with the start time they are not. */
static void entry_name(pid_t pid, char out[48]) {
    (void)snprintf(out, 48, "%d-%" PRIu64, (int)pid, ei_process_start_ticks(pid));
}

static bool read_entry(DIR *registry, const char *name, char out[ENTRY_MAX]) {
    ssize_t n = readlinkat(dirfd(registry), name, out, ENTRY_MAX - 1);
    out[n > 0 && n < ENTRY_MAX - 1 ? n : 0] = '\0';
    return n > 0;
}

static void forget_ended(DIR *registry) {
    char name[48];
    for (const struct dirent *d; (d = readdir(registry)) != NULL;) {
        pid_t pid = (pid_t)strtol(d->d_name, NULL, 10);
        if (pid <= 0)
            continue;
        entry_name(pid, name);
        if (strcmp(name, d->d_name) != 0)
            (void)unlinkat(dirfd(registry), d->d_name, 0);
    }
}

void ei_task_register(pid_t pid, const char *user) {
    DIR *registry = open_registry();
    char name[48], before[ENTRY_MAX];
    if (registry == NULL)
        return;
    char *entry = ei_asprintf("%s %s", cluster_id, user);
    entry_name(pid, name);
    if (!read_entry(registry, name, before))
        forget_ended(registry);
    if (strcmp(before, entry) != 0) {
        (void)unlinkat(dirfd(registry), name, 0);
        if (symlinkat(entry, dirfd(registry), name) != 0)
            ei_log(EI_LOG_WARN, "cannot record whose task process %d is: it needs a token",
                   (int)pid);
    }
    free(entry);
    (void)closedir(registry);
}

/* ---- from a connection to its process ---- */

struct peer {
    unsigned uid;
    char link[32]; /* "socket:[INODE]", as /proc/PID/fd shows it */
};

static bool read_socket_line(const char *line, const char *ip, unsigned port, unsigned server,
                             struct peer *out) {
    char from[33], inode[21];
    unsigned local, remote, state;
    size_t n = strlen(ip);
    if (sscanf(line, "%*s %32[0-9A-F]:%4x %*32[0-9A-F]:%4x %2x %*x:%*x %*x:%*x %*x %u %*d %20s",
               from, &local, &remote, &state, &out->uid, inode) != 6)
        return false;
    (void)snprintf(out->link, sizeof out->link, "socket:[%s]", inode);
    return strlen(from) >= n && strcmp(from + strlen(from) - n, ip) == 0 && local == port &&
           remote == server && state == TCP_ESTABLISHED;
}

/* Finds a connection to 127.0.0.1 in constant time, if the kernel has sock_diag. */
static bool ask_kernel(struct in_addr from, int port, int server, struct peer *out) {
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {{.nlmsg_len = sizeof request,
                  .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                  .nlmsg_flags = NLM_F_REQUEST},
                 {.sdiag_family = AF_INET,
                  .sdiag_protocol = IPPROTO_TCP,
                  .id = {.idiag_sport = htons((uint16_t)port),
                         .idiag_dport = htons((uint16_t)server),
                         .idiag_src = {from.s_addr},
                         .idiag_dst = {htonl(INADDR_LOOPBACK)},
                         .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}}};
    struct {
        struct nlmsghdr head;
        struct inet_diag_msg body;
    } reply = {0};
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    if (fd < 0)
        return false;
    bool answered = send(fd, &request, sizeof request, 0) == (ssize_t)sizeof request &&
                    recv(fd, &reply, sizeof reply, 0) == (ssize_t)sizeof reply;
    (void)close(fd);
    if (!answered || reply.head.nlmsg_type != SOCK_DIAG_BY_FAMILY ||
        reply.body.idiag_state != TCP_ESTABLISHED)
        return false;
    out->uid = reply.body.idiag_uid;
    (void)snprintf(out->link, sizeof out->link, "socket:[%u]", reply.body.idiag_inode);
    return true;
}

static bool find_socket(const char *ip, int port, int server, struct peer *out) {
    static const char *const LISTS[] = {"/proc/net/tcp", "/proc/net/tcp6"};
    char line[512], shown[9];
    struct in_addr address;
    bool found = false;
    if (inet_pton(AF_INET, ip, &address) != 1)
        return false;
    if (ask_kernel(address, port, server, out))
        return true;
    (void)snprintf(shown, sizeof shown, "%08X", address.s_addr);
    for (size_t i = 0; i < EI_ARRAY_LEN(LISTS) && !found; i++) {
        FILE *f = fopen(LISTS[i], "re");
        while (f != NULL && !found && fgets(line, sizeof line, f) != NULL)
            found = read_socket_line(line, shown, (unsigned)port, (unsigned)server, out);
        if (f != NULL)
            (void)fclose(f);
    }
    return found;
}

/* Where the last socket was found. A client that opens many connections has its next one nearby. */
static _Thread_local pid_t last_holder;
static _Thread_local long last_descriptor;

static bool holds_as(pid_t pid, DIR *fds, long descriptor, const struct peer *p) {
    char name[24], link[sizeof p->link];
    size_t len = strlen(p->link);
    (void)snprintf(name, sizeof name, "%ld", descriptor);
    if (readlinkat(dirfd(fds), name, link, sizeof link) != (ssize_t)len ||
        memcmp(link, p->link, len) != 0)
        return false;
    last_holder = pid;
    last_descriptor = descriptor;
    return true;
}

static bool holds(pid_t pid, const struct peer *p) {
    char path[32];
    struct stat st;
    bool found = false;
    (void)snprintf(path, sizeof path, "/proc/%d/fd", (int)pid);
    DIR *fds = stat(path, &st) == 0 && st.st_uid == p->uid ? opendir(path) : NULL;
    if (fds == NULL)
        return false;
    for (long i = 0; !found && pid == last_holder && i < NEXT_DESCRIPTORS; i++)
        found = holds_as(pid, fds, last_descriptor + i, p);
    for (const struct dirent *d; !found && (d = readdir(fds)) != NULL;)
        found = d->d_name[0] != '.' && holds_as(pid, fds, strtol(d->d_name, NULL, 10), p);
    (void)closedir(fds);
    return found;
}

/* 0 if no process is seen to hold it. Clients are mostly young, so the newest come first. */
static pid_t find_holder(const struct peer *p) {
    pid_t *pids = NULL, holder = 0;
    size_t count = 0, capacity = 0;
    if (last_holder > 0 && holds(last_holder, p))
        return last_holder;
    DIR *proc = opendir("/proc");
    if (proc == NULL)
        return 0;
    for (const struct dirent *d; (d = readdir(proc)) != NULL;) {
        EI_GROW(pids, count, capacity);
        pids[count] = (pid_t)strtol(d->d_name, NULL, 10);
        count += pids[count] > 0;
    }
    (void)closedir(proc);
    while (holder == 0 && count-- > 0)
        holder = holds(pids[count], p) ? pids[count] : 0;
    free(pids);
    return holder;
}

/* ---- from a process to its user ---- */

static pid_t parent_of(pid_t pid) {
    char path[32];
    struct ei_buf text = {0};
    (void)snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    bool there = ei_read_file(path, 4096, &text, NULL) == 0 && text.len > 0;
    const char *rest = there ? strrchr(text.data, ')') : NULL; /* ") STATE PARENT ..." */
    pid_t parent = rest != NULL && strlen(rest) > 4 ? (pid_t)strtol(rest + 4, NULL, 10) : 0;
    ei_buf_release(&text);
    return parent;
}

static bool find_task(pid_t pid, char entry[ENTRY_MAX]) {
    DIR *registry = open_registry();
    char name[48];
    bool found = false;
    if (registry == NULL)
        return false;
    for (int i = 0; !found && pid > 0 && i < ANCESTORS_MAX; i++, pid = parent_of(pid)) {
        entry_name(pid, name);
        found = read_entry(registry, name, entry);
    }
    (void)closedir(registry);
    return found;
}

static char *user_of(const char *entry) {
    size_t n = strcspn(entry, " ");
    bool ours =
        cluster_id[0] == '\0' || (strlen(cluster_id) == n && strncmp(entry, cluster_id, n) == 0);
    return ours && entry[n] != '\0' && entry[n + 1] != '\0' ? ei_strdup(entry + n + 1) : NULL;
}

/* A task can leave its ancestors, but never return to the user namespace of the cluster. */
static bool shares_user_namespace(pid_t pid) {
    char path[40];
    struct stat ours, theirs;
    (void)snprintf(path, sizeof path, "/proc/%d/ns/user", (int)pid);
    if (stat("/proc/self/ns/user", &ours) != 0)
        return true; /* this kernel has none */
    return stat(path, &theirs) == 0 && theirs.st_dev == ours.st_dev && theirs.st_ino == ours.st_ino;
}

/* 0.0.0.0 and IPv4 addresses in IPv6 reach the loopback interface too. */
int ei_caller_anonymous_socket(const struct sockaddr *to) {
    struct sockaddr_in from = {.sin_family = AF_INET};
    int fd = socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), rc = 0;
    (void)inet_pton(AF_INET, EI_CALLER_ANONYMOUS_IP, &from.sin_addr);
    if (fd >= 0 && to->sa_family == AF_INET) {
        uint32_t network =
            ntohl(((const struct sockaddr_in *)(const void *)to)->sin_addr.s_addr) >> 24;
        if (network == IN_LOOPBACKNET || network == 0)
            rc = bind(fd, (const struct sockaddr *)&from, sizeof from);
    } else if (fd >= 0) {
        rc = setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){1}, sizeof(int));
    }
    if (rc != 0)
        (void)close(fd);
    return rc == 0 ? fd : -1;
}

char *ei_caller_user(const char *ip, int port, int server_port) {
    struct peer p;
    char entry[ENTRY_MAX];
    if (strcmp(ip, EI_CALLER_ANONYMOUS_IP) == 0 || !find_socket(ip, port, server_port, &p))
        return NULL;
    pid_t pid = find_holder(&p);
    /* It must still hold the socket afterwards: the runner may have gone on to another user. */
    if (pid > 0 && find_task(pid, entry))
        return holds(pid, &p) ? user_of(entry) : NULL;
    bool owner = p.uid == 0 ||
                 (p.uid == geteuid() && pid > 0 && shares_user_namespace(pid) && holds(pid, &p));
    return owner ? ei_strdup(EI_CLUSTER_OWNER) : NULL;
}

pid_t ei_caller_process(const char *ip, int port, int server_port) {
    struct peer p;
    return find_socket(ip, port, server_port, &p) ? find_holder(&p) : 0;
}

bool ei_caller_is_own(const char *ip, int port, int server_port) {
    char *user = ei_caller_user(ip, port, server_port);
    bool own = user != NULL && strcmp(user, EI_CLUSTER_OWNER) == 0;
    free(user);
    return own;
}

void ei_caller_reveal(void) {
    ei_no_core_files(false);
    (void)prctl(PR_SET_DUMPABLE, 1);
}
