/* Responses that wait for changes: long polls, `take`, and server-sent events
 * (https://html.spec.whatwg.org/multipage/server-sent-events.html).
 *
 * These requests are suspended while they wait, but a front may still dedicate a thread to each, so their number is
 * limited. Only steps on the front's thread call the functions that take a request. */
#ifndef GS_NODE_SERVICE_EVENT_STREAM_H
#define GS_NODE_SERVICE_EVENT_STREAM_H

#include "node/service/request/request.h"

enum { GS_TOKEN_CHECK_MS = 1000 /* a waiting request checks its token at least this often */ };

/* Counts the request toward the limit on requests that wait for changes, until its handling ends. Returns 0, or
 * GS_EOVERLOADED if the limit is reached. The client has asked for this wait, so it ends the request's deadline
 * (deadline.h). */
int gs_follower_enter(struct gs_request *request, struct gs_fault *fault);
/* Returns 0 while the request's token is accepted; otherwise GS_EBANNED or GS_ETOKEN. */
int gs_follower_authorize(struct gs_request *request, struct gs_fault *fault);

/* Returns true for a GET that accepts server-sent events. */
bool gs_event_stream_is_wanted(const struct gs_request *request);
/* The header Last-Event-ID, with which a client resumes; empty if there is none. */
struct gs_slice gs_event_stream_last(const struct gs_request *request);

/* Appends one server-sent event to `out`. `id` and `name` may be empty; `json` must have no line breaks. */
void gs_event_stream_add(struct gs_buffer *out, struct gs_slice id, const char *name, struct gs_slice json);

/* Sends the server-sent events in the response's body, and continues with `next`. The first call also sends the HTTP
 * headers. A stream that has been idle for some seconds gets a keep-alive comment; `*sent_ms` tracks the time of the
 * last output. If the token is no longer accepted, sends only an "end" event with the reason, and `next` does not
 * run. */
int gs_event_stream_send(struct gs_request *request, uint64_t *sent_ms, gs_step_fn next);

#endif
