/* Writes problem documents: application/problem+json (RFC 9457).
 *
 * The members are "type", "title", "status", "code", "detail", "field" and "requestId". A version conflict or a failed
 * precondition adds "currentVersion", a causal token that is ahead adds "behind", and a 422 adds "violations". `field`
 * is a JSON Pointer into the request's body, or the name of a header, query parameter or path segment. It is absent if
 * the problem concerns the whole request. */
#ifndef GS_NODE_SERVICE_PROBLEM_H
#define GS_NODE_SERVICE_PROBLEM_H

#include "node/service/request/request.h"

/* Appends the problem document for `fault` to `out`. `request_id` is NULL if the error belongs to no request. */
void gs_fault_write(const struct gs_fault *fault, const char *request_id, struct gs_buffer *out);

/* Replaces the response with a problem document and the headers for its status (Retry-After, WWW-Authenticate). */
void gs_fault_respond(const struct gs_request *request, const struct gs_fault *fault, struct gs_response *response);

#endif
