/* Aggregates with the id "." or "..": clients cannot create them, but those of earlier versions remain usable. */
#include "tests/unit/core_fixture.h"

static const char increment[] = "[{'op':'increment','path':'/n','by':1}]";

static int write_ops(struct core_fixture *fixture, const char *id, const char *ops) {
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, id, ops);
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    int error = command->result.write.items[0].error;
    gs_command_free(command);
    return error;
}

static void test_an_existing_aggregate_can_be_changed_and_deleted(void **state) {
    struct core_fixture fixture;
    (void)state;
    core_open(&fixture, 0);
    assert_int_equal(core_start(&fixture), 0);
    core_link(&fixture, 0, NULL, 0);
    assert_int_equal(write_ops(&fixture, "..", increment), GS_EINVAL);

    struct gs_buffer record = author_write(&fixture, 0, "..", increment, NULL); /* a region with an earlier version */
    core_push(&fixture, 0, &record);
    core_settle(&fixture);
    core_restart(&fixture);
    assert_int_equal(write_ops(&fixture, "..", increment), 0);
    assert_shows(&fixture, "..", "{\"n\":2}");
    assert_int_equal(write_ops(&fixture, ".", increment), GS_EINVAL);

    assert_int_equal(write_ops(&fixture, "..", "[{'op':'unset','path':''}]"), 0);
    assert_int_equal(write_ops(&fixture, "..", increment), GS_EINVAL);
    gs_buffer_close(&record);
    core_close(&fixture);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_an_existing_aggregate_can_be_changed_and_deleted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
