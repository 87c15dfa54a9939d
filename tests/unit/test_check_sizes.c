/* A check counts a collection and looks up a key without reading the collection: reading these would exceed its steps.
 */
#include "tests/unit/replica_fixture.h"

#include "node/core/rules/checks.h"
#include "node/script/script.h"

#include <stdio.h>

static const char check[] =
    "function check(before, after)\n"
    "  assert(#before.m == 8000 and #after.m == 8001 and after.m.new == 1 and not before.m.new)\n"
    "  assert(#before.s == 8000 and #after.s == 8001 and #after.l == 7999 and #after.b == 8000)\n"
    "  assert(#after.few == 3 and after.few[3] == 'c' and after.few.x == nil)\n"
    "  assert(after.few ~= before.few and after.same == before.same)\n"
    "  local n = #after.pair\n"
    "  for _ in pairs(after.pair) do n = n + 1 end\n"
    "  for _ in ipairs(after.same) do n = n + 1 end\n"
    "  return 'counted ' .. n\n"
    "end";

static void fill(struct replica *replica, int first) {
    struct gs_arena arena = {0};
    struct gs_buffer ops = {0};
    for (int i = first; i < first + 200; i++) {
        char name[256];
        snprintf(name, sizeof name, "%0240d", i);
        gs_buffer_printf(&ops, "%c{'op':'set','path':'/m/%s','value':1}", i == first ? '[' : ',', name);
        gs_buffer_printf(&ops, ",{'op':'add','path':'/s','value':'%s'}", name);
        gs_buffer_printf(&ops, ",{'op':'score','path':'/b','member':'%s','to':1}", name);
        gs_buffer_printf(&ops, ",{'op':'insert','path':'/l','index':0,'value':'%s'}", name);
    }
    gs_buffer_append(&ops, "]", 2);
    (void)replica_write(replica, replica->seq + 1, (const char *)ops.bytes, &arena);
    gs_buffer_close(&ops);
    gs_arena_close(&arena);
}

static void test_sizes_and_keys(void **state) {
    (void)state;
    struct replica replica = replica_new(1);
    struct gs_arena arena = {0};
    struct gs_delta delta;
    struct gs_problem problem = {0};
    struct gs_scripts *scripts = NULL;
    struct gs_script *script = NULL;
    struct gs_violations violations = {.arena = &arena};
    for (int i = 0; i < 8000; i += 200) {
        fill(&replica, i);
    }
    (void)replica_write(&replica, 100,
                        "[{'op':'insert','path':'/few','index':0,'values':['a','b']},{'op':'add','path':'/same',"
                        "'value':1},{'op':'set','path':'/pair/a','value':1}]",
                        &arena);
    assert_int_equal(replica_prepare(&replica, 101,
                                     "[{'op':'set','path':'/m/new','value':1},{'op':'add','path':'/s','value':1},"
                                     "{'op':'delete','path':'/l','index':5},{'op':'set','path':'/pair/b','value':1},"
                                     "{'op':'insert','path':'/few','index':2,'value':'c'}]",
                                     &arena, &delta, NULL),
                     0);
    assert_int_equal(gs_scripts_open(NULL, &scripts), 0);
    assert_int_equal(gs_script_compile(scripts, gs_slice_make(check, strlen(check)), &script, &problem), 0);
    const struct gs_check_case judged = {.aggregate = replica.state, .delta = &delta};
    if (gs_check_run(&gs_script_calls, script, &judged, &violations, &problem) != 0) {
        fail_msg("%s", problem.detail);
    }
    assert_int_equal(violations.count, 1);
    assert_string_equal(violations.items[0].detail, "counted 5");
    gs_script_free(script);
    gs_scripts_close(scripts);
    gs_aggregate_free(replica.state);
    gs_arena_close(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_sizes_and_keys)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
