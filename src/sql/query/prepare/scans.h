/* How a statement reads tables whose format has a typed schema: Delta Lake and Iceberg. Binding
 * opens a snapshot, which gives the columns. The files are planned later, when the filters are
 * known. */
#ifndef EIDER_QUERY_PREPARE_SCANS_H
#define EIDER_QUERY_PREPARE_SCANS_H

#include "sql/query/internal.h"
#include "storage/schema/hidden.h"

/* From now on the table `name` stands for the live rows of these files of the snapshot; with NULL,
 * of all its files. The hidden columns of the mask, with bits 1 << EI_HIDDEN_..., follow the
 * table's own. The caller has checked the privilege on `d`. All of it must outlive the binder. */
void ei_scan_bind(struct ei_binder *b, const char *name, const struct ei_table_definition *d,
                  const struct ei_table_snapshot *s, const struct ei_table_files *files,
                  unsigned hidden);

/* What holds for each row that the query uses of the table `name`, which has this schema. It lives
 * in the statement's arena. *exact, if not NULL: no part of a WHERE or ON was left out. */
int ei_scan_predicate(struct ei_binder *b, const char *query, const char *name,
                      const struct ei_field *schema, const struct ei_predicate **out, bool *exact,
                      struct ei_error *e);

#endif
