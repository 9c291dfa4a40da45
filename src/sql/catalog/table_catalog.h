/* A catalog of databases, tables and functions, as one user sees it for one statement.
 *
 * This layer only defines the interface. The catalogs are in sql/query/catalog, and their calls
 * block. Results live in the catalog's arena. Names match in any case. */
#ifndef EIDER_CATALOG_TABLE_CATALOG_H
#define EIDER_CATALOG_TABLE_CATALOG_H

#include "foundation/base/error.h"
#include "sql/statement/definition.h"

/* Attached only if Spark's settings name a metastore. */
#define EI_SESSION_CATALOG "spark_catalog"
/* Holds the Iceberg tables of a SparkSessionCatalog; its other tables stay in the one above. */
#define EI_SESSION_ICEBERG "spark_catalog_iceberg"

/* Each has its own names. Views are among the tables; a database is named by `database` alone. Only
 * the root has connections. */
enum ei_catalog_space {
    EI_CATALOG_TABLES,
    EI_CATALOG_DATABASES,
    EI_CATALOG_FUNCTIONS,
    EI_CATALOG_CONNECTIONS
};

struct ei_catalog_listing {
    enum ei_catalog_space space;
    const char
        *database;     /* NULL: the default one; or the parent of the databases, if they have one */
    const char *token; /* of the page; NULL: the first */
    bool everywhere;   /* of the root: in all its databases */
    bool sources;      /* of the root: with `source` and `cached` */
};
struct ei_catalog_page { /* its definitions have only kind, names, comment and privileges */
    const struct ei_table_definition **items;
    size_t count;
    const char *next; /* the token of the next page, even if this one is empty; or NULL */
};

struct ei_catalog_change {
    enum ei_catalog_space space;
    struct ei_table_name name;
    const struct ei_table_definition *definition; /* its `source` is the table's new version */
    bool keeps_columns;                           /* and all that follows them in the definition */
    struct ei_table_name old_name; /* if it has a `name`, that table is only renamed */
    uint64_t revision;             /* that the table must still have; 0: any */
    const char *expected_source;   /* the same for a catalog without revisions; NULL: any */
    bool only_rows;                /* a commit changes nothing but the `source` */
    struct ei_options partition;   /* of an INSERT into a metastore's table: its fixed values */
    bool clears_partitions;        /* ... those that match and get no rows are dropped */
    bool purge;                    /* a drop also deletes the files */
    bool or_replace, if_exists, if_not_exists;
    bool alters;  /* it needs the owner's privileges, not those of an INSERT */
    uint64_t job; /* the masters refuse the change once this job is over; or 0 */
};

struct ei_partition {
    struct ei_strings values; /* as Hive writes them, one for each partition column */
    const char *location;
};
struct ei_partitions {
    struct ei_partition *items;
    size_t count;
};

struct ei_table_catalog;
/* EI_STALE: the revision is another. Returns 1, with the reason, if no answer came: the change may
 * or may not have been made. */
typedef int ei_catalog_write(struct ei_table_catalog *c, const struct ei_catalog_change *change,
                             struct ei_error *e);

struct ei_table_catalog_ops {
    /* *out stays NULL if there is none, or the user may not know of it. A table has the columns
     * that the catalog itself stores. */
    int (*get)(struct ei_table_catalog *c, enum ei_catalog_space space, struct ei_table_name name,
               const struct ei_table_definition **out, struct ei_error *e);
    /* Appends one page, in the order of the names, and sets `next` if there is another. */
    int (*list)(struct ei_table_catalog *c, const struct ei_catalog_listing *listing,
                struct ei_catalog_page *out, struct ei_error *e);
    /* The rest may be NULL. `commit` replaces a revision by compare and set. */
    ei_catalog_write *create, *commit, *drop;
    /* Goes with `commit`: the table as it is now, whereas `get` keeps its first answer. Privileges
     * were checked before, and the columns may lack their types. */
    int (*reload)(struct ei_table_catalog *c, struct ei_table_name name,
                  const struct ei_table_definition **out, struct ei_error *e);
    /* Before a new table with snapshots is written: checks its format, sets its kind, and returns
     * its directory, or NULL. d->source becomes that directory, or "" if commits go through the
     * catalog. */
    const char *(*stage)(struct ei_table_catalog *c, struct ei_table_definition *d,
                         struct ei_error *e);
    /* Of a catalog that writes Iceberg's metadata itself: takes a commit as the JSON of the REST
     * protocol, and names the new metadata file. It returns as ei_catalog_write does. */
    int (*update)(struct ei_table_catalog *c, struct ei_table_name name, const char *request,
                  const char **metadata, struct ei_error *e);
    /* Of a metastore. A change passes over what is already as it wants it, and deletes no files. */
    int (*partitions)(struct ei_table_catalog *c, const struct ei_table_definition *d,
                      struct ei_partitions *out, struct ei_error *e);
    int (*change_partitions)(struct ei_table_catalog *c, const struct ei_table_definition *d,
                             struct ei_partitions added, struct ei_partitions dropped,
                             struct ei_error *e);
    /* Can its managed tables have this format? */
    bool (*stores)(const char *format);
    /* Of a database server, which reads and writes the rows itself: the call that reads a table. */
    const char *(*source)(struct ei_table_catalog *c, struct ei_table_name name);
    /* Of the root catalog: a table of any catalog, with the columns, partitions and properties of
     * its current snapshot. One that cannot be read has no columns, so that it can still be
     * dropped. */
    const struct ei_table_definition *(*describe)(struct ei_table_catalog *c,
                                                  const struct ei_table_definition *d);
    /* Of the root catalog: the catalog of that name. *out stays NULL if there is none. */
    int (*attached)(struct ei_table_catalog *c, const char *name, struct ei_table_catalog **out,
                    struct ei_error *e);
};

struct ei_table_catalog { /* the first member of an implementation */
    const struct ei_table_catalog_ops *ops;
    struct ei_arena *arena;
    const char *name;                              /* NULL: the root, whose names have no catalog */
    const char *default_database, *default_format; /* or NULL */
    const char *sealed; /* its encrypted settings, with which any gateway can commit; or NULL */
    struct ei_table_catalog *paths; /* of the root: the tables that are named by their paths */
};

/* The catalog that a name as it was written belongs to. If the first of two parts names a catalog,
 * it moves to name->catalog. EI_NOT_FOUND: there is no such catalog. */
int ei_table_catalog_of(struct ei_table_catalog *root, struct ei_table_name *name,
                        struct ei_table_catalog **out, struct ei_error *e);
/* The catalog of a key, and the name in it. */
int ei_table_catalog_route(struct ei_table_catalog *root, const char *key,
                           struct ei_table_name *name, struct ei_table_catalog **out,
                           struct ei_error *e);
/* The parts of a key that has a catalog. */
struct ei_table_name ei_table_key_split(struct ei_arena *a, const char *key);
/* A table or view of any catalog by its key. *out is NULL if there is none. */
int ei_table_catalog_find(struct ei_table_catalog *c, const char *key,
                          const struct ei_table_definition **out, struct ei_error *e);
/* All pages. */
int ei_table_catalog_list(struct ei_table_catalog *c, struct ei_catalog_listing listing,
                          struct ei_catalog_page *out, struct ei_error *e);
/* Drops without a definition, commits with a revision, and else creates. */
ei_catalog_write ei_table_catalog_change;

#endif
