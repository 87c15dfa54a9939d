/* The state of the modules in receive/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_RECEIVE_PRIVATE_H
#define GS_NODE_CORE_RECEIVE_PRIVATE_H

#include "node/core/receive/ack.h"
#include "node/core/receive/apply.h"
#include "node/core/receive/held.h"
#include "node/core/receive/untrusted.h"

/* The state of the module apply.h. */
struct gs_validation {
    uint64_t round;           /* counts the calls of gs_events_check */
    uint32_t tails_unchecked; /* origins whose newest batch has an unverified signature (vouch.c) */
    struct gs_head invalid;   /* this region's batch that failed validation during recovery (gs_core_invalid_batch) */
    struct gs_untrusted_origin rejections[GS_REJECTIONS_MAX]; /* untrusted.h */
};

/* The state of the module held.h. */
struct gs_quarantine {
    struct gs_held *oldest; /* the owned list of quarantined batches, oldest first */
    size_t bytes;
    bool look_at_releases; /* an operator may have released a batch from quarantine since the last retry */
    uint64_t rights_moves; /* counts the applied deltas that may give rights to an origin */
};

/* The state of the module ack.h. */
struct gs_ack {
    bool due;         /* a batch was received that no batch of this node acknowledges yet */
    bool is_known;    /* the replay has reached a point from which `was_due` follows from the log */
    bool was_due;     /* the replayed records end with a batch that needs an acknowledgment and has none */
    uint64_t mono_ms; /* when the acknowledgment is written */
};

#endif
