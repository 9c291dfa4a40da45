/* Table definitions as entries of the masters' catalog. */
#ifndef EIDER_STATEMENT_ENTRY_H
#define EIDER_STATEMENT_ENTRY_H

#include "foundation/wire/messages.h"
#include "sql/statement/definition.h"

/* Also converts what earlier releases stored. The name has a database, which may be "default", and
 * no catalog. That of a database, a function or a connection lacks the ending of its key. */
struct ei_table_definition *ei_definition_from_entry(struct ei_arena *a,
                                                     const Eider__V1__CatalogEntry *entry);
/* The comment of the entry that it came from, or NULL. */
const char *ei_definition_stored_comment(const struct ei_table_definition *d);
/* Replaces the comment and the definition of an entry whose fields are on the heap. An entry that
 * is sent without a definition, as by INSERT, keeps the one that the masters have. */
void ei_definition_to_entry(const struct ei_table_definition *d, Eider__V1__CatalogEntry *entry);
/* Replaces d->statistics by the size of the table's files, unless that is 0, and the members of the
 * JSON object `figures`, unless that is NULL. It also stores d->cached. */
void ei_definition_set_statistics(struct ei_arena *a, struct ei_table_definition *d,
                                  uint64_t kept_bytes, const char *figures);

#endif
