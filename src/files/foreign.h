/* Stores of others, for far.c. Paths begin with a slash, and end with none but the root. */
#ifndef EIDER_FILES_FOREIGN_H
#define EIDER_FILES_FOREIGN_H

#include "files/far.h"
#include "http/http.h"

struct ei_foreign { /* one URI */
    struct ei_far *far;
    const char *uri;
    char *authority, *path;
    size_t prefix;
};

struct ei_foreign_kind {
    int (*look)(const struct ei_foreign *at, struct json_object **out, struct ei_error *e);
    /* What lies in the directory, so deep at least; names in it begin with `first`, or may. */
    int (*list)(const struct ei_foreign *at, const char *first, unsigned depth, ei_files_each each,
                void *data, struct ei_error *e);
    int (*read)(const struct ei_foreign *at, const char *version, uint64_t from, size_t bytes,
                struct ei_buf *out, struct ei_error *e);
    int (*put)(const struct ei_foreign *at, bool replace, ei_files_source source, void *data,
               struct ei_error *e);
    int (*mkdir)(const struct ei_foreign *at, struct ei_error *e);
    int (*move)(const struct ei_foreign *at, struct json_object *file, const char *to,
                struct ei_error *e); /* to a path where nothing is */
    int (*remove)(const struct ei_foreign *at, struct ei_error *e);
};
extern const struct ei_foreign_kind EI_S3, EI_WEBHDFS;

/* An item of a list; version NULL: a directory. */
struct json_object *ei_foreign_item(const struct ei_foreign *at, const char *path, uint64_t bytes,
                                    int64_t changed_ms, const char *version);
int ei_foreign_missing(const struct ei_foreign *at, struct ei_error *e);
int ei_foreign_exists(const struct ei_foreign *at, struct ei_error *e);
int ei_foreign_changed(const struct ei_foreign *at, struct ei_error *e);

/* ---- web.c ---- */
struct ei_web_answer {
    struct ei_buf heard, body;
};
void ei_web_answer_release(struct ei_web_answer *a);
char *ei_web_header(const struct ei_web_answer *a,
                    const char *name); /* or NULL; the caller frees */
void ei_web_put_path(struct ei_buf *b, const char *path);
/* origin: "https://host:port". The status. What fails on the way or at the server is tried again,
 * unless its body comes from a source. */
int ei_web_call(struct ei_far *f, const char *origin, const char *ca_path, struct ei_http_call call,
                struct ei_web_answer *out, struct ei_error *e);

/* ---- s3_keys.c ---- */
struct ei_s3_keys { /* NULL: it is said nowhere */
    char *key, *secret, *token, *region, *endpoint, *ca_path;
};
struct ei_s3_keys *ei_s3_keys_find(const char *user, const char *accounts);
void ei_s3_keys_destroy(struct ei_s3_keys *k); /* NULL-safe */
/* Signature Version 4. headers: "name:value\n" each, sorted, with those of the time and the body's
 * hash; path and query: escaped, the query sorted. The value of Authorization. */
char *ei_s3_sign(const struct ei_s3_keys *k, const char *method, const char *path,
                 const char *query, const char *headers, const char *time, const char *body_hash);

#endif
