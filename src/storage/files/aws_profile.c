/* The profile and the endpoints of AWS that an account has, and the settings of a session. */
#include "storage/files/aws.h"

#include "foundation/base/mem.h"

#include <ctype.h>
#include <stdlib.h>

#define LABEL "abcdefghijklmnopqrstuvwxyz0123456789-"

/* ---- the files ---- */

static char *trimmed(char *text) {
    char *end = text + strlen(text);
    while (end > text && isspace((unsigned char)end[-1]))
        *--end = '\0';
    return text + strspn(text, " \t");
}

/* "[profile a ]" -> "a", "[services  a]" -> "services a". */
static char *section_name(char *line) {
    char *name = trimmed(strsep(&line, "]") + 1), *second = name + strcspn(name, " \t");
    size_t first = (size_t)(second - name);
    if (*second == '\0')
        return ei_strdup(name);
    second = trimmed(second);
    return strncmp(name, "profile", first) == 0 ? ei_strdup(second)
                                                : ei_asprintf("%.*s %s", (int)first, name, second);
}

/* Adds the lines "key = value" of one section, unless *out has the key already. Indented lines
 * below "s3 =" become "s3.key". False: there is no such section. */
static bool read_section(const char *text, const char *section, struct json_object *out) {
    char *copy = ei_strdup(text);
    const char *parent = NULL;
    size_t parent_indent = 0;
    bool inside = false, found = false;
    for (char *rest = copy, *line; (line = strsep(&rest, "\n")) != NULL;) {
        size_t indent = strspn(line, " \t");
        char *value = line = trimmed(line);
        if (line[0] == '[') {
            char *name = section_name(line);
            inside = strcmp(name, section) == 0;
            found = found || inside;
            parent = NULL;
            free(name);
            continue;
        }
        char *key = trimmed(strsep(&value, "="));
        if (!inside || value == NULL || key[0] == '#' || key[0] == ';')
            continue;
        for (char *p = key; *p != '\0'; p++)
            *p = (char)tolower((unsigned char)*p);
        value = trimmed(value);
        parent = indent > parent_indent ? parent : NULL;
        char *full = parent != NULL ? ei_asprintf("%s.%s", parent, key) : ei_strdup(key);
        if (value[0] != '\0' && json_object_object_get(out, full) == NULL)
            (void)ei_change_text(out, full, value);
        if (value[0] == '\0' && parent == NULL) {
            parent = key;
            parent_indent = indent;
        }
        free(full);
    }
    free(copy);
    return found;
}

static void add_all(struct ei_arena *a, struct json_object *values, struct ei_options *out) {
    json_object_object_foreach(values, key, value) {
        EI_LIST_ADD(a, out,
                    ((struct ei_option){ei_arena_strdup(a, key),
                                        ei_arena_strdup(a, json_object_get_string(value))}));
    }
}

int ei_aws_profile(struct ei_arena *a, const char *credentials, const char *config,
                   const char *name, struct ei_options *out, struct ei_error *e) {
    struct json_object *values = json_object_new_object(), *services = json_object_new_object();
    bool in_credentials = read_section(credentials, name, values);
    int rc = 0;
    *out = (struct ei_options){0};
    if (!read_section(config, name, values) && !in_credentials && strcmp(name, "default") != 0)
        rc = ei_fail(e, EI_UNSUPPORTED,
                     "there is no AWS profile %s in ~/.aws/credentials or ~/.aws/config", name);
    const char *section = ei_arena_printf(a, "services %s", ei_files_text(values, "services"));
    if (json_object_object_get(values, "services") != NULL &&
        !read_section(config, section, services))
        rc = ei_fail(e, EI_UNSUPPORTED, "the AWS configuration has no section [%s]", section);
    json_object_object_del(values, "s3.endpoint_url"); /* it counts only in that section */
    add_all(a, values, out);
    add_all(a, services, out);
    json_object_put(values);
    json_object_put(services);
    return rc;
}

static const char *read_file(struct ei_cloud *c, const char *variable, const char *usual) {
    const char *text = "";
    (void)ei_cloud_read(c, ei_either(ei_cloud_variable(c, variable), ei_cloud_home_path(c, usual)),
                        &text, NULL);
    return text;
}

int ei_aws_open(struct ei_aws *aws, struct ei_cloud *c, struct ei_error *e) {
    *aws = (struct ei_aws){c,
                           read_file(c, "AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials"),
                           read_file(c, "AWS_CONFIG_FILE", ".aws/config"),
                           ei_either(ei_cloud_variable(c, "AWS_PROFILE"), "default"),
                           .may_use_account = true,
                           .may_use_machine = true};
    int rc = ei_aws_profile(&c->arena, aws->credentials_file, aws->config_file, aws->profile_name,
                            &aws->profile, e);
    aws->region = ei_either(
        ei_either(ei_cloud_variable(c, "AWS_REGION"), ei_cloud_variable(c, "AWS_DEFAULT_REGION")),
        ei_either(ei_cloud_option(aws->profile, "region"), "us-east-1"));
    aws->ca_path = ei_either(ei_cloud_variable(c, "AWS_CA_BUNDLE"),
                             ei_cloud_option(aws->profile, "ca_bundle"));
    return rc;
}

/* ---- endpoints and settings ---- */

const char *ei_aws_endpoint(const struct ei_aws *aws, const char *service) {
    struct ei_cloud *c = aws->cloud;
    char *variable = ei_arena_printf(&c->arena, "AWS_ENDPOINT_URL_%s", service);
    for (char *p = variable; *p != '\0'; p++)
        *p = (char)toupper((unsigned char)*p);
    return ei_either(
        ei_either(ei_cloud_variable(c, variable), ei_cloud_variable(c, "AWS_ENDPOINT_URL")),
        ei_either(
            ei_cloud_option(aws->profile, ei_arena_printf(&c->arena, "%s.endpoint_url", service)),
            ei_cloud_option(aws->profile, "endpoint_url")));
}

/* A bucket's empty value hides the general one. */
const char *ei_aws_setting(const struct ei_aws *aws, const char *name) {
    struct ei_cloud *c = aws->cloud;
    const struct ei_options all = c->session.settings;
    const char *own = ei_arena_printf(&c->arena, "fs.s3a.bucket.%s.%s", c->at->authority, name);
    for (size_t i = 0; i < all.count; i++)
        if (strcmp(all.items[i].key, own) == 0)
            return ei_cloud_option(all, own);
    return ei_cloud_option(all, ei_arena_printf(&c->arena, "fs.s3a.%s", name));
}

static bool skip(const char **text, const char *prefix) {
    bool found = strncmp(*text, prefix, strlen(prefix)) == 0;
    *text += found ? strlen(prefix) : 0;
    return found;
}

/* Other names below amazonaws.com belong to AWS's customers. */
bool ei_aws_is_own_endpoint(struct ei_arena *a, const char *endpoint, const char *service,
                            const char **region) {
    const char *p = endpoint, *named = NULL;
    (void)skip(&p, "https://");
    if (!skip(&p, service))
        return false;
    (void)skip(&p, "-fips");
    (void)skip(&p, ".dualstack");
    if (!skip(&p, ".amazonaws.com")) {
        size_t n = *p == '.' || *p == '-' ? strspn(++p, LABEL) : 0;
        named = ei_arena_strndup(a, p, n);
        p += n;
        if (n == 0 || !isdigit((unsigned char)p[-1]) || !skip(&p, ".amazonaws.com"))
            return false;
    }
    (void)skip(&p, ".cn");
    if (p[strspn(p, "/")] != '\0')
        return false;
    *region = ei_either(named, *region);
    return true;
}
