/* The cursors of stream messages, and where a subscription continues when it is given one. For this folder.
 *
 * A message's cursor is an ordinary one (node/runtime/gateway/cursor.h): its offset and token alone miss no durable
 * change. Its annex, if it has one, adds:
 *
 *     volatile   the client may hold volatile states; up to which change of which run of the hub they are current
 *     snapshot   where an unfinished snapshot continues
 *     origins    the merge window, and how many changes of a partly sent event have arrived (progress.h)
 *
 * The annex has a checksum over the cursor's offset and the subscription's request. If either differs, the window is
 * ignored, and volatile states or an unfinished snapshot lead to a reset. */
#ifndef GS_NODE_STREAM_RESUME_H
#define GS_NODE_STREAM_RESUME_H

#include "node/service/live/hub.h"

/* Appends the cursor that stands for all that the subscription has been sent. Errors are left in `out`. */
void gs_resume_write_cursor(struct gs_hub *hub, const struct gs_subscription *subscription, struct gs_buffer *out);

/* Turns the subscription's place into progress, unless that is done. GS_ENOMEM. */
int gs_resume_from_place(struct gs_hub *hub, struct gs_subscription *subscription);

/* Finds `since` in this region's log and sets the subscription's next step, which may be a reset.
 * GS_ENOTCAUGHTUP: the region lacks some of what the cursor stands for. GS_ENOMEM. Others: ask again soon. */
int gs_resume_from_cursor(struct gs_hub *hub, struct gs_subscription *subscription);

#endif
