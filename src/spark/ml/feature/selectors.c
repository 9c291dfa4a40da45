/* Transformers that choose features or find their categories: VectorSlicer, the selectors, and
 * VectorIndexer. */
#include "spark/ml/feature/feature.h"

#include <stdlib.h>

/* ---- slices ---- */

static int slice(struct ei_ml_call *call, struct ei_datum *out) {
    const struct ei_datum *v = &call->args[0];
    size_t count = ei_datum_length(call->parameters), used = 0;
    const double *indices = ei_values(call->parameters, count);
    if (ei_feature_vector(call) != 0)
        return -1;
    for (size_t i = 0; call->state == NULL && i < count; i++)
        if (indices == NULL || !(indices[i] >= 0 && indices[i] <= INT32_MAX))
            return ei_ml_call_malformed(call);
    if (call->state == NULL)
        call->state = ei_terms_of(call->lasting, ei_datum_integers(indices, count));
    struct ei_entry *entries = ei_arena_calloc(call->arena, v->count + 1, sizeof *entries);
    for (size_t i = 0; i < count; i++)
        if (indices[i] >= v->size)
            return ei_ml_call_fail(call, "Feature %.0f is selected, but the vector has only %u",
                                   indices[i], v->size);
    for (size_t k = 0; k < v->count; k++) {
        size_t at = ei_terms_find(call->state, ei_datum_int((int64_t)ei_vector_index(v, k)));
        if (at != SIZE_MAX)
            entries[used++] = (struct ei_entry){(int32_t)at, v->values[k]};
    }
    *out = ei_feature_sparse(call->arena, count, entries, used);
    if (v->kind == EI_DATUM_DENSE)
        *out = ei_datum_dense(out->values, out->count);
    return 0;
}

static const struct ei_rel *add_slice(struct ei_ml *m, const struct ei_rel *input,
                                      const struct ei_expr *x, struct ei_datum indices,
                                      enum ei_ml_attribute_kind unknown) {
    const struct ei_ml_attributes all = ei_ml_attributes_of(m, x);
    struct ei_ml_attributes some = {ei_datum_length(indices)};
    some.items = ei_arena_calloc(m->a, some.count + 1, sizeof *some.items);
    for (size_t i = 0; i < some.count; i++) {
        size_t j = ei_count(ei_item(indices, i));
        some.items[i] =
            all.items != NULL && j < all.count ? all.items[j] : (struct ei_ml_attribute){unknown};
    }
    return ei_ml_add(m, input, ei_ml_text(m, "outputCol"),
                     ei_ml_apply(m, "slice", EI_ML_TO_VECTOR, indices, EI_EXPRS(m->c, x)),
                     ei_ml_vector_metadata(m, some));
}

static const struct ei_rel *run_slicer(struct ei_ml *m, const struct ei_rel *input) {
    const struct ei_expr *x = ei_feature_input(m, input);
    const struct ei_datum given = ei_ml_param(m, "indices"), names = ei_ml_param(m, "names");
    const struct ei_ml_attributes all = ei_ml_attributes_of(m, x);
    size_t count = ei_datum_length(given) + ei_datum_length(names);
    double *indices = ei_doubles(m->a, count);
    bool valid = count > 0;
    if (x == NULL)
        return NULL;
    for (size_t i = 0; i < given.count; i++)
        indices[i] = given.values[i];
    for (size_t i = 0; i < names.count; i++) {
        size_t j = 0;
        while (all.items != NULL && j < all.count &&
               (all.items[j].name == NULL || strcmp(all.items[j].name, names.items[i].text) != 0))
            j++;
        valid &= all.items != NULL && j < all.count;
        indices[given.count + i] = (double)j;
    }
    const struct ei_datum chosen = ei_datum_integers(indices, count);
    const struct ei_term_index *places = ei_terms_of(m->a, chosen);
    for (size_t i = 0; i < count; i++)
        valid &= ei_terms_find(places, ei_item(chosen, i)) == i;
    if (valid)
        return add_slice(m, input, x, chosen, EI_ML_NUMERIC_ATTRIBUTE);
    (void)ei_ml_illegal(m, "requirement failed: VectorSlicer needs indices or names of features "
                           "that the column has, each once");
    return NULL;
}

/* ---- selectors ---- */

static const struct ei_expr *features(struct ei_ml *m, const struct ei_rel *rel) {
    return ei_ml_column(m, rel, ei_ml_text(m, "featuresCol"), EI_ML_VECTOR);
}

static int by_value(const void *a, const void *b) {
    const struct ei_entry *x = a, *y = b;
    double p = isnan(x->value) ? 2 : x->value, q = isnan(y->value) ? 2 : y->value;
    return p != q ? (p > q) - (p < q) : x->index - y->index;
}

/* Takes the features of the least p-values, as many as the mode says. */
static int select_best(struct ei_ml *m, const struct ei_rel *dataset, ei_feature_test *test,
                       const char *mode, double threshold) {
    struct ei_feature_tests tests;
    if (test(m, dataset, features(m, dataset),
             ei_ml_column(m, dataset, ei_ml_text(m, "labelCol"), EI_ML_NUMERIC), &tests) != 0)
        return -1;
    struct ei_entry *order = ei_arena_calloc(m->a, tests.count + 1, sizeof *order);
    double d = (double)tests.count, *chosen = ei_doubles(m->a, tests.count);
    size_t count = 0;
    for (size_t j = 0; j < tests.count; j++)
        order[j] = (struct ei_entry){(int32_t)j, tests.p_values[j]};
    qsort(order, tests.count, sizeof *order, by_value);
    for (size_t i = 1; i <= tests.count; i++) {
        double p = order[i - 1].value;
        bool taken = strcmp(mode, "numTopFeatures") == 0 ? (double)i <= threshold
                     : strcmp(mode, "percentile") == 0   ? (double)i <= d * threshold
                     : strcmp(mode, "fpr") == 0          ? p < threshold
                     : strcmp(mode, "fdr") == 0          ? p <= threshold * (double)i / d
                                                         : p < threshold / d;
        count = taken ? i : count;
    }
    const struct ei_datum sorted = ei_feature_sparse(m->a, tests.count, order, count);
    for (size_t i = 0; i < count; i++)
        chosen[i] = sorted.indices[i];
    ei_ml_set(m, "selectedFeatures", ei_datum_integers(chosen, count));
    return 0;
}

static int fit_chi_square(struct ei_ml *m, const struct ei_rel *dataset) {
    const char *mode = ei_ml_text(m, "selectorType");
    return select_best(m, dataset, ei_test_chi_square, mode, ei_ml_number(m, mode));
}

static int fit_univariate(struct ei_ml *m, const struct ei_rel *dataset) {
    const char *mode = ei_ml_text(m, "selectionMode");
    bool categories = ei_ml_is(m, "featureType", "categorical"),
         classes = ei_ml_is(m, "labelType", "categorical");
    double threshold = ei_ml_is_set(m, "selectionThreshold") ? ei_ml_number(m, "selectionThreshold")
                       : mode[0] == 'n'                      ? 50
                       : mode[0] == 'p'                      ? 0.1
                                                             : 0.05;
    if (!ei_ml_is_set(m, "featureType") || !ei_ml_is_set(m, "labelType") ||
        (categories && !classes))
        return ei_ml_illegal(m, "featureType and labelType need to be set, and categorical "
                                "features need a categorical label");
    return select_best(m, dataset,
                       categories ? ei_test_chi_square
                       : classes  ? ei_test_anova
                                  : ei_test_regression,
                       mode, threshold);
}

static int fit_variance(struct ei_ml *m, const struct ei_rel *dataset) {
    struct ei_ml_data data;
    struct ei_ml_moments moments;
    size_t count = 0;
    if (ei_ml_data_open(m, dataset, EI_EXPRS(m->c, features(m, dataset)), &data) != 0 ||
        ei_ml_moments(m, &data, -1, &moments) != 0)
        return -1;
    double *chosen = ei_doubles(m->a, data.features), least = ei_ml_number(m, "varianceThreshold");
    for (size_t j = 0; j < data.features; j++)
        if (moments.min[j] != moments.max[j] && moments.variance[j] > least)
            chosen[count++] = (double)j;
    ei_ml_set(m, "selectedFeatures", ei_datum_integers(chosen, count));
    return 0;
}

static const struct ei_rel *add_selected(struct ei_ml *m, const struct ei_rel *input) {
    return add_slice(m, input, features(m, input), ei_ml_get(m, "selectedFeatures"),
                     m->class->fit == fit_chi_square ? EI_ML_NOMINAL : EI_ML_NUMERIC_ATTRIBUTE);
}

/* ---- VectorIndexer: categoryMaps lists (feature, list of (value, index)) ---- */

static int fit_indexer(struct ei_ml *m, const struct ei_rel *dataset) {
    const struct ei_expr *x = ei_feature_input(m, dataset);
    size_t d = ei_feature_size(m, dataset, x), most = ei_ml_count(m, "maxCategories");
    struct ei_datum rows, total, maps = ei_datum_list(m->a, NULL, 0);
    if (d == 0 ||
        ei_feature_query(m, dataset, EI_EXPRS(m->c, x), "SELECT count(*) FROM data", &total) != 0 ||
        ei_feature_counts(m, dataset, x, ei_literal_double(m->c, 0), most + 1, &rows) != 0)
        return -1;
    for (size_t j = 0, first = 0, end = 0; j < d; j++, first = end) {
        double zeros = ei_number(ei_item(ei_item(total, 0), 0));
        struct ei_datum map = {0};
        for (; end < ei_datum_length(rows) && ei_count(ei_item(rows.items[end], 0)) == j; end++)
            zeros -= ei_number(ei_item(rows.items[end], 3));
        if (end - first + (zeros > 0) > most)
            continue;
        if (zeros > 0) /* stays 0, so that sparse vectors stay sparse */
            ei_datum_append(m->a, &map, EI_LIST(m->a, ei_datum_double(0), ei_datum_int(0)));
        for (size_t i = first; i < end; i++)
            ei_datum_append(
                m->a, &map,
                EI_LIST(m->a, ei_item(rows.items[i], 1), ei_datum_int((int64_t)map.count)));
        ei_datum_append(m->a, &maps, EI_LIST(m->a, ei_datum_int((int64_t)j), map));
    }
    ei_ml_set(m, "numFeatures", ei_datum_int((int64_t)d));
    ei_ml_set(m, "categoryMaps", maps);
    return 0;
}

static int complete_indexer(struct ei_ml *m) {
    const struct ei_datum maps = ei_ml_get(m, "categoryMaps");
    struct ei_datum rows = ei_datum_list(m->a, NULL, 0);
    size_t d = ei_count(ei_ml_get(m, "numFeatures"));
    for (size_t i = 0; i < ei_datum_length(maps); i++) {
        const struct ei_datum feature = ei_item(ei_item(maps, i), 0),
                              map = ei_item(ei_item(maps, i), 1);
        if (ei_count(feature) >= d)
            return ei_ml_damaged(m);
        for (size_t k = 0; k < ei_datum_length(map); k++)
            ei_datum_append(
                m->a, &rows,
                EI_LIST(m->a, feature, ei_item(ei_item(map, k), 0), ei_item(ei_item(map, k), 1)));
    }
    ei_ml_set(m, "categoryMapsDF",
              ei_ml_table(m, "featureIndex int, originalValue double, categoryIndex int", rows));
    return d > 0 && d <= EI_FEATURES_MAX ? 0 : ei_ml_damaged(m);
}

/* (for each feature its values by index, or NULL; handleInvalid). */
static int index_vector(struct ei_ml_call *call, struct ei_datum *out) {
    const struct ei_datum all = ei_item(call->parameters, 0);
    char invalid = (char)(ei_text(ei_item(call->parameters, 1))[0] | ' ');
    if (ei_ml_call_vector(call, ei_datum_length(all)) != 0)
        return -1;
    *out = call->args[0];
    double *values = ei_doubles(call->arena, out->count);
    for (size_t k = 0; k < out->count; k++) {
        const struct ei_datum known = ei_item(all, ei_vector_index(out, k));
        size_t at = 0, count = known.kind == EI_DATUM_DOUBLES ? known.count : 0;
        while (at < count && known.values[at] != out->values[k] &&
               !(isnan(known.values[at]) && isnan(out->values[k])))
            at++;
        values[k] = count > 0 ? (double)at : out->values[k];
        if (count == 0 || at < count || invalid == 'k')
            continue;
        if (invalid != 's')
            return ei_ml_call_fail(
                call,
                "VectorIndexer encountered invalid value %g on feature index %zu. To handle or "
                "skip invalid value, try setting VectorIndexer.handleInvalid.",
                out->values[k], ei_vector_index(out, k));
        *out = ei_datum_null();
        return 0;
    }
    out->values = values;
    return 0;
}

static int ascending(const void *a, const void *b) {
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static struct ei_datum describe_categories(struct ei_ml *m, struct ei_datum map,
                                           struct ei_ml_attribute *out) {
    size_t count = ei_datum_length(map);
    double *values = ei_doubles(m->a, count), *sorted = ei_doubles(m->a, count + 1);
    for (size_t k = 0; k < count; k++)
        values[EI_MIN(ei_count(ei_item(ei_item(map, k), 1)), count - 1)] = sorted[k] =
            ei_number(ei_item(ei_item(map, k), 0));
    qsort(sorted, count, sizeof *sorted, ascending);
    *out = (struct ei_ml_attribute){.name = out->name};
    for (size_t k = 0; k < count; k++)
        ei_datum_append(m->a, &out->values, ei_datum_text(ei_feature_number_text(m, sorted[k])));
    if (ei_ml_is(m, "handleInvalid", "keep"))
        ei_datum_append(m->a, &out->values, ei_datum_text("__unknown"));
    out->kind = out->values.count == 2 ? EI_ML_BINARY : EI_ML_NOMINAL;
    return ei_datum_doubles(values, count);
}

static const struct ei_rel *add_indexed(struct ei_ml *m, const struct ei_rel *input) {
    const struct ei_expr *x = ei_feature_input(m, input);
    const struct ei_datum maps = ei_ml_get(m, "categoryMaps");
    struct ei_ml_attributes attributes = ei_ml_attributes_of(m, x);
    size_t d = ei_count(ei_ml_get(m, "numFeatures"));
    struct ei_datum all = {
        .kind = EI_DATUM_LIST, .count = d, .items = ei_arena_calloc(m->a, d, sizeof all)};
    if (attributes.items == NULL || attributes.count != d)
        attributes =
            (struct ei_ml_attributes){d, ei_arena_calloc(m->a, d, sizeof *attributes.items)};
    for (size_t i = 0; i < ei_datum_length(maps); i++) {
        size_t j = ei_count(ei_item(ei_item(maps, i), 0));
        all.items[j] = describe_categories(m, ei_item(ei_item(maps, i), 1), &attributes.items[j]);
    }
    x = ei_ml_apply(m, "index_vector", EI_ML_TO_VECTOR,
                    EI_LIST(m->a, all, ei_ml_param(m, "handleInvalid")), EI_EXPRS(m->c, x));
    return ei_ml_add(m, ei_feature_skip(m, input, x, ei_ml_is(m, "handleInvalid", "skip")),
                     ei_ml_text(m, "outputCol"), x, ei_ml_vector_metadata(m, attributes));
}

#define FEATURES "featuresCol:string=features outputCol:string=@__output "
#define MODES "string=numTopFeatures{numTopFeatures,percentile,fpr,fdr,fwe} "
#define SELECTED "selectedFeatures array<int>"
static const struct ei_ml_class CLASSES[] = {
    {.name = "feature.VectorSlicer",
     .params = EI_ONE_COLUMN "indices:ints=[0,) names:strings=",
     .transform = run_slicer},
    {.name = "feature.ChiSqSelector",
     .model = "feature.ChiSqSelectorModel",
     .params = FEATURES
     "labelCol:string=label selectorType:" MODES "numTopFeatures:int=50[1,) "
     "percentile:double=0.1[0,1] fpr:double=0.05[0,1] fdr:double=0.05[0,1] fwe:double=0.05[0,1]",
     .fit = fit_chi_square,
     .transform = add_selected,
     .row = SELECTED},
    {.name = "feature.UnivariateFeatureSelector",
     .model = "feature.UnivariateFeatureSelectorModel",
     .params = FEATURES
     "labelCol:string=label selectionMode:" MODES "selectionThreshold:double[0,) "
     "featureType:string{categorical,continuous} labelType:string{categorical,continuous}",
     .fit = fit_univariate,
     .transform = add_selected,
     .row = SELECTED},
    {.name = "feature.VarianceThresholdSelector",
     .model = "feature.VarianceThresholdSelectorModel",
     .params = FEATURES "varianceThreshold:double=0[0,)",
     .fit = fit_variance,
     .transform = add_selected,
     .row = SELECTED},
    {.name = "feature.VectorIndexer",
     .model = "feature.VectorIndexerModel",
     .params = EI_ONE_COLUMN "maxCategories:int=20[2,) handleInvalid:string=error{error,skip,keep}",
     .fit = fit_indexer,
     .transform = add_indexed,
     .row = "numFeatures int, categoryMaps map<int,map<double,int>>",
     .complete = complete_indexer},
    {0}};
static const struct ei_ml_function FUNCTIONS[] = {
    {"slice", 1, slice}, {"index_vector", 1, index_vector}, {0}};

const struct ei_ml_module EI_ML_SELECTORS = {CLASSES, FUNCTIONS};
