/* A region that others' logs no longer reach begins anew, if what it has is elsewhere, and not otherwise. */
#include "node/core/show/trouble.h"
#include "node/core/storage.h"
#include "node/core/write/write.h"
#include "tests/unit/core_fixture.h"

enum { LOOKS = 80, LOOK_MS = 250, LACKED = 5 };

static int setup(void **state) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    core_open(fixture, 0);
    fixture->config.sets_log_aside = true;
    core_restart(fixture);
    core_link(fixture, 0, NULL, 0);
    core_link(fixture, 1, NULL, 0);
    core_write(fixture, "a", "[{'op':'set','path':'/x','value':1}]");
    *state = fixture;
    return 0;
}

static int teardown(void **state) {
    core_close(*state);
    free(*state);
    return 0;
}

static struct gs_head our_head(const struct core_fixture *fixture) {
    gs_origin origin = gs_core_origin(fixture->core);
    return *gs_vector_find(gs_core_stored(fixture->core), &origin);
}

static struct gs_head lacked(const struct core_fixture *fixture) {
    return (struct gs_head){.origin = fixture->authors[0].origin, .seq = LACKED, .hash = {{7}}};
}

/* For a while author 0 says that it has these, and that its log no longer has what we lack; author 1 that it has the
 * first `other` of them. True: our log is to be put aside. */
static bool begins_anew(struct core_fixture *fixture, const struct gs_head *heads, uint32_t count, uint32_t other) {
    for (int i = 0; i < LOOKS; i++) {
        core_tell(fixture, 0, GS_VECTOR_TELL, heads, count);
        core_deliver(fixture, 0, GS_BATCHES_GONE, NULL, 0);
        core_tell(fixture, 1, GS_VECTOR_TELL, heads, other);
        core_deliver(fixture, 1, GS_BATCHES_LAST, NULL, 0);
        core_tick(fixture, LOOK_MS);
        if (fixture->update.set_aside) {
            assert_true(fixture->update.reload);
            assert_true(i * LOOK_MS >= 10000); /* others had the time to help */
            return true;
        }
        core_settle(fixture);
    }
    return false;
}

static void test_all_is_elsewhere(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head heads[] = {our_head(fixture), lacked(fixture)};
    assert_true(begins_anew(fixture, heads, 2, 1));
}

/* Like a retired region, author 2 lacks our events, and links again and again for a moment. */
static void test_brief_links_do_not_restart_the_wait(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head heads[] = {our_head(fixture), lacked(fixture)};
    bool is_set_aside = false;
    for (int i = 0; !is_set_aside; i++) {
        assert_true(i < LOOKS);
        if (i % 8 == 7) {
            core_link(fixture, 2, NULL, 0);
            core_tick(fixture, 1);
            core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 3}});
        }
        core_tell(fixture, 0, GS_VECTOR_TELL, heads, 2);
        core_deliver(fixture, 0, GS_BATCHES_GONE, NULL, 0);
        core_tell(fixture, 1, GS_VECTOR_TELL, heads, 1);
        core_tick(fixture, LOOK_MS);
        is_set_aside = fixture->update.set_aside;
        core_settle(fixture);
    }
}

static void test_one_alone_says_so(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head heads[] = {our_head(fixture), lacked(fixture)};
    assert_false(begins_anew(fixture, heads, 2, 0));
}

static void test_something_is_nowhere_else(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head heads[] = {lacked(fixture)};
    assert_false(begins_anew(fixture, heads, 1, 1));
}

static void test_something_else_is_elsewhere(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_head heads[] = {our_head(fixture), lacked(fixture)};
    heads[0].hash.bytes[0] ^= 1;
    assert_false(begins_anew(fixture, heads, 2, 1));
}

static void test_somebody_still_has_it(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head heads[] = {our_head(fixture), lacked(fixture)};
    assert_false(begins_anew(fixture, heads, 2, 2));
}

static void test_nothing_is_lacked(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head heads[] = {our_head(fixture)};
    assert_false(begins_anew(fixture, heads, 1, 1));
}

static void test_a_shell_that_cannot(void **state) {
    struct core_fixture *fixture = *state;
    fixture->config.sets_log_aside = false;
    core_restart(fixture);
    core_link(fixture, 0, NULL, 0);
    core_link(fixture, 1, NULL, 0);
    const struct gs_head heads[] = {our_head(fixture), lacked(fixture)};
    assert_false(begins_anew(fixture, heads, 2, 1));
}

/* 0, or the reason why a client's write is refused. */
static int try_write(struct core_fixture *fixture) {
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", "[{'op':'increment','path':'/n','by':1}]");
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    int error = command->error;
    gs_command_free(command);
    return error;
}

static bool is_ready(const struct core_fixture *fixture) {
    struct gs_trouble troubles[GS_TROUBLES_MAX];
    bool ready = true;
    for (uint32_t i = gs_core_troubles(fixture->core, troubles, GS_TROUBLES_MAX); i > 0; i--) {
        ready = ready && !troubles[i - 1].unready;
    }
    return ready;
}

/* One round under load: both authors tell what they have, author 0 that its log has lost what we lack, and then a
 * client writes. Returns the result of the write. */
static int write_after_gone(struct core_fixture *fixture, struct gs_head ours) {
    const struct gs_head heads[] = {ours, lacked(fixture)};
    core_tell(fixture, 0, GS_VECTOR_TELL, heads, 2);
    core_deliver(fixture, 0, GS_BATCHES_GONE, NULL, 0);
    core_tell(fixture, 1, GS_VECTOR_TELL, heads, 1);
    core_deliver(fixture, 1, GS_BATCHES_LAST, NULL, 0);
    int error = try_write(fixture);
    core_tick(fixture, LOOK_MS);
    return error;
}

static void become_stale(struct core_fixture *fixture) {
    for (int i = 0; write_after_gone(fixture, our_head(fixture)) == 0; i++) {
        assert_true(i * LOOK_MS < 5000);
        core_settle(fixture);
    }
    assert_false(is_ready(fixture));
}

static void put_aside_under_load(struct core_fixture *fixture) {
    become_stale(fixture);
    for (int i = 0; !fixture->update.set_aside; i++) {
        assert_true(i < LOOKS);
        assert_int_equal(write_after_gone(fixture, our_head(fixture)), GS_EBUSY);
    }
    while (fixture->disk_count > 0) {
        gs_buffer_close(&fixture->disk[--fixture->disk_count]);
    }
    core_restart(fixture);
}

static void test_clients_cannot_keep_the_snapshot_away(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head heads[] = {lacked(fixture)};
    put_aside_under_load(fixture);
    core_tick(fixture, LOOK_MS);
    assert_int_equal(try_write(fixture), GS_EBUSY); /* a region that has written is given no snapshot */
    assert_false(is_ready(fixture));
    core_link(fixture, 0, heads, 1);
    core_deliver(fixture, 0, GS_BATCHES_GONE, NULL, 0);
    assert_true(fixture->core->bootstrap->active);
}

static void test_writes_wait_until_the_region_has_caught_up(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer records[2] = {{0}};
    put_aside_under_load(fixture);
    test_author_batch(&fixture->authors[0], 1, 0, &records[0]);
    test_author_batch(&fixture->authors[0], 1, 0, &records[1]);
    const struct gs_head head = test_author_head(&fixture->authors[0]);
    core_link(fixture, 0, &head, 1);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(try_write(fixture), GS_EBUSY);
        core_push(fixture, 0, &records[i]);
        core_settle(fixture);
        core_tick(fixture, LOOK_MS);
        gs_buffer_close(&records[i]);
    }
    assert_int_equal(try_write(fixture), 0);
    assert_true(is_ready(fixture));
}

static void test_an_empty_region_does_not_wait_for_ever(void **state) {
    struct core_fixture *fixture = *state;
    put_aside_under_load(fixture);
    for (int i = 0; i < LOOKS; i++) {
        core_tick(fixture, LOOK_MS);
    }
    assert_int_equal(try_write(fixture), 0);
}

static void test_a_stale_node_writes_nothing_of_its_own(void **state) {
    struct core_fixture *fixture = *state;
    become_stale(fixture);
    uint64_t seq = our_head(fixture).seq;
    fixture->core->ack->due = true;
    fixture->core->ack->mono_ms = 0;
    assert_int_equal(gs_write_own(fixture->core, &(struct gs_write){.internal = true}), GS_EBUSY);
    assert_int_equal(write_after_gone(fixture, our_head(fixture)), GS_EBUSY);
    core_settle(fixture);
    assert_int_equal(our_head(fixture).seq, seq);
}

static void test_one_answer_stops_no_write(void **state) {
    struct core_fixture *fixture = *state;
    assert_int_equal(write_after_gone(fixture, our_head(fixture)), 0);
    for (int i = 0; i < 20; i++) {
        core_tick(fixture, LOOK_MS);
        core_settle(fixture);
    }
    assert_int_equal(try_write(fixture), 0);
    assert_true(is_ready(fixture));
}

static void test_an_unreachable_peer_stops_no_write(void **state) {
    struct core_fixture *fixture = *state;
    become_stale(fixture);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}});
    core_tick(fixture, LOOK_MS);
    assert_int_equal(try_write(fixture), 0);
    assert_true(is_ready(fixture));
}

static void test_two_regions_that_each_lack_something_go_on(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_head theirs = our_head(fixture);
    assert_int_equal(try_write(fixture), 0);
    gs_vector_copy(&fixture->core->base->vector, gs_core_stored(fixture->core));
    for (int i = 0; i < 20; i++) {
        assert_int_equal(write_after_gone(fixture, theirs), 0);
        core_settle(fixture);
    }
    assert_true(is_ready(fixture));
}

int main(void) {
#define CASE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_all_is_elsewhere),
        CASE(test_brief_links_do_not_restart_the_wait),
        CASE(test_one_alone_says_so),
        CASE(test_something_is_nowhere_else),
        CASE(test_something_else_is_elsewhere),
        CASE(test_somebody_still_has_it),
        CASE(test_nothing_is_lacked),
        CASE(test_a_shell_that_cannot),
        CASE(test_clients_cannot_keep_the_snapshot_away),
        CASE(test_an_empty_region_does_not_wait_for_ever),
        CASE(test_a_stale_node_writes_nothing_of_its_own),
        CASE(test_one_answer_stops_no_write),
        CASE(test_writes_wait_until_the_region_has_caught_up),
        CASE(test_an_unreachable_peer_stops_no_write),
        CASE(test_two_regions_that_each_lack_something_go_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
