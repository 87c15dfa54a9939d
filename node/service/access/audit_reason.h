/* The request header Audit-Reason: a text that the client wants stored with the request's audit entry.
 *
 * The value is UTF-8 and may be percent-encoded (RFC 3986), because browsers send only Latin-1 in headers. A "+" is a
 * plus sign. A request with a reason is never summed with others, so it costs a row of the audit log. Tokens that can
 * write cause such rows anyway; all other tokens are rate limited, so that they cannot fill the disk. */
#ifndef GS_NODE_SERVICE_AUDIT_REASON_H
#define GS_NODE_SERVICE_AUDIT_REASON_H

#include "node/service/context.h"
#include "node/service/request/fault.h"

#define GS_AUDIT_REASON_HEADER "Audit-Reason"

enum { GS_AUDIT_REASON_RATE = 10 /* requests per second and subject, for tokens without a write scope */ };

/* Decodes `value`, the Audit-Reason header of an authenticated request, into `arena`. {NULL, 0} means that the header
 * is absent, and yields an empty reason. On failure, fills in `fault` and returns GS_EINVAL or GS_ERATE. */
int gs_audit_reason_accept(const struct gs_service *service, const struct gs_principal *principal,
                           struct gs_slice value, struct gs_arena *arena, struct gs_slice *ret_reason,
                           struct gs_fault *fault);

#endif
