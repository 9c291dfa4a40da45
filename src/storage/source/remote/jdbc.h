/* What the files of the source for MySQL and PostgreSQL share. */
#ifndef EIDER_SOURCE_REMOTE_JDBC_H
#define EIDER_SOURCE_REMOTE_JDBC_H

#include "storage/source/remote/remote.h"

/* Evaluates the call, and appends what every request about its table has. *out is to be released in
 * any case. */
int ei_jdbc_open(struct ei_remote *out, duckdb_connection c, const struct ei_table_call *call,
                 enum ei_remote_access access, struct ei_buf *request, struct ei_error *e);
/* The same without a table. */
int ei_jdbc_open_database(struct ei_remote *out, duckdb_connection c,
                          const struct ei_table_call *call, struct ei_error *e);
/* For people: shop.orders. The caller frees it. */
char *ei_jdbc_label(const struct ei_remote *r, const struct ei_buf *request);

struct ei_jdbc_column { /* borrowed from the reply to "describe" */
    const char *name, *type, *shown, *expression, *cast;
};
struct ei_jdbc_table {
    struct ei_buf reply;
    struct ei_jdbc_column *columns;
    size_t count, capacity;
};
/* Also gives the request the table's name as the database spells it. To be released in any case. */
int ei_jdbc_describe(const struct ei_remote *r, struct ei_buf *request,
                     struct ei_connector **holders, struct ei_jdbc_table *out, struct ei_error *e);
void ei_jdbc_table_release(struct ei_jdbc_table *t);
/* The same spelling, else in any case; NULL if there is none. */
struct ei_jdbc_column *ei_jdbc_find(const struct ei_jdbc_table *t, const char *name);

/* "a INT, b VARCHAR(10)" in Spark's SQL. Appends a pair of the name and DuckDB's type for each, or
 * with keep_lengths CHAR(n) and VARCHAR(n) as they are. */
int ei_jdbc_parse_types(const char *option, const char *text, bool keep_lengths, struct ei_buf *out,
                        struct ei_error *e);

/* jdbc_filters.c */
int ei_jdbc_push_filters(const struct ei_scan_request *request, Eider__V1__Split *const *splits,
                         size_t count, struct ei_error *e);
enum ei_jdbc_time { EI_JDBC_DATE, EI_JDBC_CLOCK, EI_JDBC_UTC };
/* For a column of that enum ei_field_kind. MySQL's literals cannot name a zone. */
enum ei_jdbc_time ei_jdbc_time_form(unsigned kind, bool is_mysql);
/* Appends a date or a timestamp as a literal. False: it is not in the years 1000 to 9999. */
bool ei_jdbc_put_time(int64_t seconds, enum ei_jdbc_time form, struct ei_buf *sql);

/* jdbc_write.c */
extern const struct ei_source_sink ei_jdbc_sink;

#endif
