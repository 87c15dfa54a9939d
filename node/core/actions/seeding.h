/* Makes the draws and the created ids of a development node repeatable.
 *
 * After gs_seeding_start, a call's draws depend only on the seed and on the number of calls that have drawn since. Dry
 * runs and failed timers are not counted, so a dry run predicts the next call, and retries shift nothing. Created ids
 * have their own count, which a second seeding does not reset, because the earlier aggregates still exist. */
#ifndef GS_NODE_CORE_ACTIONS_SEEDING_H
#define GS_NODE_CORE_ACTIONS_SEEDING_H

#include <stdbool.h>
#include <stdint.h>

struct gs_action_call;
struct gs_core;

/* Also voids the draws that failed calls have left for their players. */
void gs_seeding_start(struct gs_core *core, int64_t seed);
/* Sets the seed for the draws of the call's next run. */
void gs_seeding_choose_draws(const struct gs_core *core, const struct gs_action_call *call, uint8_t ret_seed[32]);
/* Call when a run has drawn. `error` is its outcome. */
void gs_seeding_count_draws(struct gs_core *core, struct gs_action_call *call, int error);
/* Sets the seed for the ids that the call creates. Returns true if it is repeatable, so that an id may be in use. */
bool gs_seeding_choose_ids(struct gs_core *core, struct gs_action_call *call, uint8_t ret_seed[32]);

#endif
