/* The role of the process (node/runtime/lease/lease.h) decides which requests it serves, over every protocol.
 *
 * A standby serves health, metrics, the dashboard page and the OpenAPI document, and rejects everything else with
 * GS_ESTANDBY. During a hand-over, the successor instead suspends requests until it is active, for at most the
 * hand-over's grace period plus GS_ROLE_HOLD_MS. Their bodies are not read meanwhile, and the usual limits on requests
 * bound their number. */
#ifndef GS_NODE_SERVICE_ROLE_H
#define GS_NODE_SERVICE_ROLE_H

#include "node/service/request/request.h"

enum { GS_ROLE_HOLD_MS = 10000 };

/* Continues the request with `next` if the process's role (active or standby) allows its route, which must be known.
 * Otherwise the request waits for a hand-over in progress, or fails with GS_ESTANDBY. */
int gs_role_admit(struct gs_request *request, gs_step_fn next);

/* Returns GS_ESTANDBY if this process is a standby, and otherwise 0. It serves WebSocket handshakes, which cannot wait
 * for a hand-over. */
int gs_role_check(const struct gs_request *request, struct gs_fault *fault);

/* Returns true for a rejection by a standby. It is not audited, because only the active process writes to the
 * database. */
bool gs_role_is_rejection(const struct gs_fault *fault);

#endif
