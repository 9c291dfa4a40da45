/* Statements that are not queries. The parser and the decoder of spark.catalog make them, and
 * spark/commands runs them. */
#ifndef EIDER_SPARK_TREE_COMMAND_H
#define EIDER_SPARK_TREE_COMMAND_H

#include "spark/tree/rel.h"

enum ei_command_kind {
    EI_COMMAND_CREATE_TABLE, /* `other` is the table of LIKE */
    EI_COMMAND_CREATE_VIEW,  /* also ALTER VIEW ... AS, which has `must_exist` */
    EI_COMMAND_CREATE_DATABASE,
    EI_COMMAND_CREATE_FUNCTION,
    EI_COMMAND_DROP_TABLE,
    EI_COMMAND_DROP_VIEW,
    EI_COMMAND_DROP_TEMPORARY, /* dropTempView() of the view `key` */
    EI_COMMAND_DROP_DATABASE,
    EI_COMMAND_DROP_FUNCTION,
    EI_COMMAND_DROP_VARIABLE,
    EI_COMMAND_INSERT, /* `other` is the list of columns */
    EI_COMMAND_UPDATE,
    EI_COMMAND_DELETE,
    EI_COMMAND_MERGE,
    EI_COMMAND_TRUNCATE,     /* also ALTER TABLE ... DROP PARTITION */
    EI_COMMAND_CALL,         /* the procedure `key` with `assignments`, on the rows of `value` */
    EI_COMMAND_CLONE,        /* of the table `other`, at the version of `assignments` */
    EI_COMMAND_CONVERT,      /* to Delta, partitioned by `columns`; `extended` returns its name */
    EI_COMMAND_CHANGE_TABLE, /* `changes` */
    EI_COMMAND_ADD_COLUMNS,
    EI_COMMAND_DROP_COLUMNS,
    EI_COMMAND_RENAME_COLUMN, /* columns[0] becomes `other` */
    EI_COMMAND_ALTER_COLUMNS,
    EI_COMMAND_RENAME_TABLE,
    EI_COMMAND_ALTER_TABLE,    /* `comment` and `properties`; a NULL value removes a property */
    EI_COMMAND_ALTER_DATABASE, /* likewise */
    EI_COMMAND_USE,            /* `name`, or the catalog `key` */
    EI_COMMAND_SET,            /* `key` and `text`; without a text it shows the key, or all keys */
    EI_COMMAND_RESET,          /* `key`, or all keys */
    EI_COMMAND_DECLARE, /* the targets of `assignments`, of the type `returns`, with `value` */
    EI_COMMAND_SET_VARIABLES, /* `assignments`, whose values may come from `query` */
    EI_COMMAND_CACHE,
    EI_COMMAND_UNCACHE,
    EI_COMMAND_CLEAR_CACHE,
    EI_COMMAND_REFRESH,
    EI_COMMAND_ANALYZE,
    EI_COMMAND_EXPLAIN,
    EI_COMMAND_DESCRIBE_TABLE, /* `other` is a column */
    EI_COMMAND_DESCRIBE_DELTA, /* `key` is history or detail; `properties` limit it */
    EI_COMMAND_DESCRIBE_QUERY,
    EI_COMMAND_DESCRIBE_DATABASE,
    EI_COMMAND_DESCRIBE_FUNCTION,
    EI_COMMAND_SHOW_CATALOGS,
    EI_COMMAND_SHOW_CURRENT,
    EI_COMMAND_SHOW_DATABASES,
    EI_COMMAND_SHOW_TABLES,
    EI_COMMAND_SHOW_DETAILS, /* SHOW TABLE EXTENDED */
    EI_COMMAND_SHOW_VIEWS,
    EI_COMMAND_SHOW_FUNCTIONS, /* `key` is USER, SYSTEM or ALL */
    EI_COMMAND_SHOW_COLUMNS,
    EI_COMMAND_SHOW_PARTITIONS,
    EI_COMMAND_SHOW_PROPERTIES,
    EI_COMMAND_SHOW_CREATE,
    EI_COMMAND_CATALOG_CALL, /* `message` is a spark.connect.Catalog that asks for something */
    EI_COMMAND_KIND_COUNT
};

struct ei_column_definition { /* also a function's parameter, and a variable */
    const char *name;
    const struct ei_spark_type *type; /* or NULL */
    bool not_null;
    const char *comment;     /* or NULL */
    const char *default_sql; /* or NULL; in ALTER COLUMN, "" drops the default */
    bool nullable;           /* ALTER COLUMN ... DROP NOT NULL */
    bool fills_fields;       /* a value by name may lack fields of its structs */
    bool first;
    const char *after;
    struct ei_strings parent; /* ALTER TABLE: the path of the struct that has this field */
    uint32_t id;              /* of a column that the catalog has */
    const char *native_type;  /* DuckDB's, if Spark did not declare the column */
    bool native_default;      /* default_sql is in Eider's SQL, not in Spark's */
    const char *metadata;     /* JSON, without what the other fields say; or NULL */
};
struct ei_column_definitions {
    struct ei_column_definition *items;
    size_t count;
};

struct ei_assignment {
    struct ei_strings target;
    const struct ei_expr *value; /* NULL in PARTITION (k) */
};
struct ei_assignments {
    struct ei_assignment *items;
    size_t count;
};

struct ei_merge_clause {
    enum { EI_WHEN_MATCHED, EI_WHEN_NOT_MATCHED, EI_WHEN_NOT_MATCHED_BY_SOURCE } when;
    const struct ei_expr *condition; /* or NULL */
    bool deletes, star;
    struct ei_assignments assignments;
};

struct ei_spark_command {
    enum ei_command_kind kind;
    struct ei_strings name, other;
    bool replace, if_not_exists, if_exists, must_exist, temporary, global, is_view;
    bool cascade, extended, overwrite, by_name;
    bool stored_as;             /* Hive's clause names the format */
    bool needs_partitions;      /* MSCK REPAIR TABLE */
    const struct ei_rel *query; /* or NULL; the source of MERGE */
    const char *text;           /* of `query` or `value`, as it was written */
    const char *source;         /* the whole statement */
    const char *key, *pattern, *comment, *format, *location;
    struct ei_options options, properties;
    struct ei_column_definitions columns;
    struct ei_strings partition_by, cluster_by;
    struct ei_metadata_changes changes; /* partition transforms, constraints and sort orders */
    bool evolves;                       /* WITH SCHEMA EVOLUTION */
    struct ei_assignments partition, assignments;
    const char *alias;           /* of the table that UPDATE, DELETE or MERGE changes */
    const struct ei_rel *target; /* that table as a DataFrame, for its plan ids; or NULL */
    const struct ei_expr *value; /* WHERE, ON or REPLACE WHERE; what a function returns */
    struct {
        struct ei_merge_clause *items;
        size_t count;
    } clauses;
    /* CREATE FUNCTION; `columns` are the parameters. */
    bool returns_table, contains_sql; /* CONTAINS SQL: it reads no table */
    const struct ei_spark_type *returns;
    struct ei_column_definitions result;
    struct ei_pb message;
    struct ei_spark_command *next; /* FROM t INSERT ... INSERT ...; further partitions to drop */
};

/* Appends each occurrence of a field whose message is a column and a value. */
int ei_decode_assignments(struct ei_compiler *c, struct ei_pb m, uint32_t field,
                          struct ei_assignments *out);

/* The text of a constant expression, cast to a string; *out is NULL if its value is. For
 * IDENTIFIER(), EXECUTE IMMEDIATE and variables; the engine may have to compute it first. */
int ei_constant_text(struct ei_compiler *c, const struct ei_expr *e, const char **out);

#endif
