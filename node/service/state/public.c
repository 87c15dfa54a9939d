/* Serves the states of `public` types without a token, for HTTP caches.
 *
 * A response has nothing that differs between clients or regions, so a cache may share it, and equal states have equal
 * bytes. An aggregate that is not public gets the same response as a missing one. */
#include "node/base/clock.h"
#include "node/runtime/gateway/public_types.h"
#include "node/service/diagnosis/timing.h"
#include "node/service/handlers.h"
#include "node/service/history/erasure.h"
#include "node/service/request/fields.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"
#include "node/service/state/entries.h"
#include "node/service/state/writing.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdio.h>

enum { CACHE_CONTROL_SIZE = 112 };

/* The ETag is derived from the body, because renaming a field changes the body but not the vector clock. */
static void write_etag(const struct gs_buffer *body, char ret_etag[GS_ETAG_SIZE]) {
    uint8_t hash[(GS_ETAG_SIZE - 3) / 2];
    crypto_generichash(hash, sizeof hash, body->bytes, body->length, NULL, 0);
    ret_etag[0] = '"';
    sodium_bin2hex(ret_etag + 1, GS_ETAG_SIZE - 1, hash, sizeof hash);
    ret_etag[GS_ETAG_SIZE - 2] = '"';
    ret_etag[GS_ETAG_SIZE - 1] = '\0';
}

static void write_keys(const char *header, const char *separator, struct gs_slice type, struct gs_slice key,
                       struct gs_buffer *out) {
    gs_buffer_printf(out, "%s: %.*s%s%.*s\r\n", header, (int)type.length, (const char *)type.bytes, separator,
                     (int)key.length, (const char *)key.bytes);
}

/* For a fifth of a response's maximum age, caches serve it while they fetch a new one, so that no client waits.
 * must-revalidate forbids this in browsers. CDNs that obey that directive use CDN-Cache-Control instead. */
static void write_headers(struct gs_request *request, struct gs_slice key, uint32_t seconds, const char *etag,
                          struct gs_response *response) {
    uint32_t stale = seconds > 1 ? (seconds + 4) / 5 : 0;
    uint32_t fresh = seconds - stale;
    char *text = gs_arena_alloc(&request->arena, CACHE_CONTROL_SIZE);
    snprintf(text, CACHE_CONTROL_SIZE, "public, s-maxage=%u, stale-while-revalidate=%u, max-age=0, must-revalidate",
             (unsigned)fresh, (unsigned)stale);
    response->shared = text;
    gs_response_header(response, "ETag", etag);
    struct gs_slice type = request->target.segments[1];
    gs_buffer_printf(&response->headers,
                     "CDN-Cache-Control: max-age=%u, stale-while-revalidate=%u\r\nAccess-Control-Allow-Origin: *\r\n",
                     (unsigned)fresh, (unsigned)stale);
    write_keys("Surrogate-Key", " ", type, key, &response->headers);
    write_keys("Cache-Tag", ",", type, key, &response->headers);
}

struct public_read {
    uint32_t seconds; /* for which caches may serve the response */
    struct gs_fields fields;
};

static void write_state(const struct gs_request *request, const struct gs_fields *fields, struct gs_buffer *out) {
    const struct gs_view *view = request->view;
    struct gs_slice state = gs_json_member(view->json, "state");
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", request->target.segments[1]);
    gs_json_slice(out, "aggregateId", request->target.segments[2]);
    gs_json_name(out, "state");
    if (fields->count > 0) {
        gs_fields_write_state(fields, state, out);
    } else {
        gs_buffer_append(out, state.bytes, state.length);
    }
    gs_json_raw(out, "updatedAt", gs_json_member(view->json, "updatedAt"));
    gs_json_end_object(out);
}

/* No cache may show an aggregate after its expiry time. */
static uint32_t cap_seconds(const struct gs_view *view, uint32_t seconds) {
    if (view->expires_ms == 0) {
        return seconds;
    }
    uint64_t now_ms = gs_wall_ms();
    uint64_t left = view->expires_ms > now_ms ? (view->expires_ms - now_ms) / 1000 : 0;
    return left < seconds ? (uint32_t)left : seconds;
}

static int not_found(struct gs_fault *fault) {
    return gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "there is no such public aggregate");
}

/* The body is complete. */
static int respond(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct public_read *read = request->state;
    const struct gs_view *view = request->view;
    char etag[GS_ETAG_SIZE];
    if (!view->exists) {
        return gs_request_check_erased(request, fault) != 0 ? GS_EERASED : not_found(fault);
    }
    write_etag(&response->body, etag);
    response->status = gs_request_if_none_match(request, etag) ? 304 : 200;
    write_headers(request, view->key, cap_seconds(view, read->seconds), etag, response);
    return 0;
}

static int respond_with_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct public_read *read = request->state;
    if (request->view->exists) {
        write_state(request, &read->fields, &response->body);
    }
    return respond(request, response, fault);
}

static int begin(struct gs_request *request, struct gs_fault *fault) {
    struct public_read *read = gs_step_state(request, sizeof *read, NULL);
    read->seconds =
        gs_public_types_seconds(gs_gateway_public_types(request->service->gateway), request->target.segments[1]);
    bool may_exist = read->seconds > 0 && gs_id_valid(request->target.segments[2]);
    if (may_exist) {
        gs_timings_count_read(request, request->target.segments[1], request->target.segments[2]);
    }
    return may_exist ? gs_fields_read(request, &read->fields, fault) : not_found(fault);
}

int gs_handle_get_public(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_slice *segments = request->target.segments;
    int error = begin(request, fault);
    (void)response;
    return error != 0 ? error : gs_await_view(request, segments[1], segments[2], &request->fields, respond_with_state);
}

int gs_handle_get_public_entries(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_slice *segments = request->target.segments;
    int error = begin(request, fault);
    (void)response;
    return error != 0 ? error : gs_await_entries(request, segments[1], segments[2], respond);
}
