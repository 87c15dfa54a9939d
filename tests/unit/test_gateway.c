/* Commands between request threads and the loop: each answered once, with what the loop said. */
#include "node/runtime/gateway/gateway_loop.h"
#include "node/runtime/gateway/gather.h"

#include <globalstate/error.h>

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

enum { CALLERS = 4, CALLS = 20000 };

struct fixture {
    struct gs_gateway *gateway;
    atomic_uint wakes;
    atomic_uint ended; /* callers that are through */
    atomic_uint wrong; /* answers that are not the loop's */
};

static void count_wake(void *context) {
    atomic_fetch_add(&((struct fixture *)context)->wakes, 1);
}

static int open_gateway(void **state) {
    static struct fixture fixture;
    static const uint8_t secret[16] = {1};
    atomic_init(&fixture.wakes, 0);
    atomic_init(&fixture.ended, 0);
    atomic_init(&fixture.wrong, 0);
    fixture.gateway = gs_gateway_new(1 << 20, secret, count_wake, &fixture);
    *state = &fixture;
    return fixture.gateway != NULL ? 0 : -1;
}

static int close_gateway(void **state) {
    gs_gateway_free(((struct fixture *)*state)->gateway);
    return 0;
}

static void *call_often(void *context) {
    struct fixture *fixture = context;
    for (int i = 0; i < CALLS; i++) {
        struct gs_command *command = gs_command_new(GS_COMMAND_STATUS);
        gs_gateway_call(fixture->gateway, command);
        if (command->error != GS_EOVERLOADED) {
            atomic_fetch_add(&fixture->wrong, 1);
        }
        gs_command_free(command);
    }
    atomic_fetch_add(&fixture->ended, 1);
    return NULL;
}

/* A loop that is never asleep answers before the caller is back from queueing. */
static void test_the_answer_is_the_loops(void **state) {
    struct fixture *fixture = *state;
    pthread_t callers[CALLERS];
    for (int i = 0; i < CALLERS; i++) {
        assert_int_equal(pthread_create(&callers[i], NULL, call_often, fixture), 0);
    }
    uint32_t answered = 0;
    while (atomic_load(&fixture->ended) < CALLERS) {
        struct gs_command *command = NULL;
        if (gs_gateway_take(fixture->gateway, &command, 1) > 0) {
            command->error = GS_EOVERLOADED;
            gs_gateway_answer(fixture->gateway, command);
            answered++;
        }
    }
    for (int i = 0; i < CALLERS; i++) {
        pthread_join(callers[i], NULL);
    }
    assert_int_equal(answered, CALLERS * CALLS);
    assert_int_equal(atomic_load(&fixture->wrong), 0);
    assert_true(atomic_load(&fixture->wakes) > 0);
}

static struct gs_gateway *quick;

static void answer_at_once(void *context) {
    struct gs_command *command = NULL;
    (void)context;
    assert_int_equal(gs_gateway_take(quick, &command, 1), 1);
    command->error = GS_EOVERLOADED;
    gs_gateway_answer(quick, command);
}

/* The loop may have answered before the one who woke it goes on. */
static void test_an_answer_before_the_wait_stands(void **state) {
    static const uint8_t secret[16] = {1};
    (void)state;
    quick = gs_gateway_new(1 << 20, secret, answer_at_once, NULL);
    assert_non_null(quick);
    struct gs_command *command = gs_command_new(GS_COMMAND_LIST);
    gs_gateway_call(quick, command);
    assert_int_equal(command->error, GS_EOVERLOADED);
    gs_command_free(command);
    gs_gateway_free(quick);
}

static void test_a_gateway_that_is_shut_answers_at_once(void **state) {
    struct fixture *fixture = *state;
    gs_gateway_shut(fixture->gateway);
    struct gs_command *command = gs_command_new(GS_COMMAND_STATUS);
    gs_gateway_call(fixture->gateway, command);
    assert_int_equal(command->error, GS_ESHUTDOWN);
    assert_int_equal(atomic_load(&fixture->wakes), 0);
    gs_command_free(command);
}

enum { WRITERS = 64 };

struct writers {
    struct gs_command commands[WRITERS];
    struct gs_pending_command pending[WRITERS];
    struct gs_command *taken[WRITERS];
};

static void ignore_answer(void *context) {
    (void)context;
}

/* Submits the commands from `first` to `end`, and returns how often that woke the loop. */
static unsigned submit(struct fixture *fixture, struct writers *writers, uint32_t first, uint32_t end) {
    unsigned before = atomic_load(&fixture->wakes);
    for (uint32_t i = first; i < end; i++) {
        writers->pending[i] = (struct gs_pending_command){.done = ignore_answer};
        assert_true(gs_gateway_submit(fixture->gateway, &writers->commands[i], &writers->pending[i]));
    }
    return atomic_load(&fixture->wakes) - before;
}

/* Completes a commit of `count` single writes as the loop does. True if writes are gathered afterward. */
static bool commit(struct fixture *fixture, struct writers *writers, uint32_t count) {
    gs_gateway_set_target(fixture->gateway, 0);
    for (uint32_t i = 0; i < WRITERS; i++) {
        writers->commands[i] = (struct gs_command){.kind = GS_COMMAND_WRITE, .request.write.count = 1};
    }
    (void)submit(fixture, writers, 0, count);
    assert_int_equal(gs_gateway_take(fixture->gateway, writers->taken, WRITERS), count);
    bool gathers = gs_gateway_gather(fixture->gateway, true);
    for (uint32_t i = 0; i < count; i++) {
        assert_ptr_equal(writers->taken[i], &writers->commands[i]);
        gs_gateway_answer(fixture->gateway, writers->taken[i]);
    }
    return gathers;
}

static void test_few_writers_never_wait(void **state) {
    static struct writers writers;
    assert_true(commit(*state, &writers, WRITERS));
    assert_false(commit(*state, &writers, GS_GATHER_CALLERS_MIN - 1));
    assert_int_equal(submit(*state, &writers, 0, 1), 1);
}

static void test_many_writers_share_a_wake_up(void **state) {
    static struct writers writers;
    assert_true(commit(*state, &writers, WRITERS));
    assert_int_equal(submit(*state, &writers, 0, WRITERS / 2 - 1), 0);
    assert_int_equal(submit(*state, &writers, WRITERS / 2 - 1, WRITERS / 2), 1);
    assert_int_equal(submit(*state, &writers, WRITERS / 2, WRITERS), 0);
}

static void test_reads_and_large_batches_never_wait(void **state) {
    static struct writers writers;
    struct fixture *fixture = *state;
    assert_true(commit(fixture, &writers, WRITERS));
    writers.commands[0].kind = GS_COMMAND_READ;
    assert_int_equal(submit(fixture, &writers, 0, 1), 1);
    assert_int_equal(gs_gateway_take(fixture->gateway, writers.taken, WRITERS), 1);
    writers.commands[1].request.write.count = 1000;
    assert_int_equal(submit(fixture, &writers, 1, 2), 1);
}

static void test_the_end_of_a_gathering_wakes_the_loop(void **state) {
    static struct writers writers;
    struct fixture *fixture = *state;
    assert_true(commit(fixture, &writers, WRITERS));
    assert_int_equal(submit(fixture, &writers, 0, 1), 0);
    unsigned before = atomic_load(&fixture->wakes);
    assert_false(gs_gateway_gather(fixture->gateway, false));
    assert_int_equal(atomic_load(&fixture->wakes), before + 1);
}

enum { CROWD = 8192 };

struct crowd {
    struct gs_command commands[CROWD];
    struct gs_pending_command pending[CROWD];
    uint32_t count;
};

static bool join_crowd(struct fixture *fixture, struct crowd *crowd, const char *player) {
    assert_true(crowd->count < CROWD);
    crowd->commands[crowd->count] =
        (struct gs_command){.kind = GS_COMMAND_READ, .player = gs_slice_make(player, strlen(player))};
    crowd->pending[crowd->count] = (struct gs_pending_command){.done = ignore_answer};
    bool accepted = gs_gateway_submit(fixture->gateway, &crowd->commands[crowd->count], &crowd->pending[crowd->count]);
    crowd->count += accepted ? 1 : 0;
    return accepted;
}

/* No command is completed, so an overload begins sooner or later. */
static void submit_until_rejected(struct fixture *fixture, struct crowd *crowd, const char *player) {
    while (join_crowd(fixture, crowd, player)) {
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
}

static void test_players_leave_a_quarter_of_an_overloaded_queue_to_servers(void **state) {
    static struct crowd crowd;
    submit_until_rejected(*state, &crowd, "ada");
    const uint32_t players = crowd.count;
    assert_false(gs_gateway_is_overloaded(((struct fixture *)*state)->gateway));
    submit_until_rejected(*state, &crowd, "");
    assert_true(crowd.count - players >= players / 3);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_answer_is_the_loops, open_gateway, close_gateway),
        cmocka_unit_test(test_an_answer_before_the_wait_stands),
        cmocka_unit_test_setup_teardown(test_a_gateway_that_is_shut_answers_at_once, open_gateway, close_gateway),
        cmocka_unit_test_setup_teardown(test_few_writers_never_wait, open_gateway, close_gateway),
        cmocka_unit_test_setup_teardown(test_many_writers_share_a_wake_up, open_gateway, close_gateway),
        cmocka_unit_test_setup_teardown(test_reads_and_large_batches_never_wait, open_gateway, close_gateway),
        cmocka_unit_test_setup_teardown(test_the_end_of_a_gathering_wakes_the_loop, open_gateway, close_gateway),
        cmocka_unit_test_setup_teardown(test_players_leave_a_quarter_of_an_overloaded_queue_to_servers, open_gateway,
                                        close_gateway),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
