/* What every engine promises about the past: the index that is written behind, and readers of it. */
#include "store_fixture.h"

#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { AUTHORS = 3, AGGREGATES = 7, RECORDS = 60, EVENTS_MAX = 2000 };

/* What must be found. */
struct expected {
    struct gs_history_entry entries[AGGREGATES][EVENTS_MAX];
    uint64_t vectors[AGGREGATES][EVENTS_MAX][AUTHORS]; /* of each version: the last seq of each author */
    uint32_t list_index[AGGREGATES][EVENTS_MAX];
    uint64_t counts[AGGREGATES];
    uint32_t number; /* of records */
    struct test_author authors[AUTHORS];
};

static int setup(void **state) {
    const char *engine = *state;
    *state = store_fixture_new(engine);
    return 0;
}

static int teardown(void **state) {
    store_fixture_free(*state);
    return 0;
}

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static struct gs_slice id_of(uint32_t aggregate, char buffer[8]) {
    snprintf(buffer, 8, "a%u", (unsigned)aggregate);
    return text(buffer);
}

/* One event of `author` on one or two aggregates. */
static void expect_change(struct expected *expected, uint32_t author, uint32_t aggregate, uint64_t seq, gs_hlc clock,
                          uint32_t event, uint32_t list_index) {
    uint64_t at = expected->counts[aggregate]++;
    TEST_REQUIRE(at < EVENTS_MAX);
    if (at > 0) {
        memcpy(expected->vectors[aggregate][at], expected->vectors[aggregate][at - 1],
               sizeof expected->vectors[aggregate][at]);
    }
    expected->vectors[aggregate][at][author] = seq;
    expected->list_index[aggregate][at] = list_index;
    expected->entries[aggregate][at] =
        (struct gs_history_entry){.version = at + 1, .position = expected->number, .event = event, .clock = clock};
}

static void append_record(struct store_fixture *fixture, struct expected *expected, uint32_t number) {
    uint32_t author = number * 5 % AUTHORS;
    struct test_author *writer = &expected->authors[author];
    struct test_author before = *writer;
    uint32_t count = 1 + number % 9;
    struct gs_event events[9] = {0};
    struct gs_event_change changes[9][2] = {0};
    char ids[9][2][8];
    uint32_t list_index = 0;
    expected->number++;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t aggregates = 1 + (number + i) % 2;
        events[i] = (struct gs_event){.event_type = text("test.event"),
                                      .actor = text("tester"),
                                      .change_count = aggregates,
                                      .changes = changes[i]};
        events[i].clock = writer->clock + i + 1;
        events[i].seq = writer->next_seq + i;
        for (uint32_t j = 0; j < aggregates; j++) {
            uint32_t aggregate = (number * 3 + i + 2 * j) % AGGREGATES;
            changes[i][j] = (struct gs_event_change){
                .aggregate_type = text("player"),
                .aggregate_id = id_of(aggregate, ids[i][j]),
                .delta = {.origin = writer->origin, .seq = events[i].seq, .clock = events[i].clock}};
            expect_change(expected, author, aggregate, events[i].seq, events[i].clock, i, list_index++);
        }
    }
    struct gs_buffer record = {0};
    test_author_seal(writer, events, count, NULL, 0, &record);
    assert_int_equal(fixture->store->methods->append(fixture->store, gs_slice_make(record.bytes, record.length), 1), 0);
    expected_log_add(&fixture->log, &before, writer, gs_slice_make(record.bytes, record.length));
    gs_buffer_close(&record);
}

static struct expected *expected_new(void) {
    struct expected *expected = calloc(1, sizeof *expected);
    TEST_REQUIRE(expected != NULL);
    for (uint32_t i = 0; i < AUTHORS; i++) {
        test_author_init(&expected->authors[i], i + 1);
    }
    return expected;
}

static void project_all(struct store_fixture *fixture, uint32_t slice) {
    bool more = true;
    for (uint32_t i = 0; more; i++) {
        TEST_REQUIRE(i < 10000);
        assert_int_equal(fixture->store->methods->project(fixture->store, slice, &more), 0);
    }
}

static struct gs_history_reader *open_reader(struct store_fixture *fixture) {
    struct gs_history_reader *reader = NULL;
    assert_int_equal(fixture->store->methods->open_history(fixture->store, &reader), 0);
    assert_int_equal(reader->methods->begin(reader), 0);
    return reader;
}

static void check_list(struct gs_history_reader *reader, const struct expected *expected, uint32_t aggregate,
                       uint64_t at) {
    const struct gs_history_entry *entry = &expected->entries[aggregate][at];
    struct gs_buffer list = {0};
    struct gs_version_vector vector = {0};
    uint64_t version = 0;
    uint64_t seqs[AUTHORS] = {0};
    assert_int_equal(reader->methods->versions(reader, entry->position, &list), 0);
    assert_int_equal(gs_version_list_get(gs_slice_make(list.bytes, list.length), expected->list_index[aggregate][at],
                                         &version, &vector),
                     0);
    assert_int_equal(version, at + 1);
    for (uint32_t i = 0; i < vector.count; i++) {
        gs_origin origin;
        assert_int_equal(reader->methods->origin(reader, vector.pairs[i].origin, &origin), 0);
        for (uint32_t author = 0; author < AUTHORS; author++) {
            if (gs_origin_equal(&origin, &expected->authors[author].origin)) {
                seqs[author] = vector.pairs[i].seq;
            }
        }
    }
    assert_memory_equal(seqs, expected->vectors[aggregate][at], sizeof seqs);
    gs_version_vector_close(&vector);
    gs_buffer_close(&list);
}

static void check_aggregate(struct gs_history_reader *reader, const struct expected *expected, uint32_t aggregate) {
    struct gs_history_entry found[EVENTS_MAX];
    struct gs_history_range range = {.first = 0, .last = UINT64_MAX};
    char buffer[8];
    struct gs_slice id = id_of(aggregate, buffer);
    uint64_t count = expected->counts[aggregate];
    uint64_t version = 0;
    uint32_t got = 0;
    assert_int_equal(reader->methods->version(reader, text("player"), id, &version), 0);
    assert_int_equal(version, count);
    assert_int_equal(reader->methods->entries(reader, text("player"), id, &range, found, EVENTS_MAX, &got), 0);
    assert_int_equal(got, count);
    for (uint32_t i = 0; i < got; i++) {
        assert_int_equal(found[i].version, i + 1);
        assert_int_equal(found[i].position, expected->entries[aggregate][i].position);
        assert_int_equal(found[i].event, expected->entries[aggregate][i].event);
        assert_true(found[i].clock == expected->entries[aggregate][i].clock);
        check_list(reader, expected, aggregate, i);
    }
    range = (struct gs_history_range){.first = 3, .last = count - 1, .descending = true};
    assert_int_equal(reader->methods->entries(reader, text("player"), id, &range, found, 4, &got), 0);
    assert_int_equal(got, 4);
    for (uint32_t i = 0; i < got; i++) {
        assert_int_equal(found[i].version, count - 1 - i);
    }
}

static void check_records(struct store_fixture *fixture, struct gs_history_reader *reader) {
    for (uint32_t i = 0; i < fixture->log.count; i++) {
        const struct expected_record *expected = &fixture->log.records[i];
        struct gs_buffer record = {0};
        assert_int_equal(reader->methods->record(reader, i + 1, &record), 0);
        uint64_t position = 0;
        assert_int_equal(
            reader->methods->origin_record(reader, &expected->origin, expected->last_seq, &record, &position), 0);
        assert_int_equal(position, i + 1);
        assert_int_equal(record.length, 2 * expected->bytes.length);
        assert_memory_equal(record.bytes, expected->bytes.bytes, expected->bytes.length);
        assert_memory_equal(record.bytes + expected->bytes.length, expected->bytes.bytes, expected->bytes.length);
        gs_buffer_close(&record);
    }
    struct gs_buffer none = {0};
    assert_int_equal(reader->methods->record(reader, 0, &none), GS_ENOTFOUND);
    assert_int_equal(reader->methods->record(reader, fixture->log.count + 1, &none), GS_ENOTFOUND);
    assert_int_equal(reader->methods->versions(reader, fixture->log.count + 1, &none), GS_ENOTFOUND);
    gs_origin origin;
    assert_int_equal(reader->methods->origin(reader, 0, &origin), GS_ENOTFOUND);
    assert_int_equal(reader->methods->origin(reader, 1000, &origin), GS_ENOTFOUND);
}

static void check_all(struct store_fixture *fixture, const struct expected *expected) {
    struct gs_history_reader *reader = open_reader(fixture);
    uint64_t last = 0;
    uint64_t indexed = 0;
    assert_int_equal(reader->methods->extent(reader, &last, &indexed), 0);
    assert_int_equal(last, expected->number);
    assert_int_equal(indexed, expected->number);
    for (uint32_t i = 0; i < AGGREGATES; i++) {
        check_aggregate(reader, expected, i);
    }
    check_records(fixture, reader);
    uint64_t version = 1;
    assert_int_equal(reader->methods->version(reader, text("player"), text("nobody"), &version), 0);
    assert_int_equal(version, 0);
    reader->methods->end(reader);
    reader->methods->close(reader);
}

static void test_index_in_slices(void **state) {
    struct store_fixture *fixture = *state;
    struct expected *expected = expected_new();
    for (uint32_t i = 0; i < RECORDS; i++) {
        append_record(fixture, expected, i);
        if (i % 13 == 7) {
            project_all(fixture, 1 + i % 5);
            check_all(fixture, expected);
        }
    }
    project_all(fixture, 100000);
    check_all(fixture, expected);
    if (!store_fixture_is_memory(fixture)) {
        store_fixture_close(fixture);
        store_fixture_open(fixture);
        check_all(fixture, expected);
        append_record(fixture, expected, RECORDS);
        project_all(fixture, 10);
        check_all(fixture, expected);
    }
    free(expected);
}

static void test_reader_stands_still(void **state) {
    struct store_fixture *fixture = *state;
    struct expected *expected = expected_new();
    append_record(fixture, expected, 0);
    struct gs_history_reader *reader = open_reader(fixture);
    uint64_t last = 0;
    uint64_t indexed = 0;
    assert_int_equal(reader->methods->extent(reader, &last, &indexed), 0);
    assert_int_equal(last, 1);
    assert_int_equal(indexed, 0);
    if (!store_fixture_is_memory(fixture)) { /* there a reader keeps writers out instead */
        append_record(fixture, expected, 1);
        project_all(fixture, 100);
        assert_int_equal(reader->methods->extent(reader, &last, &indexed), 0);
        assert_int_equal(last, 1);
        assert_int_equal(indexed, 0);
    }
    reader->methods->end(reader);
    project_all(fixture, 100);
    assert_int_equal(reader->methods->begin(reader), 0);
    assert_int_equal(reader->methods->extent(reader, &last, &indexed), 0);
    assert_int_equal(last, expected->number);
    assert_int_equal(indexed, expected->number);
    reader->methods->end(reader);
    reader->methods->close(reader);
    free(expected);
}

/* --- SQLite: entries that are pending in memory, and their merge --- */

static void run_sql(const char *path, const char *sql, int64_t *ret_number) {
    sqlite3 *db = NULL;
    sqlite3_stmt *statement = NULL;
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &statement, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_step(statement), ret_number != NULL ? SQLITE_ROW : SQLITE_DONE);
    if (ret_number != NULL) {
        *ret_number = sqlite3_column_int64(statement, 0);
    }
    assert_int_equal(sqlite3_finalize(statement), SQLITE_OK);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

static int64_t merged_entries(const struct store_fixture *fixture) {
    int64_t count = 0;
    run_sql(fixture->path, "SELECT count(*) FROM aggregate_events", &count);
    return count;
}

/* The reader has exactly the entries up to the end of its index, also in pages and in both directions. */
static uint64_t check_up_to_extent(struct gs_history_reader *reader, const struct expected *expected) {
    uint64_t last = 0;
    uint64_t indexed = 0;
    assert_int_equal(reader->methods->extent(reader, &last, &indexed), 0);
    for (uint32_t i = 0; i < 2 * AGGREGATES; i++) {
        const struct gs_history_entry *entries = expected->entries[i / 2];
        struct gs_history_range range = {.first = 0, .last = UINT64_MAX, .descending = i % 2 == 1};
        struct gs_history_entry page[37];
        char buffer[8];
        uint64_t count = 0;
        uint64_t version = 0;
        uint64_t seen = 0;
        while (count < expected->counts[i / 2] && entries[count].position <= indexed) {
            count++;
        }
        assert_int_equal(reader->methods->version(reader, text("player"), id_of(i / 2, buffer), &version), 0);
        assert_int_equal(version, count);
        for (uint32_t got = 37; got == 37;) {
            assert_int_equal(reader->methods->entries(reader, text("player"), text(buffer), &range, page, 37, &got), 0);
            for (uint32_t j = 0; j < got; j++, seen++) {
                assert_true(seen < count);
                const struct gs_history_entry *entry = &entries[range.descending ? count - 1 - seen : seen];
                assert_true(page[j].version == entry->version && page[j].position == entry->position &&
                            page[j].event == entry->event && page[j].clock == entry->clock);
            }
            *(range.descending ? &range.last : &range.first) = range.descending ? count - seen : seen + 1;
        }
        assert_int_equal(seen, count);
    }
    return indexed;
}

static uint64_t check_new_reader(struct store_fixture *fixture, const struct expected *expected, bool other_process) {
    struct gs_history_reader *reader = NULL;
    if (other_process) {
        assert_int_equal(gs_store_look(fixture->url, &reader, &(struct gs_problem){0}), 0);
        assert_int_equal(reader->methods->begin(reader), 0);
    } else {
        reader = open_reader(fixture);
    }
    uint64_t indexed = check_up_to_extent(reader, expected);
    reader->methods->close(reader);
    return indexed;
}

static bool project_step(struct store_fixture *fixture, uint32_t events) {
    bool more = false;
    assert_int_equal(fixture->store->methods->project(fixture->store, events, &more), 0);
    return more;
}

/* Closes the store and continues with a copy of the database from before that, so the pending entries are lost. */
static void crash(struct store_fixture *fixture, int number) {
    char sql[160];
    (void)snprintf(sql, sizeof sql, "VACUUM INTO '%s/crash-%d.db'", fixture->directory, number);
    run_sql(fixture->path, sql, NULL);
    store_fixture_close(fixture);
    (void)snprintf(fixture->path, sizeof fixture->path, "%s/crash-%d.db", fixture->directory, number);
    (void)snprintf(fixture->url, sizeof fixture->url, "sqlite:%s", fixture->path);
}

static void append_records(struct store_fixture *fixture, struct expected *expected, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        append_record(fixture, expected, expected->number);
    }
}

static void test_readers_during_a_merge(void **state) {
    struct store_fixture *fixture = *state;
    struct expected *expected = expected_new();
    append_records(fixture, expected, 600);
    project_all(fixture, 100);
    assert_int_equal(merged_entries(fixture), 0);
    struct gs_history_reader *early = open_reader(fixture);
    assert_true(project_step(fixture, 100)); /* there is nothing to index, so the merge starts */
    assert_true(merged_entries(fixture) > 0);
    assert_int_equal(check_new_reader(fixture, expected, true), 0);
    for (bool more = true; more;) {
        append_records(fixture, expected, 10);
        more = project_step(fixture, 1000);
        assert_int_equal(check_new_reader(fixture, expected, false), expected->number);
        assert_int_equal(check_new_reader(fixture, expected, true), more ? 0 : 600);
    }
    assert_int_equal(check_up_to_extent(early, expected), 600);
    early->methods->close(early);
    store_fixture_close(fixture);
    assert_int_equal(check_new_reader(fixture, expected, true), expected->number);
    store_fixture_open(fixture);
    check_all(fixture, expected);
    free(expected);
}

static void test_crashes_during_a_merge(void **state) {
    struct store_fixture *fixture = *state;
    struct expected *expected = expected_new();
    for (int round = 0; round < 4; round++) {
        append_records(fixture, expected, round == 0 ? 400 : 60);
        project_all(fixture, 100);
        assert_true(project_step(fixture, 1 + 70 * (uint32_t)round));
        crash(fixture, round);
        if (round % 2 == 1) { /* a damaged record ends the restoration, and closing merges the part before it */
            run_sql(fixture->path, "UPDATE delta_log SET first_seq = first_seq + 1 WHERE position = 390", NULL);
            store_fixture_open(fixture);
            assert_true(check_new_reader(fixture, expected, false) < 390);
            store_fixture_close(fixture);
            run_sql(fixture->path, "UPDATE delta_log SET first_seq = first_seq - 1 WHERE position = 390", NULL);
        }
        store_fixture_open(fixture);
        assert_int_equal(check_new_reader(fixture, expected, false), expected->number);
    }
    append_records(fixture, expected, 20);
    project_all(fixture, 100);
    check_all(fixture, expected);
    store_fixture_close(fixture);
    store_fixture_open(fixture);
    append_records(fixture, expected, 20); /* their version lists continue from the merged rows */
    project_all(fixture, 100);
    check_all(fixture, expected);
    free(expected);
}

/* Otherwise steady traffic would be merged continuously, in generations too small to share pages. */
static void test_a_merge_does_not_start_the_next(void **state) {
    struct store_fixture *fixture = *state;
    struct expected *expected = expected_new();
    append_records(fixture, expected, 200);
    project_all(fixture, 100);
    assert_true(project_step(fixture, 1));
    append_records(fixture, expected, 2);
    project_all(fixture, 20);
    const int64_t merged = merged_entries(fixture);
    project_all(fixture, 20);
    assert_in_range(merged, 1, merged_entries(fixture) - 1);
    check_all(fixture, expected);
    free(expected);
}

static void test_a_failed_slice_leaves_no_entries(void **state) {
    struct store_fixture *fixture = *state;
    struct expected *expected = expected_new();
    bool more = false;
    append_records(fixture, expected, 20);
    project_all(fixture, 100);
    append_records(fixture, expected, 20);
    run_sql(fixture->path, "UPDATE delta_log SET first_seq = first_seq + 1 WHERE position = 30", NULL);
    assert_int_equal(fixture->store->methods->project(fixture->store, 1000, &more), GS_ECORRUPT);
    assert_int_equal(check_new_reader(fixture, expected, false), 20);
    run_sql(fixture->path, "UPDATE delta_log SET first_seq = first_seq - 1 WHERE position = 30", NULL);
    project_all(fixture, 100);
    check_all(fixture, expected);
    free(expected);
}

/* The store is never idle here, so only the size of the pending index starts a merge. */
static void test_a_full_generation_is_merged(void **state) {
    enum { EVENTS = 2000, COUNT = 100, NAMES = 90000 };
    static struct gs_event events[EVENTS];
    static struct gs_event_change changes[EVENTS];
    static char ids[EVENTS][128];
    struct store_fixture *fixture = *state;
    struct test_author author;
    test_author_init(&author, 1);
    for (uint32_t number = 0; number < COUNT; number++) {
        struct gs_buffer record = {0};
        for (uint32_t i = 0; i < EVENTS; i++) {
            (void)snprintf(ids[i], sizeof ids[i], "%0120u", (number * EVENTS + i) * 7919 % NAMES);
            events[i] = (struct gs_event){.event_type = text("e"), .change_count = 1, .changes = &changes[i]};
            events[i].clock = author.clock + i + 1;
            events[i].seq = author.next_seq + i;
            changes[i] = (struct gs_event_change){
                .aggregate_type = text("player"),
                .aggregate_id = text(ids[i]),
                .delta = {.origin = author.origin, .seq = events[i].seq, .clock = events[i].clock}};
        }
        test_author_seal(&author, events, EVENTS, NULL, 0, &record);
        assert_int_equal(fixture->store->methods->append(fixture->store, gs_slice_make(record.bytes, record.length), 1),
                         0);
        gs_buffer_close(&record);
        (void)project_step(fixture, 512);
    }
    assert_in_range(merged_entries(fixture), NAMES / 2, EVENTS * COUNT - 1);
    store_fixture_close(fixture);
    int64_t versions = 0;
    run_sql(fixture->path, "SELECT sum(version) FROM aggregates", &versions);
    assert_int_equal(versions, EVENTS * COUNT);
    assert_int_equal(merged_entries(fixture), EVENTS * COUNT);
    store_fixture_open(fixture);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        ON_ENGINE("sqlite", test_readers_during_a_merge, setup, teardown),
        ON_ENGINE("sqlite", test_crashes_during_a_merge, setup, teardown),
        ON_ENGINE("sqlite", test_a_failed_slice_leaves_no_entries, setup, teardown),
        ON_ENGINE("sqlite", test_a_merge_does_not_start_the_next, setup, teardown),
        ON_ENGINE("sqlite", test_a_full_generation_is_merged, setup, teardown),
        ON_ALL(test_index_in_slices),
        ON_ALL(test_reader_stands_still),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
