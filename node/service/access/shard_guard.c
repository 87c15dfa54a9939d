#include "node/service/access/shard_guard.h"

#include "node/model/internal_types.h"
#include "node/service/access/retry.h"
#include "node/service/handlers.h"
#include "node/service/request/body_names.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>

#include <string.h>

static bool is_exempt(const struct gs_shard_tally *tally, struct gs_slice type) {
    return !tally->is_write && gs_type_is_internal(type);
}

void gs_shard_tally_add(struct gs_shard_tally *tally, struct gs_slice type, struct gs_slice id) {
    if (tally->ids[1].length > 0 || is_exempt(tally, type)) {
        return;
    }
    const uint32_t shard = gs_shard_of(id, tally->own.count);
    const size_t slot = tally->ids[0].length > 0 ? 1 : 0;
    if (slot == 0 || shard != tally->shards[0]) {
        tally->ids[slot] = id;
        tally->shards[slot] = shard;
    }
}

void gs_shard_tally_add_prefix(struct gs_shard_tally *tally, struct gs_slice type, struct gs_slice prefix) {
    if (gs_shard_tag(prefix).length < prefix.length) {
        gs_shard_tally_add(tally, type, prefix);
    }
}

int gs_shard_tally_check(const struct gs_shard_tally *tally, const char *field, struct gs_fault *fault) {
    const struct gs_slice *ids = tally->ids;
    if (ids[1].length > 0) {
        fault->shard.count = tally->own.count;
        return gs_problem_set(&fault->problem, GS_ECROSSSHARD, field,
                              "%.*s belongs to shard %u and %.*s to shard %u; ids with the same tag, such as "
                              "realm7::ada and realm7::red, belong to the same shard",
                              (int)ids[0].length, (const char *)ids[0].bytes, tally->shards[0], (int)ids[1].length,
                              (const char *)ids[1].bytes, tally->shards[1]);
    }
    if (ids[0].length == 0 || tally->shards[0] == tally->own.index) {
        return 0;
    }
    fault->shard = (struct gs_shard){.index = tally->shards[0], .count = tally->own.count};
    return gs_problem_set(&fault->problem, GS_EWRONGSHARD, field,
                          "%.*s belongs to shard %u, but this node serves shard %u/%u", (int)ids[0].length,
                          (const char *)ids[0].bytes, tally->shards[0], tally->own.index, tally->own.count);
}

static void add_from_body(void *context, struct gs_slice type, struct gs_slice id) {
    gs_shard_tally_add(context, type, id);
}

static int check_body(struct gs_request *request, enum gs_body_kind kind, struct gs_shard_tally *tally,
                      struct gs_fault *fault) {
    gs_body_names_visit(request, kind, add_from_body, tally);
    if (gs_shard_tally_check(tally, NULL, fault) == 0) {
        return 0;
    }
    const struct gs_slice body = request->parsed.value;
    const char *field = kind == GS_BODY_READ                        ? "/aggregates"
                        : gs_map_get(body, "events").bytes != NULL  ? "/events"
                        : gs_map_get(body, "changes").bytes != NULL ? "/changes"
                                                                    : "/aggregateId";
    return gs_shard_tally_check(tally, field, fault);
}

static bool has_aggregate_in_path(const struct gs_route *route) {
    return route->patterns == GS_PATTERNS_AGGREGATE || strncmp(route->path, "/public/", strlen("/public/")) == 0;
}

/* An invalid id belongs to no shard, and the handler rejects it. */
static int check_aggregates(struct gs_request *request, struct gs_fault *fault) {
    const struct gs_route *route = request->route;
    const struct gs_slice *segments = request->target.segments;
    struct gs_shard_tally tally = {.own = request->service->shard,
                                   .is_write = (route->scopes & (GS_SCOPE_STATE_WRITE | GS_SCOPE_EVENTS_WRITE)) != 0};
    if (route->handle == gs_handle_post_events || route->handle == gs_handle_read_states) {
        return check_body(request, route->handle == gs_handle_post_events ? GS_BODY_EVENTS : GS_BODY_READ, &tally,
                          fault);
    }
    if (route->handle == gs_handle_create_state) {
        gs_shard_tally_add_prefix(&tally, segments[1], gs_query_text(request, "prefix"));
        return gs_shard_tally_check(&tally, "prefix", fault);
    }
    if ((route->handle == gs_handle_erase_state || route->handle == gs_handle_get_erasure) &&
        gs_gateway_is_successor(request->service->gateway)) {
        return 0; /* the log also has values of foreign aggregates */
    }
    const bool in_path = has_aggregate_in_path(route);
    const struct gs_slice id = in_path ? segments[2] : gs_query_text(request, "id");
    if (gs_id_valid(id)) {
        gs_shard_tally_add(&tally, in_path ? segments[1] : gs_query_text(request, "type"), id);
    }
    return gs_shard_tally_check(&tally, in_path ? "aggregateId" : "id", fault);
}

/* `text` is "I" or "I/N", or has no bytes. */
static int check_name(struct gs_shard own, struct gs_slice text, const char *field, struct gs_fault *fault) {
    struct gs_shard named = {.count = own.count};
    if (text.bytes == NULL) {
        return 0;
    }
    const bool is_valid = gs_shard_parse_index(text, &named.index) || gs_shard_parse(text, &named);
    if (!is_valid || named.count != own.count || named.index >= own.count) {
        fault->shard.count = own.count;
        return gs_problem_set(&fault->problem, GS_EINVAL, field,
                              "must be a shard number from 0 to %u, because the deployment has %u shards",
                              own.count - 1, own.count);
    }
    if (named.index == own.index) {
        return 0;
    }
    fault->shard = named;
    return gs_problem_set(&fault->problem, GS_EWRONGSHARD, field,
                          "the request is for shard %u, but this node serves shard %u/%u", named.index, own.index,
                          own.count);
}

static int check_names(const struct gs_request *request, struct gs_fault *fault) {
    const struct gs_shard own = request->service->shard;
    struct gs_slice header = {0};
    int error = gs_request_header(request, "Shard", &header, fault);
    error = error != 0 ? error : check_name(own, header, "Shard", fault);
    return error != 0 ? error : check_name(own, gs_query_text(request, "shard"), "shard", fault);
}

static bool may_predate_split(const struct gs_request *request) {
    return request->route->handle == gs_handle_post_events && gs_retry_is_possible(request) &&
           gs_gateway_is_successor(request->service->gateway);
}

static void defer_rejection(struct gs_request *request, struct gs_fault *fault) {
    request->cross_shard = gs_arena_copy(&request->arena, fault, sizeof *fault);
    *fault = (struct gs_fault){0};
}

int gs_shard_guard(struct gs_request *request, struct gs_fault *fault) {
    if (request->service->shard.count == 0) {
        return request->target.parameter_count == 0 || gs_query_uint(request, "shard") == 0
                   ? 0
                   : gs_problem_set(&fault->problem, GS_EINVAL, "shard",
                                    "must be 0 or absent, because this node runs without GS_SHARD");
    }
    int error = check_aggregates(request, fault);
    if (error == GS_ECROSSSHARD && may_predate_split(request)) {
        defer_rejection(request, fault);
        error = 0;
    }
    error = error != 0 ? error : check_names(request, fault);
    if (error == 0 && request->principal != NULL && gs_shard_has_foreign_token(request)) {
        error = gs_shard_reject_foreign("Causal-Token", &fault->problem);
    }
    return error;
}

int gs_shard_guard_handshake(struct gs_request *request, struct gs_fault *fault) {
    if (request->service->shard.count == 0) {
        return 0;
    }
    int error = gs_target_parse(request->head.path, request->head.query, &request->arena, &request->target, fault);
    return error != 0 ? error : check_names(request, fault);
}

bool gs_shard_has_foreign_token(const struct gs_request *request) {
    const struct gs_shard own = request->service->shard;
    const char *token = own.count != 0 ? gs_request_find_header(request, "Causal-Token") : NULL;
    return token != NULL && gs_causal_token_is_foreign(gs_slice_trim(gs_text_slice(token)),
                                                       gs_gateway_causal_gate(request->service->gateway));
}

int gs_shard_reject_foreign(const char *field, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EINVAL, field,
                          "was issued by another shard; keep causal tokens and cursors separately for each shard");
}
