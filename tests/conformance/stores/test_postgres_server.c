/* What a PostgreSQL database must be before a node uses it, and what the engine makes of damage and strangers. */
#include "node/store/engines.h"
#include "node/store/postgres/impl.h"
#include "node/store/postgres/subject_runs.h"
#include "store_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static int setup(void **state) {
    *state = store_fixture_new("postgres");
    return 0;
}

static int teardown(void **state) {
    store_fixture_free(*state);
    return 0;
}

static void sql(const struct store_fixture *fixture, const char *text) {
    char answer[64];
    test_sql(fixture->url, text, answer, sizeof answer);
}

/* Opening is refused with `error`, and the line says `word`. */
static void expect_refused(const struct store_fixture *fixture, int error, const char *word) {
    struct gs_store *store = NULL;
    struct gs_problem problem = {0};
    assert_int_equal(gs_store_open(fixture->url, &store, &problem), error);
    assert_null(store);
    if (strstr(problem.detail, word) == NULL) {
        fail_msg("\"%s\" does not say \"%s\"", problem.detail, word);
    }
    assert_null(strchr(problem.detail, '\n'));
}

static void test_settings_that_lose_writes(void **state) {
    struct store_fixture *fixture = *state;
    char text[128];
    char name[32];
    test_sql(fixture->url, "SELECT current_database()", name, sizeof name);
    store_fixture_close(fixture);
    (void)snprintf(text, sizeof text, "ALTER DATABASE %s SET synchronous_commit = off", name);
    sql(fixture, text);
    expect_refused(fixture, GS_EINVAL, "synchronous_commit is off");
    (void)snprintf(text, sizeof text, "ALTER DATABASE %s SET synchronous_commit = local", name);
    sql(fixture, text);
    store_fixture_open(fixture);
    store_fixture_close(fixture);
    (void)snprintf(text, sizeof text, "ALTER DATABASE %s SET default_transaction_read_only = on", name);
    sql(fixture, text);
    expect_refused(fixture, GS_ESTORE, "read-only");
}

static void test_encoding(void **state) {
    struct store_fixture *fixture = *state;
    struct store_fixture other = *fixture;
    store_fixture_close(fixture);
    sql(fixture, "CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0");
    char *at = strstr(other.url, "///store_");
    TEST_REQUIRE(at != NULL);
    (void)snprintf(at, sizeof other.url - (size_t)(at - other.url), "///latin%s", strchr(fixture->url, '?'));
    expect_refused(&other, GS_EINVAL, "LATIN1");
}

static void test_one_node_a_database(void **state) {
    struct store_fixture *fixture = *state;
    char name[64];
    (void)snprintf(name, sizeof name, "in use by process %ld on host", (long)getpid());
    expect_refused(fixture, GS_EBUSY, name);
    store_fixture_close(fixture);
    store_fixture_open(fixture);
}

static void test_strangers_schema(void **state) {
    struct store_fixture *fixture = *state;
    store_fixture_close(fixture);
    sql(fixture, "DROP SCHEMA global_state CASCADE; CREATE SCHEMA global_state; CREATE TABLE global_state.x ()");
    expect_refused(fixture, GS_EINVAL, "another program");
    sql(fixture, "DROP TABLE global_state.x");
    store_fixture_open(fixture); /* an empty one may have been made for us */
}

static void test_newer_schema(void **state) {
    struct store_fixture *fixture = *state;
    store_fixture_close(fixture);
    sql(fixture, "INSERT INTO global_state.schema_migrations VALUES (9999, 'later')");
    expect_refused(fixture, GS_EVERSION, "newer program");
}

static void test_nobody_there(void **state) {
    (void)state;
    struct gs_store *store = NULL;
    struct gs_problem problem = {0};
    assert_int_equal(gs_store_open("postgres://u:secret@127.0.0.1:1/x", &store, &problem), GS_ESTORE);
    assert_non_null(strstr(problem.detail, "127.0.0.1"));
    assert_null(strstr(problem.detail, "secret"));
    assert_int_equal(gs_store_open("postgres://u@h/x?nonsense=1", &store, &problem), GS_EINVAL);
    assert_non_null(strstr(problem.detail, "nonsense"));
    static const char *const spilled[] = {"postgres://u:se%cret@h/x", "postgres://u:se/?cret=1@h/x",
                                          "postgres://u@h/x?password=se&cret=1", "postgres://u:se@cret@h/x",
                                          "postgres://u:cret/se@h/x"};
    for (size_t i = 0; i < sizeof spilled / sizeof spilled[0]; i++) {
        assert_int_equal(gs_store_open(spilled[i], &store, &problem), GS_EINVAL);
        assert_null(strstr(problem.detail, "cret"));
    }
}

static void test_shown_url(void **state) {
    (void)state;
    static const char *const pairs[][2] = {
        {"postgres://u:p@h:5432/db?password=x", "postgres://h:5432/db"},
        {"postgresql://u:p@ss@h/db", "postgres://h/db"},
        {"postgres:///db?host=/run", "postgres:///db"},
        {"sqlite:/var/x@y", "sqlite:/var/x@y"},
    };
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        char shown[GS_STORE_URL_SHOWN_MAX];
        gs_store_url_shown(pairs[i][0], shown);
        assert_string_equal(shown, pairs[i][1]);
    }
}

static int read_all(struct store_fixture *fixture) {
    int error = store_fixture_replay(fixture);
    return error != 1 ? error : 0;
}

/* Each kind of damage is noticed wherever the row is read, and never handed out. */
static void test_damage(void **state) {
    struct store_fixture *fixture = *state;
    static const char *const damages[] = {
        "UPDATE global_state.delta_log SET record = set_byte(record, 40, get_byte(record, 40) # 1) WHERE position = 2",
        "UPDATE global_state.delta_log SET checksum = set_byte(checksum, 0, get_byte(checksum, 0) # 1) "
        "WHERE position = 2",
        "UPDATE global_state.delta_log SET first_seq = first_seq - 1 WHERE position = 2",
        "UPDATE global_state.delta_log SET record = ''::bytea WHERE position = 2",
        "DELETE FROM global_state.delta_log WHERE position = 2",
    };
    struct test_author author;
    struct gs_vector nothing = {0};
    store_fixture_keeps_rows = true; /* test_segments.c damages segments */
    test_author_init(&author, 1);
    for (int i = 0; i < 4; i++) {
        store_fixture_append(fixture, &author, 2, 100);
    }
    sql(fixture, "CREATE TABLE copy AS SELECT * FROM global_state.delta_log");
    for (size_t i = 0; i < sizeof damages / sizeof damages[0]; i++) {
        struct gs_buffer record = {0};
        uint32_t count = 0;
        bool more = false;
        sql(fixture, damages[i]);
        assert_int_equal(read_all(fixture), GS_ECORRUPT);
        bool gone = i == 4;
        if (!gone) {
            const struct gs_store_methods *methods = fixture->store->methods;
            assert_int_equal(methods->read_event(fixture->store, &author.origin, 4, &record), GS_ECORRUPT);
            assert_int_equal(methods->read_lacking(fixture->store, &nothing, SIZE_MAX, &record, &count, &more),
                             GS_ECORRUPT);
        }
        assert_int_equal(record.length, 0);
        sql(fixture, "DELETE FROM global_state.delta_log; INSERT INTO global_state.delta_log SELECT * FROM copy");
        assert_int_equal(store_fixture_replay(fixture), 0);
        gs_buffer_close(&record);
    }
    sql(fixture, "UPDATE global_state.delta_log SET record = set_byte(record, 40, get_byte(record, 40) # 1) "
                 "WHERE position = 4");
    store_fixture_close(fixture);
    store_fixture_open(fixture); /* to be healed, and for nothing else */
    assert_true(fixture->store->damaged);
    assert_int_equal(read_all(fixture), GS_ECORRUPT);
    gs_vector_close(&nothing);
}

/* Statements that read a log of any length have the time that they need; others do not wait for ever. */
static void test_patience(void **state) {
    struct store_fixture *fixture = *state;
    struct gs_pg_link link = {.wait_ms = 200};
    assert_int_equal(gs_pg_link_open(&link, fixture->url, "patience"), 0);
    assert_int_equal(gs_pg_link_command(&link, "SELECT pg_sleep(2)"), GS_ESTORE);
    assert_null(link.conn);
    link.wait_ms = -1;
    assert_int_equal(gs_pg_link_open(&link, fixture->url, "patience"), 0);
    assert_int_equal(gs_pg_link_command(&link, "SELECT pg_sleep(1)"), 0);
    gs_pg_link_close(&link);
}

/* Copying a log and emptying its tables take longer than the server is waited for otherwise. */
static void make_slow(const struct store_fixture *fixture) {
    sql(fixture, "CREATE FUNCTION doze() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.7); END'");
    sql(fixture, "CREATE FUNCTION doze_on() RETURNS trigger LANGUAGE plpgsql AS "
                 "'BEGIN PERFORM pg_sleep(0.7); RETURN NULL; END'");
    sql(fixture, "CREATE TRIGGER slow BEFORE DELETE ON global_state.delta_log EXECUTE FUNCTION doze_on()");
    sql(fixture, "CREATE EVENT TRIGGER slow ON ddl_command_start WHEN TAG IN ('CREATE TABLE AS') "
                 "EXECUTE FUNCTION doze()");
    gs_postgres_of(fixture->store)->link.wait_ms = 300;
}

static void test_long_log_cleared(void **state) {
    struct store_fixture *fixture = *state;
    struct test_author author;
    char count[8];
    test_author_init(&author, 1);
    for (int i = 0; i < 3; i++) {
        store_fixture_append(fixture, &author, 2, 0);
    }
    make_slow(fixture);
    assert_int_equal(fixture->store->methods->clear(fixture->store), 0);
    store_fixture_close(fixture);
    store_fixture_open(fixture); /* and no session of ours is left behind that has the lease */
    test_sql(fixture->url, "SELECT count(*) FROM global_state.delta_log", count, sizeof count);
    assert_string_equal(count, "0");
}

static void test_long_log_cut(void **state) {
    struct store_fixture *fixture = *state;
    struct test_author author;
    const struct gs_slice nothing = {0};
    test_author_init(&author, 1);
    for (int i = 0; i < 3; i++) {
        store_fixture_append(fixture, &author, 2, 0);
    }
    make_slow(fixture);
    assert_int_equal(fixture->store->methods->cut(fixture->store, 1, nothing, 0), 0);
    store_fixture_close(fixture);
    store_fixture_open(fixture);
    assert_int_equal(expected_log_replay(&fixture->log, fixture->store, 1), 0);
}

static void expect_answer(struct gs_pg_link *link, const char *query, const char *expected) {
    PGresult *result = NULL;
    assert_int_equal(gs_pg_link_query(link, query, &result), 0);
    assert_string_equal(PQgetvalue(result, 0, 0), expected);
    PQclear(result);
}

static void test_log_is_shortened_during_a_dump(void **state) {
    static const char count[] = "SELECT count(*) FROM global_state.origins";
    struct store_fixture *fixture = *state;
    struct gs_store *store = fixture->store;
    struct gs_pg_link *writer = &gs_postgres_of(store)->link;
    struct gs_pg_link dump = {0};
    struct test_author author;
    bool more = false;
    test_author_init(&author, 1);
    for (int i = 0; i < 3; i++) {
        store_fixture_append(fixture, &author, 2, 0);
    }
    assert_int_equal(store->methods->project(store, 100, &more), 0);
    assert_int_equal(gs_pg_link_open(&dump, fixture->url, "dump"), 0);
    assert_int_equal(gs_pg_link_command(&dump, "BEGIN ISOLATION LEVEL REPEATABLE READ"), 0);
    expect_answer(&dump, count, "1");
    assert_int_equal(store->methods->cut(store, 1, (struct gs_slice){0}, 0), 0);
    expect_answer(writer, count, "0");
    assert_int_equal(store->methods->clear(store), 0);
    expect_answer(writer, "SELECT count(*) FROM delta_log", "0");
    expect_answer(&dump, count, "1");
    gs_pg_link_close(&dump);
}

static void test_large_checkpoint_is_discarded(void **state) {
    struct store_fixture *fixture = *state;
    make_slow(fixture);
    sql(fixture, "CREATE TRIGGER slow BEFORE TRUNCATE ON global_state.checkpoints EXECUTE FUNCTION doze_on()");
    assert_int_equal(fixture->store->methods->forget_kept(fixture->store), 0);
}

static void test_idle_lock_expires_only_after_recovery(void **state) {
    static const char show[] = "SHOW idle_in_transaction_session_timeout";
    struct store_fixture *fixture = *state;
    struct test_author author;
    test_author_init(&author, 1);
    gs_postgres_expire_idle_locks();
    for (int appends = 0; appends < 2; appends++) {
        store_fixture_close(fixture);
        store_fixture_open(fixture);
        struct gs_pg_link *link = &gs_postgres_of(fixture->store)->link;
        expect_answer(link, show, "0");
        if (appends) {
            store_fixture_append(fixture, &author, 2, 0);
        } else {
            assert_int_equal(gs_postgres_probe(fixture->store), 0);
        }
        expect_answer(link, show, "25s");
        gs_pg_link_close(link);
        assert_int_equal(gs_postgres_probe(fixture->store), 0);
        expect_answer(link, show, "25s");
    }
}

static void test_a_stricter_isolation_level_is_not_inherited(void **state) {
    struct store_fixture *fixture = *state;
    sql(fixture, "DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET default_transaction_isolation = serializable', "
                 "current_database()); END $$");
    store_fixture_close(fixture);
    store_fixture_open(fixture);
    expect_answer(&gs_postgres_of(fixture->store)->link, "SHOW transaction_isolation", "read committed");
}

/* A lock timeout has the same effect as the missing table. */
static void test_the_projector_recovers_from_a_failed_preparation(void **state) {
    struct store_fixture *fixture = *state;
    struct gs_store *store = fixture->store;
    struct test_author author;
    bool more = false;
    test_author_init(&author, 1);
    store_fixture_append(fixture, &author, 2, 0);
    gs_pg_link_close(&gs_postgres_of(store)->projector.link);
    sql(fixture, "ALTER TABLE global_state.aggregates RENAME TO absent");
    assert_int_equal(store->methods->project(store, 100, &more), GS_ESTORE);
    sql(fixture, "ALTER TABLE global_state.absent RENAME TO aggregates");
    assert_int_equal(store->methods->project(store, 100, &more), 0);
    assert_int_equal(store_fixture_sql(fixture, "SELECT position FROM projection"), 1);
}

static void extend_subjects(struct gs_store *store) {
    for (bool more = true; more;) {
        assert_int_equal(store->methods->project(store, 100, &more), 0);
        assert_int_equal(gs_pg_subjects_extend(&gs_postgres_of(store)->projector, &more), 0);
    }
}

static void test_unknown_records_can_have_any_subject(void **state) {
    struct store_fixture *fixture = *state;
    struct gs_store *store = fixture->store;
    const struct gs_actor_id absent = gs_actor_id(gs_slice_make("absent", 6));
    struct test_author author;
    test_author_init(&author, 1);
    sql(fixture, "CREATE OR REPLACE FUNCTION global_state.subject_run_length() RETURNS bigint LANGUAGE sql AS "
                 "'SELECT 4::bigint'");
    for (int i = 0; i < 14; i++) {
        store_fixture_append(fixture, &author, 2, 0);
    }
    assert_int_equal(store->methods->project(store, 100, &(bool){false}), 0);
    sql(fixture, "UPDATE global_state.delta_log SET record = 'damaged' WHERE position = 10");
    extend_subjects(store);
    assert_int_equal(gs_store_next_of_subject(store, &absent, 1), 10);
    assert_int_equal(gs_store_next_of_subject(store, &absent, 11), 13);
    assert_int_equal(gs_store_next_of_subject(store, &absent, 13), 0);
    /* A peer's copy can have data that the indexed record lacked. */
    const struct gs_buffer *copy = &fixture->log.records[2].bytes;
    const struct gs_slice record = gs_slice_make(copy->bytes, copy->length);
    assert_int_equal(store->methods->heal(store, &(uint64_t){3}, &record, 1), 0);
    assert_int_equal(gs_store_next_of_subject(store, &absent, 1), 3);
    /* Other records will take the positions after a cut. */
    assert_int_equal(store->methods->cut(store, 6, (struct gs_slice){0}, 0), 0);
    assert_int_equal(gs_store_next_of_subject(store, &absent, 4), 5);
    assert_int_equal(gs_store_next_of_subject(store, &absent, 5), 0);
    /* Retention leaves a record in the second run, and none in the first. */
    sql(fixture, "SET search_path = global_state; INSERT INTO log_base VALUES (true, 8, '', ''); "
                 "SELECT add_subject_run(4, 8, 1, '{}', '{}'), add_subject_run(8, 12, 8, '{}', '{}')");
    assert_int_equal(store_fixture_sql(fixture, "SELECT min(last_position) FROM log_subjects"), 8);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_settings_that_lose_writes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_encoding, setup, teardown),
        cmocka_unit_test_setup_teardown(test_one_node_a_database, setup, teardown),
        cmocka_unit_test_setup_teardown(test_strangers_schema, setup, teardown),
        cmocka_unit_test_setup_teardown(test_newer_schema, setup, teardown),
        cmocka_unit_test_setup_teardown(test_damage, setup, teardown),
        cmocka_unit_test_setup_teardown(test_patience, setup, teardown),
        cmocka_unit_test_setup_teardown(test_long_log_cleared, setup, teardown),
        cmocka_unit_test_setup_teardown(test_long_log_cut, setup, teardown),
        cmocka_unit_test_setup_teardown(test_log_is_shortened_during_a_dump, setup, teardown),
        cmocka_unit_test_setup_teardown(test_large_checkpoint_is_discarded, setup, teardown),
        cmocka_unit_test_setup_teardown(test_idle_lock_expires_only_after_recovery, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_stricter_isolation_level_is_not_inherited, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_projector_recovers_from_a_failed_preparation, setup, teardown),
        cmocka_unit_test_setup_teardown(test_unknown_records_can_have_any_subject, setup, teardown),
        cmocka_unit_test(test_nobody_there),
        cmocka_unit_test(test_shown_url),
    };
    return cmocka_run_group_tests_name("postgres_server", tests, NULL, NULL);
}
