/* The records of failed draws (node/core/actions/draws.h), with a real Lua action in three regions. */
#include "node/base/secret_types.h"
#include "node/core/peers/forms.h"
#include "node/core/replica.h"
#include "node/model/commands/call.h"
#include "node/script/script.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/sessions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { NODES = 3, SPREAD_MS = 3000, PATIENCE_MS = 20000, ROLL_SIZE = 24 };

static const char source[] = "function run(ctx, args)\n"
                             "  local roll = ctx.random(1 << 50)\n"
                             "  print(roll)\n"
                             "  if args.fails then error('full') end\n"
                             "  ctx.change('" SIM_THING "', 'bag', {{op = 'set', path = '/prize', value = roll}})\n"
                             "end\n";

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static void await_response(struct sim_world *world, const struct gs_command *command) {
    for (int ms = 0; command->owner != NULL && ms < PATIENCE_MS; ms++) {
        sim_run(world, 1);
    }
    assert_string_equal(world->failure, "");
    assert_null(command->owner);
}

static struct gs_command *new_call(bool fails) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_action_call *call = gs_command_add_call(command);
    call->write.event_type = call->write.actor = text("open");
    call->player = text("pl_00000000000000000000000000000ada");
    call->args = sim_session_parse(&command->arena, fails ? "{'fails':true}" : "{}");
    return command;
}

/* Frees the call, and returns the number that its last run has drawn. */
static uint64_t finish(struct sim_world *world, struct gs_command *command, int error) {
    char roll[ROLL_SIZE] = "";
    await_response(world, command);
    assert_int_equal(command->error != 0 ? command->error : command->result.write.items[0].error, error);
    const struct gs_slice output = command->request.write.call->output;
    assert_in_range(output.length, 1, sizeof roll - 1);
    memcpy(roll, output.bytes, output.length);
    gs_command_free(command);
    return strtoull(roll, NULL, 10);
}

static uint64_t draw(struct sim_world *world, uint32_t node, bool fails) {
    const uint64_t roll = finish(world, sim_session_submit(world, node, new_call(fails)), fails ? GS_ECHECK : 0);
    sim_run(world, SPREAD_MS);
    return roll;
}

static void define_action(struct sim_world *world) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_buffer value = {0};
    gs_write_array(&value, 1);
    gs_write_map(&value, 1);
    gs_write_str(&value, "source", strlen("source"));
    gs_write_str(&value, source, strlen(source));
    const struct gs_slice field = text(GS_ACTION_MEMBER);
    const struct gs_op op = {.kind = GS_OP_SET, .path = {1, &field}, .value = sim_copy_value(&command->arena, &value)};
    const struct gs_write_change change = {
        .aggregate_type = text(GS_ACTION_TYPE), .aggregate_id = text("open"), .ops = &op, .op_count = 1};
    const struct gs_write write = {.event_type = field, .internal = true, .change_count = 1, .changes = &change};
    command->request.write.writes = &write;
    command->request.write.count = 1;
    await_response(world, sim_session_submit(world, 0, command));
    gs_command_free(command);
}

/* The home of the bag is node 0. */
static struct sim_world *open_world(bool is_cold) {
    struct sim_world *world = calloc(1, sizeof *world);
    sim_world_open(world, &(struct sim_plan){.seed = 1,
                                             .nodes = NODES,
                                             .delay_ms_max = 20,
                                             .disk_ms_max = 3,
                                             .scripts = &gs_script_calls,
                                             .homes = true,
                                             .rights = true,
                                             .cold = is_cold});
    world->healed = true;
    world->homes = calloc(1, sizeof *world->homes);
    world->homes->scripted = true;
    sim_run(world, 7000);
    sim_sessions_set_schema(world, 0, "{'writes':'home'}");
    sim_run(world, 7000);
    define_action(world);
    assert_int_equal(sim_session_write(world, 0, "bag", "[{'op':'set','path':'/prize','value':0}]"), 0);
    for (uint32_t i = 0; is_cold && i < NODES; i++) {
        gs_core_set_room(world->nodes[i].core, 0, 0);
    }
    sim_run(world, SPREAD_MS);
    return world;
}

static int open_warm(void **state) {
    *state = open_world(false);
    return 0;
}

static int open_cold(void **state) {
    *state = open_world(true);
    return 0;
}

static int close_world(void **state) {
    sim_sessions_close(*state);
    return 0;
}

static uint64_t count_own_events(const struct sim_world *world, uint32_t node) {
    const struct gs_core *core = world->nodes[node].core;
    return gs_vector_seq(&core->origins.applied, &core->origins.self->origin);
}

static void test_a_failed_draw_is_the_same_everywhere_until_it_is_spent(void **state) {
    struct sim_world *world = *state;
    uint64_t spent = 0;
    for (uint32_t first = 0; first < NODES; first++) {
        const uint64_t roll = draw(world, first, true);
        assert_int_not_equal(roll, spent);
        sim_sessions_restart(world, first);
        sim_run(world, PATIENCE_MS);
        for (uint32_t i = 0; i < NODES; i++) {
            assert_int_equal(draw(world, i, true), roll);
        }
        spent = draw(world, (first + 1) % NODES, false);
        assert_int_equal(spent, roll);
    }
    sim_sessions_settle(world);
}

static void test_a_draw_is_spent_once_in_a_race_for_a_home(void **state) {
    struct sim_world *world = *state;
    const uint64_t roll = draw(world, 0, true);
    struct gs_command *calls[NODES];
    uint32_t same = 0;
    for (uint32_t i = 0; i < NODES; i++) {
        calls[i] = sim_session_submit(world, i, new_call(false));
    }
    for (uint32_t i = 0; i < NODES; i++) {
        same += finish(world, calls[i], 0) == roll ? 1 : 0;
    }
    assert_int_equal(same, 1);
}

static void test_a_deadline_during_a_wait_gives_no_reroll(void **state) {
    struct sim_world *world = *state;
    struct gs_command *command = new_call(false);
    world->nodes[0].slow_disk_ms = 1500; /* delays the transfer of the home */
    command->deadline_mono_ms = world->nodes[1].core->mono_ms + 900;
    const uint64_t roll = finish(world, sim_session_submit(world, 1, command), GS_EOVERLOADED);
    world->nodes[0].slow_disk_ms = 0;
    sim_sessions_settle(world);
    assert_int_equal(draw(world, 2, false), roll);
}

/* This is the case while a region still runs the previous release. */
static void test_a_node_that_may_not_write_the_record_holds_it(void **state) {
    struct sim_world *world = *state;
    struct gs_core *core = world->nodes[0].core;
    const uint32_t level = core->config.reads;
    const uint64_t events = count_own_events(world, 0);
    core->config.reads = GS_FORM_OLDEST_PEER;
    const uint64_t roll = finish(world, sim_session_submit(world, 0, new_call(true)), GS_ECHECK);
    assert_int_equal(finish(world, sim_session_submit(world, 0, new_call(true)), GS_ECHECK), roll);
    assert_int_equal(count_own_events(world, 0), events);
    core->config.reads = level;
    assert_int_equal(draw(world, 0, false), roll);
    sim_sessions_settle(world);
    assert_int_not_equal(draw(world, 0, false), roll);
}

#define WARM_AND_COLD(test)                                        \
    cmocka_unit_test_setup_teardown(test, open_warm, close_world), \
        cmocka_unit_test_setup_teardown(test, open_cold, close_world)

int main(void) {
    const struct CMUnitTest tests[] = {
        WARM_AND_COLD(test_a_failed_draw_is_the_same_everywhere_until_it_is_spent),
        WARM_AND_COLD(test_a_draw_is_spent_once_in_a_race_for_a_home),
        WARM_AND_COLD(test_a_deadline_during_a_wait_gives_no_reroll),
        WARM_AND_COLD(test_a_node_that_may_not_write_the_record_holds_it),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
