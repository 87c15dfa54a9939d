/* The cache gets what the rest of the process leaves of the memory budget, and free memory is returned. */
#include "node/runtime/health/memory_budget.h"
#include "node/runtime/health/memory_trim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_the_cache_gets_the_rest(void **state) {
    struct gs_memory_budget budget = {.bytes = 1600};
    (void)state;
    assert_int_equal(gs_memory_budget_room(&budget, 500, 200), 1300);
    assert_int_equal(gs_memory_budget_room(&budget, 1600, 1000), 1000);
    assert_int_equal(gs_memory_budget_room(&budget, 1700, 1000), 900);
}

static void test_an_excess_is_given_up_once(void **state) {
    struct gs_memory_budget budget = {.bytes = 1600};
    (void)state;
    assert_int_equal(gs_memory_budget_room(&budget, 1700, 1000), 900);
    assert_int_equal(gs_memory_budget_room(&budget, 1700, 900), 900); /* the allocator keeps the freed memory */
    assert_int_equal(gs_memory_budget_room(&budget, 1750, 900), 850);
    assert_int_equal(gs_memory_budget_room(&budget, 5000, 850), 100);
    assert_int_equal(gs_memory_budget_room(&budget, 1200, 100), 500);
    assert_int_equal(gs_memory_budget_room(&budget, 1610, 500), 490);
}

/* Returns the number of trims in the next `seconds`, during which the process has these sizes in MiB. */
static int count_trims(struct gs_memory_trim *trim, uint64_t *now_s, int seconds, uint64_t resident, uint64_t cached) {
    int count = 0;
    for (int i = 0; i < seconds; i++) {
        count += gs_memory_trim_is_due(trim, resident << 20U, cached << 20U, ++*now_s * 1000) ? 1 : 0;
    }
    return count;
}

static void test_only_growth_outside_the_cache_causes_trims(void **state) {
    struct gs_memory_trim trim = {0};
    uint64_t now_s = 0;
    (void)state;
    assert_int_equal(count_trims(&trim, &now_s, 3600, 30, 0), 0);
    assert_int_equal(count_trims(&trim, &now_s, 3600, 8000, 7500), 0);
    assert_int_equal(count_trims(&trim, &now_s, 3600, 400, 250), 6); /* new connections: the memory is in use */
    assert_int_equal(count_trims(&trim, &now_s, 3600, 440, 250), 0);
    for (int burst = 0; burst < 10; burst++) {
        assert_int_equal(count_trims(&trim, &now_s, 5, 650, 250), 0);
        assert_int_equal(count_trims(&trim, &now_s, 1, 650, 250), 1);
        assert_int_equal(count_trims(&trim, &now_s, 3600, 410, 250), 0);
    }
    assert_int_equal(count_trims(&trim, &now_s, 1, 280, 250), 0); /* the clients have left */
    assert_int_equal(count_trims(&trim, &now_s, 6, 400, 250), 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_cache_gets_the_rest),
        cmocka_unit_test(test_an_excess_is_given_up_once),
        cmocka_unit_test(test_only_growth_outside_the_cache_causes_trims),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
