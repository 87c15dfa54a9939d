/* Notes: replaced whole, forgotten, found again; strangers' files are left alone. */
#include "node/store/notes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static char directory[] = "/tmp/gs-notes-XXXXXX";
static char notes[64];

static int make_directory(void **state) {
    (void)state;
    assert_non_null(mkdtemp(directory));
    snprintf(notes, sizeof notes, "%s/notes", directory);
    return 0;
}

static int count_one(void *context, const char *name) {
    uint32_t *count = context;
    struct gs_buffer bytes = {0};
    assert_true(gs_notes_name_valid(name));
    assert_int_equal(gs_notes_read(notes, name, &bytes), 0);
    gs_buffer_close(&bytes);
    ++*count;
    return 0;
}

static uint32_t count_notes(void) {
    uint32_t count = 0;
    struct gs_problem problem = {0};
    assert_int_equal(gs_notes_list(notes, count_one, &count, &problem), 0);
    return count;
}

static int take_one(void *context, const char *name) {
    return gs_notes_read(notes, name, context);
}

static int stop(void *context, const char *name) {
    (void)context;
    (void)name;
    return 42;
}

static struct gs_slice text(const char *words) {
    return gs_slice_make(words, strlen(words));
}

static void test_a_note_is_kept_replaced_and_forgotten(void **state) {
    struct gs_problem problem = {0};
    struct gs_buffer found = {0};
    (void)state;
    assert_int_equal(count_notes(), 0);
    assert_int_equal(gs_notes_put(notes, "self", text("first")), 0);
    assert_int_equal(gs_notes_put(notes, "self", text("second, longer")), 0);
    assert_int_equal(count_notes(), 1);
    assert_int_equal(gs_notes_list(notes, take_one, &found, &problem), 0);
    assert_int_equal(found.length, strlen("second, longer"));
    assert_memory_equal(found.bytes, "second, longer", found.length);
    found.length = 0;
    assert_int_equal(gs_notes_read(notes, "self", &found), 0);
    assert_int_equal(found.length, strlen("second, longer"));
    assert_int_equal(gs_notes_read(notes, "other", &found), GS_ENOTFOUND);
    assert_int_equal(gs_notes_read(notes, "../self", &found), GS_EINVAL);
    assert_int_equal(gs_notes_list(notes, stop, NULL, &problem), 42);
    assert_int_equal(gs_notes_remove(notes, "self"), 0);
    assert_int_equal(gs_notes_remove(notes, "self"), 0);
    assert_int_equal(count_notes(), 0);
    gs_buffer_close(&found);
}

static void write_whole(const char *path, const uint8_t *bytes, size_t length) {
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, length, file), length);
    assert_int_equal(fclose(file), 0);
}

static void test_no_flipped_bit_changes_a_note(void **state) {
    uint8_t bytes[100];
    char path[128];
    (void)state;
    snprintf(path, sizeof path, "%s/self.note", notes);
    assert_int_equal(gs_notes_put(notes, "self", text("content")), 0);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    const size_t length = fread(bytes, 1, sizeof bytes, file);
    fclose(file);
    for (size_t bit = 0; bit < 8 * length; bit++) {
        struct gs_buffer found = {0};
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        write_whole(path, bytes, length);
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        const int error = gs_notes_read(notes, "self", &found);
        assert_true(error == GS_ECORRUPT ||
                    (error == 0 && gs_slice_is(gs_slice_make(found.bytes, found.length), "content")));
        gs_buffer_close(&found);
    }
    write_whole(path, bytes, length - 1);
    assert_int_equal(gs_notes_read(notes, "self", &(struct gs_buffer){0}), GS_ECORRUPT);
    assert_int_equal(gs_notes_remove(notes, "self"), 0);
}

static void test_names_stay_in_the_directory(void **state) {
    static const char *const bad[] = {"", "../x", "a/b", "A", "a.b", "self ", "\xc3\xa4"};
    char longest[GS_NOTES_NAME_MAX + 2];
    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(gs_notes_put(notes, bad[i], text("x")), GS_EINVAL);
        assert_int_equal(gs_notes_remove(notes, bad[i]), GS_EINVAL);
    }
    memset(longest, 'a', sizeof longest);
    longest[GS_NOTES_NAME_MAX + 1] = '\0';
    assert_int_equal(gs_notes_put(notes, longest, text("x")), GS_EINVAL);
    longest[GS_NOTES_NAME_MAX] = '\0';
    assert_int_equal(gs_notes_put(notes, longest, text("x")), 0);
    assert_int_equal(count_notes(), 1);
    assert_int_equal(gs_notes_remove(notes, longest), 0);
}

/* A write that a power cut has interrupted, and whatever else people leave lying about. */
static void test_other_files_are_no_notes(void **state) {
    static const char *const names[] = {"self.next", "README", ".note", "B.note"};
    char path[128];
    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", notes, names[i]);
        FILE *file = fopen(path, "w");
        assert_non_null(file);
        fclose(file);
    }
    assert_int_equal(count_notes(), 0);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", notes, names[i]);
        assert_int_equal(unlink(path), 0);
    }
}

static void test_a_directory_that_cannot_be(void **state) {
    struct gs_problem problem = {0};
    uint32_t count = 0;
    (void)state;
    assert_int_equal(gs_notes_list("/dev/null/notes", count_one, &count, &problem), GS_EIO);
    assert_non_null(strstr(problem.detail, "/dev/null/notes"));
    assert_int_equal(gs_notes_put("/dev/null/notes", "self", text("x")), GS_EIO);
    assert_int_equal(gs_notes_remove("/dev/null/notes", "self"), GS_EIO);
}

static int remove_directory(void **state) {
    (void)state;
    return rmdir(notes) == 0 && rmdir(directory) == 0 ? 0 : -1;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_note_is_kept_replaced_and_forgotten),
        cmocka_unit_test(test_no_flipped_bit_changes_a_note),
        cmocka_unit_test(test_names_stay_in_the_directory),
        cmocka_unit_test(test_other_files_are_no_notes),
        cmocka_unit_test(test_a_directory_that_cannot_be),
    };
    return cmocka_run_group_tests(tests, make_directory, remove_directory);
}
