/* `hadoop fs -ls`, `-cat`, `-put` and so on, over the cluster's default store. What they print,
 * take and return has the form of Hadoop's commands, because programs read it. */
#include "cli/hadoop/hadoop_fs.h"
#include "cli/hadoop/hadoop.h"

#include "foundation/base/mem.h"
#include "storage/files/grants.h"

#include <errno.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ANY 1000000 /* paths */

static int help(struct ei_fs *f);
static int usage(struct ei_fs *f);
static int expunge(struct ei_fs *f);

struct ei_fs_verb {
    const char *name;
    const char *options; /* t: has a value; after * an unknown one is no option any more */
    int least, most;     /* paths */
    const char *arguments, *help;
    int (*run)(struct ei_fs *f);
};
static const struct ei_fs_verb VERBS[] = {
    {"-appendToFile", "", 2, ANY, "LOCAL ... PATH",
     "append files, or standard input (-), to a file", ei_fs_append},
    {"-cat", "ignoreCrc", 1, ANY, "PATH ...", "print files", ei_fs_cat},
    {"-checksum", "", 1, ANY, "PATH ...", "checksums of files, as HDFS computes them",
     ei_fs_checksum},
    {"-chgrp", "R", 2, ANY, "[-R] GROUP PATH ...", "change the group of files", ei_fs_chgrp},
    {"-chmod", "* R", 2, ANY, "[-R] MODE PATH ...", "set permissions, like 755 or g+w,o-r",
     ei_fs_chmod},
    {"-chown", "R", 2, ANY, "[-R] [OWNER][:GROUP] PATH ...", "change the owner of files",
     ei_fs_chown},
    {"-copyFromLocal", "f p l d t: q:", 1, ANY, "[-f] [-p] LOCAL ... PATH", "the same as -put",
     ei_fs_put},
    {"-copyToLocal", "f p crc ignoreCrc t: q:", 1, ANY, "[-f] [-p] PATH ... LOCAL",
     "the same as -get", ei_fs_get},
    {"-count", "q h v u x", 1, ANY, "[-q] [-u] [-h] [-v] PATH ...",
     "count directories, files and bytes; -q: also show quotas", ei_fs_count},
    {"-cp", "f p d t: q:", 2, ANY, "[-f] [-p] PATH ... PATH", "copy", ei_fs_cp},
    {"-df", "h", 0, ANY, "[-h] [PATH ...]", "show capacity and free space", ei_fs_df},
    {"-du", "s h v x", 0, ANY, "[-s] [-h] [-v] [PATH ...]", "sizes", ei_fs_du},
    {"-dus", "h v x", 0, ANY, "[-h] [PATH ...]", "the same as -du -s", ei_fs_dus},
    {"-expunge", "immediate", 0, 0, "-immediate", "empty the trash", expunge},
    {"-find", "* L H", 0, ANY, "PATH ... [-name PATTERN] [-iname PATTERN] [-print] [-print0]",
     "names of files that match", ei_fs_find},
    {"-get", "f p crc ignoreCrc t: q:", 1, ANY, "[-f] [-p] PATH ... LOCAL", "fetch files",
     ei_fs_get},
    {"-getmerge", "nl skip-empty-file", 2, ANY, "[-nl] [-skip-empty-file] PATH ... LOCAL",
     "download files as one concatenated file; -nl: add a newline after each", ei_fs_getmerge},
    {"-head", "", 1, 1, "PATH", "print the first kilobyte", ei_fs_head},
    {"-help", "", 0, ANY, "[VERB ...]", "this text", help},
    {"-ls", "C d h q R t S r u", 0, ANY, "[-C] [-d] [-h] [-R] [-t] [-S] [-r] [-u] [PATH ...]",
     "list files; -C: names only; -t, -S: sort by time, by size; -r: reverse", ei_fs_ls},
    {"-lsr", "C d h q t S r u", 0, ANY, "[PATH ...]", "the same as -ls -R", ei_fs_lsr},
    {"-mkdir", "p", 1, ANY, "[-p] PATH ...", "make directories", ei_fs_mkdir},
    {"-moveFromLocal", "f p l d", 1, ANY, "[-f] LOCAL ... PATH",
     "-put, then delete the local files", ei_fs_move_from_local},
    {"-mv", "", 2, ANY, "PATH ... PATH", "rename", ei_fs_mv},
    {"-put", "f p l d t: q:", 1, ANY, "[-f] [-p] LOCAL ... PATH",
     "upload files; - is standard input", ei_fs_put},
    {"-rm", "f r R skipTrash safely", 1, ANY, "[-f] [-r] [-skipTrash] PATH ...",
     "remove files; the replicated store keeps them in the trash for a day", ei_fs_rm},
    {"-rmdir", "-ignore-fail-on-non-empty", 1, ANY, "[--ignore-fail-on-non-empty] PATH ...",
     "remove empty directories", ei_fs_rmdir},
    {"-rmr", "f skipTrash", 1, ANY, "PATH ...", "the same as -rm -r", ei_fs_rmr},
    {"-setrep", "R w", 2, ANY, "[-R] [-w] N PATH ...",
     "set the number of copies in the replicated store; -w: wait for them", ei_fs_setrep},
    {"-stat", "R", 1, ANY, "[FORMAT] PATH ...",
     "%b bytes, %F kind, %n name, %u %g owner, %a %A mode, %y %Y changed, %x %X read, %o %r",
     ei_fs_stat},
    {"-tail", "f s:", 1, 1, "[-f] [-s SECONDS] PATH", "print the last kilobyte; -f: follow",
     ei_fs_tail},
    {"-test", "d e f s w r z", 1, 1, "-[defswrz] PATH",
     "exit code 0 if it exists (is a directory, a file, not empty, writable, readable, empty)",
     ei_fs_test},
    {"-text", "ignoreCrc", 1, ANY, "PATH ...", "print files, decompressing .gz and .zst",
     ei_fs_text},
    {"-touch", "a m c t:", 1, ANY, "[-a] [-m] [-c] [-t yyyyMMdd:HHmmss] PATH ...",
     "update timestamps, and create missing files", ei_fs_touch},
    {"-touchz", "", 1, ANY, "PATH ...", "create empty files", ei_fs_touchz},
    {"-usage", "", 0, ANY, "[VERB ...]", "show the usage of commands", usage},
};

static const struct ei_fs_verb *find_verb(const char *name, bool dash) {
    for (size_t i = 0; i < EI_ARRAY_LEN(VERBS); i++)
        if (strcmp(VERBS[i].name + (dash ? 0 : 1), name) == 0)
            return &VERBS[i];
    return NULL;
}

/* ---- what verbs share ---- */

/* An option in its verb's list: up to a space or colon. */
static bool is_word(const char *at, const char *word, size_t n) {
    return strncmp(at, word, n) == 0 && (at[n] == ' ' || at[n] == ':' || at[n] == '\0');
}

bool ei_fs_given(const struct ei_fs *f, const char *option) {
    for (int i = 0; i < f->given_count; i++)
        if (is_word(f->given[i], option, strlen(option)))
            return true;
    return false;
}

int ei_fs_failed(struct ei_fs *f) {
    if (f->e.code == EI_IO && f->store.replicated != NULL && signal(SIGPIPE, SIG_DFL) != SIG_ERR &&
        poll(&(struct pollfd){STDOUT_FILENO, 0, 0}, 1, 0) > 0)
        (void)raise(SIGPIPE); /* who read it has had enough */
    (void)fflush(stdout);     /* in the order in which it happened */
    (void)fprintf(stderr, "%s: %s\n", f->verb->name + 1, f->e.text);
    return 1;
}

int ei_fs_wrong(struct ei_fs *f, const char *fmt, ...) {
    va_list ap;
    va_start(ap, fmt);
    (void)fprintf(stderr, "%s: ", f->verb->name);
    (void)vfprintf(stderr, fmt, ap);
    va_end(ap);
    (void)fprintf(stderr, "\nUsage: hadoop fs [generic options] %s %s\n", f->verb->name,
                  f->verb->arguments);
    return EI_FS_WRONG;
}

int ei_fs_find_all(struct ei_fs *f, struct ei_store_files *out) {
    int code = 0;
    for (int i = 0; i < f->path_count; i++)
        if (ei_store_find(&f->store, f->paths[i], out, &f->e) != 0)
            code = ei_fs_failed(f);
    return code;
}

int ei_fs_find_below(struct ei_fs *f, bool deep, struct ei_store_files *out) {
    int code = ei_fs_find_all(f, out);
    for (size_t i = 0, top = out->count; deep && i < top; i++)
        if (S_ISDIR(out->items[i].st.st_mode) &&
            ei_store_list(&f->store, out->items[i].name, true, out, &f->e) != 0)
            code = ei_fs_failed(f);
    return code;
}

const char *ei_fs_last_name(const char *path) {
    const char *slash = strrchr(path, '/');
    return slash != NULL ? slash + 1 : path;
}

void ei_fs_size(char out[32], uint64_t bytes, bool human) {
    static const char units[] = " KMGTPE";
    size_t unit = 0;
    uint64_t whole = bytes;
    for (; human && whole >= 1024; unit++)
        whole /= 1024;
    double n = (double)bytes / (double)(1ull << 10 * unit);
    if (unit == 0)
        (void)snprintf(out, 32, "%llu", (unsigned long long)bytes);
    else if ((bytes & ((1ull << 10 * unit) - 1)) == 0)
        (void)snprintf(out, 32, "%llu %c", (unsigned long long)whole, units[unit]);
    else if (n >= 1023.95) /* it would round to 1024.0 */
        (void)snprintf(out, 32, "%.1f %c", n / 1024, units[unit + 1]);
    else
        (void)snprintf(out, 32, "%.1f %c", n, units[unit]);
}

const char *ei_fs_user(uid_t uid, char digits[16]) {
    if (ei_store_person_name(uid) != NULL)
        return ei_store_person_name(uid);
    const struct passwd *user = getpwuid(uid);
    (void)snprintf(digits, 16, "%u", uid);
    return user != NULL ? user->pw_name : digits;
}

const char *ei_fs_group(gid_t gid, char digits[16]) {
    if (ei_store_person_name(gid) != NULL)
        return ei_store_person_name(gid);
    const struct group *group = getgrgid(gid);
    (void)snprintf(digits, 16, "%u", gid);
    return group != NULL ? group->gr_name : digits;
}

/* ---- verbs about verbs ---- */

static int expunge(struct ei_fs *f) {
    if (f->store.replicated == NULL || !ei_fs_given(f, "immediate"))
        return 0; /* the leading master removes what is a day old */
    return ei_store_remove(&f->store, ".Trash", &f->e) == 0 || f->e.code == EI_NOT_FOUND
               ? 0
               : ei_fs_failed(f);
}

static int describe(struct ei_fs *f, bool help) {
    for (int i = 0; i < f->path_count; i++) {
        const char *name = f->paths[i] + (f->paths[i][0] == '-');
        const struct ei_fs_verb *v = find_verb(name, false);
        if (v == NULL)
            return ei_fs_wrong(f, "`%s': Unknown command", name);
        (void)printf(help ? "%s %s:\t%s\n" : "Usage: hadoop fs [generic options] %s %s\n", v->name,
                     v->arguments, v->help);
    }
    for (size_t i = 0; f->path_count == 0 && i < EI_ARRAY_LEN(VERBS); i++)
        (void)printf("  hadoop fs %s %s: %s\n", VERBS[i].name, VERBS[i].arguments, VERBS[i].help);
    return 0;
}

static int help(struct ei_fs *f) {
    return describe(f, true);
}

static int usage(struct ei_fs *f) {
    return describe(f, false);
}

static int unknown_verb(const char *name) {
    for (size_t i = 0; name == NULL && i < EI_ARRAY_LEN(VERBS); i++)
        (void)fprintf(stderr, "  hadoop fs %s %s: %s\n", VERBS[i].name, VERBS[i].arguments,
                      VERBS[i].help);
    if (name != NULL)
        (void)fprintf(stderr, "%s: Unknown command\n", name);
    if (name != NULL && find_verb(name, false) != NULL)
        (void)fprintf(stderr, "Did you mean -%s?  This command begins with a dash.\n", name);
    return EI_FS_WRONG;
}

/* ---- options ---- */

/* Where the verb's list has it, or NULL. */
static const char *option_of(const struct ei_fs_verb *v, const char *word, size_t n) {
    for (const char *p = v->options; *p != '\0'; p += strcspn(p, " "), p += *p == ' ')
        if (*p != '*' && is_word(p, word, n))
            return p;
    return NULL;
}

/* "R", "skipTrash"; "rf" for -r -f; "ptopax" for -p. False: it is none. */
static bool take_option(struct ei_fs *f, const char *word) {
    const char *whole = option_of(f->verb, word, strlen(word));
    size_t n = strlen(word);
    if (whole == NULL && word[0] == 'p' && 1 + strspn(word + 1, "topax") == n)
        whole = option_of(f->verb, "p", 1);
    for (size_t i = 0; whole == NULL && i < n; i++) {
        const char *one = option_of(f->verb, word + i, 1);
        if (one == NULL || one[1] == ':')
            return false;
    }
    for (size_t i = 0; i < (whole != NULL ? 1 : n) && f->given_count < EI_FS_GIVEN_MAX; i++)
        f->given[f->given_count++] = whole != NULL ? whole : option_of(f->verb, word + i, 1);
    return true;
}

static int read_options(struct ei_fs *f, int argc, char **argv) {
    int i = 0;
    for (; i < argc && argv[i][0] == '-' && argv[i][1] != '\0'; i++) {
        if (strcmp(argv[i], "--") == 0) {
            i++;
            break;
        }
        if (!take_option(f, argv[i] + 1)) {
            if (f->verb->options[0] == '*')
                break;
            return ei_fs_wrong(f, "Illegal option %s", argv[i]);
        }
        const char *last = f->given[f->given_count - 1];
        if (last[strcspn(last, " :")] == ':') {
            if (i + 1 == argc)
                return ei_fs_wrong(f, "option %s requires 1 argument", argv[i]);
            f->value = argv[++i];
        }
    }
    f->paths = argv + i;
    f->path_count = argc - i;
    if (f->path_count < f->verb->least)
        return ei_fs_wrong(f, "Not enough arguments: expected %d but got %d", f->verb->least,
                           f->path_count);
    if (f->path_count > f->verb->most)
        return ei_fs_wrong(f, "Too many arguments: expected %d but got %d", f->verb->most,
                           f->path_count);
    return 0;
}

static int take_store_setting(void *data, const char *name, const char *value, struct ei_error *e) {
    ei_store_grant_to_command(name, value);
    return 0;
}

static int take_setting(void *data, const char *name, const char *value, struct ei_error *e) {
    struct ei_fs *f = data;
    long number = strtol(value, NULL, 10);
    (void)take_store_setting(f, name, value, e);
    if (strcmp(name, "fs.trash.interval") == 0)
        f->no_trash = number == 0;
    if (strcmp(name, "fs.trash.interval") == 0 && f->store.replicated != NULL)
        f->store.replicated->trash_ms = (int64_t)EI_MIN(number, INT32_MAX) * 60000;
    if (strcmp(name, "dfs.replication") == 0 && f->store.replicated != NULL && number >= 1)
        f->store.replicated->upload.copies = (unsigned)EI_MIN(number, EI_COPIES_MAX);
    bool files = strcmp(name, "fs.defaultFS") == 0 || strcmp(name, "fs.default.name") == 0;
    return files ? ei_store_choose(&f->store, value, e) : 0;
}

/* ---- all of it ---- */

static int open_stores(struct ei_cli *c, struct ei_fs *f) {
    struct ei_cluster_address address;
    int rc = ei_cli_cluster(c, &address, &f->e);
    if (rc != 0)
        return -1;
    rc = ei_store_open(&f->store, &address, &f->e);
    ei_cluster_address_release(&address);
    ei_store_open_here(&f->here);
    return rc;
}

static int run(struct ei_fs *f, int argc, char **argv) {
    int words = 0;
    if (f->store.replicated == NULL)
        (void)ei_hadoop_site(take_store_setting, f, &f->e);
    if ((f->store.replicated != NULL && ei_hadoop_site(take_setting, f, &f->e) != 0) ||
        ei_hadoop_generic(argc, argv, take_setting, f, &words, &f->e) != 0) {
        (void)fprintf(stderr, "fs: %s\n", f->e.text);
        return EI_FS_WRONG;
    }
    EI_ASSERT(words < argc);
    int code = read_options(f, argc - words - 1, argv + words + 1);
    return code == 0 ? f->verb->run(f) : code;
}

int ei_hadoop_fs(struct ei_cli *c, int argc, char **argv) {
    struct ei_fs f = {0};
    int words = 0;
    if (ei_hadoop_generic(argc, argv, NULL, NULL, &words, &f.e) != 0) {
        (void)fprintf(stderr, "fs: %s\n", f.e.text);
        return EI_FS_WRONG;
    }
    f.verb = words < argc ? find_verb(argv[words], true) : NULL;
    if (f.verb == NULL)
        return unknown_verb(words < argc ? argv[words] : NULL);
    bool alone = f.verb->run == help || f.verb->run == usage;
    if (!alone && open_stores(c, &f) != 0) {
        ei_store_release(&f.store);
        return ei_cli_fail(&f.e);
    }
    if (f.store.replicated == NULL) /* no connections from here on: end like `cat | head` */
        (void)signal(SIGPIPE, SIG_DFL);
    int code = run(&f, argc, argv);
    ei_store_release(&f.store);
    ei_store_release(&f.here);
    return code;
}
