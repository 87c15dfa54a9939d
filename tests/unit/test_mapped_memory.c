/* A mapped buffer keeps its contents while it grows, and leaves no page behind. */
#include "node/base/system/mapped_memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

static bool is_mapped(uint8_t *byte) {
    return msync(byte - (uintptr_t)byte % (uintptr_t)sysconf(_SC_PAGESIZE), 1, MS_ASYNC) == 0;
}

static void test_a_buffer_grows_and_returns_its_pages(void **state) {
    enum { BYTES = 1 << 18 };
    struct gs_memory memory = gs_mapped_memory();
    struct gs_buffer buffer = {.memory = &memory};
    (void)state;
    for (size_t i = 0; i < BYTES; i++) {
        gs_buffer_byte(&buffer, (uint8_t)(i % 251));
    }
    assert_null(gs_memory_resize(&memory, buffer.bytes, buffer.capacity, SIZE_MAX));
    for (size_t i = 0; i < BYTES; i++) {
        assert_int_equal(buffer.bytes[i], i % 251);
    }
    uint8_t *last = buffer.bytes + BYTES - 1;
    assert_true(is_mapped(last));
    gs_buffer_close(&buffer);
    assert_false(is_mapped(last));
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_buffer_grows_and_returns_its_pages)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
