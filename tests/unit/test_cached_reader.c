/* The cached reader, on a store whose index lags, must return what a fully indexed store returns. */
#include "node/core/log/priors.h"
#include "node/service/live/cached_reader.h"
#include "node/service/live/commit_cache.h"
#include "node/store/cache_budget.h"
#include "tests/unit/core_fixture.h"

#include <stdlib.h>

#define INCREMENT "[{\"op\":\"increment\",\"path\":\"/n\",\"by\":1}]"

enum { ENTRIES_MAX = 5 };

struct fixture {
    struct core_fixture core;
    struct gs_store *lagging, *indexed;
    struct gs_history_pool *pool;
    struct gs_commit_feed feed;
    struct gs_history_reader *reader, *reference;
    uint64_t last;
};

static struct gs_slice text_of(const char *text) {
    return gs_slice_make(text, strlen(text));
}

/* An open read transaction blocks the writers of a memory store. */
static void index_all(struct fixture *fixture, struct gs_store *store) {
    fixture->reader->methods->end(fixture->reader);
    for (bool more = true; more;) {
        assert_int_equal(store->methods->project(store, 1000, &more), 0);
    }
}

static void store_commits(struct fixture *fixture) {
    fixture->reader->methods->end(fixture->reader);
    for (const struct gs_commit *commit = &fixture->core.pending; commit->number != 0;) {
        struct gs_fed_commit fed = {.count = commit->count,
                                    .records = gs_slice_make(commit->records.bytes, commit->records.length)};
        fed.lacks_priors = !gs_core_commit_priors(fixture->core.core, &fed.priors, &fed.position);
        gs_commit_feed_hold(&fixture->feed, &fed);
        assert_int_equal(fixture->lagging->methods->append(fixture->lagging, fed.records, fed.count), 0);
        assert_int_equal(fixture->indexed->methods->append(fixture->indexed, fed.records, fed.count), 0);
        fixture->last += fed.count;
        gs_commit_feed_stored(&fixture->feed);
        core_store(&fixture->core, 0);
        while (fixture->core.disk_count > 0) { /* it holds only a few records */
            gs_buffer_close(&fixture->core.disk[--fixture->core.disk_count]);
        }
    }
}

/* One commit with an event for each letter. */
static void write_to(struct fixture *fixture, const char *letters) {
    static const char *const ids[] = {"a", "b", "c"};
    int answered = 0;
    struct gs_command *command = core_write_new((uint32_t)strlen(letters), &answered);
    for (uint32_t i = 0; letters[i] != 0; i++) {
        core_write_set(command, i, ids[letters[i] - 'a'], INCREMENT);
    }
    core_ask(&fixture->core, command);
    store_commits(fixture);
    assert_int_equal(answered, 1);
    gs_command_free(command);
}

/* Starts a transaction, and returns how far it is indexed. */
static uint64_t begin(struct fixture *fixture) {
    struct gs_history_reader *reader = fixture->reader;
    uint64_t last = 0;
    uint64_t indexed = 0;
    reader->methods->end(reader);
    gs_cached_reader_seek(reader, fixture->last);
    assert_int_equal(reader->methods->begin(reader), 0);
    assert_int_equal(reader->methods->extent(reader, &last, &indexed), 0);
    assert_int_equal(last, fixture->last);
    return indexed;
}

static bool reads_store(struct fixture *fixture) {
    struct gs_history_reader *follower = NULL;
    if (gs_history_follow(fixture->pool, &follower) != 0) {
        return true;
    }
    gs_history_return(fixture->pool, follower);
    return false;
}

/* A sum over the record and its version list, in which the order and the numbers of origins do not matter. */
static uint64_t summarize(struct gs_history_reader *reader, uint64_t position) {
    struct gs_buffer bytes = {0};
    struct gs_version_vector vector = {0};
    uint64_t sum = 0;
    assert_int_equal(reader->methods->record(reader, position, &bytes), 0);
    for (; bytes.length > 0; bytes.length--) {
        sum = (sum * 31) + bytes.bytes[bytes.length - 1];
    }
    assert_int_equal(reader->methods->versions(reader, position, &bytes), 0);
    for (struct gs_slice list = gs_slice_make(bytes.bytes, bytes.length); list.length > 0;) {
        uint64_t number = 0;
        assert_int_equal(gs_version_number_read(&list, &number), 0);
        assert_int_equal(gs_version_vector_read(&list, &vector), 0);
        sum = (sum * 31) + number;
        for (uint32_t i = 0; i < vector.count; i++) {
            gs_origin origin;
            assert_int_equal(reader->methods->origin(reader, vector.pairs[i].origin, &origin), 0);
            memcpy(&number, origin.bytes, sizeof number);
            sum += number * vector.pairs[i].seq;
        }
    }
    gs_version_vector_close(&vector);
    gs_buffer_close(&bytes);
    return sum;
}

static void compare_range(struct fixture *fixture, const char *id, struct gs_history_range range) {
    struct gs_history_reader *readers[] = {fixture->reader, fixture->reference};
    struct gs_history_entry found[2][ENTRIES_MAX];
    uint32_t counts[2];
    for (int i = 0; i < 2; i++) {
        assert_int_equal(readers[i]->methods->entries(readers[i], text_of("t"), text_of(id), &range, found[i],
                                                      ENTRIES_MAX, &counts[i]),
                         0);
    }
    assert_int_equal(counts[0], counts[1]);
    for (uint32_t i = 0; i < counts[0]; i++) {
        assert_int_equal(found[0][i].version, found[1][i].version);
        assert_int_equal(found[0][i].position, found[1][i].position);
        assert_int_equal(found[0][i].event, found[1][i].event);
        assert_int_equal(found[0][i].clock, found[1][i].clock);
    }
}

static void compare_aggregate(struct fixture *fixture, const char *id) {
    uint64_t version = 0;
    uint64_t expected = 0;
    assert_int_equal(fixture->reader->methods->version(fixture->reader, text_of("t"), text_of(id), &version), 0);
    assert_int_equal(fixture->reference->methods->version(fixture->reference, text_of("t"), text_of(id), &expected), 0);
    assert_int_equal(version, expected);
    for (uint64_t first = 1; first <= version + 1; first++) {
        for (uint64_t last = first; last <= first + ENTRIES_MAX + 1; last += 3) {
            compare_range(fixture, id, (struct gs_history_range){first, last, false});
            compare_range(fixture, id, (struct gs_history_range){first, last, true});
        }
    }
}

static void compare_all(struct fixture *fixture) {
    index_all(fixture, fixture->indexed);
    assert_int_equal(begin(fixture), fixture->last);
    assert_int_equal(fixture->reference->methods->begin(fixture->reference), 0);
    for (uint64_t position = 1; position <= fixture->last; position++) {
        assert_int_equal(summarize(fixture->reader, position), summarize(fixture->reference, position));
    }
    compare_aggregate(fixture, "a");
    compare_aggregate(fixture, "b");
    compare_aggregate(fixture, "c");
    fixture->reference->methods->end(fixture->reference);
}

/* The first commit is only in the store's index, and the second only in the cache. */
static int set_up(void **state) {
    struct fixture *fixture = *state = calloc(1, sizeof *fixture);
    struct gs_problem problem = {0};
    core_open(&fixture->core, 0);
    assert_int_equal(core_start(&fixture->core), 0);
    assert_int_equal(gs_store_open("memory:", &fixture->lagging, &problem), 0);
    assert_int_equal(gs_store_open("memory:", &fixture->indexed, &problem), 0);
    assert_int_equal(fixture->indexed->methods->open_history(fixture->indexed, &fixture->reference), 0);
    fixture->pool = gs_history_pool_new();
    assert_int_equal(gs_history_pool_attach(fixture->pool, fixture->lagging), 0);
    gs_commit_feed_init(&fixture->feed);
    fixture->reader = gs_cached_reader_new(fixture->pool, &fixture->feed);
    write_to(fixture, "aaac");
    index_all(fixture, fixture->lagging);
    assert_int_equal(begin(fixture), fixture->last);
    gs_core_record_priors(fixture->core.core, true);
    write_to(fixture, "aba");
    assert_int_equal(begin(fixture), fixture->last);
    return 0;
}

static int tear_down(void **state) {
    struct fixture *fixture = *state;
    fixture->reader->methods->close(fixture->reader);
    fixture->reference->methods->close(fixture->reference);
    gs_commit_feed_destroy(&fixture->feed);
    gs_history_pool_free(fixture->pool);
    fixture->lagging->methods->close(fixture->lagging);
    fixture->indexed->methods->close(fixture->indexed);
    core_close(&fixture->core);
    free(fixture);
    return 0;
}

static void test_commits_of_several_regions_are_read_without_the_store(void **state) {
    struct fixture *fixture = *state;
    for (uint32_t author = 0; author < CORE_AUTHORS; author++) {
        core_link(&fixture->core, author, NULL, 0);
        for (int i = 0; i < 3; i++) {
            struct gs_buffer record = author_write(&fixture->core, author, "a", INCREMENT, NULL);
            core_push(&fixture->core, author, &record);
            gs_buffer_close(&record);
        }
        write_to(fixture, "baa");
        assert_int_equal(begin(fixture), fixture->last);
        (void)summarize(fixture->reader, fixture->last);
        assert_false(reads_store(fixture));
    }
    assert_shows(&fixture->core, "a", "{\"n\":20}");
    compare_all(fixture);
    assert_true(reads_store(fixture));
}

static void test_a_commit_without_priors_waits_for_the_index(void **state) {
    struct fixture *fixture = *state;
    const uint64_t indexed = fixture->last - 1;
    gs_core_record_priors(fixture->core.core, false);
    write_to(fixture, "ab");
    assert_int_equal(begin(fixture), indexed);
    gs_core_record_priors(fixture->core.core, true);
    write_to(fixture, "a");
    assert_int_equal(begin(fixture), indexed);
    index_all(fixture, fixture->lagging);
    write_to(fixture, "ab");
    compare_all(fixture);
}

static void test_evicted_records_that_are_not_indexed_are_never_skipped(void **state) {
    struct fixture *fixture = *state;
    struct gs_history_reader *reader = fixture->reader;
    const uint64_t indexed = fixture->last - 1;
    uint64_t version = 0;
    gs_cache_budget_set(64 << 20); /* the cache cannot extend its limits */
    for (int i = 0; i < GS_COMMIT_CACHE_RECORDS; i++) {
        write_to(fixture, "a");
        assert_int_equal(begin(fixture), fixture->last);
    }
    gs_cache_budget_set(UINT64_MAX);
    assert_int_equal(reader->methods->version(reader, text_of("t"), text_of("b"), &version), GS_EIO);
    assert_int_equal(begin(fixture), indexed);
    index_all(fixture, fixture->lagging);
    write_to(fixture, "ab");
    compare_all(fixture);
}

static void test_the_version_before_a_cached_record_needs_no_store(void **state) {
    struct fixture *fixture = *state;
    static const uint64_t expected[] = {3, 5, 5, 6, 8};
    const uint64_t first = fixture->last;
    uint64_t version = 0;
    write_to(fixture, "b");
    write_to(fixture, "a");
    write_to(fixture, "aba");
    assert_int_equal(begin(fixture), first + 3);
    for (uint32_t i = 0; i < sizeof expected / sizeof expected[0]; i++) {
        assert_true(gs_cached_reader_version_before(fixture->reader, text_of("t"), text_of("a"), first + i, &version));
        assert_int_equal(version, expected[i]);
    }
    assert_false(gs_cached_reader_version_before(fixture->reader, text_of("t"), text_of("a"), first - 1, &version));
    assert_false(reads_store(fixture));
}

static void test_the_cache_does_not_outlive_its_store(void **state) {
    struct fixture *fixture = *state;
    write_to(fixture, "a");
    gs_history_pool_detach(fixture->pool);
    gs_commit_feed_reset(&fixture->feed);
    gs_history_raise_generation(fixture->pool, false);
    assert_int_equal(gs_history_pool_attach(fixture->pool, fixture->lagging), 0);
    assert_int_equal(begin(fixture), fixture->last - 2);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_commits_of_several_regions_are_read_without_the_store, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_commit_without_priors_waits_for_the_index, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_evicted_records_that_are_not_indexed_are_never_skipped, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_version_before_a_cached_record_needs_no_store, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_cache_does_not_outlive_its_store, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
