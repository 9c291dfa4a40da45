/* The parameter ?filter: an expression over one element of a response, evaluated as it is parsed.
 *
 *   EXPRESSION  TERM [or TERM]...          TERM  FACTOR [and FACTOR]...
 *   FACTOR      not FACTOR | (EXPRESSION) | SELECTOR == VALUE | SELECTOR != VALUE
 *               | SELECTOR is [not] empty | SELECTOR [not] contains VALUE | VALUE [not] in SELECTOR
 *   SELECTOR    NAME, then any number of .NAME or ["NAME"] */
#include "coordination/consul/internal.h"

#include "foundation/base/mem.h"

#include <ctype.h>
#include <stdlib.h>

enum test { EQUALS, CONTAINS, IS_EMPTY };

struct filter {
    const char *at;
    json_object *element; /* NULL: only the syntax is checked */
    const char *problem;
};

struct match {
    enum test test;
    bool negated;
    struct ei_buf selector, value; /* each name of a selector ends with a NUL */
};

static bool fail(struct filter *f, const char *problem) {
    f->problem = f->problem != NULL ? f->problem : problem;
    return false;
}

static bool is_name_char(char c) {
    return isalnum((unsigned char)c) || c == '_' || c == '-';
}

static bool accept(struct filter *f, const char *word) {
    size_t len = strlen(word);
    f->at += strspn(f->at, " \t\r\n");
    bool found = f->problem == NULL && strncmp(f->at, word, len) == 0 &&
                 !(is_name_char(word[0]) && is_name_char(f->at[len]));
    f->at += found ? len : 0;
    return found;
}

static bool read_quoted(struct filter *f, struct ei_buf *out) {
    char quote = *f->at;
    if (quote != '"' && quote != '`')
        return false;
    for (f->at++; *f->at != quote; f->at++) {
        bool escaped = quote == '"' && *f->at == '\\';
        f->at += escaped;
        if (*f->at == '\0' || (escaped && *f->at != '"' && *f->at != '\\'))
            return fail(f, "a string does not end, or has an escape other than \\\" and \\\\");
        ei_buf_putc(out, *f->at);
    }
    f->at++;
    return true;
}

/* A value or a selector, as the parts between its dots. */
static void read_operand(struct filter *f, struct ei_buf *out) {
    f->at += strspn(f->at, " \t\r\n");
    bool quoted = read_quoted(f, out);
    if (!quoted && !is_name_char(*f->at))
        (void)fail(f, "a selector or a value is missing");
    while (!quoted && f->problem == NULL &&
           (is_name_char(*f->at) || *f->at == '.' || *f->at == '[')) {
        char c = *f->at++;
        ei_buf_putc(out, is_name_char(c) ? c : '\0');
        if (c == '[' && !(read_quoted(f, out) && accept(f, "]")))
            (void)fail(f, "[ must be followed by a string and ]");
    }
    ei_buf_putc(out, '\0');
}

static bool passes(const struct match *m, json_object *o) {
    const char *text = json_object_get_string(o), *value = m->value.data;
    bool is_map = json_object_is_type(o, json_type_object),
         is_list = json_object_is_type(o, json_type_array);
    if (o == NULL)
        return m->test == IS_EMPTY;
    if (m->test == IS_EMPTY)
        return is_map    ? json_object_object_length(o) == 0
               : is_list ? ei_consul_length(o) == 0
                         : text[0] == '\0';
    if (m->test == EQUALS)
        return strcmp(text, value) == 0;
    return is_map    ? json_object_object_get_ex(o, value, NULL)
           : is_list ? ei_consul_lists(o, value)
                     : strstr(text, value) != NULL;
}

/* A selector that leads through a list holds if it does for any of the list's elements. */
static bool holds(const struct match *m, json_object *o, const char *name) {
    if (name == m->selector.data + m->selector.len)
        return passes(m, o) != m->negated;
    if (!json_object_is_type(o, json_type_array))
        return holds(m, json_object_object_get(o, name), name + strlen(name) + 1);
    for (size_t i = 0; i < ei_consul_length(o); i++)
        if (holds(m, json_object_array_get_idx(o, i), name))
            return true;
    return false;
}

static void read_match(struct filter *f, struct match *m) {
    read_operand(f, &m->selector);
    m->negated = accept(f, "!=");
    if (m->negated || accept(f, "==")) {
        read_operand(f, &m->value);
    } else if (accept(f, "is")) {
        m->test = IS_EMPTY;
        m->negated = accept(f, "not");
        (void)(accept(f, "empty") ||
               fail(f, "\"is\" must be followed by \"empty\" or \"not empty\""));
    } else {
        m->test = CONTAINS;
        m->negated = accept(f, "not");
        bool reversed = accept(f, "in");
        (void)(reversed || accept(f, "contains") ||
               fail(f, accept(f, "matches") ? "Eider does not support \"matches\""
                                            : "an operator is missing"));
        if (reversed) {
            m->value = m->selector;
            m->selector = (struct ei_buf){0};
        }
        read_operand(f, reversed ? &m->selector : &m->value);
    }
    for (size_t i = 0; i + 1 < m->value.len; i++) /* a value keeps its dots */
        m->value.data[i] = m->value.data[i] != '\0' ? m->value.data[i] : '.';
}

static bool expression(struct filter *f);

static bool factor(struct filter *f) {
    if (accept(f, "not"))
        return !factor(f);
    if (accept(f, "(")) {
        bool inner = expression(f);
        return (accept(f, ")") || fail(f, "a ) is missing")) && inner;
    }
    struct match m = {EQUALS};
    read_match(f, &m);
    /* Tagged addresses are the only member that an element may lack. */
    if (f->element != NULL && !json_object_object_get_ex(f->element, m.selector.data, NULL) &&
        strstr(m.selector.data, "TaggedAddresses") == NULL)
        (void)fail(f, "a selector is not valid");
    bool result = f->problem == NULL && holds(&m, f->element, m.selector.data);
    ei_buf_release(&m.selector);
    ei_buf_release(&m.value);
    return result;
}

static bool expression(struct filter *f) {
    bool any = false;
    do {
        bool all = true;
        do
            all &= factor(f);
        while (accept(f, "and"));
        any |= all;
    } while (accept(f, "or"));
    return any;
}

bool ei_consul_filter(const char *filter, json_object *element, const char **problem) {
    struct filter f = {filter, element, NULL};
    if (f.at == NULL || f.at[0] == '\0')
        return true;
    if (strlen(f.at) > EI_CONSUL_FILTER_MAX)
        (void)fail(&f, "it has more than 1024 bytes");
    bool result = expression(&f);
    if (*f.at != '\0')
        (void)fail(&f, "\"and\" or \"or\" is missing");
    if (f.problem != NULL)
        *problem = f.problem;
    return result;
}
