/* Tables of plain files in an external catalog. A read becomes a query over their directories, and
 * a write a COPY that appends files, after which the replaced files go and the partitions are
 * recorded. */
#ifndef EIDER_QUERY_CATALOG_PLAIN_H
#define EIDER_QUERY_CATALOG_PLAIN_H

#include "sql/catalog/plain_table.h"
#include "sql/query/catalog/kinds.h"

struct ei_plain_table {
    const struct ei_prepare_input *in;
    struct ei_table_catalog *catalog;
    const struct ei_table_definition *d;
};

/* ---- read.c ---- */

/* Such tables in the tree of `sql` become subqueries over the partitions that its filters leave. */
int ei_plain_expand(struct ei_binder *b, const char *sql, struct json_object *tree, bool *changed,
                    struct ei_error *e);

/* ---- statements.c ---- */

bool ei_table_is_plain(const struct ei_table_definition *d); /* false for NULL */
/* Checks the privilege and the table's features, and sets t->catalog. */
int ei_plain_open(struct ei_plain_table *t, enum ei_action action, bool writes, struct ei_error *e);
int ei_plain_settings(const struct ei_plain_table *t, struct ei_options *out, struct ei_error *e);
/* INSERT, TRUNCATE and the statements about partitions. 1: it is none of these, or not about such a
 * table. */
int ei_plain_statement(const struct ei_prepare_input *in, struct ei_binder *b,
                       const struct ei_statement *s, struct ei_prepared *out, struct ei_error *e);
/* CREATE TABLE, which may replace `there`. 1: the new table is of another kind. */
int ei_plain_create(const struct ei_prepare_input *in, struct ei_binder *b,
                    const struct ei_statement *s, const struct ei_table_definition *there,
                    struct ei_prepared *out, struct ei_error *e);

/* ---- partitions.c ---- */

/* ADD PARTITION, DROP PARTITION, REPAIR TABLE, SHOW PARTITIONS and TRUNCATE; they act at once. */
int ei_plain_change(const struct ei_plain_table *t, const struct ei_statement *s,
                    struct ei_local_rows *out, struct ei_error *e);
int ei_plain_commit(const struct ei_plain_table *t, const struct ei_prepared *p,
                    struct ei_error *e);
/* Appends the data files in a directory and in its directories key=value. */
int ei_plain_files(const struct ei_plain_table *t, const char *directory, struct ei_strings *out,
                   struct ei_error *e);

#endif
