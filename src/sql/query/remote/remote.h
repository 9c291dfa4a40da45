/* Kafka and databases, as statements use them: connections of the catalog, writes, and streams.
 * source/remote has the tables themselves. All of it blocks: call it in a work lane. */
#ifndef EIDER_QUERY_REMOTE_REMOTE_H
#define EIDER_QUERY_REMOTE_REMOTE_H

#include "sql/query/internal.h"
#include "sql/query/rights.h"
#include "storage/source/remote/kafka_stream.h"
#include "storage/source/remote/remote.h"

/* ---- connections.c ---- */

const struct ei_table_definition *ei_connection_find(const struct ei_prepare_input *in,
                                                     const char *name); /* or NULL */
int ei_connection_missing(const char *name, struct ei_error *e);

/* It borrows from both. */
struct ei_remote_context ei_remote_context_of(const struct ei_prepare_input *in,
                                              const struct ei_rights *rights);

struct ei_remote_caller { /* a call, with all that it needs to reach a remote system */
    struct ei_table_call call;
    struct ei_remote_context context;
    struct ei_rights rights;
    struct ei_guard guard;
};
/* Takes function and arguments from `call`. To be released in any case. */
int ei_remote_caller_init(struct ei_remote_caller *out, const struct ei_prepare_input *in,
                          const struct ei_table_call *call, struct ei_error *e);
void ei_remote_caller_release(struct ei_remote_caller *c);

/* For a call of read_kafka. Of `in` it needs host, user, who, catalog and directory, and keeps
 * none of them. */
struct ei_growing *ei_growing_open(const struct ei_prepare_input *in,
                                   const struct ei_table_call *call, struct ei_error *e);

/* ---- statements.c ---- */

/* A statement that writes to the table of a connection becomes a COPY. */
int ei_remote_resolve(const struct ei_prepare_input *in, struct ei_statement *s,
                      struct ei_error *e);
int ei_remote_as_copy(struct ei_arena *a, struct ei_table_name name, struct ei_statement *s,
                      struct ei_error *e);
/* Is it about connections, or does it only need their catalogs? */
bool ei_is_remote_statement(const struct ei_prepare_input *in, const struct ei_statement *s);
int ei_remote_statement(const struct ei_prepare_input *in, struct ei_binder *b,
                        const struct ei_statement *s, struct ei_prepared *out, struct ei_error *e);
/* The tables of connections in a tree become calls of read_jdbc. */
int ei_remote_expand(struct ei_binder *b, struct json_object *tree, bool *changed,
                     struct ei_error *e);

/* ---- write.c ---- */

int ei_remote_copy(const struct ei_prepare_input *in, struct ei_binder *b,
                   const struct ei_statement *s, struct ei_prepared *out, struct ei_error *e);
/* Begins and commits a COPY of no rows, without a job. */
int ei_remote_copy_nothing(const struct ei_prepare_input *in, const struct ei_statement *s,
                           struct ei_table_columns columns, struct ei_error *e);
/* Sets w->remote to a copy of the target, as FileCommit or another write has it. */
void ei_remote_adopt(const struct ei_query_host *h, const Eider__V1__TableInput *target,
                     struct ei_write *w);

#endif
