/* A stage whose rows go into files that people read: DuckDB's COPY writes them under names that say
 * which attempt made them; what the stage puts out is their list. A failed attempt removes its own;
 * those of killed ones go with the whole directory, which nobody else uses, when the job ends. */
#include "foundation/base/mem.h"
#include "foundation/wire/sink.h"
#include "sql/duck/errors.h"
#include "sql/duck/exchange/sink.h"
#include "sql/executor/internal.h"
#include "sql/executor/parts.h"
#include "foundation/os/os.h"
#include "storage/source/remote/remote.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define DEPTH_MAX 64         /* of partition columns */
#define FILES_MAX (1u << 20) /* of one task */
#define ALONE_MAX 16         /* files that are flushed one by one; more of them with their disk */
#define XFS_MAGIC 0x58465342 /* linux/magic.h lacks it */
#define FILE_NUMBER "__eider_file"

struct listing {
    struct ei_buf values; /* ('path', bytes, rows), ... */
    uint64_t files, bytes, rows;
    int disk;     /* a descriptor that syncfs() takes; -1: each file is flushed by itself */
    bool passing; /* the worker sends them on, and none is flushed */
};

/* Where syncfs() does for all files what fsync() does for one. It tells of errors since the
 * descriptor was opened: that must be before the first file is written. */
static int open_disk(const char *directory) {
    struct statfs fs;
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0 && fstatfs(fd, &fs) == 0 &&
        (fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_MAGIC ||
         fs.f_type == BTRFS_SUPER_MAGIC || fs.f_type == TMPFS_MAGIC))
        return fd;
    if (fd >= 0)
        (void)close(fd);
    return -1;
}

static void put_rows(struct ei_buf *sql, const Eider__V1__FileOutput *f, const char *select) {
    for (size_t i = 0; i < f->n_columns; i++)
        ei_buf_printf(sql, "%s%s", i == 0 ? "SELECT " : ", ", f->columns[i]);
    ei_buf_printf(sql, " FROM (%s\n) AS eider_rows(", select);
    for (uint32_t i = 0; i < f->width; i++)
        ei_buf_printf(sql, "%sc%u", i == 0 ? "" : ", ", i);
    ei_buf_putc(sql, ')');
}

static char *copy_sql(const Eider__V1__FileOutput *f, const char *select, const char *path) {
    struct ei_buf sql = {0};
    ei_buf_puts(&sql, "COPY (");
    put_rows(&sql, f, select);
    ei_buf_puts(&sql, ") TO ");
    ei_buf_sql_string(&sql, path);
    ei_buf_printf(&sql, " (%s)", f->options);
    return ei_buf_steal(&sql);
}

/* DuckDB cannot end a file after a number of rows, so the file's number becomes one more partition
 * column. */
static char *limited_copy_sql(const Eider__V1__FileOutput *f, const char *select,
                              const char *path) {
    struct ei_buf sql = {0};
    bool has_keys = f->partition_keys[0] != '\0';
    ei_buf_puts(&sql, "COPY (SELECT * EXCLUDE (__eider_row), (");
    if (has_keys)
        ei_buf_printf(&sql, "row_number() OVER (PARTITION BY %s ORDER BY __eider_row)",
                      f->partition_keys);
    else
        ei_buf_puts(&sql, "__eider_row");
    ei_buf_printf(&sql,
                  " - 1) // %" PRIu64 " AS " FILE_NUMBER
                  " FROM (SELECT *, row_number() OVER () AS __eider_row FROM (",
                  f->max_file_rows);
    put_rows(&sql, f, select);
    ei_buf_printf(&sql, "))%s) TO ", has_keys ? " ORDER BY __eider_row" : "");
    ei_buf_sql_string(&sql, path);
    ei_buf_printf(&sql, " (%s, PARTITION_BY (%s%s" FILE_NUMBER "), FILE_EXTENSION 'tmp')",
                  f->options, f->partition_keys, has_keys ? ", " : "");
    return ei_buf_steal(&sql);
}

/* COPY answers with the number of rows. */
static int run_copy(duckdb_connection c, const char *sql, uint64_t *rows, struct ei_error *e) {
    duckdb_result result;
    *rows = 0;
    int rc = 0;
    if (duckdb_query(c, sql, &result) != DuckDBSuccess) {
        rc = ei_duck_result_error(&result, e);
    } else {
        duckdb_data_chunk chunk = duckdb_fetch_chunk(result);
        if (chunk != NULL && duckdb_data_chunk_get_size(chunk) > 0) {
            const int64_t *count = duckdb_vector_get_data(duckdb_data_chunk_get_vector(chunk, 0));
            *rows = (uint64_t)count[0];
        }
        duckdb_destroy_data_chunk(&chunk);
    }
    duckdb_destroy_result(&result);
    return rc;
}

/* The file is to be there after a crash of the machine, too. */
static int sync_file(const char *path, bool alone, uint64_t *bytes, struct ei_error *e) {
    struct stat st;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    int rc = fd >= 0 && fstat(fd, &st) == 0 && (!alone || fsync(fd) == 0) ? 0 : -1;
    if (rc != 0)
        (void)ei_fail_errno(e, EI_IO, errno, "cannot write %s", path);
    else
        *bytes = (uint64_t)st.st_size;
    if (fd >= 0)
        (void)close(fd);
    return rc;
}

static bool flushes_alone(const struct listing *l) {
    return !l->passing && (l->disk < 0 || l->files < ALONE_MAX);
}

static int list_file(struct listing *l, const char *base, const char *relative,
                     struct ei_error *e) {
    uint64_t bytes = 0;
    char *path = ei_path_join(base, relative);
    int rc =
        l->files >= FILES_MAX
            ? ei_fail(e, EI_LIMIT, "one task wrote more than %u files: partition by fewer values",
                      FILES_MAX)
            : sync_file(path, flushes_alone(l), &bytes, e);
    free(path);
    if (rc != 0)
        return -1;
    ei_buf_puts(&l->values, l->files == 0 ? "(" : ", (");
    ei_buf_sql_string(&l->values, relative);
    ei_buf_printf(&l->values, ", %" PRIu64 "::UBIGINT, %" PRIu64 "::UBIGINT)", bytes,
                  l->files == 0 ? l->rows : 0);
    l->files++;
    l->bytes += bytes;
    return 0;
}

static bool is_file_number(const char *path) {
    const char *slash = strrchr(path, '/');
    return slash != NULL && strncmp(slash + 1, FILE_NUMBER "=", sizeof FILE_NUMBER) == 0;
}

/* Moves the file out of the folder of its number, which is no partition. */
static int list_numbered(struct listing *l, const char *base, const char *folder, const char *name,
                         struct ei_error *e) {
    char *relative = ei_asprintf("%s-%s", folder, name), *to = ei_path_join(base, relative),
         *from = ei_asprintf("%s/%s/%s", base, folder, name);
    int rc = rename(from, to) == 0 ? list_file(l, base, relative, e)
                                   : ei_fail_errno(e, EI_IO, errno, "cannot write %s", to);
    free(from);
    free(to);
    free(relative);
    return rc;
}

static int is_child(const struct dirent *entry) {
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

/* In the order of the numbers in the names, which is that of the rows. */
static int list_tree(struct listing *l, const char *base, const char *relative, int depth,
                     struct ei_error *e) {
    char *path = ei_path_join(base, relative);
    struct dirent **entries = NULL;
    int count = depth > DEPTH_MAX ? -1 : scandir(path, &entries, is_child, versionsort), rc = 0;
    bool numbered = count >= 0 && is_file_number(relative);
    if (count < 0)
        rc = depth > 0 && errno == ENOTDIR ? list_file(l, base, relative, e)
             : errno == ENOENT             ? 0 /* no rows, no files */
                                           : ei_fail_errno(e, EI_IO, errno, "cannot read %s", path);
    for (int i = 0; i < count; i++) {
        char *child = ei_path_join(relative, entries[i]->d_name);
        if (rc == 0)
            rc = numbered ? list_numbered(l, base, relative, entries[i]->d_name, e)
                          : list_tree(l, base, child, depth + 1, e);
        free(child);
        free(entries[i]);
    }
    if (rc == 0 && numbered && rmdir(path) != 0)
        rc = ei_fail_errno(e, EI_IO, errno, "cannot remove %s", path);
    free(entries);
    free(path);
    return rc;
}

struct part_listing {
    struct listing *l;
    const char *name, *path; /* of the attempt's directory */
};

static int list_part(void *data, const char *name, uint64_t rows,
                     const Eider__V1__WrittenFile *details, struct ei_error *e) {
    const struct part_listing *p = data;
    struct listing *l = p->l;
    uint64_t bytes = 0;
    char *path = name != NULL ? ei_path_join(p->path, name) : NULL;
    int rc = path != NULL ? sync_file(path, flushes_alone(l), &bytes, e) : 0;
    uint8_t *packed = ei_malloc(eider__v1__written_file__get_packed_size(details) + 1);
    size_t len = eider__v1__written_file__pack(details, packed);
    ei_buf_printf(&l->values, "%s('%s/%s', %" PRIu64 "::UBIGINT, %" PRIu64 "::UBIGINT, unhex('",
                  l->files == 0 ? "" : ", ", p->name, name != NULL ? name : "", bytes, rows);
    for (size_t i = 0; i < 2 * len; i++)
        ei_buf_putc(&l->values, "0123456789abcdef"[packed[i / 2] >> (i % 2 == 0 ? 4 : 0) & 15]);
    ei_buf_puts(&l->values, "'))");
    l->files++;
    l->bytes += bytes;
    l->rows += details->kind == EIDER__V1__FILE_PART_KIND__FILE_PART_DATA ? rows : 0;
    free(packed);
    free(path);
    return rc;
}

static int list_all(struct listing *l, const Eider__V1__FileOutput *f, const char *name,
                    struct ei_error *e) {
    if (!f->tree && f->n_parts == 0)
        return list_file(l, f->directory, name, e);
    if (f->tree && list_tree(l, f->directory, name, 0, e) != 0)
        return -1;
    return l->disk >= 0 && l->files > ALONE_MAX && syncfs(l->disk) != 0
               ? ei_fail_errno(e, EI_IO, errno, "cannot write the files in %s", f->directory)
               : 0;
}

/* Sets f->tree to whether `path` has become a directory. */
static int copy_rows(duckdb_connection c, Eider__V1__FileOutput *f, const char *select,
                     const char *path, uint64_t *rows, struct ei_error *e) {
    char *sql = (f->max_file_rows > 0 ? limited_copy_sql : copy_sql)(f, select, path);
    int rc = run_copy(c, sql, rows, e);
    free(sql);
    f->tree = f->tree || (f->max_file_rows > 0 && *rows > 0);
    if (rc != 0 || f->tree || f->max_file_rows == 0)
        return rc;
    /* Without rows there is still a file that shows the columns. */
    char *no_rows = ei_asprintf("SELECT * FROM (%s\n) LIMIT 0", select);
    (void)rmdir(path);
    sql = copy_sql(f, no_rows, path);
    rc = run_copy(c, sql, rows, e);
    free(sql);
    free(no_rows);
    return rc;
}

static int write_list(struct run *r, duckdb_connection c, const struct listing *l,
                      struct ei_error *e) {
    const Eider__V1__RunTask *m = r->m;
    struct ei_sink_result result = {0};
    struct ei_sink_options o = {.path = m->output_path,
                                .id = {m->id->job, m->id->stage, m->id->task, m->id->attempt},
                                .partitions = 1,
                                .keep_order = true};
    const char *details = m->spec->files->n_parts > 0 ? ", details" : "";
    char *sql =
        l->files == 0
            ? ei_asprintf("SELECT ''::VARCHAR AS path, 0::UBIGINT AS bytes, 0::UBIGINT AS rows%s "
                          "FROM (SELECT ''::BLOB AS details) WHERE false",
                          details)
            : ei_asprintf("SELECT * FROM (VALUES %s) AS files(path, bytes, rows%s)", l->values.data,
                          details);
    int rc = ei_duck_write_exchange(c, sql, &o, &result, e);
    free(sql);
    ei_sink_result_release(&result);
    return rc;
}

/* The gateway made the directory: who does not see it is on a machine with another disk there. */
static int check_directory(const char *directory, struct ei_error *e) {
    if (access(directory, W_OK) == 0)
        return 0;
    const char *slash = strrchr(directory, '/');
    int parent = slash == NULL ? 0 : (int)(slash - directory);
    if (errno == EACCES || errno == EPERM)
        return ei_fail(e, EI_DENIED,
                       "the account that this statement runs as (uid %u) may not write into %.*s",
                       (unsigned)geteuid(), parent, directory);
    if (errno != ENOENT)
        return 0;
    return ei_fail(e, EI_INVALID,
                   "the directory %.*s is missing or different on this machine: tables and COPY "
                   "targets must be in a directory that all machines share",
                   parent, directory);
}

/* Kafka or a database. The list has one entry, whose name ends with the mark of the attempt's rows.
 */
static int write_to_sink(struct run *r, duckdb_connection c, const char *select,
                         struct ei_error *e) {
    const Eider__V1__AttemptId *id = r->m->id;
    if (id->attempt > 1 && ei_sink_writes_once(r->m->spec->files->sink))
        return ei_fail(e, EI_OUTCOME_UNKNOWN,
                       "the outcome is unknown, because the task that writes was interrupted: "
                       "check whether the table has the rows before you write again");
    int64_t mark = (int64_t)(ei_random_u64() >> 1);
    struct listing l = {.files = 1};
    struct ei_buf sql = {0};
    put_rows(&sql, r->m->spec->files, select);
    int rc = ei_remote_write(c, r->m->spec->files->sink, sql.data, mark, &l.rows, e);
    ei_buf_printf(&l.values,
                  "('%" PRIu64 "-%u-%u-%u.tmp/%" PRId64 "', 0::UBIGINT, %" PRIu64 "::UBIGINT)",
                  id->job, id->stage, id->task, id->attempt, mark, l.rows);
    if (rc == 0)
        rc = write_list(r, c, &l, e);
    r->stats.rows_out = l.rows;
    ei_buf_release(&l.values);
    ei_buf_release(&sql);
    return rc;
}

int ei_task_write_files(struct run *r, duckdb_connection c, const char *select,
                        struct ei_error *e) {
    const Eider__V1__RunTask *m = r->m;
    if (m->spec->files->sink != NULL)
        return write_to_sink(r, c, select, e);
    Eider__V1__FileOutput output = *m->spec->files, *f = &output;
    bool passing = m->local_output[0] != '\0';
    f->directory = passing ? m->local_output : f->directory;
    if ((passing ? ei_mkdirs(f->directory, 0700, e) : check_directory(f->directory, e)) != 0)
        return -1;
    bool many = f->tree || f->max_file_rows > 0 || f->n_parts > 0;
    struct listing l = {.disk = many && !passing ? open_disk(f->directory) : -1,
                        .passing = passing};
    char *name = ei_asprintf("%" PRIu64 "-%u-%u-%u.tmp", m->id->job, m->id->stage, m->id->task,
                             m->id->attempt);
    char *path = ei_path_join(f->directory, name);
    const struct ei_parts_task parts = {m,    c,         select,
                                        path, list_part, &(struct part_listing){&l, name, path}};
    int rc = f->n_parts > 0 ? ei_parts_write(&parts, e) : copy_rows(c, f, select, path, &l.rows, e);
    if (rc == 0)
        rc = list_all(&l, f, name, e);
    if (rc == 0)
        rc = write_list(r, c, &l, e);
    if (rc == 0) {
        r->stats.rows_out = l.rows;
        r->stats.bytes_out = l.bytes;
    } else {
        struct ei_error ignored;
        (void)ei_remove_tree(path, &ignored);
    }
    if (l.disk >= 0)
        (void)close(l.disk);
    ei_buf_release(&l.values);
    free(path);
    free(name);
    return rc;
}
