/* Enforces the aggregate patterns of a token.
 *
 * Every operation of the OpenAPI document declares a policy in `x-aggregates`; the build rejects an operation without
 * one. The router calls gs_patterns_admit before the handler and gs_patterns_filter after it. Both return at once for a
 * token without patterns. tests/openapi/test_patterns.py tries every operation with a token for one aggregate. */
#ifndef GS_NODE_SERVICE_ACCESS_PATTERNS_H
#define GS_NODE_SERVICE_ACCESS_PATTERNS_H

#include "node/service/route.h"

/* Applies the route's policy to an authenticated request whose query has been validated. The body is not needed.
 * GS_EFORBIDDEN, or GS_EINVAL for an invalid name in the path. */
int gs_patterns_admit(struct gs_request *request, struct gs_fault *fault);

/* Returns GS_EFORBIDDEN unless the token covers every aggregate of the type. */
int gs_patterns_require_type(const struct gs_principal *principal, struct gs_slice type, struct gs_problem *problem);

/* Replaces `json`, a response document of the request's route, with a copy that lacks each value that the route lists
 * in `x-filter` and that the token does not cover. Text that is not a JSON object stays as it is. GS_ENOMEM, after
 * which `json` is empty. */
int gs_patterns_filter(const struct gs_request *request, struct gs_buffer *json);

#endif
