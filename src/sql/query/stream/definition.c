/* Streams that belong to the cluster.
 *
 *   CREATE STREAM [IF NOT EXISTS] name [WITH (option = 'value', ...)] AS statement
 *   DROP STREAM [IF EXISTS] name
 *   ALTER STREAM name PAUSE | RESUME
 *   ALTER STREAM name SKIP BATCH | FILE 'path' | MALFORMED RECORDS | ROWS WHERE condition
 *   SHOW STREAMS
 *
 * The masters keep the text of CREATE STREAM, and the gateway that runs it reads it again. */
#include "sql/query/stream/internal.h"

#include "foundation/base/mem.h"
#include "storage/text/sql.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define HOME ".streams" /* in the directory of the tables */
#define INTERVAL_MS 1000
#define SETTINGS_MAX 64

struct definition {
    const char *name, *queue;
    bool if_not_exists;
    struct ei_streaming_spec spec;
};

/* ---- the cluster's own checkpoints ---- */

bool ei_writer_owns(const struct ei_writer *w, const char *path) {
    return w->home != NULL && ei_path_rest(path, w->home) != NULL && strstr(path, "/..") == NULL &&
           strpbrk(path + strlen(w->home), "*?[{%") == NULL;
}

bool ei_writer_owns_list(const struct ei_writer *w, const char *sql) {
    const char *p = sql != NULL && w->home != NULL ? sql + strcspn(sql, "'") : "";
    bool owned = *p != '\0' &&
                 (sql[0] == '[' ? p == sql + 1
                                : p > sql && p[-1] == '(' && strstr(sql, "list_value") != NULL &&
                                      strcspn(sql, "(") == (size_t)(p - 1 - sql));
    for (bool more = owned; more && owned; more = ei_sql_take(&p, ",")) {
        char *path = ei_sql_string(&p);
        owned = path != NULL && ei_writer_owns(w, path);
        free(path);
    }
    return owned && (*p == ']' || *p == ')') && p[1] == '\0';
}

static char *own_checkpoint(const struct ei_query_host *h, const char *name) {
    bool in_store = !h->tables_shared && ei_agent_has_store(h->agent);
    char *tables = in_store ? ei_strdup(EI_STORE_TABLES) : ei_real_path(h->tables_dir);
    char *path = ei_asprintf("%s/" HOME "/%s-%016" PRIx64, tables, name, ei_random_u64());
    free(tables);
    return path;
}

/* ---- CREATE STREAM ---- */

static int read_option(const char *name, const char *value, struct definition *d,
                       struct ei_error *e) {
    int64_t us;
    if (strcasecmp(name, "checkpoint") == 0 && value[0] != '\0')
        d->spec.checkpoint = value;
    else if (strcasecmp(name, "queue") == 0)
        d->queue = value;
    else if (strcasecmp(name, "trigger") == 0 && ei_stream_duration(value, &us) && us >= 0)
        d->spec.interval_ms = us / 1000;
    else if (strcasecmp(name, "mode") != 0 || !ei_stream_mode_find(value, &d->spec.mode))
        return ei_fail(
            e, EI_INVALID,
            "CREATE STREAM: %.60s = '%.100s' is not an option; there are trigger = '10 seconds', "
            "mode = 'append', 'update' or 'complete', checkpoint = 'PATH' and queue = 'NAME'",
            name, value);
    return 0;
}

static int define(const struct ei_statement *s, struct definition *d, struct ei_error *e) {
    *d = (struct definition){.name = s->name,
                             .if_not_exists = s->if_not_exists,
                             .spec = {.statement = s->stream.write, .interval_ms = INTERVAL_MS}};
    if (s->stream.write->or_replace)
        d->spec.mode = EI_STREAM_COMPLETE;
    const struct ei_options *options = &s->stream.options;
    for (size_t i = 0; i < options->count; i++)
        if (read_option(options->items[i].key, options->items[i].value, d, e) != 0)
            return -1;
    return 0;
}

/* From the user's text, which the masters store as they store a view's. */
static int read_definition(struct ei_arena *a, const char *sql, struct definition *d,
                           struct ei_error *e) {
    struct ei_statement s;
    if (ei_statement_parse(a, sql, &s, e) != 0)
        return -1;
    if (s.kind == EI_STATEMENT_CREATE_STREAM)
        return define(&s, d, e);
    (void)ei_fail(e, EI_CORRUPT, "the definition of the stream is no CREATE STREAM");
    return -1;
}

static size_t read_settings(struct ei_arena *a, const char *lines,
                            struct ei_setting out[SETTINGS_MAX]) {
    size_t count = 0;
    for (size_t len; *lines != '\0' && count < SETTINGS_MAX; lines += len + (lines[len] != '\0')) {
        len = strcspn(lines, "\n");
        size_t name = strcspn(lines, "=\n");
        if (name < len)
            out[count++] =
                (struct ei_setting){ei_arena_strndup(a, lines, name),
                                    ei_arena_strndup(a, lines + name + 1, len - name - 1)};
    }
    return count;
}

struct ei_streaming *ei_streaming_start_defined(struct ei_query_host *h,
                                                const Eider__V1__StreamDefinition *d,
                                                bool only_check,
                                                const struct ei_streaming_events *events,
                                                void *data, struct ei_error *e) {
    struct ei_setting settings[SETTINGS_MAX];
    struct ei_streaming *s = NULL;
    struct ei_arena a = {0};
    struct definition own;
    if (read_definition(&a, d->sql, &own, e) == 0) {
        Eider__V1__JobSpec *order = ei_order_create(d->user);
        order->queue = own.queue != NULL ? ei_strdup(own.queue) : order->queue;
        own.spec.name = d->name;
        own.spec.created_ms = d->created_ms;
        own.spec.own_checkpoint = own.spec.checkpoint == NULL;
        own.spec.checkpoint = d->checkpoint;
        own.spec.session =
            (struct ei_session_options){d->user, (enum ei_access)d->access, d->directory, settings,
                                        read_settings(&a, d->settings, settings)};
        own.spec.order = order;
        own.spec.only_check = only_check;
        own.spec.restarts = !only_check;
        s = ei_streaming_start(h, &own.spec, events, data, e);
        eider__v1__job_spec__free_unpacked(order, NULL);
    }
    ei_arena_release(&a);
    return s;
}

void ei_streaming_remove_defined(const struct ei_query_host *h,
                                 const Eider__V1__StreamDefinition *d) {
    struct ei_arena a = {0};
    struct definition own;
    if (read_definition(&a, d->sql, &own, NULL) == 0 && own.spec.checkpoint == NULL &&
        strstr(d->checkpoint, "/" HOME "/") != NULL)
        ei_storage_remove(&(struct ei_storage){h->agent, EI_AGENT_ITSELF}, d->checkpoint);
    ei_arena_release(&a);
}

/* ---- statements ---- */

static int create(const struct ei_prepare_input *in, const struct ei_statement *statement,
                  Eider__V1__ChangeStream *m, struct ei_error *e) {
    Eider__V1__StreamDefinition *s = m->stream;
    struct ei_buf settings = {0};
    struct definition d;
    if (define(statement, &d, e) != 0)
        return -1;
    if (strspn(d.name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") !=
        strlen(d.name))
        return ei_fail(e, EI_INVALID, "the name of a stream can have letters, digits, '_' and '-'");
    if (in->values.count > 0)
        return ei_fail(e, EI_UNSUPPORTED, "CREATE STREAM takes no parameters");
    for (const struct ei_setting *x = in->settings.items;
         x < in->settings.items + in->settings.count; x++)
        if (x->value != NULL && strchr(x->value, '\n') == NULL)
            ei_buf_printf(&settings, "%s=%s\n", x->name, x->value);
    m->verb = ei_strdup("create");
    m->if_possible = d.if_not_exists;
    s->name = ei_strdup(d.name);
    s->sql = ei_strdup(statement->text);
    s->directory = ei_strdup(in->directory);
    s->user = ei_strdup(in->user);
    s->access = in->who.access;
    s->settings = ei_buf_steal(&settings);
    s->checkpoint = d.spec.checkpoint != NULL ? ei_streaming_path(d.spec.checkpoint, in->directory)
                                              : own_checkpoint(in->host, d.name);
    return 0;
}

static void change(const struct ei_statement *s, Eider__V1__ChangeStream *m) {
    enum ei_alter_stream action = s->stream.action;
    m->if_possible = s->if_exists;
    m->stream->name = ei_strdup(s->name);
    m->verb = ei_strdup(s->kind == EI_STATEMENT_DROP_STREAM ? "drop"
                        : action == EI_ALTER_STREAM_PAUSE   ? "pause"
                        : action == EI_ALTER_STREAM_RESUME  ? "resume"
                                                            : "skip");
    if (action < EI_ALTER_STREAM_SKIP_BATCH)
        return;
    m->skip = ei_malloc(sizeof *m->skip);
    eider__v1__stream_skip__init(m->skip);
    m->skip->batch = action == EI_ALTER_STREAM_SKIP_BATCH;
    m->skip->malformed = action == EI_ALTER_STREAM_SKIP_MALFORMED;
    if (action == EI_ALTER_STREAM_SKIP_FILE)
        m->skip->file = ei_strdup(s->value);
    if (action == EI_ALTER_STREAM_SKIP_ROWS)
        m->skip->condition = ei_strdup(s->value);
}

int ei_stream_statement(const struct ei_prepare_input *in, const struct ei_statement *s,
                        struct ei_prepared *out, struct ei_error *e) {
    Eider__V1__ChangeStream *m = out->stream = ei_malloc(sizeof *m);
    eider__v1__change_stream__init(m);
    m->stream = ei_malloc(sizeof *m->stream);
    eider__v1__stream_definition__init(m->stream);
    if (s->kind == EI_STATEMENT_CREATE_STREAM)
        return create(in, s, m, e);
    if (s->kind == EI_STATEMENT_SHOW_STREAMS)
        m->verb = ei_strdup("list");
    else
        change(s, m);
    return 0;
}
