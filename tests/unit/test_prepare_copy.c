/* Several ops on large collections: they become what they would on a copy of everything, without one. */
#include "tests/unit/failing_memory.h"
#include "tests/unit/replica_fixture.h"

#include <stdio.h>

enum { MEMBERS = 1500, ALLOCATIONS_MAX = 60 };

#define SCORE "{'op':'score','path':'/in/board','member':'m7','by':1}"

static const char *const events[] = {
    SCORE "," SCORE,
    "{'op':'require','path':'/in/board','exists':true}," SCORE,
    "{'op':'remove','path':'/in/board','value':'m7'},{'op':'remove','path':'/in/board','value':'m8'}," SCORE,
    "{'op':'remove','path':'/plain','value':'m7'},{'op':'remove','path':'/plain','value':'m7'}",
    "{'op':'remove','path':'/set','value':7},{'op':'add','path':'/set','value':7},{'op':'add','path':'/set','value':8}",
    "{'op':'unset','path':'/map/k7'},{'op':'set','path':'/map/k8','value':{'n':2}}",
    "{'op':'set','path':'/in/board','value':[]}," SCORE,
    "{'op':'unset','path':'/set'},{'op':'increment','path':'/set','by':1}",
    "{'op':'add','path':'/map/k7/n','value':1},{'op':'unset','path':'/set'}",
    "{'op':'reset','path':'/in/board','season':3}," SCORE,
    SCORE ",{'op':'require','path':'/in/board/m7','equals':6},{'op':'require','path':'/in/board/m8','max':4}",
    SCORE
    ",{'op':'require','path':'/in/board','contains':'m9','exists':true},{'op':'require','path':'/plain/x','max':0}",
    "{'op':'reset','path':'/plain','season':1},{'op':'require','path':'/plain/m7','exists':false}",
    SCORE ",{'op':'require','path':'/set','contains':9.0},{'op':'require','path':'/set/9','exists':false}",
    "{'op':'remove','path':'/set','value':7},{'op':'require','path':'/set','exists':false}",
    "{'op':'require','path':'/plain','equals':[]}",
    "{'op':'reset','path':'/plain','season':1},{'op':'reset','path':'/plain','season':2}",
};

/* The delta's bytes, or why there is none. */
static struct gs_buffer prepare(struct replica *replica, const char *ops, const char *more) {
    char text[512];
    struct gs_arena arena = {0};
    struct gs_origin_table table = {0};
    struct gs_buffer result = {0};
    struct gs_delta delta;
    struct gs_problem problem;
    snprintf(text, sizeof text, "[%s%s]", ops, more);
    if (replica_prepare(replica, 1, text, &arena, &delta, &problem) == 0) {
        assert_int_equal(gs_delta_encode(&delta, &table, &result), 0);
    } else {
        gs_buffer_text(&result, problem.detail);
    }
    gs_origin_table_close(&table);
    gs_arena_close(&arena);
    return result;
}

static void test_as_on_a_whole_copy(void **state) {
    (void)state;
    struct failing_memory counted = {0};
    const struct gs_memory memory = failing_memory(&counted);
    struct replica a = {.state = gs_aggregate_new(&memory), .origin = origin_of(1)};
    struct gs_arena arena = {0};
    replica_write(&a, 1, "[{'op':'reset','path':'/in/board','season':2}]", &arena);
    for (int i = 0; i < MEMBERS; i++) {
        char ops[256];
        snprintf(ops, sizeof ops,
                 "[{'op':'score','path':'/in/board','member':'m%d','by':5},{'op':'add','path':'/set','value':%d},"
                 "{'op':'score','path':'/plain','member':'m%d','to':5},{'op':'increment','path':'/map/k%d/n','by':1}]",
                 i, i, i, i);
        replica_write(&a, 1, ops, &arena);
    }
    struct gs_aggregate *before = gs_aggregate_clone(a.state, NULL);
    for (size_t i = 0; i < sizeof events / sizeof *events; i++) {
        struct gs_buffer whole = prepare(&a, events[i], ",{'op':'require','path':'','exists':true}");
        counted.count = 0;
        struct gs_buffer spared = prepare(&a, events[i], "");
        assert_in_range(counted.count, 0, ALLOCATIONS_MAX);
        assert_int_equal(spared.length, whole.length);
        assert_memory_equal(spared.bytes, whole.bytes, whole.length);
        gs_buffer_close(&whole);
        gs_buffer_close(&spared);
    }
    assert_same(a.state, before);
    gs_aggregate_free(before);
    gs_aggregate_free(a.state);
    assert_int_equal(counted.live, 0);
    gs_arena_close(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_as_on_a_whole_copy)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
