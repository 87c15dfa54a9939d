/* The calls that wait for the core, and the limit on their waiting time.
 *
 * During an overload (overload.h), new calls are rejected at once while the oldest call has waited longer than the
 * target plus the time that the store needs. So accepted calls keep their latency, however many more arrive.
 *
 * What the store needs is measured: a call waits for the commit that is under way, then for its own. Only small commits
 * count, and the fastest of the last seconds: in an overload commits grow with the queue, and a limit that grew with
 * them would never hold (as BBR takes the least round trip; Cardwell et al., 2016). The caller holds a lock. */
#ifndef GS_NODE_SERVE_ADMISSION_H
#define GS_NODE_SERVE_ADMISSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    GS_ADMISSION_TARGET_MS = 10,
    GS_ADMISSION_ALWAYS = 64, /* calls that wait without anyone being refused */
    GS_ADMISSION_SMALL_BYTES = 16384,
    GS_ADMISSION_WINDOW_MS = 10000, /* the fastest commit is looked for in this one and the one before */
    GS_ADMISSION_COMMITS = 3        /* that a call may wait for: one under way, its own, and some room */
};

/* A call that waits; part of its gs_pending_command. */
struct gs_admission_call {
    struct gs_admission_call *next, *previous;
    int64_t since_ms; /* CLOCK_MONOTONIC */
    bool will_retry;  /* set by the submitter: a rejection only delays the call, and is not counted */
    bool is_player;   /* of a player token */
};

struct gs_admission {
    struct gs_admission_call list; /* head of a ring, oldest first */
    uint32_t waiting;
    uint32_t players;   /* the waiting calls of players */
    uint32_t target_ms; /* 0: nobody is refused */
    uint64_t refused;
    int64_t window_ms;                      /* when the window began */
    uint32_t fastest_ms, fastest_before_ms; /* commits; UINT32_MAX: none in that window */
};

void gs_admission_init(struct gs_admission *admission);

/* The call is in the list until gs_admission_leave. */
void gs_admission_enter(struct gs_admission *admission, struct gs_admission_call *call, int64_t now_ms);
void gs_admission_leave(struct gs_admission *admission, struct gs_admission_call *call);

/* True if players have more than three quarters of the waiting calls. Then an overload rejects only their calls. */
static inline bool gs_admission_is_held_by_players(const struct gs_admission *admission) {
    return 4 * (uint64_t)admission->players > 3 * (uint64_t)admission->waiting;
}

/* A commit of `bytes` took the store `took_ms`. */
void gs_admission_committed(struct gs_admission *admission, size_t bytes, uint64_t took_ms, int64_t now_ms);

/* How long a call may wait for the core and the store before others are refused; 0: any time. */
uint64_t gs_admission_limit_ms(const struct gs_admission *admission);

/* How long the oldest has waited; 0: nobody waits. */
uint64_t gs_admission_oldest_ms(const struct gs_admission *admission, int64_t now_ms);

#endif
