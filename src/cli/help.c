/* `eider help`: made from the tables of commands and options. */
#include "cli/help.h"
#include "cli/words.h"
#include "foundation/base/mem.h"

#include <stdio.h>
#include <string.h>

enum { OPTION_WIDTH = 28, COMMAND_WIDTH = 30, GROUP_WIDTH = 16 };

const struct ei_cli_option EI_COMMON_OPTIONS[] = {
    {"data-dir", 0, "DIR", "data directory (default: $EIDER_DATA_DIR, or ~/.eider)"},
    {"output", 'o', "table|json|csv|spreadsheet",
     "output format; spreadsheet is CSV with formulas escaped"},
    {"quiet", 'q', NULL, "print only the result"},
    {"help", 'h', NULL, "show this help"},
    {NULL, 0, NULL, NULL},
};

/* In which order commands are listed: by their first words. What no group names comes last. */
static const struct {
    const char *title, *words;
} GROUPS[] = {
    {"SQL and Spark", " sql explain spark spark-submit table stream cron "},
    {"Programs", " run submit mapreduce "},
    {"Services", " service image kubeconfig "},
    {"Jobs", " job why logs "},
    {"Files and Hadoop", " store hadoop yarn "},
    {"Cluster", " up down status cluster join leave config admin "},
    {"Nodes", " node master worker gateway "},
    {"Users and queues", " user group token auth queue connect disconnect "},
    {"Monitoring", " ui report doctor alert audit usage disk "},
    {"Coordination", " kv lock elect barrier "},
    {"Tools", NULL},
};

static bool has_word(const char *words, const struct ei_command *c) {
    char word[34];
    (void)snprintf(word, sizeof word, " %.*s ", (int)strcspn(c->name, " "), c->name);
    return strstr(words, word) != NULL;
}

bool ei_help_is_in(size_t group, const struct ei_command *c) {
    if (GROUPS[group].words != NULL)
        return has_word(GROUPS[group].words, c);
    for (size_t i = 0; i < group; i++)
        if (has_word(GROUPS[i].words, c))
            return false;
    return true;
}

const char *ei_help_group(size_t group) {
    return group < EI_ARRAY_LEN(GROUPS) ? GROUPS[group].title : NULL;
}

/* What is too long for its column has a line of its own. */
static void print_row(const char *left, int width, const char *right) {
    bool fits = (int)strlen(left) <= width;
    (void)printf("  %-*s%s", width, left, fits ? " " : "\n");
    (void)printf("%*s%s\n", fits ? 0 : width + 3, "", right);
}

static void print_options(const struct ei_cli_option *o) {
    for (; o != NULL && o->name != NULL; o++) {
        char left[96];
        const char *alias = ei_option_alias(o);
        (void)snprintf(left, sizeof left, "%s%c%s--%s%s%s%s%s", o->letter ? "-" : "",
                       o->letter ? o->letter : ' ', o->letter ? ", " : "   ", alias ? alias : "",
                       alias ? ", --" : "", o->name, o->argument ? " " : "",
                       o->argument ? o->argument : "");
        print_row(left, OPTION_WIDTH, o->help);
    }
}

void ei_help_command(const struct ei_command *c) {
    (void)printf("eider %s%s%s: %s\n\n", c->name, c->arguments[0] ? " " : "", c->arguments,
                 c->summary);
    if (c->details != NULL)
        (void)printf("%s\n", c->details);
    (void)puts("Options:");
    print_options(c->options);
    print_options(EI_COMMON_OPTIONS);
}

static void print_command(const struct ei_command *c) {
    char left[64];
    (void)snprintf(left, sizeof left, "%s %s", c->name, c->arguments);
    print_row(left, COMMAND_WIDTH, c->summary);
}

bool ei_help_noun(const char *noun) {
    size_t n = strlen(noun);
    bool found = false;
    for (const struct ei_command *c = EI_COMMANDS; c->name != NULL; c++) {
        if (strncmp(c->name, noun, n) != 0 || c->name[n] != ' ')
            continue;
        print_command(c);
        found = true;
    }
    if (found)
        (void)printf("`eider help %s SUBCOMMAND` explains one of them.\n", noun);
    return found;
}

void ei_help_overview(void) {
    static const char *const FIRST[] = {"up", "sql", "spark", "run", "status", "why", "down"};
    (void)puts("eider: " EI_TAGLINE "\nUsage: eider COMMAND [OPTIONS]\n\nStart here:");
    for (size_t i = 0; i < EI_ARRAY_LEN(FIRST); i++)
        print_row(FIRST[i], GROUP_WIDTH, ei_command_named(FIRST[i])->summary);
    (void)puts("All commands:");
    for (size_t i = 0; i < EI_ARRAY_LEN(GROUPS); i++) {
        (void)printf("  %-*s", GROUP_WIDTH, GROUPS[i].title);
        for (const struct ei_command *c = EI_COMMANDS; c->name != NULL; c++)
            if (ei_help_is_in(i, c) && ei_is_first_of_noun(c))
                (void)printf(" %.*s", (int)strcspn(c->name, " "), c->name);
        (void)putchar('\n');
    }
    (void)puts("`eider help` describes every command, and `eider help COMMAND` its options.");
}

void ei_help_all(void) {
    (void)puts("eider: " EI_TAGLINE);
    for (size_t i = 0; i < EI_ARRAY_LEN(GROUPS); i++) {
        (void)printf("\n%s:\n", GROUPS[i].title);
        for (const struct ei_command *c = EI_COMMANDS; c->name != NULL; c++) {
            if (ei_help_is_in(i, c))
                print_command(c);
        }
    }
    (void)puts("\nOptions for all commands:");
    print_options(EI_COMMON_OPTIONS);
    (void)printf("\nExit codes: %s\n`eider help COMMAND` explains one command.\n", EI_EXIT_CODES);
}
