/* groupBy(), and GROUP BY of SQL. */
#include "base/mem.h"
#include "spark/internal.h"

#include <stdlib.h>
#include <string.h>

static const char *group_text(struct ei_spark_reader *r, const struct ei_spark_relation *keys,
                              uint64_t kind) {
    struct ei_buf b = {0};
    for (size_t i = 0; i < keys->count; i++)
        ei_buf_printf(&b, "%s%s", i == 0 ? "" : ", ", keys->columns[i].sql);
    const char *text = NULL;
    if (keys->count > 0)
        text = kind == 1 ? ei_spark_text(r, "%s", b.data)
                         : ei_spark_text(r, "%s (%s)", kind == 2 ? "ROLLUP" : "CUBE", b.data);
    ei_buf_release(&b);
    return text;
}

static int aggregate_once(struct ei_spark_reader *r, struct ei_pb m, struct ei_spark_relation *rel,
                          uint64_t kind, bool *again) {
    struct ei_spark_relation keys = {0}, values = {0};
    bool aggregate = false, any = false;
    int rc = ei_spark_list(r, rel, m, 3, &keys, &aggregate, again);
    for (size_t i = 0; rc == 0 && i < keys.count; i++)
        keys.columns[i].nullable |= kind > 1;
    if (rc == 0 && aggregate)
        rc = ei_spark_fail(r->f, EI_SPARK_FAIL_GROUPS, "An aggregate function in groupBy()");
    r->keys = rc == 0 ? group_text(r, &keys, 1) : NULL;
    if (rc == 0)
        rc = ei_spark_list(r, rel, m, 4, &values, &any, again);
    r->keys = NULL;
    if (rc == 0 && !any && values.count > 0)
        rc = ei_spark_fail(r->f, EI_SPARK_FAIL_GROUPS,
                           "\"%s\" in agg() is not an aggregate function", values.columns[0].name);
    if (rc == 0 && !*again) {
        rel->group = group_text(r, &keys, kind);
        size_t capacity = keys.count;
        for (size_t i = 0; i < values.count; i++) {
            values.columns[i].plain = false;
            EI_GROW(keys.columns, keys.count, capacity);
            keys.columns[keys.count++] = values.columns[i];
        }
        for (size_t i = 0; i < keys.count; i++)
            keys.columns[i].plain = false; /* only what is grouped by can be said here */
        ei_spark_keep(r, rel, &keys);
        rel->grouped = true;
        rel->order_count = rel->hidden_count = 0;
    }
    free(keys.columns);
    free(values.columns);
    return rc;
}

/* GROUP BY 1, or an alias of the list, or anything else. */
static int sql_key(struct ei_spark_reader *r, const struct ei_spark_relation *rel, struct ei_pb m,
                   const struct ei_spark_relation *values, struct ei_buf *keys) {
    struct ei_spark_value v;
    struct ei_pb_field place;
    const char *sql = NULL;
    if (ei_pb_find(ei_pb_message(m, 1), 6, &place)) {
        if (place.value < 1 || place.value > values->count)
            return ei_spark_fail(r->f, EI_SPARK_FAIL_GROUPS,
                                 "GROUP BY position %llu is not in the list",
                                 (unsigned long long)place.value);
        sql = values->columns[place.value - 1].sql;
    } else if (ei_spark_value(r, rel, m, &v) == 0) {
        sql = v.sql;
    } else if (r->f->condition != EI_SPARK_FAIL_COLUMN ||
               ei_spark_attribute(r, values,
                                  ei_spark_string(r, ei_pb_message(ei_pb_message(m, 2), 1)), 0,
                                  false, &v) != 0) {
        return -1;
    } else {
        sql = v.sql;
    }
    ei_buf_printf(keys, "%s%s", keys->len == 0 ? "" : ", ", sql);
    return 0;
}

static int having(struct ei_spark_reader *r, struct ei_pb condition,
                  struct ei_spark_relation *rel) {
    struct ei_spark_value v;
    rel->seeks_hidden = true;
    int rc = ei_spark_value(r, rel, condition, &v);
    rel->seeks_hidden = false;
    if (rc == 0)
        rel->group = ei_spark_text(r, "%s HAVING %s", rel->group, v.sql);
    return rc;
}

/* GROUP BY ALL: what is no aggregate in the list. */
static int all_keys(struct ei_spark_reader *r, const struct ei_spark_relation *rel, struct ei_pb m,
                    struct ei_buf *keys) {
    struct ei_pb_field f;
    struct ei_spark_value v;
    while (ei_pb_next(&m, &f)) {
        if (f.number != 4)
            continue;
        if (ei_spark_value(r, rel, f.body, &v) != 0)
            return -1;
        if (!v.aggregate && v.constant == NULL)
            ei_buf_printf(keys, "%s%s", keys->len == 0 ? "" : ", ", v.sql);
    }
    return 0;
}

/* GROUPING SETS: `places` has where each key begins and ends in the list of keys. A client can
 * write this field too, so a set may name a key that is not there: false. */
static bool put_sets(struct ei_pb m, const struct ei_buf *keys, const size_t *places, size_t count,
                     struct ei_buf *out) {
    struct ei_pb_field set, place;
    ei_buf_puts(out, "GROUPING SETS (");
    for (size_t n = 0; ei_pb_next(&m, &set);) {
        if (set.number != EI_SQL_SETS)
            continue;
        ei_buf_puts(out, n++ == 0 ? "(" : ", (");
        for (size_t k = 0; ei_pb_next(&set.body, &place); k++) {
            if (place.value < 1 || place.value > count)
                return false;
            const size_t *at = places + 2 * (place.value - 1);
            ei_buf_puts(out, k == 0 ? "" : ", ");
            ei_buf_append(out, keys->data + at[0], at[1] - at[0]);
        }
        ei_buf_putc(out, ')');
    }
    ei_buf_putc(out, ')');
    return true;
}

static int sql_keys(struct ei_spark_reader *r, struct ei_pb m, const struct ei_spark_relation *rel,
                    const struct ei_spark_relation *values, uint64_t kind, const char **group) {
    struct ei_buf keys = {0}, sets = {0};
    struct ei_pb_field f;
    size_t *places = ei_arena_calloc(r->a, ei_pb_len(m) + 2, sizeof *places), n = 0;
    int rc = ei_pb_find(m, EI_SQL_ALL, &f) ? all_keys(r, rel, m, &keys) : 0;
    for (struct ei_pb rest = m; rc == 0 && ei_pb_next(&rest, &f);)
        if (f.number == 3) {
            places[n++] = keys.len + (keys.len > 0 ? 2 : 0);
            rc = sql_key(r, rel, f.body, values, &keys);
            places[n++] = keys.len;
        }
    const char *list = keys.len > 0 ? keys.data : "()";
    if (rc == 0 && ei_pb_find(m, EI_SQL_SETS, &f)) {
        if (!put_sets(m, &keys, places, n / 2, &sets))
            rc = ei_spark_fail(r->f, EI_SPARK_FAIL_GROUPS, "A grouping set names no key");
        *group = ei_spark_text(r, "%s", sets.data);
    } else if (rc == 0) {
        *group = kind == 1 ? ei_spark_text(r, "%s", list)
                           : ei_spark_text(r, "%s (%s)", kind == 2 ? "ROLLUP" : "CUBE", list);
    }
    ei_buf_release(&keys);
    ei_buf_release(&sets);
    return rc;
}

/* SELECT list FROM ... GROUP BY keys HAVING condition: the list is all that comes out. */
static int sql_aggregate(struct ei_spark_reader *r, struct ei_pb m, struct ei_spark_relation *rel,
                         uint64_t kind) {
    struct ei_spark_relation values = {0};
    struct ei_pb_field f;
    const char *group = NULL;
    bool again = false, sets = kind > 1 || ei_pb_find(m, EI_SQL_SETS, &f);
    ei_spark_wrap(r, rel); /* so all is plain */
    int rc = ei_spark_list(r, rel, m, 4, &values, NULL, &again);
    struct ei_spark_scope *scope = r->scope;
    r->scope = NULL; /* a key is an item of the list rather than a column around the subquery */
    if (rc == 0)
        rc = sql_keys(r, m, rel, &values, kind, &group);
    r->scope = scope;
    if (rc == 0) {
        for (size_t i = 0; i < values.count; i++) {
            values.columns[i].plain = false;
            values.columns[i].nullable |= sets;
        }
        rel->hidden = rel->columns;
        rel->hidden_count = rel->count;
        ei_spark_keep(r, rel, &values);
        rel->grouped = true;
        rel->order_count = 0;
        rel->group = group;
    }
    if (rc == 0 && ei_pb_find(m, EI_SQL_HAVING, &f))
        rc = having(r, f.body, rel);
    free(values.columns);
    return rc;
}

int ei_spark_aggregate(struct ei_spark_reader *r, struct ei_pb m, struct ei_spark_relation *rel) {
    uint64_t kind = ei_pb_number(m, 2, 1);
    if (kind < 1 || kind > 3) {
        rel->twin_count = 0;
        return ei_spark_pivot(r, m, rel);
    }
    if (ei_pb_number(m, EI_SQL_LIST, 0) != 0)
        return sql_aggregate(r, m, rel, kind);
    if (rel->grouped || rel->limited || rel->distinct)
        ei_spark_wrap(r, rel);
    bool again = false;
    if (aggregate_once(r, m, rel, kind, &again) != 0)
        return -1;
    if (!again)
        return 0;
    again = false;
    ei_spark_wrap(r, rel);
    return aggregate_once(r, m, rel, kind, &again);
}
