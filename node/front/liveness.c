#define _GNU_SOURCE /* struct tcp_info */
#include "node/front/liveness.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44 /* Linux 6.15 */
#endif

enum {
    KEEPALIVE_IDLE_S = 30, /* longer than the interval of pings, so that a phone's radio does not wake for both */
    KEEPALIVE_INTERVAL_S = 5,
    KEEPALIVE_PROBES = 3,
    SILENCE_MS = 45000,
    ROUND_TRIP_MS = 2000, /* after which a packet counts as unanswered */
    RECHECK_MS = 1000,
    PROBE_INTERVAL_MAX_MS = 15000
};

static bool set_option(int socket, int level, int name, int value) {
    return setsockopt(socket, level, name, &value, sizeof value) == 0;
}

bool gs_liveness_enable(int listener) {
    /* An older kernel rejects this option, and probes a full receive window at intervals of up to two minutes. */
    (void)set_option(listener, IPPROTO_TCP, TCP_RTO_MAX_MS, PROBE_INTERVAL_MAX_MS);
    return set_option(listener, SOL_SOCKET, SO_KEEPALIVE, 1) &&
           set_option(listener, IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S) &&
           set_option(listener, IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_INTERVAL_S) &&
           set_option(listener, IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_PROBES);
}

bool gs_liveness_is_dead(int socket, uint64_t now_ms, uint64_t *next_check_ms) {
    if (now_ms < *next_check_ms) {
        return false;
    }
    struct tcp_info info = {0};
    socklen_t size = sizeof info;
    (void)getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size);
    const uint32_t silent_ms =
        info.tcpi_last_ack_recv < info.tcpi_last_data_recv ? info.tcpi_last_ack_recv : info.tcpi_last_data_recv;
    *next_check_ms = now_ms + (silent_ms < SILENCE_MS ? SILENCE_MS - silent_ms : RECHECK_MS);
    const bool ignores_data =
        info.tcpi_retransmits > 0 && info.tcpi_last_data_sent >= ROUND_TRIP_MS && info.tcpi_last_data_sent < silent_ms;
    return silent_ms >= SILENCE_MS && (ignores_data || info.tcpi_probes >= 2);
}
