/* The order of rebuilds, and those that nobody awaits. No store is attached, so every attempt fails with GS_ESTORE. */
#include "node/runtime/repair/rebuilder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { LEAVES = 200, STATES = 100, ABANDONED = 150 };

struct results {
    uint64_t numbers[LEAVES + STATES];
    uint32_t count;
};

static bool is_awaited(void *context, uint64_t number) {
    (void)context;
    return number != ABANDONED;
}

static void on_rebuilt(void *context, uint64_t number, int error, uint64_t version, gs_hlc updated,
                       struct gs_slice state, const gs_hash *leaf) {
    struct results *results = context;
    (void)version, (void)updated, (void)state, (void)leaf;
    assert_int_equal(error, number == ABANDONED ? GS_EGONE : GS_ESTORE);
    results->numbers[results->count++] = number;
}

static void on_stopped(void *context) {
    (void)context;
}

static void test_states_pass_leaves(void **state) {
    struct gs_trust_entry entry = {0};
    const struct gs_trust trust = {.entries = &entry, .count = 1};
    struct results results = {0};
    uv_loop_t loop;
    struct gs_background_pool pool = {.loop = &loop};
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    struct gs_history_pool *history = gs_history_pool_new();
    struct gs_rebuilder *rebuilder = gs_rebuilder_new(&pool, history, is_awaited, on_rebuilt, &results);
    for (uint64_t number = 0; number < LEAVES + STATES; number++) {
        struct gs_core_rebuild rebuild = {.number = number, .name = "t/a", .is_leaf = number < LEAVES};
        gs_rebuilder_put(rebuilder, &rebuild, &trust);
    }
    while (results.count < LEAVES + STATES) {
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(results.numbers[0], 0); /* its round began at once */
    for (uint32_t i = 1; i < results.count; i++) {
        assert_int_equal(results.numbers[i], i <= STATES ? LEAVES + i - 1 : i - STATES);
    }
    gs_background_pool_stop(&pool, on_stopped, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    gs_history_pool_free(history);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_states_pass_leaves)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
