/* The grammar of the statements about partitions, which is Hive's. */
#include "sql/statement/parser.h"
#include "sql/statement/partitions.h"

/* table [(ADD | DROP | SYNC) PARTITIONS] */
void ei_rule_repair(struct ei_sql_parser *p, struct ei_statement *s) {
    s->table = ei_lex_table(p);
    s->call.procedure = EI_REPAIR_TABLE;
    s->value = ei_lex_takes(p, "ADD PARTITIONS")    ? "ADD"
               : ei_lex_takes(p, "DROP PARTITIONS") ? "DROP"
               : ei_lex_takes(p, "SYNC PARTITIONS") ? "SYNC"
                                                    : "ADD";
}

void ei_rule_show_partitions(struct ei_sql_parser *p, struct ei_statement *s) {
    s->table = ei_lex_table(p);
    s->call.procedure = EI_SHOW_PARTITIONS;
}

/* ADD [IF NOT EXISTS] PARTITION (column = value, ...) [LOCATION 'path'] | DROP [IF EXISTS]
 * PARTITION (...) */
bool ei_rule_partition_clause(struct ei_sql_parser *p, struct ei_statement *s) {
    bool adds = ei_lex_sees(p, "ADD");
    bool optional = ei_lex_takes(p, "ADD IF NOT EXISTS PARTITION (") ||
                    ei_lex_takes(p, "DROP IF EXISTS PARTITION (");
    if (!optional && !ei_lex_takes(p, "ADD PARTITION (") && !ei_lex_takes(p, "DROP PARTITION ("))
        return false;
    s->kind = EI_STATEMENT_CALL;
    s->call.procedure = adds ? EI_ADD_PARTITION : EI_DROP_PARTITION;
    s->if_exists = s->if_not_exists = optional;
    do {
        struct ei_option pair = {ei_lex_name(p, "a partition column")};
        ei_lex_needs(p, "=");
        pair.value = ei_lex_value(p, "a value");
        EI_LIST_ADD(p->arena, &s->commit.options, pair);
    } while (ei_lex_takes(p, ","));
    ei_lex_needs(p, ")");
    if (adds && ei_lex_takes(p, "LOCATION"))
        s->definition.location = ei_lex_string(p, "a path in quotes");
    return true;
}
