/* The names below "consul", each with an optional "dc1" before that:
 *
 *   [TAG.]NAME.service    _NAME._TAG.service    NODE.node    HEX.addr */
#include "coordination/consul/internal.h"

#include "foundation/base/mem.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

static bool cut_suffix(char *name, const char *suffix) {
    size_t len = strlen(name), cut = strlen(suffix);
    if (len < cut || strcmp(name + len - cut, suffix) != 0)
        return false;
    name[len - cut] = '\0';
    return true;
}

static bool read_ip(const char *address, uint32_t *ip) {
    uint8_t b[4] = {0};
    bool is_ip = inet_pton(AF_INET, address, b) == 1;
    *ip = (uint32_t)b[0] << 24 | (uint32_t)b[1] << 16 | (uint32_t)b[2] << 8 | b[3];
    return is_ip;
}

/* `seen` has the addresses that the reply holds. A host name can only stand alone. */
static void add_address(const struct ei_dns_query *q, const char *address, struct ei_map *seen,
                        struct ei_dns_reply *reply) {
    uint32_t ip;
    uint8_t ip6[16];
    bool is_4 = read_ip(address, &ip), is_6 = inet_pton(AF_INET6, address, ip6) == 1;
    bool wanted = q->type == EI_DNS_ANY || (q->type == EI_DNS_A && !is_6) ||
                  (q->type == EI_DNS_AAAA && !is_4);
    if (!wanted || ei_map_get(seen, address) != NULL || ei_map_get(seen, "") != NULL ||
        (!is_4 && !is_6 && seen->count > 0))
        return;
    (void)ei_map_put(seen, is_4 || is_6 ? address : "", reply);
    if (is_4)
        ei_dns_add_address(reply, ip);
    else if (is_6)
        ei_dns_add_address6(reply, ip6);
    else
        ei_dns_add_name(reply, EI_DNS_CNAME, address);
}

/* The name by which an SRV record refers to a service's own address. The caller frees. */
static char *name_of_address(const char *address) {
    struct ei_buf name = {0};
    uint8_t ip[16];
    size_t len = inet_pton(AF_INET, address, ip) == 1    ? 4
                 : inet_pton(AF_INET6, address, ip) == 1 ? 16
                                                         : 0;
    for (size_t i = 0; i < len; i++)
        ei_buf_printf(&name, "%02x", ip[i]);
    ei_buf_puts(&name, len > 0 ? ".addr." EI_CONSUL_DATACENTER ".consul" : address);
    return name.data;
}

/* For SRV, `seen` has "NODE ADDRESS PORT" of each record, and maps each target to its address. */
static void add_instance(const struct ei_consul *c, const struct ei_dns_query *q,
                         const struct ei_consul_entry *service, struct ei_map *seen,
                         struct ei_dns_reply *reply) {
    const struct ei_consul_entry *node = ei_consul_find(c, EI_CONSUL_NODE, "", service->node);
    const char *own = ei_consul_text(service->doc, "Address");
    const char *address = own[0] != '\0' ? own : ei_consul_text(node->doc, "Address");
    if (q->type != EI_DNS_SRV) {
        add_address(q, address, seen, reply);
        return;
    }
    char *record =
        ei_asprintf("%s %s %u", node->id, own, (uint16_t)ei_consul_int(service->doc, "Port"));
    bool repeated = ei_map_put(seen, record, (void *)(uintptr_t) "") != NULL;
    free(record);
    if (repeated)
        return;
    char *target = own[0] != '\0'
                       ? name_of_address(own)
                       : ei_asprintf("%s.node." EI_CONSUL_DATACENTER ".consul", node->id);
    int64_t weight =
        ei_consul_int(ei_consul_get(service->doc, "Weights"),
                      ei_consul_has_check(c, service, "warning") ? "Warning" : "Passing");
    ei_dns_add_weighted_service(reply, 1, (uint16_t)weight,
                                (uint16_t)ei_consul_int(service->doc, "Port"), target);
    (void)ei_map_put(seen, target, (void *)(uintptr_t)address);
    free(target);
}

static bool has_tag(const struct ei_consul_entry *service, const char *tag) {
    json_object *tags = ei_consul_get(service->doc, "Tags");
    for (size_t i = 0; i < ei_consul_length(tags); i++)
        if (strcasecmp(json_object_get_string(json_object_array_get_idx(tags, i)), tag) == 0)
            return true;
    return tag[0] == '\0';
}

/* The healthy instances, from a random one on, so that clients spread out. */
static bool resolve_service(const struct ei_consul *c, const struct ei_dns_query *q, char *name,
                            uint64_t random, struct ei_map *seen, struct ei_dns_reply *reply) {
    char *dot = strrchr(name, '.');
    const char *tag = "";
    if (dot != NULL) {
        bool rfc_2782 = name[0] == '_' && dot[1] == '_';
        *dot = '\0';
        tag = !rfc_2782 ? name : strcmp(dot + 2, "tcp") != 0 ? dot + 2 : "";
        name = rfc_2782 ? name + 1 : dot + 1;
    }
    struct ei_consul_entry **all = ei_consul_instances(c, name);
    size_t count = 0;
    uint32_t ip;
    bool found = false;
    while (all[count] != NULL)
        count++;
    for (size_t n = 0; n < count && !ei_dns_is_truncated(reply); n++) {
        const struct ei_consul_entry *service = all[(random % count + n) % count];
        if (!has_tag(service, tag) || ei_consul_has_check(c, service, "critical"))
            continue;
        add_instance(c, q, service, seen, reply);
        found = true;
    }
    for (size_t i = 0; q->type == EI_DNS_SRV && i < seen->count; i++)
        if (read_ip(seen->entries[i].value, &ip))
            ei_dns_add_additional(reply, seen->entries[i].name, ip);
    free(all);
    return found;
}

static bool resolve_node(const struct ei_consul *c, const struct ei_dns_query *q, const char *name,
                         struct ei_map *seen, struct ei_dns_reply *reply) {
    for (size_t i = 0; i < ei_consul_count(c, EI_CONSUL_NODE); i++) {
        const struct ei_consul_entry *node = ei_consul_at(c, EI_CONSUL_NODE, i);
        if (strcasecmp(node->id, name) == 0) {
            add_address(q, ei_consul_text(node->doc, "Address"), seen, reply);
            return true;
        }
    }
    return false;
}

static bool resolve_hex(const struct ei_dns_query *q, const char *hex, struct ei_dns_reply *reply) {
    size_t len = strlen(hex);
    uint8_t ip6[16];
    if ((len != 8 && len != 32) || strspn(hex, "0123456789abcdef") != len)
        return false;
    for (size_t i = 0; i < len / 2; i++)
        ip6[i] = (uint8_t)strtoul((const char[]){hex[2 * i], hex[2 * i + 1], '\0'}, NULL, 16);
    if (len == 8 && (q->type == EI_DNS_A || q->type == EI_DNS_ANY))
        ei_dns_add_address(reply, (uint32_t)strtoul(hex, NULL, 16));
    if (len == 32 && (q->type == EI_DNS_AAAA || q->type == EI_DNS_ANY))
        ei_dns_add_address6(reply, ip6);
    return true;
}

void ei_consul_resolve(const struct ei_consul *c, const struct ei_dns_query *q, uint64_t random,
                       struct ei_dns_reply *reply) {
    char name[sizeof q->name];
    struct ei_map seen = {0};
    bool found = false;
    memcpy(name, q->name, sizeof name);
    if (q->problem != EI_DNS_NO_ERROR || !cut_suffix(name, ".consul")) {
        ei_dns_set_code(reply, q->problem != EI_DNS_NO_ERROR ? q->problem : EI_DNS_REFUSED);
        return;
    }
    (void)cut_suffix(name, "." EI_CONSUL_DATACENTER);
    if (cut_suffix(name, ".service")) {
        found = resolve_service(c, q, name, random, &seen, reply);
    } else if (cut_suffix(name, ".node")) {
        found = resolve_node(c, q, name, &seen, reply);
    } else if (cut_suffix(name, ".addr")) {
        found = resolve_hex(q, name, reply);
    }
    if (!found)
        ei_dns_set_code(reply, EI_DNS_NO_SUCH_NAME);
    ei_map_release(&seen);
}
