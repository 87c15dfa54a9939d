/* The audit log, whichever engine keeps it: entries, sums, questions, retention, hostile text. */
#define _GNU_SOURCE /* syscall */
#include "node/base/id_subjects.h"
#include "node/store/audit/engine.h"
#include "store_fixture.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#define MINUTE UINT64_C(60000)
#define T0 UINT64_C(1767225600000) /* 2026-01-01 */

struct log {
    struct store_fixture *store; /* whose engine brings the log */
    char path[128];
    struct gs_audit *audit;
    struct gs_buffer page;
    uint64_t next;
};

static void open_log(struct log *log, const char *engine, uint64_t retention_ms) {
    struct gs_problem problem = {0};
    log->store = log->store != NULL ? log->store : store_fixture_new(engine);
    const char *directory = store_fixture_is_memory(log->store) ? NULL : log->store->directory;
    (void)snprintf(log->path, sizeof log->path, "%s/audit.db", log->store->directory);
    TEST_REQUIRE(gs_audit_open(log->store->url, directory, retention_ms, &log->audit, &problem) == 0);
}

static void close_log(struct log *log) {
    gs_audit_close(log->audit);
    gs_buffer_close(&log->page);
    store_fixture_free(log->store);
}

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static void add(struct log *log, enum gs_audit_kind kind, uint64_t ms, const char *subject, const char *target) {
    gs_audit_add(log->audit, &(struct gs_audit_entry){.kind = kind,
                                                      .time_ms = ms,
                                                      .subject = text(subject),
                                                      .address = text("10.0.0.1"),
                                                      .action = text("PATCH /state/{}/{}"),
                                                      .target = text(target),
                                                      .status = 200,
                                                      .request_id = text("r1")});
}

/* How many entries the page has that the question is answered with. */
static uint32_t ask(struct log *log, struct gs_audit_query query) {
    uint32_t count = 0;
    query.limit = query.limit != 0 ? query.limit : 1000;
    query.until_ms = query.until_ms != 0 ? query.until_ms : UINT64_MAX;
    log->page.length = 0;
    assert_int_equal(gs_audit_query(log->audit, &query, &log->page, &log->next), 0);
    gs_buffer_byte(&log->page, 0);
    for (const char *at = (const char *)log->page.bytes; (at = strstr(at, "{\"number\":")) != NULL; at++) {
        count++;
    }
    return count;
}

static bool shows(const struct log *log, const char *what) {
    return strstr((const char *)log->page.bytes, what) != NULL;
}

static void test_entries(void **state) {
    struct log log = {0};
    open_log(&log, *state, 0);
    for (uint64_t i = 0; i < 10; i++) {
        add(&log, i % 2 == 0 ? GS_AUDIT_WRITE : GS_AUDIT_ADMIN, T0 + i, i < 5 ? "ada" : "bob", i == 3 ? "/x/3" : "/y");
    }
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1}), 10);
    assert_int_equal(log.next, 0);
    assert_true(shows(&log, "\"time\":\"2026-01-01T00:00:00.009Z\",\"lastTime\":\"2026-01-01T00:00:00.009Z\","
                            "\"kind\":\"admin\",\"subject\":\"bob\",\"address\":\"10.0.0.1\","
                            "\"action\":\"PATCH /state/{}/{}\",\"target\":\"/y\",\"status\":200,\"requestId\":\"r1\","
                            "\"count\":1}"));
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = GS_AUDIT_WRITE}), 5);
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = GS_AUDIT_WRITE, .subject = text("ada")}), 3);
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1, .target = text("/x")}), 1);
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1, .since_ms = T0 + 4, .until_ms = T0 + 6}), 3);
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1, .subject = text("\xff\xfe")}), 0);
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1, .limit = 4}), 4);
    assert_true(shows(&log, "00.006Z") && log.next != 0);
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1, .limit = 6, .before = log.next}), 6);
    assert_true(shows(&log, "00.005Z") && shows(&log, "00.000Z") && log.next == 0);
    close_log(&log);
}

static void test_sums(void **state) {
    struct log log = {0};
    open_log(&log, *state, 0);
    for (uint64_t i = 0; i < 3000; i++) {
        add(&log, GS_AUDIT_READ, T0 + i, "ada", "/y");
        add(&log, GS_AUDIT_REFUSAL, T0 + i, "ada", "/y");
    }
    add(&log, GS_AUDIT_READ, T0 + MINUTE, "ada", "/y");
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1}), 3);
    add(&log, GS_AUDIT_READ, T0 + MINUTE - 1, "ada", "/y"); /* to one that is written */
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = GS_AUDIT_READ}), 2);
    assert_true(shows(&log, "\"lastTime\":\"2026-01-01T00:00:59.999Z\"") && shows(&log, "\"count\":3001}"));
    assert_true(!shows(&log, "target") && !shows(&log, "requestId"));
    close_log(&log);
}

enum { READERS = 20000 };

static void add_reads(struct log *log, uint64_t ms, const char *address) {
    for (int i = 0; i < READERS; i++) {
        char subject[16];
        (void)snprintf(subject, sizeof subject, "reader-%d", i);
        gs_audit_add(log->audit, &(struct gs_audit_entry){.kind = GS_AUDIT_READ,
                                                          .time_ms = ms,
                                                          .subject = text(subject),
                                                          .address = text(address),
                                                          .action = text("GET /state/{}/{}"),
                                                          .status = 404,
                                                          .code = text("not_found")});
    }
}

/* Each reader must have one entry in the minute that begins at `since_ms`, with these times and members. */
static void assert_reads(struct log *log, uint64_t since_ms, const char *times, const char *members) {
    struct gs_audit_query query = {
        .kind = GS_AUDIT_READ, .since_ms = since_ms, .until_ms = since_ms + MINUTE - 1, .limit = 100};
    uint32_t entries = 0;
    uint32_t matches = 0;
    do {
        entries += ask(log, query);
        for (const char *at = (const char *)log->page.bytes; (at = strstr(at, times)) != NULL; at++) {
            matches += strncmp(strstr(at, "\"address\""), members, strlen(members)) == 0 ? 1 : 0;
        }
        query.before = log->next;
    } while (query.before != 0);
    assert_int_equal(entries, READERS);
    assert_int_equal(matches, READERS);
}

#define READ_MEMBERS(address, count)                                                                     \
    "\"address\":\"" address "\",\"action\":\"GET /state/{}/{}\",\"status\":404,\"code\":\"not_found\"," \
    "\"count\":" count "}"

static void test_sums_of_many_readers(void **state) {
    struct log log = {0};
    open_log(&log, *state, 0);
    add_reads(&log, T0, "10.0.0.1");
    add_reads(&log, T0 + 1, "10.0.0.1");
    assert_reads(&log, T0, "00:00:00.000Z\",\"lastTime\":\"2026-01-01T00:00:00.001Z", READ_MEMBERS("10.0.0.1", "2"));
    add_reads(&log, T0 + 2, "2001:db8::2");
    add_reads(&log, T0 + 3, "2001:db8::2");
    add_reads(&log, T0 + MINUTE, "10.0.0.3");
    add_reads(&log, T0 + MINUTE + 1, "10.0.0.3");
    gs_audit_close(log.audit);
    open_log(&log, *state, 0);
    assert_reads(&log, T0, "00:00:00.000Z\",\"lastTime\":\"2026-01-01T00:00:00.003Z", READ_MEMBERS("2001:db8::2", "4"));
    assert_reads(&log, T0 + MINUTE, "00:01:00.000Z\",\"lastTime\":\"2026-01-01T00:01:00.001Z",
                 READ_MEMBERS("10.0.0.3", "2"));
    close_log(&log);
}

static int select_number(sqlite3 *db, const char *sql) {
    sqlite3_stmt *statement = NULL;
    assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &statement, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_step(statement), SQLITE_ROW);
    const int number = sqlite3_column_int(statement, 0);
    assert_int_equal(sqlite3_finalize(statement), SQLITE_OK);
    return number;
}

static void wait_for_number(sqlite3 *db, const char *sql, int number) {
    for (int i = 0; i < 9000 && select_number(db, sql) != number; i++) {
        (void)nanosleep(&(struct timespec){.tv_nsec = 10 * 1000 * 1000}, NULL);
    }
    assert_int_equal(select_number(db, sql), number);
}

/* Returns the number of updates that are stored no later than a write that follows the repeated reads. */
static int count_early_updates(void) {
    struct log log = {0};
    sqlite3 *db = NULL;
    open_log(&log, "sqlite", 0);
    gs_audit_close(log.audit);
    assert_int_equal(sqlite3_open(log.path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_busy_timeout(db, 60000), SQLITE_OK);
    assert_int_equal(
        sqlite3_exec(db,
                     "CREATE TABLE updates (early INTEGER, total INTEGER); INSERT INTO updates VALUES (0, 0);"
                     "CREATE TRIGGER count_update AFTER UPDATE ON audit_log BEGIN UPDATE updates SET "
                     "early = early + NOT EXISTS (SELECT 1 FROM audit_packs), total = total + 1; END",
                     NULL, NULL, NULL),
        SQLITE_OK);
    open_log(&log, "sqlite", 0);
    add_reads(&log, T0, "10.0.0.1");
    wait_for_number(db, "SELECT coalesce(max(number), 0) FROM audit_log", READERS);
    add_reads(&log, T0 + 1, "10.0.0.1");
    add(&log, GS_AUDIT_WRITE, T0 + 2, "ada", "/y");
    wait_for_number(db, "SELECT count(*) FROM audit_packs", 1);
    const int early = select_number(db, "SELECT early FROM updates");
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
    close_log(&log);
    return early;
}

static void test_repeated_reads_are_stored_at_once(void **state) {
    (void)state;
    assert_int_equal(count_early_updates(), READERS);
}

static void test_reasons(void **state) {
    struct log log = {0};
    char longest[GS_AUDIT_REASON_MAX + 1] = "";
    memset(longest, 'x', GS_AUDIT_REASON_MAX);
    open_log(&log, *state, 0);
    struct gs_audit_entry entry = {.kind = GS_AUDIT_READ, .time_ms = T0, .target = text("/y"), .reason = text(" a b")};
    gs_audit_add(log.audit, &entry);
    gs_audit_add(log.audit, &entry);
    entry.kind = GS_AUDIT_REFUSAL;
    entry.request_id = text("r1");
    entry.reason = text(longest);
    gs_audit_add(log.audit, &entry);
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = GS_AUDIT_READ, .target = text("/y")}), 2);
    assert_true(shows(&log, "\"status\":0,\"reason\":\" a b\",\"count\":1}"));
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = GS_AUDIT_REFUSAL}), 1);
    assert_true(shows(&log, "\"requestId\":\"r1\",\"reason\":\"x") && shows(&log, longest));
    close_log(&log);
}

static void test_traceparents(void **state) {
    struct log log = {0};
    char longest[GS_AUDIT_REASON_MAX + 1] = "";
    memset(longest, '@', GS_AUDIT_REASON_MAX);
    open_log(&log, *state, 0);
    struct gs_audit_entry entry = {.kind = GS_AUDIT_WRITE, .time_ms = T0, .traceparent = text("00-ab")};
    gs_audit_add(log.audit, &entry);
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1}), 1);
    assert_true(shows(&log, "\"status\":0,\"traceparent\":\"00-ab\",\"count\":1}"));
    char id[GS_AUDIT_TEXT_MAX] = "";
    memset(id, 'r', sizeof id - 4);
    entry.request_id = text(id);
    entry.reason = text(longest);
    gs_audit_add(log.audit, &entry);
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1}), 2);
    assert_true(shows(&log, "r\",\"traceparent\":\"00-\",\"reason\":\"@") && shows(&log, longest));
    close_log(&log);
}

static void test_hostile_text(void **state) {
    struct log log = {0};
    char lengthy[2 * GS_AUDIT_TEXT_MAX];
    open_log(&log, *state, 0);
    memset(lengthy, 'x', sizeof lengthy);
    lengthy[GS_AUDIT_TEXT_MAX - 1] = (char)0xc3; /* the cut goes through an é */
    lengthy[GS_AUDIT_TEXT_MAX] = (char)0xa9;
    lengthy[sizeof lengthy - 1] = '\0';
    add(&log, GS_AUDIT_WRITE, T0, "a\xff\xc3)", "/\xe2\x82");
    add(&log, GS_AUDIT_READ, T0, "a\xff\xc3)", "");
    add(&log, GS_AUDIT_READ, T0, "a?\?)", ""); /* the same once it is clean */
    add(&log, GS_AUDIT_WRITE, T0, lengthy, "/");
    const struct gs_audit_entry nul = {
        .kind = GS_AUDIT_WRITE, .time_ms = T0, .subject = gs_slice_make("a\0\xc3\xa9", 4), .status = 1};
    gs_audit_add(log.audit, &nul);
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1}), 4);
    assert_true(shows(&log, "\"subject\":\"a?\xc3\xa9\"") && shows(&log, "\"subject\":\"a?\?)\"") &&
                shows(&log, "\"target\":\"/?\?\"") && shows(&log, "\"count\":2}"));
    close_log(&log);
}

/* More than may wait, without a pause: nothing is lost, or it is said how much. */
static void test_flood(void **state) {
    struct log log = {0};
    struct gs_audit_query query = {.kind = GS_AUDIT_WRITE};
    uint32_t count = 0;
    open_log(&log, *state, 0);
    for (uint64_t i = 0; i < GS_AUDIT_WAITING_MAX * 2 + 10; i++) {
        add(&log, GS_AUDIT_WRITE, T0 + i, "ada", "/");
    }
    do {
        count += ask(&log, query);
        query.before = log.next;
    } while (log.next != 0);
    (void)ask(&log, (struct gs_audit_query){.kind = GS_AUDIT_ADMIN});
    const char *lost = strstr((const char *)log.page.bytes, "audit.lost");
    const char *number = lost != NULL ? strstr(lost, "\"count\":") : NULL;
    count += number != NULL ? (uint32_t)strtoul(number + 8, NULL, 10) : 0;
    assert_int_equal(count, GS_AUDIT_WAITING_MAX * 2 + 10);
    assert_true(lost == NULL || strcmp(*state, "postgres") == 0);
    close_log(&log);
}

static void test_retention(void **state) {
    struct log log = {0};
    open_log(&log, *state, 1000);
    add(&log, GS_AUDIT_WRITE, T0, "ada", "/old"); /* by any clock */
    add(&log, GS_AUDIT_WRITE, UINT64_C(4102444800000), "ada", "/new");
    uint32_t left = 2;
    for (int i = 0; i < 100 && left > 1; i++) { /* the log's thread trims at its first turn, after what waited */
        nanosleep(&(struct timespec){.tv_nsec = 50000000}, NULL);
        left = ask(&log, (struct gs_audit_query){.kind = -1});
    }
    assert_int_equal(left, 1);
    assert_true(shows(&log, "/new"));
    close_log(&log);
}

static void test_kept_over_a_stop(void **state) {
    struct log log = {0};
    if (strcmp(*state, "memory") == 0) {
        return;
    }
    open_log(&log, *state, 0);
    add(&log, GS_AUDIT_WRITE, T0, "ada", "/");
    gs_audit_close(log.audit);
    open_log(&log, *state, 0);
    add(&log, GS_AUDIT_WRITE, T0 + 1, "ada", "/");
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1}), 2);
    close_log(&log);
}

enum { MANY = 6000 };

#define RARE "player:rare"
#define RARE_ID "player:pl_50270c12c086cb3616ad7f7b98199589"

struct written {
    enum gs_audit_kind kind;
    uint64_t ms;
    char subject[16], target[40];
};

/* Most come in their order, some from clocks that are wrong; some subjects, paths and kinds are rare. */
static void draw_entry(struct random *random, uint32_t number, struct written *ret_entry) {
    bool rare = random_below(random, 1500) == 0;
    *ret_entry = (struct written){.kind = rare ? GS_AUDIT_ADMIN : GS_AUDIT_WRITE, .ms = T0 + number * MINUTE};
    ret_entry->ms -= random_below(random, 1000) == 0 ? 900 * MINUTE : 0;
    (void)snprintf(ret_entry->subject, sizeof ret_entry->subject, random_below(random, 1500) == 0 ? RARE : "s%u",
                   random_below(random, 3));
    (void)snprintf(ret_entry->target, sizeof ret_entry->target, "/state/%s/p%u", rare ? "guild" : "player",
                   random_below(random, 3000));
}

static bool fits(const struct gs_audit_query *query, const struct written *entry) {
    const struct gs_slice subject = gs_slice_is(query->subject, RARE_ID) ? text(RARE) : query->subject;
    return (query->kind < 0 || (int)entry->kind == query->kind) && entry->ms >= query->since_ms &&
           entry->ms <= query->until_ms &&
           (subject.length == 0 || gs_slice_compare(subject, text(entry->subject)) == 0) &&
           (query->target.length == 0 ||
            strncmp(entry->target, (const char *)query->target.bytes, query->target.length) == 0);
}

/* All pages have what a look at each entry finds. */
static void ask_many(struct log *log, struct random *random, const struct written *entries, int questions) {
    static const char *const targets[] = {
        "/state/guild/", "/state/guild", "/state/player/p77", "/state/player/p1234", "/st", "/", "/state/player/q"};
    static const char *const subjects[] = {RARE, RARE_ID, "s1"};
    for (int i = 0; i < questions; i++) {
        struct gs_audit_query query = {.kind = random_below(random, 3) == 0 ? GS_AUDIT_ADMIN : -1,
                                       .until_ms = UINT64_MAX,
                                       .limit = 1 + random_below(random, 900)};
        uint32_t expected = 0;
        uint32_t found = 0;
        query.subject = random_below(random, 2) == 0 ? text(subjects[random_below(random, 3)]) : query.subject;
        query.target = random_below(random, 2) == 0 ? text(targets[random_below(random, 7)]) : query.target;
        if (random_below(random, 2) == 0) {
            query.since_ms = T0 + random_below(random, MANY) * MINUTE;
            query.until_ms = query.since_ms + random_below(random, 2000) * MINUTE;
        }
        for (int j = 0; j < MANY; j++) {
            expected += fits(&query, &entries[j]) ? 1 : 0;
        }
        do {
            found += ask(log, query);
            query.before = log->next;
        } while (log->next != 0);
        assert_int_equal(found, expected);
    }
}

static void run_sql(const char *path, const char *sql) {
    sqlite3 *db = NULL;
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

/* A search by time finds a sum by its last read, also in a block whose summary an earlier release wrote. */
static void test_a_sum_is_found_by_its_last_read(void **state) {
    struct log log = {0};
    (void)state;
    open_log(&log, "sqlite", 0);
    for (uint64_t ms = T0; ms < T0 + 3; ms++) {
        if (ms == T0 + 2) {
            gs_audit_close(log.audit);
            run_sql(log.path, "UPDATE audit_blocks SET greatest = (SELECT last FROM audit_log)");
            open_log(&log, "sqlite", 0);
        }
        add(&log, GS_AUDIT_READ, ms, "ada", "/y");
        assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1, .since_ms = ms}), 1);
    }
    assert_true(shows(&log, "\"count\":3}"));
    close_log(&log);
}

static void test_questions(void **state) {
    static struct written entries[MANY];
    struct random random = {.state = 1};
    struct log log = {0};
    open_log(&log, *state, 0);
    for (uint32_t i = 0; i < MANY; i++) {
        draw_entry(&random, i, &entries[i]);
        add(&log, entries[i].kind, entries[i].ms, entries[i].subject, entries[i].target);
        if (i % 700 == 0) {
            (void)ask(&log, (struct gs_audit_query){.kind = -1, .limit = 1}); /* writes what waits */
        }
    }
    ask_many(&log, &random, entries, 60);
    close_log(&log);
}

/* Releases 0.1 and 0.2 wrote one row for each entry, and 0.1 wrote no block summaries. */
static void test_rows_of_released_versions(void **state) {
    enum { OLD = 4000 };
    static struct written entries[MANY];
    struct random random = {.state = 2};
    struct gs_buffer sql = {0};
    struct log log = {0};
    (void)state;
    open_log(&log, "sqlite", 0);
    gs_audit_close(log.audit);
    gs_buffer_text(&sql, "BEGIN; DROP TABLE audit_packs; DROP TABLE audit_blocks; DROP TABLE audit_covered;");
    for (uint32_t i = 0; i < MANY; i++) {
        draw_entry(&random, i, &entries[i]);
    }
    for (uint32_t i = 0; i < OLD; i++) {
        const unsigned long long ms = entries[i].ms;
        gs_buffer_printf(
            &sql, "INSERT INTO audit_log VALUES (NULL, %llu, %llu, %d, '%s', '', '', '%s', 200, '', '', 1, NULL);", ms,
            ms, (int)entries[i].kind, entries[i].subject, entries[i].target);
    }
    gs_buffer_append(&sql, "COMMIT", sizeof "COMMIT");
    run_sql(log.path, (const char *)sql.bytes);
    gs_buffer_close(&sql);
    open_log(&log, "sqlite", 0);
    for (uint32_t i = OLD; i < MANY; i++) {
        add(&log, entries[i].kind, entries[i].ms, entries[i].subject, entries[i].target);
    }
    ask_many(&log, &random, entries, 20);
    nanosleep(&(struct timespec){.tv_nsec = 900 * 1000 * 1000}, NULL); /* the results are the same with summaries */
    ask_many(&log, &random, entries, 60);
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1, .limit = 2, .before = OLD + 2}), 2);
    assert_true(shows(&log, "{\"number\":4001,") && shows(&log, "{\"number\":4000,"));
    close_log(&log);
}

/* An issuer may change from names to ids as its subjects. */
static void test_two_subjects_of_one_player(void **state) {
    for (int is_trusted = 1; is_trusted >= 0; is_trusted--) {
        struct log log = {0};
        gs_id_subjects_trust(is_trusted);
        open_log(&log, *state, 0);
        add(&log, GS_AUDIT_WRITE, T0, RARE_ID, "/");
        assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1, .subject = text(RARE_ID)}), is_trusted);
        add(&log, GS_AUDIT_WRITE, T0, RARE, "/");
        assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1, .subject = text(RARE_ID)}), 1 + is_trusted);
        close_log(&log);
    }
}

/* Every member of an entry comes back, whatever the entry before it was, and sums stand in their place between them. */
static void test_members_and_order(void **state) {
    static const char *const ids[] = {"0123456789abcdef", "0123456789abcdeg", "0123456789ABCDEF", "", "r", "r 1"};
    static const char *const texts[] = {"/a", "/ab", "/ab/\xc3\xa9", "/b", "/ab/\xc3\xa8"};
    enum { COUNT = 1500 };
    struct random random = {.state = 3};
    struct gs_buffer *expected = calloc(COUNT, sizeof *expected);
    struct log log = {0};
    open_log(&log, *state, 0);
    for (uint32_t i = 0; i < COUNT; i++) {
        const bool summed = random_below(&random, 10) == 0;
        const struct gs_audit_entry entry = {.kind =
                                                 summed ? GS_AUDIT_READ : (enum gs_audit_kind)random_below(&random, 2),
                                             .time_ms = summed ? T0 + i * MINUTE : T0 + random_below(&random, 1000),
                                             .subject = text(texts[random_below(&random, 5)]),
                                             .address = text(texts[random_below(&random, 2)]),
                                             .action = text(texts[random_below(&random, 2)]),
                                             .target = text(summed ? "" : texts[random_below(&random, 5)]),
                                             .status = 200 + (int)random_below(&random, 2),
                                             .code = text(random_below(&random, 9) == 0 ? "code" : ""),
                                             .request_id = text(summed ? "" : ids[random_below(&random, 6)])};
        gs_audit_add(log.audit, &entry);
        gs_audit_show(&(struct gs_audit_shown){i + 1, entry.time_ms, entry.time_ms,
                                               text(gs_audit_kind_name(entry.kind)), entry.subject, entry.address,
                                               entry.action, entry.target, entry.code, entry.request_id, entry.status,
                                               1},
                      &expected[i]);
        gs_buffer_byte(&expected[i], 0);
        if (i == 700) {
            gs_audit_close(log.audit);
            open_log(&log, *state, 0);
        }
    }
    for (uint32_t left = COUNT; left > 0;) {
        uint32_t count = ask(&log, (struct gs_audit_query){.kind = -1, .limit = 97, .before = log.next});
        const char *at = (const char *)log.page.bytes;
        assert_int_equal(count, left < 97 ? left : 97);
        for (; count > 0; count--) {
            at = strstr(at, (const char *)expected[--left].bytes);
            assert_non_null(at);
            gs_buffer_close(&expected[left]);
        }
    }
    assert_int_equal(log.next, 0);
    free(expected);
    close_log(&log);
}

/* Retention removes a backlog that is larger than one step without waiting for its next period. */
static void test_retention_catches_up(void **state) {
    struct log log = {0};
    uint32_t left = 2;
    open_log(&log, *state, 0);
    for (uint32_t i = 0; i < 400000; i++) {
        add(&log, GS_AUDIT_WRITE, i == 5000 ? UINT64_C(4102444800000) : T0, "ada", "/");
    }
    gs_audit_close(log.audit);
    open_log(&log, *state, 1000);
    for (int i = 0; i < 2400 && left > 1; i++) {
        nanosleep(&(struct timespec){.tv_nsec = 50000000}, NULL);
        left = ask(&log, (struct gs_audit_query){.kind = -1, .limit = 2});
    }
    assert_int_equal(left, 1);
    assert_true(shows(&log, "{\"number\":5001,"));
    gs_audit_close(log.audit);
    open_log(&log, *state, 0);
    add(&log, GS_AUDIT_WRITE, T0, "ada", "/");
    assert_int_equal(ask(&log, (struct gs_audit_query){.kind = -1}), 2);
    assert_true(shows(&log, "{\"number\":400001,"));
    close_log(&log);
}

static int64_t ahead_s;

/* The system's clock, which somebody sets. */
int clock_gettime(clockid_t clock, struct timespec *ret_now) {
    int error = (int)syscall(SYS_clock_gettime, clock, ret_now);
    ret_now->tv_sec += clock == CLOCK_REALTIME ? ahead_s : 0;
    return error;
}

/* Entries are written in time, also when the clock was an hour ahead a moment ago. */
static void test_a_clock_that_is_set_back(void **state) {
    struct log log = {0};
    sqlite3 *db = NULL;
    int count = 0;
    (void)state;
    ahead_s = 3600;
    open_log(&log, "sqlite", 0);
    const struct timespec moment = {.tv_nsec = 300 * 1000 * 1000};
    (void)nanosleep(&moment, NULL); /* the log waits for entries by now */
    ahead_s = 0;
    add(&log, GS_AUDIT_WRITE, T0, "ada", "/state/player/ada");
    assert_int_equal(sqlite3_open_v2(log.path, &db, SQLITE_OPEN_READONLY, NULL), SQLITE_OK);
    for (int i = 0; i < 50 && count == 0; i++) {
        (void)nanosleep(&moment, NULL);
        sqlite3_stmt *ask_count = NULL;
        assert_int_equal(sqlite3_prepare_v2(db, "SELECT count(*) FROM audit_packs", -1, &ask_count, NULL), SQLITE_OK);
        assert_int_equal(sqlite3_step(ask_count), SQLITE_ROW);
        count = sqlite3_column_int(ask_count, 0);
        assert_int_equal(sqlite3_finalize(ask_count), SQLITE_OK);
    }
    assert_int_equal(count, 1);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
    close_log(&log);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_clock_that_is_set_back),
        cmocka_unit_test(test_rows_of_released_versions),
        cmocka_unit_test_prestate(test_members_and_order, "sqlite"),
        ON_EACH(test_two_subjects_of_one_player, NULL, NULL),
        cmocka_unit_test_prestate(test_retention_catches_up, "sqlite"),
        ON_EACH(test_entries, NULL, NULL),
        ON_EACH(test_sums, NULL, NULL),
        cmocka_unit_test_prestate(test_sums_of_many_readers, "sqlite"),
        cmocka_unit_test(test_repeated_reads_are_stored_at_once),
        cmocka_unit_test(test_a_sum_is_found_by_its_last_read),
        ON_EACH(test_reasons, NULL, NULL),
        ON_EACH(test_traceparents, NULL, NULL),
        ON_EACH(test_questions, NULL, NULL),
        ON_EACH(test_hostile_text, NULL, NULL),
        ON_EACH(test_flood, NULL, NULL),
        ON_EACH(test_retention, NULL, NULL),
        ON_EACH(test_kept_over_a_stop, NULL, NULL),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
