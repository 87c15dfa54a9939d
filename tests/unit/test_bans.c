/* Bans: how a decision is written, and the table that requests are checked against. */
#include "node/runtime/gateway/bans.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>

enum { NOW_MS = 1000000 };

static struct gs_slice text(const char *words) {
    return gs_slice_make(words, strlen(words));
}

static struct gs_ban ban_of(const char *subject, uint64_t until_ms) {
    return (struct gs_ban){.subject = text(subject),
                           .reason = text("aimbot"),
                           .by = text("admin"),
                           .at_ms = 5,
                           .until_ms = until_ms,
                           .banned = true};
}

static void put(struct gs_bans *bans, const struct gs_ban *ban) {
    char id[GS_BAN_ID_SIZE];
    gs_bans_put(bans, gs_ban_id(ban->subject, id), ban, NOW_MS);
}

static void test_ids(void **state) {
    (void)state;
    static const char long_one[] = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
                                   "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcde+";
    static const struct {
        const char *subject, *id;
    } cases[] = {
        {"ada", "ada"}, {"a.b_c-9", "a.b_c-9"}, {"a@b", "a:40b"}, {"a:40b", "a:3A40b"}, {"\xc3\xa9", ":C3:A9"}};
    char id[GS_BAN_ID_SIZE];
    char other[GS_BAN_ID_SIZE];
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_true(gs_slice_is(gs_ban_id(text(cases[i].subject), id), cases[i].id));
    }
    assert_int_equal(gs_ban_id(gs_slice_make(long_one, 127), id).length, 127);
    assert_memory_equal(id, long_one, 127);
    struct gs_slice hashed = gs_ban_id(text(long_one), id); /* 127 bytes, and one that takes three */
    assert_int_equal(hashed.length, 66);
    assert_true(gs_id_valid(hashed) && id[0] == ':' && id[1] == ':');
    assert_true(gs_slice_compare(gs_ban_id(hashed, other), hashed) != 0);
}

static void test_a_decision_is_read_as_it_was_written(void **state) {
    (void)state;
    const uint64_t ends[] = {GS_BAN_FOR_EVER, 77};
    for (int i = 0; i < 2; i++) {
        struct gs_buffer value = {0};
        struct gs_ban ban = ban_of("a@b", ends[i]);
        struct gs_ban found = {0};
        gs_ban_write(&ban, &value);
        struct gs_slice written = gs_slice_make(value.bytes, value.length);
        struct gs_reader reader;
        gs_reader_init(&reader, value.bytes, value.length);
        (void)gs_read_value(&reader);
        assert_int_equal(gs_reader_finish(&reader), 0); /* canonical */
        assert_int_equal(gs_ban_read(text("a:40b"), written, &found), 0);
        assert_true(found.banned && found.until_ms == ends[i] && found.at_ms == 5);
        assert_true(gs_slice_is(found.subject, "a@b") && gs_slice_is(found.reason, "aimbot"));
        assert_true(gs_slice_is(found.by, "admin"));
        assert_int_equal(gs_ban_read(text("eve"), written, &found), GS_EFORMAT); /* another's */
        for (size_t length = 0; length < value.length; length++) {
            assert_int_equal(gs_ban_read(text("a:40b"), gs_slice_make(value.bytes, length), &found), GS_EFORMAT);
        }
        gs_buffer_close(&value);
    }
}

static void test_the_table(void **state) {
    (void)state;
    struct gs_bans *bans = gs_bans_new();
    struct gs_arena arena = {0};
    struct gs_ban found;
    const struct gs_ban eve = ban_of("eve", GS_BAN_FOR_EVER);
    const struct gs_ban bob = ban_of("bob", NOW_MS + 1);
    const struct gs_ban lifted = {.subject = eve.subject};
    unsigned generation = gs_bans_generation(bans);
    assert_true(generation != 0 && gs_bans_until(bans, text("eve")) == 0);
    put(bans, &eve);
    assert_true(gs_bans_generation(bans) != generation);
    generation = gs_bans_generation(bans);
    put(bans, &bob);
    put(bans, &bob);
    assert_true(gs_bans_until(bans, text("eve")) == GS_BAN_FOR_EVER && gs_bans_until(bans, text("bob")) == NOW_MS + 1);
    assert_true(gs_bans_until(bans, text("ev")) == 0 && gs_bans_until(bans, text("evelyn")) == 0);
    assert_int_equal(gs_bans_find(bans, text("bob"), NOW_MS, &arena, &found), 0);
    assert_int_equal(gs_bans_find(bans, text("bob"), NOW_MS + 1, &arena, &found), GS_ENOTFOUND); /* it is over */
    put(bans, &lifted);
    put(bans, &lifted);
    assert_true(gs_bans_generation(bans) != generation && gs_bans_until(bans, text("eve")) == 0);
    assert_true(gs_bans_until(bans, text("bob")) == NOW_MS + 1);
    gs_arena_close(&arena);
    gs_bans_free(bans);
}

static void test_pages(void **state) {
    (void)state;
    static const char *const names[] = {"d", "b", "a", "e", "c"};
    struct gs_bans *bans = gs_bans_new();
    struct gs_arena arena = {0};
    struct gs_ban *page = NULL;
    uint32_t count = 0;
    bool more = false;
    for (int i = 0; i < 5; i++) {
        const struct gs_ban ban = ban_of(names[i], names[i][0] == 'b' ? NOW_MS : GS_BAN_FOR_EVER); /* b is over */
        put(bans, &ban);
    }
    gs_bans_list(bans, text(""), 2, NOW_MS, &arena, &page, &count, &more);
    assert_true(count == 2 && more && gs_slice_is(page[0].subject, "a") && gs_slice_is(page[1].subject, "c"));
    gs_bans_list(bans, text("c"), 2, NOW_MS, &arena, &page, &count, &more);
    assert_true(count == 2 && !more && gs_slice_is(page[0].subject, "d") && gs_slice_is(page[1].subject, "e"));
    gs_bans_list(bans, text("cc"), 1, NOW_MS, &arena, &page, &count, &more);
    assert_true(count == 1 && more && gs_slice_is(page[0].subject, "d"));
    gs_bans_list(bans, text("e"), 2, NOW_MS, &arena, &page, &count, &more);
    assert_true(count == 0 && !more);
    gs_arena_close(&arena);
    gs_bans_free(bans);
}

/* In an order that no start has: each goes somewhere in between. */
static void fill(struct gs_bans *bans, char first, uint64_t until_ms) {
    char name[16];
    for (uint32_t i = 0; i < GS_BANS_MAX; i++) {
        snprintf(name, sizeof name, "%c%u", first, (unsigned)(i * 7919U % GS_BANS_MAX));
        const struct gs_ban ban = ban_of(name, until_ms);
        put(bans, &ban);
    }
}

static void test_as_many_as_there_may_be(void **state) {
    (void)state;
    struct gs_bans *bans = gs_bans_new();
    struct gs_ban one = ban_of("a5", 0);
    fill(bans, 'a', NOW_MS + 1);
    assert_true(gs_bans_are_full(bans, NOW_MS));
    assert_false(gs_bans_are_full(bans, NOW_MS + 1));
    assert_true(gs_bans_until(bans, text("a0")) != 0 && gs_bans_until(bans, text("a99999")) != 0);
    one.banned = false;
    put(bans, &one);
    assert_false(gs_bans_are_full(bans, NOW_MS));
    gs_bans_free(bans);
}

/* Those that were over a day ago make room; others may be in force again when a clock is set right. */
static void test_what_is_long_over_leaves(void **state) {
    (void)state;
    struct gs_bans *bans = gs_bans_new();
    char id[GS_BAN_ID_SIZE];
    const uint64_t later_ms = NOW_MS + (uint64_t)GS_BAN_KEPT_MS + 1;
    const struct gs_ban younger = ban_of("a7", NOW_MS + 1);
    const struct gs_ban last = ban_of("last", GS_BAN_FOR_EVER);
    const struct gs_ban lifted = {.subject = younger.subject};
    fill(bans, 'a', NOW_MS);
    put(bans, &lifted);
    put(bans, &younger);
    assert_true(gs_bans_until(bans, text("a8")) == NOW_MS);
    gs_bans_put(bans, gs_ban_id(last.subject, id), &last, later_ms);
    assert_true(gs_bans_until(bans, text("a8")) == 0 && gs_bans_until(bans, text("a7")) == NOW_MS + 1);
    assert_true(gs_bans_until(bans, last.subject) == GS_BAN_FOR_EVER);
    gs_bans_free(bans);
}

/* The decision as a write of this node, on its way to the store. */
static struct gs_command *decide(struct core_fixture *fixture, const struct gs_ban *ban, bool internal, int *answered) {
    struct gs_command *command = core_write_new(1, answered);
    struct gs_write *write = core_write_set(command, 0, "x", "[{'op':'set','path':'/ban','value':[]}]");
    struct gs_write_change *change = (struct gs_write_change *)write->changes;
    struct gs_op *op = (struct gs_op *)change->ops;
    struct gs_buffer value = {0};
    char id[GS_BAN_ID_SIZE];
    struct gs_slice name = gs_ban_id(ban->subject, id);
    gs_ban_write(ban, &value);
    op->value = gs_slice_make(gs_arena_copy(&command->arena, value.bytes, value.length), value.length);
    change->aggregate_type = text(GS_BAN_TYPE);
    change->aggregate_id = gs_slice_make(gs_arena_copy(&command->arena, name.bytes, name.length), name.length);
    write->internal = internal;
    gs_buffer_close(&value);
    core_ask(fixture, command);
    return command;
}

static void test_the_table_follows_the_log(void **state) {
    (void)state;
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    struct gs_bans *bans = gs_bans_new();
    struct gs_ban ban = ban_of("a@b", GS_BAN_FOR_EVER);
    int answered = 0;
    assert_non_null(fixture);
    core_open(fixture, 0);
    assert_int_equal(core_start(fixture), 0);
    struct gs_command *command = decide(fixture, &ban, false, &answered);
    assert_int_equal(command->result.write.items[0].error, GS_EINVAL); /* no client's */
    gs_command_free(command);

    command = decide(fixture, &ban, true, &answered);
    gs_bans_follow(bans, fixture->core, &fixture->update, true, NOW_MS);
    assert_true(gs_bans_until(bans, ban.subject) == 0); /* it may still be lost */
    core_store(fixture, 0);
    gs_bans_follow(bans, fixture->core, &fixture->update, false, NOW_MS);
    assert_true(gs_bans_until(bans, ban.subject) == GS_BAN_FOR_EVER);
    gs_command_free(command);

    core_restart(fixture);
    gs_bans_free(bans);
    bans = gs_bans_new();
    gs_bans_follow(bans, fixture->core, &fixture->update, true, NOW_MS);
    assert_true(gs_bans_until(bans, ban.subject) == GS_BAN_FOR_EVER);

    ban.banned = false;
    command = decide(fixture, &ban, true, &answered);
    core_store(fixture, 0);
    gs_bans_follow(bans, fixture->core, &fixture->update, false, NOW_MS);
    assert_true(gs_bans_until(bans, ban.subject) == 0);
    gs_command_free(command);
    gs_bans_free(bans);
    core_close(fixture);
    free(fixture);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ids),
        cmocka_unit_test(test_a_decision_is_read_as_it_was_written),
        cmocka_unit_test(test_the_table),
        cmocka_unit_test(test_pages),
        cmocka_unit_test(test_as_many_as_there_may_be),
        cmocka_unit_test(test_what_is_long_over_leaves),
        cmocka_unit_test(test_the_table_follows_the_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
