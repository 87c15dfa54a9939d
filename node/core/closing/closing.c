#include "node/core/closing/closing.h"
#include "node/base/items.h"
#include "node/core/closing/confirm.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/private.h"
#include "node/core/closing/suspension.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/log/base.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/joining.h"
#include "node/core/receive/causal.h"
#include "node/core/replica.h"

#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>

enum { TELL_RETIRED_MS = 10000 }; /* a region that comes back after it was retired has so long to hear of it */

/* The change that sets `name` of the aggregate itself, or NULL. */
static const struct gs_change *find_set(const struct gs_delta *delta, const char *name) {
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == GS_OP_SET && change->path.depth == 1 && gs_slice_is(change->path.names[0], name)) {
            return change;
        }
    }
    return NULL;
}

static struct gs_closing_decision read_origin(const struct gs_event_change *change) {
    struct gs_closing_decision decision = {0};
    const struct gs_change *closed = find_set(&change->delta, "closed");
    if (!gs_hex_parse(change->aggregate_id, decision.of.bytes, GS_ORIGIN_SIZE)) {
        return decision;
    }
    if (closed != NULL) {
        int64_t final = gs_item_integer(closed->value);
        decision.kind = GS_DECIDES_CLOSING;
        decision.is_confirmed = find_set(&change->delta, GS_CONFIRMED_FIELD) != NULL;
        decision.final = final > 0 ? (uint64_t) final : 0;
    } else if (find_set(&change->delta, "closing") != NULL) {
        decision.kind = GS_DECIDES_PROPOSAL;
    }
    return decision;
}

static struct gs_closing_decision read_suspension(struct gs_slice value) {
    struct gs_closing_decision decision = {.kind = GS_DECIDES_SUSPENSION};
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    gs_read_array_exact(&reader, 4);
    decision.step = gs_read_u32(&reader, GS_SUSPENSION_ENDS);
    const bool has_key = gs_hex_parse(gs_read_str(&reader, SIZE_MAX), decision.key.bytes, sizeof decision.key.bytes);
    const bool has_origin = gs_hex_parse(gs_read_str(&reader, SIZE_MAX), decision.of.bytes, GS_ORIGIN_SIZE);
    decision.final = gs_read_uint(&reader);
    return has_key && has_origin && reader.error == 0 ? decision : (struct gs_closing_decision){0};
}

static struct gs_closing_decision read_member(const struct gs_event_change *change) {
    const struct gs_change *suspension = find_set(&change->delta, GS_SUSPENSION_FIELD);
    if (suspension != NULL) {
        return read_suspension(suspension->value);
    }
    if (find_set(&change->delta, GS_PEER_LEASE_FIELD) != NULL) {
        return (struct gs_closing_decision){.kind = GS_DECIDES_LEASE};
    }
    struct gs_closing_decision decision = {0};
    const struct gs_change *heir = find_set(&change->delta, "heir");
    if (heir == NULL || gs_value_kind(heir->value) != GS_KIND_STR ||
        !gs_hex_parse(change->aggregate_id, decision.key.bytes, sizeof decision.key.bytes)) {
        return decision;
    }
    if (gs_hex_parse(gs_item_text(heir->value), decision.heir.bytes, sizeof decision.heir.bytes)) {
        decision.kind = GS_DECIDES_RETIREMENT;
    }
    return decision;
}

struct gs_closing_decision gs_closing_read_change(const struct gs_event_change *change) {
    if (gs_slice_is(change->aggregate_type, GS_ORIGIN_TYPE)) {
        return read_origin(change);
    }
    return gs_slice_is(change->aggregate_type, GS_MEMBER_TYPE) ? read_member(change) : (struct gs_closing_decision){0};
}

const struct gs_closed *gs_closing_find(const struct gs_core *core, const gs_origin *origin) {
    const struct gs_origin_state *state = core->closings->closed_count > 0 ? gs_registry_find(core, origin) : NULL;
    return state != NULL && state->closed > 0 ? &core->closings->closed[state->closed - 1] : NULL;
}

bool gs_closing_begun(const struct gs_core *core, const gs_origin *origin) {
    const struct gs_origin_state *state = gs_registry_find(core, origin);
    return state != NULL && state->closing;
}

/* The proposals of an origin that has been closed: the one that led there needs no more votes. */
static void settle_proposals(struct gs_core *core, const struct gs_closed *closed) {
    for (uint32_t i = 0; i < core->closings->proposal_count; i++) {
        struct gs_proposal *proposal = &core->closings->proposals[i];
        proposal->over = proposal->over ||
                         (gs_origin_equal(&proposal->of, &closed->of) && gs_origin_equal(&proposal->by, &closed->by));
    }
}

void gs_closing_restored(struct gs_core *core) {
    for (uint32_t i = 0; i < core->closings->proposal_count; i++) {
        struct gs_origin_state *of = gs_registry_find(core, &core->closings->proposals[i].of);
        if (of != NULL) {
            of->closing = true;
        }
    }
    for (uint32_t i = 0; i < core->closings->closed_count; i++) {
        struct gs_origin_state *of = gs_registry_find(core, &core->closings->closed[i].of);
        if (of != NULL && of->closed == 0) {
            of->closed = i + 1;
        }
        settle_proposals(core, &core->closings->closed[i]);
    }
    gs_suspensions_review(core);
}

bool gs_closing_is_retired(const struct gs_core *core, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->closings->retired_count; i++) {
        if (memcmp(&core->closings->retired[i].key, key, sizeof *key) == 0) {
            return true;
        }
    }
    return false;
}

bool gs_closing_is_succeeded(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_trust_entry *successor = gs_trust_find_successor(core->config.trust, key);
    return successor != NULL && gs_joining_has_written(core, &successor->key);
}

bool gs_closing_is_ended(const struct gs_core *core, const gs_public_key *key) {
    return gs_closing_is_retired(core, key) || gs_closing_is_succeeded(core, key);
}

bool gs_closing_is_handed_on(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->closings->proposal_count; i++) {
        const struct gs_origin_state *of = gs_registry_find(core, &core->closings->proposals[i].of);
        const struct gs_origin_state *by = gs_registry_find(core, &core->closings->proposals[i].by);
        if (of != NULL && by != NULL && memcmp(&of->key, &core->config.keys.public_key, sizeof of->key) == 0 &&
            memcmp(&by->key, &of->key, sizeof by->key) != 0 && !gs_suspension_closes(core, &by->origin, &of->origin)) {
            return true;
        }
    }
    return false;
}

bool gs_closing_is_over(const struct gs_core *core, const gs_public_key *key) {
    bool over = gs_closing_is_ended(core, key);
    for (uint32_t i = 0; over && i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        over = memcmp(&origin->key, key, sizeof *key) != 0 ||
               gs_vector_seq(&core->origins.applied, &origin->origin) == 0 ||
               gs_closing_find(core, &origin->origin) != NULL;
    }
    return over;
}

bool gs_closing_has_retirement(const struct gs_core *core, const struct gs_vector *vector, const gs_public_key *key) {
    for (uint32_t i = 0; i < core->closings->retired_count; i++) {
        const struct gs_retired *retired = &core->closings->retired[i];
        if (memcmp(&retired->key, key, sizeof *key) == 0 && gs_vector_seq(vector, &retired->by) >= retired->seq) {
            return true;
        }
    }
    return false;
}

bool gs_closing_ends_link(const struct gs_core *core, const struct gs_peer_state *peer) {
    const gs_public_key *own = &core->config.keys.public_key;
    if (core->mode.retired && peer->heard && !gs_vector_covers(&peer->told, gs_base_heads(core))) {
        return true; /* the peer could only use a snapshot of this state, which is stale and has lost writes */
    }
    if (gs_closing_is_over(core, own)) {
        /* Who decided it may have lost its disk since: then we are who can bring the decision back. */
        return !gs_closing_is_retired(core, own) || gs_closing_has_retirement(core, &peer->told, own);
    }
    bool told =
        core->mono_ms - peer->up_mono_ms >= TELL_RETIRED_MS || gs_closing_has_retirement(core, &peer->told, &peer->key);
    /* Who still runs with a key that was rotated hears of it by the proposal, before all is closed. */
    told = told || !gs_closing_is_retired(core, &peer->key);
    return told && gs_closing_is_over(core, &peer->key);
}

bool gs_closing_inherits(const struct gs_core *core, const gs_origin *origin, const gs_origin *heir) {
    const struct gs_closed *closed = gs_closing_find(core, origin);
    for (uint32_t i = 0; closed != NULL && i < core->closings->closed_count; i++) {
        if (gs_origin_equal(&closed->by, heir)) {
            return true;
        }
        closed = gs_closing_find(core, &closed->by);
    }
    return false;
}

const struct gs_proposal *gs_closing_find_proposal(const struct gs_core *core, const gs_origin *of,
                                                   const gs_origin *by) {
    for (uint32_t i = 0; i < core->closings->proposal_count; i++) {
        const struct gs_proposal *proposal = &core->closings->proposals[i];
        if (gs_origin_equal(&proposal->of, of) && gs_origin_equal(&proposal->by, by)) {
            return proposal;
        }
    }
    return NULL;
}

/* True if what waits of `other` may ask for more of an origin that is being closed. Of the lives of its own key only
 * one that has proposed to close it may: what that depends on is in its closing. The others have no vote. */
static bool may_ask_for(const struct gs_core *core, const struct gs_origin_state *other,
                        const struct gs_origin_state *of) {
    return (memcmp(&other->key, &of->key, sizeof of->key) != 0 ||
            gs_closing_find_proposal(core, &of->origin, &other->origin) != NULL) &&
           !gs_suspension_mutes(core, &other->key, &of->origin);
}

/* How far batches that wait here depend on the origin. */
static uint64_t find_limit(const struct gs_core *core, const struct gs_origin_state *of) {
    uint64_t limit = 0;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *other = core->origins.list[i];
        struct gs_batch_head head;
        if (!gs_causal_peek(core, other, &head) || !may_ask_for(core, other, of)) {
            continue;
        }
        for (uint32_t j = 0; j < head.dep_count; j++) {
            struct gs_head dep;
            gs_batch_dep(&head, j, &dep);
            limit = gs_origin_equal(&dep.origin, &of->origin) && dep.seq > limit ? dep.seq : limit;
        }
    }
    return limit;
}

/* Returns the closing beyond which the batch, or an event on which it depends, lies; or NULL. */
static const struct gs_closed *find_exceeded(const struct gs_core *core, const struct gs_batch_head *head) {
    for (uint32_t i = 0; i <= head->dep_count && core->closings->closed_count > 0; i++) {
        struct gs_head event = {.origin = head->origin, .seq = gs_batch_last_seq(head)};
        if (i < head->dep_count) {
            gs_batch_dep(head, i, &event);
        }
        const struct gs_closed *closed = gs_closing_find(core, &event.origin);
        if (closed != NULL && event.seq > closed->final) {
            return closed;
        }
    }
    return NULL;
}

/* Starts of others do not ask us any more (node/core/identity/start.c). What such a disk may have lost depends on our
 * closings, and so comes after them: were it here, its numbers could be given out again. */
static bool has_left(const struct gs_core *core) {
    const gs_public_key *own = &core->config.keys.public_key;
    return gs_closing_is_retired(core, own) && gs_closing_is_over(core, own);
}

int gs_closing_takes(const struct gs_core *core, const struct gs_batch_head *head) {
    const struct gs_closed *exceeded = find_exceeded(core, head);
    if (exceeded != NULL) { /* a suspended region removes such events itself, whoever wrote them */
        const bool may_be_suspended = core->closings->open_suspension_count > 0;
        return may_be_suspended || gs_suspension_closes(core, &exceeded->by, &exceeded->of) ? GS_EBUSY : GS_EENDED;
    }
    if (has_left(core)) {
        return GS_EBUSY;
    }
    if (core->closings->proposal_count == 0 || gs_closing_find(core, &head->origin) != NULL) {
        return 0;
    }
    const struct gs_origin_state *origin = gs_registry_find(core, &head->origin);
    bool begun = origin != NULL && gs_closing_begun(core, &head->origin);
    return begun && gs_batch_last_seq(head) > find_limit(core, origin) ? GS_EBUSY : 0;
}

/* True if a batch waits for an event of the origin whose number is here, in another batch: what follows there proves a
 * fork, which nobody would notice if it were not asked for. */
static bool is_contradicted(const struct gs_core *core, const gs_origin *origin, uint64_t seq) {
    for (uint32_t i = 0; i < core->origins.count; i++) {
        struct gs_batch_head head;
        struct gs_head blocker;
        if (gs_causal_peek(core, core->origins.list[i], &head) && !gs_causal_unblocked(core, &head, &blocker) &&
            gs_origin_equal(&blocker.origin, origin) && blocker.seq <= seq) {
            return true;
        }
    }
    return false;
}

bool gs_closing_wants(const struct gs_core *core, const gs_origin *origin) {
    const struct gs_closed *closed = gs_closing_find(core, origin);
    uint64_t seq = gs_vector_seq(&core->origins.applied, origin);
    if (has_left(core)) {
        return false;
    }
    if (closed != NULL) {
        return seq < closed->final;
    }
    const struct gs_origin_state *state = gs_registry_find(core, origin);
    return state == NULL || !gs_closing_begun(core, origin) || seq < find_limit(core, state) ||
           is_contradicted(core, origin, seq);
}

static bool waits_beyond(const struct gs_core *core, const struct gs_origin_state *origin) {
    struct gs_batch_head head;
    return gs_causal_peek(core, origin, &head) && find_exceeded(core, &head) != NULL;
}

void gs_closing_abandon(struct gs_core *core, const gs_origin *by, const gs_origin *origin, uint64_t seq) {
    const bool is_suspension =
        gs_suspension_closes(core, by, origin) || gs_suspension_holds(core, &core->config.keys.public_key);
    if (gs_base_position(core) > 0 && !(is_suspension && core->config.sets_log_aside)) {
        return; /* a log that does not begin at its beginning cannot be cut: the region stays as it is, for people */
    }
    gs_fork_discard_branch(core, origin, seq, is_suspension);
}

static void add_proposal(struct gs_core *core, const gs_origin *by, const struct gs_event *event, const gs_origin *of) {
    struct gs_closings *closings = core->closings;
    struct gs_origin_state *origin = gs_registry_find(core, of);
    if (gs_closing_find_proposal(core, of, by) != NULL) {
        return;
    }
    gs_array_reserve((void **)&closings->proposals, &closings->proposal_capacity, closings->proposal_count,
                     sizeof *closings->proposals);
    closings->proposals[closings->proposal_count++] =
        (struct gs_proposal){.of = *of, .by = *by, .seq = event->seq, .clock = event->clock};
    closings->suspension_mono_ms = 0;
    if (origin != NULL) {
        origin->closing = true;
        gs_causal_clear(core, origin); /* from now on only what others depend on */
    }
    closings->self_ended = closings->self_ended || (origin != NULL && origin == core->origins.self);
    closings->key_ended = closings->key_ended || gs_closing_is_handed_on(core);
}

static void add_closed(struct gs_core *core, const gs_origin *by, const struct gs_event *event,
                       const struct gs_closing_decision *decision) {
    struct gs_closings *closings = core->closings;
    if (gs_closing_find(core, &decision->of) != NULL) {
        return;
    }
    gs_array_reserve((void **)&closings->closed, &closings->closed_capacity, closings->closed_count,
                     sizeof *closings->closed);
    closings->closed[closings->closed_count++] =
        (struct gs_closed){.of = decision->of, .by = *by, .seq = event->seq, .final = decision->final};
    struct gs_origin_state *of = gs_registry_find(core, &decision->of);
    if (of != NULL) {
        of->closed = closings->closed_count;
    }
    settle_proposals(core, &closings->closed[closings->closed_count - 1]);
    for (uint32_t i = 0; i < core->origins.count; i++) {
        if (waits_beyond(core, core->origins.list[i])) {
            gs_causal_clear(core, core->origins.list[i]); /* it is held when it comes again */
        }
    }
}

static void add_retired(struct gs_core *core, const gs_origin *by, const struct gs_event *event,
                        const struct gs_closing_decision *decision) {
    struct gs_closings *closings = core->closings;
    gs_array_reserve((void **)&closings->retired, &closings->retired_capacity, closings->retired_count,
                     sizeof *closings->retired);
    closings->retired[closings->retired_count++] =
        (struct gs_retired){.key = decision->key, .heir = decision->heir, .by = *by, .seq = event->seq};
    /* A running region accepts writes until it has the retirement, so its earlier silence must not count as an end. */
    for (uint32_t i = 0; gs_peer_lease_responds(core, &decision->key) && i < core->origins.count; i++) {
        if (memcmp(&core->origins.list[i]->key, &decision->key, sizeof decision->key) == 0) {
            core->origins.list[i]->moved_mono_ms = core->mono_ms;
        }
    }
}

void gs_closing_apply(struct gs_core *core, const gs_origin *by, const struct gs_event *event) {
    for (uint32_t i = 0; i < event->change_count; i++) {
        struct gs_closing_decision decision = gs_closing_read_change(&event->changes[i]);
        switch (decision.kind) {
        case GS_DECIDES_NOTHING:
            break;
        case GS_DECIDES_PROPOSAL:
            add_proposal(core, by, event, &decision.of);
            break;
        case GS_DECIDES_CLOSING:
            add_closed(core, by, event, &decision);
            break;
        case GS_DECIDES_RETIREMENT:
            add_retired(core, by, event, &decision);
            break;
        case GS_DECIDES_LEASE:
            gs_peer_lease_notice(core, by);
            break;
        case GS_DECIDES_SUSPENSION:
            gs_suspension_apply(core, by, event, &decision);
            break;
        }
    }
}

static void add_vote(struct gs_proposal *proposal, const gs_origin *by, uint64_t seq) {
    for (uint32_t i = 0; i < proposal->vote_count; i++) {
        if (gs_origin_equal(&proposal->votes[i].by, by)) {
            return;
        }
    }
    gs_array_reserve((void **)&proposal->votes, &proposal->vote_capacity, proposal->vote_count,
                     sizeof *proposal->votes);
    proposal->votes[proposal->vote_count++] = (struct gs_vote){.by = *by, .seq = seq};
}

void gs_closing_vote(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head) {
    gs_suspension_confirm(core, origin, gs_batch_last_seq(head));
    for (uint32_t i = 0; i < core->closings->proposal_count; i++) {
        struct gs_proposal *proposal = &core->closings->proposals[i];
        if (!proposal->over && gs_vector_seq(&origin->witnessed, &proposal->by) >= proposal->seq) {
            add_vote(proposal, &origin->origin, gs_batch_last_seq(head));
        }
    }
    gs_suspensions_review(core);
}

void gs_closing_close(struct gs_core *core) {
    struct gs_closings *closings = core->closings;
    for (uint32_t i = 0; i < closings->proposal_count; i++) {
        free(closings->proposals[i].votes);
    }
    for (uint32_t i = 0; i < closings->suspension_count; i++) {
        free(closings->suspensions[i].votes);
    }
    free(closings->suspensions);
    free(closings->proposals);
    free(closings->closed);
    free(closings->retired);
    *closings = (struct gs_closings){0};
}

void gs_takeover_notice(struct gs_core *core, const struct gs_delta *delta) {
    if (core->closings->closed_count == 0 || core->origins.self == NULL || core->mode.recovering) {
        return; /* a start walks unless GS_NOTE_TAKEOVER says otherwise */
    }
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == GS_OP_TRANSFER && gs_closing_inherits(core, &change->target, &core->origins.self->origin)) {
            core->closings->takeover.is_due = true;
        }
    }
}
