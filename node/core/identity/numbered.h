/* The record of this node's latest sequence numbers, which lets a restart continue without asking the peers.
 *
 * The runtime writes the record to memory that survives the process but not a reboot. It does so before it passes a
 * commit to the store, and again after the commit is stored but before any of it is sent. A log that ends at either
 * recorded batch therefore has every event of this node that a peer may have. A log that ends elsewhere does not count
 * as complete, nor does one without the record (after a restore, a disk copy or a reboot). */
#ifndef GS_NODE_CORE_NUMBERED_H
#define GS_NODE_CORE_NUMBERED_H

#include "gossip/identity.h"

#include <stdbool.h>
#include <stdint.h>

struct gs_core;

struct gs_numbered {
    gs_incarnation incarnation;
    int64_t right_step_ms; /* wall clock minus monotonic clock when peers last agreed on the time; 0: never */
    struct {
        uint64_t seq; /* the batch's last sequence number; 0: no batch yet */
        gs_hash hash;
    } stored, sealed; /* the last stored batch, and the last batch in flight (the same if none is in flight) */
};

/* Returns false until the start has chosen an incarnation and that incarnation has written an event. The previous
 * record must stay in place until then. Otherwise a restored disk would appear current if the node crashed while it
 * asked its peers. */
bool gs_core_get_numbered(const struct gs_core *core, struct gs_numbered *ret_numbered);
/* True if the recovered log ends where the note of an earlier run says. */
bool gs_numbered_vouches(const struct gs_core *core, const struct gs_numbered *numbered);

#endif
