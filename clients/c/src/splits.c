#include "splits.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { HELD_TOKENS_MAX = 256 };

const struct gs_request gs_discovery_request = {.method = "GET", .path = "/health"};

static uint32_t count_clients(const struct gs_layout *layout) {
    return layout->count > 0 ? layout->count : 1;
}

bool gs_policy_is_auto(const struct gs_policy *policy) {
    return policy->shared->layout.is_auto;
}

bool gs_policy_is_retired(const struct gs_policy *policy) {
    return policy->routing.count != policy->shared->layout.count;
}

bool gs_policy_covers(const struct gs_policy *policy, uint32_t shard) {
    const struct gs_routing *own = &policy->routing;
    return own->routes || own->count == 0 || shard % own->count == own->index;
}

int gs_policy_successor(const struct gs_policy *policy, int wanted) {
    return wanted < 0 || gs_policy_covers(policy, (uint32_t)wanted) ? wanted : (int)policy->routing.index;
}

int gs_policy_follow(struct gs_policy *policy, const struct gs_request *request, const char *key, const char *id) {
    struct gs_routing all = {
        .count = policy->shared->layout.count, .routes = true, .rotation = policy->routing.rotation};
    struct gs_request keyed = *request;
    keyed.key = key;
    int shard = gs_route_request(&all, &keyed);
    policy->routing.rotation = all.rotation;
    return gs_policy_successor(policy,
                               shard == GS_ROUTING_NO_SHARD && id[0] != '\0' ? (int)gs_route_id(id, all.count) : shard);
}

void gs_retry_move(struct gs_retry *retry, const struct gs_policy *from, const struct gs_policy *to) {
    retry->uncertain_in = gs_policy_same_region(to, from, retry->uncertain_in);
    retry->pinned = gs_policy_same_region(to, from, retry->pinned);
    retry->region = gs_policy_same_region(to, from, retry->region);
}

static bool is_foreign(const struct gs_policy *policy, const struct gs_client_response *response) {
    return gs_policy_is_auto(policy) && response->shard[0] != '\0' &&
           strcmp(response->shard, policy->routing.name) != 0;
}

uint32_t gs_split_revealed(const struct gs_policy *policy, const struct gs_retry *retry,
                           const struct gs_client_response *response) {
    const struct gs_layout *layout = &policy->shared->layout;
    const char *slash = is_foreign(policy, response) ? strchr(response->shard, '/') : NULL;
    unsigned long count =
        slash != NULL && (response->status < 500 || retry->discovers) ? strtoul(slash + 1, NULL, 10) : 0;
    bool grows = count > layout->count && count <= GS_CLIENT_SHARDS_MAX && count % count_clients(layout) == 0;
    return grows ? (uint32_t)count : 0;
}

bool gs_split_owns_token(const struct gs_policy *shard, const struct gs_policy *sender,
                         const struct gs_client_response *response) {
    return is_foreign(sender, response) ? !is_foreign(shard, response) : gs_policy_covers(sender, shard->routing.index);
}

bool gs_split_is_misrouted(const struct gs_policy *policy, const struct gs_retry *retry,
                           const struct gs_client_response *response) {
    if (!gs_policy_is_auto(policy) || retry->discovers) {
        return false;
    }
    if (response->status < 400) {
        return retry->reads && is_foreign(policy, response);
    }
    char code[sizeof retry->code] = "";
    gs_json_find_text(gs_text_or_empty(&response->body), "/code", code, sizeof code);
    if (response->shard[0] != '\0') {
        return is_foreign(policy, response) && gs_policy_is_final(response->status, code);
    }
    return strcmp(code, "wrong_shard") == 0 || strcmp(code, "shard_required") == 0;
}

void gs_split_discard(struct gs_client_response *response) {
    gs_client_response_clear(response);
    snprintf(response->error, sizeof response->error, "the region has another number of shards");
}

bool gs_split_needs_read(const struct gs_policy *policy, struct gs_retry *retry,
                         const struct gs_client_response *response) {
    const struct gs_request read = {.method = "GET", .path = gs_text_or_empty(&response->location)};
    if (response->status != 204 || retry->reads || !gs_policy_is_auto(policy) ||
        !gs_text_starts_with(read.path, "/state/") ||
        gs_policy_follow(policy->shared, &read, "", "") == strtol(response->shard, NULL, 10)) {
        return false;
    }
    retry->reads = retry->uncertain = true;
    retry->uncertain_in = NULL;
    retry->pinned = retry->region;
    return true;
}

void gs_tokens_list(struct gs_text *list, const struct gs_policy *shard, const char *token) {
    if (token[0] != '\0') {
        gs_text_add(list, list->length > 0 ? "," : "");
        gs_text_add(list, shard->routing.name);
        gs_text_add(list, ":");
        gs_text_add(list, token);
    }
}

static int hold(struct gs_layout *layout, const char *item) {
    const char *kept = gs_text_or_empty(&layout->held), *first_end = strchr(kept, ',');
    size_t count = 1;
    for (const char *comma = first_end; comma != NULL; comma = strchr(comma + 1, ',')) {
        count++;
    }
    struct gs_text list = {0};
    gs_text_add(&list, count < HELD_TOKENS_MAX ? kept : first_end + 1);
    gs_text_add(&list, list.length > 0 ? "," : "");
    gs_text_add(&list, item);
    if (list.failed) {
        free(list.bytes);
        return GS_ENOMEM;
    }
    free(layout->held.bytes);
    layout->held = list;
    layout->needs_discovery = true;
    return 0;
}

/* `item` is "I:TOKEN" or "I/N:TOKEN". With a NULL `sink`, only validates it. */
static int import_item(struct gs_layout *layout, const char *item, const struct gs_token_sink *sink) {
    char *end = NULL;
    unsigned long shard = strtoul(item, &end, 10);
    bool has_count = *end == '/';
    unsigned long count = has_count ? strtoul(end + 1, &end, 10) : layout->count;
    bool fits = shard < count && count_clients(layout) % count == 0;
    bool can_exist = layout->is_auto && shard < (has_count ? count : GS_CLIENT_SHARDS_MAX);
    if (item[0] < '0' || item[0] > '9' || end[0] != ':' || end[1] == '\0' || !(fits || can_exist)) {
        return GS_EINVAL;
    }
    if (sink == NULL || !fits) {
        return sink == NULL ? 0 : hold(layout, item);
    }
    int error = 0;
    for (; shard < count_clients(layout) && error == 0; shard += count) {
        error = sink->add(sink->context, (uint32_t)shard, end + 1);
    }
    return error;
}

static int import_list(struct gs_layout *layout, const char *list, const struct gs_token_sink *sink) {
    struct gs_text item = {0};
    int error = 0;
    for (const char *at = list; at != NULL && error == 0;) {
        size_t length = strcspn(at, ",");
        gs_text_clear(&item);
        error = gs_text_append(&item, at, length);
        error = error == 0 ? import_item(layout, gs_text_or_empty(&item), sink) : error;
        at = at[length] == ',' ? at + length + 1 : NULL;
    }
    free(item.bytes);
    return error;
}

int gs_tokens_import(struct gs_policy *policy, const char *text, struct gs_token_sink sink) {
    struct gs_layout *layout = &policy->shared->layout;
    int error = 0;
    if (layout->is_auto ? strchr(text, ':') != NULL : policy->routing.routes) {
        error = gs_text_is_printable(text) ? import_list(layout, text, NULL) : GS_EINVAL;
        return error == 0 ? import_list(layout, text, &sink) : error;
    }
    for (uint32_t i = 0; i < count_clients(layout) && error == 0; i++) {
        error = gs_policy_covers(policy, i) ? sink.add(sink.context, i, text) : 0;
    }
    return error;
}

int gs_tokens_release(struct gs_policy *root, struct gs_token_sink sink) {
    struct gs_text list = root->layout.held;
    root->layout.held = (struct gs_text){0};
    int error = list.length > 0 ? import_list(&root->layout, list.bytes, &sink) : 0;
    free(list.bytes);
    return error;
}
