/* Repeats a listed event for an operator, as an ordinary write under today's state and rules.
 *
 * A call runs its action again, and any other event is written as its operations. The write has the event's idempotency
 * key, or one that all regions derive from the event. It runs in the home of one of the event's aggregates, or else in
 * the region that decides retries for its author. That place has every earlier repetition and every safe retry, so the
 * key lets only one of them take effect.
 *
 * Without a confirmation, the write is held if this node may lack the key of a retry, or if it could have another
 * meaning now. The plan, the review of the history (node/history/repeat_review.h) and the gate look for that in turn.
 */
#ifndef GS_NODE_CORE_LOST_REPEAT_H
#define GS_NODE_CORE_LOST_REPEAT_H

#include "node/model/command.h"
#include "node/model/commands/repeat.h"

struct gs_core;

/* Plans the repetition of the listed item `index`, in `arena`. */
int gs_repeat_plan(const struct gs_core *core, uint32_t index, struct gs_arena *arena, struct gs_repeat **ret_repeat);

/* Records that the write reads or changes an aggregate, for `follows_listed`. */
void gs_repeat_note_use(const struct gs_core *core, struct gs_repeat *repeat, struct gs_slice type, struct gs_slice id);

static inline bool gs_repeat_is_held(const struct gs_repeat *repeat) {
    return !repeat->is_confirmed && (repeat->doubt != NULL || repeat->conflict[0] != '\0' || repeat->has_drawn);
}

/* True if the write cannot take effect, so it needs no home. */
static inline bool gs_repeat_is_dry(const struct gs_repeat *repeat) {
    return repeat->is_preview || gs_repeat_is_held(repeat);
}

/* The gate (enum gs_gate) for a command with `repeat`, whose aggregates must be in memory. It passes if the write may
 * be executed now, which a dry one never may. */
int gs_repeat_admit(struct gs_core *core, struct gs_command *command);

#endif
