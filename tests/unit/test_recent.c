/* What has changed lately: against a plain list of all changes, over random ones. */
#include "node/service/live/recent.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { NAMES = 40, RECORDS = 2000, FIRST = 100 /* position after which the table begins */ };

static const struct gs_slice type = {(const uint8_t *)"player", 6};

/* The model: the version of each aggregate after each record. */
static uint64_t versions[RECORDS + 1][NAMES];

static struct gs_slice name(int number, char text[8]) {
    return gs_slice_make(text, (size_t)snprintf(text, 8, "p%d", number));
}

static void write_records(uint64_t seed) {
    struct random random = {seed};
    memset(versions, 0, sizeof versions);
    for (int record = 1; record <= RECORDS; record++) {
        memcpy(versions[record], versions[record - 1], sizeof versions[0]);
        for (uint32_t events = 1 + random_below(&random, 3); events > 0; events--) {
            /* Some change all the time, others hardly ever. */
            uint32_t number = random_below(&random, NAMES);
            versions[record][random_below(&random, 4) == 0 ? number : number % 5]++;
        }
    }
}

static int note_one(struct gs_recent *recent, struct gs_slice id, uint64_t position, uint64_t version) {
    gs_recent_note(recent, gs_recent_hash(recent, type, id), type, id, position, version);
    return 0;
}

static void note(struct gs_recent *recent, int record) {
    char text[8];
    for (int i = 0; i < NAMES; i++) {
        for (uint64_t version = versions[record - 1][i] + 1; version <= versions[record][i]; version++) {
            assert_int_equal(note_one(recent, name(i, text), (uint64_t)record, version), 0);
        }
    }
}

static int number_of(const struct gs_recent_item *item) {
    struct gs_slice id = gs_recent_id(item);
    int number = 0;
    for (size_t i = 1; i < id.length; i++) { /* after the "p" */
        number = number * 10 + (id.bytes[i] - '0');
    }
    return number;
}

/* Each aggregate that has changed in the records after `place` is there once, in the order of the last changes. */
static void check_after(const struct gs_recent *recent, int place, int last) {
    uint64_t tick = (uint64_t)(place + 1) << GS_TICK_BITS;
    uint64_t before = tick;
    int found = 0;
    int changed = 0;
    for (uint32_t at = gs_recent_after(recent, tick); at < recent->order_count; at++) {
        const struct gs_recent_item *item = recent->order[at].item;
        if (item->changed != recent->order[at].tick) {
            continue;
        }
        int number = number_of(item);
        assert_true(item->changed > before);
        assert_true(item->version == versions[last][number]);
        assert_true(versions[place][number] < versions[last][number]);
        before = item->changed;
        found++;
    }
    for (int i = 0; i < NAMES; i++) {
        changed += versions[place][i] != versions[last][i] ? 1 : 0;
    }
    assert_int_equal(found, changed);
}

static struct gs_recent begin(uint64_t position) {
    struct gs_recent recent = {0};
    gs_recent_begin(&recent, position);
    return recent;
}

static void test_against_model(void **state) {
    (void)state;
    for (uint64_t seed = 1; seed <= 5; seed++) {
        struct random random = {seed + 100};
        struct gs_recent recent = begin(FIRST);
        write_records(seed);
        for (int record = FIRST; record < RECORDS;) {
            for (uint32_t count = random_below(&random, 4); count > 0 && record < RECORDS; count--) {
                note(&recent, ++record);
            }
            check_after(&recent, FIRST + (int)random_below(&random, (uint32_t)(record - FIRST + 1)), record);
        }
        gs_recent_close(&recent);
    }
}

/* Past its bound the table forgets the oldest, and says from where on it is whole. */
static void test_bounded(void **state) {
    (void)state;
    struct gs_recent recent = begin(0);
    char text[16];
    for (uint32_t i = 1; i <= GS_RECENT_MAX + 10; i++) {
        size_t length = (size_t)snprintf(text, sizeof text, "x%u", (unsigned)i);
        assert_int_equal(note_one(&recent, gs_slice_make(text, length), i, 1), 0);
    }
    assert_true(recent.count < GS_RECENT_MAX);
    assert_int_equal(gs_recent_floor(&recent), GS_RECENT_MAX / 4);
    assert_int_equal(gs_recent_after(&recent, recent.floor), 0);
    assert_int_equal(recent.order_count, recent.count);
    gs_recent_close(&recent);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_against_model),
        cmocka_unit_test(test_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
