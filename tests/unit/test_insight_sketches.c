/* The sketches of node/insight against exact counts of the same streams: uniform ones and Zipf's, where a few names
 * come most of the time. */
#include "node/insight/distinct.h"
#include "node/insight/hottest.h"
#include "node/insight/quantiles.h"
#include "tests/unit/failing_memory.h"
#include "tests/unit/random.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { NAMES = 20000, EVENTS = 200000, PARTS = 5, SEEDS = 4, VALUES = 20000 };

/* The hash of name n: as good as random. */
static uint64_t hash_of(uint32_t name) {
    struct random random = {.state = name};
    return random_next(&random);
}

/* A name, from 0 on; the n-th comes about 1/n as often as the first. */
static uint32_t zipf(struct random *random) {
    double part = (double)random_next(random) / 18446744073709551616.0;
    return (uint32_t)pow(NAMES, part) - 1;
}

static void test_distinct_counts(void **state) {
    static const uint32_t sizes[] = {0, 1, 11, 12, 13, 100, 1535, 1536, 1537, 3000, 20000, 400000};
    (void)state;
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct gs_distinct distinct = {0};
        struct gs_memory memory = {0};
        for (uint32_t name = 0; name < sizes[i] * 2; name++) { /* each twice */
            assert_int_equal(gs_distinct_add(&distinct, &memory, hash_of(name % sizes[i] + 1000000 * (uint32_t)i)), 0);
        }
        double off = fabs((double)gs_distinct_count(&distinct) - sizes[i]);
        assert_true(off <= gs_distinct_error(&distinct) * sizes[i]);
        assert_true((gs_distinct_error(&distinct) == 0) == (sizes[i] <= GS_DISTINCT_EXACT));
        assert_true(memory.used <= 16 * 1024);
        gs_distinct_close(&distinct, &memory);
        assert_int_equal(memory.used, 0);
    }
}

/* Parts that share names are merged: the same as one that has seen all. */
static void test_distinct_merges(void **state) {
    (void)state;
    for (uint32_t size = 500; size < 20000; size *= 3) {
        struct gs_distinct whole = {0};
        struct gs_distinct parts[2] = {{0}, {0}};
        for (uint32_t name = 0; name < size; name++) {
            assert_int_equal(gs_distinct_add(&whole, NULL, hash_of(name)), 0);
            assert_int_equal(gs_distinct_add(&parts[name % 2], NULL, hash_of(name)), 0);
            assert_int_equal(gs_distinct_add(&parts[name % 3 == 0], NULL, hash_of(name)), 0);
        }
        assert_int_equal(gs_distinct_merge(&parts[0], NULL, &parts[1]), 0);
        assert_int_equal(gs_distinct_count(&parts[0]), gs_distinct_count(&whole));
        gs_distinct_close(&whole, NULL);
        gs_distinct_close(&parts[0], NULL);
        gs_distinct_close(&parts[1], NULL);
    }
}

/* Favourites that change with time, among all others: what is hot in one part is dropped in the next. */
static uint32_t fashion(struct random *random, uint32_t part) {
    uint32_t name = random_below(random, NAMES);
    return random_below(random, 4) == 0 ? part * 10 + name % 10 : name;
}

static void check_bounds(const struct gs_hottest *hottest, const uint32_t *counts, uint32_t events) {
    uint64_t margin = gs_hottest_margin(hottest);
    assert_in_range(margin, 1, events / GS_HOTTEST_KEPT / 4);
    for (uint32_t name = 0; name < NAMES; name++) {
        const struct gs_hot *item = gs_hottest_find(hottest, hash_of(name));
        if (item == NULL) {
            assert_true(counts[name] <= events / GS_HOTTEST_KEPT);
        } else {
            char text[16];
            int length = snprintf(text, sizeof text, "n%u", name);
            assert_true(item->seen <= counts[name]);
            assert_true((uint64_t)llabs((long long)item->count - counts[name]) <= (item->is_exact ? 0 : margin));
            assert_int_equal(item->length, length);
            assert_memory_equal(item->name, text, (size_t)length);
        }
    }
}

static void come(struct gs_hottest *hottest, uint32_t name) {
    char text[16];
    int length = snprintf(text, sizeof text, "n%u", name);
    (void)gs_hottest_add(hottest, NULL, hash_of(name), gs_slice_make(text, (size_t)length), 1, 10);
}

static void test_hottest_bounds(void **state) {
    static uint32_t counts[NAMES];
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct random random = {.state = seed};
        struct gs_hottest parts[PARTS] = {{0}};
        const struct gs_hot *top[10];
        memset(counts, 0, sizeof counts);
        for (uint32_t i = 0; i < EVENTS; i++) {
            uint32_t name = seed % 2 == 0 ? fashion(&random, i * PARTS / EVENTS) : zipf(&random);
            counts[name]++;
            come(&parts[i * PARTS / EVENTS], name);
        }
        for (int i = 1; i < PARTS; i++) {
            assert_int_equal(gs_hottest_merge(&parts[0], NULL, &parts[i]), 0);
            gs_hottest_close(&parts[i], NULL);
        }
        check_bounds(&parts[0], counts, EVENTS);
        assert_int_equal(gs_hottest_list(&parts[0], top, 10), 10);
        for (uint32_t i = 0; seed % 2 == 1 && i < 5; i++) { /* Zipf's greatest come in their order, and are exact */
            assert_int_equal(top[i]->hash, hash_of(i));
            assert_true((uint64_t)llabs((long long)top[i]->count - counts[i]) * 100 <= counts[i]);
            assert_true(top[i]->bytes <= UINT64_C(10) * counts[i]);
        }
        gs_hottest_close(&parts[0], NULL);
    }
}

static void test_a_replaced_name_keeps_its_count(void **state) {
    struct gs_hottest hottest = {0};
    struct gs_slice name = gs_slice_make("name", 4);
    (void)state;
    for (uint32_t i = 0; i <= GS_HOTTEST_KEPT; i++) {
        assert_int_equal(gs_hottest_add(&hottest, NULL, hash_of(i), name, i == 0 ? 50 : 100, 0), 0);
    }
    assert_null(gs_hottest_find(&hottest, hash_of(0)));
    assert_int_equal(gs_hottest_add(&hottest, NULL, hash_of(0), name, 70, 0), 0);
    const struct gs_hot *back = gs_hottest_find(&hottest, hash_of(0));
    assert_int_equal(back != NULL ? back->count : 0, 120);
    gs_hottest_close(&hottest, NULL);
}

static void test_few_names_are_exact(void **state) {
    struct gs_hottest parts[2] = {{0}, {0}};
    const struct gs_hot *items[GS_HOTTEST_KEPT];
    (void)state;
    for (uint32_t i = 0; i < 10000; i++) {
        come(&parts[i % 2], i % GS_HOTTEST_KEPT);
    }
    assert_int_equal(gs_hottest_merge(&parts[0], NULL, &parts[1]), 0);
    uint32_t count = gs_hottest_list(&parts[0], items, GS_HOTTEST_KEPT);
    assert_int_equal(count, GS_HOTTEST_KEPT);
    for (uint32_t i = 0; i < count; i++) {
        assert_true(items[i]->is_exact);
        assert_int_equal(items[i]->bytes, items[i]->count * 10);
    }
    gs_hottest_close(&parts[0], NULL);
    gs_hottest_close(&parts[1], NULL);
}

/* Whichever allocation fails: nothing leaks, and what is counted stays within its bounds. */
static void test_hottest_without_memory(void **state) {
    (void)state;
    for (uint64_t fail_at = 1; fail_at < 200; fail_at++) {
        struct failing_memory failing = {.fail_at = fail_at};
        struct gs_memory memory = failing_memory(&failing);
        struct gs_hottest hottest = {0};
        struct gs_hottest other = {0};
        for (uint32_t i = 0; i < 40; i++) {
            struct gs_slice name = gs_slice_make("name", 4);
            (void)gs_hottest_add(i % 2 == 0 ? &hottest : &other, &memory, hash_of(i / 4), name, 1, 0);
        }
        (void)gs_hottest_merge(&hottest, &memory, &other);
        uint64_t counted = hottest.lost;
        for (uint32_t i = 0; i < hottest.count; i++) {
            assert_true(hottest.items[i].count <= 4);
            counted += hottest.items[i].seen;
        }
        for (uint32_t name = 0; hottest.others != NULL && name < 10; name++) {
            counted += gs_count_sketch_estimate(hottest.others, hash_of(name));
        }
        assert_int_equal(counted, 40);
        gs_hottest_close(&hottest, &memory);
        gs_hottest_close(&other, &memory);
        assert_int_equal(failing.live, 0);
        assert_int_equal(memory.used, 0);
    }
}

static int compare(const void *a, const void *b) {
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;
    return left < right ? -1 : left > right;
}

/* Values over many orders of magnitude, in parts that are merged. */
static void test_quantiles(void **state) {
    static uint64_t values[VALUES];
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct random random = {.state = seed};
        struct gs_quantiles parts[2] = {{0}, {0}};
        for (uint32_t i = 0; i < VALUES; i++) {
            values[i] = random_next(&random) >> random_below(&random, seed % 2 == 0 ? 64 : 20);
            values[i] = random_below(&random, 50) == 0 ? 0 : values[i];
            assert_int_equal(gs_quantiles_add(&parts[i % 3 == 0], NULL, values[i]), 0);
        }
        assert_int_equal(gs_quantiles_merge(&parts[0], NULL, &parts[1]), 0);
        qsort(values, VALUES, sizeof values[0], compare);
        assert_int_equal(parts[0].count, VALUES);
        assert_int_equal(parts[0].max, values[VALUES - 1]);
        for (int percent = 1; percent <= 100; percent++) {
            double exact = (double)values[(uint32_t)ceil(percent / 100.0 * VALUES) - 1];
            double told = (double)gs_quantiles_at(&parts[0], percent / 100.0);
            assert_true(fabs(told - exact) <= exact * (GS_QUANTILES_ERROR + 1e-9) + 0.5);
        }
        gs_quantiles_close(&parts[0], NULL);
        gs_quantiles_close(&parts[1], NULL);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_distinct_counts),     cmocka_unit_test(test_distinct_merges),
        cmocka_unit_test(test_hottest_bounds),      cmocka_unit_test(test_a_replaced_name_keeps_its_count),
        cmocka_unit_test(test_few_names_are_exact), cmocka_unit_test(test_hottest_without_memory),
        cmocka_unit_test(test_quantiles),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
