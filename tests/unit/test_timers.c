/* Timers in an aggregate: they are hidden, and share the reserved name with the expiry time without disturbing it. */
#include "tests/unit/replica_fixture.h"

#include <globalstate/expiry.h>
#include <globalstate/growth.h>
#include <globalstate/timers.h>

#include <stdio.h>

#define NOW gs_hlc_from_ms(1000)

static struct gs_arena arena;
static struct replica replica;
static struct gs_delta delta;

static void write_ops(const char *ops) {
    replica_write(&replica, NOW, ops, &arena);
}

/* A time of 0 removes the timer. */
static int prepare_timer(const char *key, uint64_t at_ms) {
    const struct gs_slice name = gs_slice_make(key, strlen(key));
    const struct gs_timer timer = {.key = name, .action = name, .args = value_of(&arena, "{'a':[]}"), .at_ms = at_ms};
    const struct gs_stamp stamp = {.origin = replica.origin, .seq = ++replica.seq, .clock = NOW};
    struct gs_op op;
    assert_int_equal(at_ms > 0 ? gs_timer_make_set(&timer, &arena, &op) : gs_timer_make_unset(name, &arena, &op), 0);
    return gs_aggregate_prepare(replica.state, &op, 1, &stamp, "", &arena, &delta, NULL);
}

static void set_timer(const char *key, uint64_t at_ms) {
    assert_int_equal(prepare_timer(key, at_ms), 0);
    assert_int_equal(gs_aggregate_apply(replica.state, &delta), 0);
}

static void assert_hidden(uint64_t timer_ms, uint64_t expiry_ms) {
    struct gs_timer timer = {0};
    struct gs_expiry expiry = {0};
    assert_int_equal(gs_aggregate_timer(replica.state, gs_slice_make("k", 1), &timer), timer_ms > 0);
    assert_int_equal(gs_aggregate_expiry(replica.state, &expiry), expiry_ms > 0);
    assert_int_equal(timer.at_ms, timer_ms);
    assert_int_equal(expiry.at_ms, expiry_ms);
    assert_round_trip(replica.state);
}

static int set_up(void **state) {
    (void)state;
    replica = replica_new(1);
    write_ops("[{'op':'set','path':'/x','value':1}]");
    set_timer("k", 7);
    return 0;
}

static int tear_down(void **state) {
    (void)state;
    gs_aggregate_free(replica.state);
    gs_arena_close(&arena);
    return 0;
}

static void timers_and_the_expiry_time_are_independent(void **state) {
    (void)state;
    assert_false(gs_delta_changes_expiry(&delta));
    write_ops("[{'op':'expire','inSeconds':1}]");
    assert_hidden(7, 2000);
    assert_json(replica.state, "{'x':1}");
    set_timer("k", 0);
    assert_hidden(0, 2000);
    set_timer("k", 8);
    write_ops("[{'op':'expire','inSeconds':2},{'op':'set','path':'/x','value':2}]");
    assert_hidden(8, 3000);
    write_ops("[{'op':'expire','at':null}]");
    assert_hidden(8, 0);
}

static void emptying_a_large_state_keeps_both(void **state) {
    (void)state;
    for (int i = 0; i <= GS_OPS_PER_EVENT_MAX; i++) {
        char ops[64];
        (void)snprintf(ops, sizeof ops, "[{'op':'set','path':'/f%d','value':1}]", i);
        write_ops(ops);
    }
    write_ops("[{'op':'expire','inSeconds':1},{'op':'set','path':'','value':{}}]");
    assert_json(replica.state, "{}");
    assert_hidden(7, 2000);
}

static void timers_end_with_the_last_field(void **state) {
    (void)state;
    write_ops("[{'op':'unset','path':'/x'}]");
    assert_false(gs_aggregate_exists(replica.state));
    assert_hidden(0, 0);
    assert_int_equal(prepare_timer("j", 9), GS_ECHECK);
    write_ops("[{'op':'set','path':'/x','value':1}]");
    assert_hidden(0, 0);
}

static void only_a_new_timer_is_growth(void **state) {
    int64_t bytes = 0;
    (void)state;
    assert_int_equal(prepare_timer("k", 8), 0);
    assert_int_equal(gs_growth_measure(replica.state, &delta, &bytes), 0);
    assert_int_equal(bytes, 0);
    assert_int_equal(prepare_timer("j", 8), 0);
    assert_int_equal(gs_growth_measure(replica.state, &delta, &bytes), 0);
    assert_int_equal(bytes, strlen(",'j':[8,'j','',{'a':[]}]"));
}

static void the_inverse_changes_only_the_timers_that_differ(void **state) {
    (void)state;
    set_timer("same", 1);
    struct gs_aggregate *past = gs_aggregate_clone(replica.state, NULL);
    set_timer("k", 8);
    set_timer("new", 9);
    write_ops("[{'op':'expire','inSeconds':1}]");
    const struct gs_stamp stamp = {.origin = replica.origin, .seq = ++replica.seq, .clock = NOW};
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    assert_int_equal(gs_aggregate_inverse_timers(replica.state, past, &arena, &ops, &count), 0);
    gs_aggregate_free(past);
    assert_int_equal(count, 2);
    assert_int_equal(gs_aggregate_prepare(replica.state, ops, count, &stamp, "", &arena, &delta, NULL), 0);
    assert_int_equal(gs_aggregate_apply(replica.state, &delta), 0);
    assert_hidden(7, 2000);
    assert_false(gs_aggregate_timer(replica.state, gs_slice_make("new", 3), &(struct gs_timer){0}));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(timers_and_the_expiry_time_are_independent, set_up, tear_down),
        cmocka_unit_test_setup_teardown(emptying_a_large_state_keeps_both, set_up, tear_down),
        cmocka_unit_test_setup_teardown(timers_end_with_the_last_field, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_a_new_timer_is_growth, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_inverse_changes_only_the_timers_that_differ, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
