/* Renders the aggregates that a commit changes, while the store is writing it. Call these functions between steps. */
#ifndef GS_NODE_CORE_SHOW_COMMIT_VIEWS_H
#define GS_NODE_CORE_SHOW_COMMIT_VIEWS_H

#include "node/model/view.h"

struct gs_core;

/* Returns the borrowed name ("type/id") of the commit's aggregate with this index, or an empty slice after the last
 * one. The core later publishes them in the same order. */
struct gs_slice gs_core_commit_key(const struct gs_core *core, uint32_t index);

/* Returns a reference to that aggregate's view as of the commit, which nobody may see until the commit is stored.
 * Returns NULL if the state takes `bytes_max` of memory or more, has changed again, or is not ready to be rendered. */
struct gs_view *gs_core_commit_view(struct gs_core *core, uint32_t index, size_t bytes_max);

#endif
