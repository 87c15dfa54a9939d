/* The sweep tells concurrent changes of one aggregate from those of different ones, without building a state. */
#include "node/store/store.h"
#include "node/verdicts/sweep.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>

static const gs_origin east = {{1}};
static const gs_origin west = {{2}};

static struct gs_event_change change_of(const char *prefix, int number) {
    static char id[32];
    const int length = snprintf(id, sizeof id, "%s%d", prefix, number);
    return (struct gs_event_change){.aggregate_type = gs_slice_make("t", 1),
                                    .aggregate_id = gs_slice_make(id, (size_t)length)};
}

static void pass_east(struct gs_sweep *sweep, int first, int end) {
    struct gs_past_record record = {.head.origin = east};
    for (int i = first; i < end; i++) {
        struct gs_event_change change = change_of("east", i);
        const struct gs_event event = {.seq = (uint64_t)i + 1, .changes = &change, .change_count = 1};
        gs_sweep_pass(sweep, &(struct gs_event_cursor){.record = &record, .event = &event});
    }
}

static int count_suspects(const struct gs_sweep *sweep, const char *prefix, int count) {
    int suspects = 0;
    for (int i = 0; i < count; i++) {
        const struct gs_event_change change = change_of(prefix, i);
        suspects += gs_sweep_may_be_overtaken(sweep, &west, &change);
    }
    return suspects;
}

static void test_names_clear_other_aggregates_and_miss_no_conflict(void **state) {
    struct gs_sweep sweep = {0};
    (void)state;
    assert_non_null(gs_sweep_obtain(&sweep, &east));
    assert_non_null(gs_sweep_obtain(&sweep, &west));
    pass_east(&sweep, 0, 10000);
    assert_in_range(count_suspects(&sweep, "west", 10000), 0, 50);
    pass_east(&sweep, 10000, 100000);
    assert_int_equal(count_suspects(&sweep, "east", 100000), 100000);
    gs_sweep_close(&sweep);
}

static void test_the_index_decides_where_names_are_unknown(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_store *store = NULL;
    struct gs_sweep sweep = {0};
    struct gs_past past = {0};
    assert_int_equal(gs_store_open("memory:", &store, NULL), 0);
    for (uint32_t i = 0; i < 3; i++) { /* the first two authors change a0, and only the third changes a1 */
        struct gs_buffer record =
            author_write(fixture, i, i < 2 ? "a0" : "a1", "[{'op':'increment','path':'/n','by':1}]", NULL);
        assert_int_equal(store->methods->append(store, gs_slice_make(record.bytes, record.length), 1), 0);
        gs_buffer_close(&record);
        gs_sweep_obtain(&sweep, &fixture->authors[i].origin)->seq = i == 0;
    }
    assert_int_equal(store->methods->project(store, 1000, &(bool){false}), 0);
    assert_int_equal(store->methods->open_history(store, &past.reader), 0);
    assert_int_equal(past.reader->methods->begin(past.reader), 0);
    for (int i = 0; i < 2; i++) {
        struct gs_event_change change = change_of("a", i);
        change.delta.origin = fixture->authors[i + 1].origin;
        assert_true(gs_sweep_may_be_overtaken(&sweep, &change.delta.origin, &change));
        assert_int_equal(gs_sweep_has_seen_all(&sweep, &past, &change), i == 1);
    }
    past.reader->methods->end(past.reader);
    past.reader->methods->close(past.reader);
    store->methods->close(store);
    gs_sweep_close(&sweep);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_clear_other_aggregates_and_miss_no_conflict),
        cmocka_unit_test_setup_teardown(test_the_index_decides_where_names_are_unknown, core_setup, core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
