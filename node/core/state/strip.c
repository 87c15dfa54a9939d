#include "node/core/state/strip.h"

#include "gossip/sealed.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/private.h"

struct finding {
    const struct gs_core *core;
    struct gs_removal last; /* signed again only for another aggregate */
};

static const struct gs_removal *find(void *context, const struct gs_event_change *change) {
    struct finding *finding = context;
    const struct gs_core *core = finding->core;
    const struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
    if (cell == NULL || !cell->erased) {
        return NULL;
    }
    if (gs_slice_compare(finding->last.id, change->aggregate_id) != 0 ||
        gs_slice_compare(finding->last.type, change->aggregate_type) != 0) {
        finding->last =
            gs_removal_sign(&core->config.keys, &core->config.cluster, change->aggregate_type, change->aggregate_id);
    }
    return &finding->last;
}

int gs_strip_record(const struct gs_core *core, struct gs_slice record, struct gs_buffer *out, bool *ret_changed) {
    struct finding finding = {.core = core};
    bool changed = false;
    if (core->erasures->all.count > 0 &&
        gs_record_strip(record, &(struct gs_strip){.find = find, .context = &finding}, out, &changed) == GS_ENOMEM) {
        return GS_ENOMEM;
    }
    *ret_changed = changed;
    return 0;
}
