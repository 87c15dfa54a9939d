/* The state of the modules in closing/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_CLOSING_PRIVATE_H
#define GS_NODE_CORE_CLOSING_PRIVATE_H

#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"

/* The proposals, closings and retirements in the log, each in the order in which they were applied. */
struct gs_closings {
    struct gs_proposal *proposals; /* owned */
    uint32_t proposal_count, proposal_capacity;
    struct gs_closed *closed; /* owned */
    uint32_t closed_count, closed_capacity;
    struct gs_retired *retired; /* owned */
    uint32_t retired_count, retired_capacity;
    uint32_t folded_count;   /* the number of closed origins that responses omit from vectors */
    uint64_t fold_mono_ms;   /* when `folded_count` was last updated */
    uint64_t orphan_mono_ms; /* since when only this node has events of a closing origin (gs_proof_is_orphaned), or 0 */
    uint64_t rival_mono_ms;  /* when a peer last reported another process with this node's key, or 0 */
    bool look_for_rights;    /* a closed origin may hold rights, so a scan is due */
    bool is_looking;         /* the scan for those rights is running */
    size_t looked;           /* the number of buckets of core->cells.table that the scan has visited */
    bool self_ended;         /* this node's origin is being closed, and writes nothing more */
    bool key_ended;          /* another key closes this key's origins, after a rotation or retirement */
};

/* The incarnations of this key that ended because a member did not respond at a start. A note (metadata file) preserves
 * them across restarts. */
struct gs_unconfirmed {
    struct gs_unconfirmed_origin {
        gs_origin origin;
        uint64_t seq;      /* its last event on this disk at that start */
        bool is_confirmed; /* an operator has confirmed it since this process started */
    } origins[GS_UNCONFIRMED_MAX];
    uint32_t count;
};

#endif
