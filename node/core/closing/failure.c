#include "node/core/closing/failure.h"

#include "node/core/closing/lease.h"
#include "node/core/closing/private.h"
#include "node/core/closing/suspension.h"
#include "node/core/log/congestion.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"

enum {
    NOTICE_MS = 500,
    STALE_MS = 2000,   /* a pong this long after the last notice shows that the final one was lost */
    LASTING_MS = 2500, /* for a region without a period */
    WAIT_MAX_MS = 60 * 60 * 1000,
    PAUSE_MS = 6 * WAIT_MAX_MS /* after this long without a wait, the next one is again a single period */
};

static const gs_origin no_origin = {0};

struct gs_failure gs_failure_save(const struct gs_core *core) {
    return core->closings->failure;
}

void gs_failure_restore(struct gs_core *core, const struct gs_failure *failure) {
    core->closings->failure = *failure;
}

void gs_failure_begin(struct gs_failure *failure, uint64_t mono_ms) {
    failure->begun_mono_ms = failure->begun_mono_ms != 0 ? failure->begun_mono_ms : mono_ms;
}

void gs_failure_set_probe(struct gs_core *core, bool has_failed) {
    core->closings->has_failed_probe = has_failed;
}

bool gs_failure_is_waiting(const struct gs_core *core) {
    return core->closings->failure.is_waiting;
}

static uint64_t period_ms(const struct gs_core *core) {
    return gs_peer_lease_period_ms(core) > 0 ? gs_peer_lease_period_ms(core) : LASTING_MS;
}

uint64_t gs_failure_wait_left_ms(const struct gs_core *core) {
    const struct gs_failure *failure = &core->closings->failure;
    uint64_t wait_ms = period_ms(core);
    for (uint32_t i = 1; failure->is_waiting && i < failure->wait_count && wait_ms < WAIT_MAX_MS; i++) {
        wait_ms = 2 * wait_ms < WAIT_MAX_MS ? 2 * wait_ms : WAIT_MAX_MS;
    }
    const uint64_t worked_ms = failure->begun_mono_ms != 0 ? 0 : core->mono_ms - failure->ended_mono_ms;
    return wait_ms > worked_ms ? wait_ms - worked_ms : 0;
}

/* Returns the member's link or path if it responds and has a current notice, and otherwise NULL. */
static const struct gs_peer_state *find_failed(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_peer_state *peer = gs_peer_lease_responds(core, key) ? gs_relay_peer(core, key) : NULL;
    const bool has_failed = peer != NULL && peer->failure.cause != GS_FAILURE_NONE &&
                            peer->acked_mono_ms < peer->failure.mono_ms + STALE_MS;
    return has_failed ? peer : NULL;
}

const char *gs_failure_reason(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_peer_state *peer = find_failed(core, key);
    return peer == NULL                              ? NULL
           : peer->failure.cause == GS_FAILURE_STORE ? "its store is unavailable"
           : peer->failure.cause == GS_FAILURE_CLOCK ? "its clock is wrong"
           : peer->failure.cause == GS_FAILURE_WAIT  ? "it waits before it returns from a failure"
                                                     : "it has failed";
}

/* A process that cannot open its store still accepts links, and a new link counts as a response. */
bool gs_failure_peer_works(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_peer_state *peer = gs_relay_peer(core, key);
    return gs_peer_lease_responds(core, key) && (peer->heard || peer->is_relayed) && find_failed(core, key) == NULL;
}

bool gs_failure_peer_is_down(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_peer_state *peer = find_failed(core, key);
    return peer != NULL ? peer->failure.is_lasting : !gs_peer_lease_responds(core, key);
}

/* A notice is a grant for no origin. */
bool gs_failure_take_notice(const struct gs_core *core, struct gs_peer_state *peer, const struct gs_lease_word *word) {
    const bool is_notice = !word->asks && gs_origin_equal(&word->origin, &no_origin);
    if (is_notice) {
        peer->failure.cause = word->seq;
        peer->failure.is_lasting = word->until_mono_ms != 0;
        peer->failure.mono_ms = core->mono_ms;
    }
    return is_notice;
}

/* A slow store still completes commits, so it counts as failed only while the other regions are a better choice. */
static bool has_store_failed(const struct gs_core *core) {
    bool is_slow = gs_congestion_is_store_slow(core) && gs_relay_peer_count(core) > 0;
    for (uint32_t i = 0; is_slow && i < gs_relay_peer_count(core); i++) {
        is_slow = find_failed(core, &gs_relay_peer_at(core, i)->key) == NULL;
    }
    return is_slow || core->mode.store_away || core->closings->has_failed_probe;
}

/* Updates the record, and returns the notice that follows from it. */
static struct gs_lease_word review(struct gs_core *core) {
    struct gs_failure *failure = &core->closings->failure;
    const enum gs_failure_cause cause = has_store_failed(core)    ? GS_FAILURE_STORE
                                        : gs_clocks_are_off(core) ? GS_FAILURE_CLOCK
                                                                  : GS_FAILURE_NONE;
    const bool is_lasting = failure->begun_mono_ms != 0 && core->mono_ms - failure->begun_mono_ms >= period_ms(core);
    failure->has_lasted = failure->has_lasted || is_lasting;
    if (cause != GS_FAILURE_NONE) {
        gs_failure_begin(failure, core->mono_ms);
    } else if (failure->begun_mono_ms != 0) {
        failure->begun_mono_ms = 0;
        failure->ended_mono_ms = core->mono_ms;
    }
    if (failure->has_lasted && !failure->is_waiting && gs_suspension_holds(core, &core->config.keys.public_key)) {
        failure->is_waiting = true;
        failure->wait_count = core->mono_ms - failure->returned_mono_ms < PAUSE_MS ? failure->wait_count + 1 : 1;
    }
    if (failure->has_lasted && gs_failure_wait_left_ms(core) == 0) {
        failure->returned_mono_ms = failure->is_waiting ? core->mono_ms : failure->returned_mono_ms;
        failure->has_lasted = failure->is_waiting = false;
    }
    return (struct gs_lease_word){.seq = cause == GS_FAILURE_NONE && failure->is_waiting ? GS_FAILURE_WAIT : cause,
                                  .until_mono_ms = is_lasting || failure->is_waiting ? 1 : 0};
}

void gs_failure_step(struct gs_core *core, struct gs_update *update) {
    struct gs_closings *closings = core->closings;
    const struct gs_lease_word notice = review(core);
    const bool has_failed = notice.seq != GS_FAILURE_NONE;
    if (!has_failed && closings->notice_mono_ms == 0) {
        return;
    }
    const bool is_due = !has_failed || core->mono_ms >= closings->notice_mono_ms;
    for (uint32_t i = 0; i < gs_relay_peer_count(core); i++) {
        struct gs_peer_state *peer = gs_relay_peer_at(core, i);
        if (is_due || peer->up_mono_ms == core->mono_ms) {
            struct gs_buffer message = {0};
            gs_message_write_lease(&notice, &message);
            gs_relay_send(core, peer, GS_LANE_CONTROL, &message, update);
        }
    }
    if (is_due) {
        closings->notice_mono_ms = has_failed ? core->mono_ms + NOTICE_MS : 0;
    }
}

uint64_t gs_failure_deadline(const struct gs_core *core) {
    return core->closings->notice_mono_ms != 0 ? core->closings->notice_mono_ms : UINT64_MAX;
}
