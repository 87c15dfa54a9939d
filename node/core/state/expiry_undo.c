#include "node/core/state/expiry_undo.h"

#include "node/core/log/group.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/private.h"
#include "node/core/write/write.h"

#include <globalstate/expiry.h>
#include <globalstate/timers.h>

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

struct gs_expiry_undo {
    struct gs_expiry_undo *next;
    struct gs_cell *cell; /* borrowed; a cell that has had an event is never freed */
    struct gs_arena arena;
    struct gs_op *ops; /* in the arena */
    uint32_t count;
    gs_origin origin; /* of the deletion */
    uint64_t seq;
};

static void free_undo(struct gs_expiry_undo *undo) {
    gs_arena_close(&undo->arena);
    free(undo);
}

int gs_expiry_make_set(uint64_t at_ms, struct gs_arena *arena, struct gs_op *ret_op) {
    static const struct gs_slice name = {(const uint8_t *)GS_EXPIRY_NAME, sizeof GS_EXPIRY_NAME - 1};
    struct gs_buffer time = {0};
    gs_write_uint(&time, at_ms);
    const struct gs_slice value = {time.failed == 0 ? gs_arena_copy(arena, time.bytes, time.length) : NULL,
                                   time.length};
    gs_buffer_close(&time);
    if (value.bytes == NULL) {
        return GS_ENOMEM;
    }
    *ret_op = (struct gs_op){.kind = GS_OP_SET, .path = {.depth = 1, .names = &name}, .value = value};
    return 0;
}

int gs_expiry_undo_add(struct gs_core *core, struct gs_cell *cell, const struct gs_aggregate *before,
                       const struct gs_delta *deletion) {
    struct gs_expiry_undo *undo = malloc(sizeof *undo);
    if (undo == NULL) {
        return GS_ENOMEM;
    }
    *undo = (struct gs_expiry_undo){.cell = cell, .origin = deletion->origin, .seq = deletion->seq};
    const struct gs_aggregate *now = cell->aggregate;
    int error = gs_aggregate_inverse(now, before, &undo->arena, &undo->ops, &undo->count, &(struct gs_problem){0});
    error = error != 0 ? error : gs_aggregate_inverse_timers(now, before, &undo->arena, &undo->ops, &undo->count);
    struct gs_expiry expiry;
    /* A write that creates an aggregate removes the time that was left of an earlier one. */
    if (error == 0 && (gs_expiry_at(cell) == 0 || !gs_aggregate_exists(now)) && gs_aggregate_expiry(before, &expiry)) {
        uint32_t capacity = undo->count;
        error = gs_arena_grow(&undo->arena, &undo->ops, undo->count, &capacity, 1, sizeof *undo->ops);
        error = error != 0 ? error : gs_expiry_make_set(expiry.at_ms, &undo->arena, &undo->ops[undo->count++]);
    }
    if (error != 0 || (undo->count == 0 && !cell->outlives_expiry)) {
        free_undo(undo);
        return error == GS_ENOMEM ? error : 0;
    }
    struct gs_expiries *all = core->expiries;
    *(all->first_undo != NULL ? &all->last_undo->next : &all->first_undo) = undo;
    all->last_undo = undo;
    cell->outlives_expiry = true;
    return 0;
}

static void write_text(struct gs_buffer *out, const char *text) {
    gs_write_str(out, text, strlen(text));
}

/* The format is that of gs_rollback_write_data (node/history/rollback_plan.h). */
static void write_data(const struct gs_expiry_undo *undo, struct gs_buffer *out) {
    enum { HEX_LENGTH = 2 * GS_ORIGIN_SIZE };
    char id[HEX_LENGTH + 24];
    sodium_bin2hex(id, sizeof id, undo->origin.bytes, GS_ORIGIN_SIZE);
    (void)snprintf(id + HEX_LENGTH, sizeof id - HEX_LENGTH, "-%" PRIu64, undo->seq);
    gs_write_map(out, 1);
    write_text(out, "data");
    gs_write_map(out, 3);
    write_text(out, "cancels");
    gs_write_array(out, 1);
    write_text(out, id);
    write_text(out, "fromVersion");
    gs_write_uint(out, undo->cell->version);
    write_text(out, "reason");
    write_text(out, "the expiry had been postponed or canceled in this region");
}

static int write_rollback(struct gs_core *core, const struct gs_expiry_undo *undo) {
    static const char type[] = GS_ROLLBACK_EVENT_TYPE;
    struct gs_buffer data = {0};
    write_data(undo, &data);
    const struct gs_write_change change = {.aggregate_type = gs_cell_type(undo->cell),
                                           .aggregate_id = gs_cell_id(undo->cell),
                                           .kind = GS_WRITE_BACK,
                                           .ops = undo->ops,
                                           .op_count = undo->count};
    const struct gs_write write = {.event_type = gs_slice_make(type, sizeof type - 1),
                                   .detached = gs_slice_make(data.bytes, data.length),
                                   .internal = true,
                                   .cancels = true,
                                   .change_count = 1,
                                   .changes = &change};
    const int error = data.failed != 0 ? GS_ENOMEM : gs_write_own(core, &write);
    gs_buffer_close(&data);
    return error;
}

static void drop_first(struct gs_expiries *all) {
    struct gs_expiry_undo *first = all->first_undo;
    all->first_undo = first->next;
    free_undo(first);
}

int gs_expiry_undo_step(struct gs_core *core) {
    while (core->expiries->first_undo != NULL && gs_expiry_may_delete(core)) {
        const int error = write_rollback(core, core->expiries->first_undo);
        if (error == GS_EBUSY && !gs_group_is_empty(core)) { /* what does not fit an empty group never fits */
            return 0;
        }
        if (error != 0 && error != GS_EINVAL && error != GS_EBUSY) {
            return error;
        }
        drop_first(core->expiries);
    }
    return 0;
}

void gs_expiry_undo_close(struct gs_core *core) {
    while (core->expiries->first_undo != NULL) {
        drop_first(core->expiries);
    }
}
