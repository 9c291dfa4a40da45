/* Timestamps in time zones, and arithmetic with the calendar, as java.time has them. */
#include "foundation/base/mem.h"
#include "sql/runtime/files/zone.h"
#include "sql/runtime/native/calendar.h"
#include "sql/runtime/native/legacy_time.h"
#include "sql/runtime/native/native.h"

#include <math.h>
#include <string.h>
#include <strings.h>

#define SECOND INT64_C(1000000)
#define YEAR_MIN (-290307)
#define YEAR_MAX 294246
#define MICROS_MAX (INT64_MAX - 2 * EI_DAY_MICROS) /* leaves room for any offset */
#define SEQUENCE_MAX 10000000

static int overflow(struct ei_native_error *e) {
    return ei_native_fail(e, "[DATETIME_OVERFLOW] Datetime operation overflow.");
}

static bool fits(__int128 micros) {
    return micros >= -MICROS_MAX && micros <= MICROS_MAX;
}

bool ei_moment_instant(const struct ei_file_clock *clock, const struct ei_moment_text *m,
                       int64_t *micros) {
    const struct ei_zone *zone = &clock->zone;
    struct ei_zone fixed = {.offset = (int32_t)m->offset};
    if (m->has_offset || (m->zone != NULL && ei_zone_fixed(m->zone, m->zone_len, &fixed.offset)))
        zone = &fixed;
    else if (m->zone != NULL && (zone = clock->find(m->zone, m->zone_len)) == NULL)
        return false;
    int64_t local = m->local;
    if (!m->has_date)
        local += ei_floor_div(ei_zone_local(zone, clock->now_seconds * SECOND), EI_DAY_MICROS) *
                 EI_DAY_MICROS;
    *micros = ei_zone_instant(zone, local);
    return true;
}

/* The instant of a local time, with the offset of `before` if that is one of two. */
static int64_t instant_near(const struct ei_zone *z, int64_t local, int64_t before) {
    int64_t same = local - ei_zone_offset(z, ei_floor_div(before, SECOND)) * SECOND;
    return ei_zone_local(z, same) == local ? same : ei_zone_instant(z, local);
}

/* False: it overflows. */
static bool shift(const struct ei_zone *z, int64_t *at, __int128 months, __int128 days,
                  __int128 micros) {
    if (!fits(*at) || months != (int32_t)months || days != (int32_t)days)
        return false;
    if (months != 0 || days != 0) {
        int64_t local = ei_zone_local(z, *at), day = ei_floor_div(local, EI_DAY_MICROS);
        struct ei_date d = ei_date_of(day);
        int64_t month = d.year * 12 + d.month - 1 + (int64_t)months, year = ei_floor_div(month, 12);
        month -= year * 12 - 1;
        days += ei_days_of(year, month, EI_MIN(d.day, ei_month_days(year, month))) - day;
        if (!fits(local + days * EI_DAY_MICROS))
            return false;
        *at = instant_near(z, (int64_t)(local + days * EI_DAY_MICROS), *at);
    }
    micros += *at;
    *at = (int64_t)micros;
    return fits(micros);
}

/* ---- zones ---- */

static int to_local(const struct ei_native_value *args, size_t count, struct ei_native_result *out,
                    struct ei_native_error *e) {
    out->whole = ei_zone_local(&args[1].clock->zone, args[0].whole);
    return 0;
}

static int to_instant(const struct ei_native_value *args, size_t count,
                      struct ei_native_result *out, struct ei_native_error *e) {
    out->whole = ei_zone_instant(&args[1].clock->zone, args[0].whole);
    return 0;
}

/* shift_time(timestamp, months, days, microseconds, whole days of these count as days, zone) */
static int shift_time(const struct ei_native_value *args, size_t count,
                      struct ei_native_result *out, struct ei_native_error *e) {
    int64_t days = args[4].whole != 0 ? args[3].whole / EI_DAY_MICROS : 0;
    out->whole = args[0].whole;
    return shift(&args[5].clock->zone, &out->whole, args[1].whole, (__int128)args[2].whole + days,
                 args[3].whole - days * EI_DAY_MICROS)
               ? 0
               : overflow(e);
}

/* ---- the hybrid calendar of Spark 2 and Hive ---- */

static int ambiguous(struct ei_native_error *e) {
    return ei_native_fail(
        e, "[FAILED_READ_FILE.NO_HINT] A Parquet file has a date before 1582-10-15 or a timestamp "
           "before 1900, and does not name its calendar. Set datetimeRebaseMode and "
           "int96RebaseMode to LEGACY for files of Spark 2 or Hive, and otherwise to CORRECTED.");
}

/* rebase_date(date, fail instead) */
static int rebase_date(const struct ei_native_value *args, size_t count,
                       struct ei_native_result *out, struct ei_native_error *e) {
    out->whole = ei_days_from_julian(args[0].whole);
    return args[1].whole != 0 && args[0].whole < EI_GREGORIAN_DAYS ? ambiguous(e) : 0;
}

/* rebase_micros(microseconds, fail instead, the writer's zone). For times before 1900,
 * java.util.TimeZone has the zone's latest standard offset, and java.time has its mean time. */
static int rebase_micros(const struct ei_native_value *args, size_t count,
                         struct ei_native_result *out, struct ei_native_error *e) {
    const struct ei_zone *z = &args[2].clock->zone;
    out->whole = args[0].whole;
    if (out->whole >= EI_STANDARD_TIME_SECONDS * SECOND || !fits(out->whole))
        return 0;
    int32_t standard = ei_zone_legacy_offset(z, ei_floor_div(out->whole, SECOND));
    int64_t local = out->whole + standard * SECOND, day = ei_floor_div(local, EI_DAY_MICROS);
    out->whole = ei_zone_instant(z, local + (ei_days_from_julian(day) - day) * EI_DAY_MICROS);
    return args[1].whole != 0 ? ambiguous(e) : 0;
}

/* ---- texts ---- */

/* text_instant(text, tolerant, name of the type, zone) */
static int text_instant(const struct ei_native_value *args, size_t count,
                        struct ei_native_result *out, struct ei_native_error *e) {
    struct ei_moment_text m;
    return ei_moment_cast(args[0].text, args[0].len, &m) &&
                   ei_moment_instant(args[3].clock, &m, &out->whole)
               ? 0
               : ei_native_malformed(args, out, e);
}

static int text_local(const struct ei_native_value *args, size_t count,
                      struct ei_native_result *out, struct ei_native_error *e) {
    struct ei_moment_text m;
    if (!ei_moment_cast(args[0].text, args[0].len, &m) || !m.has_date)
        return ei_native_malformed(args, out, e);
    out->whole = m.local;
    return 0;
}

static int unparsed(const struct ei_native_value *args, struct ei_native_error *e) {
    return ei_native_fail(
        e,
        "[CANNOT_PARSE_TIMESTAMP] Text '%.*s' could not be parsed by the pattern '%.*s'. Use "
        "`try_to_timestamp` to tolerate invalid input string and return NULL instead.",
        (int)EI_MIN(args[0].len, 100), args[0].text, (int)EI_MIN(args[1].len, 100), args[1].text);
}

/* parse_legacy(text, pattern, tolerant, zone) */
static int parse_legacy(const struct ei_native_value *args, size_t count,
                        struct ei_native_result *out, struct ei_native_error *e) {
    const struct ei_legacy_pattern pattern = {args[1].text, args[1].len, false,
                                              args[3].clock->now_seconds / 86400};
    struct ei_moment_text m;
    int rc = ei_legacy_parse(&pattern, args[0].text, args[0].len, &m);
    if (rc < 0)
        return ei_native_fail(
            e,
            "[UNSUPPORTED_FEATURE.EIDER] The time zone in '%.*s' is not supported: write an offset",
            (int)EI_MIN(args[0].len, 100), args[0].text);
    out->null = rc == 0 || !ei_moment_instant(args[3].clock, &m, &out->whole);
    return !out->null || args[2].whole != 0 ? 0 : unparsed(args, e);
}

/* parse_local(text, pattern, tolerant), and parse_instant() with a zone */
static int parse(const struct ei_native_value *args, size_t count, struct ei_native_result *out,
                 struct ei_native_error *e) {
    struct ei_moment_text m = {0};
    ei_buf_append(&out->text, args[1].text, args[1].len);
    out->null =
        !ei_moment_parse(args[0].text, args[0].len, args[1].len > 0 ? out->text.data : "", &m);
    out->whole = m.local;
    if (!out->null && count > 3)
        out->null = !ei_moment_instant(args[3].clock, &m, &out->whole);
    return !out->null || args[2].whole != 0 ? 0 : unparsed(args, e);
}

/* format_instant(timestamp, pattern, zone), and format_legacy() with one more argument */
static int format(const struct ei_native_value *args, size_t count, struct ei_native_result *out,
                  struct ei_native_error *e) {
    if (!fits(args[0].whole))
        return overflow(e);
    struct ei_moment_text m = {.local = ei_zone_local(&args[2].clock->zone, args[0].whole),
                               .zone = args[2].text,
                               .zone_len = args[2].len};
    m.offset = (m.local - args[0].whole) / SECOND;
    const struct ei_legacy_pattern legacy = {args[1].text, args[1].len};
    if (count > 3 ? ei_legacy_format(&legacy, &m, &out->text)
                  : ei_moment_format_in(&m, args[1].text, args[1].len, &out->text))
        return 0;
    return ei_native_fail(e,
                          "[UNSUPPORTED_FEATURE.EIDER] The pattern '%.*s' of dates and times has a "
                          "letter that is not supported",
                          (int)EI_MIN(args[1].len, 100), args[1].text);
}

/* ---- units ---- */

/* The unit of trunc() and date_trunc(); it is looked up again only when it changes. */
static bool unit_to_cut(const struct ei_native_value *v, struct ei_native_result *out,
                        int64_t *months, int64_t *micros) {
    static const char *const SHORT[][2] = {{"yyyy", "year"}, {"yy", "year"}, {"mon", "month"},
                                           {"mm", "month"},  {"dd", "day"},  {"dayofyear", ""}};
    uint64_t key[2] = {0, 0};
    const char *name = v->text;
    size_t len = v->len;
    if (len == 0 || len > sizeof key)
        return false;
    memcpy(key, name, len);
    if (memcmp(key, out->memory, sizeof key) != 0) {
        for (size_t i = 0; i < EI_ARRAY_LEN(SHORT); i++)
            if (strlen(SHORT[i][0]) == len && strncasecmp(SHORT[i][0], name, len) == 0)
                len = strlen(name = SHORT[i][1]);
        (void)ei_time_unit(name, len, months, micros);
        memcpy(out->memory, key, sizeof key);
        out->memory[2] = (uint64_t)*months;
        out->memory[3] = (uint64_t)*micros;
    }
    *months = (int64_t)out->memory[2];
    *micros = (int64_t)out->memory[3];
    return *months + *micros > 0;
}

/* The first day of so many months, or of the week. */
static int64_t first_day(int64_t day, int64_t months) {
    if (months == 0)
        return 7 * ei_floor_div(day + 3, 7) - 3;
    struct ei_date d = ei_date_of(day);
    return ei_days_of(d.year, (d.month - 1) / months * months + 1, 1);
}

static int trunc_date(const struct ei_native_value *args, size_t count,
                      struct ei_native_result *out, struct ei_native_error *e) {
    int64_t months, micros;
    out->null =
        !unit_to_cut(&args[1], out, &months, &micros) || (months == 0 && micros <= EI_DAY_MICROS);
    out->whole = out->null ? 0 : first_day(args[0].whole, months);
    return 0;
}

/* trunc_time(timestamp, unit, zone) */
static int trunc_time(const struct ei_native_value *args, size_t count,
                      struct ei_native_result *out, struct ei_native_error *e) {
    const struct ei_zone *z = &args[2].clock->zone;
    int64_t months, micros, local = ei_zone_local(z, args[0].whole);
    out->null = !unit_to_cut(&args[1], out, &months, &micros);
    if (out->null)
        return 0;
    bool long_unit = months > 0 || micros > EI_DAY_MICROS;
    __int128 cut =
        long_unit ? (__int128)first_day(ei_floor_div(local, EI_DAY_MICROS), months) * EI_DAY_MICROS
                  : (__int128)ei_floor_div(local, micros) * micros;
    if (!fits(cut))
        return overflow(e);
    out->whole =
        long_unit ? ei_zone_instant(z, (int64_t)cut) : instant_near(z, (int64_t)cut, args[0].whole);
    return 0;
}

static int64_t months_from(int64_t start, int64_t end) {
    int64_t first = ei_floor_div(start, EI_DAY_MICROS), last = ei_floor_div(end, EI_DAY_MICROS);
    __int128 time = ((__int128)end - start) - (__int128)(last - first) * EI_DAY_MICROS;
    last += last > first && time < 0 ? -1 : last < first && time > 0;
    struct ei_date a = ei_date_of(first), b = ei_date_of(last);
    return (((b.year - a.year) * 12 + b.month - a.month) * 32 + b.day - a.day) / 32;
}

static int no_unit(const struct ei_native_value *v, struct ei_native_error *e) {
    return ei_native_fail(e, "[INVALID_PARAMETER_VALUE] '%.*s' is not a unit that is allowed here",
                          (int)EI_MIN(v->len, 50), v->text);
}

/* time_diff(unit, start, end) of local times */
static int time_diff(const struct ei_native_value *args, size_t count, struct ei_native_result *out,
                     struct ei_native_error *e) {
    int64_t months, micros;
    if (!ei_time_unit(args[0].text, args[0].len, &months, &micros))
        return no_unit(&args[0], e);
    out->whole = months > 0 ? months_from(args[1].whole, args[2].whole) / months
                            : (int64_t)(((__int128)args[2].whole - args[1].whole) / micros);
    return 0;
}

/* months_apart(later, earlier, rounded, zone), which is months_between() */
static int months_apart(const struct ei_native_value *args, size_t count,
                        struct ei_native_result *out, struct ei_native_error *e) {
    const struct ei_zone *z = &args[3].clock->zone;
    int64_t months = 0, days = 0, seconds = 0;
    bool ends = true;
    for (int i = 0, sign = 1; i < 2; i++, sign = -1) {
        if (!fits(args[i].whole))
            return overflow(e);
        int64_t day = ei_floor_div(ei_zone_local(z, args[i].whole), EI_DAY_MICROS);
        struct ei_date d = ei_date_of(day);
        months += sign * (d.year * 12 + d.month);
        days += sign * d.day;
        seconds += sign * ((args[i].whole - ei_zone_instant(z, day * EI_DAY_MICROS)) / SECOND);
        ends &= d.day == ei_month_days(d.year, d.month);
    }
    out->real = (double)months;
    if (days != 0 && !ends)
        out->real += (double)(days * 86400 + seconds) / (31 * 86400.0);
    if (args[2].whole != 0)
        out->real = floor(out->real * 1e8 + 0.5) / 1e8;
    return 0;
}

/* The microseconds of a unit of TIME. */
static int time_unit(const struct ei_native_value *args, size_t count, struct ei_native_result *out,
                     struct ei_native_error *e) {
    int64_t months;
    (void)ei_time_unit(args[0].text, args[0].len, &months, &out->whole);
    return out->whole > 0 && out->whole < EI_DAY_MICROS ? 0 : no_unit(&args[0], e);
}

static bool bucket_start(const struct ei_native_value *args, int64_t n, int64_t *out) {
    __int128 amount = (__int128)n * args[0].whole;
    __int128 days = args[0].whole >= EI_DAY_MICROS ? amount / EI_DAY_MICROS : 0;
    *out = args[3].whole;
    return args[1].whole != 0
               ? shift(&args[4].clock->zone, out, amount, 0, 0)
               : shift(&args[4].clock->zone, out, 0, days, amount - days * EI_DAY_MICROS);
}

/* time_bucket(size, it is in months, microseconds, origin, zone) */
static int time_bucket(const struct ei_native_value *args, size_t count,
                       struct ei_native_result *out, struct ei_native_error *e) {
    int64_t size = args[0].whole, at = args[2].whole, origin = args[3].whole, distance, next;
    if (size <= 0 || __builtin_sub_overflow(at, origin, &distance))
        return overflow(e);
    int64_t n = ei_floor_div(args[1].whole != 0 ? months_from(origin, at) : distance, size);
    while (bucket_start(args, n + 1, &next) && next <= at)
        n++;
    while (bucket_start(args, n--, &out->whole))
        if (out->whole <= at)
            return 0;
    return overflow(e);
}

/* time_sequence(start, stop, step, zone), all in microseconds */
static int time_sequence(const struct ei_native_value *args, size_t count,
                         struct ei_native_result *out, struct ei_native_error *e) {
    const struct ei_calendar *by = &args[2].calendar;
    int64_t start = args[0].whole, stop = args[1].whole, at = start;
    __int128 step = ((__int128)by->months * 28 + by->days) * EI_DAY_MICROS + by->micros;
    if (start != stop && (step == 0 || (start < stop) != (step > 0) ||
                          ((__int128)stop - start) / step > SEQUENCE_MAX))
        return ei_native_fail(e,
                              "[INVALID_PARAMETER_VALUE] Illegal sequence boundaries, or more than "
                              "%d elements",
                              SEQUENCE_MAX);
    for (__int128 i = 1; step > 0 ? at <= stop : at >= stop; i++) {
        ei_native_add_number(out, at);
        at = start;
        if (start == stop ||
            !shift(&args[3].clock->zone, &at, i * by->months, i * by->days, i * by->micros))
            break;
    }
    return 0;
}

/* ---- fields ---- */

static int out_of_bounds(bool tolerant, struct ei_native_result *out, struct ei_native_error *e) {
    out->null = true;
    return tolerant ? 0
                    : ei_native_fail(e, "[DATETIME_FIELD_OUT_OF_BOUNDS] A field of a date or time "
                                        "is out of its range.");
}

static bool day_of(const struct ei_native_value *args, int64_t *days) {
    int64_t year = args[0].whole, month = args[1].whole, day = args[2].whole;
    if (year < -5877640 || year > 5881579 || month < 1 || month > 12 || day < 1 ||
        day > ei_month_days(year, month))
        return false;
    *days = ei_days_of(year, month, day);
    return true;
}

/* Of hour, minute and the microseconds of the minute, which are at most `most`. */
static bool time_of(const struct ei_native_value *args, int64_t most, int64_t *micros) {
    int64_t hour = args[0].whole, minute = args[1].whole, rest = args[2].whole;
    if (hour < 0 || hour > 23 || minute < 0 || minute > 59 || rest < 0 || rest > most)
        return false;
    *micros = (hour * 60 + minute) * 60 * SECOND + rest;
    return true;
}

static int make_date(const struct ei_native_value *args, size_t count, struct ei_native_result *out,
                     struct ei_native_error *e) {
    return day_of(args, &out->whole) ? 0 : out_of_bounds(args[3].whole != 0, out, e);
}

static int make_time(const struct ei_native_value *args, size_t count, struct ei_native_result *out,
                     struct ei_native_error *e) {
    return time_of(args, 60 * SECOND - 1, &out->whole) ? 0 : out_of_bounds(false, out, e);
}

static int make_timestamp(const struct ei_native_value *args, size_t count,
                          struct ei_native_result *out, struct ei_native_error *e) {
    int64_t days, micros;
    if (args[0].whole < YEAR_MIN || args[0].whole > YEAR_MAX || !day_of(args, &days) ||
        !time_of(args + 3, 60 * SECOND, &micros))
        return out_of_bounds(args[6].whole != 0, out, e);
    out->whole = days * EI_DAY_MICROS + micros;
    return 0;
}

static int time_of_day(const struct ei_native_value *args, size_t count,
                       struct ei_native_result *out, struct ei_native_error *e) {
    out->whole = args[0].whole;
    return out->whole >= 0 && out->whole < EI_DAY_MICROS ? 0 : overflow(e);
}

static int floor_div(const struct ei_native_value *args, size_t count, struct ei_native_result *out,
                     struct ei_native_error *e) {
    out->null = args[1].whole <= 0;
    out->whole = out->null ? 0 : ei_floor_div(args[0].whole, args[1].whole);
    return 0;
}

const struct ei_native EI_NATIVES_ZONE[] = {
    {"eider_local", "t:Tz", to_local},
    {"eider_instant", "T:tz", to_instant},
    {"eider_shift_time", "T:Tlll?z", shift_time},
    {"eider_rebase_date", "D:D?", rebase_date},
    {"eider_rebase_micros", "T:l?z", rebase_micros},
    {"eider_text_instant", "T:s?sz", text_instant},
    {"eider_text_local", "t:s?s", text_local},
    {"eider_parse_instant", "T:ss?z", parse},
    {"eider_parse_local", "t:ss?", parse},
    {"eider_parse_legacy", "T:ss?z", parse_legacy},
    {"eider_format_legacy", "s:Tsz?", format},
    {"eider_format_instant", "s:Tsz", format},
    {"eider_trunc_date", "D:Ds", trunc_date},
    {"eider_trunc_time", "T:Tsz", trunc_time},
    {"eider_time_diff", "l:stt", time_diff},
    {"eider_months_apart", "d:TT?z", months_apart},
    {"eider_time_unit", "l:s", time_unit},
    {"eider_time_bucket", "l:l?llz", time_bucket},
    {"eider_time_sequence", "L:llIz", time_sequence},
    {"eider_make_date", "D:lll?", make_date},
    {"eider_make_time", "c:lll", make_time},
    {"eider_make_timestamp", "t:llllll?", make_timestamp},
    {"eider_time_of_day", "c:l", time_of_day},
    {"eider_floor_div", "l:ll", floor_div},
    {0},
};
