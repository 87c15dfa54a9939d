#include "tests/simulation/return_repeats.h"

#include "node/history/repeat_review.h"
#include "tests/simulation/log_reader.h"
#include "tests/simulation/sessions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { PATIENCE_MS = 120000, WAIT_MS = 10000, REVIEWS_MAX = 5 };
enum outcome { UNKNOWN, REPEATED, RETRIED, HELD, REJECTED };

static struct gs_review_memo memos[GS_REVIEW_MEMOS]; /* of the current pass */

static struct gs_command *call(struct sim_world *world, struct gs_command *command) {
    sim_session_submit(world, SIM_VICTIM, command);
    for (int ms = 0; command->owner != NULL && !world->failed && ms < PATIENCE_MS; ms++) {
        sim_run(world, 1);
    }
    assert_string_equal(world->failure, "");
    assert_null(command->owner);
    return command;
}

static void review(struct sim_world *world, struct gs_repeat *repeat) {
    struct gs_command *origins = call(world, gs_command_new(GS_COMMAND_ORIGINS));
    const struct gs_past past = {.reader = sim_log_reader_new(&world->nodes[SIM_VICTIM].disk),
                                 .origins = origins->result.origins.names,
                                 .origin_count = origins->result.origins.count,
                                 .defers_versions = true};
    assert_int_equal(past.reader->methods->begin(past.reader), 0);
    assert_int_equal(gs_past_review_repeat(&past, memos, repeat), 0);
    past.reader->methods->close(past.reader);
    gs_command_free(origins);
}

static enum outcome attempt(struct sim_world *world, struct gs_repeat *repeat) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    review(world, repeat);
    repeat->hold = GS_REPEAT_NOT_HELD;
    command->request.write = (struct gs_write_request){
        .writes = &repeat->write, .count = 1, .repeat = repeat, .names_this_region = repeat->home == NULL};
    command->wait_ms = WAIT_MS;
    const struct gs_write_result *result = call(world, command)->result.write.items;
    const enum outcome outcome = command->error != 0 || repeat->hold == GS_REPEAT_OUTDATED   ? UNKNOWN
                                 : result->replayed || repeat->hold == GS_REPEAT_NAME_USED   ? RETRIED
                                 : repeat->hold == GS_REPEAT_DOUBTFUL                        ? HELD
                                 : result->error == 0 || repeat->hold == GS_REPEAT_PREVIEWED ? REPEATED
                                 : result->is_unreachable                                    ? UNKNOWN
                                                                                             : REJECTED;
    gs_command_free(command);
    return outcome;
}

static bool has_text(const struct sim_step *step, enum sim_target target, const char *text) {
    return (step->targets[0] == target && strstr(step->texts[0], text) != NULL) ||
           (step->count > 1 && step->targets[1] == target && strstr(step->texts[1], text) != NULL);
}

/* A `create` depends on the state, and an `increment` always changes it. */
static bool has_lost_its_meaning(const struct sim_history *history, uint32_t number) {
    const struct sim_step *step = &history->steps[number];
    const bool depends = strstr(step->texts[0], "'create'") != NULL || strstr(step->texts[1], "'create'") != NULL;
    for (uint32_t i = number + 1; depends && i < history->count; i++) {
        const struct sim_step *later = &history->steps[i];
        if (later->is_applied && later->node != SIM_VICTIM && later->key == i &&
            (has_text(later, step->targets[0], "'increment'") ||
             (step->count > 1 && has_text(later, step->targets[1], "'increment'")))) {
            return true;
        }
    }
    return false;
}

static uint32_t step_of(const struct gs_event *event) {
    char text[16];
    (void)snprintf(text, sizeof text, "%.*s", (int)event->actor.length, (const char *)event->actor.bytes);
    const unsigned long number = strtoul(text, NULL, 10);
    assert_in_range(number, 1, SIM_STEPS_MAX - 1);
    return (uint32_t)number;
}

struct pass {
    struct sim_world *world;
    const struct sim_history *history;
    bool is_preview;
    enum outcome previews[SIM_STEPS_MAX];
    struct sim_repeats repeats;
};

static enum outcome repeat_one(struct pass *pass, struct gs_repeat *repeat) {
    static const char *const names[] = {"postponed", "repeated", "retried", "held", "rejected"};
    const uint32_t number = step_of(repeat->event);
    enum outcome outcome = UNKNOWN;
    repeat->is_preview = pass->is_preview;
    for (int i = 0; outcome == UNKNOWN && i < REVIEWS_MAX; i++) {
        outcome = attempt(pass->world, repeat);
    }
    if (pass->is_preview) {
        pass->previews[number] = repeat->follows_listed ? UNKNOWN : outcome;
        return UNKNOWN;
    }
    const enum outcome preview = pass->previews[number];
    if (preview != UNKNOWN && outcome != UNKNOWN && preview != outcome) {
        sim_fail(pass->world, "step %u is %s, but %s in the preview", number, names[outcome], names[preview]);
    } else if (outcome == REPEATED && has_lost_its_meaning(pass->history, number)) {
        sim_fail(pass->world, "step %u is repeated in another state", number);
    }
    struct sim_repeats *repeats = &pass->repeats;
    const size_t length = strlen(repeats->outcomes);
    (void)snprintf(repeats->outcomes + length, sizeof repeats->outcomes - length, "%u %s, ", number, names[outcome]);
    repeats->repeated += outcome == REPEATED;
    repeats->held += outcome == HELD;
    return outcome;
}

static void run_pass(struct pass *pass) {
    struct gs_forks_request request = {.plans_repeat = true};
    memset(memos, 0, sizeof memos);
    for (bool has_more = true; has_more && !pass->world->failed;) {
        struct gs_command *plan = gs_command_new(GS_COMMAND_FORKS);
        plan->request.forks = request;
        struct gs_repeat *repeat = call(pass->world, plan)->result.forks.repeat;
        has_more = repeat != NULL;
        if (has_more) {
            const enum outcome outcome = repeat->obstacle == NULL ? repeat_one(pass, repeat) : REJECTED;
            request.offset = (uint64_t)repeat->place.index + 1;
            request.settled = outcome == REPEATED || outcome == RETRIED ? repeat->place : (struct gs_lost_place){0};
        }
        gs_command_free(plan);
    }
}

struct sim_repeats sim_repeat_listed(struct sim_world *world, const struct sim_history *history) {
    struct pass pass = {.world = world, .history = history, .is_preview = true};
    run_pass(&pass);
    pass.is_preview = false;
    run_pass(&pass);
    return pass.repeats;
}
