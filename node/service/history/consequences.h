/* The consequences of a rollback in requests and responses (node/history/rollback/rollback_consequences.h). */
#ifndef GS_NODE_SERVICE_HISTORY_CONSEQUENCES_H
#define GS_NODE_SERVICE_HISTORY_CONSEQUENCES_H

#include "node/history/rollback/rollback_consequences.h"

/* Reads the body's members "follow", "keep" and "keepTimers", which may be missing, into `goal` and `arena`. Returns 0
 * or GS_EINVAL with a problem. */
int gs_consequences_read_options(struct gs_slice body, struct gs_arena *arena, struct gs_consequences_goal *goal,
                                 struct gs_problem *problem);
/* Searches as far as the request of one rollback may, and replaces the JSON in `out`, which may be NULL. Errors are
 * those of gs_consequences_find, but only a goal that `follows` has any. */
int gs_consequences_trace(const struct gs_past *past, struct gs_consequences_goal goal, struct gs_consequences *found,
                          struct gs_buffer *out, struct gs_problem *problem);
/* Returns the digest of the dependent events, and of the other lists' lengths (node/service/state/writing.h). */
uint64_t gs_consequences_digest(const struct gs_consequences *found, const struct gs_past *past);
/* Adds the dependent events that are not kept to `goal`, which then borrows from `found`. Returns 0 or GS_ETOOBIG with
 * a problem. */
int gs_consequences_extend(struct gs_consequences *found, struct gs_rollback_goal *goal, struct gs_problem *problem);
/* Appends the JSON member "brokenRules" for a plan of one aggregate, unless it would be empty, and adds their number to
 * `digest`. Errors are those of gs_past_rebuild. */
int gs_consequences_write_rules(const struct gs_past *past, const struct gs_read_key *key,
                                const struct gs_rollback_plan *plan, uint64_t *digest, struct gs_buffer *out);

#endif
