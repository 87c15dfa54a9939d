/* A field that a schema declares as a map holds only a map, so `null` in its place stands for no field. */
#ifndef GS_CRDT_SCHEMA_MAPS_H
#define GS_CRDT_SCHEMA_MAPS_H

#include <globalstate/schema.h>

/* True if the field is declared as a map, or has no rule but declared members. A `*` at the top level declares no map,
 * because it would leave no room for other fields. `schema` may be NULL. */
bool gs_schema_declares_map(const struct gs_schema *schema, const struct gs_path *path);

/* Removes each `null` in the place of a declared map from within `*value`, which is written to `path`. The result may
 * be in `arena`. Returns 0 or GS_ENOMEM. */
int gs_schema_drop_nulls(const struct gs_schema *schema, const struct gs_path *path, struct gs_arena *arena,
                         struct gs_slice *value);
/* True if the operation sets a value that may be or contain `null`. The test is fast. */
bool gs_op_may_set_null(const struct gs_op *op);

#endif
