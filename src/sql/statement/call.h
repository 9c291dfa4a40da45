/* What the parsers of both SQL dialects know about the arguments of CALL. */
#ifndef EIDER_STATEMENT_CALL_H
#define EIDER_STATEMENT_CALL_H

#include <stddef.h>

/* The table of these two does not exist yet. */
#define EI_PROCEDURE_REGISTER "register_table"
#define EI_PROCEDURE_SNAPSHOT "snapshot"
#define EI_PROCEDURE_ADD_FILES "add_files"

/* The tables and the filter are strings of SQL. The table's format gets the other arguments. */
enum ei_argument_role {
    EI_ARGUMENT_VALUE,
    EI_ARGUMENT_TABLE,
    EI_ARGUMENT_SOURCE,
    EI_ARGUMENT_FILTER
};

/* `name` is NULL for a positional argument. */
enum ei_argument_role ei_argument_role(const char *procedure, const char *name, size_t place);

#endif
