/* What was taken out of a log is written again: by whom, and when? */
#include "tests/unit/core_fixture.h"

#include "node/core/closing/dismissal.h"
#include "node/core/forks/cut.h"
#include "node/core/forks/fork.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/saved_records.h"
#include "node/core/home/home.h"
#include "node/core/recover.h"
#include "node/core/rules/rules.h"
#include "node/core/rules/unchecked.h"
#include "node/core/state/expiry.h"
#include "node/runtime/recovery/cut_log.h"
#include "node/store/engine.h"

#include <stdio.h>
#include <unistd.h>

enum { OTHERS_MS = 10000 /* a region is left so long to write again what it may have found, too */ };

/* A node that knows author 0, and starts with an event of it that was taken out of its log: 5 on t/b. */
struct taken_out {
    struct core_fixture fixture;
    struct gs_core_note *note;
};

static int open_fixture(void **state) {
    struct taken_out *taken = calloc(1, sizeof *taken);
    assert_non_null(taken);
    struct core_fixture *fixture = &taken->fixture;
    core_open(fixture, 0);
    assert_int_equal(core_start(fixture), 0);
    core_link(fixture, 0, NULL, 0);
    struct gs_buffer record = author_write(fixture, 0, "a", "[{'op':'increment','path':'/n','by':1}]", NULL);
    core_push(fixture, 0, &record);
    core_settle(fixture);
    gs_buffer_close(&record);
    *state = taken;
    return 0;
}

static int close_fixture(void **state) {
    struct taken_out *taken = *state;
    core_close(&taken->fixture);
    free(taken);
    return 0;
}

static void restart_after_cut(struct taken_out *taken, bool found) {
    struct core_fixture *fixture = &taken->fixture;
    struct gs_buffer record = author_write(fixture, 0, "b", "[{'op':'increment','path':'/n','by':5}]", NULL);
    const struct gs_cut cut = {.found = found};
    taken->note = &fixture->notes[CORE_NOTES_MAX - 1];
    gs_cut_note_name(&cut, true, &(struct gs_cut_series){0}, taken->note->name);
    gs_cut_note_begin(1, &taken->note->bytes);
    gs_buffer_append(&taken->note->bytes, record.bytes, record.length);
    gs_buffer_close(&record);
    core_restart(fixture);
    core_settle(fixture);
}

static void run(struct core_fixture *fixture, uint64_t ms) {
    core_tick(fixture, ms);
    core_settle(fixture);
}

/* It is written, and the note forgotten. */
static void assert_written(struct taken_out *taken) {
    assert_shows(&taken->fixture, "b", "{'n':5}");
    run(&taken->fixture, 0);
    assert_int_equal(taken->note->bytes.length, 0);
}

static void test_after_a_decision_it_is_written_at_once(void **state) {
    struct taken_out *taken = *state;
    restart_after_cut(taken, false);
    run(&taken->fixture, 1);
    assert_written(taken);
}

/* The region whose event a found disk has may have found it, too, and both would count. */
static void test_a_found_event_is_left_to_its_region_for_a_while(void **state) {
    struct taken_out *taken = *state;
    struct core_fixture *fixture = &taken->fixture;
    restart_after_cut(taken, true);
    run(fixture, 2 * OTHERS_MS); /* it is away */
    assert_shows(fixture, "b", "");
    core_link(fixture, 0, NULL, 0);
    run(fixture, OTHERS_MS - 1);
    assert_shows(fixture, "b", "");
    run(fixture, 1);
    assert_written(taken);
}

static void test_so_it_is_when_nothing_is_left_of_its_life(void **state) {
    struct core_fixture *fixture = &((struct taken_out *)*state)->fixture;
    while (fixture->disk_count > 0) {
        gs_buffer_close(&fixture->disk[--fixture->disk_count]);
    }
    test_a_found_event_is_left_to_its_region_for_a_while(state);
}

static void test_a_region_that_is_gone_is_not_waited_for(void **state) {
    struct taken_out *taken = *state;
    taken->fixture.trust.entries[1].revoked = true;
    restart_after_cut(taken, true);
    run(&taken->fixture, 1);
    assert_written(taken);
}

/* Nothing of them is written, so there is nothing to wait for between two. */
static void test_writes_to_things_with_homes_are_listed_at_once(void **state) {
    enum { BATCHES = 50 };
    struct taken_out *taken = *state;
    struct core_fixture *fixture = &taken->fixture;
    struct gs_core_note *note = &fixture->notes[CORE_NOTES_MAX - 1];
    gs_cut_note_name(&(struct gs_cut){0}, true, &(struct gs_cut_series){0}, note->name);
    gs_cut_note_begin(BATCHES, &note->bytes);
    for (uint32_t i = 0; i < BATCHES; i++) {
        struct gs_buffer record = author_write(fixture, 0, "a", "[{'op':'increment','path':'/n','by':5}]", NULL);
        gs_buffer_append(&note->bytes, record.bytes, record.length);
        gs_buffer_close(&record);
    }
    core_restart(fixture);
    assert_non_null(gs_home_type_add(fixture->core, gs_slice_make("t", 1)));
    run(fixture, 1);
    assert_int_equal(core_stats(fixture).import_refused, BATCHES);
    assert_int_equal(core_stats(fixture).import_waiting, 0);
    assert_int_equal(gs_import_listed_count(fixture->core), BATCHES);
}

/* An operator who repeated such a write would apply it twice, so it is not reported as lost. */
static void test_a_write_that_waits_for_rights_is_not_listed(void **state) {
    static const char creation[] = "[{'op':'create','path':'/g','type':'bounded_counter','bound':0,'initial':9}]";
    struct core_fixture *fixture = &((struct taken_out *)*state)->fixture;
    struct gs_core_note *note = &fixture->notes[CORE_NOTES_MAX - 1];
    struct gs_buffer record = author_write(fixture, 0, "b", creation, NULL);
    gs_buffer_close(&record);
    record = author_write(fixture, 0, "b", "[{'op':'increment','path':'/g','by':-5}]", NULL);
    gs_cut_note_name(&(struct gs_cut){0}, true, &(struct gs_cut_series){0}, note->name);
    gs_cut_note_begin(1, &note->bytes);
    gs_buffer_append(&note->bytes, record.bytes, record.length);
    gs_buffer_close(&record);
    core_restart(fixture);
    run(fixture, 1);
    assert_int_equal(core_stats(fixture).import_refused, 1);
    assert_int_equal(gs_import_listed_count(fixture->core), 0);
}

/* Writes JSON ops to TYPE/ID and returns the write's error. */
static int write_ops(struct core_fixture *fixture, const char *type, const char *id, const char *ops, bool internal) {
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write *write = core_write_set(command, 0, id, ops);
    ((struct gs_write_change *)write->changes)->aggregate_type = gs_slice_make(type, strlen(type));
    write->internal = internal;
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    int error = command->error != 0 ? command->error : command->result.write.items[0].error;
    gs_command_free(command);
    return error;
}

/* The event was acknowledged, so it is imported even though the schema rejects the same write from a client. */
static void test_rules_do_not_apply_to_imported_events(void **state) {
    struct taken_out *taken = *state;
    struct core_fixture *fixture = &taken->fixture;
    const char *schema = "[{'op':'set','path':'/schema','value':[{'fields':{'/n':{'type':'counter','max':3}}}]}]";
    assert_int_equal(write_ops(fixture, GS_SCHEMA_TYPE, "t", schema, true), 0);
    restart_after_cut(taken, false);
    run(fixture, 1);
    assert_written(taken);
    assert_int_equal(write_ops(fixture, "t", "c", "[{'op':'increment','path':'/n','by':5}]", false), GS_ERULE);
}

static int verify(const struct core_fixture *fixture, const struct gs_buffer *note, size_t length) {
    return gs_saved_records_verify(gs_slice_make(note->bytes, length), &fixture->trust, &fixture->config.cluster,
                                   false);
}

/* The signature of a batch is irrelevant if the next batch covers it, because a relay may have corrupted it. */
static void test_every_change_of_saved_records_is_detected(void **state) {
    struct core_fixture *fixture = &((struct taken_out *)*state)->fixture;
    struct gs_buffer note = {0};
    size_t covered = 0;
    gs_cut_note_begin(3, &note);
    for (uint32_t i = 0; i < 3; i++) {
        struct gs_buffer record = author_write(fixture, i % 2, "b", "[{'op':'increment','path':'/n','by':5}]", NULL);
        gs_buffer_append(&note, record.bytes, record.length);
        gs_buffer_close(&record);
        covered = i == 0 ? note.length - 1 - GS_SIGNATURE_SIZE : covered; /* an empty list follows the signature */
    }
    assert_int_equal(verify(fixture, &note, note.length), 0);
    for (size_t at = 0; at < note.length; at++) {
        const uint8_t bit = (uint8_t)(1U << at % 8);
        assert_int_equal(verify(fixture, &note, at), GS_ECORRUPT);
        note.bytes[at] ^= bit;
        assert_int_equal(verify(fixture, &note, note.length) == 0, at >= covered && at < covered + GS_SIGNATURE_SIZE);
        note.bytes[at] ^= bit;
    }
    gs_buffer_close(&note);
}

static void test_a_malformed_note_that_is_required_is_an_error(void **state) {
    static const char *const names[] = {
        GS_NOTE_IMPORT "1",  GS_NOTE_FOUND "1", GS_NOTE_SUSPENDED "1", GS_NOTE_LEFT "1", GS_NOTE_FORK "1",
        GS_NOTE_DECIDED "1", GS_NOTE_DISMISSED, GS_NOTE_REMAINS,       GS_NOTE_EXPIRING, GS_NOTE_ROLLBACKS};
    struct gs_core *core = ((struct taken_out *)*state)->fixture.core;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (gs_core_note(core, names[i], gs_slice_make("\x92\x01\x91", 3)) == 0) {
            fail_msg("the note %s was accepted", names[i]);
        }
    }
}

static int verify_endorsed(void *context, const char *name, struct gs_slice note) {
    struct core_fixture *fixture = context;
    assert_int_equal(gs_core_note(fixture->core, name, note), 0);
    assert_int_equal(gs_saved_records_verify(note, &fixture->trust, &fixture->config.cluster, true), GS_ECORRUPT);
    return 1;
}

static void test_a_cut_endorses_a_last_signature_that_a_relay_has_corrupted(void **state) {
    struct core_fixture *fixture = &((struct taken_out *)*state)->fixture;
    char directory[] = "/dev/shm/gs-cut-XXXXXX", url[64];
    struct gs_note_place place = {.directory = mkdtemp(directory)};
    struct gs_problem problem = {0};
    (void)snprintf(url, sizeof url, "sqlite:%s/log.db", directory);
    assert_int_equal(gs_store_open(url, &place.store, &problem), 0);
    for (uint8_t i = 0; i < 2; i++) {
        struct gs_buffer record = author_write(fixture, 1, "b", "[{'op':'increment','path':'/n','by':5}]", NULL);
        record.bytes[record.length - GS_SIGNATURE_SIZE] ^= i;
        assert_int_equal(place.store->methods->append(place.store, gs_slice_make(record.bytes, record.length), 1), 0);
        gs_buffer_close(&record);
    }
    const struct gs_cut cut = {.origin = fixture->authors[1].origin, .seq = 1, .found = true};
    assert_int_equal(
        gs_cut_log(&place, &cut, NULL, &fixture->config, NULL, NULL, NULL, &(struct gs_cut_report){0}, &problem), 0);
    assert_int_equal(gs_note_rows_visit(place.store, GS_NOTE_IMPORT, verify_endorsed, fixture, NULL), 1);
    place.store->methods->close(place.store);
    gs_store_remove_files(url);
    assert_int_equal(rmdir(directory), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_after_a_decision_it_is_written_at_once, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_found_event_is_left_to_its_region_for_a_while, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_region_that_is_gone_is_not_waited_for, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_so_it_is_when_nothing_is_left_of_its_life, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_writes_to_things_with_homes_are_listed_at_once, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_write_that_waits_for_rights_is_not_listed, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_rules_do_not_apply_to_imported_events, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_every_change_of_saved_records_is_detected, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_malformed_note_that_is_required_is_an_error, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_cut_endorses_a_last_signature_that_a_relay_has_corrupted, open_fixture,
                                        close_fixture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
