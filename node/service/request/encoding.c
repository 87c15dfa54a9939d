#include "node/service/request/encoding.h"

#include "node/service/request/message_pack.h"
#include "node/service/request/text.h"
#include "node/service/route.h"

/* The other two are the type that IANA has registered, and an older one that many libraries send. */
static bool is_msgpack(struct gs_slice type) {
    return gs_slice_is_nocase(type, GS_MSGPACK_MEDIA_TYPE) || gs_slice_is_nocase(type, "application/vnd.msgpack") ||
           gs_slice_is_nocase(type, "application/x-msgpack");
}

bool gs_request_sends_msgpack(const struct gs_request *request) {
    const char *header = gs_request_find_header(request, "Content-Type");
    struct gs_slice rest = header != NULL ? gs_text_slice(header) : (struct gs_slice){0};
    struct gs_slice type;
    return gs_slice_next(&rest, ';', &type) && is_msgpack(type);
}

/* The weight among the parameters of a media range, in thousandths (RFC 9110 section 12.4.2). */
static uint32_t weight_of(struct gs_slice parameters) {
    struct gs_slice parameter;
    while (gs_slice_next(&parameters, ';', &parameter)) {
        if (parameter.length > 2 && strncasecmp((const char *)parameter.bytes, "q=0", 3) == 0) {
            uint32_t weight = 0;
            for (size_t i = 4; i < 7; i++) {
                weight = weight * 10 + (i < parameter.length ? (uint32_t)(parameter.bytes[i] - '0') % 10 : 0);
            }
            return weight;
        }
    }
    return 1000;
}

/* Of MessagePack and JSON, the type with the greater weight wins, or else the first one. Wildcards select neither. */
static bool prefers_msgpack(const struct gs_request *request) {
    uint32_t best = 0;
    bool prefers = false;
    for (uint32_t i = 0; i < request->head.header_count; i++) {
        if (strcasecmp(request->head.headers[i].name, "Accept") != 0) {
            continue;
        }
        struct gs_slice rest = gs_text_slice(request->head.headers[i].value);
        struct gs_slice range;
        struct gs_slice type;
        while (gs_slice_next(&rest, ',', &range) && gs_slice_next(&range, ';', &type)) {
            bool packed = is_msgpack(type);
            uint32_t weight = packed || gs_slice_is_nocase(type, "application/json") ? weight_of(range) : 0;
            prefers = weight > best ? packed : prefers;
            best = weight > best ? weight : best;
        }
    }
    return prefers;
}

static bool has_json(const struct gs_response *response) {
    const char *type = response->content_type;
    return !response->streamed && response->status != 204 && response->status != 304 &&
           gs_response_length(response) > 0 &&
           (type == NULL || strcmp(type, "application/json") == 0 || strcmp(type, "application/problem+json") == 0);
}

void gs_response_encode(struct gs_request *request) {
    struct gs_response *response = &request->response;
    if (!prefers_msgpack(request) || !has_json(response) || (request->route != NULL && request->route->scopes == 0)) {
        return;
    }
    if (response->omits_servers_part) {
        gs_content_write(gs_response_content(response), &response->body);
        response->omits_servers_part = false;
    }
    struct gs_buffer packed = {.memory = response->body.memory};
    gs_msgpack_from_json(gs_response_body(response), &packed);
    if (packed.failed != 0) { /* MessagePack cannot hold one of the strings, so the response stays JSON */
        gs_buffer_close(&packed);
        return;
    }
    gs_buffer_close(&response->body);
    response->body = packed;
    response->content_type = GS_MSGPACK_MEDIA_TYPE;
}
