/* RankingEvaluator and MultilabelClassificationEvaluator: predictions and labels are arrays. */
#include "spark/ml/feature/feature.h"

enum { MEAN_PRECISION, MEAN_PRECISION_AT, PRECISION_AT, NDCG_AT, RECALL_AT };
static const char *const RANKINGS[] = {"meanAveragePrecision", "meanAveragePrecisionAtK",
                                       "precisionAtK", "ndcgAtK", "recallAtK"};

static const struct ei_expr *array_of(struct ei_ml *m, const struct ei_rel *rel,
                                      const char *param) {
    const char *name = ei_ml_text(m, param);
    const struct ei_expr *e = ei_ml_column(m, rel, name, EI_ML_ANY);
    if (e == NULL || (e->type->kind == EI_SPARK_ARRAY && e->type->child->kind == EI_SPARK_DOUBLE))
        return e;
    (void)ei_ml_illegal(m,
                        "requirement failed: Column %s must be of type array<double> but was "
                        "actually of type %s.",
                        name, ei_type_name(m->a, e->type));
    return NULL;
}

static int one_number(struct ei_ml *m, const struct ei_rel *rel, struct ei_exprs columns,
                      const char *sql, double *out) {
    struct ei_datum rows;
    if (ei_feature_query(m, rel, columns, sql, &rows) != 0)
        return -1;
    const struct ei_datum value = ei_item(ei_item(rows, 0), 0);
    *out = value.kind != EI_DATUM_NULL ? ei_number(value) : NAN;
    return 0;
}

/* ---- rankings ---- */

/* The parameters are the metric and k; the arguments are the ranking and what is relevant. */
static int ranking_score(struct ei_ml_call *call, struct ei_datum *out) {
    const struct ei_datum ranking = call->args[0], labels = call->args[1];
    size_t metric = ei_count(ei_item(call->parameters, 0)), relevant = 0;
    size_t k = metric == MEAN_PRECISION ? SIZE_MAX : ei_count(ei_item(call->parameters, 1));
    double hits = 0, precisions = 0, gain = 0, best_gain = 0;
    if (ranking.kind == EI_DATUM_NULL || labels.kind == EI_DATUM_NULL)
        return ei_ml_call_fail(call, "Labels and predictions MUST NOT be Null");
    const struct ei_term_index *set = ei_terms_of(call->arena, labels);
    for (size_t i = 0; i < ei_datum_length(labels); i++)
        relevant += ei_terms_find(set, ei_item(labels, i)) == i;
    for (size_t i = 0; i < EI_MIN(ei_datum_length(ranking), k); i++)
        if (ei_terms_find(set, ei_item(ranking, i)) != SIZE_MAX) {
            precisions += ++hits / (double)(i + 1);
            gain += 1 / log((double)i + 2);
        }
    for (size_t i = 0; i < EI_MIN(relevant, k); i++)
        best_gain += 1 / log((double)i + 2);
    *out = ei_datum_double(hits == 0                ? 0
                           : metric == PRECISION_AT ? hits / (double)k
                           : metric == RECALL_AT    ? hits / (double)relevant
                           : metric == NDCG_AT      ? gain / best_gain
                                                    : precisions / (double)EI_MIN(relevant, k));
    return 0;
}

static int evaluate_ranking(struct ei_ml *m, const struct ei_rel *dataset, double *out) {
    int64_t metric = 0;
    while (metric < RECALL_AT && !ei_ml_is(m, "metricName", RANKINGS[metric]))
        metric++;
    const struct ei_expr *score = ei_ml_apply(
        m, "ranking_score", EI_ML_TO_DOUBLE,
        EI_LIST(m->a, ei_datum_int(metric), ei_ml_param(m, "k")),
        EI_EXPRS(m->c, array_of(m, dataset, "predictionCol"), array_of(m, dataset, "labelCol")));
    return one_number(m, dataset, EI_EXPRS(m->c, score), "SELECT avg(x0) FROM data", out);
}

/* ---- several labels ---- */

/* Of the counts of each row: predicted, actual, and both. */
static const struct {
    const char *name, *sql;
    bool of_one_label;
} MULTILABEL[] = {{"subsetAccuracy", "avg(if(x0 = x1, 1D, 0D))"},
                  {"accuracy", "avg(coalesce(try_divide(b, p + a - b), double('NaN')))"},
                  {"hammingLoss", "try_divide(avg(p + a - 2 * b), (SELECT count(DISTINCT l) FROM "
                                  "(SELECT explode(x1) AS l FROM data)))"},
                  {"precision", "avg(coalesce(try_divide(b, p), 0))"},
                  {"recall", "avg(coalesce(try_divide(b, a), double('NaN')))"},
                  {"f1Measure", "avg(coalesce(try_divide(2 * b, p + a), double('NaN')))"},
                  {"microPrecision", "try_divide(sum(b), sum(p))"},
                  {"microRecall", "try_divide(sum(b), sum(a))"},
                  {"microF1Measure", "try_divide(2 * sum(b), sum(p + a))"},
                  {"precisionByLabel", "coalesce(try_divide(sum(b), sum(p)), 0)", true},
                  {"recallByLabel", "coalesce(try_divide(sum(b), sum(a)), 0)", true},
                  {"f1MeasureByLabel", "coalesce(try_divide(2 * sum(b), sum(p + a)), 0)", true}};

static int evaluate_labels(struct ei_ml *m, const struct ei_rel *dataset, double *out) {
    size_t i = 0;
    while (i + 1 < EI_ARRAY_LEN(MULTILABEL) && !ei_ml_is(m, "metricName", MULTILABEL[i].name))
        i++;
    const struct ei_expr *label = ei_literal_double(m->c, ei_ml_number(m, "metricLabel"));
    const char *rows = MULTILABEL[i].of_one_label
                           ? "(SELECT filter(x0, l -> l = x2) AS x0, filter(x1, l -> l = x2) AS x1 "
                             "FROM data)"
                           : "data";
    return one_number(m, dataset,
                      EI_EXPRS(m->c, array_of(m, dataset, "predictionCol"),
                               array_of(m, dataset, "labelCol"), label),
                      ei_format(m->c,
                                "SELECT double(%s) FROM (SELECT x0, x1, size(x0) AS p, size(x1) AS "
                                "a, size(array_intersect(x0, x1)) AS b FROM %s)",
                                MULTILABEL[i].sql, rows),
                      out);
}

#define COLUMNS "labelCol:string=label predictionCol:string=prediction "
static const struct ei_ml_class CLASSES[] = {
    {.name = "evaluation.RankingEvaluator",
     .params = COLUMNS "k:int=10(0,) metricName:string=meanAveragePrecision{meanAveragePrecision,"
                       "meanAveragePrecisionAtK,precisionAtK,ndcgAtK,recallAtK}",
     .evaluate = evaluate_ranking},
    {.name = "evaluation.MultilabelClassificationEvaluator",
     .params = COLUMNS "metricLabel:double=0[0,) metricName:string=f1Measure{subsetAccuracy,"
                       "accuracy,hammingLoss,precision,recall,f1Measure,precisionByLabel,"
                       "recallByLabel,f1MeasureByLabel,microPrecision,microRecall,microF1Measure}",
     .evaluate = evaluate_labels},
    {0}};
static const struct ei_ml_function FUNCTIONS[] = {{"ranking_score", 2, ranking_score}, {0}};

const struct ei_ml_module EI_ML_SET_EVALUATORS = {CLASSES, FUNCTIONS};
