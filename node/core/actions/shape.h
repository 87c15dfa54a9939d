/* A Lua table with the keys 1 to n becomes a list, and an empty one becomes a map. Where the schema declares the other
 * kind of field, the declaration decides. */
#ifndef GS_NODE_CORE_ACTIONS_SHAPE_H
#define GS_NODE_CORE_ACTIONS_SHAPE_H

#include <globalstate/schema.h>

/* Replaces `*value`, which the function stores at `path`, with a copy in `arena` if a table in it has the wrong kind.
 * `schema` may be NULL. */
void gs_action_shape_value(const struct gs_schema *schema, const struct gs_path *path, struct gs_arena *arena,
                           struct gs_slice *value);

#endif
