/* What a node knows of the cluster, for operators: its own vector, and each peer's state, round trip and lag. */
#include "node/base/assertion.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/core.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/update.h"
#include "node/core/log/base.h"
#include "node/core/log/lag.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/show/report.h"
#include "node/core/show/show.h"

#include <string.h>

/* Events that we have stored and the peer has not. */
static uint64_t lag_events(const struct gs_core *core, const struct gs_vector *told) {
    uint64_t events = 0;
    for (uint32_t i = 0; i < core->log.stored.count; i++) {
        uint64_t has = gs_vector_seq(told, &core->log.stored.heads[i].origin);
        events += core->log.stored.heads[i].seq > has ? core->log.stored.heads[i].seq - has : 0;
    }
    return events;
}

/* How the region is reached, and the addresses that it advertises. */
static void report_member(struct gs_report *report, const struct gs_member_entry *entry, struct gs_peer_report *peer) {
    const struct gs_core *core = report->core;
    const struct gs_trust_entry *via =
        peer->reach == GS_REACH_INDIRECT ? gs_trust_find_key(core->config.trust, &entry->via) : NULL;
    peer->via = gs_report_text(report, via != NULL ? via->region : NULL);
    peer->was_heard = entry->news_mono_ms != 0;
    peer->silent_ms = core->mono_ms - entry->news_mono_ms;
    peer->addresses = gs_report_array(report, entry->member.address_count, sizeof(const char *));
    for (uint32_t i = 0; i < entry->member.address_count; i++) {
        peer->addresses[peer->address_count++] = gs_report_text(report, entry->member.addresses[i]);
    }
}

struct gs_peer_report gs_status_report_peer(struct gs_report *report, const struct gs_trust_entry *trusted) {
    const struct gs_core *core = report->core;
    struct gs_vector past = {0};
    const struct gs_peer_state *link = gs_members_link(core, &trusted->key);
    const struct gs_member_entry *entry = gs_members_find(core, &trusted->key);
    if (link == NULL) {
        (void)gs_stable_known(core, &trusted->key, &past);
    }
    const struct gs_vector *told = link != NULL ? &link->told : &past;
    const char *known = entry != NULL && entry->member.address_count > 0 ? entry->member.addresses[0] : "";
    struct gs_peer_report peer = {
        .region = gs_report_text(report, trusted->region),
        .address = gs_report_text(report, link != NULL ? link->address : known),
        .is_linked = link != NULL,
        .is_retired = gs_closing_is_retired(core, &trusted->key),
        .is_suspended = gs_suspension_holds(core, &trusted->key),
        .round_trip_ms = link != NULL ? link->round_trip_ms : 0,
        .lag_events = lag_events(core, told),
        .vector = gs_report_vector(report, told),
    };
    gs_core_peer_life(core, &trusted->key, &peer.life, &peer.reach);
    if (entry != NULL) {
        report_member(report, entry, &peer);
    }
    gs_forms_report_peer(report, trusted, &peer);
    gs_lag_own(core, gs_vector_seq(told, &core->origins.self->origin), &peer.lag_bytes, &peer.lag_ms);
    gs_vector_close(&past);
    return peer;
}

static bool is_other(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    return !trusted->revoked && !gs_closing_is_succeeded(core, &trusted->key) &&
           memcmp(&trusted->key, &core->config.keys.public_key, sizeof trusted->key) != 0;
}

uint32_t gs_core_peer_lags(const struct gs_core *core, struct gs_peer_lag *ret_lags, uint32_t max) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < core->config.trust->count && count < max; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        struct gs_vector past = {0};
        enum gs_peer_reach reach;
        if (!is_other(core, trusted) || gs_closing_is_retired(core, &trusted->key)) {
            continue;
        }
        struct gs_peer_lag *lag = &ret_lags[count];
        const struct gs_peer_state *peer = gs_members_link(core, &trusted->key);
        if (peer != NULL || gs_stable_known(core, &trusted->key, &past) == 0) {
            const struct gs_vector *told = peer != NULL ? &peer->told : &past;
            *lag = (struct gs_peer_lag){.linked = peer != NULL, .events = lag_events(core, told)};
            lag->round_trip_ms = peer != NULL ? peer->round_trip_ms : 0;
            memcpy(lag->region, trusted->region, sizeof lag->region);
            gs_core_peer_life(core, &trusted->key, &lag->life, &reach);
            gs_lag_own(core, gs_vector_seq(told, &core->origins.self->origin), &lag->bytes, &lag->age_ms);
            count++;
        }
        gs_vector_close(&past);
    }
    return count;
}

static void report_counters(struct gs_report *report, struct gs_status_result *result) {
    const struct gs_core *core = report->core;
    struct gs_core_stats computed; /* core->stats lacks the figures that gs_core_get_stats derives */
    gs_core_get_stats(core, &computed);
    const struct gs_core_stats *stats = &computed;
    const struct gs_status_counter counters[] = {
        {"eventsLocal", stats->events_local},
        {"eventsRemote", stats->events_remote},
        {"commits", stats->commits},
        {"batchesRefused", stats->batches_refused},
        {"batchesDuplicate", stats->batches_duplicate},
        {"batchesHeld", stats->batches_held},
        {"heldNow", stats->held},
        {"forks", stats->forks},
        {"conflictsKnown", stats->conflicts_known},
        {"incarnations", stats->incarnations},
        {"verifyRuns", stats->verify_runs},
        {"aggregatesDiffering", stats->verify_differing},
        {"aggregatesRepaired", stats->verify_repaired},
        {"aggregates", stats->aggregates},
        {"aggregateBytes", stats->aggregate_bytes},
        {"compactedAggregates", stats->compacted},
        {"compactedBytes", stats->compacted_bytes},
        {"uncompactedAggregates", stats->unclean},
        {"causalBytes", stats->causal_bytes},
        {"pushBytes", stats->push_bytes},
        {"pullBytes", stats->pull_bytes},
        {"logBytes", gs_lag_own_bytes(core)},
        {"probes", stats->probes},
        {"suspicions", stats->suspicions},
        {"refutations", stats->refutations},
        {"distress", gs_members_distress(core)},
        {"recordsRemoved", stats->truncated},
        {"removalsFailed", stats->truncations_failed},
    };
    result->counters = gs_arena_copy(report->arena, counters, sizeof counters);
    result->counter_count = sizeof counters / sizeof counters[0];
}

static void report_origins(struct gs_report *report, struct gs_status_result *result) {
    const struct gs_core *core = report->core;
    result->origins = gs_report_array(report, core->origins.count, sizeof *result->origins);
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *state = core->origins.list[i];
        result->origins[result->origin_count++] = (struct gs_status_origin){
            .origin = state->origin, .label = gs_report_origin(report, &state->origin), .is_closed = state->folded};
    }
}

/* Uses the applied log alone. An event that a region has not acknowledged is not stable, so its record stays in the log
 * and its bookkeeping is not compacted. */
static struct gs_acknowledged report_acknowledged(struct gs_report *report, const struct gs_trust_entry *trusted) {
    struct gs_vector known = {0};
    (void)gs_stable_known(report->core, &trusted->key, &known);
    const struct gs_acknowledged region = {.region = gs_report_text(report, trusted->region),
                                           .was_heard = known.count > 0,
                                           .lacks = lag_events(report->core, &known),
                                           .vector = gs_report_vector(report, &known)};
    gs_vector_close(&known);
    return region;
}

static void report_regions(struct gs_report *report, struct gs_status_result *result) {
    const struct gs_trust *trust = report->core->config.trust;
    result->acknowledged = gs_report_array(report, trust->count, sizeof *result->acknowledged);
    result->peers = gs_report_array(report, trust->count, sizeof *result->peers);
    for (uint32_t i = 0; i < trust->count; i++) {
        if (gs_stable_counts(report->core, &trust->entries[i])) {
            result->acknowledged[result->acknowledged_count++] = report_acknowledged(report, &trust->entries[i]);
        }
        if (is_other(report->core, &trust->entries[i])) {
            result->peers[result->peer_count++] = gs_status_report_peer(report, &trust->entries[i]);
        }
    }
}

void gs_status_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT_KIND(command, GS_COMMAND_STATUS);
    struct gs_report report = {.core = core, .arena = &command->arena};
    struct gs_status_result *result = &command->result.status;
    struct gs_vector stable = {0};
    (void)gs_detector_judge(core);
    (void)gs_stable_vector(core, &stable);
    bool located = core->config.location != NULL && core->config.location[0] != '\0';
    *result = (struct gs_status_result){
        .region = gs_report_text(&report, core->origins.self->region),
        .location = gs_report_text(&report, located ? core->config.location : NULL),
        .origin = core->origins.self->origin,
        .is_started = core->stats.started && !core->mode.catching_up,
        .is_retired = core->mode.retired,
        .members_agreed = gs_keepers_are_agreed(core),
        .is_draining = gs_drain_is_on(core),
        .drains = gs_drains_report(&report),
        .is_fenced = gs_peer_lease_is_fenced(core),
        .suspend_after_ms = gs_peer_lease_period_ms(core),
        .suspension = gs_suspension_report(&report, NULL),
        .vector = gs_report_vector(&report, &core->log.stored),
        .stable = gs_report_vector(&report, &stable),
        .log_base = gs_base_position(core),
    };
    gs_vector_close(&stable);
    report_origins(&report, result);
    report_counters(&report, result);
    report_regions(&report, result);
    gs_update_answer(update, command);
}
