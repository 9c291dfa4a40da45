#include "text/parquet_chunks.h"

#include "base/bytes.h"
#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 32
#define OFFSET_MAX (UINT64_C(1) << 60)

enum { STOP, YES, NO, BYTE, I16, I32, I64, DOUBLE, BINARY, LIST, SET, MAP, STRUCT };

struct cursor {
    const uint8_t *at, *end;
    bool bad;
};

static const uint8_t *take(struct cursor *c, uint64_t bytes) {
    static const uint8_t none[1];
    c->bad = c->bad || bytes > (uint64_t)(c->end - c->at);
    if (c->bad)
        return none;
    c->at += bytes;
    return c->at - bytes;
}

static uint64_t varint(struct cursor *c) {
    uint64_t n = 0;
    uint8_t byte = 0x80;
    for (unsigned shift = 0; (byte & 0x80) != 0 && shift < 64; shift += 7)
        n |= (uint64_t)((byte = *take(c, 1)) & 0x7f) << shift;
    return n;
}

static uint64_t offset(struct cursor *c) {
    uint64_t n = varint(c);
    c->bad = c->bad || n % 2 != 0 || n > OFFSET_MAX;
    return n / 2;
}

/* The type of the next field, whose number is in *id then. */
static int field(struct cursor *c, uint64_t *id) {
    uint8_t byte = *take(c, 1);
    if (byte != STOP)
        *id = byte >> 4 != 0 ? *id + (byte >> 4) : varint(c) / 2;
    return c->bad ? STOP : byte & 15;
}

static uint64_t list(struct cursor *c, int *type) {
    uint8_t byte = *take(c, 1);
    *type = (byte & 15) <= NO ? BYTE : byte & 15;
    return byte >> 4 == 15 ? varint(c) : byte >> 4;
}

static void skip(struct cursor *c, int type, unsigned depth) {
    uint64_t id = 0;
    int inner;
    c->bad = c->bad || depth > DEPTH_MAX || type == MAP || type > STRUCT; /* Parquet has no maps */
    if (type == BYTE || type == DOUBLE)
        (void)take(c, type == BYTE ? 1 : 8);
    else if (type >= I16 && type <= I64)
        (void)varint(c);
    else if (type == BINARY)
        (void)take(c, varint(c));
    else if (type == LIST || type == SET)
        for (uint64_t n = list(c, &inner); n > 0 && !c->bad; n--)
            skip(c, inner, depth + 1);
    while (type == STRUCT && (inner = field(c, &id)) != STOP)
        skip(c, inner, depth + 1);
}

/* ColumnMetaData */
static void read_column(struct cursor *c, struct ei_parquet_chunk *chunk) {
    uint64_t id = 0, bytes = 0;
    for (int type, inner; (type = field(c, &id)) != STOP;) {
        if (id == 3 && type == LIST) {
            uint64_t names = list(c, &inner);
            c->bad = c->bad || names == 0 || inner != BINARY;
            chunk->name_len = (size_t)varint(c);
            chunk->name = (const char *)take(c, chunk->name_len);
            for (; names > 1 && !c->bad; names--)
                skip(c, BINARY, 0);
        } else if (id == 7 && type == I64) {
            bytes = offset(c);
        } else if (id >= 9 && id <= 11 &&
                   type == I64) { /* its first pages; some write 0 for none */
            uint64_t at = offset(c);
            chunk->begin = at > 0 && (chunk->begin == 0 || at < chunk->begin) ? at : chunk->begin;
        } else {
            skip(c, type, 0);
        }
    }
    chunk->end = chunk->begin + bytes;
}

/* ColumnChunk */
static void read_chunk(struct cursor *c, struct ei_parquet_chunks *out) {
    struct ei_parquet_chunk chunk = {0};
    uint64_t id = 0;
    for (int type; (type = field(c, &id)) != STOP;) {
        if (id == 3 && type == STRUCT)
            read_column(c, &chunk);
        else
            skip(c, type, 0);
    }
    c->bad = c->bad || chunk.name == NULL || chunk.begin == 0 ||
             (out->count > 0 && chunk.begin < out->items[out->count - 1].end);
    EI_GROW(out->items, out->count, out->capacity);
    out->items[out->count++] = chunk;
}

/* RowGroup; its rows. */
static uint64_t read_group(struct cursor *c, uint64_t first_row, struct ei_parquet_chunks *out) {
    uint64_t id = 0, rows = 0;
    size_t first = out->count;
    for (int type, inner; (type = field(c, &id)) != STOP;) {
        if (id == 1 && type == LIST)
            for (uint64_t n = list(c, &inner); n > 0 && !c->bad; n--)
                read_chunk(c, out);
        else if (id == 3 && type == I64)
            rows = offset(c);
        else
            skip(c, type, 0);
    }
    for (; first < out->count; first++) {
        out->items[first].first_row = first_row;
        out->items[first].end_row = first_row + rows;
    }
    return rows;
}

bool ei_parquet_chunks(const void *footer, size_t len, struct ei_parquet_chunks *out) {
    struct cursor c = {footer, (const uint8_t *)footer + len, false};
    uint64_t id = 0, rows = 0;
    *out = (struct ei_parquet_chunks){0};
    for (int type, inner; (type = field(&c, &id)) != STOP;) {
        if (id == 4 && type == LIST)
            for (uint64_t n = list(&c, &inner); n > 0 && !c.bad; n--)
                rows += read_group(&c, rows, out);
        else
            skip(&c, type, 0);
    }
    if (c.bad) {
        free(out->items);
        *out = (struct ei_parquet_chunks){0};
    }
    return !c.bad;
}

size_t ei_parquet_footer_bytes(const uint8_t *tail, uint64_t bytes_before) {
    return memcmp(tail + 4, "PAR1", 4) == 0 && ei_load32(tail) <= bytes_before ? ei_load32(tail)
                                                                               : 0;
}
