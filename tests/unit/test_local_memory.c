/* The allocator over a caller's block: contents survive every move, and what does not fit comes from the heap. */
#include "node/base/local_memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static bool is_local(const struct gs_local_memory *local, const void *pointer) {
    return (uintptr_t)pointer - (uintptr_t)local->block < local->size;
}

static void test_one_buffer_grows_in_place_and_then_moves(void **state) {
    (void)state;
    GS_LOCAL_MEMORY(local, 256);
    struct gs_buffer buffer = {.memory = &local.memory};
    for (size_t i = 0; i < 1000; i++) {
        gs_buffer_byte(&buffer, (uint8_t)i);
        assert_int_equal(buffer.bytes == local.block, i < 256);
    }
    for (size_t i = 0; i < 1000; i++) {
        assert_int_equal(buffer.bytes[i], (uint8_t)i);
    }
    gs_buffer_close(&buffer);
    assert_int_equal(local.memory.used, 0);
}

static void test_interleaved_buffers_keep_their_contents(void **state) {
    enum { BUFFERS = 3, BYTES = 600 };
    (void)state;
    GS_LOCAL_MEMORY(local, 1000);
    struct gs_buffer buffers[BUFFERS] = {{0}};
    for (size_t i = 0; i < (size_t)BUFFERS * BYTES; i++) {
        buffers[i % BUFFERS].memory = &local.memory;
        gs_buffer_byte(&buffers[i % BUFFERS], (uint8_t)i);
    }
    for (size_t i = 0; i < (size_t)BUFFERS * BYTES; i++) {
        assert_int_equal(buffers[i % BUFFERS].bytes[i / BUFFERS], (uint8_t)i);
    }
    for (size_t i = 0; i < BUFFERS; i++) {
        gs_buffer_close(&buffers[i]);
    }
}

static void test_allocations_are_aligned_and_the_newest_is_reused(void **state) {
    (void)state;
    GS_LOCAL_MEMORY(local, 64);
    void *first = gs_memory_alloc(&local.memory, 1);
    void *second = gs_memory_alloc(&local.memory, 1);
    assert_true(is_local(&local, first) && is_local(&local, second));
    assert_ptr_not_equal(first, second);
    assert_int_equal((uintptr_t)second % alignof(max_align_t), 0);
    gs_memory_free(&local.memory, second, 1);
    assert_ptr_equal(gs_memory_alloc(&local.memory, 2), second);
    void *large = gs_memory_alloc(&local.memory, 64);
    assert_false(is_local(&local, large));
    gs_memory_free(&local.memory, large, 64);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_buffer_grows_in_place_and_then_moves),
        cmocka_unit_test(test_interleaved_buffers_keep_their_contents),
        cmocka_unit_test(test_allocations_are_aligned_and_the_newest_is_reused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
