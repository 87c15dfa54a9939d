/* MessagePack as clients send and receive it (https://github.com/msgpack/msgpack/blob/master/spec.md).
 *
 * msgpack-c decodes and encodes. It allocates as many elements as a header claims, so it is given only input whose
 * depth and counts this module has checked. The values are those of JSON: a body has the same canonical form
 * (globalstate/codec.h) in both encodings, and therefore the same hash for idempotency. */
#ifndef GS_NODE_SERVICE_MESSAGE_PACK_H
#define GS_NODE_SERVICE_MESSAGE_PACK_H

#include <globalstate/codec.h>

#define GS_MSGPACK_MEDIA_TYPE "application/msgpack"

/* Like gs_json_parse, with the same limits: appends the canonical form of exactly one value in any valid encoding.
 * GS_EINVAL for malformed input, bin, ext, and keys that are not text; GS_EDEPTH, GS_ETOOBIG, GS_EDUPKEY, GS_EUTF8,
 * GS_ERANGE, GS_ENOMEM. */
int gs_msgpack_parse(struct gs_slice bytes, int depth_max, struct gs_buffer *out, struct gs_problem *problem);

/* Appends the encoding of a JSON text that this program has written. Integers stay exact up to UINT64_MAX. */
void gs_msgpack_from_json(struct gs_slice json, struct gs_buffer *out);

void gs_msgpack_write_map(struct gs_buffer *out, uint32_t count);
void gs_msgpack_write_text(struct gs_buffer *out, struct gs_slice text);
void gs_msgpack_write_uint(struct gs_buffer *out, uint64_t number);

/* A scalar, or the header of a container. */
struct gs_msgpack_item {
    enum gs_kind kind;       /* GS_KIND_BIN also stands for ext */
    uint64_t children;       /* values that follow; a map has two for each member */
    struct gs_slice payload; /* the bytes of a text; borrowed, and not validated as UTF-8 */
};

/* Each removes one item, or one whole value, from the front of untrusted input, and allocates nothing. Returns false if
 * the input is malformed, or is too short for a length or count that it claims. */
bool gs_msgpack_take_item(struct gs_slice *rest, struct gs_msgpack_item *ret_item);
bool gs_msgpack_take_value(struct gs_slice *rest, struct gs_slice *ret_value);

#endif
