/* Problem documents: application/problem+json (RFC 9457).
 *
 * {"type","title","status","code","detail","field","requestId"}; a version conflict or a failed precondition adds
 * "currentVersion", a causal token that is ahead "behind", a 422 "violations". `field` is a JSON Pointer into the
 * request's body, or the name of a header, query parameter or path segment; absent when the whole is meant. */
#ifndef GS_NODE_SERVICE_PROBLEM_H
#define GS_NODE_SERVICE_PROBLEM_H

#include "node/service/request/request.h"

/* `request_id` NULL: it answers no request. */
void gs_fault_write(const struct gs_fault *fault, const char *request_id, struct gs_buffer *out);

/* Makes the answer a problem document, with the headers that belong to its status (Retry-After, WWW-Authenticate).
 * Whatever was in the answer is dropped. */
void gs_fault_respond(const struct gs_request *request, const struct gs_fault *fault, struct gs_response *response);

#endif
