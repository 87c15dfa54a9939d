/* The messages that carry a request and its response, in JSON or, if `packed`, in MessagePack:
 *
 *     {"request":{"id":7,"method":"PATCH","path":"/state/player/ada?fields=/gold","headers":{…},"body":{…}}}
 *     {"response":{"id":7,"status":200,"headers":{…},"body":{…}}}
 *
 * A body is only delimited here and is passed on as it is, so that the service parses it once, with the limits and
 * errors of an HTTP body. The id is returned byte for byte. */
#ifndef GS_NODE_SERVICE_PIPELINE_ENVELOPE_H
#define GS_NODE_SERVICE_PIPELINE_ENVELOPE_H

#include "node/service/request/request.h"

/* A request in a WebSocket message has the same limits as an HTTP request. */
enum {
    GS_ENVELOPE_BODY_MAX = 1024 * 1024, /* bytes */
    GS_ENVELOPE_HEAD_MAX = 16384,       /* the size of a request without its body, in bytes */
    GS_ENVELOPE_HEADERS_MAX = 64
};

enum gs_envelope_kind {
    GS_ENVELOPE_OTHER, /* any message without "request" or "token", or a malformed one */
    GS_ENVELOPE_REQUEST,
    GS_ENVELOPE_TOKEN,
    GS_ENVELOPE_MIXED /* an invalid message that has other members beside "request" or "token" */
};

/* Classifies an untrusted message. `ret_value` borrows the value of "request" or "token". */
enum gs_envelope_kind gs_envelope_classify(struct gs_slice message, bool packed, struct gs_slice *ret_value);

/* A parsed request message. All members point into the bytes that were passed to gs_envelope_read. */
struct gs_envelope {
    struct gs_slice id;   /* the request's id as raw JSON or MessagePack; empty if it is missing or invalid */
    struct gs_slice body; /* the body as raw JSON or MessagePack; empty if there is none */
    bool body_is_null;
    struct gs_request_head head;
    struct gs_header headers[GS_ENVELOPE_HEADERS_MAX + 2];
};

/* Parses the value of a message's "request" member, and decodes its strings in place. The headers Accept and
 * Content-Type are set to the connection's encoding: MessagePack if `packed`, otherwise JSON. After an error,
 * envelope->id and envelope->head hold what could be parsed. */
int gs_envelope_read(uint8_t *bytes, size_t length, bool packed, struct gs_envelope *envelope,
                     struct gs_problem *problem);

/* Appends the response to a finished request. `scratch` is overwritten. */
void gs_envelope_write_response(const struct gs_request *request, struct gs_slice id, bool packed,
                                struct gs_buffer *scratch, struct gs_buffer *out);

/* Appends the JSON of the message {"error":…}, for errors that belong to no request. `id` names a live query, or is
 * empty. */
void gs_envelope_write_fault(const char *id, const struct gs_fault *fault, struct gs_buffer *out);

#endif
