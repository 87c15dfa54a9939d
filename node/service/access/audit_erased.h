/* Reads the audit log without naming erased subjects (node/model/actor.h). */
#ifndef GS_NODE_SERVICE_ACCESS_AUDIT_ERASED_H
#define GS_NODE_SERVICE_ACCESS_AUDIT_ERASED_H

#include "node/service/context.h"
#include "node/store/audit/audit.h"

/* Queries the service's audit log, which must exist, like gs_audit_query, but hides erased subjects. Their entries up
 * to the time of the erasure lose the subject and address, and a query by subject omits those entries. In a target path
 * below /subjects/, an erased subject's name is hidden even in later entries, because the erasure itself is audited
 * afterward. */
int gs_audit_query_redacted(const struct gs_service *service, const struct gs_audit_query *query, struct gs_buffer *out,
                            uint64_t *ret_next);

#endif
