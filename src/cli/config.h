/* eider.yaml: the settings of a cluster in one file. Its keys are the options of `eider up`; its
 * sections hold what other commands set, by their options' names. So there is no second list. */
#ifndef EIDER_CLI_CONFIG_H
#define EIDER_CLI_CONFIG_H

#include "cli/cli.h"

#define EI_CONFIG_FILE "eider.yaml"

enum ei_config_section {
    EI_CONFIG_UP,
    EI_CONFIG_QUEUES,
    EI_CONFIG_USERS,
    EI_CONFIG_ALERTS,
    EI_CONFIG_NOTIFY,
    EI_CONFIG_ACCOUNTS,
};
extern const char *const EI_CONFIG_SECTIONS[]; /* their names; "" for the first */

struct ei_config_entry { /* all owned */
    enum ei_config_section section;
    char *name;    /* of the option, queue, user, alert */
    char **words;  /* ends with NULL: its value; the options of its command; places */
    char *place;   /* PATH:LINE */
    int line, end; /* of its file: the first one, and the one behind its last */
};
struct ei_config {
    struct ei_config_entry *items;
    size_t count, capacity;
};

/* Adds those of a file, in the place of others of their names. Names are checked, values not. */
int ei_config_read(const char *path, struct ei_config *s, struct ei_error *e);
/* The machine's file, if this cluster has one, and then the cluster's own. */
int ei_config_of(const char *data_dir, struct ei_config *s, struct ei_error *e);
const struct ei_config_entry *ei_config_find(const struct ei_config *s,
                                             enum ei_config_section section, const char *name);
/* Changes the lines of one option in the cluster's own file, and no others; "" removes them. */
int ei_config_write(const char *data_dir, const char *option, const char *value,
                    struct ei_error *e);
void ei_config_release(struct ei_config *s);

/* ---- cmd_up.c, cmd_config.c: these print their sentence, and return an exit code ---- */
int ei_up_check(const char *option, const char *value);
int ei_config_check(const struct ei_config *s);
int ei_config_apply(const char *data_dir, const struct ei_config *s); /* the sections */

#endif
