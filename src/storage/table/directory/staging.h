/* How the files of tasks get from a hidden staging directory to their final names. Every format
 * that keeps files uses these steps. */
#ifndef EIDER_TABLE_DIRECTORY_STAGING_H
#define EIDER_TABLE_DIRECTORY_STAGING_H

#include "storage/table/write.h"

/* Refuses a target that may not be written; sets w->staging. */
int ei_staging_begin(struct ei_write *w, struct ei_error *e);
/* Settles which files count. Of a submitted job it first takes the commit from other gateways, and
 * sets w->in_doubt if one has worked on it. This and the next do nothing the second time. */
int ei_staging_seal(struct ei_write *w, struct ei_error *e);
/* Moves the files to the target. */
int ei_staging_place(struct ei_write *w, struct ei_error *e);
/* Instead: moves each key, below `staging`, to its value, below the target. No reader may list it.
 */
int ei_staging_move(const struct ei_write *w, struct ei_options moves, struct ei_error *e);
/* Keeps others from going on with the commit, so that it can be undone. False: one has taken it. */
bool ei_staging_give_up(const struct ei_write *w);
/* Unless w->settled. Killed attempts may still write into it. */
void ei_staging_remove(struct ei_write *w);

/* Removes those that an earlier run of this gateway has left. */
void ei_staging_recover(const char *data_dir);
int ei_staging_write_note(const char *note, const char *staging, struct ei_error *e);
char *ei_staging_read_note(const char *note); /* the directory, to be freed; or NULL */

#endif
