/* A blocking REST client of a cluster, and starting and stopping one on this machine. */
#ifndef EIDER_CLIENT_CLIENT_H
#define EIDER_CLIENT_CLIENT_H

#include "foundation/base/buf.h"
#include "foundation/base/error.h"
#include "cluster/client/cluster_files.h"
#include "foundation/http/http.h"

#include <json-c/json.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* ---- talking to a cluster (connect.c, client_file.c) ---- */
struct ei_masters;          /* rpc/address.h */
struct ei_cluster_address { /* from client.json; release with ei_cluster_address_release */
    struct ei_masters *masters, *gateways; /* at: the one that is asked */
    char *token, *ca, *ui;                 /* ui: NULL where it is not on this machine */
    char *spark;                           /* for programs of PySpark on this machine, or NULL */
    char *data_dir;
    bool connected;      /* by `eider connect`: the addresses are kept true */
    uint64_t timeout_ms; /* of a request to the master, 0 = the usual */
};
/* EI_UNREACHABLE and a sentence if no cluster was started in this directory, or connected to;
 * EI_UNAUTHENTICATED if only processes of this machine belong to one. */
int ei_cluster_find(const char *data_dir, struct ei_cluster_address *out, struct ei_error *e);
void ei_cluster_address_release(struct ei_cluster_address *a);
const char *ei_cluster_master(const struct ei_cluster_address *a); /* the one that is asked */
/* For another thread. */
void ei_cluster_address_copy(const struct ei_cluster_address *a, struct ei_cluster_address *out);
/* A process that its supervisor is restarting is waited for, a few seconds. */
int ei_cluster_open(const struct ei_cluster_address *a, bool gateway, struct ei_http_client **out,
                    struct ei_error *e);
/* This one is there, but of no use now. */
void ei_cluster_next_gateway(const struct ei_cluster_address *a);
/* By which the masters know a client whose requests may come twice. */
uint64_t ei_cluster_client_number(void);
/* One request to the master whose answer is JSON. An answer with an error status becomes *e. */
int ei_cluster_json(const struct ei_cluster_address *a, const char *method, const char *path,
                    struct json_object **out, struct ei_error *e);
/* A GET about something that goes on while no master leads: that is waited for, a while. */
int ei_cluster_follow(const struct ei_cluster_address *a, const char *path,
                      struct json_object **out, struct ei_error *e);
/* The same with a body (or NULL), and to a gateway too. */
int ei_cluster_send(const struct ei_cluster_address *a, bool gateway, const char *method,
                    const char *path, const char *body, struct json_object **out,
                    struct ei_error *e);
/* Any request whose answer is wanted whole; one master after the other until one knows a leader. */
struct ei_cluster_call {
    const char *method, *path, *type;
    const void *sent; /* or NULL */
    size_t len, most; /* most: bytes of the answer, 0 = the usual */
    bool gateway;
};
int ei_cluster_call(const struct ei_cluster_address *a, const struct ei_cluster_call *c,
                    struct ei_buf *answer, struct ei_error *e);

/* ---- a local cluster (local.c) ---- */
struct ei_local_options {
    const char *data_dir;
    long masters;                   /* 0 = as many as there were, or one */
    long workers, cores_per_worker; /* 0 = by the machine */
    long workers_before;            /* of `eider up`: more are not lost, but not wanted any more */
    uint64_t memory_per_worker_bytes;
    long port, ui_port; /* 0 = any */
    const char *host;   /* that other machines reach this one at; NULL = as before, or none */
    bool die_with_parent;
    /* "--worker-arg", ARGUMENT, "--master-arg", ... for the processes themselves; borrowed */
    const char *args[2 * EI_LOCAL_ARGS_MAX];
    size_t arg_count;
};
/* Starts a detached supervisor and waits until the cluster is ready. */
int ei_local_start(const struct ei_local_options *o, struct ei_error *e);
/* Stops every process that cluster.json of the directory lists. EI_NOT_FOUND if none runs. */
int ei_local_stop(const char *data_dir, struct ei_error *e);
/* Does any process of the directory's cluster live? */
bool ei_local_runs(const char *data_dir);
/* Does its supervisor? */
bool ei_local_supervised(const char *data_dir);

#endif
