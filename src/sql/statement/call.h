/* What the parsers of both SQL dialects know about the arguments of CALL. */
#ifndef EIDER_STATEMENT_CALL_H
#define EIDER_STATEMENT_CALL_H

#include <stddef.h>

#define EI_PROCEDURE_REGISTER "register_table" /* the only one whose table does not exist yet */

/* The table and the filter are strings of SQL. The table's format gets the other arguments. */
enum ei_argument_role { EI_ARGUMENT_VALUE, EI_ARGUMENT_TABLE, EI_ARGUMENT_FILTER };

/* `name` is NULL for a positional argument. */
enum ei_argument_role ei_argument_role(const char *procedure, const char *name, size_t place);

#endif
