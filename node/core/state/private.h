/* The state of the modules in state/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_STATE_PRIVATE_H
#define GS_NODE_CORE_STATE_PRIVATE_H

#include "node/core/state/compact.h"
#include "node/core/state/erasure.h"
#include "node/core/state/expiry.h"
#include "node/core/state/expiry_acks.h"
#include "node/core/state/foreign_erasure.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"

/* The idempotency keys that are in memory (idempotency.h). */
struct gs_idempotency_keys {
    struct gs_table table;
    struct gs_idempotency_entry *oldest;
    struct gs_idempotency_entry *newest;
    struct gs_idempotency_entry *unkept; /* the first entry that is in no checkpoint; NULL: none */
    uint64_t number;                     /* the number of the newest entry ever added */
    struct gs_leaving_requests leaving;
    struct gs_vector left; /* covers the events whose keys have left memory; without hashes */
};

/* The conflict ledger (ledger.h). */
struct gs_ledger {
    struct gs_ledger_entry *oldest, *newest; /* owned */
    uint32_t count;
    size_t bytes;
    uint64_t recorded; /* the number of conflicts that were ever recorded */
};

/* The schedule for hiding and deleting expired aggregates (expiry.h). */
struct gs_expiries {
    struct gs_expiry_heap upcoming; /* visible aggregates, by expiry time */
    struct gs_expiry_heap overdue;  /* expired aggregates, by the time of the next attempt to delete them */
    struct gs_expiry_acks acks;
    uint64_t hidden; /* the number of aggregates that are hidden because they have expired */
    /* An upper bound of the expiry times of hidden aggregates. If the clock goes back before it, they are all
     * rechecked. It is 0 if none was hidden since the last recheck. */
    uint64_t hidden_until_ms;
    uint64_t not_before_mono_ms; /* the earliest retry after a due aggregate could not be deleted */
    uint64_t started_mono_ms;    /* when this node began to take writes */
    struct gs_buffer list;       /* owned: the sorted entries of both stored lists (expiry_list.c) */
    bool is_list_unsaved;
};

struct gs_held_erasure {
    const struct gs_cell *cell;
    uint64_t since_mono_ms;
    /* An owned vector that includes the erasure. It is empty if that of an earlier entry from the same step does. */
    struct gs_vector vector;
};

/* The erased aggregates, and the work that remains to be done for them (erasure.h). */
struct gs_erasures {
    struct gs_erased_cells all;    /* all erased aggregates, without duplicates */
    struct gs_erased_cells unkept; /* the erased aggregates that the next checkpoint must include */
    uint32_t reported;             /* the number of aggregates in `all` that were reported to the runtime */
    uint32_t recorded;             /* the number of aggregates in `all` that are known to have a gs.erase event */
    uint32_t awaited;              /* 1 + the index in `all` of the aggregate whose gs.erase event is awaited */
    uint64_t repeat_mono_ms;       /* when this node writes the missing gs.erase events itself */
    /* An owned version vector that includes the gs.erase events of the first `recorded` aggregates in `all`. */
    struct gs_vector horizon;
    struct gs_held_erasure *held; /* owned: the checkpointed aggregates whose removal waits, oldest first */
    uint32_t held_count, held_capacity;
    enum gs_erasure_wait wait; /* what the oldest one waits for */
    gs_public_key receiver;    /* the peer that loads the awaited snapshot */
    uint64_t review_mono_ms;
    bool has_vector;  /* this step has added an entry */
    bool has_started; /* the erasures found at startup have been reported to the runtime */
    /* The erasures that were removed from the log when a fork was resolved. The array is owned, and the metadata files
     * with the removed records bound its size. */
    struct gs_cut_erasure *cut;
    uint32_t cut_count, cut_capacity;
    struct gs_foreign_erasures foreign;
    struct gs_arena arena;
};

/* The queue of aggregates that have changed since their last compaction, ordered by their last change. */
struct gs_compaction {
    struct gs_cell *oldest, *newest;
    uint64_t mono_ms;       /* the earliest time of the next compaction */
    uint64_t large_mono_ms; /* the earliest time of the next compaction of a large aggregate */
};

#endif
