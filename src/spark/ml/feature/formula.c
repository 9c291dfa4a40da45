/* Interaction, and RFormula. As in Spark, a fitted formula is a list of other models and
 * transformers, its stages, which is also how it is saved. */
#include "spark/ml/feature/feature.h"
#include "spark/ml/internal.h"

#include <ctype.h>
#include <stdlib.h>

#define TERMS_MAX 2000
#define NESTING_MAX 50
#define INTERACTIONS_MAX (1u << 20)

/* ---- Interaction ---- */

/* One input with its categories one-hot encoded; `widths` has 1 for a number. */
static int encode(struct ei_ml_call *call, struct ei_datum x, struct ei_datum widths,
                  struct ei_entry *out, size_t *used, size_t *size) {
    if (x.kind == EI_DATUM_NULL)
        return ei_ml_call_fail(call, "Values to interact cannot be null.");
    if ((ei_is_vector(x) ? x.size : 1) != ei_datum_length(widths))
        return ei_ml_call_fail(call, "Vector column size was %u, expected %zu", x.size,
                               ei_datum_length(widths));
    *used = *size = 0;
    for (size_t j = 0; j < ei_datum_length(widths); j++) {
        double value = ei_is_vector(x) ? ei_vector_at(&x, j) : ei_number(x);
        size_t width = ei_count(ei_item(widths, j));
        if (width > 1 && !(value >= 0 && value < (double)width && value == floor(value)))
            return ei_ml_call_fail(call, "Values from column must be indices, but got %g.", value);
        if (width > 1 || value != 0)
            out[(*used)++] = (struct ei_entry){(int32_t)(*size + (width > 1 ? (size_t)value : 0)),
                                               width > 1 ? 1 : value};
        *size += EI_MIN(EI_MAX(width, (size_t)1), (size_t)INTERACTIONS_MAX);
    }
    return 0;
}

static int interact(struct ei_ml_call *call, struct ei_datum *out) {
    struct ei_entry one = {0, 1}, *all = &one;
    size_t count = 1, size = 1;
    for (size_t i = 0; i < call->count; i++) {
        const struct ei_datum widths = ei_item(call->parameters, i);
        struct ei_entry *own =
            ei_arena_calloc(call->arena, ei_datum_length(widths) + 1, sizeof *own);
        size_t used = 0, width = 0;
        if (encode(call, call->args[i], widths, own, &used, &width) != 0)
            return -1;
        if (width > INTERACTIONS_MAX || (size *= width) > INTERACTIONS_MAX)
            return ei_ml_call_malformed(call);
        struct ei_entry *next = ei_arena_calloc(call->arena, count * used + 1, sizeof *next);
        for (size_t k = 0; k < count * used; k++)
            next[k] = (struct ei_entry){all[k / used].index * (int32_t)width + own[k % used].index,
                                        all[k / used].value * own[k % used].value};
        all = next;
        count *= used;
    }
    *out = ei_vector_compressed(call->arena, ei_feature_sparse(call->arena, size, all, count));
    return 0;
}

/* The names of a column's encoded features, and their widths. */
static int describe(struct ei_ml *m, const struct ei_expr *e, const char *column,
                    struct ei_datum *names, struct ei_datum *widths) {
    struct ei_ml_attribute single = ei_ml_attribute_of(m, e);
    const struct ei_ml_attributes all =
        e->type->vector ? ei_ml_attributes_of(m, e) : (struct ei_ml_attributes){1, &single};
    single.name = single.name != NULL ? single.name : column;
    if (all.count == 0 || all.count > INTERACTIONS_MAX)
        return ei_ml_fail(m, "Vector attributes must be defined for interaction.");
    for (size_t j = 0; j < all.count; j++) {
        const struct ei_ml_attribute a =
            all.items != NULL ? all.items[j] : (struct ei_ml_attribute){0};
        const char *own = a.name != NULL ? a.name : ei_format(m->c, "%zu", j);
        size_t width = a.kind == EI_ML_NOMINAL ? a.value_count : 1;
        if (width == 0 || width + names->count > INTERACTIONS_MAX)
            return ei_ml_fail(
                m, "Nominal features must have attr numValues defined, and not too many.");
        own = e->type->vector ? ei_format(m->c, "%s_%s", column, own) : own;
        ei_datum_append(m->a, widths, ei_datum_int((int64_t)width));
        for (size_t k = 0; k < width; k++)
            ei_datum_append(
                m->a, names,
                ei_datum_text(a.kind != EI_ML_NOMINAL ? own
                              : a.values.kind == EI_DATUM_LIST
                                  ? ei_format(m->c, "%s_%s", own, ei_text(ei_item(a.values, k)))
                                  : ei_format(m->c, "%s_%zu", own, k)));
    }
    return 0;
}

static const struct ei_rel *add_interaction(struct ei_ml *m, const struct ei_rel *input) {
    const struct ei_datum columns = ei_ml_param(m, "inputCols");
    struct ei_ml_attributes all = {1, &(struct ei_ml_attribute){0}};
    struct ei_datum parameters = {0};
    struct ei_exprs args = {0};
    if (ei_datum_length(columns) == 0)
        return ei_unsupported(m->c, "Interaction needs inputCols");
    for (size_t i = 0; i < columns.count; i++) {
        const char *column = ei_text(columns.items[i]);
        const struct ei_expr *e = ei_ml_column(m, input, column, EI_ML_ANY);
        struct ei_datum names = {0}, widths = {0};
        if (e != NULL && !e->type->vector && e->type->kind != EI_SPARK_BOOLEAN)
            e = ei_ml_column(m, input, column, EI_ML_NUMERIC);
        if (e == NULL || describe(m, e, column, &names, &widths) != 0)
            return NULL;
        if (all.count * names.count > INTERACTIONS_MAX)
            return ei_unsupported(m->c, "An interaction has at most %u features", INTERACTIONS_MAX);
        struct ei_ml_attribute *items =
            ei_arena_calloc(m->a, all.count * names.count, sizeof *items);
        for (size_t k = 0; k < all.count * names.count; k++) {
            const char *before = all.items[k / names.count].name,
                       *own = names.items[k % names.count].text;
            items[k].name = before != NULL ? ei_format(m->c, "%s:%s", before, own) : own;
        }
        all = (struct ei_ml_attributes){all.count * names.count, items};
        ei_datum_append(m->a, &parameters, widths);
        EI_APPEND(m->c, &args, e);
    }
    return ei_ml_add(m, input, ei_ml_text(m, "outputCol"),
                     ei_ml_apply(m, "interact", EI_ML_TO_VECTOR, parameters, args),
                     ei_ml_vector_metadata(m, all));
}

/* ---- parsing a formula: its value is a list of terms, each a list of column names ---- */

struct parser {
    struct ei_ml *m;
    const struct ei_rel *rel;
    const char *at, *label;
    bool intercept, failed;
    unsigned depth;
};

static bool take(struct parser *p, char symbol) {
    p->at += strspn(p->at, " \t\r\n");
    bool found = !p->failed && *p->at == symbol;
    p->at += found && symbol != '\0';
    return found;
}

static const char *take_name(struct parser *p) {
    size_t n = 0;
    (void)take(p, '\0');
    if (isalpha((unsigned char)p->at[0]) ||
        (p->at[0] == '.' && (isalpha((unsigned char)p->at[1]) || p->at[1] == '_')))
        while (isalnum((unsigned char)p->at[n]) || p->at[n] == '.' || p->at[n] == '_')
            n++;
    p->at += n;
    return ei_arena_strndup(p->m->a, p->at - n, n);
}

static bool has_name(struct ei_datum term, const char *name) {
    for (size_t i = 0; i < term.count; i++)
        if (strcmp(term.items[i].text, name) == 0)
            return true;
    return false;
}

static bool has_term(struct ei_datum terms, struct ei_datum term) {
    for (size_t i = 0; i < terms.count; i++) {
        bool same = terms.items[i].count == term.count;
        for (size_t k = 0; same && k < term.count; k++)
            same = has_name(terms.items[i], term.items[k].text);
        if (same)
            return true;
    }
    return false;
}

/* The terms of `a` but those of `b`, or with them. */
static struct ei_datum combine(struct parser *p, struct ei_datum a, struct ei_datum b, bool adds) {
    struct ei_datum out = {0};
    for (size_t i = 0; i < a.count; i++)
        if (adds || !has_term(b, a.items[i]))
            ei_datum_append(p->m->a, &out, a.items[i]);
    for (size_t i = 0; adds && i < b.count; i++)
        if (!has_term(out, b.items[i]))
            ei_datum_append(p->m->a, &out, b.items[i]);
    p->failed |= out.count > TERMS_MAX;
    return out;
}

static struct ei_datum cross(struct parser *p, struct ei_datum a, struct ei_datum b) {
    struct ei_datum all = {0};
    p->failed |= a.count * b.count > 4 * (size_t)TERMS_MAX;
    for (size_t i = 0; !p->failed && i < a.count * b.count; i++) {
        const struct ei_datum left = a.items[i / b.count], right = b.items[i % b.count];
        struct ei_datum term = ei_datum_list(p->m->a, left.items, left.count);
        for (size_t k = 0; k < right.count; k++)
            if (!has_name(term, right.items[k].text))
                ei_datum_append(p->m->a, &term, right.items[k]);
        ei_datum_append(p->m->a, &all, term);
    }
    return combine(p, ei_datum_null(), all, true);
}

static struct ei_datum sum(struct parser *p);

static struct ei_datum atom(struct parser *p) {
    struct ei_arena *a = p->m->a;
    const char *name = take_name(p);
    struct ei_datum terms = {0};
    if (name[0] != '\0')
        return EI_LIST(a, EI_LIST(a, ei_datum_text(name)));
    if (take(p, '(')) {
        p->failed |= ++p->depth > NESTING_MAX;
        terms = p->failed ? terms : sum(p);
        p->depth--;
        p->failed |= !take(p, ')');
        return terms;
    }
    p->failed |= !take(p, '.');
    for (size_t i = 0; i < p->rel->columns.count; i++) {
        const struct ei_attribute *c = &p->rel->columns.items[i];
        bool usable = ei_type_is_numeric(c->type) || c->type->vector ||
                      c->type->kind == EI_SPARK_STRING || c->type->kind == EI_SPARK_BOOLEAN;
        if (usable && strcmp(c->name, p->label) != 0)
            ei_datum_append(a, &terms, EI_LIST(a, ei_datum_text(c->name)));
    }
    return terms;
}

static struct ei_datum times(struct parser *p, struct ei_datum a, struct ei_datum b) {
    return combine(p, combine(p, a, b, true), cross(p, a, b), true);
}

static struct ei_datum power(struct parser *p) {
    const struct ei_datum base = atom(p);
    struct ei_datum terms = base;
    char *end = NULL;
    long exponent = take(p, '^') ? strtol(p->at, &end, 10) : 1;
    p->at = end != NULL ? end : p->at;
    p->failed |= exponent < 1 || exponent > NESTING_MAX;
    while (!p->failed && --exponent > 0)
        terms = times(p, terms, base);
    return terms;
}

static struct ei_datum interaction(struct parser *p) {
    struct ei_datum terms = power(p);
    while (take(p, ':'))
        terms = cross(p, terms, power(p));
    return terms;
}

static struct ei_datum sum(struct parser *p) {
    struct ei_datum terms = {0};
    for (bool adds = true;;) {
        bool zero = take(p, '0');
        if (zero || take(p, '1')) {
            p->intercept = adds != zero;
        } else {
            struct ei_datum product = interaction(p);
            while (take(p, '*'))
                product = times(p, product, interaction(p));
            terms = combine(p, terms, product, adds);
        }
        if (!(adds = take(p, '+')) && !take(p, '-'))
            return terms;
    }
}

/* ---- fitting ---- */

struct plan {
    struct ei_ml *m;
    const struct ei_rel *rel; /* NULL after a failure */
    struct ei_datum stages, indexed, prefixes, temporary;
};

static struct ei_datum pair(struct ei_arena *a, const char *name, struct ei_datum value) {
    return EI_LIST(a, ei_datum_text(name), value);
}

static void add_stage(struct plan *p, const char *class, struct ei_datum params,
                      struct ei_datum members) {
    struct ei_ml *m = p->m, stage = {m->c, m->a, .model = members, .driver = m->driver};
    int rc = p->rel != NULL
                 ? ei_ml_begin(&stage, class, ei_format(m->c, "%s_%zu", m->uid, p->stages.count))
                 : -1;
    for (size_t i = 0; rc == 0 && i < params.count; i++)
        rc = ei_ml_set_param(&stage, params.items[i].items[0].text, params.items[i].items[1]);
    if (rc == 0 && stage.class->fit != NULL)
        rc = stage.class->fit(&stage, p->rel);
    if (rc == 0 && stage.class->complete != NULL)
        rc = stage.class->complete(&stage);
    p->rel = rc == 0 ? ei_analyze(m->c, stage.class->transform(&stage, p->rel)) : NULL;
    if (rc == 0)
        ei_datum_append(m->a, &p->stages, ei_ml_packed(&stage));
}

/* A column for a while. The names of features that come from it begin with `shown` instead. */
static struct ei_datum temporary(struct plan *p, const char *shown) {
    const char *name = ei_format(p->m->c, "%s_column%zu", p->m->uid, p->temporary.count);
    ei_datum_append(p->m->a, &p->temporary, ei_datum_text(name));
    ei_datum_append(p->m->a, &p->prefixes,
                    pair(p->m->a, ei_format(p->m->c, "%s_", name), ei_datum_text(shown)));
    return ei_datum_text(name);
}

/* The column that has a variable as a number, an index or a vector of known size. */
static struct ei_datum prepare(struct plan *p, struct ei_datum name) {
    struct ei_ml *m = p->m;
    struct ei_arena *a = m->a;
    struct ei_datum column = ei_member(p->indexed, name.text);
    const struct ei_expr *e = ei_ml_column(m, p->rel, name.text, EI_ML_ANY);
    p->rel = e != NULL ? p->rel : NULL;
    if (e == NULL || column.kind == EI_DATUM_TEXT)
        return e == NULL ? name : ei_datum_text(column.text);
    column =
        e->type->kind == EI_SPARK_STRING ? temporary(p, ei_format(m->c, "%s_", name.text)) : name;
    if (e->type->kind == EI_SPARK_STRING)
        add_stage(p, "feature.StringIndexer",
                  EI_LIST(a, pair(a, "inputCol", name), pair(a, "outputCol", column),
                          pair(a, "stringOrderType", ei_ml_param(m, "stringIndexerOrderType")),
                          pair(a, "handleInvalid", ei_ml_param(m, "handleInvalid"))),
                  ei_datum_null());
    if (e->type->vector && ei_ml_attributes_of(m, e).count == 0) {
        size_t size = ei_feature_size(m, p->rel, e);
        p->rel = size > 0 ? p->rel : NULL;
        add_stage(p, "feature.VectorSizeHint",
                  EI_LIST(a, pair(a, "inputCol", name),
                          pair(a, "size", ei_datum_int((int64_t)size)),
                          pair(a, "handleInvalid", ei_datum_text("optimistic"))),
                  ei_datum_null());
    }
    ei_datum_set(a, &p->indexed, name.text, column);
    return column;
}

/* Without an intercept, the first variable with categories keeps all of them. */
static struct ei_datum encode_term(struct plan *p, struct ei_datum term, bool *drops_last) {
    struct ei_arena *a = p->m->a;
    struct ei_datum inputs = {0};
    for (size_t i = 0; i < term.count; i++)
        ei_datum_append(a, &inputs, prepare(p, term.items[i]));
    const char *name = ei_text(ei_item(term, 0));
    if (term.count == 1 && strcmp(ei_text(ei_item(inputs, 0)), name) == 0)
        return term.items[0];
    const struct ei_datum column =
        temporary(p, term.count == 1 ? ei_format(p->m->c, "%s_", name) : "");
    if (term.count > 1) {
        add_stage(p, "feature.Interaction",
                  EI_LIST(a, pair(a, "inputCols", inputs), pair(a, "outputCol", column)),
                  ei_datum_null());
        return column;
    }
    add_stage(p, "feature.OneHotEncoder",
              EI_LIST(a, pair(a, "inputCols", inputs), pair(a, "outputCols", EI_LIST(a, column)),
                      pair(a, "dropLast", ei_datum_boolean(*drops_last))),
              ei_datum_null());
    *drops_last = true;
    return column;
}

static int fit_formula(struct ei_ml *m, const struct ei_rel *dataset) {
    struct ei_arena *a = m->a;
    struct parser parser = {m, dataset, ei_ml_text(m, "formula"), .intercept = true};
    const struct ei_datum none = {0}, empty = ei_datum_list(a, NULL, 0);
    const struct ei_datum features = ei_ml_param(m, "featuresCol"),
                          invalid = ei_ml_param(m, "handleInvalid");
    struct plan p = {m, dataset, .prefixes = empty, .temporary = empty};
    struct ei_datum columns = empty, rewriter = {0}, pruner = {0};
    parser.label = take_name(&parser);
    const struct ei_datum terms = take(&parser, '~') ? sum(&parser) : none;
    if (terms.count == 0 || !take(&parser, '\0'))
        return ei_ml_illegal(m, "Could not parse formula: %.300s (it takes 1 to %d terms)",
                             ei_ml_text(m, "formula"), TERMS_MAX);
    bool drops_last = parser.intercept;
    for (size_t i = 0; i < terms.count; i++)
        ei_datum_append(a, &columns, encode_term(&p, terms.items[i], &drops_last));
    add_stage(&p, "feature.VectorAssembler",
              EI_LIST(a, pair(a, "inputCols", columns), pair(a, "outputCol", features),
                      pair(a, "handleInvalid", invalid)),
              none);
    ei_datum_set(a, &rewriter, "vectorCol", features);
    ei_datum_set(a, &rewriter, "prefixesToRewrite", p.prefixes);
    add_stage(&p, "feature.VectorAttributeRewriter", none, rewriter);
    ei_datum_set(a, &pruner, "columnsToPrune", p.temporary);
    add_stage(&p, "feature.ColumnPruner", none, pruner);
    if (ei_ml_flag(m, "forceIndexLabel") ||
        (ei_ml_has_column(m, dataset, parser.label) &&
         ei_ml_column(m, dataset, parser.label, EI_ML_ANY)->type->kind == EI_SPARK_STRING))
        add_stage(&p, "feature.StringIndexer",
                  EI_LIST(a, pair(a, "inputCol", ei_datum_text(parser.label)),
                          pair(a, "outputCol", ei_ml_param(m, "labelCol")),
                          pair(a, "handleInvalid", invalid)),
                  none);
    ei_ml_set(m, "label", ei_datum_text(parser.label));
    ei_ml_set(m, "terms", terms);
    ei_ml_set(m, "hasIntercept", ei_datum_boolean(parser.intercept));
    ei_ml_set(m, "stages", p.stages);
    return p.rel != NULL ? 0 : -1;
}

static int complete_formula(struct ei_ml *m) {
    const struct ei_datum terms = ei_ml_get(m, "terms");
    struct ei_buf text = {0};
    ei_buf_printf(&text, "ResolvedRFormula(label=%s, terms=[", ei_text(ei_ml_get(m, "label")));
    for (size_t i = 0; i < ei_datum_length(terms); i++) {
        size_t n = ei_datum_length(ei_item(terms, i));
        ei_buf_printf(&text, "%s%s", i > 0 ? "," : "", n > 1 ? "{" : "");
        for (size_t k = 0; k < n; k++)
            ei_buf_printf(&text, "%s%s", k > 0 ? "," : "", ei_text(ei_item(ei_item(terms, i), k)));
        ei_buf_puts(&text, n > 1 ? "}" : "");
    }
    ei_buf_printf(&text, "], hasIntercept=%s)",
                  ei_number(ei_ml_get(m, "hasIntercept")) != 0 ? "true" : "false");
    ei_ml_set(m, "resolvedFormulaString", ei_datum_text(ei_keep_text(m->c, &text)));
    return 0;
}

/* ---- transforming ---- */

static const struct ei_rel *apply_formula(struct ei_ml *m, const struct ei_rel *rel) {
    const struct ei_datum stages = ei_ml_get(m, "stages");
    const char *label = ei_text(ei_ml_get(m, "label")), *column = ei_ml_text(m, "labelCol");
    for (size_t i = 0; rel != NULL && i < ei_datum_length(stages); i++) {
        struct ei_ml stage;
        if (ei_ml_unpack(m, ei_item(stages, i), &stage) != 0)
            return NULL;
        /* Data to predict for may lack the label. */
        if (i + 1 < stages.count || strcmp(ei_ml_text(&stage, "inputCol"), label) != 0 ||
            ei_ml_has_column(m, rel, label))
            rel = ei_analyze(m->c, stage.class->transform(&stage, rel));
    }
    if (!ei_ml_has_column(m, rel, label) || ei_ml_has_column(m, rel, column))
        return rel;
    const struct ei_expr *e = ei_ml_column(m, rel, label, EI_ML_ANY);
    if (e->type->kind != EI_SPARK_BOOLEAN)
        e = ei_ml_column(m, rel, label, EI_ML_NUMERIC);
    return ei_ml_add(m, rel, column, ei_cast_to(m->c, e, EI_TYPE(DOUBLE), EI_CAST_LEGACY), NULL);
}

static const struct ei_rel *rewrite_names(struct ei_ml *m, const struct ei_rel *rel) {
    const struct ei_datum prefixes = ei_ml_get(m, "prefixesToRewrite");
    const char *column = ei_text(ei_ml_get(m, "vectorCol"));
    const struct ei_expr *e = ei_ml_column(m, rel, column, EI_ML_VECTOR);
    const struct ei_ml_attributes all = ei_ml_attributes_of(m, e);
    for (size_t j = 0; all.items != NULL && j < all.count; j++)
        for (size_t i = 0; all.items[j].name != NULL && i < ei_datum_length(prefixes); i++) {
            const char *name = all.items[j].name, *from = ei_text(ei_item(ei_item(prefixes, i), 0));
            const char *at = from[0] != '\0' ? strstr(name, from) : NULL;
            if (at != NULL)
                all.items[j].name =
                    ei_format(m->c, "%.*s%s%s", (int)(at - name), name,
                              ei_text(ei_item(ei_item(prefixes, i), 1)), at + strlen(from));
        }
    return ei_feature_replace(m, rel, column, e, ei_ml_vector_metadata(m, all));
}

static const struct ei_rel *prune(struct ei_ml *m, const struct ei_rel *rel) {
    const struct ei_term_index *names = ei_terms_of(m->a, ei_ml_get(m, "columnsToPrune"));
    struct ei_rel *project = ei_project_new(m->c, rel);
    for (size_t i = 0; i < rel->columns.count; i++)
        if (ei_terms_find(names, ei_datum_text(rel->columns.items[i].name)) == SIZE_MAX)
            ei_project_keep(m->c, project, &rel->columns.items[i]);
    return project;
}

static const struct ei_ml_class CLASSES[] = {
    {.name = "feature.Interaction",
     .params = "inputCols:strings outputCol:string=@__output",
     .transform = add_interaction},
    {.name = "feature.RFormula",
     .model = "feature.RFormulaModel",
     .params = "formula:string featuresCol:string=features labelCol:string=label "
               "forceIndexLabel:bool=false "
               "handleInvalid:string=error{error,skip,keep} "
               "stringIndexerOrderType:string=frequencyDesc{frequencyDesc,frequencyAsc,"
               "alphabetDesc,alphabetAsc}",
     .fit = fit_formula,
     .transform = apply_formula,
     .row = "label string, terms array<array<string>>, hasIntercept boolean",
     .stages = "pipelineModel",
     .complete = complete_formula},
    {.name = "feature.VectorAttributeRewriter",
     .model = "feature.VectorAttributeRewriter",
     .transform = rewrite_names,
     .row = "vectorCol string, prefixesToRewrite map<string,string>"},
    {.name = "feature.ColumnPruner",
     .model = "feature.ColumnPruner",
     .transform = prune,
     .row = "columnsToPrune array<string>"},
    {0}};
static const struct ei_ml_function FUNCTIONS[] = {{"interact", 1, interact}, {0}};

const struct ei_ml_module EI_ML_FORMULA = {CLASSES, FUNCTIONS};
