/* This node's own part in closing origins: earlier incarnations of its key, and those of regions that it inherits from.
 *
 * A proposal waits until the origin has not moved for a while, so that what is on its way still counts; nothing depends
 * on that wait but how much a closing leaves behind. After a planned step nothing is on its way, so there is no wait.
 * A closing waits until it is proved by what is applied here. */
#include "node/base/assertion.h"
#include "node/base/items.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"
#include "node/core/closing/failure.h"
#include "node/core/closing/private.h"
#include "node/core/closing/suspension.h"
#include "node/core/drain/drain.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/identity/catch_up.h"
#include "node/core/identity/incarnation.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/members.h"
#include "node/core/peers/relay.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"

#include <sodium.h>
#include <string.h>

enum {
    FOLD_MS = 1000,
    ORPHAN_MS = 2000 /* nobody has it, for so long: what was on its way has arrived */
};

/* Sets /NAME of gs.origin/ORIGIN, as an event of ours; if `is_confirmed`, also /confirmed. */
static int write_decision(struct gs_core *core, const gs_origin *of, const char *event_type, const char *name,
                          uint64_t value, bool is_confirmed) {
    /* An origin is closed once, and each step has its own batch, on which the votes and the next step depend. */
    GS_ASSERT(gs_closing_find(core, of) == NULL && core->log.writer.count == 0);
    char id[2 * GS_ORIGIN_SIZE + 1];
    struct gs_buffer number = {0};
    gs_write_uint(&number, value);
    sodium_bin2hex(id, sizeof id, of->bytes, GS_ORIGIN_SIZE);
    const struct gs_slice paths[] = {gs_slice_make(name, strlen(name)),
                                     gs_slice_make(GS_CONFIRMED_FIELD, strlen(GS_CONFIRMED_FIELD))};
    const struct gs_slice seq = gs_slice_make(number.bytes, number.length);
    const struct gs_op ops[] = {{.kind = GS_OP_SET, .path = {.depth = 1, .names = &paths[0]}, .value = seq},
                                {.kind = GS_OP_SET, .path = {.depth = 1, .names = &paths[1]}, .value = seq}};
    int error = gs_write_own_ops(core, event_type, (struct gs_slice){0}, gs_characters_of(GS_ORIGIN_TYPE),
                                 gs_characters_of(id), ops, is_confirmed ? 2 : 1);
    gs_buffer_close(&number);
    return error == GS_EBUSY || error == GS_EINVAL ? 0 : error; /* another time */
}

/* Every other member is linked, and tells of nothing of the origin beyond `seq`. One whose own disk was lost since it
 * voted may have taken more. */
static bool nobody_has(const struct gs_core *core, const gs_origin *origin, uint64_t seq) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        const struct gs_peer_state *peer = gs_relay_peer(core, &trusted->key);
        if (gs_stable_counts(core, trusted) && !gs_suspension_holds(core, &trusted->key) &&
            !gs_trust_follows(core->config.trust, &core->config.keys.public_key, &trusted->key) &&
            (peer == NULL || !peer->heard || gs_vector_seq(&peer->told, origin) > seq ||
             gs_vector_seq(&peer->known, origin) > seq)) {
            return false;
        }
    }
    return true;
}

/* What waits may go on waiting for batches that were on a disk which is lost: then nobody tells of them. */
static bool may_still_move(const struct gs_core *core, const struct gs_origin_state *of) {
    uint64_t seq = gs_vector_seq(&core->origins.applied, &of->origin);
    return of->forked || core->mono_ms - of->moved_mono_ms < core->config.close_after_ms ||
           gs_closing_may_be_a_rival(core, of) || (of->waiting != NULL && !nobody_has(core, &of->origin, seq));
}

/* True if the origin has stopped writing, and this node has all of its events that can still arrive. The process of a
 * rotated or retired key has announced an orderly stop, or is linked and has stored its retirement. A node that trusts
 * no other key can receive nothing in any case. */
static bool has_finished(const struct gs_core *core, const struct gs_origin_state *of) {
    const uint64_t seq = gs_vector_seq(&core->origins.applied, &of->origin);
    const struct gs_member_entry *member = gs_members_find(core, &of->key);
    const struct gs_peer_state *link = gs_members_link(core, &of->key);
    const bool has_stopped = link != NULL ? gs_closing_has_retirement(core, &link->told, &of->key) &&
                                                gs_vector_seq(&link->told, &of->origin) <= seq
                                          : member != NULL && member->member.head.intent == GS_MEMBER_LEAVING;
    return (has_stopped || core->config.trust->count == 1) && !of->forked && nobody_has(core, &of->origin, seq);
}

/* A life that began with a key after ours had taken its place: somebody has a copy of that key. Nothing of it is worth
 * waiting for, and it could go on for ever. */
static bool is_stolen(const struct gs_core *core, const struct gs_origin_state *of) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *other = core->origins.list[i];
        if (gs_trust_follows(core->config.trust, &core->origins.self->key, &of->key) &&
            memcmp(&other->key, &core->origins.self->key, sizeof other->key) == 0 &&
            memcmp(other->incarnation.bytes, of->incarnation.bytes, GS_INCARNATION_SIZE) < 0) {
            return true;
        }
    }
    return false;
}

/* A region that has the proposal takes no more of the origin, and has told what it had of it until then. */
static bool all_linked_have(const struct gs_core *core, const struct gs_proposal *proposal) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        if (gs_vector_seq(&core->peers.list[i].told, &proposal->by) < proposal->seq) {
            return false;
        }
    }
    return true;
}

/* A suspended region that is not down is returning, and closes its own earlier incarnations. It cannot do that after an
 * earlier driver's proposal, because its batches may depend on events that the members no longer accept. */
static bool is_due(const struct gs_core *core, const struct gs_origin_state *of, bool confirmed) {
    if (gs_suspension_closes(core, &core->origins.self->origin, &of->origin) && !gs_closing_is_ended(core, &of->key)) {
        return !of->forked && (of->closing || gs_failure_peer_is_down(core, &of->key));
    }
    return confirmed || !may_still_move(core, of) || has_finished(core, of) || is_stolen(core, of);
}

/* Each step goes into a batch of its own, so that the next one's depends on it. */
static int drive(struct gs_core *core, const struct gs_origin_state *of) {
    const struct gs_past here = {.origin = core->origins.self};
    uint64_t stored = gs_vector_seq(&core->log.stored, &core->origins.self->origin);
    uint64_t final = gs_vector_seq(&core->origins.applied, &of->origin);
    if (core->log.writer.count > 0 || of == core->origins.self || final == 0 ||
        gs_closing_find(core, &of->origin) != NULL) {
        return 0;
    }
    const struct gs_proposal *own = gs_closing_find_proposal(core, &of->origin, &core->origins.self->origin);
    bool confirmed = gs_confirm_covers(core, of);
    if (own == NULL) {
        bool mine = gs_proof_may_propose(core, &here, core->origins.self, of);
        return mine && is_due(core, of, confirmed)
                   ? write_decision(core, &of->origin, "gs.origin.closing", "closing", final, false)
                   : 0;
    }
    confirmed = confirmed && all_linked_have(core, own) && gs_proof_is_uncontested(core, &here, own);
    bool ready = own->seq <= stored && (confirmed || gs_proof_is_complete(core, &here, own));
    return ready ? write_decision(core, &of->origin, "gs.origin.closed", "closed", final, confirmed) : 0;
}

/* A life of our key that is over and yet later than ours: our clock was behind when ours began, and the log was not
 * there to tell. Only a later one may close it. */
static bool is_overtaken(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *other = core->origins.list[i];
        if (memcmp(&other->key, &core->origins.self->key, sizeof other->key) == 0 &&
            memcmp(other->incarnation.bytes, core->origins.self->incarnation.bytes, GS_INCARNATION_SIZE) > 0 &&
            !may_still_move(core, other)) {
            return true;
        }
    }
    return false;
}

/* True if somebody waits for our vote. An acknowledgement brings it; a node that has restarted may have forgotten that
 * it owes one. With `only_planned`, only the origins of rotated and retired keys count. */
static bool owes_vote(const struct gs_core *core, bool only_planned) {
    for (uint32_t i = 0; i < core->closings->proposal_count; i++) {
        const struct gs_proposal *proposal = &core->closings->proposals[i];
        const struct gs_origin_state *by = gs_registry_find(core, &proposal->by);
        bool voted = proposal->over || by == NULL || memcmp(&by->key, &core->origins.self->key, sizeof by->key) == 0 ||
                     gs_closing_find(core, &proposal->of) != NULL;
        for (uint32_t j = 0; !voted && j < proposal->vote_count; j++) {
            const struct gs_origin_state *voter = gs_registry_find(core, &proposal->votes[j].by);
            voted = voter != NULL && memcmp(&voter->key, &core->origins.self->key, sizeof voter->key) == 0;
        }
        const struct gs_origin_state *of = voted ? NULL : gs_registry_find(core, &proposal->of);
        if (!voted && (!only_planned || (of != NULL && gs_closing_is_ended(core, &of->key)))) {
            return true;
        }
    }
    return false;
}

/* A closed origin leaves the vectors that people see once every live member has applied the closing: whoever has that
 * has all of the origin, so its number says nothing any more. */
static int fold(struct gs_core *core) {
    struct gs_closings *closings = core->closings;
    struct gs_vector stable = {0};
    if (closings->folded_count == closings->closed_count || core->mono_ms - closings->fold_mono_ms < FOLD_MS) {
        return 0;
    }
    closings->fold_mono_ms = core->mono_ms;
    int error = gs_stable_vector(core, &stable);
    for (uint32_t i = 0; error == 0 && i < closings->closed_count; i++) {
        const struct gs_closed *closed = &closings->closed[i];
        struct gs_origin_state *of = gs_registry_find(core, &closed->of);
        if (of != NULL && !of->folded && gs_vector_seq(&stable, &closed->by) >= closed->seq) {
            of->folded = true;
            closings->folded_count++;
        }
    }
    gs_vector_close(&stable);
    return error;
}

/* Our disk was thought lost, and others are closing, or would close, a life of ours below what is here. */
static void abandon_orphans(struct gs_core *core) {
    uint64_t since = core->closings->orphan_mono_ms;
    core->closings->orphan_mono_ms = 0;
    for (uint32_t i = 0; i < core->closings->proposal_count && !gs_fork_must_discard(core); i++) {
        const struct gs_proposal *proposal = &core->closings->proposals[i];
        uint64_t seq = 0;
        if (gs_closing_find(core, &proposal->of) != NULL || !gs_proof_is_orphaned(core, proposal, &seq) ||
            !nobody_has(core, &proposal->of, seq)) {
            continue;
        }
        core->closings->orphan_mono_ms = since != 0 ? since : core->mono_ms;
        if (core->mono_ms - core->closings->orphan_mono_ms >= ORPHAN_MS) {
            gs_closing_abandon(core, &proposal->by, &proposal->of, seq);
        }
    }
}

int gs_closing_tick(struct gs_core *core, struct gs_update *update) {
    if (!gs_writer_may(core, GS_WRITER_CLOSINGS)) {
        return 0;
    }
    if (fold(core) != 0) {
        return GS_ENOMEM;
    }
    gs_takeover_review(core);
    if (owes_vote(core, gs_suspensions_open_count(core) == 0)) {
        gs_ack_schedule(core, 0);
    } else if (!gs_ack_is_scheduled(core) && owes_vote(core, false)) {
        gs_ack_schedule(core, core->config.ack_interval_ms);
    }
    if (core->mode.catching_up) {
        return 0;
    }
    abandon_orphans(core);
    int error = is_overtaken(core) ? gs_core_reincarnate(core) : 0;
    for (uint32_t i = 0; error == 0 && !core->mode.must_reload && i < core->origins.count; i++) {
        error = drive(core, core->origins.list[i]);
    }
    return error != 0 || core->mode.must_reload ? error : gs_takeover_tick(core, update);
}

int gs_closing_end_self(struct gs_core *core) {
    if (core->origins.self == NULL || core->mode.recovering) {
        return 0;
    }
    core->mode.retired =
        core->mode.retired || gs_closing_is_retired(core, &core->config.keys.public_key) || core->closings->key_ended;
    /* Unstored events force a reload, which would end all reads for as long as the store is unavailable. */
    const bool must_wait = core->mode.store_away && (core->log.writer.count > 0 || core->log.open.own_count > 0 ||
                                                     core->log.flight.own_count > 0);
    if (!core->closings->self_ended || must_wait) {
        return 0;
    }
    core->closings->self_ended = false;
    if (!core->mode.catching_up && gs_suspension_holds(core, &core->config.keys.public_key)) {
        gs_catch_up_begin(core); /* the region is stale, and its new writes might have to be removed again */
    }
    return core->mode.retired ? 0 : gs_core_reincarnate(core);
}

uint64_t gs_closing_deadline(const struct gs_core *core) {
    const struct gs_takeover *takeover = &core->closings->takeover;
    if (!takeover->is_walking || gs_drain_is_on(core)) {
        return UINT64_MAX;
    }
    return takeover->resume_mono_ms > core->mono_ms ? takeover->resume_mono_ms : core->mono_ms + 1;
}
