/* Row sets and deletion vectors, on CRoaring. */
#include "storage/source/deletion_vector.h"

#include "foundation/base/bytes.h"
#include "foundation/base/mem.h"

#include <roaring.h>
#include <zlib.h>

#define MAGIC 1681511377u
#define WORD_BYTES sizeof(uint32_t)

struct ei_row_set {
    roaring64_bitmap_t *bitmap;
};

struct ei_row_set *ei_row_set_create(void) {
    struct ei_row_set *s = ei_malloc(sizeof *s);
    s->bitmap = roaring64_bitmap_create();
    EI_ASSERT(s->bitmap != NULL);
    return s;
}

void ei_row_set_destroy(struct ei_row_set *s) {
    if (s != NULL)
        roaring64_bitmap_free(s->bitmap);
    free(s);
}

void ei_row_set_add(struct ei_row_set *s, const uint64_t *rows, size_t count) {
    roaring64_bitmap_add_many(s->bitmap, count, rows);
}

void ei_row_set_union(struct ei_row_set *s, const struct ei_row_set *other) {
    roaring64_bitmap_or_inplace(s->bitmap, other->bitmap);
}

void ei_row_set_subtract(struct ei_row_set *s, const struct ei_row_set *other) {
    roaring64_bitmap_andnot_inplace(s->bitmap, other->bitmap);
}

void ei_row_set_invert(struct ei_row_set *s, uint64_t end) {
    roaring64_bitmap_flip_inplace(s->bitmap, 0, end);
}

bool ei_row_set_contains(const struct ei_row_set *s, uint64_t row) {
    return roaring64_bitmap_contains(s->bitmap, row);
}

uint64_t ei_row_set_count(const struct ei_row_set *s) {
    return roaring64_bitmap_get_cardinality(s->bitmap);
}

uint64_t ei_row_set_count_range(const struct ei_row_set *s, uint64_t first, uint64_t end) {
    return roaring64_bitmap_range_cardinality(s->bitmap, first, end);
}

size_t ei_row_set_read(const struct ei_row_set *s, uint64_t first, uint64_t end, uint64_t *out,
                       size_t room) {
    uint64_t count = ei_row_set_count_range(s, first, end);
    if (count == 0)
        return 0;
    roaring64_iterator_t *it = roaring64_iterator_create(s->bitmap);
    (void)roaring64_iterator_move_equalorlarger(it, first);
    count = roaring64_iterator_read(it, out, EI_MIN(count, room));
    roaring64_iterator_free(it);
    return count;
}

void ei_deletion_vector_frame(const void *body, size_t len, struct ei_buf *out) {
    ei_put_int(out, __builtin_bswap32((uint32_t)len), WORD_BYTES);
    ei_buf_append(out, body, len);
    ei_put_int(out, __builtin_bswap32((uint32_t)crc32_z(0, body, len)), WORD_BYTES);
}

void ei_deletion_vector_encode(struct ei_row_set *s, struct ei_buf *out) {
    struct ei_buf body = {0};
    (void)roaring64_bitmap_run_optimize(s->bitmap);
    ei_put_int(&body, MAGIC, WORD_BYTES);
    char *to = ei_buf_reserve(&body, roaring64_bitmap_portable_size_in_bytes(s->bitmap));
    body.len += roaring64_bitmap_portable_serialize(s->bitmap, to);
    ei_deletion_vector_frame(body.data, body.len, out);
    ei_buf_release(&body);
}

static int damaged(const char *why, struct ei_error *e) {
    return ei_fail(e, EI_INVALID, "a deletion vector is damaged (%s)", why);
}

int ei_deletion_vector_decode(const void *bytes, size_t len, struct ei_row_set *into,
                              struct ei_error *e) {
    size_t size = len - EI_DELETION_VECTOR_FRAME_BYTES;
    if (len < EI_DELETION_VECTOR_FRAME_BYTES + WORD_BYTES ||
        __builtin_bswap32(ei_load32(bytes)) != size)
        return damaged("its length is not the one in the table's metadata", e);
    const uint8_t *body = (const uint8_t *)bytes + WORD_BYTES;
    if (__builtin_bswap32(ei_load32(body + size)) != crc32_z(0, body, size))
        return damaged("wrong checksum", e);
    if (ei_load32(body) != MAGIC)
        return damaged("wrong magic number", e);
    const char *why = "its bitmap is incomplete";
    roaring64_bitmap_t *rows = roaring64_bitmap_portable_deserialize_safe(
        (const char *)body + WORD_BYTES, size - WORD_BYTES);
    if (rows == NULL)
        return damaged(why, e);
    bool valid = roaring64_bitmap_internal_validate(rows, &why);
    if (valid)
        roaring64_bitmap_or_inplace(into->bitmap, rows);
    roaring64_bitmap_free(rows);
    return valid ? 0 : damaged(why, e);
}
