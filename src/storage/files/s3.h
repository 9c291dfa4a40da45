/* The parts of the S3 client. */
#ifndef EIDER_FILES_S3_H
#define EIDER_FILES_S3_H

#include "storage/files/foreign.h"

/* ---- s3_keys.c: credentials and settings ---- */
struct ei_s3_keys { /* NULL: it is said nowhere */
    char *key, *secret, *token, *region, *endpoint, *ca_path, *addressing;
    char *refusal;             /* why no request may be made with these settings */
    const char *service;       /* that is signed for; NULL: s3 */
    struct ei_web_guard guard; /* of the endpoint; it owns its text */
};
struct ei_s3_keys *ei_s3_keys_find(const char *user, const char *accounts);
/* Fills what *k lacks from the texts of the files ~/.aws/credentials and ~/.aws/config. */
void ei_s3_keys_from_profile(struct ei_s3_keys *k, const char *credentials, const char *config,
                             const char *profile);
void ei_s3_keys_destroy(struct ei_s3_keys *k); /* NULL-safe */
/* Signature Version 4. headers: "name:value\n" each, sorted, with those of the time and the body's
 * hash; path and query: escaped, the query sorted. The value of Authorization. */
char *ei_s3_sign(const struct ei_s3_keys *k, const char *method, const char *path,
                 const char *query, const char *headers, const char *time, const char *body_hash);

/* ---- s3_request.c ---- */
struct ei_s3_request {
    const char *method, *path, *query;
    const char *conditions; /* "if-match:...\n": they sort between host and x-amz-... */
    const char *copying;    /* "x-amz-copy-source:...\n" */
    const struct ei_buf *body;
    bool with_md5;
};
/* "https://host/path", to which a key's path is appended. The caller frees. */
char *ei_s3_bucket_url(const struct ei_s3_keys *k, const char *bucket);
/* Texts by their elements' names, the name of the outermost in "root", and the entries of a list in
 * "items". NULL: it is no XML. */
struct json_object *ei_s3_parse(const char *xml, size_t len);
/* 0: the answer is that of a success; *said, unless it is NULL, is its XML. */
int ei_s3_send(const struct ei_foreign *at, const struct ei_s3_request *r,
               struct ei_web_answer *out, struct json_object **said, struct ei_error *e);
int ei_s3_ask(const struct ei_foreign *at, const struct ei_s3_request *r, struct json_object **said,
              struct ei_error *e);

/* ---- s3.c ---- */
int ei_s3_head(const struct ei_foreign *at, struct json_object **out, struct ei_error *e);
/* Does the name mean this object (which may be NULL) even if there are keys below it? */
bool ei_s3_means_object(const struct ei_foreign *at, struct json_object *object);
/* Gets the entries of one page of a listing. 1 ends the listing early, -1 with an error. */
typedef int (*ei_s3_page)(void *data, struct json_object *entries, struct ei_error *e);
/* All keys below the directory. */
int ei_s3_list_below(const struct ei_foreign *at, ei_s3_page each, void *data, struct ei_error *e);

/* ---- s3_write.c: members of EI_S3 ---- */
int ei_s3_put(const struct ei_foreign *at, bool replace, ei_files_source source, void *data,
              struct ei_error *e);
int ei_s3_mkdir(const struct ei_foreign *at, struct ei_error *e);
int ei_s3_move(const struct ei_foreign *at, struct json_object *file, const char *to, unsigned how,
               struct ei_error *e);
int ei_s3_remove(const struct ei_foreign *at, struct ei_error *e);
int ei_s3_remove_items(const struct ei_foreign *at, struct json_object *items, struct ei_error *e);

#endif
