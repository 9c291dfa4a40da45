/* The columns that a scan can add to those of a table. */
#ifndef EIDER_SCHEMA_HIDDEN_H
#define EIDER_SCHEMA_HIDDEN_H

#include "storage/schema/schema.h"

/* X(name, column, type). Their order gives their field ids, which tasks are sent: append only. */
#define EI_HIDDEN_COLUMNS(X)                                                                       \
    X(CHANGE_TYPE, "_change_type", STRING)                                                         \
    X(COMMIT_VERSION, "_commit_version", LONG)                                                     \
    X(COMMIT_TIME, "_commit_timestamp", TIMESTAMPTZ)                                               \
    X(PATH, "filename", STRING)                                                                    \
    X(FILE, "eider_file", INT) /* its place in the list of files */                                \
    X(POSITION, "eider_position", LONG)                                                            \
    X(ROW_ID, "eider_row_id", LONG)                                                                \
    X(ROW_VERSION, "eider_row_version", LONG)                                                      \
    X(STORED_PATH, "eider_stored_path", STRING)                                                    \
    X(FILE_BYTES, "eider_file_bytes", LONG)                                                        \
    X(FILE_TIME, "eider_file_time", TIMESTAMPTZ)                                                   \
    X(FIRST_ROW_ID, "eider_first_row_id", LONG)                                                    \
    X(SEQUENCE, "eider_sequence", LONG)                                                            \
    X(SPEC, "eider_spec", INT)                                                                     \
    X(PARTITION, "eider_partition", STRUCT)                                                        \
    X(COMMIT_ORDINAL, "eider_commit_ordinal", INT)

enum ei_hidden_column {
#define X(name, column, type) EI_HIDDEN_##name,
    EI_HIDDEN_COLUMNS(X)
#undef X
        EI_HIDDEN_COUNT
};

static inline int32_t ei_hidden_id(enum ei_hidden_column column) {
    return -2 - (int32_t)column;
}
#define EI_HIDDEN_ID(name) ei_hidden_id(EI_HIDDEN_##name)

struct ei_field ei_hidden_field(enum ei_hidden_column column);

#endif
