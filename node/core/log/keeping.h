/* Which states are kept beside the log (node/model/keep.h), and when. */
#ifndef GS_NODE_CORE_LOG_KEEPING_H
#define GS_NODE_CORE_LOG_KEEPING_H

#include "node/model/keep.h"
#include "node/model/manifest.h"

struct gs_cell;
struct gs_core;
struct gs_core_stats;
struct gs_update;

/* Restores the queue if the checkpoint that is being stored fails. */
struct gs_keep_undo {
    struct gs_cell *cells[GS_KEEP_STATES_MAX];
    uint32_t count;
    uint64_t position; /* before the first event that is then in no checkpoint */
    uint64_t idempotency, ledger;
};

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

    struct gs_manifest_check restored; /* of the rows that the start loaded */
    uint64_t sum_change;               /* what the states stored since then add to `restored.found_sum` */
};

void gs_keep_policy_fill(struct gs_keep_policy *policy);
/* How many changes checkpoints and compaction may lag while traffic is heavy; 0 at other times.
 *
 * Both cost time for each aggregate that they visit, however often it has changed. With a fixed lag, traffic over many
 * aggregates would pay that for almost every write. The lag therefore grows to GS_KEEP_BUSY_SECONDS of the current
 * traffic, up to the policy's `busy_events`. A start after a crash under such traffic replays correspondingly more. */
uint64_t gs_keep_slack(const struct gs_core *core);
/* An event was applied to the cell. */
void gs_keep_touch(struct gs_core *core, struct gs_cell *cell);
/* Makes checkpoints due until they include all changes so far. A repair needs this, because no replay repeats it. */
void gs_keep_flush(struct gs_core *core);
/* The cell is as the group that was just sealed leaves it: should it be kept for those who look back? */
void gs_keep_note_far(struct gs_core *core, struct gs_cell *cell);
/* Adds a keep to the update if one is due and nothing is open. */
int gs_keep_consider(struct gs_core *core, struct gs_update *update);
/* The store has finished the keep, with this result. 0 or GS_ENOMEM. */
int gs_keep_done(struct gs_core *core, int error);
/* When gs_keep_consider wants to be called next, by the monotonic clock. */
uint64_t gs_keep_deadline(const struct gs_core *core);

/* Sets the statistics of checkpoints. */
void gs_keep_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats);
/* Returns the log position of the checkpoint that the start loaded. */
uint64_t gs_keep_restored_position(const struct gs_core *core);
/* Adds the manifest term of a state that was stored as part of a peer's snapshot. */
void gs_keep_note_snapshot_state(struct gs_core *core, uint64_t term);

#endif
