/* The file that remembers what was numbered last: for whom it counts, and when it does not. */
#include "node/runtime/recovery/last_run.h"

#include <dirent.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

struct fixture {
    char folder[64];
    gs_public_key key;
    gs_cluster cluster;
    struct gs_numbered numbered;
};

static int open_fixture(void **state) {
    struct fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    snprintf(fixture->folder, sizeof fixture->folder, "/dev/shm/gs-test-witness-XXXXXX");
    assert_non_null(mkdtemp(fixture->folder));
    memset(fixture->key.bytes, 7, sizeof fixture->key.bytes);
    fixture->cluster = gs_cluster_from_name("test");
    fixture->numbered.stored.seq = 41;
    fixture->numbered.sealed.seq = 42;
    fixture->numbered.sealed.hash.bytes[3] = 9;
    *state = fixture;
    return 0;
}

/* Visits the one file in the folder. */
static void find_file(const struct fixture *fixture, char ret_path[512]) {
    DIR *folder = opendir(fixture->folder);
    assert_non_null(folder);
    ret_path[0] = '\0';
    for (struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder)) {
        if (entry->d_name[0] != '.') {
            snprintf(ret_path, 512, "%s/%s", fixture->folder, entry->d_name);
        }
    }
    closedir(folder);
}

static int close_fixture(void **state) {
    struct fixture *fixture = *state;
    char path[512];
    find_file(fixture, path);
    (void)unlink(path);
    (void)rmdir(fixture->folder);
    free(fixture);
    return 0;
}

static struct gs_last_run *open_witness(const struct fixture *fixture) {
    const char *reason = "";
    struct gs_last_run *last_run =
        gs_last_run_open(fixture->folder, &fixture->key, &fixture->cluster, (struct gs_shard){0}, false, &reason);
    assert_non_null(last_run);
    return last_run;
}

/* Notes something, and closes the file as the end of the process does. */
static void note(const struct fixture *fixture) {
    struct gs_last_run *last_run = open_witness(fixture);
    assert_null(gs_last_run_read(last_run));
    gs_last_run_write(last_run, &fixture->numbered);
    gs_last_run_free(last_run);
}

static void test_the_next_run_reads_it(void **state) {
    struct fixture *fixture = *state;
    note(fixture);
    struct gs_last_run *last_run = open_witness(fixture);
    const struct gs_numbered *numbered = gs_last_run_read(last_run);
    assert_non_null(numbered);
    assert_int_equal(numbered->stored.seq, 41);
    assert_int_equal(numbered->sealed.seq, 42);
    assert_memory_equal(&numbered->sealed.hash, &fixture->numbered.sealed.hash, sizeof numbered->sealed.hash);
    gs_last_run_free(last_run);
}

static void test_one_run_at_a_time_has_it(void **state) {
    struct fixture *fixture = *state;
    struct gs_last_run *last_run = open_witness(fixture);
    const char *reason = NULL;
    assert_null(
        gs_last_run_open(fixture->folder, &fixture->key, &fixture->cluster, (struct gs_shard){0}, false, &reason));
    assert_non_null(strstr(reason, "another running node"));
    gs_last_run_free(last_run);
}

static void test_it_counts_for_its_key_and_cluster_only(void **state) {
    struct fixture *fixture = *state;
    note(fixture);
    fixture->cluster = gs_cluster_from_name("another");
    struct gs_last_run *last_run = open_witness(fixture);
    assert_null(gs_last_run_read(last_run));
    gs_last_run_free(last_run);
    fixture->cluster = gs_cluster_from_name("test");
    fixture->key.bytes[31] = 8; /* the file has the same name */
    last_run = open_witness(fixture);
    assert_null(gs_last_run_read(last_run));
    gs_last_run_free(last_run);
}

static void test_a_bit_that_changed_is_noticed(void **state) {
    struct fixture *fixture = *state;
    char path[512];
    note(fixture);
    find_file(fixture, path);
    for (off_t at = 0; at < 200; at += 7) {
        uint8_t byte = 0;
        int file = open(path, O_RDWR);
        assert_true(file >= 0);
        assert_int_equal(pread(file, &byte, 1, at), 1);
        byte ^= 4;
        assert_int_equal(pwrite(file, &byte, 1, at), 1);
        struct gs_last_run *last_run = open_witness(fixture);
        assert_null(gs_last_run_read(last_run));
        gs_last_run_free(last_run);
        byte ^= 4;
        assert_int_equal(pwrite(file, &byte, 1, at), 1);
        close(file);
    }
}

static void test_a_folder_on_a_disk_is_refused(void **state) {
    struct fixture *fixture = *state;
    const char *reason = NULL;
    assert_null(gs_last_run_open("/proc/self", &fixture->key, &fixture->cluster, (struct gs_shard){0}, false, &reason));
    assert_non_null(reason);
    assert_null(gs_last_run_open("/nowhere", &fixture->key, &fixture->cluster, (struct gs_shard){0}, false, &reason));
    assert_non_null(strstr(reason, "does not exist"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_next_run_reads_it, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_one_run_at_a_time_has_it, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_it_counts_for_its_key_and_cluster_only, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_bit_that_changed_is_noticed, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_folder_on_a_disk_is_refused, open_fixture, close_fixture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
