/* The statements about the partitions of a metastore's table are CALLs of these procedures. Like an
 * INSERT into such a table, they have the values of PARTITION (...) in commit.options. */
#ifndef EIDER_STATEMENT_PARTITIONS_H
#define EIDER_STATEMENT_PARTITIONS_H

#define EI_ADD_PARTITION "ADD PARTITION"   /* definition.location, if_not_exists */
#define EI_DROP_PARTITION "DROP PARTITION" /* if_exists */
#define EI_REPAIR_TABLE "REPAIR TABLE"     /* value is ADD, DROP or SYNC */
#define EI_SHOW_PARTITIONS "SHOW PARTITIONS"

#endif
