#include "storage/source/slice.h"

#include "foundation/base/condition.h"
#include "foundation/base/hash.h"
#include "foundation/base/mem.h"
#include "foundation/os/mapped.h"
#include "foundation/model/shelf.h"
#include "foundation/os/os.h"
#include "foundation/os/shared_fs.h"
#include "storage/source/table_facts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARK_BYTES 1024 /* at each end */

void ei_slice_remove(Eider__V1__Split *split, size_t i) {
    eider__v1__file_slice__free_unpacked(split->slices[i], NULL);
    split->n_slices--;
    memmove(split->slices + i, split->slices + i + 1, (split->n_slices - i) * sizeof(void *));
}

uint64_t ei_slice_mark(int fd, uint64_t size) {
    char bytes[MARK_BYTES];
    size_t n = (size_t)EI_MIN(size, (uint64_t)sizeof bytes);
    ssize_t first = pread(fd, bytes, n, 0);
    uint64_t mark = ei_hash_bytes(bytes, first > 0 ? (size_t)first : 0);
    if (size > n) {
        ssize_t last = pread(fd, bytes, n, (off_t)(size - n));
        mark = mark * 31 + ei_hash_bytes(bytes, last > 0 ? (size_t)last : 0);
    }
    return mark != 0 ? mark : 1;
}

/* Copies by tar and `scp -p` keep the seconds only. */
static bool same_time(const struct timespec *t, int64_t planned_ns) {
    int64_t planned = planned_ns % 1000000000;
    return t->tv_sec == planned_ns / 1000000000 &&
           (t->tv_nsec == planned || t->tv_nsec == 0 || planned == 0);
}

static bool has_mark(const Eider__V1__FileSlice *s) {
    int fd = open(s->path, O_RDONLY | O_CLOEXEC);
    bool same = fd >= 0 && ei_slice_mark(fd, s->file_size) == s->file_mark;
    if (fd >= 0)
        (void)close(fd);
    return same;
}

static int check(const Eider__V1__FileSlice *s, struct stat *st, bool *grown, struct ei_error *e) {
    *grown = false;
    if (ei_stat_fresh(s->path, st) != 0) {
        if (errno == ENOENT || errno == ENOTDIR)
            return ei_fail(e, EI_INPUT_MISSING,
                           "the file %s is gone, or not on this machine: all machines need the "
                           "files of a query at the same path",
                           s->path);
        return ei_fail_errno(e, EI_INPUT_MISSING, errno, "cannot look at the file %s", s->path);
    }
    uint64_t size = (uint64_t)st->st_size;
    if (access(s->path, R_OK) != 0)
        return ei_fail_errno(e, EI_INPUT_MISSING, errno, "cannot read the file %s", s->path),
               ei_error_classify(e, EI_CONDITION_FILE);
    if (s->detail.len > 0) /* the gateway has not looked at it */
        return 0;
    if (size > s->file_size && s->file_mark != 0 && has_mark(s)) {
        *grown = true;
        return 0;
    }
    if (size != s->file_size)
        return ei_fail_changed(e, s->path);
    if (!ei_is_shelved(s->path) && !same_time(&st->st_mtim, s->file_mtime_ns))
        return ei_fail_as(
            e, EI_INVALID, EI_CONDITION_FILE_CHANGED,
            "the file %s changed while it was read: run the query again; or this "
            "machine has a copy with another time: copy it with `rsync -a` or `scp -p`",
            s->path);
    return 0;
}

int ei_slice_check(const Eider__V1__FileSlice *s, bool *grown, struct ei_error *e) {
    struct stat st;
    return check(s, &st, grown, e);
}

static bool put_identity(const Eider__V1__FileSlice *s, bool however_young, struct ei_buf *out) {
    struct stat st;
    struct ei_error ignored;
    bool grown;
    if (check(s, &st, &grown, &ignored) != 0 || grown)
        return false;
    if (ei_is_shelved(s->path)) /* its path says what is in it */
        st = (struct stat){0};
    long long changed_ns = st.st_ctim.tv_sec * 1000000000LL + st.st_ctim.tv_nsec;
    if (!however_young && changed_ns > ei_unix_ms() * 1000000 - EI_TABLE_SETTLE_NS)
        return false;
    ei_buf_printf(out, "%lld %llu %llu ", changed_ns, (unsigned long long)st.st_ino,
                  (unsigned long long)st.st_dev);
    return true;
}

bool ei_slices_identity(const Eider__V1__Split *split, bool however_young, struct ei_buf *out) {
    for (size_t i = 0; i < split->n_slices; i++)
        if (!put_identity(split->slices[i], however_young, out))
            return false;
    return true;
}

/* ---- in memory ---- */

static int copy_range(int from, int to, const Eider__V1__FileSlice *s, struct ei_error *e) {
    off_t at = (off_t)s->begin;
    while ((uint64_t)at < s->end) {
        ssize_t n = sendfile(to, from, &at, s->end - (uint64_t)at);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return ei_fail_errno(e, errno == ENOMEM ? EI_OUT_OF_MEMORY : EI_IO, errno,
                                 "cannot read %s", s->path);
        if (n == 0)
            return ei_fail_changed(e, s->path);
    }
    return 0;
}

int ei_slice_copy(const Eider__V1__FileSlice *s, int *fd, struct ei_error *e) {
    static atomic_long serial;
    int from = open(s->path, O_RDONLY | O_CLOEXEC);
    if (from < 0)
        return ei_fail_errno(e, EI_INPUT_MISSING, errno, "cannot open %s", s->path);
    int to = memfd_create("eider-slice", MFD_CLOEXEC);
    int rc;
    if (to < 0)
        rc = ei_fail_errno(e, EI_IO, errno, "cannot make a memory file");
    else
        rc = copy_range(from, to, s, e);
    (void)close(from);
    if (rc != 0) {
        if (to >= 0)
            (void)close(to);
        return -1;
    }
    /* Descriptors come again; a time of its own tells two files of one path apart for any cache. */
    struct timespec times[2];
    times[0].tv_sec = times[1].tv_sec = 1 + atomic_fetch_add(&serial, 1);
    times[0].tv_nsec = times[1].tv_nsec = 0;
    (void)futimens(to, times);
    (void)lseek(to, 0, SEEK_SET);
    *fd = to;
    return 0;
}
