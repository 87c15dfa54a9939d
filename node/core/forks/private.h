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
};

/* The state of the module fork_decision.h. */
struct gs_decisions {
    struct gs_decision *list; /* owned */
    uint32_t count;
    uint32_t capacity;
    uint64_t stuck_mono_ms; /* the next search for stuck causal queues */
    bool must_cut;          /* the store has to remove a branch from the log */
    struct gs_cut cut;      /* that branch; seq and origin are valid if must_cut is set */
};

/* The events of a discarded branch that this node writes again. */
struct gs_import {
    bool must_strip; /* gs_import_strip waits for the command under way */
    struct gs_import_note *notes;
    uint32_t note_count, note_capacity;
    struct gs_import_item *items; /* the events, in the order of the log from which they were removed */
    uint32_t item_count, item_capacity;
    size_t bytes;
    struct gs_command *command; /* the write in progress; owned here unless the core is running it */
    uint32_t first, count;      /* items of the command: indices in `batch` */
    uint32_t *batch;
    uint64_t retry_mono_ms; /* when rejected events are retried */
    uint64_t done;          /* the number of events that have been imported */
    uint32_t refused;
    uint32_t untried;      /* the number of items that are neither imported nor rejected */
    uint32_t tried_prefix; /* no item before this index is untried */
};

#endif
