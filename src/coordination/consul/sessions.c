/* /v1/session. A session ends with its TTL, its node, or one of its checks. */
#include "coordination/consul/rows.h"

#include "foundation/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SECOND_NS INT64_C(1000000000)
#define TTL_MIN_NS (10 * SECOND_NS)
#define TTL_MAX_NS (86400 * SECOND_NS)
#define DELAY_NS (15 * SECOND_NS)
#define DELAY_MAX_NS (60 * SECOND_NS)

/* ---- requests ---- */

/* A number below 1000 counts seconds, a larger one nanoseconds. */
static bool read_delay(json_object *given, int64_t *ns) {
    *ns = given != NULL ? json_object_get_int64(given) : DELAY_NS;
    if (json_object_is_type(given, json_type_string))
        return ei_consul_duration(json_object_get_string(given), ns);
    *ns *= *ns > 0 && *ns < 1000 ? SECOND_NS : 1;
    return true;
}

static json_object *checks_of(json_object *body) {
    static const char *const LISTS[] = {"Checks", "NodeChecks", "ServiceChecks"};
    json_object *checks = json_object_new_array();
    for (size_t l = 0; l < EI_ARRAY_LEN(LISTS); l++) {
        json_object *list = ei_consul_get(body, LISTS[l]);
        for (size_t i = 0; i < ei_consul_length(list); i++) {
            json_object *item = json_object_array_get_idx(list, i);
            const char *id = json_object_is_type(item, json_type_string)
                                 ? json_object_get_string(item)
                                 : ei_consul_text(item, "ID");
            if (!ei_consul_lists(checks, id))
                (void)json_object_array_add(checks, json_object_new_string(id));
        }
    }
    if (ei_consul_get(body, "Checks") == NULL && ei_consul_get(body, "NodeChecks") == NULL)
        (void)json_object_array_add(checks, json_object_new_string(EI_CONSUL_NODE_CHECK));
    return checks;
}

static json_object *read_session(const struct ei_consul_call *c, json_object *body) {
    const char *ttl = ei_consul_text(body, "TTL"), *behavior = ei_consul_text(body, "Behavior");
    const char *node = ei_consul_text(body, "Node");
    const uint64_t *bits = c->request->random;
    int64_t ttl_ns = 0, delay_ns;
    char id[40];
    if (!read_delay(ei_consul_get(body, "LockDelay"), &delay_ns))
        return ei_consul_fail(c->out, 400, "Request decode failed: invalid LockDelay"), NULL;
    if (ttl[0] != '\0' && (!ei_consul_duration(ttl, &ttl_ns) ||
                           (ttl_ns != 0 && (ttl_ns < TTL_MIN_NS || ttl_ns > TTL_MAX_NS))))
        return ei_consul_fail(c->out, 500,
                              "Invalid Session TTL '%" PRId64 "', must be between "
                              "[10s=24h0m0s]",
                              ttl_ns),
               NULL;
    if (behavior[0] != '\0' && strcmp(behavior, "release") != 0 && strcmp(behavior, "delete") != 0)
        return ei_consul_fail(c->out, 500, "Invalid Behavior setting '%.100s'", behavior), NULL;
    (void)snprintf(id, sizeof id, "%08x-%04x-%04x-%04x-%012" PRIx64, (uint32_t)(bits[0] >> 32),
                   (uint16_t)(bits[0] >> 16), (uint16_t)bits[0], (uint16_t)bits[1], bits[1] >> 16);
    json_object *session = json_object_new_object();
    ei_consul_set_text(session, "ID", id);
    ei_consul_set_text(session, "Name", ei_consul_text(body, "Name"));
    ei_consul_set_text(session, "Node", node[0] != '\0' ? node : c->request->node);
    ei_consul_set_int(session, "LockDelay", delay_ns);
    ei_consul_set_text(session, "Behavior", behavior[0] != '\0' ? behavior : "release");
    ei_consul_set_text(session, "TTL", ttl);
    ei_consul_set(session, "NodeChecks", checks_of(body));
    ei_consul_set(session, "ServiceChecks", NULL);
    return session;
}

void ei_consul_session_create(const struct ei_consul_call *c) {
    json_object *body = ei_consul_body(c), *session = body ? read_session(c, body) : NULL;
    if (session != NULL) {
        json_object *arguments =
            ei_consul_agent_registration(c->request->node, c->request->address);
        ei_consul_set(arguments, "Session", session);
        ei_consul_submit(c, EI_CONSUL_OP_CREATE_SESSION, arguments);
    }
    json_object_put(body);
}

void ei_consul_session_destroy(const struct ei_consul_call *c) {
    json_object *arguments = json_object_new_object();
    ei_consul_set_text(arguments, "ID", c->rest);
    ei_consul_submit(c, EI_CONSUL_OP_DESTROY_SESSION, arguments);
}

static void answer_session(const struct ei_consul_call *c, const struct ei_consul_entry *session) {
    json_object *list = json_object_new_array();
    if (session != NULL)
        (void)json_object_array_add(list, ei_consul_show(ei_consul_version_of(session)));
    ei_consul_answer(c->out, list);
}

void ei_consul_session_renew(const struct ei_consul_call *c) {
    struct ei_consul_entry *session =
        ei_consul_find(c->state->registry, EI_CONSUL_SESSION, "", c->rest);
    if (session == NULL || session->busy) {
        (void)ei_consul_fail(c->out, 404, "Session id '%.100s' not found", c->rest);
    } else if (!c->request->admin && strcmp(session->user, c->request->user) != 0) {
        (void)ei_consul_fail(c->out, 403, "Permission denied");
    } else {
        session->due_us = 0;
        answer_session(c, session);
    }
}

void ei_consul_session_info(const struct ei_consul_call *c) {
    ei_consul_depend(c, 1u << EI_CONSUL_SESSION, NULL);
    answer_session(c, ei_consul_find(c->state->registry, EI_CONSUL_SESSION, "", c->rest));
}

static json_object *show_session(const struct ei_consul_rows *rows,
                                 const struct ei_consul_row *row) {
    return ei_consul_show(row->entry);
}

void ei_consul_session_list(const struct ei_consul_call *c) {
    ei_consul_depend(c, 1u << EI_CONSUL_SESSION, NULL);
    struct ei_consul_rows *rows = ei_consul_rows_begin(c, show_session, NULL);
    if (rows == NULL)
        return;
    struct ei_consul_entry **all = ei_consul_sorted(c->state->registry, EI_CONSUL_SESSION);
    for (struct ei_consul_entry **at = all; *at != NULL; at++)
        if (c->rest[0] == '\0' || strcmp(ei_consul_text((*at)->doc, "Node"), c->rest) == 0)
            ei_consul_rows_add(rows, (struct ei_consul_row){ei_consul_version_of(*at)});
    free(all);
}

/* ---- applying ---- */

static bool can_begin(const struct ei_consul_change *change, json_object *session) {
    const struct ei_consul *c = change->state->registry;
    const char *node = ei_consul_text(session, "Node");
    json_object *checks = ei_consul_get(session, "NodeChecks");
    if (ei_consul_find(c, EI_CONSUL_NODE, "", node) == NULL)
        return ei_consul_fail(change->out, 500, "Missing node registration");
    if (ei_consul_find(c, EI_CONSUL_SESSION, "", ei_consul_text(session, "ID")) != NULL)
        return ei_consul_fail(change->out, 500, "The session's ID is in use: try again");
    for (size_t i = 0; i < ei_consul_length(checks); i++) {
        const char *id = json_object_get_string(json_object_array_get_idx(checks, i));
        const struct ei_consul_entry *check = ei_consul_find(c, EI_CONSUL_CHECK, node, id);
        if (check == NULL)
            return ei_consul_fail(change->out, 500, "Missing check '%s' registration", id);
        if (strcmp(ei_consul_text(check->doc, "Status"), "critical") == 0)
            return ei_consul_fail(change->out, 500, "Check '%s' is in critical state", id);
    }
    return true;
}

void ei_consul_session_begin(const struct ei_consul_change *change) {
    json_object *session = ei_consul_get(change->arguments, "Session");
    if (!ei_consul_register(change, change->arguments) || !can_begin(change, session))
        return;
    const struct ei_consul_entry *entry =
        ei_consul_put(change->state->registry, EI_CONSUL_SESSION, "", ei_consul_text(session, "ID"),
                      change->user, json_object_get(session));
    (void)ei_mvcc_lease_add(&change->state->keys->sessions, (int64_t)entry->created, 0);
    json_object *answer = json_object_new_object();
    ei_consul_set_text(answer, "ID", entry->id);
    ei_consul_answer(change->out, answer);
}

static void forget_delays(struct ei_consul *c, int64_t now_ms) {
    if (now_ms < c->first_delay_ms)
        return;
    c->first_delay_ms = INT64_MAX;
    for (size_t i = ei_consul_count(c, EI_CONSUL_DELAY); i-- > 0;) {
        int64_t until_ms = ei_consul_int(ei_consul_at(c, EI_CONSUL_DELAY, i)->doc, "Until");
        if (until_ms <= now_ms)
            ei_consul_remove(c, ei_consul_at(c, EI_CONSUL_DELAY, i));
        else
            c->first_delay_ms = EI_MIN(c->first_delay_ms, until_ms);
    }
}

/* Its holder may not know yet, so nobody else gets the key for a while. */
static void delay_lock(const struct ei_consul_change *change, const char *key, int64_t delay_ns) {
    struct ei_consul *c = change->state->registry;
    int64_t until_ms = change->now_ms + EI_MIN(delay_ns, DELAY_MAX_NS) / 1000000;
    json_object *delay = json_object_new_object();
    ei_consul_set_int(delay, "Until", until_ms);
    (void)ei_consul_put(c, EI_CONSUL_DELAY, "", key, "", delay);
    c->first_delay_ms = EI_MIN(c->first_delay_ms, until_ms);
}

void ei_consul_session_end(const struct ei_consul_change *change, struct ei_consul_entry *session) {
    struct ei_mvcc *s = change->state->keys;
    const struct ei_mvcc_lease *held = ei_map_get_u64(&s->sessions, session->created);
    bool deletes = strcmp(ei_consul_text(session->doc, "Behavior"), "delete") == 0;
    int64_t delay_ns = ei_consul_int(session->doc, "LockDelay");
    size_t count = 0;
    struct ei_mvcc_key **keys = held != NULL ? ei_mvcc_lease_keys(held, &count) : NULL;
    forget_delays(change->state->registry, change->now_ms);
    for (size_t i = 0; i < count; i++) {
        struct ei_mvcc_attributes released = keys[i]->latest->attributes;
        released.session = 0;
        if (delay_ns > 0)
            delay_lock(change, keys[i]->name.data, delay_ns);
        if (deletes)
            ei_mvcc_delete(s, keys[i]);
        else
            (void)ei_mvcc_put(s, keys[i]->name, ei_mvcc_value(keys[i]->latest), &released, "");
    }
    free(keys);
    if (held != NULL)
        ei_mvcc_lease_remove(&s->sessions, held->id);
    ei_mvcc_commit(s);
    ei_consul_remove(change->state->registry, session);
}

void ei_consul_sessions_end(const struct ei_consul_change *change, const char *node,
                            const char *check) {
    struct ei_consul_entry **all = ei_consul_dependents(change->state->registry, node, check);
    for (struct ei_consul_entry **at = all; *at != NULL; at++)
        ei_consul_session_end(change, *at);
    free(all);
}
