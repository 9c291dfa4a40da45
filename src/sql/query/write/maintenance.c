/* Automatic compaction and expiry. A commit to a table that asks for them sets a timer, unless one
 * is set already. The procedures then run as ordinary statements of that writer, with a low
 * priority. A gateway that stops forgets its timers, and the next commit sets a new one. */
#include "sql/query/write/maintenance.h"

#include "foundation/base/mem.h"
#include "sql/query/run/query.h"
#include "sql/stream/progress.h"

#include <stdlib.h>
#include <strings.h>

#define PROPERTY "eider.maintenance"
#define DELAY_US (10LL * 60 * 1000000)
#define PRIORITY (-100)
#define TABLES_MAX 10000 /* with a timer, at one gateway */

struct wanted {
    bool compacts, expires;
    int64_t delay_us;
};

struct maintenance {
    struct ei_query_host *host;
    struct ei_session *session;
    char *table, *user, *queue;
    struct wanted wanted, left;
    bool running, again; /* a commit has come while it ran */
    uv_timer_t timer;
};

static bool is_word(const char *text, const char *word) {
    return text != NULL && strcasecmp(text, word) == 0;
}

static int read_properties(struct ei_options properties, struct wanted *out, struct ei_error *e) {
    const char *what = ei_property(properties, PROPERTY);
    const char *delay = ei_property(properties, PROPERTY ".delay");
    *out = (struct wanted){is_word(what, "true") || is_word(what, EI_PROCEDURE_COMPACT),
                           is_word(what, "true") || is_word(what, EI_PROCEDURE_EXPIRE), DELAY_US};
    if (what == NULL)
        out->compacts = is_word(ei_property(properties, "delta.autoOptimize.autoCompact"), "true");
    else if (!out->compacts && !out->expires && !is_word(what, "false"))
        return ei_fail_as(
            e, EI_INVALID, EI_CONDITION_ILLEGAL,
            "the property " PROPERTY " must be true, false, compact or expire, not '%s'", what);
    return delay == NULL || (ei_stream_duration(delay, &out->delay_us) && out->delay_us >= 0)
               ? 0
               : ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL,
                            "the property " PROPERTY
                            ".delay must be a time such as '10 minutes', not '%s'",
                            delay);
}

int ei_maintenance_check(struct ei_options properties, struct ei_error *e) {
    return read_properties(properties, &(struct wanted){0}, e);
}

static void on_closed(uv_handle_t *timer) {
    struct maintenance *m = timer->data;
    ei_session_close(m->session);
    free(m->table);
    free(m->user);
    free(m->queue);
    free(m);
}

static void on_end(void *data, const struct ei_answer *a, const struct ei_error *e) {
    const struct maintenance *m = data;
    if (e->code != EI_OK && e->code != EI_NOT_FOUND)
        ei_log(EI_LOG_WARN, "the automatic maintenance of table %s failed: %s", m->table, e->text);
}

static void on_due(uv_timer_t *timer);

static void next_step(void *data) {
    static const struct ei_door EVENTS = {.end = on_end, .gone = next_step};
    struct maintenance *m = data;
    const struct ei_statement call = {.kind = EI_STATEMENT_CALL,
                                      .table.name = m->table,
                                      .call.procedure = m->left.compacts ? EI_PROCEDURE_COMPACT
                                                                         : EI_PROCEDURE_EXPIRE};
    m->running = m->left.compacts || m->left.expires;
    if (m->running) {
        const struct ei_ask ask = {.statement = &call, .order = ei_order_create(m->user)};
        *(m->left.compacts ? &m->left.compacts : &m->left.expires) = false;
        ask.order->priority = PRIORITY;
        ei_message_set(&ask.order->queue, m->queue);
        (void)ei_session_run(m->session, &ask, &EVENTS, m);
    } else if (m->again) {
        (void)uv_timer_start(&m->timer, on_due, (uint64_t)m->wanted.delay_us / 1000, 0);
    } else {
        (void)ei_map_remove(&m->host->maintenance, m->table);
        uv_close((uv_handle_t *)&m->timer, on_closed);
    }
}

static void on_due(uv_timer_t *timer) {
    struct maintenance *m = timer->data;
    m->left = m->wanted;
    m->again = false;
    next_step(m);
}

/* Without the database in use, the table's key names only that table. */
static struct ei_session *session_like(const struct ei_query *q) {
    const struct ei_session_options o = {q->asker.user, (enum ei_access)q->asker.access,
                                         q->directory, q->settings.items, q->settings.count};
    struct ei_session *s = ei_session_open(q->host, &o);
    ei_session_set(s, &(struct ei_setting){EI_SETTING_DATABASE, NULL});
    return s;
}

void ei_maintenance_schedule(const struct ei_query *q, const struct ei_transaction *t) {
    struct ei_query_host *h = q->host;
    struct maintenance *m = ei_map_get(&h->maintenance, t->table.name);
    const char *queue = ei_property(t->metadata.properties, PROPERTY ".queue");
    struct wanted wanted;
    if (t->operation == EI_OPERATION_PROCEDURE || q->session == NULL ||
        read_properties(t->metadata.properties, &wanted, &(struct ei_error){0}) != 0)
        return;
    if (m != NULL) {
        bool moves = wanted.delay_us != m->wanted.delay_us && !m->running;
        m->wanted = wanted;
        m->again = true;
        if (moves)
            next_step(m);
    } else if ((wanted.compacts || wanted.expires) && h->maintenance.count < TABLES_MAX) {
        m = ei_malloc(sizeof *m);
        *m = (struct maintenance){h,
                                  session_like(q),
                                  ei_strdup(t->table.name),
                                  ei_strdup(q->order->user),
                                  ei_strdup(queue != NULL ? queue : q->order->queue),
                                  wanted,
                                  .again = true};
        (void)uv_timer_init(h->loop, &m->timer);
        m->timer.data = m;
        (void)ei_map_put(&h->maintenance, m->table, m);
        next_step(m);
    }
}

void ei_maintenance_stop(struct ei_query_host *h) {
    struct ei_map all = h->maintenance;
    h->maintenance = (struct ei_map){0};
    for (size_t i = 0; i < all.count; i++) {
        struct maintenance *m = all.entries[i].value;
        m->left = (struct wanted){0};
        m->again = false;
        if (!m->running)
            next_step(m);
    }
    ei_map_release(&all);
}
