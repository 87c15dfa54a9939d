/* The digest tree of versions before GS_FORM_FINGERPRINTS, in which each leaf hashes a whole canonical state.
 *
 * The core's own tree uses fingerprints (globalstate/parts.h). The core derives the older tree from it to compare with
 * an older region, or to verify an older version's attestation. This hashes each fingerprinted aggregate that has
 * changed since the last time, and blocks on the store if that aggregate is evicted. */
#ifndef GS_NODE_CORE_DIGEST_WHOLE_H
#define GS_NODE_CORE_DIGEST_WHOLE_H

#include "node/core/digest/digest_tree.h"

struct gs_cell;
struct gs_core;

/* The cells that have a fingerprint, or have had one. */
struct gs_fingerprinted {
    struct gs_fingerprinted_cell {
        struct gs_cell *cell;
        gs_hash leaf, whole; /* the leaf hash and the whole-state hash of the same state */
    } * cells;               /* owned */
    uint32_t count, capacity;
};

/* True while a region of the cluster is known to lack fingerprints. */
bool gs_whole_is_common(const struct gs_core *core);
/* Builds the older tree for the current state. Call it directly after gs_digest_flush, and close `ret_tree` afterwards.
 * Returns 0, GS_ENOMEM, or the error from reading a state. */
int gs_whole_tree(struct gs_core *core, struct gs_digest_tree *ret_tree);

#endif
