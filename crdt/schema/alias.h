/* The second names under which a document shows renamed fields. */
#ifndef GS_CRDT_SCHEMA_ALIAS_H
#define GS_CRDT_SCHEMA_ALIAS_H

#include "crdt/types/type.h"

/* Orders two struct gs_shown_name by name, for qsort and bsearch. */
int gs_shown_name_compare(const void *a, const void *b);
/* Appends the aliases to the `count` members in `names`, sorts all by name, and returns the new count. `names` has room
 * for GS_SCHEMA_NAMES_MAX more members for each rename. `schema` may be NULL. The members borrow from both arguments.
 */
uint32_t gs_schema_list_aliases(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                                struct gs_shown_name *names, uint32_t count);

#endif
