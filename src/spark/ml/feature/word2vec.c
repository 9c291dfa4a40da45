/* Word2Vec: skip-gram with a hierarchical softmax. One thread trains it, as one task does in Spark
 * with the default of one partition. */
#include "spark/ml/feature/feature.h"

#include <stdlib.h>

#define WORDS_MAX 20000000
#define WEIGHTS_MAX 50000000
#define VECTORS "word string, vector array<float>"

struct network {
    size_t size, words;
    double *inputs,
        *inner;      /* a vector for each word, and for each inner node of the Huffman tree */
    size_t *parents; /* of the words, and then of the inner nodes; the last is the root */
    bool *second;    /* it is its parent's second child */
    double *change;
};

/* The counts descend, so the two least weights are at the ends of two sorted queues. */
static void build_tree(struct ei_arena *a, struct network *n, struct ei_datum vocabulary) {
    double *weights = ei_doubles(a, 2 * n->words);
    n->parents = ei_arena_calloc(a, 2 * n->words, sizeof *n->parents);
    n->second = ei_arena_calloc(a, 2 * n->words, sizeof *n->second);
    for (size_t i = 0; i < n->words; i++)
        weights[i] = ei_number(ei_item(ei_item(vocabulary, i), 1));
    for (size_t node = n->words, leaves = n->words, next = n->words; node + 1 < 2 * n->words;
         node++)
        for (int side = 0; side < 2; side++) {
            bool leaf = leaves > 0 && (next == node || weights[leaves - 1] < weights[next]);
            size_t child = leaf ? --leaves : next++;
            weights[node] += weights[child];
            n->parents[child] = node;
            n->second[child] = side == 1;
        }
}

static void learn_pair(struct network *n, size_t word, size_t context, double rate) {
    double *x = n->inputs + context * n->size;
    memset(n->change, 0, n->size * sizeof *n->change);
    for (size_t node = word; node + 2 < 2 * n->words; node = n->parents[node]) {
        double *w = n->inner + (n->parents[node] - n->words) * n->size, dot = 0;
        for (size_t j = 0; j < n->size; j++)
            dot += x[j] * w[j];
        double step = fabs(dot) < 6 ? (!n->second[node] - 1 / (1 + exp(-dot))) * rate : 0;
        for (size_t j = 0; j < n->size; j++) {
            n->change[j] += step * w[j];
            w[j] += step * x[j];
        }
    }
    for (size_t j = 0; j < n->size; j++)
        x[j] += n->change[j];
}

static void train(struct ei_ml *m, struct network *n, struct ei_datum sentences,
                  const struct ei_term_index *known, double total) {
    size_t window = ei_ml_count(m, "windowSize"), rounds = ei_ml_count(m, "maxIter");
    size_t longest = EI_MIN(ei_ml_count(m, "maxSentenceLength"), (size_t)total), seen = 0;
    size_t *words = ei_arena_calloc(m->a, longest + 1, sizeof *words);
    double first_rate = ei_ml_number(m, "stepSize");
    uint64_t seed = ei_ml_seed(m);
    for (size_t i = 0; i < rounds * sentences.count; i++) {
        const struct ei_datum sentence = ei_item(sentences.items[i % sentences.count], 0);
        for (size_t at = 0; at < ei_datum_length(sentence);) {
            size_t count = 0;
            for (; at < ei_datum_length(sentence) && count < longest; at++)
                count += (words[count] = ei_terms_find(known, ei_item(sentence, at))) != SIZE_MAX;
            double rate = first_rate * fmax(1 - (double)seen / (total * (double)rounds + 1), 1e-4);
            for (size_t k = 0; k < count; k++, seen++) {
                size_t reach = 1 + ei_ml_hash(seed, 1, seen) % window;
                for (size_t c = k - EI_MIN(k, reach); c < count && c <= k + reach; c++)
                    if (c != k)
                        learn_pair(n, words[k], words[c], rate);
            }
        }
    }
}

static const struct ei_expr *sentences_of(struct ei_ml *m, const struct ei_rel *rel) {
    const struct ei_expr *e = ei_ml_column(m, rel, ei_ml_text(m, "inputCol"), EI_ML_ANY);
    if (e == NULL || (e->type->kind == EI_SPARK_ARRAY && e->type->child->kind == EI_SPARK_STRING))
        return e;
    (void)ei_ml_illegal(m, "requirement failed: The input column must be an array of strings.");
    return NULL;
}

static int fit(struct ei_ml *m, const struct ei_rel *dataset) {
    const struct ei_exprs x = EI_EXPRS(m->c, sentences_of(m, dataset));
    struct ei_datum vocabulary, sentences, words = {0}, rows = {0};
    double total = 0;
    const char *sql =
        ei_format(m->c,
                  "SELECT w, count(*) FROM (SELECT explode(x0) AS w FROM data) WHERE w IS NOT NULL "
                  "GROUP BY w HAVING count(*) >= %zu ORDER BY count(*) DESC, w",
                  ei_ml_count(m, "minCount"));
    if (ei_feature_query(m, dataset, x, "SELECT sum(size(x0)) FROM data", &rows) != 0)
        return -1;
    if (ei_number(ei_item(ei_item(rows, 0), 0)) > WORDS_MAX)
        return ei_ml_fail(m, "Word2Vec learns from at most %d words: take a sample", WORDS_MAX);
    if (ei_feature_query(m, dataset, x, sql, &vocabulary) != 0 ||
        ei_feature_query(m, dataset, x, "SELECT x0 FROM data", &sentences) != 0)
        return -1;
    struct network n = {ei_ml_count(m, "vectorSize"), ei_datum_length(vocabulary)};
    if (n.words == 0 || n.words * n.size > WEIGHTS_MAX)
        return ei_ml_illegal(m,
                             "requirement failed: The vocabulary size should be > 0, and times "
                             "vectorSize at most %d. Check minCount.",
                             WEIGHTS_MAX);
    n.inputs = ei_doubles(m->a, n.words * n.size);
    n.inner = ei_doubles(m->a, n.words * n.size);
    n.change = ei_doubles(m->a, n.size);
    for (size_t i = 0; i < n.words * n.size; i++)
        n.inputs[i] = (ei_ml_uniform(ei_ml_seed(m), 0, i) - 0.5) / (double)n.size;
    for (size_t i = 0; i < n.words; i++) {
        ei_datum_append(m->a, &words, ei_item(vocabulary.items[i], 0));
        total += ei_number(ei_item(vocabulary.items[i], 1));
    }
    build_tree(m->a, &n, vocabulary);
    train(m, &n, sentences, ei_terms_of(m->a, words), total);
    for (size_t i = 0; i < n.words * n.size; i++)
        n.inputs[i] = (double)(float)n.inputs[i]; /* as it is saved */
    rows = ei_datum_null();
    for (size_t i = 0; i < n.words; i++)
        ei_datum_append(
            m->a, &rows,
            EI_LIST(m->a, words.items[i], ei_datum_doubles(n.inputs + i * n.size, n.size)));
    ei_ml_set(m, "data", ei_ml_table(m, VECTORS, rows));
    return 0;
}

/* ---- the model ---- */

static struct ei_datum vector_at(struct ei_datum rows, size_t i) {
    const struct ei_datum values = ei_item(ei_item(rows, i), 1);
    return values.kind == EI_DATUM_DOUBLES ? ei_datum_dense(values.values, values.count)
                                           : ei_datum_dense(NULL, 0);
}

/* The sum of the vectors of the known words, divided by the number of all words. */
static int average(struct ei_ml_call *call, struct ei_datum *out) {
    size_t size = vector_at(call->parameters, 0).size, count = ei_datum_length(call->args[0]);
    double *sums = ei_doubles(call->arena, size);
    if (call->state == NULL) {
        struct ei_datum words = {0};
        for (size_t i = 0; i < ei_datum_length(call->parameters); i++)
            ei_datum_append(call->lasting, &words, ei_item(ei_item(call->parameters, i), 0));
        call->state = ei_terms_of(call->lasting, words);
    }
    for (size_t i = 0; i < count; i++) {
        const struct ei_datum v =
            vector_at(call->parameters, ei_terms_find(call->state, ei_item(call->args[0], i)));
        for (size_t j = 0; v.size == size && j < size; j++)
            sums[j] += v.values[j] / (double)count;
    }
    *out = count > 0 ? ei_datum_dense(sums, size) : ei_feature_sparse(call->arena, size, NULL, 0);
    return 0;
}

static const struct ei_rel *add_average(struct ei_ml *m, const struct ei_rel *input) {
    const struct ei_datum rows = ei_ml_rows(ei_ml_get(m, "data"));
    return ei_ml_add(m, input, ei_ml_text(m, "outputCol"),
                     ei_ml_apply(m, "average_words", EI_ML_TO_VECTOR, rows,
                                 EI_EXPRS(m->c, sentences_of(m, input))),
                     ei_ml_size_metadata(m, vector_at(rows, 0).size));
}

static int most_similar(const void *a, const void *b) {
    const struct ei_entry *x = a, *y = b;
    return x->value != y->value ? (x->value < y->value) - (x->value > y->value)
                                : x->index - y->index;
}

/* By the cosine to a vector, or to that of a word, which is then left out. */
static int synonyms(struct ei_ml *m, struct ei_datum rows, struct ei_datum asked, size_t wanted,
                    struct ei_datum *out) {
    struct ei_entry *all = ei_arena_calloc(m->a, rows.count + 1, sizeof *all);
    size_t own = asked.kind == EI_DATUM_TEXT ? 0 : rows.count, count = 0;
    while (own < rows.count && strcmp(ei_text(ei_item(rows.items[own], 0)), asked.text) != 0)
        own++;
    const struct ei_datum x = asked.kind == EI_DATUM_TEXT ? vector_at(rows, own) : asked;
    if (!ei_is_vector(x) || x.size == 0 || x.size != vector_at(rows, 0).size)
        return ei_ml_fail(m, "%.100s not in vocabulary",
                          asked.kind == EI_DATUM_TEXT ? asked.text : "A vector of this size is");
    double length = sqrt(ei_vector_dot(&x, ei_vector_copy(m->a, x)));
    for (size_t i = 0; i < rows.count; i++) {
        const struct ei_datum v = vector_at(rows, i);
        double lengths = length * sqrt(ei_vector_dot(&v, v.values));
        if (i != own && v.size == x.size)
            all[count++] = (struct ei_entry){
                (int32_t)i, lengths > 0 ? ei_vector_dot(&x, v.values) / lengths : 0};
    }
    qsort(all, count, sizeof *all, most_similar);
    for (size_t i = 0; i < EI_MIN(count, wanted); i++)
        ei_datum_append(
            m->a, out,
            EI_LIST(m->a, ei_item(rows.items[all[i].index], 0), ei_datum_double(all[i].value)));
    return 0;
}

static int relation(struct ei_ml *m, const struct ei_ml_method *method, const struct ei_rel **out) {
    const struct ei_datum rows = ei_ml_rows(ei_ml_get(m, "data"));
    bool lists = strcmp(method->name, "getVectors") == 0;
    struct ei_datum found = {0};
    if (!lists && strcmp(method->name, "findSynonyms") != 0)
        return 1;
    for (size_t i = 0; lists && i < rows.count; i++)
        ei_datum_append(m->a, &found, EI_LIST(m->a, ei_item(rows.items[i], 0), vector_at(rows, i)));
    if (!lists && synonyms(m, rows, ei_item(method->args, 0), ei_count(ei_item(method->args, 1)),
                           &found) != 0)
        return -1;
    *out = ei_ml_relation(
        m, ei_ml_table(m, lists ? "word string, vector vector" : "word string, similarity double",
                       found));
    return *out != NULL ? 0 : -1;
}

static const struct ei_ml_class CLASSES[] = {
    {.name = "feature.Word2Vec",
     .model = "feature.Word2VecModel",
     .params = EI_ONE_COLUMN
     "vectorSize:int=100[1,) minCount:int=5[0,) numPartitions:int=1[1,) stepSize:double=0.025(0,) "
     "maxIter:int=1[0,) windowSize:int=5[1,) maxSentenceLength:int=1000[1,) seed:long=0",
     .fit = fit,
     .transform = add_average,
     .tables = {{"data", VECTORS}},
     .relation = relation},
    {0}};
static const struct ei_ml_function FUNCTIONS[] = {{"average_words", 1, average}, {0}};

const struct ei_ml_module EI_ML_WORD2VEC = {CLASSES, FUNCTIONS};
