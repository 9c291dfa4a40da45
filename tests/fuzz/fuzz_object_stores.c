/* What S3 answers, AWS's configuration files, and the markers of writes. */
#include "foundation/base/mem.h"
#include "storage/files/markers.h"
#include "storage/files/s3.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    char *text = ei_strndup((const char *)data, size);
    json_object_put(ei_s3_parse((const char *)data, size));

    struct ei_cloud c = {0};
    struct ei_aws aws = {&c};
    struct ei_s3_endpoint to = {.region = "us-east-1"};
    (void)ei_aws_profile(&c.arena, "", text, "a", &aws.profile, NULL);
    to.url = ei_aws_endpoint(&aws, "s3");
    (void)ei_s3_bucket_url(&c.arena, &to, "bucket");
    (void)ei_aws_is_own_endpoint(&c.arena, text, "s3", &to.region);
    (void)ei_cloud_time_ms(text);
    (void)ei_cloud_close(&c, 0);

    const struct ei_foreign at = {.uri = "s3://b", .prefix = 6};
    struct json_object *marker =
                           ei_foreign_item(&at, "/t/_eider-0123456789abcdef.committed", 0, 0, ""),
                       *file = ei_foreign_item(&at, text, 0, 0, "");
    struct ei_markers markers = {0};
    (void)ei_markers_add(&markers, marker, text, NULL);
    EI_ASSERT(ei_visibility(&markers, marker, NULL) == EI_HIDDEN_MARKER);
    (void)ei_visibility(&markers, file, NULL);
    ei_markers_release(&markers);
    json_object_put(marker);
    json_object_put(file);
    free(text);
    return 0;
}
