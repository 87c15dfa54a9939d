/* Rules tried on a past that the test writes: where a span begins, what the state of a moment was, what had been gained
 * before; and the jobs that trials are. */
#include "node/service/rules/backtest_jobs.h"
#include "tests/support/batches.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

enum { HEROES = 3, START_MS = 1000000 };

struct world {
    struct gs_store *store;
    struct gs_history_pool *pool;
    struct test_author own, other;
    struct gs_aggregate *heroes[HEROES];
    struct gs_arena arena;
    struct gs_rules rules;
    enum gs_seal seal; /* of the changes that are written */
};

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static void set_rules(struct world *world, const char *json) {
    struct gs_buffer document = {0};
    struct gs_problem problem = {0};
    assert_int_equal(gs_json_parse(json, strlen(json), 16, &document, &problem), 0);
    const void *copy = gs_arena_copy(&world->arena, document.bytes, document.length);
    assert_int_equal(gs_rules_read(gs_slice_make(copy, document.length), &world->arena, &world->rules, &problem), 0);
    gs_buffer_close(&document);
}

/* One event in a record of its own: the hero gains, or is gone if `by` is 0. */
static void write(struct world *world, struct test_author *author, uint64_t at_ms, uint32_t hero, int64_t by,
                  const char *event_type) {
    static const char *const names[HEROES] = {"ada", "bob", "eve"};
    const struct gs_slice xp = gs_slice_make("xp", 2);
    struct gs_arena arena = {0};
    struct gs_buffer value = {0};
    struct gs_buffer record = {0};
    struct gs_problem problem = {0};
    gs_write_int(&value, by);
    struct gs_op op = {
        .kind = GS_OP_INCREMENT, .path = {.depth = 1, .names = &xp}, .value = gs_slice_make(value.bytes, value.length)};
    if (by == 0) {
        op = (struct gs_op){.kind = GS_OP_UNSET};
    }
    author->clock = gs_hlc_from_ms(START_MS + at_ms);
    struct gs_stamp stamp = {.origin = author->origin, .seq = author->next_seq, .clock = author->clock + 1};
    struct gs_event_change change = {
        .aggregate_type = text("hero"), .aggregate_id = text(names[hero]), .seal = world->seal};
    assert_int_equal(gs_aggregate_prepare(world->heroes[hero], &op, 1, &stamp, "", &arena, &change.delta, &problem), 0);
    assert_int_equal(gs_aggregate_apply(world->heroes[hero], &change.delta), 0);
    const struct gs_event event = {.seq = stamp.seq,
                                   .clock = stamp.clock,
                                   .event_type = text(event_type),
                                   .actor = text(author == &world->own ? "one" : "two"),
                                   .change_count = 1,
                                   .changes = &change};
    test_author_seal(author, &event, 1, NULL, 0, &record);
    assert_int_equal(world->store->methods->append(world->store, gs_slice_make(record.bytes, record.length), 1), 0);
    gs_buffer_close(&record);
    gs_buffer_close(&value);
    gs_arena_close(&arena);
}

static int setup(void **state) {
    struct world *world = calloc(1, sizeof *world);
    TEST_REQUIRE(world != NULL && gs_store_open("memory:", &world->store, &(struct gs_problem){0}) == 0);
    world->pool = gs_history_pool_new();
    TEST_REQUIRE(world->pool != NULL && gs_history_pool_attach(world->pool, world->store) == 0);
    test_author_init(&world->own, 1);
    test_author_init(&world->other, 2);
    for (int i = 0; i < HEROES; i++) {
        world->heroes[i] = gs_aggregate_new(NULL);
    }
    *state = world;
    return 0;
}

static int teardown(void **state) {
    struct world *world = *state;
    gs_history_pool_free(world->pool);
    world->store->methods->close(world->store);
    for (int i = 0; i < HEROES; i++) {
        gs_aggregate_free(world->heroes[i]);
    }
    gs_arena_close(&world->arena);
    free(world);
    return 0;
}

static void index_all(struct world *world) {
    bool more = true;
    while (more) {
        assert_int_equal(world->store->methods->project(world->store, 1000, &more), 0);
    }
}

static void fill_in(struct world *world, struct gs_backtest *trial, uint64_t since_ms) {
    trial->pool = world->pool;
    trial->own = world->own.origin;
    trial->type = text("hero");
    trial->rules = &world->rules;
    trial->since_ms = since_ms == 0 ? 0 : START_MS + since_ms;
    trial->until_ms = UINT64_MAX;
    trial->limit = 10;
}

/* Tries the rules on what came from then on; which records broke one, "2 5 ". */
static void expect(struct world *world, uint64_t since_ms, uint64_t events, const char *violation_count) {
    struct gs_backtest trial = {0};
    struct gs_problem problem;
    struct gs_buffer found = {0};
    index_all(world);
    fill_in(world, &trial, since_ms);
    assert_int_equal(gs_backtest_run(&trial, &problem), 0);
    for (uint32_t i = 0; i < trial.found_count; i++) {
        gs_buffer_printf(&found, "%u ", (unsigned)trial.found[i].position);
    }
    gs_buffer_byte(&found, '\0');
    assert_string_equal((const char *)found.bytes, violation_count);
    assert_int_equal(trial.violation_count, trial.found_count);
    assert_int_equal(trial.events, events);
    assert_int_equal(trial.unknown, 0);
    assert_int_equal(trial.percent, 100);
    gs_buffer_close(&found);
    gs_backtest_close(&trial);
}

static void test_state_of_the_moment(void **state) {
    struct world *world = *state;
    set_rules(world, "{\"fields\":{\"/xp\":{\"type\":\"counter\",\"max\":10}}}");
    write(world, &world->own, 10, 0, 8, "won");
    write(world, &world->own, 20, 0, 8, "won"); /* 16 */
    write(world, &world->own, 30, 1, 8, "won");
    write(world, &world->other, 15, 1, 8, "won"); /* comes late: 16 */
    write(world, &world->own, 40, 0, -8, "lost"); /* 8 */
    write(world, &world->own, 50, 0, 1, "won");
    write(world, &world->own, 60, 1, 5, "gs.rollback");
    write(world, &world->own, 70, 1, 0, "gone");
    write(world, &world->own, 80, 1, 9, "won");
    write(world, &world->own, 90, 1, 9, "won"); /* 18 */
    expect(world, 0, 10, "2 4 10 ");
    expect(world, 15, 9, "2 4 10 ");
    expect(world, 20, 8, "2 10 ");
    expect(world, 85, 1, "10 ");
    expect(world, 95, 0, "");
}

static void test_gains_before_the_span_count(void **state) {
    struct world *world = *state;
    set_rules(world, "{\"fields\":{\"/xp\":{\"type\":\"counter\",\"maxGain\":{\"by\":10,\"perSeconds\":16}}}}");
    write(world, &world->own, 1000, 0, 6, "won");
    write(world, &world->own, 12000, 0, 4, "won");
    write(world, &world->own, 14000, 0, 1, "won"); /* 11 */
    write(world, &world->own, 20000, 0, 5, "won"); /* the 6 no longer count: 10 */
    write(world, &world->own, 21000, 1, 10, "won");
    write(world, &world->own, 22000, 0, 1, "won"); /* 11 */
    expect(world, 0, 6, "3 6 ");
    expect(world, 13000, 4, "3 6 ");
    expect(world, 22000, 1, "6 ");
}

/* The changes of a personal type are not in the signed batch. A schema without a check must see them too. */
static void test_sealed_changes(void **state) {
    struct world *world = *state;
    world->seal = GS_SEAL_OPEN;
    set_rules(world, "{\"fields\":{\"/xp\":{\"type\":\"counter\",\"max\":10}}}");
    write(world, &world->own, 10, 0, 8, "won");
    write(world, &world->own, 20, 0, 8, "won"); /* 16 */
    expect(world, 0, 2, "2 ");
}

/* Late events of others among ours: nothing of the span lies before its start, and that is near. */
static void test_start(void **state) {
    struct world *world = *state;
    struct gs_history_reader *reader = NULL;
    uint64_t stamps[400];
    set_rules(world, "{}");
    uint64_t late_ms = 0;
    for (uint32_t i = 0; i < 400; i++) {
        bool own = i % 3 == 0;
        late_ms = own ? late_ms : i * 5 + i % 2; /* up to half of what our clock says */
        stamps[i] = START_MS + (own ? i * 10 : late_ms);
        write(world, own ? &world->own : &world->other, stamps[i] - START_MS, i % HEROES, 1, "won");
    }
    index_all(world);
    assert_int_equal(gs_history_borrow(world->pool, &reader), 0);
    for (uint64_t ms = 0; ms < 4000; ms += 7) {
        uint64_t start = 0;
        assert_int_equal(gs_backtest_find_start(reader, &world->own.origin, START_MS + ms, 1, 400, &start), 0);
        for (uint64_t i = 0; i + 1 < start; i++) {
            assert_true(stamps[i] < START_MS + ms);
        }
        assert_true(start + 4 > ms / 10);
    }
    gs_history_return(world->pool, reader);
}

static int start(struct world *world, struct gs_backtest_jobs *jobs, struct gs_backtest_job **ret_job) {
    struct gs_backtest_job *job = gs_backtest_job_new();
    if (job == NULL) {
        return GS_ENOMEM;
    }
    fill_in(world, &job->backtest, 0);
    int error = gs_backtest_jobs_start(jobs, job);
    if (error != 0) {
        gs_backtest_job_free(job);
    }
    *ret_job = error == 0 ? job : NULL;
    return error;
}

static bool ends_within(struct gs_backtest_job *job, uint32_t ms) {
    for (uint32_t waited = 0; waited < ms && !gs_backtest_job_is_over(job); waited++) {
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
    return gs_backtest_job_is_over(job);
}

/* While all readers are lent, trials wait. */
static void test_jobs(void **state) {
    struct world *world = *state;
    struct gs_backtest_jobs *jobs = gs_backtest_jobs_new();
    struct gs_history_reader *reader = NULL;
    struct gs_backtest_job *first, *second, *third;
    char id[GS_BACKTEST_JOB_ID_SIZE];
    set_rules(world, "{\"fields\":{\"/xp\":{\"type\":\"counter\",\"max\":1}}}");
    write(world, &world->own, 10, 0, 8, "won");
    index_all(world);
    assert_int_equal(gs_history_borrow(world->pool, &reader), 0); /* of this engine one has the whole log */
    if (start(world, jobs, &first) != 0 || start(world, jobs, &second) != 0) {
        fail_msg("two run at a time");
        return;
    }
    assert_int_equal(start(world, jobs, &third), GS_EOVERLOADED);
    assert_false(ends_within(first, 10));
    atomic_store(&second->backtest.cancelled, true);
    gs_history_return(world->pool, reader);
    assert_true(ends_within(first, 10000) && ends_within(second, 10000));
    assert_int_equal(first->problem.code, 0);
    assert_int_equal(first->backtest.violation_count, 1);
    assert_int_equal(second->problem.code, GS_ESHUTDOWN);
    memcpy(id, second->id, sizeof id);
    gs_backtest_jobs_release(second);
    for (int i = 0; i < GS_BACKTEST_JOBS_RETAINED; i++) { /* the first one is in use, and stays */
        if (start(world, jobs, &third) != 0) {
            fail_msg("there is a place for the next one");
            return;
        }
        assert_true(ends_within(third, 10000));
        gs_backtest_jobs_release(third);
    }
    assert_null(gs_backtest_jobs_find(jobs, text(id)));
    assert_ptr_equal(gs_backtest_jobs_find(jobs, text(first->id)), first);
    gs_backtest_jobs_end(jobs);
    assert_int_equal(start(world, jobs, &third), GS_ESHUTDOWN);
    gs_backtest_jobs_free(jobs);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_state_of_the_moment, setup, teardown),
        cmocka_unit_test_setup_teardown(test_gains_before_the_span_count, setup, teardown),
        cmocka_unit_test_setup_teardown(test_sealed_changes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_start, setup, teardown),
        cmocka_unit_test_setup_teardown(test_jobs, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
