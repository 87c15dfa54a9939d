/* The request header `traceparent` of W3C Trace Context, which the request log and the audit log record.
 *
 * The node creates no spans and does not forward the header. It reads the header only when it writes a log line or an
 * audit entry. */
#ifndef GS_NODE_SERVICE_TRACE_CONTEXT_H
#define GS_NODE_SERVICE_TRACE_CONTEXT_H

#include "node/service/request/request.h"

/* The version, trace id, parent id and flags of the request's `traceparent`: 55 lowercase hexadecimal digits and
 * hyphens, borrowed from the header. Fields that a later version appends are omitted. The result is empty if the header
 * is absent, repeated or invalid; the standard requires that such a header be ignored. */
struct gs_slice gs_request_traceparent(const struct gs_request *request);

#endif
