/* A planned rollback, as a dry run shows it. */
#ifndef GS_NODE_SERVICE_ROLLBACK_SHOW_H
#define GS_NODE_SERVICE_ROLLBACK_SHOW_H

#include "node/history/rollback_plan.h"

/* Appends the member "ops": the plan's operations. */
void gs_rollback_write_ops(const struct gs_rollback_plan *plan, struct gs_buffer *out);

/* Appends the member `name`, an array of events. They include other aggregates only if `filter` permits them. */
void gs_rollback_write_events(const char *name, const struct gs_cancelled *events, uint32_t count,
                              const struct gs_past *past, const struct gs_past_filter *filter, struct gs_buffer *out);
/* Appends the member "keptSeasons" if the plan has any such seasons. */
void gs_rollback_write_kept(const struct gs_rollback_plan *plan, struct gs_buffer *out);
/* Says why a plan changes nothing. Returns GS_ESEASON or GS_EROLLEDBACK. */
int gs_rollback_reject_unchanged(const struct gs_rollback_plan *plan, struct gs_problem *problem);

#endif
