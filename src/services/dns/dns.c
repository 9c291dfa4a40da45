#include "services/dns/dns.h"

#include "foundation/base/mem.h"

#include <ctype.h>
#include <string.h>

enum {
    LABEL_MAX = 63,
    PLAIN_UDP_BYTES = 512,
    CLASS_IN = 1,
    TYPE_OPT = 41,
    OPT_BYTES = 11,
    /* in the header's third byte */
    IS_REPLY = 0x80,
    OPCODE = 0x78,
    AUTHORITATIVE = 0x04,
    TRUNCATED = 0x02,
    RECURSION_DESIRED = 0x01,
    /* in its fourth */
    RECURSION_AVAILABLE = 0x80,
    POINTER_TO_QUESTION = 0xc000 | EI_DNS_HEADER_BYTES,
};

static uint16_t get16(const uint8_t *p) {
    return (uint16_t)(p[0] << 8 | p[1]);
}

static void put16(struct ei_buf *b, size_t value) {
    ei_buf_putc(b, (char)(value >> 8));
    ei_buf_putc(b, (char)value);
}

static void put32(struct ei_buf *b, uint32_t value) {
    put16(b, value >> 16);
    put16(b, value & 0xffff);
}

/* ---- queries ---- */

/* Returns where the name ends, or 0. Nothing precedes a question that it could point to. */
static size_t read_name(const uint8_t *bytes, size_t len, char *name) {
    size_t at = EI_DNS_HEADER_BYTES, n = 0;
    while (at < len && bytes[at] != 0) {
        size_t label = bytes[at++];
        if (label > LABEL_MAX || label > len - at || n + (n > 0) + label > EI_DNS_NAME_MAX)
            return 0;
        if (n > 0)
            name[n++] = '.';
        for (size_t end = at + label; at < end; at++) /* a dot inside a label separates nothing */
            name[n++] = (char)(bytes[at] == '.' || bytes[at] == 0 ? '?' : tolower(bytes[at]));
    }
    name[n] = '\0';
    return at < len ? at + 1 : 0;
}

bool ei_dns_read_query(const uint8_t *bytes, size_t len, struct ei_dns_query *out) {
    if (len < EI_DNS_HEADER_BYTES || (bytes[2] & IS_REPLY) != 0)
        return false;
    *out = (struct ei_dns_query){
        .bytes = bytes, .question_end = EI_DNS_HEADER_BYTES, .udp_bytes = PLAIN_UDP_BYTES};
    size_t at = get16(bytes + 4) == 1 ? read_name(bytes, len, out->name) : 0;
    if (at == 0 || len - at < 4) {
        out->name[0] = '\0';
        out->problem = EI_DNS_FORMAT_ERROR;
        return true;
    }
    out->type = get16(bytes + at);
    out->question_end = at + 4;
    if ((bytes[2] & OPCODE) != 0 || get16(bytes + at + 2) != CLASS_IN)
        out->problem = EI_DNS_NOT_IMPLEMENTED;
    const uint8_t *opt = bytes + out->question_end;
    if (len - out->question_end >= OPT_BYTES && opt[0] == 0 && get16(opt + 1) == TYPE_OPT)
        out->udp_bytes =
            EI_MIN(EI_MAX((size_t)get16(opt + 3), (size_t)PLAIN_UDP_BYTES), (size_t)EI_DNS_UDP_MAX);
    return true;
}

/* ---- replies ---- */

void ei_dns_reply_init(struct ei_dns_reply *r, const struct ei_dns_query *q, size_t max_bytes,
                       uint32_t ttl_s) {
    EI_ASSERT(max_bytes >= PLAIN_UDP_BYTES && max_bytes <= EI_DNS_TCP_MAX);
    *r = (struct ei_dns_reply){.max_bytes = max_bytes, .ttl_s = ttl_s};
    ei_buf_append(&r->bytes, q->bytes, q->question_end);
    uint8_t *header = (uint8_t *)r->bytes.data;
    header[2] = IS_REPLY | AUTHORITATIVE | (header[2] & (OPCODE | RECURSION_DESIRED));
    memset(header + 4, 0, EI_DNS_HEADER_BYTES - 4);
    header[5] = q->question_end > EI_DNS_HEADER_BYTES;
    ei_dns_set_code(r, q->problem);
}

bool ei_dns_is_truncated(const struct ei_dns_reply *r) {
    return (r->bytes.data[2] & TRUNCATED) != 0;
}

void ei_dns_set_code(struct ei_dns_reply *r, enum ei_dns_code code) {
    r->bytes.data[3] = (char)(RECURSION_AVAILABLE | code);
}

static bool put_name(struct ei_buf *b, const char *name) {
    if (strlen(name) > EI_DNS_NAME_MAX)
        return false;
    while (*name != '\0') {
        size_t label = strcspn(name, ".");
        if (label == 0 || label > LABEL_MAX)
            return false;
        ei_buf_putc(b, (char)label);
        ei_buf_append(b, name, label);
        name += label + (name[label] == '.');
    }
    ei_buf_putc(b, 0);
    return true;
}

static void add_record(struct ei_dns_reply *r, enum ei_dns_type type, const struct ei_buf *data) {
    enum { FIXED_BYTES = 12 };
    struct ei_buf *b = &r->bytes;
    if (b->len + FIXED_BYTES + data->len > r->max_bytes) {
        b->data[2] |= TRUNCATED;
        return;
    }
    put16(b, POINTER_TO_QUESTION);
    put16(b, type);
    put16(b, CLASS_IN);
    put32(b, r->ttl_s);
    put16(b, data->len);
    ei_buf_append(b, data->data, data->len);
    unsigned answers = get16((uint8_t *)b->data + 6) + 1u;
    b->data[6] = (char)(answers >> 8);
    b->data[7] = (char)answers;
}

void ei_dns_add_address(struct ei_dns_reply *r, uint32_t ip) {
    struct ei_buf data = {0};
    put32(&data, ip);
    add_record(r, EI_DNS_A, &data);
    ei_buf_release(&data);
}

void ei_dns_add_name(struct ei_dns_reply *r, enum ei_dns_type type, const char *target) {
    struct ei_buf data = {0};
    if (put_name(&data, target))
        add_record(r, type, &data);
    ei_buf_release(&data);
}

void ei_dns_add_service(struct ei_dns_reply *r, uint16_t port, const char *target) {
    ei_dns_add_weighted_service(r, 0, 1, port, target);
}

void ei_dns_add_weighted_service(struct ei_dns_reply *r, uint16_t priority, uint16_t weight,
                                 uint16_t port, const char *target) {
    struct ei_buf data = {0};
    put16(&data, priority);
    put16(&data, weight);
    put16(&data, port);
    if (put_name(&data, target))
        add_record(r, EI_DNS_SRV, &data);
    ei_buf_release(&data);
}

void ei_dns_add_address6(struct ei_dns_reply *r, const uint8_t ip[16]) {
    struct ei_buf data = {0};
    ei_buf_append(&data, ip, 16);
    add_record(r, EI_DNS_AAAA, &data);
    ei_buf_release(&data);
}

void ei_dns_add_additional(struct ei_dns_reply *r, const char *name, uint32_t ip) {
    struct ei_buf record = {0};
    bool valid = put_name(&record, name);
    put16(&record, EI_DNS_A);
    put16(&record, CLASS_IN);
    put32(&record, r->ttl_s);
    put16(&record, sizeof ip);
    put32(&record, ip);
    if (valid && r->bytes.len + record.len <= r->max_bytes) {
        unsigned count = get16((uint8_t *)r->bytes.data + 10) + 1u;
        r->bytes.data[10] = (char)(count >> 8);
        r->bytes.data[11] = (char)count;
        ei_buf_append(&r->bytes, record.data, record.len);
    }
    ei_buf_release(&record);
}

/* ---- asking another server ---- */

bool ei_dns_write_query(struct ei_buf *out, uint16_t id, const char *name) {
    put16(out, id);
    put16(out, RECURSION_DESIRED << 8);
    put16(out, 1); /* question */
    put16(out, 0);
    put32(out, 0);
    bool valid = put_name(out, name);
    put16(out, EI_DNS_A);
    put16(out, CLASS_IN);
    return valid;
}

/* The result may lie past the end. */
static size_t skip_name(const uint8_t *bytes, size_t len, size_t at) {
    while (at < len && bytes[at] != 0 && bytes[at] <= LABEL_MAX)
        at += 1u + bytes[at];
    return at < len && bytes[at] != 0 ? at + 2 : at + 1;
}

void ei_dns_copy_addresses(struct ei_dns_reply *r, const uint8_t *reply, size_t len) {
    enum { FIXED_BYTES = 10 }; /* type, class, TTL, length */
    if (len < EI_DNS_HEADER_BYTES || get16(reply + 4) != 1) {
        ei_dns_set_code(r, EI_DNS_SERVER_FAILURE);
        return;
    }
    ei_dns_set_code(r, (enum ei_dns_code)(reply[3] & 0x0f));
    size_t at = skip_name(reply, len, EI_DNS_HEADER_BYTES) + 4;
    for (unsigned left = get16(reply + 6); left > 0; left--) {
        at = skip_name(reply, len, at) + FIXED_BYTES;
        if (at > len || get16(reply + at - 2) > len - at)
            return;
        if (get16(reply + at - FIXED_BYTES) == EI_DNS_A && get16(reply + at - 2) == 4)
            ei_dns_add_address(r, (uint32_t)get16(reply + at) << 16 | get16(reply + at + 2));
        at += get16(reply + at - 2);
    }
}
