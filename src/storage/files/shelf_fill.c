/* The bytes of files on the shelf. Of Parquet and ORC all is fetched but the chunks that nobody
 * wants, and none of those in part: who reads one all the same finds no page there, and fails. */
#include "foundation/base/hash.h"
#include "foundation/base/mem.h"
#include "storage/files/disk.h"
#include "storage/files/shelf_entry.h"
#include "storage/text/orc/file.h"
#include "storage/text/parquet_chunks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define THREADS 8
#define ORC_TAIL_BYTES (32u << 10) /* most footers fit */
#define SMALL_BYTES (256u << 10)   /* another request costs more than so many bytes */

struct filling { /* of one file, by one thread */
    struct ei_shelf *s;
    struct ei_far *far;
    struct ei_shelf_want *want;
    struct ei_shelved *entry;
    struct json_object *file;
    int fd;
    uint64_t at;
    struct ei_error *e;
    struct ei_checksums written; /* not yet in the entry */
    unsigned repairs;            /* of the entry, before it was opened */
    bool damaged;
};

/* ---- ranges; under the lock ---- */

/* How many bytes are new. */
static uint64_t add_range(struct ei_ranges *r, uint64_t begin, uint64_t end) {
    size_t first = 0, last;
    uint64_t had = 0;
    while (first < r->count && r->items[first].end < begin)
        first++;
    for (last = first; last < r->count && r->items[last].begin <= end; last++) {
        had += r->items[last].end - r->items[last].begin;
        begin = EI_MIN(begin, r->items[last].begin);
        end = EI_MAX(end, r->items[last].end);
    }
    EI_GROW(r->items, r->count, r->capacity);
    memmove(&r->items[first + 1], &r->items[last], (r->count - last) * sizeof *r->items);
    r->items[first] = (struct ei_range){begin, end};
    r->count = r->count + 1 - (last - first);
    return end - begin - had;
}

/* The first that it lacks between these; an empty one if there is none. */
static struct ei_range first_gap(const struct ei_ranges *r, uint64_t begin, uint64_t end) {
    for (size_t i = 0; i < r->count && r->items[i].begin < end; i++) {
        if (r->items[i].begin > begin)
            return (struct ei_range){begin, r->items[i].begin};
        begin = EI_MAX(begin, r->items[i].end);
    }
    return (struct ei_range){EI_MIN(begin, end), end};
}

/* The bytes that were written or linked are there now, with their checksums. */
static uint64_t add_written(struct filling *x, struct ei_range range) {
    for (size_t i = 0; i < x->written.count; i++) {
        const struct ei_checksum *c = &x->written.items[i];
        ei_checksums_add(&x->entry->checksums, c->begin, c->bytes, c->crc);
    }
    x->written.count = 0;
    return add_range(&x->entry->have, range.begin, range.end);
}

/* ---- a block of this machine ---- */

static bool link_block(struct filling *x) {
    struct json_object *blocks = json_object_object_get(x->file, "blocks");
    struct ei_file_block b;
    struct json_object *block = blocks != NULL && json_object_array_length(blocks) == 1
                                    ? json_object_array_get_idx(blocks, 0)
                                    : NULL;
    char *directory =
        ei_block_parse(ei_files_text(block, "name"), &b) ? ei_files_block_here(block, &b) : NULL;
    if (directory == NULL)
        return false;
    char *from = ei_block_path(directory, &b),
         *draft = ei_asprintf("%s/%016llx", x->s->directory, (unsigned long long)ei_random_u64());
    struct ei_buf sums = {0};
    bool linked = ei_block_sums(directory, &b, &sums, NULL) == 0 && link(from, draft) == 0 &&
                  rename(draft, x->entry->path) == 0;
    for (uint32_t at = 0; linked && at < b.bytes; at += EI_CHUNK_BYTES)
        ei_checksums_add(&x->written, at, EI_MIN(b.bytes - at, EI_CHUNK_BYTES),
                         ei_block_sum_at(&sums, at));
    ei_buf_release(&sums);
    free(directory);
    (void)unlink(draft);
    free(draft);
    free(from);
    return linked;
}

/* Only before the first byte is written: none may go into the block. True: it is whole. */
static bool begin_filling(struct filling *x) {
    struct ei_shelved *entry = x->entry;
    pthread_mutex_lock(&x->s->lock);
    while (entry->state == EI_SHELVED_LINKING)
        pthread_cond_wait(&x->s->changed, &x->s->lock);
    if (entry->state == EI_SHELVED_EMPTY) {
        entry->state = EI_SHELVED_LINKING;
        pthread_mutex_unlock(&x->s->lock);
        bool linked = link_block(x);
        pthread_mutex_lock(&x->s->lock);
        entry->state = linked ? EI_SHELVED_LINKED : EI_SHELVED_SPARSE;
        if (linked)
            (void)add_written(x, (struct ei_range){0, entry->bytes});
        pthread_cond_broadcast(&x->s->changed);
    }
    bool whole = entry->state == EI_SHELVED_LINKED;
    x->repairs = entry->repairs;
    pthread_mutex_unlock(&x->s->lock);
    return whole;
}

/* ---- from elsewhere ---- */

static int write_here(void *data, const char *bytes, size_t len, struct ei_error *e) {
    struct filling *x = data;
    if (lseek(x->fd, (off_t)x->at, SEEK_SET) < 0 || ei_write_all(x->fd, bytes, len, e) != 0)
        return ei_wrap(e, "cannot keep it on this machine");
    for (size_t done = 0, n; done < len; done += n) {
        n = EI_MIN(len - done, (size_t)EI_CHUNK_BYTES);
        ei_checksums_add(&x->written, x->at + done, (uint32_t)n, ei_crc32c(0, bytes + done, n));
    }
    x->at += len;
    return 0;
}

/* Its copies may have moved since it was listed. */
static int fetch_gap(struct filling *x, struct ei_range gap) {
    x->at = gap.begin;
    if (ei_far_read(x->far, x->file, x->at, gap.end - x->at, write_here, x, x->e) == 0)
        return 0;
    json_object_put(x->file);
    if (ei_shelf_look(x->far, x->want->path, &x->file, x->e) != 0)
        return -1;
    if (ei_far_read(x->far, x->file, x->at, gap.end - x->at, write_here, x, x->e) == 0)
        return 0;
    return x->entry->user == NULL ? ei_wrap(x->e, "%s", ei_unshelved(x->want->path)) : -1;
}

static int fetch(struct filling *x, uint64_t begin, uint64_t end) {
    x->damaged = !ei_shelf_verify(x->s, x->entry, x->fd, (struct ei_range){begin, end}, true);
    if (x->damaged)
        return ei_fail(x->e, EI_CORRUPT, "%s: a block of it keeps getting damaged on this machine",
                       ei_unshelved(x->want->path));
    pthread_mutex_lock(&x->s->lock);
    for (struct ei_range gap = first_gap(&x->entry->have, begin, end); gap.begin < gap.end;
         gap = first_gap(&x->entry->have, gap.end, end)) {
        pthread_mutex_unlock(&x->s->lock);
        if (fetch_gap(x, gap) != 0)
            return -1;
        pthread_mutex_lock(&x->s->lock);
        uint64_t more = add_written(x, gap);
        x->entry->fetched_bytes += more;
        x->s->fetched_bytes += more;
    }
    pthread_mutex_unlock(&x->s->lock);
    return 0;
}

/* Other tasks may be about to open the file, so a complete copy takes its place. Reading a damaged
 * block makes its worker quarantine it. */
static int repair(struct filling *x) {
    struct ei_shelved *entry = x->entry;
    const struct ei_range all = {0, entry->bytes};
    pthread_mutex_lock(&x->s->lock);
    while (entry->state == EI_SHELVED_LINKING)
        pthread_cond_wait(&x->s->changed, &x->s->lock);
    __auto_type before = entry->state;
    bool done_by_another = entry->repairs != x->repairs;
    entry->state = done_by_another ? before : EI_SHELVED_LINKING;
    pthread_mutex_unlock(&x->s->lock);
    if (done_by_another)
        return 0;
    char *draft = ei_asprintf("%s/%016llx", x->s->directory, (unsigned long long)ei_random_u64());
    x->fd = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    int rc = x->fd >= 0 && fchmod(x->fd, 0644) == 0
                 ? fetch_gap(x, all)
                 : ei_fail_errno(x->e, EI_IO, errno, "cannot make %s", draft);
    if (rc == 0 && rename(draft, entry->path) != 0)
        rc = ei_fail_errno(x->e, EI_IO, errno, "cannot make %s", entry->path);
    if (x->fd >= 0)
        (void)close(x->fd);
    (void)unlink(draft);
    free(draft);
    pthread_mutex_lock(&x->s->lock);
    if (rc == 0) {
        entry->checksums.count = 0;
        (void)add_written(x, all);
        x->s->fetched_bytes += entry->bytes - entry->fetched_bytes;
        entry->fetched_bytes = entry->bytes;
        entry->repairs++;
    }
    entry->state = rc == 0 ? EI_SHELVED_SPARSE : before;
    pthread_cond_broadcast(&x->s->changed);
    pthread_mutex_unlock(&x->s->lock);
    return rc;
}

/* ---- ORC ---- */

struct orc_filling {
    struct filling *filling;
    struct ei_orc_file file;
    bool *unread;           /* by column */
    struct ei_range wanted; /* and not fetched yet */
    int rc;
};

static bool read_orc(void *arg, uint64_t offset, void *to, size_t len) {
    struct orc_filling *o = arg;
    if (o->rc == 0)
        o->rc = fetch(o->filling, offset, offset + len);
    return o->rc == 0 && pread(o->filling->fd, to, len, (off_t)offset) == (ssize_t)len;
}

/* Ranges come in ascending order. Those that lie close together take one request. */
static void want_range(struct orc_filling *o, uint64_t begin, uint64_t end) {
    if (o->wanted.end == 0 || begin > o->wanted.end + SMALL_BYTES) {
        if (o->rc == 0 && o->wanted.end > 0)
            o->rc = fetch(o->filling, o->wanted.begin, o->wanted.end);
        o->wanted.begin = begin;
    }
    o->wanted.end = end;
}

static void want_stripe(struct orc_filling *o, const struct ei_orc_stripe *stripe) {
    struct ei_buf footer = {0};
    uint64_t from = stripe->offset;
    if (o->unread != NULL && stripe->footer.begin - from > SMALL_BYTES &&
        (o->rc = fetch(o->filling, stripe->footer.begin, stripe->footer.end)) == 0 &&
        ei_orc_read_message(&o->file, stripe->footer, &footer))
        for (struct ei_orc_streams s = {ei_orc_message(&footer), {.end = from}};
             ei_orc_next_stream(stripe, &s); from = s.range.end)
            if (s.column >= o->file.type_count || !o->unread[s.column])
                want_range(o, s.range.begin, s.range.end);
    want_range(o, from, stripe->footer.end);
    ei_buf_release(&footer);
}

/* Without a codec, a reader would take a hole for data. */
static void find_unread(struct orc_filling *o, const struct ei_map *names) {
    const struct ei_orc_file *f = &o->file;
    if (names == NULL || names->count == 0 || f->compression.codec == EI_ORC_NONE)
        return;
    o->unread = ei_calloc(f->type_count, sizeof *o->unread);
    for (size_t id = 1; id < f->type_count; id = f->types[id].end)
        if (f->types[id].name != NULL && ei_map_get(names, f->types[id].name) != NULL)
            memset(o->unread + id, true, f->types[id].end - id);
}

/* What is not understood comes whole: its reader says what is wrong with it. */
static int fetch_orc(struct filling *x) {
    const struct ei_shelf_want *w = x->want;
    uint64_t size = x->entry->bytes;
    struct orc_filling o = {x, .rc = fetch(x, size - ORC_TAIL_BYTES, size)};
    bool known = ei_orc_file_open((struct ei_orc_input){read_orc, &o, size}, &o.file,
                                  &(struct ei_error){0}) == 0;
    if (known)
        find_unread(&o, w->unread);
    for (size_t i = 0; known && w->kind == EI_SHELF_ROWS && i < o.file.stripe_count; i++)
        if (o.rc == 0 && ei_orc_has_stripe(&o.file.stripes[i], w->begin, w->end))
            want_stripe(&o, &o.file.stripes[i]);
    if (w->kind == EI_SHELF_ROWS) {
        want_range(&o, known ? o.file.metadata.begin : 0, size);
        want_range(&o, UINT64_MAX, 0);
    }
    free(o.unread);
    ei_orc_file_release(&o.file);
    return o.rc;
}

/* ---- Parquet ---- */

static bool is_wanted(const struct ei_shelf_want *w, const struct ei_parquet_chunk *c) {
    char *name = ei_strndup(c->name, c->name_len);
    bool unread = w->unread != NULL && ei_map_get(w->unread, name) != NULL;
    free(name);
    uint64_t middle = c->first_row + (c->end_row - c->first_row) / 2;
    if (w->by_middle && w->end > 0)
        return !unread && middle >= w->begin && middle < w->end;
    return !unread && (w->end == 0 || (c->first_row < w->end && c->end_row > w->begin));
}

static int fetch_chunks(struct filling *x, const struct ei_parquet_chunks *chunks) {
    uint64_t from = 0; /* all before it is settled */
    for (size_t i = 0, next; i < chunks->count; i = EI_MAX(next, i + 1)) {
        for (next = i; next < chunks->count && !is_wanted(x->want, &chunks->items[next]) &&
                       (next == i || chunks->items[next].begin == chunks->items[next - 1].end);)
            next++;
        if (next == i || chunks->items[next - 1].end - chunks->items[i].begin < SMALL_BYTES)
            continue;
        if (fetch(x, from, chunks->items[i].begin) != 0)
            return -1;
        from = chunks->items[next - 1].end;
    }
    return fetch(x, from, x->entry->bytes);
}

/* What is not understood comes whole: DuckDB says what is wrong with it. */
static int fetch_parquet(struct filling *x) {
    uint64_t end = x->entry->bytes - EI_PARQUET_TAIL_BYTES;
    uint8_t tail[EI_PARQUET_TAIL_BYTES];
    struct ei_parquet_chunks chunks = {0};
    if (fetch(x, end, x->entry->bytes) != 0)
        return -1;
    size_t len = pread(x->fd, tail, sizeof tail, (off_t)end) == sizeof tail
                     ? ei_parquet_footer_bytes(tail, end)
                     : 0;
    if (len == 0)
        return fetch_orc(x);
    int rc = fetch(x, end - len, end);
    if (rc != 0 || x->want->kind == EI_SHELF_FOOTER)
        return rc;
    char *footer = ei_malloc(len + 1);
    if (pread(x->fd, footer, len, (off_t)(end - len)) == (ssize_t)len &&
        ei_parquet_chunks(footer, len, &chunks) && chunks.count > 0 &&
        chunks.items[chunks.count - 1].end > end - len)
        chunks.count = 0;
    rc = fetch_chunks(x, &chunks);
    free(chunks.items);
    free(footer);
    return rc;
}

/* ---- all that is wanted ---- */

static int fill_wanted(struct filling *x) {
    const struct ei_shelf_want *w = x->want;
    uint64_t bytes = x->entry->bytes;
    x->damaged = false;
    x->fd = open(x->entry->path, (begin_filling(x) ? O_RDONLY : O_RDWR) | O_CLOEXEC);
    if (x->fd < 0)
        return ei_fail_errno(x->e, EI_IO, errno, "cannot open %s", x->entry->path);
    int rc = bytes <= SMALL_BYTES ? fetch(x, 0, bytes)
             : w->kind != EI_SHELF_BYTES
                 ? fetch_parquet(x)
                 : fetch(x, w->begin, w->end > 0 ? EI_MIN(w->end, bytes) : bytes);
    (void)close(x->fd);
    return rc;
}

static int fill_one(struct filling *x) {
    if ((x->entry = ei_shelf_hold(x->s, x->far, x->want, x->e)) == NULL)
        return -1;
    pthread_mutex_lock(&x->s->lock);
    x->file = json_tokener_parse(x->entry->listed);
    pthread_mutex_unlock(&x->s->lock);
    int rc = fill_wanted(x);
    if (x->damaged)
        rc = repair(x) != 0 ? -1 : fill_wanted(x);
    json_object_put(x->file);
    free(x->written.items);
    return rc;
}

struct work {
    struct ei_shelf *s;
    struct ei_agent_user who;
    struct ei_shelf_want *wants;
    size_t count;
    atomic_size_t next;
    atomic_bool failed;
    struct ei_error error; /* the first */
};

/* Who knows the path of a file of our store may read it. */
static void *fill_some(void *data) {
    struct work *w = data;
    struct ei_far *far = ei_agent_take(w->s->agent, w->who);
    struct ei_error e;
    for (size_t i; !w->failed && (i = w->next++) < w->count;)
        if (fill_one(&(struct filling){w->s, far, &w->wants[i], .e = &e}) != 0 &&
            !atomic_exchange(&w->failed, true))
            w->error = e;
    (void)ei_agent_give(far, 0);
    return NULL;
}

int ei_shelf_fill(struct ei_shelf *s, struct ei_agent_user who, struct ei_shelf_want *wants,
                  size_t count, struct ei_error *e) {
    struct work w = {s, {who.name, true, who.session}, wants, count};
    pthread_t threads[THREADS];
    size_t started = 0;
    while (started + 1 < EI_MIN(count, (size_t)THREADS) &&
           pthread_create(&threads[started], NULL, fill_some, &w) == 0)
        started++;
    (void)fill_some(&w);
    while (started > 0)
        (void)pthread_join(threads[--started], NULL);
    pthread_mutex_lock(&s->lock);
    bool full = s->fetched_bytes > s->quota_bytes;
    pthread_mutex_unlock(&s->lock);
    if (full)
        ei_shelf_tidy(s);
    return w.failed ? ei_error_copy(e, &w.error) : 0;
}
