/* A region's return equals a healed partition, except for the listed writes.
 *
 * Each random history (return_history.h) runs twice. In the first run, the region that is cut off is suspended, and its
 * return may be interrupted. In the second run it is only cut off, and the steps that the first run has listed, or that
 * another region has repeated, are left out. States, past states, violations and conflicts must then be equal. An
 * expiry waits for a region that is only cut off, so test_expiry_law.c covers those that are announced meanwhile.
 * At the end of the first run, an operator repeats the listed steps without confirming any (return_repeats.h).
 *
 * usage: test_return_law [--first SEED] [--seeds COUNT] [--options LIST] [--verbose]
 *        test_return_law [--first SEED] [--crash] --step STEP...
 *
 * The second form runs one scripted history (sim_script_add) without random faults or exemptions, and prints both
 * outcomes. The cut lasts from step 9 to step 52. With --crash, the victim crashes when the heir has received its first
 * merged change of SIM_EXPIRING. If the seed selects retention, the victim truncates its log before the cut. */
#include "node/core/closing/closing.h"
#include "node/core/closing/suspension.h"
#include "node/core/home/home.h"
#include "node/core/merge/merge.h"
#include "node/core/merge/private.h"
#include "node/core/replica.h"
#include "node/core/state/erasure.h"
#include "node/core/state/expiry_acks.h"
#include "node/model/event_types.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/options.h"
#include "tests/simulation/outages.h"
#include "tests/simulation/return_outcome.h"
#include "tests/simulation/return_repeats.h"
#include "tests/simulation/rollbacks.h"
#include "tests/simulation/sessions.h"
#include "tests/simulation/suspensions.h"
#include "tests/simulation/verdicts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum {
    STEP_MS = 100,
    STEPS_BEFORE = 8,
    STEPS_MUTE = SIM_STEPS_MUTE,
    STEPS_CUT = 44,
    STEPS_AFTER = 6,
    RESTART_MS = 2500,
    REPAIR_MS = 10000,
    EXPIRY_MS = 1500, /* after which every short expiry has passed */
    PATIENCE_MS = 120000,
    /* Every run catches up and sets logs aside, and the seed decides on eviction. */
    OFFERED = SIM_OPTION_REDO | SIM_OPTION_QUEUES | SIM_OPTION_NEWEST | SIM_OPTION_DIALS | SIM_OPTION_CLOSED
};

static uint64_t first_seed = 1;
static uint64_t seed_count = 100;
static bool is_verbose;
static struct sim_step script[SIM_STEPS_MAX];
static bool is_scripted, has_scripted_crash;
static const char *scripted_state; /* a line that the outcome must have, or NULL */
static struct sim_repeats repeats; /* of the last run with a suspension */

static struct {
    uint64_t merged, listed, expired, retried, interruptions, violations, conflicts, exempt, failures;
    uint64_t repeated, held;
} totals;

struct run {
    struct sim_world *world;
    struct sim_history *history;
    uint32_t offered; /* the options that the seed may draw */
    bool suspends;
    bool is_incomparable; /* only this run had to reject an `expire`, because no peer knew the new incarnation */
    /* A bit for each target on which the law does not hold (anomalies.md, "Suspensions"), now and after each
     * episode. */
    unsigned exempt, *exempt_after;
    struct sim_rng rng; /* for the faults that both runs have */
    struct sim_outages outages;
    bool is_away, has_announced;       /* the victim has not returned yet; the heir has met an expiry meanwhile */
    uint64_t version_at_cut;           /* of SIM_EXPIRING at the heir */
    uint32_t next;                     /* step */
    uint64_t expiry_ms[SIM_STEPS_MAX]; /* of each step that sets a short expiry */
    struct sim_step_event events[SIM_STEPS_MAX];
    struct gs_buffer outcome;
};

static struct gs_core *core_of(const struct run *run, uint32_t node) {
    return run->world->nodes[node].core;
}

/* Decides on a fault or another variation, which a script does not have. */
static bool varies(struct sim_rng *rng, uint32_t percent) {
    return !is_scripted && sim_chance(rng, percent);
}

static const struct gs_cell *find_expiring_at_heir(const struct run *run) {
    const struct gs_core *core = core_of(run, SIM_HEIR);
    return core != NULL ? gs_cell_find(core, gs_slice_make(SIM_THING, strlen(SIM_THING)),
                                       gs_slice_make(sim_target_id(SIM_EXPIRING), 1))
                        : NULL;
}

static void pass(struct run *run, uint64_t ms) {
    sim_run(run->world, ms);
    const struct gs_cell *cell = run->is_away ? find_expiring_at_heir(run) : NULL;
    run->has_announced |=
        cell != NULL && cell->version > run->version_at_cut && (cell->announced || cell->silent_versions > 0);
}

static void await(struct run *run, bool (*holds)(struct run *), uint64_t poll_ms, const char *what) {
    const uint64_t end_ms = run->world->now_ms + PATIENCE_MS;
    while (!run->world->failed && !holds(run)) {
        pass(run, poll_ms);
        if (run->world->now_ms > end_ms) {
            sim_fail(run->world, "%s takes too long", what);
        }
    }
}

/* Returns the command after its response. */
static struct gs_command *call(struct run *run, uint32_t node, struct gs_command *command) {
    sim_session_submit(run->world, node, command);
    for (int ms = 0; command->owner != NULL && !run->world->failed && ms < PATIENCE_MS; ms++) {
        pass(run, 1);
    }
    assert_string_equal(run->world->failure, "");
    assert_null(command->owner);
    return command;
}

static int error_of(const struct gs_command *command) {
    return command->error != 0 ? command->error : command->result.write.items[0].error;
}

static bool is_settled(struct run *run) {
    for (uint32_t i = 0; i < SIM_REGIONS; i++) {
        const struct gs_core *core = core_of(run, i);
        if (core == NULL || gs_core_is_catching_up(core) || gs_suspensions_open_count(core) > 0 ||
            gs_merge_is_pending(core) ||
            gs_home_step_of(core, gs_slice_make(sim_target_type(SIM_OWNED), 4)) != GS_HOME_OWNED) {
            return false;
        }
    }
    return sim_all_agree(run->world) && sim_all_closed(run->world);
}

static bool is_started(struct run *run) {
    return !gs_core_is_catching_up(core_of(run, SIM_HEIR)) && sim_all_linked(run->world) && sim_forms_open(run->world);
}

static void open_run(struct run *run, uint64_t seed, uint32_t retention_ms) {
    struct sim_plan plan = {.seed = seed,
                            .nodes = SIM_REGIONS,
                            .delay_ms_max = 5,
                            .disk_ms_max = 3,
                            .suspensions = true,
                            .verdicts = true,
                            .rights = true,
                            .catches_up = true,
                            .asides = true,
                            .cold = seed % 7 == 0,
                            .retention_ms = retention_ms,
                            .tells = is_verbose && getenv("SIM_DUMP") != NULL};
    sim_options_add(&plan, run->offered);
    struct sim_world *world = run->world = calloc(1, sizeof *world);
    assert_non_null(world);
    sim_world_open(world, &plan);
    world->healed = true;
    run->rng.state = seed;
    run->next = 1;
    for (uint32_t i = 0; i < SIM_REGIONS; i++) {
        world->nodes[i].clock_offset_ms = STEP_MS; /* no clock goes back */
    }
    await(run, is_started, STEP_MS, "the start");
    for (enum sim_target target = SIM_COMPENSATED; target < SIM_TARGETS; target++) {
        struct sim_step step = {.count = 1};
        (void)snprintf(step.texts[0], sizeof step.texts[0], "%s", sim_target_schema(target));
        struct gs_command *command = sim_step_command(&step);
        struct gs_write *write = (struct gs_write *)command->request.write.writes;
        struct gs_write_change *change = (struct gs_write_change *)write->changes;
        write->internal = true;
        write->idempotency.present = false;
        write->event_type = change->aggregate_type = sim_copy_text(&command->arena, GS_SCHEMA_TYPE);
        change->aggregate_id = sim_copy_text(&command->arena, sim_target_type(target));
        assert_int_equal(error_of(call(run, SIM_HEIR, command)), 0);
        gs_command_free(command);
    }
    await(run, is_settled, STEP_MS, "the agreement on homes");
}

/* Returns false if the rollback is rejected. */
static bool roll_back(struct run *run, const struct sim_step *step, struct sim_step_event *ret_event) {
    struct sim_rollback rollback = {.node = step->node,
                                    .id = sim_target_id(step->targets[0]),
                                    .event =
                                        sim_outcome_resolve(run->world, step->node, run->events[step->canceled].id),
                                    .is_impatient = step->is_impatient};
    sim_rollbacks_run(run->world, &rollback, 1);
    if (rollback.outcome == SIM_ROLLBACK_WRITTEN) {
        ret_event->id = sim_rollbacks_find_last(run->world, step->node, rollback.id);
    }
    return rollback.outcome == SIM_ROLLBACK_WRITTEN;
}

static bool perform(struct run *run, const struct sim_step *step, struct sim_step_event *ret_event) {
    if (step->kind == SIM_STEP_ROLLBACK) {
        return roll_back(run, step, ret_event);
    }
    struct gs_command *command = call(run, step->node, sim_step_command(step));
    const struct gs_write_result *result = error_of(command) == 0 ? &command->result.write.items[0] : NULL;
    const bool is_accepted = result != NULL && !result->replayed;
    if (is_accepted) {
        *ret_event = (struct sim_step_event){{.origin = result->origin, .seq = result->seq}, result->clock};
    }
    gs_command_free(command);
    return is_accepted;
}

/* Loading a state delays a write by milliseconds, so a step at the very time of an expiry could precede it in one run
 * and follow it in the other. */
static void avoid_expiry_time(struct run *run, uint32_t number) {
    const struct sim_step *step = &run->history->steps[number];
    for (uint32_t i = 0; i < number && sim_loads_states(run->world) && step->targets[0] == SIM_EXPIRING; i++) {
        if (run->world->now_ms == run->expiry_ms[i]) {
            pass(run, STEP_MS / 2);
        }
    }
    run->expiry_ms[number] = strstr(step->texts[0], "'inSeconds':1}") != NULL ? run->world->now_ms + 1000 : 0;
}

static void take_step(struct run *run, uint32_t episode, uint32_t cut_at) {
    const uint64_t began_ms = run->world->now_ms;
    const uint32_t number = run->next++;
    struct sim_step *step = &run->history->steps[number];
    if (run->world->failed) {
        return;
    }
    if (run->suspends) {
        sim_history_draw(run->history, run->world, episode, cut_at);
    }
    avoid_expiry_time(run, number);
    if (step->delay_ms > 0) {
        pass(run, step->delay_ms);
    }
    if (run->suspends) {
        const uint64_t sent_ms = sim_wall_ms(run->world) + STEP_MS;
        step->is_applied = perform(run, step, &run->events[number]);
        const uint64_t written_ms = gs_hlc_ms(run->events[number].clock);
        step->delay_ms = written_ms >= sent_ms + STEP_MS ? written_ms - sent_ms : 0;
    } else if (step->is_applied && !perform(run, step, &run->events[number])) {
        run->is_incomparable |=
            step->targets[0] == SIM_EXPIRING && gs_expiry_find_unaware(core_of(run, step->node)) != NULL;
        if (step->kind != SIM_STEP_ROLLBACK && !run->is_incomparable && (run->exempt & 1U << step->targets[0]) == 0 &&
            !gs_erasure_has(core_of(run, step->node), gs_slice_make(SIM_THING, strlen(SIM_THING)),
                            gs_slice_make("1", 1))) {
            sim_fail(run->world, "step %u is rejected without the suspension", number);
        }
    }
    const uint64_t spent_ms = run->world->now_ms - began_ms;
    step->duration_ms = run->suspends ? (spent_ms / STEP_MS + 1) * STEP_MS : step->duration_ms;
    pass(run, step->duration_ms > spent_ms ? step->duration_ms - spent_ms : STEP_MS);
}

static void fail_victim(struct run *run, enum sim_failure failure) {
    sim_outage_begin(run->world, &run->outages, SIM_VICTIM, failure);
}

static void recover_victim(struct run *run) {
    sim_outage_end(run->world, &run->outages, SIM_VICTIM, SIM_SAME_DISK);
}

static bool is_suspended(struct run *run) {
    const struct gs_core *heir = core_of(run, SIM_HEIR);
    (void)sim_suspensions_order(run->world, SIM_HEIR, SIM_VICTIM);
    return gs_suspension_describe(heir, &run->world->nodes[SIM_VICTIM].keys.public_key).stage ==
           GS_SUSPENSION_SUSPENDED;
}

static bool is_merging(struct run *run) {
    const struct gs_core *core = core_of(run, SIM_VICTIM);
    return is_settled(run) || (core != NULL && core->merge->plan != NULL);
}

static bool has_cut(struct run *run) {
    return core_of(run, SIM_VICTIM) == NULL || is_settled(run);
}

/* The region crashes or is cut off again, often for so long that the heir closes its new origin. */
static void interrupt(struct run *run) {
    struct sim_rng *rng = &run->history->rng;
    await(run, sim_chance(rng, 25) ? has_cut : is_merging, 1, "the beginning of the return");
    pass(run, sim_below(rng, 60));
    fail_victim(run, sim_chance(rng, 50) ? SIM_KILLED : SIM_ISOLATED);
    pass(run, sim_chance(rng, 50) ? sim_below(rng, 300) : 3000 + sim_below(rng, 5000));
    recover_victim(run);
    totals.interruptions++;
}

static uint64_t expiring_version_at_heir(const struct run *run) {
    const struct gs_cell *cell = find_expiring_at_heir(run);
    return cell != NULL ? cell->version : 0;
}

static void crash_after_merged_change(struct run *run) {
    const uint64_t version = expiring_version_at_heir(run);
    for (int ms = 0; ms < PATIENCE_MS && expiring_version_at_heir(run) == version; ms++) {
        pass(run, 1);
    }
    fail_victim(run, SIM_KILLED);
    pass(run, RESTART_MS);
    recover_victim(run);
}

/* Marks the steps that the return has not applied. */
static void review(struct run *run, uint32_t cut_at) {
    struct sim_step *steps = run->history->steps;
    struct gs_command *forks = call(run, SIM_VICTIM, gs_command_new(GS_COMMAND_FORKS));
    for (uint32_t i = cut_at; i < run->next; i++) {
        const struct gs_head *id = &run->events[i].id;
        if (steps[i].node != SIM_VICTIM || !steps[i].is_applied) {
            continue;
        }
        bool is_listed = false;
        bool is_retried = false;
        bool covers_loss = false;
        for (uint32_t j = 0; j < forks->result.forks.rejection_count; j++) {
            const struct gs_import_rejection *rejection = &forks->result.forks.rejections[j];
            covers_loss |= rejection->seq <= id->seq && gs_origin_equal(&rejection->origin, &id->origin);
            is_listed |= rejection->seq == id->seq && gs_origin_equal(&rejection->origin, &id->origin);
        }
        for (uint32_t j = i + 1; j < run->next; j++) {
            is_retried |= steps[j].key == i && steps[j].is_applied;
        }
        const bool is_safe = steps[i].targets[0] >= SIM_DOCUMENT && steps[i].targets[0] <= SIM_COMPENSATED &&
                             (steps[i].targets[0] != SIM_EXPIRING || (run->world->aside == 0 && !run->has_announced));
        if (is_listed && is_safe) {
            sim_fail(run->world, "step %u is listed without a reason", i);
        }
        sim_outcome_check_identity(run->world, *id, covers_loss);
        steps[i].is_applied = !is_listed && !is_retried;
        const bool has_expired = steps[i].targets[0] == SIM_EXPIRING && run->has_announced;
        *(is_listed    ? (has_expired ? &totals.expired : &totals.listed)
          : is_retried ? &totals.retried
                       : &totals.merged) += 1;
    }
    gs_command_free(forks);
}

static void read_versions(struct run *run, uint64_t ret_versions[SIM_TARGETS]) {
    for (enum sim_target target = 0; target < SIM_TARGETS; target++) {
        const char *type = sim_target_type(target);
        const struct gs_cell *cell = gs_cell_find(core_of(run, SIM_VICTIM), gs_slice_make(type, strlen(type)),
                                                  gs_slice_make(sim_target_id(target), 1));
        ret_versions[target] = cell != NULL && !cell->erased ? cell->version : 0;
    }
}

/* No version that included a listed write is reached again. */
static void check_versions(struct run *run, uint32_t cut_at, const uint64_t served[SIM_TARGETS]) {
    uint64_t versions[SIM_TARGETS];
    read_versions(run, versions);
    for (uint32_t i = cut_at; i < run->next; i++) {
        const struct sim_step *step = &run->history->steps[i];
        const enum sim_target target = step->targets[0];
        if (run->events[i].id.seq > 0 && !step->is_applied && versions[target] > 0 &&
            versions[target] <= served[target]) {
            sim_fail(run->world, "the aggregate of step %u is at a version that the region has served", i);
        }
    }
}

/* A retry after the return gets the first response. */
static void retry_all(struct run *run, uint32_t cut_at) {
    for (uint32_t i = cut_at; i < run->next && !run->world->failed; i += 5) {
        const struct sim_step *step = &run->history->steps[i];
        if (step->is_applied && step->kind == SIM_STEP_OPS) {
            struct gs_command *command = call(run, SIM_VOTER, sim_step_command(step));
            const struct gs_write_result *result = &command->result.write.items[0];
            if (error_of(command) != GS_EERASED &&
                (error_of(command) != 0 || result->first_seq != run->events[i].id.seq ||
                 !gs_origin_equal(&result->first_origin, &run->events[i].id.origin))) {
                sim_fail(run->world, "a retry of step %u does not get its first response", i);
            }
            gs_command_free(command);
        }
    }
}

static void describe(struct run *run, uint64_t past_ms) {
    struct sim_world *world = run->world;
    if ((run->exempt & 1U << SIM_COMPENSATED) == 0 && !(is_scripted && world->aside > 0)) {
        sim_verdicts_settle(world);
    } else { /* validators wait for an hour for the record of a violation that its writer cannot find */
        pass(run, REPAIR_MS);
        await(run, is_settled, STEP_MS, "the agreement");
    }
    if (world->failed) {
        return;
    }
    sim_check_agreement(world);
    sim_outcome_write_states(world, SIM_VICTIM, run->exempt, &run->outcome);
    if ((run->exempt & 1U << SIM_COMPENSATED) == 0) {
        sim_outcome_write_violations(world, SIM_VICTIM, run->events, &run->outcome);
    }
    sim_outcome_write_conflicts(world, SIM_VOTER, &run->outcome);
    for (uint32_t node = SIM_VOTER; world->plan.retention_ms == 0 && past_ms > 0 && node <= SIM_VICTIM; node++) {
        sim_outcome_write_past(world, node, past_ms, &run->outcome);
    }
    sim_outcome_check_events(world, SIM_VOTER, run->history, run->events);
}

static bool has_truncated_log(struct run *run) {
    return run->world->nodes[SIM_VICTIM].disk.base.position > 0;
}

struct expiry_search {
    uint64_t since_ms;
    bool is_found;
};

static void note_expiry(void *context, const gs_origin *origin, const struct gs_event *event) {
    struct expiry_search *search = context;
    (void)origin;
    search->is_found |=
        gs_hlc_ms(event->clock) >= search->since_ms && gs_slice_is(event->event_type, GS_EXPIRED_EVENT_TYPE);
}

static void run_episode(struct run *run, uint32_t episode) {
    for (uint32_t i = 0; i < STEPS_BEFORE; i++) {
        take_step(run, episode, 0);
    }
    if (is_scripted && run->world->plan.retention_ms > 0) {
        await(run, has_truncated_log, STEP_MS, "the truncation");
    }
    const uint32_t cut_at = run->next;
    run->exempt |= run->suspends ? 0 : run->exempt_after[episode] & 1U << SIM_EXPIRING;
    const uint32_t restart_at = varies(&run->rng, 15) ? STEPS_MUTE + (uint32_t)sim_below(&run->rng, 20) : STEPS_CUT;
    const uint32_t past_at = (uint32_t)sim_below(&run->rng, STEPS_CUT);
    uint64_t past_ms = 0;
    struct expiry_search expiry = {.since_ms = sim_wall_ms(run->world)};
    run->is_away = run->suspends;
    run->version_at_cut = expiring_version_at_heir(run);
    fail_victim(run, varies(&run->rng, 30) ? SIM_MUTE : SIM_ISOLATED);
    for (uint32_t i = 0; i < STEPS_CUT; i++) {
        if (i == STEPS_MUTE) {
            fail_victim(run, SIM_ISOLATED);
        }
        if (i == restart_at) {
            sim_sessions_restart(run->world, SIM_VICTIM);
            pass(run, RESTART_MS);
        }
        if (run->suspends && i >= STEPS_MUTE) {
            (void)is_suspended(run);
        }
        take_step(run, episode, cut_at);
        past_ms = i == past_at ? sim_wall_ms(run->world) + STEP_MS - 1 : past_ms;
    }
    pass(run, EXPIRY_MS);
    if (run->suspends) {
        await(run, is_suspended, STEP_MS, "the suspension");
    }
    if (run->suspends) { /* `pass` misses an announcement that the deletion follows at once */
        sim_disk_visit(run->world, &run->world->nodes[SIM_HEIR].disk, note_expiry, &expiry);
        run->has_announced |= expiry.is_found;
    }
    uint64_t served[SIM_TARGETS];
    read_versions(run, served);
    recover_victim(run);
    for (int i = 0; run->suspends && i < 3 && !run->world->failed && varies(&run->history->rng, 40); i++) {
        interrupt(run);
    }
    if (run->suspends && has_scripted_crash) {
        crash_after_merged_change(run);
    }
    await(run, is_settled, STEP_MS, "the return");
    run->is_away = false;
    run->exempt |= run->has_announced && !is_scripted ? 1U << SIM_EXPIRING : 0;
    if (run->suspends && !run->world->failed) {
        review(run, cut_at);
        check_versions(run, cut_at, served);
        retry_all(run, cut_at);
    }
    /* After a snapshot, another region flags what the returning one would have compensated. */
    if (run->suspends && run->world->aside > 0 && !is_scripted) {
        run->exempt |= 1U << SIM_COMPENSATED | 1U << SIM_FLAGGED;
    }
    run->exempt = run->exempt_after[episode] |= run->exempt;
    describe(run, past_ms);
}

static void run_history(struct run *run, uint64_t seed) {
    open_run(run, seed, seed % 3 == 0 ? 200 : 0);
    const uint32_t episodes = varies(&run->rng, 20) ? 2 : 1;
    for (uint32_t episode = 0; episode < episodes && !run->world->failed; episode++) {
        run_episode(run, episode);
    }
    for (uint32_t i = 0; i < STEPS_AFTER; i++) {
        take_step(run, episodes, 0);
    }
    pass(run, EXPIRY_MS);
    describe(run, 0);
    gs_buffer_byte(&run->outcome, 0);
    if (run->suspends && !run->world->failed) {
        repeats = sim_repeat_listed(run->world, run->history);
        totals.repeated += repeats.repeated;
        totals.held += repeats.held;
    }
}

static void print_history(const struct sim_history *history) {
    static const char *const kinds[] = {"", "PUT", "DELETE", "erase", "cancel"};
    for (uint32_t i = 1; i < history->count; i++) {
        const struct sim_step *step = &history->steps[i];
        printf("%c%3u at %u on %u: %s %.0u%s %s\n", step->is_applied ? ' ' : '-', i, step->node, step->targets[0],
               kinds[step->kind],
               step->kind == SIM_STEP_ROLLBACK ? step->canceled
               : step->key != i                ? step->key
                                               : 0,
               step->texts[0], step->texts[1]);
    }
}

static uint64_t count_lines(const struct run *run, const char *start) {
    uint64_t count = 0;
    for (const char *at = (const char *)run->outcome.bytes; (at = strstr(at, start)) != NULL; at++) {
        count++;
    }
    return count;
}

static uint64_t count_past(const struct run *run, const char *state) {
    char line[256];
    (void)snprintf(line, sizeof line, "past %s", state);
    return count_lines(run, line);
}

static void run_pair(uint64_t seed, uint32_t offered, bool renews_once) {
    static struct sim_history history;
    static struct run runs[2];
    static unsigned exempt_after[2]; /* as long-lived as the runs that point to it */
    exempt_after[0] = exempt_after[1] = 0;
    history = (struct sim_history){
        .rng = {~seed}, .count = 1, .renews_once = renews_once, .script = is_scripted ? script : NULL};
    for (int i = 0; i < 2; i++) {
        runs[i] =
            (struct run){.history = &history, .offered = offered, .suspends = i == 0, .exempt_after = exempt_after};
        if (i == 0 || !runs[0].world->failed) {
            run_history(&runs[i], seed);
        }
    }
    const struct run *last = &runs[runs[1].world != NULL];
    const bool is_equal = !last->world->failed && (last->is_incomparable || strcmp((char *)runs[0].outcome.bytes,
                                                                                   (char *)last->outcome.bytes) == 0);
    totals.exempt += last->exempt != 0 || last->is_incomparable;
    if (!is_equal) {
        totals.failures++;
        printf("seed %llu: %s\n", (unsigned long long)seed,
               last->world->failed ? last->world->failure : "the runs differ");
    }
    if (scripted_state != NULL) {
        totals.failures += count_lines(last, scripted_state) - count_past(last, scripted_state) !=
                           2; /* after the return, and at the end */
    } else if (is_scripted || (!is_equal && is_verbose)) {
        print_history(&history);
        printf("With the suspension:\n%sWith the partition:\n%s", runs[0].outcome.bytes, last->outcome.bytes);
    }
    totals.violations += count_lines(last, "step ");
    totals.conflicts += count_lines(last, "conflict ");
    for (int i = 0; i < 2 && runs[i].world != NULL; i++) {
        sim_world_close(runs[i].world);
        free(runs[i].world);
        gs_buffer_close(&runs[i].outcome);
    }
}

static void test_a_return_equals_a_healed_partition(void **state) {
    (void)state;
    for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed++) {
        run_pair(seed, is_scripted ? 0 : OFFERED, false);
    }
    printf("%llu pairs: %llu writes merged, %llu listed, %llu expired, %llu retried; %llu interruptions, %llu "
           "violations, %llu "
           "conflicts; %llu pairs with an exempt aggregate; %llu writes repeated, %llu held\n",
           (unsigned long long)seed_count, (unsigned long long)totals.merged, (unsigned long long)totals.listed,
           (unsigned long long)totals.expired, (unsigned long long)totals.retried,
           (unsigned long long)totals.interruptions, (unsigned long long)totals.violations,
           (unsigned long long)totals.conflicts, (unsigned long long)totals.exempt, (unsigned long long)totals.repeated,
           (unsigned long long)totals.held);
    assert_int_equal(totals.failures, 0);
    assert_true(seed_count < 50 || (totals.merged > totals.listed && totals.listed > seed_count && totals.retried > 0 &&
                                    totals.interruptions > 0 && totals.violations > 0 && totals.conflicts > 0 &&
                                    totals.repeated > 0 && totals.held > 0 && totals.exempt < seed_count / 2));
}

static void test_histories_that_have_failed(void **state) {
    static const uint64_t seeds[] = {
        1356,   /* retention removed what the repair of two concurrent compensations needed */
        1488,   /* the copies of an interrupted merge were ordered before their originals */
        1786,   /* a cut removed only the skipped versions of an interrupted merge */
        4780,   /* an erasure was listed, because it followed a listed creation */
        900074, /* a removal missed the `once` amount that a listed rollback had reverted */
        901178, /* a write that sets an expiry time waited for peers in one run only */
        910603  /* two regions wrote the same repair concurrently in one run only */
    };
    const uint64_t failures = totals.failures;
    (void)state;
    for (size_t i = 0; first_seed == 1 && i < sizeof seeds / sizeof seeds[0]; i++) {
        run_pair(seeds[i], 0, true);
    }
    if (first_seed == 1) {
        run_pair(807762000048, OFFERED,
                 true);               /* the heir deletes an entry that hid one which a merge has not trimmed */
        run_pair(92, OFFERED, false); /* other regions validated later events while a merge was paused */
    }
    assert_int_equal(totals.failures, failures);
}

/* `lines` ends with NULL. Both runs must end with `state` as a line of their outcome. */
static void expect_script(const char *const *lines, bool crashes, const char *state) {
    const uint64_t failures = totals.failures;
    memset(script, 0, sizeof script);
    for (; *lines != NULL; lines++) {
        assert_true(sim_script_add(script, *lines));
    }
    is_scripted = true;
    has_scripted_crash = crashes;
    scripted_state = state;
    run_pair(1, 0, false);
    is_scripted = has_scripted_crash = false;
    scripted_state = NULL;
    assert_int_equal(totals.failures, failures);
}

static void test_a_renewal_outlives_a_lost_announcement(void **state) {
    static const char *const lines[] = {"8 2 3 [{'op':'set','path':'/name','value':1},{'op':'expire','inSeconds':1}]",
                                        "9 1 3 [{'op':'expire','inSeconds':3600}]", NULL};
    (void)state;
    expect_script(lines, true, "thing/3: name=1\n");
}

static void test_a_lost_write_ends_with_an_expiry_that_its_region_lacked(void **state) {
    static const char *const lines[] = {
        "1 0 3 [{'op':'set','path':'/name','value':1}]", "10 2 3 [{'op':'set','path':'/score','value':7}]",
        "11 0 3 [{'op':'expire','inSeconds':3600}]", "12 0 3 [{'op':'expire','inSeconds':1}]", NULL};
    (void)state;
    expect_script(lines, false, "thing/3:\n");
}

#define NAME "{'op':'set','path':'/name','value':1}"
#define SCORE "{'op':'set','path':'/score','value':7}"
#define CREATE "{'op':'create','path':'/w','type':'set'}"
#define APPEND(value) "{'op':'append','path':'/g','value':" #value ",'keep':3}"
#define GAIN "{'op':'increment','path':'/c','by':1}"
#define DELETE "[{'op':'unset','path':''}]"
/* It needs rights, so a return lists its event instead of merging it. */
#define SPEND                                                                                     \
    "{'op':'create','path':'/p','type':'bounded_counter'},{'op':'increment','path':'/p','by':2}," \
    "{'op':'increment','path':'/p','by':-1}"

static void expect_repeats(const char *const *lines, const char *state, const char *outcomes) {
    expect_script(lines, false, state);
    assert_string_equal(repeats.outcomes, outcomes);
}

static void test_a_write_that_depends_on_a_lost_one_is_listed(void **state) {
    (void)state;
    expect_repeats(
        (const char *[]){"1 0 0 [" NAME "]", "10 2 0 [" SCORE "," SPEND "]", "11 2 0 {'name':2,'p':1,'score':7}", NULL},
        "thing/0: name=1\n", "10 repeated, 11 held, "); /* the PUT has no key */
    expect_repeats(
        (const char *[]){"1 0 0 [" NAME "]", "10 2 0 [" CREATE "," SPEND "]", "11 2 0 [" CREATE "," SCORE "]", NULL},
        "thing/0: name=1\n", "10 repeated, 11 repeated, ");
    expect_repeats((const char *[]){"1 0 0 [" APPEND(1) "," APPEND(2) "," APPEND(3) "]",
                                    "10 2 0 [" APPEND(4) "," SPEND "]", "11 2 0 [" APPEND(5) "]",
                                    "12 0 0 [{'op':'delete','path':'/g','index':1}]", NULL},
                   "thing/0: g=[1,3]\n", "10 held, 11 repeated, ");
}

static void test_a_repetition_tells_a_successor_from_an_emptied_aggregate(void **state) {
    (void)state;
    expect_repeats(
        (const char *[]){"1 2 6 [" GAIN "]", "10 2 6 [" GAIN "]", "53 0 6 " DELETE, "54 0 6 [" GAIN "]", NULL},
        "thing/1:\n", "10 held, ");
    expect_repeats((const char *[]){"1 2 6 [" APPEND(1) "]", "10 2 6 [" APPEND(2) "]",
                                    "53 0 6 [{'op':'delete','path':'/g','index':0}]", NULL},
                   "thing/1:\n", "10 repeated, ");
}

/* The simulator's store keeps every state, so this reads what the core asks of a real one. */
static void test_retention_keeps_a_few_states_of_an_aggregate_that_changes_constantly(void **state) {
    static struct run run;
    struct sim_step step = {.count = 1, .targets = {SIM_MIXED}, .texts = {"[{'op':'increment','path':'/c','by':1}]"}};
    struct sim_step_event event;
    uint64_t last_position = 0;
    uint32_t kept = 0;
    (void)state;
    open_run(&run, 2, 3000); /* an even seed retains all types for twice as long */
    for (step.key = 1; step.key <= 150; step.key++) {
        assert_true(perform(&run, &step, &event));
        for (int ms = 0; ms < STEP_MS; ms++) {
            const struct gs_keep *keep = run.world->nodes[0].pending_keep;
            for (uint32_t i = 0; keep != NULL && keep->position > last_position && i < keep->count; i++) {
                kept += keep->states[i].keeps_previous && gs_slice_is(keep->states[i].type, SIM_THING);
            }
            last_position = keep != NULL ? keep->position : last_position;
            pass(&run, 1);
        }
    }
    assert_in_range(kept, 3, 9); /* 15 s have 7.5 thirds of the retention period */
    sim_world_close(run.world);
    free(run.world);
}

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_return_equals_a_healed_partition),
        cmocka_unit_test(test_histories_that_have_failed),
        cmocka_unit_test(test_a_renewal_outlives_a_lost_announcement),
        cmocka_unit_test(test_a_lost_write_ends_with_an_expiry_that_its_region_lacked),
        cmocka_unit_test(test_a_write_that_depends_on_a_lost_one_is_listed),
        cmocka_unit_test(test_a_repetition_tells_a_successor_from_an_emptied_aggregate),
        cmocka_unit_test(test_retention_keeps_a_few_states_of_an_aggregate_that_changes_constantly)};
    if (!sim_options_read(&argc, argv)) {
        return 2;
    }
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--verbose") == 0) {
            is_verbose = true;
        } else if (strcmp(argv[i], "--seeds") == 0 && i + 1 < argc) {
            seed_count = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--first") == 0 && i + 1 < argc) {
            first_seed = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--step") == 0 && i + 1 < argc && sim_script_add(script, argv[++i])) {
            is_scripted = true;
        } else if (strcmp(argv[i], "--crash") == 0) {
            has_scripted_crash = true;
        } else {
            return 2;
        }
    }
    if (is_scripted) {
        seed_count = 1;
        cmocka_set_test_filter("test_a_return_equals_a_healed_partition");
    }
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
