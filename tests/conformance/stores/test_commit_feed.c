/* Followers get recent records from memory, but never a record that the store has changed or lacks. */
#include "node/history/pool.h"
#include "node/store/commit_feed.h"
#include "node/store/thread/store_thread.h"
#include "store_fixture.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct gs_commit_feed feed;
static struct test_author authors[2];

static void hold(const struct store_fixture *fixture, uint32_t index, uint64_t position) {
    const struct gs_buffer *bytes = &fixture->log.records[index].bytes;
    gs_commit_feed_hold(&feed, &(struct gs_fed_commit){.position = position,
                                                       .count = 1,
                                                       .records = gs_slice_make(bytes->bytes, bytes->length)});
}

static void append(struct store_fixture *fixture, size_t data_bytes) {
    store_fixture_append(fixture, &authors[fixture->log.count % 2], 2, data_bytes);
    hold(fixture, fixture->log.count - 1, fixture->log.count);
    gs_commit_feed_stored(&feed);
}

static int setup(void **state) {
    struct store_fixture *fixture = *state = store_fixture_new(*state);
    store_fixture_keeps_rows = true; /* the feed has only recent records, and the tests damage their rows */
    gs_commit_feed_init(&feed);
    fixture->store->feed = &feed;
    test_author_init(&authors[0], 1);
    test_author_init(&authors[1], 2);
    for (int i = 0; i < 4; i++) {
        append(fixture, 10);
    }
    return 0;
}

static int teardown(void **state) {
    store_fixture_free(*state);
    gs_commit_feed_destroy(&feed);
    return 0;
}

static bool has(uint64_t position) {
    struct gs_fed_record record = {0};
    const bool found = gs_commit_feed_find(&feed, position, NULL, 0, &record);
    gs_fed_commit_release(record.commit);
    return found;
}

/* Afterward, each read of a record from the store fails. */
static void damage_log(const struct store_fixture *fixture) {
    (void)store_fixture_sql(fixture, "UPDATE delta_log SET record = checksum");
}

static int read_record(struct gs_history_reader *reader, uint64_t position) {
    struct gs_buffer bytes = {0};
    const int error = reader->methods->record(reader, position, &bytes);
    gs_buffer_close(&bytes);
    return error;
}

static int base_at_one(struct gs_history_reader *reader, struct gs_base *ret_base) {
    (void)reader;
    ret_base->position = 1;
    return 0;
}

static void test_a_reader_gets_only_the_records_of_its_transaction(void **state) {
    struct store_fixture *fixture = *state;
    struct gs_history_pool *pool = gs_history_pool_new();
    struct gs_history_reader *reader = NULL;
    damage_log(fixture);
    assert_int_equal(gs_history_pool_attach(pool, fixture->store), 0);
    assert_int_equal(gs_history_borrow_early(pool, &reader), 0);
    struct gs_history_methods truncated = *reader->methods;
    truncated.base = base_at_one;
    reader->methods = &truncated;
    gs_history_use_feed(pool, reader);
    for (uint32_t i = 3; i > 0; i--) {
        const struct expected_record *expected = &fixture->log.records[i];
        struct gs_buffer bytes = {0};
        uint64_t position = 0;
        assert_int_equal(
            reader->methods->origin_record(reader, &expected->origin, expected->last_seq, &bytes, &position), 0);
        assert_int_equal(position, i + 1);
        assert_memory_equal(bytes.bytes, expected->bytes.bytes, expected->bytes.length);
        assert_int_equal(read_record(reader, position), 0);
        gs_buffer_close(&bytes);
    }
    assert_int_equal(read_record(reader, 1), GS_ECORRUPT);
    append(fixture, 10);
    assert_int_equal(read_record(reader, 5), GS_ENOTFOUND);
    gs_commit_feed_reset(&feed);
    gs_history_raise_generation(pool, true);
    hold(fixture, 0, 2);
    gs_commit_feed_stored(&feed);
    assert_true(has(2) && !has(3));
    assert_int_equal(read_record(reader, 2), GS_ECORRUPT);
    gs_history_return(pool, reader);
    assert_ptr_equal(reader->methods, &truncated);
    gs_history_pool_free(pool);
}

static void test_the_window_is_bounded(void **state) {
    uint64_t position = 5;
    append(*state, 10000);
    for (; position < GS_COMMIT_FEED_RECORDS_MAX + 1; gs_commit_feed_stored(&feed)) {
        hold(*state, 0, ++position);
    }
    assert_true(!has(1) && has(2) && has(position));
    for (int i = 0; i < 300; i++) {
        hold(*state, 4, ++position);
        gs_commit_feed_stored(&feed);
    }
    assert_true(has(position - 100) && !has(position - (GS_COMMIT_FEED_BYTES_MAX / 19000)));
}

static int look_for_record(struct gs_store *store, void *context) {
    (void)store;
    (void)context;
    return has(4);
}

static void on_closed(void *context) {
    (void)context;
}

static void on_called(void *context, int was_found) {
    assert_false(was_found);
    gs_store_thread_stop(context, on_closed, NULL);
}

static void test_records_leave_before_a_job_can_erase_their_data(void **state) {
    struct store_fixture *fixture = *state;
    struct gs_store_thread *thread = NULL;
    uv_loop_t loop;
    hold(fixture, 0, 5);
    assert_true(has(4) && !has(5));
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(gs_store_thread_start(&loop, fixture->store, &(struct gs_store_callbacks){0}, &thread), 0);
    fixture->store = NULL;
    assert_int_equal(gs_store_thread_call(thread, look_for_record, on_called, thread), 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    gs_commit_feed_stored(&feed);
    hold(fixture, 0, 6);
    gs_commit_feed_stored(&feed);
    assert_true(!has(5) && has(6));
}

static void test_event_tables_come_from_memory_unless_the_server_lost_records(void **state) {
    struct store_fixture *fixture = *state;
    struct gs_store *store = fixture->store;
    bool more = false;
    damage_log(fixture);
    assert_int_equal(store->methods->project(store, 1000, &more), 0);
    assert_int_equal(store->projected, 4);
    append(fixture, 10);
    append(fixture, 10);
    (void)store_fixture_sql(fixture, "DELETE FROM delta_log WHERE position = 6");
    assert_int_equal(store->methods->project(store, 1000, &more), GS_ESTORE);
    assert_int_equal(store->methods->project(store, 1000, &more), 0);
    assert_int_equal(store_fixture_sql(fixture, "SELECT max(position) FROM event_versions"), 5);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        ON_DISK(test_a_reader_gets_only_the_records_of_its_transaction, setup, teardown),
        ON_ENGINE("memory", test_the_window_is_bounded, setup, teardown),
        ON_ENGINE("memory", test_records_leave_before_a_job_can_erase_their_data, setup, teardown),
        ON_ENGINE("postgres", test_event_tables_come_from_memory_unless_the_server_lost_records, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
