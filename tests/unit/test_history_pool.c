/* Jobs that read the history without interruption leave moments in which nobody has a reader. */
#include "node/base/clock.h"
#include "node/history/pool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <time.h>

enum { ROUNDS_MAX = 2000, PAUSE_MS = 25 };

static int begin(struct gs_history_reader *reader) {
    (void)reader;
    return 0;
}

static void end(struct gs_history_reader *reader) {
    (void)reader;
}

static void close_reader(struct gs_history_reader *reader) {
    free(reader);
}

static int open_history(struct gs_store *store, struct gs_history_reader **ret_reader) {
    static const struct gs_history_methods methods = {.begin = begin, .end = end, .close = close_reader};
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

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_busy_job_pauses)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
