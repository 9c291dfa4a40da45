/* Keys for S3, from where AWS's own tools have them, and what is signed with them. */
#include "base/mem.h"
#include "files/foreign.h"
#include "pki/pki.h"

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

/* Sections [NAME] or [profile NAME] with lines key = value. */
static void read_file(struct ei_s3_keys *k, const char *given, const char *home, const char *name,
                      const char *profile) {
    char *path = given != NULL ? ei_strdup(given) : ei_asprintf("%s/.aws/%s", home, name);
    struct ei_buf text = {0};
    size_t first = k->key != NULL ? CREDENTIALS : 0;
    bool inside = false;
    (void)ei_read_file(path, FILE_BYTES_MAX, &text, NULL);
    for (char *rest = text.data, *line; (line = strsep(&rest, "\n")) != NULL;) {
        char *value = line = trimmed(line);
        if (line[0] == '[') {
            line = trimmed(strsep(&value, "]") + 1);
            inside =
                strcmp(strncmp(line, "profile ", 8) == 0 ? trimmed(line + 8) : line, profile) == 0;
            continue;
        }
        line = trimmed(strsep(&value, "="));
        for (size_t i = first; inside && value != NULL && i < EI_ARRAY_LEN(SETTINGS); i++)
            if (strcasecmp(line, SETTINGS[i].key) == 0 && *member(k, i) == NULL)
                *member(k, i) = ei_strdup(trimmed(value));
    }
    ei_buf_release(&text);
    free(path);
}

/* Whose tasks run as another account has that one's files, and nothing of ours. */
struct ei_s3_keys *ei_s3_keys_find(const char *user, const char *accounts) {
    struct ei_s3_keys *k = ei_calloc(1, sizeof *k);
    struct ei_account account;
    ei_account_self(&account);
    if (user != NULL && geteuid() == 0 && ei_account_map(accounts, NULL, user, &account, NULL) != 0)
        return k;
    bool own = account.uid == geteuid();
    for (size_t i = variable(own, SETTINGS[0].variables[0]) != NULL ? 0 : CREDENTIALS;
         i < EI_ARRAY_LEN(SETTINGS); i++)
        for (size_t n = 0; n < 2 && *member(k, i) == NULL; n++)
            *member(k, i) = ei_strdup(variable(own, SETTINGS[i].variables[n]));
    const char *home = variable(own, "HOME"), *profile = variable(own, "AWS_PROFILE");
    home = home != NULL ? home : account.home;
    profile = profile != NULL ? profile : "default";
    if (!own)
        ei_account_borrow(&account);
    read_file(k, variable(own, "AWS_SHARED_CREDENTIALS_FILE"), home, "credentials", profile);
    read_file(k, variable(own, "AWS_CONFIG_FILE"), home, "config", profile);
    if (!own)
        ei_account_return();
    if (k->region == NULL)
        k->region = ei_strdup("us-east-1");
    return k;
}

void ei_s3_keys_destroy(struct ei_s3_keys *k) {
    for (size_t i = 0; k != NULL && i < EI_ARRAY_LEN(SETTINGS); i++)
        free(*member(k, i));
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
    char *scope = ei_asprintf("%s/%s/s3/aws4_request", day, k->region),
         *text = ei_asprintf("AWS4-HMAC-SHA256\n%s\n%s\n%s", time, scope, hash),
         *secret = ei_asprintf("AWS4%s", k->secret != NULL ? k->secret : "");
    const char *const steps[] = {day, k->region, "s3", "aws4_request", text};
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
