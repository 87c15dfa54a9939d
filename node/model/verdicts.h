/* The data that the validator (node/verdicts) and the core exchange once per round, in a GS_COMMAND_ORIGINS. The core
 * responds when everything that the results describe is stored. */
#ifndef GS_NODE_MODEL_VERDICTS_H
#define GS_NODE_MODEL_VERDICTS_H

#include <globalstate/hlc.h>
#include <globalstate/memory.h>

#include <stdbool.h>

/* The state of one origin. */
struct gs_verdict_origin {
    uint64_t seq;          /* its last event here */
    uint64_t acknowledged; /* every origin that may still write has applied its events up to this one */
    bool is_complete;      /* no more of its events are expected */
    bool is_ours;          /* this region records the violations of the origin's events */
    bool may_write;        /* it also has all such records that an earlier incarnation or a retired region wrote */
};

struct gs_verdict_exchange {
    /* Identifies the core that the validator's state belongs to; 0: none. Another core ignores the input, replaces this
     * number with its own, and returns the saved progress in `progress`. */
    uint64_t instance;
    struct gs_buffer progress; /* input: the progress to save, or empty; owned by the validator */
    uint64_t position;         /* input, with `progress`: the validator no longer needs records up to this one */
    gs_hlc clock;              /* input, with `progress`: the events up to this clock are validated */

    /* Results. */
    bool has_schemas;                        /* some type has a schema, or had one */
    uint64_t now_ms;                         /* wall clock */
    uint64_t stored_position;                /* `origins` covers at least the records up to this one */
    gs_hlc final_clock;                      /* every event that is still to arrive has a greater clock */
    const struct gs_verdict_origin *origins; /* one for each of the command's origins, in its arena */
};

#endif
