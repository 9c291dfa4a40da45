/* Who calls: the user of the token, or without one the user of a process on this machine. */
#include "foundation/base/mem.h"
#include "sql/gateway/spark/streams.h"
#include "foundation/http/http.h"
#include "foundation/os/caller.h"
#include "foundation/os/os.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define PRINTED "Bearer " EI_PRINTED_TOKEN

bool ei_spark_is_own(const struct ei_stream *s, int server) {
    char ip[EI_IP_MAX];
    int port = 0;
    ei_stream_remote(s, ip, &port);
    return !ei_stream_is_tls(s) && ei_caller_is_own(ip, port, server);
}

/* The user of the task that calls, or NULL. The owner's processes were recognized when they
 * connected. */
static char *task_user(const struct ei_spark_port *port, const struct ei_grpc_caller *caller) {
    bool local = strncmp(caller->from, "127.", 4) == 0;
    char *user = local ? ei_caller_user(caller->from, caller->port, port->number) : NULL;
    if (user == NULL || strcmp(user, EI_CLUSTER_OWNER) != 0)
        return user;
    free(user);
    return NULL;
}

/* A task has the role of its user's token, for as long as that is valid. Takes `user` over. */
static int admit_task(const struct ei_spark_port *port, char *user, struct ei_grpc_caller *out,
                      struct ei_spark_fail *f) {
    out->access = ei_http_server_role(port->tokens, user);
    if (out->access >= EI_ACCESS_SUBMIT) {
        out->user = user;
        return 0;
    }
    int rc = ei_spark_fail(f, EI_SPARK_FAIL_TICKET,
                           "This task runs for %.64s, who has no valid token with the role submit: "
                           "`eider user add %.64s` creates one",
                           user, user);
    free(user);
    return rc;
}

int ei_spark_identify(const struct ei_spark_port *port, bool own, const char *authorization,
                      struct ei_grpc_caller *out, struct ei_spark_fail *f) {
    struct ei_error e;
    if (own &&
        authorization == NULL) { /* it could as well use the token of `eider up`, which is ours */
        out->user = ei_strdup(EI_SPARK_FOUNDER);
        out->access = EI_ACCESS_ADMIN;
        return 0;
    }
    char *user = authorization == NULL ? task_user(port, out) : NULL;
    if (user != NULL)
        return admit_task(port, user, out, f);
    if (authorization == NULL)
        return ei_spark_fail(
            f, EI_SPARK_FAIL_TICKET,
            "This connection needs an access token, because it is not from the account that "
            "started the cluster: %s. `eider user add NAME` prints one",
            port->how);
    size_t n = strlen(PRINTED);
    char *token =
        strncasecmp(authorization, PRINTED, n) == 0
            ? ei_asprintf("Bearer %.*s", (int)strcspn(authorization + n, "."), authorization + n)
            : ei_strdup(authorization);
    int rc =
        ei_http_server_admit(port->tokens, token, EI_ACCESS_SUBMIT, &out->user, &out->access, &e);
    free(token);
    if (rc == 0)
        return 0;
    return e.code == EI_DENIED
               ? ei_spark_fail(f, EI_SPARK_FAIL_ROLE,
                               "This token has the read role and cannot run anything: `eider user "
                               "add --role submit` creates one that can")
               : ei_spark_fail(f, EI_SPARK_FAIL_TICKET, "%s", e.text);
}

int ei_spark_admit(const struct ei_spark_door *d, bool own, const char *ticket,
                   struct ei_grpc_caller *out, struct ei_spark_fail *f) {
    const struct ei_spark_port port = {d->people, d->port,
                                       "sc://HOST:PORT/;use_ssl=true;token=TOKEN"};
    const struct ei_spark_query *q = ticket != NULL ? ei_spark_batch_query(d, ticket) : NULL;
    if (q == NULL)
        return ei_spark_identify(&port, own, ticket, out, f);
    out->user = ei_strdup(q->spec.session.user);
    out->access = q->spec.session.access;
    return 0;
}
