/* CSV: sentences about what is read otherwise than its author most likely meant it. */
#include "storage/source/csv/facts_csv.h"

#include "foundation/base/mem.h"
#include "storage/text/bits.h"
#include "storage/text/csv_doubts.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define VALUE_MAX 40
#define END_BYTES 4096

static void add_column(struct ei_facts *f, const char *name, const struct ei_csv_doubt *d,
                       size_t first_line, char delimiter, bool *warns_always) {
    struct ei_buf b = {0};
    if (d->looks == EI_CSV_LOOKS_PADDED) {
        ei_buf_printf(&b,
                      "%s: values of the column \"%s\" begin with a space; use read_csv's "
                      "delim='%c ' if it is part of the separator, or trim()",
                      f->files[0].path, name, delimiter);
        ei_facts_add_doubt(f, *warns_always ? "" : name, &b);
        *warns_always = false;
        return;
    }
    bool dates = d->looks == EI_CSV_LOOKS_DATES;
    ei_buf_printf(&b, "%s: the column \"%s\" is sorted and compared as text, not as %s, because ",
                  f->files[0].path, name, dates ? "dates" : "numbers");
    if (d->value == NULL) {
        ei_buf_puts(&b, "of a value further down");
    } else {
        ei_buf_printf(&b, "line %zu has ", first_line + d->line);
        ei_buf_json_string(&b, d->value, EI_MIN(d->value_len, (size_t)VALUE_MAX));
    }
    ei_buf_puts(&b, dates ? "; read_csv's dateformat='%d/%m/%Y' says how dates are written"
                          : "; read_csv's nullstr= or thousands= may read it, or try_cast");
    ei_facts_add_doubt(f, name, &b);
}

static void look_at_end(struct ei_facts *f, const struct ei_csv_sniffed *s) {
    const struct ei_facts_file *file = &(f->sample != NULL ? f->sample->of : f)->files[0];
    char data[END_BYTES];
    size_t n = EI_MIN(file->size, sizeof data);
    int fd = file->compressed ? -1 : open(file->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    bool read = pread(fd, data, n, (off_t)(file->size - n)) == (ssize_t)n;
    (void)close(fd);
    const char *word = read && n > 0 && memchr(data, '\n', n - 1) != NULL
                           ? ei_csv_total(&s->dialect, data, n)
                           : NULL;
    if (word == NULL)
        return;
    struct ei_buf b = {0};
    ei_buf_printf(&b,
                  "%s: the last line begins with \"%s\", and counts as a row like the others; "
                  "leave it out by WHERE if it is their sum",
                  file->path, word);
    ei_facts_add_doubt(f, "", &b);
}

/* Text that we chose, for codes like 007, is meant to be text. */
static bool is_of_codes(const struct ei_facts *f, const char *name) {
    for (size_t i = 0; i < f->typed_count; i++)
        if (strcmp(f->typed[i].name, name) == 0)
            return true;
    return false;
}

void ei_facts_csv_doubts(struct ei_facts *f, const struct ei_rows *columns,
                         const struct ei_csv_sniffed *s) {
    static const char *const TYPED[] = {"all_varchar", "columns", "auto_type_candidates"};
    struct ei_buf head = {0};
    struct ei_error ignored;
    const char *encoding;
    for (size_t i = 0; i < EI_ARRAY_LEN(TYPED); i++)
        if (ei_facts_option(f, TYPED[i]) != NULL)
            return;
    if (s->unclear != NULL || ei_facts_csv_head(f, 0, &head, &encoding, &ignored) != 0 ||
        head.len == 0) {
        ei_buf_release(&head);
        return;
    }
    size_t count = EI_MIN(s->names.row_count, columns->row_count);
    size_t begin = ei_facts_csv_begin(s, head.data, head.len);
    struct ei_csv_doubt *doubts = ei_calloc(count, sizeof *doubts);
    ei_csv_doubts(&s->dialect, head.data + begin, head.len - begin, doubts, count);
    /* A separator that was guessed wrongly also concerns queries that name no column. */
    bool warns_always = ei_facts_option(f, "delim") == NULL && ei_facts_option(f, "sep") == NULL;
    for (size_t i = 0; i < count; i++) {
        const char *name = ei_rows_at(columns, i, 0);
        bool codes = doubts[i].looks == EI_CSV_LOOKS_NUMBERS && is_of_codes(f, name);
        if (doubts[i].looks != EI_CSV_LOOKS_TEXT && !codes && !ei_facts_csv_is_given(f, name) &&
            strcmp(ei_rows_at(columns, i, 1), "VARCHAR") == 0)
            add_column(f, name, &doubts[i], 1 + ei_text_count(head.data, begin, '\n'),
                       s->dialect.delimiter, &warns_always);
    }
    look_at_end(f, s);
    free(doubts);
    ei_buf_release(&head);
}
