/* Who gets which event of a subscription, and what becomes of those that fail. */
#include "node/service/subscriptions/statement.h"

#include <globalstate/codec.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const struct gs_work_rules rules = {.retries = 2};
static const gs_origin here = {.bytes = {1}};

/* Event `seq`, which changed the aggregate `key`, and `other` if that is not 0. */
static void add(struct gs_work *work, uint64_t seq, uint64_t key, uint64_t other) {
    struct gs_work_item item = {.origin = here, .seq = seq, .position = seq, .key_count = other != 0 ? 2 : 1};
    item.keys = malloc(2 * sizeof *item.keys);
    assert_non_null(item.keys);
    item.keys[0] = key;
    item.keys[1] = other;
    gs_work_add(work, &item);
}

/* Gives out at most `limit` events at `now_ms` for 10 ms, and says which: "1 2 4". */
static const char *take(struct gs_work *work, const char *id, uint32_t limit, uint64_t now_ms) {
    static char text[256];
    uint32_t chosen[64];
    const char lease[GS_LEASE_ID_SIZE] = {id[0]};
    struct gs_choice choice = {.now_ms = now_ms, .limit = limit, .retries = rules.retries, .chosen = chosen};
    size_t length = 0;
    text[0] = '\0';
    gs_work_expire(work, &rules, now_ms);
    for (uint32_t i = 0; i < work->count && !choice.full; i++) {
        gs_choice_offer(&choice, work, i);
    }
    for (uint32_t i = 0; i < choice.count; i++) {
        length += (size_t)snprintf(text + length, sizeof text - length, "%s%d", i > 0 ? " " : "",
                                   (int)work->items[chosen[i]].seq);
    }
    if (choice.count > 0) {
        gs_work_lease(work, &choice, lease, now_ms + 10);
    }
    gs_choice_close(&choice);
    return text;
}

static int done(struct gs_work *work, const char *id, uint64_t failed, uint64_t now_ms) {
    const struct gs_event_name name = {.origin = here, .seq = failed};
    uint32_t wrong = 0;
    bool again = false;
    return gs_work_done(work, &rules, id, &name, failed != 0 ? 1 : 0, now_ms, &wrong, &again);
}

static void test_order(void **state) {
    (void)state;
    struct gs_work work = {0};
    add(&work, 1, 7, 0);
    add(&work, 2, 7, 8);
    add(&work, 3, 9, 0);
    add(&work, 4, 8, 0);
    add(&work, 5, 9, 0);
    assert_string_equal(take(&work, "a", 1, 0), "1");
    assert_string_equal(take(&work, "b", 9, 0), "3 5"); /* 2 waits for 1, and 4 for 2 */
    assert_int_equal(done(&work, "a", 0, 1), 0);
    assert_string_equal(take(&work, "c", 9, 1), "2 4");
    assert_string_equal(take(&work, "d", 9, 1), "");
    assert_int_equal(gs_work_leased(&work), 4);
    gs_work_close(&work);
}

/* A failed event comes again alone, after a pause, and is parked in the end. */
static void test_failures(void **state) {
    (void)state;
    struct gs_work work = {0};
    uint64_t now_ms = 0;
    add(&work, 1, 7, 0);
    add(&work, 2, 8, 0);
    assert_string_equal(take(&work, "a", 9, now_ms), "1 2");
    assert_int_equal(done(&work, "a", 3, now_ms), GS_EINVAL);
    assert_int_equal(done(&work, "a", 1, now_ms), 0);
    add(&work, 3, 7, 0);
    for (uint32_t attempt = 1; attempt <= rules.retries; attempt++) {
        uint64_t pause_ms = (uint64_t)GS_RETRY_PAUSE_MS << (attempt - 1);
        assert_string_equal(take(&work, "x", 9, now_ms + pause_ms - 1), "");
        assert_int_equal(gs_work_next_ms(&work, now_ms), now_ms + pause_ms);
        now_ms += pause_ms;
        assert_string_equal(take(&work, "b", 9, now_ms), "1");
        assert_int_equal(work.parked_count, 0);
        assert_int_equal(done(&work, "b", 1, now_ms), 0);
    }
    assert_int_equal(work.parked_count, 1);
    assert_int_equal(work.parked[0].attempts, 3);
    assert_string_equal(take(&work, "c", 9, now_ms), "3");
    assert_true(gs_work_unpark(&work, &here, 1));
    assert_false(gs_work_unpark(&work, &here, 1));
    gs_work_close(&work);
}

/* Nobody knows which event of a silent worker was to blame: each has its last attempt alone. */
static void test_silence(void **state) {
    (void)state;
    struct gs_work work = {0};
    add(&work, 1, 7, 0);
    add(&work, 2, 8, 0);
    assert_string_equal(take(&work, "a", 9, 0), "1 2");
    assert_string_equal(take(&work, "b", 9, 9), "");
    assert_int_equal(gs_work_next_ms(&work, 9), 10);
    assert_string_equal(take(&work, "b", 9, 10), "1 2");
    assert_int_equal(done(&work, "a", 0, 11), GS_EGONE);
    assert_string_equal(take(&work, "c", 9, 20), "1");
    assert_string_equal(take(&work, "d", 9, 20), "2");
    assert_int_equal(done(&work, "d", 0, 21), 0);
    assert_int_equal(done(&work, "d", 0, 22), 0); /* it asks again */
    assert_string_equal(take(&work, "e", 9, 30), "");
    assert_int_equal(work.count, 0);
    assert_int_equal(work.parked_count, 1);
    gs_work_close(&work);
}

/* Without room to park it, an event stays under way. */
static void test_parked_are_bounded(void **state) {
    (void)state;
    struct gs_work work = {0};
    for (uint64_t seq = 1; seq <= GS_PARKED_MAX + 1; seq++) {
        uint64_t now_ms = 0;
        add(&work, seq, seq, 0);
        for (uint32_t attempt = 0; attempt <= rules.retries; attempt++, now_ms += GS_RETRY_PAUSE_MS_MAX) {
            take(&work, "a", 1, now_ms);
            assert_int_equal(done(&work, "a", seq, now_ms), 0);
        }
    }
    assert_int_equal(work.parked_count, GS_PARKED_MAX);
    assert_int_equal(work.count, 1);
    gs_work_close(&work);
}

/* What is stored is all there is to know. */
static void test_statement(void **state) {
    (void)state;
    struct gs_work work = {0};
    struct gs_work read = {0};
    struct gs_buffer place = {0};
    struct gs_buffer parked = {0};
    const struct gs_place_statement written = {.cursor = gs_slice_make("1.0", 3), .gone = 4, .written_ms = 5};
    struct gs_place_statement found = {0};
    for (uint64_t seq = 1; seq <= 9; seq++) {
        add(&work, seq * seq, seq, 0);
    }
    assert_string_equal(take(&work, "a", 3, 0), "1 4 9");
    assert_string_equal(take(&work, "b", 2, 0), "16 25");
    assert_int_equal(done(&work, "b", 25, 0), 0);
    gs_statement_write_place(&written, &work, &place);
    gs_statement_write_parked(&work, &parked);
    assert_int_equal(gs_statement_read_place(gs_slice_make(place.bytes, place.length), &found, &read), 0);
    assert_int_equal(gs_statement_read_parked(gs_slice_make(parked.bytes, parked.length), &read), 0);
    assert_true(found.gone == 4 && found.written_ms == 5 && gs_slice_is(found.cursor, "1.0"));
    assert_int_equal(read.count, work.count);
    assert_int_equal(read.lease_count, 1);
    for (uint32_t i = 0; i < work.count; i++) {
        const struct gs_work_item *item = gs_work_find(&read, &here, work.items[i].seq);
        assert_non_null(item);
        assert_true((item->lease != 0) == (work.items[i].lease != 0));
        assert_true(item->due_ms == work.items[i].due_ms && item->attempts == work.items[i].attempts);
    }
    assert_int_equal(done(&read, "a", 0, 0), 0);
    assert_int_equal(read.count, 5);
    for (size_t cut = 0; cut < place.length; cut++) {
        struct gs_work part = {0};
        assert_int_equal(gs_statement_read_place(gs_slice_make(place.bytes, cut), &found, &part), GS_ECORRUPT);
        gs_work_close(&part);
    }
    gs_buffer_close(&place);
    gs_buffer_close(&parked);
    gs_work_close(&work);
    gs_work_close(&read);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_order),     cmocka_unit_test(test_failures),
        cmocka_unit_test(test_silence),   cmocka_unit_test(test_parked_are_bounded),
        cmocka_unit_test(test_statement),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
