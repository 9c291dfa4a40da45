/* to_avro(): a value in Avro's binary encoding. */
#include "foundation/base/mem.h"
#include "sql/runtime/files/avro.h"
#include "sql/runtime/native/native.h"

#include <stdlib.h>

static void destroy(void *schema) {
    ei_avro_schema_release(schema);
    free(schema);
}

/* write_avro(schema, value) */
static int write_avro(const struct ei_native_value *args, size_t count,
                      struct ei_native_result *out, struct ei_native_error *e) {
    struct ei_avro_node *root = out->state;
    struct ei_error error;
    if (count != 2)
        return ei_native_fail(e, "[INVALID_PARAMETER_VALUE] One value is expected");
    if (root == NULL) {
        out->state = root = ei_calloc(1, sizeof *root);
        out->destroy = destroy;
        if (ei_avro_schema_parse(args[0].text, args[0].len, true, root, &error) != 0)
            return ei_native_fail(e, "[INVALID_PARAMETER_VALUE] The Avro type is wrong: %.300s",
                                  error.text);
    }
    if (ei_avro_put_value(root->wraps ? root->children : root, args[1].type, args[1].vector,
                          args[1].row, &out->text, &error) != 0)
        return ei_native_fail(e, "[INVALID_PARAMETER_VALUE] to_avro() %.300s", error.text);
    return 0;
}

const struct ei_native EI_NATIVES_AVRO[] = {
    {"eider_write_avro", "b:s*", write_avro},
    {0},
};
