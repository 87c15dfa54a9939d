/* The renamed fields of a type's current schema, for routes. */
#ifndef GS_NODE_SERVICE_SCHEMA_NAMES_H
#define GS_NODE_SERVICE_SCHEMA_NAMES_H

#include "node/model/view.h"

struct gs_schema_names {
    struct gs_slice links; /* as gs_schema_links gives them; empty: no field is renamed */
    bool inherits;         /* the schema's document alone does not say all of them */
};

/* Reads them from a view of the schema's aggregate (borrowed) into `arena`. A schema that is absent, or that this
 * version cannot read, has none. 0 or GS_ENOMEM. */
int gs_schema_names_read(const struct gs_view *view, struct gs_arena *arena, struct gs_schema_names *ret_names);

#endif
