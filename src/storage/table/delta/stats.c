/* Statistics and partition values, from and to their text in the log. */
#include "storage/table/delta/stats.h"

#include "foundation/base/mem.h"
#include "sql/runtime/native/calendar.h"
#include "storage/table/delta/json.h"

#include <float.h>
#include <inttypes.h>
#include <math.h>

#define LAST_CHARACTER "\xF4\x8F\xBF\xBF"
#define OLD_TIE_BREAKER "\xEF\xBF\xBD"
#define USUAL_PREFIX 32
#define EXACT_IN_DOUBLE 1000000000000000

/* ---- which columns ---- */

struct choice {
    const struct ei_delta_definition *table;
    const struct ei_table_scan *scan;
    struct ei_terms named;
    int64_t left; /* of the leading columns; negative: all */
    size_t count;
};

bool ei_delta_has_bounds(const struct ei_field *f) {
    return f->type >= EI_FIELD_BYTE && f->type <= EI_FIELD_STRING;
}

static bool is_named(const struct choice *c, const struct ei_field *f) {
    for (size_t i = 0; i < c->named.count; i++) {
        const struct ei_field *named = ei_schema_at(&c->table->schema, c->named.items[i].path);
        if (named == f || (named != NULL && ei_schema_find(named, f->id) != NULL))
            return true;
    }
    return false;
}

static bool is_chosen(struct choice *c, const struct ei_field *f) {
    if (ei_delta_is_partition(c->table, f))
        return false;
    if (c->scan != NULL)
        return f->type < EI_FIELD_VARIANT && ei_table_scan_needs(c->scan, f->id);
    return c->left != 0 ? c->left-- != 0 : is_named(c, f);
}

/* `bounds` has those of the fields of `counts` that have bounds, in the same order. */
static void choose(struct ei_arena *a, struct choice *c, const struct ei_field *parent,
                   struct ei_field *counts, struct ei_field *bounds) {
    for (size_t i = 0; i < parent->children.count; i++) {
        const struct ei_field *f = &parent->children.items[i];
        struct ei_field bound = {ei_field_physical_name(f), f->type, f->id,
                                 .precision = f->precision, .scale = f->scale},
                        count = {bound.name, f->type, f->id};
        if (f->type == EI_FIELD_STRUCT) {
            choose(a, c, f, &count, &bound);
        } else if (is_chosen(c, f)) {
            count.type = EI_FIELD_LONG;
            bound.metadata = ei_delta_field_key(a, f, EI_DELTA_TYPE_CHANGES);
            c->count++;
        } else {
            continue;
        }
        if (count.type == EI_FIELD_LONG || count.children.count > 0)
            EI_LIST_ADD(a, &counts->children, count);
        if (ei_delta_has_bounds(f) || bound.children.count > 0)
            EI_LIST_ADD(a, &bounds->children, bound);
    }
}

enum { ROWS, TIGHT, NULLS, LOWER, UPPER, MEMBERS }; /* those without fields are left out */

struct ei_delta_stats_type ei_delta_stats_type(struct ei_arena *a,
                                               const struct ei_delta_definition *d,
                                               const struct ei_table_scan *scan) {
    const char *named = ei_property(d->properties, EI_DELTA_STATS_COLUMNS);
    struct choice c = {d, scan, ei_delta_columns_parse(a, named),
                       named != NULL ? 0
                                     : ei_delta_property(d, "delta.dataSkippingNumIndexedCols")};
    struct ei_field members[] = {{"numRecords", EI_FIELD_LONG},
                                 {"tightBounds", EI_FIELD_BOOLEAN},
                                 {"nullCount", EI_FIELD_STRUCT},
                                 {"minValues", EI_FIELD_STRUCT},
                                 {"maxValues", EI_FIELD_STRUCT}};
    for (size_t i = 0; i < d->clustering.count; i++)
        EI_LIST_ADD(a, &c.named, d->clustering.items[i]);
    choose(a, &c, &d->schema, &members[NULLS], &members[LOWER]);
    members[UPPER].children = members[LOWER].children;
    struct ei_delta_stats_type t = {{"stats_parsed", EI_FIELD_STRUCT},
                                    ei_delta_property(d, "delta.dataSkippingStringPrefixLength"),
                                    c.count};
    for (size_t i = 0; i < MEMBERS && (i < NULLS || members[i].children.count > 0); i++)
        EI_LIST_ADD(a, &t.type.children, members[i]);
    return t;
}

/* ---- reading ---- */

int64_t ei_delta_stats_rows(struct ei_value text) {
    struct ei_delta_reader r = {0};
    struct ei_value rows = EI_NULL_VALUE;
    bool more = text.count > 0 && ei_delta_json_begin(&r, text.bytes, text.count) &&
                ei_json_lex_value(&r.lexer) == EI_JSON_OBJECT;
    for (bool first = true; more && ei_json_lex_name(&r.lexer, first); first = false) {
        more = !ei_chars_equal(r.lexer.text, ei_chars_of("numRecords"));
        if (more)
            ei_json_lex_skip(&r.lexer, ei_json_lex_value(&r.lexer));
        else
            rows = ei_delta_json_read(&r, &(struct ei_field){.type = EI_FIELD_LONG});
    }
    ei_buf_release(&r.lexer.unescaped);
    return EI_MAX(ei_delta_number(rows, -1), -1);
}

static struct ei_value with_suffix(struct ei_arena *a, const char *text, size_t len,
                                   const char *suffix) {
    char *joined = memcpy(ei_arena_alloc(a, len + strlen(suffix) + 1), text, len);
    memcpy(joined + len, suffix, strlen(suffix) + 1);
    return ei_value_bytes(joined, len + strlen(suffix));
}

static struct ei_value widen(struct ei_arena *a, const struct ei_field *f, struct ei_value v,
                             int64_t prefix, int direction) {
    bool timestamp = f->type == EI_FIELD_TIMESTAMP || f->type == EI_FIELD_TIMESTAMPTZ;
    if (v.kind == EI_VALUE_NULL || (v.kind == EI_VALUE_REAL && !isfinite(v.real)))
        return EI_NULL_VALUE;
    if (v.kind == EI_VALUE_REAL && f->metadata != NULL) /* it was printed as a float */
        v.real += direction * (fabs(v.real) * FLT_EPSILON + FLT_MIN);
    if (v.kind == EI_VALUE_DECIMAL) /* some writers round it to a double */
        v.decimal += (v.decimal < 0 ? -direction : direction) * (v.decimal / EXACT_IN_DOUBLE);
    if (direction > 0 && timestamp && __builtin_add_overflow(v.integer, 999, &v.integer))
        return EI_NULL_VALUE;
    if (direction < 0 || v.kind != EI_VALUE_BYTES || v.count < EI_MIN(prefix, USUAL_PREFIX))
        return v;
    size_t tail = strlen(OLD_TIE_BREAKER);
    bool old = v.count >= tail && strcmp(v.bytes + v.count - tail, OLD_TIE_BREAKER) == 0;
    return with_suffix(a, v.bytes, v.count - (old ? tail : 0), LAST_CHARACTER);
}

struct reading {
    struct ei_arena *memory;
    int64_t prefix;
    struct ei_stats_list list;
    size_t member, next;
};

static void read_member(struct reading *r, const struct ei_field *f, struct ei_value v) {
    for (size_t i = 0; i < f->children.count; i++)
        read_member(r, &f->children.items[i], i < v.count ? v.items[i] : EI_NULL_VALUE);
    if (f->type == EI_FIELD_STRUCT)
        return;
    if (r->member == NULLS) {
        r->list.items[r->list.count++] =
            (struct ei_column_stats){f->id, ei_delta_number(v, EI_COUNT_UNKNOWN), EI_COUNT_UNKNOWN};
        return;
    }
    while (r->list.items[r->next].field_id != f->id)
        r->next++;
    struct ei_column_stats *s = &r->list.items[r->next++];
    *(r->member == LOWER ? &s->lower : &s->upper) =
        widen(r->memory, f, v, r->prefix, r->member == LOWER ? -1 : 1);
}

struct ei_stats_list ei_delta_stats_read(struct ei_arena *a, const struct ei_delta_stats_type *t,
                                         struct ei_value text) {
    if (t->columns == 0)
        return (struct ei_stats_list){0};
    struct ei_value v = ei_delta_json_parse(a, &t->type, text);
    struct reading r = {a, t->prefix, {ei_arena_alloc(a, t->columns * sizeof *r.list.items)}};
    for (r.member = NULLS; r.member < v.count; r.member++, r.next = 0)
        read_member(&r, &t->type.children.items[r.member], v.items[r.member]);
    return r.list;
}

/* ---- writing ---- */

static struct ei_value cut(struct ei_arena *a, struct ei_value v, int64_t characters, bool upper) {
    size_t len = 0;
    while (len < v.count && ((v.bytes[len] & 0xC0) == 0x80 || characters-- > 0))
        len++;
    if (len == v.count || !upper)
        return ei_value_bytes(v.bytes, len);
    uint8_t next = (uint8_t)v.bytes[len];
    return next < 0xF4 ? with_suffix(a, v.bytes, len, next < 0x7F ? "\x7F" : LAST_CHARACTER)
                       : EI_NULL_VALUE;
}

/* Other readers take NaN for the greatest value, and disagree about years without four digits. */
static struct ei_value bound(struct ei_arena *a, const struct ei_field *f,
                             const struct ei_column_stats *s, int64_t prefix, bool upper) {
    struct ei_value v = upper ? s->upper : s->lower;
    if (v.kind == EI_VALUE_REAL && upper && s->nans != 0)
        return s->nans > 0 ? ei_value_real(NAN) : EI_NULL_VALUE;
    if (v.kind == EI_VALUE_INTEGER && f->type >= EI_FIELD_DATE) {
        int64_t days = ei_floor_div(v.integer, f->type == EI_FIELD_DATE ? 1 : EI_DAY_MICROS);
        return days >= ei_days_of(1, 1, 1) && days <= ei_days_of(9999, 12, 31) ? v : EI_NULL_VALUE;
    }
    return v.kind == EI_VALUE_BYTES ? cut(a, v, prefix, upper) : v;
}

static struct ei_value write_member(struct ei_arena *a, const struct ei_field *f, size_t member,
                                    struct ei_stats_list stats, int64_t prefix) {
    if (f->type == EI_FIELD_STRUCT) {
        struct ei_value *items = ei_arena_calloc(a, f->children.count, sizeof *items);
        for (size_t i = 0; i < f->children.count; i++)
            items[i] = write_member(a, &f->children.items[i], member, stats, prefix);
        return ei_value_items(items, f->children.count);
    }
    for (const struct ei_column_stats *s = stats.items; s < stats.items + stats.count; s++)
        if (s->field_id == f->id && (member != NULLS || s->nulls >= 0))
            return member == NULLS ? ei_value_integer(s->nulls)
                                   : bound(a, f, s, prefix, member == UPPER);
    return EI_NULL_VALUE;
}

struct ei_value ei_delta_stats_write(struct ei_arena *a, const struct ei_delta_stats_type *t,
                                     const struct ei_table_file *f, bool says_tight) {
    struct ei_arena scratch = {0};
    struct ei_value members[MEMBERS] = {ei_value_integer(f->rows),
                                        says_tight ? ei_value_integer(true) : EI_NULL_VALUE};
    if (f->rows < 0)
        return EI_NULL_VALUE;
    for (size_t i = NULLS; i < t->type.children.count; i++)
        members[i] = write_member(&scratch, &t->type.children.items[i], i, f->stats, t->prefix);
    const char *text =
        ei_delta_json_text(a, &t->type, ei_value_items(members, t->type.children.count));
    ei_arena_release(&scratch);
    return ei_value_string(text);
}

/* The bounds keep their text: a parser for JSON would round long decimals. */
struct ei_value ei_delta_stats_loosen(struct ei_arena *a, struct ei_value text, int64_t rows) {
    struct ei_field kept[] = {{"nullCount", EI_FIELD_STRING},
                              {"minValues", EI_FIELD_STRING},
                              {"maxValues", EI_FIELD_STRING}};
    struct ei_value old = ei_delta_json_parse(
        a, &(struct ei_field){.type = EI_FIELD_STRUCT, .children = {kept, EI_ARRAY_LEN(kept)}},
        text);
    struct ei_buf out = {0};
    ei_buf_printf(&out, "{\"numRecords\":%" PRId64 ",\"tightBounds\":false", rows);
    for (size_t i = 0; i < EI_ARRAY_LEN(kept) && old.count > 0; i++)
        if (old.items[i].count > 0 && old.items[i].bytes[0] == '{')
            ei_buf_printf(&out, ",\"%s\":%s", kept[i].name, old.items[i].bytes);
    ei_buf_putc(&out, '}');
    return ei_value_string(ei_arena_adopt(a, ei_buf_steal(&out)));
}

/* ---- partition values ---- */

bool ei_delta_is_local_time(const struct ei_field *type, const char *text) {
    return type->type == EI_FIELD_TIMESTAMPTZ && strpbrk(text + strcspn(text, " T"), "Z+-") == NULL;
}

struct ei_field ei_delta_partition_type(struct ei_arena *a, const struct ei_delta_definition *d) {
    struct ei_field type = {"partitionValues_parsed", EI_FIELD_STRUCT};
    for (size_t i = 0; i < d->spec.count; i++) {
        const struct ei_field *f = ei_schema_find(&d->schema, d->spec.items[i].source_id);
        EI_LIST_ADD(a, &type.children,
                    ((struct ei_field){ei_field_physical_name(f), f->type,
                                       .precision = f->precision, .scale = f->scale}));
    }
    return type;
}

int ei_delta_partition_read(struct ei_arena *a, const struct ei_field *type,
                            const struct ei_delta_file *f, struct ei_table_file *out,
                            struct ei_error *e) {
    struct ei_value *values = ei_arena_calloc(a, type->children.count, sizeof *values);
    out->partition = values;
    for (size_t i = 0; i < type->children.count; i++) {
        const struct ei_field *column = &type->children.items[i];
        struct ei_value text = ei_delta_lookup(f->partition, column->name);
        if (text.count == 0)
            continue;
        if (!ei_value_parse(a, column, text.bytes, text.count, &values[i]))
            return ei_fail(e, EI_INVALID, "the partition value %s='%s' of the file %s is no %s",
                           column->name, text.bytes, f->path.bytes, ei_field_duck_type(a, column));
        if (ei_delta_is_local_time(column, text.bytes))
            out->local_times = true;
    }
    return 0;
}

struct ei_value ei_delta_partition_write(struct ei_arena *a, const struct ei_field *type,
                                         const struct ei_value *values) {
    struct ei_value *pairs = ei_arena_calloc(a, 2 * type->children.count, sizeof *pairs);
    for (size_t i = 0; i < type->children.count; i++) {
        const struct ei_field *column = &type->children.items[i];
        struct ei_buf text = {0};
        ei_value_print(column, values[i], &text);
        if (text.len > 0 && column->type == EI_FIELD_TIMESTAMPTZ) {
            text.data[strcspn(text.data, " ")] = 'T';
            ei_buf_puts(&text, strchr(text.data, '.') != NULL ? "Z" : ".000000Z");
        }
        pairs[2 * i] = ei_value_string(column->name);
        if (text.len > 0)
            pairs[2 * i + 1] = ei_value_copy(a, ei_value_bytes(text.data, text.len));
        ei_buf_release(&text);
    }
    return ei_value_items(pairs, 2 * type->children.count);
}
