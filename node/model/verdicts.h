/* The validator (node/verdicts) searches stored events for schema violations in the background. This header defines the
 * data that it exchanges with the core, in one GS_COMMAND_ORIGINS for each validation pass. The core responds once all
 * events that the results describe are stored. */
#ifndef GS_NODE_MODEL_VERDICTS_H
#define GS_NODE_MODEL_VERDICTS_H

#include "gossip/batch.h"

#include <globalstate/hlc.h>
#include <globalstate/memory.h>

#include <stdbool.h>

/* The replication state of one origin, which the core reports to the validator that detects schema violations. */
struct gs_verdict_origin {
    uint64_t seq; /* the sequence number of the origin's last event in this region */
    /* all origins that may still write have applied this origin's events up to this sequence number */
    uint64_t acknowledged;
    bool is_complete; /* no more events are expected from the origin */
    bool is_ours;     /* this region records the violations of the origin's events */
    /* This region may record violations of the origin's events now. That requires all violation records that an earlier
     * incarnation or a retired region wrote for them. */
    bool may_write;
    /* The range of the origin's events whose rollbacks this region must check now (node/verdicts/repair.h), or 0. */
    uint64_t first_rollback, last_rollback;
};

enum { GS_DUPLICATES_PER_ROUND = 256 };

/* An event that is to be canceled, because another region has answered its request later. */
struct gs_duplicate {
    gs_origin origin;
    uint64_t seq;
    gs_hlc clock;
    struct gs_idempotency key; /* in the core, the request's; in an exchange, that of the write which settles it */
};

struct gs_verdict_exchange {
    /* Identifies the core instance from which the validator loaded its progress, or is 0 for none. If the running core
     * has a different number, it ignores the input, stores its own number here, and returns the saved progress in
     * `progress`. */
    uint64_t instance;
    /* input: the validator's encoded progress for the core to save, or empty; owned by the validator */
    struct gs_buffer progress;
    uint64_t position; /* input, if `progress` is set: the validator no longer needs the log up to this position */
    gs_hlc clock;      /* input, if `progress` is set: the events up to this timestamp are validated */
    const struct gs_vector *checked; /* input: the rollbacks that need no more work; borrowed, or NULL */

    /* The core fills in the members below. */
    bool has_schemas;         /* some type has a schema, or had one */
    bool has_rollbacks;       /* some rollback is not checked yet, or a duplicate still needs one */
    bool has_due_rollbacks;   /* `origins` has a range of them */
    bool has_drains;          /* some region is drained, and records no violations meanwhile */
    bool reaches_writers;     /* every origin that may still write is running and reachable */
    uint64_t now_ms;          /* the core's current wall-clock time */
    uint64_t stored_position; /* `origins` reflects at least the log records up to this position */
    gs_hlc final_clock;       /* every event that is still to arrive has a greater clock */
    /* the state of each origin in the command's result; in the command's arena */
    const struct gs_verdict_origin *origins;
    uint32_t duplicate_count; /* of those that this region must cancel now */
    struct gs_duplicate duplicates[GS_DUPLICATES_PER_ROUND];
};

#endif
