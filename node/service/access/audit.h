/* Records requests in the audit log (node/store/audit/audit.h). */
#ifndef GS_NODE_SERVICE_AUDIT_H
#define GS_NODE_SERVICE_AUDIT_H

#include "node/service/context.h"
#include "node/service/route.h"

/* Audits a request just before its response. `fault` is NULL on success. For a write that violates schema rules, the
 * action names those rules: "PATCH /state/{}/{} (max, closed)". */
void gs_request_audit(struct gs_request *request, int status, const struct gs_fault *fault);
/* Copies a detail that is not in the path, such as a destination or a reason. It is appended to the audited action if
 * the request succeeds. */
void gs_request_audit_remark(struct gs_request *request, struct gs_slice text);
/* Records the aggregates that a finished write command has changed, so that a search of the audit log for their paths
 * also finds this request. */
void gs_request_audit_write(struct gs_request *request, const struct gs_command *command);
/* Sets request->reason from the header Audit-Reason (audit_reason.h). The request must have a principal. */
int gs_request_read_reason(struct gs_request *request, struct gs_fault *fault);

#endif
