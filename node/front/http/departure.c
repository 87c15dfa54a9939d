#define _GNU_SOURCE /* POLLRDHUP */
#include "node/front/http/departure.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"

#include <linux/sockios.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

enum {
    REPLY_WAIT_MS = 250, /* a round trip and a delayed acknowledgment */
    REPLY_POLL_MS = 2
};

static const char response_start[] = "HTTP/1.1 ";

/* POLLRDHUP after a FIN; also POLLHUP after a reset. Waits for `events`, or for a reset if `events` is 0. */
static int poll_socket(int socket, short events, int timeout_ms) {
    struct pollfd entry = {.fd = socket, .events = events};
    return poll(&entry, 1, timeout_ms) > 0 ? entry.revents : 0;
}

/* Does nothing unless more than `spared` bytes are left. A send that fails leaves the socket in the state POLLHUP. */
static void send_probe(struct gs_departure *departure, int socket, size_t spared) {
    if (strlen(response_start) - departure->sent_ahead > spared &&
        send(socket, &response_start[departure->sent_ahead], 1, MSG_NOSIGNAL) == 1) {
        departure->sent_ahead++;
    }
}

void gs_departure_probe(struct gs_departure *departure, int socket) {
    send_probe(departure, socket, 1);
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

bool gs_departure_has_left(struct gs_departure *departure, int socket) {
    int events = poll_socket(socket, POLLRDHUP, 0);
    if (events != POLLRDHUP) {
        return events != 0;
    }
    send_probe(departure, socket, 0);
    return probe_causes_reset(socket);
}

struct gs_slice gs_departure_skip_probes(struct gs_departure *departure, struct gs_slice bytes) {
    size_t skipped = departure->sent_ahead;
    if (skipped == 0) {
        return bytes;
    }
    GS_ASSERT(bytes.length >= skipped && memcmp(bytes.bytes, response_start, skipped) == 0);
    departure->sent_ahead = 0;
    return gs_slice_make(bytes.bytes + skipped, bytes.length - skipped);
}
