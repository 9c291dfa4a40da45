/* Annotations, times and conditions on json-c trees. */
#include "services/kube/json.h"

#include "foundation/base/mem.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

const char *ei_doc_annotation(json_object *object, const char *key) {
    return ei_doc_text(ei_doc_member(ei_doc_get(object, "metadata.annotations"), key), "");
}

void ei_doc_annotate(json_object *object, const char *key, const char *text) {
    if (text != NULL)
        (void)json_object_object_add(ei_doc_object(object, "metadata.annotations"), key,
                                     json_object_new_string(text));
    else if (ei_doc_member(ei_doc_get(object, "metadata.annotations"), key) != NULL)
        json_object_object_del(ei_doc_get(object, "metadata.annotations"), key);
}

/* ---- times ---- */

/* Whether the text begins like `shape`, in which 0 stands for a digit. */
static bool has_shape(const char *text, const char *shape) {
    for (; *shape != '\0'; shape++, text++)
        if (*shape == '0' ? !isdigit((unsigned char)*text) : *text != *shape)
            return false;
    return true;
}

static int two_digits(const char *text) {
    return (text[0] - '0') * 10 + text[1] - '0';
}

bool ei_doc_parse_time(const char *text, int64_t *unix_us) {
    if (!has_shape(text, "0000-00-00T00:00:00"))
        return false;
    struct tm tm = {.tm_year = two_digits(text) * 100 + two_digits(text + 2) - 1900,
                    .tm_mon = two_digits(text + 5) - 1,
                    .tm_mday = two_digits(text + 8),
                    .tm_hour = two_digits(text + 11),
                    .tm_min = two_digits(text + 14),
                    .tm_sec = two_digits(text + 17)},
              given = tm;
    int64_t seconds = timegm(&tm), micro = 0;
    text += 19;
    if (has_shape(text, ".0"))
        for (int64_t unit = 100000; isdigit((unsigned char)*++text); unit /= 10)
            micro += (*text - '0') * unit;
    if ((*text == '+' || *text == '-') && has_shape(text + 1, "00:00") && text[6] == '\0')
        seconds -=
            (int64_t)(*text == '+' ? 60 : -60) * (two_digits(text + 1) * 60 + two_digits(text + 4));
    else if (strcmp(text, "Z") != 0)
        return false;
    *unix_us = seconds * 1000000 + micro;
    return tm.tm_mon == given.tm_mon && tm.tm_mday == given.tm_mday && tm.tm_min == given.tm_min &&
           given.tm_year > -1900 && given.tm_year < 8099;
}

/* Years begin in March here, so that the leap day is the last one. */
void ei_doc_format_time(int64_t unix_us, bool micro, char out[EI_DOC_TIME_BYTES]) {
    const int64_t day_us = 86400LL * 1000000;
    int64_t since_us =
        EI_MAX(EI_MIN(unix_us, 2932896 * day_us), -719468 * day_us) + 719468 * day_us;
    int days = (int)(since_us / day_us), second = (int)(since_us % day_us / 1000000);
    int in_era = days % 146097;
    int year = (in_era - in_era / 1460 + in_era / 36524 - in_era / 146096) / 365;
    int in_year = in_era - (365 * year + year / 4 - year / 100), month = (5 * in_year + 2) / 153;
    int n = snprintf(
        out, EI_DOC_TIME_BYTES, "%04u-%02u-%02uT%02u:%02u:%02u",
        (unsigned)(days / 146097 * 400 + year + (month >= 10)) % 10000,
        (unsigned)(month + 2) % 12 + 1, (unsigned)(in_year - (153 * month + 2) / 5 + 1) % 100,
        (unsigned)second / 3600 % 100, (unsigned)second / 60 % 60, (unsigned)second % 60);
    if (micro)
        (void)snprintf(out + n, 9, ".%06uZ", (unsigned)((uint64_t)since_us % 1000000));
    else
        memcpy(out + n, "Z", 2);
}

int64_t ei_doc_time(json_object *doc, const char *path) {
    int64_t unix_us = 0;
    return ei_doc_parse_time(ei_doc_text(doc, path), &unix_us) ? unix_us / 1000 : 0;
}

void ei_doc_set_time(json_object *doc, const char *path, int64_t unix_ms) {
    char text[EI_DOC_TIME_BYTES];
    ei_doc_format_time(unix_ms * 1000, false, text);
    ei_doc_set_text(doc, path, text);
}

json_object *ei_doc_set_condition(json_object *status, const char *type, bool holds,
                                  const char *reason, const char *message, int64_t now_ms) {
    json_object *condition = ei_doc_find(status, "conditions", "type", type);
    const char *word = holds ? "True" : "False";
    if (condition == NULL) {
        condition = json_object_new_object();
        ei_doc_set_text(condition, "type", type);
        ei_doc_append(status, "conditions", condition);
    }
    if (!ei_doc_is(condition, "status", word))
        ei_doc_set_time(condition, "lastTransitionTime", now_ms);
    ei_doc_set_text(condition, "status", word);
    ei_doc_set_text(condition, "reason", reason);
    ei_doc_set_text(condition, "message", message);
    return condition;
}
