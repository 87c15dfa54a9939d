/* This code exists only for old data: it reads the attestation of a checkpoint of release 0.1, and runs at a start
 * if the core's own Merkle tree has another root.
 *
 * Each leaf of that release's tree hashes an aggregate's whole state. The core's own tree represents a large
 * aggregate by a *fingerprint*, which is computed from the hashes of its parts (globalstate/parts.h). The core
 * derives the older tree from its own. This rehashes each large aggregate, and blocks on the store if that aggregate
 * is evicted. */
#ifndef GS_NODE_CORE_DIGEST_WHOLE_H
#define GS_NODE_CORE_DIGEST_WHOLE_H

#include "node/core/digest/digest_tree.h"

struct gs_cell;
struct gs_core;

/* The aggregates that are, or once were, large enough to be hashed in parts (fingerprinted). */
struct gs_fingerprinted {
    struct gs_cell **cells; /* the array is owned */
    uint32_t count, capacity;
};

/* Builds the Merkle tree of the current state in the format of older versions, which hash each aggregate whole. Call it
 * directly after gs_digest_flush, and close `ret_tree` afterward. Returns 0 or the error from reading an evicted
 * aggregate. */
int gs_whole_tree(struct gs_core *core, struct gs_digest_tree *ret_tree);

#endif
