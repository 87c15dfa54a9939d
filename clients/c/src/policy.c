#include "policy.h"

#include "json.h"
#include "system.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TIMEOUT_MS = 30000,
    ATTEMPT_MS = 5000,
    ASK_HEIR_AFTER_MS = 1000, /* most uncertain writes are settled earlier, in their own region */
    ANSWER_MS = 1000,         /* for how long an answer about the heir serves other calls */
    SUSPEND_MS = 250,
    SUSPEND_MAX_MS = 30000,
    BACKOFF_MS = 50,
    BACKOFF_MAX_MS = 2000,
    WAIT_HEADER_MAX_MS = 10000,
    WAIT_MAX_MS = 60000
};

/* The class of an attempt's result is a combination of these flags, and 0 if the result is final. */
enum { NOT_APPLIED = 1, UNCERTAIN = 2, SUSPENDS = 4 };

const struct gs_request gs_empty_read = {.method = "POST", .path = "/state/read", .body = "{\"aggregates\":[]}"};

static int initialize(struct gs_policy *policy, size_t count, uint32_t timeout_ms) {
    uint8_t bytes[16];
    if (count == 0 || !gs_system_random(bytes, sizeof bytes)) {
        return count == 0 ? GS_EINVAL : GS_EIO;
    }
    for (size_t i = 0; i < sizeof bytes; i++) {
        snprintf(policy->key_base + 2 * i, 3, "%02x", bytes[i]);
    }
    policy->random = gs_text_hash(policy->key_base, 32) | 1;
    policy->timeout_ms = timeout_ms != 0 ? timeout_ms : TIMEOUT_MS;
    policy->regions = calloc(count, sizeof *policy->regions);
    return policy->regions == NULL ? GS_ENOMEM : 0;
}

int gs_policy_open(struct gs_policy *policy, const char *const *urls, uint32_t timeout_ms, uint32_t shards) {
    size_t count = 0;
    while (urls != NULL && urls[count] != NULL) {
        count++;
    }
    const bool asks_first = shards == GS_CLIENT_SHARDS_AUTO;
    shards = asks_first ? 0 : shards;
    int error = shards <= GS_CLIENT_SHARDS_MAX ? initialize(policy, count, timeout_ms) : GS_EINVAL;
    policy->shared = policy;
    policy->layout = (struct gs_layout){.is_auto = shards == 0, .needs_discovery = asks_first};
    policy->routing =
        (struct gs_routing){.count = shards, .routes = shards > 0, .rotation = (uint32_t)(policy->random >> 32)};
    for (size_t i = 0; i < count && error == 0; i++) {
        size_t length = strlen(urls[i]);
        while (length > 0 && urls[i][length - 1] == '/') {
            length--;
        }
        error = gs_text_append(&policy->regions[policy->region_count++].url, urls[i], length);
    }
    return error;
}

int gs_policy_open_shard(struct gs_policy *policy, struct gs_policy *root, uint32_t index, uint32_t count) {
    policy->shared = root->layout.is_auto ? root : policy;
    policy->layout.count = count;
    policy->routing = (struct gs_routing){.index = index, .count = count};
    if (root->layout.is_auto) { /* a router with another number of shards rejects this form */
        snprintf(policy->routing.name, sizeof policy->routing.name, "%" PRIu32 "/%" PRIu32, index, count);
    } else {
        snprintf(policy->routing.name, sizeof policy->routing.name, "%" PRIu32, index);
    }
    int error = initialize(policy, root->region_count, root->timeout_ms);
    for (size_t i = 0; i < root->region_count && error == 0; i++) {
        error = gs_text_set(&policy->regions[policy->region_count++].url, root->regions[i].url.bytes);
    }
    return error;
}

struct gs_region *gs_policy_same_region(const struct gs_policy *to, const struct gs_policy *from,
                                        const struct gs_region *region) {
    return region != NULL ? &to->regions[region - from->regions] : NULL;
}

void gs_policy_close(struct gs_policy *policy) {
    for (size_t i = 0; i < policy->region_count; i++) {
        free(policy->regions[i].url.bytes);
    }
    for (uint32_t i = 0; i < policy->uncertain_count && i < GS_UNCERTAIN_KEYS; i++) {
        free(policy->uncertain[i].name);
    }
    free(policy->regions);
    free(policy->loss.bytes);
    free(policy->layout.held.bytes);
}

void gs_region_set_name(struct gs_region *region, const char *name) {
    region->is_known = true;
    if (name[0] != '\0' && gs_text_is_printable(name)) {
        snprintf(region->name, sizeof region->name, "%s", name);
    }
}

void gs_region_suspend(struct gs_region *region, uint32_t retry_after_ms) {
    uint32_t ms = region->failures < 7 ? (uint32_t)SUSPEND_MS << region->failures : SUSPEND_MAX_MS;
    region->failures++;
    region->suspended_until_ms = gs_system_ms() + (retry_after_ms != 0 ? retry_after_ms : ms);
}

uint32_t gs_policy_jitter_ms(struct gs_policy *policy, uint32_t longest_ms) {
    uint32_t half = longest_ms / 2;
    policy->random = policy->random * 6364136223846793005 + 1442695040888963407;
    return half + (uint32_t)(policy->random >> 33) % half;
}

uint32_t gs_policy_backoff_ms(struct gs_policy *policy, uint32_t attempts) {
    return gs_policy_jitter_ms(policy, attempts < 6 ? (uint32_t)BACKOFF_MS << attempts : BACKOFF_MAX_MS);
}

static int classify(long status, const char *code) {
    static const struct {
        const char *code;
        int flags;
    } classes[] = {
        {"overloaded", NOT_APPLIED | SUSPENDS},
        {"starting", NOT_APPLIED | SUSPENDS},
        {"clock_wrong", NOT_APPLIED | SUSPENDS},
        {"store_unavailable", NOT_APPLIED | SUSPENDS},
        {"out_of_memory", NOT_APPLIED | SUSPENDS},
        {"request_timeout", NOT_APPLIED | SUSPENDS},
        {"region_retired", NOT_APPLIED | SUSPENDS},
        {"standby", NOT_APPLIED | SUSPENDS},
        {"draining", NOT_APPLIED | SUSPENDS},
        {"rate_limited", NOT_APPLIED},
        {"not_caught_up", NOT_APPLIED},
        {"wrong_region", NOT_APPLIED},
        {"store_outcome_unknown", UNCERTAIN},
        {"not_yet_stored", UNCERTAIN},
        {"shutting_down", UNCERTAIN | SUSPENDS},
    };
    for (size_t i = 0; status >= 400 && i < sizeof classes / sizeof classes[0]; i++) {
        if (strcmp(code, classes[i].code) == 0) {
            return classes[i].flags;
        }
    }
    return status >= 500 && code[0] == '\0' ? UNCERTAIN | SUSPENDS : 0; /* from a proxy in front of the region */
}

bool gs_policy_is_final(long status, const char *code) {
    return classify(status, code) == 0;
}

bool gs_policy_is_transient(int error, const struct gs_reply *reply) {
    return error == GS_ENOANSWER || error == GS_EUNCERTAIN || classify(reply->status, reply->code) != 0;
}

uint32_t gs_request_wait_ms(const struct gs_request *request) {
    for (const char *const *line = request->headers; line != NULL && *line != NULL; line++) {
        if (curl_strnequal(*line, "Wait:", 5)) {
            unsigned long ms = strtoul(*line + 5, NULL, 10);
            return ms < WAIT_HEADER_MAX_MS ? (uint32_t)ms : WAIT_HEADER_MAX_MS;
        }
    }
    int64_t ms = 0;
    for (const char *at = strchr(request->path, '?'); at != NULL; at = strchr(at + 1, '&')) {
        ms = gs_text_starts_with(at + 1, "wait=") ? strtoll(at + 6, NULL, 10) : ms;
    }
    if (request->body != NULL && gs_request_is_take_or_done(request)) {
        ms = gs_json_find_integer(request->body, "/waitMs", ms);
    }
    return ms < 0 ? 0 : ms < WAIT_MAX_MS ? (uint32_t)ms : WAIT_MAX_MS;
}

bool gs_request_is_take_or_done(const struct gs_request *request) {
    const char *last = gs_text_starts_with(request->path, "/subscriptions/") ? strchr(request->path + 15, '/') : NULL;
    return last != NULL && strcmp(request->method, "POST") == 0 &&
           (strcmp(last, "/take") == 0 || strcmp(last, "/done") == 0);
}

/* Returns the key's index in the ring buffer, or -1. */
static int find_uncertain(const struct gs_policy *policy, uint64_t key_hash) {
    for (uint32_t i = 0; i < policy->shared->uncertain_count && i < GS_UNCERTAIN_KEYS; i++) {
        if (policy->shared->uncertain[i].key == key_hash) {
            return (int)i;
        }
    }
    return -1;
}

bool gs_policy_is_uncertain(const struct gs_policy *policy, const char *key) {
    return key != NULL && find_uncertain(policy, gs_text_hash(key, strlen(key))) >= 0;
}

/* Makes the next attempt ask the first region from index `first` on that is not pinned, if there is one. */
static void ask_for_heir(const struct gs_policy *policy, struct gs_retry *retry, size_t first) {
    first += first == (size_t)(retry->pinned - policy->regions);
    retry->asks_heir = first < policy->region_count && retry->name[0] != '\0';
    retry->other = retry->asks_heir ? first + 1 : 0;
}

void gs_retry_recall(const struct gs_policy *policy, struct gs_retry *retry) {
    bool may_be_resent = !retry->generated_key && !retry->reads && retry->key_hash != 0;
    int slot = may_be_resent ? find_uncertain(policy, retry->key_hash) : -1;
    if (slot >= 0) {
        const char *name = policy->shared->uncertain[slot].name;
        retry->uncertain = true;
        retry->pinned = &policy->regions[policy->shared->uncertain[slot].region];
        retry->uncertain_in = policy->shared->uncertain[slot].has_heir ? NULL : retry->pinned;
        snprintf(retry->name, sizeof retry->name, "%s", name != NULL ? name : "?"); /* no region has that name */
        retry->asks_ms = 0;
        ask_for_heir(policy, retry, 0);
    }
}

int gs_retry_begin(struct gs_policy *policy, struct gs_retry *retry, const struct gs_request *request, uint32_t wait_ms,
                   uint32_t timeout_ms, struct gs_text *key) {
    const char *method = request->method, *path = request->path;
    const char *type = gs_text_starts_with(path, "/state/") ? path + 7 : "";
    size_t type_length = strcspn(type, "/?");
    bool posts = strcmp(method, "POST") == 0, patches = strcmp(method, "PATCH") == 0;
    *retry = (struct gs_retry){
        .end_ms = gs_system_ms() + timeout_ms + wait_ms,
        .type_hash = type_length > 0 ? gs_text_hash(type, type_length) : 0,
        .wait_ms = wait_ms,
        .asks_ms = gs_system_ms() + ASK_HEIR_AFTER_MS,
        .began_ms = gs_system_ms(),
        .answered_ms = gs_system_ms(),
        .is_polling = gs_request_is_take_or_done(request),
        .is_action = gs_request_is_action(request),
        .reads = gs_request_is_dry_run(request) || strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0 ||
                 (posts && (strcmp(path, "/state/read") == 0 || gs_text_starts_with(path, "/state/read?") ||
                            strcmp(path, "/stream/ticket") == 0)),
        .repeatable =
            request->body != NULL && (patches || strcmp(path, "/events") == 0) && gs_is_repeatable(request->body),
    };
    bool creates = type_length > 0 && type[type_length] != '/';
    retry->generated_key = request->key == NULL && !retry->reads &&
                           (!posts || creates || retry->is_action || gs_text_starts_with(path, "/events"));
    for (uint32_t i = 0; i < policy->shared->volatile_count && i < GS_VOLATILE_TYPES; i++) {
        retry->generated_key = retry->generated_key && policy->shared->volatile_types[i] != retry->type_hash;
    }
    char generated[64] = "";
    /* The key of a creation determines its shard, so that the application can resend an uncertain one. */
    for (bool suits = !retry->generated_key; !suits;) {
        snprintf(generated, sizeof generated, "%s-%" PRIu64, policy->key_base, ++policy->keys);
        suits = !creates || gs_route_key(generated, policy->routing.count) == policy->routing.index;
    }
    if (gs_text_set(key, request->key != NULL ? request->key : generated) != 0) {
        return GS_ENOMEM;
    }
    retry->key_hash = key->length > 0 ? gs_text_hash(key->bytes, key->length) : 0;
    retry->may_repeat = key->length > 0 || !(posts || patches) || retry->is_polling;
    gs_retry_recall(policy, retry);
    return 0;
}

bool gs_retry_shares_answer(struct gs_retry *retry) {
    const struct gs_region *region = retry->pinned;
    const uint64_t now = gs_system_ms();
    if (region->heir.at_ms <= retry->answered_ms || region->heir.at_ms + ANSWER_MS <= now ||
        strcmp(region->heir.name, retry->name) != 0) {
        return false;
    }
    retry->answered_ms = now;
    retry->asks_heir = region->heir.is_pending;
    retry->other = retry->asks_heir ? retry->other : region->heir.other;
    return true;
}

/* `pinned` may be NULL. */
static struct gs_region *choose(struct gs_policy *policy, struct gs_region *pinned, uint64_t now) {
    struct gs_region *best = &policy->regions[policy->load.preferred];
    for (size_t i = 0; i < policy->region_count && best->suspended_until_ms > now; i++) {
        best = policy->regions[i].suspended_until_ms < best->suspended_until_ms ? &policy->regions[i] : best;
    }
    return pinned != NULL ? pinned : best;
}

bool gs_retry_is_held(struct gs_policy *policy, struct gs_retry *retry, uint32_t *ret_delay_ms) {
    const uint64_t now = gs_system_ms();
    struct gs_region *region = choose(policy, retry->pinned, now);
    retry->needs_token = retry->needs_token && !gs_load_take_token(policy, region);
    if (retry->needs_token) {
        const uint32_t delay_ms = gs_policy_backoff_ms(policy, retry->attempts++);
        *ret_delay_ms = region->overload.is_hopeless || now + delay_ms >= retry->end_ms ? 0 : delay_ms;
    }
    return retry->needs_token;
}

uint32_t gs_retry_choose(struct gs_policy *policy, struct gs_retry *retry) {
    uint64_t now = gs_system_ms();
    uint64_t left_ms = retry->end_ms > now ? retry->end_ms - now : 1;
    left_ms = retry->asks_heir && left_ms > GS_QUESTION_MS ? GS_QUESTION_MS : left_ms;
    retry->region = retry->other != 0 ? &policy->regions[retry->other - 1] : choose(policy, retry->pinned, now);
    retry->failures = retry->region->failures;
    retry->region_handled = retry->is_repaired = false;
    return ATTEMPT_MS + retry->wait_ms < left_ms ? ATTEMPT_MS + retry->wait_ms : (uint32_t)left_ms;
}

/* A write that took every new name would never meet it behind a balancer that alternates between regions. */
void gs_retry_name_region(struct gs_retry *retry) {
    bool takes_name = retry->key_hash != 0 && !retry->reads && !retry->repeatable && !retry->uncertain &&
                      (retry->misses & (retry->misses - 1)) == 0;
    retry->preparing = retry->asks_name =
        retry->asks_heir || retry->asks_room || (takes_name && !retry->region->is_known);
    if (takes_name) {
        memcpy(retry->name, retry->region->name, sizeof retry->name);
    }
}

void gs_retry_note_name(struct gs_retry *retry, struct gs_client_response *response) {
    if (response->region[0] != '\0') {
        gs_region_set_name(retry->region, response->region);
    }
    if (retry->asks_name) {
        gs_text_clear(&response->causal_token);
    }
}

bool gs_retry_finds_loss(struct gs_retry *retry, const struct gs_client_response *response, uint64_t carried,
                         struct gs_text *rest) {
    const char *body = gs_text_or_empty(&response->body);
    char code[32] = "";
    if (carried != 0 && response->status == 409 && gs_json_find_text(body, "/code", code, sizeof code) &&
        strcmp(code, "causal_token_lost") == 0) {
        gs_json_decode(gs_json_at(gs_json_whole(body), "/causalToken"), rest);
    }
    retry->is_repaired = rest->length > 0 && !rest->failed && gs_text_is_printable(rest->bytes) &&
                         gs_text_hash(rest->bytes, rest->length) != carried;
    return retry->is_repaired;
}

bool gs_retry_takes_loss(struct gs_policy *policy, struct gs_retry *retry, const struct gs_request *request,
                         struct gs_client_response *response) {
    if (policy->loss.length == 0 || retry->uncertain || retry->discovers || gs_request_is_take_or_done(request)) {
        return false;
    }
    gs_client_response_clear(response);
    free(response->body.bytes);
    response->body = policy->loss;
    response->status = 409;
    policy->loss = (struct gs_text){0};
    snprintf(retry->code, sizeof retry->code, "causal_token_lost");
    return true;
}

static void mark_uncertain(struct gs_retry *retry) {
    if (!retry->reads && !retry->preparing) {
        retry->uncertain_in = !retry->uncertain || retry->uncertain_in == retry->region ? retry->region : NULL;
        retry->pinned = retry->repeatable || retry->uncertain ? retry->pinned : retry->region;
        retry->uncertain = true;
    }
}

int gs_retry_abandon(struct gs_policy *policy, struct gs_retry *retry, bool in_flight) {
    if (in_flight) {
        mark_uncertain(retry);
    }
    if (retry->uncertain && retry->pinned != NULL && retry->key_hash != 0) {
        int found = retry->generated_key ? -1 : find_uncertain(policy, retry->key_hash);
        uint32_t slot = found >= 0 ? (uint32_t)found : policy->shared->uncertain_count++ % GS_UNCERTAIN_KEYS;
        struct gs_text name = {0};
        free(policy->shared->uncertain[slot].name);
        policy->shared->uncertain[slot].name =
            gs_text_append(&name, retry->name, strlen(retry->name) + 1) == 0 ? name.bytes : NULL;
        policy->shared->uncertain[slot].key = retry->key_hash;
        policy->shared->uncertain[slot].region = (size_t)(retry->pinned - policy->regions);
        policy->shared->uncertain[slot].has_heir = retry->uncertain_in == NULL;
    }
    return retry->uncertain ? GS_EUNCERTAIN : GS_ENOANSWER;
}

static bool follows_key_lookup(const struct gs_retry *retry, long status) {
    const char *code = retry->code;
    if (strcmp(code, "wrong_shard") == 0 || strcmp(code, "cross_shard") == 0 || strcmp(code, "shard_required") == 0) {
        return false; /* the earlier attempt may have preceded a split */
    }
    if (!retry->is_action) {
        return status != 401 && status != 403 && status < 500;
    }
    return (status == 422 && strcmp(code, "too_large") != 0) || strcmp(code, "insufficient_rights") == 0 ||
           strcmp(code, "wrong_season") == 0 || strcmp(code, "erased") == 0;
}

/* Only a region that looked up the idempotency key can establish that an earlier attempt was not applied. */
static bool settles(const struct gs_retry *retry, long status) {
    return status < 400 || (follows_key_lookup(retry, status) && retry->code[0] != '\0' && !retry->preparing &&
                            (retry->uncertain_in == retry->region || retry->other != 0));
}

/* Handles the result of asking a region for the heir. Returns false if no region decides the write yet. */
static bool note_heir(struct gs_policy *policy, struct gs_retry *retry, bool is_final, const char *failover) {
    retry->awaits_heir = is_final ? strcmp(failover, "pending") == 0 : retry->awaits_heir;
    if (is_final && strcmp(failover, "heir") == 0) {
        retry->asks_heir = false;
    } else {
        ask_for_heir(policy, retry, is_final && !retry->awaits_heir ? policy->region_count : retry->other);
    }
    if (!retry->asks_heir && (retry->other != 0 || retry->awaits_heir)) {
        gs_region_suspend(retry->pinned, SUSPEND_MAX_MS); /* the other regions cannot reach it either */
    }
    const bool is_pending = retry->other == 0 && retry->awaits_heir;
    retry->is_asking = retry->asks_heir;
    if (!retry->asks_heir && gs_system_ms() < retry->end_ms) { /* the call's deadline did not cut the question short */
        memcpy(retry->pinned->heir.name, retry->name, sizeof retry->name);
        retry->pinned->heir.at_ms = retry->answered_ms = gs_system_ms();
        retry->pinned->heir.other = retry->other;
        retry->pinned->heir.is_pending = is_pending;
    }
    return !is_pending;
}

/* Applies the rules for overload to the class and the delay of an attempt. */
static void note_load(struct gs_policy *policy, struct gs_retry *retry, enum gs_sent sent,
                      const struct gs_client_response *response, int *flags, uint32_t *delay_ms) {
    const bool is_load = gs_load_is_rejection(retry->code, response, delay_ms);
    const uint64_t now = gs_system_ms();
    if (is_load) {
        gs_load_note(policy, retry->region, *delay_ms);
    }
    retry->needs_token = is_load && !retry->uncertain && !retry->is_polling;
    if (retry->needs_token && !retry->is_backlog) {
        gs_load_join(retry);
    }
    if (is_load || (sent == GS_SENT_MAYBE && now < retry->region->overload.until_ms)) {
        *flags &= ~SUSPENDS;
    }
    if (retry->region == choose(policy, NULL, now)) {
        gs_load_review(policy, retry->region, is_load);
    }
}

int gs_retry_evaluate(struct gs_policy *policy, struct gs_retry *retry, enum gs_sent sent,
                      const struct gs_client_response *response, uint32_t *ret_delay_ms) {
    struct gs_region *region = retry->region;
    char failover[16] = "";
    retry->code[0] = '\0';
    if (retry->asks_room) {
        if (sent == GS_SENT_RESPONDED && response->status < 400) {
            gs_load_prefer(policy, region);
        }
        return GS_ENOANSWER;
    }
    if (sent == GS_SENT_RESPONDED && (response->status >= 400 || retry->asks_name)) {
        gs_json_find_text(gs_text_or_empty(&response->body), "/failover", failover, sizeof failover);
        gs_json_find_text(gs_text_or_empty(&response->body), "/code", retry->code, sizeof retry->code);
    }
    if (sent == GS_SENT_RESPONDED && retry->is_action && !retry->asks_name && response->status < 400 &&
        gs_text_or_empty(&response->body)[0] != '{') {
        sent = GS_SENT_MAYBE; /* The response is from a proxy. */
    }
    int flags = sent == GS_SENT_RESPONDED ? classify(response->status, retry->code)
                                          : SUSPENDS | (sent == GS_SENT_NOT ? NOT_APPLIED : UNCERTAIN);
    flags = retry->is_repaired || (response->status >= 400 && strcmp(failover, "pending") == 0) ? NOT_APPLIED : flags;
    uint32_t retry_after_ms = response->retry_after_ms;
    note_load(policy, retry, sent, response, &flags, &retry_after_ms);
    if (retry->asks_name && retry->asks_heir) {
        *ret_delay_ms = 0;
        if (note_heir(policy, retry, flags == 0, failover) && gs_system_ms() < retry->end_ms) {
            return GS_RETRY;
        }
        flags = NOT_APPLIED;
    }
    retry->misses += strcmp(retry->code, "wrong_region") == 0;
    if (flags == 0 && retry->asks_name) { /* a rejection has the name too */
        gs_region_set_name(region, "");
        *ret_delay_ms = 0;
        return GS_RETRY;
    }
    if (flags == 0) {
        gs_load_serve(retry);
        region->failures = 0;
        region->suspended_until_ms = 0;
        return !retry->uncertain || settles(retry, response->status) ? 0 : gs_retry_abandon(policy, retry, false);
    }
    if ((flags & SUSPENDS) != 0 && !retry->region_handled && region->failures <= retry->failures) {
        gs_region_suspend(region, response->retry_after_ms);
    }
    if ((flags & UNCERTAIN) != 0) {
        mark_uncertain(retry);
    }
    uint64_t now = gs_system_ms();
    const struct gs_region *next = choose(policy, retry->pinned, now);
    uint32_t delay_ms = gs_policy_backoff_ms(policy, retry->attempts++);
    delay_ms = retry_after_ms > delay_ms ? retry_after_ms : delay_ms;
    delay_ms = retry->is_repaired || (next != region && next->suspended_until_ms <= now) ? 0 : delay_ms;
    if ((retry->uncertain && !retry->may_repeat) || now + delay_ms >= retry->end_ms) {
        int error = gs_retry_abandon(policy, retry, false);
        bool has_problem = retry->code[0] != '\0' && (!retry->uncertain || strcmp(retry->code, "not_yet_stored") == 0);
        return has_problem ? 0 : error;
    }
    retry->awaits_heir = false;
    if (retry->uncertain && retry->pinned != NULL && !retry->reads && now + delay_ms >= retry->asks_ms) {
        ask_for_heir(policy, retry, 0);
    }
    *ret_delay_ms = delay_ms;
    return GS_RETRY;
}

bool gs_retry_drops_key(struct gs_policy *policy, const struct gs_retry *retry,
                        const struct gs_client_response *response) {
    char field[32] = "";
    if (!retry->generated_key || retry->is_action || strcmp(retry->code, "volatile_type") != 0 ||
        !gs_json_find_text(gs_text_or_empty(&response->body), "/field", field, sizeof field) ||
        strcmp(field, "Idempotency-Key") != 0) {
        return false;
    }
    bool known = retry->type_hash == 0;
    for (uint32_t i = 0; i < policy->shared->volatile_count && i < GS_VOLATILE_TYPES; i++) {
        known = known || policy->shared->volatile_types[i] == retry->type_hash;
    }
    if (!known) {
        policy->shared->volatile_types[policy->shared->volatile_count++ % GS_VOLATILE_TYPES] = retry->type_hash;
    }
    return true;
}
