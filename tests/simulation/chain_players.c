#include "tests/simulation/chain_players.h"

#include "node/core/home/home.h"
#include "node/core/state/cells.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/losses.h"

#include <globalstate/json.h>
#include <globalstate/rights.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    PENDING_MAX = 256,
    WRITES_MAX = 8192,
    POLL_MS = 20,
    EVERY_MS = 500, /* the mean time between two requests */
    RUSH_EVERY_MS = 40,
    RUSH_MS = 300,
    RETRY_MS = 500,
    DECLARE_MS = 20000,
    WAGE = 100000, /* more than a player spends in one chain */
    OPS_SIZE = 256
};

#define CREATE "{\"op\":\"create\",\"path\":\"/gold\",\"type\":\"bounded_counter\"}"
#define GRANT ",{\"op\":\"increment\",\"path\":\"/gold\",\"by\":10,\"once\":\"day-%u\"}"
#define CHANGE ",{\"op\":\"increment\",\"path\":\"/gold\",\"by\":%lld}"
#define LEVEL_UP "[{\"op\":\"increment\",\"path\":\"/level\",\"by\":1}]"
#define BANK "bank" /* the purse into which all regions pay */

enum kind { DEPOSIT, REWARD, SIGN_UP, PLAY, SPEND, DRAW, WRITE_THINGS, READ_THING, NAME, WITHDRAW, STORE, KINDS };

static const struct {
    const char *name;
    enum sim_service service;
} kinds[KINDS] = {
    [DEPOSIT] = {"a deposit", SIM_SERVES_PLAIN},
    [REWARD] = {"a grant", SIM_SERVES_PLAIN},
    [SIGN_UP] = {"a sign-up under a new id", SIM_SERVES_LOCAL},
    [PLAY] = {"a write to its own hero", SIM_SERVES_LOCAL},
    [SPEND] = {"spending its own rights", SIM_SERVES_PLAIN},
    [DRAW] = {"spending a local grant", SIM_SERVES_LOCAL},
    [WRITE_THINGS] = {"a write to shared homes", SIM_SERVES_ALL},
    [READ_THING] = {"a read of the newest state", SIM_SERVES_ALL},
    [NAME] = {"a sign-up under a given name", SIM_SERVES_ALL},
    [WITHDRAW] = {"spending the rights of all regions", SIM_SERVES_ALL},
    [STORE] = {"a write with Stored-In", SIM_SERVES_ALL},
};

struct request {
    bool is_pending;
    bool is_required;
    bool is_probe;  /* sim_players_resume has sent it */
    bool is_orphan; /* the node's player has left since, so the result does not belong to the next one */
    enum kind kind;
    uint32_t node;
    uint64_t epoch, begun_ms;
    struct gs_command *command;        /* owned; NULL for a call on things */
    const struct sim_home_call *thing; /* borrowed */
    int error;
    char why[GS_PROBLEM_DETAIL_MAX];
};

/* The player who lives in a region. An empty id stands for an aggregate that the player has yet to create. */
struct player {
    enum sim_service service;
    char hero[GS_NEW_ID_DIGITS + 1];
    char purse[GS_NEW_ID_DIGITS + 1];
    bool has_wage;
    struct probe {
        bool is_due; /* it has not succeeded yet */
        uint64_t next_ms;
        int error;
        char why[GS_PROBLEM_DETAIL_MAX];
    } probes[KINDS];
};

struct sim_players {
    struct sim_world *world;
    struct player players[SIM_NODES_MAX];
    struct request requests[PENDING_MAX];
    uint32_t serial; /* makes names unique */
    uint64_t next_ms, rush_end_ms;
    bool is_withdrawing;
    struct acknowledged {
        uint32_t node;
        struct gs_head event;
    } writes[WRITES_MAX];
    uint32_t write_count;
    struct gs_head withdrawal; /* the last one; a node that lacks it would try to spend the same gold */
};

struct sim_players *sim_players_new(struct sim_world *world) {
    struct sim_players *players = calloc(1, sizeof *players);
    if (players == NULL) {
        abort();
    }
    players->world = world;
    players->next_ms = UINT64_MAX;
    for (uint32_t i = 0; i < SIM_NODES_MAX; i++) {
        players->players[i].service = SIM_SERVES_NOTHING;
    }
    return players;
}

void sim_players_free(struct sim_players *players) {
    for (uint32_t i = 0; i < PENDING_MAX; i++) {
        gs_command_free(players->requests[i].command);
    }
    free(players);
}

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static void ask_for_id(struct sim_world *world, struct gs_command *command, struct gs_write_change *change) {
    const uint64_t random[2] = {sim_random(&world->rng), sim_random(&world->rng)};
    struct gs_new_id *new_id = gs_arena_alloc(&command->arena, sizeof *new_id);
    char *digits = gs_arena_alloc(&command->arena, GS_NEW_ID_DIGITS + 1);
    (void)snprintf(digits, GS_NEW_ID_DIGITS + 1, "%0*d", GS_NEW_ID_DIGITS, 0);
    *new_id = (struct gs_new_id){0};
    memcpy(new_id->random, random, sizeof new_id->random);
    change->aggregate_id = gs_slice_make(digits, GS_NEW_ID_DIGITS);
    change->has_new_id = true;
    command->request.write.new_id = new_id;
}

struct gs_command *sim_make_write(struct sim_world *world, const char *type, const char *id, const char *ops) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write_change change = {.aggregate_type = text(type), .aggregate_id = sim_copy_text(&command->arena, id)};
    struct gs_buffer value = {0};
    struct gs_op *parsed = NULL;
    if (gs_json_parse(ops, strlen(ops), GS_VALUE_DEPTH_MAX, &value, NULL) != 0 ||
        gs_ops_parse(sim_copy_value(&command->arena, &value), "", &command->arena, &parsed, &change.op_count, NULL) !=
            0) {
        abort();
    }
    change.ops = parsed;
    if (id[0] == '\0') {
        ask_for_id(world, command, &change);
    }
    const struct gs_write write = {.event_type = text(type),
                                   .actor = text(type),
                                   .internal = strcmp(type, GS_SCHEMA_TYPE) == 0,
                                   .change_count = 1,
                                   .changes = gs_arena_copy(&command->arena, &change, sizeof change)};
    command->request.write.writes = gs_arena_copy(&command->arena, &write, sizeof write);
    command->request.write.count = 1;
    command->wait_ms = SIM_REQUEST_MS;
    command->waits_max = PENDING_MAX;
    command->owner = (void *)&world->asked; /* the response clears it */
    return command;
}

static int add_balance(void *context, const struct gs_rights *rights) {
    *(long long *)context += rights->value - rights->bound;
    return 0;
}

static long long bank_balance(const struct gs_core *core) {
    const struct gs_cell *cell = gs_cell_find(core, text(SIM_PURSE), text(BANK));
    long long balance = 0;
    if (cell != NULL && cell->aggregate != NULL) {
        (void)gs_aggregate_visit_rights(cell->aggregate, add_balance, &balance);
    }
    return balance;
}

static uint32_t count_full_services(const struct sim_players *players) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < players->world->plan.nodes; i++) {
        const struct player *player = &players->players[i];
        count += player->service == SIM_SERVES_ALL ? 1 : 0;
    }
    return count;
}

static struct gs_command *make_command(struct sim_players *players, uint32_t node, enum kind kind) {
    struct sim_world *world = players->world;
    const struct player *player = &players->players[node];
    char ops[OPS_SIZE];
    char id[GS_NEW_ID_DIGITS + 1] = BANK;
    players->serial++;
    switch (kind) {
    case SIGN_UP:
    case PLAY:
        return sim_make_write(world, SIM_HERO, kind == PLAY ? player->hero : "", LEVEL_UP);
    case NAME:
        (void)snprintf(id, sizeof id, "name-%u", players->serial);
        return sim_make_write(world, SIM_HERO, id, LEVEL_UP);
    case DRAW:
        (void)snprintf(ops, sizeof ops, "[" CREATE GRANT CHANGE "]", players->serial, -10LL);
        return sim_make_write(world, SIM_PURSE, player->purse, ops);
    case SPEND:
        (void)snprintf(id, sizeof id, "wage-%u", node);
        (void)snprintf(ops, sizeof ops, "[" CREATE CHANGE "]", player->has_wage ? -1LL : WAGE);
        break;
    case REWARD:
        (void)snprintf(ops, sizeof ops, "[" CREATE GRANT "]", players->serial);
        break;
    case WITHDRAW: /* the whole balance, and what the same write deposits */
        (void)snprintf(ops, sizeof ops, "[" CREATE CHANGE CHANGE "]", 1LL, -1 - bank_balance(world->nodes[node].core));
        break;
    default:
        (void)snprintf(ops, sizeof ops, "[" CREATE CHANGE "]", 3LL);
    }
    struct gs_command *command = sim_make_write(world, SIM_PURSE, id, ops);
    command->request.write.stored_in = kind == STORE ? count_full_services(players) : 0;
    return command;
}

/* Only one region empties the bank at a time, so that the gold is there. */
static bool may_withdraw(const struct sim_players *players, uint32_t node) {
    const struct gs_vector *applied = gs_core_applied(players->world->nodes[node].core);
    return !players->is_withdrawing && gs_vector_seq(applied, &players->withdrawal.origin) >= players->withdrawal.seq;
}

/* The node must be running. */
static struct request *send(struct sim_players *players, uint32_t node, enum kind kind) {
    struct sim_world *world = players->world;
    struct request *request = players->requests;
    while (request->is_pending) {
        if (++request == players->requests + PENDING_MAX) {
            abort();
        }
    }
    *request = (struct request){.is_pending = true,
                                .is_required = players->players[node].service >= kinds[kind].service,
                                .kind = kind,
                                .node = node,
                                .epoch = world->nodes[node].epoch,
                                .begun_ms = world->now_ms};
    players->is_withdrawing = players->is_withdrawing || kind == WITHDRAW;
    sim_tell(world, node, "is asked for %s", kinds[kind].name);
    if (kind == WRITE_THINGS || kind == READ_THING) {
        const struct sim_home_call call = {
            .kind = kind == READ_THING ? SIM_HOME_READ : SIM_HOME_SET,
            .first = (uint32_t)sim_below(&world->rng, SIM_THINGS),
            .count = kind == READ_THING ? 1 : 1 + (uint32_t)sim_below(&world->rng, SIM_THINGS)};
        request->thing = sim_homes_call(world, &world->nodes[node], &call, 0);
    } else {
        request->command = make_command(players, node, kind);
        sim_node_step(world, &world->nodes[node],
                      &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = request->command});
    }
    return request;
}

static void keep_success(struct sim_players *players, const struct request *request) {
    struct player *player = &players->players[request->node];
    const struct gs_command *command = request->command;
    const struct gs_write_result *result = &command->result.write.items[0];
    const struct gs_head event = {.origin = result->origin, .seq = result->seq};
    if (players->write_count == WRITES_MAX) {
        abort();
    }
    players->writes[players->write_count++] = (struct acknowledged){.node = request->node, .event = event};
    if (request->kind == WITHDRAW) {
        players->withdrawal = event;
    }
    if (request->is_orphan || player->service < SIM_SERVES_PLAIN) {
        return;
    }
    if (command->request.write.new_id != NULL) {
        memcpy(request->kind == DRAW ? player->purse : player->hero,
               command->request.write.writes[0].changes[0].aggregate_id.bytes, GS_NEW_ID_DIGITS);
    }
    player->has_wage = player->has_wage || request->kind == SPEND;
}

/* Sets the request's error. False if it is still pending. */
static bool read_result(struct sim_players *players, struct request *request) {
    const struct gs_command *command = request->command;
    const char *why = "";
    if (command == NULL) {
        if (request->thing->command != NULL) {
            return false;
        }
        const enum sim_home_outcome outcome = request->thing->outcome;
        request->error = outcome == SIM_HOME_WRITTEN || outcome == SIM_HOME_SAW ? 0 : GS_EHOME;
        why = request->thing->why;
    } else if (command->owner != NULL) {
        if (players->world->nodes[request->node].epoch == request->epoch) {
            return false;
        }
        request->error = GS_ESHUTDOWN;
    } else if (command->error != 0) {
        request->error = command->error;
        why = command->problem.detail;
    } else if (command->result.write.items[0].error != 0) {
        request->error = command->result.write.items[0].error;
        why = command->result.write.items[0].problem.detail;
    } else {
        keep_success(players, request);
    }
    (void)snprintf(request->why, sizeof request->why, "%s", why);
    return true;
}

static void finish(struct sim_players *players, struct request *request) {
    struct sim_world *world = players->world;
    struct player *player = &players->players[request->node];
    const char *name = kinds[request->kind].name;
    sim_tell(world, request->node, "answers %s: %s %s", name, gs_error_name(request->error), request->why);
    if (request->is_required && sim_judges(world, SIM_CHECK_UNDISTURBED, NULL) && request->error != 0) {
        sim_fail(world, "undisturbed: node %u rejects %s: %s %s", request->node, name, gs_error_name(request->error),
                 request->why);
    }
    if (player->service == SIM_SERVES_RETIRED && !request->is_orphan && request->kind != READ_THING &&
        sim_judges(world, SIM_CHECK_RETIRED, NULL) && request->error == 0) {
        sim_fail(world, "retired: node %u acknowledges %s", request->node, name);
    }
    if (request->is_probe) {
        struct probe *probe = &player->probes[request->kind];
        *probe =
            (struct probe){.is_due = request->error != 0, .next_ms = world->now_ms + RETRY_MS, .error = request->error};
        memcpy(probe->why, request->why, sizeof probe->why);
    }
    players->is_withdrawing = players->is_withdrawing && request->kind != WITHDRAW;
    gs_command_free(request->command);
    request->command = NULL;
    request->is_pending = false;
}

static void collect(struct sim_players *players) {
    for (struct request *request = players->requests; request < players->requests + PENDING_MAX; request++) {
        if (request->is_pending && read_result(players, request)) {
            finish(players, request);
        } else if (request->is_pending && request->is_required &&
                   players->world->now_ms > request->begun_ms + SIM_REQUEST_MS + POLL_MS) {
            sim_fail(players->world, "undisturbed: node %u does not answer %s", request->node,
                     kinds[request->kind].name);
        }
    }
}

static void send_any(struct sim_players *players) {
    struct sim_world *world = players->world;
    const uint32_t node = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    const enum kind kind = (enum kind)sim_below(&world->rng, KINDS);
    const struct gs_core *core = world->nodes[node].core;
    /* During the catch-up, the service rejects reads before they reach the core. */
    if (core != NULL && !(kind == READ_THING && gs_core_is_catching_up(core))) {
        (void)send(players, node, kind == WITHDRAW && !may_withdraw(players, node) ? DEPOSIT : kind);
    }
    const uint64_t every_ms = world->now_ms < players->rush_end_ms ? RUSH_EVERY_MS : EVERY_MS;
    players->next_ms = world->now_ms + sim_below(&world->rng, 2 * every_ms);
}

void sim_players_play(struct sim_players *players, uint64_t ms) {
    struct sim_world *world = players->world;
    const uint64_t end_ms = world->now_ms + ms;
    while (!world->failed && world->now_ms < end_ms) {
        if (world->now_ms >= players->next_ms) {
            send_any(players);
        }
        sim_run(world, end_ms - world->now_ms < POLL_MS ? end_ms - world->now_ms : POLL_MS);
        collect(players);
    }
}

void sim_players_rush(struct sim_players *players) {
    players->next_ms = players->world->now_ms;
    players->rush_end_ms = players->world->now_ms + RUSH_MS;
}

void sim_players_expect(struct sim_players *players, uint32_t node, enum sim_service service) {
    collect(players);
    struct player *player = &players->players[node];
    const bool leaves = service < SIM_SERVES_PLAIN && service != player->service;
    if (leaves) {
        *player = (struct player){0};
    }
    player->service = service;
    const uint32_t regions = count_full_services(players);
    for (struct request *request = players->requests; request < players->requests + PENDING_MAX; request++) {
        const bool is_here = request->node == node;
        if ((is_here && service < kinds[request->kind].service) ||
            (request->command != NULL && request->command->request.write.stored_in > regions)) {
            request->is_required = false;
        }
        request->is_orphan = request->is_orphan || (is_here && leaves);
    }
}

enum sim_service sim_players_expected(const struct sim_players *players, uint32_t node) {
    return players->players[node].service;
}

/* Sends the node's probes that are due. Returns the kind of one that has not succeeded yet, or KINDS. */
static enum kind send_probes(struct sim_players *players, uint32_t node) {
    enum kind open = KINDS;
    for (enum kind kind = 0; kind < KINDS; kind++) {
        struct probe *probe = &players->players[node].probes[kind];
        open = probe->is_due && (open == KINDS || probe->error != 0) ? kind : open;
        if (probe->is_due && probe->next_ms <= players->world->now_ms && players->world->nodes[node].core != NULL &&
            (kind != WITHDRAW || may_withdraw(players, node))) {
            probe->next_ms = UINT64_MAX;
            send(players, node, kind)->is_probe = true;
        }
    }
    return open;
}

void sim_players_resume(struct sim_players *players, const enum sim_service *services, uint64_t within_ms) {
    struct sim_world *world = players->world;
    const uint64_t end_ms = world->now_ms + within_ms;
    struct gs_head *last = &players->withdrawal;
    bool is_complete = false;
    bool is_kept = false;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        for (enum kind kind = 0; kind < KINDS; kind++) {
            players->players[i].probes[kind] = (struct probe){.is_due = services[i] >= kinds[kind].service};
        }
        is_complete = is_complete || services[i] == SIM_SERVES_ALL;
        is_kept = is_kept || (services[i] == SIM_SERVES_ALL && sim_region_holds(world, i, &last->origin, last->seq));
    }
    if (is_complete && !is_kept) {
        last->seq = 0; /* it was lost with its region */
    }
    for (bool is_open = true; is_open && !world->failed;) {
        is_open = false;
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            const enum kind kind = send_probes(players, i);
            is_open = is_open || kind != KINDS;
            if (kind != KINDS && world->now_ms > end_ms) {
                const struct probe *probe = &players->players[i].probes[kind];
                sim_fail(world, "resumed: node %u still does not serve %s: %s %s", i, kinds[kind].name,
                         gs_error_name(probe->error), probe->why);
            }
        }
        sim_players_play(players, POLL_MS);
    }
    sim_judged(world, SIM_CHECK_RESUMED);
}

int sim_players_deposit(struct sim_players *players, uint32_t node) {
    struct sim_world *world = players->world;
    struct probe *probe = &players->players[node].probes[DEPOSIT];
    const uint64_t end_ms = world->now_ms + world->plan.settle_ms;
    probe->next_ms = UINT64_MAX;
    send(players, node, DEPOSIT)->is_probe = true;
    while (!world->failed && probe->next_ms == UINT64_MAX) {
        sim_players_play(players, POLL_MS);
        if (world->now_ms > end_ms) {
            sim_fail(world, "node %u never answers a deposit", node);
        }
    }
    probe->is_due = false;
    return probe->error;
}

static bool have_homes(const struct sim_world *world) {
    bool all = true;
    for (uint32_t i = 0; all && i < world->plan.nodes; i++) {
        const struct gs_core *core = world->nodes[i].core;
        all = gs_home_step_of(core, text(SIM_HERO)) == GS_HOME_OWNED &&
              gs_home_step_of(core, text(SIM_THING)) == GS_HOME_OWNED;
    }
    return all;
}

void sim_players_declare(struct sim_players *players) {
    static const char ops[] = "[{\"op\":\"set\",\"path\":\"/schema\",\"value\":[{\"fields\":{},\"writes\":\"home\"}]}]";
    struct sim_world *world = players->world;
    struct gs_command *command = sim_make_write(world, GS_SCHEMA_TYPE, SIM_HERO, ops);
    players->requests[0].command = command; /* owns it if the run fails */
    sim_node_step(world, &world->nodes[0], &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    sim_homes_declare(world, &world->nodes[0]);
    const uint64_t end_ms = world->now_ms + DECLARE_MS;
    while (!world->failed && !have_homes(world)) {
        sim_run(world, POLL_MS);
        if (world->now_ms > end_ms) {
            sim_fail(world, "the regions do not confirm the schemas");
        }
    }
    if (!world->failed) {
        gs_command_free(command);
        players->requests[0].command = NULL;
    }
}

void sim_players_finish(struct sim_players *players) {
    players->next_ms = UINT64_MAX;
    for (uint32_t i = 0; i < PENDING_MAX; i++) {
        while (!players->world->failed && players->requests[i].is_pending && players->requests[i].is_required) {
            sim_players_play(players, POLL_MS);
        }
    }
}

static bool is_listed(struct sim_world *world, const struct acknowledged *write) {
    struct gs_command *command = gs_command_new(GS_COMMAND_FORKS);
    command->owner = (void *)&world->asked;
    sim_node_step(world, &world->nodes[write->node],
                  &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    bool listed = false;
    for (uint32_t i = 0; command->owner == NULL && i < command->result.forks.rejection_count; i++) {
        listed = listed || command->result.forks.rejections[i].seq == write->event.seq;
    }
    gs_command_free(command);
    return listed;
}

bool sim_players_are_accounted_for(struct sim_players *players, bool counts) {
    struct sim_world *world = players->world;
    const struct gs_vector *kept = gs_core_stored(world->nodes[sim_next_member(world, 0)].core);
    for (uint32_t i = 0; i < players->write_count; i++) {
        const struct acknowledged *write = &players->writes[i];
        const struct sim_loss *loss = sim_loss_find(world, write->node, &write->event.origin, write->event.seq);
        const bool is_kept = gs_vector_seq(kept, &write->event.origin) >= write->event.seq;
        const char *exemption = NULL;
        if (!is_kept && loss != NULL && loss->cause == SIM_LOSS_FAULT) {
            exemption = sim_loss_reason(loss);
        } else if (!is_kept && sim_is_out(world, write->node) &&
                   players->players[write->node].service != SIM_SERVES_RETIRED) {
            exemption = "the retired region reaches no member";
        }
        if (counts) {
            (void)sim_judges(world, SIM_CHECK_ACCOUNTED, exemption);
        }
        if (!is_kept && exemption == NULL && !(sim_is_out(world, write->node) && is_listed(world, write))) {
            return false;
        }
    }
    return true;
}
