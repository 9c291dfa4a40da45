#include "cli/mapreduce/mapreduce.h"
#include "cli/program.h"
#include "cluster/client/store.h"

#include "foundation/base/mem.h"
#include "foundation/os/os.h"
#include "storage/files/output.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <utime.h>

#define BYTES_A_REDUCER (256u << 20)
#define REDUCERS_MOST 32
#define WAIT_STEP_MS 500
#define LEFT_BEHIND_TRIES 50
#define SHELL_BYTES "|&;<>()$`\\\"'*?[]#~={}!\n"

void ei_mapreduce_init(struct ei_mapreduce *m) {
    *m = (struct ei_mapreduce){.reducers = -1, .retries = 1};
    m->files = json_object_new_array();
    m->rules = json_object_new_object();
    m->env = json_object_new_object();
}

void ei_mapreduce_release(struct ei_mapreduce *m) {
    for (size_t i = 0; i < m->input_count; i++)
        free(m->inputs[i]);
    for (size_t i = 0; i < m->listed.count; i++)
        json_object_put(m->listed.entries[i].value);
    ei_map_release(&m->listed);
    ei_far_release(&m->far);
    free(m->inputs);
    free(m->output);
    json_object_put(m->map);
    json_object_put(m->combine);
    json_object_put(m->reduce);
    json_object_put(m->files);
    json_object_put(m->rules);
    json_object_put(m->env);
}

void ei_mapreduce_add_input(struct ei_mapreduce *m, char *path) {
    EI_GROW(m->inputs, m->input_count, m->input_capacity);
    m->inputs[m->input_count++] = path;
}

int ei_mapreduce_place_names(struct ei_mapreduce *m, const struct ei_cluster_address *a,
                             struct ei_store *s, struct ei_error *e) {
    int rc = 0;
    for (size_t i = 0; rc == 0 && i <= m->input_count; i++) {
        char **name = i < m->input_count ? &m->inputs[i] : &m->output;
        if (*name == NULL || **name == '/' || ei_is_object_uri(*name) ||
            (s->root == NULL && (rc = ei_store_open(s, a, e)) != 0))
            continue;
        char *place = ei_store_place(s, *name, e);
        rc = place != NULL ? 0 : -1;
        m->far.store = s->far->store;
        free(*name);
        *name = place;
    }
    return rc;
}

/* ---- files that are sent along ---- */

bool ei_mapreduce_ships(const struct ei_mapreduce *m, const char *name) {
    for (size_t i = 0; i < json_object_array_length(m->files); i++)
        if (strcmp(ei_cli_text(json_object_array_get_idx(m->files, i), "name"), name) == 0)
            return true;
    return false;
}

int ei_mapreduce_ship(struct ei_mapreduce *m, const struct ei_cluster_address *a, const char *path,
                      const char *name, struct ei_error *e) {
    char hash[EI_SHA256_HEX], *kept = NULL;
    if (ei_mapreduce_ships(m, name))
        return ei_fail(e, EI_USAGE, "two files of the job have the name %s", name);
    if (ei_store_keep(a, path, hash, &kept, e) != 0)
        return -1;
    struct json_object *o = json_object_new_object();
    json_object_object_add(o, "name", json_object_new_string(name));
    json_object_object_add(o, "path", json_object_new_string(kept));
    json_object_object_add(o, "sha256", json_object_new_string(hash));
    json_object_array_add(m->files, o);
    free(kept);
    return 0;
}

/* "m.py" or "./m.py" is sent along; "tools/m.py" is named by its whole path. */
static int add_word(struct ei_mapreduce *m, const struct ei_cluster_address *a, const char *word,
                    struct json_object *argv, struct ei_error *e) {
    const char *name = strncmp(word, "./", 2) == 0 ? word + 2 : word;
    struct stat st;
    bool file = word[0] != '/' && stat(word, &st) == 0 && S_ISREG(st.st_mode);
    bool here = strchr(name, '/') == NULL; /* and so it is there, too */
    int rc = 0;
    if (file && here && !ei_mapreduce_ships(m, name))
        rc = ei_mapreduce_ship(m, a, word, name, e);
    if (argv == NULL)
        return rc;
    bool program = json_object_array_length(argv) == 0 && name == word &&
                   ei_mapreduce_ships(m, name) && !ei_cli_in_path(name);
    char *text = file && !here ? ei_path_absolute(word, NULL)
                 : program     ? ei_asprintf("./%s", word)
                               : ei_strdup(word);
    json_object_array_add(argv, json_object_new_string(text));
    free(text);
    return rc;
}

int ei_mapreduce_command(struct ei_mapreduce *m, const struct ei_cluster_address *a,
                         const char *text, struct json_object **argv, struct ei_error *e) {
    bool shell = strpbrk(text, SHELL_BYTES) != NULL;
    int rc = 0;
    *argv = json_object_new_array();
    if (shell) {
        json_object_array_add(*argv, json_object_new_string("/bin/sh"));
        json_object_array_add(*argv, json_object_new_string("-c"));
        json_object_array_add(*argv, json_object_new_string(text));
    }
    for (const char *p = text; rc == 0 && *p != '\0';) {
        size_t n = strcspn(p, " \t\n;|&()<>'\"");
        char *word = ei_strndup(p, n);
        if (n > 0)
            rc = add_word(m, a, word, shell ? NULL : *argv, e);
        free(word);
        p += n + (p[n] != '\0');
    }
    if (rc == 0 && json_object_array_length(*argv) == 0)
        rc = ei_fail(e, EI_USAGE, "a program of the job is empty");
    return rc;
}

/* ---- the job ---- */

static void copy_member(struct json_object *from, const char *key, struct json_object *to) {
    struct json_object *v = NULL;
    if (json_object_object_get_ex(from, key, &v))
        json_object_object_add(to, key, json_object_get(v));
}

static struct json_object *identity(void) {
    struct json_object *argv = json_object_new_array();
    json_object_array_add(argv, json_object_new_string("cat"));
    return argv;
}

/* A step of the job, with what all have in common; *records is for its caller to fill. */
static struct json_object *add_step(const struct ei_mapreduce *m, struct json_object *steps,
                                    struct json_object *order, const char *name,
                                    struct json_object *argv, struct json_object **records) {
    static const char *const claims[] = {"cores", "memory_bytes", "needs", "labels",
                                         "task_time_limit_ms"};
    struct json_object *step = json_object_new_object();
    *records = json_object_new_object();
    json_object_object_add(step, "name", json_object_new_string(name));
    json_object_object_add(step, "argv", argv != NULL ? json_object_get(argv) : identity());
    json_object_object_add(step, "records", *records);
    json_object_object_add(*records, "step", json_object_new_string(name));
    if (strcmp(name, "commit") != 0) {
        for (size_t i = 0; i < EI_ARRAY_LEN(claims); i++)
            copy_member(order, claims[i], step);
        json_object_object_add(step, "env", json_object_get(m->env));
        json_object_object_add(*records, "files", json_object_get(m->files));
        json_object_object_foreach(m->rules, key, value) {
            json_object_object_add(*records, key, json_object_get(value));
        }
    }
    json_object_object_add(step, "retries", json_object_new_int64(m->retries));
    json_object_array_add(steps, step);
    return step;
}

static void wait_for_step(struct json_object *step, const char *name) {
    struct json_object *after = json_object_new_array();
    json_object_array_add(after, json_object_new_string(name));
    json_object_object_add(step, "after_steps", after);
}

static struct json_object *steps(const struct ei_mapreduce *m, struct json_object *order,
                                 struct json_object *splits, long reducers,
                                 struct json_object *bounds) {
    struct json_object *list = json_object_new_array(), *records,
                       *output = json_object_new_string(m->output);
    size_t parts = reducers > 0 ? (size_t)reducers : json_object_array_length(splits);
    (void)add_step(m, list, order, "map", m->map, &records);
    json_object_object_add(records, "splits", json_object_get(splits));
    json_object_object_add(records, "reducers", json_object_new_int64(reducers));
    if (bounds != NULL)
        json_object_object_add(records, "bounds", json_object_get(bounds));
    if (m->combine != NULL)
        json_object_object_add(records, "combiner", json_object_get(m->combine));
    if (reducers > 0) {
        (void)add_step(m, list, order, "reduce", m->reduce, &records);
        json_object_object_add(records, "from", json_object_new_string("map"));
    }
    json_object_object_add(records, "output", json_object_get(output));
    struct json_object *commit = add_step(m, list, order, "commit", NULL, &records);
    wait_for_step(commit, reducers > 0 ? "reduce" : "map");
    json_object_object_add(records, "output", output);
    json_object_object_add(records, "parts", json_object_new_uint64(parts));
    return list;
}

static void fill_order(struct json_object *order, struct json_object *list) {
    static const char *const moved[] = {"cores", "memory_bytes", "needs", "labels",
                                        "task_time_limit_ms"};
    for (size_t i = 0; i < EI_ARRAY_LEN(moved); i++)
        json_object_object_del(order, moved[i]);
    json_object_object_add(order, "steps", list);
}

/* From before there is a job, so that none is left behind. */
static volatile sig_atomic_t interrupted;

static void on_signal(int number) {
    interrupted = number;
}

static void listen_to_signals(void) {
    const struct sigaction act = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    (void)sigaction(SIGINT, &act, NULL);
    (void)sigaction(SIGTERM, &act, NULL);
}

int ei_mapreduce_submit(struct ei_mapreduce *m, const struct ei_cluster_address *a,
                        struct json_object *order, long long *job, struct ei_error *e) {
    struct json_object *splits = NULL, *answer = NULL, *bounds = NULL;
    uint64_t total = 0;
    struct stat st;
    int rc = 0;
    listen_to_signals();
    if (ei_is_far(m->output))
        rc = ei_far_output_is_free(&m->far, m->output, e);
    else if (lstat(m->output, &st) == 0)
        rc = ei_fail(e, EI_EXISTS,
                     "the output directory %s already exists: remove it or choose another one",
                     m->output);
    if (rc == 0)
        rc = ei_splits_plan(m, &splits, &total, e);
    if (rc == 0) {
        long wanted = (long)(total / BYTES_A_REDUCER) + 1;
        long reducers = m->reducers >= 0 ? m->reducers : EI_MIN(wanted, REDUCERS_MOST);
        if (m->whole_order && reducers > 1)
            rc = ei_sample_bounds(m, splits, reducers, &bounds, e);
        fill_order(order, steps(m, order, splits, reducers, bounds));
    }
    if (rc == 0 && interrupted != 0)
        rc = ei_fail(e, EI_CANCELLED, "interrupted");
    if (rc == 0)
        rc = ei_cluster_send(a, true, "POST", "/v1/jobs",
                             json_object_to_json_string_ext(order, JSON_C_TO_STRING_PLAIN), &answer,
                             e);
    *job = rc == 0 ? ei_cli_int(answer, "job") : 0;
    json_object_put(answer);
    json_object_put(bounds);
    json_object_put(splits);
    json_object_put(order);
    return rc;
}

/* ---- waiting ---- */

static void cancel(const struct ei_cluster_address *a, long long id) {
    struct json_object *answer = NULL;
    struct ei_error e = {0};
    char *path = ei_asprintf("/v1/jobs/%lld/cancel", id);
    (void)ei_cluster_send(a, false, "POST", path, NULL, &answer, &e);
    json_object_put(answer);
    free(path);
}

/* Parts of a job that did not succeed. Its workers remove them, but its last tasks may still be
 * ending; who waits for the job can rely on it. */
static void remove_left_behind(const struct ei_mapreduce *m, long long id) {
    char *path = ei_records_aside(m->output, (uint64_t)id);
    const struct timespec pause = {.tv_nsec = 20000000};
    for (int i = 0, quiet = 0; i < LEFT_BEHIND_TRIES && quiet < 5; i++) {
        struct stat st;
        quiet = lstat(path, &st) == 0 ? 0 : quiet + 1;
        (void)ei_remove_tree(path, NULL);
        (void)nanosleep(&pause, NULL);
    }
    free(path);
}

int ei_mapreduce_wait(const struct ei_mapreduce *m, const struct ei_cluster_address *a,
                      long long id, ei_mapreduce_progress progress, void *data,
                      struct json_object **job, struct ei_error *e) {
    char *path = ei_asprintf("/v1/jobs/%lld?wait_ms=%d", id, WAIT_STEP_MS);
    bool cancelled = false;
    int rc = 0;
    for (*job = NULL; rc == 0;) {
        json_object_put(*job);
        *job = NULL;
        rc = ei_cluster_follow(a, path, job, e);
        if (rc == 0 && progress != NULL)
            progress(data, *job);
        if (rc != 0 || ei_cli_has_ended(*job))
            break;
        if (interrupted != 0 && !cancelled)
            cancel(a, id);
        cancelled = interrupted != 0;
    }
    if (rc == 0 && strcmp(ei_cli_text(*job, "state"), "succeeded") != 0 && !ei_is_far(m->output))
        remove_left_behind(m, id);
    free(path);
    return rc;
}
