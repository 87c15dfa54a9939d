/* The state of the modules in log/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_LOG_PRIVATE_H
#define GS_NODE_CORE_LOG_PRIVATE_H

#include "node/core/log/base.h"
#include "node/core/log/keeping.h"
#include "node/core/log/lag.h"
#include "node/core/log/rewinding.h"
#include "node/core/log/truncate.h"

/* The state of the module keeping.h. */
struct gs_keeping {
    uint64_t checkpoint_position;  /* the log position of the checkpoint that was loaded at startup */
    uint64_t changes;              /* counts all changes applied to aggregates */
    uint64_t flush_changes;        /* changes made before `changes` reached this value need a checkpoint at once */
    struct gs_cell *behind_oldest; /* the queue of aggregates that have changed since their last checkpoint */
    struct gs_cell *behind_newest;
    uint64_t behind_count;   /* the length of that queue */
    uint64_t prompt_changes; /* changes made before `changes` reached this value wait only for the unstretched bounds */
    uint64_t logged_bytes;   /* of the records that this core has handed to the store */
    struct gs_cell *far[GS_KEEP_STATES]; /* aggregates with many events since their last checkpoint */
    uint32_t far_count;
    struct gs_cell **renewed; /* the aggregates whose stored marks are outdated; the array is owned */
    uint32_t renewed_count, renewed_capacity;
    uint64_t stored_group;   /* the number of the last group commit before the last checkpoint */
    uint64_t changed_bytes;  /* the memory of the aggregates that have changed since then */
    uint64_t idempotency;    /* the number of the last idempotency entry in a checkpoint */
    uint64_t ledger;         /* the number of the last conflict ledger entry in a checkpoint */
    bool under_way;          /* a checkpoint is being stored */
    bool has_foreign_states; /* the store had states of other shards at startup */
    bool is_inherited;       /* see gs_keep_is_inherited */
    /* The log position up to which the checkpoint that is being stored includes all events; 0 if that checkpoint has no
     * attestation. */
    uint64_t low;
    struct gs_keep_undo undo;
    uint64_t window_mono_ms;     /* when the current measurement of changes per second began */
    uint64_t window_changes;     /* the value of `changes` at `window_mono_ms` */
    uint64_t rate;               /* changes per second in the previous measurement */
    uint64_t next_mono_ms;       /* the earliest time of the next checkpoint */
    size_t fixed_bytes;          /* the size of the last checkpoint without its states and journals */
    uint64_t pinned_position;    /* see gs_keep_pin */
    uint64_t next_large_mono_ms; /* the earliest time at which a checkpoint may include a large aggregate */

    struct gs_manifest_check restored; /* compares the checkpoint rows loaded at startup with their checksum */
    /* How much the checksum of the stored states has changed since startup, when it was `restored.found_sum`. */
    uint64_t sum_change;
    struct gs_rewinding rewinding;
};

/* The point up to which the log's records are purged, and the attestation of the checkpoint that replaces them. */
struct gs_base_state {
    uint64_t position;       /* the log position up to which records may have been purged; 0: the log is complete */
    struct gs_vector vector; /* the version vector at the log position up to which records are purged */
    gs_hlc clock;  /* the latest timestamp in the purged records; 0 (unknown) until this core has purged some */
    bool attested; /* the checkpoint loaded at startup has an attestation of its digest and its number of states */
    gs_hlc restored_clock;
    gs_hash attested_root;
    uint64_t attested_count;
};

/* The state of the module truncate.h. */
struct gs_truncating {
    uint64_t low;          /* the log position up to which the last stored, attested checkpoint includes all events */
    uint64_t next_mono_ms; /* the earliest time of the next request to remove old log records */
    uint64_t backoff_ms;   /* the pause after the last request, if it failed; otherwise 0 */
    uint32_t turn;
    bool under_way; /* the store is removing old log records */
};

/* The state of the module lag.h. */
struct gs_lag {
    struct gs_lag_commits commits[COMMITS_KEPT]; /* this incarnation's commits, oldest first */
    uint32_t count;
    uint64_t own_bytes;
};

#endif
