/* Implements ctx.entries, which reads a page of a collection as GET …/entries does. */
#ifndef GS_NODE_CORE_ACTIONS_ENTRIES_H
#define GS_NODE_CORE_ACTIONS_ENTRIES_H

#include "node/core/actions/run.h"

#include <globalstate/schema.h>

/* `query` is a canonical map of that route's parameters, and `schema` may be NULL. The page is a canonical value in the
 * run's arena, or empty if `state` is NULL. Returns 0 or another error that `problem` describes. */
int gs_action_read_entries(struct gs_action_run *run, const struct gs_aggregate *state, const struct gs_schema *schema,
                           struct gs_slice pointer, struct gs_slice query, struct gs_slice *ret_page,
                           struct gs_problem *problem);

#endif
