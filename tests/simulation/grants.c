#include "tests/simulation/grants.h"

#include "node/core/storage.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/homes.h"

#include <globalstate/json.h>
#include <globalstate/rights.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    PLAYERS = 3,
    CALLS_MAX = 2048,
    FINAL_CALLS = 256, /* of CALLS_MAX */
    EVERY_MS = 110,    /* the mean time between two calls */
    REWARD = 10,
    FOLLOW_MS = 5000, /* grants have followed a player after this time */
    LOOK_MS = 20,
    OPS_SIZE = 512
};

#define CREATE "{\"op\":\"create\",\"path\":\"/gold\",\"type\":\"bounded_counter\"}"
#define GRANT "{\"op\":\"increment\",\"path\":\"/gold\",\"by\":%d,\"once\":\"day-%u\"}"
#define CHANGE "{\"op\":\"increment\",\"path\":\"/gold\",\"by\":%d}"

struct player {
    char id[GS_NEW_ID_DIGITS + 1]; /* "": the node is to choose one */
    uint32_t node;                 /* where the player plays at present */
};

struct call {
    struct gs_command *command; /* owned until it is answered */
    uint32_t node;
    struct player *player;
    int error;
    char detail[GS_PROBLEM_DETAIL_MAX];
};

struct sim_grants {
    struct player players[PLAYERS];
    struct call calls[CALLS_MAX];
    uint32_t count;
    uint32_t day; /* names the daily reward, which several regions may grant */
};

static const struct gs_slice type = {(const uint8_t *)SIM_THING, sizeof SIM_THING - 1};

static struct gs_slice id_of(const struct player *player) {
    return gs_slice_make(player->id, strlen(player->id));
}

/* `ops` is a JSON array, or NULL for a deletion. */
static void fill_change(struct gs_write_change *change, const char *ops, struct gs_arena *arena) {
    struct gs_buffer value = {0};
    struct gs_op *parsed = NULL;
    change->kind = ops != NULL ? GS_WRITE_OPS : GS_WRITE_DELETE;
    if (ops != NULL &&
        (gs_json_parse(ops, strlen(ops), GS_VALUE_DEPTH_MAX, &value, NULL) != 0 ||
         gs_ops_parse(sim_copy_value(arena, &value), "", arena, &parsed, &change->op_count, NULL) != 0)) {
        abort();
    }
    change->ops = parsed;
}

static void ask_for_id(struct sim_world *world, struct gs_command *command, struct gs_write_change *change) {
    struct gs_new_id *new_id = gs_arena_alloc(&command->arena, sizeof *new_id);
    const uint64_t random[2] = {sim_random(&world->rng), sim_random(&world->rng)};
    char *digits = gs_arena_alloc(&command->arena, GS_NEW_ID_DIGITS);
    *new_id = (struct gs_new_id){0};
    memset(digits, '0', GS_NEW_ID_DIGITS);
    memcpy(new_id->random, random, sizeof new_id->random);
    change->aggregate_id = gs_slice_make(digits, GS_NEW_ID_DIGITS);
    change->has_new_id = true;
    command->request.write.new_id = new_id;
}

/* The node must be running. `key`: the idempotency key, or 0. */
static const struct call *send(struct sim_world *world, uint32_t node, struct player *player, const char *ops,
                               uint8_t key, uint32_t wait_ms) {
    struct call *call = &world->grants->calls[world->grants->count++];
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_write_change *change = gs_arena_alloc(&command->arena, sizeof *change);
    *change = (struct gs_write_change){.aggregate_type = type};
    *write = (struct gs_write){.event_type = type,
                               .actor = type,
                               .idempotency = {.present = key != 0, .key = {key}},
                               .change_count = 1,
                               .changes = change};
    fill_change(change, ops, &command->arena);
    if (player->id[0] == '\0') {
        ask_for_id(world, command, change);
    } else {
        change->aggregate_id = sim_copy_text(&command->arena, player->id);
    }
    command->request.write.writes = write;
    command->request.write.count = 1;
    command->wait_ms = wait_ms;
    command->waits_max = 100;
    command->owner = call;
    *call = (struct call){.command = command, .node = node, .player = player, .error = GS_EUNCERTAIN};
    sim_tell(world, node, "is called for player '%s': %s", player->id, ops != NULL ? ops : "delete");
    sim_node_step(world, &world->nodes[node], &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    return call;
}

static int count_holders(void *context, const struct gs_rights *rights) {
    *(uint32_t *)context += rights->count;
    return 0;
}

static void check_draws(struct sim_world *world, const struct sim_node *node) {
    sim_judged(world, SIM_CHECK_DRAWN);
    for (const struct gs_held *held = node->core->quarantine->oldest; held != NULL; held = held->next) {
        if (held->reason == GS_EOVERSPENT) {
            sim_fail(world, "drawn: node %u has received a batch that draws what another one has drawn", node->index);
        }
    }
    for (uint32_t i = 0; i < PLAYERS; i++) {
        const struct gs_cell *record = gs_home_record(node->core, type, id_of(&world->grants->players[i]));
        uint32_t holders = 0;
        if (record != NULL && record->aggregate != NULL &&
            (gs_aggregate_visit_rights(record->aggregate, count_holders, &holders) != 0 || holders > 1)) {
            sim_fail(world, "drawn: in node %u, the home record of player %u has two holders", node->index, i);
        }
    }
}

bool sim_grants_answered(struct sim_world *world, const struct gs_command *command) {
    struct call *call = NULL;
    for (uint32_t i = world->grants != NULL ? world->grants->count : 0; i-- > 0 && call == NULL;) {
        call = world->grants->calls[i].command == command ? &world->grants->calls[i] : NULL;
    }
    if (call == NULL) {
        return false;
    }
    const struct gs_write_result *result = command->error == 0 ? &command->result.write.items[0] : NULL;
    call->command = NULL;
    call->error = result != NULL ? result->error : command->error;
    snprintf(call->detail, sizeof call->detail, "%s", result != NULL ? result->problem.detail : "");
    if (call->error == 0 && command->request.write.new_id != NULL) {
        memcpy(call->player->id, command->request.write.writes[0].changes[0].aggregate_id.bytes, GS_NEW_ID_DIGITS);
    }
    sim_tell(world, call->node, "answers for player '%s': %s %s", call->player->id, gs_error_name(call->error),
             call->detail);
    return true;
}

void sim_grants_crashed(struct sim_world *world, const struct sim_node *node) {
    for (uint32_t i = 0; world->grants != NULL && i < world->grants->count; i++) {
        struct call *call = &world->grants->calls[i];
        if (call->node == node->index) {
            gs_command_free(call->command);
            call->command = NULL;
        }
    }
}

void sim_grants_close(struct sim_world *world) {
    for (uint32_t i = 0; world->grants != NULL && i < world->grants->count; i++) {
        gs_command_free(world->grants->calls[i].command);
    }
    free(world->grants);
    world->grants = NULL;
}

/* Most spending needs the pool, because the reward is granted in the same event or shortly before. */
static void play(struct sim_world *world, uint32_t node, struct player *player) {
    struct sim_grants *grants = world->grants;
    const uint64_t choice = sim_below(&world->rng, 100);
    const int price = 1 + (int)sim_below(&world->rng, REWARD + REWARD / 2);
    char ops[OPS_SIZE];
    grants->day += sim_chance(&world->rng, 50) ? 1 : 0;
    if (choice < 2) {
        memset(player->id, 0, sizeof player->id);
    }
    if (choice < 30 || player->id[0] == '\0') {
        snprintf(ops, sizeof ops, "[" CREATE "," GRANT "]", REWARD, grants->day);
    } else if (choice < 55) {
        snprintf(ops, sizeof ops, "[" CREATE "," GRANT "," CHANGE "]", REWARD, grants->day, -price);
    } else if (choice < 63) {
        snprintf(ops, sizeof ops, "[" CREATE "," CHANGE "," CHANGE "]", 1, -1);
    } else {
        snprintf(ops, sizeof ops, "[" CREATE "," CHANGE "]", -price);
    }
    bool deletes = choice >= 96 && player->id[0] != '\0';
    send(world, node, player, deletes ? NULL : ops, 0, sim_chance(&world->rng, 60) ? 1000 : 0);
}

void sim_grants_act(struct sim_world *world) {
    if (world->grants == NULL) {
        world->grants = calloc(1, sizeof *world->grants);
        for (uint32_t i = 1; i < PLAYERS; i++) {
            world->grants->players[i] = (struct player){.id = {(char)('0' + i)}, .node = i};
        }
    }
    if (world->healed || world->grants->count >= CALLS_MAX - FINAL_CALLS) {
        return;
    }
    struct player *player = &world->grants->players[sim_below(&world->rng, PLAYERS)];
    const uint32_t anywhere = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    player->node = sim_chance(&world->rng, 15) ? anywhere : player->node % world->plan.nodes;
    struct sim_node *node = &world->nodes[sim_chance(&world->rng, 30) ? anywhere : player->node];
    if (node->core != NULL && node->paused_until_ms <= world->now_ms) {
        check_draws(world, node);
        if (world->plan.gains_homes && world->now_ms > world->plan.chaos_ms / 2 && node->index == 0 &&
            gs_home_type_find(node->core, type) == NULL) {
            sim_homes_declare(world, node);
        } else {
            play(world, node->index, player);
        }
    }
    sim_schedule(world, 1 + sim_below(&world->rng, 2 * (uint64_t)EVERY_MS), (struct sim_event){.type = SIM_GRANTS});
}

static bool is_calm(struct sim_world *world) {
    bool calm = sim_all_agree(world);
    for (uint32_t i = 0; calm && i < world->plan.nodes; i++) {
        const struct gs_core *core = world->nodes[i].core;
        const struct gs_home_type *home = sim_is_out(world, i) ? NULL : gs_home_type_find(core, type);
        calm = sim_is_out(world, i) ||
               (!gs_core_is_catching_up(core) && gs_keepers_are_agreed(core) &&
                (home == NULL || gs_home_step_of(core, type) == (home->wanted ? GS_HOME_OWNED : GS_HOME_NONE)));
        for (uint32_t j = 0; calm && j < world->plan.nodes && !sim_is_out(world, i); j++) {
            calm = i == j || sim_is_out(world, j) ||
                   gs_detector_hears(core, gs_members_link(core, &world->nodes[j].keys.public_key));
        }
    }
    for (uint32_t i = 0; calm && i < world->grants->count; i++) {
        calm = world->grants->calls[i].command == NULL || sim_is_out(world, world->grants->calls[i].node);
    }
    return calm;
}

static void calm_down(struct sim_world *world) {
    const uint64_t until_ms = world->now_ms + world->plan.settle_ms;
    while (!world->failed && !is_calm(world)) {
        sim_run_for(world, LOOK_MS);
        if (world->now_ms > until_ms) {
            sim_fail(world, "local-play: without faults, the nodes do not converge or agree on their members");
        }
    }
}

/* Makes a call that must succeed. */
static void require(struct sim_world *world, uint32_t node, struct player *player, const char *ops, uint8_t key,
                    uint32_t wait_ms) {
    if (world->failed) {
        return;
    }
    const struct call *call = send(world, node, player, ops, key, wait_ms);
    for (uint64_t ms = 0; call->command != NULL && !world->failed && ms < world->plan.settle_ms; ms += LOOK_MS) {
        sim_run_for(world, LOOK_MS);
    }
    if (call->error != 0) {
        sim_fail(world, "local-play: node %u rejects %s for player '%s': %s %s", node, ops, player->id,
                 gs_error_name(call->error), call->detail);
    }
}

static bool decides_all(const struct sim_world *world, uint32_t node) {
    bool all = true;
    for (uint32_t i = 0; all && i < PLAYERS; i++) {
        all = gs_keeper_is_self(world->nodes[node].core, type, id_of(&world->grants->players[i]));
    }
    return all;
}

/* All players move to the node, and spend there what they earn. */
static void gather_players(struct sim_world *world, uint32_t node) {
    char ops[OPS_SIZE];
    snprintf(ops, sizeof ops, "[" CREATE "," CHANGE "," CHANGE "]", 2, -1);
    for (uint32_t i = 0; i < PLAYERS; i++) {
        require(world, node, &world->grants->players[i], ops, 0, (uint32_t)world->plan.settle_ms);
    }
    const uint64_t until_ms = world->now_ms + FOLLOW_MS;
    while (!world->failed && world->now_ms < until_ms && !(sim_all_agree(world) && decides_all(world, node))) {
        sim_run_for(world, LOOK_MS);
    }
}

static void play_alone(struct sim_world *world, uint32_t node, struct player *newcomer, const char *sign_up) {
    char ops[OPS_SIZE];
    snprintf(ops, sizeof ops, "[" CREATE "," GRANT "," CHANGE "]", CALLS_MAX * REWARD, CALLS_MAX, -CALLS_MAX * REWARD);
    sim_set_links(world, &world->nodes[node], UINT64_MAX, true);
    for (uint32_t i = 0; i < PLAYERS; i++) {
        require(world, node, &world->grants->players[i], ops, 0, 0);
    }
    require(world, node, newcomer, sign_up, 1, 0);
    sim_set_links(world, &world->nodes[node], UINT64_MAX, false);
}

const char *sim_grants_why_restless(const struct sim_world *world) {
    for (uint32_t i = 0; world->plan.grants && i < world->plan.nodes; i++) {
        if (world->nodes[i].core != NULL && world->nodes[i].core->import->refused > 0) {
            return "a region retries the spending of a discarded branch";
        }
    }
    return NULL;
}

void sim_grants_check(struct sim_world *world) {
    const uint32_t node = (uint32_t)(world->plan.seed % (world->plan.nodes - (world->plan.retires ? 1 : 0)));
    struct player newcomer = {0};
    char sign_up[OPS_SIZE];
    snprintf(sign_up, sizeof sign_up, "[" CREATE "," GRANT "," CHANGE "]", REWARD, 0U, -REWARD);
    if (!world->failed && sim_grants_why_restless(world) == NULL) {
        calm_down(world);
    }
    if (world->failed || !sim_judges(world, SIM_CHECK_LOCAL_PLAY, sim_grants_why_restless(world))) {
        return;
    }
    gather_players(world, node);
    play_alone(world, node, &newcomer, sign_up);
    calm_down(world);
    for (uint32_t i = 0; i < world->plan.nodes && !world->failed; i++) {
        struct player again = {0};
        if (sim_is_out(world, i)) {
            continue;
        }
        check_draws(world, &world->nodes[i]);
        require(world, i, &again, sign_up, 1, 0);
        if (strcmp(again.id, newcomer.id) != 0) {
            sim_fail(world, "local-play: for one key, node %u returns the ID %s, and node %u %s", node, newcomer.id, i,
                     again.id);
        }
    }
    sim_check_agreement(world);
}
