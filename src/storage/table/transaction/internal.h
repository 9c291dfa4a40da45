/* What the files of this folder share, and what table.c calls for a write with a transaction. */
#ifndef EIDER_TABLE_TRANSACTION_INTERNAL_H
#define EIDER_TABLE_TRANSACTION_INTERNAL_H

#include "storage/table/transaction.h"

/* ---- commit.c ---- */
int ei_transaction_stage(struct ei_write *w, struct ei_error *e);
int ei_transaction_commit(struct ei_write *w, struct ei_error *e);
void ei_transaction_abort(struct ei_write *w);
void ei_transaction_destroy(struct ei_transaction *t); /* NULL-safe */

/* ---- output.c ---- */
/* Turns the tasks' lists into added, marked and removed files, and moves the new ones into place.
 */
int ei_transaction_take_output(struct ei_write *w, struct ei_error *e);
/* For an overwrite of partitions: has the file's partition got new rows? */
bool ei_transaction_overwrites(const struct ei_transaction *t, const struct ei_table_file *file);

/* ---- conflict.c ---- */
/* May it be committed on top of `current`, which may be NULL? */
int ei_transaction_check(const struct ei_transaction *t, const struct ei_table_snapshot *current,
                         struct ei_error *e);
int ei_transaction_check_batch(const struct ei_transaction *t, const struct ei_table_snapshot *s,
                               struct ei_error *e);

#endif
