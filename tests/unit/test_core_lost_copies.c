/* Two cores exchange a list of lost writes. Each is linked to the other as to the first author. */
#include "tests/unit/core_fixture.h"

#include "node/core/forks/cut.h"
#include "node/core/forks/fork_import.h"
#include "node/core/log/base.h"
#include "node/core/lost/lost_copies.h"
#include "node/core/lost/repeat.h"
#include "node/core/peers/forms.h"
#include "node/core/snapshot/giving.h"
#include "node/core/state/idempotency.h"
#include "node/core/storage.h"

#include <sodium.h>

enum { EVENTS = 40, TEXT_BYTES = 30000 /* the list needs two messages */, OFFER_MS = 5000, PATIENCE_MS = 15000 };

struct pair {
    struct core_fixture returned, other;
    struct gs_buffer *list; /* the note of `returned` */
};

static void restart(struct core_fixture *fixture) {
    core_restart(fixture);
    core_link(fixture, 0, NULL, 0);
    core_settle(fixture);
}

static void open_core(struct core_fixture *fixture) {
    core_open(fixture, 0);
    assert_int_equal(core_start(fixture), 0);
    core_link(fixture, 0, NULL, 0);
    core_declare(fixture, 0, GS_FORM_OLDEST_PEER);
    core_settle(fixture);
}

/* The note has the format in which release 0.5 stores a list. */
static int open_pair(void **state) {
    static char ops[TEXT_BYTES + 64];
    struct pair *pair = calloc(1, sizeof *pair);
    assert_non_null(pair);
    open_core(&pair->returned);
    open_core(&pair->other);
    struct gs_core_note *note = &pair->returned.notes[CORE_NOTES_MAX - 1];
    gs_cut_note_name(&(struct gs_cut){.found = true, .is_suspension = true}, true, &(struct gs_cut_series){0},
                     note->name);
    gs_write_array(&note->bytes, 3);
    gs_write_uint(&note->bytes, 2);
    gs_write_array(&note->bytes, EVENTS);
    for (int i = 0; i < EVENTS; i++) {
        (void)snprintf(ops, sizeof ops, "[{'op':'set','path':'/text','value':'%0*d'}]", TEXT_BYTES, i);
        struct gs_arena arena = {0};
        struct gs_buffer record = {0};
        struct gs_event_change change;
        struct gs_event event = author_event(&pair->returned, 1, "a", ops, &change, &arena);
        event.idempotency = (struct gs_idempotency){.present = true, .key = {(uint8_t)i}};
        test_author_seal(&pair->returned.authors[1], &event, 1, NULL, 0, &record);
        gs_arena_close(&arena);
        gs_buffer_append(&note->bytes, record.bytes, record.length);
        gs_buffer_close(&record);
    }
    gs_write_array(&note->bytes, 0);
    pair->list = &note->bytes;
    restart(&pair->returned);
    *state = pair;
    return 0;
}

static int close_pair(void **state) {
    struct pair *pair = *state;
    core_close(&pair->returned);
    core_close(&pair->other);
    free(pair);
    return 0;
}

/* Delivers the last step's message about lost writes, if there is one. */
static bool deliver(const struct core_fixture *from, struct core_fixture *to) {
    for (uint32_t i = 0; i < from->update.send_count; i++) {
        const struct gs_buffer *bytes = &from->update.sends[i].message;
        struct gs_message message = {0};
        const bool is_lost =
            gs_message_decode(bytes->bytes, bytes->length, &message) == 0 && message.kind == GS_MESSAGE_LOST;
        gs_message_close(&message);
        if (is_lost) {
            core_step(
                to, (struct gs_core_event){.type = GS_CORE_MESSAGE,
                                           .peer = {.peer = 1, .message = gs_slice_make(bytes->bytes, bytes->length)}});
            return true;
        }
    }
    return false;
}

/* Lets `from` make an offer, and returns the number of messages of the whole exchange. */
static int exchange(struct core_fixture *from, struct core_fixture *to) {
    int count = 0;
    core_tell(from, 0, GS_VECTOR_TELL, NULL, 0);
    core_tick(from, OFFER_MS);
    while (count % 2 == 0 ? deliver(from, to) : deliver(to, from)) {
        count++;
    }
    return count;
}

static void dismiss(struct core_fixture *fixture, uint64_t last_seq) {
    char origin[2 * GS_ORIGIN_SIZE + 1];
    sodium_bin2hex(origin, sizeof origin, fixture->authors[1].origin.bytes, GS_ORIGIN_SIZE);
    gs_lost_copies_dismiss(fixture->core, gs_slice_make(origin, sizeof origin - 1), last_seq);
    core_tick(fixture, 0);
}

static bool stores_copy(const struct core_fixture *fixture) {
    bool has = false;
    for (uint32_t i = 0; i < CORE_NOTES_MAX; i++) {
        has = has || strncmp(fixture->notes[i].name, GS_NOTE_LOST_COPY, strlen(GS_NOTE_LOST_COPY)) == 0;
    }
    return has;
}

static void test_a_copy_is_fetched_once_and_is_only_listed(void **state) {
    struct pair *pair = *state;
    assert_int_equal(exchange(&pair->returned, &pair->other), 5);
    restart(&pair->other);
    assert_int_equal(exchange(&pair->returned, &pair->other), 1);
    assert_int_equal(exchange(&pair->other, &pair->returned), 1);
    assert_int_equal(gs_import_listed_count(pair->other.core), EVENTS);
    assert_int_equal(gs_import_listed_count(pair->returned.core), EVENTS);
    assert_int_equal(core_stats(&pair->other).import_refused, 0);
    assert_int_equal(core_stats(&pair->other).import_waiting, 0);
    assert_shows(&pair->other, "a", "");
}

static void test_a_dismissal_spreads_and_outlasts_an_outdated_list(void **state) {
    struct pair *pair = *state;
    exchange(&pair->returned, &pair->other);
    dismiss(&pair->other, 3);
    exchange(&pair->other, &pair->returned);
    assert_int_equal(core_stats(&pair->returned).import_refused, EVENTS - 3);
    dismiss(&pair->other, UINT64_MAX);
    restart(&pair->other);
    exchange(&pair->returned, &pair->other);
    assert_int_equal(gs_import_listed_count(pair->other.core), 0);
    assert_false(stores_copy(&pair->other));
    exchange(&pair->other, &pair->returned);
    assert_int_equal(gs_import_listed_count(pair->returned.core), 0);
    assert_int_equal(pair->list->length, 0);
}

static void settle(struct core_fixture *fixture, uint32_t index) {
    const struct gs_import_item *item = &fixture->core->import->items[index];
    gs_lost_copies_settle(fixture->core, &(struct gs_lost_place){index, {.origin = item->origin, .seq = item->seq}});
}

static void test_a_settled_event_spreads(void **state) {
    struct pair *pair = *state;
    exchange(&pair->returned, &pair->other);
    restart(&pair->other);
    settle(&pair->other, 9);
    exchange(&pair->other, &pair->returned);
    assert_int_equal(gs_import_listed_count(pair->returned.core), EVENTS - 1);
    assert_true(pair->returned.core->import->items[9].done);
}

static size_t size_of(const struct core_fixture *fixture, const char *prefix) {
    size_t size = 0;
    for (uint32_t i = 0; i < CORE_NOTES_MAX; i++) {
        size += strncmp(fixture->notes[i].name, prefix, strlen(prefix)) == 0 ? fixture->notes[i].bytes.length : 0;
    }
    return size;
}

static void test_saving_settled_events_does_not_write_their_records_again(void **state) {
    struct pair *pair = *state;
    const size_t stored = pair->list->length;
    for (uint32_t i = 0; i < EVENTS - 1; i++) {
        settle(&pair->returned, i);
        gs_lost_copies_save(pair->returned.core);
        core_tick(&pair->returned, 0);
        assert_int_equal(pair->list->length, stored); /* it would grow by the marks */
        assert_in_range(size_of(&pair->returned, GS_NOTE_LOST_MARKS), 1, 64);
    }
    restart(&pair->returned);
    assert_int_equal(gs_import_listed_count(pair->returned.core), 1);
    settle(&pair->returned, EVENTS - 1);
    core_tick(&pair->returned, OFFER_MS);
    restart(&pair->returned);
    assert_int_equal(size_of(&pair->returned, GS_NOTE_IMPORT) + size_of(&pair->returned, GS_NOTE_LOST_MARKS), 0);
}

static void test_a_list_of_settled_events_becomes_a_dismissal(void **state) {
    struct pair *pair = *state;
    exchange(&pair->returned, &pair->other);
    for (uint32_t i = 3; i < EVENTS; i++) {
        settle(&pair->other, i);
    }
    dismiss(&pair->other, 3);
    restart(&pair->other);
    assert_false(stores_copy(&pair->other));
    exchange(&pair->other, &pair->returned);
    assert_int_equal(gs_import_listed_count(pair->returned.core), 0);
}

static bool doubts_snapshot(struct gs_core *core, uint64_t base_ms, uint64_t key_count) {
    struct gs_arena arena = {0};
    struct gs_repeat *repeat = NULL;
    gs_base_restore(core, &(struct gs_vector){0}, 0, gs_hlc_from_ms(base_ms));
    gs_idempotency_continue_after(core, key_count);
    assert_int_equal(gs_repeat_plan(core, 0, &arena, &repeat), 0);
    const bool doubts = repeat->doubt != NULL && strstr(repeat->doubt, "snapshot") != NULL;
    gs_arena_close(&arena);
    return doubts;
}

static void test_a_later_snapshot_may_lack_the_key_of_a_retry(void **state) {
    struct gs_core *core = ((struct pair *)*state)->returned.core;
    assert_true(doubts_snapshot(core, core->now_ms + 1000, GS_GIVING_KEYS_MAX));
    assert_false(doubts_snapshot(core, core->now_ms + 1000, GS_GIVING_KEYS_MAX - 1));
    assert_false(doubts_snapshot(core, core->now_ms - 3600000, GS_GIVING_KEYS_MAX));
}

static void test_a_region_that_makes_the_list_again_drops_its_copy(void **state) {
    struct pair *pair = *state;
    exchange(&pair->returned, &pair->other);
    assert_true(stores_copy(&pair->other));
    struct gs_core_note *note = &pair->other.notes[CORE_NOTES_MAX - 1];
    memcpy(note->name, pair->returned.notes[CORE_NOTES_MAX - 1].name, sizeof note->name);
    gs_buffer_append(&note->bytes, pair->list->bytes, pair->list->length);
    restart(&pair->other);
    exchange(&pair->other, &pair->returned);
    assert_false(stores_copy(&pair->other));
    assert_int_equal(gs_import_listed_count(pair->other.core), EVENTS);
    assert_int_equal(gs_import_listed_count(pair->returned.core), EVENTS);
}

static void test_a_list_with_a_wrong_signature_is_rejected(void **state) {
    struct pair *pair = *state;
    pair->returned.core->import->notes[0].records[0].bytes[TEXT_BYTES / 2] ^= 1;
    assert_int_equal(exchange(&pair->returned, &pair->other), 5);
    assert_int_equal(gs_import_listed_count(pair->other.core), 0);
    assert_int_equal(exchange(&pair->returned, &pair->other), 1);
    core_tell(&pair->other, 0, GS_VECTOR_TELL, NULL, 0);
    pair->other.mono_ms += PATIENCE_MS;
    assert_int_equal(exchange(&pair->returned, &pair->other), 5);
}

static void test_a_damaged_copy_is_fetched_again(void **state) {
    struct pair *pair = *state;
    exchange(&pair->returned, &pair->other);
    for (struct gs_core_note *note = pair->other.notes; note < pair->other.notes + CORE_NOTES_MAX; note++) {
        if (strncmp(note->name, GS_NOTE_LOST_COPY, strlen(GS_NOTE_LOST_COPY)) == 0) {
            note->bytes.length /= 2;
        }
    }
    restart(&pair->other);
    assert_false(stores_copy(&pair->other));
    assert_int_equal(exchange(&pair->returned, &pair->other), 5);
    assert_int_equal(gs_import_listed_count(pair->other.core), EVENTS);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_copy_is_fetched_once_and_is_only_listed, open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_a_dismissal_spreads_and_outlasts_an_outdated_list, open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_a_settled_event_spreads, open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_saving_settled_events_does_not_write_their_records_again, open_pair,
                                        close_pair),
        cmocka_unit_test_setup_teardown(test_a_list_of_settled_events_becomes_a_dismissal, open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_a_later_snapshot_may_lack_the_key_of_a_retry, open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_a_region_that_makes_the_list_again_drops_its_copy, open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_a_list_with_a_wrong_signature_is_rejected, open_pair, close_pair),
        cmocka_unit_test_setup_teardown(test_a_damaged_copy_is_fetched_again, open_pair, close_pair),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
