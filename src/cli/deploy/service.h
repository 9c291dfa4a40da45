/* Services of systemd for what a command starts on this machine. */
#ifndef EIDER_CLI_DEPLOY_SERVICE_H
#define EIDER_CLI_DEPLOY_SERVICE_H

#include "cli/cli.h"

#define EI_SERVICE_OF_CLUSTER "eider-cluster"

/* By the option --service: where systemd runs and root asks, unless another data directory is
 * named, as for a trial. -1 and a printed sentence if it is asked for and cannot be. */
int ei_service_wanted(const struct ei_cli *c, bool *out);
/* The cluster that runs in this directory goes on as one. */
int ei_service_of_cluster(const char *data_dir, struct ei_error *e);

#endif
