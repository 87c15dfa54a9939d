/* The state of the modules in state/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_STATE_PRIVATE_H
#define GS_NODE_CORE_STATE_PRIVATE_H

#include "node/core/state/compact.h"
#include "node/core/state/erasure.h"
#include "node/core/state/expiry.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"

/* The state of the module idempotency.h. */
struct gs_idempotency_keys {
    struct gs_table table;
    struct gs_idempotency_entry *oldest;
    struct gs_idempotency_entry *newest;
    struct gs_idempotency_entry *unkept; /* the first entry that is in no checkpoint; NULL: none */
    uint64_t number;                     /* the number of the newest entry ever added */
    struct gs_leaving_requests leaving;
};

/* The state of the module ledger.h. */
struct gs_ledger {
    struct gs_ledger_entry *oldest, *newest; /* owned */
    uint32_t count;
    size_t bytes;
    uint64_t recorded; /* the number of conflicts that were ever recorded */
};

/* The state of the module expiry.h. */
struct gs_expiries {
    struct gs_expiry_heap upcoming; /* visible aggregates, by expiry time */
    struct gs_expiry_heap overdue;  /* hidden aggregates, by the time of the next attempt to delete them */
    uint64_t hidden;                /* cells that are marked `expired` */
    uint64_t hidden_until_ms;       /* no expiry time in `overdue` is later; 0: none was hidden since the last review */
    uint64_t not_before_mono_ms;    /* the earliest retry after a due aggregate could not be deleted */
    uint64_t started_mono_ms;       /* when this node began to take writes */
    struct gs_tombstones tombstones;
};

/* The state of the module erasure.h. */
struct gs_erasures {
    struct gs_erased_cells all;    /* every erased cell, once */
    struct gs_erased_cells unkept; /* the erased cells that are due for the next checkpoint */
    struct gs_erased_cells kept;   /* the erased cells that the next update reports as checkpointed */
    uint32_t reported;             /* the number of cells in `all` that an update has reported */
    uint32_t recorded;             /* the number of cells in `all` that are known to have an erasure record */
    uint32_t awaited;              /* the index in `all`, plus 1, of the cell whose record is awaited */
    uint64_t repeat_mono_ms;       /* when this node writes the missing records */
    struct gs_vector horizon;      /* owned: a vector that covers the events of the first `recorded` */
    bool has_started;              /* the first update after the recovery has been made */
    struct gs_cut_erasure *cut;    /* owned; bounded by the notes that hold the removed records */
    uint32_t cut_count, cut_capacity;
    struct gs_arena arena;
};

/* The cells that have changed since their last compaction, ordered by their last change. */
struct gs_compaction {
    struct gs_cell *oldest, *newest;
    uint64_t mono_ms;       /* the earliest time of the next compaction */
    uint64_t large_mono_ms; /* the same for a large aggregate */
};

#endif
