/* The finder against a look at every record: nothing that is wanted is passed over, and what it leads to has the names;
 * also where records are gone, the log is another one, or the database is damaged. */
#include "node/store/finder/finder.h"
#include "tests/support/batches.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

enum { RECORDS = 3000, POSITIONS = 50000, EVENTS = 3, NAMES = 6, DAY = 1440, MINUTE_MS = 60000 };

#define START_MS UINT64_C(1767225600000)

/* What one event is: numbers of names; `aggregate` NAMES: an acknowledgement. */
struct event {
    uint32_t actor, type, aggregate;
    uint64_t ms;
};

/* A log that is read by what a finder asks for. */
struct log {
    struct gs_history_reader base;
    struct random random;
    struct test_author authors[2];           /* the second one's events come a day late */
    struct gs_buffer records[POSITIONS + 1]; /* by position; empty: gone */
    struct event events[POSITIONS + 1][EVENTS];
    uint64_t last, indexed;
    uint64_t unseen; /* the newest records, which the reader's transaction lacks */
    uint64_t reads;
};

static int extent(struct gs_history_reader *reader, uint64_t *ret_last, uint64_t *ret_indexed) {
    const struct log *log = (const struct log *)reader;
    *ret_last = log->last - log->unseen;
    *ret_indexed = log->indexed - log->unseen;
    return 0;
}

static int record(struct gs_history_reader *reader, uint64_t position, struct gs_buffer *ret_record) {
    struct log *log = (struct log *)reader;
    assert_true(position > 0 && position <= log->last - log->unseen);
    log->reads++;
    gs_buffer_append(ret_record, log->records[position].bytes, log->records[position].length);
    return log->records[position].length > 0 ? 0 : GS_ENOTFOUND;
}

static int begin(struct gs_history_reader *reader) {
    ((struct log *)reader)->unseen = 0;
    return 0;
}

static void end(struct gs_history_reader *reader) {
    (void)reader;
}

/* Any record may have been removed by retention. */
static int base(struct gs_history_reader *reader, struct gs_base *ret_base) {
    ret_base->position = ((const struct log *)reader)->last;
    return 0;
}

static const struct gs_history_methods methods = {
    .begin = begin, .end = end, .extent = extent, .base = base, .record = record};

static struct gs_slice name(const char *kind, uint32_t number, char buffer[16]) {
    return gs_slice_make(buffer, (size_t)snprintf(buffer, 16, "%s%u", kind, (unsigned)number));
}

/* The last names are rare. */
static uint32_t draw_name(struct log *log) {
    uint32_t drawn = random_below(&log->random, 1000);
    return drawn < 3 ? NAMES - 1 : drawn % (NAMES - 1);
}

static void append(struct log *log) {
    struct gs_event events[EVENTS] = {0};
    struct gs_event_change changes[EVENTS] = {0};
    char names[EVENTS][3][16];
    uint64_t position = ++log->last;
    bool late = position > DAY && random_below(&log->random, 400) == 0;
    struct test_author *author = &log->authors[late ? 1 : 0];
    bool quiet = random_below(&log->random, 5) == 0;
    uint64_t ms = START_MS + position * MINUTE_MS - (late ? DAY * MINUTE_MS : 0);
    for (uint32_t i = 0; i < EVENTS; i++) {
        struct event *event = &log->events[position][i];
        *event =
            (struct event){draw_name(log), quiet ? NAMES + 1 : draw_name(log), quiet ? NAMES : draw_name(log), ms + i};
        changes[i] = (struct gs_event_change){.aggregate_type = name("t", event->aggregate, names[i][0]),
                                              .aggregate_id = gs_slice_make("a", 1)};
        events[i] =
            (struct gs_event){.seq = author->next_seq + i,
                              .clock = gs_hlc_from_ms(event->ms),
                              .event_type = quiet ? gs_slice_make(GS_ACK_EVENT_TYPE, sizeof GS_ACK_EVENT_TYPE - 1)
                                                  : name("e", event->type, names[i][1]),
                              .actor = name("who", event->actor, names[i][2]),
                              .change_count = event->aggregate < NAMES ? 1 : 0,
                              .changes = &changes[i]};
        changes[i].delta = (struct gs_delta){
            .origin = author->origin, .seq = events[i].seq, .previous = events[i].seq - 1, .clock = events[i].clock};
    }
    test_author_seal(author, events, EVENTS, NULL, 0, &log->records[position]);
    log->indexed = log->last;
}

static struct log *log_new(uint64_t seed, uint32_t records) {
    struct log *log = calloc(1, sizeof *log);
    if (log == NULL) {
        exit(1);
    }
    log->base.methods = &methods;
    log->random.state = seed;
    test_author_init(&log->authors[0], (uint32_t)(2 * seed));
    test_author_init(&log->authors[1], (uint32_t)(2 * seed + 1));
    while (log->last < records) {
        append(log);
    }
    return log;
}

static void log_free(struct log *log) {
    for (uint32_t i = 0; i <= POSITIONS; i++) {
        gs_buffer_close(&log->records[i]);
    }
    free(log);
}

static void follow(struct gs_finder *finder, struct log *log) {
    uint64_t left = 1;
    while (left > 0) {
        assert_int_equal(gs_finder_follow(finder, &log->base, &left), 0);
    }
}

/* Numbers of names; NAMES: any. */
struct question {
    uint32_t actor, type, aggregate;
    uint64_t from_ms, to_ms;
};

static bool is_wanted(const struct question *question, const struct event *event) {
    return (question->actor == NAMES || question->actor == event->actor) &&
           (question->type == NAMES || question->type == event->type) && event->aggregate < NAMES &&
           (question->aggregate == NAMES || question->aggregate == event->aggregate) &&
           event->ms >= question->from_ms && event->ms <= question->to_ms;
}

static bool has_wanted(const struct log *log, const struct question *question, uint64_t position) {
    bool has = false;
    for (uint32_t i = 0; i < EVENTS; i++) {
        has = has || is_wanted(question, &log->events[position][i]);
    }
    return has && log->records[position].length > 0;
}

static bool has_names(const struct log *log, const struct question *question, uint64_t position) {
    bool actor = question->actor == NAMES;
    bool type = question->type == NAMES;
    bool names = question->actor < NAMES || question->type < NAMES;
    bool aggregate = question->aggregate == NAMES && names;
    for (uint32_t i = 0; i < EVENTS; i++) {
        const struct event *event = &log->events[position][i];
        actor = actor || event->actor == question->actor;
        type = type || event->type == question->type;
        aggregate = aggregate ||
                    (question->aggregate == NAMES ? event->aggregate < NAMES : event->aggregate == question->aggregate);
    }
    return actor && type && aggregate;
}

/* Returns how many records it led to. */
static uint32_t ask(struct gs_finder *finder, const struct log *log, const struct question *question, bool back) {
    char names[3][16];
    const struct gs_slice any = {0};
    const struct gs_finder_question asked = {
        .actor = question->actor < NAMES ? name("who", question->actor, names[0]) : any,
        .event_type = question->type < NAMES ? name("e", question->type, names[1]) : any,
        .aggregate_type = question->aggregate < NAMES ? name("t", question->aggregate, names[2]) : any,
        .from_ms = question->from_ms,
        .to_ms = question->to_ms};
    uint64_t position = back ? UINT64_MAX : 1;
    uint64_t expected = back ? log->last : 1;
    const uint64_t step = back ? UINT64_MAX : 1; /* one back, or on */
    uint32_t count = 0;
    int error = 0;
    while ((error = gs_finder_next(finder, &asked, position, back, &position)) == 0) {
        assert_true(position > 0 && position <= log->last && has_names(log, question, position));
        for (; expected != position; expected += step) {
            assert_false(has_wanted(log, question, expected));
        }
        expected = position += step;
        count++;
    }
    assert_int_equal(error, GS_ENOTFOUND);
    for (; expected > 0 && expected <= log->last; expected += step) {
        assert_false(has_wanted(log, question, expected));
    }
    return count;
}

static void ask_many(struct gs_finder *finder, struct log *log, int questions) {
    for (int i = 0; i < questions; i++) {
        struct question question = {NAMES, NAMES, NAMES, 0, UINT64_MAX};
        question.actor = random_below(&log->random, 2) == 0 ? draw_name(log) : NAMES;
        question.type = random_below(&log->random, 2) == 0 ? draw_name(log) : NAMES;
        question.aggregate = random_below(&log->random, 3) == 0 ? NAMES - 1 : NAMES;
        if (random_below(&log->random, 2) == 0) {
            question.from_ms = START_MS + (uint64_t)random_below(&log->random, RECORDS) * MINUTE_MS;
            question.to_ms = question.from_ms + (uint64_t)random_below(&log->random, 300) * MINUTE_MS;
        }
        (void)ask(finder, log, &question, random_below(&log->random, 2) == 0);
    }
}

static struct gs_finder *open_finder(const char *directory) {
    struct gs_finder *finder = NULL;
    struct gs_problem problem;
    assert_int_equal(gs_finder_open(directory, &finder, &problem), 0);
    return finder;
}

static void test_questions(void **state) {
    (void)state;
    struct log *log = log_new(1, 100);
    struct gs_finder *finder = open_finder(NULL);
    while (log->last < RECORDS) {
        for (uint32_t i = random_below(&log->random, 900); i > 0 && log->last < RECORDS; i--) {
            append(log);
        }
        follow(finder, log);
        ask_many(finder, log, 40);
    }
    gs_finder_close(finder);
    log_free(log);
}

/* It jumps: who is rare, or asks for a short time, does not pay for the rest. */
static void test_costs_what_is_found(void **state) {
    (void)state;
    struct log *log = log_new(2, RECORDS);
    struct gs_finder *finder = open_finder(NULL);
    follow(finder, log);
    const struct question rare = {NAMES - 1, NAMES - 1, NAMES, 0, UINT64_MAX};
    const uint64_t last = START_MS + RECORDS * (uint64_t)MINUTE_MS;
    const struct question hour = {NAMES, NAMES, NAMES, last - 60 * (uint64_t)MINUTE_MS, last};
    assert_true(ask(finder, log, &rare, true) < 10);
    assert_true(ask(finder, log, &hour, true) <= 2 * GS_FINDER_BLOCK);
    gs_finder_close(finder);
    log_free(log);
}

static void test_log_loses_its_beginning(void **state) {
    (void)state;
    struct log *log = log_new(3, 1000);
    struct gs_finder *finder = open_finder(NULL);
    uint64_t left = 0;
    follow(finder, log);
    const struct question all = {NAMES, NAMES, NAMES, 0, UINT64_MAX};
    uint32_t first = 702;
    while (!has_wanted(log, &all, first)) { /* the first one that is left is missed if it is forgotten */
        first += 2;
    }
    for (uint32_t i = 1; i < first; i++) {
        gs_buffer_close(&log->records[i]);
    }
    for (int i = 0; i < 600; i++) {
        assert_int_equal(gs_finder_follow(finder, &log->base, &left), 0);
    }
    ask_many(finder, log, 100);
    const struct question any = {0, NAMES, NAMES, 0, UINT64_MAX};
    assert_true(ask(finder, log, &any, false) <= 299);
    gs_finder_close(finder);
    log_free(log);
}

/* What a fork's end or an empty start leaves is another log, of which nothing is known. */
static void test_another_log(void **state) {
    (void)state;
    char directory[] = "/tmp/gs-finder-XXXXXX";
    char path[64];
    TEST_REQUIRE(mkdtemp(directory) != NULL);
    for (uint64_t seed = 4; seed < 8; seed++) {
        struct log *log = log_new(seed, seed % 2 == 0 ? 900 : 400);
        struct gs_finder *finder = open_finder(directory);
        follow(finder, log);
        ask_many(finder, log, 50);
        gs_finder_close(finder);
        finder = open_finder(directory); /* as it was */
        ask_many(finder, log, 50);
        gs_finder_close(finder);
        log_free(log);
    }
    (void)snprintf(path, sizeof path, "%s/finder.db", directory);
    FILE *file = fopen(path, "w");
    TEST_REQUIRE(file != NULL && fputs("no database", file) >= 0 && fclose(file) == 0);
    struct log *log = log_new(9, 100);
    struct gs_finder *finder = open_finder(directory);
    follow(finder, log);
    ask_many(finder, log, 50);
    gs_finder_close(finder);
    log_free(log);
    TEST_REQUIRE(unlink(path) == 0 && rmdir(directory) == 0);
}

/* The first byte of a page is its type. A search between the damage and the rebuild must not report "no events". */
static void test_any_damaged_page_is_rebuilt(void **state) {
    (void)state;
    char directory[] = "/tmp/gs-finder-XXXXXX";
    char path[64];
    TEST_REQUIRE(mkdtemp(directory) != NULL);
    (void)snprintf(path, sizeof path, "%s/finder.db", directory);
    struct log *log = log_new(21, 300);
    const struct gs_finder_question rare = {.actor = gs_slice_make("who4", 4), .to_ms = UINT64_MAX};
    uint32_t rebuilds = 0;
    for (long page = 0; page < 8; page++) {
        struct gs_finder *finder = open_finder(directory);
        uint64_t position = 0;
        follow(finder, log);
        gs_finder_close(finder);
        FILE *file = fopen(path, "r+");
        TEST_REQUIRE(file != NULL && fseek(file, page * 4096, SEEK_SET) == 0 && fputc(0xff, file) >= 0 &&
                     fclose(file) == 0);
        finder = open_finder(directory);
        int error = 0;
        while (error == 0) {
            error = gs_finder_next(finder, &rare, position + 1, false, &position);
        }
        assert_int_equal(error, gs_finder_is_rebuilding(finder) ? GS_EINDEXING : GS_ENOTFOUND);
        rebuilds += error == GS_EINDEXING ? 1 : 0;
        append(log);
        follow(finder, log);
        assert_false(gs_finder_is_rebuilding(finder));
        ask_many(finder, log, 10);
        gs_finder_close(finder);
        TEST_REQUIRE(unlink(path) == 0);
    }
    assert_true(rebuilds >= 5);
    log_free(log);
    TEST_REQUIRE(rmdir(directory) == 0);
}

/* The gaps make the log long enough for rows to be moved out of `recent`. */
static void test_a_rewind_reads_only_the_new_records(void **state) {
    (void)state;
    struct log *log = log_new(13, 1);
    struct gs_finder *finder = open_finder(NULL);
    for (uint64_t stop = 9000; stop < POSITIONS; stop += 9000) {
        while (log->last < stop) {
            log->last += random_below(&log->random, 30);
            append(log);
        }
        follow(finder, log);
        const uint64_t after = stop - 8500 + random_below(&log->random, 100);
        gs_finder_rewind(finder, &log->base, after);
        while (log->last > after) {
            gs_buffer_close(&log->records[log->last--]);
        }
        for (uint32_t i = 0; i < 100; i++) {
            append(log);
        }
        log->reads = 0;
        follow(finder, log);
        assert_in_range(log->reads, 100, 101);
        ask_many(finder, log, 15);
    }
    gs_finder_close(finder);
    log_free(log);
}

/* A request can have begun its transaction before another thread has extended the index. After a crash, the history
 * index can be behind too. */
static void test_an_older_reader_keeps_the_index(void **state) {
    (void)state;
    struct log *log = log_new(12, 300);
    struct gs_finder *finder = open_finder(NULL);
    follow(finder, log);
    log->reads = 0;
    log->unseen = 5;
    follow(finder, log);
    log->indexed -= 5;
    follow(finder, log);
    assert_int_equal(log->reads, 2);
    ask_many(finder, log, 20);
    gs_finder_close(finder);
    log_free(log);
}

/* The earlier formats have no subjects. Here the index has no rows at all, but claims the whole log. */
static void test_an_index_of_another_format_is_rebuilt(void **state) {
    (void)state;
    char directory[] = "/tmp/gs-finder-XXXXXX";
    char path[64];
    char old_path[72];
    TEST_REQUIRE(mkdtemp(directory) != NULL);
    (void)snprintf(path, sizeof path, "%s/finder.db", directory);
    (void)snprintf(old_path, sizeof old_path, "%s.old", path);
    struct log *log = log_new(10, 500);
    const struct gs_finder_question all = {.to_ms = UINT64_MAX};
    const struct gs_actor_id id = gs_actor_id(gs_slice_make("who0", 4));
    struct gs_finder *finder = open_finder(directory);
    follow(finder, log);
    for (int version = 2; version <= 4; version++) {
        char sql[80];
        sqlite3 *db = NULL;
        uint64_t position = 0;
        gs_finder_close(finder);
        (void)snprintf(sql, sizeof sql, "DELETE FROM sightings; DELETE FROM recent; PRAGMA user_version = %d", version);
        TEST_REQUIRE(sqlite3_open(path, &db) == SQLITE_OK && sqlite3_exec(db, sql, NULL, NULL, NULL) == SQLITE_OK);
        TEST_REQUIRE(sqlite3_close(db) == SQLITE_OK && link(path, old_path) == 0);
        finder = open_finder(directory);
        assert_int_equal(access(old_path, F_OK), -1);
        assert_int_equal(gs_finder_next(finder, &all, 1, false, &position), GS_EINDEXING);
        assert_int_equal(gs_finder_next_of_subject(finder, &id, 1, true, &position), GS_ENOTFOUND);
        follow(finder, log);
        assert_int_equal(gs_finder_next_of_subject(finder, &id, 1, true, &position), 0);
        ask_many(finder, log, 50);
    }
    gs_finder_close(finder);
    log_free(log);
    TEST_REQUIRE(unlink(path) == 0 && rmdir(directory) == 0);
}

/* The log is longer than a sweep, so a name has rows in `sightings` and in several generations of `recent`. Most of its
 * records are missing, which saves signatures. The finder restarts after each part. */
static void test_rows_move_out_of_recent(void **state) {
    (void)state;
    char directory[] = "/tmp/gs-finder-XXXXXX";
    char path[64];
    sqlite3 *db = NULL;
    sqlite3_stmt *oldest = NULL;
    TEST_REQUIRE(mkdtemp(directory) != NULL);
    (void)snprintf(path, sizeof path, "%s/finder.db", directory);
    struct log *log = log_new(11, 1);
    for (uint64_t stop = 7000; stop < POSITIONS; stop += 7000) {
        struct gs_finder *finder = open_finder(directory);
        while (log->last < stop) {
            log->last += random_below(&log->random, 60);
            append(log);
        }
        follow(finder, log);
        ask_many(finder, log, 15);
        gs_finder_close(finder);
    }
    TEST_REQUIRE(sqlite3_open(path, &db) == SQLITE_OK);
    TEST_REQUIRE(sqlite3_prepare_v2(db, "SELECT min(position) FROM recent", -1, &oldest, NULL) == SQLITE_OK);
    assert_int_equal(sqlite3_step(oldest), SQLITE_ROW);
    assert_in_range(sqlite3_column_int64(oldest, 0), log->last - 32768 - GS_FINDER_SLICE, log->last - 10000);
    TEST_REQUIRE(sqlite3_finalize(oldest) == SQLITE_OK && sqlite3_close(db) == SQLITE_OK);
    log_free(log);
    TEST_REQUIRE(unlink(path) == 0 && rmdir(directory) == 0);
}

/* Every event has its own actor, so the finder's cache of names overflows in the middle of a record. The event types of
 * a record alternate between its own, which is new, and that of the record before it. */
static void test_more_names_than_the_cache_holds(void **state) {
    enum { COUNT = 20, WIDE = 4000 };
    static struct gs_event events[WIDE];
    static struct gs_event_change changes[WIDE];
    static char names[WIDE][2][16];
    struct log *log = log_new(11, 0);
    struct test_author *author = &log->authors[0];
    (void)state;
    for (uint32_t position = 1; position <= COUNT; position++) {
        for (uint32_t i = 0; i < WIDE; i++) {
            const uint64_t seq = author->next_seq + i;
            const gs_hlc clock = gs_hlc_from_ms(START_MS + seq);
            changes[i] = (struct gs_event_change){
                .aggregate_type = gs_slice_make("t", 1),
                .aggregate_id = gs_slice_make("a", 1),
                .delta = {.origin = author->origin, .seq = seq, .previous = seq - 1, .clock = clock}};
            events[i] = (struct gs_event){.seq = seq,
                                          .clock = clock,
                                          .event_type = name("e", position - i % 2, names[i][0]),
                                          .actor = name("who", position * WIDE + i, names[i][1]),
                                          .change_count = 1,
                                          .changes = &changes[i]};
        }
        test_author_seal(author, events, WIDE, NULL, 0, &log->records[position]);
    }
    log->indexed = log->last = COUNT;
    struct gs_finder *finder = open_finder(NULL);
    follow(finder, log);
    for (uint32_t position = 2; position <= COUNT; position++) {
        const struct gs_finder_question question = {.event_type = name("e", position - 1, names[0][0]),
                                                    .to_ms = UINT64_MAX};
        uint64_t found = 0;
        assert_int_equal(gs_finder_next(finder, &question, position, false, &found), 0);
        assert_int_equal(found, position);
    }
    gs_finder_close(finder);
    log_free(log);
}

static sqlite3 *opened;

static void fail_to_open(sqlite3_context *context, int count, sqlite3_value **values) {
    (void)count, (void)values;
    sqlite3_result_error_code(context, SQLITE_CANTOPEN);
}

static int add_failure(sqlite3 *db, char **message, const sqlite3_api_routines *routines) {
    (void)message, (void)routines;
    opened = db;
    return sqlite3_create_function(db, "fail_to_open", 0, SQLITE_UTF8, NULL, fail_to_open, NULL, NULL);
}

static void test_a_temporary_error_discards_nothing(void **state) {
    static const char trigger[] = "CREATE TEMP TRIGGER fault BEFORE INSERT ON blocks BEGIN SELECT fail_to_open(); END";
    (void)state;
    struct log *log = log_new(22, 100);
    assert_int_equal(sqlite3_auto_extension((void (*)(void))add_failure), SQLITE_OK);
    struct gs_finder *finder = open_finder(NULL);
    sqlite3_reset_auto_extension();
    follow(finder, log);
    assert_int_equal(sqlite3_exec(opened, trigger, NULL, NULL, NULL), SQLITE_OK);
    append(log);
    assert_int_equal(gs_finder_follow(finder, &log->base, &(uint64_t){0}), GS_EIO);
    assert_false(gs_finder_is_rebuilding(finder));
    assert_int_equal(sqlite3_exec(opened, "DROP TRIGGER fault", NULL, NULL, NULL), SQLITE_OK);
    follow(finder, log);
    ask_many(finder, log, 10);
    gs_finder_close(finder);
    log_free(log);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_questions),
        cmocka_unit_test(test_costs_what_is_found),
        cmocka_unit_test(test_log_loses_its_beginning),
        cmocka_unit_test(test_another_log),
        cmocka_unit_test(test_any_damaged_page_is_rebuilt),
        cmocka_unit_test(test_a_rewind_reads_only_the_new_records),
        cmocka_unit_test(test_an_older_reader_keeps_the_index),
        cmocka_unit_test(test_an_index_of_another_format_is_rebuilt),
        cmocka_unit_test(test_rows_move_out_of_recent),
        cmocka_unit_test(test_more_names_than_the_cache_holds),
        cmocka_unit_test(test_a_temporary_error_discards_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
