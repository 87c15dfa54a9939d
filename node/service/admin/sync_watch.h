/* Watching a sync as server-sent events (https://html.spec.whatwg.org/multipage/server-sent-events.html): a "progress"
 * event with the sync's JSON whenever it has changed, a "done" event with the last one, then the connection is closed.
 */
#ifndef GS_NODE_SERVICE_SYNC_WATCH_H
#define GS_NODE_SERVICE_SYNC_WATCH_H

#include "node/service/context.h"

enum { GS_SYNC_WATCHERS_MAX = 32 };

/* A step that replaces the response with the stream. GS_EOVERLOADED. When the token is no longer accepted, the stream
 * ends with an "end" event that gives the reason. */
int gs_sync_watch(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

/* The error of a SYNC command as a fault, or 0. Defined in sync.c. */
int gs_sync_fault(const struct gs_command *command, struct gs_fault *fault);

#endif
