/* Aliases of renamed fields. If a schema renames a field, documents show its value under both the old and the new
 * names. */
#ifndef GS_CRDT_SCHEMA_ALIAS_H
#define GS_CRDT_SCHEMA_ALIAS_H

#include "crdt/types/type.h"

/* Orders two struct gs_shown_name by name, for qsort and bsearch. */
int gs_shown_name_compare(const void *a, const void *b);
/* Appends the aliases of the aggregate's renamed fields to `names`, which already has `count` elements. Sorts the array
 * by name, and returns the new count. `names` needs room for GS_SCHEMA_NAMES_MAX more elements for each rename in
 * `schema`, which may be NULL. The new elements borrow from `schema` and `aggregate`. */
uint32_t gs_schema_list_aliases(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                                struct gs_shown_name *names, uint32_t count);

#endif
