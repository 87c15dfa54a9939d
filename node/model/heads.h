/* Encodes a version vector for storage, as one flat array with the origin, sequence number and hash of each entry
 * ("head"). */
#ifndef GS_NODE_MODEL_HEADS_H
#define GS_NODE_MODEL_HEADS_H

#include "gossip/vector.h"

#include <globalstate/codec.h>

void gs_heads_write(const struct gs_vector *vector, struct gs_buffer *out);

/* Decodes the output of gs_heads_write, and adds its entries to `vector`. Returns 0 or the error of gs_vector_set.
 * Malformed input sets `reader->error` instead. */
int gs_heads_read(struct gs_reader *reader, struct gs_vector *vector);

#endif
