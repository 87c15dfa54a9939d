#include "tests/simulation/split_model.h"

#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/model/erasure.h"
#include "node/model/internal_types.h"

#include <globalstate/json.h>
#include <globalstate/whole.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { NAME_MAX_BYTES = 16, TRIES_MAX = 10, RETRY_MS = 1000 };

/* One aggregate in the shard that owns it. */
struct subject {
    struct sim_world *world;
    const char *type;
    uint32_t player;
    struct gs_slice state;
    /* What the calls that took effect add up to. */
    int64_t turns, gold;
    uint64_t distant_timers;
    bool has_grant[SIM_GAME_GRANTS];
};

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static int64_t field(const struct subject *subject, const char *name) {
    const struct gs_slice value = subject->state.length > 0 ? gs_map_get(subject->state, name) : subject->state;
    int64_t number = 0;
    assert_true(value.length == 0 || gs_whole_read(value, &number));
    return number;
}

static void expect_field(const struct subject *subject, const char *name, int64_t expected) {
    if (field(subject, name) != expected) {
        fail_msg("/%s of %s/%s is %lld instead of %lld", name, subject->type, sim_player_id(subject->player),
                 (long long)field(subject, name), (long long)expected);
    }
}

static bool concerns(const struct subject *subject, const struct sim_game_call *call) {
    return strcmp(sim_game_type(call), subject->type) == 0 && sim_player_is_in(subject->player, call->shard) &&
           (call->player == subject->player || (sim_game_has_other(call) && call->other == subject->player));
}

static bool is_inherited(const struct subject *subject, const struct sim_game_call *call) {
    return call->shard.count < subject->world->plan.shard.count;
}

/* Returns whether the call took effect. */
static bool check_effect(struct sim_split_model *model, const struct subject *subject, uint32_t number) {
    const struct sim_game_call *call = &model->game->calls[number];
    const int outcome = sim_game_outcome(call);
    char name[NAME_MAX_BYTES];
    (void)snprintf(name, sizeof name, "c%u", number);
    if (!model->effects[number].is_known) {
        model->effects[number].is_known = true;
        model->effects[number].is_applied = outcome == GS_EUNCERTAIN ? field(subject, name) > 0 : outcome == 0;
    }
    const bool is_applied = model->effects[number].is_applied;
    expect_field(subject, name, is_applied);
    name[0] = 'f';
    expect_field(subject, name, is_applied && call->kind == SIM_GAME_TIMER);
    return is_applied;
}

static void add_call(struct subject *subject, const struct sim_game_call *call, struct sim_split_cases *cases) {
    const bool inherited = is_inherited(subject, call);
    cases->inherited_writes += inherited;
    cases->new_writes += !inherited;
    cases->divided_writes += !sim_player_is_in(call->player, subject->world->plan.shard);
    cases->fired_timers += inherited && call->kind == SIM_GAME_TIMER;
    cases->distant_timers += inherited && call->kind == SIM_GAME_DISTANT_TIMER;
    switch (call->kind) {
    case SIM_GAME_ADD:
        subject->gold += call->amount;
        break;
    case SIM_GAME_PAY:
        subject->gold += call->player == subject->player ? -call->amount : call->amount;
        break;
    case SIM_GAME_GRANT:
        cases->repeated_grants += subject->has_grant[call->amount];
        subject->gold += subject->has_grant[call->amount] ? 0 : SIM_GAME_GRANT_GOLD;
        subject->has_grant[call->amount] = true;
        break;
    default:
        subject->turns++;
        subject->distant_timers += call->kind == SIM_GAME_DISTANT_TIMER;
    }
}

/* Calls a random region. On slow links, the first tries can end before the home or the rights arrive. */
static void expect_call(struct sim_game *game, const struct subject *subject, struct sim_game_call call, int expected) {
    struct sim_world *world = subject->world;
    const uint32_t node = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    call.player = call.other = subject->player;
    int error = sim_game_call(game, world, node, call);
    for (int i = 1; i < TRIES_MAX && expected == 0 && (error == GS_EHOME || error == GS_EBOUND); i++) {
        sim_run(world, RETRY_MS);
        error = sim_game_call(game, world, node, call);
    }
    if (error != expected) {
        fail_msg("node %u responds to call %u with %s instead of %s: %s", node, game->count - 1, gs_error_name(error),
                 gs_error_name(expected),
                 error != GS_EUNCERTAIN ? game->calls[game->count - 1].command->result.write.items[0].problem.detail
                                        : "");
    }
}

/* Returns whether the aggregate is erased. */
static bool check_erasure(struct sim_split_model *model, const struct subject *subject) {
    const bool is_erased =
        gs_erasure_has(subject->world->nodes[0].core, text(subject->type), text(sim_player_id(subject->player)));
    bool may_be_erased = false;
    for (uint32_t i = 0; i < model->game->count; i++) {
        const struct sim_game_call *call = &model->game->calls[i];
        if (sim_game_is_erasure(call) && concerns(subject, call)) {
            const int outcome = sim_game_outcome(call);
            assert_true(outcome != 0 || is_erased);
            may_be_erased = may_be_erased || outcome == 0 || outcome == GS_EUNCERTAIN;
            model->cases->inherited_erasures += outcome == 0 && is_inherited(subject, call);
        }
    }
    assert_true(!is_erased || (may_be_erased && subject->state.length == 0));
    return is_erased;
}

static void check_state(struct sim_split_model *model, struct subject *subject) {
    const bool is_hero = strcmp(subject->type, SIM_HERO) == 0;
    const struct sim_game_call turn = {.kind = SIM_GAME_TURN};
    const struct sim_game_call spend_one = {.kind = SIM_GAME_ADD, .amount = -1};
    if (check_erasure(model, subject)) {
        expect_call(model->game, subject, is_hero ? turn : spend_one, GS_EERASED);
        return;
    }
    for (uint32_t i = 0; i < model->game->count; i++) {
        const struct sim_game_call *call = &model->game->calls[i];
        if (!sim_game_is_erasure(call) && concerns(subject, call) && check_effect(model, subject, i)) {
            add_call(subject, call, model->cases);
        }
    }
    if (is_hero) {
        expect_field(subject, "turn", subject->turns);
        expect_call(model->game, subject, turn, 0);
        return;
    }
    expect_field(subject, "gold", subject->gold);
    assert_true(subject->gold >= 0);
    if (subject->gold > 0) {
        expect_call(model->game, subject, (struct sim_game_call){.kind = SIM_GAME_ADD, .amount = -subject->gold}, 0);
        model->cases->emptied_wallets++;
    }
    expect_call(model->game, subject, spend_one, GS_EBOUND);
}

/* Returns the number of timers that the aggregate must have. */
static uint64_t check_owned(struct sim_split_model *model, struct sim_world *world, const char *type, uint32_t player) {
    struct gs_arena arena = {0};
    struct subject subject = {.world = world, .type = type, .player = player, .gold = SIM_GAME_FIRST_GOLD};
    subject.state = sim_game_read(world, 0, type, player, &arena);
    for (uint32_t i = 1; i < world->plan.nodes; i++) {
        assert_int_equal(gs_slice_compare(sim_game_read(world, i, type, player, &arena), subject.state), 0);
    }
    check_state(model, &subject);
    gs_arena_close(&arena);
    return subject.distant_timers;
}

static void check_foreign(struct sim_split_model *model, const struct sim_world *world, uint32_t player) {
    static const char *const types[] = {SIM_HERO, SIM_WALLET, (GS_HOME_PREFIX SIM_HERO), (GS_HOME_PREFIX SIM_WALLET)};
    const struct gs_slice id = text(sim_player_id(player));
    for (uint32_t node = 0; node < world->plan.nodes; node++) {
        const struct gs_core *core = world->nodes[node].core;
        for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
            assert_null(gs_cell_find(core, text(types[i]), id));
        }
        /* The log still has the aggregate's events, so the shard must retain the erasures that it or a predecessor
         * accepted. */
        for (uint32_t i = 0; i < model->game->count; i++) {
            const struct sim_game_call *call = &model->game->calls[i];
            const bool is_in_log =
                call->shard.count == 0 || world->plan.shard.index % call->shard.count == call->shard.index;
            if (sim_game_is_erasure(call) && call->player == player && is_in_log && sim_game_outcome(call) == 0) {
                char record[GS_ERASURE_ID_SIZE];
                assert_non_null(
                    gs_cell_find(core, text(GS_ERASURE_TYPE), gs_erasure_id(text(sim_game_type(call)), id, record)));
                model->cases->foreign_erasures += node == 0 && !sim_player_is_in(player, call->shard);
            }
        }
    }
}

void sim_split_model_check(struct sim_split_model *model, struct sim_world *world) {
    uint64_t timers = 0;
    for (uint32_t player = 0; player < SIM_PLAYERS; player++) {
        if (sim_player_is_in(player, world->plan.shard)) {
            timers += check_owned(model, world, SIM_HERO, player);
            timers += check_owned(model, world, SIM_WALLET, player);
        } else {
            check_foreign(model, world, player);
        }
    }
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        assert_int_equal(world->nodes[i].core->stats.timers, timers);
        assert_int_equal(world->nodes[i].core->stats.held, 0);
    }
}
