/* Settings, files and services from which the clients of object stores get their credentials. */
#include "storage/files/cloud.h"

#include "foundation/base/mem.h"

#include <ctype.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define FILE_BYTES_MAX (1u << 20)

int ei_cloud_open(struct ei_cloud *c, const struct ei_foreign *at, bool writes,
                  struct ei_error *e) {
    const struct ei_far *f = at->far;
    *c = (struct ei_cloud){.at = at};
    ei_account_self(&c->account);
    if (f->user != NULL && geteuid() == 0 &&
        ei_account_map(f->accounts, NULL, f->user, &c->account, NULL) != 0)
        return ei_fail(e, EI_DENIED, "the user %s has no account on this machine", f->user);
    c->own_account = c->account.uid == geteuid();
    return ei_store_grants_find(at, writes, &c->arena, &c->catalog, &c->session, e);
}

int ei_cloud_close(struct ei_cloud *c, int rc) {
    ei_arena_release(&c->arena);
    return rc;
}

/* ---- settings ---- */

static const char *unless_empty(const char *text) {
    return text != NULL && text[0] != '\0' ? text : NULL;
}

const char *ei_cloud_option(struct ei_options options, const char *name) {
    for (size_t i = options.count; i-- > 0;)
        if (strcmp(options.items[i].key, name) == 0)
            return unless_empty(options.items[i].value);
    return NULL;
}

const char *ei_cloud_environment(const char *name) {
    return unless_empty(getenv(name));
}

const char *ei_cloud_variable(const struct ei_cloud *c, const char *name) {
    return c->own_account ? ei_cloud_environment(name) : NULL;
}

const char *ei_cloud_member(struct ei_cloud *c, struct json_object *o, const char *name) {
    return ei_arena_strdup(&c->arena, unless_empty(ei_files_text(o, name)));
}

/* ---- the account and the machine ---- */

const char *ei_cloud_home_path(struct ei_cloud *c, const char *below) {
    return ei_arena_printf(&c->arena, "%s/%s",
                           ei_either(ei_cloud_variable(c, "HOME"), c->account.home), below);
}

int ei_cloud_read(struct ei_cloud *c, const char *path, const char **text, struct ei_error *e) {
    struct ei_buf b = {0};
    if (!c->own_account)
        ei_account_borrow(&c->account);
    int rc = ei_read_file(path, FILE_BYTES_MAX, &b, e);
    if (!c->own_account)
        ei_account_return();
    while (b.len > 0 && isspace((unsigned char)b.data[b.len - 1]))
        b.data[--b.len] = '\0';
    *text = ei_arena_adopt(&c->arena, ei_buf_steal(&b));
    if (rc != 0 && e != NULL)
        e->code = EI_DENIED; /* it is not the object that is missing */
    return rc;
}

int ei_cloud_read_named(struct ei_cloud *c, const char *setting, const char *path,
                        const char **text, struct ei_error *e) {
    if (c->own_account && !c->session.trusted)
        return ei_fail(e, EI_DENIED,
                       "%s names a file, which only administrators and users with an account of "
                       "their own may do: put the credentials into the settings",
                       setting);
    return ei_cloud_read(c, path, text, e) == 0 ? 0 : ei_wrap(e, "%s", setting);
}

int ei_cloud_check_machine(const struct ei_cloud *c, struct ei_error *e) {
    const char *user = c->at->far->user, *list = ei_cloud_environment(EI_MACHINE_ROLE_VARIABLE);
    for (size_t n; list != NULL && *(list += strspn(list, ", ")) != '\0'; list += n) {
        n = strcspn(list, ", ");
        if (user == NULL || (n == 1 && *list == '*') ||
            (n == strlen(user) && strncmp(list, user, n) == 0))
            return 0;
    }
    return ei_fail(e, EI_DENIED,
                   "the machine's role is off for %s: list the users who may have it in "
                   "the variable " EI_MACHINE_ROLE_VARIABLE "%s",
                   ei_either(user, "this command"),
                   user != NULL ? " of all gateways and workers" : "");
}

/* ---- requests ---- */

const char *ei_cloud_escape(struct ei_cloud *c, const char *text) {
    struct ei_buf b = {0};
    ei_http_put_escaped(&b, text);
    return ei_arena_adopt(&c->arena, ei_buf_steal(&b));
}

const char *ei_cloud_form(struct ei_cloud *c, const struct ei_option *pairs, size_t count) {
    struct ei_buf b = {0};
    for (size_t i = 0; i < count; i++) {
        if (pairs[i].value == NULL)
            continue;
        ei_buf_printf(&b, "%s%s=", b.len > 0 ? "&" : "", pairs[i].key);
        ei_http_put_escaped(&b, pairs[i].value);
    }
    return ei_arena_adopt(&c->arena, ei_buf_steal(&b));
}

static int by_name(const void *a, const void *b) {
    return strcmp(((const struct ei_option *)a)->key, ((const struct ei_option *)b)->key);
}

const char *ei_cloud_sort_headers(struct ei_cloud *c, const char *headers) {
    struct ei_options lines = {0};
    struct ei_buf sorted = {0};
    for (char *rest = ei_arena_strdup(&c->arena, headers), *line;
         (line = strsep(&rest, "\n")) != NULL;) {
        const char *name = strsep(&line, ":");
        if (line != NULL)
            EI_LIST_ADD(&c->arena, &lines, ((struct ei_option){name, line}));
    }
    if (lines.count > 1)
        qsort(lines.items, lines.count, sizeof *lines.items, by_name);
    for (size_t i = 0; i < lines.count; i++)
        ei_buf_printf(&sorted, "%s:%s\n", lines.items[i].key, lines.items[i].value);
    return ei_arena_adopt(&c->arena, ei_buf_steal(&sorted));
}

/* Over a connection of its own, so that the store's retries and counts stay the store's. */
int ei_cloud_call(struct ei_cloud *c, struct ei_web_request r, const char *text, int *status,
                  const char **answer, struct ei_error *e) {
    struct ei_far far = {.user = r.to_machine ? NULL : c->at->far->user};
    struct ei_web_answer got = {0};
    struct ei_buf body = {0};
    if (strncmp(r.url, "http://", strlen("http://")) != 0 &&
        strncmp(r.url, "https://", strlen("https://")) != 0)
        return ei_fail(e, EI_INVALID, "an address must look like https://host:port/path");
    ei_buf_puts(&body, ei_either(text, ""));
    r.body = &body;
    int rc =
        ei_web_call(&(struct ei_foreign){&far, r.url, .prefix = ei_uri_prefix(r.url)}, &r, &got, e);
    *status = got.status;
    *answer = ei_arena_strdup(&c->arena, ei_either(got.body.data, ""));
    ei_buf_release(&body);
    ei_web_answer_release(&got);
    ei_far_release(&far);
    return rc;
}

int64_t ei_cloud_time_ms(const char *iso8601) {
    struct tm parts = {0}, zone = {0};
    const char *rest = iso8601 != NULL ? strptime(iso8601, "%Y-%m-%dT%T", &parts) : NULL;
    if (rest == NULL)
        return 0;
    (void)strptime(rest + strspn(rest, ".0123456789"), "%z", &zone);
    return ((int64_t)timegm(&parts) - zone.tm_gmtoff) * 1000;
}
