/* What the files of this layer share. */
#ifndef EIDER_CONSUL_INTERNAL_H
#define EIDER_CONSUL_INTERNAL_H

#include "coordination/consul/consul.h"
#include "coordination/consul/json.h"
#include "foundation/wire/pb.h"

/* A command is EI_CONSUL_MARK and these protobuf fields. */
enum { EI_COMMAND_OP = 1, EI_COMMAND_USER, EI_COMMAND_ADMIN, EI_COMMAND_NOW, EI_COMMAND_JSON };
enum { EI_COMMAND_KV_OP = 6 };

struct ei_consul_call {
    const struct ei_consul_state *state;
    const struct ei_consul_request *request;
    const char *rest; /* of the path, after the route's part */
    struct ei_consul_response *out;
};

struct ei_consul_list {
    int (*step)(struct ei_consul_list *l, struct ei_budget *budget, struct ei_buf *out);
    void (*destroy)(struct ei_consul_list *l);
    /* What the first elements show to be wrong with its filter, or NULL. May be NULL itself. */
    const char *(*filter_problem)(const struct ei_consul_list *l);
};

struct ei_consul_change { /* a command that is being applied */
    const struct ei_consul_state *state;
    const char *user;
    bool admin;
    int64_t now_ms;
    json_object *arguments;
    struct ei_consul_response *out;
};

/* routes.c. The first returns false. */
bool ei_consul_fail(struct ei_consul_response *out, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void ei_consul_answer(struct ei_consul_response *out, json_object *body); /* takes it */
void ei_consul_depend(const struct ei_consul_call *c, unsigned kinds, const char *service);
json_object *ei_consul_body(const struct ei_consul_call *c); /* NULL after a failure */
void ei_consul_submit(const struct ei_consul_call *c, enum ei_consul_op op, json_object *arguments);

/* filter.c: does an element of the response pass the filter, which may be NULL? Sets *problem if
 * the filter is not valid; without an element, only its syntax is checked. */
bool ei_consul_filter(const char *filter, json_object *element, const char **problem);

/* kv.c */
void ei_consul_kv_get(const struct ei_consul_call *c);
void ei_consul_kv_write(const struct ei_consul_call *c);
void ei_consul_txn(const struct ei_consul_call *c);
void ei_consul_kv_apply(const struct ei_consul_change *change, struct ei_pb command, bool is_txn);

/* sessions.c */
void ei_consul_session_create(const struct ei_consul_call *c);
void ei_consul_session_destroy(const struct ei_consul_call *c);
void ei_consul_session_renew(const struct ei_consul_call *c);
void ei_consul_session_info(const struct ei_consul_call *c);
void ei_consul_session_list(const struct ei_consul_call *c);
void ei_consul_session_begin(const struct ei_consul_change *change);
void ei_consul_session_end(const struct ei_consul_change *change, struct ei_consul_entry *session);
/* Those of the node that depend on the check; NULL: all of the node. */
void ei_consul_sessions_end(const struct ei_consul_change *change, const char *node,
                            const char *check);

/* apply.c */
bool ei_consul_may_change(const struct ei_consul_change *change,
                          const struct ei_consul_entry *entry);
bool ei_consul_register(const struct ei_consul_change *change, json_object *registration);

/* definitions.c */
void ei_consul_register_service(const struct ei_consul_call *c);
void ei_consul_register_check(const struct ei_consul_call *c);
void ei_consul_deregister_service(const struct ei_consul_call *c);
void ei_consul_deregister_check(const struct ei_consul_call *c);
void ei_consul_update_check(const struct ei_consul_call *c);
void ei_consul_maintenance(const struct ei_consul_call *c);
void ei_consul_catalog_register(const struct ei_consul_call *c);
void ei_consul_catalog_deregister(const struct ei_consul_call *c);

/* catalog.c */
void ei_consul_agent_self(const struct ei_consul_call *c);
void ei_consul_agent_members(const struct ei_consul_call *c);
void ei_consul_agent_services(const struct ei_consul_call *c);
void ei_consul_agent_service(const struct ei_consul_call *c);
void ei_consul_agent_checks(const struct ei_consul_call *c);
void ei_consul_agent_health(const struct ei_consul_call *c);
void ei_consul_catalog_nodes(const struct ei_consul_call *c);
void ei_consul_catalog_node(const struct ei_consul_call *c);
void ei_consul_catalog_services(const struct ei_consul_call *c);
void ei_consul_catalog_service(const struct ei_consul_call *c);
void ei_consul_health_service(const struct ei_consul_call *c);
void ei_consul_health_checks(const struct ei_consul_call *c);
void ei_consul_health_node(const struct ei_consul_call *c);
void ei_consul_health_state(const struct ei_consul_call *c);

#endif
