/* Records requests in the audit log (node/store/audit/audit.h). */
#ifndef GS_NODE_SERVICE_AUDIT_H
#define GS_NODE_SERVICE_AUDIT_H

#include "node/service/context.h"
#include "node/service/route.h"

/* Audits a request just before its response. `fault` is NULL on success. For a write that violates schema rules, the
 * action names those rules: "PATCH /state/{}/{} (max, closed)".
 *
 * No event can explain an administrative change or a write's reason, so their responses wait until the entry is stored.
 * The result is then true, and the request's completion is called later. */
bool gs_request_audit(struct gs_request *request, int status, const struct gs_fault *fault);
/* Returns GS_EUNCERTAIN, and sets the request's fault, if the response needs an entry that was not stored. */
int gs_request_audit_check(struct gs_request *request);
/* Call this before a write command. Returns GS_ESTORE if the request has a reason that cannot be stored now. */
int gs_request_audit_begin(struct gs_request *request, struct gs_fault *fault);
/* Copies a detail that is not in the path, such as a destination or a reason. It is appended to the audited action if
 * the request succeeds. */
void gs_request_audit_remark(struct gs_request *request, struct gs_slice text);
/* Audits the request as a dry run, which counts as a read. The query parameter dryRun needs no call. */
void gs_request_audit_dry_run(struct gs_request *request);
/* Records the events of a finished write command, and their aggregates, so that a search of the audit log for their
 * paths also finds this request. */
void gs_request_audit_write(struct gs_request *request, const struct gs_command *command);
/* Sets request->reason from the header Audit-Reason (audit_reason.h). The request must have a principal. */
int gs_request_read_reason(struct gs_request *request, struct gs_fault *fault);

#endif
