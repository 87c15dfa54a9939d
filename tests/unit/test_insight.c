/* An insight fed as a node does it: every event counts once, whichever way it comes; memory is bounded, whatever
 * clients invent. */
#include "node/insight/feed.h"
#include "tests/support/batches.h"
#include "tests/unit/random.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { TYPES = 100, FLOOD = 100000 };

struct world {
    struct gs_insight_feed *feed;
    struct test_author home, other;
    uint64_t now_ms;
};

static void open_world(struct world *world) {
    test_author_init(&world->home, 1);
    test_author_init(&world->other, 2);
    world->now_ms = gs_hlc_ms(world->home.clock) + 1000;
    world->feed = gs_insight_feed_new("home", (struct gs_shard){0});
    assert_non_null(world->feed);
    gs_insight_feed_name(world->feed, &world->home.origin, "home~ab12");
    gs_insight_feed_name(world->feed, &world->other.origin, "other");
}

/* A batch of `count` events that change one player each. */
static struct gs_buffer write_batch(struct world *world, struct test_author *author, uint32_t count) {
    static const char *const ids[] = {"ada", "bob", "cyd"};
    struct gs_event_change changes[8];
    struct gs_event events[8];
    struct gs_buffer records = {0};
    for (uint32_t i = 0; i < count; i++) {
        gs_hlc clock = gs_hlc_from_ms(world->now_ms) + i;
        uint64_t seq = author->next_seq + i;
        changes[i] = (struct gs_event_change){.aggregate_type = gs_slice_make("player", 6),
                                              .aggregate_id = gs_slice_make(ids[i % 3], 3),
                                              .delta = {.origin = author->origin, .seq = seq, .clock = clock}};
        events[i] = (struct gs_event){.seq = seq,
                                      .clock = clock,
                                      .event_type = gs_slice_make("fight.won", 9),
                                      .actor = gs_slice_make(ids[i % 3], 3),
                                      .change_count = 1,
                                      .changes = &changes[i]};
    }
    test_author_seal(author, events, count, NULL, 0, &records);
    world->now_ms += 10;
    return records;
}

static void store(struct world *world, const struct gs_buffer *records, int error) {
    struct gs_fed_commit *commit =
        gs_fed_commit_copy(&(struct gs_fed_commit){.records = gs_slice_make(records->bytes, records->length)});
    gs_insight_feed_stored(world->feed, commit, error, world->now_ms);
    gs_fed_commit_release(commit);
}

static bool covers_all(const void *context, struct gs_slice type) {
    (void)context;
    (void)type;
    return true;
}

/* A number of an answer. */
static int64_t ask(struct world *world, bool cluster, const char *member) {
    const struct gs_insight_query question = {
        .window = GS_WINDOW_DAY, .cluster = cluster, .covers = covers_all, .now_ms = world->now_ms};
    struct gs_buffer json = {0};
    struct gs_buffer value = {0};
    struct gs_problem problem = {0};
    assert_int_equal(gs_insight_write_state(gs_insight_feed_lock(world->feed), &question, &json), 0);
    gs_insight_feed_unlock(world->feed);
    assert_int_equal(gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX, &value, &problem), 0);
    struct gs_slice found = gs_map_get(gs_slice_make(value.bytes, value.length), member);
    int64_t number = -1;
    if (found.length > 0 && gs_value_kind(found) == GS_KIND_INT) {
        struct gs_reader reader;
        gs_reader_init(&reader, found.bytes, found.length);
        number = gs_read_int(&reader);
    } else if (found.length > 0) {
        number = -2;
    }
    gs_buffer_close(&json);
    gs_buffer_close(&value);
    return number;
}

static void start(struct world *world) {
    struct gs_vector stored = {0};
    struct gs_head heads[] = {test_author_head(&world->home), test_author_head(&world->other)};
    for (int i = 0; i < 2; i++) {
        assert_int_equal(heads[i].seq > 0 ? gs_vector_set(&stored, &heads[i]) : 0, 0);
    }
    gs_insight_feed_start(world->feed, &stored, world->now_ms);
    gs_vector_close(&stored);
}

static void test_stored_events_count_once(void **state) {
    struct world world;
    (void)state;
    open_world(&world);
    start(&world);
    struct gs_buffer ours = write_batch(&world, &world.home, 5);
    struct gs_buffer theirs = write_batch(&world, &world.other, 3);
    store(&world, &ours, 0);
    store(&world, &ours, 0); /* a core that begins anew may store it again */
    store(&world, &theirs, GS_ESTORE);
    assert_int_equal(ask(&world, true, "changed"), 5);
    store(&world, &theirs, 0);
    assert_int_equal(ask(&world, true, "changed"), 8);
    assert_int_equal(ask(&world, false, "changed"), 5);
    assert_int_equal(ask(&world, true, "since"), -1);
    gs_buffer_close(&ours);
    gs_buffer_close(&theirs);
    gs_insight_feed_free(world.feed);
}

static void test_merged_events_count_once(void **state) {
    struct world world;
    struct test_author returned;
    (void)state;
    open_world(&world);
    test_author_init(&returned, 3);
    gs_insight_feed_name(world.feed, &returned.origin, "home~cd34");
    start(&world);
    const uint64_t written_ms = world.now_ms;
    struct gs_buffer removed = write_batch(&world, &world.home, 5);
    store(&world, &removed, 0);
    gs_insight_feed_start(world.feed, &(struct gs_vector){0}, world.now_ms);
    world.now_ms = written_ms;
    struct gs_buffer copies = write_batch(&world, &returned, 5);
    struct gs_buffer later = write_batch(&world, &returned, 2);
    store(&world, &copies, 0);
    store(&world, &later, 0);
    assert_int_equal(ask(&world, true, "changed"), 7);
    gs_buffer_close(&removed);
    gs_buffer_close(&copies);
    gs_buffer_close(&later);
    gs_insight_feed_free(world.feed);
}

/* What was there before the start comes from the log, in which everything is. */
static void test_the_log_fills_gaps(void **state) {
    struct world world;
    struct gs_buffer log[6];
    uint64_t since = 0;
    (void)state;
    open_world(&world);
    log[0] = write_batch(&world, &world.home, 4);
    log[1] = write_batch(&world, &world.other, 2);
    start(&world);
    log[2] = write_batch(&world, &world.home, 1);
    store(&world, &log[2], 0);
    log[3] = write_batch(&world, &world.home, 8); /* the queue had no room for it */
    log[4] = write_batch(&world, &world.home, 1);
    store(&world, &log[4], 0);
    assert_int_equal(ask(&world, true, "changed"), 2);
    assert_int_equal(ask(&world, true, "since"), -2);
    assert_true(gs_insight_feed_lacks(world.feed, &since));
    assert_int_equal(since, 0);
    log[5] = write_batch(&world, &world.other, 3); /* while the log is read */
    store(&world, &log[5], 0);
    for (int i = 0; i < 6; i++) {
        assert_int_equal(gs_insight_feed_fill(world.feed, gs_slice_make(log[i].bytes, log[i].length)), 0);
        gs_buffer_close(&log[i]);
    }
    gs_insight_feed_filled(world.feed, 0);
    assert_int_equal(ask(&world, true, "changed"), 19);
    assert_int_equal(ask(&world, false, "changed"), 14);
    assert_int_equal(ask(&world, true, "since"), -1);
    assert_false(gs_insight_feed_lacks(world.feed, &since));
    struct gs_buffer gone = write_batch(&world, &world.home, 2); /* from the queue, and by now from the log */
    struct gs_buffer next = write_batch(&world, &world.home, 1);
    store(&world, &next, 0);
    assert_true(gs_insight_feed_lacks(world.feed, &since));
    gs_insight_feed_filled(world.feed, world.now_ms);
    assert_int_equal(ask(&world, true, "changed"), 20);
    assert_int_equal(ask(&world, true, "since"), -2);
    gs_buffer_close(&gone);
    gs_buffer_close(&next);
    gs_insight_feed_free(world.feed);
}

static void see_one(struct gs_insight *insight, const char *type, const char *id, uint64_t at_ms) {
    const struct gs_insight_source source = {.region = "home", .is_ours = true, .now_ms = at_ms};
    const struct gs_event_change change = {.aggregate_type = gs_slice_make(type, strlen(type)),
                                           .aggregate_id = gs_slice_make(id, strlen(id)),
                                           .bytes = 20};
    const struct gs_event event = {.clock = gs_hlc_from_ms(at_ms),
                                   .event_type = gs_slice_make(type, strlen(type)),
                                   .actor = gs_slice_make(id, strlen(id)),
                                   .change_count = 1,
                                   .changes = &change};
    gs_insight_see(insight, &event, 1, &source);
}

/* Names without end, and as long as may be, over a day: they are summed up, and memory stays within its bound. */
static void test_memory_is_bounded(void **state) {
    struct world world;
    struct random random = {.state = 3};
    size_t most = 0;
    (void)state;
    open_world(&world);
    start(&world);
    struct gs_insight *insight = gs_insight_feed_lock(world.feed);
    for (uint32_t i = 0; i < FLOOD; i++) {
        char type[GS_ID_BYTES_MAX + 1];
        char id[GS_ID_BYTES_MAX + 1];
        world.now_ms += 800;
        snprintf(type, sizeof type, "%0*u", 100, random_below(&random, i % 2 == 0 ? TYPES : 100000));
        snprintf(id, sizeof id, "%0*u", GS_ID_BYTES_MAX, random_below(&random, 100000));
        see_one(insight, type, id, world.now_ms);
        most = gs_insight_bytes(insight) > most ? gs_insight_bytes(insight) : most;
    }
    gs_insight_feed_unlock(world.feed);
    assert_true(most <= GS_INSIGHT_BYTES_MAX);
    assert_int_equal(ask(&world, true, "changed"), FLOOD);
    gs_insight_feed_free(world.feed);
}

/* A type that is invented does not keep others out for longer than a day. */
static void test_old_types_make_room(void **state) {
    struct world world;
    char name[16];
    (void)state;
    open_world(&world);
    start(&world);
    struct gs_insight *insight = gs_insight_feed_lock(world.feed);
    for (uint32_t i = 0; i < TYPES; i++) {
        snprintf(name, sizeof name, "t%u", i);
        see_one(insight, name, "a", world.now_ms);
    }
    for (int day = 0; day < 2; day++) {
        see_one(insight, "player", "ada", world.now_ms);
        struct gs_buffer json = {0};
        const struct gs_insight_query question = {
            .type = gs_slice_make("player", 6), .covers = covers_all, .now_ms = world.now_ms};
        assert_int_equal(gs_insight_write_state(insight, &question, &json), 0);
        gs_buffer_byte(&json, '\0');
        assert_non_null(strstr((const char *)json.bytes, day == 0 ? "\"changed\":0," : "\"changed\":1,"));
        assert_non_null(strstr((const char *)json.bytes, day == 0 ? "\"error\":1.000}" : "\"error\":0.010}"));
        gs_buffer_close(&json);
        world.now_ms += UINT64_C(25) * 3600 * 1000;
    }
    gs_insight_feed_unlock(world.feed);
    gs_insight_feed_free(world.feed);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stored_events_count_once), cmocka_unit_test(test_merged_events_count_once),
        cmocka_unit_test(test_the_log_fills_gaps),       cmocka_unit_test(test_memory_is_bounded),
        cmocka_unit_test(test_old_types_make_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
