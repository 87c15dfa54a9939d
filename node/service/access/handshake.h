/* The policy for a connection that is authenticated once, by its handshake: see gs_service_admit. */
#ifndef GS_NODE_SERVICE_HANDSHAKE_H
#define GS_NODE_SERVICE_HANDSHAKE_H

#include "node/service/request/request.h"

/* Runs the access checks for a WebSocket handshake, and sets request->principal. It authenticates with `ticket`, or
 * with the bearer token if ticket.bytes is NULL. Returns 0 or the error of the first failed check, such as GS_ESTANDBY,
 * GS_EBUSY, GS_ERATE, GS_EFORBIDDEN, GS_ETOKEN, GS_EBANNED or GS_EREQUEST. */
int gs_handshake_check(struct gs_request *request, struct gs_slice ticket, struct gs_fault *fault);
/* Checks a replacement token for an open connection (gs_service_renew), including rate limits and bans. The token must
 * have the same subject as `present`, the connection's current identity. */
int gs_handshake_check_renewal(struct gs_request *request, struct gs_slice token, const struct gs_principal *present,
                               struct gs_fault *fault);

/* Audits the handshake as a read of /stream, or as a rejection if request->fault is set. */
void gs_handshake_audit(struct gs_request *request);

#endif
