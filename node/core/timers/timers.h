/* Runs actions at the times that are stored in aggregates (globalstate/timers.h). README.md explains why each timer
 * takes effect once. Unless stated otherwise, the functions return 0 or an error that is fatal to the core. */
#ifndef GS_NODE_CORE_TIMERS_TIMERS_H
#define GS_NODE_CORE_TIMERS_TIMERS_H

#include <stdbool.h>
#include <stdint.h>

struct gs_cell;
struct gs_command;
struct gs_core;
struct gs_delta;
struct gs_keep_marks;
struct gs_payer;
struct gs_update;
struct gs_write;

#define GS_TIMER_ACTOR "gs.timer"
#define GS_TIMER_SKIPPED_EVENT_TYPE "gs.timer.skipped"

enum { GS_TIMER_OVERDUE_MS = 60 * 1000 };

/* schedule.c keeps the schedule equal to the timers of all aggregates. */
/* Call after each change of an aggregate, before it is relisted. `delta` is NULL if anything may have changed. */
void gs_timers_follow(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta);
/* Makes the postponed timers due soon, because any aggregate's home may have changed. */
void gs_timers_request_review(struct gs_core *core);
/* Call when an evicted aggregate has been loaded. */
void gs_timers_loaded(struct gs_core *core, struct gs_cell *cell);
/* Adds the number and the earliest time of an aggregate's timers to its checkpoint metadata. */
void gs_timers_mark(const struct gs_core *core, const struct gs_cell *cell, struct gs_keep_marks *marks);
/* Schedules an aggregate at startup from that metadata, without loading its state. */
void gs_timers_restore(struct gs_core *core, struct gs_cell *cell, const struct gs_keep_marks *marks);
/* Returns the number of the timers' commands that have waited for other regions and are still unanswered. */
uint32_t gs_timers_waiting_count(const struct gs_core *core);

/* tickets.c keeps timers and expiries in order. `cell` is hidden as expired, and its state is in memory. */
/* True if the aggregate must not be deleted yet, because a timer that was due at or before its expiry has not run. The
 * timers of other aggregates count only with `counts_others`. */
bool gs_timers_delay_expiry(const struct gs_core *core, const struct gs_cell *cell, bool counts_others);
/* True if `write` belongs to a timer that was due at or before the expiry, for which the aggregate still exists. */
bool gs_timers_write_precedes_expiry(const struct gs_core *core, const struct gs_write *write,
                                     const struct gs_cell *cell);

/* Sets who charges the runs of timers to their players (pace.c). `payer` is borrowed. */
void gs_timers_set_payer(struct gs_core *core, const struct gs_payer *payer);

/* tick.c starts the timers that are due. */
int gs_timers_tick(struct gs_core *core, struct gs_update *update);
/* While timers are off, those that are due in this home wait, and delay expiries as they do in an outage. */
void gs_timers_set_off(struct gs_core *core, bool is_off);
uint64_t gs_timers_deadline(const struct gs_core *core);
void gs_timers_close(struct gs_core *core);

/* Takes the timers' own commands out of the update. Call it at the end of each step (attempt.c). */
void gs_timers_answered(struct gs_core *core, struct gs_update *update);

/* Runs GS_COMMAND_TIMERS (list.c). */
void gs_timers_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

#endif
