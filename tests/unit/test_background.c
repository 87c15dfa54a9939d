/* The background job: its schedule, its own thread, and the pool. No check depends on the speed of the machine. */
#include "node/base/system/background_pool.h"

#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define HOUR_MS UINT64_C(3600000)

enum { PRODUCERS = 4, ITEMS = 5000, HOLD_MS = 50 };

static void assert_due_in(const struct gs_background *job, uint64_t hours) {
    assert_in_range(gs_background_wait_ms(job), (hours * HOUR_MS) - (HOUR_MS / 2), hours * HOUR_MS);
}

static void fail_step(struct gs_background *job) {
    gs_background_begin_step(job);
    gs_background_hurry(job);
    gs_background_retry(job, HOUR_MS, 5 * HOUR_MS);
    assert_false(gs_background_end_step(job));
    assert_true(gs_background_is_failing(job));
}

static void test_the_earliest_request_counts(void **state) {
    (void)state;
    struct gs_background job = {0};
    gs_background_request(&job, GS_BACKGROUND_NEVER);
    assert_int_equal(gs_background_wait_ms(&job), GS_BACKGROUND_NEVER);
    gs_background_request(&job, 3 * HOUR_MS);
    gs_background_request(&job, 2 * HOUR_MS);
    gs_background_request(&job, 4 * HOUR_MS);
    assert_due_in(&job, 2);
    gs_background_begin_step(&job);
    assert_false(gs_background_end_step(&job));
    assert_int_equal(gs_background_wait_ms(&job), GS_BACKGROUND_NEVER);
}

static void test_a_request_during_a_step_leads_to_another(void **state) {
    (void)state;
    struct gs_background job = {0};
    gs_background_begin_step(&job);
    gs_background_request(&job, HOUR_MS);
    gs_background_request(&job, 2 * HOUR_MS);
    assert_false(gs_background_end_step(&job));
    assert_due_in(&job, 1);
    gs_background_begin_step(&job);
    gs_background_request(&job, 0);
    assert_true(gs_background_end_step(&job));
    assert_int_equal(gs_background_wait_ms(&job), 0);
}

static void test_the_backoff_doubles_until_a_step_succeeds(void **state) {
    (void)state;
    static const uint64_t hours[] = {1, 2, 4, 5, 5};
    struct gs_background job = {0};
    for (size_t i = 0; i < sizeof hours / sizeof hours[0]; i++) {
        fail_step(&job);
        gs_background_request(&job, 0);
        assert_due_in(&job, hours[i]);
        gs_background_hurry(&job);
        assert_int_equal(gs_background_wait_ms(&job), 0);
    }
    gs_background_begin_step(&job);
    (void)gs_background_end_step(&job);
    assert_false(gs_background_is_failing(&job));
    fail_step(&job);
    assert_due_in(&job, 1);
    assert_int_equal(gs_backoff_ms(UINT64_MAX - 1, 1, UINT64_MAX), UINT64_MAX);
}

/* The members that are not atomic show a missing synchronization to ThreadSanitizer. */
struct worker {
    struct gs_background job;
    sem_t stepped;
    atomic_uint produced, finished;
    unsigned consumed, steps, began, ended;
};

static void note_began(void *context) {
    ((struct worker *)context)->began++;
}

static void note_ended(void *context) {
    ((struct worker *)context)->ended++;
}

static void consume(void *context) {
    struct worker *worker = context;
    const unsigned before = worker->consumed;
    worker->consumed = worker->produced;
    if (before < worker->consumed && worker->consumed == PRODUCERS * ITEMS) {
        sem_post(&worker->stepped);
    }
}

static void *produce(void *context) {
    struct worker *worker = context;
    for (unsigned i = 0; i < ITEMS; i++) {
        worker->produced++;
        gs_background_request(&worker->job, i % 2);
    }
    return NULL;
}

static void start(struct worker *worker, const struct gs_background_kind *kind, uint64_t first_ms) {
    assert_int_equal(sem_init(&worker->stepped, 0, 0), 0);
    assert_true(gs_background_start(&worker->job, kind, worker, first_ms));
}

static void test_no_request_of_other_threads_is_lost(void **state) {
    (void)state;
    static const struct gs_background_kind kind = {.began = note_began, .step = consume, .ended = note_ended};
    struct worker worker = {0};
    pthread_t threads[PRODUCERS];
    start(&worker, &kind, GS_BACKGROUND_NEVER);
    for (int i = 0; i < PRODUCERS; i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, produce, &worker), 0);
    }
    sem_wait(&worker.stepped);
    gs_background_join(&worker.job); /* while the last requests may still be made */
    for (int i = 0; i < PRODUCERS; i++) {
        pthread_join(threads[i], NULL);
    }
    gs_background_hurry(&worker.job);
    gs_background_close(&worker.job);
    assert_int_equal(worker.consumed, PRODUCERS * ITEMS);
    assert_int_equal(worker.began, 1);
    assert_int_equal(worker.ended, 1);
}

static void fail_slowly(void *context) {
    struct worker *worker = context;
    worker->steps++;
    sem_post(&worker->stepped);
    uv_sleep(HOLD_MS);
    gs_background_retry(&worker->job, HOUR_MS, HOUR_MS);
    worker->finished++;
}

static void test_a_stop_lets_the_step_finish_and_ends_the_backoff(void **state) {
    (void)state;
    static const struct gs_background_kind kind = {.step = fail_slowly, .ended = note_ended};
    struct worker worker = {0};
    start(&worker, &kind, HOUR_MS);
    gs_background_await(&worker.job, HOUR_MS);
    sem_wait(&worker.stepped);
    gs_background_hurry(&worker.job);
    sem_wait(&worker.stepped);
    gs_background_close(&worker.job);
    assert_int_equal(worker.steps, 2);
    assert_int_equal(worker.finished, 2);
    assert_int_equal(worker.ended, 1);

    struct worker waiting = {0};
    start(&waiting, &kind, 0);
    sem_wait(&waiting.stepped);
    gs_background_await(&waiting.job, 2 * (uint64_t)HOLD_MS); /* expires during the backoff */
    gs_background_close(&waiting.job);
    assert_int_equal(waiting.ended, 1);
    gs_background_close(&(struct gs_background){0});
}

static void step_slowly(void *context) {
    struct worker *worker = context;
    sem_post(&worker->stepped);
    uv_sleep(HOLD_MS);
    worker->finished++;
}

static void test_a_caller_awaits_a_new_step(void **state) {
    (void)state;
    static const struct gs_background_kind kind = {.step = step_slowly};
    struct worker worker = {0};
    start(&worker, &kind, 0);
    sem_wait(&worker.stepped);
    gs_background_await(&worker.job, HOUR_MS);
    assert_int_equal(worker.finished, 2);
    gs_background_close(&worker.job);
}

struct tally {
    unsigned steps, ended, stopped;
};

/* Takes one item in each step, and is freed by `ended`. */
struct queue {
    struct gs_pooled_job pooled;
    struct tally *tally;
    unsigned items, taken, failures;
};

static bool has_item(void *context) {
    return ((struct queue *)context)->items > 0;
}

static void take_item(void *context) {
    ((struct queue *)context)->taken++;
}

static void end_item(void *context) {
    struct queue *queue = context;
    queue->tally->steps += queue->taken;
    queue->taken = 0;
    if (queue->failures > 0) {
        queue->failures--;
        gs_background_retry(&queue->pooled.job, HOUR_MS, HOUR_MS);
    } else {
        queue->items--;
    }
}

static void free_queue(void *context) {
    ((struct queue *)context)->tally->ended++;
    free(context);
}

static struct queue *add_queue(struct gs_background_pool *pool, const struct gs_background_kind *kind,
                               struct tally *tally, uint64_t first_ms) {
    struct queue *queue = calloc(1, sizeof *queue);
    assert_non_null(queue);
    *queue = (struct queue){.tally = tally, .items = 3};
    gs_background_pool_add(pool, &queue->pooled, kind, queue, first_ms);
    return queue;
}

static void on_stopped(void *context) {
    struct tally *tally = context;
    tally->stopped++;
}

static void stop_pool(struct gs_background_pool *pool, struct tally *tally) {
    gs_background_pool_stop(pool, on_stopped, tally);
    uv_run(pool->loop, UV_RUN_DEFAULT);
    assert_int_equal(tally->stopped, 1);
    assert_int_equal(uv_loop_close(pool->loop), 0);
}

static void test_a_periodic_job_runs_until_it_is_stopped(void **state) {
    (void)state;
    static const struct gs_background_kind kind = {
        .prepare = has_item, .step = take_item, .done = end_item, .ended = free_queue, .period_ms = 1};
    uv_loop_t loop;
    struct gs_background_pool pool = {.loop = &loop};
    struct tally tally = {0};
    assert_int_equal(uv_loop_init(&loop), 0);
    struct queue *queue = add_queue(&pool, &kind, &tally, 0);
    assert_int_equal(queue->pooled.job.phase, GS_BACKGROUND_WAITING);
    while (queue->pooled.job.steps < 5) { /* the last two have no item */
        assert_int_not_equal(uv_run(&loop, UV_RUN_ONCE), 0);
    }
    gs_background_stop(&queue->pooled.job);
    gs_background_stop(&queue->pooled.job);
    queue->items = 1;
    gs_background_hurry(&queue->pooled.job);
    assert_int_equal(tally.ended, 0);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(tally.steps, 3);
    assert_int_equal(tally.ended, 1);
    stop_pool(&pool, &tally);
}

static void test_the_pool_stops_after_its_last_job(void **state) {
    (void)state;
    static const struct gs_background_kind plain = {.step = take_item, .done = end_item, .ended = free_queue};
    static const struct gs_background_kind finishing = {
        .prepare = has_item, .step = take_item, .done = end_item, .ended = free_queue, .finishes_work = true};
    uv_loop_t loop;
    struct gs_background_pool pool = {.loop = &loop};
    struct tally tally = {0};
    assert_int_equal(uv_loop_init(&loop), 0);
    struct queue *failing = add_queue(&pool, &finishing, &tally, 0);
    failing->failures = 1;
    while (tally.steps == 0) {
        uv_run(&loop, UV_RUN_ONCE);
    }
    assert_due_in(&failing->pooled.job, 1);
    (void)add_queue(&pool, &plain, &tally, HOUR_MS);
    struct queue *running = add_queue(&pool, &plain, &tally, GS_BACKGROUND_NEVER);
    gs_background_request(&running->pooled.job, 0);
    assert_int_equal(running->pooled.job.phase, GS_BACKGROUND_RUNNING);
    gs_background_request(&running->pooled.job, 0);
    stop_pool(&pool, &tally);
    assert_int_equal(tally.steps, 1 + 3 + 1); /* the failure, the items of `failing`, and the step under way */
    assert_int_equal(tally.ended, 3);
}

int main(void) {
    const struct CMUnitTest schedule[] = {
        cmocka_unit_test(test_the_earliest_request_counts),
        cmocka_unit_test(test_a_request_during_a_step_leads_to_another),
        cmocka_unit_test(test_the_backoff_doubles_until_a_step_succeeds),
    };
    const struct CMUnitTest runners[] = {
        cmocka_unit_test(test_no_request_of_other_threads_is_lost),
        cmocka_unit_test(test_a_stop_lets_the_step_finish_and_ends_the_backoff),
        cmocka_unit_test(test_a_caller_awaits_a_new_step),
        cmocka_unit_test(test_a_periodic_job_runs_until_it_is_stopped),
        cmocka_unit_test(test_the_pool_stops_after_its_last_job),
    };
    const int failed = cmocka_run_group_tests(schedule, NULL, NULL); /* with a faulty schedule, a runner would hang */
    return failed != 0 ? failed : cmocka_run_group_tests(runners, NULL, NULL);
}
