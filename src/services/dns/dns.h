/* DNS messages (RFC 1035) as a server needs them: read a query, write its reply. */
#ifndef EIDER_DNS_DNS_H
#define EIDER_DNS_DNS_H

#include "foundation/base/buf.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define EI_DNS_HEADER_BYTES 12
#define EI_DNS_NAME_MAX 253
#define EI_DNS_UDP_MAX 4096
#define EI_DNS_TCP_MAX 65535

enum ei_dns_type {
    EI_DNS_A = 1,
    EI_DNS_CNAME = 5,
    EI_DNS_PTR = 12,
    EI_DNS_AAAA = 28,
    EI_DNS_SRV = 33,
    EI_DNS_ANY = 255
};
enum ei_dns_code {
    EI_DNS_NO_ERROR,
    EI_DNS_FORMAT_ERROR,
    EI_DNS_SERVER_FAILURE,
    EI_DNS_NO_SUCH_NAME,
    EI_DNS_NOT_IMPLEMENTED,
    EI_DNS_REFUSED
};

struct ei_dns_query {
    const uint8_t *bytes;           /* borrowed */
    size_t question_end;            /* a reply repeats the bytes up to here */
    enum ei_dns_code problem;       /* reply with this code if it is not EI_DNS_NO_ERROR */
    char name[EI_DNS_NAME_MAX + 1]; /* lower case, without the final dot */
    uint16_t type;
    size_t udp_bytes; /* the largest reply that the client takes over UDP */
};
/* False: the bytes are no query, and get no reply. */
bool ei_dns_read_query(const uint8_t *bytes, size_t len, struct ei_dns_query *out);

/* Records that do not fit are left out, and the reply is marked as truncated. */
struct ei_dns_reply {
    struct ei_buf bytes; /* the caller releases it */
    size_t max_bytes;
    uint32_t ttl_s;
};
void ei_dns_reply_init(struct ei_dns_reply *r, const struct ei_dns_query *q, size_t max_bytes,
                       uint32_t ttl_s);
bool ei_dns_is_truncated(const struct ei_dns_reply *r);
void ei_dns_set_code(struct ei_dns_reply *r, enum ei_dns_code code);
/* Answers for the name in the question. A target that is no valid name is left out. */
void ei_dns_add_address(struct ei_dns_reply *r, uint32_t ip);
void ei_dns_add_name(struct ei_dns_reply *r, enum ei_dns_type type, const char *target);
void ei_dns_add_service(struct ei_dns_reply *r, uint16_t port, const char *target);
void ei_dns_add_address6(struct ei_dns_reply *r, const uint8_t ip[16]);
void ei_dns_add_weighted_service(struct ei_dns_reply *r, uint16_t priority, uint16_t weight,
                                 uint16_t port, const char *target);
/* After all answers: the address of a target, if it fits. */
void ei_dns_add_additional(struct ei_dns_reply *r, const char *name, uint32_t ip);

/* To resolve a name at another server: appends a query for its IPv4 addresses. False: no name. */
bool ei_dns_write_query(struct ei_buf *out, uint16_t id, const char *name);
/* Adds the IPv4 addresses among the answers of that server's reply, and takes over its code. */
void ei_dns_copy_addresses(struct ei_dns_reply *r, const uint8_t *reply, size_t len);

#endif
