/* Who asked this gateway for what: told to the leading master, which keeps it (master/audit). */
#include "sql/gateway/internal.h"
#include "sql/gateway/spark/spark.h"

#include "foundation/base/mem.h"
#include "storage/text/sql.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define DEEDS_MAX 10000 /* that wait for a master */
#define TEXT_BYTES_MAX 300

void ei_deeds_add(void *data, const struct ei_http_deed *deed) {
    struct ei_gateway *g = data;
    if (g->deeds == NULL) {
        g->deeds = ei_malloc(sizeof *g->deeds);
        eider__v1__note_deeds__init(g->deeds);
        g->deeds->deeds = ei_calloc(DEEDS_MAX, sizeof *g->deeds->deeds);
    }
    if (g->deeds->n_deeds == DEEDS_MAX)
        return;
    Eider__V1__Deed d = EIDER__V1__DEED__INIT;
    char *what = ei_asprintf("%s %.*s", deed->method, TEXT_BYTES_MAX, deed->path);
    d.user = (char *)(uintptr_t)(deed->user != NULL ? deed->user : "");
    d.from = (char *)(uintptr_t)deed->from;
    d.what = what;
    d.object = (char *)(uintptr_t)(deed->note != NULL ? deed->note : "");
    d.status = (uint32_t)deed->status;
    g->deeds->deeds[g->deeds->n_deeds++] = ei_message_copy(&d.base);
    free(what);
}

void ei_deeds_tell(struct ei_gateway *g) {
    if (g->deeds == NULL)
        return;
    if (g->tells_deeds)
        ei_conn_send(g->master, &g->deeds->base);
    ei_deeds_forget(g);
}

void ei_deeds_forget(struct ei_gateway *g) {
    if (g->deeds != NULL)
        eider__v1__note_deeds__free_unpacked(g->deeds, NULL);
    g->deeds = NULL;
}

/* Texts in quotes, and comments, may be secrets: they are left out. */
char *ei_deeds_sql(const char *sql) {
    struct ei_buf b = {0};
    const char *p = ei_sql_space(sql != NULL ? sql : ""), *end;
    ei_buf_puts(&b, "");
    for (bool text; *p != '\0' && b.len < TEXT_BYTES_MAX; p = ei_sql_space(end)) {
        end = ei_sql_token(p, &text);
        if (text)
            ei_buf_puts(&b, "'...'");
        for (const char *c = p; !text && c < end && b.len < TEXT_BYTES_MAX; c++)
            ei_buf_putc(&b, (unsigned char)*c < ' ' ? ' ' : *c);
        if (*end != '\0' && ei_sql_space(end) > end)
            ei_buf_putc(&b, ' ');
    }
    return ei_buf_steal(&b);
}

void ei_deeds_note(struct ei_http_request *r, uint64_t job, const char *text) {
    char *note = job != 0 ? ei_asprintf("job %" PRIu64 ": %s", job, text) : ei_strdup(text);
    ei_http_note(r, note);
    free(note);
}

void ei_deeds_statement(struct ei_gateway *g, const char *protocol, const char *call,
                        const struct ei_spark_told *told) {
    char *text = ei_deeds_sql(told->sql);
    char *note =
        told->job != 0 ? ei_asprintf("job %" PRIu64 ": %s", told->job, text) : ei_strdup(text);
    const struct ei_http_deed deed = {told->user, told->from, protocol, call, note, told->status};
    ei_deeds_add(g, &deed);
    free(note);
    free(text);
}

void ei_deeds_spark(void *data, const struct ei_spark_told *told) {
    ei_deeds_statement(data, "Spark", "ExecutePlan", told);
}
