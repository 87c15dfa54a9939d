/* Decides when a write also purges tombstones of lists and remove-wins sets (globalstate/purge.h). */
#ifndef GS_NODE_CORE_WRITE_PURGE_H
#define GS_NODE_CORE_WRITE_PURGE_H

#include "node/core/write/prepare.h"

/* Adds purges to at most one of `changes`, which belong to the prepared event of `write`. `cells` are their aggregates.
 * A purge never makes the write fail: if room is lacking, a later write carries it. */
void gs_write_add_purges(const struct gs_core *core, const struct gs_write *write, struct gs_cell *const *cells,
                         struct gs_event_change *changes, struct gs_arena *arena);

#endif
