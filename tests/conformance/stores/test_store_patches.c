/* States that are stored as a body and a patch: they come back whole, a small change writes few bytes, and no body
 * outlasts its row. */
#include "node/store/index/body.h"
#include "node/store/index/patch.h"
#include "store_fixture.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <sodium.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { BYTES = 15000, EDIT_MAX = 8, HEX_SIZE = 4 * BYTES + 1 };

struct test {
    struct store_fixture *fixture;
    struct random random;
    bool exists, wants_bytes;
    size_t visited_bytes;
    size_t length;
    uint8_t state[2 * BYTES];
};

static const struct gs_slice name = {(const uint8_t *)"a", 1};

static int setup(void **state) {
    struct test *test = calloc(1, sizeof *test);
    struct test_author author;
    if (test == NULL) {
        return -1;
    }
    *test = (struct test){.fixture = store_fixture_new(*state), .random = {1}, .exists = true, .length = BYTES};
    test_author_init(&author, 1);
    store_fixture_append(test->fixture, &author, 1, 0);
    for (size_t i = 0; i < BYTES; i++) { /* similar entries, as in an inventory */
        test->state[i] = (uint8_t)(i % 70 < 8 ? random_below(&test->random, 128) : i % 70);
    }
    *state = test;
    return 0;
}

static int teardown(void **state) {
    struct test *test = *state;
    store_fixture_free(test->fixture);
    free(test);
    return 0;
}

/* Replaces a few bytes with a few others. */
static void edit(struct test *test) {
    const size_t removed = random_below(&test->random, EDIT_MAX);
    const size_t added = random_below(&test->random, EDIT_MAX);
    const size_t at = random_below(&test->random, (uint32_t)(test->length - removed + 1));
    memmove(test->state + at + added, test->state + at + removed, test->length - at - removed);
    memset(test->state + at, (int)random_below(&test->random, 128), added);
    test->length = test->length - removed + added;
}

static long ask(const struct test *test, const char *sqlite, const char *postgres) {
    return store_fixture_sql(test->fixture, strcmp(test->fixture->engine, "sqlite") == 0 ? sqlite : postgres);
}

static long count_bodies(const struct test *test) {
    return ask(test, "SELECT count(*) FROM state_bodies", "SELECT count(body) FROM aggregate_states");
}

/* Changes whenever a body is written. */
static long newest_body(const struct test *test) {
    return ask(test, "SELECT max(number) FROM state_bodies",
               "DO $$ BEGIN EXECUTE (SELECT 'CREATE TEMP TABLE t AS SELECT chunk_id FROM ' || reltoastrelid::regclass "
               "FROM pg_class WHERE oid = 'aggregate_states'::regclass); END $$; SELECT max(chunk_id) FROM t");
}

static int copy_text(void *text, int count, char **values, char **names) {
    (void)names;
    return snprintf(text, HEX_SIZE, "%s", values[count - 1]) < 0;
}

/* Runs SQL of any length. `ret_text` has HEX_SIZE bytes, and receives the only value of the result. */
static void run(const struct test *test, const char *sql, char *ret_text) {
    sqlite3 *db = NULL;
    if (strcmp(test->fixture->engine, "postgres") == 0) {
        test_sql(test->fixture->url, sql, ret_text, HEX_SIZE);
        return;
    }
    assert_int_equal(sqlite3_open(test->fixture->path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db, sql, copy_text, ret_text, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

/* True if the only body, once it is expanded, contains the text. */
static bool body_has(const struct test *test, const char *text) {
    static char hex[HEX_SIZE];
    static uint8_t stored[HEX_SIZE / 2];
    struct gs_slice body = {.bytes = stored};
    struct gs_buffer room = {0};
    bool is_found = false;
    assert_int_equal(count_bodies(test), 1);
    run(test,
        strcmp(test->fixture->engine, "sqlite") == 0 ? "SELECT hex(bytes) FROM state_bodies"
                                                     : "SELECT encode(body, 'hex') FROM global_state.aggregate_states",
        hex);
    assert_int_equal(sodium_hex2bin(stored, sizeof stored, hex, strlen(hex), NULL, &body.length, NULL), 0);
    assert_int_equal(gs_body_expand(&body, &room), 0);
    for (size_t at = 0; at + strlen(text) <= body.length; at++) {
        is_found = is_found || memcmp(body.bytes + at, text, strlen(text)) == 0;
    }
    gs_buffer_close(&room);
    return is_found;
}

/* Replaces the only body with the uncompressed state, as earlier releases stored it. */
static void write_plain_body(const struct test *test) {
    static char hex[HEX_SIZE];
    static char sql[HEX_SIZE + 100];
    const bool is_sqlite = strcmp(test->fixture->engine, "sqlite") == 0;
    (void)snprintf(sql, sizeof sql, "UPDATE %s%s'",
                   is_sqlite ? "state_bodies SET bytes = x'" : "global_state.aggregate_states SET body = '\\x",
                   sodium_bin2hex(hex, sizeof hex, test->state, test->length));
    run(test, sql, hex);
}

static long body_bytes(const struct test *test) {
    return ask(test, "SELECT length(bytes) FROM state_bodies", "SELECT length(body) FROM aggregate_states");
}

/* 0 if a reader gets the test's state. */
static int load(const struct test *test, uint64_t version) {
    struct gs_history_reader *reader = NULL;
    struct gs_kept_state kept = {0};
    assert_int_equal(test->fixture->store->methods->open_history(test->fixture->store, &reader), 0);
    assert_int_equal(reader->methods->begin(reader), 0);
    int error = reader->methods->state(reader, name, name, version, &kept);
    if (error == 0) {
        error = gs_slice_compare(gs_slice_make(kept.state.bytes, kept.state.length),
                                 gs_slice_make(test->state, test->length)) != 0;
    }
    reader->methods->end(reader);
    reader->methods->close(reader);
    gs_buffer_close(&kept.state);
    return error;
}

static void store(struct test *test, uint64_t version) {
    struct gs_keep_state state = {.type = name,
                                  .id = name,
                                  .version = version,
                                  .position = 1,
                                  .state = {.bytes = test->state, .length = test->length},
                                  .marks = {.known = true, .exists = test->exists}};
    struct gs_keep keep = {.position = 1, .states = &state, .count = 1, .journals = {{.first = 1}, {.first = 1}}};
    gs_buffer_text(&keep.core, "core");
    assert_int_equal(test->fixture->store->methods->keep(test->fixture->store, &keep), 0);
    gs_buffer_close(&keep.core);
    assert_int_equal(load(test, version), 0);
}

static void test_small_changes_rarely_write_the_body(void **state) {
    struct test *test = *state;
    long body = 0;
    int written = 0;
    for (uint64_t version = 1; version <= 30; version++) {
        for (int i = 0; i < 4; i++) {
            edit(test);
        }
        store(test, version);
        const long newest = newest_body(test);
        written += newest != body;
        body = newest;
    }
    assert_in_range(written, 2, 4);
    assert_int_equal(count_bodies(test), 1);
    assert_in_range(store_fixture_sql(test->fixture, "SELECT sum(length(state)) FROM aggregate_states"), 1, 768);
}

static void test_each_row_has_its_own_body(void **state) {
    struct test *test = *state;
    store(test, 1000);
    test->state[5] ^= 1;
    store(test, 1001); /* the first one stays for reads of the past */
    store(test, 1002);
    store(test, 1002);
    assert_int_equal(count_bodies(test), 2);
    test->state[5] ^= 1;
    assert_int_equal(load(test, 1001), 0);
    test->length = 100;
    store(test, 1003);
    assert_int_equal(count_bodies(test), 1);
    store_fixture_sql(test->fixture, "DELETE FROM aggregate_states WHERE version = 1000");
    assert_int_equal(count_bodies(test), 0);
}

static void test_a_deleted_aggregate_keeps_no_earlier_values(void **state) {
    struct test *test = *state;
    memset(test->state + 100, 'x', 6);
    for (uint64_t version = 1; version <= 3; version++) {
        test->exists = version < 3;
        store(test, version);
        assert_int_equal(body_has(test, "xxxxxx"), test->exists);
        memset(test->state + 100, 0, 6);
    }
}

static void test_damage_is_detected_and_does_not_reach_the_next_version(void **state) {
    struct test *test = *state;
    store(test, 1);
    ask(test, "UPDATE state_bodies SET bytes = CAST(x'ff' || substr(bytes, 2) AS BLOB)",
        "UPDATE aggregate_states SET body = set_byte(body, 0, 255)");
    assert_int_equal(load(test, 1), GS_ECORRUPT);
    store(test, 2);
    ask(test, "DELETE FROM state_bodies", "UPDATE aggregate_states SET body = NULL");
    assert_int_equal(load(test, 2), GS_ECORRUPT);
    store(test, 3);
}

static int on_checkpoint(void *context, uint64_t low, uint64_t position, struct gs_slice core) {
    (void)context;
    return low <= position && gs_slice_is(core, "core") ? 0 : 1;
}

static int on_state(void *context, const struct gs_keep_state *state) {
    ((struct test *)context)->visited_bytes = state->state.length;
    return 0;
}

static bool wants_bytes(void *context, struct gs_slice type, struct gs_slice id) {
    (void)type;
    (void)id;
    return ((struct test *)context)->wants_bytes;
}

static size_t bytes_at_start(struct test *test, bool wanted) {
    const struct gs_kept_visitor visitor = {
        .context = test, .checkpoint = on_checkpoint, .state = on_state, .wants_bytes = wants_bytes};
    test->wants_bytes = wanted;
    test->visited_bytes = SIZE_MAX;
    assert_int_equal(test->fixture->store->methods->visit_kept(test->fixture->store, &visitor, NULL), 0);
    return test->visited_bytes;
}

static void test_a_start_reads_only_the_bodies_that_it_needs(void **state) {
    struct test *test = *state;
    store(test, 1);
    assert_int_equal(bytes_at_start(test, false), 0);
    assert_int_equal(bytes_at_start(test, true), BYTES);
    store_fixture_sql(test->fixture, "UPDATE aggregate_states SET marks = NULL");
    assert_int_equal(bytes_at_start(test, false), BYTES);
}

static void test_whole_rows_of_earlier_releases(void **state) {
    struct test *test = *state;
    store(test, 1);
    write_plain_body(test);
    ask(test,
        "UPDATE aggregate_states SET state = (SELECT bytes FROM state_bodies), body = NULL; DELETE FROM state_bodies",
        "UPDATE aggregate_states SET state = body, body = NULL");
    assert_int_equal(bytes_at_start(test, true), BYTES);
    store_fixture_sql(test->fixture, "ALTER TABLE aggregate_states RENAME body TO absent");
    assert_int_equal(load(test, 1), 0); /* a reader does not migrate the store */
    store_fixture_sql(test->fixture, "ALTER TABLE aggregate_states RENAME absent TO body");
    store(test, 2);
    assert_int_equal(count_bodies(test), 1);
}

static void test_uncompressed_bodies_of_earlier_releases(void **state) {
    struct test *test = *state;
    store(test, 1);
    assert_in_range(body_bytes(test), 1, BYTES / 4);
    write_plain_body(test);
    assert_int_equal(load(test, 1), 0);
    edit(test);
    store(test, 2);
    assert_int_equal(body_bytes(test), BYTES);
}

/* Fills the state with fields that have consecutive dots, and `noise` random bytes in each. */
static void write_fields(struct test *test, size_t noise) {
    enum { FIELD = 30 };
    memset(test->state, 'a', BYTES);
    for (size_t i = 0; i < BYTES / FIELD; i++) {
        const uint8_t dot[] = {0xcd, 0x0b, 0xea, 0xcd, (uint8_t)(1 + i / 256), (uint8_t)i};
        memcpy(test->state + i * FIELD, dot, sizeof dot);
        for (size_t j = 0; j < noise; j++) {
            test->state[i * FIELD + 10 + j] = (uint8_t)random_below(&test->random, 128);
        }
    }
}

static void test_consecutive_dots_take_almost_no_space(void **state) {
    struct test *test = *state;
    write_fields(test, 0);
    store(test, 1);
    assert_in_range(body_bytes(test), 1, 100);
}

static void test_a_body_of_medium_size_leaves_its_row(void **state) {
    struct test *test = *state;
    struct gs_buffer body = {0};
    write_fields(test, 3);
    gs_body_compress(gs_slice_make(test->state, test->length), &body);
    assert_in_range(body.length, 1200, 1800);
    gs_buffer_close(&body);
    store(test, 1);
    assert_true(newest_body(test) > 0);
    assert_int_equal(store_fixture_sql(test->fixture, "SELECT count(*) FROM pg_attribute WHERE attname = 'body' AND "
                                                      "attrelid = 'aggregate_states'::regclass AND attstorage = 'e'"),
                     1);
}

static void test_random_and_damaged_bodies(void **state) {
    static const uint8_t alphabet[] = {0xcc, 0xcd, 0xcf, 0x00, 0xff, 'a', 'a', 'a', 'a', 'a', 'a', 'a'};
    static const uint8_t huge[] = {0x28, 0xb5, 0x2f, 0xfd, 0xe0, 0, 0, 0, 0, 0, 1, 0, 0, 1, 0, 0};
    struct test *test = *state;
    struct gs_buffer room = {0};
    for (int round = 0; round < 500; round++) {
        struct gs_buffer stored = {0};
        write_fields(test, 0);
        test->length = 1000 + random_below(&test->random, 1000);
        for (size_t i = test->length - random_below(&test->random, 1000); i < test->length; i++) {
            test->state[i] = alphabet[random_below(&test->random, sizeof alphabet)];
        }
        gs_body_compress(gs_slice_make(test->state, test->length), &stored);
        if (round % 2 == 0) {
            gs_body_pad(&stored, stored.length + 3);
        }
        struct gs_slice body = gs_slice_make(stored.bytes, stored.length);
        assert_int_equal(gs_body_expand(&body, &room), 0);
        assert_int_equal(gs_slice_compare(body, gs_slice_make(test->state, test->length)), 0);
        body = gs_slice_make(stored.bytes, stored.length - 1);
        assert_int_equal(gs_body_expand(&body, &room), GS_ECORRUPT);
        stored.bytes[random_below(&test->random, (uint32_t)stored.length)] = (uint8_t)random_next(&test->random);
        body = gs_slice_make(stored.bytes, stored.length);
        const int error = gs_body_expand(&body, &room);
        assert_true(error == 0 || error == GS_ECORRUPT);
        gs_buffer_close(&stored);
    }
    assert_int_equal(gs_body_expand(&(struct gs_slice){huge, sizeof huge}, &room), GS_ECORRUPT);
    gs_buffer_close(&room);
}

static int compare_checkpoint(void *context, uint64_t low, uint64_t position, struct gs_slice core) {
    const struct test *test = context;
    return low > position || gs_slice_compare(core, gs_slice_make(test->state, test->length)) != 0;
}

static int compare_entries(void *context, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                           struct gs_slice entries) {
    ((struct test *)context)->visited_bytes = entries.length;
    return journal != GS_KEEP_REWIND_POINT || compare_checkpoint(context, first, last, entries);
}

static void test_large_checkpoints_are_compressed(void **state) {
    struct test *test = *state;
    struct gs_store *store = test->fixture->store;
    const struct gs_buffer bytes = {.bytes = test->state, .length = test->length};
    const struct gs_keep keep = {
        .position = 1, .core = bytes, .rewind_point = bytes, .journals = {{.first = 1}, {.first = 1}}};
    const struct gs_kept_visitor visitor = {
        .context = test, .checkpoint = compare_checkpoint, .entries = compare_entries, .wants_rewind_point = true};
    assert_int_equal(store->methods->keep(store, &keep), 0);
    assert_in_range(
        store_fixture_sql(test->fixture, "SELECT length(core) + length(entries) FROM checkpoints, kept_entries"), 1,
        BYTES / 2);
    assert_int_equal(store->methods->visit_kept(store, &visitor, NULL), 0);
    assert_int_equal(test->visited_bytes, BYTES);
    store_fixture_sql(test->fixture, "UPDATE checkpoints SET core = substring(core FOR 500)");
    assert_int_equal(store->methods->visit_kept(store, &visitor, NULL), GS_ECORRUPT);
}

static void test_cache_metadata_has_the_size_of_the_state(void **state) {
    struct test *test = *state;
    store(test, 1);
    test->length -= 5;
    store(test, 2);
    assert_int_equal(store_fixture_sql(test->fixture, "SELECT bytes FROM cache_metadata"), BYTES - 5);
}

static void test_random_and_malformed_patches(void **state) {
    struct test *test = *state;
    struct gs_buffer patch = {0};
    struct gs_buffer result = {0};
    static uint8_t old[BYTES];
    memcpy(old, test->state, BYTES);
    for (int round = 0; round < 2000; round++) {
        const struct gs_slice body = gs_slice_make(old, random_below(&test->random, 600));
        test->length = 4 * EDIT_MAX + random_below(&test->random, 600);
        memcpy(test->state, old + round % 3, test->length);
        for (int i = 0; i < round % 4; i++) {
            edit(test);
        }
        assert_int_equal(gs_patch_make(body, gs_slice_make(test->state, test->length), BYTES, &patch), 0);
        assert_int_equal(gs_patch_apply(body, gs_slice_make(patch.bytes, patch.length), &result), 0);
        assert_int_equal(result.length, test->length);
        assert_memory_equal(result.bytes, test->state, test->length);
        const size_t at = random_below(&test->random, (uint32_t)patch.length);
        assert_int_equal(gs_patch_apply(body, gs_slice_make(patch.bytes, at), &result), GS_ECORRUPT);
        patch.bytes[at] = (uint8_t)random_next(&test->random);
        const int error = gs_patch_apply(body, gs_slice_make(patch.bytes, patch.length), &result);
        assert_true(error == GS_ECORRUPT || (error == 0 && result.length == test->length));
    }
    gs_patch_make_identity(BYTES, &patch);
    assert_int_equal(gs_patch_apply(gs_slice_make(old, BYTES - 1), gs_slice_make(patch.bytes, patch.length), &result),
                     GS_ECORRUPT);
    gs_buffer_close(&patch);
    gs_buffer_close(&result);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        ON_DISK(test_small_changes_rarely_write_the_body, setup, teardown),
        ON_DISK(test_each_row_has_its_own_body, setup, teardown),
        ON_DISK(test_a_deleted_aggregate_keeps_no_earlier_values, setup, teardown),
        ON_DISK(test_damage_is_detected_and_does_not_reach_the_next_version, setup, teardown),
        ON_DISK(test_a_start_reads_only_the_bodies_that_it_needs, setup, teardown),
        ON_DISK(test_whole_rows_of_earlier_releases, setup, teardown),
        ON_DISK(test_uncompressed_bodies_of_earlier_releases, setup, teardown),
        ON_DISK(test_consecutive_dots_take_almost_no_space, setup, teardown),
        ON_ENGINE("postgres", test_a_body_of_medium_size_leaves_its_row, setup, teardown),
        ON_ENGINE("postgres", test_large_checkpoints_are_compressed, setup, teardown),
        ON_ENGINE("memory", test_random_and_damaged_bodies, setup, teardown),
        ON_ENGINE("postgres", test_cache_metadata_has_the_size_of_the_state, setup, teardown),
        ON_ENGINE("memory", test_random_and_malformed_patches, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
