#include "node/core/state/erasure.h"
#include "node/core/digest/digest.h"
#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/foreign.h"
#include "node/core/state/ledger.h"
#include "node/core/state/private.h"
#include "node/core/volatile/volatile.h"
#include "node/core/waits/waits.h"

#include <stdlib.h>
#include <string.h>

enum { LOOKUPS_MAX = 4096 };

static const struct gs_cell *find_record(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    char record_id[GS_ERASURE_ID_SIZE];
    return gs_cell_find(core, gs_slice_make(GS_ERASURE_TYPE, sizeof GS_ERASURE_TYPE - 1),
                        gs_erasure_id(type, id, record_id));
}

bool gs_erasure_is_in_tree(const struct gs_core *core, const struct gs_cell *cell, const struct gs_digest_tree *tree) {
    const struct gs_cell *record = cell->erased ? find_record(core, gs_cell_type(cell), gs_cell_id(cell)) : NULL;
    const gs_digest_path path = record != NULL ? gs_digest_path_of(tree->key, record->entry.key) : (gs_digest_path){0};
    return record != NULL && gs_digest_tree_find(tree, &path, &(struct gs_digest_leaf){0});
}

bool gs_erasure_is_recorded(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    const struct gs_cell *record = find_record(core, type, id);
    return record != NULL && (record->listed || gs_core_is_foreign(core, type, id)) && gs_erasure_has(core, type, id);
}

/* This node's newest events enter the applied vector only when their batch is sealed. */
static int move_horizon(struct gs_core *core) {
    gs_vector_copy(&core->erasures->horizon, &core->origins.applied);
    int error = 0;
    if (core->origins.self != NULL && core->log.writer.count > 0) {
        const struct gs_head own = {.origin = core->origins.self->origin,
                                    .seq = core->log.writer.first_seq + core->log.writer.count - 1};
        error = gs_vector_set(&core->erasures->horizon, &own);
    }
    return error;
}

bool gs_erasures_are_recorded(struct gs_core *core) {
    struct gs_erasures *erasures = core->erasures;
    uint32_t next = erasures->recorded;
    while (
        next < erasures->all.count && next - erasures->recorded < LOOKUPS_MAX &&
        gs_erasure_is_recorded(core, gs_cell_type(erasures->all.cells[next]), gs_cell_id(erasures->all.cells[next]))) {
        next++;
    }
    if (next > erasures->recorded && move_horizon(core) == 0) {
        erasures->recorded = next;
    }
    return erasures->recorded == erasures->all.count;
}

bool gs_erasures_are_within(struct gs_core *core, const struct gs_vector *vector) {
    return gs_erasures_are_recorded(core) && gs_vector_covers(vector, &core->erasures->horizon);
}

int gs_erasure_admit(const struct gs_core *core, const struct gs_write *write, struct gs_problem *problem) {
    for (uint32_t i = 0; core->erasures->all.count > 0 && i < write->change_count; i++) {
        struct gs_slice type = write->changes[i].aggregate_type;
        struct gs_slice id = write->changes[i].aggregate_id;
        if (write->changes[i].kind != GS_WRITE_ERASE && gs_erasure_has(core, type, id)) {
            return gs_erasure_reject(type, id, problem);
        }
    }
    return 0;
}

static void push(struct gs_erased_cells *list, struct gs_cell *cell) {
    gs_array_reserve((void **)&list->cells, &list->capacity, list->count, sizeof(struct gs_cell *));
    list->cells[list->count++] = cell;
}

static void mark(struct gs_core *core, struct gs_cell *cell) {
    cell->erased = true;
    gs_waits_wake(core);                    /* a write that waits for rights or for the home is rejected now */
    gs_quarantine_note_rights_change(core); /* a batch that overspent on this aggregate is valid now */
    push(&core->erasures->all, cell);
}

static void request_checkpoint(struct gs_core *core, struct gs_cell *cell) {
    struct gs_erased_cells *unkept = &core->erasures->unkept;
    bool is_listed = unkept->count > 0 && unkept->cells[unkept->count - 1] == cell;
    if (cell->behind && !is_listed) {
        push(unkept, cell);
    }
}

void gs_erasure_follow(struct gs_core *core, struct gs_cell *cell) {
    if (!cell->erased) {
        mark(core, cell);
    }
    request_checkpoint(core, cell);
}

void gs_erasure_follow_record(struct gs_core *core, struct gs_cell *cell) {
    bool is_foreign = false;
    if (gs_slice_is(gs_cell_type(cell), GS_ERASURE_TYPE)) {
        gs_foreign_erasure_follow(core, cell, &is_foreign);
    }
    if (is_foreign) {
        request_checkpoint(core, cell);
    }
}

bool gs_erasure_is_leaf(const struct gs_core *core, const struct gs_cell *cell, const gs_hash *leaf) {
    struct gs_aggregate *erased = gs_aggregate_new(NULL);
    gs_hash expected;
    gs_aggregate_erase(erased);
    gs_digest_leaf_of(gs_digest_flushed_tree(core), cell->entry.key, erased, &expected);
    gs_aggregate_free(erased);
    return memcmp(&expected, leaf, sizeof expected) == 0;
}

void gs_erasure_restore(struct gs_core *core, struct gs_cell *cell, const gs_hash *leaf) {
    if (gs_erasure_is_leaf(core, cell, leaf)) {
        mark(core, cell);
    }
}

void gs_erasure_kept(struct gs_core *core, struct gs_cell *cell) {
    struct gs_erasures *erasures = core->erasures;
    struct gs_held_erasure held = {.cell = cell, .since_mono_ms = core->mono_ms};
    if (cell->behind) {
        return;
    }
    gs_array_reserve((void **)&erasures->held, &erasures->held_capacity, erasures->held_count, sizeof held);
    if (!erasures->has_vector) {
        gs_vector_copy(&held.vector, &core->origins.applied);
    }
    erasures->has_vector = true;
    erasures->held[erasures->held_count++] = held;
}

enum gs_erasure_wait gs_erasure_awaits(const struct gs_core *core, const struct gs_cell *cell,
                                       gs_public_key *ret_receiver) {
    const struct gs_erasures *erasures = core->erasures;
    bool is_held = cell->behind; /* it is about to be */
    for (uint32_t i = 0; !is_held && i < erasures->held_count; i++) {
        is_held = erasures->held[i].cell == cell;
    }
    *ret_receiver = erasures->receiver;
    return is_held ? erasures->wait : GS_ERASURE_AWAITS_NOTHING;
}

static void report(struct gs_slice **names, uint32_t *count, uint32_t *capacity, struct gs_slice name) {
    gs_array_reserve((void **)names, capacity, *count, sizeof **names);
    (*names)[(*count)++] = name;
}

void gs_erasure_report_removable(struct gs_update *update, struct gs_slice name) {
    report(&update->erased_kept, &update->erased_kept_count, &update->erased_kept_capacity, name);
}

/* A volatile aggregate is deleted under its present stamp. States of other regions are no longer accepted. */
static void delete_volatile(struct gs_core *core, const struct gs_cell *erased, struct gs_update *update) {
    const struct gs_volatile_cell *cell = gs_volatile_find(core, gs_cell_type(erased), gs_cell_id(erased));
    if (cell == NULL || cell->aggregate == NULL) {
        return;
    }
    struct gs_volatile_state deleted = {
        .type = cell->type,
        .id = cell->id,
        .version = cell->version + 1,
        .clock = cell->clock,
        .origin = cell->origin,
        .left_ms = cell->until_mono_ms > core->mono_ms ? (uint32_t)(cell->until_mono_ms - core->mono_ms) : 1,
        .from = cell->from};
    gs_volatile_put(core, &deleted, update);
}

/* After a start, erasures that a fork decision has removed from the log are reported before they are written again. */
static void report_start(struct gs_core *core, struct gs_update *update) {
    struct gs_erasures *erasures = core->erasures;
    erasures->has_started = true;
    gs_foreign_erasures_note_checkpoint(core);
    for (uint32_t i = 0; i < erasures->all.count; i++) {
        struct gs_cell *cell = erasures->all.cells[i];
        if (cell->behind) {
            request_checkpoint(core, cell);
        } else {
            gs_erasure_kept(core, cell);
        }
    }
    for (uint32_t i = 0; i < erasures->cut_count; i++) {
        report(&update->erased, &update->erased_count, &update->erased_capacity, erasures->cut[i].name);
    }
}

static void report_foreign(struct gs_core *core, struct gs_update *update) {
    struct gs_slice name;
    while (gs_foreign_erasures_take_unreported(core, &name)) {
        report(&update->erased, &update->erased_count, &update->erased_capacity, name);
    }
    while (gs_foreign_erasures_take_removable(core, &name)) {
        gs_erasure_report_removable(update, name);
    }
}

void gs_erasures_step(struct gs_core *core, struct gs_update *update) {
    struct gs_erasures *erasures = core->erasures;
    if (!erasures->has_started) {
        report_start(core, update);
    }
    if (erasures->reported < erasures->all.count) {
        gs_ledger_erase(core);
    }
    for (; erasures->reported < erasures->all.count; erasures->reported++) {
        const struct gs_cell *cell = erasures->all.cells[erasures->reported];
        report(&update->erased, &update->erased_count, &update->erased_capacity, cell->entry.key);
        delete_volatile(core, cell, update);
    }
    if (core->config.is_successor) {
        report_foreign(core, update);
    }
}

void gs_erasures_close(struct gs_core *core) {
    struct gs_erasures *erasures = core->erasures;
    free(erasures->all.cells);
    free(erasures->unkept.cells);
    for (uint32_t i = 0; i < erasures->held_count; i++) {
        gs_vector_close(&erasures->held[i].vector);
    }
    free(erasures->held);
    free(erasures->cut);
    gs_foreign_erasures_close(core);
    gs_vector_close(&erasures->horizon);
    gs_arena_close(&erasures->arena);
}
