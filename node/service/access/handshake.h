/* The policy for a connection that is authenticated once, by its handshake: see gs_service_admit. */
#ifndef GS_NODE_SERVICE_HANDSHAKE_H
#define GS_NODE_SERVICE_HANDSHAKE_H

#include "node/service/request/request.h"

/* Sets request->principal. Returns 0, GS_ERATE, GS_EFORBIDDEN, GS_ETOKEN, GS_EBANNED, GS_EREQUEST or GS_ENOMEM. */
int gs_handshake_check(struct gs_request *request, struct gs_slice ticket, struct gs_fault *fault);
/* The checks of gs_service_renew; `present` is the principal of the connection. */
int gs_handshake_check_renewal(struct gs_request *request, struct gs_slice token, const struct gs_principal *present,
                               struct gs_fault *fault);

/* Audits the handshake as a read of /stream, or as a rejection if request->fault is set. */
void gs_handshake_audit(struct gs_request *request);

#endif
