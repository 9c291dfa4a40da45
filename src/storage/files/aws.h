/* Credentials and settings of AWS, found where its own tools and Hadoop's S3A find them. */
#ifndef EIDER_FILES_AWS_H
#define EIDER_FILES_AWS_H

#include "storage/files/cloud.h"

struct ei_aws {
    struct ei_cloud *cloud;
    const char *credentials_file, *config_file; /* their texts */
    const char *profile_name;
    struct ei_options profile;
    const char *region, *ca_path;
    /* False where a user has chosen the endpoint that would see them. */
    bool may_use_account, may_use_machine;
};

/* ---- aws_profile.c ---- */

int ei_aws_open(struct ei_aws *aws, struct ei_cloud *c, struct ei_error *e);
/* From the texts of ~/.aws/credentials and ~/.aws/config. Nested keys are like s3.endpoint_url. */
int ei_aws_profile(struct ei_arena *a, const char *credentials, const char *config,
                   const char *name, struct ei_options *out, struct ei_error *e);
const char *ei_aws_endpoint(const struct ei_aws *aws, const char *service); /* or NULL */
/* The session's fs.s3a.bucket.BUCKET.NAME, else its fs.s3a.NAME, else NULL. */
const char *ei_aws_setting(const struct ei_aws *aws, const char *name);
/* Is it https://SERVICE.REGION.amazonaws.com or the like? *region is set if it names one. */
bool ei_aws_is_own_endpoint(struct ei_arena *a, const char *endpoint, const char *service,
                            const char **region);

/* ---- aws_chain.c: 1, 0 if none are configured, or -1 if a configured source fails ---- */

int ei_aws_account_credentials(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e);
/* By fs.s3a.aws.credentials.provider. */
int ei_aws_session_credentials(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e);

/* ---- aws_sources.c: temporary credentials, through the cache ---- */

struct ei_aws_role {
    const char *arn, *session_name, *external_id, *seconds, *policy;
    const char *endpoint, *region; /* of STS; NULL: the account's */
    struct ei_web_guard guard;
    const char *token_file;     /* of a web identity; else the request is signed with */
    struct ei_credentials base; /* these */
};
int ei_aws_assume_role(struct ei_aws *aws, const struct ei_aws_role *role,
                       struct ei_credentials *out, struct ei_error *e);
int ei_aws_run_process(struct ei_aws *aws, const char *command, struct ei_credentials *out,
                       struct ei_error *e);
bool ei_aws_is_in_container(void);
/* These two ask a metadata service, if the operator allows it. */
int ei_aws_ask_container(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e);
int ei_aws_ask_instance(struct ei_aws *aws, struct ei_credentials *out, struct ei_error *e);

/* ---- aws_sign.c ---- */

struct ei_aws_request {
    const char *service, *region;
    const char *method, *url; /* the path and the query as they are signed: escaped and sorted */
    const char *headers;      /* "name:value\n" each, in lower case */
    const void *body;
    size_t body_bytes;
};
/* All headers of the request, with Signature Version 4 unless there is no key. */
const char *ei_aws_sign(struct ei_cloud *c, const struct ei_credentials *k,
                        const struct ei_aws_request *r);

#endif
