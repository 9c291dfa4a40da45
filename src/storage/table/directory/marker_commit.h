/* Puts the files that a statement's tasks have written into place at S3 or WebHDFS, so that Eider's
 * readers see all of them or none (files/markers.h). A commit that was cut off can be repeated.
 *
 * After a failure readers see what was there before, except with EI_OUTCOME_UNKNOWN: then they see
 * that or all of the new. */
#ifndef EIDER_TABLE_DIRECTORY_MARKER_COMMIT_H
#define EIDER_TABLE_DIRECTORY_MARKER_COMMIT_H

#include "storage/files/far.h"

struct ei_commit_file {
    char *staged; /* below the staging directory */
    char *name;   /* below the target; its last part begins with part-TOKEN */
    uint64_t bytes;
};

struct ei_foreign_commit {
    const char *target, *staging; /* URIs of one store */
    const char *token;
    enum {
        EI_COMMIT_CREATE,
        EI_COMMIT_APPEND,
        EI_COMMIT_OVERWRITE,
        EI_COMMIT_OVERWRITE_PARTITIONS, /* only the folders that get files */
    } mode;
    bool repeated;     /* perhaps: another gateway may have begun or finished it */
    bool success_file; /* _SUCCESS, when other programs can read the directory too */
    const struct ei_commit_file *files;
    size_t count;
};

/* *warning is filled if the commit succeeds but leaves something for other programs to trip over.
 */
int ei_foreign_commit_directory(struct ei_far *f, const struct ei_foreign_commit *c,
                                struct ei_error *warning, struct ei_error *e);
/* The target is to be the one file; its `name` is not used. */
int ei_foreign_commit_file(struct ei_far *f, const struct ei_foreign_commit *c, struct ei_error *e);
/* Only moves the files, for a table whose log says which of them count. */
int ei_foreign_move_files(struct ei_far *f, const struct ei_foreign_commit *c, struct ei_error *e);

#endif
