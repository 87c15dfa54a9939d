#include "node/service/request/response.h"

#include "node/base/assertion.h"
#include "node/service/context.h"
#include "node/service/request/text.h"

void gs_response_close(struct gs_response *response) {
    gs_buffer_close(&response->headers);
    gs_buffer_close(&response->body);
    gs_view_release(response->view);
    *response = (struct gs_response){0};
}

void gs_response_header(struct gs_response *response, const char *name, const char *value) {
    gs_buffer_text(&response->headers, name);
    gs_buffer_text(&response->headers, ": ");
    gs_buffer_text(&response->headers, value);
    gs_buffer_text(&response->headers, "\r\n");
}

void gs_response_view(struct gs_response *response, int status, struct gs_view *view) {
    response->status = status;
    response->view = view;
}

struct gs_slice gs_response_body(const struct gs_response *response) {
    GS_ASSERT(!response->omits_servers_part);
    return response->view != NULL && response->body.length == 0
               ? response->view->json
               : gs_slice_make(response->body.bytes, response->body.length);
}

struct gs_content gs_response_content(const struct gs_response *response) {
    if (!response->omits_servers_part) {
        return (struct gs_content){.rest = gs_response_body(response)};
    }
    const struct gs_slice json = response->view->json;
    const struct gs_servers_part part = response->view->servers_part;
    return (struct gs_content){.lead = gs_slice_make(json.bytes, part.begin),
                               .rest = gs_slice_make(json.bytes + part.end, json.length - part.end)};
}

size_t gs_response_length(const struct gs_response *response) {
    const struct gs_content content = gs_response_content(response);
    return content.lead.length + content.rest.length;
}

void gs_content_write(struct gs_content content, struct gs_buffer *out) {
    gs_buffer_append(out, content.lead.bytes, content.lead.length);
    gs_buffer_append(out, content.rest.bytes, content.rest.length);
}

static void write_rate(const struct gs_rate_answer *rate, struct gs_buffer *out) {
    gs_text_append(out, "RateLimit-Limit: ");
    gs_buffer_number(out, rate->limit);
    gs_text_append(out, "\r\nRateLimit-Remaining: ");
    gs_buffer_number(out, rate->remaining);
    gs_text_append(out, "\r\nRateLimit-Reset: ");
    gs_buffer_number(out, rate->reset_s);
    gs_text_append(out, "\r\n");
}

/* Writes Cache-Status (RFC 9211). An evicted state comes from Redis or the store. */
static void write_cache_status(uint8_t level, struct gs_buffer *out) {
    static const char *const lines[] = {"", "Cache-Status: globalstate; hit; detail=l1\r\n",
                                        "Cache-Status: globalstate; hit; detail=l2\r\n",
                                        "Cache-Status: globalstate; hit; detail=l3\r\n"};
    gs_buffer_text(out, lines[level & 3]);
}

/* The client takes this request to another region, which would reject the token of a fenced one as lost. */
static bool is_rejected_by_fence(const struct gs_request *request) {
    struct gs_node_status status;
    if (request->fault.problem.code != GS_EDRAINING) {
        return false;
    }
    gs_gateway_status(request->service->gateway, &status);
    return status.core.suspension.is_fenced;
}

/* The headers that describe a complete result, which a stream does not have. */
static void write_result_headers(const struct gs_request *request, struct gs_buffer *out) {
    const struct gs_response *response = &request->response;
    if (response->view != NULL) {
        gs_text_append(out, "ETag: ");
        gs_buffer_append(out, response->view->tag.bytes, response->view->tag.length);
        gs_text_append(out, "\r\n");
    }
    /* A token taken now covers everything in the response. */
    if (request->principal != NULL && !is_rejected_by_fence(request)) {
        gs_text_append(out, "Causal-Token: ");
        gs_causal_gate_write_token(gs_gateway_causal_gate(request->service->gateway), out);
        gs_text_append(out, "\r\n");
    }
    if (request->homes.length > 0) {
        gs_text_append(out, "Home: ");
        gs_buffer_append(out, request->homes.bytes, request->homes.length);
        gs_text_append(out, "\r\n");
    }
    if (request->has_waited && request->principal != NULL && !request->principal->player && response->shared == NULL) {
        gs_timing_write_header(request, out);
    }
    write_cache_status(response->cache_level, out);
    gs_buffer_append(out, response->headers.bytes, response->headers.length);
    if (request->rate.limit != 0) {
        write_rate(&request->rate, out);
    }
}

void gs_response_write_headers(const struct gs_request *request, struct gs_buffer *out) {
    const struct gs_response *response = &request->response;
    if (!response->streamed) {
        write_result_headers(request, out);
    }
    if (request->service->shard.count != 0) {
        gs_text_append(out, "Shard: ");
        gs_buffer_text(out, request->service->shard_text);
        gs_text_append(out, "\r\n");
    }
    if (response->shared == NULL) {
        gs_cors_write(request, out);
        gs_text_append(out, "X-Request-Id: ");
        gs_buffer_text(out, request->id);
        gs_text_append(out, "\r\nIdempotency-Region: ");
        gs_buffer_text(out, request->service->region);
        gs_text_append(out, "\r\n");
    }
    gs_text_append(out, "Cache-Control: ");
    gs_buffer_text(out, response->shared != NULL ? response->shared : "no-store");
    gs_text_append(out,
                   "\r\nX-Content-Type-Options: nosniff\r\nReferrer-Policy: no-referrer\r\nContent-Security-Policy: ");
    gs_buffer_text(out, response->policy != NULL ? response->policy : GS_RESPONSE_POLICY);
    gs_text_append(out, "\r\n");
}
