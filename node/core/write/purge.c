#include "node/core/write/purge.h"

#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <globalstate/purge.h>

/* A region that was restored from a backup finds its old state stable. It has a new origin, though, and the others
 * acknowledge that origin only in events that also bring the region up to date. */
static bool is_safe(const struct gs_core *core, const struct gs_aggregate *aggregate) {
    struct gs_vector stable = {0};
    bool is_known = false;
    const bool is_stable = core->stats.forks == 0 && gs_stable_everywhere(core, &stable, &is_known) == 0 && is_known &&
                           gs_vector_seq(&stable, &core->origins.self->origin) > 0 &&
                           gs_stable_includes(&stable, gs_aggregate_context(aggregate));
    gs_vector_close(&stable);
    return is_stable;
}

/* The rehearsal of an atomic batch has no purges, and admits the batch only if it fills at most half of the limit. */
static bool has_room(const struct gs_core *core, const struct gs_write *write, const struct gs_event_change *changes) {
    _Static_assert((int)GS_PURGES_BYTES_MAX <= GS_EVENT_BYTES_MAX / 4, "purges must fit beside half an event");
    struct gs_origin_table table = {0};
    struct gs_buffer bytes = {0};
    bool fits =
        core->log.writer.events.length + gs_batch_writer_detached_bytes(&core->log.writer) <= GS_BATCH_BYTES_MAX / 4;
    for (uint32_t i = 0; fits && i < write->change_count; i++) {
        fits = gs_delta_encode(&changes[i].delta, &table, &bytes) == 0 && bytes.length <= GS_EVENT_BYTES_MAX / 2;
    }
    gs_buffer_close(&bytes);
    gs_origin_table_close(&table);
    return fits;
}

void gs_write_add_purges(const struct gs_core *core, const struct gs_write *write, struct gs_cell *const *cells,
                         struct gs_event_change *changes, struct gs_arena *arena) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        const struct gs_aggregate *aggregate = cells[i] != NULL ? cells[i]->aggregate : NULL;
        if (aggregate != NULL && write->changes[i].base == NULL &&
            gs_aggregate_wants_purge(aggregate, &changes[i].delta) && is_safe(core, aggregate)) {
            if (has_room(core, write, changes)) {
                gs_aggregate_add_purges(aggregate, arena, &changes[i].delta);
            }
            return;
        }
    }
}
