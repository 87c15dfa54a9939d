/* The cache gets what the rest of the process leaves of the memory budget. */
#include "node/runtime/health/memory_budget.h"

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

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_cache_gets_the_rest),
        cmocka_unit_test(test_an_excess_is_given_up_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
