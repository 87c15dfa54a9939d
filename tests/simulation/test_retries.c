/* Seeded runs in which a marked retry overtakes the first attempt of a purchase. The delayed attempt arrives later in
 * any region, perhaps after a restart and with enough gold. It must get the retry's results, and change nothing.
 *
 * usage: test_retries [RUNS [FIRST_SEED]] */
#include "tests/simulation/checks.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/options.h"
#include "tests/simulation/sessions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { NODES = 3, ROUNDS = 6, ITEMS_MAX = 3, WAIT_MS = 120000 };

#define EARN "[{'op':'increment','path':'/gold','by':10}]"
#define BUY "[{'op':'require','path':'/gold','min':10},{'op':'increment','path':'/gold','by':-10}]"

static uint64_t run_count = 15;
static uint64_t first_seed = 1;

/* A request of `count` events, each of which spends 10 gold. */
struct purchase {
    char id[8];
    uint8_t key;
    uint32_t count;
    bool is_atomic;
};

static struct gs_command *submit(struct sim_world *world, uint32_t node, const struct purchase *purchase,
                                 bool is_marked) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write *writes = gs_arena_alloc(&command->arena, ITEMS_MAX * sizeof *writes);
    struct gs_write_change *change = gs_arena_alloc(&command->arena, sizeof *change);
    const struct gs_slice type = gs_slice_make(SIM_THING, strlen(SIM_THING));
    struct gs_op *ops = NULL;
    *change = (struct gs_write_change){.aggregate_type = type,
                                       .aggregate_id = gs_slice_make(purchase->id, strlen(purchase->id))};
    assert_int_equal(
        gs_ops_parse(sim_session_parse(&command->arena, BUY), "", &command->arena, &ops, &change->op_count, NULL), 0);
    change->ops = ops;
    for (uint32_t i = 0; i < purchase->count; i++) {
        writes[i] = (struct gs_write){.event_type = type,
                                      .idempotency = {.present = true, .item = i, .key = {purchase->key}},
                                      .change_count = 1,
                                      .changes = change};
    }
    command->request.write.writes = writes;
    command->request.write.count = purchase->count;
    command->request.write.atomic = purchase->is_atomic;
    command->request.write.follows_unknown = is_marked;
    sim_requests_recall(&world->nodes[node], command);
    return sim_session_submit(world, node, command);
}

/* Waits for the response, and frees the command. Returns the number of events that it reports as applied. */
static uint32_t await_applied(struct sim_world *world, struct gs_command *command) {
    for (int ms = 0; command->owner != NULL && !world->failed && ms < WAIT_MS; ms++) {
        sim_run(world, 1);
    }
    assert_null(command->owner);
    assert_int_equal(command->error, 0);
    uint32_t applied = 0;
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        applied += command->result.write.items[i].error == 0 ? 1 : 0;
    }
    applied = command->request.write.atomic && applied < command->request.write.count ? 0 : applied;
    gs_command_free(command);
    return applied;
}

static void await_agreement(struct sim_world *world) {
    for (int ms = 0; ms < WAIT_MS && !world->failed && (ms == 0 || !sim_all_agree(world) || !sim_all_linked(world));
         ms += 50) {
        sim_run(world, 50);
    }
    assert_true(sim_all_agree(world));
}

static void earn(struct sim_world *world, uint32_t node, const char *id, uint32_t times) {
    for (uint32_t i = 0; i < times; i++) {
        assert_int_equal(sim_session_write(world, node, id, EARN), 0);
    }
}

/* Returns true if the retry was rejected entirely. */
static bool play_round(struct sim_world *world, struct sim_rng *rng, uint32_t round) {
    struct purchase purchase = {.key = (uint8_t)(round + 1), .count = 1 + (uint32_t)sim_below(rng, ITEMS_MAX)};
    const uint32_t node = (uint32_t)sim_below(rng, NODES);
    const uint32_t late_node = (uint32_t)sim_below(rng, NODES);
    const uint32_t funds = (uint32_t)sim_below(rng, purchase.count + 1);
    purchase.is_atomic = sim_chance(rng, 50);
    (void)snprintf(purchase.id, sizeof purchase.id, "p%u", (unsigned)round);
    earn(world, node, purchase.id, funds);

    /* A second retry repeats the first one's results, so its response must wait until they are stored too. */
    struct gs_command *ignored = sim_chance(rng, 50) ? submit(world, node, &purchase, true) : NULL;
    const uint32_t applied = await_applied(world, submit(world, node, &purchase, true));
    assert_int_equal(applied, purchase.is_atomic && funds < purchase.count ? 0 : funds);
    if (sim_chance(rng, 40)) {
        sim_sessions_restart(world, node);
        gs_command_free(ignored);
    } else if (ignored != NULL) {
        assert_int_equal(await_applied(world, ignored), applied);
    }
    await_agreement(world);
    earn(world, late_node, purchase.id, ITEMS_MAX);
    assert_int_equal(await_applied(world, submit(world, late_node, &purchase, false)), applied);

    char expected[32];
    (void)snprintf(expected, sizeof expected, "{'gold':%u}", (unsigned)(10 * (funds + ITEMS_MAX - applied)));
    assert_string_equal(sim_session_read(world, late_node, purchase.id).state, expected);
    return applied == 0;
}

static void test_a_delayed_attempt_gets_the_results_of_its_retry(void **state) {
    uint64_t rejected = 0;
    (void)state;
    for (uint64_t seed = first_seed; seed < first_seed + run_count; seed++) {
        print_message("seed %llu\n", (unsigned long long)seed);
        struct sim_world *world = sim_sessions_open_seeded(seed, NODES);
        struct sim_rng rng = {.state = seed};
        for (uint32_t round = 0; round < ROUNDS; round++) {
            rejected += play_round(world, &rng, round) ? 1 : 0;
        }
        await_agreement(world);
        sim_sessions_close(world);
    }
    assert_true(run_count < 10 || rejected >= run_count);
}

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_delayed_attempt_gets_the_results_of_its_retry)};
    if (!sim_options_read(&argc, argv)) {
        return 2;
    }
    run_count = argc > 1 ? strtoull(argv[1], NULL, 10) : run_count;
    first_seed = argc > 2 ? strtoull(argv[2], NULL, 10) : first_seed;
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
