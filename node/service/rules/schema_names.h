/* Lets route handlers look up the fields that a type's current schema has renamed. */
#ifndef GS_NODE_SERVICE_SCHEMA_NAMES_H
#define GS_NODE_SERVICE_SCHEMA_NAMES_H

#include "node/model/view.h"

struct gs_schema_names {
    /* a map from each name of a renamed field to its stored name (gs_schema_links); empty if no field is renamed */
    struct gs_slice links;
    bool inherits; /* some renames come from earlier versions of the schema, and are not in its document */
};

/* Reads the renames from a borrowed view of the schema's aggregate into `arena`. A schema that is absent, or that this
 * version cannot read, has none. */
void gs_schema_names_read(const struct gs_view *view, struct gs_arena *arena, struct gs_schema_names *ret_names);

#endif
