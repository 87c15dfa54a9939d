/* The state of the modules in closing/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_CLOSING_PRIVATE_H
#define GS_NODE_CORE_CLOSING_PRIVATE_H

#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"

/* What the log has decided; all in the order of application. */
struct gs_closings {
    struct gs_proposal *proposals; /* owned */
    uint32_t proposal_count, proposal_capacity;
    struct gs_closed *closed; /* owned */
    uint32_t closed_count, closed_capacity;
    struct gs_retired *retired; /* owned */
    uint32_t retired_count, retired_capacity;
    uint32_t folded_count; /* of the closed ones, that are folded */
    uint64_t fold_mono_ms; /* when that was last looked at */
    uint64_t
        orphan_mono_ms;     /* since when there is something that nobody else has, nor will (gs_proof_is_orphaned); 0 */
    uint64_t rival_mono_ms; /* when a peer has last said that another run with our key lives; 0: never */
    bool look_for_rights;   /* an origin that has been closed may hold some */
    bool is_looking;        /* … and somebody is on the way through all aggregates */
    size_t looked;          /* … so many buckets of core->cells.table */
    bool self_ended;        /* our own origin is to be closed: it writes nothing more */
    bool key_ended;         /* another key closes what ours has written: ours has given way to it, or is retired */
};

/* Incarnations of this key that ended because a member did not answer at a start. A note has them across restarts. */
struct gs_unconfirmed {
    struct gs_unconfirmed_origin {
        gs_origin origin;
        uint64_t seq;      /* its last event on this disk at that start */
        bool is_confirmed; /* by an operator, since this process started */
    } origins[GS_UNCONFIRMED_MAX];
    uint32_t count;
};

#endif
