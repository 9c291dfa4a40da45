/* What the session's current catalog has, across its databases, for clients that browse it. */
#ifndef EIDER_SPARK_LISTING_H
#define EIDER_SPARK_LISTING_H

#include "spark/plan.h"

struct ei_spark_listing {
    enum {
        EI_SPARK_LIST_DATABASES,
        EI_SPARK_LIST_TABLES, /* and views */
        EI_SPARK_LIST_COLUMNS,
        EI_SPARK_LIST_FUNCTIONS
    } kind;
    bool (*matches)(const char *pattern, const char *name);
    const char *database, *name, *column; /* patterns */
};

struct ei_spark_entry {
    const char *database; /* NULL: a temporary view, which is listed whatever the pattern */
    const char *name, *comment;
    bool is_view;
    /* Of a column: */
    const char *column;
    const struct ei_spark_type *type;
    size_t position;
    bool nullable;
};
struct ei_spark_entries {
    struct ei_spark_entry *items; /* in the ask's arena */
    size_t count;
};

/* A table that cannot be read has no columns here, so that it does not hide all others. */
int ei_spark_list(const struct ei_spark_ask *ask, const struct ei_spark_listing *listing,
                  struct ei_spark_entries *out, struct ei_spark_fail *f);

#endif
