/* The directory of a throw-away cluster. Nobody needs its master's log afterwards, so that lies in
 * memory: libraft's look at what a disk can do takes 35 ms, a tenth of a throw-away `eider sql`. */
#include "cluster/client/throw_away.h"

#include "foundation/base/mem.h"
#include "cluster/client/client.h"
#include "foundation/os/os.h"
#include "sql/gateway/gateway.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define MEMORY_PREFIX "/dev/shm/eider-"
#define CLEANING_US (60 * INT64_C(1000000)) /* at most */
#define LOOK_AGAIN_NS 10000000
#define MEMORY_FREE_MIN (INT64_C(64) << 20) /* more than twice what a master insists on */

void ei_throw_away_prepare(const char *data_dir) {
    char path[] = MEMORY_PREFIX "XXXXXX";
    if (ei_disk_free_bytes("/dev/shm") < MEMORY_FREE_MIN || mkdtemp(path) == NULL)
        return; /* on the disk, then */
    char *link = ei_path_join(data_dir, "master");
    if (symlink(path, link) != 0)
        (void)rmdir(path);
    free(link);
}

int ei_throw_away_remove(const char *data_dir, struct ei_error *e) {
    char path[PATH_MAX];
    char *link = ei_path_join(data_dir, "master");
    ssize_t n = readlink(link, path, sizeof path - 1);
    int rc = 0;
    free(link);
    if (n > 0) {
        path[n] = '\0';
        if (strncmp(path, MEMORY_PREFIX, strlen(MEMORY_PREFIX)) == 0)
            rc = ei_remove_tree(path, e);
    }
    return ei_remove_tree(data_dir, e) != 0 ? -1 : rc;
}

const char *ei_throw_away_parent(void) {
    const char *tmp = getenv("TMPDIR");
    return tmp != NULL && tmp[0] == '/' ? tmp : "/tmp";
}

char *ei_throw_away_directory(const char *prefix, struct ei_error *e) {
    char *path = ei_asprintf("%s/%sXXXXXX", ei_throw_away_parent(), prefix);
    if (mkdtemp(path) != NULL)
        return path;
    (void)ei_fail_errno(e, EI_IO, errno, "cannot create a directory for a temporary cluster in %s",
                        ei_throw_away_parent());
    free(path);
    return NULL;
}

int ei_throw_away_start_in(const char *dir, long cores, bool spark, struct ei_error *e) {
    struct ei_local_options o = {.data_dir = dir,
                                 .workers = 1,
                                 .cores_per_worker = cores,
                                 .memory_per_worker_bytes = ei_memory_total_bytes() / 100 * 60,
                                 .die_with_parent = true,
                                 .args = {"--spark-port", EI_SPARK_PORT_ANY},
                                 .arg_count = spark ? 2 : 0};
    return ei_local_start(&o, e);
}

int ei_throw_away_start(char **dir, struct ei_error *e) {
    char *path = ei_throw_away_directory("eider-", e);
    if (path == NULL)
        return -1;
    if (ei_throw_away_start_in(path, ei_cpu_count(), false, e) != 0) {
        struct ei_error ignored;
        (void)ei_throw_away_remove(path, &ignored);
        free(path);
        return -1;
    }
    *dir = path;
    return 0;
}

/* The gateway notes in these which hidden directories beside what it wrote are still to be removed.
 * In another cluster its next life does that. */
static const char *const NOTES[] = {"gateway/writes", "tables/.writes"};

static void wait_for_cleaning(const char *dir) {
    int64_t until_us = ei_now_us() + CLEANING_US;
    for (size_t i = 0; i < EI_ARRAY_LEN(NOTES); i++) {
        char *notes = ei_path_join(dir, NOTES[i]);
        while (access(notes, F_OK) == 0 && !ei_directory_is_empty(notes) && ei_now_us() < until_us)
            (void)nanosleep(&(struct timespec){.tv_nsec = LOOK_AGAIN_NS}, NULL);
        free(notes);
    }
}

void ei_throw_away_stop(char *dir) {
    struct ei_error e;
    if (dir == NULL)
        return;
    wait_for_cleaning(dir);
    if (ei_local_stop(dir, &e) != 0 || ei_throw_away_remove(dir, &e) != 0)
        (void)fprintf(stderr, "eider: %s\n", e.text);
    free(dir);
}
