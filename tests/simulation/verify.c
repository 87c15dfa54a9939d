/* Digests between simulated nodes: what the log makes of an aggregate, memory that changes by itself, and the sync jobs
 * that must find and mend it. */
#include "node/base/table.h"
#include "node/core/compare/compare.h"
#include "node/core/core.h"
#include "node/core/storage.h"
#include "node/model/command.h"
#include "node/model/render/render.h"
#include "tests/simulation/checks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { JOB_LOOK_EVERY_MS = 50, JOB_MS_MAX = 30000 };

struct making {
    const struct sim_event *event;
    struct gs_aggregate *aggregate;
    uint64_t version;
    gs_hlc updated;
};

static void apply_record(struct sim_world *world, const struct sim_record *record, struct making *making) {
    struct gs_slice name = gs_slice_make(making->event->bytes.bytes, making->event->bytes.length);
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    struct gs_record parts;
    struct gs_batch_head head;
    struct gs_slice type, id;
    if (gs_record_parse(gs_slice_make(record->bytes, record->length), &parts) != 0 ||
        gs_batch_parse_head(parts.batch.bytes, parts.batch.length, &head) != 0 ||
        gs_batch_decode(&head, &arena, &events) != 0 || gs_record_attach_sealed(&parts, events, head.count) != 0 ||
        !gs_name_split(name, &type, &id)) {
        sim_fail(world, "a record on disk does not decode");
    }
    for (uint32_t i = 0; events != NULL && i < head.count; i++) {
        bool within = !making->event->failed || events[i].seq <= gs_vector_seq(&making->event->vector, &head.origin);
        for (uint32_t j = 0; within && j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            if (gs_slice_compare(change->aggregate_type, type) == 0 &&
                gs_slice_compare(change->aggregate_id, id) == 0) {
                making->version++;
                making->updated = gs_hlc_observe(making->updated, change->delta.clock);
                (void)gs_aggregate_apply(making->aggregate, &change->delta);
            }
        }
    }
    gs_arena_close(&arena);
}

/* The caller frees the aggregate. */
static struct making make(struct sim_world *world, const struct sim_node *node, const struct sim_event *event) {
    struct making making = {.event = event, .aggregate = gs_aggregate_new(NULL)};
    for (uint32_t i = 0; i < node->disk.count; i++) {
        apply_record(world, &node->disk.records[i], &making);
    }
    return making;
}

void sim_note_removed(struct sim_node *node, const struct gs_update *update) {
    for (uint32_t i = 0; i < update->erased_kept_count; i++) {
        gs_write_bin(&node->removed, update->erased_kept[i].bytes, update->erased_kept[i].length);
        node->disk.safe_keeps = node->disk.keep_count; /* a store that has the removal has all earlier checkpoints */
    }
}

bool sim_is_removed(const struct sim_node *node, struct gs_slice name) {
    struct gs_reader reader;
    bool is_found = false;
    gs_reader_init(&reader, node->removed.bytes, node->removed.length);
    reader.nodes_left = UINT32_MAX;
    while (!is_found && reader.error == 0 && reader.at < reader.end) {
        is_found = gs_slice_compare(gs_read_bin(&reader, GS_CORE_NAME_MAX), name) == 0;
    }
    return is_found;
}

void sim_rebuild(struct sim_world *world, struct sim_node *node, const struct gs_core_rebuild *rebuild) {
    struct sim_event event = {.type = SIM_REBUILD, .node = node->index, .epoch = node->epoch};
    event.number = rebuild->number;
    event.precedes_erasure = rebuild->precedes_erasure;
    event.failed = rebuild->has_cut; /* borrowed to say so */
    gs_buffer_append(&event.bytes, rebuild->name, strlen(rebuild->name));
    if (rebuild->has_cut) {
        gs_vector_copy(&event.vector, &rebuild->cut);
    }
    if (rebuild->kept_version != 0) {
        const struct making making = make(world, node, &event);
        if (making.version != rebuild->kept_version) {
            sim_fail(world, "verify: node %u would give %s with changes after the cut", node->index, rebuild->name);
        }
        gs_aggregate_free(making.aggregate);
    }
    sim_schedule(world, 1 + sim_below(&world->rng, world->plan.disk_ms_max), event);
}

void sim_node_rebuilt(struct sim_world *world, struct sim_node *node, const struct sim_event *event) {
    const struct making making = make(world, node, event);
    const struct gs_slice name = gs_slice_make(event->bytes.bytes, event->bytes.length);
    struct gs_buffer state = {0};
    struct gs_slice type, id;
    if (node->core != NULL && gs_name_split(name, &type, &id) && gs_erasure_has(node->core, type, id) &&
        (!event->precedes_erasure || sim_is_removed(node, name))) {
        gs_aggregate_erase(making.aggregate);
    }
    if (gs_aggregate_encode(making.aggregate, GS_ENCODE_FULL, &state) != 0) {
        sim_fail(world, "out of memory");
    }
    struct gs_core_event rebuilt = {
        .type = GS_CORE_REBUILT,
        .rebuilt = {.number = event->number, .version = making.version, .updated = making.updated}};
    rebuilt.rebuilt.state = gs_slice_make(state.bytes, state.length);
    sim_node_step(world, node, &rebuilt);
    gs_buffer_close(&state);
    gs_aggregate_free(making.aggregate);
}

void sim_check_verified(struct sim_world *world, const struct sim_node *node) {
    struct gs_core_stats stats = {0};
    if (node->core != NULL) {
        gs_core_get_stats(node->core, &stats);
    }
    if (sim_judges(world, SIM_CHECK_VERIFY, world->flipped ? "the simulator has damaged a state" : NULL) &&
        stats.verify_differing > 0) {
        sim_fail(world, "verify: node %u finds a difference where there is none", node->index);
    }
}

/* One bit of an aggregate in memory changes, so that it is still a state, and another one with the same history. */
static bool flip(struct sim_world *world, struct gs_cell *cell) {
    struct gs_buffer full = {0};
    bool done = false;
    (void)gs_aggregate_encode(cell->aggregate, GS_ENCODE_FULL, &full);
    for (int i = 0; !done && i < 2000; i++) {
        size_t at = sim_below(&world->rng, full.length);
        uint8_t bit = (uint8_t)(1U << sim_below(&world->rng, 8));
        struct gs_aggregate *other = NULL;
        struct gs_buffer before = {0};
        struct gs_buffer after = {0};
        full.bytes[at] ^= bit;
        if (gs_aggregate_decode(full.bytes, full.length, NULL, &other) == 0) {
            (void)gs_aggregate_write_json(cell->aggregate, &before);
            (void)gs_aggregate_write_json(other, &after);
            done = gs_context_equal(gs_aggregate_context(cell->aggregate), gs_aggregate_context(other)) &&
                   gs_slice_compare(gs_slice_make(before.bytes, before.length),
                                    gs_slice_make(after.bytes, after.length)) != 0;
        }
        if (done) {
            gs_aggregate_free(cell->aggregate);
            cell->aggregate = other;
        } else {
            gs_aggregate_free(other);
        }
        full.bytes[at] ^= bit;
        gs_buffer_close(&before);
        gs_buffer_close(&after);
    }
    gs_buffer_close(&full);
    return done;
}

/* The aggregate loses the events in the second half of the log, as if it had been loaded from an outdated row. */
static bool outdate(struct sim_world *world, const struct sim_node *node, struct gs_cell *cell) {
    struct sim_event event = {0};
    struct making making = {.event = &event, .aggregate = gs_aggregate_new(NULL)};
    gs_buffer_append(&event.bytes, cell->entry.key.bytes, cell->entry.key.length);
    for (uint32_t i = 0; i < node->disk.count / 2; i++) {
        apply_record(world, &node->disk.records[i], &making);
    }
    gs_buffer_close(&event.bytes);
    if (making.version == 0 || making.version == cell->version ||
        gs_aggregate_exists(making.aggregate) != gs_aggregate_exists(cell->aggregate)) {
        gs_aggregate_free(making.aggregate);
        return false;
    }
    gs_aggregate_free(cell->aggregate);
    cell->aggregate = making.aggregate;
    cell->version = making.version;
    cell->updated = making.updated;
    return true;
}

/* Asks a node's jobs; the answer's text is the caller's. */
static char *ask(struct sim_world *world, struct sim_node *node, const struct gs_sync_request *request,
                 struct gs_sync_result *ret_result) {
    struct gs_command *command = gs_command_new(GS_COMMAND_SYNC);
    char *text = NULL;
    struct gs_core_event event = {.type = GS_CORE_COMMAND, .command = command};
    command->request.sync = *request;
    struct sim_call call = {0};
    command->owner = &call;
    world->asked = command;
    sim_node_step(world, node, &event);
    world->asked = NULL;
    *ret_result = command->result.sync;
    if (command->error != 0) {
        sim_fail(world, "verify: a sync job is answered with %s", gs_error_name(command->error));
    } else if (!world->failed) {
        struct gs_buffer json = {0};
        gs_render_result(command, &json);
        gs_buffer_byte(&json, '\0');
        text = (char *)json.bytes;
    }
    gs_command_free(command);
    return text;
}

/* Runs a job to its end; its text. */
static char *run(struct sim_world *world, struct sim_node *node, enum gs_sync_mode mode) {
    struct gs_sync_result result;
    struct gs_sync_request request = {.ask = GS_SYNC_START, .mode = mode};
    uint64_t until = world->now_ms + JOB_MS_MAX;
    char id[GS_SYNC_ID_SIZE];
    char *text = ask(world, node, &request, &result);
    while (!world->failed && !result.over) {
        free(text);
        sim_run_for(world, JOB_LOOK_EVERY_MS);
        memcpy(id, result.id, sizeof id);
        request = (struct gs_sync_request){.ask = GS_SYNC_GET, .id = gs_slice_make(id, strlen(id))};
        text = ask(world, node, &request, &result);
        if (world->now_ms > until) {
            sim_fail(world, "verify: a job has not ended after %d ms: %s", JOB_MS_MAX, text);
        }
    }
    return text;
}

static void expect(struct sim_world *world, const char *text, const char *part) {
    if (!world->failed && strstr(text, part) == NULL) {
        sim_fail(world, "verify: not %s in %.4000s", part, text);
    }
}

static void request_repair(struct sim_world *world, struct sim_node *asker, const struct sim_node *damaged,
                           const struct gs_cell *cell, bool is_outdated) {
    char name[64];
    snprintf(name, sizeof name, "\"aggregateId\":\"%.*s\"", (int)gs_cell_id(cell).length,
             (const char *)gs_cell_id(cell).bytes);
    char *text = run(world, asker, sim_chance(&world->rng, 50) ? GS_SYNC_VERIFY : GS_SYNC_FULL);
    expect(world, text, name);
    expect(world, text, "\"aggregatesDiffering\":1");
    expect(world, text, asker == damaged ? "\"fault\":\"local\"" : "\"fault\":\"remote\"");
    expect(world, text, is_outdated ? "\"path\":\"" : "\"path\":\"/");
    expect(world, text, "\"aggregatesRepaired\":1");
    free(text);
}

static void await_periodic_repair(struct sim_world *world, const struct sim_node *damaged) {
    const uint64_t until = world->now_ms + JOB_MS_MAX;
    while (!world->failed && damaged->core->stats.verify_repaired == 0) {
        sim_run_for(world, JOB_LOOK_EVERY_MS);
        if (world->now_ms > until) {
            sim_fail(world, "verify: no periodic comparison repairs node %u", damaged->index);
        }
    }
}

/* They could repair a state before a requested job does. */
static void end_periodic_comparisons(struct sim_world *world) {
    const uint64_t until = world->now_ms + GS_COMPARE_IDLE_MS;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        struct gs_core *core = world->nodes[i].core;
        core->config.verify_interval_ms = 0;
        while (!world->failed && core->jobs->active > 0 && world->now_ms < until) {
            sim_run_for(world, JOB_LOOK_EVERY_MS);
        }
    }
}

void sim_check_repair(struct sim_world *world) {
    struct sim_node *damaged = &world->nodes[sim_below(&world->rng, world->plan.nodes)];
    struct sim_node *asker = &world->nodes[sim_below(&world->rng, world->plan.nodes)];
    struct gs_cell *cell = (struct gs_cell *)gs_table_next(&damaged->core->cells.table, NULL);
    while (cell != NULL && sim_is_internal(gs_cell_type(cell))) {
        cell = (struct gs_cell *)gs_table_next(&damaged->core->cells.table, &cell->entry);
    }
    if (cell == NULL || !sim_all_linked(world)) {
        return;
    }
    if (sim_chance(&world->rng, 60)) {
        end_periodic_comparisons(world);
    }
    char *text = run(world, asker, GS_SYNC_VERIFY);
    expect(world, text, "\"converged\":true");
    free(text);
    const bool is_outdated = !world->failed && sim_chance(&world->rng, 50) && outdate(world, damaged, cell);
    if (world->failed || (!is_outdated && !flip(world, cell))) {
        return;
    }
    /* Only the state is damaged. Its size, its index entries and whether it is listed must match the new state. */
    gs_cell_account(damaged->core, cell);
    gs_cell_relist(damaged->core, cell);
    world->flipped = true;
    sim_judged(world, SIM_CHECK_REPAIR);
    damaged->core->digest->looked[0].changes = damaged->core->digest->changes; /* as if all had been written long ago */
    damaged->core->digest->looked[1].changes = damaged->core->digest->changes;
    damaged->core->digest->scrubbed_mono_ms = 0;
    if (damaged->core->config.verify_interval_ms > 0) {
        await_periodic_repair(world, damaged);
    } else {
        request_repair(world, asker, damaged, cell, is_outdated);
    }
    text = run(world, asker, GS_SYNC_VERIFY);
    expect(world, text, "\"status\":\"completed\"");
    expect(world, text, "\"converged\":true");
    free(text);
    sim_check_agreement(world);
}
