/* Lets a copy of the states outside the core follow them as an index does. Names have the form "type/id". No function
 * needs a state in memory, and volatile aggregates count as absent. */
#ifndef GS_NODE_CORE_INDEX_EXTERNAL_H
#define GS_NODE_CORE_INDEX_EXTERNAL_H

#include <globalstate/memory.h>

struct gs_core;

/* Calls `changed` whenever an aggregate changes, is hidden or returns. The call is made within a step and before the
 * commit, so it must not use the core. */
void gs_external_observe(struct gs_core *core, void (*changed)(void *context, struct gs_slice name), void *context);
/* Reports such a change to the observer, if there is one. */
void gs_external_notify(const struct gs_core *core, struct gs_slice name);

/* Returns a hash of the aggregate's version, its newest clock and its type's renamed fields, which a restart does not
 * change. Returns 0 if the aggregate does not exist for clients. */
uint64_t gs_external_stamp(const struct gs_core *core, struct gs_slice name);
/* Returns the first name after `after` that may have a stamp, or an empty slice. It is valid until the next step. */
struct gs_slice gs_external_next(const struct gs_core *core, struct gs_slice after);

#endif
