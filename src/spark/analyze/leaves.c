/* VALUES, range() and the other table functions. */
#include "spark/analyze/internal.h"
#include "spark/keywords.h"
#include "spark/io/snapshots.h"
#include "spark/udf/udf.h"

#include <strings.h>

/* ---- VALUES ---- */

static int add_column(struct ei_compiler *c, struct ei_rel *out, size_t place) {
    const struct ei_expr_lists rows = out->values;
    const struct ei_expr *first = rows.items[0].items[place];
    struct ei_attribute column = ei_attribute_new(
        c, first->aliased ? first->name : ei_format(c, "col%zu", place + 1), first->type, false);
    for (size_t r = 1; r < rows.count; r++)
        if ((column.type = ei_wider_type(c, column.type, rows.items[r].items[place]->type)) ==
            NULL) {
            (void)ei_analysis_error(c, "INVALID_INLINE_TABLE.INCOMPATIBLE_TYPES_IN_INLINE_TABLE",
                                    "Invalid inline table. Found incompatible types in column %zu",
                                    place + 1);
            return -1;
        }
    for (size_t r = 0; r < rows.count; r++) {
        const struct ei_expr **value = &rows.items[r].items[place];
        column.nullable |= (*value)->nullable;
        if (((*value)->has & EI_HAS_VOLATILE) != 0) {
            (void)ei_analysis_error(
                c, "INVALID_INLINE_TABLE.CANNOT_EVALUATE_EXPRESSION_IN_INLINE_TABLE",
                "Invalid inline table. Cannot evaluate the expression \"%s\" in it.",
                (*value)->text);
            return -1;
        }
        if (ei_check_place(c, *value, EI_NOT_SCALAR, "VALUES") != 0 ||
            (*value = ei_coerce(c, *value, column.type)) == NULL)
            return -1;
    }
    EI_APPEND(c, &out->columns, column);
    return 0;
}

const struct ei_rel *ei_analyze_values(struct ei_compiler *c, const struct ei_rel *rel,
                                       const struct ei_rel *input) {
    struct ei_rel *out = ei_resolved(c, EI_REL_VALUES, input);
    struct ei_scope none = {0};
    for (size_t r = 0; r < rel->values.count; r++) {
        struct ei_exprs row = {0};
        if (ei_resolve_list_in(c, &none, rel->values.items[r], &row) != 0)
            return NULL;
        EI_APPEND(c, &out->values, row);
        if (row.count != out->values.items[0].count || row.count == 0)
            return ei_analysis_error(c, "INVALID_INLINE_TABLE.NUM_COLUMNS_MISMATCH",
                                     "Invalid inline table. It expected %zu columns but found %zu "
                                     "columns in row %zu.",
                                     out->values.items[0].count, row.count, r);
    }
    for (size_t i = 0; out->values.count > 0 && i < out->values.items[0].count; i++)
        if (add_column(c, out, i) != 0)
            return NULL;
    return out;
}

/* ---- range ---- */

const struct ei_rel *ei_analyze_range(struct ei_compiler *c, const struct ei_rel *rel,
                                      const struct ei_rel *input) {
    struct ei_rel *out = ei_resolved(c, EI_REL_RANGE, input);
    if (rel->range.step == 0) {
        (void)ei_spark_fail(c->fail, EI_SPARK_FAIL_ILLEGAL, "The step of range() cannot be 0");
        return NULL;
    }
    out->range = rel->range;
    EI_APPEND(c, &out->columns, ei_attribute_new(c, "id", EI_TYPE(LONG), false));
    return out;
}

/* range(end), range(start, end [, step [, partitions]]) */
static const struct ei_rel *range_of(struct ei_compiler *c, struct ei_exprs args) {
    int64_t numbers[] = {0, 0, 1, 1};
    if (args.count < 1 || args.count > 4)
        return ei_analysis_error(c, "WRONG_NUM_ARGS.WITHOUT_SUGGESTION",
                                 "The `range` requires [1, 2, 3, 4] parameters but the actual "
                                 "number is %zu",
                                 args.count);
    for (size_t i = 0; i < args.count; i++) {
        const struct ei_expr *e = args.items[i];
        if (ei_type_is_nested(e->type))
            return ei_analysis_error(c, "UNEXPECTED_INPUT_TYPE",
                                     "The function `range` requires the \"BIGINT\" type, but "
                                     "\"%s\" has a nested type",
                                     e->text);
        if (!ei_type_is_integral(e->type) &&
            (e = ei_cast_to(c, e, EI_TYPE(LONG), EI_CAST_SESSION)) == NULL)
            return NULL;
        const struct ei_expr *value;
        if (ei_evaluate(c, e, &value) != 0)
            return NULL;
        if (value == NULL || ei_fold_integer(c, value, &numbers[args.count == 1 ? 1 : i]) != 0)
            return ei_analysis_error(c, "NON_FOLDABLE_ARGUMENT",
                                     "The arguments of `range` must be constant integers, but "
                                     "\"%s\" is not",
                                     e->text);
    }
    const struct ei_rel range = {.range = {numbers[0], numbers[1], numbers[2], numbers[3]}};
    return ei_analyze_range(c, &range, NULL);
}

/* ---- table functions ---- */

static const struct ei_rel *keywords(struct ei_compiler *c) {
    struct ei_rel *values = ei_rel_new(c, EI_REL_VALUES, NULL);
    struct ei_strings names = ei_strings_of(c, "keyword");
    EI_APPEND(c, &names, "reserved");
    for (const char *p = ei_spark_keywords; *p != '\0'; p += strcspn(p, ","), p += *p == ',') {
        const char *word = ei_arena_strndup(c->arena, p, strcspn(p, ","));
        EI_APPEND(c, &values->values,
                  EI_EXPRS(c, ei_literal_string(c, word), ei_literal_bool(c, false)));
    }
    return ei_analyze(c, ei_rel_alias(c, values, NULL, names));
}

int ei_apply_table_function(struct ei_compiler *c, const struct ei_expr *call,
                            const struct ei_rel *left, bool outer, const struct ei_rel **out) {
    if (call->kind == EI_EXPR_CALL && (call = ei_udf_registered(c, call, true)) == NULL)
        return -1;
    if (call->kind == EI_EXPR_PYTHON) {
        *out = outer ? ei_unsupported(c, "An outer join with a Python table function is not "
                                         "supported")
                     : ei_udtf_call(c, call, left);
        return *out != NULL ? 0 : -1;
    }
    if (call->call.qualifier.count > 0 || !ei_is_builtin(call->call.name))
        return 1;
    const struct ei_expr *generator = ei_analyze_expr(c, left, call);
    if (ei_check_place(c, generator, EI_HAS_AGGREGATE | EI_HAS_WINDOW, "a table function") != 0)
        return -1;
    if ((generator->has & EI_HAS_GENERATOR) == 0)
        return 1;
    *out = ei_generate(c, left != NULL ? left : ei_resolved(c, EI_REL_ONE_ROW, NULL), generator,
                       outer);
    return 0;
}

const struct ei_rel *ei_analyze_table_function(struct ei_compiler *c, const struct ei_rel *rel,
                                               const struct ei_rel *input) {
    struct ei_scope none = {0};
    int rc = ei_apply_table_function(c, rel->call, NULL, false, &input);
    if (rc != 1)
        return rc == 0 ? input : NULL;
    struct ei_expr *call = ei_expr_copy(c, rel->call);
    call->args = (struct ei_exprs){0};
    if (ei_resolve_list_in(c, &none, rel->call->args, &call->args) != 0)
        return NULL;
    if (call->call.qualifier.count == 0 && strcasecmp(call->call.name, "range") == 0)
        return range_of(c, call->args);
    if (call->call.qualifier.count == 0 && strcasecmp(call->call.name, "sql_keywords") == 0 &&
        call->args.count == 0)
        return keywords(c);
    if ((rc = ei_lookup_table_function(c, call, &input)) != 1 ||
        (rc = ei_read_table_changes(c, call, &input)) != 1)
        return rc == 0 ? input : NULL;
    return ei_analysis_error(c, "UNRESOLVABLE_TABLE_VALUED_FUNCTION",
                             "Could not resolve `%s` to a table-valued function", call->call.name);
}
