/* A command's entry in the core's wait queue (node/core/waits/waits.h). Only the core changes it. */
#ifndef GS_NODE_MODEL_COMMANDS_WAIT_H
#define GS_NODE_MODEL_COMMANDS_WAIT_H

#include "gossip/vector.h"

/* X(reason, its label in the metrics, its line in the queue, its kind in a request's timing).
 * node/core/write/README.md describes them. */
#define GS_WAIT_REASONS(X)                                               \
    X(GS_WAIT_BACKLOG, "backlog", GS_LINE_BACKLOG, GS_TIMING_QUEUE)      \
    X(GS_WAIT_LOAD, "load", GS_LINE_LOCAL, GS_TIMING_LOAD)               \
    X(GS_WAIT_YIELD, "yield", GS_LINE_LOCAL, GS_TIMING_QUEUE)            \
    X(GS_WAIT_EXPIRY, "expiry", GS_LINE_LOCAL, GS_TIMING_REGIONS)        \
    X(GS_WAIT_DUPLICATE, "duplicate", GS_LINE_REGIONS, GS_TIMING_QUEUE)  \
    X(GS_WAIT_DRAW, "draw", GS_LINE_REGIONS, GS_TIMING_QUEUE)            \
    X(GS_WAIT_ROLLBACK, "rollback", GS_LINE_REGIONS, GS_TIMING_REGIONS)  \
    X(GS_WAIT_EVENTS, "events", GS_LINE_REGIONS, GS_TIMING_REGIONS)      \
    X(GS_WAIT_HOMES, "homes", GS_LINE_REGIONS, GS_TIMING_HOME)           \
    X(GS_WAIT_RIGHTS, "rights", GS_LINE_REGIONS, GS_TIMING_RIGHTS)       \
    X(GS_WAIT_NEWEST, "newest", GS_LINE_REGIONS, GS_TIMING_HOME)         \
    X(GS_WAIT_STORED_IN, "stored_in", GS_LINE_STORED, GS_TIMING_REGIONS) \
    X(GS_WAIT_COMMIT, "commit", GS_LINE_COMMIT, GS_TIMING_COMMIT)        \
    X(GS_WAIT_DIGEST, "digest", GS_LINE_DIGEST, GS_TIMING_WORK)          \
    X(GS_WAIT_QUERY, "query", GS_LINE_QUERY, GS_TIMING_WORK)

#define GS_WAIT_ENUMERATOR(reason, label, line, timing) reason,
enum gs_wait_reason { GS_WAIT_REASONS(GS_WAIT_ENUMERATOR) GS_WAIT_REASON_COUNT };

struct gs_wait {
    struct gs_command *older, *newer; /* the neighbors in its line */
    bool is_queued;
    enum gs_wait_reason reason;
    uint64_t deadline_mono_ms; /* the latest time of the next retry; UINT64_MAX: only an input event ends the wait */
    union {
        const struct gs_cell *missing; /* GS_WAIT_LOAD: one of the evicted aggregates */
        struct gs_wait_watched {
            uint32_t write, change;
            uint64_t mark;              /* changes whenever the home moves */
        } watched;                      /* GS_WAIT_HOMES: among many homes, the one whose move triggers a retry */
        uint32_t lacking_count;         /* GS_WAIT_RIGHTS: the length of gs_write_progress.lacking */
        uint64_t commit;                /* GS_WAIT_COMMIT: its number */
        struct gs_index_search *search; /* GS_WAIT_QUERY */
        struct {                        /* GS_WAIT_STORED_IN; both are in the command's arena */
            struct gs_vector needed;    /* what other regions must store */
            struct gs_confirmation *confirmation;
        };
    };
};

#endif
