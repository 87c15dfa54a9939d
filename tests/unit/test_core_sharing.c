/* The batches of other regions share a commit, unless something waits for them. */
#include "node/core/log/sharing.h"
#include "node/runtime/gateway/followed.h"
#include "tests/unit/core_fixture.h"

#define INCREMENT "[{'op':'increment','path':'/n','by':1}]"

static void push(struct core_fixture *fixture) {
    struct gs_buffer record = author_write(fixture, 0, "a", INCREMENT, NULL);
    core_push(fixture, 0, &record);
    gs_buffer_close(&record);
}

/* An isolated batch is committed at once, and the next two are delayed. */
static int set_up(void **state) {
    (void)core_setup_caught_up(state);
    struct core_fixture *fixture = *state;
    for (int i = 0; i < 2; i++) {
        core_tick(fixture, GS_SHARING_MS);
        core_settle(fixture);
    }
    gs_sharing_allow(fixture->core, true);
    push(fixture);
    assert_true(fixture->update.has_commit);
    core_settle(fixture);
    push(fixture);
    push(fixture);
    assert_int_equal(fixture->pending.number, 0);
    return 0;
}

static void test_the_delay_is_bounded(void **state) {
    struct core_fixture *fixture = *state;
    assert_in_range(fixture->update.next_mono_ms, fixture->mono_ms, fixture->mono_ms + GS_SHARING_MS);
    core_tick(fixture, GS_SHARING_MS);
    assert_true(fixture->pending.count >= 2);
}

static void test_a_local_write_is_not_delayed(void **state) {
    core_write(*state, "b", INCREMENT);
    assert_shows(*state, "a", "{\"n\":3}");
}

static void test_a_command_that_writes_nothing_is_not_delayed(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", "[{'op':'add','path':'/n','value':1}]");
    core_ask(fixture, command);
    assert_int_equal(fixture->pending.count, 2);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    gs_command_free(command);
}

static void test_a_confirmation_is_not_delayed(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer message = {0};
    gs_message_write_stored(&(struct gs_stored_word){.asks = true, .origin = fixture->authors[0].origin, .seq = 3},
                            &message);
    core_step(fixture,
              (struct gs_core_event){.type = GS_CORE_MESSAGE,
                                     .peer = {.peer = 1, .message = gs_slice_make(message.bytes, message.length)}});
    assert_int_equal(fixture->pending.count, 2);
    gs_buffer_close(&message);
}

static void test_a_change_of_a_reserved_type_is_not_delayed(void **state) {
    struct core_fixture *fixture = *state;
    core_declare(fixture, 0, 1);
    core_settle(fixture);
    assert_int_equal(gs_vector_seq(gs_core_stored(fixture->core), &fixture->authors[0].origin), 4);
}

static void test_a_listener_can_end_the_delay(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_followed *followed = gs_followed_new();
    const struct gs_slice key = gs_sharing_key(fixture->core, 0);
    const struct gs_slice type = gs_slice_make(key.bytes, key.length - 2);
    struct gs_follow *other = gs_followed_add(followed, type, gs_slice_make("b", 1), false, true);
    assert_false(gs_followed_is_delayed(followed, fixture->core));
    struct gs_follow *changed = gs_followed_add(followed, type, gs_slice_make("a", 1), false, true);
    assert_true(gs_followed_is_delayed(followed, fixture->core));
    gs_sharing_allow(fixture->core, false);
    core_tick(fixture, 0);
    assert_true(fixture->pending.count >= 2);
    assert_false(gs_followed_is_delayed(followed, fixture->core));
    gs_followed_remove(followed, other, true);
    gs_followed_remove(followed, changed, true);
    gs_followed_free(followed);
}

static void test_a_stopping_node_commits_at_once(void **state) {
    struct core_fixture *fixture = *state;
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_SHUT});
    assert_int_equal(fixture->pending.count, 2);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_delay_is_bounded, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_local_write_is_not_delayed, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_command_that_writes_nothing_is_not_delayed, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_confirmation_is_not_delayed, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_change_of_a_reserved_type_is_not_delayed, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_listener_can_end_the_delay, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_stopping_node_commits_at_once, set_up, core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
