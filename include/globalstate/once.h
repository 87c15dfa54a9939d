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

/* Builds an operation, in `arena`, that uses a further name in the same delta. It must follow all other operations, and
 * only a sole writer may use it. Returns 0 or GS_ENOMEM. */
int gs_aggregate_make_name_op(const struct gs_aggregate *aggregate, struct gs_slice name, struct gs_arena *arena,
                              struct gs_op *ret_op);

/* The name of the change that the delta contains, borrowed from the delta; empty if the change has no name. */
struct gs_slice gs_delta_name(const struct gs_delta *delta);

/* Returns true if the change only marks `once` names as used or unused, and so changes no field's value. */
bool gs_change_is_marker(const struct gs_change *change);

/* Returns a hash that identifies duplicates of a grant: concurrent grants with the same `once` name have the same hash,
 * whatever their amounts and paths. Returns 0 if the change is not a grant. A name that is used again after a rollback
 * has a different hash. */
uint64_t gs_change_claim(const struct gs_change *change);

/* Appends the `once` names that the aggregate's named changes and grants have used to `out`, as a JSON array
 * (crdt/FORMAT.md, "Used names"). A field that `schema` renames is listed under its old and new field names. `schema`
 * may be NULL. Returns 0 or GS_ENOMEM. */
int gs_aggregate_write_used_names(const struct gs_aggregate *aggregate, const struct gs_schema *schema,
                                  struct gs_buffer *out);
/* Extends `*ops` with operations that mark the `once` names in `list` as used. The extended array is a copy in `arena`.
 * `list` is the output of gs_aggregate_write_used_names, converted to the canonical encoding. Returns 0, GS_EINVAL if
 * `list` is malformed, or GS_ENOMEM. */
int gs_aggregate_use_names(const struct gs_aggregate *aggregate, struct gs_slice list, struct gs_arena *arena,
                           const struct gs_op **ops, uint32_t *count);

#endif
