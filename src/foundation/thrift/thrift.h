/* Thrift's binary protocol, for clients and servers. A message is a tree of values in an arena; the
 * caller knows what the field ids mean. */
#ifndef EIDER_THRIFT_THRIFT_H
#define EIDER_THRIFT_THRIFT_H

#include "foundation/base/buf.h"
#include "foundation/base/error.h"
#include "foundation/base/list.h"

#define EI_THRIFT_DEPTH_MAX 32
#define EI_THRIFT_BYTES_MAX (100u << 20) /* of a message, as in Thrift's own libraries */
#define EI_THRIFT_VALUES_MAX 2000000     /* in a message */

enum ei_thrift_type {
    EI_THRIFT_NONE = 0,
    EI_THRIFT_BOOL = 2,
    EI_THRIFT_BYTE = 3,
    EI_THRIFT_DOUBLE = 4,
    EI_THRIFT_I16 = 6,
    EI_THRIFT_I32 = 8,
    EI_THRIFT_I64 = 10,
    EI_THRIFT_STRING = 11,
    EI_THRIFT_STRUCT = 12,
    EI_THRIFT_MAP = 13,
    EI_THRIFT_SET = 14,
    EI_THRIFT_LIST = 15,
};

struct ei_thrift {
    uint8_t type, key_type, item_type; /* enum ei_thrift_type; the last two of a container */
    int16_t id;                        /* as a field of a struct */
    int64_t number;                    /* the bits of a DOUBLE, and the length of a STRING */
    const char *text;                  /* of a STRING; a NUL follows it */
    struct ei_thrift *items;           /* fields, elements, or keys and values in turn */
    size_t count;
};

enum ei_thrift_kind { EI_THRIFT_CALL = 1, EI_THRIFT_REPLY, EI_THRIFT_EXCEPTION, EI_THRIFT_ONEWAY };
struct ei_thrift_message {
    enum ei_thrift_kind kind;
    const char *name;
    int32_t sequence;
    struct ei_thrift body; /* a struct */
};

/* A message does not begin with its length, so the reader may ask for more bytes. */
struct ei_thrift_input {
    struct ei_buf bytes;
    size_t at;
    /* Appends at least one byte, or fails. It may be NULL. */
    int (*more)(void *data, struct ei_buf *bytes, struct ei_error *e);
    void *data;
};
/* Each returns 1 and moves in->at; 0 if the bytes end early and there is no `more`; or -1. */
int ei_thrift_read_message(struct ei_arena *a, struct ei_thrift_input *in,
                           struct ei_thrift_message *out, struct ei_error *e);
int ei_thrift_read_struct(struct ei_arena *a, struct ei_thrift_input *in, struct ei_thrift *out,
                          struct ei_error *e);

void ei_thrift_write_message(const struct ei_thrift_message *m, struct ei_buf *out);
void ei_thrift_write(const struct ei_thrift *value, struct ei_buf *out);

/* NULL unless the struct, which may be NULL, has this field with this type. */
const struct ei_thrift *ei_thrift_member(const struct ei_thrift *value, int16_t id,
                                         enum ei_thrift_type type);
struct ei_thrift ei_thrift_text(int16_t id, const char *text); /* borrows it */

#endif
