/* What the driver of a PySpark program (python/eider_spark) asks of the command line, as JSON. */
#include "cli/spark/spark_driver.h"
#include "foundation/base/mem.h"
#include "cli/mapreduce/mapreduce.h"
#include "cluster/client/replicated.h"
#include "cluster/client/store.h"
#include "foundation/http/json.h"
#include "foundation/os/os.h"
#include "foundation/rpc/address.h"

#include <stdio.h>
#include <stdlib.h>

static void write_addresses(struct ei_json *j, const char *key, const struct ei_masters *list) {
    ei_json_open(j, key, '[');
    for (size_t i = 0; i < list->count; i++)
        ei_json_text(j, NULL, list->addresses[(list->at + i) % list->count]);
    ei_json_close(j, ']');
}

void ei_spark_print_connection(const struct ei_cluster_address *a, bool has_store) {
    struct ei_json j = {0};
    ei_json_open(&j, NULL, '{');
    write_addresses(&j, "masters", a->masters);
    write_addresses(&j, "gateways", a->gateways);
    ei_json_text(&j, "token", a->token);
    ei_json_text(&j, "ca", a->ca);
    ei_json_text(&j, "ui", a->ui);
    ei_json_text(&j, "spark", a->connected ? NULL : a->spark);
    ei_json_bool(&j, "remote", a->connected);
    ei_json_bool(&j, "store", has_store);
    ei_json_close(&j, '}');
    (void)puts(j.buf.data);
    ei_buf_release(&j.buf);
}

int ei_cmd_spark_connection(struct ei_cli *c) {
    struct ei_cluster_address a = {0};
    struct ei_store s = {0};
    struct ei_error e = {0};
    int rc = ei_cli_cluster(c, &a, &e);
    if (rc == 0)
        rc = ei_replicated_open(&a, &s.replicated, &e);
    if (rc == 0)
        ei_spark_print_connection(&a, s.replicated != NULL);
    ei_store_release(&s);
    ei_cluster_address_release(&a);
    return rc == 0 ? 0 : ei_cli_fail(&e);
}

int ei_cmd_spark_splits(struct ei_cli *c) {
    struct ei_cluster_address a = {0};
    struct ei_store s = {0};
    struct ei_mapreduce m;
    struct ei_error e = {0};
    struct json_object *splits = NULL;
    long partitions;
    if (ei_cli_number(c, "partitions", 1, 1000000, 0, &partitions) != 0)
        return 2;
    ei_mapreduce_init(&m);
    int rc = 0;
    for (int i = 0; rc == 0 && i < c->argc; i++) {
        const char *name = c->argv[i];
        ei_mapreduce_add_input(&m, ei_store_is_uri(name) ? ei_strdup(name)
                                                         : ei_path_absolute(name, NULL));
        if (ei_store_is_uri(name) && a.token == NULL)
            rc = ei_cli_cluster(c, &a, &e);
    }
    if (rc == 0)
        rc = ei_mapreduce_place_names(&m, &a, &s, &e);
    if (rc == 0)
        rc = ei_splits_like_hadoop(&m, (uint64_t)partitions, &splits, &e);
    if (rc == 0)
        (void)puts(json_object_to_json_string_ext(splits, JSON_C_TO_STRING_PLAIN));
    json_object_put(splits);
    ei_store_release(&s);
    ei_mapreduce_release(&m);
    ei_cluster_address_release(&a);
    return rc == 0 ? 0 : ei_cli_fail(&e);
}
