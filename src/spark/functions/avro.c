/* from_avro() and to_avro(): single values in Avro's binary encoding, as in Kafka's records. */
#include "spark/functions/function.h"
#include "spark/settings/options.h"
#include "sql/runtime/files/avro.h"

#include <string.h>
#include <strings.h>

static const char *constant(struct ei_binding *b, size_t at) {
    const char *text = ei_constant_string(b->c, b->args[at]);
    if (text == NULL)
        (void)EI_MISMATCH(b, "TYPE_CHECK_FAILURE_WITH_HINT",
                          "The Avro schema must be a constant string");
    return text;
}

static int parse(struct ei_binding *b, const char *json, struct ei_avro_node *out) {
    struct ei_error e;
    if (ei_avro_schema_parse(json, strlen(json), true, out, &e) == 0)
        return 0;
    return e.code == EI_INVALID
               ? ei_call_error(b, "INVALID_PARAMETER_VALUE", "The Avro type is wrong: %s", e.text)
               : EI_REFUSE(b, "%s() does not support this Avro type: %s", b->name, e.text);
}

/* ---- from_avro ---- */

static int read_options(struct ei_binding *b, const char **schema, bool *permissive) {
    struct ei_strings pairs = {0};
    if (ei_kind(b->args[2]) != EI_SPARK_NULL && ei_constant_options(b, b->args[2], &pairs) != 0)
        return -1;
    for (size_t i = 0; i < pairs.count; i += 2) {
        const char *key = pairs.items[i], *value = pairs.items[i + 1];
        if (strcasecmp(key, "avroSchema") == 0)
            *schema = value;
        else if (strcasecmp(key, "mode") == 0 && strcasecmp(value, "DROPMALFORMED") == 0)
            return ei_call_error(b, "PARSE_MODE_UNSUPPORTED",
                                 "The mode must be PERMISSIVE or FAILFAST");
        else if (strcasecmp(key, "mode") == 0)
            *permissive = strcasecmp(value, "FAILFAST") != 0;
        else if (ei_spark_option_check(EI_FILE_AVRO, false, key, value, b->c->fail) < 0)
            return -1;
    }
    return 0;
}

static int resolve_read(struct ei_binding *b) {
    struct ei_compiler *c = b->c;
    const char *writer = constant(b, 1), *reader = writer;
    struct ei_avro_node root = {0};
    bool permissive = false;
    int rc =
        writer == NULL || read_options(b, &reader, &permissive) != 0 ? -1 : parse(b, reader, &root);
    if (rc == 0) {
        const struct ei_avro_node *value = root.wraps ? root.children : &root;
        struct ei_spark_type t = ei_avro_spark_type(c->arena, value);
        if (t.kind == EI_SPARK_UNKNOWN)
            rc = EI_REFUSE(b, "The Avro schema is nested too deeply");
        b->type = ei_type_keep(c->arena, t);
        b->type = permissive ? ei_type_as_nullable(c->arena, b->type) : b->type;
    }
    ei_avro_schema_release(&root);
    if (rc != 0)
        return -1;
    b->args = EI_EXPRS(c, b->args[0], ei_literal_string(c, writer), ei_literal_string(c, reader),
                       ei_literal_string(c, permissive ? "PERMISSIVE" : "FAILFAST"))
                  .items;
    b->count = 4;
    return 0;
}

static int resolve_schema_of(struct ei_binding *b) {
    b->args = EI_EXPRS(b->c, b->args[0], b->args[0], b->args[1]).items;
    if (resolve_read(b) != 0)
        return -1;
    return ei_rewrite(b, ei_literal_string(b->c, ei_type_sql_name(b->c->arena, b->type)));
}

/* ---- to_avro ---- */

static int resolve_write(struct ei_binding *b) {
    struct ei_avro_node root = {0};
    struct ei_buf own = {0};
    bool given = ei_kind(b->args[1]) != EI_SPARK_NULL;
    bool known = given || ei_avro_put_schema(b->args[0]->type, b->args[0]->nullable,
                                             EI_AVRO_RECORD_NAME, "", &own);
    const char *schema = given ? constant(b, 1) : ei_keep_text(b->c, &own);
    if (!known)
        return EI_REFUSE(b, "Avro has no type for %s",
                         ei_type_sql_name(b->c->arena, b->args[0]->type));
    int rc = schema != NULL ? parse(b, schema, &root) : -1;
    ei_avro_schema_release(&root);
    if (rc != 0)
        return -1;
    b->nullable = b->args[0]->nullable;
    b->args = EI_EXPRS(b->c, b->args[0], ei_literal_string(b->c, schema)).items;
    b->count = 2;
    return 0;
}

const struct ei_function EI_FN_AVRO[] = {
    {"from_avro", "exact binary, any, any=null", NULL, "eider_read_avro($*)", FN_NULLABLE, NULL,
     resolve_read},
    {"schema_of_avro", "any, any=null", NULL, NULL, 0, NULL, resolve_schema_of},
    {"to_avro", "any, any=null", "binary", "eider_write_avro($2, $1)", 0, NULL, resolve_write},
    {0},
};
