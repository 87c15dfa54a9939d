/* Records the priors (node/model/priors.h) of each commit, so that listeners need not wait for the history index. */
#ifndef GS_NODE_CORE_LOG_PRIORS_H
#define GS_NODE_CORE_LOG_PRIORS_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_cell;
struct gs_core;

/* Recording is off in a new core. */
void gs_core_record_priors(struct gs_core *core, bool enabled);
/* Returns the priors of the commit in flight, borrowed until the next step, and the log position of its first record.
 * False if they are incomplete. */
bool gs_core_commit_priors(const struct gs_core *core, struct gs_slice *ret_priors, uint64_t *ret_position);

/* For the core: an event of the open group is about to change the cell. */
void gs_priors_note(struct gs_core *core, const struct gs_cell *cell);

#endif
