/* Commits and pushes carry runs of events, unless something waits for them. */
#include "node/core/log/beat.h"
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
        core_tick(fixture, GS_BEAT_PUSH_MS);
        core_settle(fixture);
    }
    gs_beat_allow(fixture->core, true);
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
    assert_in_range(fixture->update.next_mono_ms, fixture->mono_ms, fixture->mono_ms + GS_BEAT_COMMIT_MS);
    core_tick(fixture, GS_BEAT_COMMIT_MS);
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

/* Counts the batches, or else the messages of this kind, that the last step sent to the first author. */
static uint32_t count_sent(const struct core_fixture *fixture, enum gs_message_kind kind) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < fixture->update.send_count; i++) {
        const struct gs_core_send *send = &fixture->update.sends[i];
        struct gs_message message = {0};
        assert_int_equal(gs_message_decode(send->message.bytes, send->message.length, &message), 0);
        if (send->peer == 1 && message.kind == kind) {
            assert_int_equal(count, 0);
            count = kind == GS_MESSAGE_BATCHES ? message.record_count : 1;
        }
        gs_message_close(&message);
    }
    return count;
}

static struct gs_command *write_independently(struct core_fixture *fixture, uint32_t stored_in, int *answered) {
    struct gs_command *command = core_write_new(1, answered);
    core_write_set(command, 0, "b", INCREMENT);
    command->is_independent = true;
    command->request.write.stored_in = stored_in;
    command->wait_ms = 1000;
    core_ask(fixture, command);
    return command;
}

/* Sends a write `after_ms` after the last commit, and returns true if it was delayed. */
static bool is_delayed(struct core_fixture *fixture, uint64_t after_ms) {
    int answered = 0;
    core_tick(fixture, after_ms);
    core_settle(fixture);
    struct gs_command *command = write_independently(fixture, 0, &answered);
    const bool waits = fixture->pending.number == 0;
    core_tick(fixture, waits ? GS_BEAT_COMMIT_MS - after_ms : 0);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    gs_command_free(command);
    return waits;
}

static void test_a_steady_stream_waits_and_a_lone_write_does_not(void **state) {
    for (int i = 0; i < 20; i++) {
        assert_true(is_delayed(*state, i % 2 == 0 ? GS_BEAT_COMMIT_MS - 2 : 1));
    }
    core_tick(*state, GS_BEAT_COMMIT_MS);
    core_settle(*state);
    assert_false(is_delayed(*state, GS_BEAT_COMMIT_MS));
}

/* The connections are quiet, because the caller rotates through a pool of them. */
static void test_a_caller_that_awaits_its_responses_keeps_its_rate(void **state) {
    int delayed = 0;
    for (int i = 0; i < 40; i++) {
        delayed += is_delayed(*state, 1) ? 1 : 0;
    }
    assert_int_equal(delayed, 2);
    assert_false(gs_beat_is_quiet(0, 100000));
    assert_false(gs_beat_is_quiet(85000, 100000));
    assert_true(gs_beat_is_quiet(1000, 100000));
}

/* A lone write leaves at once, and the next two wait. */
static int set_up_pushes(void **state) {
    (void)set_up(state);
    for (int i = 0; i < 3; i++) {
        core_write(*state, "b", INCREMENT);
        assert_int_equal(count_sent(*state, GS_MESSAGE_BATCHES), i == 0 ? 1 : 0);
    }
    return 0;
}

static void test_a_run_leaves_in_one_message(void **state) {
    struct core_fixture *fixture = *state;
    core_tell_time(fixture, 0, fixture->now_ms);
    assert_int_equal(count_sent(fixture, GS_MESSAGE_BATCHES), 0);
    assert_in_range(fixture->update.next_mono_ms, fixture->mono_ms, fixture->mono_ms + GS_BEAT_PUSH_MS);
    core_tick(fixture, GS_BEAT_PUSH_MS);
    assert_int_equal(count_sent(fixture, GS_MESSAGE_BATCHES), 2);
}

static void test_stored_in_ends_both_delays(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    struct gs_command *command = write_independently(fixture, 2, &answered);
    assert_int_not_equal(fixture->pending.number, 0);
    core_store(fixture, 0);
    assert_int_equal(count_sent(fixture, GS_MESSAGE_BATCHES), 3);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_SHUT});
    assert_int_equal(answered, 1);
    gs_command_free(command);
}

static void test_a_subscription_that_awaits_copies_ends_the_delay(void **state) {
    int answered = 0;
    struct gs_command *command = gs_command_new(GS_COMMAND_ORIGINS);
    command->request.origins.stored_in = 2;
    command->owner = &answered;
    core_ask(*state, command);
    assert_int_equal(count_sent(*state, GS_MESSAGE_BATCHES), 2);
    gs_command_free(command);
}

static void test_a_causal_token_ends_the_delay_in_both_regions(void **state) {
    struct core_fixture *fixture = *state;
    core_tell(fixture, 0, GS_VECTOR_TELL, nullptr, 0);
    assert_int_equal(count_sent(fixture, GS_MESSAGE_BATCHES), 2);
    push(fixture);
    assert_int_equal(fixture->pending.number, 0);
    gs_beat_allow(fixture->core, false);
    core_tick(fixture, 0);
    assert_int_equal(fixture->pending.count, 1);
    assert_int_equal(count_sent(fixture, GS_MESSAGE_VECTOR), 1);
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
        cmocka_unit_test_setup_teardown(test_a_steady_stream_waits_and_a_lone_write_does_not, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_caller_that_awaits_its_responses_keeps_its_rate, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_run_leaves_in_one_message, set_up_pushes, core_teardown),
        cmocka_unit_test_setup_teardown(test_stored_in_ends_both_delays, set_up_pushes, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_subscription_that_awaits_copies_ends_the_delay, set_up_pushes,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_causal_token_ends_the_delay_in_both_regions, set_up_pushes,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_stopping_node_commits_at_once, set_up, core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
