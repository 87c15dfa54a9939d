/* The room on a disk, asked off the loop. */
#include "node/runtime/health/disk_room.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

#include <cmocka.h>

static void on_closed(void *context) {
    *(bool *)context = true;
}

/* What is known after one look. */
static void look(const char *url, const char *directory, uint64_t *ret_free, uint64_t *ret_size) {
    uv_loop_t loop;
    bool closed = false;
    assert_int_equal(uv_loop_init(&loop), 0);
    struct gs_background_pool pool = {.loop = &loop};
    struct gs_disk_room *room = gs_disk_room_new(&pool, url, directory);
    assert_non_null(room);
    struct gs_background *job = &LIST_FIRST(&pool.jobs)->job;
    gs_disk_room_look(room, ret_free, ret_size);
    assert_int_equal(*ret_size, 0); /* nobody waited */
    while (job->steps == 0) {
        uv_run(&loop, UV_RUN_ONCE);
    }
    gs_disk_room_look(room, ret_free, ret_size);
    assert_in_range(gs_background_wait_ms(job), 1, GS_DISK_ROOM_EVERY_MS); /* it is looked at again, but not now */
    gs_background_hurry(job);
    gs_background_pool_stop(&pool, on_closed, &closed);
    assert_false(closed); /* a look is under way */
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_true(closed);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void test_where_the_log_is(void **state) {
    uint64_t free_bytes, size_bytes;
    (void)state;
    look("sqlite:/", "/no/such/folder", &free_bytes, &size_bytes);
    assert_true(size_bytes > 0 && free_bytes <= size_bytes);
    look("postgres://server", "/", &free_bytes, &size_bytes);
    assert_true(size_bytes > 0 && free_bytes <= size_bytes);
    look("sqlite:/no/such/file", "/", &free_bytes, &size_bytes);
    assert_int_equal(size_bytes, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_where_the_log_is)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
