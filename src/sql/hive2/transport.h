/* Cuts the bytes of a connection into requests. A client either logs in with SASL PLAIN and then
 * sends frames, or sends bare messages (NOSASL). HTTP carries one message in each body. */
#ifndef EIDER_HIVE2_TRANSPORT_H
#define EIDER_HIVE2_TRANSPORT_H

#include "sql/hive2/request.h"

#define EI_HIVE_REQUEST_MAX (16u << 20)
#define EI_HIVE_LOGIN_MAX (64u << 10) /* of what a client sends before it is known */

enum ei_hive_phase {
    EI_HIVE_NEW,
    EI_HIVE_SASL, /* the mechanism is chosen */
    EI_HIVE_FRAMED,
    EI_HIVE_BARE
};

enum ei_hive_event {
    EI_HIVE_INCOMPLETE,
    EI_HIVE_LOGIN, /* only the request's password is set */
    EI_HIVE_REQUEST,
    EI_HIVE_BROKEN
};

/* Could a connection of one of the binary transports begin with this byte? */
bool ei_hive_is_binary(uint8_t first);
/* Reads from in->at on, and moves it. `limit` is the greatest size of a request. */
enum ei_hive_event ei_hive_transport_read(enum ei_hive_phase *phase, struct ei_tbinary_input *in,
                                          size_t limit, struct ei_arena *a,
                                          struct ei_hive_request *out, struct ei_error *e);
/* These bytes must be exactly one request. */
int ei_hive_message_read(const char *bytes, size_t len, struct ei_arena *a,
                         struct ei_hive_request *out, struct ei_error *e);

/* Ends the SASL exchange. `refusal` NULL: the client is let in. */
void ei_hive_put_login(struct ei_buf *out, const char *refusal);
void ei_hive_put_message(struct ei_buf *out, enum ei_hive_phase phase, const struct ei_buf *m);

#endif
