/* UPDATE, DELETE, MERGE and TRUNCATE become typed statements, with Spark's
 * types and expressions. Every column is named by its id there. */
#include "spark/commands/open.h"

#include "foundation/base/mem.h"
#include "spark/emit/emit.h"
#include "spark/stored.h"

#include <string.h>
#include <strings.h>

#define SOURCE_NODES_MAX 1000 /* that are looked at; a larger source is materialized */

struct change {
    struct ei_compiler *c;
    struct ei_object *table;
    const struct ei_rel *frame;                  /* the command's `target` */
    const struct ei_rel *target, *source, *both; /* resolved */
    struct ei_attributes columns;                /* of both */
    struct ei_strings names;                     /* their SQL */
    struct ei_statement_merge *merge;
    struct ei_statement *statement;
    bool evolves;
};

/* Returns the names of the columns under this alias. */
static struct ei_strings name_columns(struct change *x, const char *alias,
                                      const struct ei_rel *rel) {
    struct ei_strings names = {0};
    for (size_t i = 0; i < rel->columns.count; i++) {
        const struct ei_attribute *a = &rel->columns.items[i];
        EI_APPEND(x->c, &names, ei_format(x->c, "c%u", a->id));
        EI_APPEND(x->c, &x->columns, *a);
        EI_APPEND(x->c, &x->names, ei_format(x->c, "%s.c%u", alias, a->id));
    }
    return names;
}

static struct ei_statement *add_statement(struct change *x, enum ei_statement_kind kind,
                                          struct ei_spark_deed *deed) {
    return ei_is_open(x->table)
               ? ei_open_statement(x->c, deed, kind, x->table, (struct ei_options){0})
               : ei_deed_add_for(x->c, deed, kind, x->table);
}

/* The table under the aliases and plan ids of a DataFrame, so that df.column finds it. */
static const struct ei_rel *as_frame(struct ei_compiler *c, const struct ei_rel *frame,
                                     const struct ei_rel *table) {
    if (frame->input == NULL)
        return table;
    struct ei_rel *copy = ei_rel_copy(c, frame);
    copy->input = as_frame(c, frame->input, table);
    copy->source = (struct ei_pb){0}; /* never its cache */
    return copy;
}

static int begin(struct change *x, enum ei_statement_kind kind, const char *alias,
                 struct ei_spark_deed *deed) {
    if (x->table == NULL)
        return -1;
    if (x->table->kind != EI_OBJECT_MANAGED)
        return EI_REJECT(x->c, "UNSUPPORTED_FEATURE.TABLE_OPERATION",
                         "The feature is not supported: %s works only on managed tables, and %s "
                         "has a location of its own.",
                         ei_statement_words(kind), ei_object_title(x->c, x->table));
    x->target = ei_read_object(x->c, x->table);
    if (x->target != NULL && x->frame != NULL)
        x->target = ei_analyze(x->c, as_frame(x->c, x->frame, x->target));
    if (x->target != NULL && alias != NULL)
        x->target = ei_analyze(x->c, ei_rel_alias(x->c, x->target, alias, (struct ei_strings){0}));
    if (x->target == NULL)
        return -1;
    if ((x->statement = add_statement(x, kind, deed)) == NULL)
        return -1;
    deed->returns_result = ei_is_delta(x->table);
    x->merge = &x->statement->merge;
    for (size_t i = 0; ei_is_open(x->table) && i < x->target->columns.count; i++)
        EI_APPEND(x->c, &x->statement->definition.columns,
                  (struct ei_table_column){.name = x->target->columns.items[i].name});
    x->merge->alias = "target";
    x->merge->column_aliases = name_columns(x, "target", x->target);
    return 0;
}

static struct ei_when_clause *add_clause(struct change *x, enum ei_dml_side side,
                                         enum ei_dml_effect effect) {
    EI_APPEND(x->c, &x->merge->clauses, ((struct ei_when_clause){.side = side, .effect = effect}));
    return &x->merge->clauses.items[x->merge->clauses.count - 1];
}

static int put_expr(struct change *x, const struct ei_expr *e, const char **sql) {
    if (e != NULL &&
        (e->has & (EI_HAS_AGGREGATE | EI_HAS_WINDOW | EI_HAS_GENERATOR | EI_HAS_ROW_POSITION)) != 0)
        return EI_REJECT(x->c, "UNSUPPORTED_EXPR_FOR_OPERATOR",
                         "UPDATE, DELETE and MERGE cannot contain \"%s\" outside of a subquery.",
                         e->text);
    *sql = e != NULL ? ei_emit_expr_over(x->c, e, x->columns, x->names) : NULL;
    return *sql != NULL ? 0 : -1;
}

/* Both jobs of the statement evaluate it, so it must give the same each time. */
static int put_condition(struct change *x, const struct ei_rel *input,
                         const struct ei_expr *condition, const char **sql) {
    if (condition == NULL)
        return 0;
    const struct ei_expr *e = ei_analyze_expr(x->c, input, condition);
    if (e != NULL && (e->has & EI_HAS_VOLATILE) != 0)
        return EI_REJECT(x->c, "INVALID_NON_DETERMINISTIC_EXPRESSIONS",
                         "The condition \"%s\" must be deterministic.", e->text);
    if (e != NULL && e->type->kind != EI_SPARK_BOOLEAN && e->type->kind != EI_SPARK_NULL)
        return EI_REJECT(x->c, "DATATYPE_MISMATCH.FILTER_NOT_BOOLEAN",
                         "The condition \"%s\" is not a boolean.", e->text);
    if (e != NULL && x->statement->commit.condition == NULL)
        x->statement->commit.condition = e->text;
    return put_expr(x, e, sql);
}

/* ---- assignments ---- */

static struct ei_strings target_path(const struct change *x, const struct ei_assignment *a) {
    struct ei_strings path = a->target, qualifier = x->target->columns.items[0].qualifier;
    for (size_t i = 0; i < qualifier.count; i++)
        if (path.count > 1 && ei_same_name(x->c, path.items[0], qualifier.items[i]))
            path = (struct ei_strings){path.items + 1, path.count - 1};
    return path;
}

/* NULL: the source has no such column or field. */
static const struct ei_spark_type *source_type(const struct change *x, struct ei_strings path) {
    const struct ei_spark_type *type = NULL;
    for (size_t i = 0; i < x->source->columns.count; i++)
        if (ei_same_name(x->c, x->source->columns.items[i].name, path.items[0]))
            type = x->source->columns.items[i].type;
    for (size_t i = 1; type != NULL && i < path.count; i++) {
        type = type->kind == EI_SPARK_STRUCT ? type->child : NULL;
        while (type != NULL && !ei_same_name(x->c, type->name, path.items[i]))
            type = type->next;
    }
    return type;
}

/* Marks the structs that with_field() has made, so that several assignments do not multiply. */
static const char REBUILT[] = "named_struct";

/* Unlike withField(), an assignment makes the structs on its path if they are NULL. */
static const struct ei_expr *with_field(struct ei_compiler *c, const struct ei_expr *whole,
                                        const struct ei_spark_type *type, struct ei_strings path,
                                        const struct ei_expr *value) {
    struct ei_exprs args = {0};
    bool found = false;
    if (path.count == 0)
        return value;
    for (const struct ei_spark_type *f = type->child; type->kind == EI_SPARK_STRUCT && f != NULL;
         f = f->next) {
        const struct ei_expr *name = ei_literal_string(c, f->name);
        const struct ei_expr *field =
            whole->kind == EI_EXPR_CALL && !whole->resolved && whole->call.name == REBUILT
                ? whole->args.items[args.count + 1]
                : ei_expr_call(c, "[]", EI_EXPRS(c, whole, name));
        bool named = ei_same_name(c, f->name, path.items[0]);
        if (named &&
            (field = with_field(c, field, f, (struct ei_strings){path.items + 1, path.count - 1},
                                value)) == NULL)
            return NULL;
        found |= named;
        EI_APPEND(c, &args, name);
        EI_APPEND(c, &args, field);
    }
    return found ? ei_expr_call(c, REBUILT, args)
                 : ei_analysis_error(c, "FIELD_NOT_FOUND", "No such struct field `%s` in \"%s\".",
                                     path.items[0], ei_type_sql_name(c->arena, type));
}

/* t.a, a, or a field such as a.b; the value of the whole column goes into `values`. */
static int assign(struct change *x, const struct ei_assignment *a, const struct ei_expr **values) {
    struct ei_compiler *c = x->c;
    const struct ei_strings path = target_path(x, a);
    int place = ei_need_column(c, x->table, path.items[0]);
    if (place < 0)
        return -1;
    const struct ei_column_definition *column = &x->table->columns.items[place];
    const struct ei_expr *value = a->value;
    if (path.count == 1 && values[place] != NULL)
        return EI_REJECT(c, "DATATYPE_MISMATCH.INVALID_ROW_LEVEL_OPERATION_ASSIGNMENTS",
                         "Multiple assignments for `%s`.", column->name);
    if (path.count > 1) {
        struct ei_column_definition optional = *column;
        const struct ei_expr *whole = values[place];
        optional.not_null = false;
        if (whole == NULL && (size_t)place < x->target->columns.count)
            whole = ei_store_value(
                c, x->target, ei_expr_column(c, &x->target->columns.items[place]), &optional, true);
        else if (whole == NULL)
            whole = ei_literal_null(c, column->type);
        value = whole != NULL
                    ? with_field(c, whole, column->type,
                                 (struct ei_strings){path.items + 1, path.count - 1}, value)
                    : NULL;
    } else if (ei_is_default(value)) {
        value = ei_store_value(c, NULL, NULL, column, false);
    }
    values[place] = value;
    return value != NULL ? 0 : -1;
}

/* The value of each column of the table; NULL where it has none. */
static const struct ei_expr **values_of(struct change *x, struct ei_assignments list, bool star) {
    const struct ei_expr **values =
        ei_arena_calloc(x->c->arena, x->table->columns.count, sizeof *values);
    for (size_t i = 0; i < list.count; i++)
        if (assign(x, &list.items[i], values) != 0)
            return NULL;
    for (size_t i = 0; star && i < x->table->columns.count; i++) {
        if ((x->evolves || ei_is_delta(x->table)) &&
            source_type(x, ei_strings_of(x->c, x->table->columns.items[i].name)) == NULL)
            continue;
        values[i] =
            ei_analyze_expr(x->c, x->source, ei_expr_name(x->c, x->table->columns.items[i].name));
        if (values[i] == NULL)
            return NULL;
    }
    return values;
}

/* An inserted row gets the defaults of the columns that have no value. */
static int put_values(struct change *x, const struct ei_rel *input, struct ei_assignments list,
                      bool star, struct ei_when_clause *w) {
    const struct ei_expr **values = values_of(x, list, star);
    w->by_name = star && !x->evolves && ei_is_delta(x->table);
    for (size_t i = 0; values != NULL && i < x->table->columns.count; i++) {
        const struct ei_column_definition *d = &x->table->columns.items[i];
        const char *sql;
        if (values[i] == NULL && (w->side != EI_DML_ONLY_SOURCE || ei_is_open(x->table)))
            continue;
        if (put_expr(x, ei_store_value(x->c, input, values[i], d, star || ei_is_open(x->table)),
                     &sql) != 0)
            return -1;
        EI_APPEND(x->c, &w->columns, d->name);
        EI_APPEND(x->c, &w->values, sql);
    }
    if (values != NULL && w->by_name && w->values.count == 0)
        return EI_REJECT(x->c, "DELTA_MERGE_UNRESOLVED_EXPRESSION",
                         "MERGE: the source has none of the columns that * needs.");
    return values != NULL ? 0 : -1;
}

/* ---- statements ---- */

int ei_update(struct ei_compiler *c, const struct ei_spark_command *command,
              struct ei_spark_deed *deed) {
    struct change x = {c, ei_need_written_table(c, command->name, "UPDATE"), command->target};
    if (begin(&x, EI_STATEMENT_UPDATE, command->alias, deed) != 0)
        return -1;
    struct ei_when_clause *w = add_clause(&x, EI_DML_ONLY_TARGET, EI_DML_WRITE);
    if (put_values(&x, x.target, command->assignments, false, w) != 0)
        return -1;
    return put_condition(&x, x.target, command->value, &w->condition);
}

static int delete_rows(struct change *x, const char *alias, const struct ei_expr *condition,
                       struct ei_spark_deed *deed) {
    if (begin(x, EI_STATEMENT_DELETE, alias, deed) != 0)
        return -1;
    struct ei_when_clause *w = add_clause(x, EI_DML_ONLY_TARGET, EI_DML_DELETE);
    return put_condition(x, x->target, condition, &w->condition);
}

int ei_delete(struct ei_compiler *c, const struct ei_spark_command *command,
              struct ei_spark_deed *deed) {
    struct change x = {c, ei_need_written_table(c, command->name, "DELETE"), command->target};
    return delete_rows(&x, command->alias, command->value, deed);
}

int ei_truncate(struct ei_compiler *c, const struct ei_spark_command *command,
                struct ei_spark_deed *deed) {
    struct change x = {c, ei_need_written_table(c, command->name, "TRUNCATE TABLE")};
    if (x.table == NULL)
        return -1;
    if (command->partition.count == 0)
        return add_statement(&x, EI_STATEMENT_TRUNCATE, deed) != NULL ? 0 : -1;
    if (x.table->kind == EI_OBJECT_EXTERNAL)
        return EI_REFUSE(
            c,
            "Dropping a partition of the external table %s is not supported, since its partitions "
            "are its directories: remove the directory, or empty it with INSERT OVERWRITE",
            ei_object_title(c, x.table));
    const struct ei_expr *any = NULL;
    for (; command != NULL; command = command->next) {
        for (size_t i = 0; i < command->partition.count; i++)
            if (command->partition.items[i].value == NULL)
                return EI_REJECT(c, "INVALID_SQL_SYNTAX.EMPTY_PARTITION_VALUE",
                                 "The partition key `%s` must have a value.",
                                 command->partition.items[i].target.items[0]);
        const struct ei_expr *one = ei_partition_condition(c, x.table, command->partition);
        if (one == NULL)
            return -1;
        any = any != NULL ? ei_expr_call(c, "or", EI_EXPRS(c, any, one)) : one;
    }
    return delete_rows(&x, NULL, any, deed);
}

static int put_source(struct change *x, const struct ei_rel *source) {
    const char *sql = (x->source = source) != NULL ? ei_emit_query(x->c, source, false) : NULL;
    if (sql == NULL)
        return -1;
    const struct ei_strings names = name_columns(x, "source", source);
    struct ei_buf from = {0};
    ei_buf_printf(&from, "(%s) AS source", sql);
    for (size_t i = 0; i < names.count; i++)
        ei_buf_printf(&from, "%s%s%s", i == 0 ? "(" : ", ", names.items[i],
                      i + 1 == names.count ? ")" : "");
    x->merge->source = ei_keep_text(x->c, &from);
    x->merge->source_alias = "source";
    struct ei_rel *join = ei_rel_new(x->c, EI_REL_JOIN, x->target);
    join->right = source;
    x->both = ei_analyze(x->c, join);
    return x->both != NULL ? 0 : -1;
}

static int put_clause(struct change *x, const struct ei_merge_clause *clause) {
    static const enum ei_dml_side SIDES[] = {EI_DML_BOTH, EI_DML_ONLY_SOURCE, EI_DML_ONLY_TARGET};
    const struct ei_rel *inputs[] = {x->both, x->source, x->target}, *input = inputs[clause->when];
    struct ei_when_clause *w =
        add_clause(x, SIDES[clause->when], clause->deletes ? EI_DML_DELETE : EI_DML_WRITE);
    if (put_condition(x, input, clause->condition, &w->condition) != 0)
        return -1;
    return clause->deletes ? 0 : put_values(x, input, clause->assignments, clause->star, w);
}

/* The table gets the columns and fields of the source that a clause sets. */
static int evolve(struct change *x, const struct ei_spark_command *command) {
    struct ei_compiler *c = x->c;
    x->evolves = command->evolves ||
                 (ei_is_delta(x->table) && ei_open_evolves(c, x->table, command->options));
    if (x->evolves && !ei_is_open(x->table))
        return EI_REFUSE(c, "MERGE WITH SCHEMA EVOLUTION is not supported for this table: create "
                            "it USING delta or iceberg");
    for (size_t k = 0; x->evolves && k < command->clauses.count; k++) {
        const struct ei_merge_clause *clause = &command->clauses.items[k];
        for (size_t i = 0;
             i < (clause->star ? x->source->columns.count : clause->assignments.count); i++) {
            const struct ei_strings path = clause->star
                                               ? ei_strings_of(c, x->source->columns.items[i].name)
                                               : target_path(x, &clause->assignments.items[i]);
            const struct ei_spark_type *type = source_type(x, path);
            if (type != NULL && ei_open_evolve(c, x->table, path, type, x->statement) != 0)
                return -1;
        }
    }
    return 0;
}

/* Could two jobs get different rows? Tables with snapshots stay as they are for a statement. */
static bool may_vary(const struct ei_rel *rel, size_t *budget) {
    const unsigned varying =
        EI_HAS_VOLATILE | EI_HAS_PYTHON | EI_HAS_ROW_POSITION | EI_HAS_SUBQUERY;
    for (; rel != NULL; rel = rel->input) {
        bool varies = (*budget)-- == 0 || rel->kind == EI_REL_LIMIT || rel->kind == EI_REL_TAIL ||
                      rel->kind == EI_REL_CHANCE || rel->kind == EI_REL_PYTHON ||
                      (rel->kind == EI_REL_FILTER && (rel->condition->has & varying) != 0);
        if (rel->kind == EI_REL_SCAN &&
            strncmp(rel->scan.from, "read_table(", strlen("read_table(")) != 0)
            varies |= rel->scan.of_files || strncmp(rel->scan.from, "read_", strlen("read_")) == 0;
        for (size_t i = 0; rel->kind == EI_REL_PROJECT && i < rel->exprs.count; i++)
            varies |= rel->exprs.items[i] != NULL && (rel->exprs.items[i]->has & varying) != 0;
        if (varies || may_vary(rel->right, budget))
            return true;
    }
    return false;
}

/* A source that reads the target is left alone: after a conflict it must be computed again. */
static void choose_materialization(struct change *x, size_t first_source) {
    const struct ei_object *o = x->table;
    const struct ei_spark_sources all = x->c->sources;
    const char *marks = ei_property(o->properties, ei_is_delta(o) ? "delta.enableDeletionVectors"
                                                                  : "write.merge.mode");
    bool once = marks != NULL && strcasecmp(marks, ei_is_delta(o) ? "true" : "merge-on-read") == 0;
    for (size_t i = 0; i < x->merge->clauses.count; i++)
        once &= x->merge->clauses.items[i].side != EI_DML_ONLY_TARGET;
    for (size_t i = first_source; i < all.count; i++)
        once |= strcmp(all.items[i].name, o->key) == 0 ||
                (o->location != NULL && strcmp(all.items[i].name, o->location) == 0);
    if (ei_is_open(o) && !once && may_vary(x->source, &(size_t){SOURCE_NODES_MAX}))
        ei_property_set(x->c->arena, &x->statement->commit.options, EI_MATERIALIZE_SOURCE, "true");
}

int ei_merge_into(struct ei_compiler *c, const struct ei_spark_command *command,
                  struct ei_spark_deed *deed) {
    struct change x = {c, ei_need_written_table(c, command->name, "MERGE"), command->target};
    if (x.table != NULL && (command->value == NULL || command->clauses.count == 0))
        return EI_REJECT(c, "NO_MERGE_ACTION_SPECIFIED",
                         "MERGE needs a condition and a WHEN clause.");
    if (begin(&x, EI_STATEMENT_MERGE, command->alias, deed) != 0)
        return -1;
    size_t first_source = c->sources.count;
    bool failed = put_source(&x, ei_analyze(c, command->query)) != 0 ||
                  put_condition(&x, x.both, command->value, &x.merge->on) != 0 ||
                  evolve(&x, command) != 0;
    for (size_t i = 0; !failed && i < command->clauses.count; i++)
        failed = put_clause(&x, &command->clauses.items[i]) != 0;
    if (!failed)
        choose_materialization(&x, first_source);
    return failed ? -1 : 0;
}

static const char *same_partition(struct change *x) {
    struct ei_buf sql = {0};
    ei_buf_puts(&sql, "EXISTS (SELECT 1 FROM " EI_MERGE_SOURCE " AS fresh WHERE true");
    for (size_t i = 0; i < x->table->partition_by.count; i++) {
        int place = ei_column_place(x->c, x->table->columns, x->table->partition_by.items[i]);
        EI_ASSERT(x->names.items != NULL);
        if (place >= 0)
            ei_buf_printf(&sql, " AND fresh.c%u IS NOT DISTINCT FROM %s",
                          x->source->columns.items[place].id, x->names.items[place]);
    }
    ei_buf_putc(&sql, ')');
    return ei_keep_text(x->c, &sql);
}

/* A MERGE that matches nothing, so only the files with replaced rows are rewritten. */
int ei_replace_rows(struct ei_compiler *c, struct ei_object *o, const struct ei_expr *condition,
                    const struct ei_rel *rows, struct ei_spark_deed *deed) {
    struct change x = {c, o};
    for (size_t i = 0; i < o->partition_by.count; i++)
        if (ei_need_column(c, o, o->partition_by.items[i]) < 0)
            return -1;
    if (begin(&x, EI_STATEMENT_MERGE, NULL, deed) != 0 || put_source(&x, rows) != 0)
        return -1;
    x.merge->on = "false";
    struct ei_when_clause *w = add_clause(&x, EI_DML_ONLY_TARGET, EI_DML_DELETE);
    if (condition == NULL)
        w->condition = same_partition(&x);
    else if (put_condition(&x, x.target, condition, &w->condition) != 0)
        return -1;
    w = add_clause(&x, EI_DML_ONLY_SOURCE, EI_DML_WRITE);
    w->values = (struct ei_strings){x.names.items + x.target->columns.count, rows->columns.count};
    return 0;
}
