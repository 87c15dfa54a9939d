/* The state of the modules in forks/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_FORKS_PRIVATE_H
#define GS_NODE_CORE_FORKS_PRIVATE_H

#include "node/core/forks/fork.h"
#include "node/core/forks/fork_decision.h"

/* The log reads and searches that locate a fork. */
struct gs_forks {
    bool reading; /* this node's branch of the fork of `read_origin` is being read from the log */
    gs_origin read_origin;
    struct gs_fork_read log_read;
    struct gs_fork_search search;
    /* The state of old_deps.h. */
    struct gs_batch_bucket *batch_cache; /* owned; NULL until it is needed */
    bool has_wanted_deps;                /* a batch may be waiting for a log read */
    uint32_t deps_turn;                  /* the index of the origin that is served next */
    uint64_t deps_retry_mono_ms;         /* the earliest time for a read after a failed one */
};

/* The operators' decisions on forks, and the progress of applying them (fork_decision.h). */
struct gs_decisions {
    struct gs_decision *list; /* the known decisions; owned */
    uint32_t count;
    uint32_t capacity;
    uint64_t stuck_mono_ms; /* when to next drop received batches whose dependencies have not arrived */
    bool must_cut;          /* the store has to remove a discarded fork branch from the log */
    struct gs_cut cut;      /* the fork branch to remove; its `seq` and `origin` are valid if `must_cut` is set */
};

#endif
