/* The cache of views against a plain map, over random programs: it may forget, but what it shows is always the newest,
 * and it never takes more than its room. */
#include "node/runtime/gateway/view_cache.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { NAMES = 1500, STEPS = 60000, ROOM = 256 * 1024, TEXT_MAX = 900 };

static const uint8_t secret[16] = {7};

/* The model: the version of each name that was put last; 0: it was forgotten since, or never put. */
static uint64_t versions[NAMES];

static struct gs_view *new_view(uint32_t name, uint64_t version, size_t size) {
    static const uint8_t text[TEXT_MAX];
    char key[32];
    size_t length = (size_t)snprintf(key, sizeof key, "player/%u", name);
    struct gs_slice part = gs_slice_make(text, size);
    struct gs_view *view = gs_view_new(gs_slice_make(key, length), part, gs_slice_make(text, 30));
    assert_non_null(view);
    view->version = version;
    return view;
}

static struct gs_view *get(struct gs_view_cache *cache, uint32_t name) {
    char key[32];
    return gs_view_cache_get(cache, gs_slice_make(key, (size_t)snprintf(key, sizeof key, "player/%u", name)));
}

static void put(struct gs_view_cache *cache, uint32_t name, uint64_t version, size_t size) {
    struct gs_view *view = new_view(name, version, size);
    gs_view_cache_put(cache, view);
    gs_view_release(view);
    versions[name] = version;
}

static void forget(struct gs_view_cache *cache, uint32_t name) {
    char key[32];
    gs_view_cache_forget(cache, gs_slice_make(key, (size_t)snprintf(key, sizeof key, "player/%u", name)));
    versions[name] = 0;
}

static bool shows(struct gs_view_cache *cache, uint32_t name) {
    struct gs_view *view = get(cache, name);
    if (view != NULL) {
        assert_int_equal(view->version, versions[name]);
    }
    gs_view_release(view);
    return view != NULL;
}

/* All that can be found takes what the cache says, and fits. */
static void check(struct gs_view_cache *cache, size_t room) {
    struct gs_view_cache_stats stats;
    size_t bytes = 0;
    gs_view_cache_get_stats(cache, &stats);
    for (uint32_t i = 0; i < NAMES; i++) {
        struct gs_view *view = get(cache, i);
        if (view != NULL) {
            assert_int_equal(atomic_load(&view->references), 2);
            bytes += sizeof *view + view->key.length + view->json.length + view->tag.length;
        }
        gs_view_release(view);
    }
    assert_in_range(stats.bytes, bytes, room);
}

static void test_random_programs(void **state) {
    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct random random = {seed};
        struct gs_view_cache *cache = gs_view_cache_new(ROOM, secret);
        size_t room = ROOM;
        uint32_t hits = 0;
        memset(versions, 0, sizeof versions);
        for (uint32_t step = 1; step <= STEPS; step++) {
            uint32_t name = random_below(&random, 1 + random_below(&random, NAMES));
            uint32_t what = random_below(&random, 1000);
            if (what < 600) {
                hits += shows(cache, name) ? 1 : 0;
            } else if (what < 900) {
                put(cache, name, step, random_below(&random, TEXT_MAX));
            } else if (what < 998) {
                forget(cache, name);
            } else {
                room = ROOM / 4 + random_below(&random, ROOM);
                gs_view_cache_set_room(cache, room);
            }
            if (step % 5000 == 0) {
                check(cache, room);
            }
        }
        assert_in_range(hits, STEPS / 10, STEPS);
        gs_view_cache_clear(cache);
        check(cache, 0);
        gs_view_cache_free(cache);
    }
}

/* Who holds a view keeps it, whatever the cache does. */
static void test_views_outlive_the_cache(void **state) {
    (void)state;
    struct gs_view_cache *cache = gs_view_cache_new(ROOM, secret);
    put(cache, 1, 1, 10);
    struct gs_view *first = get(cache, 1);
    put(cache, 1, 2, 10);
    struct gs_view *second = get(cache, 1);
    gs_view_cache_free(cache);
    assert_int_equal(first->version, 1);
    assert_int_equal(second->version, 2);
    assert_int_equal(atomic_load(&first->references) + atomic_load(&second->references), 2);
    gs_view_release(first);
    gs_view_release(second);
}

/* One that cannot stay pushes nothing out, however often it is read, and what it was before is forgotten. */
static void test_a_view_without_room(void **state) {
    (void)state;
    enum { FEW = 200 };
    static const uint8_t text[ROOM];
    static const char key[] = "player/0";
    struct gs_view_cache *cache = gs_view_cache_new(ROOM, secret);
    struct gs_view *large =
        gs_view_new(gs_slice_make(key, sizeof key - 1), gs_slice_make(text, sizeof text), gs_slice_make(text, 30));
    assert_non_null(large);
    for (uint32_t i = 0; i < FEW; i++) {
        put(cache, i, 1, 10);
    }
    for (int i = 0; i < 3; i++) {
        gs_view_cache_put(cache, large);
    }
    for (uint32_t i = 0; i < FEW; i++) {
        assert_int_equal(shows(cache, i), i != 0);
    }
    gs_view_release(large);
    gs_view_cache_free(cache);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_programs),
        cmocka_unit_test(test_views_outlive_the_cache),
        cmocka_unit_test(test_a_view_without_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
