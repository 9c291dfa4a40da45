/* What planner, master and worker may know of a table without knowing its source: its traits and
 * its options. The sources themselves are in source/source.h. */
#ifndef EIDER_WIRE_INPUT_H
#define EIDER_WIRE_INPUT_H

#include "foundation/wire/messages.h"

#include <stdbool.h>

/* Bits of TableInput.traits. They travel between processes: append only. */
enum ei_input_trait {
    /* Slices are ranges of rows of Parquet files: row counts are exact, and a column that is not
     * read costs nothing. */
    EI_INPUT_COLUMNAR = 1,
    /* The column cache may keep it: its rows do not depend on which columns are read. */
    EI_INPUT_CACHEABLE = 2,
    /* Its values do not depend on the session's settings, such as the time zone. */
    EI_INPUT_TYPED = 4,
    /* A task may sample it first: reading it twice counts nothing twice. */
    EI_INPUT_REREADABLE = 8,
    /* Malformed lines become rows of NULLs instead of being skipped. */
    EI_INPUT_KEEPS_MALFORMED = 16,
    /* Its reader opens whole files, whatever the slices say. */
    EI_INPUT_WHOLE_FILES = 32,
    /* Its source can narrow the splits to a stage's columns and filters. */
    EI_INPUT_PLANS_SPLITS = 64,
    /* Its rows may change between readings: however small, it is not read by each task of a stage.
     */
    EI_INPUT_READ_ONCE = 128,
    /* Its reader may need columns that the statement does not name. */
    EI_INPUT_ALL_COLUMNS = 1024,
};

bool ei_input_is(const Eider__V1__TableInput *in, enum ei_input_trait trait);

static inline const char *ei_column_stored_name(const Eider__V1__Column *c) {
    return c->stored_name[0] != '\0' ? c->stored_name : c->name;
}

/* The last value given for the key, in any case; NULL if there is none. */
const char *ei_input_option(const Eider__V1__TableInput *in, const char *key);
bool ei_input_option_is(const Eider__V1__TableInput *in, const char *key, const char *value);
/* Copies both. */
void ei_input_add_option(Eider__V1__TableInput *in, const char *key, const char *value);
/* Adds each of "a=1, b='x,y'"; values stay SQL. */
void ei_input_add_options(Eider__V1__TableInput *in, const char *sql);
/* Bytes of the first option in such a text. */
size_t ei_input_option_length(const char *sql);

/* Older gateways, and jobs that they stored, have a `kind` and options as one text. Fills source,
 * traits and properties from these. */
void ei_input_upgrade(Eider__V1__TableInput *in);
/* The kind under which older workers know the source; SOURCE_OTHER makes them refuse it. */
Eider__V1__SourceKind ei_input_older_kind(const char *source);

#endif
