/* A loop that is woken goes on, also if that has taken the processor away from who woke it. */
#define _GNU_SOURCE /* processors of a thread */
#include "node/base/system/wake.h"

#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <time.h>

#include <cmocka.h>

enum { ROUNDS = 50, ROUND_US = 1000 /* of processor time; waiting for the sender takes up to a second */ };

struct fixture {
    uv_loop_t loop;
    struct gs_wake wake;
    sem_t wanted;
    uint32_t heard;
};

static void on_wake(uv_poll_t *poll, int status, int events) {
    struct fixture *fixture = poll->data;
    assert_int_equal(status, 0);
    assert_int_equal(events, UV_READABLE);
    gs_wake_heard(&fixture->wake);
    fixture->heard++;
}

static void open_fixture(struct fixture *fixture) {
    assert_int_equal(uv_loop_init(&fixture->loop), 0);
    assert_int_equal(gs_wake_open(&fixture->wake, &fixture->loop, on_wake), 0);
    fixture->wake.poll.data = fixture;
    sem_init(&fixture->wanted, 0, 0);
}

static void close_fixture(struct fixture *fixture) {
    uv_close((uv_handle_t *)&fixture->wake.poll, NULL);
    assert_int_equal(uv_run(&fixture->loop, UV_RUN_DEFAULT), 0);
    gs_wake_end(&fixture->wake);
    assert_int_equal(uv_loop_close(&fixture->loop), 0);
    sem_destroy(&fixture->wanted);
}

static void test_what_was_sent_is_heard_once(void **state) {
    (void)state;
    struct fixture fixture = {0};
    open_fixture(&fixture);
    gs_wake_send(&fixture.wake);
    gs_wake_send(&fixture.wake);
    (void)uv_run(&fixture.loop, UV_RUN_ONCE);
    (void)uv_run(&fixture.loop, UV_RUN_NOWAIT);
    assert_int_equal(fixture.heard, 1);
    gs_wake_send(&fixture.wake);
    (void)uv_run(&fixture.loop, UV_RUN_ONCE);
    assert_int_equal(fixture.heard, 2);
    close_fixture(&fixture);
}

/* It runs when the loop does not. */
static void *wake_often(void *context) {
    struct fixture *fixture = context;
    const struct sched_param none = {0};
    assert_int_equal(sched_setscheduler(0, SCHED_OTHER, &none), 0);
    for (int i = 0; i < ROUNDS; i++) {
        sem_wait(&fixture->wanted);
        gs_wake_send(&fixture->wake);
    }
    return NULL;
}

static uint64_t own_us(void) {
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static void test_nobody_waits_for_who_sends(void **state) {
    (void)state;
    struct fixture fixture = {0};
    const struct sched_param first = {.sched_priority = 1}, none = {0};
    pthread_t sender;
    cpu_set_t before, one;
    if (sched_setscheduler(0, SCHED_RR, &first) != 0) {
        skip(); /* this process may not have real time */
    }
    open_fixture(&fixture);
    assert_int_equal(sched_getaffinity(0, sizeof before, &before), 0);
    CPU_ZERO(&one);
    CPU_SET((size_t)sched_getcpu(), &one);
    assert_int_equal(sched_setaffinity(0, sizeof one, &one), 0); /* and so of the threads that it makes */
    assert_int_equal(pthread_create(&sender, NULL, wake_often, &fixture), 0);
    uint64_t begin_us = own_us();
    for (uint32_t i = 0; i < ROUNDS; i++) {
        sem_post(&fixture.wanted);
        while (fixture.heard == i) {
            (void)uv_run(&fixture.loop, UV_RUN_ONCE);
        }
    }
    uint64_t took_us = own_us() - begin_us;
    pthread_join(sender, NULL);
    assert_int_equal(sched_setscheduler(0, SCHED_OTHER, &none), 0);
    assert_int_equal(sched_setaffinity(0, sizeof before, &before), 0);
    close_fixture(&fixture);
    print_message("%d rounds took the loop %u us\n", ROUNDS, (unsigned)took_us);
    assert_true(took_us < ROUNDS * ROUND_US);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_was_sent_is_heard_once),
        cmocka_unit_test(test_nobody_waits_for_who_sends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
