/* Reads the audit log on behalf of a token.
 *
 * A token with aggregate patterns gets two kinds of entries: those whose target is an aggregate or a whole type that it
 * covers, and those of its own subject whose target names no resource, such as `/events`. */
#ifndef GS_NODE_SERVICE_ACCESS_AUDIT_FILTER_H
#define GS_NODE_SERVICE_ACCESS_AUDIT_FILTER_H

#include "node/auth/auth.h"
#include "node/service/access/audit_erased.h"

/* As gs_audit_query_redacted, and blocks as long. For a token with patterns or the subject player:PLAYER_ID, one call
 * scans at most 10,000 entries, so a page may be short or empty although `*ret_next` is not 0. */
int gs_audit_query_covered(const struct gs_service *service, const struct gs_principal *principal,
                           const struct gs_audit_query *query, struct gs_buffer *out, uint64_t *ret_next);

#endif
