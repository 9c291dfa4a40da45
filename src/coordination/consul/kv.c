/* /v1/kv and /v1/txn. A write of one key is a transaction of one operation. */
#include "coordination/consul/internal.h"

#include "foundation/base/base64.h"
#include "foundation/base/mem.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

/* Stored in the log. Those from GET on do not write. */
enum verb {
    SET,
    CAS,
    LOCK,
    UNLOCK,
    DELETE,
    DELETE_CAS,
    DELETE_TREE,
    GET,
    GET_TREE,
    CHECK_SESSION,
    CHECK_INDEX,
    CHECK_NOT_EXISTS,
    VERB_COUNT
};
static const char *const VERBS[VERB_COUNT] = {
    "set",         "cas", "lock",     "unlock",        "delete",      "delete-cas",
    "delete-tree", "get", "get-tree", "check-session", "check-index", "check-not-exists"};

struct operation {
    enum verb verb;
    struct ei_bytes key, value;
    uint64_t flags, index;
    const char *session;
};
enum { OP_VERB = 1, OP_KEY, OP_VALUE, OP_FLAGS, OP_INDEX, OP_SESSION };

static const char *holder_of(const struct ei_consul *c, const struct ei_mvcc_version *v) {
    const struct ei_consul_entry *session =
        ei_map_get_u64(&c->sessions, (uint64_t)v->attributes.session);
    return session != NULL ? session->id : NULL;
}

static void put_entry(const char *session, const struct ei_mvcc_version *v, bool with_value,
                      struct ei_buf *out) {
    const struct ei_mvcc_attributes *a = &v->attributes;
    ei_buf_printf(out, "{\"LockIndex\":%" PRIu64 ",\"Key\":", a->lock_index);
    ei_buf_json_string(out, v->key->name.data, v->key->name.len);
    ei_buf_printf(out, ",\"Flags\":%" PRIu64 ",\"Value\":", a->flags);
    if (with_value && v->len > 0) {
        ei_buf_putc(out, '"');
        ei_base64_encode(out, v->value, v->len);
        ei_buf_putc(out, '"');
    } else {
        ei_buf_puts(out, "null");
    }
    if (session != NULL)
        ei_buf_printf(out, ",\"Session\":\"%s\"", session);
    ei_buf_printf(out, ",\"CreateIndex\":%" PRId64 ",\"ModifyIndex\":%" PRId64 "}", v->created,
                  v->modified);
}

static bool is_allowed(const struct ei_consul_call *c, const struct ei_mvcc_range *range,
                       bool write) {
    return c->request->may == NULL || c->request->may(c->request->data, range, write) ||
           ei_consul_fail(c->out, 403, "Permission denied");
}

/* ---- reading ---- */

/* A key of a listing ends with the first separator after the prefix. */
static struct ei_bytes listed_name(struct ei_bytes key, size_t prefix, const char *separator) {
    size_t len = separator != NULL ? strlen(separator) : 0;
    const char *at = len > 0 ? memmem(key.data + prefix, key.len - prefix, separator, len) : NULL;
    return at != NULL ? (struct ei_bytes){key.data, (size_t)(at - key.data) + len} : key;
}

struct key_list {
    struct ei_consul_list list; /* must be first */
    struct ei_mvcc_pin pin;
    struct ei_mvcc_cursor cursor;
    const struct ei_consul *registry; /* until the first pause, and then: */
    struct ei_map holders;            /* the ids of the sessions that held keys, by their number */
    bool names;
    const char *separator;
    struct ei_bytes last;
};

static void remember_holders(struct key_list *l) {
    for (size_t i = 0; !l->names && i < l->pin.store->sessions.count; i++) {
        const struct ei_mvcc_lease *session = l->pin.store->sessions.entries[i].value;
        const struct ei_mvcc_key *held = LIST_FIRST(&session->keys);
        const char *id = held != NULL ? holder_of(l->registry, held->latest) : NULL;
        if (id != NULL)
            (void)ei_map_put_u64(&l->holders, (uint64_t)session->id, ei_strdup(id));
    }
    l->registry = NULL;
}

static int write_keys(struct ei_consul_list *list, struct ei_budget *budget, struct ei_buf *out) {
    struct key_list *l = (struct key_list *)(void *)list;
    if (l->pin.store == NULL)
        return -1;
    for (const struct ei_mvcc_version *v;
         (v = ei_mvcc_scan(l->pin.store, &l->cursor, budget)) != NULL;) {
        struct ei_bytes name = listed_name(v->key->name, l->cursor.range.begin.len, l->separator);
        size_t before = out->len;
        if (l->last.data != NULL && ei_bytes_compare(name, l->last) == 0)
            continue;
        ei_buf_putc(out, l->last.data == NULL ? '[' : ',');
        if (l->names)
            ei_buf_json_string(out, name.data, name.len);
        else if (l->registry != NULL)
            put_entry(holder_of(l->registry, v), v, true, out);
        else
            put_entry(ei_map_get_u64(&l->holders, (uint64_t)v->attributes.session), v, true, out);
        ei_budget_spend_bytes(budget, out->len - before);
        l->last = name;
    }
    if (l->cursor.done)
        ei_buf_puts(out, l->last.data != NULL ? "]" : "[]");
    else if (l->registry != NULL)
        remember_holders(l);
    return l->cursor.done;
}

static void destroy_keys(struct ei_consul_list *list) {
    struct key_list *l = (struct key_list *)(void *)list;
    for (size_t i = 0; i < l->holders.count; i++)
        free(l->holders.entries[i].value);
    ei_map_release(&l->holders);
    ei_mvcc_cursor_release(&l->cursor);
    ei_mvcc_unpin(&l->pin);
    free(l);
}

/* The status and the index come from the store's index, so a query that blocks reads no key. */
void ei_consul_kv_get(const struct ei_consul_call *c) {
    struct ei_mvcc *s = c->state->keys;
    struct ei_consul_response *out = c->out;
    bool names = ei_consul_query(c->request, "keys") != NULL;
    bool list = names || ei_consul_query(c->request, "recurse") != NULL;
    bool raw = !list && ei_consul_query(c->request, "raw") != NULL;
    struct ei_bytes key = ei_bytes_of_text(c->rest);
    if (!list && key.len == 0) {
        (void)ei_consul_fail(out, 400, "Missing key name");
        return;
    }
    out->keys = list ? ei_mvcc_prefix(key, &out->keys_end) : (struct ei_mvcc_range){.begin = key};
    if (!is_allowed(c, &out->keys, false))
        return;
    struct ei_mvcc_summary keys = ei_mvcc_summarize(s, &out->keys);
    const struct ei_mvcc_version *one = !list && keys.oldest != NULL ? keys.oldest->latest : NULL;
    out->status = keys.count > 0 || (names && key.len == 0) ? 200 : 404;
    out->type = raw ? "text/plain" : "application/json";
    out->index = (uint64_t)EI_MAX(keys.modified, one != NULL ? 1 : EI_MAX(s->deleted_before, 1));
    if (one != NULL && raw) {
        ei_buf_append(&out->body, one->value, one->len);
    } else if (one != NULL) {
        ei_buf_putc(&out->body, '[');
        put_entry(holder_of(c->state->registry, one), one, true, &out->body);
        ei_buf_putc(&out->body, ']');
    } else if (out->status == 200) {
        struct key_list *l = ei_malloc(sizeof *l);
        *l =
            (struct key_list){.list = {write_keys, destroy_keys},
                              .cursor = {out->keys, s->revision},
                              .registry = c->state->registry,
                              .names = names,
                              .separator = names ? ei_consul_query(c->request, "separator") : NULL};
        ei_mvcc_pin(s, &l->pin, s->revision);
        out->list = &l->list;
    }
}

/* ---- requests that write ---- */

static bool add_operation(const struct ei_consul_call *c, const struct operation *op) {
    struct ei_buf end = {0}, m = {0};
    bool is_tree = op->verb == DELETE_TREE || op->verb == GET_TREE;
    const struct ei_mvcc_range range =
        is_tree ? ei_mvcc_prefix(op->key, &end) : (struct ei_mvcc_range){.begin = op->key};
    bool allowed = is_allowed(c, &range, op->verb < GET);
    c->out->scanned += is_tree ? ei_mvcc_summarize(c->state->keys, &range).scanned : 0;
    ei_buf_release(&end);
    if (!allowed)
        return false;
    if (c->out->scanned > EI_MVCC_SCANNED_MAX)
        return ei_consul_fail(c->out, 413,
                              "The trees of a transaction cover over 4,000,000 keys: split it");
    if (op->key.len == 0 && !is_tree)
        return ei_consul_fail(c->out, 400, "Missing key name");
    if (op->value.len > EI_CONSUL_VALUE_MAX)
        return ei_consul_fail(c->out, 413, "Value exceeds %u byte limit", EI_CONSUL_VALUE_MAX);
    const struct ei_mvcc_version *old = ei_mvcc_get(c->state->keys, op->key);
    if (op->verb <= UNLOCK) {
        c->out->new_keys += old == NULL;
        c->out->new_bytes +=
            old ? op->value.len - EI_MIN(op->value.len, old->len) : op->key.len + op->value.len;
    }
    ei_pb_put_number(&m, OP_VERB, op->verb);
    ei_pb_put_bytes(&m, OP_KEY, op->key.data, op->key.len);
    ei_pb_put_bytes(&m, OP_VALUE, op->value.data, op->value.len);
    ei_pb_put_number(&m, OP_FLAGS, op->flags);
    ei_pb_put_number(&m, OP_INDEX, op->index);
    ei_pb_put_text(&m, OP_SESSION, op->session != NULL ? op->session : "");
    ei_pb_put_message(&c->out->command, EI_COMMAND_KV_OP, &m);
    return true;
}

static bool query_number(const struct ei_consul_call *c, const char *name, uint64_t *out) {
    const char *text = ei_consul_query(c->request, name);
    errno = 0;
    *out = text != NULL ? strtoull(text, NULL, 10) : 0;
    if (text == NULL || (errno == 0 && text[0] && text[strspn(text, "0123456789")] == '\0'))
        return true;
    return ei_consul_fail(c->out, 400, "?%s must be an unsigned 64-bit number", name);
}

void ei_consul_kv_write(const struct ei_consul_call *c) {
    const struct ei_consul_request *r = c->request;
    bool deletes = strcmp(r->method, "DELETE") == 0, cas = ei_consul_query(r, "cas") != NULL;
    bool tree = deletes && ei_consul_query(r, "recurse") != NULL;
    const char *acquire = deletes ? NULL : ei_consul_query(r, "acquire");
    const char *release = deletes ? NULL : ei_consul_query(r, "release");
    struct operation op = {.key = ei_bytes_of_text(c->rest),
                           .session = acquire ? acquire : release};
    if (cas + tree + (acquire != NULL) + (release != NULL) > 1) {
        (void)ei_consul_fail(c->out, 400, "Conflicting flags: give one of %s",
                             deletes ? "recurse and cas" : "cas, acquire and release");
        return;
    }
    if (deletes) {
        op.verb = tree ? DELETE_TREE : cas ? DELETE_CAS : DELETE;
    } else {
        op.verb = cas ? CAS : acquire != NULL ? LOCK : release != NULL ? UNLOCK : SET;
        op.value = r->body;
    }
    ei_consul_submit(c, EI_CONSUL_OP_KV, NULL);
    if (query_number(c, "flags", &op.flags) && query_number(c, "cas", &op.index))
        (void)add_operation(c, &op);
}

static bool add_txn_operation(const struct ei_consul_call *c, json_object *item) {
    json_object *kv = ei_consul_get(item, "KV");
    const char *verb = ei_consul_text(kv, "Verb"), *text = ei_consul_text(kv, "Value");
    struct ei_buf value = {0};
    struct operation op = {.key = ei_bytes_of_text(ei_consul_text(kv, "Key")),
                           .flags = json_object_get_uint64(ei_consul_get(kv, "Flags")),
                           .index = json_object_get_uint64(ei_consul_get(kv, "Index")),
                           .session = ei_consul_text(kv, "Session")};
    while (op.verb < VERB_COUNT && strcmp(VERBS[op.verb], verb) != 0)
        op.verb++;
    if (kv == NULL)
        return ei_consul_fail(c->out, 400, "Eider supports only KV operations in a transaction");
    if (op.verb == VERB_COUNT)
        return ei_consul_fail(c->out, 400, "unknown KV verb \"%.100s\"", verb);
    bool good = text[0] == '\0' || ei_base64_decode(&value, text, strlen(text)) ||
                ei_consul_fail(c->out, 400, "Failed to parse body: a Value is not Base64");
    op.value = ei_bytes_of_buf(&value);
    good = good && add_operation(c, &op);
    ei_buf_release(&value);
    return good;
}

void ei_consul_txn(const struct ei_consul_call *c) {
    json_object *list = ei_consul_parse(c->request->body.data, c->request->body.len);
    size_t count = ei_consul_length(list);
    ei_consul_submit(c, EI_CONSUL_OP_TXN, NULL);
    bool good = json_object_is_type(list, json_type_array) ||
                ei_consul_fail(c->out, 400, "Failed to parse body: it is no JSON array");
    if (count > EI_CONSUL_TXN_OPS_MAX)
        good = ei_consul_fail(c->out, 413, "Transaction contains too many operations (%zu > %d)",
                              count, EI_CONSUL_TXN_OPS_MAX);
    for (size_t i = 0; good && i < count; i++)
        good = add_txn_operation(c, json_object_array_get_idx(list, i));
    json_object_put(list);
}

/* ---- applying ---- */

enum outcome { DONE, REFUSED, FAILED }; /* outside of a transaction: true, false, an error */

struct run {
    const struct ei_consul_change *change;
    struct ei_buf results, why;
    bool writes;
};

static enum outcome refuse(struct run *r, enum outcome outcome, const char *before,
                           struct ei_bytes name, const char *after) {
    ei_buf_puts(&r->why, before);
    ei_buf_json_string(&r->why, name.data, name.len);
    ei_buf_puts(&r->why, after);
    return outcome;
}

static enum outcome report(struct run *r, const struct ei_mvcc_version *v, bool with_value) {
    if (r->results.len > 2 * (size_t)EI_MVCC_BYTES_MAX)
        return refuse(r, FAILED, "the results exceed 512 MiB at ", v->key->name, "");
    ei_buf_puts(&r->results, r->results.len > 0 ? ",{\"KV\":" : "{\"KV\":");
    put_entry(holder_of(r->change->state->registry, v), v, with_value, &r->results);
    ei_buf_putc(&r->results, '}');
    return DONE;
}

static int64_t session_number(const struct run *r, const char *id) {
    const struct ei_consul_entry *session =
        ei_consul_find(r->change->state->registry, EI_CONSUL_SESSION, "", id);
    return session != NULL ? (int64_t)session->created : -1;
}

static enum outcome lock(struct run *r, const struct operation *op, struct ei_mvcc_attributes *a,
                         const struct ei_mvcc_version *old) {
    int64_t session = session_number(r, op->session);
    char *key = ei_strndup(op->key.data, op->key.len);
    const struct ei_consul_entry *delay =
        ei_consul_find(r->change->state->registry, EI_CONSUL_DELAY, "", key);
    free(key);
    if (op->verb == LOCK && delay && ei_consul_int(delay->doc, "Until") > r->change->now_ms)
        return refuse(r, REFUSED, "failed to lock key ", op->key, " due to lock delay");
    if (op->session[0] == '\0') {
        ei_buf_puts(&r->why, "missing session");
        return FAILED;
    }
    if (op->verb == UNLOCK && a->session != session)
        return refuse(r, REFUSED, "failed to unlock key ", op->key,
                      ", lock isn't held, or is held by another session");
    if (session < 0)
        return refuse(r, FAILED, "invalid session ", ei_bytes_of_text(op->session), "");
    if (a->session != 0 && a->session != session)
        return refuse(r, REFUSED, "failed to lock key ", op->key, ", lock is already held");
    a->lock_index = (old != NULL ? old->attributes.lock_index : 0) + (a->session == 0);
    a->session = op->verb == LOCK ? session : 0;
    return DONE;
}

static enum outcome set(struct run *r, const struct operation *op,
                        const struct ei_mvcc_version *old) {
    struct ei_mvcc *s = r->change->state->keys;
    struct ei_mvcc_attributes a = {.session = old ? old->attributes.session : 0,
                                   .flags = op->flags};
    if (op->verb == CAS && op->index != (old != NULL ? (uint64_t)old->modified : 0))
        return refuse(r, REFUSED, "failed to set key ", op->key, ", index is stale");
    enum outcome outcome = op->verb >= LOCK ? lock(r, op, &a, old) : DONE;
    if (outcome != DONE)
        return outcome;
    if (old != NULL && memcmp(&a, &old->attributes, sizeof a) == 0 &&
        ei_bytes_compare(op->value, ei_mvcc_value(old)) == 0)
        return report(r, old, false);
    size_t len = op->value.len;
    if (!ei_mvcc_has_room(s, old == NULL, old ? len - EI_MIN(len, old->len) : op->key.len + len))
        return refuse(r, FAILED, "failed to set key ", op->key,
                      ", the key space is full, at 1,000,000 keys or 256 MiB");
    return report(r, ei_mvcc_put(s, op->key, op->value, &a, r->change->user), false);
}

static enum outcome walk_tree(struct run *r, const struct operation *op) {
    struct ei_mvcc *s = r->change->state->keys;
    struct ei_buf end = {0};
    const struct ei_mvcc_range range = ei_mvcc_prefix(op->key, &end);
    enum outcome outcome = DONE;
    for (struct ei_mvcc_key *k = ei_mvcc_first(s, &range); k && outcome == DONE;
         k = ei_mvcc_next(k, &range)) {
        if (ei_mvcc_at(k, EI_MVCC_LATEST) == NULL)
            continue;
        if (op->verb == DELETE_TREE)
            ei_mvcc_delete(s, k);
        else
            outcome = report(r, k->latest, true);
    }
    ei_buf_release(&end);
    return outcome;
}

/* The verbs that read or check one key. */
static enum outcome inspect(struct run *r, const struct operation *op,
                            const struct ei_mvcc_version *v) {
    if (op->verb == CHECK_NOT_EXISTS)
        return v == NULL ? DONE : refuse(r, REFUSED, "key ", op->key, " exists");
    if (v == NULL)
        return refuse(r, REFUSED,
                      op->verb == GET           ? "key "
                      : op->verb == CHECK_INDEX ? "failed to check index, key "
                                                : "failed to check session, key ",
                      op->key, " doesn't exist");
    const struct ei_consul_entry *holder =
        ei_map_get_u64(&r->change->state->registry->sessions, (uint64_t)v->attributes.session);
    const char *session = holder != NULL ? holder->id : "";
    if (op->verb == CHECK_INDEX && op->index != (uint64_t)v->modified) {
        (void)refuse(r, REFUSED, "failed index check for key ", op->key, ", current modify index ");
        ei_buf_printf(&r->why, "%" PRId64 " != %" PRIu64, v->modified, op->index);
        return REFUSED;
    }
    if (op->verb == CHECK_SESSION && strcmp(session, op->session) != 0) {
        (void)refuse(r, REFUSED, "failed session check for key ", op->key, ", current session ");
        ei_buf_printf(&r->why, "\"%s\"", session);
        return refuse(r, REFUSED, " != ", ei_bytes_of_text(op->session), "");
    }
    return report(r, v, op->verb == GET);
}

static enum outcome operate(struct run *r, const struct operation *op) {
    const struct ei_mvcc_version *old = ei_mvcc_get(r->change->state->keys, op->key);
    bool stale = old != NULL && op->index != (uint64_t)old->modified;
    if (op->verb == DELETE_TREE || op->verb == GET_TREE)
        return walk_tree(r, op);
    if (op->key.len == 0)
        return refuse(r, FAILED, "invalid key ", op->key, "");
    if (op->verb <= UNLOCK)
        return set(r, op, old);
    if (op->verb == DELETE_CAS && stale)
        return refuse(r, REFUSED, "failed to delete key ", op->key, ", index is stale");
    if (op->verb < GET && old != NULL)
        ei_mvcc_delete(r->change->state->keys, old->key);
    if (op->verb < GET)
        return DONE;
    return inspect(r, op, old);
}

static struct ei_bytes bytes_of(struct ei_pb m, uint32_t field) {
    struct ei_pb body = ei_pb_message(m, field);
    return (struct ei_bytes){body.at != NULL ? (const char *)body.at : "", ei_pb_len(body)};
}

static enum outcome run_operation(struct run *r, struct ei_pb m) {
    struct ei_bytes id = bytes_of(m, OP_SESSION);
    char *session = ei_strndup(id.data, id.len);
    const struct operation op = {(enum verb)(ei_pb_number(m, OP_VERB, 0) % VERB_COUNT),
                                 bytes_of(m, OP_KEY),
                                 bytes_of(m, OP_VALUE),
                                 ei_pb_number(m, OP_FLAGS, 0),
                                 ei_pb_number(m, OP_INDEX, 0),
                                 session};
    ei_buf_clear(&r->why);
    r->writes |= op.verb < GET;
    enum outcome outcome = operate(r, &op);
    free(session);
    return outcome;
}

void ei_consul_kv_apply(const struct ei_consul_change *change, struct ei_pb command, bool is_txn) {
    struct ei_consul_response *out = change->out;
    struct run r = {.change = change};
    struct ei_buf errors = {0};
    struct ei_pb_field f;
    enum outcome outcome = DONE;
    for (size_t i = 0; ei_pb_next(&command, &f); i += f.number == EI_COMMAND_KV_OP) {
        if (f.number != EI_COMMAND_KV_OP || (outcome = run_operation(&r, f.body)) == DONE)
            continue;
        ei_buf_printf(&errors, "%s{\"OpIndex\":%zu,\"What\":", errors.len > 0 ? "," : "", i);
        ei_buf_json_string(&errors, r.why.data, r.why.len);
        ei_buf_putc(&errors, '}');
    }
    if (errors.len > 0)
        ei_mvcc_rollback(change->state->keys);
    ei_mvcc_commit(change->state->keys);
    const char *more =
        r.writes ? ""
                 : ",\"Index\":0,\"LastContact\":0,\"KnownLeader\":true,\"ConsistencyLevel\":\"\"";
    out->status = is_txn && errors.len > 0 ? 409 : 200;
    out->type = "application/json";
    if (!is_txn && outcome == FAILED)
        (void)ei_consul_fail(out, 500, "%s", r.why.data);
    else if (!is_txn)
        ei_buf_puts(&out->body, outcome == DONE ? "true" : "false");
    else if (errors.len > 0)
        ei_buf_printf(&out->body, "{\"Results\":null,\"Errors\":[%s]%s}", errors.data, more);
    else
        ei_buf_printf(&out->body, "{\"Results\":[%s],\"Errors\":null%s}",
                      r.results.len > 0 ? r.results.data : "", more);
    ei_buf_release(&errors);
    ei_buf_release(&r.results);
    ei_buf_release(&r.why);
}
