/* Records the *priors* of each commit: the versions and vector clocks that its aggregates had before it
 * (node/model/priors.h). With them, listeners need not wait for the history index. */
#ifndef GS_NODE_CORE_LOG_PRIORS_H
#define GS_NODE_CORE_LOG_PRIORS_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_cell;
struct gs_core;

/* Sets whether each commit records the previous versions and vector clocks of the aggregates that it changes. Recording
 * is off in a new core. */
void gs_core_record_priors(struct gs_core *core, bool enabled);
/* For the commit that is being stored, returns the previous versions and vector clocks of its aggregates, and the log
 * position of its first record. `*ret_priors` is borrowed until the core's next step. Returns false if there is no such
 * commit, or if not all of its aggregates were recorded. In the latter case, it still sets the position. */
bool gs_core_commit_priors(const struct gs_core *core, struct gs_slice *ret_priors, uint64_t *ret_position);

/* Saves an aggregate's current version and vector clock with the next commit. The core calls it just before an event
 * changes the aggregate. */
void gs_priors_note(struct gs_core *core, const struct gs_cell *cell);
/* Records that the next commit changes an aggregate whose version only the history index has. */
void gs_priors_note_unknown(struct gs_core *core);

#endif
