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
