/* The functions through which other folders read and change the state of forks/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/private.h"
#include "node/core/forks/removed_events.h"
#include "node/core/log/base.h"
#include "node/core/replica.h"

#include <string.h>

void gs_fork_discard_branch(struct gs_core *core, const gs_origin *origin, uint64_t seq, bool is_suspension) {
    GS_ASSERT(gs_base_position(core) == 0 || is_suspension);
    core->decisions->must_cut = true;
    core->decisions->cut =
        (struct gs_cut){.origin = *origin, .seq = seq, .found = true, .is_suspension = is_suspension};
    memcpy(core->decisions->cut.importer, core->origins.self->region, sizeof core->decisions->cut.importer);
}

bool gs_fork_must_discard(const struct gs_core *core) {
    return core->decisions->must_cut;
}

bool gs_suspension_must_discard(const struct gs_core *core) {
    return core->decisions->must_cut && core->decisions->cut.is_suspension;
}

bool gs_decisions_may_empty_logs(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->decisions->count; i++) {
        if (core->decisions->list[i].seq == 0) {
            return true;
        }
    }
    return false;
}

uint32_t gs_import_untried_count(const struct gs_core *core) {
    return core->import->untried;
}

bool gs_import_is_writing(const struct gs_core *core) {
    return core->import->count > 0;
}
