/* Detects that the client of a waiting request has left.
 *
 * A client that closes its connection and a client that only half-closes it both send a FIN, and the second one still
 * expects its response. Only data tells them apart, because a closed socket responds to data with a reset. So after a
 * FIN the front sends a probe that does not change what the client reads: the next byte of "HTTP/1.1 ", with which
 * every response begins, or a comment in an event stream. Probes are repeated, because a client that has half-closed
 * sends nothing when it closes later.
 *
 * The thread that runs the request's steps calls these functions, and only while the connection has no unsent bytes. */
#ifndef GS_NODE_FRONT_HTTP_DEPARTURE_H
#define GS_NODE_FRONT_HTTP_DEPARTURE_H

#include <globalstate/memory.h>

/* Eight probes cover the longest wait, and the ninth byte is left for the final check. */
enum { GS_DEPARTURE_PROBE_EVERY_MS = 8000 };

#define GS_DEPARTURE_STREAM_PROBE ": \n\n"

/* One for each connection; zero-initialize. */
struct gs_departure {
    uint8_t sent_ahead; /* bytes of the next response that have been sent as probes */
};

/* Sends a probe before the response has begun, unless only the last byte is left. The event loop reports the reset. */
void gs_departure_probe(struct gs_departure *departure, int socket);

/* The final check before an action for the client: true if the client has left. A half-closed connection is probed, and
 * the function then blocks for a short time until the probe is acknowledged or causes a reset. */
bool gs_departure_has_left(struct gs_departure *departure, int socket);

/* The start of a response without the bytes that were sent as probes. Every write to the connection must use it. */
struct gs_slice gs_departure_skip_probes(struct gs_departure *departure, struct gs_slice bytes);

#endif
