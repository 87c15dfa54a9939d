/* Who leaves a cache: against a plain map of what is in it, over random programs; and what S3-FIFO is chosen for. */
#include "node/base/evict.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { NAMES = 2000, ROOM = 100000, STEPS = 100000, HOT = 300, HOT_BYTES = 100, SCANNED = 20000 };

/* The model: what is in, and how large it is. */
struct item {
    struct gs_evict_entry entry; /* first, so that the one is the other */
    size_t bytes;
    bool in;
};

struct cache {
    struct gs_evict recent;
    struct item items[NAMES];
    size_t bytes, count;
};

static uint64_t hash_of(uint64_t name) {
    struct random random = {name};
    return random_next(&random);
}

static void add(struct cache *cache, uint32_t name, size_t bytes) {
    struct item *item = &cache->items[name];
    gs_evict_add(&cache->recent, &item->entry, hash_of(name), bytes);
    item->bytes = bytes;
    item->in = true;
    cache->bytes += bytes;
    cache->count++;
}

static void take_out(struct cache *cache, struct item *item, bool for_good) {
    assert_true(item->in);
    gs_evict_remove(&cache->recent, &item->entry, for_good ? 0 : hash_of((uint64_t)(item - cache->items)));
    item->in = false;
    cache->bytes -= item->bytes;
    cache->count--;
}

static void resize(struct cache *cache, struct item *item, size_t bytes) {
    gs_evict_resize(&cache->recent, &item->entry, bytes);
    if (item->in) {
        cache->bytes += bytes - item->bytes;
        item->bytes = bytes;
    }
}

/* Both queues, from both ends, hold what the model says. */
static void check(const struct cache *cache) {
    const struct gs_evict_queue *queues[] = {&cache->recent.small, &cache->recent.main};
    size_t bytes = 0, count = 0;
    for (int i = 0; i < 2; i++) {
        const struct gs_evict_entry *before = NULL;
        size_t queue_bytes = 0, queue_count = 0;
        for (const struct gs_evict_entry *entry = queues[i]->oldest; entry != NULL; entry = entry->newer) {
            const struct item *item = (const struct item *)entry;
            assert_true(item->in);
            assert_int_equal(entry->bytes, item->bytes);
            assert_ptr_equal(entry->older, before);
            queue_bytes += entry->bytes;
            queue_count++;
            before = entry;
        }
        assert_ptr_equal(queues[i]->newest, before);
        assert_int_equal(queues[i]->bytes, queue_bytes);
        assert_int_equal(queues[i]->count, queue_count);
        bytes += queue_bytes;
        count += queue_count;
    }
    assert_int_equal(bytes, cache->bytes);
    assert_int_equal(count, cache->count);
}

static void make_room(struct cache *cache, struct random *random, size_t room) {
    while (cache->bytes > room) {
        struct item *next = (struct item *)gs_evict_next(&cache->recent, room);
        assert_non_null(next);
        assert_true(next->in);
        if (random_below(random, 10) == 0) {
            gs_evict_spare(&cache->recent, &next->entry);
        } else {
            take_out(cache, next, false);
        }
    }
}

static void test_random_programs(void **state) {
    (void)state;
    static struct cache cache;
    for (uint64_t seed = 1; seed <= 5; seed++) {
        struct random random = {seed};
        memset(&cache, 0, sizeof cache);
        for (uint32_t step = 0; step < STEPS; step++) {
            uint32_t name = random_below(&random, 1 + random_below(&random, NAMES));
            struct item *item = &cache.items[name];
            uint32_t what = random_below(&random, 100);
            if (!item->in) {
                resize(&cache, item, 1); /* nothing happens to what is not in */
                add(&cache, name, 1 + random_below(&random, 500));
            } else if (what < 80) {
                gs_evict_use(&item->entry);
            } else if (what < 90) {
                resize(&cache, item, 1 + random_below(&random, 500));
            } else {
                take_out(&cache, item, what < 95);
                gs_evict_remove(&cache.recent, &item->entry, 0);
            }
            make_room(&cache, &random, ROOM);
            if (step % 1000 == 0) {
                check(&cache);
            }
        }
        make_room(&cache, &random, 0);
        check(&cache);
        assert_null(gs_evict_next(&cache.recent, 0));
        gs_evict_close(&cache.recent);
    }
}

static void make_room_for_all(struct cache *cache) {
    while (cache->bytes > (size_t)HOT * HOT_BYTES * 5 / 4) {
        take_out(cache, (struct item *)gs_evict_next(&cache->recent, (size_t)HOT * HOT_BYTES * 5 / 4), false);
    }
}

static uint32_t hot_ones(const struct cache *cache) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < HOT; i++) {
        count += cache->items[i].in ? 1 : 0;
    }
    return count;
}

static void use_hot_ones(struct cache *cache) {
    for (uint32_t i = 0; i < HOT; i++) {
        if (cache->items[i].in) {
            gs_evict_use(&cache->items[i].entry);
        } else {
            add(cache, i, HOT_BYTES);
            make_room_for_all(cache);
        }
    }
}

/* Somebody reads everything once: what others use all the time stays. */
static void test_a_scan_pushes_nothing_out(void **state) {
    (void)state;
    static struct cache cache;
    memset(&cache, 0, sizeof cache);
    for (int round = 0; round < 5; round++) {
        use_hot_ones(&cache);
    }
    for (uint32_t i = 0; i < SCANNED; i++) {
        struct item *item = &cache.items[HOT + i % (NAMES - HOT)];
        if (!item->in) {
            add(&cache, HOT + i % (NAMES - HOT), HOT_BYTES);
            make_room_for_all(&cache);
        }
    }
    assert_in_range(hot_ones(&cache), HOT * 95 / 100, HOT);
    gs_evict_close(&cache.recent);
}

/* What comes back soon after it left is wanted: it does not have to prove itself again. */
static void test_what_comes_back_stays(void **state) {
    (void)state;
    static struct cache cache;
    memset(&cache, 0, sizeof cache);
    for (uint32_t i = 100; i < 200; i++) {
        add(&cache, i, HOT_BYTES);
        gs_evict_use(&cache.items[i].entry);
        gs_evict_use(&cache.items[i].entry);
    }
    assert_non_null(gs_evict_next(&cache.recent, 0)); /* they are in the main queue now */
    add(&cache, 1, HOT_BYTES);
    add(&cache, 2, HOT_BYTES);
    take_out(&cache, &cache.items[1], false);
    take_out(&cache, &cache.items[2], true);
    size_t before = cache.recent.main.count;
    add(&cache, 1, HOT_BYTES);
    assert_int_equal(cache.recent.main.count, before + 1);
    add(&cache, 2, HOT_BYTES);
    assert_int_equal(cache.recent.main.count, before + 1);
    gs_evict_close(&cache.recent);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_programs),
        cmocka_unit_test(test_a_scan_pushes_nothing_out),
        cmocka_unit_test(test_what_comes_back_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
