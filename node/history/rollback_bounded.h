/* Adjusts bounded counters while a rollback of selected events replays an aggregate's history without them
 * (rollback_pick.c).
 *
 * The replayed state is never stored, so its counters change regardless of which region holds their rights. The core
 * decides whether this region may write the resulting rollback. Events that remove a counter record the rights that
 * each region gave up. Without the canceled events those amounts are wrong, so this module corrects them. All functions
 * that return an int return 0, GS_ENOMEM or GS_EOVERFLOW. */
#ifndef GS_NODE_HISTORY_ROLLBACK_BOUNDED_H
#define GS_NODE_HISTORY_ROLLBACK_BOUNDED_H

#include <globalstate/aggregate.h>

/* A replay of an aggregate's history without the events that a rollback cancels. Set `state` and `arena`, which are
 * borrowed, and zero-initialize the rest. */
struct gs_replay {
    struct gs_aggregate *state; /* The state without the canceled events. */
    struct gs_arena *arena;
    uint64_t stamps;   /* the number of synthetic origins that gs_replay_stamp has created */
    uint64_t removals; /* the number of removals that gs_replay_remove has applied */
    /* The first canceled `unset` operation and all later unsets, oldest first; in the arena. */
    struct gs_replayed_unset *unsets;
    uint32_t unset_count;
    uint32_t unset_capacity;
};

/* Returns the stamp (origin, sequence number and clock) for a synthetic event that corrects the replayed state. Each
 * call uses a new origin, so the event has no predecessor and can always be applied. */
struct gs_stamp gs_replay_stamp(struct gs_replay *replay, gs_hlc clock);
/* Returns n if `origin` came from a replay's nth call of gs_replay_stamp, or 0 if it is a real region's origin. */
uint64_t gs_replay_stamp_number(const gs_origin *origin);

/* Adds `by` to the bounded counter at `path` in the replayed state. If the counter was removed, it reappears. */
int gs_replay_add(struct gs_replay *replay, const struct gs_path *path, int64_t by);
/* Spends all rights of the bounded counters at and below `path` in the replayed state, so that `path` can be unset. */
int gs_replay_drain(struct gs_replay *replay, const struct gs_path *path);
/* Spends all rights of the bounded counters at and below `path` in the replayed state, and unsets the counters. */
int gs_replay_drop_counters(struct gs_replay *replay, const struct gs_path *path);
/* Prepares the replayed state for the `unset` at `delta->changes[index]`. It empties and removes the bounded counters
 * at and below that path, and offsets the delta's earlier changes to them, so they are at their bounds when the `unset`
 * runs. Call it before applying the delta. */
int gs_replay_prepare_drop(struct gs_replay *replay, const struct gs_delta *delta, uint32_t index);

/* Completes the removal of the bounded counters that a canceled event unsets, by spending the rights that other regions
 * still hold. The event's whole effect can then be reverted. It also adds the event's unsets to `replay->unsets`. Call
 * it between applying and reverting the event. */
int gs_replay_cancel_unsets(struct gs_replay *replay, const struct gs_delta *delta);
/* Corrects the bounded counters that an event removes, so that none ends below its bound. Call it after replaying an
 * event that is not canceled. `is_spent` marks a gs.rights.spent event, in which a region gives up its rights of
 * removed counters. Those rights are refunded if the counter's removal is canceled. */
int gs_replay_correct_drops(struct gs_replay *replay, const struct gs_delta *delta, bool is_spent);
/* A counter that `unset` left without rights in any region no longer depends on earlier events. Copies such counters
 * from `actual`, the state with all events. `unset` is a change or an attempt of `delta`. Call it after both states
 * have applied `delta`, and after gs_replay_correct_drops. */
int gs_replay_copy_emptied(struct gs_replay *replay, const struct gs_aggregate *actual, const struct gs_delta *delta,
                           const struct gs_change *unset);
/* Reverses the changes that `delta` has just made to bounded counters in the replay. `delta` is an earlier rollback of
 * the canceled events. The replay already excludes their amounts, which would otherwise be undone twice. */
int gs_replay_give_back(struct gs_replay *replay, const struct gs_delta *delta);

#endif
