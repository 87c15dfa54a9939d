/* What anybody may read: state of types whose schema says `public`, for caches in front.
 *
 * An answer has nothing that differs between readers or regions, so that a cache may give it to everybody, and equal
 * states have equal bytes. What is not public is answered like what is not there. */
#include "node/base/clock.h"
#include "node/runtime/gateway/public_types.h"
#include "node/service/handlers.h"
#include "node/service/request/fields.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/text.h"
#include "node/service/state/entries.h"
#include "node/service/state/writing.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdio.h>

enum { CACHE_CONTROL_SIZE = 112 };

/* Names the body itself: a schema that shows fields under other names changes no clock. */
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

/* A fifth of the time that an answer may be old, caches give it out while they fetch a new one, so that nobody waits.
 * must-revalidate forbids that to browsers; CDNs that obey it have CDN-Cache-Control instead. */
static int write_headers(struct gs_request *request, struct gs_slice key, uint32_t seconds, const char *etag,
                         struct gs_response *response) {
    uint32_t stale = seconds > 1 ? (seconds + 4) / 5 : 0;
    uint32_t fresh = seconds - stale;
    char *text = gs_arena_alloc(&request->arena, CACHE_CONTROL_SIZE);
    if (text == NULL) {
        return GS_ENOMEM;
    }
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
    return 0;
}

/* Appends the body; the view that it is of, which may say that there is nothing, or NULL with the fault. */
typedef struct gs_view *(*write_fn)(struct gs_request *request, struct gs_buffer *out, struct gs_fault *fault);

static struct gs_view *write_state(struct gs_request *request, struct gs_buffer *out, struct gs_fault *fault) {
    struct gs_fields fields = {0};
    int error = gs_fields_read(request, &fields, fault);
    if (error != 0) {
        return NULL;
    }
    uint8_t level = 0;
    struct gs_view *view =
        gs_gateway_view_from(request->service->gateway, request->target.segments[1], request->target.segments[2],
                             &(struct gs_view_fields){.paths = fields.paths, .count = fields.count}, &level, &error);
    if (view == NULL) {
        gs_fault_set(fault, error != 0 ? error : GS_ENOMEM);
        return NULL;
    }
    if (!view->exists) {
        return view;
    }
    struct gs_slice state = gs_json_member(view->json, "state");
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", request->target.segments[1]);
    gs_json_slice(out, "aggregateId", request->target.segments[2]);
    gs_json_name(out, "state");
    if (fields.count > 0) {
        gs_fields_write_state(&fields, state, out);
    } else {
        gs_buffer_append(out, state.bytes, state.length);
    }
    gs_json_raw(out, "updatedAt", gs_json_member(view->json, "updatedAt"));
    gs_json_end_object(out);
    return view;
}

static struct gs_view *write_entries(struct gs_request *request, struct gs_buffer *out, struct gs_fault *fault) {
    uint8_t level = 0;
    return gs_entries_read(request, request->target.segments[1], request->target.segments[2], out, &level, fault);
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

static int answer(struct gs_request *request, write_fn write, struct gs_response *response, struct gs_fault *fault) {
    char etag[GS_ETAG_SIZE];
    uint32_t seconds =
        gs_public_types_seconds(gs_gateway_public_types(request->service->gateway), request->target.segments[1]);
    bool may_be = seconds > 0 && gs_id_valid(request->target.segments[2]);
    struct gs_view *view = may_be ? write(request, &response->body, fault) : NULL;
    int error = may_be && view == NULL ? fault->problem.code : 0;
    if (error == 0 && (view == NULL || !view->exists)) {
        error = gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "there is no such public aggregate");
    } else if (error == 0) {
        write_etag(&response->body, etag);
        seconds = cap_seconds(view, seconds);
        error = write_headers(request, view->key, seconds, etag, response) == 0 ? 0 : gs_fault_set(fault, GS_ENOMEM);
        response->status = gs_request_if_none_match(request, etag) ? 304 : 200;
    }
    gs_view_release(view);
    return error;
}

int gs_handle_get_public(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return answer(request, write_state, response, fault);
}

int gs_handle_get_public_entries(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return answer(request, write_entries, response, fault);
}
