/* What is granted to a bounded counter under names: it counts once, and is spent by who may draw it. */
#include "tests/unit/failing_memory.h"
#include "tests/unit/replica_fixture.h"

#include <globalstate/rights.h>

#include <stdio.h>

#define CREATE "{'op':'create','path':'/n','type':'bounded_counter'}"
#define INCREMENT(by) "{'op':'increment','path':'/n','by':" #by "}"
#define GRANT(by, name) "{'op':'increment','path':'/n','by':" #by ",'once':'" name "'}"
#define GIVE(to, by) "{'op':'transfer','path':'/n','to':'0" #to "000000000000000000000000000000','by':" #by "}"

static const struct gs_slice n = {(const uint8_t *)"n", 1};

struct pair {
    struct gs_arena arena;
    struct replica a; /* draws */
    struct replica b;
};

static struct pair pair_new(void) {
    return (struct pair){.a = replica_new(1), .b = replica_new(2)};
}

static void pair_close(struct pair *pair) {
    gs_aggregate_free(pair->a.state);
    gs_aggregate_free(pair->b.state);
    gs_arena_close(&pair->arena);
}

static void meet(struct pair *pair) {
    assert_int_equal(gs_aggregate_join(pair->a.state, pair->b.state), 0);
    assert_int_equal(gs_aggregate_join(pair->b.state, pair->a.state), 0);
    assert_same(pair->a.state, pair->b.state);
    assert_round_trip(pair->a.state);
}

/* Writes as `stamp` says beside origin and number; 0, or why not. */
static int write_as(struct replica *replica, struct gs_stamp stamp, const char *json, struct gs_arena *arena,
                    struct gs_delta *ret_delta, struct gs_problem *problem) {
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    stamp.origin = replica->origin;
    stamp.seq = replica->seq + 1;
    stamp.clock = replica->seq + 1;
    assert_int_equal(gs_ops_parse(value_of(arena, json), "/ops", arena, &ops, &count, problem), 0);
    int error = gs_aggregate_prepare(replica->state, ops, count, &stamp, "/ops", arena, ret_delta, problem);
    if (error == 0) {
        assert_int_equal(gs_aggregate_apply(replica->state, ret_delta), 0);
        replica->seq++;
    }
    return error;
}

static void write_drawing(struct replica *replica, const char *json, struct gs_arena *arena,
                          struct gs_delta *ret_delta) {
    struct gs_problem problem = {0};
    if (write_as(replica, (struct gs_stamp){.draws = true}, json, arena, ret_delta, &problem) != 0) {
        fail_msg("%s: %s %s", json, problem.field, problem.detail);
    }
}

static void assert_refused(struct replica *replica, const char *ops, int code, const char *field, const char *detail) {
    struct gs_arena arena = {0};
    struct gs_delta delta;
    struct gs_problem problem = {0};
    int error = replica_prepare(replica, 9, ops, &arena, &delta, &problem);
    if (error != code || strcmp(problem.field, field) != 0 || !strstr(problem.detail, detail)) {
        fail_msg("%s: %d, %s: %s", ops, error, problem.field, problem.detail);
    }
    gs_arena_close(&arena);
}

static int copy_pool(void *context, const struct gs_rights *rights) {
    *(int64_t *)context = rights->pool;
    return 0;
}

static int64_t pool_of(const struct gs_aggregate *state) {
    int64_t pool = -1;
    assert_int_equal(gs_aggregate_visit_rights(state, copy_pool, &pool), 0);
    return pool;
}

static void a_name_counts_once(void **state) {
    (void)state;
    struct pair pair = pair_new();
    replica_write(&pair.a, 1, "[" CREATE "]", &pair.arena);
    meet(&pair);
    replica_write(&pair.a, 2, "[" GRANT(100, "daily-31") "]", &pair.arena);
    replica_write(&pair.b, 2, "[" GRANT(100, "daily-31") "," GRANT(5, "gift") "]", &pair.arena);
    meet(&pair);
    assert_json(pair.a.state, "{'n':105}");
    struct gs_delta again = replica_write(&pair.a, 3, "[" GRANT(900, "daily-31") "]", &pair.arena);
    assert_int_equal(again.count, 0);
    assert_refused(&pair.a, "[" GRANT(0, "x") "]", GS_EINVAL, "/ops/0/by", "only a positive amount");
    assert_refused(&pair.a, "[" GRANT(-1, "x") "]", GS_EINVAL, "/ops/0/by", "only a positive amount");
    assert_refused(&pair.a, "[" GRANT(9223372036854775807, "x") "]", GS_EOVERFLOW, "/ops/0/by", "range");
    assert_refused(&pair.a, "[{'op':'draw','path':'/n','by':1}]", GS_EUNKNOWNOP, "/ops/0/op", "known ops are");
    pair_close(&pair);
}

static void only_who_draws_spends(void **state) {
    (void)state;
    struct pair pair = pair_new();
    struct gs_delta delta;
    replica_write(&pair.a, 1, "[" CREATE "," GRANT(10, "a") "," GRANT(5, "b") "]", &pair.arena);
    meet(&pair);
    assert_int_equal(pool_of(pair.a.state), 15);
    assert_refused(&pair.b, "[" INCREMENT(-1) "]", GS_EBOUND, "/ops/0/by", "holds 0 (of 15 in total): 1 missing");
    write_drawing(&pair.a, "[" INCREMENT(-1) "]", &pair.arena, &delta);
    assert_int_equal(delta.count, 2);
    assert_int_equal(delta.changes[0].kind, GS_OP_DRAW);
    assert_int_equal(delta.changes[0].by, 15);
    struct gs_buffer json = {0};
    gs_delta_write_json(&delta, &json);
    gs_buffer_byte(&json, 0);
    assert_string_equal(
        (const char *)json.bytes,
        "[{\"op\":\"draw\",\"path\":\"/n\",\"by\":15},{\"op\":\"increment\",\"path\":\"/n\",\"by\":-1}]");
    gs_buffer_close(&json);
    write_drawing(&pair.a, "[" GIVE(2, 4) "]", &pair.arena, &delta);
    assert_int_equal(delta.count, 1); /* it holds enough */
    meet(&pair);
    assert_int_equal(pool_of(pair.b.state), 0);
    replica_write(&pair.b, 9, "[" INCREMENT(-4) "]", &pair.arena);
    /* What comes later is drawn on top; more than there is, is refused as it would be without. */
    replica_write(&pair.b, 9, "[" GRANT(3, "c") "]", &pair.arena);
    meet(&pair);
    struct gs_problem problem = {0};
    assert_int_equal(write_as(&pair.a, (struct gs_stamp){.draws = true}, "[{'op':'set','path':'/n','value':-1}]",
                              &pair.arena, &delta, &problem),
                     GS_EBOUND);
    assert_non_null(strstr(problem.detail, "needs 14 rights; this region holds 13 (of 13 in total): 1 missing"));
    write_drawing(&pair.a, "[{'op':'set','path':'/n','value':0}]", &pair.arena, &delta);
    meet(&pair);
    assert_json(pair.b.state, "{'n':0}");
    pair_close(&pair);
}

/* What a region has to write again, in its own name, still counts once: also where the field is not there yet. */
static void it_may_be_written_again(void **state) {
    (void)state;
    struct pair pair = pair_new();
    const struct gs_delta first = replica_write(&pair.a, 1, "[" CREATE "," GRANT(10, "a") "]", &pair.arena);
    const struct gs_op again = {.kind = GS_OP_GRANT_ONCE,
                                .path = first.changes[1].path,
                                .member = first.changes[1].member,
                                .value = value_of(&pair.arena, "0"),
                                .once = first.changes[1].once};
    const struct gs_stamp stamp = {.origin = pair.b.origin, .seq = 1, .clock = 5};
    struct gs_delta delta;
    struct gs_problem problem = {0};
    assert_int_equal(gs_aggregate_prepare(pair.b.state, &again, 1, &stamp, "", &pair.arena, &delta, &problem), 0);
    assert_int_equal(gs_aggregate_apply(pair.b.state, &delta), 0);
    assert_json(pair.b.state, "{'n':10}");
    meet(&pair);
    assert_json(pair.a.state, "{'n':10}");
    pair_close(&pair);
}

/* What was there keeps it from going; what is gone does not come back by a name that has counted. */
static void a_name_stays_used(void **state) {
    (void)state;
    struct pair pair = pair_new();
    struct gs_delta delta;
    replica_write(&pair.a, 1, "[" CREATE "," GRANT(10, "a") "]", &pair.arena);
    assert_refused(&pair.a, "[{'op':'unset','path':'/n'}]", GS_ERIGHTS, "/ops/0", "spend its rights before");
    write_drawing(&pair.a, "[" INCREMENT(-10) ",{'op':'unset','path':'/n'}]", &pair.arena, &delta);
    assert_json(pair.a.state, "{}");
    delta = replica_write(&pair.a, 1, "[" GRANT(10, "a") "]", &pair.arena);
    assert_int_equal(delta.count, 0);
    replica_write(&pair.a, 1, "[" CREATE "," GRANT(10, "a") "," GRANT(7, "b") "]", &pair.arena);
    assert_json(pair.a.state, "{'n':7}");
    pair_close(&pair);
}

/* Who writes what is shown of a counter that was unset, but that others still hold rights of, wants it to stay. */
static void a_document_keeps_it(void **state) {
    (void)state;
    struct pair pair = pair_new();
    struct gs_delta delta;
    struct gs_problem problem = {0};
    const struct gs_op unset = {.kind = GS_OP_UNSET, .leaves_rights = true};
    struct gs_stamp stamp = {.origin = pair.b.origin, .seq = 1, .clock = 5};
    replica_write(&pair.a, 1, "[" CREATE "," GRANT(10, "a") "]", &pair.arena);
    meet(&pair);
    assert_int_equal(gs_aggregate_prepare(pair.b.state, &unset, 1, &stamp, "", &pair.arena, &delta, &problem), 0);
    assert_int_equal(gs_aggregate_apply(pair.b.state, &delta), 0);
    pair.b.seq++;
    assert_json(pair.b.state, "{'n':10}");
    replica_write(&pair.b, 6, "[{'op':'set','path':'','value':{'n':10}}]", &pair.arena);
    delta = replica_write(&pair.b, 6, "[{'op':'set','path':'','value':{'n':10}}]", &pair.arena);
    assert_int_equal(delta.count, 0);
    write_drawing(&pair.a, "[" INCREMENT(-10) "]", &pair.arena, &delta);
    meet(&pair);
    assert_json(pair.a.state, "{'n':0}");
    pair_close(&pair);
}

static void made_by(struct pair *pair, const char *by_a, const char *by_b, const char *json) {
    const struct gs_schema_field field = {
        .path = {.depth = 1, .names = &n}, .type = GS_TYPE_BOUNDED_COUNTER, .bound = 10, .initial = 110, .once = true};
    const struct gs_schema schema = {.count = 1, .fields = &field};
    const struct gs_stamp stamp = {.schema = &schema, .draws = true};
    struct gs_delta delta;
    struct gs_problem problem = {0};
    assert_int_equal(write_as(&pair->a, stamp, by_a, &pair->arena, &delta, &problem), 0);
    assert_int_equal(write_as(&pair->b, (struct gs_stamp){.schema = &schema}, by_b, &pair->arena, &delta, &problem), 0);
    meet(pair);
    assert_json(pair->a.state, json);
}

#define SET(value) "[{'op':'set','path':'/n','value':" #value "}]"

static void schemas_grant_the_first_value(void **state) {
    (void)state;
    static const struct {
        const char *a, *b, *json;
    } cases[] = {
        {SET(110), SET(110), "{'n':110}"},
        {SET(160), SET(160), "{'n':160}"},
        {SET(60), SET(60), "{'n':60}"},
        {SET(10), SET(110), "{'n':110}"},
        {"[" INCREMENT(1) "]", "[" INCREMENT(2) "]", "{'n':113}"},
        {"[" INCREMENT(-30) "]", SET(110), "{'n':80}"},
        {"[" GRANT(5, "x") "]", "[" GRANT(5, "x") "]", "{'n':115}"},
        {"[" GIVE(3, 5) "]", SET(110), "{'n':110}"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct pair pair = pair_new();
        made_by(&pair, cases[i].a, cases[i].b, cases[i].json);
        pair_close(&pair);
    }
}

/* A field that was taken away begins anew, and again counts once. */
static void every_life_has_its_first_value(void **state) {
    (void)state;
    struct pair pair = pair_new();
    struct gs_delta delta;
    for (int life = 0; life < 120; life++) {
        made_by(&pair, SET(110), SET(110), "{'n':110}");
        write_drawing(&pair.a, "[" INCREMENT(-100) ",{'op':'unset','path':'/n'}]", &pair.arena, &delta);
        meet(&pair);
        assert_json(pair.b.state, "{}");
    }
    struct gs_buffer bytes = encode_of(pair.a.state, GS_ENCODE_FULL);
    assert_in_range(bytes.length, 1, 200); /* a number costs nothing */
    gs_buffer_close(&bytes);
    pair_close(&pair);
}

static int check_draw(const struct gs_aggregate *state, int64_t by, int64_t before) {
    const struct gs_change change = {.kind = GS_OP_DRAW, .path = {.depth = 1, .names = &n}, .by = by, .before = before};
    const struct gs_delta delta = {.origin = origin_of(2), .seq = 99, .count = 1, .changes = &change};
    const struct gs_delta *deltas = &delta;
    return gs_aggregate_check_rights(state, &deltas, 1);
}

static void overdrawing_is_noticed(void **state) {
    (void)state;
    struct pair pair = pair_new();
    struct gs_delta delta;
    replica_write(&pair.a, 1, "[" CREATE "," GRANT(10, "a") "]", &pair.arena);
    assert_int_equal(check_draw(pair.a.state, 10, 0), 0);
    assert_int_equal(check_draw(pair.a.state, 11, 0), GS_EOVERSPENT);
    write_drawing(&pair.a, "[" INCREMENT(-1) "]", &pair.arena, &delta);
    assert_int_equal(check_draw(pair.a.state, 1, 0), GS_EOVERSPENT);
    pair_close(&pair);
}

static int decode_change(const char *start, const char *line) {
    static const uint8_t series[] = {0xc4, GS_ORIGIN_SIZE, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0};
    struct gs_arena arena = {0};
    struct gs_origin_table table = {0};
    struct gs_buffer bytes = {0};
    gs_origin own = origin_of(1);
    gs_origin_table_intern(&table, &own);
    struct gs_slice head = value_of(&arena, start);
    gs_buffer_text(&bytes, "\x92");
    gs_buffer_byte(&bytes, 0);
    gs_buffer_text(&bytes, "\x91\x97");
    gs_buffer_append(&bytes, head.bytes + 1, head.length - 1); /* without the array around it */
    struct gs_slice steps = value_of(&arena, line);
    gs_buffer_text(&bytes, "\x92");
    gs_buffer_append(&bytes, series, sizeof(series));
    gs_buffer_append(&bytes, steps.bytes, steps.length);
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    struct gs_delta delta = {.origin = own, .seq = 5, .clock = 1};
    int error = gs_delta_decode(&reader, &table, &arena, &delta);
    gs_origin_table_close(&table);
    gs_buffer_close(&bytes);
    gs_arena_close(&arena);
    return error;
}

static void hostile_grants_are_refused(void **state) {
    (void)state;
    assert_int_equal(decode_change("[28,0,['n'],[],0,'x']", "[1,1,5]"), 0);
    assert_int_equal(decode_change("[28,0,['n'],[],0,'x']", "[1,1,0]"), GS_EFORMAT);
    assert_int_equal(decode_change("[28,0,['n'],[],0,'x']", "[1,1,-5]"), GS_EFORMAT);
    assert_int_equal(decode_change("[28,0,['n'],[],0,'x']", "[1,2,5]"), GS_EFORMAT); /* taken away again */
    assert_int_equal(decode_change("[28,0,['n'],[],0,'']", "[1,1,5]"), GS_EFORMAT);
}

/* Payloads [bound, rights, spent, taken, granted, drawn] of a state that its own encoder would not write. */
static void hostile_pools_are_refused(void **state) {
    (void)state;
    static const struct {
        const char *payload;
        size_t length;
        int error;
    } cases[] = {
#define PAYLOAD(bytes) (bytes), sizeof(bytes) - 1
        {PAYLOAD("\x96\x00\x90\x90\x90\x90\x92\x00\x05"), 0}, /* drawn before the grant has arrived */
        {PAYLOAD("\x96\x00\x90\x90\x90\x90\x90"), GS_EFORMAT},
        {PAYLOAD("\x95\x00\x90\x90\x90\x90"), GS_EFORMAT},
        {PAYLOAD("\x96\x00\x90\x90\x90\x91\x01\x90"), GS_EFORMAT},
        {PAYLOAD("\x96\x00\x90\x90\x90\x92\x00\x93\x01\x01\x05\x90"), GS_EFORMAT}, /* of an origin */
        {PAYLOAD("\x96\x00\x90\x90\x90\x92\xc4\x10"
                 "0123456789abcdef\x93\x01\x01\x05\x90"),
         0},
        {PAYLOAD("\x96\x00\x90\x90\x90\x92\xc4\x10"
                 "0123456789abcdef\x93\x01\x02\x05\x90"),
         GS_EFORMAT},
        {PAYLOAD("\x96\x00\x90\x90\x90\x94\xc4\x10"
                 "0123456789abcdef\x93\x01\x01\x05\xc4\x10"
                 "0123456789abcdef\x93\x01\x01\x05\x90"),
         GS_EFORMAT},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        int error = decode_field(GS_TYPE_BOUNDED_COUNTER, cases[i].payload, cases[i].length);
        if (error != cases[i].error) {
            fail_msg("case %zu: %d", i, error);
        }
    }
}

static void drawing_survives_every_failure(void **state) {
    (void)state;
    struct pair pair = pair_new();
    const struct gs_delta first = replica_write(&pair.a, 1, "[" CREATE "," GRANT(9, "x") "]", &pair.arena);
    const struct gs_stamp stamp = {.origin = pair.a.origin, .seq = 2, .clock = 2, .draws = true};
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    struct gs_problem problem = {0};
    assert_int_equal(
        gs_ops_parse(value_of(&pair.arena, "[" INCREMENT(-1) "]"), "", &pair.arena, &ops, &count, &problem), 0);
    bool failed = true;
    for (uint64_t k = 1; failed; k++) {
        struct failing_memory failing = {0};
        struct gs_memory memory = failing_memory(&failing);
        struct gs_aggregate *target = gs_aggregate_new(&memory);
        struct gs_delta delta;
        assert_int_equal(gs_aggregate_apply(target, &first), 0);
        failing.fail_at = failing.count + k;
        int error = gs_aggregate_prepare(target, ops, count, &stamp, "", &pair.arena, &delta, &problem);
        failed = failing.count >= failing.fail_at;
        assert_int_equal(error, failed ? GS_ENOMEM : 0);
        gs_aggregate_free(target);
        assert_int_equal(failing.live, 0);
    }
    pair_close(&pair);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_name_counts_once),
        cmocka_unit_test(only_who_draws_spends),
        cmocka_unit_test(it_may_be_written_again),
        cmocka_unit_test(a_name_stays_used),
        cmocka_unit_test(a_document_keeps_it),
        cmocka_unit_test(schemas_grant_the_first_value),
        cmocka_unit_test(every_life_has_its_first_value),
        cmocka_unit_test(overdrawing_is_noticed),
        cmocka_unit_test(hostile_grants_are_refused),
        cmocka_unit_test(hostile_pools_are_refused),
        cmocka_unit_test(drawing_survives_every_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
