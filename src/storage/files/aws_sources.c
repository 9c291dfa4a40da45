/* Where temporary credentials of AWS come from: STS, a program, a container's agent, and EC2. */
#include "storage/files/aws.h"

#include "foundation/base/mem.h"
#include "storage/files/s3.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define TEXT(...) ei_arena_printf(&c->arena, __VA_ARGS__)
#define PROCESS_MS 60000
#define OUTPUT_BYTES_MAX (64u << 10)
#define CONTAINER_AGENT "http://169.254.170.2"
#define INSTANCE_SERVICE "http://169.254.169.254"

static int read_keys(struct ei_cloud *c, struct json_object *o, struct ei_credentials *out,
                     struct ei_error *e) {
    const char *expires = ei_cloud_member(c, o, "Expiration");
    *out = (struct ei_credentials){
        ei_cloud_member(c, o, "AccessKeyId"), ei_cloud_member(c, o, "SecretAccessKey"),
        ei_either(ei_cloud_member(c, o, "SessionToken"), ei_cloud_member(c, o, "Token")),
        ei_cloud_time_ms(expires)};
    json_object_put(o);
    if (out->key == NULL || out->secret == NULL)
        return ei_fail(e, EI_DENIED, "its answer has no AccessKeyId and SecretAccessKey");
    return expires != NULL && out->expires_ms == 0
               ? ei_fail(e, EI_DENIED, "its Expiration is no time like 2030-01-31T12:00:00Z")
               : 0;
}

/* ---- STS ---- */

struct assuming {
    struct ei_aws_role role;
    const char *ca_path;
};

static bool is_throttled(const struct ei_web_request *r, const struct ei_web_answer *a) {
    return a->status == 400 && (strstr(a->body.data, "<Code>Throttling") != NULL ||
                                strstr(a->body.data, "<Code>IDPCommunicationError") != NULL);
}

static const char *role_form(struct ei_cloud *c, const struct ei_aws_role *r, const char *token) {
    const struct ei_option form[] = {
        {"Action", token != NULL ? "AssumeRoleWithWebIdentity" : "AssumeRole"},
        {"Version", "2011-06-15"},
        {"RoleArn", r->arn},
        {"RoleSessionName", r->session_name},
        {"ExternalId", r->external_id},
        {"DurationSeconds", r->seconds},
        {"Policy", r->policy},
        {"WebIdentityToken", token}};
    return ei_cloud_form(c, form, EI_ARRAY_LEN(form));
}

static int ask_sts(struct ei_cloud *c, const void *data, struct ei_credentials *out,
                   struct ei_error *e) {
    const struct assuming *x = data;
    const struct ei_aws_role *r = &x->role;
    const char *token = NULL, *answer;
    int status;
    if (r->token_file != NULL && ei_cloud_read(c, r->token_file, &token, e) != 0)
        return -1;
    const char *body = role_form(c, r, token);
    const struct ei_aws_request request = {
        "sts", r->region,   "POST", r->endpoint, "content-type:application/x-www-form-urlencoded\n",
        body,  strlen(body)};
    if (ei_cloud_call(c,
                      (struct ei_web_request){
                          "POST", r->endpoint, ei_aws_sign(c, &r->base, &request),
                          .ca_path = x->ca_path, .is_transient = is_throttled, .guard = r->guard},
                      body, &status, &answer, e) != 0)
        return -1;
    struct json_object *said = ei_xml_parse(answer, strlen(answer), NULL);
    if (status == 200)
        return read_keys(c, said, out, e);
    (void)ei_fail(e, status >= 500 ? EI_IO : EI_DENIED, "STS answers %d %.100s: %.500s", status,
                  ei_files_text(said, "Code"), ei_files_text(said, "Message"));
    json_object_put(said);
    return -1;
}

/* The audit trail of AWS shows it. */
static const char *usual_session_name(struct ei_cloud *c) {
    char *name = TEXT("eider-%.50s", ei_either(c->at->far->name, c->account.name));
    for (char *p = name; *p != '\0'; p++)
        if (strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+=,.@_", *p) ==
            NULL)
            *p = '-';
    return name;
}

int ei_aws_assume_role(struct ei_aws *aws, const struct ei_aws_role *role,
                       struct ei_credentials *out, struct ei_error *e) {
    struct ei_cloud *c = aws->cloud;
    struct assuming x = {*role, aws->ca_path};
    struct ei_aws_role *r = &x.role;
    r->session_name = ei_either(r->session_name, usual_session_name(c));
    r->region = ei_either(r->region, aws->region);
    if (ei_s3_check_region(r->region, e) != 0 || ei_credentials_check(&r->base, e) != 0)
        return -1;
    r->endpoint = ei_either(ei_either(r->endpoint, ei_aws_endpoint(aws, "sts")),
                            TEXT("sts.%s.amazonaws.com%s", r->region,
                                 strncmp(r->region, "cn-", strlen("cn-")) == 0 ? ".cn" : ""));
    if (strstr(r->endpoint, "://") == NULL)
        r->endpoint = TEXT("https://%s", r->endpoint);
    const char *source = TEXT("role\n%s\n%s\n%s\n%s\n%s", r->endpoint, role_form(c, r, NULL),
                              ei_either(r->token_file, ""), ei_either(r->base.key, ""),
                              ei_either(r->base.secret, ""));
    return ei_credentials_cached(c, source, ask_sts, &x, out, e) == 0
               ? 1
               : ei_wrap(e, "cannot assume the role %.300s", r->arn);
}

/* ---- credential_process ---- */

/* False: it took too long, or printed too much. */
static bool read_output(int fd, struct ei_buf *out) {
    int64_t until_ms = ei_now_us() / 1000 + PROCESS_MS;
    for (int64_t left_ms; (left_ms = until_ms - ei_now_us() / 1000) > 0;) {
        char piece[4096];
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)left_ms) <= 0)
            continue;
        ssize_t n = read(fd, piece, sizeof piece);
        if (n <= 0 || out->len > OUTPUT_BYTES_MAX)
            return n == 0;
        ei_buf_append(out, piece, (size_t)n);
    }
    return false;
}

static pid_t start_process(struct ei_cloud *c, const char *command, int output,
                           struct ei_error *e) {
    const char *const environment[] = {TEXT("HOME=%s", c->account.home),
                                       "PATH=/usr/local/bin:/usr/bin:/bin", NULL};
    int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    pid_t pid =
        ei_spawn(&(struct ei_spawn){"/bin/sh", (const char *const[]){"sh", "-c", command, NULL},
                                    .pass_fd = -1, .own_session = true,
                                    .envp = c->own_account ? NULL : environment,
                                    .stdio = (const int[]){nothing, output, nothing},
                                    .account = c->own_account ? NULL : &c->account},
                 e);
    if (nothing >= 0)
        (void)close(nothing);
    return pid;
}

/* What it writes to stderr is dropped, since that may be secret too. */
static int run_process(struct ei_cloud *c, const void *command, struct ei_credentials *out,
                       struct ei_error *e) {
    struct ei_buf printed = {0};
    int ends[2], status = 0;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return ei_fail_errno(e, EI_IO, errno, "cannot make a pipe");
    pid_t pid = start_process(c, command, ends[1], e);
    (void)close(ends[1]);
    bool complete = pid > 0 && read_output(ends[0], &printed);
    (void)close(ends[0]);
    const char *text = ei_arena_adopt(&c->arena, ei_buf_steal(&printed));
    if (pid < 0)
        return -1;
    if (!complete)
        (void)kill(-pid, SIGKILL);
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    if (!complete)
        return ei_fail(e, EI_DENIED, "it takes more than %d seconds, or prints more than %u bytes",
                       PROCESS_MS / 1000, OUTPUT_BYTES_MAX);
    if (status != 0)
        return ei_fail(e, EI_DENIED, "it ends with the exit code %d",
                       WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
    struct json_object *said = json_tokener_parse(text);
    if (ei_files_int(said, "Version") == 1)
        return read_keys(c, said, out, e);
    json_object_put(said);
    return ei_fail(e, EI_DENIED, "it prints no JSON object with \"Version\": 1");
}

int ei_aws_run_process(struct ei_aws *aws, const char *command, struct ei_credentials *out,
                       struct ei_error *e) {
    struct ei_cloud *c = aws->cloud;
    return ei_credentials_cached(c, TEXT("process\n%s", command), run_process, command, out, e) == 0
               ? 1
               : ei_wrap(e, "credential_process");
}

/* ---- the machine ---- */

static int ask_machine(struct ei_cloud *c, const char *method, const char *url, const char *headers,
                       const char **answer, struct ei_error *e) {
    int status;
    if (ei_cloud_call(c, (struct ei_web_request){method, url, headers, .to_machine = true}, NULL,
                      &status, answer, e) != 0)
        return -1;
    return status == 200 ? 0
                         : ei_fail(e, status >= 500 ? EI_IO : EI_DENIED, "it answers %d", status);
}

bool ei_aws_is_in_container(void) {
    return ei_cloud_environment("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != NULL ||
           ei_cloud_environment("AWS_CONTAINER_CREDENTIALS_FULL_URI") != NULL;
}

/* The token belongs to the machine, and so it is read with the privileges of this process. */
static int ask_container(struct ei_cloud *c, const void *data, struct ei_credentials *out,
                         struct ei_error *e) {
    const char *relative = ei_cloud_environment("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"),
               *file = ei_cloud_environment("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
               *token = ei_cloud_environment("AWS_CONTAINER_AUTHORIZATION_TOKEN"), *answer;
    if (file != NULL) {
        struct ei_buf text = {0};
        int rc = ei_read_file(file, OUTPUT_BYTES_MAX, &text, e);
        token = ei_arena_adopt(&c->arena, ei_buf_steal(&text));
        if (rc != 0)
            return e->code = EI_DENIED, -1;
    }
    return ask_machine(
               c, "GET",
               relative != NULL ? TEXT(CONTAINER_AGENT "%s", relative)
                                : ei_cloud_environment("AWS_CONTAINER_CREDENTIALS_FULL_URI"),
               token != NULL ? TEXT("authorization:%.*s\n", (int)strcspn(token, "\r\n"), token)
                             : "",
               &answer, e) == 0
               ? read_keys(c, json_tokener_parse(answer), out, e)
               : -1;
}

int ei_aws_ask_container(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    if (ei_cloud_check_machine(aws->cloud, e) != 0)
        return -1;
    return ei_credentials_cached(aws->cloud, "container", ask_container, NULL, out, e) == 0
               ? 1
               : ei_wrap(e, "the container's credentials");
}

static int ask_instance(struct ei_cloud *c, const void *data, struct ei_credentials *out,
                        struct ei_error *e) {
    const char *given =
        ei_either(ei_cloud_environment("AWS_EC2_METADATA_SERVICE_ENDPOINT"), INSTANCE_SERVICE);
    const char *latest = TEXT("%.*s/latest", (int)ei_uri_prefix(given), given),
               *roles = TEXT("%s/meta-data/iam/security-credentials/", latest), *answer;
    if (ask_machine(c, "PUT", TEXT("%s/api/token", latest),
                    "x-aws-ec2-metadata-token-ttl-seconds:300\n", &answer, e) != 0)
        return -1;
    const char *headers =
        TEXT("x-aws-ec2-metadata-token:%.*s\n", (int)strcspn(answer, "\r\n"), answer);
    return ask_machine(c, "GET", roles, headers, &answer, e) == 0 &&
                   ask_machine(c, "GET",
                               TEXT("%s%.*s", roles, (int)strcspn(answer, "\r\n"), answer), headers,
                               &answer, e) == 0
               ? read_keys(c, json_tokener_parse(answer), out, e)
               : -1;
}

int ei_aws_ask_instance(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    if (ei_cloud_check_machine(aws->cloud, e) != 0)
        return -1;
    if (strcasecmp(ei_either(ei_cloud_environment("AWS_EC2_METADATA_DISABLED"), ""), "true") == 0)
        return 0;
    return ei_credentials_cached(aws->cloud, "instance", ask_instance, NULL, out, e) == 0
               ? 1
               : ei_wrap(e, "the instance's credentials");
}
