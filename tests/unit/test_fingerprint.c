/* Parts against an aggregate without any: after whatever changes they give the same fingerprint and the same state, for
 * the price of the change. */
#include "tests/unit/failing_memory.h"
#include "tests/unit/random.h"
#include "tests/unit/replica_fixture.h"

#include <globalstate/parts.h>

#include <stdio.h>

enum { AN_EVENT = 500, WRITERS = 3, ROUNDS = 80 };

#define SCORE "{'op':'score','path':'/b','member':'m%u','to':7}"
#define RISE "{'op':'score','path':'/c','member':'m%u','by':1}"
#define ELEMENT "{'op':'add','path':'/deep/s','value':%u}"
#define COUNT "{'op':'increment','path':'/m/k%u/n','by':1}"

/* `op` has a %u, or none. */
static void write_op(const char *op, unsigned number, struct gs_buffer *out) {
    const char *at = strstr(op, "%u");
    gs_buffer_byte(out, out->length == 0 ? '[' : ',');
    gs_buffer_append(out, op, at ? (size_t)(at - op) : strlen(op));
    if (at) {
        gs_buffer_printf(out, "%u%s", number, at + 2);
    }
}

static struct gs_delta write_many(struct replica *replica, const char *op, unsigned first, unsigned count,
                                  struct gs_arena *arena) {
    struct gs_buffer ops = {0};
    for (unsigned i = 0; i < count; i++) {
        write_op(op, first + i, &ops);
    }
    gs_buffer_append(&ops, "]", 2);
    struct gs_delta delta = replica_write(replica, replica->seq + 1, (const char *)ops.bytes, arena);
    gs_buffer_close(&ops);
    return delta;
}

static void fill(struct replica *replica, const char *op, unsigned first, unsigned count) {
    for (unsigned done = 0; done < count; done += AN_EVENT) {
        struct gs_arena arena = {0};
        write_many(replica, op, first + done, count - done < AN_EVENT ? count - done : AN_EVENT, &arena);
        gs_arena_close(&arena);
    }
}

static size_t refresh(struct gs_aggregate *state) {
    size_t spent = 0;
    assert_int_equal(gs_aggregate_refresh(state, SIZE_MAX, &spent), 0);
    return spent;
}

static bool fingerprints_equal(const struct gs_aggregate *a, const struct gs_aggregate *b) {
    struct gs_buffer x = {0};
    struct gs_buffer y = {0};
    assert_int_equal(gs_aggregate_fingerprint(a, &x), 0);
    assert_int_equal(gs_aggregate_fingerprint(b, &y), 0);
    bool equal = gs_slice_compare(gs_slice_make(x.bytes, x.length), gs_slice_make(y.bytes, y.length)) == 0;
    gs_buffer_close(&x);
    gs_buffer_close(&y);
    return equal;
}

static void assert_parts(struct gs_aggregate *state, enum gs_encode_form form) {
    struct gs_buffer bytes = {0};
    struct gs_aggregate *plain = NULL;
    refresh(state);
    assert_int_equal(gs_aggregate_encode_parts(state, &bytes), 0);
    assert_int_equal(gs_aggregate_decode(bytes.bytes, bytes.length, NULL, &plain), 0);
    assert_true(encodings_equal(state, plain, form));
    assert_true(fingerprints_equal(state, plain));
    gs_aggregate_free(plain);
    gs_buffer_close(&bytes);
}

static void clean(struct gs_aggregate *state) {
    int error = GS_EBUSY;
    while (error == GS_EBUSY) {
        error = gs_aggregate_compact_parts(state, true, 20000, &(size_t){0});
    }
    assert_int_equal(error, 0);
}

static struct gs_delta write_any(struct replica *writer, struct random *random, struct gs_arena *arena) {
    static const char *const often[] = {
        SCORE,
        RISE,
        ELEMENT,
        COUNT,
        "{'op':'score','path':'/b','member':'m%u','by':2}",
        "{'op':'remove','path':'/b','value':'m%u'}",
        "{'op':'remove','path':'/c','value':'m%u'}",
        "{'op':'remove','path':'/deep/s','value':%u}",
        "{'op':'unset','path':'/m/k%u'}",
        "{'op':'set','path':'/m/k%u','value':{}}",
        "{'op':'insert','path':'/m/k%u/l','index':0,'value':1}",
        "{'op':'set','path':'/r%u','value':true}",
    };
    static const char *const seldom[] = {
        "{'op':'create','path':'/b','type':'leaderboard'}",
        "{'op':'create','path':'/deep/s','type':'set'}",
        "{'op':'unset','path':'/c'}",
        "{'op':'unset','path':'/deep'}",
        "{'op':'unset','path':'/b'}",
    };
    if (random_below(random, 20) == 0) {
        return write_many(writer, seldom[random_below(random, sizeof seldom / sizeof *seldom)], 0, 1, arena);
    }
    const char *op = often[random_below(random, sizeof often / sizeof *often)];
    unsigned count = random_below(random, 2) == 0 ? 1 : 1 + random_below(random, 300);
    return write_many(writer, op, random_below(random, 2500), count, arena);
}

/* Writers at the same time, whose origins come one by one and each sort before the others. */
static void test_random_histories(void **state) {
    (void)state;
    struct random random = {.state = 23};
    struct replica writers[WRITERS] = {replica_new(WRITERS)};
    const char *const first[] = {SCORE, RISE, ELEMENT, COUNT};
    for (size_t i = 0; i < sizeof first / sizeof *first; i++) {
        fill(&writers[0], first[i], 0, 2000);
    }
    fill(&writers[0], "{'op':'add','path':'/z','value':%u}", 0, 2500);
    for (int i = 1; i < WRITERS; i++) {
        writers[i] =
            (struct replica){.state = gs_aggregate_clone(writers[0].state, NULL), .origin = origin_of(WRITERS - i)};
    }
    for (int round = 0; round < ROUNDS; round++) {
        struct gs_arena arena = {0};
        struct gs_delta deltas[WRITERS];
        int count = round < WRITERS ? round + 1 : WRITERS;
        for (int i = 0; i < count; i++) {
            deltas[i] = write_any(&writers[i], &random, &arena);
        }
        for (int i = 0; i < count * WRITERS; i++) {
            assert_int_equal(gs_aggregate_apply(writers[i % WRITERS].state, &deltas[i / WRITERS]), 0);
            assert_int_not_equal(gs_aggregate_refresh(writers[1].state, 3000, &(size_t){0}), GS_ENOMEM);
        }
        assert_parts(writers[0].state, GS_ENCODE_FULL);
        assert_true(gs_aggregate_has_parts(writers[0].state));
        if (round % 10 == 9) { /* one that is behind with its parts all the while, and cleans */
            clean(writers[1].state);
            assert_parts(writers[1].state, GS_ENCODE_CANONICAL);
            assert_true(fingerprints_equal(writers[0].state, writers[1].state));
        }
        gs_arena_close(&arena);
    }
    fill(&writers[0], "{'op':'unset','path':''}", 0, 1);
    assert_parts(writers[0].state, GS_ENCODE_FULL);
    for (int i = 0; i < WRITERS; i++) {
        gs_aggregate_free(writers[i].state);
    }
}

/* Marks of members that are gone keep their parts; when they come back, runs begin where parts do already. */
static void test_members_come_back(void **state) {
    (void)state;
    struct replica both[] = {replica_new(1), replica_new(1)};
    for (int i = 0; i < 2; i++) {
        fill(&both[i], ELEMENT, 0, GS_PARTS_ENTRIES);
        fill(&both[i], RISE, 100, 300);
        refresh(both[0].state);
        fill(&both[i], "{'op':'unset','path':'/c'}", 0, 1);
        fill(&both[i], RISE, 10000, 100); /* runs between the head, which every change touches, and those below */
    }
    for (unsigned member = 399; member >= 100; member--) {
        fill(&both[0], RISE, member, 1);
        fill(&both[1], RISE, member, 1);
        refresh(both[0].state);
        assert_true(fingerprints_equal(both[0].state, both[1].state));
    }
    gs_aggregate_free(both[0].state);
    gs_aggregate_free(both[1].state);
}

/* Long values keep a part apart from the one before it when the entry that began its run is gone. When that comes back,
 * the run before it is shorter, though nothing has touched it. */
static void test_long_entries_come_back(void **state) {
    (void)state;
    enum { LONG_ONES = 100 };
    struct replica a = replica_new(1);
    char set[600];
    snprintf(set, sizeof set, "{'op':'set','path':'/long/k%%u','value':'%500s'}", "");
    fill(&a, ELEMENT, 0, GS_PARTS_ENTRIES);
    fill(&a, set, 0, LONG_ONES);
    for (unsigned i = 0; i < LONG_ONES; i++) {
        fill(&a, "{'op':'unset','path':'/long/k%u'}", i, 1);
        refresh(a.state);
        fill(&a, set, i, 1);
        assert_parts(a.state, GS_ENCODE_FULL);
    }
    gs_aggregate_free(a.state);
}

/* Whatever comes first of a season ends the one before. */
static void test_seasons(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    fill(&a, SCORE, 0, 1000);
    fill(&a, ELEMENT, 0, 5000);
    struct gs_aggregate *before = gs_aggregate_clone(a.state, NULL);
    static const char *const ops[] = {"{'op':'reset','path':'/b','season':1}", SCORE, "{'op':'unset','path':'/b'}"};
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++) {
        struct gs_delta delta = write_many(&a, ops[i], 0, 1, &arena);
        struct gs_aggregate *other = gs_aggregate_clone(before, NULL);
        refresh(other);
        assert_int_equal(gs_aggregate_apply(other, &delta), 0);
        assert_parts(other, GS_ENCODE_FULL);
        gs_aggregate_free(other);
    }
    gs_aggregate_free(before);
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

static void test_a_change_costs_its_own(void **state) {
    (void)state;
    struct replica a = replica_new(1);
    fill(&a, RISE, 0, 60000);
    size_t all = refresh(a.state);
    fill(&a, RISE, 31234, 1);
    assert_in_range(refresh(a.state), 1, all / 100);
    /* A new season, among the marks of the old one. */
    fill(&a, "{'op':'unset','path':'/c'}", 0, 1);
    assert_parts(a.state, GS_ENCODE_FULL);
    fill(&a, RISE, 31234, 1);
    assert_in_range(refresh(a.state), 1, all / 100);
    clean(a.state);
    assert_false(gs_aggregate_has_parts(a.state));
    assert_in_range(gs_aggregate_bytes(a.state), 1, 10000);
    gs_aggregate_free(a.state);
}

/* Of equal contexts, so that nothing but the entry tells them apart. */
static void test_every_kind_of_entry_counts(void **state) {
    (void)state;
    static const char *const ops[] = {
        SCORE,
        ELEMENT,
        COUNT,
        "{'op':'score','path':'/b','member':'m5','to':%u}",
        "{'op':'set','path':'/e%u','value':{}}",
        "{'op':'create','path':'/f%u','type':'set'}",
    };
    struct replica a = replica_new(1);
    fill(&a, SCORE, 0, GS_PARTS_ENTRIES + 1);
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++) {
        struct replica b = a;
        b.state = gs_aggregate_clone(a.state, NULL);
        fill(&a, ops[i], 1, 1);
        fill(&b, ops[i], 2, 1);
        assert_false(fingerprints_equal(a.state, b.state));
        gs_aggregate_free(b.state);
    }
    gs_aggregate_free(a.state);
}

/* Regions of all later versions make these bytes, from this size on. */
static void test_the_format(void **state) {
    (void)state;
    struct replica a = replica_new(1);
    struct gs_buffer fingerprint = {0};
    struct gs_buffer hex = {0};
    fill(&a, ELEMENT, 0, GS_PARTS_ENTRIES);
    assert_false(gs_aggregate_has_fingerprint(a.state));
    fill(&a, ELEMENT, GS_PARTS_ENTRIES, 1);
    assert_int_equal(gs_aggregate_fingerprint(a.state, &fingerprint), 0);
    gs_buffer_hex(&hex, fingerprint.bytes, fingerprint.length);
    gs_buffer_byte(&hex, 0);
    assert_string_equal((const char *)hex.bytes, "930492c410010000000000000000000000000000000ac420"
                                                 "7441047b36f880dd31cd743a38b68e2c9dda86cc7dfc860d21f5c6b32b2e409f");
    gs_buffer_close(&fingerprint);
    gs_buffer_close(&hex);
    gs_aggregate_free(a.state);
}

static void test_out_of_memory(void **state) {
    (void)state;
    struct replica a = replica_new(1);
    struct failing_memory failing = {0};
    const struct gs_memory memory = failing_memory(&failing);
    fill(&a, RISE, 0, 5000);
    struct gs_aggregate *copy = gs_aggregate_clone(a.state, &memory);
    size_t bytes = gs_aggregate_bytes(copy);
    for (uint64_t nth = 1; !gs_aggregate_has_parts(copy); nth += 1 + nth / 16) {
        assert_int_equal(gs_aggregate_bytes(copy), bytes);
        failing.fail_at = failing.count + nth;
        int error = gs_aggregate_refresh(copy, SIZE_MAX, &(size_t){0});
        assert_int_equal(error, failing.count >= failing.fail_at ? GS_ENOMEM : 0);
    }
    failing.fail_at = 0;
    assert_parts(copy, GS_ENCODE_FULL);
    gs_aggregate_free(copy);
    assert_int_equal(failing.live, 0);
    gs_aggregate_free(a.state);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_histories),
        cmocka_unit_test(test_a_change_costs_its_own),
        cmocka_unit_test(test_every_kind_of_entry_counts),
        cmocka_unit_test(test_the_format),
        cmocka_unit_test(test_seasons),
        cmocka_unit_test(test_members_come_back),
        cmocka_unit_test(test_long_entries_come_back),
        cmocka_unit_test(test_out_of_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
