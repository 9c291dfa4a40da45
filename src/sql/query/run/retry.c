/* A statement whose commit conflicts is planned and run again. A slow one would lose every time, so
 * it first asks the leader for a turn at its table. While one has the turn, the statements that
 * would conflict with it queue up too, at every gateway. */
#include "sql/query/run/query.h"

#include "foundation/base/mem.h"
#include "sql/query/catalog/master_calls.h"
#include "storage/table/transaction.h"

#include <stdlib.h>

#define CONFLICTS_MAX 1000 /* of one statement; each time another one has succeeded */

static const struct ei_transaction *transaction_of(const struct ei_query *q) {
    return q->prepared.write != NULL ? q->prepared.write->transaction : NULL;
}

/* The table whose rows it writes, or NULL. One with a log of its own goes by its directory, because
 * it may have several names or none. */
static const char *table_of(const struct ei_query *q) {
    if (transaction_of(q) != NULL)
        return transaction_of(q)->directory;
    if (q->rewrite.table != NULL)
        return q->rewrite.table;
    return q->prepared.write != NULL && q->prepared.definition != NULL ? q->prepared.definition->key
                                                                       : NULL;
}

/* Does even an append conflict with it? */
static bool replaces_table(const struct ei_query *q) {
    const struct ei_write *w = q->prepared.write;
    return w != NULL && (w->transaction != NULL ? w->transaction->reads : w->base == NULL);
}

static Eider__V1__TableTurn turn_message(const struct ei_query *q, Eider__V1__TurnKind kind) {
    Eider__V1__TableTurn m = EIDER__V1__TABLE_TURN__INIT;
    m.table = q->contended;
    m.ticket = (uintptr_t)q;
    m.kind = kind;
    return m;
}

/* If the leader is lost, the statement goes on without a turn until its next conflict. */
static void on_turn(void *data, const ProtobufCMessage *body, const struct ei_error *e) {
    struct ei_query *q = data;
    q->pending--;
    if (q->state == STATE_DONE)
        ei_query_maybe_free(q);
    else
        ei_query_list_catalog(q);
}

/* Masters that store no definitions know no turns either. */
static bool has_turns(const struct ei_query *q) {
    return q->contended != NULL && q->host->registered && q->host->stores_definitions;
}

static void take_turn(struct ei_query *q) {
    if (q->state == STATE_DONE) {
        ei_query_maybe_free(q);
        return;
    }
    if (q->contended == NULL)
        q->contended = ei_strdup(table_of(q));
    const Eider__V1__TableTurn m = turn_message(
        q, replaces_table(q) ? EIDER__V1__TURN_KIND__TURN_TABLE : EIDER__V1__TURN_KIND__TURN_ROWS);
    ei_query_forget_plan(q);
    ei_rewrite_release(&q->rewrite);
    if (!has_turns(q)) {
        ei_query_list_catalog(q);
        return;
    }
    q->state = STATE_QUEUED;
    q->pending++;
    ei_conn_call(q->host->master, &m.base, 0, on_turn, q);
}

static void abort_work(struct ei_query *q) {
    ei_write_abort(q->prepared.write);
}

/* Turns are only for fairness, so without an answer there is none. */
static Eider__V1__TurnKind turn_at_directory(struct ei_query *q, const char *directory) {
    Eider__V1__CatalogList request = EIDER__V1__CATALOG_LIST__INIT;
    request.scope = EIDER__V1__CATALOG_SCOPE__CATALOG_NAME;
    request.name = (char *)(uintptr_t)directory;
    request.brief = true; /* by name, that asks only for the turn */
    request.asker = q->catalog->asker;
    Eider__V1__CatalogListReply *reply =
        ei_master_call(q->host->calls, &request.base, &(struct ei_error){0});
    const Eider__V1__CatalogEntry *entry = ei_catalog_reply_find(reply, directory);
    Eider__V1__TurnKind turn = entry != NULL ? entry->turn : EIDER__V1__TURN_KIND__TURN_NONE;
    eider__v1__catalog_list_reply__free_unpacked(reply, NULL);
    return turn;
}

void ei_retry_find_turn(struct ei_query *q) {
    const char *table = table_of(q);
    if (transaction_of(q) != NULL) {
        q->turn = turn_at_directory(q, table);
        return;
    }
    const Eider__V1__CatalogEntry *entry =
        table != NULL ? ei_catalog_find(q->catalog, table) : NULL;
    q->turn = entry != NULL ? entry->turn : EIDER__V1__TURN_KIND__TURN_NONE;
}

bool ei_retry_wait_for_turn(struct ei_query *q) {
    const struct ei_transaction *t = transaction_of(q);
    bool appends = t != NULL
                       ? t->operation == EI_OPERATION_APPEND
                       : q->rewrite.table == NULL && q->writer.merges == NULL && !replaces_table(q);
    if (q->contended != NULL || q->detach || q->turn == EIDER__V1__TURN_KIND__TURN_NONE ||
        (appends && q->turn == EIDER__V1__TURN_KIND__TURN_ROWS))
        return false;
    if (q->writer.merges == NULL) {
        ei_query_lane(q, abort_work, take_turn);
        return true;
    }
    (void)ei_fail_as(&q->error, EI_STALE, EI_CONDITION_COMMIT_CONFLICT,
                     "another statement is changing table %s", table_of(q));
    ei_query_fail(q, &q->error);
    return true;
}

/* The files that a compaction names are gone after a conflict. */
bool ei_retry_conflict(struct ei_query *q, const struct ei_error *e) {
    if (e->condition != EI_CONDITION_COMMIT_CONFLICT || q->commits || q->detach || q->adopted ||
        q->writer.merges != NULL || ++q->conflicts > CONFLICTS_MAX)
        return false;
    q->number = 0; /* the client's numbers stand for the job that has failed */
    take_turn(q);
    return true;
}

void ei_retry_end(struct ei_query *q) {
    const Eider__V1__TableTurn m = turn_message(q, EIDER__V1__TURN_KIND__TURN_NONE);
    if (has_turns(q))
        ei_conn_send(q->host->master, &m.base);
    free(q->contended);
    q->contended = NULL;
}
