/* `…/entries?path=/board&top=10`: entries of a leaderboard, set, map or list (globalstate/entries.h), read by the core
 * without its making a view of the whole aggregate. */
#ifndef GS_NODE_SERVICE_ENTRIES_H
#define GS_NODE_SERVICE_ENTRIES_H

#include "node/service/context.h"

/* Appends {"total":50000,"entries":[…],"next":11} to the response's body, and continues with `next`. request->view is
 * then the aggregate's view without its document; if the aggregate does not exist, nothing was appended. */
int gs_await_entries(struct gs_request *request, struct gs_slice type, struct gs_slice id, gs_step_fn next);

#endif
