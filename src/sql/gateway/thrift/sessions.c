/* A Thrift session is a session of Spark SQL with a handle. */
#include "sql/gateway/thrift/internal.h"

#define USE_DATABASE "use:database"
#define PROXY_USER "hive.server2.proxy.user"
#define IDLE_US (24 * 3600 * INT64_C(1000000)) /* of a session over HTTP */

/* ---- life ---- */

struct ei_hive_handle ei_thrift_new_handle(const struct ei_map *taken) {
    struct ei_hive_handle h = {{0, ei_random_u64()}, {ei_random_u64(), ei_random_u64()}};
    while (h.id[0] == 0 || ei_map_get_u64(taken, h.id[0]) != NULL)
        h.id[0] = ei_random_u64();
    return h;
}

void ei_thrift_session_ending(void *data, struct ei_spark_session *spark, bool expired) {
    struct ei_thrift_server *t = data;
    struct ei_thrift_session *s = (struct ei_thrift_session *)(void *)spark->client;
    ei_thrift_operations_close(s);
    (void)ei_map_remove_u64(&t->sessions, s->handle.id[0]);
    s->owner->open[EI_THRIFT_SESSIONS]--;
    spark->client = NULL;
    free(s);
}

void ei_thrift_sessions_end(const struct ei_thrift_connection *c) {
    const struct ei_map *sessions = &c->server->sessions;
    for (size_t i = sessions->count; i-- > 0;) {
        const struct ei_thrift_session *s = sessions->entries[i].value;
        if (s->connection == c)
            ei_spark_session_end(s->spark);
    }
}

/* Of those over HTTP, of one user or with NULL of all; or NULL. */
static const struct ei_thrift_session *idle_longest(const struct ei_thrift_server *t,
                                                    const struct ei_thrift_user *owner,
                                                    int64_t least_us) {
    const struct ei_thrift_session *found = NULL;
    int64_t before_us = ei_now_us() - ei_scaled_us(least_us);
    for (size_t i = 0; i < t->sessions.count; i++) {
        const struct ei_thrift_session *s = t->sessions.entries[i].value;
        if (s->connection == NULL && (owner == NULL || s->owner == owner) &&
            s->used_us < before_us) {
            found = s;
            before_us = s->used_us;
        }
    }
    return found;
}

void ei_thrift_sessions_expire(struct ei_thrift_server *t) {
    ei_spark_sessions_expire(t->service);
    const struct ei_thrift_session *s = idle_longest(t, NULL, IDLE_US);
    if (s != NULL)
        ei_spark_session_end(s->spark);
}

/* ---- OpenSession ---- */

/* Sessions that crashed HTTP clients have left must not lock their user out. */
static int claim_session(const struct ei_thrift_connection *c, struct ei_spark_fail *f) {
    if (ei_thrift_claim(c->user, EI_THRIFT_SESSIONS, f) == 0)
        return 0;
    const struct ei_thrift_session *s = idle_longest(c->server, c->user, EI_THRIFT_ABANDONED_US);
    if (s == NULL)
        return -1;
    ei_spark_session_end(s->spark);
    return ei_thrift_claim(c->user, EI_THRIFT_SESSIONS, f);
}

static const char *setting_name(const char *key) {
    static const char *const PREFIXES[] = {"set:hiveconf:", "set:hivevar:", "set:"};
    for (size_t i = 0; i < EI_ARRAY_LEN(PREFIXES); i++)
        if (strncmp(key, PREFIXES[i], strlen(PREFIXES[i])) == 0)
            return key + strlen(PREFIXES[i]);
    return key;
}

static const char *requested(const struct ei_hive_request *r, const char *name) {
    for (size_t i = r->settings.count; i-- > 0;)
        if (strcmp(setting_name(r->settings.items[i].key), name) == 0)
            return r->settings.items[i].value;
    return NULL;
}

/* A BI server with an administrator's token may open a session for the user who is logged in. */
static const char *session_user(const struct ei_thrift_connection *c, struct ei_spark_fail *f) {
    const char *proxy = requested(&c->request, PROXY_USER);
    if (proxy == NULL || proxy[0] == '\0' || strcmp(proxy, c->user->name) == 0)
        return c->user->name;
    if (c->access < EI_ACCESS_ADMIN)
        (void)ei_spark_fail(f, EI_SPARK_FAIL_ACCESS,
                            "Only an administrator may open a session as another user "
                            "(" PROXY_USER ")");
    else if (ei_http_server_role(c->server->gateway->http, proxy) < EI_ACCESS_SUBMIT)
        (void)ei_spark_fail(f, EI_SPARK_FAIL_ACCESS,
                            PROXY_USER " names %.64s, who has no valid token with the role submit: "
                                       "`eider user add %.64s` creates one",
                            proxy, proxy);
    else
        return proxy;
    return NULL;
}

static struct ei_thrift_session *begin(const struct ei_thrift_connection *c,
                                       struct ei_spark_fail *f) {
    struct ei_thrift_server *t = c->server;
    const char *user = session_user(c, f);
    char id[EI_SPARK_UUID];
    if (user == NULL || claim_session(c, f) != 0)
        return NULL;
    ei_spark_uuid(id);
    struct ei_spark_session *spark = ei_spark_session_begin(t->service, id, user, f);
    if (spark == NULL) {
        c->user->open[EI_THRIFT_SESSIONS]--;
        return NULL;
    }
    struct ei_thrift_session *s = ei_malloc(sizeof *s);
    *s = (struct ei_thrift_session){t, ei_thrift_new_handle(&t->sessions), spark, c->user,
                                    c->http == NULL ? c : NULL};
    ei_link_init(&s->operations);
    (void)ei_map_put_u64(&t->sessions, s->handle.id[0], s);
    spark->client = (struct ei_spark_client *)(void *)s;
    return s;
}

static void note_caller(const struct ei_thrift_connection *c, struct ei_thrift_session *s) {
    struct ei_spark_session *spark = s->spark;
    spark->access = c->access;
    if (strcmp(spark->user, c->user->name) != 0)
        spark->access =
            EI_MIN(c->access, ei_http_server_role(c->server->gateway->http, spark->user));
    memcpy(spark->from, c->from, sizeof spark->from);
    spark->port = c->port;
    spark->used_us = s->used_us = ei_now_us();
}

/* The name is one of a database, or of a catalog and a database. */
static const char *use_statement(struct ei_arena *a, const char *name) {
    struct ei_buf sql = {0};
    ei_buf_puts(&sql, "USE `");
    for (; *name != '\0'; name++) {
        if (*name == '.')
            ei_buf_puts(&sql, "`.`");
        else if (*name != '`')
            ei_buf_putc(&sql, *name);
    }
    ei_buf_putc(&sql, '`');
    return ei_arena_adopt(a, sql.data);
}

static int apply_settings(const struct ei_hive_request *r, const struct ei_thrift_session *s,
                          struct ei_spark_fail *f) {
    for (size_t i = 0; i < r->settings.count; i++) {
        const struct ei_option *o = &r->settings.items[i];
        if (strcmp(o->key, USE_DATABASE) != 0 &&
            ei_spark_session_set(s->spark, setting_name(o->key), o->value, f) != 0)
            return -1;
    }
    return 0;
}

static int open_session(struct ei_thrift_connection *c, struct ei_spark_fail *f) {
    const char *database = requested(&c->request, USE_DATABASE);
    if (c->request.protocol < EI_HIVE_PROTOCOL_V6)
        return ei_spark_fail(f, EI_SPARK_FAIL_UNSUPPORTED,
                             "Protocol versions before V6 are not supported: use a client for Hive "
                             "0.13 or later");
    struct ei_thrift_session *s = begin(c, f);
    if (s == NULL)
        return -1;
    note_caller(c, s);
    if (apply_settings(&c->request, s, f) != 0) {
        ei_spark_session_end(s->spark);
        return -1;
    }
    if (database != NULL && database[0] != '\0' && strcmp(database, "default") != 0) {
        ei_thrift_operation_start(c, s, use_statement(&c->arena, database));
        return 0;
    }
    ei_hive_put_session(&c->reply, &c->request, &s->handle);
    ei_thrift_reply(c);
    return 0;
}

/* ---- the other calls ---- */

static struct ei_thrift_session *find(const struct ei_thrift_connection *c,
                                      struct ei_spark_fail *f) {
    const struct ei_hive_handle *handle = &c->request.handle;
    struct ei_thrift_session *s = ei_map_get_u64(&c->server->sessions, handle->id[0]);
    if (s == NULL || s->owner != c->user || memcmp(&s->handle, handle, sizeof *handle) != 0) {
        /* Clients open a new session when they read the first two words. */
        (void)ei_spark_fail(f, EI_SPARK_FAIL_SESSION,
                            "Invalid SessionHandle: the session has ended, or the gateway has "
                            "restarted. Connect again");
        return NULL;
    }
    note_caller(c, s);
    if (s->spark->access >= EI_ACCESS_SUBMIT)
        return s;
    (void)ei_spark_fail(f, EI_SPARK_FAIL_ACCESS, "%.64s no longer has a token with the role submit",
                        s->spark->user);
    return NULL;
}

static int call_session(struct ei_thrift_connection *c, struct ei_spark_fail *f) {
    const struct ei_hive_request *r = &c->request;
    const char *application = requested(r, "ApplicationName");
    struct ei_thrift_session *s = find(c, f);
    if (s == NULL)
        return -1;
    if (r->call <= EI_HIVE_CROSS_REFERENCE) {
        ei_thrift_operation_start(c, s, r->statement);
        return 0;
    }
    if (r->call >= EI_HIVE_GET_DELEGATION)
        return ei_spark_fail(f, EI_SPARK_FAIL_UNSUPPORTED,
                             "Delegation tokens are not supported: use an access token");
    if (application != NULL &&
        ei_spark_session_set(s->spark, "spark.app.name", application, f) != 0)
        return -1;
    if (r->call == EI_HIVE_CLOSE_SESSION)
        ei_spark_session_end(s->spark);
    (r->call == EI_HIVE_INFO ? ei_hive_put_info : ei_hive_put_success)(&c->reply, r);
    ei_thrift_reply(c);
    return 0;
}

static int dispatch(struct ei_thrift_connection *c, struct ei_spark_fail *f) {
    const struct ei_hive_request *r = &c->request;
    /* A revoked token starts nothing more. Calls about an operation may come for each row. */
    bool checks = c->user == NULL || r->target != EI_HIVE_OF_OPERATION;
    if (r->call == EI_HIVE_UNKNOWN) {
        ei_hive_put_exception(&c->reply, r, "Invalid method name");
        ei_thrift_reply(c);
        return 0;
    }
    if (checks && ei_thrift_admit(c, f) != 0)
        return -1;
    if (r->invalid != NULL)
        return ei_spark_fail(f, EI_SPARK_FAIL_INPUT, "%s", r->invalid);
    if (r->target != EI_HIVE_OF_OPERATION)
        return r->call == EI_HIVE_OPEN_SESSION ? open_session(c, f) : call_session(c, f);
    ei_thrift_operation_call(c);
    return 0;
}

void ei_thrift_dispatch(struct ei_thrift_connection *c) {
    struct ei_spark_fail f;
    if (dispatch(c, &f) != 0)
        ei_thrift_fail(c, &f);
}
