/* Large kept states: they come back whole, share what has not changed, and leave nothing behind. */
#include "store_fixture.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { BYTES = 2 * 1024 * 1024, FAR = 10000 /* versions: an older state stays */ };

struct test {
    struct store_fixture *fixture;
    struct test_author author;
    const char *meanwhile; /* SQL between the pieces, once */
    size_t length;
    uint8_t state[BYTES];
};

static const struct gs_slice name = {(const uint8_t *)"a", 1};

static void make_state(struct test *test, uint64_t seed) {
    struct random random = {.state = seed};
    for (test->length = 0; test->length < BYTES; test->length++) {
        test->state[test->length] = (uint8_t)random_below(&random, 128);
    }
}

static int setup(void **state) {
    struct test *test = calloc(1, sizeof *test);
    assert_non_null(test);
    test->fixture = store_fixture_new(*state);
    test_author_init(&test->author, 1);
    store_fixture_append(test->fixture, &test->author, 1, 0);
    make_state(test, 1);
    *state = test;
    return 0;
}

static int teardown(void **state) {
    struct test *test = *state;
    store_fixture_free(test->fixture);
    free(test);
    return 0;
}

static long stored_bytes(const struct test *test) {
    return store_fixture_sql(test->fixture, "SELECT coalesce(sum(length(bytes)), 0) FROM state_pieces");
}

static void between(void *context) {
    struct test *test = context;
    store_fixture_append(test->fixture, &test->author, 1, 0);
    if (test->meanwhile != NULL) {
        store_fixture_sql(test->fixture, test->meanwhile);
        test->meanwhile = NULL;
    }
}

static int keep_at(struct test *test, uint64_t version, uint64_t position) {
    struct gs_keep_state state = {.type = name, .id = name, .version = version, .position = position};
    struct gs_keep keep = {
        .position = position, .states = &state, .count = 1, .journals = {{.first = 1}, {.first = 1}}};
    gs_buffer_append(&state.state, test->state, test->length);
    gs_buffer_text(&keep.core, "core");
    int error = gs_pieces_keep(test->fixture->store, &keep, between, test);
    gs_buffer_close(&state.state);
    gs_buffer_close(&keep.core);
    return error;
}

static int on_checkpoint(void *context, uint64_t low, uint64_t position, struct gs_slice core) {
    (void)context;
    return low <= position && gs_slice_is(core, "core") ? 0 : 1;
}

static int on_state(void *context, const struct gs_keep_state *state) {
    const struct test *test = context;
    return state->state.length == test->length && memcmp(state->state.bytes, test->state, test->length) == 0 ? 0 : 1;
}

/* 0 if a start finds the test's state. */
static int start(struct test *test) {
    const struct gs_kept_visitor visitor = {.context = test, .checkpoint = on_checkpoint, .state = on_state};
    return test->fixture->store->methods->visit_kept(test->fixture->store, &visitor, NULL);
}

/* … and who looks back at this version. */
static int look(struct test *test, uint64_t version) {
    struct gs_history_reader *reader = NULL;
    struct gs_kept_state kept = {0};
    assert_int_equal(test->fixture->store->methods->open_history(test->fixture->store, &reader), 0);
    assert_int_equal(reader->methods->begin(reader), 0);
    int error = reader->methods->state(reader, name, name, version, &kept);
    error = error != 0 ? error : on_state(test, &(struct gs_keep_state){.state = kept.state});
    reader->methods->end(reader);
    reader->methods->close(reader);
    gs_buffer_close(&kept.state);
    return error;
}

static void test_versions_share(void **state) {
    struct test *test = *state;
    assert_int_equal(keep_at(test, FAR, 1), 0);
    test->length -= 5; /* all behind it moves */
    memmove(test->state + 1000, test->state + 1005, test->length - 1000);
    assert_int_equal(keep_at(test, FAR + 1000, 1), 0);
    assert_in_range(stored_bytes(test), BYTES + 1, BYTES + BYTES / 10);
    assert_int_equal(start(test), 0);
    /* The second one is too near to stay, for its size. What only it had goes. */
    make_state(test, 2);
    assert_int_equal(keep_at(test, FAR + 2000, 1), 0);
    assert_int_equal(stored_bytes(test), 2L * BYTES);
    assert_int_equal(look(test, FAR + 2000), 0);
    make_state(test, 1);
    assert_int_equal(look(test, FAR + 1000), 0);
    assert_int_equal(store_fixture_replay(test->fixture), 0);
}

static void test_nothing_is_left(void **state) {
    struct test *test = *state;
    assert_int_equal(keep_at(test, FAR, FAR), GS_ESTORE);
    assert_int_equal(stored_bytes(test), 0);
    assert_int_equal(keep_at(test, FAR, 1), 0);
    assert_int_equal(test->fixture->store->methods->forget_kept(test->fixture->store), 0);
    test->length = 10;
    assert_int_equal(keep_at(test, FAR, 1), 0);
    assert_int_equal(stored_bytes(test), 0);
}

static void test_pieces_are_swept_whenever_they_appear(void **state) {
    struct test *test = *state;
    for (uint64_t reopens = 0; reopens < 2; reopens++) {
        test->length = 10;
        assert_int_equal(keep_at(test, 3 * reopens + 1, 1), 0);
        test->length = BYTES;
        assert_int_equal(keep_at(test, 3 * reopens + 2, 1), 0);
        assert_int_equal(stored_bytes(test), BYTES);
        if (reopens) {
            store_fixture_close(test->fixture);
            store_fixture_open(test->fixture);
        }
        test->length = 10;
        assert_int_equal(keep_at(test, 3 * reopens + 3, 1), 0);
        assert_int_equal(stored_bytes(test), 0);
    }
}

static void test_damage_is_noticed_and_mended(void **state) {
    struct test *test = *state;
    static const char *const damages[] = {
        "UPDATE state_pieces SET bytes = (SELECT substr(bytes, 1, length(state_pieces.bytes)) FROM state_pieces "
        "longest "
        "ORDER BY length(bytes) DESC LIMIT 1)",
        "DELETE FROM state_pieces WHERE hash = (SELECT hash FROM state_pieces LIMIT 1)"};
    assert_int_equal(keep_at(test, FAR, 1), 0);
    for (uint64_t i = 0; i < 2; i++) {
        store_fixture_sql(test->fixture, damages[i]);
        assert_int_equal(start(test), GS_ECORRUPT);
        assert_int_equal(look(test, FAR), GS_ECORRUPT);
        assert_int_equal(keep_at(test, FAR, 1), 0);
        assert_int_equal(start(test), 0);
    }
}

/* As by a server that fails, and is back before the next piece. */
static void test_pieces_are_lost_meanwhile(void **state) {
    struct test *test = *state;
    test->meanwhile = "DELETE FROM state_piece_uses";
    assert_int_equal(keep_at(test, FAR, 1), GS_ESTORE);
    assert_int_equal(start(test), GS_ENOTFOUND);
    assert_int_equal(keep_at(test, FAR, 1), 0);
    assert_int_equal(store_fixture_sql(test->fixture, "SELECT bytes FROM cache_metadata"), BYTES);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        ON_DISK(test_versions_share, setup, teardown),
        ON_DISK(test_pieces_are_swept_whenever_they_appear, setup, teardown),
        ON_DISK(test_nothing_is_left, setup, teardown),
        ON_DISK(test_damage_is_noticed_and_mended, setup, teardown),
        ON_ENGINE("postgres", test_pieces_are_lost_meanwhile, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
