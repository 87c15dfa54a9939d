/* Calls of actions at the moments that a real node cannot be held in: before a commit, and while a call waits. */
#include "node/base/action_type.h"
#include "node/core/peers/forms.h"
#include "node/model/commands/call.h"
#include "node/script/script.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>

enum { CALLS_MAX = 8 };

#define READ "local n = ctx.read([[t]], [[a]]).n "
#define DOUBLE READ "ctx.change([[t]], [[a]], {{op = [[set]], path = [[/n]], value = 2 * n}}) "
/* An increment with `once` waits until all members have declared their feature levels. */
#define WAIT "ctx.change([[t]], [[b]], {{op = [[increment]], path = [[/n]], by = 1, once = [[x]]}}) "
#define ROLL "return {ctx.random(1000000000), ctx.create([[item]], {})} "

struct pending {
    struct gs_command *command;
    struct gs_action_call *call;
    int answered;
};

struct test {
    struct core_fixture core;
    struct pending calls[CALLS_MAX];
    uint32_t count;
};

static void write_definition(struct test *test, const char *ops) {
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write *write = core_write_set(command, 0, "act", ops);
    ((struct gs_write_change *)write->changes)->aggregate_type = gs_slice_make(GS_ACTION_TYPE, strlen(GS_ACTION_TYPE));
    write->internal = true;
    core_ask(&test->core, command);
    core_settle(&test->core);
    assert_int_equal(command->result.write.items[0].error, 0);
    gs_command_free(command);
}

static void define(struct test *test, const char *body) {
    char ops[1024];
    snprintf(ops, sizeof ops, "[{'op':'set','path':'/action','value':[{'source':'function run(ctx) %s end'}]}]", body);
    write_definition(test, ops);
}

static int setup(void **state) {
    struct test *test = calloc(1, sizeof *test);
    assert_non_null(test);
    struct core_fixture *core = &test->core;
    core_open(core, 0);
    gs_core_free(core->core);
    core->config.version = "9.1";
    core->config.reads = GS_FORM_NEWEST;
    core->config.scripts = &gs_script_calls;
    assert_int_equal(gs_core_new(&core->config, &core->core), 0);
    assert_int_equal(core_start(core), 0);
    core_write(core, "a", "[{'op':'set','path':'/n','value':1}]");
    *state = test;
    return 0;
}

static int teardown(void **state) {
    struct test *test = *state;
    core_close(&test->core);
    for (uint32_t i = 0; i < test->count; i++) {
        gs_command_free(test->calls[i].command);
    }
    free(test);
    return 0;
}

/* A `key` of 0 stands for none. */
static struct pending *build(struct test *test, uint8_t key) {
    struct pending *pending = &test->calls[test->count++];
    pending->command = gs_command_new(GS_COMMAND_WRITE);
    pending->command->owner = &pending->answered;
    pending->command->wait_ms = 1000;
    pending->command->waits_max = CALLS_MAX;
    pending->call = gs_command_add_call(pending->command);
    pending->call->write.event_type = gs_slice_make("act", 3);
    pending->call->write.actor = gs_slice_make("ann", 3);
    pending->call->write.idempotency = (struct gs_idempotency){.present = key != 0, .key = {key}};
    return pending;
}

static struct pending *start(struct test *test, uint8_t key) {
    struct pending *pending = build(test, key);
    core_ask(&test->core, pending->command);
    return pending;
}

static const struct gs_write_result *outcome(const struct pending *pending) {
    assert_int_equal(pending->answered, 1);
    assert_int_equal(pending->command->error, 0);
    return pending->command->result.write.items;
}

static void end_waits(struct test *test) {
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_link(&test->core, i, NULL, 0);
        core_declare(&test->core, i, GS_FORM_NEWEST);
    }
    core_tick(&test->core, 20);
    core_settle(&test->core);
}

static void test_no_response_precedes_the_commit_that_it_reveals(void **state) {
    struct test *test = *state;
    define(test, READ "if ctx.player == [[peek]] then return n elseif n > 1 then ctx.reject([[done]]) end " DOUBLE);
    const struct pending *writer = start(test, 1);
    const struct pending *retry = start(test, 1);
    const struct pending *rejected = start(test, 2);
    struct pending *reader = build(test, 3);
    reader->call->player = gs_slice_make("peek", 4);
    core_ask(&test->core, reader->command);
    assert_int_equal(writer->answered + retry->answered + rejected->answered + reader->answered, 0);
    core_store(&test->core, 0);
    assert_int_equal(test->core.pending.number, 0); /* the keys 2 and 3 are not recorded */
    assert_true(outcome(retry)->replayed);
    assert_int_equal(outcome(retry)->seq, outcome(writer)->seq);
    assert_int_equal(outcome(rejected)->error, GS_EGUARD);
    assert_true(outcome(reader)->unchanged);
    assert_true(gs_slice_is(reader->call->result, "\2"));
}

static void test_a_rerun_has_the_new_state_and_the_same_rolls(void **state) {
    struct test *test = *state;
    define(test, DOUBLE WAIT ROLL);
    const struct pending *first = start(test, 0);
    const struct pending *second = start(test, 0);
    struct gs_slice rolled = first->call->result;
    rolled.bytes = gs_arena_copy(&first->command->arena, rolled.bytes, rolled.length);
    core_write(&test->core, "a", "[{'op':'set','path':'/n','value':5}]");
    assert_int_equal(first->answered, 0);
    end_waits(test);
    assert_int_equal(outcome(first)->error, 0);
    assert_shows(&test->core, "a", "{'n':20}");
    assert_int_equal(gs_slice_compare(first->call->result, rolled), 0);
    assert_int_not_equal(gs_slice_compare(second->call->result, rolled), 0);
}

static void test_equal_inputs_give_equal_logs(void **state) {
    void *other = NULL;
    assert_int_equal(setup(&other), 0);
    struct test *tests[2] = {*state, other};
    for (int i = 0; i < 2; i++) {
        define(tests[i], DOUBLE ROLL);
        (void)start(tests[i], 0);
    }
    const struct gs_buffer *records = &tests[0]->core.pending.records;
    assert_int_not_equal(records->length, 0);
    assert_int_equal(records->length, tests[1]->core.pending.records.length);
    assert_memory_equal(records->bytes, tests[1]->core.pending.records.bytes, records->length);
    assert_int_equal(teardown(&other), 0);
}

static void test_a_retry_waits_for_the_original(void **state) {
    struct test *test = *state;
    define(test, DOUBLE WAIT);
    const struct pending *original = start(test, 1);
    define(test, "ctx.reject([[closed]])");
    const struct pending *retry = start(test, 1);
    struct pending *probe = build(test, 1);
    probe->command->request.write.only_replays = true;
    core_ask(&test->core, probe->command);
    assert_int_equal(probe->command->error, GS_EUNCERTAIN);
    assert_int_equal(retry->answered, 0);
    define(test, "ctx.change([[t]], [[c]], {{op = [[increment]], path = [[/n]], by = 1}})");
    end_waits(test);
    assert_true(outcome(retry)->replayed);
    assert_int_equal(outcome(retry)->seq, outcome(original)->seq);
    assert_int_equal(retry->call->steps, 0);
    assert_shows(&test->core, "a", "{'n':1}");
    assert_shows(&test->core, "c", "{'n':1}");
}

static void test_an_action_is_deleted_while_calls_wait(void **state) {
    struct test *test = *state;
    define(test, DOUBLE WAIT);
    const struct pending *original = start(test, 1);
    const struct pending *retry = start(test, 1);
    write_definition(test, "[{'op':'unset','path':''}]");
    end_waits(test);
    core_tick(&test->core, 1);
    assert_int_equal(outcome(original)->error, GS_ENOTFOUND);
    assert_int_equal(outcome(retry)->error, GS_ENOTFOUND);
    assert_shows(&test->core, "a", "{'n':1}");
}

static void test_expensive_reruns_take_one_step_each(void **state) {
    struct test *test = *state;
    define(test, "for i = 1, 60000 do end " DOUBLE WAIT);
    for (int i = 0; i < 3; i++) {
        (void)start(test, 0);
    }
    end_waits(test);
    for (int i = 1; i < 3; i++) {
        assert_int_equal(outcome(&test->calls[i - 1])->error, 0);
        assert_int_equal(test->calls[i].answered, 0);
        core_tick(&test->core, 1);
        core_settle(&test->core);
    }
    assert_shows(&test->core, "a", "{'n':8}");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_no_response_precedes_the_commit_that_it_reveals, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_rerun_has_the_new_state_and_the_same_rolls, setup, teardown),
        cmocka_unit_test_setup_teardown(test_equal_inputs_give_equal_logs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_retry_waits_for_the_original, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_action_is_deleted_while_calls_wait, setup, teardown),
        cmocka_unit_test_setup_teardown(test_expensive_reruns_take_one_step_each, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
