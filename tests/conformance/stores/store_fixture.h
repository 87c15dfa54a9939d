/* A store in a directory of its own, and the log that should be in it. */
#ifndef GS_TESTS_STORE_FIXTURE_H
#define GS_TESTS_STORE_FIXTURE_H

#include "node/store/store.h"
#include "tests/support/batches.h"

/* What a test knows of one record that it appended. */
struct expected_record {
    gs_origin origin;
    uint64_t first_seq;
    uint64_t last_seq;
    struct gs_buffer bytes;
};

struct expected_log {
    struct expected_record *records;
    uint32_t count;
    uint32_t capacity;
};

struct store_fixture {
    const char *engine; /* "memory", "sqlite" or "postgres" */
    char directory[64];
    char path[96]; /* of the database */
    char url[256];
    struct gs_store *store; /* NULL while closed */
    struct expected_log log;
};

/* Runs SQL on a connection of its own; the first column of the first row, "" if there is none. */
void test_sql(const char *url, const char *sql, char *ret_answer, size_t size);
/* The same for a number, in the database of either engine that has one. */
long store_fixture_sql(const struct store_fixture *fixture, const char *sql);

/* The engines: the only list of them in the tests. A test on all of them gets the engine's name as its initial state,
 * which `setup` of the same file, if it has one, finds in `*state` and makes something of. */
#define ON_ENGINE(engine, test, setup, teardown) \
    { engine " " #test, test, setup, teardown, engine }
#define ON_DISK(test, setup, teardown) \
    ON_ENGINE("sqlite", test, setup, teardown), ON_ENGINE("postgres", test, setup, teardown)
#define ON_EACH(test, setup, teardown) ON_ENGINE("memory", test, setup, teardown), ON_DISK(test, setup, teardown)
#define ON_ALL(test) ON_EACH(test, setup, teardown)

/* A fixture with an open, empty store. */
struct store_fixture *store_fixture_new(const char *engine);
void store_fixture_free(struct store_fixture *fixture);

bool store_fixture_is_memory(const struct store_fixture *fixture);
/* Whether the store is on PostgreSQL, and TEST_SQL_LAYOUT selects the compact layout. */
bool store_fixture_is_compact(const struct store_fixture *fixture);
/* A compact store moves its records into segments after every third append, and after `project` has caught up. A test
 * that damages rows of delta_log sets this first; store_fixture_free resets it. */
extern bool store_fixture_keeps_rows;
/* Moves all records of a compact store into segments. */
void store_fixture_write_segments(struct gs_store *store);
void store_fixture_open(struct store_fixture *fixture);
void store_fixture_close(struct store_fixture *fixture);

/* Makes a batch, appends it alone and expects success. */
void store_fixture_append(struct store_fixture *fixture, struct test_author *author, uint32_t events, size_t data);

/* Adds to what is expected, without appending. */
void expected_log_add(struct expected_log *log, const struct test_author *before, const struct test_author *after,
                      struct gs_slice record);
void expected_log_close(struct expected_log *log);

/* Walks the log: 0 if it holds exactly what is expected; otherwise what replay returned, or 1 if something differs. */
int store_fixture_replay(struct store_fixture *fixture);
/* The same for the first `count` records of a store. */
int expected_log_replay(const struct expected_log *log, struct gs_store *store, uint32_t count);

#endif
