/* The renamed fields of a type's current schema, for routes. */
#ifndef GS_NODE_SERVICE_SCHEMA_NAMES_H
#define GS_NODE_SERVICE_SCHEMA_NAMES_H

#include "node/model/view.h"

struct gs_schema_names {
    struct gs_slice links; /* the result of gs_schema_links; empty if no field is renamed */
    bool inherits;         /* some renames are inherited, and are not in the schema's document */
};

/* Reads the renames from a borrowed view of the schema's aggregate into `arena`. A schema that is absent, or that this
 * version cannot read, has none. Returns 0 or GS_ENOMEM. */
int gs_schema_names_read(const struct gs_view *view, struct gs_arena *arena, struct gs_schema_names *ret_names);

#endif
