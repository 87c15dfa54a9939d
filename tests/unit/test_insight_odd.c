/* What is odd, and what is not: a cheat that is repeated stays odd, a game that changes does not. */
#include "crdt/types/once.h"
#include "node/insight/anomalies.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define BEGIN_MS UINT64_C(1767225600000) /* the beginning of a day */

static const uint8_t secret[GS_SECRET_SIZE] = {1};

enum { PLAYERS = 60, SERVER = 1000 };

struct world {
    struct gs_anomalies *oddities;
    uint64_t now_ms;
};

static struct world open_world(void) {
    struct world world = {.oddities = gs_anomalies_new(NULL, secret), .now_ms = BEGIN_MS};
    assert_non_null(world.oddities);
    return world;
}

static const struct gs_slice gold = {(const uint8_t *)"gold", 4};
static const struct gs_slice bag = {(const uint8_t *)"bag", 3};

static struct gs_change add_gold(int64_t by) {
    return (struct gs_change){.kind = GS_OP_INCREMENT, .path = {.depth = 1, .names = &gold}, .by = by};
}

/* The actor changes a player, and a guild if there is anything to do with it. */
static bool act(struct world *world, const char *event_type, uint32_t actor, uint32_t player,
                const struct gs_delta *own, const struct gs_delta *guild) {
    char names[2][16];
    int lengths[2] = {snprintf(names[0], sizeof names[0], "a%u", actor),
                      snprintf(names[1], sizeof names[1], "p%u", player)};
    struct gs_event_change changed[2];
    memset(changed, 0, sizeof changed);
    changed[0].delta = *own;
    changed[0].aggregate_type = gs_slice_make("player", 6);
    changed[0].aggregate_id = gs_slice_make(names[1], (size_t)lengths[1]);
    if (guild != NULL) {
        changed[1].aggregate_type = gs_slice_make("guild", 5);
        changed[1].aggregate_id = gs_slice_make("g", 1);
        changed[1].delta = *guild;
    }
    const struct gs_event event = {.clock = gs_hlc_from_ms(world->now_ms),
                                   .event_type = gs_slice_make(event_type, strlen(event_type)),
                                   .actor = gs_slice_make(names[0], (size_t)lengths[0]),
                                   .change_count = guild != NULL ? 2 : 1,
                                   .changes = changed};
    struct gs_event_names hashes;
    gs_event_names_hash(secret, &event, &hashes);
    return gs_anomalies_evaluate(world->oddities, &event, &hashes, true);
}

/* The actor gains gold for a player. */
static bool gain(struct world *world, uint32_t actor, uint32_t player, int64_t by) {
    const struct gs_change change = add_gold(by);
    return act(world, "fight.won", actor, player, &(struct gs_delta){.count = 1, .changes = &change}, NULL);
}

/* A player gives `from` to the guild, which gets `to`. */
static bool give(struct world *world, uint32_t player, int64_t from, int64_t to) {
    const struct gs_change own = add_gold(-from);
    const struct gs_change theirs = add_gold(to);
    return act(world, "gold.given", player, player, &(struct gs_delta){.count = from > 0 ? 1 : 0, .changes = &own},
               &(struct gs_delta){.count = 1, .changes = &theirs});
}

/* A minute and a half in which everybody gains from 1 to 9, each by an own actor, or all by the server. */
static void play(struct world *world, bool by_server) {
    for (uint32_t i = 0; i < 10 * PLAYERS; i++) {
        world->now_ms += 150;
        assert_false(gain(world, by_server ? SERVER : i % PLAYERS, i % PLAYERS, i % 9 + 1));
    }
}

static void test_a_cheat_stays_odd(void **state) {
    (void)state;
    for (int by_server = 0; by_server < 2; by_server++) {
        struct world world = open_world();
        play(&world, by_server != 0);
        uint64_t since_ms = world.now_ms;
        for (int i = 0; i < 50; i++) {
            assert_true(gain(&world, by_server != 0 ? SERVER : 7, 7, 5000 + i));
            world.now_ms += 1000;
            assert_false(gain(&world, by_server != 0 ? SERVER : 8, 8, 9));
        }
        const struct gs_anomaly *item = gs_anomalies_at(world.oddities, 0);
        assert_int_equal(gs_anomalies_count(world.oddities), 1);
        assert_string_equal(item->id, "p7");
        assert_string_equal(item->path, "/gold");
        assert_int_equal(item->since_ms, since_ms);
        assert_true(item->seen >= 5049 && item->expected >= 9);
        gs_anomalies_free(world.oddities);
    }
}

/* One after the other, two weeks apart: half of all players in the end, and the game has not changed. */
static void test_cheaters_of_a_year(void **state) {
    struct world world = open_world();
    (void)state;
    play(&world, false);
    for (uint32_t i = 0; i < PLAYERS / 2; i++) {
        world.now_ms += UINT64_C(14) * 24 * 3600 * 1000;
        assert_true(gain(&world, i, i, 5000));
    }
    gs_anomalies_free(world.oddities);
}

/* A new reward for everybody: noticed at first, and soon usual. */
static void test_a_game_that_changes(void **state) {
    struct world world = open_world();
    uint32_t odd = 0;
    (void)state;
    play(&world, false);
    for (uint32_t i = 0; i < 3 * PLAYERS; i++) {
        world.now_ms += 150;
        odd += gain(&world, i % PLAYERS, i % PLAYERS, 3000) ? 1 : 0;
    }
    assert_in_range(odd, 5, 12);
    assert_true(gain(&world, 3, 3, 300000));
    gs_anomalies_free(world.oddities);
}

/* Forty in two seconds, half of them before the ten seconds are over that others are counted in. */
static void test_speed_over_a_border(void **state) {
    struct world world = open_world();
    uint32_t odd = 0;
    (void)state;
    for (int i = 0; i < 4; i++) {
        play(&world, false);
    }
    world.now_ms = (world.now_ms / GS_ANOMALY_SPEED_MS + 2) * GS_ANOMALY_SPEED_MS - 1000;
    for (int i = 0; i < 40; i++) {
        odd += gain(&world, 5, 5, 1) ? 1 : 0;
        world.now_ms += 50;
    }
    assert_in_range(odd, 5, 35);
    assert_int_equal(gs_anomalies_at(world.oddities, 0)->measure, GS_ANOMALY_SPEED);
    assert_string_equal(gs_anomalies_at(world.oddities, 0)->path, "");
    gs_anomalies_free(world.oddities);
}

/* Scripts that stop right behind such a border: what is left of each within it is no more than some do by hand. */
static void test_scripts_are_not_learned(void **state) {
    struct world world = open_world();
    (void)state;
    for (int i = 0; i < 4; i++) {
        play(&world, false);
    }
    for (uint32_t player = 0; player < 8; player++) {
        uint32_t odd = 0;
        world.now_ms = (world.now_ms / GS_ANOMALY_SPEED_MS + 4) * GS_ANOMALY_SPEED_MS - 900;
        for (int i = 0; i < 40; i++) {
            odd += gain(&world, player, player, 1) ? 1 : 0;
            world.now_ms += 50;
        }
        assert_true(odd > 0);
    }
    gs_anomalies_free(world.oddities);
}

/* Savings may move at once, but nobody has as much from nothing. */
static void test_what_moves_is_not_made(void **state) {
    struct world world = open_world();
    (void)state;
    for (uint32_t i = 0; i < 10 * PLAYERS; i++) {
        world.now_ms += 10000;
        assert_false(give(&world, i % PLAYERS, i % 9 + 1, i % 9 + 1));
    }
    assert_false(give(&world, 3, 300, 300));
    assert_false(give(&world, 4, 300, 285)); /* a fee */
    assert_true(give(&world, 5, 0, 300));
    assert_true(give(&world, 6, 3, 300));
    assert_true(give(&world, 7, 30000, 30000));
    gs_anomalies_free(world.oddities);
}

/* The rarest thing is worth far more than what is sold every day. */
static void test_a_rare_thing_is_sold(void **state) {
    struct world world = open_world();
    struct gs_change changes[] = {add_gold(300), {.kind = GS_OP_REMOVE, .path = {.depth = 1, .names = &bag}}};
    (void)state;
    play(&world, false);
    assert_true(act(&world, "fight.won", 3, 3, &(struct gs_delta){.count = 1, .changes = changes}, NULL));
    assert_false(act(&world, "fight.won", 4, 4, &(struct gs_delta){.count = 2, .changes = changes}, NULL));
    changes[0].by = 30000;
    assert_true(act(&world, "fight.won", 5, 5, &(struct gs_delta){.count = 2, .changes = changes}, NULL));
    gs_anomalies_free(world.oddities);
}

/* A day's sum: everybody fights ten times a day. Then all rewards are three times as great, and one player fights twice
 * as often as the others, which is all right; but not ten times as often. */
static void test_sums_in_a_festival(void **state) {
    struct world world = open_world();
    (void)state;
    for (int day = 0; day < 6; day++) {
        for (uint32_t i = 0; i < 10 * PLAYERS; i++) {
            world.now_ms = BEGIN_MS + (uint64_t)day * 86400000 + i * 100000;
            assert_false(gain(&world, i % PLAYERS, i % PLAYERS, (i % 9 + 1) * (day < 4 ? 10 : 30)));
            assert_false(day == 4 && i % PLAYERS == 3 && gain(&world, 3, 3, 270));
        }
    }
    uint32_t odd = 0;
    for (int i = 0; i < 100; i++) {
        world.now_ms += 60000;
        odd += gain(&world, 7, 7, 250) ? 1 : 0;
    }
    const struct gs_anomaly *item = gs_anomalies_at(world.oddities, 0);
    assert_in_range(odd, 20, 90);
    assert_int_equal(gs_anomalies_count(world.oddities), 1);
    assert_int_equal(item->measure, GS_ANOMALY_SUM);
    assert_in_range(item->seen, 25000, 28000);
    assert_in_range(item->expected, 1000, 4000);
    gs_anomalies_free(world.oddities);
}

static void test_a_grant_is_summed_once(void **state) {
    struct world world = open_world();
    struct gs_arena arena = {0};
    uint32_t odd[2] = {0};
    (void)state;
    for (uint64_t day = 0; day < 6; day++) {
        for (uint32_t i = 0; i < 10 * PLAYERS; i++) {
            world.now_ms = BEGIN_MS + day * 86400000 + i * 100000;
            assert_false(gain(&world, i % PLAYERS, i % PLAYERS, (i % 9 + 1) * 30));
        }
    }
    for (uint32_t i = 0; i < 200; i++) { /* player 0 repeats one name, and player 1 uses new ones */
        const uint32_t player = i % 2;
        struct gs_change change = add_gold(0);
        change.kind = GS_OP_INCREMENT_ONCE;
        assert_int_equal(gs_once_make(&(struct gs_once_name){.place = 1 + i * player}, 1, 250, &arena, &change.once),
                         0);
        world.now_ms += 30000;
        odd[player] +=
            act(&world, "fight.won", player, player, &(struct gs_delta){.count = 1, .changes = &change}, NULL);
    }
    assert_int_equal(odd[0], 0);
    assert_true(odd[1] > 0);
    gs_arena_close(&arena);
    gs_anomalies_free(world.oddities);
}

/* Fifty things at once, whatever else the event does between them. */
static void test_elements_are_counted(void **state) {
    enum { THINGS = 50 };
    static const uint8_t thing[] = {0xA1, 'x'};
    struct gs_change changes[2 * THINGS + 1];
    struct world world = open_world();
    (void)state;
    for (int i = 0; i < THINGS; i++) {
        changes[2 * i] = (struct gs_change){
            .kind = GS_OP_ADD, .path = {.depth = 1, .names = &bag}, .value = gs_slice_make(thing, sizeof thing)};
        changes[2 * i + 1] = add_gold(1);
    }
    changes[2 * THINGS] = (struct gs_change){.kind = GS_OP_REMOVE, .path = {.depth = 1, .names = &bag}};
    for (uint32_t i = 0; i < 10 * PLAYERS; i++) {
        world.now_ms += 10000;
        assert_false(
            act(&world, "found", i % PLAYERS, i % PLAYERS, &(struct gs_delta){.count = 1, .changes = changes}, NULL));
    }
    assert_true(act(&world, "found", 3, 3, &(struct gs_delta){.count = 2 * THINGS + 1, .changes = changes}, NULL));
    assert_string_equal(gs_anomalies_at(world.oddities, 0)->path, "/bag");
    assert_true(gs_anomalies_at(world.oddities, 0)->seen == THINGS);
    gs_anomalies_free(world.oddities);
}

static void test_nothing_is_odd_at_first(void **state) {
    struct world world = open_world();
    (void)state;
    for (uint32_t i = 0; i < 24; i++) {
        assert_false(gain(&world, i, i, i % 2 == 0 ? 1 : 1000000));
    }
    assert_null(gs_anomalies_at(world.oddities, 0));
    gs_anomalies_free(world.oddities);
}

/* Adds to the counter /FIELD of the aggregate hero/ID. */
static bool count(struct world *world, const char *actor, uint32_t id, uint32_t field, int64_t by) {
    char texts[2][16];
    const struct gs_slice name = gs_slice_make(texts[0], (size_t)snprintf(texts[0], sizeof texts[0], "%u", field));
    const struct gs_change change = {.kind = GS_OP_INCREMENT, .path = {.depth = 1, .names = &name}, .by = by};
    const struct gs_event_change changed = {
        .aggregate_type = gs_slice_make("hero", 4),
        .aggregate_id = gs_slice_make(texts[1], (size_t)snprintf(texts[1], sizeof texts[1], "%u", id)),
        .delta = {.count = 1, .changes = &change}};
    const struct gs_event event = {.clock = gs_hlc_from_ms(world->now_ms),
                                   .event_type = gs_slice_make("state.patch", 11),
                                   .actor = gs_slice_make(actor, strlen(actor)),
                                   .change_count = 1,
                                   .changes = &changed};
    struct gs_event_names hashes;
    gs_event_names_hash(secret, &event, &hashes);
    return gs_anomalies_evaluate(world->oddities, &event, &hashes, true);
}

static void establish(struct world *world, const char *actor_prefix, uint32_t field) {
    for (uint32_t i = 0; i < PLAYERS; i++) {
        char actor[32];
        (void)snprintf(actor, sizeof actor, "%s%u", actor_prefix, i);
        (void)count(world, actor, i, field, 10);
    }
}

static void test_a_player_cannot_fill_the_baselines(void **state) {
    struct world world = open_world();
    (void)state;
    establish(&world, "server", 0);
    world.now_ms += 2 * 3600 * 1000;
    for (uint32_t i = 0; i < 5 * GS_ANOMALY_BASELINES; i++) {
        (void)count(&world, "player:bob", i, 100 + i, 1);
    }
    establish(&world, "server", 1);
    establish(&world, "player:", 2);
    world.now_ms += 3 * GS_ANOMALY_SPEED_MS;
    for (uint32_t field = 0; field < 3; field++) {
        assert_false(count(&world, "player:bob", 7, field, 10));
        assert_true(count(&world, "player:bob", 7, field, 9000000));
    }
    gs_anomalies_free(world.oddities);
}

static void test_a_player_cannot_flush_the_anomalies(void **state) {
    struct world world = open_world();
    (void)state;
    for (uint32_t field = 0; field <= GS_ANOMALY_RETAINED; field++) {
        establish(&world, "server", field);
    }
    assert_true(count(&world, "player:eve", 1, 0, 50000));
    for (uint32_t field = 0; field <= GS_ANOMALY_RETAINED; field++) {
        assert_true(count(&world, "player:bob", 2, field, field == 100 ? 9000000 : 50000));
    }
    assert_string_equal(gs_anomalies_at(world.oddities, GS_ANOMALY_PLAYER_RETAINED)->actor, "player:eve");
    uint32_t worst = 0;
    for (uint32_t i = 0; i < GS_ANOMALY_PLAYER_RETAINED; i++) {
        worst += gs_anomalies_at(world.oddities, i)->seen == 9000000;
    }
    assert_int_equal(worst, 1);
    gs_anomalies_free(world.oddities);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_cheat_stays_odd),
        cmocka_unit_test(test_cheaters_of_a_year),
        cmocka_unit_test(test_a_game_that_changes),
        cmocka_unit_test(test_speed_over_a_border),
        cmocka_unit_test(test_scripts_are_not_learned),
        cmocka_unit_test(test_what_moves_is_not_made),
        cmocka_unit_test(test_a_rare_thing_is_sold),
        cmocka_unit_test(test_sums_in_a_festival),
        cmocka_unit_test(test_elements_are_counted),
        cmocka_unit_test(test_nothing_is_odd_at_first),
        cmocka_unit_test(test_a_grant_is_summed_once),
        cmocka_unit_test(test_a_player_cannot_fill_the_baselines),
        cmocka_unit_test(test_a_player_cannot_flush_the_anomalies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
