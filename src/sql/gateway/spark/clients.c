/* What Spark Connect keeps for a session beside the session itself. */
#include "foundation/base/hash.h"
#include "foundation/base/mem.h"
#include "sql/gateway/spark/streams.h"

#include <stdlib.h>
#include <string.h>

#define IDS_KEPT 4096

/* ---- recent ids ---- */

void ei_spark_ids_add(struct ei_spark_ids *ids, const char *id) {
    if (ids->newer.count == IDS_KEPT) {
        ei_map_release(&ids->older);
        *ids = (struct ei_spark_ids){.older = ids->newer};
    }
    (void)ei_map_put_u64(&ids->newer, ei_hash_bytes(id, strlen(id)), ids);
}

bool ei_spark_ids_have(const struct ei_spark_ids *ids, const char *id) {
    uint64_t key = ei_hash_bytes(id, strlen(id));
    return ei_map_get_u64(&ids->newer, key) != NULL || ei_map_get_u64(&ids->older, key) != NULL;
}

void ei_spark_ids_release(struct ei_spark_ids *ids) {
    ei_map_release(&ids->newer);
    ei_map_release(&ids->older);
}

/* ---- sessions ---- */

static void touch(void *data, int64_t now_us) {
    struct ei_spark_door *d = data;
    const struct ei_map *sessions = ei_spark_sessions(d->sessions);
    for (size_t i = 0; i < sessions->count; i++) {
        struct ei_spark_session *s = sessions->entries[i].value;
        s->holds_data = s->client->queries != NULL;
        if (ei_spark_streams_active(s))
            s->used_us = now_us;
    }
    ei_spark_operations_touch(d, now_us);
}

static void on_ending(void *data, struct ei_spark_session *s, bool expired) {
    struct ei_spark_door *d = data;
    if (expired)
        ei_spark_ids_add(&d->expired, s->id);
    ei_spark_streams_forget(s);
    ei_spark_operations_end(d, s->id);
    ei_spark_ids_release(&s->client->forgotten);
    free(s->client);
    s->client = NULL;
}

struct ei_spark_service *ei_spark_clients_open(struct ei_spark_door *d,
                                               const struct ei_spark_door_options *o) {
    return ei_spark_service_create(
        &(struct ei_spark_service_options){.loop = o->loop,
                                           .queries = o->queries,
                                           .gateway = ei_tls_name(o->tls),
                                           .host = o->host,
                                           .port = d->port,
                                           .touch = touch,
                                           .ending = on_ending,
                                           .data = d});
}

struct ei_spark_session *ei_spark_client_begin(struct ei_spark_door *d, const char *id,
                                               const char *user, struct ei_spark_fail *f) {
    struct ei_spark_session *s = ei_spark_session_begin(d->sessions, id, user, f);
    if (s == NULL)
        return NULL;
    s->client = ei_calloc(1, sizeof *s->client);
    ei_spark_uuid(s->client->server_id);
    return s;
}

void ei_spark_response_begin(struct ei_buf *m, const char *session, const char *server_id,
                             const char *operation, char id[EI_SPARK_UUID]) {
    ei_spark_uuid(id);
    ei_pb_put_text(m, PB_SESSION_ID, session);
    ei_pb_put_text(m, PB_RESPONSE_SERVER_ID, server_id);
    ei_pb_put_text(m, PB_RESPONSE_OPERATION, operation);
    ei_pb_put_text(m, PB_RESPONSE_ID, id);
}
