/* The Thrift API of the Hive metastore: the calls that versions 2.3 to 4 have in common. */
#include "sql/query/catalog/metastore/metastore.h"

#include "foundation/base/mem.h"
#include "sql/catalog/hive_wire.h"
#include "storage/connector/address.h"
#include "storage/connector/hosts.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#define DEFAULT_PORT 9083
#define SILENT_MS 120000
#define READ_BYTES 65536
#define BATCH_NAMES 300
#define FIRST_LOCK_PAUSE_US 20000
#define LOCK_PAUSE_US_MAX 900000 /* each look costs the metastore a transaction */

enum { LOCK_EXCLUSIVE = 3, LOCK_ON_TABLE = 2, LOCK_ACQUIRED = 1, LOCK_WAITING = 2 };

/* clang-format off */
#define FIELDS(...) (const struct ei_hive_field[]){__VA_ARGS__, {0}}
#define STRING(id, name) {id, name, EI_TBINARY_STRING}
#define STRUCT(id, name, fields) {id, name, EI_TBINARY_STRUCT, fields}
#define INNER(id, ...) STRUCT(id, "", FIELDS(__VA_ARGS__))
#define LIST(id, name, fields) {id, name, EI_TBINARY_LIST, fields}
#define DATABASE STRING(1, "DatabaseName")
#define LOCK_ID {1, "Lock", EI_TBINARY_I64}

static const struct method {
    const char *operation, *name;
    /* A letter for each exception, by its id: Not found, Exists, Invalid, or MetaException. */
    const char *exceptions;
    const struct ei_hive_field *arguments, *result;
} METHODS[] = {
    {"GetDatabase", "get_database", "NM", FIELDS(STRING(1, "Name")), FIELDS(STRUCT(0, "Database", EI_HIVE_DATABASE))},
    {"GetDatabases", "get_all_databases", "M", NULL, FIELDS(LIST(0, "DatabaseList", NULL))},
    {"CreateDatabase", "create_database", "EIM", FIELDS(STRUCT(1, "DatabaseInput", EI_HIVE_DATABASE))},
    {"UpdateDatabase", "alter_database", "MN", FIELDS(STRING(1, "Name"), STRUCT(2, "DatabaseInput", EI_HIVE_DATABASE))},
    {"DeleteDatabase", "drop_database", "NIM", FIELDS(STRING(1, "Name"))},
    {"GetTable", "get_table_req", "MN", FIELDS(INNER(1, DATABASE, STRING(2, "Name"))),
     FIELDS(INNER(0, STRUCT(1, "Table", EI_HIVE_TABLE)))},
    {"GetTableNames", "get_all_tables", "M", FIELDS(DATABASE), FIELDS(LIST(0, "Names", NULL))},
    {"GetTables", "get_table_objects_by_name_req", "MIN", FIELDS(INNER(1, DATABASE, LIST(2, "Names", NULL))),
     FIELDS(INNER(0, LIST(1, "TableList", EI_HIVE_TABLE)))},
    {"CreateTable", "create_table", "EIMN", FIELDS(STRUCT(1, "TableInput", EI_HIVE_TABLE))},
    {"UpdateTable", "alter_table_with_environment_context", "IM",
     FIELDS(DATABASE, STRING(2, "Name"), STRUCT(3, "TableInput", EI_HIVE_TABLE), INNER(4, {1, "Hive.Context", EI_TBINARY_MAP}))},
    {"DeleteTable", "drop_table", "NM", FIELDS(DATABASE, STRING(2, "Name"), {3, "Hive.DeleteData", EI_TBINARY_BOOL})},
    {"GetPartitionNames", "get_partition_names", "MM", FIELDS(DATABASE, STRING(2, "TableName")), FIELDS(LIST(0, "Names", NULL))},
    {"GetPartitions", "get_partitions_by_names", "MN", FIELDS(DATABASE, STRING(2, "TableName"), LIST(3, "Names", NULL)),
     FIELDS(LIST(0, "Partitions", EI_HIVE_PARTITION))},
    {"BatchCreatePartition", "add_partitions_req", "IEM",
     FIELDS(INNER(1, DATABASE, STRING(2, "TableName"), LIST(3, "PartitionInputList", EI_HIVE_PARTITION),
                  {4, "Hive.IfNotExists", EI_TBINARY_BOOL}))},
    {"DeletePartition", "drop_partition", "NM", FIELDS(DATABASE, STRING(2, "TableName"), LIST(3, "PartitionValues", NULL))},
    {"SetUser", "set_ugi", "I", FIELDS(STRING(1, "User"), LIST(2, "Groups", NULL))},
    {"Lock", "lock", "II",
     FIELDS(INNER(1, LIST(1, "Components", FIELDS({1, "Type", EI_TBINARY_I32}, {2, "Level", EI_TBINARY_I32},
                                                  STRING(3, "DatabaseName"), STRING(4, "Name"))),
                  STRING(3, "User"), STRING(4, "Host"))),
     FIELDS(INNER(0, LOCK_ID, {2, "State", EI_TBINARY_I32}))},
    {"GetLock", "check_lock", "III", FIELDS(INNER(1, LOCK_ID)), FIELDS(INNER(0, LOCK_ID, {2, "State", EI_TBINARY_I32}))},
    {"Unlock", "unlock", "NI", FIELDS(INNER(1, LOCK_ID))},
};
/* clang-format on */

/* ---- the connection ---- */

static bool is_ready(int fd, short events) {
    int n;
    do
        n = poll(&(struct pollfd){fd, events, 0}, 1, SILENT_MS);
    while (n < 0 && errno == EINTR);
    errno = n == 0 ? ETIMEDOUT : errno;
    return n > 0;
}

static int receive(void *data, struct ei_buf *bytes, struct ei_error *e) {
    int fd = *(const int *)data;
    (void)ei_buf_reserve(bytes, READ_BYTES);
    ssize_t n = is_ready(fd, POLLIN) ? read(fd, bytes->data + bytes->len, READ_BYTES) : -1;
    if (n < 0)
        return ei_fail_errno(e, EI_IO, errno, "no answer from the metastore");
    bytes->len += (size_t)n;
    return n > 0 ? 0 : ei_fail(e, EI_IO, "the metastore has closed the connection");
}

static int transmit(int fd, const struct ei_tbinary_message *m, struct ei_error *e) {
    struct ei_buf bytes = {0};
    ssize_t n = 0;
    ei_tbinary_write_message(m, &bytes);
    for (size_t sent = 0; n >= 0 && sent < bytes.len; sent += (size_t)n)
        n = is_ready(fd, POLLOUT) ? send(fd, bytes.data + sent, bytes.len - sent, MSG_NOSIGNAL)
                                  : -1;
    int rc = n < 0 ? ei_fail_errno(e, EI_IO, errno, "cannot send to the metastore") : 0;
    ei_buf_release(&bytes);
    return rc;
}

/* A MetaException may come after the change was made. */
static int check_reply(const struct method *m, const struct ei_tbinary_message *reply,
                       struct ei_error *e) {
    const struct ei_tbinary *failure = reply->kind != EI_TBINARY_REPLY ? &reply->body : NULL;
    char kind = 'M';
    for (size_t i = 0; failure == NULL && i < reply->body.count; i++) {
        const struct ei_tbinary *field = &reply->body.items[i];
        failure = field->id != 0 ? field : NULL;
        if (field->id > 0 && (size_t)field->id <= strlen(m->exceptions))
            kind = m->exceptions[field->id - 1];
    }
    if (failure == NULL)
        return 0;
    const struct ei_tbinary *message = ei_tbinary_member(failure, 1, EI_TBINARY_STRING);
    const char *text = message != NULL ? message->text : "it gives no reason";
    (void)ei_fail(e,
                  kind == 'N'   ? EI_NOT_FOUND
                  : kind == 'E' ? EI_EXISTS
                                : EI_INVALID,
                  "the metastore refuses %s: %.*s", m->name,
                  (int)EI_MIN(strcspn(text, "\n"), (size_t)400), text);
    return kind == 'M' ? 1 : -1;
}

static int exchange(struct ei_external *x, const char *operation, json_object *request,
                    json_object **reply, struct ei_error *e) {
    static const struct ei_hive_field NONE[] = {{0}};
    const struct method *m = METHODS;
    struct ei_arena arena = {0};
    while (strcmp(m->operation, operation) != 0)
        m++;
    struct ei_tbinary_message message = {
        EI_TBINARY_CALL, m->name, 0,
        ei_hive_to_thrift(&arena, m->arguments != NULL ? m->arguments : NONE, request)};
    struct ei_tbinary_input input = {.more = receive, .data = &x->socket};
    int rc = transmit(x->socket, &message, e) != 0
                 ? -1
                 : ei_tbinary_read_message(&arena, &input, &message, e) != 1;
    if (rc != 0) {
        (void)close(x->socket);
        x->socket = -1;
    } else if ((rc = check_reply(m, &message, e)) == 0 && m->result != NULL) {
        *reply = ei_external_hold(x, ei_hive_from_thrift(m->result, &message.body));
    }
    ei_buf_release(&input.bytes);
    ei_arena_release(&arena);
    return rc > 0 && strncmp(operation, "Get", 3) == 0 ? -1 : rc;
}

/* The first of the addresses that answers. */
static int connect_any(struct ei_external *x, struct ei_error *e) {
    char *rest = ei_arena_strdup(x->arena, ei_external_setting(x, "uri", ""));
    json_object *request = ei_external_object(x), *reply;
    ei_doc_set_text(request, "User", ei_metastore_user(x));
    ei_doc_set(request, "Groups", json_object_new_array());
    while (x->socket < 0 && rest != NULL) {
        const char *one = strsep(&rest, ","), *slashes = strstr(one, "://");
        struct ei_endpoint at;
        one = ei_catalog_path(x->arena, slashes != NULL ? slashes + 3 : one);
        if (one == NULL || !ei_endpoint_next(&one, DEFAULT_PORT, &at))
            return ei_fail(e, EI_INVALID,
                           "the address of a metastore must look like thrift://host:9083");
        if ((x->socket = ei_hosts_connect(x->hosts, at.host, at.port, e)) >= 0 &&
            exchange(x, "SetUser", request, &reply, e) != 0)
            (void)ei_wrap(
                e, "%s:%u is no metastore, or needs Kerberos or TLS, which are not supported",
                at.host, at.port);
    }
    return x->socket >= 0 ? 0 : -1;
}

/* ---- operations ---- */

/* Hive has no pages, so the names are fetched first. The request keeps them, and a token is a place
 * there. */
static int get_page(struct ei_external *x, const char *operation, const char *names,
                    json_object *request, json_object **reply, struct ei_error *e) {
    size_t first = strtoul(ei_doc_text(request, "NextToken"), NULL, 10);
    if (first == 0 && exchange(x, names, request, reply, e) != 0)
        return -1;
    if (first == 0)
        ei_doc_set(request, "AllNames", json_object_get(ei_doc_get(*reply, "Names")));
    size_t count = ei_doc_count(request, "AllNames"), end = EI_MIN(first + BATCH_NAMES, count);
    ei_doc_set(request, "Names", NULL);
    for (size_t i = first; i < end; i++)
        ei_doc_append(request, "Names", json_object_get(ei_doc_at(request, "AllNames", i)));
    int rc = first < end ? exchange(x, operation, request, reply, e) : 0;
    if (rc == 0 && end < count)
        ei_doc_set_text(*reply, "NextToken", ei_arena_printf(x->arena, "%zu", end));
    return rc;
}

int ei_hive_call(struct ei_external *x, const char *operation, json_object *request,
                 json_object **reply, struct ei_error *e) {
    *reply = NULL;
    if (x->socket < 0 && connect_any(x, e) != 0)
        return -1;
    if (strcmp(operation, "GetTables") == 0)
        return get_page(x, operation, "GetTableNames", request, reply, e);
    if (strcmp(operation, "GetPartitions") == 0)
        return get_page(x, operation, "GetPartitionNames", request, reply, e);
    EI_DOC_EACH(partition, request, "PartitionInputList") {
        ei_doc_carry(partition, request, "DatabaseName");
        ei_doc_carry(partition, request, "TableName");
    }
    return exchange(x, operation, request, reply, e);
}

int ei_hive_lock(struct ei_external *x, struct ei_table_name name, int64_t *lock,
                 struct ei_error *e) {
    int64_t begin_us = ei_now_us(),
            patience_ms = strtoll(ei_external_setting(x, "lock-timeout-ms", "180000"), NULL, 10);
    json_object *request = ei_external_object(x), *table = json_object_new_object(), *reply;
    ei_doc_set_int(table, "Type", LOCK_EXCLUSIVE);
    ei_doc_set_int(table, "Level", LOCK_ON_TABLE);
    ei_doc_set_text(table, "DatabaseName", ei_arena_lower(x->arena, name.database));
    ei_doc_set_text(table, "Name", ei_arena_lower(x->arena, name.name));
    ei_doc_append(request, "Components", table);
    ei_doc_set_text(request, "User", ei_metastore_user(x));
    ei_doc_set_text(request, "Host", "eider");
    int rc = ei_hive_call(x, "Lock", request, &reply, e);
    ei_doc_set_int(request, "Lock", *lock = ei_doc_int(reply, "Lock", -1));
    unsigned pause_us = FIRST_LOCK_PAUSE_US;
    while (rc == 0 && ei_doc_int(reply, "State", 0) == LOCK_WAITING &&
           (ei_now_us() - begin_us) / 1000 < patience_ms) {
        (void)usleep(pause_us);
        pause_us = EI_MIN(pause_us + pause_us / 2, (unsigned)LOCK_PAUSE_US_MAX);
        rc = ei_hive_call(x, "GetLock", request, &reply, e);
    }
    if (rc == 0 && ei_doc_int(reply, "State", 0) != LOCK_ACQUIRED)
        return ei_fail(e, EI_TIMEOUT,
                       "another client holds the lock on %s.%s: Hive's SHOW LOCKS names it",
                       name.database, name.name);
    return rc == 0 ? 0 : -1;
}

void ei_hive_unlock(struct ei_external *x, int64_t lock) {
    json_object *request = ei_external_object(x), *reply;
    struct ei_error e;
    ei_doc_set_int(request, "Lock", lock);
    if (lock >= 0 && ei_hive_call(x, "Unlock", request, &reply, &e) != 0)
        ei_log(EI_LOG_WARN, "a lock in the catalog %s stays until it times out: %s", x->base.name,
               e.text);
}
