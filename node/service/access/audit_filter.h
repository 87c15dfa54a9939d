/* Reads the audit log on behalf of a token.
 *
 * A token that aggregate patterns restrict sees two kinds of entries. The first are about an aggregate or a whole type
 * that its patterns cover. The second are its own subject's requests to paths that name no resource, such as
 * `/events`. */
#ifndef GS_NODE_SERVICE_ACCESS_AUDIT_FILTER_H
#define GS_NODE_SERVICE_ACCESS_AUDIT_FILTER_H

#include "node/auth/auth.h"
#include "node/service/access/audit_erased.h"

/* Queries the audit log like gs_audit_query_redacted, but returns only the entries that `principal` may see, that match
 * the query's `path`, and that have a reason if `needs_reason`. It blocks. With any of these filters, one call scans at
 * most 10,000 entries. A page may then be short or empty although `*ret_next` is not 0. */
int gs_audit_query_covered(const struct gs_service *service, const struct gs_principal *principal,
                           const struct gs_audit_query *query, bool needs_reason, struct gs_buffer *out,
                           uint64_t *ret_next);

#endif
