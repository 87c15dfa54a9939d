/* Server-sent events (https://html.spec.whatwg.org/multipage/server-sent-events.html): an answer that goes on.
 *
 * Each one holds a thread for as long as it lasts: there are at most as many as requests may wait
 * (gs_service.waits_max). Who has thousands of listeners has them connect to the WebSocket port. */
#ifndef GS_NODE_SERVICE_EVENT_STREAM_H
#define GS_NODE_SERVICE_EVENT_STREAM_H

#include "node/service/context.h"

enum { GS_EVENT_STREAM_ALIVE_MS = 5000 /* a comment at least this often, so that a dead client is noticed */ };

/* Does the request ask for one? Only a GET does. */
bool gs_event_stream_is_wanted(const struct gs_request *request);
/* What "Last-Event-ID" says: the client was here before. Empty: it was not. */
struct gs_slice gs_event_stream_last(const struct gs_request *request);

/* A thread for a request that waits. GS_EOVERLOADED; else gs_follower_leave gives it back. */
int gs_follower_enter(struct gs_request *request, struct gs_fault *fault);
void gs_follower_leave(struct gs_request *request);

/* Each is one write; false: the client is gone. After the first the answer is sent. */
bool gs_event_stream_begin(struct gs_request *request, struct gs_response *response);
/* Appends one event; `id`, `name`: may be empty. `json` has no line breaks. */
void gs_event_stream_add(struct gs_buffer *out, struct gs_slice id, const char *name, struct gs_slice json);
bool gs_event_stream_write(struct gs_request *request, const struct gs_buffer *text);
bool gs_event_stream_alive(struct gs_request *request);
/* The token is good no more, or its subject is banned: an "end" event says which. */
void gs_event_stream_end(struct gs_request *request);

#endif
