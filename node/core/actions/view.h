/* The state of an aggregate as an action reads it: lazily, at a bounded cost for each access, and with a renamed field
 * under all its names, as in a response. */
#ifndef GS_NODE_CORE_ACTIONS_VIEW_H
#define GS_NODE_CORE_ACTIONS_VIEW_H

#include "node/script/script.h"

#include <globalstate/schema.h>

/* Returns a source for `aggregate`. The source and the values that it yields are allocated in `arena`. It borrows
 * `aggregate` and `schema`, which may be NULL, and adds the cost of each access to `*steps`. */
const struct gs_script_source *gs_action_view(const struct gs_aggregate *aggregate, const struct gs_schema *schema,
                                              struct gs_arena *arena, uint64_t *steps);
/* Makes the source read another state and schema from now on. */
void gs_action_view_move(const struct gs_script_source *source, const struct gs_aggregate *aggregate,
                         const struct gs_schema *schema);

#endif
