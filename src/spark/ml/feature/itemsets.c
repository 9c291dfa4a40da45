/* FPGrowth: frequent itemsets and association rules. The sets grow in a trie, which gives the same
 * ones as Spark's FP-tree. Items are numbered by falling frequency. */
#include "spark/ml/feature/trie.h"

#include <inttypes.h>

/* ---- in tasks ---- */

/* A transaction as a vector with a 1 for each of the frequent items, which are the parameters. */
static int number_items(struct ei_ml_call *call, struct ei_datum *out) {
    const struct ei_datum items = call->args[0];
    const struct ei_term_index *own = ei_terms_of(call->arena, items);
    struct ei_entry *entries =
        ei_arena_calloc(call->arena, ei_datum_length(items) + 1, sizeof *entries);
    size_t count = 0;
    if (call->state == NULL)
        call->state = ei_terms_of(call->lasting, call->parameters);
    for (size_t i = 0; i < ei_datum_length(items); i++) {
        size_t at = ei_terms_find(call->state, ei_item(items, i));
        if (ei_terms_find(own, ei_item(items, i)) != i)
            return ei_ml_call_fail(call, "Items in a transaction must be unique");
        if (at != SIZE_MAX)
            entries[count++] = (struct ei_entry){(int32_t)at, 1};
    }
    *out = ei_feature_sparse(call->arena, ei_datum_length(call->parameters) + 1, entries, count);
    return 0;
}

static void visit(const struct ei_trie *t, size_t at, const uint32_t *items, size_t count) {
    for (size_t i = 0; i < count && t->nodes[at].first < t->nodes[at].end; i++) {
        size_t child = ei_trie_child(t, at, items[i]);
        if (child >= t->newest)
            t->frequencies[child - t->newest]++;
        else if (child > 0)
            visit(t, child, items + i + 1, count - i - 1);
    }
}

static int count_sets(struct ei_ml_pass *p, struct ei_datum *out) {
    struct ei_trie t;
    if (!ei_trie_open(p, &t))
        return -1;
    double *scratch = ei_doubles(p->arena, p->block->features);
    uint32_t *items = ei_arena_calloc(p->arena, p->block->features + 1, sizeof *items);
    for (size_t row = 0; row < p->block->rows; row++) {
        const struct ei_datum v = ei_ml_block_row(p->block, row, scratch);
        size_t count = 0;
        for (size_t k = 0; k < v.count; k++)
            if (v.values[k] != 0)
                items[count++] = (uint32_t)ei_vector_index(&v, k);
        visit(&t, 0, items, count);
    }
    *out = ei_datum_doubles(t.frequencies, t.count - t.newest);
    return 0;
}

/* The consequents of the rules that apply, as text. A rule is (antecedent, consequent, its text).
 */
static int predict(struct ei_ml_call *call, struct ei_datum *out) {
    const struct ei_term_index *own = ei_terms_of(call->arena, call->args[0]);
    *out = ei_datum_list(call->arena, NULL, 0);
    for (size_t i = 0; i < ei_datum_length(call->parameters); i++) {
        const struct ei_datum rule = ei_item(call->parameters, i), antecedent = ei_item(rule, 0);
        bool applies = ei_terms_find(own, ei_item(rule, 1)) == SIZE_MAX;
        for (size_t k = 0; applies && k < ei_datum_length(antecedent); k++)
            applies = ei_terms_find(own, ei_item(antecedent, k)) != SIZE_MAX;
        for (size_t k = 0; applies && k < out->count; k++)
            applies = strcmp(ei_text(out->items[k]), ei_text(ei_item(rule, 2))) != 0;
        if (applies)
            ei_datum_append(call->arena, out, ei_item(rule, 2));
    }
    return 0;
}

/* ---- fitting ---- */

static void extend(struct ei_trie *t, size_t node) {
    for (size_t k = node + 1; k < t->nodes[t->nodes[node].parent].end; k++)
        ei_trie_add(t, node, t->nodes[k].item);
}

static const char *columns_of(struct ei_ml *m, const struct ei_spark_type *items) {
    const struct ei_spark_type *t = items->kind == EI_SPARK_ARRAY ? items->child : items;
    if (t != items &&
        (t->kind == EI_SPARK_STRING || t->kind == EI_SPARK_DOUBLE || ei_type_is_integral(t)))
        return ei_format(m->c, "items %s, freq bigint", ei_type_name(m->a, items));
    (void)ei_ml_illegal(m,
                        "requirement failed: The items must be an array of strings, integers or "
                        "doubles, but are %s.",
                        ei_type_name(m->a, items));
    return NULL;
}

static const char *saved_columns(struct ei_ml *m, const char *files) {
    struct ei_datum rows;
    if (ei_ml_query_sql(m, ei_format(m->c, "SELECT typeof(any_value(items)) FROM %s", files),
                        &rows) != 0)
        return NULL;
    return columns_of(
        m, ei_type_keep(m->a, ei_spark_type_read(m->a, ei_text(ei_item(ei_item(rows, 0), 0)))));
}

static int fit(struct ei_ml *m, const struct ei_rel *dataset) {
    const struct ei_expr *x = ei_ml_column(m, dataset, ei_ml_text(m, "itemsCol"), EI_ML_ANY);
    const char *ddl = x != NULL ? columns_of(m, x->type) : NULL;
    struct ei_datum rows, items, sets = ei_datum_list(m->a, NULL, 0);
    struct ei_ml_data data;
    struct ei_trie t;
    if (ddl == NULL ||
        ei_feature_query(m, dataset, EI_EXPRS(m->c, x), "SELECT count(x0) FROM data", &rows) != 0)
        return -1;
    ei_ml_set(m, "numTrainingRecords", ei_item(ei_item(rows, 0), 0));
    double least = fmax(
        ceil(ei_ml_number(m, "minSupport") * ei_number(ei_ml_get(m, "numTrainingRecords"))), 1);
    if (ei_frequent_items(m, dataset, x, least, &items) != 0)
        return -1;
    const struct ei_trie_search search = {"count_sets", items.count, SIZE_MAX, least, extend};
    x = ei_ml_apply(m, "number_items", EI_ML_TO_VECTOR, items, EI_EXPRS(m->c, x));
    if (ei_ml_data_open(m, dataset, EI_EXPRS(m->c, x), &data) != 0 ||
        ei_trie_grow(m, &data, &search, &t) != 0)
        return -1;
    for (size_t i = 1; i < t.count; i++) {
        struct ei_datum set = {0};
        for (size_t at = i; at > 0; at = t.nodes[at].parent)
            ei_datum_append(m->a, &set, ei_item(items, t.nodes[at].item));
        ei_datum_append(m->a, &sets, EI_LIST(m->a, set, ei_datum_long((int64_t)t.frequencies[i])));
    }
    ei_ml_set(m, "data", ei_ml_table(m, ddl, sets));
    return 0;
}

/* ---- rules ---- */

static const char *text_of(struct ei_ml *m, struct ei_datum item) {
    return item.kind == EI_DATUM_TEXT     ? item.text
           : item.kind == EI_DATUM_DOUBLE ? ei_format(m->c, "%.17g", item.real)
                                          : ei_format(m->c, "%" PRId64, item.integer);
}

/* A key of the items from `first` up to `end`, but for `without`. All sets have one order of items.
 */
static struct ei_datum key_of(struct ei_ml *m, struct ei_datum set, size_t first, size_t end,
                              size_t without) {
    struct ei_buf key = {0};
    for (size_t i = first; i < end; i++) {
        const struct ei_datum item = ei_item(set, i);
        if (i != without && item.kind == EI_DATUM_TEXT)
            ei_buf_append(&key, item.text, item.count + 1);
        else if (i != without)
            ei_buf_append(&key, &item.integer, sizeof item.integer);
    }
    const struct ei_datum kept =
        ei_datum_copy(m->a, ei_datum_bytes(key.len > 0 ? key.data : "", key.len));
    ei_buf_release(&key);
    return kept;
}

/* Rows of antecedent, consequent, confidence, lift and support. */
static struct ei_datum rules_of(struct ei_ml *m) {
    const struct ei_datum sets = ei_ml_rows(ei_ml_get(m, "data"));
    double total = ei_number(ei_ml_get(m, "numTrainingRecords")),
           least = ei_ml_number(m, "minConfidence");
    struct ei_datum keys = {0}, rules = ei_datum_list(m->a, NULL, 0);
    for (size_t i = 0; i < ei_datum_length(sets); i++)
        ei_datum_append(m->a, &keys,
                        key_of(m, ei_item(sets.items[i], 0), 0,
                               ei_datum_length(ei_item(sets.items[i], 0)), SIZE_MAX));
    const struct ei_term_index *known = ei_terms_of(m->a, keys);
    for (size_t i = 0; i < keys.count; i++) {
        const struct ei_datum set = ei_item(sets.items[i], 0);
        double count = ei_number(ei_item(sets.items[i], 1));
        for (size_t k = 0, n = ei_datum_length(set); n > 1 && k < n; k++) {
            size_t rest = ei_terms_find(known, key_of(m, set, 0, n, k));
            size_t single = ei_terms_find(known, key_of(m, set, k, k + 1, SIZE_MAX));
            double confidence = count / ei_number(ei_item(ei_item(sets, rest), 1));
            if (rest == SIZE_MAX || single == SIZE_MAX || confidence < least)
                continue;
            ei_datum_append(
                m->a, &rules,
                EI_LIST(m->a, ei_item(sets.items[rest], 0), ei_item(sets.items[single], 0),
                        ei_datum_double(confidence),
                        ei_datum_double(confidence /
                                        (ei_number(ei_item(sets.items[single], 1)) / total)),
                        ei_datum_double(count / total)));
        }
    }
    return rules;
}

static int relation(struct ei_ml *m, const struct ei_ml_method *method, const struct ei_rel **out) {
    const struct ei_datum table = ei_ml_get(m, "data");
    const char *items =
        ei_type_name(m->a, ei_ml_schema(m->a, ei_text(ei_member(table, "schema")))->child);
    if (strcmp(method->name, "freqItemsets") == 0)
        *out = ei_ml_relation(m, table);
    else if (strcmp(method->name, "associationRules") == 0)
        *out = ei_ml_relation(
            m,
            ei_ml_table(
                m,
                ei_format(
                    m->c,
                    "antecedent %s, consequent %s, confidence double, lift double, support double",
                    items, items),
                rules_of(m)));
    else
        return 1;
    return *out != NULL ? 0 : -1;
}

static const struct ei_rel *add_predictions(struct ei_ml *m, const struct ei_rel *input) {
    const struct ei_expr *x = ei_ml_column(m, input, ei_ml_text(m, "itemsCol"), EI_ML_ANY);
    const struct ei_datum rules = rules_of(m);
    if (x == NULL || columns_of(m, x->type) == NULL)
        return NULL;
    for (size_t i = 0; i < rules.count; i++) {
        const struct ei_datum consequent = ei_item(ei_item(rules.items[i], 1), 0);
        rules.items[i] = EI_LIST(m->a, ei_item(rules.items[i], 0), consequent,
                                 ei_datum_text(text_of(m, consequent)));
    }
    const struct ei_expr *e =
        ei_ml_apply(m, "apply_rules", EI_ML_TO_STRINGS, rules, EI_EXPRS(m->c, x));
    return ei_ml_add(m, input, ei_ml_text(m, "predictionCol"),
                     ei_cast_to(m->c, e, ei_type_as_nullable(m->a, x->type), EI_CAST_LEGACY), NULL);
}

static const struct ei_ml_class CLASSES[] = {
    {.name = "fpm.FPGrowth",
     .model = "fpm.FPGrowthModel",
     .params = "itemsCol:string=items predictionCol:string=prediction minSupport:double=0.3[0,1] "
               "minConfidence:double=0.8[0,1] numPartitions:int[1,)",
     .fit = fit,
     .transform = add_predictions,
     .tables = {{"data"}},
     .saved_columns = saved_columns,
     .extra = "numTrainingRecords",
     .relation = relation},
    {0}};
static const struct ei_ml_function FUNCTIONS[] = {
    {"number_items", 1, number_items}, {"apply_rules", 1, predict}, {0}};
static const struct ei_ml_kernel KERNELS[] = {{"count_sets", count_sets}, {0}};

const struct ei_ml_module EI_ML_ITEMSETS = {CLASSES, FUNCTIONS, KERNELS};
