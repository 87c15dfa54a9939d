/* Pacing, against simulated clients and a store whose commits take COMMIT_US. */
#include "node/runtime/gateway/gather.h"
#include "node/runtime/gateway/pacing.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { COMMIT_US = 400, STEP_US = 100, RUN_US = 10000000, CLIENTS_MAX = 7 };

static const struct gs_command one_write = {.kind = GS_COMMAND_WRITE, .request.write.count = 1};

struct model {
    struct gs_pacing pacing;
    struct gs_gather gather;
    bool may_be_paced;
    uint32_t queued, taken, committing;
    uint64_t taken_us, stored_us;
    uint32_t writes, commits;
};

static void submit(struct model *model, uint64_t now_us) {
    if (model->may_be_paced && model->queued + model->taken + model->committing > 0) {
        gs_pacing_note_overlap(&model->pacing, now_us);
    }
    model->queued++;
    (void)gs_gather_add(&model->gather, &one_write, model->may_be_paced);
}

/* Returns the number of responses. */
static uint32_t step(struct model *model, uint64_t now_us) {
    const uint32_t answered = now_us >= model->stored_us ? model->committing : 0;
    if (answered > 0) {
        (void)gs_gather_expect(&model->gather, answered, gs_pacing_end_interval(&model->pacing, now_us));
        model->committing = 0;
        model->writes += answered;
        model->commits++;
    }
    if (model->gather.woken || now_us >= model->taken_us + (GS_GATHER_MS * UINT64_C(1000))) {
        model->taken += model->queued;
        model->queued = 0;
        model->taken_us = now_us;
        gs_gather_emptied(&model->gather);
    }
    if (model->committing == 0) {
        model->committing = model->taken;
        model->taken = 0;
        model->stored_us = now_us + COMMIT_US;
    }
    return answered;
}

/* Each client sends its next write soon after a response. Returns the number of writes. */
static uint32_t run_closed_loop(uint32_t clients, bool may_be_paced) {
    struct model model = {.may_be_paced = may_be_paced};
    for (uint64_t now_us = 0; now_us < RUN_US; now_us += STEP_US) {
        if (clients > 0) {
            clients--;
            submit(&model, now_us);
        }
        clients += step(&model, now_us);
    }
    return model.writes;
}

/* Only the first two writes overlap by themselves. */
static struct model run_open_loop(uint64_t interval_us, bool may_be_paced) {
    struct model model = {.may_be_paced = may_be_paced};
    submit(&model, 0);
    for (uint64_t now_us = 0; now_us < RUN_US; now_us += STEP_US) {
        if (now_us % interval_us == 0) {
            submit(&model, now_us);
        }
        (void)step(&model, now_us);
    }
    return model;
}

static void test_a_steady_stream_shares_commits(void **state) {
    (void)state;
    const struct model paced = run_open_loop(1000, true);
    assert_in_range(paced.writes, 9996, 10001);
    assert_in_range(paced.commits, 3330, 3340);
    assert_int_equal(run_open_loop(1000, false).commits, 10000);
}

static void test_a_slow_stream_is_not_paced(void **state) {
    (void)state;
    assert_false(run_open_loop(5000, true).gather.paces);
}

/* These clients meet the first condition, for example because they rotate through a pool of connections. */
static void test_clients_that_await_their_responses_keep_their_rate(void **state) {
    (void)state;
    assert_int_equal(run_closed_loop(1, true), run_closed_loop(1, false));
    for (uint32_t clients = 2; clients <= CLIENTS_MAX; clients++) {
        assert_in_range(run_closed_loop(clients, true), run_closed_loop(clients, false) / 100 * 97, UINT32_MAX);
    }
}

static void test_a_busy_connection_does_not_wait_for_a_paced_stream(void **state) {
    (void)state;
    struct gs_gather gather = {0};
    assert_false(gs_gather_expect(&gather, 2, true));
    assert_false(gs_gather_add(&gather, &one_write, gs_pacing_applies(1000, 100000)));
    assert_true(gs_gather_add(&gather, &one_write, gs_pacing_applies(99000, 100000)));
    assert_false(gs_pacing_applies(0, 100000));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_steady_stream_shares_commits),
        cmocka_unit_test(test_a_slow_stream_is_not_paced),
        cmocka_unit_test(test_clients_that_await_their_responses_keep_their_rate),
        cmocka_unit_test(test_a_busy_connection_does_not_wait_for_a_paced_stream),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
