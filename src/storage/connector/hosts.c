#include "storage/connector/hosts.h"

#include "foundation/base/mem.h"
#include "storage/connector/address.h"
#include "foundation/os/caller.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#define CONNECT_TIMEOUT_MS 10000

struct rule {
    struct ei_endpoint at; /* port 0: any */
    bool subdomains;
    int family; /* 0: a name */
    unsigned char address[sizeof(struct in6_addr)];
    unsigned long bits;
};

static bool parse_rule(const char *text, size_t len, struct rule *r) {
    char *copy = ei_strndup(text, len), *slash = strchr(copy, '/'), *end = NULL;
    const char *p = copy + strspn(copy, " ");
    *r = (struct rule){.subdomains = strncmp(p, "*.", 2) == 0};
    p += r->subdomains;
    bool valid = true;
    if (slash != NULL) {
        r->bits = strtoul(slash + 1, &end, 10);
        valid = end > slash + 1;
        memmove(slash, end, strlen(end) + 1);
    }
    valid = valid && ei_endpoint_next(&p, 0, &r->at);
    free(copy);
    if (!valid)
        return false;
    r->family = inet_pton(AF_INET, r->at.host, r->address) == 1    ? AF_INET
                : inet_pton(AF_INET6, r->at.host, r->address) == 1 ? AF_INET6
                                                                   : 0;
    unsigned long most = r->family == AF_INET ? 32 : 128;
    r->bits = end != NULL ? r->bits : most;
    return r->bits <= most && (end == NULL || r->family != 0);
}

static bool covers(const struct rule *r, const struct sockaddr *a) {
    if (a == NULL || a->sa_family != r->family)
        return false;
    const unsigned char *bytes =
        r->family == AF_INET
            ? (const unsigned char *)&((const struct sockaddr_in *)(const void *)a)->sin_addr
            : ((const struct sockaddr_in6 *)(const void *)a)->sin6_addr.s6_addr;
    size_t n = r->bits / 8, rest = r->bits % 8;
    return memcmp(bytes, r->address, n) == 0 &&
           (rest == 0 || (bytes[n] ^ r->address[n]) >> (8 - rest) == 0);
}

static bool names(const struct rule *r, const char *host) {
    size_t len = strlen(host), n = strlen(r->at.host);
    return (r->subdomains ? len > n : len == n) && strcasecmp(host + len - n, r->at.host) == 0;
}

int ei_hosts_validate(const char *list, struct ei_error *e) {
    struct rule r;
    for (size_t n; *list != '\0'; list += n + (list[n] == ',')) {
        n = strcspn(list, ",");
        if (!parse_rule(list, n, &r))
            return ei_fail(e, EI_USAGE,
                           "\"%.*s\" is not a host: write NAME, *.DOMAIN, ADDRESS or ADDRESS/BITS, "
                           "with an optional :PORT",
                           (int)EI_MIN(n, 100u), list);
    }
    return 0;
}

bool ei_hosts_allow(const char *list, const char *host, const struct sockaddr *address,
                    unsigned port) {
    struct rule r;
    if (list[0] == '\0' || strcmp(list, "none") == 0)
        return list[0] == '\0';
    for (size_t n; *list != '\0'; list += n + (list[n] == ',')) {
        n = strcspn(list, ",");
        if (parse_rule(list, n, &r) && (r.at.port == 0 || r.at.port == port) &&
            (r.family != 0 ? covers(&r, address) : names(&r, host)))
            return true;
    }
    return false;
}

int ei_hosts_refuse(const char *host, unsigned port, struct ei_error *e) {
    return ei_fail(e, EI_DENIED,
                   "%s:%u is not among the hosts that connectors may reach: an administrator can "
                   "add it with `eider auth hosts`",
                   host, port);
}

int ei_hosts_check(const char *list, const char *host, unsigned port, struct ei_error *e) {
    struct addrinfo *found = NULL;
    if (ei_hosts_allow(list, host, NULL, port))
        return 0;
    bool allowed =
        getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) == 0;
    for (const struct addrinfo *a = found; allowed && a != NULL; a = a->ai_next)
        allowed = ei_hosts_allow(list, host, a->ai_addr, port);
    if (found != NULL)
        freeaddrinfo(found);
    return allowed ? 0 : ei_hosts_refuse(host, port, e);
}

static int connect_to(const struct addrinfo *address) {
    int fd = ei_caller_anonymous_socket(address->ai_addr), error = ETIMEDOUT;
    struct pollfd ready = {fd, POLLOUT, 0};
    if (fd < 0)
        return -1;
    if (connect(fd, address->ai_addr, address->ai_addrlen) != 0 && errno != EINPROGRESS)
        error = errno;
    else if (poll(&ready, 1, CONNECT_TIMEOUT_MS) == 1)
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
    if (error == 0)
        return fd;
    (void)close(fd);
    errno = error;
    return -1;
}

/* The list is applied to the very address that is connected to. */
int ei_hosts_connect(const char *list, const char *host, unsigned port, struct ei_error *e) {
    struct addrinfo *found = NULL;
    char service[16];
    (void)snprintf(service, sizeof service, "%u", port);
    int fd = -1,
        error = getaddrinfo(host, service, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);
    if (error != 0)
        return ei_fail(e, EI_INVALID, "cannot find the host %s: %s", host, gai_strerror(error));
    for (const struct addrinfo *at = found; at != NULL && fd < 0; at = at->ai_next)
        if (ei_hosts_allow(list, host, at->ai_addr, port)) {
            fd = connect_to(at);
            error = errno;
        }
    freeaddrinfo(found);
    if (fd >= 0)
        return fd;
    return error != 0 ? ei_fail_errno(e, EI_IO, error, "cannot connect to %s:%u", host, port)
                      : ei_hosts_refuse(host, port, e);
}
