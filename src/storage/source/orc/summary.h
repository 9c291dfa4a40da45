/* The statistics that the ORC writer keeps of a column's values. Zeroed is empty. */
#ifndef EIDER_SOURCE_ORC_SUMMARY_H
#define EIDER_SOURCE_ORC_SUMMARY_H

#include "foundation/base/mem.h"
#include "sql/runtime/files/values.h"
#include "storage/text/orc/format.h"

struct ei_orc_summary {
    uint64_t values;
    uint64_t total; /* bytes of strings, or booleans that are true */
    bool has_null, has_bounds;
    __int128 least, most; /* of timestamps: milliseconds */
    double least_real, most_real, sum;
    struct ei_buf least_text, most_text;
};

static inline void ei_orc_summary_range(struct ei_orc_summary *s, __int128 least, __int128 most) {
    s->least = s->has_bounds ? EI_MIN(s->least, least) : least;
    s->most = s->has_bounds ? EI_MAX(s->most, most) : most;
    s->has_bounds = true;
}
void ei_orc_summary_real(struct ei_orc_summary *s, double value);
void ei_orc_summary_text(struct ei_orc_summary *s, struct ei_chars text);

/* Appends it as a field, adds it to `whole` unless that is NULL, and releases it. */
void ei_orc_summary_put(struct ei_orc_summary *s, enum ei_orc_kind kind, uint8_t scale,
                        struct ei_orc_summary *whole, struct ei_buf *out, uint32_t field);
void ei_orc_summary_release(struct ei_orc_summary *s);

#endif
