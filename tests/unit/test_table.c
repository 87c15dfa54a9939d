/* The table of names: a name is there once, and what is there stays. */
#include "node/base/table.h"
#include "tests/unit/random.h"

#include <globalstate/error.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { NAMES = 3000, STEPS = 50000 };

struct name {
    struct gs_table_entry first, second; /* two that want to be there */
    char text[16];
    const struct gs_table_entry *there; /* the model */
};

static void test_insert_new(void **state) {
    (void)state;
    static struct name names[NAMES];
    struct gs_table table = {.secret = {3}};
    struct random random = {5};
    size_t count = 0;
    for (uint32_t i = 0; i < NAMES; i++) {
        (void)snprintf(names[i].text, sizeof names[i].text, "t/%u", i);
        names[i].first.key = names[i].second.key = gs_slice_make(names[i].text, strlen(names[i].text));
    }
    for (uint32_t step = 0; step < STEPS; step++) {
        struct name *name = &names[random_below(&random, NAMES)];
        struct gs_table_entry *entry = random_below(&random, 2) == 0 ? &name->first : &name->second;
        struct gs_table_entry *there = &names[0].first; /* whatever it was before */
        assert_ptr_equal(gs_table_find(&table, entry->key), name->there);
        if (name->there != NULL && random_below(&random, 3) == 0) {
            gs_table_remove(&table, (struct gs_table_entry *)(uintptr_t)name->there);
            name->there = NULL;
            count--;
        } else {
            gs_table_insert_new(&table, entry, &there);
            assert_ptr_equal(there, name->there);
            count += there == NULL ? 1 : 0;
            name->there = there == NULL ? entry : there;
        }
        assert_int_equal(table.count, count);
    }
    for (const struct gs_table_entry *at = gs_table_next(&table, NULL); at != NULL; at = gs_table_next(&table, at)) {
        count--;
    }
    assert_int_equal(count, 0);
    gs_table_close(&table);
}

static void test_insert_all(void **state) {
    (void)state;
    static struct name names[NAMES];
    static struct gs_table_entry *entries[NAMES];
    struct gs_table table = {.secret = {4}};
    for (uint32_t i = 0; i < NAMES; i++) {
        (void)snprintf(names[i].text, sizeof names[i].text, "t/%u", i);
        names[i].first.key = names[i].second.key = gs_slice_make(names[i].text, strlen(names[i].text));
        entries[i] = &names[i].first;
    }
    for (uint32_t i = 0; i < NAMES; i += 100) {
        assert_int_equal(gs_table_insert_all(&table, entries + i, 100), 0);
    }
    for (uint32_t i = 0; i < NAMES; i++) {
        assert_ptr_equal(gs_table_find(&table, entries[i]->key), entries[i]);
    }
    struct gs_table_entry *again = &names[7].second;
    assert_int_equal(gs_table_insert_all(&table, &again, 1), GS_EINVAL);
    assert_int_equal(table.count, NAMES);
    gs_table_close(&table);
}

/* With another secret, only a lookup that computes no hash can succeed. The two names share a shortcut. */
static void test_a_small_table_needs_no_hashing(void **state) {
    (void)state;
    struct gs_table table = {0};
    struct gs_table_entry player = {.key = gs_slice_make("player", 6)};
    struct gs_table_entry prayer = {.key = gs_slice_make("prayer", 6)};
    gs_table_insert(&table, &player);
    table.secret[0] = 1;
    assert_ptr_equal(gs_table_find(&table, player.key), &player);
    table.secret[0] = 0;
    assert_null(gs_table_find(&table, prayer.key));
    gs_table_insert(&table, &prayer);
    assert_ptr_equal(gs_table_find(&table, player.key), &player);
    gs_table_remove(&table, &prayer);
    assert_null(gs_table_find(&table, prayer.key));
    assert_ptr_equal(gs_table_find(&table, player.key), &player);
    gs_table_close(&table);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_insert_new), cmocka_unit_test(test_insert_all),
                                       cmocka_unit_test(test_a_small_table_needs_no_hashing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
