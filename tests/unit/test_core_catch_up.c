/* When a core that has started counts as caught up. */
#include "node/core/identity/incarnation.h"
#include "node/core/receive/untrusted.h"
#include "node/core/snapshot/left_behind.h"
#include "tests/unit/core_fixture.h"

enum { TIMEOUT_MS = 10000, CONNECT_MS = 1000, TICK_MS = 100 };

static const char increment[] = "[{'op':'increment','path':'/n','by':1}]";

/* A core that has written an event and has been restarted on the same machine. Its third peer is down. */
static int open_restarted(void **state) {
    (void)core_setup(state);
    struct core_fixture *fixture = *state;
    assert_int_equal(core_start(fixture), 0);
    core_write(fixture, "own", increment);
    fixture->config.has_numbered = gs_core_get_numbered(fixture->core, &fixture->config.numbered);
    fixture->config.numbered.right_step_ms = (int64_t)(fixture->now_ms - fixture->mono_ms);
    fixture->config.start_wait_ms = CONNECT_MS;
    fixture->config.catch_up_timeout_ms = TIMEOUT_MS;
    core_restart(fixture);
    gs_core_set_unreachable(fixture->core, 1);
    assert_true(core_stats(fixture).started);
    return 0;
}

static void pass(struct core_fixture *fixture, uint64_t ms) {
    for (; ms > 0; ms -= TICK_MS) {
        core_tick(fixture, TICK_MS);
        core_settle(fixture);
    }
}

static struct gs_head head_at(const struct core_fixture *fixture, uint32_t author, uint64_t seq) {
    return (struct gs_head){.origin = fixture->authors[author].origin, .seq = seq};
}

/* Two peers connect, and each has so many events of its own. */
static void link_both(struct core_fixture *fixture, uint64_t first, uint64_t second) {
    const struct gs_head heads[] = {head_at(fixture, 0, first), head_at(fixture, 1, second)};
    core_link(fixture, 0, &heads[0], first > 0 ? 1 : 0);
    core_link(fixture, 1, &heads[1], second > 0 ? 1 : 0);
}

static void report(struct core_fixture *fixture, uint64_t seq) {
    const struct gs_head head = head_at(fixture, 0, seq);
    core_tell(fixture, 0, GS_VECTOR_TELL, &head, 1);
}

static void push(struct core_fixture *fixture, struct test_author *author, uint32_t events) {
    struct gs_buffer record = {0};
    test_author_batch(author, events, 0, &record);
    core_push(fixture, 0, &record);
    gs_buffer_close(&record);
}

static void deliver(struct core_fixture *fixture, uint32_t events) {
    push(fixture, &fixture->authors[0], events);
    core_settle(fixture);
}

#define ASSERT_WAITS(fixture, events)                     \
    (assert_true(core_stats(fixture).catch_up.is_active), \
     assert_int_equal(core_stats(fixture).catch_up.missing_events, events))
#define ASSERT_READY(fixture, abandoned)                   \
    (assert_false(core_stats(fixture).catch_up.is_active), \
     assert_int_equal(core_stats(fixture).catch_up.abandoned_events, abandoned))

static void test_the_events_of_every_peer_must_be_stored(void **state) {
    struct core_fixture *fixture = *state;
    link_both(fixture, 2, 1);
    ASSERT_WAITS(fixture, 3);
    deliver(fixture, 2);
    push(fixture, &fixture->authors[1], 1);
    ASSERT_WAITS(fixture, 1);
    core_settle(fixture);
    ASSERT_READY(fixture, 0);
}

static void test_a_client_write_is_rejected(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    (void)core_write_set(command, 0, "own", increment);
    core_ask(fixture, command);
    assert_int_equal(answered, 1);
    assert_int_equal(command->error, GS_EBUSY);
    gs_command_free(command);
    assert_shows(fixture, "own", "{\"n\":1}");
}

static void test_a_member_has_a_limited_time_to_connect(void **state) {
    struct core_fixture *fixture = *state;
    core_link(fixture, 0, NULL, 0);
    pass(fixture, CONNECT_MS - TICK_MS);
    ASSERT_WAITS(fixture, 0);
    pass(fixture, TICK_MS);
    ASSERT_READY(fixture, 0);
}

/* The author's link comes up, and the author sends nothing. */
static void link_silently(struct core_fixture *fixture, uint32_t author) {
    core_step(fixture,
              (struct gs_core_event){.type = GS_CORE_PEER_UP,
                                     .peer = {.peer = author + 1, .key = fixture->authors[author].keys.public_key}});
}

static void end_link(struct core_fixture *fixture, uint32_t author, bool is_replaced) {
    core_step(fixture,
              (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = author + 1, .replaced = is_replaced}});
}

/* The first author's dial crosses with this node's. The others are down, and further addresses are closed too. */
static void cross_dials(struct core_fixture *fixture) {
    link_silently(fixture, 0);
    gs_core_set_unreachable(fixture->core, CORE_AUTHORS + 2);
    end_link(fixture, 0, true);
}

static void test_a_member_whose_dial_crossed_is_awaited(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head head = head_at(fixture, 0, 2);
    cross_dials(fixture);
    assert_int_equal(core_stats(fixture).catch_up.awaited_peers, 1);
    core_link(fixture, 0, &head, 1);
    ASSERT_WAITS(fixture, 2);
    deliver(fixture, 2);
    ASSERT_READY(fixture, 0);
}

static void test_a_rejection_after_crossed_dials_belongs_to_the_start(void **state) {
    struct core_fixture *fixture = *state;
    struct test_author stranger;
    test_author_init(&stranger, 99);
    cross_dials(fixture);
    core_link(fixture, 0, &(struct gs_head){.origin = stranger.origin, .seq = 5}, 1);
    push(fixture, &stranger, 1);
    assert_true(gs_untrusted_rejection(fixture->core, 0)->is_since_start);
}

static void test_the_time_of_a_member_begins_when_it_connects(void **state) {
    struct core_fixture *fixture = *state;
    pass(fixture, CONNECT_MS - TICK_MS);
    cross_dials(fixture);
    pass(fixture, CONNECT_MS - TICK_MS);
    ASSERT_WAITS(fixture, 0);
    pass(fixture, TICK_MS);
    ASSERT_READY(fixture, 0);
}

static void test_only_an_early_new_link_has_the_full_time(void **state) {
    struct core_fixture *fixture = *state;
    cross_dials(fixture);
    pass(fixture, CONNECT_MS - TICK_MS);
    link_silently(fixture, 0);
    pass(fixture, CONNECT_MS - TICK_MS);
    ASSERT_WAITS(fixture, 0);
    pass(fixture, TICK_MS);
    ASSERT_READY(fixture, 0);
}

/* A peer that does not trust this node ends each link at once. */
static void test_links_that_keep_ending_do_not_extend_the_wait(void **state) {
    struct core_fixture *fixture = *state;
    for (uint64_t ms = 0; ms < CONNECT_MS; ms += TICK_MS) {
        cross_dials(fixture);
        ASSERT_WAITS(fixture, 0);
        pass(fixture, TICK_MS);
    }
    ASSERT_READY(fixture, 0);
}

static void test_members_that_refuse_connections_are_not_awaited(void **state) {
    struct core_fixture *fixture = *state;
    gs_core_set_unreachable(fixture->core, CORE_AUTHORS);
    core_tick(fixture, 1);
    ASSERT_READY(fixture, 0);
}

/* The third author has no address here. The two closed addresses are those of the others, of which one has just left.
 */
static void test_the_address_of_another_member_does_not_end_the_wait(void **state) {
    struct core_fixture *fixture = *state;
    core_link(fixture, 0, NULL, 0);
    end_link(fixture, 0, false);
    gs_core_set_unreachable(fixture->core, 2);
    pass(fixture, CONNECT_MS - TICK_MS);
    ASSERT_WAITS(fixture, 0);
    core_link(fixture, 2, NULL, 0);
    ASSERT_READY(fixture, 0);
}

/* All peers connect, and are silent for `silent_ms`. The node then stops for `stopped_ms`. */
static void restart_after_silence(struct core_fixture *fixture, uint64_t silent_ms, uint64_t stopped_ms) {
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_link(fixture, i, NULL, 0);
        core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = i + 1}});
    }
    pass(fixture, silent_ms);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_LEAVE});
    assert_true(gs_core_get_numbered(fixture->core, &fixture->config.numbered));
    fixture->config.numbered.right_step_ms = (int64_t)(fixture->now_ms - fixture->mono_ms);
    fixture->now_ms += stopped_ms;
    fixture->mono_ms += stopped_ms;
    core_restart(fixture);
}

static void test_only_a_short_stop_skips_members_that_were_unreachable(void **state) {
    struct core_fixture *fixture = *state;
    restart_after_silence(fixture, 4000, 1000);
    pass(fixture, TICK_MS);
    ASSERT_READY(fixture, 0);
    restart_after_silence(fixture, 1000, 1000);
    pass(fixture, TICK_MS);
    ASSERT_WAITS(fixture, 0);
    restart_after_silence(fixture, 4000, 10000);
    pass(fixture, TICK_MS);
    ASSERT_WAITS(fixture, 0);
    fixture->config.has_numbered = false; /* the store may be a restored copy */
    restart_after_silence(fixture, 4000, 1000);
    pass(fixture, TICK_MS);
    assert_int_equal(core_stats(fixture).catch_up.awaited_peers, CORE_AUTHORS);
}

static void test_an_absent_member_that_has_connected_is_awaited(void **state) {
    struct core_fixture *fixture = *state;
    restart_after_silence(fixture, 4000, 1000);
    link_silently(fixture, 0);
    end_link(fixture, 0, false);
    pass(fixture, CONNECT_MS - TICK_MS);
    assert_int_equal(core_stats(fixture).catch_up.awaited_peers, 1);
    core_link(fixture, 0, NULL, 0);
    ASSERT_READY(fixture, 0);
}

static void test_a_pause_of_this_process_uses_up_no_time_limit(void **state) {
    struct core_fixture *fixture = *state;
    core_tick(fixture, TIMEOUT_MS);
    ASSERT_WAITS(fixture, 0);
}

static void test_only_a_transfer_without_progress_is_abandoned(void **state) {
    struct core_fixture *fixture = *state;
    link_both(fixture, 3, 0);
    pass(fixture, TIMEOUT_MS - TICK_MS);
    deliver(fixture, 1);
    pass(fixture, TIMEOUT_MS - TICK_MS);
    ASSERT_WAITS(fixture, 2);
    pass(fixture, TICK_MS);
    ASSERT_READY(fixture, 2);
}

static void test_a_peer_may_reconnect(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_core_event down = {.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}};
    const struct gs_head later = head_at(fixture, 0, 9);
    link_both(fixture, 3, 0);
    core_step(fixture, down);
    pass(fixture, 2000);
    core_link(fixture, 0, &later, 1);
    pass(fixture, 2000);
    ASSERT_WAITS(fixture, 3);
    core_step(fixture, down);
    pass(fixture, 3000);
    ASSERT_READY(fixture, 3);
}

static void test_later_writes_count_only_while_the_lag_halves(void **state) {
    struct core_fixture *fixture = *state;
    link_both(fixture, 8, 0);
    report(fixture, 12);
    pass(fixture, 2000);
    ASSERT_WAITS(fixture, 8);
    deliver(fixture, 8);
    ASSERT_WAITS(fixture, 4);
    report(fixture, 15);
    pass(fixture, 2000);
    deliver(fixture, 4);
    ASSERT_READY(fixture, 0);
}

static void test_new_writes_are_no_progress_toward_a_false_target(void **state) {
    struct core_fixture *fixture = *state;
    link_both(fixture, 1000000, 0);
    for (uint64_t ms = 0; ms <= fixture->config.max_skew_ms + TIMEOUT_MS; ms += 5000) {
        pass(fixture, 5000);
        fixture->authors[0].clock = gs_hlc_next(0, fixture->now_ms);
        deliver(fixture, 1);
    }
    assert_false(core_stats(fixture).catch_up.is_active);
}

static void test_quarantined_events_and_their_dependents_do_not_count(void **state) {
    struct core_fixture *fixture = *state;
    link_both(fixture, 5, 5);
    fixture->authors[0].clock = fixture->authors[1].clock = gs_hlc_next(0, fixture->now_ms + 3600000);
    deliver(fixture, 1);
    assert_int_equal(core_stats(fixture).held, 1);
    ASSERT_WAITS(fixture, 5);
    const struct gs_head dep = test_author_head(&fixture->authors[0]);
    struct gs_buffer record = author_write(fixture, 1, "a", increment, &dep);
    core_push(fixture, 1, &record);
    gs_buffer_close(&record);
    assert_int_equal(core_stats(fixture).held, 1);
    ASSERT_READY(fixture, 0);
}

static void test_forked_events_do_not_count(void **state) {
    struct core_fixture *fixture = *state;
    struct test_author clone = fixture->authors[0];
    link_both(fixture, 5, 0);
    deliver(fixture, 1);
    push(fixture, &clone, 2);
    assert_int_equal(core_stats(fixture).forks, 1);
    ASSERT_READY(fixture, 0);
}

static void test_untrusted_events_do_not_count(void **state) {
    struct core_fixture *fixture = *state;
    struct test_author stranger;
    test_author_init(&stranger, 99);
    core_link(fixture, 0, &(struct gs_head){.origin = stranger.origin, .seq = 5}, 1);
    core_link(fixture, 1, NULL, 0);
    ASSERT_WAITS(fixture, 5);
    push(fixture, &stranger, 1);
    ASSERT_READY(fixture, 0);
}

static void test_an_empty_node_catches_up_with_a_late_first_peer(void **state) {
    struct core_fixture *fixture = *state;
    fixture->config.catch_up_timeout_ms = TIMEOUT_MS;
    core_restart(fixture);
    ASSERT_READY(fixture, 0);
    link_both(fixture, 2, 0);
    ASSERT_WAITS(fixture, 2);
    deliver(fixture, 2);
    ASSERT_READY(fixture, 0);
}

/* The missing events may postpone the expiry. */
static void test_nothing_expires_during_the_catch_up(void **state) {
    struct core_fixture *fixture = *state;
    link_both(fixture, 0, 0);
    core_write(fixture, "own", "[{'op':'expire','at':'2026-01-01T00:01:41Z'}]");
    assert_true(gs_core_get_numbered(fixture->core, &fixture->config.numbered));
    fixture->config.ack_interval_ms = 600000;
    core_restart(fixture);
    const uint32_t records = fixture->disk_count;
    link_both(fixture, 1, 0);
    pass(fixture, TIMEOUT_MS - TICK_MS);
    assert_int_equal(fixture->disk_count, records);
    pass(fixture, 1000);
    assert_int_equal(fixture->disk_count, records + 1);
}

static void test_a_new_incarnation_does_not_deny_the_write_that_is_being_stored(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_command *writes[2];
    int answered = 0;
    link_both(fixture, 0, 0);
    core_settle(fixture);
    for (int i = 0; i < 2; i++) {
        writes[i] = core_write_new(1, &answered);
        (void)core_write_set(writes[i], 0, "own", increment);
        core_ask(fixture, writes[i]);
    }
    assert_int_equal(gs_core_reincarnate(fixture->core), 0);
    core_tick(fixture, 1);
    assert_true(fixture->update.reload && answered == 2);
    assert_int_equal(writes[0]->error, GS_EUNCERTAIN);
    assert_int_equal(writes[1]->error, GS_ESTORE); /* its commit had not begun */
    gs_command_free(writes[0]);
    gs_command_free(writes[1]);
}

static void test_a_start_writes_the_acknowledgment_that_was_due(void **state) {
    struct core_fixture *fixture = *state;
    link_both(fixture, 2, 0);
    deliver(fixture, 2);
    const uint32_t records = fixture->disk_count;
    for (int i = 0; i < 2; i++) { /* the second start owes nothing */
        assert_true(gs_core_get_numbered(fixture->core, &fixture->config.numbered));
        core_restart(fixture);
        link_both(fixture, 2, 0);
        pass(fixture, TIMEOUT_MS);
        assert_int_equal(fixture->disk_count, records + 1);
    }
}

static void test_a_node_that_has_set_its_log_aside_waits_for_a_peer(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head head = head_at(fixture, 0, 2);
    fixture->config.catch_up_timeout_ms = TIMEOUT_MS;
    fixture->notes[0] = (struct gs_core_note){.name = GS_NOTE_STALE};
    gs_buffer_byte(&fixture->notes[0].bytes, 1);
    core_restart(fixture);
    pass(fixture, 60000);
    ASSERT_WAITS(fixture, 0);
    core_link(fixture, 0, &head, 1);
    ASSERT_WAITS(fixture, 2);
    deliver(fixture, 2);
    ASSERT_READY(fixture, 0);
}

static void test_an_empty_store_waits_for_a_peer_and_its_events(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head head = head_at(fixture, 0, 2);
    const struct gs_head other = head_at(fixture, 1, 1);
    fixture->config.catch_up_timeout_ms = TIMEOUT_MS;
    fixture->config.awaits_peer = true;
    core_restart(fixture);
    pass(fixture, 2 * TIMEOUT_MS);
    ASSERT_WAITS(fixture, 0);
    core_link(fixture, 0, &head, 1);
    pass(fixture, 2 * TIMEOUT_MS);
    ASSERT_WAITS(fixture, 2);
    end_link(fixture, 0, false);
    pass(fixture, 2 * TIMEOUT_MS);
    ASSERT_WAITS(fixture, 2);
    core_link(fixture, 2, NULL, 0);
    pass(fixture, 2 * TIMEOUT_MS);
    ASSERT_WAITS(fixture, 2);
    core_link(fixture, 1, &other, 1);
    struct gs_buffer record = {0};
    test_author_batch(&fixture->authors[1], 1, 0, &record);
    core_push(fixture, 1, &record);
    gs_buffer_close(&record);
    pass(fixture, 2 * TIMEOUT_MS);
    ASSERT_READY(fixture, 2);
}

/* The machine has recorded an event that the log lacks. Returns the head of the log's own events. */
static struct gs_head go_back(struct core_fixture *fixture) {
    const struct gs_head own = gs_core_stored(fixture->core)->heads[0];
    fixture->config.awaits_peer = true;
    fixture->config.numbered.stored.seq = fixture->config.numbered.sealed.seq = own.seq + 1;
    core_restart(fixture);
    return own;
}

static void test_empty_peers_end_the_wait_only_if_there_is_no_other(void **state) {
    struct core_fixture *fixture = *state;
    (void)go_back(fixture);
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        ASSERT_WAITS(fixture, 0);
        core_link(fixture, i, NULL, 0);
        pass(fixture, 2 * CONNECT_MS);
    }
    ASSERT_READY(fixture, 0);
}

/* Peer 0 has the region's history. The others have lost their stores, and peer 1 has written since. */
static void test_the_only_peer_with_history_is_awaited_until_it_loses_it(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head other = head_at(fixture, 1, 1);
    const struct gs_head outdated = go_back(fixture);
    struct gs_head own = outdated;
    struct gs_buffer record = {0};
    own.seq++;
    core_link(fixture, 0, &own, 1);
    core_link(fixture, 1, &other, 1);
    core_link(fixture, 2, NULL, 0);
    test_author_batch(&fixture->authors[1], 1, 0, &record);
    core_push(fixture, 1, &record);
    gs_buffer_close(&record);
    pass(fixture, 2 * TIMEOUT_MS);
    ASSERT_WAITS(fixture, 1);
    end_link(fixture, 0, false);
    pass(fixture, 2 * TIMEOUT_MS);
    ASSERT_WAITS(fixture, 1);
    end_link(fixture, 2, false);
    core_link(fixture, 2, &outdated, 1); /* it has fetched these events from the node */
    pass(fixture, 2 * TIMEOUT_MS);
    ASSERT_WAITS(fixture, 1);
    core_link(fixture, 0, NULL, 0);
    pass(fixture, 2 * TIMEOUT_MS);
    ASSERT_READY(fixture, 1);
}

static void test_the_wait_for_a_peer_outlasts_a_restart(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_numbered vouching = fixture->config.numbered;
    const struct gs_head own = go_back(fixture);
    fixture->config.numbered = vouching;
    for (int i = 0; i < 2; i++) {
        pass(fixture, 2 * CONNECT_MS);
        ASSERT_WAITS(fixture, 0);
        core_restart(fixture);
    }
    core_link(fixture, 0, &own, 1);
    pass(fixture, 2 * CONNECT_MS);
    ASSERT_READY(fixture, 0);
    core_write(fixture, "own", increment);
    assert_true(gs_core_get_numbered(fixture->core, &fixture->config.numbered));
    core_restart(fixture);
    pass(fixture, 2 * CONNECT_MS);
    ASSERT_READY(fixture, 0);
}

#define RESTARTED(test) cmocka_unit_test_setup_teardown(test, open_restarted, core_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        RESTARTED(test_the_events_of_every_peer_must_be_stored),
        RESTARTED(test_a_client_write_is_rejected),
        RESTARTED(test_a_member_has_a_limited_time_to_connect),
        RESTARTED(test_a_member_whose_dial_crossed_is_awaited),
        RESTARTED(test_a_rejection_after_crossed_dials_belongs_to_the_start),
        RESTARTED(test_the_time_of_a_member_begins_when_it_connects),
        RESTARTED(test_only_an_early_new_link_has_the_full_time),
        RESTARTED(test_links_that_keep_ending_do_not_extend_the_wait),
        RESTARTED(test_members_that_refuse_connections_are_not_awaited),
        RESTARTED(test_the_address_of_another_member_does_not_end_the_wait),
        RESTARTED(test_only_a_short_stop_skips_members_that_were_unreachable),
        RESTARTED(test_an_absent_member_that_has_connected_is_awaited),
        RESTARTED(test_a_pause_of_this_process_uses_up_no_time_limit),
        RESTARTED(test_only_a_transfer_without_progress_is_abandoned),
        RESTARTED(test_a_peer_may_reconnect),
        RESTARTED(test_later_writes_count_only_while_the_lag_halves),
        RESTARTED(test_new_writes_are_no_progress_toward_a_false_target),
        RESTARTED(test_quarantined_events_and_their_dependents_do_not_count),
        RESTARTED(test_forked_events_do_not_count),
        RESTARTED(test_untrusted_events_do_not_count),
        RESTARTED(test_nothing_expires_during_the_catch_up),
        RESTARTED(test_a_start_writes_the_acknowledgment_that_was_due),
        RESTARTED(test_a_new_incarnation_does_not_deny_the_write_that_is_being_stored),
        RESTARTED(test_empty_peers_end_the_wait_only_if_there_is_no_other),
        RESTARTED(test_the_only_peer_with_history_is_awaited_until_it_loses_it),
        RESTARTED(test_the_wait_for_a_peer_outlasts_a_restart),
        cmocka_unit_test_setup_teardown(test_an_empty_store_waits_for_a_peer_and_its_events, core_setup, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_node_that_has_set_its_log_aside_waits_for_a_peer, core_setup,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_an_empty_node_catches_up_with_a_late_first_peer, core_setup,
                                        core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
