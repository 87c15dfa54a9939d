/* Reduces the states of a window to the fields that its events change, so that many windows fit into memory. The twins
 * of such a window have the right values in those fields, but cannot plan a rollback. */
#ifndef GS_NODE_HISTORY_ROLLBACK_ROLLBACK_EXCERPT_H
#define GS_NODE_HISTORY_ROLLBACK_ROLLBACK_EXCERPT_H

#include "node/history/past_schema.h"
#include "node/history/rollback/rollback_window.h"

/* Sets `base` of a loaded window, and replaces `now`. Both keep their timers, and all of a map whose size a schema
 * limits. Errors are those of gs_past_rebuild. */
int gs_window_reduce(struct gs_window *window, struct gs_past_schemas *schemas);

#endif
