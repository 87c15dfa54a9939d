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
    /* This node's last stored batch, and its last signed batch. They differ only while a batch is being stored. */
    struct {
        uint64_t seq; /* the batch's last sequence number; 0: no batch yet */
        gs_hash hash;
    } stored, sealed;
    /* The last stored batch of the incarnation that this machine recorded before. The runtime fills it in. */
    struct gs_displaced {
        gs_incarnation incarnation;
        uint64_t seq; /* 0: there is none */
        gs_hash hash;
    } displaced;
    gs_incarnation first; /* for gs_last_write; the record on tmpfs does not keep it */
};

/* This node's last stored batch according to its data directory. A disk can be copied or lag behind, so unlike
 * gs_numbered, this never proves that a log is complete. It can only show that a log has lost events. */
struct gs_last_write {
    uint64_t directory;   /* a random id of the data directory; 0: there is no record */
    gs_incarnation first; /* the earliest incarnation of this key in that log, which tells unrelated logs apart */
    gs_incarnation incarnation;
    uint64_t seq; /* 0: no batch yet */
    gs_hash hash;
};

/* Fills in the record of this node's latest sequence numbers, which the caller saves for the next restart. Returns
 * false until startup has chosen an incarnation and that incarnation has written an event. The caller must keep the
 * previous record until then. Otherwise a restored disk would appear current if the node crashed while it was checking
 * its log against its peers. */
bool gs_core_get_numbered(const struct gs_core *core, struct gs_numbered *ret_numbered);
/* True if this node's last batch in the recovered log is one of the two that the previous run saved in `numbered`. No
 * peer can then have a later event of this incarnation. */
bool gs_numbered_vouches(const struct gs_core *core, const struct gs_numbered *numbered);
/* True if the previous run on this machine stored events that the log lacks. */
bool gs_numbered_has_more_events(const struct gs_core *core);

#endif
