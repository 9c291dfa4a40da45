#include "cli/deploy/hosts.h"

#include "foundation/base/mem.h"
#include "cli/cli.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\r"
#define NAME_MAX_BYTES 64
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

const char *const EI_DEPLOY_ROLE_NAMES[EI_DEPLOY_ROLES] = {"master", "worker", "gateway"};

enum { OF_WORKER = 1 << EI_DEPLOY_WORKER, OF_GATEWAY = 1 << EI_DEPLOY_GATEWAY };
static const struct {
    const char *name;
    unsigned roles; /* whose option it is */
} SETTINGS[] = {
    {"cores", OF_WORKER},
    {"memory", OF_WORKER},
    {"label", OF_WORKER},
    {"resource", OF_WORKER},
    {"accounts", OF_WORKER},
    {"tables-dir", OF_WORKER | OF_GATEWAY},
    {"listen", OF_WORKER},
    {"name", 0},
    {"master-listen", 1 << EI_DEPLOY_MASTER},
    {"gateway-listen", OF_GATEWAY},
    {"spark-port", OF_GATEWAY},
};

void ei_deploy_hosts_release(struct ei_deploy_hosts *h) {
    for (size_t i = 0; i < h->count; i++) {
        free(h->items[i].host);
        free(h->items[i].name);
        for (int role = 0; role < EI_DEPLOY_ROLES; role++)
            ei_buf_release(&h->items[i].options[role]);
    }
    free(h->items);
    *h = (struct ei_deploy_hosts){0};
}

/* "anna@node2.example.org" is node2.example.org, and so it is called. */
static int set_name(struct ei_deploy_host *h, const char *name, struct ei_error *e) {
    size_t n = strspn(name, LETTERS "._-");
    if (n == 0 || n > NAME_MAX_BYTES || name[n] != '\0' || strspn(name, LETTERS) == 0)
        return ei_fail(e, EI_USAGE,
                       "'%s' is not a valid node name: set name= to one with letters, digits, '.', "
                       "'-' and '_'",
                       name);
    free(h->name);
    h->name = ei_strdup(name);
    return 0;
}

static int set(struct ei_deploy_host *h, const char *word, const char *value, struct ei_error *e) {
    size_t n = (size_t)(value - word), i = 0;
    while (i < EI_ARRAY_LEN(SETTINGS) &&
           (strlen(SETTINGS[i].name) != n || memcmp(SETTINGS[i].name, word, n) != 0))
        i++;
    if (i == EI_ARRAY_LEN(SETTINGS))
        return ei_fail(e, EI_USAGE,
                       "there is no setting '%.*s': use name, cores, memory, label, resource, "
                       "listen, master-listen, gateway-listen, spark-port, accounts or tables-dir",
                       (int)n, word);
    value++;
    if (strcmp(SETTINGS[i].name, "name") == 0)
        return set_name(h, value, e);
    uint64_t bytes = strcmp(SETTINGS[i].name, "memory") == 0 ? ei_cli_size(value) : 0;
    if (value[0] == '\0' || (strcmp(SETTINGS[i].name, "memory") == 0 && bytes == 0))
        return ei_fail(e, EI_USAGE, "%s needs a value such as %s, not '%s'", SETTINGS[i].name,
                       strcmp(SETTINGS[i].name, "memory") == 0 ? "16GB" : "8", value);
    for (int role = 0; role < EI_DEPLOY_ROLES; role++) {
        if ((SETTINGS[i].roles >> role & 1) == 0)
            continue;
        ei_buf_printf(&h->options[role], "%s--%s ", h->options[role].len > 0 ? " " : "",
                      strstr(SETTINGS[i].name, "listen") != NULL ? "listen" : SETTINGS[i].name);
        if (bytes > 0)
            ei_buf_printf(&h->options[role], "%" PRIu64, bytes);
        else
            ei_buf_puts(&h->options[role], value);
    }
    return 0;
}

static int add_word(struct ei_deploy_host *h, const char *word, struct ei_error *e) {
    const char *equals = strchr(word, '=');
    if (equals != NULL)
        return set(h, word, equals, e);
    for (int role = 0; role < EI_DEPLOY_ROLES; role++)
        if (strcmp(word, EI_DEPLOY_ROLE_NAMES[role]) == 0) {
            h->roles |= 1u << role;
            return 0;
        }
    return ei_fail(e, EI_USAGE, "'%s' is not a role: use master, worker or gateway", word);
}

static int parse_line(char *line, struct ei_deploy_host *h, struct ei_error *e) {
    char *word = strsep(&line, BLANKS);
    const char *at = strrchr(word, '@'), *name = at != NULL ? at + 1 : word;
    h->host = ei_strdup(word);
    if (word[0] == '-' || name[0] == '\0')
        return ei_fail(e, EI_USAGE, "'%s' is not a valid ssh host", word);
    while ((word = strsep(&line, BLANKS)) != NULL)
        if (word[0] != '\0' && add_word(h, word, e) != 0)
            return -1;
    if (h->roles == 0)
        h->roles = OF_WORKER;
    return h->name != NULL ? 0 : set_name(h, name, e);
}

static int check_names(const struct ei_deploy_hosts *h, struct ei_error *e) {
    const struct ei_deploy_host *last = &h->items[h->count - 1];
    for (size_t i = 0; i + 1 < h->count; i++)
        if (strcmp(h->items[i].name, last->name) == 0)
            return ei_fail(e, EI_USAGE, "%s is already listed in line %u: use one line per machine",
                           last->name, h->items[i].line);
    return 0;
}

int ei_deploy_hosts_parse(const char *name, const char *text, struct ei_deploy_hosts *out,
                          struct ei_error *e) {
    char *copy = ei_strdup(text), *rest = copy, *line;
    size_t capacity = 0;
    int rc = 0;
    *out = (struct ei_deploy_hosts){0};
    for (unsigned number = 1; rc == 0 && (line = strsep(&rest, "\n")) != NULL; number++) {
        line[strcspn(line, "#")] = '\0';
        line += strspn(line, BLANKS);
        if (line[0] == '\0')
            continue;
        if (out->count == capacity) {
            capacity = capacity * 2 + 16;
            out->items = ei_realloc(out->items, capacity * sizeof *out->items);
        }
        struct ei_deploy_host *h = &out->items[out->count++];
        *h = (struct ei_deploy_host){.line = number};
        if (parse_line(line, h, e) != 0 || check_names(out, e) != 0)
            rc = ei_wrap(e, "%s:%u", name, number);
    }
    free(copy);
    if (rc == 0 && out->count == 0)
        rc = ei_fail(e, EI_USAGE, "%s lists no machine: a line looks like 'node2 master worker'",
                     name);
    if (rc != 0)
        ei_deploy_hosts_release(out);
    return rc;
}
