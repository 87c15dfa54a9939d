#include "node/core/closing/suspension.h"

#include "node/core/closing/private.h"
#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"

static bool is_past(const struct gs_core *core, const struct gs_past *past, const struct gs_vote *event) {
    return event->seq > 0 && (past->head == NULL || gs_past_seq(core, past, &event->by) >= event->seq);
}

static struct gs_suspension *find(const struct gs_core *core, const struct gs_closing_decision *decision) {
    for (uint32_t i = 0; i < core->closings->suspension_count; i++) {
        struct gs_suspension *suspension = &core->closings->suspensions[i];
        if (suspension->proposed.seq == decision->final && gs_origin_equal(&suspension->proposed.by, &decision->of) &&
            gs_key_equal(&suspension->key, &decision->key)) {
            return suspension;
        }
    }
    return NULL;
}

static void add_vote(struct gs_suspension *suspension, const struct gs_vote *vote) {
    gs_array_reserve((void **)&suspension->votes, &suspension->vote_capacity, suspension->vote_count,
                     sizeof *suspension->votes);
    suspension->votes[suspension->vote_count++] = *vote;
}

void gs_suspension_apply(struct gs_core *core, const gs_origin *by, const struct gs_event *event,
                         const struct gs_closing_decision *decision) {
    struct gs_closings *closings = core->closings;
    const struct gs_vote step = {.by = *by, .seq = event->seq};
    closings->suspension_mono_ms = 0;
    if (decision->step == GS_SUSPENSION_PROPOSES) {
        gs_array_reserve((void **)&closings->suspensions, &closings->suspension_capacity, closings->suspension_count,
                         sizeof *closings->suspensions);
        struct gs_suspension *added = &closings->suspensions[closings->suspension_count++];
        *added = (struct gs_suspension){.key = decision->key, .proposed = step, .clock = event->clock};
        closings->open_suspension_count++;
        add_vote(added, &step);
        return;
    }
    struct gs_suspension *suspension = find(core, decision);
    if (suspension == NULL || suspension->ended.seq > 0) {
        return;
    }
    if (decision->step == GS_SUSPENSION_ENDS) {
        suspension->ended = step;
    }
    if (decision->step == GS_SUSPENSION_ENDS || suspension->held.seq > 0) {
        return;
    }
    if (decision->step == GS_SUSPENSION_HOLDS) {
        suspension->held = step;
        suspension->vote_count = 1;
        closings->held_suspension_count++;
        if (gs_key_equal(&suspension->key, &core->config.keys.public_key)) {
            closings->held_commit = core->log.open.number;
        }
    }
    add_vote(suspension, &step);
}

static bool has_witnessed(const struct gs_origin_state *origin, const struct gs_vote *event) {
    return event->seq > 0 && gs_vector_seq(&origin->witnessed, &event->by) >= event->seq;
}

void gs_suspension_confirm(struct gs_core *core, const struct gs_origin_state *origin, uint64_t seq) {
    for (uint32_t i = 0; i < core->closings->suspension_count; i++) {
        struct gs_suspension *suspension = &core->closings->suspensions[i];
        bool is_new = has_witnessed(origin, &suspension->held) && !has_witnessed(origin, &suspension->ended);
        for (uint32_t j = 1; is_new && j < suspension->vote_count; j++) {
            is_new = !gs_origin_equal(&suspension->votes[j].by, &origin->origin);
        }
        if (is_new) {
            add_vote(suspension, &(struct gs_vote){origin->origin, seq});
        }
    }
}

/* An end that only the driver and the region have is lost with the driver's disk, and the others then close the
 * driver's origin without the region's vote. Nothing may rely on such an end. */
static bool is_end_witnessed(const struct gs_core *core, const struct gs_suspension *suspension) {
    const struct gs_origin_state *driver = gs_registry_find(core, &suspension->ended.by);
    bool has_third = false;
    for (uint32_t i = 0; driver != NULL && i < core->origins.count; i++) {
        const struct gs_origin_state *other = core->origins.list[i];
        if (gs_key_equal(&other->key, &suspension->key) || gs_key_equal(&other->key, &driver->key)) {
            continue;
        }
        if (has_witnessed(other, &suspension->ended)) {
            return true;
        }
        const struct gs_trust_entry *trusted = gs_trust_find_key(core->config.trust, &other->key);
        has_third = has_third || (trusted != NULL && gs_proof_is_live(core, &(struct gs_past){0}, trusted));
    }
    return !has_third;
}

void gs_suspensions_review(struct gs_core *core) {
    struct gs_closings *closings = core->closings;
    for (uint32_t i = 0; closings->open_suspension_count > 0 && i < closings->suspension_count; i++) {
        struct gs_suspension *suspension = &closings->suspensions[i];
        if (!suspension->is_over && suspension->ended.seq > 0 &&
            (suspension->held.seq == 0 || is_end_witnessed(core, suspension))) {
            suspension->is_over = true;
            closings->open_suspension_count--;
        }
    }
}

const gs_origin *gs_suspension_driver(const struct gs_core *core, const struct gs_past *past,
                                      const struct gs_suspension *suspension) {
    const gs_origin *driver = &suspension->proposed.by;
    for (uint32_t i = 0; i < core->closings->closed_count; i++) {
        const struct gs_closed *closed = gs_closing_find(core, driver);
        if (closed == NULL || !is_past(core, past, &(struct gs_vote){closed->by, closed->seq})) {
            break;
        }
        driver = &closed->by;
    }
    return driver;
}

bool gs_suspension_has_voted(const struct gs_core *core, const struct gs_past *past,
                             const struct gs_suspension *suspension, const gs_public_key *key) {
    for (uint32_t i = suspension->held.seq > 0 ? 1 : 0; i < suspension->vote_count; i++) {
        const struct gs_origin_state *voter = gs_registry_find(core, &suspension->votes[i].by);
        if (voter != NULL && gs_key_equal(&voter->key, key) && is_past(core, past, &suspension->votes[i])) {
            return true;
        }
    }
    return false;
}

const struct gs_trust_entry *gs_suspension_find_nonvoter(const struct gs_core *core, const struct gs_past *past,
                                                         const struct gs_suspension *suspension) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (!gs_key_equal(&trusted->key, &suspension->key) && gs_proof_is_live(core, past, trusted) &&
            !gs_suspension_has_voted(core, past, suspension, &trusted->key)) {
            return trusted;
        }
    }
    return NULL;
}

bool gs_suspension_allows(const struct gs_core *core, const struct gs_past *past,
                          const struct gs_closing_decision *decision) {
    const struct gs_suspension *suspension = find(core, decision);
    if (decision->step == GS_SUSPENSION_PROPOSES || decision->step == GS_SUSPENSION_VOTES) {
        return !gs_key_equal(&decision->key, &past->origin->key);
    }
    return suspension != NULL && is_past(core, past, &suspension->proposed) &&
           gs_origin_equal(gs_suspension_driver(core, past, suspension), &past->origin->origin) &&
           (decision->step == GS_SUSPENSION_ENDS || gs_suspension_find_nonvoter(core, past, suspension) == NULL);
}

static bool holds_in(const struct gs_core *core, const struct gs_past *past, const struct gs_suspension *suspension,
                     const gs_public_key *key) {
    return gs_key_equal(&suspension->key, key) && is_past(core, past, &suspension->held) &&
           !is_past(core, past, &suspension->ended);
}

/* Whatever a member has accepted because of the key (gs_suspension_mutes) precedes its confirmation of the hold. */
bool gs_suspension_exempts(const struct gs_core *core, const struct gs_past *past, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &core->closings->suspensions[i];
        if (holds_in(core, past, suspension, key) && gs_suspension_find_nonvoter(core, past, suspension) == NULL) {
            return true;
        }
    }
    return false;
}

bool gs_suspension_may_close(const struct gs_core *core, const struct gs_past *past, const gs_origin *by,
                             const gs_public_key *key) {
    for (uint32_t i = 0; i < core->closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &core->closings->suspensions[i];
        if (holds_in(core, past, suspension, key) &&
            gs_origin_equal(gs_suspension_driver(core, past, suspension), by)) {
            return true;
        }
    }
    return false;
}

bool gs_suspension_closes(const struct gs_core *core, const gs_origin *by, const gs_origin *of) {
    const struct gs_origin_state *state = core->closings->held_suspension_count > 0 ? gs_registry_find(core, of) : NULL;
    const struct gs_origin_state *closer = state != NULL ? gs_registry_find(core, by) : NULL;
    if (closer == NULL || gs_key_equal(&closer->key, &state->key) || gs_closing_is_retired(core, &state->key)) {
        return false;
    }
    for (uint32_t i = 0; i < core->closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &core->closings->suspensions[i];
        if (suspension->held.seq > 0 && gs_key_equal(&suspension->key, &state->key) &&
            (gs_origin_equal(&suspension->held.by, by) || gs_closing_inherits(core, &suspension->held.by, by))) {
            return true;
        }
    }
    return false;
}

bool gs_suspension_holds(const struct gs_core *core, const gs_public_key *key) {
    bool holds = false;
    for (uint32_t i = 0; !holds && core->closings->open_suspension_count > 0 && i < core->closings->suspension_count;
         i++) {
        const struct gs_suspension *suspension = &core->closings->suspensions[i];
        holds = suspension->held.seq > 0 && !suspension->is_over && gs_key_equal(&suspension->key, key);
    }
    return holds;
}

bool gs_suspension_excludes(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; core->closings->open_suspension_count > 0 && i < core->closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &core->closings->suspensions[i];
        if (!suspension->is_over && gs_key_equal(&suspension->key, key) &&
            (suspension->held.seq > 0 ||
             gs_suspension_has_voted(core, &(struct gs_past){0}, suspension, &core->config.keys.public_key))) {
            return true;
        }
    }
    return false;
}

/* True if the proposer may still write a closing that lacks the end of the suspension in its past. */
static bool may_be_unaware(const struct gs_core *core, const struct gs_proposal *proposal,
                           const struct gs_suspension *suspension) {
    const struct gs_origin_state *by = gs_registry_find(core, &proposal->by);
    return by != NULL && by != core->origins.self && by->closed == 0 && !gs_key_equal(&by->key, &suspension->key) &&
           !gs_origin_equal(&by->origin, &suspension->ended.by) && !has_witnessed(by, &suspension->ended);
}

bool gs_suspension_mutes(const struct gs_core *core, const gs_public_key *key, const gs_origin *of) {
    const struct gs_closings *closings = core->closings;
    for (uint32_t i = 0; closings->held_suspension_count > 0 && i < closings->proposal_count; i++) {
        for (uint32_t j = 0; gs_origin_equal(&closings->proposals[i].of, of) && j < closings->suspension_count; j++) {
            const struct gs_suspension *suspension = &closings->suspensions[j];
            if (suspension->held.seq > 0 && gs_key_equal(&suspension->key, key) &&
                may_be_unaware(core, &closings->proposals[i], suspension)) {
                return true;
            }
        }
    }
    return gs_suspension_holds(core, key);
}

bool gs_suspension_holds_other(const struct gs_core *core, const gs_public_key *key) {
    bool holds = false;
    for (uint32_t i = 0; !holds && i < core->config.trust->count; i++) {
        const gs_public_key *other = &core->config.trust->entries[i].key;
        holds = !gs_key_equal(other, key) && gs_suspension_holds(core, other);
    }
    return holds;
}

const struct gs_origin_state *gs_suspension_find_own_driver(const struct gs_core *core) {
    const struct gs_past here = {0};
    for (uint32_t i = core->closings->suspension_count; i-- > 0;) {
        const struct gs_suspension *suspension = &core->closings->suspensions[i];
        if (holds_in(core, &here, suspension, &core->config.keys.public_key)) {
            return gs_registry_find(core, gs_suspension_driver(core, &here, suspension));
        }
    }
    return NULL;
}

uint32_t gs_suspensions_open_count(const struct gs_core *core) {
    return core->closings->open_suspension_count;
}

uint32_t gs_suspensions_held_count(const struct gs_core *core) {
    return core->closings->held_suspension_count;
}
