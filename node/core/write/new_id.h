/* IDs that the node chooses for new aggregates.
 *
 * The node tries random IDs until the ID belongs to the node's shard and the node is the aggregate's keeper
 * (node/core/peers/keepers.h). It can then create the home and draw the grants without another region, and no other
 * region needs to know how the ID came about.
 *
 * An ID is the hash of a random seed of 104 bits. The selection among n members and s shards costs log2(n * s) of
 * these bits, which leaves at least 96, or 90 with 64 shards. The seed replaces the first 13 bytes of the request
 * hash in the write's idempotency record, so every region that has the record derives the same ID. The other 3 bytes
 * detect a key that is reused for another request. Volatile writes have no such record, so their seed is derived
 * from the key, if there is one. */
#ifndef GS_NODE_CORE_WRITE_NEW_ID_H
#define GS_NODE_CORE_WRITE_NEW_ID_H

#include "node/model/command.h"

struct gs_core;

/* Sets the ID of a write command if it has `new_id`. A later call changes the ID only if the command's idempotency key
 * has become known meanwhile. */
void gs_new_id_choose(const struct gs_core *core, struct gs_command *command);

#endif
