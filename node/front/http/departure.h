/* Detects that the client of a waiting request has left.
 *
 * A client that closes its connection and a client that only half-closes it both send a FIN, and the second one still
 * expects its response. Only data tells them apart, because a closed socket responds to data with a reset. So after a
 * FIN the front sends a probe that does not change what the client reads: the next byte of "HTTP/1.1 ", with which
 * every response begins, or a comment in an event stream. Probes are repeated, because a client that has half-closed
 * sends nothing when it closes later.
 *
 * Only the connection's thread uses these functions. A request that does not wait costs no system call here. */
#ifndef GS_NODE_FRONT_HTTP_DEPARTURE_H
#define GS_NODE_FRONT_HTTP_DEPARTURE_H

#include <civetweb.h>
#include <stdbool.h>
#include <stdint.h>

enum { GS_DEPARTURE_CHECK_MS = 200 /* between two checks of a waiting request */ };

/* One for each connection; zero-initialize. */
struct gs_departure {
    bool has_socket;
    int socket;         /* borrowed from CivetWeb */
    uint8_t sent_ahead; /* bytes of the next response that have been sent as probes */
    bool left;
    uint64_t next_probe_ms; /* monotonic */
};

enum gs_departure_check {
    GS_DEPARTURE_PERIODIC,  /* of a request whose response has not begun */
    GS_DEPARTURE_STREAMING, /* of an event stream, between two events */
    GS_DEPARTURE_FINAL      /* before an action for the client: a half-closed connection is always probed */
};

/* True if the client has left. After a probe, waits a short time for its acknowledgment or the reset. */
bool gs_departure_has_left(struct gs_departure *departure, struct mg_connection *connection,
                           enum gs_departure_check check);

/* Every write to the connection goes through this function, which omits the bytes that were sent as probes. False if
 * the write has failed. */
bool gs_departure_write(struct gs_departure *departure, struct mg_connection *connection, const void *bytes,
                        size_t length);

#endif
