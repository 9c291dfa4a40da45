/* Whose process is at the other end of a connection within this machine. */
#include "base/mem.h"
#include "os/os.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Does the line of /proc/net/tcp tell of this socket, as one of our account, or of root? */
static bool is_ours(const char *line, const char *ip, unsigned port, unsigned server) {
    char from[33], to[33];
    unsigned local, remote, state, uid;
    size_t n = strlen(ip);
    return sscanf(line, "%*s %32[0-9A-F]:%4x %32[0-9A-F]:%4x %2x %*x:%*x %*x:%*x %*x %u", from,
                  &local, to, &remote, &state, &uid) == 6 &&
           strlen(from) >= n && strcmp(from + strlen(from) - n, ip) == 0 && local == port &&
           remote == server && state == 1 && (uid == geteuid() || uid == 0);
}

bool ei_caller_is_own(const char *ip, int port, int server) {
    static const char *const LISTS[] = {"/proc/net/tcp", "/proc/net/tcp6"};
    char line[512], shown[9];
    struct in_addr address;
    bool known = false;
    if (inet_pton(AF_INET, ip, &address) != 1)
        return false;
    (void)snprintf(shown, sizeof shown, "%08X", address.s_addr);
    for (size_t i = 0; i < EI_ARRAY_LEN(LISTS) && !known; i++) {
        FILE *f = fopen(LISTS[i], "re");
        while (f != NULL && !known && fgets(line, sizeof line, f) != NULL)
            known = is_ours(line, shown, (unsigned)port, (unsigned)server);
        if (f != NULL)
            (void)fclose(f);
    }
    return known;
}
