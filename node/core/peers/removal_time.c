#include "node/core/peers/removal_time.h"

#include "node/core/peers/clocks.h"
#include "node/core/peers/private.h"
#include "node/core/replica.h"
#include "node/core/waits/waits.h"

static int64_t wall_step(const struct gs_core *core) {
    return (int64_t)core->now_ms - (int64_t)core->mono_ms;
}

bool gs_removal_time_is_paused(const struct gs_core *core) {
    return core->clocks->disagreeing > core->clocks->agreeing || gs_clocks_are_off(core);
}

uint64_t gs_removal_time_jump_ms(const struct gs_core *core) {
    int64_t ahead_ms = wall_step(core) - core->clocks->removal.accepted_step_ms;
    bool jumped = core->clocks->removal.started && ahead_ms > 0 && (uint64_t)ahead_ms > core->config.max_skew_ms;
    return jumped ? (uint64_t)ahead_ms : 0;
}

uint64_t gs_removal_time_ms(const struct gs_core *core) {
    return core->clocks->removal.ms;
}

struct gs_removal_limit gs_removal_time_limit(const struct gs_core *core) {
    bool runs = core->clocks->removal.started && !gs_removal_time_is_paused(core);
    return (struct gs_removal_limit){.latest_ms = runs ? UINT64_MAX : core->clocks->removal.ms,
                                     .step_ms = wall_step(core) - (int64_t)gs_removal_time_jump_ms(core)};
}

/* The step that earlier evidence supports. */
static int64_t find_earlier_step(const struct gs_core *core) {
    if (core->clocks->right_step_ms != 0) {
        return core->clocks->right_step_ms;
    }
    uint64_t logged_ms = core->clocks->removal.is_single ? 0 : gs_clocks_reached(core);
    return logged_ms != 0 && logged_ms < core->now_ms ? (int64_t)logged_ms - (int64_t)core->mono_ms : wall_step(core);
}

void gs_removal_time_start(struct gs_core *core) {
    struct gs_removal_time *removal = &core->clocks->removal;
    removal->started = true;
    removal->is_single = gs_elsewhere_regions(core) <= 1;
    removal->is_confirmed = core->clocks->right_step_ms != 0;
    removal->accepted_step_ms = find_earlier_step(core);
    removal->last_step_ms = wall_step(core);
    removal->accept_mono_ms = core->mono_ms + GS_REMOVAL_DOUBT_MS;
    gs_removal_time_update(core);
}

void gs_removal_time_expect(struct gs_core *core, uint64_t ms) {
    core->clocks->removal.accepted_step_ms = (int64_t)ms - (int64_t)core->mono_ms;
}

/* Decides which wall clock reading to go by. */
static void review_step(struct gs_core *core, bool paused) {
    struct gs_clocks *clocks = core->clocks;
    struct gs_removal_time *removal = &clocks->removal;
    int64_t step_ms = wall_step(core);
    int64_t moved_ms = step_ms - removal->last_step_ms;
    removal->last_step_ms = step_ms;
    if (paused || moved_ms > GS_CLOCK_STEP_MS || moved_ms < -GS_CLOCK_STEP_MS) {
        removal->accept_mono_ms = core->mono_ms + GS_REMOVAL_DOUBT_MS;
    }
    if (paused) {
        /* A clock that was wrong from the start shows no jump, and must stay in doubt when the link fails. */
        int64_t theirs_ms = step_ms + clocks->earliest_ms;
        if (!removal->is_confirmed && clocks->disagreeing > 0 && theirs_ms < removal->accepted_step_ms) {
            removal->accepted_step_ms = theirs_ms;
        }
    } else if (clocks->agreeing > 0) {
        removal->accepted_step_ms = step_ms;
        removal->is_confirmed = true;
    } else if (core->mono_ms >= removal->accept_mono_ms) {
        removal->is_confirmed = removal->is_confirmed && gs_removal_time_jump_ms(core) == 0;
        removal->accepted_step_ms = step_ms;
    }
    if (removal->is_single && core->peers.count == 0) { /* for the next run in this boot */
        clocks->right_step_ms = removal->accepted_step_ms;
    }
}

void gs_removal_time_update(struct gs_core *core) {
    struct gs_removal_time *removal = &core->clocks->removal;
    if (!removal->started) {
        return;
    }
    bool paused = gs_removal_time_is_paused(core);
    review_step(core, paused);
    uint64_t jump_ms = gs_removal_time_jump_ms(core);
    uint64_t ms = jump_ms < core->now_ms ? core->now_ms - jump_ms : 0;
    removal->ms = paused && removal->ms < ms ? removal->ms : ms;
}
