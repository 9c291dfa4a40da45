/* The API of AWS Glue. */
#include "sql/query/catalog/metastore/metastore.h"

#include "foundation/base/mem.h"
#include "sql/catalog/documents.h"
#include "storage/connector/pairs.h"

#include <stdlib.h>

static const char *endpoint_of(const struct ei_external *x) {
    const char *given = ei_external_setting(x, "glue.endpoint", getenv("AWS_ENDPOINT_URL_GLUE"));
    if ((given = ei_catalog_path(x->arena, given != NULL ? given : getenv("AWS_ENDPOINT_URL"))) !=
        NULL)
        return ei_arena_printf(x->arena, "%s/", given);
    const char *region = ei_external_region(x);
    return ei_arena_printf(x->arena, "https://glue.%s.amazonaws.com%s/", region,
                           strncmp(region, "cn-", 3) == 0 ? ".cn" : "");
}

/* A record that was read has members that Glue does not take back. */
static void keep_only(struct ei_external *x, json_object *request, const char *member,
                      const char *names) {
    json_object *kept = ei_external_object(x);
    EI_DOC_MEMBERS(m, request, member)
        if (ei_word_in(m.key, names))
            ei_doc_set(kept, m.key, json_object_get(m.val));
    if (ei_doc_get(request, member) != NULL)
        ei_doc_set(request, member, json_object_get(kept));
}

/* A batch reports its failures in a successful answer. */
static int check_batch(json_object *reply, struct ei_error *e) {
    EI_DOC_EACH(failure, reply, "Errors")
        if (!ei_doc_is(failure, "ErrorDetail.ErrorCode", "AlreadyExistsException"))
            return ei_fail(e, EI_IO, "Glue has refused a partition: %.400s",
                           ei_doc_text(failure, "ErrorDetail.ErrorMessage"));
    return 0;
}

int ei_glue_call(struct ei_external *x, const char *operation, json_object *request,
                 json_object **reply, struct ei_error *e) {
    static const struct {
        const char *exception;
        enum ei_code code;
    } CODES[] = {
        {"EntityNotFoundException", EI_NOT_FOUND},     {"AlreadyExistsException", EI_EXISTS},
        {"ConcurrentModificationException", EI_STALE}, {"VersionMismatchException", EI_STALE},
        {"AccessDeniedException", EI_DENIED},          {"OperationTimeoutException", EI_IO}};
    if (strcmp(operation, "UpdateTable") == 0) {
        ei_doc_set_optional(request, "VersionId", ei_doc_text(request, "TableInput.VersionId"));
        ei_doc_set_flag(request, "SkipArchive", !ei_external_is(x, "glue.skip-archive", "false"));
        ei_doc_set(request, "Name", NULL);
    }
    ei_doc_set(request, "Hive", NULL);
    ei_doc_set_optional(request, "CatalogId", ei_external_setting(x, "glue.id", NULL));
    keep_only(x, request, "TableInput",
              "Name Description Owner Retention StorageDescriptor PartitionKeys ViewOriginalText "
              "ViewExpandedText TableType Parameters TargetTable");
    keep_only(
        x, request, "DatabaseInput",
        "Name Description LocationUri Parameters CreateTableDefaultPermissions TargetDatabase");
    struct ei_external_request r = {"POST", endpoint_of(x), ei_external_json(request),
                                    ei_arena_printf(x->arena, "AWSGlue.%s", operation),
                                    strncmp(operation, "Get", 3) != 0};
    int rc = ei_external_send(x, &r, e);
    *reply = r.reply;
    if (rc == 0)
        return check_batch(r.reply, e);
    e->code = r.status == 404 ? EI_INVALID : e->code;
    for (size_t i = 0; i < EI_ARRAY_LEN(CODES); i++)
        if (strstr(ei_doc_text(r.reply, "__type"), CODES[i].exception) != NULL) {
            e->code = CODES[i].code;
            return e->code == EI_IO && r.changes ? 1 : -1;
        }
    return rc;
}
