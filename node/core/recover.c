/* From the log to a running core. */
#include "node/core/recover.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"
#include "node/core/closing/dismissal.h"
#include "node/core/cold/redo.h"
#include "node/core/digest/digest.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/forks.h"
#include "node/core/identity/catch_up.h"
#include "node/core/identity/evidence.h"
#include "node/core/identity/incarnation.h"
#include "node/core/identity/start.h"
#include "node/core/jobs/jobs.h"
#include "node/core/log/base.h"
#include "node/core/log/checkpoint.h"
#include "node/core/lost/lost_copies.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/members.h"
#include "node/core/receive/ack.h"
#include "node/core/receive/apply.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/rules/duplicates.h"
#include "node/core/rules/unchecked.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/storage.h"
#include "node/core/waits/copies.h"
#include "node/model/event_types.h"

#include "gossip/run.h"
#include "node/core/state/foreign.h"
#include "node/core/timers/crashes.h"

#include <sodium.h>
#include <string.h>

/* What the events change has to be in memory. */
static int fetch_changed(struct gs_core *core, const struct gs_event *events, uint32_t count) {
    int error = 0;
    for (uint32_t i = 0; core->stats.cold > 0 && i < count; i++) {
        for (uint32_t j = 0; error == 0 && j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
            error = cell != NULL ? gs_cold_fetch(core, cell) : 0;
        }
    }
    return error;
}

/* Decodes a stored record's events with their deltas. */
static int decode(const struct gs_record *record, const struct gs_batch_head *head, struct gs_arena *arena,
                  struct gs_event **ret_events) {
    int error = gs_batch_decode(head, arena, ret_events);
    error = error != 0 ? error : gs_record_attach_sealed(record, *ret_events, head->count);
    return error != 0 || gs_events_are_readable(*ret_events, head->count) ? error : GS_EFORMAT;
}

static int apply_recovered(struct gs_core *core, struct gs_origin_state *origin, const struct gs_record *record,
                           const struct gs_batch_head *head) {
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    int error = decode(record, head, &arena, &events);
    if (error == 0) {
        error = fetch_changed(core, events, head->count);
    }
    if (error == 0) {
        error = gs_events_admit(core, origin, head, events);
    }
    if (error == 0) {
        error = gs_events_apply(core, head, events);
    }
    if (error == 0) {
        error = gs_registry_advance(core, origin, head);
    }
    if (error == 0 && gs_run_is_anchor(head)) {
        origin->anchor_hash = head->hash;
        memcpy(origin->anchor_signature, head->signature, GS_SIGNATURE_SIZE);
    }
    if (error == 0) {
        gs_ack_note_replayed(core, head, events);
        gs_decisions_note(core, head, events);
    }
    gs_arena_close(&arena);
    return error;
}

static int recover_change(struct gs_core *core, struct gs_cell *cell, const struct gs_event *event,
                          const struct gs_delta *delta) {
    bool is_postponed = false;
    int error = gs_redo_postpone(core, cell, event, delta, &is_postponed);
    if (is_postponed) {
        gs_cell_note_postponed(core, cell, event, delta);
        return 0;
    }
    error = error != 0 ? error : gs_checkpoint_load_state(core, cell);
    error = error != 0 ? error : gs_cell_apply(core, cell, event, delta);
    const bool expires = gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE);
    if (error == 0 && expires) {
        gs_expiry_hide_rights(core, cell);
    }
    return error;
}

/* A record that the checkpoint knows already: only the aggregates whose kept state does not have it learn of it. */
static int recover_states(struct gs_core *core, const struct gs_record *record, const struct gs_batch_head *head) {
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    const struct gs_head *last = gs_vector_find(&core->origins.applied, &head->origin);
    uint64_t seq = gs_batch_last_seq(head);
    if (last == NULL || seq > last->seq || (seq == last->seq && memcmp(&last->hash, &head->hash, GS_HASH_SIZE) != 0)) {
        return GS_ECORRUPT;
    }
    int error = decode(record, head, &arena, &events);
    if (error == 0) {
        gs_ack_note_replayed(core, head, events);
    }
    for (uint32_t i = 0; error == 0 && i < head->count; i++) {
        for (uint32_t j = 0; error == 0 && j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            if (gs_change_is_foreign(core, change)) {
                continue;
            }
            struct gs_cell *cell = gs_cell_get(core, change->aggregate_type, change->aggregate_id);
            if (cell->kept_position <= core->log.position) {
                error = recover_change(core, cell, &events[i], &change->delta);
            }
        }
    }
    gs_arena_close(&arena);
    core->digest->changes_batch = core->digest->changes_own = core->digest->changes;
    return error == 0 || error == GS_ENOMEM || error == GS_ESTORE ? error : GS_ECORRUPT;
}

static int recover_record(struct gs_core *core, struct gs_slice bytes) {
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_origin_state *origin = NULL;
    if (gs_record_parse_head(bytes, &record, &head) != 0 ||
        memcmp(head.cluster.bytes, core->config.cluster.bytes, GS_CLUSTER_SIZE) != 0) {
        return GS_ECORRUPT;
    }
    if (core->log.position < core->keep->checkpoint_position) {
        return recover_states(core, &record, &head);
    }
    int error = gs_registry_resolve(core, &head, &origin);
    if (error != 0) {
        return error == GS_ESIGNATURE ? GS_ECORRUPT : error;
    }
    static const gs_hash none;
    const struct gs_head *last = gs_vector_find(&core->origins.applied, &head.origin);
    const gs_hash *expected = last != NULL ? &last->hash : &none;
    uint64_t seq = last != NULL ? last->seq : 0;
    if (head.first_seq != seq + 1 || memcmp(expected->bytes, head.prev_hash.bytes, GS_HASH_SIZE) != 0 ||
        !gs_causal_ready(core, &head)) {
        return GS_ECORRUPT;
    }
    gs_work_begin_batch(origin->region, head.first_seq);
    error = apply_recovered(core, origin, &record, &head);
    gs_work_end_batch();
    if (error == GS_EOVERCLAIM && gs_batch_verify(&head, &core->config.keys.public_key) == 0) {
        core->validation->invalid = (struct gs_head){.origin = head.origin, .seq = head.first_seq};
    }
    return error == 0 || error == GS_ENOMEM || error == GS_ESTORE ? error : GS_ECORRUPT;
}

int gs_core_recover(struct gs_core *core, struct gs_slice bytes) {
    int error = core->keep->checkpoint_position < core->base->position ? GS_ECORRUPT : 0; /* nothing to go on from */
    error = error == 0 ? gs_checkpoint_verify(core) : error;
    error = error == 0 ? recover_record(core, bytes) : error;
    core->log.position += error == 0 ? 1 : 0;
    return error;
}

struct gs_head gs_core_invalid_batch(const struct gs_core *core) {
    return core->validation->invalid;
}

/* The newest signature of each origin vouches for its whole chain. Where a relay had spoilt it, the newest anchor's
 * does: what came after it was vouched for by a batch that was not applied. */
static int verify_tails(struct gs_core *core) {
    for (uint32_t i = 0; i < core->origins.applied.count; i++) {
        const struct gs_head *head = &core->origins.applied.heads[i];
        struct gs_origin_state *origin = gs_registry_find(core, &head->origin);
        origin->tail_spoilt = gs_batch_verify_hash(&origin->key, &head->hash, origin->tail_signature) != 0;
        if (origin->tail_spoilt &&
            gs_batch_verify_hash(&origin->key, &origin->anchor_hash, origin->anchor_signature) != 0) {
            return GS_ECORRUPT;
        }
    }
    return 0;
}

/* Finds the newest incarnation of our own key that the log knows, which may be none, and the earliest. */
static void find_self(struct gs_core *core) {
    struct gs_own_incarnation *own = core->incarnation;
    struct gs_origin_state *self = NULL;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        struct gs_origin_state *origin = core->origins.list[i];
        if (memcmp(&origin->key, &core->config.keys.public_key, sizeof origin->key) != 0) {
            continue;
        }
        if (self == NULL || memcmp(origin->incarnation.bytes, own->first.bytes, GS_INCARNATION_SIZE) < 0) {
            own->first = origin->incarnation;
        }
        if (self == NULL || memcmp(origin->incarnation.bytes, self->incarnation.bytes, GS_INCARNATION_SIZE) > 0) {
            self = origin;
        }
    }
    own->has_first = self != NULL;
    core->origins.self = self;
}

int gs_core_note(struct gs_core *core, const char *name, struct gs_slice bytes) {
    bool has_machine = bytes.length == GS_INCARNATION_SIZE + GS_INSTANCE_SIZE;
    if (strcmp(name, GS_NOTE_SELF) == 0 && (bytes.length == GS_INCARNATION_SIZE || has_machine)) {
        memcpy(core->incarnation->noted.bytes, bytes.bytes, GS_INCARNATION_SIZE);
        memcpy(core->incarnation->noted_machine.bytes, bytes.bytes + GS_INCARNATION_SIZE,
               bytes.length - GS_INCARNATION_SIZE);
        core->incarnation->has_noted = true;
    }
    if (strcmp(name, GS_NOTE_UNCONFIRMED) == 0) {
        gs_confirm_recover(core, bytes);
    }
    if (strcmp(name, GS_NOTE_TAKEOVER) == 0) {
        gs_takeover_recover(core, bytes);
    }
    if (strcmp(name, GS_NOTE_ABSENT) == 0) {
        gs_absent_recover(core, bytes);
    }
    if (strcmp(name, GS_NOTE_COPIED) == 0) {
        gs_copies_recover(core, bytes);
    }
    if (strcmp(name, GS_NOTE_RESTORED) == 0) {
        gs_catch_up_note_restored(core);
    }
    if (strcmp(name, GS_NOTE_DOUBT) == 0 && bytes.length == 1) {
        core->start->noted_doubt = bytes.bytes[0] == GS_DOUBT_REBOOTED ? GS_DOUBT_REBOOTED : GS_DOUBT_REPLACED;
        gs_catch_up_note_doubt(core, core->start->noted_doubt);
    }
    core->mode.is_outdated = core->mode.is_outdated || strcmp(name, GS_NOTE_OUTDATED) == 0;
    if (strcmp(name, GS_NOTE_STALE) == 0) {
        core->left_behind->is_stale = core->left_behind->rejoin.active = true;
    }
    if (strcmp(name, GS_NOTE_DISMISSED) == 0) {
        return gs_dismissal_recover(core, bytes);
    }
    if (strcmp(name, GS_NOTE_MEMBERS) == 0) {
        gs_members_note(core, bytes);
        return 0;
    }
    if (strcmp(name, GS_NOTE_VERDICTS) == 0) {
        gs_judging_restore(&core->rules->judging, bytes);
        return 0;
    }
    if (strcmp(name, GS_NOTE_ROLLBACKS) == 0) {
        return gs_unchecked_restore(core, bytes);
    }
    if (strcmp(name, GS_NOTE_DUPLICATES) == 0) {
        return gs_duplicates_restore(core, bytes);
    }
    if (strcmp(name, GS_NOTE_TIMER_CRASHES) == 0) {
        gs_timer_crashes_restore(core, bytes);
        return 0;
    }
    if (strcmp(name, GS_NOTE_LOST_DISMISSALS) == 0) {
        gs_lost_copies_recover(core, bytes);
        return 0;
    }
    if (strncmp(name, GS_NOTE_LOST_MARKS, strlen(GS_NOTE_LOST_MARKS)) == 0) {
        return gs_lost_copies_recover_marks(core, bytes);
    }
    int error = gs_forks_recover(core, name, bytes);
    error = error != 0 ? error : gs_decision_recover(core, name, bytes);
    error = error != 0 ? error : gs_import_recover(core, name, bytes);
    if (error == 0) {
        gs_erasures_recover(core, name, bytes);
        gs_jobs_note(core, name, bytes);
        error = gs_expiry_list_recover(core, name, bytes);
    }
    return error != 0 ? error : gs_held_recover(core, name, bytes);
}

static bool is_named(const gs_instance *machine) {
    static const gs_instance nameless;
    return !gs_instance_equal(machine, &nameless);
}

void gs_core_note_self(struct gs_core *core, struct gs_update *update) {
    struct gs_buffer bytes = {0};
    if (!core->incarnation->must_note) {
        return;
    }
    core->incarnation->must_note = false;
    gs_buffer_append(&bytes, core->origins.self->incarnation.bytes, GS_INCARNATION_SIZE);
    gs_buffer_append(&bytes, core->config.machine.bytes, is_named(&core->config.machine) ? GS_INSTANCE_SIZE : 0);
    gs_update_note(update, GS_NOTE_SELF, &bytes);
}

/* True if the other regions end the incarnation, whatever the evidence says about the log. */
static bool is_ending(const struct gs_core *core) {
    const struct gs_origin_state *self = core->origins.self;
    return self != NULL && (gs_decision_find(core, &self->origin) != NULL || gs_closing_begun(core, &self->origin));
}

static int begin_anew(struct gs_core *core, enum gs_verdict verdict) {
    const bool lost = core->config.lost.seq > 0;
    const gs_incarnation *lacking = gs_evidence_find_loss(core);
    if (!lost && verdict == GS_VERDICT_CONFIRMABLE && !is_ending(core)) {
        gs_confirm_remember(core);
    }
    if (lacking != NULL) {
        gs_start_note_incarnation(core, lacking);
    }
    core->stats.store_went_back = verdict == GS_VERDICT_WENT_BACK && !lost;
    core->start->asks_reachable = false;
    core->origins.self = NULL;
    core->mode.waiting_for_peers = lost;
    core->start->deadline_mono_ms = core->mono_ms + GS_CORE_LOST_WAIT_MS;
    if (!lost) {
        gs_start_ask_clocks(core);
    }
    return gs_core_reincarnate(core);
}

static enum gs_doubt find_doubt(const struct gs_core *core, enum gs_verdict verdict) {
    if (core->config.lost.seq > 0 || core->origins.self == NULL) {
        return GS_DOUBT_REPLACED;
    }
    if (core->start->is_witnessed) {
        return GS_DOUBT_NONE;
    }
    /* The incarnation that began after an earlier reboot may have no event yet, and then nothing vouches for it. */
    const bool is_repeated = gs_confirm_lists(core, &core->origins.self->origin) && gs_evidence_find_loss(core) == NULL;
    return verdict == GS_VERDICT_ASK_ALL || verdict == GS_VERDICT_CONFIRMABLE || is_repeated ? GS_DOUBT_REBOOTED
                                                                                             : GS_DOUBT_REPLACED;
}

int gs_core_start(struct gs_core *core) {
    core->mode.recovering = false;
    core->mode.began_with_log = core->log.position > 0;
    int error = core->log.position < core->keep->checkpoint_position ? GS_ECORRUPT : verify_tails(core);
    error = error == 0 ? gs_checkpoint_verify(core) : error;
    error = error == 0 ? gs_base_check_heads(core) : error;
    if (error == 0) {
        gs_vector_copy(&core->log.stored, &core->origins.applied);
        gs_digest_start(core);
        gs_expiry_list_review(core);
        error = gs_members_start(core);
    }
    if (error != 0) {
        return error;
    }
    gs_decisions_start(core);
    gs_held_start(core);
    gs_lost_copies_start(core);
    find_self(core);
    const enum gs_verdict verdict = gs_evidence_weigh(core);
    core->start->is_witnessed = verdict == GS_VERDICT_COMPLETE || verdict == GS_VERDICT_LIKELY;
    core->start->asks_reachable = verdict == GS_VERDICT_LIKELY;
    gs_catch_up_note_doubt(core, find_doubt(core, verdict));
    /* An empty disk waits its moment for a first word on any machine: that says which types have homes, too. */
    core->clocks->right_step_ms =
        core->config.has_numbered && core->origins.applied.count > 0 ? core->config.numbered.right_step_ms : 0;
    core->mode.retired = core->mode.retired || gs_closing_is_retired(core, &core->config.keys.public_key) ||
                         gs_closing_is_handed_on(core);
    for (uint32_t i = 0; i < core->origins.count; i++) {
        core->origins.list[i]->moved_mono_ms = core->mono_ms;
    }
    const bool may_go_on = core->start->is_witnessed || verdict == GS_VERDICT_ASK_ALL;
    if (core->config.lost.seq > 0 || !may_go_on || core->origins.self->forked || is_ending(core)) {
        return begin_anew(core, verdict);
    }
    /* The witness is void after a restart of the database, and the note then takes its place. */
    core->incarnation->must_note = core->config.witness.state == GS_STORE_WITNESS_VALID ||
                                   (core->incarnation->has_noted && is_named(&core->config.machine) &&
                                    !gs_instance_equal(&core->incarnation->noted_machine, &core->config.machine));
    gs_clocks_settle(core);
    uint64_t seq = gs_vector_seq(&core->origins.applied, &core->origins.self->origin);
    gs_batch_writer_begin(&core->log.writer, &core->origins.self->origin, seq + 1);
    gs_ack_start(core);
    gs_start_begin(core);
    return 0;
}
