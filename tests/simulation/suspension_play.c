#include "tests/simulation/suspension_play.h"

#include "node/base/action_type.h"
#include "node/core/home/home.h"
#include "node/core/peers/joining.h"
#include "node/model/commands/call.h"
#include "tests/simulation/chain_players.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/suspension_checks.h"

#include <globalstate/json.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WAIT_MS = 1000, POLL_MS = 20, DECLARE_MS = 20000, TEXT_SIZE = 512, THINGS_PERCENT = 35 };

#define CREATE "{\"op\":\"create\",\"path\":\"/gold\",\"type\":\"bounded_counter\"}"
#define GRANT ",{\"op\":\"increment\",\"path\":\"/gold\",\"by\":10,\"once\":\"day-%u\"}"
#define CHANGE(by) ",{\"op\":\"increment\",\"path\":\"/gold\",\"by\":" #by "}"
#define SET(field, value) "[{\"op\":\"set\",\"path\":\"/" field "\",\"value\":[" value "]}]"
#define SOURCE                                                                            \
    "function run(ctx, job) "                                                             \
    "ctx.change('" SIM_HERO "', job.id, {{op = 'increment', path = {job.key}, by = 1}}) " \
    "if ctx.actor ~= 'gs.timer' then "                                                    \
    "ctx.schedule('" SIM_HERO "', job.id, job.key, '" SIM_ALARM "', job, ctx.now + 2500) end end"
#define DENY "deny"
#define DENY_SOURCE "function run(ctx, job) ctx.read('" SIM_HERO "', job.id) ctx.reject('denied') end"

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static void submit(struct sim_world *world, uint32_t node, struct gs_command *command) {
    sim_node_step(world, &world->nodes[node], &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
}

static bool is_ready(const struct sim_world *world) {
    const struct gs_core *core = world->nodes[0].core;
    return !gs_core_is_catching_up(core) && gs_joining_find_awaited(core) == NULL;
}

static bool is_declared(const struct sim_world *world) {
    bool all = world->play->requests[0].command->owner == NULL;
    for (uint32_t i = 0; all && i < world->plan.nodes; i++) {
        all = gs_home_step_of(world->nodes[i].core, text(SIM_HERO)) == GS_HOME_OWNED &&
              gs_home_step_of(world->nodes[i].core, text(SIM_THING)) == GS_HOME_OWNED;
    }
    return all;
}

static bool is_answered(const struct sim_world *world) {
    return world->play->requests[0].command->owner == NULL;
}

static void await(struct sim_world *world, bool (*holds)(const struct sim_world *)) {
    while (!world->failed && !holds(world)) {
        sim_run(world, POLL_MS);
        if (world->now_ms > DECLARE_MS) {
            sim_fail(world, "the regions do not confirm the schemas");
        }
    }
}

/* The first request owns the command until the next definition. */
static void define(struct sim_world *world, const char *type, const char *id, const char *ops) {
    struct gs_command *command = sim_make_write(world, type, id, ops);
    struct gs_write *write = (struct gs_write *)command->request.write.writes;
    write->internal = true;
    world->play->requests[0].command = command;
    submit(world, 0, command);
    await(world, strcmp(type, GS_SCHEMA_TYPE) == 0 ? is_declared : is_answered);
    if (!world->failed) {
        gs_command_free(command);
        world->play->requests[0].command = NULL;
    }
}

void sim_play_open(struct sim_world *world) {
    world->play = calloc(1, sizeof *world->play);
    world->homes = calloc(1, sizeof *world->homes);
    if (world->play == NULL || world->homes == NULL) {
        abort();
    }
    world->homes->scripted = true;
    world->play->count = 1;
    world->play->wait_ms = WAIT_MS;
    await(world, is_ready);
    sim_homes_declare(world, &world->nodes[0]);
    define(world, GS_SCHEMA_TYPE, SIM_HERO, SET("schema", "{\"fields\":{},\"writes\":\"home\"}"));
    if (!world->failed) {
        define(world, GS_ACTION_TYPE, SIM_ALARM, SET(GS_ACTION_MEMBER, "{\"source\":\"" SOURCE "\"}"));
    }
}

void sim_play_define_denial(struct sim_world *world) {
    define(world, GS_ACTION_TYPE, DENY, SET(GS_ACTION_MEMBER, "{\"source\":\"" DENY_SOURCE "\"}"));
}

void sim_play_close(struct sim_world *world) {
    for (uint32_t i = 0; world->play != NULL && i < world->play->count; i++) {
        gs_command_free(world->play->requests[i].command);
    }
    for (uint32_t i = 0; world->play != NULL && i < SIM_SUSPENSION_NODES; i++) {
        gs_vector_close(&world->play->delivered[i]);
    }
    free(world->play);
    world->play = NULL;
}

bool sim_play_reaches(const struct sim_world *world, uint32_t node) {
    return world->nodes[node].core != NULL && world->nodes[node].paused_until_ms <= world->now_ms;
}

static struct gs_command *make_call(const char *action, const char *id, uint32_t number) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_action_call *call = gs_command_add_call(command);
    struct gs_buffer value = {0};
    char args[TEXT_SIZE];
    (void)snprintf(args, sizeof args, "{\"id\":\"%s\",\"key\":\"k%u\"}", id, number);
    if (gs_json_parse(args, strlen(args), GS_VALUE_DEPTH_MAX, &value, NULL) != 0) {
        abort();
    }
    call->write.event_type = text(action);
    call->args = sim_copy_value(&command->arena, &value);
    command->waits_max = SIM_PLAY_MAX;
    return command;
}

static struct gs_command *make_command(struct sim_world *world, enum sim_play_kind kind, const char *id,
                                       uint32_t number) {
    char ops[TEXT_SIZE];
    switch (kind) {
    case SIM_PLAY_DEPOSIT:
        return sim_make_write(world, SIM_PURSE, id, "[" CREATE CHANGE(20) "]");
    case SIM_PLAY_SPEND:
        return sim_make_write(world, SIM_PURSE, id, "[" CREATE CHANGE(-3) "]");
    case SIM_PLAY_REWARD:
        (void)snprintf(ops, sizeof ops, "[" CREATE GRANT "]", number);
        return sim_make_write(world, SIM_PURSE, id, ops);
    case SIM_PLAY_DRAW:
        (void)snprintf(ops, sizeof ops, "[" CREATE GRANT CHANGE(-10) "]", number);
        return sim_make_write(world, SIM_PURSE, id, ops);
    case SIM_PLAY_ALARM:
        return make_call(SIM_ALARM, id, number);
    case SIM_PLAY_DENY:
        return make_call(DENY, id, number);
    default:
        return sim_make_write(world, SIM_HERO, kind == SIM_PLAY_SIGN_UP ? "" : id,
                              "[{\"op\":\"increment\",\"path\":\"/level\",\"by\":1}]");
    }
}

const struct sim_play_request *sim_play_send(struct sim_world *world, uint32_t node, enum sim_play_kind kind,
                                             const char *id) {
    const uint32_t number = world->play->count++;
    char actor[SIM_PLAY_ID_SIZE];
    if (number == SIM_PLAY_MAX) {
        abort();
    }
    struct sim_play_request *request = &world->play->requests[number];
    *request = (struct sim_play_request){.kind = kind, .node = node, .sent_ms = world->now_ms};
    (void)snprintf(request->id, sizeof request->id, "%s", id);
    if (world->nodes[node].core == NULL) {
        return request;
    }
    struct gs_command *command = request->command = make_command(world, kind, id, number);
    (void)snprintf(actor, sizeof actor, "%u", number);
    struct gs_write *write = (struct gs_write *)command->request.write.writes;
    write->actor = sim_copy_text(&command->arena, actor);
    command->request.write.stored_in = kind == SIM_PLAY_STORE ? 2 : 0;
    command->wait_ms = world->play->wait_ms;
    command->deadline_mono_ms = world->play->deadline_ms != 0 ? world->now_ms + world->play->deadline_ms : 0;
    command->owner = request;
    sim_tell(world, node, "receives request %u, of kind %d, for %s", number, (int)kind, id);
    submit(world, node, command);
    return request;
}

static void call_things(struct sim_world *world, uint32_t node) {
    static const enum sim_home_kind kinds[] = {SIM_HOME_SET, SIM_HOME_SET, SIM_HOME_SWAP, SIM_HOME_READ, SIM_HOME_READ};
    struct sim_home_call call = {.kind = kinds[sim_below(&world->rng, sizeof kinds / sizeof kinds[0])],
                                 .first = (uint32_t)sim_below(&world->rng, SIM_THINGS)};
    call.count = call.kind != SIM_HOME_READ && sim_chance(&world->rng, 20) ? 2 : 1;
    call.value = call.kind == SIM_HOME_SWAP ? world->homes->told[call.first] : 0;
    call.borrows = sim_chance(&world->rng, 20);
    /* A region that has lost its disk can lack the schema. The model judges such a write as it does in other worlds. */
    if (gs_home_step_of(world->nodes[node].core, text(SIM_THING)) < GS_HOME_STOPS) {
        call = (struct sim_home_call){.kind = SIM_HOME_EARLY, .first = call.first, .count = call.count};
    }
    /* During the catch-up, the service rejects reads before they reach the core. */
    if (call.kind != SIM_HOME_READ || !gs_core_is_catching_up(world->nodes[node].core)) {
        (void)sim_homes_call(world, &world->nodes[node], &call, 0);
    }
}

void sim_play_send_any(struct sim_world *world, uint32_t node) {
    const enum sim_play_kind kind = (enum sim_play_kind)sim_below(&world->rng, SIM_PLAY_KINDS);
    const uint32_t owner = sim_chance(&world->rng, 75) ? node : (uint32_t)sim_below(&world->rng, world->plan.nodes);
    char id[SIM_PLAY_ID_SIZE];
    if (!sim_play_reaches(world, node)) {
        return;
    }
    if (sim_chance(&world->rng, THINGS_PERCENT)) {
        call_things(world, node);
        return;
    }
    /* A grant is spent only if the purse has no rights from deposits. */
    (void)snprintf(id, sizeof id, kind == SIM_PLAY_REWARD || kind == SIM_PLAY_DRAW ? "pool-%u" : "player-%u", owner);
    (void)sim_play_send(world, node, kind, id);
}

bool sim_play_answered(struct sim_world *world, const struct gs_command *command) {
    struct sim_play_request *request = command->owner;
    if (world->play == NULL || request < world->play->requests || request >= world->play->requests + SIM_PLAY_MAX) {
        return false;
    }
    const struct gs_write_result *result = command->error == 0 ? &command->result.write.items[0] : NULL;
    request->command = NULL;
    request->ended_ms = world->now_ms;
    (void)snprintf(request->why, sizeof request->why, "%s",
                   result != NULL ? result->problem.detail : gs_error_name(command->error));
    sim_tell(world, request->node, "answers request %u: %s", (unsigned)(request - world->play->requests), request->why);
    if (result != NULL && result->error != 0) {
        request->outcome = SIM_PLAY_REJECTED;
        request->error = result->error;
        if (request->kind == SIM_PLAY_DENY && result->error == GS_EGUARD) { /* like a write that no other region has */
            sim_check_fence(world, request->node, &(struct gs_write_result){.seq = UINT64_MAX});
        }
    } else if (result != NULL) {
        request->outcome = SIM_PLAY_ACKNOWLEDGED;
        request->event = (struct gs_head){.origin = result->origin, .seq = result->seq};
        if (request->kind > SIM_PLAY_REWARD) {
            sim_check_fence(world, request->node, result);
        }
    }
    if (request->kind > SIM_PLAY_REWARD) {
        sim_check_stopped(world, request->node, request->sent_ms, request->outcome == SIM_PLAY_ACKNOWLEDGED);
    }
    return true;
}

void sim_play_crashed(struct sim_world *world, const struct sim_node *node) {
    for (uint32_t i = 1; world->play != NULL && i < world->play->count; i++) {
        struct sim_play_request *request = &world->play->requests[i];
        if (request->node == node->index) {
            gs_command_free(request->command);
            request->command = NULL;
        }
    }
}
