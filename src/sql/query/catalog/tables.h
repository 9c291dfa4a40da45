/* The tables of all catalogs as a statement uses them: lookups by key, and the change of a catalog
 * that the statement plans and later commits. All of it blocks. Results live in in->arena. */
#ifndef EIDER_QUERY_CATALOG_TABLES_H
#define EIDER_QUERY_CATALOG_TABLES_H

#include "cluster/rights/rights.h"
#include "foundation/wire/messages.h"
#include "sql/catalog/table_catalog.h"

struct ei_prepare_input;
struct ei_prepared;
struct ei_table_ref;

/* ---- tables.c ---- */

/* A table or view, with what its current snapshot says. *out is NULL if there is none. */
int ei_table_find(const struct ei_prepare_input *in, const char *key,
                  const struct ei_table_definition **out, struct ei_error *e);
/* A copy in which a table with snapshots has its typed columns. NULL: it failed. */
struct ei_table_definition *ei_definition_load(const struct ei_prepare_input *in,
                                               const struct ei_table_definition *d,
                                               struct ei_error *e);
/* Where a table with snapshots is, and as whom its files are read and written. */
int ei_table_ref_of(const struct ei_prepare_input *in, const struct ei_table_definition *d,
                    struct ei_table_ref *out, struct ei_error *e);
/* Fails if the key is in another catalog than the masters', and so cannot name a file. */
int ei_table_check_missing(const struct ei_prepare_input *in, const char *key, struct ei_error *e);

/* ---- change.c: planning. Each of these fills out->change. ---- */

/* Stores a copy of `d`, or with NULL drops `there`. `there` is what has that name now, or NULL. */
int ei_change_plan(const struct ei_prepare_input *in, enum ei_catalog_space space,
                   struct ei_table_name name, const struct ei_table_definition *there,
                   const struct ei_table_definition *d, struct ei_prepared *out,
                   struct ei_error *e);
/* The same for a new table or view, or a drop. The cluster's own files of `there` go with it. */
int ei_change_replace(const struct ei_prepare_input *in, const char *key,
                      const struct ei_table_definition *there, const struct ei_table_definition *d,
                      struct ei_prepared *out, struct ei_error *e);
/* `d` is an edited copy of a table's or view's definition. */
int ei_change_alter(const struct ei_prepare_input *in, const struct ei_table_definition *d,
                    struct ei_prepared *out, struct ei_error *e);
/* For the write of a new table with snapshots: sets its kind and names, and returns its directory,
 * or NULL. It is that of `there` if a table of an open format is replaced and keeps its history. */
const char *ei_change_create(const struct ei_prepare_input *in, const char *key,
                             struct ei_table_definition *d, const struct ei_table_definition *there,
                             struct ei_prepared *out, struct ei_error *e);
/* For any other commit to a table with snapshots. */
int ei_change_rows(const struct ei_prepare_input *in, const struct ei_table_definition *d,
                   struct ei_prepared *out, struct ei_error *e);

/* ---- register.c ---- */

/* Plans the entry of an Iceberg table whose metadata file exists. out->result describes it. */
int ei_register_iceberg(const struct ei_prepare_input *in, const char *key, const char *file,
                        struct ei_prepared *out, struct ei_error *e);

/* ---- change.c: afterwards. Of `in` these need only arena, host and who. ---- */

/* Returns as ei_catalog_write does. */
int ei_change_apply(const struct ei_prepare_input *in, const struct ei_prepared *p,
                    struct ei_error *e);
/* Commits p->write, with its change if it has one. *unanswered says why the masters gave no answer;
 * call it again once they are back. */
int ei_change_commit(const struct ei_prepare_input *in, struct ei_prepared *p,
                     enum ei_code *unanswered, struct ei_error *e);
/* The change of a submitted job, into its last stage and out of it. */
void ei_change_save(const struct ei_prepared *p, Eider__V1__FileCommit *out);
void ei_change_restore(const Eider__V1__FileCommit *m, struct ei_prepared *out);

#endif
