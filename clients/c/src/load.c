/* The rules for overloaded regions (clients/SPECIFICATION.md, section 16). policy.h declares the functions. */
#include "policy.h"

#include "json.h"
#include "system.h"

#include <string.h>

enum {
    LINGER_MS = 3000, /* longer than any backoff, so that the retries of a single call belong to one overload */
    JUDGE_MS = 5000,  /* by then, the attempts that began an overload have ended, and show the region's speed */
    BURST_MS = 1000,
    BUDGET = 10,
    REGAIN_MS = 500,
    LEAVE_MS = 10000,
    STAY_MS = 30000,
    RETRY_AFTER_MAX_MS = 3600000
};

static uint64_t larger(uint64_t a, uint64_t b) {
    return a > b ? a : b;
}

bool gs_load_is_rejection(const char *code, const struct gs_client_response *response, uint32_t *ret_delay_ms) {
    if (strcmp(code, "overloaded") != 0) {
        return false;
    }
    const struct gs_json_part problem = gs_json_whole(gs_text_or_empty(&response->body));
    const struct gs_json_part load = gs_json_at(problem, "/load");
    if (load.length != 4 || memcmp(load.at, "true", 4) != 0) {
        return false;
    }
    const int64_t ms = gs_json_integer(gs_json_at(problem, "/retryAfterMs"), 0);
    *ret_delay_ms = ms <= 0 ? response->retry_after_ms : ms < RETRY_AFTER_MAX_MS ? (uint32_t)ms : RETRY_AFTER_MAX_MS;
    return true;
}

void gs_load_note(struct gs_policy *policy, struct gs_region *region, uint32_t delay_ms) {
    const uint64_t now = gs_system_ms();
    struct gs_overload *overload = &region->overload;
    if (overload->until_ms <= now) {
        const uint64_t asks_ms = now + gs_policy_jitter_ms(policy, LEAVE_MS);
        *overload = (struct gs_overload){.since_ms = now};
        policy->load.asks_ms = larger(policy->load.asks_ms, asks_ms);
    }
    overload->until_ms = larger(overload->until_ms, now + delay_ms + LINGER_MS);
}

void gs_load_join(struct gs_retry *retry) {
    struct gs_overload *overload = &retry->region->overload;
    const uint64_t now = gs_system_ms(), age_ms = now - overload->since_ms;
    overload->backlog++;
    overload->burst += retry->began_ms < overload->since_ms + BURST_MS;
    overload->patience_ms = larger(overload->patience_ms, larger(retry->end_ms, now) - now);
    overload->has_reads = overload->has_reads || retry->reads;
    retry->is_backlog = true;
    if (age_ms >= JUDGE_MS && overload->backlog > 2 * overload->burst &&
        3 * overload->backlog * age_ms > 2 * (overload->served + BUDGET) * overload->patience_ms) {
        overload->is_hopeless = true;
    }
}

void gs_load_serve(const struct gs_retry *retry) {
    struct gs_overload *overload = &retry->region->overload;
    if (!overload->is_hopeless && (!retry->reads || overload->has_reads)) {
        overload->served++;
        overload->backlog -= retry->is_backlog && overload->backlog > 0;
        overload->tokens = overload->tokens + 2 < overload->backlog ? overload->tokens + 2 : overload->backlog;
    }
}

bool gs_load_take_token(struct gs_policy *policy, struct gs_region *region) {
    struct gs_overload *overload = &region->overload;
    const uint64_t now = gs_system_ms();
    const uint64_t full_ms = larger(policy->load.full_ms, now) + REGAIN_MS;
    if (overload->until_ms <= now) {
        return true;
    }
    if (overload->tokens > 0) {
        overload->tokens--;
        return true;
    }
    if (full_ms <= now + (uint64_t)BUDGET * REGAIN_MS) {
        policy->load.full_ms = full_ms;
        return true;
    }
    overload->until_ms = larger(overload->until_ms, now + LINGER_MS);
    return false;
}

void gs_load_review(struct gs_policy *policy, const struct gs_region *region, bool is_rejected) {
    struct gs_load *load = &policy->load;
    const size_t count = is_rejected ? policy->region_count : load->preferred;
    if (count == 0 || gs_system_ms() < load->asks_ms) {
        return;
    }
    load->turn += &policy->regions[load->turn % count] == region;
    struct gs_region *other = &policy->regions[load->turn++ % count];
    load->candidate = other != region ? other : NULL;
    load->asks_ms = gs_system_ms() + gs_policy_jitter_ms(policy, is_rejected ? LEAVE_MS : STAY_MS);
}

void gs_load_prefer(struct gs_policy *policy, const struct gs_region *region) {
    policy->load.preferred = (size_t)(region - policy->regions);
    policy->load.turn = 0;
    policy->load.asks_ms = gs_system_ms() + gs_policy_jitter_ms(policy, STAY_MS);
}
