/* eider ui */
#include "cli/cli.h"

#include <stdio.h>

int ei_cmd_ui(struct ei_cli *c) {
    struct ei_cluster_address a;
    struct ei_error e = {0};
    if (ei_cli_cluster(c, &a, &e) != 0)
        return ei_cli_fail(&e);
    if (a.ui != NULL)
        (void)printf("%s#token=%s\n", a.ui, a.token);
    else
        (void)printf("https://%s/#token=%s\n", ei_cluster_master(&a), a.token);
    ei_cluster_address_release(&a);
    return 0;
}
