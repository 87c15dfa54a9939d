#include "node/core/log/congestion.h"

#include "node/base/assertion.h"
#include "node/core/log/group.h"
#include "node/core/replica.h"

#include <string.h>

enum {
    TARGET_MS = 250, /* for a commit, in addition to the store's fixed latency */
    WINDOW_MIN = 4096,
    CONGESTED_MS = 2000, /* how long one large commit counts */
    SLOW_MS = 3000,      /* a slow commit takes this long, plus a millisecond for each SLOW_BYTES_PER_MS */
    SLOW_BYTES_PER_MS = 2000,
    MEMORY_MIN_MS = 1000, /* an idle store's measurements expire after twice their duration, within these bounds */
    MEMORY_MAX_MS = 10000,
    IDLE_MS = 250,
    PEER_LAG_MS = 3500, /* among equal regions, a lease request is granted within about 2.5 s */
    LEASE_LAG_MS = 6000,
    PAUSE_MS = 1000, /* at the start of each period of the wall clock, so that all regions pause together */
    PAUSE_PERIOD_MS = 4000
};

static uint64_t smaller(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

static uint64_t larger(uint64_t a, uint64_t b) {
    return a > b ? a : b;
}

/* Here and below, the best of the last commits counts, so a single stall changes nothing. */
static uint64_t window_bytes(const struct gs_congestion *congestion) {
    const uint64_t *windows = congestion->windows;
    return larger(WINDOW_MIN, larger(larger(windows[0], windows[1]), larger(windows[2], windows[3])));
}

static bool is_congested(const struct gs_core *core) {
    return core->mono_ms < core->log.congestion.until_mono_ms;
}

static uint64_t flight_ms(const struct gs_core *core) {
    return core->log.in_flight ? core->mono_ms - core->log.sealed_mono_ms : 0;
}

static bool is_flight_slow(const struct gs_core *core) {
    return flight_ms(core) > SLOW_MS + core->log.sealed_bytes / SLOW_BYTES_PER_MS;
}

/* Without this expiry, a store whose writes are all rejected would never be measured again. */
static bool is_measured(const struct gs_core *core) {
    const uint64_t took_ms = core->log.congestion.took_ms[0];
    return core->log.in_flight || core->mono_ms - core->log.sealed_mono_ms <
                                      took_ms + smaller(larger(2 * took_ms, MEMORY_MIN_MS), MEMORY_MAX_MS);
}

/* A smaller window does not shorten the fixed latency of a distant store, or of a process that waits for a CPU. That is
 * the time of a commit that could not have been smaller, or else the intercept of the line through two commits. */
static void estimate_latency(struct gs_congestion *congestion, uint64_t bytes, uint64_t took_ms, bool is_least) {
    const uint64_t small = smaller(bytes, congestion->other_bytes);
    const uint64_t large = larger(bytes, congestion->other_bytes);
    const bool differs = 4 * small < 3 * large;
    if (is_least) {
        congestion->fixed_ms = smaller(took_ms, congestion->took_ms[0]);
    } else if (differs) {
        const uint64_t small_ms = small == bytes ? took_ms : congestion->other_ms;
        const uint64_t large_ms = small == bytes ? congestion->other_ms : took_ms;
        const uint64_t variable_ms = large_ms > small_ms ? (large_ms - small_ms) * small / larger(large - small, 1) : 0;
        const uint64_t intercept_ms = smaller(small_ms - smaller(variable_ms, small_ms), large_ms);
        congestion->fixed_ms = (congestion->fixed_ms + intercept_ms) / 2;
    }
    if (differs) {
        congestion->other_bytes = bytes;
        congestion->other_ms = took_ms;
    }
}

void gs_congestion_note_commit(struct gs_core *core) {
    GS_ASSERT(core->log.in_flight);
    struct gs_congestion *congestion = &core->log.congestion;
    const struct gs_group *group = &core->log.flight;
    const uint64_t took_ms = flight_ms(core);
    const uint64_t bytes = core->log.sealed_bytes;
    const uint64_t events = group->own_count > 0 ? group->own_last_seq - group->own_first_seq + 1 : 0;
    const bool is_least = bytes < WINDOW_MIN / 2 || (group->record_count == 1 && events == 1);
    estimate_latency(congestion, bytes, took_ms, is_least);
    const uint64_t target_ms = TARGET_MS + congestion->fixed_ms * 3 / 2;
    if (!is_least && took_ms > congestion->fixed_ms + target_ms / 2 && congestion->took_ms[0] > TARGET_MS / 4) {
        congestion->until_mono_ms = core->mono_ms + larger(CONGESTED_MS, smaller(2 * took_ms, MEMORY_MAX_MS));
    }
    const bool is_saturated = is_congested(core) && core->stats.waiting[GS_WAIT_BACKLOG] > 0;
    congestion->served = is_saturated ? congestion->served - congestion->served / 4 + events : 0;
    congestion->served_ms = is_saturated ? congestion->served_ms - congestion->served_ms / 4 + took_ms : 0;
    congestion->slow_count = is_flight_slow(core) ? congestion->slow_count + 1 : 0;
    memmove(congestion->windows + 1, congestion->windows, sizeof congestion->windows - sizeof congestion->windows[0]);
    congestion->windows[0] = bytes * target_ms / larger(took_ms, 1);
    congestion->took_ms[1] = congestion->took_ms[0];
    congestion->took_ms[0] = took_ms;
}

void gs_congestion_set_lags(struct gs_core *core, uint64_t least_ms, uint64_t most_ms) {
    core->log.congestion.least_lag_ms = least_ms;
    core->log.congestion.most_lag_ms = most_ms;
}

bool gs_congestion_holds(struct gs_core *core, const struct gs_command *command) {
    const struct gs_groups *log = &core->log;
    if (!is_congested(core) && command->deadline_mono_ms == 0) {
        return false;
    }
    const uint64_t phase_ms = core->now_ms % PAUSE_PERIOD_MS;
    if (is_congested(core) && phase_ms < PAUSE_MS && log->congestion.most_lag_ms > PEER_LAG_MS) {
        core->log.congestion.resume_mono_ms = core->mono_ms + PAUSE_MS - phase_ms;
        return true;
    }
    const uint64_t pending =
        log->writer.count > 0 ? log->writer.events.length + gs_batch_writer_detached_bytes(&log->writer) : 0;
    const uint64_t window = window_bytes(&log->congestion);
    return pending + log->open.own_records.length >= window / 2 && pending + log->open.records.length >= window;
}

bool gs_congestion_resumes(struct gs_core *core) {
    const bool resumes = core->mono_ms >= gs_congestion_deadline(core);
    core->log.congestion.resume_mono_ms = resumes ? 0 : core->log.congestion.resume_mono_ms;
    return resumes;
}

uint64_t gs_congestion_deadline(const struct gs_core *core) {
    return core->log.congestion.resume_mono_ms != 0 ? core->log.congestion.resume_mono_ms : UINT64_MAX;
}

/* A commit in flight has at least half of its time left, and an overdue one shows how long the next will take. */
uint64_t gs_congestion_commit_ms(const struct gs_core *core) {
    const uint64_t *took_ms = core->log.congestion.took_ms;
    const uint64_t each_ms = larger(is_measured(core) ? smaller(took_ms[0], took_ms[1]) : 0, flight_ms(core));
    return each_ms + larger(each_ms / 2, core->log.in_flight ? each_ms - flight_ms(core) : 0);
}

bool gs_congestion_is_idle(const struct gs_core *core) {
    const struct gs_groups *log = &core->log;
    return !log->in_flight && log->writer.count == 0 &&
           core->mono_ms - log->sealed_mono_ms >= log->congestion.took_ms[0] + IDLE_MS;
}

uint64_t gs_congestion_backlog_ms(const struct gs_core *core) {
    const struct gs_congestion *congestion = &core->log.congestion;
    if (congestion->least_lag_ms > LEASE_LAG_MS) {
        return UINT32_MAX;
    }
    const uint64_t ahead = core->stats.waiting[GS_WAIT_BACKLOG];
    return congestion->served > 0 ? ahead * congestion->served_ms / congestion->served : 0;
}

bool gs_congestion_is_store_slow(const struct gs_core *core) {
    return core->log.congestion.slow_count + (is_flight_slow(core) ? 1 : 0) >= 2 && is_measured(core);
}
