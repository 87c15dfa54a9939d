/* The role of the process (node/runtime/lease/lease.h) decides which requests it serves, on every front.
 *
 * A standby serves health, metrics, the dashboard page and the OpenAPI document, and rejects everything else with
 * GS_ESTANDBY. During a hand-over, the successor suspends those requests until it is active, for at most the grace
 * period and GS_ROLE_HOLD_MS. Their bodies are not read meanwhile, and the fronts' limits bound their number. */
#ifndef GS_NODE_SERVICE_ROLE_H
#define GS_NODE_SERVICE_ROLE_H

#include "node/service/request/request.h"

enum { GS_ROLE_HOLD_MS = 10000 };

/* A step for a request whose route is known. It continues with `next` if the process serves the request. */
int gs_role_admit(struct gs_request *request, gs_step_fn next);

/* Checks the role for a handshake, which cannot wait. Returns 0 or GS_ESTANDBY. */
int gs_role_check(const struct gs_request *request, struct gs_fault *fault);

/* Returns true for a rejection by a standby. It is not audited, because only the active process writes to the
 * database. */
bool gs_role_is_rejection(const struct gs_fault *fault);

#endif
