#include "node/core/show/erased_subjects.h"

#include "node/base/order.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"
#include "node/model/actor.h"
#include "node/model/violations.h"

#include <globalstate/json.h>

#include <string.h>

static const char prefix[] = GS_ERASED_SUBJECT_TYPE "/";
enum { PREFIX_LENGTH = sizeof prefix - 1 };

static bool is_record(struct gs_slice key) {
    return key.length == PREFIX_LENGTH + GS_PLAYER_ID_LENGTH && memcmp(key.bytes, prefix, PREFIX_LENGTH) == 0;
}

gs_hlc gs_core_erasure_cutoff(const struct gs_core *core, struct gs_slice id) {
    const struct gs_cell *cell = gs_cell_find(core, gs_slice_make(prefix, PREFIX_LENGTH - 1), id);
    return cell != NULL ? cell->updated : 0;
}

bool gs_core_hides_actor(const struct gs_core *core, struct gs_slice actor, gs_hlc clock) {
    const struct gs_actor_id id = gs_actor_id(actor);
    const gs_hlc cutoff = gs_core_erasure_cutoff(core, gs_actor_id_text(&id));
    return cutoff != 0 && clock <= cutoff;
}

bool gs_core_hides_data(const struct gs_core *core, const struct gs_event *event) {
    struct gs_actor_id player;
    return gs_core_hides_actor(core, event->actor, event->clock) ||
           (gs_actor_find_player(event->detached, &player) &&
            event->clock <= gs_core_erasure_cutoff(core, gs_actor_id_text(&player)));
}

bool gs_cell_quotes_erased(const struct gs_core *core, const struct gs_cell *cell) {
    struct gs_buffer state = {0};
    struct gs_violation_subject subject;
    if (!gs_slice_is(gs_cell_type(cell), GS_VIOLATION_TYPE)) {
        return false;
    }
    gs_aggregate_write_value(cell->aggregate, &state);
    bool quotes =
        (gs_violation_subject(gs_map_get(gs_slice_make(state.bytes, state.length), "violation"), &subject) &&
         (gs_erasure_has(core, subject.type, subject.id) || gs_core_hides_actor(core, subject.actor, subject.clock)));
    gs_buffer_close(&state);
    return quotes;
}

static int visit_all(const struct gs_core *core, gs_erased_subject_fn visit, void *context) {
    struct gs_order_place place;
    const struct gs_cell *cell =
        (const struct gs_cell *)gs_order_after(&core->cells.listed, gs_slice_make(prefix, PREFIX_LENGTH), &place);
    int result = 0;
    while (result == 0 && cell != NULL && gs_slice_is(gs_cell_type(cell), GS_ERASED_SUBJECT_TYPE)) {
        result = visit(context, gs_cell_id(cell), cell->updated);
        cell = (const struct gs_cell *)gs_order_next(&core->cells.listed, &place);
    }
    return result;
}

int gs_core_visit_erased_subjects(const struct gs_core *core, const struct gs_update *update,
                                  gs_erased_subject_fn visit, void *context) {
    if (update == NULL) {
        return visit_all(core, visit, context);
    }
    int result = 0;
    for (uint32_t i = 0; result == 0 && i < update->publish_count; i++) {
        if (is_record(update->publishes[i].key)) {
            const struct gs_slice id =
                gs_slice_make(update->publishes[i].key.bytes + PREFIX_LENGTH, GS_PLAYER_ID_LENGTH);
            result = visit(context, id, gs_core_erasure_cutoff(core, id));
        }
    }
    return result;
}
