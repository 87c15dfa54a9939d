/* The log segments of the compact layout: when they are written, and what happens to them in races, crashes, damage
 * and cuts. The other conformance tests also run on segments, with TEST_SQL_LAYOUT=compact. */
#include "gossip/sealed.h"
#include "node/store/engine.h"
#include "node/store/index/rewind.h"
#include "node/store/log/damage.h"
#include "node/store/postgres/impl.h"
#include "node/store/segments.h"
#include "store_fixture.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { AUTHORS = 3, RECORDS = 30, SEGMENT_RECORDS = 10, DATA = 40 };

static struct store_fixture *fixture;
static struct gs_store *store;
static struct test_author authors[AUTHORS];

/* This program has log_write.c with its failpoints. `action` runs once, when the point `armed` is reached. */
static const char *armed;
static void (*action)(void);

void gs_failpoint(const char *name);
void gs_failpoint(const char *name) {
    if (armed != NULL && strcmp(name, armed) == 0) {
        armed = NULL;
        action();
    }
}

static long sql(const char *text) {
    return store_fixture_sql(fixture, text);
}

static struct gs_slice slice_of(const struct gs_buffer *buffer) {
    return gs_slice_make(buffer->bytes, buffer->length);
}

static void reopen(void) {
    store_fixture_close(fixture);
    store_fixture_open(fixture);
    store = fixture->store;
}

static void project(void) {
    for (bool more = true; more;) {
        assert_int_equal(store->methods->project(store, UINT32_MAX, &more), 0);
    }
}

/* The last author writes only into the first segment. */
static void append(uint32_t count, size_t data) {
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t at = fixture->log.count;
        store_fixture_append(fixture, &authors[at == 4 ? 2 : (at + at / 3) % 2], 1 + at % 2, data);
    }
}

static int setup(void **state) {
    (void)state;
    (void)setenv("TEST_SQL_LAYOUT", "compact", 1);
    fixture = store_fixture_new("postgres");
    store = fixture->store;
    store_fixture_keeps_rows = true;
    for (uint32_t i = 0; i < AUTHORS; i++) {
        test_author_init(&authors[i], i);
    }
    return 0;
}

static int setup_segments(void **state) {
    (void)setup(state);
    while (fixture->log.count < RECORDS) {
        append(SEGMENT_RECORDS, DATA);
        project();
        store_fixture_write_segments(store);
    }
    assert_int_equal(sql("SELECT count(*) FROM log_segments"), RECORDS / SEGMENT_RECORDS);
    assert_int_equal(sql("SELECT count(*) FROM delta_log"), AUTHORS);
    assert_int_equal(sql("SELECT count(*) FROM event_versions"), 0);
    return 0;
}

static int teardown(void **state) {
    (void)state;
    store_fixture_free(fixture);
    return 0;
}

static int read_list(uint64_t position, struct gs_buffer *list) {
    struct gs_history_reader *reader = NULL;
    assert_int_equal(store->methods->open_history(store, &reader), 0);
    assert_int_equal(reader->methods->begin(reader), 0);
    list->length = 0;
    const int error = reader->methods->versions(reader, position, list);
    reader->methods->close(reader);
    return error;
}

/* Every way of reading returns the expected log, also after a restart, and the chains continue. */
static void assert_whole(void) {
    struct gs_history_reader *reader = NULL;
    struct gs_buffer all = {0}, found = {0};
    uint32_t count = 0;
    bool more = true;
    reopen();
    assert_false(store->damaged);
    project();
    assert_int_equal(store_fixture_replay(fixture), 0);
    assert_int_equal(store->methods->open_history(store, &reader), 0);
    assert_int_equal(reader->methods->begin(reader), 0);
    for (uint32_t i = 0; i < fixture->log.count; i++) {
        const struct expected_record *record = &fixture->log.records[i];
        gs_buffer_append(&all, record->bytes.bytes, record->bytes.length);
        found.length = 0;
        assert_int_equal(reader->methods->record(reader, i + 1, &found), 0);
        assert_int_equal(gs_slice_compare(slice_of(&found), slice_of(&record->bytes)), 0);
        assert_int_equal(reader->methods->versions(reader, i + 1, &found), 0);
        found.length = 0;
        assert_int_equal(store->methods->read_event(store, &record->origin, record->last_seq, &found), 0);
        assert_int_equal(gs_slice_compare(slice_of(&found), slice_of(&record->bytes)), 0);
    }
    reader->methods->close(reader);
    found.length = 0;
    assert_int_equal(store->methods->read_lacking(store, &(struct gs_vector){0}, SIZE_MAX, &found, &count, &more), 0);
    assert_int_equal(gs_slice_compare(slice_of(&found), slice_of(&all)), 0);
    assert_false(more);
    gs_buffer_close(&all);
    gs_buffer_close(&found);
}

static uint32_t write_due(void) {
    struct gs_segment_step step = {.more = true};
    while (step.more) {
        assert_int_equal(gs_store_write_segment(store, GS_SEGMENTS_DUE, &step), 0);
    }
    return (uint32_t)sql("SELECT count(*) FROM log_segments");
}

static void test_only_old_indexed_records_that_fill_a_segment_are_due(void **state) {
    (void)state;
    append(12, 3000);
    project();
    (void)sql("UPDATE delta_log SET stored_at = now() - interval '1 day'");
    assert_int_equal(write_due(), 0);
    append(12, 3000);
    (void)sql("UPDATE delta_log SET stored_at = now() - interval '1 day'");
    assert_int_equal(write_due(), 0);
    project();
    (void)sql("UPDATE delta_log SET stored_at = now() + interval '20 s' WHERE position > 12");
    assert_int_equal(write_due(), 0);
    (void)sql("UPDATE delta_log SET stored_at = now() - interval '31 s'");
    assert_int_equal(write_due(), 1);
    assert_in_range(sql("SELECT last_position FROM log_segments"), 13, 16);
    assert_whole();
}

static void test_a_gap_in_the_log_does_not_stop_segments(void **state) {
    (void)state;
    append(SEGMENT_RECORDS, DATA);
    project();
    (void)sql("UPDATE delta_log SET stored_at = now() - interval '1 day'");
    (void)sql("UPDATE projection SET position = 1023"); /* as if retention had removed the later records */
    assert_int_equal(write_due(), 0);
    (void)sql("UPDATE projection SET position = 1024");
    assert_int_equal(write_due(), 1);
}

static long count_index_entries_read(struct gs_pg_link *link) {
    PGresult *result = NULL;
    assert_int_equal(
        gs_pg_link_query(link, "SELECT pg_stat_get_xact_tuples_returned('delta_log_by_origin'::regclass)", &result), 0);
    const long count = strtol(PQgetvalue(result, 0, 0), NULL, 10);
    PQclear(result);
    return count;
}

static void test_a_lookup_skips_the_rows_that_a_snapshot_keeps(void **state) {
    struct gs_pg_link *writer = &gs_postgres_of(store)->link;
    struct gs_pg_link analyst = {0};
    struct gs_buffer found = {0};
    (void)state;
    assert_int_equal(gs_pg_link_open(&analyst, fixture->url, "analyst"), 0);
    assert_int_equal(gs_pg_link_command(&analyst, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT"), 0);
    for (int i = 0; i < 6; i++) {
        append(SEGMENT_RECORDS, DATA);
        project();
        store_fixture_write_segments(store);
    }
    assert_int_equal(gs_pg_link_command(writer, "BEGIN; SET LOCAL enable_seqscan = off"), 0);
    const long before = count_index_entries_read(writer);
    assert_int_equal(store->methods->read_event(store, &fixture->log.records[0].origin, 1, &found), 0);
    assert_in_range(count_index_entries_read(writer) - before, 1, SEGMENT_RECORDS);
    gs_pg_link_close(&analyst);
    gs_buffer_close(&found);
}

static int strip(void *context, struct gs_slice record, struct gs_buffer *out) {
    static const bool events[] = {true, true};
    (void)context;
    return gs_record_strip(record, &(struct gs_strip){.events = events}, out, &(bool){false});
}

static void erase(uint64_t position) {
    struct gs_buffer *expected = &fixture->log.records[position - 1].bytes;
    struct gs_buffer stripped = {0};
    assert_int_equal(strip(NULL, slice_of(expected), &stripped), 0);
    assert_int_equal(store->methods->rewrite(store, position, slice_of(&stripped)), 0);
    gs_buffer_close(expected);
    *expected = stripped;
}

static void erase_the_second(void) {
    erase(2);
}

static void test_an_erasure_during_the_encoding_is_not_undone(void **state) {
    (void)state;
    append(SEGMENT_RECORDS, DATA);
    project();
    armed = "segment.before";
    action = erase_the_second;
    store_fixture_write_segments(store);
    assert_null(armed);
    assert_int_equal(sql("SELECT count(*) FROM delta_log"), AUTHORS);
    assert_whole();
}

/* The fifth record is also a row, until its origin writes again. */
static void test_an_erasure_changes_both_copies_of_a_newest_record(void **state) {
    (void)state;
    erase(5);
    erase(17);
    assert_whole();
    store_fixture_append(fixture, &authors[2], 1, DATA);
    store_fixture_write_segments(store);
    assert_int_equal(sql("SELECT count(*) FROM delta_log WHERE position <= 5"), 0);
    assert_whole();
}

static void lose_the_lease(void) {
    (void)sql("UPDATE lease SET epoch = epoch + 1");
}

static void test_only_the_holder_of_the_lease_writes_segments(void **state) {
    struct gs_segment_step step;
    (void)state;
    append(SEGMENT_RECORDS, DATA);
    armed = "segment.before";
    action = lose_the_lease;
    assert_int_equal(gs_store_write_segment(store, GS_SEGMENTS_ALL, &step), GS_ESTORE);
    assert_int_equal(sql("SELECT count(*) FROM delta_log"), SEGMENT_RECORDS);
}

static void send_and_die(void) {
    (void)gs_pg_link_flush(&gs_postgres_of(store)->projector.link);
    (void)raise(SIGKILL);
}

static void test_a_kill_loses_nothing(void **state) {
    static const char *const points[] = {"segment.before", "segment.commit", "segment.after"};
    (void)state;
    for (int i = 0; i < 3; i++) {
        int status = 0;
        append(SEGMENT_RECORDS, DATA);
        project();
        store_fixture_close(fixture);
        const pid_t child = fork();
        if (child == 0) {
            reopen();
            armed = points[i];
            action = send_and_die;
            store_fixture_write_segments(store);
            _exit(0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
        assert_whole();
        assert_int_equal(sql("SELECT count(*) FROM log_segments"), i == 2 ? 1 : 0);
    }
}

static int on_row(void *damage, const struct gs_stored_row *row) {
    return gs_damage_row(damage, row);
}

/* Finds and repairs damage as a node does, with the expected log as its peer. Returns the number of damaged rows. */
static uint32_t heal(void) {
    struct gs_trust_entry entries[AUTHORS] = {0};
    struct gs_trust trust = {.entries = entries, .count = AUTHORS};
    struct gs_damage damage = {0};
    uint64_t positions[RECORDS];
    struct gs_slice records[RECORDS];
    for (uint32_t i = 0; i < AUTHORS; i++) {
        entries[i].key = authors[i].keys.public_key;
    }
    gs_damage_begin(&damage, &authors[0].cluster, &trust, NULL, 0, false);
    for (uint64_t after = 0, last = 1; last != after;) {
        after = damage.next_position - 1;
        assert_int_equal(store->methods->inspect(store, after, 7, on_row, &damage, &last), 0);
    }
    gs_damage_end(&damage);
    for (struct gs_damage_gap *gap; (gap = gs_damage_next(&damage)) != NULL;) {
        const struct expected_record *record = fixture->log.records;
        while (!gs_origin_equal(&record->origin, &gap->origin) || record->first_seq <= gap->at.seq) {
            assert_true(++record < fixture->log.records + fixture->log.count);
        }
        records[0] = slice_of(&record->bytes);
        assert_int_equal(gs_damage_take(&damage, gap, records, 1), 1);
    }
    assert_int_equal(gs_damage_place(&damage), 0);
    const uint32_t count = damage.row_count;
    for (uint32_t i = 0; i < count; i++) {
        positions[i] = damage.rows[i].position;
        records[i] = slice_of(&damage.rows[i].record);
    }
    assert_int_equal(store->methods->heal(store, positions, records, count), 0);
    gs_damage_close(&damage);
    return count;
}

#define FLIP(table, column, row) \
    "UPDATE " table " SET " column " = set_byte(" column ", 20, get_byte(" column ", 20) # 4) WHERE " row

/* The origins alternate, so only the outlines tell where each record belongs. */
static void test_a_damaged_segment_is_healed(void **state) {
    static const char *const damages[] = {FLIP("log_segments", "records", "last_position = 20"),
                                          "UPDATE log_segments SET first_position = 15 WHERE last_position = 20",
                                          "DELETE FROM log_segments WHERE last_position = 20"};
    const struct expected_record *lost = &fixture->log.records[12];
    struct gs_buffer bytes = {0};
    (void)state;
    for (int i = 0; i < 3; i++) {
        assert_int_equal(store_fixture_replay(fixture), 0);
        (void)sql(damages[i]);
        assert_int_equal(store_fixture_replay(fixture), GS_ECORRUPT);
        assert_int_equal(store->methods->read_event(store, &lost->origin, lost->first_seq, &bytes), GS_ECORRUPT);
        assert_int_equal(
            store->methods->read_lacking(store, &(struct gs_vector){0}, SIZE_MAX, &bytes, &(uint32_t){0}, &(bool){0}),
            GS_ECORRUPT);
        assert_int_equal(heal(), SEGMENT_RECORDS);
        if (i > 0) { /* the lists are lost too, so the node rebuilds its index */
            assert_int_equal(read_list(13, &bytes), GS_ENOTFOUND);
            assert_int_equal(store->methods->forget_index(store), 0);
        }
        assert_whole();
        assert_int_equal(write_due(), 2);
        (void)sql("UPDATE delta_log SET stored_at = now() - interval '1 min'");
        assert_int_equal(write_due(), 3);
    }
    gs_buffer_close(&bytes);
}

static void test_a_damaged_row_stays_out_of_segments(void **state) {
    (void)state;
    append(SEGMENT_RECORDS, DATA);
    project();
    (void)sql(FLIP("delta_log", "record", "position = 3"));
    store_fixture_write_segments(store);
    assert_true(store->met_damage);
    assert_int_equal(sql("SELECT count(*) FROM delta_log"), AUTHORS + 1);
    assert_int_equal(store_fixture_replay(fixture), GS_ECORRUPT);
    assert_int_equal(heal(), 1);
    assert_whole();
}

static void test_a_record_of_another_segment_is_not_stored_twice(void **state) {
    const struct gs_slice record = slice_of(&fixture->log.records[1].bytes);
    (void)state;
    assert_int_equal(store->methods->heal(store, &(uint64_t){15}, &record, 1), GS_ECORRUPT);
    assert_whole();
}

/* These records have no changes, so their lists are empty. One is given bytes that a rebuild does not produce. */
static void test_a_rebuild_replaces_the_lists(void **state) {
    struct gs_buffer list = {0};
    (void)state;
    (void)sql("INSERT INTO event_versions VALUES (13, 'old')");
    reopen();
    store_fixture_write_segments(store);
    assert_int_equal(sql("SELECT count(*) FROM event_versions"), 0);
    assert_true(read_list(13, &list) == 0 && list.length == 3 && read_list(14, &list) == 0);
    (void)sql(FLIP("log_segments", "lists", "last_position = 30"));
    assert_int_equal(read_list(25, &list), GS_ENOTFOUND);
    (void)sql("UPDATE projection SET position = 0");
    assert_int_equal(read_list(13, &list), GS_ENOTFOUND);
    assert_whole();
    assert_true(read_list(13, &list) == 0 && list.length == 0);
    (void)write_due();
    assert_int_equal(sql("SELECT count(*) FROM event_versions"), 0);
    assert_true(read_list(13, &list) == 0 && list.length == 0);
    assert_whole();
    gs_buffer_close(&list);
}

static void expect_only(uint32_t count) {
    while (fixture->log.count > count) {
        gs_buffer_close(&fixture->log.records[--fixture->log.count].bytes);
    }
}

/* A cut at the end of a segment leaves it whole, but the origins' newest records must become rows again. */
static void test_the_chains_continue_after_a_rewind_and_a_cut(void **state) {
    struct gs_buffer kept = {0};
    (void)state;
    gs_buffer_append(&kept, fixture->log.records[20].bytes.bytes, fixture->log.records[20].bytes.length);
    assert_int_equal(
        store->methods->rewind(store, &(struct gs_rewind){.after = 20, .kept = slice_of(&kept), .count = 1}), 0);
    expect_only(21);
    assert_whole();
    store_fixture_write_segments(store);
    assert_int_equal(store->methods->rewind(store, &(struct gs_rewind){.after = 17}), 0);
    expect_only(17);
    assert_whole();
    store_fixture_write_segments(store);
    (void)sql(FLIP("log_segments", "records", "last_position = 17"));
    assert_int_equal(store->methods->cut(store, 10, (struct gs_slice){0}, 0), 0); /* as `salvage` does */
    expect_only(10);
    assert_whole();
    gs_buffer_close(&kept);
}

static void test_a_cleared_log_leaves_no_copy_even_of_a_damaged_segment(void **state) {
    static const char tables[] = "SELECT count(*) FROM pg_tables WHERE schemaname = 'global_state'";
    const long table_count = sql(tables);
    (void)state;
    (void)sql(FLIP("log_segments", "records", "last_position = 20"));
    assert_int_equal(store->methods->clear(store), 0);
    assert_int_equal(sql("SELECT pg_relation_size('log_segments') + pg_relation_size('delta_log')"), 0);
    assert_int_equal(sql("SELECT count(*) FROM log_segment_origins"), 0);
    assert_int_equal(sql(tables), table_count);
}

#define WITH_ROWS(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
#define WITH_SEGMENTS(test) cmocka_unit_test_setup_teardown(test, setup_segments, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_ROWS(test_only_old_indexed_records_that_fill_a_segment_are_due),
        WITH_ROWS(test_a_gap_in_the_log_does_not_stop_segments),
        WITH_ROWS(test_a_lookup_skips_the_rows_that_a_snapshot_keeps),
        WITH_ROWS(test_an_erasure_during_the_encoding_is_not_undone),
        WITH_SEGMENTS(test_an_erasure_changes_both_copies_of_a_newest_record),
        WITH_ROWS(test_only_the_holder_of_the_lease_writes_segments),
        WITH_ROWS(test_a_kill_loses_nothing),
        WITH_SEGMENTS(test_a_damaged_segment_is_healed),
        WITH_ROWS(test_a_damaged_row_stays_out_of_segments),
        WITH_SEGMENTS(test_a_record_of_another_segment_is_not_stored_twice),
        WITH_SEGMENTS(test_a_rebuild_replaces_the_lists),
        WITH_SEGMENTS(test_the_chains_continue_after_a_rewind_and_a_cut),
        WITH_SEGMENTS(test_a_cleared_log_leaves_no_copy_even_of_a_damaged_segment),
    };
    return cmocka_run_group_tests_name("segments", tests, NULL, NULL);
}
