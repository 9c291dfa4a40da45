/* The data files of a table, as its format describes them to a scan. */
#ifndef EIDER_SCHEMA_FILE_H
#define EIDER_SCHEMA_FILE_H

#include "storage/schema/predicate.h"

enum ei_delete_kind {
    EI_DELETE_VECTOR,
    EI_DELETE_POSITIONS, /* a Parquet file of (file_path, pos) */
    EI_DELETE_EQUALITY,  /* a Parquet file of values */
};

/* Rows of a data file that no longer count. */
struct ei_table_delete {
    enum ei_delete_kind kind;
    const char *path; /* absolute, or a URI; NULL: an inline vector */
    int64_t bytes;    /* of that file; 0: unknown */
    int64_t rows;     /* of a vector: its cardinality */
    /* A vector in a file is framed: 4 bytes of size at `offset`, the magic number, the bitmap, and
     * 4 bytes of CRC; `length` covers all four. An inline one is the magic number and the bitmap.
     */
    int64_t offset, length;
    const void *data;
    const int32_t *equality_ids;
    size_t equality_count;
    const void *origin; /* the format's */
};
struct ei_table_deletes {
    const struct ei_table_delete **items; /* data files may share one */
    size_t count;
};

enum ei_row_change {
    EI_ROWS_INSERTED,
    EI_ROWS_DELETED,
    EI_ROWS_LABELLED, /* the file has the column _change_type */
};

/* What it points to lives as long as both its list and the snapshot do. */
struct ei_table_file {
    const char *path; /* absolute, or a URI; decoded, and without "file:" */
    int64_t rows;     /* with the deleted ones; -1: unknown */
    int64_t bytes, modified_ms;

    const char *stored_path; /* as the metadata and position deletes spell it; NULL: as `path` */
    const struct ei_partition_spec *spec; /* or NULL */
    const struct ei_value *partition;     /* one for each field of the spec */
    struct ei_stats_list stats;           /* at least those that were asked for, if it has them */
    struct ei_table_deletes deletes;      /* only those that apply to it */
    int64_t sequence;                     /* data sequence number, or default row commit version */
    int64_t first_row_id;
    bool has_row_ids;
    bool local_times;   /* its TIMESTAMPTZ partition values had no zone: they are in the reader's */
    const void *origin; /* the format's, for a commit that removes the file */

    /* In a change feed: */
    enum ei_row_change change;
    const struct ei_table_delete *only; /* a vector: no other rows are read; or NULL */
    struct {
        int64_t version, time_ms, ordinal;
    } commit; /* set by ei_changes_list */
};

/* From its statistics or its identity partition. */
struct ei_column_stats ei_table_file_stats(const struct ei_table_file *f, int32_t field_id);

static inline enum ei_match ei_table_file_match(const struct ei_predicate *p,
                                                const struct ei_table_file *f) {
    return ei_predicate_match(p, &(struct ei_row_summary){f->rows, f->stats, f->spec, f->partition,
                                                          .local_times = f->local_times});
}

/* How the fields of the schema are found in data files. */
struct ei_file_mapping {
    /* By field id, and in a file without ids by mapped_names. Else by physical name, in any case.
     */
    bool by_id;
    bool spark_calendars; /* dates of files that Spark has marked as Julian are rebased */
    /* The columns in which rewritten rows keep their lineage; NULL: the table has none. */
    const char *row_id_column, *row_version_column;
    struct ei_field_list dropped; /* columns of older schemas, which equality deletes may name */
};

#endif
