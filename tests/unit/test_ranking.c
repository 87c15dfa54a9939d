/* The order of a board: 1,000,000 random updates against a sorted array; after merges, resets and a way through an
 * encoding; and without memory. */
#include "tests/unit/failing_memory.h"
#include "tests/unit/random.h"
#include "tests/unit/replica_fixture.h"

#include "crdt/types/ranking.h"

#include <globalstate/leaderboard.h>
#include <globalstate/schema.h>

#include <stdio.h>

enum { MEMBERS = 5000, PAGE = 10 };
#ifdef __SANITIZE_ADDRESS__
enum { UPDATES = 100000 }; /* it would spend a minute on checking the moves of the sorted array */
#else
enum { UPDATES = 1000000 };
#endif

static const struct gs_slice board_name = {(const uint8_t *)"b", 1};
static const struct gs_path board = {1, &board_name};

/* The naive board: who is in, from the highest score down. */
struct place {
    int64_t score;
    uint32_t member;
};

struct model {
    struct place places[MEMBERS];
    uint32_t count;
    int64_t scores[MEMBERS];
    bool is_in[MEMBERS];
};

static struct gs_slice name_of(uint32_t member, char text[8]) {
    snprintf(text, 8, "m%05u", (unsigned)member % 100000);
    return gs_slice_make(text, 6);
}

/* Names are as long as each other, so members are in the order of their numbers. */
static uint32_t model_before(const struct model *model, struct place place) {
    uint32_t low = 0;
    uint32_t high = model->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        const struct place *at = &model->places[middle];
        bool before = at->score != place.score ? at->score > place.score : at->member < place.member;
        low = before ? middle + 1 : low;
        high = before ? high : middle;
    }
    return low;
}

static void model_set(struct model *model, uint32_t member, bool is_in, int64_t score) {
    struct place place = {.score = model->scores[member], .member = member};
    if (model->is_in[member]) {
        uint32_t at = model_before(model, place);
        model->count--;
        memmove(&model->places[at], &model->places[at + 1], (model->count - at) * sizeof(place));
    }
    model->is_in[member] = is_in;
    model->scores[member] = is_in ? score : 0;
    if (is_in) {
        place.score = score;
        uint32_t at = model_before(model, place);
        memmove(&model->places[at + 1], &model->places[at], (model->count - at) * sizeof(place));
        model->places[at] = place;
        model->count++;
    }
}

/* One op on the board and on the model; few different scores, so that ties are many. */
static void update(struct replica *replica, struct model *model, struct random *random, struct gs_arena *arena) {
    char text[8];
    uint8_t number[16];
    struct gs_buffer value = {.bytes = number, .capacity = sizeof(number)};
    uint32_t member = (uint32_t)random_below(random, MEMBERS);
    uint64_t what = random_below(random, 16);
    int64_t score = (int64_t)random_below(random, 2000) - 1000;
    struct gs_op op = {.kind = what == 0  ? GS_OP_REMOVE_MEMBER
                               : what < 8 ? GS_OP_SCORE_TO
                                          : GS_OP_SCORE_BY,
                       .path = board,
                       .member = name_of(member, text)};
    gs_write_int(&value, score);
    op.value = what == 0 ? (struct gs_slice){0} : gs_slice_make(number, value.length);
    struct gs_stamp stamp = {.origin = replica->origin, .seq = replica->seq + 1, .clock = replica->seq + 1};
    struct gs_delta delta;
    assert_int_equal(gs_aggregate_prepare(replica->state, &op, 1, &stamp, "", arena, &delta, NULL), 0);
    if (delta.count > 0) {
        assert_int_equal(gs_aggregate_apply(replica->state, &delta), 0);
        replica->seq++;
    }
    model_set(model, member, what > 0, what < 8 ? score : score + model->scores[member]);
}

static void assert_page(const struct gs_aggregate *state, const struct model *model, uint32_t from) {
    struct gs_leader leaders[PAGE];
    uint32_t count = 0;
    char text[8];
    uint32_t expected = from <= model->count ? model->count - from + 1 : 0;
    assert_int_equal(gs_leaderboard_range(state, &board, from, PAGE, leaders, &count), 0);
    assert_int_equal(count, expected < PAGE ? expected : PAGE);
    for (uint32_t i = 0; i < count; i++) {
        const struct place *place = &model->places[from - 1 + i];
        assert_int_equal(leaders[i].score, place->score);
        assert_int_equal(gs_slice_compare(leaders[i].member, name_of(place->member, text)), 0);
    }
}

static void assert_scores_between(const struct gs_aggregate *state, const struct model *model, int64_t min,
                                  int64_t max) {
    uint32_t first = 0;
    uint32_t count = 0;
    uint32_t before = model_before(model, (struct place){.score = max});
    uint32_t until = min == INT64_MIN ? model->count : model_before(model, (struct place){.score = min - 1});
    assert_int_equal(gs_leaderboard_count(state, &board, min, max, &first, &count), 0);
    assert_int_equal(first, before + 1);
    assert_int_equal(count, until > before ? until - before : 0);
}

static void a_million_updates_against_a_sorted_array(void **state) {
    (void)state;
    struct model *model = calloc(1, sizeof(*model));
    struct replica replica = replica_new(1);
    struct random random = {.state = 7};
    char text[8];
    assert_non_null(model);
    for (uint32_t i = 1; i <= UPDATES; i++) {
        struct gs_arena arena = {0};
        update(&replica, model, &random, &arena);
        gs_arena_close(&arena);
        uint32_t member = (uint32_t)random_below(&random, MEMBERS);
        uint32_t rank = 0;
        int64_t score = 0;
        int error = gs_leaderboard_rank(replica.state, &board, name_of(member, text), &rank, &score);
        assert_int_equal(error, model->is_in[member] ? 0 : GS_ENOTFOUND);
        if (error == 0) {
            assert_int_equal(score, model->scores[member]);
            assert_int_equal(rank, model_before(model, (struct place){.score = score, .member = member}) + 1);
        }
        if (i % 16 == 0 && model->count > 0) {
            assert_page(replica.state, model, 1 + (uint32_t)random_below(&random, model->count + PAGE));
            assert_scores_between(replica.state, model, (int64_t)random_below(&random, 3000) - 1500,
                                  (int64_t)random_below(&random, 3000) - 1500);
        }
    }
    assert_scores_between(replica.state, model, INT64_MIN, INT64_MAX);
    gs_aggregate_free(replica.state);
    free(model);
}

/* What the kept order says is what one made anew says. */
static void assert_order_is_exact(const struct gs_aggregate *state) {
    struct gs_buffer bytes = {0}, kept = {0}, made = {0};
    struct gs_aggregate *anew = NULL;
    assert_int_equal(gs_aggregate_encode(state, GS_ENCODE_FULL, &bytes), 0);
    assert_int_equal(gs_aggregate_decode(bytes.bytes, bytes.length, NULL, &anew), 0);
    assert_int_equal(gs_aggregate_write_json(state, &kept), 0);
    assert_int_equal(gs_aggregate_write_json(anew, &made), 0);
    assert_int_equal(gs_slice_compare(gs_slice_make(kept.bytes, kept.length), gs_slice_make(made.bytes, made.length)),
                     0);
    gs_aggregate_free(anew);
    gs_buffer_close(&bytes);
    gs_buffer_close(&kept);
    gs_buffer_close(&made);
}

static void reset(struct replica *replica, struct gs_arena *arena) {
    replica_write(replica, replica->seq + 1, "[{'op':'unset','path':'/b'}]", arena);
}

static void exact_after_merges_and_resets(void **state) {
    (void)state;
    struct random random = {.state = 3};
    struct replica replicas[3] = {replica_new(1), replica_new(2), replica_new(3)};
    struct model *model = calloc(1, sizeof(*model)); /* for `update`; the replicas go their own ways */
    assert_non_null(model);
    for (uint32_t i = 0; i < 300; i++) {
        struct gs_arena arena = {0};
        struct replica *replica = &replicas[random_below(&random, 3)];
        for (uint32_t j = 0; j < 20; j++) {
            update(replica, model, &random, &arena);
        }
        if (random_below(&random, 4) == 0) {
            assert_int_equal(gs_aggregate_join(replica->state, replicas[random_below(&random, 3)].state), 0);
        }
        if (random_below(&random, 60) == 0) {
            reset(replica, &arena);
        }
        assert_order_is_exact(replica->state);
        gs_arena_close(&arena);
    }
    for (int i = 0; i < 3; i++) {
        gs_aggregate_free(replicas[i].state);
    }
    free(model);
}

/* The ops of an event see each other: of a large board those members alone are copied for it. */
static void several_ops_in_one_event(void **state) {
    (void)state;
    struct random random = {.state = 9};
    struct gs_arena arena = {0};
    struct replica apart = replica_new(1);
    struct replica together = replica_new(1);
    for (uint32_t round = 0; round < 400; round++) {
        char all[3000] = "[";
        uint32_t count = 1 + random_below(&random, round % 20 == 0 ? 30 : 5);
        for (uint32_t i = 0; i < count; i++) {
            char op[96];
            uint32_t member = random_below(&random, round % 50 == 0 ? 3 : 400);
            uint32_t score = random_below(&random, 90);
            if (random_below(&random, 3) == 0) {
                snprintf(op, sizeof(op), "'remove','value':'m%u'", member);
            } else {
                snprintf(op, sizeof(op), "'score','member':'m%u','%s':%u", member, score % 2 ? "to" : "by", score);
            }
            snprintf(all + strlen(all), sizeof(all) - strlen(all), "%s{'path':'/b','op':%s}", i > 0 ? "," : "", op);
            char one[128];
            snprintf(one, sizeof(one), "[{'path':'/b','op':%s}]", op);
            replica_write(&apart, round + 1, one, &arena);
        }
        snprintf(all + strlen(all), sizeof(all) - strlen(all), "]");
        replica_write(&together, round + 1, all, &arena);
        struct gs_buffer a = {0}, b = {0};
        assert_int_equal(gs_aggregate_write_json(apart.state, &a), 0);
        assert_int_equal(gs_aggregate_write_json(together.state, &b), 0);
        assert_int_equal(gs_slice_compare(gs_slice_make(a.bytes, a.length), gs_slice_make(b.bytes, b.length)), 0);
        gs_buffer_close(&a);
        gs_buffer_close(&b);
    }
    gs_aggregate_free(apart.state);
    gs_aggregate_free(together.state);
    gs_arena_close(&arena);
}

/* A large board is there also when all members that an event names have gone: a schema that has changed its mind since
 * does not refuse what comes next. */
static void a_board_outlives_the_members_of_an_event(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct gs_schema schema;
    struct gs_problem problem;
    struct gs_op *ops = NULL;
    struct gs_delta delta;
    uint32_t count = 0;
    struct replica a = replica_new(1);
    for (int i = 0; i < 300; i++) {
        char op[80];
        snprintf(op, sizeof(op), "[{'op':'score','path':'/b','member':'m%d','to':1}]", i);
        replica_write(&a, 1, op, &arena);
    }
    assert_int_equal(
        gs_schema_read(value_of(&arena, "{'fields':{'/b':{'type':'counter'}}}"), &arena, &schema, &problem), 0);
    const char *both = "[{'op':'remove','path':'/b','value':'m1'},{'op':'score','path':'/b','member':'m1','to':2}]";
    assert_int_equal(gs_ops_parse(value_of(&arena, both), "", &arena, &ops, &count, &problem), 0);
    struct gs_stamp stamp = {.origin = a.origin, .seq = a.seq + 1, .clock = 2, .schema = &schema};
    assert_int_equal(gs_aggregate_prepare(a.state, ops, count, &stamp, "", &arena, &delta, &problem), 0);
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

/* Whatever allocation fails: the board is as it was, or changed, and in order. */
static void exact_without_memory(void **state) {
    (void)state;
    struct failing_memory failing = {0};
    struct gs_memory memory = failing_memory(&failing);
    struct replica replica = {.state = gs_aggregate_new(&memory), .origin = origin_of(1)};
    struct gs_arena arena = {0};
    struct gs_problem problem = {0};
    bool refused = false;
    for (uint32_t i = 0; i < 6000; i++) {
        char op[80];
        struct gs_delta delta;
        snprintf(op, sizeof(op), "[{'op':'score','path':'/b','member':'m%04u','by':%u}]", i * 7919 % 5000, i % 9);
        assert_int_equal(replica_prepare(&replica, i + 1, op, &arena, &delta, &problem), 0);
        failing.fail_at = failing.count + 1 + i % 5;
        int error = gs_aggregate_apply(replica.state, &delta);
        failing.fail_at = 0;
        refused = refused || error != 0;
        replica.seq += error == 0;
        if (i % 100 == 0) {
            assert_order_is_exact(replica.state);
        }
    }
    assert_true(refused);
    assert_order_is_exact(replica.state);
    gs_aggregate_free(replica.state);
    assert_int_equal(failing.live, 0);
    gs_arena_close(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(exact_after_merges_and_resets),
        cmocka_unit_test(exact_without_memory),
        cmocka_unit_test(several_ops_in_one_event),
        cmocka_unit_test(a_board_outlives_the_members_of_an_event),
        cmocka_unit_test(a_million_updates_against_a_sorted_array),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
