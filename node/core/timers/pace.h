/* Limits the work that timers cause by setting further timers, and charges their runs to their players. */
#ifndef GS_NODE_CORE_TIMERS_PACE_H
#define GS_NODE_CORE_TIMERS_PACE_H

#include "node/core/timers/attempt.h"

/* Returns the time to store for a timer that the attempt's action sets for `at_ms`. That is a later time if the timers
 * would recur without a pause, or if the player has exceeded a budget. `cell` is the timer's aggregate, or NULL. */
uint64_t gs_timer_pace(struct gs_core *core, const struct gs_timer_attempt *attempt, struct gs_slice player,
                       const struct gs_cell *cell, uint64_t at_ms);
/* Makes the attempt measure the processor time of its call. */
void gs_timer_begin_charge(struct gs_timer_attempt *attempt, struct gs_command *command);
/* Charges the finished call to the timer's player, if it has one. */
void gs_timer_charge(const struct gs_core *core, struct gs_timer_attempt *attempt, const struct gs_command *command);

#endif
