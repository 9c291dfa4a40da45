/* Column.withField and dropFields. */
#include "base/mem.h"
#include "spark/internal.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

static struct ei_spark_value name_of(struct ei_spark_reader *r, const char *name) {
    return (struct ei_spark_value){
        .sql = ei_spark_quoted(r, name), .name = name, .constant = name, .type = "VARCHAR"};
}

/* `path` is "a" or "a.b"; without a value the field goes. */
static int update(struct ei_spark_reader *r, const struct ei_spark_value *of, const char *path,
                  const struct ei_spark_value *value, struct ei_spark_value *out) {
    const struct ei_spark_type t = ei_spark_type_read(r->a, of->type);
    const char *dot = strchr(path, '.');
    const char *name = dot == NULL ? path : ei_spark_text(r, "%.*s", (int)(dot - path), path);
    size_t fields = 1, n = 0;
    bool found = false;
    if (t.kind != EI_SPARK_STRUCT || strchr(path, '`') != NULL)
        return ei_spark_fail(r->f, EI_SPARK_FAIL_TYPES, "The field %s of \"%s\" cannot be changed",
                             path, of->name);
    for (const struct ei_spark_type *f = t.child; f != NULL; f = f->next)
        fields++;
    struct ei_spark_value *args = ei_arena_calloc(r->a, 2 * fields, sizeof *args), old;
    for (const struct ei_spark_type *f = t.child; f != NULL; f = f->next) {
        bool it = strcasecmp(f->name, name) == 0;
        args[n] = name_of(r, it ? name : f->name);
        found |= it;
        if (ei_spark_extract(r, of, &args[n], &old) != 0)
            return -1;
        args[n + 1] = it && value != NULL ? *value : old;
        if (it && dot != NULL && update(r, &old, dot + 1, value, &args[n + 1]) != 0)
            return -1;
        n += it && dot == NULL && value == NULL ? 0 : 2;
    }
    args[n] = name_of(r, name);
    if (!found && dot != NULL)
        return ei_spark_extract(r, of, &args[n], out); /* says that there is none */
    if (!found && value != NULL) {
        args[n + 1] = *value;
        n += 2;
    }
    if (ei_spark_call(r, "named_struct", args, n, false, out) != 0)
        return -1;
    out->sql = ei_spark_text(r, "CASE WHEN %s IS NOT NULL THEN %s END", of->sql, out->sql);
    out->nullable = of->nullable;
    return 0;
}

int ei_spark_update_fields(struct ei_spark_reader *r, const struct ei_spark_relation *rel,
                           struct ei_pb m, struct ei_spark_value *out) {
    struct ei_spark_value of, value = {0};
    struct ei_pb_field given;
    bool with = ei_pb_find(m, 3, &given);
    if (ei_spark_value(r, rel, ei_pb_message(m, 1), &of) != 0 ||
        (with && ei_spark_value(r, rel, given.body, &value) != 0) ||
        update(r, &of, ei_spark_string(r, ei_pb_message(m, 2)), with ? &value : NULL, out) != 0)
        return -1;
    out->nested |= of.heavy || of.nested || value.heavy || value.nested;
    out->generates |= of.generates || value.generates;
    out->window |= of.window || value.window;
    out->name = with ? ei_spark_text(r, "update_fields(%s, WithField(%s))", of.name, value.name)
                     : ei_spark_text(r, "update_fields(%s, dropfield())", of.name);
    return 0;
}
