/* JSON from and to typed values, by a schema. Logs are too large for trees of json-c. */
#ifndef EIDER_TABLE_DELTA_JSON_H
#define EIDER_TABLE_DELTA_JSON_H

#include "sql/runtime/files/json_lex.h"
#include "storage/schema/schema.h"

/* Release lexer.unescaped at the end. */
struct ei_delta_reader {
    struct ei_arena *memory;
    struct ei_json_lexer lexer;
    const struct ei_field *mismatch; /* the last field whose value had another type */
};

bool ei_delta_json_begin(struct ei_delta_reader *r, const char *text, size_t len); /* not blank */
/* The next value. Unknown members are skipped, a value of another type is NULL, and a string field
 * takes any JSON as its text. */
struct ei_value ei_delta_json_read(struct ei_delta_reader *r, const struct ei_field *type);
/* The same for a whole text. NULL if it is no JSON. */
struct ei_value ei_delta_json_parse(struct ei_arena *a, const struct ei_field *type,
                                    struct ei_value text);
/* The member of a struct that the last name means, or NULL. The search begins at `guess`. */
const struct ei_field *ei_delta_json_member(const struct ei_delta_reader *r,
                                            const struct ei_field *type, size_t guess);

/* Members that are NULL are left out, and timestamps are cut to milliseconds. */
void ei_delta_json_write(const struct ei_field *type, struct ei_value v, struct ei_buf *out);
const char *ei_delta_json_text(struct ei_arena *a, const struct ei_field *type, struct ei_value v);
const char *ei_delta_json_list(struct ei_arena *a, struct ei_strings list);
const char *ei_delta_json_map(struct ei_arena *a, struct ei_options pairs);

#endif
