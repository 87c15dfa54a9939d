/* Writes the cursors of stream messages, and resumes a live query from one. This header is private to its folder.
 *
 * A message's cursor is an ordinary one (node/runtime/gateway/cursor.h): its offset and token alone miss no durable
 * change. Its optional annex adds:
 *
 *     volatile   the hub's run and the change up to which the client's volatile states are current
 *     snapshot   where an unfinished snapshot continues
 *     origins    the merge window, and how many changes of a partly sent event have arrived (progress.h)
 *
 * The annex has a checksum over the cursor's offset and the query's request. If either differs, the window is ignored,
 * and volatile states or an unfinished snapshot lead to a reset. */
#ifndef GS_NODE_STREAM_RESUME_H
#define GS_NODE_STREAM_RESUME_H

#include "node/service/live/hub.h"

/* Appends a cursor that covers everything that the live query has sent. Errors are recorded in `out`. */
void gs_resume_write_cursor(struct gs_hub *hub, const struct gs_live_query *query, struct gs_buffer *out);

/* Initializes query->progress from query->place, the feed position at which the live query fell behind. Does nothing if
 * that was already done. */
int gs_resume_from_place(struct gs_hub *hub, struct gs_live_query *query);

/* Finds `since` in this region's log and sets the live query's next step, which may be a reset. Returns GS_ENOTCAUGHTUP
 * if the region lacks events that the cursor covers. After any other error, retry shortly. */
int gs_resume_from_cursor(struct gs_hub *hub, struct gs_live_query *query);

#endif
