#include "files/shelf.h"

#include "base/mem.h"
#include "files/disk.h"
#include "files/files.h"
#include "http/http.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LEAST_US INT64_C(60000000)
#define IDLE_US INT64_C(3600000000)
#define AGAIN_US INT64_C(15000000) /* for a master that leads */
#define PAUSE_US 100000
#define COPIES_PART 10 /* of the disk: more of copies are kept only while they are used */

struct entry {
    char *holders; /* each behind a line end */
    uint64_t copied_bytes;
    int64_t used_us;
    unsigned holds;
    bool ready; /* else a thread is at it */
};

struct ei_shelf {
    char *directory, *ca_path;
    pthread_mutex_t lock; /* of: */
    pthread_cond_t changed;
    char key[EI_STORE_KEY_BYTES], *master;
    struct ei_map entries; /* by KEY */
    uint64_t copied_bytes, quota_bytes;
};

/* One thread's question. */
struct asking {
    struct ei_shelf *s;
    struct ei_files files;
    char *who; /* "admin NAME" or "user NAME" */
    char key[EI_STORE_KEY_BYTES];
    const char *uri;
    size_t prefix;      /* bytes of "hdfs://host:9000" */
    const char *wanted; /* the only path that will do, or NULL */
    int (*each)(void *data, const char *path, struct ei_error *e);
    void *data;
    size_t found;
};

struct ei_shelf *ei_shelf_create(const char *directory, const char *ca_path) {
    struct ei_shelf *s = ei_malloc(sizeof *s);
    *s = (struct ei_shelf){ei_strdup(directory), ei_strdup(ca_path), PTHREAD_MUTEX_INITIALIZER,
                           PTHREAD_COND_INITIALIZER};
    (void)ei_remove_tree(directory, NULL);
    return s;
}

void ei_shelf_destroy(struct ei_shelf *s) {
    if (s == NULL)
        return;
    for (size_t i = 0; i < s->entries.count; i++) {
        free(((struct entry *)s->entries.entries[i].value)->holders);
        free(s->entries.entries[i].value);
    }
    (void)ei_remove_tree(s->directory, NULL);
    ei_map_release(&s->entries);
    free(s->directory);
    free(s->ca_path);
    free(s->master);
    free(s);
}

int ei_shelf_know(struct ei_shelf *s, const char *key, const char *master, struct ei_error *e) {
    uint64_t room = 0, size = 0;
    if (ei_mkdirs(s->directory, 0711, e) != 0)
        return -1;
    (void)chmod(s->directory, 0711);
    (void)ei_disk_room(s->directory, &room, &size);
    pthread_mutex_lock(&s->lock);
    (void)snprintf(s->key, sizeof s->key, "%s", key);
    free(s->master);
    s->master = ei_strdup(master);
    s->quota_bytes = size / COPIES_PART;
    pthread_mutex_unlock(&s->lock);
    return 0;
}

/* ---- entries; all under the lock ---- */

static struct entry *entry_of(struct ei_shelf *s, const char *path) {
    char key[EI_SHELF_KEY_BYTES + 1];
    (void)snprintf(key, sizeof key, "%.*s", EI_SHELF_KEY_BYTES, path + strlen(EI_SHELF_ROOT));
    return ei_map_get(&s->entries, key);
}

static void drop(struct ei_shelf *s, const char *key) {
    char *path = ei_path_join(s->directory, key);
    struct entry *entry = ei_map_remove(&s->entries, strrchr(path, '/') + 1);
    s->copied_bytes -= entry->copied_bytes;
    (void)ei_remove_tree(path, NULL);
    free(entry->holders);
    free(entry);
    free(path);
}

static void tidy(struct ei_shelf *s) {
    int64_t now_us = ei_now_us();
    for (int64_t idle_us = IDLE_US;
         idle_us == IDLE_US || (idle_us >= LEAST_US && s->copied_bytes > s->quota_bytes);
         idle_us /= 2) {
        for (size_t i = s->entries.count; i-- > 0;) {
            const struct entry *entry = s->entries.entries[i].value;
            if (entry->ready && entry->holds == 0 && now_us - entry->used_us > idle_us &&
                (idle_us == IDLE_US || entry->copied_bytes > 0))
                drop(s, s->entries.entries[i].name);
        }
    }
}

void ei_shelf_tidy(struct ei_shelf *s) {
    pthread_mutex_lock(&s->lock);
    tidy(s);
    pthread_mutex_unlock(&s->lock);
}

bool ei_shelf_hold_now(struct ei_shelf *s, const char *path) {
    pthread_mutex_lock(&s->lock);
    struct entry *entry = entry_of(s, path);
    bool there = entry != NULL && entry->ready;
    if (there)
        entry->holds++;
    pthread_mutex_unlock(&s->lock);
    return there;
}

void ei_shelf_let_go(struct ei_shelf *s, const char *path) {
    pthread_mutex_lock(&s->lock);
    struct entry *entry = entry_of(s, path);
    entry->holds--;
    entry->used_us = ei_now_us();
    pthread_mutex_unlock(&s->lock);
}

char *ei_shelf_holder(struct ei_shelf *s, const char *path, size_t turn) {
    size_t count = 0;
    pthread_mutex_lock(&s->lock);
    const struct entry *entry = entry_of(s, path);
    const char *all = entry != NULL && entry->holders != NULL ? entry->holders : "", *at = all;
    for (const char *p = all; *p != '\0'; p++)
        count += *p == '\n';
    for (size_t i = count > 0 ? turn % count : 0; i > 0; i--)
        at = strchr(at + 1, '\n');
    char *name = count > 0 ? ei_strndup(at + 1, strcspn(at + 1, "\n")) : NULL;
    pthread_mutex_unlock(&s->lock);
    return name;
}

/* ---- from the store onto the shelf ---- */

static int make_parents(char *path, size_t from, struct ei_error *e) {
    for (char *slash = path + from; (slash = strchr(slash + 1, '/')) != NULL; *slash = '/') {
        *slash = '\0';
        if ((mkdir(path, 0711) != 0 && errno != EEXIST) || chmod(path, 0711) != 0)
            return ei_fail_errno(e, EI_IO, errno, "cannot make %s", path);
    }
    return 0;
}

/* DuckDB reads past all sums, so a block is checked when it is put here. */
static bool link_block(struct json_object *blocks, const char *path) {
    struct json_object *block = json_object_array_get_idx(blocks, 0),
                       *holders = json_object_object_get(block, "holders");
    struct ei_block b;
    bool linked = false;
    if (json_object_array_length(blocks) != 1 || !ei_block_parse(ei_files_text(block, "name"), &b))
        return false;
    for (size_t i = 0; !linked && i < json_object_array_length(holders); i++) {
        struct json_object *holder = json_object_array_get_idx(holders, i);
        char *from = ei_block_path(ei_files_text(holder, "directory"), &b);
        struct stat st;
        if (strcmp(ei_files_text(holder, "host_id"), ei_host_id()) == 0 && link(from, path) == 0) {
            linked = stat(path, &st) == 0 && st.st_mtim.tv_sec == EI_BLOCK_TIME_S &&
                     st.st_mtim.tv_nsec == 0 && (st.st_mode & S_IROTH) != 0 &&
                     ei_block_check(path, &b, NULL, NULL) == 0;
            if (!linked)
                (void)unlink(path);
        }
        free(from);
    }
    return linked;
}

static int copy_file(struct asking *a, struct json_object *file, const char *path,
                     struct ei_error *e) {
    const struct timespec times[2] = {{EI_BLOCK_TIME_S, 0}, {EI_BLOCK_TIME_S, 0}};
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0444);
    if (fd < 0)
        return ei_fail_errno(e, EI_IO, errno, "cannot make %s", path);
    int rc = ei_files_read(&a->files, file, 0, UINT64_MAX, ei_files_to_fd, &fd, e);
    if (rc == 0 && (fchmod(fd, 0444) != 0 || futimens(fd, times) != 0))
        rc = ei_fail_errno(e, EI_IO, errno, "cannot make %s", path);
    (void)close(fd);
    return rc;
}

static char *holders_of(struct json_object *blocks) {
    struct json_object *holders =
        json_object_object_get(json_object_array_get_idx(blocks, 0), "holders");
    struct ei_buf names = {0};
    for (size_t i = 0; holders != NULL && i < json_object_array_length(holders); i++)
        ei_buf_printf(&names, "\n%s", ei_files_text(json_object_array_get_idx(holders, i), "name"));
    return ei_buf_steal(&names);
}

static int fill(struct asking *a, struct json_object *file, const char *shelved, uint64_t *copied,
                struct ei_error *e) {
    char *path = ei_path_join(a->s->directory, shelved + strlen(EI_SHELF_ROOT));
    int rc = make_parents(path, strlen(a->s->directory), e);
    if (rc == 0 && !link_block(json_object_object_get(file, "blocks"), path)) {
        *copied = (uint64_t)ei_files_int(file, "bytes");
        rc = copy_file(a, file, path, e);
    }
    free(path);
    return rc == 0 ? 0 : ei_wrap(e, "%s", shelved + EI_SHELF_CUT);
}

/* It is held then. */
static int shelve(struct asking *a, struct json_object *file, const char *key, const char *shelved,
                  struct ei_error *e) {
    struct ei_shelf *s = a->s;
    struct entry *entry;
    uint64_t copied = 0;
    int rc = 0;
    pthread_mutex_lock(&s->lock);
    while ((entry = ei_map_get(&s->entries, key)) != NULL && !entry->ready)
        pthread_cond_wait(&s->changed, &s->lock);
    if (entry == NULL) {
        (void)ei_map_put(&s->entries, key, entry = ei_calloc(1, sizeof *entry));
        pthread_mutex_unlock(&s->lock);
        rc = fill(a, file, shelved, &copied, e);
        pthread_mutex_lock(&s->lock);
        s->copied_bytes += entry->copied_bytes = copied;
        entry->ready = true;
        pthread_cond_broadcast(&s->changed);
    }
    free(entry->holders);
    entry->holders = holders_of(json_object_object_get(file, "blocks"));
    entry->holds++;
    if (rc != 0)
        drop(s, key);
    else if (copied > 0 && s->copied_bytes > s->quota_bytes)
        tidy(s);
    pthread_mutex_unlock(&s->lock);
    return rc;
}

static int take(void *data, struct json_object *file, struct ei_error *e) {
    struct asking *a = data;
    struct json_object *blocks = json_object_object_get(file, "blocks");
    char *uri = ei_asprintf("%.*s%s", (int)a->prefix, a->uri, ei_files_text(file, "path")),
         key[EI_MARK_MAX];
    struct ei_buf text = {0};
    ei_buf_puts(&text, uri);
    for (size_t i = 0; blocks != NULL && i < json_object_array_length(blocks); i++)
        ei_buf_printf(&text, "\n%s", ei_files_text(json_object_array_get_idx(blocks, i), "name"));
    ei_sign(a->key, "shelf", text.data, key);
    key[EI_SHELF_KEY_BYTES] = '\0';
    char *shelved = ei_asprintf(EI_SHELF_ROOT "%s/%s", key, uri);
    int rc = 0;
    if (blocks == NULL && strcmp(uri, a->uri) == 0)
        rc = ei_fail(e, EI_INVALID, "%s is a directory: name its files, as in '%s/*.parquet'", uri,
                     uri);
    if (blocks != NULL && (a->wanted == NULL || strcmp(a->wanted, shelved) == 0) &&
        (rc = shelve(a, file, key, shelved, e)) == 0) {
        a->found++;
        if (a->wanted == NULL) {
            ei_shelf_let_go(a->s, shelved);
            rc = a->each(a->data, shelved, e);
        }
    }
    ei_buf_release(&text);
    free(shelved);
    free(uri);
    return rc;
}

/* /v1/files?... as the cluster's own processes ask it. */
static int ask(void *data, const char *path, const char *body, struct json_object **out,
               struct ei_error *e) {
    struct asking *a = data;
    struct ei_buf url = {0}, answer = {0};
    char signature[EI_MARK_MAX];
    int64_t until_us = ei_now_us() + AGAIN_US;
    int rc;
    ei_sign(a->key, "ask", a->who, signature);
    ei_buf_printf(&url, "/v1/store/files%s&signature=%s&who=", strchr(path, '?'), signature);
    ei_http_put_escaped(&url, a->who);
    do {
        pthread_mutex_lock(&a->s->lock);
        char *master = ei_strdup(a->s->master);
        pthread_mutex_unlock(&a->s->lock);
        ei_buf_clear(&answer);
        rc = ei_files_request(&a->files, master, "GET", url.data, NULL, 0, &answer, e);
        free(master);
    } while (rc != 0 && (e->code == EI_UNREACHABLE || e->code == EI_NOT_LEADER) &&
             ei_now_us() < until_us && usleep(PAUSE_US) == 0);
    *out = rc == 0 && answer.len > 0 ? json_tokener_parse(answer.data) : NULL;
    ei_buf_release(&answer);
    ei_buf_release(&url);
    return rc;
}

static int look(struct asking *a, struct ei_error *e) {
    bool has_host = strncmp(a->uri + 5, "//", 2) == 0;
    a->prefix = has_host ? 7 + strcspn(a->uri + 7, "/") : 5;
    a->files = (struct ei_files){a->s->ca_path, ask, a};
    pthread_mutex_lock(&a->s->lock);
    memcpy(a->key, a->s->key, sizeof a->key);
    pthread_mutex_unlock(&a->s->lock);
    char *host = has_host ? ei_strndup(a->uri + 7, a->prefix - 7) : ei_strdup("");
    struct ei_buf query = {0};
    ei_buf_puts(&query, "blocks=1&host=");
    ei_http_put_escaped(&query, host);
    int rc =
        a->key[0] != '\0'
            ? ei_files_list(&a->files, query.data, a->uri + a->prefix, take, a, e)
            : ei_fail(e, EI_UNSUPPORTED,
                      "%s: this cluster has no replicated store: `eider store create` makes it",
                      a->uri);
    ei_files_release(&a->files);
    ei_buf_release(&query);
    free(host);
    free(a->who);
    return rc != 0 && e->code == EI_NOT_FOUND ? 0 : rc;
}

int ei_shelf_find(struct ei_shelf *s, const char *user, bool super, const char *pattern,
                  int (*each)(void *data, const char *path, struct ei_error *e), void *data,
                  struct ei_error *e) {
    struct asking a = {.s = s,
                       .who = ei_asprintf("%s %s", super ? "admin" : "user", user),
                       .uri = pattern,
                       .each = each,
                       .data = data};
    if (look(&a, e) != 0)
        return -1;
    ei_shelf_tidy(s);
    return a.found > 0 ? 0 : ei_fail(e, EI_INPUT_MISSING, "no file matches %s", pattern);
}

int ei_shelf_hold(struct ei_shelf *s, const char *path, struct ei_error *e) {
    if (ei_shelf_hold_now(s, path))
        return 0;
    struct asking a = {
        .s = s, .who = ei_strdup("admin worker"), .uri = path + EI_SHELF_CUT, .wanted = path};
    if (look(&a, e) != 0)
        return -1;
    return a.found > 0 ? 0
                       : ei_fail(e, EI_INPUT_MISSING,
                                 "the file %s has changed, or gone, since the query began", a.uri);
}
