/* Protocol versions and table features. */
#include "storage/table/delta/definition.h"

#include "foundation/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#define LISTING_READER 3 /* these versions list their features; older ones imply them */
#define LISTING_WRITER 7

static const struct {
    const char *name;
    int reader, writer;
    const char *property;
} FEATURES[] = {
#define X(identifier, name, reader, writer, property) {name, reader, writer, property},
    EI_DELTA_FEATURES(X)
#undef X
};

enum ei_delta_feature ei_delta_feature_named(const char *name) {
    enum ei_delta_feature f = 0;
    while (f < EI_FEATURE_UNKNOWN && (name == NULL || strcasecmp(FEATURES[f].name, name) != 0))
        f++;
    return f;
}

const char *ei_delta_feature_property(enum ei_delta_feature feature) {
    return FEATURES[feature].property;
}

bool ei_delta_enabled(const struct ei_delta_definition *d, enum ei_delta_feature feature) {
    return (d->features >> feature & 1) != 0 &&
           ei_delta_property_is(d->properties, FEATURES[feature].property, "true");
}

static uint64_t listed(struct ei_value names) {
    uint64_t features = 0;
    for (size_t i = 0; i < names.count; i++)
        features |= UINT64_C(1) << ei_delta_feature_named(ei_delta_text(names.items[i]));
    return features & ~EI_DELTA_FEATURE(UNKNOWN);
}

uint64_t ei_delta_features_of(const struct ei_delta_protocol *p) {
    uint64_t features = listed(p->reader_features) | listed(p->writer_features);
    for (size_t f = 0; f < EI_FEATURE_UNKNOWN && p->writer.integer < LISTING_WRITER; f++)
        if (FEATURES[f].reader <= p->reader.integer && FEATURES[f].writer <= p->writer.integer)
            features |= UINT64_C(1) << f;
    return features;
}

static struct ei_strings names_of(struct ei_arena *a, uint64_t features, int least_reader) {
    struct ei_strings names = {0};
    for (size_t f = 0; f < EI_FEATURE_UNKNOWN; f++)
        if ((features >> f & 1) != 0 && FEATURES[f].reader >= least_reader)
            EI_LIST_ADD(a, &names, FEATURES[f].name);
    return names;
}

static int by_text(const void *a, const void *b) {
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

struct ei_strings ei_delta_feature_names(struct ei_arena *a, const struct ei_delta_protocol *p) {
    struct ei_strings names = ei_delta_strings(a, p->writer_features);
    if (names.count == 0)
        return names_of(a, ei_delta_features_of(p), 1);
    qsort(names.items, names.count, sizeof *names.items, by_text);
    return names;
}

struct ei_delta_protocol ei_delta_protocol_for(struct ei_arena *a, uint64_t features) {
    struct ei_delta_protocol p = {ei_value_integer(1), ei_value_integer(1)};
    for (size_t f = 0; f < EI_FEATURE_UNKNOWN; f++)
        if ((features >> f & 1) != 0) {
            p.reader.integer = EI_MAX(p.reader.integer, FEATURES[f].reader);
            p.writer.integer = EI_MAX(p.writer.integer, FEATURES[f].writer);
        }
    if (ei_delta_features_of(&p) == features)
        return p;
    p.writer.integer = LISTING_WRITER;
    p.writer_features = ei_delta_list(a, names_of(a, features, 1));
    if (p.reader.integer == LISTING_READER)
        p.reader_features = ei_delta_list(a, names_of(a, features, 2));
    return p;
}

int ei_delta_protocol_check(const char *table, const struct ei_delta_protocol *p, bool writing,
                            struct ei_error *e) {
    struct ei_value names = writing ? p->writer_features : p->reader_features;
    int64_t version = (writing ? p->writer : p->reader).integer;
    struct ei_buf lacking = {0};
    for (size_t i = 0; i < names.count; i++) {
        const char *name = ei_delta_text(names.items[i]);
        if (name != NULL && ei_delta_feature_named(name) == EI_FEATURE_UNKNOWN)
            ei_buf_printf(&lacking, "%s %s", lacking.len > 0 ? " and" : "table feature", name);
    }
    if (lacking.len == 0 && version > (writing ? LISTING_WRITER : LISTING_READER))
        ei_buf_printf(&lacking, "%s version %" PRId64, writing ? "writer" : "reader", version);
    if (lacking.len == 0)
        return 0;
    (void)ei_fail_as(e, EI_UNSUPPORTED,
                     writing ? EI_CONDITION_DELTA_UNWRITABLE : EI_CONDITION_DELTA_UNREADABLE,
                     "cannot %s the Delta table %s: Eider lacks its %s", writing ? "write" : "read",
                     table, lacking.data);
    ei_buf_release(&lacking);
    return -1;
}

static uint64_t needed_by_field(struct ei_arena *a, const struct ei_field *f) {
    static const struct {
        const char *key;
        uint64_t feature;
    } KEYS[] = {{EI_DELTA_INVARIANT, EI_DELTA_FEATURE(INVARIANTS)},
                {EI_DELTA_GENERATION, EI_DELTA_FEATURE(GENERATED)},
                {EI_DELTA_IDENTITY "start", EI_DELTA_FEATURE(IDENTITY)},
                {EI_DELTA_TYPE_CHANGES, EI_DELTA_FEATURE(WIDENING)},
                {EI_DELTA_DEFAULT, EI_DELTA_FEATURE(DEFAULTS)}};
    uint64_t needed = f->type == EI_FIELD_TIMESTAMP ? EI_DELTA_FEATURE(NTZ)
                      : f->type == EI_FIELD_VARIANT ? EI_DELTA_FEATURE(VARIANT)
                                                    : 0;
    for (size_t i = 0; i < EI_ARRAY_LEN(KEYS); i++)
        needed |= ei_delta_field_key(a, f, KEYS[i].key) != NULL ? KEYS[i].feature : 0;
    for (size_t i = 0; i < f->children.count; i++) {
        needed |= needed_by_field(a, &f->children.items[i]);
        if (f->type == EI_FIELD_STRUCT && f->children.items[i].required)
            needed |= EI_DELTA_FEATURE(INVARIANTS);
    }
    return needed;
}

uint64_t ei_delta_features_needed(struct ei_arena *a, const struct ei_delta_definition *d) {
    uint64_t needed = needed_by_field(a, &d->schema);
    for (size_t f = 0; f < EI_FEATURE_UNKNOWN; f++)
        if (FEATURES[f].property != NULL &&
            ei_delta_property_is(d->properties, FEATURES[f].property, "true"))
            needed |= UINT64_C(1) << f;
    for (size_t i = 0; i < d->properties.count; i++)
        if (strncmp(d->properties.items[i].key, EI_DELTA_CONSTRAINT, strlen(EI_DELTA_CONSTRAINT)) ==
            0)
            needed |= EI_DELTA_FEATURE(CONSTRAINTS);
    if (ei_delta_property(d, EI_DELTA_MAPPING_MODE) > 0)
        needed |= EI_DELTA_FEATURE(MAPPING);
    if (ei_delta_property_is(d->properties, "delta.checkpointPolicy", "v2"))
        needed |= EI_DELTA_FEATURE(V2_CHECKPOINT);
    if (d->clustered)
        needed |= EI_DELTA_FEATURE(CLUSTERING);
    if ((needed | d->features) & (EI_DELTA_FEATURE(CLUSTERING) | EI_DELTA_FEATURE(ROW_TRACKING)))
        needed |= EI_DELTA_FEATURE(DOMAINS);
    if (((needed | d->features) & EI_DELTA_FEATURE(SHREDDING)) != 0)
        needed |= EI_DELTA_FEATURE(VARIANT);
    /* A preview stands in for the feature before it in the list. */
    uint64_t previews = EI_DELTA_FEATURE(WIDENING_PREVIEW) | EI_DELTA_FEATURE(VARIANT_PREVIEW) |
                        EI_DELTA_FEATURE(SHREDDING_PREVIEW);
    return needed & ~((d->features & previews) >> 1);
}
