/* A rollback reports an uncertain result if its search of the log for causality reaches the size limit. */
#include "node/history/rollback/rollback_window.h"
#include "node/store/store.h"
#include "tests/support/batches.h"

#include <globalstate/twin.h>

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { SEARCH_BYTES = 256 * 1024 * 1024, BATCHES = 100, BATCH_BYTES = 4096 };

static const struct gs_slice type = {(const uint8_t *)"hero", 4};
static const struct gs_slice id = {(const uint8_t *)"ada", 3};

static void append(struct gs_store *store, struct gs_buffer *record) {
    assert_int_equal(store->methods->append(store, gs_slice_make(record->bytes, record->length), 1), 0);
    gs_buffer_close(record);
}

/* Appends an increment whose author has applied no other event. */
static void append_increment(struct gs_store *store, struct test_author *author) {
    const struct gs_op op = {
        .kind = GS_OP_INCREMENT, .path = {.depth = 1, .names = &id}, .value = gs_slice_make("\x01", 1)};
    const struct gs_stamp stamp = {.origin = author->origin, .seq = author->next_seq, .clock = author->clock + 1};
    struct gs_event_change change = {.aggregate_type = type, .aggregate_id = id};
    const struct gs_event event = {
        .seq = stamp.seq, .clock = stamp.clock, .event_type = type, .actor = id, .change_count = 1, .changes = &change};
    struct gs_aggregate *hero = gs_aggregate_new(NULL);
    struct gs_arena arena = {0};
    struct gs_buffer record = {0};
    assert_int_equal(gs_aggregate_prepare(hero, &op, 1, &stamp, "", &arena, &change.delta, NULL), 0);
    test_author_seal(author, &event, 1, NULL, 0, &record);
    append(store, &record);
    gs_arena_close(&arena);
    gs_aggregate_free(hero);
}

/* Cancels the first of two events, after earlier searches have left `bytes_left`. `reason` is NULL for a certain
 * result, for which the search must find that the events are concurrent. */
static void expect_rollback(const struct gs_past *past, const gs_origin *first, size_t bytes_left, const char *reason) {
    const struct gs_rollback_goal goal = {.events = &(struct gs_rollback_event){*first, 1}, .event_count = 1};
    struct gs_arena arena = {0};
    struct gs_problem problem = {0};
    struct gs_window window = {.past = past, .type = type, .id = id, .last = 2, .arena = &arena, .problem = &problem};
    struct gs_twin *twin = NULL;
    uint32_t count = 0;
    window.causality.bytes_read = SEARCH_BYTES - bytes_left;
    assert_int_equal(gs_window_load(&window, &goal), 0);
    assert_int_equal(window.count, 2);
    assert_int_equal(gs_window_has_seen(&window.events[0], &window.events[1]), reason != NULL);
    assert_int_equal(gs_window_build_twin(&window, &goal, &twin, NULL), 0);
    const struct gs_uncertainty *doubts = gs_twin_doubts(twin, &count);
    assert_int_equal(count, reason != NULL);
    if (reason != NULL) {
        assert_string_equal(doubts[0].reason, reason);
    }
    gs_twin_free(twin);
    gs_window_close(&window);
    gs_arena_close(&arena);
}

static void test_a_search_that_reaches_its_limit_is_reported(void **state) {
    struct gs_store *store = NULL;
    struct gs_problem problem = {0};
    struct gs_past past = {0};
    struct test_author first;
    struct test_author second;
    (void)state;
    assert_int_equal(gs_store_open("memory:", &store, &problem), 0);
    test_author_init(&first, 1);
    test_author_init(&second, 2);
    append_increment(store, &first);
    second.clock = first.clock;
    for (int i = 0; i < BATCHES; i++) {
        struct gs_buffer record = {0};
        test_author_batch(&second, 1, BATCH_BYTES, &record);
        append(store, &record);
    }
    append_increment(store, &second);
    for (bool more = true; more;) {
        assert_int_equal(store->methods->project(store, 1000, &more), 0);
    }
    assert_int_equal(store->methods->open_history(store, &past.reader), 0);
    assert_int_equal(past.reader->methods->begin(past.reader), 0);
    expect_rollback(&past, &first.origin, (size_t)4 * BATCHES * BATCH_BYTES, NULL);
    expect_rollback(&past, &first.origin, (size_t)BATCHES * BATCH_BYTES / 2, "missing_history");
    struct gs_causality shared = {0};
    past.causality = &shared;
    expect_rollback(&past, &first.origin, SEARCH_BYTES, NULL);
    assert_true(shared.bytes_read > (size_t)BATCHES * BATCH_BYTES);
    expect_rollback(&past, &first.origin, SEARCH_BYTES, NULL); /* a shared search reads these batches only once */
    assert_true(shared.bytes_read < (size_t)BATCHES * BATCH_BYTES / 10);
    gs_causality_close(&shared);
    past.reader->methods->end(past.reader);
    past.reader->methods->close(past.reader);
    store->methods->close(store);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_search_that_reaches_its_limit_is_reported)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
