/* Reads the cutoffs of erased subjects (node/model/actor.h) from the replica. Their aggregates may be cold. */
#ifndef GS_NODE_CORE_SHOW_ERASED_SUBJECTS_H
#define GS_NODE_CORE_SHOW_ERASED_SUBJECTS_H

#include <globalstate/hlc.h>

#include <stdbool.h>

struct gs_cell;
struct gs_core;
struct gs_update;

/* True if responses must hide the actor of an event with this clock. */
bool gs_core_hides_actor(const struct gs_core *core, struct gs_slice actor, gs_hlc clock);

/* True for a violation record whose aggregate or actor is erased. Its details can quote either, so responses show it
 * as empty. The cell must be in memory. */
bool gs_cell_quotes_erased(const struct gs_core *core, const struct gs_cell *cell);

/* Visits the subjects whose erasure `update` publishes, or all erased subjects if it is NULL. `id` is borrowed during
 * the call. Stops at the first result other than 0, and returns it. */
typedef int (*gs_erased_subject_fn)(void *context, struct gs_slice id, gs_hlc cutoff);
int gs_core_visit_erased_subjects(const struct gs_core *core, const struct gs_update *update,
                                  gs_erased_subject_fn visit, void *context);

#endif
