/* The administrator's list of hosts that connectors may reach. Entries are separated by commas:
 * NAME, *.DOMAIN, ADDRESS or ADDRESS/BITS, each with an optional :PORT. An IPv6 address stands in
 * brackets. An empty list allows every host, and "none" no host. */
#ifndef EIDER_CONNECTOR_HOSTS_H
#define EIDER_CONNECTOR_HOSTS_H

#include "foundation/base/error.h"

#include <sys/socket.h>

int ei_hosts_validate(const char *list, struct ei_error *e);
/* address: what the name resolved to, or NULL. Does not block. */
bool ei_hosts_allow(const char *list, const char *host, const struct sockaddr *address,
                    unsigned port);
/* Resolves the name if it is not listed itself; then all of its addresses must be. */
int ei_hosts_check(const char *list, const char *host, unsigned port, struct ei_error *e);
/* A daemon's connection for a user, to an address that the list allows: a non-blocking socket, or
 * -1. */
int ei_hosts_connect(const char *list, const char *host, unsigned port, struct ei_error *e);
int ei_hosts_refuse(const char *host, unsigned port, struct ei_error *e);

#endif
