#include "store_fixture.h"

#include "node/store/layout.h"
#include "node/store/postgres/impl.h"
#include "node/store/segments.h"

#include <ftw.h>
#include <libpq-fe.h>
#include <pthread.h>
#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

/* The run with the plain layout covers SQLite. */
__attribute__((constructor)) static void omit_repeated_cases(void) {
    if (getenv("TEST_SQL_LAYOUT") != NULL) {
        cmocka_set_skip_filter("sqlite *");
    }
}

void test_sql(const char *url, const char *sql, char *ret_answer, size_t size) {
    PGconn *conn = PQconnectdb(url);
    PGresult *result = PQexec(conn, sql);
    ExecStatusType status = PQresultStatus(result);
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) {
        (void)fprintf(stderr, "%s: %s", sql, PQerrorMessage(conn));
        TEST_REQUIRE(false);
    }
    (void)snprintf(ret_answer, size, "%s", PQntuples(result) > 0 ? PQgetvalue(result, 0, 0) : "");
    PQclear(result);
    PQfinish(conn);
}

/* Creates a database on the server that tests/support/postgres.py has started. */
static void create_database(const char *server, const char *name, const char *template, char *ret_url, size_t size) {
    static const char path[] = "///postgres?";
    const char *at = strstr(server, path);
    char sql[100];
    char answer[8];
    TEST_REQUIRE(at != NULL);
    (void)snprintf(sql, sizeof sql, "CREATE DATABASE %s TEMPLATE %s", name, template);
    (void)snprintf(ret_url, size, "%.*s///%s?%s", (int)(at - server), server, name, at + sizeof path - 1);
    test_sql(server, sql, answer, sizeof answer);
}

/* Unless it exists, creates a database that has the schema of the chosen layout and that no store has opened. */
static void ensure_template(const char *server, const char *name) {
    struct gs_pg_link link = {0};
    char sql[100];
    char url[256];
    char answer[8];
    (void)snprintf(sql, sizeof sql, "SELECT 1 FROM pg_database WHERE datname = '%s'", name);
    test_sql(server, sql, answer, sizeof answer);
    if (answer[0] == '\0') {
        create_database(server, name, "template1", url, sizeof url);
        int error = gs_pg_link_open(&link, url, "template");
        error = error != 0 ? error : gs_pg_session_check(&link);
        error = error != 0 ? error : gs_pg_migrate(&link);
        test_require(error == 0, link.trouble, __FILE__, __LINE__);
        gs_pg_link_close(&link);
    }
}

/* The first store of a program migrates an empty database. The others get a copy of the schema, which is faster. */
static void make_database(struct store_fixture *fixture) {
    static int number;
    const char *server = getenv("TEST_POSTGRES_URL");
    char template[32] = "template1";
    char name[32];
    if (server == NULL) {
        (void)fprintf(stderr, "run this through tests/support/postgres.py, which starts a server\n");
    }
    TEST_REQUIRE(server != NULL);
    gs_layout_choose(getenv("TEST_SQL_LAYOUT") != NULL ? getenv("TEST_SQL_LAYOUT") : "plain");
    if (++number > 1) {
        (void)snprintf(template, sizeof template, "template_%s", gs_layout_chosen());
        ensure_template(server, template);
    }
    (void)snprintf(name, sizeof name, "store_%d", number);
    create_database(server, name, template, fixture->url, sizeof fixture->url);
}

struct store_fixture *store_fixture_new(const char *engine) {
    struct store_fixture *fixture = calloc(1, sizeof *fixture);
    TEST_REQUIRE(fixture != NULL);
    fixture->engine = engine;
    (void)snprintf(fixture->directory, sizeof fixture->directory, "/tmp/gs-store-XXXXXX");
    TEST_REQUIRE(mkdtemp(fixture->directory) != NULL);
    (void)snprintf(fixture->path, sizeof fixture->path, "%s/log.db", fixture->directory);
    if (store_fixture_is_memory(fixture)) {
        (void)snprintf(fixture->url, sizeof fixture->url, "memory:");
    } else if (strcmp(engine, "postgres") == 0) {
        make_database(fixture);
    } else {
        (void)snprintf(fixture->url, sizeof fixture->url, "sqlite:%s", fixture->path);
    }
    store_fixture_open(fixture);
    return fixture;
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *walk) {
    (void)status;
    (void)type;
    (void)walk;
    return remove(path);
}

void store_fixture_free(struct store_fixture *fixture) {
    store_fixture_close(fixture);
    store_fixture_keeps_rows = false;
    expected_log_close(&fixture->log);
    (void)nftw(fixture->directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
    free(fixture);
}

bool store_fixture_is_memory(const struct store_fixture *fixture) {
    return strcmp(fixture->engine, "memory") == 0;
}

bool store_fixture_is_compact(const struct store_fixture *fixture) {
    return strcmp(fixture->engine, "postgres") == 0 && strcmp(gs_layout_chosen(), "compact") == 0;
}

void store_fixture_write_segments(struct gs_store *store) {
    struct gs_segment_step step = {.more = true};
    for (int failures = 0; step.more;) { /* a test may have ended the session */
        if (gs_store_write_segment(store, GS_SEGMENTS_ALL, &step) != 0) {
            test_require(++failures < 2, store->trouble, __FILE__, __LINE__);
            step.more = true;
        }
    }
}

enum { APPENDS_PER_SEGMENT = 3 };
bool store_fixture_keeps_rows;
static struct gs_store_methods real_methods, sealing_methods;
static pthread_mutex_t projector_lock = PTHREAD_MUTEX_INITIALIZER;

static int append_and_seal(struct gs_store *store, struct gs_slice records, uint32_t count) {
    const int error = real_methods.append(store, records, count);
    if (error == 0 && !store_fixture_keeps_rows && (count > 1 || store->stored % APPENDS_PER_SEGMENT == 0)) {
        pthread_mutex_lock(&projector_lock);
        store_fixture_write_segments(store);
        pthread_mutex_unlock(&projector_lock);
    }
    return error;
}

static int project_and_seal(struct gs_store *store, uint32_t events_max, bool *ret_more) {
    pthread_mutex_lock(&projector_lock);
    const int error = real_methods.project(store, events_max, ret_more);
    if (error == 0 && !store_fixture_keeps_rows && !*ret_more) {
        store_fixture_write_segments(store);
    }
    pthread_mutex_unlock(&projector_lock);
    return error;
}

void store_fixture_open(struct store_fixture *fixture) {
    struct gs_problem problem = {0};
    if (gs_store_open(fixture->url, &fixture->store, &problem) != 0) {
        (void)fprintf(stderr, "%s\n", problem.detail);
        TEST_REQUIRE(false);
    }
    TEST_REQUIRE(strcmp(fixture->store->methods->name, fixture->engine) == 0);
    if (store_fixture_is_compact(fixture)) {
        real_methods = sealing_methods = *fixture->store->methods;
        sealing_methods.append = append_and_seal;
        sealing_methods.project = project_and_seal;
        fixture->store->methods = &sealing_methods;
    }
}

void store_fixture_close(struct store_fixture *fixture) {
    if (fixture->store != NULL) {
        fixture->store->methods->close(fixture->store);
        fixture->store = NULL;
    }
}

void expected_log_add(struct expected_log *log, const struct test_author *before, const struct test_author *after,
                      struct gs_slice record) {
    if (log->count == log->capacity) {
        log->capacity = log->capacity == 0 ? 64 : log->capacity * 2;
        log->records = realloc(log->records, log->capacity * sizeof *log->records);
        TEST_REQUIRE(log->records != NULL);
    }
    struct expected_record *added = &log->records[log->count++];
    *added = (struct expected_record){
        .origin = after->origin,
        .first_seq = before->next_seq,
        .last_seq = after->next_seq - 1,
    };
    gs_buffer_append(&added->bytes, record.bytes, record.length);
    TEST_REQUIRE(added->bytes.failed == 0);
}

void expected_log_close(struct expected_log *log) {
    for (uint32_t i = 0; i < log->count; i++) {
        gs_buffer_close(&log->records[i].bytes);
    }
    free(log->records);
    *log = (struct expected_log){0};
}

void store_fixture_append(struct store_fixture *fixture, struct test_author *author, uint32_t events, size_t data) {
    struct gs_buffer record = {0};
    const struct test_author before = *author;
    test_author_batch(author, events, data, &record);
    struct gs_slice slice = gs_slice_make(record.bytes, record.length);
    TEST_REQUIRE(fixture->store->methods->append(fixture->store, slice, 1) == 0);
    expected_log_add(&fixture->log, &before, author, slice);
    gs_buffer_close(&record);
}

struct replay {
    const struct expected_log *log;
    uint32_t seen;
};

static int compare_record(void *context, uint64_t position, struct gs_slice record) {
    struct replay *replay = context;
    if (replay->seen >= replay->log->count || position != replay->seen + 1) {
        return 1;
    }
    const struct gs_buffer *bytes = &replay->log->records[replay->seen++].bytes;
    return gs_slice_compare(record, gs_slice_make(bytes->bytes, bytes->length)) == 0 ? 0 : 1;
}

int expected_log_replay(const struct expected_log *log, struct gs_store *store, uint32_t count) {
    struct replay replay = {.log = log};
    int result = store->methods->replay(store, compare_record, &replay);
    return result != 0 ? result : replay.seen != count;
}

int store_fixture_replay(struct store_fixture *fixture) {
    return expected_log_replay(&fixture->log, fixture->store, fixture->log.count);
}

static int copy_first(void *answer, int count, char **values, char **names) {
    (void)names;
    snprintf(answer, 32, "%s", count > 0 ? values[0] : "");
    return 0;
}

long store_fixture_sql(const struct store_fixture *fixture, const char *sql) {
    char answer[32] = "";
    char text[512];
    sqlite3 *db = NULL;
    if (strcmp(fixture->engine, "postgres") == 0) {
        snprintf(text, sizeof text, "SET search_path = global_state; %s", sql);
        test_sql(fixture->url, text, answer, sizeof answer);
    } else {
        TEST_REQUIRE(sqlite3_open(fixture->path, &db) == SQLITE_OK);
        TEST_REQUIRE(sqlite3_exec(db, sql, copy_first, answer, NULL) == SQLITE_OK);
        TEST_REQUIRE(sqlite3_close(db) == SQLITE_OK);
    }
    return strtol(answer, NULL, 10);
}
