/* The settings in force: the session's, or inside of a view or a function those that it captured.
 */
#include "spark/settings/settings.h"
#include "sql/runtime/files/zone.h"
#include "spark/tree/compiler.h"

#include <stdlib.h>
#include <string.h>

struct ei_captured {
    struct ei_options values;
    struct ei_file_clock clock;
};

const char *ei_compiler_setting(const struct ei_compiler *c, const char *key) {
    if (c->captured == NULL || !ei_spark_setting_is_captured(key))
        return ei_spark_setting_value(c->ask->settings, key);
    for (size_t i = 0; i < c->captured->values.count; i++)
        if (strcmp(c->captured->values.items[i].key, key) == 0)
            return c->captured->values.items[i].value;
    return ei_spark_setting_value(NULL, key);
}

bool ei_compiler_flag(const struct ei_compiler *c, const char *key) {
    return ei_compiler_setting_is(c, key, "true");
}

int64_t ei_compiler_number(const struct ei_compiler *c, const char *key) {
    return strtoll(ei_compiler_setting(c, key), NULL, 10);
}

bool ei_compiler_setting_is(const struct ei_compiler *c, const char *key, const char *value) {
    return ei_spark_value_is(ei_compiler_setting(c, key), value);
}

static const struct ei_zone *find_no_zone(const char *name, size_t len) {
    return NULL;
}

const struct ei_file_clock *ei_session_clock(const struct ei_compiler *c) {
    static const struct ei_file_clock UTC = {.find = find_no_zone};
    return c->captured != NULL ? &c->captured->clock : c->ask->clock != NULL ? c->ask->clock : &UTC;
}

const char *ei_capture_settings(struct ei_compiler *c) {
    struct ei_buf text = {0};
    ei_spark_settings_capture(c->ask->settings, &text);
    return ei_keep_text(c, &text);
}

const struct ei_captured *ei_captured_settings(struct ei_compiler *c, const char *text) {
    if (text == NULL)
        return c->captured;
    if (strcmp(text, ei_capture_settings(c)) == 0)
        return NULL;
    struct ei_captured *out = ei_arena_calloc(c->arena, 1, sizeof *out);
    const char *zone = "UTC";
    for (const char *equals, *end;
         (equals = strchr(text, '=')) != NULL && (end = strchr(equals, ';')) != NULL;
         text = end + 1) {
        const struct ei_option o = {
            ei_arena_strndup(c->arena, text, (size_t)(equals - text)),
            ei_arena_strndup(c->arena, equals + 1, (size_t)(end - equals - 1))};
        EI_APPEND(c, &out->values, o);
        if (strcmp(o.key, "spark.sql.session.timeZone") == 0)
            zone = o.value;
    }
    out->clock = *ei_session_clock(c);
    out->clock.zone = (struct ei_zone){0};
    const struct ei_zone *named = ei_zone_fixed(zone, strlen(zone), &out->clock.zone.offset)
                                      ? NULL
                                      : out->clock.find(zone, strlen(zone));
    if (named != NULL)
        out->clock.zone = *named;
    return out;
}

const struct ei_captured *ei_use_settings(struct ei_compiler *c,
                                          const struct ei_captured *settings) {
    const struct ei_captured *before = c->captured;
    if (settings == before)
        return before;
    c->captured = settings;
    c->ansi = ei_compiler_flag(c, "spark.sql.ansi.enabled");
    c->case_sensitive = ei_compiler_flag(c, "spark.sql.caseSensitive");
    return before;
}

int ei_check_access(struct ei_compiler *c, unsigned uses, const char *path) {
    const struct ei_hadoop_access access = {uses, path};
    if (ei_spark_settings_check_unseen(c->ask->settings, (uses & EI_USE_WRITE_PARQUET) != 0,
                                       c->fail) == 0 &&
        ei_hadoop_check(c->ask->settings, &access, c->fail) == 0)
        return 0;
    c->refusal = memcpy(ei_arena_alloc(c->arena, sizeof *c->fail), c->fail, sizeof *c->fail);
    return -1;
}
