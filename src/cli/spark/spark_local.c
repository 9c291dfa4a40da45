/* `eider spark local`: the private engine of a PySpark program with a local master. It lives in one
 * temporary directory, beside the driver's own files, and both go when the program does. */
#include "cli/spark/spark_driver.h"
#include "cluster/client/throw_away.h"
#include "foundation/base/mem.h"
#include "foundation/os/os.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define PREFIX "eider-local-"
#define ENGINE "engine"

/* The descriptor that holds the lock, or -1. */
static int lock_directory(const char *path, int flags) {
    struct stat st;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || (fstat(fd, &st) == 0 && st.st_uid == geteuid() && flock(fd, flags) == 0))
        return fd;
    (void)close(fd);
    return -1;
}

static void remove_directory(const char *root) {
    struct ei_error ignored;
    char *engine = ei_path_join(root, ENGINE);
    (void)ei_throw_away_remove(engine, &ignored);
    (void)ei_remove_tree(root, &ignored);
    free(engine);
}

/* After a power failure, or when a whole container was killed. A directory without an engine may
 * be one that is not locked yet. */
static void remove_abandoned(const char *parent) {
    DIR *all = opendir(parent);
    for (const struct dirent *entry; all != NULL && (entry = readdir(all)) != NULL;) {
        if (strncmp(entry->d_name, PREFIX, strlen(PREFIX)) != 0)
            continue;
        char *root = ei_path_join(parent, entry->d_name), *log = ei_path_join(root, ENGINE "/log");
        int fd = access(log, F_OK) == 0 ? lock_directory(root, LOCK_EX | LOCK_NB) : -1;
        if (fd >= 0) {
            remove_directory(root);
            (void)close(fd);
        }
        free(log);
        free(root);
    }
    if (all != NULL)
        (void)closedir(all);
}

static int start(const char *engine, long cores, struct ei_error *e) {
    struct ei_cluster_address address = {0};
    int rc = ei_throw_away_start_in(engine, cores, true, e);
    if (rc == 0)
        rc = ei_cluster_find(engine, &address, e);
    if (rc == 0)
        ei_spark_print_connection(&address, false);
    ei_cluster_address_release(&address);
    return rc;
}

/* SIGUSR1 also comes when only the thread that started this process ends. */
static void wait_for_end(const sigset_t *signals, pid_t program) {
    int number = SIGUSR1;
    while (number == SIGUSR1 && getppid() == program)
        (void)sigwait(signals, &number);
}

int ei_cmd_spark_local(struct ei_cli *c) {
    struct ei_error e = {0};
    long cores;
    if (ei_cli_number(c, "cores", 1, 1024, 1, &cores) != 0)
        return 2;
    static const int ENDING[] = {SIGTERM, SIGINT, SIGHUP, SIGUSR1};
    sigset_t signals;
    (void)sigemptyset(&signals);
    for (size_t i = 0; i < EI_ARRAY_LEN(ENDING); i++)
        (void)sigaddset(&signals, ENDING[i]);
    (void)sigprocmask(SIG_BLOCK, &signals, NULL);
    (void)prctl(PR_SET_PDEATHSIG, SIGUSR1);
    pid_t program = getppid();
    char *root = ei_throw_away_directory(PREFIX, &e);
    if (root == NULL)
        return ei_cli_fail(&e);
    int lock = lock_directory(root, LOCK_EX);
    char *engine = ei_path_join(root, ENGINE);
    (void)puts(root);
    /* A program that died before prctl() shows as a broken pipe. */
    int rc = fflush(stdout) == 0 ? start(engine, EI_MAX(cores, ei_cpu_count()), &e)
                                 : ei_fail_errno(&e, EI_IO, errno, "cannot write the output");
    if (rc == 0 && fflush(stdout) == 0) {
        remove_abandoned(ei_throw_away_parent());
        wait_for_end(&signals, program);
    }
    if (ei_local_runs(engine))
        ei_throw_away_stop(ei_strdup(engine));
    remove_directory(root);
    if (lock >= 0)
        (void)close(lock);
    free(engine);
    free(root);
    return rc == 0 ? 0 : ei_cli_fail(&e);
}
