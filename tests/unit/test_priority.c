/* The priority of background jobs in a process that may not raise any priority. */
#include "node/base/system/background_pool.h"
#include "node/base/system/priority.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

enum { NOBODY = 65534, NICEST = 19, HOUR_MS = 3600000 };

static void read_niceness(void *context) {
    *(int *)context = getpriority(PRIO_PROCESS, 0);
}

static void read_niceness_below_loops(void *context) {
    gs_priority_below_loops();
    read_niceness(context);
}

static void ignore(void *context) {
    (void)context;
}

static int niceness_on_the_pool(bool is_low_priority) {
    const struct gs_background_kind kind = {.step = read_niceness, .is_low_priority = is_low_priority};
    struct gs_background_pool pool = {.loop = uv_default_loop()};
    struct gs_pooled_job pooled = {0};
    int niceness = NICEST + 1;
    gs_background_pool_add(&pool, &pooled, &kind, &niceness, GS_BACKGROUND_NEVER);
    gs_background_request(&pooled.job, 0);
    gs_background_pool_stop(&pool, ignore, NULL);
    assert_int_equal(uv_run(pool.loop, UV_RUN_DEFAULT), 0);
    return niceness;
}

static void test_only_background_work_yields_to_requests(void **state) {
    (void)state;
    const struct gs_background_kind kind = {.step = read_niceness, .is_low_priority = true};
    struct gs_background job = {0};
    struct gs_priority requests;
    int niceness = 0;
    assert_int_equal(gs_priority_raise(false, &requests, NULL), 0);
    assert_true(gs_background_start(&job, &kind, &niceness, GS_BACKGROUND_NEVER));
    gs_background_await(&job, HOUR_MS);
    gs_background_close(&job);
    assert_true(niceness > requests.niceness || niceness == NICEST);
    assert_int_equal(niceness_on_the_pool(true), niceness);
    assert_int_equal(niceness_on_the_pool(false), getpriority(PRIO_PROCESS, 0));
}

static void test_a_helper_of_the_loops_ranks_with_requests(void **state) {
    (void)state;
    const struct gs_background_kind kind = {.step = read_niceness_below_loops};
    struct gs_background job = {0};
    struct gs_priority requests;
    int niceness = NICEST + 1;
    assert_int_equal(gs_priority_raise(false, &requests, NULL), 0);
    assert_true(gs_background_start(&job, &kind, &niceness, GS_BACKGROUND_NEVER));
    gs_background_await(&job, HOUR_MS);
    gs_background_close(&job);
    assert_int_equal(niceness, requests.niceness);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_background_work_yields_to_requests),
                                       cmocka_unit_test(test_a_helper_of_the_loops_ranks_with_requests)};
    const uid_t user = geteuid();
    if (setenv("UV_THREADPOOL_SIZE", "1", 1) != 0 || setrlimit(RLIMIT_NICE, &(struct rlimit){0}) != 0 ||
        (user == 0 && seteuid(NOBODY) != 0)) {
        return 1;
    }
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return seteuid(user) == 0 ? failed : 1; /* The leak sanitizer needs the original user. */
}
