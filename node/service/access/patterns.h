/* Enforces the aggregate patterns of a token.
 *
 * Every operation of the OpenAPI document declares a policy in `x-aggregates`; the build rejects an operation without
 * one. The router calls gs_patterns_admit before the handler and gs_patterns_filter after it. Both return at once for a
 * token without patterns. tests/openapi/test_patterns.py tries every operation with a token for one aggregate. */
#ifndef GS_NODE_SERVICE_ACCESS_PATTERNS_H
#define GS_NODE_SERVICE_ACCESS_PATTERNS_H

#include "node/service/route.h"

/* Checks that the token's aggregate patterns allow the request, under the route's `x-aggregates` policy. The request
 * must be authenticated and its query validated, but the body is not needed. Returns 0, GS_EFORBIDDEN, or GS_EINVAL for
 * an invalid name in the path. */
int gs_patterns_admit(struct gs_request *request, struct gs_fault *fault);

/* Returns GS_EFORBIDDEN unless the token covers every aggregate of the type. */
int gs_patterns_require_type(const struct gs_principal *principal, struct gs_slice type, struct gs_problem *problem);

/* Removes from the response `json` the values that the token's aggregate patterns do not cover. The route's `x-filter`
 * in the OpenAPI document lists the values to check. Text that is not a JSON object stays unchanged. */
void gs_patterns_filter(const struct gs_request *request, struct gs_buffer *json);

#endif
