/* COPY ... (FORMAT jdbc): decides what becomes of the target and which columns go where.
 * connector/database/write.c has the protocol. */
#include "storage/source/remote/jdbc.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "storage/connector/fields.h"
#include "foundation/wire/sink.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DAY_MS INT64_C(86400000)
#define ID_MAX 200
#define MODES "append overwrite upsert error errorifexists ignore replace"
#define KEPT_TYPES                                                                                 \
    ": overwriting keeps the types of the table, so change the column or drop the table"

struct writing {
    struct ei_sink_plan *plan;
    struct ei_remote remote;
    struct ei_buf request;
    struct ei_jdbc_table table; /* no columns: it does not exist */
    const char *mode;
};

/* ---- types ---- */

/* DuckDB's types that databases lack, and what holds their values. */
static const struct {
    const char *names, *type, *in_postgresql;
} WIDER[] = {
    {"TINYINT", "TINYINT", "SMALLINT"},
    {"UTINYINT", "SMALLINT"},
    {"USMALLINT", "INTEGER"},
    {"UINTEGER", "BIGINT"},
    {"UBIGINT", "UBIGINT", "DECIMAL(20,0)"},
    {"HUGEINT UHUGEINT", "DECIMAL(38,0)"},
    {"TIMESTAMP_S TIMESTAMP_MS TIMESTAMP_NS", "TIMESTAMP"},
    {"UUID", "VARCHAR", "UUID"},
    {"JSON BIGNUM \"NULL\"", "VARCHAR"},
};

/* The type of a new column for such values. False: there is none. */
static bool new_type(const char *given, bool postgresql, struct ei_field_type *out) {
    size_t len = strlen(given);
    bool list = len > 2 && strcmp(given + len - 2, "[]") == 0;
    char *element = ei_strndup(given, len - (list ? 2 : 0));
    const char *type = strncmp(element, "ENUM(", 5) == 0 ? "VARCHAR" : element;
    for (size_t i = 0; i < EI_ARRAY_LEN(WIDER); i++)
        if (ei_word_in(element, WIDER[i].names))
            type = postgresql && WIDER[i].in_postgresql != NULL ? WIDER[i].in_postgresql
                                                                : WIDER[i].type;
    bool known = ei_field_type_parse(type, out) && !out->list && out->kind != EI_FIELD_HEADER;
    out->list = list;
    free(element);
    return known && (postgresql || !list);
}

/* Can the column take such values as they are? One that is too large is still an error. */
static bool holds(struct ei_field_type column, struct ei_field_type value) {
    bool integer = value.kind >= EI_FIELD_TINYINT && value.kind <= EI_FIELD_UBIGINT;
    if (column.list != value.list)
        return false;
    switch (column.kind) {
    case EI_FIELD_TINYINT:
        return integer || value.kind == EI_FIELD_BOOLEAN;
    case EI_FIELD_SMALLINT:
    case EI_FIELD_INTEGER:
    case EI_FIELD_BIGINT:
    case EI_FIELD_UBIGINT:
        return integer || (value.kind == EI_FIELD_DECIMAL && value.scale == 0);
    case EI_FIELD_DECIMAL:
        return integer || (value.kind == EI_FIELD_DECIMAL && value.scale <= column.scale);
    case EI_FIELD_DOUBLE:
        return value.kind == EI_FIELD_FLOAT || value.kind == EI_FIELD_DOUBLE;
    case EI_FIELD_TIMESTAMP:
    case EI_FIELD_TIMESTAMPTZ:
        return value.kind == EI_FIELD_TIMESTAMP || value.kind == EI_FIELD_TIMESTAMPTZ;
    case EI_FIELD_UUID:
    case EI_FIELD_INTERVAL:
        return value.kind == column.kind || value.kind == EI_FIELD_TEXT;
    default:
        return value.kind == column.kind;
    }
}

/* ---- columns ---- */

static void add_output(struct writing *w, size_t i, const struct ei_jdbc_column *c,
                       const char *definition) {
    const char *given = w->plan->columns[i].type;
    struct ei_buf sql = {0};
    if (strcmp(given, c->type) == 0 || strstr(c->type, "[]") != NULL) {
        ei_buf_printf(&sql, "CAST(c%zu AS %s)", i, c->type);
    } else if (strcmp(given, "VARCHAR") == 0 && strcmp(c->type, "BLOB") == 0) {
        ei_buf_printf(&sql, "encode(c%zu)", i);
    } else {
        char *message =
            ei_asprintf("[FAILED_JDBC.UNCLASSIFIED] column %s is %s, and cannot take the value ",
                        c->name, c->type);
        ei_buf_printf(&sql,
                      "CAST(coalesce(TRY_CAST(c%zu AS %s), CASE WHEN c%zu IS NOT NULL THEN error(",
                      i, c->type, i);
        ei_buf_sql_string(&sql, message);
        ei_buf_printf(&sql, " || left(CAST(c%zu AS VARCHAR), 100) || '%s') END) AS %s)", i,
                      ei_pairs_is(&w->request, "action", "overwrite") ? KEPT_TYPES : "", c->type);
        free(message);
    }
    ei_remote_add_column(w->plan->target, c->name, c->type, c->type, sql.data);
    ei_pairs_add(&w->request, "cast", c->cast);
    ei_pairs_add(&w->request, "definition", definition);
    ei_buf_release(&sql);
}

static bool is_output(const struct writing *w, const char *name) {
    for (size_t i = 0; i < w->plan->target->n_columns; i++)
        if (strcasecmp(w->plan->target->columns[i]->name, name) == 0)
            return true;
    return false;
}

static int add_new_column(struct writing *w, size_t i, const struct ei_buf *chosen,
                          struct ei_error *e) {
    const struct ei_sink_column *c = &w->plan->columns[i];
    const char *wanted = ei_pairs_get(chosen, c->name, c->type);
    bool has_length = strcasestr(wanted, "CHAR(") != NULL && wanted != c->type;
    struct ei_field_type type;
    struct ei_buf text = {0};
    if (is_output(w, c->name))
        return ei_fail(e, EI_INVALID, "the query has two columns named %s", c->name);
    if (!new_type(has_length ? "VARCHAR" : wanted, w->remote.is_postgresql, &type))
        return ei_fail(
            e, EI_UNSUPPORTED,
            "column %s has the type %s, which the database lacks: cast it, or use to_json", c->name,
            wanted);
    const char *definition = has_length ? wanted : "";
    if (type.kind == EI_FIELD_TIMESTAMPTZ && ei_pairs_number(&w->table.reply, "session_clock", 0)) {
        type.kind = EI_FIELD_TIMESTAMP;
        definition = "TIMESTAMP(6)";
    }
    ei_field_type_print(type, &text);
    add_output(w, i, &(struct ei_jdbc_column){c->name, text.data, .cast = ""}, definition);
    ei_buf_release(&text);
    return 0;
}

static int add_new_columns(struct writing *w, struct ei_error *e) {
    struct ei_buf chosen = {0};
    int rc = ei_jdbc_parse_types("createTableColumnTypes",
                                 ei_pairs_get(&w->remote.options, "createTableColumnTypes", ""),
                                 true, &chosen, e);
    for (size_t i = 0; rc == 0 && i < w->plan->column_count; i++)
        rc = add_new_column(w, i, &chosen, e);
    for (struct ei_pair p = {0}; rc == 0 && ei_pairs_next(&chosen, &p);)
        if (!is_output(w, p.key))
            rc =
                ei_fail(e, EI_INVALID, "createTableColumnTypes names the unknown column %s", p.key);
    ei_buf_release(&chosen);
    return rc;
}

/* By the names of the query; for INSERT by position, or by its list of columns. */
static int map_columns(struct writing *w, struct ei_error *e) {
    const struct ei_buf *options = &w->remote.options;
    bool by_position = ei_pairs_is(options, "byPosition", "true");
    size_t listed = 0, count = w->plan->column_count;
    struct ei_pair into = {0};
    for (struct ei_pair p = {0}; ei_pairs_find(options, "into", &p);)
        listed++;
    size_t needed = listed > 0 ? listed : by_position ? w->table.count : count;
    if (count != needed)
        return ei_fail(e, EI_INVALID, "the query has %zu columns, but %zu are needed", count,
                       needed);
    for (size_t i = 0; i < count; i++) {
        const char *name = ei_pairs_find(options, "into", &into) ? into.value
                           : by_position                         ? w->table.columns[i].name
                                                                 : w->plan->columns[i].name;
        const struct ei_jdbc_column *c = ei_jdbc_find(&w->table, name);
        if (c == NULL || is_output(w, c->name))
            return ei_fail(e, EI_INVALID, "%s column %s",
                           c == NULL ? "the table has no" : "the query has twice the", name);
        add_output(w, i, c, "");
    }
    return 0;
}

/* Spark's overwrite makes the table anew. That of COPY keeps it, with its indexes, unless the
 * columns differ. */
static bool keeps_table(const struct writing *w) {
    const struct ei_buf *options = &w->remote.options;
    if (ei_pairs_is(options, "truncate", "true"))
        return true;
    if (ei_pairs_is(options, "sparkTypes", "true"))
        return false;
    bool same = w->plan->column_count == w->table.count &&
                ei_pairs_get(options, "createTableColumnTypes", NULL) == NULL &&
                ei_pairs_get(options, "createTableOptions", NULL) == NULL;
    for (size_t i = 0; same && i < w->table.count; i++) {
        const struct ei_jdbc_column *c = ei_jdbc_find(&w->table, w->plan->columns[i].name);
        struct ei_field_type column, value;
        same =
            c != NULL && ei_field_type_parse(c->type, &column) &&
            new_type(w->plan->columns[i].type, w->remote.is_postgresql, &value) &&
            (holds(column, value) || (value.kind == EI_FIELD_DECIMAL && c->expression[0] == '(' &&
                                      strcmp(c->cast, "numeric") == 0));
    }
    return same;
}

/* ---- the write ---- */

/* NULL and *e; "": there is nothing to do. */
static const char *choose_action(const struct writing *w, struct ei_error *e) {
    const struct ei_buf *options = &w->remote.options;
    bool inserts = ei_pairs_get(options, "byPosition", NULL) != NULL;
    if (w->table.count == 0 && inserts)
        return ei_fail(e, EI_NOT_FOUND, "there is no such table: use CREATE TABLE ... AS"), NULL;
    if (w->table.count == 0)
        return ei_word_in(w->mode, "replace overwrite") ? "replace" : "create";
    if (ei_word_in(w->mode, "error errorifexists"))
        return ei_fail_as(e, EI_EXISTS, EI_CONDITION_THERE,
                          "the table already exists: append to it, or overwrite it"),
               NULL;
    if (ei_word_in(w->mode, "append upsert"))
        return "append";
    if (strcasecmp(w->mode, "ignore") == 0)
        return "";
    return strcasecmp(w->mode, "overwrite") == 0 && (inserts || keeps_table(w)) ? "overwrite"
                                                                                : "replace";
}

static int add_keys(struct writing *w, bool creates, struct ei_error *e) {
    const char *p = ei_pairs_get(&w->remote.options, "upsertKeys", "");
    const Eider__V1__TableInput *target = w->plan->target;
    bool upsert = p[0] != '\0' || strcasecmp(w->mode, "upsert") == 0;
    if (upsert && creates && p[0] == '\0')
        return ei_fail(e, EI_INVALID,
                       "an upsert that creates its table needs the option upsertKeys");
    ei_pairs_add_number(&w->request, "upsert", upsert);
    for (size_t n; *(p += strspn(p, ", ")) != '\0'; p += n) {
        size_t i = 0, len = n = strcspn(p, ",");
        while (p[len - 1] == ' ')
            len--;
        while (i < target->n_columns && (strlen(target->columns[i]->name) != len ||
                                         strncasecmp(target->columns[i]->name, p, len) != 0))
            i++;
        if (i == target->n_columns)
            return ei_fail(e, EI_INVALID, "upsertKeys names %.*s, which is not written", (int)len,
                           p);
        ei_pairs_add(&w->request, "key", target->columns[i]->name);
    }
    return 0;
}

static int add_identity(struct writing *w, struct ei_error *e) {
    const char *own = ei_pairs_get(&w->remote.options, "transactionId", NULL);
    ei_pairs_add_number(&w->request, "needs_id", own != NULL);
    /* A batch that replaces all rows can be repeated without harm. */
    if (own == NULL && ei_word_in(ei_pairs_get(&w->request, "action", ""), "append create"))
        own = ei_pairs_get(&w->remote.options, "streamBatch", NULL);
    if (own != NULL && strlen(own) > ID_MAX)
        return ei_fail(e, EI_LIMIT, "transactionId can have at most %d bytes", ID_MAX);
    char *token = ei_asprintf("%" PRId64 "_%s", ei_unix_ms() / DAY_MS, w->plan->token);
    char *id =
        own != NULL ? ei_asprintf("%s:%s", ei_pairs_get(&w->request, "table", ""), own) : NULL;
    ei_pairs_add(&w->request, "token", token);
    ei_pairs_add(&w->request, "id", id != NULL ? id : token);
    free(token);
    free(id);
    return 0;
}

/* The connector answers with the upsert's key, unless the options have named it. */
static int stage(struct writing *w, struct ei_error *e) {
    struct ei_buf request = {0}, reply = {0};
    bool named = ei_pairs_get(&w->request, "key", NULL) != NULL;
    ei_remote_add_pairs(w->plan->target, &w->request);
    ei_input_add_option(w->plan->target, "_settings", w->remote.settings);
    ei_remote_request(w->plan->target, NULL, 0, &request);
    int rc = ei_remote_call(&w->remote, "begin", &request, &reply, e);
    for (struct ei_pair p = {0}; rc == 0 && !named && ei_pairs_find(&reply, "key", &p);)
        ei_input_add_option(w->plan->target, "key", p.value);
    for (struct ei_pair p = {0}; rc == 0 && ei_pairs_next(&reply, &p);)
        if (ei_word_in(p.key, "commits direct partial"))
            ei_input_add_option(w->plan->target, p.key, p.value);
    if (rc == 0 && ei_pairs_number(&reply, "direct", 0) != 0) {
        ei_input_add_option(w->plan->target, EI_SINK_ONCE, "true");
        ei_input_add_option(w->plan->target, "_even_if_empty", "true");
    }
    w->plan->skip = rc == 0 && ei_pairs_number(&reply, "committed", 0) != 0;
    ei_buf_release(&request);
    ei_buf_release(&reply);
    return rc;
}

static int plan_write(struct writing *w, struct ei_error *e) {
    const struct ei_buf *options = &w->remote.options;
    w->mode = ei_pairs_get(options, "mode", "append");
    if (!ei_word_in(w->mode, MODES))
        return ei_fail(e, EI_INVALID,
                       "mode must be append, overwrite, upsert, replace, error or ignore");
    if (ei_pairs_get(&w->request, "table", NULL) == NULL)
        return ei_fail(e, EI_INVALID, "the option dbtable must be the name of a table");
    ei_pairs_add_number(&w->request, "writing", 1);
    if (ei_jdbc_describe(&w->remote, &w->request, NULL, &w->table, e) != 0)
        return -1;
    const char *action = choose_action(w, e);
    w->plan->skip = action != NULL && action[0] == '\0';
    if (action == NULL || w->plan->skip)
        return action == NULL ? -1 : 0;
    bool creates = ei_word_in(action, "create replace");
    bool only_adds = strcmp(action, "append") == 0 && strcasecmp(w->mode, "append") == 0 &&
                     ei_pairs_get(options, "upsertKeys", NULL) == NULL;
    if (!only_adds && ei_remote_require(&w->remote, w->plan->call, EI_REMOTE_CHANGE, e) != 0)
        return -1;
    ei_pairs_add(&w->request, "action", action);
    ei_pairs_copy(&w->request, options, "createTableOptions");
    ei_pairs_copy(&w->request, options, "tableComment");
    return (creates ? add_new_columns(w, e) : map_columns(w, e)) != 0 ||
                   add_keys(w, creates, e) != 0 || add_identity(w, e) != 0
               ? -1
               : stage(w, e);
}

static int begin(struct ei_sink_plan *plan, struct ei_error *e) {
    struct writing w = {plan};
    int rc = ei_jdbc_open(&w.remote, plan->c, plan->call, EI_REMOTE_INSERT, &w.request, e);
    if (rc == 0) {
        plan->label = ei_jdbc_label(&w.remote, &w.request);
        rc = plan_write(&w, e) == 0
                 ? 0
                 : ei_wrap_as(e, EI_CONDITION_JDBC, "cannot write to %s", plan->label);
    }
    ei_jdbc_table_release(&w.table);
    ei_buf_release(&w.request);
    ei_remote_release(&w.remote);
    return rc;
}

static int ask(const struct ei_connector_use *use, const char *operation,
               const Eider__V1__TableInput *target, const struct ei_buf *more, struct ei_error *e) {
    struct ei_buf request = {0};
    if (ei_sink_writes_once(target))
        return 0; /* nothing is staged */
    ei_remote_request(target, NULL, 0, &request);
    ei_buf_append(&request, more->data, more->len);
    int rc = ei_connector_call(use, operation, &request, NULL, e);
    ei_buf_release(&request);
    return rc;
}

static int commit(const struct ei_connector_use *use, const Eider__V1__TableInput *target,
                  const struct ei_buf *attempts, struct ei_error *e) {
    int rc = ask(use, "commit", target, attempts, e);
    if (rc != 0 &&
        e->code == EI_LOST) /* the connector process: another one finds out how far it got */
        rc = ask(use, "commit", target, attempts, e);
    return rc;
}

static int abort_write(const struct ei_connector_use *use, const Eider__V1__TableInput *target,
                       struct ei_error *e) {
    return ask(use, "abort", target, &(struct ei_buf){0}, e);
}

const struct ei_source_sink ei_jdbc_sink = {begin, commit, abort_write};
