/* Bounded counters in the state that a rollback by events builds (rollback_pick.c).
 *
 * That state is never stored, so its counters change regardless of which region holds their rights. The core decides
 * whether this region may make the final change. Events that drop a counter record the amounts that its regions gave
 * up. Without the canceled events those amounts are wrong, and are corrected here. All functions return 0, GS_ENOMEM or
 * GS_EOVERFLOW. */
#ifndef GS_NODE_HISTORY_ROLLBACK_BOUNDED_H
#define GS_NODE_HISTORY_ROLLBACK_BOUNDED_H

#include <globalstate/aggregate.h>

/* Set `state` and `arena`, which are borrowed; zero-initialise the rest. */
struct gs_replay {
    struct gs_aggregate *state; /* The state without the canceled events. */
    struct gs_arena *arena;
    uint64_t stamps;                  /* origins that have been used for corrections */
    uint64_t removals;                /* deltas that gs_replay_supersede has applied */
    struct gs_replayed_unset *unsets; /* The unsets since the first canceled one, oldest first; in the arena. */
    uint32_t unset_count;
    uint32_t unset_capacity;
};

/* A stamp of an origin that is used only once, so that its first event is always next. */
struct gs_stamp gs_replay_stamp(struct gs_replay *replay, gs_hlc clock);
/* The number of the stamp with this origin, from 1; 0 for the origin of a region. */
uint64_t gs_replay_stamp_number(const gs_origin *origin);

/* Adds to the bounded counter at `path`, which becomes visible. */
int gs_replay_add(struct gs_replay *replay, const struct gs_path *path, int64_t by);
/* Spends all rights at and below `path`, so that it can be unset. */
int gs_replay_drain(struct gs_replay *replay, const struct gs_path *path);
/* Drains and unsets the bounded counters at and below `path`. */
int gs_replay_drop_counters(struct gs_replay *replay, const struct gs_path *path);
/* Like gs_replay_drop_counters, for the unset at `index` of a delta that is not yet applied. The counters are then at
 * their bounds when the unset runs. */
int gs_replay_prepare_drop(struct gs_replay *replay, const struct gs_delta *delta, uint32_t index);

/* Spends the other regions' shares of the counters that a canceled event drops, so that its whole effect can be
 * reverted, and records its unsets. Call it between applying and reverting the event. */
int gs_replay_cancel_unsets(struct gs_replay *replay, const struct gs_delta *delta);
/* Corrects an event that stays, after it was applied: no counter that it drops ends below its bound. If it `is_spent`,
 * a gs.rights.spent event, what it gave up because of a cancelled unset is returned. */
int gs_replay_correct_drops(struct gs_replay *replay, const struct gs_delta *delta, bool is_spent);
/* Reverses the amounts of an earlier rollback of the cancelled events, after it was applied, since they have been taken
 * back already. */
int gs_replay_give_back(struct gs_replay *replay, const struct gs_delta *delta);

#endif
