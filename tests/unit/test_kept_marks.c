/* Marks of kept states: read back as they were written, and not at all once a bit of them, or of what they belong to,
 * is another. */
#include "node/store/index/kept_hash.h"
#include "tests/unit/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct gs_keep_state random_state(struct random *random) {
    struct gs_keep_state state = {.marks = {.known = true,
                                            .exists = random_below(random, 2) == 0,
                                            .has_rights = random_below(random, 2) == 0,
                                            .leaves_rights = random_below(random, 2) == 0,
                                            .ends_ms = random_below(random, 2) == 0 ? 0 : random_next(random)}};
    for (size_t i = 0; i < sizeof state.marks.leaf.bytes; i++) {
        state.marks.leaf.bytes[i] = (uint8_t)random_next(random);
    }
    for (size_t i = 0; i < sizeof state.hash; i++) {
        state.hash[i] = (uint8_t)random_next(random);
    }
    return state;
}

static bool reads(const uint8_t *marks, size_t length, const struct gs_keep_state *of,
                  struct gs_keep_marks *ret_marks) {
    struct gs_keep_state state = *of;
    state.marks = (struct gs_keep_marks){.known = true, .exists = true}; /* whatever it was before */
    gs_kept_marks_read(gs_slice_make(marks, length), &state);
    *ret_marks = state.marks;
    return state.marks.known;
}

static void test_round_trip(void **state) {
    (void)state;
    struct random random = {1};
    for (int i = 0; i < 200; i++) {
        struct gs_keep_state kept = random_state(&random);
        kept.marks.timer_count = i % 2 == 0 ? 0 : (uint32_t)i * 1000;
        kept.marks.timer_ms = i % 2 == 0 ? 0 : random_next(&random);
        uint8_t values[GS_KEEP_INDEXED_MAX];
        memset(values, i, sizeof values);
        kept.marks.indexed = gs_slice_make(values, i % 3 == 0 ? 0 : i % 3 == 1 ? (size_t)i : sizeof values);
        uint8_t marks[GS_KEPT_MARKS_MAX];
        struct gs_keep_marks found;
        assert_true(reads(marks, gs_kept_marks_write(&kept, marks), &kept, &found));
        assert_int_equal(gs_slice_compare(found.indexed, kept.marks.indexed), 0);
        assert_int_equal(found.timer_count, kept.marks.timer_count);
        assert_int_equal(found.timer_ms, kept.marks.timer_ms);
        assert_int_equal(found.exists, kept.marks.exists);
        assert_int_equal(found.has_rights, kept.marks.has_rights);
        assert_int_equal(found.leaves_rights, kept.marks.leaves_rights);
        assert_int_equal(found.ends_ms, kept.marks.ends_ms);
        assert_memory_equal(found.leaf.bytes, kept.marks.leaf.bytes, sizeof found.leaf.bytes);
    }
}

static void test_damage(void **state) {
    (void)state;
    struct random random = {2};
    struct gs_keep_state kept = random_state(&random);
    uint8_t marks[GS_KEPT_MARKS_MAX + 1] = {0};
    struct gs_keep_marks found;
    gs_kept_marks_write(&kept, marks);
    for (size_t bit = 0; bit < 8 * GS_KEPT_MARKS_SIZE; bit++) {
        marks[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_false(reads(marks, GS_KEPT_MARKS_SIZE, &kept, &found));
        assert_false(found.exists);
        marks[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    for (size_t length = 0; length <= sizeof marks; length++) {
        assert_int_equal(reads(marks, length, &kept, &found), length == GS_KEPT_MARKS_SIZE);
    }
    uint64_t *columns[] = {&kept.version, &kept.position, &kept.updated};
    for (size_t i = 0; i < 3; i++) {
        *columns[i] ^= 1;
        assert_false(reads(marks, GS_KEPT_MARKS_SIZE, &kept, &found));
        *columns[i] ^= 1;
    }
    kept.hash[3] ^= 1; /* they are another state's */
    assert_false(reads(marks, GS_KEPT_MARKS_SIZE, &kept, &found));
}

static void test_marks_of_earlier_releases(void **state) {
    (void)state;
    struct random random = {3};
    const struct gs_keep_state kept = random_state(&random);
    uint8_t marks[GS_KEPT_MARKS_MAX];
    struct gs_keep_marks found;
    gs_kept_marks_write(&kept, marks);
    gs_hash16("gs-marks-v2", kept.hash, sizeof kept.hash, marks, GS_KEPT_MARKS_SIZE - 8,
              marks + GS_KEPT_MARKS_SIZE - 8);
    assert_true(reads(marks, GS_KEPT_MARKS_SIZE, &kept, &found));
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_round_trip), cmocka_unit_test(test_damage),
                                       cmocka_unit_test(test_marks_of_earlier_releases)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
