#include "node/runtime/lease/policy.h"

static enum gs_lease_action decide_as_holder(const struct gs_lease_policy *policy, const struct gs_lease_row *row,
                                             const struct gs_lease_process *process, uint64_t now_ms) {
    if (!process->is_responsive) {
        return GS_LEASE_REST;
    }
    /* The other actions come before a renewal that is due, so that slow commits cannot postpone them forever. */
    if (!policy->has_evicted) {
        return GS_LEASE_EVICT;
    }
    if (process->is_leaving && row->successor == 0 && row->candidate != 0) {
        return GS_LEASE_OFFER;
    }
    return now_ms >= policy->renew_at_ms ? GS_LEASE_RENEW : GS_LEASE_REST;
}

/* The lease period counts only while this process can see that nobody renews the lease or uses the store. */
static void watch(struct gs_lease_policy *policy, const struct gs_lease_row *row, uint64_t now_ms) {
    bool is_in_use = row->has_outsider || (policy->unchanged_since_ms != 0 && row->changes != policy->changes);
    if (is_in_use || !policy->is_watching) {
        policy->unchanged_since_ms = now_ms;
    }
    if (is_in_use) {
        policy->extra_ms = 0;
        policy->saw_activity = true;
    }
    policy->is_watching = true;
    policy->changes = row->changes;
    policy->saw_outsider = row->has_outsider;
    policy->awaits_outsider = row->has_outsider || (policy->awaits_outsider && row->holder == 0);
    policy->has_predecessor = policy->has_predecessor || row->has_outsider || row->holder != 0;
}

static enum gs_lease_action decide_as_standby(struct gs_lease_policy *policy, const struct gs_lease_row *row,
                                              const struct gs_lease_process *process, uint64_t now_ms) {
    watch(policy, row, now_ms);
    bool is_fit = process->fitness == GS_LEASE_FIT;
    bool is_last_resort = process->fitness == GS_LEASE_LAST_RESORT && row->standbys == 0;
    bool may_claim = process->is_responsive && !row->has_outsider && !row->is_too_new && (is_fit || is_last_resort);
    policy->is_invited = may_claim && is_fit && row->successor == policy->id;
    bool is_free = row->holder == 0 && !policy->awaits_outsider && (row->successor == 0 || policy->is_invited);
    is_free = is_free && (is_fit || !policy->has_predecessor); /* the predecessor may only be restarting */
    uint32_t lease_ms = row->holder != 0 && row->lease_ms > policy->lease_ms ? row->lease_ms : policy->lease_ms;
    bool has_expired = now_ms - policy->unchanged_since_ms >= (uint64_t)lease_ms + policy->extra_ms;
    return may_claim && (is_free || has_expired) ? GS_LEASE_CLAIM : GS_LEASE_REST;
}

enum gs_lease_action gs_lease_decide(struct gs_lease_policy *policy, const struct gs_lease_row *row,
                                     const struct gs_lease_process *process, uint64_t now_ms) {
    bool is_holder = row->holder == policy->id;
    if (policy->phase == GS_LEASE_WAITING && is_holder) {
        policy->phase = GS_LEASE_HOLDING;
    }
    if (policy->phase == GS_LEASE_HOLDING && (!is_holder || (row->has_outsider && process->is_active))) {
        policy->phase = GS_LEASE_REPLACED;
        policy->is_invited = false;
    }
    switch (policy->phase) {
    case GS_LEASE_WAITING:
        return decide_as_standby(policy, row, process, now_ms);
    case GS_LEASE_HOLDING:
        return decide_as_holder(policy, row, process, now_ms);
    default:
        return GS_LEASE_REST;
    }
}

void gs_lease_succeeded(struct gs_lease_policy *policy, enum gs_lease_action action, uint64_t sent_ms) {
    if (action == GS_LEASE_RENEW) {
        policy->renew_at_ms = sent_ms + policy->lease_ms / GS_LEASE_RENEWALS;
        policy->valid_until_ms = sent_ms + policy->lease_ms;
    } else if (action == GS_LEASE_EVICT) {
        policy->has_evicted = true;
    }
}

void gs_lease_disconnected(struct gs_lease_policy *policy) {
    policy->is_watching = false;
    policy->extra_ms = policy->saw_outsider || policy->extra_ms == GS_LEASE_OUTSIDER_RECONNECT_MS
                           ? GS_LEASE_OUTSIDER_RECONNECT_MS
                           : GS_LEASE_RECONNECT_MS;
    policy->is_invited = policy->is_invited && policy->phase == GS_LEASE_HOLDING;
}

uint64_t gs_lease_valid_until_ms(const struct gs_lease_policy *policy) {
    return policy->phase == GS_LEASE_HOLDING && policy->has_evicted ? policy->valid_until_ms : 0;
}
