/* What the commands share. A command becomes typed statements, a change of the
 * session, or rows.
 *
 *   catalog.c     definitions of tables, as the cluster's catalog keeps them
 *   definition.c  between those definitions and struct ei_object
 *   lookup.c      a name in FROM
 *   create.c      CREATE TABLE and df.write.saveAsTable()
 *   insert.c      INSERT, and values on their way into columns
 *   changes.c     UPDATE, DELETE, MERGE and TRUNCATE
 *   alter.c       ALTER, COMMENT and DROP of tables; databases
 *   remote.c      tables in MySQL and PostgreSQL
 *   views.c       CREATE VIEW and CACHE
 *   routines.c    functions in SQL
 *   variables.c   DECLARE and SET VAR
 *   show.c, describe.c, calls.c    SHOW, DESCRIBE and spark.catalog
 *   run.c         the table of commands; USE and SET */
#ifndef EIDER_SPARK_COMMANDS_COMMANDS_H
#define EIDER_SPARK_COMMANDS_COMMANDS_H

#include "spark/analyze/analyze.h"
#include "spark/io/io.h"
#include "spark/tree/command.h"
#include "spark/tree/literal.h"
#include "spark/tree/seams.h"
#include "spark/commands/current.h"

#define EI_SPARK_CATALOG EI_SESSION_CATALOG
#define EI_GLOBAL_TEMP "global_temp"

/* Fail as ei_analysis_error() and ei_unsupported() do, in a function that returns an int. */
#define EI_REJECT(c, ...) (ei_analysis_error((c), __VA_ARGS__), -1)
#define EI_REFUSE(c, ...) (ei_unsupported((c), __VA_ARGS__), -1)

/* ---- catalog.c ---- */

enum ei_object_kind {
    EI_OBJECT_MISSING,
    EI_OBJECT_MANAGED, /* any table with snapshots */
    EI_OBJECT_EXTERNAL,
    EI_OBJECT_VIEW,
    EI_OBJECT_TEMPORARY, /* a view of the session */
    EI_OBJECT_DATABASE,
    EI_OBJECT_FUNCTION
};

struct ei_object { /* a table, a view, a database or a function */
    enum ei_object_kind kind;
    const char *database, *name; /* the database of a temporary view is "" or global_temp */
    const char *key;             /* its name in the cluster's catalog, or among the views */
    bool database_exists, cached, from_spark, hive;
    const char *comment, *owner, *source;
    const struct ei_spark_view *view;
    struct ei_table_catalog *attached; /* its catalog, unless that is the cluster's own */
    const struct ei_table_definition *definition; /* that it was made from, or NULL */
    struct ei_options remote; /* of a table in a database: the options of the format jdbc */
    struct ei_options stored; /* the names and DuckDB types of a managed table's columns */
    struct ei_column_definitions columns;
    uint32_t last_column_id;
    uint64_t fingerprint;
    struct ei_strings partition_by;
    const char *format, *location;
    const char *layout; /* the options that its files are written with; NULL: it is read-only */
    struct ei_options options, properties;
    const char *text, *text_database, *settings, *schema_mode; /* of a view */
    struct ei_strings text_columns;
};

const char *ei_object_catalog(const struct ei_object *o);
const char *ei_object_type(const struct ei_object *o); /* MANAGED, EXTERNAL or VIEW */
struct ei_strings ei_namespace_levels(struct ei_compiler *c, const char *database);
/* The Delta or Iceberg table at a path, as the program wrote it. */
struct ei_object *ei_find_by_path(struct ei_compiler *c, const char *format, const char *path);
const char *ei_lower(struct ei_compiler *c, const char *text);
/* Each is of the kind MISSING if there is no such thing. `ending` is "", or "()" for a function. */
struct ei_object *ei_find_permanent(struct ei_compiler *c, struct ei_strings name,
                                    const char *ending);
struct ei_object *ei_find_table(struct ei_compiler *c, struct ei_strings name); /* or any view */
/* A catalog alone is MISSING, with "" as its `database`. */
struct ei_object *ei_find_database(struct ei_compiler *c, struct ei_strings name);
/* These fail if it is missing. */
struct ei_object *ei_need_table(struct ei_compiler *c, struct ei_strings name);
struct ei_object *ei_need_database(struct ei_compiler *c, struct ei_strings name);
struct ei_object *ei_need_stored_table(struct ei_compiler *c, struct ei_strings name,
                                       const char *statement); /* and if it is a view */
/* Cached DataFrames that read the table, if there is one, are computed anew. */
int ei_outdate_table(struct ei_compiler *c, struct ei_strings name, struct ei_spark_deed *deed);
/* For a new object: fails if its database is missing, or its name is not allowed. */
int ei_check_new(struct ei_compiler *c, const struct ei_object *o);
void *ei_no_table(struct ei_compiler *c, struct ei_strings name);
const char *ei_object_title(struct ei_compiler *c, const struct ei_object *o); /* `a`.`b`.`c` */
struct ei_objects {
    struct ei_object *items;
    size_t count;
};
/* Appends those of a database or catalog, with only kind, names and comment. */
int ei_list_objects(struct ei_compiler *c, enum ei_catalog_space space,
                    const struct ei_object *database, struct ei_objects *out);

/* ---- definition.c ---- */

/* Fills all of a new object but its names. It borrows from the definition. */
void ei_object_define(struct ei_compiler *c, struct ei_object *o,
                      const struct ei_table_definition *d);
int ei_object_definition(struct ei_compiler *c, const struct ei_object *o,
                         struct ei_table_definition *out);
/* ei_deed_add() of a statement about this object. */
struct ei_statement *ei_deed_add_for(struct ei_compiler *c, struct ei_spark_deed *deed,
                                     enum ei_statement_kind kind, const struct ei_object *o);

/* ---- lookup.c ---- */

/* Its rows. Makes o->columns agree with them. */
const struct ei_rel *ei_read_object(struct ei_compiler *c, struct ei_object *o);
/* Fails while a permanent view or function is being defined. */
int ei_check_temporary(struct ei_compiler *c, const char *what, const char *name);
int ei_column_place(const struct ei_compiler *c, struct ei_column_definitions columns,
                    const char *name); /* or -1 */
int ei_need_column(struct ei_compiler *c, const struct ei_object *o, const char *name);
struct ei_column_definitions ei_columns_of_rows(struct ei_compiler *c, const struct ei_rel *rows);

/* ---- create.c, insert.c, changes.c ---- */

int ei_check_columns(struct ei_compiler *c, struct ei_column_definitions columns);
/* Computes a new DEFAULT once, so that it fails now and not in a later write. */
int ei_check_default(struct ei_compiler *c, struct ei_column_definition column);
/* Creates or replaces a managed table with these resolved rows. */
int ei_store_table(struct ei_compiler *c, const struct ei_object *o, bool replace,
                   const struct ei_rel *rows, struct ei_spark_deed *deed);
/* Gives an external table the columns of `o`; its files stay as they are. */
int ei_redefine_external(struct ei_compiler *c, const struct ei_object *o,
                         struct ei_spark_deed *deed);
/* A value over `input` as the column takes it, resolved. `value` NULL: the column's default. */
const struct ei_expr *ei_store_value(struct ei_compiler *c, const struct ei_rel *input,
                                     const struct ei_expr *value,
                                     const struct ei_column_definition *column, bool by_name);
bool ei_is_default(const struct ei_expr *e); /* the word DEFAULT */
/* `names` says which column each of `rows` is for; none: all, in their order. */
int ei_insert_rows(struct ei_compiler *c, struct ei_object *o, const struct ei_save *save,
                   struct ei_strings names, const struct ei_rel *rows, struct ei_spark_deed *deed);
/* k = 1 AND ..., for the keys that have a value; a true literal if none has. */
const struct ei_expr *ei_partition_condition(struct ei_compiler *c, const struct ei_object *o,
                                             struct ei_assignments partition);
/* Replaces the rows for which the condition holds, or without one the partitions that get rows. */
int ei_replace_rows(struct ei_compiler *c, struct ei_object *o, const struct ei_expr *condition,
                    const struct ei_rel *rows, struct ei_spark_deed *deed);

/* ---- routines.c, variables.c ---- */

const char *ei_session_object(struct ei_compiler *c, const char *kind, const char *name);
void ei_change_session_object(struct ei_compiler *c, struct ei_spark_deed *deed, const char *kind,
                              const char *name, const char *value);
/* 1 and *out: its definition; 0: there is none. */
int ei_find_routine(struct ei_compiler *c, struct ei_strings name, struct ei_object **where,
                    const struct ei_spark_command **out);

/* ---- show.c: rows of text ---- */

struct ei_report {
    struct ei_compiler *c;
    /* "name isTemporary? namespace[]": a string, a boolean, and an array of one string or none. */
    const char *columns;
    struct ei_expr_lists rows;
};
#define EI_REPORT_COLUMNS_MAX 8
void ei_report_row(struct ei_report *r, const char *const *cells); /* one for each column */
#define EI_ROW(r, ...) ei_report_row((r), (const char *const[EI_REPORT_COLUMNS_MAX]){__VA_ARGS__})
const struct ei_rel *ei_report_rel(const struct ei_report *r);
static inline const char *ei_flag(bool value) {
    return value ? "true" : "false";
}
/* Spark's patterns of names, such as "a*|b"; NULL matches all. */
bool ei_name_matches(struct ei_compiler *c, const char *pattern, const char *name);
/* Sorted. `database` must exist. */
int ei_list_catalogs(struct ei_compiler *c, const char *pattern, struct ei_objects *out);
int ei_list_databases(struct ei_compiler *c, const char *pattern, struct ei_objects *out);
int ei_list_tables(struct ei_compiler *c, struct ei_strings database, const char *pattern,
                   struct ei_objects *out); /* and views, the temporary ones last */
/* Built-in and temporary ones have the kind TEMPORARY. `scope` is USER, SYSTEM, ALL or NULL. */
int ei_list_functions(struct ei_compiler *c, struct ei_strings database, const char *pattern,
                      const char *scope, struct ei_objects *out);
const char *ei_property_value(const struct ei_compiler *c,
                              const struct ei_option *property); /* with secrets hidden */
struct ei_options ei_sorted_options(struct ei_compiler *c, struct ei_options options);

/* ---- run.c ---- */

const char *ei_string_sql(struct ei_compiler *c, const char *text); /* a literal of Spark SQL */

/* ---- the commands: those that change something fill the deed, the others return rows ---- */

typedef int ei_action_command(struct ei_compiler *c, const struct ei_spark_command *command,
                              struct ei_spark_deed *deed);
typedef const struct ei_rel *ei_query_command(struct ei_compiler *c,
                                              const struct ei_spark_command *command);
ei_action_command ei_create_table, ei_insert, ei_update, ei_delete, ei_merge_into, ei_truncate;
ei_action_command ei_drop_table, ei_rename_table, ei_alter_table, ei_alter_columns;
ei_action_command ei_create_database, ei_alter_database, ei_drop_database;
ei_action_command ei_create_view, ei_cache_table, ei_create_function, ei_drop_function;
ei_action_command ei_declare, ei_assign_variables, ei_drop_variable;
ei_query_command ei_show_details, ei_show_names, ei_show_of_table, ei_show_create, ei_answer_call;
ei_query_command ei_describe_table, ei_describe_query, ei_describe_database, ei_describe_function;

#endif
