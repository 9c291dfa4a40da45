/* Who calls at a port for Spark SQL: the rules that Spark Connect and Thrift share. */
#ifndef EIDER_GATEWAY_SPARK_WHO_H
#define EIDER_GATEWAY_SPARK_WHO_H

#include "foundation/grpc/grpc.h"
#include "spark/fail.h"

#define EI_PRINTED_TOKEN "user." /* what `eider user add` prints: user.TOKEN.FINGERPRINT@... */

struct ei_spark_port {
    struct ei_http_server *tokens;
    int number;
    const char *how; /* its clients give a token */
};
/* Is the other end a process of the cluster's account, without TLS? */
bool ei_spark_is_own(const struct ei_stream *s, int server);
/* `authorization` is "Bearer TOKEN", or NULL. out->from and out->port are already set. */
int ei_spark_identify(const struct ei_spark_port *port, bool own, const char *authorization,
                      struct ei_grpc_caller *out, struct ei_spark_fail *f);

#endif
