/* Directories that are to go: of tables that were dropped, of files that were written. */
#ifndef EIDER_MASTER_TABLES_USE_H
#define EIDER_MASTER_TABLES_USE_H

#include "foundation/base/map.h"

#include <stdbool.h>
#include <stdint.h>

struct ei_master;

/* What all jobs read and write, indexed at the first question. It is valid for one turn. */
struct ei_path_uses {
    const struct ei_master *master; /* the rest is zeroed at first */
    bool indexed;
    struct ei_map read;    /* files, and the directories above them */
    struct ei_map written; /* directories */
    struct ei_map staging; /* directory -> its job */
};
/* Does a job read or write there? *over: one that wrote there has ended. */
bool ei_path_is_used(struct ei_path_uses *u, const char *path, bool *over);
void ei_path_uses_release(struct ei_path_uses *u);

/* A backup names each table's manifest of that moment, so manifests older than the last backup or
 * restore do not expire. This setting has its Unix time in milliseconds. */
#define EI_CHOICE_LAST_BACKUP "last_backup_ms"
int64_t ei_last_backup_ms(const struct ei_master *m); /* 0: never */

#endif
