/* Jobs that read the history without interruption leave moments in which nobody has a reader. */
#include "node/base/clock.h"
#include "node/history/pool_renewal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <time.h>

enum { ROUNDS_MAX = 2000, PAUSE_MS = 25 };

static uint32_t transactions_ended;
static uint64_t indexed;

static int begin(struct gs_history_reader *reader) {
    (void)reader;
    return 0;
}

static void end(struct gs_history_reader *reader) {
    (void)reader;
    transactions_ended++;
}

static int extent(struct gs_history_reader *reader, uint64_t *ret_last, uint64_t *ret_indexed) {
    (void)reader;
    *ret_last = *ret_indexed = indexed++;
    return 0;
}

static void close_reader(struct gs_history_reader *reader) {
    free(reader);
}

static int open_history(struct gs_store *store, struct gs_history_reader **ret_reader) {
    static const struct gs_history_methods methods = {
        .begin = begin, .end = end, .extent = extent, .close = close_reader};
    (void)store;
    *ret_reader = calloc(1, sizeof **ret_reader);
    assert_non_null(*ret_reader);
    (*ret_reader)->methods = &methods;
    return 0;
}

static void test_a_busy_job_pauses(void **state) {
    static const struct gs_store_methods methods = {.open_history = open_history};
    struct gs_store store = {.methods = &methods};
    struct gs_history_pool *pool = gs_history_pool_new();
    uint32_t pauses = 0;
    uint32_t rounds = 0;
    (void)state;
    assert_int_equal(gs_history_pool_attach(pool, &store), 0);
    for (uint64_t returned_ms = gs_mono_ms(); pauses < 2 && rounds < ROUNDS_MAX; rounds++) {
        struct gs_history_reader *reader = NULL;
        assert_int_equal(gs_history_borrow_for_job(pool, false, &reader), 0);
        pauses += gs_mono_ms() - returned_ms >= PAUSE_MS ? 1 : 0;
        nanosleep(&(struct timespec){.tv_nsec = 2000000}, NULL);
        returned_ms = gs_mono_ms();
        gs_history_return_from_job(pool, reader);
    }
    assert_int_equal(pauses, 2);
    gs_history_pool_free(pool);
}

static void test_a_renewal_stays_with_its_store(void **state) {
    static const struct gs_store_methods methods = {.open_history = open_history};
    struct gs_store store = {.methods = &methods};
    struct gs_history_pool *pool = gs_history_pool_new();
    struct gs_history_reader *reader = NULL;
    bool is_job = false;
    (void)state;
    assert_int_equal(gs_history_pool_attach(pool, &store), 0);
    assert_int_equal(gs_history_borrow(pool, &reader), 0);
    transactions_ended = 0;
    assert_int_equal(gs_history_renew(pool, reader, &is_job), 0);
    assert_int_equal(transactions_ended, 1);
    assert_true(is_job);
    gs_history_pool_detach(pool);
    assert_int_equal(gs_history_pool_attach(pool, &store), 0);
    assert_int_equal(gs_history_renew(pool, reader, &is_job), GS_ESTORE);
    gs_history_end_job(pool);
    gs_history_return(pool, reader);
    gs_history_pool_free(pool);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_busy_job_pauses),
                                       cmocka_unit_test(test_a_renewal_stays_with_its_store)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
