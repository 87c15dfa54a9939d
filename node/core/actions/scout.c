#include "node/core/actions/scout.h"

#include "node/core/actions/call.h"
#include "node/core/actions/private.h"
#include "node/core/actions/view.h"
#include "node/core/replica.h"
#include "node/core/rules/access.h"
#include "node/core/rules/rules.h"

enum { PAUSED_BYTES_MAX = 32 * 1024 * 1024 /* of all scouts; beyond it, calls start over after each load */ };

struct gs_scout {
    struct gs_action_run run;
    struct gs_script_pause pause;
    size_t counted_bytes;
};

/* During a pause, any aggregate may have changed or left the memory, and any schema may have been replaced. */
static void refresh(struct gs_action_run *run) {
    for (struct gs_action_target *target = run->targets; target != NULL; target = target->next) {
        const struct gs_slice type = target->key.aggregate_type;
        const struct gs_slice id = target->key.aggregate_id;
        target->cell = target->cell != NULL ? gs_cell_find(run->core, type, id) : NULL;
        target->state = NULL;
        target->is_loaded = false;
        if (target->source != NULL) {
            const struct gs_rules *rules = gs_rules_find(run->core, type);
            const struct gs_aggregate *state =
                target->cell != NULL ? target->cell->aggregate : gs_access_state(run->core, type, id);
            gs_action_view_move(target->source, state != NULL ? state : run->core->cells.empty,
                                rules != NULL ? &rules->schema : NULL);
        }
    }
}

const struct gs_read_key *gs_scout_advance(struct gs_core *core, struct gs_command *command) {
    struct gs_action_call *call = command->request.write.call;
    struct gs_arena *arena = &call->progress.scout_arena;
    if (call->progress.scout == NULL && core->calls->paused_bytes < PAUSED_BYTES_MAX) {
        const struct gs_scout fresh = {.run = {.core = core, .command = command, .call = call, .arena = arena}};
        call->progress.scout = gs_arena_copy(arena, &fresh, sizeof fresh);
    }
    struct gs_scout *scout = call->progress.scout;
    if (scout == NULL) {
        return NULL;
    }
    refresh(&scout->run);
    const bool has_paused = gs_calls_scout(&scout->run, &scout->pause);
    core->calls->paused_bytes += scout->pause.capacity - scout->counted_bytes;
    scout->counted_bytes = scout->pause.capacity;
    if (!has_paused || core->calls->paused_bytes > PAUSED_BYTES_MAX) {
        gs_scout_end(core, call);
        return NULL;
    }
    return &scout->run.missing->key;
}

void gs_scout_end(struct gs_core *core, struct gs_action_call *call) {
    if (call->progress.scout != NULL) {
        core->calls->paused_bytes -= call->progress.scout->counted_bytes;
        call->progress.scout = NULL;
        gs_arena_close(&call->progress.scout_arena);
    }
}
