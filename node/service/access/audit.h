/* What becomes of a request in the audit log (node/store/audit/audit.h). */
#ifndef GS_NODE_SERVICE_AUDIT_H
#define GS_NODE_SERVICE_AUDIT_H

#include "node/service/context.h"
#include "node/service/route.h"

/* A request is about to be answered: with this problem, or NULL. Of a write that breaks the game's rules, the action
 * names them: "PATCH /state/{}/{} (max, closed)". */
void gs_request_audit(struct gs_request *request, int status, const struct gs_fault *fault);
/* What the path does not say, as where to or why: it stands behind the action, if the request succeeds. Copied. */
void gs_request_audit_remark(struct gs_request *request, struct gs_slice text);
/* Notes the aggregates that a finished write command has changed, so that the entry is also found under their paths. */
void gs_request_audit_write(struct gs_request *request, const struct gs_command *command);
/* Sets request->reason from the header Audit-Reason (audit_reason.h). The request must have a principal. */
int gs_request_read_reason(struct gs_request *request, struct gs_fault *fault);

#endif
