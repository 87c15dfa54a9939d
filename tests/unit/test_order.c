/* Names in order, against a plain table of what is there: every walk from every place shows exactly the names after it.
 */
#include "node/base/order.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { NAMES = 3000 };

struct world {
    struct gs_order order;
    struct gs_table_entry entries[NAMES]; /* by number; their keys ascend with it */
    char names[NAMES][16];
    bool there[NAMES];
};

static void begin(struct world *world) {
    memset(world, 0, sizeof *world);
    for (uint32_t i = 0; i < NAMES; i++) {
        (void)snprintf(world->names[i], sizeof world->names[i], "%c/%04u", i < NAMES / 2 ? 'a' : 'b', i);
        world->entries[i].key = gs_slice_make(world->names[i], strlen(world->names[i]));
    }
}

static void put(struct world *world, uint32_t name) {
    gs_order_insert(&world->order, &world->entries[name]);
    world->there[name] = true;
}

static void take_out(struct world *world, uint32_t name) {
    gs_order_remove(&world->order, world->entries[name].key);
    world->there[name] = false;
}

/* Walks `steps` names from the first after `from`. */
static void check_walk(const struct world *world, uint32_t from, uint32_t steps) {
    struct gs_order_place place;
    const struct gs_table_entry *entry = gs_order_after(&world->order, world->entries[from].key, &place);
    for (uint32_t name = from + 1; name < NAMES && steps > 0; name++) {
        if (world->there[name]) {
            assert_ptr_equal(entry, &world->entries[name]);
            entry = gs_order_next(&world->order, &place);
            steps--;
        }
    }
    assert_true(steps == 0 || entry == NULL);
}

/* The other ways in, each from a name that may be there or not. */
static void check_ends(const struct world *world, uint32_t at) {
    struct gs_order_place place;
    uint32_t from = at;
    int32_t until = (int32_t)at;
    while (from < NAMES && !world->there[from]) {
        from++;
    }
    assert_ptr_equal(gs_order_from(&world->order, world->entries[at].key, &place),
                     from < NAMES ? &world->entries[from] : NULL);
    const struct gs_table_entry *entry = gs_order_until(&world->order, world->entries[at].key, &place);
    for (int steps = 0; steps < 300; steps++) {
        while (until >= 0 && !world->there[until]) {
            until--;
        }
        assert_ptr_equal(entry, until >= 0 ? &world->entries[until] : NULL);
        entry = entry != NULL ? gs_order_previous(&world->order, &place) : NULL;
        until--;
    }
}

static void check_guess(const struct world *world, uint32_t from, uint32_t last) {
    size_t guess = gs_order_estimate(&world->order, world->entries[from].key, world->entries[last].key);
    size_t exact = gs_order_count(&world->order, world->entries[from].key, world->entries[last].key);
    assert_true(guess + 2 * (size_t)GS_ORDER_BLOCK >= exact / 2 && guess <= 2 * exact + 2 * (size_t)GS_ORDER_BLOCK);
}

static void check(const struct world *world) {
    size_t count = 0;
    for (uint32_t i = 0; i < NAMES; i++) {
        count += world->there[i] ? 1 : 0;
    }
    assert_int_equal(world->order.count, count);
    for (uint32_t from = 0; from < NAMES; from += NAMES / 7) {
        for (uint32_t last = 0; last < NAMES; last += NAMES / 5) {
            size_t between = 0;
            for (uint32_t name = from + 1; name <= last; name++) {
                between += world->there[name] ? 1 : 0;
            }
            assert_int_equal(gs_order_count(&world->order, world->entries[from].key, world->entries[last].key),
                             between);
            check_guess(world, from, last);
        }
    }
    for (uint32_t from = 0; from < NAMES; from += 97) {
        check_walk(world, from, 40);
        check_ends(world, from);
    }
    check_walk(world, 0, NAMES);
}

static void test_random_changes(void **state) {
    (void)state;
    static struct world world;
    struct random random = {.state = 7};
    begin(&world);
    check(&world);
    for (uint32_t round = 0; round < 60; round++) {
        bool mostly_in = round % 20 < 10; /* filled up and emptied, three times */
        for (uint32_t i = 0; i < 600; i++) {
            uint32_t name = random_below(&random, NAMES);
            if (mostly_in == (random_below(&random, 8) != 0)) {
                put(&world, name);
            } else {
                take_out(&world, name);
            }
        }
        check(&world);
    }
    for (uint32_t name = 0; name < NAMES; name++) {
        take_out(&world, name);
    }
    check(&world);
    assert_int_equal(world.order.block_count, 0);
    gs_order_close(&world.order);
}

static void test_ascending_names_fill_their_blocks(void **state) {
    (void)state;
    static struct world world;
    begin(&world);
    for (uint32_t name = 0; name < NAMES; name++) {
        put(&world, name);
    }
    check(&world);
    assert_int_equal(world.order.block_count, (NAMES + GS_ORDER_BLOCK - 1) / GS_ORDER_BLOCK);
    gs_order_close(&world.order);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_changes),
        cmocka_unit_test(test_ascending_names_fill_their_blocks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
