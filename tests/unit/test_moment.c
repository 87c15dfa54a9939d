/* A log as it was at a moment: what is past it goes, and whatever depends on that, wherever it stands. */
#include "node/backup/point_in_time.h"
#include "tests/support/batches.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

/* One event at `ms` after the beginning, which depends on `dep` if that is not NULL. */
static void write(struct gs_store *store, struct test_author *author, uint64_t at_ms, const struct gs_head *dep) {
    struct gs_buffer records = {0};
    struct gs_event event = {.seq = author->next_seq,
                             .clock = gs_hlc_from_ms(at_ms),
                             .event_type = gs_slice_make(GS_ACK_EVENT_TYPE, sizeof GS_ACK_EVENT_TYPE - 1),
                             .actor = gs_slice_make("test", 4)};
    test_author_seal(author, &event, 1, dep, dep != NULL ? 1 : 0, &records);
    assert_int_equal(store->methods->append(store, gs_slice_make(records.bytes, records.length), 1), 0);
    gs_buffer_close(&records);
}

static int count(void *context, uint64_t position, struct gs_slice record) {
    (void)record;
    *(uint64_t *)context = position;
    return 0;
}

static void test_what_depends_on_what_goes(void **state) {
    struct gs_store *store = NULL;
    struct test_author a, b, c;
    uint64_t dropped = 0, left = 0;
    (void)state;
    assert_int_equal(gs_store_open("memory:", &store, &(struct gs_problem){0}), 0);
    test_author_init(&a, 1);
    test_author_init(&b, 2);
    test_author_init(&c, 3);
    const uint64_t start = gs_hlc_ms(a.clock);
    write(store, &a, start + 10, NULL);
    struct gs_head early = test_author_head(&a);
    write(store, &a, start + 200, NULL); /* past the moment */
    struct gs_head late = test_author_head(&a);
    write(store, &b, start + 20, &early); /* stays, behind one that goes */
    write(store, &b, start + 30, &late);  /* its clock is behind: it has seen what goes */
    write(store, &b, start + 40, NULL);   /* continues what goes */
    write(store, &c, start + 50, NULL);   /* stays */
    assert_int_equal(gs_point_in_time_restore(store, start + 100, &dropped, &(struct gs_problem){0}), 0);
    assert_int_equal(dropped, 3);
    assert_int_equal(store->methods->replay(store, count, &left), 0);
    assert_int_equal(left, 3);
    assert_int_equal(gs_point_in_time_restore(store, start + 100, &dropped, &(struct gs_problem){0}), 0);
    assert_int_equal(dropped, 0);
    store->methods->close(store);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_what_depends_on_what_goes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
