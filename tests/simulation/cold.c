/* Worlds whose nodes have no memory for all of their state: what leaves it must come back as it was, whoever asks. */
#include "node/core/cold/cold.h"
#include "node/core/cold/redo.h"
#include "node/core/core.h"
#include "node/core/digest/digest.h"
#include "node/core/replica.h"
#include "node/core/state/expiry.h"
#include "node/core/timers/timers.h"
#include "node/model/keep.h"
#include "tests/simulation/checks.h"

#include <string.h>

enum { ROOM_BYTES_MAX = 12000, FAILS_PERCENT = 3 };

/* A state as it was kept; one that is no longer there was needed. */
static const struct gs_keep_state *find(const struct sim_disk *disk, const struct gs_core_load *load) {
    for (uint32_t i = disk->keep_count; i-- > 0;) {
        for (uint32_t j = 0; j < disk->keeps[i]->count; j++) {
            const struct gs_keep_state *state = &disk->keeps[i]->states[j];
            if (state->version == load->version && gs_slice_compare(state->type, load->type) == 0 &&
                gs_slice_compare(state->id, load->id) == 0) {
                return state;
            }
        }
    }
    return NULL;
}

static int fetch(void *context, const struct gs_core_load *load, struct gs_buffer *ret_state, bool *ret_is_rebuilt) {
    const struct sim_node *node = context;
    const struct gs_keep_state *state = find(&node->disk, load);
    *ret_is_rebuilt = false;
    if (state == NULL) {
        return GS_ECORRUPT;
    }
    gs_buffer_append(ret_state, state->state.bytes, state->state.length);
    return ret_state->failed;
}

void sim_cold_configure(const struct sim_world *world, const struct sim_node *node, struct gs_core_config *config) {
    if (sim_loads_states(world)) {
        config->fetch = fetch;
        config->fetch_context = (void *)(uintptr_t)node;
    }
    if (world->plan.redo) { /* most checkpoints then have only the aggregates with many events */
        config->keep.behind_events = 200;
        config->keep.behind_ms = 2000;
    }
}

void sim_cold_begin(struct sim_world *world, const struct sim_node *node) {
    if (world->plan.cold) {
        size_t room = sim_below(&world->rng, ROOM_BYTES_MAX);
        gs_core_set_room(node->core, room, sim_below(&world->rng, room + 1));
    }
}

void sim_cold_end(struct sim_world *world, struct sim_node *node) {
    struct gs_core *core = node->core;
    if (!sim_loads_states(world) || core == NULL) {
        return;
    }
    gs_core_set_room(core, SIZE_MAX, SIZE_MAX);
    for (struct gs_table_entry *entry = gs_table_next(&core->cells.table, NULL); entry != NULL;
         entry = gs_table_next(&core->cells.table, entry)) {
        if (gs_cold_fetch(core, (struct gs_cell *)entry) != 0) {
            sim_fail(world, "cold: node %u cannot read a state again", node->index);
        }
    }
}

static const struct gs_cell *sought;

static int is_sought(struct gs_core *core, struct gs_cell *cell) {
    (void)core;
    return cell == sought;
}

/* The recovery loads such an aggregate before it needs to know whether it exists. */
static bool is_doubtful(const struct gs_core *core, const struct gs_cell *cell) {
    sought = cell;
    return gs_redo_visit_doubtful((struct gs_core *)(uintptr_t)core, is_sought) != 0;
}

void sim_cold_check_redo(struct sim_world *world, const struct sim_node *node, const struct gs_core *kept,
                         struct gs_core *whole) {
    for (const struct gs_table_entry *entry = gs_table_next(&kept->cells.table, NULL); entry != NULL && !world->failed;
         entry = gs_table_next(&kept->cells.table, entry)) {
        const struct gs_cell *cell = (const struct gs_cell *)entry;
        struct gs_cell *full = cell->has_redo_list ? gs_cell_find(whole, gs_cell_type(cell), gs_cell_id(cell)) : NULL;
        struct gs_keep_marks ours;
        struct gs_keep_marks right;
        if (full == NULL) {
            continue;
        }
        gs_digest_flush(whole);
        gs_cold_mark(whole, full, &right);
        ours = (struct gs_keep_marks){.ends_ms = gs_expiry_upcoming_ms(kept, cell)};
        gs_timers_mark(kept, cell, &ours);
        if ((!right.exists && !is_doubtful(kept, cell)) || !cell->listed || cell->updated != full->updated ||
            right.has_rights > cell->has_rights || right.leaves_rights || ours.ends_ms != right.ends_ms ||
            ours.timer_count != right.timer_count || ours.timer_ms != right.timer_ms) {
            sim_fail(world, "cold: node %u has postponed a delta that changes the marks of %.*s", node->index,
                     (int)entry->key.length, (const char *)entry->key.bytes);
        }
    }
}

void sim_cold_load(struct sim_world *world, const struct sim_node *node, const struct gs_core_load *load) {
    struct sim_event event = {.type = SIM_LOADED, .node = node->index, .epoch = node->epoch, .number = load->version};
    gs_buffer_append(&event.bytes, load->type.bytes, load->type.length);
    gs_buffer_byte(&event.bytes, '/');
    gs_buffer_append(&event.bytes, load->id.bytes, load->id.length);
    event.failed = !world->healed && sim_chance(&world->rng, FAILS_PERCENT);
    sim_schedule(world, 1 + sim_below(&world->rng, world->plan.disk_ms_max), event);
    world->loads++;
}

void sim_cold_loaded(struct sim_world *world, struct sim_node *node, const struct sim_event *event) {
    const uint8_t *slash = memchr(event->bytes.bytes, '/', event->bytes.length);
    size_t type_length = (size_t)(slash - event->bytes.bytes);
    struct gs_core_load load = {.type = gs_slice_make(event->bytes.bytes, type_length),
                                .id = gs_slice_make(slash + 1, event->bytes.length - type_length - 1),
                                .version = event->number};
    struct gs_core_loaded item = {.type = load.type, .id = load.id, .error = GS_ESTORE};
    struct gs_buffer state = {0};
    if (!event->failed) {
        item.error = fetch(node, &load, &state, &item.is_rebuilt);
        item.state = gs_slice_make(state.bytes, state.length);
        const struct gs_cell *cell = gs_cell_find(node->core, load.type, load.id);
        sim_judged(world, SIM_CHECK_COLD);
        if (item.error != 0 && cell != NULL && cell->aggregate == NULL && cell->version == load.version) {
            sim_fail(world, "cold: node %u has let go of a state that is not on its disk", node->index);
        }
    }
    sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_LOADED, .loaded = {.count = 1, .items = &item}});
    gs_buffer_close(&state);
}
