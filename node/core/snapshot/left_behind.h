/* Recovers a region that lacks events which the other regions have already removed from their logs.
 *
 * If a snapshot can repair the region, it becomes *stale* (gs_left_behind_is_stale): it reports that it is not ready,
 * and stops all writes, including internal ones, so that the other regions can receive its whole log. It then empties
 * its log and reloads, because only an empty region is given a snapshot. A metadata file (GS_NOTE_STALE) keeps it
 * stale across the reload. An unreachable peer never makes a region stale. If each of two regions lacks events that the
 * other has removed, neither becomes stale. */
#ifndef GS_NODE_CORE_SNAPSHOT_LEFT_BEHIND_H
#define GS_NODE_CORE_SNAPSHOT_LEFT_BEHIND_H

#include <stdbool.h>
#include <stdint.h>

#define GS_NOTE_STALE "stale"

struct gs_command;
struct gs_core;
struct gs_peer_state;
struct gs_update;
struct gs_vector;

/* The progress of a region that restarted while it needed a snapshot. The region rejects writes until it has caught up
 * with a peer, or has made no progress for a while. */
struct gs_rejoin {
    bool active;
    uint64_t position;         /* the log position when the log last grew */
    uint64_t progress_mono_ms; /* when progress was last observed; 0: not yet */
};

/* Checks whether this region lacks events that its peers have removed from their logs. If so, decides whether it must
 * stop writing (`is_stale`), and whether it must now empty its log to load a snapshot (`must_set_aside`). */
int gs_left_behind_consider(struct gs_core *core, struct gs_update *update);
/* Returns a connected peer that lacks part of this region's log, or NULL. This region cannot replace its log with a
 * snapshot while there is one. The result is borrowed. */
const struct gs_peer_state *gs_left_behind_awaited(const struct gs_core *core);
/* Replaces `ret_heads` with the origins of which the log may have the only copy of some events. Each head is the last
 * event that a connected peer has, or that precedes the log. */
void gs_left_behind_find_unreplicated(const struct gs_core *core, struct gs_vector *ret_heads);
/* Rejects the command because this region must first load a snapshot. Sets the command's problem, and returns
 * GS_EBUSY. */
int gs_left_behind_refuse(struct gs_command *command);

/* True if this region accepts no writes, because only a snapshot can bring it up to date. */
bool gs_left_behind_is_stale(const struct gs_core *core);
/* True while no peer's log can bring this region up to date. */
bool gs_left_behind_is_suspected(const struct gs_core *core);
/* True if the region has emptied its log in order to load a snapshot. */
bool gs_left_behind_is_rejoining(const struct gs_core *core);
/* True while a member reports that retention has removed events that this region lacks. */
bool gs_left_behind_lacks_purged_events(const struct gs_core *core);

#endif
