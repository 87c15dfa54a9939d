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

/* The interval between probes that test whether a half-closed client is still there. Each probe sends one of the nine
 * bytes of "HTTP/1.1 " early. Eight cover a request's longest wait, and the ninth is reserved for
 * gs_departure_has_left. */
enum { GS_DEPARTURE_PROBE_EVERY_MS = 8000 };

#define GS_DEPARTURE_STREAM_PROBE ": \n\n"

/* The state for detecting that one connection's client has disconnected. Zero-initialize it. */
struct gs_departure {
    uint8_t sent_ahead; /* the bytes of the next response that were sent early to detect a disconnect */
};

/* Tests whether the client has disconnected, by sending the next byte of "HTTP/1.1 " before the response is ready. A
 * closed socket responds with a TCP reset, which the event loop reports. The last byte is reserved for
 * gs_departure_has_left. */
void gs_departure_probe(struct gs_departure *departure, int socket);

/* True if the client has disconnected. Call it just before acting for a request that has waited. On a half-closed
 * connection, it sends one byte of the response early, and blocks briefly until the byte is acknowledged or causes a
 * TCP reset. */
bool gs_departure_has_left(struct gs_departure *departure, int socket);

/* Returns `bytes` without the leading bytes of the response that were already sent to detect a disconnect. Every write
 * to the connection must use this function. */
struct gs_slice gs_departure_skip_probes(struct gs_departure *departure, struct gs_slice bytes);

#endif
