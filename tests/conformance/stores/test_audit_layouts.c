/* The compact audit log shows what the plain one shows, and its costs do not grow with its age. */
#include "node/store/audit/copy.h"
#include "node/store/audit/engine.h"
#include "node/store/audit/postgres_convert.h"
#include "node/store/postgres/impl.h"
#include "node/store/postgres/layout.h"
#include "store_fixture.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#define MINUTE UINT64_C(60000)
#define DAY (1440 * MINUTE)
#define T0 UINT64_C(1767225600000) /* 2026-01-01 */

struct log {
    struct store_fixture *store;
    struct gs_audit_engine *engine;
    struct gs_pg_link link;
};

struct rows {
    struct gs_arena arena;
    struct gs_audit_row *first, *last;
};

static void open_engine(struct log *log) {
    struct gs_problem problem = {0};
    assert_int_equal(gs_audit_postgres_open(log->store->url, NULL, &log->engine, &problem), 0);
}

static void reopen(struct log *log) {
    log->engine->methods->close(log->engine);
    open_engine(log);
}

static void open_link(const struct log *log, struct gs_pg_link *link) {
    assert_int_equal(gs_pg_link_open(link, log->store->url, "test"), 0);
    assert_int_equal(gs_pg_session_check(link), 0);
    link->wait_ms = -1;
}

static void open_log(struct log *log, const char *layout) {
    assert_int_equal(setenv("TEST_SQL_LAYOUT", layout, 1), 0);
    *log = (struct log){.store = store_fixture_new("postgres")};
    store_fixture_close(log->store);
    open_engine(log);
    open_link(log, &log->link);
}

static void close_log(struct log *log) {
    log->engine->methods->close(log->engine);
    gs_pg_link_close(&log->link);
    store_fixture_free(log->store);
}

static void run(struct gs_pg_link *link, const char *sql) {
    if (gs_pg_link_command(link, sql) != 0) {
        fail_msg("%s: %s", sql, link->trouble);
    }
}

static PGresult *select_rows(struct log *log, const char *sql) {
    PGresult *result = NULL;
    if (gs_pg_link_query(&log->link, sql, &result) != 0) {
        fail_msg("%s: %s", sql, log->link.trouble);
    }
    return result;
}

static long select_number(struct log *log, const char *sql) {
    PGresult *result = select_rows(log, sql);
    const long number = strtol(PQgetvalue(result, 0, 0), NULL, 10);
    PQclear(result);
    return number;
}

static struct gs_slice format(struct gs_arena *arena, const char *pattern, ...) __attribute__((format(printf, 2, 3)));

static struct gs_slice format(struct gs_arena *arena, const char *pattern, ...) {
    char text[100];
    va_list arguments;
    va_start(arguments, pattern);
    const size_t length = (size_t)vsnprintf(text, sizeof text, pattern, arguments);
    va_end(arguments);
    return gs_slice_make(gs_arena_copy(arena, text, length + 1), length);
}

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static struct gs_audit_row *add(struct rows *rows, struct gs_audit_entry entry, bool summed) {
    struct gs_audit_row *row = gs_arena_alloc(&rows->arena, sizeof *row);
    *row = (struct gs_audit_row){.kept = entry, .summed = summed, .last_ms = entry.time_ms, .count = 1};
    *(rows->last != NULL ? &rows->last->next : &rows->first) = row;
    return rows->last = row;
}

static void store_rows(struct log *log, const struct rows *rows, uint64_t batch) {
    if (log->engine->methods->write(log->engine, rows->first, batch) != 0) {
        fail_msg("%s", log->engine->reason);
    }
}

static void trim(struct log *log, uint64_t before_ms) {
    int result = 1;
    while (result > 0) {
        result = log->engine->methods->trim(log->engine, before_ms);
    }
    if (result != 0) {
        fail_msg("%s", log->engine->reason);
    }
}

static void fold(struct log *log) {
    while (select_number(log, "SELECT count(audit_fold(1000000000))") != 0) {
    }
}

/* --- The same rows and pages --- */

enum { BATCHES = 40, PLAYERS = 150 };

static struct gs_slice draw_subject(struct random *random, struct gs_arena *arena) {
    static const char *const others[] = {"server", "server", "server", "server-2", "", "player:zo\xc3\xab"};
    return random_below(random, 2) == 0 ? format(arena, "player:p%u", random_below(random, PLAYERS))
                                        : text(others[random_below(random, 6)]);
}

static void draw_sum(struct random *random, struct gs_audit_entry entry, struct rows *rows) {
    entry.kind = random_below(random, 8) == 0 ? GS_AUDIT_REFUSAL : GS_AUDIT_READ;
    for (const struct gs_audit_row *row = rows->first; row != NULL; row = row->next) {
        if (row->summed && row->kept.time_ms / MINUTE == entry.time_ms / MINUTE && row->kept.kind == entry.kind &&
            gs_slice_compare(row->kept.subject, entry.subject) == 0 && row->kept.status == entry.status) {
            return; /* a list has each sum once */
        }
    }
    struct gs_audit_row *row = add(rows, entry, true);
    if (random_below(random, 4) == 0) {
        row->count = 1 + random_below(random, 100000);
        row->last_ms = entry.time_ms / MINUTE * MINUTE + random_below(random, MINUTE);
    }
}

static void draw_request(struct random *random, uint64_t now_ms, struct rows *rows) {
    static const char *const endings[] = {"", "", "", "", "@00-ab", " a reason", "0"};
    static const char *const targets[] = {"/actions/buy", "/actions/sell", "/events", ""};
    struct gs_arena *arena = &rows->arena;
    const bool is_stray = random_below(random, 400) == 0;
    struct gs_audit_entry entry = {
        .kind = random_below(random, 500) == 0 ? GS_AUDIT_ADMIN : GS_AUDIT_WRITE,
        .time_ms = is_stray ? now_ms - random_below(random, 3) * DAY - MINUTE : now_ms + random_below(random, 5000),
        .subject = draw_subject(random, arena),
        .address = format(arena, "10.0.0.%u", random_below(random, 8) == 0 ? random_below(random, 4) : 0),
        .action = text(random_below(random, 5) == 0 ? "GET /a" : "POST /b"),
        .status = random_below(random, 9) == 0 ? 409 : 200,
        .code = text(random_below(random, 9) == 0 ? "conflict" : "")};
    if (random_below(random, 3) == 0) {
        draw_sum(random, entry, rows);
        return;
    }
    entry.request_id = format(arena, random_below(random, 9) == 0 ? "%X%x%s" : "%08x%08x%s",
                              random_below(random, UINT32_MAX) >> random_below(random, 12),
                              random_below(random, UINT32_MAX), endings[random_below(random, 7)]);
    const uint32_t references = random_below(random, 3);
    entry.target = references > 0 ? text(targets[random_below(random, 4)])
                                  : format(arena, "/state/player/p%u", random_below(random, PLAYERS));
    add(rows, entry, false)->count = random_below(random, 300) == 0 ? 7 : 1;
    for (uint32_t i = 0; i < references; i++) {
        entry.kind = GS_AUDIT_WRITE;
        entry.target = format(arena, "/state/%s/p%u", random_below(random, 200) == 0 ? "guild" : "player",
                              random_below(random, PLAYERS));
        entry.address = random_below(random, 50) == 0 ? text("another") : entry.address;
        add(rows, entry, false)->count = 0;
    }
}

/* Several batches share a minute, and the log passes two midnights. */
static uint64_t time_of(uint32_t batch) {
    return T0 + DAY - 3 * MINUTE + batch / 25 * (DAY - 6 * MINUTE) + batch * UINT64_C(17000);
}

static void assert_same_result(struct log *a, struct log *b, const char *sql) {
    PGresult *ours = select_rows(a, sql);
    PGresult *theirs = select_rows(b, sql);
    for (int i = 0; i < PQntuples(ours) && i < PQntuples(theirs); i++) {
        assert_string_equal(PQgetvalue(ours, i, 0), PQgetvalue(theirs, i, 0));
    }
    assert_int_equal(PQntuples(ours), PQntuples(theirs));
    PQclear(ours);
    PQclear(theirs);
}

static uint64_t ask(struct log *log, const struct gs_audit_query *query, struct gs_buffer *out) {
    uint64_t next = 0;
    if (log->engine->methods->query(log->engine, query, out, &next) != 0) {
        fail_msg("%s", log->engine->reason);
    }
    gs_buffer_byte(out, 0);
    return next;
}

static void assert_same_pages(struct log *a, struct log *b, struct random *random) {
    static const char *const targets[] = {"/state/player/p77", "/state/player/p1", "/state/guild/", "/state/", "/",
                                          "/actions/",         "/actions/sell",    "/none"};
    struct gs_arena arena = {0};
    struct gs_audit_query query = {
        .kind = random_below(random, 2) == 0 ? (int)random_below(random, 4) : -1,
        .until_ms = UINT64_MAX,
        .before = random_below(random, 3) == 0 ? random_below(random, 6) * 4096 + random_below(random, 3) : 0,
        .limit = 1 + random_below(random, random_below(random, 2) == 0 ? 10 : 1000)};
    query.subject = random_below(random, 2) == 0 ? draw_subject(random, &arena) : query.subject;
    if (random_below(random, 20) == 0) {
        query.subject = text("player:pl_2752b88686847fa5c86f47b94ce652b7");
    }
    query.target = random_below(random, 2) == 0 ? text(targets[random_below(random, 8)]) : query.target;
    query.since_ms = random_below(random, 3) == 0 ? time_of(random_below(random, BATCHES)) + 2500 : 0;
    query.until_ms = random_below(random, 3) == 0 ? time_of(random_below(random, BATCHES)) + 2500 : UINT64_MAX;
    for (int page = 0; page < 2; page++) {
        struct gs_buffer ours = {0};
        struct gs_buffer theirs = {0};
        const uint64_t next = ask(a, &query, &ours);
        assert_int_equal(next, ask(b, &query, &theirs));
        assert_string_equal((const char *)ours.bytes, (const char *)theirs.bytes);
        gs_buffer_close(&ours);
        gs_buffer_close(&theirs);
        query.before = next;
        page += next == 0;
    }
    gs_arena_close(&arena);
}

static void assert_same(struct log *a, struct log *b, struct random *random, int questions) {
    assert_same_result(a, b, "SELECT a::text FROM audit_log a ORDER BY number");
    assert_same_result(a, b, "SELECT p::text FROM audit_players p ORDER BY id");
    for (int i = 0; i < questions; i++) {
        assert_same_pages(a, b, random);
    }
}

static void fill(struct log *plain, struct log *compact, struct random *random, uint32_t from, uint32_t to) {
    for (uint32_t batch = from; batch < to; batch++) {
        struct rows rows = {0};
        for (uint32_t i = 1 + random_below(random, 700); i > 0; i--) {
            draw_request(random, time_of(batch), &rows);
        }
        store_rows(plain, &rows, batch);
        store_rows(compact, &rows, batch);
        if (batch % 13 == 5) { /* the response to the commit was lost */
            reopen(compact);
            store_rows(compact, &rows, batch);
        }
        if (batch % 7 == 2 && select_number(compact, "SELECT (layout() = 'compact')::int") != 0) {
            fold(compact);
        }
        gs_arena_close(&rows.arena);
    }
}

/* Every stored text belongs to an entry that is left. */
static void assert_no_leftovers(struct log *log) {
    assert_int_equal(
        select_number(log, "WITH a AS MATERIALIZED (SELECT * FROM audit_log) SELECT count(*) FROM ("
                           "(SELECT name, address, date(due) FROM audit_names WHERE NOT is_path AND address <> '' "
                           "EXCEPT SELECT subject, address, date(time) FROM a) UNION ALL "
                           "(SELECT name, '', date(due) FROM audit_names EXCEPT SELECT unnest(ARRAY[subject, target]), "
                           "'', date(time) FROM a) UNION ALL (SELECT action, target, date(to_timestamp(minute * 60)) "
                           "FROM audit_forms WHERE target IS NOT NULL EXCEPT SELECT action, target, date(time) FROM a)"
                           ") AS leftovers"),
        0);
}

static void test_same_rows_and_pages(void **state) {
    struct random random = {.state = 1};
    struct log plain;
    struct log compact;
    (void)state;
    open_log(&plain, "plain");
    open_log(&compact, "compact");
    assert_same_result(&plain, &compact,
                       "SELECT (attname, atttypid, attcollation)::text FROM pg_attribute "
                       "WHERE attrelid = 'audit_log'::regclass AND attnum > 0 ORDER BY attnum");
    fill(&plain, &compact, &random, 0, BATCHES - 4);
    assert_same(&plain, &compact, &random, 100);
    const uint64_t cuts[] = {time_of(3) + 2000, time_of(24) + 4900, time_of(BATCHES - 3) + 4900, T0 + 9 * DAY};
    for (uint32_t i = 0; i < 4; i++) {
        fill(&plain, &compact, &random, BATCHES - 4 + i, BATCHES - 3 + i);
        assert_same(&plain, &compact, &random, 0);
        trim(&plain, cuts[i]);
        trim(&compact, cuts[i]);
        assert_same(&plain, &compact, &random, 10);
        assert_no_leftovers(&compact);
    }
    assert_int_equal(select_number(&compact, "SELECT count(*) FROM pg_tables WHERE tablename ~ '^audit_entries_'"), 0);
    close_log(&plain);
    close_log(&compact);
}

/* The entries span more numbers than one name can serve, and more than 32 bits. */
static void test_large_numbers(void **state) {
    struct random random = {.state = 4};
    struct log plain;
    struct log compact;
    (void)state;
    open_log(&plain, "plain");
    open_log(&compact, "compact");
    for (uint32_t i = 0; i < 3; i++) {
        char sql[120];
        const long long number = (1LL << 40) + i * ((1LL << 24) - 100);
        (void)snprintf(sql, sizeof sql, "SELECT setval('audit_log_number_seq', %lld)", number);
        run(&plain.link, sql);
        (void)snprintf(sql, sizeof sql, "UPDATE audit_position SET number = %lld", number);
        run(&compact.link, sql);
        fill(&plain, &compact, &random, i, i + 1);
    }
    assert_same(&plain, &compact, &random, 30);
    close_log(&plain);
    close_log(&compact);
}

static void ignore_progress(void *context, const char *step, const char *unit, uint64_t done, uint64_t total) {
    (void)context, (void)step, (void)unit, (void)done, (void)total;
}

static void test_copies(void **state) {
    const struct gs_copy_progress progress = {.report = ignore_progress};
    struct gs_problem problem = {0};
    struct random random = {.state = 2};
    struct log plain;
    struct log compact;
    (void)state;
    open_log(&plain, "plain");
    open_log(&compact, "compact");
    fill(&plain, &compact, &random, 0, 12);
    const struct gs_audit_location original = {.url = compact.store->url};
    const struct gs_audit_location file = {.url = "sqlite:unused", .directory = compact.store->directory};
    assert_int_equal(gs_audit_copy(original, file, &progress, &problem), 0);
    assert_int_equal(gs_audit_copy(file, original, &progress, &problem), GS_EBUSY);
    assert_int_equal(gs_audit_replace(file, original, &progress, &problem), 0);
    reopen(&compact);
    assert_same(&plain, &compact, &random, 10);
    run(&plain.link, "SELECT setval('audit_log_number_seq', max(number)) FROM audit_log");
    fill(&plain, &compact, &random, 12, 14);
    assert_same(&plain, &compact, &random, 0);
    close_log(&plain);
    close_log(&compact);
}

static void test_conversion(void **state) {
    static const char by_hand[] =
        "INSERT INTO audit_log (time, last, kind, subject, address, action, target, status, code, request_id, count) "
        "SELECT at, at, 'write', 'by-hand-' || n % 2000, '', '', '/', 200, '', n, 1 FROM generate_series(1, 50000) n, "
        "LATERAL (SELECT timestamptz '2026-01-02 00:01Z' + n * interval '7 microseconds') AS times (at)";
    struct random random = {.state = 3};
    struct log plain;
    struct log converted;
    (void)state;
    open_log(&plain, "plain");
    open_log(&converted, "plain");
    fill(&plain, &converted, &random, 0, 12);
    run(&plain.link, by_hand);
    run(&converted.link, by_hand);
    run(&converted.link, "CREATE ROLE analyst; GRANT USAGE ON SCHEMA global_state TO analyst; "
                         "GRANT SELECT ON audit_log TO analyst");
    run(&converted.link, "BEGIN");
    assert_int_equal(gs_pg_layout_make_compact(&converted.link), 0);
    run(&converted.link, "COMMIT");
    uint64_t done = 0;
    uint64_t total = 0;
    int steps = 0;
    for (bool more = true; more; steps++) {
        bool is_converting = false;
        gs_pg_link_close(&converted.link);
        open_link(&converted, &converted.link);
        assert_int_equal(gs_audit_postgres_convert_step(&converted.link, &done, &total, &more), 0);
        assert_int_equal(gs_audit_postgres_is_converting(&converted.link, &is_converting), 0);
        assert_true(is_converting == more && (done < total) == (steps == 0));
    }
    assert_int_equal(steps, 3);
    assert_int_equal(select_number(&converted, "SELECT count(*) FROM audit_names WHERE name ~ '^by-hand'"), 2000);
    reopen(&converted);
    fill(&plain, &converted, &random, 12, 14); /* continues sums from before */
    assert_same(&plain, &converted, &random, 10);
    run(&converted.link, "SET ROLE analyst; RESET search_path; SELECT max(a::text) FROM global_state.audit_log a "
                         "WHERE subject = 'server'");
    close_log(&plain);
    close_log(&converted);
}

/* A reader holds its snapshot and its locks, as pg_dump does. A statement that waited for it would fail. */
static void test_an_open_snapshot_blocks_nothing(void **state) {
    struct random random = {.state = 5};
    struct gs_pg_link reader = {0};
    struct log plain;
    struct log compact;
    (void)state;
    open_log(&plain, "plain");
    open_log(&compact, "compact");
    fill(&plain, &compact, &random, 0, 2);
    open_link(&compact, &reader);
    run(&reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM audit_log");
    fill(&plain, &compact, &random, 28, 32);
    trim(&plain, T0 + DAY);
    trim(&compact, T0 + DAY);
    assert_same(&plain, &compact, &random, 0);
    assert_int_equal(select_number(&compact, "SELECT count(*) FROM audit_entries_2026_01_01"), 0);
    gs_pg_link_close(&reader);
    run(&compact.link, "BEGIN; LOCK audit_entries; COMMIT"); /* waits until that session has ended */
    trim(&compact, T0 + DAY);
    assert_int_equal(select_number(&compact, "SELECT count(to_regclass('audit_entries_2026_01_01'))"), 0);
    close_log(&plain);
    close_log(&compact);
}

/* --- Costs --- */

/* A minute in which each of 200 players makes 12 purchases and 60 reads. */
static void play_minute(struct log *log, uint64_t start_ms, bool through_server) {
    for (uint32_t turn = 0; turn < 60; turn++) {
        struct rows rows = {0};
        for (uint32_t player = 0; player < 200; player++) {
            struct gs_audit_entry entry = {.kind = GS_AUDIT_READ,
                                           .time_ms = start_ms + turn * 1000 + player,
                                           .subject = format(&rows.arena, "player:client-%u", player),
                                           .address = text("127.0.0.1"),
                                           .action = text("GET /state/{type}/{id}"),
                                           .status = 200};
            if (!through_server) {
                add(&rows, entry, true);
            }
            if ((player + turn) % 5 == 0) {
                entry.kind = GS_AUDIT_WRITE;
                entry.subject = through_server ? text("server") : entry.subject;
                entry.action = text("POST /actions/{name}");
                entry.target = text("/actions/buy");
                entry.request_id =
                    format(&rows.arena, "%016llx", (unsigned long long)entry.time_ms * 0x9e3779b97f4aULL);
                add(&rows, entry, false);
                entry.target = format(&rows.arena, "/state/player/p%07u", player);
                add(&rows, entry, false)->count = 0;
            }
        }
        store_rows(log, &rows, start_ms + turn);
        gs_arena_close(&rows.arena);
    }
}

static void test_bytes_of_a_purchase(void **state) {
    static const char stored[] = "SELECT sum(pg_relation_size(oid)) FROM pg_class WHERE relname ~ '^audit_' AND "
                                 "relname !~ '^audit_counts'";
    static const char logged[] = "SELECT pg_current_wal_insert_lsn() - '0/0'";
    enum { MINUTES = 4, PURCHASES = MINUTES * 2400 };
    struct log log;
    (void)state;
    open_log(&log, "compact");
    play_minute(&log, T0, false);
    fold(&log);
    const long stored_before = select_number(&log, stored);
    const long logged_before = select_number(&log, logged);
    for (uint64_t minute = 1; minute <= MINUTES; minute++) {
        play_minute(&log, T0 + minute * MINUTE, false);
    }
    for (int i = 0; i < 600 && select_number(&log, "SELECT count(*) FROM audit_counts") > 0; i++) {
        if (!log.engine->methods->tend(log.engine)) {
            (void)nanosleep(&(struct timespec){.tv_nsec = 100 * 1000 * 1000}, NULL);
        }
    }
    assert_int_equal(select_number(&log, "SELECT count(*) FROM audit_counts"), 0);
    print_message("a purchase stores %ld bytes and logs %ld\n",
                  (select_number(&log, stored) - stored_before) / PURCHASES,
                  (select_number(&log, logged) - logged_before) / PURCHASES);
    assert_in_range((select_number(&log, stored) - stored_before) / PURCHASES, 60, 100);
    assert_int_equal(select_number(&log, "SELECT sum(count) FROM audit_log"), (MINUTES + 1) * 2400 * 6);
    close_log(&log);
}

/* Returns the rows and index entries that the server has read so far. A session reports them when it ends. */
static long count_reads(struct log *log) {
    reopen(log);
    while (select_number(log, "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND "
                              "application_name = 'globalstate audit'") > 0) {
        (void)nanosleep(&(struct timespec){.tv_nsec = 5 * 1000 * 1000}, NULL);
    }
    return select_number(log, "SELECT (SELECT sum(seq_tup_read + coalesce(idx_tup_fetch, 0)) FROM pg_stat_user_tables "
                              "WHERE relname ~ '^audit_') + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes "
                              "WHERE relname ~ '^audit_')");
}

enum { COSTS = 10 };

static void measure(struct log *log, uint64_t now_ms, long ret_reads[COSTS]) {
    const struct gs_audit_query queries[COSTS - 2] = {
        {.kind = -1, .target = text("/state/player/ada")},
        {.kind = -1, .target = text("/state/player/")},
        {.kind = -1, .target = text("/actions/rare")},
        {.kind = GS_AUDIT_ADMIN},
        {.kind = -1, .since_ms = now_ms},
        {.kind = -1, .subject = text("server"), .since_ms = now_ms},
        {.kind = -1, .subject = text("server")},
        {.kind = -1, .until_ms = T0 + 1},
    };
    long before = count_reads(log);
    for (int i = 0; i < COSTS; i++) {
        if (i < COSTS - 2) {
            struct gs_audit_query query = queries[i];
            struct gs_buffer page = {0};
            query.until_ms = query.until_ms != 0 ? query.until_ms : UINT64_MAX;
            query.limit = 100;
            (void)ask(log, &query, &page);
            assert_non_null(strstr((const char *)page.bytes, "\"number\""));
            gs_buffer_close(&page);
        } else if (i == COSTS - 2) {
            trim(log, T0);
        } else {
            play_minute(log, now_ms + MINUTE, true);
        }
        ret_reads[i] = count_reads(log) - before;
        before += ret_reads[i];
    }
}

static void test_reads_do_not_grow_with_age(void **state) {
    struct gs_audit_entry entry = {.kind = GS_AUDIT_ADMIN, .time_ms = T0, .target = text("/state/player/ada")};
    struct rows rows = {0};
    struct log log;
    long reads[2][COSTS];
    (void)state;
    open_log(&log, "compact");
    add(&rows, entry, false);
    entry.kind = GS_AUDIT_WRITE;
    entry.target = text("/actions/rare");
    add(&rows, entry, false);
    add(&rows, entry, false)->count = 0;
    store_rows(&log, &rows, 0);
    uint64_t now_ms = T0;
    for (int size = 0; size < 2; size++) {
        for (int i = 0; i < (size == 0 ? 4 : 28); i++) {
            play_minute(&log, now_ms += 10 * MINUTE, true);
        }
        rows.first = rows.last = NULL;
        add(&rows, (struct gs_audit_entry){.time_ms = now_ms + MINUTE, .subject = text("server")}, false);
        store_rows(&log, &rows, (uint64_t)size + 1);
        measure(&log, now_ms + MINUTE, reads[size]);
    }
    for (int i = 0; i < COSTS; i++) {
        print_message("operation %d reads %ld, and then %ld\n", i, reads[0][i], reads[1][i]);
    }
    for (int i = 0; i < COSTS; i++) {
        assert_in_range(reads[1][i], 0, 2 * reads[0][i] + 5000);
    }
    gs_arena_close(&rows.arena);
    close_log(&log);
}

static void test_a_page_looks_up_only_its_own_texts(void **state) {
    static const char lookups[] = "SELECT idx_scan FROM pg_stat_user_tables WHERE relname = 'audit_names'";
    struct gs_buffer page = {0};
    struct log log;
    (void)state;
    open_log(&log, "compact");
    play_minute(&log, T0, true);
    (void)count_reads(&log);
    const long before = select_number(&log, lookups);
    (void)ask(&log, &(struct gs_audit_query){.kind = -1, .until_ms = UINT64_MAX, .limit = 20}, &page);
    (void)count_reads(&log);
    assert_in_range(select_number(&log, lookups) - before, 20, 100);
    gs_buffer_close(&page);
    close_log(&log);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_same_rows_and_pages),
        cmocka_unit_test(test_large_numbers),
        cmocka_unit_test(test_copies),
        cmocka_unit_test(test_conversion),
        cmocka_unit_test(test_an_open_snapshot_blocks_nothing),
        cmocka_unit_test(test_bytes_of_a_purchase),
        cmocka_unit_test(test_reads_do_not_grow_with_age),
        cmocka_unit_test(test_a_page_looks_up_only_its_own_texts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
