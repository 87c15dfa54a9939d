/* Decides when commits and pushes wait, so that each carries a run of events.
 *
 * A commit costs a signature and a disk sync, and a push costs each peer a wake-up and a verification, however few
 * events they hold. One rule applies to both: the next one waits until a period has passed since the previous one,
 * unless something waits for it. A lone write is therefore never delayed.
 *
 * A client waits for its write's commit, and a delay would lower its rate if it sends the next write in reaction to the
 * response. Only a write that is independent of earlier responses therefore counts as not waiting. Its connection must
 * have been quiet, and writes must keep arriving late in the delays, which those of a pool of connections with a few
 * sequential callers do not. */
#ifndef GS_NODE_CORE_LOG_BEAT_H
#define GS_NODE_CORE_LOG_BEAT_H

#include <stdint.h>

struct gs_command;
struct gs_core;

enum {
    GS_BEAT_COMMIT_MS = 10,
    GS_BEAT_PUSH_MS = 40,
    GS_BEAT_BYTES_MAX = 64 * 1024,            /* a longer run gains little from further records */
    GS_BEAT_QUIET_MS = 2 * GS_BEAT_COMMIT_MS, /* longer than any write that the beat has delayed takes */
    GS_BEAT_PAUSE_MS = 1000                   /* for how long no write waits, once the delays have ceased to gain any */
};

/* True if a connection's request at `now_us` is independent of its previous one. `previous_us` is 0 if it had none. */
static inline bool gs_beat_is_quiet(uint64_t previous_us, uint64_t now_us) {
    return previous_us != 0 && now_us >= previous_us + (GS_BEAT_QUIET_MS * UINT64_C(1000));
}

/* Allows or forbids all delays from the next step on. A new core forbids them. Forbidding them also ends the delay of
 * the peers' pushes, so do that while a causal token waits. */
void gs_beat_allow(struct gs_core *core, bool is_allowed);
bool gs_beat_is_allowed(const struct gs_core *core);
/* Records that the command waits for the open group's commit. */
void gs_beat_note_command(struct gs_core *core, const struct gs_command *command);
/* Call when the open group is about to be sealed. */
void gs_beat_note_commit(struct gs_core *core);
/* True if the open group is not to be committed yet. */
bool gs_beat_delays_commit(const struct gs_core *core);
/* True if this node's stored batches are not to be pushed yet. */
bool gs_beat_delays_push(const struct gs_core *core);
/* Returns the monotonic time at which a delayed commit or push is due, or UINT64_MAX. */
uint64_t gs_beat_deadline(const struct gs_core *core);

#endif
