/* Named changes: a list of ops that an aggregate accepts once under a name (gs_stamp.once).
 *
 * The delta of a named change begins with a marker that makes the name used. The marker is invisible, and outlives the
 * aggregate's fields. Replicas that have not seen each other may both accept the name; crdt/SEMANTICS.md, "Named
 * changes", specifies which ops are allowed for that reason, and how they merge. */
#ifndef GLOBALSTATE_ONCE_H
#define GLOBALSTATE_ONCE_H

#include <globalstate/aggregate.h>

/* True if a change with this name has been applied, and no rollback has released the name. O(log n) in the names. */
bool gs_aggregate_has_applied(const struct gs_aggregate *aggregate, struct gs_slice name);

/* The name of the change that the delta contains, borrowed from the delta; empty if the change has no name. */
struct gs_slice gs_delta_name(const struct gs_delta *delta);

#endif
