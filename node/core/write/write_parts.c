/* Splits a write whose removals do not fit in one event, such as the deletion of a leaderboard with 100,000 members.
 * The first removals become separate events, one in each commit group, so that other writes can run in between. The
 * write itself removes the rest, and gets the response. Each part is an ordinary unset, which concurrent writes
 * survive. Readers see the collection shrink meanwhile. */
#include "node/core/replica.h"
#include "node/core/write/prepare.h"

enum {
    PART_BYTES = GS_EVENT_BYTES_MAX / 2, /* leaves a margin for estimation errors and for the write's additions */
    YIELD_BYTES = GS_EVENT_BYTES_MAX / 4 /* the part size that bounds the delay of other writes */
};

/* Returns the size of a delta without its removals, or SIZE_MAX if it cannot be encoded. */
static size_t measure_additions(const struct gs_delta *delta) {
    struct gs_arena arena = {0};
    struct gs_origin_table table = {0};
    struct gs_buffer bytes = {0};
    struct gs_delta brought = *delta;
    struct gs_change *changes = gs_arena_alloc(&arena, (delta->count + (size_t)1) * sizeof *changes);
    brought.count = 0;
    for (uint32_t i = 0; i < delta->count; i++) {
        if (delta->changes[i].kind != GS_OP_UNSET) {
            changes[brought.count++] = delta->changes[i];
        }
    }
    brought.changes = changes;
    bool good = gs_origin_table_intern(&table, &delta->origin) == 0 && gs_delta_encode(&brought, &table, &bytes) == 0;
    size_t length = good ? bytes.length : SIZE_MAX;
    gs_buffer_close(&bytes);
    gs_origin_table_close(&table);
    gs_arena_close(&arena);
    return length;
}

bool gs_write_has_parts(const struct gs_event *event) {
    size_t left = PART_BYTES / 2;
    for (uint32_t i = 0; i < event->change_count; i++) {
        size_t brought = measure_additions(&event->changes[i].delta);
        if (brought > left) {
            return false;
        }
        left -= brought;
    }
    return true;
}

/* Also applies the removals to the write's base states, so that the next part continues after them. */
static void apply_to_bases(const struct gs_write *write, const struct gs_event *event) {
    for (uint32_t i = 0; i < event->change_count; i++) {
        for (uint32_t j = 0; j < write->change_count; j++) {
            const struct gs_write_change *change = &write->changes[j];
            bool same = gs_slice_compare(change->aggregate_type, event->changes[i].aggregate_type) == 0 &&
                        gs_slice_compare(change->aggregate_id, event->changes[i].aggregate_id) == 0;
            if (same && change->base != NULL) {
                gs_aggregate_apply(change->base, &event->changes[i].delta);
            }
        }
    }
}

int gs_write_parts(struct gs_core *core, const struct gs_write *write, bool may_wait) {
    int error = 0;
    for (uint32_t parts = 0; error == 0; parts++) {
        struct gs_arena arena = {0};
        struct gs_event event = {0};
        error = gs_write_prepare_part(core, write, may_wait ? YIELD_BYTES : PART_BYTES, &arena, &event);
        bool last = error == 0 && event.change_count == 0;
        if (error == 0 && !last) {
            error = gs_group_add_event(core, &event);
            error = error != 0 ? error : gs_write_apply(core, &event);
            if (error == 0) {
                apply_to_bases(write, &event);
            }
        }
        gs_arena_close(&arena);
        if (last) {
            return parts > 0 ? 0 : GS_ETOOBIG;
        }
        error = error == 0 && may_wait ? GS_EBUSY : error;
    }
    return error;
}
