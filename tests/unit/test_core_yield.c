/* Batches, queued writes and background work let other commands pass once they have used their time slice. */
#include "tests/unit/core_fixture.h"

#include "node/base/time_slice.h"
#include "node/core/storage.h"

enum { WRITES = 6 };

static const char one[] = "[{'op':'increment','path':'/n','by':1}]";

/* The third write ends a time slice. */
static uint64_t busy_us(void) {
    static uint64_t used_us;
    return used_us += GS_TIME_SLICE_US * 2 / 5;
}

static struct gs_command *begin(struct core_fixture *fixture, bool atomic, int *answered) {
    core_open(fixture, 0);
    assert_int_equal(core_start(fixture), 0);
    fixture->core->config.busy_us = busy_us;
    struct gs_command *batch = core_write_new(WRITES, answered);
    batch->request.write.atomic = atomic;
    for (uint32_t i = 0; i < WRITES; i++) {
        core_write_set(batch, i, "a", one);
    }
    core_ask(fixture, batch);
    core_settle(fixture);
    return batch;
}

static void test_another_write_passes(void **state) {
    struct core_fixture fixture;
    int answered = 0;
    (void)state;
    struct gs_command *batch = begin(&fixture, false, &answered);
    assert_shows(&fixture, "a", "{\"n\":3}");
    core_write(&fixture, "a", one);
    assert_int_equal(answered, 0);
    assert_int_equal(fixture.core->stats.waiting[GS_WAIT_YIELD], 1);
    core_tick(&fixture, 1);
    core_settle(&fixture);
    assert_int_equal(answered, 1);
    for (uint32_t i = 0; i < WRITES; i++) {
        assert_int_equal(batch->result.write.items[i].changes[0].version, i < 3 ? i + 1 : i + 2);
    }
    gs_command_free(batch);
    core_close(&fixture);
}

static void test_an_atomic_batch_does_not_yield(void **state) {
    struct core_fixture fixture;
    int answered = 0;
    (void)state;
    struct gs_command *batch = begin(&fixture, true, &answered);
    assert_int_equal(answered, 1);
    assert_shows(&fixture, "a", "{\"n\":6}");
    gs_command_free(batch);
    core_close(&fixture);
}

static void test_a_begun_batch_is_uncertain_without_the_store(void **state) {
    struct core_fixture fixture;
    int answered = 0;
    (void)state;
    struct gs_command *batch = begin(&fixture, false, &answered);
    core_step(&fixture, (struct gs_core_event){.type = GS_CORE_STORE_AWAY});
    core_tick(&fixture, 1);
    assert_int_equal(answered, 1);
    assert_int_equal(batch->error, GS_EUNCERTAIN);
    gs_command_free(batch);
    core_close(&fixture);
}

static struct gs_command *ask_atomic(struct core_fixture *fixture, uint32_t writes, int *answered) {
    struct gs_command *command = core_write_new(writes, answered);
    command->request.write.atomic = true;
    for (uint32_t i = 0; i < writes; i++) {
        core_write_set(command, i, "b", one);
    }
    core_ask(fixture, command);
    return command;
}

/* The rest of the batch is in the open group, or waits in the backlog because that group is full. */
static void test_a_begun_batch_is_uncertain_when_a_later_commit_fails(void **state) {
    (void)state;
    for (int is_full = 0; is_full < 2; is_full++) {
        struct core_fixture fixture;
        int answered[3] = {0};
        struct gs_command *batch = begin(&fixture, false, &answered[0]);
        struct gs_command *in_flight = ask_atomic(&fixture, 1, &answered[1]);
        struct gs_command *filler = ask_atomic(&fixture, is_full ? GS_BATCH_EVENTS_MAX - 1 : 1, &answered[2]);
        core_tick(&fixture, 1);
        assert_int_equal(fixture.core->stats.waiting[GS_WAIT_BACKLOG], is_full);
        core_store(&fixture, GS_EIO);
        assert_int_equal(answered[0] + answered[1] + answered[2], 3);
        assert_int_equal(batch->error, GS_EUNCERTAIN);
        assert_int_equal(filler->error, GS_ESTORE);
        gs_command_free(batch);
        gs_command_free(in_flight);
        gs_command_free(filler);
        core_close(&fixture);
    }
}

static void test_queued_writes_share_one_slice(void **state) {
    struct core_fixture fixture;
    struct gs_command *commands[WRITES];
    int answered = 0;
    (void)state;
    core_open(&fixture, 0);
    assert_int_equal(core_start(&fixture), 0);
    fixture.core->config.busy_us = busy_us;
    for (int i = 0; i < WRITES; i++) {
        commands[i] = core_write_new(1, &answered);
        core_write_set(commands[i], 0, "a", one);
    }
    core_step(&fixture,
              (struct gs_core_event){
                  .type = GS_CORE_COMMAND, .command = commands[0], .queued = commands + 1, .queued_count = WRITES - 1});
    assert_int_equal(fixture.update.queued_taken, 3);
    core_settle(&fixture);
    assert_int_equal(answered, 4);
    for (int i = 0; i < WRITES; i++) {
        gs_command_free(commands[i]);
    }
    core_close(&fixture);
}

static void test_expired_aggregates_are_deleted_in_slices(void **state) {
    struct core_fixture fixture;
    (void)state;
    core_open(&fixture, 0);
    assert_int_equal(core_start(&fixture), 0);
    for (char id[] = "a"; id[0] < 'a' + WRITES; id[0]++) {
        core_write(&fixture, id, "[{'op':'set','path':'/n','value':1},{'op':'expire','inSeconds':10}]");
    }
    fixture.core->config.busy_us = busy_us;
    core_tick(&fixture, 11000);
    core_settle(&fixture);
    assert_int_equal(fixture.core->expiries->overdue.count, WRITES - 3);
    core_tick(&fixture, 1);
    core_settle(&fixture);
    assert_int_equal(fixture.core->expiries->overdue.count, 0);
    core_close(&fixture);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_another_write_passes),
        cmocka_unit_test(test_an_atomic_batch_does_not_yield),
        cmocka_unit_test(test_a_begun_batch_is_uncertain_without_the_store),
        cmocka_unit_test(test_a_begun_batch_is_uncertain_when_a_later_commit_fails),
        cmocka_unit_test(test_queued_writes_share_one_slice),
        cmocka_unit_test(test_expired_aggregates_are_deleted_in_slices),
    };
    return cmocka_run_group_tests_name("core_yield", tests, NULL, NULL);
}
