/* What a program is told: its arguments, with {} filled in, and its environment. */
#include "programs/runner/internal.h"

#include "foundation/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define CLEAN_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

struct strings {
    char **items;
    size_t count, capacity;
};

static void push(struct strings *s, char *text) { /* takes it over */
    EI_GROW(s->items, s->count, s->capacity);
    s->items[s->count++] = text;
}

int64_t ei_program_index(const struct program *p) {
    return ei_command_index(p->command, p->m->split, p->m->id->task);
}

static bool has_item(const struct program *p) {
    return p->m->split != NULL && p->m->split->item != NULL && p->m->split->item[0] != '\0';
}

/* {} is the task's item, or its index; where there is one task it is the program's own. */
static char *filled(const struct program *p, const char *text) {
    struct ei_buf out = {0};
    bool array = p->command->numbered_output;
    for (const char *hole; array && (hole = strstr(text, "{}")) != NULL; text = hole + 2) {
        ei_buf_append(&out, text, (size_t)(hole - text));
        if (has_item(p))
            ei_buf_puts(&out, p->m->split->item);
        else
            ei_buf_printf(&out, "%" PRId64, ei_program_index(p));
    }
    ei_buf_puts(&out, text);
    return ei_buf_steal(&out);
}

char **ei_program_argv(const struct program *p) {
    struct strings argv = {0};
    for (size_t i = 0; i < p->command->n_argv; i++)
        push(&argv, filled(p, p->command->argv[i]));
    push(&argv, NULL);
    return argv.items;
}

static size_t name_length(const char *variable) {
    return strcspn(variable, "=");
}

/* A later one replaces an earlier one of the same name. */
static void set(struct strings *s, char *variable) {
    size_t n = name_length(variable);
    for (size_t i = 0; i < s->count; i++) {
        if (name_length(s->items[i]) == n && strncmp(s->items[i], variable, n) == 0) {
            free(s->items[i]);
            s->items[i] = variable;
            return;
        }
    }
    push(s, variable);
}

static void set_text(struct strings *s, const char *name, const char *value) {
    if (value != NULL && value[0] != '\0')
        set(s, ei_asprintf("%s=%s", name, value));
}

static void set_number(struct strings *s, const char *name, uint64_t value) {
    set(s, ei_asprintf("%s=%" PRIu64, name, value));
}

/* PyTorch's names. torchrun takes the defaults of its options from PET_*. */
static void set_gang(struct strings *s, const Eider__V1__RunTask *m) {
    set_number(s, "RANK", m->id->task);
    set_number(s, "NODE_RANK", m->id->task);
    set_number(s, "LOCAL_RANK", 0);
    set_number(s, "WORLD_SIZE", m->spec->tasks);
    set_text(s, "MASTER_ADDR", m->gang_host);
    set_number(s, "MASTER_PORT", m->gang_port);
    set_number(s, "PET_NODE_RANK", m->id->task);
    set_number(s, "PET_NNODES", m->spec->tasks);
    set_text(s, "PET_MASTER_ADDR", m->gang_host);
    set_number(s, "PET_MASTER_PORT", m->gang_port);
}

char **ei_program_environment(const struct program *p) {
    const Eider__V1__Command *c = p->command;
    struct strings env = {0};
    set_text(&env, "PATH", CLEAN_PATH);
    set_text(&env, "HOME", p->account.home);
    set_text(&env, "USER", p->account.name);
    set_text(&env, "LOGNAME", p->account.name);
    set_text(&env, "SHELL", "/bin/sh");
    set_text(&env, "LANG", "C.UTF-8");
    set_text(&env, "TMPDIR", p->scratch);
    for (size_t i = 0; i < c->n_environment; i++)
        set(&env, filled(p, c->environment[i]));
    set_number(&env, "EIDER_JOB_ID", p->m->id->job);
    set_text(&env, "EIDER_STEP", p->m->spec->name);
    set(&env, ei_asprintf("EIDER_TASK_INDEX=%" PRId64, ei_program_index(p)));
    set_number(&env, "EIDER_TASK_COUNT", p->m->spec->tasks);
    set_number(&env, "EIDER_TASK", p->m->id->task);
    set_text(&env, "EIDER_TASK_ITEM", has_item(p) ? p->m->split->item : "");
    set_number(&env, "EIDER_ATTEMPT", p->m->id->attempt);
    set_number(&env, "EIDER_CORES", EI_MAX(p->m->cores, 1u));
    if (p->m->memory_bytes > 0)
        set_number(&env, "EIDER_MEMORY_BYTES", p->m->memory_bytes);
    set_text(&env, "EIDER_WORKER", p->runner->name);
    set_text(&env, "EIDER_WORKER_PYTHON", getenv("PYSPARK_PYTHON"));
    set_text(&env, "EIDER_USER", c->user);
    set_text(&env, "EIDER_TASK_DIR", p->scratch);
    set_text(&env, "EIDER_SUBMIT_DIR", c->submit_directory);
    set_text(&env, "EIDER_OUTPUT_DIR", p->output_tmp);
    set_text(&env, "EIDER_GPUS", p->m->gpus);
    set_text(&env, "CUDA_VISIBLE_DEVICES", p->m->gpus);
    if (p->m->gang_port != 0)
        set_gang(&env, p->m);
    if (p->covered)
        set_text(&env, EI_VIEW_HIDDEN_BY,
                 p->runner->accounts[0] != '\0' ? p->runner->accounts
                                                : "the file of `eider worker --accounts FILE`");
    push(&env, NULL);
    return env.items;
}
