/* The call that fires a timer. Its hooks make the timer's removal part of the action's event. */
#ifndef GS_NODE_CORE_TIMERS_HOOKS_H
#define GS_NODE_CORE_TIMERS_HOOKS_H

struct gs_command;
struct gs_timer;

/* Turns a new write, whose owner is a gs_timer_attempt, into the call of that timer's action. It copies
 * `stored`. The call's result is GS_EBUSY if the timer ceases to be due while the call waits. */
void gs_timer_call_fill(struct gs_command *command, const struct gs_timer *stored);

#endif
