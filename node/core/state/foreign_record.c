#include "node/core/state/foreign_record.h"

#include "node/base/local_memory.h"
#include "node/core/state/foreign.h"
#include "node/model/erasure.h"
#include "node/model/internal_types.h"
#include "node/model/violations.h"

#include <globalstate/json.h>

bool gs_record_has_subject(struct gs_slice type) {
    return gs_slice_is(type, GS_VIOLATION_TYPE) || gs_slice_is(type, GS_ERASURE_TYPE);
}

static bool has_foreign_subject(const struct gs_core *core, struct gs_slice type, struct gs_slice state) {
    struct gs_erasure_record erasure;
    struct gs_violation_subject subject;
    if (gs_slice_is(type, GS_ERASURE_TYPE)) {
        return gs_erasure_read_state(state, &erasure) == 0 && gs_core_is_foreign(core, erasure.type, erasure.id);
    }
    return gs_violation_subject(gs_map_get(state, "violation"), &subject) &&
           gs_core_is_foreign(core, subject.type, subject.id);
}

bool gs_record_is_foreign(const struct gs_core *core, const struct gs_cell *cell) {
    if (!gs_record_has_subject(gs_cell_type(cell))) {
        return false;
    }
    GS_LOCAL_MEMORY(local, 4096);
    struct gs_buffer state = {.memory = &local.memory};
    gs_aggregate_write_value(cell->aggregate, &state);
    const bool is_foreign = has_foreign_subject(core, gs_cell_type(cell), gs_slice_make(state.bytes, state.length));
    gs_buffer_close(&state);
    return is_foreign;
}
