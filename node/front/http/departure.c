#define _GNU_SOURCE /* POLLRDHUP */
#include "node/front/http/departure.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/front/http/sockets.h"

#include <linux/sockios.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>

enum {
    PROBE_EVERY_MS = 8000, /* eight probes cover the longest wait, and the ninth byte is left for the final check */
    REPLY_WAIT_MS = 250,   /* a round trip and a delayed acknowledgment */
    REPLY_POLL_MS = 2
};

static const char response_start[] = "HTTP/1.1 ";
static const char stream_comment[] = ": \n\n";

/* POLLRDHUP after a FIN; also POLLHUP after a reset. Waits for `events`, or for a reset if `events` is 0. */
static int poll_socket(int socket, short events, int timeout_ms) {
    struct pollfd entry = {.fd = socket, .events = events};
    return poll(&entry, 1, timeout_ms) > 0 ? entry.revents : 0;
}

static bool find_socket(struct gs_departure *departure, const struct mg_connection *connection) {
    const struct mg_request_info *info = mg_get_request_info(connection);
    struct gs_peer peer;
    if (!departure->has_socket && gs_peer_from_request(info, &peer)) {
        departure->socket = gs_sockets_find(&peer, (uint16_t)info->server_port);
        departure->has_socket = departure->socket >= 0;
    }
    return departure->has_socket;
}

/* False if the write has failed. Does nothing if no byte is left for a probe. */
static bool send_probe(struct gs_departure *departure, struct mg_connection *connection,
                       enum gs_departure_check check) {
    size_t left = strlen(response_start) - departure->sent_ahead;
    departure->next_probe_ms = gs_mono_ms() + PROBE_EVERY_MS;
    if (check == GS_DEPARTURE_STREAMING) {
        return mg_write(connection, stream_comment, strlen(stream_comment)) > 0;
    }
    return left <= (check == GS_DEPARTURE_FINAL ? 0U : 1U) ||
           mg_write(connection, &response_start[departure->sent_ahead++], 1) == 1;
}

static bool probe_causes_reset(int socket) {
    const uint64_t end_ms = gs_mono_ms() + REPLY_WAIT_MS;
    int unacknowledged = 0;
    while (ioctl(socket, SIOCOUTQ, &unacknowledged) == 0 && unacknowledged > 0 && gs_mono_ms() < end_ms) {
        if (poll_socket(socket, 0, REPLY_POLL_MS) != 0) {
            return true;
        }
    }
    return poll_socket(socket, 0, 0) != 0;
}

static bool has_left(struct gs_departure *departure, struct mg_connection *connection, enum gs_departure_check check) {
    bool probe_is_due = check == GS_DEPARTURE_FINAL || gs_mono_ms() >= departure->next_probe_ms;
    if (!departure->has_socket && !(probe_is_due && find_socket(departure, connection))) {
        /* A socket that was reset has no peer address by which it could be found, and a write to it fails. */
        return probe_is_due && !send_probe(departure, connection, check);
    }
    int events = poll_socket(departure->socket, POLLRDHUP, 0);
    if (events != POLLRDHUP) {
        return events != 0;
    }
    return probe_is_due && (!send_probe(departure, connection, check) || probe_causes_reset(departure->socket));
}

bool gs_departure_has_left(struct gs_departure *departure, struct mg_connection *connection,
                           enum gs_departure_check check) {
    departure->left = departure->left || has_left(departure, connection, check);
    return departure->left;
}

bool gs_departure_write(struct gs_departure *departure, struct mg_connection *connection, const void *bytes,
                        size_t length) {
    size_t skipped = departure->sent_ahead;
    GS_ASSERT(skipped == 0 || (length >= skipped && memcmp(bytes, response_start, skipped) == 0));
    departure->sent_ahead = 0;
    return !departure->left &&
           mg_write(connection, (const char *)bytes + skipped, length - skipped) == (int)(length - skipped);
}
