/* Decides whether a steady stream of independent writes shares commits, although the store could commit each alone.
 *
 * A delay costs no throughput if the next write arrives regardless of the last response (an open loop). It does slow a
 * client that sends its next write in reaction to a response (a closed loop). Pacing therefore has three conditions:
 * 1. It applies only to a write whose connection sent no request in the preceding GS_PACING_QUIET_MS.
 * 2. It begins only when such a write overlaps another command, which never happens with one sequential client.
 * 3. It continues only while most commits gain an overlapping write that arrived GS_PACING_REACTION_US or more after
 *    the previous responses. Otherwise it is suspended for GS_PACING_SUSPENSION_MS.
 *
 * Not thread-safe. Zero-initialize. Times are monotonic. */
#ifndef GS_NODE_RUNTIME_GATEWAY_PACING_H
#define GS_NODE_RUNTIME_GATEWAY_PACING_H

#include <stdbool.h>
#include <stdint.h>

enum { GS_PACING_QUIET_MS = 15, GS_PACING_REACTION_US = 1000, GS_PACING_SUSPENSION_MS = 250 };

struct gs_pacing {
    uint32_t credit; /* how many more intervals without `gained` suspend pacing; 0 while pacing is off */
    bool overlapped; /* in this commit interval, a write arrived while another command was in progress */
    bool gained;     /* an overlapping write arrived at least GS_PACING_REACTION_US into this commit interval */
    uint64_t begun_us, suspended_until_us;
};

/* Returns true if a connection was quiet long enough that its write may be delayed to share a commit. `previous_us` is
 * the time of the connection's previous request, or 0 if there was none. */
static inline bool gs_pacing_applies(uint64_t previous_us, uint64_t now_us) {
    return previous_us != 0 && now_us >= previous_us + (GS_PACING_QUIET_MS * UINT64_C(1000));
}

/* Records that a write from a quiet connection (see gs_pacing_applies) has arrived while another command is in
 * progress. */
void gs_pacing_note_overlap(struct gs_pacing *pacing, uint64_t now_us);
/* Ends one interval of observing writes. Call it at each commit, and after a wait in which no write arrived. Returns
 * true if the next writes should be delayed so that they share a commit. */
bool gs_pacing_end_interval(struct gs_pacing *pacing, uint64_t now_us);

#endif
