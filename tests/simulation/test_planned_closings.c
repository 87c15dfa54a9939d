/* After a planned step, an origin is closed without the delays of a failure, which are 30 s and 5 s in these runs. */
#include "node/core/closing/closing.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/script/script.h"
#include "tests/simulation/chain_trust.h"
#include "tests/simulation/suspension_play.h"
#include "tests/simulation/suspensions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>
#include <sodium.h>

enum { HEIR, OTHER, ENDING, NODES };
enum { AT_ONCE_MS = 3000, WAITING_MS = 20000 };

struct scene {
    struct sim_world world;
    struct sim_trust_file trust;
    gs_origin origin; /* the first one of ENDING, which has the hero's home and the purse's rights */
};

static void pass(struct scene *scene, uint64_t ms) {
    sim_suspensions_pass(&scene->world, ms);
    assert_string_equal(scene->world.failure, "");
}

static void write_at(struct scene *scene, uint32_t node, enum sim_play_kind kind) {
    const struct sim_play_request *sent = sim_play_send(&scene->world, node, kind, "a");
    while (sent->command != NULL) {
        pass(scene, 1);
    }
    assert_string_equal(sent->why, "");
    assert_int_equal(sent->outcome, SIM_PLAY_ACKNOWLEDGED);
}

static int open_scene(void **state) {
    const struct sim_plan plan = {.seed = 1,
                                  .nodes = NODES,
                                  .delay_ms_max = 5,
                                  .disk_ms_max = 2,
                                  .suspensions = true,
                                  .homes = true,
                                  .rights = true,
                                  .catches_up = true,
                                  .has_default_delays = true,
                                  .tells = getenv("SIM_DUMP") != NULL,
                                  .scripts = &gs_script_calls};
    struct scene *scene = *state = calloc(1, sizeof *scene);
    assert_non_null(scene);
    sim_world_open(&scene->world, &plan);
    sim_suspensions_begin(&scene->world);
    write_at(scene, ENDING, SIM_PLAY_LEVEL_UP);
    write_at(scene, ENDING, SIM_PLAY_DEPOSIT);
    scene->origin = gs_core_origin(scene->world.nodes[ENDING].core);
    pass(scene, 300);
    return 0;
}

static int close_scene(void **state) {
    struct scene *scene = *state;
    sim_world_close(&scene->world);
    sim_trust_file_close(&scene->trust);
    free(scene);
    return 0;
}

static void rotate(struct scene *scene, enum sim_failure stop) {
    struct sim_world *world = &scene->world;
    struct gs_key_pair keys;
    for (uint32_t i = 0; i <= NODES; i++) {
        sim_trust_file_add(&scene->trust, i < NODES ? i : ENDING, i < NODES ? NULL : &world->nodes[ENDING].keys, &keys);
    }
    for (uint32_t i = 0; i < NODES; i++) {
        sim_trust_file_install(world, &scene->trust, &world->nodes[i]);
    }
    sim_suspensions_fail(world, ENDING, stop);
    world->nodes[ENDING].keys = keys;
    world->nodes[ENDING].goes_on = false;
    sim_suspensions_recover(world, ENDING, SIM_SAME_DISK);
}

static void expect_heir_at_once(struct scene *scene, uint32_t node) {
    pass(scene, AT_ONCE_MS);
    assert_non_null(gs_closing_find(scene->world.nodes[OTHER].core, &scene->origin));
    write_at(scene, node, SIM_PLAY_LEVEL_UP);
    write_at(scene, node, SIM_PLAY_SPEND);
}

static void expect_wait(struct scene *scene, uint32_t node) {
    pass(scene, WAITING_MS);
    assert_false(gs_closing_begun(scene->world.nodes[node].core, &scene->origin));
    pass(scene, WAITING_MS);
    assert_true(gs_closing_begun(scene->world.nodes[node].core, &scene->origin));
}

static void test_a_rotation_after_an_orderly_stop(void **state) {
    rotate(*state, SIM_STOPPED);
    expect_heir_at_once(*state, ENDING);
}

static void test_a_rotation_after_a_crash_waits(void **state) {
    rotate(*state, SIM_KILLED);
    expect_wait(*state, ENDING);
}

static void test_an_earlier_orderly_stop_does_not_count(void **state) {
    struct scene *scene = *state;
    sim_suspensions_fail(&scene->world, ENDING, SIM_STOPPED);
    sim_suspensions_recover(&scene->world, ENDING, SIM_SAME_DISK);
    pass(scene, AT_ONCE_MS);
    rotate(scene, SIM_KILLED);
    expect_wait(scene, ENDING);
}

static void test_a_rotation_waits_while_a_member_is_unreachable(void **state) {
    struct scene *scene = *state;
    sim_suspensions_fail(&scene->world, OTHER, SIM_ISOLATED);
    rotate(scene, SIM_STOPPED);
    expect_wait(scene, ENDING);
}

/* The region has been idle for longer than a closing waits. */
static void test_the_retirement_of_a_running_region(void **state) {
    struct scene *scene = *state;
    pass(scene, UINT64_C(3) * WAITING_MS);
    scene->world.plan.retires = true;
    sim_order_retirement(&scene->world, &scene->world.nodes[HEIR]);
    const struct sim_play_request *last = sim_play_send(&scene->world, ENDING, SIM_PLAY_DEPOSIT, "a");
    expect_heir_at_once(scene, HEIR);
    assert_int_equal(last->outcome, SIM_PLAY_ACKNOWLEDGED);
    assert_true(gs_closing_find(scene->world.nodes[HEIR].core, &scene->origin)->final >= last->event.seq);
}

static void test_the_retirement_of_a_stopped_region(void **state) {
    struct scene *scene = *state;
    sim_suspensions_fail(&scene->world, ENDING, SIM_STOPPED);
    sim_order_retirement(&scene->world, &scene->world.nodes[HEIR]);
    expect_heir_at_once(scene, HEIR);
}

static void test_the_retirement_of_a_silent_region_waits(void **state) {
    struct scene *scene = *state;
    sim_suspensions_fail(&scene->world, ENDING, SIM_SILENCED);
    sim_order_retirement(&scene->world, &scene->world.nodes[HEIR]);
    expect_wait(scene, HEIR);
}

int main(void) {
    const struct CMUnitTest tests[] = {
#define SCENE(test) cmocka_unit_test_setup_teardown(test, open_scene, close_scene)
        SCENE(test_a_rotation_after_an_orderly_stop),        SCENE(test_a_rotation_after_a_crash_waits),
        SCENE(test_an_earlier_orderly_stop_does_not_count),  SCENE(test_a_rotation_waits_while_a_member_is_unreachable),
        SCENE(test_the_retirement_of_a_running_region),      SCENE(test_the_retirement_of_a_stopped_region),
        SCENE(test_the_retirement_of_a_silent_region_waits),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
