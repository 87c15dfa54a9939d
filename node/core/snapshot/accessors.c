/* The functions through which other folders read and change the state of snapshot/. They only look up and record, so
 * every layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/confirmation.h"
#include "node/core/snapshot/giving.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/snapshot/private.h"
#include "node/core/state/cells.h"

bool gs_bootstrap_is_active(const struct gs_core *core) {
    return core->bootstrap->active;
}

struct gs_bootstrap_report gs_bootstrap_report(const struct gs_core *core) {
    const struct gs_bootstrap *bootstrap = core->bootstrap;
    GS_ASSERT(bootstrap->active);
    return (struct gs_bootstrap_report){.region = bootstrap->link != 0 ? bootstrap->region : NULL,
                                        .last_error = bootstrap->trouble,
                                        .received_bytes = bootstrap->bytes,
                                        .total_bytes = bootstrap->root.bytes};
}

const char *gs_bootstrap_confirmed_by(const struct gs_core *core) {
    return core->bootstrap->confirmed ? core->bootstrap->second_region : NULL;
}

bool gs_left_behind_is_stale(const struct gs_core *core) {
    return core->left_behind->is_stale;
}

bool gs_left_behind_is_suspected(const struct gs_core *core) {
    return core->left_behind->since_mono_ms != 0;
}

bool gs_left_behind_is_rejoining(const struct gs_core *core) {
    return core->left_behind->rejoin.active;
}

bool gs_left_behind_lacks_purged_events(const struct gs_core *core) {
    return core->left_behind->gone_mono_ms != 0;
}

const struct gs_giving_erased *gs_giving_find_erased(const struct gs_giving *giving, struct gs_slice name) {
    for (uint32_t i = 0; i < giving->erased_count; i++) {
        if (gs_slice_compare(giving->erased[i].cell->entry.key, name) == 0) {
            return &giving->erased[i];
        }
    }
    return NULL;
}

void gs_givings_note_erased(struct gs_core *core, const struct gs_cell *cell) {
    for (int i = 0; i < GS_COMPARES_MAX; i++) {
        const struct gs_comparison *c = gs_compares_at(core, i);
        struct gs_giving *giving = c != NULL ? c->giving : NULL;
        if (giving != NULL && giving->written && gs_giving_find_erased(giving, cell->entry.key) == NULL) {
            gs_array_grow(NULL, &giving->erased, giving->erased_count, &giving->erased_capacity, 8,
                          sizeof *giving->erased);
            giving->erased[giving->erased_count++] = (struct gs_giving_erased){cell, cell->version, cell->updated};
        }
    }
}
