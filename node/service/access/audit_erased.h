/* Reads the audit log without naming erased subjects (node/model/actor.h). */
#ifndef GS_NODE_SERVICE_ACCESS_AUDIT_ERASED_H
#define GS_NODE_SERVICE_ACCESS_AUDIT_ERASED_H

#include "node/service/context.h"
#include "node/store/audit/audit.h"

/* As gs_audit_query for the service's audit log, which must exist. The entries of an erased subject up to its cutoff
 * lose their subject and address, and a query by subject omits them. A target below /subjects/ loses the name of an
 * erased subject regardless of its time, because the erasure itself is audited after the cutoff. */
int gs_audit_query_redacted(const struct gs_service *service, const struct gs_audit_query *query, struct gs_buffer *out,
                            uint64_t *ret_next);

#endif
