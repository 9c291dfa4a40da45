/* The gateway: SQL over HTTP in, jobs out, rows back. Stateless: everything that must last is the
 * master's. */
#ifndef EIDER_GATEWAY_GATEWAY_H
#define EIDER_GATEWAY_GATEWAY_H

int ei_gateway_main(int argc, char **argv);
/* Where gateways listen in clusters of several machines, unless told otherwise. */
#define EI_GATEWAY_SOCKET "gateway.socket" /* in the directory of a cluster on this machine */
#define EI_SPARK_PORT 15002                /* where clients of Spark Connect look */
/* Values of --spark-port besides numbers: a free port, and the usual one if it is free. */
#define EI_SPARK_PORT_ANY "any"
#define EI_SPARK_PORT_USUAL "auto"
#define EI_GATEWAY_PORT 7701

#endif
