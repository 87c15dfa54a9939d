/* A region that receives more states than its cache holds: the memory limit, the flow control, and liveness. */
#include "node/core/cold/backpressure.h"
#include "node/core/replica.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>

enum { TEXT_BYTES = 60000, ROOM = 1024 * 1024, BATCHES = 200 };
enum { CACHE_MAX = ROOM + GS_BACKPRESSURE_BYTES + 2 * TEXT_BYTES };

struct region {
    struct core_fixture fixture;
    bool has_checkpoint; /* the core awaits the result of one */
    uint32_t credits;    /* all that it has granted */
};

static int fetch(void *context, const struct gs_core_load *load, struct gs_buffer *ret_state, bool *ret_is_rebuilt) {
    (void)context;
    (void)load;
    (void)ret_state;
    *ret_is_rebuilt = false;
    fail_msg("no batch changes an evicted state");
    return GS_ESTORE;
}

static int set_up(void **state) {
    struct region *region = calloc(1, sizeof *region);
    assert_non_null(region);
    core_open(&region->fixture, 0);
    region->fixture.config.fetch = fetch;
    core_restart(&region->fixture);
    core_link(&region->fixture, 0, NULL, 0);
    core_deliver(&region->fixture, 0, GS_BATCHES_LAST, NULL, 0);
    gs_core_set_room(region->fixture.core, ROOM, ROOM);
    *state = region;
    return 0;
}

static void observe(struct region *region) {
    const struct gs_update *update = &region->fixture.update;
    region->has_checkpoint = region->has_checkpoint || update->keep != NULL;
    for (uint32_t i = 0; i < update->send_count; i++) {
        const struct gs_buffer *bytes = &update->sends[i].message;
        struct gs_message message = {0};
        assert_int_equal(gs_message_decode(bytes->bytes, bytes->length, &message), 0);
        region->credits += message.kind == GS_MESSAGE_CREDIT ? message.credit : 0;
        gs_message_close(&message);
    }
}

/* Follows every step. The fixture's disk is too small for these logs, so the commits are only confirmed. */
static void confirm_commits(struct region *region) {
    struct core_fixture *fixture = &region->fixture;
    for (observe(region); fixture->pending.number != 0; observe(region)) {
        const struct gs_core_event stored = {.type = GS_CORE_STORED, .stored = {.commit = fixture->pending.number}};
        gs_buffer_close(&fixture->pending.records);
        fixture->pending = (struct gs_commit){0};
        core_step(fixture, stored);
    }
}

static void wait_for_deadline(struct region *region) {
    core_tick(&region->fixture, region->fixture.update.next_mono_ms - region->fixture.mono_ms);
    confirm_commits(region);
}

static void end_checkpoint(struct region *region, int error) {
    region->has_checkpoint = false;
    core_step(&region->fixture, (struct gs_core_event){.type = GS_CORE_KEPT, .kept = error});
    confirm_commits(region);
}

static const char *get_large_ops(void) {
    static char ops[TEXT_BYTES + 100];
    (void)snprintf(ops, sizeof ops, "[{'op':'set','path':'/text','value':'%0*d'}]", TEXT_BYTES, 0);
    return ops;
}

/* The author's next batch, which creates a large aggregate. */
static struct gs_buffer make_batch(struct core_fixture *fixture) {
    char id[24];
    (void)snprintf(id, sizeof id, "%u", (unsigned)fixture->authors[0].next_seq);
    gs_aggregate_free(fixture->replicas[0].state);
    fixture->replicas[0] = replica_new(0);
    return author_write(fixture, 0, id, get_large_ops(), NULL);
}

static void deliver(struct region *region, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        struct gs_buffer record = make_batch(&region->fixture);
        core_deliver(&region->fixture, 0, GS_BATCHES_MORE, &record, 1);
        gs_buffer_close(&record);
        confirm_commits(region);
    }
}

static uint64_t count_applied(const struct region *region) {
    return core_seq(&region->fixture, &region->fixture.authors[0].origin);
}

static void test_batches_wait_for_checkpoints(void **state) {
    struct region *region = *state;
    const uint64_t began_ms = region->fixture.mono_ms;
    deliver(region, BATCHES);
    assert_in_range(count_applied(region), GS_BACKPRESSURE_BYTES / TEXT_BYTES, CACHE_MAX / TEXT_BYTES);
    const uint32_t credits = region->credits;
    assert_in_range(credits, 1, count_applied(region) + GS_CREDIT_PARTS * GS_CORE_PULL_BYTES / TEXT_BYTES);
    while (count_applied(region) < BATCHES) {
        if (region->has_checkpoint) {
            end_checkpoint(region, 0);
        }
        wait_for_deadline(region);
        assert_in_range(core_stats(&region->fixture).aggregate_bytes, 0, CACHE_MAX);
        assert_in_range(region->fixture.mono_ms - began_ms, 0, GS_BACKPRESSURE_PATIENCE_MS - 1);
    }
    assert_true(region->credits > credits);
}

static void test_failing_checkpoints_only_slow_replication(void **state) {
    struct region *region = *state;
    const uint64_t began_ms = region->fixture.mono_ms;
    deliver(region, BATCHES);
    while (count_applied(region) < BATCHES) {
        if (region->has_checkpoint) {
            end_checkpoint(region, GS_ESTORE);
        }
        wait_for_deadline(region);
        assert_in_range(region->fixture.mono_ms - began_ms, 0, 3 * GS_BACKPRESSURE_PATIENCE_MS);
    }
}

static void test_suspended_checkpoints_delay_nothing(void **state) {
    struct region *region = *state;
    region->fixture.core->mode.waiting_for_peers = true;
    deliver(region, BATCHES);
    assert_int_equal(count_applied(region), BATCHES);
}

static void test_local_writes_delay_nothing(void **state) {
    struct region *region = *state;
    for (uint32_t i = 0; i < BATCHES; i++) {
        char id[24];
        int answered = 0;
        (void)snprintf(id, sizeof id, "local-%u", (unsigned)i);
        struct gs_command *command = core_write_new(1, &answered);
        core_write_set(command, 0, id, get_large_ops());
        core_ask(&region->fixture, command);
        confirm_commits(region);
        assert_int_equal(answered, 1);
        gs_command_free(command);
    }
    assert_true(core_stats(&region->fixture).aggregate_bytes > (uint64_t)2 * CACHE_MAX);
    deliver(region, GS_BACKPRESSURE_BYTES / TEXT_BYTES / 2);
    assert_int_equal(count_applied(region), GS_BACKPRESSURE_BYTES / TEXT_BYTES / 2);
}

static void test_a_full_queue_prefers_earlier_batches(void **state) {
    struct region *region = *state;
    struct gs_buffer records[] = {make_batch(&region->fixture), make_batch(&region->fixture)};
    deliver(region, GS_CORE_CAUSAL_ORIGIN_BYTES_MAX / TEXT_BYTES + 1);
    core_push(&region->fixture, 0, &records[1]);
    deliver(region, 1);
    core_push(&region->fixture, 0, &records[0]);
    assert_true(count_applied(region) >= 2);
    gs_buffer_close(&records[0]);
    gs_buffer_close(&records[1]);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_batches_wait_for_checkpoints, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_failing_checkpoints_only_slow_replication, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_suspended_checkpoints_delay_nothing, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_local_writes_delay_nothing, set_up, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_full_queue_prefers_earlier_batches, set_up, core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
