/* What makes a start short: states are kept, the more at once the more it would have to replay, and what can be done
 * while the node serves is done then. */
#include "gossip/snapshot.h"
#include "node/core/cold/scan.h"
#include "node/core/log/checkpoint.h"
#include "node/core/storage.h"
#include "node/model/retention.h"
#include "node/store/index/state_row.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>
#include <string.h>

enum { AGGREGATES = 1200 };

static int open_with_many(void **state) {
    static char ids[AGGREGATES][8]; /* borrowed */
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    core_open(fixture, 0);
    assert_int_equal(core_start(fixture), 0);
    int answered = 0;
    struct gs_command *command = core_write_new(AGGREGATES, &answered);
    for (uint32_t i = 0; i < AGGREGATES; i++) {
        (void)snprintf(ids[i], sizeof ids[i], "a%u", i);
        core_write_set(command, i, ids[i], "[{'op':'increment','path':'/n','by':1}]");
    }
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    assert_int_equal(command->error, 0);
    gs_command_free(command);
    *state = fixture;
    return 0;
}

static int close_fixture(void **state) {
    core_close(*state);
    free(*state);
    return 0;
}

/* How many states the next keep has. */
static uint32_t kept(struct core_fixture *fixture) {
    core_tick(fixture, GS_KEEP_INTERVAL_MS);
    uint32_t count = fixture->update.keep != NULL ? fixture->update.keep->count : 0;
    if (count > 0) {
        core_keep(fixture);
    }
    return count;
}

static void test_what_is_old_is_kept_by_and_by(void **state) {
    struct core_fixture *fixture = *state;
    fixture->core->config.keep.behind_ms = 1;
    assert_int_equal(kept(fixture), GS_KEEP_STATES);
    assert_int_equal(kept(fixture), GS_KEEP_STATES);
}

/* The oldest is behind by all changes but its own, which is nearly twice as much as it may be. */
static void test_a_long_replay_is_shortened(void **state) {
    struct core_fixture *fixture = *state;
    fixture->core->config.keep.behind_events = AGGREGATES / 2;
    assert_in_range(kept(fixture), 2 * GS_KEEP_STATES - 1, 2 * GS_KEEP_STATES);
}

static void test_a_keep_is_bounded(void **state) {
    struct core_fixture *fixture = *state;
    fixture->core->config.keep.behind_events = 1;
    assert_int_equal(kept(fixture), GS_KEEP_STATES_MAX);
    assert_in_range(kept(fixture), 1, AGGREGATES - GS_KEEP_STATES_MAX);
}

/* The fixture's changes fall into one second, which is heavy traffic for this policy. */
static void test_heavy_traffic_defers_checkpoints_until_it_ends(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_core *core = fixture->core;
    core->config.keep.behind_events = AGGREGATES / 2;
    core->config.keep.busy_events = (uint64_t)2 * AGGREGATES;
    core_tick(fixture, 1000);
    assert_null(fixture->update.keep);
    assert_int_equal(gs_keep_slack(core), 2 * AGGREGATES);
    core_tick(fixture, 1000);
    assert_int_equal(gs_keep_slack(core), 0);
    assert_non_null(fixture->update.keep);
}

/* The changes are in the order a0, a1, a2, and the names in the order a0, a1, a10, a100. */
static void test_states_with_neighboring_names_share_a_checkpoint(void **state) {
    struct core_fixture *fixture = *state;
    fixture->core->config.keep.behind_ms = 1;
    core_tick(fixture, GS_KEEP_INTERVAL_MS);
    const struct gs_keep *keep = fixture->update.keep;
    assert_non_null(keep);
    assert_true(gs_slice_is(keep->states[0].id, "a0"));
    assert_true(gs_slice_is(keep->states[2].id, "a10"));
    for (uint32_t i = 1; i < GS_ORDER_BLOCK / 4; i++) {
        assert_true(gs_slice_compare(keep->states[i - 1].id, keep->states[i].id) < 0);
    }
    assert_true(keep->low < keep->position); /* older changes of other aggregates remain */
    uint32_t total = keep->count;
    core_keep(fixture);
    for (uint32_t count = kept(fixture); count > 0; count = kept(fixture)) {
        total += count;
    }
    assert_in_range(total, AGGREGATES, AGGREGATES + 1); /* each once, and the region's own record */
    assert_null(fixture->core->keep->behind_oldest);
}

static void test_replayed_leaves_follow_a_start(void **state) {
    struct core_fixture *fixture = *state;
    core_restart(fixture);
    uint64_t left = fixture->core->digest->dirty_count;
    assert_in_range(left, AGGREGATES, AGGREGATES + 1);
    for (int i = 0; i < 2; i++) {
        assert_in_range(fixture->update.next_mono_ms, fixture->mono_ms, fixture->mono_ms + 5);
        core_tick(fixture, 5);
        assert_true(fixture->core->digest->dirty_count < left);
        left = fixture->core->digest->dirty_count;
    }
    assert_int_equal(left, 0);
    assert_false(fixture->core->digest->hurries);
}

static int try_restart(struct core_fixture *fixture) {
    gs_update_clear(&fixture->update);
    gs_core_free(fixture->core);
    assert_int_equal(gs_core_new(&fixture->config, &fixture->core), 0);
    return core_start(fixture);
}

static void test_a_start_detects_missing_and_outdated_states(void **state) {
    struct core_fixture *fixture = *state;
    fixture->core->config.keep.behind_ms = 1;
    while (kept(fixture) > 0) {
    }
    core_write(fixture, "a7", "[{'op':'increment','path':'/n','by':1}]");
    assert_int_equal(kept(fixture), 1);
    struct gs_keep *keeps[] = {fixture->keeps[0], fixture->keeps[fixture->keep_count - 1]};
    for (int i = 0; i < 2; i++) {
        keeps[i]->count--;
        assert_int_equal(try_restart(fixture), GS_ECORRUPT);
        keeps[i]->count++;
        assert_int_equal(try_restart(fixture), 0);
    }
}

static void test_a_failed_checkpoint_is_not_taken_for_damage(void **state) {
    struct core_fixture *fixture = *state;
    fixture->core->config.keep.behind_events = fixture->core->config.keep.busy_events = 1;
    core_tick(fixture, GS_KEEP_INTERVAL_MS);
    assert_int_equal(fixture->update.keep->count, GS_KEEP_STATES_MAX);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_KEPT, .kept = GS_ESTORE});
    fixture->core->config.keep.behind_events = AGGREGATES;
    fixture->mono_ms += 1000;
    assert_int_equal(kept(fixture), GS_KEEP_STATES); /* only some of the states that failed */
    assert_int_equal(try_restart(fixture), 0);
}

/* Changes an aggregate until a checkpoint takes it ahead of its turn, and returns that checkpoint's `low`. */
static uint64_t low_after_busy(struct core_fixture *fixture, const char *id) {
    fixture->mono_ms += 2000;
    fixture->core->keep->next_mono_ms = fixture->mono_ms + 1;
    for (int i = 0; i < 20; i++) {
        core_write(fixture, id, "[{'op':'increment','path':'/n','by':1}]");
    }
    core_tick(fixture, 1);
    assert_non_null(fixture->update.keep);
    assert_int_equal(fixture->update.keep->count, 1);
    return fixture->update.keep->low;
}

static void test_a_failed_checkpoint_does_not_hide_older_changes(void **state) {
    struct core_fixture *fixture = *state;
    fixture->core->config.keep.spacing = 20;
    fixture->core->config.keep.behind_ms = UINT32_MAX;
    const uint64_t low = low_after_busy(fixture, "x");
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_KEPT, .kept = GS_ESTORE});
    const uint64_t next_low = low_after_busy(fixture, "y");
    core_keep(fixture);
    const size_t count = fixture->core->cells.listed.count;
    assert_int_equal(try_restart(fixture), 0);
    assert_int_equal(fixture->core->cells.listed.count, count);
    assert_int_equal(next_low, low);
}

enum { LARGE_COUNT = 80, LARGE_BYTES = 8000 };

static void write_large_states(struct core_fixture *fixture) {
    static char ids[LARGE_COUNT][8];
    static char ops[LARGE_BYTES + 64];
    int answered = 0;
    struct gs_command *command = core_write_new(LARGE_COUNT, &answered);
    (void)snprintf(ops, sizeof ops, "[{'op':'set','path':'/text','value':'%0*d'}]", LARGE_BYTES, 0);
    for (uint32_t i = 0; i < LARGE_COUNT; i++) {
        (void)snprintf(ids[i], sizeof ids[i], "a%u", i);
        core_write_set(command, i, ids[i], ops);
    }
    fixture->core->keep->next_mono_ms = fixture->mono_ms + 1;
    core_ask(fixture, command);
    core_settle(fixture);
    gs_command_free(command);
}

/* Returns the pause after a checkpoint at `mono_ms`, under traffic of `rate` changes per second. */
static uint64_t pause_at(struct core_fixture *fixture, uint64_t mono_ms, uint64_t rate) {
    struct gs_keeping *keep = fixture->core->keep;
    keep->window_mono_ms = mono_ms;
    keep->rate = rate;
    core_tick(fixture, mono_ms - fixture->mono_ms);
    assert_non_null(fixture->update.keep);
    const uint64_t pause = keep->next_mono_ms - mono_ms;
    core_keep(fixture);
    return pause;
}

static void test_full_checkpoints_speed_up_with_their_lag(void **state) {
    struct core_fixture *fixture = *state;
    fixture->core->config.keep.behind_ms = 1;
    fixture->core->config.keep.behind_events = 1;
    assert_int_equal(kept(fixture) + kept(fixture), AGGREGATES); /* the small states */
    fixture->core->config.keep.behind_events = GS_KEEP_BEHIND_EVENTS;
    fixture->core->config.keep.behind_ms = 10000;
    write_large_states(fixture);
    const uint64_t written = fixture->mono_ms;
    assert_int_equal(pause_at(fixture, written + 10100, 2000), GS_KEEP_INTERVAL_MS);
    assert_int_equal(pause_at(fixture, written + 10200, 0), GS_KEEP_INTERVAL_MS / 10); /* No request is delayed. */
    assert_int_equal(pause_at(fixture, written + 14100, 2000), GS_KEEP_INTERVAL_MS / 5);
    assert_int_equal(pause_at(fixture, written + 20100, 2000), GS_KEEP_INTERVAL_MS / 10);
}

static void test_states_with_many_events_are_bounded_by_bytes(void **state) {
    struct core_fixture *fixture = *state;
    fixture->core->config.keep.spacing = 2;
    write_large_states(fixture);
    uint32_t total = 0;
    for (uint32_t count = kept(fixture); count > 0; count = kept(fixture)) {
        assert_in_range(count, 1, GS_KEEP_BYTES_MAX / LARGE_BYTES + 1);
        total += count;
    }
    assert_int_equal(total, LARGE_COUNT);
}

static void test_an_attested_checkpoint_waits_for_the_digest(void **state) {
    struct core_fixture *fixture = *state;
    core_restart(fixture);
    struct gs_core *core = fixture->core;
    core->config.attest_keeps = true;
    core->config.keep.behind_events = 1;
    assert_int_equal(gs_keep_consider(core, &fixture->update), 0);
    assert_null(fixture->update.keep);
    assert_in_range(core->digest->dirty_count, AGGREGATES, AGGREGATES + 1);
    assert_true(gs_keep_deadline(core) > fixture->mono_ms);
    for (int i = 0; i < 100 && fixture->update.keep == NULL; i++) {
        core_tick(fixture, 2);
    }
    core_keep(fixture);
    assert_int_equal(try_restart(fixture), 0);
    assert_true(fixture->core->base->attested);
}

static void send_snapshot_message(struct core_fixture *fixture, enum gs_snapshot_op op) {
    struct gs_buffer body = {0};
    struct gs_buffer message = {0};
    gs_snapshot_write(&(struct gs_snapshot){.op = op, .session = 7}, &body);
    gs_message_write_snapshot(gs_slice_make(body.bytes, body.length), &message);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_MESSAGE,
                                              .peer = {.peer = 1, .message = {message.bytes, message.length}}});
    gs_buffer_close(&body);
    gs_buffer_close(&message);
}

/* Changes the aggregate. Returns true if its next checkpoint replaces the row of the previous one. */
static bool replaces_row(struct core_fixture *fixture, const char *id) {
    core_write(fixture, id, "[{'op':'increment','path':'/n','by':1}]");
    assert_int_not_equal(kept(fixture), 0);
    const struct gs_keep *keep = fixture->keeps[fixture->keep_count - 1];
    const struct gs_keep_state *written = keep->states;
    while (!gs_slice_is(written->id, id)) {
        assert_true(++written < keep->states + keep->count);
    }
    const uint64_t stored[GS_STATE_ROW_VERSIONS] = {written->version - 1};
    return gs_state_row_replaces(&(struct gs_base){0}, written, stored) != 0;
}

static void test_states_from_before_a_snapshot_stay_stored(void **state) {
    struct core_fixture *fixture = *state;
    fixture->core->config.keep.behind_ms = 1;
    (void)replaces_row(fixture, "b");
    (void)replaces_row(fixture, "a");
    assert_true(replaces_row(fixture, "a"));
    send_snapshot_message(fixture, GS_SNAPSHOT_ASK);
    assert_false(replaces_row(fixture, "a"));
    assert_true(replaces_row(fixture, "a"));
    send_snapshot_message(fixture, GS_SNAPSHOT_END);
    assert_true(replaces_row(fixture, "b"));
}

/* The author's dependency history fills each checkpoint with about 70 KB. */
static void test_large_checkpoints_are_rarer(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_record record;
    struct gs_batch_head head;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    const gs_origin self = gs_core_origin(fixture->core);
    struct gs_head seen = *gs_vector_find(gs_core_stored(fixture->core), &self);
    struct gs_buffer bytes = author_write(fixture, 0, "c", "[{'op':'increment','path':'/n','by':1}]", &seen);
    core_push(fixture, 0, &bytes);
    core_settle(fixture);
    assert_int_equal(gs_record_parse(gs_slice_make(bytes.bytes, bytes.length), &record), 0);
    assert_int_equal(gs_batch_parse_head(record.batch.bytes, record.batch.length, &head), 0);
    struct gs_origin_state *author = gs_registry_find(fixture->core, &fixture->authors[0].origin);
    for (head.first_seq = UINT64_C(1) << 32; author->witness.count < WITNESS_MAX; head.first_seq += UINT64_C(1) << 32) {
        gs_witness_note(fixture->core, author, &head);
    }
    fixture->core->config.keep.behind_ms = 1;
    (void)replaces_row(fixture, "a");
    (void)replaces_row(fixture, "a");
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    for (int interval = 1; interval < 7; interval++) {
        assert_int_equal(kept(fixture), 0);
    }
    assert_int_equal(kept(fixture), 1);
    gs_buffer_close(&bytes);
}

static void test_states_that_are_nearly_due_share_a_checkpoint(void **state) {
    struct core_fixture *fixture = *state;
    core_tick(fixture, GS_KEEP_BEHIND_MS);
    core_keep(fixture);
    while (kept(fixture) > 0) {
    }
    static const char *const ids[] = {"a1", "a5", "a9"};
    for (int i = 0; i < 3; i++) {
        core_write(fixture, ids[i], "[{'op':'increment','path':'/n','by':1}]");
        core_tick(fixture, 1500);
    }
    core_tick(fixture, GS_KEEP_BEHIND_MS - (3 * 1500) - 1);
    assert_null(fixture->update.keep);
    assert_int_equal(kept(fixture), 2);
}

enum { ACTIVE = 500, ROUNDS = 9 };

/* Stores all earlier changes, and then changes `aggregates` aggregates in turn, ACTIVE * `rounds` times in all. */
static void play(struct core_fixture *fixture, uint32_t aggregates, uint32_t rounds, const char *ops) {
    static char ids[ACTIVE][12];
    gs_keep_flush(fixture->core);
    while (fixture->core->keep->behind_oldest != NULL) { /* the fixture has no room for so many checkpoints */
        core_tick(fixture, GS_KEEP_INTERVAL_MS);
        assert_non_null(fixture->update.keep);
        core_step(fixture, (struct gs_core_event){.type = GS_CORE_KEPT});
    }
    for (uint32_t round = 0; round < rounds; round++) {
        int answered = 0;
        struct gs_command *command = core_write_new(ACTIVE, &answered);
        for (uint32_t i = 0; i < ACTIVE; i++) {
            (void)snprintf(ids[i], sizeof ids[i], "a%u", (round * ACTIVE + i) % aggregates);
            core_write_set(command, i, ids[i], ops);
        }
        core_ask(fixture, command);
        core_settle(fixture);
        assert_int_equal(command->error, 0);
        gs_command_free(command);
    }
}

/* Returns after how many times GS_KEEP_BEHIND_MS the core stores the changes, and lets it do so. */
static uint64_t intervals_until_stored(struct core_fixture *fixture) {
    const uint64_t wait_ms = gs_keep_deadline(fixture->core) - fixture->mono_ms;
    core_tick(fixture, wait_ms - 1);
    assert_null(fixture->update.keep);
    assert_int_not_equal(kept(fixture), 0);
    return (wait_ms + GS_KEEP_BEHIND_MS / 2) / GS_KEEP_BEHIND_MS;
}

#define INCREMENT "[{'op':'increment','path':'/n','by':1}]"

static void test_only_repeated_small_changes_wait_longer(void **state) {
    struct core_fixture *fixture = *state;
    char large[2100];
    (void)snprintf(large, sizeof large, "[{'op':'set','path':'/text','value':'%02000d'}]", 0);
    play(fixture, ACTIVE, ROUNDS, INCREMENT);
    assert_int_equal(intervals_until_stored(fixture), GS_KEEP_STRETCH_MAX);
    play(fixture, ACTIVE, 3, INCREMENT);
    assert_int_equal(intervals_until_stored(fixture), 1);
    play(fixture, ACTIVE * ROUNDS, ROUNDS, INCREMENT);
    assert_int_equal(intervals_until_stored(fixture), 1);
    play(fixture, ACTIVE, ROUNDS, large);
    assert_int_equal(intervals_until_stored(fixture), 1);
}

static void test_repairs_and_short_retention_do_not_wait_longer(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_core *core = fixture->core;
    struct gs_retention retention;
    play(fixture, ACTIVE, ROUNDS, INCREMENT);
    const struct gs_cell *first = core->keep->behind_oldest;
    const struct gs_retention *configured = core->config.retention;
    core->config.retention = &retention;
    assert_int_equal(gs_retention_parse("combat=30d", &retention, NULL), 0);
    assert_int_equal(gs_keep_stretch(core, first), GS_KEEP_STRETCH_MAX);
    assert_int_equal(gs_retention_parse("30d,combat=1m", &retention, NULL), 0);
    assert_int_equal(gs_keep_stretch(core, first), 1);
    core->config.retention = configured;
    gs_keep_touch_repaired(core, core->keep->behind_newest);
    assert_int_equal(intervals_until_stored(fixture), 1);
}

/* The verifier of a start can take the state that a checkpoint has just replaced for damage. */
static void test_an_erasure_is_reported_soon_after_a_repair(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write *write = core_write_set(command, 0, "a0", "[]");
    const struct gs_write_change change = {.aggregate_type = write->changes[0].aggregate_type,
                                           .aggregate_id = write->changes[0].aggregate_id,
                                           .kind = GS_WRITE_ERASE};
    write->changes = &change;
    write->internal = true;
    core_ask(fixture, command);
    struct gs_keep *keep = fixture->update.keep; /* the erasure's own, which is still being written */
    fixture->update.keep = NULL;
    core_settle(fixture);
    assert_int_equal(command->error, 0);
    fixture->update.keep = keep;
    assert_true(gs_scan_repair(fixture->core, change.aggregate_type, change.aggregate_id));
    core_keep(fixture);
    assert_int_equal(fixture->update.erased_kept_count, 0);
    assert_true(kept(fixture) > 0);
    assert_int_equal(fixture->update.erased_kept_count, 1);
    gs_command_free(command);
}

static void test_standbys_keep_the_bound_on_replayed_changes(void **state) {
    struct core_fixture *fixture = *state;
    play(fixture, ACTIVE, ROUNDS, INCREMENT);
    fixture->core->config.keep.behind_events = fixture->core->config.keep.busy_events = ACTIVE * ROUNDS / 2;
    assert_int_equal(kept(fixture), 0);
    fixture->core->config.has_standbys = true;
    assert_int_not_equal(kept(fixture), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_is_old_is_kept_by_and_by, open_with_many, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_long_replay_is_shortened, open_with_many, close_fixture),
        cmocka_unit_test_setup_teardown(test_full_checkpoints_speed_up_with_their_lag, open_with_many, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_failed_checkpoint_does_not_hide_older_changes, open_with_many,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_states_that_are_nearly_due_share_a_checkpoint, open_with_many,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_keep_is_bounded, open_with_many, close_fixture),
        cmocka_unit_test_setup_teardown(test_heavy_traffic_defers_checkpoints_until_it_ends, open_with_many,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_states_with_neighboring_names_share_a_checkpoint, open_with_many,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_replayed_leaves_follow_a_start, open_with_many, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_start_detects_missing_and_outdated_states, open_with_many,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_failed_checkpoint_is_not_taken_for_damage, open_with_many,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_states_with_many_events_are_bounded_by_bytes, open_with_many,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_an_attested_checkpoint_waits_for_the_digest, open_with_many,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_states_from_before_a_snapshot_stay_stored, core_setup_one_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_large_checkpoints_are_rarer, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_only_repeated_small_changes_wait_longer, open_with_many, close_fixture),
        cmocka_unit_test_setup_teardown(test_repairs_and_short_retention_do_not_wait_longer, open_with_many,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_an_erasure_is_reported_soon_after_a_repair, open_with_many, close_fixture),
        cmocka_unit_test_setup_teardown(test_standbys_keep_the_bound_on_replayed_changes, open_with_many,
                                        close_fixture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
