/* Consul's HTTP API: requests go to src/coordination/consul, its commands into the log, and reads
 * may block. */
#include "cluster/master/flat/internal.h"

#include "foundation/base/mem.h"
#include "coordination/consul/json.h"
#include "cluster/master/core/listing.h"
#include "cluster/master/limits/limits.h"
#include "foundation/os/os.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define BODY_MAX (1u << 20)
#define WAIT_DEFAULT_US INT64_C(300000000)
#define WAIT_MAX_US INT64_C(600000000)

struct query {
    struct ei_mvcc_watcher watcher; /* must be first; while it blocks on keys */
    struct ei_master *master;
    struct ei_http_request *http;
    struct ei_flat_user user;
    uint64_t after; /* it blocks until the index has passed this one */
    int64_t deadline_us;
    struct ei_consul_topic topic;
    struct ei_link blocked;
    struct ei_work work;
    bool watching;
};

static void unblock(struct query *q) {
    if (q->watching)
        ei_mvcc_unwatch(&q->master->flat->watchers, &q->watcher);
    q->watching = false;
    ei_link_remove(&q->blocked);
    ei_work_cancel(&q->work);
}

static void destroy(void *data) {
    struct query *q = data;
    unblock(q);
    free(q->user.name);
    free(q);
}

struct list {
    struct ei_listing listing; /* must be first */
    struct ei_consul_response response;
};

static enum ei_listing_state write_list(struct ei_listing *l, struct ei_budget *budget) {
    int done = ei_consul_list_step(((struct list *)(void *)l)->response.list, budget, &l->out);
    return done < 0 ? EI_LISTING_BROKEN : done ? EI_LISTING_DONE : EI_LISTING_MORE;
}

static void destroy_list(struct ei_listing *l) {
    ei_consul_response_release(&((struct list *)(void *)l)->response);
    free(l);
}

static void respond(struct query *q, struct ei_consul_response *r) {
    char index[24];
    if (r->index != 0) {
        (void)snprintf(index, sizeof index, "%" PRIu64, r->index);
        ei_http_add_header(q->http, "X-Consul-Index", index);
        ei_http_add_header(q->http, "X-Consul-KnownLeader",
                           ei_flat_leads(q->master) ? "true" : "false");
        ei_http_add_header(q->http, "X-Consul-LastContact", "0");
    }
    if (r->list != NULL) {
        struct list *l = ei_malloc(sizeof *l);
        *l = (struct list){{q->master, q->http, write_list, destroy_list, .status = r->status}, *r};
        *r = (struct ei_consul_response){0};
        ei_listing_begin(&l->listing);
    } else {
        ei_http_respond(q->http, r->status, r->type, r->body.data, r->body.len);
    }
    destroy(q);
}

static void refuse(struct query *q, int status, const char *text) {
    ei_http_respond(q->http, status, "text/plain; charset=utf-8", text, strlen(text));
    destroy(q);
}

static void on_applied(void *data, const struct ei_kv_result *none, const struct ei_error *e) {
    struct query *q = data;
    if (e->code != EI_OK || q->master->journal == NULL)
        refuse(q, 500, "leadership lost while committing log");
    else
        respond(q, &ei_flat_state(q->master)->consul);
}

static void submit(struct query *q, struct ei_consul_response *r) {
    struct ei_error e;
    if (!ei_flat_leads(q->master))
        refuse(q, 500, "No cluster leader");
    else if (ei_flat_may_grow(&q->user, r->new_keys, r->new_bytes, &e) != 0)
        refuse(q, 429, e.text);
    else if (ei_flat_submit(q->master, &r->command, on_applied, q, &e) != 0)
        refuse(q, 500, e.text);
}

/* Only a transaction that reads is open to the role `read` among the requests that are no GET. */
static bool is_allowed(const struct query *q) {
    return q->user.access >= EI_ACCESS_SUBMIT || strcmp(ei_http_method(q->http), "GET") == 0 ||
           strcmp(ei_http_path(q->http), "/v1/txn") == 0;
}

/* True: the query blocks. */
static bool ask(struct query *q, struct ei_consul_response *out) {
    struct ei_consensus *raft = ei_journal_consensus(q->master->journal);
    struct ei_flat *state = ei_flat_state(q->master);
    const struct ei_flat_origin *origin = ei_flat_origin(ei_http_stream(q->http));
    struct ei_consensus_member members[EI_CONSENSUS_MEMBERS_MAX];
    const char *peers[EI_CONSENSUS_MEMBERS_MAX + 1] = {0};
    size_t count = 0;
    for (size_t i = ei_consensus_members(raft, members); i-- > 0;)
        peers[i] = members[i].address;
    while (ei_http_query_name(q->http, count) != NULL)
        count++;
    const char **query = ei_calloc(2 * count + 1, sizeof *query);
    for (size_t i = 0; i < count; i++) {
        query[2 * i] = ei_http_query_name(q->http, i);
        query[2 * i + 1] = ei_http_query_value(q->http, i);
    }
    struct ei_consul_request request = {.method = ei_http_method(q->http),
                                        .path = ei_http_path(q->http),
                                        .query = query,
                                        .user = q->user.name,
                                        .admin = q->user.access == EI_ACCESS_ADMIN,
                                        .node = origin->node,
                                        .address = origin->address,
                                        .leader = ei_consensus_leader(raft),
                                        .peers = peers,
                                        .now_ms = ei_unix_ms(),
                                        .random = {ei_random_u64(), ei_random_u64()},
                                        .may = ei_flat_may,
                                        .data = &q->user};
    if (ei_now_us() < q->deadline_us && ei_flat_leads(q->master))
        request.blocks_at = q->after;
    request.body.data = ei_http_body(q->http, &request.body.len);
    ei_consul_serve(&(struct ei_consul_state){&state->keys, &state->registry}, &request, out);
    free(query);
    return ei_consul_blocks(&request, out);
}

static void serve(struct query *q);

static void serve_again(struct ei_work *w, struct ei_budget *budget) {
    serve(EI_CONTAINER(w, struct query, work));
}

static void on_key_changed(struct ei_mvcc_watcher *w) {
    struct query *q = (struct query *)(void *)w;
    ei_work_add(&q->master->work, &q->work);
}

static void block(struct query *q, const struct ei_consul_response *r) {
    struct ei_flat_part *f = q->master->flat;
    struct ei_mvcc *s = &ei_flat_state(q->master)->keys;
    q->topic = r->topic;
    q->watching = r->topic.kinds == 0 && r->topic.service == NULL;
    q->watcher.wake = on_key_changed;
    q->work.step = serve_again;
    if (q->watching)
        ei_mvcc_watch(&f->watchers, s, &q->watcher, &r->keys, s->revision + 1);
    ei_link_append(&f->blocked, &q->blocked);
    f->timeout_us = EI_MIN(f->timeout_us, q->deadline_us);
    ei_http_on_abort(q->http, destroy, q);
}

static void serve(struct query *q) {
    struct ei_consul_response r = {0};
    unblock(q);
    bool blocks = ask(q, &r);
    if (r.command.len > 0)
        submit(q, &r);
    else if (blocks)
        block(q, &r);
    else
        respond(q, &r);
    ei_consul_response_release(&r);
}

/* A list of the registry picks its entries in one step, so many of them take turns. */
static void serve_soon(struct query *q) {
    const char *path = ei_http_path(q->http);
    if (strcmp(ei_http_method(q->http), "GET") != 0 || strncmp(path, "/v1/kv/", 7) == 0) {
        serve(q);
        return;
    }
    q->work.step = serve_again;
    ei_http_on_abort(q->http, destroy, q);
    ei_work_add(&q->master->work, &q->work);
}

static void on_confirmed(void *data, bool leads) {
    struct query *q = data;
    if (leads && ei_flat_leads(q->master) && ei_http_stream(q->http) != NULL)
        serve_soon(q);
    else
        refuse(q, 500, "No cluster leader");
}

static bool read_wait(struct query *q) {
    const char *index = ei_http_query(q->http, "index"), *wait = ei_http_query(q->http, "wait");
    int64_t wait_ns = 0;
    if (index != NULL && index[strspn(index, "0123456789")] != '\0')
        return refuse(q, 400, "Invalid index"), false;
    if (wait != NULL && wait[0] != '\0' && !ei_consul_duration(wait, &wait_ns))
        return refuse(q, 400, "Invalid wait time"), false;
    q->after = index != NULL ? strtoull(index, NULL, 10) : 0;
    q->deadline_us =
        ei_now_us() + (wait_ns > 0 ? EI_MIN(wait_ns / 1000, WAIT_MAX_US) : WAIT_DEFAULT_US);
    return true;
}

static const char *token_of(const struct ei_http_request *r) {
    const char *token = ei_http_header(r, "x-consul-token");
    token = token != NULL ? token : ei_http_header(r, "authorization");
    return token != NULL ? token : ei_http_query(r, "token");
}

/* Reads are linearizable unless they ask for ?stale. So is a renewal, which is in no log. */
static bool needs_confirmation(const struct ei_http_request *r) {
    if (strcmp(ei_http_method(r), "GET") == 0)
        return ei_http_query(r, "stale") == NULL &&
               strncmp(ei_http_path(r), "/v1/status/", 11) != 0;
    return strncmp(ei_http_path(r), "/v1/session/renew/", 18) == 0;
}

static void on_request(struct ei_http_request *r, void *data) {
    struct ei_master *m = data;
    struct query *q = ei_calloc(1, sizeof *q);
    struct ei_error e;
    q->master = m;
    q->http = r;
    if (ei_flat_redirect(m, ei_http_stream(r)))
        refuse(q, 500, "No cluster leader");
    else if (!ei_flat_identify(m, ei_flat_origin(ei_http_stream(r)), token_of(r), &q->user))
        refuse(q, 403, token_of(r) != NULL ? "ACL not found" : "Permission denied: send a token");
    else if (!is_allowed(q))
        refuse(q, 403, "Permission denied");
    else if (m->leading && ei_limits_request(m, q->user.name, &e) != 0)
        refuse(q, 429, e.text);
    else if (!read_wait(q))
        return;
    else if (!needs_confirmation(r))
        serve_soon(q);
    else if (ei_flat_leads(m))
        ei_consensus_barrier(ei_journal_consensus(m->journal), on_confirmed, q);
    else
        on_confirmed(q, false);
}

int64_t ei_consul_unblock(struct ei_master *m, int64_t now_us) {
    struct ei_flat_part *f = m->flat;
    const struct ei_consul *c = &ei_flat_state(m)->registry;
    if (f->seen_index == c->index && now_us < f->timeout_us)
        return f->timeout_us;
    f->seen_index = c->index;
    f->timeout_us = INT64_MAX;
    for (struct ei_link *l = f->blocked.next; l != &f->blocked; l = l->next) {
        struct query *q = EI_CONTAINER(l, struct query, blocked);
        if (now_us >= q->deadline_us ||
            (!q->watching && ei_consul_topic_index(c, &q->topic) > q->after))
            ei_work_add(&m->work, &q->work);
        else
            f->timeout_us = EI_MIN(f->timeout_us, q->deadline_us);
    }
    return f->timeout_us;
}

/* Not routes of Eider's own API, so they are not in its reference. */
#define CONSUL(method, path)                                                                       \
    { method, path, EI_ACCESS_PUBLIC, BODY_MAX, on_request, "" }
static const struct ei_http_route PATHS[] = {CONSUL("GET", "/*"), CONSUL("PUT", "/*"),
                                             CONSUL("DELETE", "/*"), CONSUL("POST", "/*")};

void ei_consul_open(struct ei_master *m) {
    m->flat->consul = ei_http_server_create_bare(PATHS, EI_ARRAY_LEN(PATHS), m);
}
