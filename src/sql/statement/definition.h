/* What a catalog knows of a table or a view. Databases and functions use a few of the same fields.
 * Everything lives in an arena, and a text that is not set is NULL. */
#ifndef EIDER_STATEMENT_DEFINITION_H
#define EIDER_STATEMENT_DEFINITION_H

#include "foundation/base/buf.h"
#include "foundation/base/list.h"

#include <stdbool.h>
#include <stdint.h>

/* A part that was not written is NULL. The first of two parts is in `database`, even if it turns
 * out to name a connection. The levels of a nested namespace are joined by dots. */
struct ei_table_name {
    const char *catalog, *database, *name;
};
bool ei_database_is_default(const char *database);
/* Its name as one text, which is also valid as a name of one part: "shop.orders", "orders" in the
 * default database, or "lake:shop.orders" in another catalog. */
const char *ei_table_name_key(struct ei_arena *a, struct ei_table_name name);
/* A table that only its absolute path or URI names: "delta:/data/orders". */
const char *ei_path_table_key(struct ei_arena *a, const char *format, const char *path);
bool ei_table_name_is_path(struct ei_table_name name); /* its `catalog` is then the format */
/* Other engines share the tables of an open format: Delta and Iceberg. False for NULL. */
bool ei_format_is_open(const char *format);
const char *ei_table_name_sql(struct ei_arena *a, struct ei_table_name name); /* "shop"."orders" */
struct ei_table_name ei_table_name_copy(struct ei_arena *a, struct ei_table_name name);

struct ei_table_column {
    uint32_t id; /* survives a rename and is never reused in its table; 0: not assigned yet */
    const char *name;
    const char *type; /* DuckDB's */
    bool not_null;
    const char *default_sql; /* an expression of Eider's SQL */
    const char *comment;
    /* As Spark declared them. A default that only Spark can compute has no default_sql. */
    const char *spark_type; /* DataType.json() */
    const char *spark_default;
    const char *spark_metadata; /* StructField.metadata as JSON, without the comment */
};
struct ei_table_columns {
    struct ei_table_column *items;
    size_t count;
};

enum ei_definition_kind { /* numbered like TableKind in eider.proto */
                          EI_DEFINITION_EXTERNAL,
                          EI_DEFINITION_MANAGED,
                          EI_DEFINITION_VIEW,
                          EI_DEFINITION_DATABASE,
                          EI_DEFINITION_FUNCTION,
                          EI_DEFINITION_CONNECTION,
};

struct ei_table_definition {
    /* The catalog sets these, and a statement's are ignored. */
    enum ei_definition_kind kind;
    struct ei_table_name name;
    /* Of a view, its query. Of a table with snapshots, its current metadata file, or its `location`
     * if the format finds that file itself. Of another table, what follows FROM. */
    const char *source;
    const char *key; /* its name as one text, for messages, privileges and caches */
    const char *owner;
    uint64_t revision;
    int64_t created_ms;     /* tells the table from an earlier one of its name */
    const char *statistics; /* JSON */
    unsigned refused,
        revoked; /* actions that the user may not take; those of them that were revoked */

    /* Of the stored definition that this one is, or was made from; or 0. New rows leave it alone.
     */
    uint64_t fingerprint;
    const char *comment;
    bool cached; /* in the executors' memory */
    /* An external table or a view has columns only if Spark declared it. */
    struct ei_table_columns columns;
    uint32_t last_column_id;
    struct ei_strings partition_by;
    const char *format, *location;
    struct ei_options options, properties;
    struct {
        bool declared;          /* Spark made the definition, so partition_by is known */
        const char *layout;     /* the options that an external table's files are written with */
        bool layout_is_comment; /* an early release stored it so */
                                /* A view in Spark SQL, and what held when it was created. */
        const char *text, *database, *settings, *schema_mode;
        struct ei_strings text_columns;
        bool hive; /* declared as a table of Hive, whose overwrites are always dynamic */
        struct ei_strings
            transforms; /* its partitioning, if that is not by plain columns: "days(ts)" */
    } spark;
    struct {                                 /* of a table of plain files in a metastore */
        bool partitions;                     /* only those count that the metastore lists */
        const char *unreadable, *unwritable; /* the feature that Eider lacks for it, or NULL */
    } metastore;
};

struct ei_table_definition *ei_definition_copy(struct ei_arena *a,
                                               const struct ei_table_definition *d);
struct ei_table_column ei_table_column_copy(struct ei_arena *a, struct ei_table_column column);
/* Is it read and written through a table format? */
bool ei_definition_has_snapshots(const struct ei_table_definition *d);
/* Do its files belong to the cluster, and not to a user? */
bool ei_table_is_own(const struct ei_table_definition *d);
const char *ei_table_directory(struct ei_arena *a,
                               const struct ei_table_definition *d); /* or NULL */
/* In any case; NULL if there is none. */
struct ei_table_column *ei_definition_column(const struct ei_table_definition *d, const char *name);
/* Does it have columns, each with its type? A managed table of an earlier release does not: fit its
 * definition to the columns of its manifest. */
bool ei_definition_is_typed(const struct ei_table_definition *d);
void ei_definition_number(struct ei_table_definition *d); /* gives each new column an id */
/* Gives it these columns (key: name, value: type). Each keeps what was declared under its name, and
 * gets an id if it has none. */
void ei_definition_fit(struct ei_arena *a, struct ei_table_definition *d,
                       struct ei_options columns);

/* The fields from `columns` on, as a protobuf message that is never empty. */
void ei_definition_encode(const struct ei_table_definition *d, struct ei_buf *out);
void ei_definition_decode(struct ei_arena *a, const void *bytes, size_t len,
                          struct ei_table_definition *out);

#endif
