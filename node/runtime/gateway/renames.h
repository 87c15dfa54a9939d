/* The renamed fields (`was`) of every type, for threads other than the core's.
 *
 * The core resolves names in writes, queries and current documents. All other code that matches or renders a field's
 * name gets the renames here. The loop replaces the table in the step in which a schema takes effect, before any
 * response of that step leaves. A lookup never waits for the core. */
#ifndef GS_NODE_RUNTIME_GATEWAY_RENAMES_H
#define GS_NODE_RUNTIME_GATEWAY_RENAMES_H

#include "node/core/core.h"

#include <globalstate/schema.h>

struct gs_rename_table;

/* gs_rename_table_free accepts NULL. */
struct gs_rename_table *gs_rename_table_new(void);
void gs_rename_table_free(struct gs_rename_table *table);

/* Any thread may call this function. Fills in a schema that has the type's renames, copied into `arena`, and no fields.
 * Allocates nothing for a type without renames. */
void gs_rename_table_find(struct gs_rename_table *table, struct gs_slice type, struct gs_arena *arena,
                          struct gs_schema *ret_schema);

/* Iterates over a path's spellings under old and new field names. Set `schema` (which may be NULL) and `of`, both
 * borrowed, and zero the rest. */
struct gs_spellings {
    const struct gs_schema *schema;
    const struct gs_path *of;
    struct gs_path path; /* the current spelling */
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    uint32_t index;
};
/* Sets spellings->path to the next variant of the path under old and new field names. Returns false if none is left. A
 * path without renamed fields has itself as its only variant. */
bool gs_spellings_next(struct gs_spellings *spellings);

/* Updates the table of renamed fields if a schema has changed. The event loop calls this after the core has turned
 * `event` into `update`. */
void gs_rename_table_follow(struct gs_rename_table *table, const struct gs_core *core, enum gs_core_event_type event,
                            const struct gs_update *update);

#endif
