#include "tests/simulation/sessions.h"

#include "node/core/check.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/options.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { MEET_MS = 7000, ANSWER_MS = 20000, SETTLE_MS = 30000 };

static const struct gs_slice type = {(const uint8_t *)SIM_THING, sizeof SIM_THING - 1};

static void await_ready(struct sim_world *world, uint32_t index) {
    const struct sim_node *node = &world->nodes[index];
    for (int ms = 0; ms < ANSWER_MS && !world->failed && node->core != NULL && gs_core_is_catching_up(node->core);
         ms++) {
        sim_run(world, 1);
    }
}

static struct sim_plan make_plan(uint64_t seed, uint32_t nodes, bool cold) {
    return (struct sim_plan){
        .seed = seed, .nodes = nodes, .delay_ms_max = 3, .disk_ms_max = 3, .rights = true, .cold = cold};
}

static struct sim_world *open_world(const struct sim_plan *plan) {
    struct sim_world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    sim_world_open(world, plan);
    world->healed = true; /* every load succeeds */
    for (uint32_t i = 0; i < plan->nodes; i++) {
        world->nodes[i].clock_offset_ms = 5000; /* no clock goes back */
        if (plan->cold) {
            gs_core_set_room(world->nodes[i].core, 0, 0);
        }
    }
    for (uint32_t i = 0; i < plan->nodes; i++) { /* a region declares what it can read before its first write */
        await_ready(world, i);
        assert_int_equal(sim_session_write(world, i, "none", "[{'op':'unset','path':''}]"), 0);
    }
    sim_run(world, MEET_MS);
    return world;
}

struct sim_world *sim_sessions_open(uint64_t seed, uint32_t nodes, bool cold) {
    const struct sim_plan plan = make_plan(seed, nodes, cold);
    return open_world(&plan);
}

struct sim_world *sim_sessions_open_seeded(uint64_t seed, uint32_t nodes) {
    struct sim_plan plan = make_plan(seed, nodes, seed % 5 == 0);
    sim_options_add(&plan, SIM_OPTIONS_SHIPPED | SIM_OPTION_CLOSED);
    sim_options_print(&plan);
    return open_world(&plan);
}

void sim_sessions_close(struct sim_world *world) {
    assert_string_equal(world->failure, "");
    sim_world_close(world);
    free(world);
}

static void call(struct sim_world *world, uint32_t node, struct gs_command *command) {
    struct sim_call owner = {0};
    command->owner = &owner;
    world->asked = command;
    sim_node_step(world, &world->nodes[node], &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    for (int ms = 0; command->owner != NULL && !world->failed && ms < ANSWER_MS; ms++) {
        sim_run(world, 1);
    }
    assert_string_equal(world->failure, "");
    assert_null(command->owner);
    world->asked = NULL;
}

static void replace(char *text, char from, char to) {
    for (char *at = strchr(text, from); at != NULL; at = strchr(at, from)) {
        *at = to;
    }
}

struct gs_slice sim_session_parse(struct gs_arena *arena, const char *json) {
    struct gs_buffer value = {0};
    char *copy = gs_arena_copy(arena, json, strlen(json) + 1);
    replace(copy, '\'', '"');
    assert_int_equal(gs_json_parse(copy, strlen(copy), GS_VALUE_DEPTH_MAX, &value, NULL), 0);
    return sim_copy_value(arena, &value);
}

struct gs_command *sim_session_submit(struct sim_world *world, uint32_t node, struct gs_command *command) {
    command->owner = (void *)&world->asked;
    command->wait_ms = SIM_SESSION_WAIT_MS;
    command->waits_max = 4;
    sim_node_step(world, &world->nodes[node], &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    return command;
}

static int write_ops(struct sim_world *world, uint32_t node, const char *of, const char *id, const char *ops,
                     struct gs_precondition precondition) {
    const struct gs_slice name = gs_slice_make(of, strlen(of));
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write_change change = {.aggregate_type = name, .aggregate_id = gs_slice_make(id, strlen(id))};
    const struct gs_write write = {
        .event_type = name, .internal = gs_slice_is(name, GS_SCHEMA_TYPE), .change_count = 1, .changes = &change};
    struct gs_buffer value = {0};
    struct gs_op *parsed = NULL;
    char *text = gs_arena_copy(&command->arena, ops, strlen(ops) + 1);
    replace(text, '\'', '"');
    assert_int_equal(gs_json_parse(text, strlen(text), GS_VALUE_DEPTH_MAX, &value, NULL), 0);
    struct gs_slice array = gs_slice_make(value.bytes, value.length);
    assert_int_equal(gs_ops_parse(array, "", &command->arena, &parsed, &change.op_count, NULL), 0);
    change.ops = parsed;
    change.precondition = precondition;
    command->request.write.writes = &write;
    command->request.write.count = 1;
    command->wait_ms = SIM_SESSION_WAIT_MS;
    command->waits_max = 1;
    call(world, node, command);
    int error = command->error != 0 ? command->error : command->result.write.items[0].error;
    gs_command_free(command);
    gs_buffer_close(&value);
    return error;
}

int sim_session_write(struct sim_world *world, uint32_t node, const char *id, const char *ops) {
    return write_ops(world, node, SIM_THING, id, ops, (struct gs_precondition){0});
}

int sim_session_write_at(struct sim_world *world, uint32_t node, const char *id, uint64_t version, const char *ops) {
    return write_ops(world, node, SIM_THING, id, ops,
                     (struct gs_precondition){.has_version = true, .version = version});
}

void sim_sessions_set_schema(struct sim_world *world, uint32_t node, const char *schema) {
    char ops[SIM_SESSION_TEXT_MAX];
    (void)snprintf(ops, sizeof ops, "[{'op':'set','path':'/schema','value':[%s]}]", schema);
    assert_int_equal(write_ops(world, node, GS_SCHEMA_TYPE, SIM_THING, ops, (struct gs_precondition){0}), 0);
}

/* The member "state" of the view's document. */
static void copy_state(const struct gs_view *view, char ret_state[SIM_SESSION_TEXT_MAX]) {
    struct gs_buffer document = {0};
    struct gs_buffer json = {0};
    assert_int_equal(
        gs_json_parse((const char *)view->json.bytes, view->json.length, GS_VALUE_DEPTH_MAX, &document, NULL), 0);
    gs_json_write(gs_map_get(gs_slice_make(document.bytes, document.length), "state"), &json);
    assert_in_range(json.length, 1, SIM_SESSION_TEXT_MAX - 1);
    memcpy(ret_state, json.bytes, json.length);
    ret_state[json.length] = '\0';
    replace(ret_state, '"', '\'');
    gs_buffer_close(&json);
    gs_buffer_close(&document);
}

struct sim_session sim_session_read(struct sim_world *world, uint32_t node, const char *id) {
    const struct gs_read_key key = {.aggregate_type = type, .aggregate_id = gs_slice_make(id, strlen(id))};
    struct gs_command *command = gs_command_new(GS_COMMAND_READ);
    command->request.read.keys = &key;
    command->request.read.count = 1;
    call(world, node, command);
    struct sim_session session = {.error = command->error};
    if (command->error == 0) {
        session.version = command->result.read.views[0]->version;
        session.exists = command->result.read.views[0]->exists;
        session.is_expired = command->result.read.views[0]->is_expired;
        session.expires_ms = command->result.read.views[0]->expires_ms;
    }
    if (session.exists) {
        copy_state(command->result.read.views[0], session.state);
    }
    gs_command_free(command);
    return session;
}

uint64_t sim_sessions_count(struct sim_world *world, uint32_t node) {
    struct gs_command *command = gs_command_new(GS_COMMAND_LIST);
    command->request.list.type = type;
    command->request.list.count_only = true;
    call(world, node, command);
    assert_int_equal(command->error, 0);
    uint64_t count = command->result.list.count;
    gs_command_free(command);
    return count;
}

void sim_sessions_isolate(struct sim_world *world, uint32_t node, bool cut) {
    sim_set_links(world, &world->nodes[node], UINT64_MAX, cut);
}

void sim_sessions_restart(struct sim_world *world, uint32_t node) {
    sim_node_crash(world, &world->nodes[node]);
    sim_node_start(world, &world->nodes[node]);
    if ((world->plan.options & SIM_OPTION_CATCH_UP) != 0) {
        await_ready(world, node);
    }
}

void sim_sessions_settle(struct sim_world *world) {
    sim_heal(world);
    sim_run(world, SETTLE_MS);
    for (int i = 0; i < 100 && !sim_all_agree(world); i++) {
        sim_run(world, 100);
    }
    sim_check_agreement(world);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        sim_check_memory(world, &world->nodes[i], gs_core_check(world->nodes[i].core, GS_CHECK_ALL));
    }
    assert_string_equal(world->failure, "");
    assert_true(sim_all_agree(world));
}
