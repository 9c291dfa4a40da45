#include "cli/words.h"
#include "foundation/base/mem.h"
#include "foundation/base/spelling.h"
#include "cli/help.h"
#include "foundation/http/join.h"

#include <stdio.h>
#include <string.h>

enum { LONGEST = 31 }; /* bytes of a word that is compared */

bool ei_is_noun(const char *name, const char *word) {
    size_t n = strlen(word);
    return strncmp(name, word, n) == 0 && name[n] == ' ';
}

bool ei_same_noun(const struct ei_command *a, const struct ei_command *b) {
    size_t n = strcspn(a->name, " ");
    return strcspn(b->name, " ") == n && memcmp(a->name, b->name, n) == 0;
}

bool ei_is_first_of_noun(const struct ei_command *c) {
    const struct ei_command *first = EI_COMMANDS;
    while (!ei_same_noun(first, c))
        first++;
    return first == c;
}

bool ei_verbs_of(const char *noun, struct ei_buf *out) {
    for (const struct ei_command *c = EI_COMMANDS; c->name != NULL; c++)
        if (ei_is_noun(c->name, noun))
            ei_buf_printf(out, "%s%s", out->len > 0 ? ", " : "", c->name + strlen(noun) + 1);
    return out->len > 0;
}

const struct ei_command *ei_command_find(int argc, char **argv, int *words) {
    for (const struct ei_command *c = EI_COMMANDS; c->name != NULL && argc > 0; c++) {
        const char *space = strchr(c->name, ' ');
        bool found = space == NULL ? strcmp(c->name, argv[0]) == 0
                                   : argc > 1 && ei_is_noun(c->name, argv[0]) &&
                                         strcmp(space + 1, argv[1]) == 0;
        if (found) {
            *words = space == NULL ? 1 : 2;
            return c;
        }
    }
    return NULL;
}

const struct ei_command *ei_command_named(const char *name) {
    const struct ei_command *c = EI_COMMANDS;
    while (strcmp(c->name, name) != 0)
        c++;
    return c;
}

const char *ei_option_alias(const struct ei_cli_option *o) {
    static const struct {
        const char *name, *alias;
    } ALIASES[] = {
        {"fresh", "no-cache"}, {"need", "resources"},          {"place", "placement"},
        {"near", "prefer"},    {"near-wait", "locality-wait"}, {"valid", "expires-in"},
        {"refused", "denied"}, {"apart", "mapper-per-file"},   {"forget-earlier", "revoke-old"},
    };
    for (size_t i = 0; i < EI_ARRAY_LEN(ALIASES); i++)
        if (strcmp(ALIASES[i].name, o->name) == 0)
            return ALIASES[i].alias;
    return NULL;
}

static bool is_name(const char *name, const char *typed, size_t len) {
    return name != NULL && strlen(name) == len && memcmp(name, typed, len) == 0;
}

const struct ei_cli_option *ei_option_find(const struct ei_cli_option *o, const char *name,
                                           size_t len, char letter) {
    for (; o != NULL && o->name != NULL; o++)
        if (letter ? o->letter == letter
                   : is_name(o->name, name, len) || is_name(ei_option_alias(o), name, len))
            return o;
    return NULL;
}

bool ei_choice_next(const char **at, const char **word, size_t *len) {
    *word = *at + (**at == '[' || **at == '|');
    *len = strspn(*word, "abcdefghijklmnopqrstuvwxyz0123456789-");
    bool ends = strchr("| ]", (*word)[*len]) != NULL; /* or the end of the text */
    if (*len == 0 || **word == '-' || !ends || **at == ' ' || **at == ']')
        return false;
    *at = *word + *len;
    return true;
}

/* ---- the nearest word ---- */

struct nearest {
    const char *typed, *best; /* best: what belongs to the nearest word, or NULL */
    size_t best_len;
    unsigned least;
};

/* The longer a word, the more of it may be wrong. */
static struct nearest nearest_to(const char *typed) {
    return (struct nearest){.typed = typed, .least = 2 + (unsigned)EI_MIN(strlen(typed), 8) / 4};
}

/* `means` is suggested if `word` is nearer than all before. The beginning of a word is near it. */
static void consider(struct nearest *n, const char *word, size_t len, const char *means,
                     size_t means_len) {
    size_t typed = strlen(n->typed);
    if (typed > LONGEST || len > LONGEST)
        return;
    bool begins = typed > 1 && typed < len && memcmp(word, n->typed, typed) == 0;
    unsigned d = begins ? 1 : (unsigned)ei_edit_distance(n->typed, typed, word, len, true);
    if (d < n->least) {
        n->least = d;
        n->best = means;
        n->best_len = means_len;
    }
}

static void consider_whole(struct nearest *n, const char *word) {
    consider(n, word, strlen(word), word, strlen(word));
}

const char *ei_option_nearest(const struct ei_cli_option *o, const char *typed) {
    struct nearest n = nearest_to(typed);
    for (; o != NULL && o->name != NULL; o++)
        consider_whole(&n, o->name);
    return n.best;
}

/* ---- sentences ---- */

/* Two words: the noun, the verb or both may be wrong, or stand the other way round. */
static const char *nearest_pair(const char *first, const char *second) {
    char typed[2 * LONGEST], turned[2 * LONGEST];
    (void)snprintf(typed, sizeof typed, "%s %s", first, second);
    (void)snprintf(turned, sizeof turned, "%s %s", second, first);
    struct nearest pair = nearest_to(typed);
    for (const struct ei_command *c = EI_COMMANDS; c->name != NULL; c++) {
        if (strcmp(c->name, turned) == 0)
            return c->name;
        if (strchr(c->name, ' ') != NULL)
            consider_whole(&pair, c->name);
    }
    struct nearest verb = nearest_to(second);
    for (const struct ei_command *c = EI_COMMANDS; c->name != NULL && pair.best == NULL; c++)
        if (ei_is_noun(c->name, first))
            consider(&verb, strchr(c->name, ' ') + 1, strlen(strchr(c->name, ' ') + 1), c->name, 0);
    return pair.best != NULL ? pair.best : verb.best;
}

/* A command, a noun, or a verb whose noun is missing ("cancel"). */
static struct nearest nearest_word(const char *typed) {
    struct nearest n = nearest_to(typed);
    for (const struct ei_command *c = EI_COMMANDS; c->name != NULL; c++)
        consider(&n, c->name, strcspn(c->name, " "), c->name, strcspn(c->name, " "));
    for (const struct ei_command *c = EI_COMMANDS; c->name != NULL; c++) {
        const char *space = strchr(c->name, ' ');
        if (space != NULL && n.least > 1 && strcmp(space + 1, typed) == 0)
            return (struct nearest){.best = c->name, .best_len = strlen(c->name)};
    }
    return n;
}

/* Answers a word that other tools use; 0 if it is none. `second` may be NULL. */
static int known_elsewhere(const char *first, const char *second) {
    static const struct {
        const char *first, *second, *means; /* means NULL: a command of PySpark */
    } WORDS[] = {
        {"start", NULL, "up"},        {"stop", NULL, "down"},        {"shell", NULL, "sql"},
        {"kill", NULL, "job cancel"}, {"job", "kill", "job cancel"}, {"job", "stop", "job cancel"},
        {"ps", NULL, "job list"},     {"login", NULL, "connect"},    {"spark-submit", NULL, NULL},
        {"spark", "submit", NULL},    {"spark-sql", NULL, NULL},     {"spark", "sql", NULL},
        {"pyspark", NULL, NULL},      {"spark", "shell", NULL}};
    for (size_t i = 0; i < EI_ARRAY_LEN(WORDS); i++) {
        bool pair = WORDS[i].second != NULL;
        if (strcmp(WORDS[i].first, first) != 0 ||
            (pair && (second == NULL || strcmp(WORDS[i].second, second) != 0)))
            continue;
        if (WORDS[i].means == NULL)
            return ei_cli_usage(
                "spark-submit, spark-sql and pyspark are commands of their own: "
                "`pip install 'eider[spark]'` or `eider spark home DIR` gives them");
        return ei_cli_usage("there is no command '%s%s%s'; did you mean '%s'?", first,
                            pair ? " " : "", pair ? second : "", WORDS[i].means);
    }
    return 0;
}

static int unknown_verb(const char *noun, const char *verb, const char *verbs) {
    const char *best = verb != NULL ? nearest_pair(noun, verb) : NULL;
    if (best != NULL)
        return ei_cli_usage("there is no command '%s %s'; did you mean '%s'?", noun, verb, best);
    if (verb != NULL)
        return ei_cli_usage("there is no command '%s %s'; the subcommands of '%s' are: %s", noun,
                            ei_join_shown(verb), noun, verbs);
    return ei_cli_usage("'%s' needs a subcommand: %s (`eider help %s` explains them)", noun, verbs,
                        noun);
}

int ei_command_unknown(int argc, char **argv) {
    bool asks = argc > 1 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0);
    if (asks && ei_help_noun(argv[0]))
        return 0;
    const char *second = argc > 1 && argv[1][0] != '-' ? argv[1] : NULL;
    struct ei_buf verbs = {0};
    if (known_elsewhere(argv[0], second) != 0)
        return 2;
    if (ei_verbs_of(argv[0], &verbs)) {
        int code = unknown_verb(argv[0], second, verbs.data);
        ei_buf_release(&verbs);
        return code;
    }
    const char *pair = second != NULL ? nearest_pair(argv[0], second) : NULL;
    if (pair != NULL)
        return ei_cli_usage("there is no command '%s %s'; did you mean '%s'?", argv[0], second,
                            pair);
    struct nearest n = nearest_word(argv[0]);
    if (n.best != NULL)
        return ei_cli_usage("there is no command '%s'; did you mean '%.*s'?", argv[0],
                            (int)n.best_len, n.best);
    return ei_cli_usage("there is no command '%s'; `eider help` lists the commands",
                        ei_join_shown(argv[0]));
}

int ei_option_unknown(const struct ei_command *command, const char *typed) {
    char name[LONGEST + 2];
    const char *word = typed + 1 + (typed[1] == '-');
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(word, "="), word);
    const struct ei_cli_option *const tables[] = {command != NULL ? command->options : NULL,
                                                  EI_COMMON_OPTIONS};
    struct nearest n = nearest_to(name);
    for (size_t i = 0; i < EI_ARRAY_LEN(tables) && strlen(name) > 1; i++)
        for (const struct ei_cli_option *o = tables[i]; o != NULL && o->name != NULL; o++)
            consider_whole(&n, o->name);
    char subject[80] = "there is no option", place[] = " before a command";
    if (command != NULL)
        (void)snprintf(subject, sizeof subject, "'eider %s' has no option", command->name);
    const char *where = command != NULL ? "" : place;
    if (n.best != NULL)
        return ei_cli_usage("%s '%s'%s; did you mean '--%s'?", subject, typed, where, n.best);
    return ei_cli_usage("%s '%s'%s; `eider help%s%s` lists them", subject, typed, where,
                        command != NULL ? " " : "", command != NULL ? command->name : "");
}

int ei_argument_unknown(const struct ei_command *command, const char *typed) {
    struct ei_buf verbs = {0};
    if (known_elsewhere(command->name, typed) != 0)
        return 2;
    bool is_noun = command->max_arguments == 0 && ei_verbs_of(command->name, &verbs);
    ei_buf_release(&verbs);
    const char *best = is_noun ? nearest_pair(command->name, typed) : NULL;
    if (best != NULL)
        return ei_cli_usage("there is no command '%s %s'; did you mean '%s'?", command->name, typed,
                            best);
    return ei_cli_usage("'eider %s' got the unexpected argument '%s'%s", command->name,
                        ei_join_shown(typed),
                        command->max_arguments == 1 ? ": quote the argument" : "");
}

static int check_choice(const char *what, const char *choices, const char *typed) {
    struct nearest n = nearest_to(typed);
    struct ei_buf all = {0};
    const char *word;
    size_t len;
    bool is_one = false;
    for (const char *at = choices; ei_choice_next(&at, &word, &len);) {
        is_one = is_one || (strlen(typed) == len && memcmp(word, typed, len) == 0);
        consider(&n, word, len, word, len);
        ei_buf_printf(&all, "%s%.*s",
                      all.len == 0 ? ""
                      : *at == '|' ? ", "
                                   : " or ",
                      (int)len, word);
    }
    int code = 0;
    if (all.len > 0 && !is_one && n.best != NULL)
        code = ei_cli_usage("%s must be %s, not '%s'; did you mean '%.*s'?", what, all.data, typed,
                            (int)n.best_len, n.best);
    else if (all.len > 0 && !is_one)
        code = ei_cli_usage("%s must be %s, not '%s'", what, all.data, typed);
    ei_buf_release(&all);
    return code;
}

int ei_option_check(const struct ei_cli_option *o, const char *value) {
    char what[64];
    (void)snprintf(what, sizeof what, "--%s", o->name);
    return check_choice(what, o->argument, value);
}

int ei_argument_check(const struct ei_command *command, const char *value) {
    char what[64];
    (void)snprintf(what, sizeof what, "what follows 'eider %s'", command->name);
    return check_choice(what, command->arguments, value);
}
