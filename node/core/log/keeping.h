/* Decides when to write a checkpoint (node/model/keep.h), and which states it includes. */
#ifndef GS_NODE_CORE_LOG_KEEPING_H
#define GS_NODE_CORE_LOG_KEEPING_H

#include "node/model/keep.h"
#include "node/model/manifest.h"

struct gs_cell;
struct gs_core;
struct gs_core_stats;
struct gs_update;

/* The data that is needed to queue a checkpoint's aggregates again if storing the checkpoint fails. */
struct gs_keep_undo {
    struct gs_cell *cells[GS_KEEP_STATES_MAX];
    uint32_t count;
    uint64_t position; /* the log position before the first event that no checkpoint includes if this one fails */
    uint64_t idempotency, ledger;
};

void gs_keep_policy_fill(struct gs_keep_policy *policy);
/* Returns the number of changes by which checkpoints and compaction may lag while traffic is heavy, and 0 at other
 * times.
 *
 * Both cost time for each aggregate that they visit, however often it has changed. With a fixed lag, traffic over many
 * aggregates would pay that for almost every write. The lag therefore grows to GS_KEEP_BUSY_SECONDS of the current
 * traffic, up to the policy's `busy_events`. A restart after a crash under such traffic replays correspondingly
 * more. */
uint64_t gs_keep_slack(const struct gs_core *core);
/* Returns the factor, from 1 to GS_KEEP_STRETCH_MAX, by which the policy's bounds are raised for the queued cell
 * `first`.
 *
 * A later checkpoint saves work only if the same aggregates change again, and it lengthens a start by the bytes that
 * were logged meanwhile. The factor therefore grows with the changes per queued aggregate, and falls with their mean
 * size. It is 1 for a small backlog, and while a start, a repair or a short retention period waits for a checkpoint. */
uint64_t gs_keep_stretch(const struct gs_core *core, const struct gs_cell *first);
/* Queues an aggregate for a checkpoint. Call after an event was applied to it. */
void gs_keep_touch(struct gs_core *core, struct gs_cell *cell);
/* Queues an aggregate whose stored state is damaged, and has it replaced within the unstretched bounds. */
void gs_keep_touch_repaired(struct gs_core *core, struct gs_cell *cell);
/* Counts the bytes of a commit's records, which a start may have to replay. */
void gs_keep_note_logged(struct gs_core *core, size_t bytes);
/* True if the core knows the hash of the aggregate's stored state. */
bool gs_keep_has_hash(const struct gs_cell *cell);
/* Has a later checkpoint store the aggregate's marks again, because an index has added values to them. */
void gs_keep_renew_marks(struct gs_core *core, struct gs_cell *cell);
/* Schedules checkpoints until they include all changes so far. Call after a state was repaired, because replaying the
 * log would not repeat the repair. */
void gs_keep_flush(struct gs_core *core);
/* While a log position is pinned, a checkpoint does not replace an aggregate's last stored state up to that position,
 * so a rebuild at that position replays few events. Nor does retention remove events that only a later state covers.
 * The first position stays pinned until a call with 0. */
void gs_keep_pin(struct gs_core *core, uint64_t position);
/* Queues an aggregate for an early checkpoint if it has many events since its last one, which speeds up history reads.
 * Call directly after a commit that changes the aggregate was prepared for the store. */
void gs_keep_note_far(struct gs_core *core, struct gs_cell *cell);
/* Adds a checkpoint to `update` for the store to write, if one is due and no applied event is waiting for the next
 * commit. */
int gs_keep_consider(struct gs_core *core, struct gs_update *update);
/* For a core that is recovering: returns some of the states whose unsaved changes are oldest, without a checkpoint. The
 * caller stores and frees them, and calls gs_keep_done. Returns 0, or GS_ENOTFOUND if there are none. */
int gs_keep_take_states(struct gs_core *core, struct gs_keep **ret_keep);
/* Handles the store's result for the checkpoint. */
void gs_keep_done(struct gs_core *core, int error);
/* Returns the monotonic time at which gs_keep_consider must be called next. */
uint64_t gs_keep_deadline(const struct gs_core *core);
void gs_keep_close(struct gs_core *core);

/* Returns the log position of the checkpoint that was loaded at startup. */
uint64_t gs_keep_restored_position(const struct gs_core *core);
/* True if the checkpoint that was loaded at startup is this shard's own, has a manifest, and its rows match it. */
bool gs_keep_matches_manifest(const struct gs_core *core);
/* True from a successor's start until it has replaced the checkpoint from before the split. That checkpoint also covers
 * foreign aggregates, so their stored states must not change until then. */
bool gs_keep_is_inherited(const struct gs_core *core);

#endif
