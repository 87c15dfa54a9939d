/* `…/entries?path=/board&top=10`: entries of a leaderboard, set, map or list (globalstate/entries.h), read by the core
 * without its making a view of the whole aggregate. */
#ifndef GS_NODE_SERVICE_ENTRIES_H
#define GS_NODE_SERVICE_ENTRIES_H

#include "node/service/context.h"

/* Appends {"total":50000,"entries":[…],"next":11}. Returns a view of the aggregate without its document, a reference;
 * if that does not exist, nothing was appended. NULL with the fault filled in: what the request asks for cannot be
 * answered, or the command failed. */
struct gs_view *gs_entries_read(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                                struct gs_buffer *out, uint8_t *ret_level, struct gs_fault *fault);

#endif
