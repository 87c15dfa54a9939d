/* A region that has loaded a snapshot replays every retry (node/core/snapshot/keys.h). Memory holds few keys. The
 * others are in the node's buffer `requests`, which this test presents as files. */
#include "node/core/replica.h"
#include "node/core/state/idempotency.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/sessions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { NODES = 3, RECEIVER = 2, BATCHES = 40, ITEMS = 80, FILE_ENTRIES = 400, PATIENCE_MS = 120000 };
enum fault { NONE, UNREADABLE_FILE, SENDER_RESTARTS };

static struct sim_world *world;
static struct gs_key_files files[NODES];
static enum fault fault;
static struct sim_node *faulty; /* the first sender that has reached its third file */
static uint32_t files_read;

static int find_nothing(void *context, const struct gs_idempotency *key, uint64_t since_mono_ms, bool may_block,
                        struct gs_arena *arena, const struct gs_idempotency_entry **ret_entry) {
    (void)context, (void)key, (void)since_mono_ms, (void)may_block, (void)arena;
    *ret_entry = NULL;
    return 0;
}

/* The checkpoint has none of the stored keys, as if they were beyond its limit. */
static uint32_t read_none(void *context, uint32_t count, struct gs_buffer *out) {
    (void)context, (void)count, (void)out;
    return 0;
}

/* A file's number is the offset of its end. */
static int read_next(void *context, struct gs_key_file *file, struct gs_buffer *out) {
    struct sim_node *node = context;
    struct gs_arena arena = {0};
    struct gs_reader reader;
    if (file->number == node->requests.length) {
        return GS_ENOTFOUND;
    }
    const uint8_t *start = node->requests.bytes + file->number;
    gs_reader_init(&reader, start, node->requests.length - file->number);
    reader.nodes_left = UINT32_MAX;
    for (int i = 0; i < FILE_ENTRIES && reader.at < reader.end; i++) {
        file->newest_ms = gs_hlc_ms(gs_idempotency_read(&reader, &arena)->clock);
    }
    gs_arena_close(&arena);
    gs_buffer_append(out, start, (size_t)(reader.at - start));
    file->number += (uint64_t)(reader.at - start);
    faulty = ++files_read == 3 ? node : faulty;
    return fault == UNREADABLE_FILE && node == faulty ? GS_EIO : 0;
}

/* Returns the number of items that were replayed. */
static uint32_t send_batch(uint32_t node, uint8_t number) {
    static const struct gs_slice type = {(const uint8_t *)SIM_THING, sizeof SIM_THING - 1};
    static const struct gs_slice one = {(const uint8_t *)"\x01", 1};
    const struct gs_op op = {.kind = GS_OP_SET, .path = {1, &type}, .value = one};
    const struct gs_write_change change = {.aggregate_type = type, .aggregate_id = type, .ops = &op, .op_count = 1};
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_write writes[ITEMS];
    uint32_t replayed = 0;
    for (uint32_t i = 0; i < ITEMS; i++) {
        writes[i] = (struct gs_write){.event_type = type,
                                      .idempotency = {.present = true, .key = {number}, .item = i},
                                      .change_count = 1,
                                      .changes = &change};
    }
    command->request.write.writes = writes;
    command->request.write.count = ITEMS;
    if (node == RECEIVER) {
        sim_requests_recall(&world->nodes[node], command);
    }
    sim_session_submit(world, node, command);
    for (int ms = 0; command->owner != NULL && ms < PATIENCE_MS; ms++) {
        sim_run(world, 1);
    }
    assert_null(command->owner);
    assert_int_equal(command->error, 0);
    for (uint32_t i = 0; i < ITEMS; i++) {
        assert_int_equal(command->result.write.items[i].error, 0);
        replayed += command->result.write.items[i].replayed ? 1 : 0;
    }
    gs_command_free(command);
    return replayed;
}

static void load_snapshot(void) {
    struct sim_node *receiver = &world->nodes[RECEIVER];
    sim_node_crash(world, receiver);
    sim_disk_clear(&receiver->disk);
    receiver->requests.length = 0;
    sim_node_disk_changed(receiver);
    for (int ms = 0; world->installed == 0 && ms < PATIENCE_MS; ms++) {
        for (uint32_t i = 0; i < NODES; i++) {
            files[i] = (struct gs_key_files){&world->nodes[i], find_nothing, read_none, read_next};
            if (world->nodes[i].core != NULL) {
                world->nodes[i].core->config.key_files = &files[i];
                world->nodes[i].core->config.bootstrap_events = 1;
            }
        }
        sim_run(world, 1);
        if (fault == SENDER_RESTARTS && faulty != NULL) {
            sim_node_crash(world, faulty);
            fault = NONE;
        }
    }
    assert_int_equal(world->installed, 1);
    sim_run(world, 10000);
}

static void assert_has_all_keys(const struct sim_node *node) {
    bool is_stored[BATCHES][ITEMS] = {0};
    struct gs_arena arena = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, node->requests.bytes, node->requests.length);
    reader.nodes_left = UINT32_MAX;
    while (reader.at < reader.end) {
        const struct gs_idempotency_entry *entry = gs_idempotency_read(&reader, &arena);
        is_stored[entry->name[0]][entry->name[sizeof entry->name - 1]] = true;
    }
    gs_arena_close(&arena);
    for (uint32_t i = 0; i < BATCHES * ITEMS; i++) {
        const struct gs_idempotency key = {.present = true, .key = {(uint8_t)(i / ITEMS)}, .item = i % ITEMS};
        assert_true(is_stored[i / ITEMS][i % ITEMS] || gs_idempotency_find(node->core, &key) != NULL);
    }
}

static void test_all_retries_are_replayed(void **state) {
    fault = *(const enum fault *)*state;
    faulty = NULL;
    files_read = 0;
    world = calloc(1, sizeof *world);
    sim_world_open(
        world, &(struct sim_plan){.seed = 2, .nodes = NODES, .delay_ms_max = 20, .disk_ms_max = 3, .is_newest = true});
    world->healed = true;
    assert_true(sim_requests_are_few(world));
    sim_run(world, 7000);
    for (uint32_t i = 0; i < BATCHES; i++) {
        assert_int_equal(send_batch(i % 2, (uint8_t)i), 0);
        sim_run(world, 500);
    }
    load_snapshot();
    assert_non_null(faulty);
    assert_has_all_keys(&world->nodes[RECEIVER]);
    assert_int_equal(send_batch(RECEIVER, 0), ITEMS);
    sim_sessions_close(world);
}

int main(void) {
    static enum fault faults[] = {NONE, UNREADABLE_FILE, SENDER_RESTARTS};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(test_all_retries_are_replayed, &faults[0]),
        cmocka_unit_test_prestate(test_all_retries_are_replayed, &faults[1]),
        cmocka_unit_test_prestate(test_all_retries_are_replayed, &faults[2]),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
