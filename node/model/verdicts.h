/* What the judge (node/verdicts) and the core tell each other once a round, in a GS_COMMAND_ORIGINS. The command is
 * answered when everything that the results describe is stored. */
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
    bool is_ours;          /* this region writes the verdicts on its events ... */
    bool may_write;        /* ... and has every verdict that an earlier incarnation or a retired region wrote on them */
};

struct gs_verdict_exchange {
    /* The core that the judge's state belongs to; 0: none. Another core ignores the input, replaces this number with
     * its own, and returns the saved progress in `progress`. */
    uint64_t instance;
    struct gs_buffer progress; /* input: the progress to save, or empty. Owned by the judge */
    uint64_t position;         /* input, with `progress`: the judge needs no record up to this one any more */
    gs_hlc clock;              /* input, with `progress`: it has judged the events up to this clock */

    /* Results. */
    bool has_schemas;                        /* some type has a schema, or had one */
    uint64_t now_ms;                         /* wall clock */
    uint64_t stored_position;                /* `origins` covers at least the records up to this one */
    gs_hlc final_clock;                      /* every event that is still to arrive has a greater clock */
    const struct gs_verdict_origin *origins; /* one for each of the command's origins, in its arena */
};

#endif
