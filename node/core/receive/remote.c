#include "node/core/receive/remote.h"
#include "gossip/sealed.h"
#include "node/base/assertion.h"
#include "node/base/work.h"
#include "node/core/closing/closing.h"
#include "node/core/cold/backpressure.h"
#include "node/core/cold/cold.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/forks.h"
#include "node/core/forks/old_deps.h"
#include "node/core/identity/catch_up.h"
#include "node/core/identity/incarnation.h"
#include "node/core/log/group.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/joining.h"
#include "node/core/receive/ack.h"
#include "node/core/receive/apply.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/receive/private.h"
#include "node/core/receive/untrusted.h"
#include "node/core/receive/vouch.h"
#include "node/core/replica.h"
#include "node/core/state/expiry.h"
#include "node/core/state/strip.h"

#include <string.h>

/* A batch that its origin's key does not vouch for, or that does not continue the chain: the link that brought it loses
 * its good name, and the batch is fetched elsewhere. */
static void refuse(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update) {
    core->stats.batches_refused++;
    gs_update_drop(update, peer->id);
}

/* The batch as far as our own log goes: 0 to go on, GS_EBUSY if it is there already, GS_EGAP, GS_ECHAIN: it contradicts
 * what is there. */
static int place_in_chain(const struct gs_core *core, const struct gs_origin_state *origin,
                          const struct gs_batch_head *head) {
    static const gs_hash none;
    if (gs_decision_forbids(core, head)) {
        return GS_EBUSY;
    }
    const struct gs_head *last = gs_vector_find(&core->origins.applied, &head->origin);
    uint64_t seq = last != NULL ? last->seq : 0;
    if (gs_batch_last_seq(head) <= seq) {
        return gs_registry_check_end(origin, gs_batch_last_seq(head), &head->hash) == 0 ? GS_EBUSY : GS_ECHAIN;
    }
    if (head->first_seq > seq + 1) {
        return GS_EGAP;
    }
    const gs_hash *expected = last != NULL ? &last->hash : &none;
    bool continues = head->first_seq == seq + 1 && memcmp(expected->bytes, head->prev_hash.bytes, GS_HASH_SIZE) == 0;
    return continues ? 0 : GS_ECHAIN;
}

/* What the origin signed is whole, so a wrong list or removal proof is the sender's fault: GS_ESIGNATURE.
 * GS_EUNTRUSTED: the signer of a proof is not in this node's trust file. */
static int attach(const struct gs_core *core, const struct gs_batch_head *head, const struct gs_record *record,
                  struct gs_event *events) {
    int error = gs_record_attach(record, events, head->count);
    if (error != 0) {
        return GS_ESIGNATURE;
    }
    return gs_removals_verify(core->config.trust, head, events);
}

/* Decodes, checks and applies a batch whose signature, chain and deps are in order. GS_EOVERCLAIM and GS_EFORMAT: it
 * must not be applied. GS_EGAP: not yet, memory is full, a state or an old dependency is being read, or an expiry
 * comes first. GS_ESIGNATURE: what travels beside it is not what its origin signed. `checked`: its own signature
 * was. */
static int apply_record(struct gs_core *core, struct gs_origin_state *origin, const struct gs_batch_head *head,
                        const struct gs_record *record, struct gs_slice bytes, bool checked) {
    /* No event of a closed origin follows its final one (closing/README.md). */
    GS_ASSERT(gs_closing_takes(core, head) == 0);
    /* The log holds one branch of each origin, and every batch that this one names (forks/README.md). A transfer of a
     * home therefore follows all earlier writes (step 3 of home/README.md). */
    GS_ASSERT(place_in_chain(core, origin, head) == 0 && gs_causal_ready(core, head));
    if (gs_backpressure_defers(core)) {
        return GS_EGAP;
    }
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    gs_work_begin_batch(origin->region, head->first_seq);
    int error = gs_old_deps_verify(core, origin, head);
    if (error == 0) {
        error = gs_batch_decode(head, &arena, &events);
    }
    if (error == 0) {
        error = attach(core, head, record, events);
    }
    if (error == 0 && !gs_events_are_readable(events, head->count)) {
        error = GS_EFORMAT;
    }
    if (error == 0 && !gs_cold_has_events(core, events, head->count)) {
        error = GS_EGAP;
    }
    if (error == 0) {
        error = gs_expiry_precede(core, head, events);
    }
    if (error == 0 && core->config.is_successor) {
        error = gs_strip_foreign(core, events, head->count, &arena, &bytes);
    }
    if (error == 0) {
        error = gs_events_admit(core, origin, head, events);
    }
    if (error == 0) {
        error = gs_group_keep_order(core, events, head->count) == 0 ? gs_events_apply(core, head, events) : GS_ENOMEM;
        error = error == 0 ? gs_registry_advance(core, origin, head) : GS_ENOMEM;
        if (error == 0) {
            gs_group_add_remote(core, bytes);
        }
        gs_vouch_applied(core, origin, checked);
        if (error == 0) {
            gs_decisions_note(core, head, events);
        }
        core->stats.events_remote += head->count;
        if (gs_ack_is_needed(head, events) && !core->ack->due) {
            gs_ack_schedule(core, core->config.ack_interval_ms);
        }
    }
    gs_work_end_batch();
    gs_arena_close(&arena);
    return error;
}

/* Our own origin's batches come back when our store has lost them: a new incarnation goes on, the old one's batches are
 * taken like anyone's. `place` GS_ECHAIN: their numbers were given out again meanwhile. */
static int meet_own_past(struct gs_core *core, const struct gs_batch_head *head, int place) {
    bool ours = gs_origin_equal(&head->origin, &core->origins.self->origin);
    bool unknown = place == GS_ECHAIN || gs_batch_last_seq(head) > gs_vector_seq(&core->origins.applied, &head->origin);
    return ours && unknown ? gs_core_reincarnate(core) : 0;
}

/* A region that is added again under its old name must begin later than the retired key, whose clock may have been
 * ahead. Otherwise that key would remain the region's latest incarnation. */
static int meet_namesake(struct gs_core *core, const struct gs_origin_state *origin) {
    const struct gs_origin_state *self = core->origins.self;
    const bool is_overtaken = core->mode.catching_up && strcmp(origin->region, self->region) == 0 &&
                              memcmp(&origin->key, &self->key, sizeof self->key) != 0 &&
                              memcmp(origin->incarnation.bytes, self->incarnation.bytes, GS_INCARNATION_SIZE) > 0;
    return is_overtaken && !gs_joining_has_written(core, &self->key) ? gs_core_reincarnate(core) : 0;
}

/* Everything that can be said of a batch before its turn has come. */
static int inspect(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_arrival *arrival,
                   struct gs_origin_state **ret_origin) {
    const struct gs_batch_head *head = &arrival->head;
    if (arrival->error != 0 && arrival->error != GS_EBUSY) {
        return arrival->error;
    }
    int error = gs_registry_resolve_vouched(core, head, gs_untrusted_is_vouched(core, peer, head), ret_origin);
    if (error != 0) {
        return error;
    }
    int place = place_in_chain(core, *ret_origin, head);
    if (place != GS_EBUSY && arrival->error == GS_EBUSY) {
        error = gs_batch_verify(head, &(*ret_origin)->key); /* what is there already goes without a check */
    }
    return error != 0 ? error : place;
}

/* A verified batch whose signature's bytes are whole, and what travels beside it too: who sends garbage there is blamed
 * at once, and it takes nobody's place in the queue. */
static int check_detached(const struct gs_core *core, const struct gs_batch_head *head,
                          const struct gs_record *record) {
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    int error = gs_batch_decode(head, &arena, &events);
    if (error == 0) {
        error = attach(core, head, record, events);
    } else {
        error = 0; /* its origin's fault: it is held when its turn comes */
    }
    gs_arena_close(&arena);
    return error;
}

/* A batch that contradicts what is there. Our own key's: another disk has gone on with our numbers. It proves that to
 * others by its own signature only; where a relay has spoilt that, another batch of the branch will. */
static void meet_fork(struct gs_core *core, struct gs_origin_state *origin, const struct gs_arrival *arrival,
                      struct gs_update *update) {
    if (arrival->checked || gs_batch_verify(&arrival->head, &origin->key) == 0) {
        gs_forks_found(core, origin, &arrival->record, update);
    }
}

/* A batch that is not next: it waits, and what is missing is asked for. */
static int wait_for_turn(struct gs_core *core, struct gs_peer_state *peer, struct gs_origin_state *origin,
                         const struct gs_arrival *arrival, struct gs_update *update) {
    int error = check_detached(core, &arrival->head, &arrival->record);
    if (error == GS_ESIGNATURE) {
        refuse(core, peer, update);
        return 0;
    }
    if (error == GS_EUNTRUSTED) {
        gs_untrusted_note(core, peer, &arrival->head);
        return 0;
    }
    if (error == 0) {
        gs_causal_put(core, origin, &arrival->head, arrival->bytes);
    }
    return error != 0 ? error : gs_late_wait(core, peer, &arrival->head, update);
}

/* A verified batch whose turn has come. */
static int take(struct gs_core *core, struct gs_peer_state *peer, struct gs_origin_state *origin,
                const struct gs_arrival *arrival, struct gs_update *update) {
    int error = gs_clocks_take(core, origin, &arrival->head) ? 0 : GS_ESKEW;
    if (error == 0) {
        error = apply_record(core, origin, &arrival->head, &arrival->record, arrival->bytes, arrival->checked);
    }
    if (error == GS_ENOMEM) {
        return error;
    }
    if (error == GS_ESIGNATURE) {
        refuse(core, peer, update); /* the detached data is not the one that was signed */
        return 0;
    }
    if (error == GS_EUNTRUSTED) {
        gs_untrusted_note(core, peer, &arrival->head); /* the batch is requested again */
        return 0;
    }
    if (error == GS_EGAP) {
        gs_causal_put(core, origin, &arrival->head, arrival->bytes);
        gs_causal_note_delay(core, origin);
        return 0;
    }
    if (error == 0) {
        return gs_causal_drain(core);
    }
    gs_held_put(core, &arrival->head, arrival->bytes, error);
    return 0;
}

/* True if nothing of the origin is taken for now: it has forked, or an earlier batch of it is held. */
static bool is_closed(const struct gs_core *core, const struct gs_origin_state *origin,
                      const struct gs_batch_head *head) {
    const struct gs_held *held = gs_held_find(core, &head->origin);
    return origin->forked || (held != NULL && head->first_seq > held->first_seq);
}

int gs_remote_record(struct gs_core *core, struct gs_peer_state *peer, const struct gs_arrival *arrival,
                     struct gs_update *update) {
    struct gs_origin_state *origin = NULL;
    int error = inspect(core, peer, arrival, &origin);
    if (error == GS_EBUSY) {
        core->stats.batches_duplicate++;
        return 0;
    }
    if (error == GS_EUNTRUSTED) {
        gs_untrusted_note(core, peer, &arrival->head); /* trust files may differ for a while, so the link stays */
        /* A peer may yet vouch for a revoked key, so the catch-up waits for its events. */
        const bool is_revoked =
            gs_trust_find_origin(core->config.trust, &arrival->head.origin, &arrival->head.incarnation) != NULL;
        return is_revoked ? 0 : gs_catch_up_note_untrusted(core, &arrival->head.origin);
    }
    if (error == GS_ENOMEM) { /* the registry is full, which a reload would not change */
        core->stats.batches_refused++;
        return gs_catch_up_note_untrusted(core, &arrival->head.origin);
    }
    if (error != 0 && error != GS_EGAP && error != GS_ECHAIN) {
        refuse(core, peer, update);
        return 0;
    }
    int failed = meet_own_past(core, &arrival->head, error);
    failed = failed != 0 ? failed : meet_namesake(core, origin);
    if (failed != 0 || core->mode.must_reload) { /* judged by events that are given up, it could be held for good */
        return failed;
    }
    if (error == GS_ECHAIN) {
        meet_fork(core, origin, arrival, update);
        return 0;
    }
    if (is_closed(core, origin, &arrival->head)) {
        return 0;
    }
    int closing = gs_closing_takes(core, &arrival->head);
    if (closing != 0) {
        if (closing == GS_EENDED && error == 0) {
            gs_held_put(core, &arrival->head, arrival->bytes, closing);
        }
        return 0;
    }
    if (core->log.open.records.length > OPEN_BYTES_MAX) {
        return 0; /* as if it were still on its way */
    }
    if (error == GS_EGAP || !gs_causal_ready(core, &arrival->head)) {
        return wait_for_turn(core, peer, origin, arrival, update);
    }
    return take(core, peer, origin, arrival, update);
}

int gs_remote_apply_waiting(struct gs_core *core, struct gs_origin_state *origin, struct gs_slice bytes) {
    struct gs_record record;
    struct gs_batch_head head;
    int error = gs_record_parse_head(bytes, &record, &head);
    if (error == 0) {
        error = place_in_chain(core, origin, &head);
    }
    if (error == GS_EBUSY) {
        return 0;
    }
    if (error == GS_ECHAIN) {
        gs_forks_found(core, origin, &record, NULL);
        return GS_ECHAIN;
    }
    if (error == 0) {
        error = gs_closing_takes(core, &head);
    }
    if (error == GS_EBUSY) {
        return GS_ECHAIN; /* its origin is being closed since it came */
    }
    if (error == 0) {
        error = gs_clocks_take(core, origin, &head) ? 0 : GS_ESKEW;
    }
    if (error == 0) {
        error = apply_record(core, origin, &head, &record, bytes, false);
    }
    if (error == GS_ENOMEM || error == GS_EGAP || error == 0) {
        return error;
    }
    if (error == GS_ESIGNATURE || error == GS_EUNTRUSTED) {
        core->stats.batches_refused++;
        return GS_ECHAIN;
    }
    gs_held_put(core, &head, bytes, error);
    return 0;
}

int gs_remote_apply_held(struct gs_core *core, struct gs_origin_state *origin, const struct gs_held *held) {
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_slice bytes = gs_slice_make(held->record, held->length);
    int error = gs_record_parse_head(bytes, &record, &head);
    if (error == 0) {
        error = place_in_chain(core, origin, &head);
    }
    if (error == 0) {
        error = gs_closing_takes(core, &head);
    }
    if (error == 0) {
        error = !gs_causal_ready(core, &head) ? GS_EGAP : gs_clocks_take(core, origin, &head) ? 0 : GS_ESKEW;
    }
    return error != 0 ? error : apply_record(core, origin, &head, &record, bytes, false);
}
