/* Values from and to text. */
#include "foundation/base/mem.h"
#include "sql/runtime/native/calendar.h"
#include "storage/schema/schema.h"

#include <ctype.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define TEXT_MAX 400 /* of anything but a string; a double without an exponent fits */
#define DAY_SECONDS 86400
#define UUID_BYTES 16

static __int128 power_of_ten(int n) {
    __int128 result = 1;
    while (n-- > 0)
        result *= 10;
    return result;
}

static int fraction_digits(const struct ei_field *type) {
    return type->type == EI_FIELD_TIMESTAMP_NS || type->type == EI_FIELD_TIMESTAMPTZ_NS ? 9 : 6;
}

/* ---- parsing ---- */

static bool take(const char **at, const char *word) {
    size_t n = strlen(word);
    bool found = strncmp(*at, word, n) == 0;
    *at += found ? n : 0;
    return found;
}

static int take_sign(const char **at) {
    return !take(at, "+") && take(at, "-") ? -1 : 1;
}

static bool take_number(const char **at, int max_digits, int64_t max, int64_t *out) {
    int n = 0;
    for (*out = 0; n < max_digits && isdigit((unsigned char)**at); n++)
        *out = *out * 10 + (*(*at)++ - '0');
    return n > 0 && *out <= max;
}

static bool parse_scaled(const char *at, int precision, int scale, __int128 *out) {
    int sign = take_sign(&at);
    size_t whole = strspn(at, "0123456789");
    const char *end = at + whole;
    size_t fraction = take(&end, ".") ? strspn(end, "0123456789") : 0;
    const char *rest = end += fraction;
    int64_t exponent = 0;
    if (take(&rest, "e") || take(&rest, "E")) {
        int direction = take_sign(&rest);
        if (!take_number(&rest, 3, TEXT_MAX, &exponent))
            return false;
        exponent *= direction;
    }
    const __int128 full = power_of_ten(precision - 1);
    *out = 0;
    for (int64_t left = (int64_t)whole + exponent + scale; left > 0 || at < end; left--) {
        at += at < end && *at == '.';
        int digit = at < end ? *at++ - '0' : 0;
        if (left > 0 ? *out >= full : digit != 0)
            return false;
        *out = left > 0 ? *out * 10 + digit : *out;
    }
    *out *= sign;
    return *rest == '\0' && whole + fraction > 0;
}

static bool take_date(const char **at, int64_t *days) {
    int64_t sign = take_sign(at), year, month, day;
    if (!take_number(at, 7, 5800000, &year) || !take(at, "-") || !take_number(at, 2, 12, &month) ||
        !take(at, "-") || !take_number(at, 2, 31, &day) || month == 0 || day == 0)
        return false;
    year = take(at, " (BC)") ? 1 - year : sign * year;
    *days = ei_days_of(year, month, day);
    return day <= ei_month_days(year, month);
}

/* In units of 10^-digits seconds. It also reads an offset, which may lack the colons. */
static bool take_time(const char **at, int digits, int64_t *out) {
    int64_t part;
    if (!take_number(at, 2, 24, out))
        return false;
    for (int i = 0; i < 2; i++) {
        part = 0;
        if ((take(at, ":") || isdigit((unsigned char)**at)) && !take_number(at, 2, 59, &part))
            return false;
        *out = *out * 60 + part;
    }
    bool fraction = take(at, ".");
    for (int i = 0; i < digits; i++)
        *out = *out * 10 + (fraction && take_number(at, 1, 9, &part) ? part : 0);
    *at += fraction ? strspn(*at, "0") : 0;
    return true;
}

static bool parse_timestamp(const char *at, int digits, int64_t *out) {
    int64_t days, time = 0, offset = 0, sign = 0;
    if (!take_date(&at, &days) ||
        ((take(&at, " ") || take(&at, "T")) && !take_time(&at, digits, &time)))
        return false;
    if (!take(&at, "Z") && (*at == '+' || *at == '-')) {
        sign = take_sign(&at);
        if (!take_time(&at, digits, &offset))
            return false;
    }
    __int128 total = power_of_ten(digits) * DAY_SECONDS * days + (time - sign * offset);
    *out = (int64_t)total;
    return *at == '\0' && *out == total;
}

static bool parse_uuid(struct ei_arena *a, const char *at, struct ei_value *out) {
    char *bytes = ei_arena_calloc(a, UUID_BYTES + 1, 1);
    for (size_t i = 0; i < UUID_BYTES; i++, at += 2) {
        at += *at == '-';
        if (!isxdigit((unsigned char)at[0]) || !isxdigit((unsigned char)at[1]))
            return false;
        bytes[i] = (char)strtol((char[]){at[0], at[1], '\0'}, NULL, 16);
    }
    *out = ei_value_bytes(bytes, UUID_BYTES);
    return *at == '\0';
}

static bool parse(struct ei_arena *a, const struct ei_field *type, const char *at,
                  struct ei_value *out) {
    __int128 wide = 0;
    char *end;
    bool ok;
    *out = ei_value_integer(0);
    switch (type->type) {
    case EI_FIELD_BOOLEAN:
        out->integer = strcasecmp(at, "true") == 0;
        return out->integer || strcasecmp(at, "false") == 0;
    case EI_FIELD_BYTE ... EI_FIELD_LONG:
        ok = parse_scaled(at, 19, 0, &wide);
        out->integer = (int64_t)wide;
        wide >>= (8 << (type->type - EI_FIELD_BYTE)) - 1;
        return ok && (wide == 0 || wide == -1);
    case EI_FIELD_FLOAT:
    case EI_FIELD_DOUBLE:
        *out = ei_value_real(type->type == EI_FIELD_FLOAT ? (double)strtof(at, &end)
                                                          : strtod(at, &end));
        return *end == '\0';
    case EI_FIELD_DECIMAL:
        ok = parse_scaled(at, type->precision, type->scale, &wide);
        *out = ei_value_decimal(wide);
        return ok;
    case EI_FIELD_DATE:
        return take_date(&at, &out->integer) && *at == '\0';
    case EI_FIELD_TIME:
        return take_time(&at, 6, &out->integer) && *at == '\0';
    case EI_FIELD_TIMESTAMP ... EI_FIELD_TIMESTAMPTZ_NS:
        return parse_timestamp(at, fraction_digits(type), &out->integer);
    case EI_FIELD_UUID:
        return parse_uuid(a, at, out);
    default:
        return false;
    }
}

bool ei_value_parse(struct ei_arena *a, const struct ei_field *type, const char *text, size_t len,
                    struct ei_value *out) {
    char copy[TEXT_MAX];
    if (ei_field_value_kind(type) == EI_VALUE_BYTES && type->type != EI_FIELD_UUID) {
        *out = ei_value_copy(a, ei_value_bytes(text, len));
        return true;
    }
    if (len > 0 && len < sizeof copy && memchr(text, '\0', len) == NULL) {
        memcpy(copy, text, len);
        copy[len] = '\0';
        if (parse(a, type, copy, out))
            return true;
    }
    *out = EI_NULL_VALUE;
    return false;
}

/* ---- printing ---- */

static void put_decimal(__int128 n, int scale, struct ei_buf *out) {
    char digits[48];
    int count = 0;
    ei_buf_puts(out, n < 0 ? "-" : "");
    for (; (n != 0 || count <= scale) && count < (int)sizeof digits; n /= 10)
        digits[count++] = (char)('0' + (n < 0 ? -(n % 10) : n % 10));
    while (count > 0) {
        if (count == scale)
            ei_buf_putc(out, '.');
        ei_buf_putc(out, digits[--count]);
    }
}

static void put_real(double x, bool narrow, struct ei_buf *out) {
    char text[32];
    if (!isfinite(x)) {
        ei_buf_puts(out, isnan(x) ? "NaN" : x < 0 ? "-Infinity" : "Infinity");
        return;
    }
    for (int digits = narrow ? 6 : 15; digits <= 17; digits++) {
        (void)snprintf(text, sizeof text, "%.*g", digits, x);
        if ((narrow ? (double)strtof(text, NULL) : strtod(text, NULL)) == x)
            break;
    }
    ei_buf_printf(out, "%s%s", text, strpbrk(text, ".e") == NULL ? ".0" : "");
}

static void put_date(int64_t days, struct ei_buf *out) {
    struct ei_date d = ei_date_of((int32_t)days);
    ei_buf_printf(out, "%.4d-%02d-%02d", (int)d.year, (int)d.month, (int)d.day);
}

static void put_time(int64_t time, int digits, struct ei_buf *out) {
    int64_t unit = (int64_t)power_of_ten(digits), s = time / unit;
    ei_buf_printf(out, "%02d:%02d:%02d", (int)(s / 3600), (int)(s / 60 % 60), (int)(s % 60));
    if (time % unit != 0)
        ei_buf_printf(out, ".%0*" PRId64, digits, time % unit);
}

void ei_value_print(const struct ei_field *type, struct ei_value v, struct ei_buf *out) {
    int64_t day = DAY_SECONDS * (int64_t)power_of_ten(fraction_digits(type));
    ei_buf_puts(out, "");
    switch (v.kind == ei_field_value_kind(type) ? type->type : EI_FIELD_VOID) {
    case EI_FIELD_BOOLEAN:
        ei_buf_puts(out, v.integer ? "true" : "false");
        break;
    case EI_FIELD_BYTE ... EI_FIELD_LONG:
        ei_buf_printf(out, "%" PRId64, v.integer);
        break;
    case EI_FIELD_FLOAT:
    case EI_FIELD_DOUBLE:
        put_real(v.real, type->type == EI_FIELD_FLOAT, out);
        break;
    case EI_FIELD_DECIMAL:
        put_decimal(v.decimal, type->scale, out);
        break;
    case EI_FIELD_DATE:
        put_date(v.integer, out);
        break;
    case EI_FIELD_TIME:
        put_time(v.integer, 6, out);
        break;
    case EI_FIELD_TIMESTAMP ... EI_FIELD_TIMESTAMPTZ_NS:
        put_date(ei_floor_div(v.integer, day), out);
        ei_buf_putc(out, ' ');
        put_time((v.integer % day + day) % day, fraction_digits(type), out);
        break;
    case EI_FIELD_UUID:
        for (size_t i = 0; i < v.count; i++)
            ei_buf_printf(out, "%s%02x", i >= 4 && i <= 10 && i % 2 == 0 ? "-" : "",
                          (uint8_t)v.bytes[i]);
        break;
    default:
        if (v.kind == EI_VALUE_BYTES && v.count > 0)
            ei_buf_append(out, v.bytes, v.count);
    }
}

/* ---- SQL ---- */

static void put_items(const struct ei_field *type, struct ei_value v, struct ei_buf *out) {
    bool list = type->type == EI_FIELD_LIST, map = type->type == EI_FIELD_MAP;
    ei_buf_puts(out, list ? "[" : map ? "MAP {" : "{");
    for (size_t i = 0; i < v.count; i++) {
        const struct ei_field *child = &type->children.items[i % type->children.count];
        ei_buf_puts(out, i == 0 ? "" : map && i % 2 == 1 ? ": " : ", ");
        if (!list && !map) {
            ei_buf_sql_string(out, child->name);
            ei_buf_puts(out, ": ");
        }
        ei_value_sql(child, v.items[i], out);
    }
    ei_buf_putc(out, list ? ']' : '}');
}

static void put_primitive(const struct ei_field *type, struct ei_value v, struct ei_buf *out) {
    struct ei_buf text = {0};
    bool binary = type->type == EI_FIELD_BINARY || type->type == EI_FIELD_FIXED;
    ei_value_print(type, v, &text);
    if (type->type == EI_FIELD_TIMESTAMPTZ || type->type == EI_FIELD_TIMESTAMPTZ_NS)
        ei_buf_puts(&text, "+00");
    if (text.len > 0 && (binary || strlen(text.data) != text.len)) {
        ei_buf_puts(out, binary ? "(unhex('" : "decode(unhex('");
        for (size_t i = 0; i < text.len; i++)
            ei_buf_printf(out, "%02x", (uint8_t)text.data[i]);
        ei_buf_puts(out, "'))");
    } else {
        ei_buf_sql_string(out, text.len > 0 ? text.data : "");
    }
    ei_buf_release(&text);
}

void ei_value_sql(const struct ei_field *type, struct ei_value v, struct ei_buf *out) {
    ei_buf_puts(out, "CAST(");
    if (v.kind == EI_VALUE_NULL || (v.kind == EI_VALUE_ITEMS && type->children.count == 0))
        ei_buf_puts(out, "NULL");
    else if (v.kind == EI_VALUE_ITEMS)
        put_items(type, v, out);
    else
        put_primitive(type, v, out);
    ei_buf_puts(out, " AS ");
    ei_field_put_duck_type(type, out);
    ei_buf_putc(out, ')');
}
