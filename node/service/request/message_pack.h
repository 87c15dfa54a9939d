/* MessagePack as clients send and receive it (https://github.com/msgpack/msgpack/blob/master/spec.md).
 *
 * msgpack-c decodes and encodes. It allocates as many elements as a header claims, so it is given only input whose
 * depth and counts this module has checked. The values are those of JSON: a body has the same canonical form
 * (globalstate/codec.h) in both encodings, and therefore the same hash for idempotency. */
#ifndef GS_NODE_SERVICE_MESSAGE_PACK_H
#define GS_NODE_SERVICE_MESSAGE_PACK_H

#include <globalstate/codec.h>

#define GS_MSGPACK_MEDIA_TYPE "application/msgpack"

/* Parses exactly one MessagePack value, in any valid representation, and appends its canonical encoding
 * (globalstate/codec.h) to `out`. The limits are those of gs_json_parse. Returns GS_EINVAL for malformed input, the
 * types bin and ext, and keys that are not strings. Other errors are GS_EDEPTH, GS_ETOOBIG, GS_EDUPKEY, GS_EUTF8,
 * GS_ERANGE and GS_ENOMEM. */
int gs_msgpack_parse(struct gs_slice bytes, int depth_max, struct gs_buffer *out, struct gs_problem *problem);

/* Converts JSON that this program has written to MessagePack, and appends it to `out`. Integers stay exact up to
 * UINT64_MAX. */
void gs_msgpack_from_json(struct gs_slice json, struct gs_buffer *out);

void gs_msgpack_write_map(struct gs_buffer *out, uint32_t count);
void gs_msgpack_write_text(struct gs_buffer *out, struct gs_slice text);
void gs_msgpack_write_uint(struct gs_buffer *out, uint64_t number);

/* A scalar, or the header of a container. */
struct gs_msgpack_item {
    enum gs_kind kind;       /* MessagePack's extension types are reported as GS_KIND_BIN */
    uint64_t children;       /* the number of values in the container; a map has two for each member */
    struct gs_slice payload; /* the bytes of a text; borrowed, and not validated as UTF-8 */
};

/* gs_msgpack_take_item consumes a scalar or a container's header from the untrusted input `rest`, and
 * gs_msgpack_take_value consumes a whole value. Neither allocates. They return false if the input is malformed, or is
 * too short for a length or count that it claims. */
bool gs_msgpack_take_item(struct gs_slice *rest, struct gs_msgpack_item *ret_item);
bool gs_msgpack_take_value(struct gs_slice *rest, struct gs_slice *ret_value);

#endif
