/* The numbers of the ORC specification: its enums, and the fields of its protobuf messages. */
#ifndef EIDER_TEXT_ORC_FORMAT_H
#define EIDER_TEXT_ORC_FORMAT_H

#include <stdint.h>

#define EI_ORC_MAGIC "ORC"
#define EI_ORC_EPOCH_SECONDS 1420070400 /* 2015-01-01, in the writer's time zone */
#define EI_ORC_CHUNK_HEADER_BYTES 3
#define EI_ORC_CHUNK_MAX (1u << 23)
#define EI_ORC_RUN_MAX 512
#define EI_ORC_SPARK_TYPE "spark.sql.catalyst.type" /* an attribute of a type */
#define EI_ORC_FIELD_ID "iceberg.id"                /* likewise */

/* clang-format off */
enum ei_orc_codec {
    EI_ORC_NONE, EI_ORC_ZLIB, EI_ORC_SNAPPY, EI_ORC_LZO, EI_ORC_LZ4, EI_ORC_ZSTD, EI_ORC_BROTLI,
};
enum ei_orc_kind {
    EI_ORC_BOOLEAN, EI_ORC_BYTE, EI_ORC_SHORT, EI_ORC_INT, EI_ORC_LONG, EI_ORC_FLOAT, EI_ORC_DOUBLE,
    EI_ORC_STRING, EI_ORC_BINARY, EI_ORC_TIMESTAMP, EI_ORC_LIST, EI_ORC_MAP, EI_ORC_STRUCT,
    EI_ORC_UNION, EI_ORC_DECIMAL, EI_ORC_DATE, EI_ORC_VARCHAR, EI_ORC_CHAR, EI_ORC_INSTANT,
    EI_ORC_GEOMETRY, EI_ORC_GEOGRAPHY,
};
enum ei_orc_stream_kind {
    EI_ORC_PRESENT, EI_ORC_DATA, EI_ORC_LENGTH, EI_ORC_DICTIONARY_DATA, EI_ORC_SECONDARY = 5,
    EI_ORC_ROW_INDEX, EI_ORC_STREAM_KINDS,
};
enum { EI_ORC_DICTIONARY = 1, EI_ORC_RLE_V2 = 2 }; /* the two bits of a column's encoding */
enum { EI_ORC_SHORT_REPEAT, EI_ORC_DIRECT, EI_ORC_PATCHED_BASE, EI_ORC_DELTA }; /* runs of RLE v2 */
enum { EI_ORC_UNKNOWN_CALENDAR, EI_ORC_JULIAN, EI_ORC_GREGORIAN };
enum { EI_ORC_JAVA_WRITER, EI_ORC_CPP_WRITER };
/* The first writer versions with correct statistics of these types. */
enum { EI_ORC_STRINGS_FIXED = 1, EI_ORC_TIMESTAMPS_FIXED = 6, EI_ORC_DECIMALS_FIXED = 7 };

enum { ORC_POST_FOOTER_BYTES = 1, ORC_POST_CODEC, ORC_POST_CHUNK_BYTES, ORC_POST_VERSION,
       ORC_POST_METADATA_BYTES, ORC_POST_WRITER_VERSION, ORC_POST_MAGIC = 8000 };
enum { ORC_FOOTER_HEADER_BYTES = 1, ORC_FOOTER_CONTENT_BYTES, ORC_FOOTER_STRIPE, ORC_FOOTER_TYPE,
       ORC_FOOTER_METADATA, ORC_FOOTER_ROWS, ORC_FOOTER_STATISTICS, ORC_FOOTER_STRIDE,
       ORC_FOOTER_WRITER, ORC_FOOTER_ENCRYPTION, ORC_FOOTER_CALENDAR, ORC_FOOTER_SOFTWARE };
enum { ORC_STRIPE_OFFSET = 1, ORC_STRIPE_INDEX_BYTES, ORC_STRIPE_DATA_BYTES,
       ORC_STRIPE_FOOTER_BYTES, ORC_STRIPE_ROWS };
enum { ORC_TYPE_KIND = 1, ORC_TYPE_CHILD, ORC_TYPE_NAME, ORC_TYPE_LENGTH, ORC_TYPE_PRECISION,
       ORC_TYPE_SCALE, ORC_TYPE_ATTRIBUTE };
enum { ORC_PAIR_KEY = 1, ORC_PAIR_VALUE };
enum { ORC_STRIPE_STREAM = 1, ORC_STRIPE_ENCODING, ORC_STRIPE_ZONE }; /* of a stripe's footer */
enum { ORC_STREAM_KIND = 1, ORC_STREAM_COLUMN, ORC_STREAM_BYTES };
enum { ORC_ENCODING_KIND = 1, ORC_ENCODING_DICTIONARY_SIZE };
enum { ORC_ITEM = 1 }; /* of a message that is only a list */
enum { ORC_ENTRY_POSITION = 1, ORC_ENTRY_STATISTICS };
enum { ORC_STATS_VALUES = 1, ORC_STATS_INTEGER, ORC_STATS_REAL, ORC_STATS_STRING, ORC_STATS_BOOLEAN,
       ORC_STATS_DECIMAL, ORC_STATS_DATE, ORC_STATS_BINARY, ORC_STATS_TIMESTAMP, ORC_STATS_HAS_NULL };
enum { ORC_MINIMUM = 1, ORC_MAXIMUM, ORC_SUM, ORC_LOWER_BOUND, ORC_UPPER_BOUND };
enum { ORC_MINIMUM_UTC = 3, ORC_MAXIMUM_UTC };
/* clang-format on */

static inline uint64_t ei_orc_zigzag(int64_t n) {
    return (uint64_t)n << 1 ^ (n < 0 ? UINT64_MAX : 0);
}

static inline int64_t ei_orc_unzigzag(uint64_t n) {
    return (int64_t)(n >> 1 ^ (0 - (n & 1)));
}

/* RLE v2 names a width in five bits. */
static inline unsigned ei_orc_width(unsigned code) {
    return code < 24 ? code + 1 : code < 28 ? 2 * code - 22 : 8 * (code - 23);
}

/* Of the least width that has so many bits, from 1 to 64. */
static inline unsigned ei_orc_width_code(unsigned bits) {
    return bits <= 24 ? bits - 1 : bits <= 32 ? (bits + 23) / 2 : (bits + 7) / 8 + 23;
}

#endif
