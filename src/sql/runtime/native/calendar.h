/* Days and moments of the Gregorian calendar, counted from 1970. */
#ifndef EIDER_SPARK_NATIVE_CALENDAR_H
#define EIDER_SPARK_NATIVE_CALENDAR_H

#include <stdint.h>

#define EI_DAY_MICROS 86400000000LL
#define EI_GREGORIAN_DAYS (-141427)                 /* 1582-10-15 */
#define EI_STANDARD_TIME_SECONDS (-25567 * 86400LL) /* 1900-01-01 */

struct ei_date {
    int64_t year, month, day; /* month and day from 1 */
};

static inline int64_t ei_floor_div(int64_t a, int64_t b) {
    return a / b - (a % b != 0 && (a < 0) != (b < 0));
}

static inline struct ei_date ei_date_of(int64_t days) {
    days += 719468; /* from 0000-03-01 */
    int64_t era = ei_floor_div(days, 146097), day = days - era * 146097;
    int64_t year = (day - day / 1460 + day / 36524 - day / 146096) / 365;
    day -= 365 * year + year / 4 - year / 100;
    int64_t month = (5 * day + 2) / 153;
    day -= (153 * month + 2) / 5 - 1;
    month += month < 10 ? 3 : -9;
    return (struct ei_date){year + era * 400 + (month <= 2), month, day};
}

static inline int64_t ei_days_of(int64_t year, int64_t month, int64_t day) {
    year -= month <= 2;
    int64_t era = ei_floor_div(year, 400), of_era = year - era * 400;
    int64_t of_year = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1;
    return era * 146097 + of_era * 365 + of_era / 4 - of_era / 100 + of_year - 719468;
}

static inline int64_t ei_month_days(int64_t year, int64_t month) {
    return ei_days_of(year + month / 12, month % 12 + 1, 1) - ei_days_of(year, month, 1);
}

/* The Gregorian day with the same year, month and day. A February 29 that it lacks is March 1. */
static inline int64_t ei_days_from_julian(int64_t days) {
    if (days >= EI_GREGORIAN_DAYS)
        return days;
    days += 719470; /* from 0000-03-01 in the Julian calendar */
    int64_t year = ei_floor_div(4 * days + 3, 1461);
    return ei_days_of(year, 3, 1) + days - ei_floor_div(1461 * year, 4);
}

#endif
