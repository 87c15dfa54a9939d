/* Verifies the notes that hold records which a cut has removed from the log (cut.h, fork_import.h). Their events are
 * signed again or listed, although a note may come from a peer, or from a file without a checksum. */
#ifndef GS_NODE_CORE_FORKS_SAVED_RECORDS_H
#define GS_NODE_CORE_FORKS_SAVED_RECORDS_H

#include "gossip/trust.h"

#include <globalstate/memory.h>

enum {
    GS_SAVED_VERSION = 1,
    /* The same layout, with gs_import_note.is_listed. If gs_import_note.fates follow the array, the merge is unfinished
     * instead. */
    GS_SAVED_VERSION_LISTED = 2
};

/* A note may end with a batch whose signature a relay has corrupted, and that a later batch has covered (gossip/run.h).
 * This replaces such signatures with the node's *endorsement*, so the records must come straight from its own log. A
 * malformed note stays unchanged. */
void gs_saved_records_endorse(struct gs_buffer *note, const struct gs_trust *trust, const struct gs_key_pair *keys);
/* Verifies the note's layout, each origin's hash chain and signature, and the data beside the batches. Revoked keys and
 * erased values are valid, and so are endorsements, unless the note `is_copy` from a peer. Returns 0, GS_EUNTRUSTED if
 * `trust` lacks an author's key, GS_ECLUSTER for intact records of another cluster, or GS_ECORRUPT. */
int gs_saved_records_verify(struct gs_slice note, const struct gs_trust *trust, const gs_cluster *cluster,
                            bool is_copy);

#endif
