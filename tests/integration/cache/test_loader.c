/* States that are asked for while one core lives are not given to the next one, which may know others by that name.
 * Nobody waits for a store that says nothing. */
#include "node/runtime/loading/loader.h"
#include "tests/integration/cache/redis_server.h"

#include <globalstate/packer.h>

#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MANY = 1000, SILENT_MS = 2000, QUICK_MS = 500 };

static atomic_bool is_silent; /* no store answers now */

/* A store that has every state, and says of each that it is this one's. */
struct store {
    struct gs_store store;
    const char *says;
};

static struct gs_buffer real_state; /* replaces what the stores say, unless it is empty */

struct reader {
    struct gs_history_reader reader;
    const char *says;
};

static int begin(struct gs_history_reader *reader) {
    (void)reader;
    return 0;
}

static void end(struct gs_history_reader *reader) {
    (void)reader;
}

static int read_state(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id, uint64_t version,
                      struct gs_kept_state *ret_state) {
    (void)type;
    (void)id;
    while (atomic_load(&is_silent)) {
        uv_sleep(5);
    }
    ret_state->version = version;
    gs_buffer_append(&ret_state->state, real_state.bytes, real_state.length);
    gs_buffer_text(&ret_state->state, real_state.length > 0 ? "" : ((struct reader *)reader)->says);
    return 0;
}

static void close_reader(struct gs_history_reader *reader) {
    free(reader);
}

static int open_history(struct gs_store *store, struct gs_history_reader **ret_reader) {
    static const struct gs_history_methods methods = {
        .begin = begin, .end = end, .state = read_state, .close = close_reader};
    struct reader *reader = calloc(1, sizeof *reader);
    assert_non_null(reader);
    *reader = (struct reader){.reader.methods = &methods, .says = ((struct store *)store)->says};
    *ret_reader = &reader->reader;
    return 0;
}

static const struct gs_store_methods store_methods = {.name = "test", .open_history = open_history};

struct test {
    struct gs_loader *loader;
    struct store first, second;
    bool gives_up; /* at the first answer */
    uint32_t answers;
    uint32_t packed; /* the answers that had a packed state */
    int error;       /* of the last one */
    char said[16];   /* by the last one */
    bool closed;
};

static void on_loaded(void *context, const struct gs_core_loaded *items, uint32_t count) {
    struct test *test = context;
    test->answers += count;
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_aggregate *decoded = items[i].decoded != NULL ? *items[i].decoded : NULL;
        test->packed += decoded != NULL && gs_aggregate_bytes(decoded) < gs_aggregate_unpacked_bytes(decoded) / 2;
    }
    test->error = items[0].error;
    (void)snprintf(test->said, sizeof test->said, "%.*s", (int)items[0].state.length,
                   (const char *)items[0].state.bytes);
    if (test->gives_up) {
        test->gives_up = false;
        gs_loader_detach(test->loader);
        assert_int_equal(gs_loader_attach(test->loader, &test->second.store), 0);
    }
}

static void on_closed(void *context) {
    ((struct test *)context)->closed = true;
}

static void open_loader(struct test *test, uv_loop_t *loop) {
    *test = (struct test){.first = {.store.methods = &store_methods, .says = "first"},
                          .second = {.store.methods = &store_methods, .says = "second"}};
    test->loader = gs_loader_new(loop, on_loaded, test);
    assert_non_null(test->loader);
    assert_int_equal(gs_loader_attach(test->loader, &test->first.store), 0);
}

static void close_loader(struct test *test, const struct client *client) {
    struct gs_loader_stats stats;
    gs_loader_get_stats(test->loader, &stats);
    gs_loader_detach(test->loader);
    gs_loader_close(test->loader, on_closed, test);
    TURN_UNTIL(client, test->closed);
    assert_int_equal(stats.waiting, 0); /* last, because the teardown never ends while the loader is open */
}

static void load(struct test *test, const char *id, uint8_t hash) {
    gs_loader_put(
        test->loader,
        &(struct gs_core_load){.type = text("player"), .id = text(id), .version = 1, .position = 1, .hash = {hash}}, 1);
}

static void test_core_gives_up_between_answers(void **state) {
    struct world *world = *state;
    struct client client = {.loop = world->loop};
    struct test test;
    open_loader(&test, world->loop);
    for (int i = 0; i < MANY; i++) {
        load(&test, "ada", 0);
    }
    uv_sleep(50); /* so that many answers come at once */
    test.gives_up = true;
    TURN_UNTIL(&client, !test.gives_up);
    uint32_t before = test.answers;
    load(&test, "ada", 0);
    TURN_UNTIL(&client, test.answers > before);
    uint32_t answers = test.answers;
    close_loader(&test, &client); /* first: a loop with a loader on it has no end */
    assert_in_range(before, 1, MANY - 1);
    assert_int_equal(answers, before + 1);
    assert_string_equal(test.said, "second");
}

static void test_redis_answers_the_core_before(void **state) {
    struct world *world = *state;
    struct client client = {.loop = world->loop};
    struct gs_redis_stats stats;
    struct test test;
    server_start(world, "0", "");
    open_loader(&test, world->loop);
    struct client redis = client_open(world->loop, world->url, "earth");
    gs_loader_set_redis(test.loader, redis.redis);
    TURN_UNTIL(&client, client_stats(&redis).memory_bytes > 0);
    load(&test, "ada", 1);
    gs_loader_detach(test.loader);
    assert_int_equal(gs_loader_attach(test.loader, &test.second.store), 0);
    TURN_UNTIL(&client, (gs_redis_get_stats(redis.redis, &stats), stats.misses == 1));
    load(&test, "bob", 1);
    TURN_UNTIL(&client, test.answers > 0);
    uv_sleep(50);
    uv_run(world->loop, UV_RUN_NOWAIT);
    uint32_t answers = test.answers;
    close_loader(&test, &client);
    assert_int_equal(answers, 1);
    assert_string_equal(test.said, "second");
}

/* Asks, and waits for the answer: how long it took. */
static uint64_t time_load(struct test *test, const struct client *client) {
    uint64_t began_ms = gs_mono_ms();
    uint32_t before = test->answers;
    load(test, "ada", 0);
    TURN_UNTIL(client, test->answers > before);
    return gs_mono_ms() - began_ms;
}

static void test_a_silent_store(void **state) {
    struct world *world = *state;
    struct client client = {.loop = world->loop};
    struct test test;
    open_loader(&test, world->loop);
    atomic_store(&is_silent, true);
    uint64_t first_ms = time_load(&test, &client);
    int first_error = test.error;
    uint64_t second_ms = time_load(&test, &client);
    int second_error = test.error;
    atomic_store(&is_silent, false);
    TURN_UNTIL(&client, (time_load(&test, &client), test.error == 0));
    uint32_t answers = test.answers;
    uv_sleep(50);
    uv_run(world->loop, UV_RUN_NOWAIT);
    uint32_t later_answers = test.answers;
    close_loader(&test, &client);
    assert_int_equal(later_answers, answers); /* the late ones are nobody's */
    assert_int_equal(first_error, GS_ESTORE);
    assert_in_range(first_ms, SILENT_MS, TURN_MS);
    assert_int_equal(second_error, GS_ESTORE);
    assert_in_range(second_ms, 0, QUICK_MS);
    assert_string_equal(test.said, "first");
}

static void encode_large_state(struct gs_buffer *out) {
    enum { FIELDS = 200 };
    struct gs_aggregate *aggregate = gs_aggregate_new(NULL);
    for (unsigned i = 0; i < FIELDS; i++) {
        const uint8_t letters[] = {(uint8_t)('a' + i / 16), (uint8_t)('a' + i % 16)};
        const struct gs_slice name = gs_slice_make(letters, sizeof letters);
        const struct gs_change change = {
            .kind = GS_OP_SET, .path = {.depth = 1, .names = &name}, .value = text("\x01")};
        const struct gs_delta delta = {.seq = i + 1U, .previous = i, .count = 1, .changes = &change};
        assert_int_equal(gs_aggregate_apply(aggregate, &delta), 0);
    }
    assert_int_equal(gs_aggregate_encode(aggregate, GS_ENCODE_FULL, out), 0);
    gs_aggregate_free(aggregate);
}

/* A damaged state is left to the core. The loader closes while it is still decoding. */
static void test_large_states_arrive_packed(void **state) {
    struct world *world = *state;
    struct client client = {.loop = world->loop};
    struct test test;
    encode_large_state(&real_state);
    open_loader(&test, world->loop);
    real_state.length--;
    (void)time_load(&test, &client);
    real_state.length++;
    const uint32_t packed_if_damaged = test.packed;
    for (int i = 0; i < MANY; i++) {
        load(&test, "ada", 0);
    }
    TURN_UNTIL(&client, test.answers == 1 + MANY);
    const uint32_t packed = test.packed;
    for (int i = 0; i < MANY; i++) {
        load(&test, "ada", 0);
    }
    TURN_UNTIL(&client, test.answers > 1 + MANY);
    gs_loader_forget(test.loader);
    close_loader(&test, &client);
    gs_buffer_close(&real_state);
    assert_int_equal(packed_if_damaged, 0);
    assert_int_equal(packed, MANY);
}

int main(void) {
    signal(SIGPIPE, SIG_IGN);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_core_gives_up_between_answers, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_redis_answers_the_core_before, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_a_silent_store, set_up_in_step, tear_down),
        cmocka_unit_test_setup_teardown(test_large_states_arrive_packed, set_up_in_step, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
