/* The index of subjects and the pass that removes their data, compared with a scan of varied records in SQLite. */
#include "node/base/id_subjects.h"
#include "node/core/forks/saved_records.h"
#include "node/history/erase.h"
#include "node/history/subject_pass.h"
#include "node/store/finder/finder.h"
#include "node/store/finder/subject_key.h"
#include "node/store/log/rewrite.h"
#include "node/store/note_place.h"
#include "node/store/notes.h"
#include "node/store/shared.h"
#include "node/store/subject_removal.h"
#include "tests/support/batches.h"
#include "tests/unit/random.h"

#include <dirent.h>
#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

enum { RECORDS = 240, EVENTS = 3, PLAYERS = 8, FORMS = 4, NAME_BYTES = 64, PATH_BYTES = 400 };

#define START_MS UINT64_C(1767225600000)

struct fixture {
    char directory[32];
    struct gs_store *store;
    struct gs_store_methods methods; /* the store's, with an `inspect` that counts */
    struct gs_history_reader *reader;
    struct gs_finder *finder;
    struct gs_erased *erased;
    struct test_author author;
    struct random random;
    struct gs_actor_id ids[PLAYERS]; /* of the erased subjects */
    uint32_t id_count;
};

static const struct gs_store_methods *engine;
static uint32_t rows_read;

static int count_rows(struct gs_store *store, uint64_t after, uint32_t rows_max, gs_store_row_fn visit, void *context,
                      uint64_t *ret_last) {
    const int error = engine->inspect(store, after, rows_max, visit, context, ret_last);
    rows_read += (uint32_t)(*ret_last - after);
    return error;
}

static struct gs_slice slice_of(const struct gs_buffer *buffer) {
    return gs_slice_make(buffer->bytes, buffer->length);
}

static struct gs_player_names player(uint32_t number) {
    char sub[NAME_BYTES];
    return gs_id_subjects_hash(gs_slice_make(sub, (size_t)snprintf(sub, sizeof sub, "person%u", (unsigned)number)));
}

/* A player or a server, whose `sub` is the person's name or player id. */
static struct gs_slice name(uint32_t number, uint32_t form, char text[NAME_BYTES]) {
    const char *prefix = form % 2 == 0 ? "player:" : "";
    const struct gs_player_names names = player(number);
    const int length = form < 2 ? snprintf(text, NAME_BYTES, "%sperson%u", prefix, (unsigned)number)
                                : snprintf(text, NAME_BYTES, "%s%s", prefix, names.id);
    return gs_slice_make(text, (size_t)length);
}

static void write_player(struct gs_buffer *out, const char *member, const char *value) {
    gs_write_str(out, member, strlen(member));
    gs_write_map(out, 1);
    gs_write_str(out, "player", 6);
    gs_write_str(out, value, strlen(value));
}

/* Only `metadata.player` makes an event that of a player. */
static void draw_detached(struct random *random, struct gs_buffer *out) {
    const uint32_t kind = random_below(random, 12);
    const struct gs_player_names names = player(random_below(random, PLAYERS));
    if (kind < 8) {
        gs_write_map(out, kind < 2 ? 2 : 1);
    }
    if (kind < 8 && kind != 2) {
        write_player(out, "data", player(random_below(random, PLAYERS)).id);
    }
    if (kind < 3) {
        write_player(out, "metadata", kind == 0 ? "person1" : names.id);
    }
}

static void draw_record(struct fixture *fixture, struct gs_buffer *out) {
    struct gs_event events[EVENTS];
    struct gs_event_change changes[EVENTS];
    struct gs_buffer detached[EVENTS] = {{0}};
    char actors[EVENTS][NAME_BYTES];
    struct random *random = &fixture->random;
    for (uint32_t i = 0; i < EVENTS; i++) {
        const uint64_t seq = fixture->author.next_seq + i;
        const gs_hlc clock = gs_hlc_from_ms(START_MS + seq);
        const struct gs_slice actor = name(random_below(random, PLAYERS), random_below(random, FORMS), actors[i]);
        draw_detached(random, &detached[i]);
        changes[i] = (struct gs_event_change){
            .aggregate_type = gs_slice_make("t", 1),
            .aggregate_id = gs_slice_make("a", 1),
            .seal = random_below(random, 3) == 0 ? GS_SEAL_OPEN : GS_SEAL_NONE,
            .delta = {.origin = fixture->author.origin, .seq = seq, .previous = seq - 1, .clock = clock}};
        events[i] = (struct gs_event){.seq = seq,
                                      .clock = clock,
                                      .event_type = gs_slice_make("e", 1),
                                      .actor = random_below(random, 4) == 0 ? actor : gs_slice_make("game", 4),
                                      .idempotency.present = random_below(random, 2) == 0,
                                      .has_detached = detached[i].length > 0,
                                      .detached = slice_of(&detached[i]),
                                      .change_count = 1,
                                      .changes = &changes[i]};
    }
    test_author_seal(&fixture->author, events, EVENTS, NULL, 0, out);
    for (uint32_t i = 0; i < EVENTS; i++) {
        gs_buffer_close(&detached[i]);
    }
}

static void append(struct fixture *fixture, uint32_t count) {
    struct gs_buffer records = {0};
    for (uint32_t i = 0; i < count; i++) {
        draw_record(fixture, &records);
    }
    assert_int_equal(engine->append(fixture->store, slice_of(&records), count), 0);
    for (bool more = true; more;) {
        assert_int_equal(engine->project(fixture->store, UINT32_MAX, &more), 0);
    }
    gs_buffer_close(&records);
}

static void build_index(struct fixture *fixture) {
    uint64_t left = 0;
    assert_int_equal(fixture->reader->methods->begin(fixture->reader), 0);
    assert_int_equal(gs_finder_follow(fixture->finder, fixture->reader, &left), 0);
    assert_int_equal(left, 0);
    fixture->reader->methods->end(fixture->reader);
}

static struct fixture *fixture_new(uint32_t seed) {
    struct fixture *fixture = calloc(1, sizeof *fixture);
    struct gs_problem problem;
    char url[PATH_BYTES];
    if (fixture == NULL) {
        exit(1);
    }
    *fixture = (struct fixture){.directory = "/tmp/gs-subjects-XXXXXX", .erased = gs_erased_new(), .random = {seed}};
    TEST_REQUIRE(fixture->erased != NULL && mkdtemp(fixture->directory) != NULL);
    (void)snprintf(url, sizeof url, "sqlite:%s/log.db", fixture->directory);
    assert_int_equal(gs_store_open(url, &fixture->store, &problem), 0);
    assert_int_equal(gs_finder_open(fixture->directory, &fixture->finder, &problem), 0);
    engine = fixture->store->methods;
    fixture->methods = *engine;
    fixture->methods.inspect = count_rows;
    assert_int_equal(engine->open_history(fixture->store, &fixture->reader), 0);
    test_author_init(&fixture->author, seed);
    append(fixture, RECORDS);
    return fixture;
}

static void fixture_free(struct fixture *fixture) {
    char path[PATH_BYTES];
    gs_finder_close(fixture->finder);
    fixture->reader->methods->close(fixture->reader);
    engine->close(fixture->store);
    gs_erased_free(fixture->erased);
    DIR *files = opendir(fixture->directory);
    for (const struct dirent *file = NULL; files != NULL && (file = readdir(files)) != NULL;) {
        (void)snprintf(path, sizeof path, "%s/%s", fixture->directory, file->d_name);
        (void)unlink(path);
    }
    TEST_REQUIRE(files != NULL && closedir(files) == 0 && rmdir(fixture->directory) == 0);
    free(fixture);
}

static int set_up(void **state) {
    *state = fixture_new(1);
    return 0;
}

static int tear_down(void **state) {
    gs_id_subjects_trust(false);
    fixture_free(*state);
    return 0;
}

/* Returns the first column of the last row, or 0. */
static int64_t run_sql(const struct fixture *fixture, const char *file, const char *sql) {
    char path[PATH_BYTES];
    sqlite3 *db = NULL;
    sqlite3_stmt *statement = NULL;
    int64_t number = 0;
    (void)snprintf(path, sizeof path, "%s/%s", fixture->directory, file);
    TEST_REQUIRE(sqlite3_open(path, &db) == SQLITE_OK);
    while (*sql != '\0') {
        TEST_REQUIRE(sqlite3_prepare_v2(db, sql, -1, &statement, &sql) == SQLITE_OK);
        number = sqlite3_step(statement) == SQLITE_ROW ? sqlite3_column_int64(statement, 0) : number;
        TEST_REQUIRE(sqlite3_finalize(statement) == SQLITE_OK);
    }
    TEST_REQUIRE(sqlite3_close(db) == SQLITE_OK);
    return number;
}

struct scan {
    struct fixture *fixture;
    struct gs_slice subject;
    uint32_t records; /* with an event of the subject, or with data of an erased one */
    uint32_t candidates;
};

static bool has_event_of(struct gs_slice bytes, struct gs_slice subject) {
    struct gs_arena arena = {0};
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_event *events = NULL;
    bool is_found = false;
    TEST_REQUIRE(gs_record_parse(bytes, &record) == 0 &&
                 gs_batch_parse_head(record.batch.bytes, record.batch.length, &head) == 0 &&
                 gs_batch_decode(&head, &arena, &events) == 0 && gs_record_attach(&record, events, head.count) == 0);
    for (uint32_t i = 0; i < head.count; i++) {
        is_found = is_found || gs_actor_owns_event(events[i].actor, events[i].detached, subject);
    }
    gs_arena_close(&arena);
    return is_found;
}

static int compare_with_index(void *context, uint64_t position, struct gs_slice record) {
    struct scan *scan = context;
    const bool is_found = has_event_of(record, scan->subject);
    const struct gs_actor_id id = gs_actor_id_from_name(scan->subject);
    uint64_t next = 0;
    assert_int_equal(gs_finder_next_of_subject(scan->fixture->finder, &id, position, true, &next), 0);
    assert_true(!is_found || next == position);
    scan->records += is_found ? 1 : 0;
    scan->candidates += next == position ? 1 : 0;
    return 0;
}

static struct scan scan_subject(struct fixture *fixture, uint32_t number, uint32_t form) {
    char text[NAME_BYTES];
    struct scan scan = {.fixture = fixture, .subject = name(number, form, text)};
    assert_int_equal(engine->replay(fixture->store, compare_with_index, &scan), 0);
    scan.subject = (struct gs_slice){0};
    return scan;
}

static int count_unremoved(void *context, const struct gs_stored_row *row) {
    struct scan *scan = context;
    struct gs_buffer stripped = {0};
    assert_true(!row->intact ||
                gs_erase_subjects_from_record(row->record, scan->fixture->erased, NULL, &stripped) == 0);
    scan->records += stripped.length > 0 ? 1 : 0;
    gs_buffer_close(&stripped);
    return 0;
}

/* The number of records in which a scan finds data of an erased subject. */
static uint32_t unremoved(struct fixture *fixture) {
    struct scan scan = {.fixture = fixture};
    uint64_t last = 0;
    assert_int_equal(engine->inspect(fixture->store, 0, UINT32_MAX, count_unremoved, &scan, &last), 0);
    return scan.records;
}

static void erase(struct fixture *fixture, uint32_t number, uint32_t form) {
    char text[NAME_BYTES];
    struct gs_actor_id *id = &fixture->ids[fixture->id_count++];
    *id = gs_actor_id_from_name(name(number, form, text));
    gs_erased_add_subject(fixture->erased, gs_actor_id_text(id), fixture->author.clock);
    assert_true(unremoved(fixture) > 0);
}

static struct gs_subject_pass begin_pass(const struct fixture *fixture) {
    struct gs_subject_pass pass = {
        .erased = fixture->erased, .finder = fixture->finder, .notes_directory = fixture->directory};
    for (uint32_t i = 0; i < fixture->id_count; i++) {
        gs_subject_pass_add(&pass, gs_actor_id_text(&fixture->ids[i]));
    }
    rows_read = 0;
    return pass;
}

static int run_steps(struct fixture *fixture, struct gs_subject_pass *pass, uint32_t steps, bool saves) {
    int error = 0;
    fixture->store->methods = &fixture->methods;
    for (uint32_t i = 0; error == 0 && i < steps && pass->is_active; i++) {
        error = gs_subject_pass_step(pass, fixture->store, saves);
    }
    fixture->store->methods = engine;
    return error;
}

/* Returns the number of rows that a new pass reads. Up to three of them are for the note and the index. */
static uint32_t run_pass(struct fixture *fixture) {
    struct gs_subject_pass pass = begin_pass(fixture);
    assert_int_equal(run_steps(fixture, &pass, 1000, false), 0);
    assert_false(pass.is_active);
    gs_subject_pass_reset(&pass);
    assert_int_equal(unremoved(fixture), 0);
    return rows_read;
}

static void test_the_index_finds_what_a_scan_finds(void **state) {
    struct fixture *fixture = *state;
    gs_id_subjects_trust(true);
    build_index(fixture);
    for (uint32_t i = 0; i < 2 * FORMS * PLAYERS; i++) {
        gs_id_subjects_trust(i % 2 == 0);
        const struct scan scan = scan_subject(fixture, i / 2 / FORMS, i / 2 % FORMS);
        assert_in_range(scan.records, 1, scan.candidates);
        assert_true(scan.candidates < RECORDS / 4);
    }
}

static void test_the_index_has_no_names_of_subjects(void **state) {
    build_index(*state);
    assert_true(run_sql(*state, "finder.db", "SELECT count(*) FROM names") > PLAYERS);
    assert_int_equal(run_sql(*state, "finder.db", "SELECT max(length(name)) FROM names"), 9);
    assert_int_equal(run_sql(*state, "finder.db", "SELECT count(*) FROM names WHERE instr(name, x'706572736f6e')"), 0);
}

static void test_a_pass_costs_the_events_of_new_subjects(void **state) {
    struct fixture *fixture = *state;
    build_index(fixture);
    for (uint32_t form = 0; form < FORMS; form++) {
        const uint32_t candidates = scan_subject(fixture, form, form).candidates;
        erase(fixture, form, form);
        assert_in_range(run_pass(fixture), 1, candidates + 3);
        assert_int_equal(run_pass(fixture), 1);
    }
    append(fixture, 60); /* a player returns, and is erased again */
    gs_erased_add_subject(fixture->erased, gs_actor_id_text(&fixture->ids[0]), fixture->author.clock);
    assert_true(unremoved(fixture) > 0);
    (void)run_pass(fixture);
}

static void test_a_pass_covers_a_discarded_fork_branch(void **state) {
    struct fixture *fixture = *state;
    struct gs_buffer note = {0}, expected = {0}, stored = {0};
    struct gs_trust_entry author = {.key = fixture->author.keys.public_key, .revoked = true};
    erase(fixture, 0, 0);
    gs_erased_add_subject(fixture->erased, gs_actor_id_text(&fixture->ids[0]), UINT64_MAX / 2);
    gs_cut_note_begin(RECORDS, &note);
    gs_cut_note_begin(RECORDS, &expected);
    for (uint32_t i = 0; i < RECORDS; i++) {
        struct gs_buffer record = {0};
        draw_record(fixture, &record);
        gs_buffer_append(&note, record.bytes, record.length);
        assert_int_equal(gs_erase_subjects_from_records(&record, fixture->erased, UINT64_MAX), 0);
        gs_buffer_append(&expected, record.bytes, record.length);
        gs_buffer_close(&record);
    }
    assert_true(expected.length < note.length);
    const struct gs_note_place place = {.store = fixture->store};
    assert_int_equal(gs_note_place_put(&place, GS_NOTE_LEFT "1", slice_of(&note)), 0);
    (void)run_pass(fixture);
    assert_int_equal(gs_note_rows_read(fixture->store, GS_NOTE_LEFT "1", &stored, NULL), 0);
    assert_int_equal(gs_slice_compare(slice_of(&stored), slice_of(&expected)), 0);
    const struct gs_trust trust = {.entries = &author, .count = 1};
    assert_int_equal(gs_saved_records_verify(slice_of(&stored), &trust, &fixture->author.cluster, false), 0);
    gs_buffer_close(&note);
    gs_buffer_close(&expected);
    gs_buffer_close(&stored);
}

static void test_a_pass_scans_what_the_index_lacks(void **state) {
    struct fixture *fixture = *state;
    erase(fixture, 0, 0);
    assert_in_range(run_pass(fixture), RECORDS, RECORDS + 3);
    build_index(fixture);
    const uint32_t candidates = scan_subject(fixture, 1, 0).candidates;
    append(fixture, 100);
    erase(fixture, 1, 0);
    assert_in_range(run_pass(fixture), 100, 100 + candidates + 3);
}

static void test_a_pass_continues_after_a_restart(void **state) {
    struct fixture *fixture = *state;
    for (uint32_t round = 0; round < 3; round++) {
        erase(fixture, 2 * round, 0);
        struct gs_subject_pass pass = begin_pass(fixture);
        while (pass.position <= RECORDS / 2) {
            const uint32_t before = unremoved(fixture);
            assert_int_equal(run_steps(fixture, &pass, 1, true), 0);
            assert_in_range(before - unremoved(fixture), 0, GS_REWRITES_AT_ONCE);
        }
        const uint32_t reached = (uint32_t)pass.position;
        gs_subject_pass_reset(&pass);
        assert_true(reached > RECORDS / 2 && unremoved(fixture) > 0);
        if (round > 0) {
            erase(fixture, 2 * round + 1, 0); /* this subject must begin at the first record */
        }
        if (round == 2) {
            build_index(fixture);
        }
        assert_true(run_pass(fixture) <= RECORDS - (round == 0 ? reached : 0) + 3);
    }
}

static void test_the_note_and_the_index_of_another_log_are_ignored(void **state) {
    struct fixture *fixture = *state;
    struct fixture *other = fixture_new(2);
    build_index(fixture);
    erase(fixture, 0, 0);
    (void)run_pass(fixture);
    struct fixture mixed = *fixture;
    mixed.store = other->store;
    assert_true(unremoved(&mixed) > 0);
    (void)run_pass(&mixed);
    fixture_free(other);
}

static void test_finished_erasures_outlast_a_rewind(void **state) {
    struct fixture *fixture = *state;
    erase(fixture, 0, 0);
    (void)run_pass(fixture);
    gs_subject_pass_rewind(fixture->directory, fixture->store, RECORDS / 2);
    run_sql(fixture, "log.db", "DELETE FROM delta_log WHERE position > 120");
    assert_int_equal(run_pass(fixture), 1);
}

static void test_a_pass_covers_a_log_that_was_set_aside(void **state) {
    struct fixture *fixture = *state;
    struct fixture copy = *fixture;
    struct gs_problem problem;
    char text[PATH_BYTES];
    (void)snprintf(text, sizeof text, "VACUUM INTO '%s/log.db.aside-7'", fixture->directory);
    run_sql(fixture, "log.db", text);
    erase(fixture, 0, 0);
    (void)snprintf(text, sizeof text, "sqlite:%s/log.db", fixture->directory);
    struct gs_subject_pass pass = begin_pass(fixture);
    pass.database_url = text;
    assert_int_equal(run_steps(fixture, &pass, 1000, false), 0);
    assert_false(pass.is_active);
    gs_subject_pass_reset(&pass);
    (void)snprintf(text, sizeof text, "sqlite:%s/log.db.aside-7", fixture->directory);
    assert_int_equal(gs_store_open(text, &copy.store, &problem), 0);
    assert_int_equal(unremoved(&copy), 0);
    engine->close(copy.store);
}

/* That release has left the names in the audit log and in SQL, so its erasures count as none until repeated. */
static void test_the_note_of_release_0_8(void **state) {
    struct fixture *fixture = *state;
    struct gs_buffer old = {0}, note = {0};
    struct gs_reader reader;
    uint64_t mark = 0;
    erase(fixture, 0, 0);
    (void)run_pass(fixture);
    assert_int_equal(gs_notes_read(fixture->directory, GS_NOTE_SUBJECTS, &old), 0);
    gs_reader_init(&reader, old.bytes, old.length);
    (void)gs_read_value(&reader), (void)gs_read_value(&reader);
    gs_buffer_append(&note, old.bytes, (size_t)(reader.at - old.bytes));
    memcpy(&mark, gs_subject_key(&fixture->ids[0]).bytes, sizeof mark);
    gs_write_uint(&note, mark ^ fixture->author.clock ^ (uint64_t)'p' << 56);
    gs_write_uint(&note, UINT64_MAX);
    assert_int_equal(gs_notes_put(fixture->directory, GS_NOTE_SUBJECTS, slice_of(&note)), 0);
    assert_int_equal(run_pass(fixture), 1);
    assert_int_equal(gs_erased_subject_status(fixture->erased, fixture->ids[0], NULL), GS_SUBJECT_NOT_ERASED);
    gs_buffer_close(&old);
    gs_buffer_close(&note);
}

static void test_a_pass_waits_for_a_damaged_record(void **state) {
    struct fixture *fixture = *state;
    build_index(fixture);
    erase(fixture, 0, 0);
    run_sql(fixture, "log.db",
            "CREATE TABLE saved AS SELECT * FROM delta_log WHERE position <= 100;"
            "UPDATE delta_log SET record = zeroblob(9) WHERE position <= 100");
    struct gs_subject_pass pass = begin_pass(fixture);
    assert_int_equal(run_steps(fixture, &pass, 1000, true), GS_ECORRUPT);
    assert_true(pass.awaits_repair && unremoved(fixture) == 0);
    gs_subject_pass_reset(&pass);
    pass = begin_pass(fixture);
    assert_int_equal(run_steps(fixture, &pass, 1000, true), GS_ECORRUPT);
    run_sql(fixture, "log.db", "REPLACE INTO delta_log SELECT * FROM saved");
    assert_true(unremoved(fixture) > 0);
    assert_int_equal(run_steps(fixture, &pass, 1000, true), 0);
    assert_true(!pass.is_active && unremoved(fixture) == 0);
    gs_subject_pass_reset(&pass);
}

/* The first records are indexed without their data, the next ones are missing, and then all are restored. */
static void test_repaired_records_are_candidates(void **state) {
    struct fixture *fixture = *state;
    uint64_t positions[50];
    run_sql(fixture, "log.db", "CREATE TABLE saved AS SELECT * FROM delta_log");
    erase(fixture, 0, 0);
    (void)run_pass(fixture);
    run_sql(fixture, "log.db",
            "REPLACE INTO delta_log SELECT * FROM saved WHERE position > 50;"
            "DELETE FROM delta_log WHERE position BETWEEN 51 AND 100");
    build_index(fixture);
    for (uint32_t i = 0; i < 50; i++) {
        positions[i] = i + 1;
    }
    gs_finder_doubt(fixture->finder, positions, 50);
    run_sql(fixture, "log.db", "REPLACE INTO delta_log SELECT * FROM saved");
    assert_in_range(scan_subject(fixture, 0, 0).candidates, 100, RECORDS - 50);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_index_finds_what_a_scan_finds, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_index_has_no_names_of_subjects, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_pass_costs_the_events_of_new_subjects, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_pass_covers_a_discarded_fork_branch, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_pass_scans_what_the_index_lacks, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_pass_continues_after_a_restart, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_note_and_the_index_of_another_log_are_ignored, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_finished_erasures_outlast_a_rewind, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_pass_covers_a_log_that_was_set_aside, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_note_of_release_0_8, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_pass_waits_for_a_damaged_record, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_repaired_records_are_candidates, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
