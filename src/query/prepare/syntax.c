/* Text to tree and tree to text, by DuckDB. Neither depends on a session, so the connections that
 * do it serve one statement after the other. */
#include "query/engine.h"

#include "base/mem.h"
#include "duck/errors.h"

#include <pthread.h>
#include <stdlib.h>

struct line {
    duckdb_connection connection;
    duckdb_prepared_statement print;
    struct line *next;
};

struct ei_syntax {
    const struct ei_query_host *host;
    pthread_mutex_t lock;
    struct line *idle; /* at most one for each lane */
};

struct ei_syntax *ei_syntax_create(const struct ei_query_host *h) {
    struct ei_syntax *s = ei_calloc(1, sizeof *s);
    s->host = h;
    (void)pthread_mutex_init(&s->lock, NULL);
    return s;
}

static void close_line(struct line *l) {
    duckdb_destroy_prepare(&l->print);
    duckdb_disconnect(&l->connection);
    free(l);
}

void ei_syntax_destroy(struct ei_syntax *s) {
    if (s == NULL)
        return;
    for (struct line *l; (l = s->idle) != NULL; close_line(l))
        s->idle = l->next;
    (void)pthread_mutex_destroy(&s->lock);
    free(s);
}

static int take(struct ei_syntax *s, struct line **out, struct ei_error *e) {
    (void)pthread_mutex_lock(&s->lock);
    if ((*out = s->idle) != NULL)
        s->idle = s->idle->next;
    (void)pthread_mutex_unlock(&s->lock);
    if (*out != NULL)
        return 0;
    *out = ei_calloc(1, sizeof **out);
    return ei_host_connect(s->host, &(*out)->connection, e) == 0
               ? ei_duck_run((*out)->connection, EI_NO_OPTIMIZER, e)
               : -1;
}

/* Nothing of a failure stays for the next one. */
static int give_back(struct ei_syntax *s, struct line *l, int rc) {
    if (rc != 0) {
        close_line(l);
        return rc;
    }
    (void)pthread_mutex_lock(&s->lock);
    l->next = s->idle;
    s->idle = l;
    (void)pthread_mutex_unlock(&s->lock);
    return 0;
}

int ei_syntax_parse(struct ei_syntax *s, const char *sql, char **json, struct ei_error *e) {
    struct ei_buf call = {0};
    struct line *l;
    ei_buf_puts(&call, "SELECT CAST(json_serialize_sql(");
    ei_buf_sql_string(&call, sql);
    ei_buf_puts(&call, ") AS VARCHAR)");
    int rc = take(s, &l, e) == 0 ? ei_host_text(l->connection, call.data, json, e) : -1;
    ei_buf_release(&call);
    return give_back(s, l, rc);
}

static int print_on(struct line *l, const char *json, char **sql, struct ei_error *e) {
    if (l->print == NULL &&
        duckdb_prepare(l->connection, "SELECT json_deserialize_sql(CAST($1 AS JSON))", &l->print) !=
            DuckDBSuccess)
        return ei_duck_error(duckdb_prepare_error(l->print), -1, e);
    if (duckdb_bind_varchar(l->print, 1, json) != DuckDBSuccess) /* it has the last one's tree */
        return ei_fail(e, EI_INVALID, "the statement has a text that is not UTF-8");
    return ei_host_prepared_text(l->print, sql, e);
}

int ei_syntax_print(struct ei_syntax *s, const char *json, char **sql, struct ei_error *e) {
    struct line *l;
    int rc = take(s, &l, e) == 0 ? print_on(l, json, sql, e) : -1;
    return give_back(s, l, rc);
}
