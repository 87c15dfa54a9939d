/* Reads from the replica which subjects are erased. Each has a *cutoff*: the time up to which responses hide it as the
 * actor of events (node/model/actor.h). The aggregates that record the cutoffs need not be in memory. */
#ifndef GS_NODE_CORE_SHOW_ERASED_SUBJECTS_H
#define GS_NODE_CORE_SHOW_ERASED_SUBJECTS_H

#include <globalstate/hlc.h>
#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_cell;
struct gs_core;
struct gs_event;
struct gs_update;

/* Returns the cutoff of the subject with this gs_actor_id, or 0 if it was never erased. */
gs_hlc gs_core_erasure_cutoff(const struct gs_core *core, struct gs_slice id);

/* True if responses must hide the actor of an event with the timestamp `clock`, because the actor was erased at or
 * after that time. */
bool gs_core_hides_actor(const struct gs_core *core, struct gs_slice actor, gs_hlc clock);

/* True if responses must hide the event's data, because its actor, or the player for whom it was written, was erased.
 */
bool gs_core_hides_data(const struct gs_core *core, const struct gs_event *event);

/* True if `cell` holds the record of a schema violation whose aggregate or actor has been erased. The record may quote
 * erased data, so responses show it as empty. The record's state must be in memory. */
bool gs_cell_quotes_erased(const struct gs_core *core, const struct gs_cell *cell);

/* Calls `visit` for each subject whose erasure is reported in `update`, or for all erased subjects if `update` is NULL.
 * `cutoff` is the time of the erasure, and `id` is borrowed during the call. Stops at the first nonzero result, and
 * returns it. */
typedef int (*gs_erased_subject_fn)(void *context, struct gs_slice id, gs_hlc cutoff);
int gs_core_visit_erased_subjects(const struct gs_core *core, const struct gs_update *update,
                                  gs_erased_subject_fn visit, void *context);

#endif
