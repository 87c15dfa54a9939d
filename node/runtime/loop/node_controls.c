/* Carries out the requests of a development node's tests (gateway/controls.h). While the clock advances, it stands
 * still at each time at which a timer or an expiry is due, until that work is done (core/timers/skip.h). */
#include "node/base/clock.h"
#include "node/core/actions/seeding.h"
#include "node/core/timers/skip.h"
#include "node/runtime/loop/node_impl.h"
#include "node/store/notes.h"

#include <globalstate/codec.h>

/* Has the lead of the wall clock. It is stored before the clock moves, so that a restart never sets the clock back. */
#define NOTE "dev-clock"

enum {
    UNFINISHED = 1,
    TURN_US = 5000,     /* then the loop does other work */
    IDLE_TICKS_MAX = 4, /* in a row without a stop; the work then waits for the store, or is large */
    STOPS_MAX = 1000 * 1000,
    STALL_MS = 20 * 1000
};

int gs_node_restore_clock(const struct gs_node_config *config, struct gs_problem *problem) {
    struct gs_buffer note = {0};
    struct gs_reader reader;
    const int error = gs_notes_read(config->notes_directory, NOTE, &note);
    const bool was_advanced = error == 0;
    if (error == GS_ECORRUPT || (error == GS_EIO && config->is_development)) {
        return gs_problem_set(problem, GS_EINVAL, "GS_DATA_DIR", "cannot read %s/" NOTE ".note: %s",
                              config->notes_directory, gs_error_message(error));
    }
    gs_reader_init(&reader, note.bytes, note.length);
    gs_clock_shift.lead_ms = was_advanced && config->is_development ? gs_read_int(&reader) : 0;
    gs_buffer_close(&note);
    return !was_advanced || config->is_development
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "GS_DATA_DIR",
                                "POST /dev/clock has moved the time of the data in %s, so it needs serve --dev",
                                config->data_directory);
}

static int save_clock(const struct gs_node *node, uint64_t now_ms) {
    struct gs_buffer note = {0};
    gs_write_int(&note, (int64_t)(now_ms - gs_machine_ms()));
    const int error = gs_notes_put(node->config.notes_directory, NOTE, gs_slice_make(note.bytes, note.length));
    gs_buffer_close(&note);
    return error;
}

static int aim(struct gs_node *node, uint64_t target_ms, struct gs_problem *problem) {
    if (!gs_skip_begin(node->core)) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the clock cannot advance in a cluster with other regions");
    }
    gs_clock_shift.held_ms = gs_wall_ms();
    if (save_clock(node, target_ms > gs_clock_shift.held_ms ? target_ms : gs_clock_shift.held_ms) != 0) {
        return gs_problem_set(problem, GS_ESTORE, NULL, "cannot save the new time in the data directory");
    }
    node->advance = (struct gs_node_advance){.target_ms = target_ms, .commit = UINT64_MAX, .moved_ms = gs_mono_ms()};
    return 0;
}

/* Returns 0 at the target, UNFINISHED, or an error. */
static int advance(struct gs_node *node, struct gs_problem *problem) {
    struct gs_node_advance *state = &node->advance;
    const uint64_t until_us = gs_mono_us() + TURN_US;
    for (int idle = 0; idle < IDLE_TICKS_MAX && gs_mono_us() < until_us; idle++) {
        gs_node_step(node, &(struct gs_core_event){.type = GS_CORE_TICK});
        const uint64_t now_ms = gs_clock_shift.held_ms;
        const uint64_t due_ms = node->core != NULL ? gs_skip_next_ms(node->core) : 0;
        if (due_ms <= now_ms) {
            continue;
        }
        if (now_ms >= state->target_ms) {
            return gs_skip_is_stored(node->core, &state->commit) ? 0 : UNFINISHED;
        }
        if (state->stops++ == STOPS_MAX) {
            return gs_problem_set(
                problem, GS_ETOOBIG, "/advanceMs",
                "the clock has stopped early, after running timers and expiries at %d different times", STOPS_MAX);
        }
        const uint64_t next_ms = due_ms < state->target_ms ? due_ms : state->target_ms;
        gs_skip_to(node->core, next_ms);
        gs_clock_shift.skipped_ms += next_ms - now_ms;
        gs_clock_shift.held_ms = next_ms;
        state->moved_ms = gs_mono_ms();
        idle = 0;
    }
    return UNFINISHED;
}

static int work(struct gs_node *node, uint64_t target_ms, struct gs_problem *problem) {
    int result = node->core == NULL ? UNFINISHED : 0;
    result = result == 0 && target_ms != node->advance.target_ms ? aim(node, target_ms, problem) : result;
    result = result == 0 ? advance(node, problem) : result;
    if (result == UNFINISHED && node->advance.target_ms != 0 && gs_mono_ms() > node->advance.moved_ms + STALL_MS) {
        return gs_problem_set(problem, GS_ETOOBIG, "/advanceMs",
                              "the clock has stopped early, because due timers or expiries have not finished in %d s; "
                              "see GET /timers and GET /health",
                              STALL_MS / 1000);
    }
    return result;
}

/* Unless a test holds it, the clock runs on from where it stands, so the duration of an advance does not count. */
static void release_clock(struct gs_node *node, bool has_failed) {
    const uint64_t now_ms = gs_clock_shift.held_ms;
    if (now_ms != 0 && has_failed) {
        (void)save_clock(node, now_ms); /* otherwise the next start is later, which is harmless */
    }
    if (now_ms != 0 && !node->controls.holds) {
        gs_clock_shift.lead_ms = (int64_t)(now_ms - gs_machine_ms());
        gs_clock_shift.held_ms = 0;
    }
    node->advance.target_ms = 0;
}

static void on_turn(uv_timer_t *timer) {
    struct gs_node *node = timer->data;
    struct gs_controls *controls = &node->controls;
    struct gs_problem problem = {0};
    pthread_mutex_lock(&controls->lock);
    const uint64_t target_ms = controls->target_ms;
    if (controls->has_seed && node->core != NULL) {
        gs_seeding_start(node->core, controls->seed);
        controls->has_seed = false;
    }
    pthread_mutex_unlock(&controls->lock);
    const int result = target_ms != 0 && !gs_recovery_is_ending(node->recovery) ? work(node, target_ms, &problem) : 0;
    pthread_mutex_lock(&controls->lock);
    if (result < 0 || (result == 0 && controls->target_ms == target_ms && !controls->has_seed)) {
        release_clock(node, result < 0);
        controls->target_ms = 0;
        controls->reached_ms = result == 0 && target_ms != 0 ? target_ms : controls->reached_ms;
        controls->problem = result < 0 ? problem : controls->problem;
        gs_signal_raise(&controls->done);
    } else {
        uv_timer_start(timer, on_turn, 1, 0);
    }
    pthread_mutex_unlock(&controls->lock);
}

void gs_node_poll_controls(struct gs_node *node) {
    pthread_mutex_lock(&node->controls.lock);
    if ((node->controls.target_ms != 0 || node->controls.has_seed) && !gs_recovery_is_ending(node->recovery)) {
        uv_timer_start(&node->turn, on_turn, 0, 0);
    }
    pthread_mutex_unlock(&node->controls.lock);
}

struct gs_controls *gs_node_controls(struct gs_node *node) {
    return node->config.is_development ? &node->controls : NULL;
}
