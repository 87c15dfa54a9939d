#include "node/core/identity/catch_up.h"

#include "node/core/closing/confirm.h"
#include "node/core/closing/lease.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/identity/private.h"
#include "node/core/merge/merge.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/members.h"
#include "node/core/peers/sync.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/write/writers.h"

#include <string.h>

enum {
    CONNECT_POLL_MS = 20,
    POLL_MS = 100,
    STEP_GAP_MS = 250,           /* after a longer gap between two steps, this process was late, and not its peers */
    WITNESSED_CONNECT_MS = 1500, /* a long start_wait_ms is meant for starts that need the response of every member */
    ABSENT_CONNECT_MS = 100,     /* lets a nearby member connect if the restart has made it reachable */
    RECONNECT_MS = 3000,         /* for a peer whose link broke during the transfer */
    IMPORT_BLOCKED_MS = 1000,    /* for an import that cannot write, which may last as long as a peer is down */
    LONG_ROUND_MS = 2000
};

struct missing {
    uint64_t events;
    /* Omits origins that have already delivered events newer than the target. Their part of the target was false, and
     * their new writes must not count as progress. */
    uint64_t plausible;
    bool is_offered; /* a linked peer has some of the events in its log */
};

static uint64_t lesser(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

void gs_catch_up_close(struct gs_core *core) {
    gs_vector_close(&core->catch_up->target);
    gs_vector_close(&core->catch_up->untrusted);
}

void gs_catch_up_begin(struct gs_core *core) {
    gs_catch_up_close(core);
    *core->catch_up = (struct gs_catch_up){.step_mono_ms = core->mono_ms};
    core->stats.catch_up = (struct gs_catch_up_stats){0};
    core->mode.catching_up = core->config.catch_up_timeout_ms > 0;
}

static bool was_heard(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_catch_up *catch_up = core->catch_up;
    for (uint32_t i = 0; i < catch_up->heard_count; i++) {
        if (memcmp(&catch_up->heard[i], key, sizeof *key) == 0) {
            return true;
        }
    }
    return false;
}

static void raise_target(struct gs_core *core, const struct gs_vector *vector) {
    struct gs_vector *target = &core->catch_up->target;
    core->catch_up->target_wall_ms = gs_clocks_now(core);
    for (uint32_t i = 0; i < vector->count; i++) {
        (void)gs_vector_raise(target, &vector->heads[i]); /* a full vector omits the origin */
    }
}

/* False if the peer is no member, or lacks the earliest incarnation of this key that the log, the data directory or the
 * machine has recorded. Such a peer has probably lost its store too. */
static bool has_history(const struct gs_core *core, const struct gs_peer_state *peer) {
    const struct gs_core_config *config = &core->config;
    const struct gs_trust_entry *member = gs_trust_find_key(config->trust, &peer->key);
    const bool is_numbered = config->has_numbered && config->numbered.stored.seq > 0;
    /* The key is new, or a fork's resolution may have removed its events from every log. */
    const bool expects_none = core->mode.began_with_log || gs_decisions_may_empty_logs(core);
    const gs_incarnation *first = core->incarnation->has_first ? &core->incarnation->first
                                  : expects_none               ? NULL
                                  : config->last_write.seq > 0 ? &config->last_write.first
                                  : is_numbered                ? &config->numbered.incarnation
                                                               : NULL;
    if (member == NULL || !gs_stable_counts(core, member)) {
        return false;
    }
    /* A rebooted store may have the only copy of that incarnation. */
    if (first == NULL || core->start->doubt == GS_DOUBT_REBOOTED) {
        return peer->told.count > 0 || !core->mode.began_with_log;
    }
    const gs_origin origin = gs_origin_derive(&config->keys.public_key, first);
    return gs_vector_seq(&peer->told, &origin) > 0;
}

void gs_catch_up_note_vector(struct gs_core *core, const struct gs_peer_state *peer) {
    struct gs_catch_up *catch_up = core->catch_up;
    bool is_empty = core->origins.applied.count == 0 && core->log.writer.count == 0;
    bool is_fetching = core->mode.catching_up && !catch_up->is_importing;
    if (!is_fetching && is_empty && peer->told.count > 0 &&
        (catch_up->heard_count == 0 || gs_bootstrap_is_active(core))) {
        gs_catch_up_begin(core);
    }
    if (was_heard(core, &peer->key) || catch_up->heard_count == GS_CORE_PEERS_MAX) {
        return;
    }
    const bool had_history = has_history(core, peer);
    catch_up->had_history[catch_up->heard_count] = had_history;
    catch_up->heard[catch_up->heard_count++] = peer->key;
    catch_up->has_met_history = catch_up->has_met_history || had_history;
    if (core->mode.catching_up || core->mode.is_outdated) {
        raise_target(core, &peer->told);
    }
}

int gs_catch_up_note_untrusted(struct gs_core *core, const gs_origin *origin) {
    const struct gs_head *head = core->mode.catching_up ? gs_vector_find(&core->catch_up->target, origin) : NULL;
    return head != NULL ? gs_vector_set(&core->catch_up->untrusted, head) : 0;
}

/* True if the origin's next batch is quarantined, forked or untrusted, or depends on such a batch. */
static bool is_blocked(const struct gs_core *core, gs_origin id) {
    for (uint32_t depth = 0; depth <= core->origins.count; depth++) {
        const struct gs_origin_state *origin = gs_registry_find(core, &id);
        struct gs_batch_head next;
        struct gs_head blocker;
        if (gs_vector_find(&core->catch_up->untrusted, &id) != NULL || gs_held_find(core, &id) != NULL ||
            (origin != NULL && origin->forked)) {
            return true;
        }
        if (origin == NULL || !gs_causal_peek(core, origin, &next) || gs_causal_unblocked(core, &next, &blocker)) {
            return false;
        }
        id = blocker.origin;
    }
    return false;
}

static bool is_offered(const struct gs_core *core, const gs_origin *origin, uint64_t after) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        if (!core->peers.list[i].has_lost && gs_vector_seq(&core->peers.list[i].told, origin) > after) {
            return true;
        }
    }
    return false;
}

static struct missing find_missing(const struct gs_core *core) {
    const struct gs_catch_up *catch_up = core->catch_up;
    struct missing missing = {0};
    for (uint32_t i = 0; i < catch_up->target.count; i++) {
        const gs_origin *id = &catch_up->target.heads[i].origin;
        const struct gs_origin_state *origin = gs_registry_find(core, id);
        uint64_t stored = gs_vector_seq(&core->log.stored, id);
        uint64_t wanted = catch_up->target.heads[i].seq;
        if (wanted > stored && (gs_sync_is_spared(core, origin) || is_blocked(core, *id))) {
            wanted = lesser(wanted, gs_vector_seq(&core->origins.applied, id));
        }
        if (wanted <= stored) {
            continue;
        }
        bool has_passed =
            origin != NULL && gs_hlc_ms(origin->clock_last) > catch_up->target_wall_ms + core->config.max_skew_ms;
        missing.events += lesser(wanted - stored, INT64_MAX - missing.events);
        missing.plausible += has_passed ? 0 : wanted - stored;
        missing.is_offered = missing.is_offered || is_offered(core, id, stored);
    }
    return missing;
}

void gs_catch_up_note_doubt(struct gs_core *core, enum gs_doubt doubt) {
    core->start->doubt = doubt > core->start->doubt ? doubt : core->start->doubt;
}

void gs_catch_up_note_restored(struct gs_core *core) {
    core->start->is_restored = true;
    gs_catch_up_note_doubt(core, GS_DOUBT_REPLACED);
}

static void remove_restored_note(struct gs_core *core) {
    core->start->is_restored = false;
    gs_update_note(&core->later, GS_NOTE_RESTORED, &(struct gs_buffer){0});
}

/* True if the node `is_in_doubt`, and has other members, none of which has sent its vector. */
static bool lacks_peer(const struct gs_core *core, bool is_in_doubt) {
    bool needs = false;
    for (uint32_t i = 0; is_in_doubt && core->catch_up->heard_count == 0 && i < core->config.trust->count; i++) {
        needs = needs || gs_stable_counts(core, &core->config.trust->entries[i]);
    }
    return needs;
}

/* Counts the other regions that have a member's key for which `has`, unless it is NULL, returns true. A region has two
 * such keys during a rotation. */
static uint32_t count_regions(const struct gs_core *core, bool (*has)(const struct gs_core *, const gs_public_key *)) {
    const struct gs_trust_entry *entries = core->config.trust->entries;
    uint32_t count = 0;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        bool counts = strcmp(entries[i].region, core->origins.self->region) != 0;
        for (uint32_t j = 0; counts && j <= i; j++) {
            const bool matches = strcmp(entries[j].region, entries[i].region) == 0 &&
                                 gs_stable_counts(core, &entries[j]) && (has == NULL || has(core, &entries[j].key));
            counts = matches == (j == i); /* only the region's first matching key counts */
        }
        count += counts ? 1 : 0;
    }
    return count;
}

static enum gs_doubt doubt_in_force(const struct gs_core *core) {
    const bool applies = core->config.awaits_peer && core->mode.catching_up && !core->mode.retired;
    return applies && core->origins.self != NULL ? core->start->doubt : GS_DOUBT_NONE;
}

enum gs_doubt gs_catch_up_needs_peer(const struct gs_core *core) {
    const enum gs_doubt doubt = doubt_in_force(core);
    if (doubt == GS_DOUBT_NONE || core->catch_up->has_met_history ||
        count_regions(core, was_heard) == count_regions(core, NULL)) {
        return GS_DOUBT_NONE;
    }
    const bool may_serve =
        doubt == GS_DOUBT_REBOOTED && (count_regions(core, gs_joining_has_written) < 2 || gs_confirm_is_given(core));
    return may_serve ? GS_DOUBT_NONE : doubt;
}

/* True if the key's node is linked, and has reported none of the target's events that this node lacks. */
static bool is_level_with(const struct gs_core *core, const gs_public_key *key) {
    const struct gs_vector *target = &core->catch_up->target;
    const struct gs_peer_state *peer = gs_members_link(core, key);
    bool is_level = peer != NULL && peer->heard;
    for (uint32_t i = 0; is_level && i < target->count; i++) {
        const gs_origin *id = &target->heads[i].origin;
        is_level = lesser(target->heads[i].seq, gs_vector_seq(&peer->told, id)) <= gs_vector_seq(&core->log.stored, id);
    }
    return is_level;
}

/* True if this node is level with a peer that has not lost its store, or with all regions. */
static bool may_abandon_transfer(const struct gs_core *core) {
    const struct gs_catch_up *catch_up = core->catch_up;
    for (uint32_t i = 0; i < catch_up->heard_count; i++) {
        const struct gs_peer_state *peer = catch_up->had_history[i] ? gs_members_link(core, &catch_up->heard[i]) : NULL;
        if (peer != NULL && peer->told.count > 0 && has_history(core, peer) && is_level_with(core, &peer->key)) {
            return true;
        }
    }
    return count_regions(core, is_level_with) == count_regions(core, NULL);
}

/* The note makes the wait outlast a restart, at which the witness may vouch for events of the new incarnation. */
static void save_doubt(struct gs_core *core, enum gs_doubt doubt) {
    struct gs_buffer note = {0};
    if (core->start->noted_doubt == doubt) {
        return;
    }
    core->start->noted_doubt = doubt;
    gs_buffer_append(&note, &(uint8_t){(uint8_t)doubt}, doubt != GS_DOUBT_NONE ? 1 : 0);
    gs_update_note(&core->later, GS_NOTE_DOUBT, &note);
}

static void set_outdated(struct gs_core *core, bool is_outdated) {
    struct gs_buffer note = {0};
    gs_buffer_append(&note, "\1", is_outdated ? 1 : 0);
    core->mode.is_outdated = is_outdated;
    gs_update_note(&core->later, GS_NOTE_OUTDATED, &note);
}

/* Records the member's link, if it has one. Returns NULL if the member has not connected during this catch-up. */
static const struct gs_first_link *note_arrival(struct gs_core *core, const gs_public_key *key, uint64_t limit_ms) {
    struct gs_catch_up *catch_up = core->catch_up;
    const struct gs_peer_state *link = gs_members_link(core, key);
    for (uint32_t i = 0; i < catch_up->arrival_count; i++) {
        struct gs_first_link *arrival = &catch_up->arrivals[i];
        if (memcmp(&arrival->key, key, sizeof *key) != 0) {
            continue;
        }
        if (link == NULL) {
            arrival->until_ms = arrival->first_ms + limit_ms;
        } else if (link->up_mono_ms == core->mono_ms && catch_up->elapsed_ms < arrival->first_ms + limit_ms) {
            arrival->until_ms = catch_up->elapsed_ms + limit_ms;
        }
        return arrival;
    }
    if (link == NULL || catch_up->arrival_count == GS_CORE_PEERS_MAX) {
        return NULL;
    }
    catch_up->arrivals[catch_up->arrival_count] = (struct gs_first_link){
        .key = *key, .first_ms = catch_up->elapsed_ms, .until_ms = catch_up->elapsed_ms + limit_ms};
    return &catch_up->arrivals[catch_up->arrival_count++];
}

/* True if every address has been tried, and no unlinked member is known to lack one. An address that has never
 * responded does not identify its member. If there are too few such addresses, some member can only dial this node. */
static bool is_dialing_over(const struct gs_core *core) {
    uint32_t unlinked = 0;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *member = &core->config.trust->entries[i];
        unlinked += gs_stable_counts(core, member) && gs_members_link(core, &member->key) == NULL ? 1 : 0;
    }
    return unlinked <= core->catch_up->unreachable;
}

/* True if the member's first vector may still arrive in time. */
static bool is_awaited(struct gs_core *core, const gs_public_key *key, bool may_connect) {
    const uint64_t elapsed_ms = core->catch_up->elapsed_ms;
    const uint64_t limit_ms =
        lesser(core->config.start_wait_ms, core->start->is_witnessed ? WITNESSED_CONNECT_MS : UINT64_MAX);
    const struct gs_first_link *arrival = note_arrival(core, key, limit_ms);
    if (arrival != NULL) {
        return elapsed_ms < arrival->until_ms;
    }
    return may_connect && elapsed_ms < limit_ms && (elapsed_ms < ABSENT_CONNECT_MS || !gs_absent_has(core, key));
}

static uint32_t count_awaited(struct gs_core *core) {
    const bool may_connect = !is_dialing_over(core);
    uint32_t count = 0;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *member = &core->config.trust->entries[i];
        if (gs_stable_counts(core, member) && !was_heard(core, &member->key)) {
            count += is_awaited(core, &member->key, may_connect) ? 1 : 0;
        }
    }
    return count;
}

/* True while the transfer waits for this node: for its store, for the check of its start, or for a snapshot. */
static bool is_delayed_here(const struct gs_core *core, const struct missing *missing) {
    bool awaits_snapshot = gs_left_behind_is_suspected(core) && core->stats.forks == 0 && core->stats.held == 0;
    bool is_storing = core->log.in_flight && missing->plausible > 0 &&
                      gs_vector_lacking(&core->origins.applied, &core->catch_up->target) == 0;
    return core->mode.waiting_for_peers || core->mode.store_away || awaits_snapshot || is_storing ||
           gs_sync_is_paced(core);
}

static bool has_stalled(struct gs_core *core, const struct missing *missing) {
    struct gs_catch_up *catch_up = core->catch_up;
    if (missing->plausible != catch_up->progress_mark || is_delayed_here(core, missing)) {
        catch_up->progress_mark = missing->plausible;
        catch_up->progress_ms = catch_up->offered_ms = catch_up->elapsed_ms;
    } else if (missing->is_offered) {
        catch_up->offered_ms = catch_up->elapsed_ms;
    }
    return catch_up->elapsed_ms - catch_up->progress_ms >= core->config.catch_up_timeout_ms ||
           catch_up->elapsed_ms - catch_up->offered_ms >= RECONNECT_MS;
}

/* The target is reached. Advances it to what the peers wrote meanwhile, and sets `ret_events` to how many of those
 * events the node waits for. */
static void begin_round(struct gs_core *core, uint64_t *ret_events) {
    struct gs_catch_up *catch_up = core->catch_up;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        raise_target(core, &core->peers.list[i].told);
    }
    uint64_t events = find_missing(core).events;
    catch_up->round_events = events <= catch_up->round_events / 2 ? events : 0;
    catch_up->round_ms = catch_up->elapsed_ms;
    *ret_events = catch_up->round_events;
}

/* Ends the catch-up when the import is complete or has stalled. */
static void await_import(struct gs_core *core) {
    struct gs_catch_up *catch_up = core->catch_up;
    if (!catch_up->is_importing || gs_import_untried_count(core) != catch_up->progress_mark || core->mode.store_away) {
        catch_up->progress_mark = gs_import_untried_count(core);
        catch_up->progress_ms = catch_up->elapsed_ms;
    }
    catch_up->is_importing = true;
    bool is_running = gs_import_is_writing(core) || gs_import_may_write(core);
    uint64_t limit_ms = is_running ? core->config.catch_up_timeout_ms : IMPORT_BLOCKED_MS;
    const bool is_merging = gs_merge_blocks(core) && gs_writer_may(core, GS_WRITER_MERGE); /* it has its own limits */
    if (is_merging || (gs_import_has_work(core) && catch_up->elapsed_ms - catch_up->progress_ms < limit_ms)) {
        core->stats.catch_up.missing_events = gs_import_untried_count(core);
        return;
    }
    core->stats.catch_up.missing_events = 0;
    core->mode.catching_up = catch_up->is_importing = false;
    gs_catch_up_close(core);
}

void gs_catch_up_step(struct gs_core *core) {
    struct gs_catch_up *catch_up = core->catch_up;
    struct gs_catch_up_stats *stats = &core->stats.catch_up;
    if (!core->mode.catching_up) {
        core->start->doubt = GS_DOUBT_NONE;
        save_doubt(core, GS_DOUBT_NONE);
        if (core->mode.is_outdated && !lacks_peer(core, core->config.catch_up_timeout_ms > 0) &&
            find_missing(core).events == 0) {
            set_outdated(core, false);
            return;
        }
        if (core->start->is_restored) {
            remove_restored_note(core);
        }
        return;
    }
    const enum gs_doubt awaited = gs_catch_up_needs_peer(core);
    if (awaited != GS_DOUBT_NONE) {
        save_doubt(core, awaited);
    }
    catch_up->elapsed_ms += lesser(core->mono_ms - catch_up->step_mono_ms, STEP_GAP_MS);
    catch_up->step_mono_ms = core->mono_ms;
    if (catch_up->is_importing) {
        await_import(core);
        return;
    }
    const struct missing missing = find_missing(core);
    bool is_stalled = has_stalled(core, &missing);
    stats->missing_events = missing.events;
    stats->awaited_peers = count_awaited(core);
    catch_up->round_events = missing.events > catch_up->round_events ? missing.events : catch_up->round_events;
    if (core->mode.waiting_for_peers || stats->awaited_peers > 0 || (missing.events > 0 && !is_stalled) ||
        awaited != GS_DOUBT_NONE) {
        return;
    }
    if (missing.events > 0 && doubt_in_force(core) == GS_DOUBT_REPLACED && !may_abandon_transfer(core)) {
        return;
    }
    if (gs_left_behind_is_rejoining(core) && core->log.stored.count == 0) {
        return; /* the log was set aside, and nothing has replaced it yet */
    }
    if (missing.events == 0 && catch_up->elapsed_ms - catch_up->round_ms >= LONG_ROUND_MS) {
        begin_round(core, &stats->missing_events);
        if (stats->missing_events > 0) {
            return;
        }
    }
    *stats =
        (struct gs_catch_up_stats){.abandoned_events = missing.events,
                                   .has_got_nothing = core->origins.applied.count == 0 && catch_up->target.count > 0};
    core->start->doubt = GS_DOUBT_NONE;
    await_import(core);
    const bool may_lack_keys = core->start->is_restored || core->stats.store_went_back ||
                               gs_numbered_has_more_events(core) ||
                               (!core->start->is_witnessed && gs_peer_lease_period_ms(core) > 0);
    if (lacks_peer(core, may_lack_keys)) {
        set_outdated(core, true);
    }
}

int gs_catch_up_admit(const struct gs_core *core, struct gs_command *command) {
    if (!core->mode.catching_up || command->request.write.count == 0 || command->request.write.writes[0].internal) {
        return 0;
    }
    return gs_problem_set(&command->problem, GS_EBUSY, NULL,
                          "this region is catching up with its peers: use another region, or retry later");
}

uint64_t gs_catch_up_deadline(const struct gs_core *core) {
    if (!core->mode.catching_up) {
        return UINT64_MAX;
    }
    return core->mono_ms + (core->stats.catch_up.awaited_peers > 0 ? CONNECT_POLL_MS : POLL_MS);
}

bool gs_core_is_catching_up(const struct gs_core *core) {
    return core->mode.catching_up;
}

void gs_core_set_unreachable(struct gs_core *core, uint32_t addresses) {
    core->catch_up->unreachable = addresses;
}
