/* An index against a plain table of aggregates: every question finds what a look at each of them finds, in the order
 * that was asked for, page by page, also when the index changes while the answer is being found. */
#include "node/core/index/find.h"
#include "node/core/index/key.h"
#include "tests/unit/random.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { AGGREGATES = 700, FIELDS = 3, PRICE = 0, NAME = 1, TAGS = 2 };

/* In the order that is promised; those of one line are equal. "": no value. */
static const char *const ordered[] = {
    "null",
    "false",
    "true",
    "-1e300",
    "-9223372036854775808",
    "-9223372036854775807",
    "-9007199254740993",
    "-9007199254740992",
    "-1.5",
    "-1",
    "-5e-324",
    "0",
    "5e-324",
    "0.5",
    "1",
    "1.5",
    "2",
    "9007199254740991",
    "9007199254740992",
    "9007199254740993",
    "9007199254740994",
    "9223372036854774784",
    "9223372036854775806",
    "9223372036854775807",
    "1e300",
    "\"\"",
    "\"\\u0000\"",
    "\"\\u0000a\"",
    "\"a\"",
    "\"a\\u0000\"",
    "\"a\\u0000b\"",
    "\"a\\u0001\"",
    "\"ab\"",
    "\"b\"",
    "\"\\u00e9\"",
    "\"\\uffff\"",
    "\"\\ud83d\\ude00\"",
    "{\"a\":1}",
    "",
};
enum { VALUES = sizeof ordered / sizeof ordered[0], SCALARS = VALUES - 2 };

static struct gs_slice key_of(struct gs_arena *arena, const char *json, bool is_element) {
    struct gs_buffer value = {0};
    struct gs_buffer key = {0};
    struct gs_problem problem;
    assert_true(json[0] == '\0' || gs_json_parse(json, strlen(json), 8, &value, &problem) == 0);
    gs_index_key_write(gs_slice_make(value.bytes, value.length), is_element, &key);
    struct gs_slice copy = gs_slice_make(gs_arena_copy(arena, key.bytes, key.length), key.length);
    gs_buffer_close(&value);
    gs_buffer_close(&key);
    return copy;
}

static void test_keys_sort_as_values(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    for (int i = 0; i < VALUES; i++) {
        for (int j = 0; j < VALUES; j++) {
            int compared = gs_slice_compare(key_of(&arena, ordered[i], false), key_of(&arena, ordered[j], false));
            assert_int_equal(compared < 0 ? -1 : compared > 0, i < j ? -1 : i > j);
        }
    }
    assert_int_equal(gs_slice_compare(key_of(&arena, "1", false), key_of(&arena, "1.0", false)), 0);
    assert_int_equal(
        gs_slice_compare(key_of(&arena, "4503599627370496", false), key_of(&arena, "4503599627370496e0", 0)), 0);
    gs_arena_close(&arena);
}

static void test_long_texts_are_told_apart(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    static char texts[4][GS_INDEX_TEXT_MAX + 8];
    struct gs_slice keys[4];
    for (int i = 0; i < 4; i++) { /* as long as is looked at; longer, twice; and greater than all of them */
        memset(texts[i], 'x', sizeof texts[i]);
        texts[i][0] = '"';
        (void)snprintf(texts[i] + GS_INDEX_TEXT_MAX + 1 - (i == 3), 8, "%s\"", (const char *[]){"", "1", "2", "y"}[i]);
        keys[i] = key_of(&arena, texts[i], false);
        for (int j = 0; j < i; j++) {
            assert_true(gs_slice_compare(keys[i], keys[j]) != 0);
        }
    }
    assert_true(gs_slice_compare(keys[0], keys[1]) < 0 && gs_slice_compare(keys[1], keys[3]) < 0 &&
                gs_slice_compare(keys[2], keys[3]) < 0);
    gs_arena_close(&arena);
}

/* Values are numbers in `ordered`. */
struct aggregate {
    bool there;
    int price, name;
    bool tags[SCALARS]; /* its elements */
};

struct world {
    struct gs_index index;
    struct random random;
    struct gs_arena keys;
    struct gs_slice of_value[VALUES], of_element[VALUES];
    struct aggregate aggregates[AGGREGATES];
    uint32_t sorted[AGGREGATES]; /* their numbers, by id */
};

static struct gs_slice id_of(uint32_t number, char ret_id[16]) {
    return gs_slice_make(ret_id, (size_t)snprintf(ret_id, 16, "%s-%03u", number % 3 == 0 ? "eu" : "us", number));
}

static int by_id(const void *a, const void *b) {
    char x[16];
    char y[16];
    return gs_slice_compare(id_of(*(const uint32_t *)a, x), id_of(*(const uint32_t *)b, y));
}

static void put(struct world *world, uint32_t number) {
    struct aggregate *aggregate = &world->aggregates[number];
    struct gs_index_value values[FIELDS + SCALARS];
    uint32_t count = 0;
    char id[16];
    bool changed = false;
    *aggregate = (struct aggregate){.there = true,
                                    .price = (int)random_below(&world->random, VALUES),
                                    .name = random_below(&world->random, 4) > 0 ? 1 : 25}; /* most are the same */
    values[count++] = (struct gs_index_value){PRICE, world->of_value[aggregate->price]};
    values[count++] = (struct gs_index_value){NAME, world->of_value[aggregate->name]};
    values[count++] = (struct gs_index_value){TAGS, world->of_value[VALUES - 1]};
    for (int i = 0; i < SCALARS; i++) {
        aggregate->tags[i] = random_below(&world->random, 8) == 0;
        if (aggregate->tags[i]) {
            values[count++] = (struct gs_index_value){TAGS | GS_INDEX_ELEMENTS, world->of_element[i]};
            values[count] = values[count - 1]; /* one that is there twice */
            count += random_below(&world->random, 4) == 0 && count < FIELDS + SCALARS - 1 ? 1 : 0;
        }
        if (count == FIELDS + SCALARS - 1) {
            break;
        }
    }
    gs_index_put(&world->index, id_of(number, id), values, count, &changed);
    gs_index_put(&world->index, id_of(number, id), values, count, &changed);
    assert_false(changed);
}

static void change(struct world *world) {
    char id[16];
    uint32_t number = random_below(&world->random, AGGREGATES);
    if (random_below(&world->random, 3) > 0) {
        put(world, number);
    } else {
        assert_int_equal(gs_index_remove(&world->index, id_of(number, id)), world->aggregates[number].there);
        world->aggregates[number].there = false;
    }
}

static void open_world(struct world *world, uint64_t seed) {
    memset(world, 0, sizeof *world);
    world->random.state = seed;
    for (uint32_t i = 0; i < AGGREGATES; i++) {
        world->sorted[i] = i;
    }
    qsort(world->sorted, AGGREGATES, sizeof world->sorted[0], by_id);
    for (int i = 0; i < VALUES; i++) {
        world->of_value[i] = key_of(&world->keys, ordered[i], false);
        world->of_element[i] = key_of(&world->keys, ordered[i], true);
    }
    for (int i = 0; i < 4 * AGGREGATES; i++) {
        change(world);
    }
}

static void close_world(struct world *world) {
    while (gs_index_clear(&world->index, 100)) {
    }
    gs_order_close(&world->index.ids);
    gs_arena_close(&world->keys);
}

/* A question as a person thinks of it. */
struct asked {
    bool has_price, has_name, has_tag, with_prefix;
    int low, high, name, tag;
    struct gs_index_query query;
    struct gs_index_range ranges[3];
    uint8_t bytes[4][GS_INDEX_KEY_MAX];
    char after_id[16];
    uint32_t after;
};

static struct gs_slice end_of(struct gs_slice key, uint8_t bytes[GS_INDEX_KEY_MAX]) {
    memcpy(bytes, key.bytes, key.length);
    bytes[key.length] = 0xff;
    return gs_slice_make(bytes, key.length + 1);
}

static void draw(struct world *world, struct asked *asked) {
    struct random *random = &world->random;
    *asked = (struct asked){.has_price = random_below(random, 2) == 0,
                            .has_name = random_below(random, 3) == 0,
                            .has_tag = random_below(random, 3) == 0,
                            .with_prefix = random_below(random, 3) == 0};
    struct gs_index_query *query = &asked->query;
    if (asked->has_price) {
        asked->low = (int)random_below(random, VALUES - 1);
        asked->high = asked->low + (int)random_below(random, (uint32_t)(VALUES - 1 - asked->low));
        asked->ranges[query->range_count++] =
            (struct gs_index_range){.place = PRICE,
                                    .from = world->of_value[asked->low],
                                    .last = end_of(world->of_value[asked->high], asked->bytes[0])};
    }
    if (asked->has_name) {
        asked->name = random_below(random, 2) == 0 ? 1 : 25;
        struct gs_slice key = world->of_value[asked->name];
        asked->ranges[query->range_count++] =
            (struct gs_index_range){.place = NAME, .from = key, .last = end_of(key, asked->bytes[1])};
    }
    if (asked->has_tag) {
        asked->tag = (int)random_below(random, SCALARS);
        struct gs_slice key = world->of_element[asked->tag];
        asked->ranges[query->range_count++] = (struct gs_index_range){
            .place = TAGS | GS_INDEX_ELEMENTS, .from = key, .last = end_of(key, asked->bytes[2]), .value = key};
    }
    query->ranges = asked->ranges;
    query->prefix = asked->with_prefix ? gs_slice_make("eu-", 3) : (struct gs_slice){0};
    query->counts = random_below(random, 4) == 0;
    query->by_field = random_below(random, 3) > 0;
    query->field = random_below(random, 3) > 0 ? PRICE : NAME;
    query->descending = random_below(random, 2) == 0;
    query->limit = 1 + random_below(random, 40);
}

static bool is_wanted(const struct asked *asked, const struct aggregate *aggregate, uint32_t number) {
    return aggregate->there && (!asked->with_prefix || number % 3 == 0) &&
           (!asked->has_price || (aggregate->price >= asked->low && aggregate->price <= asked->high)) &&
           (!asked->has_name || aggregate->name == asked->name) && (!asked->has_tag || aggregate->tags[asked->tag]);
}

static int value_of(const struct world *world, const struct asked *asked, uint32_t number) {
    const struct aggregate *aggregate = &world->aggregates[number];
    int value = asked->query.field == PRICE ? aggregate->price : aggregate->name;
    return !asked->query.by_field ? 0 : asked->query.descending && value < VALUES - 1 ? -value : value;
}

/* All that fit, in their order. */
static uint32_t look_at_each(const struct world *world, const struct asked *asked, uint32_t ret[AGGREGATES]) {
    uint32_t fitting[AGGREGATES];
    uint32_t count = 0;
    uint32_t ordered_count = 0;
    for (uint32_t i = 0; i < AGGREGATES; i++) {
        uint32_t number = world->sorted[i];
        fitting[count] = number;
        count += is_wanted(asked, &world->aggregates[number], number) ? 1 : 0;
    }
    for (int value = -VALUES; value <= VALUES && ordered_count < count; value++) {
        for (uint32_t i = 0; i < count; i++) {
            if (value_of(world, asked, fitting[i]) == value) {
                ret[ordered_count++] = fitting[i];
            }
        }
    }
    return count;
}

/* Finds all pages; between two parts of an answer something changes if `meanwhile`, and pages then stand alone. */
static void ask(struct world *world, struct asked *asked, bool meanwhile) {
    uint32_t expected[AGGREGATES];
    struct gs_index_scan scan;
    char id[16];
    uint32_t shown = 0;
    bool more = true;
    while (more) {
        gs_index_scan_open(&scan, &world->index, &asked->query);
        while (!gs_index_scan_run(&scan, meanwhile ? 1 + random_below(&world->random, 30) : UINT32_MAX)) {
            for (uint32_t i = random_below(&world->random, 4); i > 0; i--) {
                change(world);
            }
        }
        uint32_t count = look_at_each(world, asked, expected);
        if (asked->query.counts) {
            assert_int_equal(scan.count, count);
            gs_index_scan_close(&scan);
            return;
        }
        uint32_t left = count - shown;
        assert_int_equal(scan.found_count, left > asked->query.limit ? asked->query.limit + 1 : left);
        for (uint32_t i = 0; i < scan.found_count; i++) {
            assert_int_equal(gs_slice_compare(scan.found[i]->entry.key, id_of(expected[shown + i], id)), 0);
        }
        more = !meanwhile && scan.found_count > asked->query.limit;
        shown += asked->query.limit;
        gs_index_scan_close(&scan);
        if (more) {
            asked->after = expected[shown - 1];
            asked->query.goes_on = true;
            asked->query.after_id = id_of(asked->after, asked->after_id);
            int value = asked->query.field == PRICE ? world->aggregates[asked->after].price
                                                    : world->aggregates[asked->after].name;
            asked->query.after_value = asked->query.by_field ? world->of_value[value] : (struct gs_slice){0};
        }
    }
}

static void test_questions(void **state) {
    (void)state;
    static struct world world;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        open_world(&world, seed);
        for (int i = 0; i < 300; i++) {
            struct asked asked;
            draw(&world, &asked);
            ask(&world, &asked, false);
            change(&world);
        }
        close_world(&world);
    }
}

static void test_changes_while_an_answer_is_found(void **state) {
    (void)state;
    static struct world world;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        open_world(&world, seed);
        for (int i = 0; i < 300; i++) {
            struct asked asked;
            draw(&world, &asked);
            ask(&world, &asked, true);
        }
        close_world(&world);
    }
}

static void test_costs_what_the_fewest_cost(void **state) {
    (void)state;
    static struct world world;
    open_world(&world, 5);
    struct gs_slice key = world.of_value[14];
    uint8_t bytes[GS_INDEX_KEY_MAX];
    const struct gs_index_range range = {.place = PRICE, .from = key, .last = end_of(key, bytes)};
    struct gs_index_query query = {
        .ranges = &range, .range_count = 1, .limit = 100, .by_field = true, .field = NAME, .descending = true};
    uint32_t fitting = 0;
    for (uint32_t i = 0; i < AGGREGATES; i++) {
        fitting += world.aggregates[i].there && world.aggregates[i].price == 14 ? 1 : 0;
    }
    assert_true(fitting > 3);
    struct gs_index_scan scan;
    gs_index_scan_open(&scan, &world.index, &query);
    assert_true(gs_index_scan_run(&scan, 2 * fitting + 2));
    assert_int_equal(scan.found_count, fitting);
    gs_index_scan_close(&scan);
    close_world(&world);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_keys_sort_as_values),
        cmocka_unit_test(test_long_texts_are_told_apart),
        cmocka_unit_test(test_questions),
        cmocka_unit_test(test_changes_while_an_answer_is_found),
        cmocka_unit_test(test_costs_what_the_fewest_cost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
