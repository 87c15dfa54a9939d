/* The tree as versions before GS_FORM_FINGERPRINTS have it: all leaves are hashes of whole canonical forms.
 *
 * The core's own tree has fingerprints (globalstate/parts.h). The other one is made of it when an older region asks or
 * is asked, and for what such a version has attested. That hashes each aggregate with a fingerprint that has changed
 * since the last time, and waits for the store if it is not in memory. */
#ifndef GS_NODE_CORE_DIGEST_WHOLE_H
#define GS_NODE_CORE_DIGEST_WHOLE_H

#include "node/core/digest/digest_tree.h"

struct gs_cell;
struct gs_core;

/* The cells that have a fingerprint, or have had one. */
struct gs_fingerprinted {
    struct gs_fingerprinted_cell {
        struct gs_cell *cell;
        gs_hash leaf, whole; /* of one state */
    } * cells;               /* owned */
    uint32_t count, capacity;
};

/* True while a region of the cluster is known to lack fingerprints. */
bool gs_whole_is_common(const struct gs_core *core);
/* Of memory as it is, right after gs_digest_flush; `ret_tree` is to be closed. GS_ENOMEM, or why a state was not read.
 */
int gs_whole_tree(struct gs_core *core, struct gs_digest_tree *ret_tree);

#endif
