#ifndef EIDER_CLIENT_THROW_AWAY_H
#define EIDER_CLIENT_THROW_AWAY_H

#include "foundation/base/error.h"

#include <stdbool.h>

/* Before its first process starts: a place in memory for the master, where there is one. */
void ei_throw_away_prepare(const char *data_dir);
/* Removes the directory and that place; both may be gone already. */
int ei_throw_away_remove(const char *data_dir, struct ei_error *e);

/* A whole one on this machine, which ends with this process at the latest. *dir is for
 * ei_throw_away_stop, which takes NULL too. */
int ei_throw_away_start(char **dir, struct ei_error *e);
/* Its steps, for a caller that keeps more in the directory. */
const char *ei_throw_away_parent(void);
char *ei_throw_away_directory(const char *prefix, struct ei_error *e); /* the caller frees */
int ei_throw_away_start_in(const char *dir, long cores, bool spark, struct ei_error *e);
void ei_throw_away_stop(char *dir);

#endif
