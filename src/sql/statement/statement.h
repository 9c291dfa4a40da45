/* A statement as a typed value. Eider's parser and Spark's analyzer make it, and the query layer
 * runs it. Queries, expressions and types inside it are texts of DuckDB's SQL.
 *
 * A statement owns no memory. Fields that its kind does not use are zero. */
#ifndef EIDER_STATEMENT_STATEMENT_H
#define EIDER_STATEMENT_STATEMENT_H

#include "foundation/base/error.h"
#include "sql/statement/definition.h"
#include "storage/schema/change.h"

/* X(kind, its words), and the fields that it uses. */
#define EI_STATEMENT_KINDS(X)                                                                      \
    X(SELECT, "SELECT")                         /* query */                                        \
    X(DESCRIBE, "DESCRIBE")                     /* query; table, if it is all of one */            \
    X(CREATE_TABLE, "CREATE TABLE")             /* table, definition; query or typed columns */    \
    X(CREATE_EXTERNAL, "CREATE EXTERNAL TABLE") /* table, definition; query follows FROM */        \
    X(CREATE_VIEW, "CREATE VIEW")               /* table, definition, query */                     \
    X(DROP_TABLE, "DROP TABLE")                 /* table */                                        \
    X(DROP_VIEW, "DROP VIEW")                   /* table */                                        \
    X(ALTER, "ALTER TABLE")                     /* table, alter */                                 \
    X(TRUNCATE, "TRUNCATE")                     /* table */                                        \
    X(INSERT, "INSERT INTO")                    /* table, insert, query */                         \
    X(COPY, "COPY")                             /* copy, query */                                  \
    X(UPDATE, "UPDATE")                         /* table, merge */                                 \
    X(DELETE, "DELETE FROM")                    /* table, merge */                                 \
    X(MERGE, "MERGE INTO")                      /* table, merge */                                 \
    X(CALL, "CALL")                             /* table, call */                                  \
    X(ANALYZE, "ANALYZE")                       /* table */                                        \
    X(CACHE, "CACHE TABLE")                     /* table */                                        \
    X(UNCACHE, "UNCACHE TABLE")                 /* table */                                        \
    X(SHOW_TABLES, "SHOW TABLES")               /* table without its last part; none: all */       \
    X(SHOW_STATS, "SHOW STATS")                 /* table */                                        \
    X(SHOW_COMMENT, "SHOW COMMENT ON TABLE")    /* table */                                        \
    X(CREATE_DATABASE, "CREATE DATABASE")       /* name, definition */                             \
    X(ALTER_DATABASE, "ALTER DATABASE")         /* name; what definition sets */                   \
    X(DROP_DATABASE, "DROP DATABASE")           /* name, cascade */                                \
    X(SHOW_DATABASES, "SHOW DATABASES")         /* table.catalog */                                \
    X(USE, "USE")                               /* name */                                         \
    X(CREATE_FUNCTION, "CREATE FUNCTION")       /* table; value is its text in Spark SQL */        \
    X(DROP_FUNCTION, "DROP FUNCTION")           /* table */                                        \
    X(CREATE_CONNECTION, "CREATE CONNECTION")   /* name, connection */                             \
    X(DROP_CONNECTION, "DROP CONNECTION")       /* name */                                         \
    X(SHOW_CONNECTIONS, "SHOW CONNECTIONS")                                                        \
    X(CREATE_STREAM, "CREATE STREAM") /* name, stream, text */                                     \
    X(ALTER_STREAM, "ALTER STREAM")   /* name, stream.action, value */                             \
    X(DROP_STREAM, "DROP STREAM")     /* name */                                                   \
    X(SHOW_STREAMS, "SHOW STREAMS")                                                                \
    X(GRANT, "GRANT")   /* grant, text */                                                          \
    X(REVOKE, "REVOKE") /* grant, text */                                                          \
    X(SHOW_GRANTS, "SHOW GRANTS")                                                                  \
    X(SET, "SET") /* name, value; without a value it is RESET */

enum ei_statement_kind {
#define X(kind, words) EI_STATEMENT_##kind,
    EI_STATEMENT_KINDS(X)
#undef X
};

struct ei_statement_insert {
    enum {
        EI_INSERT_APPEND,
        EI_INSERT_OVERWRITE,
        EI_INSERT_UPSERT,               /* into the table of a connection */
        EI_INSERT_OVERWRITE_PARTITIONS, /* those that get rows */
    } mode;
    bool by_name;              /* the query's names say which columns it fills */
    struct ei_strings columns; /* or these do; none: all, in their order */
    bool only_defaults;        /* DEFAULT VALUES: the query's rows fill no column */
};

struct ei_copy_option {
    const char *name;         /* in lower case */
    struct ei_strings values; /* none: a switch that is on */
};
enum ei_copy_mode { EI_COPY_CREATE, EI_COPY_OVERWRITE, EI_COPY_APPEND };
struct ei_statement_copy {
    const char *target; /* a path, a URI, or the address or connection of kafka and jdbc */
    const char *format; /* in lower case; NULL: the target's extension tells it */
    enum ei_copy_mode mode;
    struct ei_strings partition_by;
    const char *spark_options; /* instead of format and options: those of df.write, for the tasks */
    struct {
        struct ei_copy_option *items;
        size_t count;
    } options; /* of the format */
};

#define EI_WHEN_CLAUSES_MAX 64
#define EI_MERGE_SOURCE "eider_source" /* a subquery reads the rows of the source by this name */

/* The rows of a statement without a source are all only in the target. */
enum ei_dml_side { EI_DML_BOTH, EI_DML_ONLY_SOURCE, EI_DML_ONLY_TARGET };
enum ei_dml_effect { EI_DML_WRITE, EI_DML_DELETE, EI_DML_NOTHING };
struct ei_when_clause {
    enum ei_dml_side side;
    const char *condition; /* NULL: always */
    enum ei_dml_effect effect;
    bool by_name;              /* each column gets the source's column of its name */
    struct ei_strings columns; /* or these get the values; none: all, in their order */
    struct ei_strings values;  /* NULL stands for DEFAULT */
};
/* UPDATE and DELETE are a MERGE with one clause. */
struct ei_statement_merge {
    const char *alias; /* of the table, or NULL */
    struct ei_strings column_aliases;
    const char *source; /* as it stands in FROM, with its alias; or NULL */
    const char *source_alias, *on;
    struct {
        struct ei_when_clause *items;
        size_t count;
    } clauses;
};

struct ei_statement_alter {
    enum {
        EI_ALTER_RENAME,     /* to */
        EI_ALTER_COMMENT,    /* that of the statement's definition */
        EI_ALTER_DEFINITION, /* all of it; the rows, and the names and types of columns stay */
        EI_ALTER_ADD_COLUMN, /* column; those below name it, and have what they change in it */
        EI_ALTER_DROP_COLUMN,
        EI_ALTER_RENAME_COLUMN, /* to.name */
        EI_ALTER_COLUMN_TYPE,   /* the statement's value is that of USING */
        EI_ALTER_COLUMN_DEFAULT,
        EI_ALTER_COLUMN_NOT_NULL,
        EI_ALTER_CHANGES, /* those of the statement's `commit` */
    } action;
    struct ei_table_column column;
    bool optional; /* the column's IF EXISTS or IF NOT EXISTS */
    struct ei_table_name to;
};

/* What any statement that commits to a Delta or Iceberg table may have. */
struct ei_statement_commit {
    struct ei_metadata_changes changes;  /* a new table starts with nothing */
    struct ei_options options, settings; /* of the writer, and of a Spark session */
    const char *branch;
    const char *application; /* with `version`: the table takes each version of it once */
    int64_t version;
    bool replaces_schema; /* an overwrite starts without columns and partitioning */
    const char *where;    /* over the table's columns: what an overwrite or a procedure is for */
    const char *condition, *save_mode; /* for the table's history */
};

enum ei_alter_stream {
    EI_ALTER_STREAM_PAUSE,
    EI_ALTER_STREAM_RESUME,
    EI_ALTER_STREAM_SKIP_BATCH,
    EI_ALTER_STREAM_SKIP_MALFORMED,
    EI_ALTER_STREAM_SKIP_FILE, /* the statement's value is its path */
    EI_ALTER_STREAM_SKIP_ROWS, /* ... their condition */
};

struct ei_statement {
    enum ei_statement_kind kind;
    bool explain, analyze; /* EXPLAIN, EXPLAIN ANALYZE */
    bool or_replace, if_exists, if_not_exists, cascade;
    bool if_unchanged; /* EI_STALE unless the catalog still has definition.fingerprint */
    struct ei_table_name table;
    const char *name, *value;
    const char *query; /* without a semicolon; it may end in a comment */
    const char *text;  /* as the user wrote it, if it has no query; the masters keep some */
    struct ei_table_definition definition;
    struct ei_statement_insert insert;
    struct ei_statement_copy copy;
    struct ei_statement_merge merge;
    struct ei_statement_alter alter;
    struct ei_statement_commit commit;
    struct {
        const char *procedure;
        struct ei_arguments arguments;
        struct ei_table_name source; /* of a CLONE */
    } call;
    struct {
        const char *url, *password;
    } connection;
    struct {
        struct ei_options options;
        const struct ei_statement *write; /* INSERT, COPY or CREATE OR REPLACE TABLE */
        enum ei_alter_stream action;
    } stream;
    struct {
        struct ei_strings privileges; /* none: ALL */
        const char *object_kind;      /* NULL: a table */
        const char *object;
        enum { EI_GRANTEE_USER, EI_GRANTEE_GROUP, EI_GRANTEE_PUBLIC } grantee_kind;
        const char *grantee;
    } grant;
};

/* Parses one statement of Eider's SQL. What is none of its commands is a SELECT, for DuckDB to
 * judge. */
int ei_statement_parse(struct ei_arena *a, const char *sql, struct ei_statement *out,
                       struct ei_error *e);
struct ei_statement *ei_statement_clone(struct ei_arena *a, const struct ei_statement *s);
const char *ei_statement_words(enum ei_statement_kind kind);
/* For people: the text of a job, or EXPLAIN. It leaves details out, so never parse it. */
const char *ei_statement_show(struct ei_arena *a, const struct ei_statement *s);

/* Is it a COPY to Kafka or to a database? */
bool ei_statement_is_remote_copy(const struct ei_statement *s);
bool ei_copy_option_is_on(const struct ei_copy_option *option); /* false for NULL */
/* The query of a CREATE TABLE: its own, or one that has the declared columns and no rows. */
const char *ei_statement_rows(struct ei_arena *a, const struct ei_statement *s);
/* If the query is VALUES, the word DEFAULT at place i of a row becomes defaults[i]. */
const char *ei_values_with_defaults(struct ei_arena *a, const char *query,
                                    struct ei_strings defaults);
/* The name is put in lower case. */
void ei_copy_add_option(struct ei_arena *a, struct ei_statement_copy *copy, const char *name,
                        const char *value);

#endif
