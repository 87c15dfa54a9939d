/* The core caches that it holds a home, but never beyond a change of the record or of its own incarnation. */
#include "node/core/home/home.h"
#include "node/core/identity/incarnation.h"
#include "node/core/storage.h"
#include "tests/unit/core_fixture.h"

#define TYPE gs_slice_make("hero", 4)
#define ID gs_slice_make("ada", 3)

static const struct gs_origin_state *holder_of(struct gs_core *core) {
    const struct gs_origin_state *holder = NULL;
    assert_int_equal(gs_home_holder(core, TYPE, ID, &holder), 0);
    return holder;
}

static int open_with_home(void **state) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    *state = fixture;
    assert_non_null(fixture);
    core_open(fixture, 0);
    assert_int_equal(core_start(fixture), 0);
    assert_int_equal(gs_home_begin(fixture->core, TYPE, ID), 0);
    core_tick(fixture, 1);
    core_settle(fixture);
    assert_ptr_equal(holder_of(fixture->core), fixture->core->origins.self);
    return 0;
}

static int close_fixture(void **state) {
    core_close(*state);
    free(*state);
    return 0;
}

static void test_the_record_is_read_once_for_each_change(void **state) {
    struct gs_core *core = ((struct core_fixture *)*state)->core;
    struct gs_cell *record = gs_home_record(core, TYPE, ID);
    gs_aggregate_erase(record->aggregate);
    assert_ptr_equal(holder_of(core), core->origins.self);
    gs_cell_account(core, record);
    assert_null(holder_of(core));
}

static void test_a_new_incarnation_does_not_inherit_the_home(void **state) {
    struct gs_core *core = ((struct core_fixture *)*state)->core;
    const struct gs_origin_state *earlier = core->origins.self;
    assert_int_equal(gs_core_reincarnate(core), 0);
    assert_ptr_not_equal(core->origins.self, earlier);
    assert_ptr_equal(holder_of(core), earlier);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_record_is_read_once_for_each_change, open_with_home, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_new_incarnation_does_not_inherit_the_home, open_with_home,
                                        close_fixture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
