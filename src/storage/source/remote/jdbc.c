/* read_jdbc: a table or a query of MySQL or PostgreSQL, with the options of Spark's JDBC source.
 * The connector decides on types and on its own splits; each part of a split is a WHERE condition.
 */
#include "storage/source/remote/jdbc.h"

#include "foundation/base/condition.h"
#include "foundation/base/mem.h"
#include "storage/connector/fields.h"
#include "sql/runtime/types/type.h"
#include "sql/duck/zones.h"
#include "storage/connector/database/settings.h"
#include "storage/text/sql.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define PARTS_MAX 10000
#define UNKNOWN_ROWS 100000 /* of a query or a view: a guess, for the planner */
#define VALUE_BYTES 8
#define DAY_S 86400
#define HALF_YEAR_S (182 * DAY_S)

static const struct ei_remote_kind DATABASE = {
    false, "dbtable",
    "dbtable query prepareQuery anyCase predicate partitionColumn lowerBound upperBound "
    "numPartitions snapshot "
    "customSchema sessionInitStatement queryTimeout preferTimestampNTZ sparkTypes "
    "pushDownPredicate markLengths "
    "mode truncate cascadeTruncate upsertKeys transactionId byPosition into createTableOptions "
    "createTableColumnTypes tableComment streamBatch "
    /* These tune Spark's own reader and writer, and change no result. */
    "driver fetchsize batchsize isolationLevel pushDownAggregate pushDownLimit pushDownOffset "
    "pushDownTableSample pushDownJoin hint connectionProvider"};

/* ---- the table's name ---- */

static char *take_name(const char **p, bool folds) {
    struct ei_buf name = {0};
    char quote = **p == '"' || **p == '`' ? **p : '\0';
    const char *at = *p + (quote != '\0');
    for (; *at != '\0'; at++) {
        unsigned char c = (unsigned char)*at;
        if (quote != '\0' ? *at == quote && *++at != quote
                          : !isalnum(c) && !strchr("_$", c) && c < 128)
            break;
        ei_buf_putc(&name, quote == '\0' && folds ? (char)tolower(c) : *at);
    }
    if (name.len == 0 || (quote != '\0' && at[-1] != quote)) {
        ei_buf_release(&name);
        return NULL;
    }
    *p = at;
    return ei_buf_steal(&name);
}

/* False: the text is more than [schema.]table, or in PostgreSQL database.schema.table. */
static bool add_table_name(const char *p, bool is_postgresql, struct ei_buf *request) {
    static const char *const KEYS[] = {"table", "schema", "catalog"};
    char *names[EI_ARRAY_LEN(KEYS)] = {0};
    size_t count = 0, most = is_postgresql ? 3 : 2;
    p += strspn(p, " \t\n");
    while ((names[count++] = take_name(&p, is_postgresql)) != NULL && count < most && *p == '.')
        p++;
    bool plain = names[count - 1] != NULL && p[strspn(p, " \t\n")] == '\0';
    for (size_t i = 0; i < count; i++) {
        if (plain)
            ei_pairs_add(request, KEYS[count - 1 - i], names[i]);
        free(names[i]);
    }
    return plain;
}

static int add_relation(const struct ei_remote *r, struct ei_buf *request, struct ei_error *e) {
    const char *table = ei_pairs_get(&r->options, "dbtable", "");
    const char *query = ei_pairs_get(&r->options, "query", "");
    const char *prefix = ei_pairs_get(&r->options, "prepareQuery", ""); /* a WITH clause */
    size_t len = strlen(query);
    if ((table[0] == '\0') == (len == 0))
        return ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL,
                          "exactly one of the options dbtable and query is needed");
    if (len == 0 && prefix[0] == '\0' && add_table_name(table, r->is_postgresql, request))
        return 0;
    while (len > 0 && strchr("; \t\r\n", query[len - 1]) != NULL)
        len--;
    char *relation =
        table[0] != '\0' ? ei_strdup(table) : ei_asprintf("(%.*s\n) eider_query", (int)len, query);
    char *prefixed = ei_asprintf("(%s\nSELECT * FROM %s\n) eider_prepared", prefix, relation);
    ei_pairs_add(request, "relation", prefix[0] != '\0' ? prefixed : relation);
    free(prefixed);
    free(relation);
    return 0;
}

/* Does it have the machine's offsets, in summer and in winter? */
static bool is_machine_zone(const char *name) {
    struct ei_file_clock clock;
    if (ei_zones_clock(name, &clock, NULL) != 0)
        return false;
    for (int i = 0; i < 2; i++) {
        struct tm local;
        time_t at = (time_t)clock.now_seconds + (time_t)i * HALF_YEAR_S;
        if (localtime_r(&at, &local) == NULL || local.tm_gmtoff != ei_zone_offset(&clock.zone, at))
            return false;
    }
    return true;
}

/* The session's zone takes the place of the JVM's, which JDBC drivers use. */
static void add_session_zone(const char *zone, struct ei_buf *request) {
    if (zone != NULL)
        ei_pairs_add(request, "session_zone", ei_zones_full_name(zone));
    ei_pairs_add_number(request, "machine_zone", zone == NULL || is_machine_zone(zone));
}

int ei_jdbc_open_database(struct ei_remote *out, duckdb_connection c,
                          const struct ei_table_call *call, struct ei_error *e) {
    return ei_remote_open(out, &DATABASE, c, call, EI_REMOTE_READ, e);
}

int ei_jdbc_open(struct ei_remote *out, duckdb_connection c, const struct ei_table_call *call,
                 enum ei_remote_access access, struct ei_buf *request, struct ei_error *e) {
    static const char *const FLAGS[] = {"sparkTypes", "preferTimestampNTZ", "snapshot",
                                        "truncate",   "byPosition",         "pushDownPredicate",
                                        "anyCase",    "cascadeTruncate"};
    int64_t number;
    bool flag;
    if (ei_remote_open(out, &DATABASE, c, call, access, e) != 0 ||
        ei_pairs_count(&out->options, "queryTimeout", 0, &number, e) != 0)
        return -1;
    for (size_t i = 0; i < EI_ARRAY_LEN(FLAGS); i++) {
        if (ei_pairs_flag(&out->options, FLAGS[i], &flag, e) != 0)
            return -1;
        ei_pairs_copy(request, &out->options, FLAGS[i]);
    }
    /* It may be any statement, and run with all rights of the connection's account. */
    if (ei_pairs_get(&out->options, "sessionInitStatement", NULL) != NULL &&
        ei_remote_require(out, call, EI_REMOTE_CHANGE, e) != 0)
        return -1;
    ei_pairs_copy(request, &out->options, "sessionInitStatement");
    ei_pairs_copy(request, &out->options, "queryTimeout");
    if (ei_pairs_is(request, "sparkTypes", "true"))
        add_session_zone(call->remote->time_zone, request);
    return add_relation(out, request, e);
}

char *ei_jdbc_label(const struct ei_remote *r, const struct ei_buf *request) {
    const char *schema = ei_pairs_get(request, "schema", "");
    const char *table = ei_pairs_get(request, "table", NULL), *dot = schema[0] != '\0' ? "." : "";
    return table == NULL ? ei_asprintf("a query of %s", r->name)
           : r->is_named ? ei_asprintf("%s.%s%s%s", r->name, schema, dot, table)
                         : ei_asprintf("%s%s%s of %s", schema, dot, table, r->name);
}

/* ---- columns ---- */

struct ei_jdbc_column *ei_jdbc_find(const struct ei_jdbc_table *t, const char *name) {
    struct ei_jdbc_column *found = NULL;
    for (struct ei_jdbc_column *c = t->columns; c < t->columns + t->count; c++)
        if (strcmp(c->name, name) == 0 || (found == NULL && strcasecmp(c->name, name) == 0))
            found = c;
    return found;
}

void ei_jdbc_table_release(struct ei_jdbc_table *t) {
    ei_buf_release(&t->reply);
    free(t->columns);
}

static bool is_same_zone(const struct ei_zone *a, const struct ei_zone *b) {
    bool same = a->offset == b->offset && a->count == b->count;
    for (size_t i = 0; same && i < a->count; i++)
        same = a->changes[i].at == b->changes[i].at && a->changes[i].offset == b->changes[i].offset;
    return same;
}

/* MySQL's driver reads a DATETIME in that zone. The connector does so for UTC, and a cast does for
 * the session's zone. */
static int check_time_zone(const struct ei_buf *request, const struct ei_buf *reply,
                           struct ei_error *e) {
    const char *zone = ei_pairs_get(reply, "time_zone", "LOCAL");
    const char *own = ei_pairs_get(request, "session_zone", "UTC");
    struct ei_file_clock given, session;
    if (ei_word_in(zone, "LOCAL " EI_UTC_NAMES) || strcasecmp(ei_zones_full_name(zone), own) == 0)
        return 0;
    if (ei_zones_clock(zone, &given, NULL) == 0 && ei_zones_clock(own, &session, NULL) == 0 &&
        is_same_zone(&given.zone, &session.zone))
        return 0;
    return ei_fail(
        e, EI_UNSUPPORTED,
        "serverTimezone=%.60s is supported only if it is UTC or the session's time zone, "
        "which is %s: set spark.sql.session.timeZone",
        zone, own);
}

int ei_jdbc_describe(const struct ei_remote *r, struct ei_buf *request,
                     struct ei_connector **holders, struct ei_jdbc_table *out, struct ei_error *e) {
    const struct ei_connector_use use = ei_remote_use(r);
    struct ei_connector *connector = NULL;
    const struct ei_buf *reply = &out->reply;
    int rc = ei_connector_start(&use, "describe", request, &connector, e) != 0 ||
                     ei_connector_receive(connector, &out->reply, e) != 0
                 ? -1
                 : 0;
    if (rc == 0 && holders != NULL && ei_pairs_get(reply, "holds", NULL) != NULL)
        ei_connector_hold(connector, holders);
    else
        ei_connector_release(connector);
    if (rc != 0)
        return -1;
    ei_pairs_copy(request, reply, "schema");
    ei_pairs_copy(request, reply, "table");
    for (struct ei_pair name = {0}, type = {0}, shown = {0}, sql = {0}, cast = {0};
         ei_pairs_find(reply, "column", &name) && ei_pairs_find(reply, "type", &type) &&
         ei_pairs_find(reply, "shown", &shown) && ei_pairs_find(reply, "expression", &sql) &&
         ei_pairs_find(reply, "cast", &cast);) {
        EI_GROW(out->columns, out->count, out->capacity);
        out->columns[out->count++] =
            (struct ei_jdbc_column){name.value, type.value, shown.value, sql.value, cast.value};
    }
    return ei_pairs_is(request, "sparkTypes", "true") ? check_time_zone(request, reply, e) : 0;
}

/* CHAR(n) or VARCHAR(n), if that is the type in "name type ...". The caller frees it. */
static char *type_with_length(const char *item) {
    const char *p = item;
    free(take_name(&p, false));
    p += strspn(p, " \t\n:");
    bool varying = ei_sql_take(&p, "varchar");
    if (!varying && !ei_sql_take(&p, "char") && !ei_sql_take(&p, "character"))
        return NULL;
    return *p == '(' ? ei_asprintf("%sCHAR(%lu)", varying ? "VAR" : "", strtoul(p + 1, NULL, 10))
                     : NULL;
}

static int add_type(const char *option, const char *item, bool keep_lengths, struct ei_buf *out,
                    struct ei_error *e) {
    struct ei_arena arena = {0};
    const struct ei_spark_type all = ei_spark_schema_read(&arena, item);
    const struct ei_spark_type *field = all.kind == EI_SPARK_STRUCT ? all.child : NULL;
    char *written = keep_lengths ? type_with_length(item) : NULL;
    if (field != NULL)
        ei_pairs_add(out, field->name,
                     written != NULL ? written : ei_spark_type_text(&arena, field));
    free(written);
    ei_arena_release(&arena);
    return field != NULL ? 0
                         : ei_fail(e, EI_INVALID,
                                   "the option %s: \"%.100s\" is not a name and a type of Spark",
                                   option, item);
}

int ei_jdbc_parse_types(const char *option, const char *text, bool keep_lengths, struct ei_buf *out,
                        struct ei_error *e) {
    while (*(text += strspn(text, " \t\n")) != '\0') {
        size_t n = 0;
        bool quoted = false;
        for (int depth = 0; text[n] != '\0' && (quoted || depth > 0 || text[n] != ','); n++) {
            quoted ^= text[n] == '`';
            depth += quoted ? 0 : (strchr("(<", text[n]) != NULL) - (strchr(")>", text[n]) != NULL);
        }
        char *item = ei_strndup(text, n);
        for (size_t len = n; len > 0 && isspace((unsigned char)item[len - 1]); len--)
            item[len - 1] = '\0';
        int rc = add_type(option, item, keep_lengths, out, e);
        free(item);
        if (rc != 0)
            return -1;
        text += n + (text[n] == ',');
    }
    return 0;
}

/* Spark compares CHAR(n) in a way of its own, but DESCRIBE shows only VARCHAR. So with the option
 * markLengths the name of such a column ends with the mark and n. The caller frees it. */
static char *name_of(const struct ei_remote *r, const struct ei_jdbc_table *t, const char *column) {
    const char *mark = ei_pairs_get(&r->options, "markLengths", NULL);
    for (struct ei_pair name = {0}, length = {0}; mark != NULL &&
                                                  ei_pairs_find(&t->reply, "padded", &name) &&
                                                  ei_pairs_find(&t->reply, "length", &length);)
        if (strcmp(name.value, column) == 0)
            return ei_asprintf("%s%s%s", column, mark, length.value);
    return ei_strdup(column);
}

static int add_columns(struct ei_facts *f, const struct ei_remote *r, const struct ei_jdbc_table *t,
                       struct ei_error *e) {
    struct ei_buf custom = {0};
    int rc = ei_jdbc_parse_types("customSchema", ei_pairs_get(&r->options, "customSchema", ""),
                                 false, &custom, e);
    for (const struct ei_jdbc_column *c = t->columns; rc == 0 && c < t->columns + t->count; c++) {
        if (ei_facts_has_column(f, c->name))
            rc = ei_fail(e, EI_INVALID, "it has two columns named %s: rename one in a query",
                         c->name);
        char *name = name_of(r, t, c->name);
        ei_remote_add_column(f->out->input, name, c->type, ei_pairs_get(&custom, c->name, c->shown),
                             c->expression);
        free(name);
    }
    ei_buf_release(&custom);
    return rc == 0 && t->count == 0 ? ei_fail(e, EI_INVALID, "it has no columns") : rc;
}

/* ---- splits ---- */

/* 1 if the program has not divided the table itself. */
static int count_own_splits(const struct ei_buf *options, int64_t *out, struct ei_error *e) {
    int given = (ei_pairs_get(options, "partitionColumn", NULL) != NULL) +
                (ei_pairs_get(options, "lowerBound", NULL) != NULL) +
                (ei_pairs_get(options, "upperBound", NULL) != NULL);
    int64_t count = -1, predicates = 0;
    for (struct ei_pair p = {0}; ei_pairs_find(options, "predicate", &p);)
        predicates++;
    if (ei_pairs_count(options, "numPartitions", 0, &count, e) != 0)
        return -1;
    if (given > 0 && (given < 3 || count < 0))
        return ei_fail_as(
            e, EI_INVALID, EI_CONDITION_ILLEGAL,
            "the options partitionColumn, lowerBound, upperBound and numPartitions must be "
            "given together");
    *out = predicates > 0 ? predicates : given > 0 ? EI_MIN(EI_MAX(count, 1), PARTS_MAX) : 1;
    return 0;
}

/* As integers: of dates and timestamps, the seconds since 1970. */
static int read_bounds(duckdb_connection c, const struct ei_buf *options, bool times,
                       int64_t bounds[2], struct ei_error *e) {
    static const char *const KEYS[] = {"lowerBound", "upperBound"};
    for (size_t i = 0; i < 2; i++) {
        struct ei_buf sql = {0};
        struct ei_rows rows = {0};
        ei_buf_puts(&sql, times ? "SELECT CAST(epoch(CAST(" : "SELECT CAST(((");
        ei_buf_sql_string(&sql, ei_pairs_get(options, KEYS[i], ""));
        ei_buf_puts(&sql, times ? " AS TIMESTAMP)) AS BIGINT)" : ")) AS BIGINT)");
        bool valid = ei_rows_query(c, sql.data, &rows, e) == 0 && ei_rows_at(&rows, 0, 0) != NULL;
        bounds[i] = valid ? strtoll(ei_rows_at(&rows, 0, 0), NULL, 10) : 0;
        valid = valid && (!times || ei_jdbc_put_time(bounds[i], EI_JDBC_CLOCK, &sql));
        ei_rows_release(&rows);
        ei_buf_release(&sql);
        if (!valid)
            return ei_fail(e, EI_INVALID, "the option %s must be %s", KEYS[i],
                           times ? "a date or a timestamp" : "an integer");
    }
    return bounds[0] <= bounds[1] ? 0 : ei_fail(e, EI_INVALID, "lowerBound is above upperBound");
}

static void put_bound(const char *column, const char *op, int64_t value, enum ei_field_kind kind,
                      struct ei_buf *sql) {
    ei_buf_printf(sql, "%s %s ", column, op);
    if (kind < EI_FIELD_DATE)
        ei_buf_printf(sql, "%" PRId64, value);
    else
        (void)ei_jdbc_put_time(value, ei_jdbc_time_form(kind, column[0] == '`'), sql);
}

/* As in Spark, the bounds filter nothing, and the first range takes the NULLs. */
static int stride(struct ei_facts *f, const struct ei_buf *options, const struct ei_jdbc_table *t,
                  int64_t count, struct ei_buf *parts, struct ei_error *e) {
    const char *written = ei_pairs_get(options, "partitionColumn", ""), *p = written;
    char *name = take_name(&p, false);
    const struct ei_jdbc_column *c = ei_jdbc_find(t, name != NULL && *p == '\0' ? name : written);
    struct ei_field_type type = {EI_FIELD_TEXT};
    int64_t bounds[2] = {0};
    free(name);
    if (c == NULL)
        return ei_fail(e, EI_INVALID, "it has no column %.100s for partitionColumn", written);
    (void)ei_field_type_parse(c->type, &type);
    bool times = type.kind == EI_FIELD_DATE || type.kind == EI_FIELD_TIMESTAMP ||
                 type.kind == EI_FIELD_TIMESTAMPTZ;
    if (type.list || (!times && (type.kind < EI_FIELD_TINYINT || type.kind > EI_FIELD_DOUBLE)))
        return ei_fail(e, EI_INVALID,
                       "partitionColumn must be a number, a date or a timestamp, not %s", c->shown);
    if (read_bounds(f->c, options, times, bounds, e) != 0)
        return -1;
    __int128 width = (__int128)bounds[1] - bounds[0];
    count = (int64_t)EI_MIN(count, EI_MAX(width / (type.kind == EI_FIELD_DATE ? DAY_S : 1), 1));
    for (int64_t i = 0; count > 1 && i < count; i++) {
        struct ei_buf where = {0};
        if (i == 0)
            ei_buf_printf(&where, "%s IS NULL OR ", c->expression);
        else
            put_bound(c->expression, ">=", (int64_t)(bounds[0] + width * i / count), type.kind,
                      &where);
        ei_buf_puts(&where, i > 0 && i + 1 < count ? " AND " : "");
        if (i + 1 < count)
            put_bound(c->expression, "<", (int64_t)(bounds[0] + width * (i + 1) / count), type.kind,
                      &where);
        ei_pairs_add(parts, "where", where.data);
        ei_buf_release(&where);
    }
    return 0;
}

static void add_part(Eider__V1__Split *split, const char *where, uint64_t rows) {
    struct ei_buf part = {0};
    ei_pairs_add(&part, "where", where);
    ei_pairs_add_number(&part, "rows", (int64_t)rows);
    ei_remote_add_part(split, &part);
    ei_buf_release(&part);
}

static int make_splits(struct ei_facts *f, const struct ei_remote *r, const struct ei_jdbc_table *t,
                       int64_t own, struct ei_error *e) {
    struct ei_table_facts *table = f->out;
    struct ei_buf parts = {0};
    uint64_t count = 0;
    for (struct ei_pair p = {0}; ei_pairs_find(&r->options, "predicate", &p);)
        ei_pairs_add(&parts, "where", p.value);
    bool filters = parts.len > 0; /* predicates need not cover the table, and may overlap */
    int rc = !filters && ei_pairs_get(&r->options, "partitionColumn", NULL) != NULL
                 ? stride(f, &r->options, t, own, &parts, e)
                 : 0;
    for (struct ei_pair p = {0}; own == 1 && !filters && ei_pairs_find(&t->reply, "where", &p);)
        ei_pairs_add(&parts, "where", p.value);
    if (parts.len == 0)
        ei_pairs_add(&parts, "where", "");
    for (struct ei_pair p = {0}; ei_pairs_next(&parts, &p);)
        count++;
    for (struct ei_pair p = {0}; ei_pairs_next(&parts, &p);) {
        add_part(ei_remote_add_split(table), p.value, table->rows / EI_MAX(count, 1u));
        if (filters)
            add_part(table->whole, p.value, table->rows / EI_MAX(count, 1u));
    }
    if (!filters)
        add_part(table->whole, "", table->rows);
    ei_buf_release(&parts);
    return rc;
}

/* ---- the source ---- */

static int plan(struct ei_facts *f, const struct ei_remote *r, struct ei_buf *request,
                struct ei_jdbc_table *t, struct ei_error *e) {
    static const char *const OF_SNAPSHOT[] = {"exported", "host", "files"};
    struct ei_connector **holders = f->call->remote->holders;
    int64_t own = 1, most = ei_pairs_number(&r->options, "numPartitions", INT32_MAX);
    bool divided = ei_pairs_get(&r->options, "predicate", NULL) != NULL ||
                   ei_pairs_get(&r->options, "partitionColumn", NULL) != NULL;
    if (count_own_splits(&r->options, &own, e) != 0)
        return -1;
    ei_pairs_add_number(request, "own_splits", own);
    ei_pairs_add_number(request, "splits", divided ? 1 : EI_MIN((int64_t)f->want_splits, most));
    ei_pairs_add_number(request, "split_bytes", (int64_t)f->limits->min_text_bytes);
    ei_pairs_add_number(request, "may_hold", holders != NULL);
    if (ei_jdbc_describe(r, request, holders, t, e) != 0 || add_columns(f, r, t, e) != 0)
        return -1;
    for (size_t i = 0; i < EI_ARRAY_LEN(OF_SNAPSHOT); i++)
        ei_pairs_copy(request, &t->reply, OF_SNAPSHOT[i]);
    free(f->out->label);
    f->out->label = ei_jdbc_label(r, request); /* as the database spells it */
    ei_input_add_option(f->out->input, "_label", f->out->label);
    if (ei_pairs_is(&t->reply, "encoding", "UTF8"))
        ei_input_add_option(f->out->input, "_unicode", "true");
    ei_remote_add_pairs(f->out->input, request);
    ei_input_add_option(f->out->input, "_settings", r->settings);
    int64_t rows = ei_pairs_number(&t->reply, "rows", 0);
    f->out->rows = rows > 0 ? (uint64_t)rows : UNKNOWN_ROWS;
    f->out->bytes = rows > 0 ? (uint64_t)ei_pairs_number(&t->reply, "bytes", 0)
                             : UNKNOWN_ROWS * VALUE_BYTES * t->count;
    if (ei_pairs_is(request, "pushDownPredicate", "false"))
        f->out->input->traits &= ~(uint32_t)EI_INPUT_PLANS_SPLITS;
    return make_splits(f, r, t, own, e);
}

static int describe(struct ei_facts *f, struct ei_error *e) {
    struct ei_remote r;
    struct ei_buf request = {0};
    struct ei_jdbc_table t = {0};
    int rc = ei_jdbc_open(&r, f->c, f->call, EI_REMOTE_READ, &request, e);
    if (rc == 0) {
        f->out->label = ei_jdbc_label(&r, &request);
        rc = plan(f, &r, &request, &t, e) == 0
                 ? 0
                 : ei_wrap_as(e, EI_CONDITION_JDBC, "cannot read %s", f->out->label);
    }
    ei_jdbc_table_release(&t);
    ei_buf_release(&request);
    ei_remote_release(&r);
    return rc;
}

const struct ei_source ei_source_jdbc = {
    .name = "jdbc",
    .functions = (const char *const[]){"read_jdbc", NULL},
    .input = EI_SOURCE_NO_FILES,
    .traits = EI_INPUT_PLANS_SPLITS | EI_INPUT_READ_ONCE,
    .describe = describe,
    .plan_splits = ei_jdbc_push_filters,
    .sink = &ei_jdbc_sink,
    .open = ei_remote_scan,
    .close = ei_remote_close,
};
