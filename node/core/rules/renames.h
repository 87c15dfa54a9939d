/* Validates a schema that renames fields, or that follows one which did.
 *
 * The aggregate gs.schema/TYPE has the map "names" beside the document: for each name of a renamed field, the name
 * under which the field is stored (gs_schema_links). A schema inherits these names, so a second rename, or a schema
 * without `was`, reaches the same data. The map merges by name, so a concurrent schema that wins inherits them too.
 * Regions without GS_FORM_RENAMES ignore the map; a schema that depends on it is rejected while there is such a region.
 *
 * All pointers are borrowed. Functions return 0, GS_ENOMEM, or a rejection that `problem` describes. */
#ifndef GS_NODE_CORE_RULES_RENAMES_H
#define GS_NODE_CORE_RULES_RENAMES_H

#include <globalstate/schema.h>

struct gs_core;

/* Lets a proposed schema inherit the names of the type's current one, unless the type has no aggregates. GS_EOLDREGION
 * if a region would resolve its names differently. */
int gs_renames_admit(const struct gs_core *core, struct gs_slice type, bool has_aggregates, struct gs_schema *proposed,
                     struct gs_arena *arena, struct gs_problem *problem);

/* GS_ERENAME if the aggregate would lose a value under the proposed schema; GS_EOLDREGION if it would in an older
 * region. `aggregate` NULL stands for those that were not scanned. */
int gs_renames_check(const struct gs_core *core, struct gs_slice type, const struct gs_schema *proposed,
                     struct gs_slice id, const struct gs_aggregate *aggregate, struct gs_problem *problem);

#endif
