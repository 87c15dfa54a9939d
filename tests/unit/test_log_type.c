/* The log type: its cost at any size, allocation failures, and its encoding. tests/property has its semantics. */
#include "tests/unit/failing_memory.h"
#include "tests/unit/random.h"
#include "tests/unit/replica_fixture.h"

#include <globalstate/entries.h>
#include <globalstate/fields.h>

#include <stdio.h>

static const struct gs_slice chat = {(const uint8_t *)"chat", 4};
static const struct gs_path path = {.depth = 1, .names = &chat};

/* Appends `count` values in events of `each`, which is less than 16. */
static void fill(struct replica *replica, uint32_t count, uint32_t each, uint32_t keep) {
    const uint8_t values[16] = {(uint8_t)(0x90 + each)}; /* msgpack: an array of zeros */
    const struct gs_op op = {.kind = GS_OP_APPEND, .path = path, .value = {values, each + 1}, .keep = keep};
    for (uint32_t i = 0; i < count; i += each) {
        struct gs_arena arena = {0};
        struct gs_delta delta;
        replica->seq++;
        const struct gs_stamp stamp = {.origin = replica->origin, .seq = replica->seq, .clock = replica->seq};
        assert_int_equal(gs_aggregate_prepare(replica->state, &op, 1, &stamp, "", &arena, &delta, NULL), 0);
        assert_int_equal(gs_aggregate_apply(replica->state, &delta), 0);
        gs_arena_close(&arena);
    }
}

static size_t count_encoded(const struct gs_aggregate *state) {
    struct gs_buffer bytes = {0};
    assert_int_equal(gs_aggregate_encode(state, GS_ENCODE_FULL, &bytes), 0);
    size_t length = bytes.length;
    gs_buffer_close(&bytes);
    return length;
}

static void test_a_million_appends_leave_a_hundred_entries(void **state) {
    (void)state;
    struct replica a = replica_new(1);
    fill(&a, 1000, 10, 100);
    size_t resident = gs_aggregate_bytes(a.state);
    size_t encoded = count_encoded(a.state);
    fill(&a, 999000, 10, 100);
    assert_int_equal(gs_aggregate_count_entries(a.state, &path), 100);
    assert_int_equal(gs_aggregate_bytes(a.state), resident);
    assert_int_equal(count_encoded(a.state), encoded + 100 * 8 + 4); /* each seq and clock has four bytes more */
    gs_aggregate_free(a.state);
}

static void test_a_lower_limit_takes_effect_at_once(void **state) {
    (void)state;
    struct replica a = replica_new(1);
    fill(&a, 10000, 10, 0);
    for (int i = 0; i < 3; i++) { /* each append removes some thousand hidden entries */
        fill(&a, 1, 1, 100);
        assert_int_equal(gs_aggregate_count_entries(a.state, &path), 100);
    }
    assert_in_range(count_encoded(a.state), 100, 1500);
    gs_aggregate_free(a.state);
}

/* The allocations of an event with several operations, of a schema's look at its result, and of the last page. */
static uint64_t count_allocations(uint32_t size, uint32_t keep) {
    struct failing_memory counting = {0};
    const struct gs_memory memory = failing_memory(&counting);
    struct replica a = {.state = gs_aggregate_new(&memory), .origin = origin_of(1)};
    struct gs_arena arena = {0};
    struct gs_delta delta;
    char ops[256];
    fill(&a, size, 10, keep);
    (void)snprintf(ops, sizeof ops,
                   "[{'op':'append','path':'/chat','value':1,'keep':%u},{'op':'require','path':'/chat/5','equals':0},"
                   "{'op':'append','path':'/chat','values':[2,3]},{'op':'increment','path':'/n','by':1}]",
                   (unsigned)(keep > 0 ? keep : UINT32_MAX));
    counting.count = 0;
    assert_int_equal(replica_prepare(&a, a.seq + 1, ops, &arena, &delta, NULL), 0);
    struct gs_preview *preview = gs_preview_new(a.state, &delta);
    uint32_t entries = 0;
    assert_int_equal(gs_preview_count_entries(preview, &path, &entries), 0);
    assert_int_equal(entries, size + (keep > 0 ? 2 : 3));
    gs_preview_free(preview);
    struct gs_memory output = memory;
    struct gs_buffer page = {.memory = &output};
    const struct gs_entries_wanted last = {.from = 1, .limit = 2, .is_last = true};
    assert_int_equal(gs_aggregate_write_entries(a.state, NULL, &path, &last, &page, NULL), 0);
    gs_buffer_close(&page);
    uint64_t count = counting.count;
    gs_arena_close(&arena);
    gs_aggregate_free(a.state);
    return count;
}

static void test_an_event_does_not_copy_the_log(void **state) {
    (void)state;
    assert_int_equal(count_allocations(50000, 0), count_allocations(10, 0));
    assert_int_equal(count_allocations(50000, 50000), count_allocations(10, 10));
}

/* Logs that span several chunks of the store, against an array. */
static void test_large_logs_with_late_entries(void **state) {
    (void)state;
    enum { APPENDS = 1500, KEEP = 400 };
    struct random random = {.state = 1};
    struct gs_arena arena = {0};
    struct replica writers[2] = {replica_new(1), replica_new(2)};
    struct gs_buffer wanted = {0};
    gs_buffer_text(&wanted, "{'chat':[");
    for (uint32_t i = 0; i < APPENDS; i++) {
        char ops[96];
        uint32_t who = random_below(&random, 2);
        (void)snprintf(ops, sizeof ops, "[{'op':'append','path':'/chat','value':%u,'keep':%d}]", (unsigned)i, KEEP);
        replica_write(&writers[who], i + 1, ops, &arena);
        if (random_below(&random, 300) == 0) {
            assert_int_equal(gs_aggregate_join(writers[who].state, writers[!who].state), 0);
        }
        if (i >= APPENDS - KEEP) {
            gs_buffer_printf(&wanted, i + 1 < APPENDS ? "%u," : "%u]}", (unsigned)i);
        }
    }
    gs_buffer_byte(&wanted, 0);
    assert_int_equal(gs_aggregate_join(writers[0].state, writers[1].state), 0);
    assert_json(writers[0].state, (const char *)wanted.bytes);
    assert_round_trip(writers[0].state);
    gs_buffer_close(&wanted);
    gs_aggregate_free(writers[0].state);
    gs_aggregate_free(writers[1].state);
    gs_arena_close(&arena);
}

static void test_any_allocation_may_fail(void **state) {
    (void)state;
    static const char ops[] = "[{'op':'append','path':'/chat','values':[1,2],'keep':4},"
                              "{'op':'delete','path':'/chat','index':1},{'op':'append','path':'/chat','value':3},"
                              "{'op':'set','path':'/chat','value':[0,7,2,3]}]";
    bool has_failed = true;
    for (uint64_t number = 1; has_failed; number++) {
        struct failing_memory failing = {0};
        const struct gs_memory memory = failing_memory(&failing);
        struct replica a = {.state = gs_aggregate_new(&memory), .origin = origin_of(1)};
        struct gs_arena arena = {0};
        struct gs_delta delta;
        fill(&a, 5, 1, 0);
        failing.fail_at = failing.count + number;
        if (replica_prepare(&a, 9, ops, &arena, &delta, NULL) != 0) {
            assert_int_equal(replica_prepare(&a, 9, ops, &arena, &delta, NULL), 0);
        }
        if (gs_aggregate_apply(a.state, &delta) != 0) {
            assert_int_equal(gs_aggregate_apply(a.state, &delta), 0);
        }
        has_failed = failing.count >= failing.fail_at;
        failing.fail_at = 0;
        assert_json(a.state, "{'chat':[0,7,2,3]}");
        gs_arena_close(&arena);
        gs_aggregate_free(a.state);
        assert_int_equal(failing.live, 0);
    }
}

static void assert_set_makes(const char *before, const char *after, const char *kinds) {
    struct replica a = replica_new(1);
    struct gs_arena arena = {0};
    char text[256];
    (void)snprintf(text, sizeof text, "[{'op':'append','path':'/chat','values':%s}]", before);
    replica_write(&a, 1, text, &arena);
    (void)snprintf(text, sizeof text, "[{'op':'set','path':'/chat','value':%s}]", after);
    const struct gs_delta delta = replica_write(&a, 2, text, &arena);
    assert_int_equal(delta.count, strlen(kinds));
    for (uint32_t i = 0; i < delta.count; i++) {
        assert_int_equal(gs_op_name((int)delta.changes[i].kind)[0], kinds[i]);
    }
    (void)snprintf(text, sizeof text, "{'chat':%s}", after);
    assert_json(a.state, text);
    gs_arena_close(&arena);
    gs_aggregate_free(a.state);
}

/* The letters stand for update, delete and append. */
static void test_a_set_writes_only_what_differs(void **state) {
    (void)state;
    assert_set_makes("[0,0,0,0]", "[1,0,1,0]", "uu");
    assert_set_makes("[1,2,3]", "[3,4,5]", "da");
    assert_set_makes("[0,5,6]", "[1,5,6,7,0]", "ua");
    assert_set_makes("[1,9]", "[9,2,9]", "da");
    assert_set_makes("[{'a':1,'r':0},{'a':2,'r':0},5]", "[{'a':2,'r':1},5]", "du");
    assert_set_makes("[5,{'id':1,'r':0}]", "[5,{'id':1,'r':1},6]", "ua");
    assert_set_makes("[5,{'id':1,'r':0}]", "[5,{'id':2,'r':0}]", "da");
    assert_set_makes("[0,1,2,3]", "[0,2,1,3]", "da"); /* an id does not pass to a moved value */
}

static void test_a_deletion_wins_in_any_order(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    struct replica b = replica_new(2);
    struct gs_delta deltas[3] = {replica_write(&a, 1, "[{'op':'append','path':'/chat','values':[1,2,3]}]", &arena)};
    assert_int_equal(gs_aggregate_apply(b.state, &deltas[0]), 0);
    deltas[1] = replica_write(&a, 2, "[{'op':'delete','path':'/chat','index':1}]", &arena);
    deltas[2] = replica_write(&b, 3, "[{'op':'set','path':'/chat','value':[7,8,3]}]", &arena);
    assert_int_equal(gs_aggregate_join(a.state, b.state), 0);
    assert_json(a.state, "{'chat':[7,3]}");
    for (int order = 0; order < 6; order++) {
        struct replica applied = replica_new(3);
        struct replica joined = replica_new(4);
        for (int i = 0; i < 3; i++) {
            const struct gs_delta *delta = &deltas[(order + i * (1 + order / 3)) % 3];
            assert_int_equal(gs_aggregate_apply(applied.state, delta), 0);
            join_delta(joined.state, delta);
            assert_same(applied.state, joined.state);
            assert_round_trip(applied.state);
        }
        assert_same(applied.state, a.state);
        gs_aggregate_free(applied.state);
        gs_aggregate_free(joined.state);
    }
    gs_aggregate_free(a.state);
    gs_aggregate_free(b.state);
    gs_arena_close(&arena);
}

#define DECODE(type, payload) decode_field(type, payload, sizeof(payload) - 1)
#define ENTRY(index, clock) "\x96\x00\x01" index clock "\x00\xc0"

static void test_malformed_states_are_rejected(void **state) {
    (void)state;
    assert_int_equal(DECODE(GS_TYPE_LOG, "\x92" ENTRY("\x01", "\x05") ENTRY("\x00", "\x06")), 0);
    assert_int_equal(DECODE(GS_TYPE_LOG, "\x92" ENTRY("\x00", "\x06") ENTRY("\x01", "\x05")), GS_EFORMAT);
    assert_int_equal(DECODE(GS_TYPE_LOG, "\x92" ENTRY("\x00", "\x05") ENTRY("\x00", "\x06")), GS_EFORMAT);
    assert_int_equal(DECODE(GS_TYPE_LOG, "\x90"), GS_EFORMAT);
    assert_int_equal(DECODE(GS_TYPE_LEADERBOARD, "\x92\x90\x91\x93\xa1x\x0e\x91\x95\x00\x01\x00\x05\x92\x01\x07"), 0);
    assert_int_equal(DECODE(GS_TYPE_LEADERBOARD, "\x92\x90\x91\x93\xa1x\x0e\x91\x95\x00\x01\x00\x05\x92\x03\x07"),
                     GS_EFORMAT);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_million_appends_leave_a_hundred_entries),
        cmocka_unit_test(test_a_lower_limit_takes_effect_at_once),
        cmocka_unit_test(test_an_event_does_not_copy_the_log),
        cmocka_unit_test(test_large_logs_with_late_entries),
        cmocka_unit_test(test_any_allocation_may_fail),
        cmocka_unit_test(test_a_set_writes_only_what_differs),
        cmocka_unit_test(test_a_deletion_wins_in_any_order),
        cmocka_unit_test(test_malformed_states_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
