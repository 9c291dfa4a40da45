/* Keys for S3, from where AWS's own tools have them, and what is signed with them. */
#include "foundation/base/mem.h"
#include "storage/files/s3.h"
#include "foundation/pki/pki.h"

#include <ctype.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <unistd.h>

#define FILE_BYTES_MAX (1u << 20)
#define AT(member) offsetof(struct ei_s3_keys, member)

static const struct {
    size_t at;
    const char *key, *variables[2];
} SETTINGS[] = {
    {AT(key), "aws_access_key_id", {"AWS_ACCESS_KEY_ID"}},
    {AT(secret), "aws_secret_access_key", {"AWS_SECRET_ACCESS_KEY"}},
    {AT(token), "aws_session_token", {"AWS_SESSION_TOKEN"}},
    {AT(region), "region", {"AWS_REGION", "AWS_DEFAULT_REGION"}},
    {AT(endpoint), "endpoint_url", {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}},
    {AT(ca_path), "ca_bundle", {"AWS_CA_BUNDLE"}},
    {AT(addressing), "s3.addressing_style", {"EIDER_S3_ADDRESSING_STYLE"}},
};
#define CREDENTIALS 3 /* the first so many come from one place */

static char **member(struct ei_s3_keys *k, size_t i) {
    return (char **)(void *)((char *)k + SETTINGS[i].at);
}

static const char *variable(bool own, const char *name) {
    const char *value = own && name != NULL ? getenv(name) : NULL;
    return value != NULL && value[0] != '\0' ? value : NULL;
}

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

static void refuse(struct ei_s3_keys *k, char *why) {
    free(k->refusal);
    k->refusal = why;
}

static char *unsupported_source(const char *where, const char *name) {
    return ei_asprintf("%s asks for credentials by %s, which Eider does not support: give it keys, "
                       "for example those of `aws configure export-credentials`",
                       where, name);
}

/* Ignoring these would mean to act as somebody else, or as nobody. A role wins over keys. */
static void check_sources(struct ei_s3_keys *k, struct json_object *values, const char *profile) {
    static const char *const SOURCES[] = {"role_arn", "sso_session", "sso_start_url",
                                          "login_session", "credential_process"};
    size_t count =
        json_object_object_get(values, SETTINGS[0].key) != NULL ? 1 : EI_ARRAY_LEN(SOURCES);
    char *where = ei_asprintf("the AWS profile %s", profile);
    for (size_t i = 0; i < count && k->refusal == NULL; i++)
        if (json_object_object_get(values, SOURCES[i]) != NULL)
            refuse(k, unsupported_source(where, SOURCES[i]));
    free(where);
}

/* An endpoint of the profile's [services] section wins over its own. */
static void read_services(struct ei_s3_keys *k, const char *config, struct json_object *values) {
    struct json_object *services = json_object_new_object();
    char *section = ei_asprintf("services %s", ei_files_text(values, "services"));
    if (json_object_object_get(values, "services") != NULL &&
        !read_section(config, section, services))
        refuse(k, ei_asprintf("the AWS configuration has no section [%s]", section));
    const char *endpoint = ei_files_text(services, "s3.endpoint_url");
    if (endpoint[0] != '\0')
        (void)ei_change_text(values, "endpoint_url", endpoint);
    json_object_put(services);
    free(section);
}

void ei_s3_keys_from_profile(struct ei_s3_keys *k, const char *credentials, const char *config,
                             const char *profile) {
    struct json_object *values = json_object_new_object();
    bool in_credentials = read_section(credentials, profile, values);
    if (!read_section(config, profile, values) && !in_credentials &&
        strcmp(profile, "default") != 0)
        refuse(k, ei_asprintf("there is no AWS profile %s in ~/.aws/credentials or ~/.aws/config",
                              profile));
    read_services(k, config, values);
    if (k->key == NULL)
        check_sources(k, values, profile);
    for (size_t i = k->key != NULL ? CREDENTIALS : 0; i < EI_ARRAY_LEN(SETTINGS); i++)
        if (*member(k, i) == NULL && json_object_object_get(values, SETTINGS[i].key) != NULL)
            *member(k, i) = ei_strdup(ei_files_text(values, SETTINGS[i].key));
    json_object_put(values);
    if (k->region == NULL)
        k->region = ei_strdup("us-east-1");
    if (k->addressing != NULL && strcmp(k->addressing, "auto") != 0 &&
        strcmp(k->addressing, "path") != 0 && strcmp(k->addressing, "virtual") != 0)
        refuse(k, ei_asprintf("addressing_style is auto, path or virtual, not %s", k->addressing));
}

static char *read_text(const char *given, const char *home, const char *name) {
    char *path = given != NULL ? ei_strdup(given) : ei_asprintf("%s/.aws/%s", home, name);
    struct ei_buf text = {0};
    (void)ei_read_file(path, FILE_BYTES_MAX, &text, NULL);
    free(path);
    return ei_buf_steal(&text);
}

/* Whose tasks run as another account has that one's files, and nothing of ours. */
struct ei_s3_keys *ei_s3_keys_find(const char *user, const char *accounts) {
    struct ei_s3_keys *k = ei_calloc(1, sizeof *k);
    struct ei_account account;
    ei_account_self(&account);
    if (user != NULL && geteuid() == 0 &&
        ei_account_map(accounts, NULL, user, &account, NULL) != 0) {
        refuse(k, ei_asprintf("the user %s has no account on this machine", user));
        return k;
    }
    bool own = account.uid == geteuid();
    for (size_t i = variable(own, SETTINGS[0].variables[0]) != NULL ? 0 : CREDENTIALS;
         i < EI_ARRAY_LEN(SETTINGS); i++)
        for (size_t n = 0; n < 2 && *member(k, i) == NULL; n++)
            *member(k, i) = ei_strdup(variable(own, SETTINGS[i].variables[n]));
    const char *home = variable(own, "HOME"), *profile = variable(own, "AWS_PROFILE");
    home = home != NULL ? home : account.home;
    if (!own)
        ei_account_borrow(&account);
    char *credentials =
             read_text(variable(own, "AWS_SHARED_CREDENTIALS_FILE"), home, "credentials"),
         *config = read_text(variable(own, "AWS_CONFIG_FILE"), home, "config");
    if (!own)
        ei_account_return();
    ei_s3_keys_from_profile(k, credentials, config, profile != NULL ? profile : "default");
    if (k->key == NULL && k->refusal == NULL &&
        variable(own, "AWS_WEB_IDENTITY_TOKEN_FILE") != NULL)
        refuse(k, unsupported_source("the environment", "AWS_WEB_IDENTITY_TOKEN_FILE"));
    free(credentials);
    free(config);
    return k;
}

void ei_s3_keys_destroy(struct ei_s3_keys *k) {
    for (size_t i = 0; k != NULL && i < EI_ARRAY_LEN(SETTINGS); i++)
        free(*member(k, i));
    if (k != NULL) {
        free(k->refusal);
        free((char *)(uintptr_t)k->guard.hosts);
    }
    free(k);
}

char *ei_s3_sign(const struct ei_s3_keys *k, const char *method, const char *path,
                 const char *query, const char *headers, const char *time, const char *body_hash) {
    struct ei_buf names = {0}, out = {0};
    char hash[65], day[9];
    for (const char *p = headers; *p != '\0'; p = strchr(p, '\n') + 1)
        ei_buf_printf(&names, "%s%.*s", p == headers ? "" : ";", (int)strcspn(p, ":"), p);
    char *request =
        ei_asprintf("%s\n%s\n%s\n%s\n%s\n%s", method, path, query, headers, names.data, body_hash);
    ei_token_sha256(request, strlen(request), hash);
    (void)snprintf(day, sizeof day, "%.8s", time);
    const char *service = k->service != NULL ? k->service : "s3";
    char *scope = ei_asprintf("%s/%s/%s/aws4_request", day, k->region, service),
         *text = ei_asprintf("AWS4-HMAC-SHA256\n%s\n%s\n%s", time, scope, hash),
         *secret = ei_asprintf("AWS4%s", k->secret != NULL ? k->secret : "");
    const char *const steps[] = {day, k->region, service, "aws4_request", text};
    unsigned char keys[EI_ARRAY_LEN(steps)][32] = {{0}};
    for (size_t i = 0; i < EI_ARRAY_LEN(steps); i++)
        (void)HMAC(EVP_sha256(), i == 0 ? (void *)secret : keys[i - 1],
                   (int)(i == 0 ? strlen(secret) : sizeof keys[0]), (const unsigned char *)steps[i],
                   strlen(steps[i]), keys[i], NULL);
    ei_buf_printf(&out, "AWS4-HMAC-SHA256 Credential=%s/%s,SignedHeaders=%s,Signature=", k->key,
                  scope, names.data);
    for (size_t i = 0; i < sizeof keys[0]; i++)
        ei_buf_printf(&out, "%02x", keys[EI_ARRAY_LEN(steps) - 1][i]);
    ei_buf_release(&names);
    free(request);
    free(scope);
    free(text);
    free(secret);
    return ei_buf_steal(&out);
}
