/* Moves the head of an origin past an applied batch, and notifies the modules that follow the heads. */
#include "node/base/assertion.h"
#include "node/core/closing/closing.h"
#include "node/core/digest/digest.h"
#include "node/core/forks/batch_cache.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/replica.h"

#include <string.h>

int gs_registry_advance(struct gs_core *core, struct gs_origin_state *state, const struct gs_batch_head *head) {
    GS_ASSERT(gs_origin_equal(&state->origin, &head->origin));
    for (uint32_t i = 0; i < head->dep_count; i++) {
        struct gs_head dep;
        gs_batch_dep(head, i, &dep);
        if (gs_vector_raise(&state->witnessed, &dep) != 0) {
            return GS_ENOMEM;
        }
    }
    struct gs_head now = {.origin = head->origin, .seq = gs_batch_last_seq(head), .hash = head->hash};
    if (gs_vector_set(&core->origins.applied, &now) != 0) {
        return GS_ENOMEM;
    }
    state->moved_mono_ms = core->mono_ms;
    state->clock_last = head->clock_last;
    struct gs_end *end = &state->ends[state->end_count++ % ENDS_KEPT];
    if (state->end_count > ENDS_KEPT) {
        gs_batch_cache_add(core, &(struct gs_head){.origin = state->origin, .seq = end->seq, .hash = end->hash});
    }
    *end = (struct gs_end){.seq = now.seq, .hash = now.hash};
    memcpy(state->tail_signature, head->signature, GS_SIGNATURE_SIZE);
    gs_clocks_observe(core, state);
    gs_closing_vote(core, state, head);
    return gs_digest_advanced(core, &now, state == core->origins.self);
}
