/* The masters' catalog as an Iceberg REST catalog, without HTTP. A namespace is a database, and
 * only Iceberg tables are visible. Clients read and write data files and manifests themselves; the
 * gateway writes the metadata file, and the masters swap the pointer to it. */
#ifndef EIDER_QUERY_ICEBERG_REST_SERVER_H
#define EIDER_QUERY_ICEBERG_REST_SERVER_H

#include "foundation/base/buf.h"
#include "foundation/base/list.h"
#include "foundation/model/access.h"

struct ei_query_host;

struct ei_iceberg_request {
    const char *user;
    enum ei_access access;
    const char *method, *path; /* decoded, and after /v1/ */
    struct ei_options query;
    struct ei_buf body;
};

/* Returns the HTTP status, and appends the JSON of the answer. It blocks: call it in a work lane.
 */
int ei_iceberg_serve(const struct ei_query_host *h, const struct ei_iceberg_request *request,
                     struct ei_buf *answer);

#endif
