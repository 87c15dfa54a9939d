/* Nodes whose memory holds few requests: older ones are kept by the shell, as node/runtime/idempotency/old_requests.h
 * does, and come back with the command that repeats them. The end of each world repeats all calls: none may count
 * again. */
#include "node/core/state/idempotency.h"
#include "tests/simulation/world.h"

#include <stdlib.h>
#include <string.h>

enum { FEW_REQUESTS = 12, FEW_AT_ONCE = 5 };

bool sim_requests_are_few(const struct sim_world *world) {
    const struct sim_plan *plan = &world->plan;
    /* Only what is in memory goes into a snapshot, and is asked when events of a branch or a found disk are written
     * again. */
    return plan->seed % 2 == 0 && plan->retention_ms == 0 && !plan->asides && !plan->forks && !plan->found_disks;
}

void sim_requests_configure(const struct sim_world *world, struct gs_core_config *config) {
    config->idempotency_ms = 86400000;
    config->idempotency_max = sim_requests_are_few(world) ? FEW_REQUESTS : 100000;
    config->idempotency_run = sim_requests_are_few(world) ? FEW_AT_ONCE : 0;
}

void sim_requests_keep(struct sim_node *node, const struct gs_buffer *entries) {
    gs_buffer_append(&node->requests, entries->bytes, entries->length);
}

void sim_requests_recovered(struct sim_world *world, const struct sim_node *node, struct gs_core *core,
                            const struct gs_update *update) {
    if (update->requests.length > 0) {
        struct gs_update answer = {0};
        sim_requests_keep(&world->nodes[node->index], &update->requests);
        if (gs_core_step(core, &(struct gs_core_event){.type = GS_CORE_REMEMBERED}, &answer) != 0) {
            sim_fail(world, "node %u cannot hand on what it remembers", node->index);
        }
        gs_update_clear(&answer);
    }
}

/* A key has several entries if the log has lost its first event. The newest counts, as in
 * node/runtime/idempotency/request_search.h. */
static const struct gs_idempotency_entry *find(const struct sim_node *node, const struct gs_idempotency *key,
                                               struct gs_arena *arena) {
    const struct gs_idempotency_entry *newest = NULL;
    struct gs_reader reader;
    uint8_t name[20];
    gs_idempotency_name(key, name);
    gs_reader_init(&reader, node->requests.bytes, node->requests.length);
    reader.nodes_left = UINT32_MAX;
    while (reader.at < reader.end) {
        const struct gs_idempotency_entry *entry = gs_idempotency_read(&reader, arena);
        if (entry == NULL) {
            break;
        }
        if (memcmp(entry->name, name, sizeof name) == 0 && (newest == NULL || entry->clock > newest->clock)) {
            newest = entry;
        }
    }
    return newest;
}

void sim_requests_recall(const struct sim_node *node, struct gs_command *command) {
    if (command->kind != GS_COMMAND_WRITE) {
        return;
    }
    const struct gs_idempotency_entry **recalled =
        gs_arena_alloc(&command->arena, (command->request.write.count + 1) * sizeof *recalled);
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        recalled[i] = find(node, &command->request.write.writes[i].idempotency, &command->arena);
    }
    command->request.write.recalled = recalled;
}
