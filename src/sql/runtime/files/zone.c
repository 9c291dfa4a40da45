/* Offsets of time zones: fixed ones by their name, others from TZif files. */
#include "sql/runtime/files/zone.h"
#include "foundation/base/mem.h"
#include "sql/runtime/native/calendar.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define HEADER_BYTES 44
#define CYCLE_YEARS 400 /* the calendar repeats after them */
#define CYCLE_SECONDS (146097LL * 86400)
#define OFFSET_MAX (26 * 3600)
#define CHANGE_MAX (1LL << 40) /* seconds around 1970 */

struct cursor {
    const char *at, *end;
};

static bool take(struct cursor *c, char wanted) {
    bool there = c->at < c->end && *c->at == wanted;
    c->at += there;
    return there;
}

/* -1: there is no digit. */
static int take_number(struct cursor *c, int digits) {
    int n = -1;
    for (; digits > 0 && c->at < c->end && isdigit((unsigned char)*c->at); digits--)
        n = EI_MAX(n, 0) * 10 + (*c->at++ - '0');
    return n;
}

bool ei_zone_fixed(const char *name, size_t len, int32_t *offset) {
    static const char *const PREFIXES[] = {"UTC", "GMT", "UT", "Z"};
    struct cursor c = {name, name + len};
    *offset = 0;
    for (size_t i = 0; i < EI_ARRAY_LEN(PREFIXES) && c.at == name; i++)
        if (len >= strlen(PREFIXES[i]) && memcmp(name, PREFIXES[i], strlen(PREFIXES[i])) == 0)
            c.at += strlen(PREFIXES[i]);
    if (c.at == c.end)
        return len > 0;
    bool west = take(&c, '-');
    if (!west && !take(&c, '+'))
        return false;
    int seconds = 0;
    for (int unit = 3600; unit >= 1 && (unit == 3600 || c.at < c.end); unit /= 60) {
        if (unit < 3600)
            (void)take(&c, ':');
        int n = take_number(&c, 2);
        if (n < 0 || n > 59)
            return false;
        seconds += n * unit;
    }
    *offset = west ? -seconds : seconds;
    return c.at == c.end && seconds <= 18 * 3600;
}

/* ---- the rule at the end of a file: CET-1CEST,M3.5.0,M10.5.0/3 ---- */

struct yearly {
    int month, week, weekday, seconds;
};

static void skip_name(struct cursor *c) {
    bool quoted = take(c, '<');
    while (c->at < c->end && (quoted ? *c->at != '>' : isalpha((unsigned char)*c->at)))
        c->at++;
    (void)take(c, '>');
}

static int take_time(struct cursor *c) {
    bool minus = take(c, '-');
    (void)take(c, '+');
    int seconds = take_number(c, 3) * 3600;
    for (int unit = 60; unit >= 1 && take(c, ':'); unit /= 60)
        seconds += take_number(c, 2) * unit;
    return minus ? -seconds : seconds;
}

static bool take_yearly(struct cursor *c, struct yearly *y) {
    if (!take(c, ',') || !take(c, 'M'))
        return false;
    y->month = take_number(c, 2);
    y->week = take(c, '.') ? take_number(c, 1) : -1;
    y->weekday = take(c, '.') ? take_number(c, 1) : -1;
    y->seconds = take(c, '/') ? take_time(c) : 7200;
    return y->month >= 1 && y->month <= 12 && y->week >= 1 && y->weekday >= 0;
}

static int64_t local_time_of(const struct yearly *y, int64_t year) {
    int64_t first = ei_days_of(year, y->month, 1);
    int64_t weekday = first + 4 - 7 * ei_floor_div(first + 4, 7);
    int64_t day = (y->weekday - weekday + 7) % 7 + 7 * (int64_t)(y->week - 1);
    while (day >= ei_month_days(year, y->month))
        day -= 7;
    return (first + day) * 86400 + y->seconds;
}

static void add_change(struct ei_zone *z, struct ei_zone_change change) {
    if (z->count == 0 || change.at > z->changes[z->count - 1].at)
        z->changes[z->count++] = change;
}

static void add_rule(struct cursor c, struct ei_zone *z) {
    struct yearly begin, end;
    skip_name(&c);
    int32_t winter = -take_time(&c);
    skip_name(&c);
    int32_t summer = c.at < c.end && *c.at != ',' ? -take_time(&c) : winter + 3600;
    if (!take_yearly(&c, &begin) || !take_yearly(&c, &end) || z->count == 0)
        return;
    int64_t first = ei_date_of(z->changes[z->count - 1].at / 86400).year;
    z->changes =
        ei_realloc(z->changes, (z->count + 2 * (size_t)(CYCLE_YEARS + 3)) * sizeof *z->changes);
    for (int64_t year = first; year < first + CYCLE_YEARS + 3; year++) {
        const struct ei_zone_change on = {local_time_of(&begin, year) - winter, summer},
                                    off = {local_time_of(&end, year) - summer, winter};
        add_change(z, on.at < off.at ? on : off);
        add_change(z, on.at < off.at ? off : on);
    }
    z->repeats = true;
}

/* ---- the file ---- */

static uint64_t big_endian(const char *p, size_t bytes) {
    uint64_t n = 0;
    for (size_t i = 0; i < bytes; i++)
        n = n << 8 | (unsigned char)p[i];
    return n;
}

enum { UT_FLAGS, STANDARD_FLAGS, LEAPS, CHANGES, TYPES, LETTERS, COUNTS };

/* The bytes of a header and its data, whose times have `width` bytes; 0: they are not there. */
static size_t block_bytes(const char *data, size_t len, size_t width, uint64_t n[COUNTS]) {
    if (len < HEADER_BYTES || memcmp(data, "TZif", 4) != 0)
        return 0;
    for (size_t i = 0; i < COUNTS; i++)
        n[i] = big_endian(data + 20 + 4 * i, 4);
    uint64_t bytes = HEADER_BYTES + n[CHANGES] * (width + 1) + n[TYPES] * 6 + n[LETTERS] +
                     n[LEAPS] * (width + 4) + n[STANDARD_FLAGS] + n[UT_FLAGS];
    return bytes <= len && n[TYPES] > 0 ? bytes : 0;
}

static int32_t offset_of_type(const char *types, size_t type) {
    int32_t offset = (int32_t)big_endian(types + 6 * type, 4);
    return EI_MAX(EI_MIN(offset, OFFSET_MAX), -OFFSET_MAX);
}

bool ei_zone_parse(const char *data, size_t len, struct ei_zone *out) {
    uint64_t n[COUNTS];
    size_t old = block_bytes(data, len, 4, n);
    size_t bytes = old > 0 ? block_bytes(data + old, len - old, 8, n) : 0;
    if (bytes == 0)
        return false;
    const char *times = data + old + HEADER_BYTES, *kinds = times + 8 * n[CHANGES];
    const char *types = kinds + n[CHANGES];
    *out = (struct ei_zone){.offset = offset_of_type(types, 0),
                            .changes = ei_calloc(n[CHANGES], sizeof *out->changes)};
    for (size_t i = 0; i < n[CHANGES]; i++) {
        int64_t at = (int64_t)big_endian(times + 8 * i, 8);
        size_t type = (unsigned char)kinds[i];
        if (type < n[TYPES] && at > -CHANGE_MAX && at < CHANGE_MAX)
            add_change(out, (struct ei_zone_change){at, offset_of_type(types, type)});
    }
    struct cursor rule = {data + old + bytes, data + len};
    if (take(&rule, '\n'))
        add_rule(rule, out);
    return true;
}

void ei_zone_release(struct ei_zone *z) {
    free(z->changes);
    *z = (struct ei_zone){0};
}

/* ---- offsets ---- */

static int32_t offset_before(const struct ei_zone *z, size_t change) {
    return change == 0 ? z->offset : z->changes[change - 1].offset;
}

static int32_t find_offset(const struct ei_zone *z, int64_t seconds, bool local) {
    size_t low = 0, high = z->count;
    if (z->repeats && seconds > z->changes[high - 1].at)
        seconds -= ((seconds - z->changes[high - 1].at) / CYCLE_SECONDS + 1) * CYCLE_SECONDS;
    while (low < high) {
        size_t middle = (low + high) / 2;
        const struct ei_zone_change *c = &z->changes[middle];
        if (seconds >= c->at + (local ? EI_MAX(c->offset, offset_before(z, middle)) : 0))
            low = middle + 1;
        else
            high = middle;
    }
    return offset_before(z, low);
}

int32_t ei_zone_offset(const struct ei_zone *z, int64_t utc_seconds) {
    return find_offset(z, utc_seconds, false);
}

int32_t ei_zone_local_offset(const struct ei_zone *z, int64_t local_seconds) {
    return find_offset(z, local_seconds, true);
}

static int64_t add_seconds(int64_t micros, int64_t seconds) {
    int64_t sum;
    return __builtin_add_overflow(micros, seconds * 1000000, &sum) ? micros : sum;
}

int64_t ei_zone_local(const struct ei_zone *z, int64_t utc_micros) {
    return add_seconds(utc_micros, ei_zone_offset(z, ei_floor_div(utc_micros, 1000000)));
}

int64_t ei_zone_instant(const struct ei_zone *z, int64_t local_micros) {
    return add_seconds(local_micros, -ei_zone_local_offset(z, ei_floor_div(local_micros, 1000000)));
}

int32_t ei_zone_legacy_offset(const struct ei_zone *z, int64_t utc_seconds) {
    if (utc_seconds >= EI_STANDARD_TIME_SECONDS)
        return ei_zone_offset(z, utc_seconds);
    return EI_MIN(ei_zone_offset(z, ei_days_of(2100, 1, 1) * 86400),
                  ei_zone_offset(z, ei_days_of(2100, 7, 1) * 86400));
}
