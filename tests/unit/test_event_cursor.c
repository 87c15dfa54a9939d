/* The event cursor's three rules, on a log whose events are named by the ids of the heroes that they change. */
#include "node/history/event_cursor.h"
#include "node/history/locate.h"
#include "node/store/store.h"
#include "tests/support/batches.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { EVENTS_MAX = 4, CHANGES_MAX = 2, LAST = 4 };

/* The reader is the store's, except that it lacks the records in `missing` and has the base `base`. */
struct fixture {
    struct gs_history_reader *reader;
    struct gs_store *store;
    const struct gs_history_methods *real;
    struct gs_history_methods methods;
    uint32_t missing; /* one bit for each position */
    struct gs_base base;
    struct test_author author;
    struct gs_aggregate *heroes[26];
    struct gs_past past;
    struct gs_problem problem;
    struct gs_event_cursor cursor;
    struct gs_buffer text;
};

static struct fixture the;

static struct gs_slice text_of(const char *text) {
    return gs_slice_make(text, strlen(text));
}

static int read_record(struct gs_history_reader *reader, uint64_t position, struct gs_buffer *out) {
    return (the.missing >> position & 1) != 0 ? GS_ENOTFOUND : the.real->record(reader, position, out);
}

static int read_origin_record(struct gs_history_reader *reader, const gs_origin *origin, uint64_t seq,
                              struct gs_buffer *out, uint64_t *ret_position) {
    int error = the.real->origin_record(reader, origin, seq, out, ret_position);
    while (error == 0 && (the.missing >> *ret_position & 1) != 0) {
        out->length = 0;
        error = the.real->origin_record(reader, origin, ++seq, out, ret_position);
    }
    return error;
}

static int read_base(struct gs_history_reader *reader, struct gs_base *ret_base) {
    (void)reader;
    gs_base_copy(ret_base, &the.base);
    return 0;
}

/* Appends one record. Each word is an event, and each of its letters a hero that it changes. */
static void append(const char *words) {
    static const struct gs_slice field = {(const uint8_t *)"xp", 2};
    const struct gs_op op = {.kind = GS_OP_INCREMENT, .path = {.depth = 1, .names = &field}, .value = text_of("\x01")};
    struct gs_event events[EVENTS_MAX];
    struct gs_event_change changes[EVENTS_MAX][CHANGES_MAX];
    struct gs_arena arena = {0};
    struct gs_buffer record = {0};
    uint32_t count = 0;
    for (const char *at = words; *at != '\0'; at += *at == ' ', count++) {
        struct gs_stamp stamp = {
            .origin = the.author.origin, .seq = the.author.next_seq + count, .clock = the.author.clock + count + 1};
        struct gs_event *event = &events[count];
        *event = (struct gs_event){.seq = stamp.seq,
                                   .clock = stamp.clock,
                                   .event_type = text_of("won"),
                                   .actor = text_of("ada"),
                                   .changes = changes[count]};
        for (; *at != '\0' && *at != ' '; at++) {
            struct gs_event_change *change = &changes[count][event->change_count++];
            struct gs_aggregate **hero = &the.heroes[*at - 'a'];
            *hero = *hero != NULL ? *hero : gs_aggregate_new(NULL);
            *change = (struct gs_event_change){.aggregate_type = text_of("hero"), .aggregate_id = gs_slice_make(at, 1)};
            TEST_REQUIRE(gs_aggregate_prepare(*hero, &op, 1, &stamp, "", &arena, &change->delta, NULL) == 0);
            TEST_REQUIRE(gs_aggregate_apply(*hero, &change->delta) == 0);
            stamp.first_index++;
        }
    }
    test_author_seal(&the.author, events, count, NULL, 0, &record);
    TEST_REQUIRE(the.store->methods->append(the.store, gs_slice_make(record.bytes, record.length), 1) == 0);
    gs_buffer_close(&record);
    gs_arena_close(&arena);
}

/* Of two shards, "a" and "c" belong to one, and "d" and "e" to the other. */
static int setup(void **state) {
    (void)state;
    the = (struct fixture){0};
    TEST_REQUIRE(gs_store_open("memory:", &the.store, &the.problem) == 0);
    test_author_init(&the.author, 1);
    append("a e ae"); /* the events 1 to 3 */
    append("ea");
    append("c a"); /* 5 and 6 */
    append("d a");
    for (bool more = true; more;) {
        TEST_REQUIRE(the.store->methods->project(the.store, 1000, &more) == 0);
    }
    TEST_REQUIRE(the.store->methods->open_history(the.store, &the.reader) == 0);
    the.real = the.reader->methods;
    the.methods = *the.real;
    the.methods.record = read_record;
    the.methods.origin_record = read_origin_record;
    the.methods.base = read_base;
    the.reader->methods = &the.methods;
    the.reader->erased = gs_erased_new();
    the.past.reader = the.reader;
    the.cursor = (struct gs_event_cursor){.past = &the.past, .problem = &the.problem};
    return the.real->begin(the.reader);
}

static int teardown(void **state) {
    (void)state;
    gs_event_cursor_close(&the.cursor);
    gs_erased_free(the.reader->erased);
    the.real->end(the.reader);
    the.real->close(the.reader);
    the.store->methods->close(the.store);
    for (size_t i = 0; i < sizeof the.heroes / sizeof the.heroes[0]; i++) {
        gs_aggregate_free(the.heroes[i]);
    }
    gs_base_close(&the.base);
    gs_buffer_close(&the.text);
    return 0;
}

static int note_skipped(void *context, const struct gs_event_cursor *cursor) {
    gs_buffer_printf(context, "(%u) ", (unsigned)cursor->event->seq);
    return 0;
}

/* Scans the whole log, and lists the sequence numbers, with those of skipped events in parentheses. */
static void expect_scan(struct gs_event_scan scan, const char *expected, int expected_result) {
    uint64_t position = scan.is_descending ? LAST + 1 : 1;
    uint64_t number = scan.is_descending ? UINT64_MAX : 0;
    int result = 0;
    scan.last = scan.is_descending ? 1 : LAST;
    scan.skip = note_skipped;
    scan.context = &the.text;
    the.text.length = 0;
    while ((result = gs_event_cursor_next(&the.cursor, &scan, &position, &number)) > 0) {
        gs_buffer_printf(&the.text, "%u ", (unsigned)the.cursor.event->seq);
    }
    gs_buffer_byte(&the.text, '\0');
    assert_string_equal((const char *)the.text.bytes, expected);
    assert_int_equal(result, expected_result);
}

static bool is_even(const void *context, const struct gs_event_cursor *cursor) {
    (void)context;
    return cursor->event->seq % 2 == 0;
}

static void test_scans_in_both_directions(void **state) {
    (void)state;
    expect_scan((struct gs_event_scan){0}, "1 2 3 4 5 6 7 8 ", 0);
    expect_scan((struct gs_event_scan){.is_descending = true}, "8 7 6 5 4 3 2 1 ", 0);
    expect_scan((struct gs_event_scan){.wants = is_even}, "(1) 2 (3) 4 (5) 6 (7) 8 ", 0);
    expect_scan((struct gs_event_scan){.wants = is_even, .is_descending = true}, "8 (7) 6 (5) 4 (3) 2 (1) ", 0);
}

static void test_visits_the_versions_of_an_aggregate(void **state) {
    static const uint64_t seqs[] = {0, 1, 3, 4, 6, 8};
    const struct gs_slice type = text_of("hero");
    (void)state;
    for (uint32_t run = 0; run < 12; run++) {
        const struct gs_history_range range = {.first = 1, .last = UINT64_MAX, .descending = run % 2 != 0};
        struct gs_versions versions;
        uint64_t count = 0;
        int error = 0;
        the.past.defers_versions = run % 3 == 0;
        gs_versions_begin(&versions, the.reader, type, text_of("a"), range, 1 + (run / 2));
        for (const struct gs_history_entry *entry; (entry = gs_versions_next(&versions, &error)) != NULL;) {
            uint64_t version = 0;
            assert_int_equal(entry->version, range.descending ? 5 - count++ : ++count);
            assert_int_equal(gs_event_cursor_visit(&the.cursor, type, text_of("a"), entry), 0);
            assert_int_equal(the.cursor.event->seq, seqs[entry->version]);
            assert_int_equal(gs_event_cursor_version(&the.cursor, the.cursor.change, &version, NULL), 0);
            assert_int_equal(version, entry->version);
            assert_int_equal(
                gs_locate_before(the.reader, type, text_of("a"), entry->position, entry->event, 5, &version), 0);
            assert_int_equal(version, entry->version - 1);
        }
        assert_int_equal(error, 0);
        assert_int_equal(count, 5);
    }
}

static void test_reports_an_index_that_contradicts_the_log(void **state) {
    const struct gs_history_entry of_e = {.position = 1, .event = 1};
    (void)state;
    assert_int_equal(gs_event_cursor_visit(&the.cursor, text_of("hero"), text_of("a"), &of_e), GS_ECORRUPT);
    assert_null(the.cursor.event);
    assert_int_equal(gs_event_cursor_seek(&the.cursor, 2, 1), GS_ECORRUPT);
    assert_string_equal(the.problem.detail, "the index does not match log record 2");
}

static void test_ownership(void **state) {
    (void)state;
    the.past.shard = (struct gs_shard){.index = gs_shard_of(text_of("a"), 2), .count = 2};
    expect_scan((struct gs_event_scan){0}, "1 (2) 3 (4) 5 6 (7) 8 ", 0);
    expect_scan((struct gs_event_scan){.includes_shared = true}, "1 2 3 4 5 6 7 8 ", 0);
    assert_int_equal(gs_event_cursor_find(&the.cursor, &the.author.origin, 4), 0);
    assert_false(gs_event_cursor_is_owned(&the.cursor));
    assert_true(gs_event_cursor_has_foreign(&the.cursor));
    assert_false(gs_event_cursor_owns(&the.cursor, &the.cursor.event->changes[0]));
    assert_true(gs_event_cursor_owns(&the.cursor, &the.cursor.event->changes[1]));
    the.past.shard.index = 1 - the.past.shard.index;
    expect_scan((struct gs_event_scan){0}, "(1) 2 (3) 4 (5) (6) 7 (8) ", 0);
}

static void test_erasure_reaches_loaded_records(void **state) {
    struct gs_past_records *cache = calloc(1, sizeof *cache);
    struct gs_event_cursor cached = {.past = &the.past, .cache = cache};
    struct gs_event_cursor *cursors[] = {&the.cursor, &cached};
    const struct gs_slice name = text_of("hero/e");
    (void)state;
    for (int i = 0; i < 4; i++) {
        struct gs_event_cursor *cursor = cursors[i % 2];
        const bool is_erased = i >= 2;
        if (i == 2) {
            gs_erased_add(the.reader->erased, &name, 1, false);
            const struct gs_actor_id ada = gs_actor_id(text_of("ada"));
            gs_erased_add_subject(the.reader->erased, gs_actor_id_text(&ada), UINT64_MAX);
        }
        assert_int_equal(gs_event_cursor_seek(cursor, 1, 2), 0);
        assert_int_equal(cursor->event->changes[0].delta.count, 1);
        assert_int_equal(cursor->event->changes[1].delta.count, is_erased ? 0 : 1);
        assert_int_equal(cursor->event->changes[1].delta.erases, is_erased);
        assert_true(gs_slice_is(cursor->event->actor, is_erased ? GS_ERASED_ACTOR : "ada"));
    }
    the.past.keeps_actors = true;
    assert_int_equal(gs_event_cursor_find(&the.cursor, &the.author.origin, 4), 0);
    assert_true(the.cursor.event->changes[0].delta.erases);
    assert_true(gs_slice_is(the.cursor.event->actor, "ada"));
    assert_true(gs_slice_is(gs_event_cursor_actor(&the.cursor), GS_ERASED_ACTOR));
    gs_event_cursor_close(&cached);
    gs_past_records_close(cache);
    free(cache);
}

static void test_retention(void **state) {
    (void)state;
    the.missing = 1U << 1 | 1U << 3;
    the.base.position = 3;
    assert_int_equal(gs_base_raise_floor(&the.base, "chat", 3), 0);
    expect_scan((struct gs_event_scan){0}, "4 7 8 ", 0);
    expect_scan((struct gs_event_scan){.is_descending = true}, "8 7 4 ", 0);
    expect_scan((struct gs_event_scan){.type = text_of("hero")}, "4 7 8 ", 0);
    expect_scan((struct gs_event_scan){.type = text_of("chat")}, "", GS_EGONE);
    assert_int_equal(gs_event_cursor_seek(&the.cursor, 3, 0), GS_ENOTFOUND);
    assert_int_equal(gs_event_cursor_find(&the.cursor, &the.author.origin, 7), 0);
    assert_int_equal(gs_event_cursor_find(&the.cursor, &the.author.origin, 6), GS_ENOTFOUND);
    assert_null(the.cursor.event);
    assert_int_equal(gs_event_cursor_find(&the.cursor, &the.author.origin, 9), GS_ENOTFOUND);
}

static void test_a_gap_after_the_base_is_damage(void **state) {
    (void)state;
    the.missing = 1U << 1 | 1U << 3;
    the.base.position = 2;
    expect_scan((struct gs_event_scan){0}, "4 ", GS_ECORRUPT);
    assert_string_equal(the.problem.detail, "log record 3 is damaged");
    expect_scan((struct gs_event_scan){.is_descending = true}, "8 7 ", GS_ECORRUPT);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_scans_in_both_directions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_visits_the_versions_of_an_aggregate, setup, teardown),
        cmocka_unit_test_setup_teardown(test_reports_an_index_that_contradicts_the_log, setup, teardown),
        cmocka_unit_test_setup_teardown(test_ownership, setup, teardown),
        cmocka_unit_test_setup_teardown(test_erasure_reaches_loaded_records, setup, teardown),
        cmocka_unit_test_setup_teardown(test_retention, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_gap_after_the_base_is_damage, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
