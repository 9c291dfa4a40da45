/* Thrift's TBinaryProtocol, for clients and servers. A message is a tree of values in an arena; the
 * caller knows what the field ids mean. */
#ifndef EIDER_THRIFT_THRIFT_H
#define EIDER_THRIFT_THRIFT_H

#include "foundation/base/buf.h"
#include "foundation/base/error.h"
#include "foundation/base/list.h"

#define EI_TBINARY_DEPTH_MAX 32
#define EI_TBINARY_BYTES_MAX (100u << 20) /* of a message, as in Thrift's own libraries */
#define EI_TBINARY_VALUES_MAX 2000000     /* in a message */

enum ei_tbinary_type {
    EI_TBINARY_NONE = 0,
    EI_TBINARY_BOOL = 2,
    EI_TBINARY_BYTE = 3,
    EI_TBINARY_DOUBLE = 4,
    EI_TBINARY_I16 = 6,
    EI_TBINARY_I32 = 8,
    EI_TBINARY_I64 = 10,
    EI_TBINARY_STRING = 11,
    EI_TBINARY_STRUCT = 12,
    EI_TBINARY_MAP = 13,
    EI_TBINARY_SET = 14,
    EI_TBINARY_LIST = 15,
};

struct ei_tbinary {
    uint8_t type, key_type, item_type; /* enum ei_tbinary_type; the last two of a container */
    int16_t id;                        /* as a field of a struct */
    int64_t number;                    /* the bits of a DOUBLE, and the length of a STRING */
    const char *text;                  /* of a STRING; a NUL follows it */
    struct ei_tbinary *items;          /* fields, elements, or keys and values in turn */
    size_t count;
};

enum ei_tbinary_kind {
    EI_TBINARY_CALL = 1,
    EI_TBINARY_REPLY,
    EI_TBINARY_EXCEPTION,
    EI_TBINARY_ONEWAY
};
struct ei_tbinary_message {
    enum ei_tbinary_kind kind;
    const char *name;
    int32_t sequence;
    struct ei_tbinary body; /* a struct */
};

/* A message does not begin with its length, so the reader may ask for more bytes. */
struct ei_tbinary_input {
    struct ei_buf bytes;
    size_t at;
    /* Appends at least one byte, or fails. It may be NULL. */
    int (*more)(void *data, struct ei_buf *bytes, struct ei_error *e);
    void *data;
};
/* Each returns 1 and moves in->at; 0 if the bytes end early and there is no `more`; or -1. */
int ei_tbinary_read_message(struct ei_arena *a, struct ei_tbinary_input *in,
                            struct ei_tbinary_message *out, struct ei_error *e);
int ei_tbinary_read_struct(struct ei_arena *a, struct ei_tbinary_input *in, struct ei_tbinary *out,
                           struct ei_error *e);

void ei_tbinary_write_message(const struct ei_tbinary_message *m, struct ei_buf *out);
void ei_tbinary_write(const struct ei_tbinary *value, struct ei_buf *out);

/* NULL unless the struct, which may be NULL, has this field with this type. */
const struct ei_tbinary *ei_tbinary_member(const struct ei_tbinary *value, int16_t id,
                                           enum ei_tbinary_type type);
struct ei_tbinary ei_tbinary_text(int16_t id, const char *text); /* borrows it */

#endif
