/* Verifies the notes that hold records which a cut has removed from the log (cut.h, fork_import.h). Their events are
 * signed again or listed, although a note may come from a peer, or from a file without a checksum. */
#ifndef GS_NODE_CORE_FORKS_SAVED_RECORDS_H
#define GS_NODE_CORE_FORKS_SAVED_RECORDS_H

#include "gossip/trust.h"

#include <globalstate/memory.h>

enum {
    GS_SAVED_VERSION = 1,
    /* The same layout, with gs_import_note.is_listed. If gs_import_note.fates follow the array, the merge is unfinished
     * instead; version 0.5 ignores them, and so lists the events. */
    GS_SAVED_VERSION_LISTED = 2
};

/* Verifies the note's layout, each origin's hash chain and signature, and the data beside the batches. Revoked keys and
 * erased values are valid. Returns 0, GS_ENOMEM, GS_EUNTRUSTED if `trust` lacks an author's key, or GS_ECORRUPT. */
int gs_saved_records_verify(struct gs_slice note, const struct gs_trust *trust, const gs_cluster *cluster);

#endif
