/* Requests in files: found by their keys, also by the next process, until they are too old. */
#include "node/core/state/idempotency.h"
#include "node/runtime/idempotency/old_requests.h"

#include <dirent.h>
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

enum { KEEP_MS = 1000, REQUESTS = 5000 };

struct fixture {
    char folder[64], indexes[80];
    struct gs_old_requests *requests;
    bool accepts_loss;
};

static int open_fixture(void **state) {
    struct fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    snprintf(fixture->folder, sizeof fixture->folder, "/dev/shm/gs-test-requests-XXXXXX");
    assert_non_null(mkdtemp(fixture->folder));
    snprintf(fixture->indexes, sizeof fixture->indexes, "%s.index", fixture->folder);
    fixture->requests = gs_old_requests_open(fixture->folder, KEEP_MS, false);
    assert_non_null(fixture->requests);
    *state = fixture;
    return 0;
}

/* Visits the files: how many there are. Each is removed, or damaged at `at`, if asked for. */
static int visit_folder(const char *name, bool removes, long at) {
    DIR *folder = opendir(name);
    assert_non_null(folder);
    int count = 0;
    for (const struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder)) {
        char path[512];
        snprintf(path, sizeof path, "%s/%s", name, entry->d_name);
        if (entry->d_name[0] == '.') {
            continue;
        }
        count++;
        if (removes) {
            assert_int_equal(unlink(path), 0);
        } else if (at != 0) {
            FILE *file = fopen(path, "r+b");
            assert_non_null(file);
            assert_int_equal(fseek(file, at, at < 0 ? SEEK_END : SEEK_SET), 0);
            int byte = fgetc(file);
            assert_int_equal(fseek(file, -1, SEEK_CUR), 0);
            assert_int_not_equal(fputc(byte ^ 1, file), EOF);
            assert_int_equal(fclose(file), 0);
        }
    }
    closedir(folder);
    return count;
}

static int visit_files(const struct fixture *fixture, bool removes, long at) {
    return visit_folder(fixture->folder, removes, at);
}

static void reopen(struct fixture *fixture) {
    gs_old_requests_close(fixture->requests);
    fixture->requests = gs_old_requests_open(fixture->folder, KEEP_MS, fixture->accepts_loss);
}

static int close_fixture(void **state) {
    struct fixture *fixture = *state;
    gs_old_requests_close(fixture->requests);
    (void)visit_files(fixture, true, 0);
    (void)rmdir(fixture->folder);
    (void)visit_folder(fixture->indexes, true, 0);
    (void)rmdir(fixture->indexes);
    free(fixture);
    return 0;
}

static struct gs_idempotency key_of(uint32_t number) {
    struct gs_idempotency key = {.present = true, .item = number % 7};
    memcpy(key.key, &number, sizeof number);
    return key;
}

/* Requests `first` to `first + count`, each with its number as seq, all of one time. */
static int add(struct fixture *fixture, uint32_t first, uint32_t count, uint64_t ms) {
    struct gs_buffer entries = {0};
    struct gs_idempotency_entry *entry = calloc(1, sizeof *entry + sizeof(uint64_t));
    assert_non_null(entry);
    entry->version_count = 1;
    for (uint32_t i = first; i < first + count; i++) {
        struct gs_idempotency key = key_of(i);
        gs_idempotency_name(&key, entry->name);
        entry->seq = i;
        entry->clock = ms << 16;
        entry->versions[0] = 3 * (uint64_t)i;
        gs_idempotency_write(entry, &entries);
    }
    int error = gs_old_requests_add(fixture->requests, gs_slice_make(entries.bytes, entries.length));
    gs_buffer_close(&entries);
    free(entry);
    return error;
}

/* How many of these requests are known; each as it was written. */
static uint32_t count_known(const struct fixture *fixture, uint32_t first, uint32_t count) {
    uint32_t known = 0;
    for (uint32_t i = first; i < first + count; i++) {
        struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
        const struct gs_write writes[] = {{.idempotency = {.present = false}}, {.idempotency = key_of(i)}};
        assert_non_null(command);
        command->request.write.writes = writes;
        command->request.write.count = 2;
        gs_old_requests_recall(fixture->requests, command);
        if (command->request.write.recalled != NULL) {
            const struct gs_idempotency_entry *entry = command->request.write.recalled[1];
            assert_true(gs_old_requests_may_hold(fixture->requests, command));
            assert_null(command->request.write.recalled[0]);
            assert_int_equal(entry->seq, i);
            assert_int_equal(entry->versions[0], 3 * (uint64_t)i);
            known++;
        }
        gs_command_free(command);
    }
    return known;
}

/* How many of these keys a write could use, because their lookup succeeds and finds nothing. */
static uint32_t count_unused(const struct fixture *fixture, uint32_t first, uint32_t count) {
    uint32_t unused = 0;
    for (uint32_t i = first; i < first + count; i++) {
        const struct gs_write write = {.idempotency = key_of(i)};
        struct gs_command command = {.kind = GS_COMMAND_WRITE, .request.write = {.writes = &write, .count = 1}};
        if (gs_old_requests_may_hold(fixture->requests, &command)) {
            gs_old_requests_recall(fixture->requests, &command);
        }
        unused += command.request.write.recalled == NULL && command.request.write.recalled_mono_ms != 0;
        gs_arena_close(&command.arena);
    }
    return unused;
}

static void test_requests_are_found(void **state) {
    struct fixture *fixture = *state;
    assert_int_equal(count_known(fixture, 0, 10), 0);
    assert_int_equal(add(fixture, 0, REQUESTS, 100), 0);
    assert_int_equal(add(fixture, REQUESTS, 1, 100), 0);
    assert_int_equal(count_known(fixture, 0, REQUESTS + 1), REQUESTS + 1);
    assert_int_equal(count_known(fixture, REQUESTS + 1, REQUESTS), 0);
    reopen(fixture);
    assert_int_equal(count_known(fixture, 0, REQUESTS + 2), REQUESTS + 1);
    assert_int_equal(add(fixture, REQUESTS + 1, 1, 100), 0); /* in a file of its own */
    assert_int_equal(count_known(fixture, 0, REQUESTS + 2), REQUESTS + 2);
}

static void test_new_keys_seldom_need_the_disk(void **state) {
    struct fixture *fixture = *state;
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    uint32_t lookups = 0;
    assert_non_null(command);
    assert_int_equal(add(fixture, 0, REQUESTS, 100), 0);
    for (uint32_t i = 0; i < 1000; i++) {
        const struct gs_write write = {.idempotency = key_of(REQUESTS + i)};
        command->request.write.writes = &write;
        command->request.write.count = 1;
        lookups += gs_old_requests_may_hold(fixture->requests, command);
    }
    assert_in_range(lookups, 0, 10);
    gs_command_free(command);
}

static void test_old_ones_go(void **state) {
    struct fixture *fixture = *state;
    assert_int_equal(add(fixture, 0, 10, 100), 0);
    assert_int_equal(add(fixture, 10, 10, 100 + KEEP_MS), 0);
    assert_int_equal(count_known(fixture, 0, 20), 20);
    assert_int_equal(add(fixture, 20, 10, 101 + KEEP_MS), 0);
    assert_int_equal(count_known(fixture, 0, 30), 20);
    assert_int_equal(visit_files(fixture, false, 0), 2);
}

static struct gs_run_name first_file(const struct fixture *fixture, char ret_path[128]) {
    struct gs_run_name name = {0};
    char text[GS_RUN_NAME_SIZE];
    assert_true(gs_old_requests_next(fixture->requests, 0, &name));
    gs_run_name_write(&name, text);
    snprintf(ret_path, 128, "%s/%s", fixture->folder, text);
    return name;
}

static long size_of(const char *path) {
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    return status.st_size;
}

static void reopen_without_indexes(struct fixture *fixture) {
    (void)gs_old_requests_settle(fixture->requests);
    (void)visit_folder(fixture->indexes, true, 0);
    reopen(fixture);
}

static void test_a_damaged_entry_hides_no_key(void **state) {
    struct fixture *fixture = *state;
    assert_int_equal(add(fixture, 0, 10, 100), 0);
    (void)visit_files(fixture, false, -1);
    assert_int_equal(count_known(fixture, 0, 10), 9);
    assert_int_equal(count_unused(fixture, 0, 10), 0);
    assert_int_equal(count_unused(fixture, 10, 100), 100);
    assert_int_equal(gs_old_requests_count_unreadable(fixture->requests, 100 + KEEP_MS), 1);
    assert_int_equal(gs_old_requests_count_unreadable(fixture->requests, 101 + KEEP_MS), 0);
    static const uint8_t nonsense[] = {1, 2, 3};
    assert_int_equal(gs_old_requests_add(fixture->requests, gs_slice_make(nonsense, sizeof nonsense)), GS_ECORRUPT);
    assert_int_equal(visit_files(fixture, false, 0), 1);
}

/* Release 0.8 regards a file as damaged unless it has a Bloom filter that all its keys pass. */
static void test_a_file_has_a_filter_that_every_key_passes(void **state) {
    struct fixture *fixture = *state;
    uint8_t expected[8 + 64] = {1}, found[sizeof expected];
    char path[128];
    memset(expected + 8, 0xff, 64);
    assert_int_equal(add(fixture, 0, 100, 100), 0);
    (void)first_file(fixture, path);
    FILE *file = fopen(path, "rb");
    assert_non_null(file);
    assert_int_equal(fseek(file, 16, SEEK_SET), 0);
    assert_int_equal(fread(found, sizeof found, 1, file), 1);
    assert_int_equal(fclose(file), 0);
    assert_memory_equal(found, expected, sizeof found);
}

static void test_no_flipped_bit_or_truncation_hides_a_key(void **state) {
    enum { KEYS = 4 };
    struct fixture *fixture = *state;
    char path[128];
    assert_int_equal(add(fixture, 0, KEYS, 100), 0);
    (void)first_file(fixture, path);
    const long size = size_of(path);
    for (long at = -size; at < 0; at++) {
        (void)visit_files(fixture, false, at);
        assert_int_equal(count_unused(fixture, 0, KEYS), 0);
        reopen_without_indexes(fixture);
        assert_int_equal(count_unused(fixture, 0, KEYS), 0);
        (void)visit_files(fixture, false, at);
        reopen_without_indexes(fixture);
        assert_int_equal(count_known(fixture, 0, KEYS), KEYS);
    }
    for (long length = size - 1; length >= 0; length--) {
        assert_int_equal(truncate(path, length), 0);
        assert_int_equal(count_unused(fixture, 0, KEYS), 0);
    }
    reopen_without_indexes(fixture);
    assert_int_equal(count_unused(fixture, 0, KEYS), 0);
}

static void test_a_missing_file_blocks_its_keys_until_it_returns(void **state) {
    struct fixture *fixture = *state;
    struct gs_buffer list = {0};
    char path[128], aside[128];
    assert_int_equal(add(fixture, 0, 10, 100), 0);
    assert_int_equal(add(fixture, 10, 10, 200), 0);
    const struct gs_run_name name = first_file(fixture, path);
    gs_old_requests_write_list(fixture->requests, UINT32_MAX, &list);
    snprintf(aside, sizeof aside, "%s/.aside", fixture->folder);
    for (int has_indexes = 1; has_indexes >= 0; has_indexes--) {
        assert_int_equal(rename(path, aside), 0);
        (has_indexes ? reopen : reopen_without_indexes)(fixture);
        assert_int_equal(gs_old_requests_read_list(fixture->requests, gs_slice_make(list.bytes, list.length)), 0);
        assert_int_equal(count_unused(fixture, 0, 20), 0);
        assert_int_equal(count_known(fixture, 0, 20), 10);
        assert_int_equal(count_unused(fixture, 20, 100), has_indexes ? 100 : 0);
        assert_int_equal(gs_old_requests_restore(fixture->requests, &name, (struct gs_slice){0}), GS_EIO);
        assert_int_equal(gs_old_requests_restore(fixture->requests, &name, gs_slice_make("gsreq", 5)), GS_ECORRUPT);
        assert_int_equal(rename(aside, path), 0);
        assert_int_equal(gs_old_requests_restore(fixture->requests, &name, (struct gs_slice){0}), 0);
        assert_int_equal(gs_old_requests_count_unreadable(fixture->requests, 0), 0);
        assert_int_equal(count_known(fixture, 0, 20), 20);
        assert_int_equal(count_unused(fixture, 20, 100), 100);
    }
    gs_buffer_close(&list);
}

static void test_a_listed_file_that_has_expired_blocks_no_keys(void **state) {
    struct fixture *fixture = *state;
    struct gs_buffer list = {0};
    assert_int_equal(add(fixture, 0, 10, 100), 0);
    gs_old_requests_write_list(fixture->requests, UINT32_MAX, &list);
    assert_int_equal(add(fixture, 10, 10, 200 + KEEP_MS), 0);
    assert_int_equal(visit_files(fixture, false, 0), 1);
    reopen_without_indexes(fixture);
    assert_int_equal(gs_old_requests_read_list(fixture->requests, gs_slice_make(list.bytes, list.length)), 0);
    assert_int_equal(count_unused(fixture, 20, 100), 100);
    gs_buffer_close(&list);
}

static void test_lost_keys_are_unused_once_accepted_or_expired(void **state) {
    struct fixture *fixture = *state;
    assert_int_equal(add(fixture, 0, 10, 100), 0);
    (void)visit_files(fixture, false, 1);
    fixture->accepts_loss = true;
    reopen_without_indexes(fixture);
    assert_int_equal(count_unused(fixture, 0, 20), 20);
    fixture->accepts_loss = false;
    reopen(fixture);
    gs_old_requests_advance(fixture->requests, 100 + KEEP_MS);
    assert_int_equal(count_unused(fixture, 0, 20), 0);
    gs_old_requests_advance(fixture->requests, 101 + KEEP_MS);
    assert_int_equal(count_unused(fixture, 0, 20), 20);
    assert_int_equal(visit_files(fixture, false, 0), 0);
}

enum { RUNS = 100, RUN_KEYS = 40, ALL_KEYS = RUNS * RUN_KEYS };

static void add_runs(struct fixture *fixture) {
    for (uint32_t run = 0; run < RUNS; run++) {
        assert_int_equal(add(fixture, run * RUN_KEYS, RUN_KEYS, 100 + run), 0);
        assert_int_equal(count_known(fixture, 0, 1) + count_known(fixture, run * RUN_KEYS, 1), 2); /* during merges */
    }
}

static void test_many_files_share_few_indexes(void **state) {
    struct fixture *fixture = *state;
    add_runs(fixture);
    assert_in_range(gs_old_requests_settle(fixture->requests), 1, 4);
    assert_in_range(visit_folder(fixture->indexes, false, 0), 1, 4);
    assert_int_equal(count_known(fixture, 0, 2 * ALL_KEYS), ALL_KEYS);
    assert_int_equal(add(fixture, ALL_KEYS, ALL_KEYS, 100 + RUNS / 2 + KEEP_MS), 0); /* half of the files expire */
    assert_in_range(gs_old_requests_settle(fixture->requests), 1, 4);
    assert_int_equal(count_known(fixture, 0, ALL_KEYS / 2), 0);
    assert_int_equal(count_known(fixture, ALL_KEYS / 2, 2 * ALL_KEYS), 3 * ALL_KEYS / 2);
}

static bool may_hold_new_keys(const struct fixture *fixture) {
    uint32_t lookups = 0;
    for (uint32_t i = 0; i < 1000; i++) {
        const struct gs_write write = {.idempotency = key_of(10 * ALL_KEYS + i)};
        struct gs_command command = {.kind = GS_COMMAND_WRITE, .request.write = {.writes = &write, .count = 1}};
        lookups += gs_old_requests_may_hold(fixture->requests, &command);
    }
    return lookups > 10;
}

static void test_indexes_are_rebuilt(void **state) {
    struct fixture *fixture = *state;
    add_runs(fixture);
    (void)gs_old_requests_settle(fixture->requests);
    (void)visit_folder(fixture->indexes, true, 0); /* as after an upgrade or a restore */
    reopen(fixture);
    assert_false(may_hold_new_keys(fixture));
    assert_int_equal(count_known(fixture, 0, ALL_KEYS), ALL_KEYS);
    /* The header, a filter, an entry and the list of runs, in an index of 75 lines. */
    static const long places[] = {9, 200, 128 * 76 + 4, -1};
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        assert_int_equal(gs_old_requests_settle(fixture->requests), 1);
        (void)visit_folder(fixture->indexes, false, places[i]);
        reopen(fixture);
        assert_int_equal(count_known(fixture, 0, ALL_KEYS), ALL_KEYS);
        (void)gs_old_requests_settle(fixture->requests);
        assert_false(may_hold_new_keys(fixture));
    }
}

static void test_a_merge_does_not_copy_damage(void **state) {
    struct fixture *fixture = *state;
    assert_int_equal(add(fixture, 0, 50, 100), 0);
    (void)visit_folder(fixture->indexes, false, 128 * 2 + 7);
    assert_int_equal(add(fixture, 50, 50, 100), 0);
    assert_int_equal(gs_old_requests_settle(fixture->requests), 1);
    assert_int_equal(count_known(fixture, 0, 100), 100);
}

static void revoke_key(struct fixture *fixture, uint32_t number, uint64_t written_ms, uint64_t now_ms) {
    struct gs_buffer entries = {0};
    struct gs_idempotency_entry *entry = calloc(1, sizeof *entry + sizeof(uint64_t));
    const struct gs_idempotency key = key_of(number);
    assert_non_null(entry);
    *entry = (struct gs_idempotency_entry){.seq = GS_IDEMPOTENCY_REVOKED, .clock = now_ms << 16, .version_count = 1};
    entry->versions[0] = written_ms << 16;
    gs_idempotency_name(&key, entry->name);
    gs_idempotency_write(entry, &entries);
    assert_int_equal(gs_old_requests_add(fixture->requests, gs_slice_make(entries.bytes, entries.length)), 0);
    gs_buffer_close(&entries);
    free(entry);
}

static void test_a_revoked_key_counts_only_if_it_is_used_again(void **state) {
    struct fixture *fixture = *state;
    assert_int_equal(add(fixture, 0, 10, 100), 0);
    revoke_key(fixture, 3, 100, 300);
    revoke_key(fixture, 4, 99, 300); /* of another event */
    assert_int_equal(count_known(fixture, 3, 1), 0);
    assert_int_equal(count_known(fixture, 0, 10), 9);
    assert_int_equal(add(fixture, 3, 1, 200), 0);
    assert_int_equal(count_known(fixture, 0, 10), 10);
}

static void test_the_newest_entries_are_read_in_order(void **state) {
    struct fixture *fixture = *state;
    const struct gs_key_files *files = gs_old_requests_files(fixture->requests);
    struct gs_buffer entries = {0};
    struct gs_arena arena = {0};
    struct gs_reader reader;
    assert_int_equal(add(fixture, 10, 10, 200), 0);
    assert_int_equal(add(fixture, 0, 10, 100), 0);
    revoke_key(fixture, 12, 200, 300);
    assert_int_equal(files->read_newest(files->context, 14, &entries), 14);
    gs_reader_init(&reader, entries.bytes, entries.length);
    for (uint64_t seq = 5; seq < 20; seq += seq == 11 ? 2 : 1) {
        assert_int_equal(gs_idempotency_read(&reader, &arena)->seq, seq);
    }
    assert_int_equal(gs_reader_finish(&reader), 0);
    gs_arena_close(&arena);
    gs_buffer_close(&entries);
}

static void test_an_unreadable_file_may_revoke_an_older_key(void **state) {
    struct fixture *fixture = *state;
    const struct gs_key_files *files = gs_old_requests_files(fixture->requests);
    struct gs_buffer entries = {0};
    revoke_key(fixture, 3, 100, 300);
    (void)visit_files(fixture, false, 1);
    assert_int_equal(add(fixture, 0, 10, 100), 0);
    (void)files->read_newest(files->context, 10, &entries);
    assert_int_equal(entries.failed, GS_EIO);
    assert_int_equal(gs_old_requests_count_unreadable(fixture->requests, 0), 1);
    gs_buffer_close(&entries);
    assert_int_equal(count_known(fixture, 0, 10), 9);
    assert_int_equal(count_unused(fixture, 0, 10), 0);
    reopen_without_indexes(fixture);
    assert_int_equal(count_known(fixture, 3, 1), 0);
    assert_int_equal(add(fixture, 3, 1, 301), 0);
    assert_int_equal(count_known(fixture, 3, 1), 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_requests_are_found, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_many_files_share_few_indexes, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_indexes_are_rebuilt, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_merge_does_not_copy_damage, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_revoked_key_counts_only_if_it_is_used_again, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_the_newest_entries_are_read_in_order, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_old_ones_go, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_new_keys_seldom_need_the_disk, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_damaged_entry_hides_no_key, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_file_has_a_filter_that_every_key_passes, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_no_flipped_bit_or_truncation_hides_a_key, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_missing_file_blocks_its_keys_until_it_returns, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_listed_file_that_has_expired_blocks_no_keys, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_lost_keys_are_unused_once_accepted_or_expired, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_an_unreadable_file_may_revoke_an_older_key, open_fixture, close_fixture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
