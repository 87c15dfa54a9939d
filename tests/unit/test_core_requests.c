/* Requests that memory has no room for: they leave it once the shell keeps them, and count when it brings them back. */
#include "node/core/state/idempotency.h"
#include "tests/unit/core_fixture.h"

enum { IN_MEMORY = 2, AT_ONCE = 3, MANY = 200 };

struct test {
    struct core_fixture core;
    struct gs_buffer kept; /* what was handed out */
    int runs;
    int find_error;
};

static int open_fixture(void **state) {
    struct test *test = calloc(1, sizeof *test);
    assert_non_null(test);
    core_open(&test->core, 0);
    gs_core_free(test->core.core);
    test->core.config.idempotency_max = IN_MEMORY;
    test->core.config.idempotency_run = AT_ONCE;
    assert_int_equal(gs_core_new(&test->core.config, &test->core.core), 0);
    assert_int_equal(core_start(&test->core), 0);
    *state = test;
    return 0;
}

static int close_fixture(void **state) {
    struct test *test = *state;
    gs_buffer_close(&test->kept);
    core_close(&test->core);
    free(test);
    return 0;
}

static void collect(struct test *test) {
    struct gs_buffer *requests = &test->core.update.requests;
    if (requests->length > 0) {
        gs_buffer_append(&test->kept, requests->bytes, requests->length);
        gs_buffer_close(requests);
        test->runs++;
    }
}

static void answer(struct test *test, int error) {
    core_step(&test->core, (struct gs_core_event){.type = GS_CORE_REMEMBERED, .remembered = error});
    collect(test);
}

static struct gs_idempotency key_of(uint8_t number) {
    return (struct gs_idempotency){.present = true, .key = {number}, .request = {number}};
}

/* One more in /n, under the key `number`. True if it was carried out before. */
static bool ask(struct test *test, uint8_t number, const struct gs_idempotency_entry *recalled) {
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", "[{'op':'increment','path':'/n','by':1}]")->idempotency = key_of(number);
    command->request.write.recalled = &recalled;
    core_ask(&test->core, command);
    collect(test);
    while (test->core.pending.number != 0) {
        core_store(&test->core, 0);
        collect(test);
    }
    assert_int_equal(answered, 1);
    assert_int_equal(command->result.write.items[0].error, 0);
    bool replayed = command->result.write.items[0].replayed;
    gs_command_free(command);
    return replayed;
}

static void ask_new(struct test *test, uint8_t first, uint8_t count) {
    for (uint8_t i = first; i < first + count; i++) {
        assert_false(ask(test, i, NULL));
    }
}

/* The entry of that key among what was handed out. */
static struct gs_idempotency_entry *recall(const struct test *test, uint8_t number, struct gs_arena *arena) {
    const struct gs_idempotency key = key_of(number);
    struct gs_reader reader;
    uint8_t name[20];
    gs_idempotency_name(&key, name);
    gs_reader_init(&reader, test->kept.bytes, test->kept.length);
    while (reader.at < reader.end) {
        struct gs_idempotency_entry *entry = gs_idempotency_read(&reader, arena);
        assert_non_null(entry);
        if (memcmp(entry->name, name, sizeof name) == 0) {
            return entry;
        }
    }
    return NULL;
}

static void test_requests_stay_until_they_are_kept(void **state) {
    struct test *test = *state;
    struct gs_arena arena = {0};
    ask_new(test, 1, 12);
    assert_int_equal(test->runs, 1); /* the next one waits for an answer */
    assert_true(ask(test, 1, NULL));
    answer(test, GS_EIO);
    ask_new(test, 13, 3);
    assert_true(ask(test, 1, NULL));
    assert_int_equal(test->runs, 2); /* the same again */
    answer(test, 0);
    ask_new(test, 16, 1);
    assert_true(ask(test, 1, NULL)); /* who was on its way meanwhile does not know of the file */
    core_tick(&test->core, 2000);
    collect(test);
    ask_new(test, 17, 1);
    assert_non_null(recall(test, 1, &arena));
    assert_true(ask(test, 1, recall(test, 1, &arena)));
    assert_false(ask(test, 1, NULL));
    gs_arena_close(&arena);
}

static void test_only_what_the_log_has_counts(void **state) {
    struct test *test = *state;
    struct gs_arena arena = {0};
    ask_new(test, 1, 8);
    struct gs_idempotency_entry *entry = recall(test, 1, &arena);
    assert_non_null(entry);
    gs_idempotency_name(&(struct gs_idempotency){.present = true, .key = {99}}, entry->name);
    entry->request[0] = 99;
    assert_true(ask(test, 99, entry));
    entry->seq += 100; /* of a disk that has gone back since */
    assert_false(ask(test, 99, entry));
    gs_arena_close(&arena);
}

/* Returns the first byte of the key that the cursor visits next, or 0. */
static uint8_t walk(const struct test *test, struct gs_idempotency_cursor *cursor) {
    struct gs_buffer entry = {0};
    gs_idempotency_write_next(test->core.core, cursor, 1, &entry);
    const uint8_t key = entry.length > 0 ? cursor->name[0] : 0;
    gs_buffer_close(&entry);
    return key;
}

static void test_a_walk_continues_after_its_entry_has_left_memory(void **state) {
    struct test *test = *state;
    struct gs_idempotency_cursor cursor = {.until = 5};
    ask_new(test, 1, 8);
    assert_int_equal(walk(test, &cursor), 1);
    assert_int_equal(walk(test, &cursor), 2);
    answer(test, 0);
    core_tick(&test->core, 2000);
    collect(test);
    ask_new(test, 9, 1); /* the first run leaves memory */
    assert_int_equal(walk(test, &cursor), AT_ONCE + 1);
    assert_int_equal(walk(test, &cursor), 5);
    assert_int_equal(walk(test, &cursor), 0);
}

static int find_kept(void *context, const struct gs_idempotency *key, uint64_t since_mono_ms, bool may_block,
                     struct gs_arena *arena, const struct gs_idempotency_entry **ret_entry) {
    const struct test *test = context;
    (void)since_mono_ms, (void)may_block;
    *ret_entry = test->kept.length > 0 ? recall(test, key->key[0], arena) : NULL;
    return test->find_error;
}

static void test_a_late_write_is_looked_up_again(void **state) {
    struct test *test = *state;
    const struct gs_key_files files = {.context = test, .find = find_kept};
    test->core.config.key_files = &files;
    core_restart(&test->core);
    ask_new(test, 1, 8);
    answer(test, 0);
    core_tick(&test->core, 2000);
    collect(test);
    ask_new(test, 9, 2);
    const struct gs_idempotency key = key_of(1);
    assert_null(gs_idempotency_find(test->core.core, &key));
    assert_true(ask(test, 1, NULL));
}

static void test_a_key_that_cannot_be_read_is_not_unused(void **state) {
    struct test *test = *state;
    const struct gs_key_files files = {.context = test, .find = find_kept};
    test->core.config.key_files = &files;
    core_restart(&test->core);
    ask_new(test, 1, 8);
    answer(test, 0);
    core_tick(&test->core, 2000);
    collect(test);
    ask_new(test, 9, 2);
    test->find_error = GS_EIO;
    assert_true(ask(test, 1, NULL));  /* found in another file */
    assert_true(ask(test, 10, NULL)); /* found in memory */
    for (int has_key = 0; has_key <= 1; has_key++) {
        int answered = 0;
        struct gs_command *command = core_write_new(1, &answered);
        struct gs_write *write = core_write_set(command, 0, "a", "[{'op':'increment','path':'/n','by':1}]");
        write->idempotency = has_key ? key_of(99) : (struct gs_idempotency){0};
        core_ask(&test->core, command);
        core_settle(&test->core);
        assert_int_equal(answered, 1);
        assert_int_equal(command->error, has_key ? GS_ESTORE : 0);
        gs_command_free(command);
    }
    assert_shows(&test->core, "a", "{'n':11}");
}

/* Submits writes with the keys 0, 1, 2 … of one request, and returns the command's error. */
static int ask_many(struct test *test, uint8_t number, bool keyed, bool *ret_replayed) {
    int answered = 0;
    struct gs_command *command = core_write_new(MANY, &answered);
    for (uint32_t i = 0; i < MANY; i++) {
        struct gs_write *write = core_write_set(command, i, "a", "[{'op':'increment','path':'/n','by':1}]");
        write->idempotency = key_of(number);
        write->idempotency.item = i;
        write->idempotency.present = keyed;
    }
    core_ask(&test->core, command);
    core_settle(&test->core);
    assert_int_equal(answered, 1);
    int error = command->error;
    *ret_replayed = error == 0 && command->result.write.items[0].replayed;
    gs_command_free(command);
    return error;
}

static void test_with_a_spare_no_key_is_lost_while_the_shell_is_late(void **state) {
    struct test *test = *state;
    bool replayed = false;
    uint8_t number = 0;
    test->core.config.idempotency_spare = 10 * MANY;
    core_restart(&test->core);
    while (ask_many(test, number, true, &replayed) == 0) {
        assert_true(++number < 100);
    }
    assert_true(number * MANY > GS_BATCH_EVENTS_MAX + 4 * MANY);
    assert_int_equal(ask_many(test, number, true, &replayed), GS_EOVERLOADED);
    assert_int_equal(ask_many(test, number, false, &replayed), 0);
    answer(test, GS_EIO); /* no run is under way now, so the request gets as far as the lookup */
    assert_int_equal(ask_many(test, 0, true, &replayed), 0);
    assert_true(replayed);
}

/* The last attempt has an item with an unknown key, so it cannot take the shortcut for a batch that is known whole. */
static void test_a_retry_replays_the_item_after_a_rejected_one(void **state) {
    struct test *test = *state;
    static const char *const ops[] = {"[{'op':'delete','path':'/list','index':0}]",
                                      "[{'op':'increment','path':'/n','by':1}]"};
    for (int attempt = 0; attempt < 3; attempt++) {
        const uint32_t count = attempt < 2 ? 2 : 3;
        int answered = 0;
        struct gs_command *command = core_write_new(count, &answered);
        for (uint32_t i = 0; i < count; i++) {
            struct gs_write *write = core_write_set(command, i, "a", ops[i == 0 ? 0 : 1]);
            write->idempotency = key_of(1);
            write->idempotency.item = i;
        }
        core_ask(&test->core, command);
        core_settle(&test->core);
        assert_int_equal(answered, 1);
        assert_int_equal(command->error, 0);
        assert_int_equal(command->result.write.items[0].error, GS_ERANGE);
        assert_int_equal(command->result.write.items[1].error, 0);
        assert_int_equal(command->result.write.items[1].replayed, attempt > 0);
        gs_command_free(command);
    }
    assert_shows(&test->core, "a", "{'n':2}");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_retry_replays_the_item_after_a_rejected_one, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_requests_stay_until_they_are_kept, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_walk_continues_after_its_entry_has_left_memory, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_late_write_is_looked_up_again, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_key_that_cannot_be_read_is_not_unused, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_only_what_the_log_has_counts, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_with_a_spare_no_key_is_lost_while_the_shell_is_late, open_fixture,
                                        close_fixture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
