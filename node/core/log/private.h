/* The state of the modules in log/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_LOG_PRIVATE_H
#define GS_NODE_CORE_LOG_PRIVATE_H

#include "node/core/log/base.h"
#include "node/core/log/keeping.h"
#include "node/core/log/lag.h"
#include "node/core/log/truncate.h"

/* The state of the module keeping.h. */
struct gs_keeping {
    uint64_t checkpoint_position;  /* the log position of the checkpoint that the start loaded */
    uint64_t changes;              /* counts all changes applied to aggregates */
    uint64_t flush_changes;        /* changes with a lower count are due at once */
    struct gs_cell *behind_oldest; /* the queue of cells that have changed since their checkpoint */
    struct gs_cell *behind_newest;
    struct gs_cell *far[GS_KEEP_STATES]; /* cells with many events since their checkpoint */
    uint32_t far_count;
    uint64_t idempotency; /* the number of the last idempotency entry in a checkpoint */
    uint64_t ledger;      /* the same for the conflict ledger */
    bool under_way;       /* a checkpoint is being stored */
    uint64_t low;         /* `low` of that checkpoint; 0: it is not attested */
    struct gs_keep_undo undo;
    uint64_t window_mono_ms;     /* when the current measurement of the rate began */
    uint64_t window_changes;     /* `changes` at that time */
    uint64_t rate;               /* changes per second in the previous measurement */
    uint64_t next_mono_ms;       /* the earliest time of the next checkpoint */
    uint64_t next_large_mono_ms; /* the same for a checkpoint with a large aggregate */

    struct gs_manifest_check restored; /* the manifest check of the rows that the start loaded */
    uint64_t sum_change;               /* what the states stored since then add to `restored.found_sum` */
};

/* The start of a truncated log, and the attestation of the checkpoint that replaces the purged records. */
struct gs_base_state {
    uint64_t position;       /* records up to here may be purged; 0: none is */
    struct gs_vector vector; /* the heads at that position */
    gs_hlc clock;            /* the greatest clock up to there, if this core has moved the base; 0: unknown */
    bool attested; /* the checkpoint that the start loaded states the digest root and the count of its states */
    gs_hash attested_root;
    uint64_t attested_count;
};

/* The state of the module truncate.h. */
struct gs_truncating {
    uint64_t low;          /* `low` of the last attested checkpoint that is stored */
    uint64_t next_mono_ms; /* the earliest time of the next step */
    uint32_t turn;
    bool under_way; /* the store is carrying out a step */
};

/* The state of the module lag.h. */
struct gs_lag {
    struct gs_lag_commits commits[COMMITS_KEPT]; /* this incarnation's commits, oldest first */
    uint32_t count;
    uint64_t own_bytes;
};

#endif
