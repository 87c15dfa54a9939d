/* A region that others' logs no longer reach.
 *
 * Such a region is *stale* (core->left_behind->is_stale) if a snapshot can repair it: it is not ready, and neither
 * clients nor the node itself write, so that the other regions come to have all of its log. It stays stale after its
 * log was put aside, because only an empty region is given a snapshot; a note carries that over the reload. A peer that
 * is unreachable never makes a region stale, and of two regions that each lack what the other's log has lost, neither
 * is stale. */
#ifndef GS_NODE_CORE_SNAPSHOT_LEFT_BEHIND_H
#define GS_NODE_CORE_SNAPSHOT_LEFT_BEHIND_H

#include <stdbool.h>
#include <stdint.h>

#define GS_NOTE_STALE "stale"

struct gs_command;
struct gs_core;
struct gs_peer_state;
struct gs_update;

/* A core that starts with the note stays stale until it has caught up with a peer. */
struct gs_rejoin {
    bool active;
    uint64_t position;         /* the log position when the log last grew */
    uint64_t progress_mono_ms; /* when that was; 0: not observed yet */
};

/* Decides whether this region is stale, and whether its log is to be put aside now (must_set_aside). 0 or GS_ENOMEM. */
int gs_left_behind_consider(struct gs_core *core, struct gs_update *update);
/* A linked region that lacks some of this region's log, and so delays the snapshot; or NULL. Borrowed. */
const struct gs_peer_state *gs_left_behind_awaited(const struct gs_core *core);
/* Rejects the command because the region is stale. Sets its problem, and returns GS_EBUSY. */
int gs_left_behind_refuse(struct gs_command *command);

/* True if this region accepts no writes, because only a snapshot can bring it up to date. */
bool gs_left_behind_is_stale(const struct gs_core *core);
/* True while no peer's log can bring this region up to date. */
bool gs_left_behind_is_suspected(const struct gs_core *core);
/* True if the region has set its log aside in order to load a snapshot. */
bool gs_left_behind_is_rejoining(const struct gs_core *core);
/* True while a member reports that retention has removed events that this region lacks. */
bool gs_left_behind_lacks_purged_events(const struct gs_core *core);

#endif
