/* Seasons of leaderboards: the latest one wins whole, in whatever order and by whichever way things arrive. */
#include "tests/unit/random.h"
#include "tests/unit/replica_fixture.h"

#include <globalstate/schema.h>

#include <stdio.h>

enum { WRITERS = 3, EVENTS = 30, HISTORIES = 600 };

#define RESET(n) "{'op':'reset','path':'/m/b','season':" #n "}"
#define BY(member) "{'op':'score','path':'/m/b','member':'" member "','by':1}"
#define TO(member) "{'op':'score','path':'/m/b','member':'" member "','to':10}"
#define BEST(n) "{'op':'score','path':'/m/b','member':'x','max':" #n "},{'op':'max','path':'/m/n','by':" #n "}"

/* As it comes out of the wire. */
static struct gs_delta send(struct replica *writer, const char *ops, struct gs_arena *arena) {
    struct gs_delta delta = replica_write(writer, writer->seq + 1, ops, arena);
    struct gs_origin_table table = {0};
    struct gs_buffer bytes = {0};
    struct gs_reader reader;
    assert_int_equal(gs_delta_encode(&delta, &table, &bytes), 0);
    gs_reader_init(&reader, gs_arena_copy(arena, bytes.bytes, bytes.length), bytes.length);
    assert_int_equal(gs_delta_decode(&reader, &table, arena, &delta), 0);
    gs_origin_table_close(&table);
    gs_buffer_close(&bytes);
    return delta;
}

static void meet(const char *first, const char *ours, const char *theirs, const char *shown) {
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    struct replica b = replica_new(2);
    send(&a, first, &arena);
    assert_int_equal(gs_aggregate_join(b.state, a.state), 0);
    const struct gs_delta deltas[] = {send(&a, ours, &arena), send(&b, theirs, &arena)};
    assert_int_equal(gs_aggregate_apply(a.state, &deltas[1]), 0);
    assert_int_equal(gs_aggregate_apply(b.state, &deltas[0]), 0);
    assert_json(a.state, shown);
    assert_same(a.state, b.state);
    gs_aggregate_free(a.state);
    gs_aggregate_free(b.state);
    gs_arena_close(&arena);
}

static void test_at_the_same_time(void **state) {
    (void)state;
    static const char old[] = "[" TO("x") "," BY("y") "]";
    meet(old, "[" RESET(1) "]", "[" TO("z") "," BY("y") "]", "{'m':{'b':[]}}");
    meet(old, "[" RESET(1) "," BY("y") "]", "[" RESET(1) "," BY("y") "]", "{'m':{'b':[{'member':'y','score':2}]}}");
    meet(old, "[" RESET(1) "," TO("x") "]", "[" RESET(7) "," BY("y") "]", "{'m':{'b':[{'member':'y','score':1}]}}");
    meet(old, "[" RESET(1) "," BY("y") "]", "[{'op':'unset','path':''}]", "{'m':{'b':[{'member':'y','score':1}]}}");
    /* Once more is nothing; the season outlasts the board. */
    meet("[" RESET(3) "," BY("y") "]", "[" RESET(3) "," BY("y") "]", "[" BY("y") "]",
         "{'m':{'b':[{'member':'y','score':3}]}}");
    meet("[" RESET(3) "," TO("x") "]", "[{'op':'unset','path':'/m'}," BY("y") "]", "[" BY("y") "]",
         "{'m':{'b':[{'member':'y','score':2}]}}");
}

static void test_refusals(void **state) {
    (void)state;
    static const char *const wrong[] = {"[" RESET(2) "]", "[" RESET(0) "]", "[" RESET(4294967296) "]",
                                        "[" RESET(null) "]"};
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    send(&a, "[" RESET(3) "]", &arena);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        struct gs_delta delta;
        struct gs_problem problem;
        assert_int_not_equal(replica_prepare(&a, 2, wrong[i], &arena, &delta, &problem), 0);
        assert_string_equal(problem.field, "/ops/0/season");
    }
    assert_int_equal(decode_field(GS_TYPE_LEADERBOARD, "\x92\x03\x90", 3), 0);
    assert_int_equal(decode_field(GS_TYPE_LEADERBOARD, "\x92\x00\x90", 3), GS_EFORMAT);
    assert_int_not_equal(decode_field(GS_TYPE_MAP, "\x92\x03\x90", 3), 0);
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

/* As rollbacks and imports of forks do. */
static uint32_t count_again(const struct replica *now, const struct gs_change *change, struct gs_arena *arena) {
    const struct gs_op op = {
        .kind = change->kind, .path = change->path, .value = change->value, .member = change->member, .again = change};
    const struct gs_stamp stamp = {.origin = origin_of(9), .seq = 1};
    struct gs_delta delta;
    assert_int_equal(gs_aggregate_prepare(now->state, &op, 1, &stamp, "", arena, &delta, NULL), 0);
    return delta.count;
}

static void test_what_is_done_again_stays_in_its_season(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    struct gs_delta old = send(
        &a, "[" RESET(1) "," TO("x") ",{'op':'unset','path':'/m/b'}," TO("x") ",{'op':'unset','path':''}," TO("x") "]",
        &arena);
    for (uint32_t i = 1; i < old.count; i++) {
        assert_int_equal(count_again(&a, &old.changes[i], &arena), 1);
    }
    send(&a, "[" RESET(2) "," TO("x") "]", &arena);
    for (uint32_t i = 0; i < old.count; i++) {
        assert_int_equal(count_again(&a, &old.changes[i], &arena), 0);
    }
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

static void play(struct random *random) {
    static const char *const ops[] = {"[" BY("x") "]",
                                      "[" BY("x") "," TO("y") "]",
                                      "[" TO("x") "]",
                                      "[" BEST(30) "," BEST(10) "]",
                                      "[" BEST(20) "]",
                                      "[{'op':'remove','path':'/m/b','value':'x'}]",
                                      "[{'op':'unset','path':'/m/b'}]",
                                      "[{'op':'unset','path':''}]"};
    struct gs_arena arena = {0};
    struct replica writers[WRITERS] = {replica_new(1), replica_new(2), replica_new(3)};
    struct gs_delta deltas[EVENTS];
    struct gs_schema ties;
    assert_int_equal(gs_schema_read(value_of(&arena, "{'fields':{'/m/b':{'type':'leaderboard','ties':'first'}}}"),
                                    &arena, &ties, NULL),
                     0);
    for (int i = 0; i < WRITERS; i++) {
        writers[i].schema = random_below(random, 2) ? &ties : NULL;
        writers[i].records_attempts = random_below(random, 2);
    }
    for (uint32_t i = 0; i < EVENTS; i++) {
        struct replica *writer = &writers[random_below(random, WRITERS)];
        uint32_t what = random_below(random, sizeof ops / sizeof *ops + 1);
        char reset[64];
        snprintf(reset, sizeof reset, "[{'op':'reset','path':'/m/b','season':%u}]", 1 + i / 8);
        assert_int_equal(gs_aggregate_join(writer->state, writers[random_below(random, WRITERS)].state), 0);
        deltas[i] = send(writer, what == 0 ? reset : ops[what - 1], &arena);
    }
    struct gs_aggregate *applied = gs_aggregate_new(NULL);
    struct gs_aggregate *joined = gs_aggregate_new(NULL);
    for (uint32_t left = EVENTS; left > 0; left--) {
        struct gs_delta *delta = &deltas[random_below(random, left)];
        assert_int_equal(gs_aggregate_apply(applied, delta), 0);
        join_delta(joined, delta);
        assert_same(applied, joined);
        assert_round_trip(applied);
        *delta = deltas[left - 1];
    }
    for (int i = 1; i < WRITERS; i++) {
        assert_int_equal(gs_aggregate_join(writers[0].state, writers[i].state), 0);
        gs_aggregate_free(writers[i].state);
    }
    assert_same(writers[0].state, applied);
    gs_aggregate_free(writers[0].state);
    gs_aggregate_free(applied);
    gs_aggregate_free(joined);
    gs_arena_close(&arena);
}

static void test_any_order(void **state) {
    (void)state;
    struct random random = {.state = 1};
    for (int i = 0; i < HISTORIES; i++) {
        play(&random);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_at_the_same_time),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_what_is_done_again_stays_in_its_season),
        cmocka_unit_test(test_any_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
