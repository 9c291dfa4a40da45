/* A statement's filters, whose constants are SQL, as a typed predicate. */
#ifndef EIDER_SOURCE_FILTER_PREDICATE_H
#define EIDER_SOURCE_FILTER_PREDICATE_H

#include "storage/schema/predicate.h"
#include "storage/source/source.h"

/* The AND of request->filters. `fields` has one for each column of the request, or NULL for a
 * column that is not to be used. A filter is translated exactly, or becomes UNKNOWN. */
struct ei_predicate ei_filters_predicate(struct ei_arena *a, const struct ei_scan_request *request,
                                         const struct ei_field *const *fields);

#endif
