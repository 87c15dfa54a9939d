/* The index of subjects in the SQLite audit log. The tests drive the engine without the log's thread, so they decide
 * when it indexes. Gaps between the entries' numbers spread a few entries over many groups and segments. */
#include "node/base/id_subjects.h"
#include "node/model/actor.h"
#include "node/store/audit/engine.h"
#include "store_fixture.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define RARE "player:rare"
#define RARE_ID "player:pl_50270c12c086cb3616ad7f7b98199589"

enum { BLOCK = 1024, GROUP = 64 * BLOCK, ENTRIES = 1500 };

struct entry {
    uint64_t number; /* also its time */
    const char *subject;
    bool is_sum;
};

struct log {
    struct store_fixture *store;
    struct gs_audit_engine *engine;
    struct gs_buffer page;
    uint64_t next;
};

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static void reopen(struct log *log) {
    struct gs_problem problem = {0};
    if (log->engine != NULL) {
        log->engine->methods->close(log->engine);
    }
    log->store = log->store != NULL ? log->store : store_fixture_new("sqlite");
    TEST_REQUIRE(gs_audit_sqlite_open(NULL, log->store->directory, &log->engine, &problem) == 0);
}

static void close_log(struct log *log) {
    log->engine->methods->close(log->engine);
    gs_buffer_close(&log->page);
    store_fixture_free(log->store);
}

/* Returns the first column of the statement's first row, or 0. */
static int64_t run_sql(const struct log *log, const char *sql) {
    char path[256];
    sqlite3 *db = NULL;
    sqlite3_stmt *statement = NULL;
    (void)snprintf(path, sizeof path, "%s/audit.db", log->store->directory);
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &statement, NULL), SQLITE_OK);
    const int64_t number = sqlite3_step(statement) == SQLITE_ROW ? sqlite3_column_int64(statement, 0) : 0;
    assert_int_equal(sqlite3_finalize(statement), SQLITE_OK);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
    return number;
}

static void add(struct log *log, struct entry entry) {
    const struct gs_audit_row row = {.number = entry.number,
                                     .summed = entry.is_sum,
                                     .last_ms = entry.number,
                                     .count = 1,
                                     .kept = {.kind = entry.is_sum ? GS_AUDIT_READ : GS_AUDIT_WRITE,
                                              .time_ms = entry.number,
                                              .status = (int)entry.number, /* keeps sums apart */
                                              .subject = text(entry.subject)}};
    assert_int_equal(log->engine->methods->write(log->engine, &row, 0), 0);
}

static void index_all(struct log *log) {
    while (log->engine->methods->tend(log->engine)) {
    }
}

static void trim(struct log *log, uint64_t before_ms) {
    int result = 1;
    while (result == 1) {
        result = log->engine->methods->trim(log->engine, before_ms);
    }
    assert_int_equal(result, 0);
}

/* Reads one page, and returns the number of its entries. */
static uint32_t ask(struct log *log, const char *subject, uint64_t before, uint32_t limit) {
    const struct gs_audit_query query = {
        .subject = text(subject), .kind = -1, .until_ms = UINT64_MAX, .before = before, .limit = limit};
    uint32_t count = 0;
    log->page.length = 0;
    assert_int_equal(log->engine->methods->query(log->engine, &query, &log->page, &log->next), 0);
    gs_buffer_byte(&log->page, 0);
    for (const char *at = (const char *)log->page.bytes; (at = strstr(at, "{\"number\":")) != NULL; at++) {
        count++;
    }
    return count;
}

/* The pages of a search have exactly the matching entries, newest first. */
static void check_search(struct log *log, const struct entry *entries, int count, const char *name, uint32_t limit) {
    int left = count;
    log->next = 0;
    do {
        (void)ask(log, name, log->next, limit);
        for (const char *at = (const char *)log->page.bytes; (at = strstr(at, "{\"number\":")) != NULL; at++) {
            do {
                TEST_REQUIRE(left > 0);
            } while (!gs_actor_has_name(text(entries[--left].subject), text(name)));
            assert_int_equal(strtoull(at + strlen("{\"number\":"), NULL, 10), entries[left].number);
        }
    } while (log->next != 0);
    while (left > 0) {
        assert_false(gs_actor_has_name(text(entries[--left].subject), text(name)));
    }
}

static void check_searches(struct log *log, const struct entry *entries, int count) {
    static const char *const names[] = {RARE, RARE_ID, "server", "admin", "player:ada", "player:nobody"};
    for (uint32_t i = 0; i < 2 * sizeof names / sizeof names[0]; i++) {
        gs_id_subjects_trust(i % 2 == 1);
        check_search(log, entries, count, names[i / 2], i % 2 == 1 ? 7 : 1000);
    }
    gs_id_subjects_trust(false);
}

static struct entry draw_entry(struct random *random, uint64_t previous) {
    static const char *const rare[] = {RARE, RARE_ID, "admin", ""};
    static const uint32_t gaps[] = {1, 1, BLOCK, BLOCK, 4 * BLOCK, GROUP};
    const uint32_t gap = random_below(random, 200) == 0 ? 40 * GROUP : gaps[random_below(random, 6)];
    const char *common = random_below(random, 2) == 0 ? "server" : "player:ada";
    return (struct entry){.number = previous + 1 + random_below(random, gap),
                          .subject = random_below(random, 20) == 0 ? rare[random_below(random, 4)] : common,
                          .is_sum = random_below(random, 4) == 0};
}

static void test_searches_equal_a_scan(void **state) {
    static struct entry entries[ENTRIES];
    struct random random = {.state = 1};
    struct log log = {0};
    (void)state;
    reopen(&log);
    for (int i = 0; i < ENTRIES; i++) {
        entries[i] = draw_entry(&random, i > 0 ? entries[i - 1].number : 0);
        add(&log, entries[i]);
        if (i < ENTRIES * 2 / 3) {
            index_all(&log);
        }
    }
    check_searches(&log, entries, ENTRIES);
    reopen(&log);
    index_all(&log);
    check_searches(&log, entries, ENTRIES);

    const int oldest = ENTRIES / 3;
    trim(&log, entries[oldest].number);
    check_searches(&log, entries + oldest, ENTRIES - oldest);
    assert_int_equal(run_sql(&log, "SELECT min(group_number) FROM audit_subjects"), entries[oldest].number / GROUP);

    /* A restore empties the log, and writes other entries with earlier numbers. */
    trim(&log, INT64_MAX);
    assert_int_equal(run_sql(&log, "SELECT count(*) FROM audit_subjects"), 0);
    for (int i = 0; i < oldest; i++) {
        entries[i] = draw_entry(&random, i > 0 ? entries[i - 1].number : 0);
        add(&log, entries[i]);
    }
    index_all(&log);
    check_searches(&log, entries, oldest);
    close_log(&log);
}

/* Release 0.5 put no player ids into its block summaries, so each such block may match a search by id. */
static void test_player_id_in_blocks_without_ids(void **state) {
    struct log log = {0};
    (void)state;
    reopen(&log);
    add(&log, (struct entry){1, RARE, false});
    add(&log, (struct entry){2, RARE, true});
    for (uint64_t block = 0; block < 200; block++) {
        add(&log, (struct entry){(block + 1) * BLOCK - 1, "player:ada", false});
    }
    assert_int_equal(ask(&log, RARE_ID, 0, 10), 2);
    assert_int_equal(log.next, 0);

    /* Release 0.5 could continue the last block. */
    add(&log, (struct entry){UINT64_C(200) * BLOCK, RARE, false});
    (void)run_sql(&log, "UPDATE audit_blocks SET names = zeroblob(length(names)) WHERE number = 200");
    reopen(&log);
    assert_int_equal(ask(&log, RARE_ID, 0, 10), 3);

    (void)run_sql(&log, "UPDATE audit_blocks SET kinds = kinds & 15, names = zeroblob(length(names))");
    assert_int_equal(ask(&log, RARE_ID, 0, 10), 1);
    assert_int_not_equal(log.next, 0);
    assert_int_equal(ask(&log, RARE_ID, log.next, 10), 2);
    assert_int_equal(log.next, 0);

    index_all(&log);
    assert_int_equal(ask(&log, RARE_ID, 0, 10), 3);
    assert_int_equal(log.next, 0);
    close_log(&log);
}

/* Every summary matches here, and the packs of other subjects are unreadable. */
static void test_search_skips_other_blocks(void **state) {
    struct log log = {0};
    (void)state;
    reopen(&log);
    for (uint64_t block = 0; block <= 128; block++) {
        add(&log, (struct entry){block * BLOCK + 1, block % 64 == 0 ? RARE : "server", false});
    }
    index_all(&log);
    (void)run_sql(&log, "UPDATE audit_blocks SET names = x''");
    (void)run_sql(&log, "UPDATE audit_packs SET entries = x'ff' WHERE first % 65536 != 1");
    assert_int_equal(ask(&log, RARE, 0, 10), 3);
    assert_int_equal(ask(&log, RARE_ID, 0, 10), 3);
    close_log(&log);
}

static void test_damaged_pack_is_not_hidden(void **state) {
    const struct gs_audit_query query = {.subject = text(RARE), .kind = -1, .until_ms = UINT64_MAX, .limit = 10};
    struct log log = {0};
    (void)state;
    reopen(&log);
    add(&log, (struct entry){1, RARE, false});
    add(&log, (struct entry){GROUP, "server", false});
    (void)run_sql(&log, "UPDATE audit_packs SET entries = x'ff' WHERE first = 1");
    index_all(&log);
    assert_int_equal(log.engine->methods->query(log.engine, &query, &log.page, &log.next), GS_EIO);
    close_log(&log);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_searches_equal_a_scan),
        cmocka_unit_test(test_player_id_in_blocks_without_ids),
        cmocka_unit_test(test_search_skips_other_blocks),
        cmocka_unit_test(test_damaged_pack_is_not_hidden),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
