/* Time zones for readers and writers, which convert values without DuckDB. */
#ifndef EIDER_SPARK_FILES_ZONE_H
#define EIDER_SPARK_FILES_ZONE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct ei_zone_change {
    int64_t at;     /* seconds since 1970 */
    int32_t offset; /* from then on, in seconds east of Greenwich */
};
struct ei_zone {
    int32_t offset;                 /* before the first change */
    struct ei_zone_change *changes; /* owned; ascending */
    size_t count;
    bool repeats; /* the last 400 years of changes go on for ever */
};

/* "Z", "UTC", "+05:30", "GMT-8" and the like. */
bool ei_zone_fixed(const char *name, size_t len, int32_t *offset);
/* From a file of the time zone database (RFC 8536). */
bool ei_zone_parse(const char *data, size_t len, struct ei_zone *out);
void ei_zone_release(struct ei_zone *z);

int32_t ei_zone_offset(const struct ei_zone *z, int64_t utc_seconds);
/* That of java.util.TimeZone, which has the zone's latest standard offset before 1900. */
int32_t ei_zone_legacy_offset(const struct ei_zone *z, int64_t utc_seconds);
/* As in Java, a time that is skipped or repeated has the offset from before the change. */
int32_t ei_zone_local_offset(const struct ei_zone *z, int64_t local_seconds);

/* The same for microseconds, which stay as they are where they would overflow. */
int64_t ei_zone_local(const struct ei_zone *z, int64_t utc_micros);
int64_t ei_zone_instant(const struct ei_zone *z, int64_t local_micros);

/* What pure code needs to know about time. */
struct ei_file_clock {
    struct ei_zone zone;                                         /* borrowed */
    const struct ei_zone *(*find)(const char *name, size_t len); /* NULL: there is no such zone */
    int64_t now_seconds;                                         /* a time alone is one of today */
};

#endif
