/* DuckDB waits for the disk at each column chunk of a Parquet file, and the kernel, which guesses,
 * then reads the neighbouring columns, too. So once a task is seen to read from the disk, a thread
 * beside it asks for the chunks that it will need, a little ahead of it. No answer depends on it.
 */
#include "foundation/base/mem.h"
#include "sql/executor/internal.h"
#include "foundation/model/shelf.h"
#include "storage/text/mentions.h"
#include "storage/text/parquet_chunks.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define SPLIT_BYTES_MIN (32u << 20)
#define COLD_BYTES (1u << 20) /* from the disk since the task began */
#define LEAD_BYTES (48u << 20)
#define PIECE_BYTES (128u << 10) /* the kernel may cut a longer request */
#define FOOTER_BYTES_MAX (64u << 20)
#define TICK_NS 15000000
#define QUIET_TICK_NS_MAX 120000000 /* while nothing comes from the disk */

struct counts {
    double read, from_disk, cpu; /* of the process */
    double task_cpu;
};

struct ahead {
    const Eider__V1__StageSpec *spec;
    const Eider__V1__Split *split;
    int io_fd;
    clockid_t task_clock;
    uv_thread_t thread;
    uv_mutex_t lock; /* of `ended` */
    uv_cond_t wake;
    bool ended;
    struct counts first, last;
    double task_read, asked; /* bytes */
};

int ei_ahead_open_counts(void) {
    return open("/proc/self/io", O_RDONLY | O_CLOEXEC);
}

static double seconds_of(clockid_t clock) {
    struct timespec t = {0};
    (void)clock_gettime(clock, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static double number_behind(const char *text, const char *name) {
    const char *at = strstr(text, name);
    return at == NULL ? 0 : strtod(at + strlen(name), NULL);
}

static struct counts count(const struct ahead *a) {
    char text[512] = "";
    if (pread(a->io_fd, text, sizeof text - 1, 0) < 0)
        text[0] = '\0';
    return (struct counts){number_behind(text, "rchar:"), number_behind(text, "read_bytes:"),
                           seconds_of(CLOCK_PROCESS_CPUTIME_ID), seconds_of(a->task_clock)};
}

/* False: the task has ended. Bytes are counted for the process only: they are shared out by
 * processor time, generously. */
static bool pause_a_while(struct ahead *a, uint64_t ns) {
    uv_mutex_lock(&a->lock);
    if (!a->ended)
        (void)uv_cond_timedwait(&a->wake, &a->lock, ns);
    bool goes_on = !a->ended;
    uv_mutex_unlock(&a->lock);
    struct counts now = count(a);
    double share = 1.5 * (now.task_cpu - a->last.task_cpu) / EI_MAX(now.cpu - a->last.cpu, 1e-9);
    a->task_read += (now.read - a->last.read) * EI_MIN(share, 1.0);
    a->last = now;
    return goes_on;
}

static bool has_ended(struct ahead *a) {
    uv_mutex_lock(&a->lock);
    bool ended = a->ended;
    uv_mutex_unlock(&a->lock);
    return ended;
}

static bool ask(struct ahead *a, int fd, const struct ei_parquet_chunk *c) {
    for (uint64_t at = c->begin; at < c->end; at += PIECE_BYTES) {
        while (a->asked > a->task_read + LEAD_BYTES)
            if (!pause_a_while(a, TICK_NS))
                return false;
        if (has_ended(a))
            return false;
        uint64_t bytes = EI_MIN(c->end - at, (uint64_t)PIECE_BYTES);
        (void)posix_fadvise(fd, (off_t)at, (off_t)bytes, POSIX_FADV_WILLNEED);
        a->asked += (double)bytes;
    }
    return true;
}

static bool is_needed(const Eider__V1__TableInput *in, const bool *named,
                      const Eider__V1__FileSlice *s, const struct ei_parquet_chunk *c) {
    if (s->end > 0 && (c->first_row >= s->end || c->end_row <= s->begin))
        return false;
    for (size_t i = 0; i < in->n_columns; i++)
        if (named[i] && strlen(ei_column_stored_name(in->columns[i])) == c->name_len &&
            memcmp(ei_column_stored_name(in->columns[i]), c->name, c->name_len) == 0)
            return true;
    return false;
}

/* NULL: there is none that we understand. The chunks point into it. */
static char *read_footer(int fd, uint64_t file_bytes, struct ei_parquet_chunks *chunks) {
    uint8_t tail[EI_PARQUET_TAIL_BYTES];
    off_t end = (off_t)file_bytes - EI_PARQUET_TAIL_BYTES;
    size_t len = pread(fd, tail, sizeof tail, end) == sizeof tail
                     ? ei_parquet_footer_bytes(tail, (uint64_t)end)
                     : 0;
    if (len == 0 || len > FOOTER_BYTES_MAX)
        return NULL;
    char *footer = ei_malloc(len + 1);
    if (pread(fd, footer, len, end - (off_t)len) == (ssize_t)len &&
        ei_parquet_chunks(footer, len, chunks))
        return footer;
    free(footer);
    return NULL;
}

static bool ask_slice(struct ahead *a, const bool *named, const Eider__V1__FileSlice *s) {
    struct ei_parquet_chunks chunks = {0};
    int fd = open(s->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    char *footer = read_footer(fd, s->file_size, &chunks);
    bool goes_on = !has_ended(a);
    for (size_t i = 0; goes_on && i < chunks.count; i++)
        goes_on = !is_needed(a->spec->tables[0], named, s, &chunks.items[i]) ||
                  ask(a, fd, &chunks.items[i]);
    free(chunks.items);
    free(footer);
    (void)close(fd);
    return goes_on;
}

static void ahead_main(void *arg) {
    struct ahead *a = arg;
    const Eider__V1__TableInput *in = a->spec->tables[0];
    for (uint64_t ns = TICK_NS; a->last.from_disk - a->first.from_disk < COLD_BYTES;) {
        if (!pause_a_while(a, ns))
            return;
        ns = a->last.from_disk > a->first.from_disk ? TICK_NS : EI_MIN(2 * ns, QUIET_TICK_NS_MAX);
    }
    bool *named = ei_calloc(2 * in->n_columns, sizeof *named);
    ei_mentions_find(a->spec->sql, in, named, named + in->n_columns);
    for (size_t i = 0; i < a->split->n_slices && ask_slice(a, named, a->split->slices[i]);)
        i++;
    free(named);
}

static void release(struct ahead *a) {
    uv_cond_destroy(&a->wake);
    uv_mutex_destroy(&a->lock);
    free(a);
}

struct ahead *ei_ahead_begin(const struct engine *engine, const Eider__V1__RunTask *m) {
    uint64_t bytes = 0;
    for (size_t i = 0; m->split != NULL && i < m->split->n_slices; i++)
        bytes += ei_is_shelved(m->split->slices[i]->path) ? 0 : m->split->slices[i]->bytes;
    if (engine->io_fd <= 0 || bytes < SPLIT_BYTES_MIN || m->spec->n_tables != 1 ||
        !ei_input_is(m->spec->tables[0], EI_INPUT_COLUMNAR))
        return NULL;
    struct ahead *a = ei_calloc(1, sizeof *a);
    *a = (struct ahead){.spec = m->spec, .split = m->split, .io_fd = engine->io_fd};
    EI_ASSERT(pthread_getcpuclockid(pthread_self(), &a->task_clock) == 0 &&
              uv_mutex_init(&a->lock) == 0 && uv_cond_init(&a->wake) == 0);
    a->first = a->last = count(a);
    if (uv_thread_create(&a->thread, ahead_main, a) == 0)
        return a;
    release(a);
    return NULL;
}

void ei_ahead_end(struct ahead *a) {
    if (a == NULL)
        return;
    uv_mutex_lock(&a->lock);
    a->ended = true;
    uv_cond_signal(&a->wake);
    uv_mutex_unlock(&a->lock);
    (void)uv_thread_join(&a->thread);
    release(a);
}
