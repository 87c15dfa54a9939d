/* Which successor of a split owns an aggregate or an event. */
#include "node/model/ownership.h"
#include "node/model/split.h"
#include "tests/unit/core_fixture.h"

/* The ids d, b, e and a belong to the shards 0, 1, 2 and 3 of 4. */
enum { SHARDS = 4, ALL = (1 << SHARDS) - 1 };

static struct gs_event_change change_of(const char *type, const char *id) {
    return (struct gs_event_change){.aggregate_type = gs_slice_make(type, strlen(type)),
                                    .aggregate_id = gs_slice_make(id, strlen(id))};
}

/* Returns a bit for each shard that has the aggregate. */
static unsigned holders(const char *type, const char *id) {
    const struct gs_event_change change = change_of(type, id);
    unsigned found = 0;
    assert_false(gs_is_foreign((struct gs_shard){0, 0}, change.aggregate_type, change.aggregate_id));
    assert_false(gs_is_foreign((struct gs_shard){0, 1}, change.aggregate_type, change.aggregate_id));
    for (uint32_t i = 0; i < SHARDS; i++) {
        found |= gs_is_foreign((struct gs_shard){i, SHARDS}, change.aggregate_type, change.aggregate_id) ? 0 : 1U << i;
    }
    return found;
}

/* Returns a bit for each shard in which `holds` is true of an event with these changes. */
static unsigned where(bool (*holds)(struct gs_shard, const struct gs_event *), struct gs_event_change first,
                      struct gs_event_change second) {
    struct gs_event_change changes[] = {first, second};
    const struct gs_event event = {.change_count = 2, .changes = changes};
    unsigned found = 0;
    for (uint32_t i = 0; i < SHARDS; i++) {
        found |= holds((struct gs_shard){i, SHARDS}, &event) ? 1U << i : 0;
    }
    return found;
}

static void test_aggregates_are_placed_by_tag_unless_internal(void **state) {
    (void)state;
    assert_int_equal(holders("player", "d"), 1 << 0);
    assert_int_equal(holders("player", "b::d"), 1 << 1);
    assert_int_equal(holders("gs.home.player", "e"), 1 << 2);
    assert_int_equal(holders("gs.custom", "a"), 1 << 3);
    assert_int_equal(holders("gs.schema", "a"), ALL);
    assert_int_equal(holders("gs.homes", "a"), ALL);
}

static void test_the_first_aggregate_outside_gs_decides_who_delivers(void **state) {
    (void)state;
    assert_int_equal(where(gs_event_is_owned, change_of("t", "b"), change_of("t", "a")), 1 << 1);
    assert_int_equal(where(gs_event_is_owned, change_of("gs.custom", "b"), change_of("t", "a")), 1 << 3);
    assert_int_equal(where(gs_event_is_owned, change_of("gs.schema", "b"), change_of("gs.home.t", "e")), 1 << 2);
    assert_int_equal(where(gs_event_is_owned, change_of("gs.schema", "b"), change_of("gs.homes", "e")), ALL);
}

static void test_any_change_can_be_foreign(void **state) {
    (void)state;
    assert_int_equal(where(gs_event_has_foreign, change_of("t", "b"), change_of("t", "a")), ALL);
    assert_int_equal(where(gs_event_has_foreign, change_of("gs.schema", "b"), change_of("t", "d")), ALL - 1);
}

static void test_a_descendant_has_a_part_of_its_ancestors_ids(void **state) {
    (void)state;
    assert_true(gs_shard_descends((struct gs_shard){2, 3}, (struct gs_shard){0, 0}));
    assert_true(gs_shard_descends((struct gs_shard){1, 2}, (struct gs_shard){0, 1}));
    assert_true(gs_shard_descends((struct gs_shard){7, 8}, (struct gs_shard){1, 2}));
    assert_false(gs_shard_descends((struct gs_shard){2, 4}, (struct gs_shard){1, 2}));
    assert_false(gs_shard_descends((struct gs_shard){1, 3}, (struct gs_shard){1, 2}));
    assert_false(gs_shard_descends((struct gs_shard){1, 2}, (struct gs_shard){1, 2}));
    assert_false(gs_shard_descends((struct gs_shard){1, 2}, (struct gs_shard){1, 4}));
    assert_false(gs_shard_descends((struct gs_shard){0, 1}, (struct gs_shard){0, 0}));
    assert_false(gs_shard_descends((struct gs_shard){0, 0}, (struct gs_shard){0, 2}));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_aggregates_are_placed_by_tag_unless_internal),
        cmocka_unit_test(test_the_first_aggregate_outside_gs_decides_who_delivers),
        cmocka_unit_test(test_any_change_can_be_foreign),
        cmocka_unit_test(test_a_descendant_has_a_part_of_its_ancestors_ids),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
