/* Validates the proposals and closings in a peer's batch against the causal past of that batch. */
#include "node/core/closing/closing.h"
#include "node/core/closing/suspension.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"

#include <string.h>

/* True if the closing follows from its batch's causal past, regardless of the local state. */
static bool is_proved(const struct gs_core *core, const struct gs_past *past,
                      const struct gs_closing_decision *decision) {
    const struct gs_proposal *proposal = gs_closing_find_proposal(core, &decision->of, &past->origin->origin);
    return proposal != NULL && decision->final == gs_past_seq(core, past, &decision->of) &&
           gs_proof_is_complete(core, past, proposal);
}

/* A confirmed closing needs no votes, but only the origin's own key may write one. It is not a proof: a node with more
 * events of the origin quarantines the closing, and never removes events for it (gs_closing_overtaken). */
static bool is_confirmed(const struct gs_core *core, const struct gs_past *past,
                         const struct gs_closing_decision *decision) {
    const struct gs_origin_state *of = gs_registry_find(core, &decision->of);
    const struct gs_proposal *proposal = gs_closing_find_proposal(core, &decision->of, &past->origin->origin);
    return decision->is_confirmed && of != NULL && memcmp(&of->key, &past->origin->key, sizeof of->key) == 0 &&
           proposal != NULL && decision->final == gs_past_seq(core, past, &decision->of) &&
           gs_proof_is_uncontested(core, past, proposal);
}

static bool is_borne_out(const struct gs_core *core, const struct gs_past *past,
                         const struct gs_closing_decision *decision) {
    const struct gs_origin_state *of = gs_registry_find(core, &decision->of);
    if (decision->kind == GS_DECIDES_PROPOSAL) {
        return of != NULL && of != past->origin && gs_past_seq(core, past, &of->origin) > 0 &&
               gs_proof_may_propose(core, past, past->origin, of);
    }
    if (decision->kind != GS_DECIDES_CLOSING) {
        return decision->kind != GS_DECIDES_SUSPENSION || gs_suspension_allows(core, past, decision);
    }
    return (is_proved(core, past, decision) || is_confirmed(core, past, decision)) &&
           gs_vector_seq(&core->origins.applied, &decision->of) <= decision->final;
}

int gs_closing_check(const struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                     const struct gs_event *events) {
    struct gs_past past = {.origin = origin, .head = head};
    for (uint32_t i = 0; i < head->count && !core->mode.recovering; i++) { /* logged batches were validated before */
        for (uint32_t j = 0; j < events[i].change_count; j++) {
            struct gs_closing_decision decision = gs_closing_read_change(&events[i].changes[j]);
            if (decision.kind != GS_DECIDES_NOTHING && !is_borne_out(core, &past, &decision)) {
                return GS_ECLOSING;
            }
        }
    }
    return 0;
}

void gs_closing_overtaken(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                          const struct gs_event *events) {
    struct gs_past past = {.origin = origin, .head = head};
    for (uint32_t i = 0; i < head->count && !gs_fork_must_discard(core); i++) {
        for (uint32_t j = 0; j < events[i].change_count && !gs_fork_must_discard(core); j++) {
            struct gs_closing_decision decision = gs_closing_read_change(&events[i].changes[j]);
            if (decision.kind == GS_DECIDES_CLOSING && is_proved(core, &past, &decision) &&
                gs_vector_seq(&core->origins.applied, &decision.of) > decision.final) {
                gs_closing_abandon(core, &origin->origin, &decision.of, decision.final);
            }
        }
    }
}
