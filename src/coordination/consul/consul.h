/* Consul's HTTP API and DNS names over the flat key space and the registry. Pure: a request gives a
 * response, or a command for the masters' log, which gives the response when it is applied. */
#ifndef EIDER_CONSUL_CONSUL_H
#define EIDER_CONSUL_CONSUL_H

#include "coordination/consul/registry.h"
#include "services/dns/dns.h"
#include "coordination/mvcc/mvcc.h"

#define EI_CONSUL_MARK 'C' /* the first byte of a command in the log */
#define EI_CONSUL_DATACENTER "dc1"
#define EI_CONSUL_VALUE_MAX (512u << 10)
#define EI_CONSUL_DEFINITION_MAX (64u << 10) /* of a service with its checks, or a session */
#define EI_CONSUL_TXN_OPS_MAX 128
#define EI_CONSUL_FILTER_MAX 1024
#define EI_CONSUL_NODE_CHECK "serfHealth"

struct ei_consul_state {
    struct ei_mvcc *keys;
    struct ei_consul *registry;
};

struct ei_consul_request {
    const char *method, *path;
    const char *const *query; /* a name, its value, and so on up to a NULL */
    struct ei_bytes body;
    const char *user;
    bool admin;
    const char *node, *address; /* of the "agent": the machine that the client is on */
    const char *leader;         /* host:port, and of all masters: */
    const char *const *peers;
    int64_t now_ms;
    uint64_t random[2];
    bool (*may)(void *data, const struct ei_mvcc_range *range, bool write); /* or NULL */
    void *data;
    uint64_t blocks_at; /* a read whose index is not above this gets no response yet */
};
const char *ei_consul_query(const struct ei_consul_request *r, const char *name); /* or NULL */

struct ei_consul_response { /* zeroed: empty */
    int status;
    const char *type;
    struct ei_buf body;
    uint64_t index;              /* of a read that can block: X-Consul-Index; else 0 */
    struct ei_consul_list *list; /* of many keys or entries: ei_consul_list_step writes the body */
    /* What a read depends on: these keys, or if `topic` is set that index of the registry. */
    struct ei_mvcc_range keys;
    struct ei_buf keys_end;
    struct ei_consul_topic {
        unsigned kinds;      /* bits of enum ei_consul_kind */
        const char *service; /* borrowed from the request's path */
    } topic;
    /* Not empty: there is no response yet. It adds at most so many keys and bytes. */
    struct ei_buf command;
    uint64_t new_keys, new_bytes;
    int64_t scanned; /* keys in its trees */
};
void ei_consul_response_release(struct ei_consul_response *r);
static inline bool ei_consul_blocks(const struct ei_consul_request *request,
                                    const struct ei_consul_response *r) {
    return r->index != 0 && r->index <= request->blocks_at;
}
uint64_t ei_consul_topic_index(const struct ei_consul *c, const struct ei_consul_topic *topic);

void ei_consul_serve(const struct ei_consul_state *s, const struct ei_consul_request *request,
                     struct ei_consul_response *out);
void ei_consul_apply(const struct ei_consul_state *s, const void *command, size_t len,
                     struct ei_consul_response *out);

/* Appends to the body of a list, which borrows from its request and response. The state may change
 * after the first call, and the list will not show it. 1: done; 0: more; -1: its revision is lost,
 * or its filter does not fit an element.
 */
int ei_consul_list_step(struct ei_consul_list *l, struct ei_budget *budget, struct ei_buf *out);

/* ---- commands of the leader itself ---- */

enum ei_consul_op { /* stored in the log */
                    EI_CONSUL_OP_KV = 1,
                    EI_CONSUL_OP_TXN,
                    EI_CONSUL_OP_REGISTER,        /* Node, and optionally Service and Checks */
                    EI_CONSUL_OP_DEREGISTER,      /* Node, and optionally ServiceID or CheckID */
                    EI_CONSUL_OP_UPDATE_CHECK,    /* Node, CheckID, Status, Output */
                    EI_CONSUL_OP_CREATE_SESSION,  /* Node, Session */
                    EI_CONSUL_OP_DESTROY_SESSION, /* ID */
                    EI_CONSUL_OP_SYNC,            /* Name, Source, and Instances as for REGISTER */
};
#define EI_CONSUL_SYNC_USER "eider services"       /* owns what EI_CONSUL_OP_SYNC registers */
#define EI_CONSUL_SYNC_NODE "kubernetes"           /* has those instances, and no others */
#define EI_CONSUL_SYNC_SOURCE "kubernetes-service" /* in their Meta: NAMESPACE/NAME */
/* Takes `arguments`. Of the request it uses user, admin and now_ms. */
void ei_consul_command(enum ei_consul_op op, struct json_object *arguments,
                       const struct ei_consul_request *by, struct ei_buf *out);

/* definitions.c: documents with the registry's defaults */
struct json_object *ei_consul_new_node(const char *name, const char *address);
struct json_object *ei_consul_new_service(const char *id, const char *name, const char *address,
                                          int64_t port);
struct json_object *ei_consul_new_check(const char *id, const char *name, const char *status,
                                        const char *service);
/* The arguments of EI_CONSUL_OP_REGISTER for an agent's node, which has a check of its own. */
struct json_object *ei_consul_agent_registration(const char *node, const char *address);

/* dns.c: answers a query for NAME.service.consul or NAME.node.consul. */
void ei_consul_resolve(const struct ei_consul *c, const struct ei_dns_query *q, uint64_t random,
                       struct ei_dns_reply *reply);

#endif
