/* Reads the newest state of every aggregate in a backup, one at a time, from a temporary restore. */
#ifndef GS_NODE_BACKUP_STATES_H
#define GS_NODE_BACKUP_STATES_H

#include "node/backup/backup.h"
#include "node/history/past.h"

/* Everything is borrowed. A nonzero result ends the visit, which returns it. */
typedef int (*gs_backup_state_fn)(void *context, const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                                  const struct gs_aggregate *state, bool is_survey);

/* Restores the backup at `path`, whose manifest the caller has verified, into the empty store `scratch` of the same
 * engine. Visits its own aggregates in no order, and removes that store again. With `surveys`, an additional visit of
 * all aggregates comes first. Errors: those of gs_backup_restore. */
int gs_backup_visit_states(const char *path, const char *scratch, bool surveys, gs_backup_state_fn visit, void *context,
                           struct gs_problem *problem);

/* Rebuilds the newest state of another aggregate during a visit. Errors: those of gs_past_rebuild. */
int gs_backup_read_state(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                         struct gs_past_state *ret_state, struct gs_problem *problem);

#endif
