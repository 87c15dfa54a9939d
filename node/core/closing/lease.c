#include "node/core/closing/lease.h"

#include "node/base/assertion.h"
#include "node/core/closing/earlier_votes.h"
#include "node/core/closing/isolation.h"
#include "node/core/closing/private.h"
#include "node/core/closing/suspension.h"
#include "node/core/log/congestion.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/model/event_types.h"
#include "node/model/op_properties.h"

#include <globalstate/json.h>

#include <string.h>

enum {
    RENEW_MS = 500,
    RETRY_MS = 200,   /* the interval of requests while there is no lease */
    SILENT_MS = 2500, /* pings leave once a second */
    MARGIN_SHARE = 10,
    BUSY_EVENTS = 64 /* fewer unconfirmed events are not the reason why the peers lag */
};

uint64_t gs_peer_lease_declared_ms(const struct gs_core *core, const gs_public_key *key) {
    struct gs_buffer value = {0};
    struct gs_reader reader;
    char id[GS_MEMBER_ID_SIZE];
    const struct gs_cell *cell =
        gs_cell_find(core, gs_slice_make(GS_MEMBER_TYPE, strlen(GS_MEMBER_TYPE)), gs_member_id(key, id));
    const bool is_read = cell != NULL && gs_aggregate_write_value(cell->aggregate, &value) == 0;
    const struct gs_slice period =
        is_read ? gs_map_get(gs_slice_make(value.bytes, value.length), GS_PEER_LEASE_FIELD) : (struct gs_slice){0};
    gs_reader_init(&reader, period.bytes, period.length);
    const uint64_t ms = period.length > 0 ? gs_read_u32(&reader, UINT32_MAX) : 0;
    gs_buffer_close(&value);
    return ms;
}

uint64_t gs_peer_lease_period_ms(const struct gs_core *core) {
    return core->closings->lease.declared_ms;
}

static bool has_three_members(const struct gs_core *core) {
    return gs_members_count_others(core) >= 2;
}

/* A suspension needs the vote of a member that has not joined, so a fence would protect nothing until it does. A period
 * that is declared stays while such a key is added to three regions. */
uint64_t gs_peer_lease_wanted_ms(const struct gs_core *core) {
    uint32_t others = 0;
    uint32_t joined = 0;
    for (uint32_t i = 0; core->config.suspend_after_ms > 0 && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_stable_counts(core, trusted)) {
            others++;
            joined += gs_joining_has_written(core, &trusted->key) ? 1 : 0;
        }
    }
    return joined >= 2 && (joined == others || gs_peer_lease_period_ms(core) > 0) ? core->config.suspend_after_ms : 0;
}

bool gs_peer_lease_responds(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_peer_state *peer = gs_relay_peer(core, key);
    return peer != NULL && core->mono_ms - peer->acked_mono_ms < SILENT_MS + 2 * peer->round_trip_ms;
}

uint64_t gs_peer_lease_granted_ms(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_member_entry *member = gs_members_find(core, key);
    const uint64_t since_ms =
        member != NULL && member->leased_mono_ms != 0 ? member->leased_mono_ms : core->closings->lease.started_mono_ms;
    const uint64_t end_ms = since_ms + gs_peer_lease_declared_ms(core, key);
    return end_ms > core->mono_ms ? end_ms - core->mono_ms : 0;
}

bool gs_peer_lease_is_held(const struct gs_core *core) {
    const struct gs_lease_word *granted = &core->closings->lease.granted;
    return core->mono_ms < granted->until_mono_ms && core->now_ms < granted->until_ms;
}

/* The reloaded log of a waiting region can lack the hold. */
bool gs_peer_lease_is_suspended(const struct gs_core *core) {
    return core->closings->failure.is_waiting ||
           (core->closings->open_suspension_count > 0 && gs_suspension_holds(core, &core->config.keys.public_key));
}

bool gs_peer_lease_has_lapsed(const struct gs_core *core) {
    const struct gs_peer_lease *lease = &core->closings->lease;
    return (lease->declared_ms > 0 && !lease->is_lifted && !gs_peer_lease_is_held(core)) ||
           gs_peer_lease_is_suspended(core);
}

bool gs_peer_lease_is_fenced(const struct gs_core *core) {
    return gs_peer_lease_has_lapsed(core) || (gs_isolation_holds(core) && !core->closings->lease.is_lifted);
}

bool gs_peer_lease_is_lifted(const struct gs_core *core) {
    const struct gs_peer_lease *lease = &core->closings->lease;
    return lease->is_lifted && lease->declared_ms > 0;
}

const char *gs_peer_lease_explain_silence(const struct gs_core *core) {
    return gs_peer_lease_has_lapsed(core) ? "no other region has confirmed its log lately"
                                          : "no other region has responded within GS_FENCE_AFTER";
}

void gs_peer_lease_lift_fence(struct gs_core *core) {
    GS_ASSERT(!gs_peer_lease_is_suspended(core));
    core->closings->lease.is_lifted = !gs_peer_lease_is_held(core) || gs_isolation_holds(core);
}

int gs_peer_lease_refuse(struct gs_core *core, struct gs_problem *problem) {
    GS_ASSERT(gs_peer_lease_is_fenced(core));
    core->closings->lease.refused++;
    if (core->closings->failure.is_waiting) {
        return gs_problem_set(problem, GS_EDRAINING, "",
                              "this region was suspended because it could not write, and has not returned yet: send "
                              "writes to another region");
    }
    return gs_problem_set(problem, GS_EDRAINING, "",
                          "this region is fenced, because %s: send requests that need a home, spend from a bounded "
                          "counter, renew an aggregate or change a definition to another region",
                          gs_suspension_holds(core, &core->config.keys.public_key)
                              ? "the other regions have suspended it"
                              : gs_peer_lease_explain_silence(core));
}

uint64_t gs_peer_lease_refused_count(const struct gs_core *core) {
    return core->closings->lease.refused;
}

bool gs_delta_spends(const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == GS_OP_TRANSFER || (gs_op_has(change->kind, GS_OPS_CHANGES_SHARE) && change->by < 0)) {
            return true;
        }
    }
    return false;
}

/* The events of a discarded fork branch have been acknowledged already. */
bool gs_peer_lease_is_needed(const struct gs_core *core, const struct gs_command *command) {
    const struct gs_write_request *request = &command->request.write;
    bool is_needed = false;
    for (uint32_t i = 0; !is_needed && command->owner != core->import && i < request->count; i++) {
        is_needed = !request->writes[i].keeps_definition &&
                    gs_event_type_has(request->writes[i].event_type, GS_EVENTS_NEED_LEASE);
    }
    return is_needed;
}

/* A retry does not show what its call has changed. Stored-In does not replace the lease, because a voter
 * that has lost its disk stores events beyond the final one until it has caught up. */
void gs_peer_lease_check_response(const struct gs_core *core, struct gs_command *command) {
    const struct gs_lease_word *granted = &core->closings->lease.granted;
    if (command->error != 0 || !gs_peer_lease_has_lapsed(core)) {
        return;
    }
    const bool is_needed = gs_peer_lease_is_needed(core, command);
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        const struct gs_write_result *result = &command->result.write.items[i];
        const bool needed_lease = is_needed || result->at_home || result->spends || result->renews ||
                                  (result->replayed && command->request.write.call != NULL);
        const bool is_confirmed = gs_origin_equal(&granted->origin, &result->origin) && result->seq <= granted->seq;
        if (result->error == 0 && needed_lease && !is_confirmed &&
            gs_origin_equal(&result->origin, &core->origins.self->origin)) {
            command->error = gs_problem_set(&command->problem, GS_EUNCERTAIN, NULL,
                                            "this region was fenced before another region had confirmed the write");
        }
    }
}

static void read_declaration(struct gs_core *core) {
    core->closings->lease.declared_ms =
        has_three_members(core) ? gs_peer_lease_declared_ms(core, &core->config.keys.public_key) : 0;
}

void gs_peer_lease_start(struct gs_core *core) {
    core->closings->lease.started_mono_ms = core->mono_ms;
    read_declaration(core);
}

/* Grants the request if this node stores the events that it names. */
static void grant(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update) {
    struct gs_member_entry *member = gs_members_find(core, &peer->key);
    struct gs_lease_word word = peer->lease;
    struct gs_buffer message = {0};
    if (member == NULL || !word.asks || gs_vector_seq(&core->log.stored, &word.origin) < word.seq) {
        return;
    }
    if (!gs_earlier_votes_are_known(core) && !gs_suspension_holds_other(core, &peer->key)) {
        return; /* the requester's log has just shown a restored node its earlier origins */
    }
    GS_ASSERT(!core->mode.retired && !gs_suspension_excludes(core, &peer->key));
    member->leased_mono_ms = core->mono_ms;
    peer->lease.asks = word.asks = false;
    gs_message_write_lease(&word, &message);
    gs_relay_send(core, peer, GS_LANE_CONTROL, &message, update);
}

/* The peers grant a request for the period that the log had then, and a shorter one may be about to replace it. */
static uint64_t duration_ms(const struct gs_core *core) {
    const uint64_t declared = core->closings->lease.declared_ms;
    const uint64_t configured = core->config.suspend_after_ms;
    const uint64_t period = declared == 0 || (configured > 0 && configured < declared) ? configured : declared;
    return period - period / MARGIN_SHARE;
}

void gs_peer_lease_note_declared(struct gs_core *core, uint64_t period_ms) {
    struct gs_peer_lease *lease = &core->closings->lease;
    const bool is_first = lease->declared_ms == 0;
    lease->declared_ms = period_ms;
    if (is_first) {
        lease->granted.until_mono_ms = core->mono_ms + duration_ms(core);
        lease->granted.until_ms = core->now_ms + duration_ms(core);
    }
}

void gs_peer_lease_notice(struct gs_core *core, const gs_origin *by) {
    const struct gs_origin_state *origin = gs_registry_find(core, by);
    struct gs_member_entry *member =
        origin != NULL && !core->mode.recovering ? gs_members_find(core, &origin->key) : NULL;
    if (member != NULL) {
        member->leased_mono_ms = core->mono_ms;
    }
}

/* The backlog of an outage is no overload, so a peer's lag is unknown until it has granted a request promptly. */
static void note_grant(const struct gs_core *core, struct gs_peer_state *peer, uint64_t asked_mono_ms) {
    if (peer->granted_mono_ms != 0 || core->mono_ms - asked_mono_ms < SILENT_MS + 2 * peer->round_trip_ms) {
        peer->granted_mono_ms = asked_mono_ms;
    }
}

void gs_peer_lease_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_lease_word *word,
                           struct gs_update *update) {
    struct gs_peer_lease *lease = &core->closings->lease;
    if (!word->asks) {
        const bool is_valid = gs_origin_equal(&word->origin, &core->origins.self->origin) &&
                              word->until_mono_ms <= core->mono_ms + duration_ms(core);
        if (is_valid && word->until_mono_ms > duration_ms(core)) {
            note_grant(core, peer, word->until_mono_ms - duration_ms(core));
        }
        if (is_valid && word->until_mono_ms >= lease->granted.until_mono_ms) {
            lease->granted = *word;
            lease->is_lifted = lease->is_lifted && !gs_peer_lease_is_held(core);
        }
        return;
    }
    if (core->mode.retired || !gs_peer_lease_responds(core, &peer->key) || gs_suspension_excludes(core, &peer->key) ||
        gs_closing_begun(core, &word->origin)) {
        peer->lease.asks = false;
        return;
    }
    /* Under load, the newest events are always in transit. The oldest request therefore waits for the next one. */
    grant(core, peer, update);
    if (!peer->lease.asks || !gs_origin_equal(&peer->lease.origin, &word->origin)) {
        peer->lease = *word;
    }
    grant(core, peer, update);
}

/* True if this region would be fenced without a lease, and has written enough to be the cause of its peers' lag. */
static bool is_outrunning(const struct gs_core *core) {
    const struct gs_peer_lease *lease = &core->closings->lease;
    return lease->declared_ms > 0 && core->log.writer.first_seq > lease->granted.seq + BUSY_EVENTS;
}

/* A peer's lag is the age of the last request that it has granted. An outage on either side makes it unknown. */
static void report_lags(struct gs_core *core) {
    const bool has_asked =
        core->mono_ms < core->closings->lease.ask_mono_ms + SILENT_MS && core->closings->failure.begun_mono_ms == 0;
    uint64_t least_ms = UINT64_MAX;
    uint64_t most_ms = 0;
    for (uint32_t i = 0; i < gs_relay_peer_count(core); i++) {
        struct gs_peer_state *peer = gs_relay_peer_at(core, i);
        if (!has_asked || peer->failure.cause != GS_FAILURE_NONE || !gs_peer_lease_responds(core, &peer->key)) {
            peer->granted_mono_ms = 0;
        } else if (peer->granted_mono_ms != 0 && gs_peer_lease_is_held(core)) {
            const uint64_t lag_ms = core->mono_ms - peer->granted_mono_ms;
            least_ms = lag_ms < least_ms ? lag_ms : least_ms;
            most_ms = lag_ms > most_ms ? lag_ms : most_ms;
        }
    }
    gs_congestion_set_lags(core, most_ms > 0 && is_outrunning(core) ? least_ms : 0, most_ms);
}

int gs_peer_lease_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_peer_lease *lease = &core->closings->lease;
    const struct gs_batch_writer *writer = &core->log.writer;
    if (core->mono_ms < lease->ask_mono_ms) {
        return 0;
    }
    read_declaration(core);
    report_lags(core);
    gs_isolation_tick(core);
    lease->ask_mono_ms = core->mono_ms + (duration_ms(core) == 0 || gs_peer_lease_is_held(core) ? RENEW_MS : RETRY_MS);
    const struct gs_lease_word word = {.asks = true,
                                       .origin = core->origins.self->origin,
                                       .seq = writer->first_seq + writer->count - 1,
                                       .until_mono_ms = core->mono_ms + duration_ms(core),
                                       .until_ms = core->now_ms + duration_ms(core)};
    const struct gs_failure *failure = &core->closings->failure;
    const bool asks = duration_ms(core) > 0 && failure->begun_mono_ms == 0 && !failure->is_waiting;
    for (uint32_t i = 0; asks && i < gs_relay_peer_count(core); i++) {
        struct gs_peer_state *peer = gs_relay_peer_at(core, i);
        if (gs_joining_has_written(core, &peer->key)) { /* the voters may not trust a new key yet */
            struct gs_buffer message = {0};
            gs_message_write_lease(&word, &message);
            gs_relay_send(core, peer, GS_LANE_CONTROL, &message, update);
        }
    }
    return 0;
}

uint64_t gs_peer_lease_deadline(const struct gs_core *core) {
    return duration_ms(core) > 0 && !core->mode.recovering ? core->closings->lease.ask_mono_ms : UINT64_MAX;
}
