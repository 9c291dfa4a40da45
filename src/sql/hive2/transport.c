/* SASL's messages are a status byte, a length and a body; a frame is a length and a message. */
#include "sql/hive2/transport.h"

#include "sql/hive2/wire.h"

#define BARE_FIRST_BYTE 0x80
enum { SASL_START = 1, SASL_OK, SASL_BAD, SASL_ERROR, SASL_COMPLETE };

bool ei_hive_is_binary(uint8_t first) {
    return first == SASL_START || first == BARE_FIRST_BYTE;
}

static int too_long(size_t limit, struct ei_error *e) {
    return ei_fail(e, EI_LIMIT, "The request is longer than %zu bytes, which is the limit", limit);
}

/* Takes `skip` bytes, a length, and a body of that length. Returns 1, 0 if they are incomplete, or
 * -1. */
static int take_sized(struct ei_tbinary_input *in, size_t skip, size_t limit, const char **body,
                      size_t *len, struct ei_error *e) {
    size_t left = in->bytes.len - in->at;
    if (left < skip + 4)
        return 0;
    *len = load_length(in->bytes.data + in->at + skip);
    if (*len > limit)
        return too_long(limit, e);
    if (left - skip - 4 < *len)
        return 0;
    *body = in->bytes.data + in->at + skip + 4;
    in->at += skip + 4 + *len;
    return 1;
}

static int read_mechanism(struct ei_tbinary_input *in, struct ei_error *e) {
    const char *name = "";
    size_t len = 0;
    int rc = take_sized(in, 1, EI_HIVE_LOGIN_MAX, &name, &len, e);
    if (rc == 1 && (len != strlen("PLAIN") || memcmp(name, "PLAIN", len) != 0))
        return ei_fail(e, EI_UNSUPPORTED,
                       "Only the SASL mechanism PLAIN is supported, and Kerberos is not: connect "
                       "with a user name, and an access token as the password");
    return rc;
}

/* "identity NUL user NUL password" */
static int read_password(struct ei_tbinary_input *in, struct ei_arena *a,
                         struct ei_hive_request *out, struct ei_error *e) {
    const char *body = "";
    size_t len = 0, start = in->at;
    int rc = take_sized(in, 1, EI_HIVE_LOGIN_MAX, &body, &len, e);
    if (rc != 1)
        return rc;
    char status = in->bytes.data[start];
    const char *first = memchr(body, '\0', len), *last = memrchr(body, '\0', len);
    if ((status != SASL_OK && status != SASL_COMPLETE) || first == last)
        return ei_fail(e, EI_INVALID, "The client's SASL message has no user name and password");
    *out = (struct ei_hive_request){
        .password = ei_arena_strndup(a, last + 1, (size_t)(body + len - last - 1))};
    return 1;
}

static int read_message(struct ei_tbinary_input *in, struct ei_arena *a,
                        struct ei_hive_request *out, struct ei_error *e) {
    struct ei_tbinary_message m;
    int rc = ei_tbinary_read_message(a, in, &m, e);
    if (rc == 1 && m.kind != EI_TBINARY_CALL)
        return ei_fail(e, EI_INVALID, "The Thrift message is not a call");
    if (rc == 1)
        ei_hive_request_read(a, &m, out);
    return rc;
}

int ei_hive_message_read(const char *bytes, size_t len, struct ei_arena *a,
                         struct ei_hive_request *out, struct ei_error *e) {
    struct ei_tbinary_input in = {{.data = (char *)(uintptr_t)bytes, .len = len}};
    int rc = read_message(&in, a, out, e);
    if (rc == 0 || (rc == 1 && in.at < len))
        return ei_fail(e, EI_INVALID, "The request is not exactly one Thrift message");
    return rc == 1 ? 0 : -1;
}

static int read_frame(struct ei_tbinary_input *in, size_t limit, struct ei_arena *a,
                      struct ei_hive_request *out, struct ei_error *e) {
    const char *body = "";
    size_t len = 0;
    int rc = take_sized(in, 0, limit, &body, &len, e);
    return rc == 1 && ei_hive_message_read(body, len, a, out, e) != 0 ? -1 : rc;
}

static int read_bare(struct ei_tbinary_input *in, size_t limit, struct ei_arena *a,
                     struct ei_hive_request *out, struct ei_error *e) {
    size_t start = in->at;
    int rc = read_message(in, a, out, e);
    return rc >= 0 && (rc == 1 ? in->at : in->bytes.len) - start > limit ? too_long(limit, e) : rc;
}

enum ei_hive_event ei_hive_transport_read(enum ei_hive_phase *phase, struct ei_tbinary_input *in,
                                          size_t limit, struct ei_arena *a,
                                          struct ei_hive_request *out, struct ei_error *e) {
    int rc = 0;
    if (in->at == in->bytes.len)
        return EI_HIVE_INCOMPLETE;
    if (*phase == EI_HIVE_NEW && in->bytes.data[in->at] != SASL_START)
        *phase = EI_HIVE_BARE;
    if (*phase == EI_HIVE_NEW && (rc = read_mechanism(in, e)) == 1)
        *phase = EI_HIVE_SASL;
    if (*phase == EI_HIVE_SASL && (rc = read_password(in, a, out, e)) == 1) {
        *phase = EI_HIVE_FRAMED;
        return EI_HIVE_LOGIN;
    }
    if (*phase >= EI_HIVE_FRAMED)
        rc = (*phase == EI_HIVE_FRAMED ? read_frame : read_bare)(in, limit, a, out, e);
    return rc == 1 ? EI_HIVE_REQUEST : rc == 0 ? EI_HIVE_INCOMPLETE : EI_HIVE_BROKEN;
}

void ei_hive_put_login(struct ei_buf *out, const char *refusal) {
    put_number(out, refusal != NULL ? SASL_BAD : SASL_COMPLETE, 1);
    put_bytes(out, refusal != NULL ? refusal : "", refusal != NULL ? strlen(refusal) : 0);
}

void ei_hive_put_message(struct ei_buf *out, enum ei_hive_phase phase, const struct ei_buf *m) {
    if (phase == EI_HIVE_FRAMED)
        put_number(out, m->len, 4);
    ei_buf_append(out, m->data, m->len);
}
