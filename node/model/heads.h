/* The stored encoding of a version vector: one flat array of origin, sequence number and hash for each head. */
#ifndef GS_NODE_MODEL_HEADS_H
#define GS_NODE_MODEL_HEADS_H

#include "gossip/vector.h"

#include <globalstate/codec.h>

void gs_heads_write(const struct gs_vector *vector, struct gs_buffer *out);

/* Adds the encoded heads to `vector`. Returns the error of gs_vector_set; a format error stays in the reader. */
int gs_heads_read(struct gs_reader *reader, struct gs_vector *vector);

#endif
