/* The core of a successor has only its own aggregates. The ids d, b, e and a belong to the shards 0 to 3 of 4. */
#include "node/core/log/foreign_rows.h"
#include "node/core/storage.h"
#include "tests/unit/core_fixture.h"

#define GAIN "[{'op':'increment','path':'/n','by':1}]"

static void checkpoint(struct core_fixture *fixture) {
    core_settle(fixture);
    if (fixture->update.keep == NULL) {
        core_tick(fixture, GS_KEEP_INTERVAL_MS);
    }
    core_keep(fixture);
}

static int open_predecessor(void **state) {
    assert_int_equal(core_setup(state), 0);
    struct core_fixture *fixture = *state;
    assert_int_equal(core_start(fixture), 0);
    static const char *const ids[] = {"d", "b", "e", "a"};
    for (int i = 0; i < 4; i++) {
        core_write(fixture, ids[i], GAIN);
    }
    fixture->core->config.keep.behind_ms = 1;
    checkpoint(fixture);
    return 0;
}

static int start_as(struct core_fixture *fixture, uint32_t index, uint32_t count) {
    fixture->config.shard = (struct gs_shard){.index = index, .count = count};
    fixture->config.is_successor = count > 0;
    gs_update_clear(&fixture->update);
    gs_core_free(fixture->core);
    assert_int_equal(gs_core_new(&fixture->config, &fixture->core), 0);
    return core_start(fixture);
}

static struct gs_keep_state *row_of(const struct core_fixture *fixture, const char *id) {
    struct gs_keep_state *row = fixture->keeps[0]->states;
    while (!gs_slice_is(row->id, id)) {
        row++;
    }
    return row;
}

static void delete_row(struct core_fixture *fixture, const char *id) {
    struct gs_keep_state *row = row_of(fixture, id);
    gs_buffer_close(&row->state);
    *row = fixture->keeps[0]->states[--fixture->keeps[0]->count];
}

/* The shard starts, but not with a wrong row of its own. */
static void assert_verifies(struct core_fixture *fixture, uint32_t count, bool has_foreign_rows) {
    row_of(fixture, "d")->version++;
    assert_int_equal(start_as(fixture, 0, count), GS_ECORRUPT);
    row_of(fixture, "d")->version--;
    assert_int_equal(start_as(fixture, 0, count), 0);
    assert_int_equal(gs_foreign_rows_exist(fixture->core, &(struct gs_shard){0}), has_foreign_rows);
}

static void test_the_manifest_holds_through_two_splits(void **state) {
    struct core_fixture *fixture = *state;
    assert_verifies(fixture, 2, true);
    assert_true(gs_keep_is_inherited(fixture->core));
    checkpoint(fixture);
    assert_false(gs_keep_is_inherited(fixture->core));
    delete_row(fixture, "b");
    assert_verifies(fixture, 2, true);
    assert_verifies(fixture, 4, true);
    checkpoint(fixture);
    delete_row(fixture, "a");
    delete_row(fixture, "e");
    assert_verifies(fixture, 4, false);
    assert_shows(fixture, "d", "{'n':1}");
}

static void test_a_checkpoint_of_fewer_aggregates_is_rejected(void **state) {
    struct core_fixture *fixture = *state;
    assert_int_equal(start_as(fixture, 0, 2), 0);
    checkpoint(fixture);
    assert_int_equal(start_as(fixture, 1, 2), GS_ECORRUPT);
    assert_int_equal(start_as(fixture, 0, 0), GS_ECORRUPT);
}

static void test_a_late_batch_is_stored_without_its_foreign_state(void **state) {
    struct core_fixture *fixture = *state;
    for (uint64_t seq = 1; seq <= 2; seq++) {
        struct gs_buffer record = author_write(fixture, 0, "a", GAIN, NULL);
        core_link(fixture, 0, NULL, 0);
        core_push(fixture, 0, &record);
        core_settle(fixture);
        gs_buffer_close(&record);
        assert_int_equal(start_as(fixture, 0, 2), 0);
        assert_int_equal(core_seq(fixture, &fixture->authors[0].origin), seq);
        assert_shows(fixture, "a", "");
    }
}

static void test_a_foreign_write_is_rejected(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    assert_int_equal(start_as(fixture, 0, 2), 0);
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", GAIN);
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    assert_int_equal(command->result.write.items[0].error, GS_EINVAL);
    gs_command_free(command);
    core_write(fixture, "d", GAIN);
    assert_shows(fixture, "d", "{'n':2}");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_manifest_holds_through_two_splits, open_predecessor, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_checkpoint_of_fewer_aggregates_is_rejected, open_predecessor,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_late_batch_is_stored_without_its_foreign_state, open_predecessor,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_foreign_write_is_rejected, open_predecessor, core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
