/* A reply has the response as its field 0. Nearly every response begins with a TStatus. */
#include "sql/hive2/response.h"

#include "foundation/base/mem.h"
#include "spark/keywords.h"
#include "spark/plan.h"
#include "spark/fail_clients.h"
#include "sql/hive2/wire.h"

#include <inttypes.h>
#include <stdio.h>

#define STRICT_VERSION UINT32_C(0x80010000)
#define NAME_LENGTH_MAX 128
enum { STATUS_SUCCESS, STATUS_ERROR = 3 };
enum { EXCEPTION_UNKNOWN_METHOD = 1, EXCEPTION_PROTOCOL_ERROR = 7 };
enum { /* TGetInfoType */
       INFO_SERVER_NAME = 13,
       INFO_DBMS_NAME = 17,
       INFO_DBMS_VERSION = 18,
       INFO_COLUMN_NAME_LENGTH = 30,
       INFO_SCHEMA_NAME_LENGTH = 32,
       INFO_TABLE_NAME_LENGTH = 35,
       INFO_KEYWORDS = 10006
};

static void put_i32(struct ei_buf *out, int id, int64_t value) {
    put_field(out, id, EI_TBINARY_I32);
    put_number(out, (uint64_t)value, 4);
}

static void put_i64(struct ei_buf *out, int id, int64_t value) {
    put_field(out, id, EI_TBINARY_I64);
    put_number(out, (uint64_t)value, 8);
}

static void put_bool(struct ei_buf *out, int id, bool value) {
    put_field(out, id, EI_TBINARY_BOOL);
    put_number(out, value, 1);
}

static void put_text(struct ei_buf *out, int id, const char *text) {
    put_field(out, id, EI_TBINARY_STRING);
    put_bytes(out, text, strlen(text));
}

static void put_head(struct ei_buf *out, enum ei_tbinary_kind kind,
                     const struct ei_hive_request *r) {
    put_number(out, STRICT_VERSION | kind, 4);
    put_bytes(out, r->name, strlen(r->name));
    put_number(out, (uint32_t)r->sequence, 4);
}

/* SQLSTATE, error code and message are the fields 3 to 5 of two different structs. */
static void put_error(struct ei_buf *out, const struct ei_spark_fail *f) {
    struct ei_buf text = {0};
    ei_spark_fail_message(f, &text);
    put_text(out, 3, ei_spark_fail_sqlstate(f));
    put_i32(out, 4, 0);
    put_text(out, 5, text.data);
    ei_buf_release(&text);
}

/* Up to the response's second field. put_ends(out, 2) ends the reply. */
static void begin(struct ei_buf *out, const struct ei_hive_request *r,
                  const struct ei_spark_fail *f) {
    put_head(out, EI_TBINARY_REPLY, r);
    put_field(out, 0, EI_TBINARY_STRUCT);
    put_field(out, 1, EI_TBINARY_STRUCT);
    put_i32(out, 1, f != NULL ? STATUS_ERROR : STATUS_SUCCESS);
    if (f != NULL) {
        put_list(out, 2, EI_TBINARY_STRING, 0); /* a Java stack; hive-jdbc needs the list */
        put_error(out, f);
    }
    put_ends(out, 1);
}

void ei_hive_put_exception(struct ei_buf *out, const struct ei_hive_request *r, const char *text) {
    put_head(out, EI_TBINARY_EXCEPTION, r != NULL ? r : &(struct ei_hive_request){.name = ""});
    put_text(out, 1, text);
    put_i32(out, 2, r != NULL ? EXCEPTION_UNKNOWN_METHOD : EXCEPTION_PROTOCOL_ERROR);
    put_ends(out, 1);
}

void ei_hive_put_failure(struct ei_buf *out, const struct ei_hive_request *r,
                         const struct ei_spark_fail *f) {
    if (r->call == EI_HIVE_QUERY_ID) { /* its response has no status */
        ei_hive_put_exception(out, r, f->text);
        return;
    }
    begin(out, r, f);
    /* These fields are required even after a failure. */
    if (r->call == EI_HIVE_OPEN_SESSION)
        put_i32(out, 2, EI_HIVE_PROTOCOL_V10);
    if (r->call == EI_HIVE_INFO) {
        put_field(out, 2, EI_TBINARY_STRUCT);
        put_text(out, 1, "");
        put_ends(out, 1);
    }
    put_ends(out, 2);
}

void ei_hive_put_success(struct ei_buf *out, const struct ei_hive_request *r) {
    begin(out, r, NULL);
    put_ends(out, 2);
}

/* Tools choose their SQL dialect by the name. */
void ei_hive_put_info(struct ei_buf *out, const struct ei_hive_request *r) {
    struct ei_spark_fail f;
    const char *text = r->info == INFO_SERVER_NAME || r->info == INFO_DBMS_NAME ? "Spark SQL"
                       : r->info == INFO_DBMS_VERSION                           ? EI_SPARK_VERSION
                       : r->info == INFO_KEYWORDS                               ? ei_spark_keywords
                                                                                : NULL;
    if (text == NULL && r->info != INFO_COLUMN_NAME_LENGTH && r->info != INFO_SCHEMA_NAME_LENGTH &&
        r->info != INFO_TABLE_NAME_LENGTH) {
        (void)ei_spark_fail(&f, EI_SPARK_FAIL_UNSUPPORTED, "GetInfo does not know the type %d",
                            r->info);
        ei_hive_put_failure(out, r, &f);
        return;
    }
    begin(out, r, NULL);
    put_field(out, 2, EI_TBINARY_STRUCT);
    if (text != NULL)
        put_text(out, 1, text);
    else
        put_i64(out, 6, NAME_LENGTH_MAX);
    put_ends(out, 3);
}

/* ---- handles ---- */

static void put_identifier(struct ei_buf *out, const struct ei_hive_handle *h) {
    put_field(out, 1, EI_TBINARY_STRUCT);
    put_field(out, 1, EI_TBINARY_STRING);
    put_bytes(out, h->id, sizeof h->id);
    put_field(out, 2, EI_TBINARY_STRING);
    put_bytes(out, h->secret, sizeof h->secret);
    put_ends(out, 1);
}

void ei_hive_put_session(struct ei_buf *out, const struct ei_hive_request *r,
                         const struct ei_hive_handle *session) {
    begin(out, r, NULL);
    put_i32(out, 2, EI_MIN(r->protocol, EI_HIVE_PROTOCOL_V10));
    put_field(out, 3, EI_TBINARY_STRUCT);
    put_identifier(out, session);
    put_ends(out, 1);
    put_field(out, 4, EI_TBINARY_MAP);
    put_number(out, EI_TBINARY_STRING << 8 | EI_TBINARY_STRING, 2);
    put_number(out, 0, 4);
    put_ends(out, 2);
}

void ei_hive_put_operation(struct ei_buf *out, const struct ei_hive_request *r,
                           const struct ei_hive_handle *operation) {
    begin(out, r, NULL);
    put_field(out, 2, EI_TBINARY_STRUCT);
    put_identifier(out, operation);
    put_i32(out, 2, EI_MIN(r->call, EI_HIVE_FUNCTIONS));
    put_bool(out, 3, true); /* it has a result set */
    put_ends(out, 3);
}

void ei_hive_put_query_id(struct ei_buf *out, const struct ei_hive_request *r) {
    char id[sizeof r->handle.id * 2 + 1];
    (void)snprintf(id, sizeof id, "%016" PRIx64 "%016" PRIx64, r->handle.id[0], r->handle.id[1]);
    put_head(out, EI_TBINARY_REPLY, r);
    put_field(out, 0, EI_TBINARY_STRUCT);
    put_text(out, 1, id);
    put_ends(out, 2);
}

void ei_hive_put_status(struct ei_buf *out, const struct ei_hive_request *r,
                        const struct ei_hive_status *status) {
    begin(out, r, NULL);
    put_i32(out, 2, status->state);
    if (status->fail != NULL)
        put_error(out, status->fail);
    put_i64(out, 7, status->started_ms);
    put_i64(out, 8, status->ended_ms);
    put_bool(out, 9, true); /* it has a result set */
    put_ends(out, 2);
}

/* ---- results ---- */

enum { TYPE_STRING = 7, TYPE_VARCHAR = 18, TYPE_CHAR = 19 };

static int type_id(const struct ei_spark_type *t) {
    static const enum ei_spark_kind KINDS[] = {/* by TTypeId */
                                               EI_SPARK_BOOLEAN,
                                               EI_SPARK_BYTE,
                                               EI_SPARK_SHORT,
                                               EI_SPARK_INTEGER,
                                               EI_SPARK_LONG,
                                               EI_SPARK_FLOAT,
                                               EI_SPARK_DOUBLE,
                                               EI_SPARK_STRING,
                                               EI_SPARK_TIMESTAMP,
                                               EI_SPARK_BINARY,
                                               EI_SPARK_ARRAY,
                                               EI_SPARK_MAP,
                                               EI_SPARK_STRUCT,
                                               [15] = EI_SPARK_DECIMAL,
                                               EI_SPARK_NULL,
                                               EI_SPARK_DATE,
                                               [20] = EI_SPARK_YEAR_MONTH,
                                               EI_SPARK_DAY_TIME};
    enum ei_spark_kind kind = ei_type_is_timestamp(t) ? EI_SPARK_TIMESTAMP : t->kind;
    if (kind == EI_SPARK_STRING && t->length > 0)
        return t->padded ? TYPE_CHAR : TYPE_VARCHAR;
    for (size_t i = 0; kind != EI_SPARK_UNKNOWN && !t->vector && i < EI_ARRAY_LEN(KINDS); i++)
        if (KINDS[i] == kind)
            return (int)i;
    return TYPE_STRING;
}

static void put_qualifier(struct ei_buf *out, const char *name, int64_t value) {
    put_bytes(out, name, strlen(name));
    put_i32(out, 1, value);
    put_ends(out, 1);
}

static void put_type(struct ei_buf *out, const struct ei_spark_type *t) {
    int id = type_id(t);
    bool decimal = t->kind == EI_SPARK_DECIMAL, sized = id == TYPE_CHAR || id == TYPE_VARCHAR;
    put_list(out, 1, EI_TBINARY_STRUCT, 1);
    put_field(out, 1, EI_TBINARY_STRUCT); /* every type counts as primitive */
    put_i32(out, 1, id);
    put_field(out, 2, EI_TBINARY_STRUCT);
    put_field(out, 1, EI_TBINARY_MAP);
    put_number(out, EI_TBINARY_STRING << 8 | EI_TBINARY_STRUCT, 2);
    put_number(out, decimal ? 2 : sized, 4);
    if (decimal) {
        put_qualifier(out, "precision", t->precision);
        put_qualifier(out, "scale", t->scale);
    }
    if (sized)
        put_qualifier(out, "characterMaximumLength", t->length);
    put_ends(out, 4);
}

void ei_hive_schema(struct ei_buf *schema, const struct ei_spark_field *fields, size_t count) {
    static const struct ei_spark_field OF_COMMAND = {"Result", {.kind = EI_SPARK_STRING}};
    if (count == 0) {
        fields = &OF_COMMAND;
        count = 1;
    }
    put_list(schema, 1, EI_TBINARY_STRUCT, count);
    for (size_t i = 0; i < count; i++) {
        put_text(schema, 1, fields[i].name);
        put_field(schema, 2, EI_TBINARY_STRUCT);
        put_type(schema, &fields[i].type);
        put_i32(schema, 3, (int64_t)i);
        put_text(schema, 4, "");
        put_ends(schema, 1);
    }
    put_ends(schema, 1);
}

void ei_hive_put_schema(struct ei_buf *out, const struct ei_hive_request *r,
                        const struct ei_buf *schema) {
    begin(out, r, NULL);
    put_field(out, 2, EI_TBINARY_STRUCT);
    ei_buf_append(out, schema->data, schema->len);
    put_ends(out, 2);
}

void ei_hive_put_rows(struct ei_buf *out, const struct ei_hive_request *r,
                      struct ei_hive_rows *rows, uint64_t count, bool growing) {
    begin(out, r, NULL);
    put_bool(out, 2, growing || count < rows->end - rows->next);
    put_field(out, 3, EI_TBINARY_STRUCT);
    ei_hive_rows_put(rows, count, out);
    put_ends(out, 2);
}
