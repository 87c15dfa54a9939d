/* The notes in a store: committed with records, verified, imported from files, and copied for an emptied store. */
#include "node/store/note_migration.h"
#include "tests/conformance/stores/store_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

struct scene {
    struct store_fixture *fixture;
    struct test_author author;
    char folder[96];
    struct gs_problem problem;
    struct gs_note_report report;
    bool has_standbys;
};

static int setup(void **state) {
    static struct scene storage;
    struct scene *scene = &storage;
    *scene = (struct scene){.fixture = store_fixture_new(*state)};
    test_author_init(&scene->author, 1);
    (void)snprintf(scene->folder, sizeof scene->folder, "%s/notes", scene->fixture->directory);
    TEST_REQUIRE(mkdir(scene->folder, 0700) == 0);
    *state = scene;
    return 0;
}

static int remove_file(void *folder, const char *name) {
    return gs_notes_remove(folder, name);
}

static int teardown(void **state) {
    struct scene *scene = *state;
    TEST_REQUIRE(gs_notes_list(scene->folder, remove_file, scene->folder, NULL) == 0 && rmdir(scene->folder) == 0);
    store_fixture_free(scene->fixture);
    return 0;
}

static struct gs_slice text(const char *words) {
    return gs_slice_make(words, strlen(words));
}

static struct gs_note_place place_of(const struct scene *scene) {
    return (struct gs_note_place){
        .store = scene->fixture->store, .directory = scene->folder, .has_standbys = scene->has_standbys};
}

static void put(const struct scene *scene, const char *name, const char *words) {
    const struct gs_note_place place = place_of(scene);
    assert_int_equal(gs_note_place_put(&place, name, text(words)), 0);
}

static int settle(struct scene *scene) {
    const struct gs_note_place place = place_of(scene);
    scene->report = (struct gs_note_report){0};
    return gs_notes_settle(&place, &scene->report, &scene->problem);
}

static int describe(void *out, const char *name, struct gs_slice bytes) {
    if (strcmp(name, GS_NOTE_MIGRATED) != 0) {
        gs_buffer_printf(out, "%s=%.*s ", name, (int)bytes.length, (const char *)bytes.bytes);
    }
    return 0;
}

static void assert_rows(const struct scene *scene, const char *prefix, const char *expected) {
    struct gs_buffer found = {0};
    assert_int_equal(gs_note_rows_visit(scene->fixture->store, prefix, describe, &found, NULL), 0);
    gs_buffer_byte(&found, 0);
    assert_string_equal((const char *)found.bytes, expected);
    gs_buffer_close(&found);
}

/* `expected` is NULL if the file must not exist. */
static void assert_file(const struct scene *scene, const char *name, const char *expected) {
    struct gs_buffer found = {0};
    assert_int_equal(gs_notes_read(scene->folder, name, &found), expected != NULL ? 0 : GS_ENOTFOUND);
    gs_buffer_byte(&found, 0);
    assert_string_equal((const char *)found.bytes, expected != NULL ? expected : "");
    gs_buffer_close(&found);
}

static void write_old_file(const struct scene *scene, const char *name, const char *words) {
    char path[200];
    (void)snprintf(path, sizeof path, "%s/%s.note", scene->folder, name);
    FILE *file = fopen(path, "w");
    TEST_REQUIRE(file != NULL && fputs(words, file) >= 0 && fclose(file) == 0);
}

static void change_behind_the_store(struct scene *scene, const char *sql) {
    store_fixture_close(scene->fixture);
    (void)store_fixture_sql(scene->fixture, sql);
    store_fixture_open(scene->fixture);
}

static bool database_has(const struct scene *scene, const char *words) {
    static char bytes[1 << 20];
    FILE *file = fopen(scene->fixture->path, "rb");
    TEST_REQUIRE(file != NULL);
    const size_t length = fread(bytes, 1, sizeof bytes, file);
    TEST_REQUIRE(length < sizeof bytes && fclose(file) == 0);
    bool found = false;
    for (size_t at = 0; !found && at + strlen(words) <= length; at++) {
        found = memcmp(bytes + at, words, strlen(words)) == 0;
    }
    return found;
}

/* An erasure's own scrub can precede the core's change of the note. */
static void test_old_values_of_a_note_leave_the_file(void **state) {
    struct scene *scene = *state;
    struct gs_store *store = scene->fixture->store;
    put(scene, "import-1", "personal data");
    assert_int_equal(store->methods->scrub(store), 0);
    assert_true(database_has(scene, "personal data"));
    put(scene, "import-1", "the rest");
    assert_int_equal(store->methods->watch(store), 0);
    assert_false(database_has(scene, "personal data"));
}

static void test_notes_commit_with_records_or_not_at_all(void **state) {
    struct scene *scene = *state;
    struct gs_note_list notes = {0};
    struct gs_buffer first = {0}, second = {0};
    put(scene, "held-a", "old");
    test_author_batch(&scene->author, 1, 10, &first);
    test_author_batch(&scene->author, 1, 10, &second);
    assert_int_equal(gs_note_list_put(&notes, "import-1", text("replaced")), 0);
    assert_int_equal(gs_note_list_put(&notes, "import-1", text("new")), 0);
    assert_int_equal(gs_note_list_put(&notes, "held-a", text("")), 0);
    assert_int_equal(gs_note_list_put(&notes, "held-absent", text("")), 0);
    change_behind_the_store(scene, strcmp(scene->fixture->engine, "sqlite") == 0
                                       ? "CREATE TRIGGER broken BEFORE INSERT ON delta_log "
                                         "BEGIN SELECT RAISE(ABORT, 'broken'); END"
                                       : "ALTER TABLE delta_log ADD CONSTRAINT broken CHECK (false)");
    const struct gs_slice records = gs_slice_make(first.bytes, first.length);
    assert_int_not_equal(gs_note_rows_commit(scene->fixture->store, records, 1, &notes), 0);
    change_behind_the_store(scene, strcmp(scene->fixture->engine, "sqlite") == 0
                                       ? "DROP TRIGGER broken"
                                       : "ALTER TABLE delta_log DROP CONSTRAINT broken");
    assert_rows(scene, "", "held-a=old ");

    struct gs_store *store = scene->fixture->store;
    assert_int_equal(gs_note_rows_commit(store, records, 1, &notes), 0);
    put(scene, "import-1-0", "alone");
    put(scene, "import-10", "x");
    assert_int_equal(store->methods->append(store, gs_slice_make(second.bytes, second.length), 1), 0);
    assert_int_equal(store->stored, 2);
    change_behind_the_store(scene, "SELECT 1");
    assert_rows(scene, "", "import-1=new import-1-0=alone import-10=x ");
    assert_rows(scene, "import-1-", "import-1-0=alone ");
    assert_rows(scene, "held-", "");
    gs_note_list_close(&notes);
    gs_buffer_close(&first);
    gs_buffer_close(&second);
}

static void test_another_process_reads_a_note(void **state) {
    struct scene *scene = *state;
    struct gs_buffer found = {0};
    put(scene, "held-ab", "longer");
    assert_int_equal(gs_note_look(scene->fixture->url, "held-a", &found, NULL), GS_ENOTFOUND);
    assert_int_equal(gs_note_look(scene->fixture->url, "held-ab", &found, NULL), 0);
    assert_true(gs_slice_is(gs_slice_make(found.bytes, found.length), "longer"));
    change_behind_the_store(scene, "UPDATE notes SET bytes = checksum");
    assert_int_equal(gs_note_look(scene->fixture->url, "held-ab", &found, NULL), GS_ECORRUPT);
    gs_buffer_close(&found);
}

static void test_damage_of_every_kind_is_refused_or_discarded(void **state) {
    struct scene *scene = *state;
    assert_int_equal(settle(scene), 0);
    for (size_t i = 0; i < gs_note_kind_count; i++) {
        const struct gs_note_kind *kind = &gs_note_kinds[i];
        char sql[160];
        if (!gs_note_is_stored(kind->name)) {
            continue;
        }
        put(scene, kind->name, "content");
        (void)snprintf(sql, sizeof sql, "UPDATE notes SET bytes = substr(bytes, 1, 6) WHERE name = '%s'", kind->name);
        (void)store_fixture_sql(scene->fixture, sql);
        if (kind->damage == GS_NOTE_REQUIRED) {
            assert_int_equal(settle(scene), GS_ECORRUPT);
            assert_non_null(strstr(scene->problem.detail, kind->name));
            put(scene, kind->name, "");
        } else {
            assert_int_equal(settle(scene), 0);
            assert_int_equal(scene->report.discarded, 1);
        }
        assert_rows(scene, "", "");
    }
}

static void test_a_damaged_name_is_refused(void **state) {
    static const char *const changes[] = {"UPDATE notes SET name = 'import-3' WHERE name LIKE '%port%'",
                                          "UPDATE notes SET name = 'ilport-1' WHERE name LIKE '%port%'",
                                          "UPDATE notes SET name = '~mport-1' WHERE name LIKE '%port%'"};
    struct scene *scene = *state;
    put(scene, "import-1", "writes");
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        change_behind_the_store(scene, changes[i]);
        assert_int_equal(settle(scene), GS_ECORRUPT);
    }
}

static void test_old_files_move_into_the_store(void **state) {
    struct scene *scene = *state;
    store_fixture_append(scene->fixture, &scene->author, 1, 10);
    write_old_file(scene, "self", "mine");
    write_old_file(scene, "import-1", "writes");
    write_old_file(scene, "fork-1", "proof");
    write_old_file(scene, "timeline", "second");
    write_old_file(scene, "unknown", "kept");
    put(scene, "fork-1", "proof"); /* as after an interruption */
    assert_int_equal(settle(scene), 0);
    assert_int_equal(scene->report.moved, 3);
    assert_rows(scene, "", "fork-1=proof import-1=writes timeline=second unknown=kept ");
    assert_file(scene, "import-1", NULL);
    assert_file(scene, "self", "mine");
    assert_file(scene, "timeline", "second");

    put(scene, "import-1", "");
    write_old_file(scene, "import-1", "writes"); /* its removal was interrupted, or the folder is outdated */
    write_old_file(scene, "timeline", "first");
    write_old_file(scene, "stale", "1");
    assert_int_equal(settle(scene), 0);
    assert_rows(scene, "", "fork-1=proof timeline=second unknown=kept ");
    assert_file(scene, "import-1", NULL);
    assert_file(scene, "stale", NULL);
    assert_file(scene, "timeline", "second");
}

static void test_an_unreadable_file_stops_the_migration(void **state) {
    struct scene *scene = *state;
    char path[200];
    write_old_file(scene, "fork-1", "proof");
    (void)snprintf(path, sizeof path, "%s/import-1.note", scene->folder);
    assert_int_equal(mkdir(path, 0700), 0);
    assert_int_equal(settle(scene), GS_EIO);
    assert_non_null(strstr(scene->problem.detail, path));
    assert_file(scene, "fork-1", "proof");
    assert_int_equal(rmdir(path), 0);
    write_old_file(scene, "import-1", "writes");
    assert_int_equal(settle(scene), 0);
    assert_rows(scene, "", "fork-1=proof import-1=writes ");
}

static void test_the_right_folder_may_come_later(void **state) {
    struct scene *scene = *state;
    store_fixture_append(scene->fixture, &scene->author, 1, 10);
    write_old_file(scene, "warm", "a standby's");
    for (int start = 0; start < 2; start++) {
        assert_int_equal(settle(scene), 0);
        assert_true(scene->report.lacks_files);
        put(scene, "self", "new");
        put(scene, "members", "newer");
    }
    write_old_file(scene, "members", "older");
    write_old_file(scene, "import-1", "writes");
    assert_int_equal(settle(scene), 0);
    assert_false(scene->report.lacks_files);
    assert_rows(scene, "", "import-1=writes members=newer ");
}

static void test_an_emptied_store_receives_the_copies(void **state) {
    struct scene *scene = *state;
    assert_int_equal(settle(scene), 0);
    put(scene, "timeline", "second");
    put(scene, "stale", "1");
    put(scene, "restored", "1");
    put(scene, "restored", "");
    put(scene, "takeover", "of the lost log");
    change_behind_the_store(scene, "DELETE FROM notes");
    assert_int_equal(settle(scene), 0);
    assert_rows(scene, "", "stale=1 timeline=second ");

    scene->has_standbys = true;
    put(scene, "members", "all");
    assert_file(scene, "members", NULL);
    assert_int_equal(settle(scene), 0);
    assert_file(scene, "timeline", NULL);
    assert_rows(scene, "", "members=all stale=1 timeline=second ");
}

static void test_an_absent_folder_is_created(void **state) {
    struct scene *scene = *state;
    assert_int_equal(rmdir(scene->folder), 0);
    assert_int_equal(settle(scene), 0);
    put(scene, "self", "mine");
    assert_file(scene, "self", "mine");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        ON_DISK(test_notes_commit_with_records_or_not_at_all, setup, teardown),
        ON_DISK(test_another_process_reads_a_note, setup, teardown),
        ON_DISK(test_damage_of_every_kind_is_refused_or_discarded, setup, teardown),
        ON_DISK(test_a_damaged_name_is_refused, setup, teardown),
        ON_DISK(test_old_files_move_into_the_store, setup, teardown),
        ON_DISK(test_an_unreadable_file_stops_the_migration, setup, teardown),
        ON_DISK(test_the_right_folder_may_come_later, setup, teardown),
        ON_DISK(test_an_emptied_store_receives_the_copies, setup, teardown),
        ON_ENGINE("sqlite", test_old_values_of_a_note_leave_the_file, setup, teardown),
        ON_ALL(test_an_absent_folder_is_created),
    };
    return cmocka_run_group_tests_name("stored_notes", tests, NULL, NULL);
}
