#include "tests/simulation/split_clients.h"

#include "node/base/action_type.h"
#include "node/core/state/cells.h"
#include "node/model/commands/call.h"
#include "node/model/erasure.h"
#include "node/script/script.h"
#include "tests/simulation/sessions.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { TEXT_MAX = 1024, ANSWER_MS = 60000, ERASABLE_PLAYERS = 4 };

#define ACTION "turn"
#define DISTANT_MS 100000000000LL

/* The operations that define the action. Lua's long brackets avoid quotes inside the JSON string. */
static const char action_ops[] =
    "[{'op':'set','path':'/" GS_ACTION_MEMBER "','value':[{'source':'"
    "local T = [[" SIM_HERO "]] "
    "local function count(name) return {op = [[increment]], path = {name}, by = 1} end "
    "function run(ctx, args) "
    "  if args.fired then ctx.change(T, args.id, {count(args.fired)}) return end "
    "  for _, id in ipairs({args.id, args.other ~= args.id and args.other or nil}) do "
    "    local turn = (ctx.read(T, id) or {}).turn or 0 "
    "    ctx.change(T, id, {{op = [[set]], path = [[/turn]], value = turn + 1}, count([[c]] .. args.n)}) "
    "  end "
    "  if args.delay > 0 then "
    "    local key = [[f]] .. args.n "
    "    ctx.schedule(T, args.id, key, [[" ACTION "]], {id = args.id, fired = key}, ctx.now + args.delay) "
    "  end "
    "end'}]}]";

const char *sim_player_id(uint32_t player) {
    /* zlib's CRC-32 of each id equals its index, modulo 4. */
    static const char *const ids[SIM_PLAYERS] = {"p4", "p0", "p5",  "p1", "p6",  "p2",
                                                 "p7", "p3", "p10", "p9", "p11", "p8"};
    return ids[player];
}

bool sim_player_is_in(uint32_t player, struct gs_shard shard) {
    return shard.count == 0 || player % shard.count == shard.index;
}

const char *sim_game_type(const struct sim_game_call *call) {
    return call->kind <= SIM_GAME_ERASE_HERO ? SIM_HERO : SIM_WALLET;
}

bool sim_game_has_other(const struct sim_game_call *call) {
    return (call->kind == SIM_GAME_TURN || call->kind == SIM_GAME_PAY) && call->other != call->player;
}

bool sim_game_is_erasure(const struct sim_game_call *call) {
    return call->kind == SIM_GAME_ERASE_HERO || call->kind == SIM_GAME_ERASE_WALLET;
}

int sim_game_outcome(const struct sim_game_call *call) {
    const struct gs_command *command = call->command;
    return command->owner != NULL || command->error != 0 ? GS_EUNCERTAIN : command->result.write.items[0].error;
}

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static struct gs_command *new_write(uint32_t change_count, struct gs_write **ret_write,
                                    struct gs_write_change **ret_changes) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    *ret_changes = gs_arena_alloc(&command->arena, change_count * sizeof **ret_changes);
    const struct gs_write write = {.event_type = text("played"), .change_count = change_count, .changes = *ret_changes};
    command->request.write.writes = *ret_write = gs_arena_copy(&command->arena, &write, sizeof write);
    command->request.write.count = 1;
    return command;
}

static struct gs_write_change make_change(struct gs_arena *arena, const char *type, const char *id, const char *json) {
    struct gs_write_change change = {.aggregate_type = text(type), .aggregate_id = text(id)};
    struct gs_op *ops = NULL;
    assert_int_equal(gs_ops_parse(sim_session_parse(arena, json), "", arena, &ops, &change.op_count, NULL), 0);
    change.ops = ops;
    return change;
}

static struct gs_command *new_wallet_write(const struct sim_game_call *call, uint32_t number) {
    struct gs_write *write = NULL;
    struct gs_write_change *changes = NULL;
    struct gs_command *command = new_write(sim_game_has_other(call) ? 2 : 1, &write, &changes);
    long long by = call->kind == SIM_GAME_PAY ? -call->amount : call->amount;
    char once[TEXT_MAX / 2] = "";
    if (call->kind == SIM_GAME_GRANT) {
        (void)snprintf(once, sizeof once, ",'once':'grant-%lld'", by);
        by = SIM_GAME_GRANT_GOLD;
    }
    for (uint32_t i = 0; i < write->change_count; i++) {
        char ops[TEXT_MAX];
        (void)snprintf(ops, sizeof ops,
                       "[{'op':'increment','path':'/gold','by':%lld%s},{'op':'increment','path':'/c%u','by':1}]",
                       i == 0 ? by : -by, once, number);
        changes[i] = make_change(&command->arena, SIM_WALLET, sim_player_id(i == 0 ? call->player : call->other), ops);
    }
    return command;
}

static struct gs_command *new_turn(const struct sim_game_call *call, uint32_t number) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_action_call *action = gs_command_add_call(command);
    char args[TEXT_MAX];
    (void)snprintf(args, sizeof args, "{'n':'%u','id':'%s','other':'%s','delay':%lld}", number,
                   sim_player_id(call->player), sim_player_id(sim_game_has_other(call) ? call->other : call->player),
                   call->kind == SIM_GAME_DISTANT_TIMER ? DISTANT_MS : (long long)call->amount);
    action->write.event_type = action->write.actor = text(ACTION);
    action->args = sim_session_parse(&command->arena, args);
    return command;
}

static struct gs_command *new_erasure(const struct sim_game_call *call) {
    const struct gs_erasure_record record = {.type = text(sim_game_type(call)),
                                             .id = text(sim_player_id(call->player)),
                                             .reason = text("test"),
                                             .by = text("operator"),
                                             .at_ms = 1};
    struct gs_write *write = NULL;
    struct gs_write_change *changes = NULL;
    struct gs_command *command = new_write(1, &write, &changes);
    gs_erasure_write(&record, &command->arena, write);
    return command;
}

static void await_response(struct sim_world *world, const struct gs_command *command) {
    for (int ms = 0; command->owner != NULL && !world->failed && ms < ANSWER_MS; ms++) {
        sim_run(world, 1);
    }
    assert_string_equal(world->failure, "");
    assert_null(command->owner);
}

static const struct sim_game_call *send_call(struct sim_game *game, struct sim_world *world, uint32_t node,
                                             struct sim_game_call call) {
    const uint32_t number = game->count++;
    assert_true(number < SIM_GAME_CALLS_MAX);
    call.shard = world->plan.shard;
    if (sim_game_is_erasure(&call)) {
        call.command = new_erasure(&call);
    } else {
        call.command = call.kind < SIM_GAME_ERASE_HERO ? new_turn(&call, number) : new_wallet_write(&call, number);
    }
    game->calls[number] = call;
    sim_tell(world, node, "gets call %u of kind %d for %s", number, (int)call.kind, sim_player_id(call.player));
    sim_session_submit(world, node, call.command);
    return &game->calls[number];
}

int sim_game_call(struct sim_game *game, struct sim_world *world, uint32_t node, struct sim_game_call call) {
    const struct sim_game_call *sent = send_call(game, world, node, call);
    await_response(world, sent->command);
    return sim_game_outcome(sent);
}

static uint32_t draw_player(struct sim_world *world, uint32_t except) {
    uint32_t player = except;
    while (player == except || !sim_player_is_in(player, world->plan.shard)) {
        player = (uint32_t)sim_below(&world->rng, SIM_PLAYERS);
    }
    return player;
}

static struct sim_game_call draw_call(struct sim_world *world) {
    static const struct {
        enum sim_game_kind kind;
        int64_t least;
        uint64_t range;
    } choices[] = {{SIM_GAME_TURN, 0, 1},      {SIM_GAME_TIMER, 1, 1000},
                   {SIM_GAME_TIMER, 1, 15000}, {SIM_GAME_DISTANT_TIMER, 0, 1},
                   {SIM_GAME_ADD, 1, 10},      {SIM_GAME_ADD, -40, 40},
                   {SIM_GAME_PAY, 1, 30},      {SIM_GAME_GRANT, 0, SIM_GAME_GRANTS}};
    struct sim_rng *rng = &world->rng;
    struct sim_game_call call = {.player = draw_player(world, SIM_PLAYERS)};
    if (sim_chance(rng, 2)) { /* a successor also accepts the erasure of a foreign id */
        call.kind = sim_chance(rng, 50) ? SIM_GAME_ERASE_HERO : SIM_GAME_ERASE_WALLET;
        call.player = (uint32_t)sim_below(rng, ERASABLE_PLAYERS);
        return call;
    }
    const uint64_t choice = sim_below(rng, sizeof choices / sizeof choices[0]);
    call.kind = choices[choice].kind;
    call.amount = choices[choice].least + (int64_t)sim_below(rng, choices[choice].range);
    call.other = draw_player(world, call.player);
    return call;
}

void sim_game_play(struct sim_game *game, struct sim_world *world) {
    const struct sim_node *node = &world->nodes[sim_below(&world->rng, world->plan.nodes)];
    /* A region that joins with an empty disk has the wallets once it has the action. */
    if (node->core != NULL && node->paused_until_ms <= world->now_ms &&
        gs_cell_find(node->core, text(GS_ACTION_TYPE), text(ACTION)) != NULL) {
        (void)send_call(game, world, node->index, draw_call(world));
    }
}

struct gs_slice sim_game_read(struct sim_world *world, uint32_t node, const char *type, uint32_t player,
                              struct gs_arena *arena) {
    const struct gs_read_key key = {.aggregate_type = text(type), .aggregate_id = text(sim_player_id(player))};
    struct gs_command *command = gs_command_new(GS_COMMAND_READ);
    struct gs_slice state = {0};
    command->request.read.keys = &key;
    command->request.read.count = 1;
    await_response(world, sim_session_submit(world, node, command));
    assert_int_equal(command->error, 0);
    const struct gs_view *view = command->result.read.views[0];
    if (view->exists) {
        struct gs_buffer document = {0};
        assert_int_equal(
            gs_json_parse((const char *)view->json.bytes, view->json.length, GS_VALUE_DEPTH_MAX, &document, NULL), 0);
        state = gs_map_get(sim_copy_value(arena, &document), "state");
    }
    gs_command_free(command);
    return state;
}

static void create(struct sim_world *world, uint32_t node, const char *type, const char *id, const char *ops) {
    struct gs_write *write = NULL;
    struct gs_write_change *change = NULL;
    struct gs_command *command = new_write(1, &write, &change);
    write->internal = strcmp(type, GS_ACTION_TYPE) == 0;
    *change = make_change(&command->arena, type, id, ops);
    await_response(world, sim_session_submit(world, node, command));
    assert_int_equal(command->error, 0);
    assert_string_equal(command->result.write.items[0].problem.detail, "");
    gs_command_free(command);
}

void sim_game_create_wallet(struct sim_world *world, uint32_t node, const char *id) {
    char ops[TEXT_MAX];
    (void)snprintf(ops, sizeof ops, "[{'op':'create','path':'/gold','type':'bounded_counter','initial':%d}]",
                   SIM_GAME_FIRST_GOLD);
    create(world, node, SIM_WALLET, id, ops);
}

struct sim_world *sim_game_open_world(struct sim_plan plan) {
    struct sim_world *world = malloc(sizeof *world);
    assert_non_null(world);
    plan.scripts = &gs_script_calls;
    plan.rights = true;
    sim_world_open(world, &plan);
    world->healed = true;
    sim_run(world, 7000);
    sim_sessions_set_schema(world, 0, "{'writes':'home'}");
    for (uint32_t i = 0; i < SIM_PLAYERS; i++) {
        sim_game_create_wallet(world, i % plan.nodes, sim_player_id(i));
    }
    sim_run(world, 7000);
    create(world, 0, GS_ACTION_TYPE, ACTION, action_ops);
    sim_run(world, 2000);
    return world;
}

void sim_game_close(struct sim_game *game) {
    for (uint32_t i = 0; i < game->count; i++) {
        gs_command_free(game->calls[i].command);
    }
}
