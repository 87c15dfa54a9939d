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
 * from the key, if there is one.
 *
 * A search for one seed that suits k IDs would take (n * s)^k tries. Each further ID of an event therefore consists of
 * 112 bits that the seed determines and a suffix of 16 bits, for which the node searches separately. A region that
 * applies the event recognizes these IDs by the seed, and stores each suffix in the top bits of that change's version
 * in its idempotency entry. A retry thus depends neither on the current members nor on the aggregates. */
#ifndef GS_NODE_CORE_WRITE_NEW_ID_H
#define GS_NODE_CORE_WRITE_NEW_ID_H

#include "node/model/command.h"

struct gs_core;

/* Chooses the IDs of new aggregates if the write command asks the node to do so (`new_id`). A repeated call changes a
 * write's IDs only if its idempotency key has meanwhile shown it to be a retry. */
void gs_new_id_choose(const struct gs_core *core, struct gs_command *command);

/* Chooses ID number `index` of an action's call, and writes it over the last GS_NEW_ID_DIGITS bytes of `id`. The ID
 * reveals nothing about `seed`. No record is needed, because a retry finds the IDs in the call's result. The caller
 * must check the shard if the prefix determines it. Returns the cost of the search in steps of the sandbox. */
uint32_t gs_new_id_derive(const struct gs_core *core, const uint8_t seed[32], uint32_t index, struct gs_slice type,
                          struct gs_slice id);

/* True if `recorded` is the hash of the event's request, possibly with another region's seed. */
bool gs_new_id_same_request(const struct gs_event *event, const uint8_t recorded[16]);

/* Returns the value that an idempotency entry stores for the event's change `index`. It is the aggregate's new
 * `version`, with the suffix of a node-chosen ID, if there is one, in the top bits. */
uint64_t gs_new_id_pack_version(const struct gs_event *event, uint32_t index, uint64_t version);
/* Extracts the aggregate's version from a result of gs_new_id_pack_version. */
uint64_t gs_new_id_unpack_version(uint64_t packed);

#endif
