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

/* True if the change only makes names used or unused, and so touches no field. */
bool gs_change_is_marker(const struct gs_change *change);

/* A hash that concurrent grants under one name share, whatever their amounts and paths; 0 for a change that always
 * counts. A name that is used again after a rollback has another hash. */
uint64_t gs_change_claim(const struct gs_change *change);

/* Appends the used names of changes and grants as a JSON array (crdt/FORMAT.md, "Used names"). A field that `schema`
 * (may be NULL) renames is listed under all of its names. 0 or GS_ENOMEM. */
int gs_aggregate_write_used_names(const struct gs_aggregate *aggregate, const struct gs_schema *schema,
                                  struct gs_buffer *out);
/* Replaces `*ops` with a copy in the arena, followed by the ops that make the listed names used. `list` is such an
 * array as a canonical value. GS_EINVAL if it is malformed; GS_ENOMEM. */
int gs_aggregate_use_names(const struct gs_aggregate *aggregate, struct gs_slice list, struct gs_arena *arena,
                           const struct gs_op **ops, uint32_t *count);

#endif
