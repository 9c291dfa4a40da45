/* Copies and the order of values. */
#include "storage/schema/value.h"

#include "foundation/base/mem.h"

#include <math.h>

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

struct ei_value ei_value_map(struct ei_arena *a, struct ei_options pairs) {
    struct ei_value *items = ei_arena_calloc(a, 2 * pairs.count, sizeof *items);
    for (size_t i = 0; i < pairs.count; i++) {
        items[2 * i] = ei_value_string(pairs.items[i].key);
        items[2 * i + 1] = ei_value_string(pairs.items[i].value);
    }
    return ei_value_items(items, 2 * pairs.count);
}

struct ei_value ei_value_copy(struct ei_arena *a, struct ei_value v) {
    if (v.kind == EI_VALUE_BYTES)
        v.bytes = v.count > 0 ? ei_arena_strndup(a, v.bytes, v.count) : "";
    if (v.kind != EI_VALUE_ITEMS)
        return v;
    struct ei_value *items = ei_arena_calloc(a, v.count, sizeof *items);
    for (size_t i = 0; i < v.count; i++)
        items[i] = ei_value_copy(a, v.items[i]);
    return ei_value_items(items, v.count);
}

int ei_value_compare(struct ei_value a, struct ei_value b) {
    size_t common = EI_MIN(a.count, b.count);
    int order = 0;
    if (a.kind != b.kind)
        return ORDER(a.kind, b.kind);
    switch (a.kind) {
    case EI_VALUE_NULL:
        return 0;
    case EI_VALUE_INTEGER:
        return ORDER(a.integer, b.integer);
    case EI_VALUE_REAL:
        return isnan(a.real) || isnan(b.real) ? !isnan(b.real) - !isnan(a.real)
                                              : ORDER(a.real, b.real);
    case EI_VALUE_DECIMAL:
        return ORDER(a.decimal, b.decimal);
    case EI_VALUE_BYTES:
        order = common > 0 ? memcmp(a.bytes, b.bytes, common) : 0;
        break;
    case EI_VALUE_ITEMS:
        for (size_t i = 0; order == 0 && i < common; i++)
            order = ei_value_compare(a.items[i], b.items[i]);
        break;
    }
    return order != 0 ? ORDER(order, 0) : ORDER(a.count, b.count);
}
