/* The properties of Delta tables: their types, defaults and checks. */
#include "storage/table/delta/definition.h"

#include "foundation/base/mem.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#define FEATURE "delta.feature."
#define READER "delta.minReaderVersion"
#define WRITER "delta.minWriterVersion"
#define FLAG CHOICE, "false|true"
#define DURATION_MS_MAX 1e15

enum type {
    CHOICE, /* its value is the place in the list */
    NUMBER,
    POSITIVE,
    SIZE,
    DURATION,
    TEXT,
    OWN,     /* only commits set it */
    LACKING, /* it may only be off */
};

static const struct property {
    const char *key;
    enum type type;
    const char *choices, *otherwise;
} PROPERTIES[] = {
    {"delta.appendOnly", FLAG},
    {"delta.autoOptimize", FLAG},
    {"delta.autoOptimize.autoCompact", CHOICE, "false|true|auto|legacy"},
    {"delta.autoOptimize.optimizeWrite", FLAG},
    {"delta.checkpoint.writeStatsAsJson", FLAG, "true"},
    {"delta.checkpoint.writeStatsAsStruct", FLAG},
    {"delta.checkpointInterval", POSITIVE, .otherwise = "10"},
    {"delta.checkpointPolicy", CHOICE, "classic|v2"},
    {"delta.checkpointRetentionDuration", DURATION},
    {EI_DELTA_MAX_COLUMN_ID, OWN},
    {EI_DELTA_MAPPING_MODE, CHOICE, "none|name|id"},
    {"delta.compatibility.symlinkFormatManifest.enabled", FLAG},
    {"delta.dataSkippingNumIndexedCols", NUMBER, .otherwise = "32"},
    {EI_DELTA_STATS_COLUMNS, TEXT},
    {"delta.dataSkippingStringPrefixLength", NUMBER, .otherwise = "32"},
    {EI_DELTA_FILE_RETENTION, DURATION, .otherwise = "1 week"},
    {"delta.enableChangeDataFeed", FLAG},
    {"delta.enableDeletionVectors", FLAG},
    {"delta.enableExpiredLogCleanup", FLAG, "true"},
    {"delta.enableFullRetentionRollback", FLAG},
    {"delta.enableIcebergCompatV1", LACKING},
    {"delta.enableIcebergCompatV2", LACKING},
    {"delta.enableIcebergCompatV3", LACKING},
    {"delta.enableInCommitTimestamps", FLAG},
    {"delta.enableMaterializePartitionColumnsFeature", FLAG},
    {"delta.enableRowTracking", FLAG},
    {"delta.enableTypeWidening", FLAG},
    {"delta.enableVariantShredding", FLAG},
    {EI_DELTA_TIMES_SINCE, OWN},
    {EI_DELTA_TIMES_VERSION, OWN},
    {"delta.isolationLevel", CHOICE, "Serializable"},
    {"delta.logRetentionDuration", DURATION, .otherwise = "30 days"},
    {READER, CHOICE, "1|2|3"},
    {WRITER, CHOICE, "1|2|3|4|5|6|7"},
    {"delta.parquet.compression.codec", CHOICE, "zstd|snappy|gzip|lz4|lz4_raw|uncompressed|none"},
    {"delta.randomizeFilePrefixes", FLAG},
    {"delta.randomPrefixLength", POSITIVE},
    {EI_DELTA_PROTECTED_BEFORE, OWN},
    {EI_DELTA_ROW_ID_COLUMN, OWN},
    {EI_DELTA_ROW_VERSION_COLUMN, OWN},
    {"delta.rowTrackingSuspended", FLAG},
    {"delta.setTransactionRetentionDuration", DURATION, .otherwise = "never"},
    {"delta.targetFileSize", SIZE},
    {"delta.universalFormat.enabledFormats", LACKING},
    {"delta.writePartitionColumnsToParquet", FLAG},
};

static const struct property *find(const char *key) {
    for (size_t i = 0; i < EI_ARRAY_LEN(PROPERTIES); i++)
        if (strcasecmp(PROPERTIES[i].key, key) == 0)
            return &PROPERTIES[i];
    return NULL;
}

static bool take(const char **at, const char *word) {
    bool found = strncasecmp(*at, word, strlen(word)) == 0;
    *at += found ? strlen(word) : 0;
    *at += strspn(*at, " ");
    return found;
}

static bool parse_duration(const char *at, int64_t *ms) {
    static const struct {
        const char *name;
        double ms;
    } UNITS[] = {{"week", 6048e5}, {"day", 864e5},     {"hour", 36e5},       {"minute", 6e4},
                 {"second", 1e3},  {"millisecond", 1}, {"microsecond", 1e-3}};
    double total = 0;
    (void)(take(&at, "") && take(&at, "interval"));
    do {
        char *end;
        size_t unit = 0;
        if (!isdigit((unsigned char)*at))
            return false;
        double count = strtod(at, &end);
        at = end + strspn(end, " ");
        while (!take(&at, UNITS[unit].name))
            if (++unit == EI_ARRAY_LEN(UNITS))
                return false;
        (void)take(&at, "s");
        total += count * UNITS[unit].ms;
    } while (*at != '\0');
    *ms = (int64_t)EI_MIN(total, DURATION_MS_MAX);
    return true;
}

static bool parse_choice(const char *choices, const char *text, int64_t *out) {
    for (*out = 0; *choices != '\0'; ++*out) {
        size_t len = strcspn(choices, "|");
        if (strlen(text) == len && strncasecmp(choices, text, len) == 0)
            return true;
        choices += len + (choices[len] == '|');
    }
    return false;
}

static bool parse(const struct property *p, const char *text, int64_t *out) {
    char *end;
    if (p->type == CHOICE)
        return parse_choice(p->choices, text, out);
    if (p->type == DURATION)
        return parse_duration(text, out);
    *out = strtoll(text, &end, 10);
    const char *rest = end;
    if (p->type == SIZE && *out > 0 && *out < INT32_MAX) {
        *out <<= take(&rest, "k") ? 10 : take(&rest, "m") ? 20 : take(&rest, "g") ? 30 : 0;
        (void)take(&rest, "b");
    }
    return end != text && *rest == '\0' && *out >= (p->type == NUMBER || p->type == OWN ? -1 : 1);
}

int64_t ei_delta_property(const struct ei_delta_definition *d, const char *key) {
    const struct property *p = find(key);
    const char *text = ei_property(d->properties, key);
    int64_t value = 0;
    EI_ASSERT(p != NULL);
    text = text != NULL ? text : p->otherwise;
    return text == NULL || parse(p, text, &value) ? value : -1;
}

bool ei_delta_property_is(struct ei_options properties, const char *key, const char *value) {
    const char *text = ei_property(properties, key);
    return text != NULL && strcasecmp(text, value) == 0;
}

void ei_delta_property_set(struct ei_arena *a, struct ei_options *properties, const char *key,
                           int64_t number) {
    const char *text = ei_arena_printf(a, "%" PRId64, number);
    if (!ei_delta_property_is(*properties, key, text))
        ei_property_set(a, properties, key, text);
}

struct ei_options ei_delta_properties_shown(struct ei_arena *a, const struct ei_delta_definition *d,
                                            const struct ei_delta_protocol *p) {
    struct ei_options shown = ei_options_copy(a, d->properties);
    struct ei_strings features = ei_delta_strings(a, p->writer_features);
    for (size_t i = 0; i < features.count; i++)
        ei_property_set(a, &shown, ei_arena_printf(a, FEATURE "%s", features.items[i]),
                        "supported");
    ei_delta_property_set(a, &shown, READER, p->reader.integer);
    ei_delta_property_set(a, &shown, WRITER, p->writer.integer);
    return shown;
}

static int check(const struct property *p, struct ei_option o, bool any_key, struct ei_error *e) {
    static const char *const EXPECTED[] = {[NUMBER] = "a number",
                                           [POSITIVE] = "a positive number",
                                           [SIZE] = "a size, such as 256mb",
                                           [DURATION] = "a duration, such as 'interval 7 days'"};
    if (p == NULL && strncasecmp(o.key, EI_DELTA_CONSTRAINT, strlen(EI_DELTA_CONSTRAINT)) == 0)
        return 0;
    if (p == NULL && !any_key && strncasecmp(o.key, "delta.", 6) == 0)
        return EI_DELTA_REFUSE(e,
                               "%s is no property of Delta tables; to store it anyway, "
                               "set " EI_DELTA_SETTING "allowArbitraryProperties.enabled to true",
                               o.key);
    if (p != NULL && p->type == LACKING && o.value[0] != '\0' && strcasecmp(o.value, "false") != 0)
        return ei_fail(e, EI_UNSUPPORTED, "the table property %s is not supported", p->key);
    if (p == NULL || p->type >= TEXT || parse(p, o.value, &(int64_t){0}))
        return 0;
    return ei_fail_as(e, EI_INVALID, EI_CONDITION_ILLEGAL, "%s must be %s, not '%s'", p->key,
                      p->type == CHOICE ? p->choices : EXPECTED[p->type], o.value);
}

static int add_feature(struct ei_delta_definition *d, struct ei_option o, struct ei_error *e) {
    const char *name = o.key + strlen(FEATURE);
    enum ei_delta_feature feature = ei_delta_feature_named(name);
    if (feature == EI_FEATURE_UNKNOWN)
        return ei_fail_as(e, EI_UNSUPPORTED, EI_CONDITION_DELTA_FEATURE,
                          "Eider lacks the Delta table feature %s", name);
    if (!parse_choice("supported|enabled", o.value, &(int64_t){0}))
        return EI_DELTA_REFUSE(e, "%s must be 'supported', not '%s'", o.key, o.value);
    d->features |= UINT64_C(1) << feature;
    return 0;
}

int ei_delta_properties_apply(struct ei_arena *a, struct ei_delta_definition *d,
                              struct ei_options wanted, bool any_key, struct ei_error *e) {
    struct ei_options old = d->properties;
    d->properties = (struct ei_options){0};
    for (size_t i = 0; i < wanted.count; i++) {
        struct ei_option o = wanted.items[i];
        const struct property *p = find(o.key);
        bool feature = strncasecmp(o.key, FEATURE, strlen(FEATURE)) == 0;
        bool changes = !ei_delta_property_is(old, o.key, o.value);
        if (feature ? add_feature(d, o, e) != 0 : changes && check(p, o, any_key, e) != 0)
            return -1;
        o.key = p != NULL ? p->key : o.key;
        if (!feature && !(changes && p != NULL && p->type == OWN))
            EI_LIST_ADD(a, &d->properties, o);
    }
    for (size_t i = 0; i < old.count; i++) {
        const struct property *p = find(old.items[i].key);
        if (p != NULL && p->type == OWN && ei_property(d->properties, p->key) == NULL)
            EI_LIST_ADD(a, &d->properties, old.items[i]);
    }
    d->features |= ei_delta_features_of(
        &(struct ei_delta_protocol){ei_value_integer(ei_delta_property(d, READER) + 1),
                                    ei_value_integer(ei_delta_property(d, WRITER) + 1)});
    ei_property_set(a, &d->properties, READER, NULL);
    ei_property_set(a, &d->properties, WRITER, NULL);
    return 0;
}

struct ei_terms ei_delta_columns_parse(struct ei_arena *a, const char *list) {
    struct ei_terms columns = {0};
    struct ei_term column = {0};
    struct ei_buf name = {0};
    for (bool quoted = false, more = list != NULL; more; more = *list++ != '\0') {
        if (*list == '`' && !(quoted && list[1] == '`')) {
            quoted = !quoted;
        } else if (*list != '\0' && (quoted || strchr(" .,", *list) == NULL)) {
            list += *list == '`';
            ei_buf_putc(&name, *list);
        } else if (*list != ' ' && name.len > 0) {
            EI_LIST_ADD(a, &column.path, ei_arena_adopt(a, ei_buf_steal(&name)));
            if (*list != '.') {
                EI_LIST_ADD(a, &columns, column);
                column = (struct ei_term){0};
            }
        }
    }
    return columns;
}
