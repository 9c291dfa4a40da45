/* The message MergeIntoTableCommand: df.mergeInto(). */
#include "spark/decode/decode.h"
#include "spark/tree/command.h"

enum { PB_MERGE_SCHEMA_EVOLUTION = 7 };

static int add_assignment(struct ei_compiler *c, struct ei_pb m, struct ei_assignments *out) {
    const struct ei_expr *key = ei_decode_expression(c, ei_pb_message(m, PB_ENTRY_KEY));
    const struct ei_expr *value =
        key != NULL ? ei_decode_expression(c, ei_pb_message(m, PB_ENTRY_VALUE)) : NULL;
    if (value != NULL && key->kind != EI_EXPR_NAME)
        value = ei_unsupported(c, "Only columns and their fields can be assigned to");
    if (value == NULL)
        return -1;
    EI_APPEND(c, out, ((struct ei_assignment){key->ref.parts, value}));
    return 0;
}

int ei_decode_assignments(struct ei_compiler *c, struct ei_pb m, uint32_t field,
                          struct ei_assignments *out) {
    for (struct ei_pb_field f; ei_pb_next(&m, &f);)
        if (f.number == field && add_assignment(c, f.body, out) != 0)
            return -1;
    return 0;
}

static int decode_action(struct ei_compiler *c, struct ei_pb m, struct ei_merge_clause *out) {
    uint64_t type = ei_pb_number(m, PB_ACTION_TYPE, 0);
    struct ei_pb_field f;
    out->deletes = type == PB_ACTION_DELETE;
    out->star = type == PB_ACTION_INSERT_STAR || type == PB_ACTION_UPDATE_STAR;
    if (ei_pb_find(m, PB_ACTION_CONDITION, &f) &&
        (out->condition = ei_decode_expression(c, f.body)) == NULL)
        return -1;
    return ei_decode_assignments(c, m, PB_ACTION_ASSIGNMENTS, &out->assignments);
}

const struct ei_rel *ei_decode_merge(struct ei_compiler *c, struct ei_pb m,
                                     const struct ei_rel *source) {
    struct ei_spark_command *command = ei_arena_calloc(c->arena, 1, sizeof *command);
    struct ei_rel *rel = ei_rel_new(c, EI_REL_COMMAND, NULL);
    rel->command = command;
    command->kind = EI_COMMAND_MERGE;
    command->query = source;
    command->evolves = ei_pb_number(m, PB_MERGE_SCHEMA_EVOLUTION, 0) != 0;
    if (ei_split_name(c, ei_decode_text(c, m, PB_MERGE_TARGET), &command->name) != 0 ||
        (command->value = ei_decode_expression(c, ei_pb_message(m, PB_MERGE_CONDITION))) == NULL)
        return NULL;
    for (struct ei_pb_field f; ei_pb_next(&m, &f);) {
        if (f.number < PB_MERGE_ACTIONS ||
            f.number > PB_MERGE_ACTIONS + EI_WHEN_NOT_MATCHED_BY_SOURCE)
            continue;
        struct ei_merge_clause clause = {.when = f.number - PB_MERGE_ACTIONS};
        if (decode_action(c, ei_pb_message(f.body, PB_EXPRESSION_MERGE_ACTION), &clause) != 0)
            return NULL;
        EI_APPEND(c, &command->clauses, clause);
    }
    return command->clauses.count > 0
               ? rel
               : ei_analysis_error(c, "NO_MERGE_ACTION_SPECIFIED",
                                   "mergeInto() needs whenMatched(), whenNotMatched() or "
                                   "whenNotMatchedBySource()");
}
