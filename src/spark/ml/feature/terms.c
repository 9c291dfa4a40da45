/* From terms to vectors: HashingTF, FeatureHasher, CountVectorizer and IDF. */
#include "spark/ml/feature/feature.h"

#include "sql/runtime/native/murmur.h"

/* ---- hashing ---- */

/* The standard MurmurHash3, unlike SQL's hash() in the last bytes. */
static uint32_t hash_bytes(const void *bytes, size_t length) {
    uint32_t hash = 42, word;
    size_t i = 0;
    for (; i + 4 <= length; i += 4) {
        memcpy(&word, (const char *)bytes + i, 4);
        hash = ei_murmur_word(hash, word);
    }
    word = 0;
    memcpy(&word, (const char *)bytes + i, length - i);
    return ei_murmur_end(hash ^ ei_murmur_turn(word * 0xcc9e2d51u, 15) * 0x1b873593u,
                         (uint32_t)length);
}

static int32_t index_of(struct ei_datum term, size_t size) {
    uint32_t hash = term.kind == EI_DATUM_NULL ? 42
                    : term.kind == EI_DATUM_TEXT
                        ? hash_bytes(term.text, term.count)
                        : hash_bytes(&term.integer, term.kind <= EI_DATUM_INT ? 4 : 8);
    int64_t rest = (int32_t)hash % (int64_t)size;
    return (int32_t)(rest < 0 ? rest + (int64_t)size : rest);
}

/* (size, or a vocabulary; whether a term counts once; the least count, or fraction below 1). */
static int count_terms(struct ei_ml_call *call, struct ei_datum *out) {
    const struct ei_datum terms = call->args[0], known = ei_item(call->parameters, 0);
    size_t count = 0, kept = 0, size = known.kind == EI_DATUM_LIST ? known.count : ei_count(known);
    double least = ei_number(ei_item(call->parameters, 2));
    if (terms.kind == EI_DATUM_NULL)
        return ei_ml_call_fail(call, "The list of terms is NULL");
    if (size == 0 && known.kind != EI_DATUM_LIST)
        return ei_ml_call_malformed(call);
    if (known.kind == EI_DATUM_LIST && call->state == NULL)
        call->state = ei_terms_of(call->lasting, known);
    struct ei_entry *entries =
        ei_arena_calloc(call->arena, ei_datum_length(terms) + 1, sizeof *entries);
    for (size_t i = 0; i < ei_datum_length(terms); i++) {
        size_t index = call->state != NULL ? ei_terms_find(call->state, ei_item(terms, i))
                                           : (size_t)index_of(ei_item(terms, i), size);
        if (index != SIZE_MAX)
            entries[count++] = (struct ei_entry){(int32_t)index, 1};
    }
    const struct ei_datum all = ei_feature_sparse(call->arena, size, entries, count);
    least *= least < 1 ? (double)ei_datum_length(terms) : 1;
    for (size_t k = 0; k < all.count; k++)
        if (all.values[k] >= least)
            entries[kept++] = (struct ei_entry){
                all.indices[k], ei_number(ei_item(call->parameters, 1)) != 0 ? 1 : all.values[k]};
    *out = ei_feature_sparse(call->arena, size, entries, kept);
    return 0;
}

/* (size). The arguments are pairs of a term and its value. */
static int hash_features(struct ei_ml_call *call, struct ei_datum *out) {
    struct ei_entry *entries = ei_arena_calloc(call->arena, call->count, sizeof *entries);
    size_t count = 0, size = ei_count(call->parameters);
    if (size == 0)
        return ei_ml_call_malformed(call);
    for (size_t i = 0; i + 1 < call->count; i += 2)
        if (call->args[i].kind == EI_DATUM_TEXT && call->args[i + 1].kind != EI_DATUM_NULL)
            entries[count++] =
                (struct ei_entry){index_of(call->args[i], size), ei_number(call->args[i + 1])};
    *out = ei_feature_sparse(call->arena, size, entries, count);
    return 0;
}

static const struct ei_expr *terms_of(struct ei_ml *m, const struct ei_rel *rel, bool numbers) {
    const struct ei_expr *e = ei_ml_column(m, rel, ei_ml_text(m, "inputCol"), EI_ML_ANY);
    const struct ei_spark_type *t =
        e != NULL && e->type->kind == EI_SPARK_ARRAY ? e->type->child : NULL;
    if (e == NULL ||
        (t != NULL && (t->kind == EI_SPARK_STRING ||
                       (numbers && (ei_type_is_integral(t) || t->kind == EI_SPARK_DOUBLE)))))
        return e;
    (void)ei_ml_illegal(
        m, "requirement failed: The input column must be an array of strings%s, but got %s.",
        numbers ? ", integers or doubles" : "", ei_type_name(m->a, e->type));
    return NULL;
}

static const struct ei_rel *add_counts(struct ei_ml *m, const struct ei_rel *input) {
    bool hashes = m->class->model == NULL;
    const struct ei_datum known =
        hashes ? ei_ml_param(m, "numFeatures") : ei_ml_get(m, "vocabulary");
    const struct ei_datum parameters =
        EI_LIST(m->a, known, ei_ml_param(m, "binary"), ei_ml_param(m, "minTF"));
    const struct ei_expr *e = ei_ml_apply(m, "count_terms", EI_ML_TO_VECTOR, parameters,
                                          EI_EXPRS(m->c, terms_of(m, input, hashes)));
    return ei_ml_add(m, input, ei_ml_text(m, "outputCol"), e,
                     ei_ml_size_metadata(m, hashes ? ei_count(known) : known.count));
}

static const struct ei_rel *add_hashed(struct ei_ml *m, const struct ei_rel *input) {
    struct ei_compiler *c = m->c;
    const struct ei_datum names = ei_ml_param(m, "inputCols");
    const struct ei_term_index *categorical = ei_terms_of(m->a, ei_ml_param(m, "categoricalCols"));
    struct ei_exprs args = {0};
    if (ei_datum_length(names) == 0)
        return ei_unsupported(c, "FeatureHasher needs inputCols");
    for (size_t i = 0; i < names.count; i++) {
        const char *name = ei_text(names.items[i]);
        const struct ei_expr *e = ei_ml_column(m, input, name, EI_ML_ANY);
        if (e == NULL)
            return NULL;
        bool other = e->type->kind == EI_SPARK_STRING || e->type->kind == EI_SPARK_BOOLEAN;
        if (other || (ei_type_is_numeric(e->type) &&
                      ei_terms_find(categorical, names.items[i]) != SIZE_MAX)) {
            EI_APPEND(c, &args,
                      EI_APPLY(c, "concat", ei_literal_string(c, ei_format(c, "%s=", name)),
                               ei_cast_to(c, e, EI_TYPE(STRING), EI_CAST_ANSI)));
            EI_APPEND(c, &args, ei_literal_double(c, 1));
        } else {
            EI_APPEND(c, &args, ei_literal_string(c, name));
            EI_APPEND(c, &args, ei_ml_column(m, input, name, EI_ML_NUMERIC));
        }
    }
    return ei_ml_add(
        m, input, ei_ml_text(m, "outputCol"),
        ei_ml_apply(m, "hash_features", EI_ML_TO_VECTOR, ei_ml_param(m, "numFeatures"), args),
        ei_ml_size_metadata(m, ei_ml_count(m, "numFeatures")));
}

/* ---- CountVectorizer ---- */

static int fit_vocabulary(struct ei_ml *m, const struct ei_rel *dataset) {
    const struct ei_exprs terms = EI_EXPRS(m->c, terms_of(m, dataset, false));
    double least = ei_ml_number(m, "minDF"), most = ei_ml_number(m, "maxDF");
    struct ei_datum rows, vocabulary = ei_datum_list(m->a, NULL, 0);
    bool filters = ei_ml_is_set(m, "minDF") || ei_ml_is_set(m, "maxDF");
    if (least < 1 || most < 1) {
        if (ei_feature_query(m, dataset, terms, "SELECT count(*) FROM data", &rows) != 0)
            return -1;
        least *= least < 1 ? ei_number(ei_item(ei_item(rows, 0), 0)) : 1;
        most *= most < 1 ? ei_number(ei_item(ei_item(rows, 0), 0)) : 1;
    }
    if (most < least)
        return ei_ml_illegal(m, "requirement failed: maxDF must be >= minDF.");
    const char *sql = ei_format(
        m->c,
        "SELECT w FROM (SELECT explode(x0) AS w FROM data) WHERE w IS NOT NULL %s GROUP BY w "
        "ORDER BY count(*) DESC, w LIMIT %zu",
        filters ? ei_format(
                      m->c,
                      "AND w IN (SELECT w FROM (SELECT explode(array_distinct(x0)) AS w FROM data) "
                      "GROUP BY w HAVING count(*) BETWEEN %.0f AND %.0f)",
                      ceil(fmin(least, 1e18)), floor(fmin(most, 1e18)))
                : "",
        ei_ml_count(m, "vocabSize"));
    if (ei_feature_query(m, dataset, terms, sql, &rows) != 0)
        return -1;
    for (size_t i = 0; i < ei_datum_length(rows); i++)
        ei_datum_append(m->a, &vocabulary, ei_item(rows.items[i], 0));
    ei_ml_set(m, "vocabulary", vocabulary);
    return 0;
}

static int complete_vocabulary(struct ei_ml *m) {
    return ei_ml_get(m, "vocabulary").kind == EI_DATUM_LIST ? 0 : ei_ml_damaged(m);
}

static int help(struct ei_ml *m, const struct ei_ml_method *method, struct ei_datum *out) {
    if (strcmp(method->name, "countVectorizerModelFromVocabulary") != 0)
        return 1;
    ei_datum_set(m->a, out, "class", ei_datum_text("feature.CountVectorizer"));
    ei_datum_set(m->a, out, "uid", ei_item(method->args, 0));
    ei_datum_set(m->a, out, "vocabulary", ei_item(method->args, 1));
    return 0;
}

/* ---- IDF ---- */

static int count_documents(struct ei_ml_pass *p, struct ei_datum *out) {
    size_t d = p->block->features;
    double *counts = ei_doubles(p->arena, d), *scratch = ei_doubles(p->arena, d);
    for (size_t i = 0; i < p->block->rows; i++) {
        const struct ei_datum v = ei_ml_block_row(p->block, i, scratch);
        for (size_t k = 0; k < v.count; k++)
            counts[ei_vector_index(&v, k)] += v.values[k] > 0;
    }
    *out = ei_datum_doubles(counts, d);
    return 0;
}

static int fit_idf(struct ei_ml *m, const struct ei_rel *dataset) {
    struct ei_ml_data data;
    struct ei_datum frequencies = {0};
    if (ei_ml_data_open(m, dataset, EI_EXPRS(m->c, ei_feature_input(m, dataset)), &data) != 0)
        return -1;
    if (data.features == 0)
        return ei_ml_fail(m, "Haven't seen any document yet.");
    double *idf = ei_doubles(m->a, data.features);
    if (ei_ml_sum(m, &data, "count_documents", ei_datum_null(), idf, data.features) != 0)
        return -1;
    for (size_t j = 0; j < data.features; j++) {
        bool counts = idf[j] >= ei_ml_number(m, "minDocFreq");
        ei_datum_append(m->a, &frequencies, ei_datum_long(counts ? (int64_t)idf[j] : 0));
        idf[j] = counts ? log(((double)data.rows + 1) / (idf[j] + 1)) : 0;
    }
    ei_ml_set(m, "idf", ei_datum_dense(idf, data.features));
    ei_ml_set(m, "docFreq", frequencies);
    ei_ml_set(m, "numDocs", ei_datum_long((int64_t)data.rows));
    return 0;
}

static int complete_idf(struct ei_ml *m) {
    return ei_is_vector(ei_ml_get(m, "idf")) ? 0 : ei_ml_damaged(m);
}

static const struct ei_rel *weigh(struct ei_ml *m, const struct ei_rel *input) {
    const struct ei_datum idf = ei_ml_get(m, "idf");
    return ei_feature_map(
        m, input, "rescale",
        EI_LIST(m->a, ei_datum_null(), ei_datum_doubles(ei_vector_copy(m->a, idf), idf.size)),
        idf.size);
}

static const struct ei_ml_class CLASSES[] = {
    {.name = "feature.HashingTF",
     .params = EI_ONE_COLUMN "numFeatures:int=262144[1,) binary:bool=false",
     .transform = add_counts},
    {.name = "feature.FeatureHasher",
     .params = "inputCols:strings outputCol:string=@__output numFeatures:int=262144[1,) "
               "categoricalCols:strings",
     .transform = add_hashed},
    {.name = "feature.CountVectorizer",
     .model = "feature.CountVectorizerModel",
     .params = EI_ONE_COLUMN
     "minTF:double=1[0,) minDF:double=1[0,) maxDF:double=9.223372036854776e18[0,) "
     "vocabSize:int=262144[1,) binary:bool=false",
     .fit = fit_vocabulary,
     .transform = add_counts,
     .row = "vocabulary array<string>",
     .complete = complete_vocabulary},
    {.name = "feature.IDF",
     .model = "feature.IDFModel",
     .params = EI_ONE_COLUMN "minDocFreq:int=0[0,)",
     .fit = fit_idf,
     .transform = weigh,
     .row = "idf vector, docFreq array<bigint>, numDocs bigint",
     .complete = complete_idf},
    {.fetch = help},
    {0}};
static const struct ei_ml_function FUNCTIONS[] = {
    {"count_terms", 1, count_terms}, {"hash_features", 2, hash_features}, {0}};
static const struct ei_ml_kernel KERNELS[] = {{"count_documents", count_documents}, {0}};

const struct ei_ml_module EI_ML_TERMS = {CLASSES, FUNCTIONS, KERNELS};
