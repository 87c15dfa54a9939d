/* A chat with `keep`, and best scores, in seeded runs with partitions, restarts, skewed clocks and evicted states. The
 * result is compared with what the accepted writes require, whatever their order was.
 *
 * usage: test_logs [RUNS] */
#include "tests/simulation/options.h"
#include "tests/simulation/sessions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { ACTIONS = 60, KEEP = 8, NODES_MAX = 4, PER_NODE = 1000 /* a message is node * PER_NODE + its number there */ };

static uint64_t run_count = 30;

struct model {
    uint32_t sent[NODES_MAX];
    uint32_t total;
    uint32_t best, lap;
};

static void write_one(struct sim_world *world, uint32_t node, struct model *model) {
    char ops[256];
    uint32_t score = 1 + (uint32_t)sim_below(&world->rng, 1000);
    (void)snprintf(ops, sizeof ops,
                   "[{'op':'append','path':'/chat','value':%u,'keep':%d},"
                   "{'op':'score','path':'/best','member':'x','max':%u},"
                   "{'op':'score','path':'/lap','member':'x','min':%u}]",
                   (unsigned)(node * PER_NODE + model->sent[node]), KEEP, (unsigned)score, (unsigned)score);
    assert_int_equal(sim_session_write(world, node, "room", ops), 0);
    model->sent[node]++;
    model->total++;
    model->best = score > model->best ? score : model->best;
    model->lap = score < model->lap ? score : model->lap;
}

/* The arrays differ in the ids and contents of their letters, so they update, delete and append entries. */
static void edit_mail(struct sim_world *world, uint32_t node) {
    char ops[256];
    (void)snprintf(ops, sizeof ops,
                   "[{'op':'create','path':'/mail','type':'log'},"
                   "{'op':'set','path':'/mail','value':[{'id':1,'n':%u},{'id':%u,'n':%u}]}]",
                   (unsigned)sim_below(&world->rng, 3), 2 + (unsigned)sim_below(&world->rng, 2), (unsigned)node);
    assert_int_equal(sim_session_write(world, node, "inbox", ops), 0);
}

/* The chat is full, and each writer's messages in it are its last ones, in their order. */
static void check_end(const char *state, const struct model *model) {
    char expected[64];
    uint32_t next[NODES_MAX] = {0}; /* one more than the writer's last message so far; 0: none */
    uint32_t count = 0;
    (void)snprintf(expected, sizeof expected, "'best':[{'member':'x','score':%u}]", (unsigned)model->best);
    assert_non_null(strstr(state, expected));
    (void)snprintf(expected, sizeof expected, "'lap':[{'member':'x','score':%u}]", (unsigned)model->lap);
    assert_non_null(strstr(state, expected));
    char *at = strstr(state, "'chat':[");
    assert_non_null(at);
    for (at = strchr(at, '['); *at != ']'; count++) {
        uint32_t message = (uint32_t)strtoul(at + 1, &at, 10);
        uint32_t node = message / PER_NODE;
        assert_true(node < NODES_MAX && (next[node] == 0 || next[node] == message % PER_NODE));
        next[node] = message % PER_NODE + 1;
    }
    assert_int_equal(count, model->total < KEEP ? model->total : KEEP);
    for (uint32_t node = 0; node < NODES_MAX; node++) {
        assert_true(next[node] == 0 || next[node] == model->sent[node]);
    }
}

static void run(uint64_t seed) {
    uint32_t nodes = 2 + (uint32_t)(seed % (NODES_MAX - 1));
    struct sim_world *world = sim_sessions_open_seeded(seed, nodes);
    struct model model = {.lap = UINT32_MAX};
    for (uint32_t node = 0; node < nodes; node++) {
        world->nodes[node].clock_offset_ms += (int64_t)sim_below(&world->rng, 300);
    }
    for (uint32_t i = 0; i < ACTIONS; i++) {
        uint32_t node = (uint32_t)sim_below(&world->rng, nodes);
        sim_run(world, sim_below(&world->rng, 30));
        if (sim_chance(&world->rng, 10)) {
            sim_sessions_isolate(world, node, sim_chance(&world->rng, 60));
        } else if (sim_chance(&world->rng, 3)) {
            sim_sessions_restart(world, node);
        } else {
            write_one(world, node, &model);
            edit_mail(world, node);
        }
    }
    sim_sessions_settle(world);
    for (uint32_t node = 0; node < nodes; node++) {
        const struct sim_session session = sim_session_read(world, node, "room");
        check_end(session.state, &model);
        const struct sim_session first = sim_session_read(world, 0, "inbox");
        const struct sim_session inbox = sim_session_read(world, node, "inbox");
        assert_string_equal(inbox.state, first.state);
    }
    sim_sessions_close(world);
}

static void test_seeded_runs(void **state) {
    (void)state;
    for (uint64_t seed = 1; seed <= run_count; seed++) {
        run(seed);
    }
}

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_seeded_runs)};
    if (!sim_options_read(&argc, argv)) {
        return 2;
    }
    run_count = argc > 1 ? strtoull(argv[1], NULL, 10) : run_count;
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
