/* What the feature transformers, the statistics and FPGrowth share. */
#ifndef EIDER_SPARK_ML_FEATURE_FEATURE_H
#define EIDER_SPARK_ML_FEATURE_FEATURE_H

#include "spark/ml/ml.h"

#define EI_ONE_COLUMN "inputCol:string outputCol:string=@__output "
#define EI_COLUMNS EI_ONE_COLUMN "inputCols:strings outputCols:strings "
#define EI_FEATURES_MAX (1u << 24) /* of a vector that is computed in its dense form */

/* ---- in row functions ---- */

struct ei_entry {
    int32_t index;
    double value;
};
/* A sparse vector of entries in any order, which it sorts. Those of one index are added up. */
struct ei_datum ei_feature_sparse(struct ei_arena *a, size_t size, struct ei_entry *entries,
                                  size_t count);
/* Fails unless args[0] is a vector, of any size. */
int ei_feature_vector(struct ei_ml_call *call);
/* The place of the first of ascending values that is not below x. */
size_t ei_feature_search(const double *values, size_t count, double x);

/* Finds strings or numbers in a list. */
struct ei_term_index {
    struct ei_datum list;
    uint32_t *slots;
    size_t mask;
};
struct ei_term_index *ei_terms_of(struct ei_arena *a, struct ei_datum list);
size_t ei_terms_find(const struct ei_term_index *t, struct ei_datum term); /* or SIZE_MAX */

/* ---- in plans ---- */

const struct ei_expr *ei_feature_input(struct ei_ml *m, const struct ei_rel *rel); /* of vectors */
/* Adds outputCol, a row function of the vectors of inputCol. `size` is that of its own, or 0. */
const struct ei_rel *ei_feature_map(struct ei_ml *m, const struct ei_rel *rel, const char *function,
                                    struct ei_datum parameters, size_t size);
/* The relation with another value and metadata for one of its columns. */
const struct ei_rel *ei_feature_replace(struct ei_ml *m, const struct ei_rel *rel, const char *name,
                                        const struct ei_expr *e, const char *metadata);
/* The rows for which a row function's result is not NULL, if `skips`. */
const struct ei_rel *ei_feature_skip(struct ei_ml *m, const struct ei_rel *rel,
                                     const struct ei_expr *result, bool skips);
/* A query in Spark's SQL, in which `name` is the relation. */
const struct ei_rel *ei_feature_statement(struct ei_ml *m, const struct ei_rel *rel,
                                          const char *name, const char *sql);
/* The same over the table "data", whose columns x0, x1, ... are these expressions. */
const struct ei_rel *ei_feature_sql(struct ei_ml *m, const struct ei_rel *rel,
                                    struct ei_exprs columns, const char *sql);
const char *ei_feature_number_text(struct ei_ml *m, double value); /* as Java prints it */

/* ---- in driver functions ---- */

int ei_feature_query(struct ei_ml *m, const struct ei_rel *rel, struct ei_exprs columns,
                     const char *sql, struct ei_datum *rows);
/* The size of the first vector; 0 after a failure. */
size_t ei_feature_size(struct ei_ml *m, const struct ei_rel *rel, const struct ei_expr *vectors);
/* The values other than 0 of each feature, as rows (feature, value, label, count) in this order;
 * of each feature only the `most` least values. */
int ei_feature_counts(struct ei_ml *m, const struct ei_rel *rel, const struct ei_expr *vectors,
                      const struct ei_expr *label, size_t most, struct ei_datum *rows);

/* ---- tests.c ---- */

struct ei_feature_tests { /* of each feature against the label */
    size_t count;
    double *p_values, *freedom, *statistics;
};
typedef int ei_feature_test(struct ei_ml *m, const struct ei_rel *rel,
                            const struct ei_expr *vectors, const struct ei_expr *label,
                            struct ei_feature_tests *out);
ei_feature_test ei_test_chi_square, ei_test_anova, ei_test_regression;

#endif
