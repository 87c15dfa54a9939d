/* Reads the audit log without naming erased subjects (node/model/actor.h). */
#ifndef GS_NODE_SERVICE_ACCESS_AUDIT_ERASED_H
#define GS_NODE_SERVICE_ACCESS_AUDIT_ERASED_H

#include "node/service/context.h"
#include "node/store/audit/audit.h"

/* Queries the service's audit log, which must exist, like gs_audit_query, but hides the erased subjects that are still
 * on disk (node/store/audit/erasure.h). A query by subject omits their entries. */
int gs_audit_query_redacted(const struct gs_service *service, const struct gs_audit_query *query, struct gs_buffer *out,
                            uint64_t *ret_next);

#endif
