/* Values, fields and predicates as protobuf's bytes, for tasks. What is decoded may point into
 * those bytes. */
#ifndef EIDER_SCHEMA_CODEC_H
#define EIDER_SCHEMA_CODEC_H

#include "foundation/wire/pb.h"
#include "storage/schema/predicate.h"

/* Each appends one field of a message. A schema keeps only what a scan needs. */
void ei_value_encode(struct ei_buf *out, uint32_t number, struct ei_value v);
void ei_field_encode(struct ei_buf *out, uint32_t number, const struct ei_field *f);

/* From the body of such a field. What is malformed becomes NULL, or a field of type VOID. */
struct ei_value ei_value_decode(struct ei_arena *a, struct ei_pb body);
struct ei_field ei_field_decode(struct ei_arena *a, struct ei_pb body);

/* A whole message. What is malformed becomes UNKNOWN. */
void ei_predicate_encode(struct ei_buf *out, const struct ei_predicate *p);
struct ei_predicate ei_predicate_decode(struct ei_arena *a, struct ei_pb message);

#endif
