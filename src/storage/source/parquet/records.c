/* DuckDB reads and writes them as memory files, in a database that all threads share. */
#include "storage/source/parquet/records.h"

#include "foundation/base/mem.h"
#include "foundation/os/os.h"
#include "sql/duck/engine.h"
#include "sql/duck/errors.h"
#include "sql/duck/values.h"
#include "storage/source/data_files/layout.h"
#include "storage/source/facts.h"
#include "storage/source/rows/rows.h"
#include "storage/source/slice.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define MEMORY_BYTES (1U << 30)

static pthread_mutex_t engine_lock = PTHREAD_MUTEX_INITIALIZER;
static struct ei_duck_engine *engine;

struct session {
    duckdb_connection c;
    int fd;
    char path[32];
    struct ei_buf sql;
};

/* To be ended in any case. */
static int begin(struct session *s, struct ei_error *e) {
    static const ei_duck_register_fn SOURCES = ei_duck_register_sources;
    const struct ei_duck_engine_options options = {MEMORY_BYTES, NULL, &SOURCES, 1,
                                                   .keeps_nothing = true};
    *s = (struct session){.fd = memfd_create("eider-records", MFD_CLOEXEC)};
    if (s->fd < 0)
        return ei_fail_errno(e, EI_IO, errno, "cannot make a memory file");
    (void)snprintf(s->path, sizeof s->path, EI_SLICE_FD_PATH "%d", s->fd);
    (void)pthread_mutex_lock(&engine_lock);
    int rc = engine != NULL ? 0 : ei_duck_engine_open(&options, &engine, e);
    (void)pthread_mutex_unlock(&engine_lock);
    return rc == 0 ? ei_duck_connect(engine, &s->c, e) : -1;
}

static void end(struct session *s) {
    if (s->c != NULL)
        duckdb_disconnect(&s->c);
    if (s->fd >= 0)
        (void)close(s->fd);
    ei_buf_release(&s->sql);
}

int ei_parquet_read_records(const char *name, const struct ei_buf *file,
                            const struct ei_field *schema, ei_record_fn each, void *data,
                            struct ei_error *e) {
    struct session s;
    struct ei_arena arena = {0};
    const struct ei_data_scan scan = {&arena, .items = &(struct ei_data_file){s.path}, .count = 1};
    int rc = begin(&s, e) == 0 ? ei_write_all(s.fd, file->data, file->len, e) : -1;
    if (rc == 0)
        rc = ei_data_select(&scan, schema->children, &s.sql, e);
    if (rc == 0 && s.sql.len > 0)
        rc = ei_duck_each_row(s.c, s.sql.data, schema, each, data, e);
    if (rc != 0 && s.fd >= 0)
        (void)ei_error_reword(e, ei_arena_adopt(&arena, ei_facts_with_path(e->text, s.path, name)));
    if (rc != 0 && strstr(e->text, name) == NULL)
        (void)ei_wrap(e, "%s", name);
    ei_arena_release(&arena);
    end(&s);
    return rc;
}

static void put_ids(const struct ei_field *parent, struct ei_buf *sql) {
    for (size_t i = 0; i < parent->children.count; i++) {
        const struct ei_field *f = &parent->children.items[i];
        ei_buf_sql_string(sql, f->name);
        ei_buf_printf(sql, ": {'__duckdb_field_id': %d, ", f->id);
        put_ids(f, sql);
        ei_buf_puts(sql, "}, ");
    }
}

int ei_parquet_write_records(const struct ei_table_rows *rows, struct ei_buf *file,
                             struct ei_error *e) {
    struct ei_table_facts *facts = ei_rows_facts(rows);
    struct ei_duck_table *table = NULL;
    struct session s;
    ei_facts_set(&facts->input->name, "records");
    int rc = begin(&s, e) == 0
                 ? ei_duck_bind_table(s.c, facts->input, facts->whole, false, &table, e)
                 : -1;
    ei_buf_printf(&s.sql,
                  "COPY records TO '%s' (FORMAT parquet, USE_TMP_FILE false, ROW_GROUP_SIZE 32768",
                  s.path);
    if (ei_schema_max_id(&rows->schema) > 0) {
        ei_buf_puts(&s.sql, ", FIELD_IDS {");
        put_ids(&rows->schema, &s.sql);
        ei_buf_putc(&s.sql, '}');
    }
    ei_buf_putc(&s.sql, ')');
    if (rc == 0 && (rc = ei_duck_run(s.c, s.sql.data, e)) == 0) {
        off_t len = lseek(s.fd, 0, SEEK_END);
        if (len > 0 && pread(s.fd, ei_buf_reserve(file, (size_t)len), (size_t)len, 0) == len)
            file->len += (size_t)len;
        else
            rc = ei_fail_errno(e, EI_IO, errno, "cannot read a memory file");
    }
    ei_duck_table_close(table);
    ei_table_facts_destroy(facts);
    end(&s);
    return rc;
}
