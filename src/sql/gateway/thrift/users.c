/* The token alone says who calls; the user name that comes with it is not looked at. */
#include "sql/gateway/thrift/internal.h"

#include "sql/gateway/spark/who.h"

#define CONNECTIONS_MAX 256
#define SESSIONS_MAX 256
#define OPERATIONS_MAX 1000
#define TOKEN_DIGITS 64
#define HOW "give one as the password"

static const struct {
    unsigned limit;
    const char *name;
} RESOURCES[] = {[EI_THRIFT_CONNECTIONS] = {CONNECTIONS_MAX, "connections"},
                 [EI_THRIFT_SESSIONS] = {SESSIONS_MAX, "sessions"},
                 [EI_THRIFT_OPERATIONS] = {OPERATIONS_MAX, "statements"}};

int ei_thrift_claim(struct ei_thrift_user *user, enum ei_thrift_resource what,
                    struct ei_spark_fail *f) {
    if (user->open[what] == RESOURCES[what].limit)
        return ei_spark_fail(f, EI_SPARK_FAIL_LIMIT_REACHED,
                             "%.64s has %u open Thrift %s on this gateway, which is the limit: "
                             "close some",
                             user->name, RESOURCES[what].limit, RESOURCES[what].name);
    user->open[what]++;
    return 0;
}

void ei_thrift_leave(struct ei_thrift_connection *c) {
    if (c->user != NULL)
        c->user->open[EI_THRIFT_CONNECTIONS]--;
    c->user = NULL;
    c->server->anonymous_count -= c->anonymous.next != NULL;
    ei_link_remove(&c->anonymous);
}

/* Clients send a word such as "anonymous" where the user gave no password. */
static bool is_token(const char *password) {
    return password != NULL &&
           (strncmp(password, EI_PRINTED_TOKEN, strlen(EI_PRINTED_TOKEN)) == 0 ||
            strspn(password, "0123456789abcdef") >= TOKEN_DIGITS / 2);
}

void ei_thrift_set_password(struct ei_thrift_connection *c, const char *password) {
    char *token = is_token(password) ? ei_asprintf("Bearer %s", password) : NULL;
    if (c->user != NULL &&
        strcmp(token != NULL ? token : "", c->token != NULL ? c->token : "") != 0)
        ei_thrift_leave(c);
    free(c->token);
    c->token = token;
}

static struct ei_thrift_user *user_named(struct ei_thrift_server *t, const char *name) {
    struct ei_thrift_user *user = ei_map_get(&t->users, name);
    if (user == NULL) {
        user = ei_calloc(1, sizeof *user);
        user->name = ei_strdup(name);
        (void)ei_map_put(&t->users, name, user);
    }
    return user;
}

int ei_thrift_admit(struct ei_thrift_connection *c, struct ei_spark_fail *f) {
    struct ei_thrift_server *t = c->server;
    struct ei_grpc_caller caller = {.port = c->port};
    memcpy(caller.from, c->from, sizeof caller.from);
    if (c->token == NULL && c->user == NULL)
        c->own = ei_spark_is_own(c->stream, t->port);
    const struct ei_spark_port port = {t->gateway->http, t->port, HOW};
    int rc = ei_spark_identify(&port, c->own, c->token, &caller, f);
    struct ei_thrift_user *user = rc == 0 ? user_named(t, caller.user) : NULL;
    free(caller.user);
    c->access = caller.access;
    if (user != NULL && user == c->user)
        return 0;
    ei_thrift_leave(c);
    if (user == NULL || ei_thrift_claim(user, EI_THRIFT_CONNECTIONS, f) != 0)
        return -1;
    c->user = user;
    return 0;
}

void ei_thrift_users_release(struct ei_thrift_server *t) {
    for (size_t i = 0; i < t->users.count; i++) {
        struct ei_thrift_user *user = t->users.entries[i].value;
        free(user->name);
        free(user);
    }
    ei_map_release(&t->users);
}
