/* Reports the result of verifying a request's token. It sets the error response, updates a counter, logs a line, and
 * can request a new fetch of the provider's keys. Any thread may call it. */
#ifndef GS_NODE_SERVICE_ACCESS_TOKEN_REPORT_H
#define GS_NODE_SERVICE_ACCESS_TOKEN_REPORT_H

#include "node/auth/jwt.h"
#include "node/service/request/fault.h"

#include <stdatomic.h>

struct gs_request;

enum { GS_TOKEN_LOG_PAUSE_MS = 1000 }; /* the minimum time between two log lines with the same reason */

/* Counts rejected tokens by reason, and limits how often they are logged. Zero-initialize it. */
struct gs_token_reports {
    _Atomic uint64_t rejected[GS_FLAW_COUNT];
    _Atomic uint64_t next_line_ms[GS_FLAW_COUNT]; /* the monotonic time at which each reason may be logged again */
};

/* Reports the verification of `token` in the metrics and the process log. `error` and `outcome` are the results of
 * gs_keyring_authenticate. Returns 0 if `error` is 0, and otherwise fills in `fault` and returns GS_ETOKEN. */
int gs_token_report(const struct gs_request *request, struct gs_slice token, int error,
                    const struct gs_jwt_outcome *outcome, struct gs_fault *fault);

#endif
