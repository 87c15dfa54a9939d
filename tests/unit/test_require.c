/* `require`: when it holds, what its refusal says, and that it leaves nothing in the log. */
#include "tests/unit/replica_fixture.h"

#include <stdio.h>

static const char state_ops[] =
    "[{'op':'increment','path':'/gold','by':20},{'op':'set','path':'/name','value':'Ada'},"
    "{'op':'add','path':'/items','value':'sword'},{'op':'add','path':'/items','value':7},"
    "{'op':'score','path':'/board','member':'bob','to':3},{'op':'insert','path':'/steps','index':0,'values':[1,'b']},"
    "{'op':'create','path':'/tags','type':'set_rw'},{'op':'add','path':'/tags','value':'x'},"
    "{'op':'set','path':'/bag','value':{'rope':{'length':2.5}}},"
    "{'op':'score','path':'/board','member':'0','to':900},{'op':'set','path':'/path','value':[{'x':5,'to':[7]},null]},"
    "{'op':'insert','path':'/moves','index':0,'value':{'x':9007199254740993}},{'op':'enable','path':'/vip'},"
    "{'op':'create','path':'/mood','type':'mvregister'},{'op':'set','path':'/mood','value':4},"
    "{'op':'observe','path':'/seen','value':'bob'},{'op':'expire','at':'2100-01-01T00:00:00Z'}]";

/* The conditions, alone; and behind an op that changes nothing they are about. */
static int judge(struct replica *replica, const char *conditions, char ret_detail[GS_PROBLEM_DETAIL_MAX]) {
    struct gs_arena arena = {0};
    struct gs_delta delta = {0};
    struct gs_problem problem = {0};
    char ops[400];
    snprintf(ops, sizeof(ops), "[{'op':'require',%s}]", conditions);
    int error = replica_prepare(replica, 1, ops, &arena, &delta, &problem);
    assert_int_equal(delta.count, 0);
    memcpy(ret_detail, problem.detail, GS_PROBLEM_DETAIL_MAX);
    snprintf(ops, sizeof(ops), "[{'op':'set','path':'/other','value':1},{'op':'require',%s}]", conditions);
    assert_int_equal(replica_prepare(replica, 1, ops, &arena, &delta, &problem), error);
    assert_string_equal(problem.field, error == 0 ? "" : "/ops/1");
    assert_int_equal(delta.count, error == 0 ? 1 : 0);
    gs_arena_close(&arena);
    return error;
}

static void conditions_are_judged(void **state) {
    (void)state;
    static const char *const hold[] = {
        "'path':'/gold','min':20",
        "'path':'/gold','min':20.0,'max':2e1,'equals':20.0,'exists':true",
        "'path':'/gone','max':0",
        "'path':'/gone','min':0,'exists':false",
        "'path':'/name/first','exists':false",
        "'path':'/name','equals':'Ada'",
        "'path':'/items','contains':'sword'",
        "'path':'/items','contains':7.0",
        "'path':'/tags','contains':'x'",
        "'path':'/board','contains':'bob'",
        "'path':'/steps','contains':1.0",
        "'path':'/steps','equals':[1.0,'b']",
        "'path':'/bag','contains':'rope'",
        "'path':'/bag/rope/length','min':2.5",
        "'path':'/bag','equals':{'rope':{'length':2.5}}",
        "'path':'','contains':'gold','exists':true",
        "'path':'/board/bob','min':3,'max':3,'equals':3.0,'exists':true",
        "'path':'/board/0','equals':900",
        "'path':'/board/eve','max':0,'exists':false",
        "'path':'/board','equals':[{'member':'0','score':900},{'member':'bob','score':3}]",
        "'path':'/steps/1','equals':'b'",
        "'path':'/steps/2','max':0,'exists':false",
        "'path':'/steps/99999999999999999999','exists':false",
        "'path':'/path/0','contains':'x'",
        "'path':'/path/0/x','min':5,'max':5",
        "'path':'/path/0/y','max':0,'exists':false",
        "'path':'/path/0/to','contains':7",
        "'path':'/path/1','exists':true,'equals':null",
        "'path':'/moves/0/x','min':9007199254740992.0,'equals':9007199254740993",
        "'path':'/mood/0','equals':4",
        "'path':'/mood','contains':4",
        "'path':'/vip','equals':true",
        "'path':'/seen','equals':1",
    };
    static const char *const fail[] = {
        "'path':'/gold','min':20.5",
        "'path':'/gold','max':19",
        "'path':'/gold','equals':'20'",
        "'path':'/gold','exists':false",
        "'path':'/gold','contains':20",
        "'path':'/gone','min':1",
        "'path':'/gone','equals':null",
        "'path':'/gone','exists':true",
        "'path':'/gone','contains':1",
        "'path':'/name','min':0",
        "'path':'/items','contains':'shield'",
        "'path':'/tags','contains':'y'",
        "'path':'/board','contains':'eve'",
        "'path':'/board','contains':3",
        "'path':'/steps','contains':2",
        "'path':'/bag','contains':'sword'",
        "'path':'','exists':false",
        "'path':'/gold','min':1,'max':5",
        "'path':'/board/0','max':499",
        "'path':'/board/bob','exists':false",
        "'path':'/board/eve','min':1",
        "'path':'/board','max':1000",
        "'path':'/board','equals':[]",
        "'path':'/steps/0','max':0",
        "'path':'/steps/0','exists':false",
        "'path':'/path/0/x','max':4",
        "'path':'/path/0/to/0','max':6",
        "'path':'/path/0','contains':5",
        "'path':'/path/1','max':0",
        "'path':'/moves/0/x','max':9007199254740992.0",
        "'path':'/moves/0/x','equals':9007199254740992.0",
        "'path':'/mood/0','max':3",
        "'path':'/mood','max':9",
        "'path':'/vip','max':1",
        "'path':'/gold/x','max':0",
        "'path':'/vip/x','min':0",
        "'path':'/steps/0/x','max':0",
        "'path':'','contains':'gs.expiresAt'",
    };
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    char detail[GS_PROBLEM_DETAIL_MAX];
    replica_write(&a, 1, state_ops, &arena);
    for (size_t i = 0; i < sizeof(hold) / sizeof(hold[0]); i++) {
        if (judge(&a, hold[i], detail) != 0) {
            fail_msg("%s does not hold: %s", hold[i], detail);
        }
    }
    for (size_t i = 0; i < sizeof(fail) / sizeof(fail[0]); i++) {
        if (judge(&a, fail[i], detail) != GS_EGUARD) {
            fail_msg("%s holds", fail[i]);
        }
    }
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

static void no_condition_holds_of_a_path_that_cannot_be_judged(void **state) {
    (void)state;
    static const char *const paths[] = {"/items/sword", "/items/bow",       "/items/0",      "/tags/x", "/seen/bob",
                                        "/steps/b",     "/steps/-",         "/steps/00",     "/path/x", "/path/0/to/x",
                                        "/mood/x",      "/board/bob/score", "/board/1/score"};
    static const char *const conditions[] = {"'min':0",       "'max':1000",     "'equals':0",
                                             "'exists':true", "'exists':false", "'contains':1"};
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    char detail[GS_PROBLEM_DETAIL_MAX];
    char op[100];
    replica_write(&a, 1, state_ops, &arena);
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        for (size_t j = 0; j < sizeof(conditions) / sizeof(conditions[0]); j++) {
            snprintf(op, sizeof(op), "'path':'%s',%s", paths[i], conditions[j]);
            if (judge(&a, op, detail) != GS_EGUARD || !strstr(detail, "cannot be evaluated")) {
                fail_msg("%s: %s", op, detail);
            }
        }
    }
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

static void a_refusal_says_what_was_found(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    char detail[GS_PROBLEM_DETAIL_MAX];
    replica_write(&a, 1, state_ops, &arena);
    assert_int_equal(judge(&a, "'path':'/gold','min':30", detail), GS_EGUARD);
    assert_string_equal(detail, "\"/gold\" is 20; required: min 30");
    assert_int_equal(judge(&a, "'path':'/gone','exists':true", detail), GS_EGUARD);
    assert_string_equal(detail, "\"/gone\" does not exist; required: exists true");
    assert_int_equal(judge(&a, "'path':'/items','contains':'bow'", detail), GS_EGUARD);
    assert_string_equal(detail, "\"/items\" does not contain the value; required: contains \"bow\"");
    assert_int_equal(judge(&a, "'path':'/board/0','max':499", detail), GS_EGUARD);
    assert_string_equal(detail, "\"/board/0\" is 900; required: max 499");
    assert_int_equal(judge(&a, "'path':'/board','max':499", detail), GS_EGUARD);
    assert_string_equal(detail, "\"/board\" is a leaderboard; required: max 499");
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

/* Between other ops it sees what they make, and if it fails none of them is done. */
static void it_sees_the_ops_before_it(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    struct gs_delta delta = {0};
    struct gs_problem problem = {0};
    replica_write(&a, 1, state_ops, &arena);
    delta = replica_write(&a, 2,
                          "[{'op':'require','path':'/gold','equals':20},{'op':'increment','path':'/gold','by':-15},"
                          "{'op':'require','path':'/gold','equals':5},{'op':'increment','path':'/gold','by':1}]",
                          &arena);
    assert_int_equal(delta.count, 2);
    assert_int_equal(replica_prepare(&a, 3,
                                     "[{'op':'increment','path':'/gold','by':-10},"
                                     "{'op':'require','path':'/gold','min':0}]",
                                     &arena, &delta, &problem),
                     GS_EGUARD);
    assert_string_equal(problem.field, "/ops/1");
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

static void malformed_conditions_are_refused(void **state) {
    (void)state;
    static const struct {
        const char *op;
        int code;
        const char *field;
    } cases[] = {
        {"'path':'/a'", GS_EINVAL, "/ops/0"},
        {"'path':'/a','min':'5'", GS_ETYPE, "/ops/0/min"},
        {"'path':'/a','max':null", GS_ETYPE, "/ops/0/max"},
        {"'path':'/a','exists':1", GS_ETYPE, "/ops/0/exists"},
        {"'path':'/a','least':1", GS_EINVAL, "/ops/0/least"},
        {"'min':1", GS_EINVAL, "/ops/0/path"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct gs_arena arena = {0};
        struct gs_problem problem = {0};
        struct gs_op *ops = NULL;
        uint32_t count = 0;
        char json[200];
        snprintf(json, sizeof(json), "[{'op':'require',%s}]", cases[i].op);
        assert_int_equal(gs_ops_parse(value_of(&arena, json), "/ops", &arena, &ops, &count, &problem), cases[i].code);
        assert_string_equal(problem.field, cases[i].field);
        gs_arena_close(&arena);
    }
}

static void it_reads_as_it_was_written(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    struct gs_buffer out = {0};
    struct gs_problem problem = {0};
    struct gs_slice value = value_of(&arena, "[{'op':'require','path':'/a','contains':[1],'min':2}]");
    assert_int_equal(gs_ops_parse(value, "/ops", &arena, &ops, &count, &problem), 0);
    gs_op_write_json(ops, &out);
    gs_buffer_byte(&out, '\0');
    assert_string_equal((char *)out.bytes, "{\"op\":\"require\",\"path\":\"/a\",\"min\":2,\"contains\":[1]}");
    gs_buffer_close(&out);
    gs_arena_close(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(conditions_are_judged),
        cmocka_unit_test(a_refusal_says_what_was_found),
        cmocka_unit_test(it_sees_the_ops_before_it),
        cmocka_unit_test(malformed_conditions_are_refused),
        cmocka_unit_test(it_reads_as_it_was_written),
        cmocka_unit_test(no_condition_holds_of_a_path_that_cannot_be_judged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
