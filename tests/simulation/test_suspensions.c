/* Scripted races of suspensions. Each scenario ends with all checks of a seeded run (suspensions.h). */
#include "node/core/closing/closing.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/removed_events.h"
#include "node/core/merge/private.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/state/idempotency.h"
#include "node/core/write/writers.h"
#include "node/script/script.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/losses.h"
#include "tests/simulation/standbys.h"
#include "tests/simulation/suspension_play.h"
#include "tests/simulation/suspensions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>
#include <sodium.h>

enum { HEIR, VOTER, VICTIM, NODES };
enum { PERIOD_MS = 5000, SILENT_MS = 3000, FENCE_MS = 3000, SPREAD_MS = 300, PATIENCE_MS = 20000 };

static struct sim_plan make_plan(uint32_t period_ms, uint64_t retention_ms, bool is_slow) {
    return (struct sim_plan){.seed = 1,
                             .has_default_delays = is_slow,
                             .nodes = NODES,
                             .delay_ms_max = 5,
                             .disk_ms_max = 2,
                             .suspensions = true,
                             .homes = true,
                             .rights = true,
                             .catches_up = true,
                             .wiped_disks = true,
                             .restored_disks = true,
                             .asides = true,
                             .retention_ms = retention_ms,
                             .tells = getenv("SIM_DUMP") != NULL,
                             .suspend_after_ms = {period_ms, period_ms, period_ms},
                             .settle_ms = PATIENCE_MS,
                             .scripts = &gs_script_calls};
}

static struct sim_world *open_plan(const struct sim_plan *plan) {
    struct sim_world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    sim_world_open(world, plan);
    sim_suspensions_begin(world);
    assert_string_equal(world->failure, "");
    return world;
}

static struct sim_world *open_world(uint32_t period_ms, uint64_t retention_ms, bool is_slow) {
    const struct sim_plan plan = make_plan(period_ms, retention_ms, is_slow);
    return open_plan(&plan);
}

static struct sim_world *open_early_fences(uint32_t nodes, uint32_t period_ms) {
    struct sim_plan plan = make_plan(period_ms, 0, false);
    plan.nodes = nodes;
    plan.suspend_after_ms[NODES] = period_ms;
    plan.fence_after_ms = FENCE_MS;
    plan.standbys = true;
    return open_plan(&plan);
}

/* The period that deploy/production.env offers, and the default fence. */
static int open_as_in_production(void **state) {
    *state = open_early_fences(NODES, 20000);
    return 0;
}

static int open_with_leases(void **state) {
    *state = open_world(PERIOD_MS, 0, false);
    return 0;
}

/* A closing waits for 30 s, and so for longer than a suspension. */
static int open_with_slow_closings(void **state) {
    *state = open_world(PERIOD_MS, 0, true);
    return 0;
}

static int open_without_leases(void **state) {
    *state = open_world(0, 0, false);
    return 0;
}

static int open_with_retention(void **state) {
    struct sim_world *world = *state = open_world(0, 100, false);
    sim_suspensions_pass(world, PATIENCE_MS / 2);
    return world->nodes[VICTIM].disk.base.position > 0 ? 0 : 1;
}

static int close_world(void **state) {
    sim_world_close(*state);
    free(*state);
    return 0;
}

static void finish(struct sim_world *world) {
    sim_suspensions_finish(world);
    if (!world->failed) {
        sim_homes_judge(world, &world->nodes[0]);
    }
    assert_string_equal(world->failure, "");
}

#define AWAIT(world, condition)                          \
    for (int waited_ms = 0; !(condition); waited_ms++) { \
        assert_string_equal((world)->failure, "");       \
        assert_true(waited_ms < PATIENCE_MS);            \
        sim_suspensions_pass(world, 1);                  \
    }

static const struct sim_play_request *request(struct sim_world *world, uint32_t node, enum sim_play_kind kind) {
    const struct sim_play_request *sent = sim_play_send(world, node, kind, "a");
    AWAIT(world, sent->command == NULL)
    return sent;
}

static struct gs_head write_at(struct sim_world *world, uint32_t node, enum sim_play_kind kind) {
    const struct sim_play_request *sent = request(world, node, kind);
    assert_string_equal(sent->why, "");
    return sent->event;
}

static const struct sim_home_call *call(struct sim_world *world, uint32_t node, enum sim_home_kind kind) {
    const struct sim_home_call *made =
        sim_homes_call(world, &world->nodes[node], &(struct sim_home_call){.kind = kind, .count = 1}, 0);
    AWAIT(world, made->command == NULL)
    return made;
}

static struct gs_core *core_of(const struct sim_world *world, uint32_t node) {
    return world->nodes[node].core;
}

static bool stores(const struct sim_world *world, uint32_t node, const struct gs_head *event) {
    return sim_region_holds(world, node, &event->origin, event->seq);
}

/* It lasts until the next failure or recovery. */
static void drop_messages(struct sim_world *world, uint32_t from, uint32_t to) {
    sim_link_between(world, from, to)->cut[from > to] = true;
}

static void order(struct sim_world *world) {
    AWAIT(world, sim_suspensions_order(world, HEIR, VICTIM) == 0)
}

/* The victim has the home of the hero, and the rights of the purse. */
static void endow(struct sim_world *world) {
    (void)write_at(world, VICTIM, SIM_PLAY_LEVEL_UP);
    (void)write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
    assert_int_equal(call(world, VICTIM, SIM_HOME_SET)->outcome, SIM_HOME_WRITTEN);
    sim_suspensions_pass(world, SPREAD_MS);
}

static void test_an_isolated_region_is_fenced_and_lists_its_last_writes(void **state) {
    struct sim_world *world = *state;
    endow(world);
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    (void)write_at(world, VICTIM, SIM_PLAY_LEVEL_UP);
    (void)write_at(world, VICTIM, SIM_PLAY_SPEND);
    (void)write_at(world, VICTIM, SIM_PLAY_ALARM);
    assert_int_not_equal(request(world, VICTIM, SIM_PLAY_STORE)->outcome, SIM_PLAY_ACKNOWLEDGED);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_HELD));
    assert_int_equal(request(world, VICTIM, SIM_PLAY_LEVEL_UP)->outcome, SIM_PLAY_REJECTED);
    assert_int_equal(request(world, VICTIM, SIM_PLAY_SPEND)->outcome, SIM_PLAY_REJECTED);
    assert_int_not_equal(call(world, VICTIM, SIM_HOME_READ)->outcome, SIM_HOME_SAW);
    (void)write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
    sim_suspensions_pass(world, SPREAD_MS);
    (void)write_at(world, VOTER, SIM_PLAY_LEVEL_UP);
    (void)write_at(world, VOTER, SIM_PLAY_SPEND);
    finish(world);
    assert_int_equal(world->tally.checks[SIM_CHECK_LISTED].judged, 3);
    assert_int_equal(world->tally.checks[SIM_CHECK_MERGED].judged, 1);
}

/* The check `fence` validates each response, from before the failure until after the return. */
static void test_no_rejection_rests_on_a_home_that_the_heir_has(void **state) {
    static const enum sim_failure failures[] = {SIM_ISOLATED, SIM_DEAF, SIM_MUTE};
    struct sim_world *world = *state;
    sim_play_define_denial(world);
    for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++) {
        endow(world);
        assert_int_equal(request(world, VICTIM, SIM_PLAY_DENY)->error, GS_EGUARD);
        sim_suspensions_fail(world, VICTIM, failures[i]);
        for (int ms = 0; ms < 2 * PATIENCE_MS; ms += SPREAD_MS) {
            (void)sim_play_send(world, VICTIM, SIM_PLAY_DENY, "a");
            sim_suspensions_pass(world, SPREAD_MS);
            if (ms / SPREAD_MS == 2 * PERIOD_MS / SPREAD_MS) {
                assert_string_equal(world->failure, "");
                assert_true(sim_suspensions_await(world, VICTIM, SIM_HELD));
                assert_int_equal(request(world, VOTER, SIM_PLAY_DENY)->error, GS_EGUARD);
                sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
            }
        }
    }
    finish(world);
}

static void test_a_commit_that_outlasts_the_lease_is_not_acknowledged(void **state) {
    struct sim_world *world = *state;
    endow(world);
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    world->nodes[VICTIM].slow_disk_ms = PERIOD_MS + 1000;
    assert_int_equal(request(world, VICTIM, SIM_PLAY_LEVEL_UP)->outcome, SIM_PLAY_UNCERTAIN);
    world->nodes[VICTIM].slow_disk_ms = 0;
    finish(world);
}

static void test_an_operator_waits_for_the_lease_even_after_restarts(void **state) {
    struct sim_world *world = *state;
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    for (uint32_t node = HEIR; node <= VOTER; node++) {
        sim_suspensions_fail(world, node, SIM_KILLED);
        sim_suspensions_recover(world, node, SIM_SAME_DISK);
    }
    order(world);
    assert_false(gs_peer_lease_is_fenced(core_of(world, VICTIM)));
    assert_true(sim_suspensions_await(world, VICTIM, SIM_HELD));
    assert_true(gs_peer_lease_is_fenced(core_of(world, VICTIM)));
    finish(world);
}

static void test_the_victim_and_a_voter_cannot_suspend_the_heir(void **state) {
    struct sim_world *world = *state;
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    order(world);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_HELD));
    sim_suspensions_fail(world, HEIR, SIM_ISOLATED);
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    sim_suspensions_pass(world, SILENT_MS);
    assert_int_equal(sim_suspensions_order(world, VOTER, HEIR), GS_ESUSPEND);
    assert_int_equal(sim_suspensions_order(world, VICTIM, HEIR), 0); /* it has not received the hold */
    assert_false(sim_suspensions_await(world, HEIR, SIM_HELD));
    finish(world);
}

static void test_a_voter_grants_no_lease(void **state) {
    struct sim_world *world = *state;
    endow(world);
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    order(world);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_HELD));
    sim_suspensions_fail(world, HEIR, SIM_ISOLATED);
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    sim_suspensions_pass(world, SILENT_MS);
    assert_false(gs_suspension_holds(core_of(world, VICTIM), &world->nodes[VICTIM].keys.public_key));
    assert_int_equal(request(world, VICTIM, SIM_PLAY_LEVEL_UP)->outcome, SIM_PLAY_REJECTED);
    finish(world);
}

static void test_a_fenced_home_does_not_confirm_the_newest_state(void **state) {
    struct sim_world *world = *state;
    const gs_origin life = gs_core_origin(core_of(world, VICTIM));
    endow(world);
    sim_suspensions_fail(world, VICTIM, SIM_DEAF);
    order(world);
    AWAIT(world, gs_closing_find(core_of(world, HEIR), &life) != NULL)
    drop_messages(world, HEIR, VOTER);
    sim_suspensions_pass(world, 20);
    assert_int_equal(call(world, HEIR, SIM_HOME_SET)->outcome, SIM_HOME_WRITTEN);
    sim_suspensions_pass(world, 1);
    sim_link_between(world, VOTER, VICTIM)->cut[0] = false;
    assert_int_not_equal(call(world, VOTER, SIM_HOME_READ)->outcome, SIM_HOME_SAW);
    finish(world);
}

/* The closing of the proposer then needs the victim's vote, which depends on those events. */
static void test_a_proposer_loses_events_that_only_the_victim_has(void **state) {
    struct sim_world *world = *state;
    const gs_origin life = gs_core_origin(core_of(world, HEIR));
    sim_suspensions_fail(world, VICTIM, SIM_MUTE);
    sim_suspensions_pass(world, SILENT_MS);
    order(world);
    AWAIT(world, gs_suspensions_open_count(core_of(world, VOTER)) > 0)
    drop_messages(world, HEIR, VOTER);
    drop_messages(world, VOTER, HEIR);
    sim_suspensions_pass(world, 20);
    const struct gs_head last = write_at(world, HEIR, SIM_PLAY_DEPOSIT);
    AWAIT(world, stores(world, VICTIM, &last))
    sim_suspensions_fail(world, HEIR, SIM_KILLED);
    sim_suspensions_recover(world, HEIR, SIM_EMPTY_DISK);
    AWAIT(world, gs_closing_begun(core_of(world, VOTER), &life))
    assert_false(stores(world, VOTER, &last));
    finish(world);
}

/* The victim's next incarnation continues events that the members no longer accept. */
static void test_the_next_driver_completes_a_closing(void **state) {
    struct sim_world *world = *state;
    const gs_origin life = gs_core_origin(core_of(world, VICTIM));
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    (void)write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
    order(world);
    AWAIT(world, gs_closing_begun(core_of(world, VOTER), &life))
    sim_suspensions_fail(world, HEIR, SIM_KILLED);
    sim_suspensions_recover(world, HEIR, SIM_EMPTY_DISK);
    AWAIT(world, gs_closing_begun(core_of(world, HEIR), &life))
    finish(world);
    assert_int_equal(world->tally.checks[SIM_CHECK_MERGED].judged, 1);
}

/* The voter closes its lost incarnation without the victim, which has more of it. */
static void test_a_suspended_region_adds_nothing_to_a_closing(void **state) {
    struct sim_world *world = *state;
    const gs_origin life = gs_core_origin(core_of(world, VOTER));
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    order(world);
    sim_suspensions_pass(world, SPREAD_MS);
    sim_suspensions_fail(world, HEIR, SIM_ISOLATED);
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    sim_suspensions_pass(world, 2 * (uint64_t)SILENT_MS);
    const struct gs_head last = write_at(world, VOTER, SIM_PLAY_DEPOSIT);
    AWAIT(world, stores(world, VICTIM, &last))
    (void)write_at(world, VICTIM, SIM_PLAY_REWARD);
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    sim_suspensions_fail(world, VOTER, SIM_KILLED);
    sim_suspensions_recover(world, HEIR, SIM_SAME_DISK);
    sim_suspensions_recover(world, VOTER, SIM_EMPTY_DISK);
    AWAIT(world, core_of(world, VOTER) != NULL && gs_closing_find(core_of(world, VOTER), &life) != NULL)
    sim_suspensions_fail(world, VOTER, SIM_ISOLATED);
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    sim_suspensions_pass(world, 2 * (uint64_t)SILENT_MS);
    assert_false(stores(world, HEIR, &last));
    finish(world);
}

static void test_a_voter_without_its_disk_confirms_no_lost_write(void **state) {
    struct sim_world *world = *state;
    endow(world);
    world->play->wait_ms = PATIENCE_MS / 2;
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    const struct sim_play_request *sent = sim_play_send(world, VICTIM, SIM_PLAY_STORE, "a");
    order(world);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_CLOSED));
    sim_suspensions_fail(world, HEIR, SIM_ISOLATED);
    sim_suspensions_fail(world, VOTER, SIM_KILLED);
    sim_suspensions_recover(world, VOTER, SIM_EMPTY_DISK);
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    AWAIT(world, sent->command == NULL)
    assert_int_equal(sent->outcome, SIM_PLAY_UNCERTAIN);
    finish(world);
}

static void test_a_closing_discards_a_batch_from_the_future(void **state) {
    struct sim_world *world = *state;
    sim_suspensions_fail(world, HEIR, SIM_ISOLATED); /* one peer cannot outvote a clock */
    sim_suspensions_fail(world, VICTIM, SIM_KILLED);
    world->nodes[VICTIM].clock_offset_ms += 3600000;
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    sim_suspensions_pass(world, SILENT_MS);
    (void)write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
    AWAIT(world, core_of(world, VOTER)->stats.held > 0)
    sim_suspensions_fail(world, VICTIM, SIM_KILLED);
    sim_suspensions_recover(world, HEIR, SIM_SAME_DISK);
    order(world);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_CLOSED));
    world->nodes[VICTIM].clock_offset_ms -= 3600000;
    sim_suspensions_pass(world, SPREAD_MS);
    assert_int_equal(core_of(world, VOTER)->stats.held, 0);
    finish(world);
}

/* The victim cuts its log before it has stored the events on which the closing depends. */
static void test_a_region_is_ready_only_after_it_has_caught_up(void **state) {
    struct sim_world *world = *state;
    const gs_origin life = gs_core_origin(core_of(world, VICTIM));
    struct gs_head last = {0};
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    (void)write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
    order(world);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_CLOSED));
    for (int i = 0; i < 40; i++) {
        last = write_at(world, HEIR, SIM_PLAY_DEPOSIT);
    }
    world->nodes[VICTIM].slow_disk_ms = 30;
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    AWAIT(world, core_of(world, VICTIM) == NULL)
    AWAIT(world, core_of(world, VICTIM) != NULL)
    assert_int_equal(core_of(world, VICTIM)->stats.held, 0); /* the catch-up skips an origin that is in quarantine */
    AWAIT(world, core_of(world, VICTIM) != NULL && gs_closing_find(core_of(world, VICTIM), &life) != NULL &&
                     !gs_core_is_catching_up(core_of(world, VICTIM)))
    assert_true(stores(world, VICTIM, &last));
    finish(world);
}

/* The heir may have applied a retry of the write, which the victim can know only after its readmission. */
static void test_an_interrupted_second_return_writes_nothing_again(void **state) {
    struct sim_world *world = *state;
    for (int episode = 0; episode < 2; episode++) {
        AWAIT(world, gs_suspensions_open_count(core_of(world, HEIR)) == 0 && core_of(world, VICTIM) != NULL &&
                         gs_suspensions_open_count(core_of(world, VICTIM)) == 0)
        sim_suspensions_pass(world, SILENT_MS);
        sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
        (void)write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
        order(world);
        AWAIT(world, gs_closing_find(core_of(world, HEIR), &core_of(world, VICTIM)->origins.self->origin) != NULL)
        world->nodes[VICTIM].slow_disk_ms = 30;
        sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
        AWAIT(world, core_of(world, VICTIM) == NULL)
    }
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    AWAIT(world, core_of(world, VICTIM) != NULL && core_of(world, VICTIM)->origins.self != NULL)
    const gs_origin returned = gs_core_origin(core_of(world, VICTIM));
    sim_suspensions_pass(world, PATIENCE_MS);
    assert_true(gs_origin_equal(&returned, &core_of(world, VICTIM)->origins.self->origin));
    assert_int_equal(gs_suspensions_held_count(core_of(world, VICTIM)), 1);
    assert_int_equal(core_of(world, VICTIM)->import->untried, 1);
    finish(world);
}

/* The other peer has not yet reported that its log is truncated too. */
static void test_a_region_that_is_cut_off_during_its_merge_accepts_writes(void **state) {
    struct sim_world *world = *state;
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    (void)write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
    order(world);
    AWAIT(world, gs_closing_find(core_of(world, HEIR), &core_of(world, VICTIM)->origins.self->origin) != NULL)
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    AWAIT(world, core_of(world, VICTIM) != NULL && core_of(world, VICTIM)->merge->plan != NULL)
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    AWAIT(world, core_of(world, VICTIM)->merge->is_paused)
    const gs_origin paused = core_of(world, VICTIM)->origins.self->origin;
    sim_suspensions_pass(world, PATIENCE_MS);
    (void)write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
    assert_true(gs_origin_equal(&paused, &core_of(world, VICTIM)->origins.self->origin));
    assert_int_equal(core_of(world, VICTIM)->import->untried, 1);
    finish(world);
}

static int fail_to_find(void *context, const struct gs_idempotency *key, uint64_t since_mono_ms, bool may_block,
                        struct gs_arena *arena, const struct gs_idempotency_entry **ret_entry) {
    (void)context, (void)key, (void)since_mono_ms, (void)may_block, (void)arena;
    *ret_entry = NULL;
    return GS_EIO;
}

static uint32_t fail_to_read(void *context, uint32_t count, struct gs_buffer *out) {
    (void)context, (void)count;
    out->failed = GS_EIO;
    return 0;
}

static const struct gs_key_files unreadable_keys = {.find = fail_to_find, .read_newest = fail_to_read};

static struct gs_core *return_without_keys(struct sim_world *world) {
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    (void)write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
    order(world);
    AWAIT(world, gs_closing_find(core_of(world, HEIR), &core_of(world, VICTIM)->origins.self->origin) != NULL)
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    AWAIT(world, core_of(world, VICTIM) != NULL && core_of(world, VICTIM)->merge->plan != NULL)
    struct gs_core *core = core_of(world, VICTIM);
    core->config.key_files = &unreadable_keys;
    sim_suspensions_pass(world, SILENT_MS);
    assert_int_equal(core->import->untried, 1);
    assert_true(core->merge->is_acknowledged);
    return core;
}

static void test_a_merge_waits_for_unreadable_keys(void **state) {
    struct sim_world *world = *state;
    struct gs_core *core = return_without_keys(world);
    core->config.key_files = NULL;
    AWAIT(world, !core->merge->is_pending)
    assert_int_equal(core->import->done, 1);
    finish(world);
}

static void test_a_write_whose_key_stays_unreadable_is_listed(void **state) {
    struct sim_world *world = *state;
    struct gs_core *core = return_without_keys(world);
    sim_suspensions_pass(world, UINT64_C(3) * PATIENCE_MS);
    AWAIT(world, !core->merge->is_pending)
    assert_int_equal(core->import->refused, 1);
}

static void test_a_snapshot_waits_for_unreadable_keys(void **state) {
    struct sim_world *world = *state;
    sim_suspensions_fail(world, VICTIM, SIM_KILLED);
    order(world);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_CLOSED));
    core_of(world, HEIR)->config.key_files = core_of(world, VOTER)->config.key_files = &unreadable_keys;
    sim_suspensions_recover(world, VICTIM, SIM_EMPTY_DISK);
    sim_suspensions_pass(world, PERIOD_MS);
    assert_true(gs_bootstrap_is_active(core_of(world, VICTIM)));
    core_of(world, HEIR)->config.key_files = core_of(world, VOTER)->config.key_files = NULL;
    finish(world);
}

static void test_a_snapshot_is_requested_again_after_its_sender_fails(void **state) {
    struct sim_world *world = *state;
    sim_suspensions_fail(world, VICTIM, SIM_KILLED);
    order(world);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_CLOSED));
    sim_link_between(world, VICTIM, VOTER)->slow_ms = 500;
    sim_link_between(world, VICTIM, HEIR)->slow_ms = 250;
    sim_suspensions_recover(world, VICTIM, SIM_EMPTY_DISK);
    AWAIT(world, gs_bootstrap_is_active(core_of(world, VICTIM)))
    sim_suspensions_fail(world, HEIR, SIM_KILLED);
    AWAIT(world, !gs_bootstrap_is_active(core_of(world, VICTIM)))
    finish(world);
}

/* The victim stores states with unreplicated events, and retention goes on meanwhile. */
static void test_a_return_keeps_a_truncated_log(void **state) {
    struct sim_world *world = *state;
    const struct sim_disk *disk = &world->nodes[VICTIM].disk;
    endow(world);
    sim_suspensions_pass(world, SILENT_MS);
    endow(world);
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    (void)write_at(world, VICTIM, SIM_PLAY_LEVEL_UP);
    (void)write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
    const uint64_t written = disk->count;
    AWAIT(world, disk->keeps[disk->keep_count - 1]->low >= written)
    sim_suspensions_pass(world, SILENT_MS);
    order(world);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_CLOSED));
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    finish(world);
    assert_int_equal(world->rewound, 1);
    assert_int_equal(world->aside, 0);
}

/* The simulator retires the last node, which need not be the suspended one. */
static void retire_last(struct sim_world *world, uint32_t node) {
    sim_order_retirement(world, &world->nodes[node]);
    AWAIT(world, world->retired)
}

static void test_a_suspended_region_is_retired(void **state) {
    struct sim_world *world = *state;
    endow(world);
    sim_suspensions_fail(world, VICTIM, SIM_KILLED);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_CLOSED));
    retire_last(world, VOTER);
    AWAIT(world, gs_suspensions_open_count(core_of(world, VOTER)) == 0)
    (void)write_at(world, VOTER, SIM_PLAY_LEVEL_UP);
    (void)write_at(world, HEIR, SIM_PLAY_SPEND);
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    AWAIT(world, core_of(world, VICTIM) != NULL && core_of(world, VICTIM)->mode.retired)
    finish(world);
}

/* Node 1 is suspended, and node 2 is lost for good `delay_ms` after the given stage of that. */
static void lose_for_good(struct sim_world *world, uint32_t proposer, enum sim_stage stage, uint64_t delay_ms) {
    (void)write_at(world, 1, SIM_PLAY_LEVEL_UP);
    (void)write_at(world, 1, SIM_PLAY_DEPOSIT);
    sim_suspensions_pass(world, SPREAD_MS);
    sim_suspensions_fail(world, 1, SIM_ISOLATED);
    (void)write_at(world, 1, SIM_PLAY_LEVEL_UP);
    AWAIT(world, sim_suspensions_order(world, proposer, 1) == 0)
    assert_true(sim_suspensions_await(world, 1, stage));
    sim_suspensions_pass(world, delay_ms);
    sim_suspensions_fail(world, 2, SIM_KILLED);
    retire_last(world, 0);
    sim_suspensions_recover(world, 1, SIM_SAME_DISK);
    finish(world);
    (void)write_at(world, 1, SIM_PLAY_LEVEL_UP);
    (void)write_at(world, 1, SIM_PLAY_SPEND);
}

static void test_the_proposer_or_the_voter_is_retired_at_each_stage(void **state) {
    for (uint32_t proposer = 0; proposer < NODES; proposer += 2) {
        for (enum sim_stage stage = SIM_PROPOSED; stage < SIM_STAGES; stage++) {
            for (uint64_t delay_ms = 0; delay_ms <= 8; delay_ms += 4) {
                (void)close_world(state);
                (void)open_with_leases(state);
                lose_for_good(*state, proposer, stage, delay_ms);
            }
        }
    }
}

static void replace_disk(struct sim_world *world, uint32_t node) {
    sim_suspensions_fail(world, node, SIM_KILLED);
    sim_suspensions_recover(world, node, SIM_EMPTY_DISK);
    sim_suspensions_pass(world, SILENT_MS);
}

static void await_closing(struct sim_world *world, const gs_origin *origin) {
    sim_suspensions_pass(world, PATIENCE_MS);
    AWAIT(world, gs_closing_find(core_of(world, HEIR), origin) != NULL)
    sim_suspensions_pass(world, SILENT_MS);
}

static bool needs_force(const struct sim_world *world, uint32_t node) {
    return gs_suspension_needs_force(core_of(world, node), &world->nodes[VICTIM].keys.public_key);
}

static void test_a_new_incarnation_votes_before_its_closing(void **state) {
    struct sim_world *world = *state;
    const gs_origin life = gs_core_origin(core_of(world, VOTER));
    (void)write_at(world, VOTER, SIM_PLAY_DEPOSIT);
    (void)write_at(world, VICTIM, SIM_PLAY_LEVEL_UP);
    sim_suspensions_pass(world, SPREAD_MS);
    replace_disk(world, VOTER);
    sim_suspensions_fail(world, VICTIM, SIM_KILLED);
    for (int ms = 0; !gs_suspension_holds(core_of(world, HEIR), &world->nodes[VICTIM].keys.public_key); ms++) {
        assert_true(ms < PATIENCE_MS);
        assert_false(gs_peer_lease_is_fenced(core_of(world, HEIR)));
        sim_suspensions_pass(world, 1);
    }
    assert_false(gs_closing_begun(core_of(world, HEIR), &life));
    await_closing(world, &life);
    (void)write_at(world, HEIR, SIM_PLAY_LEVEL_UP);
    (void)write_at(world, VOTER, SIM_PLAY_SPEND);
    finish(world);
}

/* The heir is cut off for less than the period, while the voter writes and loses its disk. */
static void test_an_operator_lets_a_new_incarnation_vote(void **state) {
    struct sim_world *world = *state;
    const gs_origin life = gs_core_origin(core_of(world, VOTER));
    (void)write_at(world, VOTER, SIM_PLAY_DEPOSIT);
    sim_suspensions_pass(world, SPREAD_MS);
    sim_suspensions_fail(world, HEIR, SIM_ISOLATED);
    const struct gs_head last = write_at(world, VOTER, SIM_PLAY_SPEND);
    AWAIT(world, stores(world, VICTIM, &last))
    sim_suspensions_fail(world, VICTIM, SIM_KILLED);
    sim_suspensions_recover(world, HEIR, SIM_SAME_DISK);
    replace_disk(world, VOTER);
    assert_false(sim_suspensions_await(world, VICTIM, SIM_HELD));
    assert_true(needs_force(world, VOTER) && !needs_force(world, HEIR));
    assert_int_equal(sim_suspensions_order(world, VOTER, VICTIM), GS_ESUSPEND);
    assert_int_equal(sim_suspensions_force(world, VOTER, VICTIM), 0);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_CLOSED));
    await_closing(world, &life);
    assert_true(gs_closing_find(core_of(world, HEIR), &life)->final < last.seq);
    (void)write_at(world, HEIR, SIM_PLAY_SPEND);
    finish(world);
    assert_false(stores(world, VICTIM, &last));
    assert_true(gs_import_listed_count(core_of(world, VICTIM)) > 0);
}

/* The two running regions have the same logs as in the previous scenario. */
static void test_a_lost_vote_is_not_cast_again(void **state) {
    struct sim_world *world = *state;
    sim_suspensions_fail(world, HEIR, SIM_ISOLATED);
    assert_true(sim_suspensions_await(world, HEIR, SIM_CLOSED));
    sim_suspensions_pass(world, SPREAD_MS);
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    sim_suspensions_fail(world, VOTER, SIM_KILLED);
    sim_suspensions_recover(world, HEIR, SIM_SAME_DISK);
    replace_disk(world, VOTER);
    (void)sim_suspensions_order(world, HEIR, VICTIM);
    sim_suspensions_pass(world, 2 * (uint64_t)PATIENCE_MS);
    assert_false(sim_suspensions_await(world, VICTIM, SIM_HELD));
    assert_true(gs_peer_lease_is_fenced(core_of(world, HEIR)));
    assert_true(needs_force(world, VOTER));
}

/* The hold waits for the victim's lease, because the heir has restarted. */
static void test_the_vote_of_a_replaced_incarnation_does_not_count(void **state) {
    struct sim_world *world = *state;
    const gs_public_key *victim = &world->nodes[VICTIM].keys.public_key;
    sim_suspensions_fail(world, VICTIM, SIM_KILLED);
    sim_suspensions_pass(world, SILENT_MS);
    sim_suspensions_fail(world, HEIR, SIM_KILLED);
    sim_suspensions_recover(world, HEIR, SIM_SAME_DISK);
    order(world);
    AWAIT(world, gs_suspension_excludes(core_of(world, VOTER), victim))
    sim_suspensions_pass(world, 20);
    sim_suspensions_fail(world, VOTER, SIM_KILLED);
    sim_suspensions_recover(world, VOTER, SIM_EMPTY_DISK);
    AWAIT(world, core_of(world, VOTER) != NULL && gs_writer_may(core_of(world, VOTER), GS_WRITER_SUSPENSIONS))
    (void)write_at(world, VOTER, SIM_PLAY_DEPOSIT);
    assert_false(gs_suspension_holds(core_of(world, HEIR), victim));
    assert_false(sim_suspensions_await(world, VICTIM, SIM_HELD));
    finish(world);
}

/* The first suspension can neither hold nor end before the closing of its driver. */
static void test_a_proposer_is_replaced_before_the_hold(void **state) {
    struct sim_world *world = *state;
    const gs_origin life = gs_core_origin(core_of(world, HEIR));
    endow(world);
    sim_suspensions_fail(world, VICTIM, SIM_KILLED);
    order(world);
    AWAIT(world, gs_suspensions_open_count(core_of(world, VOTER)) > 0)
    replace_disk(world, HEIR);
    assert_false(sim_suspensions_await(world, VICTIM, SIM_HELD));
    assert_int_equal(sim_suspensions_force(world, HEIR, VICTIM), 0);
    assert_true(sim_suspensions_await(world, VICTIM, SIM_CLOSED));
    await_closing(world, &life);
    (void)write_at(world, VOTER, SIM_PLAY_LEVEL_UP);
    finish(world);
}

/* GS_FENCE_AFTER. The checks `stopped` and `spared` apply throughout. */

/* Each of the victim's purchases must succeed. */
static void sell_for(struct sim_world *world, uint64_t ms) {
    for (const uint64_t end_ms = world->now_ms + ms; world->now_ms < end_ms; sim_suspensions_pass(world, SPREAD_MS)) {
        (void)write_at(world, VICTIM, SIM_PLAY_LEVEL_UP);
    }
    assert_string_equal(world->failure, "");
}

static void assert_stopped(struct sim_world *world) {
    assert_int_equal(request(world, VICTIM, SIM_PLAY_LEVEL_UP)->error, GS_EDRAINING);
    assert_int_equal(request(world, VICTIM, SIM_PLAY_SPEND)->error, GS_EDRAINING);
    assert_true(gs_peer_lease_is_held(core_of(world, VICTIM)));
}

static void test_a_cut_stops_sales_long_before_the_lease_expires(void **state) {
    static const enum sim_failure failures[] = {SIM_ISOLATED, SIM_SILENCED, SIM_DEAF, SIM_MUTE};
    struct sim_world *world = *state;
    endow(world);
    for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++) {
        sim_suspensions_fail(world, VICTIM, failures[i]);
        sell_for(world, FENCE_MS - 600);
        sim_suspensions_pass(world, 700);
        assert_stopped(world);
        assert_int_equal(gs_writer_obstacles(core_of(world, VICTIM), GS_WRITER_TIMERS), GS_OBSTACLE_FENCED);
        assert_int_equal(call(world, VICTIM, SIM_HOME_READ)->outcome, SIM_HOME_SAW);
        (void)write_at(world, VICTIM, SIM_PLAY_DEPOSIT);
        sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
        AWAIT(world, !gs_peer_lease_is_fenced(core_of(world, VICTIM)))
        sell_for(world, 2000);
    }
    finish(world);
    assert_int_equal(gs_suspensions_held_count(core_of(world, HEIR)), 0);
}

static void test_a_write_that_was_accepted_before_the_stop_is_acknowledged(void **state) {
    struct sim_world *world = *state;
    endow(world);
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    sim_suspensions_pass(world, FENCE_MS - 1000);
    world->nodes[VICTIM].slow_disk_ms = 2000;
    assert_int_equal(request(world, VICTIM, SIM_PLAY_LEVEL_UP)->outcome, SIM_PLAY_ACKNOWLEDGED);
    world->nodes[VICTIM].slow_disk_ms = 0;
    assert_stopped(world);
    finish(world);
}

static void test_one_failed_link_or_takeover_stops_nobody(void **state) {
    struct sim_world *world = *state;
    endow(world);
    sim_suspensions_fail(world, VICTIM, SIM_HALF_CUT);
    sell_for(world, 3 * FENCE_MS);
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    sim_suspensions_fail(world, VOTER, SIM_FROZEN); /* until its standby notices */
    sell_for(world, 2 * FENCE_MS);
    sim_suspensions_recover(world, VOTER, SIM_SAME_DISK);
    sim_standby_take_over(world, &world->nodes[VOTER]);
    sell_for(world, 2 * FENCE_MS);
    finish(world);
}

static void test_peers_without_stores_stop_nobody_but_absent_ones_do(void **state) {
    struct sim_world *world = *state;
    endow(world);
    world->nodes[HEIR].slow_disk_ms = 2 * FENCE_MS;
    sim_suspensions_fail(world, VOTER, SIM_STORELESS);
    sell_for(world, 3 * FENCE_MS);
    world->nodes[HEIR].slow_disk_ms = 0;
    sim_suspensions_fail(world, HEIR, SIM_KILLED);
    sell_for(world, FENCE_MS + 1000);
    sim_suspensions_fail(world, VOTER, SIM_KILLED);
    sim_suspensions_pass(world, FENCE_MS + 100);
    assert_stopped(world);
    finish(world);
}

/* The second increase leaves a gap of more than the period between two responses. */
static void test_congested_links_stop_nobody(void **state) {
    static const uint32_t delays_ms[] = {1200, 1200 + FENCE_MS + 100, 0};
    struct sim_world *world = *state;
    endow(world);
    for (size_t i = 0; i < sizeof delays_ms / sizeof delays_ms[0]; i++) {
        sim_link_between(world, VICTIM, HEIR)->slow_ms = sim_link_between(world, VICTIM, VOTER)->slow_ms = delays_ms[i];
        sell_for(world, 2 * FENCE_MS);
    }
    finish(world);
}

static void test_a_stalled_link_does_not_delay_the_next_stop(void **state) {
    struct sim_world *world = *state;
    endow(world);
    sim_link_between(world, VICTIM, HEIR)->slow_ms = FENCE_MS - 600;
    sim_suspensions_pass(world, 600);
    sim_link_between(world, VICTIM, HEIR)->slow_ms = 0;
    sim_suspensions_pass(world, FENCE_MS - 600);
    sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
    sim_suspensions_pass(world, FENCE_MS + 500);
    assert_int_equal(request(world, VICTIM, SIM_PLAY_LEVEL_UP)->error, GS_EDRAINING);
    finish(world);
}

/* The request precedes the messages that have waited in the sockets. */
static void test_a_stall_of_the_region_itself_is_no_cut(void **state) {
    struct sim_world *world = *state;
    endow(world);
    sim_suspensions_fail(world, VICTIM, SIM_FROZEN);
    sim_suspensions_pass(world, 2 * FENCE_MS);
    sim_suspensions_recover(world, VICTIM, SIM_SAME_DISK);
    sell_for(world, FENCE_MS);
    finish(world);
}

/* With four regions, the others can readmit the suspended one without the victim, and then suspend the victim. */
static void test_a_region_that_nobody_can_suspend_does_not_stop(void **state) {
    static const struct {
        uint32_t nodes, period_ms;
        bool suspends_voter, stops;
    } cases[] = {{3, 0, false, false}, {3, 10000, true, false}, {4, 10000, true, true}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct sim_world *world = *state = open_early_fences(cases[i].nodes, cases[i].period_ms);
        endow(world);
        if (cases[i].suspends_voter) {
            sim_suspensions_fail(world, VOTER, SIM_KILLED);
            assert_true(sim_suspensions_await(world, VOTER, SIM_CLOSED));
            sim_suspensions_pass(world, SPREAD_MS);
        }
        sim_suspensions_fail(world, VICTIM, SIM_ISOLATED);
        sim_suspensions_pass(world, 2 * FENCE_MS);
        assert_int_equal(request(world, VICTIM, SIM_PLAY_LEVEL_UP)->error, cases[i].stops ? GS_EDRAINING : 0);
        finish(world);
        (void)close_world(state);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
#define WITH_LEASES(test) cmocka_unit_test_setup_teardown(test, open_with_leases, close_world)
#define WITH_RETENTION(test) cmocka_unit_test_setup_teardown(test, open_with_retention, close_world)
#define WITH_SLOW_CLOSINGS(test) cmocka_unit_test_setup_teardown(test, open_with_slow_closings, close_world)
#define AS_IN_PRODUCTION(test) cmocka_unit_test_setup_teardown(test, open_as_in_production, close_world)
#define BY_HAND(test) cmocka_unit_test_setup_teardown(test, open_without_leases, close_world)
        WITH_LEASES(test_an_isolated_region_is_fenced_and_lists_its_last_writes),
        WITH_LEASES(test_a_commit_that_outlasts_the_lease_is_not_acknowledged),
        WITH_LEASES(test_an_operator_waits_for_the_lease_even_after_restarts),
        BY_HAND(test_the_victim_and_a_voter_cannot_suspend_the_heir),
        BY_HAND(test_an_interrupted_second_return_writes_nothing_again),
        BY_HAND(test_a_region_that_is_cut_off_during_its_merge_accepts_writes),
        BY_HAND(test_a_merge_waits_for_unreadable_keys),
        BY_HAND(test_a_write_whose_key_stays_unreadable_is_listed),
        WITH_RETENTION(test_a_snapshot_waits_for_unreadable_keys),
        WITH_LEASES(test_a_voter_grants_no_lease),
        WITH_LEASES(test_no_rejection_rests_on_a_home_that_the_heir_has),
        WITH_LEASES(test_a_fenced_home_does_not_confirm_the_newest_state),
        BY_HAND(test_a_proposer_loses_events_that_only_the_victim_has),
        BY_HAND(test_the_next_driver_completes_a_closing),
        BY_HAND(test_a_suspended_region_adds_nothing_to_a_closing),
        WITH_RETENTION(test_a_suspended_region_adds_nothing_to_a_closing),
        WITH_LEASES(test_a_voter_without_its_disk_confirms_no_lost_write),
        WITH_RETENTION(test_a_return_keeps_a_truncated_log),
        WITH_RETENTION(test_a_snapshot_is_requested_again_after_its_sender_fails),
        WITH_LEASES(test_a_suspended_region_is_retired),
        WITH_LEASES(test_the_proposer_or_the_voter_is_retired_at_each_stage),
        WITH_SLOW_CLOSINGS(test_a_new_incarnation_votes_before_its_closing),
        WITH_SLOW_CLOSINGS(test_an_operator_lets_a_new_incarnation_vote),
        WITH_SLOW_CLOSINGS(test_a_lost_vote_is_not_cast_again),
        WITH_SLOW_CLOSINGS(test_the_vote_of_a_replaced_incarnation_does_not_count),
        WITH_SLOW_CLOSINGS(test_a_proposer_is_replaced_before_the_hold),
        BY_HAND(test_a_closing_discards_a_batch_from_the_future),
        BY_HAND(test_a_region_is_ready_only_after_it_has_caught_up),
        AS_IN_PRODUCTION(test_a_cut_stops_sales_long_before_the_lease_expires),
        AS_IN_PRODUCTION(test_a_write_that_was_accepted_before_the_stop_is_acknowledged),
        AS_IN_PRODUCTION(test_one_failed_link_or_takeover_stops_nobody),
        AS_IN_PRODUCTION(test_peers_without_stores_stop_nobody_but_absent_ones_do),
        AS_IN_PRODUCTION(test_congested_links_stop_nobody),
        AS_IN_PRODUCTION(test_a_stalled_link_does_not_delay_the_next_stop),
        AS_IN_PRODUCTION(test_a_stall_of_the_region_itself_is_no_cut),
        cmocka_unit_test(test_a_region_that_nobody_can_suspend_does_not_stop),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
