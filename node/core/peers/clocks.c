#include "node/core/peers/clocks.h"

#include "node/core/closing/closing.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/peer.h"
#include "node/core/peers/private.h"
#include "node/core/peers/removal_time.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"

#include <stdlib.h>
#include <string.h>

enum {
    AHEAD_JITTER_MS = 10000 /* the tolerance for later batches of an origin that was accepted while ahead */
};

/* A ping's stamp has bit 62 set, followed by the wall clock in units of 64 ms, and 20 bits of monotonic milliseconds
 * for the round trip. */
#define STAMP_MARK (UINT64_C(1) << 62)
enum { STAMP_MONO_BITS = 20, STAMP_WALL_UNIT_BITS = 6 };
#define STAMP_MONO_MASK ((UINT64_C(1) << STAMP_MONO_BITS) - 1)

uint64_t gs_clocks_stamp(const struct gs_core *core) {
    uint64_t wall = core->now_ms >> STAMP_WALL_UNIT_BITS & ((UINT64_C(1) << 42) - 1);
    return STAMP_MARK | wall << STAMP_MONO_BITS | (core->mono_ms & STAMP_MONO_MASK);
}

uint64_t gs_clocks_round_trip(const struct gs_core *core, uint64_t echo) {
    return (echo & STAMP_MARK) != 0 ? (core->mono_ms - echo) & STAMP_MONO_MASK : 0;
}

static int64_t step_of(const struct gs_core *core) {
    return (int64_t)core->now_ms - (int64_t)core->mono_ms;
}

void gs_clocks_hear(struct gs_core *core, struct gs_peer_state *peer, uint64_t stamp) {
    struct gs_clock_samples *heard = &peer->clock;
    if ((stamp & STAMP_MARK) == 0) {
        return;
    }
    uint64_t wall = (stamp & ~STAMP_MARK) >> STAMP_MONO_BITS << STAMP_WALL_UNIT_BITS;
    /* A region has only one vote, even while its previous link still appears to be up. */
    for (uint32_t i = 0; heard->count == 0 && i < core->peers.count; i++) {
        if (memcmp(&core->peers.list[i].key, &peer->key, sizeof peer->key) == 0) {
            core->peers.list[i].clock.count = 0;
        }
    }
    heard->ms[heard->count++ % GS_CLOCK_SAMPLES] = (int64_t)wall - (int64_t)core->mono_ms;
    core->clocks->news = true;
    gs_clocks_look(core);
}

/* Computes how far the peer's clock is ahead of the local one. A delayed ping makes it appear behind, never ahead. */
static bool find_offset(const struct gs_core *core, const struct gs_peer_state *peer, int64_t *ret_ms) {
    const struct gs_clock_samples *heard = &peer->clock;
    uint32_t kept = heard->count < GS_CLOCK_SAMPLES ? heard->count : GS_CLOCK_SAMPLES;
    int64_t greatest = INT64_MIN;
    for (uint32_t i = 0; i < kept; i++) {
        greatest = heard->ms[i] > greatest ? heard->ms[i] : greatest;
    }
    *ret_ms = kept > 0 ? greatest - step_of(core) : 0;
    return kept > 0;
}

static int compare_offsets(const void *a, const void *b) {
    int64_t left = *(const int64_t *)a;
    int64_t right = *(const int64_t *)b;
    return (left > right) - (left < right);
}

/* Returns the median offset. For an even count, returns the value between the middle two that is nearest to 0. */
static int64_t find_median(int64_t *offsets, uint32_t count) {
    qsort(offsets, count, sizeof *offsets, compare_offsets);
    int64_t low = offsets[(count - 1) / 2];
    int64_t high = offsets[count / 2];
    return low > 0 ? low : high < 0 ? high : 0;
}

static bool is_far(const struct gs_core *core, int64_t ms) {
    uint64_t distance = ms < 0 ? 0 - (uint64_t)ms : (uint64_t)ms;
    return distance > core->config.max_skew_ms;
}

bool gs_clocks_are_off(const struct gs_core *core) {
    return is_far(core, core->clocks->error_ms);
}

uint64_t gs_clocks_now(const struct gs_core *core) {
    return gs_clocks_are_off(core) ? core->now_ms + (uint64_t)core->clocks->error_ms : core->now_ms;
}

int64_t gs_clocks_ahead_ms(const struct gs_core *core) {
    const struct gs_clocks *clocks = core->clocks;
    if (gs_clocks_are_off(core) || clocks->disagreeing <= clocks->agreeing) {
        return -clocks->error_ms;
    }
    return -clocks->earliest_ms > clocks->latest_ms ? -clocks->earliest_ms : -clocks->latest_ms;
}

/* Counts the linked regions with clock samples. `*ret_near` counts those that agree with the local clock. */
static uint32_t count_sampled(const struct gs_core *core, uint32_t *ret_near) {
    uint32_t heard = 0;
    *ret_near = 0;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        int64_t offset;
        if (find_offset(core, &core->peers.list[i], &offset)) {
            heard++;
            *ret_near += is_far(core, offset) ? 0 : 1;
        }
    }
    return heard;
}

static void compare_clocks(struct gs_core *core) {
    struct gs_clocks *clocks = core->clocks;
    int64_t moved = step_of(core) - clocks->step_ms;
    bool was_set = moved > GS_CLOCK_STEP_MS || moved < -GS_CLOCK_STEP_MS;
    if (!clocks->news && !was_set) {
        return;
    }
    int64_t offsets[GS_CORE_PEERS_MAX + 1] = {0}; /* the first offset is the local clock's */
    uint32_t count = 1;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        count += find_offset(core, &core->peers.list[i], &offsets[count]) ? 1 : 0;
    }
    clocks->news = false;
    uint32_t near = 0;
    int64_t median = find_median(offsets, count);
    uint32_t heard = count_sampled(core, &near);
    clocks->disagreeing = heard - near;
    clocks->agreeing = near;
    clocks->earliest_ms = offsets[0]; /* find_median has sorted the offsets */
    clocks->latest_ms = offsets[count - 1];
    if (gs_clocks_are_off(core) && !was_set && near == 0 && !is_far(core, median)) {
        return; /* too few peers remain, so the clock counts as wrong until it is set or a peer agrees */
    }
    clocks->error_ms = median;
    clocks->step_ms = step_of(core);
    clocks->right_step_ms = near > 0 && !gs_clocks_are_off(core) ? clocks->step_ms : clocks->right_step_ms;
}

void gs_clocks_look(struct gs_core *core) {
    compare_clocks(core);
    gs_removal_time_update(core);
}

bool gs_clocks_are_steady(const struct gs_core *core) {
    int64_t moved = step_of(core) - core->clocks->right_step_ms;
    return core->clocks->right_step_ms != 0 && moved < GS_CLOCK_STEP_MS && moved > -GS_CLOCK_STEP_MS;
}

bool gs_clocks_are_known(const struct gs_core *core) {
    uint32_t near = 0;
    uint32_t heard = count_sampled(core, &near);
    uint32_t others = 0;
    uint32_t responded = 0; /* a peer that responded to the start has sent its clock, if its version does so */
    for (uint32_t i = 0; i < core->peers.count; i++) {
        responded += core->peers.list[i].vouched || core->peers.list[i].clock.count > 0 ? 1 : 0;
    }
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *entry = &core->config.trust->entries[i];
        bool ours = memcmp(&entry->key, &core->config.keys.public_key, sizeof entry->key) == 0;
        others += ours || entry->revoked || gs_closing_is_ended(core, &entry->key) ? 0 : 1;
    }
    return near > 0 || heard >= 2 || gs_clocks_are_steady(core) || responded >= others ||
           core->mono_ms >= core->clocks->wait_until_mono_ms;
}

static bool is_ahead(uint64_t now_ms, const struct gs_core *core, gs_hlc clock) {
    return gs_hlc_ms(clock) > now_ms + core->config.max_skew_ms;
}

/* True if an applied batch of the origin was about as far in the future when it arrived. */
static bool has_accepted_skew(const struct gs_core *core, const struct gs_origin_state *origin, gs_hlc clock) {
    return origin->ahead_ms > 0 && gs_hlc_ms(clock) <= gs_clocks_now(core) + origin->ahead_ms + AHEAD_JITTER_MS;
}

void gs_clocks_observe(struct gs_core *core, struct gs_origin_state *origin) {
    uint64_t now_ms = gs_clocks_now(core);
    if (core->mode.recovering) {
        return; /* gs_clocks_settle runs after the recovery */
    }
    if (!is_ahead(now_ms, core, origin->clock_last) || origin == core->origins.self) {
        core->clocks->hlc = gs_hlc_observe(core->clocks->hlc, origin->clock_last);
    } else if (!has_accepted_skew(core, origin, origin->clock_last)) {
        origin->ahead_ms = gs_hlc_ms(origin->clock_last) - now_ms;
    }
}

static int compare_late_first(const void *a, const void *b) {
    gs_hlc left = *(const gs_hlc *)a;
    gs_hlc right = *(const gs_hlc *)b;
    return (left < right) - (left > right);
}

uint64_t gs_clocks_reached(const struct gs_core *core) {
    gs_hlc latest[GS_CORE_PEERS_MAX + 1] = {0};
    uint32_t count = 0;
    uint32_t regions = 0;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        regions += core->config.trust->entries[i].revoked ? 0 : 1;
    }
    for (uint32_t i = 0; i < core->origins.count && count <= GS_CORE_PEERS_MAX; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (origin->is_latest && origin->clock_last > 0) {
            latest[count++] = origin->clock_last;
        }
    }
    qsort(latest, count, sizeof *latest, compare_late_first);
    return regions / 2 < count ? gs_hlc_ms(latest[regions / 2]) : 0;
}

bool gs_clocks_have_passed(const struct gs_core *core, uint64_t ms) {
    uint32_t near = 0;
    if (ms >= gs_removal_time_ms(core)) {
        return false;
    }
    (void)count_sampled(core, &near);
    return ms < (near > 0 || gs_clocks_are_off(core) ? gs_clocks_now(core) : gs_clocks_reached(core));
}

void gs_clocks_settle(struct gs_core *core) {
    uint32_t near = 0;
    uint64_t now_ms = gs_clocks_now(core);
    uint64_t reached_ms = count_sampled(core, &near) == 0 ? gs_clocks_reached(core) : 0;
    core->clocks->hlc = core->origins.self != NULL ? core->origins.self->clock_last
                                                   : 0; /* the next local event must be later in any case */
    now_ms = reached_ms > now_ms ? reached_ms : now_ms;
    now_ms = gs_hlc_ms(core->clocks->hlc) > now_ms ? gs_hlc_ms(core->clocks->hlc) : now_ms;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        struct gs_origin_state *origin = core->origins.list[i];
        if (!is_ahead(now_ms, core, origin->clock_last)) {
            core->clocks->hlc = gs_hlc_observe(core->clocks->hlc, origin->clock_last);
        } else if (origin->ahead_ms == 0) {
            origin->ahead_ms = gs_hlc_ms(origin->clock_last) - now_ms;
        }
    }
}

bool gs_clocks_life_is_ahead(const struct gs_core *core) {
    uint32_t near = 0;
    return !gs_clocks_are_off(core) && is_ahead(core->now_ms, core, core->clocks->hlc) &&
           count_sampled(core, &near) > 0 && near > 0;
}

bool gs_clocks_is_endorsed(const struct gs_core *core, const struct gs_origin_state *origin, uint64_t seq) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        struct gs_batch_head head;
        if (core->origins.list[i] == origin || !gs_causal_peek(core, core->origins.list[i], &head) ||
            is_ahead(gs_clocks_now(core), core, head.clock_last)) {
            continue;
        }
        for (uint32_t j = 0; j < head.dep_count; j++) {
            struct gs_head dep;
            gs_batch_dep(&head, j, &dep);
            if (gs_origin_equal(&dep.origin, &origin->origin) && dep.seq >= seq) {
                return true;
            }
        }
    }
    return false;
}

bool gs_clocks_take(const struct gs_core *core, const struct gs_origin_state *origin,
                    const struct gs_batch_head *head) {
    return !is_ahead(gs_clocks_now(core), core, head->clock_last) ||
           has_accepted_skew(core, origin, head->clock_last) || gs_held_is_released(core, &head->hash) ||
           gs_clocks_is_endorsed(core, origin, gs_batch_last_seq(head));
}
