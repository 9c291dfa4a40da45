/* Picks the fields of a request out of a Thrift message. */
#include "sql/hive2/request.h"

#include "foundation/base/mem.h"
#include "foundation/base/utf8.h"

#include <string.h>

static const struct {
    const char *name;
    enum ei_hive_target target;
} CALLS[] = {
#define X(identifier, name, handle) {name, EI_HIVE_OF_##handle},
    EI_HIVE_CALLS(X)
#undef X
};

static const char *text_of(const struct ei_tbinary *value, struct ei_hive_request *r) {
    if (value == NULL || value->type != EI_TBINARY_STRING)
        return NULL;
    size_t len = strlen(value->text);
    if (len != (size_t)value->number || !ei_utf8_valid(value->text, len))
        r->invalid = "The request has a text with a NUL character or with invalid UTF-8";
    return value->text;
}

static const char *text_field(const struct ei_tbinary *body, int16_t id,
                              struct ei_hive_request *r) {
    return text_of(ei_tbinary_member(body, id, EI_TBINARY_STRING), r);
}

static int64_t number_field(const struct ei_tbinary *body, int16_t id, enum ei_tbinary_type type) {
    const struct ei_tbinary *value = ei_tbinary_member(body, id, type);
    return value != NULL ? value->number : 0;
}

static void read_settings(struct ei_arena *a, const struct ei_tbinary *body, int16_t id,
                          struct ei_hive_request *r) {
    const struct ei_tbinary *map = ei_tbinary_member(body, id, EI_TBINARY_MAP);
    for (size_t i = 0; map != NULL && i + 1 < map->count; i += 2) {
        const struct ei_option setting = {text_of(&map->items[i], r),
                                          text_of(&map->items[i + 1], r)};
        if (setting.key != NULL && setting.value != NULL)
            EI_LIST_ADD(a, &r->settings, setting);
        else
            r->invalid = "The request has settings that are not texts";
    }
}

/* A malformed handle stays zero, which names nothing. */
static void read_handle(const struct ei_tbinary *body, struct ei_hive_handle *out) {
    const struct ei_tbinary *identifier =
        ei_tbinary_member(ei_tbinary_member(body, 1, EI_TBINARY_STRUCT), 1, EI_TBINARY_STRUCT);
    const struct ei_tbinary *id = ei_tbinary_member(identifier, 1, EI_TBINARY_STRING),
                            *secret = ei_tbinary_member(identifier, 2, EI_TBINARY_STRING);
    if (id == NULL || secret == NULL || id->number != sizeof out->id ||
        secret->number != sizeof out->secret)
        return;
    memcpy(out->id, id->text, sizeof out->id);
    memcpy(out->secret, secret->text, sizeof out->secret);
}

static void read_patterns(struct ei_arena *a, const struct ei_tbinary *body,
                          struct ei_hive_request *r) {
    const struct ei_tbinary *types = ei_tbinary_member(body, 5, EI_TBINARY_LIST);
    r->schema = text_field(body, 3, r);
    r->object = text_field(body, 4, r);
    r->column = text_field(body, 5, r);
    for (size_t i = 0; types != NULL && i < types->count; i++)
        if (text_of(&types->items[i], r) != NULL)
            EI_LIST_ADD(a, &r->table_types, types->items[i].text);
}

static void read_fields(struct ei_arena *a, const struct ei_tbinary *body,
                        struct ei_hive_request *r) {
    switch (r->call) {
    case EI_HIVE_OPEN_SESSION:
        r->protocol = (int)number_field(body, 1, EI_TBINARY_I32);
        r->password = text_field(body, 3, r);
        read_settings(a, body, 4, r);
        break;
    case EI_HIVE_EXECUTE:
        r->statement = text_field(body, 2, r);
        read_settings(a, body, 3, r);
        r->asynchronous = number_field(body, 4, EI_TBINARY_BOOL) != 0;
        r->timeout_s = number_field(body, 5, EI_TBINARY_I64);
        if (r->statement == NULL)
            r->invalid = "The request has no statement";
        break;
    case EI_HIVE_SCHEMAS:
    case EI_HIVE_TABLES:
    case EI_HIVE_COLUMNS:
    case EI_HIVE_FUNCTIONS:
        read_patterns(a, body, r);
        break;
    case EI_HIVE_INFO:
        r->info = (int)number_field(body, 2, EI_TBINARY_I32);
        break;
    case EI_HIVE_CLIENT_INFO:
        read_settings(a, body, 2, r);
        break;
    case EI_HIVE_FETCH:
        r->orientation = (int)number_field(body, 2, EI_TBINARY_I32);
        r->rows_max = number_field(body, 3, EI_TBINARY_I64);
        r->log = number_field(body, 4, EI_TBINARY_I16) == 1;
        break;
    default:
        break;
    }
}

void ei_hive_request_read(struct ei_arena *a, const struct ei_tbinary_message *m,
                          struct ei_hive_request *out) {
    const struct ei_tbinary *body = ei_tbinary_member(&m->body, 1, EI_TBINARY_STRUCT);
    size_t i = 0;
    while (i < EI_ARRAY_LEN(CALLS) && strcmp(CALLS[i].name, m->name) != 0)
        i++;
    *out = (struct ei_hive_request){(enum ei_hive_call)i, m->name, m->sequence};
    if (out->call == EI_HIVE_UNKNOWN)
        return;
    out->target = CALLS[i].target;
    read_handle(body, &out->handle);
    read_fields(a, body, out);
}
