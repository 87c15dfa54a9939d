/* Compares the binary heap with an unsorted table of keys. */
#include "node/base/rng.h"

#include <globalstate/heap.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>

#include <cmocka.h>

enum { MEMBERS = 50, KEYS = 20, STEPS = 20000 };

struct queue {
    uint32_t members[MEMBERS];
    uint32_t count;
    uint32_t indexes[MEMBERS];
    uint64_t keys[MEMBERS]; /* the model; 0 for an absent member */
};

static bool precedes(const struct queue *queue, const uint32_t *left, const uint32_t *right) {
    return queue->keys[*left] < queue->keys[*right];
}

static void store(struct queue *queue, uint32_t index, uint32_t member) {
    queue->members[index] = member;
    queue->indexes[member] = index;
}

GS_HEAP_DEFINE(struct queue, uint32_t, members, precedes, store)

static void set_key(struct queue *queue, uint32_t member, uint64_t key) {
    const uint64_t old = queue->keys[member];
    const uint32_t index = old == 0 ? queue->count++ : queue->indexes[member];
    queue->keys[member] = key;
    if (key == 0) {
        if (index < --queue->count) {
            heap_replace(queue, queue->count, index, queue->members[queue->count]);
        }
    } else if (old == 0 || key < old) {
        heap_sift_up(queue, index, member);
    } else {
        heap_sift_down(queue, queue->count, index, member);
    }
}

static void test_matches_the_model(void **state) {
    (void)state;
    struct queue queue = {0};
    struct gs_rng rng = {0};
    for (uint32_t step = 0; step < STEPS; step++) {
        const uint32_t changed = (uint32_t)gs_rng_below(&rng, MEMBERS);
        set_key(&queue, changed, gs_rng_below(&rng, KEYS));
        for (uint32_t member = 0; member < MEMBERS; member++) {
            if (queue.keys[member] != 0) {
                assert_true(queue.indexes[member] < queue.count);
                assert_int_equal(queue.members[queue.indexes[member]], member);
                assert_true(queue.keys[queue.members[0]] <= queue.keys[member]);
            }
        }
        for (uint32_t index = 1; index < queue.count; index++) {
            assert_false(precedes(&queue, &queue.members[index], &queue.members[(index - 1) / 2]));
        }
    }
}

static void test_equal_items_do_not_move(void **state) {
    (void)state;
    struct queue queue = {0};
    for (uint32_t member = 0; member < MEMBERS; member++) {
        set_key(&queue, member, 1);
    }
    for (uint32_t member = 0; member < MEMBERS; member++) {
        heap_replace(&queue, queue.count, queue.indexes[member], member);
        assert_int_equal(queue.indexes[member], member);
    }
    set_key(&queue, 0, 2);
    assert_int_equal(queue.members[0], 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_matches_the_model),
        cmocka_unit_test(test_equal_items_do_not_move),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
