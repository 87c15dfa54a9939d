/* Writes a rollback plan as JSON, for the response to a dry run. */
#ifndef GS_NODE_SERVICE_ROLLBACK_SHOW_H
#define GS_NODE_SERVICE_ROLLBACK_SHOW_H

#include "node/history/rollback/rollback_plan.h"

/* Appends the member "ops", the plan's operations on fields, and "timers" if the plan changes any. */
void gs_rollback_write_ops(const struct gs_rollback_plan *plan, const struct gs_past *past, struct gs_buffer *out);

/* Appends the JSON member `name`, an array that describes `events`. Each element lists the other aggregates that its
 * event changed, as far as `filter` permits them. */
void gs_rollback_write_events(const char *name, const struct gs_cancelled *events, uint32_t count,
                              const struct gs_past *past, const struct gs_past_filter *filter, struct gs_buffer *out);
/* Appends the JSON members "keptSeasons" and "uncertain", unless they are empty. */
void gs_rollback_write_kept(const struct gs_rollback_plan *plan, struct gs_buffer *out);
/* Rejects a rollback that would change nothing, with the reason in `problem`. Returns GS_ESEASON or GS_EROLLEDBACK. */
int gs_rollback_reject_unchanged(const struct gs_rollback_plan *plan, struct gs_problem *problem);
/* Appends the member "obstacle", unless its code is 0. */
void gs_rollback_write_obstacle(const struct gs_problem *obstacle, struct gs_buffer *out);

#endif
