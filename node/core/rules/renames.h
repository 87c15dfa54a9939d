/* Validates a schema that renames fields, or that replaces a schema which did.
 *
 * Beside the schema document, the aggregate gs.schema/TYPE has the map "names". It maps each name of a renamed field to
 * the name under which the field is stored (gs_schema_links). A new schema inherits this map, so it reaches the same
 * data after a second rename, or if it omits `was` (the field's previous name). The map merges by name, so the winner
 * among concurrent schemas inherits it too.
 *
 * All pointers are borrowed. Functions return 0 or a rejection that `problem` describes. */
#ifndef GS_NODE_CORE_RULES_RENAMES_H
#define GS_NODE_CORE_RULES_RENAMES_H

#include <globalstate/schema.h>

struct gs_core;

/* Copies the field renames of the type's current schema into `proposed`, unless this is the only region, the type has
 * no aggregates, and `proposed` renames no field again. Returns GS_EINVAL for a rule below a renamed field that is not
 * a map. For a rollback, `restored` has the links that the schema once had, and is otherwise empty. */
int gs_renames_admit(const struct gs_core *core, struct gs_slice type, bool has_aggregates, struct gs_slice restored,
                     struct gs_schema *proposed, struct gs_arena *arena, struct gs_problem *problem);

/* Checks the field renames of a proposed schema against one aggregate. Returns GS_ERENAME if the aggregate would lose a
 * value. Pass a NULL `aggregate` to check on behalf of all aggregates that could not be scanned in time. */
int gs_renames_check(const struct gs_core *core, struct gs_slice type, const struct gs_schema *proposed,
                     struct gs_slice id, const struct gs_aggregate *aggregate, struct gs_problem *problem);

#endif
