/* Which source of AWS credentials counts. One that is not configured is passed over. One that fails
 * ends the search, since the next would act as somebody else. */
#include "storage/files/aws.h"

#include "foundation/base/mem.h"

#include <stdlib.h>

#define SOURCE_PROFILES_MAX 8
#define PROVIDERS "aws.credentials.provider"
#define ROLE "assumed.role."

typedef int (*provider)(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e);

static int take_keys(struct ei_credentials keys, const char *where, struct ei_credentials *out,
                     struct ei_error *e) {
    if (keys.key == NULL)
        return 0;
    *out = keys;
    return keys.secret != NULL ? 1
                               : ei_fail(e, EI_DENIED, "%s has an access key but no secret", where);
}

/* ---- the machine ---- */

static int from_container(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    return aws->may_use_machine && ei_aws_is_in_container() ? ei_aws_ask_container(aws, out, e) : 0;
}

static int from_instance(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    return aws->may_use_machine ? ei_aws_ask_instance(aws, out, e) : 0;
}

static int from_machine(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    return (ei_aws_is_in_container() ? from_container : from_instance)(aws, out, e);
}

/* ---- the account ---- */

static int from_environment(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    const struct ei_cloud *c = aws->cloud;
    return !aws->may_use_account
               ? 0
               : take_keys((struct ei_credentials){ei_cloud_variable(c, "AWS_ACCESS_KEY_ID"),
                                                   ei_cloud_variable(c, "AWS_SECRET_ACCESS_KEY"),
                                                   ei_cloud_variable(c, "AWS_SESSION_TOKEN")},
                           "the environment", out, e);
}

static int from_web_identity(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    const struct ei_cloud *c = aws->cloud;
    const struct ei_aws_role role = {
        ei_cloud_variable(c, "AWS_ROLE_ARN"), ei_cloud_variable(c, "AWS_ROLE_SESSION_NAME"),
        .token_file = ei_cloud_variable(c, "AWS_WEB_IDENTITY_TOKEN_FILE")};
    if (!aws->may_use_account || role.token_file == NULL)
        return 0;
    return role.arn != NULL
               ? ei_aws_assume_role(aws, &role, out, e)
               : ei_fail(e, EI_DENIED, "AWS_WEB_IDENTITY_TOKEN_FILE is set, but not AWS_ROLE_ARN");
}

static int profile_without_role(struct ei_aws *aws, struct ei_options profile,
                                struct ei_credentials *out, struct ei_error *e) {
    static const char *const LOGINS[] = {"sso_session", "sso_start_url", "login_session"};
    const char *command = ei_cloud_option(profile, "credential_process");
    int rc = take_keys((struct ei_credentials){ei_cloud_option(profile, "aws_access_key_id"),
                                               ei_cloud_option(profile, "aws_secret_access_key"),
                                               ei_cloud_option(profile, "aws_session_token")},
                       "it", out, e);
    if (rc == 0 && command != NULL)
        return ei_aws_run_process(aws, command, out, e);
    for (size_t i = 0; rc == 0 && i < EI_ARRAY_LEN(LOGINS); i++)
        if (ei_cloud_option(profile, LOGINS[i]) != NULL)
            rc = ei_fail(e, EI_UNSUPPORTED,
                         "%s is not supported: use another profile with credential_process = aws "
                         "configure export-credentials --profile NAME",
                         LOGINS[i]);
    return rc;
}

static int from_named_profile(struct ei_aws *aws, const char *name, unsigned depth,
                              struct ei_credentials *out, struct ei_error *e);

static int role_source(struct ei_aws *aws, struct ei_options profile, unsigned depth,
                       struct ei_credentials *out, struct ei_error *e) {
    const char *other = ei_cloud_option(profile, "source_profile"),
               *source = ei_either(ei_cloud_option(profile, "credential_source"), "");
    if (ei_cloud_option(profile, "mfa_serial") != NULL)
        return ei_fail(e, EI_UNSUPPORTED, "mfa_serial is not supported: nobody can enter the code");
    if (depth == SOURCE_PROFILES_MAX)
        return ei_fail(e, EI_INVALID, "source_profile leads in a circle");
    int rc = other != NULL ? from_named_profile(aws, other, depth + 1, out, e)
             : strcasecmp(source, "Environment") == 0         ? from_environment(aws, out, e)
             : strcasecmp(source, "EcsContainer") == 0        ? from_container(aws, out, e)
             : strcasecmp(source, "Ec2InstanceMetadata") == 0 ? from_instance(aws, out, e)
                                                              : 0;
    return rc != 0 ? rc
                   : ei_fail(e, EI_DENIED,
                             "role_arn needs credentials from source_profile, credential_source "
                             "or web_identity_token_file");
}

/* A role wins over the profile's keys, except in a profile that is the source of a role. */
static int from_named_profile(struct ei_aws *aws, const char *name, unsigned depth,
                              struct ei_credentials *out, struct ei_error *e) {
    struct ei_options p;
    if (ei_aws_profile(&aws->cloud->arena, aws->credentials_file, aws->config_file, name, &p, e) !=
        0)
        return -1;
    struct ei_aws_role role = {
        ei_cloud_option(p, "role_arn"), ei_cloud_option(p, "role_session_name"),
        ei_cloud_option(p, "external_id"), ei_cloud_option(p, "duration_seconds"),
        .token_file = ei_cloud_option(p, "web_identity_token_file")};
    int rc = role.arn == NULL || (depth > 0 && ei_cloud_option(p, "aws_access_key_id") != NULL)
                 ? profile_without_role(aws, p, out, e)
             : role.token_file != NULL || role_source(aws, p, depth, &role.base, e) > 0
                 ? ei_aws_assume_role(aws, &role, out, e)
                 : -1;
    return rc < 0 && depth == 0 ? ei_wrap(e, "the AWS profile %s", name) : rc;
}

static int from_profile(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    return aws->may_use_account ? from_named_profile(aws, aws->profile_name, 0, out, e) : 0;
}

/* In the order of AWS's command line. Without the machine's role, public buckets can be read. */
int ei_aws_account_credentials(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    int rc = from_environment(aws, out, e);
    if (rc == 0 && ei_cloud_option(aws->profile, "role_arn") == NULL)
        rc = from_web_identity(aws, out, e);
    if (rc == 0)
        rc = from_profile(aws, out, e);
    return rc == 0 && ei_cloud_check_machine(aws->cloud, NULL) == 0 ? from_machine(aws, out, e)
                                                                    : rc;
}

/* ---- the session ---- */

/* A secret on a command line shows in `ps`, so it may stay in the environment. */
static int from_simple(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    struct ei_credentials keys = {ei_aws_setting(aws, "access.key"),
                                  ei_aws_setting(aws, "secret.key")};
    if (keys.secret == NULL && aws->may_use_account) {
        keys.secret = ei_cloud_variable(aws->cloud, "AWS_SECRET_ACCESS_KEY");
        keys.token = ei_cloud_variable(aws->cloud, "AWS_SESSION_TOKEN");
    }
    return take_keys(keys, "fs.s3a", out, e);
}

static int from_temporary(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    const char *token = ei_aws_setting(aws, "session.token");
    int rc = token != NULL ? from_simple(aws, out, e) : 0;
    if (rc > 0)
        out->token = token;
    return rc;
}

static int as_nobody(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    *out = (struct ei_credentials){0};
    return 1;
}

static int from_java(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    return 0;
}

static int from_providers(struct ei_aws *aws, const char *setting, const char *usual,
                          struct ei_credentials *out, struct ei_error *e);

static int read_seconds(struct ei_aws *aws, const char **out, struct ei_error *e) {
    const char *text = ei_either(ei_aws_setting(aws, ROLE "session.duration"), "30m");
    char *unit;
    long long number = strtoll(text, &unit, 10);
    int factor = strcmp(unit, "h") == 0   ? 3600
                 : strcmp(unit, "m") == 0 ? 60
                                          : unit[0] == '\0' || strcmp(unit, "s") == 0;
    if (number <= 0 || number > INT32_MAX || factor == 0)
        return ei_fail(e, EI_INVALID,
                       "fs.s3a." ROLE "session.duration must be like 900s, 30m or 1h");
    *out = ei_arena_printf(&aws->cloud->arena, "%lld", number * factor);
    return 0;
}

/* An STS of the session's choice sees the account's credentials under the same rule as an S3. */
static int from_role(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    struct ei_cloud *c = aws->cloud;
    struct ei_aws source = *aws;
    struct ei_aws_role role = {ei_aws_setting(aws, ROLE "arn"),
                               ei_aws_setting(aws, ROLE "session.name"),
                               ei_aws_setting(aws, ROLE "external.id"),
                               .policy = ei_aws_setting(aws, ROLE "policy"),
                               .endpoint = ei_aws_setting(aws, ROLE "sts.endpoint"),
                               .region = ei_aws_setting(aws, ROLE "sts.endpoint.region")};
    if (role.arn == NULL)
        return ei_fail(e, EI_INVALID, "AssumedRoleCredentialProvider needs fs.s3a." ROLE "arn");
    if (role.endpoint != NULL &&
        strcmp(role.endpoint, ei_either(ei_aws_endpoint(aws, "sts"), "")) != 0) {
        const char *region = "us-east-1";
        bool trusted =
            ei_aws_is_own_endpoint(&c->arena, role.endpoint, "sts", &region) || c->session.trusted;
        role.region = ei_either(role.region, region);
        role.guard = c->session.guard;
        source.may_use_account &= trusted || !c->own_account;
        source.may_use_machine &= trusted;
    }
    return read_seconds(aws, &role.seconds, e) == 0 &&
                   from_providers(&source, ROLE "credentials.provider",
                                  "SimpleAWSCredentialsProvider,DefaultCredentialsProvider",
                                  &role.base, e) > 0
               ? ei_aws_assume_role(aws, &role, out, e)
               : -1;
}

/* By the last part of the names of Hadoop's classes and of those in both Java SDKs. */
static const struct {
    const char *name;
    provider find;
} CLASSES[] = {
    {"SimpleAWSCredentialsProvider", from_simple},
    {"TemporaryAWSCredentialsProvider", from_temporary},
    {"AnonymousAWSCredentialsProvider", as_nobody},
    {"AnonymousCredentialsProvider", as_nobody},
    {"AssumedRoleCredentialProvider", from_role},
    {"EnvironmentVariableCredentialsProvider", from_environment},
    {"SystemPropertiesCredentialsProvider", from_java},
    {"SystemPropertyCredentialsProvider", from_java},
    {"ProfileCredentialsProvider", from_profile},
    {"ProfileAWSCredentialsProvider", from_profile},
    {"WebIdentityTokenCredentialsProvider", from_web_identity},
    {"WebIdentityTokenFileCredentialsProvider", from_web_identity},
    {"ContainerCredentialsProvider", from_container},
    {"InstanceProfileCredentialsProvider", from_instance},
    {"IAMInstanceCredentialsProvider", from_machine},
    {"EC2ContainerCredentialsProviderWrapper", from_machine},
    {"DefaultAWSCredentialsProviderChain", ei_aws_account_credentials},
    {"DefaultCredentialsProvider", ei_aws_account_credentials},
};

static provider provider_named(const char *name) {
    const char *dot = strrchr(name, '.');
    for (size_t i = 0; i < EI_ARRAY_LEN(CLASSES); i++)
        if (strcmp(CLASSES[i].name, dot != NULL ? dot + 1 : name) == 0)
            return CLASSES[i].find;
    return NULL;
}

static int from_providers(struct ei_aws *aws, const char *setting, const char *usual,
                          struct ei_credentials *out, struct ei_error *e) {
    char *rest =
        ei_arena_strdup(&aws->cloud->arena, ei_either(ei_aws_setting(aws, setting), usual));
    for (const char *name; (name = strsep(&rest, ", \t\r\n")) != NULL;) {
        provider find = name[0] != '\0' ? provider_named(name) : from_java;
        if (find == NULL || (find == from_role && strcmp(setting, PROVIDERS) != 0))
            return ei_fail(e, EI_UNSUPPORTED,
                           "fs.s3a.%s cannot have %.200s: docs/reference/object-stores.md lists "
                           "the providers",
                           setting, name);
        int rc = find(aws, out, e);
        if (rc != 0)
            return rc;
    }
    return ei_fail(e, EI_DENIED, "no provider in fs.s3a.%s has credentials%s", setting,
                   aws->may_use_machine ? ""
                                        : " that may go to the session's endpoint: set "
                                          "fs.s3a.access.key and fs.s3a.secret.key");
}

int ei_aws_session_credentials(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e) {
    if (ei_aws_setting(aws, PROVIDERS) != NULL)
        return from_providers(aws, PROVIDERS, "", out, e);
    int rc = from_temporary(aws, out, e);
    if (rc == 0)
        rc = from_simple(aws, out, e);
    return rc != 0 ? rc : ei_aws_account_credentials(aws, out, e);
}
