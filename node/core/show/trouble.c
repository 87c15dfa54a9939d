#include "node/core/show/trouble.h"

#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"
#include "node/core/closing/failure.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/cold/cold.h"
#include "node/core/core.h"
#include "node/core/drain/drain.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/home/home.h"
#include "node/core/identity/catch_up.h"
#include "node/core/jobs/jobs.h"
#include "node/core/merge/merge.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/acting.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/peers/relay.h"
#include "node/core/peers/removal_time.h"
#include "node/core/receive/held.h"
#include "node/core/receive/untrusted.h"
#include "node/core/replica.h"
#include "node/core/show/trouble_text.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/state/expiry_acks.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

enum {
    PEER_MS = 10000,
    VERSIONS_MS = 3000,
    BEHIND_MS = 15000,
    UNCONFIRMED_MS = 3000,
    CATCH_UP_MS = 3000,
    REJECTED_MS = 3000,
    UNTRUSTED_MS = 3000,
    FAILED_MS = 2000,
    AGREEMENT_MS = 3000
};

struct list {
    const struct gs_core *core;
    struct gs_trouble *troubles;
    uint32_t count, max;
    bool rejects; /* the node rejects events, which explains why it is behind */
    bool returns; /* the condition `returning` stands for those that belong to every return */
    struct gs_suspension_report suspension;
};

/* Adds a condition. Returns NULL if the list is full or already has it. */
static struct gs_trouble *add(struct list *list, const char *code, const char *region) {
    for (uint32_t i = 0; i < list->count; i++) {
        if (strcmp(list->troubles[i].code, code) == 0 && strcmp(list->troubles[i].region, region) == 0) {
            return NULL;
        }
    }
    if (list->count == list->max) {
        return NULL;
    }
    struct gs_trouble *trouble = &list->troubles[list->count++];
    *trouble = (struct gs_trouble){0};
    snprintf(trouble->code, sizeof trouble->code, "%s", code);
    snprintf(trouble->region, sizeof trouble->region, "%s", region);
    return trouble;
}

static void add_retired(struct list *list) {
    struct gs_trouble *trouble = list->core->mode.retired ? add(list, "retired", "") : NULL;
    if (trouble != NULL) {
        trouble->unready = true;
        DETAIL(trouble, "this region was permanently retired, or its key was replaced: it does not accept writes");
        REMEDY(trouble, "save the writes that GET /forks lists as lost, and stop this node; to bring the region back, "
                        "give it a new key (globalstate keygen) and an empty data directory");
    }
}

static void add_draining(struct list *list) {
    const struct gs_core *core = list->core;
    const struct gs_drain *drain = gs_drain_of_region(core, core->origins.self->region);
    struct gs_trouble *trouble = drain != NULL ? add(list, "draining", "") : NULL;
    if (trouble == NULL) {
        return;
    }
    const char *unlinked = gs_drain_find_unlinked(core);
    trouble->unready = true;
    DETAIL(trouble, "this region is drained and does not accept writes: %s uses its homes and rights",
           gs_drain_actor(core, gs_registry_find(core, &drain->of))->region);
    if (!gs_drain_is_recalled(core, drain)) {
        REMEDY(trouble, "stop the node when globalstate drain has succeeded; to bring the region back, restart it or "
                        "run globalstate drain --end");
    } else if (unlinked != NULL) {
        REMEDY(trouble, "the drain ends when all members are linked: start, reconnect, suspend or retire %s", unlinked);
    } else {
        REMEDY(trouble, "wait: the drain ends when all members are linked and this region has caught up");
    }
}

static bool is_suspension_of(const struct list *list, const char *region) {
    return list->suspension.stage != GS_SUSPENSION_NONE && strcmp(list->suspension.region, region) == 0;
}

/* Replaces the remedy if the suspension of a failed member waits for this region's operator. */
static void advise_force(const struct gs_core *core, struct gs_trouble *trouble) {
    for (uint32_t i = 0; trouble != NULL && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *peer = &core->config.trust->entries[i];
        if (gs_suspension_needs_force(core, &peer->key)) {
            REMEDY(trouble,
                   "start %s, or see docs/operations/runbook.md, \"A new incarnation cannot vote\": this region grants "
                   "no lease "
                   "and does not vote until globalstate suspend %s --force",
                   peer->region, peer->region);
        }
    }
}

static void add_suspending(struct list *list, const char *region) {
    const struct gs_suspension_report *suspension = &list->suspension;
    struct gs_trouble *trouble = add(list, "suspending", region);
    if (trouble == NULL) {
        return;
    }
    DETAIL(trouble, "%s is being suspended: %s takes over its homes and rights once all other regions have %s",
           suspension->region, suspension->heir,
           suspension->stage == GS_SUSPENSION_VOTING ? "voted" : "agreed on its last event");
    if (suspension->lease_ms > 0) {
        REMEDY(trouble, "wait %llu s, until its peer lease has expired",
               (unsigned long long)(suspension->lease_ms + 999) / 1000);
    } else {
        REMEDY(trouble, "wait for the vote of %s; if the condition lasts, check that region's health and links",
               suspension->awaited != NULL ? suspension->awaited : "the other regions");
    }
    advise_force(list->core, trouble);
}

static void add_wait(struct list *list) {
    struct gs_trouble *trouble = add(list, "suspended", "");
    if (trouble != NULL) {
        /* While the store is unavailable, load balancers that keep sending reads expect no second reason. */
        trouble->unready = !list->core->mode.store_away;
        DETAIL(trouble, "this region was suspended because it could not write: it rejects all writes until it returns");
        REMEDY(trouble,
               "wait: it returns after its store and its clock have worked for %llu s more; a restart of this "
               "node ends the wait",
               (unsigned long long)(gs_failure_wait_left_ms(list->core) + 999) / 1000);
    }
}

static void add_suspension(struct list *list) {
    const struct gs_suspension_report *suspension = &list->suspension;
    if (gs_failure_is_waiting(list->core)) {
        add_wait(list);
        return;
    }
    if (suspension->stage == GS_SUSPENSION_NONE) {
        return;
    }
    const char *region = is_suspension_of(list, list->core->origins.self->region) ? "" : suspension->region;
    if (suspension->stage < GS_SUSPENSION_SUSPENDED) {
        add_suspending(list, region);
        return;
    }
    struct gs_trouble *trouble = add(list, "suspended", region);
    if (trouble != NULL && suspension->stage == GS_SUSPENSION_RETURNING) {
        DETAIL(trouble, "%s is returning from a suspension: %s readmits it once it has caught up", suspension->region,
               suspension->heir);
        REMEDY(trouble, "wait, and keep both regions running; GET /forks in %s then lists the writes that were lost",
               suspension->region);
    } else if (trouble != NULL) {
        DETAIL(trouble, "%s is suspended: %s uses its homes and rights, and no other region can be suspended", region,
               suspension->heir);
        REMEDY(trouble,
               "repair, start or reconnect %s, which then returns by itself; if it is permanently lost, retire it",
               region);
    }
}

/* The node stays ready, because reads and plain writes continue. */
static void add_fence(struct list *list) {
    const struct gs_core *core = list->core;
    const bool is_fenced = gs_peer_lease_is_fenced(core);
    if (core->mode.catching_up || gs_failure_is_waiting(core) || (!is_fenced && !gs_peer_lease_is_lifted(core))) {
        return;
    }
    struct gs_trouble *trouble = is_fenced ? add(list, "fenced", "") : add(list, "unfenced", "");
    if (trouble != NULL && !is_fenced) {
        DETAIL(trouble, "an operator has lifted this region's fence: if the other regions are running, they suspend "
                        "it, and its writes that need a home or rights are lost");
        REMEDY(trouble, "start or reconnect another region; a restart of this node restores the fence");
    } else if (trouble != NULL) {
        const bool is_suspended = gs_suspension_holds(core, &core->config.keys.public_key);
        DETAIL(trouble,
               "this region is fenced, because %s: it rejects definitions, renewals and writes that need a home or "
               "rights, and its timers wait; reads and other writes continue",
               is_suspended ? "it is suspended" : gs_peer_lease_explain_silence(core));
        REMEDY(trouble, is_suspended ? "wait: the fence ends when this region has returned"
                                     : "start or reconnect another region; run globalstate unfence only if all others "
                                       "are down, because it loses writes if they are running");
    }
}

/* The condition names a region even if that is this one, because a harmless condition is otherwise not listed. */
static void add_unused_period(struct list *list) {
    const struct gs_core *core = list->core;
    const char *awaited = NULL;
    uint32_t others = 0;
    for (uint32_t i = 0; core->config.suspend_after_ms > 0 && i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_stable_counts(core, trusted)) {
            others++;
            awaited = gs_joining_has_written(core, &trusted->key) ? awaited : trusted->region;
        }
    }
    const char *region = others < 2 ? core->origins.self->region : awaited;
    const bool is_unused = core->config.suspend_after_ms > 0 && region != NULL && !core->mode.catching_up;
    struct gs_trouble *trouble = is_unused ? add(list, "suspend_after_unused", region) : NULL;
    if (trouble == NULL) {
        return;
    }
    trouble->harmless = true;
    if (others < 2) {
        DETAIL(trouble, "GS_SUSPEND_AFTER has no effect, because the cluster has fewer than three regions");
        REMEDY(trouble, "add a region, or remove the setting");
    } else {
        trouble->patience_ms = VERSIONS_MS;
        DETAIL(trouble, "GS_SUSPEND_AFTER suspends no region, because %s has not joined the cluster", region);
        REMEDY(trouble, "start %s, or revoke its key", region);
    }
}

static void add_clock(struct list *list) {
    struct gs_trouble *trouble = gs_clocks_are_off(list->core) ? add(list, "clock_wrong", "") : NULL;
    if (trouble != NULL) {
        int64_t ms = gs_clocks_error_ms(list->core);
        trouble->unready = true;
        DETAIL(trouble, "this machine's clock is %lld s %s that of most other regions: writes are rejected",
               (long long)(ms < 0 ? -ms : ms) / 1000, ms < 0 ? "ahead of" : "behind");
        REMEDY(trouble, "correct the clock (chronyc makestep); no other action is needed");
    }
}

/* Replaces the texts of a condition that a snapshot would end, once an attempt to load one has failed. */
static void explain_snapshot(const struct gs_core *core, struct gs_trouble *trouble) {
    const char *error = gs_bootstrap_is_active(core) ? gs_bootstrap_report(core).last_error : "";
    if (trouble != NULL && error[0] != '\0') {
        DETAIL(trouble, "this region is loading a snapshot, and an attempt has failed: %s", error);
        REMEDY(trouble, "the region tries each peer in turn, and GET /sync shows its progress; if there is none, see "
                        "docs/operations/runbook.md, \"A region needs a snapshot\"");
    }
}

/* A region that is cut off again reports that instead. */
static bool add_returning(struct list *list) {
    const struct gs_core *core = list->core;
    const bool has_peers = core->peers.count > 0 || core->mode.catching_up;
    const bool returns = core->origins.self != NULL && !core->mode.retired && !gs_failure_is_waiting(core) &&
                         has_peers &&
                         (gs_suspension_holds(core, &core->config.keys.public_key) ||
                          gs_suspension_must_discard(core) || (core->mode.catching_up && gs_merge_is_pending(core)));
    struct gs_trouble *trouble = returns ? add(list, "returning", "") : NULL;
    if (trouble != NULL) {
        trouble->unready = core->mode.catching_up && !gs_left_behind_is_stale(core);
        DETAIL(trouble, "this region is returning from a suspension: it removes its unreplicated writes, catches up, "
                        "and merges them");
        REMEDY(trouble, "wait, and keep all regions running; globalstate forks then lists the writes that were lost");
        explain_snapshot(core, trouble);
    }
    return returns;
}

static void add_left_behind(struct list *list) {
    struct gs_trouble *trouble = gs_left_behind_is_stale(list->core) ? add(list, "left_behind", "") : NULL;
    if (trouble == NULL) {
        return;
    }
    const struct gs_peer_state *awaited = gs_left_behind_awaited(list->core);
    trouble->unready = true;
    DETAIL(trouble, "this region is missing events that are no longer in any log: its data is incomplete, and it does "
                    "not accept writes");
    if (gs_left_behind_is_rejoining(list->core) && !gs_left_behind_lacks_purged_events(list->core)) {
        REMEDY(trouble,
               "wait: the region becomes ready once it has installed a snapshot and caught up with another region");
    } else if (awaited == NULL) {
        REMEDY(trouble, "wait: after 15 s the region replaces its data with a snapshot from another region");
    } else {
        REMEDY(trouble,
               "this region loads a snapshot once %s has all of this region's events; if that does not happen, see "
               "docs/operations/runbook.md, \"A region needs a snapshot\"",
               awaited->region);
    }
    explain_snapshot(list->core, trouble);
}

static void add_catching_up(struct list *list) {
    const struct gs_catch_up_stats *stats = &list->core->stats.catch_up;
    /* staleness has its own condition */
    bool applies = list->core->mode.catching_up && !gs_left_behind_is_stale(list->core);
    struct gs_trouble *trouble = applies ? add(list, "catching_up", "") : NULL;
    if (trouble != NULL) {
        trouble->unready = !list->returns; /* a return shows it only if the wait lasts */
        trouble->patience_ms = CATCH_UP_MS;
        DETAIL(trouble,
               "this region serves no state until it has caught up with its peers (missing events: %llu, peers yet to "
               "respond: %u)",
               (unsigned long long)stats->missing_events, (unsigned)stats->awaited_peers);
        REMEDY(trouble, "wait: the region becomes ready when it has the events, or when the transfer has made no "
                        "progress for GS_CATCH_UP_TIMEOUT; an empty or restored store gives up only if that is 0");
    }
    const enum gs_doubt doubt = trouble != NULL ? gs_catch_up_needs_peer(list->core) : GS_DOUBT_NONE;
    if (doubt == GS_DOUBT_NONE) {
        explain_snapshot(list->core, trouble);
        return;
    }
    const bool is_confirmable = list->core->mode.waiting_for_peers || gs_confirm_awaited(list->core) != NULL;
    DETAIL(trouble, "%s, so it serves no state until a peer connects that has not lost its own store",
           doubt == GS_DOUBT_REBOOTED ? "this region has rebooted, and the others may have continued without it"
                                      : "this region's store is empty, restored or not known to be its latest");
    REMEDY(trouble, "start or connect another region; %s",
           doubt == GS_DOUBT_REBOOTED && is_confirmable
               ? "if all others are down, and the disk is not a copy or snapshot, run globalstate confirm-disk"
               : "in a restore drill, or if all others are lost, restart this one with GS_CATCH_UP_TIMEOUT=0");
}

static void add_clock_doubt(struct list *list) {
    const struct gs_core *core = list->core;
    bool paused = gs_removal_time_is_paused(core);
    uint64_t jump_ms = gs_removal_time_jump_ms(core);
    bool doubts = !gs_clocks_are_off(core) && (paused || jump_ms > 0);
    struct gs_trouble *trouble = doubts ? add(list, paused ? "clock_disputed" : "clock_unconfirmed", "") : NULL;
    if (trouble == NULL) {
        return;
    }
    if (paused) {
        int64_t ms = gs_clocks_ahead_ms(core);
        DETAIL(trouble,
               "this machine's clock is %lld s %s that of a connected region: expiry and retention are paused in this "
               "region",
               (long long)(ms < 0 ? -ms : ms) / 1000, ms < 0 ? "behind" : "ahead of");
        REMEDY(trouble, "compare each region's clock with a time server, and correct the wrong one (chronyc makestep)");
        return;
    }
    /* At a start, the links get time to come up. */
    trouble->patience_ms =
        gs_clocks_removal_time(core)->is_confirmed || gs_clocks_removal_time(core)->is_single ? 0 : PEER_MS;
    DETAIL(trouble,
           "this machine's clock is %llu s ahead of the last accepted time, and no other region confirms it: expiry "
           "and retention follow the monotonic clock for another %llu s",
           (unsigned long long)jump_ms / 1000,
           (unsigned long long)(gs_clocks_removal_time(core)->accept_mono_ms - core->mono_ms) / 1000);
    REMEDY(trouble, "if the clock is wrong, correct it before then (chronyc makestep); otherwise no action is needed");
}

static void add_unconfirmed(struct list *list) {
    const char *awaited = list->core->mode.catching_up ? NULL : gs_confirm_awaited(list->core);
    struct gs_trouble *trouble = awaited != NULL ? add(list, "disk_unconfirmed", "") : NULL;
    if (trouble != NULL) {
        trouble->patience_ms = UNCONFIRMED_MS;
        DETAIL(trouble,
               "this region started without a response from %s and cannot verify that its disk is current: its rights "
               "of bounded counters, its homes and new homes are frozen",
               awaited);
        REMEDY(trouble,
               "start %s; or run globalstate confirm-disk if the region last ran on this disk and the disk is not a "
               "copy, snapshot or lagging replica",
               awaited);
    }
}

static void add_version(struct list *list, const struct gs_trust_entry *peer) {
    const char *notice = gs_forms_notice(list->core, peer);
    const struct gs_peer_state *rejected = gs_peer_find_rejected(list->core, &peer->key);
    struct gs_trouble *trouble =
        notice != NULL ? add(list, rejected != NULL ? "version_rejected" : "versions", peer->region) : NULL;
    if (trouble == NULL) {
        return;
    }
    trouble->patience_ms = VERSIONS_MS;
    trouble->harmless = rejected == NULL && !gs_forms_are_too_new(list->core, peer);
    DETAIL(trouble, "%s: %s", peer->region, notice);
    if (rejected == NULL) {
        REMEDY(trouble, "upgrade the regions in the order described in docs/operations/upgrading.md");
    } else {
        const char *own = list->core->origins.self->region;
        const bool is_behind = rejected->admission.oldest > list->core->config.reads;
        REMEDY(trouble,
               "upgrade %s to the version of %s, because only consecutive releases replicate; see "
               "docs/operations/upgrading.md",
               is_behind ? own : peer->region, is_behind ? peer->region : own);
    }
}

/* Returns a region that has never started, and without which no grant can be spent, or NULL. */
static const char *find_never_started(const struct gs_core *core, struct gs_keeper *ret_keeper) {
    if (!gs_keepers_can_begin(core, ret_keeper)) {
        return core->peers.rejected_count == 0 ? gs_joining_find_awaited(core) : NULL;
    }
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_stable_counts(core, trusted) && gs_joining_is_pending(core, &trusted->key)) {
            gs_keeper_find_designated(core, gs_slice_make("", 0), gs_slice_make("", 0), ret_keeper);
            /* An agreement that awaits no member's declaration awaits a closing. */
            return !ret_keeper->is_agreed && ret_keeper->awaited == NULL ? trusted->region : NULL;
        }
    }
    return NULL;
}

static void add_launch(struct list *list) {
    const struct gs_core *core = list->core;
    struct gs_keeper keeper;
    const char *region =
        core->log.stored.count > 0 && !core->mode.catching_up ? find_never_started(core, &keeper) : NULL;
    struct gs_trouble *trouble = region != NULL ? add(list, "launch_incomplete", region) : NULL;
    if (trouble == NULL) {
        return;
    }
    const bool has_begun = gs_joining_find_awaited(core) == NULL;
    trouble->harmless = trouble->is_notice = true;
    trouble->patience_ms = AGREEMENT_MS;
    DETAIL(trouble, "%s: %s",
           has_begun ? "grants and `initial` amounts cannot be spent"
                     : "an `initial` amount can count twice, homes are unavailable, and named grants cannot be spent",
           keeper.why);
    REMEDY(trouble,
           "start %s, or remove the regions that have never run from the trust files; see docs/operations/runbook.md, "
           "\"Some regions have never started\"",
           region);
}

bool gs_quarantine_awaits_return(const struct gs_core *core) {
    return gs_suspension_must_discard(core) || gs_failure_is_waiting(core);
}

static void add_held(struct list *list) {
    if (gs_quarantine_awaits_return(list->core)) {
        return;
    }
    for (const struct gs_held *held = gs_quarantine_oldest(list->core); held != NULL; held = held->next) {
        const struct gs_origin_state *origin = gs_registry_find(list->core, &held->origin);
        const char *region = origin != NULL ? origin->region : "unknown";
        struct gs_trouble *trouble = add(list, "held", region);
        if (trouble == NULL) {
            continue;
        }
        DETAIL(trouble, "writes from %s, and all writes that depend on them, are quarantined: %s", region,
               gs_error_message(held->reason));
        if (held->reason == GS_ESKEW && !gs_clocks_are_steady(list->core)) {
            REMEDY(trouble,
                   "the clock of %s is ahead, or this region's is behind: compare both with a time server; GET "
                   "/quarantine reports when the writes will be applied",
                   region);
        } else if (held->reason == GS_ESKEW) {
            REMEDY(trouble, "correct the clock of %s; GET /quarantine reports when the writes will be applied", region);
        } else {
            REMEDY(trouble, "GET /quarantine lists the writes and the available actions");
        }
    }
}

static void add_untrusted(struct list *list, const struct gs_untrusted_origin *rejection) {
    const struct gs_trust_entry *signer =
        gs_trust_find_origin(list->core->config.trust, &rejection->origin, &rejection->incarnation);
    const bool is_revoked = signer != NULL && signer->revoked;
    struct gs_trouble *trouble = add(list, "events_rejected", is_revoked ? signer->region : rejection->peer);
    char origin[2 * GS_ORIGIN_SIZE + 1];
    char key[45];
    if (trouble == NULL) {
        return;
    }
    sodium_bin2hex(origin, sizeof origin, rejection->origin.bytes, GS_ORIGIN_SIZE);
    trouble->unready = rejection->is_since_start;
    trouble->patience_ms = UNTRUSTED_MS;
    if (is_revoked) {
        gs_public_key_text(&signer->key, key);
        DETAIL(trouble, "this region rejects events of the revoked key %s of %s, and all that depend on them", key,
               signer->region);
        REMEDY(
            trouble,
            "revoke the key in %s too; if it is revoked there, write %s:%llu after the word revoked in this region's "
            "trust file; then send SIGHUP",
            rejection->peer, origin, (unsigned long long)rejection->seq);
    } else {
        DETAIL(trouble,
               "this region rejects events of the writer id %s, and all that depend on them: its trust file lacks the "
               "key that signed them",
               origin);
        REMEDY(trouble, "copy the missing lines from the trust file of %s, including revoked keys, and send SIGHUP",
               rejection->peer);
    }
}

/* Returns true if the node rejects any events. */
static bool add_all_untrusted(struct list *list) {
    bool any = false;
    for (uint32_t i = 0; i < GS_REJECTIONS_MAX; i++) {
        const struct gs_untrusted_origin *rejection = gs_untrusted_rejection(list->core, i);
        if (rejection != NULL) {
            add_untrusted(list, rejection);
            any = true;
        }
    }
    return any;
}

/* A peer's vector names the origins of which it accepts nothing, but not the reason. */
static void add_rejected(struct list *list, const struct gs_trust_entry *peer) {
    const struct gs_core *core = list->core;
    const struct gs_peer_state *link = gs_members_link(core, &peer->key);
    /* A suspended region and its peers reject each other's events until it has removed its unreplicated ones. */
    const bool is_expected = gs_suspension_holds(core, &peer->key) || gs_failure_is_waiting(core) ||
                             (list->returns && !gs_merge_is_pending(core));
    for (uint32_t i = 0; link != NULL && !is_expected && i < link->spared_count; i++) {
        const struct gs_origin_state *origin = gs_registry_find(core, &link->spared[i].origin);
        const bool is_rejected =
            origin != NULL && !link->spared[i].forked && strcmp(origin->region, core->origins.self->region) == 0 &&
            gs_vector_seq(&link->told, &origin->origin) < gs_vector_seq(&core->log.stored, &origin->origin);
        struct gs_trouble *trouble = is_rejected ? add(list, "rejected", peer->region) : NULL;
        if (trouble != NULL) {
            trouble->patience_ms = REJECTED_MS;
            DETAIL(trouble, "%s rejects a write of this region, so no later write of this region is replicated to it",
                   peer->region);
            REMEDY(trouble,
                   "keep this region's store, and read the reason in GET /quarantine of %s; see "
                   "docs/operations/runbook.md, "
                   "\"Peers reject a region's writes\"",
                   peer->region);
        }
    }
}

static void add_differs(struct list *list, const struct gs_trust_entry *peer) {
    const bool differs = gs_divergence_has(gs_jobs_divergence(list->core), peer->region);
    struct gs_trouble *trouble = differs ? add(list, "differs", peer->region) : NULL;
    if (trouble != NULL) {
        DETAIL(trouble,
               "this region and %s have different states for the same events, and the last comparison could not repair "
               "them",
               peer->region);
        REMEDY(trouble, "run globalstate sync --mode full --watch in both regions; see docs/operations/runbook.md, "
                        "\"Replicas differ\"");
    }
}

static void add_lost_state(struct list *list) {
    struct gs_trouble *trouble = gs_cold_has_lost_state(list->core) ? add(list, "state_lost", "") : NULL;
    if (trouble != NULL) {
        DETAIL(trouble, "a checkpointed state is missing or damaged, and its history cannot rebuild it: requests for "
                        "that aggregate fail");
        REMEDY(trouble, "the node rebuilds all states if its log is complete or another region is connected; see "
                        "docs/operations/runbook.md, \"A checkpoint is damaged\"");
    }
}

static void add_overdue_timers(struct list *list) {
    const uint64_t count = list->core->stats.timers_overdue;
    struct gs_trouble *trouble = count > 0 ? add(list, "timers_overdue", "") : NULL;
    if (trouble != NULL) {
        DETAIL(trouble, "%llu %s more than a minute overdue", (unsigned long long)count,
               count == 1 ? "timer is" : "timers are");
        REMEDY(
            trouble,
            "GET /timers shows each timer's home, and in that region its last error; see docs/operations/runbook.md, "
            "\"Timers are overdue\"");
    }
}

static void add_awaited_expiry(struct list *list, const struct gs_trust_entry *peer) {
    const struct gs_core *core = list->core;
    const uint32_t count = gs_expiry_waiting_count(core);
    const bool is_unnoticed = !core->mode.catching_up && gs_expiry_find_unaware(core) != NULL;
    const bool waits =
        (count > 0 || is_unnoticed) && gs_acting_counts(core, peer) && !gs_relay_reaches(core, &peer->key);
    struct gs_trouble *trouble = waits ? add(list, "expiry_waits", peer->region) : NULL;
    if (trouble == NULL) {
        return;
    }
    trouble->patience_ms = UNCONFIRMED_MS;
    if (is_unnoticed) {
        DETAIL(trouble,
               "writes to aggregates with an expiry time are rejected until %s has acknowledged this region's start",
               peer->region);
    } else {
        DETAIL(trouble, "%u expired %s for %s, which delays gs.expired and the reuse of ids", (unsigned)count,
               count == 1 ? "aggregate waits" : "aggregates wait", peer->region);
    }
    if (gs_suspension_is_possible(core, &peer->key)) {
        REMEDY(trouble, "start or reconnect %s, or stop it and run globalstate suspend %s --stopped", peer->region,
               peer->region);
    } else {
        REMEDY(trouble, "start or reconnect %s; if it is permanently lost, run globalstate retire %s --stopped",
               peer->region, peer->region);
    }
}

static bool has_ended(const struct gs_core *core, const struct gs_origin_state *origin) {
    const struct gs_trust_entry *entry = gs_trust_find_key(core->config.trust, &origin->key);
    return entry == NULL || !gs_stable_counts(core, entry) || !gs_registry_is_present(core, origin);
}

/* Returns true if the origin may hold homes that this region cannot acquire now. */
static bool add_holder(struct list *list, const struct gs_origin_state *origin) {
    const struct gs_core *core = list->core;
    const struct gs_origin_state *holder = gs_drain_actor(core, origin);
    if (origin->closed != 0 || gs_vector_seq(&core->origins.applied, &origin->origin) == 0 ||
        holder == core->origins.self || (!has_ended(core, holder) && gs_relay_reaches(core, &holder->key))) {
        return false;
    }
    struct gs_trouble *trouble = add(list, "home_unreachable", holder->region);
    if (trouble != NULL && has_ended(core, holder)) {
        DETAIL(trouble,
               "an ended incarnation of %s is not closed yet: writes that need one of its homes fail, new aggregates "
               "with homes can fail, and its timers wait",
               holder->region);
        const char *unlinked = gs_closing_find_unlinked(core);
        if (unlinked != NULL) {
            REMEDY(trouble, "start or reconnect %s, whose vote is needed; revoke its key if it has never run",
                   unlinked);
        } else {
            REMEDY(trouble, "wait for GS_CLOSE_AFTER with all regions linked; a region with a revoked key must also "
                            "be retired; see docs/operations/runbook.md, \"Writes fail for lack of a home\"");
        }
    } else if (trouble != NULL) {
        trouble->patience_ms = GS_HOME_SILENCE_MS;
        DETAIL(trouble,
               "%s is unreachable: writes fail if they need one of its homes or a new id that is assigned to it, and "
               "the timers in its homes do not run here",
               holder->region);
        REMEDY(trouble,
               "start %s, or check the network; see docs/operations/runbook.md, \"Writes fail for lack of a home\"",
               holder->region);
    }
    if (trouble != NULL && is_suspension_of(list, holder->region)) {
        REMEDY(trouble, "wait: %s is being suspended, and %s takes over its homes", holder->region,
               list->suspension.heir);
    } else if (trouble != NULL && gs_suspension_is_possible(core, &holder->key)) {
        REMEDY(trouble,
               "start %s, check the network, or run globalstate suspend %s; see docs/operations/runbook.md, \"Writes "
               "fail for "
               "lack of a home\"",
               holder->region, holder->region);
    }
    advise_force(core, trouble);
    return true;
}

/* The condition follows from the cluster's state, so it neither waits for a failed write nor outlasts its cause. */
static void add_homes(struct list *list) {
    const struct gs_core *core = list->core;
    const char *awaited = NULL;
    if (core->mode.catching_up || gs_failure_is_waiting(core) || !gs_homes_are_needed(core, &awaited)) {
        return;
    }
    /* This comes first, because the remedies for an unreachable home, such as a suspension, would not help. */
    struct gs_trouble *trouble = awaited != NULL ? add(list, "home_unreachable", awaited) : NULL;
    if (trouble != NULL) {
        trouble->patience_ms = AGREEMENT_MS;
        DETAIL(trouble, "%s has not yet confirmed that a type has homes: writes of that type fail", awaited);
        REMEDY(trouble,
               "start or retire %s, or withdraw the homes; see docs/guides/homes.md, \"Enable or disable homes\"",
               awaited);
    }
    bool is_explained = awaited != NULL;
    for (uint32_t i = 0; i < core->origins.count; i++) {
        is_explained = add_holder(list, core->origins.list[i]) || is_explained;
    }
    struct gs_keeper keeper = {0};
    if (!is_explained && !gs_keepers_is_alone(core)) {
        gs_keeper_find_designated(core, gs_slice_make("", 0), gs_slice_make("", 0), &keeper);
    }
    trouble = !keeper.is_agreed && keeper.awaited != NULL ? add(list, "home_unreachable", keeper.awaited) : NULL;
    if (trouble != NULL) {
        trouble->patience_ms = AGREEMENT_MS;
        DETAIL(trouble, "new aggregates with homes can fail: %s", keeper.why);
        REMEDY(trouble, "start or upgrade %s; see docs/operations/runbook.md, \"Writes fail for lack of a home\"",
               keeper.awaited);
    }
}

static void add_forks(struct list *list) {
    for (uint32_t i = 0; i < list->core->origins.count; i++) {
        const struct gs_origin_state *origin = list->core->origins.list[i];
        struct gs_trouble *trouble = origin->forked ? add(list, "fork", origin->region) : NULL;
        if (trouble != NULL) {
            DETAIL(trouble, "%s has signed two different histories: no further events of either history are applied",
                   origin->region);
            REMEDY(trouble, "list the histories with globalstate forks, then choose one with globalstate forks decide");
        }
    }
}

/* A procedure that waits for the end of all problems after a return must not wait for this. */
static void add_lost_writes(struct list *list) {
    const uint32_t count = gs_import_listed_count(list->core);
    struct gs_trouble *trouble = count > 0 ? add(list, "writes_lost", list->core->origins.self->region) : NULL;
    if (trouble != NULL) {
        trouble->harmless = trouble->is_notice = true;
        DETAIL(trouble, "%u acknowledged %s lost, for example in the suspension of a region", (unsigned)count,
               count == 1 ? "write was" : "writes were");
        REMEDY(trouble, "run globalstate forks repeat, and confirm or dismiss those that remain; see "
                        "docs/operations/runbook.md, \"Review the writes that a suspension lost\"");
    }
}

static void add_failed(struct list *list, const struct gs_trust_entry *peer) {
    const char *reason = gs_failure_reason(list->core, &peer->key);
    struct gs_trouble *trouble = reason != NULL ? add(list, "peer_failed", peer->region) : NULL;
    if (trouble != NULL) {
        trouble->patience_ms = FAILED_MS;
        DETAIL(trouble, "%s is reachable but cannot write, because %s", peer->region, reason);
        REMEDY(trouble, "GET /health in %s has the remedy%s", peer->region,
               gs_suspension_is_possible(list->core, &peer->key)
                   ? "; globalstate suspend frees its homes and rights meanwhile"
                   : "");
    }
}

static void add_peer(struct list *list, const struct gs_trust_entry *peer) {
    enum gs_peer_life life;
    enum gs_peer_reach reach;
    gs_core_peer_life(list->core, &peer->key, &life, &reach);
    const struct gs_peer_state *link = gs_members_link(list->core, &peer->key);
    if (gs_peer_find_rejected(list->core, &peer->key) != NULL) {
        return;
    }
    if (life == GS_PEER_DEAD || life == GS_PEER_LEFT) {
        struct gs_trouble *trouble = add(list, "peer_lost", peer->region);
        if (trouble != NULL && gs_drain_of_region(list->core, peer->region) != NULL) {
            trouble->patience_ms = PEER_MS;
            DETAIL(trouble, "%s is drained and unreachable: no write waits for its homes or rights", peer->region);
            REMEDY(trouble,
                   "start the region after its maintenance; if it will not return, run globalstate retire %s --stopped",
                   peer->region);
        } else if (trouble != NULL) {
            const bool may_suspend = gs_suspension_is_possible(list->core, &peer->key);
            trouble->patience_ms = PEER_MS;
            DETAIL(trouble,
                   life == GS_PEER_LEFT ? "%s was stopped"
                                        : "%s is unreachable, both directly and through other regions",
                   peer->region);
            REMEDY(trouble,
                   "start the region, or check the network%s; if it is permanently lost, run globalstate retire %s "
                   "--stopped",
                   may_suspend ? "; globalstate suspend frees its homes and rights meanwhile" : "", peer->region);
            advise_force(list->core, trouble);
        }
        return;
    }
    if (link == NULL || !link->heard) {
        return;
    }
    uint64_t lacking = gs_vector_lacking(&list->core->log.stored, &link->told);
    struct gs_trouble *trouble =
        lacking > 0 && !list->rejects && !list->returns ? add(list, "behind", peer->region) : NULL;
    if (trouble != NULL) {
        trouble->patience_ms = BEHIND_MS;
        DETAIL(trouble, "this region is missing %llu event%s that %s has%s", (unsigned long long)lacking,
               lacking == 1 ? "" : "s", peer->region, link->has_lost ? ", although no longer in its log" : "");
        REMEDY(trouble,
               link->has_lost
                   ? "another region's log may have the events; otherwise this region needs a snapshot, loaded "
                     "automatically or by an operator: see docs/operations/runbook.md, \"A region needs a snapshot\""
                   : "the region catches up automatically unless there is another fault; globalstate status reports "
                     "the replication lag and its cause");
    }
}

uint32_t gs_core_troubles(const struct gs_core *core, struct gs_trouble *ret_troubles, uint32_t max) {
    struct list list = {.core = core, .troubles = ret_troubles, .max = max};
    add_left_behind(&list);
    list.returns = add_returning(&list);
    if (!list.returns || gs_catch_up_needs_peer(core) != GS_DOUBT_NONE) {
        add_catching_up(&list);
    }
    list.rejects = add_all_untrusted(&list);
    add_retired(&list);
    if (core->origins.self == NULL || !core->stats.started || core->mode.retired) {
        return list.count;
    }
    list.suspension = gs_suspension_describe(core, NULL);
    if (!list.returns) {
        add_fence(&list);
        add_suspension(&list);
    }
    add_unused_period(&list);
    add_draining(&list);
    add_clock(&list);
    add_clock_doubt(&list);
    add_unconfirmed(&list);
    add_launch(&list);
    add_held(&list);
    add_lost_state(&list);
    add_forks(&list);
    add_lost_writes(&list);
    add_overdue_timers(&list);
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *entry = &core->config.trust->entries[i];
        if (!entry->revoked && !gs_closing_is_retired(core, &entry->key) &&
            !gs_closing_is_succeeded(core, &entry->key) &&
            memcmp(&entry->key, &core->config.keys.public_key, sizeof entry->key) != 0) {
            add_peer(&list, entry);
            add_failed(&list, entry);
            add_awaited_expiry(&list, entry);
            add_version(&list, entry);
            add_rejected(&list, entry);
            add_differs(&list, entry);
        }
    }
    add_homes(&list);
    return list.count;
}

bool gs_core_has_joined(const struct gs_core *core, struct gs_vector *aim) {
    const struct gs_vector *theirs = NULL;
    bool attainable = false, unheard = core->peers.count == 0;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        const struct gs_vector *told = &core->peers.list[i].told;
        unheard = unheard || !core->peers.list[i].heard;
        theirs = theirs == NULL && told->count > 0 ? told : theirs;
        attainable = attainable || gs_vector_covers(told, aim);
    }
    if (theirs != NULL && (aim->count == 0 || !attainable)) {
        gs_vector_copy(aim, theirs);
    }
    return aim->count > 0 ? gs_vector_covers(&core->log.stored, aim) : !unheard;
}
