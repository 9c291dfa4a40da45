/* Inside of table_facts: what is being found out about one FROM item. */
#ifndef EIDER_SOURCE_FACTS_H
#define EIDER_SOURCE_FACTS_H

#include "foundation/base/buf.h"
#include "sql/duck/rows.h"
#include "storage/source/source.h"
#include "storage/source/table_facts.h"
#include "foundation/os/mapped.h"

/* ---- what is known so far ---- */

struct ei_facts_file {
    char *path;
    uint64_t size;
    int64_t mtime_ns, ctime_ns;
    uint64_t inode, device;
    bool compressed; /* .gz, .zst */
    uint64_t rows;   /* 0: not known */
    /* A gzip file with other bytes behind its data: where that ends, and a copy without them. */
    uint64_t packed_end;
    int copy;          /* 0: none */
    uint64_t skipped;  /* ei_facts_skip */
    uint64_t mark;     /* of text: slice.h */
    bool growing;      /* somebody writes to it; size is where its last whole line ends */
    char *hidden_path; /* while `path` is that of a copy, in copy_fd; else NULL */
    int copy_fd;
};

/* A part of a file that is not divided further. begin = end = 0: the whole file. */
struct ei_facts_piece {
    size_t file;
    uint64_t begin, end;
    uint64_t weight_bytes;
};

struct ei_facts_type {
    char *name;
    const char *type;
};

/* The text that stands for large files while they are described (survey.h). */
struct ei_sample {
    const struct ei_facts *of;
    const char *text;
    size_t len;
    bool full; /* it has as many records as DuckDB looks at */
};

#define EI_PARQUET_SPLIT_BYTES_MIN (4U << 20)
#define EI_PARQUET_SPLIT_BYTES_MAX (512U << 20)
#define EI_TEXT_OVERLAP_BYTES (4u << 20) /* DuckDB takes lines of 2 MB */
#define EI_TEXT_HEAD_BYTES (1u << 20)    /* enough for the first block of text_blocks.h */

struct ei_facts {
    duckdb_connection c;
    const struct ei_table_call *call;
    const struct ei_table_limits *limits;
    struct ei_memo *memo; /* or NULL */
    uint32_t want_splits;
    bool mapped;                    /* tasks read the text where it lies */
    const struct ei_source *source; /* that the call names */
    struct ei_facts_file *files;
    size_t file_count, file_capacity;
    struct ei_buf user_options;  /* ", delim='|', header=true" as the user gave them, or "" */
    struct ei_facts_type *typed; /* CSV: columns whose type was found out */
    size_t typed_count, typed_capacity;
    bool wide;           /* CSV: UTF-16 */
    bool trimmed;        /* a gzip file has a copy */
    bool decimal_comma;  /* CSV: 1.234,5 */
    bool mixed_ends;     /* CSV: \n and \r\n in one file */
    struct ei_buf hints; /* other options that were found out, as in user_options */
    size_t path_cut;     /* bytes of the directory that relative paths are in, with its slash */
    bool absolute;       /* some paths were written whole */
    uint8_t *kinds;      /* CSV, of a sample: what tasks check each column as */
    const struct ei_sample *sample; /* NULL: the files are the user's */
    uint64_t overlap, head;         /* of slices that are no whole files: see FileSlice */
    struct ei_facts_piece *pieces;
    size_t piece_count, piece_capacity;
    struct ei_table_facts *out;
};

/* No files yet. Releasing leaves f->out. */
void ei_facts_init(struct ei_facts *f, duckdb_connection c, const struct ei_table_call *call,
                   uint32_t want_splits, const struct ei_table_limits *limits);
void ei_facts_release(struct ei_facts *f);
void ei_facts_set_label(struct ei_facts *f);
/* Describes f->files with f->source, here and now. */
int ei_facts_look(struct ei_facts *f, struct ei_error *e);

/* Sets a string field of a message; the message frees it. */
void ei_facts_set(char **field, const char *value);
/* The value of a named argument as the user wrote it, NULL if it was not given. */
const char *ei_facts_option(const struct ei_facts *f, const char *name);
/* The computed value of an option. *value stays if it was not given; a text is the caller's. */
int ei_facts_flag(const struct ei_facts *f, const char *name, bool *value, struct ei_error *e);
int ei_facts_text_option(const struct ei_facts *f, const char *name, char **value,
                         struct ei_error *e);
/* Makes user_options anew: what the user gave, f->typed and f->hints. */
void ei_facts_set_options(struct ei_facts *f);
/* The first named argument that is not in the NULL-terminated list, NULL if all are. */
const char *ei_facts_other_option(const struct ei_facts *f, const char *const *known);
/* -1 and *e, which names it, if there is such an argument. */
int ei_facts_only_options(const struct ei_facts *f, const char *const *known, struct ei_error *e);
/* Tasks read the table with this source, which has no options yet (ei_input_add_option). It is
 * f->source unless describe calls this. */
void ei_facts_set_source(struct ei_facts *f, const struct ei_source *source);
/* The same, with options as SQL: "delim='|', header=true". */
void ei_facts_set_reader(struct ei_facts *f, const struct ei_source *source, const char *options);
void ei_facts_add_column(struct ei_facts *f, const char *name, const char *type);
/* For statements that name the column; "": for all. Takes the sentence. */
void ei_facts_add_doubt(struct ei_facts *f, const char *column, struct ei_buf *sentence);
bool ei_facts_has_column(const struct ei_facts *f, const char *name); /* in any case */
/* Changes a type in all columns, nested ones too. A column of just this type is converted by
 * `before`, its name and `after`; if those are NULL, and inside other types, by a cast. */
void ei_facts_retype(struct ei_facts *f, const char *from, const char *to, const char *before,
                     const char *after);
/* read_csv(['/a', '/b'], options): options begin with ", " or are "". */
void ei_facts_put_call(struct ei_buf *b, const struct ei_facts *f, const char *function,
                       const char *options);
/* Is there a STRUCT whose fields have no names, as DuckDB prints one with an empty name? */
bool ei_facts_is_unnamed(const char *type);
/* Columns of a SELECT; an error names what was read. */
int ei_facts_describe(struct ei_facts *f, const char *function, const char *options,
                      struct ei_rows *out, struct ei_error *e);
void ei_facts_set_columns(struct ei_facts *f, const struct ei_rows *described);
/* It is read whole, by DuckDB's own function as the user called it. The reason
 * is copied. */
void ei_facts_whole(struct ei_facts *f, const char *function, const char *reason);

/* ---- facts_files.c ---- */

int ei_facts_find_files(struct ei_facts *f, struct ei_error *e);
/* ei_find_files, with paths that tasks can open. */
int ei_facts_match(const struct ei_facts *f, const char *pattern, const struct ei_find_rules *rules,
                   struct ei_found *out, struct ei_error *e);
/* of_store: the path is a shelved one. */
int ei_facts_add_file(struct ei_facts *f, const char *path, bool of_store, struct ei_error *e);
void ei_facts_keep_file(struct ei_facts *f, struct ei_facts_file file); /* takes its path */
void ei_facts_drop_empty_files(struct ei_facts *f);                     /* unless all are */
/* So many first bytes of a remote file can be read from now on. */
int ei_facts_fetch_head(const struct ei_facts *f, size_t file, uint64_t bytes, struct ei_error *e);

/* ---- facts_gzip.c ---- */

/* Does the user name a compression that the names of the files do not tell? Only DuckDB reads them
 * then; it takes a gzip file that breaks off for a shorter one, so that is checked before. */
bool ei_facts_packed_otherwise(const struct ei_facts *f);
int ei_facts_check_packed(const struct ei_facts *f, struct ei_error *e);
#define EI_PACKED_OTHERWISE "its compression does not follow from its name"

/* Would one of its files be trimmed? */
bool ei_gzip_is_padded(const Eider__V1__Split *split);
void ei_facts_trim_gzip(struct ei_facts *f);
/* -1 and *e, which names a file that was trimmed. */
int ei_facts_refuse_padding(const struct ei_facts *f, struct ei_error *e);
/* Trimmed files have the paths of their copies until ei_facts_name_files. DuckDB is to be told that
 * all are gzip files; if some are not, or what is read needs their names, they are refused. */
int ei_facts_hide_trimmed(struct ei_facts *f, struct ei_error *e);
/* What DuckDB opens: the file, or its copy. */
#define EI_FACTS_PATH 32
const char *ei_facts_read_path(const struct ei_facts_file *file, char buffer[EI_FACTS_PATH]);

/* ---- facts_layout.c ---- */

/* -1 and *e: it begins as files of other kinds do. */
int ei_facts_check_text(const char *path, const char *data, size_t len, struct ei_error *e);
/* -1 and *e: of text that ei_text_wide_encoding tells. */
int ei_facts_refuse_encoding(const char *path, const char *encoding, struct ei_error *e);

/* ---- facts_growing.c ---- */

/* Marks text files, which may grow. Those that somebody writes to are cut behind their last whole
 * line, and have the path of a copy from then on, until ... */
void ei_facts_mark_files(struct ei_facts *f, bool with_copies);
/* ... this gives them, and all that was found out, their own; and the message, if e is not NULL. */
void ei_facts_name_files(struct ei_facts *f, struct ei_error *e);
/* The text with the path in the place of the copy's; the caller frees it. */
char *ei_facts_with_path(const char *text, const char *copy, const char *path);
/* -1 and *e if a file was cut or replaced since it was found: nothing that was seen of it counts.
 */
int ei_facts_check_files(const struct ei_facts *f, struct ei_error *e);

/* ---- facts_hive.c ---- */

/* The next key in the path's directories; *at, which is `path` at first, moves behind it. */
bool ei_path_next_key(const char *path, const char **at, const char **key, size_t *len);
/* Do the paths hold columns? */
bool ei_facts_has_hive(const struct ei_facts *f);
/* Appends to the options of `function` the types that DuckDB has found for all files, for tasks
 * that see some of them only. plain_options: what reads the columns of the files themselves.
 * *reason is set if the table cannot be split. */
int ei_facts_hive(struct ei_facts *f, const char *function, const char *plain_options,
                  const struct ei_rows *columns, struct ei_buf *options, const char **reason,
                  struct ei_error *e);

/* Sets the columns that `function` gives with these options and the user's on paths, and completes
 * the options as above. */
int ei_facts_hive_columns(struct ei_facts *f, const char *function, struct ei_buf *options,
                          const char **reason, struct ei_error *e);

/* ---- facts_memo.c ---- */

/* What the facts are kept under; NULL: they are not to be kept. The caller frees it. */
char *ei_facts_question(const struct ei_facts *f);
void ei_facts_remember(const struct ei_facts *f, const char *question);
/* Fills f->out with what is remembered, if anything is. */
bool ei_facts_recall(struct ei_facts *f, const char *question);

/* Tells the call with its files from others, whatever state these are in. The caller frees it. */
char *ei_facts_call_key(const struct ei_facts *f);
void ei_facts_pack_result(const struct ei_table_facts *t, struct ei_buf *out);
/* Replaces f->out. False: the bytes are damaged, and it stays. */
bool ei_facts_unpack_result(struct ei_facts *f, const struct ei_buf *packed);

/* ---- survey/rounds.c ---- */

bool ei_survey_is_needed(const struct ei_facts *f);
/* The memo's question for such files; takes the usual one, or NULL. */
char *ei_survey_question(const struct ei_facts *f, char *question);
/* In the place of ei_facts_look. Fails, too, where a job has to run first (ei_surveys_job). */
int ei_survey_describe(struct ei_facts *f, const char *question, struct ei_error *e);

/* ---- facts_ranges.c ---- */

/* Fills ranges and apart; joins pieces that have to stay together. by_groups: each row group of the
 * files is a piece of its own. *groups stays, or is for ei_facts_bound_splits and then for free. */
int ei_facts_ranges(struct ei_facts *f, uint64_t target_bytes, bool by_groups, char **groups,
                    struct ei_error *e);
void ei_facts_bound_splits(struct ei_facts *f, char *groups); /* by the column that is apart */

/* ---- facts_split.c ---- */

void ei_facts_add_piece(struct ei_facts *f, size_t file, uint64_t begin, uint64_t end,
                        uint64_t weight_bytes);
/* Bytes that a split should have. */
uint64_t ei_facts_target(const struct ei_facts *f, uint64_t min_bytes, uint64_t max_bytes);
/* Pieces into splits of about target_bytes. ends[file] is where the file ends, in its pieces'
 * units: a file whose pieces all fall into one split is read whole. */
void ei_facts_pack(struct ei_facts *f, uint64_t target_bytes, const uint64_t *ends);
/* Makes the split that holds all files whole anew. */
void ei_facts_fill_whole(struct ei_facts *f);
/* From now on a file's first bytes are no part of it. */
void ei_facts_skip(struct ei_facts *f, size_t file, uint64_t bytes);

/* ---- `describe` of the formats that DuckDB reads ---- */

int ei_facts_parquet(struct ei_facts *f, struct ei_error *e);
int ei_facts_csv(struct ei_facts *f, struct ei_error *e);
int ei_facts_json(struct ei_facts *f, struct ei_error *e);

/* ---- facts_text.c: of use to all text formats ---- */

/* Maps a file for reading; out->data NULL if it is empty. */
int ei_facts_map(const struct ei_facts_file *file, struct ei_mapped *out, struct ei_error *e);
/* Ends that; -1 and *e if the file was cut meanwhile: then nothing of what was read counts. */
int ei_facts_unmap(struct ei_mapped *map, struct ei_error *e);
/* Where a text file should be cut: positions[0..n), ascending; n is one less than the parts. */
size_t ei_facts_positions(const struct ei_facts *f, const struct ei_facts_file *file,
                          uint64_t target_bytes, size_t **positions);
/* Pieces of a file that is cut at cuts[0..n), ascending. */
void ei_facts_add_cut_file(struct ei_facts *f, size_t file, const size_t *cuts, size_t n);
void ei_facts_estimate_rows(struct ei_facts *f);
/* Splits without a look at the files; may_cut: into slices with f->overlap. */
void ei_facts_split_blindly(struct ei_facts *f, bool may_cut);
/* Cuts all files at line ends; check (may be NULL) says why a file must not be cut. */
int ei_facts_split_lines(struct ei_facts *f, const char *(*check)(const char *data, size_t len),
                         const char **reason, struct ei_error *e);

#endif
